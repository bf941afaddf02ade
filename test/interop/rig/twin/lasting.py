"""Keeps WebSockets, requests in flight and idle keep-alive connections open across events such as drains and reloads.

The twin test checks that they survive equally well on two HAProxies ("sides"), of which one has static servers and the
other is managed by shoal."""
import contextlib
import select
import threading

from rig import wait_until
from rig.twin.observations import KEYS, Client, new_key

UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
           "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}
PING = b"\x89\x80\0\0\0\0"
IDLE_CLIENTS = 4


class Websocket:
    """A WebSocket through HAProxy. `worker` names the worker that accepted it, or is None if the upgrade failed."""

    def __init__(self, side):
        self._client = Client(side, new_key())
        self._client.send("echo", headers=UPGRADE)
        self.worker = None
        # The test workers do not support WebSockets over HTTP/2. HAProxy 3.0 then closes the connection, whereas other
        # versions return an error status.
        with contextlib.suppress(*([ConnectionError] if "h2" in side.example.server else [])):
            response = self._client.http.getresponse()
            self.worker = response.getheader("x-worker") if response.status == 101 else None

    def works(self):
        with contextlib.suppress(OSError):
            self._client.http.sock.sendall(PING)
            return self._client.http.sock.recv(len(PING)) == PING
        return False

    def close(self):
        self._client.http.close()


class Post:
    """A request that the worker does not answer until `close`. It is a POST so that no retry can hide its failure."""

    def __init__(self, side):
        key, self._outcome = new_key(), None
        self._client, self._gate = Client(side, key), threading.Event()
        side.farm.gates[f"k{key}"], runs = self._gate, side.farm.runs[f"p{key}"]
        self._client.send("hold", "POST", f"p{key}")
        wait_until(lambda: runs or select.select([self._client.http.sock], [], [], 0)[0], 30, "a POST to arrive", 0.002)
        self.worker = runs[0] if runs else None

    def works(self):
        self.close()
        return self._outcome == self.worker

    def close(self):
        if not self._gate.is_set():
            self._gate.set()
            with self._client:
                self._outcome = self._client.read().outcome


def one_for_each(kind, side, workers):
    found = {}
    for _ in range(KEYS):
        if len(found) == len(workers):
            break
        connection = kind(side)
        if connection.worker not in workers or found.setdefault(connection.worker, connection) is not connection:
            connection.close()
        if not connection.worker:
            break
    return list(found.values())


class Streams:
    """Tracks the open WebSockets and the requests in flight on one HAProxy."""

    def __init__(self, side):
        self.side, self._open, self._cut = side, [], []

    def renew_websockets(self, workers):
        """Closes all connections and opens a new WebSocket to each of `workers`.

        An open WebSocket keeps its HAProxy process alive after a reload. If earlier WebSockets stayed open, old
        processes would pile up, and the sidecar tracks at most four of them."""
        self.finish(self.side.farm.workers)
        if not self.side.example.counts_connections:
            self._open = one_for_each(Websocket, self.side, workers)

    def begin_request(self, worker):
        """Tries to leave a POST in flight at the worker, and returns true on success. It does nothing with HTTP/2,
        where a waiting request would block the others on the test worker's connection."""
        posts = [] if "h2" in self.side.example.server else one_for_each(Post, self.side, {worker})
        self._open += posts
        return bool(posts)

    def finish(self, workers):
        for connection in [one for one in self._open if one.worker in workers]:
            if not connection.works():
                self._cut.append(connection)
            connection.close()
            self._open.remove(connection)

    def observe(self):
        """Returns the workers whose WebSockets or requests were broken since the previous call."""
        self.finish({one.worker for one in self._open if not one.works()})
        cut, self._cut = self._cut, []
        return {f"{what} that were cut": {one.worker for one in cut if isinstance(one, kind)}
                for what, kind in (("websockets", Websocket), ("requests", Post))}


def idle_clients(side, bound):
    """Returns keep-alive clients that have each completed one request. They include a sticky client for each (key,
    cookie) in `bound`. The list is empty in TCP mode, where a connection is tied to its worker as a WebSocket is."""
    if side.example.mode != "http":
        return []
    clients = [Client(side, *client) for client in bound] + [Client(side) for _ in range(IDLE_CLIENTS)]
    for client in clients:
        client.ask()
    return clients
