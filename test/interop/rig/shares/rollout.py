"""Runs `shoal rollout -o json` in the background and reads the events that it prints."""
import itertools
import json
import subprocess

from rig import Log, check, wait_until


class Rollout:
    _numbers = itertools.count(1)

    def __init__(self, scene, backend, argv):
        name = scene.path(f"rollout-{backend}-{next(self._numbers)}")
        self._out, self.stderr = Log(f"{name}.log"), Log(f"{name}-stderr.log")
        with open(self._out.path, "wb") as out, open(self.stderr.path, "wb") as errors:
            self.process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=out, stderr=errors, cwd=scene.dir)

    def __str__(self):
        return f"exit code {self.process.poll()}, {self.events()[-1:]}, {self.stderr.text()[-500:]!r}"

    def events(self, kind=None):
        events = map(json.loads, self._out.text().split("\n")[:-1])
        return [event for event in events if kind in (None, event["event"])]

    def notes(self):
        return "\n".join(event["message"] for event in self.events("note"))

    def wait_watching(self, percent):
        """Waits until the rollout sends `percent` of the traffic to the new version and has counted requests to it."""
        def is_watching():
            check(self.process.poll() is None, f"it has ended before {percent}% was watched: {self}")
            return any(event["share"] == 100 * percent and event["new_requests"] for event in self.events("progress"))
        wait_until(is_watching, 60, f"the step of {percent}%", every=0.2)
        return self

    def check_ends(self, code, result, serving=None):
        """Waits for the rollout to exit, checks its outcome, and returns its "end" event."""
        wait_until(lambda: self.process.poll() is not None, 120, "the end of the rollout", every=0.2)
        end = (self.events("end") or [{}])[0]
        check((self.process.returncode, end.get("result")) == (code, result), f"not {result}: {self}")
        check(serving is None or end.get("serving") == [f"version={serving}"], f"{serving} is not named: {self}")
        return end
