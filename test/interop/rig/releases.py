"""Runs a task whose release is chosen by the symlink `current`, as on one server."""
import json
import os
import pathlib
import shutil
import signal

from rig import merged, wait_until

# A release's `migrate` notes where it has run, waits while the file `hold` exists, and then runs its own line.
MIGRATE = """#!/bin/sh
echo "$(basename "$(pwd -P)")" >>{folder}/runs
while [ -e {folder}/hold ]; do sleep 0.05; done
{line}
"""


class Releases:
    def __init__(self, site):
        self.site, self.folder = site, pathlib.Path(site.scene.path("web")).resolve()
        self.link, self.hold = self.folder / "current", self.folder / "hold"
        self.ship("v1")
        (self.folder / "runs").touch()

    def path(self, version):
        return self.folder / "releases" / version

    def ship(self, version, line="true", **plan):
        """Makes a release with a plan for probation_worker.py, and points `current` at it."""
        shutil.rmtree(self.path(version), ignore_errors=True)
        (self.path(version) / "app").mkdir(parents=True)
        for name in ("plan", "app/plan"):
            (self.path(version) / name).write_text(json.dumps({"version": version, **plan}), encoding="utf-8")
        (self.path(version) / "migrate").write_text(MIGRATE.format(folder=self.folder, line=line), encoding="utf-8")
        (self.path(version) / "migrate").chmod(0o755)
        self.link.unlink(missing_ok=True)
        self.link.symlink_to(f"releases/{version}")

    def task(self, plan="plan", name="a", **worker):
        """Returns a task that has not been started. A setting whose value is None is left out."""
        command = self.site.task(name).settings["worker"]["command"][:-1] + [str(plan)]
        worker = merged({"worker": {"command": command, "dir": str(self.link)}}, {"worker": worker})["worker"]
        return self.site.task(name, {"worker": {key: value for key, value in worker.items() if value is not None}})

    def serve(self, plan="plan", **worker):
        return self.site.proxy.wait_serving(self.task(plan, **worker).start())

    def runs(self):
        return (self.folder / "runs").read_text(encoding="utf-8").split()

    def await_runs(self, *versions):
        wait_until(lambda: self.runs() == list(versions), 20, f"runs of worker.before in {versions}")


def status_of(task):
    return json.loads(task.command("status", "-o", "json"))["task"]


def crash(task):
    """Kills the task's only worker, and waits for the next one."""
    def workers():
        return [row["pid"] for row in status_of(task)["workers"]]
    wait_until(lambda: len(workers()) == 1, 30, "a single worker")
    old, = workers()
    os.kill(old, signal.SIGKILL)
    wait_until(lambda: workers() not in ([], [old]), 20, "a restart")
