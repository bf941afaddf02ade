"""What the chaos test breaks: two proxies and the tasks of two backends, each on a host of its own.

A host is a network namespace on a bridge in the test's own. All tasks have the same ports, and there are hardly more
addresses than tasks, as in a small subnet. Settings are the defaults, and haproxy.cfg is the shipped one.
"""
import base64
import contextlib
import itertools
import os
import re
import signal
import subprocess

from rig import KEY_TEXT, PROGRAMS, PYTHON, HAProxy, Shoal, check, children_of, merged, own_network, wait_until
from rig.chaos.ledger import BACKUP
from rig.haproxy.reloads import signal_reload

BACKENDS = ("web", "api")
PROXY_ADDRESSES = ("10.77.0.1", "10.77.0.2")
OWN_ADDRESS = "10.77.0.254"  # Of the clients and of etcd.
SPARE_ADDRESSES = 3
OTHER_CLUSTER = {"gossip": {"key": base64.b64encode(bytes(32)).decode()}}
FORCED_MAINTENANCE = 1
FRONTEND = """bind :8080
    http-after-response set-header x-retries %rc
    http-after-response set-header x-address %si
    http-after-response set-header x-stopping %[stopping]
"""


def ip(*lines, inside=()):
    subprocess.run([*inside, "ip", "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)


class Host:
    def __init__(self, scene, name, address):
        self.address, self._port = address, f"to-{name}"
        self._holder = scene.run("hosts", ["unshare", "--net", "sleep", "infinity"])
        namespace = f"/proc/{self._holder.pid}/ns/net"
        wait_until(lambda: os.readlink(namespace) != os.readlink("/proc/self/ns/net"), 10, "a network namespace")
        self.inside = ["nsenter", f"--net={namespace}"]
        # The hardware address goes with the IP address, so that no ARP cache hides the next host there.
        mac = f"02:00:00:00:00:{int(address.rsplit('.', 1)[1]):02x}"
        ip(f"link add {self._port} type veth peer name eth0 address {mac} netns {self._holder.pid}",
           f"link set {self._port} master br0 up")
        ip("link set lo up", f"address add {address}/24 dev eth0", "link set eth0 up", inside=self.inside)

    def unplug(self):
        ip(f"link set {self._port} nomaster")

    def plug(self):
        ip(f"link set {self._port} master br0")

    def drop(self, table, *matches):
        """Drops the packets that these nft expressions match, in and out, until `pass_again`."""
        rules = "".join(f"{match} drop; " for match in matches)
        chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; {rules}}}; "
                         for hook in ("input", "output"))
        subprocess.run([*self.inside, "nft", f"table inet {table} {{ {chains}}}"], check=True)

    def pass_again(self, table):
        subprocess.run([*self.inside, "nft", f"delete table inet {table}"], check=True)

    def remove(self):
        ip(f"link del {self._port}")
        self._holder.kill()


class Proxy:
    """HAProxy as master and worker, and its sidecar."""

    def __init__(self, scene, name, address, binary, settings, backend_lines):
        self.name, self.host = name, Host(scene, name, address)
        self.haproxy = HAProxy(scene, name=f"{name}-haproxy", pools=BACKENDS)
        with open(self.haproxy.config, encoding="utf-8") as f:
            text = f.read().replace(f"bind 127.0.0.1:{self.haproxy.http_port}", FRONTEND)
        text = re.sub(r"(?m)^backend .*", lambda header: "\n    ".join([header[0], *backend_lines]), text)
        with open(self.haproxy.config, "w", encoding="utf-8") as f:
            f.write(text)
        self.haproxy.program = scene.run(self.haproxy.name,
                                         [*self.host.inside, "haproxy", "-W", "-db", "-f", self.haproxy.config])
        self.sidecar = Shoal(scene, name, merged({
            "role": "sidecar",
            "gossip": {"join": [other for other in PROXY_ADDRESSES if other != address], "key": KEY_TEXT},
            "haproxy": {"socket": self.haproxy.socket, "backend": BACKENDS[0],
                        "state_file": scene.path(f"{name}.pool")},
            "log": {"format": "json"}}, settings), inside=self.host.inside)
        self.sidecar.binary = binary
        self.sidecar.start()

    def in_rotation(self, backend):
        return [server.name for server in self.haproxy.servers(backend) or [] if server.in_rotation]

    def set_state(self, task, state):
        """As an operator would. Whether HAProxy has taken it: it may be reloading, or lack the server."""
        server = self.haproxy.server_of(task.name, task.backend)
        if server:
            with contextlib.suppress(OSError):
                self.haproxy.tell(f"set server {task.backend}/{server.name} state {state}")
        return self.is_marked(task) == (state == "maint")

    def is_marked(self, task):
        """shoal's own maintenance has weight 0. None without a server."""
        server = self.haproxy.server_of(task.name, task.backend)
        return server and bool(server.admin & FORCED_MAINTENANCE and server.weight)

    def process(self):
        return self.haproxy.info().get("Pid")

    def reload(self):
        signal_reload(self.haproxy.pid)


