"""Tests what a rejected renewal leaves behind, and that `shoal renew` says what it has not applied or tested."""
import json
import os
import pathlib
import signal

from rig import POOL, check, children_of, etcd, hold_true, merged, test, toml_text, wait_until
from rig.cli.commands import ask, begin, end, run
from rig.probation import SHORT, Site, await_probation, reload

REJECTED = "a restart would run the rejected program"
UNTESTED = "no request has tested the new worker"


def change(task, more):
    pathlib.Path(task.config).write_text(toml_text(merged(task.settings, more)), encoding="utf-8")


def release(scene, version, plan):
    """Makes a directory with a plan, and returns the settings that run it. The health check records what it sees."""
    os.makedirs(scene.path(version), exist_ok=True)
    pathlib.Path(scene.path(version), "plan").write_text(f'{{"version": "{version}"{plan}}}', encoding="utf-8")
    return {"worker": {"dir": scene.path(version), "env": {"RELEASE": version}}}


def task_with_releases(site, **worker):
    scene = site.scene
    pathlib.Path(scene.path("checked")).touch()
    record = ["sh", "-c", f"echo $RELEASE $(basename $(pwd -P)) >{scene.path('checked')}"]
    task = site.task("a", merged(release(scene, "v1", ""), {"worker": {
        "restart": "always", "health": "command", "health_command": record, "health_interval": "200ms", **worker}}))
    task.settings["worker"]["command"][-1] = "plan"
    change(task, {})
    return site.proxy.wait_serving(task.start())


def workers_of(task, field):
    return [row[field] for row in json.loads(task.command("status", "-o", "json"))["task"]["workers"]]


def check_restarts_as(site, task, version):
    checked = pathlib.Path(site.scene.path("checked"))
    wait_until(lambda: checked.read_text(encoding="utf-8").split() == [version] * 2, 10, f"a check of {version}")

    def workers():
        return workers_of(task, "pid")
    wait_until(lambda: len(workers()) == 1, 30, "a single worker")
    old, = workers()
    os.kill(old, signal.SIGKILL)
    wait_until(lambda: workers() not in ([], [old]), 20, "a restart")
    environment = pathlib.Path(f"/proc/{workers()[0]}/environ").read_bytes()
    check(f"RELEASE={version}\0".encode() in environment, f"the worker's environment is {environment}")
    site.expect(f"a {version}")


@test(seconds=90)
def test_a_rejected_reload_leaves_the_workers_settings_as_they_were(scene):
    site = Site(scene, "", SHORT)
    task = task_with_releases(site)
    with site.traffic():
        change(task, release(scene, "v2", ', "status": 500'))
        end(reload(task), 1, ["still serving", "undone the changes to worker.dir, worker.env"])
    check_restarts_as(site, task, "v1")
    for command in ("status", "doctor"):
        check(REJECTED in ask(task, command)[1], f"{command} says: {ask(task, command)[1]}")
    first = reload(task)
    await_probation(first, "a")
    check(workers_of(task, "state") == ["running", "serving"], "the old worker is not shown as running")
    change(task, release(scene, "v3", ""))
    second = reload(task)
    with site.traffic():
        end(first, 1)
        end(second, says=["a: renewed; changes in force: worker.dir, worker.env\n"])
    check_restarts_as(site, task, "v3")
    check(REJECTED not in ask(task, "status")[1] + ask(task, "doctor")[1], "the failure is still shown")


@test(seconds=60)
def test_a_rejected_sighup_without_a_probation_leaves_the_workers_settings_as_they_were(scene):
    site = Site(scene, "", {"worker": {"probation": "0s", "socket": "pass"}})
    task = task_with_releases(site)
    change(task, release(scene, "v2", ", no JSON"))
    task.signal(signal.SIGHUP)
    task.log.wait_for("renewal given up", 20)
    check_restarts_as(site, task, "v1")
    check(REJECTED in ask(task, "status")[1], "the failure is not shown")


