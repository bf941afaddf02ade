"""Sends the requests of the pair tests, and records which workers received and answered each request."""
import contextlib
import dataclasses
import itertools
import pathlib
import re
import socket
import sys
import threading
import time

PAUSE_SECONDS = 0.02


@dataclasses.dataclass
class Request:
    sent: float
    bound_to: str | None = None  # The task whose sticky cookie the request carried.
    status: int = 0
    answered_by: str | None = None
    received_by: list = dataclasses.field(default_factory=list)  # A retried request can reach several workers.


def get(port, path, header="Accept: */*"):
    """Sends a GET and returns (status, worker name, cookie). A missing status is 0, and other missing values are
    None."""
    # This event tells runner/verdict.py never to retry the test, because a retry could hide a lost request.
    sys.audit("shoal.request")
    text = ""
    with contextlib.suppress(OSError), socket.socket() as s, s.makefile("rb") as answer:
        s.settimeout(20)
        s.connect(("127.0.0.1", port))
        s.sendall(f"GET {path} HTTP/1.0\r\n{header}\r\n\r\n".encode())
        text = answer.read().decode()
    worker, cookie = (re.search(rf"{name}: ([^;\s]+)", text) for name in ("x-worker", "set-cookie"))
    return int(text[9:12] or 0), worker and worker[1], cookie and cookie[1]


class Ledger:
    """Sends and records requests, one at a time. The tests count their deadlines in requests instead of seconds, so a
    busy machine, which sends more slowly, gets more time."""

    def __init__(self, path):
        self.path, self.requests = path, []
        pathlib.Path(path).touch()

    @contextlib.contextmanager
    def load(self, port, cookies):
        """Sends requests in the background during the `with` block. `cookies` maps task names to their sticky cookies.
        Unless it is empty, requests alternate between having no sticky cookie and having the next of these cookies."""
        stop = threading.Event()
        thread = threading.Thread(target=self._send, args=(port, cookies, stop), daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    def _send(self, port, cookies, stop):
        clients = itertools.cycle([client for name in cookies for client in (None, name)] or [None])
        with open(self.path, encoding="ascii") as receipts:
            while not stop.wait(PAUSE_SECONDS):
                request, number = Request(time.monotonic(), next(clients)), len(self.requests)
                cookie = cookies.get(request.bound_to, "none=1")
                request.status, request.answered_by, _ = get(port, f"/request/{number}", f"Cookie: {cookie}")
                for received, worker in map(str.split, receipts.readlines()):
                    (request if int(received) == number else self.requests[int(received)]).received_by.append(worker)
                self.requests.append(request)
