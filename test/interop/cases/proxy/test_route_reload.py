"""Tests that a task's reload changes its routes and their options, with no failed and no unprotected request."""
import contextlib
import json
import os
import pathlib
import signal
import threading
import types

from rig import PYTHON, WORKER, check, free_port, hold_true, merged, test, wait_until
from rig.cli.commands import end, run
from rig.etcd import Cluster
from rig.probation import Site, await_probation
from rig.proxy.client import RoutedLoad
from rig.proxy.options import QUICK_HASH, login, option_task
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.proxy.versioned_site import Visitors
from rig.releases import status_of
from rig.trust.cluster import APP, SHOP, TokenProxy, serving
from rig.unit_reload import begin_reload, reload_unit, rewrite, serving_pid

PROBATION = {"worker": {"probation": "1s"}}
STAFF = login("ann", "secret")
WITH_STAFF = {"proxy": {"auth": {"staff": f"basic ann:{QUICK_HASH}"}}}


def reload_with(task, code=0, says=(), **settings):
    """Reloads the task with these keys in its [task] table."""
    rewrite(task, {"task": settings})
    return reload_unit(task, code, says)


@contextlib.contextmanager
def never_open(client, *urls):
    """Checks that no worker answers a request without credentials for one of the URLs during the `with` block."""
    done, leaks = threading.Event(), set()

    def ask():
        while not done.wait(0.01):
            leaks.update(url for url in urls if client.get(url).worker)
    thread = threading.Thread(target=ask, daemon=True)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join(40)
    check(not leaks, f"{leaks} were open")


def change_routes_at_two_proxies(scene, by_etcd):
    scene.has_probation = True
    etcd = Cluster(scene) if by_etcd else None
    more = merged(WITH_STAFF, etcd and etcd.settings())
    first = Proxy(scene, "first", more=more)
    proxies = [first, Proxy(scene, "second", [] if etcd else [first], more=more)]
    own = merged(PROBATION, etcd and etcd.settings(value="json"))
    web, shop = (routed_task(scene, [] if etcd else proxies, name, f"{name}.test", backend=name, more=own)
                 for name in ("web", "shop"))
    for proxy in proxies:
        proxy.wait_serving(web, shop)
    clients = [proxy.client for proxy in proxies]
    load = RoutedLoad(clients, {"web.test": "web", "shop.test": "shop"}, threads=2)

    reload_with(web, says=["changes in force: task.route"], route=["web.test", "www.test/a"])
    for client in clients:
        client.expect({"www.test/a": "web"})
    reload_with(web, route=["web.test", "www.test/a"], strip_prefix=True, route_option=["response_header=X-Tag: 1"])
    for client in clients:
        check(client.seen_by_worker("www.test/a/b")[0] == "/b", "the prefix is not stripped")
        check(client.get("web.test").headers["x-tag"] == "1", "the option is not in force")
    reload_with(web, 1, ["its routes cannot be changed", "shop"], route=["web.test", "shop.test"])
    reload_with(web, 1, ["nobody"], route_option=["auth=nobody"])
    for client in clients:
        client.expect({"www.test/a": "web"})
    reload_with(web)
    for client in clients:
        client.expect({"www.test/a": 404})
        check("x-tag" not in client.get("web.test").headers, "the option is still in force")

    load.unwatch("web.test")
    reload_with(web, route_option=["auth=staff"])
    for client in clients:
        check(client.who("web.test") == 401 and client.get("web.test", STAFF).worker == "web", "no password is asked")
    with never_open(clients[1], "web.test", "new.test"):
        reload_with(web, route=["new.test"], route_option=["auth=staff"])
    load.finish()


@test(seconds=150)
def test_a_reload_changes_the_routes_at_every_proxy_under_load(scene):
    change_routes_at_two_proxies(scene, by_etcd=False)


@test(seconds=150)
def test_a_reload_changes_the_routes_at_every_proxy_through_etcd(scene):
    change_routes_at_two_proxies(scene, by_etcd=True)


@test(seconds=60)
def test_a_reload_that_would_rename_the_backend_advises_to_keep_the_name(scene):
    proxy, routes = Proxy(scene), ["www.test", "data.test"]
    task = serving_task(scene, proxy, "data", "data.test")
    reload_with(task, 1, ['set task.backend = "data.test" and reload again', "would fail requests"], route=routes)
    reload_with(task, route=routes, backend="data.test")
    proxy.client.expect({"www.test": "data", "data.test": "data"})


