"""Defines the timeouts of shoal that tests depend on."""

# When a backend has no server, packaging/hold.lua makes a request wait up to this long for one.
HOLD_SECONDS = 5
# With these settings, every timeout in a task's shutdown is longer than any test waits. A shutdown that relies on a
# timeout therefore fails the test.
ENDLESS_STOP = {"task": {"stop_timeout": "1h", "drain_timeout": None}}


def platform_limit(budget):
    """Returns the task.stop_timeout, in seconds, that leaves shoal `budget` seconds to stop.

    That setting is the platform's delay between SIGTERM and SIGKILL, of which shoal keeps 2 s in reserve."""
    return budget + 2
