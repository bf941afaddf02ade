"""Tests that a deployment stops the old tasks only after requests have shown that the new version works."""
import os
import pathlib

from rig import POOL, PROGRAMS, PYTHON, check, hold_true, http_get, test, wait_until
from rig.cli.commands import ask, begin, end, run
from rig.clients import Traffic
from rig.shares.deployments import background, behind_a_proxy, runs
from rig.sticky_client import StickyClient


def start_serving(service, name="old", version="v1", mode="", more=None):
    task = service.task(name, version, mode, more).start()
    run(service.sidecar, f"wait --backend {POOL} --serving 1 --timeout 40s")
    return task


def sticky_service(scene):
    service = behind_a_proxy(scene)
    service.settings = {"task": {"route": ["test"], "route_option": ["sticky=true"]}}
    return service, start_serving(service)


@test(seconds=120)
def test_evidence_sticky_clients_are_moved_before_the_old_tasks_stop(scene):
    service, old = sticky_service(scene)
    with StickyClient(service.port) as client:
        client.wait_for("old")
        service.deploy("version=v2 --probation 4s", background(service.task("bad", "v2", "status=500")), 1,
                       ["moving the sticky clients", "switching back"])
        check(runs(old), "the old task was stopped")
        client.wait_for("old")
        service.deploy("version=v3 --probation 4s", background(service.task("good", "v3")),
                       says=["moving the sticky clients", "stopping the old tasks: old"])
        client.wait_for("good")


@test(seconds=120)
def test_evidence_with_keep_old_sticky_clients_stay_and_the_next_run_judges_the_version(scene):
    service, _ = sticky_service(scene)
    command = background(service.task("bad", "v2", "status=500"))
    with StickyClient(service.port) as client:
        client.wait_for("old")
        service.deploy("version=v2 --probation 4s --keep-old", command, 75, ["kept version=v2 from being tested"])
        check(client.last == (200, "old"), f"the client has got {client.last}")
        check("version=v2 has not passed its probation" in str(service.sidecar.get("/v1/findings")), "the finding")
        run(service.sidecar, f"share {POOL} version=v2 100% --move-clients")
        service.deploy("version=v2 --probation 4s --keep-old", command, 1, ["switching back"])
        client.wait_for("old")


@test(seconds=120)
def test_evidence_a_bad_fix_is_compared_with_the_version_that_stands_in(scene):
    service = behind_a_proxy(scene)
    olds = [start_serving(service, f"old{number}") for number in range(3)]
    run(service.sidecar, f"wait --backend {POOL} --serving 3 --timeout 40s")
    seconds = [service.task(f"second{number}", "v2") for number in range(3)]
    service.deploy("version=v2 --keep-old", background(*seconds))
    with Traffic(service.port, rate=40, seconds=100) as traffic:
        for task in seconds:
            pathlib.Path(scene.path(f"{task.name}.mode")).write_text("status=500", encoding="ascii")
        wait_until(lambda: sum(name.startswith("old") for _, _, name in list(traffic.answers)) > 60, 40, "v1 stands in")
        thirds = [service.task(f"third{number}", "v3", "status=500") for number in range(3)]
        service.deploy("version=v3 --probation 5s", background(*thirds), 1, ["waiting for 3 tasks", "switching back"])
    check(all(map(runs, olds)), "the only version that works was stopped")


@test(seconds=90)
def test_evidence_a_deployment_waits_for_the_probation_of_an_earlier_one(scene):
    service = behind_a_proxy(scene)
    old = start_serving(service)
    earlier = service.begin("version=v2 --probation 20s", background(service.task("second", "v2", "status=500")))
    wait_until(lambda: "version=v2  100%" in ask(service.sidecar, "share")[1], 30, "the switch")
    later = service.begin("version=v3 --probation 10s", background(service.task("third", "v3", "status=500")))
    check("waiting for the probation of version=v2" in later.stdout.readline(), "the later deployment does not wait")
    with Traffic(service.port, rate=20, seconds=70):
        end(earlier, 1, ["switching back"])
        end(later, 1, ["switching back", "serving now: version=v1\n"])
    check(runs(old), "the old task was stopped")


@test(seconds=90)
def test_evidence_a_version_that_falls_silent_late_in_its_probation_on_a_quiet_site_is_taken_back(scene):
    service = behind_a_proxy(scene)
    old = start_serving(service)
    with Traffic(service.port, rate=3, seconds=70) as traffic:
        traffic.wait(8)
        deploying = service.begin("version=v2 --probation 6s", background(service.task("bad", "v2")))
        wait_until(lambda: sum(name == "bad" for _, _, name in list(traffic.answers)) > 5, 30, "answers of v2")
        pathlib.Path(scene.path("bad.mode")).write_text("delay=25", encoding="ascii")
        check(any("switching back" in line for line in deploying.stdout), "the deployment has not switched back")
        check(runs(old), "the old task was stopped")
        deploying.kill()
        deploying.wait()


