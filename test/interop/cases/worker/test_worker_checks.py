"""Tests readiness and health checks that use a separate port, a Host header, custom status codes, or a command."""
import json
import os
import signal
import subprocess

from rig import POOL, PYTHON, SHOAL, check, children_of, free_port, hold_true, is_running, test, wait_until
from rig.cli.commands import ask
from rig.platforms.container import Container, compiled_worker
from rig.platforms.release_program import is_static
from rig.workers import write_status

QUICK = {"health_interval": "100ms", "health_timeout": "5s", "health_fall": 2, "health_rise": 1}
# This worker has an admin port, which responds with the status code in the file `status` if the Host header is right.
# It accepts connections on its service socket only once the file `gate` exists.
ADMIN = """
import http.server, os, socket, sys, threading, time
port, status, gate = sys.argv[1:]
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(int(open(status).read()) if self.headers["Host"] == "admin.example" else 421)
        self.end_headers()
threading.Thread(target=http.server.HTTPServer(("127.0.0.1", int(port)), Handler).serve_forever, daemon=True).start()
while not os.path.exists(gate):
    time.sleep(0.02)
listener = socket.socket(fileno=3)
while True:
    listener.accept()[0].close()
"""


def cluster(scene, **options):
    """Starts HAProxy, a sidecar, and a spare task in each backend. Returns HAProxy and the sidecar.

    The spare tasks are needed because shoal keeps a backend's last server in rotation even if it is unhealthy."""
    haproxy = scene.haproxy(**options)
    proxy = scene.sidecar(haproxy)
    for pool in options.get("pools", [POOL]):
        scene.task(proxy, f"spare-{pool}", more={"task": {"backend": pool}})
        haproxy.wait_in_rotation(f"spare-{pool}", pool=pool)
    return haproxy, proxy


def wait_reason(task, words):
    return wait_until(lambda: words in (said := ask(task, "health")[1]) and said, 15, f"the reason {words!r}",
                      every=0.1)


@test(seconds=60)
def test_checks_ask_another_port_with_a_host_header_and_expect_their_own_statuses(scene):
    haproxy, proxy = cluster(scene)
    port = free_port()
    checks = {f"{name}{key}": value for name in ("ready", "health")
              for key, value in (("", "http:/"), ("_port", port), ("_host", "admin.example"))}
    task = scene.task(proxy, "admin", more={"task": {"listen": "[::]:0"}, "worker": {
        "command": [PYTHON, "-c", ADMIN, str(port), write_status(scene, 200), scene.path("gate")],
        "ready_status": 401, **checks, **QUICK}}, env={"SHOAL_WORKER_HEALTH_STATUS": "204,401-403"})
    wait_reason(task, "with 200, which is not an expected status")
    write_status(scene, 401)
    hold_true(lambda: not haproxy.in_rotation("admin"), 1.5, "out of rotation while nobody accepts on the service port")
    write_status(scene, "", "gate")
    haproxy.wait_in_rotation("admin")
    write_status(scene, 200)
    haproxy.wait_out_of_rotation("admin")
    wait_reason(task, "unexpected status (200)")
    write_status(scene, 403)
    haproxy.wait_in_rotation("admin")


@test(seconds=60)
def test_commands_decide_about_rotation_and_their_output_is_the_reason(scene):
    haproxy, proxy = cluster(scene)
    task = scene.task(proxy, "checked", start=False, more={"worker": {
        "ready_command": ["CMD-SHELL", 'echo "$SHOAL_PORT {port} $MAINPID" >seen; cat >/dev/null; ls ready'], **QUICK}})
    script = r'test -e "$0" || exit 0; printf "disk\n\033[31mfull \377"; exit 3'
    argv = [SHOAL, "task", "-c", task.config, "--worker-health-command", json.dumps(["sh", "-c", script, "a b; $X"])]
    task.program = scene.run("checked", argv)
    wait_reason(task, "the command exited with 2: ls: ")
    check(not haproxy.in_rotation("checked"), "in rotation before its command passed")
    write_status(scene, "", "ready")
    haproxy.wait_in_rotation("checked")
    start = task.worker.wait_for("start")
    with open(scene.path("seen"), encoding="ascii") as f:
        check(f.read().split() == [str(start["port"]), str(start["port"]), str(start["pid"])], "port or process id")
    sick = write_status(scene, "", "a b; $X")
    haproxy.wait_out_of_rotation("checked")
    wait_reason(task, "the command exited with 3: disk [31mfull ?")
    check(task.log.find('"the worker is unhealthy","reason":"the command exited with 3: disk'), task.log.tail())
    os.remove(sick)
    haproxy.wait_in_rotation("checked")
    check(task.stop() == 0, "not 0")


