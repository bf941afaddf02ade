"""Stock serf agents, and the `serf` command."""
import contextlib
import json
import os
import re
import signal
import subprocess

from rig.core.checks import Failure, TimedOut, check, wait_until
from rig.core.ports import accepts_tcp, free_port
from rig.core.processes import Log

# What agents call an error although it is none of ours: a peer that the test has killed or cut off does not answer.
AGENTS_MAY_SAY = (r"connect: connection refused"           # A killed one, for an anti-entropy exchange or a reconnect.
                  r"|i/o timeout|operation not permitted"  # The firewall's drop, on the way in and on the way out.
                  r"|use of closed network connection"     # Its own, by a probe that is under way while it leaves.
                  r"|connection reset by peer|broken pipe")  # Killed or cut off in the middle of an exchange.


def serf(*words, env=None, timeout=30):
    """The stock `serf` command: (exit status, all that it prints)."""
    own = {k: v for k, v in os.environ.items() if not k.startswith("SERF_")}
    done = subprocess.run(["serf", *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={**own, **(env or {})}, timeout=timeout, check=False)
    return done.returncode, done.stdout.decode("utf-8", "replace")


class SerfAgent:
    """A stock agent, steered by the `serf` command over its own RPC port."""

    def __init__(self, scene, name, join=(), tags=None, profile="local", key=None, extra=(), files=None,
                 address="127.0.0.1", port=None, inside=(), auth=None):
        """`inside`: words before each command, for another network; seeds there are not waited for. `auth`: the word
        that its RPC port asks for."""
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
        """Also again, after a kill or a leave."""
        for address in () if self.inside else self.join:  # The agent gives up when its seed is not there yet.
            wait_until(lambda where=address: accepts_tcp(where), 10, f"somebody at {address}")
        mark = Log(self.scene.path(f"{self._files}.log")).mark()
        self.program = self.scene.run(self._files, self.argv)
        self.log = self.program.log
        wait_until(lambda: self._try_members() is not None or not self.program.running(), 15, f"agent {self.name}")
        check(self.program.running(), f"the serf agent {self.name} did not start:\n" + self.log.tail())
        # Its RPC port answers before it joins. Whether the join must succeed is for the test to say.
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
        """name -> {"status", "tags", "addr"}."""
        table = json.loads(self.command("members", "-format=json"))
        return {m["name"]: m for m in table["members"]}

    def status_of(self, node):
        member = (self._try_members() or {}).get(node)
        return member["status"] if member else None

    def wait_status(self, node, status, timeout):
        return wait_until(lambda: self.status_of(node) == status, timeout, f"{self.name} sees {node} as {status}",
                          every=0.1)

    def query(self, name, payload="", tags=None, timeout="2s"):
        """node -> answer as bytes."""
        words = ["query", "-no-ack", f"-timeout={timeout}"]
        words += [f"-tag={k}={v}" for k, v in (tags or {}).items()]
        # The text format: the JSON one replaces bytes that are no UTF-8.
        text = self.command(*words, name, payload, raw=True)
        one = rb"^Response from '([^']*)': (.*?)\n(?=Response from '|Total Responses:)"
        found = re.finditer(one, text, re.M | re.S)
        return {m.group(1).decode(): m.group(2) for m in found}

    def stats(self):
        """serf's own figures, all as text: member_time, health_score, encrypted..."""
        return json.loads(self.command("info", "-format=json"))["serf"]

    def errors(self):
        """Of gossip; the agent's own command line hanging up (agent.ipc) says nothing about us."""
        return [line for line in self.log.text().splitlines()
                if ("[ERR]" in line and "agent.ipc" not in line) or re.search("panic|^fatal error|^goroutine", line)]

    def check_unharmed(self, may_say=None):
        """Nothing that it was sent has ended it, and it calls nothing an error but what `may_say` expects."""
        expected = AGENTS_MAY_SAY + (f"|{may_say}" if may_say else "")
        bad = [line for line in self.errors() if "[ERR]" not in line or not re.search(expected, line)]
        check(not bad, f"errors in the log of {self.name}: " + "\n".join(bad[:5]))
        check(not self.has_died(), f"the agent {self.name} has died: {self.program.process.poll()}")

    def has_died(self):
        return self.program is not None and self.program.process.poll() not in (None, 0, -signal.SIGKILL)
