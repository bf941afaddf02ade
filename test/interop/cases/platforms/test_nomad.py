"""The jobs of packaging/nomad on a real Nomad."""
import pathlib
import re

from rig import KEY_TEXT, POOL, check, test, wait_until
from rig.clients import Load
from rig.platforms.nomad import ADDRESS, INSTALLED, JOBS, Nomad

TOOLS = ["nomad"]
POST_MS = 8000  # Longer than Nomad's default kill_timeout.


def job_file(scene, name, version):
    """The shipped job, with a server that loses its requests when it is signalled."""
    text = (JOBS / name).read_text(encoding="utf-8")
    for old, new in (('"-m", "http.server", ("[^"]+")', rf'"{INSTALLED}/slow_server.py", \1, "{POST_MS}", "{version}"'),
                     ("env {", f'env {{\nSHOAL_TASK_BACKEND = "{POOL}"')):
        text, found = re.subn(old, new, text)
        check(found == 1, f"{name} has no {old}")
    path = pathlib.Path(scene.path(name))
    path.write_text(text, encoding="utf-8")
    return path


def rolling_update(scene, name):
    scene.key = KEY_TEXT
    with Nomad(scene) as nomad:
        haproxy = scene.haproxy()
        scene.sidecar(haproxy, more={"gossip": {"bind": f"{ADDRESS}:7946", "profile": "lan"}})
        nomad.run("var", "put", "nomad/jobs", f"gossip_key={KEY_TEXT}")

        def deploy(version):
            # It returns when Nomad calls the deployment successful, which it does by /livez.
            nomad.run("job", "run", "-var", f"join={ADDRESS}", job_file(scene, name, version))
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
