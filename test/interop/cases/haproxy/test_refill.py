"""Tests requests and health checks during and just after a refill, in which the sidecar restores HAProxy's servers
after a reload."""
import contextlib
import pathlib
import socket
import socketserver
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from rig import POOL, check, http_get, test, wait_until
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy
from rig.haproxy.written_file import Written

PATHS = [f"/{number}" for number in range(24)]
CHECK = "check inter 1s rise 2 fall 50"


def slow_socket(scene, haproxy):
    """Starts a relay to HAProxy's runtime socket, and returns the relay's path. The relay delays each weight change by
    50 ms to simulate a busy machine."""
    def answer(upstream, client):
        with contextlib.suppress(OSError):
            while part := upstream.recv(65536):
                client.sendall(part)
            client.shutdown(socket.SHUT_RDWR)

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as upstream:
                upstream.connect(haproxy.socket)
                threading.Thread(target=answer, args=(upstream, self.request), daemon=True).start()
                for line in self.rfile:
                    time.sleep(0.05 if line.startswith(b"set server") and b" weight " in line else 0)
                    upstream.sendall(line)
                upstream.shutdown(socket.SHUT_RDWR)
    server = socketserver.ThreadingUnixStreamServer(scene.path("slow.sock"), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_address


def edit(haproxy, old, new):
    config = pathlib.Path(haproxy.config)
    check(old in config.read_text(), f"the configuration has no {old!r}")
    config.write_text(config.read_text().replace(old, new))


def wait_serving(haproxy, count, backend=POOL):
    wait_until(lambda: sum(s.in_rotation for s in haproxy.servers(backend) or []) == count, 30, f"{count} servers")


def keys_stay_at_reloads(scene, haproxy, backend=POOL, static_servers=0):
    sidecar = scene.sidecar(socket_path=slow_socket(scene, haproxy.start()))
    for name in "abcd":
        scene.task(sidecar, name, more={"task": {"backend": backend}})
    wait_serving(haproxy, 4 + static_servers, backend)

    def worker_of(path):
        status, headers, _ = http_get(haproxy.tcp_ports.get(backend, haproxy.http_port), path, timeout=20)
        return headers.get("x-worker", status)

    def strays_of(path):
        answers = [worker_of(path)]
        while not ended.wait(0.1) and len(answers) < 300:
            answers.append(worker_of(path))
        return [answer for answer in answers if answer != workers[path]]
    workers, ended = {path: worker_of(path) for path in PATHS}, threading.Event()
    with ThreadPoolExecutor(len(PATHS)) as pool:
        results = pool.map(strays_of, PATHS)
        for _ in range(2):
            haproxy.reload()
            wait_serving(haproxy, 4 + static_servers, backend)
        ended.set()
    strays = sum(results, [])
    check(not strays, f"{len(strays)} requests strayed, to {set(strays)}")


@test(seconds=60)
def test_a_refill_sends_no_hashed_request_to_another_task(scene):
    keys_stay_at_reloads(scene, ReloadedHAProxy(scene, BY_MASTER[0], balance="uri\n    hash-type consistent"))


@test(seconds=60, home="long-variations")
def test_a_refill_of_slots_sends_no_hashed_request_to_another_task(scene):
    keys_stay_at_reloads(scene, ReloadedHAProxy(scene, BY_MASTER[0], balance="uri", slots=6))


@test(seconds=60, home="long-variations")
def test_a_refill_sends_no_hashed_connection_to_another_task(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[0], tcp_pools=["db"])
    edit(haproxy, "balance roundrobin\n", "balance hash var(sess.key)\n    hash-type consistent\n"
         "    tcp-request content set-var(sess.key) req.payload(4,3) if { req.len gt 7 }\n")
    keys_stay_at_reloads(scene, haproxy, "db")


@test(seconds=60, home="long-variations")
def test_a_refill_is_awaited_by_the_hold_of_a_frontend(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[0], balance="uri\n    hash-type consistent")
    edit(haproxy, "http-request lua.shoal_hold if", "#")
    edit(haproxy, "#http-request lua.shoal_hold_at_start shoal if { nbsrv(shoal)",
         f"http-request lua.shoal_hold_at_start {POOL} if {{ nbsrv({POOL})")
    keys_stay_at_reloads(scene, haproxy)


@test(seconds=60, home="long-variations")
def test_a_refill_is_awaited_beside_a_static_backup_if_haproxy_starts_held(scene):
    page = f"unix@{scene.path('page.sock')}"
    haproxy = ReloadedHAProxy(scene, BY_MASTER[0], balance="uri\n    hash-type consistent", extra_backends=(
        f"    server page {page} backup\nfrontend page\n    bind {page}\n    http-request return status 500\n"))
    edit(haproxy, "proc.shoal_hold_until int(0)", "proc.shoal_hold_until date(5000,ms)")
    keys_stay_at_reloads(scene, haproxy, static_servers=1)


def one_failed_check_after_a_reload(scene, haproxy, settings, before_reload=lambda: None):
    """Reloads HAProxy with a health check that always fails. Checks that the first failure does not take a previously
    healthy server out of rotation."""
    sidecar = scene.sidecar(haproxy.start(), more={"haproxy": {"server_options": CHECK, **settings}})
    scene.task(sidecar, "t")

    def has_status(status):
        return any(",shoal-" in row and f",{status}," in row for row in haproxy.tell("show stat -1 4 -1").splitlines())
    wait_serving(haproxy, 1)
    wait_until(lambda: has_status("L4OK"), 20, "a passed check", every=0.1)
    before_reload()
    edit(haproxy, "    use-server next", "    option httpchk GET /slow?ms=700\n    timeout check 10s\n"
         "    http-check expect status 204\n    use-server next")
    haproxy.reload()
    wait_until(lambda: has_status("L7STS"), 20, "a failed check", every=0.1)
    check(any(server.in_rotation for server in haproxy.servers()), f"it is down: {haproxy.servers()}")


@test(seconds=60)
def test_a_refill_keeps_a_server_up_through_one_failed_check(scene):
    one_failed_check_after_a_reload(scene, ReloadedHAProxy(scene, BY_MASTER[0]), {})


@test(seconds=60, home="long-variations")
def test_a_refill_keeps_a_slot_up_through_one_failed_check(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[0], slots=2)
    edit(haproxy, "check inter 500ms", CHECK)
    one_failed_check_after_a_reload(scene, haproxy, {"method": "slots"})


@test(seconds=60, home="long-variations")
def test_a_refill_keeps_a_written_server_up_through_one_failed_check(scene):
    written = Written(scene, ReloadedHAProxy, way=BY_MASTER[0])
    one_failed_check_after_a_reload(scene, written.haproxy, written.settings()["haproxy"],
                                    lambda: written.wait_nodes("t"))
