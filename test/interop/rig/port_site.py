"""Runs tasks whose workers open ports in a given order, and shows which port HAProxy has for each."""
import contextlib
import os

from rig import PROGRAMS, PYTHON, check, http_get, wait_until

PORT_WORKER = os.path.join(PROGRAMS, "port_worker.py")


class Site:
    def __init__(self, scene, of_sidecar=None):
        self.scene, self.haproxy = scene, scene.haproxy()
        self.sidecar = scene.sidecar(self.haproxy, more=of_sidecar)

    def task(self, name, *steps, task=None, inherited=None, **worker):
        more = {"worker": {"command": [PYTHON, PORT_WORKER, *steps], **worker}, "task": task or {}}
        return self.scene.task(self.sidecar, name, env=inherited, more=more)

    def port(self, name):
        return next((row.port for row in self.haproxy.servers() if row.belongs_to(name) and row.in_rotation), None)

    def answer(self, name):
        """Sends a GET to the port that HAProxy has for task `name`. Returns the response body, or None on failure."""
        port = self.port(name)
        with contextlib.suppress(OSError, ValueError, IndexError):
            return port and http_get(port)[2]
        return None

    def expect(self, name, word="app", after=None):
        """Waits for a response body that differs from `after`, checks that it begins with `word`, and returns it."""
        answer = wait_until(lambda: (got := self.answer(name)) != after and got, 40, f"an answer of {name}", every=0.1)
        check(answer.split()[0] == word, f"{name} answers {answer!r}")
        return answer


def starts_of(task):
    return task.log.text().count('"event":"worker started"')
