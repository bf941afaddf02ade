"""Tests failures of etcd under load. An outage must not remove a working server from HAProxy, and a new server must get
requests once etcd recovers."""
import contextlib
import socket
import threading

from rig import Failure, check, etcd, hold_true, own_network, test, wait_until
from rig.clients import Load

# These options are for the test with 10,000 servers, where frequent health checks would use a whole CPU core.
RARE_CHECKS = "check inter 60s fall 3 rise 1 pool-max-conn -1 pool-purge-delay 5s"
GENTLE = {"clients": 4, "pause_ms": 20, "kind": "keep"}


class EtcdUnderLoad:
    """Runs servers that register in etcd without shoal, a HAProxy whose sidecar finds them there, and a client load.
    HAProxy neither retries nor redispatches requests."""

    def __init__(self, scene, nodes=1, backends=3, endpoints=None, ttl=10, **settings):
        self.scene, self.cluster = scene, etcd.Cluster(scene, nodes)
        self.backends = [etcd.Backend(self.cluster, f"web-{number + 1}", ttl) for number in range(backends)]
        self.haproxy = scene.haproxy(bare=True)
        more = self.cluster.settings(**({"endpoints": endpoints(self.cluster)} if endpoints else {}), **settings)
        self.proxy = scene.sidecar(self.haproxy, more=more)
        etcd.wait_served(self.haproxy, *self.backends)
        self.load = Load(self.haproxy.http_port, seconds=100, **GENTLE)

    def serves_all(self):
        return etcd.served_ports(self.haproxy) >= {backend.port for backend in self.backends}

    def hold(self, seconds, what):
        hold_true(self.serves_all, seconds, f"all are served {what}")

    def one_more(self, timeout=30):
        """Starts another server and waits until it is in rotation, which proves that the sidecar is watching etcd."""
        fresh = etcd.Backend(self.cluster, f"web-{len(self.backends) + 1}")
        self.backends.append(fresh)
        etcd.wait_served(self.haproxy, *self.backends, timeout=timeout)
        return fresh

    def talks_to(self):
        return wait_until(lambda: etcd.connected_node(self.cluster, self.proxy.pid), 15, "the sidecar has a node")

    def check_no_failure(self, what):
        result = self.load.result(more_than=100)
        self.scene.say(f"{what}: {result['failed']} of {result['ok'] + result['failed']} requests failed")
        check(result["failed"] == 0 and result["ok"] > 100, f"{what}: {result}")


@test(seconds=90)
def test_etcds_leader_is_killed(scene):
    stage = EtcdUnderLoad(scene, nodes=3)
    for _ in range(2):
        leader = stage.cluster.leader()
        leader.kill()
        stage.hold(2, "after the leader's death")
        stage.one_more()
        leader.start()
    stage.check_no_failure("etcd's leader killed twice")


@test(seconds=90)
def test_the_history_is_compacted_while_the_watchers_node_is_away(scene):
    """The sidecar knows only one etcd node. While that node is down, the sidecar misses one server's start and another
    server's stop."""
    stage = EtcdUnderLoad(scene, nodes=3, endpoints=lambda cluster: cluster.endpoints[:1])
    cluster = stage.cluster
    cluster.nodes[0].kill()
    leaving = stage.backends.pop()
    leaving.stop()
    stage.backends.append(etcd.Backend(cluster, "web-9"))
    wait_until(lambda: etcd.PREFIX + "web-9" in cluster.get(), 10, "the new one is in etcd")
    for number in range(3):
        cluster.put("/elsewhere", number)
    cluster.compact()
    serving = set(stage.backends[:-1])
    hold_true(lambda: {b.port for b in serving} <= etcd.served_ports(stage.haproxy), 1, "the others are served")
    cluster.nodes[0].start()
    etcd.wait_served(stage.haproxy, *stage.backends, timeout=30)
    stage.one_more()
    stage.load.result()  # Failed requests are allowed, because a server stopped while the sidecar could not reach etcd.


