"""Tests that a service with a token keeps its port against another service's task, also across restarts."""
import json
import pathlib

from rig import PYTHON, WORKER, check, free_port, hold_true, test, wait_until
from rig.trust.cluster import (APP, SECRET, SHOP, TokenProxy, paused, serving, stop_promptly, token_task, two_proxies,
                               wait_acquainted, wait_told)

BELONGS = "belongs to another service"


def listening(port):
    return {"task": {"listen": f"127.0.0.1:{port}"}}


def attached(scene, name, token, port):
    return token_task(scene, name, token, {"task": {"attach": port}, "worker": {"command": None}})


class Rivals:
    """The task `shop` serves at a fixed port, and the task `app` of another token waits there with --attach."""

    def __init__(self, scene, *proxies):
        self.scene, self.proxies, self.port = scene, list(proxies), free_port()
        self.shops, self.apps = (proxies[0].token(f"--route {route}") for route in (SHOP, APP))
        self.shop = serving(scene, self.proxies, "shop", self.shops, more=listening(self.port))
        self.app = attached(scene, "app", self.apps, self.port)
        self.app.log.wait_for("worker ready", 20)
        for proxy in proxies:
            wait_until(lambda proxy=proxy: proxy.server_row(self.app).get("reason"), 20, "the proxy to hear of `app`")

    def check_shop_has_the_port(self, name):
        """Checks for 2 s that the shop's worker gets its own requests, and never those of the other route."""
        def is_right():
            answers = [(proxy.client.who(SHOP), proxy.client.who(APP)) for proxy in self.proxies]
            check(all(app != name for _, app in answers), f"the shop's worker has answered for {APP}")
            return all(shop == name for shop, _ in answers)
        wait_until(is_right, 15, f"{name} to serve", every=0.02)
        hold_true(is_right, 2, f"{name} serves")

    def start_shop(self, name, token=None):
        self.shop = token_task(self.scene, name, token or self.shops, listening(self.port))
        self.check_shop_has_the_port(name)


@test(seconds=90)
def test_a_waiting_attach_does_not_get_another_services_port_when_that_restarts(scene):
    rivals = Rivals(scene, *two_proxies(scene))
    stop_promptly(rivals.shop)
    rivals.start_shop("shop-2")
    rivals.shop.kill()
    rivals.start_shop("shop-3")
    stop_promptly(rivals.shop)
    rivals.start_shop("shop-4", rivals.proxies[0].token(f"--route {SHOP}"))
    rivals.proxies[0].command("token", "revoke", rivals.shops.id)
    stop_promptly(rivals.shop)
    rivals.start_shop("shop-5", rivals.proxies[0].token(f"--route {SHOP}"))
    wait_told(rivals.app, BELONGS)


@test(seconds=90)
def test_a_service_keeps_its_port_while_both_it_and_the_proxy_restart(scene):
    proxy = TokenProxy(scene)
    rivals = Rivals(scene, proxy)
    stop_promptly(rivals.shop)
    proxy.restart()
    wait_until(lambda: proxy.server_row(rivals.app) or "app" in proxy.members(), 20, "`app` to return")
    rivals.start_shop("shop-2")
    saved = json.loads(pathlib.Path(proxy.dir, "pool.json").read_text(encoding="utf-8"))
    check(saved["tenures"], f"the state file has no ports: {saved}")


@test(seconds=90)
def test_a_new_proxy_gives_a_contested_port_to_the_task_that_has_started_its_worker(scene):
    first = TokenProxy(scene, "first", secret=SECRET)
    rivals = Rivals(scene, first)
    with paused(rivals.shop):
        second = TokenProxy(scene, "second", [first], SECRET)
        second.wait_serving(rivals.app)
    wait_acquainted(first, second)
    second.wait_serving(rivals.shop, timeout=15)
    first.wait_serving(rivals.shop)
    rivals.proxies.append(second)
    wait_until(lambda: second.client.who(APP) != "shop", 5, "the other route to close")
    rivals.check_shop_has_the_port("shop")


@test(seconds=90)
def test_each_service_of_a_task_keeps_its_port_against_an_attach_that_comes_during_a_restart(scene):
    proxy, port = TokenProxy(scene), free_port()
    shops = proxy.token(f"--route {SHOP} --route admin.example.com")
    services = [{"name": "shop", "route": [SHOP]},
                {"name": "admin", "route": ["admin.example.com"], "listen": f"127.0.0.1:{port}"}]
    options = {"more": {"task": {"service": services}}, "worker": ["--further", 1]}
    stop_promptly(serving(scene, proxy, "shop", shops, **options))
    apps = proxy.token(f"--route {APP}")
    serving(scene, proxy, "app-0", apps)
    app = attached(scene, "app", apps, port)
    proxy.wait_status(app.name, "alive", 20)
    token_task(scene, "shop-2", shops, **options)
    wait_until(lambda: "another" in (row := proxy.server_row(app)).get("reason", "") or row.get("state") == "serving",
               20, "the attached task to find the shop's worker")

    def is_right():
        check(proxy.client.who(APP) != "shop-2", f"the shop's worker has answered for {APP}")
        return proxy.client.who("admin.example.com") == "shop-2"
    wait_until(is_right, 15, "the second service to serve", every=0.02)
    hold_true(is_right, 2, "the second service serves")


@test(seconds=120)
def test_a_port_that_a_service_has_given_up_can_be_used_by_another(scene):
    proxy = TokenProxy(scene)
    rivals = Rivals(scene, proxy)
    wait_told(rivals.app, BELONGS)
    stop_promptly(rivals.shop, rivals.app)
    own = serving(scene, proxy, "app-1", rivals.apps, more=listening(rivals.port))
    proxy.client.expect({APP: "app-1"})
    stop_promptly(own)
    scene.run("server", [PYTHON, WORKER, "--name", "app-2", "--bind", "reuse"], env={"SHOAL_PORT": str(rivals.port)})
    beside = attached(scene, "beside", rivals.apps, rivals.port)
    wait_told(beside, "may be restarting")
    proxy.wait_serving(beside, timeout=40)
    proxy.client.expect({APP: "app-2"})


@test(seconds=90)
def test_a_revocation_frees_the_ports_of_the_token_for_tasks_that_start_later(scene):
    proxy, port = TokenProxy(scene), free_port()
    scene.run("server", [PYTHON, WORKER, "--name", "shop", "--bind", "reuse"], env={"SHOAL_PORT": str(port)})
    apps = proxy.token(f"--route {APP}")
    proxy.wait_serving(attached(scene, "app", apps, port))
    shops = proxy.token(f"--route {SHOP}")
    shop = attached(scene, "shop", shops, port)
    wait_told(shop, BELONGS)
    proxy.command("token", "revoke", apps.id)
    # The proxy cannot know whose server this is.
    hold_true(lambda: proxy.client.who(SHOP) != "shop", 2, "the waiting task stays out")
    stop_promptly(shop)
    proxy.wait_serving(attached(scene, "shop-2", shops, port), timeout=10)
    proxy.client.expect({SHOP: "shop"})
