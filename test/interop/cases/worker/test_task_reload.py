"""Tests that a service manager's reload gives the new worker the changed variables and command, or changes nothing."""
import os
import pathlib
import signal

from rig import PROGRAMS, PYTHON, WORKER, check, hold_true, merged, test
from rig.cli.commands import end, run
from rig.probation import SHORT, Site, await_probation
from rig.releases import Releases, crash
from rig.unit_reload import INVOCATION, begin_reload, reload_unit, rewrite, serving_pid, variables_of_worker

QUICK = {"worker": {"probation": "0s"}}


def unit_task(site, more=None, name="a", **variables):
    task = site.task(name, more)
    task.env.update(INVOCATION, **variables)
    return site.proxy.wait_serving(task.start())


def check_variables(task, **wanted):
    found = variables_of_worker(task)
    wrong = {name: found.get(name, "")[:50] for name, value in wanted.items() if found.get(name) != value}
    check(not wrong, f"the worker has {wrong}")


@test(seconds=60)
def test_a_reload_gives_the_new_worker_the_variables_of_the_unit(scene):
    site = Site(scene, "", QUICK)
    task = unit_task(site, {"worker": {"restart": "always", "env_reload": "replace", "env": {"MODE": "a"}}},
                     SECRET="old", DROPPED="1")
    many = {f"VALUE_{number}": "ü 'x'\n=$y\\" * 2000 for number in range(20)}
    with site.traffic():
        said = reload_unit(task, says=["the unit's variables (without DROPPED)", "overrides the unit's MODE"],
                           SECRET="hunter2", DROPPED=None, MODE="b", **many)
    check_variables(task, SECRET="hunter2", MODE="a", DROPPED=None, MAINPID=None, **many)
    check("hunter2" not in said + pathlib.Path(task.log.path).read_text(encoding="utf-8"), "the secret is printed")
    crash(task)
    check_variables(task, SECRET="hunter2")
    run(site.proxy, "renew a")
    check_variables(task, SECRET="hunter2")
    for stranger in ({"INVOCATION_ID": "of another unit"}, {"MAINPID": None}):
        reload_unit(task, SECRET="of a stranger", **stranger)
        check_variables(task, SECRET="hunter2")


@test(seconds=60)
def test_a_reload_keeps_the_variables_that_a_wrapper_has_given_the_task(scene):
    task = unit_task(Site(scene, "", QUICK), OF_WRAPPER="1")
    reload_unit(task, says=["the task keeps OF_WRAPPER"], OF_WRAPPER=None, OF_UNIT="1")
    check_variables(task, OF_WRAPPER="1", OF_UNIT="1")
    reload_unit(task, OF_WRAPPER=None)
    check_variables(task, OF_WRAPPER="1", OF_UNIT=None)


@test(seconds=60)
def test_a_rejected_reload_takes_back_the_variables_and_the_command(scene):
    site = Site(scene, "", SHORT)
    task = unit_task(site, {"worker": {"restart": "always"}}, SECRET="old")
    bad = pathlib.Path(scene.path("bad"))
    bad.write_text('{"version": "v2", "status": 500}', encoding="utf-8")
    rewrite(task, {"worker": {"command": [*task.settings["worker"]["command"][:-1], str(bad)]}})
    with site.traffic():
        reload_unit(task, 1, ["still serving", "has undone the changes to", "worker.command", "the unit's variables"],
                    SECRET="new")
    crash(task)
    site.expect("a v1")
    check_variables(task, SECRET="old")


@test(seconds=120)
def test_a_reload_changes_the_command_to_a_server_that_gets_its_port_in_another_way(scene):
    site = Site(scene, "", {"worker": {"probation": "1s", "socket": "auto"}})
    commands = {"passed": ["--name", "passed"], "bound": ["--name", "bound", "--bind", "reuse", "--log=/dev/null"]}
    for renewal in ("auto", "stop-first"):
        task = unit_task(site, {"worker": {"renewal": renewal}})
        with site.traffic() as traffic:
            for name in ("bound", "passed", "bound"):
                env = {"BINDS": "{port}"} if name == "bound" else {}
                rewrite(task, {"worker": {"command": [PYTHON, WORKER, *commands[name]], "env": env}})
                reload_unit(task, says=["changes in force:", "worker.command"])
                site.expect(name)
        check(not traffic.failed(), f"these requests have failed: {traffic.failed()[:5]}")
        task.stop()


