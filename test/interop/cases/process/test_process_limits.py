"""Tests shoal under low limits on memory, open files and processes. shoal must either work, or report the limit and
what to change."""
import os
import subprocess

from rig import SHOAL, check, http_get, test, wait_until

MIB = 1 << 20


def start_under(limit, shoal):
    shoal.inside = ["prlimit", limit]
    return shoal.start()


def check_serves_under(scene, limit, more=None):
    haproxy = scene.haproxy()
    sidecar = start_under(limit, scene.sidecar(haproxy, more=more, start=False))
    task = start_under(limit, scene.task(sidecar, "task", more=more, start=False))
    haproxy.wait_in_rotation("task")
    check(http_get(haproxy.http_port)[0] == 200, "no answer")
    check(task.stop() == 0, "the task did not stop with 0")
    return sidecar


@test(seconds=60)
def test_too_little_address_space_is_named_with_the_setting_that_helps(scene):
    for option, named in (("as", "ulimit -v"), ("data", "ulimit -d")):
        for mib in (24, 64, 256):
            for shoal in (scene.member(f"s-{option}-{mib}", start=False),
                          scene.task([], f"t-{option}-{mib}", start=False)):
                status = start_under(f"--{option}={mib * MIB}", shoal).wait(10)
                check(status == 71 and shoal.log.find(rf"Lower gossip\.members_max.*{named}.* {mib} MiB"),
                      f"{shoal.name} ended with {status}")
    # According to the figures in the error message, 5500 members only just fit into 256 MiB.
    check_serves_under(scene, f"--as={256 * MIB}", {"gossip": {"members_max": 5500}})


@test(seconds=60)
def test_both_roles_serve_with_64_open_files(scene):
    sidecar = check_serves_under(scene, "--nofile=64")
    check(sidecar.log.find('"warn","event":"the limit of open files is low","limit":64.*ulimit -n'), "no warning")


@test(seconds=60)
def test_too_few_open_files_are_named_and_the_command_is_not_blamed(scene):
    outcomes = set()
    for limit in (4, 8, 20, 31, 32, 34, 36, 38, 40, 44, 64):
        services = [{"name": f"s{i}", "listen": "127.0.0.1:0", "backend": f"b{i}"} for i in range(8)]
        task = start_under(f"--nofile={limit}", scene.task([], f"t{limit}", start=False, more={
            "task": {"service": services, "listen": None, "backend": None},
            "worker": {"command": ["sleep", "60"], "log": "wrap"}}))
        wait_until(lambda: not task.running() or task.log.find('"worker started"'), 10, f"an outcome at {limit}")
        outcomes.add(task.program.process.poll())
        check(task.running() or task.log.find("ulimit -n"), f"{limit} is not named")
        check(not task.log.find("worker.command"), f"the command is blamed at {limit}")
        task.kill()
    check({None, 71, 126} <= outcomes, f"not each of: it runs, it refuses, the worker cannot start; but {outcomes}")
    asked = subprocess.run(["prlimit", "--nofile=5", SHOAL, "status"], capture_output=True, text=True, check=False)
    check(asked.returncode == 71 and "ulimit -n" in asked.stderr, f"{asked}")


@test(seconds=60)
def test_a_low_soft_limit_of_open_files_is_raised_for_shoal_and_kept_for_the_worker(scene):
    task = start_under("--nofile=16:1024", scene.task([], "task", start=False, more={
        "worker": {"command": ["sh", "-c", "echo limit $(ulimit -n); exec sleep 60"]}}))
    task.log.wait_for("^limit 16$", 10)


@test(seconds=60)
def test_too_few_processes_are_named_and_the_command_is_not_blamed(scene):
    task = scene.task([], "task", start=False, more={"worker": {"command": ["sleep", "60"]}})
    if os.getuid() == 0:  # RLIMIT_NPROC does not apply to root.
        task.run_as()
    task.inside = [*task.inside, "prlimit", "--nproc=1"]
    check(task.start().wait(10) != 0 and task.log.find("ulimit -u"), "the limit is not named")
    check(not task.log.find("worker.command"), "the command is blamed")
