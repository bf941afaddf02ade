"""Tests that a task does not stop its worker early. Until a timeout, it must wait for every sign that the drain is
complete: the sidecars have confirmed it, the task's key is gone from etcd, and the worker's connections are idle."""
import json
import os
import signal
import socket
import time

from rig import accepts_tcp, check, etcd, free_port, is_running, test, wait_until
from rig.gossip.go_prototype import GoSidecar, wait_served_by_go
from rig.names import network_with_names
from rig.workers import QUICK, write_status

RESTART_UNHEALTHY = {**QUICK, "health": "http:/status", "health_action": "restart"}


def begin_request(task):
    """Sends an incomplete POST to the worker and returns the socket. Closing the socket ends the request."""
    port = json.loads(task.log.wait_for('"event":"task started"', 10))["port"]
    connection = socket.create_connection(("127.0.0.1", port), 10)
    connection.sendall(b"POST / HTTP/1.1\r\nHost: test\r\nContent-Length: 20\r\n\r\n0123456789")
    return connection


def seconds_until_signalled(task, since):
    return task.worker.wait_for("sigterm", 30)["t"] - since


def behind_prototype_and_etcd(scene, worker=(), more=None):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy(bare=True)
    prototype = GoSidecar(haproxy)
    task = scene.task([prototype.gossip], "web", worker=worker, more={**cluster.settings(gossip=True), **(more or {})})
    wait_served_by_go(haproxy, task)
    task.log.wait_for("registered in etcd", 15)
    return cluster, prototype, task


@test(seconds=60)
def test_an_idle_port_does_not_end_a_drain_while_etcd_still_has_the_key(scene):
    cluster, prototype, task = behind_prototype_and_etcd(scene)
    cluster.nodes[0].freeze()
    began = time.time()
    task.signal(signal.SIGTERM)
    waited = seconds_until_signalled(task, began)
    check(waited >= 4.9, f"etcd has 5 s to remove the key; the worker was stopped after {waited:.1f} s")
    check(task.wait(20) == 0, "not 0")
    prototype.close()


@test(seconds=60)
def test_an_idle_port_does_not_end_a_drain_while_a_sidecar_is_silent(scene):
    haproxies = [scene.haproxy(name=name, bare=True) for name in ("old", "new")]
    prototype, sidecar = GoSidecar(haproxies[0]), scene.sidecar(haproxies[1])
    task = scene.task([prototype.gossip, sidecar.gossip], "web", more={"task": {"drain_timeout": "9s"}})
    wait_served_by_go(haproxies[0], task)
    task.log.wait_for('"event":"accepted","sidecar":"proxy"', 15)
    sidecar.signal(signal.SIGSTOP)
    began = time.time()
    task.signal(signal.SIGTERM)
    waited = seconds_until_signalled(task, began)
    check(waited >= 5.3, f"the drain has 5.4 s; the worker was stopped after {waited:.1f} s, still in rotation")
    check(task.wait(20) == 0, "not 0")
    prototype.close()


@test(seconds=60)
def test_a_restart_waits_for_etcds_requests_although_a_sidecar_cannot_confirm_the_drain(scene):
    _, prototype, task = behind_prototype_and_etcd(scene, ["--status-file", write_status(scene, 200)],
                                                   {"worker": RESTART_UNHEALTHY})
    with begin_request(task):
        began = time.time()
        write_status(scene, 503)
        waited = seconds_until_signalled(task, began)
    check(waited >= 4.9, f"a request in flight has 5 s; the worker was stopped after {waited:.1f} s")
    prototype.close()


