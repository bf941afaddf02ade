"""What people see of shares: metrics, status, doctor and explain, and the settings that give rules."""
import json
import os
import re
import signal
import subprocess
from http.client import HTTPConnection

from harness import HERE, POOL, PYTHON, accepts_tcp, check, free_port, merged, test, toml_text, wait_until
from test_eject import Traffic
from test_look import asking, http, sample, with_http
from test_settings_input import check_reload_refused, config_check
from test_share_gossip import post


class Release:
    """A sidecar with a rule in its settings, a task `old`, and a task `new` that fails every request."""

    def __init__(self, scene, rule, version="v2"):
        self.port, self.task_port = free_port(), free_port()
        self.haproxy = scene.haproxy(balance="roundrobin")
        self.sidecar = scene.sidecar(self.haproxy, more={
            **with_http(self.port), "haproxy": {"shares": [f"{POOL} {rule}"]}})
        with open(scene.path("new.mode"), "w", encoding="ascii") as f:
            f.write("100")
        self.old = scene.task(self.sidecar, "old", more={"node": {"tags": {"version": "v1"}}})
        self.new = scene.task(self.sidecar, "new", more={
            **with_http(self.task_port), "node": {"tags": {"version": version}},
            "worker": {"command": [PYTHON, os.path.join(HERE, "failing_worker.py"), "new", scene.path("new.mode")]}})
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{self.port}"), 20, "the sidecar's HTTP listener")

    def set_rules(self, *rules):
        self.sidecar.settings["haproxy"]["shares"] = list(rules)
        self.write_settings()
        self.sidecar.signal(signal.SIGHUP)

    def write_settings(self, more=None):
        with open(self.sidecar.config, "w", encoding="utf-8") as f:
            f.write(toml_text(merged(self.sidecar.settings, more)))

    def rules(self):
        """In force, by backend, and whether each is from the settings."""
        rules = json.loads(self.sidecar.command("status", "-o", "json"))["sidecar"]["rules"]
        return {rule["backend"]: (rule["rule"], rule["is_from_settings"]) for rule in rules}

    def metrics(self):
        return http(self.port, "/metrics")[2]

    def states(self):
        return {s["node"]: s["state"] for s in json.loads(http(self.port, "/v1/servers")[2])["servers"]}


def ask(shoal, *words):
    """Exit code and output."""
    done = subprocess.run(asking(shoal, *words), capture_output=True, text=True, timeout=20, check=False, env={})
    return done.returncode, done.stdout + done.stderr


def findings_of(shoal):
    """Those that are not about haproxy.cfg."""
    found = json.loads(ask(shoal, "doctor", "-o", "json")[1])["findings"]
    return [f for f in found if ".cfg" not in f["about"]]


def check_standby_is_healthy(release, rule):
    sidecar = release.sidecar
    for shoal in (sidecar, release.new):
        wait_until(lambda at=shoal: re.search(f": standby.*\n.*the rule is {rule}\n", ask(at, "explain", "new")[1]),
                   20, f"{shoal.name} names the rule", every=0.2)
    wait_until(lambda: release.states() == {"old": "serving", "new": "standby"}, 20, "standby", every=0.2)
    wait_until(lambda: sample(release.metrics(), "shoal_servers", state="standby") == 1, 10, "its metric", every=0.2)
    told = release.metrics()
    check(sample(told, "shoal_servers", state="out") == 0 and sample(told, "shoal_server_drift") == 0, told)
    check(sample(told, "shoal_share_healthy_tasks", tag="version=v2") == 1, told)
    proxy = json.loads(ask(sidecar, "status", "-o", "json")[1])["sidecar"]["proxies"][0]
    check([proxy[key] for key in ("in_rotation", "standby", "out", "missing")] == [1, 1, 0, 0], f"{proxy}")
    status = ask(sidecar, "status")[1]
    check(re.search(f"{rule} +the settings", status) and "1 on standby" in status, status)
    for shoal in (sidecar, release.new):
        check(ask(shoal, "health", "--ready")[0] == 0, f"{shoal.name} is not ready")
        check(findings_of(shoal) == [], f"{shoal.name}: {findings_of(shoal)}")
    check(sample(http(release.task_port, "/metrics")[2], "shoal_task_proxies_in_rotation") == 1, "ShoalTaskNotServed")