@test(seconds=60)
def test_a_command_that_hangs_floods_or_is_missing_fails_and_leaves_no_process(scene):
    haproxy, proxy = cluster(scene)
    limit = {**QUICK, "health_timeout": "500ms"}
    commands = {"hangs": ["sh", "-c", "sleep 60 & echo $! $$ >>pids; echo waiting; wait"], "missing": ["./no-such"],
                "floods": ["sh", "-c", "head -c 3000000 /dev/zero; echo last words; exit 1"],
                "forks": ["sh", "-c", "sleep 60 & echo $! >>pids"]}
    tasks = {name: scene.task(proxy, name, more={"worker": {"health_command": command,
                                                            **(limit if name == "hangs" else QUICK)}})
             for name, command in commands.items()}
    wait_reason(tasks["hangs"], "the command timed out: waiting")
    wait_reason(tasks["missing"], "cannot execute ./no-such")
    wait_reason(tasks["floods"], "exited with 1: last words")
    haproxy.wait_in_rotation("forks")
    with open(scene.path("pids"), encoding="ascii") as f:
        pids = f.read().split()
    wait_until(lambda: not any(os.path.exists(f"/proc/{pid}") for pid in pids), 10, "all to be killed and reaped")
    check(all(task.stop() == 0 for task in tasks.values()), "not 0")


@test(seconds=60)
def test_as_pid_1_commands_that_hang_are_killed_and_reaped(scene):
    program = "/worker" if is_static(SHOAL) else compiled_worker(scene)
    container = Container(scene, "init", more={**QUICK, "health_timeout": "200ms",
                                               "health_command": [program, "orphans=2", "mute", "deaf"]})
    worker = container.started()
    container.log.wait_for('"the worker is unhealthy","reason":"the command timed out', 15)
    seen = set()

    def ten_have_run():
        seen.update(children_of(container.pid))
        return len(seen) > 10
    wait_until(ten_have_run, 20, "more runs")
    wait_until(lambda: seen & set(children_of(container.pid)) == {worker}, 10, "all of them reaped")


@test(seconds=60)
def test_a_running_command_is_not_taken_for_a_worker_in_the_background(scene):
    task = scene.task([f"127.0.0.1:{free_port()}"], "brief", more={"worker": {"ready_command": ["sleep", "60"]}})
    worker = task.worker.pid
    command, = wait_until(lambda: set(children_of(task.pid)) - {worker}, 10, "the command")
    os.kill(worker, signal.SIGTERM)
    check(task.wait(15) == 0 and not task.log.find("background") and not is_running(command), task.log.tail())


@test(seconds=60)
def test_a_further_service_has_checks_of_its_own(scene):
    haproxy, proxy = cluster(scene, pools=(POOL, "other"))
    services = [{"name": "first", "backend": POOL},
                {"name": "second", "backend": "other", "ready_command": ["test", "-e", "warm, at last"],
                 "health": "http:/status", "health_port": "first", "health_status": [418, "2xx"]}]
    task = scene.task(proxy, "two", worker=["--further", "1", "--status-file", write_status(scene, 418)],
                      more={"task": {"service": services, "backend": None, "listen": None}, "worker": QUICK})
    haproxy.wait_in_rotation("two")
    hold_true(lambda: not haproxy.in_rotation("two", "other"), 1, "out of the second backend")
    write_status(scene, "", "warm, at last")
    haproxy.wait_in_rotation("two", pool="other")
    write_status(scene, 302)
    haproxy.wait_out_of_rotation("two", pool="other")
    check(haproxy.in_rotation("two"), "the first service left too")
    write_status(scene, 418)
    haproxy.wait_in_rotation("two", pool="other")
    # SIGHUP starts a new worker, which must pass the same checks while the old worker is still running.
    task.signal(signal.SIGHUP)
    task.log.wait_for("the new generation serves", 20)
    haproxy.wait_in_rotation("two", pool="other")


@test(seconds=20)
def test_a_command_line_in_one_flag_is_answered_with_what_to_write(scene):
    done = subprocess.run([SHOAL, "task", "--worker-health-command", "curl -f localhost", "--", "true"],
                          capture_output=True, text=True, check=False, cwd=scene.dir)
    check(done.returncode == 78 and "JSON array" in done.stderr and "CMD-SHELL" in done.stderr, done.stderr)
