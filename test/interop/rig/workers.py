"""Starts test tasks whose workers fail on demand or have several services."""
import json
import os

from rig import POOL, PROGRAMS, PYTHON, merged, wait_until
from rig.clients import Traffic

NAMES = ("t1", "t2", "t3", "t4")
EJECT = {"haproxy": {"eject": True}}
# These settings run health checks more often to keep tests short. The rise and fall counts keep their defaults.
QUICK = {"health_interval": "200ms", "health_timeout": "1s"}
SERVICES = [{"name": "http", "backend": [POOL, "mobile"]}, {"name": "admin", "backend": "admin"}]
POOLS = (POOL, "mobile", "admin")


class FailingBackend:
    def __init__(self, scene, haproxy=None, more=EJECT, names=NAMES, pool=POOL, task=None):
        self.scene, self.pool = scene, pool
        self.haproxy = haproxy or scene.haproxy()
        self.sidecar = scene.sidecar(self.haproxy, more=more)
        worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py")]
        self.tasks = {name: scene.task(self.sidecar, name, more=merged(
            {"task": {"backend": pool}, "worker": {"command": [*worker, name, scene.path(f"{name}.mode")]}}, task))
            for name in names}
        wait_until(lambda: self.serving() == len(names), 30, "all in rotation")

    def set(self, mode, *names):
        for name in names:
            with open(self.scene.path("mode"), "w", encoding="ascii") as f:
                f.write(str(mode))
            os.replace(f.name, self.scene.path(f"{name}.mode"))

    def serving(self):
        return sum(s.in_rotation for s in self.haproxy.servers(self.pool) or [])

    def wait_serving(self, count, timeout=15):
        wait_until(lambda: self.serving() == count, timeout, f"{count} in rotation", every=0.05)

    def traffic(self, **options):
        return Traffic(self.haproxy.tcp_ports.get(self.pool, self.haproxy.http_port), **options)

    def rows(self, asked=None):
        listed = json.loads((asked or self.sidecar).command("servers", "-o", "json"))
        return {row["node"]: row for row in listed["servers"]}


def write_status(scene, status, name="status"):
    """Atomically writes `status` to the file that controls a test worker's responses, and returns the file's path."""
    path = scene.path(name)
    with open(path + ".new", "w", encoding="ascii") as f:
        f.write(str(status))
    os.replace(path + ".new", path)
    return path


def task_of(scene, proxy, name, services=None, worker=("--further", 1), more=None, **options):
    settings = {"task": {"backend": None, "listen": None, "service": services or SERVICES}, **(more or {})}
    return scene.task(proxy, name, worker=worker, more=settings, **options)
