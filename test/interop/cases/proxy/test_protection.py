"""Tests the route options `auth` and `allow`, and that no request gets past them in any state of the proxy."""
import concurrent.futures
import os
import signal

from rig import check, free_port, hold_true, test, wait_until
from rig.cli import doctor
from rig.proxy.client import Client
from rig.proxy.intruders import Intruders
from rig.proxy.options import QUICK_HASH, SLOW_HASH, login, option_task, raw_status, seen, serving, user_line
from rig.proxy.proxy import Proxy

APP = "app.test"
ALICE = login("alice", "p\u00e4ss: word")
GOOD = [("Cookie", "session=good")]


def with_staff(scene, name="proxy", join=(), **more):
    auth = {"staff": "basic " + user_line("alice", "p\u00e4ss: word")}
    return Proxy(scene, name, join, more={"proxy": more, "proxy.auth": auth})


def wait_served(proxy, url, worker):
    def is_served():
        try:
            return proxy.client.get(url, ALICE).worker == worker
        except OSError:
            return False
    wait_until(is_served, 30, f"{worker} to serve {url}")


@test()
def test_basic_auth_reads_a_file_and_follows_its_changes(scene):
    users = scene.path("staff.htpasswd")
    # The last hash is in the format that `htpasswd` uses by default.
    lines = ["\ufeff# staff", user_line("alice", "one"), f"bob:{QUICK_HASH}",
             "carol:$apr1$x0bCsvH1$0C0dEWPXhJ0oZbCgP9Rgn."]
    with open(users, "w", encoding="utf-8", newline="") as f:
        f.write("\r\n".join(lines))
    proxy = Proxy(scene, more={"proxy.auth": {"staff": f"basic {users}", "other": "basic " + user_line("dave", "two")}})
    serving(scene, proxy, "web", APP, "other.test", options=["auth=staff", "other.test auth=other"])

    def status(name, password, host=APP):
        return proxy.client.get(host, login(name, password)).status
    check(proxy.client.get(APP).headers["WWW-Authenticate"] == 'Basic realm="staff"', "the challenge")
    for _ in range(2):  # The second round meets the logins that HAProxy has remembered.
        statuses = [status("alice", "one"), status("bob", "secret"), status("dave", "two", "other.test"),
                    status("alice", "two"), status("alice", ""), status("dave", "two"), status("bob", "one"),
                    status("alice", "one", "other.test"), status("carol", "x"), status("", "")]
        check(statuses == [200] * 3 + [401] * 7, statuses)
    doctor.wait_for(proxy, "line 4 has a password of carol.*htpasswd -B")
    proxy.log.wait_for("line 4 has a password of carol", 20)
    with open(users, "w", encoding="utf-8") as f:
        f.write(lines[2])
    proxy.change({"proxy.lines": {"frontend": "no-such-keyword"}})
    wait_until(lambda: status("alice", "one") == 401, 20, "the removed user to be refused")
    check(status("bob", "secret") == 200, "the remaining user")
    os.remove(users)
    proxy.signal(signal.SIGHUP)
    wait_until(lambda: status("bob", "secret") == 503, 20, "the route to close without its file")
    check(status("dave", "two", "other.test") == 200, "another name is closed too")


@test()
def test_guessing_passwords_does_not_lock_out_those_who_have_logged_in(scene):
    proxy = Proxy(scene, more={"proxy.lines": {"global": "nbthread 1"},
                               "proxy.auth": {"staff": f"basic bob:{SLOW_HASH}"}})
    serving(scene, proxy, "web", APP, options=["auth=staff"])
    check(proxy.client.get(APP, login("bob", "secret")).status == 200, "the first login")
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        guesses = [pool.submit(proxy.client.get, APP, login("bob", str(n))) for n in range(100)]
        known = {proxy.client.get(APP, login("bob", "secret")).status for _ in range(50)}
    check({guess.result().status for guess in guesses} == {401, 429} and known == {200}, known)


