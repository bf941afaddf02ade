"""Defines the setups ("ways") that the benchmarks compare. Each maintains the server list of its own proxy, which
starts with KNOWN servers by default.

    Shoal     runs tasks and a sidecar
    Serf      runs `serf agent` with the handler from serf's load balancer example, which edits haproxy.cfg and reloads
    Etcd      registers servers as leased keys; etcd_controller.py writes them to haproxy.cfg and reloads
    Traefik   registers servers as leased keys, which Traefik reads; Traefik replaces HAProxy
    Bare      sends the sidecar's commands directly to HAProxy's socket, which gives a lower bound for the time

The classes have the following methods, of which Bare has only the first three:

    prepare   returns `count` servers that are not in rotation yet
    arrive    registers a prepared server, and returns the seconds until it is in rotation
    storm     registers `members` servers at once, and returns the seconds until all are in rotation
    kill      kills all of a server's processes, or only its worker, and returns the seconds until it is out of rotation
    begin     starts a server for a rolling replacement, and returns once it is in rotation
    end       stops such a server gracefully, as recommended for that setup
    serve_at  starts plain_worker.py at the given address, which may be on another host

The constructors' `address` argument is the address of the proxy's host."""
import base64
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
import traefik  # noqa: E402
from appended import seen_at  # noqa: E402
from programs.etcd_backend import Store  # noqa: E402
from rig import (POOL, PROGRAMS, PYTHON, Failure, HAProxy, Relay, Say, accepts_tcp, check, children_of,  # noqa: E402
                 etcd, free_port, merged, runtime, wait_until)
from rig.gossip.rpc import Rpc  # noqa: E402
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy  # noqa: E402
from tasks import Tasks  # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
PLAIN_WORKER = [PYTHON, os.path.join(HERE, "plain_worker.py")]
KNOWN = 100
LEASE_SECONDS = 10
# After this time, a server has passed enough of HAProxy's checks that one failed check does not take it out.
HEALTHY_SECONDS = 8
# Without shoal, a server is not notified when it is out of rotation, so it keeps serving this long after deregistering.
LINGER_SECONDS = 2
# Use the production gossip profile and log level instead of the test rig's.
AS_USERS = {"gossip": {"profile": "lan", "members_max": 12000}, "log": {"level": "info"}}
# None restores shoal's default for an interval that the test rig shortens. Earlier releases need `eject` to be set.
AS_SHIPPED = {"haproxy": {"eject": True, "grace": None, "reconcile_interval": None}}
STATUS = 17  # This is the index of the status column in `show stat`.


class Row:
    """Polls one HAProxy server by its numeric ID, so that a poll costs the same even with 10,000 servers."""

    def __init__(self, haproxy, name):
        table = runtime(haproxy.socket, f"show servers state {POOL}", timeout=20)
        found = re.search(rf"(?m)^\d+ \S+ (\d+) (\S*{re.escape(name)}\S*) ", table)
        check(found, f"HAProxy has no server of {name}")
        self._socket, self._question = haproxy.socket, f"show stat {POOL} 4 {found.group(1)}"
        self._name = found.group(2)

    def serves(self):
        try:
            answer = runtime(self._socket, self._question)
        except OSError:
            return None  # HAProxy is being restarted or reloaded.
        row = next((line.split(",") for line in answer.splitlines() if f",{self._name}," in line), None)
        return bool(row) and row[STATUS].startswith("UP")

    def seconds_until_out(self, since, limit=120):
        wait_until(lambda: self.serves() is False, limit, f"{self._name} out of rotation", every=0.0005)
        return time.monotonic() - since


def count_serving(haproxy):
    return sum(1 for server in haproxy.servers() or [] if server.in_rotation)


def wait_serving(haproxy, count, timeout=60, every=0.05):
    wait_until(lambda: count_serving(haproxy) >= count, timeout, f"{count} servers in rotation", every=every)


