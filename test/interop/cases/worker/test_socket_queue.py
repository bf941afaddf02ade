"""Tests who executes the requests that wait in the queue of a passed socket while no worker accepts."""
import os
import pathlib
import signal
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from rig import PYTHON, check, etcd, free_port, hold_true, http_get, merged, test, wait_until

# This worker records each request in its second argument, and accepts nothing while its third argument exists. It is
# ready once it accepts, but answers /ready with 503 while its fourth argument exists.
RECORDER = """
import os, select, socket, sys, time
name, record, hangs, unready = sys.argv[1:]
listener = socket.socket(fileno=3)
open(record + ".pid", "w").write(str(os.getpid()))
while True:
    select.select([listener], [], [])
    while os.path.exists(hangs):
        time.sleep(0.01)
    try:
        with listener.accept()[0] as connection:
            line = connection.recv(9999).split(b"\\r")[0].decode()
            if "/work" in line:
                print(line, file=open(record, "a"), flush=True)
            status = 503 if "/ready" in line and os.path.exists(unready) else 200
            connection.sendall(b"HTTP/1.1 %d OK\\r\\nConnection: close\\r\\n\\r\\n%s" % (status, name.encode()))
    except OSError:
        pass
"""


class Recorder:
    def __init__(self, scene, name):
        self.scene, self.name = scene, name
        self.record, self.hangs, self.unready = (pathlib.Path(scene.path(f"{name}.{what}"))
                                                 for what in ("record", "hangs", "unready"))
        self.record.touch()

    def start(self, seeds, more=None):
        command = [PYTHON, "-c", RECORDER, self.name, *map(str, (self.record, self.hangs, self.unready))]
        own = {"worker": {"command": command, "socket": "pass", "restart": "on-failure"}}
        return self.scene.task(seeds, self.name, more=merged(own, more))

    def kill_worker(self):
        os.kill(int(pathlib.Path(f"{self.record}.pid").read_text(encoding="ascii")), signal.SIGKILL)

    def executed(self):
        return self.record.read_text(encoding="ascii").splitlines()


def send(port, method):
    """Returns the status and the body of the response to one request."""
    sys.audit("shoal.request")
    with socket.create_connection(("127.0.0.1", port), 40) as connection:
        connection.sendall(f"{method} /work HTTP/1.0\r\nHost: test\r\nContent-Length: 0\r\n\r\n".encode())
        head, _, body = connection.makefile("rb").read().decode().partition("\r\n\r\n")
    return int(head.split()[1]), body if " 200 " in head else ""


class Crash:
    """Queues two GETs and a POST at the task `first`, and then kills its worker. The next worker hangs too."""

    def __init__(self, scene, has_peer, settings=None, worker=None):
        self.haproxy = scene.haproxy()
        sidecar = scene.sidecar(self.haproxy, more=settings)
        seeds = () if settings else sidecar
        self.first, self.peer = Recorder(scene, "first"), Recorder(scene, "peer")
        self.task = self.first.start(seeds, merged(settings or {}, {"worker": worker or {}}))
        self.wait_serving(1)
        self.first.hangs.touch()
        pool = ThreadPoolExecutor()
        self.requests = [pool.submit(send, self.haproxy.http_port, method) for method in ("GET", "GET", "POST")]
        pool.shutdown(wait=False)
        wait_until(lambda: self.sessions() == 3, 10, "three requests at the server")
        if has_peer:
            self.peer.start(seeds, settings)
            self.wait_serving(2)
        self.first.kill_worker()
        self.task.log.wait_for('"event":"worker started".*"generation":2', 10)

    def sessions(self):
        rows = [line.split(",") for line in self.haproxy.tell("show stat").splitlines()]
        return sum(int(row[4]) for row in rows if len(row) > 4 and "first" in row[1])

    def wait_serving(self, count):
        wait_until(lambda: sum(one.in_rotation for one in self.haproxy.servers()) == count, 20, f"{count} in rotation")

    def results(self):
        return [request.result(20) for request in self.requests]

    def check_next_worker_serves(self, after):
        hold_true(lambda: not any(request.done() for request in self.requests), after, "the requests to wait")
        self.first.hangs.unlink()
        check(self.results() == [(200, "first")] * 3 and len(self.first.executed()) == 3, f"{self.results()}")