@test()
def test_allow_knows_the_client_also_behind_trusted_balancers(scene):
    ranges = "allow=198.51.100.64/26,192.0.2.1,2001:db8:8000::/33"
    direct = Proxy(scene, "direct")
    serving(scene, direct, "web", APP, "local.test", "v6.test",
            options=[ranges, "local.test allow=127.0.0.0/9", "v6.test allow=::/0"])
    forged = [("X-Forwarded-For", "192.0.2.1"), ("X-Real-IP", "192.0.2.1")]
    statuses = [direct.client.get(host, forged).status for host in (APP, "local.test", "v6.test")]
    check(statuses == [403, 200, 403], f"without a balancer, the routes answer {statuses}")

    behind = Proxy(scene, "behind", more={"proxy": {"trusted": ["127.0.0.1", "10.0.0.0/8"]}})
    serving(scene, behind, "web-2", APP, options=[ranges])
    admitted = ["198.51.100.64", "198.51.100.127", "192.0.2.1", "2001:db8:ffff::1", "::ffff:192.0.2.1",
                "192.0.2.1:4711", "[2001:db8:8000::1]:4711", "8.8.8.8, 192.0.2.1", "192.0.2.1, 10.1.1.1, 10.2.2.2",
                "192.0.2.1, ::ffff:10.255.255.255"]
    refused = ["198.51.100.63", "198.51.100.128", "192.0.2.17", "2001:db8:7fff::1", "c000:201::", "10.1.1.1", "",
               "192.0.2.1, 8.8.8.8", "192.0.2.1, unknown", "192.0.2.1, 8.8.8.8, 10.1.1.1", "192.0.2.1,",
               "192.0.2.1, 2002:a00:1::5", "192.0.2.1, ::10.0.0.1", "192.0.2.1, 11.0.0.0"]
    for chain in admitted + refused:
        status = behind.client.get(APP, [("X-Forwarded-For", chain), ("X-Real-IP", "192.0.2.1")]).status
        check(status == (200 if chain in admitted else 403), f"{chain!r} gets {status}")
    check(behind.client.get(APP, [("X-Forwarded-For", "192.0.2.1"), ("X-Forwarded-For", "8.8.8.8")]).status == 403,
          "a forged header before the balancer's")


@test()
def test_no_spelling_of_a_path_gets_around_its_protection(scene):
    proxy = with_staff(scene)
    closed = serving(scene, proxy, "closed", "closed.test", "closed.test/public",
                     options=["closed.test auth=staff", "closed.test/public auth=off"])
    task = serving(scene, proxy, "web", APP, f"{APP}/admin", f"{APP}/admin/open",
                   "odd.test", "odd.test/Caf%C3%A9", "odd.test/one[exact]", "*.wild.test/admin",
                   "a.wild.test/x", "*/up",
                   options=[f"{route} auth=staff" for route in (f"{APP}/admin", "odd.test/Caf%C3%A9",
                                                                "odd.test/one[exact]", "*.wild.test/admin")]
                   + [f"{APP}/admin/open auth=off"])
    serving(scene, proxy, "default")
    spellings = ["/admin", "/admin/x", "//admin", "/%61dmin", "/%2561dmin", "/%2525252561dmin", "/x/../admin",
                 "/./admin", "/x/%2e%2e/admin", "/x/.%2E%2fadmin", "/x%2f..%2fadmin", "/ADMIN", "/admin%2fx",
                 "/%2fadmin", "/\\admin", "/admin\\x", "/admin;x", "/;x/admin", "/x/..;/admin", "/admin.", "/admin%20",
                 "/admin%00", "/admin%3fx", "/admin%09", "/admin/open/../x", "/admin/open/%2e%2e/x", "/%61dmin/OPEN",
                 "/x%3f/../admin", "admin", "x/../admin", f"http://{APP}//admin", f"http://{APP}/admin", "*/../admin"]
    cases = [(APP, path) for path in spellings] + [
        ("APP.test.:80", "//admin"), ("closed.test", "/public/../x"), ("odd.test", "/caf%c3%a9"), ("odd.test", "/one/"),
        ("a.wild.test", "/x/../admin"), ("a.wild.test", "//admin"), ("b.wild.test", "//admin"),
        ("elsewhere.test", "/up/../admin"), ("closed.test:80?", "ws://closed.test:80?/public")]
    for host, path in cases:
        status = raw_status(proxy.client, f"GET {path} HTTP/1.1\r\nHost: {host}\r\n\r\n")
        check(status in (400, 401), f"{host} {path} gets {status}")
    received = task.requests() + closed.requests()
    check(not received, f"the workers have received {received}")
    for url in (f"{APP}/", f"{APP}/Admins", f"{APP}/x/admin", f"{APP}//x", f"{APP}/a%2Fb?p=/../admin", f"{APP}/a..b/.x",
                f"{APP}/admin/open/A%20b", "closed.test/public/X", "odd.test/one/more", "elsewhere.test/x/../y"):
        check(seen(proxy.client, url)["target"] == "/" + url.partition("/")[2], f"{url} is changed")
    check(seen(proxy.client, f"{APP}/admin//A%2Fb", ALICE)["target"] == "/admin//A%2Fb", "a path with the password")


