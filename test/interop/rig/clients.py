"""HTTP clients: loads, and single requests."""
import itertools
import json
import os
import pathlib
import random
import socket
import subprocess
import sys
import threading
import time

from rig import PROGRAMS, PYTHON, check, http_get, wait_until

COOKIES = "    cookie WHO insert indirect nocache dynamic\n    dynamic-cookie-key rotation\n"
# Requests a second: of a load that runs beside a test, and of one that has to hit short gaps.
STEADY, DENSE, UNLIMITED = 200, 500, 0
IS_FULL_SPEED = bool(os.environ.get("SHOAL_TEST_FULL_SPEED"))


class Load:
    """load.py as a process of its own, so that its threads do not share this interpreter."""

    def __init__(self, port, seconds, clients=12, pause_ms=4, kind="mixed", host="load", inside=(),
                 posts=True, gets=True, rate=STEADY):
        """Returns when the clients have started. They go on until `result`, for `seconds` at most. `inside`: words
        before the command, for another network."""
        self.kind = kind
        self._process = subprocess.Popen(
            [*inside, PYTHON, os.path.join(PROGRAMS, "load.py"), str(port), f"--seconds={seconds}", f"--kind={kind}",
             f"--clients={clients}", f"--pause-ms={pause_ms}", f"--rate={UNLIMITED if IS_FULL_SPEED else rate}",
             f"--host={host}", *([] if posts else ["--gets"]), *([] if gets else ["--posts"])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
        self._process.stdout.readline()

    def running(self):
        return self._process.poll() is None

    def result(self, more_than=0):
        """Ends the load once more than so many requests were answered, or as many have failed.
        {"ok", "failed", "cut", "errors", "by_worker", "slowest_ms", "seconds"}."""
        return json.loads(self._process.communicate(str(more_than))[0])


class Traffic:
    """So many requests a second, whatever becomes of the earlier ones. Keeps (time sent, status, worker)."""

    def __init__(self, port, rate=40, paths=("/",), seconds=60):
        self.answers, self._stop = [], threading.Event()
        threading.Thread(target=self._run, args=(port, rate, paths, seconds), daemon=True).start()

    def _run(self, port, rate, paths, seconds):
        chance, due = random.Random(1), time.monotonic()
        for _ in range(rate * seconds):
            due = max(due + 1 / rate, time.monotonic())  # No burst after a pause of the machine.
            if self._stop.wait(max(0, due - time.monotonic())):
                return
            threading.Thread(target=self._get, args=(port, chance.choice(paths)), daemon=True).start()

    def _get(self, port, path):
        sent = time.monotonic()
        try:
            status, headers, _ = http_get(port, path, timeout=20)
        except (OSError, ValueError, IndexError):
            status, headers = 0, {}
        self.answers.append((sent, status, headers.get("x-worker")))

    def wait(self, count):
        """Until so many more have ended; those."""
        before = len(self.answers)
        wait_until(lambda: len(self.answers) >= before + count, 30, f"{count} answers")
        return self.answers[before:]

    def failed(self, since=0.0):
        return [a for a in self.answers if a[0] >= since and a[1] != 200]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._stop.set()


class HeldRequest:
    """A request that has reached a worker.py, named `worker`, and stays in flight until `release`."""
    _numbers = itertools.count()

    def __init__(self, scene, port, method="GET"):
        self._file = pathlib.Path(scene.path(f"held-{next(self._numbers)}"))
        self._file.touch()
        sys.audit("shoal.request")  # runner/verdict.py
        self._socket = socket.create_connection(("127.0.0.1", port), 30)
        self._socket.sendall(f"{method} /held?by={self._file} HTTP/1.1\r\nHost: test\r\nContent-Length: 0\r\n"
                             "Connection: close\r\n\r\n".encode())
        self.worker = wait_until(self._file.read_text, 30, "the request to reach a worker")

    def release(self):
        """The status of its answer, or why there is none."""
        self._file.unlink()
        try:
            with self._socket, self._socket.makefile("rb") as answer:
                words = answer.read().split()
        except OSError as error:
            return str(error) or type(error).__name__
        return int(words[1]) if words else "closed without an answer"


def ask(port, cookie=""):
    """(who answered, the cookie that was set)"""
    with socket.create_connection(("127.0.0.1", port), timeout=15) as s:
        s.sendall(f"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nCookie: {cookie}\r\n\r\n".encode())
        answer = b""
        while part := s.recv(65536):
            answer += part
    head = answer.decode().partition("\r\n\r\n")[0].split("\r\n")
    check(" 200 " in head[0], f"no answer: {head}")
    named = dict(line.split(": ", 1) for line in head[1:])  # HAProxy writes their names in lower case.
    return named["x-worker"], named.get("set-cookie", "").partition(";")[0]