@test(seconds=120)
def test_the_watchers_node_is_frozen(scene):
    stage = EtcdUnderLoad(scene, nodes=3)
    frozen = stage.talks_to()
    frozen.freeze()
    stage.one_more(timeout=45)
    check(stage.talks_to() is not frozen, "the sidecar still waits for the frozen node")
    frozen.thaw()
    stage.hold(1, "after the thaw")
    stage.check_no_failure("the watched node of etcd frozen")


@test(seconds=120)
def test_etcd_loses_its_quorum(scene):
    """The outage lasts longer than the leases' TTL."""
    stage = EtcdUnderLoad(scene, nodes=3)
    frozen = stage.cluster.lose_quorum()
    stage.hold(13, "without a quorum")
    for node in frozen:
        node.thaw()
    stage.hold(6, "after it")
    stage.one_more()
    stage.check_no_failure("no quorum for longer than a lease")


@test(seconds=120)
def test_etcd_is_away_as_a_whole(scene):
    stage = EtcdUnderLoad(scene, nodes=1, ttl=4)
    stage.cluster.nodes[0].kill()
    stage.hold(8, "without etcd")
    stage.proxy.kill()  # The sidecar restarts while etcd is still down.
    stage.proxy.start()
    stage.hold(5, "after a new sidecar's start without etcd")
    stage.cluster.nodes[0].start()
    stage.hold(6, "after etcd's return")
    stage.one_more()
    stage.check_no_failure("etcd away, and a new sidecar")


@test(seconds=120)
def test_etcd_is_restored_from_a_snapshot(scene):
    """The restore sets etcd's revision back to before the position of the sidecar's watch. One server is missing from
    the snapshot and has to register again."""
    stage = EtcdUnderLoad(scene, nodes=3)
    snapshot = stage.cluster.snapshot()
    stage.one_more()
    for number in range(5):
        stage.cluster.put("/elsewhere", number)
    stage.cluster.restore(snapshot)
    stage.hold(2, "after the restore")
    wait_until(lambda: len(stage.cluster.get()) == len(stage.backends), 20, "all are in etcd again")
    stage.one_more()
    stage.check_no_failure("etcd restored from a snapshot")


@test(seconds=90)
def test_a_lease_expires(scene):
    """When a dead server's lease expires, only that server leaves rotation. When the leases of all working servers end
    at once, the sidecar keeps at least half of the servers in rotation until they register again."""
    stage = EtcdUnderLoad(scene, backends=4, ttl=3)
    dead = stage.backends.pop()
    dead.kill()
    etcd.wait_served(stage.haproxy, *stage.backends)
    wait_until(lambda: dead.key not in stage.cluster.get(), 20, "its lease has expired")
    wait_until(lambda: all(s.port != dead.port for s in stage.haproxy.servers()), 40, "its server is deleted")
    stage.load.result()
    stage.load = Load(stage.haproxy.http_port, seconds=60, **GENTLE)
    leases = stage.cluster.leases()
    for lease in leases:
        with contextlib.suppress(Failure):  # A lease of 3 s may have expired by itself meanwhile.
            stage.cluster.revoke(lease)
    check(not set(leases) & set(stage.cluster.leases()), "a lease is left")
    hold_true(lambda: len(etcd.served_ports(stage.haproxy)) >= 2, 5, "two of three are served when no key was left")
    stage.one_more()
    stage.check_no_failure("all keys gone at once")


