"""Tests the key that `shoal task` registers in etcd for its worker, the user's server. The key must appear only once
the worker accepts connections, and must be deleted before the worker is stopped."""
import json
import os
import pathlib
import signal
import socket
import subprocess
import threading
import time

from programs.websocket import GOING_AWAY, TEXT, close_frame, frame, new_key
from rig import (Failure, Say, check, descriptors_of, etcd, hold_true, http_get, is_running, own_network, test,
                 wait_until)
from rig.clients import HeldRequest, Load
from rig.etcd_members import TTL_SECONDS, row_of, task_of, value_of, wait_there
from rig.limits import ENDLESS_STOP


def wait_gone(cluster, task, timeout=15):
    wait_until(lambda: value_of(cluster, task) is None, timeout, f"{task.key} is gone", every=0.05)


def ports_of(pid):
    """Returns the process's listening TCP sockets and unconnected UDP sockets, as a set of (protocol, port)."""
    links = descriptors_of(pid)
    found = set()
    for kind, state in (("tcp", "0A"), ("udp", "07")):
        with open(f"/proc/{pid}/net/{kind}", encoding="ascii") as f:
            rows = [line.split() for line in f.readlines()[1:]]
        found |= {(kind, int(r[1].split(":")[1], 16)) for r in rows if r[3] == state and f"socket:[{r[9]}]" in links}
    return found


def health_of(task, *words):
    """Runs `shoal health`, and returns (whether it succeeded, its output)."""
    try:
        return True, task.command("health", *words).strip()
    except Failure as failure:
        return False, str(failure)


def seconds_of(action):
    begun = time.monotonic()
    action()
    return time.monotonic() - begun


@test(seconds=60)
def test_a_key_stands_in_etcd_only_while_the_worker_accepts(scene):
    cluster = etcd.Cluster(scene)
    watch = cluster.watch()
    hang = pathlib.Path(scene.path("hang"))
    hang.touch()
    task = task_of(scene, cluster, "web-1", wait=False, worker=["--hang-file", hang])
    task.worker.wait_for("start")
    hold_true(lambda: value_of(cluster, task) is None, 1, "no key before the worker accepts", every=0.1)
    green, words = health_of(task)
    check(not green, f"healthy before it is registered: {words}")
    hang.unlink()
    value = wait_there(cluster, task)
    status, _, body = http_get(task.service)
    check(status == 200 and "web-1" in body, f"nobody serves at {value}: {body}")
    wait_until(lambda: health_of(task)[0] and health_of(task, "--ready")[0], 5, "green once it is registered")
    row = row_of(task)
    check(row == {"key": task.key, "value": value, "registered": True, "reason": ""}, f"shoal status says {row}")
    check(ports_of(task.pid) == {("tcp", task.service)}, f"bound without gossip: {ports_of(task.pid)}")
    check(list(task.members()) == ["web-1"], f"members of a cluster of one: {task.members()}")

    task.signal(signal.SIGTERM)
    watch.wait_for("DELETE", task.key)
    check(task.worker.first("sigterm") is None, "the worker was stopped before its key was gone")
    check(task.wait(20) == 0, "not 0")
    check([e[:2] for e in watch.events()] == [("PUT", task.key), ("DELETE", task.key)], f"seen: {watch.events()}")


@test(seconds=60)
def test_a_stop_ends_soon_although_connections_are_kept_and_not_before_a_long_request(scene):
    cluster = etcd.Cluster(scene)
    haproxy = etcd.ControlledHAProxy(cluster)
    idle, busy = (task_of(scene, cluster, name) for name in ("idle", "busy"))
    etcd.wait_served(haproxy, idle.service, busy.service)
    # These requests leave HAProxy with idle keep-alive connections to both workers.
    for _ in range(4):
        http_get(haproxy.http_port)
    held = HeldRequest(scene, busy.service)
    busy.signal(signal.SIGTERM)
    idle.signal(signal.SIGTERM)
    # A task infers whether a connection has a request in flight from the times of its last packets. If those are
    # ambiguous, it assumes a request for up to 6 s (src/task/in_flight.cc). Waiting 7 s shows that `busy` has really
    # detected its request.
    hold_true(lambda: not busy.worker.first("sigterm"), 7, "no stop in the middle of a request")
    check(idle.wait(20) == 0 and not busy.worker.first("sigterm"), "kept connections delayed the stop")
    check(held.release() == 200 and busy.wait(20) == 0, "the long request or its task has failed")


