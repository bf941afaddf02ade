"""Extends the chaos test with traffic splits between versions, which a simulated operator changes during the faults.

A rule gives a version its share, which is a percentage of a backend's requests. A version at 0% is on standby.

The backend `web` has three versions. v3 stays on standby, while the operator switches to v2, rolls it back and tries it
as a canary. The backend `api` has a fixed rule in the sidecars' settings. Each backend also has a backup server and
uses sticky cookies."""
import contextlib
import itertools
import math
import random
import time

from rig import Failure, merged, wait_until
from rig.chaos.cluster import BACKENDS, ChaosCluster, Task
from rig.chaos.faults import Faults, until
from rig.chaos.history import BLIND
from rig.chaos.ledger import BACKUP, Rule
from rig.chaos.limits import AT_ONCE, RECONNECT

COMMANDED, CONFIGURED = BACKENDS
ATTEMPTS = 20  # `shoal share` is tried up to this many times, because it fails while etcd has no leader.
# The operator repeats these steps. Each step has the arguments of `shoal share` and their documented effect.
STEPS = (
    ("version=v2 100%", {"shares": {"v2": 100}}),
    ("version=v2 0% --move-clients", {"shares": {"v1": 100}, "rolled_back": ["v2"], "moves_clients": True}),
    ("version=v2 25%", {"shares": {"v1": 75, "v2": 25}}),
    ("version=v2 0%", {"shares": {"v1": 100}, "rolled_back": ["v2"]}),
)


class VersionedCluster(ChaosCluster):
    TASKS = (*((COMMANDED, version) for version in ("v1", "v1", "v1", "v2", "v2", "v3", BACKUP)),
             *((CONFIGURED, version) for version in ("v1", "v1", "v2", BACKUP)))
    BACKEND_LINES = ("cookie server insert indirect nocache dynamic", "dynamic-cookie-key chaos")
    # The number of long requests per second, for each backend and proxy. A higher rate would often look like overload,
    # during which shoal may use standby versions, so the test would have to tolerate most requests to those versions.
    LONG_RATE = 0.15
    ETCD_VALUES = ("json",)  # The etcd values must be JSON, because a plain address cannot carry the version tag.

    def __init__(self, scene, ledger, binary, sidecar_settings, store):
        self._commands = itertools.count(1)
        if store:
            store.allow_rules()
        rule = {"haproxy": {"shares": [f"{CONFIGURED} version=v2 0%"]}}
        super().__init__(scene, ledger, binary, merged(sidecar_settings, rule), store)

    def _start_first_tasks(self):
        wait_until(lambda: self.begin_share(self.proxies[0], "version=v2 0% version=v3 0%").wait(30) == 0, 60,
                   "the first rule", every=0.5)
        self._ledger.rules += [Rule(backend, {"v1": 100}, start=0, end=0) for backend in BACKENDS]
        super()._start_first_tasks()

    def begin_share(self, proxy, words):
        """Starts `shoal share` at this proxy, and returns the running program."""
        return self._scene.run(f"share-{next(self._commands)}",
                               [*proxy.host.inside, self._binary, "share", COMMANDED, *words.split(),
                                "--timeout", "3s", "--control-socket", proxy.sidecar.control_socket])

    def _ready_servers(self, proxy, backend):
        """Returns the servers that are in rotation or on standby. The standby servers come from the sidecar's API,
        because HAProxy's table does not distinguish them from drained or ejected servers."""
        rows = []
        with contextlib.suppress(OSError):
            rows = proxy.sidecar.get("/v1/servers")["servers"]
        standby = {row["server"] for row in rows if row["pool"] == backend and row["state"] == "standby"}
        return standby | set(proxy.in_rotation(backend))


def side_by_side(generators):
    """Interleaves several generators, each of which yields the seconds to wait before its next step."""
    due = dict.fromkeys(generators, 0)
    while due:
        generator = min(due, key=due.get)
        yield max(0, due.pop(generator) - time.monotonic())
        if (wait := next(generator, None)) is not None:
            due[generator] = time.monotonic() + wait


