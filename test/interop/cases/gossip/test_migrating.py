"""Tests migration from shoal's Go prototype. Simulated tasks and sidecars of the prototype share a cluster and a
HAProxy with the current shoal."""
import json
import socket
import threading

from rig import PYTHON, HAProxy, check, free_port, hold_true, http_get, merged, test, wait_until
from rig.clients import Load
from rig.gossip.go_prototype import GoSidecar, wait_served_by_go
from rig.gossip.peer import Peer
from rig.gossip.wire import announce, field
from rig.limits import ENDLESS_STOP

# This worker exits immediately on SIGTERM, as most servers do. It responds to GET /N after N seconds.
ABRUPT = """
import http.server, socket, time
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(float(self.path[1:] or 0))
        self.send_response(200)
        self.end_headers()
server = http.server.ThreadingHTTPServer(("", 0), Handler, bind_and_activate=False)
server.socket = socket.socket(fileno=3)
server.serve_forever()
"""


class Service:
    """Listens without ever accepting, which is enough to pass the TCP checks of HAProxy and the sidecar."""

    def __init__(self):
        self._socket = socket.socket()
        self._socket.bind(("127.0.0.1", 0))
        self._socket.listen(64)
        self.port = self._socket.getsockname()[1]


def until_accepted(peer, sidecar, payload, what):
    """Repeats an announcement, as a task does, until the sidecar accepts it. Returns the sidecar's last response."""
    last = {}

    def accepted():
        last.clear()
        last.update(peer.announce(sidecar.port, payload))
        return last.get(1)
    try:
        wait_until(accepted, 10, what, every=0.1)
    except Exception as failure:
        raise type(failure)(f"{failure}; answered {last}") from None
    return last


@test(seconds=60)
def test_a_peer_that_numbers_nothing_departs_and_comes_back_as_often_as_it_likes(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    service = Service()
    peer = Peer("go", free_port())
    peer.join(sidecar.port)
    # The prototype's announcements lack start_id and seq, by which a sidecar orders a task's messages. They name
    # "<none_backend>" if no backend is configured.
    word = announce(service.port, "<none_backend>")
    until_accepted(peer, sidecar, word, "the first announce accepted")
    for turn in (1, 2):
        # Repeat "depart" until the server is out of rotation. Unlike a current task, this peer still announces its
        # server whenever the sidecar queries it, even after departing.
        wait_until(lambda: peer.query(sidecar.port, "depart", field(2, service.port)) is not None
                   and not haproxy.in_rotation("go"), 10, f"departed, {turn}")
        until_accepted(peer, sidecar, word, f"announced again after depart {turn}")
        check(haproxy.in_rotation("go"), f"accepted, but not in rotation after depart {turn}")
    peer.close()


@test(seconds=60)
def test_a_task_that_only_a_go_sidecar_serves_ends_when_its_requests_have_ended(scene):
    haproxy = scene.haproxy(bare=True)
    sidecar = GoSidecar(haproxy)
    task = scene.task([sidecar.gossip], "web", more={**ENDLESS_STOP, "worker": {"command": [PYTHON, "-c", ABRUPT]}})
    wait_served_by_go(haproxy, task)
    answers = []
    slow = threading.Thread(target=lambda: answers.append(http_get(haproxy.http_port, "/5", 15)))
    slow.start()
    wait_until(lambda: "1" in [row.split(",")[4] for row in haproxy.tell("show stat").splitlines()
                               if row.startswith("web,web,")], 5, "the slow request at the worker")
    check(task.stop() == 0, "the task's status")
    slow.join()
    check(sidecar.departs >= 3, f"departed {sidecar.departs} times")
    check(answers and answers[0][0] == 200, f"the request that was under way: {answers}")
    sidecar.close()


def row_of(haproxy, name):
    return next((s for s in haproxy.servers() if s.name == name), None)


@test(seconds=90)
def test_what_a_go_sidecar_left_in_haproxy_is_said_and_taken_over_where_that_is_allowed(scene):
    """Replaces the Go sidecar with the current sidecar while HAProxy and the tasks keep running. No request may
    fail."""
    haproxy = scene.haproxy(bare=True)
    go = GoSidecar(haproxy)
    tasks = [scene.task([go.gossip], name) for name in ("node-a", "node-b")]
    for task in tasks:
        wait_served_by_go(haproxy, task)
    go.close()
    load = Load(haproxy.http_port, seconds=60, clients=6)
    # The simulated Go sidecar did not introduce the tasks to each other, so both must be seeds.
    seeds = {"gossip": {"join": [task.gossip for task in tasks]}}
    first = scene.sidecar(haproxy, more=seeds)
    haproxy.wait_in_rotation("node-a", "node-b")
    wait_until(lambda: first.log.count("server that is not shoal's") == 2, 10, "both said")
    told = json.loads(first.command("status", "-o", "json"))["sidecar"]["foreign"]
    check({row["server"] for row in told} == {"node-a", "node-b"}, told)
    check("UNMANAGED SERVER" in first.command("status"), "status as text")
    hold_true(lambda: row_of(haproxy, "node-a").in_rotation, 1.5, "left alone without haproxy.adopt")
    check(first.log.count("server that is not shoal's") == 2, "said more than once")
    first.kill()

    second = scene.sidecar(haproxy, name="second", more=merged(seeds, {"haproxy": {"adopt": ["node-*"]}}))
    wait_until(lambda: not any(row_of(haproxy, t.name).in_rotation for t in tasks), 15, "taken out of rotation")
    check(all(haproxy.in_rotation(t.name) for t in tasks), "shoal's own serve")
    check(tasks[0].stop() == 0, "the status of a task that was served by both")
    wait_until(lambda: not any(row_of(haproxy, t.name) for t in tasks), 25, "deleted", every=0.1)
    check(haproxy.in_rotation("node-b") and second.running(), "the other task serves on")
    result = load.result(more_than=500)
    check(result["ok"] > 500 and result["failed"] == 0, result)


@test(seconds=60)
def test_a_server_of_the_configuration_is_taken_over_and_kept_out_where_it_cannot_be_deleted(scene):
    haproxy = HAProxy(scene, bare=True)
    port = free_port()
    with open(haproxy.config, encoding="utf-8") as f:
        text = f.read()
    with open(haproxy.config, "w", encoding="utf-8") as f:
        refers = "    http-response set-header x-up %[srv_is_up(web/c1)]\n"
        servers = "".join(f"    server {name} 127.0.0.1:{port}\n" for name in ("c1", "c2"))
        f.write(text + refers + servers)
    haproxy.start()
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"adopt": ["c1", "c2"]}})
    task = scene.task(sidecar, "web", more={"task": {"listen": f"127.0.0.1:{port}"}})
    haproxy.wait_in_rotation("web")
    sidecar.log.wait_for("stays in maintenance; take it out of haproxy.cfg", 25)
    check(row_of(haproxy, "c1") and not row_of(haproxy, "c1").in_rotation, "c1 is kept out")
    wait_until(lambda: row_of(haproxy, "c2") is None, 10, "c2, to which nothing refers, deleted")
    check(http_get(haproxy.http_port)[0] == 200 and task.running(), "served")
