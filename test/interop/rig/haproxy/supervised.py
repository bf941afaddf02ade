"""Runs `shoal sidecar -- haproxy`, in which a parent shoal process supervises both HAProxy and the sidecar."""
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
    """A shoal process that supervises HAProxy. Use `self.haproxy` to query HAProxy, but not to start or kill it,
    because shoal owns that process."""

    def __init__(self, scene, words=MASTER_WORKER, more=None, start=True, haproxy=None, name="parent"):
        self.haproxy = haproxy or HAProxy(scene)
        self.scene = scene
        # Leave the node name unset, so that the sidecar is a new member after each restart, as in production.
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
        """Returns the PID of the HAProxy process that shoal started. With -W, that is the master."""
        return self.child("haproxy")

    @property
    def sidecar(self):
        return self.child("shoal")

    def answering(self):
        """Returns the PID of the process that responds on the runtime socket, or None if there is no response."""
        try:
            found = re.search(r"(?m)^Pid: (\d+)", runtime(self.haproxy.socket, "show info"))
        except OSError:
            return None
        return int(found.group(1)) if found else None

    def count(self, pattern):
        return self.shoal.log.count(pattern)

    def load(self, seconds):
        """Starts a load generator, and returns it once its requests are reaching the backend."""
        load = Load(self.haproxy.http_port, seconds)
        self.haproxy.wait_requests(110)
        return load
