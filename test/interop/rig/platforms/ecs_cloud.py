"""Simulates an AWS account, so that tests can run the commands in docs/ecs.md and docs/reference/ecs.md. The real AWS
CLI calls the simulated API on loopback, and one background thread runs the ECS services and tasks. Simulated time
passes `speed` times as fast as real time."""
import copy
import http.server
import itertools
import json
import os
import pathlib
import threading
import time
import urllib.parse

from rig import check
from rig.names import Names
from rig.platforms.ecs import METADATA, VALUES
from rig.platforms.ecs_network import GATEWAY, Vpc
from rig.platforms.ecs_rules import problems
from rig.platforms.ecs_scheduler import Service
from rig.platforms.ecs_task import HEALTHY, Task

GROUPS = {"sg-haproxy": "HAProxy", "sg-worker": "workers"}
CLOUD_MAP_NAME = VALUES["seed"]
ELASTIC_IP_NAME = "ec2-203-0-113-7.eu-central-1.compute.amazonaws.com"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        """Serves the task metadata endpoint, /v4/TASK/task."""
        revision = self.server.cloud.tasks[self.path.split("/")[2]].definition["revision"]
        self._answer(200, json.dumps({"AvailabilityZone": "eu-central-1a", "Revision": str(revision)}))

    def do_POST(self):
        body, target = self.rfile.read(int(self.headers["Content-Length"])).decode(), self.headers["X-Amz-Target"]
        request = json.loads(body) if target else dict(urllib.parse.parse_qsl(body))
        try:
            answer = self.server.cloud.call((target or request["Action"]).rpartition(".")[2], request)
        except Exception as error:  # The AWS CLI prints the error, and the command under test fails.
            self._answer(400, json.dumps({"__type": "ClientException", "message": repr(error)}))
        else:
            self._answer(200, json.dumps(answer) if target else f"<Response>{answer}</Response>")

    def _answer(self, status, text):
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class Cloud:
    """Cloud is the simulated account. Create it before starting any thread, because it enters new namespaces."""

    def __init__(self, scene, speed):
        self.scene, self.speed, self._vpc = scene, speed, Vpc()
        self._names, self._zone = Names(scene, [GATEWAY]), {}
        self.images, self.secrets, self.services, self.tasks = {}, {}, {}, {}
        # `elastic_ip` is the private address of the instance that holds the Elastic IP. `fault` describes the exception
        # that stopped the simulation, if any.
        self.elastic_ip = self.fault = None
        self._families, self._instances, self._numbers, self._began = {}, {}, itertools.count(1), time.monotonic()
        self._preserving_groups = set()
        self._lock, self._is_closed = threading.RLock(), False
        self._api = http.server.ThreadingHTTPServer(("", 0), Handler)
        self._api.cloud = self
        self.env = {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{self._api.server_port}", "AWS_MAX_ATTEMPTS": "1",
                    "AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy",
                    "AWS_DEFAULT_REGION": VALUES["region"], "AWS_PAGER": ""}
        for work in (self._api.serve_forever, self._run):
            threading.Thread(target=work, daemon=True).start()

    def close(self):
        with self._lock:
            self._is_closed = True

    def note(self, text):
        with open(self.scene.path("ecs.log"), "a", encoding="utf-8") as f:
            print(f"{(time.monotonic() - self._began) * self.speed:5.0f} s  {text}", file=f)

    def _run(self):
        while True:  # This thread must never exit, because the kernel would then kill the containers that it started.
            with self._lock:
                try:
                    if not self._is_closed and not self.fault:
                        self._tick()
                except Exception as error:
                    self.fault = repr(error)
            time.sleep(0.1)

    def _tick(self):
        for one in [*self.services.values(), *self.tasks.values()]:
            one.tick()
        registered = [task.host.address for service in self.services.values()
                      if service.request.get("serviceRegistries") for task in service.live()]
        names = {CLOUD_MAP_NAME: registered, ELASTIC_IP_NAME: [self.elastic_ip] if self.elastic_ip else []}
        zone = {name: {"A": addresses} for name, addresses in names.items() if addresses}
        if zone != self._zone:
            self._zone = zone
            self._names.set(zone)

    def entrances(self, port):
        """Returns the addresses that clients' requests reach: that of the instance with the Elastic IP, or else those
        of the load balancer's healthy targets for this container port."""
        if self.elastic_ip:
            return [self.elastic_ip]
        return [target.address for service in list(self.services.values())
                if port in (one["containerPort"] for one in service.request.get("loadBalancers", []))
                for task, target in list(service.targets.items()) if target.health == HEALTHY and not task.stop_reason]

    # ---- resources for running tasks

    def image(self, name):
        return self.images[name.rpartition("/")[2]]

    def definition(self, name):
        family, _, revision = name.partition(":")
        return self._families[family][int(revision or 0) - 1]

    def efs(self, name, group):
        """Returns a directory that stands for an EFS access point. Its owner is uid 99, HAProxy's user."""
        check((group, "EFS", "tcp", "2049") in self._vpc.rules, f"no security group lets {group} mount the EFS")
        folder = pathlib.Path("/run", name)
        folder.mkdir(exist_ok=True)
        os.chown(folder, 99, 99)
        return folder

    def _instance(self, name):
        """Returns the named EC2 instance, and creates it on first use. An instance named by an id (i-...) gets
        HAProxy's security group, because the manual's commands use ids only for HAProxy's instances. All others get the
        workers' group."""
        if name not in self._instances:
            self._instances[name] = self._vpc.host("HAProxy" if name.startswith("i-") else "workers")
        return self._instances[name]

    def start_task(self, service, definition, request):
        name, mode, binds = f"{service}-{next(self._numbers)}", definition["networkMode"], {}
        check(request["launchType"] in definition["requiresCompatibilities"], f"{name} has the wrong launch type")
        check((mode == "awsvpc") == ("networkConfiguration" in request), f"{name}: networkConfiguration with {mode}")
        env = {"ECS_CONTAINER_METADATA_URI_V4": f"http://{GATEWAY}:{self._api.server_port}/v4/{name}"}
        # Point ACME at a closed port, so that no real certificate authority is contacted.
        if "SHOAL_ACME_EMAIL" in json.dumps(definition):
            env["SHOAL_ACME_SERVER"] = f"https://{GATEWAY}:14000/dir"
        if mode == "awsvpc":
            host = self._vpc.host(GROUPS[request["networkConfiguration"]["awsvpcConfiguration"]["securityGroups"][0]])
        elif mode == "host":
            constraint, = request.get("placementConstraints", [{"expression": "shared"}])
            host = self._instance(constraint["expression"].removeprefix("ec2InstanceId == "))
        else:  # In bridge mode each task gets its own instance, because the task uses a fixed host port.
            mappings = [{"ContainerPort": one["containerPort"], "HostPort": one["hostPort"] or 32769,
                         "Protocol": one["protocol"]} for one in definition["containerDefinitions"][0]["portMappings"]]
            host = self._vpc.bridged(self._instance(name), mappings)
            binds["/opt/ecs"] = folder = pathlib.Path("/run", f"{name}.metadata")
            folder.mkdir()
            (folder / "metadata.json").write_text(json.dumps(
                {**METADATA, "PortMappings": mappings, "HostPrivateIPv4Address": host.address}), encoding="ascii")
            env["ECS_CONTAINER_METADATA_FILE"] = "/opt/ecs/metadata.json"
        self.tasks[name] = Task(self, name, definition, host, env, binds)
        self.note(f"{name} starts at {host.address}")
        return self.tasks[name]

    # ---- the API

    def call(self, action, request):
        if action == "DescribeServices":
            return self._describe(self.services[request["services"][0]])
        with self._lock:
            return {"CreateSecret": self._create_secret, "GetSecretValue": self._get_secret,
                    "RegisterTaskDefinition": self._register,
                    "CreateService": self._create_service, "UpdateService": self._update_service,
                    "DeleteService": self._delete_service, "RunTask": self._run_task,
                    "ModifyTargetGroupAttributes": self._modify_target_group,
                    "DescribeInstances": self._describe_instance,
                    "AssociateAddress": self._associate}[action](request) or {}

    def _describe(self, service):
        """Implements DescribeServices, which only `aws ecs wait` calls here. That command polls every 15 s, so the test
        runs faster if the response is delayed, by up to 50 s, until the service is stable."""
        deadline = time.monotonic() + 50
        while not (is_stable := service.is_stable()) and time.monotonic() < deadline and not self.fault:
            time.sleep(0.1)
        check(not self.fault, self.fault)
        return {"services": [{"status": "INACTIVE" if service.is_deleted and is_stable else "ACTIVE",
                              "deployments": [{}] * (1 if is_stable else 2), "desiredCount": service.desired,
                              "runningCount": len(service.live())}], "failures": []}

    def _create_secret(self, request):
        arn = f"arn:aws:secretsmanager:{VALUES['region']}:123456789012:secret:{request['Name']}-a1b2c3"
        self.secrets[arn] = request["SecretString"]
        return {"ARN": arn}

    def _get_secret(self, request):
        return {"SecretString": self.secrets[request["SecretId"]]}

    def _register(self, request):
        check(not problems(request), problems(request))
        for one in request["containerDefinitions"]:
            self.image(one["image"])
        revisions = self._families.setdefault(request["family"], [])
        revisions.append({**request, "revision": len(revisions) + 1})

    def _create_service(self, request):
        service = Service(self, request)
        ports = [(one["name"], port["containerPort"]) for one in service.deployment.definition["containerDefinitions"]
                 for port in one.get("portMappings", [])]
        for one in request.get("loadBalancers", []):
            check((one["containerName"], one["containerPort"]) in ports, f"{one} is not among {ports}")
            # AWS would accept this, but HAProxy would then take the load balancer for every client.
            check(one["targetGroupArn"] in self._preserving_groups, f"{one} hides the clients' addresses")
        self.services[service.name] = service

    def _update_service(self, request):
        service = self.services[request["service"]]
        check("taskDefinition" in request or request["forceNewDeployment"], "the simulation can only deploy")
        name = request.get("taskDefinition")
        service.deploy(self.definition(name) if name else service.deployment.definition)

    def _delete_service(self, request):
        service = self.services[request["service"]]
        check(request.get("force"), "the service is scaled above 0")
        service.desired, service.is_deleted = 0, True

    def _run_task(self, request):
        definition = copy.deepcopy(self.definition(request["taskDefinition"]))
        for override in request.get("overrides", {}).get("containerOverrides", []):
            container, = (one for one in definition["containerDefinitions"] if one["name"] == override["name"])
            container["environment"] += override["environment"]
        self.start_task("command", definition, request)

    def _modify_target_group(self, request):
        attribute = (request["Attributes.member.1.Key"], request["Attributes.member.1.Value"])
        check(attribute == ("preserve_client_ip.enabled", "true"), f"the simulation does not know {attribute}")
        self._preserving_groups.add(request["TargetGroupArn"])
        return "<ModifyTargetGroupAttributesResult/>"

    def _describe_instance(self, request):
        return ("<reservationSet><item><instancesSet><item><privateIpAddress>"
                f"{self._instance(request['InstanceId.1']).address}"
                "</privateIpAddress></item></instancesSet></item></reservationSet>")

    def _associate(self, request):
        self.elastic_ip = self._instance(request["InstanceId"]).address
        return "<return>true</return>"
