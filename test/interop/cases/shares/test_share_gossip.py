"""Tests how gossip spreads the rules of `shoal share`, which split a backend's requests between versions.

A rule must reach every sidecar. The newest rule must survive partitions, restarts and the replacement of all
sidecars."""
import concurrent.futures
import signal

from rig import POOL, RotationWatch, check, hold_true, merged, own_network, test, toml_text, wait_until
from rig.gossip.partition import cut, heal, side_of
from rig.shares.by_gossip import (STANDBY, SWITCHED, check_fails, check_never_in_rotation, post, replace_all_sidecars,
                                  restart_with_state_file, share, tagged_task, wait_for_only, wait_heard)


def ask(member, **request):
    """Reads or sets a rule through the member's control socket. Returns the response, with `sidecars` keyed by name."""
    status, answer = post(member, **request)
    check(status == 200, f"{request}: {status} {answer}")
    names = [sidecar["name"] for sidecar in answer["sidecars"]]
    check(names == sorted(set(names)), f"not sorted, or not once each: {names}")
    return {**answer, "sidecars": dict(zip(names, answer["sidecars"]))}


@test(seconds=60)
def test_a_command_at_a_task_reaches_two_sidecars_and_bad_ones_change_nothing(scene):
    haproxies = [scene.haproxy(name=name) for name in ("haproxy-a", "haproxy-b")]
    first = scene.sidecar(haproxies[0], "a")
    second = scene.sidecar(haproxies[1], "b", more={"gossip": {"join": [first.gossip]}})
    old = tagged_task(scene, first, "old", "v1")
    new = tagged_task(scene, first, "new", "v2")
    for haproxy in haproxies:
        haproxy.wait_in_rotation("old", "new")
    scene.settle(first, second, old, new)
    check(ask(old)["version"] == 0 and "rules=" not in old.members()["a"]["tags"], "a rule before any command")
    tags_before = first.members()["new"]["tags"]

    answer = ask(old, rule="version=v2   0")
    check(answer["rule"] == STANDBY and list(answer["sidecars"]) == ["a", "b"], f"{answer}")
    for sidecar in answer["sidecars"].values():
        shares = sidecar["backends"][0]
        check((shares["rule"], shares["version"]) == (STANDBY, answer["version"]), f"{sidecar}")
    for haproxy in haproxies:
        wait_for_only(haproxy, "old", "new")
    wait_heard(new, STANDBY)
    check(second.log.find('share rule received.*"from":"(old|a)"'), "the log does not say from whom")

    for request, words in (({"rule": "version=v2 120%"}, "0% to 100%"), ({"rule": "a=b 60% a=c 60%"}, "add up"),
                           ({"backend": "", "rule": STANDBY}, "needs a backend"),
                           ({"backend": "w eb", "rule": STANDBY}, "not a valid backend name"),
                           ({"rule": SWITCHED, "after": 2**53}, "no version is left")):
        status, refusal = post(new, **request)
        check(status == 400 and words in refusal["error"], f"{request}: {status} {refusal}")
    check(ask(second)["version"] == answer["version"], "a refused command has changed the rule")

    # A rule's `version` field is a timestamp in milliseconds. Simulate a member whose clock is an hour ahead.
    ahead = ask(second, rule=SWITCHED, after=answer["version"] + 3_600_000)["version"]
    wait_heard(new, SWITCHED)
    new.command("share", POOL, "--clear")
    check(ask(new)["version"] > ahead, "the later command has the lower version")
    for haproxy in haproxies:
        haproxy.wait_in_rotation("old", "new")
    tags = first.members()["new"]["tags"]
    check(tags == tags_before, f"a task has changed its tags from {tags_before} to {tags}")

    # A member stores at most 64 rules. The loop below needs all 64, so wait until `old` has cleared the earlier rule.
    wait_heard(old, "")
    for number in range(64):
        ask(old, backend=f"other-{number}", rule=f"version=v{number} 5%")
    check_fails(share(old, POOL, *STANDBY.split()), "at most 64 backends", "--clear")
    counts = [len(sidecar["backends"]) for sidecar in ask(old, backend="")["sidecars"].values()]
    check(counts == [64, 64], f"rules in the reports: {counts}")
    late = scene.member("late", join=[first], profile="local")
    wait_until(lambda: late.log.text().count("share rule received") == 65, 20, "all rules at a new sidecar", every=0.1)
    old.command("share", "other-7", "--clear")
    old.command("share", POOL, *STANDBY.split())