def protected_site(scene, **worker):
    site = Site(scene, "", {"worker": {"probation": "3s", **worker}}, proxy=Proxy(scene, more=WITH_STAFF))
    task = site.task("a", {"task": {"backend": "web", "route": ["old.test"], "route_option": ["auth=staff"]}})
    return site, site.proxy.wait_serving(task.start())


@test(seconds=120)
def test_a_rejected_reload_brings_back_the_routes_and_never_opens_them(scene):
    site, task = protected_site(scene)
    client = site.proxy.client
    site.install("v2", crash_after=2)
    with never_open(client, "old.test", "new.test"):
        reload_with(task, 1, ["still serving", "undone the changes to task.route"], route=["new.test"],
                    route_option=None)
    check(client.get("old.test", STAFF).worker == "a v1", "the old route has gone")
    client.expect({"old.test": 401, "new.test": 404})
    site.install("v3")
    said = reload_with(task, route=["new.test"], route_option=None)
    client.expect({"old.test": 404})
    check(client.who("new.test") == "a v3", f"the new route is not open after: {said}")


def reload_with_a_short_timeout(scene, count, socket):
    """Reloads one task after another. The option applies when the last task has it."""
    scene.has_probation = True
    proxy, url = Proxy(scene), "web.test/?ms=40"
    more = {"worker": {"probation": "4s", "socket": socket}}
    tasks = [option_task(scene, proxy, f"web-{n}", "web.test", backend="web", more=more) for n in range(count)]
    proxy.wait_serving(*tasks)
    visitors = Visitors(types.SimpleNamespace(proxies=[proxy]), url=url)
    for task in tasks[:-1]:
        reload_with(task, route_option=["timeout=5ms"])
    reload_with(tasks[-1], 1, ["failed its probation"], route_option=["timeout=5ms"])
    visitors.finish()
    wait_until(lambda: proxy.client.get(url).worker, 10, "the former timeout")


@test(seconds=90)
def test_a_reload_whose_option_fails_all_requests_is_undone(scene):
    reload_with_a_short_timeout(scene, 1, "pass")


@test(seconds=90)
def test_a_reload_whose_option_fails_all_requests_is_undone_at_the_last_of_two_tasks(scene):
    reload_with_a_short_timeout(scene, 2, "auto")


@test(seconds=120)
def test_a_reload_protects_a_route_before_the_worker_that_relies_on_it_starts(scene):
    for renewal in ("auto", "stop-first"):
        site = Site(scene, "", PROBATION, proxy=Proxy(scene, f"of-{renewal}", more=WITH_STAFF))
        task = site.task(renewal, {"task": {"backend": "web", "route": ["web.test"]}, "worker": {"renewal": renewal}})
        site.proxy.wait_serving(task.start())
        site.install("v2")
        rewrite(task, {"task": {"route_option": ["auth=staff"]}})
        reload, seen = begin_reload(task), set()
        while reload.poll() is None:
            seen.add(site.proxy.client.who("web.test"))
        end(reload)
        check(seen <= {f"{renewal} v1", 401} and 401 in seen, f"a client without a password has seen {seen}")


@test(seconds=90)
def test_a_reload_protects_the_new_workers_page_under_the_former_stripping(scene):
    scene.has_probation = True
    proxy, admin = Proxy(scene, more=WITH_STAFF), "web.test/api/admin"
    task = proxy.wait_serving(option_task(scene, proxy, "web", "web.test/api", strip_prefix=True, more=PROBATION))
    old = serving_pid(task)
    rewrite(task, {"task": {"route": ["web.test/api", admin], "route_option": [f"{admin} auth=staff"],
                            "strip_prefix": False}})
    reload = begin_reload(task)
    wait_until(lambda: proxy.client.who(admin) == 401, 10, "the protection")
    while reload.poll() is None:
        answer = proxy.client.get("web.test/api/api/admin")
        check(not answer.worker or json.loads(answer.body)["target"] != "/api/admin", "the protected page is open")
    end(reload)
    check(serving_pid(task) != old and set(proxy.routes()) == {"web.test/api", admin}, f"{list(proxy.routes())}")


