#!/usr/bin/python3
"""Runs a command and pauses the threads of its descendants at random, as a busy machine would.

    test/interop/stall.py test/interop/run.py --repeat 10 WORD

This exposes rare races much sooner. The pauses use ptrace, so a parent does not see its child stop. The last line of
output reports the number of pauses and their worst overrun. If this script may not use real-time priority, pauses can
far exceed --max-ms on a busy machine.

LeakSanitizer is turned off, because it needs ptrace itself. On architectures other than x86-64, a pause can make
`haproxy -x` fail."""
import argparse
import contextlib
import ctypes
import errno
import os
import random
import resource
import signal
import subprocess
import sys
import time

PTRACE_PEEKUSER, PTRACE_POKEUSER = 3, 6
PTRACE_DETACH, PTRACE_SYSCALL, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 24, 0x4206, 0x4207
PTRACE_O_TRACESYSGOOD = 1
WAIT_ALL_THREADS = 0x40000000
TICK_SECONDS, SCAN_SECONDS = 0.005, 0.1
CALLS_MAX = 20
# These programs are never paused. Their races are not shoal's, and runc changes its threads and namespaces in ways that
# can block a tracer.
PLATFORM_TOOLS = (b"apt", b"buildah", b"conmon", b"docker", b"dpkg", b"podman", b"runc", b"storage-")
NO_LEAK_CHECK = "detect_leaks=0"
ASAN_PAGES_MIN = (16 << 40) // resource.getpagesize()  # AddressSanitizer is recognised by the 20 TiB that it maps.
ptrace = ctypes.CDLL(None).ptrace
ptrace.argtypes, ptrace.restype = [ctypes.c_long] * 4, ctypes.c_long


def proc_file(pid, name):
    with open(f"/proc/{pid}/{name}", "rb", buffering=0) as f:
        return f.read()


class Descendants:
    """Finds the descendants of a process by reading each process's parent once and caching the result.

    Walking down the process tree instead would read one /proc file per thread in every scan."""

    def __init__(self, root):
        self._root, self._known = root, {}

    def _has(self, pid):
        if pid not in self._known:
            try:
                parent = int(proc_file(pid, "stat").rpartition(b")")[2].split()[1])
            except OSError:
                return False
            self._known[pid] = parent == self._root or self._has(parent)
        return self._known[pid]

    def now(self):
        pids = [int(name) for name in os.listdir("/proc") if name.isdigit()]
        self._known = {pid: self._known[pid] for pid in pids if pid in self._known}
        return list(filter(self._has, pids))


def is_spared(pid):
    """Returns True if the process must not be paused, because ptrace would do more to it than delay it."""
    if proc_file(pid, "comm").startswith(PLATFORM_TOOLS):
        return True
    if os.getpriority(os.PRIO_PROCESS, pid) > os.getpriority(os.PRIO_PROCESS, 0):
        # A process with a lower priority is a background build, which can take long to finish an exec. PTRACE_SEIZE
        # blocks until then, and meanwhile this script could not resume any paused thread.
        return True
    with contextlib.suppress(PermissionError):
        if resource.prlimit(pid, resource.RLIMIT_CORE)[0] not in (0, resource.getrlimit(resource.RLIMIT_CORE)[0]):
            return True  # The process has enabled core dumps, and tracing could truncate a dump.
    is_sanitized = int(proc_file(pid, "statm").split()[0]) > ASAN_PAGES_MIN
    return is_sanitized and NO_LEAK_CHECK.encode() not in proc_file(pid, "environ")


def undo_interruption(thread):
    """Makes the kernel restart a recvmsg that PTRACE_INTERRUPT has interrupted, unless a signal handler runs.

    Otherwise a recvmsg with a timeout fails with EINTR, and `haproxy -x` gives up."""
    rax, orig_rax, recvmsg, erestartnohand = 80, 120, 47, 514
    if (os.uname().machine == "x86_64" and ptrace(PTRACE_PEEKUSER, thread, orig_rax, 0) == recvmsg
            and ptrace(PTRACE_PEEKUSER, thread, rax, 0) == -errno.EINTR):
        ptrace(PTRACE_POKEUSER, thread, rax, -erestartnohand)


