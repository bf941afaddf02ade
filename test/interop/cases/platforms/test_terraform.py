"""Validates the files in packaging/ecs with OpenTofu, the AWS provider and botocore's model of the ECS API. The
Terraform is only planned, never applied."""
import json
import os
import re
import subprocess

from rig import PROGRAMS, check, test
from rig.platforms.ecs import C, ECS, FILES, VALUES, changed, definition, environment, text_of
from rig.platforms.terraform import Tofu, program, values_of_the_page

TOOLS = ["terraform"]
# Each entry is a mistake to insert into worker-task.json: (path of the field, wrong value, expected error text).
MISTAKES = [
    ("networkmode", "awsvpc", "Unknown parameter"),
    (C + "stoptimeout", 60, "Unknown parameter"),
    (C + "healthCheck/period", 5, "Unknown parameter"),
    ("family", None, "Missing required"),
    (C + "healthCheck/command", None, "Missing required"),
    ("cpu", 256, "Invalid type"),
    (C + "stopTimeout", "60", "Invalid type"),
    (C + "essential", "true", "Invalid type"),
    (C + "command", "task", "Invalid type"),
    (C + "environment/0/value", 1, "Invalid type"),
    (C + "portMappings/0/protocol", "TCP", "is none of"),
]


@test(seconds=60)
def test_the_task_definitions_fit_botocores_model_of_the_ecs_api(scene):
    tasks = [definition(name) for name in FILES]
    tasks += [changed(definition("worker-task.json"), path, value) for path, value, _ in MISTAKES]
    found = json.loads(subprocess.run([program("python"), os.path.join(PROGRAMS, "ecs_model.py")],
                                      input=json.dumps(tasks),
                                      stdout=subprocess.PIPE, text=True, check=True, timeout=50).stdout)
    check(not any(found[:len(FILES)]), f"{dict(zip(FILES, found))}")
    for (path, value, said), problems in zip(MISTAKES, found[len(FILES):], strict=True):
        check(len(problems) == 1 and said in problems[0], f"{path} = {value!r}: {problems}")


def check_names():
    """Checks two things that `tofu validate` does not. Every variable, local and data source must be used, and the
    manual's example must set exactly the required variables plus `services` and `trust_secret_arn`."""
    text = "".join(text_of(name) for name in os.listdir(ECS) if name.endswith(".tf"))
    variables = dict(re.findall(r'(?ms)^variable "(\w+)" \{$(.*?)^\}', text))
    names = [f"var.{name}" for name in variables]
    names += [f"data.{kind}.{name}" for kind, name in re.findall(r'(?m)^data "(\w+)" "(\w+)"', text)]
    names += [f"local.{name}" for block in re.findall(r"(?ms)^locals \{$(.*?)^\}", text)
              for name in re.findall(r"(?m)^  (\w+) +=", block)]
    unused = [name for name in names if not re.search(rf"\b{re.escape(name)}\b", text)]
    check(len(names) > 30 and not unused, f"nothing uses {unused}")
    needed = {name for name, body in variables.items() if "  default " not in body} | {"services", "trust_secret_arn"}
    shown = set(re.findall(r"(?m)^(\w+) +=", values_of_the_page()))
    check(needed == shown, f"docs/reference/ecs.md shows {shown}, needed are {needed}")


