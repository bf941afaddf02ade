"""Tests how requests are split between versions (`shoal share`) and zones (haproxy.prefer), as clients see it.

The split must hold while tasks come and go, HAProxy reloads and sidecars restart."""
import contextlib
import http.client
import json
import os
import signal
import socket
import statistics
import sys
import threading
import time

from rig import POOL, PROGRAMS, PYTHON, check, hold_true, merged, test, wait_until
from rig.clients import COOKIES, Load, ask
from rig.gossip.swarm import Swarm
from rig.gossip.wire import pack
from rig.haproxy.reloads import ReloadedHAProxy
from rig.haproxy.written_file import Written

SWITCHES = int(os.environ.get("SHOAL_TEST_SWITCHES", "6"))  # The figures in test/bench/results.md use 50.


def start(scene, sidecar, name, worker=(), more=None):
    """Starts a task with tags taken from its name. For example, "v2-a1" has version=v2 and zone=a."""
    return scene.task(sidecar, name, worker, merged({"node": {"tags": {"version": name[:2], "zone": name[3]}}}, more))


def measure(haproxy, part, requests):
    """Sends `requests` requests, and returns the percentage served by workers whose name contains `part`."""
    # Tell the test runner that this test sends requests. It then never retries the test, which could hide a lost
    # request.
    sys.audit("shoal.request")
    count = 0
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=10)) as client:
        for _ in range(requests):
            client.request("GET", "/")
            answer = client.getresponse()
            answer.read()
            check(answer.status == 200, f"a request got {answer.status}")
            count += part in answer.getheader("x-worker")
    return 100 * count / requests


def by_weights(haproxy, part):
    serving = [s for s in haproxy.servers() or [] if s.in_rotation]
    # Ignore the suffix of the server's name. It encodes the start time, and could contain `part` by chance.
    chosen = [s for s in serving if part in s.name.rpartition("-")[0]]
    return 100 * sum(s.weight for s in chosen) / max(1, sum(s.weight for s in serving))


def wait_serving(haproxy, count):
    wait_until(lambda: sum(s.in_rotation for s in haproxy.servers() or []) == count, 40, f"{count} servers in rotation")


def expect(haproxy, part, wanted, within=0.5, requests=1000):
    wait_until(lambda: abs(by_weights(haproxy, part) - wanted) <= within, 30, f"weights that give {part} {wanted}%")
    got = measure(haproxy, part, requests)
    check(abs(got - wanted) <= within, f"{part} got {got}%, not {wanted}%: {haproxy.servers()}")


def states(shoal):
    return {row["node"]: row["state"] for row in json.loads(shoal.command("servers", "-o", "json"))["servers"]}


def check_no_failure(load):
    result = load.result()
    check(result["ok"] > 0 and result["failed"] == 0, f"requests failed: {result}")
    return result