@test(seconds=90)
def test_evidence_a_version_that_answers_only_400_is_taken_back_by_deploy_and_renew(scene):
    scene.has_probation = True
    service = behind_a_proxy(scene)
    # A worker keeps the mode that it has found at its start.
    mode, script = scene.path("old.mode"), 'cp "$1" "$1.$$" && exec "$2" "$3" old "$1.$$"'
    command = ["/bin/sh", "-c", script, "sh", mode, PYTHON, os.path.join(PROGRAMS, "release_worker.py")]
    old = start_serving(service, more={"worker": {"command": command}})
    with Traffic(service.port, rate=20, seconds=80) as traffic:
        traffic.wait(40)
        service.deploy("version=v2", background(service.task("bad", "v2", "status=400")), 1, ["a 4xx status"])
        traffic.wait(len(traffic.answers) + 40)
        pathlib.Path(mode).write_text("status=400", encoding="ascii")
        run(old, "renew", 1, ["a 4xx status"])
    check(http_get(service.port, "/")[0] == 200, "the old worker does not serve")


@test(seconds=90)
def test_evidence_a_version_that_begins_to_fail_late_in_the_probation_is_rejected(scene):
    service = behind_a_proxy(scene)
    old = start_serving(service)
    with Traffic(service.port, rate=6, seconds=80) as traffic:
        names = ("late-1", "late-2")  # A task that failed alone would be ejected, which the judge notices anyway.
        tasks = [service.task(name, "v2") for name in names]
        command = service.begin("version=v2 --count 2 --probation 10s", background(*tasks))
        wait_until(lambda: any(name in names for _, _, name in list(traffic.answers)), 40, "the switch")
        hold_true(lambda: command.poll() is None, 7, "the probation")
        for name in names:
            pathlib.Path(scene.path(f"{name}.mode")).write_text("status=500", encoding="ascii")
        end(command, 1, ["switching back"])
    check(runs(old), "the old task was stopped")
    service.check_serves("old")


@test(seconds=120)
def test_evidence_an_outage_that_begins_in_the_probation_rejects_no_version(scene):
    scene.has_probation = True
    service = behind_a_proxy(scene)
    old = start_serving(service)

    def set_database(mode):
        for name in ("old", "new"):
            pathlib.Path(scene.path(f"{name}.mode")).write_text(mode, encoding="ascii")

    with Traffic(service.port, rate=20, seconds=110) as traffic:
        traffic.wait(40)
        command = service.begin("version=v2", background(service.task("new", "v2")))
        wait_until(lambda: any(name == "new" for _, _, name in list(traffic.answers)), 40, "the switch")
        set_database("status=500")
        end(command, 75, ["but so does the old version", "serving now: version=v1"])
        check(runs(old), "the old task was stopped")

        set_database("")
        run(service.sidecar, "ready old")
        traffic.wait(len(traffic.answers) + 300)
        renewing = begin(old, "renew")
        check(any("on probation" in line for line in renewing.stdout), "the probation has not begun")
        set_database("status=500")
        end(renewing, 75, ["but so do those of the old version", "the old worker is still serving"])


@test(seconds=120)
def test_evidence_sticky_clients_that_stay_on_a_backup_are_reported(scene):
    service, _ = sticky_service(scene)
    service.task("spare", "v1", more={"task": {"backup": True}}).start()
    run(service.sidecar, f"wait --backend {POOL} --serving 2 --timeout 40s")
    with StickyClient(service.port) as client:
        run(service.sidecar, "maint old")
        client.wait_for("spare")
        run(service.sidecar, "ready old --wait")
        wait_until(lambda: "this backup is not needed" in str(service.sidecar.get("/v1/findings")), 30, "the finding")
        with Traffic(service.port, rate=20, seconds=60):
            service.deploy("version=v2 --probation 2s", background(service.task("new", "v2")),
                           says=["any sticky clients that it has stay on it"])
        run(service.sidecar, "maint spare")
        client.wait_for("new")


@test(seconds=60)
def test_evidence_a_proxy_does_not_advise_the_ejection_that_it_already_has(scene):
    service = behind_a_proxy(scene)
    start_serving(service, mode="status=500")
    with Traffic(service.port, rate=20, seconds=60):
        wait_until(lambda: "it is ejected only if" in str(service.sidecar.get("/v1/findings")), 30, "the advice")
