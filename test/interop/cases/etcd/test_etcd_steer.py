"""Tests that `shoal drain`, `maint` and `ready` reach this host's tasks when shoal uses etcd without gossip."""
import os
import re
import signal

from rig import POOL, check, etcd, own_run_directory, test, wait_until
from rig.cli.commands import said


class Host:
    """Commands find the shoals that run `here`, because their control sockets are in /run/shoal."""

    def __init__(self, scene, has_sidecar):
        own_run_directory()
        os.mkdir("/run/shoal")
        self.scene, self.cluster, self.haproxy, self.count = scene, etcd.Cluster(scene), scene.haproxy(), 0
        scene.sidecar(self.haproxy, more={**self.cluster.settings(), **self.place("sidecar", has_sidecar)})

    def place(self, role, here):
        self.count += 1
        return {"control": {"socket": f"/run/shoal/{role}-{self.count}.sock"}} if here else {}

    def task(self, name, version, here=True, cluster=None, **settings):
        cluster = cluster or self.cluster
        more = {**cluster.settings(value="json", **settings), **self.place("task", here),
                "node.tags": {"version": version}}
        task = self.scene.task((), name, more=more)
        task.log.wait_for("registered", 20)
        return task

    def wait_serving(self, *names):
        def serving():
            return {re.search(r"web-[a-z]+", server.name)[0] for server in self.haproxy.servers() if server.in_rotation}
        wait_until(lambda: serving() == set(names), 20, f"only {names} serve")


def typed(line, code=0, says=()):
    found, out, errors = said(*line.split())
    check(found == code and all(words in out + errors for words in says), f"{line}: {found} {out}{errors}")
    return out + errors


def steer_by_tags_and_names(host):
    host.task("web-old", "v1", here=False)
    new = [host.task(name, "v2") for name in ("web-a", "web-b")]
    host.wait_serving("web-old", "web-a", "web-b")
    chosen = f"--backend {POOL} --tag version=v2"
    for out, back in (("drain web-a web-b --wait", f"ready {chosen} --wait"), (f"maint {chosen}", "ready web-a web-b")):
        typed(out, says=["web-a: ", "web-b: "])
        host.wait_serving("web-old")
        typed(back, says=["web-a: ready", "web-b: ready"])
        host.wait_serving("web-old", "web-a", "web-b")
    typed("drain web-a typo", 1, ["typo", "nothing was changed"])
    typed("drain web-a web-old", 1, ["web-a: drain", "`shoal drain web-old` on"])
    host.wait_serving("web-old", "web-b")
    typed(f"drain {chosen} --stop --wait", says=["web-a: stop", "web-b: stop"])
    check([task.wait(2) for task in new] == [0, 0], "the tasks have not stopped well")


@test(seconds=90)
def test_with_etcd_alone_tasks_beside_a_sidecar_are_steered_by_tags_and_names(scene):
    steer_by_tags_and_names(Host(scene, has_sidecar=True))


@test(seconds=90)
def test_with_etcd_alone_tasks_on_a_host_without_a_sidecar_are_steered_by_tags_and_names(scene):
    steer_by_tags_and_names(Host(scene, has_sidecar=False))


@test(seconds=90)
def test_with_etcd_alone_a_tag_names_the_tasks_elsewhere_and_spares_other_clusters(scene):
    host = Host(scene, has_sidecar=True)
    host.task("web-old", "v1")
    near, _ = host.task("web-near", "v2"), host.task("web-far", "v2", here=False)
    host.task("web-prefix", "v2", prefix="/other/")
    host.task("web-etcd", "v2", cluster=etcd.Cluster(scene, name="other"))
    host.wait_serving("web-old", "web-near", "web-far")
    text = typed(f"drain --backend {POOL} --tag version=v2 --stop --wait", 1,
                 ["web-near: stop", "`shoal drain web-far --stop` on its task's host"])
    check("web-prefix" not in text and "web-etcd" not in text, text)
    check(near.wait(2) == 0, "it has not stopped well")
    host.wait_serving("web-old", "web-far")


@test(seconds=90)
def test_with_etcd_alone_a_tag_stops_no_rolled_back_task_that_an_absent_sidecars_haproxy_needs(scene):
    host = Host(scene, has_sidecar=True)
    other = scene.sidecar(scene.haproxy(name="other-haproxy"), "absent", more=host.cluster.settings())
    host.task("web-old", "v1")
    new = host.task("web-new", "v2")
    host.wait_serving("web-old", "web-new")
    typed(f"wait --backend {POOL} --serving 2")
    typed(f"share {POOL} version=v2 100%")
    other.signal(signal.SIGQUIT)
    other.wait(10)
    typed(f"share {POOL} version=v2 0%", 1)
    stop = f"drain --backend {POOL} --tag version=v2 --stop --wait"
    typed(stop, 1, ["may still get the requests of the sidecar absent", "nothing was changed"])
    typed("force-leave absent")
    typed(stop, says=["web-new: stop"])
    check(new.wait(2) == 0, "it has not stopped well")
