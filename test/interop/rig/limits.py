"""Defines the timeouts of shoal that tests depend on."""

# When a backend has no server, shoal's HAProxy script (packaging/hold.lua) normally makes a request wait up to this
# long for one.
HOLD_SECONDS = 5
# With these settings, every timeout in a task's shutdown is longer than any test waits. A shutdown that relies on a
# timeout therefore fails the test.
ENDLESS_STOP = {"task": {"stop_timeout": "1h", "drain_timeout": None}}


def platform_limit(budget):
    """Returns the task.stop_timeout, in seconds, that leaves shoal `budget` seconds to stop.

    That setting tells shoal how long its platform, such as Docker, waits between SIGTERM and SIGKILL. shoal aims to
    exit 2 s before the SIGKILL."""
    return budget + 2
