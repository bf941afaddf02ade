"""packaging/ecs: task definitions that keep the rules of AWS's documents, and whose settings shoal takes. AWS is not
asked; test_terraform.py has the tests that need its tools."""
import json
import os
import re
import shutil
import subprocess

from rig import POOL, PROGRAMS, PYTHON, ROOT, SHOAL, Log, check, children_of, free_port, test, wait_until
from rig.platforms.ecs import (C, ECS, FILES, KEY, TRUST_SECRET, changed, definition, document, environment,
                               metadata_file, runs_shoal, token)
from rig.platforms.ecs_rules import problems


def program_of(container):
    return next(word for word in container["entryPoint"] + container["command"] if word.endswith("/shoal"))


def arguments(container):
    """What shoal itself gets, whatever stands in front of it."""
    words = container["entryPoint"] + container.get("command", [])
    return words[words.index(program_of(container)) + 1:]


def config(what, container):
    """`shoal config check|print` with the container's environment and command."""
    return subprocess.run([SHOAL, "config", what, "-o", "json", *arguments(container)], env=environment(container),
                          capture_output=True, text=True, check=False, timeout=10)


def in_force(container):
    out = config("print", container).stdout
    return {key: entry["value"] for key, entry in json.loads(out).items()}


def seconds(duration):
    units = {"ms": 0.001, "s": 1, "m": 60, "h": 3600}
    return sum(int(n) * units[unit] for n, unit in re.findall(r"(\d+)(ms|s|m|h)", duration))


def of_proxy(task, container, values):
    """Each proxy needs its own proxy.dir, all need the same acme.dir, and requests have to reach both ports. Its budget
    of memory follows from its container's limit, because cgroup v2 hides the task's from it."""
    found = []
    if not 0 < container.get("memory", 0) <= int(task.get("memory", container.get("memory", 0))):
        found.append("the proxy's container has no limit of memory within the task's")
    is_shared = {volume["name"]: "efsVolumeConfiguration" in volume for volume in task["volumes"]}
    for key, has_to_be_shared in (("proxy.dir", False), ("acme.dir", True)):
        if [is_shared[mount["sourceVolume"]] for mount in container["mountPoints"]
                if values[key].startswith(mount["containerPath"] + "/")] != [has_to_be_shared]:
            found.append(f"{key} is not on {'a shared volume' if has_to_be_shared else 'a volume of its own'}")
    mapped = [str(port["containerPort"]) for port in container["portMappings"]]
    return found + [f"{key} has no port mapping" for key in ("proxy.http", "proxy.https")
                    if values[key].rpartition(":")[2] not in mapped]


def of_shoal(task):
    """What shoal would not take, or would not be well with."""
    found = []
    for one in task["containerDefinitions"]:
        name, stop = one["name"], one.get("stopTimeout", 30)
        # An unchanged image keeps its own user and files; a new volume on Fargate belongs to root.
        is_unchanged = name == "worker" and task["family"] in ("shoal-worker-attached", "shoal-worker-volume")
        is_root = one.get("user", "root").split(":")[0] in ("root", "0") and name != "install"
        if not is_unchanged and (one.get("readonlyRootFilesystem") is not True or is_root):
            found.append(f"{name}: it needs neither root nor a root file system to write to")
        if not runs_shoal(one):
            continue
        checked = json.loads(config("check", one).stdout or "{}")
        if not checked.get("ok") or checked["warnings"]:
            found.append(f"{name}: {checked or config('check', one).stderr}")
            continue
        values = in_force(one)
        given = seconds(values["task.stop_timeout"])
        if given > stop:
            found.append(f"{name}: stopTimeout {stop} s is less than task.stop_timeout {given:g} s")
        # A process 1 above shoal would pass signals to it and reap in its place; nothing is gained.
        if one.get("linuxParameters", {}).get("initProcessEnabled") is not False:
            found.append(f"{name}: shoal is process 1 itself")
        if arguments(one)[0] == "proxy":
            found += of_proxy(task, one, values)
        health = one.get("healthCheck")
        if health is not None:
            if health["command"] != ["CMD", program_of(one), "health"]:
                found.append(f"{name}: healthCheck.command {health['command']}")
            ready = seconds(values.get("task.attach_timeout") or values.get("worker.ready_timeout", "0s"))
            if ready and health["startPeriod"] < ready:
                found.append(f"{name}: startPeriod {health['startPeriod']} s is less than worker.ready_timeout")
    return found