@test(seconds=60)
def test_a_rule_survives_the_replacement_of_all_sidecars_and_standby_never_gets_a_request(scene):
    replace_all_sidecars(scene, lambda task: task.start())


@test(seconds=60)
def test_a_sidecar_restarted_with_its_haproxy_keeps_the_shares_before_gossip_is_back(scene):
    haproxy = scene.haproxy()
    lonely = restart_with_state_file(scene, haproxy)
    watch = RotationWatch(haproxy)
    lonely.start()
    wait_for_only(haproxy, "new", "old")
    check_never_in_rotation(watch, "old")
    check(lonely.log.find('share rule received.*"from":"haproxy.state_file"'), "the rule is not from the file")


@test(seconds=90)
def test_after_a_partition_the_newest_rule_wins(scene):
    own_network()
    haproxies, sidecars, tasks = [], [], []
    for side, (name, version) in enumerate((("old", "v1"), ("new", "v2"))):
        def gossip(number):
            return {"gossip": {"bind": f"127.0.2.{number + 1}:7946", "join": ["127.0.2.1:7946"], "profile": "lan"}}
        haproxies.append(scene.haproxy(name=f"haproxy-{side}"))
        sidecars.append(scene.sidecar(haproxies[side], f"proxy-{side}", more=gossip(side), start=False))
        tasks.append(tagged_task(scene, [], name, version, start=False,
                                 more={**gossip(side + 2), "task": {"listen": f"127.0.2.{side + 3}:0"}}))
        for member in (sidecars[side], tasks[side]):
            member.inside = side_of(side)
            member.start()
    for haproxy in haproxies:
        haproxy.wait_in_rotation("old", "new", timeout=30)
    scene.settle(*sidecars, *tasks)
    # Cut only gossip. If a sidecar could not reach the workers either, it would take their servers out of rotation.
    cut(only="th dport 7946")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        earlier = pool.submit(share, tasks[0], POOL, *SWITCHED.split(), "--timeout", "1ms")
        wait_heard(sidecars[0], SWITCHED)
        # The task `new` is across the partition from this HAProxy. Check that it serves before gossip declares it
        # failed.
        wait_for_only(haproxies[0], "new", "old")
        later = share(tasks[1], POOL, *STANDBY.split(), "--timeout", "1ms")
        check_fails(earlier.result(), "proxy-1: it does not answer")
    # Depending on timing, proxy-0 is reported as unresponsive or as failed, so check only for its name.
    check("proxy-0" in later.stderr, f"the other side's sidecar is not named: {later}")
    check(not sidecars[0].log.find(STANDBY), "the partition lets rules through")
    heal()
    for member in sidecars + tasks:
        wait_heard(member, STANDBY)
    for haproxy in haproxies:
        wait_for_only(haproxy, "old", "new")


@test(seconds=60)
def test_a_frozen_sidecar_fails_the_command_and_its_stale_rule_does_not_come_back(scene):
    haproxy, of_frozen = scene.haproxy(), scene.haproxy(name="of-frozen")
    proxy = scene.sidecar(haproxy)
    frozen = scene.sidecar(of_frozen, "frozen", more={"gossip": {"join": [proxy.gossip]}})
    old, new = tagged_task(scene, proxy, "old", "v1"), tagged_task(scene, proxy, "new", "v2")
    for each in (haproxy, of_frozen):
        each.wait_in_rotation("old", "new")
    old.wait_status("frozen", "alive", 20)
    old.command("share", POOL, *STANDBY.split())
    wait_for_only(of_frozen, "old", "new")
    frozen.signal(signal.SIGSTOP)
    # Gossip declares the frozen sidecar failed while the command is waiting for it.
    check_fails(share(old, POOL, "--clear", "--timeout", "30s"), "1 of 2 sidecars", "frozen: it does not answer")
    haproxy.wait_in_rotation("old", "new")
    check_fails(share(old, POOL, "--clear"), "shoal force-leave frozen")
    frozen.signal(signal.SIGCONT)
    frozen.log.wait_for("share rule ended", 30)
    of_frozen.wait_in_rotation("old", "new")
    check(ask(new)["rule"] == "" and proxy.log.text().count("share rule in force") == 1, "the stale rule is back")


