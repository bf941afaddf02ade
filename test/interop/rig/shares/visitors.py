"""Sends requests to one backend, singly or at a fixed rate. A request fails unless it gets status 200 and a body."""
import collections
import contextlib
import random
import re
import socket
import threading
import time

from rig import SEED, wait_until

SECONDS_MAX = 300
# A Visit is the result of one request. Its status is 0 if no response body arrived.
Visit = collections.namedtuple("Visit", "sent seconds status worker cookie")


def visit(port, backend, path="/", patience=20, cookie=""):
    sent, answer = time.monotonic(), ""
    with contextlib.suppress(OSError), socket.socket() as s:
        s.settimeout(patience)
        s.connect(("127.0.0.1", port))
        s.sendall(f"GET {path} HTTP/1.1\r\nHost: {backend}\r\nCookie: {cookie}\r\nConnection: close\r\n\r\n".encode())
        while not answer.partition("\r\n\r\n")[2] and (part := s.recv(4096)):
            answer += part.decode()
    head, _, body = answer.partition("\r\n\r\n")
    headers = dict(re.findall(r"\n([\w-]+): ([^;\r]*)", head))
    return Visit(sent, time.monotonic() - sent, int(head.split()[1]) if body else 0, headers.get("x-worker", ""),
                 headers.get("set-cookie", ""))


def versions_of(visits):
    """Counts the responses by version, which is the prefix of the worker's name."""
    return collections.Counter(one.worker.partition("-")[0] for one in visits)


def failed(visits):
    return [one for one in visits if one.status != 200]


class Visitors:
    """Calls `ask(path)` in the background `rate` times per second, without waiting for earlier calls to finish."""

    def __init__(self, ask, rate, paths):
        self.visits, self._sent, self._stop = [], 0, threading.Event()
        self._thread = threading.Thread(target=self._run, args=(ask, rate, paths), daemon=True)
        self._thread.start()

    def _run(self, ask, rate, paths):
        chance, due = random.Random(SEED), time.monotonic()
        while self._sent < rate * SECONDS_MAX and not self._stop.wait(due - time.monotonic()):
            self._sent += 1
            threading.Thread(target=lambda path: self.visits.append(ask(path)), args=(chance.choice(paths),),
                             daemon=True).start()
            # Do not catch up after a delay, because the burst would overload the workers.
            due = max(due + 1 / rate, time.monotonic())

    def next(self, count):
        """Waits until at least `count` requests that were sent after this call have finished, and returns them."""
        begun, before = time.monotonic(), len(self.visits)

        def later():
            return [one for one in self.visits[before:] if one.sent >= begun]
        wait_until(lambda: len(later()) >= count, 90, f"{count} more requests", every=0.1)
        return later()

    def stop(self):
        self._stop.set()
        self._thread.join()

    def finish(self):
        """Stops sending, waits for the requests in flight, and returns the results of all requests."""
        self.stop()
        wait_until(lambda: len(self.visits) == self._sent, 60, "the last answers")
        return self.visits