@test(seconds=60)
def test_standby_is_no_fault_and_each_side_is_measured(scene):
    release = Release(scene, "version=v2 0%")
    check_standby_is_healthy(release, "version=v2 0%")
    release.set_rules(f"{POOL} version=v2 0% move-clients")
    check_standby_is_healthy(release, "version=v2 0% move-clients")

    release.set_rules(f"{POOL} version=v2 25%")
    wait_until(lambda: 0.245 < sample(release.metrics(), "shoal_share_possible_ratio", tag="version=v2") < 0.255, 15,
               "the weights", every=0.2)
    with Traffic(release.haproxy.http_port):
        wait_until(lambda: sample(release.metrics(), "shoal_share_failures_total", tag="version=v2") >= 5, 20,
                   "the canary's failures", every=0.2)
    told = release.metrics()
    check(sample(told, "shoal_share_wanted_ratio", backend=POOL, tag="others") == 0.75, told)
    check(sample(told, "shoal_share_failures_total", tag="others") == 0, told)
    check(sample(told, "shoal_share_requests_total", tag="others") >= 10, told)

    release.set_rules(f"{POOL} version=v3 5%", "wbe version=v2 5%")

    def about_rules():
        return {f["about"]: f["seen"] for f in findings_of(release.sidecar) if f["severity"] == "warning" and
                f["about"].startswith("share rule")}
    wait_until(lambda: len(about_rules()) == 2, 15, "two rules that cannot be met", every=0.2)
    check("no task with version=v3 is healthy" in about_rules()[f"share rule of backend {POOL}"], f"{about_rules()}")
    check("no task can join" in about_rules()["share rule of backend wbe"], f"{about_rules()}")
    wait_until(lambda: 'tag="version=v3"' in release.metrics(), 10, "the new rule's metrics", every=0.2)
    check("wbe" not in release.metrics(), "metrics of a backend that is not there")

    release.set_rules()
    wait_until(lambda: "\nshoal_share_" not in release.metrics(), 10, "no series without a rule", every=0.2)
    check(about_rules() == {} and "RULE" not in ask(release.sidecar, "status")[1], "a rule is still named")


def post_by_http(port, body):
    connection = HTTPConnection("127.0.0.1", port, timeout=10)
    try:
        connection.request("POST", "/v1/share", json.dumps(body))
        return connection.getresponse().status
    finally:
        connection.close()


@test(seconds=60)
def test_bad_settings_and_requests_leave_the_rule_as_it_is(scene):
    release = Release(scene, "version=v2 0%")
    sidecar, standby = release.sidecar, {POOL: ("version=v2 0%", True)}
    wait_until(lambda: release.states() == {"old": "serving", "new": "standby"}, 30, "standby", every=0.2)
    for settings, words in (({"haproxy": {"shares": [f"{POOL} version=v2 120%"]}}, "0% to 100%"),
                            ({"haproxy": {"shares": ["version=v2 5%"]}}, "not a backend with a rule"),
                            ({"haproxy.pool.api": {"share": "version=v2 60% version=v3 50%"}}, "more than 100%"),
                            ({"haproxy": {"accept_shares": "never"}}, "neither true nor false"),
                            ({"haproxy": {"prefer": "zone"}}, "not among this sidecar's node.tags")):
        release.write_settings(settings)
        done = config_check("-c", sidecar.config)
        check(done.returncode == 78 and words in done.stderr, f"{settings}: {done.returncode} {done.stderr}")
        check_reload_refused(sidecar, words)

    switch = {"backend": POOL, "rule": "version=v2 100%"}
    for port in (release.port, release.task_port):
        check(post_by_http(port, switch) == 404, "the read-only listener has a route that sets rules")
    for request, words in (({"rules": "version=v2 100%"}, 'unknown field "rules"'),
                           ({"rule": None}, "must be a JSON object"),
                           ({**switch, "after": -1}, "must be a JSON object")):
        status, refusal = post(sidecar, **request)
        check(status == 400 and words in refusal["error"], f"{request}: {status} {refusal}")
    check(release.rules() == standby and release.haproxy.server_of("new").weight == 0, f"{release.rules()}")

    check(post(sidecar, **switch)[0] == 200, "a good request is refused")
    wait_until(lambda: release.rules() == {POOL: ("version=v2 100%", False)}, 10, "the command's rule", every=0.2)
    release.write_settings({"haproxy": {"accept_shares": False}})
    sidecar.signal(signal.SIGHUP)
    wait_until(lambda: release.states() == {"old": "serving", "new": "standby"} and release.rules() == standby, 15,
               "the rule of the settings again", every=0.2)
