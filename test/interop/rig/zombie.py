"""Keeps a process as a zombie after its exit, so that its parent does not notice the exit yet.

This widens a gap that is usually only microseconds long. It works because Linux reports the exit of a traced process to
its tracer first, and to its parent only after the tracer has collected the status."""
import contextlib
import ctypes
import os

from rig import need_capabilities, wait_until

_PTRACE_CONT, _PTRACE_SEIZE = 7, 0x4206
_ptrace = ctypes.CDLL(None).ptrace
_ptrace.argtypes, _ptrace.restype = [ctypes.c_long] * 4, ctypes.c_long


@contextlib.contextmanager
def as_zombie(pid, end_it):
    """Calls `end_it`, which must make the process exit, and then keeps the zombie during the `with` block."""
    def has_exited():
        event = os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        if event and event.si_code == os.CLD_TRAPPED:  # A traced process pauses at each signal, until we pass it on.
            _ptrace(_PTRACE_CONT, pid, 0, event.si_status if event.si_status <= 0xff else 0)
            return False
        return event is not None

    need_capabilities("sys_ptrace")
    # The call fails while stall.py traces the process.
    wait_until(lambda: _ptrace(_PTRACE_SEIZE, pid, 0, 0) == 0, 10, f"permission to trace process {pid}")
    end_it()
    wait_until(has_exited, 20, f"the exit of process {pid}")
    try:
        yield
    finally:
        os.waitpid(pid, 0)
