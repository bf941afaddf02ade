"""Tests `task.warm_up`, which lowers a new worker's weight in HAProxy until the worker can keep up with its
requests."""
import os
import signal

from rig import PROGRAMS, PYTHON, check, etcd, hold_true, merged, test, wait_until
from rig.clients import Traffic
from rig.haproxy.written_file import Reloading

WARMING = "it is warming up"


def start_task(scene, sidecar, name, warm_up="0s", words="", more=None):
    command = [PYTHON, os.path.join(PROGRAMS, "cold_worker.py"), *words.split()]
    return scene.task(sidecar, name, more=merged({"task": {"warm_up": warm_up}, "worker": {"command": command}}, more))


def weights(haproxy):
    return sorted(server.weight for server in haproxy.servers() or [] if server.in_rotation)


def wait_weights(haproxy, *wanted):
    """Waits until the sorted weights of the servers in rotation are in the ranges `wanted`, one range per server."""
    def are_wanted():
        found = weights(haproxy)
        return len(found) == len(wanted) and all(weight in bounds for weight, bounds in zip(found, wanted))
    wait_until(are_wanted, 30, f"the weights {wanted}", every=0.05)


# A warm-up begins at weight 10, so a lower weight proves that the sidecar has reacted to slow or refused requests.
LOWEST, LOW, FULL = range(1, 10), range(1, 100), [100]


def check_that_weights_follow_the_load(scene, haproxy, words):
    sidecar = scene.sidecar(haproxy)
    warm = start_task(scene, sidecar, "warm")
    wait_weights(haproxy, FULL)
    Traffic(haproxy.http_port, seconds=120)
    start_task(scene, sidecar, "cold", "1h", words)
    wait_weights(haproxy, LOWEST, FULL)
    check(WARMING in sidecar.command("servers"), "shoal servers does not mention the warm-up")
    check(WARMING in str(sidecar.get("/v1/status")), "the status does not mention the warm-up")

    sidecar.kill()
    sidecar.start()
    wait_until(lambda: WARMING in sidecar.command("servers"), 30, "the warm-up under the next sidecar", every=0.2)
    quick = start_task(scene, sidecar, "quick", "1h")
    wait_weights(haproxy, LOWEST, FULL, FULL)

    for task in (warm, quick):
        task.signal(signal.SIGTERM)
    wait_weights(haproxy, FULL)


@test(seconds=120)
def test_warm_up_spares_a_worker_whose_requests_queue(scene):
    check_that_weights_follow_the_load(scene, scene.haproxy(), "first=999 cold=3 threads=1")


@test(seconds=120)
def test_warm_up_spares_a_refusing_worker_in_a_slot(scene):
    check_that_weights_follow_the_load(scene, scene.haproxy(slots=4), "first=999 threads=0 refuse=429")


@test(seconds=120)
def test_warm_up_with_etcd_alone_ends_and_begins_again_after_a_renewal(scene):
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy()
    scene.sidecar(haproxy, more=cluster.settings())
    start_task(scene, [], "warm", more=cluster.settings())
    wait_weights(haproxy, FULL)
    task = start_task(scene, [], "cold", "4s", more=cluster.settings(value="json"))
    wait_weights(haproxy, LOW, FULL)
    wait_weights(haproxy, FULL, FULL)
    task.signal(signal.SIGHUP)
    wait_weights(haproxy, LOW, FULL)


@test(seconds=120)
def test_warm_up_begins_again_for_a_worker_that_restarts_in_rotation(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    start_task(scene, sidecar, "warm")
    task = scene.task(sidecar, "cold", more={"task": {"warm_up": "4s"},
                                             "worker": {"restart": "always", "backlog_wait": "30s"}})
    haproxy.wait_in_rotation("warm", "cold")
    wait_until(lambda: WARMING not in sidecar.command("servers"), 30, "the end of the warm-up", every=0.3)
    wait_weights(haproxy, FULL, FULL)
    os.kill(task.worker.pid, signal.SIGKILL)
    wait_weights(haproxy, LOW, FULL)


@test(seconds=120)
def test_warm_up_causes_no_reload_and_says_that_it_has_no_effect(scene):
    written = Reloading(scene)
    haproxy = written.start()
    sidecar = written.sidecar()
    start_task(scene, sidecar, "warm")
    haproxy.wait_in_rotation("warm", timeout=30)
    start_task(scene, sidecar, "cold", "1h")
    wait_until(lambda: "task.warm_up has no effect" in sidecar.command("servers"), 30, "the remark", every=0.3)
    wait_weights(haproxy, FULL, FULL)
    text = written.text()
    Traffic(haproxy.http_port)
    hold_true(lambda: written.text() == text, 3, "the file stays as it is")