def check_goes_elsewhere(scene, settings):
    crash = Crash(scene, True, settings)
    check(crash.results() == [(200, "peer"), (200, "peer"), (502, "")], f"{crash.results()}")
    # The readiness probe was in the same queue, and must not have been taken for accepted.
    hold_true(lambda: not crash.task.log.find('"event":"worker accepts".*"generation":2'), 1, "an unready worker")
    crash.first.hangs.unlink()
    crash.wait_serving(2)
    executed = crash.first.executed(), crash.peer.executed()
    check(not executed[0] and len(executed[1]) == 2, f"executed: {executed}")


@test(seconds=60)
def test_requests_queued_at_a_dead_worker_go_elsewhere(scene):
    check_goes_elsewhere(scene, None)


@test(seconds=60)
def test_requests_queued_at_a_dead_worker_go_elsewhere_with_etcd(scene):
    check_goes_elsewhere(scene, etcd.Cluster(scene).settings())


@test(seconds=60)
def test_a_quick_next_worker_serves_a_queued_post(scene):
    Crash(scene, True).check_next_worker_serves(0)


@test(seconds=60)
def test_requests_queued_at_a_dead_worker_stay_with_backlog_wait(scene):
    Crash(scene, True, worker={"backlog_wait": "1s"}).check_next_worker_serves(3)


@test(seconds=60)
def test_requests_queued_at_the_only_task_wait_for_its_next_worker(scene):
    Crash(scene, False).check_next_worker_serves(3)


@test(seconds=60)
def test_requests_queued_at_the_only_task_wait_for_its_next_worker_with_etcd(scene):
    Crash(scene, False, etcd.Cluster(scene).settings()).check_next_worker_serves(4)


def check_reused_address(scene, listen, worker, obstacle):
    """A HAProxy still has a server at the port that a new task takes. Like `shoal proxy`, it tries to connect for 4 s,
    which is longer than the new worker needs."""
    port, own_port = free_port(), free_port()
    haproxy = scene.haproxy(extra_backends=f"    timeout connect 4s\n    server stale 127.0.0.1:{port}\n"
                                           f"    server own 127.0.0.1:{own_port}\n")
    Recorder(scene, "own").start((), {"task": {"listen": f"127.0.0.1:{own_port}"}}).log.wait_for('"worker ready"', 20)
    new = Recorder(scene, "new")
    getattr(new, obstacle).touch()
    task = new.start((), {"task": {"listen": f"{listen}:{port}"}, "worker": worker})
    task.log.wait_for('"event":"worker started"', 10)
    with ThreadPoolExecutor() as pool:
        requests = [pool.submit(send, haproxy.http_port, method) for method in ("POST", "POST", "GET", "GET")]
        time.sleep(0.5)
        getattr(new, obstacle).unlink()
        results = [request.result() for request in requests]
    task.log.wait_for('"event":"worker ready"', 20)
    check(results == [(200, "own")] * 4 and not new.executed(), f"{results}; the new task executed {new.executed()}")
    check(http_get(port)[0] == 200, "the ready task does not serve")


@test(seconds=60)
def test_a_new_task_executes_no_request_for_the_former_owner_of_its_address(scene):
    check_reused_address(scene, "127.0.0.1", {}, "hangs")


@test(seconds=60)
def test_a_new_task_that_accepts_before_it_is_ready_executes_no_such_request(scene):
    check_reused_address(scene, "[::]", {"ready": "http:/ready"}, "unready")


@test(seconds=60)
def test_a_check_command_reaches_a_new_tasks_port_and_a_persistent_client_cannot_keep_it_unready(scene):
    port = free_port()
    command = [PYTHON, "-c", f"import urllib.request; urllib.request.urlopen('http://127.0.0.1:{port}/')"]
    checked = Recorder(scene, "checked").start((), {"task": {"listen": f"127.0.0.1:{port}"},
                                                    "worker": {"ready": "command", "ready_command": command}})
    checked.log.wait_for('"event":"worker ready"', 8)
    port, pestered = free_port(), Recorder(scene, "pestered")
    pestered.hangs.touch()
    task = pestered.start((), {"task": {"listen": f"127.0.0.1:{port}"}, "worker": {"ready_timeout": "6s"}})

    def connects():
        with socket.socket() as client:
            client.settimeout(0.2)
            return client.connect_ex(("127.0.0.1", port)) == 0
    task.log.wait_for('"event":"worker started"', 10)
    check(not connects(), "the port is open before the announcement")
    pestered.hangs.unlink()
    wait_until(connects, 10, "the port to open")
    task.log.wait_for('"event":"worker ready"', 10)