@test(seconds=60)
def test_the_task_definitions_are_what_ecs_takes_and_their_settings_what_shoal_takes(scene):
    check(len(FILES) >= 8, f"only {FILES}")
    for name in FILES:
        task = definition(name)
        check(not problems(task), f"{name}: {problems(task)}")
        check(not of_shoal(task), f"{name}: {of_shoal(task)}")
        # envsubst would fill in `$NAME` too, and Terraform takes `%{` for its own.
        check("$" not in json.dumps(task) and "%{" not in json.dumps(task), f"{name} has a $ that is not a value")
    # A sidecar that ends takes no HAProxy along, even if it ends too early to be restarted.
    sidecar = definition("haproxy-task-two-containers.json")["containerDefinitions"][0]
    check(runs_shoal(sidecar) and sidecar.get("restartPolicy", {}).get("enabled") is True, f"{sidecar['name']}")
    check(sidecar["essential"] is False, "the sidecar's end would be HAProxy's")
    # ECS stops containers in the reverse order of their dependencies: the server outlives the drain.
    server, shoal = definition("worker-task-attached.json")["containerDefinitions"]
    check([d["containerName"] for d in shoal["dependsOn"]] == [server["name"]] and "dependsOn" not in server, "order")
    check(server["stopTimeout"] + shoal["stopTimeout"] <= 120, "Fargate Spot gives two minutes for both")
    for name in set(FILES) - {"keys-task.json", "command-task.json"}:
        container, = filter(runs_shoal, definition(name)["containerDefinitions"])
        check(environment(container).get("SHOAL_NODE_ECS_TAGS") == "true", f"{name} does not ask ECS for tags")
        given = environment(container).keys() & {"SHOAL_TOKEN", "SHOAL_TRUST_SECRET", "SHOAL_TRUST_REQUIRE_TOKEN"}
        check(given == ({"SHOAL_TOKEN"} if name.startswith("worker-") else
                        {"SHOAL_TRUST_SECRET", "SHOAL_TRUST_REQUIRE_TOKEN"}), f"{name} has {given}")
    for name in (name for name in FILES if name.startswith("worker-")):
        # envsubst writes nothing for a variable that is unset.
        task = definition(name, health_path="")
        container, = filter(runs_shoal, task["containerDefinitions"])
        values = in_force(container)
        check(values["worker.ready"].startswith("http:") and values["worker.health"] == values["worker.ready"] and
              values["worker.ready_status"] == values["worker.health_status"], f"{name} has no check of its worker")
        # What the ECS manual tells to write for a server that does not speak HTTP.
        how = "tcp" if name in ("worker-task-attached.json", "worker-task-volume.json") else "queue"
        container["environment"][-6:] = [{"name": "SHOAL_WORKER_HEALTH", "value": how}]
        check(not of_shoal(task) and in_force(container)["worker.ready"] == "auto", f"{name}: {of_shoal(task)}")
    # HAProxy's own end of a stop fits in as well.
    with open(os.path.join(ROOT, "packaging", "haproxy.cfg"), encoding="utf-8") as f:
        shipped = f.read()
    hard_stop = seconds(re.search(r"hard-stop-after (\S+)", shipped).group(1))
    longest = seconds(re.search(r"timeout server (\S+)", shipped).group(1))
    check(f"requests of up to {longest:g} s" in document(), f"the manual promises other requests than of {longest} s")
    for name in ("haproxy-task.json", "haproxy-task-two-containers.json"):
        stop = next(c for c in definition(name)["containerDefinitions"] if c["name"] == "haproxy")["stopTimeout"]
        check(stop >= hard_stop + 10, f"{name}: stopTimeout {stop} s, hard-stop-after {hard_stop:g} s")


