"""Runs OpenTofu with the AWS provider on a copy of packaging/ecs, and runs moto as a mock of AWS. All their traffic
stays on loopback."""
import glob
import json
import os
import re
import shutil
import subprocess
import urllib.request

from rig import PROGRAMS, accepts_tcp, check, free_port, wait_until
from rig.platforms import tools
from rig.platforms.ecs import ECS, VALUES, document

REGION = VALUES["region"]


def program(name):
    return os.path.join(tools.folder_of("terraform"), "bin", name)


def values_of_the_page():
    return re.search(r"(?s)```hcl\n(.*?)```", document())[1]


class Tofu:
    """Tofu runs OpenTofu's commands. It writes `self.variables` to terraform.tfvars.json before each command. If
    they have trust_secret_arn, it gives a token to each service that names none."""

    def __init__(self, scene, port=None):
        self.dir = scene.path("deployment")
        shutil.copytree(ECS, self.dir)
        self.variables = {"vpc_id": "vpc-1", "task_subnets": ["subnet-1"], "lb_subnets": ["subnet-1"],
                          "worker_command": ["/app/server", "--fast"]}
        self.variables |= {name: VALUES[name] for name in ("gossip_key_arn", "trust_secret_arn", "haproxy_image",
                                                           "worker_image", "pool")}
        self.variables["worker_token_arn"] = VALUES["token_arn"]
        self.env = {"PATH": os.environ["PATH"], "HOME": scene.dir, "AWS_EC2_METADATA_DISABLED": "true",
                    "AWS_ACCESS_KEY_ID": "dummy", "AWS_SECRET_ACCESS_KEY": "dummy", "AWS_DEFAULT_REGION": REGION,
                    "AWS_REGION": REGION, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{port or free_port()}"}
        # conda-forge installs the provider in a directory named after Terraform's registry, but OpenTofu looks for it
        # under the name of its own registry.
        mirror = scene.path("mirror")
        source, = glob.glob(os.path.join(tools.folder_of("terraform"), "plugins", "*", "hashicorp"))
        shutil.copytree(source, os.path.join(mirror, "registry.opentofu.org", "hashicorp"), copy_function=os.symlink)
        self.run("init", "-plugin-dir", mirror)
        # Allow retries, because a connection to moto occasionally closes while the response is being read.
        self.write("provider.tf.json", {"provider": {"aws": {
            "skip_credentials_validation": True, "skip_requesting_account_id": True, "max_retries": 5}}})

    def write(self, name, value):
        with open(os.path.join(self.dir, name), "w", encoding="utf-8") as f:
            json.dump(value, f)

    def use_values_of_the_page(self):
        """Overrides `self.variables` with the example values in docs/reference/ecs.md. The ARNs of the key
        and of the secret are not overridden, because they must match those in the tests' task definitions."""
        with open(os.path.join(self.dir, "page.auto.tfvars"), "w", encoding="utf-8") as f:
            f.write(re.sub(r"(?m)^(gossip_key|trust_secret)_arn .*", "", values_of_the_page()))

    def run(self, command, *words, fails=False):
        token = {"token_arn": VALUES["token_arn"]} if "trust_secret_arn" in self.variables else {}
        services = {name: {**token, **fields} for name, fields in self.variables.get("services", {}).items()}
        self.write("terraform.tfvars.json", {**self.variables, "services": services})
        done = subprocess.run([program("tofu"), command, "-no-color", *words], cwd=self.dir, env=self.env, text=True,
                              capture_output=True, stdin=subprocess.DEVNULL, check=False, timeout=400)
        check((done.returncode != 0) == fails, f"tofu {command}: {done.returncode}\n{done.stdout[-2000:]}{done.stderr}")
        return " ".join(done.stderr.split()) if fails else done.stdout

    def plan(self):
        """Saves a plan to the file `plan`, and returns its changes by resource address. The state is not refreshed,
        because moto does not store some fields."""
        self.run("plan", "-refresh=false", "-out=plan")
        changes = json.loads(self.run("show", "-json", "plan"))["resource_changes"]
        return {one["address"]: one["change"] for one in changes}


class Moto:
    def __init__(self, scene):
        self.port = free_port()
        scene.run("moto", [program("python"), f"{PROGRAMS}/moto_with_tags.py", "-H", "127.0.0.1", "-p", self.port],
                  env={"MOTO_IAM_LOAD_MANAGED_POLICIES": "true", "AWS_EC2_METADATA_DISABLED": "true",
                       "MOTO_EC2_LOAD_DEFAULT_AMIS": "false"})
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{self.port}"), 90, "moto", every=0.2)

    def _post(self, service, body, headers):
        # moto reads the service and the region from the signature's credential scope, and does not verify the
        # signature.
        scope = f"AWS4-HMAC-SHA256 Credential=dummy/20260101/{REGION}/{service}/aws4_request, Signature=0"
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}/", body.encode(),
                                         {"Authorization": scope, **headers})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=90) as answer:
            return answer.read().decode()

    def ec2(self, query):
        return self._post("ec2", f"Version=2016-11-15&{query}", {})

    def scaling_policies(self):
        return json.loads(self._post("application-autoscaling", '{"ServiceNamespace": "ecs"}', {
            "X-Amz-Target": "AnyScaleFrontendService.DescribeScalingPolicies",
            "Content-Type": "application/x-amz-json-1.1"}))["ScalingPolicies"]

    def ecs(self, action, **fields):
        return json.loads(self._post("ecs", json.dumps(fields), {
            "X-Amz-Target": f"AmazonEC2ContainerServiceV20141113.{action}",
            "Content-Type": "application/x-amz-json-1.1"}))
