"""Tests that a reload neither loses an application's data nor leaves a broken release in service."""
import concurrent.futures
import pathlib

from rig import PROGRAMS, PYTHON, check, merged, test, wait_until
from rig.cli.commands import ask, end, run
from rig.probation import Site, reload
from rig.releases import Releases, crash
from rig.unit_reload import rewrite

HOST = "web.test"
ROUTED = {"task": {"backend": "web", "route": [HOST]}, "worker": {"probation": "3s"}}
STOPS_FIRST = "the old worker was stopped first, because it writes"


class Counter:
    """Runs state_worker.py from linked releases."""

    def __init__(self, scene, saves):
        self.web, self.saves = Releases(Site(scene, "", merged(ROUTED, {"worker": {"probation": "1s"}}))), saves
        self.client, self.data = self.web.site.proxy.client, pathlib.Path(scene.path("data"))
        self.data.mkdir()
        (self.data / "notes.txt").write_text("No worker writes this file.", encoding="utf-8")
        self.ship("v1")
        self.task = self.web.task(command=[PYTHON, f"{PROGRAMS}/state_worker.py"])
        self.task.env["STATE_DIRECTORY"] = str(self.data)
        self.web.site.proxy.wait_serving(self.task.start())

    def ship(self, version, **plan):
        self.web.ship(version, saves=self.saves, **plan)

    def count(self, method="GET"):
        answer = self.client.get(HOST, [("Content-Length", "0")], method)
        check(answer.status == 200, f"a request got {answer.status}")
        return int(answer.headers["x-count"])

    def reload_while_posting(self, version):
        """Checks that no acknowledged write is lost, and returns what the command has printed."""
        self.ship(version)
        count, command = self.count("POST"), reload(self.task)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            said = pool.submit(end, command)
            while not said.done():
                count += 1
                check(self.count("POST") == count, f"write {count} does not follow the one before")
        check(self.client.who(HOST) == version, "the new release does not serve")
        return said.result()


@test(seconds=90)
def test_a_reload_stops_a_worker_first_that_keeps_its_state_in_a_file(scene):
    counter = Counter(scene, "always")
    check(f"{STOPS_FIRST} {counter.data}/count." in counter.reload_while_posting("v2"), "the reload does not say why")
    counter.ship("v3", status=500)
    end(reload(counter.task), 1, ["the status 500", "starts the last good release again"])
    wait_until(lambda: counter.client.who(HOST) == "v2", 20, "the last good release")
    rewrite(counter.task, {"worker": {"renewal": "overlap"}})
    counter.ship("v4")
    check(STOPS_FIRST not in end(reload(counter.task)), "overlap does not overlap")


@test(seconds=90)
def test_a_task_remembers_that_its_worker_saves_its_state_when_it_stops(scene):
    counter = Counter(scene, "at-exit")
    check(counter.task.stop() == 0, "the task's exit code")
    counter.web.site.proxy.wait_serving(counter.task.start())
    for version in ("v2", "v3"):
        check(STOPS_FIRST in counter.reload_while_posting(version), "the workers have overlapped")


@test(seconds=90)
def test_a_first_write_while_both_workers_run_fails_the_reload_and_is_kept(scene):
    counter = Counter(scene, "always")
    counter.ship("v2")
    mark, command = counter.task.log.mark(), reload(counter.task)
    wait_until(lambda: counter.task.log.find("worker accepts", mark), 20, "the new worker")
    check(counter.count("POST") == 1, "the first write")
    end(command, 1, ["since the new one may have read it", "the old worker is still serving"])
    check(STOPS_FIRST in counter.reload_while_posting("v2") and counter.count() > 1, "the second reload")


@test(seconds=90)
def test_workers_overlap_on_sqlite_uploads_and_files_that_they_only_read(scene):
    counter = Counter(scene, "sqlite")
    for version in ("v2", "v3"):
        counter.ship(version)
        counter.count("POST")
        check("first" not in end(reload(counter.task)), "the old worker was stopped first")


@test(seconds=120)
def test_a_rejected_release_does_not_return_after_a_crash_or_a_restart(scene):
    web = Releases(Site(scene, "", {"worker": {"probation": "0s"}}))
    for settings in ({}, {"dir": str(web.folder), "plan": web.link / "plan"}, {"before": ["./migrate"]}):
        web.ship("v1")
        task = web.serve(restart="on-failure", **settings)

        def restart(task=task):
            check(task.stop() == 0, "the task's exit code")
            web.site.proxy.wait_serving(task.start())
        web.ship("v2", crash_after=0.5)
        end(reload(task), 1, ["which the task starts only for another renewal or reload"])
        web.ship("v3", crash_after=0.5)
        end(reload(task), 1)
        crash(task)
        web.site.expect("a v1")
        web.ship("v2", crash_after=0.5)
        restart()
        web.site.expect("a v1")
        check("points at the rejected release" in " ".join(ask(task, "doctor")[1].split()), "doctor has forgotten it")
        web.ship("v2")
        end(reload(task))
        restart()
        web.site.expect("a v2")
        task.stop()


@test(seconds=120)
def test_a_quiet_site_rejects_a_release_that_fails_its_page_unless_it_is_cold_or_the_old_one_fails_too(scene):
    site = Site(scene, "a", ROUTED)
    task, outage = site.tasks[0], pathlib.Path(scene.path("outage"))
    site.install("v2", status=500)
    end(reload(task), 1, [f"gives the status 500 to GET / for {HOST}", "the old worker is still serving"])
    site.proxy.client.expect({HOST: "a v1"})
    site.install("v3", cold_for=2.5, fail_after=str(outage))
    end(reload(task))
    site.proxy.client.expect({HOST: "a v3"})
    outage.touch()
    site.install("v4", fail_after=str(outage))
    end(reload(task))


@test(seconds=90)
def test_a_fix_that_fails_every_page_is_rejected_although_the_busiest_page_failed_before(scene):
    site = Site(scene, "a", {"worker": {"probation": "3s"}})
    with site.traffic(rate=40, paths=("/broken", "/broken", "/")) as traffic:
        traffic.wait(120)
        site.install("v2", status=500)
        run(site.proxy, "renew a", 1, ["fails most of its requests", "the old worker is still serving"])
        site.install("v3")
        traffic.wait(120)
        run(site.proxy, "renew a")


@test(seconds=120)
def test_a_reload_whose_allow_turns_all_clients_away_keeps_the_old_worker_until_it_is_repeated(scene):
    site = Site(scene, "a", {"worker": {"probation": "1s"}})
    with site.traffic() as traffic:
        traffic.wait(40)
        rewrite(site.tasks[0], {"task": {"route_option": ["allow=192.0.2.0/24"]}})
        end(reload(site.tasks[0]), 75, ["no request has got past the new allow", "old worker is still serving"])
        end(reload(site.tasks[0]))


@test(seconds=60)
def test_the_shipped_unit_restarts_a_worker_that_has_been_ready_but_not_a_first_one(scene):
    site = Site(scene, "")
    task = site.task("a")
    task.env["SHOAL_UNIT_NAME"] = "shoal-task@a.service"
    site.proxy.wait_serving(task.start())
    crash(task)
    site.expect("a v1")
    task.stop()
    pathlib.Path(scene.path("plan")).write_text("The worker cannot read this.", encoding="utf-8")
    task.start(wait=False)
    check(task.program.wait(20) == 1, "the task has not ended with its first worker")
