"""Tests packaging/ecs by applying it with OpenTofu to moto, a mock of AWS that stores resources but runs no
containers."""
import glob
import json
import os
import re
import shutil
import subprocess

from rig import ROOT, Skip, check, test
from rig.platforms.ecs import ARN, C, ECS, changed, definition, environment
from rig.platforms.terraform import REGION, Moto, Tofu

TOOLS = ["terraform"]
RELEASED = "a81b911"
BEFORE_TOKENS = "4cdc82a8"
ROLE = "arn:aws:iam::123456789012:role/"
SECRET = f"arn:aws:secretsmanager:{REGION}:123456789012:secret:db-a1b2c3"
PARAMETER = f"arn:aws:ssm:{REGION}:123456789012:parameter/token"
API_TOKEN = ARN.format("api-token")
CHECKS = r"SHOAL_WORKER_(READY|READY_STATUS|HEALTH.*)"
WORKER = 'aws_ecs_service.worker["worker"]'


def deployment(scene):
    moto = Moto(scene)
    tofu = Tofu(scene, moto.port)
    vpc = re.search(r"<vpcId>(.*?)<", moto.ec2("Action=CreateVpc&CidrBlock=10.0.0.0/16")).group(1)
    subnet = re.search(r"<subnetId>(.*?)<", moto.ec2(f"Action=CreateSubnet&VpcId={vpc}&CidrBlock=10.0.0.0/24")).group(1)
    tofu.variables.update(vpc_id=vpc, task_subnets=[subnet], lb_subnets=[subnet])
    # moto does not implement ListServiceDeployments, so Terraform would wait forever for the service's steady state.
    tofu.write("moto_override.tf.json",
               {"resource": {"aws_ecs_service": {"haproxy": {"wait_for_steady_state": False}}}})
    return moto, tofu


def state_of(tofu):
    with open(os.path.join(tofu.dir, "terraform.tfstate"), encoding="utf-8") as f:
        return json.load(f)


def instances(state, kind, name):
    found, = (one for one in state["resources"] if (one["type"], one["name"]) == (kind, name))
    return {one.get("index_key"): one["attributes"] for one in found["instances"]}


def restore_what_moto_forgets(tofu):
    """Writes the worker services' launch type and capacity providers back into the Terraform state. moto does not
    report these fields as they were set, so the next plan would otherwise always show a change in them."""
    state = state_of(tofu)
    for service in instances(state, "aws_ecs_service", "worker").values():
        service.update(launch_type="", capacity_provider_strategy=[
            {"capacity_provider": "FARGATE", "base": 1, "weight": 1}])
    tofu.write("terraform.tfstate", state)


def leaves(value, path=""):
    """Flattens nested JSON into a dict from path to scalar value, omitting empty lists and dicts. A list entry that has
    a "name" is keyed by that name, so the order of such entries does not matter."""
    if isinstance(value, list):
        value = {entry["name"] if isinstance(entry, dict) and "name" in entry else i: entry
                 for i, entry in enumerate(value)}
    if isinstance(value, dict):
        return {key: leaf for name, entry in value.items() for key, leaf in leaves(entry, f"{path}/{name}").items()}
    return {path: value}


def check_registered(moto, service, expected):
    """Checks that the service's registered task definition equals `expected`, apart from the fields that ECS adds."""
    arn = moto.ecs("DescribeServices", cluster="shoal", services=[service])["services"][0]["taskDefinition"]
    answer = moto.ecs("DescribeTaskDefinition", taskDefinition=arn, include=["TAGS"])
    has = leaves({**answer["taskDefinition"], "tags": answer.get("tags") or []})
    wanted = leaves({**expected, "family": f"shoal-{service}"})
    added = r"/(taskDefinitionArn|revision|status|registeredAt|compatibilities/\d)$|/(hostPort|cpu|configuredAtLaunch)$"
    wrong = {path: (wanted.get(path), has.get(path)) for path in wanted.keys() | has.keys()
             if wanted.get(path) != has.get(path) and (path in wanted or not re.search(added, path))}
    check(not wrong, f"{service}, (in the file, registered): {wrong}")


def without_checks(task):
    """Returns the first container's environment variables without those of the readiness and health checks."""
    return [one for one in task["containerDefinitions"][0]["environment"] if not re.fullmatch(CHECKS, one["name"])]


