"""Tests that the keys of an old snapshot of etcd open no route, and send no request to the wrong service."""
import json

from rig import etcd, hold_true, test, wait_until
from rig.etcd_members import Place
from rig.proxy.proxy import Proxy

RESTORED = "etcd seems to have been restored"


class Site:
    """Runs etcd and a proxy. The test writes the keys itself, and nobody renews their leases."""

    def __init__(self, scene):
        self.cluster = etcd.Cluster(scene)
        self.proxy = Proxy(scene, more=self.cluster.settings())

    def register(self, key, place, host, seconds=300, **more):
        lease = self.cluster.grant(seconds)
        self.cluster.put(etcd.PREFIX + key, json.dumps({"address": place.address, "routes": [host], **more}), lease)
        return lease

    def answer(self, host):
        """Returns the port of the server that responded, or else the status."""
        answer = self.proxy.client.get(host)
        return int(answer.body) if answer.status == 200 else answer.status

    def wait(self, host, wanted):
        wait_until(lambda: self.answer(host) == wanted, 30, f"{host} to answer {wanted}", every=0.1)

    def wait_read(self, mark):
        self.proxy.log.wait_for("etcd is followed again|etcd read", 30, mark)


def hand_over_a_port(site):
    """Takes a snapshot, after which the port of c.test passes to x.test. Returns the snapshot and the port's server."""
    place = Place()
    lease = site.register("c", place, "c.test")
    site.wait("c.test", place.port)
    snapshot = site.cluster.snapshot()
    site.cluster.revoke(lease)
    site.register("x", place, "x.test")
    site.wait("x.test", place.port)
    return snapshot, place


@test(seconds=90)
def test_a_restored_key_lifts_no_protection_until_its_lease_is_renewed(scene):
    site, place = Site(scene), Place()
    lease = site.register("a", place, "a.test", seconds=24)
    renewer = site.cluster.keep_alive(lease)
    site.wait("a.test", place.port)
    snapshot = site.cluster.snapshot()
    renewer.kill()
    site.register("a", place, "a.test", route_options=["allow=192.0.2.0/24"])
    site.wait("a.test", 403)
    mark = site.proxy.log.mark()
    site.cluster.restore(snapshot)
    site.wait_read(mark)
    hold_true(lambda: site.answer("a.test") == 403, 5, "the route is protected")
    site.cluster.keep_alive(lease)
    site.wait("a.test", place.port)


@test(seconds=90)
def test_a_restored_key_evicts_no_live_service(scene):
    site = Site(scene)
    snapshot, place = hand_over_a_port(site)
    mark = site.proxy.log.mark()
    site.cluster.restore(snapshot)
    site.register("x", place, "x.test")
    site.wait_read(mark)
    hold_true(lambda: (site.answer("x.test"), site.answer("c.test")) == (place.port, 503), 4, "the port is x.test's")
    site.proxy.log.wait_for(RESTORED, 40, mark)


@test(seconds=90)
def test_a_restarted_proxy_holds_back_only_the_restored_keys_that_it_did_not_know(scene):
    site, steady = Site(scene), Place()
    site.register("b", steady, "b.test")
    snapshot, place = hand_over_a_port(site)
    site.proxy.stop()
    site.cluster.restore(snapshot)
    for number in range(5):  # These writes raise etcd's revision above the one that the proxy knew.
        site.cluster.put("/elsewhere", number)
    mark = site.proxy.log.mark()
    site.proxy.start()
    site.wait_read(mark)
    site.wait("b.test", steady.port)
    hold_true(lambda: site.answer("c.test") != place.port, 4, "c.test does not reach the server of x.test")