def upload(port, pause):
    """Sends a POST that pauses for `pause` seconds halfway through its body, and returns the response."""
    with socket.create_connection(("127.0.0.1", port), 20) as s:
        s.sendall(b"POST / HTTP/1.1\r\nHost: test\r\nConnection: close\r\nContent-Length: 20\r\n\r\n0123456789")
        time.sleep(pause)
        s.sendall(b"0123456789")
        return read_all(s)


def talk(port, rounds, pause):
    """Sends `rounds` WebSocket messages, `pause` seconds apart, and returns the bytes received."""
    with socket.create_connection(("127.0.0.1", port), 20) as s:
        s.sendall(b"GET / HTTP/1.1\r\nHost: test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                  b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " + new_key().encode() + b"\r\n\r\n")
        data = s.recv(65536)
        for _ in range(rounds):
            s.sendall(frame(TEXT, b"x", masked=True))
            data += s.recv(65536)
            time.sleep(pause)
        s.sendall(close_frame(GOING_AWAY, masked=True))
        return data


def read_all(s):
    data = b""
    while part := s.recv(65536):
        data += part
    return data


@test(seconds=90)
def test_what_is_in_flight_is_waited_for_whatever_it_is(scene):
    cluster = etcd.Cluster(scene)
    haproxy = etcd.ControlledHAProxy(cluster)
    task = task_of(scene, cluster, "busy", **ENDLESS_STOP)
    etcd.wait_served(haproxy, task.service)
    kinds = {
        "a slow answer": lambda: http_get(haproxy.http_port, "/slow?ms=3500", 20)[0] == 200,
        "a stream that pauses": lambda: http_get(haproxy.http_port, "/stream?ms=700&parts=5", 20)[2].count("part") == 5,
        "an upload that pauses": lambda: b"busy" in upload(haproxy.http_port, 3.5),
        "a websocket": lambda: talk(haproxy.http_port, 5, 0.7).count(b"x") >= 5,
    }
    ended = {}

    def run(kind):
        try:
            ended[kind] = (kinds[kind](), time.time())
        except OSError as error:
            ended[kind] = (error, time.time())
    threads = [threading.Thread(target=run, args=(kind,)) for kind in kinds]
    for thread in threads:
        thread.start()
    time.sleep(1.5)
    check(task.stop() == 0, "not 0")
    for thread in threads:
        thread.join()
    stopped = task.worker.first("sigterm")["t"]
    for kind, (fine, at) in ended.items():
        check(fine is True, f"{kind}: {fine}")
        check(at < stopped + 0.5, f"{kind} went on for {at - stopped:.1f} s after the worker's stop had begun")


