"""Tests `shoal renew`, which makes a running `shoal task` replace its worker (the user's server) with a new process.

The tests cover how the command finds a task, what it reports to the operator, and the reload of a task's systemd
unit."""
import json
import os
import pathlib
import re
import shlex
import signal
import socket
import subprocess

from rig import (POOL, PYTHON, ROOT, SHOAL, check, etcd, free_port, http_get, merged, own_network, own_tmpfs, test,
                 toml_text, wait_until)
from rig.cli.commands import at_the_default_place, begin, end, run
from rig.clients import Traffic
from rig.etcd_members import Place

# This is the worker's source. At each start, it appends a line to the file `starts` and runs the test's {code}.
APPLICATION = """
import http.server, os, signal, sys, time
name, folder = sys.argv[1], os.path.dirname(sys.argv[0])
with open(folder + "/starts", "a") as starts:
    print(name, "{version}", file=starts)
{code}
class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("X-Worker", name + " {version}")
        self.send_header("Content-Length", "0")
        self.end_headers()
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Answer).serve_forever()
"""
UNTIL_RELEASED = "while not os.path.exists(folder + '/released'): time.sleep(0.05)"


def install(scene, version, code=""):
    pathlib.Path(scene.path("app.new")).write_text(APPLICATION.format(version=version, code=code), encoding="utf-8")
    os.replace(scene.path("app.new"), scene.path("app.py"))


def starts(scene, version):
    lines = pathlib.Path(scene.path("starts")).read_text(encoding="utf-8").splitlines()
    return [line.split()[0] for line in lines if line.endswith(version)]


def task_of(scene, join, name, more=None, start=True):
    own = {"worker": {"command": [PYTHON, scene.path("app.py"), name], "socket": "reserve"}, "log": {"level": "info"}}
    return scene.task(join, name, more=merged(own, more), start=start)


def site(scene, code="", **tasks):
    """Starts HAProxy, a sidecar and tasks that serve version v1, and returns them in that order."""
    install(scene, "v1", code)
    haproxy = scene.haproxy(balance="roundrobin")
    proxy = scene.sidecar(haproxy)
    started = [task_of(scene, proxy, name, more) for name, more in tasks.items()]
    haproxy.wait_in_rotation(*tasks, timeout=40)
    return haproxy, proxy, *started


def check_served_by(haproxy, *workers):
    seen = {http_get(haproxy.http_port)[1].get("x-worker") for _ in range(12)}
    check(seen == set(workers), f"{seen} answer, and not {workers}")


