"""Several hosts: network namespaces on one bridge, made and taken away by the test. What loopback cannot show: which
address a node tells the others, and what a firewall or a cut cable does."""
import re
import subprocess

from rig import Say, check, hold_true, test, wait_until
from rig.hosts import Hosts, agent_on, answers, haproxy_on, member_on, run, sidecar_on, task_on


@test(seconds=60)
def test_hosts_find_each_other_with_nothing_set_but_the_seed(scene):
    with Hosts(3) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy)
        tasks = [task_on(scene, hosts, 2, "a"), task_on(scene, hosts, 2, "b"), task_on(scene, hosts, 3, "c")]
        haproxy.wait_in_rotation("a", "b", "c")
        where = {name: haproxy.server_of(name).address for name in ("a", "b", "c")}
        check(where == {"a": "10.77.0.2", "b": "10.77.0.2", "c": "10.77.0.3"}, f"servers are at {where}")
        check(len(answers(hosts, 3, 6)) == 3, "not all three answered")
        for task in tasks:
            check(task.stop(timeout=15) == 0, f"{task.name} did not stop with 0")


@test(seconds=90)
def test_with_udp_blocked_a_task_stays_a_member_and_departs_in_order(scene):
    with Hosts(2) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy)
        task = task_on(scene, hosts, 2, "a")
        haproxy.wait_in_rotation("a")
        hosts.drop(2, "meta l4proto udp")
        hold_true(lambda: haproxy.in_rotation("a"), 10, "a in rotation by TCP pings alone")
        check(task.stop(timeout=25) == 0, "the task did not stop with 0")
        check(not haproxy.in_rotation("a"), "the stopped task is still in rotation")
        check("drained" in task.log.text(), "the drain was not confirmed")


@test(seconds=60)
def test_a_wish_reaches_a_sidecar_that_gossip_misses(scene):
    with Hosts(2) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy)
        task = task_on(scene, hosts, 2, "a")
        haproxy.wait_in_rotation("a")
        hosts.drop(2, "meta l4proto udp")  # The next full exchange would be up to 15 s away.
        for _ in range(3):
            task.command("maint", "a")
            haproxy.wait_out_of_rotation("a", timeout=3)
            task.command("ready", "a")
            haproxy.wait_in_rotation("a", timeout=3)


@test(seconds=120)
def test_a_host_that_is_cut_off_leaves_and_returns(scene):
    with Hosts(3) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy)
        task_on(scene, hosts, 2, "a")
        task_on(scene, hosts, 3, "b")
        haproxy.wait_in_rotation("a", "b")
        hosts.drop(3, "")
        # HAProxy's own check is quicker; the point is shoal's maintenance, which lasts until shoal takes it back.
        wait_until(lambda: haproxy.server_of("b").admin != 0, 25, "b in maintenance")
        check(haproxy.in_rotation("a"), "the other task was taken out as well")
        hosts.heal(3)
        haproxy.wait_in_rotation("b", timeout=40)
        check(haproxy.in_rotation("a"), "the other task was taken out as well")


@test(seconds=90, also_encrypted=True)
def test_a_member_whose_udp_is_blocked_stays_one_to_agents_and_to_us(scene):
    """Everybody reaches it by stream alone. The others may not lose their own health over it."""
    with Hosts(4) as hosts:
        agents = [agent_on(scene, hosts, 1, "agent-1", profile="lan")]
        members = [member_on(scene, hosts, 3, "shoal-3", join="10.77.0.1"),
                   member_on(scene, hosts, 4, "blocked", join="10.77.0.1")]
        wait_until(lambda: len(agents[0].members()) == 3, 10, "three members")
        agents.append(agent_on(scene, hosts, 2, "agent-2", profile="lan", join=["10.77.0.1:7946"]))
        wait_until(lambda: all(len(a.members()) == 4 for a in agents), 10, "four members")
        members[0].log.wait_for(Say.of(Say.MEMBER_JOINED, "agent-2"), 10)
        marks = [m.log.mark() for m in members]
        hosts.drop(4, "meta l4proto udp")
        scores = []

        def all_well():
            scores.extend(int(a.stats()["health_score"]) for a in agents)
            return all(m["status"] == "alive" for a in agents for m in a.members().values())
        hold_true(all_well, 15, "all four alive to the agents", every=0.5)
        for member, mark in zip(members, marks):
            failed = member.log.find(r'"event":"member failed"', mark)
            check(not failed, f"{member.name} saw a failure: {failed}")
        # Said once for each peer, with what an operator needs.
        blocked = "TCP but not over UDP"
        for member, other in (members, members[::-1]):
            said = member.log.wait_for(f'"level":"warn".*{blocked}', 5)
            check(re.search(r'"addr":"10\.77\.0\.\d:7946"', said) and "firewall" in said, f"{member.name}: {said}")
            check(member.log.count(f'{blocked}.*"node":"{other.name}"') <= 1, f"{member.name} repeats itself")
        check('"node":"blocked","addr":"10.77.0.4:7946"' in members[0].log.find(blocked), "the wrong peer")
        check(members[0].log.count(blocked) == 1, "more than one is said to be blocked")
        # A health score of 1 comes and goes: with the profile's timings a helper's nack lands right at its deadline.
        check(max(scores) <= 2, f"the agents' health scores were {scores}")
        hosts.heal(4)
        hold_true(all_well, 3, "all four alive to the agents", every=0.5)


