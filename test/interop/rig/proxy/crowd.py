"""Provides crowds of clients whose requests stay open at programs/crowd_worker.py, and watches the proxy's memory."""
import collections
import contextlib
import functools
import http.client
import resource
import select
import socket
import ssl
import struct
import threading
import time

from rig import Failure, check, children_of, resident_kib
from rig.haproxy.endings import DATA, END_STREAM, PREFACE, SETTINGS, frame, headers_frame

WINDOW_UPDATE, INITIAL_WINDOW_SIZE = 8, 4
UPGRADE = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
UPLOAD_BYTES_PER_SECOND = 125_000_000  # All uploads together fill a link of 1 Gbit/s.


class Crowd:
    """Opens connections as fast as it can, and keeps them until the end of the `with` block."""

    def __init__(self, port, host, tls=False, method="GET"):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        self.port, self.host, self.tls, self.method, self.sockets = port, host, tls, method, []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for one in self.sockets:
            one.close()

    def connect(self, protocol="http/1.1"):
        one = socket.socket()
        one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if not self.tls:
            # With the loopback interface's segments of 64 kB, the kernel would keep megabytes for each stalled client.
            one.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
            one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        one.settimeout(60)
        one.connect(("127.0.0.1", self.port))
        if self.tls:
            one = self.context(protocol).wrap_socket(one, server_hostname=self.host)
        self.sockets.append(one)
        return one

    @staticmethod
    @functools.cache
    def context(protocol):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_alpn_protocols([protocol])
        return context

    def get(self, count, path, headers=""):
        """Sends a request on each of `count` new connections. Like a browser, a client that is refused hangs up."""
        poller, waiting = select.epoll(), {}
        with poller:
            for _ in range(count):
                one = self.connect()
                one.sendall(f"{self.method} {path} HTTP/1.1\r\nHost: {self.host}\r\n{headers}\r\n".encode())
                if self.tls:
                    continue
                waiting[one.fileno()] = one
                poller.register(one, select.EPOLLIN | select.EPOLLONESHOT)
                for fd, _ in poller.poll(0):
                    if waiting[fd].recv(12, socket.MSG_PEEK).endswith(b"503"):
                        waiting.pop(fd).close()

    def open_websockets(self, count):
        """Opens the websockets in bursts of 500, and checks that each one is accepted."""
        for done in range(0, count, 500):
            burst = min(500, count - done)
            self.get(burst, "/socket", UPGRADE)
            statuses = collections.Counter("503" if one.fileno() < 0 else one.recv(4096)[9:12].decode()
                                           for one in self.sockets[-burst:])
            check(statuses == {"101": burst}, f"after {done} websockets, the next ones get {dict(statuses)}")

    def echoing(self):
        """Returns for each websocket whether it still works."""
        def echoes(one):
            with contextlib.suppress(OSError):
                one.sendall(b"x")
                return one.recv(1) == b"x"
            return False
        return [echoes(one) for one in self.sockets]

    def connect_h2(self):
        one = self.connect("h2")
        one.sendall(PREFACE + frame(SETTINGS, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, 1 << 30), 0) +
                    frame(WINDOW_UPDATE, 0, struct.pack(">I", 1 << 30), 0))
        return one

    def h2_request(self, stream, method, path):
        first = headers_frame(END_STREAM if method == "GET" else 0, method=method, scheme="https",
                              authority=self.host, path=path)
        return first[:5] + struct.pack(">I", stream) + first[9:]

    def get_h2(self, count, streams, path):
        """Sends `streams` requests on each of `count` connections, regardless of the limit that HAProxy announces."""
        for _ in range(count):
            self.connect_h2().sendall(b"".join(self.h2_request(2 * n + 1, "GET", path) for n in range(streams)))

    def upload_h2(self, count):
        """Sends an upload on each of `count` connections, until HAProxy's flow control has stopped them all, or
        for a minute."""
        uploads = [Upload(self.connect_h2(), self.h2_request(1, "POST", "/upload")) for _ in range(count)]
        begun = moved_at = time.monotonic()
        while time.monotonic() < min(moved_at + 2, begun + 60):
            frames = sum(upload.send_more() for upload in uploads)
            if frames:
                moved_at = time.monotonic()
            time.sleep(frames * len(Upload.FRAME) / UPLOAD_BYTES_PER_SECOND or 0.05)


class Upload:
    FRAME = frame(DATA, 0, bytes(16384))

    def __init__(self, connection, head):
        self.connection, self.received, self.window = connection, b"", 65535
        connection.sendall(head)
        connection.setblocking(False)

    def read_frames(self):
        with contextlib.suppress(BlockingIOError, ssl.SSLWantReadError):
            while part := self.connection.recv(65536):
                self.received += part
        while len(self.received) >= (end := 9 + int.from_bytes(self.received[:3], "big")):
            kind, _, stream = struct.unpack(">BBI", self.received[3:9])
            if kind == WINDOW_UPDATE and stream == 1:
                self.window += int.from_bytes(self.received[9:end], "big")
            self.received = self.received[end:]

    def send_more(self):
        """Returns true if HAProxy has taken another frame. After a blocked write, TLS continues with the same frame."""
        with contextlib.suppress(OSError):
            self.read_frames()
            if self.window >= 16384:
                self.connection.send(self.FRAME)
                self.window -= 16384
                return True
        return False


def family_of(pid):
    return [pid, *(one for child in children_of(pid) for one in family_of(child))]


def resident_mib(proxy):
    """Returns the sum of the resident memory of all the proxy's processes."""
    total = 0
    for pid in family_of(proxy.pid):
        with contextlib.suppress(OSError, Failure):
            total += resident_kib(pid)
    return total // 1024


class MemoryWatch:
    """During the `with` block, records the peak of the proxy's memory, and the answers to requests for `url`."""

    def __init__(self, proxy, url):
        self.peak_mib, self.answers, self._is_done = 0, collections.Counter(), threading.Event()
        self._threads = [threading.Thread(target=self._measure, args=[proxy], daemon=True),
                         threading.Thread(target=self._ask, args=[proxy, url], daemon=True)]

    def _measure(self, proxy):
        while not self._is_done.wait(0.05):
            self.peak_mib = max(self.peak_mib, resident_mib(proxy))

    def _ask(self, proxy, url):
        while not self._is_done.wait(0.1):
            try:
                self.answers[proxy.client.who(url)] += 1
            except (OSError, http.client.HTTPException) as error:
                self.answers[type(error).__name__] += 1

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._is_done.set()
        for thread in self._threads:
            thread.join()
