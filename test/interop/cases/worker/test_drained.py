"""Tests that shoal stops a worker only when it has no request in flight, or else logs how many requests it aborted.

To expose any mistake, the workers exit on SIGTERM without finishing their requests, and the requests are POSTs, which
HAProxy does not retry."""
import contextlib
import http.client
import json
import os
import signal
import socket
import sys
import threading
import time

from rig import POOL, PROGRAMS, PYTHON, HAProxy, check, etcd, free_port, is_running, merged, test, wait_until
from rig.haproxy.reloads import BY_HAND, BY_MASTER, ReloadedHAProxy

H2 = {"haproxy": {"server_options": "proto h2 check inter 2s pool-max-conn -1 pool-purge-delay 1s"}}
HEALTH = {"health": "http:/status", "health_interval": "100ms", "health_fall": 1}
CUT = "drain cut short"


def abrupt_task(scene, join, name, *words, more=None):
    command = [PYTHON, os.path.join(PROGRAMS, "abrupt_worker.py"), name, scene.path(f"{name}.worker"), *words]
    return scene.task(join, name, more=merged({"task": {"drain_timeout": None}, **(more or {})},
                                              {"worker": {"command": command}}))


class Client(threading.Thread):
    """Sends one POST per entry of `times`, on a single connection. Each entry is the worker's delay in milliseconds."""

    def __init__(self, port, times, query="", pause=0.0):
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=40)
        self.times, self.query, self.pause = times, query, pause
        self.failures, self.workers, self.stopped = [], [], False
        # Tell the test runner that this test sends requests. It then never retries the test, which could hide a lost
        # request.
        sys.audit("shoal.request")
        self.start()

    def run(self):
        with contextlib.closing(self.connection):
            for ms in self.times:
                try:
                    self.connection.request("POST", f"/?ms={ms}{self.query}", b"x", {"Host": POOL})
                    answer = self.connection.getresponse()
                    answer.read()
                    self.workers.append(answer.getheader("x-worker"))
                    self.failures += [answer.status] if answer.status != 200 else []
                except (OSError, http.client.HTTPException) as error:
                    self.failures.append(repr(error))
                    self.connection.close()
                if self.stopped:
                    return
                time.sleep(self.pause)


def requests_at(task, ms):
    return [line for line in task.worker.lines("request") if line["ms"] == ms]


def long_requests(haproxy, tasks, ms, query=""):
    """Starts requests that take `ms` milliseconds until one of them reaches tasks[0]. Returns their clients."""
    clients = []
    while not requests_at(tasks[0], ms):
        check(len(clients) < 20, f"{tasks[0].name} gets no requests")
        clients.append(Client(haproxy.http_port, [ms], query))
        wait_until(lambda: sum(len(requests_at(task, ms)) for task in tasks) == len(clients), 10,
                   "the request at a worker")
    return clients


def check_all_answered(clients, task):
    for client in clients:
        client.stopped = True
    for client in clients:
        client.join(45)
    failures = [failure for client in clients for failure in client.failures]
    check(not failures and not any(client.is_alive() for client in clients), f"requests failed: {failures}")
    check(not task.log.find(CUT), "the drain's time ran out")


def stop_without_loss(task, clients):
    check(task.stop(45) == 0, "not 0")
    check_all_answered(clients, task)


def drained_after_ms(task):
    return json.loads(task.log.find('"event":"drained"'))["elapsed_ms"]


def first_worker(task):
    return task.worker.lines("start")[0]["pid"]


def wait_replaced(task):
    wait_until(lambda: not is_running(first_worker(task)), 40, "the end of the first worker")


def make_sick(task):
    with open(f"{task.worker.log.path}.{first_worker(task)}.sick", "w", encoding="ascii"):
        pass


# --- The next tests have a request in an HAProxy process from before a reload, which a restarted sidecar cannot query.


def stop_after_reload_and_restart(scene, way, *words, more=None, query="", name="proxy"):
    haproxy = ReloadedHAProxy(scene, way).start()
    sidecar = scene.sidecar(haproxy, more=more)
    stay, go = (abrupt_task(scene, sidecar, name, *words) for name in ("stay", "go"))
    haproxy.wait_in_rotation("stay", "go")
    go.log.wait_for('"event":"accepted"', 15)
    clients = long_requests(haproxy, [go, stay], 7000, query)
    haproxy.reload()
    sidecar.kill()
    scene.sidecar(haproxy, name=name, more=merged({"gossip": {"bind": sidecar.gossip}}, more))
    haproxy.wait_in_rotation("stay", "go")
    stop_without_loss(go, clients)


