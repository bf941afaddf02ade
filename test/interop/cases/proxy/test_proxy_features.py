"""Tests that traffic splits, rollouts, zones, cookies and other sidecar features work in `shoal proxy`, including
across the HAProxy reload that each new service causes."""
import collections
import pathlib
import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from rig import check, hold_true, own_network, test, wait_until
from rig.cli import doctor
from rig.cli.commands import asking
from rig.gossip.partition import cut, heal, side_of
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.proxy.restarts import replace
from rig.shares.rollout import Rollout

APP = "app.example.com"


def own_lines(lines):
    return {f'haproxy.backend."{APP}"': {"lines": lines}}


def workers_while_a_service_comes(scene, proxy, headers=()):
    """Sends requests to APP before, during and after the reload for a new service. Returns the count per worker."""
    workers = collections.Counter()

    def ask(count):
        workers.update(proxy.client.get(APP, headers).worker for _ in range(count))
    ask(50)
    routed_task(scene, proxy, "new", "new.example.com")
    wait_until(lambda: ask(1) or "new.example.com" in proxy.owners(), 30, "the new service", every=0.001)
    ask(50)
    return workers


@test()
def test_shares_and_a_drain_hold_across_the_reload_for_a_new_service(scene):
    proxy = Proxy(scene)
    proxy.wait_serving(*(routed_task(scene, proxy, name, APP, more={"node": {"tags": {"version": name[:2]}}})
                         for name in ("v1", "v1-drained", "v2")))
    proxy.command("share", APP, "version=v2", "0%")
    proxy.command("drain", "v1-drained")
    load = RoutedLoad([proxy.client], {APP: "v1"})
    serving_task(scene, proxy, "new", "new.example.com")
    load.finish()
    check({proxy.client.who(APP) for _ in range(20)} == {"v1"}, "the reload has lost a share or a drain")
    proxy.command("share", APP, "version=v2", "100%")
    check({proxy.client.who(APP) for _ in range(20)} == {"v2"}, "the share has no effect")
    check(APP in proxy.command("explain", "v2"), "`shoal explain` does not show the route")


def staged_rollout(scene, proxy, worker):
    """Starts two tasks of v1 and one of v2, and then a rollout of v2. `worker` holds the arguments for v2's worker."""
    def task(name, arguments=()):
        return routed_task(scene, proxy, name, APP, worker=arguments, more={"node": {"tags": {"version": name[:2]}}})
    proxy.wait_serving(task("v1-a"), task("v1-b"))
    proxy.command("share", APP, "version=v2", "0%")
    task("v2", worker)
    proxy.command("wait", "--tag", "version=v2", "--serving", "1")
    words = f"rollout {APP} version=v2 --steps 50 --hold 10s -o json".split()
    return Rollout(scene, "app", asking(proxy, *words))


def failing_worker(scene):
    status = pathlib.Path(scene.path("status"))
    status.write_text("500", encoding="ascii")
    return ["--status-file", status]


def check_rolled_back(proxy, rollout):
    wait_until(lambda: proxy.client.get(f"{APP}/status") and rollout.process.poll() is not None, 90, "the verdict",
               every=0.005)
    rollout.check_ends(1, "rolled_back")
    check({proxy.client.who(APP) for _ in range(20)} == {"v1-a", "v1-b"}, "the bad version still gets requests")


@test(seconds=120)
def test_a_rollout_of_a_routes_backend_is_rolled_back_while_new_services_come(scene):
    proxy = Proxy(scene)
    rollout = staged_rollout(scene, proxy, failing_worker(scene))
    serving_task(scene, proxy, "new", "new.example.com")
    check_rolled_back(proxy, rollout)


@test(seconds=180, home="long-rollouts")
def test_a_rollout_is_rolled_back_although_the_proxy_is_replaced_meanwhile(scene):
    proxy = Proxy(scene)
    rollout = staged_rollout(scene, proxy, failing_worker(scene))
    wait_until(lambda: rollout.events("progress"), 30, "the first step")
    check(replace(proxy) == 0, "the replaced proxy did not exit with 0")
    check_rolled_back(proxy, rollout)


@test(seconds=180, home="long-rollouts")
def test_a_rollout_of_a_version_that_hangs_is_rolled_back_long_before_the_proxys_timeout(scene):
    """The clients time out before HAProxy does, so HAProxy records no server errors."""
    proxy, hang = Proxy(scene), pathlib.Path(scene.path("hang"))
    rollout = staged_rollout(scene, proxy, ["--hang-file", hang])
    hang.touch()

    def visit(_):
        for _ in range(2000):
            if rollout.process.poll() is not None:
                return
            with proxy.client.socket_to(APP) as client:
                client.sendall(f"GET / HTTP/1.1\r\nHost: {APP}\r\n\r\n".encode())
                select.select([client], [], [], 1)
            time.sleep(0.05)
    with ThreadPoolExecutor(8) as pool:
        pool.map(visit, range(8))
        rollout.check_ends(1, "rolled_back")


