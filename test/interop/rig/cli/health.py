"""Runs `shoal health` and captures its result."""
import subprocess
import time

from rig import Failure
from rig.cli.commands import asking


class Answer:
    def __init__(self, done, seconds):
        self.code, self.said, self.why, self.seconds = done.returncode, done.stdout, done.stderr, seconds

    def __repr__(self):
        return f"{self.code} {self.said!r} {self.why!r} after {self.seconds * 1000:.0f} ms"


def run_health(argv, env=None):
    begun = time.monotonic()
    done = subprocess.run(argv, capture_output=True, timeout=20, check=False, text=True,
                          env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", **(env or {})})
    return Answer(done, time.monotonic() - begun)


def health(shoal, *words):
    return run_health(asking(shoal, "health", *words))


def is_green(shoal, *words):
    return health(shoal, *words).code == 0


def complaint_of(shoal, *words):
    """Returns None if `shoal health` succeeds, and otherwise its error message."""
    try:
        shoal.command("health", *words)
    except Failure as failure:
        return str(failure)
    return None
