"""worker.restart: the listener outlives the worker. And nothing below a task outlives it."""
import os
import pathlib
import re
import signal
import time

from rig import PYTHON, WORKER, check, children_of, free_port, hold_true, is_running, test, wait_until
from rig.clients import DENSE, Load
from rig.limits import platform_limit


def starts(task):
    return task.worker.lines("start")


def kill_worker(task):
    """SIGKILL to the last worker that was started; when it was gone."""
    pid = starts(task)[-1]["pid"]
    os.kill(pid, signal.SIGKILL)
    wait_until(lambda: not is_running(pid), 5, "the worker's death", every=0.001)
    return time.monotonic()


@test(seconds=60)
def test_a_crashed_worker_is_out_of_rotation_and_back_when_the_next_is_ready(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    port, hangs = free_port(), pathlib.Path(scene.path("hangs"))
    task = scene.task(proxy, "again", worker=["--hang-file", hangs],
                      more={"task": {"listen": f"127.0.0.1:{port}"}, "worker": {"restart": "on-failure"}})
    haproxy.wait_in_rotation("again")
    hangs.touch()
    crashed = kill_worker(task)
    wait_until(lambda: haproxy.server_of("again").weight == 0, 10, "its server taken out by the sidecar")
    scene.say(f"out of rotation {(time.monotonic() - crashed) * 1000:.0f} ms after the crash")
    wait_until(lambda: len(starts(task)) == 2, 10, "the second worker")
    hold_true(lambda: not haproxy.in_rotation("again"), 0.5, "out of rotation until the new worker is ready")
    hangs.unlink()
    haproxy.wait_in_rotation("again", timeout=10)
    check(len(starts(task)) == 2 and starts(task)[1]["port"] == port, f"starts: {starts(task)}")
    check(haproxy.server_of("again").port == port, "another server")
    # An exit with 0 is no failure: then the task ends.
    os.kill(starts(task)[-1]["pid"], signal.SIGTERM)
    check(task.wait(15) == 0, "not 0")


@test(seconds=60)
def test_a_crash_inside_backlog_wait_fails_no_new_request(scene):
    # Each retry may meet another of the connections that the worker is closing.
    haproxy = scene.haproxy(extra_backends="    retries 20\n")
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "patient", more={"worker": {"restart": "always", "backlog_wait": "8s"}})
    haproxy.wait_in_rotation("patient")
    # The worker finishes what is in flight and exits of its own accord: the next requests wait for the new one.
    # Without POST: on a kept connection that the worker closes just then it is lost, and HAProxy does not repeat it.
    load = Load(haproxy.http_port, seconds=20, clients=4, kind="close", pause_ms=20, posts=False)
    wait_until(lambda: load.running(), 2, "the load")
    for number in range(3):
        time.sleep(0.3)
        os.kill(starts(task)[-1]["pid"], signal.SIGTERM)
        wait_until(lambda n=number: len(starts(task)) == n + 2, 10, "the next worker")
        check(haproxy.in_rotation("patient"), "out of rotation")
        task.log.wait_for(r'"worker ready"', 10)
    time.sleep(0.5)
    result = load.result(more_than=50)
    scene.say(f"three exits with 0 under {result['ok']} requests, {result['failed']} failed, slowest "
              f"{result['slowest_ms']} ms")
    check(result["failed"] == 0 and result["ok"] > 50,
          f"{result['failed']} of {result['ok']} failed: {result['errors']}")
    check(not task.log.find("withdrawn"), "it was withdrawn")
    check(task.stop() == 0, "not 0")


@test(seconds=90)
def test_no_request_fails_when_workers_are_killed(scene):
    """With what they have begun: HAProxy, as packaged, sends idempotent requests to another one."""
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    tasks = [scene.task(proxy, f"t{i}", more={"worker": {"restart": "on-failure"}}) for i in range(3)]
    haproxy.wait_in_rotation(*(task.name for task in tasks))
    load = Load(haproxy.http_port, seconds=80, clients=16, posts=False, rate=DENSE)
    for task in tasks * 3:
        had = len(starts(task))
        kill_worker(task)
        wait_until(lambda one=task, count=had: len(starts(one)) > count, 20, f"another worker of {task.name}")
        haproxy.wait_in_rotation(task.name)
    result = load.result(more_than=1000)
    scene.say(f"{len(tasks) * 3} workers killed under {result['ok']} requests, {result['failed']} failed, slowest "
              f"{result['slowest_ms']} ms")
    check(result["failed"] == 0 and result["ok"] > 1000, f"{result['failed']} of {result['ok']}: {result['errors']}")