def seconds_until_in(haproxy, name, since, limit=30):
    def stands():
        servers = haproxy.servers()
        return any(name in server.name and server.in_rotation for server in servers or [])
    wait_until(stands, limit, f"{name} in rotation", every=0.001)
    return time.monotonic() - since


def seconds_until_out(haproxy, name, since, limit=60):
    """Returns the seconds until the server is out of rotation. Reads the whole table, because reloads change IDs."""
    def stands():
        servers = haproxy.servers()
        return servers is None or any(name in server.name and server.in_rotation for server in servers)
    wait_until(lambda: not stands(), limit, f"{name} out of rotation", every=0.001)
    return time.monotonic() - since


def rest_after_reload(haproxy):
    """Waits until the HAProxy process has run for HEALTHY_SECONDS.

    Right after a reload, one failed health check takes a server out of rotation, instead of the usual three. A server
    that was killed then would be detected unrealistically fast."""
    wait_until(lambda: int(haproxy.info().get("Uptime_sec", 0)) >= HEALTHY_SECONDS, 60, "a rest after a reload",
               every=0.2)


def wait_forgotten(haproxy, name, seconds=20):
    """Waits up to `seconds` for the proxy to drop the killed server `name`. Does nothing if `name` is None.

    Dropping a server reloads the proxy's configuration, which must not happen during the next measurement."""
    end = time.monotonic() + seconds
    while name and time.monotonic() < end and any(name in server.name for server in haproxy.servers() or []):
        time.sleep(0.2)


def serve(scene, name):
    """Starts a worker for a setup that has no shoal task to start it. Returns (program, port)."""
    port = free_port()
    program = scene.run(name, [PYTHON, os.path.join(HERE, "late_worker.py"), scene.path(f"{name}.at"), port])
    wait_until(lambda: f":{port:04X} " in open("/proc/net/tcp", encoding="ascii").read(), 10, f"{name} listens")
    return program, port


def serve_http(scene, name):
    """Starts a worker that shuts down gracefully, for a rolling replacement. Returns (program, port)."""
    port = free_port()
    program = scene.run(name, [PYTHON, os.path.join(PROGRAMS, "worker.py"), "--name", name, "--bind", "plain"],
                        env={"PATH": os.environ["PATH"], "SHOAL_PORT": str(port)})
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 10, f"{name} listens")
    return program, port


def serve_plain(scene, name, address="127.0.0.1", inside=(), failing="/nonexistent"):
    """Starts plain_worker.py, and returns (program, port)."""
    port = free_port()
    program = scene.run(f"{name}-{port}", [*inside, *PLAIN_WORKER, failing, port])
    wait_until(lambda: accepts_tcp(f"{address}:{port}"), 10, f"{name} listens")
    return program, port


