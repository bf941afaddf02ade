"""Defines the `test` decorator, and the functions with which tests check and wait for conditions."""
import time


class Failure(Exception):
    """A check has failed."""


class TimedOut(Failure):
    """What the test waited for did not happen in time."""


class Skip(Exception):
    """The test cannot run here. It counts as skipped, never as passed."""


def check(condition, message):
    if not condition:
        raise Failure(message)


def wait_until(question, timeout, what, every=None):
    """Polls `question` until it returns a true value, and returns that value. Raises TimedOut, with `what` in the
    message, after `timeout` seconds.

    `every` is the polling interval. By default it is 2% of the time waited so far, but between 10 and 50 ms."""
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
    """Polls `question` for `seconds`, and fails as soon as it returns false."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        check(question(), f"did not stay true for {seconds:g} s: {what}")
        time.sleep(every)


def test(seconds=60, alone=False, agents_may_say=None, also_encrypted=False, home=None, needs_released=False):
    """Marks a function as a test.

    - `seconds` is the test's time limit.
    - `alone` keeps other tests from running at the same time. Use it only for tests that take measurements.
    - `agents_may_say` is a regular expression for the errors that stock serf agents may log during the test.
    - `also_encrypted` runs the test a second time with encrypted gossip, as NAME_encrypted.
    - `home` names the test's suite, if that differs from the suite of its file (see runner/suites.py).
    - `needs_released` means that the test starts the binary of an earlier release."""
    def mark(function):
        function.shoal_test = {"seconds": seconds, "alone": alone, "agents_may_say": agents_may_say,
                               "also_encrypted": also_encrypted, "home": home, "needs_released": needs_released}
        return function
    return mark
