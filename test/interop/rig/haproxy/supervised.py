"""`shoal sidecar -- haproxy`."""
import re

from rig import HAProxy, children_of, is_running, merged, runtime, wait_until
from rig.clients import Load

MASTER_WORKER = ("-W", "-db")


def command_name(pid):
    try:
        with open(f"/proc/{pid}/comm", encoding="ascii", errors="replace") as f:
            return f.read().strip()
    except OSError:
        return ""


class Supervised:
    """A shoal that supervises HAProxy. What the HAProxy of the harness asks works; its process is the parent's
    child."""

    def __init__(self, scene, words=MASTER_WORKER, more=None, start=True, haproxy=None, name="parent"):
        self.haproxy = haproxy or HAProxy(scene)
        self.scene = scene
        # No node name: each start of the sidecar is another member, as in real life.
        self.shoal = scene.sidecar(self.haproxy, name=name, start=False, more=merged({
            "node": {"name": None},
            "haproxy": {"command": ["haproxy", *words, "-f", self.haproxy.config]}}, more))
        if start:
            self.shoal.start()
            self.wait_up()

    def wait_up(self, timeout=15):
        wait_until(lambda: self.haproxy.servers() is not None and self.sidecar, timeout, "HAProxy and the sidecar")
        return self

    def child(self, name):
        return next((pid for pid in children_of(self.shoal.pid) if command_name(pid) == name and is_running(pid)), None)

    @property
    def leader(self):
        """The HAProxy that was started: the master, or without -W HAProxy itself."""
        return self.child("haproxy")

    @property
    def sidecar(self):
        return self.child("shoal")

    def answering(self):
        """The process behind the runtime socket; None while none answers."""
        try:
            found = re.search(r"(?m)^Pid: (\d+)", runtime(self.haproxy.socket, "show info"))
        except OSError:
            return None
        return int(found.group(1)) if found else None

    def count(self, pattern):
        return self.shoal.log.count(pattern)

    def load(self, seconds):
        """A load whose requests have begun to flow."""
        load = Load(self.haproxy.http_port, seconds)
        self.haproxy.wait_requests(110)
        return load