@test(seconds=90)
def test_a_protection_stays_for_a_rejected_release_until_the_file_loses_it(scene):
    proxy = Proxy(scene, more=WITH_STAFF)
    site = Site(scene, "", PROBATION, proxy=proxy)
    task = site.task("a", {"task": {"backend": "web", "route": ["web.test"]}, "worker": {"renewal": "stop-first"}})
    proxy.wait_serving(task.start())
    site.install("v2", crash_after=0.5)
    reload_with(task, 1, ["auth or allow stays in force"], route=["web.test", "web.test/admin", "new.test"],
                route_option=["web.test/admin auth=staff"])
    site.install("v3")
    with never_open(proxy.client, "web.test/admin"):
        run(task, "renew")
        proxy.client.expect({"web.test": "a v3", "new.test": 404})
    reload_with(task)
    proxy.client.expect({"web.test/admin": "a v3"})


@test(seconds=90)
def test_disjoint_allow_lists_are_refused_in_a_reload_and_reported_between_tasks(scene):
    proxy, here, away = Proxy(scene), "allow=127.0.0.0/8", "allow=192.0.2.0/24"
    task = serving_task(scene, proxy, "web", "web.test", backend="web", route_option=[here])
    serving_task(scene, proxy, "shut", "shut.test", backend="shut", route_option=["allow=nobody"])

    def is_busy():
        proxy.client.expect({"web.test": "web"})
        return proxy.server_row(task).get("traffic", {}).get("requests", 0) >= 20
    wait_until(is_busy, 15, "twenty requests")
    visitors = Visitors(types.SimpleNamespace(proxies=[proxy]), url="web.test")
    reload_with(task, 1, ["no address in common"], route_option=[away])
    visitors.finish("web")
    reload_with(task, route_option=[here, away])
    reload_with(task, route_option=[away])
    proxy.client.expect({"web.test": 403})

    def is_reported():
        return "no address is in every allow list" in str(proxy.get("/v1/findings"))
    check(not is_reported(), "a block that is meant is reported")
    routed_task(scene, proxy, "other", "web.test", backend="web", route_option=[here])
    wait_until(is_reported, 20, "the finding")


@test(seconds=60)
def test_sighup_keeps_the_worker_if_a_new_protection_cannot_be_applied(scene):
    proxy = Proxy(scene, more=WITH_STAFF)
    serving_task(scene, proxy, "shop", "shop.test", backend="shop")
    task = serving_task(scene, proxy, "web", "web.test", backend="web")
    worker = serving_pid(task)
    for more in ({"route": ["web.test", "shop.test"]}, {"backend": "other"}):
        mark = task.log.mark()
        rewrite(task, {"task": {"route_option": ["auth=staff"], **more}})
        task.signal(signal.SIGHUP)
        task.log.wait_for("a reload is refused", 20, mark)
        run(task, "doctor", 1, ["the last reload was refused"])
    check(serving_pid(task) == worker, "the worker was replaced")


@test(seconds=60)
def test_a_sighup_that_waits_for_a_renewal_reads_the_file_when_its_turn_comes(scene):
    site = Site(scene, "", {"worker": {"probation": "3s", "on_hup": "renew"}})
    task = site.proxy.wait_serving(site.task("a", {"task": {"route": ["web.test"]}}).start())
    reload = begin_reload(task)
    await_probation(reload, "a")
    rewrite(task, {"task": {"route": ["new.test"]}, "worker": {"command": ["/bin/false"]}})
    task.signal(signal.SIGHUP)
    status_of(task)  # The task has handled the signal when it answers.
    rewrite(task, {"task": {"route": ["new.test"]}})
    end(reload)
    wait_until(lambda: site.proxy.client.who("new.test") == "a v1", 20, "the new route")
    check(not task.log.find("/bin/false"), "the task has run a command that the file no longer had")


@test(seconds=60)
def test_a_reload_through_etcd_removes_a_route_although_the_worker_moves(scene):
    site = Site(scene, "", PROBATION, by_etcd=True)
    task = site.proxy.wait_serving(site.task("a", {"task": {"route": ["web.test", "old.test"]}}).start())
    said = reload_with(task, route=["web.test"])
    check("old.test" not in said and "old.test" not in site.proxy.routes(), f"the route has stayed: {said}")


