"""Tests `shoal share` and `--join` in clusters that mix the current build with the last release."""

import offer
from rig import KEY_TEXT, POOL, SHOAL, Log, RotationWatch, check, etcd, test, wait_until
from rig.cli.pipeline import SEED, Pipeline
from rig.hosts import Hosts, agent_on, shoal_on
from rig.released import program_of, start
from rig.shares import by_etcd
from rig.shares.by_gossip import STANDBY, check_never_in_rotation, tagged_task, wait_for_only


@offer.for_each_release
@test()
def test_commands_reach_a_serf_agent_and_a_released_sidecar_through_a_firewall(scene, commit):
    released = program_of(commit)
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


@offer.for_each_release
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


@offer.for_each_release
@test(seconds=120)
def test_both_programs_follow_the_rules_of_both_by_gossip(scene, commit):
    share_between_programs(scene, commit, {})


@offer.for_each_release
@test(seconds=120)
def test_both_programs_follow_the_rules_of_both_in_etcd(scene, commit):
    share_between_programs(scene, commit, etcd.Cluster(scene).settings(value="json"))