@test(seconds=180)
def test_five_percent_hold_through_scaling_a_reload_and_new_sidecars(scene):
    proxies = [ReloadedHAProxy(scene, "SIGUSR2 to the master", name=f"haproxy-{i}").start() for i in (0, 1)]
    first = scene.sidecar(proxies[0], "proxy-0")
    second = scene.sidecar(proxies[1], "proxy-1", more={"gossip": {"join": [first.gossip]}})
    tasks = [start(scene, first, name) for name in ("v1-a1", "v1-a2", "v2-a1")]
    for haproxy in proxies:
        wait_serving(haproxy, 3)
    tasks[0].wait_status("proxy-1", "alive", 10)
    tasks[0].command("share", POOL, "version=v2", "5%")
    for haproxy in proxies:
        check(abs(by_weights(haproxy, "v2") - 5) < 0.2, f"the command has returned before {haproxy.servers()}")
    loads = [Load(haproxy.http_port, 150, clients=3, pause_ms=2, kind="keep") for haproxy in proxies]

    def holds(servers):
        for each in proxies:
            wait_serving(each, servers)
            wait_until(lambda: abs(by_weights(each, "v2") - 5) < 0.2, 10, f"5% in {each.name}")

    added = [start(scene, first, f"v{2 if i % 6 == 0 else 1}-b{i}") for i in range(17)]
    holds(20)
    proxies[0].reload()
    holds(20)
    for number, sidecar in enumerate((first, second)):
        sidecar.kill()
        scene.sidecar(proxies[number], f"new-{number}", more={"gossip": {"join": [tasks[0].gossip]}})
    hold_true(lambda: all(abs(by_weights(each, "v2") - 5) < 0.2 for each in proxies), 4, "5% with new sidecars", 0.1)
    for task in added:
        task.signal(signal.SIGTERM)
    holds(3)
    for haproxy, load in zip(proxies, loads):
        # Each change of weights restarts HAProxy's round-robin cycle, and servers with a low weight lose about one
        # request. Wait for enough requests to make that error negligible.
        wait_until(lambda: int(haproxy.info()["CumReq"]) > 6000, 90, "enough requests", every=0.2)
        counts = check_no_failure(load)["by_worker"]
        share = 100 * sum(count for name, count in counts.items() if name.startswith("v2")) / sum(counts.values())
        scene.say(f"{haproxy.name}: {share:.2f}% of {sum(counts.values())} requests")
        check(abs(share - 5) <= 0.5, f"v2 got {share}%: {counts}")


class Versions(Swarm):
    """Simulates many tasks, half of them with version=v1 and half with version=v2.

    One listener serves all of them, and derives the version in its response from the connection's destination
    address."""

    def _entry(self, m):
        return {**super()._entry(m), "Meta": b"\xff" + pack({"role": "task", "version": f"v{1 + m.address[3] % 2}"})}

    def _serve(self):
        while True:
            threading.Thread(target=self._answer, args=(self.service.accept()[0],), daemon=True).start()

    @staticmethod
    def _answer(client):
        with client, contextlib.suppress(OSError):
            version = 1 + socket.inet_aton(client.getsockname()[0])[3] % 2
            while client.recv(65536):
                client.sendall(b"HTTP/1.1 200 OK\r\nX-Worker: v%d\r\nContent-Length: 0\r\n\r\n" % version)


@test(seconds=60)
def test_a_switch_of_a_hundred_servers_is_done_when_the_command_returns_and_costs_no_request(scene):
    haproxy = scene.haproxy(bare=True)
    sidecar = scene.sidecar(haproxy, more={"gossip": {"profile": "lan"}, "log": {"level": "info"}})
    swarm = Versions(sidecar.port, 100, POOL)
    swarm.join()
    swarm.announce(swarm.members)
    swarm.wait_accepted(swarm.members, 30)
    load, took = Load(haproxy.http_port, 50, clients=4, kind="keep", posts=False), []
    for switch in range(SWITCHES):
        share = 0 if switch % 2 else 100
        began = time.monotonic()
        sidecar.command("share", POOL, "version=v2", f"{share}%")
        took.append(1000 * (time.monotonic() - began))
        check(sum(s.in_rotation for s in haproxy.servers()) == 50, f"not switched: {haproxy.servers()}")
        check(measure(haproxy, "v2", 60) == share, "the other version still gets requests")
    check_no_failure(load)
    scene.say(f"the whole command: median {statistics.median(took):.0f} ms, slowest {max(took):.0f} ms")


