"""Tests that a proxy's routes follow from the claims that are valid, whatever has restarted in between."""
import time
import types

from rig import check, released, test, wait_until
from rig.cli.commands import end
from rig.probation import Site as ReloadingSite
from rig.probation import await_probation
from rig.proxy.options import option_task, seen, serving
from rig.proxy.proxy import Proxy, serving_task
from rig.proxy.versioned_site import APP, WRONG_ALLOW, Site, Visitors
from rig.unit_reload import begin_reload, reload_unit, rewrite

RIGHT_ALLOW = "allow=127.0.0.0/8"
BLOG = "shop.test/blog"


def restart(proxy):
    check(proxy.stop() == 0, "the proxy's exit code")
    proxy.start()


def reload_across_a_restart(scene, proxies, passes):
    """A reload replaces old.test with a path of another service. The first proxy restarts during the probation."""
    site = ReloadingSite(scene, "", {"worker": {"probation": "12s"}}, proxy=proxies[0])
    shop = serving_task(scene, proxies[0], "shop", "shop.test")
    task = site.task("a", {"task": {"backend": "web", "route": ["web.test", "old.test"]}}).start()
    for proxy in proxies:
        proxy.wait_serving(shop, task)
    site.install("v2", **({} if passes else {"crash_after": 9}))
    rewrite(task, {"task": {"route": ["web.test", BLOG]}})
    reload = begin_reload(task)
    await_probation(reload, "a")
    wait_until(lambda: all(proxy.client.who(BLOG) == "a v2" for proxy in proxies), 5, "the new route")
    restart(proxies[0])
    end(reload, 0 if passes else 1)
    wanted = {BLOG: "a v2", "old.test": 404} if passes else {BLOG: "shop", "old.test": "a v1"}
    for proxy in proxies:
        wait_until(lambda one=proxy: {url: one.client.who(url) for url in wanted} == wanted, 10, f"the routes {wanted}")


@test(seconds=90)
def test_a_rejected_release_loses_its_route_although_the_proxy_has_restarted(scene):
    reload_across_a_restart(scene, [Proxy(scene)], passes=False)


@test(seconds=90)
def test_a_reload_gives_up_a_route_although_the_proxy_has_restarted(scene):
    reload_across_a_restart(scene, [Proxy(scene)], passes=True)


@test(seconds=90)
def test_a_released_proxy_agrees_on_the_routes_of_a_rejected_release(scene):
    program = released.program_of(released.LAST)
    first = Proxy(scene, "first")
    second = released.start(Proxy(scene, "second", [first], start=False), program)
    reload_across_a_restart(scene, [first, second], passes=False)


def mend_a_wrong_allow(scene, is_busy):
    scene.has_probation = True
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "web", APP, backend="web", more={"worker": {"probation": "3s"}})
    visitors = Visitors(types.SimpleNamespace(proxies=[proxy])) if is_busy else None
    time.sleep(2)
    rewrite(task, {"task": {"route_option": [WRONG_ALLOW]}})
    reload_unit(task, 75 if is_busy else 0)
    proxy.client.expect({APP: 403})
    if not is_busy:
        restart(proxy)
        wait_until(lambda: proxy.routes()[APP]["tasks"] == 1, 10, "the proxy to hear from the task")
    rewrite(task, {"task": {"route_option": [RIGHT_ALLOW]}})
    reload_unit(task)
    proxy.client.expect({APP: "web"})
    if visitors:
        visitors.finish("web", 403)


@test(seconds=90)
def test_a_reload_mends_a_wrong_allow_that_has_passed(scene):
    mend_a_wrong_allow(scene, is_busy=False)


@test(seconds=90)
def test_a_reload_mends_a_wrong_allow_that_was_rejected(scene):
    mend_a_wrong_allow(scene, is_busy=True)


