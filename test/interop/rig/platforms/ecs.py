"""Loads the task definitions in packaging/ecs for tests, and builds the environment and the metadata file that ECS
gives a container."""
import copy
import functools
import json
import os
import re
import subprocess

from rig import POOL, ROOT, SHOAL, documents

ECS = os.path.join(ROOT, "packaging", "ecs")
FILES = sorted(name for name in os.listdir(ECS) if name.endswith(".json"))
KEY = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE="
TRUST_SECRET = "YWJjZGVmZ2hpamtsbW5vcHFyc3R1dnd4eXphYmNkZWY="
ARN = "arn:aws:secretsmanager:eu-central-1:123456789012:secret:{}-a1b2c3"
VALUES = {
    "region": "eu-central-1", "execution_role_arn": "arn:aws:iam::123456789012:role/execution",
    **{f"{name}_arn": ARN.format(name) for name in ("gossip_key", "changed_key", "trust_secret", "token",
                                                    "operator_token")},
    "revoked_tokens": "", "log_group": "/ecs/shoal",
    "seed": "haproxy.shoal.internal", "pool": POOL, "haproxy_image": "shoal-haproxy", "shoal_image": "shoal",
    "worker_image": "worker", "worker_program": "/app/server", "domains": "example.com,example.org",
    "acme_email": "ops@example.com", "acme_accept_terms": "true", "file_system_id": "fs-0123456789abcdef0",
    "access_point_id": "fsap-0123456789abcdef0", "default_pool": POOL, "route": "", "health_path": "/",
    "metrics_namespace": ""}
C = "containerDefinitions/0/"
METADATA = {"Cluster": "shoal", "TaskARN": "arn:aws:ecs:eu-central-1:123456789012:task/shoal/0a1b", "PortMappings": [
    {"ContainerPort": 7950, "HostPort": 7960, "BindIp": "0.0.0.0", "Protocol": "tcp"},
    {"ContainerPort": 7951, "HostPort": 7960, "BindIp": "0.0.0.0", "Protocol": "udp"},
    {"ContainerPort": 8080, "HostPort": 9, "BindIp": "0.0.0.0", "Protocol": "udp"},
    {"ContainerPort": 80, "HostPort": 32770, "BindIp": "0.0.0.0", "Protocol": "tcp"},
    {"ContainerPort": 8080, "HostPort": 32769, "BindIp": "0.0.0.0", "Protocol": "tcp"}],
    "Networks": [{"NetworkMode": "bridge", "IPv4Addresses": ["172.17.0.2"]}],
    "MetadataFileStatus": "READY", "AvailabilityZone": "eu-central-1a", "HostPrivateIPv4Address": "10.77.0.5",
    "HostPublicIPv4Address": "203.0.113.7"}


def text_of(name):
    with open(os.path.join(ECS, name), encoding="utf-8") as f:
        return f.read()


def definition(name, **values):
    """Returns a parsed task definition whose ${...} placeholders are filled in, as by envsubst or Terraform."""
    return json.loads(re.sub(r"\$\{(\w+)\}", lambda found: {**VALUES, **values}[found.group(1)], text_of(name)))


def runs_shoal(container):
    """Returns true if the container runs shoal for any purpose other than `shoal install`."""
    return any("shoal" in word for word in container.get("entryPoint", [])) and container["command"][0] != "install"


@functools.cache
def token(*flags):
    """Returns a token for a cluster with KEY and TRUST_SECRET. `flags` are those of `shoal token`."""
    return subprocess.run([SHOAL, "token", "--join", VALUES["seed"], *flags], stdout=subprocess.PIPE, text=True,
                          check=True, timeout=10,
                          env={"SHOAL_GOSSIP_KEY": KEY, "SHOAL_TRUST_SECRET": TRUST_SECRET}).stdout.strip()


def secret_of(arn):
    """Returns what Secrets Manager would have for an ARN in VALUES."""
    flags = {VALUES["token_arn"]: ("--backend", POOL), VALUES["operator_token_arn"]: ("--operator",)}
    if arn in flags:
        return token(*flags[arn])
    return TRUST_SECRET if arn == VALUES["trust_secret_arn"] else KEY


def environment(container, **more):
    env = {"PATH": os.environ["PATH"], **{v["name"]: v["value"] for v in container.get("environment", [])}}
    return {**env, **{one["name"]: secret_of(one["valueFrom"]) for one in container.get("secrets", [])}, **more}


def changed(task, path, value):
    """Returns a copy of `task` in which the entry at `path` is set to `value`, or deleted if `value` is None. The path
    consists of keys and list indexes, joined by slashes."""
    out = copy.deepcopy(task)
    *way, last = [int(word) if word.isdigit() else word for word in path.split("/")]
    entry = out
    for word in way:
        entry = entry[word]
    if value is None:
        del entry[last]
    else:
        entry[last] = value
    return out


def metadata_file(scene, **more):
    """Writes a container metadata file as the ECS agent would, and returns its path. The format is described at
    docs.aws.amazon.com/AmazonECS/latest/developerguide/metadata-file-format.html."""
    path = scene.path("ecs-container-metadata.json")
    with open(path, "w", encoding="ascii") as f:
        json.dump({**METADATA, **more}, f, indent="\t")
    return path


def document():
    """Returns the ECS manual as one text: the guide docs/ecs.md, followed by its reference page."""
    return "\n".join(documents.text_of(page) for page in ("docs/ecs.md", "docs/reference/ecs.md"))