@test(seconds=90)
def test_a_lost_lease_a_frozen_and_a_dead_etcd_bring_the_task_back_by_itself(scene):
    cluster = etcd.Cluster(scene)
    task = task_of(scene, cluster, "web-1")
    value = value_of(cluster, task)
    for lease in cluster.leases():
        cluster.revoke(lease)
    wait_there(cluster, task)
    cluster.delete(task.key)  # Another client deletes the key while its lease is still valid.
    wait_until(lambda: value_of(cluster, task) == value, 30, "has been restored", every=0.1)

    cluster.nodes[0].freeze()
    wait_until(lambda: not health_of(task, "--ready")[0], 20, "not ready while etcd does not answer", every=0.2)
    green, words = health_of(task)
    check(green, f"a task that serves is to live on while etcd is away: {words}")
    check(http_get(task.service)[0] == 200, "it does not serve")
    cluster.nodes[0].thaw()
    wait_until(lambda: health_of(task, "--ready")[0], 20, "ready again", every=0.2)
    check(value_of(cluster, task) == value, f"not there: {cluster.get()}")

    cluster.nodes[0].kill()
    time.sleep(TTL_SECONDS + 1)
    check(http_get(task.service)[0] == 200, "it does not serve")
    cluster.nodes[0].start()
    wait_until(lambda: health_of(task, "--ready")[0], 20, "ready after etcd's restart", every=0.2)
    check(wait_there(cluster, task) == value, "another value")
    check(task.stop() == 0, "not 0")
    check(cluster.get() == {}, f"left behind: {cluster.get()}")


@test(seconds=60)
def test_a_task_whose_etcd_is_away_from_the_start_serves_and_says_so(scene):
    cluster = etcd.Cluster(scene, start=False)
    task = task_of(scene, cluster, "web-1", wait=False)
    task.log.wait_for("worker ready", 10)
    words = wait_until(lambda: row_of(task)["reason"], 10, "a reason in shoal status")
    check(cluster.nodes[0].address in words, f"which etcd? {words}")
    green, words = health_of(task)
    check(not green and "etcd" in words, f"health says: {words}")
    cluster.start()
    wait_there(cluster, task, timeout=20)
    wait_until(lambda: health_of(task)[0], 5, "green")
    check(task.stop() == 0, "not 0")


@test(seconds=60)
def test_a_wrong_password_is_told_and_the_task_serves_on(scene):
    cluster = etcd.Cluster(scene)
    cluster.add_user("tasks", "right")
    good = task_of(scene, cluster, "good", **cluster.user_settings("tasks", "right"))
    bad = task_of(scene, cluster, "bad", wait=False, **cluster.user_settings("tasks", "wrong"))
    bad.log.wait_for("worker ready", 10)
    wait_until(lambda: "password" in health_of(bad)[1], 15, "health names the password",
               every=0.2)
    check(bad.running() and value_of(cluster, bad) is None, f"there: {cluster.get()}")
    check(bad.stop() == 0 and good.stop() == 0, "not 0")


@test(seconds=60)
def test_two_tasks_of_one_name_both_stay_served(scene):
    cluster = etcd.Cluster(scene)
    first = task_of(scene, cluster, "twin")
    other = scene.task((), "other", more={**cluster.settings(ttl=f"{TTL_SECONDS}s"), "node": {"name": "twin"}})

    def both():
        values = cluster.get()
        return len(values) == 2 and len(set(values.values())) == 2
    wait_until(both, 45, "a key for each", every=0.2)
    wait_until(lambda: any("twin" in line and "name" in line for task in (first, other)
                           for line in task.log.text().splitlines() if '"warn"' in line), 20, "a warning")
    check(other.stop() == 0, "not 0")
    check(len(cluster.get()) == 1, f"one of them is left: {cluster.get()}")
    check(first.stop() == 0, "not 0")
    check(cluster.get() == {}, f"left behind: {cluster.get()}")


@test(seconds=60)
def test_a_killed_task_leaves_etcd_when_its_lease_ends(scene):
    cluster = etcd.Cluster(scene)
    task, other = (task_of(scene, cluster, name) for name in ("killed", "other"))
    worker = task.worker.pid
    task.kill()
    wait_gone(cluster, task, timeout=3 * TTL_SECONDS + 5)
    check(value_of(cluster, other) is not None, "the other one went too")
    check(not is_running(worker), "its worker lives on")


