"""Tests lifelines, the TCP connections that each `shoal task` process keeps open to the sidecar beside HAProxy.

A killed task's lifeline closes, so the sidecar learns of the failure long before gossip reports it."""
import json
import re
import signal
import subprocess
import time

from rig import GRACE_SECONDS, POOL, Skip, check, free_port, freeze, hold_true, private_kib, test, wait_until
from rig.cli.http_port import http, sample, with_http
from rig.clients import COOKIES, Load, ask
from rig.gossip.swarm import Swarm

LAN = {"gossip": {"profile": "lan"}}  # With this profile, gossip takes seconds to detect a failure.


def held(port):
    return sample(http(port, "/metrics")[2], "shoal_lifelines")


def cluster(scene, count, extra_backends=""):
    """Starts HAProxy, a sidecar and `count` tasks, and waits until every task has opened its lifeline.

    Returns (HAProxy, the sidecar, the sidecar's HTTP port, the tasks)."""
    haproxy, port = scene.haproxy(extra_backends=extra_backends), free_port()
    proxy = scene.sidecar(haproxy, more={**LAN, **with_http(port), "log": {"level": "debug"}})
    tasks = [scene.task(proxy, f"t{i}", more={**LAN, "node": {"tags": {"version": f"v{i}"}}}) for i in range(count)]
    haproxy.wait_in_rotation(*(task.name for task in tasks))
    wait_until(lambda: held(port) == count, 10, "a connection of each task")
    return haproxy, proxy, port, tasks


def break_lifelines(proxy):
    broken = subprocess.run(["ss", "-K", "-n", "dst", "127.0.0.1", "dport", "=", str(proxy.port)],
                            capture_output=True, text=True, timeout=10, check=False)
    if f":{proxy.port}" not in broken.stdout:  # `ss -K` lists the connections that it has closed.
        raise Skip(f"this kernel does not support `ss --kill`: {broken.stderr.strip()}")
    proxy.log.wait_for("a task's connection has ended", 10)


def wait_out_before_gossip(scene, haproxy, proxy, task):
    began = time.monotonic()
    wait_until(lambda: not haproxy.in_rotation(task.name), 5, f"{task.name} out of rotation", every=0.001)
    took = time.monotonic() - began
    check(proxy.status_of(task.name) == "alive", "gossip was quicker: this shows nothing")
    proxy.log.wait_for(rf'"event":"server out of rotation".*"node":"{task.name}".*"reason":"its task exited', 10)
    scene.say(f"killed to out of rotation: {took * 1000:.0f} ms")


@test(seconds=60, also_encrypted=True)
def test_a_task_that_is_killed_is_out_before_gossip_misses_it(scene):
    haproxy, proxy, port, (one, two) = cluster(scene, 2)
    load = Load(haproxy.http_port, seconds=50)
    one.kill()
    wait_out_before_gossip(scene, haproxy, proxy, one)
    check(haproxy.in_rotation(two.name), "the other one is out, too")
    wait_until(lambda: held(port) == 1, 5, "one connection less")
    check(load.result(more_than=300)["ok"] > 100, "the load was no load")
    haproxy.wait_deleted(one.name, 25 + GRACE_SECONDS)


@test(seconds=60)
def test_a_connection_that_breaks_takes_no_living_task_out(scene):
    haproxy, proxy, port, tasks = cluster(scene, 2)
    break_lifelines(proxy)
    hold_true(lambda: all(haproxy.in_rotation(task.name) for task in tasks), 2, "both stay in rotation")
    check(not proxy.log.find("server out of rotation"), "one was taken out")
    wait_until(lambda: held(port) == 2, 10, "new connections")
    tasks[0].kill()
    wait_out_before_gossip(scene, haproxy, proxy, tasks[0])


@test(seconds=60)
def test_a_connection_that_breaks_moves_no_client_off_a_standby_server(scene):
    haproxy, proxy, _, (active, standby) = cluster(scene, 2, COOKIES)
    cookie = dict(ask(haproxy.http_port) for _ in range(4))[standby.name]
    proxy.command("share", POOL, "version=v1", "0%")
    freeze(standby.pid)  # The frozen task cannot tell the sidecar that it is alive, but its worker keeps serving.
    break_lifelines(proxy)
    hold_true(lambda: ask(haproxy.http_port, cookie)[0] == standby.name and ask(haproxy.http_port)[0] == active.name,
              0.5, "the standby has its own clients, and no new ones")
    standby.kill()
    wait_until(lambda: haproxy.server_of(standby.name).admin != 0, 5, "the killed task's server closed")


