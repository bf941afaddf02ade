"""Tests `shoal task --attach`, which announces a server that something other than shoal starts and stops."""
import json
import pathlib
import signal
import subprocess
import time

from rig import (POOL, PYTHON, SHOAL, WORKER, Failure, Worker, check, etcd, free_port, hold_true, http_get, merged,
                 own_network, test, wait_until)
from rig.clients import HeldRequest, Load
from rig.workers import write_status

# With HAProxy's health check off, only shoal can take a server out of rotation.
NO_CHECK = {"haproxy": {"server_options": "no-check"}}


def server(scene, name, port, *words):
    log = scene.path(f"{name}.worker")
    program = scene.run(name,
                        [PYTHON, WORKER, "--name", name, "--log", log, "--bind", "reuse",
                         *words], env={"SHOAL_PORT": str(port)})
    program.worker = Worker(log)
    return program


def attached(scene, join, name, where, more=None):
    more = more or {}
    task = scene.task(join, name, more={**more, "task": {"listen": None, "attach": where, **more.get("task", {})},
                                        "worker": {"command": None, **more.get("worker", {})}})
    return task


def refusal(task, *words):
    """Runs a shoal command against `task`. Returns its error message, or None if it succeeds."""
    try:
        task.command(*words)
    except Failure as failure:
        return str(failure)
    return None


def wait_refusal(task, text, *words):
    wait_until(lambda: text in (refusal(task, *words) or ""), 15, f"`shoal {words[0]}` says {text}", every=0.1)


def serving_at(haproxy, port, pool=POOL):
    return any(row.port == port and row.in_rotation for row in haproxy.servers(pool))


@test(seconds=60)
def test_an_attached_server_may_start_late_leaves_when_it_stops_listening_and_returns(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=NO_CHECK)
    port = free_port()
    task = attached(scene, proxy, "beside", port, {"worker": {"ready_timeout": "100ms"}, "node": {"tags": {"v": "2"}}})
    proxy.wait_status("beside", "alive", 10)
    hold_true(lambda: task.running() and not haproxy.servers(), 1, "it waits, and is not announced")
    wait_refusal(task, f"nothing is listening on port {port}", "health")
    for life in ("first", "second"):
        program = server(scene, life, port)
        haproxy.wait_in_rotation("beside")
        check(life in http_get(haproxy.http_port)[2], "another server answers")
        check(json.loads(task.command("status", "-o", "json"))["task"]["attached"] == "serving", "its status")
        check(proxy.members()["beside"]["tags"]["v"] == "2", "its tags")
        program.kill()
        killed = time.monotonic()
        # A backend's last server would stay in rotation if it were merely unhealthy, but not when its port is closed.
        haproxy.wait_out_of_rotation("beside")
        scene.say(f"out of rotation {(time.monotonic() - killed) * 1000:.0f} ms after the server's end")
        wait_refusal(task, "start the server in the same network", "doctor")
    check(task.stop(15) == 0, "its exit code")


