"""Waits for a line in a log file. It uses inotify, because polling would take CPU time from the measured programs."""
import ctypes
import os
import select
import time

from rig import Failure

LIBC = ctypes.CDLL(None, use_errno=True)
IN_MODIFY = 0x2


def seen_at(log, pattern, limit):
    """Waits up to `limit` seconds for a line that matches `pattern`, and returns the monotonic time when it is seen."""
    end = time.monotonic() + limit
    told = LIBC.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
    try:
        if told < 0 or LIBC.inotify_add_watch(told, os.fsencode(log.path), IN_MODIFY) < 0:
            raise OSError(ctypes.get_errno(), f"inotify does not watch {log.path}")
        while not log.find(pattern):
            if not select.select([told], [], [], max(0, end - time.monotonic()))[0]:
                raise Failure(f"waited {limit:g} s in vain for: /{pattern}/ in {os.path.basename(log.path)}")
            os.read(told, 65536)
        return time.monotonic()
    finally:
        if told >= 0:
            os.close(told)