class ReleaseFaults(Faults):
    def __init__(self, cluster, ledger, seed):
        super().__init__(cluster, ledger, seed)
        self._steps, self._operator = itertools.cycle(STEPS), random.Random(seed)
        self._operated = set()  # The backends with an operator action in progress. Each has one at a time.
        self._restarting = set()  # The backends whose tasks are all being restarted. Other faults skip them.

    def _free_tasks(self, backend):
        return [] if backend in self._restarting else super()._free_tasks(backend)

    def _operate(self, backend, steps):
        yield from until(lambda: backend not in self._operated, 400, f"the operator's turn at {backend}")
        self._operated.add(backend)
        yield from steps
        self._operated.remove(backend)

    def _connected_proxies(self):
        """Returns the fault-free proxies that have had time to reconnect to the cluster. A sidecar that is still
        isolated would confirm a rule that no other sidecar has received."""
        blind = {fault.proxy for fault in self._ledger.faults
                 if fault.kind in BLIND and time.monotonic() < fault.end + RECONNECT}
        return [proxy for proxy in self._free_proxies() if proxy.host.address not in blind]

    def _share(self, words, rule):
        """Retries `shoal share` until the rule is set. A command that fails merely because some sidecar has not
        confirmed the rule counts as a success, because the rule stays set."""
        for _ in range(ATTEMPTS):
            proxies = yield from until(self._connected_proxies, 250, "a sidecar without a fault")
            with self._claim(self._operator.choice(proxies)) as proxy:
                rule.start = min(rule.start, time.monotonic())
                command = self._cluster.begin_share(proxy, words)
                yield from until(lambda program=command: not program.running(), 60, f"the end of shoal share {words}")
                if command.wait(0) == 0 or command.log.find("the rule stays set"):
                    rule.end = time.monotonic()
                yield AT_ONCE  # Let the sidecar propagate the rule before a fault can kill the sidecar.
            if rule.end < math.inf:
                return
        raise Failure(f"shoal share {words} keeps failing: {command.log.tail()}")

    def _take_next_step(self):
        words, meaning = next(self._steps)
        rule = Rule(COMMANDED, **meaning, start=math.inf)
        self._ledger.rules.append(rule)
        yield from self._share(words, rule)

    def _change_rules(self, end):
        while time.monotonic() < end:
            yield from self._operate(COMMANDED, self._take_next_step())
            yield self._operator.uniform(10, 18)

    def _later(self, steps):
        yield from self._pause(0, 4)
        yield from steps

    def _restart_all(self, backend):
        self._restarting.add(backend)
        yield from until(lambda: not any(isinstance(part, Task) and part.backend == backend for part in self._busy),
                         200, f"the end of the faults in {backend}")
        tasks = [task for task in self._cluster.tasks if task.backend == backend and task.version != BACKUP]
        how = self._rng.choice(("stop", "kill"))
        with self._ledger.fault(f"restart of {backend}"):
            if self._rng.random() < 0.5:  # Restart each task independently, so that old and new tasks overlap.
                yield from side_by_side(self._later(itertools.chain(self._end(task, how), self._start_like(task)))
                                        for task in tasks)
            else:
                yield from side_by_side(self._later(self._end(task, how)) for task in tasks)
                yield from side_by_side(self._later(self._start_like(task)) for task in tasks)
        self._restarting.remove(backend)
        yield from self._pause(6, 10)  # If the restart lost the rule, an immediate new rule would hide that.

    def restart_all_tasks(self):
        """Replaces all tasks of a backend but its backup, in any order. Each new task has the old one's version."""
        backend = self._rng.choice((COMMANDED, COMMANDED, CONFIGURED))
        yield from self._operate(backend, self._restart_all(backend))

    def close_by_hand(self, task):
        """Puts the task's server in maintenance through HAProxy's socket, if its version has a share and no other
        operator action is in progress. Rule changes wait meanwhile, because that state does not persist on a standby
        server."""
        rule = [rule for rule in self._ledger.rules if rule.backend == task.backend][-1]
        if task.version in rule.shares and task.backend not in self._operated:
            yield from self._operate(task.backend, super().close_by_hand(task))

    ALL = (*(fault for fault in Faults.ALL if fault is not Faults.close_by_hand), close_by_hand, restart_all_tasks)

    def run(self, seconds, faults=ALL, beside=()):
        super().run(seconds, faults, [*beside, self._change_rules(time.monotonic() + seconds)])
