"""Runs one command against a mock control socket that has a fault, or that sends the command a signal.

Faults and signals are tied to requests, and never to times, so the result does not depend on the machine's load."""
import contextlib
import dataclasses
import fcntl
import http
import json
import os
import pathlib
import re
import select
import shutil
import signal
import socket
import subprocess
import tempfile
import time

from rig import SHOAL
from rig.recorded import transcript
from rig.recorded.mock_cluster import CHANGES, MockCluster, described

CASE_SECONDS = 40  # The slowest case takes about 17 s.
MASKS = [
    (r'^(\{"event":"progress".*|.*% +new .*; old .* requests: (?!passed).*|.*note: still waiting, .*)\n', ""),
    (r"^ \d:\d\d ", " <m:ss> "),
    (r'("elapsed_ms":|\bprocess |/proc/)\d+', r"\1<n>"),
    (r"(shoal-deploy-)\w+", r"\1<random>"),
]
# `shoal deploy` runs this script as its COMMAND. web-2 joins once the file `started` exists. The script then runs
# until the case has ended and releases the lock.
START_SCRIPT = ": > started; exec flock lock true\n"


@dataclasses.dataclass(frozen=True)
class Case:
    """`event` is a fault, the name of a signal, or "healthy". `step` selects the requests at which the event happens.
    It is "any" or the first words of a request's description, and may end with "after" and the first words of an
    earlier request. A fault lasts for `times` of these requests, or for all if `times` is 0."""
    event: str
    step: str = "any"
    times: int = 0

    def __str__(self):
        times = f" {self.times} times" if self.times else ""
        return self.event + times + ("" if self.step == "any" else f" at {self.step}")


def begins_with(request, words):
    return words == "any" or f"{request} ".startswith(f"{words} ")


def response(status, body):
    head = f"HTTP/1.1 {status} {http.HTTPStatus(status).phrase}\r\nContent-Type: application/json\r\n"
    return f"{head}Content-Length: {len(body)}\r\nConnection: close\r\n\r\n{body}".encode()


def faulty_response(fault):
    if fault == "404":  # A shoal gives this answer for a path that it lacks.
        return response(404, '{"error":"there is no such path","code":"unsupported"}')
    if fault.isdigit():
        return response(int(fault), '{"error":"the reason that the mock gives"}')
    return {"closes": b"", "cut": response(200, '{"name":"proxy"}')[:-8], "garbage": response(200, "<html>"),
            "not-http": b"SSH-2.0-mock\r\n\r\n"}[fault]


