"""Runs stock serf agents and the `serf` command."""
import contextlib
import json
import os
import re
import signal
import subprocess

from rig.core.checks import Failure, TimedOut, check, wait_until
from rig.core.ports import accepts_tcp, free_port
from rig.core.processes import Log

# Agents log these errors when a test kills or disconnects a member. They do not indicate a bug in shoal.
AGENTS_MAY_SAY = (r"connect: connection refused"           # The agent tried to sync or reconnect with a killed peer.
                  r"|i/o timeout|operation not permitted"  # The firewall dropped an incoming or outgoing packet.
                  r"|use of closed network connection"     # The agent left the cluster during one of its probes.
                  r"|connection reset by peer|broken pipe")  # The peer was killed or disconnected during an exchange.


def serf(*words, env=None, timeout=30):
    """Runs the stock `serf` command, and returns its exit status and its combined stdout and stderr."""
    own = {k: v for k, v in os.environ.items() if not k.startswith("SERF_")}
    done = subprocess.run(["serf", *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={**own, **(env or {})}, timeout=timeout, check=False)
    return done.returncode, done.stdout.decode("utf-8", "replace")


class SerfAgent:
    """A stock serf agent, which the `serf` command controls through the agent's RPC port."""

    def __init__(self, scene, name, join=(), tags=None, profile="local", key=None, extra=(), files=None,
                 address="127.0.0.1", port=None, inside=(), auth=None):
        """Starts the agent. `auth` is the token that its RPC port requires.

        `inside` is a command prefix that enters another network namespace. If it is given, the agent starts without
        waiting for the addresses in `join` to accept connections."""
        self.scene, self.name, self.join, self._files, self.host = scene, name, join, files or name, address
        self.port, self.rpc, self.inside, self.auth = port or free_port(), free_port(), inside, auth
        key = key or scene.key
        self.argv = [*inside, "serf", "agent", f"-node={name}", f"-bind={self.gossip}",
                     f"-rpc-addr=127.0.0.1:{self.rpc}", f"-profile={profile}", "-log-level=debug", *extra]
        self.argv += [f"-encrypt={key}"] if key else []
        self.argv += [f"-tag={k}={v}" for k, v in (tags or {}).items()]
        self.argv += [f"-join={address}" for address in join]
        if auth:
            config = scene.path(f"{self._files}.json")
            with open(config, "w", encoding="utf-8") as f:
                json.dump({"rpc_auth": auth}, f)
            self.argv += [f"-config-file={config}"]
        self.program = None
        scene.agents.append(self)
        self.start()

    def start(self):
        """Starts the agent, or restarts it after it was killed or has left."""
        for address in () if self.inside else self.join:  # The agent exits if it cannot join at startup.
            wait_until(lambda where=address: accepts_tcp(where), 10, f"somebody at {address}")
        mark = Log(self.scene.path(f"{self._files}.log")).mark()
        self.program = self.scene.run(self._files, self.argv)
        self.log = self.program.log
        wait_until(lambda: self._try_members() is not None or not self.program.running(), 15, f"agent {self.name}")
        check(self.program.running(), f"the serf agent {self.name} did not start:\n" + self.log.tail())
        # The RPC port responds before the agent has joined, so wait for the join too. A timeout is not an error,
        # because some tests expect the join to fail.
        with contextlib.suppress(TimedOut):
            wait_until(lambda: not self.join or self.log.find("Join completed", mark) or not self.running(), 3, "join")
        return self

    @property
    def gossip(self):
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    address = gossip

    @property
    def pid(self):
        return self.program.pid

    def running(self):
        return self.program.running()

    def kill(self):
        self.program.kill()

    def command(self, *words, timeout=20, raw=False):
        auth = [f"-rpc-auth={self.auth}"] if self.auth else []
        argv = [*self.inside, "serf", words[0], f"-rpc-addr=127.0.0.1:{self.rpc}", *auth, *words[1:]]
        done = subprocess.run(argv, capture_output=True, timeout=timeout, check=False)
        if done.returncode != 0:
            raise Failure(f"serf {' '.join(words)}: {done.stderr or done.stdout}")
        return done.stdout if raw else done.stdout.decode()

    def _try_members(self):
        try:
            return self.members()
        except (Failure, subprocess.TimeoutExpired):
            return None

    def members(self):
        """Returns a dictionary that maps each member's name to its "status", "tags" and "addr"."""
        table = json.loads(self.command("members", "-format=json"))
        return {m["name"]: m for m in table["members"]}

    def status_of(self, node):
        member = (self._try_members() or {}).get(node)
        return member["status"] if member else None

    def wait_status(self, node, status, timeout):
        return wait_until(lambda: self.status_of(node) == status, timeout, f"{self.name} sees {node} as {status}",
                          every=0.1)

    def query(self, name, payload="", tags=None, timeout="2s"):
        """Sends a serf query, and returns a dictionary that maps each node's name to its response as bytes."""
        words = ["query", "-no-ack", f"-timeout={timeout}"]
        words += [f"-tag={k}={v}" for k, v in (tags or {}).items()]
        # Parse the text format, because the JSON format replaces bytes that are not valid UTF-8.
        text = self.command(*words, name, payload, raw=True)
        one = rb"^Response from '([^']*)': (.*?)\n(?=Response from '|Total Responses:)"
        found = re.finditer(one, text, re.M | re.S)
        return {m.group(1).decode(): m.group(2) for m in found}

    def stats(self):
        """Returns serf's statistics, such as member_time, health_score and encrypted. All values are strings."""
        return json.loads(self.command("info", "-format=json"))["serf"]

    def errors(self):
        """Returns the errors and panics in the agent's log. Errors from agent.ipc are ignored, because they only mean
        that a `serf` command has disconnected."""
        return [line for line in self.log.text().splitlines()
                if ("[ERR]" in line and "agent.ipc" not in line) or re.search("panic|^fatal error|^goroutine", line)]

    def check_unharmed(self, may_say=None):
        """Checks that the agent has not crashed, and that each logged error matches AGENTS_MAY_SAY or `may_say`."""
        expected = AGENTS_MAY_SAY + (f"|{may_say}" if may_say else "")
        bad = [line for line in self.errors() if "[ERR]" not in line or not re.search(expected, line)]
        check(not bad, f"errors in the log of {self.name}: " + "\n".join(bad[:5]))
        check(not self.has_died(), f"the agent {self.name} has died: {self.program.process.poll()}")

    def has_died(self):
        return self.program is not None and self.program.process.poll() not in (None, 0, -signal.SIGKILL)