def rich_task():
    """Returns worker-task.json with fields that users commonly add, such as volumes, tags and a second container."""
    task = definition("worker-task.json", pool="rich")
    task.update(taskRoleArn=ROLE + "of-the-file", pidMode="task", ephemeralStorage={"sizeInGiB": 30},
                tags=[{"key": "team", "value": "a"}], volumes=[{"name": "tmp"}, {
                    "name": "data", "efsVolumeConfiguration": {
                        "fileSystemId": "fs-1", "rootDirectory": "/", "transitEncryption": "ENABLED",
                        "transitEncryptionPort": 2999,
                        "authorizationConfig": {"accessPointId": "fsap-1", "iam": "ENABLED"}}}])
    task["runtimePlatform"]["cpuArchitecture"] = "ARM64"
    task["containerDefinitions"][0].update(mountPoints=[{"sourceVolume": "tmp", "containerPath": "/tmp"}],
                                           command=["task", "--ready", "tcp", "--", "/app/server"])
    task["containerDefinitions"][0]["environment"] = without_checks(task)
    task["containerDefinitions"].append({"name": "agent", "image": "agent", "essential": False})
    return task


@test(seconds=900)
def test_terraform_registers_all_that_the_task_files_and_services_say(scene):
    moto, tofu = deployment(scene)
    tofu.write("rich.json", rich_task())
    tofu.variables.update(
        shoal_image="shoal", haproxy_task_file="haproxy-task-two-containers.json",
        haproxy_environment={"SHOAL_HAPROXY_PREFER": "zone"}, revoked_tokens=["3f9a1c07b2e4", "000000000001"],
        services={
            "rich": {"image": "worker", "task_file": "rich.json", "command": ["/other"]},
            "volume": {"image": "v", "task_file": "worker-task-volume.json", "command": ["/v", "{port}"], "pool": "p"},
            "api": {"image": "api", "task_file": "worker-task-attached.json", "task_role_arn": ROLE + "api", "count": 3,
                    "environment": {"MODE": "x", "SHOAL_TASK_STOP_TIMEOUT": "50s"}, "token_arn": API_TOKEN,
                    "secrets": {"PASSWORD": SECRET + ":password::", "TOKEN": PARAMETER}}})
    tofu.run("apply", "-auto-approve")
    state = state_of(tofu)
    role = {"execution_role_arn": state["outputs"]["execution_role_arn"]["value"]}
    haproxy = definition("haproxy-task-two-containers.json", revoked_tokens="3f9a1c07b2e4,000000000001", **role)
    haproxy["containerDefinitions"][0]["environment"].append({"name": "SHOAL_HAPROXY_PREFER", "value": "zone"})
    check_registered(moto, "haproxy", haproxy)
    check_registered(moto, "worker", changed(definition("worker-task.json", **role), C + "command",
                                             ["task", "--", "/app/server", "--fast"]))
    check_registered(moto, "rich", changed(rich_task(), C + "command/4", "/other"))
    check_registered(moto, "volume", changed(definition("worker-task-volume.json", worker_image="v", pool="p", **role),
                                             C + "command", ["task", "--", "/v", "{port}"]))
    api = {**definition("worker-task-attached.json", worker_image="api", pool="api", token_arn=API_TOKEN, **role),
           "taskRoleArn": ROLE + "api"}
    api["containerDefinitions"][0].update(environment=[{"name": "MODE", "value": "x"}], secrets=[
        {"name": "PASSWORD", "valueFrom": SECRET + ":password::"}, {"name": "TOKEN", "valueFrom": PARAMETER}])
    next(v for v in api["containerDefinitions"][1]["environment"] if "STOP_TIMEOUT" in v["name"])["value"] = "50s"
    check_registered(moto, "api", api)
    counts = {name: one["desired_count"] for name, one in instances(state, "aws_ecs_service", "worker").items()}
    check(counts == {"worker": 2, "rich": 2, "volume": 2, "api": 3}, f"{counts}")
    policy = instances(state, "aws_iam_role_policy", "secrets")["api"]["policy"]
    check(set(json.loads(policy)["Statement"][0]["Resource"]) == {SECRET, PARAMETER, API_TOKEN}, policy)


def copy_released(folder, commit=RELEASED):
    for path in glob.glob(os.path.join(folder, "*.tf")):
        os.remove(path)
    archive = subprocess.run(["git", "-C", ROOT, "archive", f"{commit}:packaging/ecs"], capture_output=True,
                             check=False)
    if archive.returncode != 0:
        raise Skip(f"needs the repository's history with {commit}")
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)


