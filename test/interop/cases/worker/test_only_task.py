"""Tests that a stopping task keeps taking new requests while it waits for long-lived connections, such as WebSockets,
if no other task can take them."""
import os
import pathlib
import signal

from rig import check, test, wait_until
from rig.cli.commands import run
from rig.proxy.application import HOST, Application

SERVES_ON = "this one serves on while it drains"


def restart(app, *tasks):
    for task in tasks:
        task.signal(signal.SIGTERM)
    for task in tasks:
        check(task.wait(30) == 0, f"{task.name} has failed")
    app.proxy.wait_serving(tasks[0].start())
    app.load.finish()


@test()
def test_a_restart_of_the_only_task_with_an_idle_websocket_fails_no_request(scene):
    app = Application(scene)
    websocket = app.websocket()
    restart(app, app.task)
    websocket.close()


@test()
def test_a_stop_of_the_only_task_right_after_a_renewal_spares_the_old_workers_websocket(scene):
    app = Application(scene, budget="28s")
    websocket = app.websocket()
    run(app.task, f"renew {app.task.name}")
    app.task.signal(signal.SIGTERM)
    app.task.log.wait_for(SERVES_ON, 10)
    app.load.finish()
    websocket.check_echoes()
    websocket.close()
    check(app.task.wait(30) == 0 and not app.task.log.count("drain cut short"), "the drain was cut short")


@test()
def test_a_restart_of_all_tasks_with_websockets_fails_no_request(scene):
    app = Application(scene)
    second = app.add_task("second")
    websockets = [app.websocket() for _ in range(6)]
    restart(app, app.task, second)
    websockets.clear()


@test()
def test_a_restart_of_the_only_task_in_etcd_with_an_event_stream_fails_no_request(scene):
    app = Application(scene, by_etcd=True, budget="18s")
    stream = app.proxy.client.connect(HOST)
    stream.request("GET", "/stream?ms=200&parts=300")
    check(stream.getresponse().status == 200, "the stream has not begun")
    restart(app, app.task)


@test()
def test_the_only_task_serves_until_another_does_and_keeps_its_websocket(scene):
    app = Application(scene, budget="28s")
    websocket = app.websocket()
    app.task.signal(signal.SIGTERM)
    app.task.log.wait_for(SERVES_ON, 10)
    app.install("v2")
    app.add_task("second")
    wait_until(lambda: app.versions() == {"v2"}, 10, "the stopping task to leave rotation")
    websocket.check_echoes()
    websocket.close()
    check(app.task.wait(30) == 0 and not app.task.log.count("drain cut short"), "the drain was cut short")
    app.load.finish()


@test()
def test_the_only_task_stops_as_soon_as_its_download_has_ended(scene):
    app = Application(scene, budget="28s")
    download = app.proxy.client.connect(HOST)
    download.request("GET", "/stream?ms=200&parts=30")
    answer = download.getresponse()
    restart(app, app.task)
    check(answer.read() == b"part" * 30 and not app.task.log.count("drain cut short"), "the drain was cut short")


@test()
def test_a_health_restart_of_the_only_task_with_a_websocket_fails_no_request(scene):
    status = scene.path("status")
    app = Application(scene, f"--status-file {status}", health="http:/status", health_interval="300ms",
                      health_action="restart")
    websocket = app.websocket()
    app.install("v2")
    pathlib.Path(status).write_text("503")
    app.task.log.wait_for("the unhealthy worker is replaced", 15)
    os.remove(status)
    wait_until(lambda: app.versions() == {"v2"}, 30, "the new worker", every=0.5)
    app.load.finish()
    websocket.close()


@test()
def test_the_only_task_does_not_serve_on_with_a_worker_that_hangs(scene):
    hang = pathlib.Path(scene.path("hang"))
    app = Application(scene, f"--hang-file {hang}", budget="6s", health="http:/", health_interval="300ms",
                      health_action="restart")
    websocket = app.websocket()
    app.load.finish()
    hang.touch()
    app.task.log.wait_for("drain cut short", 30)
    check(not app.task.log.count(SERVES_ON), "the hung worker has returned to rotation")
    websocket.close()
