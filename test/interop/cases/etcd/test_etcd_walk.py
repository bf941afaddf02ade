"""Tests tasks, etcd, sidecars and HAProxy end to end. Also tests the mixed setups of a migration to shoal, with servers
that register themselves in etcd, or a third-party controller that configures HAProxy from etcd."""
import signal
import subprocess

from rig import check, children_of, etcd, hold_true, is_running, test, wait_until
from rig.clients import Load
from rig.etcd_members import wait_all_serve

GENTLE = {"clients": 6, "pause_ms": 10}


def proxies_of(scene, cluster, count, gossip=False, bare=True):
    """Starts and returns `count` HAProxies, each with its own sidecar. `bare` turns off retries and redispatch, which
    could hide shoal's mistakes."""
    haproxies = [scene.haproxy(name=f"haproxy{i + 1}", bare=bare) for i in range(count)]
    for i, haproxy in enumerate(haproxies):
        scene.sidecar(haproxy, name=f"proxy{i + 1}", more=cluster.settings(gossip))
    return haproxies


def task_of(scene, cluster, name, **more):
    """Starts a task, waits for its key in etcd, and sets task.port to the port in the key's value."""
    task = scene.task((), name, more={**cluster.settings(), **more})
    task.key = etcd.PREFIX + name
    place = wait_until(lambda: cluster.get(task.key).get(task.key), 15, f"{name} stands in etcd", every=0.05)
    task.port = int(place.rsplit(":", 1)[1])
    return task


def has_connections(port):
    return bool(subprocess.check_output(["ss", "-Htn", "state", "established", "dport", "=", str(port)]))


def check_no_failure(scene, loads, what):
    results = [load.result(more_than=100) for load in loads]
    failed, fine = sum(r["failed"] for r in results), sum(r["ok"] for r in results)
    scene.say(f"{what}: {failed} of {failed + fine} requests failed")
    check(failed == 0, f"{what}: {failed} of {failed + fine} requests failed: {[r['errors'] for r in results]}")
    check(fine > 100 * len(loads), f"{what}: only {fine} requests, the load was no load")
    return results


@test(seconds=120)
def test_the_walk_through_three_etcds_two_haproxies_and_tasks(scene):
    cluster = etcd.Cluster(scene, 3)
    watch = cluster.watch()
    haproxies = proxies_of(scene, cluster, 2)

    first = task_of(scene, cluster, "web-1")
    wait_all_serve(haproxies, first)
    check(cluster.get() == {first.key: f"127.0.0.1:{first.port}"}, f"etcdctl shows {cluster.get()}")

    loads = [Load(haproxy.http_port, seconds=90, kind=kind, **GENTLE)
             for haproxy in haproxies for kind in ("keep", "close")]
    more = [task_of(scene, cluster, f"web-{number}") for number in (2, 3)]
    wait_all_serve(haproxies, first, *more)
    check(set(cluster.get()) == {etcd.PREFIX + f"web-{n}" for n in (1, 2, 3)}, f"etcdctl shows {cluster.get()}")
    for haproxy in haproxies:
        haproxy.wait_requests(200)
    for task in more:
        check(task.stop(timeout=30) == 0, f"{task.name} did not stop with 0")
        check(task.worker.first("end")["after_term"] == 0, f"{task.name}'s worker got requests after its SIGTERM")
        watch.wait_for("DELETE", task.key)
    wait_all_serve(haproxies, first)
    results = check_no_failure(scene, loads, "one task, three, and one again")
    check(all(len(r["by_worker"]) == 3 for r in results), f"not all answered: {[r['by_worker'] for r in results]}")

    last = task_of(scene, cluster, "web-4")
    wait_all_serve(haproxies, first, last)
    last.kill()  # The kernel kills the worker together with its parent, `shoal task`.
    # The server leaves rotation because it refuses connections. Its key stays until the lease expires.
    wait_all_serve(haproxies, first, timeout=10)
    watch.wait_for("DELETE", last.key, timeout=30)
    events = [event[:2] for event in watch.events()]
    check(events == [("PUT", etcd.PREFIX + "web-1"), ("PUT", etcd.PREFIX + "web-2"), ("PUT", etcd.PREFIX + "web-3"),
                     ("DELETE", etcd.PREFIX + "web-2"), ("DELETE", etcd.PREFIX + "web-3"),
                     ("PUT", etcd.PREFIX + "web-4"), ("DELETE", etcd.PREFIX + "web-4")],
          f"etcdctl watch has seen {events}")