class Task:
    def __init__(self, scene, name, backend, version, address, binary, settings, seconds_to_start):
        self.name, self.backend, self.version, self.host = name, backend, version, Host(scene, name, address)
        if version == BACKUP:
            settings = merged(settings, {"task": {"backup": True}})
        elif version:
            settings = merged(settings, {"node": {"tags": {"version": version}}})
        self.shoal = Shoal(scene, name, merged({
            "role": "task", "node": {"name": name}, "gossip": {"join": PROXY_ADDRESSES, "key": KEY_TEXT},
            "task": {"backend": backend, "listen": "0.0.0.0:8000"},
            "worker": {"command": [PYTHON, "-S", os.path.join(PROGRAMS, "chaos_worker.py"), name,
                                   scene.path("workers.ledger"), str(seconds_to_start)]},
            "log": {"format": "json"}}, settings), inside=self.host.inside)
        self.shoal.binary = binary
        self.shoal.start()

    def workers(self):
        return children_of(self.shoal.pid)

    def signal_workers(self, number):
        for pid in self.workers():
            os.kill(pid, number)

    def kill(self):
        self.shoal.signal(signal.SIGSTOP)  # So that it sees no worker die.
        self.signal_workers(signal.SIGKILL)
        self.shoal.kill()


def make_bridge():
    own_network()
    ip("link add br0 type bridge", "link set br0 address 02:00:00:00:00:fe up", f"address add {OWN_ADDRESS}/24 dev br0")


class ChaosCluster:
    """After `make_bridge`. `store`: of chaos/etcd.py, instead of gossip."""

    TASKS = tuple((backend, None) for backend in BACKENDS * 4)  # Each task has a backend, and may have a version.
    BACKEND_LINES = ()
    LONG_RATE = 0.8  # Each backend gets so many long requests a second through each proxy.
    ETCD_VALUES = ("address", "address", "json")

    def __init__(self, scene, ledger, binary, sidecar_settings, store):
        self._scene, self._ledger, self._binary, self._store = scene, ledger, binary, store
        self._started = 0
        self._values = itertools.cycle(self.ETCD_VALUES)
        self.discovery_ports = ["7946-7999", *(str(node.port) for node in (store.cluster.nodes if store else []))]
        sidecar_settings = merged(store.of_sidecars if store else {}, sidecar_settings)
        # The one that was given up last stands last.
        self.free_addresses = [f"10.77.0.{10 + i}" for i in range(len(self.TASKS) + SPARE_ADDRESSES)]
        self.proxies = [Proxy(scene, f"proxy{i}", address, binary, sidecar_settings, self.BACKEND_LINES)
                        for i, address in enumerate(PROXY_ADDRESSES, 1)]
        self.tasks = []
        self._start_first_tasks()

    def _start_first_tasks(self):
        for backend, version in self.TASKS:
            self.start_task(backend, version)
        wait_until(self.is_whole, 60, "all tasks in rotation", every=0.1)

    def _settings_of_task(self, backend, is_stranger):
        if not self._store:
            return OTHER_CLUSTER if is_stranger else {}
        if is_stranger:
            return self._store.of_strangers
        # A bare address names no backend, so it is of the sidecars' default one.
        value = next(self._values) if backend == BACKENDS[0] else "json"
        return merged(self._store.of_tasks, {"etcd": {"value": value}})

    def start_task(self, backend, version=None, seconds_to_start=0, is_stranger=False):
        """At the address that was given up last. A stranger belongs to another cluster."""
        self._started += 1
        name, address = f"{'stranger' if is_stranger else backend}{self._started}", self.free_addresses.pop()
        settings = self._settings_of_task(backend, is_stranger)
        with self._ledger.task_starts(name, None if is_stranger else backend, address, version):
            task = Task(self._scene, name, backend, version, address, self._binary, settings, seconds_to_start)
        if not is_stranger:
            self.tasks.append(task)
        return task

    def remove_task(self, task):
        check(not task.shoal.running(), f"{task.name} still runs")
        task.host.remove()
        if task in self.tasks:
            self.tasks.remove(task)
        self.free_addresses.append(task.host.address)

    def _ready_servers(self, proxy, backend):
        return proxy.in_rotation(backend)

    def serves(self, task):
        """In every proxy that has a sidecar, and there is one."""
        steered = [proxy for proxy in self.proxies if proxy.sidecar.running()]
        return bool(steered) and all(any(f"{task.name}-" in name for name in self._ready_servers(proxy, task.backend))
                                     for proxy in steered)

    def is_whole(self):
        """Each proxy has the living tasks in rotation, and no others."""
        counts = {sum(len(self._ready_servers(proxy, backend)) for backend in BACKENDS) for proxy in self.proxies}
        return counts == {len(self.TASKS)} and all(map(self.serves, self.tasks))
