"""Tests `shoal routes` and `shoal doctor` on a host where no shoal runs, such as a one-off Fargate container."""
import base64
import json
import os
import random
import signal

from rig import KEY_TEXT, ROOT, check, etcd, free_port, own_network, own_run_directory, test, wait_until
from rig.cli.commands import at_the_default_place
from rig.cli.pipeline import Pipeline
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.shares.by_etcd import BASE

APP, OLD, PINNED = "app.example.com", "old.example.com", "pinned.example.com"


class Outside:
    """Runs commands that have no control socket. They get only the gossip encryption key, and either a member's address
    for `--join` or etcd's endpoints."""

    def __init__(self, scene, seed=None, source=None):
        self.pipeline = Pipeline()
        self.pipeline.key = scene.key
        self.join = seed.gossip if seed else None
        self.env = {"SHOAL_ETCD_ENDPOINTS": ",".join(source["etcd"]["endpoints"])} if source else {}

    def run(self, *words, code=0, says=()):
        said = self.pipeline.run(*words, code=code, join=self.join, env=self.env)
        check(all(part in said for part in says), f"{words} does not say {says}: {said}")
        return said

    def findings(self, code):
        return json.loads(self.run("doctor", "-o", "json", code=code))["findings"]


def retire(scene, proxies, more=None):
    """Starts and stops a task for the route `OLD`, so that every proxy has the route but no task for it."""
    task = routed_task(scene, [] if more else proxies, "old", OLD, more=more)
    for proxy in proxies:
        proxy.wait_serving(task)
    task.stop()
    for proxy in proxies:
        proxy.wait_state(OLD, "empty")


def check_two_proxies(scene, source):
    settings = {**source, "proxy": {"routes": [f"{PINNED} {APP}"]}}
    first = Proxy(scene, "first", more=settings)
    seeds = [] if source else [first]
    proxies = [first, Proxy(scene, "second", join=seeds, more=settings)]
    web = routed_task(scene, seeds, "web", APP, more=source)
    for proxy in proxies:
        proxy.wait_serving(web)
    retire(scene, proxies, source)
    outside = Outside(scene, None if source else web, source)
    for words in (["routes"], ["routes", "-o", "json"], ["routes", f"https://{APP}/x"]):
        check(outside.run(*words) == first.command(*words), f"{words} differs from the proxy's own answer")
    outside.run("routes", "other.test", code=1, says=["no route matches"])
    empty = [finding["node"] for finding in outside.findings(1) if OLD in finding["fix"]]
    check(empty == ["first", "second"], f"the empty route is reported by {empty}")
    outside.run("doctor", code=1, says=["it has no task", "from    first", "from    second", "2 of 2"])

    for route, refusal in ((APP, "claimed by 1 of"), (PINNED, "is in proxy.routes"), ("no.test", "does not exist")):
        outside.run("routes", "--remove", route, code=1, says=[refusal])
    check(outside.run("routes", "--remove", OLD) == f"removed {OLD}\n", "the removal has a warning")
    for proxy in proxies:
        proxy.client.expect({OLD: 404, APP: "web"})
    outside.run("doctor", says=["nothing is wrong; 2 of 2"])
    first.stop()
    first.start().wait_serving(web)
    wait_until(lambda: source or web.members()["first"]["status"] == "alive", 30, "the seed to see the restarted proxy")
    check(OLD not in outside.run("routes"), "the route has come back")

    os.kill(frozen := proxies[1].sidecar_pid, signal.SIGSTOP)
    try:
        said = outside.run("doctor", code=1, says=["second: ", "its checks were skipped", "1 of 2"])
        check("nothing is wrong" not in said, said)
    finally:
        os.kill(frozen, signal.SIGCONT)


@test()
def test_routes_and_doctor_ask_all_proxies_by_gossip(scene):
    scene.key = KEY_TEXT
    check_two_proxies(scene, {})


@test()
def test_routes_and_doctor_ask_all_proxies_through_etcd(scene):
    own_run_directory()
    check_two_proxies(scene, etcd.Cluster(scene).settings(value="json"))


@test()
def test_a_route_that_one_proxy_needs_is_removed_at_none(scene):
    first = Proxy(scene, "first")
    second = Proxy(scene, "second", join=[first])
    retire(scene, [first, second])
    second.change({"proxy": {"routes": [f"{OLD} other"]}})
    wait_until(lambda: second.owners() == {OLD: "other"}, 20, "the route from the settings")
    outside = Outside(scene, first)
    outside.run("routes", "--remove", OLD, code=1, says=["is in proxy.routes"])
    check(first.owners() == {OLD: OLD}, f"the refused removal has left {first.owners()}")
    outside.run("routes", says=[f"the proxies disagree about {OLD}"])


@test()
def test_doctor_and_explain_show_that_only_one_proxy_protects_a_route(scene):
    admin, allow = f"{APP}/admin", "allow=192.0.2.0/24,198.51.100.0/24"
    protected = {"proxy": {"routes": [f"{admin} {APP} {allow}"]}}
    first = Proxy(scene, "first", more=protected)
    second = Proxy(scene, "second", join=[first])
    web = routed_task(scene, [first], "web", APP)
    for proxy in (first, second):
        proxy.wait_serving(web)
    outside = Outside(scene, first)

    def check_reports():
        outside.run("doctor", code=1, says=[f"first has {allow}, and second has no protection"])
        said = outside.run("explain", admin, says=["this is the worst answer"])
        check("gets 403" not in said, said)
    check_reports()
    second.change({"proxy": {"routes": [f"{admin} {APP}"]}})
    second.wait_state(admin, "active")
    check_reports()
    second.change(protected)
    wait_until(lambda: second.client.who(admin) == 403, 20, "the second proxy's protection")
    outside.run("doctor", says=["nothing is wrong; 2 of 2"])


