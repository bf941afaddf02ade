"""Runs a private container engine for one test, using podman, runc and docker-compose.

The containers and their networks are inside the test's network namespace. Only image builds use the machine's network,
because they run apt."""
import csv
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess

from rig import (AS_ROOT, KEY_TEXT, PYTHON, ROOT, Failure, Skip, TimedOut, accepts_tcp, check, own_tmpfs, runtime,
                 servers_in, wait_until)
from rig.documents import expected_in
from rig.platforms import tools
from rig.platforms.release_program import releases

PACKAGING = os.path.join(ROOT, "packaging")
# Maps each public image that the files in packaging/ use to a local substitute, given as its name in
# test/setup/base-images and the `--change` options for `podman import`.
STAND_INS = {
    "docker.io/library/debian:bookworm-slim": ("debian", []),
    "docker.io/library/python:3-slim": ("python", []),
    "docker.io/library/haproxy:lts": ("haproxy", ["USER=99:99", "STOPSIGNAL=SIGUSR1"]),
    "quay.io/coreos/etcd:v3.5.17": ("etcd", []),
    "gcr.io/distroless/static-debian12:nonroot": ("distroless", ["USER=65532"]),
}
SETTINGS = """[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
lock_type = "file"
[containers]
log_driver = "k8s-file"
default_ulimits = ["nofile=20000:20000", "nproc=4096:4096"]
[network]
network_backend = "netavark"
network_config_dir = "{folder}/networks"
"""
STORAGE = """[storage]
driver = "overlay"
graphroot = "{folder}/storage"
runroot = "/run/containers"
"""
DOCKER = """#!/bin/sh
if [ "$1" = compose ]; then shift; exec docker-compose "$@"; fi
exec podman "$@"
"""


def announce_new_mac_addresses():
    """Makes interfaces send a gratuitous ARP when their MAC address changes.

    The bridge of netavark 1.4 takes the lowest MAC address of its ports, so a new container may change it. The other
    containers would then lose their gateway and DNS until their ARP entries expired."""
    if os.path.samefile("/proc/self/ns/net", f"/proc/{os.getppid()}/ns/net"):
        raise Skip("a network namespace is not permitted")
    pathlib.Path("/proc/sys/net/ipv4/conf/all/arp_notify").write_text("1", encoding="ascii")


def online():
    """Returns a command prefix that enters the test runner's network namespace, which has the machine's network."""
    return [*AS_ROOT, "nsenter", f"--net=/proc/{os.getppid()}/ns/net"]


def base_images(*names):
    """Runs test/setup/base-images to build any of the named images that are missing, and returns their directory."""
    return subprocess.check_output([*online(), os.path.join(ROOT, "test/setup/base-images"), *names], text=True).strip()


