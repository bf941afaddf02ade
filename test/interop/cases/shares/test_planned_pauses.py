"""Tests that requests wait for the chosen version while it restarts, and what happens when another version stands in.
The tests judge by the responses that clients get."""
import contextlib
import http.client
import os
import pathlib
import subprocess
import threading
import time

from rig import POOL, PROGRAMS, PYTHON, SHOAL, check, etcd, hold_true, merged, test, wait_until
from rig.cli.commands import ask, asking, end, run
from rig.proxy.proxy import Proxy, is_of
from rig.shares.services import CALM, Service, Site
from rig.shares.visitors import Visit, Visitors, failed, versions_of

SLOW_START = 6  # This is longer than the 5 s for which HAProxy lets a request wait unless the sidecar extends the hold.
AT_ONCE = 3  # A planned stop makes requests wait for at least 4 s.


class App:
    """One sticky route of a proxy, and its tasks. A task has the name of its version."""

    def __init__(self, scene, by_etcd=False, more=None):
        self.scene = scene
        self.common = merged(CALM, etcd.Cluster(scene).settings() if by_etcd else None)
        self.proxy = Proxy(scene, more=merged(self.common, more))

    def task(self, version, mode="", more=None):
        """Returns a task that has not been started."""
        mode_file = self.scene.path(f"{version}.mode")
        pathlib.Path(mode_file).write_text(mode, encoding="ascii")
        self.before_start(version, "")
        worker = [PYTHON, "-S", os.path.join(PROGRAMS, "release_worker.py"), version, mode_file]
        own = {"node.tags": {"version": version}, "task": {"route": ["app.test"], "route_option": ["sticky=true"]},
               "worker": {"command": ["/bin/sh", "-c", '. "$0"; exec "$@"', self.scene.path(f"{version}.sh"), *worker]}}
        if not self.proxy.gossips:
            own["etcd"] = {"value": "json"}
        return self.scene.task(self.proxy if self.proxy.gossips else (), version, start=False,
                               more=merged(merged(self.common, own), more))

    def before_start(self, version, script):
        """Sets a shell command that the version's next worker runs first."""
        pathlib.Path(self.scene.path(f"{version}.sh")).write_text(script, encoding="ascii")

    def state_of(self, task):
        return {row["state"] for row in self.proxy.get("/v1/servers")["servers"] if is_of(row, task)}

    def start(self, task, state):
        task.start()
        wait_until(lambda: state in self.state_of(task), 60, f"{task.name} is {state}", every=0.1)
        return task

    def choose(self, version):
        run(self.proxy, f"share {POOL} version={version} 100% --timeout 30s")

    def switch_to(self, version, **options):
        task = self.start(self.task(version, **options), "standby")
        self.choose(version)
        return task

    def first(self, version):
        task = self.start(self.task(version), "serving")
        self.choose(version)
        return task

    def post(self, path="/", cookie=""):
        sent = time.monotonic()
        with contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.proxy.http_port, timeout=40)) as client:
            client.request("POST", path, headers={"Host": "app.test", "Cookie": cookie})
            answer = client.getresponse()
            return Visit(sent, time.monotonic() - sent, answer.status, answer.getheader("x-worker", ""),
                         answer.getheader("set-cookie", "").partition(";")[0] or cookie)
        return Visit(sent, time.monotonic() - sent, 0, "", cookie)

    def wait_served_by(self, version):
        wait_until(lambda: self.post().worker == version, 60, f"an answer of {version}", every=0.1)

    @contextlib.contextmanager
    def clients(self, *versions, within=30):
        """Sends requests during the `with` block. All must succeed in time, and reach exactly these versions."""
        visitors = Visitors(self.post, 10, ["/"])
        try:
            yield
            visitors.next(5)
        finally:
            visits = visitors.finish()
        check(set(versions_of(visits)) == set(versions) and not failed(visits),
              f"served by {dict(versions_of(visits))} instead of {versions}; {len(failed(visits))} failed")
        slowest = max(one.seconds for one in visits)
        check(slowest < within, f"a request has waited for {slowest:.1f} s")

    def restart(self, task, seconds=SLOW_START):
        self.before_start(task.name, f"sleep {seconds}")
        task.stop()
        self.start(task, "serving")
        self.before_start(task.name, "")


def with_standby(scene, by_etcd=False, **options):
    """Returns the app, the task of the chosen v2, and the cookie of a client who has been on v1 since before."""
    app = App(scene, by_etcd)
    app.first("v1")
    app.wait_served_by("v1")
    cookie = app.post().cookie
    return app, app.switch_to("v2", **options), cookie