class Shoal:
    title, needs, settings = "shoal", (), AS_SHIPPED
    # These configure the setup's HAProxy. `slots` is its number of placeholder servers, and `edits` lists (old, new)
    # replacements in packaging/haproxy.cfg.
    name, slots, edits = "of-shoal", 0, ()

    def __init__(self, scene, known=KNOWN, members=0, bare=False, address="127.0.0.1"):
        self.scene, self.number = scene, 0
        self.haproxy = HAProxy(scene, name=self.name, bare=bare, slots=self.slots)
        config = pathlib.Path(self.haproxy.config)
        for old, new in self.edits:
            check(old in config.read_text(), f"the configuration has no {old!r}")
            config.write_text(config.read_text().replace(old, new))
        self.proxy = scene.sidecar(self.haproxy.start(), f"proxy-{self.name}", more=merged(
            {**AS_USERS, **self.settings}, {"gossip": {"bind": f"{address}:{free_port()}"}}))
        self.proxy.log.wait_for(Say.HAPROXY_UP, 10)
        if known or members:
            self.swarm = Tasks(self.proxy.port, known or members)
            self.swarm.join()
            # A task that answered a solicit after it had become ready would enter rotation before the clock starts.
            self.swarm.wait_solicited()
        if known:
            self.storm()

    def storm(self):
        """Announces all tasks at once, and returns the seconds until the sidecar has confirmed the last one."""
        members = self.swarm.members
        self.swarm.announce(members)
        self.swarm.wait_accepted(members, 120)
        return max(m.answered for m in members) - min(m.asked for m in members)

    def begin(self, name):
        task = self.scene.task(self.proxy, name, more=AS_USERS)
        task.log.wait_for(Say.ACCEPTED, 20)
        return task

    @staticmethod
    def end(task):
        check(task.stop() == 0, f"{task.name} did not stop with 0")

    def serve_at(self, name, address, inside, failing):
        task = self.scene.task(self.proxy, f"{name}-{self.name}", start=False, more=merged(AS_USERS, {
            "gossip": {"bind": f"{address}:{free_port()}"}, "task": {"listen": f"{address}:0"},
            "worker": {"command": [*PLAIN_WORKER, failing]}}))
        task.inside = inside
        task.start()

    def task(self, ready, restart="never"):
        self.number += 1
        name = f"fresh{self.number:03}"
        path = self.scene.path(f"{name}.at")
        command = [PYTHON, os.path.join(HERE, "late_worker.py"), path, *([ready] if ready == "notify" else [])]
        task = self.scene.task(self.proxy, name, more={
            **AS_USERS, "worker": {"command": command, "ready": ready, "restart": restart}})
        task.file = path
        return task

    def prepare(self, count, restart="never"):
        tasks = [self.task("notify", restart) for _ in range(count)]
        for task in tasks:
            wait_until(lambda path=f"{task.file}.waits": os.path.exists(path), 20, f"{task.name}'s worker waits")
            task.log.wait_for('"event":"joined"', 20)
        return tasks

    def arrive(self, task):
        """Returns the seconds from the worker's READY=1 until the task learns that it is in rotation.

        The sidecar reports that only after it has seen the server in HAProxy's table."""
        with open(f"{task.file}.waits", encoding="ascii") as f:
            os.kill(int(f.read()), signal.SIGUSR1)
        return self.seconds_until_told(task)

    def start(self):
        """Starts a task without sd_notify, and returns the seconds from its worker's first accept() to rotation."""
        return self.seconds_until_told(self.task("auto"))

    @staticmethod
    def seconds_until_told(task):
        told = seen_at(task.log, Say.ACCEPTED, 30)
        wait_until(lambda: os.path.exists(task.file), 5, f"{task.name}'s worker has written when")
        with open(task.file, encoding="ascii") as f:
            return told - float(f.read())

    def kill(self, task, whole=True, number=signal.SIGKILL):
        row = Row(self.haproxy, f"shoal-{task.name}-")
        check(row.serves(), f"{task.name} does not serve")
        workers = children_of(task.pid)
        since = time.monotonic()
        for pid in [task.pid] * whole + workers:
            os.kill(pid, number)
        return row.seconds_until_out(since)


class ShoalEjectingSlow(Shoal):
    title, settings = "shoal with `haproxy.eject_slow`", merged(AS_SHIPPED, {"haproxy": {"eject_slow": "250ms"}})


class ShoalWithoutReuse(Shoal):
    title, name = "no connection reuse", "without-reuse"
    edits = (("srvtcpka-idle 2s", "srvtcpka-idle 1s"), ("srvtcpka-cnt 8", "srvtcpka-cnt 3"),
             ("http-reuse safe", "http-reuse never\n    option http-server-close"))


class ShoalWithUserTimeout(Shoal):
    title, name, slots = "slots with `tcp-ut 4s`", "with-tcp-ut", 8
    settings = merged(AS_SHIPPED, {"haproxy": {"method": "slots"}})
    edits = (("check inter 500ms", "check inter 2s tcp-ut 4s"),)