@test(seconds=60)
def test_a_crash_loop_backs_off_and_a_stop_is_honoured_while_it_waits(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    counter = scene.path("starts")
    task = scene.task(proxy, "loop", more={"worker": {
        "command": ["/bin/sh", "-c", f"date +%s.%N >> {counter}; exit 3"], "restart": "on-failure"}})

    def times():
        try:
            with open(counter, encoding="ascii") as f:
                return [float(line) for line in f]
        except FileNotFoundError:
            return []
    wait_until(lambda: len(times()) >= 4, 20, "four starts")
    waits = [b - a for a, b in zip(times(), times()[1:])]
    scene.say("starts after " + ", ".join(f"{w:.2f} s" for w in waits))
    check(waits[1] > 0.7 and waits[2] > 1.4, f"waits between starts: {waits}")
    planned = [int(ms) for ms in re.findall(r'started anew","in_ms":(\d+)', task.log.text())]
    check(planned[0] < 100 and planned[1] <= 1300 and planned[2] <= 2600, f"planned waits: {planned}")
    check(haproxy.servers() == [], "a server for a worker that never was ready")
    # The fourth worker may still run, and then a stop ends with its status.
    task.log.wait_for('"event":"the worker is started anew".*"restarts":4', 5)
    begun = time.monotonic()
    check(task.stop(10) == 0, "stopped as asked: not 0")
    scene.say(f"a stop while a restart is waited for took {time.monotonic() - begun:.2f} s")
    check("worker started" not in task.log.text().split("stop requested")[1], "a stop waited for the restart")


@test(seconds=60)
def test_a_stop_is_honoured_in_each_state_of_a_restart(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    for name, words, expected in (("starting", ["--accept-after", "30"], 0),
                                  ("deaf", ["--accept-after", "30", "--ignore-term"], 128 + signal.SIGKILL)):
        flag = scene.path(f"{name}.flag")
        quick = [PYTHON, WORKER, "--name", name, "--log", scene.path(f"{name}.worker")]
        script = f'if [ -e {flag} ]; then exec "$@" {" ".join(words)}; fi; touch {flag}; exec "$@"'
        task = scene.task(proxy, name, more={"worker": {"command": ["/bin/sh", "-c", script, "sh", *quick],
                                                        "restart": "always"}, "task": {"drain_timeout": "5s"}})
        haproxy.wait_in_rotation(name)
        kill_worker(task)
        wait_until(lambda t=task: len(starts(t)) == 2, 10, "the second worker")
        check(task.stop(platform_limit(5)) == expected, f"{name}: not {expected}")
        check(not is_running(starts(task)[-1]["pid"]), f"{name}: the worker lives on")
        check(not haproxy.in_rotation(name), f"{name}: in rotation still")


# A leader with a child in its group, and one that has left it by a double fork and setsid.
FAMILY = """
import os, signal, socket, sys, time
def child(out, daemon):
    if os.fork() == 0:
        if daemon:
            os.setsid()
            if os.fork() > 0:
                os._exit(0)
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        with open(out, "w") as f:
            f.write(f"{os.getpid()}\\n")
        time.sleep(600)
        os._exit(0)
child(sys.argv[1], False)
child(sys.argv[2], True)
listener = socket.socket(fileno=3)
while True:
    connection, _ = listener.accept()
    connection.close()
"""


def family(scene, name, seeds, more):
    """A task whose worker has a child and a daemon; (task, leader, child, daemon)."""
    files = [scene.path(f"{name}.child"), scene.path(f"{name}.daemon")]
    script = scene.path(f"{name}.py")
    with open(script, "w", encoding="ascii") as f:
        f.write(FAMILY)
    task = scene.task(seeds, name, more={**more, "worker": {"command": [PYTHON, script, *files],
                                                            **more.get("worker", {})}})

    def pids():
        try:
            return [int(open(path, encoding="ascii").read()) for path in files]
        except (FileNotFoundError, ValueError):
            return None
    task.log.wait_for(r'"worker ready"', 10)
    child, daemon = wait_until(pids, 10, "the family")
    leader = os.getpgid(child)
    return task, leader, child, daemon


@test(seconds=60)
def test_the_whole_tree_is_gone_when_the_leader_has_died(scene):
    nobody = [f"127.0.0.1:{free_port()}"]
    task, leader, child, daemon = family(scene, "orphans", nobody, {})
    os.kill(leader, signal.SIGKILL)
    check(task.wait(15) == 128 + signal.SIGKILL, "not the leader's status")
    for pid, what in ((child, "the child"), (daemon, "the daemon")):
        check(not is_running(pid), f"{what} lives on")


@test(seconds=60)
def test_what_ignores_the_stop_after_its_leader_has_gone_is_killed_inside_the_budget(scene):
    nobody = [f"127.0.0.1:{free_port()}"]
    task, leader, child, daemon = family(scene, "stubborn", nobody, {"task": {"drain_timeout": "3s"}})
    begun = time.monotonic()
    task.signal(signal.SIGTERM)
    wait_until(lambda: not is_running(leader), 3, "the leader's end")
    check(is_running(child), "the child had no time of its own")
    check(task.wait(10) == 0, "not 0")
    took = time.monotonic() - begun
    check(2 < took < platform_limit(3), f"it took {took:.1f} s, not 2.4 s of 3 s")
    check(not is_running(child) and not is_running(daemon), "somebody lives on")


@test(seconds=60)
def test_a_restart_leaves_nobody_of_the_old_group(scene):
    nobody = [f"127.0.0.1:{free_port()}"]
    task, leader, child, _ = family(scene, "heirs", nobody, {"worker": {"restart": "always"},
                                                             "task": {"drain_timeout": "2s"}})
    mark = task.log.mark()
    os.kill(leader, signal.SIGKILL)
    task.log.wait_for(r'"worker ready"', 10, since=mark)
    check(not is_running(child), "the old child lives on beside the new worker")
    new = [pid for pid in children_of(task.pid) if os.getpgid(pid) == pid and pid != leader]
    check(new, "no new worker")
    task.signal(signal.SIGQUIT)
    task.wait(30)


@test(seconds=60)
def test_signals_go_to_the_leader_alone_where_that_is_wanted(scene):
    nobody = [f"127.0.0.1:{free_port()}"]
    for scope, told in (("group", True), ("leader", False)):
        out = scene.path(f"{scope}.told")
        script = (f"trap 'exit 0' TERM; trap : USR1; (trap 'echo told > {out}; exit 0' USR1; touch {out}.set; "
                  "while :; do sleep 0.1; done) & while :; do sleep 0.1; done")
        task = scene.task(nobody, f"scope-{scope}", more={
            "worker": {"command": ["/bin/sh", "-c", script], "signal_scope": scope},
            "task": {"drain_timeout": "2s"}})
        wait_until(lambda path=f"{out}.set": os.path.exists(path), 10, "the traps")
        task.signal(signal.SIGUSR1)
        if told:
            wait_until(lambda path=out: os.path.exists(path), 5, "SIGUSR1 at the child")
        else:
            hold_true(lambda path=out: not os.path.exists(path), 0.5, "no SIGUSR1 at the child")
        task.signal(signal.SIGQUIT)
        task.wait(30)


@test(seconds=60)
def test_a_task_that_stood_still_past_its_budget_still_asks_its_worker_to_stop(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "frozen", more={"task": {"drain_timeout": "4s"}})
    haproxy.wait_in_rotation("frozen")
    proxy.kill()  # Nobody says `drained`: the stop is still in its first phase when the machine stands still.
    task.signal(signal.SIGTERM)
    task.log.wait_for("stop requested", 5)
    task.signal(signal.SIGSTOP)
    time.sleep(5.5)
    task.signal(signal.SIGCONT)
    check(task.wait(platform_limit(4)) == 0, "the worker was killed, or abandoned")
    check(task.worker.first("end")["why"] == "sigterm", "the worker was not asked to stop")
