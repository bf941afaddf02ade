"""Provides a proxy with one service, and the events at which HAProxy finds that something it needs is missing."""
import contextlib
import json
import os
import pathlib
import signal
import subprocess

from rig import SHOAL, check, children_of, is_running, wait_until
from rig.cli import doctor
from rig.haproxy.supervised import command_name
from rig.proxy.proxy import Proxy, serving_task
from rig.unit_reload import PATH, rewrite

APP = "app.example.com"
# The first line shows that a set of lines is in force, and the second is what a careless fallback would lose.
GOOD = "http-after-response set-header X-Lines good\nhttp-request deny if { path /secret }"
NEW = GOOD.replace("good", "new")


def exporter(address):
    """Returns the manual's section for HAProxy's Prometheus exporter."""
    return (f"frontend metrics\nbind {address}\nmode http\n"
            "http-request use-service prometheus-exporter if { path /metrics }\nno log")


class Site:
    def __init__(self, scene, lines=None, more=None, https=False, start=True):
        self.scene = scene
        more = {**(more or {}), "proxy.lines": {"frontend": GOOD, **(lines or {})}}
        self.proxy = Proxy(scene, https=https, more=more, start=False)
        self.client, self.dir = self.proxy.client, pathlib.Path(self.proxy.dir)
        if start:
            self.start()

    def start(self):
        self.proxy.start()
        self.task = serving_task(self.scene, self.proxy, "web", APP)
        return self

    def write_lines(self, lines):
        """Replaces the good lines in the settings file by new ones, without telling the proxy."""
        rewrite(self.proxy, {"proxy.lines": {"frontend": NEW, **lines}})

    def reload(self, *says):
        """Runs the command of `systemctl reload`. It must fail and print all of `says`, or succeed without them."""
        done = subprocess.run([SHOAL, "renew", "--reload", str(self.proxy.pid)], capture_output=True, text=True,
                              timeout=100, check=False, env={"PATH": PATH})
        text = done.stdout + done.stderr
        check(done.returncode == bool(says) and all(word in text for word in says),
              f"the reload has ended with {done.returncode}, and should say {says}:\n{text}")

    def crash(self):
        """Kills HAProxy's master and its workers, but not shoal."""
        master = next(pid for pid in children_of(self.proxy.pid) if command_name(pid) == "haproxy")
        pids = [master, *children_of(master)]
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        wait_until(lambda: not any(map(is_running, pids)), 10, "the end of HAProxy")

    def boot(self):
        self.proxy.kill()
        self.proxy.start()

    def check_no_start(self, code, *says):
        mark = self.proxy.log.mark()
        ended = self.proxy.start(wait=False).wait(60)
        check(ended == code and all(self.proxy.log.find(word, mark) for word in says),
              f"the exit code is {ended}, not {code} with {says}:\n{self.proxy.log.tail(8)}")

    def wait_answer(self, url, wanted, timeout=90):
        def answer():
            with contextlib.suppress(OSError):
                return self.client.who(url)
        wait_until(lambda: answer() == wanted, timeout, f"{url} to be answered by {wanted}", every=0.1)

    def lines_in_force(self):
        """Waits until the service answers, and returns "good" or "new"."""
        self.wait_answer(APP, "web")
        self.client.expect({f"{APP}/secret": 403})
        return self.client.get(APP).headers["X-Lines"]

    def saved_lines(self):
        return json.loads((self.dir / "lines.json").read_text(encoding="utf-8"))

    def wait_no_finding(self, word):
        wait_until(lambda: word not in str(doctor.of(self.proxy)), 90, f"doctor not to mention {word}", every=0.5)