@test(seconds=90)
def test_etcd_refuses_the_password(scene):
    """HAProxy keeps its servers when the sidecar restarts with a wrong password. The sidecar recovers once the password
    file is corrected."""
    cluster = etcd.Cluster(scene)
    *backends, later = [etcd.Backend(cluster, f"web-{number}") for number in (1, 2, 3)]
    wait_until(lambda: len(cluster.get()) == 3, 10, "all are in etcd")
    cluster.delete(later.key)
    cluster.add_user("shoal", "right", permission="read")
    haproxy, user = scene.haproxy(bare=True), cluster.user_settings("shoal", "right")
    proxy = scene.sidecar(haproxy, more=cluster.settings(**user))
    etcd.wait_served(haproxy, *backends)
    proxy.kill()
    cluster.user_settings("shoal", "wrong")
    mark = proxy.log.mark()
    proxy.start()
    proxy.log.wait_for(r'"level":"(warn|error)".*(password|authentication)', 20, since=mark)
    hold_true(lambda: len(etcd.served_ports(haproxy)) == 2, 3, "both are served")
    cluster.user_settings("shoal", "right")
    cluster.put(later.key, later.address)
    etcd.wait_served(haproxy, *backends, later, timeout=40)


GARBAGE = ["", "web", "127.0.0.9", "127.0.0.9:", "127.0.0.9:0", "127.0.0.9:65536", "127.0.0.9:80 weight 0",
           "localhost:80", "127.0.0.9:80\n    server more 127.0.0.8:80", "http://127.0.0.9:80", "{", "{}", "[]", "null",
           '{"address": 7}', '{"address": "127.0.0.9"}', '{"address": "127.0.0.9:80", "weight": -1}', "x" * 5000,
           "\x01\x02\x7f", "🐟:80"]


@test(seconds=90)
def test_garbage_stands_in_etcd(scene):
    """Runs in a network namespace with only loopback, so that an address parsed from garbage reaches no other host."""
    own_network()
    stage = EtcdUnderLoad(scene)
    before = {backend.port for backend in stage.backends}
    for number, value in enumerate(GARBAGE):
        stage.cluster.put(f"{etcd.PREFIX}garbage-{number}", value)
    stage.cluster.put(etcd.PREFIX + "a/b c;\"'%", "not this")
    stage.one_more()
    before.add(stage.backends[-1].port)
    check(etcd.served_ports(stage.haproxy) == before, f"garbage is served: {stage.haproxy.servers()}")
    check(stage.proxy.running(), "the sidecar has ended")
    stage.cluster.put(stage.backends[0].key, "no address any more")
    stage.hold(3, "when a good value was written over with garbage")
    told = stage.proxy.log.count(r'"level":"warn".*garbage-')
    check(told >= 1, "nobody was told of the garbage")
    stage.check_no_failure(f"{len(GARBAGE)} values of garbage, {told} lines in the log")


def serve_everywhere():
    """Starts a listener that accepts and closes connections to any address in 127.0.0.0/8, and returns its port."""
    listener = socket.create_server(("0.0.0.0", 0), backlog=1024)

    def accept():
        while True:
            listener.accept()[0].close()
    threading.Thread(target=accept, daemon=True).start()
    return listener.getsockname()[1]


@test(seconds=240, alone=True)
def test_ten_thousand_keys(scene):
    count = 10000
    cluster = etcd.Cluster(scene)
    port = serve_everywhere()
    names = [f"web-{number:05}" for number in range(count)]
    cluster.put_many((etcd.PREFIX + name, f"127.1.{number // 250}.{number % 250 + 1}:{port}")
                     for number, name in enumerate(names))
    haproxy = scene.haproxy(bare=True, hold=False)
    proxy = scene.sidecar(haproxy, more={**cluster.settings(), "haproxy": {"server_options": RARE_CHECKS}})

    def count_served():
        return sum(1 for server in haproxy.servers() or [] if server.in_rotation)
    wait_until(lambda: count_served() == count, 180, f"{count} servers in rotation", every=1)
    cluster.delete(etcd.PREFIX + names[0])
    wait_until(lambda: count_served() == count - 1, 30, "one of them less", every=0.3)
    cluster.compact()
    cluster.nodes[0].kill()
    cluster.nodes[0].start()
    cluster.put(etcd.PREFIX + "new", f"127.2.0.1:{port}")
    wait_until(lambda: count_served() == count, 30, "one of them more, after etcd's restart", every=0.3)
    check(proxy.running(), "the sidecar has ended")
