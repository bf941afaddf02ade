"""Tests workers that are started through a launcher, such as an init program, a shell, npm or supervisord.

`shoal task` must find the worker among its descendant processes, even in another process group or session."""
import json
import os
import shutil
import signal

from rig import PYTHON, WORKER, check, free_port, http_get, is_running, test, wait_until

SUPERVISORD = """[supervisord]
nodaemon = true
user = root
logfile = /dev/null
logfile_maxbytes = 0
pidfile = {dir}/{name}.pid
[program:server]
command = {command}
autorestart = false
"""


def serve(scene, name, *words):
    return [PYTHON, WORKER, "--name", name, "--log", scene.path(f"{name}.worker"), *map(str, words)]


def below(scene, launcher, name, *words):
    """Returns the command line that starts worker.py through `launcher`."""
    command = serve(scene, name, *words)
    text = " ".join(command)
    if launcher == "shell":
        return ["/bin/sh", "-c", f"{text}; echo ended"]
    if launcher == "session":
        return ["/bin/sh", "-c", f"dumb-init {text}; echo ended"]
    if launcher == "npm":
        folder = scene.path(f"{name}.npm")
        os.mkdir(folder)
        with open(os.path.join(folder, "package.json"), "w", encoding="ascii") as f:
            json.dump({"name": name, "version": "1.0.0", "scripts": {"start": text}}, f)
        return ["npm", "--prefix", folder, "start"]
    if launcher == "supervisord":
        with open(scene.path(f"{name}.conf"), "w", encoding="ascii") as f:
            f.write(SUPERVISORD.format(dir=scene.dir, name=name, command=text))
        return ["supervisord", "--configuration", scene.path(f"{name}.conf")]
    return [*launcher.split(), *command]


@test(seconds=60)
def test_a_worker_below_an_init_is_believed_and_renewed(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    tasks = {}
    for number, launcher in enumerate(("tini -s --", "dumb-init", "shell", "session")):
        for ready in ("notify", "auto"):
            name = f"{ready}{number}"
            tasks[name] = scene.task(proxy, name, more={
                "worker": {"command": below(scene, launcher, name, "--notify"), "ready": ready}})
    haproxy.wait_in_rotation(*tasks, timeout=20)
    first = {name: task.worker.pid for name, task in tasks.items()}
    for task in tasks.values():
        task.signal(signal.SIGHUP)
    for name, task in tasks.items():
        task.log.wait_for("renewal: the new generation serves", 15)
        wait_until(lambda pid=first[name]: not is_running(pid), 10, f"{name}: the old generation's end")
    haproxy.wait_in_rotation(*tasks)
    for task in tasks.values():
        task.signal(signal.SIGTERM)
    check([task.wait(20) for task in tasks.values()] == [0] * len(tasks), "not 0")


@test(seconds=90)
def test_a_launcher_that_closes_the_socket_is_named_and_works_with_a_port(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    launchers = ["npm", "supervisord"]
    check(all(shutil.which(name) for name in launchers), f"one of {launchers} is not installed")
    for launcher in launchers:
        port = free_port()
        stray = scene.task(proxy, f"{launcher}-stray", more={"worker": {
            "socket": "pass",
            "command": below(scene, launcher, f"{launcher}-stray", "--listen-elsewhere", port, "--notify")}})
        scene.task(proxy, launcher, more={
            "worker": {"command": below(scene, launcher, launcher, "--bind", "reuse"), "socket": "reserve"}})
        line = stray.log.wait_for(rf'"level":"warn","event":"the worker is not ready yet.*"127\.0\.0\.1:{port}"', 40)
        check("closed descriptor 3" in line and launcher in line, f"the launcher is not named: {line}")
    haproxy.wait_in_rotation(*launchers, timeout=20)
    check(http_get(haproxy.http_port)[0] == 200, "no answer")