@test(seconds=60)
def test_a_reload_that_cannot_apply_everything_changes_nothing(scene):
    site = Site(scene, "", QUICK)
    task = unit_task(site, SECRET="old")
    worker = serving_pid(task)
    for more, key in (({"task": {"backend": "other"}}, "task.backend"), ({"task": {"listen": "8123"}}, "task.listen"),
                      ({"task": {"service": ["admin=127.0.0.1:0"]}}, "task.service"),
                      ({"worker": {"probation": "soon"}}, "worker.probation"), ({"worker": {"comand": "x"}}, "comand")):
        task.env["SHOAL_WORKER_PROBATION"] = "" if key == "worker.probation" else "0s"
        rewrite(task, merged(more, {"worker": {"dir": "/"}}))
        reload_unit(task, 1, [key], SECRET="new")
    pathlib.Path(task.config).write_text("[worker", encoding="utf-8")
    reload_unit(task, 1, [f"{task.config}:1"], SECRET="new")
    os.unlink(task.config)
    reload_unit(task, 1, [task.config], SECRET="new")
    rewrite(task, {})
    reload_unit(task, 1, ["need a restart: task.weight", "restart the task"], SHOAL_TASK_WEIGHT="7")
    check(serving_pid(task) == worker, "a refused reload has replaced the worker")
    run(task, "renew")
    check_variables(task, SECRET="old")
    check(os.readlink(f"/proc/{serving_pid(task)}/cwd") != "/", "a refused reload has changed worker.dir")


@test(seconds=60)
def test_a_refused_reload_is_shown_with_its_link_until_one_is_applied(scene):
    web = Releases(Site(scene, "", QUICK))
    task = web.serve()
    web.ship("v2")
    rewrite(task, {"task": {"weight": 7}})
    link = f"points at the untried release {web.path('v2')}"
    reload_unit(task, 1, ["task.weight", link, "put the link back: ln -sfn"])
    run(task, "status", says=["refused: ", link])
    run(task, "doctor", 1, ["the last reload was refused"])
    rewrite(task, {})
    reload_unit(task)
    check("refused" not in run(task, "status"), "the refusal is still shown")


@test(seconds=90)
def test_a_task_with_before_goes_back_to_the_good_release_although_it_has_stopped_that_first(scene):
    web = Releases(Site(scene, "", SHORT))
    task = web.serve(before=["./migrate"], renewal="stop-first")
    with web.site.traffic():
        for version, plan in (("v2", {"status": 500}), ("v3", {"crash_after": 0})):
            web.ship(version, **plan)
            rewrite(task, {"worker": {"env": {"RELEASE": version}}})
            reload_unit(task, 1, ["starts the last good release again"])
            web.site.expect("a v1")
    run(task, "doctor", 1, ["rejected changes to worker.env"])


@test(seconds=90)
def test_a_task_with_before_replaces_a_rejected_worker_that_is_unhealthy(scene):
    web = Releases(Site(scene, ""))
    task = web.serve(before=["./migrate"], renewal="stop-first", health="http:/health", health_interval="300ms")
    web.ship("v2", sick_after=3)
    run(task, "renew", 1, ["health check", "starts the last good release again"])
    web.site.expect("a v1")


@test(seconds=60)
def test_a_reload_that_only_forwards_sighup_refuses_what_needs_a_new_worker(scene):
    site = Site(scene, "", QUICK)
    task = unit_task(site, {"worker": {"on_hup": "forward", "restart": "always"}}, SECRET="old")
    reload_unit(task, 1, ["keeps the worker", "the unit's variables"], SECRET="new")
    rewrite(task, {"worker": {"dir": "/"}})
    reload_unit(task, 1, ["keeps the worker", "worker.dir"])


@test(seconds=60)
def test_sighup_applies_what_it_can(scene):
    site = Site(scene, "", QUICK)
    task = unit_task(site, {"worker": {"on_hup": "renew"}})
    rewrite(task, {"worker": {"command": [PYTHON, f"{PROGRAMS}/probation_worker.py", "b", scene.path("plan")]},
                   "task": {"backend": "other"}})
    task.signal(signal.SIGHUP)
    site.expect("b v1")
    check(task.log.find("restart.*task.backend"), "the log does not say that the backend needs a restart")


@test(seconds=60)
def test_a_reload_changes_the_limits_of_the_new_worker(scene):
    site = Site(scene, "")
    task = unit_task(site, {"worker": {"probation": "0s"}})
    slow = ["sh", "-c", 'sleep 2; exec "$@"', "sh", *task.settings["worker"]["command"]]
    rewrite(task, {"worker": {"command": slow, "ready_timeout": "500ms"}})
    reload_unit(task, 1, ["not ready after 500ms"])
    rewrite(task, {"worker": {"command": slow, "ready_timeout": "30s", "restart": "always"}})
    with site.traffic():
        reload = begin_reload(task, SHOAL_WORKER_PROBATION="2s")
        await_probation(reload, "a")
        end(reload)
    crash(task)
    hold_true(task.running, 0.5, "the task")


@test(seconds=60)
def test_before_gets_the_variables_of_the_reload_and_its_failure_takes_them_back(scene):
    web = Releases(Site(scene, "", QUICK))
    task = web.task(before=["./migrate"], restart="always")
    task.env.update(INVOCATION, SECRET="old")
    web.site.proxy.wait_serving(task.start())
    web.ship("v2", 'test "$SECRET" = right')
    reload_unit(task, 1, ["worker.before exited with status 1", "undone the changes to the unit's variables"],
                SECRET="wrong")
    crash(task)
    check_variables(task, SECRET="old")
    reload_unit(task, SECRET="right")
    web.site.expect("a v2")
    check_variables(task, SECRET="right")