def replaced(plan):
    return {address for address, change in plan.items() if "delete" in change["actions"]}


@test(seconds=900)
def test_terraform_upgrades_a_released_deployment_in_place_and_moves_its_workers_to_spot(scene):
    moto, tofu = deployment(scene)
    copy_released(tofu.dir)
    tofu.run("apply", "-auto-approve")
    outputs = state_of(tofu)["outputs"]
    restore_what_moto_forgets(tofu)
    shutil.copytree(ECS, tofu.dir, dirs_exist_ok=True)
    # Upgrade in the two steps that CHANGELOG.md describes. The first step keeps the load balancer's TCP check,
    # because the running HAProxy tasks do not listen on the port of the HTTP check.
    tofu.variables["haproxy_check"] = "tcp"
    plan = tofu.plan()
    check(replaced(plan) == {f'aws_ecs_task_definition.task["{name}"]' for name in ("haproxy", "worker")},
          f"replaced: {replaced(plan)}")
    check(plan["aws_lb_target_group.haproxy"]["actions"] == ["no-op"], f"{plan['aws_lb_target_group.haproxy']}")
    tofu.run("apply", "plan")
    check(state_of(tofu)["outputs"] == outputs, f"the outputs were {outputs}, and are {state_of(tofu)['outputs']}")
    check_registered(moto, "haproxy", definition(
        "haproxy-task.json", execution_role_arn=outputs["execution_role_arn"]["value"]))
    restore_what_moto_forgets(tofu)
    tofu.variables.update(haproxy_check="http", worker_spot_weight=1)
    plan = tofu.plan()
    check(not replaced(plan), f"replaced: {replaced(plan)}")
    weights = {one["capacity_provider"]: one["weight"] for one in plan[WORKER]["after"]["capacity_provider_strategy"]}
    check(weights == {"FARGATE": 0, "FARGATE_SPOT": 1}, f"{weights}")
    tofu.run("apply", "plan")
    health, = instances(state_of(tofu), "aws_lb_target_group", "haproxy")[None]["health_check"]
    check((health["protocol"], health["port"], health["path"]) == ("HTTP", "8405", "/joinedz"), f"{health}")


def tasks_and_policies(tofu):
    """Plans, and returns the planned task definitions and IAM policies by address."""
    return {address: change["after"] for address, change in tofu.plan().items()
            if address.startswith(("aws_ecs_task_definition.", "aws_iam_role_policy."))}


def token_variables(planned, service):
    containers = json.loads(planned[f'aws_ecs_task_definition.task["{service}"]']["container_definitions"])
    return {one["name"]: one.get("value", one.get("valueFrom")) for container in containers
            for one in container.get("environment", []) + container.get("secrets", [])
            if re.match("SHOAL_(TRUST_|TOKEN)", one["name"])}