@test(seconds=60)
def test_the_routes_of_a_reload_wait_for_its_migration(scene):
    proxy, hold = Proxy(scene, more=WITH_STAFF), pathlib.Path(scene.path("hold"))
    before = ["sh", "-c", f"while [ -e {hold} ]; do sleep 0.05; done; [ ! -e {hold}.fails ]"]
    task = serving_task(scene, proxy, "web", "old.test", backend="web", more={"worker": {"before": before}})
    rewrite(task, {"task": {"route": ["new.test", "new.test/admin"], "route_option": ["new.test/admin auth=staff"]}})
    for code, routes in ((1, {"old.test": "web", "new.test": 404}), (0, {"old.test": 404, "new.test": "web"})):
        hold.touch()
        pathlib.Path(f"{hold}.fails").touch() if code else os.unlink(f"{hold}.fails")
        mark, reload = task.log.mark(), begin_reload(task)
        task.log.wait_for("worker.before started", 20, mark)
        hold_true(lambda: proxy.client.who("new.test") == 404, 0.5, "the old routes alone")
        hold.unlink()
        end(reload, code)
        proxy.client.expect(routes)


@test(seconds=60)
def test_a_reload_gives_no_route_up_to_another_service(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "shop", "shop.test", backend="shop")
    task = serving_task(scene, proxy, "web", "web.test", "shop.test/blog", backend="web")
    reload_with(task, says=["shoal routes --remove shop.test/blog"], route=["web.test"])
    check(proxy.client.who("shop.test/blog") != "shop", "the blog's requests reach the shop")


@test(seconds=90)
def test_a_reload_changes_the_routes_of_one_task_after_another(scene):
    proxy = Proxy(scene)
    tasks = [serving_task(scene, proxy, f"web-{number}", "old.test", "web.test", backend="web") for number in (1, 2)]
    load = RoutedLoad([proxy.client], {"web.test": "web", "old.test": "web"}, threads=2)
    reload_with(tasks[0], route=["new.test", "web.test"])
    load.watch("new.test", "web")
    load.wait(30)
    load.unwatch("old.test")
    reload_with(tasks[1], route=["new.test", "web.test"])
    proxy.client.expect({"old.test": 404})
    load.finish()


@test(seconds=90)
def test_a_reload_says_that_an_option_waits_for_the_other_task(scene):
    proxy = Proxy(scene)
    tasks = [serving_task(scene, proxy, f"web-{number}", "web.test", backend="web") for number in (1, 2)]
    said = reload_with(tasks[0], says=["pending and untested"], route_option=["response_header=X-Tag: 1"])
    check("changes in force" not in said and "x-tag" not in proxy.client.get("web.test").headers, said)
    reload_with(tasks[1], route_option=["response_header=X-Tag: 1"])
    check(proxy.client.get("web.test").headers["x-tag"] == "1", "the option is not in force")


@test(seconds=60)
def test_a_reload_changes_the_routes_of_an_attached_server_and_sighup_does_too(scene):
    proxy, port = Proxy(scene), free_port()
    scene.run("server", [PYTHON, WORKER, "--name", "web", "--listen-elsewhere", str(port)])
    task = routed_task(scene, proxy, "web", "old.test", backend="web", attach=f"127.0.0.1:{port}", listen=None,
                       more={"worker": {"command": None, "ready": None}})
    proxy.wait_serving(task)
    reload_with(task, says=["reloaded", "changes in force: task.route"], route=["new.test"])
    proxy.client.expect({"old.test": 404, "new.test": "web"})
    rewrite(task, {"task": {"route": ["third.test"]}})
    task.signal(signal.SIGHUP)
    wait_until(lambda: [proxy.client.who(url) for url in ("third.test", "new.test")] == ["web", 404], 20, "the change")


@test(seconds=90)
def test_a_reload_keeps_to_the_routes_of_the_token(scene):
    proxy = TokenProxy(scene)
    token = proxy.token(f"--backend web --route {APP} --route www.{APP}")
    task = serving(scene, proxy, "web", token, more={"task": {"route": [APP]}})
    reload_with(task, route=[APP, f"www.{APP}"])
    proxy.client.expect({f"www.{APP}": "web"})
    reload_with(task, 1, ["token", SHOP], route=[APP, SHOP])
    rewrite(task, {})
    reload_unit(task, 1, ["restart"], SHOAL_TOKEN=proxy.token(f"--backend web --route {APP}").text)
    proxy.client.expect({f"www.{APP}": "web", SHOP: 404})
