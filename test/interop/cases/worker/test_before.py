"""Tests worker.before, the command that runs before a task's first worker and before each renewal."""
import os
import pathlib
import signal

from rig import POOL, check, hold_true, merged, test, toml_text, wait_until
from rig.cli.commands import ask, begin, end, run, said
from rig.core.processes import has_ended
from rig.probation import Site, reload
from rig.releases import Releases, crash, status_of
from rig.unit_reload import variables_of_worker

QUICK = {"worker": {"probation": "0s"}}
MIGRATE = ["./migrate"]


def releases_of(scene):
    return Releases(Site(scene, "", QUICK))


@test(seconds=120)
def test_before_runs_while_the_old_worker_serves_with_each_method_of_renewal(scene):
    web = releases_of(scene)
    for method in ({}, {"socket": "pass"}, {"renewal": "stop-first"}):
        (web.folder / "runs").write_text("", encoding="utf-8")
        web.ship("v1", 'test "$KEY" = secret && test -z "$LISTEN_FDS" && ! test -e /proc/self/fd/3')
        task = web.serve(before=MIGRATE, env={"KEY": "secret"}, on_hup="renew", **method)
        with web.site.traffic():
            web.ship("v2", "echo no such column; exit 3")
            run(task, "renew", 1, ["worker.before exited with status 3", "| no such column", "is still serving"])
            web.ship("v3")
            web.hold.touch()
            renewal = reload(task)
            web.await_runs("v1", "v2", "v3")
            web.site.expect("a v1")
            check("worker.before" in ask(task, "status")[1] and status_of(task)["before_pid"], "status is silent")
            web.hold.unlink()
            end(renewal, says=["a: running worker.before", f"runs in {web.path('v3')}\n", "a: renewed"])
            web.ship("v4")
            task.signal(signal.SIGHUP)
            web.site.expect("a v4")
        web.await_runs("v1", "v2", "v3", "v4")
        task.stop()


@test(seconds=60)
def test_before_and_its_worker_get_one_release_and_a_crash_meanwhile_brings_back_the_old_one(scene):
    web = releases_of(scene)
    task = web.serve(web.link / "plan", before=MIGRATE, env={"KEY": "old"})
    web.ship("v2")
    web.hold.touch()
    changed = merged(task.settings, {"worker": {"env": {"KEY": "new"}}})
    pathlib.Path(task.config).write_text(toml_text(changed), encoding="utf-8")
    renewal = reload(task)
    web.await_runs("v1", "v2")

    def has_key(value):
        return f"KEY={value}\0" in pathlib.Path(f"/proc/{status_of(task)['workers'][-1]['pid']}/environ").read_text()
    crash(task)
    web.site.expect("a v1")
    check(has_key("old"), "the restarted worker has the new settings")
    web.ship("v3")
    web.hold.unlink()
    end(renewal, says=[f"runs in {web.path('v2')}\n"])
    web.site.expect("a v2")
    check(has_key("new") and web.runs() == ["v1", "v2"], f"the runs are {web.runs()}")


@test(seconds=60)
def test_before_runs_for_requests_that_come_during_a_run_or_a_crash_loop_but_not_for_a_restart(scene):
    web = releases_of(scene)
    broken = web.folder / "broken"
    web.ship("v1", crash_after=str(broken))
    task = web.serve(before=MIGRATE, restart="always")
    web.ship("v2")
    broken.touch()
    wait_until(lambda: status_of(task)["restarts"] >= 2, 20, "a crash loop")
    web.hold.touch()
    first = begin(task, "renew")
    web.await_runs("v1", "v2")
    web.ship("v3")
    others = [begin(task, "renew") for _ in range(2)]
    wait_until(lambda: task.log.count("an operator wants a new worker") == 3, 20, "all requests")
    web.hold.unlink()
    end(first, says=[f"runs in {web.path('v2')}\n"])
    for other in others:
        end(other, says=["waiting for an earlier run", f"runs in {web.path('v3')}\n"])
    crash(task)
    web.site.expect("a v3")
    check(web.runs() == ["v1", "v2", "v3"], f"the runs are {web.runs()}")


@test(seconds=60)
def test_before_gets_sigterm_and_then_sigkill_at_its_limit_and_at_a_stop(scene):
    web = Releases(Site(scene, "", merged(QUICK, {"task": {"drain_timeout": "3s"}})))
    task = web.serve(before=MIGRATE, before_timeout="2s")
    told, child = web.folder / "told", web.folder / "child"
    web.ship("v2", f"sh -c 'trap \"touch {told}\" TERM; echo $$ >{child}; while :; do sleep 0.1; done' & wait")

    def check_ended():
        check(told.exists() and has_ended(int(child.read_text(encoding="utf-8"))), "no SIGTERM, or no SIGKILL")
        told.unlink()
        child.unlink()
    run(task, "renew", 1, ["had not ended after 2s", "worker.before_timeout", "is still serving"])
    check_ended()
    renewal = begin(web.site.proxy, "renew", "a")
    wait_until(child.exists, 20, "the next run")
    task.signal(signal.SIGTERM)
    check(task.wait(20) == 0, "the stop has failed")
    check_ended()
    end(renewal, 1)


