"""Tests that commands do not take an absent sidecar for an absent HAProxy. Such a HAProxy keeps the servers that it
has, so its clients fail if a command stops those tasks."""
import os
import pathlib
import signal
import subprocess
import time

from rig import (POOL, PROGRAMS, PYTHON, SHOAL, check, etcd, hold_true, http_get, merged, own_run_directory, test,
                 wait_until)
from rig.cli.commands import ask, begin, end, run
from rig.clients import Traffic
from rig.proxy.proxy import Proxy, serving_task
from rig.trust.cluster import APP, SECRET, Commands, TokenProxy, serving, two_proxies, wait_acquainted

FIX = "shoal force-leave second"
ANY_PORT = """
import http.server, os, sys
class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("X-Worker", str(os.getpid()))
        self.send_header("Content-Length", "0")
        self.end_headers()
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Answer).serve_forever()
"""
# This worker opens its own port, so each renewal changes the task's port.
MOVES = {"worker": {"command": [PYTHON, "-c", ANY_PORT], "socket": "reserve"}}


class Site:
    """Runs two HAProxies, the sidecars `first` and `second`, and a task `old` of version v1."""

    def __init__(self, scene, by_etcd=False, old=None, profile="local"):
        self.scene, self.first, self.profile = scene, None, profile
        self.etcd = etcd.Cluster(scene) if by_etcd else None
        self.haproxies = [scene.haproxy(name=name) for name in ("haproxy-1", "haproxy-2")]
        self.first = self.sidecar(0, "first")
        self.second = self.sidecar(1, "second")
        self.old = self.task("old", "v1", more=old).start()
        self.wait_for_both(1)

    def settings(self, seed):
        if self.etcd:
            return merged(self.etcd.settings(), {"log": {"level": "info"}})
        return {"gossip": {"join": [seed.gossip] if seed else [], "profile": self.profile}, "log": {"level": "info"}}

    def sidecar(self, number, name, seed=None):
        return self.scene.sidecar(self.haproxies[number], name, more=self.settings(seed or self.first))

    def task(self, name, version, more=None):
        self.answer_with(name, 200)
        own = {"worker": {"command": [PYTHON, os.path.join(PROGRAMS, "release_worker.py"), name,
                                      self.scene.path(f"{name}.mode")]},
               "node.tags": {"version": version}, **({"etcd": {"value": "json"}} if self.etcd else {})}
        return self.scene.task((), name, more=merged(merged(self.settings(self.first), own), more), start=False)

    def answer_with(self, name, status):
        pathlib.Path(self.scene.path("mode")).write_text(f"status={status}", encoding="ascii")
        os.replace(self.scene.path("mode"), self.scene.path(f"{name}.mode"))

    def wait_for_both(self, tasks):
        def lists():
            found = self.first.get("/v1/survey")["sidecars"]
            return [len(each["servers"]) for each in found if not each["error"]] == [tasks, tasks]
        wait_until(lists, 40, "both sidecars to list the tasks", every=0.2)
        run(self.first, f"wait --serving {tasks} --timeout 40s")

    def begin_deploy(self, task, way=None):
        way = way or ["--control-socket", self.first.control_socket]
        argv = [SHOAL, "deploy", POOL, "version=v2", *way, "--", SHOAL, "-c", task.config]
        return subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True,
                                env={**os.environ, "TMPDIR": self.scene.dir})

    def from_outside(self):
        return ["--etcd-endpoints", ",".join(self.etcd.endpoints)] if self.etcd else ["--join", self.first.gossip]

    def who(self, number):
        """Returns the worker that answers through a HAProxy, or the status of an error."""
        status, headers, _ = http_get(self.haproxies[number].http_port)
        return headers.get("x-worker") if status == 200 else status

    def check_served_by(self, *names):
        found = [self.who(0), self.who(1)]
        check(found == list(names), f"the HAProxies answer with {found} instead of {names}")


def quit_sidecar(sidecar, number=signal.SIGQUIT):
    sidecar.signal(number)
    check(sidecar.wait(20) == 0, f"{sidecar.name} did not exit with 0")


def wait_for_doctor(member, *words):
    wait_until(lambda: all(word in " ".join(ask(member, "doctor")[1].split()) for word in words), 40,
               f"the doctor of {member.name} to say {words}", every=0.3)


