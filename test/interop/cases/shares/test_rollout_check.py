"""Tests `shoal rollout --check`, which runs a user's command at each step and rolls back if the command fails."""
import os
import shlex

from programs.grpc_load import GrpcLoad
from rig import PROGRAMS, PYTHON, SHOAL, Log, Skip, check, free_port, is_running, keeping, test, wait_until
from rig.platforms.release_program import is_static
from rig.shares.rollout import Rollout
from rig.shares.services import Service, Site, side_by_side


def checked(service, command, *flags):
    """Starts the rollout of a healthy version with `--check command`.

    Returns the rollout, and the file whose path `command` gets in $OUT."""
    service.start("v1")
    service.stage("v2")
    service.visitors()
    out = Log(service.scene.path(f"{service.name}.out"))
    return service.rollout("v2", "--check", f"OUT={shlex.quote(out.path)}; {command}", *flags), out


def check_all_end(pids):
    check(pids.text(), "the check has not run")
    wait_until(lambda: not any(map(is_running, pids.text().split())), 10, "the end of the check's processes")


def passes(service):
    rollout, pids = checked(service, 'sleep 170 & echo $! >>"$OUT"; '
                            "echo saw $ROLLOUT_BACKEND $ROLLOUT_TAG $ROLLOUT_STEP $ROLLOUT_SHARE")
    service.check_done(rollout)
    seen = {line for line in rollout.stderr.text().splitlines() if line.startswith("saw ")}
    check(seen == {"saw passes version=v2 1 50", "saw passes version=v2 2 100"}, seen)
    check_all_end(pids)


def fails_last(service):
    rollout, _ = checked(service, "test $ROLLOUT_STEP = 1")
    service.check_rolled_back(rollout, "check", percent=100)


HANGS = 'trap "" TERM; sleep 170 & echo $$ $! >>"$OUT"; wait'


def hangs(service):
    rollout, pids = checked(service, HANGS, "--check-timeout", "4s")
    service.check_rolled_back(rollout, "check")
    check_all_end(pids)


def interrupted(service):
    rollout, pids = checked(service, HANGS)
    wait_until(pids.text, 40, "the check")
    rollout.process.terminate()
    rollout.check_ends(143, "interrupted")
    check_all_end(pids)


def overtaken(service):
    """Failing requests must cause a rollback even while the check command is still running."""
    rollout, pids = checked(service, HANGS)
    wait_until(pids.text, 40, "the check")
    service.set("status=500", service.tasks["v2"])
    service.check_rolled_back(rollout, "errors")
    check_all_end(pids)


@test(seconds=180)
def test_rollout_check_runs_in_each_step_has_a_deadline_and_leaves_no_process(scene):
    side_by_side(scene, {"passes": passes, "fails-last": fails_last, "hangs": hangs, "interrupted": interrupted,
                         "overtaken": overtaken})


@test(seconds=120, home="release")
def test_rollout_check_without_a_shell_runs_plain_words_and_refuses_the_rest_before_any_change(scene):
    """Runs the rollout in a chroot of the test's directory, which has no /bin/sh, just like shoal's container image."""
    if not is_static(SHOAL):
        raise Skip("needs the static program")
    service = Service(Site(scene, ["web"]), "web")
    program, socket = (path.removeprefix(scene.dir)
                       for path in (scene.public_copy(SHOAL), service.site.sidecar.control_socket))
    service.start("v1")
    service.stage("v2")
    service.visitors()

    def rollout(command):
        return Rollout(scene, "web", [
            *keeping("sys_chroot"), "chroot", scene.dir, program, "rollout", "web", "version=v2", "--steps", "50,100",
            "--hold", "2s", "--min-requests", "20", "--control-socket", socket, "-o", "json", "--check", command])
    for command in (f"{program} version && {program} version", f"A=b {program} version", f"{program} 'version'"):
        refused = rollout(command)
        check(refused.process.wait(30) == 1 and "needs /bin/sh" in refused.stderr.text(), refused)
        check(service.rule() == "version=v2 0%" and not refused.events("step"), refused)
    service.check_rolled_back(rollout(f"{program} no-such-command"), "check")
    service.check_done(rollout(f"{program}  status --control-socket={socket}"))


@test(seconds=180, home="extra")
def test_rollout_check_finds_a_grpc_status_that_haproxy_does_not_count(scene):
    port = free_port()
    site = Site(scene, ["web", "calls"], more={"haproxy.backend.calls": {"server_options": "proto h2 check"}},
                lines=f"\nfrontend h2\n    bind 127.0.0.1:{port} proto h2\n    default_backend calls\n")
    service = Service(site, "calls")

    def worker(*words):
        services = [{"name": "grpc", "backend": "calls"}, {"name": "http", "backend": "web"}]
        return {"task": {"backend": None, "listen": None, "service": services},
                "worker": {"command": [PYTHON, os.path.join(PROGRAMS, "grpc_worker.py"), *words], "socket": "reserve"}}
    service.start("v1", more=worker("v1"))
    service.stage("v2", more=worker("v2", "--fail"))
    rollout = service.rollout("v2", "--check", shlex.join([PYTHON, os.path.join(PROGRAMS, "grpc_check.py"), str(port)]))
    end = rollout.check_ends(1, "rolled_back", "v1")
    check((end["reason"], end["step"]) == ("check", 1) and "INTERNAL" in rollout.stderr.text(), rollout)
    check("gRPC" in rollout.notes(), f"no note on gRPC: {rollout.notes()}")
    calls = GrpcLoad(port).result()
    check(calls["failed"] == 0 and set(calls["by_worker"]) == {"v1"}, calls)
