"""Provides clients for testing routes: single requests, WebSockets, and a load generator that checks each response."""
import collections
import http.client
import importlib.util
import itertools
import random
import select
import socket
import ssl
import sys
import threading
import time

from rig import PROGRAMS, check, wait_until

_spec = importlib.util.spec_from_file_location("websocket", f"{PROGRAMS}/websocket.py")
frames = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(frames)

X509_V_FLAG_NO_CHECK_TIME = 0x200000
Answer = collections.namedtuple("Answer", "status worker headers body")


def split(url):
    host, slash, path = url.partition("/")
    return host, slash + path or "/"


class Client:
    """An HTTP client for one port on 127.0.0.1. With `ca_file`, it uses TLS and verifies the host name. URLs are
    written without a scheme, as in "app.test/path". `source` is the address from which it connects."""

    def __init__(self, port, ca_file=None, source=None):
        self._source = source and (source, 0)
        self.port, self._context = port, ssl.create_default_context(cafile=ca_file) if ca_file else None

    def ignoring_time(self):
        """Disables the check of validity dates. Some test certificates last only seconds, and may expire before a slow
        machine has renewed them."""
        self._context.verify_flags |= X509_V_FLAG_NO_CHECK_TIME
        return self

    def socket_to(self, host):
        # This event tells runner/verdict.py never to retry the test, because a retry could hide a lost request.
        sys.audit("shoal.request")
        plain = socket.create_connection(("127.0.0.1", self.port), 30, self._source)
        return self._context.wrap_socket(plain, server_hostname=host) if self._context else plain

    def connect(self, host):
        connection = http.client.HTTPConnection(host)
        connection.sock, connection.auto_open = self.socket_to(host), False
        return connection

    def get(self, url, headers=(), method="GET", connection=None):
        """Sends a request on `connection`, or else on a new connection. `headers` is a list of (name, value)."""
        host, path = split(url)
        used = connection or self.connect(host)
        try:
            used.putrequest(method, path, skip_host=True, skip_accept_encoding=True)
            for name, value in [("Host", host), *headers, *([("Content-Length", "0")] if method == "POST" else [])]:
                used.putheader(name, value)
            used.endheaders()
            answer = used.getresponse()
            return Answer(answer.status, answer.getheader("x-worker"), answer.headers, answer.read().decode())
        finally:
            if not connection:
                used.close()

    def who(self, url):
        """Requests the URL, and returns the name of the worker that responded, or the HTTP status if none did."""
        answer = self.get(url)
        return answer.worker or answer.status

    def expect(self, wanted):
        """Requests each URL in `wanted`, which maps URLs to the expected worker name or HTTP status."""
        found = {url: self.who(url) for url in wanted}
        wrong = {url: who for url, who in found.items() if who != wanted[url]}
        check(not wrong, f"answered by {wrong}, not {[wanted[url] for url in wrong]}")

    def seen_by_worker(self, url, headers=()):
        """Sends a request, and returns (request target, {header name: values}) as the worker received them."""
        answer = self.get("".join(split(url)) + ("&echo" if "?" in url else "?echo"), headers)
        check(answer.worker, f"{url}: {answer}")
        first, *lines = answer.body.split("\r\n")
        seen = collections.defaultdict(list)
        for line in lines:
            name, _, value = line.partition(": ")
            seen[name.lower()].append(value)
        return first.split()[1][:-len("?echo")], dict(seen)

    def serial(self, host):
        """Returns the serial number of the certificate served for `host`, or None if the TLS handshake fails."""
        try:
            with self.socket_to(host) as s:
                return s.getpeercert()["serialNumber"]
        except OSError:
            return None

    def wait_certificate(self, host, other_than=None, timeout=30):
        return wait_until(lambda: (now := self.serial(host)) != other_than and now, timeout,
                          f"a new certificate for {host}", every=0.1)


