"""Tests haproxy.backend.NAME.members, which restricts a backend to tasks with certain addresses or tags.

The tests give tasks different addresses by using several loopback addresses, such as 127.0.0.2."""
import json

from rig import POOL, Say, check, etcd, free_port, hold_true, serf, test, wait_until
from rig.cli.settings_file import members
from rig.clients import Load
from rig.etcd_members import EtcdSidecar, Place

REFUSED = "may not join the backend `web`"


def at(address, **more):
    """Returns settings that bind a task's gossip port and service port to `address`."""
    return {"gossip": {"bind": f"{address}:{free_port()}"}, "task": {"listen": f"{address}:0"}, **more}


def of_team(team):
    """Returns settings for a task with the tag `team`, and with an RPC port through which `serf tags` can change it."""
    return {"node.tags": {"team": team}, "rpc": {"bind": f"127.0.0.1:{free_port()}"}}


def set_team(task, team):
    status, said = serf("tags", f"-rpc-addr=127.0.0.1:{task.rpc}", "-set", f"team={team}")
    check(status == 0, f"serf tags: {said}")


def told(task):
    """Returns (state, reason, needs_a_fix), as the task's only sidecar has reported them to the task."""
    row = json.loads(task.command("status", "-o", "json"))["task"]["sidecars"][0]
    return row["state"], row["reason"], row["needs_a_fix"]


@test(seconds=60)
def test_a_task_outside_of_its_backends_addresses_is_refused_and_told_why(scene):
    haproxy = scene.haproxy(pools=(POOL, "open"))
    proxy = scene.sidecar(haproxy, more=members("127.0.0.1", "10.1.0.0/16"))
    inside = scene.task(proxy, "inside")
    outside = scene.task(proxy, "outside", more=at("127.0.0.2"))
    haproxy.wait_in_rotation("inside")
    line = json.loads(outside.log.wait_for(Say.REFUSED, 15))
    check(line["needs_a_fix"], f"needs no fix: {line}")
    for word in ("127.0.0.2", REFUSED, "127.0.0.1, 10.1.0.0/16", "task.backend"):
        check(word in line["reason"], f"`{word}` is not in {line['reason']}")

    # Both the task and the sidecar show the refusal. Repeated status queries must not make the sidecar count or log the
    # refusal again.
    for _ in range(3):
        state, reason, needs_a_fix = told(outside)
        check((state, needs_a_fix) == ("refused", True) and REFUSED in reason, f"the task's status: {state}, {reason}")
    check("needs a fix: " in outside.command("status"), "the task's status names no fix")
    status = json.loads(proxy.command("status", "-o", "json"))["sidecar"]
    check(status["members_refused"] == 1, f"counted {status['members_refused']} times")
    row = next(r for r in status["backends"] if r["node"] == "outside")
    check(REFUSED in row["reason"] and row["needs_a_fix"], f"the sidecar's status: {row}")
    shown = proxy.command("status")
    check(REFUSED in shown and "1 refused" in shown, f"the sidecar's status does not show it:\n{shown}")
    check(proxy.log.count(f'"event":"task not in rotation".*{REFUSED}') == 1, "the sidecar's log has it more than once")
    check(haproxy.server_of("outside") is None and told(inside)[0] == "accepted", f"HAProxy has {haproxy.servers()}")

    # A backend without a `members` setting accepts a task at the refused address.
    scene.task(proxy, "elsewhere", more=at("127.0.0.2", task={"listen": "127.0.0.2:0", "backend": "open"}))
    haproxy.wait_in_rotation("elsewhere", pool="open")


@test(seconds=120, also_encrypted=True)
def test_a_tag_that_changes_takes_a_task_out_without_a_failed_request_and_brings_it_back(scene):
    haproxy = scene.haproxy(bare=True)
    # With four members, each gossips a tag change only twice, to random peers. The sidecar may therefore miss the
    # change until the next full state exchange (push/pull), so make those exchanges frequent.
    proxy = scene.sidecar(haproxy, more={**members("tag team=web"), "gossip.timing": {"push_pull_interval": "1s"}})
    one, two = (scene.task(proxy, name, worker=["--slow", "20"], more=of_team("web")) for name in ("one", "two"))
    other = scene.task(proxy, "other", more=of_team("web2"))
    haproxy.wait_in_rotation("one", "two")
    check(REFUSED in other.log.wait_for(Say.REFUSED, 15), "the wrong tag is not why")
    load = Load(haproxy.http_port, seconds=60, clients=12)
    for _ in range(3):
        haproxy.wait_requests(110)
        set_team(two, "api")
        haproxy.wait_out_of_rotation("two")
        wait_until(lambda: told(two)[0] == "refused", 10, "the task knows")
        check(haproxy.in_rotation("one") and two.running(), "more than one server has left, or its task has ended")
        set_team(two, "web")
        haproxy.wait_in_rotation("two")
        wait_until(lambda: told(two)[0] == "accepted", 10, "the task knows")
    check(load.running(), "the changes took longer than the load")
    result = load.result(more_than=300)
    check(result["failed"] == 0 and result["ok"] > 300, f"{result['failed']} of {result['ok']}: {result['errors']}")
    set_team(other, "web")
    haproxy.wait_in_rotation("one", "two", "other")
    check(one.stop() == 0, "a task does not stop")


@test(seconds=60)
def test_a_sidecar_with_new_rules_takes_out_whom_they_leave_out(scene):
    """The sidecar is replaced by one with a `members` setting, while HAProxy still has both servers."""
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    scene.task(proxy, "web-1", more=of_team("web"))
    scene.task(proxy, "api-1", more=of_team("api"))
    haproxy.wait_in_rotation("web-1", "api-1")
    check(proxy.stop() == 0, "the sidecar does not stop")
    strict = scene.sidecar(haproxy, name="strict", more={**members("tag team=web"),
                                                         "gossip": {"bind": proxy.gossip}})
    haproxy.wait_out_of_rotation("api-1", timeout=30)
    hold_true(lambda: haproxy.in_rotation("web-1"), 2, "web-1 serves")
    check(strict.running(), "the sidecar has ended")


@test(seconds=120)
def test_keys_of_etcd_are_judged_by_their_address(scene):
    stage = EtcdSidecar(scene, more=members("127.0.0.1", "tag team=web"), gossip=True)
    inside, outside = Place(), Place()
    stage.put("inside", inside)
    stage.serves(inside)
    stage.put("outside", f"127.0.0.3:{outside.port}")
    line = stage.says("task not in rotation")
    check("127.0.0.3 " + REFUSED in line["reason"] and "tags do not apply" in line["reason"], f"the log says {line}")
    stage.holds(1, inside)
    stage.cluster.put(etcd.PREFIX + "outside", outside.address)
    stage.serves(inside, outside)
