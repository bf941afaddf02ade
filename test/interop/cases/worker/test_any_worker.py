"""Tests that `shoal task` finds the port on which its worker serves, and announces it, when worker.socket is not set.

The task must not announce a port that it can recognize as auxiliary, such as a debugger's or a metrics exporter's."""
import pathlib
import signal
import socket

from rig import PYTHON, check, free_port, hold_true, test, wait_until
from rig.port_site import PORT_WORKER, Site, starts_of


@test(seconds=120)
def test_auto_announces_the_socket_the_offered_port_or_a_single_fixed_port(scene):
    site = Site(scene)
    get = "import sys, urllib.request as u; u.urlopen('http://127.0.0.1:' + sys.argv[1])"
    tasks = [
        site.task("fixed", f"app@{free_port()}", "random@0", ready="http:/", health="http:/"),
        site.task("socket", "app@socket", ready="tcp", health="tcp"),
        site.task("offered", f"side@{free_port()}", "app@PORT", health="queue"),
        site.task("both", "side@PORT", "app@socket"),
        site.task("inherited", f"side@{free_port()}", "app@PORT", inherited={"PORT": str(free_port())}),
        site.task("checked", "app@PORT", ready_command=[PYTHON, "-c", get, "{port}"])]
    for task in tasks:
        site.expect(task.name)
        check(starts_of(task) == 1, f"{task.name} was started twice")


@test(seconds=120)
def test_auto_announces_no_side_port_and_says_what_to_set(scene):
    site = Site(scene)
    gate, debugger = scene.path("gate"), free_port()
    late = {"ready_timeout": "100s"}
    then = [f"wait:{gate}", "app@socket"]
    script = pathlib.Path(scene.path("activated.py"))
    script.write_text(pathlib.Path(PORT_WORKER).read_text().replace("fileno=PASSED", "fileno=3"))
    reasons = {
        site.task("activated", command=[PYTHON, script.name, f"side@{free_port()}", *then], dir=scene.dir, **late):
            "waits in case",
        site.task("exporter", f"gauges@{free_port()}", *then, **late): "waits in case",
        site.task("debugger", f"side@{debugger}", *then, inherited={"OPTIONS": f"--inspect={debugger}"}, **late):
            "not meant for requests",
        site.task("several", f"side@{free_port()}", f"side@{free_port()}", *then, **late): "several ports.*listen",
        site.task("apart", f"side@127.0.0.2:{free_port()}", *then, **late): "HAProxy connects to 127.0.0.1",
        site.task("chosen", f"side@{free_port()}", *then, task={"listen": f"127.0.0.1:{free_port()}"}, **late):
            "a port of its own"}
    for task, reason in reasons.items():
        task.log.wait_for(f"the worker is not ready yet.*{reason}", 40)
    hold_true(lambda: site.haproxy.servers() == [], 2, "no server")
    pathlib.Path(gate).touch()
    for task in reasons:
        site.expect(task.name)


@test(seconds=120)
def test_auto_moves_to_what_shoal_gave_when_the_worker_takes_it_late(scene):
    site = Site(scene)
    gate = scene.path("gate")
    for where in ("socket", "PORT"):
        site.task(where, f"early@{free_port()}", f"wait:{gate}", f"app@{where}")
    early = {name: site.expect(name, "early") for name in ("socket", "PORT")}
    pathlib.Path(gate).touch()
    for name, answer in early.items():
        site.expect(name, after=answer)


@test(seconds=120)
def test_auto_prefers_the_previous_workers_port_if_the_next_worker_opens_it_late(scene):
    site = Site(scene)
    gate, steps = scene.path("gate"), {}
    for name in ("known", "unknown"):
        app, side = f"app@{free_port()}", f"side@{free_port()}"
        # The first worker of `known` opens its side port after shoal has chosen the main port.
        first = f"{app} wait:{scene.path('chosen')} {side}" if name == "known" else app
        pathlib.Path(scene.path(name)).write_text(first)
        steps[site.task(name, command=["/bin/sh", "-c", f"exec {PYTHON} {PORT_WORKER} $(cat {scene.path(name)})"],
                        ready_timeout="100s")] = f"{side} wait:{gate} {app}"
    before = {task: site.expect(task.name) for task in steps}
    pathlib.Path(scene.path("chosen")).touch()
    hold_true(lambda: site.answer("known") == next(iter(before.values())), 5, "the first worker")
    for task, second in steps.items():
        pathlib.Path(scene.path(task.name)).write_text(second)
        task.signal(signal.SIGHUP)
    before[task] = site.expect("unknown", "side", after=before[task])
    hold_true(lambda: not site.answer("known"), 2, "no request for a port that is known as a side port")
    pathlib.Path(gate).touch()
    for task, answer in before.items():
        site.expect(task.name, after=answer)