@test(seconds=900)
def test_terraform_plans_the_same_for_variables_without_tokens_and_moves_to_tokens_and_back(scene):
    _, tofu = deployment(scene)
    tokens = {name: tofu.variables.pop(name) for name in ("trust_secret_arn", "worker_token_arn")}
    tofu.variables.update(shoal_image="shoal", changed_key_arn=ARN.format("changed"), services={
        "api": {"image": "api", "task_file": "worker-task-attached.json", "secrets": {"PASSWORD": SECRET}},
        "volume": {"image": "v", "task_file": "worker-task-volume.json", "command": ["/v"]}})
    copy_released(tofu.dir, BEFORE_TOKENS)
    # A plan shows the task definitions only once the role and the log group exist.
    tofu.run("apply", "-auto-approve", "-target=aws_iam_role.execution", "-target=aws_cloudwatch_log_group.shoal")
    before = tasks_and_policies(tofu)
    shutil.copytree(ECS, tofu.dir, dirs_exist_ok=True)
    planned = tasks_and_policies(tofu)
    check(planned == before, f"planned {planned}, and before tokens {before}")
    services = ("worker", "api", "volume")
    check(not any(token_variables(planned, name) for name in ("haproxy", *services)), f"{planned}")
    # These are the two applies of "Moving a running cluster to tokens" in docs/reference/ecs.md.
    for reporting in ({"SHOAL_TRUST_REPORT_ONLY": "true"}, {}):
        tofu.variables.update(tokens, haproxy_environment=reporting)
        planned = tasks_and_policies(tofu)
        wanted = {"SHOAL_TRUST_REQUIRE_TOKEN": "true", "SHOAL_TRUST_SECRET": tokens["trust_secret_arn"], **reporting}
        has = token_variables(planned, "haproxy")
        check(wanted.items() <= has.items() and ("SHOAL_TRUST_REPORT_ONLY" in has) == bool(reporting), f"{has}")
        for name in services:
            check(token_variables(planned, name) == {"SHOAL_TOKEN": tokens["worker_token_arn"]}, f"{name}: {planned}")
            policy = planned[f'aws_iam_role_policy.secrets["{name}"]']["policy"]
            check(tokens["worker_token_arn"] in policy, f"{name}: {policy}")
    # These are the applies of "Going back". Its first is the same as the first above. One service goes ahead.
    tofu.variables["haproxy_environment"] = {"SHOAL_TRUST_REPORT_ONLY": "true"}
    tofu.variables["worker_token_arn"] = ""
    for left in (["api", "volume"], []):
        for name, fields in tofu.variables["services"].items():
            fields["token_arn"] = tokens["worker_token_arn"] if name in left else ""
        planned = tasks_and_policies(tofu)
        has = token_variables(planned, "haproxy")
        check({**wanted, "SHOAL_TRUST_REPORT_ONLY": "true"}.items() <= has.items(), f"{has}")
        for name in services:
            address = f'aws_ecs_task_definition.task["{name}"]'
            check(token_variables(planned, name) if name in left else planned[address] == before[address],
                  f"{name}: {planned[address]}")
    del tofu.variables["trust_secret_arn"], tofu.variables["haproxy_environment"]
    planned = tasks_and_policies(tofu)
    check(planned == before, f"planned {planned}, and before tokens {before}")


@test(seconds=300)
def test_terraform_fails_the_plan_for_half_of_the_variables_for_tokens(scene):
    tofu = Tofu(scene)
    tofu.write("old.json", changed(definition("haproxy-task.json"), C + "secrets/1", None))
    tofu.variables.update(haproxy_task_file="old.json", worker_token_arn="",
                          services={"api": {"image": "a", "command": ["/a"], "token_arn": None}})
    said = tofu.run("plan", fails=True)
    for words in ("set worker_token_arn", "set services.api.token_arn", "old.json does not use trust_secret_arn"):
        check(words in said, f"not said: {words}; but {said}")
    tofu.variables.update(trust_secret_arn="", worker_token_arn=API_TOKEN, haproxy_task_file="haproxy-task.json",
                          haproxy_environment={"SHOAL_TRUST_REPORT_ONLY": "true"})
    said = tofu.run("plan", fails=True)
    check("SHOAL_TRUST_REPORT_ONLY needs trust_secret_arn" in said, said)
    check("worker has a token, which HAProxy could not check" in said and "service api" not in said, said)


def registered_environment(moto, service):
    arn = moto.ecs("DescribeServices", cluster="shoal", services=[service])["services"][0]["taskDefinition"]
    containers = moto.ecs("DescribeTaskDefinition", taskDefinition=arn)["taskDefinition"]["containerDefinitions"]
    return environment(next((one for one in containers if one["name"] == "shoal"), containers[0]))


def http_check(path, codes):
    return {"READY": f"http:{path}", "READY_STATUS": codes, "HEALTH": f"http:{path}", "HEALTH_STATUS": codes,
            "HEALTH_INTERVAL": "5s", "HEALTH_TIMEOUT": "5s"}


