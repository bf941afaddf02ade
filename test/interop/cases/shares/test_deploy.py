"""Tests `shoal deploy` with real tasks, by checking the responses that clients get."""
import json
import os
import pathlib
import shlex
import signal
import subprocess

from rig import POOL, PROGRAMS, PYTHON, SHOAL, check, etcd, hold_true, http_get, merged, test, toml_text, wait_until
from rig.cli.commands import begin, end, run
from rig.clients import Traffic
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
                                env={**os.environ, "TMPDIR": self.scene.dir})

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


def with_old_task(scene, version):
    haproxy = scene.haproxy()
    service = Service(scene, scene.sidecar(haproxy), haproxy.http_port)
    old = service.task("old", version).start()
    run(service.sidecar, "wait --serving 1 --timeout 40s")
    return service, old


def check_answers(traffic, *names):
    found = {(status, name) for _, status, name in list(traffic.answers)}
    check(found == {(200, name) for name in names}, f"the clients have got {found}")


@test(seconds=150)
def test_deploy_resumes_after_ctrl_c_rolls_back_to_untagged_tasks_and_stops_them(scene):
    service, old = with_old_task(scene, None)
    traffic = Traffic(service.port, rate=20, seconds=150)
    deploying = service.begin("version=v2 --count 2", foreground(service.task("new", "v2")))
    run(service.sidecar, "wait --tag version=v2 --serving 1 --timeout 40s")
    os.killpg(deploying.pid, signal.SIGINT)
    end(deploying, 130, ["keeps running"])
    check_answers(traffic, "old")

    service.deploy("version=v2 --keep-old", ["false"], says=["the command is not run"])
    service.check_serves("new")
    service.deploy("--rollback")
    service.deploy("--rollback", code=1, says=["rolled back already"])
    service.check_serves("old")

    last = [json.loads(line) for line in service.deploy("version=v2 -o json").splitlines()][-1]
    check((last["event"], last["result"], last["serving"]) == ("end", "done", ["version=v2"]), f"{last}")
    check(old.wait(10) == 0, "the old task has not stopped well")
    service.deploy("--rollback", code=1, says=["has no healthy task"])
    check_answers(traffic, "old", "new")


@test(seconds=150)
def test_deploy_from_outside_says_why_a_version_fails_and_the_mended_one_replaces_the_old(scene):
    service, old = with_old_task(scene, "v1")
    service.way = ["--join", service.sidecar.gossip]
    traffic = Traffic(service.port, rate=20, seconds=150)
    service.deploy("version=v2", ["/bin/sh", "-c", "echo no $DEPLOY_VERSION; exit 7"], 1, ["no v2", "status 7"])
    check(not list(pathlib.Path(scene.dir).glob("shoal-deploy-*")), "the command's output is left behind")
    progress = service.deploy("version=v2", ["/bin/sh", "-c", "echo bind: Address already in use; exit 7"], 1,
                              ["status 7", f"`shoal renew --backend {POOL}`"])
    check("status 7" not in progress, f"stdout repeats the failure: {progress}")
    missing = service.task("missing", "v3", more={"worker": {"command": ["/no/such/program"]}})
    service.deploy("version=v3", background(missing), 1, ["its worker could not be run (status 127)"])
    looping = service.task("looping", "v4", more=LOOPS)
    service.deploy("version=v4", foreground(looping), 1, ["its worker exited with status 3"])
    wait_until(lambda: not runs(looping), 10, "the end of the failed task")
    service.deploy("version=v5", background(service.task("new", "v5", more=EXITS)), 1,
                   ["its worker exited with status 3", "serving now: version=v1"])
    wait_until(lambda: not os.path.exists(scene.path("new.control")), 20, "the end of the failed task")
    check_answers(traffic, "old")

    service.deploy("version=v5", background(service.task("new", "v5")))
    check(old.wait(10) == 0, "the old task has not stopped well")
    check_answers(traffic, "old", "new")


@test(seconds=150)
def test_deploy_starts_a_first_version_takes_back_one_that_answers_500_and_judges_steps(scene):
    proxy = Proxy(scene)
    service = Service(scene, proxy, proxy.http_port, {"task": {"route": ["test"]}})
    first, bad, good = service.task("first", "v1"), service.task("bad", "v2", "status=500"), service.task("good", "v3")
    waiting = begin(proxy, "wait", "--backend", POOL, "--serving", "1")
    hold_true(lambda: waiting.poll() is None, 1, "shoal wait waits for the backend")
    service.deploy("version=v1", background(first))
    end(waiting)

    Traffic(service.port, rate=30, seconds=150)
    service.deploy("version=v2", background(bad), 1, ["switching back"])
    service.check_serves("first")
    wait_until(lambda: not runs(bad), 10, "the end of the failed task")

    service.deploy("version=v3 --steps 50 --hold 1s --min-requests 5 --keep-old", foreground(good),
                   says=["step 1 of 2: version=v3 gets 50% of the requests", "step 2 of 2"])
    service.check_serves("good")
    service.deploy("--rollback")
    service.deploy("--rollback", code=1, says=["version=v3 is rolled back already"])
    service.check_serves("first")
    run(good, "drain good --stop --wait")
    check(not runs(good), "drain --stop --wait has returned before the task's exit")


@test(seconds=120)
def test_deploy_with_etcd_alone_stops_the_tasks_on_its_host_and_names_the_others(scene):
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy()
    sidecar = scene.sidecar(haproxy, more=cluster.settings())
    service = Service(scene, sidecar, haproxy.http_port, cluster.settings(value="json"))
    near, far = findable(service.task("near", "v1")).start(wait=False), service.task("far", "v1").start()
    run(sidecar, "wait --serving 2 --timeout 40s")
    traffic = Traffic(service.port, rate=20, seconds=120)
    looping = findable(service.task("looping", "v2", more=LOOPS))
    service.deploy("version=v2", background(looping), 1, ["its worker exited with status 3"])
    service.deploy("version=v3 --count 1", background(service.task("new", "v3")), says=["until you stop them: far"])
    check(near.wait(10) == 0 and far.running(), "the wrong tasks were stopped")
    service.check_serves("new")
    check_answers(traffic, "near", "far", "new")