@test(seconds=60, also_encrypted=True)
def test_an_answer_whose_straight_way_is_blocked_comes_by_a_relay(scene):
    """Of four; the asker hears no datagram of the third, which hears the question from the others."""
    with Hosts(4) as hosts:
        asker = agent_on(scene, hosts, 1, "asker", profile="lan")
        relays = [agent_on(scene, hosts, 2, "agent-2", profile="lan", join=["10.77.0.1:7946"])]
        for host in (3, 4):
            relays.append(member_on(scene, hosts, host, f"shoal-{host}", join="10.77.0.1"))
        wait_until(lambda: len(asker.members()) == 4, 10, "four members")
        for shoal in relays[1:]:
            wait_until(lambda s=shoal: len(s.members()) == 4, 10, f"four members to {shoal.name}")
        hosts.drop(1, "ip saddr 10.77.0.3 meta l4proto udp")

        def acked(*words):
            told = asker.command("query", "-timeout=2s", *words, "nobody-answers", raw=True, timeout=30).decode()
            return set(re.findall(r"Ack from '([^']+)'", told))
        others = {"asker", "agent-2", "shoal-4"}
        check("shoal-3" not in acked(), "the straight way is open")
        # Two of three others: whichever they are, one can reach the asker.
        wait_until(lambda: acked("-relay-factor=2") >= others | {"shoal-3"}, 15, "an ack of the third by a relay")


@test(seconds=90)
def test_a_cluster_can_be_of_ipv6_alone(scene):
    with Hosts(4) as hosts:
        for host in (1, 2, 3, 4):
            run(*hosts.on(host, "ip", "-4", "addr", "flush", "dev", "eth0"))
        haproxy = haproxy_on(scene, hosts, 1, address="[fd77::1]")
        sidecar_on(scene, hosts, 1, haproxy, bind="[fd77::1]:7946")
        task = task_on(scene, hosts, 2, "task", join="[fd77::1]:7946", bind="[::]:7950")
        agent = agent_on(scene, hosts, 3, "agent", address="fd77::3", join=["[fd77::1]:7946"])
        haproxy.wait_in_rotation("task")
        check(haproxy.server_of("task").address == "fd77::2", f"the server is {haproxy.server_of('task')}")
        for name in ("proxy", "task"):
            agent.wait_status(name, "alive", 10)
        check(agent.members()["task"]["addr"] == "[fd77::2]:7950", f"the agent sees {agent.members()['task']}")
        # From the agent to us: it is the seed of a fourth.
        member = member_on(scene, hosts, 4, "member", join="[fd77::3]:7946", bind="[::]:7946")
        for name in ("proxy", "task", "agent"):
            member.log.wait_for(Say.of(Say.MEMBER_JOINED, name), 20)
        agent.wait_status("member", "alive", 5)
        check(task.stop() == 0, "the task did not stop with 0")  # It may wait for the fourth, which has no HAProxy.
        agent.wait_status("task", "left", 10)
        check(not agent.errors(), f"errors in the agent's log: {agent.errors()}")


@test(seconds=90)
def test_a_member_bound_to_both_families_talks_to_either(scene):
    with Hosts(3) as hosts:
        old = agent_on(scene, hosts, 1, "old")
        both = member_on(scene, hosts, 2, "both", bind="[::]:7946", advertise="10.77.0.2", join="10.77.0.1:7946")
        old.wait_status("both", "alive", 10)
        # A socket for each family, as an agent has them: `*:7946` would be one for both.
        for kind in "ut":
            listed = subprocess.run(hosts.on(2, "ss", "-Hln", f"-{kind}", "sport = :7946"), capture_output=True,
                                    text=True, check=True).stdout
            bound = sorted(line.split()[3] for line in listed.splitlines())
            check(bound == ["0.0.0.0:7946", "[::]:7946"], f"ss -{kind}: {bound}")
        # A member that has v4 and v6: what it says of itself is v4, and it is joined by its v6 address.
        new = member_on(scene, hosts, 3, "new", bind="[::]:7946", advertise="10.77.0.3", join="[fd77::2]:7946")
        for name in ("old", "both"):
            new.log.wait_for(Say.of(Say.MEMBER_JOINED, name), 10)
        old.wait_status("new", "alive", 10)
        mark = [m.log.mark() for m in (both, new)]
        hold_true(lambda: {m["status"] for m in old.members().values()} == {"alive"}, 8, "all alive", every=0.5)
        for member, since in zip((both, new), mark):
            check(not member.log.find("failed", since), f"{member.name} saw a failure")


@test(seconds=60)
def test_a_node_tells_the_address_that_it_is_set_to_tell(scene):
    """By address, interface, network, or, with nothing set, that of the route to the seed."""
    with Hosts(2) as hosts:
        for host in (1, 2):
            hosts.second_interface(host)
        agent = agent_on(scene, hosts, 1, "agent", address="0.0.0.0", extra=["-advertise=10.77.0.1"])
        cases = {"address": ("10.77.0.1", "10.88.0.2", "10.88.0.2"), "interface": ("10.77.0.1", "eth1", "10.88.0.2"),
                 "network": ("10.88.0.1", "10.77.0.0/24", "10.77.0.2"), "route": ("10.77.0.1", None, "10.77.0.2"),
                 "other-route": ("10.88.0.1", "auto", "10.88.0.2")}
        for port, (name, (seed, advertise, _)) in enumerate(cases.items(), 8000):
            own = {"advertise": advertise} if advertise else {}
            member_on(scene, hosts, 2, name, bind=f"0.0.0.0:{port}", join=f"{seed}:7946", **own)
        for name, (_, _, wanted) in cases.items():
            agent.wait_status(name, "alive", 10)
            check(agent.members()[name]["addr"].rsplit(":", 1)[0] == wanted,
                  f"set by {name}: {agent.members()[name]['addr']}, not {wanted}")
        hold_true(lambda: {m["status"] for m in agent.members().values()} == {"alive"}, 4, "all alive", every=0.5)
