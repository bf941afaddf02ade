#!/usr/bin/python3
"""Runs an HTTP worker on file descriptor 3 that simulates a good or faulty version of a service.

    release_worker.py NAME FILE

FILE is read for each request, and contains options such as `status=500 every=10`:
    status=N     Respond with HTTP status N.
    every=N      Apply `status` only to every Nth request.
    delay=S      Take S seconds per request (default 0.02).
    cold=S       Take 1.5 s per request during the S seconds after the first request.
    stall=1      Send the response headers but never the body.
    close=1      Close the connection without responding.
    crash=N      Exit with status 1 after the Nth response.
    capacity=N   Handle N requests a second. Excess requests stay queued even if their clients disconnect.
    refuse=N     Reject requests beyond `capacity` with HTTP status N, but allow a burst of one second's capacity.
`/missing` always gets a 404, and `/broken` a 500.

The script imports few modules, because tests start dozens of copies."""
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
        """Returns (HTTP status, delay in seconds) for the request with sequence number `number`."""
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
        """Handles one request, and returns whether the connection should stay open."""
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