@test(seconds=60)
def test_a_rejected_reload_that_stopped_first_starts_the_worker_with_its_settings_as_they_were(scene):
    site = Site(scene, "", SHORT)
    task = task_with_releases(site, renewal="stop-first")
    change(task, release(scene, "v2", ", no JSON"))
    end(reload(task), 1, ["undone the changes to worker.dir"])
    site.expect("a v1")


@test(seconds=90)
def test_a_renewal_that_no_request_has_tested_says_so(scene):
    site = Site(scene, "ab", {"worker": {"probation": "2s"}})
    with site.traffic():
        out = run(site.proxy, "renew a", says=["a: renewed\n"])
        check("waiting for an earlier worker" not in out, f"there is no earlier worker: {out}")
        run(site.proxy, "drain a --wait")
        run(site.proxy, "renew a", says=[f"a: renewed; an operator keeps it out of rotation; {UNTESTED}"])
        run(site.proxy, f"maint --backend {POOL}")
        run(site.proxy, "renew b", says=["is in maintenance, which leaves the renewal", f"b: renewed; {UNTESTED}"])


@test(seconds=90)
def test_the_errors_of_a_rejected_worker_on_the_same_socket_do_not_excuse_the_next_one(scene):
    site = Site(scene, "a", {"worker": {"socket": "pass", "probation": "5s"}})
    site.install("v2", status=500)
    for _ in range(3):
        command = begin(site.proxy, "renew", "a")
        await_probation(command, "a")
        with site.traffic():
            end(command, 1, ["fails most of its requests", "still serving"])


def site_with_one_slot(scene, socket, store=None):
    scene.has_probation = True
    haproxy = scene.haproxy(slots=1)
    sidecar = scene.sidecar(haproxy, more=merged({"haproxy": {"method": "slots"}}, store and store.settings()))
    site = Site(scene, "", merged(SHORT, store and store.settings(value="json")), proxy=sidecar)
    task = site.task("a", {"worker": {"socket": socket, "on_hup": "renew"}}).start()
    wait_until(lambda: '"serving"' in ask(sidecar, "servers", "-o", "json")[1], 30, "the task's server")
    return sidecar, task


@test(seconds=60)
def test_without_a_spare_slot_a_renewal_shares_the_socket(scene):
    sidecar, _ = site_with_one_slot(scene, "auto")
    run(sidecar, "renew a", says=["a: renewed"])


@test(seconds=60)
def test_without_a_spare_slot_in_etcd_a_renewal_on_a_new_port_is_refused(scene):
    _, task = site_with_one_slot(scene, "reserve", etcd.Cluster(scene))
    run(task, "renew", 1, ["a cannot be renewed: all slots", "nothing was changed"])


@test(seconds=90)
def test_without_a_spare_slot_a_renewal_on_a_new_port_is_refused_and_the_worker_is_not_blamed(scene):
    sidecar, task = site_with_one_slot(scene, "reserve")
    workers = children_of(task.pid)
    for command in (begin(sidecar, "renew", "a"), reload(task)):
        end(command, 1, ["a cannot be renewed: all slots", "server-template", "nothing was changed"])
    hold_true(lambda: children_of(task.pid) == workers, 0.5, "that no worker starts")
    task.signal(signal.SIGHUP)
    task.log.wait_for("a HAProxy has not moved to the new port", 50)
    check("slots of the backend" in ask(task, "status")[1], "the status lacks the reason")


@test(seconds=90)
def test_one_spare_slot_suffices_to_renew_all_tasks(scene):
    scene.has_probation = True
    sidecar = scene.sidecar(scene.haproxy(slots=3), more={"haproxy": {"method": "slots"}})
    site = Site(scene, "", {"worker": {"probation": "1s"}}, proxy=sidecar)
    for name in "ab":
        site.task(name).start()
    wait_until(lambda: ask(sidecar, "servers", "-o", "json")[1].count('"serving"') == 2, 30, "two servers")
    run(sidecar, "renew a b", says=["a: renewed", "b: renewed"])