@test()
def test_a_proxy_prefers_its_zone_across_a_reload(scene):
    def in_zone(zone):
        return {"node": {"tags": {"zone": zone}}}
    proxy = Proxy(scene, more={**in_zone("near"), "haproxy": {"prefer": "zone"}})
    near = [routed_task(scene, proxy, f"near-{number}", APP, more=in_zone("near")) for number in range(2)]
    proxy.wait_serving(*near, *(routed_task(scene, proxy, f"far-{n}", APP, more=in_zone("far")) for n in range(2)))
    workers = workers_while_a_service_comes(scene, proxy)
    # The far servers keep weight 1, so they get a few requests. Each HAProxy process may also begin its round robin
    # with them.
    far = workers["far-0"] + workers["far-1"]
    check(workers["near-0"] + workers["near-1"] + far == workers.total() and far <= workers.total() / 10, f"{workers}")
    for task in near:
        task.stop()
    check({proxy.client.who(APP) for _ in range(10)} == {"far-0", "far-1"}, "the other zone does not step in")


@test(seconds=120)
def test_the_floor_keeps_a_routes_tasks_and_its_owner_while_gossip_is_cut(scene):
    own_network()
    gossip_port = 7946

    def started(shoal, side):
        shoal.inside = side_of(side)
        return shoal.start()

    def task(side, name, route, address):
        more = {"gossip": {"bind": f"{address}:{gossip_port}"}}
        return started(routed_task(scene, proxy, name, route, backend=name.partition("-")[0], more=more,
                                   listen="0.0.0.0:0", start=False), side)
    proxy = started(Proxy(scene, more={"gossip": {"bind": f"127.0.1.1:{gossip_port}"}}, start=False), 0)
    owners = [task(1, "owner-1", APP, "127.0.2.2"), task(1, "owner-2", APP, "127.0.2.4")]
    proxy.wait_serving(*owners)
    bystander = proxy.wait_serving(task(0, "bystander", "other.example.com", "127.0.2.5"))
    load = RoutedLoad([proxy.client], {APP: "owner"})
    # The route must keep its tasks while the sidecar cannot read HAProxy's servers. That happens for a moment during
    # any reload. Hiding the runtime socket makes it last long enough to test.
    with proxy.socket_hidden(), socket.socket(socket.AF_UNIX) as mute:
        # The proxy would make a missing or dead socket again, but not one that has a listener.
        mute.bind(f"{proxy.dir}/admin.sock")
        mute.listen(64)
        wait_until(lambda: proxy.server_row(bystander)["state"] != "serving", 10, "the sidecar to lose the socket")
        cut(f"meta l4proto {{ tcp, udp }} th dport {gossip_port}")
        for owner in owners:
            proxy.wait_status(owner.name, "failed", 60)
        hold_true(lambda: proxy.routes()[APP]["tasks"] == 2, 1, "the route's tasks without the runtime socket")
    proxy.wait_serving(bystander)
    rival = task(0, "rival", APP, "127.0.2.1")
    proxy.wait_refused(rival, "belongs to the backend `owner`")
    proxy.wait_serving(task(0, "new", "new.example.com", "127.0.2.3"))
    hold_true(lambda: proxy.owners().get(APP) == "owner", 4, "the route's owner, beyond haproxy.grace", every=0.1)
    heal()
    proxy.wait_serving(*owners, timeout=60)
    load.finish()


@test(seconds=120)
def test_a_route_is_free_once_the_host_of_its_last_task_has_vanished(scene):
    own_network()
    proxy = Proxy(scene, more={"gossip": {"bind": "127.0.1.1:7946"}}, start=False)
    proxy.inside = side_of(0)
    proxy.start()
    owner = serving_task(scene, proxy, "owner", APP, backend="owner", listen="0.0.0.0:0",
                         more={"gossip": {"bind": "127.0.2.2:7946"}})
    rival = routed_task(scene, proxy, "rival", APP, backend="rival")
    proxy.wait_refused(rival, "belongs to the backend `owner`")
    cut()
    owner.program.kill()
    proxy.wait_serving(rival, timeout=60)
    proxy.client.expect({APP: "rival"})


@test()
def test_a_static_algorithm_is_refused_without_slots_and_served_with_them(scene):
    proxy = Proxy(scene, more=own_lines("balance static-rr"))
    tasks = [routed_task(scene, proxy, f"web-{number}", APP) for number in range(2)]
    proxy.wait_refused(tasks[0], "server-template")
    slots = "balance static-rr\nserver-template shoal- 1-4 127.0.0.1:1 disabled"
    proxy.change(own_lines(slots))
    doctor.wait_for(proxy, "slots.*keep their `weight` 1,.*add `weight 100`")
    proxy.change(own_lines(f"{slots} weight 100"))
    wait_until(lambda: not any(APP in finding["seen"] for finding in doctor.of(proxy)), 30, "a quiet doctor", every=0.3)
    proxy.wait_serving(*tasks)
    load = RoutedLoad([proxy.client], {APP: "web"})
    serving_task(scene, proxy, "new", "new.example.com")
    serving_task(scene, proxy, "web-2", APP)
    tasks[0].stop()
    load.finish()
    check({proxy.client.who(APP) for _ in range(10)} == {"web-1", "web-2"}, "a slot is wrong")


@test()
def test_a_cookie_keeps_its_worker_across_a_reload(scene):
    proxy = Proxy(scene, more=own_lines("cookie worker insert indirect dynamic\ndynamic-cookie-key secret"))
    proxy.wait_serving(*(routed_task(scene, proxy, f"web-{number}", APP) for number in range(3)))
    first = proxy.client.get(APP)
    cookie = [("Cookie", first.headers["Set-Cookie"].partition(";")[0])]
    workers = workers_while_a_service_comes(scene, proxy, cookie)
    check(set(workers) == {first.worker}, f"{first.worker}'s client was served by {workers}")
