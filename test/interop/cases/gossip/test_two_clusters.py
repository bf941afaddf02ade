"""Tests that a production cluster and a staging cluster in one network stay separate when one reuses the other's
addresses. Only an explicit join or a configured seed may merge them. Both use the default gossip timing, and either the
same key or no key."""
import shutil

from rig import check, hold_true, http_get, merged, own_network, test, wait_until
from rig.cli.blockers import get, with_http
from rig.cli.http_port import sample
from rig.clients import Load
from rig.gossip.snapshot import alive_in, snapshot_of

# This covers the time to declare a member failed, plus serf's 30 s interval between attempts to reconnect to it.
REMEMBERED_SECONDS = 45


class Environment:
    """Runs one cluster's HAProxy and sidecar. The sidecar is the only seed for the cluster's other members."""

    def __init__(self, scene, name, host):
        self.scene, self.name = scene, name
        self.haproxy = scene.haproxy(name=f"{name}-haproxy")
        self.seed = []
        self.proxy = self.sidecar(f"{name}-proxy", host, self.haproxy)
        self.seed = [self.proxy.gossip]

    def settings(self, bind, node):
        return {"node": {"name": node, "tags": {"env": self.name}},
                "gossip": {"bind": bind, "profile": "lan", "join": self.seed}}

    def sidecar(self, name, host, haproxy=None, start=True):
        own = merged(self.settings(f"127.0.0.{host}:7946", name), with_http())
        return self.scene.sidecar(haproxy, name, None if haproxy else self.scene.path("no-haproxy.sock"), own, start)

    def task(self, host, node=None, start=True):
        name = f"{self.name}-{host}"
        own = merged(self.settings(f"127.0.0.{host}:7947", node or name), {"task": {"listen": f"127.0.0.{host}:8080"}})
        return self.scene.task(self.seed, name, more=own, start=start)

    def wait_serves(self, *hosts):
        wanted = {f"127.0.0.{host}" for host in hosts}
        wait_until(lambda: {s.address for s in self.haproxy.servers() if s.in_rotation} == wanted, 40,
                   f"{wanted} in rotation in {self.name}")


def are_apart(scene):
    """Returns true if no running shoal knows a member of another environment."""
    return all({m["tags"].get("env") for m in shoal.get("/v1/members")["members"]} ==
               {shoal.settings["node"]["tags"]["env"]} for shoal in scene.shoals if shoal.running())


def lifelines(sidecar):
    return sample(get(sidecar, "/metrics")[1], "shoal_lifelines")


def two_environments(scene):
    own_network()
    return Environment(scene, "production", 1), Environment(scene, "staging", 2)


@test(seconds=120, also_encrypted=True)
def test_staging_members_at_the_addresses_of_killed_production_members_stay_in_staging(scene):
    production, staging = two_environments(scene)
    production.task(10)
    doomed = [production.task(11), production.task(12, node="host-12"), production.sidecar("second-proxy", 13)]
    staging.task(20)
    production.wait_serves(10, 11, 12)
    for member in doomed:
        production.proxy.wait_status(member.node, "alive", 20)
    # A lifeline is a TCP connection whose closing shows the sidecar that a task has died. Without it, the kill would go
    # unnoticed for a moment, and HAProxy's health check could pass against the address's next owner.
    wait_until(lambda: lifelines(production.proxy) == 3, 20, "the lifelines", every=0.1)
    for member in doomed:
        member.kill()
    production.wait_serves(10)
    load = Load(production.haproxy.http_port, REMEMBERED_SECONDS + 60, rate=40)
    staging.task(11)
    staging.task(12, node="host-12")  # This task also reuses the killed production task's node name.
    staging.sidecar("staging-13", 13)
    staging.wait_serves(11, 12, 20)
    hold_true(lambda: are_apart(scene), REMEMBERED_SECONDS, "the clusters are apart", every=0.5)
    result = load.result()
    check(set(result["by_worker"]) == {"production-10"} and not result["failed"], f"production's clients: {result}")
    for member in doomed:
        production.proxy.wait_status(member.node, "failed", 20)
    staging.wait_serves(11, 12, 20)


@test(seconds=90)
def test_a_snapshot_does_not_lead_into_the_cluster_that_has_its_addresses_now(scene):
    production, staging = two_environments(scene)
    old = [production.task(11), production.task(12, node="host-12")]
    production.wait_serves(11, 12)
    wait_until(lambda: alive_in(snapshot_of(production.proxy)) == {t.node for t in old}, 10, "both in the snapshot")
    for program in (production.haproxy, production.proxy, *old):
        program.kill()
    staging.task(11)
    staging.task(12, node="host-12")
    staging.wait_serves(11, 12)
    production.haproxy.start()
    production.proxy.start()
    hold_true(lambda: are_apart(scene), 6, "the clusters are apart", every=0.2)
    production.task(10)
    production.wait_serves(10)
    check({http_get(production.haproxy.http_port)[1]["x-worker"] for _ in range(9)} == {"production-10"}, "who answers")


@test(seconds=90, agents_may_say="fallback (TCP )?ping: EOF")
def test_a_stock_agent_at_a_remembered_address_is_not_joined_until_somebody_says_so(scene):
    own_network()
    production = Environment(scene, "production", 1)
    task = production.task(11)
    production.wait_serves(11)
    wait_until(lambda: alive_in(snapshot_of(production.proxy)), 10, "the task in the snapshot")
    later = production.sidecar("later", 3, start=False)
    shutil.copytree(production.proxy.settings["gossip"]["snapshot_dir"], later.settings["gossip"]["snapshot_dir"])
    task.kill()
    production.proxy.kill()
    agent = scene.agent("staging-agent", address="127.0.0.11", port=7947, profile="lan")
    later.start()
    hold_true(lambda: set(agent.members()) == {"staging-agent"}, 5, "the agent is alone", every=0.2)
    agent.command("join", later.gossip)
    later.wait_status("staging-agent", "alive", 10)


@test(seconds=60)
def test_two_clusters_do_merge_if_a_task_joins_both(scene):
    """Proves that are_apart() detects a merge."""
    production, staging = two_environments(scene)
    check(are_apart(scene), "the clusters have merged by themselves")
    staging.seed += production.seed
    staging.task(11)
    wait_until(lambda: not are_apart(scene), 30, "a merge", every=0.2)
