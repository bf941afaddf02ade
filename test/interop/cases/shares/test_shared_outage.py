"""Tests that no task is blamed for an outage that affects all tasks.

Such an outage must not roll back a canary. Nor may it count as a repeated failure (a relapse), which would raise the
number of health checks that a task must pass to return to rotation."""
import re
import time

from rig import check, hold_true, test, wait_until
from rig.shares.services import LONG, side_by_side
from rig.workers import EJECT

BROKEN = "status=500"
HEALTH = {"worker": {"health": "http:/", "health_interval": "500ms", "health_timeout": "10s"}}
RESTARTS = {"worker": {**HEALTH["worker"], "health_action": "restart", "ready": "http:/"}}
FELL, ROSE, SHARED = "the worker is unhealthy", "the worker is healthy again", "the failure is shared"


def outage_in_rollout(more, percent=50, stays_bad=False):
    """Returns a case in which all tasks fail during a rollout.

    The canary (v2) fails first and recovers last. With `stays_bad`, it never recovers."""
    def case(service):
        old = service.start("v1", 3, more=more)
        new = service.stage("v2", 1, more=more)
        service.visitors()
        rollout = service.rollout("v2", steps=str(percent), hold=12).wait_watching(percent)
        for mode, tasks, seconds in ((BROKEN, new, 3), (BROKEN, old, 14), ("", old, 4)):
            service.set(mode, tasks)
            hold_true(lambda: rollout.process.poll() is None, seconds, "the rollout waits", every=0.2)
        if stays_bad:
            service.check_rolled_back(rollout, "unhealthy", "errors", "ejected", percent=percent)
        else:
            service.set("", new)
            rollout.check_ends(0, "done")
    return case


@test(seconds=180)
def test_shared_outage_rolls_back_only_a_canary_that_stays_bad(scene):
    side_by_side(scene, {
        "health": outage_in_rollout(HEALTH),
        "ejects": outage_in_rollout(None),
        "stays-bad": outage_in_rollout(HEALTH, stays_bad=True),
    }, more={"haproxy.backend.ejects": EJECT["haproxy"]})


@test(seconds=180, home=LONG)
def test_shared_outage_does_not_end_a_rollout_by_etcd(scene):
    side_by_side(scene, {
        "health": outage_in_rollout(HEALTH),
        "whole": outage_in_rollout(HEALTH, percent=100),
        "restarts": outage_in_rollout(RESTARTS),
    }, by_etcd=True)


def wait_logged(tasks, event, count):
    wait_until(lambda: all(task.log.text().count(event) >= count for task in tasks), 60, f"{count} times: {event}",
               every=0.1)


def relapses(failing, wanted):
    """Returns a case that starts three tasks and makes the first `failing` of them fail three times.

    `wanted` lists, for each failure, how many health checks a task should have to pass to return to rotation."""
    def case(service):
        tasks = service.start("v1", 3, more=HEALTH)[:failing]
        for count in (1, 2, 3):
            service.set(BROKEN, tasks)
            wait_logged(tasks, FELL, count)
            if failing > 1:
                wait_logged(tasks, SHARED, count)
            service.set("", tasks)
            began = time.monotonic()
            wait_logged(tasks, ROSE, count)
            wait_until(lambda: service.in_rotation() == 3, 30, "all are back", every=0.1)
            service.say(f"back {time.monotonic() - began:.1f} s after failure {count}")
        for task in tasks:
            needed = [int(number) for number in re.findall(r'"successes":(\d+)', task.log.text())]
            check(needed == wanted, f"{task.name} needed {needed} successes")
    return case


RELAPSES = {"all": relapses(3, [2, 2, 2]), "one": relapses(1, [2, 4, 8])}


@test(seconds=120)
def test_shared_outage_is_no_relapse_by_gossip(scene):
    side_by_side(scene, RELAPSES)


@test(seconds=120)
def test_shared_outage_is_no_relapse_by_etcd(scene):
    side_by_side(scene, RELAPSES, by_etcd=True)
