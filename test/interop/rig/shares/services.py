"""Runs independent rollout test cases concurrently. Each case has its own backend in a shared HAProxy and sidecar."""
import concurrent.futures
import itertools
import json
import os
import pathlib
import subprocess
import traceback

from rig import PROGRAMS, PYTHON, SHOAL, HAProxy, check, etcd, merged, wait_until
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy
from rig.haproxy.written_file import Written
from rig.released import start
from rig.shares.rollout import Rollout
from rig.shares.visitors import Visitors, versions_of, visit

LONG = "long-rollouts"
# With the short timeouts of the gossip profile `local`, members would be declared failed on a busy machine, and a
# rollout would count that as a crash.
CALM = {"gossip": {"profile": "lan"}, "log": {"level": "info"}}


class Service:
    """One backend and its tasks. In the methods, `mode` holds options for release_worker.py, such as "status=500"."""

    def __init__(self, site, name):
        self.site, self.scene, self.name = site, site.scene, name
        self.tasks, self._visitors, self._numbers = {}, [], itertools.count(1)
        self._haproxies = itertools.cycle(site.haproxies)

    def say(self, text):
        self.scene.say(f"{self.name}: {text}")

    def start(self, version, count=1, mode="", more=None):
        """Starts `count` tasks of the version, waits until the sidecar reports them healthy, and returns them."""
        tasks = []
        for number in itertools.islice(self._numbers, count):
            name = f"{version}-{self.name}-{number}"
            worker = [PYTHON, "-S", os.path.join(PROGRAMS, "release_worker.py"), name, self._write(name, mode)]
            zone = {"zone": self.site.zones[number % len(self.site.zones)]} if self.site.zones else {}
            own = {"node": {"tags": {"version": version, **zone}}, "task": {"backend": self.name},
                   "worker": {"command": worker}}
            for table, entries in (more or {}).items():
                # Unlike merged(), this keeps None values, which tell scene.task() to remove a default setting.
                own[table] = {**own.get(table, {}), **entries}
            task = self.scene.task(self.site.sidecar, name, more={**self.site.of_tasks, **own}, start=False)
            tasks.append(start(task, self.site.program))
        for task in tasks:
            wait_until(lambda t=task: self._is_healthy(t), 60, f"{task.name} is healthy", every=0.2)
        self.tasks.setdefault(version, []).extend(tasks)
        return tasks

    def _is_healthy(self, task):
        return any(f"{task.name}-" in f"{row['node']}- {row['server']}" and row["state"] in ("serving", "standby")
                   for row in self.site.sidecar.get("/v1/servers")["servers"] if row["pool"] == self.name)

    def stage(self, version, count=1, mode="", more=None):
        """Gives the version 0% of the traffic, and then starts its tasks."""
        self.share(version, "0%")
        return self.start(version, count, mode, more)

    def _write(self, name, mode):
        draft = pathlib.Path(self.scene.path(f"{name}.draft"))
        draft.write_text(mode, encoding="ascii")
        return str(draft.replace(draft.with_suffix(".mode")))

    def set(self, mode, tasks):
        for task in tasks:
            self._write(task.name, mode)

    def stop(self, tasks):
        for task in tasks:
            check(task.stop() in (0, 143), f"{task.name} did not stop gracefully")

    def in_rotation(self):
        return sum(server.in_rotation for server in self.site.haproxy.servers(self.name))

    def visit(self, path="/", **options):
        haproxy = next(self._haproxies)
        return visit(haproxy.tcp_ports.get(self.name, haproxy.http_port), self.name, path, **options)

    def visitors(self, rate=16, paths=("/",), **options):
        """Starts sending `rate` requests per second in the background, until the test case ends."""
        self._visitors.append(Visitors(lambda path: self.visit(path, **options), rate, paths))
        return self._visitors[-1]

    def check_served_by(self, *versions):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            seen = versions_of(pool.map(self.visit, ["/"] * 12))
        check(set(seen) == set(versions), f"served by {dict(seen)}, not by {versions}")

    def share(self, version, *words):
        done = self.site.shoal("share", self.name, f"version={version}", *words, "--timeout", "30s")
        check(done.returncode == 0, done)
        return done

    def rule(self):
        return json.loads(self.site.sidecar.command("share", self.name, "-o", "json"))["rule"]

    def rollout(self, version, *words, steps="50,100", hold=2, requests=20):
        return Rollout(self.scene, self.name, self.site.argv(
            "rollout", self.name, f"version={version}", "--steps", steps, "--hold", f"{hold}s",
            "--min-requests", str(requests), "-o", "json", *words))

    def check_done(self, rollout, version="v2"):
        rollout.check_ends(0, "done", version)
        self.check_served_by(version)

    def check_rolled_back(self, rollout, *reasons, percent=50, to="v1"):
        """Checks that the rollout rolled back for one of `reasons`, and that its highest step was `percent`."""
        end = rollout.check_ends(1, "rolled_back", to)
        reached = max(event["share"] for event in rollout.events())
        check(end["reason"] in reasons and reached == 100 * percent, f"not for {reasons} at {percent}%: {rollout}")
        self.check_served_by(to)
        self.say(f"rolled back after {end['elapsed_ms'] / 1000:.0f} s ({end['reason']})")

    def run(self, case):
        try:
            return case(self)
        finally:
            for visitors in self._visitors:
                visitors.stop()


