"""Tests the route option cors."""
import json

from rig import check, own_network, test, wait_until
from rig.cli.browser import Browser
from rig.proxy.options import QUICK_HASH, login, serving
from rig.proxy.proxy import Proxy

API, PAGE = "api.site.test", "https://app.site.test"
AUTH = {"staff": f"basic alice:{QUICK_HASH}"}
LOGIN = login("alice", "secret")
PREFLIGHT = [("Access-Control-Request-Method", "PUT"), ("Access-Control-Request-Headers", "authorization,x-a")]


def marks(answer):
    """Returns the status, and the values of the headers that allow an origin and its credentials."""
    return (answer.status, *(value for name in ("Origin", "Credentials")
                             for value in answer.headers.get_all(f"Access-Control-Allow-{name}", [])))


@test()
def test_cors_answers_and_marks_for_the_listed_origins_only(scene):
    proxy = Proxy(scene, more={"proxy": {"auth": AUTH, "routes": [
        f"down.test down cors={PAGE}", f"fixed.test down cors=*,{PAGE} respond='200 a'"]}})
    task = serving(scene, proxy, "web", API, "plain.test", options=[
        f"{API} cors={PAGE},http://[::1]:3000,https://z.test", f"{API} auth=staff", f"{API} compress=true",
        "plain.test auth=off"])

    def ask(url, origin, headers=(), method="GET"):
        return proxy.client.get(url, [("Origin", origin), *headers], method)
    for origin in (PAGE, "http://[::1]:3000", "https://z.test"):
        answer = ask(API, origin, PREFLIGHT, "OPTIONS")
        check(marks(answer) == (204, origin, "true"), f"{origin}: {answer.headers}")
        check([answer.headers[f"Access-Control-Allow-{name}"] for name in ("Methods", "Headers")]
              == ["PUT", "authorization,x-a"], answer.headers)
    check(marks(ask(API, PAGE, method="OPTIONS")) == marks(ask(API, PAGE, PREFLIGHT)) == (401, PAGE, "true"),
          "a request that is no preflight needs no password")
    check(not task.requests(), "a request without a password has reached the worker")
    for origin in (f"{PAGE}.evil.test", PAGE[:-1], PAGE[1:], f"{PAGE}:8443", f"{PAGE}/", "http://app.site.test", "null",
                   "*", "", f"{PAGE},https://z.test", f"x|{PAGE}", "x|x", "https://appxsite.test"):
        check(marks(ask(API, origin, PREFLIGHT, "OPTIONS")) == (401,), f"the preflight of {origin} is answered")
        answer = ask(f"{API}/?open=1", origin, LOGIN)
        check(marks(answer) == (200,) and answer.headers["Vary"] == "Origin", f"{origin}: {answer.headers}")
    check(marks(ask(f"{API}/?open=1", PAGE, [*LOGIN, ("Accept-Encoding", "gzip")])) == (200, PAGE, "true"), "a 200")
    check(marks(ask("down.test", PAGE)) == (503, PAGE, "true"), "the proxy's own 503")
    check([marks(ask("fixed.test", origin)) for origin in (PAGE, "https://any.test", "*")]
          == [(200, PAGE, "true"), (200, "*"), (200, "*")], "* comes with credentials")
    check(marks(ask("plain.test/?open=1", PAGE)) == (200, "*", "true"), "a route without the option is changed")


@test(seconds=180)
def test_cors_lets_chromium_call_an_api_behind_a_password(scene):
    own_network()
    proxy = Proxy(scene, more={"proxy": {"auth": AUTH, "routes": ["*.site.test pages respond='200 a page'"]}})
    app, other, api = (f"http://{name}.site.test:{proxy.http_port}" for name in ("app", "other", "api"))
    task = serving(scene, proxy, "web", API, options=[f"cors={app}", "auth=staff", "rate_limit=3/m"])
    browser = Browser(scene, "site.test")

    def put_from(page, headers, credentials):
        browser.open(page)
        wait_until(lambda: browser.look("location.origin") == page, 30, f"the page {page}")
        request = {"method": "PUT", "body": "{}", "credentials": credentials, "headers": dict(headers)}
        return browser.look(f"fetch('{api}', {json.dumps(request)}).then(answer => answer.status, () => 'blocked')")
    found = [put_from(app, LOGIN, "include"), put_from(app, [], "omit"), put_from(other, LOGIN, "include"),
             put_from(app, LOGIN, "omit")]
    check(found == [200, 401, "blocked", 429] and len(task.requests()) == 1, f"the pages get {found}")