BROKEN = [  # (file, where, what stands there instead, what has to be said)
    ("worker-task.json", C + "image", None, "missing"),
    ("worker-task-volume.json", "containerDefinitions/1/essential", True, "may not end"),
    ("worker-task.json", C + "healthCheck/interval", 4, "not within 5 and 300"),
    ("worker-task.json", C + "healthCheck/timeout", 61, "not within 2 and 60"),
    ("worker-task.json", C + "healthCheck/retries", 0, "not within 1 and 10"),
    ("worker-task.json", C + "healthCheck/startPeriod", 301, "not within 0 and 300"),
    ("worker-task.json", C + "healthCheck/command", ["/usr/bin/shoal", "health"], "neither CMD nor"),
    ("worker-task.json", "memory", "4096", "no size of Fargate"),
    ("worker-task.json", "networkMode", "bridge", "Fargate has awsvpc alone"),
    ("worker-task.json", C + "stopTimeout", 121, "more than Fargate's 120"),
    ("worker-task.json", C + "ulimits/0/name", "nproc", "cannot be set on Fargate"),
    ("worker-task.json", C + "linuxParameters/maxSwap", 1, "not on Fargate"),
    ("worker-task.json", C + "portMappings/0/hostPort", 80, "cannot differ"),
    ("worker-task.json", C + "portMappings", [{"containerPort": 7947, "protocol": p} for p in ("tcp", "udp")],
     "twice"),
    ("worker-task.json", C + "logConfiguration/options/awslogs-region", None, "awslogs-region is missing"),
    ("worker-task.json", "executionRoleArn", None, "need an executionRoleArn"),
    ("haproxy-task.json", "volumes", [], "no volume run-haproxy"),
    ("haproxy-task-two-containers.json", "containerDefinitions/1/dependsOn/0/containerName", "sidecar",
     "no container"),
    ("worker-task-ec2-host.json", C + "memory", None, "says how much"),
    ("worker-task-ec2-bridge.json", C + "portMappings/1/containerPort", 7950, "twice"),
    ("worker-task-ec2-bridge.json", C + "portMappings/0/hostPort", 51678, "is reserved"),
    # What ECS takes, and shoal does not.
    ("worker-task.json", C + "stopTimeout", 59, "is less than task.stop_timeout"),
    ("worker-task.json", C + "stopTimeout", None, "is less than task.stop_timeout"),
    ("worker-task.json", C + "environment/4", {"name": "SHOAL_TASK_DRAIN_TIMEOUT", "value": "120s"},
     "is capped by task.stop_timeout"),
    ("worker-task.json", C + "environment/4/value", "91s", "startPeriod 90 s is less"),
    ("worker-task.json", C + "environment/0/name", "SHOAL_GOSSIP_JOINS", "SHOAL_GOSSIP_JOINS"),
    ("worker-task.json", C + "environment/2/value", "80800", "task.listen"),
    ("worker-task.json", C + "command", ["task", "--weights", "1", "--", "/app/server"], "--weights"),
    ("worker-task.json", C + "linuxParameters/initProcessEnabled", True, "shoal is process 1 itself"),
    ("worker-task.json", C + "readonlyRootFilesystem", False, "it needs neither root nor"),
    ("worker-task.json", C + "healthCheck/command", ["CMD-SHELL", "shoal health"], "healthCheck.command"),
    ("proxy-task.json", C + "mountPoints/0/sourceVolume", "acme", "proxy.dir is not on a volume of its own"),
    ("proxy-task.json", "volumes/1/efsVolumeConfiguration", None, "acme.dir is not on a shared volume"),
    ("proxy-task.json", C + "portMappings/1", None, "proxy.https has no port mapping"),
    ("proxy-task.json", C + "memory", None, "no limit of memory"),
    ("proxy-task.json", C + "memory", 2048, "no limit of memory"),
]


