"""Tests that a dead task's etcd key does not send requests to another program that reuses its address. Without gossip,
a server that stopped responding stays out of rotation until its key's lease is renewed. It may return without a renewal
if etcd is down.

In the tests with several hosts, host 1 runs etcd, HAProxy and the sidecar. Host 2 has the reused address, and host 3
runs a task that stays healthy."""
import contextlib
import json
import os
import socket

from rig import POOL, check, etcd, hold_true, merged, test, wait_until
from rig.address_reuse import ReusedAddress
from rig.hosts import Hosts

URL = "http://10.77.0.1:2379"


class ReusedAddressInEtcd(ReusedAddress):
    def __init__(self, scene, hosts, ttl):
        argv = ["etcd", "--data-dir", scene.path("etcd.data"), "--listen-client-urls", URL,
                "--advertise-client-urls", URL]
        self.etcd = scene.run("etcd", hosts.on(1, *argv), env={"PATH": os.environ["PATH"], "GOMAXPROCS": "2"})
        self._settings = {"gossip": {"enabled": False}, "etcd": {"endpoints": [URL], "ttl": ttl}}
        super().__init__(scene, hosts, more=self._settings)

    def task(self, host, name, *args, **more):
        return super().task(host, name, *args, **merged(self._settings, more))

    def wait_down(self):
        """Waits until the server on host 2 has been out of rotation long enough for the sidecar to notice."""
        wait_until(lambda: not self.serves(2), 20, "the silent server out of rotation")
        hold_true(lambda: not self.serves(2), 2, "the silent server out of rotation")


@test(seconds=120)
def test_etcd_lease_of_a_dead_task_does_not_bring_its_server_back_for_another_clusters_task(scene):
    with Hosts(3) as hosts:
        stage = ReusedAddressInEtcd(scene, hosts, "120s")
        old = stage.serving_task(2, "old")
        stage.serving_task(3, "stays")
        stage.vanish(old)
        stage.task(2, "new", etcd={"prefix": "/other/"})
        stage.wait_answers("new")
        stage.wait_down()
        hosts.heal(2)
        stage.check_not_reached(8)


@test(seconds=150)
def test_etcd_lease_brings_a_server_back_when_it_is_renewed_or_cannot_be_asked(scene):
    with Hosts(2) as hosts:
        stage = ReusedAddressInEtcd(scene, hosts, "24s")
        stage.serving_task(2, "old")
        for is_etcd_away in (False, True):
            hosts.drop(2, "")
            stage.wait_down()
            if is_etcd_away:
                stage.etcd.kill()
            hosts.heal(2)
            wait_until(lambda: "old" in stage.answers(0.2), 40, "an answer of the task")
        hold_true(lambda: stage.serves(2), 3, "the server in rotation")


def check_only_the_living_key_serves(scene, has_dead_successor):
    """Gives a dead task's address to a live task of another backend while the sidecar is down. Checks that only the
    live task is in rotation after the sidecar restarts."""
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy(pools=(POOL, "api"))
    sidecar = scene.sidecar(haproxy, more=cluster.settings())
    with socket.create_server(("127.0.0.1", 0), backlog=1000) as listener:
        port = listener.getsockname()[1]
        cluster.put(etcd.PREFIX + "dead", f"127.0.0.1:{port}", cluster.grant(30))
        etcd.wait_served(haproxy, port)
        sidecar.kill()
        if has_dead_successor:
            cluster.delete(etcd.PREFIX + "dead")
            cluster.put(etcd.PREFIX + "successor", f"127.0.0.1:{port}", cluster.grant(30))
        lease = cluster.grant(6)
        cluster.keep_alive(lease)
        cluster.put(etcd.PREFIX + "alive", json.dumps({"address": f"127.0.0.1:{port}", "backend": "api"}), lease)
        sidecar.start()
        etcd.wait_served(haproxy, port, pool="api")
        etcd.wait_served(haproxy, timeout=5)
        check(len(cluster.get()) == 2, "the dead task's lease has ended too soon to tell")


@test(seconds=90)
def test_a_sidecar_keeps_a_dead_tasks_key_out_beside_a_drained_key_of_another_backend(scene):
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy(pools=(POOL, "api"))
    with contextlib.ExitStack() as stack:
        # Two addresses each get a dead task's key and a drained task's key. A sidecar reads keys in name order, so the
        # names are chosen to test both orders.
        ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=1000)).getsockname()[1]
                 for _ in range(3)]
        for port, dead, drained in zip(ports, ("a-dead", "z-dead"), ("z-drained", "a-drained")):
            cluster.put(etcd.PREFIX + dead, f"127.0.0.1:{port}", cluster.grant(60))
            value = {"address": f"127.0.0.1:{port}", "backend": "api", "state": "draining"}
            cluster.put(etcd.PREFIX + drained, json.dumps(value), cluster.grant(60))
        cluster.put(etcd.PREFIX + "living", f"127.0.0.1:{ports[2]}", cluster.grant(60))
        scene.sidecar(haproxy, more=cluster.settings())
        etcd.wait_served(haproxy, ports[2])
        hold_true(lambda: set(etcd.served_ports(haproxy)) == {ports[2]}, 2, "only the living task's server in rotation")


@test(seconds=90)
def test_a_sidecar_that_finds_two_tasks_keys_for_one_address_serves_only_the_living_one(scene):
    check_only_the_living_key_serves(scene, has_dead_successor=False)


@test(seconds=90)
def test_a_server_does_not_stand_in_for_a_dead_successor_at_another_backends_address(scene):
    check_only_the_living_key_serves(scene, has_dead_successor=True)


@test(seconds=120)
def test_a_dead_tasks_key_stays_out_if_another_is_put_as_the_sidecar_starts_and_etcd_goes_away(scene):
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy(pools=(POOL, "api"))
    with socket.create_server(("127.0.0.1", 0), backlog=1000) as listener:
        port = listener.getsockname()[1]
        cluster.put(etcd.PREFIX + "dead", f"127.0.0.1:{port}", cluster.grant(30))
        lease = cluster.grant(30)
        scene.sidecar(haproxy, more=cluster.settings())
        wait_until(lambda: haproxy.servers(), 20, "the dead task's server", every=0.01)
        cluster.put(etcd.PREFIX + "alive", json.dumps({"address": f"127.0.0.1:{port}", "backend": "api"}), lease)
        etcd.wait_served(haproxy, port, pool="api")
        etcd.wait_served(haproxy, timeout=5)
        cluster.nodes[0].kill()
        # If two keys for one address both survive 30 s of watching etcd, the sidecar concludes that both tasks are
        # alive. It must not conclude that while etcd is down and it cannot see a key expire, so check for longer than
        # 30 s.
        hold_true(lambda: not etcd.served_ports(haproxy), 33, "the dead task's server out of rotation")
