"""Tests the route options `redirect` and `respond`, with which the proxy answers a request itself."""
import json
import subprocess

from rig import check, etcd, test, wait_until
from rig.cli import doctor
from rig.cli.commands import run
from rig.cli.http_port import http
from rig.proxy.client import Client
from rig.proxy.options import login, option_task, seen, serving, user_line
from rig.proxy.proxy import Proxy
from rig.unit_reload import reload_unit, rewrite

APP = "app.test"
SERVER = '{"m.server": "matrix.example.com:443"}'
CLIENT = '{"m.homeserver":{"base_url":"https://matrix.example.com"}}'
TEXT = "a, b; \"c\" 'd' 100% %41 %[src] $HOME ${PATH} + &status=500& ?x+y | # \\d caf\u00e9 <<"
LINES = "\n\na\n \nb\tc %0A\n" + "Disallow: /\n" * 11
# These are the routes and options that the manuals of Nextcloud and Synapse ask for.
SITES = {
    "cloud": {"cloud.example.com": [],
              "cloud.example.com/.well-known/carddav": ["redirect=301 /remote.php/dav/"],
              "cloud.example.com/.well-known/caldav": ["redirect=/remote.php/dav/", "redirect_status=301"],
              "cloud.example.com/.well-known": ["redirect=301 /index.php/.well-known/*"]},
    "synapse": {"matrix.example.com/_matrix": ["max_body=50M"], "matrix.example.com/_synapse/client": [],
                "example.com/.well-known/matrix/server": [f"respond=200 {SERVER}"],
                "example.com/.well-known/matrix/client": [f"respond=200 application/json {CLIENT}",
                                                          "response_header=Access-Control-Allow-Origin: *"]},
}


def line_of(route, backend, options):
    """Returns an entry of proxy.routes."""
    pairs = [option.replace("'", "''").partition("=") for option in options]
    return " ".join([route, backend, *(f"{name}='{value}'" for name, _, value in pairs)])


def serve(scene, proxies, name, routes, **keywords):
    """Starts a task with `routes`, which maps each route to its options."""
    options = [f"{route} {option}" for route, own in routes.items() for option in own]
    task = option_task(scene, proxies, name, *routes, options=options, backend=name, **keywords)
    for proxy in proxies:
        proxy.wait_serving(task)
    return task


def check_redirects(proxy, wanted):
    """Checks that HAProxy and `shoal explain` both give the status and the location that `wanted` has for each URL."""
    for url, (status, location) in wanted.items():
        answer = proxy.client.get(url)
        check((answer.status, answer.headers["Location"]) == (status, location), f"{url}: {answer} {answer.headers}")
        verdict = json.loads(proxy.command("explain", "-o", "json", f"http://{url}"))
        whole = f"http://{url.partition('/')[0]}{location}" if location.startswith("/") else location
        check((verdict["result"], verdict["status"], verdict["location"]) == ("redirected", status, whole), verdict)


def check_sites(proxy):
    check_redirects(proxy, {
        "cloud.example.com/.well-known/carddav": (301, "/remote.php/dav/"),
        "cloud.example.com/.well-known/caldav/": (301, "/remote.php/dav/"),
        "cloud.example.com/.well-known/webfinger?resource=a%40b":
            (301, "/index.php/.well-known/webfinger?resource=a%40b")})
    check(proxy.client.get("cloud.example.com/.well-known/caldav", method="PROPFIND").status == 301, "PROPFIND")
    server, client = (proxy.client.get(f"example.com/.well-known/matrix/{name}") for name in ("server", "client"))
    check((server.status, server.body, server.headers["Content-Type"]) == (200, SERVER, "application/json"), server)
    check((client.body, client.headers["Access-Control-Allow-Origin"]) == (CLIENT, "*"), f"{client} {client.headers}")
    proxy.client.expect({"cloud.example.com/remote.php/dav/": "cloud", "matrix.example.com/_matrix/a%2Fb": "synapse",
                         "cloud.example.com/.well-known/acme-challenge/token": "cloud",
                         "matrix.example.com/_synapse/admin": 404, "example.com": 404})
    run(proxy, "explain example.com/.well-known/matrix/server", says=["gets 200 from the proxy", "respond=200"])
    check(not proxy.get("/v1/findings")["findings"], proxy.get("/v1/findings"))


