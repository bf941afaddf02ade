"""Tests stopping a task just after a reload that the sidecar has not noticed yet. The new HAProxy process has loaded
the task's server from the generated haproxy.cfg, so the drain must wait for that process's requests."""
import os
import pathlib
import re
import signal

from rig import check, children_of, freeze, hold_true, test, wait_until
from rig.clients import HeldRequest
from rig.haproxy.reloads import signal_reload, wait_for_master
from rig.haproxy.written_file import Reloading
from rig.proxy.proxy import Proxy, routed_task

CONFIRMED = '"event":"sidecar confirms the drain"'


def check_drain_waits(scene, port, task, frozen_sidecar):
    """Signals the task to stop during a request, and checks that the drain waits for the request. The frozen sidecar is
    resumed only after the signal, so it receives the task's drain request before it queries HAProxy again."""
    held = HeldRequest(scene, port)
    task.signal(signal.SIGTERM)
    task.log.wait_for('"event":"stop requested"', 20)
    os.kill(frozen_sidecar, signal.SIGCONT)
    hold_true(lambda: not task.log.find(CONFIRMED), 3, "no drain is confirmed while a request is in flight")
    check(held.release() == 200, "the request was cut")


def check_drain_ends(task):
    check(task.wait(20) == 0 and task.log.find(CONFIRMED), "the drain was never confirmed")


def has_pending(pid, number):
    status = pathlib.Path(f"/proc/{pid}/status").read_text("ascii")
    return int(re.search(r"ShdPnd:\s*(\w+)", status)[1], 16) >> (number - 1) & 1


@test(seconds=60)
def test_a_task_is_not_told_drained_just_after_the_reload_for_its_new_backend(scene):
    proxy = Proxy(scene)
    first, sidecar = proxy.haproxy_pid(), wait_until(lambda: proxy.sidecar_pid, 20, "the sidecar")
    master = next(pid for pid in children_of(proxy.pid) if int(first) in children_of(pid))
    wait_for_master(master)
    freeze(master)
    task = routed_task(scene, proxy, "task", "test")
    wait_until(lambda: has_pending(master, signal.SIGUSR2), 30, "the sidecar to ask for the reload")
    freeze(sidecar)
    os.kill(master, signal.SIGCONT)
    wait_until(lambda: proxy.haproxy_pid() != first, 20, "the new process")
    check_drain_waits(scene, proxy.http_port, task, sidecar)
    check_drain_ends(task)


@test(seconds=60)
def test_a_task_is_not_told_drained_just_after_somebody_else_has_loaded_its_server(scene):
    written = Reloading(scene)
    haproxy = written.start()
    sidecar = scene.sidecar(haproxy, more=written.settings("render"))
    task = scene.task(sidecar, "task")
    sidecar.log.wait_for('configuration file is written.*"servers":1', 20)
    # Wait for a response to any command, so that the sidecar is not frozen while it is still handling the write.
    sidecar.command("servers")
    freeze(sidecar.pid)
    signal_reload(haproxy.pid)
    wait_until(haproxy.servers, 20, "the new process")
    check_drain_waits(scene, haproxy.http_port, task, sidecar.pid)
    written.wait_nodes()
    signal_reload(haproxy.pid)
    check_drain_ends(task)