def typed(*words, code=0, says=()):
    """Runs a command without --control-socket, so that it has to find a running shoal by itself."""
    end(subprocess.Popen([SHOAL, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True), code, says)


def reload(task, **expected):
    """Runs the ExecReload command of the packaged systemd unit for this task."""
    unit = pathlib.Path(ROOT, "packaging/systemd/shoal-task@.service").read_text(encoding="utf-8")
    line = re.search(r"(?m)^ExecReload=/usr/bin/shoal (.*)", unit).group(1)
    typed(*shlex.split(line.replace("$MAINPID", str(task.pid))), **expected)


def post_renew(address, **request):
    """Posts to /v1/renew, and returns (status, body). `address` is a control socket's path, or (host, port)."""
    body = json.dumps(request)
    with socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET) as s, s.makefile("rb") as answer:
        s.settimeout(20)
        s.connect(address)
        s.sendall(f"POST /v1/renew HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        head, _, text = answer.read().partition(b"\r\n\r\n")
    return int(head.split()[1]), json.loads(text)


@test(seconds=120)
def test_shoal_renew_goes_task_by_task_and_stops_at_the_first_failure(scene):
    haproxy, proxy, a, _, _ = site(scene, a={}, b={"worker": {"log": "wrap"}}, c={})
    traffic = Traffic(haproxy.http_port, rate=20, seconds=100)
    install(scene, "v2", "if name != 'a':\n"
                         "    for i in range(50): print('line', i, 'x' * 150, flush=True)\n"
                         "    sys.stderr.write('\\x1b[31mno database\\x1b[0m\\x07')\n"
                         "    sys.exit(3)")
    run(proxy, f"renew --backend {POOL}", 1,
        ["a: renewed\n", "b: the new worker exited with status 3", "| line 49", "| no database?\n",
         "fix: mend the program and renew again",
         "b: the old worker is still serving", "shoal: renewed: a\n", "not renewed: b, c\n"])
    check(starts(scene, "v2") == ["a", "b"], f"v2 was started at {starts(scene, 'v2')}")
    check_served_by(haproxy, "a v2", "b v1", "c v1")

    # The worker's last output must also be reported for task c, whose worker writes directly to the task's log file.
    told, = json.loads(run(a, f"renew {haproxy.server_of('c').name} -o json", 1))["tasks"]
    check((told["name"], told["result"], told["old_worker_serves"]) == ("c", "failed", True), str(told))
    check(told["output"][-1] == "no database?", str(told["output"][-3:]))

    install(scene, "v3")
    run(a, "renew b c")
    check_served_by(haproxy, "a v2", "b v3", "c v3")
    check({status for _, status, _ in traffic.answers} == {200}, "a request has failed")


@test(seconds=120)
def test_shoal_renew_starts_one_worker_for_each_request_and_none_through_http(scene):
    port = free_port()
    haproxy, proxy, a = site(scene, a={"http": {"bind": f"127.0.0.1:{port}"}})
    install(scene, "v2", UNTIL_RELEASED)
    check(post_renew(("127.0.0.1", port), action="begin", id=5)[0] in (403, 404, 405), "http.bind takes the request")
    check(post_renew(a.control_socket, action="poll", id=5)[1]["state"] == "forgotten", "the request has arrived")

    def state():
        return post_renew(proxy.control_socket, name="a", action="begin", id=7)[1].get("state")
    wait_until(lambda: state() == "running" and starts(scene, "v2"), 20, "the start of v2")
    install(scene, "v3")
    run(a, "renew --timeout 100ms", 1, ["timed out", "not cancelled"])
    later = begin(a, "renew")
    check("waiting for an earlier worker" in later.stdout.readline(), "the later request does not wait")
    pathlib.Path(scene.path("released")).touch()
    end(later)
    check_served_by(haproxy, "a v3")
    check(state() == "renewed" and starts(scene, "v2") + starts(scene, "v3") == ["a", "a"], "it has renewed again")


@test(seconds=120)
def test_shoal_renew_ends_for_tasks_that_get_no_requests(scene):
    haproxy, proxy, _, _ = site(scene, a={}, b={"node": {"tags": {"canary": "yes"}}})
    lone = task_of(scene, (), "lone")
    run(proxy, f"share {POOL} canary=yes 0%")
    wait_until(lambda: starts(scene, "v1").count("lone"), 20, "the start of the lone task")
    install(scene, "v2")
    without_sidecar = begin(lone, "renew", "--backend", POOL)
    typed("renew", "--tag", "canary=yes", "--join", proxy.gossip, says=["b: renewed; it is on standby"])
    end(without_sidecar, says=["lone: renewed; no sidecar answers"])
    check_served_by(haproxy, "a v1")
    install(scene, "v3")
    run(proxy, f"renew --backend {POOL}", says=["b: skipped; it has a share of 0%", "a: renewed"])
    run(proxy, f"renew {POOL}", 1, [f"`shoal renew --backend {POOL}`"])
    run(proxy, "maint a --wait")
    run(proxy, "renew a", says=["a: renewed; an operator keeps it out"])
    check_served_by(haproxy, "b v2")


@test(seconds=120)
def test_shoal_renew_says_that_nobody_serves_after_stopping_first_and_mends_a_crash_loop(scene):
    haproxy, proxy, _ = site(scene, a={"worker": {"renewal": "stop-first", "restart": "always"}})
    install(scene, "v2", "sys.exit('bad settings')")
    run(proxy, "renew a", 1, ["exited with status 1", "| bad settings", "the old worker is NOT serving"])
    run(proxy, f"renew --backend {POOL}", 1, ["| bad settings", "NOT serving", "run `shoal renew a`"])
    install(scene, "v3")
    run(proxy, f"renew --backend {POOL}", says=["a: renewed\n"])
    check_served_by(haproxy, "a v3")


@test(seconds=90)
def test_shoal_renew_changes_nothing_if_one_task_cannot_renew(scene):
    haproxy, proxy, _ = site(scene, a={})
    attached = scene.task(proxy, "z", more={"task": {"attach": Place().address, "listen": None},
                                            "worker": {"command": None, "ready": None}})
    haproxy.wait_in_rotation("z")
    run(proxy, f"renew --backend {POOL}", 1, ["z cannot be renewed", "task.attach", "nothing was changed"])
    run(proxy, "renew a nobody", 1, ["no member has this name", "nothing was changed"])
    run(proxy, "renew proxy", 1, ["not a running task"])
    run(proxy, "renew", 64, ["name the tasks"])
    reload(attached, says=["z: reloaded"])
    reload(proxy, says=["the settings are in force"])
    typed("renew", "--reload", str(os.getpid()), code=69, says=["not a running shoal"])
    check(starts(scene, "v1") == ["a"], "a worker was started")


@test(seconds=60)
def test_a_reload_without_a_control_socket_follows_an_explicit_on_hup(scene):
    closed = {"control": {"socket": "off"}}
    haproxy, proxy, renews = site(scene, renews={**closed, "worker": {"on_hup": "renew"}})
    forwards = scene.task(proxy, "forwards", more={**closed, "worker": {
        "on_hup": "forward", "command": ["sleep", "600"], "ready_command": ["true"]}})
    forwards.log.wait_for("worker started", 20)
    reload(forwards, code=1, says=["SIGHUP might kill its worker"])
    install(scene, "v2")
    reload(renews, says=["it got SIGHUP"])
    wait_until(lambda: starts(scene, "v2") == ["renews"], 20, "the new worker")
    check(forwards.running(), "the reload has killed the worker")


@test(seconds=120)
def test_the_units_shoal_renew_reloads_that_very_task(scene):
    on_hup = "signal.signal(signal.SIGHUP, lambda *_: open(folder + '/hup-' + name, 'w').close())"
    haproxy, _, a, b = site(scene, on_hup, a={"control": {"socket": f"@reload-test-{os.getpid()}"}},
                            b={"worker": {"on_hup": "forward"}})
    install(scene, "v2", "sys.exit(3)")
    reload(a, code=1, says=["status 3", "still serving"])
    install(scene, "v3")
    for task in (a, b):
        changed = merged(task.settings, {"log": {"level": "debug"}})
        pathlib.Path(task.config).write_text(toml_text(changed), encoding="utf-8")
        reload(task)
        task.log.wait_for("changed settings are in force.*log.level", 10)
    check_served_by(haproxy, "a v3", "b v1")
    wait_until(lambda: os.path.exists(scene.path("hup-b")), 10, "SIGHUP at the worker of b")
    check(not os.path.exists(scene.path("hup-a")), "the worker of a got SIGHUP")


@test(seconds=90)
def test_shoal_renew_fails_when_its_task_stops_meanwhile(scene):
    _, proxy, a = site(scene, a={})
    install(scene, "v2", UNTIL_RELEASED)
    command = begin(proxy, "renew", "a")
    command.stdout.readline()
    a.signal(signal.SIGTERM)
    end(command, 1, ["a: the task ", "NOT serving"])


@test(seconds=120)
def test_with_etcd_alone_shoal_renew_reaches_all_tasks_of_the_host(scene):
    own_network()
    own_tmpfs("/run")
    install(scene, "v1")
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy(balance="roundrobin")
    proxy = scene.sidecar(haproxy, more=cluster.settings())
    for name, value in (("a", "address"), ("b", "json")):
        at_the_default_place(task_of(scene, (), name, cluster.settings(value=value), start=False))
    # Commands cannot find this task's control socket, as if it ran on another host.
    task_of(scene, (), "elsewhere", cluster.settings())
    wait_until(lambda: len(etcd.served_ports(haproxy)) == 3, 40, "three servers")
    install(scene, "v2")
    typed("renew", "--backend", POOL, code=1,
          says=["a: renewed\n", "b: renewed\n", "not renewed: elsewhere", "its host"])
    check_served_by(haproxy, "a v2", "b v2", "elsewhere v1")
    install(scene, "v3")
    typed("renew", "b")
    check_served_by(haproxy, "a v2", "b v3", "elsewhere v1")
    proxy.kill()
    typed("renew", "--backend", POOL, code=1, says=["no sidecar answers", "nothing was changed"])


@test(seconds=90)
def test_a_dynamic_user_has_a_home_and_can_run_the_units_shoal_renew(scene):
    install(scene, "v1", "print('home is', os.environ.get('HOME'), flush=True)")
    for name, given, wanted in (("a", {"HOME": "/srv"}, "/srv"), ("b", {}, "/tmp")):
        task = task_of(scene, (), name, start=False).run_as(61200)
        task.env = {"INVOCATION_ID": "a" * 32, **given}
        task.start().log.wait_for(f"home is {wanted}", 20)
    done = subprocess.run([*task.inside, task.binary, "renew", "--reload", str(task.pid)], timeout=50, check=False,
                          capture_output=True, text=True)
    check(done.returncode == 0 and starts(scene, "v1") == ["a", "b", "b"], done.stdout + done.stderr)
