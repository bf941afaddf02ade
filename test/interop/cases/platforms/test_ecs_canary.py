"""Tests the canary release script packaging/canary/ecs with the real AWS CLI, HAProxy and shoal, against a mock of
ECS."""
import contextlib
import pathlib
import signal

from rig import POOL, check, children_of, test, wait_until
from rig.clients import Traffic
from rig.platforms import tools
from rig.platforms.canary import QUICK, UNDECIDED, Recipe
from rig.platforms.ecs_services import FAMILY, Services

TOOLS = ["aws"]
PLACEMENT = {"desiredCount": 2, "capacityProviderStrategy": [{"capacityProvider": "FARGATE", "base": 1, "weight": 1}],
             "networkConfiguration": {"awsvpcConfiguration": {"subnets": ["subnet-1"], "securityGroups": ["sg-1"]}}}
BOTH = {"app": "1", "app-canary": "2"}


class Site:
    """Sets up an ECS service `app` that runs revision 1 of its task definition, and sends it requests continuously."""

    def __init__(self, scene):
        aws = tools.folder_of("aws")
        self.scene, haproxy = scene, scene.haproxy(bare=True)
        self.sidecar = scene.sidecar(haproxy)
        self.ecs = Services(scene, self.sidecar)
        self.ecs.call("CreateService", {"cluster": "shoal", "serviceName": "app", "taskDefinition": f"{FAMILY}:1",
                                        **PLACEMENT})
        self.traffic = Traffic(haproxy.http_port, seconds=400)
        self.recipe = Recipe(scene, self.traffic, "ecs", ["shoal", "app"], aws,
                             {**self.ecs.env, "SHOAL_GOSSIP_JOIN": self.sidecar.gossip})

    def break_revision(self, revision):
        pathlib.Path(self.scene.path(f"{revision}.mode")).write_text("100", encoding="ascii")

    def in_first_step(self, *flags):
        program = self.recipe.start("2", "--steps", "25,100", *flags)
        program.log.wait_for("step 1 of", 120)
        return program

    def check(self, revisions, *serving):
        check(self.ecs.revisions() == revisions, f"ECS has {self.ecs.revisions()}, not {revisions}")
        self.recipe.check_serving(*serving)


@test(seconds=400, home="long-platforms")
def test_the_ecs_recipe_releases_a_good_revision_and_removes_bad_ones(scene):
    site = Site(scene)
    for _ in range(2):
        site.recipe.run("2", *QUICK)
        site.check({"app": "2"}, "2")
    site.break_revision("3")
    site.recipe.run("3", *QUICK, code=1)
    site.check({"app": "2"}, "2")
    site.ecs.unstartable.add("4")
    site.recipe.env["CANARY_START_TIMEOUT"] = "1s"
    site.recipe.run("4", code=1)
    site.check({"app": "2"}, "2")
    check({worker for _, _, worker in site.traffic.failed()} == {"3"}, f"{site.traffic.failed()}")


@test(seconds=400, home="long-platforms")
def test_the_ecs_recipe_stops_nothing_while_a_release_is_unfinished_and_resumes_it(scene):
    site = Site(scene)
    site.recipe.run("2", *UNDECIDED, code=75)
    check(PLACEMENT.items() <= site.ecs.services["app-canary"].items(), f"{site.ecs.services}")
    site.recipe.run("3", code=1)
    site.recipe.run("2", "--no-such-flag", code=64)
    site.check(BOTH, "1", "2")

    cancelled = site.in_first_step()
    rollout, = children_of(cancelled.pid)
    cancelled.signal(signal.SIGTERM)
    site.recipe.check_exit(cancelled, 128 + signal.SIGTERM)
    wait_until(lambda: not command_line(rollout), 30, "the rollout ends with the recipe")
    overruled = site.in_first_step()
    site.sidecar.command("share", POOL, "version=2", "50%")
    site.recipe.check_exit(overruled, 1)
    site.recipe.run("2", "--steps", "50", *QUICK[2:], code=75)
    site.check(BOTH, "1", "2")

    site.ecs.unstartable.add("2")
    site.recipe.run("2", *QUICK, code=75)
    site.check(BOTH, "2")
    site.ecs.unstartable.clear()
    site.recipe.run("2", *QUICK)
    site.check({"app": "2"}, "2")
    check(not site.traffic.failed(), f"{site.traffic.failed()}")


def command_line(pid):
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
    return b""


@test(seconds=400, home="long-platforms")
def test_the_ecs_recipe_keeps_a_rejected_canary_that_alone_serves(scene):
    site, reject = Site(scene), pathlib.Path(scene.path("reject"))
    program = site.in_first_step("--check", f"test ! -e {reject}")
    for task in site.ecs.tasks["app"]:
        task.stop()
    reject.touch()
    site.recipe.check_exit(program, 1)
    site.check(BOTH, "2")
    site.sidecar.command("share", POOL, "version=2", "0%")
    site.recipe.run("2", *QUICK, code=1)
    site.check(BOTH, "2")
    check(not site.traffic.failed(), f"{site.traffic.failed()}")
