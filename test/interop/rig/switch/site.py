"""Runs the switch test's cluster: two proxies, the versions of one service, and a second service that no step touches.

The test also plays the service manager. The command that it gives to `shoal deploy` only creates a file, and the test
then starts the new tasks, as systemd would after `systemctl start`."""
import collections
import contextlib
import itertools
import os
import pathlib
import signal
import time

from rig import PROGRAMS, PYTHON, Log, check, wait_until
from rig.cli.commands import asking
from rig.proxy.proxy import Proxy, is_of, routed_task
from rig.switch.clients import APP, OTHER, Clients

# This variable sets worker.probation for the tasks and the commands. Half of the default keeps the test short, and
# leaves time for a worker to crash well within the probation.
PROBATION = {"SHOAL_WORKER_PROBATION": "5s"}
WORKER = os.path.join(PROGRAMS, "switch_worker.py")
QUIET = {"log": {"level": "info"}}
SLOTS = "balance static-rr\nserver-template shoal- 1-16 127.0.0.1:1 disabled weight 100"

Result = collections.namedtuple("Result", "line code output")


class Version:
    """The tasks that share a version tag and a program file. A renewal gives them another build of the program."""

    def __init__(self, site, name, count, behaviour="good", host=APP, where="socket", **task):
        self.name, self.tag, self._numbers = name, f"version={name}", itertools.count(1)
        self.where = where  # This says where the worker listens, and so how it can be renewed.
        self._program = pathlib.Path(site.scene.path(f"{name}.program"))
        self.build = self.install(behaviour)
        self.tasks = []
        for node in (f"{name}-{letter}" for letter in "abc"[:count]):
            command = [PYTHON, "-S", WORKER, host, node, where, str(self._program)]
            more = {**QUIET, "node": {"tags": {"version": name}}, "worker": {"command": command}}
            self.tasks.append(routed_task(site.scene, site.proxies, node, host, more=more, start=False, **task))
            self.tasks[-1].env = PROBATION

    def install(self, behaviour, build=None):
        """Replaces the program on disk, and returns the name of its build."""
        build = build or f"{self.name}.{next(self._numbers)}"
        self._program.write_text(f"{build} {behaviour}", encoding="ascii")
        return build

    def running(self):
        return [task for task in self.tasks if task.running()]

    def start(self):
        for task in self.tasks:
            if not task.running():
                task.start(wait=False)

    def stop(self):
        for task in self.running():
            task.stop()


class Site:
    def __init__(self, scene, rng, has_slots, seconds):
        self.scene, self._rng, self._numbers = scene, rng, itertools.count(1)
        more = {**QUIET, **({f'haproxy.backend."{APP}"': {"lines": SLOTS}} if has_slots else {})}
        self.proxies = [Proxy(scene, "proxy-a", more=more)]
        self.proxies.append(Proxy(scene, "proxy-b", join=self.proxies, more=more))
        self.proxies[0].kill()  # The first proxy starts again, so that each proxy has the other as its seed.
        self.proxies[0].change({"gossip": {"join": [self.proxies[1].gossip]}})
        self.proxies[0].start()
        self.other = Version(self, "other", 1, host=OTHER)
        self.serving = self.new_version()
        self.previous = None  # A rollback returns to this version.
        self.idle = []  # These versions may still run, but must get no requests.
        for version in (self.other, self.serving):
            version.start()
        self.wait_known(self.other, self.serving)
        self.clients = Clients(self.proxies, self.serving.build, self._crash_times, seconds)

    def _crash_times(self):
        return [float(word) for path in pathlib.Path(self.scene.dir).glob("*.crashes")
                for word in path.read_text(encoding="ascii").split()]

    def new_version(self, behaviour="good", where=None, **task):
        return Version(self, f"v{next(self._numbers)}", self._rng.choice((1, 2)), behaviour,
                       where=where or self._rng.choice(("socket", "port")), **task)

    def wait_known(self, *versions, states=("serving",)):
        """Waits until each running proxy shows every task of these versions in one of the states."""
        def is_known(proxy):
            with contextlib.suppress(OSError):
                rows = proxy.get("/v1/servers")["servers"]
                return all(any(is_of(row, task) and row["state"] in states for row in rows)
                           for version in versions for task in version.tasks)
        wait_until(lambda: all(is_known(proxy) for proxy in self.proxies if proxy.running()), 60,
                   f"{[version.name for version in versions]} to be {states}", every=0.2)

    def run(self, line, starts=None):
        """Runs a command against one of the running proxies. `starts` is the version that `shoal deploy` starts."""
        proxy = self._rng.choice([proxy for proxy in self.proxies if proxy.running()])
        trigger = pathlib.Path(self.scene.path("start-the-tasks"))
        argv = [*asking(proxy, *line.split()), *(["--", "touch", trigger] if starts else [])]
        since, begun = Log(self.scene.path("commands.log")).mark(), time.monotonic()
        command = self.scene.run("commands", argv, env={"PATH": os.defpath, "TMPDIR": self.scene.dir, **PROBATION})

        def has_ended():
            if trigger.exists():
                trigger.unlink()
                starts.start()
            return not command.running()
        wait_until(has_ended, 120, f"the end of `shoal {line}`")
        code = command.wait(0)
        self.scene.say(f"    shoal {line}: exit {code} after {time.monotonic() - begun:.1f} s")
        return Result(line, code, command.log.text(since))

    def deploy(self, version, flags=""):
        return self.run(f"deploy {APP} {version.tag} --count {len(version.tasks)} {flags}".strip(), starts=version)

    def retire(self, version):
        """Leaves the version running without requests. Only the latest two such versions are kept."""
        self.idle.append(version)
        while len(self.idle) > 2:
            self.idle.pop(0).stop()

    def stop_sidecar(self, proxy):
        """Ends the proxy's shoal. Its HAProxy keeps serving with the servers that it has."""
        proxy.signal(signal.SIGALRM)
        check(proxy.wait(20) == 0, f"{proxy.name} has not stopped well")

    def start_sidecar(self, proxy):
        proxy.start()
        self.wait_known(self.other, self.serving, states=("serving", "standby"))
