"""Defines test cases that check which version serves when tasks restart or stop under a rule of `shoal share`.

A rule splits a backend's traffic between versions. It also records which versions were running when it was set, because
only a version that appears later counts as new and takes over from tasks that stop.

Each case takes a Service (see services.py), and calls `meanwhile` once after setting its rule. A test can replace the
sidecar in that callback, to check that the new sidecar gets the rule's record. Without the record, it could, for
example, mistake a restarted v1 for a new version."""
import functools
import json
import os
import pathlib
import threading
import time

from rig import check, wait_until
from rig.shares.visitors import failed, versions_of

REQUESTS = 20
TO_FIND_TASKS = 3.5  # In its first 3 s, a new sidecar never falls back to a version at 0%, so tests wait longer.


def answers(service):
    """Sends REQUESTS requests one at a time. Parallel requests could pile up on a busy machine. The sidecar would take
    that for overload, and might send some requests to a version at 0%."""
    return [service.visit() for _ in range(REQUESTS)]


def check_only(service, version):
    visits = answers(service)
    check(set(versions_of(visits)) == {version} and not failed(visits),
          f"served by {dict(versions_of(visits))}, not by {version} alone")


def wait_served_by(service, *versions):
    wait_until(lambda: set(versions_of(answers(service))) == set(versions), 20, f"answers of exactly {versions}")


def start(service, version, count=1):
    """Starts tasks with debug logging, so that `set_share` can see when they receive a rule."""
    return service.start(version, count, more={"log": {"level": "debug"}})


def set_share(service, version, percent):
    """Sets the version's percentage. With gossip, waits until the tasks have the rule to pass on to a new sidecar."""
    service.share(version, percent)
    for tasks in service.tasks.values():
        for task in tasks:
            if task.gossips and task.running():
                # Gossip can miss a task, which then catches up at its first exchange of the full state, within 60 s.
                task.log.wait_for(f"share rule received.*{service.name}.*version={version} {percent}", 70)


def all_restart_and_standby_comes_first(service, meanwhile=lambda: None, choose=set_share):
    old, chosen = start(service, "v1"), start(service, "v2")
    choose(service, "v2", "100%")
    service.stop(old)
    meanwhile()
    service.stop(chosen)
    start(service, "v1")
    wait_served_by(service, "v1")
    start(service, "v2")
    wait_served_by(service, "v2")
    check_only(service, "v2")


def restarted_standby_fills_no_place(service, meanwhile=lambda: None, choose=set_share):
    old, chosen = start(service, "v1"), start(service, "v2", 2)
    choose(service, "v2", "100%")
    service.stop(old)
    meanwhile()
    start(service, "v1")
    service.stop(chosen[:1])
    check_only(service, "v2")


def new_version_succeeds(service, meanwhile=lambda: None):
    chosen = start(service, "v2", 2)
    set_share(service, "v2", "100%")
    start(service, "v3")
    meanwhile()
    check_only(service, "v2")
    service.stop(chosen[:1])
    wait_served_by(service, "v2", "v3")
    service.stop(chosen[1:])
    wait_until(lambda: "version=v2 100%" not in service.rule(), 60, "the end of the share", every=0.5)
    check_only(service, "v3")


def rolled_back_comes_after_staged(service, meanwhile=lambda: None):
    good, bad = start(service, "v1"), start(service, "v2")
    set_share(service, "v2", "0%")
    service.stop(bad)
    set_share(service, "v3", "0%")
    start(service, "v3")
    start(service, "v2")
    meanwhile()
    check_only(service, "v1")
    service.stop(good)
    check_only(service, "v3")


CASES = {"restart": all_restart_and_standby_comes_first, "vacancy": restarted_standby_fills_no_place,
         "successor": new_version_succeeds, "rollback": rolled_back_comes_after_staged}


def interrupted_by(event, cases):
    """Returns the cases wrapped for services.side_by_side. When all of them have reached their `meanwhile` call,
    `event(site)` runs once, and then they all continue."""
    barrier = threading.Barrier(len(cases), timeout=90)

    def run(case, service):
        def meanwhile():
            if barrier.wait() == 0:
                event(service.site)
            barrier.wait()
        case(service, meanwhile)
    return {name: functools.partial(run, case) for name, case in cases.items()}


def replace_sidecar(site):
    """Replaces the sidecar with one that runs `site.program`. HAProxy is restarted too, so that the new sidecar cannot
    infer the traffic split from the servers' weights."""
    def ready():
        return sum(row["state"] in ("serving", "standby") for row in site.sidecar.get("/v1/servers")["servers"])
    tasks = sum(shoal.settings["role"] == "task" and shoal.running() for shoal in site.scene.shoals)
    site.sidecar.kill()
    site.haproxy.kill()
    site.haproxy.start()
    site.sidecar.binary = site.program
    site.sidecar.start()
    wait_until(lambda: ready() == tasks, 60, "the next sidecar has all tasks", every=0.2)
    time.sleep(TO_FIND_TASKS)


def age_state_file(path, minutes):
    file = pathlib.Path(path)
    state = json.loads(file.read_text(encoding="utf-8"))
    state["written_ms"] -= minutes * 60_000
    file.write_text(json.dumps(state), encoding="utf-8")
    os.utime(file, (state["written_ms"] / 1000,) * 2)