@test(seconds=90)
def test_wishes_health_and_a_renewal_show_in_the_key(scene):
    cluster = etcd.Cluster(scene)
    healthy = scene.path("healthy")
    with open(healthy, "w", encoding="ascii") as f:
        f.write("200")
    plain = task_of(scene, cluster, "plain")
    rich = scene.task((), "rich", worker=["--status-file", healthy], more={
        **cluster.settings(ttl=f"{TTL_SECONDS}s", value="json"),
        "worker": {"health": "http:/status", "health_interval": "200ms", "health_fall": 2}})
    rich.key = etcd.PREFIX + "rich"

    def state():
        value = value_of(cluster, rich)
        return json.loads(value) if value else None
    first = wait_until(state, 15, "registered")
    check(first["state"] == "ready" and first["weight"] == 100 and first["address"].startswith("127.0.0.1:"), first)
    for task in (plain, rich):
        task.command("drain", task.name)
    wait_gone(cluster, plain)
    wait_until(lambda: state()["state"] == "draining", 5, "draining in the value")
    check(health_of(plain)[0] and health_of(rich)[0], "a wish is not a reason to end a task")
    for task in (plain, rich):
        task.command("ready", task.name)
    wait_there(cluster, plain)
    wait_until(lambda: state()["state"] == "ready", 5, "ready in the value")

    with open(healthy, "w", encoding="ascii") as f:
        f.write("503")
    wait_gone(cluster, rich)
    check(rich.worker.first("sigterm") is None, "an unhealthy worker was stopped")
    with open(healthy, "w", encoding="ascii") as f:
        f.write("200")
    wait_until(state, 10, "back after it is well again")

    watch = cluster.watch()
    old = plain.worker.pid
    plain.signal(signal.SIGHUP)
    wait_until(lambda: not is_running(old), 15, "the old generation's end")
    watch.wait_for("PUT", plain.key)
    check([e[:2] for e in watch.events() if e[1] == plain.key] == [("DELETE", plain.key), ("PUT", plain.key)],
          f"a renewal showed as {watch.events()}")

    watch = cluster.watch()
    check(rich.stop() == 0, "not 0")
    watch.wait_for("DELETE", rich.key)
    seen = [json.loads(e[2])["state"] if e[0] == "PUT" else "gone" for e in watch.events() if e[1] == rich.key]
    check(seen == ["draining", "gone"], f"a stop showed as {seen}")


@test(seconds=150)
def test_scaling_loses_no_request_with_a_controller_that_reloads_nor_with_a_sidecar(scene):
    cluster = etcd.Cluster(scene)
    served = [etcd.ControlledHAProxy(cluster), scene.haproxy(name="runtime", bare=True)]
    scene.sidecar(served[1], more=cluster.settings())
    stays = task_of(scene, cluster, "stays")
    for haproxy in served:
        etcd.wait_served(haproxy, stays.service)
    loads = [Load(haproxy.http_port, seconds=100, clients=6, pause_ms=5) for haproxy in served]
    stops = []
    for round_ in range(2):
        more = [task_of(scene, cluster, f"web-{round_}-{i}") for i in range(2)]
        for haproxy in served:
            etcd.wait_served(haproxy, stays.service, *(task.service for task in more))
        time.sleep(0.5)
        if round_ % 2:  # Stop two of the three tasks: together in the first round, in turn in the second.
            for task in more:
                stops.append(seconds_of(task.stop))
        else:
            for task in more:
                task.signal(signal.SIGTERM)
            stops.append(seconds_of(lambda: [task.wait(40) for task in more]))
        for haproxy in served:
            etcd.wait_served(haproxy, stays.service)
    for name, load in zip(("a controller that reloads", "a sidecar"), loads):
        result = load.result(more_than=500)
        scene.say(f"{name}: {result['failed']} of {result['ok'] + result['failed']} requests failed while 4 tasks came "
                  f"and went; a stop took {min(stops):.1f} to {max(stops):.1f} s")
        check(result["failed"] == 0, f"{name}: {result['failed']} of {result['ok']} failed: {result['errors']}")
        check(result["ok"] > 500, f"only {result['ok']} requests: the load was no load")


