"""Tests that the proxy repairs its HAProxy, and that one service's failing lines neither open nor stop another."""
import os
import signal
import time

from rig import check, children_of, http_get, test
from rig.cli import doctor
from rig.names import own_hosts_file
from rig.proxy.client import RoutedLoad
from rig.proxy.options import user_line
from rig.proxy.proxy import routed_task, serving_task
from rig.proxy.surroundings import APP, GOOD, Site
from rig.unit_reload import rewrite

DENY = "http-request deny if { path /private }"


def table(backend, lines):
    return {f'haproxy.backend."{backend}"': {"lines": lines}}


@test(seconds=240)
def test_a_worker_that_stalls_during_a_reload_does_not_cost_the_runtime_socket(scene):
    site = Site(scene)
    worker, sidecar = int(site.proxy.haproxy_pid()), site.proxy.sidecar_pid
    master = next(pid for pid in children_of(site.proxy.pid) if worker in children_of(pid))
    os.kill(worker, signal.SIGSTOP)
    os.kill(master, signal.SIGUSR2)
    time.sleep(6)
    os.kill(worker, signal.SIGCONT)
    site.task.stop()
    site.task.start()
    site.wait_answer(APP, "web")
    site.proxy.wait_serving(routed_task(scene, site.proxy, "new", "new.test"), timeout=60)
    site.client.expect({APP: "web", "new.test": "new"})
    check(site.proxy.haproxy_pid() and site.proxy.sidecar_pid == sidecar, "the sidecar was restarted")


@test(seconds=240)
def test_a_new_backend_stays_closed_while_shared_lines_fail(scene):
    site = Site(scene)
    tables = {**table("admin.test", DENY), **table(APP, "timeout server 30s")}
    rewrite(site.proxy, {"proxy.lines": {"frontend": f"{GOOD}\ntypo"}, **tables})
    site.reload("typo")
    serving_task(scene, site.proxy, "admin", "admin.test")
    for event in site.crash, site.boot, lambda: None:
        site.wait_answer(APP, "web")
        site.client.expect({"admin.test/private": 503, "admin.test": 503})
        doctor.wait_for(site.proxy, "backend admin.test is closed")
        event()
    rewrite(site.proxy, {"proxy.lines": {"frontend": GOOD}, **tables})
    site.reload()
    site.wait_answer("admin.test", "admin")
    site.client.expect({"admin.test/private": 403, APP: "web"})


@test(seconds=240)
def test_failing_lines_of_one_backend_hold_back_no_other(scene):
    site = Site(scene, more=table(APP, DENY))
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    rewrite(site.proxy, {**table(APP, "typo"), **table("shop.test", DENY), **table("admin.test", f"{DENY}\ntypo")})
    site.reload("typo")
    for name in "shop", "admin":
        serving_task(scene, site.proxy, name, f"{name}.test")
    load.finish()
    for event in site.boot, lambda: None:
        site.wait_answer(APP, "web")
        site.wait_answer("shop.test", "shop")
        site.client.expect({f"{APP}/private": 403, "shop.test/private": 403, "admin.test": 503})
        event()


@test(seconds=240)
def test_a_server_whose_name_no_longer_resolves_serves_on_and_stops_no_new_service(scene):
    hosts = own_hosts_file(scene)
    known_hosts = hosts.read_text(encoding="ascii")
    hosts.write_text(known_hosts + "127.0.0.1 legacy.test\n", encoding="ascii")
    sections = ("backend legacy\nserver old legacy.test:8081\n"
                "listen port\nmode tcp\nbind 127.0.0.1:8082\nserver old legacy.test:8081\n"
                "frontend old\nbind 127.0.0.1:8081\nhttp-request return status 202\n"
                "frontend moved\nbind 127.0.0.2:8081\nhttp-request return status 203")
    site = Site(scene, {"sections": sections}, {"proxy": {"routes": ["old.test legacy"]}})
    hosts.write_text(known_hosts, encoding="ascii")
    for name in "first", "second":
        serving_task(scene, site.proxy, name, f"{name}.test")
        site.client.expect({f"{name}.test": name, "old.test": 202})
        check(http_get(8082)[0] == 202, "the section `listen port` has stopped serving")
    doctor.wait_for(site.proxy, "backend legacy keeps its servers' addresses.*legacy.test")
    hosts.write_text(known_hosts + "127.0.0.2 legacy.test\n", encoding="ascii")
    site.wait_answer("old.test", 203)
    site.wait_no_finding("legacy")
    hosts.write_text(known_hosts, encoding="ascii")
    site.proxy.stop()
    site.proxy.start()
    site.wait_answer("first.test", "first")
    doctor.wait_for(site.proxy, "backend port is closed")


@test(seconds=240)
def test_own_lines_may_name_a_backend_that_has_no_route(scene):
    site = Site(scene, {"frontend": f"{GOOD}\nuse_backend shop.test if {{ path /shop }}"})
    site.client.expect({f"{APP}/shop": 503})
    doctor.wait_for(site.proxy, "shop.test.*has no route and no task")
    shop = serving_task(scene, site.proxy, "shop", "shop.test")
    site.client.expect({f"{APP}/shop": "shop"})
    site.wait_no_finding("no route and no task")
    shop.stop()
    site.proxy.remove("shop.test")
    serving_task(scene, site.proxy, "new", "new.test")
    site.client.expect({"new.test": "new", f"{APP}/shop": 503})


@test(seconds=120)
def test_an_allow_in_the_frontend_skips_only_the_users_own_rules(scene):
    users = scene.path("users")
    with open(users, "w", encoding="ascii") as f:
        f.write(user_line("ann", "secret") + "\n")
    lines = ("http-request allow if { path /open } || { path /also }\n"
             "http-request deny deny_status 429 if { path /a } or { path_end open }\n"
             "http-request deny deny_status 410 unless { path /b }\nhttp-request deny")
    site = Site(scene, {"frontend": lines}, {"proxy.auth": {"staff": f"basic {users}"}})
    serving_task(scene, site.proxy, "staff", "staff.test", route_option=["auth=staff"])
    site.client.expect({f"{APP}/open": "web", f"{APP}/also": "web", f"{APP}/a": 429, f"{APP}/c": 410, f"{APP}/b": 403,
                        "staff.test/open": 401})