@test(seconds=90)
def test_nextcloud_and_synapse_need_no_raw_lines_in_tasks(scene):
    first = Proxy(scene, "first")
    proxies = [first, Proxy(scene, "second", join=[first])]
    tasks = [serve(scene, proxies, name, routes) for name, routes in SITES.items()]
    for proxy in proxies:
        check_sites(proxy)
    check(tasks[1].stop() == 0 and first.stop() == 0, "a stop has failed")
    first.start()
    first.wait_state("example.com/.well-known/matrix/server", "active")
    check(first.client.get("example.com/.well-known/matrix/server").body == SERVER, "a restart loses the answer")


@test(seconds=90)
def test_nextcloud_and_synapse_need_no_raw_lines_in_etcd(scene):
    more = etcd.Cluster(scene).settings(value="json")
    proxy = Proxy(scene, more=more)
    for name, routes in SITES.items():
        options = [f"{route} {option}" for route, own in routes.items() for option in own]
        proxy.wait_serving(option_task(scene, [], name, *routes, options=options, backend=name, more=more))
    check_sites(proxy)


@test(seconds=90)
def test_nextcloud_and_synapse_need_no_raw_lines_in_the_settings(scene):
    lines = [line_of(route, name, own) for name, routes in SITES.items() for route, own in routes.items()]
    proxy = Proxy(scene, more={"proxy": {"routes": lines}})
    for name in SITES:
        serve(scene, [proxy], name, {})
    check_sites(proxy)


@test(seconds=60)
def test_answers_stay_text_and_change_without_a_reload(scene):
    large = "*'=+" * 1000
    routes = {"/text": [f"respond=418 text/x-odd; charset=utf-8 {TEXT}", "response_header=Link: <a>",
                        "response_header=+Link: <b>", "compress=true", "add_slash=true", "max_body=1M"],
              "/lines": ["respond=503 " + LINES.replace("\n", "\\n")], "/large": [f"respond=200 {large}"],
              "/empty": ["respond=204"], "/gone": ["respond=410"], "/top": ["redirect=/*"],
              "/away": ["redirect=307 https://other.test/v2/*"], "/own": ["redirect=/caf\u00e9?a=%20&b#c"]}
    proxy = Proxy(scene, https=True, more={"proxy": {"ca": "local", "domains": ["secure.test"], "routes": [
        *(line_of(APP + path, "none", own) for path, own in routes.items()), "secure.test none respond='200 ok'"]}})
    proxy.wait_state(f"{APP}/text", "active")
    connection = proxy.client.connect(APP)
    for method in ("HEAD", "GET", "POST", "OPTIONS", "HEAD", "GET"):
        answer = proxy.client.get(f"{APP}/text", [("Accept-Encoding", "gzip")], method, connection)
        check((answer.status, answer.body) == (418, "" if method == "HEAD" else TEXT), f"{method}: {answer}")
        check([answer.headers[name] for name in ("Content-Type", "Link", "Content-Length")]
              == ["text/x-odd; charset=utf-8", "<a>, <b>", str(len(TEXT.encode()))], answer.headers)
    for path, status, body in (("/lines", 503, LINES), ("/large", 200, large),
                               ("/empty", 204, ""), ("/gone/x", 410, "")):
        answer = proxy.client.get(APP + path, connection=connection)
        check((answer.status, answer.body, "Content-Type" in answer.headers) == (status, body, bool(body)), answer)
    proxy.log.wait_for(" 410 .*GET /gone/x", 10)
    check_redirects(proxy, {
        f"{APP}/top": (308, "/"), f"{APP}/top/a%2Fb|c/?q=/1+2": (308, "/a%2Fb|c/?q=/1+2"),
        f"{APP}/top//other.test": (308, "/other.test"), f"{APP}/top/\\other.test": (308, "/other.test"),
        f"{APP}/away": (307, "https://other.test/v2"), f"{APP}/away/x?y": (307, "https://other.test/v2/x?y"),
        f"{APP}/own/x?y": (308, "/caf%C3%A9?a=%20&b#c")})

    root = f"{proxy.dir}/ca/root.crt"
    wait_until(lambda: proxy.client.who("secure.test") == 308, 30, "the redirect to HTTPS")
    Client(proxy.https_port, root).wait_certificate("secure.test")
    for flags, size in (([], "2"), (["--head"], "0")):
        said = subprocess.check_output(
            ["curl", "-s", "--http2", "--cacert", root, "--connect-to", f"::127.0.0.1:{proxy.https_port}", *flags, "-o",
             "/dev/null", "-w", "%{http_version} %{http_code} %{size_download}", "https://secure.test/"], text=True)
        check(said == f"2 200 {size}", said)

    serve(scene, [proxy], "web", {"secure.test/web": []})
    pid, new = proxy.haproxy_pid(), "secure.test/new"
    serving(scene, proxy, "next", "secure.test/web", new, backend="web",
            options=[f"{new} respond=200 {TEXT}", f"{new} plain_http=true"])
    check(proxy.client.get(new).body == TEXT and proxy.haproxy_pid() == pid, "the new answer")