@test(seconds=120)
def test_a_protection_covers_every_route_that_reaches_its_task(scene):
    own = "backend own\n    http-request return status 200 content-type text/plain string ok"
    proxy = Proxy(scene, more={
        "proxy": {"routes": ["fixed.test web", "open.test web auth=off", "own.test own auth=staff"]},
        "proxy.lines": {"sections": own}, "proxy.auth": {"staff": "basic " + user_line("alice", "p\u00e4ss: word")}})
    old = serving(scene, proxy, "old", "former.test", APP, backend="web")
    new = serving(scene, proxy, "new", APP, backend="web", options=["auth=staff"])
    serving(scene, proxy, "canary", APP, options=["match_header=X-Canary: 1"])
    wanted = {"former.test": 401, "fixed.test": 401, APP: 401, "own.test": 401}
    proxy.client.expect(wanted)
    check(proxy.client.get(APP, [("X-Canary", "1")]).status == 401, "a header avoids the password")
    check(proxy.client.get("open.test").status == proxy.client.get("own.test", ALICE).status == 200, "the settings")
    check(old.stop() == 0 and new.stop() == 0, "the tasks' exit codes")
    proxy.client.expect(wanted)
    serving(scene, proxy, "open", APP, backend="web")
    wait_until(lambda: proxy.client.who(APP) == proxy.client.who("fixed.test") == "open", 20, "the protection to end")


@test()
def test_the_protection_of_a_path_covers_leftover_routes_below_it(scene):
    proxy = with_staff(scene)
    old = serving(scene, proxy, "old", APP, f"{APP}/admin/api", "alias.test")
    serving(scene, proxy, "new", APP, f"{APP}/admin", options=[f"{APP}/admin auth=staff"])
    check(old.stop() == 0, "the task's exit code")
    proxy.client.expect({APP: "new", f"{APP}/admin": 401, f"{APP}/admin/api/users": 401, "alias.test": "new",
                         "alias.test/admin": 401})


@test()
def test_a_protected_part_of_an_application_under_a_path_keeps_its_own_path(scene):
    proxy = with_staff(scene)
    serving(scene, proxy, "tool", f"{APP}/tool", f"{APP}/tool/admin", strip_prefix=True,
            options=[f"{APP}/tool/admin auth=staff", "add_slash=true", "redirect_from=www.app.test"])
    proxy.client.expect({f"{APP}/tool/admin": 401, f"{APP}/tool": 308, "www.app.test/tool/admin": 308})
    for path in ("/admin", "/admin/users"):
        arrived = seen(proxy.client, f"{APP}/tool{path}", ALICE)
        check((arrived["target"], arrived["headers"]["x-forwarded-prefix"]) == (path, ["/tool"]), arrived)
    check(len(proxy.routes()) == 3, f"the routes are {list(proxy.routes())}")


