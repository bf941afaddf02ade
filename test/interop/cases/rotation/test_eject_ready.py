"""Tests that `shoal ready` returns an ejected server to rotation at every sidecar, and reports that it did so."""
import subprocess

from rig import SHOAL, check, test, wait_until
from rig.shares.services import Service, Site
from rig.workers import EJECT

LIFTED = "an operator has run `shoal ready`"


class TwoSidecars:
    def __init__(self, scene, by_etcd=False):
        self.site = Site(scene, ["web"], by_etcd=by_etcd, more=EJECT, modes=("runtime", "slots"))
        self.service = Service(self.site, "web")
        self.service.start("v1", 2)
        self.task, = self.service.start("v2")

    def wait_serving(self, count):
        def counts():
            return {sum(server.in_rotation for server in haproxy.servers("web") or [])
                    for haproxy in self.site.haproxies}
        wait_until(lambda: counts() == {count}, 60, f"{count} servers in each HAProxy", every=0.1)

    def lifted(self):
        return [sidecar.log.text().count(LIFTED) for sidecar in self.site.sidecars]

    def check_ends_ejection(self, *words):
        self.wait_serving(3)
        self.service.set("status=500", [self.task])
        visitors = self.service.visitors(60)
        self.wait_serving(2)
        visitors.finish()
        self.service.set("", [self.task])
        wanted = [count + 1 for count in self.lifted()]
        said = ready(*words)
        check(f"the ejection of {self.task.name} has ended" in said, f"shoal ready {words} said {said!r}")
        self.wait_serving(3)
        wait_until(lambda: self.lifted() == wanted, 10, "each sidecar names the command")


def ready(*words):
    done = subprocess.run([SHOAL, "ready", *words], capture_output=True, text=True, timeout=60, check=False)
    check(done.returncode == 0, done)
    return done.stderr


@test(seconds=120)
def test_ready_ends_an_ejection_by_gossip(scene):
    cluster = TwoSidecars(scene)
    task, sidecar = cluster.task, cluster.site.sidecar
    cluster.check_ends_ejection(task.name, "--control-socket", task.control_socket)
    cluster.check_ends_ejection("--tag", "version=v2", "--wait", "--control-socket", sidecar.control_socket)
    cluster.check_ends_ejection(task.name, "--join", sidecar.gossip)
    check(ready(task.name, "--control-socket", sidecar.control_socket) == "", "it speaks of an ejection that is over")


@test(seconds=120)
def test_ready_ends_an_ejection_by_etcd(scene):
    cluster = TwoSidecars(scene, by_etcd=True)
    cluster.check_ends_ejection(cluster.task.name, "--control-socket", cluster.task.control_socket)
