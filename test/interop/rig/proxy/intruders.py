"""Asks for protected pages without a password while a test changes the proxy and its tasks."""
import itertools
import threading
import time

from rig import check, wait_until


class Intruders:
    """Sends requests without a password to the URLs until finish() is called, on new and on kept connections."""

    def __init__(self, clients, *urls, threads=6):
        self._stop, self.statuses = threading.Event(), set()
        self._threads = [threading.Thread(target=self._run, args=(clients[n % len(clients)], urls, n >= threads / 2),
                                          daemon=True) for n in range(threads)]
        for thread in self._threads:
            thread.start()

    def _run(self, client, urls, keeps_connection):
        connection, end = None, time.monotonic() + 170
        for url in itertools.cycle(urls):
            if self._stop.wait(0.003) or time.monotonic() > end:
                return
            try:
                connection = (connection or client.connect(url.partition("/")[0])) if keeps_connection else None
                self.statuses.add(client.get(url, connection=connection).status)
            except Exception:  # The proxy may be down, and a closed connection raises several kinds of errors.
                connection = None

    def finish(self, *protected_tasks):
        """Stops, and checks that these tasks have received only requests with a password."""
        wait_until(lambda: 401 in self.statuses, 20, "a request to be refused")
        self._stop.set()
        for thread in self._threads:
            thread.join(40)
        for task in protected_tasks:
            leaked = [one for one in task.requests() if "authorization" not in one["headers"]]
            check(not leaked, f"{task.name} has received {len(leaked)} requests without a password: {leaked[:2]}")