class Serf:
    title, needs = "serf agent with its recipe", ("serf",)
    last_dead = None

    def __init__(self, scene, known=KNOWN, members=0, bare=False, address="127.0.0.1"):
        self.scene, self.number = scene, 0
        self.haproxy = ReloadedHAProxy(scene, BY_MASTER[0], name="of-serf", hold=False, bare=bare).start()
        master = scene.path("of-serf.pid")
        with open(master, "w", encoding="ascii") as f:
            f.write(str(self.haproxy.program.pid))
        port = free_port()
        self.swarm = Tasks(port, known or members or 1)
        handler = " ".join([os.path.join(HERE, "serf_handler.sh"), "{}", self.haproxy.config, master,
                            str(self.swarm.service_port)])
        self.agent = scene.agent("balancer", port=port, profile="lan", tags={"role": "lb"}, address=address, extra=[
            "-log-level=info",
            f"-event-handler=member-join={handler.format('join')}",
            f"-event-handler=member-leave,member-failed={handler.format('gone')}"])
        if known:
            self.storm()

    def storm(self):
        since = time.monotonic()
        self.swarm.join()
        wait_serving(self.haproxy, len(self.swarm.members))
        return time.monotonic() - since

    def member(self, name, port, worker):
        agent = self.scene.agent(name, profile="lan", tags={"role": "task", "port": port}, extra=["-log-level=info"])
        agent.worker = worker
        return agent

    def prepare(self, count):
        found = []
        for _ in range(count):
            self.number += 1
            program, port = serve(self.scene, f"fresh{self.number:03}-worker")
            found.append(self.member(f"fresh{self.number:03}", port, program))
        return found

    def begin(self, name):
        worker, port = serve_http(self.scene, f"{name}-worker")
        agent = self.member(name, port, worker)
        self.arrive(agent)
        return agent

    def serve_at(self, name, address, inside, failing):
        _, port = serve_plain(self.scene, name, address, inside, failing)
        self.scene.agent(f"serf-{name}", profile="lan", tags={"role": "task", "port": port}, address=address,
                         inside=inside, join=[self.agent.gossip], extra=["-log-level=info"])

    @staticmethod
    def end(agent):
        agent.command("leave")
        time.sleep(LINGER_SECONDS)
        agent.worker.stop(20)

    def arrive(self, agent):
        since = time.monotonic()
        with Rpc(agent.rpc) as rpc:
            rpc.ok("join", {"Existing": [self.agent.gossip], "Replay": False})
        return seconds_until_in(self.haproxy, agent.name, since)

    def kill(self, agent, whole=True):
        wait_forgotten(self.haproxy, self.last_dead)
        rest_after_reload(self.haproxy)
        since = time.monotonic()
        for program in [agent.program] * whole + [agent.worker]:
            os.kill(program.pid, signal.SIGKILL)
        self.last_dead = agent.name if whole else None
        return seconds_until_out(self.haproxy, agent.name, since)


