"""Tests that a task or sidecar stops cleanly at any point while it is handling `shoal share` or `shoal wait`."""
import random
import signal
import subprocess
import time

from rig import IS_SOAK, POOL, SHOAL, check, etcd, merged, test
from rig.shares.by_gossip import tagged_task

ROUNDS = 24 if IS_SOAK else 4


def stop_during_commands(scene, settings, frozen_peer):
    """Stops members while they handle commands. The sidecar `frozen_peer` is suspended, so the commands stay
    pending."""
    chance = random.Random(1)
    join = [frozen_peer.gossip] if settings.get("gossip", {}).get("enabled", True) else []
    settings = merged(settings, {"gossip": {"join": join}})
    tagged_task(scene, (), "steady", "v1", more=settings)
    for number in range(ROUNDS):
        if number % 2:
            member = tagged_task(scene, (), f"task-{number}", "v2", more=settings)
        else:
            more = merged(settings, {"haproxy": {"state_file": scene.path(f"pool-{number}.json")}})
            member = scene.sidecar(scene.haproxy(name=f"haproxy-{number}"), f"sidecar-{number}", more=more)
        time.sleep(chance.random() / 2)  # The random delays vary when the commands and the stop signal arrive.
        frozen_peer.signal(signal.SIGSTOP)
        commands = [subprocess.Popen([SHOAL, *words.split(), "--timeout", "2s", "--control-socket",
                                      member.settings["control"]["socket"]],
                                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                    for words in (f"share {POOL} version=v2 {number % 100}%", "share", "wait --serving 9")]
        time.sleep(chance.random() / 2)
        member.signal(signal.SIGQUIT)
        code = member.wait(30)
        frozen_peer.signal(signal.SIGCONT)
        check(code == 0, f"{member.name} ended with {code}")
        codes = [command.wait(30) for command in commands]
        check(min(codes) >= 0 and codes[-1] != 0, f"the commands ended with {codes}")


@test(seconds=15 * ROUNDS)
def test_a_member_stops_cleanly_while_commands_wait_for_a_sidecar(scene):
    stop_during_commands(scene, {}, scene.sidecar(scene.haproxy()))


@test(seconds=15 * ROUNDS)
def test_a_member_stops_cleanly_while_commands_wait_for_a_sidecar_through_etcd(scene):
    settings = etcd.Cluster(scene).settings(value="json")
    stop_during_commands(scene, settings, scene.sidecar(scene.haproxy(), more=settings))
