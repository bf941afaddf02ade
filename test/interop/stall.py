#!/usr/bin/python3
"""Runs a command and pauses its threads and those of its descendants at random, as a busy machine does.

    test/interop/stall.py test/interop/run.py --repeat 10 WORD

A race that shows once in a thousand runs then shows in a few. The pauses are made with ptrace, so a parent does not see
its child stop. LeakSanitizer needs ptrace itself: do not use this with the sanitized build.
"""
import argparse
import contextlib
import ctypes
import os
import random
import subprocess
import sys
import time

from harness import children_of

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_ALL_THREADS = 0x40000000
STEP_SECONDS, SCAN_SECONDS = 0.005, 0.1
ptrace = ctypes.CDLL(None).ptrace
ptrace.argtypes = [ctypes.c_long] * 4


def threads_below(pid):
    found = []
    for child in children_of(pid):
        with contextlib.suppress(OSError):
            found += map(int, os.listdir(f"/proc/{child}/task"))
        found += threads_below(child)
    return found


def pause(thread):
    if ptrace(PTRACE_SEIZE, thread, 0, 0) != 0:
        return False
    ptrace(PTRACE_INTERRUPT, thread, 0, 0)
    return True


def resume(thread):
    """False if it has to be tried again: only a thread that has stopped can be released."""
    try:
        found, status = os.waitpid(thread, WAIT_ALL_THREADS | os.WNOHANG)
    except ChildProcessError:
        return True
    if not found or not os.WIFSTOPPED(status):
        return bool(found)
    stopped_for_signal = status >> 16 == 0
    return ptrace(PTRACE_DETACH, thread, 0, os.WSTOPSIG(status) if stopped_for_signal else 0) == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--max-ms", type=float, default=80, help="the longest pause (default: 80)")
    parser.add_argument("--rate", type=float, default=4, help="pauses a second of each thread (default: 4)")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if not options.command:
        parser.error("no command")
    process = subprocess.Popen(options.command)
    paused, threads, scan_at = {}, [], 0
    while process.poll() is None:
        now = time.monotonic()
        if now >= scan_at:
            threads, scan_at = threads_below(process.pid), now + SCAN_SECONDS
        paused = {thread: until for thread, until in paused.items() if until > now or not resume(thread)}
        for thread in threads:
            if random.random() < options.rate * STEP_SECONDS and thread not in paused and pause(thread):
                paused[thread] = now + random.uniform(0, options.max_ms / 1000)
        time.sleep(STEP_SECONDS)
    return process.returncode


if __name__ == "__main__":
    sys.exit(main())
