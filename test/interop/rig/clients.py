"""HTTP clients: loads, and single requests."""
import json
import os
import random
import socket
import subprocess
import threading
import time

from rig import PROGRAMS, check, http_get, wait_until

COOKIES = "    cookie WHO insert indirect nocache dynamic\n    dynamic-cookie-key rotation\n"


class Load:
    """load.py as a process of its own, so that its threads do not share this interpreter."""

    def __init__(self, port, seconds, clients=12, pause_ms=4, kind="mixed", host="load", inside=(),
                 posts=True, gets=True):
        """Returns when the clients have started. `inside`: words before the command, for another network."""
        self.kind = kind
        self._process = subprocess.Popen(
            [*inside, "/usr/bin/python3", os.path.join(PROGRAMS, "load.py"), str(port), "--seconds", str(seconds),
             "--clients",
             str(clients), "--pause-ms", str(pause_ms), "--kind", kind, "--host", host, *([] if posts else ["--gets"]),
             *([] if gets else ["--posts"])],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
        self._process.stdout.readline()

    def running(self):
        return self._process.poll() is None

    def result(self, stop_now=False):
        """{"ok", "failed", "cut", "errors", "by_worker", "slowest_ms", "seconds"}; waits for the end unless told to
        stop now."""
        if stop_now:
            self._process.stdin.close()
        out = self._process.stdout.read()
        self._process.wait(30)
        return json.loads(out)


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


class SlowRequest(threading.Thread):
    """One request that takes so long; `result` is its status, or why there is none."""

    def __init__(self, port, seconds):
        super().__init__(daemon=True)
        self.port, self.seconds, self.result = port, seconds, None
        self.start()

    def run(self):
        try:
            self.result = http_get(self.port, f"/slow?ms={int(self.seconds * 1000)}", timeout=self.seconds + 10)[0]
        except OSError as error:
            self.result = str(error) or type(error).__name__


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
