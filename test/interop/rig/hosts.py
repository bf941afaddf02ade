"""Simulates several hosts as network namespaces on one bridge, and starts programs on them."""
import json
import os
import subprocess

from rig import POOL, PYTHON, WORKER, HAProxy, Say, SerfAgent, Shoal, Worker, check, merged, need_namespaces, wait_until


class Hosts:
    """Creates hosts 1 to `count`. Host N has the addresses 10.77.0.N and fd77::N, and no default route."""

    def __init__(self, count):
        need_namespaces("--net")
        self._tag = f"shoal{os.getpid()}"
        self.names = [f"{self._tag}h{i}" for i in range(1, count + 1)]
        self._switch = f"{self._tag}sw"
        run("ip", "netns", "add", self._switch)
        run(*inside(self._switch), "ip", "link", "add", "br0", "type", "bridge")
        run(*inside(self._switch), "ip", "link", "set", "br0", "up")
        for i, name in enumerate(self.names, 1):
            run("ip", "netns", "add", name)
            run("ip", "link", "add", "eth0", "netns", name, "type", "veth", "peer", "name", f"p{i}", "netns",
                self._switch)
            run(*inside(self._switch), "ip", "link", "set", f"p{i}", "master", "br0", "up")
            run(*inside(name), "ip", "addr", "add", f"10.77.0.{i}/24", "dev", "eth0")
            run(*inside(name), "ip", "addr", "add", f"fd77::{i}/64", "dev", "eth0", "nodad")
            run(*inside(name), "ip", "link", "set", "eth0", "up")
            run(*inside(name), "ip", "link", "set", "lo", "up")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for name in [*self.names, self._switch]:
            subprocess.run(["ip", "netns", "del", name], check=False)

    def on(self, host, *words):
        return [*inside(self.names[host - 1]), *words]

    def second_interface(self, host):
        """Gives host N a second interface on the same bridge: eth1, with the address 10.88.0.N."""
        run("ip", "link", "add", "eth1", "netns", self.names[host - 1], "type", "veth", "peer", "name", f"q{host}",
            "netns", self._switch)
        run(*inside(self._switch), "ip", "link", "set", f"q{host}", "master", "br0", "up")
        run(*self.on(host, "ip", "addr", "add", f"10.88.0.{host}/24", "dev", "eth1"))
        run(*self.on(host, "ip", "link", "set", "eth1", "up"))

    def drop(self, host, *whats):
        """Drops the host's incoming and outgoing packets that match any nftables expression in `whats`.

        An empty string matches every packet."""
        run(*self.on(host, "nft", "add table inet cut; "
                                  "add chain inet cut in { type filter hook input priority 0; }; "
                                  "add chain inet cut out { type filter hook output priority 0; }; "
                     + "".join(f"add rule inet cut in iifname eth0 {what} drop; "
                               f"add rule inet cut out oifname eth0 {what} drop; " for what in whats)))

    def heal(self, host):
        run(*self.on(host, "nft", "delete", "table", "inet", "cut"))


def inside(namespace):
    """Returns a command prefix that runs a program in the network namespace.

    It avoids `ip -n` and `ip netns exec`, which fail in a chroot because they need `/` to be a mount point."""
    return ["nsenter", f"--net=/run/netns/{namespace}"]


def run(*words):
    subprocess.run(words, check=True)


def shoal_on(scene, hosts, host, name, settings, is_open=True):
    """If `is_open`, other hosts can join the member even if it has no key and its settings name no network."""
    own = {"log": {"level": "debug", "format": "json"}, "gossip": scene.gossip()}
    if is_open and not {"join", "advertise", "allow", "key", "enabled"} & {*own["gossip"], *settings.get("gossip", {})}:
        own["gossip"] = {**own["gossip"], "bind": "0.0.0.0"}
    return Shoal(scene, name, merged(own, settings), inside=hosts.on(host))


def agent_on(scene, hosts, host, name, address=None, join=(), **options):
    return SerfAgent(scene, name, address=address or f"10.77.0.{host}", port=7946, inside=hosts.on(host), join=join,
                     **options)


def member_on(scene, hosts, host, name, **gossip):
    """Starts a sidecar without an HAProxy, to act as a plain gossip member. `gossip` overrides its gossip settings."""
    return shoal_on(scene, hosts, host, name, {
        "role": "sidecar", "node": {"name": name}, "gossip": {"profile": "lan", **gossip},
        "haproxy": {"socket": scene.path("no-haproxy.sock"), "backend": POOL}}).start()


def haproxy_on(scene, hosts, host, address="0.0.0.0"):
    haproxy = HAProxy(scene)
    with open(haproxy.config, encoding="ascii") as f:
        text = f.read().replace(f"127.0.0.1:{haproxy.http_port}", f"{address}:8080")
    with open(haproxy.config, "w", encoding="ascii") as f:
        f.write(text)
    haproxy.program = scene.run("haproxy", hosts.on(host, "haproxy", "-db", "-f", haproxy.config))
    wait_until(lambda: haproxy.servers() is not None, 10, "HAProxy's runtime socket")
    return haproxy


def sidecar_on(scene, hosts, host, haproxy, **gossip):
    """Starts a sidecar and waits until it accepts joins, because a serf agent exits if its first join attempt fails."""
    proxy = shoal_on(scene, hosts, host, "proxy", {
        "role": "sidecar", "node": {"name": "proxy"}, "gossip": {"profile": "local", **gossip},
        "haproxy": {"socket": haproxy.socket, "backend": POOL, "grace": "10s"}}).start()
    proxy.log.wait_for(Say.SIDECAR_STARTED, 20)
    return proxy


def task_on(scene, hosts, host, name, join="10.77.0.1", **gossip):
    log = scene.path(f"{name}.worker")
    task = shoal_on(scene, hosts, host, name, {
        "role": "task", "node": {"name": name}, "gossip": {"profile": "local", "join": join, **gossip},
        "task": {"backend": POOL, "listen": "[::]:0" if "fd77" in join else "0.0.0.0:0"},
        "worker": {"command": [PYTHON, WORKER, "--name", name, "--log", log]}})
    task.worker = Worker(log)
    return task.start()


def answers(hosts, host, count):
    """Sends `count` requests from `host` to the HAProxy on host 1. Returns the names of the workers that responded."""
    names = set()
    for _ in range(count):
        out = subprocess.run(hosts.on(host, PYTHON, "-c",
                                      "import urllib.request as u; print(u.urlopen('http://10.77.0.1:8080/', "
                                      "timeout=5).headers['x-worker'])"), capture_output=True, text=True, check=False)
        check(out.returncode == 0, out.stderr)
        names.add(out.stdout.strip())
    return names


def told(shoal):
    """Returns the IP address that `shoal` advertises to other members, according to its log."""
    line = shoal.log.wait_for('"event":"gossip address"', 5)
    return json.loads(line)["advertise"].rsplit(":", 1)[0]