@test(seconds=60)
def test_before_at_the_first_start_delays_the_worker_or_ends_the_task(scene):
    web = releases_of(scene)
    for line, more, code, words in (("exit 3", {}, 3, "exited with status 3"),
                                    ("sleep 30", {"before_timeout": "300ms"}, 75, "had not ended after 300ms"),
                                    ("true", {"before": ["./missing"]}, 127, "cannot execute ./missing")):
        web.ship("v1", line)
        task = web.task(**{"before": MIGRATE, "restart": "always", **more}).start()
        check(task.wait(20) == code and task.log.find(words) and not task.log.find("worker started"), task.log.tail())
    web.hold.touch()
    task = web.task(before=MIGRATE, ready_timeout="100ms").start()
    wait_until(lambda: "worker.before is running" in ask(task, "health")[1], 10, "the reason")
    hold_true(lambda: status_of(task)["state"] == "starting" and not status_of(task)["workers"], 0.5, "no worker")
    check(task.stop() == 0, "the stop has failed")
    web.ship("v2", "exit 4")
    deployment = begin(web.site.proxy, "deploy", POOL, "version=v2")
    settings = web.task(name="b", before=MIGRATE).settings
    scene.task(web.site.proxy, "b", more={"worker": settings["worker"], "node.tags": {"version": "v2"}})
    check(any("worker.before is running in b" in line for line in deployment.stdout), "deploy is silent")
    web.hold.unlink()
    end(deployment, 1, ["was not started, because worker.before failed"])


@test(seconds=60)
def test_before_does_not_run_for_a_second_start_or_a_forwarded_sighup(scene):
    web = releases_of(scene)
    server = ["sh", "-c", "trap '' HUP; exec python3 -m http.server --bind 127.0.0.1 {port}"]
    task = web.serve(before=MIGRATE, command=server, socket="auto", on_hup="forward")
    check(task.log.find("the worker is started again"), "there was no second start")
    end(reload(task), says=["a: reloaded", "worker.before has not run"])
    check(web.runs() == ["v1"], f"the runs are {web.runs()}")


@test(seconds=30)
def test_before_with_a_wrong_value_is_refused(_scene):
    for flags, words in ((["--attach", "9", "--worker-before", '["true"]'], "needs a worker that shoal starts"),
                         (["--worker-before", "rake db:migrate", "--", "true"], "CMD-SHELL"),
                         (["--worker-before", '["rake db:migrate"]', "--", "true"], "no shell splits it"),
                         (["--worker-before", '["x", "{fd}"]', "--", "true"], "gets no socket"),
                         (["--worker-before", '["x", "{port_x}"]', "--", "true"], "no such name")):
        code, _, errors = said("task", "--local", *flags)
        check(code == 78 and words in errors, f"{flags}: {code} {errors}")


@test(seconds=60)
def test_a_new_worker_that_is_not_ready_in_time_gets_sigterm(scene):
    web = releases_of(scene)
    told = web.folder / "told"
    worker = " ".join(web.task().settings["worker"]["command"])
    slow = f"trap 'touch {told}; exit' TERM; while [ -e {web.hold} ]; do sleep 0.1; done; exec {worker}"
    task = web.serve(command=["sh", "-c", slow], ready_timeout="3s")
    web.hold.touch()
    run(task, "renew", 1, ["was not ready after 3s"])
    wait_until(lambda: os.path.exists(told), 10, "SIGTERM")


@test(seconds=60)
def test_the_directory_for_data_is_filled_into_commands_and_variables_or_its_absence_is_an_error(scene):
    web = releases_of(scene)
    data = pathlib.Path(scene.path("data"))
    task = web.task("{state_directory}/plan", before=["cp", "-r", ".", "{state_directory}"],
                    env={"DATABASE": "{state_directory}/db"})
    task.start(wait=False)
    check(task.program.wait(20) == 78 and task.log.find("STATE_DIRECTORY is not set"), "it starts without the variable")
    task.env["STATE_DIRECTORY"] = f"{data}:/another"
    web.site.proxy.wait_serving(task.start())
    check(variables_of_worker(task)["DATABASE"] == f"{data}/db", "the variable")


@test(seconds=90)
def test_units_with_one_cache_directory_run_before_in_turn_and_the_wait_has_a_limit(scene):
    web = releases_of(scene)
    web.hold.touch()
    tasks = {name: web.task(name=name, before=MIGRATE, before_timeout="2s" if name == "late" else None)
             for name in ("first", "second", "late", "stopped")}
    for name, task in tasks.items():
        task.env["CACHE_DIRECTORY"] = scene.path("cache")
        task.start(wait=False)
        event = "worker.before started" if name == "first" else "worker.before waits"
        wait_until(lambda task=task, event=event: task.log.find(event), 20, f"{name}: {event}")
    check(tasks["late"].program.wait(20) == 75 and tasks["late"].log.find("has waited 2s"), "the wait has no limit")
    tasks["stopped"].stop(10)
    check(web.runs() == ["v1"], f"worker.before has run in {web.runs()}")
    web.hold.unlink()
    web.site.expect("first v1", "second v1")
    check(web.runs() == ["v1", "v1"], f"worker.before has run in {web.runs()}")
