"""Provides helpers that take benchmark measurements and format them for Markdown tables."""
import os
import statistics
import time


def cpu_ms(pid):
    """Returns the CPU time of all threads of a process in milliseconds, from the scheduler's nanosecond counters."""
    total = 0.0
    for thread in os.listdir(f"/proc/{pid}/task"):
        with open(f"/proc/{pid}/task/{thread}/schedstat", encoding="ascii") as f:
            total += int(f.read().split()[0]) / 1e6
    return total


def rounds(most, seconds):
    """Yields the numbers of range(most), one for each benchmark round, but stops early once `seconds` have passed."""
    end = time.monotonic() + seconds
    for number in range(most):
        if number and time.monotonic() > end:
            return
        yield number


def span(seconds):
    """Formats a duration. For example, 0.0012 becomes "1.2 ms"."""
    if seconds < 0.00995:
        return f"{seconds * 1000:.2g} ms"
    if seconds < 0.9995:
        return f"{seconds * 1000:.0f} ms"
    return f"{seconds:.1f} s"


def ratio(values, beside):
    """Formats the median of `values` divided by that of the baseline `beside`, as a suffix such as ", 3 ×".

    Returns "" if there is no baseline, or if `values` is the baseline itself."""
    if not beside or beside == values:
        return ""
    factor = statistics.median(values) / statistics.median(beside)
    return f", {factor:,.0f} ×" if factor >= 10 else f", {factor:.2g} ×"


def times(values, beside=None):
    """Formats durations as their median, its ratio to the baseline `beside`, the sample size and the maximum.

    None marks a failed round, which is left out."""
    if not values:
        return "–"
    values, beside = ([value for value in some or [] if value is not None] for some in (values, beside))
    if not values:
        return "failed"
    worst = f" ({len(values)}; at most {span(max(values))})" if len(values) > 1 else ""
    return span(statistics.median(values)) + ratio(values, beside) + worst


def counts(values):
    """Formats integers as their median, the sample size and the maximum. None marks a failed round."""
    values = [value for value in values if value is not None]
    if not values:
        return "failed"
    return f"{statistics.median_high(values):,}" + (f" ({len(values)}; at most {max(values):,})" if values[1:] else "")


def table(head, rows):
    lines = [head, ["---"] * len(head), *rows]
    return "\n".join("| " + " | ".join(map(str, cells)) + " |" for cells in lines)
