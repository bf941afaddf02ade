"""Tests the probation (worker.probation), in which a renewal keeps the old worker and goes back to it if the new one
fails. It also tests that `shoal renew` watches the tasks that it has changed, and waits for their warm-up."""
import os
import pathlib
import signal
import time

from rig import GRACE_SECONDS, POOL, check, children_of, free_port, hold_true, test, wait_until
from rig.cli.commands import begin, end, run
from rig.probation import SHORT, Site, await_probation, reload
from rig.proxy.application import ON_PORT, Application
from rig.proxy.proxy import Proxy
from rig.sticky_client import StickyClient
from rig.trust.cluster import TokenProxy


def goes_back_after_a_crash_and_after_errors(site, asked):
    """`asked` is the shoal to which the commands go."""
    with site.traffic() as traffic:
        site.install("v2", crash_after=7)
        run(asked, "renew a", 1, ["exited with status 3", "| out of luck", "the old worker is still serving"])
        site.expect("a v1")
        check(any(worker == "a v2" for _, _, worker in traffic.answers), "v2 has never served")
        check(not traffic.failed(), f"requests have failed: {traffic.failed()}")
        site.install("v3", status=500)
        run(asked, "renew a", 1, ["fails most of its requests", "the old worker is still serving"])
        site.expect("a v1")
        check({worker for _, _, worker in traffic.failed()} == {"a v3"}, f"others have failed: {traffic.failed()}")
        site.scene.say(f"{len(traffic.failed())} requests got the errors of v3")
        since = time.monotonic()
        site.install("v4")
        run(asked, "renew a", says=["a: renewed\n"])
        check(time.monotonic() - since >= 10, "the probation was shorter than its default")
        site.expect("a v4")
        check(not traffic.failed(since), f"requests have failed: {traffic.failed(since)}")


@test(seconds=120)
def test_on_probation_the_old_worker_takes_over_after_a_crash_or_errors(scene):
    site = Site(scene, "a")
    goes_back_after_a_crash_and_after_errors(site, site.proxy)


@test(seconds=150)
def test_on_probation_with_etcd_alone_the_old_worker_takes_over_after_a_crash_or_errors(scene):
    site = Site(scene, "a", by_etcd=True)
    goes_back_after_a_crash_and_after_errors(site, site.tasks[0])


@test(seconds=120)
def test_on_probation_on_the_same_socket_the_old_worker_takes_over_after_a_crash_or_errors(scene):
    site = Site(scene, "a", {"worker": {"socket": "pass"}, "task": {"listen": f"127.0.0.1:{free_port()}"}})
    goes_back_after_a_crash_and_after_errors(site, site.proxy)


@test(seconds=60)
def test_on_the_same_socket_the_errors_of_a_worker_that_is_not_yet_ready_are_no_excuse_for_it(scene):
    site = Site(scene, "a", {"worker": {"socket": "pass", "ready": "delay:3s"}})
    with site.traffic():
        site.install("v2", status=500)
        run(site.proxy, "renew a", 1, ["fails most of its requests", "the old worker is still serving"])


@test(seconds=90)
def test_a_worker_that_begins_to_fail_late_in_the_probation_of_a_reload_is_rejected(scene):
    site = Site(scene, "a")
    with site.traffic():
        site.install("v2", fail_after=scene.path("fail"))
        command = reload(site.tasks[0])
        await_probation(command, "a")
        hold_true(lambda: command.poll() is None, 6, "the probation")
        pathlib.Path(scene.path("fail")).touch()
        end(command, 1, ["fails most of its requests", "the old worker is still serving"])
    site.expect("a v1")