def refuses_until_the_sidecar_is_back(site):
    new = site.task("new", "v2")
    commands = [site.begin_deploy(new), site.begin_deploy(new, site.from_outside())]
    for command in commands:
        end(command, 1, ["waiting for a sidecar", "nothing was changed", "second: it does not answer"])
    site.check_served_by("old", "old")
    wait_for_doctor(site.first, "its HAProxy may still be serving", FIX)
    end(site.begin_deploy(new), 1, [FIX])
    # The command waits for a sidecar that is restarting. This one has another name and another gossip port.
    command = site.begin_deploy(new, site.from_outside())
    site.sidecar(1, "renamed")
    end(command)
    site.check_served_by("new", "new")
    check(FIX not in ask(site.first, "doctor")[1], "the doctor still misses the sidecar")


@test(seconds=150)
def test_deploy_refuses_while_a_haproxy_outlives_its_sidecar(scene):
    site = Site(scene)
    quit_sidecar(site.second)
    refuses_until_the_sidecar_is_back(site)


@test(seconds=150)
def test_deploy_with_etcd_alone_refuses_while_a_sidecar_has_crashed(scene):
    site = Site(scene, by_etcd=True)
    site.second.kill()
    wait_until(lambda: len(site.etcd.get(f"_shoal:{etcd.PREFIX}:sidecar/")) == 1, 30, "its lease to expire", every=0.3)
    refuses_until_the_sidecar_is_back(site)


def rolls_back_where_it_can(site):
    end(begin(site.first, "share", POOL, "version=v1", "100%", "version=v2", "0%"))
    site.task("new", "v2").start()
    site.wait_for_both(2)
    run(site.first, f"share {POOL} version=v2 100%")
    quit_sidecar(site.second)
    run(site.first, f"deploy {POOL} --rollback", 1, [FIX])
    site.check_served_by("old", "new")
    commands = [begin(site.first, *line.split()) for line in (
        f"share {POOL} version=v2 0%", f"rollout {POOL} version=v2", "wait --serving 1 --timeout 2s")]
    for command in commands:
        end(command, 1, [FIX])
    run(site.old, "force-leave nobody", 1)
    end(subprocess.Popen([SHOAL, "force-leave", "second", *site.from_outside()], stdout=subprocess.PIPE,
                         stderr=subprocess.PIPE, text=True))
    for member in (site.first, site.old):
        run(member, f"share {POOL} version=v2 0%")


@test(seconds=120)
def test_a_rollback_acts_where_it_can_and_names_the_absent_sidecar(scene):
    rolls_back_where_it_can(Site(scene))


@test(seconds=120)
def test_a_rollback_waits_only_once_for_a_sidecar_that_has_just_crashed(scene):
    site = Site(scene, profile="lan")  # With this profile, gossip takes several seconds to notice the crash.
    run(site.first, f"share {POOL} version=v1 100%")
    site.task("new", "v2").start()
    site.wait_for_both(2)
    run(site.first, f"share {POOL} version=v2 100%")
    site.second.kill()
    began = time.monotonic()
    command = begin(site.first, "deploy", POOL, "--rollback")
    wait_until(lambda: site.who(0) == "old", 30, "the rollback", every=0.05)
    # One question to the silent sidecar takes 2 s to time out, and three take more than 7 s.
    check(time.monotonic() - began < 5, f"the rollback has acted after {time.monotonic() - began:.1f} s")
    end(command, 1, ["second"])


@test(seconds=120)
def test_a_rollback_with_etcd_alone_acts_where_it_can_and_names_the_absent_sidecar(scene):
    rolls_back_where_it_can(Site(scene, by_etcd=True))


@test(seconds=120)
def test_a_failed_deployment_keeps_the_tasks_of_a_haproxy_whose_sidecar_went_absent_after_the_switch(scene):
    site = Site(scene)
    with Traffic(site.haproxies[0].http_port, rate=30):
        command = site.begin_deploy(site.task("new", "v2"))
        wait_until(lambda: site.who(1) == "new", 40, "the switch")
        quit_sidecar(site.second)
        site.answer_with("new", 500)
        end(command, 1, ["switching back", "the new tasks keep running", FIX, "except perhaps at second"])
    site.answer_with("new", 200)
    site.check_served_by("old", "new")


def keeps_its_port(site):
    worker = site.who(1)
    quit_sidecar(site.second)
    commands = [begin(site.old, "renew", "old"),
                subprocess.Popen([SHOAL, "renew", "--reload", str(site.old.pid)], stdout=subprocess.PIPE,
                                 stderr=subprocess.PIPE, text=True)]
    for command in commands:
        end(command, 1, [FIX])
    # A task that gets SIGHUP has no command to check for it.
    site.old.signal(signal.SIGHUP)
    wait_until(lambda: site.who(0) != worker, 30, "the first HAProxy to use the new worker", every=0.1)
    hold_true(lambda: site.who(1) == worker, 16, "the second HAProxy has its worker")
    site.sidecar(1, "second")
    wait_until(lambda: site.who(0) == site.who(1), 40, "both HAProxies to use one worker", every=0.1)
    run(site.old, "renew old")
    check(site.who(0) == site.who(1) not in (worker, 503), "the renewal has not reached both HAProxies")


