"""Tests that a revocation undoes what the token has set up, and that a token's variants take nothing from others."""
import pathlib
import signal

from rig import POOL, HAProxy, Say, check, hold_true, test, wait_until
from rig.cli.commands import run
from rig.proxy.client import Client, RoutedLoad
from rig.trust.cluster import (APP, DEFAULT_TIMINGS, PROMPTLY, SHOP, TokenProxy, make_token, serving, token_task,
                               two_proxies)

EVERYTHING, WWW = f"{APP}[host:{APP}]", "www.example.com"
AS_ADMIN, NOBODY = "request_header=X-User: admin", "allow=192.0.2.1/32"
ACME, AS_ACME = f"{SHOP}[x-tenant:acme]", [("X-Tenant", "acme")]


def claiming(*routes, options=(), backend="web", version=None):
    """Returns the arguments with which a task claims these routes."""
    more = {"task": {"route": list(routes), "backend": backend, "route_option": list(options) or None}}
    return {"more": {**more, **({"node": {"tags": {"version": version}}} if version else {})}}


def web_tokens(proxy, *routes):
    """Returns two tokens for the backend `web`."""
    line = " ".join(f"--route {route}" for route in routes)
    return [proxy.token(f"{line} --backend web") for _ in range(2)]


def wait_answers(proxy, wanted):
    def is_right():
        return all(proxy.client.who(url) == who for url, who in wanted.items())
    wait_until(is_right, 10, f"{wanted} at {proxy.name}")
    hold_true(is_right, 0.5, f"{wanted} at {proxy.name}")


def has_forged_header(proxy):
    return "x-user" in proxy.client.seen_by_worker(APP)[1]


@test(seconds=90)
def test_a_revocation_removes_the_variants_and_options_of_the_token_at_all_proxies(scene):
    proxies = two_proxies(scene)
    good, leaked = web_tokens(proxies[0], APP, WWW)
    serving(scene, proxies, "web", good, **claiming(APP))
    serving(scene, proxies, "thief", leaked, **claiming(EVERYTHING, options=[AS_ADMIN, f"redirect_from={WWW}"]))
    serving(scene, proxies, "liar", leaked, **claiming(f"{APP}/[exact]", options=[AS_ADMIN]))
    check(all("x-user" in proxy.client.seen_by_worker(f"{APP}/a")[1] for proxy in proxies), "the header is not set")
    serving(scene, proxies, "vandal", leaked, **claiming(f"{APP}[accept:all]", options=[NOBODY]))
    wait_answers(proxies[0], {f"{APP}/a": 403})
    proxies[0].command("token", "revoke", leaked.id)
    for proxy in proxies:
        wait_answers(proxy, {APP: "web", f"{APP}/a": "web"})
        check(not has_forged_header(proxy), f"{proxy.name} still sets the header")
        check(proxy.client.get(APP, [("Accept", "all")]).worker == "web", f"{proxy.name} still has `allow`")
        check([route for route in proxy.routes() if route.startswith(APP)] == [APP], f"{proxy.routes()}")


@test(seconds=90)
def test_a_revocation_lifts_the_protection_that_a_rule_would_keep_for_the_token(scene):
    proxy = TokenProxy(scene)
    good, leaked = web_tokens(proxy, APP)
    serving(scene, proxy, "web", good, **claiming(APP, version="v1"))
    canary = serving(scene, proxy, "canary", good, **claiming(APP, version="v2"))
    proxy.command("share", "web", "version=v2", "10%")
    serving(scene, proxy, "vandal", leaked, **claiming(APP, options=[NOBODY], version="v2"))
    check(canary.stop() == 0, "the canary did not stop with 0")
    wait_answers(proxy, {APP: 403})
    proxy.command("token", "revoke", leaked.id)
    wait_until(lambda: proxy.client.who(APP) == "web", 10, "the route to open")