@test(seconds=120)
def test_a_program_that_crashes_on_probation_costs_none_of_five_tasks(scene):
    site = Site(scene, "abcde")
    with site.traffic() as traffic:
        site.install("v2", crash_after=5)
        run(site.proxy, f"renew --backend {POOL}", 1, ["a: the new worker exited", "not renewed: a, b, c, d, e"])
        site.expect(*(f"{name} v1" for name in "abcde"))
        check(not traffic.failed(), f"requests have failed: {traffic.failed()}")
        site.install("v3", status=500)
        run(site.proxy, f"renew --backend {POOL}", 1, ["a: the new worker failed its", "not renewed: a, b, c, d, e"])
        site.expect(*(f"{name} v1" for name in "abcde"))


@test(seconds=120)
def test_a_worker_that_turns_unhealthy_or_hangs_fails_its_probation(scene):
    health = {"health": "http:/health", "health_interval": "300ms", "health_action": "restart"}
    site = Site(scene, "a", {"worker": health, "task": {"drain_timeout": "3s"}})
    with site.traffic() as traffic:
        site.install("v2", sick_after=5)
        run(site.proxy, "renew a", 1, ["failed its health check", "the old worker is still serving"])
        site.expect("a v1")
        check(not traffic.failed(), f"requests have failed: {traffic.failed()}")
        site.install("v3", hangs=True)
        run(site.proxy, "renew a", 1, ["answers few or none", "the old worker is still serving"])
    site.expect("a v1")


@test(seconds=90)
def test_a_probation_is_passed_without_traffic_and_despite_the_old_versions_errors(scene):
    site = Site(scene, "a", SHORT)
    site.install("v2", status=500)
    run(site.proxy, "renew a", says=["a: renewed"])
    with site.traffic(paths=("/broken", "/broken", "/broken", "/")) as traffic:
        traffic.wait(30)
        for version in ("v3", "v4"):
            site.install(version)
            run(site.proxy, "renew a", says=["a: renewed"])
    site.expect("a v4")


@test(seconds=120)
def test_a_reload_with_a_tasks_token_and_a_sighup_to_all_tasks_have_a_probation(scene):
    proxy = TokenProxy(scene, more={"haproxy": {"backend": POOL}})
    token = proxy.token(f"--backend {POOL}").text
    site = Site(scene, "ab", {"trust": {"token": token}, "worker": {"socket": "auto"}}, proxy=proxy)
    with site.traffic(rate=40):
        site.install("v2", status=500)
        end(reload(site.tasks[0]), 1, ["fails most of its requests", "the old worker is still serving"])
        site.expect("a v1", "b v1")
        wait_until(lambda: len(children_of(site.tasks[0].pid)) == 1, 30, "the end of v2")
        marks = [task.log.mark() for task in site.tasks]
        for task in site.tasks:
            task.signal(signal.SIGHUP)
        for task, mark in zip(site.tasks, marks):
            task.log.wait_for("has failed its probation", 20, mark)
    site.expect("a v1", "b v1")


@test(seconds=90)
def test_a_task_that_dies_after_its_probation_stops_the_command_and_undoes_the_next_renewal(scene):
    site = Site(scene, "a", SHORT)
    site.proxy.wait_serving(*(site.task(name, {"worker": {"probation": "30s"}}).start() for name in "bc"))
    site.install("v2", crash_after=scene.path("crash"))
    command = begin(site.proxy, "renew", "--backend", POOL)
    await_probation(command, "b")
    worker, = children_of(site.tasks[0].pid)
    os.kill(worker, signal.SIGKILL)
    end(command, 1, ["a: after its renewal, it has", "b: its renewal was undone", "renewed: none"])
    pathlib.Path(scene.path("crash")).touch()
    site.expect("b v1", "c v1")


@test(seconds=120)
def test_an_untested_task_that_fails_its_sticky_clients_is_put_into_maintenance(scene):
    site = Site(scene, "a", {**SHORT, "task": {"route": ["test"], "route_option": ["sticky=true"]}})
    site.proxy.wait_serving(site.task("b", {"worker": {"probation": "30s"}}).start())
    site.install("v2", fail_after=scene.path("fail"))
    command = begin(site.proxy, "renew", "--backend", POOL)
    await_probation(command, "b")
    pathlib.Path(scene.path("fail")).touch()
    with StickyClient(site.proxy.http_port, first="a v2") as client:
        end(command, 1, ["has put it into maintenance", "`shoal ready a`"])
        client.wait_for("b v1")
    site.install("v3")
    run(site.proxy, "renew a")
    run(site.proxy, "ready a")
    site.expect("a v3", "b v1")


