"""Provides helpers for testing how gossip spreads the rules of `shoal share`, which split traffic between versions."""
import http.client
import json
import signal
import socket
import subprocess

from rig import KEY_TEXT, POOL, Log, RotationWatch, check, merged, wait_until
from rig.clients import Load

STANDBY = "version=v2 0%"
SWITCHED = "version=v2 100%"


def post(member, **request):
    """Sends the control request that `shoal share` would send, and returns (status, parsed JSON)."""
    connection = http.client.HTTPConnection("localhost")
    with socket.socket(socket.AF_UNIX) as connection.sock:
        connection.sock.settimeout(20)
        connection.sock.connect(member.settings["control"]["socket"])
        connection.request("POST", "/v1/share", json.dumps({"backend": POOL, **request}))
        response = connection.getresponse()
        return response.status, json.loads(response.read())


def share(member, *words):
    """Runs `shoal share` against the member and returns the CompletedProcess."""
    argv = [*member.inside, member.binary, "share", *words, "--control-socket", member.settings["control"]["socket"]]
    return subprocess.run(argv, capture_output=True, timeout=40, check=False, text=True)


def check_fails(done, *phrases):
    check(done.returncode == 1 and all(phrase in done.stderr for phrase in phrases), f"not {phrases}: {done}")


def tagged_task(scene, join, name, version, more=None, **options):
    return scene.task(join, name, more=merged({"node.tags": {"version": version}}, more), **options)


def wait_for_only(haproxy, serving, standby):
    def is_so():
        server = haproxy.server_of(standby)
        return haproxy.in_rotation(serving) and server is not None and server.weight == 0
    wait_until(is_so, 30, f"{serving} serves in {haproxy.name}, and {standby} stands by")


def wait_heard(member, rule):
    member.log.wait_for(f'share rule received.*"rule":"{rule}"', 30)


def check_never_in_rotation(watch, node):
    history = watch.stop()
    check(not any(name.startswith(f"shoal-{node}-") for _, names in history for name in names), f"{history}")


def replace_all_sidecars(scene, start_serving_task):
    scene.key = KEY_TEXT
    haproxy = scene.haproxy()
    first = scene.sidecar(haproxy, "first")
    old = tagged_task(scene, first, "old", "v1")
    haproxy.wait_in_rotation("old")
    first.command("share", POOL, *STANDBY.split())
    wait_heard(old, STANDBY)
    load, watch = Load(haproxy.http_port, 50, clients=2, pause_ms=10), RotationWatch(haproxy)
    first.signal(signal.SIGQUIT)
    first.wait(10)
    old.wait_status("first", "left", 20)
    # No sidecar is running, so `new` must learn the rule from the task `old`. Once `old` is killed, only `new` has it.
    new = tagged_task(scene, old, "new", "v2")
    wait_heard(new, STANDBY)
    old.kill()
    start_serving_task(tagged_task(scene, new, "serving", "v1", start=False))
    new.wait_status("serving", "alive", 20)
    load.result()

    fresh = scene.haproxy(name="fresh")
    loads = [Load(each.http_port, 50, clients=2, pause_ms=10) for each in (haproxy, fresh)]
    watches = [watch, RotationWatch(fresh)]
    for name, each in (("second", fresh), ("third", haproxy)):
        sidecar = scene.sidecar(each, name, more={"gossip": {"join": [new.gossip]}})
        wait_for_only(each, "serving", "new")
        each.wait_requests(100)
        sidecar.kill()
    for load, watch in zip(loads, watches):
        served = load.result()["by_worker"]
        check(served.get("serving") and "new" not in served, f"requests: {served}")
        check_never_in_rotation(watch, "new")


def restart_with_state_file(scene, haproxy):
    """Switches all traffic to v2, kills the sidecar and restarts HAProxy. Returns a new, unstarted sidecar that has the
    same state file, but a different gossip port and no address to join."""
    kept = {"haproxy": {"state_file": scene.path("pool.json")}}
    proxy = scene.sidecar(haproxy, more=kept)
    tagged_task(scene, proxy, "old", "v1")
    tagged_task(scene, proxy, "new", "v2")
    haproxy.wait_in_rotation("old", "new")
    proxy.command("share", POOL, *SWITCHED.split())
    wait_until(lambda: SWITCHED in Log(scene.path("pool.json")).text(), 15, "the rule in the file")
    proxy.kill()
    haproxy.kill()
    haproxy.start()
    return scene.sidecar(haproxy, name="lonely", more=kept, start=False)


def versioned(scene, join, name, version, more=None, **options):
    return scene.task(join, name, more=merged({"node.tags": {"version": version}}, more), **options)


def check_rotation(haproxies, nodes, wanted):
    """Checks which of `nodes` are in rotation. It does not wait, because a change must be in effect by the time that
    `shoal share` returns."""
    for haproxy in haproxies:
        found = [node for node in nodes if haproxy.in_rotation(node)]
        check(found == wanted, f"{haproxy.name} has {found} in rotation, not {wanted}: {haproxy.servers()}")


def wait_weight(haproxies, node, weight):
    for haproxy in haproxies:
        wait_until(lambda h=haproxy: getattr(h.server_of(node), "weight", None) == weight, 15,
                   f"{node} has the weight {weight} in {haproxy.name}")
