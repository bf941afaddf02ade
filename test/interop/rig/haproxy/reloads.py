"""HAProxy reloaded, by each of the ways in which people do it."""
import os
import signal
import socket

from rig import HAProxy, check, descriptors_of, handles, is_running, wait_until

BY_HAND = ("-sf", "-sf with -x")
BY_MASTER = ("SIGUSR2 to the master", "reload on the master CLI")
ABOUT_ROOT = "HAProxy was started as"  # Since 3.3 it warns root at each start; tests run as whoever starts them.
ACCEPTS_CONNECTIONS = 0x10000  # A flag in /proc/net/unix.


def wait_for_master(master):
    """Until it handles signals, which it does not until a moment after its newest worker answers."""
    wait_until(lambda: handles(master, signal.SIGUSR2), 20, "a master that handles SIGUSR2")


def signal_reload(master):
    """SIGUSR2, at a moment when it is not lost."""
    wait_for_master(master)
    os.kill(master, signal.SIGUSR2)


class ReloadedHAProxy(HAProxy):
    """By hand: a new process takes over. By a master: HAProxy runs as master and worker."""

    def __init__(self, scene, way, **options):
        super().__init__(scene, **options)
        self.way, self.master_socket, self.processes = way, scene.path(f"{self.name}-master.sock"), 1
        self._replaced = set()

    def start(self):
        if self.way in BY_HAND:
            return super().start()
        self.program = self.scene.run(self.name, [*self.inside, "haproxy", "-W", "-db", "-f", self.config, "-S",
                                                  self.master_socket])
        wait_until(lambda: self.servers() is not None or not self.program.running(), 10, "HAProxy's runtime socket")
        check(self.program.running(), "HAProxy did not start:\n" + self.program.log.tail())
        return self

    def serving_pid(self):
        return int(self.info().get("Pid", 0))

    def _newest_pid(self):
        """0 if a replaced process has answered: they share the socket until they notice their signal."""
        pid = self.serving_pid()
        return 0 if pid in self._replaced else pid

    def reload(self):
        """Done when only a new process answers on the socket; the old one's pid."""
        old = wait_until(self._newest_pid, 20, "HAProxy's newest process")
        self._replaced.add(old)
        if self.way in BY_HAND:
            self.processes += 1
            take_over = ["-x", self.socket] if "-x" in self.way else []
            self.program = self.scene.run(f"{self.name}-{self.processes}",
                                          [*self.inside, "haproxy", "-db", "-f", self.config, *take_over, "-sf",
                                           str(old)])
        elif "USR2" in self.way:
            signal_reload(self.pid)
        else:
            wait_for_master(self.program.pid)  # Before that it starts anew, and drops the connections that wait.
            self._ask_the_master("reload")
        wait_until(self._newest_pid, 20, f"another process after {self.way}")
        wait_until(lambda: not self._listens(old), 20, f"the old process {old} to close its runtime socket", 0.002)
        return old

    def _listens(self, pid):
        with open("/proc/net/unix", encoding="utf-8", errors="replace") as f:
            rows = [line.split() for line in f if self.socket in line]
        listeners = {f"socket:[{row[6]}]" for row in rows if int(row[3], 16) & ACCEPTS_CONNECTIONS}
        try:
            return bool(listeners.intersection(descriptors_of(pid)))
        except OSError:
            return False  # It has ended.

    def _ask_the_master(self, command):
        """The master answers a reload by hanging up (2.6) or by its result (3.x), and is away for a moment after it."""
        with socket.socket(socket.AF_UNIX) as s:
            s.settimeout(10)
            wait_until(lambda: s.connect_ex(self.master_socket) == 0, 10, "the master's socket")
            s.sendall(command.encode() + b"\n")
            try:
                while s.recv(65536):
                    pass
            except OSError:
                pass

    def wait_gone(self, pid, timeout):
        wait_until(lambda: not is_running(pid), timeout, f"the end of the old process {pid}", every=0.05)