@test(seconds=60)
def test_a_task_definition_with_a_mistake_is_found_to_have_it(scene):
    for name, path, value, said in BROKEN:
        task = changed(definition(name), path, value)
        found = problems(task) or of_shoal(task)
        check(any(said in problem for problem in found), f"{name} with {path} = {value!r}: {found}")
        check(len(found) <= 2, f"{name} with {path} = {value!r} is said to have more: {found}")


# ---- what the definitions run


@test(seconds=60)
def test_the_manuals_grpc_task_answers_calls_through_the_shipped_haproxy_cfg(scene):
    section = document().partition("### gRPC\n")[2].partition("\n#")[0]
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more={"gossip": {"key": KEY}})
    task = definition("worker-task.json", seed=sidecar.gossip)
    container, = task["containerDefinitions"]
    container["environment"][-6:] = [{"name": name, "value": value}
                                     for name, value in re.findall(r"`(SHOAL_\w+)=(\w+)`", section)]
    check(not of_shoal(task), f"{of_shoal(task)}")
    port = free_port()
    env = environment(container, SHOAL_NODE_NAME="grpc", SHOAL_NODE_ECS_TAGS="false",
                      SHOAL_GOSSIP_BIND=f"127.0.0.1:{free_port()}", SHOAL_TASK_LISTEN=f"127.0.0.1:{port}")
    del env["SHOAL_TOKEN"]
    scene.run("grpc", [SHOAL, "task", "--", "env", f"SHOAL_PORT_GRPC={port}", f"SHOAL_PORT_HTTP={free_port()}",
                       PYTHON, f"{PROGRAMS}/grpc_worker.py", "grpc"], env=env)
    haproxy.wait_in_rotation("grpc", timeout=30)
    calls = scene.run("calls", [PYTHON, f"{PROGRAMS}/grpc_check.py", haproxy.http_port])
    check(calls.wait(30) == 0, f"a call has failed: {calls.log.text()}")


@test(seconds=30)
def test_a_bridge_task_learns_its_address_and_port_from_the_agents_file_or_says_what_is_missing(scene):
    container = definition("worker-task-ec2-bridge.json")["containerDefinitions"][0]
    program = os.path.join(ECS, "bridge-address")

    def tell(**env):
        words = [program, "sh", "-c", "echo $SHOAL_GOSSIP_ADVERTISE $SHOAL_TASK_ADVERTISE_PORT"]
        return subprocess.run(words, env=environment(container, **env), capture_output=True, text=True, check=False,
                              timeout=20)

    told = tell(ECS_CONTAINER_METADATA_FILE=metadata_file(scene))
    check(told.stdout.split() == ["10.77.0.5:7960", "32769"], f"{told.stdout}{told.stderr}")
    for env, said in (({}, "ECS_ENABLE_CONTAINER_METADATA=true"),
                      ({"SHOAL_TASK_LISTEN": "0.0.0.0:808"}, "no port mapping of the container port 808"),
                      ({"SHOAL_GOSSIP_UDP_PORT": "8080"}, "7950/tcp and 8080/udp to one hostPort"),
                      ({"SHOAL_TASK_LISTEN": "0.0.0.0:7951"}, "no port mapping")):  # UDP alone.
        told = tell(**(env and {**env, "ECS_CONTAINER_METADATA_FILE": metadata_file(scene)}))
        check(told.returncode == 78 and said in told.stderr, f"{env}: {told.returncode}, {told.stderr}")
    # The agent is not done with the file yet.
    late = metadata_file(scene, MetadataFileStatus="", PortMappings=[])
    waiting = scene.run("late", [program, "env"], env=environment(container, ECS_CONTAINER_METADATA_FILE=late))
    wait_until(lambda: any(is_sleeping(pid) for pid in children_of(waiting.pid)), 10, "the script to wait")
    metadata_file(scene)
    check(waiting.wait(10) == 0 and "SHOAL_TASK_ADVERTISE_PORT=32769" in waiting.log.text(), waiting.log.text())


