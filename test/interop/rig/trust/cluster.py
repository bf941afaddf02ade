"""Runs proxies that require tokens, tasks that have nothing but a token, and commands that have an operator's token.

Unlike the rest of the rig, this module leaves shoal's timings and log level at their defaults."""
import base64
import collections
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess

from rig import (PYTHON, SHOAL, WORKER, Say, Shoal, TimedOut, Worker, check, merged, own_run_directory, servers_in,
                 wait_until)
from rig.core.processes import libc
from rig.hosts import Hosts
from rig.proxy.proxy import Proxy

APP, SHOP = "app.example.com", "shop.example.com"
SECRET, NEXT_SECRET = (base64.b64encode(bytes([byte]) * 32).decode() for byte in (1, 2))
# A task's stop has a default time limit of 28 s, so a task that exits within this many seconds has not waited for it.
PROMPTLY = 10
DEFAULT_TIMINGS = {"gossip": {"profile": None}, "haproxy": {"grace": None, "reconcile_interval": None},
                   "log": {"level": None}}
Token = collections.namedtuple("Token", "text id")


def token_in(printed):
    """Reads the output of `shoal token -o json`."""
    fields = json.loads(printed)
    return Token(fields["token"], fields["id"])


def make_token(shoal, line):
    return token_in(shoal.command("token", *line.split(), "-o", "json"))


class TokenProxy(Proxy):
    """A proxy that requires tokens. Without `secret`, it makes its own secret."""

    def __init__(self, scene, name="proxy", join=(), secret=None, more=None, start=True):
        own = {**DEFAULT_TIMINGS, "trust": {"require_token": True, **({"secret": [secret]} if secret else {})}}
        super().__init__(scene, name, join, more={key: {**own.get(key, {}), **(more or {}).get(key, {})}
                                                  for key in {*own, *(more or {})}}, start=start)

    def start(self, wait=True):
        mark = self.log.mark()
        super().start(wait)
        if wait:
            self.log.wait_for(Say.SIDECAR_STARTED, 30, mark)
        return self

    def token(self, line):
        return make_token(self, line)

    def tokens(self):
        """Returns a dictionary that maps each token's id to its row in `shoal token list`."""
        return {row["id"]: row for row in self.get("/v1/tokens")["tokens"]}

    def refusals(self, kind="task"):
        """Returns a dictionary that maps each refused node to the reason."""
        return {row["node"]: row["reason"] for row in self.get("/v1/tokens")["refusals"] if row["kind"] == kind}

    def in_rotation(self, backend):
        """Returns the names of the tasks that HAProxy itself has in rotation."""
        servers = wait_until(lambda: (found := servers_in(f"{self.dir}/admin.sock", backend)) is not None and [found],
                             10, f"the HAProxy of {self.name}")[0]
        return {task.name for task in self.scene.shoals
                if any(server.in_rotation and server.belongs_to(task.name) for server in servers)}

    def wait_rotation(self, backend, *names):
        wait_until(lambda: self.in_rotation(backend) == set(names), 20, f"{self.name} to have {names} in {backend}")

    def restart(self, more=None, loses_state=False):
        """Stops the proxy and its HAProxy, and starts them with the settings in `more` added."""
        check(self.stop() == 0, f"{self.name} did not stop with 0")
        if loses_state:
            shutil.rmtree(self.dir)
        self.change(more)
        return self.start()


def two_proxies(scene, more=None):
    """Starts two proxies that share a secret, and returns them once each has accepted the other."""
    first = TokenProxy(scene, "first", secret=SECRET, more=more)
    second = TokenProxy(scene, "second", [first], SECRET, more)
    wait_acquainted(first, second)
    return first, second


def wait_acquainted(first, second):
    first.wait_status(second.name, "alive", 20)
    second.wait_status(first.name, "alive", 20)


def token_task(scene, name, token, more=None, worker=(), start=True):
    """Creates a task whose only settings are its name, its worker and `more`. It has `token` in SHOAL_TOKEN."""
    log = scene.path(f"{name}.worker")
    command = [PYTHON, WORKER, "--name", name, "--log", log, *map(str, worker)]
    settings = merged({"role": "task", "node": {"name": name}, "worker": {"command": command}}, more)
    env = {"SHOAL_TOKEN": token.text, "XDG_CACHE_HOME": scene.path(f"{name}.cache")} if token else None
    task = Shoal(scene, name, settings, env)
    task.worker = Worker(log)
    return task.start() if start else task


def serving(scene, proxies, name, token, **options):
    """Starts a task with the token, and returns it once it serves at the proxy, or at each of a list of proxies."""
    task = token_task(scene, name, token, **options)
    for proxy in proxies if isinstance(proxies, (list, tuple)) else [proxies]:
        proxy.wait_serving(task)
    return task


def wait_told(task, *words):
    """Waits until both the task's log and `shoal status` have all of `words` in one line."""
    pattern = "".join(f"(?=.*{re.escape(word)})" for word in words)
    task.log.wait_for(f"^{pattern}", 30)
    try:
        wait_until(lambda: re.search(f"^{pattern}", " ".join(task.command("status").split())), 20,
                   f"the status of {task.name} to say {words}", every=0.2)
    except TimedOut as failure:
        raise TimedOut(f"{failure}; it says {task.command('status')}") from None


def stop_promptly(*tasks):
    for task in tasks:
        task.program.process.terminate()
    for task in tasks:
        check(task.wait(PROMPTLY) == 0, f"{task.name} did not stop with 0")


@contextlib.contextmanager
def paused(task):
    """Suspends a task, while its worker goes on."""
    task.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        task.signal(signal.SIGCONT)


class Commands:
    """Runs shoal commands whose only settings are the variables in `env`.

    Such a command looks for shoals on its host, so the test must have called own_run_directory() or two_hosts()."""

    def __init__(self, inside=(), **env):
        kept = {name: value for name, value in os.environ.items() if name in ("PATH", "ASAN_OPTIONS", "UBSAN_OPTIONS")}
        self.inside, self.env = inside, {**kept, **env}

    def run(self, line, code=0, says=(), more=(), stdin=""):
        """Runs the words of `line` followed by those in `more`, checks the exit code, and returns stdout. Each string
        in `says` must appear on stdout or stderr. With `code=None`, any exit code but 0 is right."""
        done = subprocess.run([*self.inside, SHOAL, *line.split(), *more], input=stdin, capture_output=True, text=True,
                              timeout=60, check=False, env=self.env)
        said = " ".join((done.stdout + done.stderr).split())
        is_right = done.returncode != 0 if code is None else done.returncode == code
        check(is_right and all(words in said for words in says),
              f"`shoal {line}` ended with {done.returncode}; wanted {code} and {says}: {done.stdout}{done.stderr}")
        return done.stdout

    def json(self, line):
        return json.loads(self.run(f"{line} -o json"))

    def token(self, line):
        return token_in(self.run(f"token {line} -o json"))


@contextlib.contextmanager
def two_hosts():
    """Creates two hosts with a private /run, and moves the test itself to host 1, whose address is 10.77.0.1."""
    own_run_directory()
    with Hosts(2) as hosts:
        with open(f"/run/netns/{hosts.names[0]}", "rb") as namespace:
            check(libc.setns(namespace.fileno(), 0) == 0, "the test cannot enter host 1")
        yield hosts
