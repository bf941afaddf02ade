#!/usr/bin/python3
"""Runs a command and pauses its threads and those of its descendants at random, as a busy machine does.

    test/interop/stall.py test/interop/run.py --repeat 10 WORD

Rare races show much sooner. The pauses are made with ptrace, so a parent does not see its child stop. Three failures
are this tool's own: LeakSanitizer cannot run, a core dump may be cut short, and a new HAProxy may get EINTR while it
takes the sockets over.
"""
import argparse
import contextlib
import ctypes
import os
import random
import signal
import subprocess
import sys
import time

from rig import children_of

PTRACE_DETACH, PTRACE_SYSCALL, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 24, 0x4206, 0x4207
PTRACE_O_TRACESYSGOOD = 1
WAIT_ALL_THREADS = 0x40000000
TICK_SECONDS, SCAN_SECONDS = 0.005, 0.1
CALLS_MAX = 20
ptrace = ctypes.CDLL(None).ptrace
ptrace.argtypes = [ctypes.c_long] * 4


def threads_below(pid):
    found = []
    for child in children_of(pid):
        with contextlib.suppress(OSError):
            found += map(int, os.listdir(f"/proc/{child}/task"))
        found += threads_below(child)
    return found


def reads_unix_socket(thread):
    """A pause ends such a read with EINTR if it has a timeout, which no busy machine does. `haproxy -x` gives up."""
    with contextlib.suppress(OSError), open(f"/proc/{thread}/wchan", encoding="ascii") as f:
        return f.read().startswith("unix_stream")
    return False


class Pauses:
    """A chosen thread is followed for a few system calls first: the gaps between those are where races lie."""

    def __init__(self, seconds_max):
        self._seconds_max = seconds_max
        self._steps_left, self._paused_until = {}, {}

    def _follows_process_of(self, thread):
        """One thread of a process at a time. An exec waits until we have reaped the traced ones, and PTRACE_SEIZE
        waits for the exec: a deadlock."""
        try:
            threads = map(int, os.listdir(f"/proc/{thread}/task"))
        except OSError:
            return True
        return any(each in self._steps_left or each in self._paused_until for each in threads)

    def choose(self, thread):
        if self._follows_process_of(thread) or reads_unix_socket(thread):
            return
        if ptrace(PTRACE_SEIZE, thread, 0, PTRACE_O_TRACESYSGOOD) == 0:
            ptrace(PTRACE_INTERRUPT, thread, 0, 0)
            self._steps_left[thread] = 2 * random.randrange(CALLS_MAX)  # It stops before and after each.

    def on_status(self, thread, status):
        steps = self._steps_left.pop(thread, 0)
        if not os.WIFSTOPPED(status):
            self._paused_until.pop(thread, None)
        elif os.WSTOPSIG(status) & 0x7f != signal.SIGTRAP:
            is_job_control = status >> 16 != 0
            ptrace(PTRACE_DETACH, thread, 0, 0 if is_job_control else os.WSTOPSIG(status))
        elif steps > 0:
            self._steps_left[thread] = steps - 1
            ptrace(PTRACE_SYSCALL, thread, 0, 0)
        else:
            self._paused_until[thread] = time.monotonic() + random.uniform(0, self._seconds_max)

    def resume_due(self, now):
        for thread in [thread for thread, until in self._paused_until.items() if until <= now]:
            if ptrace(PTRACE_DETACH, thread, 0, 0) == 0 or not os.path.exists(f"/proc/{thread}"):
                del self._paused_until[thread]


def run(command, pauses, rate):
    process = subprocess.Popen(command)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
    choose_at = 0
    while True:
        while (found := os.waitpid(-1, WAIT_ALL_THREADS | os.WNOHANG))[0]:
            if found[0] == process.pid:
                return os.waitstatus_to_exitcode(found[1])
            pauses.on_status(*found)
        now = time.monotonic()
        pauses.resume_due(now)
        if now >= choose_at:
            choose_at = now + SCAN_SECONDS
            for thread in threads_below(process.pid):
                if random.random() < rate * SCAN_SECONDS:
                    pauses.choose(thread)
        signal.sigtimedwait([signal.SIGCHLD], TICK_SECONDS)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--max-ms", type=float, default=80, help="the longest pause (default: 80)")
    parser.add_argument("--rate", type=float, default=4, help="pauses a second of each thread (default: 4)")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if not options.command:
        parser.error("no command")
    return run(options.command, Pauses(options.max_ms / 1000), options.rate)


if __name__ == "__main__":
    sys.exit(main())
