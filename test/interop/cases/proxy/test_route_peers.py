"""Tests that several proxies agree on their routes, by gossip or through etcd, even after a network partition."""
import json
import pathlib

from rig import check, etcd, free_port, hold_true, own_network, test, wait_until
from rig.gossip.partition import cut, heal, side_of
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, routed_task

APP = "app.example.com"


def wait_agree(proxies, wanted, timeout=40):
    wait_until(lambda: all(proxy.owners() == wanted for proxy in proxies), timeout, f"all proxies to have {wanted}",
               every=0.1)


def check_routes_are_shared(scene, source):
    """Checks that a second proxy learns the first proxy's routes and route removals. `source` holds the etcd settings
    for all proxies and tasks, or is empty to use gossip."""
    first = Proxy(scene, "first", more=source)
    seeds = [] if source else [first]
    web, gone, removed = (routed_task(scene, seeds, name, route, more=source) for name, route in
                          (("web", APP), ("gone", f"{APP}/gone"), ("removed", f"{APP}/removed")))
    first.wait_serving(web, gone, removed)
    gone.stop()
    removed.stop()
    second = Proxy(scene, "second", join=seeds, more=source)
    second.wait_serving(web)
    second.client.expect({APP: "web", f"{APP}/gone": 503})
    second.stop()
    first.wait_state(f"{APP}/removed", "empty")
    first.remove(f"{APP}/removed")
    second.start()
    wait_agree([first, second], {APP: APP, f"{APP}/gone": f"{APP}:gone"})
    rival = routed_task(scene, seeds, "rival", APP, backend="rival", more=source)
    for proxy in (first, second):
        proxy.wait_refused(rival, "belongs to the backend")
        proxy.wait_serving(web)
        proxy.client.expect({APP: "web", f"{APP}/removed": "web"})


@test()
def test_a_new_proxy_learns_routes_without_tasks_and_removals(scene):
    check_routes_are_shared(scene, {})


@test()
def test_proxies_share_routes_through_etcd(scene):
    check_routes_are_shared(scene, etcd.Cluster(scene).settings(value="json"))


@test()
def test_a_task_that_is_in_gossip_and_in_etcd_counts_once(scene):
    source = etcd.Cluster(scene).settings(gossip=True, value="json")
    proxy = Proxy(scene, more=source)
    web = proxy.wait_serving(routed_task(scene, proxy, "web", APP, more=source))
    wait_until(lambda: "etcd" in proxy.server_row(web)["told_by"], 20, "the task's key")
    check(proxy.routes()[APP]["tasks"] == 1, f"{proxy.routes()}")
    proxy.client.expect({APP: "web"})


@test()
def test_a_name_in_etcd_never_becomes_configuration(scene):
    cluster = etcd.Cluster(scene)
    source = cluster.settings(value="json")
    proxy = Proxy(scene, more=source)
    proxy.wait_serving(routed_task(scene, [], "good", APP, more=source))
    for number, fields in enumerate(({"routes": ["a.test\nbackend injected"]}, {"routes": ["a.test/;shutdown"]},
                                     {"routes": ["../../injected"]}, {"routes": ["--injected"]}, {"routes": 7},
                                     {"routes": ["b.test"], "backend": "b\nbackend injected"})):
        cluster.put(f"{etcd.PREFIX}bad{number}", json.dumps({"address": f"127.0.0.{number + 2}:1", **fields}))
    proxy.wait_serving(routed_task(scene, [], "later", "later.test", more=source))
    proxy.client.expect({APP: "good", "later.test": "later", "a.test": 404, "b.test": 404})
    for name in ("haproxy.cfg", "routes.map"):
        text = pathlib.Path(proxy.dir, name).read_text(encoding="utf-8")
        check("injected" not in text and "shutdown" not in text, f"{name} has {text}")


@test()
def test_claims_at_the_same_moment_have_one_winner(scene):
    first = Proxy(scene, "first")
    proxies = [first, Proxy(scene, "second", join=[first])]
    tasks = {f"{side}{n}": routed_task(scene, proxy, f"{side}{n}", f"h{n}.test", backend=f"{side}{n}", start=False)
             for n in range(3) for side, proxy in zip("ab", proxies)}
    for task in tasks.values():
        task.start(wait=False)
    wait_until(lambda: len(first.owners()) == 3 and all(
        sum("belongs to" in row.get("reason", "") for row in proxy.get("/v1/servers")["servers"]) == 3
        for proxy in proxies) and first.owners() == proxies[1].owners(), 40, "three winners", every=0.1)
    owners = first.owners()
    for proxy in proxies:
        proxy.wait_serving(*(tasks[name] for name in owners.values()))
        proxy.client.expect(owners)
    hold_true(lambda: all(proxy.owners() == owners for proxy in proxies), 2, "the winners stay", every=0.1)


@test(seconds=120)
def test_after_a_partition_the_owner_keeps_its_route_everywhere(scene):
    own_network()

    def on_side(number, kind, make):
        shoal = make({"gossip": {"bind": f"127.0.{kind}.{number + 1}:{free_port()}"},
                      "gossip.timing": {"push_pull_interval": "2s"}})
        shoal.inside = side_of(number)
        return shoal.start()
    left = on_side(0, 1, lambda more: Proxy(scene, "left", more=more, start=False))
    right = on_side(1, 1, lambda more: Proxy(scene, "right", join=[left], more=more, start=False))

    def task(number, name, route):
        proxy = (left, right)[number % 2]
        return on_side(number, 2, lambda more: routed_task(scene, proxy, name, route, backend=name, more=more,
                                                           listen="0.0.0.0:0", start=False))
    owner = task(0, "owner", APP)
    for proxy in (left, right):
        proxy.wait_serving(owner)
    load = RoutedLoad([left.client], {APP: "owner"})
    cut()
    right.wait_status("owner", "failed", 30)
    rival = right.wait_serving(task(1, "rival", APP), timeout=60)
    left.wait_serving(task(2, "west", "west.test"))
    right.wait_serving(task(3, "east", "east.test"))
    heal()
    wait_agree([left, right], {APP: "owner", "west.test": "west", "east.test": "east"}, timeout=70)
    for proxy in (left, right):
        proxy.wait_refused(rival, "belongs to the backend `owner`")
        proxy.wait_serving(owner)
        proxy.client.expect({APP: "owner"})
    check(load.finish() > 0, "no requests")
