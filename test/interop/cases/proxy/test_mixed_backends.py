"""Tests that `shoal doctor` and the log report a backend whose tasks have no route in common, which suggests that
different services share the backend by mistake."""
import json
import pathlib

from rig import POOL, check, etcd, test, wait_until
from rig.cli.commands import ask
from rig.cli.pipeline import Pipeline
from rig.proxy.proxy import Proxy, routed_task

SHOP, ADMIN = "shop.example.com", "admin.example.com"
WARNING = "a backend's tasks have no route in common"


def mixed(sidecar):
    """Returns {backend: doctor's message} for the backends whose tasks have no route in common."""
    found = json.loads(ask(sidecar, "doctor", "-o", "json")[1])["findings"]
    return {finding["backend"]: finding["seen"] for finding in found if "no route in common" in finding["seen"]}


@test()
def test_two_services_in_one_backend_are_reported_until_the_fix_is_followed(scene):
    proxy = Proxy(scene)
    shop, admin = (routed_task(scene, proxy, name, route, backend="shoal")
                   for name, route in (("shop", SHOP), ("admin", ADMIN)))
    proxy.wait_serving(shop, admin)
    pipeline = Pipeline()
    pipeline.key = scene.key
    code, local = ask(proxy, "doctor")
    check(code == 1, f"doctor has ended with {code}: {local}")
    for said in (local, pipeline.run("doctor", join=proxy.gossip, code=1)):
        check(all(part in said for part in ("backend shoal", SHOP, ADMIN, "SHOAL_TASK_BACKEND", "[error]")), said)
    proxy.log.wait_for(f"{WARNING}.*{ADMIN}.*{SHOP}.*routes --remove", 20)

    moved = routed_task(scene, proxy, "moved", ADMIN)
    admin.stop()
    proxy.wait_refused(moved, "shoal routes --remove")
    wait_until(lambda: "just started" not in ask(proxy, "routes", "--remove", ADMIN)[1], 30, "the removal", every=0.3)
    proxy.wait_serving(moved)
    proxy.client.expect({SHOP: "shop", ADMIN: "moved"})
    check(not mixed(proxy), f"{mixed(proxy)}")
    check(proxy.log.text().count(WARNING) == 1, "the log has warned more than once")


@test()
def test_tasks_without_a_route_and_secondary_services_are_compared_through_etcd(scene):
    source = etcd.Cluster(scene).settings(value="json")
    proxy = Proxy(scene, more=source)
    proxy.wait_serving(routed_task(scene, [], "shop", SHOP, backend="web", more=source),
                       routed_task(scene, [], "bare", backend="web", more=source))
    for name in ("one", "two"):
        services = [{"name": "http", "route": [f"{name}.test"]},
                    {"name": "admin", "backend": "tools", "route": [f"{name}.test/admin"]}]
        routed_task(scene, [], name, worker=["--further", "1"], more=source, listen=None, service=services)
    wait_until(lambda: len(mixed(proxy)) == 2, 30, "two mixed backends", every=0.3)
    found = mixed(proxy)
    check(f"1 task has no route; 1 task has {SHOP}" in found["web"], f"{found}")
    check("1 task has one.test/admin; 1 task has two.test/admin" in found["tools"], f"{found}")


@test()
def test_an_added_route_a_backup_and_a_key_without_routes_are_no_mixture(scene):
    cluster = etcd.Cluster(scene)
    proxy = Proxy(scene, more=cluster.settings(gossip=True))
    old = routed_task(scene, proxy, "old", SHOP, backend="shoal")
    new = routed_task(scene, proxy, "new", "www.example.com", SHOP, backend="shoal")
    sorry = routed_task(scene, proxy, "sorry", backend="shoal", backup=True)
    proxy.wait_serving(old, new)
    cluster.put(f"{etcd.PREFIX}registered", proxy.server_row(old)["address"])
    wait_until(lambda: "etcd" in proxy.server_row(old)["told_by"] and proxy.server_row(sorry), 20, "all tasks")
    check(not mixed(proxy), f"{mixed(proxy)}")
    check(WARNING not in proxy.log.text(), "the log has warned")


@test()
def test_a_plain_sidecar_with_a_route_map_reports_three_services(scene):
    pathlib.Path(scene.path("routes.map")).touch()
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"route_map": scene.path("routes.map")}})
    for name in "abc":
        routed_task(scene, sidecar, name, f"{name}.test", backend=POOL)
    wanted = "1 task has a.test; 1 task has b.test; 1 task has c.test"
    wait_until(lambda: wanted in mixed(sidecar).get(POOL, ""), 30, "the finding", every=0.3)
    sidecar.log.wait_for(WARNING, 20)
