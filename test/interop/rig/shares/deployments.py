"""Creates the tasks of a service's versions, and runs `shoal deploy` for them."""
import os
import pathlib
import shlex
import subprocess

from rig import POOL, PROGRAMS, PYTHON, SHOAL, check, etcd, http_get, merged, own_run_directory, toml_text
from rig.cli.commands import end, run
from rig.proxy.proxy import Proxy

EXITS = {"worker": {"command": ["/bin/sh", "-c", "exit 3"]}}
LOOPS = merged(EXITS, {"worker": {"restart": "always"}})


class Service:
    """Creates and deploys the tasks of one backend. Each worker puts its task's name in its responses."""

    def __init__(self, scene, sidecar, port, settings=None):
        self.scene, self.sidecar, self.port, self.settings = scene, sidecar, port, settings or {}
        self.way = ["--control-socket", sidecar.control_socket]

    def task(self, name, version, mode="", more=None):
        """Returns a task that has not been started. `mode` sets how release_worker.py responds, as in "status=500"."""
        path = pathlib.Path(self.scene.path(f"{name}.mode"))
        path.write_text(mode, encoding="ascii")
        own = {"worker": {"command": [PYTHON, os.path.join(PROGRAMS, "release_worker.py"), name, str(path)]},
               "log": {"level": "warn"}, **({"node.tags": {"version": version}} if version else {}), **self.settings}
        return self.scene.task(self.sidecar if self.sidecar.gossips else (), name, more=merged(own, more), start=False)

    def begin(self, line, command=()):
        argv = [SHOAL, "deploy", POOL, *line.split(), *self.way, *(["--", *command] if command else [])]
        return subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True,
                                env={**os.environ, **self.scene.probation_variable(), "TMPDIR": self.scene.dir})

    def deploy(self, line, command=(), code=0, says=()):
        return end(self.begin(line, command), code, says)

    def check_serves(self, *names):
        found = {http_get(self.port, "/")[1].get("x-worker") for _ in range(6)}
        check(found <= set(names), f"{found} serve instead of {names}")


def foreground(task):
    return [SHOAL, "-c", task.config]


def background(*tasks):
    return ["/bin/sh", "-c", " ".join(f"{shlex.join(foreground(task))} &" for task in tasks)]


def findable(task):
    """Moves the task's control socket to the default directory, where `shoal deploy` looks for local tasks."""
    del task.settings["control"]
    pathlib.Path(task.config).write_text(toml_text(task.settings), encoding="utf-8")
    return task


def runs(task):
    return os.path.exists(task.control_socket)


def behind_a_proxy(scene):
    proxy = Proxy(scene)
    return Service(scene, proxy, proxy.http_port, {"task": {"route": ["test"]}})


def with_etcd_alone(scene, **settings):
    own_run_directory()
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy()
    sidecar = scene.sidecar(haproxy, more=cluster.settings(**settings))
    return Service(scene, sidecar, haproxy.http_port, cluster.settings(value="json", **settings))


def with_old_task(scene, version, more=None):
    haproxy = scene.haproxy()
    service = Service(scene, scene.sidecar(haproxy, more=more), haproxy.http_port)
    old = service.task("old", version).start()
    run(service.sidecar, "wait --serving 1 --timeout 40s")
    return service, old


def check_answers(traffic, *names):
    found = {(status, name) for _, status, name in list(traffic.answers)}
    check(found == {(200, name) for name in names}, f"the clients have got {found}")
