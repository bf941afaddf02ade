"""Provides a client that keeps the cookie of sticky sessions."""
import contextlib
import http.client
import threading

from rig import wait_until


class StickyClient:
    """Sends 20 requests a second during a `with` block, each with the latest cookie that it has got. If `first` names
    a worker, the client ignores cookies until that worker has answered."""

    def __init__(self, port, first=None):
        self._first = first
        self._port, self._cookie, self._stop = port, "", threading.Event()
        self._thread = threading.Thread(target=self._run)
        self.last = None  # This is the status and the worker's name from the latest response.

    def _run(self):
        while not self._stop.wait(0.05):
            with contextlib.suppress(OSError, http.client.HTTPException), \
                    contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._port, timeout=5)) as client:
                client.request("GET", "/", headers={"Host": "test", "Cookie": self._cookie})
                answer = client.getresponse()
                if self._cookie or self._first in (None, answer.getheader("x-worker")):
                    self._cookie = answer.getheader("set-cookie", "").partition(";")[0] or self._cookie
                self.last = answer.status, answer.getheader("x-worker")

    def wait_for(self, worker):
        wait_until(lambda: self.last == (200, worker), 10, f"an answer from {worker}")

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        self._thread.join()
