"""Sets up clusters that run several versions of one service, for the tests of traffic splits and rollouts."""
import collections
import json
import os
import signal
import subprocess

from rig import POOL, PROGRAMS, PYTHON, SHOAL, accepts_tcp, check, free_port, http_get, merged, toml_text, wait_until
from rig.cli.http_port import http, with_http
from rig.clients import Traffic


class Release:
    """A cluster with two HAProxies, their sidecars, and two tasks of version v1. HAProxy's retries of requests are
    turned off, so that they cannot hide a failure. So is ejection, which would decide a rollout before its judge."""

    def __init__(self, scene, second=None):
        self.scene = scene
        self.proxies = [scene.haproxy(name=name, bare=True) for name in ("haproxy-a", "haproxy-b")]
        self.sidecar = scene.sidecar(self.proxies[0], name="proxy-a", more={"haproxy": {"eject": False}})
        more = merged({"gossip": {"join": [self.sidecar.gossip]}, "haproxy": {"eject": False}}, second)
        self.second = scene.sidecar(self.proxies[1], name="proxy-b", more=more)
        self.tasks = {}
        self.start("v1-a")
        self.start("v1-b")
        for proxy in self.proxies:
            proxy.wait_in_rotation("v1-a", "v1-b", timeout=30)
        scene.settle(self.sidecar, self.second, *self.tasks.values())

    def start(self, name, mode=0):
        """Starts a task whose version is the prefix of its name, such as v1 for "v1-a". `mode` is the percentage of
        requests that its worker fails, or "hang" or "reset"."""
        self.fail(name, mode)
        worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), name, self.scene.path(f"{name}.mode")]
        more = {"node": {"tags": {"version": name.split("-")[0]}}, "worker": {"command": worker}}
        self.tasks[name] = self.scene.task(self.sidecar, name, more=more)

    def stage(self, name, mode=0):
        """Gives a new version 0% of the traffic, starts a task of that version, and waits until it is healthy."""
        tag = "version=" + name.split("-")[0]
        self.sidecar.command("share", POOL, tag, "0%")
        self.start(name, mode)
        wait_until(lambda: self.sides()[tag]["healthy"] == 1, 30, f"{name} is healthy", every=0.1)

    def fail(self, name, mode):
        with open(self.scene.path("mode"), "w", encoding="ascii") as f:
            f.write(str(mode))
        os.replace(f.name, self.scene.path(f"{name}.mode"))

    def argv(self, *words, at=None):
        return [SHOAL, *words, "--control-socket", (at or self.sidecar).settings["control"]["socket"]]

    def run(self, *words):
        return subprocess.run(self.argv(*words), capture_output=True, text=True, timeout=50, check=False)

    def look(self):
        return json.loads(self.sidecar.command("share", POOL, "-o", "json"))

    def sides(self):
        return {side["tag"]: side for side in self.look()["backends"][0]["sides"]}

    def rollout(self, version, *words):
        """Runs `shoal rollout` to its end, and returns (exit code, JSON events, stderr)."""
        done = self.run("rollout", POOL, f"version={version}", *words, "-o", "json")
        return done.returncode, [json.loads(line) for line in done.stdout.splitlines()], done.stderr

    def begin(self, version, *words, at=None, before=()):
        """Starts `shoal rollout`, and returns the process once it has begun its first step."""
        program = subprocess.Popen([*before, *self.argv("rollout", POOL, f"version={version}", *words, at=at)],
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        line = next((line for line in iter(program.stdout.readline, "") if "warning: " not in line), "")
        check("step 1 of" in line, line or program.stderr.read())
        return program

    def traffic(self, proxy):
        return Traffic(self.proxies[proxy].http_port, rate=40)

    def check_served_by(self, *versions):
        for proxy in self.proxies:
            seen = collections.Counter(http_get(proxy.http_port)[1]["x-worker"][:2] for _ in range(40))
            check(set(seen) == set(versions), f"{proxy.name} is served by {seen}")


class BadCanary:
    """A cluster with a healthy task `old` and a task `new` that fails every request. `rule` is the traffic split
    between their versions, and goes into the sidecar's settings."""

    def __init__(self, scene, rule, version="v2"):
        self.port, self.task_port = free_port(), free_port()
        self.haproxy = scene.haproxy(balance="roundrobin")
        self.sidecar = scene.sidecar(self.haproxy, more={
            **with_http(self.port), "haproxy": {"shares": [f"{POOL} {rule}"], "eject": False}})
        with open(scene.path("new.mode"), "w", encoding="ascii") as f:
            f.write("100")
        self.old = scene.task(self.sidecar, "old", more={"node": {"tags": {"version": "v1"}}})
        self.new = scene.task(self.sidecar, "new", more={
            **with_http(self.task_port), "node": {"tags": {"version": version}},
            "worker": {"command": [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), "new",
                                   scene.path("new.mode")]}})
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{self.port}"), 20, "the sidecar's HTTP listener")

    def set_rules(self, *rules):
        self.sidecar.settings["haproxy"]["shares"] = list(rules)
        self.write_settings()
        self.sidecar.signal(signal.SIGHUP)

    def write_settings(self, more=None):
        with open(self.sidecar.config, "w", encoding="utf-8") as f:
            f.write(toml_text(merged(self.sidecar.settings, more)))

    def rules(self):
        """Returns the traffic splits in effect, as {backend: (rule, whether it comes from the settings)}."""
        rules = json.loads(self.sidecar.command("status", "-o", "json"))["sidecar"]["rules"]
        return {rule["backend"]: (rule["rule"], rule["is_from_settings"]) for rule in rules}

    def metrics(self):
        return http(self.port, "/metrics")[2]

    def states(self):
        return {s["node"]: s["state"] for s in json.loads(http(self.port, "/v1/servers")[2])["servers"]}
