"""Tests the route option rate_limit, and that stick tables survive a reload."""
import pathlib
import time

from rig import check, test, wait_until
from rig.proxy.client import Client
from rig.proxy.options import QUICK_HASH, login, serving
from rig.proxy.proxy import Proxy

APP = "app.test"
OWN_TABLE = "backend seen\n    stick-table type ip size 10 expire 1h store http_req_cnt"


def statuses(client, url, count, headers=()):
    return [client.get(url, headers).status for _ in range(count)]


@test()
def test_rate_limit_counts_each_client_before_auth_and_in_every_spelling(scene):
    proxy = Proxy(scene, more={"proxy": {"auth": {"staff": f"basic alice:{QUICK_HASH}"},
                                         "routes": [f"{APP}/login/otp {APP} timeout=1m"]}})
    task = serving(scene, proxy, "web", APP, f"{APP}/login", f"{APP}/keys", options=[
        f"{APP}/login rate_limit=3/m", f"{APP}/keys rate_limit=2/m", f"{APP}/keys auth=staff"])
    serving(scene, proxy, "other", "other.test", options=["rate_limit=3/m"])
    check(statuses(proxy.client, f"{APP}/login", 4) == [200, 200, 200, 429], "the limit is not three")
    refusal = proxy.client.get(f"{APP}/login/otp", [("X-Forwarded-For", "192.0.2.1")])
    check((refusal.status, refusal.headers["Retry-After"]) == (429, "60"), f"a narrower route answers {refusal}")
    proxy.client.expect({f"{APP}{path}": 400 for path in ("/%6cogin", "//login", "/LOGIN", "/x/../login")})
    check(len(task.requests()) == 3, "a refused request has reached the worker")
    check(statuses(proxy.client, APP, 5) == [200] * 5, "the route without a limit has one")
    proxy.client.expect({"other.test": "other"})
    Client(proxy.http_port, source="127.0.0.2").expect({f"{APP}/login": "web"})
    check(statuses(proxy.client, f"{APP}/keys", 3, login("alice", "wrong")) == [401, 401, 429], "guesses are free")


@test()
def test_rate_limit_lets_an_insistent_client_in_again_and_uses_the_error_page(scene):
    pages = pathlib.Path(scene.path("pages"))
    pages.mkdir()
    (pages / "429.html").write_text("<p>100% too many</p>", encoding="ascii")
    proxy = Proxy(scene, more={"proxy": {"error_pages": str(pages)}})
    serving(scene, proxy, "web", APP, options=["rate_limit=2/s"])
    answers, began = [], time.monotonic()
    while time.monotonic() < began + 4:
        answers.append(proxy.client.get(APP))
        time.sleep(0.05)
    admitted = sum(answer.status == 200 for answer in answers)
    check(5 <= admitted <= 2 * (time.monotonic() - began) + 3, f"{admitted} of {len(answers)} are admitted in 4 s")
    refusals = {(one.status, one.headers["Retry-After"], one.body) for one in answers if one.status != 200}
    check(refusals == {(429, "1", "<p>100% too many</p>")}, refusals)


@test()
def test_rate_limit_counts_the_clients_of_a_balancer_and_ipv6_by_its_network(scene):
    proxy = Proxy(scene, more={"proxy": {"trusted": ["127.0.0.1"]}})
    serving(scene, proxy, "web", APP, options=["rate_limit=1/m"])
    for client, status in (("192.0.2.1", 200), ("192.0.2.2", 200), ("::ffff:192.0.2.1", 429),
                           ("10.0.0.1, 192.0.2.2", 429), ("2001:db8::1", 200), ("[2001:db8::f:2]:50123", 429),
                           ("2001:db8:0:1::1", 200), ("unknown", 200), ("", 429)):
        check(statuses(proxy.client, APP, 1, [("X-Forwarded-For", client)]) == [status], f"{client} gets no {status}")


def check_counts_survive(scene, status_afterwards, **lines):
    proxy = Proxy(scene, more={"proxy": {"lines": {
        "frontend": "http-request track-sc0 src table seen if { path /counted }", "sections": OWN_TABLE, **lines}}})
    serving(scene, proxy, "web", APP, options=["rate_limit=2/m"])
    # HAProxy passes its tables on only after it has stopped waiting for those of an earlier process.
    wait_until(lambda: int(proxy.tell("show info").partition("Uptime_sec: ")[2].split()[0]) > 11, 30, "12 s of uptime",
               every=1)
    check(statuses(proxy.client, f"{APP}/counted", 3) == [200, 200, 429], "the limit is not two")
    for number in range(2):
        before = proxy.haproxy_pid()
        serving(scene, proxy, f"other-{number}", f"other-{number}.test")
        check(proxy.haproxy_pid() != before, "HAProxy was not reloaded")
        wait_until(lambda: "http_req_cnt=3" in proxy.tell("show table seen"), 5, "the count in the user's table")
        check(proxy.client.get(APP).status == status_afterwards, f"a reload leaves no {status_afterwards}")


@test(seconds=120)
def test_rate_limit_and_the_users_stick_tables_survive_reloads(scene):
    check_counts_survive(scene, 429)


@test(seconds=120)
def test_rate_limit_spares_the_users_own_peers(scene):
    own_peers = f"peers mine\n    bind unix@{scene.path('peer.sock')}\n    server here\n"
    check_counts_survive(scene, 200, sections=f"{own_peers}{OWN_TABLE} peers mine", **{"global": "localpeer here"})


@test()
def test_rate_limit_closes_its_route_if_no_stick_counter_is_free(scene):
    tracking = "\n".join(f"http-request track-sc{number} src table seen" for number in range(3))
    proxy = Proxy(scene, more={"proxy": {"lines": {"frontend": tracking, "sections": OWN_TABLE}}})
    serving(scene, proxy, "web", APP, "free.test", options=[f"{APP} rate_limit=9/s"])
    proxy.client.expect({APP: 503, "free.test": "web"})
