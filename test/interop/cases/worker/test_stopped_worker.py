"""Tests workers that are suspended by SIGSTOP or SIGTSTP.

Such a worker must leave rotation even without a health check, and shoal must still be able to shut it down cleanly."""
import concurrent.futures
import json
import os
import signal

from rig import PYTHON, WORKER, check, children_of, freeze, hold_true, http_get, test, wait_until
from rig.cli.commands import ask

# This many seconds are well above the 1.5 s after which a task takes a suspended worker out of rotation.
LONGER_THAN_THE_GRACE = 3.5
# This worker is a pre-fork server: a master process with three children that accept on file descriptor 3.
PRE_FORK = """
import os, signal, socket
listener = socket.socket(fileno=3)
for _ in range(3):
    if os.fork() == 0:
        while True:
            listener.accept()[0].close()
signal.pause()
"""


def wrapped(scene, name, *words, script='"$@"; exit $?'):
    """Returns a command line that runs worker.py as the child of a shell."""
    return ["/bin/sh", "-c", "trap : TERM; " + script, "sh", PYTHON, WORKER, "--name",
            name,
            "--log", scene.path(f"{name}.worker"), *words]


@test(seconds=60)
def test_stopped_workers_leave_rotation_below_the_floor_and_return_when_they_continue(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    scene.task(proxy, "well")
    tasks = [scene.task(proxy, "plain"), scene.task(proxy, "suspended"),
             scene.task(proxy, "below", more={"worker": {"command": wrapped(scene, "below")}}),
             scene.task(proxy, "group", more={"worker": {"command": wrapped(scene, "group")}}),
             scene.task(proxy, "own", more={"worker": {"command": wrapped(scene, "own", "--bind", "reuse"),
                                                       "socket": "reserve"}})]
    names = [task.name for task in tasks]
    haproxy.wait_in_rotation("well", *names)
    for task in tasks:
        send = os.killpg if task.name == "group" else os.kill
        send(task.worker.first("start")["pgid" if task.name == "group" else "pid"],
             signal.SIGTSTP if task.name == "suspended" else signal.SIGSTOP)
    for task in tasks:
        haproxy.wait_out_of_rotation(task.name)
        code, said = ask(task, "health")
        check(code == 1 and "it is stopped" in said, f"{task.name}: {code} {said}")
        workers = json.loads(task.command("status", "-o", "json"))["task"]["workers"]
        check([worker["state"] for worker in workers] == ["stopped"], workers)
        check(task.log.count('"event":"the worker is stopped') == 1, task.log.tail())
    check({http_get(haproxy.http_port)[1].get("x-worker") for _ in range(12)} == {"well"}, "another one answered")
    for task in tasks:
        os.killpg(task.worker.first("start")["pgid"], signal.SIGCONT)
    haproxy.wait_in_rotation(*names)
    wait_until(lambda: {http_get(haproxy.http_port)[1].get("x-worker") for _ in range(12)} >= set(names), 10, "answers")
    check(all(ask(task, "health")[0] == 0 for task in tasks), "not healthy again")


@test(seconds=60)
def test_a_stopped_wrapper_master_or_single_child_is_not_a_stopped_worker(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    wrapper = scene.task(proxy, "wrapper", more={"worker": {"command": wrapped(scene, "wrapper")}})
    master, child = (scene.task(proxy, name, more={"worker": {"command": [PYTHON, "-c", PRE_FORK]}})
                     for name in ("master", "child"))
    haproxy.wait_in_rotation("wrapper", "master", "child")
    leader = {task.name: children_of(task.pid)[0] for task in (wrapper, master, child)}
    children = wait_until(lambda: len(found := children_of(leader["child"])) == 3 and sorted(found), 10, "children")
    for pid in (leader["wrapper"], leader["master"], children[0]):
        freeze(pid)
    hold_true(lambda: all(haproxy.in_rotation(name) for name in leader), LONGER_THAN_THE_GRACE, "in rotation")
    for pid in children:
        freeze(pid)
    haproxy.wait_out_of_rotation("child")
    os.kill(children[2], signal.SIGCONT)
    haproxy.wait_in_rotation("child")
    check(wrapper.stop(15) == 0 and master.stop(15) == 0 and child.stop(15) == 0, "not 0")


@test(seconds=60)
def test_a_stopped_worker_finishes_its_requests_and_takes_the_stop_signal(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "drained")
    haproxy.wait_in_rotation("drained")
    freeze(task.worker.pid)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        answer = pool.submit(http_get, haproxy.http_port, timeout=15)
        wait_until(haproxy.sessions, 10, "the request in HAProxy")
        check(task.stop(12) == 0 and answer.result()[0] == 200, "the request or the stop failed")
    # Repeat with SIGQUIT, which skips the drain, and with the stop signal sent only to the process group's leader.
    task = scene.task(proxy, "fast", more={"worker": {"signal_scope": "leader"}})
    haproxy.wait_in_rotation("fast")
    freeze(task.worker.pid)
    task.signal(signal.SIGQUIT)
    check(task.wait(12) == 0 and task.worker.first("end")["why"] == "sigterm", "it was killed")


@test(seconds=60)
def test_a_stopped_worker_is_ended_in_good_order_by_a_renewal_or_its_health_check(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    renewed = scene.task(proxy, "renewed")
    checked = scene.task(proxy, "checked", more={"worker": {"health": "http:/", "health_action": "restart",
                                                            "health_interval": "100ms"}})
    haproxy.wait_in_rotation("renewed", "checked")
    old = {task: task.worker.pid for task in (renewed, checked)}
    for pid in old.values():
        freeze(pid)
    haproxy.wait_out_of_rotation("renewed")
    renewed.signal(signal.SIGHUP)
    for task, pid in old.items():
        end = task.worker.wait_for("end", 12)
        check(end["pid"] == pid and end["why"] == "sigterm", end)
    haproxy.wait_in_rotation("renewed", "checked")


@test(seconds=60)
def test_a_worker_that_continues_stays_out_while_its_health_check_fails(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    status = scene.path("status")
    task = scene.task(proxy, "sick", worker=["--status-file", status],
                      more={"worker": {"health": "http:/status", "health_interval": "100ms", "health_fall": 1}})
    scene.task(proxy, "well")
    haproxy.wait_in_rotation("sick", "well")
    freeze(task.worker.pid)
    task.log.wait_for('"event":"the worker is stopped', 15)
    haproxy.wait_out_of_rotation("sick")
    with open(status, "w", encoding="ascii") as f:
        f.write("500")
    os.kill(task.worker.pid, signal.SIGCONT)
    task.log.wait_for('"event":"the worker goes on"', 15)
    hold_true(lambda: not haproxy.in_rotation("sick"), 1, "out of rotation")
    os.remove(status)
    haproxy.wait_in_rotation("sick")
