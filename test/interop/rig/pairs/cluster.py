"""Runs a HAProxy, its sidecar and four tasks for the pair tests.

A pair test combines shoal's features with an event, such as a crash or a reload, and compares where requests go with a
model of the documented behaviour. The mode selects how the sidecar manages servers: with `add server` (RUNTIME), with
`server-template` (SLOTS), or by rewriting haproxy.cfg (FILE)."""
import contextlib
import copy
import os
import pathlib
import signal
import time

from rig import (POOL, PROGRAMS, PYTHON, accepts_tcp, check, free_port, http_get, merged, toml_text,
                 wait_until)
from rig.haproxy.reloads import ReloadedHAProxy
from rig.haproxy.written_file import MARKER
from rig.pairs.judge import WINDOW, Step, misfits
from rig.pairs.ledger import Ledger, get
from rig.pairs.model import DEAD, SUBJECTS, TASKS, Model
from rig.released import start
from rig.trust.cluster import make_token

MODES = RUNTIME, SLOTS, FILE = "runtime", "slots", "file"
OTHER = "other"  # The name of the second backend.
PATIENCE = 750  # After a change, traffic must match the model within this many requests, which take at least 15 s.
QUIET = {"log": {"level": "info"}}


class Cluster:
    def __init__(self, scene, mode, features, program, patience=PATIENCE):
        self.scene, self.mode, self.features, self.program, self.patience = scene, mode, features, program, patience
        self.model, self.ledger, self._judged = Model(), Ledger(scene.path("ledger")), 0
        self.is_attached = any(feature.attaches for feature in features)
        self.has_tokens = any(feature.requires_tokens for feature in features)
        self.ports = {name: free_port() for name in TASKS}
        self.tasks, self.servers, self._tokens = {}, {}, {}
        self.haproxy = ReloadedHAProxy(scene, "SIGUSR2 to the master", pools=(POOL, OTHER),
                                       slots=8 if mode == SLOTS else 0).add_global("nbthread 1")
        # `grace` delays the deletion of a failed server. It is long so that the deletion cannot hide a bug that leaves
        # the server in rotation.
        settings = {"reconcile_interval": "500ms", "grace": "10m", "eject": False, **self._configure_haproxy()}
        trust = {"trust": {"require_token": True, "dir": scene.path("trust")}} if self.has_tokens else {}
        self.sidecar = scene.sidecar(self.haproxy, start=False,
                                     more={**QUIET, **trust, "node.tags": {"zone": "here"}, "haproxy": settings})

    def _configure_haproxy(self):
        """Writes haproxy.cfg and its template, and returns the sidecar's settings for the mode."""
        config, template = pathlib.Path(self.haproxy.config), pathlib.Path(self.scene.path("haproxy.template"))
        lines = "".join(f"    {line}\n" for feature in self.features for line in feature.backend_lines)
        text = config.read_text("utf-8").replace(" from shoal-http\n", f" from shoal-http\n{lines}{MARKER}")
        for path in (config, template):
            path.write_text(text, "utf-8")
        return {RUNTIME: {"method": "dynamic"}, SLOTS: {"method": "slots"},
                FILE: {"mode": "reload", "template": str(template), "config_file": str(config),
                       "socket": [f"master@{self.haproxy.master_socket}"]}}[self.mode]

    def run(self, event):
        self.haproxy.start()
        start(self.sidecar, self.program)
        if self.has_tokens:
            self._tokens = {backend: make_token(self.sidecar, f"--backend {backend}") for backend in (POOL, OTHER)}
        for name, port in self.ports.items():
            if self.is_attached:
                self.start_server(name, port)
            self.start_task(name, port)
        cookies = self.wait_answers(TASKS)
        self.scene.settle()
        with self.ledger.load(self.haproxy.http_port, cookies):
            with self.step("the features are turned on"):
                for feature in self.features:
                    feature.turn_on(self)
            event(self)

    @contextlib.contextmanager
    def step(self, what):
        """Wraps one step of a test. The `with` block must make the same change to the cluster and to the model.
        Afterwards, this waits until the traffic matches the model, and checks every request since the previous step."""
        requests = self.ledger.requests
        step = Step(copy.deepcopy(self.model), self.model, requests[:self._judged], needs_reloads=self.mode == FILE)
        yield step
        changed = len(requests)
        while True:
            time.sleep(0.2)
            end = len(requests)
            breaches, excused = step.judge(requests[self._judged:end])
            if not breaches and end <= changed + WINDOW:
                continue
            unsettled = list(misfits(requests[end - WINDOW:end], self.model))
            if breaches or not unsettled or end > changed + self.patience:
                break
        for limit, count in excused.items():
            self.scene.say(f"{what}: {count} of {end - self._judged} requests excused by {limit}")
        if faults := breaches or unsettled:
            check(False, "\n".join([*(f"{what}: {fault}" for fault in faults), f"HAProxy: {self.haproxy.servers()}"]))
        self._judged = end

    def wait_answers(self, names, backend=POOL):
        """Waits until each named worker has responded through HAProxy. Returns their sticky cookies by name."""
        cookies = {}

        def have_answered():
            _, worker, cookies[worker] = get(self.haproxy.http_port, "/", f"Host: {backend}")
            return set(names) <= set(cookies)
        wait_until(have_answered, 30, f"answers from {list(names)}", every=0.05)
        return {name: cookies[name] for name in names if cookies[name]}

    def _worker(self, name):
        return [PYTHON, "-S", os.path.join(PROGRAMS, "pairs_worker.py"), name, self.ledger.path]

    def _listens(self, port):
        return accepts_tcp(f"127.0.0.1:{port}")

    def start_server(self, name, port):
        """Starts a worker directly, without a shoal task as its parent."""
        self.servers[name] = self.scene.run(f"{name}-server", [*self._worker(name), port])
        wait_until(lambda: self._listens(port), 30, f"{name} to listen")

    def start_task(self, name, port, backend=POOL):
        """Starts a task. It gets a new node name at each start, as it would by default."""
        address = f"127.0.0.1:{port}"
        own = ({"task": {"listen": None, "attach": address}, "worker": {"command": None}} if name in self.servers else
               {"task": {"listen": address}, "worker": {"command": self._worker(name)}})
        own["task"]["backend"] = backend
        if self.has_tokens:
            own["trust"] = {"token": self._tokens[backend].text}
        own["worker"].update(health="http:/health", health_interval="200ms", health_timeout="10s", health_fall=1)
        tags = {"version": "v2", "zone": "here"} if name in SUBJECTS else {"version": "v1", "zone": "there"}
        task = self.scene.task(self.sidecar, f"{name}{len(self.scene.shoals)}", start=False,
                               more={**QUIET, **own, "node.tags": tags})
        self.tasks[name] = start(task, self.program)

    def kill(self, name):
        """Kills the task and its worker, even if the worker was started separately."""
        self.tasks[name].kill()
        if name in self.servers:
            self.servers.pop(name).kill()
        wait_until(lambda: not self._listens(self.ports[name]), 30, f"the end of {name}'s worker")
        self.model.states[name] = DEAD

    def set_state(self, names, state):
        for name in names:
            http_get(self.ports[name], f"/set/{state}", 20)
            self.model.states[name] = state

    def change_settings(self, **haproxy):
        sidecar = self.sidecar
        sidecar.settings = merged(sidecar.settings, {"haproxy": haproxy})
        pathlib.Path(sidecar.config + "~").write_text(toml_text(sidecar.settings), "utf-8")
        os.rename(sidecar.config + "~", sidecar.config)
        sidecar.signal(signal.SIGHUP)

    def rows_of(self, name):
        """Returns HAProxy's servers that have the port of the task `name`."""
        return [row for row in wait_until(self.haproxy.servers, 20, "HAProxy's table") if row.port == self.ports[name]]
