"""Tests renewals during which a sidecar is absent or silent. Its HAProxy keeps serving, but the task cannot see it."""
import json
import os
import pathlib
import signal
import time

from rig import PROGRAMS, PYTHON, check, children_of, etcd, free_port, hold_true, http_get, merged, test, wait_until
from rig.cli.commands import begin, end, run
from rig.clients import Traffic

SAME_SOCKET = {"worker": {"socket": "pass"}}


class Site:
    """Runs a HAProxy for each of the named sidecars, and the task `a`, which serves v1."""

    def __init__(self, scene, names, by_etcd=False, more=None):
        scene.has_probation = True
        self.scene, self.sidecars = scene, []
        store = etcd.Cluster(scene) if by_etcd else None
        self.haproxies = [scene.haproxy(name=f"haproxy-{name}") for name in names]
        for haproxy, name in zip(self.haproxies, names):
            seeds = {"gossip": {"join": [each.gossip for each in self.sidecars]}}
            self.sidecars.append(scene.sidecar(haproxy, name, more=store.settings() if store else seeds))
        self.install("v1")
        command = [PYTHON, os.path.join(PROGRAMS, "probation_worker.py"), "a", scene.path("plan")]
        own = {"worker": {"command": command, "socket": "reserve", "on_hup": "renew", "probation": "5s"},
               "task": {"drain_timeout": "2s"}, "log": {"level": "info"}}
        self.task = scene.task(() if store else self.sidecars[0], "a",
                               more=merged(merged(own, more), store and store.settings(value="json")))
        self.expect("v1")

    def install(self, version, **plan):
        pathlib.Path(self.scene.path("plan")).write_text(json.dumps({"version": version, **plan}), encoding="utf-8")

    def version(self, number=0):
        return http_get(self.haproxies[number].http_port)[1].get("x-worker", "").removeprefix("a ")

    def expect(self, version):
        wait_until(lambda: {self.version(i) for i in range(len(self.haproxies)) for _ in range(5)} == {version}, 40,
                   f"answers from {version} alone", every=0.2)

    def workers(self):
        return len(children_of(self.task.pid))

    def traffic(self):
        return Traffic(self.haproxies[0].http_port, rate=20, seconds=90)

    def renew_until_probation(self, version, **plan):
        self.install(version, **plan)
        command = begin(self.task, "renew", "a")
        await_line(command, "on probation")
        return command


def await_line(command, words):
    check(any(words in line for line in command.stdout), f"the command has not said {words!r}")


def waits_for_the_only_sidecar(site):
    sidecar = site.sidecars[0]
    command = site.renew_until_probation("v2", status=500)
    time.sleep(1.5)  # A sidecar that goes in the first second counts as one that has not switched.
    sidecar.kill()
    with site.traffic():
        hold_true(lambda: site.workers() == 2, 9, "that both workers run")
        await_line(command, "the probation waits, because the sidecar first")
        sidecar.start()
        end(command, 1, ["fails most of its requests", "the old worker is still serving"])
    site.expect("v1")


@test(seconds=90)
def test_an_unseen_probation_on_a_new_port_does_not_pass(scene):
    waits_for_the_only_sidecar(Site(scene, ["first"]))


@test(seconds=90)
def test_an_unseen_probation_on_the_same_socket_with_etcd_alone_does_not_pass(scene):
    more = merged(SAME_SOCKET, {"task": {"listen": f"127.0.0.1:{free_port()}"}})
    waits_for_the_only_sidecar(Site(scene, ["first"], by_etcd=True, more=more))


@test(seconds=90)
def test_an_unseen_probation_goes_on_after_force_leave(scene):
    site = Site(scene, ["first", "second"])
    command = site.renew_until_probation("v2")
    time.sleep(1.5)
    site.sidecars[1].signal(signal.SIGQUIT)
    await_line(command, "shoal force-leave second")
    hold_true(lambda: command.poll() is None, 5, "that the command waits")
    run(site.task, "force-leave second")
    end(command, 0, ["a: renewed"])


def goes_back_where_it_can(site, seconds):
    command = site.renew_until_probation("v2", status=500)
    site.expect("v2")
    site.sidecars[1].signal(signal.SIGSTOP)
    with site.traffic():
        wait_until(lambda: site.version(0) == "v1", seconds, "the first HAProxy to go back", every=0.1)
    end(command, 1, ["not every HAProxy has followed", "second: it has not confirmed the return"])
    hold_true(lambda: site.version(1) == "v2", 4, "that the second HAProxy has a worker")
    site.sidecars[1].signal(signal.SIGCONT)
    site.expect("v1")
    wait_until(lambda: site.workers() == 1, 30, "the end of the rejected worker")


@test(seconds=90)
def test_a_failed_probation_names_an_unseen_haproxy_and_keeps_its_worker(scene):
    goes_back_where_it_can(Site(scene, ["first", "second"]), 2.5)


@test(seconds=90)
def test_a_failed_probation_with_etcd_alone_names_an_unseen_haproxy_and_keeps_its_worker(scene):
    goes_back_where_it_can(Site(scene, ["first", "second"], by_etcd=True), 5)


@test(seconds=120)
def test_an_unseen_haproxy_in_etcd_does_not_make_a_task_stop_its_worker_first(scene):
    site = Site(scene, ["first"], by_etcd=True)
    sidecar = site.sidecars[0]

    def keeps_serving_after_sighup():
        mark = site.task.log.mark()
        site.task.signal(signal.SIGHUP)
        site.task.log.wait_for("renewal given up", 20, mark)
        check(site.version() == "v1", "the old worker does not serve")

    site.install("v2", crash_after=0)
    sidecar.signal(signal.SIGSTOP)
    keeps_serving_after_sighup()
    sidecar.signal(signal.SIGCONT)
    sidecar.signal(signal.SIGQUIT)
    check(sidecar.wait(20) == 0, "the sidecar did not exit with 0")
    keeps_serving_after_sighup()
    # A good version waits for the sidecar's return.
    site.install("v3")
    mark = site.task.log.mark()
    site.task.signal(signal.SIGHUP)
    site.task.log.wait_for("the new port is announced", 20, mark)
    check(site.version() == "v1", "the old worker does not serve")
    sidecar.start()
    site.task.log.wait_for("the new generation serves", 40, mark)
    site.expect("v3")


@test(seconds=90)
def test_an_unseen_probation_waits_for_a_haproxy_that_has_stopped(scene):
    site = Site(scene, ["first"])
    command = site.renew_until_probation("v2", status=500)
    time.sleep(1.5)
    site.haproxies[0].kill()
    await_line(command, "the probation waits, because a HAProxy of the sidecar first")
    hold_true(lambda: site.workers() == 2, 6, "that both workers run")
    site.haproxies[0].start()
    with site.traffic():
        end(command, 1, ["fails most of its requests", "the old worker is still serving"])
    site.expect("v1")
