"""Tests what `shoal deploy` checks before its first change, and how it judges a version after the switch."""
import os
import signal

from rig import check, test, wait_until
from rig.cli.commands import ask, end, run, said
from rig.clients import Traffic
from rig.shares.deployments import (background, behind_a_proxy, check_answers, findable, runs, with_etcd_alone,
                                    with_old_task)


def check_used_tags_are_refused(service, prepare=lambda task: task):
    first, bad, fixed = (prepare(service.task(*each)) for each in (("first", "v1"), ("bad", "v2"), ("fixed", "v2")))
    service.deploy("version=v1", background(first))
    traffic = Traffic(service.port, rate=20, seconds=150)
    service.deploy("version=v1", background(service.task("changed", "v1")), 1, ["nothing was changed", "new value"])
    service.deploy("version=v1", background(first), says=["an earlier run has deployed version=v1"])

    service.deploy("version=v2 --keep-old", background(bad))
    service.deploy("--rollback")
    for command in (background(fixed), background(bad)):
        service.deploy("version=v2", command, 1, ["nothing was changed", "rolled back", "(bad)"])
    service.check_serves("first")
    stopped = said("drain", "bad", "--stop", "--wait", *(service.way if service.sidecar.gossips else ()))
    check(stopped[0] == 0, f"{stopped}")
    service.deploy("version=v2", background(fixed))
    service.check_serves("fixed")
    check_answers(traffic, "first", "bad", "fixed")


@test(seconds=150)
def test_deploy_does_not_take_the_running_tasks_of_a_used_tag_for_a_new_release(scene):
    check_used_tags_are_refused(behind_a_proxy(scene))


@test(seconds=150)
def test_deploy_with_etcd_alone_does_not_take_the_running_tasks_of_a_used_tag_for_a_new_release(scene):
    check_used_tags_are_refused(with_etcd_alone(scene), findable)


@test(seconds=60)
def test_deploy_refuses_a_command_for_a_version_that_was_started_by_hand_and_serves(scene):
    service, _ = with_old_task(scene, "v1")
    service.deploy("version=v1", background(service.task("changed", "v1")), 1, ["version=v1 serves already"])


@test(seconds=150)
def test_an_interrupted_deploy_of_a_first_version_or_of_a_fix_can_be_repeated(scene):
    service = behind_a_proxy(scene)

    def interrupt_and_repeat(name, version):
        command = background(service.task(name, version))
        deploying = service.begin(f"version={version} --count 2", command)
        run(service.sidecar, f"wait --tag version={version} --serving 1 --timeout 40s")
        os.killpg(deploying.pid, signal.SIGINT)
        end(deploying, 130)
        service.deploy(f"version={version}", command, says=["the command is not run"])
        service.check_serves(name)

    interrupt_and_repeat("first", "v1")
    service.deploy("version=v2", ["false"], 1)
    interrupt_and_repeat("fixed", "v2")


@test(seconds=90)
def test_a_version_that_deploy_has_rejected_counts_as_rolled_back_when_it_is_started_again(scene):
    service = behind_a_proxy(scene)
    service.deploy("version=v1", background(service.task("first", "v1")))
    service.deploy("version=v2", ["false"], 1)
    again = service.task("again", "v2").start()
    run(service.sidecar, "wait --tag version=v2 --serving 1 --timeout 40s")
    finding = "version=v2 is rolled back, and 1 of its tasks still runs [warning]"
    wait_until(lambda: finding in ask(service.sidecar, "doctor")[1], 10, "doctor's finding")
    run(again, "drain again --stop --wait")
    wait_until(lambda: "rolled back" not in ask(service.sidecar, "doctor")[1], 10, "the end of the finding")


@test(seconds=150)
def test_deploy_takes_back_a_version_that_crashes_or_hangs_in_its_probation(scene):
    scene.has_probation = True
    service, old = with_old_task(scene, "v1")
    Traffic(service.port, rate=20, seconds=150)
    for version, mode, reason in (("v2", "crash=120", "exited with status 1"), ("v3", "delay=60", "few or none")):
        bad = service.task(f"bad-{version}", version, mode, {"task": {"drain_timeout": "1s"}})
        service.deploy(f"version={version}", background(bad), 1, [reason, "switching back"])
        check(runs(old), "the old task was stopped")
        service.check_serves("old")


@test(seconds=90)
def test_deploy_does_not_blame_a_version_for_the_errors_that_the_old_one_had_too(scene):
    # With ejection, the old version would stand in for the failing new one at times.
    service, _ = with_old_task(scene, "v1", {"haproxy": {"eject": False}})
    Traffic(service.port, rate=20, paths=("/broken",), seconds=90).wait(20)
    service.deploy("version=v2", background(service.task("new", "v2")), says=["deployed version=v2"])
    service.check_serves("new")
