"""Tests deployments that end before requests have judged the new version, and the runs that finish them."""
import os
import re
import signal

from rig import POOL, check, test, wait_until
from rig.cli.commands import ask, end, run
from rig.clients import Traffic
from rig.shares.deployments import background, behind_a_proxy, findable, runs, with_etcd_alone


def start_old_task(service):
    old = service.task("old", "v1").start()
    run(service.sidecar, f"wait --backend {POOL} --serving 1 --timeout 40s")
    return old


def begin_probation(service, command, probation):
    deploying = service.begin(f"version=v2 --probation {probation}", command)
    wait_until(lambda: "version=v2  100%" in ask(service.sidecar, "share")[1], 30, "the switch")
    return deploying


def check_repetition_switches_back(service, old, bad):
    Traffic(service.port, rate=20, seconds=60)
    service.deploy("version=v2 --probation 10s", background(bad), 1, ["switching back", "stopping the new tasks: bad"])
    check(runs(old), "the old task was stopped")
    service.check_serves("old")


@test(seconds=90)
def test_unjudged_a_deploy_that_is_repeated_after_ctrl_c_in_its_probation_switches_back(scene):
    service = behind_a_proxy(scene)
    old, bad = start_old_task(service), service.task("bad", "v2", "status=500")
    deploying = begin_probation(service, background(bad), "60s")
    os.killpg(deploying.pid, signal.SIGINT)
    end(deploying, 130, ["version=v2 has not passed its probation"])
    check_repetition_switches_back(service, old, bad)


@test(seconds=90)
def test_unjudged_with_etcd_alone_a_deploy_that_was_killed_in_its_probation_is_finished_by_the_next(scene):
    service = with_etcd_alone(scene)
    old, bad = start_old_task(service), findable(service.task("bad", "v2", "status=500"))
    deploying = begin_probation(service, background(bad), "60s")
    deploying.kill()
    deploying.wait()
    check_repetition_switches_back(service, old, bad)


@test(seconds=90)
def test_unjudged_a_deploy_during_a_maintenance_keeps_the_way_back(scene):
    service = behind_a_proxy(scene)
    old, bad = start_old_task(service), service.task("bad", "v2", "status=500")
    run(service.sidecar, f"maint --backend {POOL}")
    service.deploy("version=v2", background(bad), says=["the old tasks stand by", "deployed version=v2"])
    run(service.sidecar, f"ready --backend {POOL}")
    check_repetition_switches_back(service, old, bad)


@test(seconds=90)
def test_unjudged_with_keep_old_only_a_tested_version_gives_the_success_on_which_a_script_stops_the_old_one(scene):
    service = behind_a_proxy(scene)
    start_old_task(service)
    command = background(service.task("new", "v2"))
    run(service.sidecar, f"maint --backend {POOL}")
    service.deploy("version=v2 --keep-old", command, 75, ["keep both versions running"])
    run(service.sidecar, f"ready --backend {POOL}")
    service.deploy("version=v2 --keep-old", command)


@test(seconds=90)
def test_unjudged_a_version_that_undecided_steps_leave_with_a_part_of_the_requests_is_reported(scene):
    service = behind_a_proxy(scene)
    start_old_task(service)
    deploying = service.begin("version=v2 --steps 50,100 --hold 60s", background(service.task("new", "v2")))
    wait_until(lambda: re.search("version=v2 +50%", ask(service.sidecar, "share")[1]), 30, "the first step")
    deploying.kill()
    deploying.wait()
    wait_until(lambda: "version=v2 has not passed its probation" in str(service.sidecar.get("/v1/findings")), 20,
               "the finding")


@test(seconds=90)
def test_unjudged_a_maintenance_that_begins_in_the_probation_keeps_the_old_tasks_until_the_next_run(scene):
    service = behind_a_proxy(scene)
    old, command = start_old_task(service), background(service.task("new", "v2"))
    deploying = begin_probation(service, command, "8s")
    run(service.sidecar, f"maint --backend {POOL}")
    end(deploying, says=["the old tasks stand by"])
    check(runs(old), "the old task was stopped")
    run(service.sidecar, f"ready --backend {POOL}")
    service.deploy("version=v2", command, says=["stopping the old tasks: old"])


@test(seconds=90)
def test_unjudged_a_version_that_has_passed_is_not_switched_back_by_a_later_deploy(scene):
    service = behind_a_proxy(scene)
    start_old_task(service)
    command = background(service.task("new", "v2"))
    service.deploy("version=v2 --keep-old", command)
    service.task("new", "v2", "status=500")
    Traffic(service.port, rate=20, seconds=60)
    service.deploy("version=v2 --probation 10s", command, 1, ["--rollback", "no task was stopped"])