@test(seconds=60)
def test_a_request_in_an_old_process_is_waited_for_after_a_restart_of_the_sidecar(scene):
    stop_after_reload_and_restart(scene, BY_MASTER[0])


@test(seconds=60)
def test_an_answer_that_pauses_in_an_old_process_is_waited_for_after_a_restart_of_the_sidecar(scene):
    stop_after_reload_and_restart(scene, BY_HAND[0], query="&early")


@test(seconds=60)
def test_an_http2_request_in_an_old_process_is_waited_for_after_a_restart_of_the_sidecar(scene):
    stop_after_reload_and_restart(scene, BY_MASTER[0], "h2", more=H2)


# --- The next tests use an HAProxy whose sidecar has exited.


def stop_with_a_lost_sidecar(scene, lose, *words, more=None, stop=stop_without_loss):
    """Ends one of two sidecars by calling `lose`, and then stops a task's worker by calling `stop`.

    The HAProxy without a sidecar never learns of the drain, and keeps sending requests over its keep-alive
    connections."""
    haproxies = [scene.haproxy(name=name) for name in ("one", "two")]
    live = scene.sidecar(haproxies[0], name="live")
    lost = scene.sidecar(haproxies[1], name="lost", more={"gossip": {"join": [live.gossip]}})
    _, go = (abrupt_task(scene, [live.gossip, lost.gossip], name, *words, more=more) for name in ("stay", "go"))
    for haproxy in haproxies:
        haproxy.wait_in_rotation("stay", "go")
    lose(lost, go)
    clients = [Client(haproxies[1].http_port, [700 + 100 * i] * 60) for i in range(6)]
    clients += [Client(haproxies[1].http_port, [5] * 2000, pause=0.02)]
    wait_until(lambda: len(go.worker.lines("request")) > 10, 15, "requests at the task")
    stop(go, clients)


def kill(sidecar, task):
    sidecar.kill()
    task.wait_status(sidecar.name, "failed", 30)


def let_leave(sidecar, task):
    for _ in range(2):  # The second SIGTERM makes the sidecar stop even though its HAProxy is still running.
        sidecar.signal(signal.SIGTERM)
        sidecar.log.wait_for('"event":"stop', 10)
    wait_until(lambda: task.status_of(sidecar.name) in ("left", "failed"), 30, "the sidecar's leave", every=0.1)
    # Wait for the process to exit, because a sidecar that has left the cluster still drains servers until then.
    wait_until(lambda: not sidecar.running(), 30, "the sidecar's end")


@test(seconds=90)
def test_a_haproxy_whose_sidecar_is_dead_loses_no_request_in_a_stop(scene):
    stop_with_a_lost_sidecar(scene, kill)


@test(seconds=90)
def test_a_haproxy_whose_sidecar_is_dead_does_not_take_back_a_worker_that_is_slow_to_exit(scene):
    stop_with_a_lost_sidecar(scene, kill, "late")


@test(seconds=90)
def test_a_haproxy_whose_sidecar_has_left_loses_no_request_of_a_worker_that_binds_its_port(scene):
    stop_with_a_lost_sidecar(scene, let_leave, "late", more={"worker": {"socket": "reserve"}})


@test(seconds=90)
def test_a_haproxy_whose_sidecar_has_left_loses_no_request_in_a_renewal(scene):
    def renew(task, clients):
        task.signal(signal.SIGHUP)
        wait_replaced(task)
        new = task.worker.lines("start")[1]["pid"]
        wait_until(lambda: any(r["pid"] == new for r in task.worker.lines("request")), 20, "requests at the new worker")
        check_all_answered(clients, task)
    stop_with_a_lost_sidecar(scene, let_leave, stop=renew)


@test(seconds=90)
def test_a_haproxy_whose_sidecar_has_left_loses_no_request_in_the_restart_of_a_worker_that_is_slow_to_exit(scene):
    def restart(task, clients):
        make_sick(task)
        wait_replaced(task)
        check_all_answered(clients, task)
    more = {"worker": {**HEALTH, "health_action": "restart"}}
    stop_with_a_lost_sidecar(scene, let_leave, "late", more=more, stop=restart)


