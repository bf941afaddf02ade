"""Tests that clients resume their TLS sessions after a reload, and that the keys of the tickets are replaced."""
import contextlib
import os
import pathlib
import signal
import socket
import ssl
import time

from rig import check, test, wait_until
from rig.proxy.proxy import Proxy, serving_task

HOST = "app.localhost"
HOUR = 3600


class Visitor:
    def __init__(self, proxy, version):
        self.proxy, self.session, self.context = proxy, None, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.check_hostname, self.context.verify_mode = False, ssl.CERT_NONE
        self.context.maximum_version = version
        wait_until(self.gets_ticket, 30, "a certificate", every=0.2)

    def visit(self):
        """Sends a request with the first ticket. Returns the new session, and whether the old one was resumed."""
        with socket.create_connection(("127.0.0.1", self.proxy.https_port), timeout=10) as plain, \
                self.context.wrap_socket(plain, server_hostname=HOST, session=self.session) as secure:
            secure.sendall(f"GET / HTTP/1.1\r\nHost: {HOST}\r\n\r\n".encode())
            secure.recv(4096)
            return secure.session, secure.session_reused

    def gets_ticket(self):
        with contextlib.suppress(OSError):
            self.session = self.visit()[0]
        return self.session and self.session.has_ticket


def started(scene):
    proxy = Proxy(scene, https=True, more={"proxy": {"ca": "local"}})
    serving_task(scene, proxy, "web", HOST)
    # HAProxy 3.4 ends the sessions of a certificate that was added at runtime when it first loads that from its file.
    Visitor(proxy, ssl.TLSVersion.TLSv1_3)
    reload(proxy)
    visitors = [Visitor(proxy, version) for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3)]
    return proxy, pathlib.Path(proxy.dir, "ticket.keys"), lambda: [visitor.visit()[1] for visitor in visitors]


def reload(proxy):
    before = proxy.haproxy_pid()
    proxy.signal(signal.SIGHUP)
    wait_until(lambda: proxy.haproxy_pid() != before and not os.path.exists(f"/proc/{before}"), 60, "the reload")


@test()
def test_tls_sessions_are_resumed_after_a_reload_and_a_boot(scene):
    proxy, keys, resumed = started(scene)
    check(keys.stat().st_mode & 0o077 == 0, "others can read the keys")
    reload(proxy)
    after = resumed()
    check(after == [True, True], f"the reload has made the tickets invalid: TLS 1.2 and 1.3 resume {after}")
    proxy.kill()
    proxy.start()
    check(resumed() == [True, True], "the start has made the tickets invalid")


@test()
def test_ticket_keys_are_rotated_without_a_reload(scene):
    proxy, keys, resumed = started(scene)
    worker = proxy.haproxy_pid()
    for hours, stays_valid in (13, True), (25, False):
        before = keys.read_text(encoding="ascii")
        os.utime(keys, (time.time() - hours * HOUR,) * 2)
        os.kill(proxy.sidecar_pid, signal.SIGKILL)
        wait_until(lambda before=before: keys.read_text(encoding="ascii") != before, 30, "new keys")
        wait_until(lambda: all(key in proxy.tell("show tls-keys *") for key in keys.read_text("ascii").split()), 30,
                   "the new keys in HAProxy")
        check(resumed() == [stays_valid] * 2, f"after {hours} more hours, the tickets should be valid: {stays_valid}")
    check(proxy.haproxy_pid() == worker, "HAProxy was reloaded")


@test()
def test_lost_or_damaged_ticket_keys_are_replaced(scene):
    proxy, keys, resumed = started(scene)
    keys.unlink()
    reload(proxy)
    check(resumed() == [False, False], "HAProxy still has the deleted keys")
    proxy.kill()
    keys.write_bytes(bytes(100))
    proxy.start()
    check(len(keys.read_text(encoding="ascii").split()) == 3 and resumed() == [False, False], "the keys are not new")