class Etcd:
    title, needs = "etcd and a controller", ("etcd", "etcdctl")
    last_dead = None

    def __init__(self, scene, known=KNOWN, members=0, bare=False, address="127.0.0.1"):
        self.scene, self.number, self.members = scene, 0, known or members
        options = []
        self.cluster = etcd.Cluster(scene, name=f"etcd-for-{type(self).__name__}", options=options, start=False)
        self.url = f"http://{address}:{self.cluster.nodes[0].port}"
        options += ["--listen-client-urls", ",".join({self.url, *self.cluster.endpoints})]
        self.haproxy, self.service_port = self.start_proxy(self.cluster.start(), bare)
        if known:
            self.storm()

    @staticmethod
    def start_proxy(cluster, bare):
        """Returns the proxy, and a port on which the initial servers pass its health checks."""
        return etcd.ControlledHAProxy(cluster, name="of-etcd", bare=bare), Tasks(free_port(), 1).service_port

    def entry(self, name, address):
        """Returns the etcd key and value that register a server."""
        return etcd.PREFIX + name, address

    def rest(self):
        rest_after_reload(self.haproxy)

    def storm(self):
        entries = [self.entry(f"known{i:04}", f"127.1.{i >> 8}.{i & 255}:{self.service_port}")
                   for i in range(self.members)]
        since = time.monotonic()
        self.cluster.put_many(entries)
        wait_serving(self.haproxy, self.members)
        return time.monotonic() - since

    def begin(self, name):
        server = self.with_lease(name, *serve_http(self.scene, f"{name}-worker"))
        self.arrive(server)
        return server

    def end(self, server):
        _, _, lease, worker, _ = server
        self.cluster.revoke(lease)
        time.sleep(LINGER_SECONDS)
        worker.stop(20)

    def serve_at(self, name, address, inside, failing):
        _, port = serve_plain(self.scene, name, address, inside, failing)
        lease = self.cluster.grant(LEASE_SECONDS)
        self.scene.run(f"keep-{lease}", [*inside, "etcdctl", "--endpoints", self.url, "lease", "keep-alive", lease])
        self.cluster.put(*self.entry(name, f"{address}:{port}"), lease)

    def with_lease(self, name, worker, port):
        lease = self.cluster.grant(LEASE_SECONDS)
        return name, port, lease, worker, self.cluster.keep_alive(lease)

    def prepare(self, count):
        names = [f"fresh{self.number + i + 1:03}" for i in range(count)]
        self.number += count
        return [self.with_lease(name, *serve(self.scene, f"{name}-of-{type(self).__name__}")) for name in names]

    def arrive(self, server):
        name, port, lease, _, _ = server
        key, value = (base64.b64encode(text.encode()).decode() for text in self.entry(name, f"127.0.0.1:{port}"))
        since = time.monotonic()
        Store(self.cluster.endpoints).ask("kv/put", key=key, value=value, lease=int(lease, 16))
        return seconds_until_in(self.haproxy, name, since)

    def kill(self, server, whole=True):
        name, _, _, worker, keeper = server
        wait_forgotten(self.haproxy, self.last_dead)
        self.rest()
        since = time.monotonic()
        for program in [keeper] * whole + [worker]:
            os.kill(program.pid, signal.SIGKILL)
        self.last_dead = name if whole else None
        return seconds_until_out(self.haproxy, name, since)


class Traefik(Etcd):
    title, needs = "Traefik with etcd", (traefik.PROGRAM, *Etcd.needs)

    @staticmethod
    def start_proxy(cluster, bare):
        return traefik.Proxy(cluster, bare), serve_plain(cluster.scene, "known")[1]

    def entry(self, name, address):
        return self.haproxy.entry(name, address)

    def rest(self):
        # Each configuration change restarts Traefik's 2 s health check timer. Without a random wait, the server would
        # always be killed at the same point between two checks.
        time.sleep(random.uniform(0, 2))


class TraefikLeastTime(Traefik):
    title = "Traefik with `leasttime`"

    @staticmethod
    def start_proxy(cluster, bare):
        cluster.put_many(traefik.LEAST_TIME.items())
        return Traefik.start_proxy(cluster, bare)


class Prompt:
    """Keeps an interactive connection to HAProxy's runtime socket."""

    def __init__(self, haproxy):
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(60)
        self._socket.connect(haproxy.socket)
        self.ask(["prompt"])

    def ask(self, lines):
        """Sends all commands at once, and returns when HAProxy has responded to all of them."""
        data = "".join(line + "\n" for line in lines).encode()
        sender = threading.Thread(target=self._socket.sendall, args=(data,))
        sender.start()
        answer, prompts = b"", 0
        while prompts < len(lines):
            answer = answer[-2:] + self._socket.recv(1 << 18)
            prompts += answer.count(b"\n> ")
        sender.join()
        return answer


