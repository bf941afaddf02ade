"""Tests that haproxy.eject distinguishes a server with long polls, streams or WebSockets from a server that hangs."""
import contextlib
import socket
import time

from rig import check, hold_true, test, wait_until
from rig.cli import doctor
from rig.clients import COOKIES, ask
from rig.workers import EJECT, FailingBackend

WEBSOCKET = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: a2V5\r\nSec-WebSocket-Version: 13\r\n"


def begin(port, path, cookie, more=""):
    connection = socket.create_connection(("127.0.0.1", port), 30)
    connection.sendall(f"GET {path} HTTP/1.1\r\nHost: test\r\nCookie: {cookie}\r\n{more}\r\n".encode())
    return connection


def cookies_of(port):
    """Returns a dict from each worker's name to the cookie that binds a client to that worker."""
    return dict(ask(port) for _ in range(40))


@test(seconds=90)
def test_eject_leaves_a_server_with_long_polls_streams_and_websockets_in(scene):
    haproxy = scene.haproxy(extra_backends=COOKIES)
    sidecar = scene.sidecar(haproxy, more=EJECT)
    for name in ("busy", "peer"):
        scene.task(sidecar, name)
    haproxy.wait_in_rotation("busy", "peer")
    port = haproxy.http_port
    cookies = cookies_of(port)

    def nobody_is_ejected():
        ask(port, cookies["peer"])
        return not sidecar.log.find("server ejected")

    with contextlib.ExitStack() as polls:
        for count, seconds in ((4, 4), (30, 3)):
            # Give the sidecar time to read HAProxy's counters before more long polls begin.
            hold_true(nobody_is_ejected, 1, "both stay", every=0.05)
            for _ in range(count):
                polls.enter_context(begin(port, "/slow?ms=25000", cookies["busy"]))
            hold_true(nobody_is_ejected, seconds, f"it stays with {count} long polls", every=0.05)
        check("completes none" not in str(doctor.of(sidecar)), "doctor takes long polls for a hang")
    check(ask(port, cookies["busy"])[0] == "busy", "its clients are moved")

    streams = [begin(port, path, cookies["busy"], more)
               for path, more in [("/stream?ms=100&parts=600", "")] * 30 + [("/", WEBSOCKET)] * 10]
    hold_true(nobody_is_ejected, 3, "it stays with streams and websockets", every=0.05)
    for stream in streams:
        stream.close()
        check(all(nobody_is_ejected() for _ in range(5)), "it is ejected when clients end their streams")
        time.sleep(0.05)
    hold_true(nobody_is_ejected, 1, "it stays after that", every=0.05)


@test(seconds=90)
def test_eject_finds_a_server_that_hangs_although_all_its_clients_are_bound(scene):
    cluster = FailingBackend(scene, scene.haproxy(extra_backends=COOKIES), names=("t1", "t2"))
    port = cluster.haproxy.http_port
    cookies = cookies_of(port)
    cluster.set("hang", "t1")
    with contextlib.ExitStack() as requests:
        def is_out():
            ask(port, cookies["t2"])
            requests.enter_context(begin(port, "/", cookies["t1"]))
            return cluster.serving() == 1
        wait_until(is_out, 30, "t1 to be ejected", every=0.05)
    check(cluster.haproxy.in_rotation("t2"), "the good one has left")