@test(seconds=120)
def test_the_stricter_task_wins_during_a_deployment(scene):
    first = with_staff(scene, "first", trusted=["127.0.0.2"])
    proxies = [first, with_staff(scene, "second", [first], trusted=["127.0.0.2"])]

    def deployed(name, *options):
        task = option_task(scene, proxies, name, APP, options=options)
        for proxy in proxies:
            proxy.wait_serving(task)
        return task

    def statuses():
        balancers = [Client(proxy.http_port, source="127.0.0.2") for proxy in proxies]
        return {tuple(balancer.get(APP, [("X-Forwarded-For", address), *ALICE]).status
                      for address in ("192.0.2.1", "192.0.2.129", "198.51.100.1")) for balancer in balancers}
    v1 = deployed("v1")
    intruders = Intruders([proxy.client for proxy in proxies], APP)
    v2 = deployed("v2", "auth=staff", "allow=192.0.2.0/24,127.0.0.1")
    check(statuses() == {(200, 200, 403)} and first.client.who(APP) == 401, statuses())
    v3 = deployed("v3", "auth=staff", "allow=192.0.2.128/25,198.51.100.1,127.0.0.1")
    check(statuses() == {(403, 200, 403)}, statuses())
    check(v1.stop() == 0 and v2.stop() == 0, "the tasks' exit codes")
    wait_until(lambda: statuses() == {(403, 200, 200)}, 30, "the ranges of the last task")
    deployed("v4")
    hold_true(lambda: first.client.who(APP) == 401, 1, "the password stays while its task runs")
    intruders.finish(v2, v3)
    check(v3.stop() == 0, "the task's exit code")
    wait_until(lambda: {proxy.client.who(APP) for proxy in proxies} == {"v4"}, 30, "the protection to end")


@test(seconds=120)
def test_a_protected_task_that_returns_gets_its_protection_back_first(scene):
    proxy = with_staff(scene)
    serving(scene, proxy, "open", APP)
    task = serving(scene, proxy, "closed", APP, options=["auth=staff"])
    task.signal(signal.SIGSTOP)
    # The worker would outlive its frozen task, and keep its server in rotation.
    proxy.tell(f"set server {APP}/shoal-closed state maint")
    wait_until(lambda: proxy.client.who(APP) == "open", 60, "the protection to end with its task")
    proxy.tell(f"set server {APP}/shoal-closed state ready")
    intruders = Intruders([proxy.client], APP)
    task.signal(signal.SIGCONT)
    wait_served(proxy, APP, "closed")
    intruders.finish(task)


@test(seconds=120)
def test_requests_that_wait_for_a_task_do_not_reach_a_protected_one(scene):
    proxy = with_staff(scene)
    check(serving(scene, proxy, "old", APP).stop() == 0, "the task's exit code")
    intruders = Intruders([proxy.client], APP, "new.test")
    tasks = [serving(scene, proxy, name, host, options=["auth=staff"])
             for name, host in (("a", APP), ("b", "new.test"))]
    intruders.finish(*tasks)


@test(seconds=180)
def test_protection_lasts_through_reloads_restarts_and_a_lost_map(scene):
    proxy = with_staff(scene, routes=["fixed.test web"])
    task = serving(scene, proxy, "web", APP, backend="web", options=["auth=staff"])
    wait_until(lambda: os.path.exists(f"{proxy.dir}/pool.json"), 20, "the state file")
    intruders = Intruders([proxy.client], APP, "fixed.test")
    serving(scene, proxy, "other", "other.test")

    def check_serves():
        for url in (APP, "fixed.test"):
            wait_served(proxy, url, "web")
        proxy.wait_serving(task)

    # The task is frozen, so that it cannot tell the new sidecar of its protection. Its worker keeps running.
    task.signal(signal.SIGSTOP)
    sidecar = proxy.sidecar_pid
    os.kill(sidecar, signal.SIGKILL)
    wait_until(lambda: proxy.sidecar_pid not in (None, sidecar) and proxy.owners(), 30, "the next sidecar")
    check(proxy.client.who("fixed.test") == 401, "the protection of a route from the settings is forgotten")
    task.signal(signal.SIGCONT)
    check_serves()
    for loses_map in (False, True):
        proxy.kill()
        if loses_map:
            os.remove(f"{proxy.dir}/routes.map")
        proxy.start()
        check_serves()
    intruders.finish(task)


