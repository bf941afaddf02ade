"""Tests a rolling upgrade from the last release under load, and `systemctl reload` of its running processes."""
import pathlib

import offer
from rig import SHOAL, check, etcd, free_port, merged, test, wait_until
from rig.clients import Load
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, routed_task
from rig.released import program_of, start
from rig.unit_reload import INVOCATION, reload_unit, rewrite, serving_pid, variables_of_worker


class Cluster:
    """Runs two sidecars and two tasks of a release, under load. The HAProxies neither retry nor hold a request, so that
    any mistake of shoal's makes one fail."""

    def __init__(self, scene, commit, by_etcd):
        self.scene, self.released = scene, program_of(commit)
        self.settings = etcd.Cluster(scene).settings(value="json") if by_etcd else {}
        self.haproxies = [scene.haproxy(name=f"haproxy-{name}", bare=True) for name in "ab"]
        self.sidecars, self.tasks, self.seeds = [], [], []
        for name, haproxy in zip("ab", self.haproxies):
            more = merged({"gossip": {"join": list(self.seeds)}}, self.settings)
            self.sidecars.append(start(scene.sidecar(haproxy, name, more=more, start=False), self.released))
            self.seeds += [] if by_etcd else [self.sidecars[-1].gossip]
        for _ in range(2):
            self.add_task(self.released)
        self.loads = [Load(haproxy.http_port, seconds=230) for haproxy in self.haproxies]

    def wait_served(self, tasks):
        for haproxy in self.haproxies:
            etcd.wait_served(haproxy, *(task.service_port for task in tasks), timeout=40)

    def add_task(self, program):
        port = free_port()
        task = self.scene.task(self.seeds, f"task-{port}", ["--slow", "3"], start=False,
                               more=merged(self.settings, {"task": {"listen": f"127.0.0.1:{port}"}}))
        task.service_port = port
        self.tasks.append(start(task, program))
        self.wait_served(self.tasks)

    def stop_oldest_task(self):
        task = self.tasks.pop(0)
        check(task.stop() == 0, f"{task.name} did not stop with 0")
        check(task.worker.first("end")["after_term"] == 0, f"the worker of {task.name} got requests after its SIGTERM")
        self.wait_served(self.tasks)

    def check_released_task_works(self):
        """A further task of the release announces itself, obeys the current build's commands, and drains."""
        self.add_task(self.released)
        task = self.tasks.pop()
        task.binary = SHOAL
        task.command("drain", task.name)
        self.wait_served(self.tasks)
        task.command("ready", task.name)
        self.tasks.insert(0, task)
        self.wait_served(self.tasks)
        wait_until(lambda: task.get("/v1/health")["healthy"], 20, f"{task.name} to know that it serves", every=0.1)
        self.stop_oldest_task()

    def upgrade_sidecars(self):
        for sidecar in self.sidecars:
            check(sidecar.stop() == 0, f"{sidecar.name} did not stop with 0")
            start(sidecar, SHOAL).command("wait", "--serving", str(len(self.tasks)), "--timeout", "40s", timeout=50)
            self.check_released_task_works()

    def upgrade_tasks(self):
        for _ in range(len(self.tasks)):
            self.add_task(SHOAL)
            self.stop_oldest_task()

    def check_load(self):
        for load in self.loads:
            check(load.running(), "the upgrade took longer than the load")
            result = load.result(more_than=1000)
            self.scene.say(f"{result['ok']} requests, {result['failed']} failed")
            check(result["failed"] == 0 and result["ok"] > 1000, f"the load has ended with {result}")


def upgrade(scene, commit, *steps, by_etcd=False):
    cluster = Cluster(scene, commit, by_etcd)
    for step in steps:
        step(cluster)
    cluster.check_load()


@offer.for_each_release
@test(seconds=240, needs_released=True)
def test_a_rolling_upgrade_of_the_sidecars_first_loses_no_request(scene, commit):
    upgrade(scene, commit, Cluster.upgrade_sidecars, Cluster.upgrade_tasks)


@offer.for_each_release
@test(seconds=240, needs_released=True)
def test_a_rolling_upgrade_of_the_tasks_first_loses_no_request(scene, commit):
    upgrade(scene, commit, Cluster.upgrade_tasks, Cluster.upgrade_sidecars)


@offer.for_each_release
@test(seconds=240, needs_released=True)
def test_a_rolling_upgrade_of_the_sidecars_first_loses_no_request_with_etcd(scene, commit):
    upgrade(scene, commit, Cluster.upgrade_sidecars, Cluster.upgrade_tasks, by_etcd=True)


@offer.for_each_release
@test(seconds=240, needs_released=True)
def test_a_rolling_upgrade_of_the_tasks_first_loses_no_request_with_etcd(scene, commit):
    upgrade(scene, commit, Cluster.upgrade_tasks, Cluster.upgrade_sidecars, by_etcd=True)


@offer.for_each_release
@test(seconds=120, needs_released=True)
def test_a_unit_reload_renews_a_released_task_and_applies_its_changes(scene, commit):
    """This is the state after a package upgrade, which restarts the proxy and leaves the tasks running."""
    proxy = Proxy(scene)
    task = routed_task(scene, proxy, "web", "old.test", backend="web", more={"worker": {"probation": "1s"}},
                       start=False)
    task.env = {**INVOCATION, "SECRET": "old"}
    proxy.wait_serving(start(task, program_of(commit)))
    load, first = RoutedLoad([proxy.client], {"old.test": "web"}, threads=2), serving_pid(task)
    reload_unit(task)
    check(serving_pid(task) != first, "the reload has started no new worker")
    rewrite(task, {"task": {"route": ["old.test", "new.test"]}})
    reload_unit(task, SECRET="new")
    check(variables_of_worker(task)["SECRET"] == "new", "the worker lacks the changed variable")
    proxy.client.expect({"new.test": "web"})
    rewrite(task, {"worker": {"command": ["false"]}})
    reload_unit(task, 1)
    scene.say(f"{load.finish()} requests, none failed")
    check(pathlib.Path(f"/proc/{task.pid}/exe").samefile(program_of(commit)), "the task does not run the release")


@offer.for_each_release
@test(seconds=60, needs_released=True)
def test_a_unit_reload_reports_the_result_of_a_released_proxy(scene, commit):
    proxy = start(Proxy(scene, start=False), program_of(commit))
    rewrite(proxy, {"proxy": {"routes": ["a.test web respond=204"]}})
    reload_unit(proxy)
    wait_until(lambda: proxy.client.who("a.test") == 204, 20, "the new route")
    rewrite(proxy, {"log": {"level": "loud"}})
    reload_unit(proxy, 1, ['log.level = "loud"'])
