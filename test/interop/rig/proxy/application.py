"""Runs an application behind `shoal proxy`, and lets a test install new versions of it. The worker exits immediately on
SIGTERM, so any request that shoal has not drained fails."""
import pathlib

from rig import PYTHON, WORKER, merged
from rig.etcd import Cluster
from rig.proxy.client import RoutedLoad, Websocket
from rig.proxy.proxy import Proxy, routed_task

HOST = "app.test"
ON_PORT = "--bind reuse --listen-elsewhere $PORT"


class Application:
    def __init__(self, scene, words="", by_etcd=False, budget="12s", **worker):
        """Starts the proxy, a task and a load generator. `words` are arguments for worker.py, and `worker` has extra
        settings for the [worker] table. `budget` is the task's drain_timeout. Requests in flight have at least 60% of
        that time to finish before the worker gets SIGTERM."""
        self._scene, self._words, self._budget = scene, f"--die-on-term {words}", budget
        self._script = pathlib.Path(scene.path("app.sh"))
        etcd = Cluster(scene) if by_etcd else None
        self.proxy = Proxy(scene, more=etcd and etcd.settings())
        self._settings = merged({"worker": {"command": ["/bin/sh", str(self._script)], **worker}},
                                etcd and etcd.settings(value="json"))
        self._seeds = [] if by_etcd else [self.proxy]
        self.install("v1")
        self.task = self.add_task("first")
        self.load = RoutedLoad([self.proxy.client], {f"{HOST}/slow?ms=30": "app"}, threads=2)

    def install(self, version, words="", before=""):
        """Rewrites the worker's start script to run `version`. `before` is a shell command that the script runs
        first."""
        self._script.write_text(f"{before}\nexec {PYTHON} {WORKER} --name app-{version} {self._words} {words}\n")

    def add_task(self, name):
        return self.proxy.wait_serving(
            routed_task(self._scene, self._seeds, name, HOST, more=self._settings, drain_timeout=self._budget))

    def websocket(self):
        return Websocket(self.proxy.client, HOST)

    def versions(self):
        """Returns the versions that answer ten requests."""
        return {str(self.proxy.client.who(HOST)).removeprefix("app-") for _ in range(10)}
