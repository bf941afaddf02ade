"""Runs a site whose workers are probation_worker.py, for tests of renewals with a probation."""
import json
import os
import pathlib
import subprocess

from rig import POOL, PROGRAMS, PYTHON, SHOAL, check, http_get, merged, wait_until
from rig.clients import Traffic
from rig.etcd import Cluster
from rig.proxy.proxy import Proxy

SHORT = {"worker": {"probation": "3s"}}


class Site:
    """Runs `shoal proxy` and tasks that serve v1. The probation is shoal's default, unless `more` sets it."""

    def __init__(self, scene, names, more=None, by_etcd=False, proxy=None):
        scene.has_probation = True
        etcd = Cluster(scene) if by_etcd else None
        self.scene = scene
        self.proxy = proxy or Proxy(scene, more=merged({"haproxy": {"backend": POOL}}, etcd and etcd.settings()))
        self._more = merged(more or {}, etcd and etcd.settings(value="json"))
        self._seeds = () if by_etcd else self.proxy
        self.install("v1")
        self.tasks = [self.proxy.wait_serving(self.task(name).start()) for name in names]

    def task(self, name, more=None):
        command = [PYTHON, os.path.join(PROGRAMS, "probation_worker.py"), name, self.scene.path("plan")]
        own = {"worker": {"command": command, "socket": "reserve", "log": "wrap"}, "log": {"level": "info"}}
        settings = merged(merged(own, self._more), more)
        # An older shoal ignores an unknown variable, but refuses an unknown key in its file.
        env = {"SHOAL_WORKER_PROBATION": settings["worker"].pop("probation", ""),
               "XDG_CACHE_HOME": self.scene.path(f"{name}.cache")}
        return self.scene.task(self._seeds, name, more=settings, start=False, env=env)

    def install(self, version, **plan):
        pathlib.Path(self.scene.path("plan")).write_text(json.dumps({"version": version, **plan}), encoding="utf-8")

    def traffic(self, **options):
        return Traffic(self.proxy.http_port, **{"rate": 20, "seconds": 120, **options})

    def serving(self):
        return {http_get(self.proxy.http_port)[1].get("x-worker") for _ in range(15)}

    def expect(self, *workers):
        wait_until(lambda: self.serving() == set(workers), 10, f"answers from {workers} alone")


def reload(task):
    return subprocess.Popen([SHOAL, "renew", "--reload", str(task.pid)], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                            text=True)


def await_probation(command, task):
    check(any(line == f"{task}: the new worker is on probation\n" for line in command.stdout), "there is no probation")