@test(seconds=120)
def test_a_renewal_loses_no_request_with_a_controller_that_reloads_nor_with_a_sidecar(scene):
    cluster = etcd.Cluster(scene)
    served = [etcd.ControlledHAProxy(cluster), scene.haproxy(name="runtime", bare=True)]
    scene.sidecar(served[1], more=cluster.settings())
    tasks = [task_of(scene, cluster, f"web-{i}") for i in range(2)]
    ports = [task.service for task in tasks]
    for haproxy in served:
        etcd.wait_served(haproxy, *ports)
    loads = [Load(haproxy.http_port, seconds=80, clients=6, pause_ms=5) for haproxy in served]
    for task in tasks:
        old = task.worker.lines("start")[-1]["pid"]
        task.signal(signal.SIGHUP)
        wait_until(lambda: not is_running(old), 20, "the old generation's end")
        for haproxy in served:
            etcd.wait_served(haproxy, *ports)
    for name, load in zip(("a controller that reloads", "a sidecar"), loads):
        result = load.result(more_than=500)
        scene.say(f"{name}: {result['failed']} of {result['ok'] + result['failed']} requests failed in 2 renewals")
        check(result["failed"] == 0, f"{name}: {result['failed']} of {result['ok']} failed: {result['errors']}")
        check(result["ok"] > 500, f"only {result['ok']} requests: the load was no load")


@test(seconds=90)
def test_with_gossip_beside_it_a_stop_waits_for_the_sidecar_and_for_who_reads_etcd(scene):
    cluster = etcd.Cluster(scene)
    by_gossip, by_etcd = scene.haproxy(name="by-gossip", bare=True), etcd.ControlledHAProxy(cluster)
    proxy = scene.sidecar(by_gossip)
    stays, goes = (task_of(scene, cluster, name, gossip=True, join=proxy) for name in ("stays", "goes"))
    by_gossip.wait_in_rotation("stays", "goes")
    etcd.wait_served(by_etcd, stays.service, goes.service)
    goes.log.wait_for(Say.ACCEPTED, 15)  # The task learns with a delay that it is in rotation.
    green, words = health_of(goes, "--ready")
    check(green and "HAProxy" in words and "etcd" in words, f"ready says: {words}")
    loads = [Load(haproxy.http_port, seconds=60, clients=6, pause_ms=5) for haproxy in (by_gossip, by_etcd)]
    time.sleep(1)
    check(goes.stop() == 0, "not 0")
    check(goes.log.find("sidecar confirms the drain"), "no sidecar was asked")
    time.sleep(1)
    for load in loads:
        result = load.result(more_than=100)
        check(result["failed"] == 0, f"{result['failed']} of {result['ok']} failed: {result['errors']}")
        check(result["ok"] > 100, f"only {result['ok']} requests: the load was no load")
    # While etcd is down, a task can still drain by gossip, and its stop must not hang.
    cluster.stop()
    scene.say(f"a stop without etcd took {seconds_of(stays.stop):.1f} s")
    check(stays.worker.first("end")["why"] == "sigterm", "the worker was not stopped properly")


@test(seconds=60)
def test_a_worker_that_dies_is_out_of_etcd_at_once_and_back_with_the_next(scene):
    cluster = etcd.Cluster(scene)
    again = scene.task((), "again", more={**cluster.settings(), "worker": {"restart": "always"}})
    again.key = etcd.PREFIX + "again"
    value = wait_there(cluster, again)
    watch = cluster.watch()
    os.kill(again.worker.pid, signal.SIGKILL)
    watch.wait_for("PUT", again.key)
    check(watch.events() == [("DELETE", again.key, ""), ("PUT", again.key, value)], f"seen: {watch.events()}")
    check(again.stop() == 0, "not 0")

    # Without worker.restart, the task exits with its worker. It deletes its key instead of letting the lease expire.
    once = task_of(scene, cluster, "once", worker=["--exit-after", "3", "--status", "7"], ttl="60s")
    check(once.wait(20) == 7, "not the worker's status")
    check(cluster.get() == {}, f"left behind: {cluster.get()}")


