"""Clients of one backend that give up after a while, and need the whole answer."""
import collections
import contextlib
import random
import re
import socket
import threading
import time

from rig import SEED, wait_until

SECONDS_MAX = 300
Visit = collections.namedtuple("Visit", "sent seconds status worker cookie")  # The status is 0 without a whole answer.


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
    """A worker's name begins with its version."""
    return collections.Counter(one.worker.partition("-")[0] for one in visits)


def failed(visits):
    return [one for one in visits if one.status != 200]


class Visitors:
    """Calls `ask(path)` so many times a second, whatever becomes of the earlier calls."""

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
            due = max(due + 1 / rate, time.monotonic())  # A pause of the machine must not overload the workers.

    def next(self, count):
        """Waits for at least so many that are sent from now on, and returns them."""
        begun, before = time.monotonic(), len(self.visits)

        def later():
            return [one for one in self.visits[before:] if one.sent >= begun]
        wait_until(lambda: len(later()) >= count, 90, f"{count} more requests", every=0.1)
        return later()

    def stop(self):
        self._stop.set()
        self._thread.join()

    def finish(self):
        """All visits, including those that are in flight now."""
        self.stop()
        wait_until(lambda: len(self.visits) == self._sent, 60, "the last answers")
        return self.visits
