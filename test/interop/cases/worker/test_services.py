"""Tests a task with several services, each with its own port and backends.

Each service is announced, checked and reported separately, but all leave rotation together when the task stops."""
import json
import os
import re
import signal

from programs.grpc_load import GrpcLoad
from rig import (POOL, PROGRAMS, PYTHON, Failure, check, etcd, free_port, hold_true, http_get, is_running, test,
                 wait_until)
from rig.clients import Load
from rig.workers import POOLS, SERVICES, task_of


def in_all(haproxy, name, timeout=15):
    for pool in POOLS:
        haproxy.wait_in_rotation(name, pool=pool, timeout=timeout)


def status_of(shoal):
    return json.loads(shoal.command("status", "-o", "json"))


def wait_accepted(task):
    """Waits until the task knows that all its services are in rotation, which it learns just after HAProxy shows it."""
    wait_until(lambda: all(row["proxies_in_rotation"] for row in status_of(task)["task"]["services"]), 15,
               f"{task.name} to know that it is in rotation", every=0.05)


GRPC_BACKEND = """
frontend calls
    bind 127.0.0.1:{port} proto h2
    default_backend grpc

backend grpc
    balance roundrobin
    option redispatch 1
"""


@test(seconds=120)
def test_an_http_and_a_grpc_service_are_replaced_under_load(scene):
    port = free_port()
    haproxy = scene.haproxy(extra_backends=GRPC_BACKEND.format(port=port))
    proxy = scene.sidecar(haproxy, more={
        "haproxy": {"backend": None, "default_backend": POOL},
        "haproxy.backend.grpc": {"server_options": "proto h2 check inter 1s rise 1 fall 3"}})

    def start(name):
        task = task_of(scene, proxy, name, [{"name": "http", "backend": POOL}, {"name": "grpc", "backend": "grpc"}],
                       more={"worker": {"command": [PYTHON, os.path.join(PROGRAMS, "grpc_worker.py"), name],
                                        "socket": "reserve"}})
        haproxy.wait_in_rotation(name)
        haproxy.wait_in_rotation(name, pool="grpc")
        return task
    tasks = [start("a"), start("b")]
    web, calls = Load(haproxy.http_port, seconds=100, clients=6), GrpcLoad(port)
    for name in ("c", "d", "e"):
        tasks.append(start(name))
        haproxy.wait_requests(110)
        haproxy.wait_requests(110, pool="grpc")
        old = tasks.pop(0)
        check(old.stop() == 0 and old.log.find('"event":"drained"'), "not drained")
    results = {"HTTP": web.result(more_than=300), "gRPC": calls.result()}
    for kind, result in results.items():
        scene.say(f"3 replacements under {result['ok']} {kind} requests, {result['failed']} failed")
        check(result["failed"] == 0 and result["ok"] > 300, f"{kind}: {result['failed']} failed: {result['errors']}")
        check(len(result["by_worker"]) == 5, f"{kind}: not every task has served: {result['by_worker']}")


@test(seconds=90)
def test_one_port_in_two_backends_and_another_port_in_a_third(scene):
    haproxy = scene.haproxy(pools=POOLS)
    proxy = scene.sidecar(haproxy, more={"haproxy": {"state_file": scene.path("pool.json")}})
    task = task_of(scene, proxy, "t")
    in_all(haproxy, "t")
    ports = {pool: haproxy.server_of("t", pool).port for pool in POOLS}
    check(ports[POOL] == ports["mobile"] != ports["admin"], f"ports: {ports}")
    names = {haproxy.server_of("t", pool).name for pool in POOLS}
    check(len(names) == 1, f"one task has one name: {names}")

    start = task.worker.wait_for("start")
    env = start["env"]
    check(start["fds"] == [0, 1, 2, 3, 4], f"descriptors: {start['fds']}")
    check(env["LISTEN_FDS"] == "2" and env["LISTEN_FDNAMES"] == "http:admin", f"{env}")
    check(int(env["SHOAL_PORT"]) == int(env["SHOAL_PORT_HTTP"]) == ports[POOL], f"{env}")
    check(int(env["SHOAL_PORT_ADMIN"]) == ports["admin"], f"{env}")

    wait_accepted(task)
    rows = status_of(task)["task"]["services"]
    check([(r["name"], r["pool"], r["port"], r["state"], r["proxies_in_rotation"]) for r in rows] ==
          [("http", POOL, ports[POOL], "ready", 1), ("http", "mobile", ports[POOL], "ready", 1),
           ("admin", "admin", ports["admin"], "ready", 1)], f"services: {rows}")
    backends = {(r["node"], r["pool"], r["address"]) for r in status_of(proxy)["sidecar"]["backends"]}
    check(backends == {("t", pool, f"127.0.0.1:{ports[pool]}") for pool in POOLS}, f"backends: {backends}")
    check(status_of(proxy)["sidecar"]["tasks"] == 1, "one task counts as several")
    for text in (task.command("status"), proxy.command("status")):
        check(all(re.search(rf"\b{pool}\b", text) for pool in POOLS), f"a backend is missing:\n{text}")
    tags = proxy.members()["t"]["tags"]
    check(tags["services"] == f"http:{ports[POOL]} admin:{ports['admin']}", f"tags: {tags}")
    check(task.command("health", "--ready"), "not ready")

    # The task's servers must survive a restart of the sidecar, and must all be restored after a restart of HAProxy.
    proxy.kill()
    proxy.start()
    hold_true(lambda: all(haproxy.in_rotation("t", pool) for pool in POOLS), 3, "all backends serve on")
    haproxy.kill()
    haproxy.start()
    in_all(haproxy, "t")
    check(task.stop() == 0, "not 0")
    for pool in POOLS:
        haproxy.wait_deleted("t", 30, pool)