@test(seconds=900)
def test_terraform_gives_each_service_a_health_check_unless_it_has_its_own(scene):
    moto, tofu = deployment(scene)
    old = definition("worker-task.json", pool="${pool}")
    old = changed(old, C + "environment", without_checks(old))
    tofu.write("old.json", changed(old, C + "secrets/1", None))  # This file is older than tokens too.
    tofu.write("settings.json", changed(old, C + "command", ["task", "-c", "/etc/shoal.toml", "--", "/app/server"]))
    shipped = definition("worker-task.json", pool="${pool}", health_path="${health_path}")
    tofu.write("edited.json", changed(shipped, C + "environment", [
        {**one, "value": "http:/mine"} if one["name"] == "SHOAL_WORKER_HEALTH" else one
        for one in shipped["containerDefinitions"][0]["environment"]]))
    queue, tcp = ({"HEALTH": how, "HEALTH_INTERVAL": "5s"} for how in ("queue", "tcp"))
    cases = {  # Each case holds a service's options and the SHOAL_WORKER_* variables that the service must get.
        "old": ({"task_file": "old.json"}, http_check("/", "200-499")),
        "path": ({"health_check": {"path": "/up", "codes": "200,204"}}, http_check("/up", "200,204")),
        "old-path": ({"task_file": "old.json", "health_check": {"path": "/up"}}, http_check("/up", "200-499")),
        "passed": ({"health_check": {"protocol": "tcp"}}, queue),
        "attached": ({"task_file": "worker-task-attached.json", "health_check": {"protocol": "tcp"}}, tcp),
        "volume": ({"task_file": "worker-task-volume.json", "health_check": {"protocol": "tcp"}}, tcp),
        "grpc": ({"environment": {"SHOAL_TASK_PROTOCOL": "h2"}}, queue),
        "off": ({"health_check": {"protocol": "off"}}, {}),
        "own": ({"environment": {"SHOAL_WORKER_HEALTH": "http:/mine"}}, {"HEALTH": "http:/mine"}),
        "edited": ({"task_file": "edited.json"},
                   {key: value for key, value in http_check("/mine", "200-499").items() if "HEALTH" in key}),
        "settings": ({"task_file": "settings.json"}, {})}
    tofu.variables.update(shoal_image="shoal", worker_image="", worker_command=[], pool="shoal", services={
        name: {"image": "a", "command": ["/a"], **fields} for name, (fields, _) in cases.items()})
    tofu.run("apply", "-auto-approve")
    for name, (_, wanted) in cases.items():
        env = registered_environment(moto, name)
        checks = {key.removeprefix("SHOAL_WORKER_"): value for key, value in env.items() if re.fullmatch(CHECKS, key)}
        check(checks == wanted and env["SHOAL_TASK_BACKEND"] == name, f"{name}: {env}")
        check("SHOAL_TOKEN" in env and "SHOAL_TRUST_SECRET" not in env, f"{name}: {env}")
    haproxy = registered_environment(moto, "haproxy")
    check(not haproxy.get("SHOAL_HAPROXY_BACKEND"), "HAProxy has to have a backend that no service joins")
    check(not haproxy.get("SHOAL_METRICS_CLOUDWATCH_NAMESPACE"), "metrics cost money, and nothing needs them")


@test(seconds=900)
def test_terraform_gives_a_proxys_container_the_tasks_limit_of_memory(scene):
    _, tofu = deployment(scene)
    shipped = definition("haproxy-task.json", trust_secret_arn="${trust_secret_arn}")
    tofu.write("proxy.json", changed(changed(shipped, C + "command", ["proxy"]), "memory", "2048"))
    tofu.variables["haproxy_task_file"] = "proxy.json"
    tofu.run("apply", "-auto-approve")
    limits = {name: json.loads(task["container_definitions"])[0].get("memory")
              for name, task in instances(state_of(tofu), "aws_ecs_task_definition", "task").items()}
    check(limits == {"haproxy": 2048, "worker": None}, f"{limits}")


@test(seconds=900)
def test_terraform_begins_to_scale_a_service_in_place_and_leaves_its_count_alone(scene):
    moto, tofu = deployment(scene)
    tofu.run("apply", "-auto-approve")
    restore_what_moto_forgets(tofu)
    tofu.variables["worker_scaling"] = {"min": 2, "max": 9, "requests_per_task": 600}
    plan = tofu.plan()
    check(replaced(plan) == {'aws_ecs_task_definition.task["haproxy"]'}, f"replaced: {replaced(plan)}")
    tofu.run("apply", "plan")
    policy, = moto.scaling_policies()
    metric = policy["TargetTrackingScalingPolicyConfiguration"]["CustomizedMetricSpecification"]
    check(metric["Namespace"] == registered_environment(moto, "haproxy")["SHOAL_METRICS_CLOUDWATCH_NAMESPACE"], metric)
    check(metric["Dimensions"] == [{"Name": "Backend", "Value": registered_environment(moto, "worker")[
        "SHOAL_TASK_BACKEND"]}], metric)
    # Simulate that the scaling policy has added tasks. Deploying a new image must then keep their number.
    moto.ecs("UpdateService", cluster="shoal", service="worker", desiredCount=7)
    tofu.run("apply", "-refresh-only", "-auto-approve")
    restore_what_moto_forgets(tofu)
    tofu.variables["worker_image"] = "worker:2"
    change = tofu.plan()[WORKER]
    check(change["actions"] == ["update"] and change["after"]["desired_count"] == 7, f"{change}")