@test(seconds=60)
def test_an_attached_server_is_drained_and_never_signalled(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    port = free_port()
    program = server(scene, "early", port)
    program.worker.wait_for("start")
    task = attached(scene, proxy, "beside", f"127.0.0.1:{port}")
    haproxy.wait_in_rotation("beside")
    for number in (signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2, signal.SIGWINCH):
        task.signal(number)
    held = HeldRequest(scene, haproxy.http_port)
    task.signal(signal.SIGTERM)
    haproxy.wait_out_of_rotation("beside")
    hold_true(task.running, 3, "it waits for the request: a platform may kill the server once shoal has ended")
    check(held.release() == 200, "the request in flight failed")
    check(task.wait(25) == 0, "its exit code")
    signals = program.worker.lines("signal") + program.worker.lines("sigterm")
    check(program.running() and not signals, f"the server got {signals}")
    check(not haproxy.in_rotation("beside"), "it is still in rotation")


@test(seconds=90)
def test_an_attached_server_passes_its_checks_after_each_start_and_for_each_service(scene):
    haproxy = scene.haproxy(pools=(POOL, "other"))
    proxy = scene.sidecar(haproxy, more=NO_CHECK)
    port, other_port, spare_port = free_port(), free_port(), free_port()
    status, sick = pathlib.Path(scene.path("status")), pathlib.Path(scene.path("sick"))
    status.write_text("503", encoding="ascii")
    program = server(scene, "main", port, "--status-file", status)
    other = server(scene, "other", other_port)
    # The backend needs a second server, because shoal keeps the last one in rotation even if it is unhealthy.
    server(scene, "spare", spare_port)
    attached(scene, proxy, "spare-task", spare_port)
    services = [{"name": "main", "backend": POOL},
                {"name": "other", "backend": "other", "listen": f"0.0.0.0:{other_port}"}]
    task = attached(scene, proxy, "beside", port, {
        "task": {"backend": None, "service": services},
        "worker": {"ready": "http:/status", "health_interval": "200ms", "health_timeout": "5s",
                   "health_command": ["/bin/sh", "-c", f'test "$SHOAL_PORT" = {port} && ! test -e {sick}']}})

    def expect(main, further, what):
        wait_until(lambda: (serving_at(haproxy, port), serving_at(haproxy, other_port, "other")) == (main, further), 20,
                   what)

    haproxy.wait_in_rotation("spare-task")
    hold_true(lambda: not serving_at(haproxy, port), 1, "it answers 503")
    status.write_text("200", encoding="ascii")
    expect(True, True, "ready")
    sick.touch()
    wait_until(lambda: not serving_at(haproxy, port), 20, "unhealthy")
    sick.unlink()
    expect(True, True, "healthy")
    # While the task is frozen, replace the server with one that is not ready. The task never sees the port closed.
    task.signal(signal.SIGSTOP)
    program.kill()
    status.write_text("503", encoding="ascii")
    server(scene, "again", port, "--status-file", status).worker.wait_for("start")
    task.signal(signal.SIGCONT)
    expect(False, False, "replaced")
    status.write_text("200", encoding="ascii")
    expect(True, True, "ready again")
    other.kill()
    expect(True, False, "the second port is closed")
    server(scene, "other-again", other_port)
    expect(True, True, "the second port is open again")


def restart_shoal_alone(scene, haproxy, join, more=None):
    """Restarts the task three times under load, each time with a new node name, while its server keeps running.

    The server is the only one in its backend."""
    port = free_port()
    server(scene, "lasting", port)
    task = attached(scene, join, "start-0", port, more)
    wait_until(lambda: serving_at(haproxy, port), 20, "in rotation")
    load = Load(haproxy.http_port, 110, clients=4, pause_ms=40)
    for start, number in enumerate((signal.SIGKILL, signal.SIGTERM, signal.SIGKILL), 1):
        held = HeldRequest(scene, haproxy.http_port) if number == signal.SIGKILL else None
        haproxy.wait_requests(20)
        task.signal(number)
        task.wait(25)
        if start == 3 and join:
            wait_until(lambda: join.status_of("start-2") == "failed", 60, "gossip gives it up", every=0.2)
        same_port = {"gossip": {"bind": task.gossip}} if join else {}
        task = attached(scene, join, f"start-{start}", port, merged(same_port, more))
        wait_until(lambda: refusal(task, "health", "--ready") is None, 20, "ready again", every=0.1)
        check(held is None or held.release() == 200, "a request in flight failed")
    haproxy.wait_requests(20)
    result = load.result()
    check(result["failed"] == 0, f"{result}")
    scene.say(f"{result['ok']} requests, the slowest in {result['slowest_ms']} ms")


@test(seconds=120)
def test_restarting_an_attached_shoal_alone_loses_no_request(scene):
    haproxy = scene.haproxy()
    restart_shoal_alone(scene, haproxy, scene.sidecar(haproxy))


@test(seconds=120)
def test_restarting_an_attached_shoal_alone_loses_no_request_with_etcd(scene):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy()
    scene.sidecar(haproxy, more=cluster.settings(False))
    restart_shoal_alone(scene, haproxy, (), merged(cluster.settings(False), {"gossip": {"advertise": "127.0.0.1"}}))


@test(seconds=60)
def test_an_attached_server_that_haproxy_would_not_reach_is_not_announced(scene):
    own_network(["10.9.0.1/24", "10.9.0.2/24"])
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"gossip": {"bind": "10.9.0.1:7946"}})
    server(scene, "loopback", 9000).worker.wait_for("start")
    lonely = attached(scene, proxy, "lonely", 9000, {"gossip": {"bind": "10.9.0.1:7947"}})
    wait_refusal(lonely, "it listens on 127.0.0.1:9000 only, but HAProxy connects to 10.9.0.1", "health")
    # Two separate servers listen on the same port number at different addresses.
    for address in ("10.9.0.1", "10.9.0.2"):
        scene.run(address, [PYTHON, "-m", "http.server", "--bind", address, "9001"])
    misled = attached(scene, proxy, "misled", "10.9.0.2:9001", {"gossip": {"bind": "10.9.0.1:7948"}})
    attached(scene, proxy, "right", "10.9.0.2:9001", {"gossip": {"bind": "0.0.0.0:7949"}})
    haproxy.wait_in_rotation("right")
    wait_refusal(misled, "it listens on 10.9.0.2:9001 only", "health")
    check([(row.address, row.port) for row in haproxy.servers()] == [("10.9.0.2", 9001)], f"{haproxy.servers()}")
    for words, code, text in ((["10.9.0.3:80"], 69, "10.9.0.3 is not an address of this host"),
                              (["80", "--", "./server"], 78, "conflicts with a command")):
        done = subprocess.run([SHOAL, "task", "--join", proxy.gossip, "--attach", *words], capture_output=True,
                              text=True, timeout=20, check=False)
        check(done.returncode == code and text in done.stderr, f"{words}: {done.returncode}, {done.stderr}")


@test(seconds=60)
def test_an_attached_server_that_is_stopped_together_with_shoal_is_warned_of(scene):
    warning = '"level":"warn","event":"the server stopped before the drain was over'
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    for name, is_stopped_too in (("in-order", False), ("together", True)):
        port = free_port()
        program = server(scene, f"{name}-server", port)
        task = attached(scene, proxy, name, port)
        haproxy.wait_in_rotation(name)
        held = HeldRequest(scene, haproxy.http_port, "POST")
        task.signal(signal.SIGTERM)
        haproxy.wait_out_of_rotation(name)
        if is_stopped_too:
            program.kill()
        check((held.release() != 200) == is_stopped_too, f"{name}: whether the request was cut")
        check(task.wait(20) == 0 and bool(task.log.find(warning)) == is_stopped_too, f"{name}: the warning")


@test(seconds=60)
def test_an_attached_server_that_fails_its_check_until_the_attach_timeout_ends_the_task(scene):
    port = free_port()
    server(scene, "broken", port, "--status-file", write_status(scene, 500))
    task = attached(scene, [], "beside", port, {"task": {"attach_timeout": "6s"}, "worker": {"ready": "http:/status"}})
    check(task.wait(30) == 75, "the task did not give up")
    check(task.log.find(r'was not ready within.*"advice":"[^"]*500'), "its last error does not name the status")