@test(seconds=60)
def test_a_sidecar_that_forbids_rules_neither_applies_nor_relays_them(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"haproxy": {"accept_shares": False}})
    old = tagged_task(scene, proxy, "old", "v1")
    tagged_task(scene, proxy, "new", "v2")
    haproxy.wait_in_rotation("old", "new")
    check_fails(share(old, POOL, *STANDBY.split()), "nothing was changed", "proxy: ", "haproxy.accept_shares")
    status, refusal = post(proxy, rule=STANDBY)
    check(status == 409 and "haproxy.accept_shares" in refusal["error"], f"{status} {refusal}")
    said = ask(old, rule=STANDBY)["sidecars"]["proxy"]
    check(not said["accepts_rules"] and (said["backends"][0]["rule"], said["backends"][0]["version"]) == ("", 0),
          f"{said}")
    hold_true(lambda: haproxy.in_rotation("new"), 0.5, "the rule is not applied")
    check(proxy.members()["proxy"]["tags"]["rules="] == "off", "others are not told to leave it alone")

    def accept(value):
        with open(proxy.config, "w", encoding="utf-8") as f:
            f.write(toml_text(merged(proxy.settings, {"haproxy": {"accept_shares": value}})))
        proxy.signal(signal.SIGHUP)
    accept(True)
    wait_for_only(haproxy, "old", "new")
    accept(False)
    haproxy.wait_in_rotation("old", "new")
    check(ask(proxy)["sidecars"]["proxy"]["backends"][0]["version"] == 0, "it still tells of the rule")


@test(seconds=60)
def test_a_command_from_outside_gossip_allow_is_ignored(scene):
    proxy = scene.member("proxy", more={"gossip": {"allow": ["127.0.0.1/32"]}})
    outsider = scene.member("outsider", join=[proxy], more={"gossip": {"bind": f"127.0.0.2:{proxy.port}"}})
    outsider.wait_status("proxy", "alive", 20)
    check("does not answer" in ask(outsider, rule=STANDBY)["sidecars"]["proxy"]["error"], "it has answered")
    check(ask(proxy)["version"] == 0, "it has taken the rule")


@test(seconds=60)
def test_the_digest_fits_beside_the_longest_tags(scene):
    def with_tags(name, size):
        return scene.member(name, more={"node.tags": {"a": "x" * 255, "b": "x" * size}})
    check(with_tags("too-long", 199).wait(10) != 0, "the test's tags are not the longest")
    proxy = with_tags("proxy", 198)
    ask(proxy, rule=STANDBY)
    wait_until(lambda: "rules=" in proxy.members()["proxy"]["tags"], 10, "the digest's tag")


@test(seconds=120)
def test_a_command_reaches_more_sidecars_than_are_asked_at_once(scene):
    first = scene.member("first")
    for number in range(35):
        scene.member(f"proxy-{number}", join=[first], more={"log": {"level": "warn"}})
    wait_until(lambda: len(ask(first)["sidecars"]) == 36, 60, "all sidecars are members", every=0.3)

    def have_all():
        answer = ask(first, rule=STANDBY)
        versions = [shares["version"] for sidecar in answer["sidecars"].values() for shares in sidecar["backends"]]
        return versions == [answer["version"]] * 36
    wait_until(have_all, 30, "one command that all sidecars confirm", every=0.3)
