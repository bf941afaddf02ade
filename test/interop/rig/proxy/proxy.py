"""Runs `shoal proxy`, and starts tasks that declare routes."""
import contextlib
import json
import os
import re
import signal

from rig import (GRACE_SECONDS, Failure, Shoal, check, children_of, free_port, is_running, merged, runtime, toml_text,
                 wait_until)
from rig.cli.http_port import http
from rig.haproxy.supervised import command_name
from rig.proxy.client import Client


def is_of(row, task):
    return task.name in (row.get("node"), row.get("key", "").rpartition("/")[2])


class Proxy(Shoal):
    def __init__(self, scene, name="proxy", join=(), https=False, more=None, start=True):
        self.https_port, self.metrics_port = free_port() if https else None, free_port()
        self.dir = scene.path(f"{name}.state")
        settings = merged({
            "role": "proxy",
            "node": {"name": name},
            "gossip": scene.gossip(bind=f"127.0.0.1:{free_port()}", profile="local",
                                   join=[seed.gossip for seed in join]),
            "proxy": {"dir": self.dir, "http": f"127.0.0.1:{free_port()}",
                      **({"https": f"127.0.0.1:{self.https_port}"} if https else {})},
            "haproxy": {"grace": f"{GRACE_SECONDS}s"},
            "http": {"bind": str(self.metrics_port)},
            "log": {"level": "debug", "format": "json"},
        }, more)
        super().__init__(scene, name, settings)
        self.gossip = settings["gossip"]["bind"]
        self.http_port = int(settings["proxy"]["http"].rpartition(":")[2])
        self.client = Client(self.http_port)
        self.certificates = f"{self.dir}/certificates"
        if start:
            self.start()

    def start(self, wait=True):
        super().start(wait)
        check(not wait or self.running(), f"{self.name} has ended at its start:\n{self.log.tail(5)}")
        return self

    def change(self, more):
        """Merges `more` into the settings file, and sends SIGHUP if the proxy is running."""
        self.settings = merged(self.settings, more)
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(toml_text(self.settings))
        if self.running():
            self.signal(signal.SIGHUP)

    def kill(self):
        """Kills shoal and all its descendants, including HAProxy, to simulate a power failure."""
        def below(pid):
            return [pid, *(one for child in children_of(pid) for one in below(child))]
        self.signal(signal.SIGSTOP)
        pids = below(self.pid)
        for pid in pids[1:]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.program.kill()
        wait_until(lambda: not any(map(is_running, pids)), 10, f"the end of {self.name}")

    @property
    def sidecar_pid(self):
        return next((pid for pid in children_of(self.pid) if command_name(pid) == "shoal" and is_running(pid)), None)

    def tell(self, command):
        return runtime(f"{self.dir}/admin.sock", command, timeout=15)

    @contextlib.contextmanager
    def socket_hidden(self):
        """Disconnects the sidecar from HAProxy's runtime socket during the `with` block. HAProxy keeps serving."""
        path, hidden = f"{self.dir}/admin.sock", f"{self.dir}/hidden.sock"
        os.rename(path, hidden)
        # Skip sessions with age 0 to exclude our own `show sess` connection. That connection closes at once, so by the
        # time of `shutdown session`, HAProxy may have given its ID to a client's request.
        lasting = re.compile(r"(?m)^(0x\w+): .* fe=GLOBAL .* age=(?!0s)")
        for session in wait_until(lambda: lasting.findall(runtime(hidden, "show sess")), 10, "the sidecar's session"):
            runtime(hidden, f"shutdown session {session}")
        yield
        os.rename(hidden, path)

    def haproxy_pid(self):
        """Returns the PID of the current HAProxy process, which changes with each reload."""
        return wait_until(lambda: re.search(r"(?m)^Pid: (\d+)", self.tell("show info")), 10, "HAProxy's answer")[1]

    def routes(self):
        """Returns a dictionary that maps each route to its row in `shoal routes`."""
        return {row["route"]: row for row in self.get("/v1/routes")["routes"]}

    def owners(self):
        """Returns a dictionary that maps each route to its backend, omitting routes that are still being added."""
        try:
            return {route: row["backend"] for route, row in self.routes().items() if row["state"] != "adding"}
        except OSError:
            return {}

    def wait_state(self, route, state, timeout=20):
        wait_until(lambda: self.routes().get(route, {}).get("state") == state, timeout, f"{route} to be {state}")

    def remove(self, route, timeout=30):
        """Removes the route. Retries if needed, because a proxy refuses removals for a moment after it starts."""
        def attempt():
            try:
                return self.command("routes", "--remove", route)
            except Failure as failure:
                check("just started" in str(failure), str(failure))
                return None
        wait_until(attempt, timeout, f"the removal of {route}", every=0.3)

    def server_row(self, task):
        """Returns the task's row in `shoal servers`, or {} if it has none."""
        rows = json.loads(self.command("servers", "-o", "json"))["servers"]
        return next((row for row in rows if is_of(row, task)), {})

    def wait_serving(self, *tasks, timeout=30):
        """Waits until shoal reports the tasks as serving, and returns the first task. It deliberately does not ask
        HAProxy, so that the test's next requests verify shoal's report."""
        def missing():
            rows = self.get("/v1/servers")["servers"]
            return [task.name for task in tasks
                    if {row["state"] for row in rows if is_of(row, task)} != {"serving"}]
        wait_until(lambda: not missing(), timeout, f"{[task.name for task in tasks]} to serve at {self.name}")
        return tasks[0]

    def wait_refused(self, task, *words, timeout=30):
        """Waits until the proxy has refused the task with a reason that contains all of `words`. A task that uses
        gossip must show the reason in its own status too."""
        def says_why(text):
            return all(word in text for word in words)
        wait_until(lambda: says_why(self.server_row(task).get("reason", "")), timeout,
                   f"{self.name} to refuse {task.name} with {words}", every=0.1)
        if task.gossips:
            # The task was started with a settings file, so its message says task.backend instead of --backend.
            words = [re.sub(r"--backend (\S+)", r'--backend = \\"\1\\"', word).replace("--backend", "task.backend")
                     for word in words]
            wait_until(lambda: says_why(json.dumps(task.get("/v1/status"))), timeout, f"{task.name} to be told {words}")

    def metrics(self):
        return http(self.metrics_port, "/metrics")[2]


def routed_task(scene, proxies, name, *routes, backend=None, worker=(), more=None, start=True, **task):
    """Creates a task with these routes. Extra keyword arguments become settings in its [task] table."""
    seeds = [proxy.gossip for proxy in (proxies if isinstance(proxies, list) else [proxies])]
    own = {"task": {"backend": backend, "route": list(routes) or None, **task}}
    return scene.task(seeds, name, worker, {**(more or {}), **own}, start)


def serving_task(scene, proxy, name, *routes, **options):
    return proxy.wait_serving(routed_task(scene, proxy, name, *routes, **options))
