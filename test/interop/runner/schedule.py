"""Runs jobs concurrently, and starts more of them as long as the CPUs have spare capacity.

A fixed number of jobs would not work well, because most tests wait for timers while a few keep a CPU busy."""
import os
import threading
import time

PROCESSORS = os.sched_getaffinity(0)
JOBS_MIN = 2
JOBS_MAX = min(8 * len(PROCESSORS), 32)
BUSY_MAX = 0.7  # No extra job starts above this CPU utilization, which leaves room for bursts of the running jobs.
SAMPLE_SECONDS = 0.2


def ticks():
    """Returns the (spare, total) ticks of our CPUs since boot. Low-priority work, such as a build, counts as spare."""
    spare = total = 0
    names = {f"cpu{number}" for number in PROCESSORS}
    with open("/proc/stat", encoding="ascii") as f:
        for name, *columns in map(str.split, f):
            if name in names:
                user, nice, system, idle, iowait, irq, softirq, steal = map(int, columns[:8])
                spare += nice + idle + iowait
                total += user + nice + system + idle + iowait + irq + softirq + steal
    return spare, total


def sample_busy_share():
    spare, total = ticks()
    time.sleep(SAMPLE_SECONDS)
    spare_now, total_now = ticks()
    return 1 - (spare_now - spare) / max(total_now - total, 1)


def side_by_side(work, items, jobs_max=JOBS_MAX):
    """Calls `work` for each item in its own thread, starting them in order, and waits for all of them."""
    threads, busy = [], 0.0
    for item in items:
        while (running := sum(thread.is_alive() for thread in threads)) >= min(JOBS_MIN, jobs_max):
            busy = (busy + sample_busy_share()) / 2
            if running < jobs_max and busy < BUSY_MAX:
                break
        threads.append(threading.Thread(target=work, args=(item,)))
        threads[-1].start()
    for thread in threads:
        thread.join()