class Pauses:
    """Steps each chosen thread through a random number of system calls, and then pauses it.

    The pause thus falls between two consecutive calls, which is where races occur."""

    def __init__(self, seconds_max):
        self._seconds_max = seconds_max
        self._steps_left, self._paused_until = {}, {}
        self._pause_left, self._stepped_at = {}, {}
        self.count, self.overrun_max = 0, 0.0

    def choose_in(self, pid, chance):
        """Picks a thread of the process to pause, giving each thread the probability `chance`.

        Only one thread per process is traced at a time, to avoid a deadlock. An exec waits until we have reaped the
        traced threads, while our PTRACE_SEIZE of another thread would wait for that exec."""
        if self._follows(pid):
            return
        with contextlib.suppress(OSError):
            threads = list(map(int, os.listdir(f"/proc/{pid}/task")))
            chosen = next((thread for thread in threads if random.random() < chance), None)
            if chosen and not any(map(self._follows, threads)) and not is_spared(pid):
                self._follow(chosen)

    def _follows(self, thread):
        return thread in self._steps_left or thread in self._paused_until

    def _follow(self, thread):
        if ptrace(PTRACE_SEIZE, thread, 0, PTRACE_O_TRACESYSGOOD) == 0:
            ptrace(PTRACE_INTERRUPT, thread, 0, 0)
            self._steps_left[thread] = 2 * random.randrange(CALLS_MAX)  # A thread stops twice per system call.
            self._pause_left[thread] = random.uniform(0, self._seconds_max)

    def on_status(self, thread, status):
        steps = self._steps_left.pop(thread, 0)
        if status >> 16 != 0:
            undo_interruption(thread)
        if not os.WIFSTOPPED(status):
            self._paused_until.pop(thread, None)
        elif os.WSTOPSIG(status) & 0x7f != signal.SIGTRAP:
            is_job_control = status >> 16 != 0
            ptrace(PTRACE_DETACH, thread, 0, 0 if is_job_control else os.WSTOPSIG(status))
        elif steps > 0:
            self._step(thread, steps)
        else:
            self._paused_until[thread] = time.monotonic() + max(self._pause_left.pop(thread, 0), 0)

    def _step(self, thread, steps):
        """Resumes the thread until it next enters or leaves a system call.

        Stepping already delays the thread, which must wait for a CPU after each stop, so that delay is deducted from
        its planned pause. The step through a call cannot be timed, because the call itself may block. Therefore the
        step from one call to the next is timed and counted twice."""
        now, is_before_call = time.monotonic(), steps % 2 == 1
        if is_before_call:
            self._pause_left[thread] -= 2 * (now - self._stepped_at[thread])
        self._steps_left[thread] = 0 if self._pause_left[thread] < 0 else steps - 1
        self._stepped_at[thread] = now
        ptrace(PTRACE_SYSCALL, thread, 0, 0)

    def resume_due(self):
        now = time.monotonic()
        for thread in [thread for thread, until in self._paused_until.items() if until <= now]:
            if ptrace(PTRACE_DETACH, thread, 0, 0) == 0:
                self.count += 1
                self.overrun_max = max(self.overrun_max, now - self._paused_until.pop(thread))
            elif not os.path.exists(f"/proc/{thread}"):
                del self._paused_until[thread]


def run(command, pauses, rate):
    process = subprocess.Popen(command, env={**os.environ, "LSAN_OPTIONS": NO_LEAK_CHECK})
    descendants = Descendants(process.pid)
    # Use real-time priority. A traced thread waits for us twice per system call, so our scheduling delays add up.
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
    choose_at = 0
    while True:
        while (found := os.waitpid(-1, WAIT_ALL_THREADS | os.WNOHANG))[0]:
            if found[0] == process.pid:
                return os.waitstatus_to_exitcode(found[1])
            pauses.on_status(*found)
            pauses.resume_due()
        pauses.resume_due()
        if time.monotonic() >= choose_at:
            for pid in descendants.now():
                pauses.choose_in(pid, rate * SCAN_SECONDS)
            choose_at = time.monotonic() + SCAN_SECONDS
        signal.sigtimedwait([signal.SIGCHLD], TICK_SECONDS)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--max-ms", type=float, default=80, help="the longest pause (default: 80)")
    parser.add_argument("--rate", type=float, default=4, help="pauses a second of each thread (default: 4)")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if not options.command:
        parser.error("no command")
    pauses = Pauses(options.max_ms / 1000)
    status = run(options.command, pauses, options.rate)
    print(f"stall.py: {pauses.count} pauses, at most {pauses.overrun_max * 1000:.0f} ms longer than drawn; "
          f"CPU {time.process_time():.1f} s", file=sys.stderr)
    return status


if __name__ == "__main__":
    sys.exit(main())
