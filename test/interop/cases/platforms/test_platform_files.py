"""Validates the files for Compose, Nomad, Kubernetes and GitHub Actions without deploying them. Also checks that shoal
accepts the arguments and environment variables in those files."""
import json
import pathlib
import re
import subprocess

import yaml
from rig import KEY_TEXT, ROOT, SHOAL, check, test
from rig.documents import settings
from rig.platforms import nomad, tools

TOOLS = ["compose", "nomad"]
PACKAGING = pathlib.Path(ROOT, "packaging")
# Maps each image that packaging/Dockerfile builds to its default arguments for shoal.
OUR_IMAGES = {"shoal": [], "shoal-worker": ["task", "--", "python3", "/app/server.py"],
              "shoal-haproxy": ["sidecar", "--", "haproxy", "-W", "-db", "-f", "/etc/haproxy/haproxy.cfg"]}


def run(*words, **options):
    return subprocess.run(words, capture_output=True, text=True, timeout=60, check=False, **options)


def stop_seconds():
    return int(settings()["task.stop_timeout"]["default"].strip('"s'))


def haproxy_ports():
    text = (PACKAGING / "haproxy.cfg").read_text(encoding="utf-8")
    return {int(port) for port in re.findall(r"(?m)^ +bind \S*:(\d+)", text)}


def shoal_words(image, entry_point, command):
    """Returns the arguments that a container passes to shoal, or None if the container runs another program."""
    if entry_point:
        return entry_point[1:] + command if entry_point[0].endswith("/shoal") else None
    name = image.rpartition("/")[2].partition(":")[0]
    return command or OUR_IMAGES[name] if name in OUR_IMAGES else None


def check_accepted(where, words, environment):
    unknown = set(environment) - {one["variable"] for one in settings().values()}
    check(not unknown, f"{where}: {unknown} are no settings")
    said = run(SHOAL, "config", "check", *words, env=environment)
    check(said.returncode == 0, f"{where}: {said.stderr}")


@test(seconds=120)
def test_actionlint_accepts_the_workflows(scene):
    actionlint = f"{tools.folder_of('compose')}/bin/actionlint"
    paths = sorted(pathlib.Path(ROOT, ".github", "workflows").iterdir())
    done = run(actionlint, "-oneline", *paths, cwd=ROOT)
    check(paths and done.returncode == 0, done.stdout + done.stderr)
    planted = run(actionlint, "-oneline", "-", input=paths[0].read_text(encoding="utf-8").replace("runs-on", "run-on"))
    check("run-on" in planted.stdout, f"a planted mistake was not found: {planted}")


def compose_services(path):
    words = (f"{tools.folder_of('compose')}/bin/docker-compose", "-f", path, "config", "--format=json")
    without_key = run(*words, env={})
    check(path.name == "etcd.yaml" or "SHOAL_GOSSIP_KEY" in without_key.stderr and without_key.returncode != 0,
          f"{path.name} gossips without a key")
    done = run(*words, env={"SHOAL_GOSSIP_KEY": KEY_TEXT})
    check(done.returncode == 0 and not done.stderr, f"{path.name}: {done.stderr}")
    return json.loads(done.stdout)


def check_compose_service(where, service, peers):
    command = service.get("command") or []
    served = {int(command[command.index("--proxy-http") + 1])} if command[:1] == ["proxy"] else haproxy_ports()
    for port in service.get("ports", []):
        check(port["host_ip"] == "127.0.0.1" and port["target"] in served, f"{where} publishes {port}")
    for volume in service.get("volumes", []):
        check(volume["type"] != "bind" or pathlib.Path(volume["source"]).exists(), f"{where} mounts {volume}")
    if service["image"] != "python:3-slim":  # This image is exempt because it represents the user's unmodified image.
        check(service.get("read_only") and service.get("cap_drop") == ["ALL"], f"{where} may write or do too much")
    words = shoal_words(service["image"], service.get("entrypoint"), command)
    if words is None or words[0] == "install":
        return
    check(service.get("stop_grace_period") == f"{stop_seconds()}s", f"{where} has not task.stop_timeout to stop")
    if "--attach" in words:
        server = service["network_mode"].removeprefix("service:")
        check(server in service["depends_on"], f"{where} is not stopped before {server}")
    environment = {name: value for name, value in service.get("environment", {}).items() if value is not None}
    check_accepted(where, words, environment)
    seed = environment.get("SHOAL_GOSSIP_JOIN")
    nodes = environment.get("SHOAL_ETCD_ENDPOINTS", "").replace(":2379", "").split(",")
    meets = seed in peers or set(nodes) <= peers
    check(meets if words[0] == "task" else seed is None, f"{where} joins {seed} and {nodes}")


