"""Runs the workers of the twin test, which compares two HAProxies. The workers are threads that both HAProxies share.

A worker accepts SOCKS4, a PROXY header, TLS, HTTP/1 and HTTP/2, and responds with a description of the connection.
Request paths have the form `/ACTION/KEY/ID,` where KEY identifies the client and ID the request. The actions are:

    get      Respond normally.
    close    Respond with `Connection: close`.
    hold     Respond only when the test releases the request.
    drop     Close the connection without a response.
    busy     Respond with 503.
    echo     Accept a WebSocket and echo its data.
    health   Respond to a health check. KEY names the HAProxy that sent it.
"""
import collections
import contextlib
import itertools
import json
import re
import socket
import ssl
import struct
import subprocess
import threading
import time

from rig import free_port
from rig.twin.table import TASKS

HOSTNAME = "twin.test"
# This pattern also matches in raw HTTP/2 frames, because HAProxy's HPACK encoder does not use Huffman coding.
PATH = re.compile(rb"/(get|close|hold|drop|busy|echo|health)/([\w.-]+)/([\w.-]+),")
PROXY_V2 = b"\r\n\r\n\0\r\nQUIT\n"
H2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
HEADERS_OF_INTEREST = (b"x-server", b"x-haproxy-server-state", b"upgrade")
ADDED_HEADERS = re.compile(rb"(?im)^(?:x-rule|x-forwarded-for|x-original-to|forwarded|shoal-\w+):[^\r]*")
UPGRADED = (b"HTTP/1.1 101 X\r\nconnection: upgrade\r\nupgrade: websocket\r\nx-worker: %s\r\n"
            b"sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")  # This hash is for RFC 6455's sample key.
WAIT_SECONDS = 60


def make_certificate(scene):
    """Writes a self-signed certificate for HOSTNAME and its key to one file, and returns its path. Also writes an empty
    revocation list to twin.crl."""
    pem, config = scene.path("twin.pem"), scene.path("ca.cnf")
    with open(config, "w", encoding="ascii") as f:
        f.write("[ca]\ndefault_ca=own\n[own]\ndatabase=/dev/null\ndefault_md=sha256\ndefault_crl_days=2\n")
    for words in (["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                   "-subj", f"/CN={HOSTNAME}", "-keyout", pem, "-out", pem],
                  ["ca", "-gencrl", "-config", config, "-keyfile", pem, "-cert", pem, "-out", scene.path("twin.crl")]):
        subprocess.run(["openssl", *words], check=True, capture_output=True)
    return pem


def receive(connection, count):
    data = b""
    while len(data) < count:
        part = connection.recv(count - len(data))
        if not part:
            raise ConnectionError("closed")
        data += part
    return data


def read_proxy_header(connection):
    """Reads the PROXY header, and returns its version, client address and TLVs as text, or None if there is no
    header."""
    start = connection.recv(5, socket.MSG_PEEK | socket.MSG_WAITALL)
    if start == b"PROXY":
        line = b""
        while not line.endswith(b"\n"):
            line += receive(connection, 1)
        return "v1 " + " ".join(line.decode().split()[1:3])
    if start != PROXY_V2[:5]:
        return None
    command, family, length = struct.unpack("!12xBBH", receive(connection, 16))
    body = receive(connection, length)
    if family != 0x11:
        return f"v2 command {command & 15}"
    words, rest = ["v2", socket.inet_ntoa(body[:4])], body[12:]
    while rest:
        kind, length = struct.unpack("!BH", rest[:3])
        words.append(f"tlv {kind:#x}" + (f"={rest[3:3 + length].decode()}" if kind >= 0xE0 else ""))
        if kind == 0x20 and rest[3] & 1:  # HAProxy sends this TLV for every client, and sets the flag for TLS.
            words.append("client with TLS")
        rest = rest[3 + length:]
    return " ".join(words)


def peek_client_hello(connection):
    """Returns what the TLS ClientHello offers, without the parts that vary between connections."""
    length = struct.unpack("!3xH", connection.recv(5, socket.MSG_PEEK | socket.MSG_WAITALL))[0]
    hello = connection.recv(5 + length, socket.MSG_PEEK | socket.MSG_WAITALL)[43:]
    hello = hello[1 + hello[0]:]
    length = int.from_bytes(hello[:2], "big")
    offer, rest = {"ciphers": hello[2:2 + length].hex()}, hello[2 + length + 4:]
    while rest:
        kind, length = struct.unpack("!HH", rest[:4])
        if name := {0: "sni", 10: "curves", 13: "sigalgs", 16: "alpn", 43: "versions"}.get(kind):
            offer[name] = rest[4:4 + length].hex()
        elif name := {35: "tickets", 13172: "npn"}.get(kind):
            offer[name] = True
        rest = rest[4 + length:]
    return offer


class Listener:
    """Accepts connections, and calls `serve` for each in a new thread."""

    def __init__(self, address, serve):
        self._socket, self._serve = socket.create_server(address, backlog=256), serve
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._run, args=self._socket.accept()[:1], daemon=True).start()

    def _run(self, connection):
        with connection, contextlib.suppress(OSError, struct.error):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._serve(connection)

    def close(self):
        self._socket.shutdown(socket.SHUT_RDWR)
        self._socket.close()


