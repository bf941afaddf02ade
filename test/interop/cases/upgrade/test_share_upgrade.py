"""Tests `shoal share`, `wait`, `weight` and `--join` in clusters that mix the current build with earlier releases.

The two oldest releases, de8c104 and a81b911, support none of these features."""
import signal
import time

import offer
from rig import KEY_TEXT, POOL, SHOAL, Log, RotationWatch, check, etcd, test, wait_until
from rig.cli.commands import run
from rig.cli.pipeline import SEED, Pipeline
from rig.hosts import Hosts, agent_on, shoal_on
from rig.released import program_of, start
from rig.shares import by_etcd
from rig.shares.by_gossip import (STANDBY, check_fails, check_never_in_rotation, check_rotation, replace_all_sidecars,
                                  restart_with_state_file, share, tagged_task, versioned, wait_for_only, wait_heard,
                                  wait_weight)


@test(seconds=60)
def test_a_released_sidecar_adds_no_backup_and_the_task_says_why(scene):
    for release in ("de8c104", "a81b911", "50a9a1b"):
        haproxy = scene.haproxy(name=f"haproxy-{release}")
        proxy = start(scene.sidecar(haproxy, release, start=False), program_of(release))
        backup = scene.task(proxy, f"backup-{release}", more={"task": {"backup": True}})
        backup.log.wait_for("too old for task.backup", 20)
        check(not haproxy.servers(), f"{release} has added it: {haproxy.servers()}")
        check(backup.stop() == 0, "the task did not stop with 0")


@test(seconds=60)
def test_released_tasks_get_shares_and_a_released_sidecar_is_named(scene):
    haproxy, of_released, fresh = (scene.haproxy(name=name) for name in ("haproxy", "of-released", "fresh"))
    proxy = scene.sidecar(haproxy)
    joins = {"gossip": {"join": [proxy.gossip]}}
    released = start(scene.sidecar(of_released, "released", more=joins, start=False), program_of("a81b911"))
    start(tagged_task(scene, proxy, "old", "v1", start=False), program_of("de8c104"))
    start(tagged_task(scene, proxy, "new", "v2", start=False), program_of("a81b911"))
    for each in (haproxy, of_released):
        each.wait_in_rotation("old", "new")
    proxy.wait_status("released", "alive", 20)
    check_fails(share(proxy, POOL, *STANDBY.split()), "1 of 2 sidecars", "released: its version of shoal is too old")
    wait_for_only(haproxy, "old", "new")

    # A new sidecar must wait for the `shoal share` rule before it puts servers in rotation. The tasks are too old to
    # send it the rule, and `proxy`, the only member that can, is frozen for a moment.
    watch = RotationWatch(fresh)
    wait_until(lambda: "rules=" in released.members()["proxy"]["tags"], 20, "the digest at a released member")
    proxy.signal(signal.SIGSTOP)
    begun = time.monotonic()
    late = scene.sidecar(fresh, "late", more={"gossip": {"join": [released.gossip]}})
    late.log.wait_for('member joined.*"node":"new"', 20)
    time.sleep(0.5)  # Let the tasks' announcements arrive before the rule does.
    proxy.signal(signal.SIGCONT)
    wait_heard(late, STANDBY)
    # The new sidecar waits only briefly for the rule. On a very slow machine it may correctly have given up.
    is_in_time = time.monotonic() - begun < 2
    wait_for_only(fresh, "old", "new")
    if is_in_time:
        check_never_in_rotation(watch, "new")

    # A current task includes the rule in its announcement, which an older sidecar must still accept.
    today = tagged_task(scene, proxy, "today", "v1", worker=["--accept-after", "1"])
    wait_heard(today, STANDBY)
    of_released.wait_in_rotation("old", "new", "today")
    check(released.members()["late"]["status"] == "alive", "the released sidecar has lost a member")


@test(seconds=60)
def test_one_task_among_released_ones_keeps_a_rule_for_new_sidecars(scene):
    program = program_of("a81b911")
    replace_all_sidecars(scene, lambda task: start(task, program))


@test(seconds=60)
def test_a_released_sidecar_reads_a_state_file_with_rules(scene):
    program = program_of("a81b911")
    haproxy = scene.haproxy()
    start(restart_with_state_file(scene, haproxy), program)
    haproxy.wait_in_rotation("old", "new")


