"""Runs a shoal process for a test. Also reads the log of a worker, the server that `shoal task` runs as its child."""
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess

from rig.core.checks import Failure, TimedOut, check, wait_until
from rig.core.constants import SHOAL, WORKER
from rig.core.privileges import NOBODY, as_user
from rig.core.processes import Log, children_of, has_ended
from rig.core.settings import merged, toml_text


class Say:
    """Regular expressions for the lines of shoal's JSON log that tests wait for."""

    # Sidecars log these lines.
    SIDECAR_STARTED = r'"event":"sidecar started"'
    HAPROXY_UP = r'"event":"HAProxy connected"'
    HAPROXY_AWAY = r'"level":"(warn|error)","event":"HAProxy is away'
    # Sidecars and tasks log these lines, but tasks do so only at debug level.
    MEMBER_JOINED = r'"event":"member( joined"|".*:"join").*"node":"{node}"'
    MEMBER_LEFT = r'"event":"member( left"|".*:"le(ft|ave)").*"node":"{node}"'
    MEMBER_FAILED = r'"event":"member( failed"|".*:"failed").*"node":"{node}"'
    # Tasks log these lines.
    ACCEPTED = r'"event":"accepted"'
    REFUSED = r'"event":"refused"'
    NOT_READY = r"worker\.ready_timeout"
    UNREACHABLE = "cannot be reached"

    @staticmethod
    def of(pattern, node):
        return pattern.replace("{node}", re.escape(node))