@test(seconds=120)
def test_auto_starts_a_worker_once_more_if_it_cannot_use_what_it_was_given(scene):
    site = Site(scene)
    port = free_port()
    tasks = [site.task("prefers", "app@127.0.0.2:PORT/socket"),
             site.task("told", "app@127.0.0.1:{port}"),
             site.task("chosen", f"app@{port}", task={"listen": f"127.0.0.1:{port}"})]
    bare = scene.run("bare", [tasks[0].binary, "task", "--local", "--join", site.sidecar.gossip, "-c", scene.task(
        site.sidecar, "bare", start=False).config, "--listen", str(bare_port := free_port()), "--",
                              PYTHON, PORT_WORKER, f"app@PORT/{free_port()}"])
    for task in tasks:
        site.expect(task.name)
        check(starts_of(task) == 2, f"{task.name} was started {starts_of(task)} times")
    site.expect("bare")
    check((site.port("chosen"), site.port("bare")) == (port, bare_port), "another port than the chosen one")
    check(bare.stop(30) == 0, "the task did not end with 0")
    for name, words, starts in (("broken", ["{port}"], 2), ("plain", [], 1), ("passed", ["{port}", "{fd}"], 1)):
        task = site.task(name, command=["/bin/sh", "-c", "exit 7", *words])
        check((task.wait(30), starts_of(task)) == (7, starts), f"{name} was started {starts_of(task)} times")
    task = site.task("needs", command=["/bin/sh", "-c", "[ -S /dev/fd/3 ] && exit 3; exit 9"],
                     task={"listen": f"127.0.0.1:{free_port()}"})
    check(task.wait(30) == 3, "the second start hides the status of the first")


@test(seconds=120)
def test_auto_serves_and_renews_a_python_script_without_reuseaddr(scene):
    site = Site(scene)
    pathlib.Path(scene.path("index.html")).write_text("app")
    pathlib.Path(scene.path("plain.py")).write_text(
        "import http.server, os, socketserver\n"
        "socketserver.ThreadingTCPServer(('127.0.0.1', int(os.environ['PORT'])),\n"
        "                                http.server.SimpleHTTPRequestHandler).serve_forever()\n")
    task = site.task("plain", command=[PYTHON, "plain.py"], dir=scene.dir)
    site.expect("plain")
    old_port = site.port("plain")
    task.signal(signal.SIGHUP)
    wait_until(lambda: site.port("plain") not in (None, old_port), 40, "the new worker's port")
    site.expect("plain")


@test(seconds=120)
def test_auto_renews_on_a_new_port_and_checks_the_worker_there(scene):
    site = Site(scene)
    health = {"health": "http:/", "health_interval": "100ms", "health_timeout": "10s", "health_fall": 1}
    tasks = [site.task("offered", "app@PORT", **health), site.task("told", "app@127.0.0.1:{port}", **health),
             site.task("reserved", "app@PORT", socket="reserve-close", on_hup="renew", **health)]
    old = {task: (site.expect(task.name), site.port(task.name)) for task in tasks}
    for task in tasks:
        task.signal(signal.SIGHUP)
    for task, (answer, port) in old.items():
        site.expect(task.name, after=answer)
        task.log.wait_for("a generation of the worker is gone", 40)
        check(port != site.port(task.name) == task.get("/v1/status")["task"]["port"], f"the port of {task.name}")
        with socket.socket() as client:
            check(client.connect_ex(("127.0.0.1", port)) != 0, "the old port accepts connections")
    hold_true(lambda: not any(task.log.find("is unhealthy") for task in tasks), 1, "healthy workers")


@test(seconds=120)
def test_worker_dir_and_env_reach_each_worker_and_its_checks(scene):
    site = Site(scene)
    root = pathlib.Path(scene.dir).resolve()
    for version in ("v1", "v2"):
        (root / version / "bin").mkdir(parents=True)
        script = root / version / "bin" / "serve"
        script.write_text(f'#!/bin/sh\necho "$TOKEN" >token\nexec {PYTHON} {PORT_WORKER} {version}@socket\n')
        script.chmod(0o755)
    current, token = root / "current", ' hush, a=b {x} "q"'
    current.symlink_to("v1")
    task = scene.task(site.sidecar, "web", env={"TOKEN": "inherited"}, more={
        "worker": {"command": ["serve"], "dir": str(current),
                   "ready_command": ["CMD-SHELL", 'echo "$TOKEN" | cmp - token']},
        "worker.env": {"PATH": "bin:/usr/bin:/bin", "TOKEN": token + "{addr}"}})
    first = site.expect("web", "v1")
    current.unlink()
    task.signal(signal.SIGHUP)
    task.log.wait_for("worker.dir: cannot enter .*current: No such file", 20)
    current.symlink_to("v2")
    settings = pathlib.Path(task.config)
    settings.write_text(settings.read_text().replace("{addr}", "{addr} edited"))
    task.signal(signal.SIGHUP)
    site.expect("web", "v2", after=first)
    check((root / "v2" / "token").read_text() == token + "127.0.0.1 edited\n", "the variable is wrong")
    check("hush" not in task.log.text() + task.command("status", "-o", "json"), "the value is shown")
