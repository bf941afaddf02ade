"""Captures the format of a running cluster's HTTP responses, metrics, etcd values and files.

Compatibility tests compare the result, called an offer, with the offers recorded from earlier releases."""
import http.client
import json
import pathlib
import re
import subprocess
import time

from rig import KEY_TEXT, POOL, SHOAL, Log, etcd, free_port, merged, wait_until
from rig.haproxy.written_file import Written

ROUTES = ("/", "/metrics", "/livez", "/readyz", "/v1/health", "/v1/ready", "/v1/status", "/v1/members", "/v1/servers",
          "/v1/events", "/v1/events?from=1", "/v1/findings", "/v1/keys", "/v1/steer", "/v1/nothing", "/joinedz")
COMMANDS = (["servers"], ["explain", "plain"], ["explain", "nobody"], ["events"], ["doctor"])


def fields(value, path=""):
    """Maps the path of each field in the JSON `value` to its type, as in {"task.workers[].pid": "number"}."""
    kind = {bool: "boolean", int: "number", float: "number", str: "text", list: "list", dict: "object"}[type(value)]
    found = {path: kind} if path else {}
    for name, inner in value.items() if isinstance(value, dict) else []:
        found.update(fields(inner, f"{path}.{name}" if path else name))
    for inner in value if isinstance(value, list) else []:
        found.update(fields(inner, f"{path}[]"))
    return found


def steady_fields(text):
    """Returns `fields` for the first JSON line of `text`.

    For log events, only time, level and event are kept, because the other fields depend on which events happened."""
    found = fields(json.loads(text.splitlines()[0])) if text.strip() else {}
    by_chance = ("" if "event" in found else r"events\[]\.") + "(?!(time|level|event)$)"
    return {name: kind for name, kind in found.items() if not re.match(by_chance, name)}


def metrics_in(text):
    """Parses Prometheus text into entries of two forms: "metric" -> its type, and "metric{label,...}" -> "series"."""
    found = dict(re.findall(r"(?m)^# TYPE (\S+) (\S+)$", text))
    for name, labels in re.findall(r"(?m)^(\w+)({.*})? \S+$", text):
        found[name + "{" + ",".join(sorted(re.findall(r'(\w+)="', labels))) + "}"] = "series"
    return found


def documented_metrics(path):
    """Maps each metric in the manual page at `path` (docs/reference/metrics.md) to its type and labels.

    Unlike a live scrape, the page includes metrics that appear only after a failure."""
    rows = re.findall(r"(?m)^\| (`[^|]+`) \| (gauge|counter|histogram) \|([^|]*)\|", Log(path).text())
    return {name: f"{kind} {labels.strip()}" for names, kind, labels in rows for name in re.findall(r"`(\w+)`", names)}


def line_forms(lines):
    """Returns a dict whose keys are `lines`, with placeholders for numbers and for the suffix of each server name."""
    return {re.sub(r"\b\d+\b", "N", re.sub(r"(shoal-\S+)-\w+", r"\1-START", line.strip())): "line" for line in lines}


def files_in(folder):
    """Maps the relative path of each file below `folder` to its permissions."""
    return {str(path.relative_to(folder)): f"{path.stat().st_mode & 0o777:o}"
            for path in folder.rglob("*") if path.is_file()}


def flattened(parts):
    """Turns {source: {field: value}} into {"source: field": value}."""
    return {f"{where}: {name}": value for where, part in parts.items() for name, value in part.items()}


class FullCluster:
    """Runs a sidecar with all its optional files enabled, and two tasks that use both gossip and etcd.

    One of the tasks has two services."""

    def __init__(self, scene, program=SHOAL):
        scene.key = KEY_TEXT
        self.scene, self.etcd = scene, etcd.Cluster(scene)
        # hold=False omits recommended HAProxy rules, so that `shoal doctor` has something to report.
        self.written = Written(scene, name="written", pools=(POOL, "api"), hold=False)
        self.haproxy = self.written.haproxy.start()
        self.keyring = pathlib.Path(scene.path("keyring.json"))
        self.keyring.touch(0o600)
        self.keyring.write_text(json.dumps([KEY_TEXT]))
        self.sidecar = scene.sidecar(self.haproxy, "writer", start=False, more=self.settings({
            "gossip": {"key": None, "keyring_file": str(self.keyring), "profile": "lan"},
            **self.written.settings(state_file=scene.path("pool.json"))}))
        services = [{"name": pool, "backend": pool, "listen": "127.0.0.1:0"} for pool in (POOL, "api")]
        self.tasks = [
            scene.task(self.sidecar, "plain", start=False, more=self.settings({"gossip": {"profile": "lan"}})),
            scene.task(self.sidecar, "several", worker=["--further", 1], start=False, more=self.settings({
                "gossip": {"profile": "lan"}, "etcd": {"value": "json"},
                "task": {"backend": None, "listen": None, "service": services}}))]
        for shoal in (self.sidecar, *self.tasks):
            shoal.binary = program
            shoal.start().wait_status(shoal.name, "alive", 20)
        self.written.wait_nodes("plain", "several", timeout=40)
        self.haproxy.wait_in_rotation("several", pool="api")
        wait_until(lambda: len(self.etcd.get()) == 3, 20, "a key for each service", every=0.2)

    def settings(self, more):
        return {**merged(more, self.etcd.settings(gossip=True)), "http": {"bind": f"127.0.0.1:{free_port()}"}}

    def answers(self, shoal):
        for route in ROUTES:
            connection = http.client.HTTPConnection(shoal.settings["http"]["bind"], timeout=20)
            connection.request("GET", route)
            answer = connection.getresponse()
            status, kind, body = answer.status, answer.headers["content-type"], answer.read().decode()
            content = steady_fields(body) if "json" in kind else metrics_in(body) if route == "/metrics" else {}
            yield f"GET {route}", {"HTTP status": status, "content type": kind, **content}
        for words in COMMANDS:
            argv = [shoal.binary, *words, "-o", "json", "--control-socket", shoal.settings["control"]["socket"]]
            done = subprocess.run(argv, capture_output=True, text=True, check=False, timeout=30, env={})
            yield f"shoal {' '.join(words)}", {"exit status": done.returncode, **steady_fields(done.stdout)}

    def stored(self):
        pool = json.loads(Log(self.scene.path("pool.json")).text() or "{}")
        snapshot = Log(self.scene.path("writer.snapshots/sidecar.snapshot")).text()
        return {"etcd": line_forms(f"{key} = {value}" for key, value in self.etcd.get().items()),
                "haproxy.state_file": fields(pool),
                "haproxy.config_file": line_forms(re.findall(r"server shoal-(?:plain|several).*", self.written.text())),
                "snapshot": line_forms(re.findall(r"(?m)^(?:alive|clock): .*", snapshot))}

    def offer(self):
        """Returns a flat dict from "source: field" to the field's type or value. A source is a file, URL or command."""
        parts = self.stored()
        for shoal in (self.sidecar, self.tasks[1]):
            parts.update({f"{shoal.settings['role']}, {what}": answer for what, answer in self.answers(shoal)})
        return flattened(parts)

    def steady_offer(self):
        """Returns the entries that two calls of `offer`, 8 s apart, agree on. Use this to record a release."""
        looks = []
        for _ in range(2):
            time.sleep(8)
            looks.append(self.offer().items())
        return dict(looks[0] & looks[1])
