"""Runs the two HAProxies ("sides") that the twin test compares. They have the same configuration, except that the
static side has `server` lines and a state file, whereas the other side gets its servers from shoal."""
import contextlib
import os
import pathlib
import re
import signal
import socket

from rig import POOL, SEED, SHOAL, TimedOut, check, free_port, merged, runtime, wait_until
from rig.haproxy.reloads import ReloadedHAProxy
from rig.twin.files import SECOND_TASK, Files
from rig.twin.table import INHERIT, OPTIONS, PLAIN, RELOAD, SECOND, SLOTS, TASKS, WRITTEN
from rig.twin.workers import Farm

NEIGHBOUR = "s"  # This worker has no task. An example can give it a static `server` line on both sides.
SERVING, WARMING, DRAINING, OUT = "serving", "warming", "draining", "out"
# The high suspicion_mult keeps members from being declared failed on a busy machine or during a gossip outage.
GOSSIP = {"gossip.timing": {"suspicion_mult": 100, "gossip_interval": "50ms", "push_pull_interval": "2s"}}


def state_of(row):
    if row.admin & 0x23 or row.operational == 0:
        return OUT
    if row.admin & 0x18 or row.weight == 0 or row.operational == 3:
        return DRAINING
    return WARMING if row.operational == 1 else SERVING


class Side(ReloadedHAProxy):
    """One of the two HAProxies, in master-worker mode."""

    def __init__(self, scene, name, example, farm):
        pools = {"pools": (SECOND,), "tcp_pools": (POOL,)} if example.mode == "tcp" else {"pools": (POOL, SECOND)}
        super().__init__(scene, "SIGUSR2 to the master", name=name, hold=name == "shoal", **pools)
        if "chroot" in example.global_lines:
            self.as_root()
        self.example, self.farm = example, farm
        self.port = self.tcp_ports.get(POOL, self.http_port)
        self.state_file = None
        self._values = {"side": name, "pem": farm.pem, "crl": scene.path("twin.crl"), "port": farm.port,
                        "check_port": farm.check_port, "socks": f"127.0.0.1:{farm.socks_port}", "dir": scene.dir,
                        "neighbour": farm.workers[NEIGHBOUR].address, "peer_port": free_port(), "id": 7,
                        "socket": self.socket, "http_port": self.http_port, "own_port": self.port}

    def fill(self, text):
        """Replaces the {name} placeholders in `text`. An {id} on a `# shoal: servers` line is left for shoal to
        expand."""
        return re.sub(r"(# shoal: servers .*\{id\})|\{(\w+)\}",
                      lambda found: found[1] or str(self._values[found[2]]), text)

    def write(self, files, has_state_file):
        if has_state_file:
            self.state_file = self.scene.path(f"{self.name}.state")
            pathlib.Path(self.state_file).write_text("1\n", "ascii")
        config = pathlib.Path(self.config)
        text = files.text(config.read_text("utf-8"), self.name == "static", self.state_file)
        config.write_text(self.fill(text), "utf-8")

    def serves_second(self):
        return any(state_of(row) == SERVING for row in self.servers(SECOND) or [])

    def rows_of(self, worker):
        rows = wait_until(lambda: [rows for rows in [self.servers()] if rows is not None], 20, f"{self.name}'s table")
        return [row for row in rows[0] if f"{row.address}:{row.port}" == self.farm.workers[worker].address]

    def states(self):
        """Returns each worker's state by name. If several servers have its address, the most available one counts."""
        rows, order = self.servers() or [], [SERVING, WARMING, DRAINING, OUT]
        return {name: min((state_of(row) for row in rows if f"{row.address}:{row.port}" == worker.address),
                          key=order.index, default=OUT) for name, worker in self.farm.workers.items() if name in TASKS}

    def by_hand(self, command, server):
        """Sends a command to the runtime socket, with {} replaced by BACKEND/SERVER, and checks that it succeeds."""
        answer = self.tell(command.format(f"{POOL}/{server}"))
        check(not answer or "changed" in answer, f"{self.name} answers `{command}` with: {answer}")

    def queued(self):
        row = next((row for row in self.tell(f"show stat {POOL} 2 -1").splitlines() if ",BACKEND," in row), ",,0")
        servers = [row.split(",") for row in self.tell(f"show stat {POOL} 4 -1").splitlines()[1:]]
        return int(row.split(",")[2]) + sum(int(row[2] or 0) for row in servers)

    def reload_command(self):
        send = "echo {} | socat -t 9 - UNIX-CONNECT:{},retry=90,interval=0.1"
        dump = f"{send.format('show servers state', self.socket)} >dump && mv dump {self.state_file}; "
        return ["sh", "-c", f"{dump if self.state_file else ''}{send.format('reload', self.master_socket)}; true"]

    def wait_for_stick_tables(self):
        """Waits until HAProxy has received its stick tables from the previous process, or has given up on them.
        Reloading again before that point would lose the tables."""
        def has_learnt():
            with contextlib.suppress(OSError):
                flags = re.search(r"flags=(0x[0-9a-f]+)", self.tell("show peers"))
                return flags and int(flags[1], 16) & 3 == 3
        if self.example.sticky == "table":
            wait_until(has_learnt, 40, f"{self.name} to learn its stick tables", every=0.1)

    def reload(self):
        """Writes the state file, if there is one, and reloads. Waits until the old process stops accepting."""
        if self.state_file:
            with open(self.state_file + "~", "w", encoding="utf-8") as f:
                f.write(runtime(self.socket, "show servers state"))
            os.rename(self.state_file + "~", self.state_file)
        with socket.socket(socket.AF_UNIX) as old:
            old.settimeout(20)
            old.connect(self.socket)

            def ask(command):
                old.sendall(command + b"\n")
                answer = b""
                while not answer.endswith(b"> ") and (part := old.recv(65536)):
                    answer += part
                return answer

            ask(b"prompt")
            super().reload()
            with contextlib.suppress(ConnectionError):
                wait_until(lambda: b"Stopping: 0" not in ask(b"show info"), 20, "the old process to stop")


