"""A running shoal, and its worker's log."""
import json
import os
import re
import socket
import subprocess

from rig.core.checks import Failure, check, wait_until
from rig.core.constants import SHOAL
from rig.core.processes import Log
from rig.core.settings import merged, toml_text


class Say:
    """Every line of shoal's log that a test waits for, as a regular expression over one JSON line."""

    # Sidecar.
    SIDECAR_STARTED = r'"event":"sidecar started"'
    HAPROXY_UP = r'"event":"HAProxy connected"'
    HAPROXY_AWAY = r'"level":"(warn|error)","event":"HAProxy is away'
    # Both roles; the task says it at debug.
    MEMBER_JOINED = r'"event":"member( joined"|".*:"join").*"node":"{node}"'
    MEMBER_LEFT = r'"event":"member( left"|".*:"le(ft|ave)").*"node":"{node}"'
    MEMBER_FAILED = r'"event":"member( failed"|".*:"failed").*"node":"{node}"'
    # Task.
    ACCEPTED = r'"event":"accepted"'
    REFUSED = r'"event":"refused"'
    NOT_READY = r"worker\.ready_timeout"
    UNREACHABLE = "cannot be reached"

    @staticmethod
    def of(pattern, node):
        return pattern.replace("{node}", re.escape(node))


class Shoal:
    """One `shoal -c FILE`. `start` after `kill` runs it again with the same file."""

    def __init__(self, scene, name, settings, env=None, inside=()):
        # Not the default places: several shoals of one role share a working directory and a /run here.
        own = {"control": {"socket": scene.path(f"{name}.control")}}
        if settings["role"] == "sidecar":
            own["gossip"] = {"snapshot_dir": scene.path(f"{name}.snapshots")}
        self.scene, self.name, self.settings, self.inside = scene, name, merged(own, settings), inside
        self.config = scene.path(f"{name}.toml")
        self.env, self.folder, self.program = env, None, None
        self.binary = SHOAL  # What the next start runs; another version, say.
        bind = self.settings.get("rpc", {}).get("bind")
        self.rpc = int(bind.rsplit(":", 1)[1]) if bind else None
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(toml_text(self.settings))

    def start(self):
        check(self.program is None or not self.program.running(), f"{self.name} runs already")
        env = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}
        env.update(self.env or {})
        argv = [*self.inside, self.binary, "-c", self.config]
        self.program = self.scene.run(self.name, argv, env=env, folder=self.folder)
        return self

    def wait_for_control_socket(self, timeout=20):
        """Until it listens. Its file is there a moment earlier, or is left from the last start."""
        def listens():
            with socket.socket(socket.AF_UNIX) as s:
                s.settimeout(1)
                return s.connect_ex(self.settings["control"]["socket"]) == 0
        wait_until(listens, timeout, f"the control socket of {self.name}")

    def command(self, *words, timeout=20):
        """One of shoal's own commands, asked of this one; what it prints, or a Failure with its words."""
        argv = [*self.inside, self.binary, *words, "--control-socket", self.settings["control"]["socket"]]
        done = subprocess.run(argv, capture_output=True, timeout=timeout, check=False, text=True)
        if done.returncode != 0:
            raise Failure(f"shoal {' '.join(words)} ended with {done.returncode}: {done.stderr}{done.stdout}")
        return done.stdout

    def members(self):
        """name -> {"status", "tags", "addr"}, as SerfAgent's."""
        table = json.loads(self.command("members", "-o", "json"))["members"]
        for m in table:
            m["addr"] = f"[{m['addr']}]:{m['port']}" if ":" in m["addr"] else f"{m['addr']}:{m['port']}"
        return {m["name"]: m for m in table}

    def status_of(self, node):
        try:
            return self.members().get(node, {}).get("status")
        except Failure:
            return None  # Its control socket is not there yet.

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
        return self.program.running()

    def kill(self):
        self.program.kill()

    def signal(self, number):
        self.program.signal(number)

    def wait(self, timeout):
        return self.program.wait(timeout)

    def stop(self, timeout=40):
        return self.program.stop(timeout)


def know_each_other(*members):
    """A command asks the sidecars that its member has heard of, which may be fewer than those that run."""
    for member in members:
        for other in members:
            member.wait_status(other.name, "alive", 20)


class Worker:
    """What worker.py has written about itself."""

    def __init__(self, path):
        self.log = Log(path)

    def lines(self, event=None):
        out = []
        for line in self.log.text().splitlines():
            try:
                entry = json.loads(line)
            except ValueError:
                continue  # Half written at the moment of a kill.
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
