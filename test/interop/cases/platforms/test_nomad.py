"""Tests the jobs in packaging/nomad and the canary script packaging/canary/nomad on a real Nomad."""
import collections
import pathlib
import re

from rig import KEY_TEXT, POOL, check, test, wait_until
from rig.clients import Load, Traffic
from rig.platforms import tools
from rig.platforms.canary import QUICK, UNDECIDED, Recipe
from rig.platforms.nomad import ADDRESS, INSTALLED, JOBS, Nomad

TOOLS = ["nomad"]
POST_MS = 8000  # Each POST takes longer than Nomad's default kill_timeout of 5 s.


def job_file(scene, name, server, *words):
    """Writes a copy of the shipped job `name`, edited to run `server`, and returns its path. The test servers drop
    their requests when signalled, so a missing drain causes failures."""
    text = (JOBS / name).read_text(encoding="utf-8")
    arguments = ", ".join(f'"{word}"' for word in words)
    for old, new in (('"-m", "http.server", ("[^"]+")', rf'"{INSTALLED}/{server}", \1, {arguments}'),
                     ("env {", f'env {{\nSHOAL_TASK_BACKEND = "{POOL}"')):
        text, found = re.subn(old, new, text)
        check(found == 1, f"{name} has no {old}")
    path = pathlib.Path(scene.path(name))
    path.write_text(text, encoding="utf-8")
    return path


def start_proxy(scene, nomad, **options):
    scene.key = KEY_TEXT
    haproxy = scene.haproxy(**options)
    scene.sidecar(haproxy, more={"gossip": {"bind": f"{ADDRESS}:7946", "profile": "lan"}})
    nomad.run("var", "put", "nomad/jobs", f"gossip_key={KEY_TEXT}")
    return haproxy


def rolling_update(scene, name):
    with Nomad(scene) as nomad:
        haproxy = start_proxy(scene, nomad)

        def deploy(version):
            # `nomad job run` returns when the deployment has succeeded, which Nomad judges by each task's /livez.
            nomad.run("job", "run", "-var", f"join={ADDRESS}",
                      job_file(scene, name, "slow_server.py", POST_MS, version))
            serving = {server.name for server in haproxy.servers() if server.in_rotation}
            check(len(serving) == 3, f"Nomad is done, and HAProxy has {haproxy.servers()}")
            return serving
        before = deploy("v1")
        load = Load(haproxy.http_port, seconds=400, clients=12, pause_ms=10, gets=False)
        haproxy.wait_requests(12)
        check(not before & deploy("v2"), "an old task is still in rotation")
        result = load.result()
        check(result["failed"] == 0 and len(result["by_worker"]) >= 5, f"{result}")
        scene.say(f"{name}: {result['ok']} POSTs of {POST_MS / 1000:g} s through a rolling update, none failed")
        nomad.run("job", "stop", "app")
        wait_until(lambda: all(one["ClientStatus"] == "complete" for one in nomad.allocations("app")), 60,
                   "every task has ended", every=0.5)
        check(not any(server.in_rotation for server in haproxy.servers()), f"{haproxy.servers()} are left")


@test(seconds=600)
def test_nomad_replaces_tasks_without_a_failed_post(scene):
    rolling_update(scene, "task.nomad.hcl")


@test(seconds=600)
def test_nomad_replaces_attached_servers_without_a_failed_post(scene):
    rolling_update(scene, "attached.nomad.hcl")


class Releases:
    """Runs three tasks of v1 under a load that needs at least two of them. HAProxy does not retry requests."""

    def __init__(self, scene, nomad, name):
        self.nomad, haproxy = nomad, start_proxy(scene, nomad, bare=True)
        self.job = job_file(scene, name, "limited_server.py", "${var.version}", 22)
        self.deploy("v1")
        self.traffic = Traffic(haproxy.http_port, rate=40, seconds=600)
        self.recipe = Recipe(scene, self.traffic, "nomad", [self.job], tools.folder_of("nomad"), {
            "NOMAD_VAR_join": ADDRESS, "SHOAL_GOSSIP_JOIN": ADDRESS, "SHOAL_GOSSIP_KEY": KEY_TEXT})

    def deploy(self, version):
        self.nomad.run("job", "run", "-var", f"join={ADDRESS}", "-var", f"version={version}", self.job)

    def check(self, *versions):
        """Checks that exactly `versions` are running and serving. Returns the IDs of their allocations."""
        def running():
            return {one["ID"] for one in self.nomad.allocations("app") if one["ClientStatus"] == "running"}
        wait_until(lambda: len(running()) == 3 * len(versions), 60, f"three tasks each of {versions}", every=1)
        self.recipe.check_serving(*versions)
        return running()


@test(seconds=600)
def test_the_nomad_recipe_releases_a_good_version_rejects_a_bad_one_and_a_plain_update_follows(scene):
    with Nomad(scene) as nomad:
        site = Releases(scene, nomad, "task.nomad.hcl")
        site.recipe.run("v2", *QUICK)
        good = site.check("v2")
        site.recipe.run("bad-v3", *QUICK, code=1)
        check(site.check("v2") == good, "the rollback has replaced tasks of v2")
        site.deploy("v4")
        site.check("v4")
        failed = collections.Counter((status, worker) for _, status, worker in site.traffic.failed())
        check(set(failed) == {(500, "bad-v3")}, f"of {len(site.traffic.answers)} requests failed: {failed}")
        scene.say(f"of {len(site.traffic.answers)} requests only the bad version's {failed.total()} failed")


@test(seconds=600)
def test_the_nomad_recipe_resumes_and_refuses_what_would_replace_serving_tasks(scene):
    with Nomad(scene) as nomad:
        site = Releases(scene, nomad, "attached.nomad.hcl")
        site.recipe.run("v2", *UNDECIDED, code=75)
        both = site.check("v1", "v2")
        site.recipe.run("v3", *QUICK, code=1)
        check(site.check("v1", "v2") == both, "a second release has replaced tasks")
        site.recipe.run("v2", *QUICK)
        released = site.check("v2")
        site.recipe.run("v2", *QUICK)
        text = site.job.read_text(encoding="utf-8")
        site.recipe.env["CANARY_START_TIMEOUT"] = "3s"
        for old, new, version, code in (("limited_server", "missing", "v2", 1), ('group "app"', 'group "b"', "v3", 1),
                                        ("SHOAL_NODE_TAGS", "TAGS", "v3", 64), ("limited_server", "missing", "v3", 1)):
            site.job.write_text(text.replace(old, new), encoding="utf-8")
            site.recipe.run(version, *QUICK, code=code)
            check(site.check("v2") == released, f"{version} with {new} has replaced tasks")
        check(released < both and not site.traffic.failed(), f"{released} of {both}; {site.traffic.failed()}")
