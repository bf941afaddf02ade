"""Wraps curl and Node.js in a common interface. `fetch` sends a request through the proxy under test (`front`) and
returns a Reply."""
import collections
import http.client
import json
import pathlib
import subprocess
import tempfile
import time
import zlib

from rig import PROGRAMS, check
from rig.proxy.client import frames

Reply = collections.namedtuple("Reply", "status headers body error")
GZIP = 16 + zlib.MAX_WBITS  # This value of `wbits` selects the gzip format.
PATIENCE = 110  # The clients' timeout in seconds. It exceeds the longest deliberate pause in any test.


def pairs_of(lines):
    return [(name.lower(), value.strip()) for name, _, value in (line.partition(":") for line in lines)]


def decoded(status, headers, body, error):
    """Returns a Reply whose body is decompressed, if the response is compressed."""
    if body and not error and ("content-encoding", "gzip") in headers:
        try:
            body = zlib.decompress(body, GZIP)
        except zlib.error as damage:
            error = str(damage)
    return Reply(status, headers, body, error)


class Curl:
    def __init__(self, version):
        self.name, self._version = f"curl/{version}", version

    def fetch(self, front, path, method="GET", headers=(), body=None, service="app", give_up_after=PATIENCE):
        host = f"{service}.tls.test:{front.https}"
        with tempfile.TemporaryDirectory(dir=front.dir) as folder:
            head, out = pathlib.Path(folder, "head"), pathlib.Path(folder, "out")
            head.touch()
            out.touch()
            done = subprocess.run(
                ["curl", "-sSg", "--noproxy", "*", f"--http{self._version}", "--cacert", front.ca_file,
                 "--resolve", f"{host}:127.0.0.1", "-m", str(give_up_after), "-D", head, "-o", out,
                 "-w", "%{http_code}", *(["-I"] if method == "HEAD" else ["-X", method]),
                 *(word for name, value in [*front.headers, *headers]
                   for word in ("-H", f"{name}: {value}".encode("latin-1"))),
                 *([] if body is None else ["--data-binary", "@-"]), f"https://{host}{path}"],
                input=body or b"", capture_output=True)
            return decoded(int(done.stdout or 0), pairs_of(head.read_bytes().decode("latin-1").split("\r\n")),
                           b"" if method == "HEAD" else out.read_bytes(), done.stderr.decode().strip())


class Node:
    def __init__(self, version):
        self.name, self._version = f"Node/{version}", version

    def fetch(self, front, path, method="GET", headers=(), body=None, service="app", give_up_after=PATIENCE, **pauses):
        """Sends the request. `pauses` are options of programs/reference_client.js, such as pauseUpload=SECONDS."""
        order = {"version": self._version, "host": f"{service}.tls.test", "port": front.https, "caFile": front.ca_file,
                 "path": path, "method": method, "headers": [*front.headers, *headers], "giveUpAfter": give_up_after,
                 **pauses}
        done = subprocess.run(["node", f"{PROGRAMS}/reference_client.js", json.dumps(order)], input=body or b"",
                              capture_output=True, check=True)
        line, _, content = done.stdout.partition(b"\n")
        said = json.loads(line)
        return decoded(said["status"], [tuple(pair) for pair in said["headers"]], content, said["error"])


def raw(front, text="", service="app"):
    """Opens a connection without TLS, sends `text` and returns the socket. "HOST" in `text` is replaced with the
    service's host name."""
    connection = front.plain.socket_to("")
    connection.settimeout(PATIENCE)
    connection.sendall(front.filled(text, service).encode("latin-1"))
    return connection


def head_of(script, *lines, method="GET"):
    return "\r\n".join([f"{method} {script.path} HTTP/1.1", "Host: HOST", *lines, "", ""])


def reply_on(connection):
    try:
        answer = http.client.HTTPResponse(connection)
        answer.begin()
        return decoded(answer.status, answer.getheaders(), answer.read(), "")
    except (OSError, http.client.HTTPException) as error:
        return Reply(0, [], b"", repr(error))


def check_websocket(front, script, pause=0):
    """Opens a WebSocket over TLS, waits for `pause` seconds, and checks that the worker echoes a message."""
    def receive():
        check(part := connection.recv(65536), "the websocket is closed")
        return part
    text = head_of(script, "Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 13",
                   f"Sec-WebSocket-Key: {frames.new_key()}")
    with front.secure.socket_to("app.tls.test") as connection:
        connection.sendall(front.filled(text, domain="tls.test").encode())
        head = b""
        while b"\r\n\r\n" not in head:
            head += receive()
        check(head.startswith(b"HTTP/1.1 101"), f"no websocket: {head}")
        time.sleep(pause)
        connection.sendall(frames.frame(frames.TEXT, b"hello", True))
        check(frames.read_frame(receive, b"")[:2] == (frames.TEXT, b"hello"), "the websocket does not echo")


CURLS = Curl("1.1"), Curl("2")
NODES = Node("1.1"), Node("2")