def is_sleeping(pid):
    try:
        with open(f"/proc/{pid}/comm", encoding="ascii") as f:
            return f.read().strip() == "sleep"
    except OSError:
        return False


@test(seconds=60)
def test_the_key_of_a_running_cluster_is_changed_by_the_task_that_is_for_it(scene):
    new = subprocess.run([SHOAL, "keygen"], capture_output=True, text=True, check=True).stdout.strip()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"gossip": {"key": KEY}, "trust": {
        "require_token": True, "secret": [TRUST_SECRET], "dir": scene.path("trust")}})
    task = scene.task([proxy.gossip], "a", more={"gossip": {"key": KEY}, "trust": {"token": token("--backend", POOL)}})
    haproxy.wait_in_rotation("a")
    os.symlink(os.path.abspath(SHOAL), scene.path("shoal"))

    def step(words, key, changed_key, file="keys-task.json"):
        container, = definition(file, seed=proxy.gossip)["containerDefinitions"]
        mark = Log(scene.path("keys.log")).mark()
        own = {"STEP": words} if words else {}
        done = scene.run("keys", container["entryPoint"] + container["command"], env=environment(
            container, PATH=f"{scene.dir}:{os.environ['PATH']}", SHOAL_GOSSIP_PROFILE="local", SHOAL_GOSSIP_KEY=key,
            CHANGED_KEY=changed_key, **own))
        check(done.wait(30) == 0, f"{words}: not 0")
        return done.log.text(mark)

    change, remove = (words for words in re.findall(r'"name": "STEP", "value": "([^"]+)"', document()))
    step(change, KEY, new)
    step(remove, new, KEY)
    # What the task does by itself: it counts, and no key gets into the log.
    ring = step(None, new, KEY)
    check(ring.endswith("NODES PRIMARY\n2/2 2/2\n") and new not in ring, ring)
    # The operator's token still holds the old key.
    check(" serving " in step("shoal servers", new, "", "command-task.json"), "the command does not see the task")
    check(haproxy.in_rotation("a") and proxy.status_of("a") == "alive", "the task is lost")
    check(task.stop(20) == 0 and "drained" in task.log.text(), "the task cannot talk to the sidecar any more")


@test(seconds=60, home="platforms")
def test_the_tasks_for_keys_and_commands_work_without_tokens_after_the_manuals_edit(scene):
    shutil.copytree(ECS, scene.path("packaging/ecs"))
    edit, = re.findall(r"(?ms)^for file in packaging/ecs/.*?^done$", document())
    subprocess.run(["bash", "-ec", edit], cwd=scene.dir, check=True, timeout=30)
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"gossip": {"key": KEY}})
    scene.task([proxy.gossip], "a", more={"gossip": {"key": KEY}})
    haproxy.wait_in_rotation("a")
    os.symlink(os.path.abspath(SHOAL), scene.path("shoal"))
    for name, step, said in (("command", {"STEP": "shoal servers"}, " serving "), ("keys", {}, "NODES PRIMARY\n")):
        file = scene.path(f"packaging/ecs/{name}-task.json")
        container, = definition(file, seed=proxy.gossip)["containerDefinitions"]
        env = environment(container, PATH=f"{scene.dir}:{os.environ['PATH']}", SHOAL_GOSSIP_PROFILE="local",
                          SHOAL_GOSSIP_BIND=f"127.0.0.1:{free_port()}", **step)
        check(not env.keys() & {"SHOAL_TOKEN", "SHOAL_TRUST_SECRET"}, f"{name} has {list(env)}")
        done = scene.run(name, container["entryPoint"] + container["command"], env=env)
        check(done.wait(30) == 0 and said in done.log.text(), f"{name}: {done.log.text()}")
