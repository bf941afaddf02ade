"""Provides an HTTP/1.1 worker that records each request and passes it to a handler that the test supplies."""
import base64
import contextlib
import hashlib
import itertools
import re
import select
import socket
import socketserver
import threading
import time

from rig.proxy.client import frames

_NUMBERS = itertools.count()
_SCRIPTS = {}  # Maps the N of the path /script/N/ to its Script.


class Request:
    def __init__(self, connection, reader, head):
        self.socket, self._reader = connection, reader
        self.method, self.target, _ = head[0].split(" ")
        self.headers = [(name, value.strip()) for name, _, value in (line.partition(":") for line in head[1:])]
        self.body, self.is_whole = b"", False

    def header(self, name):
        return "; ".join(value for key, value in self.headers if key.lower() == name)

    def _take(self, size):
        while size and (part := self._reader.read1(min(size, 1 << 20))):
            size -= len(part)
            yield part
        if size:
            raise ConnectionAbortedError

    def parts(self):
        """Yields the parts of the body as they arrive. Raises OSError if the body is truncated."""
        if self.header("expect"):
            self.send("HTTP/1.1 100 Continue\r\n\r\n")
        if not self.header("transfer-encoding"):
            yield from self._take(int(self.header("content-length") or 0))
            return
        while size := int(self._line(), 16):
            yield from self._take(size)
            self._line()
        while self._line():
            pass

    def _line(self):
        line = self._reader.readline()
        if not line:
            raise ConnectionAbortedError
        return line.strip()

    def read(self):
        parts = []
        try:
            for part in self.parts():
                parts.append(part)
            self.is_whole = True
        finally:
            self.body = b"".join(parts)

    def send(self, data):
        self.socket.sendall(data.encode("latin-1") if isinstance(data, str) else data)

    def begin(self, status=200, headers=()):
        """Sends the response's head. The default content type is one that a proxy may compress."""
        if status >= 200 and "Content-Type" not in dict(headers):
            headers = [*headers, ("Content-Type", "text/plain")]
        self.send(f"HTTP/1.1 {status} X\r\n" + "".join(f"{name}: {value}\r\n" for name, value in headers) + "\r\n")

    def answer(self, status=200, headers=(), body=b"ok"):
        self.begin(status, [*headers, ("Content-Length", len(body))])
        self.send(b"" if self.method == "HEAD" else body)

    def chunk(self, data):
        self.send(b"%x\r\n%s\r\n" % (len(data), data))

    def close(self):
        self.socket.shutdown(socket.SHUT_RDWR)

    def sees_close_within(self, seconds):
        with contextlib.suppress(ConnectionError):
            return bool(select.select([self.socket], [], [], seconds)[0]) and not self.socket.recv(1)
        return True


def plain_answer(request):
    request.read()
    request.answer()


def echo_websocket(request):
    key = request.header("sec-websocket-key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
    accept = base64.b64encode(hashlib.sha1(key.encode()).digest()).decode()
    request.begin(101, [("Upgrade", "websocket"), ("Connection", "Upgrade"), ("Sec-WebSocket-Accept", accept)])

    def receive():
        if part := request.socket.recv(65536):
            return part
        raise ConnectionAbortedError
    while True:
        request.send(frames.frame(*frames.read_frame(receive, b"")[:2], False))


class Script:
    """Registers the handler `act` under a unique `path` on all workers, and collects the requests for that path."""

    def __init__(self, act=plain_answer):
        number = next(_NUMBERS)
        self.act, self.path, self.requests = act, f"/script/{number}/", []
        _SCRIPTS[str(number)] = self


class ScriptedWorker(socketserver.ThreadingTCPServer):
    """A worker that dispatches each request to its Script.

    If a request arrives on a connection that was idle for more than `idle_seconds`, the worker closes the connection
    without responding. This reproduces the race in which a real worker's keep-alive timeout expires just as the proxy
    sends a request."""
    daemon_threads, request_queue_size, host = True, 512, "127.0.0.1"

    def __init__(self, idle_seconds=None):
        super().__init__((self.host, 0), socketserver.BaseRequestHandler)
        self.port, self._idle_seconds = self.server_address[1], idle_seconds
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, connection, _):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError, ValueError), connection.makefile("rb") as reader:
            idle_since = None
            while head := list(iter(lambda: reader.readline().decode("latin-1").rstrip("\r\n"), "")):
                if self._idle_seconds and idle_since and time.monotonic() - idle_since > self._idle_seconds:
                    return
                request = Request(connection, reader, head)
                found = re.search(r"/script/(\d+)/", request.target)
                script = _SCRIPTS[found[1]] if found else Script()
                script.requests.append(request)
                script.act(request)
                if request.header("connection").lower() == "close":
                    return
                idle_since = time.monotonic()
