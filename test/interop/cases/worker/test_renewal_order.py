"""Tests renewals on a site where some tasks get no requests, so that nothing tests their new workers."""
import os
import signal

from rig import POOL, check, children_of, free_port, merged, test, wait_until
from rig.cli.commands import begin, end, run
from rig.probation import SHORT, Site, await_probation

BACKUP = {"task": {"backup": True}}
FAILS = "fails most of its requests"


def fixed_port():
    return {"task": {"listen": f"127.0.0.1:{free_port()}"}, "worker": {"on_hup": "renew", "renewal": "stop-first"}}


def start(site, **tasks):
    started = [site.task(name, more).start() for name, more in tasks.items()]
    run(site.proxy, f"wait --backend {POOL} --serving {len(tasks)} --timeout 30s")
    return started


@test(seconds=60)
def test_renewal_order_has_a_busy_task_before_an_idle_one(scene):
    site = Site(scene, "", SHORT)
    start(site, a={}, b={})
    run(site.proxy, "drain a --wait")
    site.install("v2", status=500)
    with site.traffic():
        out = run(site.proxy, f"renew --backend {POOL}", 1, ["b: ", FAILS, "renewed: none"])
    check("a: " not in out, f"the idle task was touched: {out}")


@test(seconds=60)
def test_renewal_order_has_a_backup_last_on_an_idle_site(scene):
    site = Site(scene, "", {"worker": {"probation": "0s"}})
    start(site, a=BACKUP, b={})
    out = run(site.proxy, "renew a b")
    check(out.index("b: renewed") < out.index("a: "), f"the backup came first: {out}")


@test(seconds=60)
def test_an_untested_backup_is_no_excuse_in_a_renewal_that_stops_first(scene):
    site = Site(scene, "", SHORT)
    start(site, a=BACKUP, b=fixed_port())
    site.install("v2", status=500)
    with site.traffic(rate=40):
        run(site.proxy, "renew a", says=["a: renewed"])
        run(site.proxy, "renew b", 1, ["b: the new worker failed its probation"])


@test(seconds=60)
def test_tasks_that_stop_first_on_one_sighup_are_no_excuse_for_each_other(scene):
    site = Site(scene, "", SHORT)
    tasks = start(site, a=fixed_port(), b=fixed_port())
    with site.traffic(rate=40):
        site.expect("a v1", "b v1")
        site.install("v2", status=500)
        for task in tasks:
            task.signal(signal.SIGHUP)
        for task in tasks:
            task.log.wait_for("has failed its probation", 20)
    run(tasks[0], "doctor", 1, ["runs it untested"])


@test(seconds=60)
def test_tasks_that_two_commands_stop_first_are_no_excuse_for_each_other(scene):
    site = Site(scene, "", SHORT)
    start(site, a=fixed_port(), b=fixed_port())
    with site.traffic(rate=40):
        site.expect("a v1", "b v1")
        site.install("v2", status=500)
        for command in [begin(site.proxy, "renew", name) for name in "ab"]:
            end(command, 1, [FAILS])


@test(seconds=90)
def test_a_queued_renewal_is_cancelled_when_an_earlier_task_fails(scene):
    site = Site(scene, "", SHORT)
    first, second = start(site, a={}, b=merged(fixed_port(), {"worker": {"probation": "15s"}}))
    second.signal(signal.SIGHUP)  # The next renewal of b has to wait for this one's probation.
    site.expect("a v1", "b v1")
    command = begin(site.proxy, "renew", "a", "b")
    await_probation(command, "a")
    check(any(line.startswith("b: waiting for an earlier") for line in command.stdout), "the renewal is not queued")
    workers = children_of(second.pid)
    wait_until(lambda: len(children_of(first.pid)) == 1, 10, "the end of a's old worker")
    os.kill(children_of(first.pid)[0], signal.SIGKILL)
    end(command, 1, ["b: its renewal was undone", "b: the old worker is still serving"])
    check(children_of(second.pid) == workers, "b has replaced its worker")
