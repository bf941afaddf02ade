"""Tests health.any_of, with which a task is healthy if any one of the listed backends has it in rotation.

The task is in a primary and a replica backend, and passes HAProxy's health check in only one of them at a time."""
import os

from rig import PROGRAMS, PYTHON, Failure, check, etcd, merged, test, wait_until
from rig.cli.doctor import of
from rig.haproxy.reloads import BY_HAND, ReloadedHAProxy
from rig.workers import write_status

BACKENDS = {"primary": 200, "replica": 500}  # Each backend's health check expects this HTTP status.


def passes(shoal, *words):
    try:
        shoal.command(*words)
    except Failure:
        return False
    return True


def start(scene, more=None):
    haproxy = ReloadedHAProxy(scene, BY_HAND[-1], extra_backends="".join(
        f"\nbackend {name} from shoal-http\n    option httpchk GET /\n    http-check expect status {status}\n"
        for name, status in BACKENDS.items())).start()
    proxy = scene.sidecar(haproxy, more=merged({"haproxy": {"server_options": "check inter 300ms rise 1"}}, more))

    def task(name, **health):
        worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), name, scene.path(f"{name}.mode")]
        return scene.task(proxy, name, more=merged({
            "task": {"backend": None, "listen": None, "service": [{"name": "sql", "backend": list(BACKENDS)}]},
            "worker": {"command": worker}, "health": health}, more))
    return haproxy, proxy, task


def wait_states(proxy, **states):
    wait_until(lambda: {row["pool"]: row["state"] for row in proxy.get("/v1/servers")["servers"]} == states, 20,
               f"{states}", every=0.1)


@test(seconds=90)
def test_any_of_its_backends_is_enough_for_a_task_that_says_so(scene):
    _, proxy, task = start(scene)
    db = task("db", any_of=list(BACKENDS))
    for percent, admits, rejects in ((0, "primary", "replica"), (100, "replica", "primary")):
        write_status(scene, percent, "db.mode")
        wait_states(proxy, **{admits: "serving", rejects: "standby"})
        wait_until(lambda: passes(db, "health", "--ready") and passes(db, "health") and not of(db), 20, "db is well")
        check("health check" not in str(of(proxy)), f"the sidecar is alarmed: {of(proxy)}")
        db.command("wait", "--serving", "1")
        check(not passes(db, "wait", "--serving", "1", "--backend", rejects, "--timeout", "1s"), f"it is in {rejects}")
    write_status(scene, "reset", "db.mode")
    wait_states(proxy, primary="waiting", replica="waiting")
    check(not passes(db, "health", "--ready"), "ready, although no backend has admitted it")

    strict = task("strict")
    wait_until(lambda: "set health.any_of" in str(of(strict)), 20, "the setting is advised", every=0.2)
    check(not passes(strict, "health"), "healthy without the setting")


@test(seconds=90, home="long-variations")
def test_any_of_holds_through_etcd_and_after_a_reload(scene):
    haproxy, proxy, task = start(scene, etcd.Cluster(scene).settings(value="json"))
    task("db", any_of=list(BACKENDS))
    wait_states(proxy, primary="serving", replica="standby")
    haproxy.reload()
    write_status(scene, 100, "db.mode")
    wait_states(proxy, primary="standby", replica="serving")