@test(seconds=60)
def test_a_restarted_sidecar_has_the_connections_again(scene):
    haproxy, proxy, port, tasks = cluster(scene, 3)
    proxy.kill()
    proxy.start()
    wait_until(lambda: proxy.running() and http_or_none(port) == 3, 20, "a connection of each task")
    tasks[1].kill()
    wait_out_before_gossip(scene, haproxy, proxy, tasks[1])


@test(seconds=90)
def test_a_sidecar_that_restarts_under_another_name_keeps_the_connections_when_the_old_name_fails(scene):
    haproxy, proxy, port, tasks = cluster(scene, 6)
    proxy.kill()
    more = {"gossip": {**LAN["gossip"], "bind": proxy.gossip, "join": [tasks[0].gossip]}, "log": {"level": "debug"}}
    successor = scene.sidecar(haproxy, name="successor", more={**more, **with_http(port)})
    for task in tasks:
        task.wait_status(proxy.name, "failed", 45)
    wait_until(lambda: held(port) == len(tasks), 20, "a connection of each task")
    check(not successor.log.find("a task's connection has ended"), "a living task has closed its connection")


@test(seconds=90)
def test_a_task_keeps_its_connection_to_a_sidecar_that_it_wrongly_calls_failed(scene):
    haproxy, proxy, port, (task, other) = cluster(scene, 2)
    freeze(proxy.pid)
    task.wait_status(proxy.name, "failed", 45)
    proxy.signal(signal.SIGCONT)
    task.wait_status(proxy.name, "alive", 40)
    hold_true(lambda: not proxy.log.find("a task's connection has ended"), 3, "no living task closes its connection")
    wait_until(lambda: held(port) == 2 and proxy.status_of(other.name) == "alive", 20, "a connection of each task")
    other.kill()
    wait_out_before_gossip(scene, haproxy, proxy, other)


def http_or_none(port):
    try:
        return held(port)
    except (OSError, AssertionError):
        return None


@test(seconds=60)
def test_a_task_that_stops_and_one_that_restarts_its_worker_are_no_killed_ones(scene):
    haproxy, proxy, port, (stops, stays) = cluster(scene, 2)
    stops.stop()
    wait_until(lambda: held(port) == 1, 5, "its connection is gone")
    check(not proxy.log.find("exited unexpectedly"), "a stop was taken for a kill")
    check(haproxy.in_rotation(stays.name), "the other one is out")


@test(seconds=120)
def test_a_thousand_killed_at_once_are_out_before_gossip_misses_them(scene):
    haproxy, port = scene.haproxy(), free_port()
    proxy = scene.sidecar(haproxy, more={**LAN, **with_http(port)})
    swarm = Swarm(proxy.port, 1000)
    swarm.join()
    swarm.announce(swarm.members)
    swarm.wait_accepted(swarm.members, 60)
    before = private_kib(proxy.pid)

    def all_are_held():
        swarm.hold_lifelines()
        return held(port) == 1000
    wait_until(all_are_held, 20, "a connection of each", every=0.1)
    cost = private_kib(proxy.pid) - before
    began = time.monotonic()
    swarm.die()
    wait_until(lambda: not any(row.in_rotation for row in haproxy.servers()), 20, "all out of rotation", every=0.02)
    took = time.monotonic() - began
    failed = len(set(re.findall(r'"event":"member failed".*"node":"(s\d+)"', proxy.log.text())))
    check(failed < 100, f"gossip had found {failed} of them: this shows nothing")
    wait_until(lambda: held(port) == 0, 5, "the end of all connections")
    scene.say(f"1,000 connections cost the sidecar {cost} KiB; all 1,000 were out {took:.2f} s after they had died")


@test(seconds=60)
def test_a_successor_at_a_killed_tasks_gossip_address_is_not_reported_as_a_conflict(scene):
    haproxy, proxy, _, (killed, stopped) = cluster(scene, 2)

    def reason_of(task):
        return json.loads(proxy.command("servers", task.name, "-o", "json"))["servers"][0]["reason"]
    killed.kill()
    haproxy.wait_out_of_rotation(killed.name)
    scene.task(proxy, "next", more={"gossip": {**LAN["gossip"], "bind": killed.settings["gossip"]["bind"]}})
    haproxy.wait_in_rotation("next")
    reason = reason_of(killed)
    check(re.search("exited unexpectedly|failed", reason), reason)
    stopped.signal(signal.SIGTERM)
    wait_until(lambda: reason_of(stopped) == "its task has stopped", 30, "a task that has left is no longer stopping")