@test(seconds=90)
def test_a_worker_that_is_renewed_stop_first_is_watched_for_its_probation(scene):
    site = Site(scene, "abc", {"worker": {"renewal": "stop-first"}})
    with site.traffic(rate=40):
        site.install("v2", crash_after=5)
        run(site.proxy, "renew a c", 1, ["a: the new worker exited", "NOT serving", "not renewed: a, c"])
        site.install("v3", status=500)
        run(site.proxy, "renew b c", 1, ["b: ", "fails most of its requests", "NOT serving", "not renewed: b, c"])
    check("c v1" in site.serving(), "c was renewed")


@test(seconds=120)
def test_a_probation_survives_the_old_workers_crash_a_drain_a_second_renewal_and_a_stop(scene):
    site = Site(scene, "ab", {"worker": {"probation": "4s"}})
    task = site.tasks[0]
    with site.traffic() as traffic:
        old, = children_of(task.pid)
        site.install("v2")
        first = begin(site.proxy, "renew", "a")
        await_probation(first, "a")
        os.kill(old, signal.SIGKILL)
        site.install("v3")
        second = begin(site.proxy, "renew", "a")
        end(first)
        await_probation(second, "a")
        run(site.proxy, "drain a")
        end(second)
        run(site.proxy, "ready a")
        site.expect("a v3", "b v1")
        third = begin(site.proxy, "renew", "a")
        await_probation(third, "a")
        workers = children_of(task.pid)
        task.signal(signal.SIGTERM)
        end(third, 1, ["a: the task "])
        wait_until(lambda: not task.running(), 30, "the task's exit")
        check(len(workers) == 2 and not any(os.path.exists(f"/proc/{pid}") for pid in workers), f"{workers} are left")
        check(not traffic.failed(), f"requests have failed: {traffic.failed()}")


@test(seconds=90)
def test_a_reload_goes_on_if_the_old_worker_crashes_while_the_new_one_starts(scene):
    site, gate = Site(scene, "a", SHORT), scene.path("gate")
    task = site.tasks[0]
    old, = children_of(task.pid)
    site.install("v2", start_after=gate)
    command = reload(task)
    wait_until(lambda: len(children_of(task.pid)) == 2, 20, "the new worker's start")
    os.kill(old, signal.SIGKILL)
    wait_until(lambda: not os.path.exists(f"/proc/{old}"), 10, "the old worker's end")
    pathlib.Path(gate).touch()
    end(command)
    site.expect("a v2")


@test(seconds=90)
def test_a_reload_goes_on_if_the_old_worker_crashes_while_the_renewal_waits_for_its_turn(scene):
    # The first worker ignores this stop signal, so the second renewal has to wait for it.
    site = Site(scene, "a", {"worker": {"probation": "1s", "stop_signal": "SIGWINCH"}})
    task = site.tasks[0]
    first, = children_of(task.pid)
    site.install("v2")
    end(reload(task))
    second, = set(children_of(task.pid)) - {first}
    site.install("v3")
    command = reload(task)
    hold_true(lambda: command.poll() is None and len(children_of(task.pid)) == 2, 2, "the renewal's wait")
    os.kill(second, signal.SIGKILL)
    end(command)
    site.expect("a v3")
    for worker in children_of(task.pid):
        os.kill(worker, signal.SIGKILL)


@test(seconds=90)
def test_shoal_renew_waits_for_the_warm_up_and_the_probation_counts_towards_it(scene):
    site = Site(scene, "ab", {"task": {"warm_up": "8s"}, **SHORT})
    with site.traffic() as traffic:
        site.install("v2")
        run(site.proxy, f"renew --backend {POOL}", says=["a: waiting for its warm-up", "b: renewed"])
    a, b = (min(at for at, _, worker in traffic.answers if worker == f"{name} v2") for name in "ab")
    check(b - a >= 7.5, f"b got its new worker {b - a:.1f} s after a")


