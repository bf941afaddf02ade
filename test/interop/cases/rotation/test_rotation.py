"""Tasks come into rotation, leave it in the right order, and their servers leave HAProxy's table."""
import signal
import time

from rig import GRACE_SECONDS, POOL, check, hold_true, http_get, is_running, row_of, test, wait_until
from rig.clients import HeldRequest, Load
from rig.haproxy.reloads import ABOUT_ROOT
from rig.limits import ENDLESS_STOP


@test(seconds=60)
def test_three_tasks_answer_through_haproxy(scene):
    haproxy = scene.haproxy(balance="roundrobin")  # leastconn looks at weights under load alone.
    proxy = scene.sidecar(haproxy)
    names = ["one", "two", "three"]
    begun = time.monotonic()
    tasks = [scene.task(proxy, name, more={"task": {"weight": 50 if name == "two" else 100}}) for name in names]
    haproxy.wait_in_rotation(*names)
    scene.say(f"three tasks in rotation {time.monotonic() - begun:.2f} s after their start")
    for task in tasks:
        server = haproxy.server_of(task.name)
        check(server.address == "127.0.0.1" and server.port == task.worker.first("start")["port"],
              f"{server} is not where {task.name}'s worker listens")
    check(haproxy.server_of("one").weight == 100 and haproxy.server_of("two").weight == 50,
          f"weights are not the tasks': {haproxy.servers()}")
    answers = [http_get(haproxy.http_port)[1].get("x-worker") for _ in range(50)]
    check(set(answers) == set(names), f"answers came from {sorted(set(answers))}")
    check(answers.count("one") > answers.count("two"), "the task of half the weight got as much as the others")


@test(seconds=60)
def test_haproxy_has_nothing_to_say_about_the_packaged_configuration(scene):
    haproxy = scene.haproxy(pools=["shoal"])
    said = [line for line in haproxy.program.log.text().splitlines() if "NOTICE" not in line and ABOUT_ROOT not in line]
    check(not said, f"HAProxy has something to say about it: {said}")
    proxy = scene.sidecar(haproxy, more={"haproxy": {"backend": None}})
    scene.task(proxy, "task", more={"task": {"backend": None}})
    haproxy.wait_in_rotation("task", pool="shoal")
    check(http_get(haproxy.http_port)[1].get("x-worker") == "task", "no answer from the task")


@test(seconds=60)
def test_a_stopped_task_is_out_of_rotation_before_its_worker_gets_the_signal(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    stay = scene.task(proxy, "stay")
    go = scene.task(proxy, "go", worker=["--ask-on-term", haproxy.socket, POOL], more=ENDLESS_STOP)
    haproxy.wait_in_rotation("stay", "go")
    load = Load(haproxy.http_port, 20)
    wait_until(lambda: http_get(haproxy.http_port)[1].get("x-worker") == "go", 5, "an answer of the task that will go")
    begun = time.monotonic()
    status = go.stop(timeout=25)
    took = time.monotonic() - begun
    check(status == 0, f"a stop that was asked for ended with status {status}")
    told = go.worker.wait_for("sigterm")
    row = row_of(told["table"], "go")
    check(row is not None, "its server was deleted before the worker had been told to stop")
    check(int(row[6]) & 1 and int(row[7]) == 0, f"at the worker's SIGTERM HAProxy still had: {' '.join(row)}")
    check(go.worker.first("end")["after_term"] == 0, "requests came to the worker after its SIGTERM")
    haproxy.wait_deleted("go", GRACE_SECONDS + 20)
    result = load.result(more_than=100)
    check(result["failed"] == 0 and result["ok"] > 100, f"{result['failed']} requests failed: {result['errors']}")
    check(haproxy.in_rotation("stay") and stay.running(), "the other task suffered")
    scene.say(f"stop of a task with traffic took {took:.2f} s; {result['ok']} requests, {result['failed']} failed")


@test(seconds=60)
def test_a_request_in_flight_ends_well_when_its_task_is_stopped(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "slow", worker=["--ask-on-term", haproxy.socket, POOL])
    haproxy.wait_in_rotation("slow")
    held = HeldRequest(scene, haproxy.http_port)
    begun = time.monotonic()
    task.signal(signal.SIGTERM)
    haproxy.wait_out_of_rotation("slow", timeout=3)
    out_after = time.monotonic() - begun
    hold_true(lambda: not task.worker.first("sigterm"), 1, "the worker runs on while a request is in flight")
    check(held.release() == 200, "the request in flight failed")
    check(task.wait(20) == 0, "not 0")
    scene.say(f"out of rotation {out_after * 1000:.0f} ms after SIGTERM")


@test(seconds=90)
def test_a_killed_task_leaves_rotation_in_time_and_is_deleted_after_the_grace(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    stay = scene.task(proxy, "stay")
    victim = scene.task(proxy, "victim")
    haproxy.wait_in_rotation("stay", "victim")
    worker = victim.worker.pid
    killed = time.monotonic()
    victim.kill()
    wait_until(lambda: not is_running(worker), 10, "the worker's death after its parent's")
    # HAProxy's own check may mark it down before; what counts is that shoal puts it into maintenance.
    wait_until(lambda: (haproxy.server_of("victim") or stay) is stay or haproxy.server_of("victim").admin & 1, 20,
               "the killed task's server in maintenance")
    out = time.monotonic()
    check(haproxy.server_of("victim") is not None, "the server was deleted without its time in maintenance")
    haproxy.wait_deleted("victim", GRACE_SECONDS + 15)
    deleted = time.monotonic()
    check(deleted - killed > GRACE_SECONDS, f"deleted {deleted - out:.1f} s after maintenance")
    check(haproxy.in_rotation("stay"), "the other task left rotation too")
    check(haproxy.running(), "HAProxy has died")
    scene.say(f"killed task in maintenance after {out - killed:.1f} s, deleted {deleted - out:.1f} s later")


@test(seconds=60)
def test_a_task_that_comes_back_gets_a_server_of_its_own_at_once(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    first = scene.task(proxy, "again")
    haproxy.wait_in_rotation("again")
    before = haproxy.server_of("again").name
    check(first.stop() == 0, "not 0")
    second = scene.task(proxy, "again", worker=[], more={"gossip": {"bind": first.gossip}}, start=False)
    second.start()
    wait_until(lambda: any(s.in_rotation and s.name != before for s in haproxy.servers() if s.belongs_to("again")), 10,
               "the second start's own server in rotation")
