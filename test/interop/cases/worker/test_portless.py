"""Tests tasks whose worker has no port, such as a job worker (task.listen = "off")."""
import pathlib
import signal

from rig import PYTHON, check, test, wait_until
from rig.cli.commands import ask, end, run
from rig.probation import Site, reload
from rig.releases import Releases, crash
from rig.unit_reload import rewrite, variables_of_worker

# The worker notes its start and its end, and follows the plan of its release.
JOB_WORKER = """
import json, os, signal, sys, time
plan = json.load(open("plan"))
def note(word):
    with open(sys.argv[1], "a") as f:
        f.write(word + plan["version"] + " ")
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
note("+")
try:
    time.sleep(plan.get("crash_after", 300))
    sys.exit(3)
finally:
    note("-")
"""


class Jobs:
    def __init__(self, scene, listen="off", **worker):
        self.site = Site(scene, "a", {"worker": {"probation": "3s"}})
        self.web, self.notes = Releases(self.site), pathlib.Path(scene.path("notes"))
        pathlib.Path(scene.path("jobs.py")).write_text(JOB_WORKER, encoding="utf-8")
        self.task = self.web.task(name="jobs", command=[PYTHON, scene.path("jobs.py"), str(self.notes)], socket="auto",
                                  restart="once-ready", **worker)
        self.task.settings["task"] = {"listen": listen}
        rewrite(self.task)

    def start(self):
        self.task.start()
        self.await_ready()
        return self.task

    def await_ready(self):
        wait_until(lambda: ask(self.task, "health", "--ready")[0] == 0, 20, "the job worker to be ready")

    def expect(self, notes):
        """Waits for these starts and ends of workers, and then forgets them."""
        wait_until(lambda: self.notes.read_text(encoding="utf-8").strip() == notes, 20, f"the workers {notes}")
        self.notes.write_text("", encoding="utf-8")


@test(seconds=90)
def test_a_worker_without_a_port_is_well_in_every_view_and_gets_no_server(scene):
    jobs = Jobs(scene)
    task, proxy = jobs.start(), jobs.site.proxy
    check(not {"PORT", "SHOAL_PORT", "LISTEN_FDS"} & set(variables_of_worker(task)), "the worker is given a port")
    run(task, "status", says=["none, because task.listen is off"])
    wait_until(lambda: "has no port" in ask(proxy, "explain", "jobs")[1], 20, "the proxy to know the task")
    for shoal in (task, proxy):
        code, said = ask(shoal, "doctor")
        check(code == 0, f"`shoal doctor` objects: {said}")
    check("jobs" not in run(proxy, "servers", says=["serving"]), "it has a server")
    run(proxy, "maint jobs", 1, ["it has no port"])
    crash(task)
    jobs.await_ready()
    check("jobs" not in run(proxy, "renew --backend web"), "the job worker counts as a task of the default backend")
    run(proxy, "drain jobs --stop --wait")
    check(task.program.wait(10) == 0, "the task's exit code")
    jobs.expect("+v1 +v1 -v1")


@test(seconds=120)
def test_a_worker_without_a_port_stops_first_and_returns_to_its_good_release_even_without_a_proxy(scene):
    jobs = Jobs(scene, before=["./migrate"], health_command=["test", "!", "-e", "ill"], health_interval="200ms")
    task = jobs.start()
    jobs.web.ship("v2")
    run(jobs.site.proxy, "renew jobs", says=["jobs: renewed\n"])
    jobs.expect("+v1 -v1 +v2")
    jobs.web.await_runs("v1", "v2")
    jobs.site.tasks[0].stop()
    jobs.site.proxy.stop()
    # The first of these exits before it is ready, and the second during its probation.
    for seconds in (0, 3.5):
        jobs.web.ship(f"after{seconds}", crash_after=seconds)
        end(reload(task), 1, ["exited with status 3", "starts the last good release again"])
        jobs.expect(f"-v2 +after{seconds} -after{seconds} +v2")
        jobs.await_ready()
    jobs.web.ship("ill", "touch ill")
    end(reload(task), 1, ["failed its health check"])
    jobs.expect("-v2 +ill -ill +v2")
    jobs.await_ready()
    rewrite(task, {"worker": {"renewal": "overlap"}})
    jobs.web.ship("v3")
    task.signal(signal.SIGHUP)
    jobs.expect("+v3 -v2")


@test(seconds=60)
def test_a_worker_that_never_opens_a_port_is_told_of_the_setting(scene):
    task = Jobs(scene, "127.0.0.1:0", ready_timeout="2s").task
    task.start(wait=False)
    check(task.program.wait(30) == 75, "the task's exit code")
    check(task.log.find("not ready within.*as a job worker, set task.listen"), "the error does not name the setting")
