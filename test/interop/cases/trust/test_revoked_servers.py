"""Tests that a proxy's restart does not bring back a revoked task's server from the generated haproxy.cfg."""
import json
import pathlib
import signal

from rig import check, test, wait_until
from rig.cli.commands import run
from rig.proxy.client import RoutedLoad
from rig.trust.cluster import APP, PROMPTLY, SHOP, TokenProxy, serving, stop_promptly, two_proxies, wait_told

HOUR_MS = 3_600_000


class Cluster:
    """A proxy with the task `web`, whose token stays valid, and the task `shop`, whose token the test revokes."""

    def __init__(self, scene):
        self.proxy = TokenProxy(scene)
        self.file, self.state = (pathlib.Path(self.proxy.dir, name) for name in ("haproxy.cfg", "pool.json"))
        self.token = self.proxy.token(f"--route {SHOP}")
        self.web = serving(scene, self.proxy, "web", self.proxy.token(f"--route {APP}"))
        self.shop = serving(scene, self.proxy, "shop", self.token)
        wait_until(lambda: all(f"server shoal-{name}-" in self.text() for name in ("web", "shop")), 10, "the file")

    def text(self):
        return self.file.read_text(encoding="utf-8")

    def stop_proxy(self):
        check(self.proxy.stop() == 0, "the proxy did not stop with 0")

    def check_start_leaves_out_shop(self):
        """Starts the proxy, and checks that only `web` serves."""
        mark = self.proxy.log.mark()
        self.proxy.start().wait_serving(self.web)
        self.proxy.client.expect({APP: "web"})
        check(not self.proxy.in_rotation(SHOP), "the revoked task is in rotation")
        # The sidecar logs each server that it finds in HAProxy, even if it then removes the server at once.
        check(not self.proxy.log.count('"server":"shoal-shop-', mark), "HAProxy has started with the revoked server")
        wait_told(self.shop, "is revoked")
        stop_promptly(self.web, self.shop)


@test()
def test_a_revoked_server_stays_out_although_the_proxy_could_not_write_its_file_any_more(scene):
    cluster = Cluster(scene)
    before = cluster.text()
    cluster.proxy.command("token", "revoke", cluster.token.id)
    cluster.stop_proxy()
    cluster.file.write_text(before, encoding="utf-8")
    cluster.check_start_leaves_out_shop()


@test()
def test_a_server_that_is_revoked_while_the_proxy_is_stopped_stays_out(scene):
    cluster = Cluster(scene)
    cluster.stop_proxy()
    cluster.proxy.change({"trust": {"revoked": [cluster.token.id]}})
    cluster.check_start_leaves_out_shop()


@test()
def test_a_revoked_server_stays_out_after_the_state_file_has_grown_too_old(scene):
    cluster = Cluster(scene)
    cluster.stop_proxy()
    saved = json.loads(cluster.state.read_text(encoding="utf-8"))
    cluster.state.write_text(json.dumps({**saved, "written_ms": saved["written_ms"] - HOUR_MS}), encoding="utf-8")
    cluster.proxy.change({"trust": {"revoked": [cluster.token.id]}})
    cluster.check_start_leaves_out_shop()


@test(seconds=90)
def test_tasks_with_valid_tokens_lose_no_request_when_the_proxy_adopts_haproxy_without_its_state_file(scene):
    cluster = Cluster(scene)
    proxy = cluster.proxy
    load = RoutedLoad([proxy.client], {APP: "web", SHOP: "shop"})
    load.wait(20)
    worker = proxy.haproxy_pid()
    proxy.signal(signal.SIGALRM)
    check(proxy.wait(PROMPTLY) == 0, "the proxy did not exit with 0")
    cluster.state.unlink()
    proxy.start().wait_serving(cluster.web, cluster.shop)
    wait_until(lambda: proxy.haproxy_pid() != worker, 30, "the reload of the adopted HAProxy")
    load.finish()
    stop_promptly(cluster.web, cluster.shop)


@test(seconds=90)
def test_a_revocation_names_a_proxy_whose_haproxy_serves_on_without_it(scene):
    proxies = first, second = two_proxies(scene)
    token = first.token(f"--route {SHOP}")
    shop = serving(scene, list(proxies), "shop", token)
    second.signal(signal.SIGALRM)
    check(second.wait(PROMPTLY) == 0, "the proxy did not exit with 0")
    first.wait_status(second.name, "left", 20)
    run(first, f"token revoke {token.id}", 1, ["is revoked at first.", "no answer from second"])
    second.start().wait_rotation(SHOP)
    stop_promptly(shop)
