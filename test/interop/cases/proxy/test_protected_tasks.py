"""Tests that a task with the route option `allow` gets a server only where the option is in force."""
import json
import pathlib
import signal

from rig import POOL, PYTHON, WORKER, check, etcd, free_port, hold_true, test, wait_until
from rig.cli import doctor
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, serving_task
from rig.proxy.restarts import replace

APP = "app.example.com"
PROTECTED = {"task": {"route_option": ["allow=192.0.2.0/24"]}}
ADVICE = "only `shoal proxy` enforces"


def reasons(sidecar):
    return " ".join(row.get("reason", "") for row in sidecar.get("/v1/servers")["servers"])


@test(seconds=60)
def test_a_sidecar_without_routes_refuses_only_the_protected_backend_of_a_task(scene):
    haproxy = scene.haproxy(pools=(POOL, "internal"))
    sidecar = scene.sidecar(haproxy)
    service = {"name": "http", "backend": [POOL, "internal"], "listen": "127.0.0.1:0", "route": [APP],
               "allow": "192.0.2.0/24"}
    task = scene.task(sidecar, "web", more={"task": {"backend": None, "listen": None, "service": [service]}})
    haproxy.wait_in_rotation("web", pool="internal")
    task.log.wait_for(ADVICE, 20)
    check(not haproxy.servers(), f"the protected backend has {haproxy.servers()}")
    check(task.stop() == 0, "the task did not stop with 0")


@test(seconds=60)
def test_a_sidecar_without_routes_takes_options_that_protect_nothing(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    scene.task(sidecar, "open", more={"task": {"route_option": ["timeout=5m"]}})
    scene.task(sidecar, "closed", more=PROTECTED).log.wait_for(ADVICE, 20)
    haproxy.wait_in_rotation("open")
    check(len(haproxy.servers()) == 1, f"HAProxy has {haproxy.servers()}")


@test(seconds=60)
def test_an_etcd_key_is_protected_by_its_options_whatever_its_state_says(scene):
    haproxy, cluster = scene.haproxy(), etcd.Cluster(scene)
    sidecar = scene.sidecar(haproxy, more=cluster.settings())
    port = free_port()
    scene.run("web", ["env", f"SHOAL_PORT={port}", PYTHON, WORKER, "--bind", "reuse"])
    key, value = f"{etcd.PREFIX}web", {"address": f"127.0.0.1:{port}", "state": "ready"}
    for options in ("allow=192.0.2.0/24", ["auth=staff"], {"auth": "staff"}):
        cluster.put(key, json.dumps(value))
        etcd.wait_served(haproxy, port)
        cluster.put(key, json.dumps({**value, "route_options": options}))
        etcd.wait_served(haproxy, timeout=5)
        check(ADVICE in reasons(sidecar), f"the sidecar says {reasons(sidecar)!r}")


@test(seconds=90)
def test_a_guarded_etcd_key_with_a_misspelt_option_loses_its_open_server(scene):
    cluster = etcd.Cluster(scene)
    proxy = Proxy(scene, more=cluster.settings())
    port = free_port()
    scene.run("web", ["env", f"SHOAL_PORT={port}", PYTHON, WORKER, "--bind", "reuse"])
    key, value = f"{etcd.PREFIX}web", {"address": f"127.0.0.1:{port}", "backend": "web", "routes": [APP]}
    cluster.put(key, json.dumps(value))
    wait_until(lambda: proxy.client.get(APP).status == 200, 30, "the open server")
    cluster.put(key, json.dumps({**value, "state": "guarded", "route_options": ["alow=192.0.2.0/24"]}))
    wait_until(lambda: proxy.client.get(APP).status == 503, 30, "the end of the open server")
    doctor.wait_for(proxy, "has the state guarded, but neither")


@test(seconds=90)
def test_a_proxy_is_replaced_without_a_failed_request_to_a_protected_task(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", APP, route_option=["allow=127.0.0.0/8"])
    load = RoutedLoad([proxy.client], {APP: "web"}, threads=2)
    load.wait(20)
    replace(proxy)
    load.finish()


def restart_without_routes(scene, more, silence):
    """Restarts a proxy without routes.map. `silence(task)` keeps the task from telling its options again."""
    proxy = Proxy(scene, more={**more, "proxy": {"routes": [f"{APP} web"]}})
    task = serving_task(scene, proxy, "web", backend="web", more=more, route_option=["allow=192.0.2.0/24"])
    folder = pathlib.Path(proxy.dir)
    wait_until(lambda: "# protected" in (folder / "haproxy.cfg").read_text("utf-8"), 20, "the server in haproxy.cfg")
    check(proxy.stop() == 0, "the proxy did not stop with 0")
    silence(task)
    (folder / "routes.map").unlink()
    proxy.start()
    hold_true(lambda: proxy.client.who(APP) != "web", 8, "the protected worker gets no request")


@test(seconds=90)
def test_a_proxy_that_has_lost_its_routes_does_not_start_with_a_protected_server(scene):
    restart_without_routes(scene, {}, lambda task: task.signal(signal.SIGSTOP))


@test(seconds=90)
def test_a_proxy_that_has_lost_its_routes_restores_no_protected_server_while_etcd_is_down(scene):
    cluster = etcd.Cluster(scene)
    restart_without_routes(scene, cluster.settings(value="json"), lambda _: cluster.stop())
