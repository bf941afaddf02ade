"""Tests advertising a secondary IPv4 address in the same subnet as the primary address. Linux prefers the primary
address as the source, even for packets to the secondary address."""
from rig import check, hold_true, serves_at, test, wait_until
from rig.cli.health import complaint_of
from rig.hosts import Hosts, haproxy_on, run, sidecar_on, task_on


@test(seconds=60)
def test_a_secondary_address_is_advertised_until_the_host_loses_it(scene):
    with Hosts(1) as hosts:
        run(*hosts.on(1, "ip", "addr", "add", "10.77.0.50/24", "dev", "eth0"))
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy)
        by_network = task_on(scene, hosts, 1, "by-network", advertise="10.77.0.48/28")
        by_address = task_on(scene, hosts, 1, "by-address", advertise="10.77.0.50")
        haproxy.wait_in_rotation("by-network", "by-address")
        hold_true(lambda: not by_network.log.find("another address of this host|no longer has"), 3, "the address stays")
        check(serves_at(haproxy, "10.77.0.50"), f"the servers are {haproxy.servers()}")
        run(*hosts.on(1, "ip", "addr", "del", "10.77.0.50/24", "dev", "eth0"))
        for task in (by_network, by_address):
            wait_until(lambda t=task: "no longer has" in (complaint_of(t) or ""), 10, f"{task.name} to report the loss")
