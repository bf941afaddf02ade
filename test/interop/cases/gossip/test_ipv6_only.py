"""Tests shoal's default settings on hosts that have only IPv6."""
import json
import os
import subprocess

from rig import POOL, PROGRAMS, PYTHON, HAProxy, check, merged, own_tmpfs, test
from rig.hosts import Hosts, run, shoal_on, told
from rig.names import dns_server, name_servers

WORKER = [PYTHON, os.path.join(PROGRAMS, "worker.py")]


def server_on(address, port):
    return [PYTHON, "-m", "http.server", "--bind", address, port]


def resolve_by_ipv6(scene, hosts):
    """Runs the name server for all hosts on host 1, and makes proxy.shoal.test resolve to that host."""
    zone, conf = scene.path("zone.json"), scene.path("resolv.conf")
    with open(zone, "w", encoding="ascii") as f:
        json.dump({"proxy.shoal.test": {"AAAA": ["fd77::1"]}}, f)
    with open(conf, "w", encoding="ascii") as f:
        f.write("nameserver fd77::1\n")
    run("mount", "--bind", conf, "/etc/resolv.conf")
    names = scene.run("dns", hosts.on(1, *dns_server(), zone, *name_servers()))
    names.log.wait_for("serving on", 5)


@test(seconds=60)
def test_hosts_with_ipv6_alone_serve_with_default_settings(scene):
    os.makedirs("/run/netns", exist_ok=True)
    own_tmpfs("/run/netns")  # This also creates the mount namespace in which resolv.conf is replaced.
    with Hosts(3) as hosts:
        for host in (1, 2, 3):
            run(*hosts.on(host, "ip", "-4", "addr", "flush", "dev", "eth0"))
        for host in (1, 3):
            run(*hosts.on(host, "ip", "-4", "addr", "flush", "dev", "lo"))
        resolve_by_ipv6(scene, hosts)
        haproxy = HAProxy(scene)
        with open(haproxy.config, encoding="ascii") as f:
            text = f.read().replace(f"127.0.0.1:{haproxy.http_port}", ":8080")  # Use the shipped file's bind address.
        with open(haproxy.config, "w", encoding="ascii") as f:
            f.write(text)
        shoal_on(scene, hosts, 1, "proxy", {
            "role": "sidecar", "http": {"bind": "7980"}, "gossip": {"allow": ["fd77::/16", "::1"]},
            "haproxy": {"socket": haproxy.socket, "backend": POOL,
                        "command": ["haproxy", "-W", "-db", "-f", haproxy.config]}}).start()

        def task(host, name, join, **more):
            return shoal_on(scene, hosts, host, name,
                            merged({"role": "task", "node": {"name": name}, "gossip": {"join": join}}, more)).start()
        scene.run("server", hosts.on(3, *server_on("::", "9000")))
        scene.run("v4-server", hosts.on(2, *server_on("0.0.0.0", "9000")))
        good = {"by-name": 2, "by-address": 3, "beside": 1, "attached": 3}
        task(2, "by-name", "proxy.shoal.test", worker={"command": WORKER})
        task(3, "by-address", "fd77::1", worker={"command": WORKER})
        task(1, "beside", "::1", worker={"command": WORKER})
        task(3, "attached", "proxy.shoal.test", task={"attach": "9000"})
        v4_attached = task(2, "v4-attached", "fd77::1", task={"attach": "9000"})
        v4_worker = task(2, "v4-worker", "fd77::1",
                         worker={"command": server_on("0.0.0.0", "{port}"), "socket": "reserve"})
        v4_listen = task(2, "v4-listen", "fd77::1", task={"listen": "0.0.0.0:8000"}, worker={"command": WORKER})

        haproxy.wait_in_rotation(*good, timeout=20)
        for name, host in good.items():
            check(haproxy.server_of(name).address == f"fd77::{host}", f"the server is {haproxy.server_of(name)}")
        client = subprocess.run(hosts.on(2, PYTHON, "-c", "import urllib.request as u\nfor _ in range(8): "
                                                          "u.urlopen('http://[fd77::1]:8080/', timeout=5).read()"),
                                capture_output=True, text=True, check=False, env={"PATH": os.environ["PATH"]})
        check(client.returncode == 0, client.stderr)
        v4_attached.log.wait_for(r"make the server listen on \[::\]", 10)
        v4_worker.log.wait_for(r"it listens for IPv4 alone; let it listen on \[::\]", 15)
        v4_listen.log.wait_for(r"IPv6 alone.*write \[::\] as the address in task\.listen", 10)
        check(told(v4_listen) == "127.0.0.1", f"it tells {told(v4_listen)}")
