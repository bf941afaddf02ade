"""Tests `shoal deploy` with real tasks, by checking the responses that clients get."""
import json
import os
import pathlib
import signal

from rig import POOL, check, hold_true, test, wait_until
from rig.cli.commands import begin, end, run, said
from rig.clients import Traffic
from rig.proxy.proxy import Proxy
from rig.shares.deployments import (EXITS, LOOPS, Service, background, check_answers, findable, foreground, runs,
                                    with_etcd_alone, with_old_task)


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
    run(service.sidecar, "maint old --wait")
    service.deploy("--rollback", code=1, says=["`shoal ready old`"])
    run(service.sidecar, "ready old --wait")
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
    service = with_etcd_alone(scene)
    near, far = findable(service.task("near", "v1")).start(wait=False), service.task("far", "v1").start()
    run(service.sidecar, "wait --serving 2 --timeout 40s")
    traffic = Traffic(service.port, rate=20, seconds=120)
    looping = findable(service.task("looping", "v2", more=LOOPS))
    service.deploy("version=v2", background(looping), 1, ["its worker exited with status 3"])
    service.deploy("version=v3 --count 1", background(service.task("new", "v3")),
                   says=["stop them yourself if they still run: far"])
    check(near.wait(10) == 0 and far.running(), "the wrong tasks were stopped")
    service.check_serves("new")
    check_answers(traffic, "near", "far", "new")


@test(seconds=90)
def test_deploy_and_drain_with_etcd_alone_leave_the_starting_tasks_of_another_prefix_alone(scene):
    service = with_etcd_alone(scene, prefix="/services/ours-")
    service.task("old", "v1").start()
    starts_slowly = {"etcd": {"prefix": "/services/theirs-"},
                     "worker": {"command": ["sleep", "600"], "socket": "reserve"}}
    theirs = findable(service.task("theirs", "v2", more=starts_slowly)).start(wait=False)
    wait_until(lambda: said("status")[0] == 0, 20, "the control socket of the other cluster's task")
    run(service.sidecar, "wait --serving 1 --timeout 40s")
    service.deploy("version=v2", ["false"], 1, ["exited with status 1"])
    run(service.sidecar, "drain --tag version=v2 --stop", 1, ["nothing was changed"])
    check(theirs.running(), "the other cluster's task was stopped")


@test(seconds=60)
def test_deploy_says_that_it_waits_while_its_only_sidecar_is_away(scene):
    service, _ = with_old_task(scene, "v1")
    deploying = service.begin("version=v2")
    while "waiting for 1 task" not in deploying.stdout.readline():
        check(deploying.poll() is None, "the deployment has ended")
    service.sidecar.kill()
    end(deploying, 69, ["waiting for the shoal that this command talks to"])