@test(seconds=90)
def test_a_sidecar_that_returns_during_a_drain_is_asked_for_its_requests(scene):
    haproxies = [scene.haproxy(name=name) for name in ("one", "two")]
    live = scene.sidecar(haproxies[0], name="live")
    lost = scene.sidecar(haproxies[1], name="lost", more={"gossip": {"join": [live.gossip]}})
    go = abrupt_task(scene, [live.gossip, lost.gossip], "go")
    for haproxy in haproxies:
        haproxy.wait_in_rotation("go")
    let_leave(lost, go)
    # The task normally detects a request in flight from TCP statistics, which show that the worker received data more
    # recently than it sent any. Defeat that by sending the 8 s request in the same kernel clock tick as the previous
    # response. Only a sidecar can then tell the task about the request.
    client = Client(haproxies[1].http_port, [5, 5, 5, 8000])
    wait_until(lambda: requests_at(go, 8000), 10, "the long request at the worker")
    go.signal(signal.SIGTERM)
    go.log.wait_for("new connections are dropped", 10)
    scene.sidecar(haproxies[1], name="next", more={"gossip": {"bind": lost.gossip, "join": [live.gossip, go.gossip]}})
    check_all_answered([client], go)


# --- The next tests use etcd without gossip, so a task cannot rely on sidecars to confirm its drain.


@test(seconds=60)
def test_a_long_http2_request_behind_short_ones_is_waited_for_with_etcd_alone(scene):
    cluster = etcd.Cluster(scene)
    haproxy = HAProxy(scene)
    with open(haproxy.config, "r+", encoding="utf-8") as f:  # Make all requests share one connection to the worker.
        text = f.read().replace("http-reuse safe  ", "http-reuse always")
        f.seek(0)
        f.write(text)
    scene.sidecar(haproxy.add_global("nbthread 1").start(), more=merged(cluster.settings(), H2))
    stay, go = (abrupt_task(scene, [], name, "h2", more=cluster.settings()) for name in ("stay", "go"))
    wait_until(lambda: sum(server.in_rotation for server in haproxy.servers()) == 2, 20, "both in rotation")
    clients = [Client(haproxy.http_port, [20] * 1000)]
    go.worker.wait_for("request")
    clients += long_requests(haproxy, [go, stay], 8000)
    short = len(requests_at(go, 20))
    wait_until(lambda: len(requests_at(go, 20)) > short + 3, 10, "short requests behind the long one")
    stop_without_loss(go, clients)


@test(seconds=60)
def test_a_stop_behind_a_dead_reader_of_etcd_cuts_no_request(scene):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more=cluster.settings())
    _, go = (abrupt_task(scene, [], name, more=cluster.settings()) for name in ("stay", "go"))
    wait_until(lambda: sum(server.in_rotation for server in haproxy.servers()) == 2, 20, "both in rotation")
    sidecar.kill()
    clients = [Client(haproxy.http_port, [700 + 100 * i] * 60) for i in range(6)]
    clients += [Client(haproxy.http_port, [5] * 2000, pause=0.02)]
    wait_until(lambda: len(go.worker.lines("request")) > 10, 15, "requests at the task")
    stop_without_loss(go, clients)


@test(seconds=60)
def test_a_task_with_a_key_leaves_at_once_although_the_one_before_it_still_drains(scene):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy(bare=True)
    sidecar = scene.sidecar(haproxy, more=cluster.settings())
    first, second, stay = (abrupt_task(scene, [], name, more=cluster.settings()) for name in ("one", "two", "stay"))
    wait_until(lambda: sum(server.in_rotation for server in haproxy.servers()) == 3, 20, "all in rotation")
    clients = long_requests(haproxy, [first, second, stay], 5000)
    first.signal(signal.SIGTERM)
    sidecar.log.wait_for("server out of rotation", 10)
    second.signal(signal.SIGTERM)
    wait_until(lambda: len(etcd.served_ports(haproxy)) == 1, 10, "only one of three in rotation")
    check(first.running(), "the second has left only when the first had ended")
    while second.running():
        clients.append(Client(haproxy.http_port, [1500]))
        time.sleep(0.1)
    check(not second.log.find("new connections are dropped"), "it has refused what HAProxy had to send")
    check_all_answered(clients, second)


# --- The next tests restart the worker, or replace it on SIGHUP (a renewal).


def with_long_request(scene, names, more=None, ms=7000):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    tasks = [abrupt_task(scene, sidecar, name, more=more) for name in names]
    haproxy.wait_in_rotation(*names)
    return tasks[0], long_requests(haproxy, tasks, ms), haproxy


def renew_without_loss(task, clients):
    task.signal(signal.SIGHUP)
    wait_replaced(task)
    check_all_answered(clients, task)


@test(seconds=60)
def test_a_renewal_waits_for_a_long_request(scene):
    task, clients, haproxy = with_long_request(scene, ["go", "stay"])
    renew_without_loss(task, clients)
    haproxy.wait_in_rotation("go")


