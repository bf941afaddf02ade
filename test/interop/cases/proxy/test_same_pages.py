"""Tests that a worker's protected pages have their protection on every route that leads to them."""
import json

from rig import check, test, wait_until
from rig.cli import doctor
from rig.cli.commands import asking, said
from rig.proxy.intruders import Intruders
from rig.proxy.options import login, option_task, raw_status, seen, serving, user_line
from rig.proxy.proxy import Proxy

ALICE, BOB = login("alice", "secret"), login("bob", "secret")
SPELLINGS = ("//admin", "/%61dmin", "/Admin", "/x/../admin", "/admin;x", "/./admin/x")


def with_users(scene, name="proxy", join=(), **more):
    auth = {"staff": "basic " + user_line("alice", "secret"), "users": "basic " + user_line("bob", "secret"),
            "sso": "forward backend://sso/check headers=X-User"}
    return Proxy(scene, name, join, more={"proxy": more, "proxy.auth": auth})


def explained(proxy, url):
    return json.loads(said(*asking(proxy, "explain", url, "-o", "json")[1:])[1])


def check_spellings(proxy, host, prefix=""):
    for path in SPELLINGS:
        status = raw_status(proxy.client, f"GET {prefix}{path} HTTP/1.1\r\nHost: {host}\r\n\r\n")
        check(status == 400, f"{host}{prefix}{path} gets {status}")


@test(seconds=120)
def test_a_protected_page_is_protected_on_every_host_and_under_every_prefix(scene):
    proxy = with_users(scene, routes=["fixed.test web", "* web"])
    task = serving(scene, proxy, "web", "a.test", "a.test/admin", "a.test/admin/ping", "a.test/office", "www.a.test",
                   "*.w.test", "b.test/v1", "off.test", backend="web",
                   options=["a.test/admin auth=staff", "a.test/admin/ping auth=off", "a.test/office allow=192.0.2.0/24",
                            "b.test/v1 strip_prefix=true", "off.test auth=off"])
    starts = [("www.a.test", ""), ("x.w.test", ""), ("b.test", "/v1"), ("fixed.test", ""), ("unknown.test", "")]
    for host, prefix in starts:
        proxy.client.expect({f"{host}{prefix}/admin": 401, f"{host}{prefix}/admin/x": 401,
                             f"{host}{prefix}/office": 403})
        check_spellings(proxy, host, prefix)
    check(not task.requests(), f"the worker has received {task.requests()}")
    for start in map("".join, starts):
        proxy.client.expect({start: "web", f"{start}/administration": "web", f"{start}/admin/ping": "web"})
        check(seen(proxy.client, f"{start}/admin/x", ALICE)["target"] == "/admin/x", f"the path under {start}")
    proxy.client.expect({"off.test/admin": "web", "off.test/office": 403})

    rows = proxy.routes()
    check([(rows[route]["options"], rows[route]["source"]) for route in ("www.a.test/admin", "fixed.test/admin")]
          == [(["auth=staff"], "tasks"), (["auth=staff"], "settings")], rows)
    check("staff" in str(explained(proxy, "www.a.test/admin/x")), "`shoal explain` does not name the password")
    check(not [one for one in doctor.of(proxy) if "protect" in one["seen"]], doctor.of(proxy))


@test(seconds=120)
def test_a_second_stripped_prefix_has_the_protection_of_the_first_unless_it_says_off(scene):
    proxy = with_users(scene)
    server = serving(scene, proxy, "sso", backend="sso")
    serving(scene, proxy, "web", "a.test/api", "a.test/health", "a.test/open", strip_prefix=True,
            options=["a.test/api auth=sso", "a.test/open auth=off"])
    proxy.client.expect({"a.test/api/secret": 401, "a.test/health/secret": 401, "a.test/open/secret": "web"})
    arrived = seen(proxy.client, "a.test/health/secret", [("Cookie", "session=good")])
    check((arrived["target"], arrived["headers"]["x-user"]) == ("/secret", ["alice"]), arrived)
    check(server.requests()[-1]["headers"]["x-forwarded-uri"] == ["/health/secret"], server.requests()[-1])


@test(seconds=120)
def test_a_password_of_the_whole_service_does_not_open_a_page_with_another_one(scene):
    proxy = with_users(scene)
    serving(scene, proxy, "web", "a.test", "a.test/admin", "www.a.test",
            options=["auth=users", "a.test/admin auth=staff"])
    serving(scene, proxy, "canary", "www.a.test", options=["match_header=X-Canary: 1"])
    for worker, header in ("web", []), ("canary", [("X-Canary", "1")]):
        answers = [proxy.client.get(f"www.a.test{path}", header + user) for path in ("/", "/admin")
                   for user in (BOB, ALICE)]
        check([one.worker or one.status for one in answers] == [worker, 401, 401, worker], answers)


@test(seconds=120)
def test_no_spelling_reaches_a_protected_page_whose_path_another_route_has_taken(scene):
    proxy = with_users(scene)
    task = serving(scene, proxy, "web", "a.test/admin", "b.test", "c.test", "c.test/admin",
                   options=["a.test/admin auth=staff", "c.test/admin redirect=https://a.test/admin"])
    serving(scene, proxy, "other", "b.test/admin")
    proxy.client.expect({"b.test/admin": "other", "b.test/admin/X": "other"})
    check_spellings(proxy, "b.test")
    check_spellings(proxy, "c.test")
    check(not task.requests(), f"the worker has received {task.requests()}")
    check(explained(proxy, "b.test/Admin")["result"] == "ambiguous", "`shoal explain` does not predict the refusal")
    proxy.client.expect({"b.test/Administration": "web"})


@test(seconds=180)
def test_the_second_host_is_never_open_while_tasks_and_proxies_come_and_go(scene):
    first = with_users(scene)
    proxies = [first, with_users(scene, "second", [first])]
    old = option_task(scene, proxies, "old", "a.test", "www.a.test")
    for proxy in proxies:
        proxy.wait_serving(old)
    intruders = Intruders([proxy.client for proxy in proxies], "www.a.test/admin")
    # This release does not even claim the second host, but it gets that host's requests.
    new = option_task(scene, proxies, "new", "a.test", "a.test/admin", options=["a.test/admin auth=staff"])
    for proxy in proxies:
        proxy.wait_serving(new)
    check(old.stop() == 0, "the task's exit code")
    first.kill()
    first.start()
    for proxy in proxies:
        wait_until(lambda: proxy.client.get("www.a.test/admin", ALICE).worker == "new", 30, "the page to be served")
    intruders.finish(new)
    first.client.expect({"www.a.test": "new"})
