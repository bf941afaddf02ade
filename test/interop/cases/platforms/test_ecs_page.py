"""Tests the commands in docs/ecs.md and docs/reference/ecs.md and the shipped task definitions, with two services
under load. The AWS CLI, HAProxy, shoal and the servers are real. ECS is simulated by rig/platforms/ecs_cloud.py."""
import json
import os
import pathlib
import re
import signal

from rig import check, documents, hold_true, test
from rig.platforms.ecs import document
from rig.platforms.ecs_images import DATABASE, UVICORN
from rig.platforms.ecs_page import SERVICES, Site, uvicorn_children
from rig.platforms.ecs_task import UNHEALTHY

TOOLS = ["aws"]
LONG = "long-platforms"
WORKER_FILES = {"own_image": "worker-task.json", "attached": "worker-task-attached.json",
                "volume": "worker-task-volume.json", "host": "worker-task-ec2-host.json",
                "bridge": "worker-task-ec2-bridge.json"}


def check_stopped_cleanly(tasks):
    for task in tasks:
        check(task.is_stopped and set(task.exit_codes().values()) == {0}, f"{task.name}: {task.exit_codes()}")


def redeploy_haproxy(site):
    site.type(re.search(r"`(aws ecs update-service [^`]+ --force-new-deployment)`", document())[1])
    site.wait_stable()


def fail_both_services(site):
    """Kills uvicorn's child processes in one task of the service `admin`, and deploys a version of the service `shop`
    that responds to every request with 500. Checks that ECS replaces the dead task and rolls the deployment back."""
    shop, admin = site.services["shop"], site.services["admin"]
    serving, (dead, spared) = shop.live(), admin.live()
    site.next_answers("admin")
    site.check_answers()
    for pid in uvicorn_children(dead):
        os.kill(pid, signal.SIGKILL)
    deployment = site.deploy_shop(is_broken=True)
    site.wait(lambda: deployment.state != "IN_PROGRESS", "the end of the deployment", 600 / site.cloud.speed)
    check(deployment.state == "FAILED", "the circuit breaker has not tripped")
    site.wait(lambda: dead.stop_reason, "ECS to stop the dead worker", 300 / site.cloud.speed)
    site.wait(lambda: shop.live() == serving, "the rollback")
    check(spared in admin.live(), "the healthy worker was replaced too")
    answers = site.next_answers("admin")
    check({one.task for one in answers if one.status == 200} == {task.name for task in admin.live()}, f"{answers}")
    site.check_answers(may_fail=["admin"])


@test(seconds=300, home="platforms")
def test_ecs_keeps_two_routes_apart_replaces_a_dead_worker_and_rolls_back_a_version_that_answers_500(scene):
    with Site(scene, admin_server=UVICORN) as site:
        site.start_proxy()
        site.start_workers()
        fail_both_services(site)


@test(seconds=600, home=LONG)
def test_ecs_replaces_a_dead_worker_and_rolls_back_at_the_definitions_own_pace(scene):
    with Site(scene, speed=1, admin_server=UVICORN) as site:
        site.start_haproxy()
        site.start_workers()
        fail_both_services(site)


def survive_database_outage(site):
    shop = site.services["shop"]
    old, before = shop.live(), set(shop.tasks)
    (DATABASE / "down").touch()
    site.wait(lambda: all(task.health == UNHEALTHY for task in old), "every task to be unhealthy")
    # ECS starts replacements for the two unhealthy tasks, and these fail too. Waiting for two rounds of them (four
    # tasks) makes the outage last longer than ECS needs to declare a new task unhealthy.
    site.wait(lambda: sum(task.is_stopped for task in set(shop.tasks) - before) >= 4, "replacements to give up")
    check(all(task.stop_reason is None for task in old), "ECS has stopped a task that still served")
    site.check_answers()
    (DATABASE / "down").unlink()
    site.wait(lambda: all(task.health != UNHEALTHY or task.stop_reason for task in old), "the old tasks to recover")
    site.wait_stable()
    site.wait(lambda: {one.task for one in site.next_answers("shop")} == {task.name for task in shop.live()},
              "every task to serve")
    site.check_answers()


def of_worker_file(name, file):
    @test(seconds=600, home=LONG)
    def deploys(scene):
        with Site(scene, worker_file=file) as site:
            site.start_haproxy()
            site.start_workers()
            old = site.services["shop"].live()
            site.deploy_shop()
            site.wait_stable()
            check_stopped_cleanly(old)
            check({one.version for one in site.next_answers("shop")} == {"shop:2"}, "the old version still answers")
            survive_database_outage(site)

    @test(seconds=600, home=LONG)
    def fails(scene):
        with Site(scene, worker_file=file, admin_server=UVICORN) as site:
            site.start_haproxy()
            site.start_workers()
            fail_both_services(site)
    return {f"test_ecs_deploys_and_serves_through_a_database_outage_with_{name}": deploys,
            f"test_ecs_replaces_a_dead_worker_and_rolls_back_with_{name}": fails}


def of_front(name, start):
    @test(seconds=600, home=LONG)
    def run(scene):
        with Site(scene) as site:
            start(site)
            site.start_workers()
            haproxies, workers = site.services["haproxy"].live(), [site.services[one].live() for one in SERVICES]
            redeploy_haproxy(site)
            check_stopped_cleanly(haproxies)
            check([site.services[one].live() for one in SERVICES] == workers, "workers were replaced too")
            servers, _ = site.first_commands()
            check(all(task.host.address in servers for tasks in workers for task in tasks), servers)
            site.check_answers()
    return {f"test_ecs_replaces_every_haproxy_and_runs_commands_with_{name}": run}


