"""Tests that a member logs the correct reason why it cannot join a seed, and logs again when the reason changes."""
import json

from rig import check, test
from rig.hosts import Hosts, member_on

SEED, NOBODY = "10.77.0.1:7946", "10.77.0.99:7946"


def trouble(shoal, seed, since=0):
    """Waits for a log line about a failure to reach `seed`. Returns the reason and the current position in the log."""
    line = shoal.log.wait_for(f'"event":"cannot reach a seed yet[^"]*","seed":"{seed}"', 20, since=since)
    return json.loads(line)["reason"], shoal.log.mark()


@test(seconds=90)
def test_what_is_wrong_with_a_seed_is_said_truly_and_again_when_it_is_something_else(scene):
    with Hosts(2) as hosts:
        hosts.drop(1, "tcp dport 7946")
        member = member_on(scene, hosts, 2, "member", join=[SEED, NOBODY])
        reason, _ = trouble(member, NOBODY)
        check("no route to host" in reason, f"of a host that does not exist: {reason}")
        reason, mark = trouble(member, SEED)
        check(reason == "timed out", f"of a firewall that drops: {reason}")
        hosts.heal(1)
        reason, _ = trouble(member, SEED, since=mark)
        check("refused" in reason, f"of a host on which nobody listens: {reason}")
        member_on(scene, hosts, 1, "seed")
        member.log.wait_for('"event":"joined"', 15)
        check(member.log.count("cannot reach a seed yet") == 3, "something is said twice")