@test(seconds=90)
def test_a_revocation_closes_a_route_that_would_open_or_reach_another_service(scene):
    proxy = TokenProxy(scene)
    good, leaked = web_tokens(proxy, APP, f"{APP}/admin", f"{SHOP}/api", f"{WWW}/api")
    serving(scene, proxy, "shop", proxy.token(f"--route {SHOP}"))
    serving(scene, proxy, "web", good, **claiming(APP))
    serving(scene, proxy, "api", leaked, **claiming(f"{SHOP}/api", options=[f"redirect_from={WWW}"]))
    serving(scene, proxy, "admin", leaked, **claiming(f"{APP}/admin", options=[NOBODY]))
    proxy.command("token", "revoke", leaked.id)
    closed = {APP: "web", SHOP: "shop", f"{APP}/admin": 503, f"{SHOP}/api": 503, f"{WWW}/api": 503}
    wait_answers(proxy, closed)
    run(proxy, "doctor", 1, ["only a revoked token has claimed the route"])
    proxy.remove(f"{WWW}/api")
    closed[f"{WWW}/api"] = 404
    proxy.restart()
    wait_answers(proxy, closed)
    serving(scene, proxy, "web-2", good, **claiming(f"{SHOP}/api"))
    wait_until(lambda: str(proxy.client.who(f"{SHOP}/api")).startswith("web"), 10, "the route to serve again")


@test(seconds=90)
def test_a_proxy_that_starts_with_the_token_in_trust_revoked_never_applies_its_options(scene):
    proxy = TokenProxy(scene)
    good, leaked = web_tokens(proxy, APP)
    serving(scene, proxy, "web", good, **claiming(APP))
    serving(scene, proxy, "thief", leaked, **claiming(EVERYTHING, options=[AS_ADMIN]))
    check(has_forged_header(proxy), "the header is not set")
    check(proxy.stop() == 0, "the proxy did not stop with 0")
    proxy.change({"trust": {"revoked": [leaked.id]}})
    proxy.start(wait=False)

    def first_answer():
        try:
            return proxy.client.seen_by_worker(APP)
        except OSError:
            return None
    check("x-user" not in wait_until(first_answer, 30, "HAProxy")[1], "the first request has the header")


@test(seconds=90)
def test_a_proxy_that_has_missed_a_revocation_is_named_and_catches_up(scene):
    proxies = first, second = two_proxies(scene)
    good, leaked = web_tokens(first, APP)
    serving(scene, proxies, "web", good, **claiming(APP))
    serving(scene, proxies, "thief", leaked, **claiming(EVERYTHING, options=[AS_ADMIN]))
    second.signal(signal.SIGALRM)
    check(second.wait(PROMPTLY) == 0, "the proxy did not exit with 0")
    first.wait_status(second.name, "left", 20)
    run(first, f"token revoke {leaked.id}", 1, ["is revoked at first.", "no answer from second"])
    wait_answers(first, {APP: "web"})
    wait_until(lambda: not has_forged_header(first), 10, "the header to go at the first proxy")
    second.start().wait_rotation("web", "web")
    wait_until(lambda: not has_forged_header(second), 10, "the header to go at the second proxy")
    check(not has_forged_header(first), "the second proxy has brought the route back")
    run(first, f"token revoke {leaked.id}", 0, ["first", "second"])


@test(seconds=90)
def test_the_rotation_of_a_token_loses_no_request_and_no_option(scene):
    proxies = two_proxies(scene)
    old, new = web_tokens(proxies[0], APP, f"{APP}/admin", WWW)
    claims = claiming(APP, f"{APP}/admin", f"{APP}[x-beta:1]",
                      options=[f"{APP}/admin {NOBODY}", AS_ADMIN, f"{APP} redirect_from={WWW}"])
    first_task = serving(scene, proxies, "web-1", old, **claims)

    def state():
        return [({route: row["options"] for route, row in proxy.routes().items()}, proxy.client.who(f"{APP}/admin"),
                 proxy.client.who(WWW), has_forged_header(proxy)) for proxy in proxies]
    before = state()
    load = RoutedLoad([proxy.client for proxy in proxies], {APP: "web"})
    serving(scene, proxies, "web-2", new, **claims)
    check(first_task.stop() == 0, "the old task did not stop with 0")
    proxies[0].command("token", "revoke", old.id)
    hold_true(lambda: state() == before, 2, f"{before}")
    load.finish()