class Worker:
    """A worker that serves requests on `farm.port`. On `farm.check_port`, it sends a health check response as soon as a
    client connects, as an `agent-check` agent or a database does."""

    def __init__(self, farm, name, host):
        self.farm, self.name, self.host, self.is_sick = farm, name, host, False
        self.address = f"{host}:{farm.port}"
        self._listener = None
        Listener((host, farm.check_port), self._answer_check)
        self.listen()

    def listen(self):
        self._listener = self._listener or Listener((self.host, self.farm.port), self.serve)

    def refuse_connections(self):
        self._listener.close()
        self._listener = None

    def _answer_check(self, connection):
        while True:
            connection.sendall(self.farm.example.check_answers[self.is_sick])
            if not connection.recv(4096) or self.is_sick:
                return

    def serve(self, connection, **seen):
        seen["source"] = connection.getpeername()[0]
        if header := read_proxy_header(connection):
            seen["proxy"] = header
        link = {"connection": next(self.farm.numbers), "resumed": False, "requests": 0}
        if connection.recv(1, socket.MSG_PEEK) == b"\x16":
            seen.update(peek_client_hello(connection))
            connection = self.farm.tls.wrap_socket(connection, server_side=True)
            seen.update(tls=connection.version(), client_certificate=bool(connection.getpeercert()))
            link["resumed"] = connection.session_reused
        with connection:
            if self.name in TASKS and self.farm.example.worker_needs and self.farm.example.worker_needs not in seen:
                return
            start = receive(connection, 3)
            if start == H2_PREFACE[:3]:
                self._serve_h2(connection, {**seen, "http": 2}, link)
            else:
                self._serve_h1(connection, start, {**seen, "http": 1}, link)

    def _serve_h1(self, connection, data, seen, link):
        while True:
            while b"\r\n\r\n" not in data:
                part = connection.recv(65536)
                if not part:
                    return
                data += part
            head, _, data = data.partition(b"\r\n\r\n")
            if b" /echo/" in head:
                connection.sendall(UPGRADED % self.name.encode())
                while data := connection.recv(4096):
                    connection.sendall(data)
                return
            added = b", ".join(ADDED_HEADERS.findall(head)).decode()
            status, body = self._handle(head, {**seen, "headers": added}, link)
            close = b"connection: close\r\n" if b" /close/" in head else b""
            connection.sendall(b"HTTP/1.1 %d X\r\n%sx-worker: %s\r\ncontent-length: %d\r\n\r\n%s"
                               % (status, close, self.name.encode(), len(body), body))

    def _serve_h2(self, connection, seen, link):
        def frame(kind, flags, stream, payload=b""):
            return len(payload).to_bytes(3, "big") + struct.pack("!BBI", kind, flags, stream) + payload

        receive(connection, len(H2_PREFACE) - 3)
        connection.sendall(frame(4, 0, 0))
        while True:
            head = receive(connection, 9)
            kind, flags, stream = struct.unpack("!3xBBI", head)
            payload = receive(connection, int.from_bytes(head[:3], "big"))
            if kind in (4, 6) and not flags & 1:  # Acknowledge SETTINGS and PING frames.
                connection.sendall(frame(kind, 1, 0, payload if kind == 6 else b""))
            elif kind == 1:
                status, body = self._handle(payload, seen, link)
                connection.sendall(frame(1, 4, stream, b"\x08\x03%d" % status) + frame(0, 1, stream, body))

    def _handle(self, head, seen, link):
        farm, path = self.farm, PATH.search(head)
        if not path:
            return 400, b""
        action, key, request = (word.decode() for word in path.groups())
        seen = {**seen, **{name.decode(): True for name in HEADERS_OF_INTEREST if name + b":" in head.lower()}}
        if action == "health":
            farm.checks[key, self.name] = seen
            if not self.is_sick:
                return 200, b""
            time.sleep(0.4)  # Fail slowly, to expose a server that gets requests before its first check has finished.
            return farm.example.sick_status, b""
        farm.runs[request].append(self.name)
        link["requests"] += 1
        if action == "drop":
            raise ConnectionError("as asked")
        if action == "hold":
            farm.gates[key].wait(WAIT_SECONDS)
        return 503 if action == "busy" else 200, json.dumps({"worker": self.name, "seen": seen, **link}).encode()


class Farm:
    """Holds all workers of one test. Each worker has its own IP address, and all use the same ports."""

    def __init__(self, scene, example, names):
        self.example, self.numbers = example, itertools.count()
        self.port, self.check_port, self.socks_port = free_port(), free_port(), free_port()
        self.runs = collections.defaultdict(list)  # Maps each request ID to the workers that received the request.
        self.checks = {}                           # Maps (HAProxy, worker) to the properties of the last HTTP check.
        self.gates = {}                            # Maps each KEY to the Event that releases its `hold` requests.
        self.pem = make_certificate(scene)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(self.pem)
        self.tls.load_verify_locations(self.pem)
        self.tls.verify_mode = ssl.CERT_OPTIONAL
        self.tls.set_alpn_protocols(["h2", "http/1.1"])
        self.workers = {name: Worker(self, name, f"127.0.1.{i + 1}") for i, name in enumerate(names)}
        Listener(("127.0.0.1", self.socks_port), self._serve_socks)

    @contextlib.contextmanager
    def without(self, names):
        """Makes the named workers refuse connections during the `with` block. Otherwise a worker keeps responding even
        after the `shoal task` that announced it has stopped, so that a retry cannot hide a request that was wrongly
        sent to it."""
        for name in names:
            self.workers[name].refuse_connections()
        yield
        for name in names:
            self.workers[name].listen()

    def _serve_socks(self, connection):
        host = socket.inet_ntoa(receive(connection, 8)[4:])
        while receive(connection, 1) != b"\0":
            pass
        connection.sendall(b"\0\x5a" + bytes(6))
        for worker in self.workers.values():
            if worker.host == host:
                worker.serve(connection, socks=True)