@test(seconds=60)
def test_a_stop_during_a_renewal_drains_the_new_generation_too(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    task = scene.task(sidecar, "web", worker=["--status-file", write_status(scene, 200)],
                      more={"worker": {"ready": "http:/status", "health": "off"}})
    haproxy.wait_in_rotation("web")
    write_status(scene, 503)  # The new worker that SIGHUP starts will accept connections but never become ready.
    task.signal(signal.SIGHUP)
    wait_until(lambda: len(task.worker.lines("start")) == 2, 15, "the new generation")
    sidecar.signal(signal.SIGSTOP)
    task.signal(signal.SIGTERM)
    task.log.wait_for('"event":"stop requested"', 10)
    time.sleep(0.5)
    thawed = time.time()
    sidecar.signal(signal.SIGCONT)
    check(task.wait(30) == 0, "not 0")
    signalled = [line["t"] for line in task.worker.lines("sigterm")]
    check(signalled and min(signalled) >= thawed, "a generation was stopped while HAProxy had the task in rotation")
    check(not any(is_running(line["pid"]) for line in task.worker.lines("start")), "a generation lives on")


@test(seconds=60)
def test_an_unhealthy_worker_is_restarted_although_the_renewal_that_was_to_replace_it_fails(scene):
    settings = {**RESTART_UNHEALTHY, "ready": "http:/status", "ready_timeout": "6s", "restart": "always"}
    task = scene.task([f"127.0.0.1:{free_port()}"], "web", worker=["--status-file", write_status(scene, 200)],
                      more={"worker": settings})
    task.log.wait_for('"event":"worker ready"', 20)
    unhealthy = task.worker.lines("start")[-1]["pid"]
    write_status(scene, 503)
    task.signal(signal.SIGHUP)
    wait_until(lambda: not is_running(unhealthy), 25, "the unhealthy worker's end")
    write_status(scene, 200)
    wait_until(lambda: task.log.count('"event":"worker ready"') == 2, 20, "a new worker")


@test(seconds=60)
def test_a_restart_right_after_a_renewal_does_not_wait_for_a_drain_that_is_over(scene):
    settings = {**RESTART_UNHEALTHY, "health_interval": "100ms", "health_fall": 1, "health_timeout": "10s"}
    # After replacing its worker, a task stays out of rotation until the old worker exits, for at most 1 s. The old
    # worker ignores SIGTERM here, which leaves that whole second for the new worker to turn unhealthy.
    task = scene.task([f"127.0.0.1:{free_port()}"], "web", more={"worker": settings},
                      worker=["--status-file", write_status(scene, 200), "--ignore-term"])
    task.log.wait_for('"event":"worker ready"', 20)
    task.signal(signal.SIGHUP)
    task.log.wait_for("the new generation serves", 20)
    write_status(scene, 503)
    wanted, told = (json.loads(task.log.wait_for(event, 20))["elapsed_ms"]
                    for event in ("the unhealthy worker is replaced", "worker told to stop; a new one follows"))
    check(told - wanted < 5000, "it waited as long as for a request in flight")


@test(seconds=60)
def test_a_task_that_is_stopped_before_it_has_joined_waits_for_no_leave(scene):
    network_with_names(scene).program.signal(signal.SIGSTOP)
    # Before it starts gossip, the task resolves seed.test to learn which of its own addresses leads there. The frozen
    # DNS server makes it wait 1 s for that, and the test stops the task during that second.
    task = scene.task(["seed.test:7946"], "web", more={"gossip": {"bind": f"0.0.0.0:{free_port()}"}})
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{task.port}"), 10, "the gossip port")
    check(task.stop() == 0, "not 0")
    check(not task.log.find("leave cut short"), "it waited for a leave that it never began")


@test(seconds=60)
def test_a_stop_ends_while_a_restart_is_pending_and_an_old_generation_lingers(scene):
    task = scene.task([f"127.0.0.1:{free_port()}"], "web", worker=["--ignore-term"],
                      more={"worker": {"restart": "always"}})
    task.log.wait_for('"event":"worker ready"', 20)
    task.signal(signal.SIGHUP)
    task.log.wait_for("the new generation serves", 20)
    for crashes in (1, 2):  # Crash the worker twice, because only the second restart is delayed.
        started = wait_until(lambda n=crashes: task.worker.lines("start")[n:], 20, "a worker")
        os.kill(started[0]["pid"], signal.SIGKILL)
        wait_until(lambda n=crashes: task.log.count("the worker is started anew") == n, 10, "a pending restart")
    task.signal(signal.SIGTERM)
    task.log.wait_for('"event":"stop requested"', 10)
    for line in task.worker.lines("start"):
        if is_running(line["pid"]):
            os.kill(line["pid"], signal.SIGKILL)
    task.wait(25)
    check(not task.log.find("bug:"), "the log reports a bug")
