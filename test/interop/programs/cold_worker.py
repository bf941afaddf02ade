#!/usr/bin/python3
"""Runs an HTTP worker on file descriptor 3 that is slow until it has warmed up. It simulates work by sleeping.

    cold_worker.py [OPTION=NUMBER...]

A warm worker takes 40 ms per request. Unless one of the first four options is given, the worker starts warm.
    start=S      Warm up linearly over the S seconds after startup.
    first=S      Stay cold for S seconds after the first request.
    requests=N   Warm up linearly over the first N requests.
    count=N      Stay cold for the first N requests.
    cold=S       Take S seconds per request while completely cold (default 0.5).
    threads=N    Handle N requests at once (default 4). Excess requests stay queued even if their clients disconnect.
    refuse=N     While cold, reject excess requests with HTTP status N instead of queuing them.
"""
import contextlib
import itertools
import queue
import socket
import sys
import threading
import time

WARM_SECONDS = 0.04
OPTIONS = {name: float(value) for name, value in (word.split("=") for word in sys.argv[1:])}
THREADS = int(OPTIONS.get("threads", 4))


def respond(connection, status):
    with contextlib.suppress(OSError):
        connection.sendall(b"HTTP/1.1 %d -\r\ncontent-length: 0\r\n\r\n" % status)


class Worker:
    def __init__(self):
        self._started_at, self._first_at, self._served = time.monotonic(), None, 0
        self._requests = queue.Queue()

    def _coldness(self):
        """Returns a number from 0 (warm) to 1 (completely cold)."""
        now = time.monotonic()
        if "start" in OPTIONS:
            return max(0, 1 - (now - self._started_at) / OPTIONS["start"])
        if "requests" in OPTIONS:
            return max(0, 1 - self._served / OPTIONS["requests"])
        if "count" in OPTIONS:
            return int(self._served < OPTIONS["count"])
        return int(now - self._first_at < OPTIONS.get("first", 0))

    def work(self):
        while connection := self._requests.get():
            time.sleep(WARM_SECONDS + self._coldness() * (OPTIONS.get("cold", 0.5) - WARM_SECONDS))
            self._served += 1
            self._requests.task_done()
            respond(connection, 200)

    def read(self, connection):
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
            while list(itertools.takewhile(bytes.strip, lines)):
                self._first_at = self._first_at or time.monotonic()
                if "refuse" in OPTIONS and self._coldness() > 0 and self._requests.unfinished_tasks >= THREADS:
                    respond(connection, OPTIONS["refuse"])
                else:
                    self._requests.put(connection)


worker, listener = Worker(), socket.socket(fileno=3)
listener.setblocking(True)
for _ in range(THREADS):
    threading.Thread(target=worker.work, daemon=True).start()
while True:
    threading.Thread(target=worker.read, args=listener.accept()[:1], daemon=True).start()