@test(seconds=300)
def test_terraform_fails_the_plan_for_mixed_services_and_for_a_wrong_check_scaling_or_address(scene):
    tofu = Tofu(scene)
    tofu.write("nameless.json", changed(definition("worker-task.json"), C + "environment", []))
    tofu.write("fixed.json", definition("worker-task.json", pool="fixed"))
    services = {
        "nameless": {"task_file": "nameless.json"}, "a": {"task_file": "fixed.json"}, "b": {"task_file": "fixed.json"},
        "shop": {"pool": "site", "environment": {"SHOAL_TASK_ROUTE": "shop.example.com"}},
        "admin": {"pool": "site", "environment": {"SHOAL_TASK_ROUTE": "admin.example.com"}},
        "api": {}, "api-spot": {"pool": "api"}, "scaled": {"scaling": {"min": 0, "max": 2, "requests_per_task": 1}},
        "odd": {"health_check": {"protocol": "udp", "path": "up", "codes": "ok"}},
        "twice": {"health_check": {}, "environment": {"SHOAL_WORKER_HEALTH": "queue"}}}
    tofu.variables.update(internal=True, lb_elastic_ips=["eipalloc-a", "eipalloc-b"], services={
        name: {"image": "a", "command": ["/a"], **fields} for name, fields in services.items()})
    said = tofu.run("plan", fails=True)
    for words in ("nameless would get requests for worker, because both join the backend web",
                  "a would get requests for b", "shop would get requests for admin", 'protocol is "udp"',
                  'path is "up"', 'codes is "ok"', "twice: Its environment would override health_check",
                  "give one for each of lb_subnets", "An internal load balancer cannot"):
        check(words in said, f"not said: {words}; but {said}")
    check("api-spot" not in said, f"services may share a backend on purpose, but {said}")
    tofu.variables.update(internal=False, lb_elastic_ips=[], services={"scaled": tofu.variables["services"]["scaled"]})
    check("The scaling of scaled needs 1 <= min" in tofu.run("plan", fails=True), "a service may scale to no task")


@test(seconds=300)
def test_terraform_fails_the_first_plan_for_what_it_cannot_pass_on(scene):
    tofu = Tofu(scene)
    odd = changed(changed(rich_task(), "volumes/0/host", {"sourcePath": "/tmp"}), C + "stop_timeout", 1)
    tofu.write("odd.json", {**odd, "ipcMode": "task", "executionRoleArn": "${execution_role_arn}"})
    tofu.write("old.json", changed(definition("haproxy-task.json", trust_secret_arn="${trust_secret_arn}"),
                                   C + "environment", []))
    tofu.variables.update(haproxy_task_file="old.json", worker_image="", services={
        "worker": {"image": "a", "command": ["a"]}, "odd": {"image": "a", "task_file": "odd.json"},
        "ec2": {"image": "a", "command": ["a"], "task_file": "worker-task-ec2-host.json"},
        "mute": {"image": "a"}, "alone": {"image": "a", "task_file": "worker-task-attached.json"}})
    said = tofu.run("plan", fails=True)
    for words in ("odd.json has fields that tasks.tf does not pass on: ipcMode, containerDefinitions.stop_timeout, "
                  "volumes.host.sourcePath.", "worker-task-ec2-host.json is not for Fargate",
                  "set services.mute.command", "set shoal_image", "set SHOAL_HTTP_BIND=0.0.0.0:8405 in old.json",
                  "Only one of worker_image and", "both define the service"):
        check(words in said, f"not said: {words}; but {said}")
    for wrong, words in (({"services": {"a": {"image": "a", "secrets": {"A": "hunter2"}}}}, "write the full ARN"),
                         ({"services": {"haproxy": {"image": "a"}}}, "HAProxy's own service"),
                         ({"revoked_tokens": ["shoal1_"]}, "not the id of a token"),
                         ({"haproxy_check": "udp"}, 'haproxy_check is "udp"')):
        tofu.variables.update(wrong)
        said = tofu.run("plan", fails=True)
        check(words in said, f"not said: {words}; but {said}")
