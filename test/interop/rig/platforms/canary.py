"""Runs a deployment script from packaging/canary, and checks which versions serve the clients meanwhile."""
import itertools
import os
import time

from rig import POOL, ROOT, SHOAL, check, wait_until

QUICK = ("--steps", "25,100", "--hold", "3s", "--min-requests", "20")
UNDECIDED = ("--steps", "25,100", "--hold", "1s", "--timeout", "1s", "--min-requests", "100000")


class Recipe:
    """Runs the script `name` as `name BACKEND WORDS... VERSION FLAGS...`. Each worker must be named after its
    version."""

    def __init__(self, scene, traffic, name, words, tools, env):
        self._scene, self._traffic, self._numbers = scene, traffic, itertools.count(1)
        self._argv = [os.path.join(ROOT, "packaging", "canary", name), POOL, *words]
        self.env = {"PATH": f"{os.path.dirname(SHOAL)}:{tools}/bin:/usr/bin", **env}

    def start(self, version, *flags):
        return self._scene.run(f"recipe-{next(self._numbers):02}", [*self._argv, version, *flags], env=self.env)

    @staticmethod
    def check_exit(program, code):
        ended = program.wait(240)
        check(ended == code, f"{program.name} ended with {ended}, not {code}:\n{program.log.tail()}")

    def run(self, version, *flags, code=0):
        self.check_exit(self.start(version, *flags), code)

    def serving(self):
        """Returns the versions that respond to the next 40 or more requests."""
        since = time.monotonic()

        def workers():
            return [worker for sent, _, worker in self._traffic.answers if sent > since]
        wait_until(lambda: len(workers()) >= 40, 60, "40 answers", every=0.1)
        return set(workers())

    def check_serving(self, *versions):
        seen = self.serving()
        check(seen == set(versions), f"{seen} answer, not {versions}")