class Shoal:
    """A process that runs `shoal -c FILE`. Calling `start` after `kill` restarts it with the same file."""

    def __init__(self, scene, name, settings, env=None, inside=()):
        # The default paths would collide, because a test's processes share a working directory and /run.
        own = {"control": {"socket": scene.path(f"{name}.control")}}
        if settings["role"] == "sidecar":
            own["gossip"] = {"snapshot_dir": scene.path(f"{name}.snapshots")}
        if settings.get("gossip", {}).get("profile") == "local":
            # Retransmit each gossip message as often as the default profile does. With the local profile's multiplier
            # of 2, one member in a cluster of four often misses an update until the next full state sync.
            own["gossip.timing"] = {"retransmit_mult": 4}
        self.scene, self.name, self.settings, self.inside = scene, name, merged(own, settings), inside
        self.config = scene.path(f"{name}.toml")
        self.env, self.folder, self.program = env, None, None
        self.binary = SHOAL  # A test can change this path so that the next start runs another version.
        bind = self.settings.get("rpc", {}).get("bind")
        self.rpc = int(bind.rsplit(":", 1)[1]) if bind else None
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(toml_text(self.settings))
        # Becomes true when the test has waited for this task to learn that it is in rotation. Each start resets it.
        self.has_settled = False
        self._log_start = 0
        scene.shoals.append(self)

    def run_as(self, uid=NOBODY):
        """Makes `start` and `command` run shoal as the user `uid`."""
        self.inside = [*self.inside, *as_user(uid)]
        self.binary = self.scene.public_copy(self.binary)
        pathlib.Path(self.log.path).touch()
        os.chown(self.log.path, uid, uid)  # Some workers open /dev/stderr.
        return self

    def start(self, wait=True):
        """Starts shoal. With `wait`, blocks until shoal listens or has exited. If the worker is worker.py, it also
        waits until the worker has installed its signal handlers."""
        check(not self.running(), f"{self.name} runs already")
        env = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
        if self._skips_probation():
            env.update(self.scene.probation_variable())
        env.update(self.env or {})
        argv = [*self.inside, self.binary, "-c", self.config]
        command = self.settings.get("worker", {}).get("command", [])
        worker_log = Log(command[command.index("--log") + 1]) if WORKER in command[:3] and "--log" in command else None
        self._log_start, mark = self.log.mark(), worker_log and worker_log.mark()
        self.program, self.has_settled = self.scene.run(self.name, argv, env=env, folder=self.folder), False
        if wait:
            wait_until(lambda: not self.running() or self._is_up(), 30, f"the start of {self.name}")
            self._wait_for_http_port()
        if wait and worker_log:
            wait_until(lambda: not self.running() or worker_log.mark() > mark, 30, f"the worker of {self.name}")
        return self

    def _wait_for_http_port(self):
        """Waits for the HTTP port, which opens a moment after the control socket, if the log will report it. A timeout
        is no error, because the test may have taken the port on purpose."""
        log = self.settings.get("log", {})
        if "http" in self.settings and log.get("format") == "json" and log.get("level") in ("debug", "info"):
            with contextlib.suppress(TimedOut):
                wait_until(lambda: not self.running() or self.log.find("HTTP listens", self._log_start), 2, "HTTP")

    def _skips_probation(self):
        """Returns false if the variable would override the test's own setting, or would cause a warning."""
        is_own_build = self.binary in (SHOAL, self.scene.path(f"public/{os.path.basename(SHOAL)}"))
        return (is_own_build and self.settings.get("role") == "task" and "attach" not in self.settings.get("task", {})
                and "probation" not in self.settings.get("worker", {}))

    def _is_up(self):
        if not self.control_socket:
            return self.log.find("(task|sidecar) started|starting the service", self._log_start)
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(1)
            return s.connect_ex(self.control_socket) == 0

    def wait_for_control_socket(self, timeout=20):
        """Waits until the control socket accepts connections. The existence of its file is not enough, because the file
        appears before listen() and may be left over from the previous run."""
        wait_until(self._is_up, timeout, f"the control socket of {self.name}")

    @property
    def control_socket(self):
        """Returns the control socket's path. Returns None if the socket is disabled, if shoal chooses the path, or if
        the socket is abstract and so may be in another network namespace."""
        name = self.settings.get("control", {}).get("socket", "off")
        return name if name.startswith("/") else None

    @property
    def node(self):
        return self.settings.get("node", {}).get("name") or self.get("/v1/status")["node"]

    @property
    def gossips(self):
        return self.settings.get("gossip", {}).get("enabled", True)

    def get(self, path):
        """Sends a GET to the control socket and returns the parsed JSON. Raises OSError unless the status is 200."""
        with socket.socket(socket.AF_UNIX) as s, s.makefile("rb") as answer:
            s.settimeout(10)
            s.connect(self.control_socket)
            s.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode())
            head, _, body = answer.read().partition(b"\r\n\r\n")
        if head.split()[1:2] != [b"200"]:
            raise OSError(f"{path} is answered by {head[:40]}")
        return json.loads(body)

    def command(self, *words, timeout=20):
        """Runs a shoal command against this process and returns its stdout. Raises Failure if the command fails."""
        argv = [*self.inside, self.binary, *words, "--control-socket", self.settings["control"]["socket"]]
        done = subprocess.run(argv, capture_output=True, timeout=timeout, check=False, text=True)
        if done.returncode != 0:
            raise Failure(f"shoal {' '.join(words)} ended with {done.returncode}: {done.stderr}{done.stdout}")
        return done.stdout

    def members(self):
        """Returns a dictionary that maps each member's name to its "status", "tags" and "addr", as SerfAgent does."""
        table = json.loads(self.command("members", "-o", "json"))["members"]
        for m in table:
            m["addr"] = f"[{m['addr']}]:{m['port']}" if ":" in m["addr"] else f"{m['addr']}:{m['port']}"
        return {m["name"]: m for m in table}

    def status_of(self, node):
        try:
            return self.members().get(node, {}).get("status")
        except Failure:
            return None  # The control socket is not listening yet.

    def wait_status(self, node, status, timeout):
        return wait_until(lambda: self.status_of(node) == status, timeout, f"{self.name} sees {node} as {status}",
                          every=0.1)

    @property
    def log(self):
        return Log(self.scene.path(f"{self.name}.log"))

    @property
    def pid(self):
        return self.program.pid

    def running(self):
        return self.program is not None and self.program.running()

    def kill(self):
        """Kills shoal. For a task, also waits up to 3 s for the worker to die, so that the worker's port is free."""
        workers = children_of(self.program.pid) if self.settings["role"] == "task" else []
        self.program.kill()
        with contextlib.suppress(Failure):  # The caller decides whether a surviving worker is an error.
            wait_until(lambda: all(map(has_ended, workers)), 3, "the end of the workers", every=0.002)

    def signal(self, number):
        self.program.signal(number)

    def wait(self, timeout):
        return self.program.wait(timeout)

    def stop(self, timeout=40):
        return self.program.stop(timeout)


class Worker:
    """Reads the JSON log that worker.py writes."""

    def __init__(self, path):
        self.log = Log(path)

    def lines(self, event=None):
        out = []
        for line in self.log.text().splitlines():
            try:
                entry = json.loads(line)
            except ValueError:
                continue  # The worker was killed while it wrote this line.
            if event is None or entry["event"] == event:
                out.append(entry)
        return out

    def first(self, event):
        return next(iter(self.lines(event)), None)

    def wait_for(self, event, timeout=10):
        return wait_until(lambda: self.first(event), timeout, f"{event} in {os.path.basename(self.log.path)}")

    @property
    def pid(self):
        return self.wait_for("start")["pid"]