@test(seconds=150)
def test_a_renewal_does_not_strand_the_haproxy_of_an_absent_sidecar(scene):
    keeps_its_port(Site(scene, old=merged(MOVES, {"worker": {"on_hup": "renew"}})))


@test(seconds=150)
def test_a_renewal_with_etcd_alone_does_not_strand_the_haproxy_of_an_absent_sidecar(scene):
    keeps_its_port(Site(scene, by_etcd=True, old=merged(MOVES, {"worker": {"on_hup": "renew"}})))


@test(seconds=120)
def test_members_that_join_later_know_of_an_absent_sidecar(scene):
    site = Site(scene)
    site.second.kill()
    wait_for_doctor(site.old, FIX)
    quit_sidecar(site.first)
    # Only the task has seen the crash. The restarted sidecar must ask it, and then tell the next task.
    site.first = site.sidecar(0, "first-again", seed=site.old)
    wait_for_doctor(site.first, FIX)
    late = site.task("late", "v1").start()
    site.haproxies[0].wait_in_rotation("late")
    check(site.old.stop() == 0, "the old task did not stop with 0")
    run(late, f"share {POOL} version=v1 100%", 1, ["1 of 2 sidecars", FIX])
    run(late, "force-leave second")
    run(site.first, f"share {POOL} version=v1 100%")


def stops_with_its_haproxy(site):
    quit_sidecar(site.second)
    wait_for_doctor(site.first, FIX)
    again = site.sidecar(1, "again")
    site.wait_for_both(1)
    again.signal(signal.SIGTERM)
    site.haproxies[1].program.process.send_signal(signal.SIGUSR1)
    check(again.wait(30) == 0, "the sidecar did not exit with 0")
    for way in (["--control-socket", site.old.control_socket], site.from_outside()):
        end(subprocess.Popen([SHOAL, "share", POOL, "version=v1", "100%", "--timeout", "1s", *way],
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))


@test(seconds=90)
def test_a_sidecar_that_stops_with_its_haproxy_is_not_absent(scene):
    stops_with_its_haproxy(Site(scene))


@test(seconds=90)
def test_a_sidecar_that_stops_with_its_haproxy_is_not_absent_in_etcd(scene):
    stops_with_its_haproxy(Site(scene, by_etcd=True))


@test(seconds=120)
def test_a_proxy_is_absent_only_if_its_haproxy_outlives_it(scene):
    first = Proxy(scene, "first")
    second = Proxy(scene, "second", [first])
    second.wait_serving(task := serving_task(scene, first, "web", APP, backend="web"))
    quit_sidecar(second, signal.SIGALRM)
    run(task, "maint --backend web", 75, [FIX])
    check(second.client.who(APP) == "web", "the second HAProxy does not serve")
    outside = Commands()
    outside.run(f"routes --join {first.gossip}", says=[FIX])
    outside.run(f"doctor --join {first.gossip}", 1, [FIX])
    for number in (signal.SIGQUIT, signal.SIGTERM):
        second.start()
        first.wait_status("second", "alive", 20)
        task.wait_status("second", "alive", 20)
        quit_sidecar(second, number)
        run(task, "ready --backend web")
        outside.run(f"share web --clear --timeout 1s --join {first.gossip}")


@test(seconds=150)
def test_proxies_with_tokens_know_of_an_absent_proxy_after_a_restart(scene):
    own_run_directory()
    first, second = two_proxies(scene)
    token = first.token(f"--route {APP} --backend web")
    task = serving(scene, [first, second], "web-1", token, more={"node.tags": {"version": "v1"}})
    pipeline = Commands(SHOAL_TOKEN=first.token("--operator").text, TMPDIR=scene.dir)
    quit_sidecar(second, signal.SIGALRM)
    pipeline.run("share web version=v1 100%", 1, [FIX])
    wait_for_doctor(task, FIX)
    # Only the task is left to remember the absent proxy.
    first.restart()
    first.wait_serving(task)
    wait_for_doctor(first, FIX)
    third = TokenProxy(scene, "third", [first], SECRET)
    wait_acquainted(first, third)
    third.wait_serving(task)
    run(third, "renew web-1", 1, [FIX])
    run(task, "force-leave second", 1, ["operator's token"])
    pipeline.run("force-leave second")
    for member in (first, third):
        run(member, "share web version=v1 100%")
    quit_sidecar(third, signal.SIGTERM)
    pipeline.run("share web version=v1 100% --timeout 1s")
    check(second.client.who(APP) == "web-1", "the second HAProxy does not serve")
