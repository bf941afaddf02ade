"""Tests `shoal drain`, `maint` and `ready` with --tag, in the edge cases where a selected task is starting, is
stopping, or is the last to serve its backend."""
import json
import signal

from rig import POOL, check, etcd, hold_true, http_get, test, wait_until
from rig.cli.commands import ask, begin, end, run
from rig.clients import HeldRequest
from rig.shares.by_gossip import versioned
from rig.workers import POOLS, task_of

NEVER_READY = {"worker": {"ready": "notify"}}


def admin_state(task):
    return task.members()[task.name]["tags"].get("wish", "ready")


def check_last_tasks_are_kept(asked, haproxy, last):
    """Sets version v3's share of the requests to 0%, and checks that commands refuse to take v3 out of rotation.

    They must refuse because a version at 0% still gets the requests if no other is healthy. The task `last` must have
    the tag version=v3, and be the only healthy task."""
    run(asked, f"share {POOL} version=v3 0%")
    for command in ("drain --stop", "drain", f"maint --backend {POOL}"):
        run(asked, f"{command} --tag version=v3", 1, ["start the old version first", "nothing was changed"])
    check(admin_state(last) == "ready" and http_get(haproxy.http_port, timeout=20)[0] == 200, "it does not serve")


@test(seconds=60)
def test_a_backend_selects_its_starting_tasks_and_no_others(scene):
    haproxy = scene.haproxy(pools=(POOL, "api"))
    proxy = scene.sidecar(haproxy)
    tasks = [versioned(scene, proxy, name, "v2", more={**NEVER_READY, "task": {"backend": backend}})
             for name, backend in (("named", POOL), ("by-default", None), ("other", "api"))]
    for task in tasks:
        proxy.wait_status(task.name, "alive", 20)
    for command, backend, wanted in (("maint", POOL, "maint maint ready"), ("drain", "api", "maint maint drain"),
                                     ("ready", POOL, "ready ready drain")):
        run(proxy, f"{command} --tag version=v2 --backend {backend}")
        found = [admin_state(task) for task in tasks]
        check(found == wanted.split(), f"after {command} in {backend}: {found}")
    run(proxy, f"drain --tag version=v2 --backend {POOL} --stop --wait --timeout 30s")
    check([proxy.status_of(task.name) == "alive" for task in tasks] == [False, False, True], f"{proxy.members()}")


@test(seconds=60)
def test_a_task_that_is_already_stopping_is_waited_for(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    early = versioned(scene, proxy, "early", "v1")
    haproxy.wait_in_rotation("early")
    held = HeldRequest(scene, haproxy.http_port)
    late = versioned(scene, proxy, "late", "v1")
    haproxy.wait_in_rotation("late")
    early.signal(signal.SIGTERM)
    haproxy.wait_out_of_rotation("early")

    run(proxy, "drain early --stop")
    run(proxy, "maint --tag version=v1")
    run(proxy, "ready early late", 1, ["early: the task is stopping"])
    run(proxy, "ready --tag version=v1 --wait --timeout 30s", says=["early is skipped"])
    waiting = begin(proxy, *"drain --tag version=v1 --stop --wait --timeout 40s -o json".split())
    late.wait(20)
    hold_true(lambda: waiting.poll() is None, 1, "it waits for the task with the request")
    check(held.release() == 200, "the request was cut")
    answer = json.loads(end(waiting))
    check(answer["tasks"] == [{"name": name, "error": ""} for name in ("early", "late")], f"{answer}")
    proxy.wait_status("early", "left", 20)
    run(proxy, "drain early --stop --wait --timeout 30s")

    run(proxy, "wait --tag version=1 --gone", says=["note: no task with version=1 is known"])
    check("note" not in ask(proxy, *"wait --tag version=v1 --gone".split())[1], "a note on tasks that it has seen go")


@test(seconds=60)
def test_cleaning_up_after_a_rollback_does_not_empty_the_backend(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    bad = versioned(scene, proxy, "bad", "v3")
    haproxy.wait_in_rotation("bad")
    check_last_tasks_are_kept(proxy, haproxy, bad)

    # Try each alternative that the refusal's error message suggests.
    run(proxy, "drain bad --wait", says=["is the last server"])
    run(proxy, "ready --tag version=v3 --wait")
    run(proxy, f"share {POOL} --clear")
    run(proxy, "drain --tag version=v3 --wait", says=["is the last server"])
    run(proxy, "ready --tag version=v3 --wait")
    run(proxy, f"share {POOL} version=v3 0%")
    versioned(scene, proxy, "old", "v2")
    run(proxy, "wait --tag version=v2 --serving 1")
    run(proxy, "drain --tag version=v3 --stop")
    check(bad.wait(20) == 0 and http_get(haproxy.http_port)[0] == 200, "the old version does not serve")


@test(seconds=60)
def test_with_etcd_alone_a_task_is_selected_while_it_starts_or_stops_and_kept_if_it_is_the_last(scene):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy(pools=POOLS)
    proxy = scene.sidecar(haproxy, more=cluster.settings())
    settings = cluster.settings(value="json")
    starting = versioned(scene, (), "starting", "v4", more={**settings, **NEVER_READY, "task": {"backend": None}})
    last = task_of(scene, (), "last", more={**settings, "node.tags": {"version": "v3"}})
    wait_until(lambda: all(etcd.served_ports(haproxy, pool) for pool in POOLS), 20, "a server in each backend")
    for task in (starting, last):
        run(task, "wait --tag version=v3 --serving 1 --timeout 20s")

    run(starting, "maint --tag version=v4 --backend admin", 1, ["there is no task"])
    run(starting, f"maint --tag version=v4 --backend {POOL}")
    check(admin_state(starting) == "maint", "it will serve")
    run(proxy, "wait --tag version=3 --gone", says=["note: no task with version=3 is known"])

    check_last_tasks_are_kept(last, haproxy, last)
    run(last, f"share {POOL} --clear")
    for command, servers in (("maint", 0), ("ready", 1)):
        run(last, f"{command} --tag version=v3 --backend admin --wait --timeout 20s")
        wait_until(lambda n=servers: all(len(etcd.served_ports(haproxy, pool)) == n for pool in POOLS), 20, command)

    held = HeldRequest(scene, haproxy.http_port)
    last.signal(signal.SIGTERM)
    etcd.wait_served(haproxy)
    run(last, "drain --tag version=v3 --stop --wait --timeout 1ms", 1, ["last: stop", "it is still running"])
    check(held.release() == 200, "the request was cut")
    run(starting, "drain --tag version=v4 --stop --wait --timeout 20s")
    starting.wait(20)
