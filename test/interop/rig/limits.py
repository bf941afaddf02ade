"""shoal's own time limits, as tests need them."""

HOLD_SECONDS = 5  # Of packaging/hold.lua. A request that took less was not held to the end.
# Settings. A stop that waits for any share of this budget outlasts every wait of a test.
ENDLESS_STOP = {"task": {"stop_timeout": "1h", "drain_timeout": None}}


def platform_limit(budget):
    """Seconds from SIGTERM to the SIGKILL of a platform whose stop timeout gives shoal this budget."""
    return budget + 2
