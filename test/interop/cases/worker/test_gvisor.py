"""Tests a task under gVisor, whose kernel reports neither accept queue lengths nor the state of each connection."""
import subprocess

from rig import AS_ROOT, PYTHON, SHOAL, WORKER, Skip, check, hold_true, test

READY = '"event":"worker ready"'


def under_gvisor(scene, name, *words):
    runsc = [*AS_ROOT, "runsc", f"--root={scene.path('runsc')}", "--network=none", "--ignore-cgroups", "do"]
    if subprocess.run([*runsc, "true"], stdin=subprocess.DEVNULL, capture_output=True, timeout=40,
                      check=False).returncode != 0:
        raise Skip("runsc cannot start a sandbox here")
    return scene.run(name, [*runsc, SHOAL, "task", "--log-format", "json", "--control-socket", "off", "--bind",
                            "127.0.0.1:7947", "--listen", "127.0.0.1:8080", *words])


@test(seconds=120)
def test_under_gvisor_a_worker_is_ready_only_when_it_accepts_and_what_is_unknown_is_said(scene):
    sleeper = under_gvisor(scene, "sleeper", "--task-adaptive-weight", "true", "--", "sleep", "99")
    sleeper.log.wait_for('"level":"warn","event":"this kernel does not report the accept queue', 40)
    server = under_gvisor(scene, "server", "--", PYTHON, WORKER, "--name", "server", "--log", "/dev/null")
    server.log.wait_for(READY, 40)
    hold_true(lambda: not sleeper.log.find(READY), 1, "a worker that never accepts is not ready")
    check(sleeper.running(), "it has ended")