for _tests in (*(of_worker_file(*one) for one in WORKER_FILES.items()), of_front("one_container", Site.start_haproxy),
               of_front("two_containers", lambda site: site.start_haproxy("haproxy-task-two-containers.json")),
               of_front("the_proxy", Site.start_proxy)):
    for _name, _test in _tests.items():
        _test.__name__ = _name
        globals()[_name] = _test
del _test


@test(seconds=600, home=LONG)
def test_ecs_keeps_haproxy_serving_when_the_sidecars_container_is_killed(scene):
    with Site(scene) as site:
        site.start_haproxy("haproxy-task-two-containers.json")
        site.start_workers()
        sidecars = {task.containers["shoal"]: task for task in site.services["haproxy"].live()}
        sidecar = next(iter(sidecars))
        hold_true(lambda: sidecar.runs, 60 / site.cloud.speed, "it runs for long enough to be restarted")
        killed = sidecar.program
        sidecar.signal(signal.SIGKILL)
        site.wait(lambda: sidecar.program is not killed, "the restart policy")
        site.deploy_shop()
        site.wait_stable()
        check(site.services["haproxy"].live() == list(sidecars.values()), "a HAProxy task was replaced")
        site.check_answers()


@test(seconds=600, home=LONG)
def test_ecs_removes_a_retired_route_by_a_command_on_fargate(scene):
    with Site(scene, speed=2) as site:
        site.start_proxy()
        site.start_workers()
        site.first_commands()
        site.check_answers()
        # A proxy may refuse to remove routes for a minute after it starts.
        for task in site.services["haproxy"].live():
            hold_true(lambda task=task: not task.stop_reason, 65 - task.containers["proxy"].uptime(), "it runs")
        site.commands(lambda: site.follow("routes --remove"))
        site.wait(lambda: {one.status for one in site.next_answers("admin")} == {404}, "the route to be gone", 30)
        site.check_answers(may_fail=["admin"])


@test(seconds=600, home=LONG)
def test_ecs_changes_the_key_by_the_steps_of_the_page(scene):
    with Site(scene) as site:
        site.start_haproxy()
        site.start_workers()
        counts, = site.commands(lambda: site.follow("changed_key_arn=$("))
        (first, old), *_, (second, new) = site.cloud.secrets.items()
        check("6/6 6/6" in counts and old not in counts, counts)
        change, remove = (block.text for block in documents.read(document())[0] if block.language == "json")
        command = re.search(r"(?m)^aws ecs run-task .*\)$", document())[0] + " --overrides file://step.json"

        def step(overrides):
            pathlib.Path(scene.path("step.json")).write_text(overrides, encoding="utf-8")
            site.commands(lambda: site.type(command))
        step(change)
        site.cloud.secrets.update({first: new, second: old})
        step(remove)
        redeploy_haproxy(site)
        site.deploy_shop()
        site.wait_stable()
        site.check_answers()


@test(seconds=600, home=LONG)
def test_ecs_replaces_a_single_haproxy_with_an_elastic_ip(scene):
    with Site(scene) as site:
        site.follow("start_haproxy() {")
        site.start_workers()
        (old,), workers = site.services["haproxy-1"].live(), [site.services[one].live() for one in SERVICES]
        site.follow("start_haproxy haproxy-2")
        site.wait_stable()
        check_stopped_cleanly([old])
        check([site.services[one].live() for one in SERVICES] == workers, "workers were replaced too")
        site.deploy_shop()  # New workers must find the new HAProxy through the DNS name that they used for the old one.
        site.wait_stable()
        site.check_answers()
        # Simulate the loss of HAProxy's EC2 instance. The manual's start_haproxy function must then start a
        # replacement.
        lost, = site.services["haproxy-2"].live()
        lost.host.run("ip", "link", "set", "eth0", "down")
        site.type("start_haproxy haproxy-3 i-0123456789abcdef3")
        for name in SERVICES:
            site.wait(lambda name=name: {one.status for one in site.next_answers(name)} == {200}, f"{name} to serve")
        site.check_answers(may_fail=SERVICES)


@test(seconds=600, home=LONG)
def test_ecs_logs_requests_and_the_metric_that_scaling_tracks(scene):
    with Site(scene) as site:
        site.type("export metrics_namespace=shoal/production")
        site.start_haproxy()
        site.start_workers()
        tasks = site.services["haproxy"].live()

        def last_minutes():
            lines = [json.loads(line) for task in tasks for line in task.log().splitlines() if '"_aws"' in line]
            return [line for line in lines if line["Backend"] == "shop" and line["RequestCount"] > 0]
        site.wait(lambda: len(last_minutes()) >= 4, "two intervals of both HAProxies", 200)
        line = max(last_minutes(), key=lambda one: one["_aws"]["Timestamp"])
        check(line["_aws"]["CloudWatchMetrics"][0]["Namespace"] == "shoal/production", f"{line}")
        check(line["TaskCount"] == 2 and line["RequestCountPerTask"] == line["RequestCount"] / 2, f"{line}")
        check(all("GET /page" in task.log() for task in tasks), "a HAProxy has no access log")