class MockSocket:
    def __init__(self, folder, case, cluster):
        self.path, self._started = folder / "control", folder / "started"
        self._case, self._cluster = case, cluster
        self._at, _, self._after = case.step.partition(" after ")
        self._is_armed = not self._after
        self._reading, self._silent = {}, []  # `_reading` maps each connection to the bytes that it has sent so far.
        self.hits, self.changes = 0, []
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(str(self.path))
        self.listener.listen()
        self._vanish_if_due()

    def close(self):
        for each in (self.listener, *self._reading, *self._silent):
            each.close()

    def serve(self, process):
        """Answers requests until `process` has exited, or CASE_SECONDS have passed."""
        deadline = time.monotonic() + CASE_SECONDS
        while process.poll() is None and time.monotonic() < deadline:
            sockets = [each for each in (self.listener, *self._reading) if each.fileno() >= 0]
            for ready in select.select(sockets, [], [], 0.03)[0]:
                if ready is not self.listener:
                    self._read(ready, process)
                else:
                    self._reading[ready.accept()[0]] = b""

    def _vanish_if_due(self):
        if self._is_armed and self._case.event in ("missing", "refused") and not self.hits:
            self.hits += 1
            # Closing is not enough, because a child that another thread has just forked still holds the socket.
            self.listener.shutdown(socket.SHUT_RDWR)
            self.listener.close()
            if self._case.event == "missing":
                self.path.unlink()

    def _read(self, peer, process):
        try:
            more = peer.recv(65536)
        except ConnectionError:
            more = b""
        self._reading[peer] += more
        head, end, body = self._reading[peer].decode().partition("\r\n\r\n")
        length = re.search(r"(?i)content-length: (\d+)", head)
        if more and (not end or len(body) < int(length[1] if length else 0)):
            return
        del self._reading[peer]
        answer = self._answer(head.split()[1], json.loads(body or "{}"), process) if more else b""
        if answer is None:
            self._silent.append(peer)
            return
        with peer, contextlib.suppress(ConnectionError):
            peer.sendall(answer)

    def _answer(self, path, body, process):
        """Returns the bytes to send, or None to stay silent."""
        case, request = self._case, described(path, body)
        if request.split()[0] in CHANGES and self.changes[-1:] != [request]:
            self.changes.append(request)
        is_hit = self._is_armed and begins_with(request, self._at) and case.event != "healthy"
        self._is_armed = self._is_armed or begins_with(request, self._after)
        self._vanish_if_due()
        self.hits += is_hit
        if is_hit and case.event.startswith("SIG"):
            if self.hits == 1:
                process.send_signal(signal.Signals[case.event])
        elif is_hit and (not case.times or self.hits <= case.times):
            return None if case.event == "silent" else faulty_response(case.event)
        # A command looks at the survey first, so the task appears in all answers of the same poll.
        if request == "survey" and self._started.exists():
            self._cluster.absent.clear()
        status, value = self._cluster.answer(request, body)
        return response(status, json.dumps(value, separators=(",", ":")))


@contextlib.contextmanager
def process_that_holds(listener, folder):
    """Starts a process that `shoal renew --reload` takes for a task, because it has shoal's name and the socket."""
    (folder / "shoal").symlink_to(shutil.which("cat"))
    with subprocess.Popen([folder / "shoal"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0,
                          pass_fds=[listener.fileno()]) as process:
        process.stdin.write(b".")
        process.stdout.read(1)  # The echo shows that the process runs under its final name.
        yield process


def masked(output, folder):
    text = output.replace(str(folder), "<dir>")
    for pattern, replacement in MASKS:
        text = re.sub(pattern, replacement, text, flags=re.M)
    return text


def run_case(directory, line, case, cluster_settings):
    """Runs `shoal LINE`, and returns the result as lines for the recording."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=directory))
    (folder / "start").write_text(START_SCRIPT, encoding="ascii")
    with contextlib.ExitStack() as stack:
        mock = stack.enter_context(contextlib.closing(MockSocket(folder, case, MockCluster(**cluster_settings))))
        lock, out, err = (stack.enter_context(open(folder / name, "w+b")) for name in ("lock", "out", "err"))
        fcntl.flock(lock, fcntl.LOCK_EX)
        if "PID" in line:
            line = line.replace("PID", str(stack.enter_context(process_that_holds(mock.listener, folder)).pid))
        environment = {name: os.environ[name] for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS") if name in os.environ}
        environment |= {"PATH": "/usr/bin:/bin", "TMPDIR": str(folder), "SHOAL_CONTROL_SOCKET": str(mock.path)}
        process = stack.enter_context(subprocess.Popen([SHOAL, *line.split()], env=environment, cwd=folder,
                                                       stdin=subprocess.DEVNULL, stdout=out, stderr=err))
        stack.callback(process.kill)
        mock.serve(process)
        code = process.poll()
    lines = [f"> {change}" for change in mock.changes]
    for mark, name in (("|", "out"), ("!", "err")):
        lines += transcript.quoted(mark, masked((folder / name).read_text(encoding="utf-8"), folder))
    if case.event != "healthy" and not mock.hits:
        lines.append("= the step was not reached")
    if code is None:
        return [*lines, "= still running"]
    return [*lines, f"= exit {code}" if code >= 0 else f"= killed by {signal.Signals(-code).name}"]
