"""Tests that no request goes to a failing server while enough healthy servers could take it.

Healthy servers count even if they are in another zone or on standby (their version gets 0% of the requests)."""
import re
import time

from rig import POOL, Relay, check, children_of, freeze, hold_true, test, wait_until
from rig.cli import doctor
from rig.clients import Traffic
from rig.modes import EJECTING_MODES, failed_members, site_of
from rig.shares.by_gossip import STANDBY, SWITCHED, tagged_task
from rig.workers import EJECT


def serving(haproxy):
    return sum(server.in_rotation for server in haproxy.servers() or [])


@test(seconds=150)
def test_healthy_first_the_standby_takes_over_from_a_version_whose_workers_are_all_unhealthy(scene):
    with site_of(scene, 2, more={"haproxy": {"shares": [f"{POOL} {SWITCHED}"]}}) as site:
        for name in ("v1-a", "v1-b", "v2-a", "v2-b"):
            site.task(2, name, {"node.tags": {"version": name[:2]},
                                "worker": {"health": "http:/", "health_interval": "500ms", "health_timeout": "10s"}})
        site.wait_lifelines(4)
        site.wait_serving("v2-a", "v2-b")
        site.answer_500("v2-a", "v2-b")
        site.wait_answers("v1-a", "v1-b")


@test(seconds=150)
def test_healthy_first_other_zones_take_over_when_all_local_tasks_answer_500(scene):
    more = {"node.tags": {"zone": "a"}, "haproxy": {"prefer": "zone", "eject": True}}
    local, remote = ("a1", "a2"), ("b1", "b2", "c1", "c2")
    with site_of(scene, 2, modes=EJECTING_MODES, more=more) as site:
        for name in local + remote:
            site.task(2, name, {"node.tags": {"zone": name[0]}})
        site.wait_all(lambda proxy: serving(proxy.haproxy) == 6, "all in rotation")
        site.wait_serving(*local)
        site.answer_500(*local)
        site.wait_answers(*remote, streak=20)


def kill_beside_a_standby(scene, slots):
    haproxy = scene.haproxy(slots=slots)
    relay = Relay(scene, haproxy)
    lan = {"gossip": {"profile": "lan"}}
    sidecar = scene.sidecar(socket_path=relay.path, more={
        **lan, "haproxy": {"shares": [f"{POOL} {STANDBY}"], "method": "slots" if slots else "dynamic"}})
    task = tagged_task(scene, sidecar, "first", "v1", lan)
    first = wait_until(lambda: next((s.name for s in haproxy.servers() if s.in_rotation), None), 30, "the first server")
    tagged_task(scene, sidecar, "standby", "v2", lan)
    sidecar.command("wait", "--serving", "2", timeout=40)
    hold_true(lambda: serving(haproxy) == 1, 3, "one server, until a new sidecar may fall back on a standby")
    before = len(relay.commands())
    closes = rf"(disable|del) server {POOL}/{first}\b|set server {POOL}/{first} (weight 0|state (maint|drain))"
    opens = rf"set server {POOL}/(?!{first} )\S+ weight [1-9]"

    def sent():
        return b"; ".join(line for line in relay.commands()[before:] if not line.startswith(b"show")).decode()
    with Traffic(haproxy.http_port, rate=100) as traffic:
        traffic.wait(10)
        task.kill()
        wait_until(lambda: any(s.in_rotation and s.name != first for s in haproxy.servers()), 30, "the standby")
        opened_at = time.monotonic()
        closed = wait_until(lambda: re.search(closes, sent()), 30, "the killed task's server to be closed")
        traffic.wait(50)
    scene.say(f"{len(traffic.failed())} of {len(traffic.answers)} GETs failed")
    check(re.search(opens, sent()[:closed.start()]), f"the backend was empty between these commands: {sent()}")
    # Requests sent before the standby server entered rotation may use up their retries on the dead server, so they are
    # not checked. This is a known limit (docs/reference/releases.md).
    check(not traffic.failed(opened_at), f"GETs failed although the standby was open: {traffic.failed(opened_at)}")


@test(seconds=120)
def test_healthy_first_the_standby_is_opened_before_a_killed_tasks_server_is_closed(scene):
    kill_beside_a_standby(scene, slots=0)


@test(seconds=120)
def test_healthy_first_the_standby_is_opened_before_a_killed_tasks_slot_is_closed(scene):
    kill_beside_a_standby(scene, slots=4)


@test(seconds=180)
def test_healthy_first_hosts_that_vanished_and_were_replaced_do_not_prevent_an_ejection(scene):
    with site_of(scene, 4, modes=EJECTING_MODES, more=EJECT) as site:
        site.task(2, "stays")
        lost = {host: site.task(host, f"lost-{host}") for host in (3, 4)}
        site.wait_serving("stays", "lost-3", "lost-4")
        for host, task in lost.items():
            site.hosts.drop(host, "")
            task.kill()
        site.task(2, "good")
        site.task(2, "bad")
        site.wait_failed("lost-3", "lost-4")
        site.wait_serving("stays", "good", "bad")
        site.answer_500("bad")
        site.wait_answers("stays", "good", streak=20, timeout=45)


@test(seconds=180)
def test_healthy_first_the_floor_holds_no_frozen_task_that_completes_nothing(scene):
    with site_of(scene, 2) as site:
        _, *frozen = [site.task(2, name) for name in ("stays", "b", "c")]
        site.wait_serving("stays", "b", "c")
        for task in frozen:
            for pid in (task.pid, *children_of(task.pid)):
                freeze(pid)
        site.wait_answers("stays", streak=20, timeout=60, patience=1)


@test(seconds=180)
def test_healthy_first_tasks_that_answer_the_sidecar_stay_although_they_declare_each_other_failed(scene):
    """A firewall blocks gossip between tasks, but not between a task and a sidecar.

    With the aggressive timing below, six tasks are enough for false failure reports. The default timing needs about a
    dozen tasks."""
    hasty = {"gossip.timing": {"indirect_checks": 0, "suspicion_mult": 1, "probe_interval": "500ms",
                               "probe_timeout": "400ms", "gossip_nodes": 1}}
    names = [f"t{number}" for number in range(6)]
    with site_of(scene, 2) as site:
        for name in names:
            site.task(2, name, hasty)
        site.wait_lifelines(len(names))
        site.wait_serving(*names)
        site.block_gossip(2, "iifname lo")

        def check_all_stay(proxy):
            counts, accused = [], set()

            def has_seen_enough():
                accused.update(failed_members(proxy.sidecar))
                if servers := proxy.haproxy.servers():
                    counts.append(sum(server.in_rotation for server in servers))
                return accused and len(counts) >= 40
            wait_until(has_seen_enough, 90, "a task to be declared failed", every=0.3)
            check(min(counts) == len(names), f"only {min(counts)} of {len(names)} stayed in rotation")
        site.in_each_mode(check_all_stay)
        site.wait_serving(*names)
        doctor.wait_for(site.proxies[0].sidecar, "report tasks as failed", timeout=60)
