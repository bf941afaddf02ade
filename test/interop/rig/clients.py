"""Provides HTTP clients for tests: load generators, and helpers that send a single request."""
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

from rig import IS_SOAK, PROGRAMS, PYTHON, check, http_get, wait_until

COOKIES = "    cookie WHO insert indirect nocache dynamic\n    dynamic-cookie-key rotation\n"
# These are rates in requests per second. STEADY is for background load, and DENSE for catching very short outages.
STEADY, DENSE, UNLIMITED = 200, 500, 0


class Load:
    """Runs load.py in a subprocess, so that its threads do not compete with the test for the GIL."""

    def __init__(self, port, seconds, clients=12, pause_ms=4, kind="mixed", host="load", inside=(),
                 posts=True, gets=True, rate=STEADY):
        """Returns once the clients have started. They run until `result` is called, or for at most `seconds`.

        `inside` is a command prefix that runs load.py in another network namespace."""
        self.kind = kind
        self._process = subprocess.Popen(
            [*inside, PYTHON, os.path.join(PROGRAMS, "load.py"), str(port), f"--seconds={seconds}", f"--kind={kind}",
             f"--clients={clients}", f"--pause-ms={pause_ms}", f"--rate={UNLIMITED if IS_SOAK else rate}",
             f"--host={host}", *([] if posts else ["--gets"]), *([] if gets else ["--posts"])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
        self._process.stdout.readline()

    def running(self):
        return self._process.poll() is None

    def result(self, more_than=0):
        """Stops the load once more than `more_than` requests have succeeded, or more than that number have failed.

        Returns a dict with the keys "ok", "failed", "cut", "errors", "by_worker", "slowest_ms" and "seconds"."""
        return json.loads(self._process.communicate(str(more_than))[0])


class Traffic:
    """Sends `rate` GET requests a second, without waiting for earlier responses.

    `answers` collects (time sent, status, worker's name) for each request. Status 0 means that no response arrived."""

    def __init__(self, port, rate=40, paths=("/",), seconds=60):
        self.answers, self._stop = [], threading.Event()
        threading.Thread(target=self._run, args=(port, rate, paths, seconds), daemon=True).start()

    def _run(self, port, rate, paths, seconds):
        chance, due = random.Random(1), time.monotonic()
        for _ in range(rate * seconds):
            due = max(due + 1 / rate, time.monotonic())  # After a stall, do not catch up with a burst.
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
        """Waits until at least `count` more requests have completed, and returns their entries in `answers`."""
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
    """Sends a request that worker.py keeps in flight until `release` is called.

    The attribute `worker` is the name of the worker that received the request."""
    _numbers = itertools.count()

    def __init__(self, scene, port, method="GET"):
        self._file = pathlib.Path(scene.path(f"held-{next(self._numbers)}"))
        self._file.touch()
        # Tell the test runner that this test sends requests. It then never retries the test, which could hide a lost
        # request.
        sys.audit("shoal.request")
        self._socket = socket.create_connection(("127.0.0.1", port), 30)
        self._socket.sendall(f"{method} /held?by={self._file} HTTP/1.1\r\nHost: test\r\nContent-Length: 0\r\n"
                             "Connection: close\r\n\r\n".encode())
        self.worker = wait_until(self._file.read_text, 30, "the request to reach a worker")

    def release(self):
        """Lets the worker respond. Returns the HTTP status, or an error message if no response arrives."""
        self._file.unlink()
        try:
            with self._socket, self._socket.makefile("rb") as answer:
                words = answer.read().split()
        except OSError as error:
            return str(error) or type(error).__name__
        return int(words[1]) if words else "closed without an answer"


def ask(port, cookie=""):
    """Sends a GET that must succeed. Returns the worker's name, and the response's cookie or "" if it sets none."""
    with socket.create_connection(("127.0.0.1", port), timeout=15) as s:
        s.sendall(f"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\nCookie: {cookie}\r\n\r\n".encode())
        answer = b""
        while part := s.recv(65536):
            answer += part
    head = answer.decode().partition("\r\n\r\n")[0].split("\r\n")
    check(" 200 " in head[0], f"no answer: {head}")
    named = dict(line.split(": ", 1) for line in head[1:])  # HAProxy sends header names in lower case.
    return named["x-worker"], named.get("set-cookie", "").partition(";")[0]