@test(seconds=90)
def test_a_sidecar_serves_backends_that_know_nothing_of_shoal(scene):
    """The sidecar keeps at least half of the servers in rotation when keys vanish, in case etcd is at fault. Here two
    of three servers stop, so one of them stays in rotation until it refuses connections. This test therefore needs the
    retries and redispatch of packaging/haproxy.cfg."""
    cluster = etcd.Cluster(scene)
    theirs = etcd.ControlledHAProxy(cluster)
    ours = proxies_of(scene, cluster, 1, bare=False)
    backends = [etcd.Backend(cluster, "web-1")]
    wait_all_serve([*ours, theirs], *backends)
    loads = [Load(ours[0].http_port, seconds=60, kind=kind, **GENTLE) for kind in ("keep", "close")]
    backends += [etcd.Backend(cluster, f"web-{number}") for number in (2, 3)]
    wait_all_serve([*ours, theirs], *backends)
    for leaving in backends[1:]:
        check(leaving.stop() == 0, f"{leaving.name} did not stop with 0")
    wait_all_serve([*ours, theirs], backends[0])
    check_no_failure(scene, loads, "foreign backends, one, three, and one again")


@test(seconds=90)
def test_tasks_are_served_by_a_controller_that_knows_nothing_of_shoal(scene):
    cluster = etcd.Cluster(scene)
    haproxy = etcd.ControlledHAProxy(cluster)
    first = task_of(scene, cluster, "web-1")
    etcd.wait_served(haproxy, first)
    loads = [Load(haproxy.http_port, seconds=60, kind=kind, **GENTLE) for kind in ("keep", "close")]
    second = task_of(scene, cluster, "web-2")
    etcd.wait_served(haproxy, first, second)
    check(second.stop(timeout=30) == 0, "web-2 did not stop with 0")
    etcd.wait_served(haproxy, first)
    check_no_failure(scene, loads, "a foreign controller, one task, two, and one again")


@test(seconds=120)
def test_every_part_is_exchanged_in_turn_and_no_request_fails(scene):
    """Begins with servers that register themselves and a HAProxy with a third-party controller. Adds a second HAProxy
    with a sidecar, and then replaces the servers with tasks, one at a time. The first HAProxy keeps working
    unchanged."""
    cluster = etcd.Cluster(scene, 3)
    theirs, backends = etcd.ControlledHAProxy(cluster), [etcd.Backend(cluster, f"old-{n}", linger=120) for n in (1, 2)]
    etcd.wait_served(theirs, *backends)
    ours = proxies_of(scene, cluster, 1)[0]
    etcd.wait_served(ours, *backends)
    loads = [Load(haproxy.http_port, seconds=90, kind="keep", **GENTLE) for haproxy in (ours, theirs)]
    serving = list(backends)
    for number, old in enumerate(backends):
        serving.append(task_of(scene, cluster, f"new-{number + 1}"))
        wait_all_serve([ours, theirs], *serving)
        old.signal(signal.SIGTERM)
        serving.remove(old)
        wait_all_serve([ours, theirs], *serving)
        wait_until(lambda: sum(map(is_running, children_of(theirs.pid))) == 1, 30, "the end of their old processes")
        wait_until(lambda port=old.port: not has_connections(port), 30, f"the last request of {old.name}", every=0.1)
        old.stop()
    check_no_failure(scene, loads, "foreign backends exchanged for tasks")


@test(seconds=90)
def test_gossip_and_etcd_tell_of_one_server_together(scene):
    """A task that uses both gossip and etcd appears once in HAProxy, next to a server that uses only etcd. Both stay in
    rotation when etcd goes down, and gossip keeps working."""
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=cluster.settings(gossip=True))
    both = scene.task(proxy, "both", more=cluster.settings(gossip=True))
    haproxy.wait_in_rotation("both")
    alone = etcd.Backend(cluster, "alone")
    place = wait_until(lambda: cluster.get().get(etcd.PREFIX + "both"), 15, "the task stands in etcd, too")
    ports = {int(place.rsplit(":", 1)[1]), alone.port}
    etcd.wait_served(haproxy, *ports)
    serving = [server.port for server in haproxy.servers() if server.in_rotation]
    check(len(serving) == 2, f"two backends are not two servers: {haproxy.servers()}")
    cluster.nodes[0].kill()
    hold_true(lambda: etcd.served_ports(haproxy) == ports, 3, "both are served without etcd")
    later = scene.task(proxy, "later", more={"etcd": {"endpoints": None}})
    haproxy.wait_in_rotation("later")
    check(both.stop(timeout=40) == 0, "the task did not stop with 0 while etcd was away")
    haproxy.wait_out_of_rotation("both")
    check(later.running(), "a task of gossip alone does not care")
