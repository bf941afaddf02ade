"""Tests that an etcd.prefix without a final slash never reaches into a sibling, such as /services/shop-admin."""
import json
import os

from rig import POOL, check, etcd, hold_true, own_run_directory, released, test, wait_until
from rig.cli.commands import said
from rig.etcd_members import Place
from rig.proxy.proxy import Proxy, routed_task

SHOP = "/services/shop"
SIBLINGS = [f"{SHOP}-admin", f"{SHOP}-admin/", f"{SHOP}2", f"{SHOP}ping", f"{SHOP}.eu/"]


def settings_of(cluster, prefix, version="v1", **more):
    return {**cluster.settings(prefix=prefix, value="json", **more), "node.tags": {"version": version}}


def registered(task):
    task.log.wait_for("registered", 20)
    return task


def port_of(cluster, name):
    value, = (value for key, value in cluster.get(SHOP).items() if key.endswith(name))
    return int(json.loads(value)["address"].rpartition(":")[2])


@test(seconds=90)
def test_etcd_prefix_takes_neither_the_tasks_nor_the_routes_of_a_sibling(scene):
    cluster = etcd.Cluster(scene)

    def task(name, prefix):
        return registered(routed_task(scene, [], name, f"{name}.test", more=settings_of(cluster, prefix)))
    strangers = [task(f"other{n}", prefix) for n, prefix in enumerate(SIBLINGS[:3])]
    proxy = Proxy(scene, more=cluster.settings(prefix=SHOP))
    strangers += [task(f"late{n}", prefix) for n, prefix in enumerate(SIBLINGS[3:])]
    proxy.wait_serving(task("web", SHOP), task("slash", f"{SHOP}/"), task("below", f"{SHOP}/eu"))
    proxy.client.expect({**{f"{name}.test": name for name in ("web", "slash", "below")},
                         **{f"{stranger.name}.test": 404 for stranger in strangers}})
    status = proxy.get("/v1/status")["sidecar"]["etcd"]
    check((status["keys"], status["left_out"]) == (3, 0), f"the siblings' keys are counted: {status}")
    check("serving" in proxy.command("explain", "web"), "a command does not find the task by its name")
    wait_until(lambda: f"_shoal:{SHOP}:map/web.test" in cluster.get("_shoal:"), 10, "the route under its usual key")


@test(seconds=60)
def test_etcd_prefix_takes_the_keys_of_other_programs_but_not_those_of_a_sibling(scene):
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy()
    scene.sidecar(haproxy, more=cluster.settings(prefix=SHOP))
    for name in ("-adminweb-1", "-admin/web-1", "_admin", "2/web-1"):
        cluster.put(SHOP + name, Place().address)
    own = {name: Place() for name in ("web-1", "/web-1", "/eu/web-1")}
    for name, place in own.items():
        cluster.put(SHOP + name, place.address)
    etcd.wait_served(haproxy, *own.values())
    cluster.delete(f"{SHOP}web-1")
    own.pop("web-1")
    etcd.wait_served(haproxy, *own.values())


@test(seconds=60)
def test_etcd_prefix_needs_no_role_that_covers_a_sibling(scene):
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy()
    cluster.add_user("shop", "password", prefix=f"{SHOP}/")
    settings = settings_of(cluster, SHOP, **cluster.user_settings("shop", "password"))
    scene.sidecar(haproxy, more=settings)
    for count in (1, 2):
        scene.task((), f"web-{count}", more=settings)
        wait_until(lambda n=count: len(etcd.served_ports(haproxy)) == n, 15, f"{count} servers")


@test(seconds=60)
def test_etcd_prefix_keeps_a_command_from_stopping_the_starting_task_of_a_sibling(scene):
    own_run_directory()
    os.mkdir("/run/shoal")
    cluster = etcd.Cluster(scene)
    scene.sidecar(scene.haproxy(), more={**cluster.settings(prefix=SHOP),
                                         "control": {"socket": "/run/shoal/sidecar-1.sock"}})
    own, *strangers = (scene.task((), f"web-{n}", more={
        **settings_of(cluster, prefix), "control": {"socket": f"/run/shoal/task-{n}.sock"},
        "worker": {"command": ["sleep", "600"], "socket": "reserve"}}) for n, prefix in enumerate([SHOP, *SIBLINGS], 1))
    answer = said("drain", "--backend", POOL, "--tag", "version=v1", "--stop")
    wait_until(lambda: not own.running(), 20, f"the own task to stop after {answer}")
    hold_true(lambda: all(task.running() for task in strangers), 1, "the siblings' tasks run")


@test(seconds=120, needs_released=True)
def test_etcd_prefix_keeps_its_tasks_and_its_rule_beside_the_release_before(scene):
    cluster, program = etcd.Cluster(scene), released.program_of("cb7de830")
    haproxies = [scene.haproxy(name=name) for name in ("upgraded", "stays")]
    upgraded, stays = (released.start(scene.sidecar(haproxy, f"of-{haproxy.name}", start=False,
                                                    more=cluster.settings(prefix=SHOP)), program)
                       for haproxy in haproxies)
    registered(released.start(scene.task((), "old", more=settings_of(cluster, SHOP), start=False), program))
    new = registered(scene.task((), "new", more=settings_of(cluster, SHOP, "v2")))
    old_port, new_port = port_of(cluster, "old"), port_of(cluster, "new")
    for haproxy in haproxies:
        etcd.wait_served(haproxy, old_port, new_port)
    stays.command("share", POOL, "version=v2", "0%")
    names = {server.name for server in haproxies[0].servers()}

    upgraded.kill()
    stranger = scene.task((), "stranger", more=settings_of(cluster, f"{SHOP}-admin"), start=False)
    registered(released.start(stranger, program))
    released.start(upgraded, new.binary)
    upgraded.command("wait", "--tag", "version=v1", "--serving", "1")
    hold_true(lambda: etcd.served_ports(haproxies[0]) == {old_port}, 2, "only the old task serves")
    check({server.name for server in haproxies[0].servers()} == names, f"servers changed: {haproxies[0].servers()}")
    check(stranger.stop() == 0, "the sibling's task has not stopped well")
    upgraded.command("share", POOL, "version=v2", "100%")
    for haproxy in haproxies:
        etcd.wait_served(haproxy, new_port)