@test(seconds=60)
def test_a_service_at_which_nobody_accepts_leaves_its_backend_alone(scene):
    haproxy = scene.haproxy(pools=POOLS)
    proxy = scene.sidecar(haproxy)
    task = task_of(scene, proxy, "t", worker=["--further", 1, "--further-after", 8])
    haproxy.wait_in_rotation("t")
    haproxy.wait_in_rotation("t", pool="mobile")
    task.log.wait_for('nobody accepts at a service of the worker.*"reason":"the worker does not accept', 10)
    check(not haproxy.in_rotation("t", "admin"), "in rotation although nobody accepts")
    try:
        task.command("health", "--ready")
        raise Failure("ready although one of its services is not")
    except Failure as red:
        check("backend `admin`" in str(red) and "is not accepting" in str(red), f"not the reason: {red}")
    check([r["state"] for r in status_of(task)["task"]["services"]] == ["ready", "ready", "closed"], "not closed")
    haproxy.wait_in_rotation("t", pool="admin")
    wait_accepted(task)
    check(task.command("health", "--ready"), "not ready")


@test(seconds=60)
def test_an_unhealthy_service_leaves_its_backends_alone_and_returns(scene):
    haproxy = scene.haproxy(pools=POOLS)
    proxy = scene.sidecar(haproxy)
    # Each backend needs a second server, because shoal keeps the last one in rotation even if it is unhealthy.
    task_of(scene, proxy, "other")
    in_all(haproxy, "other")
    answer = scene.path("status")
    task = task_of(scene, proxy, "t", [SERVICES[0], {**SERVICES[1], "health": "http:/status"}],
                   worker=["--further", 1, "--status-file", answer],
                   more={"worker": {"health_interval": "200ms", "health_rise": 1, "health_fall": 2}})
    in_all(haproxy, "t")
    with open(answer, "w", encoding="ascii") as f:
        f.write("500")
    haproxy.wait_out_of_rotation("t", pool="admin")
    check(task.log.find('"a service of the worker is unhealthy".*"service":"admin"'), task.log.tail())
    check(haproxy.in_rotation("t") and haproxy.in_rotation("t", "mobile"), "the other service left, too")
    check(status_of(task)["task"]["services"][2]["state"] == "unhealthy", "not shown")
    os.unlink(answer)
    in_all(haproxy, "t")


@test(seconds=60)
def test_a_renewal_takes_all_services_over(scene):
    haproxy = scene.haproxy(pools=POOLS)
    proxy = scene.sidecar(haproxy)
    tasks = [task_of(scene, proxy, name, worker=["--further", 1, "--further-after", 1]) for name in ("a", "b")]
    for name in ("a", "b"):
        in_all(haproxy, name)
    loads = [Load(haproxy.http_port, seconds=50, clients=4, host=pool) for pool in POOLS]
    for task in tasks:
        old = task.worker.first("start")["pid"]
        task.signal(signal.SIGHUP)
        wait_until(lambda pid=old: not is_running(pid), 20, "the old generation's end")
        began, told = task.worker.lines("start")[1]["t"], task.worker.first("sigterm")["t"]
        check(told - began >= 1, "the old generation was told to stop before the new one accepted at each service")
    for pool, load in zip(POOLS, loads):
        result = load.result(more_than=100)
        scene.say(f"{pool}: {result['ok']} requests, {result['failed']} failed")
        check(result["failed"] == 0 and result["ok"] > 100, f"{pool}: {result['errors']}")


@test(seconds=90)
def test_each_backend_has_a_key_in_etcd(scene):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy(pools=POOLS)
    task = task_of(scene, [], "t", more=cluster.settings(gossip=False, ttl="2s", value="json"))
    keys = [etcd.PREFIX + "t" + end for end in ("", ".mobile", ".admin")]
    found = wait_until(lambda: (lambda all_: len(all_) == 3 and all_)(cluster.get(etcd.PREFIX)), 15,
                       "a key for each backend", every=0.1)
    check(sorted(found) == sorted(keys), f"keys: {found}")
    check([json.loads(found[key])["backend"] for key in keys] == list(POOLS), f"values: {found}")
    scene.sidecar(haproxy, more=cluster.settings(gossip=False))
    for pool in POOLS:
        wait_until(lambda p=pool: any(s.in_rotation for s in haproxy.servers(p)), 15, f"a server in {pool}")
        check(http_get(haproxy.http_port)[0] == 200, "no answer")
    check(task.stop() == 0, "not 0")
    check(not cluster.get(etcd.PREFIX), "a key is left")
    wait_until(lambda: not any(s.in_rotation for pool in POOLS for s in haproxy.servers(pool)), 15, "all out")
