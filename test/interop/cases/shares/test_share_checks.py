"""Tests that `shoal share` and `shoal rollout` warn of changes that are probably mistakes."""
from rig import POOL, test
from rig.cli.commands import run
from rig.shares.deployments import Service, with_old_task


@test(seconds=60)
def test_share_warns_of_a_mistyped_tag_and_of_a_version_that_was_rolled_back(scene):
    service, _ = with_old_task(scene, "v1")
    service.task("new", "v2").start()
    run(service.sidecar, "wait --serving 2 --timeout 40s")
    run(service.sidecar, f"share {POOL} version=v1 100%")
    undo = f"share {POOL} version=v1 100%"
    run(service.sidecar, f"share {POOL} version=v22 100%", says=["every running version is now on standby", undo])
    run(service.sidecar, undo)
    run(service.sidecar, f"share {POOL} version=v2 0%")
    run(service.sidecar, f"share {POOL} version=v2 100%", says=["version=v2 was rolled back"])


@test(seconds=60)
def test_share_warns_of_a_static_algorithm_before_the_canary_runs(scene):
    haproxy = scene.haproxy(balance="static-rr", slots=4)
    service = Service(scene, scene.sidecar(haproxy), haproxy.http_port)
    service.task("old", "v1").start()
    run(service.sidecar, "wait --serving 1 --timeout 40s")
    warning = "version=v2 may get far more than 5%"
    run(service.sidecar, f"share {POOL} version=v2 5%", says=[warning])
    service.task("new", "v2").start()
    run(service.sidecar, "wait --serving 2 --timeout 40s")
    run(service.sidecar, f"rollout {POOL} version=v2 --steps 5 --hold 1s --timeout 1s", 75, [warning])
