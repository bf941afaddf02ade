"""Tests how share rules appear in metrics, `shoal status`, `doctor` and `explain`, and how settings define them.

A share rule splits a backend's requests between versions."""
import json
import re
import signal
from http.client import HTTPConnection

from rig import POOL, check, test, wait_until
from rig.cli.commands import ask
from rig.cli.http_port import http, sample
from rig.cli.settings_file import check_reload_refused, config_check
from rig.clients import Traffic
from rig.shares.by_gossip import post
from rig.shares.releases import BadCanary


def findings_of(shoal):
    """Returns the findings of `shoal doctor`, except those about haproxy.cfg."""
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
    release = BadCanary(scene, "version=v2 0%")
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
    release = BadCanary(scene, "version=v2 0%")
    sidecar, standby = release.sidecar, {POOL: ("version=v2 0%", True)}
    wait_until(lambda: release.states() == {"old": "serving", "new": "standby"}, 30, "standby", every=0.2)
    release.write_settings({"haproxy": {"shares": [f"{POOL} version=v2 120%"]}})
    done = config_check("-c", sidecar.config)
    check(done.returncode == 78 and "0% to 100%" in done.stderr, f"{done.returncode} {done.stderr}")
    check_reload_refused(sidecar, "0% to 100%")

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
