"""Tests a task that declares a second service port, on which its worker never accepts connections."""
import signal

from rig import POOL, check, test, wait_until
from rig.workers import POOLS, task_of

RENEWAL_DRAIN_TIMEOUT = 5


@test(seconds=60)
def test_a_closed_service_neither_skips_nor_stalls_the_drain_of_a_second_renewal(scene):
    haproxy = scene.haproxy(pools=POOLS)
    proxy = scene.sidecar(haproxy)
    task = task_of(scene, proxy, "t", worker=())
    # Start a second task, because a backend's only task stays in rotation while it replaces its worker (a renewal), and
    # this test needs a drain.
    task_of(scene, proxy, "other", worker=())
    for count in (1, 2):
        for pool in (POOL, "mobile"):
            haproxy.wait_in_rotation("t", "other", pool=pool)
        mark = task.log.mark()
        task.signal(signal.SIGHUP)
        wait_until(lambda n=count: len(task.worker.lines("end")) == n, 20, "the old generation's end")
        check(task.log.find("sidecar confirms the drain", mark), f"renewal {count} did not drain the old worker")
    waited = task.worker.lines("sigterm")[1]["t"] - task.worker.lines("start")[2]["t"]
    check(waited < RENEWAL_DRAIN_TIMEOUT, f"the second drain ran into its timeout: {waited:.1f} s")
