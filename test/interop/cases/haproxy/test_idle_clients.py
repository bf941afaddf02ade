"""Tests clients that keep an idle connection to the old HAProxy process during a reload or a soft stop."""
import http.client
import pathlib
import signal
import time

from programs.websocket import new_key
from rig import POOL, check, free_port, test, wait_until
from rig.clients import COOKIES
from rig.haproxy.reloads import BY_HAND, BY_MASTER, ReloadedHAProxy
from rig.haproxy.written_file import Reloading

# An old HAProxy process uses its own servers for this long after the sidecar last confirmed that they are valid.
# After that, it forwards requests to the new process.
LEASE_SECONDS = 2
# These rules deny the request or duplicate a header if both the old and the new process run them.
RULES = """\
    http-request deny unless { req.hdr(Authorization) -m found }
    http-request del-header Authorization
    http-response add-header Rules response
    http-after-response add-header Rules after
"""


class KeptClient:
    """Opens a keep-alive connection, sends a first request on it, and remembers the response's cookie."""

    def __init__(self, haproxy):
        self._connection = http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=20)
        self.cookie = ""
        self.first_worker = self.ask()
        self._connection.auto_open = False

    def ask(self, method="GET", **headers):
        """Sends a request, and returns the name of the worker that responded, or the status if no worker did."""
        self._connection.request(method, "/", b"x" if method == "POST" else None,
                                 {"Authorization": "x", "Cookie": f"a=1; {self.cookie}", **headers})
        self.response = self._connection.getresponse()
        self.response.read()
        self.cookie = self.response.getheader("set-cookie", self.cookie).partition(";")[0]
        return self.response.getheader("x-worker", self.response.status)


def with_lines(haproxy, lines):
    config = pathlib.Path(haproxy.config)
    head = f"backend {POOL} from shoal-http\n"
    config.write_text(config.read_text().replace(head, head + lines))
    return haproxy.start()


def replace_the_task(scene, haproxy, sidecar, reload):
    """Replaces the backend's task after a reload, and then gives the old task's address to another service. Checks that
    clients that connected before the reload reach the new task."""
    address = f"127.0.0.1:{free_port()}"
    old = scene.task(sidecar, "old", more={"task": {"listen": address}})
    haproxy.wait_in_rotation("old")
    clients = [KeptClient(haproxy) for _ in range(4)]
    reload()
    scene.task(sidecar, "new")
    haproxy.wait_in_rotation("new")
    check(old.stop() == 0, "the task did not end well")
    answers = [clients[0].ask(), clients[1].ask("POST")]
    scene.task(sidecar, "stranger", more={"task": {"listen": address, "backend": "other"}})
    haproxy.wait_in_rotation("stranger", pool="other")
    answers += [clients[2].ask(),
                clients[3].ask(Upgrade="websocket", Connection="Upgrade", **{"Sec-WebSocket-Key": new_key()})]
    check(answers == ["new"] * 4 and clients[3].response.status == 101, f"answers: {answers}")
    return clients[0].response


@test(seconds=60)
def test_idle_clients_of_an_old_process_reach_the_new_tasks_and_rules_run_once(scene):
    haproxy = with_lines(ReloadedHAProxy(scene, BY_MASTER[0], pools=(POOL, "other")), RULES)
    rules = replace_the_task(scene, haproxy, scene.sidecar(haproxy), haproxy.reload).getheader("rules")
    check(rules == "response, after", f"the response rules added: {rules}")


@test(seconds=60, home="long-variations")
def test_idle_clients_reach_the_new_tasks_in_mode_reload(scene):
    written = Reloading(scene, pools=(POOL, "other"))
    replace_the_task(scene, written.start(), written.sidecar(), lambda: None)


@test(seconds=60, home="long-variations")
def test_idle_clients_reach_the_new_tasks_after_a_reload_that_no_sidecar_saw(scene):
    haproxy = ReloadedHAProxy(scene, BY_HAND[1], pools=(POOL, "other")).start()
    sidecar = scene.sidecar(haproxy)

    def reload():
        sidecar.kill()
        haproxy.reload()
        time.sleep(LEASE_SECONDS)
        sidecar.start()
    replace_the_task(scene, haproxy, sidecar, reload)


def clients_with_cookies(scene, way):
    """Starts three tasks, with three keep-alive clients each. The clients are sorted by worker, so that plain round
    robin cannot pass for cookie persistence."""
    haproxy = with_lines(ReloadedHAProxy(scene, way), COOKIES)
    sidecar = scene.sidecar(haproxy, socket_path=f"master@{haproxy.master_socket}" if way in BY_MASTER else None)
    tasks = {name: scene.task(sidecar, name) for name in "abc"}
    haproxy.wait_in_rotation(*tasks)
    return haproxy, sidecar, tasks, sorted((KeptClient(haproxy) for _ in range(9)), key=lambda one: one.first_worker)


@test(seconds=60)
def test_idle_clients_keep_their_cookies_when_they_are_handed_over(scene):
    haproxy, _, tasks, clients = clients_with_cookies(scene, BY_MASTER[0])
    cookies = {client.first_worker: client.cookie for client in clients}
    haproxy.reload()
    check(tasks["a"].stop() == 0, "the task did not end well")
    for client in clients:
        worker = client.ask("POST")
        check(client.first_worker in ("a", worker), f"a client of {client.first_worker} got {worker}")
        check(client.cookie == cookies.get(worker), f"a client of {worker} has the cookie {client.cookie!r}")
    check(haproxy.sessions() == len(clients), "not all were handed over")


@test(seconds=60)
def test_idle_clients_are_served_in_a_soft_stop_with_and_without_a_sidecar(scene):
    haproxy, sidecar, tasks, clients = clients_with_cookies(scene, BY_HAND[0])
    haproxy.program.signal(signal.SIGUSR1)
    wait_until(lambda: not haproxy.info(), 10, "HAProxy to stop listening")
    time.sleep(LEASE_SECONDS)
    for client in clients[:6]:
        check(client.ask("POST") == client.first_worker, f"a client has lost {client.first_worker}")
    sidecar.kill()
    time.sleep(LEASE_SECONDS)
    answers = [client.ask("POST") for client in clients[6:]]
    check(set(answers) <= set(tasks), f"answers: {answers}")


@test(seconds=60, home="long-variations")
def test_idle_clients_are_served_by_a_backend_that_the_reload_has_removed(scene):
    haproxy, _, _, clients = clients_with_cookies(scene, BY_MASTER[0])
    haproxy.configure(pools=["other"])
    haproxy.reload()
    time.sleep(LEASE_SECONDS)
    check(all(client.ask() == client.first_worker for client in clients), "a client has lost its worker")