def ip(commands):
    subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)


def addresses_in(cluster):
    return {key.removeprefix(etcd.PREFIX): json.loads(value)["address"].rsplit(":", 1)[0]
            for key, value in cluster.get().items()}


def wait_addresses(cluster, wanted):
    try:
        wait_until(lambda: addresses_in(cluster) == wanted, 15, f"etcd has {wanted}", every=0.1)
    except Failure as failure:
        raise Failure(f"etcd has {addresses_in(cluster)}, not {wanted}") from failure


@test(seconds=60)
def test_each_service_keeps_its_own_address_in_etcd_when_the_host_gets_another(scene):
    own_network(["10.2.0.5/32", "fd02::5/128"])
    ip("""link add eth0 type veth peer name nowhere
          link set nowhere up
          link set eth0 up
          address add 10.1.0.5/32 dev eth0
          route add default dev eth0""")
    cluster = etcd.Cluster(scene)

    def start(name, gossip, **binds):
        services = [{"name": key, "backend": key, "listen": f"{bind}:0"} for key, bind in binds.items()]
        return scene.task([], name, worker=("--further", len(binds) - 1), more={
            **cluster.settings(value="json"), "gossip": {"enabled": False, **gossip},
            "task": {"backend": None, "listen": None, "service": services}})
    start("auto", {}, any="0.0.0.0", four="10.2.0.5", six="[fd02::5]")
    named = start("named", {"advertise": "eth0"}, both="[::]", any="0.0.0.0", four="10.2.0.5")
    start("nat", {"advertise": "10.9.0.1"}, any="0.0.0.0", four="10.2.0.5")
    start("local", {"enabled": True, "bind": "0.0.0.0:7950"}, first="127.0.0.1", any="0.0.0.0")
    fixed = {"local": "127.0.0.1", "auto.four": "10.2.0.5", "auto.six": "[fd02::5]", "named.four": "10.2.0.5",
             "nat": "10.9.0.1", "nat.four": "10.9.0.1"}
    following = ("local.any", "auto", "named", "named.any")
    wait_addresses(cluster, fixed | dict.fromkeys(following, "10.1.0.5"))
    ip("address add 10.1.0.6/32 dev eth0\naddress del 10.1.0.5/32 dev eth0")
    wait_addresses(cluster, fixed | dict.fromkeys(following, "10.1.0.6"))

    # Once the interface has only IPv6, a service that listens on 0.0.0.0 has no address to register.
    ip("address add fd01::6/128 dev eth0 nodad\naddress del 10.1.0.6/32 dev eth0")
    wait_until(lambda: addresses_in(cluster).get("named") == "[fd01::6]", 15, "the key has the IPv6 address", every=0.1)
    wait_until(lambda: "named.any" not in addresses_in(cluster), 15, "the IPv4 service has no key", every=0.1)
    wait_until(lambda: "IPv4" in health_of(named)[1], 15, "health says why", every=0.1)


@test(seconds=60)
def test_a_task_with_sixteen_backends_keeps_all_its_keys(scene):
    """Sixteen is the most that the settings allow. Each key needs its own gRPC calls, which share one connection."""
    cluster = etcd.Cluster(scene)
    services = [{"name": "http", "backend": [f"b{number}" for number in range(16)]}]
    task = task_of(scene, cluster, "many", wait=False, value="json", ttl="10s",
                   task={"backend": None, "listen": None, "service": services})

    def states():
        check(task.running(), "the task has ended")
        return [json.loads(value)["state"] for value in cluster.get().values()]
    wait_until(lambda: states() == ["ready"] * 16, 15, "all keys are ready", every=0.1)
    task.command("drain", task.name)
    wait_until(lambda: states() == ["draining"] * 16, 15, "all keys are draining", every=0.1)
    check(task.stop() == 0, "not 0")
    check(not cluster.get(), f"keys are left: {cluster.get()}")