@test(seconds=60)
def test_answers_come_after_protection_and_maintenance(scene):
    proxy = Proxy(scene, more={"proxy": {"auth": {"staff": "basic " + user_line("alice", "secret")}, "routes": [
        f"{APP}/pinned web redirect=/settings"]}})
    task = serve(scene, [proxy], "web", {
        APP: ["auth=staff"], f"{APP}/text": ["respond=200 secret"], f"{APP}/old": ["redirect=/new"],
        f"{APP}/open": ["respond=200 open", "auth=off"], f"{APP}/inner": ["respond=200 x", "allow=192.0.2.0/24"],
        f"{APP}/pinned": ["respond=200 task"]})
    alice = login("alice", "secret")
    proxy.client.expect({f"{APP}/text": 401, f"{APP}/old": 401, f"{APP}/inner": 403, f"{APP}/pinned": 401})
    check([proxy.client.get(APP + path, alice).status for path in ("/text", "/old", "/inner", "/pinned")]
          == [200, 308, 403, 308], "the answers after a login")
    check(proxy.client.get(f"{APP}/open").body == "open" and not task.requests(), f"{task.requests()}")
    shown = [option for row in proxy.get("/v1/routes")["routes"] for option in row.get("options", [])]
    public = http(proxy.metrics_port, "/v1/routes")[2]
    check("respond=200 secret" in shown and "200 secret" not in public and "200 open" in public, public)
    proxy.command("maint", "--backend", "web")
    proxy.client.expect({f"{APP}/open": 503})
    run(proxy, f"explain {APP}/open", says=["gets 503", "maintenance"])


@test(seconds=60)
def test_doctor_reports_a_loop_of_two_services_and_a_placeholder(scene):
    proxy = Proxy(scene)
    serve(scene, [proxy], "one", {f"{APP}/a": ["redirect=/b"]})
    task = serve(scene, [proxy], "two", {f"{APP}/b": ["redirect=/a"], APP: ["request_header=X-Ip: {remote_host}"]})
    task.log.wait_for("remote_host.*X-Real-IP", 10)
    doctor.wait_for(proxy, "redirects in a loop")
    doctor.wait_for(proxy, "{remote_host}")


@test(seconds=90)
def test_a_reload_changes_answers_and_what_a_line_in_the_settings_strips(scene):
    proxy = Proxy(scene, more={"proxy": {"routes": [f"{APP}/api web response_header='X-A: 1'"]}})
    task = serve(scene, [proxy], "web", {f"{APP}/api": [], f"{APP}/static": [], f"{APP}/x": ["respond=200 one"]})

    def reload_with(*options, code=0, says=()):
        rewrite(task, {"task": {"route_option": [f"{APP}{option}" for option in options]}})
        reload_unit(task, code, says)

    def paths():
        return [seen(proxy.client, APP + path)["target"] for path in ("/api/a", "/static/a")]
    reload_with("/x respond=200 two", "/api strip_prefix=true")
    check(proxy.client.get(f"{APP}/x").body == "two" and paths() == ["/a", "/static/a"], paths())
    reload_with("/x redirect=/x/y", code=1, says=["redirects in a loop"])
    check(proxy.client.get(f"{APP}/x").body == "two", "a refused reload has changed the answer")
    reload_with("/x redirect=/static", "/static strip_prefix=true")
    check(proxy.client.who(f"{APP}/x") == 308 and paths() == ["/api/a", "/a"], paths())
    reload_with("/x timeout=1m")
    check(proxy.client.who(f"{APP}/x") == "web" and paths() == ["/api/a", "/static/a"], paths())