@test(seconds=120, home="long-variations")
def test_ten_thousand_long_routes_are_listed_from_outside(scene):
    own_run_directory()
    cluster = etcd.Cluster(scene)
    source = cluster.settings(gossip=True, value="json")
    # A route list that is sent through etcd is compressed. Random paths compress badly, which keeps the list large
    # enough that the proxy must split it into several parts.
    rng = random.Random(64)
    routes = [f"h{n}.example.com/{rng.randbytes(40).hex()}" for n in range(10_000)]
    cluster.put_many((f"{BASE}map/{route}", "retired 1767000000000 1767000000000") for route in routes)
    proxy = Proxy(scene, more={**source, "log": {"level": "info"}})
    wait_until(lambda: len(proxy.owners()) == 10_000, 60, "HAProxy to have all routes", every=1)
    local = proxy.command("routes", "-o", "json")
    for outside in (Outside(scene, proxy), Outside(scene, source=source)):
        check(outside.run("routes", "-o", "json") == local, "the list differs from the proxy's own")


@test()
def test_seeds_in_the_environment_count_only_where_no_shoal_is_meant(scene):
    own_run_directory()
    scene.key = KEY_TEXT
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", APP)
    outside = Outside(scene)
    outside.env = {"SHOAL_GOSSIP_JOIN": proxy.gossip, "SHOAL_TASK_STOP_TIMEOUT": "30s"}
    outside.run("routes", says=[APP])
    outside.run("doctor", says=["nothing is wrong; 1 of 1"])
    outside.run("doctor", "-c", proxy.config, says=["nothing is wrong; 1 shoal checked"])
    outside.env["SHOAL_ROLE"] = "task"
    outside.run("doctor", code=1, says=["none answers on this host", "0 shoals checked"])
    del outside.env["SHOAL_ROLE"]

    outside.pipeline.key = base64.b64encode(bytes(range(1, 33))).decode()
    outside.run("doctor", code=1, says=["none answers on this host", "it cannot be asked", "SHOAL_GOSSIP_KEY"])
    outside.run("doctor", "--join", proxy.gossip, code=1, says=["it cannot be asked", "SHOAL_GOSSIP_KEY"])
    for words in (["routes"], ["routes", "--remove", APP]):
        outside.run(*words, "--join", proxy.gossip, code=69, says=["SHOAL_GOSSIP_KEY"])
    outside.pipeline.key = KEY_TEXT

    proxy.wait_serving(at_the_default_place(routed_task(scene, proxy, "local", APP, start=False)))
    outside.run("doctor", says=["1 shoal checked"])
    outside.run("routes", code=1, says=["this shoal keeps no routes", "--join"])
    outside.run("routes", "--join", proxy.gossip, says=[APP])


@test()
def test_a_cluster_without_a_proxy_and_a_patch_from_outside_get_clear_answers(scene):
    outside = Outside(scene, scene.task([], "alone"))
    outside.run("routes", code=1, says=["no `shoal proxy`"])
    outside.run("routes", "--remove", APP, code=1, says=["no `shoal proxy`"])
    outside.run("doctor", code=1, says=["no proxy or sidecar", "0 of 0"])
    shipped = f"{ROOT}/packaging/haproxy.cfg"
    outside.run("doctor", "--diff", shipped, says=["asks no cluster"])
    outside.run("doctor", shipped, says=["only the files were checked"])


@test()
def test_findings_from_outside_quote_no_refused_line(scene):
    proxy = Proxy(scene)
    proxy.change({"proxy": {"lines": {"frontend": "no-such-keyword hunter2"}}})
    wait_until(lambda: "hunter2" in json.dumps(proxy.get("/v1/findings")), 20, "the local finding with the line")
    said = Outside(scene, proxy).run("doctor", "-o", "json", code=1, says=["proxy.lines are not in effect", "log"])
    check("hunter2" not in said, said)
    proxy.log.wait_for("hunter2", 20)


@test()
def test_without_a_key_a_public_address_gets_no_findings(scene):
    own_network(["198.51.100.7/32"])
    scene.key = None
    proxy = Proxy(scene, more={"gossip": {"bind": f"198.51.100.7:{free_port()}"}})
    said = Outside(scene, proxy).run("doctor", code=1, says=["only to private addresses", "0 of 1"])
    check("no task is known" not in said, said)


@test()
def test_doctor_names_a_failed_proxy_until_it_is_made_to_leave(scene):
    more = {"gossip.timing": {"dead_gossip_time": "1s"}}
    first = Proxy(scene, "first", more=more)
    second = Proxy(scene, "second", join=[first], more=more)
    second.wait_serving(serving_task(scene, first, "web", APP))
    second.kill()
    first.wait_status("second", "failed", 30)
    outside = Outside(scene, first)
    wait_until(lambda: "second" not in outside.run("members", "--role", "sidecar"), 30,
               "the seed to stop passing on the failed proxy's tags", every=0.5)
    outside.run("doctor", code=1, says=["second: gossip reports it as failed", "from    first"])
    outside.run("force-leave", "second")
    first.wait_status("second", "left", 30)
    outside.run("doctor", says=["nothing is wrong"])
