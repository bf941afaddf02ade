"""Tests which task gets the requests for unknown hosts if the proxy has proxy.domains."""
from rig import check, released, test
from rig.cli import doctor
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP = "app.example.com"
DOMAINS = {"proxy": {"domains": ["example.com"]}}


@test(seconds=120)
def test_with_domains_only_a_task_that_asks_for_them_gets_the_unknown_hosts(scene):
    proxy = Proxy(scene, more=DOMAINS)
    serving_task(scene, proxy, "web", APP)
    stray = routed_task(scene, proxy, "stray")
    proxy.wait_refused(stray, "has no route", "proxy.domains", "'*'")
    doctor.wait_for(proxy, "has no route.*proxy.domains")
    proxy.client.expect({APP: "web", "other.example.com": 404, "unknown.test": 404})
    serving_task(scene, proxy, "rest", "*")
    check({proxy.client.who("unknown.test") for _ in range(10)} == {"rest"}, "another task gets the unknown hosts")
    proxy.client.expect({APP: "web"})


@test(seconds=120)
def test_with_domains_a_task_without_a_route_gets_what_the_operator_gives_it(scene):
    named = Proxy(scene, "named", more={**DOMAINS, "haproxy": {"backend": "shoal"}})
    serving_task(scene, named, "all")
    named.client.expect({"unknown.test": "all"})
    fixed = Proxy(scene, "fixed", more={"proxy": {"domains": ["example.com"], "routes": [f"{APP} shoal"]}})
    serving_task(scene, fixed, "one")
    fixed.client.expect({APP: "one", "unknown.test": 404})


@test(seconds=180, needs_released=True)
def test_a_default_route_that_an_earlier_release_has_stored_keeps_serving(scene):
    proxy = Proxy(scene, more=DOMAINS, start=False)
    this_build, earlier = proxy.binary, released.program_of("cb7de830")
    released.start(proxy, earlier)
    old = proxy.wait_serving(released.start(routed_task(scene, proxy, "old", start=False), earlier))
    check(proxy.stop() == 0, "the proxy's exit code")
    released.start(proxy, this_build).wait_serving(old)
    proxy.client.expect({"unknown.test": "old"})
    check(old.stop() == 0, "the task's exit code")
    proxy.kill()
    serving_task(scene, proxy.start(), "new")
    proxy.client.expect({"unknown.test": "new"})
