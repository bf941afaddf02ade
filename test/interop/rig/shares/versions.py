"""Cases in which tasks restart or leave under a rule, and what clients must see. Each takes a Service of services.py.

A case calls `meanwhile` once, when its rule is set. At that point the running tasks and their start times suggest the
wrong version, so a sidecar that starts then is right only if the rule's memory reaches it.
"""
import functools
import json
import os
import pathlib
import threading
import time

from rig import check, wait_until
from rig.shares.visitors import failed, versions_of

REQUESTS = 20
TO_FIND_TASKS = 3.5  # A new sidecar opens no standby server in its first 3 s.


def answers(service):
    """Sends one request at a time, so that no pause of the machine looks like an overload."""
    return [service.visit() for _ in range(REQUESTS)]


def check_only(service, version):
    visits = answers(service)
    check(set(versions_of(visits)) == {version} and not failed(visits),
          f"served by {dict(versions_of(visits))}, not by {version} alone")


def wait_served_by(service, *versions):
    wait_until(lambda: set(versions_of(answers(service))) == set(versions), 20, f"answers of exactly {versions}")


def start(service, version, count=1):
    """Starts tasks that log the rules which they hear, for `set_share`."""
    return service.start(version, count, more={"log": {"level": "debug"}})


def set_share(service, version, percent):
    """Returns when the tasks know the rule too, since they may have to pass it on to the next sidecar."""
    service.share(version, percent)
    for tasks in service.tasks.values():
        for task in tasks:
            if task.gossips and task.running():
                task.log.wait_for(f"share rule received.*{service.name}.*version={version} {percent}", 40)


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
    """Returns cases for `side_by_side` that wait for each other in `meanwhile`. There `event(site)` runs once."""
    barrier = threading.Barrier(len(cases), timeout=90)

    def run(case, service):
        def meanwhile():
            if barrier.wait() == 0:
                event(service.site)
            barrier.wait()
        case(service, meanwhile)
    return {name: functools.partial(run, case) for name, case in cases.items()}


def replace_sidecar(site):
    """HAProxy restarts too, so its weights tell the next sidecar nothing. That one runs `site.program`."""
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