def check_ports(planned):
    def is_open(rule, port):
        rule = planned[f"aws_vpc_security_group_ingress_rule.{rule}"]
        return rule["from_port"] == rule["to_port"] == int(port)

    target, = planned["aws_ecs_service.haproxy"]["load_balancer"]
    health, = planned["aws_lb_target_group.haproxy"]["health_check"]
    check((health["protocol"], health["path"]) == ("HTTP", "/joinedz") and is_open("check", health["port"]),
          f"{health}")
    for name in ("haproxy-task.json", "haproxy-task-two-containers.json"):
        containers = definition(name)["containerDefinitions"]
        ports = [p["containerPort"] for c in containers if c["name"] == target["container_name"]
                 for p in c["portMappings"]]
        # The port must be mapped only once, because an ECS service cannot use a port that is mapped for two protocols.
        check(ports.count(target["container_port"]) == 1 and is_open("requests", target["container_port"]), f"{ports}")
        check(environment(containers[0])["SHOAL_HTTP_BIND"] == f"0.0.0.0:{health['port']}", f"{name}: {health}")
    for name in ("worker-task.json", "worker-task-volume.json", "worker-task-attached.json"):
        port, = re.findall(r'(?:"--attach", "|"SHOAL_TASK_LISTEN", "value": "0.0.0.0:)(\d+)', text_of(name))
        check(is_open("service", port), f"{name} listens on {port}")
    for path in (f"{a}-{b}-{c}" for a in ("haproxy", "worker") for b in ("haproxy", "worker") for c in ("tcp", "udp")):
        rule = planned[f'aws_vpc_security_group_ingress_rule.gossip["{path}"]']
        check((rule["from_port"], rule["to_port"], rule["ip_protocol"]) == (7946, 7999, path[-3:]), f"{path}: {rule}")


def check_scaling(planned):
    """Checks the planned scaling of the manual's two example services: `shop` scales, and `admin` has a fixed size."""
    targets = {name: planned[f'aws_appautoscaling_target.worker["{name}"]'] for name in ("shop", "admin")}
    limits = {name: [one["min_capacity"], one["max_capacity"]] for name, one in targets.items()}
    check(limits == {"shop": [2, 10], "admin": [2, 2]}, f"{limits}")
    policy, = (one for address, one in planned.items() if address.startswith("aws_appautoscaling_policy."))
    tracking, = policy["target_tracking_scaling_policy_configuration"]
    metric, = tracking["customized_metric_specification"]
    check((policy["resource_id"], tracking["target_value"]) == ("service/shoal/shop", 3000), f"{policy}")
    check([metric[key] for key in ("namespace", "metric_name", "statistic", "dimensions")] ==
          ["shoal/shoal", "RequestCountPerTask", "Sum", [{"name": "Backend", "value": "shop"}]], f"{metric}")


@test(seconds=180)
def test_the_terraform_is_valid_and_its_plan_fits_the_task_definitions(scene):
    check_names()
    tofu = Tofu(scene)
    tofu.run("fmt", "-check", "-diff")
    tofu.variables.update({name: VALUES[name] for name in ("changed_key_arn", "operator_token_arn")})
    tofu.variables.update(lb_elastic_ips=["eipalloc-a", "eipalloc-b"], worker_image="", worker_command=[])
    tofu.use_values_of_the_page()
    # `tofu plan` also does the checks of `tofu validate`.
    planned = {address: change["after"] for address, change in tofu.plan().items()}
    check_scaling(planned)
    addresses = {one["subnet_id"]: one["allocation_id"] for one in planned["aws_lb.shoal"]["subnet_mapping"]}
    check(addresses == {"subnet-1a": "eipalloc-a", "subnet-1b": "eipalloc-b"}, f"{addresses}")
    check_ports(planned)
    # A stopping HAProxy keeps serving for the deregistration delay. The delay must exceed the two minutes for which the
    # load balancer may still send it connections.
    delay = int(planned["aws_lb_target_group.haproxy"]["deregistration_delay"])
    check(120 < delay <= 300, f"deregistration_delay {delay}: a network load balancer goes on for two minutes")
    check(planned["aws_lb_target_group.haproxy"].get("preserve_client_ip") == "true", "clients' addresses are hidden")
    check(planned["aws_lb.shoal"]["enable_cross_zone_load_balancing"], "zones are alone")
    readable = json.loads(planned["aws_iam_role_policy.gossip_key"]["policy"])["Statement"][0]["Resource"]
    secrets = {secret["valueFrom"] for name in FILES for container in definition(name)["containerDefinitions"]
               for secret in container.get("secrets", [])}
    check(secrets - {VALUES["token_arn"]} == set(readable),
          f"the definitions name {secrets}, the role may read {readable}")
    for name in ("shop", "admin"):
        arn, = json.loads(planned[f'aws_iam_role_policy.secrets["{name}"]']["policy"])["Statement"][0]["Resource"]
        check(f"/{name}-token-" in arn, f"for {name}, the role may read {arn}")
