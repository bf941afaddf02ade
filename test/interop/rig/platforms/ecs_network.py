"""Builds the VPC of the simulated ECS from a bridge in the test's network namespace and one more namespace for each
task or EC2 instance. Each of those has a firewall that admits only the traffic allowed by the table of security groups
in docs/reference/ecs.md."""
import itertools
import re

from rig import AS_ROOT, check, own_network, own_tmpfs
from rig.hosts import inside, run
from rig.platforms.ecs import document

# GATEWAY is the test's own address. The test acts as load balancer, client, DNS server and task metadata endpoint.
GATEWAY = "10.77.0.1"
FIRST_ADDRESS = {"HAProxy": 64, "workers": 128}
SOURCES = {"load balancer": GATEWAY, "clients": GATEWAY, "HAProxy": "10.77.0.64/26", "workers": "10.77.0.128/25",
           "every task": "10.77.0.64-10.77.0.255"}
CONTAINER = "172.17.0.2"


def security_groups():
    """Returns (from, to, protocol, ports) for each security group rule in docs/reference/ecs.md."""
    table = document().partition("| from | to | ports |")[2].partition("\n\n")[0]
    rules = []
    for source, target, ports in re.findall(r"(?m)^\| ([^|]+) \| ([^|]+) \| ([^|]+) \|", table):
        numbers = "-".join(re.findall(r"\d+", ports))
        rules += [(source, target, protocol.lower(), numbers) for protocol in re.findall("TCP|UDP", ports)]
    check(rules, "docs/reference/ecs.md has no table of security groups")
    return rules


class Host:
    def __init__(self, name, address, group):
        self.name, self.address, self.group = name, address, group
        run("ip", "netns", "add", name)

    def run(self, *words):
        run(*inside(self.name), *words)

    def connect(self, address, gateway):
        self.run(*AS_ROOT, "sh", "-ec", f"ip link set lo up; ip addr add {address}/24 dev eth0; ip link set eth0 up; "
                                        f"ip route add default via {gateway}")


class Vpc:
    """Vpc is the simulated network. Create it before starting any thread, because it enters new namespaces."""

    def __init__(self):
        own_network()
        own_tmpfs("/run")
        run("ip", "link", "add", "vpc", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "addr", "add", f"{GATEWAY}/24", "dev", "vpc")
        self.rules = security_groups()
        self._numbers = {group: itertools.count(first) for group, first in FIRST_ADDRESS.items()}

    def host(self, group):
        """Creates a Host for an `awsvpc` task or an EC2 instance. `group` is its security group: "HAProxy" or
        "workers"."""
        number = next(self._numbers[group])
        host = Host(f"host{number}", f"10.77.0.{number}", group)
        run("ip", "link", "add", host.name, "master", "vpc", "up", "type", "veth", "peer", "eth0", "netns", host.name)
        host.connect(host.address, GATEWAY)
        allowed = "".join(f"ip saddr {SOURCES[source]} {protocol} dport {ports} accept; "
                          for source, target, protocol, ports in self.rules if target in (group, "every task"))
        host.run("nft", "add table ip group { chain in { type filter hook prerouting priority -150; "
                        f"iifname != eth0 accept; ct state established,related accept; {allowed} drop; }}; }}")
        return host

    @staticmethod
    def bridged(instance, mappings):
        """Creates a Host for a container behind the instance's docker0 interface, and publishes the ports in
        `mappings`."""
        inner = Host(f"{instance.name}c", instance.address, instance.group)
        instance.run(*AS_ROOT, "sh", "-ec", f"ip link add docker0 up type veth peer eth0 netns {inner.name}; "
                     "ip addr add 172.17.0.1/24 dev docker0; echo 1 >/proc/sys/net/ipv4/ip_forward")
        inner.connect(CONTAINER, "172.17.0.1")
        published = "".join(f"iifname eth0 {one['Protocol']} dport {one['HostPort']} "
                            f"dnat to {CONTAINER}:{one['ContainerPort']}; " for one in mappings)
        instance.run("nft", f"add table ip nat {{ chain in {{ type nat hook prerouting priority -100; {published}}}; "
                            "chain out { type nat hook postrouting priority 100; "
                            f"ip saddr {CONTAINER} masquerade; }}; }}")
        return inner
