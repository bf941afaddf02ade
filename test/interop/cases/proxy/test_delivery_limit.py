"""Tests how often `shoal proxy` delivers a request whose worker does not answer, and what the client then gets."""
import asyncio
import contextlib
import select
import socket

from rig import check, free_port, test, wait_until
from rig.haproxy.endings import END_STREAM, PREFACE, SETTINGS, Exchange, frame, headers_frame, play
from rig.proxy.proxy import Proxy, routed_task

# Each row has the method, the worker's script for each delivery, and the status that the client must get. The number of
# scripts is the number of deliveries. The route's timeout ends a script that sends nothing.
CASES = [("POST", "200", "200"), ("POST", "103 200", "200"), ("POST", "close", "502"), ("POST", "reset", "502"),
         ("POST", "garbage close", "502"), ("POST", "", "504"),
         ("GET", "close, 200", "200"), ("GET", "reset, 200", "200"), ("GET", "close, close", "502"),
         ("GET", "reset, reset", "502"), ("GET", "close,", "504")]
ROUNDS = 5


async def next_part(reader):
    """Returns no bytes if the connection has ended, or has been silent for much longer than the route's timeout."""
    with contextlib.suppress(asyncio.TimeoutError, ConnectionError):
        return await asyncio.wait_for(reader.read(4096), 12)
    return b""


class DelayedExchange(Exchange):
    delay = 0.0  # The worker waits for so many seconds before each script.

    async def play_worker(self, writer, is_h2):
        if self.delay:
            await asyncio.sleep(self.delay)
        await super().play_worker(writer, is_h2)


class Delivery(DelayedExchange):
    """A request that is either the first of its connection, or follows one that has been answered. HAProxy by itself
    would close the connection in the second case, and a browser would then send even a POST again."""

    def __init__(self, port, method, worker, is_first):
        super().__init__(port, worker if is_first else f"200, {worker}", "head" if is_first else "head again head")
        self.method = method

    def request(self, number):
        return f"{self.method} /exchange/{number}/ HTTP/1.1\r\nHost: test\r\nContent-Length: 0\r\n\r\n".encode()

    async def read(self, reader, to_the_end):
        while not self.received.endswith((b"body", b"\n")) or self.client_saw() in ("-", "103"):
            if not (part := await next_part(reader)):
                return
            self.received += part


class Http2Delivery(DelayedExchange):
    def __init__(self, port, method, worker):
        super().__init__(port, worker, "head")
        self.method = method

    def request(self, number):
        return PREFACE + frame(SETTINGS, stream=0) + headers_frame(END_STREAM, method=self.method, scheme="http",
                                                                   authority="test", path=f"/exchange/{number}/")

    def client_saw(self):
        """Tells the statuses apart by their bodies, because the headers are compressed."""
        bodies = {b"did not answer": "502", b"502 Bad": "502", b"504 Gateway": "504", b"body": "200"}
        return next((status for text, status in bodies.items() if text in self.received), "-")

    async def read(self, reader, to_the_end):
        while self.client_saw() == "-" and (part := await next_part(reader)):
            self.received += part


@test(seconds=90)
def test_a_post_reaches_one_worker_and_a_get_two_and_the_client_always_gets_a_status(scene):
    # Failures must not take the only server out of rotation.
    proxy = Proxy(scene, more={"haproxy": {"server_options": "check inter 1s"}})
    listener = socket.create_server(("127.0.0.1", free_port()), backlog=1024)
    task = routed_task(scene, proxy, "web", "test", attach=str(listener.getsockname()[1]), listen=None,
                       route_option=["timeout=4s"], more={"worker": {"command": None}})

    def serves():
        # The task's ready check waits for the worker to accept its connection.
        while select.select([listener], [], [], 0)[0]:
            listener.accept()[0].close()
        return proxy.server_row(task).get("state") == "serving"
    wait_until(serves, 30, "the task to serve")
    if "Version: 2." in proxy.tell("show info"):
        DelayedExchange.delay = 0.3  # The manual states that this version can miss a reset that comes at once.
    rows = [(f"{method} `{worker}` {kind}", status, delivery) for method, worker, status in CASES * ROUNDS
            for kind, delivery in (("first", Delivery(proxy.http_port, method, worker, is_first=True)),
                                   ("later", Delivery(proxy.http_port, method, worker, is_first=False)),
                                   ("HTTP/2", Http2Delivery(proxy.http_port, method, worker)))]
    asyncio.run(play([listener], [delivery for _, _, delivery in rows], lambda: None))
    wrong = {f"{name}: {delivery.client_saw()} after {delivery.attempts} deliveries" for name, status, delivery in rows
             if (delivery.client_saw().rstrip("."), delivery.attempts) != (status, len(delivery.worker))}
    check(not wrong, "\n".join(sorted(wrong)))
