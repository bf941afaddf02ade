"""Simulates the users of a real application, and checks the responses that they get while it is being updated."""
import contextlib
import os
import time

from rig import accepts_tcp, check, wait_until
from rig.proxy.client import Answer, Client, RoutedLoad, Websocket

HOST = "app.localhost"


class EchoClient(Client):
    """Sends a random body with each POST and expects it echoed. `versions` records the version of each response."""

    def __init__(self, port):
        super().__init__(port)
        self.versions, self.longest_wait = [], 0.0

    def get(self, url, headers=(), method="GET", connection=None):
        sent, began = os.urandom(500).hex() if method == "POST" else "", time.monotonic()
        with contextlib.nullcontext(connection) if connection else contextlib.closing(self.connect(url)) as used:
            used.request(method, "/", sent or None, {"Content-Type": "text/plain"})
            answer = used.getresponse()
            body = answer.read().decode()
        self.longest_wait = max(self.longest_wait, time.monotonic() - began)
        worker = answer.getheader("x-worker") if (answer.status, body) == (200, sent) else None
        if worker:
            self.versions.append(worker.removeprefix("app-"))
        return Answer(f"{method} got {answer.status}", worker, answer.headers, body)


class Users:
    """Runs four clients that together send about 40 GETs and POSTs a second.

    The clients use both new and keep-alive connections, and never retry."""

    def __init__(self, scene, port):
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}") and Client(port).who(HOST) == "app-v1", 90,
                   "the first version's answer", every=0.2)
        self.scene, self.client, self.version = scene, EchoClient(port), "v1"
        self.load = RoutedLoad([self.client], {HOST: "app"}, seconds=900)
        self.load.wait(20)

    def open_websocket(self):
        websocket = Websocket(self.client, f"{HOST}/echo")
        websocket.check_echoes()
        return websocket

    @contextlib.contextmanager
    def _watching(self, what):
        """Keeps two WebSockets open during the `with` block, and then checks that only `self.version` responds."""
        websockets, began = [self.open_websocket(), self.open_websocket()], time.monotonic()
        self.client.longest_wait = 0.0
        yield websockets
        took = time.monotonic() - began
        found = {self.client.who(HOST) for _ in range(10)}
        self.load.wait(20)
        check(not self.load.faults, f"{what}: {len(self.load.faults)} requests failed: {self.load.faults[:8]}")
        check(found == {f"app-{self.version}"}, f"after {what}, the answers come from {found}")
        for websocket in [*websockets, self.open_websocket()]:
            websocket.close()
        self.scene.say(f"{what} took {took:.1f} s, and the slowest request {self.client.longest_wait:.1f} s")

    def expect_change(self, what, start, version, leave=False):
        """Checks that the command started by `start(version)` succeeds, and that no request fails.

        With `leave`, the WebSockets must still work when the new version first responds, and the users then close them.
        Without `leave`, the users keep them open until the command ends."""
        with self._watching(f"{what} to {version}") as websockets:
            command, self.version = start(version), version
            if leave:
                wait_until(lambda: self.client.versions[-1] == version or not command.running(), 90, f"{version}")
                for websocket in websockets:
                    websocket.check_echoes()
                    websocket.close()
            check(command.wait(180) == 0, f"{what} to {version} has failed: {command.log.text()}")

    def expect_refusal(self, what, start, version, saying=""):
        """Checks that the command started by `start(version)` fails without affecting any request or WebSocket."""
        with self._watching(f"{what} to {version}") as websockets:
            command = start(version)
            check(command.wait(120) == 1, f"{what} to {version} did not exit with 1: {command.log.text()}")
            check(saying in command.log.text(), f"{what} does not say {saying!r}: {command.log.text()}")
            for websocket in websockets:
                websocket.check_echoes()
        check(version not in self.client.versions, f"{version} has served")

    def finish(self):
        self.scene.say(f"{self.load.finish()} requests, none failed")
