"""Wraps curl and Node.js in a common interface. `fetch` sends a request through the proxy under test (`front`) and
returns a Reply."""
import collections
import http.client
import json
import pathlib
import subprocess
import tempfile

from rig import PROGRAMS

Reply = collections.namedtuple("Reply", "status headers body error")
PATIENCE = 110  # The clients' timeout in seconds. It exceeds the longest deliberate pause in any test.


def pairs_of(lines):
    return [(name.lower(), value.strip()) for name, _, value in (line.partition(":") for line in lines)]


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
                 *(word for name, value in headers for word in ("-H", f"{name}: {value}".encode("latin-1"))),
                 *([] if body is None else ["--data-binary", "@-"]), f"https://{host}{path}"],
                input=body or b"", capture_output=True)
            return Reply(int(done.stdout or 0), pairs_of(head.read_bytes().decode("latin-1").split("\r\n")),
                         b"" if method == "HEAD" else out.read_bytes(), done.stderr.decode().strip())


class Node:
    def __init__(self, version):
        self.name, self._version = f"Node/{version}", version

    def fetch(self, front, path, method="GET", headers=(), body=None, service="app", give_up_after=PATIENCE, **pauses):
        """Sends the request. `pauses` are options of programs/reference_client.js, such as pauseUpload=SECONDS."""
        order = {"version": self._version, "host": f"{service}.tls.test", "port": front.https, "caFile": front.ca_file,
                 "path": path, "method": method, "headers": list(headers), "giveUpAfter": give_up_after, **pauses}
        done = subprocess.run(["node", f"{PROGRAMS}/reference_client.js", json.dumps(order)], input=body or b"",
                              capture_output=True, check=True)
        line, _, content = done.stdout.partition(b"\n")
        said = json.loads(line)
        return Reply(said["status"], [tuple(pair) for pair in said["headers"]], content, said["error"])


def raw(front, text="", service="app"):
    """Opens a connection without TLS, sends `text` and returns the socket. "HOST" in `text` is replaced with the
    service's host name."""
    connection = front.plain.socket_to("")
    connection.settimeout(PATIENCE)
    connection.sendall(text.replace("HOST", f"{service}.plain.test").encode("latin-1"))
    return connection


def head_of(script, *lines, method="GET"):
    return "\r\n".join([f"{method} {script.path} HTTP/1.1", "Host: HOST", *lines, "", ""])


def reply_on(connection):
    try:
        answer = http.client.HTTPResponse(connection)
        answer.begin()
        return Reply(answer.status, answer.getheaders(), answer.read(), "")
    except (OSError, http.client.HTTPException) as error:
        return Reply(0, [], b"", repr(error))


CURLS = Curl("1.1"), Curl("2")
NODES = Node("1.1"), Node("2")