@test(seconds=60)
def test_a_standby_is_healthy_gets_no_request_and_steps_in_when_the_others_fail_their_checks(scene):
    haproxy = scene.haproxy(extra_backends="    option httpchk GET /status\n")
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"server_options": "check inter 100ms rise 1 fall 1"}})
    status = scene.path("status")
    old = start(scene, sidecar, "v1-a1", ["--status-file", status])
    haproxy.wait_in_rotation("v1-a1")
    sidecar.command("share", POOL, "version=v2", "0%")
    load = Load(haproxy.http_port, 40, clients=3)
    new = start(scene, sidecar, "v2-a1")
    wait_until(lambda: states(sidecar).get("v2-a1") == "standby", 20, "the standby")
    for shoal in (new, sidecar):
        shoal.command("health")
        shoal.command("health", "--ready")
    check(set(check_no_failure(load)["by_worker"]) == {"v1-a1"}, "the standby got requests")

    for code, wanted in ((500, 100), (200, 0)):
        with open(status, "w", encoding="ascii") as f:
            f.write(str(code))
        wait_until(lambda: haproxy.in_rotation("v2-a1") == (wanted == 100), 10, f"{wanted}% for the standby")
        expect(haproxy, "v2", wanted, 0, 20)
    sidecar.log.wait_for('"level":"warn","event":"a share has no healthy server', 5)

    load = Load(haproxy.http_port, 20, clients=3)
    old.stop()
    check(measure(haproxy, "v2", 20) == 100, "the standby does not serve")
    check_no_failure(load)


@test(seconds=60)
def test_a_share_holds_while_a_server_is_ejected(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"eject": True, "shares": [f"{POOL} version=v2 25%"]}})
    worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py")]
    for name in ("v1-a1", "v1-a2", "v1-a3", "v2-a1"):
        start(scene, sidecar, name, more={"worker": {"command": [*worker, name, scene.path(f"{name}.mode")]}})
    wait_serving(haproxy, 4)
    load = Load(haproxy.http_port, 40, clients=3, posts=False)
    with open(scene.path("v1-a1.mode"), "w", encoding="ascii") as f:
        f.write("100")
    haproxy.wait_out_of_rotation("v1-a1")
    load.result()
    expect(haproxy, "v2", 25, 1, 400)


@test(seconds=60)
def test_clients_with_a_cookie_stay_at_zero_percent_until_the_rule_moves_them(scene):
    haproxy = scene.haproxy(extra_backends=COOKIES)
    sidecar = scene.sidecar(haproxy)
    start(scene, sidecar, "v1-a1")
    new = start(scene, sidecar, "v2-a1")
    wait_serving(haproxy, 2)
    cookie = dict(ask(haproxy.http_port) for _ in range(4))["v2-a1"]
    sidecar.command("share", POOL, "version=v2", "0%")
    check(ask(haproxy.http_port, cookie)[0] == "v2-a1", "the client was moved")
    check(measure(haproxy, "v2", 20) == 0, "new clients get there")
    sidecar.command("share", POOL, "version=v2", "0%", "--move-clients")
    check(ask(haproxy.http_port, cookie)[0] == "v1-a1", "the client was not moved")
    check(states(sidecar)["v2-a1"] == "standby", f"{states(sidecar)}")
    new.command("health", "--ready")
    sidecar.command("share", POOL, "version=v2", "100%")
    check(measure(haproxy, "v2", 20) == 100, "it is not back")


@test(seconds=60)
def test_each_proxy_keeps_requests_in_its_zone_and_spills_over_before_its_last_task_gets_all(scene):
    proxies, seeds = {zone: scene.haproxy(name=f"haproxy-{zone}") for zone in "ab"}, []
    for zone, haproxy in proxies.items():
        seeds.append(scene.sidecar(haproxy, f"proxy-{zone}", more={
            "node": {"tags": {"zone": zone}}, "haproxy": {"prefer": "zone"},
            "gossip": {"join": [s.gossip for s in seeds]}}))
    tasks = {name: start(scene, seeds[0], name) for name in ("v1-a1", "v1-a2", "v1-b1", "v1-b2")}
    for zone, haproxy in proxies.items():
        wait_serving(haproxy, 4)
        expect(haproxy, f"-{zone}", 99.5, 0.5, 600)
    for name, local in (("v1-a2", 50), ("v1-a1", 0)):
        tasks[name].stop()
        expect(proxies["a"], "-a", local, 2, 200)


