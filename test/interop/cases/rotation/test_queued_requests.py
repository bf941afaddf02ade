"""Tests that requests in HAProxy's queue are still served when the last tasks of their backend stop."""
import csv
import pathlib
import signal
from concurrent.futures import ThreadPoolExecutor

from rig import POOL, HAProxy, check, etcd, hold_true, http_get, merged, test, wait_until
from rig.clients import HeldRequest, Load
from rig.haproxy.written_file import Reloading

ONE_AT_A_TIME = {"haproxy": {"server_options": "check maxconn 1"}}


def patient(text):
    """Returns the configuration `text` with a longer queue timeout, `maxconn 1`, and no keep-alive to servers.

    Without keep-alive, each queued request needs a new connection, which the stopping task must still accept."""
    return text.replace("timeout queue 5s", "timeout queue 15s\n    option http-server-close").replace(
        "check inter 500ms", "check maxconn 1")


def patient_haproxy(scene, **options):
    haproxy = HAProxy(scene, **options)
    config = pathlib.Path(haproxy.config)
    config.write_text(patient(config.read_text()))
    return haproxy.start()


def queued(haproxy):
    rows = csv.DictReader(haproxy.tell(f"show stat {POOL} 6 -1").lstrip("# ").splitlines())
    return sum(int(row["qcur"]) for row in rows)


def stop_with_a_queue(scene, haproxy, tasks, meanwhile=lambda: None):
    wait_until(lambda: sum(s.in_rotation for s in haproxy.servers() or []) == len(tasks), 30, "all in rotation")
    scene.settle()
    held = [HeldRequest(scene, haproxy.http_port) for _ in tasks]
    with ThreadPoolExecutor(3) as pool:
        answers = pool.map(lambda _: http_get(haproxy.http_port, "/slow?ms=200", timeout=30)[0], range(3))
        wait_until(lambda: queued(haproxy) == 3, 10, "three requests in the queue")
        for task in tasks:
            task.signal(signal.SIGTERM)
        meanwhile()
        # A stopping task begins to drop new connections if its sidecar has not acted within 2 s. Keep the requests
        # queued for longer than that, to show that the task does not drop their connections.
        hold_true(lambda: not any(task.worker.first("sigterm") for task in tasks), 2.5, "the workers run on")
        statuses = [one.release() for one in held] + list(answers)
    check(set(statuses) == {200}, f"statuses: {statuses}")
    check(all(task.wait(12) == 0 for task in tasks), "a task did not end well")


@test(seconds=60)
def test_the_last_task_serves_the_queued_requests_and_stops_although_more_keep_coming(scene):
    haproxy, loads = patient_haproxy(scene), []
    task = scene.task(scene.sidecar(haproxy, more=ONE_AT_A_TIME), "t", worker=["--slow", 100])
    stop_with_a_queue(scene, haproxy, [task], lambda: loads.append(Load(haproxy.http_port, seconds=40, clients=4)))


@test(seconds=60, home="long-variations")
def test_tasks_in_slots_that_stop_together_serve_the_queued_requests(scene):
    haproxy = patient_haproxy(scene, slots=3)
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"method": "slots"}})
    stop_with_a_queue(scene, haproxy, [scene.task(sidecar, name) for name in "ab"])


@test(seconds=60, home="long-variations")
def test_the_last_task_serves_the_queued_requests_that_a_hash_has_bound_to_it(scene):
    haproxy = patient_haproxy(scene, balance="source\n    hash-type consistent")
    stop_with_a_queue(scene, haproxy, [scene.task(scene.sidecar(haproxy, more=ONE_AT_A_TIME), "t")])


@test(seconds=60, home="long-variations")
def test_the_last_task_serves_the_queued_requests_in_mode_reload(scene):
    written = Reloading(scene)
    written.write_template(patient(written.original))
    stop_with_a_queue(scene, written.start(), [scene.task(written.sidecar(**ONE_AT_A_TIME), "t")])


@test(seconds=60, home="long-variations")
def test_the_last_task_serves_the_queued_requests_with_etcd(scene):
    haproxy, store = patient_haproxy(scene), etcd.Cluster(scene)
    scene.sidecar(haproxy, more=merged(ONE_AT_A_TIME, store.settings()))
    stop_with_a_queue(scene, haproxy, [scene.task([], "t", more=store.settings())])
