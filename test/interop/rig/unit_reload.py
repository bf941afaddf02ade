"""Reloads a task in the way of systemd, after changes to its settings file and to its unit's variables."""
import pathlib
import subprocess

from rig import SHOAL, merged, toml_text, wait_until
from rig.cli.commands import end
from rig.releases import status_of

PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
INVOCATION = {"INVOCATION_ID": "0123456789abcdef"}


def rewrite(shoal, more=None):
    """Writes shoal's first settings, with `more` merged in, to its file."""
    pathlib.Path(shoal.config).write_text(toml_text(merged(shoal.settings, more)), encoding="utf-8")


def begin_reload(task, **variables):
    """Starts the unit's ExecReload, whose variables are those of the task's start, changed by `variables`. The value
    None removes a variable."""
    unit = {"PATH": PATH, **(task.env or {}), "MAINPID": str(task.pid), **variables}
    return subprocess.Popen([SHOAL, "renew", "--reload", str(task.pid)], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                            text=True, env={name: value for name, value in unit.items() if value is not None})


def reload_unit(task, code=0, says=(), **variables):
    return end(begin_reload(task, **variables), code, says)


def serving_pid(task):
    def only_worker():
        workers = status_of(task)["workers"]
        return [worker["state"] for worker in workers] == ["serving"] and workers[0]["pid"]
    return wait_until(only_worker, 30, f"a single worker of {task.name}")


def variables_of_worker(task):
    text = pathlib.Path(f"/proc/{serving_pid(task)}/environ").read_text(encoding="utf-8")
    return dict(variable.split("=", 1) for variable in text.split("\0") if variable)
