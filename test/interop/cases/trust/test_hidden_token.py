"""Tests that a task hides its token from a worker of the same user, and that hiding it breaks no reload."""
import json
import os
import pathlib
import subprocess

from rig import PYTHON, check, own_run_directory, test, wait_until
from rig.trust.cluster import APP, TokenProxy, token_task

# Before it serves, this worker prints what /proc shows it of its task, and which processes show a token.
CURIOUS = """
import glob, http.server, json, os, signal
def attempt(action, path):
    try:
        return [action(path)]
    except OSError:
        return []
task = f"/proc/{os.getppid()}"
seen = [name for name in ("environ", "mem") if attempt(open, f"{task}/{name}")]
seen += ["fd"] * len(attempt(os.readlink, f"{task}/fd/1"))
tokens = [path for path in glob.glob("/proc/[0-9]*/environ")
          if any(os.environb[b"TAIL"][::-1] in text for text in attempt(lambda p: open(p, "rb").read(), path))]
signal.signal(signal.SIGHUP, lambda *_: None)
print("looked", json.dumps({"seen": seen, "tokens": tokens}), flush=True)
server = http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), http.server.BaseHTTPRequestHandler)
server.serve_forever()
"""
NOTHING = {"seen": [], "tokens": []}


def curious_task(scene, name, token, more=None):
    # The worker looks for the end of this test's token. It gets that text reversed, so that it does not find itself.
    script = pathlib.Path(scene.path("curious.py"))
    script.write_text(CURIOUS, encoding="utf-8")
    script.chmod(0o644)
    worker = {"command": [PYTHON, str(script)], "socket": "reserve-close"}
    task = token_task(scene, name, token, {"worker": worker, **(more or {})}, start=False).run_as()
    task.env = {**(task.env or {}), "TAIL": token.text[-40:][::-1] if token else "none"}
    return task.start()


def looks(task, count):
    def printed():
        return [json.loads(line[7:]) for line in task.log.text().splitlines() if line.startswith("looked ")]
    wait_until(lambda: len(printed()) >= count, 30, f"worker {count} of {task.name}")
    return printed()


def reload(task):
    """Runs the unit's reload command as systemd does, with the task's user and variables."""
    return subprocess.run([*task.inside, task.binary, "renew", "--reload", str(task.pid)], timeout=60, check=False,
                          env={"PATH": os.defpath, **task.env}, capture_output=True, text=True)


@test(seconds=120)
def test_a_worker_cannot_read_the_token_of_its_task_or_of_the_reload_command(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {APP}")
    for name, socket in (("default", None), ("file", scene.path("own.sock")), ("abstract", f"@own-{os.getpid()}")):
        task = curious_task(scene, name, token, {"control": {"socket": socket}})
        check(looks(task, 1) == [NOTHING], f"the worker of {name} sees {looks(task, 1)}")
        proxy.wait_rotation(APP, name)
        # The command waits for the new worker, so it is running while that worker looks.
        done = reload(task)
        check(done.returncode == 0, f"the reload of {name}: {done.stdout}{done.stderr}")
        check(looks(task, 2) == [NOTHING] * 2, f"the new worker of {name} sees {looks(task, 2)}")
        check(task.stop(20) == 0, f"{name} did not stop with 0")


@test()
def test_a_task_that_hides_its_token_and_has_no_control_socket_is_reloaded_by_a_signal(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    task = curious_task(scene, "web", proxy.token(f"--route {APP}"), {"control": {"socket": "off"}})
    proxy.wait_rotation(APP, "web")
    done = reload(task)
    check(done.returncode == 0 and "got SIGHUP" in done.stderr, f"the reload: {done.stdout}{done.stderr}")


@test()
def test_a_task_without_a_token_is_not_hidden_from_its_user(scene):
    """Such a task can still be debugged, and dump core."""
    task = curious_task(scene, "web", None, {"gossip": scene.gossip(), "node": {"name": "web", "local": True}})
    check({"environ", "fd"} <= set(looks(task, 1)[0]["seen"]), f"the worker sees {looks(task, 1)}")