def _haproxy_for(scene, mode, **options):
    """Returns a HAProxy and the [haproxy] settings for its sidecar. The modes are:

        runtime   The sidecar adds servers through the runtime socket.
        slots     The sidecar fills the servers of a `server-template`.
        master    The sidecar adds servers through the master socket.
        file      The sidecar adds servers through the master socket, and also writes them to haproxy.cfg.
        reload    The sidecar writes haproxy.cfg and reloads HAProxy.

    Only the last three modes have a master process and support reloads."""
    if mode == "runtime":
        return HAProxy(scene, **options), {}
    if mode == "slots":
        return HAProxy(scene, slots=12, **options), {"method": "slots"}
    written = Written(scene, ReloadedHAProxy, way=BY_MASTER[0], **options)
    of_file = {} if mode == "master" else written.settings("runtime" if mode == "file" else mode)["haproxy"]
    return written.haproxy, {**of_file, "socket": f"master@{written.haproxy.master_socket}"}


class Site:
    def __init__(self, scene, names, by_etcd=False, tcp=(), lines="", more=None, modes=("runtime",), zones=(),
                 program=SHOAL):
        """Starts the HAProxies and sidecars for the backends in `names`.

        - `tcp` lists the backends that use TCP mode.
        - `lines` is appended to haproxy.cfg, and so becomes part of the last backend.
        - `more` has extra settings for the sidecars.
        - Each entry of `modes` (see `_haproxy_for`) gets one HAProxy and one sidecar. Requests alternate between the
          HAProxies.
        - `zones` are assigned round-robin to the tasks and to the sidecars.
        - `program` is the shoal binary for sidecars, tasks and commands. A test may change it later."""
        self.program = program
        self.scene, self.zones, self.haproxies, self.sidecars = scene, zones, [], []
        common = merged(CALM, etcd.Cluster(scene).settings() if by_etcd else None)
        self.of_tasks = merged(common, {"etcd": {"value": "json"}} if by_etcd else None)
        for number, mode in enumerate(modes):
            suffix = f"-{number + 1}" if number else ""
            haproxy, of_mode = _haproxy_for(scene, mode, name=f"haproxy{suffix}", tcp_pools=tcp, extra_backends=lines,
                                            pools=[name for name in names if name not in tcp])
            # Ejection would often decide a rollout before the comparison of versions does, so tests turn it on.
            own = {"haproxy": {"backend": None, "default_backend": names[0], "reconcile_interval": None,
                               "eject": False, **of_mode},
                   "gossip": {**common["gossip"], "join": [sidecar.gossip for sidecar in self.sidecars] or None}}
            if zones:
                own["haproxy"]["prefer"], own["node.tags"] = "zone", {"zone": zones[number % len(zones)]}
            self.haproxies.append(haproxy.start())
            sidecar = scene.sidecar(haproxy, f"proxy{suffix}", more={**common, **merged(own, more)}, start=False)
            self.sidecars.append(start(sidecar, program))
        self.haproxy, self.sidecar = self.haproxies[0], self.sidecars[0]

    def argv(self, *words):
        return [self.program, *words, "--control-socket", self.sidecar.control_socket]

    def shoal(self, *words):
        return subprocess.run(self.argv(*words), capture_output=True, text=True, timeout=120, check=False)


def side_by_side(scene, cases, **options):
    """Runs the cases concurrently. `cases` maps backend names to functions that take a Service. Returns their results
    by name, or raises a Failure that lists every failed case."""
    site = Site(scene, list(cases), **options)
    # Do not shut the pool down. Tasks are killed when the thread that started them exits (PR_SET_PDEATHSIG).
    pool = concurrent.futures.ThreadPoolExecutor(len(cases))
    runs = {name: pool.submit(Service(site, name).run, case) for name, case in cases.items()}
    failures = [f"{name}: {_describe(run.exception())}" for name, run in runs.items() if run.exception()]
    check(not failures, "\n".join(failures))
    return {name: run.result() for name, run in runs.items()}


def _describe(error):
    lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__)
             if "/cases/" in frame.filename or frame.filename.endswith("/versions.py")]
    return f"{type(error).__name__} at lines {lines}: {error}"