class Websocket:
    def __init__(self, client, url):
        host, path = split(url)
        self._socket, head = client.socket_to(host), b""
        self._socket.sendall(f"GET {path} HTTP/1.1\r\nHost: {host}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                             f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {frames.new_key()}\r\n\r\n".encode())
        while b"\r\n\r\n" not in head:
            head += self._receive()
        check(head.startswith(b"HTTP/1.1 101"), f"no websocket: {head}")

    def _receive(self):
        part = self._socket.recv(65536)
        check(part, "the websocket is closed")
        return part

    def check_echoes(self):
        self._socket.sendall(frames.frame(frames.TEXT, b"hello", True))
        check(frames.read_frame(self._receive, b"")[:2] == (frames.TEXT, b"hello"), "the websocket does not echo")

    def close(self):
        self._socket.close()


class RoutedLoad:
    """Sends GETs and POSTs to the watched URLs in the background, on new and keep-alive connections, without retries.
    Each response must come from a worker whose name begins with the service name given for the URL."""

    def __init__(self, clients, watched=None, threads=4, seconds=240):
        """Starts the load. `watched` maps URLs to service names. The test may change the list `clients` later."""
        self.clients, self.answered, self.faults = clients, collections.Counter(), []
        self._watched, self._flying = dict(watched or {}), collections.Counter()
        self._lock, self._stop, self._end = threading.Lock(), threading.Event(), time.monotonic() + seconds
        self._turns = itertools.count()
        self._threads = [threading.Thread(target=self._run, args=(number % 2,), daemon=True)
                         for number in range(threads)]
        for thread in self._threads:
            thread.start()

    def watch(self, url, service):
        with self._lock:
            self._watched[url] = service

    def unwatch(self, url):
        with self._lock:
            del self._watched[url]
        self._wait_landed(url)

    def leave(self, client):
        with self._lock:
            self.clients.remove(client)
        self._wait_landed(client)

    def _wait_landed(self, what):
        wait_until(lambda: not self._flying[what], 40, f"the last requests to {what}")

    def _run(self, keeps_connections):
        kept = {}
        while not self._stop.wait(0.01) and time.monotonic() < self._end:
            with self._lock:
                if not self._watched:
                    continue
                turn = next(self._turns)
                url, service = list(self._watched.items())[turn // 2 % len(self._watched)]
                client = random.choice(self.clients)
                self._flying.update([url, client])
                kept = {key: connection for key, connection in kept.items() if key[0] in self.clients}
            outcome = self._ask(client, url, "POST" if turn % 2 else "GET", kept if keeps_connections else None)
            with self._lock:
                self._flying.subtract([url, client])
                self.answered[url] += 1
                if str(outcome).partition("-")[0] != service:
                    self.faults.append(f"{time.strftime('%T')} {url} at {client.port}: {outcome}")

    @staticmethod
    def _ask(client, url, method, kept):
        key = (client, split(url)[0])
        try:
            if kept is not None and (key not in kept or kept[key].sock is None or is_readable(kept[key].sock)):
                kept[key] = client.connect(key[1])
            answer = client.get(url, method=method, connection=kept and kept[key])
            return answer.worker or answer.status
        except (OSError, http.client.HTTPException) as error:
            (kept or {}).pop(key, None)
            return f"{method}{'' if kept is None else ' on a kept connection'}: {error!r}"

    def wait(self, count):
        goal = self.answered.total() + count
        wait_until(lambda: self.answered.total() >= goal, 60, f"{count} more answers")

    def finish(self):
        """Stops the load, checks that no request failed, and returns the number of requests."""
        self.wait(20)
        self._stop.set()
        for thread in self._threads:
            thread.join(40)
        check(not self.faults, f"{len(self.faults)} of {self.answered.total()} requests went wrong: {self.faults[:8]}")
        return self.answered.total()


def is_readable(idle):
    """Returns true if the idle socket is readable, which means that the server has closed it. Real HTTP clients make
    the same check before they reuse a connection."""
    poll = select.poll()
    poll.register(idle, select.POLLIN)
    return bool(poll.poll(0))
