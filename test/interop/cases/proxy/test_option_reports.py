"""Tests that `shoal routes`, `explain`, `doctor`, `share` and the metrics tell the truth about route options."""
import json
import pathlib
import re

from rig import POOL, check, test, wait_until
from rig.cli.commands import ask, run
from rig.cli.http_port import http
from rig.cli.pipeline import Pipeline
from rig.proxy.client import Client
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP = "app.example.com"
STAFF = {"staff": "basic alice:$5$salt$Gcm6FsVtF/Qa77ZKD.iwsJlCVPY0XSMgLJL0Hnww/c1"}


def explain(proxy, url):
    return json.JSONDecoder().raw_decode(ask(proxy, "explain", url, "-o", "json")[1])[0]


def findings(proxy):
    return proxy.get("/v1/findings")["findings"]


def check_verdicts(proxy, wanted):
    """Checks that `shoal explain` agrees with HAProxy's first answer over HTTP. `wanted` maps each URL to a list of the
    expected result, followed by strings that the explanation must contain."""
    for url, (result, *words) in wanted.items():
        verdict, answer = explain(proxy, f"http://{url}"), proxy.client.get(url)
        story = f"{url} got {answer.status} from {answer.worker} to {answer.headers['location']}, but: {verdict}"
        check(verdict["result"] == result and all(word in str(verdict) for word in words), story)
        if location := verdict.get("redirect") or verdict.get("location"):
            check(location in (answer.headers["location"], f"http://{APP}{answer.headers['location']}"), story)
        if "redirect" in verdict:
            check(answer.status == 308, story)
        elif "status" in verdict:
            check(answer.status == verdict["status"] and not answer.worker, story)
        elif answer.worker:
            check(answer.worker in [row["node"] for row in verdict["servers"]], story)
        else:
            check(f"gets {answer.status}" in str(verdict["notes"]), story)


@test()
def test_explain_agrees_with_haproxy_about_options(scene):
    routes = [f"{APP}/admin web auth=staff", f"{APP}/inner web allow=192.0.2.0/24"]
    proxy = Proxy(scene, more={"proxy": {"auth": STAFF, "routes": routes}})
    proxy.wait_serving(
        routed_task(scene, proxy, "web", APP, backend="web",
                    route_option=["redirect_from=www.example.com", "redirect_status=301"]),
        routed_task(scene, proxy, "docs", f"{APP}/docs", route_option=["add_slash=true"]),
        routed_task(scene, proxy, "exact", f"{APP}/one", "only.test/one", backend="one", route_option=["match=exact"]),
        routed_task(scene, proxy, "canary", APP, "beta.test", backend="canary",
                    route_option=["match_header=X-Canary: yes"]),
        routed_task(scene, proxy, "deep", "**.deep.test", "*/api", backend="deep"))
    proxy.wait_refused(routed_task(scene, proxy, "rival", "rival.test", route_option=["redirect_from=www.example.com"]),
                       "belongs to")
    proxy.wait_refused(routed_task(scene, proxy, "typo", f"{APP}/typo", route_option=["auth=stuff"]), "proxy.auth")
    proxy.wait_state(f"{APP}/typo", "unavailable")
    check_verdicts(proxy, {
        f"{APP}/": ["served", "`x-canary: yes`", "backend canary"],
        "www.example.com/a?b=c": ["redirected", f"http://{APP}/a?b=c", "rival is refused"],
        f"{APP}/docs?x": ["redirected", "/docs/?x"], f"{APP}/docs/": ["served"],
        f"{APP}/one": ["served", "[exact]"], f"{APP}/one/": ["served", "'web'"],
        "only.test/one/": ["no_route", "final slash"], "beta.test/": ["no_route", "certain headers"],
        "a.b.deep.test/": ["served"], "any.test/api/x": ["served", "*/api"], "any.test/": ["no_route", "this host"],
        f"{APP}/admin/x": ["served", "authentication staff"], f"{APP}/inner": ["served", "192.0.2.0/24"],
        **{f"{APP}{path}": ["ambiguous"] for path in ("//admin", "/%61dmin/x", "/Admin", "/x/../y", "/admin;x")},
        **{f"{APP}{path}": ["served"] for path in ("//other", "/Administrator", "/a..b", "/admin/X//y")},
        f"{APP}/typo": ["closed", "auth=stuff", "proxy.auth"]})
    run(proxy, "explain www.example.com", says=[f"is redirected (301) to http://{APP}/"])
    run(proxy, f"routes {APP}/one", says=[f"{APP}/one[exact]"])
    run(proxy, f"routes {APP}/x", says=["web", "note: a request with `x-canary: yes`"])
    run(proxy, f"routes {APP}[X-Canary:yes]", says=["canary"])
    run(proxy, "routes", says=["OPTIONS", "auth=staff", f"redirect_to={APP}"])


