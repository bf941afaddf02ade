"""Simulates a hung network file system, and checks that shoal reports the hang and keeps updating HAProxy's servers."""
import contextlib
import os
import signal
import subprocess

from rig import AS_ROOT, Skip, check, children_of, own_tmpfs, wait_until
from rig.cli import doctor
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import serving_task

APP = "app.example.com"
STALLED = '"event":"a file does not answer"'
RECOVERED = '"event":"a file answers again"'


class RemoteFolder:
    """Mounts an uncached FUSE file system at `path`, which hangs inside a `with self.stalled()` block.

    The files are stored in the directory `behind`, which stays accessible during a hang. Create this object before
    starting any thread, and use it as a context manager."""

    def __init__(self, scene, name="remote"):
        self.path, self.behind = scene.path(name), scene.path(f"{name}.behind")
        os.mkdir(self.path)
        os.mkdir(self.behind)
        own_tmpfs(self.behind)
        self._server = scene.run(f"{name}-bindfs", [*AS_ROOT, "bindfs", "-f", "-o", "attr_timeout=0,entry_timeout=0",
                                                    self.behind, self.path])
        wait_until(lambda: os.path.ismount(self.path) or not self._server.running(), 20, "the mount")
        if not self._server.running():
            raise Skip(f"FUSE is not permitted: {self._server.log.tail(1)}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._server.kill()  # Killing the FUSE server unblocks every system call that is waiting for it.
        subprocess.run(["umount", "--lazy", "--no-canonicalize", self.path, self.behind], check=False)

    @contextlib.contextmanager
    def stalled(self):
        self._server.signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self._server.signal(signal.SIGCONT)


def replace_under_load(scene, proxy, old, name, clients=None):
    """Replaces the task `old` with a new task under load, checks that no request fails, and returns the new task."""
    load = RoutedLoad(clients or [proxy.client], {APP: "web"}, threads=2)
    load.wait(20)
    new = serving_task(scene, proxy, name, APP, backend="web")
    check(old.stop() == 0, "the old task has not stopped in order")
    load.finish()
    return new


def wait_reported(shoal, path, since=0):
    shoal.log.wait_for(f"{STALLED}.*{path}", 30, since)
    doctor.wait_for(shoal, f"{path}.* does not answer")


def wait_recovered(shoal, path):
    shoal.log.wait_for(f"{RECOVERED}.*{path}", 30)
    wait_until(lambda: not [f for f in doctor.of(shoal) if "does not answer" in f["seen"] and path in f["about"]], 30,
               "the end of the finding", every=0.3)


def check_no_pile(pid, most):
    check(len(children_of(pid)) <= most, f"{len(children_of(pid))} processes wait for the stall")
