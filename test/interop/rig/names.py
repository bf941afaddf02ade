"""Runs a DNS server in the test's private network namespace."""
import json
import os
import pathlib
import subprocess

from rig import PROGRAMS, PYTHON, keeping, own_network, own_tmpfs


def name_servers():
    with open("/etc/resolv.conf", encoding="utf-8") as f:
        found = [line.split()[1].split("%")[0] for line in f if line.startswith("nameserver")]
    return found or ["127.0.0.1"]


def dns_server():
    return [*keeping("net_bind_service"), PYTHON, os.path.join(PROGRAMS, "dns_server.py")]


class Names:
    """Runs a DNS server on the addresses `servers`, which default to the name servers in /etc/resolv.conf."""

    def __init__(self, scene, servers=None):
        self._path = scene.path("zone.json")
        self.set({})
        servers = servers or name_servers()
        self.program = scene.run("dns", [*dns_server(), self._path, *servers])
        for server in servers:
            self.program.log.wait_for(f"serving on {server}", 5)

    def set(self, zone):
        with open(self._path + ".new", "w", encoding="ascii") as f:
            json.dump(zone, f)
        os.rename(self._path + ".new", self._path)

    def asked(self, pattern, timeout=10):
        return self.program.log.wait_for(pattern, timeout)


def network_with_names(scene):
    lo = [f"{a}/{128 if ':' in a else 32}" for a in name_servers() if not a.startswith("127.") and a != "::1"]
    own_network(lo)
    return Names(scene)


def names_with(scene, servers, rest="", addresses=()):
    """Gives the test its own network and an /etc/resolv.conf that lists `servers`, and runs a DNS server on them."""
    own_network(addresses)
    os.mkdir(scene.path("etc"))
    own_tmpfs(scene.path("etc"))
    conf = pathlib.Path(scene.path("etc/resolv.conf"))
    conf.write_text("".join(f"nameserver {server}\n" for server in servers) + rest, encoding="ascii")
    subprocess.run(["mount", "--bind", conf, "/etc/resolv.conf"], check=True)
    # Unmount the tmpfs so that the test's directory can be deleted. The bind mount keeps the file available.
    subprocess.run(["umount", scene.path("etc")], check=True)
    return Names(scene)


def own_hosts_file(scene):
    """Gives the test an /etc/hosts of its own as the only source of names, and returns that file."""
    own_network()
    os.mkdir(scene.path("etc"))
    own_tmpfs(scene.path("etc"))
    subprocess.run(["umount", scene.path("etc")], check=True)
    for name, text in ("hosts", "127.0.0.1 localhost\n"), ("nsswitch.conf", "passwd: files\nhosts: files\n"):
        pathlib.Path(scene.path(f"etc/{name}")).write_text(text, encoding="ascii")
        subprocess.run(["mount", "--bind", scene.path(f"etc/{name}"), f"/etc/{name}"], check=True)
    return pathlib.Path(scene.path("etc/hosts"))