class Pair:
    """Holds both HAProxies, the workers, the sidecar and the tasks. `example` is a configuration from table.py, and
    `way` selects how shoal adds its servers."""

    def __init__(self, scene, example, way, binary=SHOAL, files=Files):
        self.scene, self.example, self.way = scene, example, way
        self.farm = Farm(scene, example, TASKS + NEIGHBOUR + SECOND_TASK)
        self.static, self.shoal = (Side(scene, name, example, self.farm) for name in ("static", "shoal"))
        self.sides, self.tasks = (self.static, self.shoal), {}
        self.withdrawn = set()  # The running tasks that a generated haproxy.cfg must keep out of rotation.
        self.files = files(example, way, self.farm, f"{SEED} {example.name} {way}")
        self.static.write(self.files, has_state_file=True)
        self.shoal.write(self.files, way in example.state_file_in)
        self.sidecar = self._sidecar()
        self.sidecar.binary = binary

    def _sidecar(self):
        settings, files = {"reconcile_interval": None}, self.files
        if self.way != PLAIN:
            settings.update(server_options=files.base, verify=self.example.verify)
        if self.way in WRITTEN:
            template = self.scene.path("shoal.template")
            with open(self.shoal.config, encoding="utf-8") as f, open(template, "w", encoding="utf-8") as copy:
                copy.write(f.read())
            settings.update(template=template, config_file=self.shoal.config)
        settings.update({OPTIONS: {"method": "dynamic"}, SLOTS: {"method": "slots"},
                         INHERIT: {"inherit_default_server": True},
                         RELOAD: {"mode": "reload", "reload_command": self.shoal.reload_command()}}.get(self.way, {}))
        more = {**GOSSIP, "haproxy": settings, "node": {"name": None}, "log": {"level": "info"}}
        if self.way not in (SLOTS, RELOAD, PLAIN) and files.options != files.base:
            more[f"haproxy.pool.{POOL}"] = {"server_options": self.shoal.fill(files.options)}
        return self.scene.sidecar(self.shoal, more=more, start=False)

    def start(self, names):
        """Starts both HAProxies, the sidecar and the named tasks. Returns False if the sidecar rejects its settings."""
        for side in self.sides:
            side.start()
        for name in set(TASKS) - set(names):
            self.static.by_hand("set server {} state maint", name)
        self.sidecar.start()
        wait_until(lambda: self.sidecar.log.find("sidecar started") or not self.sidecar.running(), 20, "the sidecar")
        if not self.sidecar.running():
            return False
        for name in SECOND_TASK + names:
            self.start_task(name)
        return True

    def start_task(self, name):
        """Starts a `shoal task` that advertises the address of the worker `name`. That worker runs inside the test's
        process, so the task's own child is a dummy that only listens."""
        worker, weights = self.farm.workers[name], dict(zip(TASKS, self.example.weights))
        task = self.tasks[name] = self.scene.task(self.sidecar, name, start=False, more=merged(GOSSIP, {
            "gossip": {"bind": f"{worker.host}:{free_port()}"}, "log": {"level": "info"},
            "task": {"listen": f"{worker.host}:0", "advertise_port": self.farm.port, "weight": weights.get(name),
                     "backend": POOL if name in TASKS else SECOND, "drain_timeout": None},
            "worker": {"command": ["socat", "TCP-LISTEN:{port},bind={addr},reuseaddr,fork", "/dev/null"],
                       "socket": "reserve", "ready": "tcp"}}))
        task.binary = self.sidecar.binary
        task.start()

    def restart_sidecar(self, meanwhile=lambda: None):
        self.sidecar.signal(signal.SIGQUIT)
        self.sidecar.wait(30)
        meanwhile()
        mark = self.sidecar.log.mark()
        self.sidecar.start().log.wait_for('"event":"HAProxy connected"', 20, mark)

    def tasks_known(self):
        """Returns the number of tasks that the sidecar knows, or 0 if it does not respond."""
        with contextlib.suppress(OSError):
            return self.sidecar.get("/v1/status")["sidecar"]["tasks"]
        return 0

    def has_answered_tasks(self):
        """Returns true if every task has a server, in any state, or has been refused. Refusals do not count in RELOAD
        mode, where they may last only until the next reload."""
        hosts = {row.address for pool in (POOL, SECOND) for row in self.shoal.servers(pool) or []}
        return all(self.farm.workers[name].host in hosts or self.way != RELOAD and task.log.find('"event":"refused"')
                   for name, task in self.tasks.items()) and self.has_loaded_file()

    def is_file_current(self, expected, draining=()):
        """Returns true if shoal does not generate haproxy.cfg, or if the file is up to date. The file must enable the
        `expected` workers, list the `draining` workers, and enable no task that has stopped or is in `withdrawn`."""
        with open(self.shoal.config, encoding="utf-8") as f:
            text = f.read()
        addresses = re.findall(r"(?m)^ *server \S+ (\S+)(?!.* (?:weight 0|disabled)\b) ", text)
        serving = {name for name in TASKS + SECOND_TASK if self.farm.workers[name].address in addresses}
        has_draining = all(f" {self.farm.workers[name].address} " in text for name in draining)
        return self.way not in WRITTEN or (
            has_draining and {SECOND_TASK, *expected} <= serving <= set(self.tasks) - self.withdrawn)

    def has_written_template(self):
        def own_lines(path):
            text = pathlib.Path(path).read_text("utf-8")
            return re.findall(r"(?m)^ +(?!server shoal-)(?:\w|# shoal: servers).*", text)
        return own_lines(self.scene.path("shoal.template")) == own_lines(self.shoal.config)

    def has_loaded_file(self):
        text = self.sidecar.log.text()
        return self.way != RELOAD or text.rfind("configuration file is written") < text.rfind("has loaded its conf")


def eventually(question, seconds, every=0.02):
    """Works like `wait_until`, but returns None on a timeout instead of failing the test."""
    with contextlib.suppress(TimedOut):
        return wait_until(question, seconds, "", every)
    return None