class Engine:
    """A context manager that runs podman. On the PATH in `env`, `docker` runs podman and `docker compose` runs
    docker-compose."""

    def __init__(self, scene, *bases):
        """Starts the engine and imports the images in `bases`, which are names that test/setup/base-images accepts."""
        if not shutil.which("podman"):
            raise Skip("needs podman")
        self.scene, self.folder = scene, pathlib.Path(scene.path("engine"))
        (self.folder / "bin").mkdir(parents=True)
        own_tmpfs("/run")
        announce_new_mac_addresses()
        for name, text in (("containers.conf", SETTINGS), ("storage.conf", STORAGE), ("bin/docker", DOCKER)):
            (self.folder / name).write_text(text.replace("{folder}", str(self.folder)), encoding="utf-8")
        (self.folder / "bin/docker").chmod(0o755)
        self.env = {"PATH": f"{self.folder}/bin:{tools.folder_of('compose')}/bin:/usr/sbin:/usr/bin",
                    "HOME": str(self.folder), "CONTAINERS_CONF": f"{self.folder}/containers.conf",
                    "CONTAINERS_STORAGE_CONF": f"{self.folder}/storage.conf", "DOCKER_HOST": "unix:///run/podman.sock",
                    "DOCKER_BUILDKIT": "0", "BUILDAH_FORMAT": "docker", "DISABLE_HC_SYSTEMD": "true",
                    "SHOAL_GOSSIP_KEY": KEY_TEXT}
        images = base_images(*bases)
        for image, (name, changes) in STAND_INS.items():
            if name in bases:
                changes = [*changes, "ENV=PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]
                self.podman("import", *(f"--change={change}" for change in changes), f"{images}/{name}.tar", image)
        scene.run("podman", [*AS_ROOT, "podman", "system", "service", "--time=0", self.env["DOCKER_HOST"]],
                  env=self.env)
        wait_until(lambda: os.path.exists("/run/podman.sock"), 30, "podman's socket")

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for name in self.podman("ps", "--all", "--format={{.Names}}").split() if failure else []:
            pathlib.Path(self.scene.path(f"{name}.log")).write_text(self.logs(name), encoding="utf-8")
        self.run("podman", "rm", "--all", "--force", "--depend", "--time=0", "--volumes", may_fail=True)
        subprocess.run(["umount", "--lazy", self.folder / "storage/overlay"], check=False, capture_output=True)

    def run(self, *words, timeout=180, may_fail=False):
        done = subprocess.run([*AS_ROOT, *words], env=self.env, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True,
                              errors="replace", timeout=timeout, check=False)
        if done.returncode != 0 and not may_fail:
            raise Failure(f"{' '.join(words)} ended with {done.returncode}: {(done.stdout + done.stderr)[-3000:]}")
        return done

    def run_block(self, commands, expected=None, folder="."):
        """Runs a code block of the manual in `folder`. `expected` is the block that shows its output."""
        self.scene.say(commands.splitlines()[0])
        done = self.run("env", "--chdir", str(folder), "bash", "-euo", "pipefail", "-c", f"exec 2>&1\n{commands}",
                        timeout=600)
        missing = expected and expected_in(done.stdout, expected)
        check(not missing, f"{missing} is not in what was printed:\n{done.stdout[-3000:]}")

    def podman(self, *words):
        return self.run("podman", *words).stdout

    def compose(self, file, *words):
        """Runs docker-compose and returns its stdout. `file` is relative to packaging/."""
        return self.run("docker-compose", "-f", os.path.join(PACKAGING, file), *words).stdout

    def build(self, *words, folder=".", timeout=300):
        self.run(*online(), "env", "--chdir", str(folder), "podman", "build", "--network=host", "--pull-never",
                 "--layers", *words, timeout=timeout)

    def load_release(self):
        """Builds and loads an image of the binary under test, tagged as a release would be."""
        archive = self.scene.path("shoal.tar")
        self.run(PYTHON, os.path.join(PACKAGING, "image", "build"), "--program", f"amd64={releases()[0].path}",
                 "--name", "shoal:0.0.0", "--name", "shoal:latest", "--output", archive)
        self.podman("load", "--input", archive)
        self.env["SHOAL"] = "shoal"

    def build_targets(self, *targets):
        """Builds these targets of packaging/Dockerfile, as the compose files would."""
        for target in targets:
            self.build("-f", "packaging/Dockerfile", f"--target={target}", "--build-arg=SHOAL=shoal",
                       f"--tag=docker.io/library/shoal-{target}", ".")

    def build_and_start(self, file):
        self.load_release()
        self.build_targets("haproxy", "worker")
        self.compose(file, "up", "--detach")

    def inspect(self, name):
        return json.loads(self.podman("container", "inspect", name))[0]

    def logs(self, name):
        done = self.run("podman", "logs", name, may_fail=True)
        return done.stdout + done.stderr

    def exit_code(self, name):
        return int(self.podman("wait", name))

    def address(self, name):
        """Returns the container's IP address in its first network."""
        return next(iter(self.inspect(name)["NetworkSettings"]["Networks"].values()))["IPAddress"]

    def admin_socket(self, name):
        """Returns a path through which the test can reach the runtime socket of the container's HAProxy."""
        found = self.inspect(name)
        folder = "var/lib/shoal/proxy" if found["Config"]["Cmd"][0] == "proxy" else "run/haproxy"
        return os.path.join("/proc", str(found["State"]["Pid"]), "root", folder, "admin.sock")

    def reload(self, name):
        """Makes shoal reload the container's HAProxy, and waits for the new process."""
        admin = self.admin_socket(name)

        def process():
            return re.findall(r"(?m)^Pid: (\d+)", runtime(admin, "show info"))
        before = process()
        self.podman("kill", "--signal=HUP", name)
        wait_until(lambda: process() not in (before, []), 30, "the reload", every=0.5)

    def check_soft_stop(self, name):
        """Stops the container, and checks that its HAProxy finishes a request in flight and exits with 0."""
        inside = self.address(name)
        half = HalfARequest(self.admin_socket(name), inside)
        self.podman("kill", "--signal=TERM", name)
        wait_until(lambda: not accepts_tcp(f"{inside}:8080"), 20, "no new connection", every=0.1)
        check(half.rest() == 200, "the request in flight was cut")
        check(self.exit_code(name) == 0, "HAProxy's container did not end with 0")

    def wait_healthy(self, name):
        """Waits until the container passes the health check that its image or compose file defines."""
        try:
            wait_until(lambda: self.run("podman", "healthcheck", "run", name, may_fail=True).returncode == 0, 30,
                       f"{name} is healthy", every=0.5)
        except TimedOut as failure:
            state = self.inspect(name)["State"]
            said = [entry["Output"].strip() for entry in (state.get("Health") or {}).get("Log") or []]
            raise TimedOut(f"{failure}; it is {state['Status']}, and its check says {said[-1:]}") from None

    def check_confined(self, name):
        """Checks that the container runs as a non-root user, without capabilities, on a read-only root file system."""
        pid = self.inspect(name)["State"]["Pid"]
        lines = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8").splitlines()
        status = {key: value.split() for key, _, value in (line.partition(":") for line in lines)}
        held = [key for key in ("CapInh", "CapPrm", "CapEff", "CapBnd", "CapAmb") if int(status[key][0], 16)]
        check(status["NSpid"][-1] == "1" and "0" not in status["Uid"] and not held and status["NoNewPrivs"] == ["1"],
              f"{name} may do too much: {status}")
        check(os.statvfs(f"/proc/{pid}/root").f_flag & os.ST_RDONLY, f"the root of {name} can be written to")


def wait_serving(admin, count):
    wait_until(lambda: sum(server.in_rotation for server in servers_in(admin, "shoal") or []) == count, 60,
               f"{count} servers in rotation", every=0.1)


def requests_in_flight(admin):
    """Returns the number of requests in flight at each server that is in rotation."""
    rows = csv.DictReader(runtime(admin, "show stat shoal 4 -1").splitlines())
    return [int(row["scur"]) for row in rows
            if row["svname"].startswith("shoal-") and row["status"].startswith(("UP", "no check"))]


def wait_all_busy(admin):
    wait_until(lambda: all(requests_in_flight(admin)), 60, "a request in flight at each server", every=0.1)


def wait_requests(admin, count):
    """Waits until `count` more requests have reached the backend."""
    def total():
        return int(next(csv.DictReader(runtime(admin, "show stat shoal 2 -1").splitlines()))["stot"])
    goal = total() + count
    wait_until(lambda: total() >= goal, 60, f"{count} more requests", every=0.1)


def check_no_failure(scene, load, what):
    result = load.result(more_than=20)
    check(result["failed"] == 0 and result["ok"] > 20, f"{result}")
    scene.say(f"{what}: {result['ok']} requests, none failed")
    return result


class HalfARequest:
    """A POST through HAProxy that stays in flight at the worker, because only half of its body has been sent."""

    def __init__(self, admin, host):
        self.socket = socket.create_connection((host, 8080), 20)
        self.socket.sendall(b"POST / HTTP/1.1\r\nHost: test\r\nConnection: close\r\nContent-Length: 8\r\n\r\nhalf")
        wait_until(lambda: any(requests_in_flight(admin)), 10, "a request in flight")

    def rest(self):
        """Sends the rest of the body. Returns the response's status, or None if there is no response."""
        self.socket.sendall(b"half")
        answer = self.socket.makefile("rb").readline()
        self.socket.close()
        return int(answer.split()[1]) if answer else None
