"""Starts processes, reads their logs, and inspects them through /proc."""
import contextlib
import ctypes
import os
import re
import signal
import subprocess
import time

from rig.core.checks import Failure, wait_until

libc = ctypes.CDLL(None, use_errno=True)
_PR_SET_PDEATHSIG, _PR_SET_CHILD_SUBREAPER = 1, 36


def become_subreaper():
    """Makes this process adopt orphans, such as the child of a killed shoal, so that the test can kill them."""
    libc.prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def die_with_parent(number=signal.SIGKILL):
    libc.prctl(_PR_SET_PDEATHSIG, number, 0, 0, 0)


def children_of(pid):
    found = []
    try:
        for thread in os.listdir(f"/proc/{pid}/task"):
            with open(f"/proc/{pid}/task/{thread}/children", encoding="ascii") as f:
                found += [int(word) for word in f.read().split()]
    except OSError:
        pass
    return found


def state_of(pid):
    """Returns the state letter of a process or thread from /proc/PID/stat, or "X" if it does not exist."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as f:
            return f.read().rsplit(")", 1)[1].split()[0]
    except OSError:
        return "X"


def is_running(pid):
    return state_of(pid) not in "ZX"


def has_ended(pid):
    """Returns true if all threads of the process have exited, which means that its sockets are closed."""
    try:
        return not any(map(is_running, os.listdir(f"/proc/{pid}/task")))
    except OSError:
        return True


def handles(pid, number):
    """Returns true if the process has a handler for the signal `number` and does not block that signal."""
    try:
        with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as f:
            masks = {line[:6]: int(line.split()[1], 16) for line in f if line.startswith(("SigCgt", "SigBlk"))}
    except OSError:
        return False
    return bool(masks["SigCgt"] & ~masks["SigBlk"] & 1 << (number - 1))


def freeze(pid):
    """Sends SIGSTOP and waits until all threads have stopped, because they can run briefly after kill() returns."""
    os.kill(pid, signal.SIGSTOP)
    wait_until(lambda: all(state_of(thread) in "TZX" for thread in os.listdir(f"/proc/{pid}/task")), 10,
               f"all threads of {pid} stopped", every=0.001)


def resident_kib(pid, field="VmRSS"):
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as f:
        for line in f:
            if line.startswith(f"{field}:"):
                return int(line.split()[1])
    raise Failure(f"no {field} for process {pid}")


def private_kib(pid):
    """Returns the resident anonymous memory, for measuring growth. File-backed pages are excluded, because Linux may
    map a megabyte of the executable on a single page fault."""
    return resident_kib(pid, "RssAnon")


def descriptors_of(pid):
    """Returns the targets of the process's open file descriptors, such as "socket:[123]"."""
    targets = []
    for fd in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):  # The descriptor may have been closed since the listing.
            targets.append(os.readlink(f"/proc/{pid}/fd/{fd}"))
    return targets


def threads_of(pid):
    return len(os.listdir(f"/proc/{pid}/task"))


def first_match(pattern, data):
    for line in data.decode("utf-8", "replace").splitlines():
        is_half_written = line.startswith('{"time"') and not line.endswith("}") and data.endswith(line.encode())
        if re.search(pattern, line) and not is_half_written:
            return line
    return None


class Log:
    """A growing log file. `mark` returns its current size. Pass that as `since` to read or search only later lines."""

    def __init__(self, path):
        self.path = path

    def data(self, since=0):
        try:
            with open(self.path, "rb") as f:
                f.seek(since)
                return f.read()
        except FileNotFoundError:
            return b""

    def text(self, since=0):
        return self.data(since).decode("utf-8", "replace")

    def mark(self):
        return os.path.getsize(self.path) if os.path.exists(self.path) else 0

    def find(self, pattern, since=0):
        return first_match(pattern, self.data(since))

    def count(self, pattern, since=0):
        return sum(1 for line in self.text(since).splitlines() if re.search(pattern, line))

    def wait_for(self, pattern, timeout, since=0):
        def look():  # Each poll reads only the new lines, because a debug log soon has thousands.
            nonlocal since
            data = self.data(since)
            found = first_match(pattern, data)
            since += data.rfind(b"\n") + 1
            return found
        return wait_until(look, timeout, f"/{pattern}/ in {os.path.basename(self.path)}")

    def tail(self, lines=40):
        kept = [line for line in self.text().splitlines() if "agent.ipc: Accepted client" not in line]
        return "\n".join("    " + line[:400] for line in kept[-lines:])


class Program:
    """A child process whose stdout and stderr both go to one log file."""

    def __init__(self, scene, name, argv, env=None, folder=None):
        if env is not None:  # Keep the sanitizers' options, which set the report's path and make errors fatal.
            env = {**{k: v for k, v in os.environ.items() if k in ("ASAN_OPTIONS", "UBSAN_OPTIONS")}, **env}
        self.name, self.argv = name, [str(word) for word in argv]
        self.log = Log(scene.path(f"{name}.log"))
        self._out = open(self.log.path, "ab")
        self.process = subprocess.Popen(self.argv, stdin=subprocess.DEVNULL, stdout=self._out, stderr=self._out,
                                        env=env, cwd=folder or scene.dir, preexec_fn=die_with_parent,
                                        start_new_session=True)
        self.pid = self.process.pid
        self.started = time.monotonic()

    def running(self):
        return self.process.poll() is None

    def signal(self, number):
        if not self.running():
            return
        if number == signal.SIGSTOP:
            freeze(self.pid)
        else:
            os.kill(self.pid, number)

    def kill(self):
        """Sends SIGKILL and waits for the process to exit."""
        self.signal(signal.SIGKILL)
        self.process.wait(10)

    def wait(self, timeout):
        """Waits for the process and returns its exit status, or 128 + N if signal N killed it."""
        try:
            status = self.process.wait(timeout)
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} still runs after {timeout:g} s") from None
        return status if status >= 0 else 128 - status

    def stop(self, timeout):
        self.signal(signal.SIGTERM)
        return self.wait(timeout)
