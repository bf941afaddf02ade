"""What a test is, and how it checks and waits."""
import time


class Failure(Exception):
    """What the test saw was not what it must see."""


class TimedOut(Failure):
    """What the test waited for did not happen in time."""


class Skip(Exception):
    """The test cannot run here. It counts as skipped, never as passed."""


def check(condition, message):
    if not condition:
        raise Failure(message)


def wait_until(question, timeout, what, every=None):
    """Asks until the answer is true (and gives it back) or the time is up (and fails, naming `what`). Without
    `every` it asks each 10 ms at first, and less often in a long wait, which it prolongs by 2 % at most."""
    begun = time.monotonic()
    while True:
        answer = question()
        if answer:
            return answer
        waited = time.monotonic() - begun
        if waited >= timeout:
            raise TimedOut(f"waited {timeout:g} s in vain for: {what}")
        time.sleep(min(max(0.01, waited / 50), 0.05) if every is None else every)


def hold_true(question, seconds, what, every=0.02):
    """Fails as soon as the answer is false within so many seconds."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        check(question(), f"did not stay true for {seconds:g} s: {what}")
        time.sleep(every)


def test(seconds=60, alone=False, agents_may_say=None, also_encrypted=False, home=None, needs_released=False):
    """Marks a test: its time limit; whether it must run with nothing beside it (only if it measures);
    what, as a regular expression, it makes stock agents call an error; whether it runs once more with encrypted gossip,
    under its name and `_encrypted`; its suite, if not that of its file (runner/suites.py); whether it starts a released
    program."""
    def mark(function):
        function.shoal_test = {"seconds": seconds, "alone": alone, "agents_may_say": agents_may_say,
                               "also_encrypted": also_encrypted, "home": home, "needs_released": needs_released}
        return function
    return mark
