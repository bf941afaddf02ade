"""Tests that requests keep going to the version chosen with `shoal share` when tasks or sidecars restart, and that
shoal warns if a rolled-back version must serve or a rollback leaves too few tasks."""
import collections
import functools
import pathlib
import re
import signal

from rig import check, http_get, merged, test, toml_text, wait_until
from rig.cli import doctor
from rig.proxy.proxy import Proxy
from rig.shares.by_gossip import tagged_task
from rig.shares.services import CALM, LONG, side_by_side
from rig.shares.versions import (CASES, REQUESTS, age_state_file, all_restart_and_standby_comes_first, check_only,
                                 interrupted_by, replace_sidecar, restarted_standby_fills_no_place, wait_served_by)

LAST_RESORT = '"level":"warn","event":"rolled-back version serves"'
TOO_FEW = '"level":"warn","event":"too few tasks after a rollback"'


@test(seconds=150)
def test_versions_keep_their_roles_when_tasks_restart(scene):
    side_by_side(scene, CASES)


@test(seconds=150, home=LONG)
def test_versions_keep_their_roles_when_tasks_restart_by_etcd(scene):
    side_by_side(scene, CASES, by_etcd=True)


@test(seconds=180)
def test_versions_keep_their_roles_for_a_sidecar_without_a_state_file(scene):
    side_by_side(scene, interrupted_by(replace_sidecar, CASES))


@test(seconds=180)
def test_versions_keep_their_roles_for_a_sidecar_without_a_state_file_by_etcd(scene):
    side_by_side(scene, interrupted_by(replace_sidecar, CASES), by_etcd=True)


@test(seconds=150)
def test_versions_keep_their_roles_under_a_rule_in_the_settings(scene):
    rules = ["restart version=v2 100%", "vacancy version=v2 100%"]

    def has_it_from_the_start(service, version, _):
        wait_served_by(service, version)

    def add_by_sighup(service, version, percent):
        sidecar, more = service.site.sidecar, {"haproxy": {"shares": [*rules, f"reread version={version} {percent}"]}}
        pathlib.Path(sidecar.config).write_text(toml_text(merged(sidecar.settings, more)), encoding="utf-8")
        sidecar.signal(signal.SIGHUP)
        wait_served_by(service, version)

    cases = {"restart": functools.partial(all_restart_and_standby_comes_first, choose=has_it_from_the_start),
             "vacancy": functools.partial(restarted_standby_fills_no_place, choose=has_it_from_the_start),
             "reread": functools.partial(restarted_standby_fills_no_place, choose=add_by_sighup)}
    side_by_side(scene, cases, more={"haproxy": {"shares": rules}})


@test(seconds=150)
def test_versions_stay_rolled_back_however_long_the_proxy_and_all_tasks_are_off(scene):
    proxy = Proxy(scene, more=CALM)
    good, bad = (tagged_task(scene, proxy, name, name, {**CALM, "task": {"backend": "shoal"}})
                 for name in ("v1", "v2"))
    proxy.wait_serving(good, bad)
    proxy.command("share", "shoal", "version=v2", "0%")
    for minutes in (11, 400 * 24 * 60):
        for shoal in (bad, good, proxy):
            shoal.stop()
        age_state_file(f"{proxy.dir}/pool.json", minutes)
        proxy.start().wait_serving(good.start())
        bad.start()
        proxy.command("wait", "--serving", "2", timeout=40)
        seen = collections.Counter(http_get(proxy.http_port)[1].get("x-worker") for _ in range(REQUESTS))
        check(set(seen) == {"v1"}, f"after {minutes} minutes the answers are of {dict(seen)}")
    mark = proxy.log.mark()
    good.stop()
    wait_until(lambda: proxy.log.find(LAST_RESORT, mark), 20, "the warning that shows that v2 is not just on standby")


def warnings_in(*texts):
    return re.findall(r"(?m)^(?:shoal: )?warning:.*", "\n".join(texts))


def who_warns(service, subject):
    """Returns which of the commands "share" and "doctor" print a warning for `service` that matches `subject`."""
    done = service.site.shoal("share", service.name)
    findings = [f"{each['about']} {each['seen']}" for each in doctor.of(service.site.sidecar)
                if each["severity"] != "info"]
    lines = {"share": warnings_in(done.stdout, done.stderr), "doctor": [f for f in findings if service.name in f]}
    return {command for command, texts in lines.items() if any(re.search(subject, text) for text in texts)}


def last_resort(service):
    log, event, subject = service.site.sidecar.log, f"{LAST_RESORT}.*{service.name}", "rolled.back"
    good = service.start("v1")
    service.start("v2")
    done = service.share("v2", "0%")
    check(not warnings_in(done.stdout, done.stderr), f"a harmless rollback warns: {done}")
    check_only(service, "v1")
    check(not log.find(event) and not who_warns(service, subject), "shoal warns while v1 serves")
    service.stop(good)
    wait_served_by(service, "v2")
    log.wait_for(event, 20)
    wait_until(lambda: who_warns(service, subject) == {"share", "doctor"}, 20, "both commands warn", every=0.5)
    service.start("v1")
    wait_served_by(service, "v1")
    wait_until(lambda: not who_warns(service, subject), 20, "the end of the warnings", every=0.5)


def shrunken_by_hand(service):
    old = service.start("v1", 4)
    service.stage("v2", 4)
    service.share("v2", "100%")
    service.stop(old[1:])
    done = service.share("v2", "0%")
    check_only(service, "v1")
    check(warnings_in(done.stdout, done.stderr), f"no warning: {done}")
    service.site.sidecar.log.wait_for(f"{TOO_FEW}.*{service.name}", 20)
    wait_until(lambda: who_warns(service, "roll") == {"share", "doctor"}, 20, "both commands warn", every=0.5)
    service.start("v1", 3)
    wait_until(lambda: not who_warns(service, "roll"), 20, "the end of the warnings", every=0.5)


def shrunken_in_a_rollout(service):
    old, new = service.start("v1", 4), service.stage("v2", 4)
    service.visitors()
    rollout = service.rollout("v2", hold=100).wait_watching(50)
    service.stop(old[1:])
    service.set("status=500", new)
    rollout.check_ends(1, "rolled_back", "v1")
    check_only(service, "v1")
    check(warnings_in(rollout.stderr.text(), rollout.notes()), f"no warning: {rollout}")
    service.site.sidecar.log.wait_for(f"{TOO_FEW}.*{service.name}", 20)


@test(seconds=180)
def test_versions_that_are_rolled_back_warn_if_they_serve_or_leave_too_few_tasks(scene):
    side_by_side(scene, {"emptied": last_resort, "manual": shrunken_by_hand, "automatic": shrunken_in_a_rollout})