@test(seconds=90)
def test_shoal_renew_skips_the_version_on_standby_during_a_maintenance_despite_the_probation(scene):
    site = Site(scene, "", SHORT)
    site.proxy.wait_serving(*(site.task(name, {"node": {"tags": {"version": name}}}).start() for name in "ab"))
    run(site.proxy, f"share {POOL} version=b 100%")
    for version, target in (("v2", f"--backend {POOL}"), ("v3", "a b --wait")):
        run(site.proxy, f"maint {target}")
        site.install(version)
        run(site.proxy, f"renew --backend {POOL}", says=["a: skipped", "b: renewed"])
        run(site.proxy, f"ready {target}")
        site.expect(f"b {version}")
    run(site.proxy, f"share {POOL} version=a 100%")
    hold_true(lambda: site.serving() == {"a v1"}, 1, "that a has kept its program")


def on_probation_under_load(scene, words, **worker):
    scene.has_probation = True
    app = Application(scene, words, health="http:/status", health_interval="200ms", health_fall=1, **worker)
    on_old, status = app.websocket(), pathlib.Path(scene.path("status"))
    status.write_text("200", encoding="utf-8")
    app.install("v2", f"--status-file {status}")
    command = begin(app.task, "renew")
    await_probation(command, app.task.name)
    app.load.wait(40)
    return app, on_old, status, command


@test(seconds=120)
def test_going_back_late_in_a_probation_keeps_the_websockets_of_both_workers(scene):
    app, on_old, status, command = on_probation_under_load(scene, ON_PORT, probation="60s")
    on_new = app.websocket()
    hold_true(lambda: command.poll() is None, GRACE_SECONDS + 3, "the probation, beyond the sidecar's haproxy.grace")
    status.write_text("503", encoding="utf-8")
    end(command, 1, ["failed its health check", "still serving"])
    wait_until(lambda: app.versions() == {"v1"}, 10, "answers from v1 alone")
    on_old.check_echoes()
    on_new.check_echoes()
    app.load.finish()


@test(seconds=120)
def test_going_back_in_a_probation_on_the_same_socket_keeps_the_old_workers_websocket(scene):
    app, on_old, status, command = on_probation_under_load(scene, "", socket="pass")
    status.write_text("503", encoding="utf-8")
    end(command, 1, ["failed its health check", "still serving"])
    wait_until(lambda: app.versions() == {"v1"}, 10, "answers from v1 alone")
    on_old.check_echoes()


@test(seconds=90)
def test_on_probation_with_slots_the_old_worker_takes_over_after_a_crash_or_errors(scene):
    site = Site(scene, "a", proxy=Proxy(scene, more={"haproxy": {"backend": POOL, "method": "slots"}}))
    goes_back_after_a_crash_and_after_errors(site, site.proxy)


@test(seconds=90)
def test_shoal_renew_checks_for_a_silent_task_and_the_hold_before_any_probation(scene):
    haproxy = scene.haproxy(hold=False)
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"removal_floor": "100%"}})
    first = scene.task(sidecar, "a", more={"worker": {"renewal": "stop-first"}})
    haproxy.wait_in_rotation("a")
    run(sidecar, "renew a", says=["no other task serves", "lacks the hold", "a: renewed"])
    second = scene.task(sidecar, "b")
    haproxy.wait_in_rotation("b")
    second.signal(signal.SIGSTOP)
    wait_until(lambda: sidecar.members()["b"]["status"] == "failed", 40, "gossip's verdict on b")
    run(sidecar, f"renew --backend {POOL}", 1, ["b serves, but does not answer", "nothing was changed"])
    check(len(first.worker.lines("start")) == 2, "a was renewed again")
