"""The stage on which the interop tests play: real shoal, real HAProxy, real serf agents, all on 127.0.0.1.

A test gets a `Scene`. It starts programs through it, and the scene ends every one of them, by process id, whatever
becomes of the test. Nothing here sleeps to let something happen: `wait_until` and `Log.wait_for` look again until a
deadline.

What the tests expect shoal to log stands in `Say`, and nowhere else. Wherever HAProxy's own table, an exit code or a
serf agent's view can tell, the tests ask those instead.
"""
import base64
import contextlib
import os
import shutil
import signal
import tempfile
import time

from rig.core.constants import GRACE_SECONDS, POOL, PYTHON, WORKER
from rig.core.haproxy import HAProxy
from rig.core.ports import free_port
from rig.core.privileges import drop_for_all_children
from rig.core.processes import Log, Program, become_subreaper, children_of
from rig.core.serf import SerfAgent
from rig.core.settings import merged
from rig.core.settle import settle
from rig.core.shoal import Shoal, Worker


class Scene:
    """Everything that one test starts, and the folder of its files. Whoever makes one closes it."""

    key = None  # Of all gossip in it, unless a member is given another.
    has_probation = False  # See probation_variable().

    def __init__(self):
        become_subreaper()
        drop_for_all_children()
        self.dir = tempfile.mkdtemp(prefix="shoal-test-")
        self.programs, self.agents, self.shoals, self.haproxies = [], [], [], []
        self.planted_crashes = set()  # Names of the programs that the test crashes on purpose.

    @property
    def keys(self):
        return [base64.b64decode(self.key)] if self.key else []

    def gossip(self, **settings):
        """[gossip] of a member of this scene."""
        return {**settings, **({"key": self.key} if self.key else {})}

    def path(self, name):
        return os.path.join(self.dir, name)

    def run(self, name, argv, env=None, folder=None):
        program = Program(self, name, argv, env, folder)
        self.programs.append(program)
        return program

    def probation_variable(self):
        """Returns the variable that turns worker.probation off, so that renewals and deployments do not take 10 s each.
        A test gets shoal's default by setting `scene.has_probation = True` before it starts its programs."""
        return {} if self.has_probation else {"SHOAL_WORKER_PROBATION": "0s"}

    def say(self, text):
        """A figure for the reader of the run; no test depends on it."""
        print(f"note {text}", flush=True)

    def haproxy(self, **options):
        return HAProxy(self, **options).start()

    def sidecar(self, haproxy=None, name="proxy", socket_path=None, more=None, start=True):
        settings = merged({
            "role": "sidecar",
            "node": {"name": name},
            "gossip": self.gossip(bind=f"127.0.0.1:{free_port()}", profile="local"),
            "haproxy": {"socket": [socket_path or haproxy.socket], "backend": POOL,
                        "grace": f"{GRACE_SECONDS}s", "reconcile_interval": "1s"},
            "log": {"level": "debug", "format": "json"},
        }, more)
        shoal = Shoal(self, name, settings)
        shoal.gossip = settings["gossip"]["bind"]
        shoal.port = int(shoal.gossip.rsplit(":", 1)[1])
        return shoal.start() if start else shoal

    def member(self, name, join=(), key=None, profile="lan", more=None, start=True):
        """A shoal that is nothing but a member: a sidecar whose HAProxy has not come yet."""
        gossip = {"join": [j if isinstance(j, str) else j.gossip for j in join], "profile": profile}
        gossip.update({"key": key} if key else {})
        return self.sidecar(name=name, socket_path=self.path("no-haproxy.sock"), more=merged({"gossip": gossip}, more),
                            start=start)

    def task(self, join, name, worker=(), more=None, start=True, env=None):
        """A task with worker.py as its worker; `worker` are further words for it."""
        seeds = [join.gossip] if isinstance(join, Shoal) else list(join)
        log = self.path(f"{name}.worker")
        settings = merged({
            "role": "task",
            "node": {"name": name},
            "gossip": self.gossip(bind=f"127.0.0.1:{free_port()}", join=seeds, profile="local"),
            "task": {"backend": POOL, "listen": "127.0.0.1:0", "drain_timeout": "20s"},
            "worker": {"command": [PYTHON, WORKER, "--name", name, "--log", log,
                                   *map(str, worker)],
                       "ready": "auto"},
            "log": {"level": "debug", "format": "json"},
        }, more)
        shoal = Shoal(self, name, settings, env)
        shoal.gossip, shoal.worker = settings["gossip"]["bind"], Worker(log)
        shoal.port = int(shoal.gossip.rsplit(":", 1)[1])
        return shoal.start() if start else shoal

    def agent(self, name, **options):
        return SerfAgent(self, name, **options)

    def settle(self, *members, timeout=40):
        """Until these shoals, or all that run, agree with each other and with HAProxy."""
        settle(members or self.shoals, self.haproxies, timeout)

    def public_copy(self, path):
        """A copy that every user can run: the checkout may be closed to others."""
        os.chmod(self.dir, 0o777)
        os.makedirs(self.path("public"), exist_ok=True)
        copy = self.path(f"public/{os.path.basename(path)}")
        return copy if os.path.exists(copy) else shutil.copy(path, copy)

    def logs(self):
        """The tails of all logs, for a failed test."""
        out = []
        for path in sorted(os.listdir(self.dir)):
            if path.endswith((".log", ".worker")):
                out.append(f"  --- {path}\n{Log(self.path(path)).tail()}")
        return "\n".join(out)

    def check_unharmed(self, agents_may_say=None):
        """At the end of each test: no agent says or shows that it was harmed."""
        for agent in self.agents:
            agent.check_unharmed(agents_may_say)

    def close(self, remove=False):
        """Ends everything. With `remove`, takes the files away too."""
        for program in reversed(self.programs):
            if program.running():
                program.kill()
            program._out.close()
        # Orphans come to us because we are the subreaper. Those of a dying one have all come once it can be reaped,
        # which also makes its processor time count as this test's.
        end = time.monotonic() + 10
        while (left := children_of(os.getpid())) and time.monotonic() < end:
            for pid in left:
                with contextlib.suppress(ProcessLookupError, ChildProcessError, PermissionError):
                    os.kill(pid, signal.SIGKILL)
                    os.waitpid(pid, os.WNOHANG)
            time.sleep(0.005)
        if remove:
            shutil.rmtree(self.dir, ignore_errors=True)