@test(seconds=200)
def test_planned_pause_of_the_chosen_version_sends_no_client_to_the_standby_version(scene):
    app, chosen, old_client = with_standby(scene, more={"worker": {"renewal": "stop-first"}})
    with app.clients("v2"):
        app.restart(chosen)
        app.before_start("v2", f"sleep {SLOW_START}")
        run(chosen, "renew")
    check(app.post(cookie=old_client).worker == "v1", "a client from before the switch has lost its server")


@test(seconds=200)
def test_planned_pause_covers_a_shared_socket_and_a_drain_with_a_long_request(scene):
    app, chosen, _ = with_standby(scene, more={"worker": {"socket": "pass"}})
    with app.clients("v2"):
        run(chosen, "renew")
    mode = pathlib.Path(scene.path("v2.mode"))
    mode.write_text("delay=8", encoding="ascii")
    long_request = threading.Thread(target=app.post)
    long_request.start()
    time.sleep(1)
    mode.write_text("", encoding="ascii")
    with app.clients("v2", within=6):
        app.restart(chosen, seconds=0)
    long_request.join()


def rejected_version_gets_no_request(scene, by_etcd):
    app = App(scene, by_etcd)
    good, bad = app.first("v1"), app.task("v2", "status=500")
    visitors = Visitors(app.post, 30, ["/"])
    deploy = subprocess.Popen([*asking(app.proxy, "deploy", POOL, "version=v2"), "--", SHOAL, "-c", bad.config],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                              env={**os.environ, "TMPDIR": scene.dir})
    end(deploy, 1)
    visitors.finish()
    if os.path.exists(bad.control_socket):
        ask(bad, "drain", "v2", "--stop")
    wait_until(lambda: not os.path.exists(bad.control_socket), 30, "the end of the rejected task")
    app.start(bad, "standby")
    with app.clients("v1"):
        app.restart(good)

    for program in (good, bad, app.proxy):
        program.stop()
    app.before_start("v1", f"sleep {SLOW_START}")
    app.proxy.start()
    app.start(bad, "standby")
    with app.clients("v1"):
        app.start(good, "serving")


@test(seconds=240)
def test_planned_pause_sends_no_post_to_a_rejected_version_in_a_restart_or_after_a_reboot(scene):
    rejected_version_gets_no_request(scene, by_etcd=False)


@test(seconds=240)
def test_planned_pause_sends_no_post_to_a_rejected_version_with_etcd_alone(scene):
    rejected_version_gets_no_request(scene, by_etcd=True)


@test(seconds=200)
def test_planned_pause_covers_renewals_with_etcd_alone(scene):
    app, chosen, _ = with_standby(scene, by_etcd=True)
    with app.clients("v2"):
        run(chosen, "renew")
        app.restart(chosen, seconds=1)
    with app.clients("v2", "v1", within=AT_ONCE):
        time.sleep(0.5)
        run(chosen, "drain v2")
        app.wait_served_by("v1")


@test(seconds=240)
def test_planned_pause_ends_before_a_request_fails_and_the_stand_in_binds_no_client(scene):
    app, chosen, _ = with_standby(scene)
    chosen.stop()
    app.before_start("v2", f"while [ ! -e {scene.path('go')} ]; do sleep 0.2; done")
    chosen.start()
    with app.clients("v1"):
        app.wait_served_by("v1")
    early, late = app.post().cookie, app.post().cookie
    pathlib.Path(scene.path("go")).touch()
    app.wait_served_by("v2")
    wait_until(lambda: app.post(cookie=early).worker == "v2", 5, "the return of the stand-in's client")
    app.proxy.stop()
    app.proxy.start()
    app.wait_served_by("v2")
    hold_true(lambda: app.post(cookie=late).worker == "v2", 5, "the stand-in's client stays with the chosen version")
    run(app.proxy, f"deploy {POOL} --rollback")
    app.wait_served_by("v1")


@test(seconds=240)
def test_planned_pause_is_not_assumed_for_a_crash_a_crash_loop_or_an_operators_drain(scene):
    app, chosen, _ = with_standby(scene, more={"worker": {"restart": "always"}})

    def check_takes_over_at_once():
        begun = time.monotonic()
        app.wait_served_by("v1")
        check(time.monotonic() - begun < AT_ONCE, f"v1 has taken over after {time.monotonic() - begun:.1f} s")
    run(chosen, "drain v2")
    check_takes_over_at_once()
    run(chosen, "ready v2")
    app.wait_served_by("v2")
    chosen.kill()
    check_takes_over_at_once()
    app.start(chosen, "serving")
    app.before_start("v2", "sleep 0.5; exit 1")
    chosen.stop()
    chosen.start()
    check_takes_over_at_once()
    with app.clients("v1", within=1.5):
        chosen.stop()
        chosen.start()
        time.sleep(2)


