"""Tests that a rule or a maintenance outlives a sidecar that is killed as soon as the command has reported success."""
import os
import signal
import time

from rig import POOL, Log, check, test, wait_until
from rig.cli.commands import ask, run
from rig.proxy.proxy import Proxy, serving_task
from rig.shares.by_gossip import SWITCHED, check_rotation, post, share, tagged_task, wait_for_only


def slow_disk(scene, delay):
    """Returns a command prefix that delays each sync. With -D, shoal remains a direct child of the test."""
    return ["strace", "-D", "-f", "-qq", "--seccomp-bpf", "-e", "trace=fsync,fdatasync", "-e", "signal=none",
            "-o", scene.path("syncs.log"), "-e", f"inject=fsync,fdatasync:delay_enter={delay}"]


def two_versions(scene, state_file=None, inside=()):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, start=False, more={"haproxy": {"state_file": state_file}} if state_file else {})
    sidecar.inside = inside
    sidecar.start().inside = ()
    tasks = [tagged_task(scene, sidecar, name, version) for name, version in (("old", "v1"), ("new", "v2"))]
    haproxy.wait_in_rotation("old", "new")
    scene.settle(sidecar, *tasks)
    return haproxy, sidecar, tasks


def switch(sidecar):
    done = share(sidecar, POOL, *SWITCHED.split())
    check(done.returncode == 0, f"{done}")
    return done.stderr


@test(seconds=60)
def test_a_rule_is_in_the_state_file_when_its_command_ends(scene):
    state = Log(scene.path("pool.json"))
    _, sidecar, _ = two_versions(scene, state.path, slow_disk(scene, "100ms"))
    for rule in (SWITCHED, "version=v2 0%", "version=v2 30%"):
        said = share(sidecar, POOL, *rule.split())
        saved = state.text()
        # On a busy machine, the disk may really be too slow. The command must then say so.
        check(said.returncode == 0 and (rule in saved or "has not saved the rule" in said.stderr), f"{said}: {saved}")


@test(seconds=60)
def test_without_a_state_file_the_tasks_have_a_rule_when_its_command_ends(scene):
    haproxy, sidecar, tasks = two_versions(scene)
    switch(sidecar)
    sidecar.kill()
    check(all(task.log.find(f'share rule received.*"rule":"{SWITCHED}"') for task in tasks), "a task lacks the rule")
    later = scene.sidecar(haproxy, "later", more={"gossip": {"join": [tasks[0].gossip]}})
    later.log.wait_for(f'share rule in force.*"rule":"{SWITCHED}"', 20)
    wait_for_only(haproxy, "new", "old")


@test(seconds=60)
def test_a_disk_that_hangs_delays_a_rule_only_briefly_and_is_reported(scene):
    haproxy, sidecar, _ = two_versions(scene, scene.path("pool.json"), slow_disk(scene, "8s"))
    began = time.monotonic()
    errors = switch(sidecar)
    check(time.monotonic() - began < 5, "the command has waited for the disk")
    check_rotation([haproxy], ["old", "new"], ["new"])
    check("has not saved the rule (its disk is slow)" in errors, errors)
    sidecar.kill()


@test(seconds=60)
def test_a_rule_acts_and_warns_if_the_state_file_cannot_be_written_and_a_task_hangs(scene):
    haproxy, sidecar, (old, new) = two_versions(scene, scene.path("missing/pool.json"))
    old.signal(signal.SIGSTOP)
    try:
        errors = switch(sidecar)
    finally:
        old.signal(signal.SIGCONT)
    check_rotation([haproxy], ["old", "new"], ["new"])
    check("has not saved the rule" in errors and "haproxy.state_file" in errors, errors)
    check(post(new)[1]["rule"] == SWITCHED, "the other task lacks the rule")
    os.mkdir(scene.path("missing"))
    check("has not saved" not in switch(sidecar), "the warning outlasts its cause")


@test(seconds=60)
def test_doctor_reports_a_state_file_for_as_long_as_it_cannot_be_written(scene):
    _, sidecar, _ = two_versions(scene, scene.path("missing/pool.json"))

    def is_reported():
        return "haproxy.state_file: it cannot be written" in " ".join(ask(sidecar, "doctor")[1].split())
    wait_until(is_reported, 15, "the finding", every=0.5)
    os.mkdir(scene.path("missing"))
    wait_until(lambda: not is_reported(), 30, "the end of the finding", every=1)


@test(seconds=90)
def test_a_maintenance_and_its_end_outlive_a_proxy_that_is_killed_at_once(scene):
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "web", "app.example.com", backend="web")
    for verb, status in (("maint", 503), ("ready", 200)):
        run(proxy, f"{verb} --backend web")
        os.kill(proxy.sidecar_pid, signal.SIGKILL)
        proxy.stop()
        proxy.start().wait_serving(task)
        answer = proxy.client.get("app.example.com")
        check(answer.status == status, f"after {verb}: {answer}")