@test()
def test_routes_shows_options_but_no_secret_and_removes_a_narrowed_route(scene):
    def routes(options):
        return {"proxy": {"routes": [f"pinned.test web request_header='X-Key: hunter2' {options}"]}}
    first = Proxy(scene, "first", more=routes("timeout=5m"))
    second = Proxy(scene, "second", join=[first], more=routes("timeout=6m"))
    canary = routed_task(scene, first, "canary", f"{APP}[x-canary:yes]", backend="web")
    for proxy in (first, second):
        proxy.wait_serving(canary)
    run(first, "routes", says=["X-Key:hunter2 timeout=5m"])
    outside = Pipeline()
    outside.key = None
    listed, explained = (outside.run(*words, join=first.gossip) for words in (["routes"], ["explain", "pinned.test"]))
    check("disagree about pinned.test" in listed and "disagree" in explained, listed + explained)
    for text in (listed, explained, http(first.metrics_port, "/v1/routes")[2]):
        check("X-Key" in text and "hunter2" not in text, text)
    canary.stop()
    first.wait_state(f"{APP}[x-canary:yes]", "empty")
    first.remove(f"{APP}[X-Canary:yes]")
    check(list(first.routes()) == ["pinned.test"], f"{first.routes()}")


@test()
def test_doctor_finds_options_that_cannot_work_and_nothing_else(scene):
    proxy = Proxy(scene, more={"proxy": {"auth": STAFF}})
    tagged = {"node": {"tags": {"version": "v1"}}}
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, backend="web", more=tagged),
                       routed_task(scene, proxy, "chat", "chat.test", backend="chat", more=tagged,
                                   route_option=["sticky=true", "compress=true", "auth=staff", "timeout=5m"]))
    check(not findings(proxy), f"{findings(proxy)}")
    for backend, is_sticky in (("web", False), ("chat", True)):
        said = ask(proxy, "share", backend, "version=v1", "0%")[1] + ask(proxy, "share", backend)[1]
        check(("clients with a cookie stay" in said) == is_sticky, said)
        run(proxy, f"share {backend} --clear")
    proxy.change({"proxy": {"lines": {"sections": "backend pot\n  http-request return status 418"}, "routes": [
        f"{APP}/users/:id web", "tea.test pot sticky=true timeout=1m"]}})
    routed_task(scene, proxy, "typo", f"{APP}/typo", route_option=["auth=stuff"])
    proxy.wait_state("tea.test", "active")
    proxy.wait_state(f"{APP}/typo", "unavailable")
    run(proxy, "doctor", 1, ["looks like a pattern", "auth=stuff, which the proxy does not define",
                             "sticky, timeout, but leads to a backend of your"])
    check('shoal_routes{state="unavailable"} 1' in proxy.metrics(), "the closed route counts as active")


@test()
def test_a_plain_sidecar_says_that_it_does_not_apply_options(scene):
    pathlib.Path(scene.path("routes.map")).touch()
    sidecar = scene.sidecar(scene.haproxy(), more={"haproxy": {"route_map": scene.path("routes.map")}})
    routed_task(scene, sidecar, "web", APP, backend=POOL, route_option=["timeout=5m"])
    wait_until(lambda: "timeout=5m (not applied)" in sidecar.command("routes"), 30, "the route", every=0.2)
    check(any("cannot apply" in finding["seen"] for finding in findings(sidecar)), f"{findings(sidecar)}")


@test()
def test_certificates_follow_redirects_and_wildcards_and_spare_plain_hosts(scene):
    settings = {"ca": "local", "domains": ["example.com"], "routes": ["plain.test web plain_http=true"]}
    proxy = Proxy(scene, https=True, more={"proxy": settings})
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, backend="web",
                                   route_option=["redirect_from=www.example.com"]),
                       routed_task(scene, proxy, "deep", "**.deep.example.com"),
                       routed_task(scene, proxy, "both", "both.example.com", route_option=["plain_http=true"]))
    root = pathlib.Path(proxy.dir, "ca", "root.crt")
    wait_until(root.exists, 20, "the root")
    for host in (APP, "www.example.com", "a.deep.example.com", "both.example.com"):
        Client(proxy.https_port, root).wait_certificate(host)
    wait_until(lambda: not findings(proxy), 20, "doctor to find nothing", every=0.3)
    check(re.search(r"(?m)^shoal_certificate_hosts_refused 0$", proxy.metrics()), "a host counts as refused")
    check("certificate_expires_ms" in proxy.routes()["**.deep.example.com"], f"{proxy.routes()}")
    check_verdicts(proxy, {"both.example.com/": ["served"], "plain.test/": ["served"],
                           f"{APP}/": ["served", "https://"], "www.example.com/x": ["redirected", f"https://{APP}/x"]})
    check(explain(proxy, "https://plain.test")["result"] == "no_certificate", "HTTPS is said to work")
    proxy.change({"proxy": {"routes": [*settings["routes"], "plain.test/login web", "*/api web"]}})
    wait_until(lambda: [one["about"] for one in findings(proxy)] == ["plain.test"], 20, "the finding", every=0.3)


@test()
def test_the_proxy_checks_its_certificates_behind_the_proxy_protocol(scene):
    for name, trusted in (("inside", "127.0.0.0/8"), ("outside", "192.0.2.0/24")):
        settings = {"ca": "local", "domains": ["example.com"], "trusted": [trusted], "proxy_protocol": True}
        proxy = Proxy(scene, name, https=True, more={"proxy": settings})
        serving_task(scene, proxy, f"web-{name}", APP)
        wait_until(lambda proxy=proxy: '"state":"valid"' in proxy.command("certificates", "-o", "json"), 20,
                   f"a valid certificate at {name}", every=0.3)