@test(seconds=200)
def test_planned_pause_ends_when_haproxy_cannot_hold_more_requests(scene):
    app = App(scene, more={"proxy.lines": {"global": "maxconn 120"}})
    app.first("v1")
    chosen = app.switch_to("v2")
    chosen.stop()
    app.before_start("v2", "sleep 60")
    chosen.start()
    with app.clients("v1", within=15):
        app.wait_served_by("v1")


@test(seconds=200)
def test_planned_pause_is_the_same_with_slots_and_with_a_written_file(scene):
    service = Service(Site(scene, [POOL], modes=("slots", "file", "reload")), POOL)
    service.start("v1")
    chosen = service.stage("v2")
    service.share("v2", "100%")
    visitors = service.visitors(rate=9)
    visitors.next(6)
    service.stop(chosen)
    slow = f'sleep {SLOW_START}; exec "$@"'
    service.start("v2", more={"worker": {"command": ["/bin/sh", "-c", slow, "sh",
                                                     *chosen[0].settings["worker"]["command"]]}})
    visitors.next(12)
    visits = visitors.finish()
    check(set(versions_of(visits)) == {"v2"} and not failed(visits), f"served by {dict(versions_of(visits))}")


@test(seconds=240)
def test_the_standby_version_that_served_last_stands_in(scene):
    app = App(scene)
    app.first("v1")
    second, third = app.switch_to("v2"), app.switch_to("v3")
    app.switch_to("v4")
    run(app.proxy, f"deploy {POOL} --rollback")
    for failing, stand_in in ((third, "v2"), (second, "v1")):
        run(failing, f"drain {failing.name}")
        app.wait_served_by(stand_in)
        with app.clients(stand_in):
            pass


@test(seconds=240)
def test_requests_wait_for_the_previous_version_if_the_new_one_fails_during_its_restart(scene):
    app = App(scene)
    app.first("v1")
    previous = app.switch_to("v2")
    for version in ("v3", "v4"):
        new = app.switch_to(version)
        app.before_start("v2", f"while [ ! -e {scene.path(version)} ]; do sleep 0.2; done")
        previous.stop()
        previous.start()
        time.sleep(2)
        if version == "v3":
            new.kill()
        else:
            run(app.proxy, f"share {POOL} version=v2 100% version=v4 0% --timeout 5s")
        time.sleep(0.5)
        with app.clients("v2"):
            time.sleep(2)
            pathlib.Path(scene.path(version)).touch()
            app.wait_served_by("v2")
        app.choose("v2")


def restart_until_released(app, previous):
    """Restarts the task of v1. Its worker starts only in check_requests_wait_for_v1()."""
    app.before_start("v1", f"while [ ! -e {app.scene.path('go')} ]; do sleep 0.2; done")
    previous.stop()
    previous.start()


def check_requests_wait_for_v1(app):
    time.sleep(0.5)
    with app.clients("v1"):
        time.sleep(2)
        pathlib.Path(app.scene.path("go")).touch()
        app.wait_served_by("v1")


@test(seconds=90)
def test_requests_wait_for_the_previous_version_after_a_rollback_whose_rule_does_not_name_it(scene):
    app = App(scene)
    previous = app.first("v1")
    app.switch_to("v2")
    restart_until_released(app, previous)
    time.sleep(2)
    run(app.proxy, f"share {POOL} version=v2 0% --timeout 5s")
    check_requests_wait_for_v1(app)


@test(seconds=90)
def test_timeouts_of_the_rolled_back_versions_last_requests_do_not_end_the_wait(scene):
    app = App(scene)
    previous = app.first("v1")
    app.switch_to("v2", mode="delay=5", more={"task": {"route_option": ["sticky=true", "timeout=1s"]}})
    restart_until_released(app, previous)
    doomed = Visitors(app.post, 10, ["/"])
    time.sleep(2)
    run(app.proxy, f"share {POOL} version=v1 100% version=v2 0% --timeout 5s")
    check_requests_wait_for_v1(app)
    check(any(visit.status == 504 for visit in doomed.finish()), "no request has timed out")