@test(seconds=90)
def test_a_sidecar_with_a_route_map_closes_the_routes_of_a_revoked_token(scene):
    route_map = pathlib.Path(scene.path("routes.map"))
    route_map.touch()
    haproxy = HAProxy(scene)
    config = pathlib.Path(haproxy.config)
    rule = f"use_backend %[req.hdr(host),concat(/),map_beg({route_map})]"
    config.write_text(config.read_text("ascii").replace(f"default_backend {POOL}", rule), "ascii")
    client = Client(haproxy.start().http_port)
    sidecar = scene.sidecar(haproxy, more={**DEFAULT_TIMINGS, "haproxy": {"route_map": str(route_map)},
                                           "trust": {"require_token": True, "dir": scene.path("trust")}})
    sidecar.log.wait_for(Say.SIDECAR_STARTED, 20)
    good, leaked = (make_token(sidecar, f"--route {route} --backend {POOL}") for route in (APP, SHOP))
    token_task(scene, "web", good)
    token_task(scene, "thief", leaked)
    wait_until(lambda: {client.who(SHOP), client.who(SHOP)} == {"web", "thief"}, 20, "both tasks")
    sidecar.command("token", "revoke", leaked.id)
    wait_until(lambda: (client.who(APP), client.who(SHOP)) == ("web", 503), 10, "the route to close")


def check_variants_leave_acme_alone(scene, is_acme_first):
    proxy = TokenProxy(scene)
    token, acme_token = proxy.token(f"--route {SHOP}"), proxy.token(f"--route {ACME} --backend acme")
    acme = token_task(scene, "acme", acme_token, start=False)
    if is_acme_first:
        proxy.wait_serving(acme.start())
    narrow, same = (token_task(scene, f"shop-{name}", token, **claiming(route, backend=SHOP))
                    for name, route in (("narrow", f"{ACME}[host:{SHOP}]"), ("same", ACME)))
    serving(scene, proxy, "shop-all", token, **claiming(f"{SHOP}[host:{SHOP}]", f"{SHOP}/[exact]", backend=SHOP,
                                                        options=[f"{SHOP}/[exact] allow=127.0.0.0/8"]))
    if not is_acme_first:
        proxy.wait_serving(narrow, same)
        proxy.wait_serving(acme.start())

    def acme_gets(wanted):
        return all((answer.worker or answer.status) == wanted
                   for answer in (proxy.client.get(url, AS_ACME) for url in (SHOP, f"{SHOP}/cart")))
    hold_true(lambda: acme_gets("acme"), 2, "acme gets its requests")
    check(all(proxy.client.who(url).startswith("shop") for url in (SHOP, f"{SHOP}/cart")), "a free variant is refused")
    for task, words in ((narrow, "needs a token that names it"), (same, "belongs to the backend `acme`")):
        wait_until(lambda task=task, words=words: words in proxy.server_row(task).get("reason", ""), 10, words)
    check(acme.stop() == 0, "acme did not stop with 0")
    hold_true(lambda: acme_gets(503), 2, "the route waits for acme")


@test(seconds=90)
def test_a_tokens_variants_take_no_request_from_an_earlier_variant_of_another_service(scene):
    check_variants_leave_acme_alone(scene, True)


@test(seconds=90)
def test_a_tokens_variants_take_no_request_from_a_later_variant_of_another_service(scene):
    check_variants_leave_acme_alone(scene, False)