@test(seconds=60)
def test_members_of_the_last_release_are_drained_and_waited_for_and_refuse_a_weight(scene):
    released = program_of("a81b911")
    haproxies = [scene.haproxy(name=name) for name in ("haproxy-a", "haproxy-b")]
    new = scene.sidecar(haproxies[0], "new")
    old = start(scene.sidecar(haproxies[1], "old", more={"gossip": {"join": [new.gossip]}}, start=False), released)
    tasks = [start(versioned(scene, new, "w1", "v1", start=False), released), versioned(scene, new, "w2", "v2")]
    scene.settle(new, old, *tasks)
    run(new, "wait --tag version=v* --serving 2 --timeout 30s")
    check_rotation(haproxies, ["w1", "w2"], ["w1", "w2"])
    check("w2" not in run(old, "servers --tag version=v1", says=["w1", "version=v1"]), "it does not filter")

    run(new, "weight w1 9", 1, ["too old to change its weight"])
    run(old, "weight w2 9", 1, ["too old to change a weight"])
    run(old, "wait --serving 1", 1, ["too old for this command"])
    run(old, "drain w1 --wait", 1, ["too old for this command"])
    check(not any(task.log.find("an operator") for task in tasks), "a refused command has reached a task")
    run(new, "weight w2 9")
    wait_weight(haproxies, "w2", 9)

    run(tasks[1], "drain --tag version=v1 --wait --timeout 30s")
    check_rotation(haproxies, ["w1", "w2"], ["w2"])
    run(old, "ready --tag version=v1", says=["w1: ready"])
    for haproxy in haproxies:
        haproxy.wait_in_rotation("w1")


@test()
def test_commands_reach_a_serf_agent_and_the_first_release_through_a_firewall(scene):
    released = program_of("a81b911")
    with Hosts(3) as hosts:
        scene.key = KEY_TEXT
        agent = agent_on(scene, hosts, 3, "agent")
        old = shoal_on(scene, hosts, 1, "old", {
            "role": "sidecar", "node": {"name": "old"}, "gossip": {"join": ["10.77.0.3"]},
            "haproxy": {"socket": scene.path("no-haproxy.sock")}})
        start(old, released).wait_status("agent", "alive", 20)
        agent.wait_status("old", "alive", 20)
        pipeline = Pipeline(hosts)
        pipeline.only_answers_come_in()
        for seed in (SEED, "10.77.0.3"):
            check(pipeline.members(join=seed) == {"agent": "alive", "old": "alive"}, f"the members by {seed}")
            check("2/2" in pipeline.run("keys", "list", join=seed), f"the keys by {seed}")
        pipeline.run("event", "deploy", "begins", join="10.77.0.3")
        old.log.wait_for(r'"event":"user event".*"payload":"begins"', 15)
        check(set(agent.members()) == set(old.members()) == {"agent", "old"}, "a command became a member")


@offer.for_releases_with_shares
@test(seconds=90)
def test_a_rule_in_the_state_file_survives_an_upgrade_and_the_way_back(scene, commit):
    released, haproxy, file = program_of(commit), scene.haproxy(), Log(scene.path("pool.json"))
    kept = {"haproxy": {"state_file": file.path}}
    sidecar = start(scene.sidecar(haproxy, more=kept, start=False), released)
    for version in ("v1", "v2"):
        tagged_task(scene, sidecar, version, version)
    haproxy.wait_in_rotation("v1", "v2")
    for program, rule, serving, standby in ((SHOAL, STANDBY, "v1", "v2"), (released, "version=v2 100%", "v2", "v1")):
        sidecar.command("share", POOL, *rule.split())
        wait_until(lambda text=rule: text in file.text(), 15, "the rule in the file")
        sidecar.kill()
        haproxy.kill()
        watch = RotationWatch(haproxy.start())
        # The new sidecar has a different gossip port and no address to join, so it can get the rule and the tasks' tags
        # only from the state file.
        sidecar = start(scene.sidecar(haproxy, f"for-{serving}", more=kept, start=False), program)
        wait_for_only(haproxy, serving, standby)
        check_never_in_rotation(watch, standby)


def share_between_programs(scene, commit, settings):
    """Runs a sidecar and a task from both the release `commit` and the current build.

    Each build in turn sets a rule with `shoal share`, and a new sidecar of the other build must pick up that rule."""
    programs, sidecars, seeds = {"v1": program_of(commit), "v2": SHOAL}, [], []

    def add_sidecar(name, program):
        haproxy = scene.haproxy(name=f"haproxy-{name}")
        more = {"gossip": {"join": list(seeds)}, **settings}
        sidecars.append(start(scene.sidecar(haproxy, name, more=more, start=False), program))
        sidecars[-1].haproxy = haproxy
        seeds.extend([] if settings else [sidecars[-1].gossip])
        return sidecars[-1]

    for version, program in programs.items():
        add_sidecar(f"of-{version}", program)
        start(tagged_task(scene, seeds, version, version, settings, start=False), program)
    by_etcd.wait_serving(2, *sidecars)
    for asked, percent, other in ((sidecars[0], 0, "v2"), (sidecars[1], 100, "v1")):
        scene.settle()
        asked.command("share", POOL, "version=v2", f"{percent}%")
        by_etcd.check_share(percent, *sidecars)
        late = add_sidecar(f"late-{other}", programs[other])
        late.command("wait", "--serving", "2")
        by_etcd.wait_serving(1, late)
        by_etcd.check_share(percent, late)


@offer.for_releases_with_shares
@test(seconds=120)
def test_both_programs_follow_the_rules_of_both_by_gossip(scene, commit):
    share_between_programs(scene, commit, {})


@offer.for_releases_with_shares
@test(seconds=120)
def test_both_programs_follow_the_rules_of_both_in_etcd(scene, commit):
    share_between_programs(scene, commit, etcd.Cluster(scene).settings(value="json"))