@test(seconds=120)
def test_a_protected_route_loses_no_request_when_the_sidecar_restarts(scene):
    proxy = with_staff(scene)
    task = serving(scene, proxy, "web", APP, options=["auth=staff"])
    wait_until(lambda: os.path.exists(f"{proxy.dir}/pool.json"), 20, "the state file")
    os.kill(proxy.sidecar_pid, signal.SIGKILL)
    hold_true(lambda: proxy.client.get(APP, ALICE).worker == "web", 4, "the task serves", every=0.005)
    proxy.wait_serving(task)


@test()
def test_an_unknown_name_closes_the_route_until_it_is_defined(scene):
    proxy = Proxy(scene)
    serving(scene, proxy, "root", APP)
    task = option_task(scene, proxy, "admin", f"{APP}/admin", options=["auth=staff"])
    proxy.wait_refused(task, "auth=staff", "proxy.auth", "503")
    wait_until(lambda: proxy.client.who(f"{APP}/admin") == 503, 20, "the route to be closed")
    check(proxy.client.get(f"{APP}/admin", ALICE).status == 503 and not task.requests(), "the route is served")
    proxy.change({"proxy.auth": {"staff": "basic " + user_line("alice", "p\u00e4ss: word")}})
    proxy.wait_serving(task)
    wait_served(proxy, f"{APP}/admin", "admin")


@test()
def test_a_task_whose_protected_route_is_refused_serves_no_wider_one(scene):
    proxy = with_staff(scene)
    serving(scene, proxy, "owner", f"{APP}/admin")
    task = option_task(scene, proxy, "web", APP, f"{APP}/admin", options=[f"{APP}/admin auth=staff"])
    proxy.wait_refused(task, "belongs to the backend")
    check(proxy.client.who(f"{APP}//admin") in (404, 503) and not task.requests(), "the task gets requests")


@test()
def test_forward_auth_relays_refusals_and_copies_only_the_servers_headers(scene):
    port = free_port()
    proxy = Proxy(scene, more={"proxy.auth": {
        "sso": "forward backend://sso/check?x=1 headers=X-User,X-Token,X-Groups sign_in=/start?rd=",
        "api": f"forward http://localhost:{port}/check"}})
    server = serving(scene, proxy, "sso", backend="sso", listen=f"127.0.0.1:{port}")
    task = serving(scene, proxy, "web", APP, "api.test", options=["auth=sso", "api.test auth=api"])
    answer = proxy.client.get(f"{APP}/a?b=c&d", [("X-Forwarded-Uri", "/public"), ("X-User", "root")], method="POST")
    check((answer.status, answer.headers["Location"])
          == (302, "/start?rd=http%3A%2F%2Fapp.test%2Fa%3Fb%3Dc%26d"), answer)
    asked = server.requests()[-1]
    names = ("x-forwarded-uri", "x-forwarded-method", "x-forwarded-host", "x-forwarded-for", "x-user", "shoal-auth")
    check([asked["target"], *map(asked["headers"].get, names)]
          == ["/check?x=1", ["/a?b=c&d"], ["POST"], [APP], ["127.0.0.1"], None, None], asked)
    for cookie, wanted in (("", (401, "who are you?")), ("session=banned", (403, "you are banned"))):
        answer = proxy.client.get("api.test", [("Cookie", cookie)])
        check((answer.status, answer.body) == wanted, answer)
    check(proxy.client.get(APP, [("Cookie", "session=crash")]).status == 503 and not task.requests(), "a failed server")

    headers = seen(proxy.client, APP, [*GOOD, ("X-User", "root"), ("X_Groups", "wheel")])["headers"]
    check(headers["x-user"] == ["alice"] and not [name for name in headers if "groups" in name], headers)
    connection = proxy.client.connect(APP)
    connection.request("POST", "/", b"x" * 300_000, {"Host": APP, **dict(GOOD)})
    answer = connection.getresponse()
    check(answer.status == 200 and answer.getheader("Set-Cookie") == "session=good; Path=/", "a large upload")
    check(task.requests()[-1]["headers"]["x-token"] == ["t" * 6000], "a large token with a large upload")
    before = len(task.requests())
    check(server.stop() == 0, "the server's exit code")
    check(proxy.client.get("api.test", GOOD).status == 503 and len(task.requests()) == before, "a stopped server")
