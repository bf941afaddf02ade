"""Runs shoal as PID 1 of a PID namespace, as in a container."""
import os
import shutil
import signal
import subprocess

from rig import (AS_ROOT, NOBODY, PROGRAMS, SHOAL, check, children_of, free_port, keeping, need_namespaces, state_of,
                 toml_text, wait_until)
from rig.platforms.release_program import is_static


def compiled_worker(scene):
    path = scene.path("worker")
    if not os.path.exists(path):
        subprocess.run(["gcc", "-O1", "-static", "-o", path, os.path.join(PROGRAMS, "pid1_worker.c")], check=True)
    return path


class Container:
    """A `shoal task` process that runs as PID 1. `outer` is the unshare process, which stands in for a container
    engine. `pid` is shoal's PID as the test sees it."""

    def __init__(self, scene, name, worker=(), command=None, join=(), task=None, more=None, arguments=None):
        """Starts the task. If `arguments` is given, it replaces `-c FILE` on shoal's command line."""
        need_namespaces("--pid", "--fork")
        self.scene, self.name, self.root = scene, name, ""
        if is_static(SHOAL):
            self.root = scene.path(f"{name}.root")
            os.makedirs(os.path.join(self.root, "proc"))
            shutil.copy(SHOAL, os.path.join(self.root, "shoal"))
            shutil.copy(compiled_worker(scene), os.path.join(self.root, "worker"))
        program, its_worker = ("/shoal", "/worker") if self.root else (SHOAL, compiled_worker(scene))
        self.settings = {
            "role": "task", "node": {"name": name},
            "gossip": {"bind": f"127.0.0.1:{free_port()}", "profile": "local",
                       "join": list(join) or [f"127.0.0.1:{free_port()}"]},
            "task": {"backend": "web", "listen": "127.0.0.1:0", "drain_timeout": "4s", **(task or {})},
            "worker": {"command": command or [its_worker, *worker], **(more or {})},
            "control": {"socket": "off"}, "log": {"level": "debug", "format": "json"}}
        file = f"{self.root}/shoal.toml" if self.root else scene.path(f"{name}.toml")
        with open(file, "w", encoding="utf-8") as f:
            f.write(toml_text(self.settings))
        words = arguments or ["-c", "/shoal.toml" if self.root else file]
        inside = [f"--root={self.root}", f"--setuid={NOBODY}", f"--setgid={NOBODY}"] if self.root else keeping()
        self.outer = scene.run(name, [*AS_ROOT, "unshare", "--fork", "--pid", "--mount-proc", "--kill-child=SIGKILL",
                                      *inside, program, *words], env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})
        self.log, self.namespace, self._held = self.outer.log, None, None

    @property
    def pid(self):
        return wait_until(lambda: children_of(self.outer.pid), 10, f"{self.name} to be there")[0]

    def started(self):
        """Waits for the worker to start, records the namespace, and returns the worker's PID as the test sees it."""
        self.log.wait_for('"event":"worker started"', 10)
        # Keep the namespace open. Otherwise the kernel could reuse its inode number for another test's namespace.
        self._held = open(f"/proc/{self.pid}/ns/pid", "rb", buffering=0)  # noqa: SIM115
        self.namespace = os.readlink(f"/proc/self/fd/{self._held.fileno()}")
        check("\t1\n" in self.status_line(self.pid, "NSpid"), f"{self.name} is not PID 1")
        return children_of(self.pid)[0]

    @staticmethod
    def status_line(pid, key):
        with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as f:
            return next(line for line in f if line.startswith(f"{key}:"))

    def processes(self, zombies=False):
        """Returns the PIDs, as the test sees them, of all processes in the namespace. With `zombies`, returns only the
        children that shoal has not reaped."""
        found = []
        for word in os.listdir("/proc"):
            try:
                if word.isdigit() and os.readlink(f"/proc/{word}/ns/pid") == self.namespace:
                    found.append(int(word))
            except OSError:
                pass  # The process has exited, or is a zombie, whose namespace cannot be read.
        if zombies:
            return [pid for pid in children_of(self.pid) if state_of(pid) == "Z"]
        return found

    def signal(self, number):
        os.kill(self.pid, number)

    def wait(self, timeout):
        return self.outer.wait(timeout)

    def stop(self, timeout=10):
        self.signal(signal.SIGTERM)
        return self.wait(timeout)
