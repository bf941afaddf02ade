"""Tests sidecars and tasks that reach etcd through `etcd grpc-proxy` or `etcd gateway`."""
import json
import signal

from rig import check, etcd, free_port, test, wait_until
from rig.etcd_leases import AWAY, TTL_SECONDS, WARNING, Front, Keys
from rig.etcd_members import task_of


def followed_keys(sidecars):
    said = [json.loads(sidecar.command("status", "-o", "json"))["sidecar"]["etcd"] for sidecar in sidecars]
    return [status["keys"] if status["followed"] else None for status in said]


@test(seconds=90)
def test_sidecars_share_a_watch_behind_the_grpc_proxy(scene):
    """The gRPC proxy prefixes each key with /services, responds to lease keep-alives on its own schedule, and hides
    from its clients that etcd was restored from a snapshot."""
    cluster = etcd.Cluster(scene)
    front = Front(cluster, "grpc-proxy", "--namespace", "/services")
    settings = front.settings(prefix="/backend/")
    tasks = [scene.task((), f"web-{ttl}", more=front.settings(prefix="/backend/", ttl=f"{ttl}s")) for ttl in (4, 10)]
    wait_until(lambda: len(cluster.get()) == 2, 15, "both tasks stand in etcd", every=0.1)
    keys = Keys(cluster)
    sidecars = []
    for name in ("first", "second", "third"):
        sidecars.append(scene.sidecar(scene.haproxy(name=f"haproxy-{name}", bare=True), name=name, more=settings))
        sidecars[-1].log.wait_for("etcd read", 15)
    wait_until(lambda: followed_keys(sidecars) == [2] * 3, 3, "all follow")
    snapshot = cluster.snapshot()
    for number in range(3):
        cluster.put(f"{etcd.PREFIX}more-{number}", f"127.0.0.1:{free_port()}")
    wait_until(lambda: followed_keys(sidecars) == [5] * 3, 2, "all see a change at once")
    cluster.delete(f"{etcd.PREFIX}more-", prefix=True)
    keys.outlive("a lease's time")
    keys.outlive("twice that")
    for program in (*sidecars, *tasks):
        check(program.log.count(WARNING) == 0, f"a warning:\n{program.log.tail()}")

    cluster.restore(snapshot)
    cluster.put(f"{etcd.PREFIX}later", f"127.0.0.1:{free_port()}")
    for sidecar in sidecars:
        sidecar.log.wait_for("backend found in etcd.*later", 20)
    for task in tasks:
        task.signal(signal.SIGTERM)
    wait_until(lambda: followed_keys(sidecars) == [1] * 3, 3, "the tasks' keys are gone")


@test(seconds=60)
def test_users_work_behind_the_gateway(scene):
    cluster = etcd.Cluster(scene, options=etcd.jwt_options(scene, 3))
    cluster.add_user("shoal", "password")
    front, user = Front(cluster, "gateway"), cluster.user_settings("shoal", "password")
    haproxy = scene.haproxy(bare=True)
    sidecar = scene.sidecar(haproxy, more=front.settings(**user))
    task = task_of(scene, front, "web-1", wait=False, ttl=f"{TTL_SECONDS}s", **user)
    wait_until(lambda: etcd.served_ports(haproxy), 15, "the task is served")
    keys = Keys(cluster)
    keys.outlive("a token's time")
    check(sidecar.log.count(AWAY) == 0, f"the sidecar saw an outage:\n{sidecar.log.tail()}")
    check(task.stop(timeout=20) == 0 and cluster.get() == {}, "the key has stayed")
