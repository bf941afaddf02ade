"""Runs proxies with the versions of one service, and clients that visit it."""
import itertools
import os
import shlex
import subprocess
import threading
import time

from rig import SHOAL, check, etcd, merged, wait_until
from rig.cli.commands import end, run
from rig.proxy.options import login, option_task, user_line
from rig.proxy.proxy import Proxy, is_of
from rig.released import start

APP = "app.test"
ALICE = login("alice", "secret")
AUTH = "auth=staff"
# The tests' clients are on loopback, so this option turns them away.
WRONG_ALLOW = "allow=192.0.2.0/24"


class Site:
    """Runs proxies, and the versions of the backend `web`. Each version has one task, which is named after it."""

    def __init__(self, scene, proxies=1, with_etcd=False, program=None, for_all=None):
        """`for_all` holds further settings for every proxy and task."""
        self.scene, self.proxies, self.for_all = scene, [], for_all or {}
        self.more = etcd.Cluster(scene).settings(value="json") if with_etcd else {}
        settings = merged(self.more, {"proxy.auth": {"staff": "basic " + user_line("alice", "secret")}})
        settings = merged(settings, self.for_all)
        for n in range(proxies):
            made = Proxy(scene, f"proxy{n}", [] if with_etcd else self.proxies[:1], more=settings, start=False)
            self.proxies.append(start(made, program) if program else made.start())
        self.proxy, self.client = self.proxies[0], self.proxies[0].client
        self.way = ["--control-socket", self.proxy.control_socket]

    def task(self, version, *options, routes=(APP,), worker=None):
        """Returns a task that has not been started."""
        more = merged(self.more, {"node.tags": {"version": version}, "log": {"level": "warn"}, "worker": worker or {}})
        return option_task(self.scene, [] if self.more else self.proxies, version, *routes, options=options,
                           more=merged(more, self.for_all), backend="web", start=False)

    def start(self, version, *options, state="serving", **keywords):
        task = self.task(version, *options, **keywords).start()
        self.wait_state(task, state)
        return task

    def wait_state(self, task, state):
        def states():
            return {row["state"] for proxy in self.proxies for row in proxy.get("/v1/servers")["servers"]
                    if is_of(row, task)}
        for proxy in self.proxies:
            wait_until(lambda one=proxy: one.server_row(task) and states() == {state}, 40, f"{task.name} to be {state}")

    def begin(self, line, task=None):
        command = ["--", "/bin/sh", "-c", shlex.join([SHOAL, "-c", task.config]) + " &"] if task else []
        argv = [SHOAL, "deploy", "web", *line.split(), *self.way, *command]
        return subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                start_new_session=True, env={**os.environ, "TMPDIR": self.scene.dir})

    def deploy(self, line, task=None, code=0, says=()):
        return end(self.begin(line, task), code, says)

    def share(self, line, says=()):
        run(self.proxy, f"share web {line}", says=says)

    def expect(self, wanted):
        for proxy in self.proxies:
            proxy.client.expect(wanted)

    def who(self, headers=()):
        """Returns the worker's name or the status, or None while the proxy does not listen."""
        try:
            answer = self.client.get(APP, headers)
        except OSError:
            return None
        return answer.worker or answer.status


class Visitors:
    """Sends about 100 requests a second to the site's proxies, until finish() is called. If `ask` is given, it
    sends each request and returns the result."""

    def __init__(self, site, headers=(), url=APP, ask=None):
        self._stop, self.answers, self._ask = threading.Event(), set(), ask
        self._thread = threading.Thread(target=self._run, args=(site.proxies, url, headers), daemon=True)
        self._thread.start()

    def _run(self, proxies, url, headers):
        deadline = time.monotonic() + 170
        for proxy in itertools.cycle(proxies):
            if self._stop.wait(0.01) or time.monotonic() > deadline:
                return
            try:
                if self._ask:
                    self.answers.add(self._ask())
                    continue
                answer = proxy.client.get(url, headers)
                self.answers.add(answer.worker or answer.status)
            except Exception as error:  # A closed connection raises several kinds of errors.
                self.answers.add(type(error).__name__)

    def finish(self, *wanted):
        self._stop.set()
        self._thread.join(40)
        check(not wanted or self.answers == set(wanted), f"the clients have got {self.answers}, and not {wanted}")