@test(seconds=120)
def test_compose_files_name_only_what_exists(scene):
    first = compose_services(PACKAGING / "compose.yaml")
    for path in [PACKAGING / "compose.yaml", *sorted((PACKAGING / "compose").glob("*.yaml"))]:
        file = compose_services(path)
        joins_first = file["networks"]["default"]["name"] == first["networks"]["default"]["name"]
        for name, service in file["services"].items():
            check_compose_service(f"{path.name}, {name}", service, set((first if joins_first else file)["services"]))


@test(seconds=120)
def test_nomad_jobs_are_valid_and_leave_time_for_the_drain(scene):
    formatted = nomad.command("fmt", "-check", nomad.JOBS)
    check(formatted.returncode == 0, f"{formatted}")
    for path in sorted(nomad.JOBS.iterdir()):
        valid = nomad.command("job", "validate", "-var", "join=haproxy", path)
        check(valid.returncode == 0 and "Warning" not in valid.stdout, f"{path.name}: {valid.stdout}{valid.stderr}")
        text = nomad.command("job", "run", "-output", "-var", "join=haproxy", path).stdout
        for number, port in enumerate(("http", "gossip", "admin"), 20000):
            text = text.replace(f"${{NOMAD_ADDR_{port}}}", f"127.0.0.1:{number}")
        for task in json.loads(text)["Job"]["TaskGroups"][0]["Tasks"]:
            if task["Config"]["command"] == "shoal":
                check(task["KillTimeout"] == stop_seconds() * 10**9, f"{path.name} has not task.stop_timeout to stop")
                check_accepted(path.name, task["Config"]["args"], task["Env"])
            else:
                check(task["Lifecycle"] == {"Hook": "prestart", "Sidecar": True}, f"{path.name}: no stop order")


def check_pod(where, pod, seeds):
    for container in pod["containers"]:
        words = shoal_words(container["image"], container.get("command"), container.get("args", []))
        check(words, f"{where}: {container['name']} would be stopped at the same time as shoal")
        environment = {one["name"]: one.get("value", KEY_TEXT) for one in container["env"]}
        check_accepted(where, words, environment)
        check(environment["SHOAL_GOSSIP_JOIN"] in seeds, f"{where} joins no headless service")
        sees_limit = "memory" in container.get("resources", {}).get("limits", {})
        check(words[0] != "proxy" or sees_limit, f"{where}: the proxy would budget the memory of the whole node")
        policies = [one.get("restartPolicy") for one in pod.get("initContainers", [])]
        check("--attach" not in words or policies == ["Always"], f"{where}: no server that outlives shoal")
        pause = container.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0)
        check(pod["terminationGracePeriodSeconds"] >= pause + stop_seconds(), f"{where}: no time for the drain")


@test(seconds=60)
def test_kubernetes_manifests_give_shoal_valid_settings_and_time_for_the_drain(scene):
    objects = [(path.name, one) for path in sorted((PACKAGING / "kubernetes").iterdir())
               for one in yaml.safe_load_all(path.read_text(encoding="utf-8"))]
    seeds = {one["metadata"]["name"] for _, one in objects if one["spec"].get("clusterIP") == "None"}
    pods = [(name, one["spec"]["template"]["spec"]) for name, one in objects if one["kind"] == "Deployment"]
    check(len(pods) == 3, f"{len(pods)} deployments")
    for name, pod in pods:
        check_pod(name, pod, seeds)