@test(seconds=90)
def test_shares_reach_a_haproxy_that_is_driven_by_its_file_however_often_they_change(scene):
    written = Written(scene)
    haproxy = written.haproxy
    haproxy.program = scene.run(haproxy.name, ["haproxy", "-W", "-db", "-f", written.file])
    wait_until(lambda: haproxy.servers() is not None, 15, "HAProxy's runtime socket")
    reload_command = ["sh", "-c", f"kill -USR2 {haproxy.pid}"]
    sidecar = scene.sidecar(haproxy, more=written.settings("reload", reload_command=reload_command))
    new = start(scene, sidecar, "v2-a1")
    start(scene, sidecar, "v1-a1")
    wait_serving(haproxy, 2)
    # When tasks change their own weights, the sidecar rewrites haproxy.cfg only a few times a minute. That rate limit
    # must not apply to `shoal share`, so make more changes than the limit allows.
    for share in (5, 10, 20, 30, 40, 60, 75, 0):
        sidecar.command("share", POOL, "version=v2", f"{share}%", "--timeout", "20s", timeout=30)
        got = measure(haproxy, "v2", 100)
        check(abs(got - share) <= 3, f"v2 got {got}%, not {share}%: {haproxy.servers()}")
    wait_until(lambda: states(sidecar)["v2-a1"] == "standby", 10, "the standby")
    new.command("health", "--ready")


@test(seconds=60)
def test_the_command_says_what_the_algorithm_the_weights_and_other_servers_make_of_a_share(scene):
    backends = {"few": "roundrobin", "least": "leastconn", "fixed": "static-rr"}
    haproxy = scene.haproxy(extra_backends="".join(
        f"\nbackend {name}\n    balance {balance}\n" for name, balance in backends.items()) +
        "    server-template shoal- 1-4 127.0.0.1:1 disabled\n    server own 127.0.0.1:9\n")
    sidecar = scene.sidecar(haproxy)
    for backend in backends:
        for version in ("v1", "v2"):
            start(scene, sidecar, f"{version}-{backend}", more={"task": {"backend": backend}})
    wait_until(lambda: list(states(sidecar).values()) == ["serving"] * 6, 30, "all in rotation", every=0.1)

    def notes(backend, share):
        sidecar.command("share", backend, "version=v2", share)
        return sidecar.command("share", backend, "-o", "json")

    check("gets 0.39%, not 0.1%: HAProxy's weights are 1 to 256" in notes("few", "0.1%"), "the range")
    check("all servers get the same, and version=v2 50%" in notes("least", "5%"), "leastconn")
    said = notes("fixed", "5%")
    check("gets 50%, not 5%: HAProxy cannot change weights" in said, said)
    check("static servers in haproxy.cfg (1)" in said, said)
    notes("fixed", "0%")
    slots = [server for server in haproxy.servers("fixed") if server.name != "own"]
    check(sum(slot.in_rotation for slot in slots) == 1, f"{slots}")


@test(seconds=60)
def test_the_command_does_not_blame_the_weights_for_a_standby_that_helps_out(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"eject": True, "shares": [f"{POOL} version=v2 100%"]}})
    worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py")]
    for name in ("v2-a1", "v2-a2", "v2-a3", "v1-a1"):
        start(scene, sidecar, name, more={"worker": {"command": [*worker, name, scene.path(f"{name[:2]}.mode")]}})
    wait_serving(haproxy, 3)
    load = Load(haproxy.http_port, 40, clients=3, posts=False)
    with open(scene.path("v2.mode"), "w", encoding="ascii") as f:
        f.write("100")
    note = "not 0%: too few tasks of the chosen version can serve"
    wait_until(lambda: note in sidecar.command("share", "-o", "json"), 40, "the note", every=0.3)
    load.result()
