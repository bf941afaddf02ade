#!/usr/bin/python3
"""An HTTP worker on descriptor 3 that plays one version of a service. It imports little, since tests start dozens.

    release_worker.py NAME FILE

The file is read for each request, and holds words such as `status=500 every=10`:

    status=N, every=N   answers with that status; only every Nth request
    delay=S             takes so many seconds instead of 0.02
    cold=S              takes 1.5 s for so many seconds after its first request
    stall=1             sends the head and no body
    close=1             closes the connection without an answer
    crash=N             exits with 1 after its Nth answer
    capacity=N          manages so many requests a second; the others queue, even if their clients have gone
    refuse=N            with capacity: the others get this status at once, after a burst of one second's worth

`/missing` always gets a 404, and `/broken` a 500.
"""
import contextlib
import itertools
import os
import socket
import sys
import threading
import time

NAME, FILE = sys.argv[1:]
FIXED = {b"/missing": 404, b"/broken": 500}


class Version:
    def __init__(self):
        self._numbers, self._lock = itertools.count(1), threading.Lock()
        self._first_at = self._free_at = 0.0

    def _work(self, mode, number):
        """(status, seconds)"""
        now = time.monotonic()
        self._first_at = self._first_at or now
        status = 200 if number % mode.get("every", 1) else mode.get("status", 200)
        seconds = 1.5 if now - self._first_at < mode.get("cold", 0) else mode.get("delay", 0.02)
        if "capacity" not in mode:
            return status, seconds
        if "refuse" in mode and self._free_at > now + 1:
            return mode["refuse"], 0
        self._free_at = max(self._free_at, now) + 1 / mode["capacity"]
        return status, seconds if "refuse" in mode else self._free_at - now

    def answer(self, connection, path):
        """Whether the connection stays."""
        with open(FILE, encoding="ascii") as f:
            mode = {name: float(value) for name, value in (word.split("=") for word in f.read().split())}
        if "close" in mode:
            return False
        with self._lock:
            number = next(self._numbers)
            status, seconds = self._work(mode, number)
        time.sleep(seconds)
        head = f"HTTP/1.1 {FIXED.get(path, status):.0f} -\r\nx-worker: {NAME}\r\ncontent-length: 3\r\n\r\n"
        connection.sendall(head.encode() + (b"" if "stall" in mode else b"ok\n"))
        if number == mode.get("crash"):
            os._exit(1)
        return True

    def serve(self, connection):
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
            while head := list(itertools.takewhile(bytes.strip, lines)):
                if not self.answer(connection, head[0].split()[1]):
                    return


version, listener = Version(), socket.socket(fileno=3)
listener.setblocking(True)
while True:
    threading.Thread(target=version.serve, args=listener.accept()[:1], daemon=True).start()
