"""Builds the cluster into which the chaos test injects faults: two proxies, and the tasks of two backends.

Each proxy and task has its own host, which is a network namespace attached to a common bridge. All tasks use the same
ports and there are few spare IP addresses, so addresses are often reused. The cluster stays close to shoal's default
settings and the shipped haproxy.cfg."""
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
from rig.trust.cluster import SECRET, Commands

BACKENDS = ("web", "api")
PROXY_ADDRESSES = ("10.77.0.1", "10.77.0.2")
OWN_ADDRESS = "10.77.0.254"  # The clients and etcd use this address, which belongs to the bridge.
SPARE_ADDRESSES = 3
OTHER_CLUSTER = {"gossip": {"key": base64.b64encode(bytes(32)).decode()}}
WITH_TOKENS = {"trust": {"require_token": True, "secret": [SECRET]}}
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
        # Derive the MAC address from the IP address, so that ARP caches stay valid when a new host reuses the IP
        # address.
        mac = f"02:00:00:00:00:{int(address.rsplit('.', 1)[1]):02x}"
        ip(f"link add {self._port} type veth peer name eth0 address {mac} netns {self._holder.pid}",
           f"link set {self._port} master br0 up")
        ip("link set lo up", f"address add {address}/24 dev eth0", "link set eth0 up", inside=self.inside)

    def unplug(self):
        ip(f"link set {self._port} nomaster")

    def plug(self):
        ip(f"link set {self._port} master br0")

    def drop(self, table, *matches):
        """Drops incoming and outgoing packets that match the nftables expressions, until `pass_again` is called."""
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
    """Runs HAProxy in master-worker mode, together with its sidecar."""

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
        if "trust" in settings:
            settings = merged(settings, {"trust": {"dir": scene.path(f"{name}.trust")}})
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
        """Sets the state of the task's server through HAProxy's socket, as an operator would.

        Returns whether the change took effect. It can fail if HAProxy is reloading or does not have the server."""
        server = self.haproxy.server_of(task.name, task.backend)
        if server:
            with contextlib.suppress(OSError):
                self.haproxy.tell(f"set server {task.backend}/{server.name} state {state}")
        return self.is_marked(task) == (state == "maint")

    def is_marked(self, task):
        """Returns whether an operator has put the task's server in maintenance, or None if there is no such server.

        When shoal puts a server in maintenance it also sets weight 0, so a nonzero weight indicates an operator."""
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
        self.shoal.signal(signal.SIGSTOP)  # Suspend the task first, so that it cannot react to its worker's death.
        self.signal_workers(signal.SIGKILL)
        self.shoal.kill()


def make_bridge():
    own_network()
    ip("link add br0 type bridge", "link set br0 address 02:00:00:00:00:fe up", f"address add {OWN_ADDRESS}/24 dev br0")


def token_for(backend):
    commands = Commands(SHOAL_TRUST_SECRET=SECRET, SHOAL_GOSSIP_KEY=KEY_TEXT)
    return commands.token(f"--backend {backend} --seed {PROXY_ADDRESSES[0]}").text


class ChaosCluster:
    """Starts the proxies and tasks. Call `make_bridge` first.

    `store` is a Store from chaos/etcd.py for discovery through etcd, or None for gossip. If `sidecar_settings` include
    WITH_TOKENS, each backend gets its own token."""

    TASKS = tuple((backend, None) for backend in BACKENDS * 4)  # Each entry is (backend, version or None).
    BACKEND_LINES = ()
    LONG_RATE = 0.8  # Each backend gets this many long requests per second through each proxy.
    ETCD_VALUES = ("address", "address", "json")

    def __init__(self, scene, ledger, binary, sidecar_settings, store):
        self._scene, self._ledger, self._binary, self._store = scene, ledger, binary, store
        self._started = 0
        self._tokens = {backend: token_for(backend) for backend in BACKENDS if "trust" in sidecar_settings}
        self._values = itertools.cycle(self.ETCD_VALUES)
        self.discovery_ports = ["7946-7999", *(str(node.port) for node in (store.cluster.nodes if store else []))]
        sidecar_settings = merged(store.of_sidecars if store else {}, sidecar_settings)
        # This list is a stack, so the most recently freed address is reused first.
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
        if self._tokens and not is_stranger:
            return {"trust": {"token": self._tokens[backend]}}
        if not self._store:
            return OTHER_CLUSTER if is_stranger else {}
        if is_stranger:
            return self._store.of_strangers
        # An etcd value in the "address" format cannot name a backend, so only tasks of the sidecars' default backend
        # can use that format.
        value = next(self._values) if backend == BACKENDS[0] else "json"
        return merged(self._store.of_tasks, {"etcd": {"value": value}})

    def start_task(self, backend, version=None, seconds_to_start=0, is_stranger=False):
        """Starts a task at the most recently freed address. With `is_stranger`, it belongs to another cluster."""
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
        """Returns whether the task is in rotation at every proxy whose sidecar runs. Returns False if none runs."""
        steered = [proxy for proxy in self.proxies if proxy.sidecar.running()]
        return bool(steered) and all(any(f"{task.name}-" in name for name in self._ready_servers(proxy, task.backend))
                                     for proxy in steered)

    def is_whole(self):
        """Returns whether every proxy has exactly the full set of running tasks in rotation."""
        counts = {sum(len(self._ready_servers(proxy, backend)) for backend in BACKENDS) for proxy in self.proxies}
        return counts == {len(self.TASKS)} and all(map(self.serves, self.tasks))