class Bare:
    title, needs = "the same commands, sent directly", ()

    def __init__(self, scene, known=KNOWN, members=0):
        self.number, self.members, self._lines = 0, known or members, self._learn(scene)
        self.haproxy = scene.haproxy(name="by-hand")
        self._ask = Prompt(self.haproxy).ask
        self.swarm = Tasks(free_port(), 1)  # This only provides a listening port for HAProxy's health checks.
        if known:
            self.storm()

    @staticmethod
    def _learn(scene):
        """Records the commands with which a real sidecar adds one server, and returns them as format strings."""
        haproxy = scene.haproxy(name="overheard")
        relay = Relay(scene, haproxy, name="overheard-relay")
        proxy = scene.sidecar(haproxy, name="overheard-proxy", socket_path=relay.path, more=AS_USERS)
        proxy.log.wait_for(Say.HAPROXY_UP, 10)
        swarm = Tasks(proxy.port, 1)
        swarm.join()
        swarm.announce(swarm.members)
        swarm.wait_accepted(swarm.members, 30)
        lines = [line.decode() for line in relay.commands() if b"/shoal-" in line]
        proxy.kill()
        haproxy.kill()
        lines = [re.sub(r"/shoal-\S+", "/{name}", line) for line in lines]
        return [re.sub(r" id \d+", " id {id}", re.sub(r"(\d+\.){3}\d+:\d+", "{place}", line)) for line in lines]

    def lines_of(self, count):
        out = []
        for _ in range(count):
            self.number += 1
            i = self.number
            words = {"name": f"fresh{self.number:05}", "id": 10000 + self.number,
                     "place": f"127.1.{i >> 8}.{i & 255}:{self.swarm.service_port}"}
            out += [line.format(**words) for line in self._lines]
        return out

    def storm(self):
        """Adds all servers, and returns the seconds until HAProxy has responded to the last command."""
        lines = self.lines_of(self.members)
        since = time.monotonic()
        self._ask(lines)
        took = time.monotonic() - since
        wait_serving(self.haproxy, self.members)
        return took

    def prepare(self, count):
        return [None] * count

    def arrive(self, _):
        """Adds one server and reads back its status, as the sidecar does. Returns the seconds that this takes."""
        lines = self.lines_of(1)
        row = f"show stat {POOL} 4 {10000 + self.number}"
        since = time.monotonic()
        self._ask([*lines, row])
        return time.monotonic() - since


def with_servers_in_file(scene, service_port):
    """Starts a HAProxy with KNOWN servers in its haproxy.cfg.

    The Serf and Etcd setups write such a file, and so does shoal with `haproxy.config_file`."""
    haproxy = HAProxy(scene, name="from-file", hold=False)
    with open(haproxy.config, "a", encoding="utf-8") as f:
        f.writelines(f"    server known{i:03} 127.1.0.{i}:{service_port} check\n" for i in range(KNOWN))
    return haproxy.start()


COMPLETE = (Shoal, Serf, Etcd, Traefik)  # These setups can remove servers as well as add them.
ALL = (*COMPLETE, Bare)


def why_not_here(kind):
    """Returns the reason why the setup cannot run on this machine, or "" if it can."""
    missing = next((program for program in kind.needs if not shutil.which(program)), None)
    if missing:
        return f"no `{os.path.basename(missing)}` here"
    return "no network namespace here" if issubclass(kind, Traefik) and traefik.has_way_out() else ""


def set_up(kind, *arguments, **options):
    """Starts a setup of class `kind`. Returns (setup, ""), or (None, reason) if it cannot run."""
    if why := why_not_here(kind):
        return None, why
    try:
        return kind(*arguments, **options), ""
    except Failure as failure:
        print(f"{kind.title}: {failure}", file=sys.stderr, flush=True)
        return None, "did not start"
