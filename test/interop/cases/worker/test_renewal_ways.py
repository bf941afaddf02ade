"""Tests each way in which `shoal renew` can replace a worker: on a new port, on the same socket, or by stopping the old
worker first.

The backend has only one task. During a renewal, clients send requests to it and keep a WebSocket open."""
import pathlib

from rig import check, children_of, free_port, test, wait_until
from rig.cli.commands import run
from rig.proxy.application import ON_PORT, Application


def renew(app, version):
    app.install(version)
    run(app.task, f"renew {app.task.name}")
    check(app.versions() == {version}, f"{version} does not serve alone")


def port_in(scene):
    """Writes a free port into the file `port`, and returns the file's directory."""
    pathlib.Path(scene.path("port")).write_text(str(free_port()))
    return scene.dir


def renew_on_new_port(app):
    websocket = app.websocket()
    renew(app, "v2")
    app.load.wait(40)
    websocket.check_echoes()
    # The first worker still has the WebSocket, so this renewal has to wait until that worker's drain times out.
    renew(app, "v3")
    # A real client closes its side too. HAProxy 3.2 keeps a half-closed tunnel, and the next drain would wait for it.
    websocket.close()
    wait_until(lambda: len(children_of(app.task.pid)) == 1, 20, "the end of the old workers")
    check(app.task.log.count("drain cut short") == 1, "only the websocket should have been cut")
    app.load.finish()


@test()
def test_a_worker_renewed_on_a_new_port_keeps_its_websocket_for_the_drain(scene):
    renew_on_new_port(Application(scene, ON_PORT))


@test()
def test_a_worker_renewed_on_a_new_port_in_etcd_keeps_its_websocket_for_the_drain(scene):
    renew_on_new_port(Application(scene, ON_PORT, by_etcd=True))


@test()
def test_a_worker_renewed_on_the_same_socket_fails_no_post(scene):
    app = Application(scene, socket="pass")
    websocket = app.websocket()
    renew(app, "v2")
    renew(app, "v3")
    app.load.finish()
    websocket.close()


@test()
def test_a_worker_renewed_by_a_broken_one_serves_on(scene):
    app = Application(scene, health="http:/status", health_interval="500ms")
    websocket, status = app.websocket(), scene.path("status")
    pathlib.Path(status).write_text("503")
    for words, reason in [("--exit-after 0.7 --status 42", "42"), (f"--status-file {status}", "returned 503")]:
        # The load generator counts any response from a worker named "broken" as a failure.
        app.install("v2", f"--name broken {words}")
        run(app.task, f"renew {app.task.name}", 1, [reason])
    websocket.check_echoes()
    renew(app, "v3")
    app.load.finish()


@test(seconds=120)
def test_a_worker_renewed_on_another_port_of_its_own_fails_no_request(scene):
    app = Application(scene, "--bind reuse --listen-elsewhere $(cat port)", dir=port_in(scene))
    port_in(scene)
    renew(app, "v2")
    app.load.finish()


@test(seconds=90)
def test_a_worker_renewed_stop_first_fails_no_request_and_a_failed_start_is_mended(scene):
    app = Application(scene, f"--bind reuse --listen-elsewhere {free_port()}")
    websocket = app.websocket()
    renew(app, "v2")
    app.load.finish()
    websocket.close()
    app.install("v3", before="exit 42")
    run(app.task, f"renew {app.task.name}", 1, ["42"])
    wait_until(lambda: app.task.log.count("the worker is started anew") >= 2, 15, "further tries")
    hangs = pathlib.Path(scene.path("hangs"))
    app.install("v3", before=f"touch {hangs}; sleep 100")
    wait_until(hangs.exists, 20, "a try that hangs")
    renew(app, "v4")