@test(seconds=60)
def test_a_renewal_of_the_only_task_waits_for_a_long_request_in_rotation(scene):
    task, clients, haproxy = with_long_request(scene, ["alone"], ms=5000)
    task.signal(signal.SIGHUP)
    wait_until(lambda: len(task.worker.lines("start")) == 2, 15, "the new generation")
    # The task tries to leave rotation to drain its old worker, but must stay because the backend has no other server.
    # Wait until it has tried.
    time.sleep(1.5)
    check(haproxy.in_rotation("alone"), "the backend is empty")
    wait_replaced(task)
    check_all_answered(clients, task)


@test(seconds=60)
def test_a_renewal_of_an_unhealthy_worker_waits_for_a_long_request(scene):
    task, clients, haproxy = with_long_request(scene, ["go", "stay"], {"worker": HEALTH}, ms=4000)
    make_sick(task)
    haproxy.wait_out_of_rotation("go")
    renew_without_loss(task, clients)
    haproxy.wait_in_rotation("go")


@test(seconds=60)
def test_a_restart_of_an_unhealthy_worker_waits_for_a_long_request(scene):
    more = {"worker": {**HEALTH, "health_action": "restart"}}
    task, clients, haproxy = with_long_request(scene, ["go", "stay"], more)
    make_sick(task)
    wait_replaced(task)
    check_all_answered(clients, task)
    haproxy.wait_in_rotation("go")


@test(seconds=60)
def test_a_renewal_whose_time_runs_out_warns_and_counts_what_it_cuts(scene):
    port = free_port()
    more = {"task": {"drain_timeout": "3s"}, "http": {"bind": f"127.0.0.1:{port}"}}
    task, clients, _ = with_long_request(scene, ["alone"], more, ms=30000)
    task.signal(signal.SIGHUP)
    line = json.loads(task.log.wait_for(CUT, 20))
    check((line["level"], line["in_flight"], line["sidecars_silent"]) == ("warn", 1, 0), f"{line}")
    clients[0].join(10)
    check(clients[0].failures == [502], f"{clients[0].failures}")
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as connection:
        connection.request("GET", "/metrics")
        metrics = connection.getresponse().read().decode().splitlines()
    for name in ("shoal_task_drains_cut_total", "shoal_task_requests_cut_total"):
        check(f"{name} 1" in metrics, f"{name} is not 1")


# --- The next tests cover the task's own count of requests, which it derives from the worker's TCP connections.


@test(seconds=60)
def test_a_request_that_no_sidecar_counts_is_waited_for_at_every_service(scene):
    haproxy = scene.haproxy(pools=(POOL, "other"))
    services = [{"name": name, "backend": name, "listen": "127.0.0.1:0"} for name in (POOL, "other")]
    sidecar = scene.sidecar(haproxy)
    task = abrupt_task(scene, sidecar, "go", more={"task": {"backend": None, "listen": None, "service": services}})
    haproxy.wait_in_rotation("go", pool="other")
    client = Client(task.worker.first("start")["ports"][1], [3000])
    task.worker.wait_for("request")
    stop_without_loss(task, [client])


def stop_with_idle_connections(scene, *words, more=None, reloads=False):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[0]).start()
    sidecar = scene.sidecar(haproxy, more=more)
    _, go = (abrupt_task(scene, sidecar, name, *words) for name in ("stay", "go"))
    haproxy.wait_in_rotation("stay", "go")
    go.log.wait_for('"event":"accepted"', 15)
    # Reload HAProxy or restart the sidecar, but not both. After both, an old HAProxy process could have requests that
    # the new sidecar cannot count, so the task would rightly wait even for idle connections.
    if reloads:
        haproxy.wait_gone(haproxy.reload(), 15)
    else:
        sidecar.kill()
        sidecar.start()
    clients = [Client(haproxy.http_port, [5] * 5000, pause=0.005) for _ in range(4)]
    wait_until(lambda: len(go.worker.lines("request")) > 50, 20, "requests at the task")
    wait_until(lambda: "serving" in sidecar.command("servers") and sidecar.status_of("go") == "alive", 20, "the task")
    # Open a connection that sends nothing, as a TCP health check does.
    with socket.create_connection(("127.0.0.1", go.worker.first("start")["ports"][0]), 10):
        stop_without_loss(go, clients)
    scene.say(f"drained after {drained_after_ms(go)} ms")


@test(seconds=60)
def test_idle_connections_do_not_hold_up_a_stop(scene):
    stop_with_idle_connections(scene)


@test(seconds=60)
def test_idle_connections_do_not_hold_up_a_stop_after_a_reload(scene):
    stop_with_idle_connections(scene, reloads=True)


@test(seconds=60)
def test_idle_http2_connections_do_not_hold_up_a_stop(scene):
    stop_with_idle_connections(scene, "h2", more=H2)