@test(seconds=90)
def test_the_only_task_changes_strip_prefix_right_after_the_proxy_has_restarted(scene):
    proxy, url = Proxy(scene), f"{APP}/api/users"
    task = serving(scene, proxy, "api", f"{APP}/api", options=["response_header=X-Tag: old"])
    for strips, path in ((True, "/users"), (False, "/api/users")):
        if not strips:  # The second time, the task is gone before the proxy returns, as after a reboot.
            check(proxy.stop() == 0, "the proxy's exit code")
            task.kill()
            proxy.start()
        else:
            restart(proxy)
            proxy.wait_serving(task)
            check(task.stop() == 0, "the task's exit code")
        rewrite(task, {"task": {"strip_prefix": strips, "route_option": [f"response_header=X-Tag: {path}"]}})
        task.start()
        proxy.wait_serving(task, timeout=15)
        wait_until(lambda new=path: proxy.client.get(url).headers.get("x-tag") == new, 3, "the new options")
        check(seen(proxy.client, url)["target"] == path, "the worker's path")


@test(seconds=120)
def test_a_version_that_takes_over_after_everything_has_stopped_gets_its_options(scene):
    site = Site(scene)
    old = site.start("v1", "response_header=X-Tag: v1")
    site.deploy("version=v1 --probation 1s")
    for version, restarts_proxy in (("v2", False), ("v3", True)):
        check(old.stop() == 0, "the task's exit code")
        if restarts_proxy:
            restart(site.proxy)
        old = site.task(version, f"response_header=X-Tag: {version}").start()
        wait_until(lambda one=version: site.who() == one, 30, f"{version} to serve")
        wait_until(lambda one=version: site.client.get(APP).headers["x-tag"] == one, 3, f"the options of {version}")


@test(seconds=60)
def test_a_route_in_the_settings_has_the_limits_and_headers_of_its_service(scene):
    routes = ["customer.test web", "customer.test/upload web max_body=0 response_header='X-Own: 1'"]
    proxy = Proxy(scene, more={"proxy": {"routes": routes}})
    serving(scene, proxy, "web", APP, backend="web", options=["max_body=1K", "response_header=X-Tag: web"])

    def upload(host, path):
        connection = proxy.client.connect(host)
        connection.request("POST", path, b"x" * 2000, {"Host": host})
        return connection.getresponse().status
    check((upload("customer.test", "/"), upload("customer.test", "/upload")) == (413, 200), "the limits")
    check(proxy.client.get("customer.test").headers.get("x-tag") == "web", "the service's header is missing")
    headers = proxy.client.get("customer.test/upload").headers
    check((headers.get("x-tag"), headers.get("x-own")) == ("web", "1"), f"the headers are {headers}")


@test(seconds=120)
def test_a_failed_first_version_gives_its_routes_back_although_the_proxy_has_restarted(scene):
    site = Site(scene)
    site.proxy.wait_serving(option_task(scene, site.proxy, "shop", "shop.test"))
    first = site.task("v1", routes=(APP, BLOG))
    deployment = site.begin("version=v1 --count 2 --timeout 30s", first)
    wait_until(lambda: site.client.who(BLOG) == "v1", 20, "the first version's route")
    restart(site.proxy)
    site.wait_state(first, "serving")
    site.proxy.wait_status("v1", "alive", 30)  # The state file brings the server back before gossip finds its task.
    site.proxy.command("drain", "v1", "--stop")
    end(deployment, 1)
    wait_until(lambda: (site.who(), site.client.who(BLOG)) == (404, "shop"), 10, "the routes to go")


@test(seconds=90)
def test_the_routes_of_a_first_version_that_has_passed_outlive_its_tasks_and_its_rule(scene):
    site = Site(scene)
    site.proxy.wait_serving(option_task(scene, site.proxy, "shop", "shop.test"))
    first = site.task("v1", routes=(APP, BLOG))
    site.deploy("version=v1 --probation 1s", first)
    site.proxy.command("drain", "--backend", "web", "--tag", "version=v1", "--stop", "--wait")
    site.share("--clear")
    check(site.client.who(BLOG) == 503, "the route has passed to another service")
