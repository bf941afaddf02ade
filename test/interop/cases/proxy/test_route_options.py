"""Tests what each route option does to requests and responses. test_protection.py has `auth` and `allow`."""
import base64
import gzip
import json
import os
import select
import subprocess

from rig import KEY, check, test, wait_until
from rig.cli import doctor
from rig.cli.commands import said
from rig.proxy.client import Client, RoutedLoad, Websocket
from rig.proxy.options import option_task, raw_status, seen, serving
from rig.proxy.proxy import Proxy, serving_task

APP = "app.test"
GZIP = [("Accept-Encoding", "gzip")]


def local_https(scene):
    """Returns a proxy with its own authority, and a client that trusts it."""
    proxy = Proxy(scene, https=True, more={"proxy": {"ca": "local", "domains": ["test"]}})
    root = f"{proxy.dir}/ca/root.crt"
    wait_until(lambda: os.path.exists(root), 20, "the local authority's root")
    return proxy, Client(proxy.https_port, root)


def redirect(client, url, headers=()):
    answer = client.get(url, headers)
    return answer.status, answer.headers["Location"]


def bytes_of(client, url, headers):
    """Returns the Content-Encoding and the undecoded body of a response."""
    connection = client.connect(APP)
    connection.request("GET", url.removeprefix(APP), headers={"Host": APP, **dict(headers)})
    answer = connection.getresponse()
    return answer.getheader("Content-Encoding"), answer.read()


def upload(proxy, path, size, *flags):
    """Posts `size` bytes with curl, and returns the status."""
    command = ["curl", "-sk", "-o", os.devnull, "-w", "%{http_code}", "--max-time", "20", "-H", "Expect:", "--resolve",
               f"{APP}:{proxy.https_port}:127.0.0.1", *flags, f"https://{APP}:{proxy.https_port}{path}"]
    return int(subprocess.run(command, input=b"x" * size, capture_output=True, check=False).stdout)


@test()
def test_redirect_from_gets_a_certificate_and_keeps_path_query_and_port(scene):
    proxy, secure = local_https(scene)
    serving(scene, proxy, "web", APP, options=["redirect_from=www.app.test,old.test"])
    serving(scene, proxy, "api", "api.test/v1", strip_prefix=True,
            options=["redirect_from=old-api.test", "redirect_status=301", "add_slash=true"])
    for host in (APP, "www.app.test", "old.test", "api.test", "old-api.test"):
        secure.wait_certificate(host)
    check(redirect(secure, "www.app.test/a%2fb?q=1&r") == (308, f"https://{APP}/a%2fb?q=1&r"), "the redirect")
    check(redirect(secure, "old.test//evil.test") == (308, f"https://{APP}//evil.test"), "a path that is like a host")
    with_port = secure.get("old.test:8443/x", connection=secure.connect("old.test"))
    check(with_port.headers["Location"] == f"https://{APP}:8443/x", f"the port is lost: {with_port}")
    check(redirect(secure, "old-api.test/v1/x") == (301, "https://api.test/v1/x"), "redirect_status")
    secure.expect({"old-api.test/other": 404, APP: "web"})
    check(redirect(secure, "api.test/v1?q=/a") == (308, "/v1/?q=/a"), "add_slash")
    check([seen(secure, f"api.test{path}")["target"] for path in ("/v1/", "/v1/v1")] == ["/", "/v1"], "add_slash")
    proxy.wait_refused(option_task(scene, proxy, "other", "old.test"), "old.test", "belongs to the backend")


@test()
def test_plain_http_serves_one_route_of_a_host_that_has_a_certificate(scene):
    proxy, secure = local_https(scene)
    serving(scene, proxy, "web", APP, f"{APP}/crl", f"{APP}/crl/private", options=[f"{APP}/crl plain_http=true"])
    secure.wait_certificate(APP)
    wait_until(lambda: proxy.client.who(APP) == 308, 20, "the redirect to HTTPS")
    proxy.client.expect({f"{APP}/crl": "web", f"{APP}/crl/x": "web", f"{APP}/crlx": 308, f"{APP}/crl/private": 308})
    secure.expect({f"{APP}/crl": "web"})


@test()
def test_headers_are_set_added_and_removed_and_stay_text(scene):
    text = "%[src] $HOME ${PATH} \"a\" 'b' \\r\\n; a,b &auth=x | # caf\u00e9 <<"
    proxy = Proxy(scene, more={"proxy": {"routes": [f"{APP}/fixed {APP} response_header='X-Both: the settings, too'"]}})
    serving(scene, proxy, "web", APP, f"{APP}/fixed", options=[
        f"request_header=X-Text: {text}", "request_header=X-Remote-User:", "request_header=+X-List: ours",
        "request_header=Host: inner.test", "response_header=X-Powered-By:", "response_header=X-Both: %[src] 100%"])
    headers = seen(proxy.client, APP, [("X-Text", "forged"), ("X-Remote-User", "root"), ("x_remote-user", "root"),
                                       ("X-List", "theirs")])["headers"]
    check([value.encode("latin-1").decode() for value in headers["x-text"]] == [text], f"the text: {headers}")
    check(not [name for name in headers if "remote" in name], f"a removed header arrives: {headers}")
    check((headers["x-list"], headers["host"], headers["x-forwarded-host"])
          == (["theirs", "ours"], ["inner.test"], [APP]), headers)
    for url, wanted in ((APP, "%[src] 100%"), (f"{APP}/fixed", "the settings, too")):
        answer = proxy.client.get(url)
        check(answer.headers.get_all("X-Both") == [wanted] and "X-Powered-By" not in answer.headers, answer.headers)
    with open(f"{proxy.dir}/haproxy.cfg", encoding="utf-8") as f:
        check("X-Text" not in f.read(), "a task's text is in haproxy.cfg")


@test()
def test_timeout_limits_one_route_but_not_its_websockets(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", APP, "slow.test", route_option=[f"{APP} timeout=500ms"])
    websocket = Websocket(proxy.client, APP)
    proxy.client.expect({f"{APP}/slow?ms=3000": 504, "slow.test/slow?ms=1500": "web"})
    websocket.check_echoes()


@test()
def test_timeout_spares_a_client_that_pauses_its_upload_except_on_old_haproxy(scene):
    proxy = Proxy(scene)
    serving(scene, proxy, "web", APP, options=["timeout=2s"])
    with proxy.client.socket_to(APP) as s:
        s.sendall(f"POST / HTTP/1.1\r\nHost: {APP}\r\nContent-Length: 4\r\n\r\nab".encode())
        if not select.select([s], [], [], 4)[0]:
            s.sendall(b"cd")
        status = int(s.recv(100).split()[1])
    check(status == (504 if proxy.tell("show version").startswith("2.6.") else 200), f"the upload gets {status}")


@test(seconds=120)
def test_max_body_counts_bodies_with_and_without_a_length(scene):
    proxy, secure = local_https(scene)
    task = serving(scene, proxy, "web", f"{APP}/up", strip_prefix=True,
                   options=["max_body=1M", "request_header=X-A: 1"])
    secure.wait_certificate(APP)
    limit = 1 << 20
    for version in ("--http1.1", "--http2"):
        for how in (["--data-binary", "@-"], ["-T", "-"]):
            before = len(task.requests())
            check(upload(proxy, "/up/file", limit, version, *how) == 200, f"a body at the limit, {version} {how}")
            # curl reports no status if HAProxy resets the stream before curl has sent everything.
            check(upload(proxy, "/up/file", limit + 1, version, *how) in (413, 0), f"a larger one, {version} {how}")
            got = [(one["target"], one["size"]) for one in task.requests()[before:]]
            check(got == [("/file", limit)], f"with {version} {how}, the worker has received {got}")
    serving(scene, proxy, "small", "small.test", options=["max_body=10", "plain_http=true"])
    head = "POST / HTTP/1.1\r\nHost: small.test\r\n"
    check(raw_status(proxy.client, head + "Content-Length: 11\r\n\r\n") == 413, "a length over the limit")
    chunked = head + "Transfer-Encoding: chunked\r\n\r\n6\r\n123456\r\n%x\r\n%s\r\n0\r\n\r\n"
    statuses = [raw_status(proxy.client, chunked % (size, "x" * size)) for size in (4, 5)]
    check(statuses == [200, 413], f"chunked bodies get {statuses}")


@test()
def test_compress_applies_to_one_route_and_spares_streams(scene):
    proxy = Proxy(scene)
    serving(scene, proxy, "web", APP, f"{APP}/raw", options=["compress=true", f"{APP}/raw compress=false"])
    for query in ("size=20000", "size=20000&type=text/html&chunked=1"):
        encoding, body = bytes_of(proxy.client, f"{APP}/?{query}", GZIP)
        check(encoding == "gzip" and len(body) < 2000 and len(gzip.decompress(body)) == 20000, f"{query}: {encoding}")
    arrived = json.loads(gzip.decompress(body))["headers"]
    check(arrived["x-forwarded-for"] == ["127.0.0.1"] and "shoal-route" not in arrived, arrived)
    for url, headers in ((f"{APP}/?size=20000", []), (f"{APP}/raw?size=20000", GZIP), (f"{APP}/", GZIP),
                         (f"{APP}/?size=20000&type=text/event-stream&chunked=1", GZIP),
                         (f"{APP}/?size=20000&type=text/plain&chunked=1", GZIP),
                         (f"{APP}/?size=20000&type=image/png", GZIP)):
        encoding, body = bytes_of(proxy.client, url, headers)
        check(encoding is None and json.loads(body), f"{url} is encoded as {encoding}")
    wait_until(lambda: proxy.log.count(f"{APP}/shoal-web.*size=20000&type=text/html"), 10, "the server in the log")
    check(proxy.log.count("size=20000&type=text/html") == 1, "a request is logged twice")


@test()
def test_the_etag_of_a_compressed_response_works_in_conditional_requests(scene):
    proxy = Proxy(scene)
    serving(scene, proxy, "web", APP, options=["compress=true"])

    def ask(method, etag, **headers):
        connection = proxy.client.connect(APP)
        connection.request(method, f"/?size=20000&etag={etag}", headers={"Host": APP, **dict(GZIP), **{
            name.replace("_", "-"): value for name, value in headers.items()}})
        answer = connection.getresponse()
        return answer.status, answer.getheader("ETag")
    for own in ('"v1"', 'W/"v1"'):
        tag = ask("GET", own)[1]
        check(tag.startswith("W/"), f"the compressed response has the strong tag {tag}")
        check(ask("PUT", own, If_Match=tag)[0] == 200, f"{tag} does not match the worker's {own}")
        check(ask("PUT", '"v2"', If_Match=tag)[0] == 412, f"{tag} matches a newer version")
        check(ask("GET", own, If_None_Match=tag) == (304, tag), f"{tag} is not confirmed")
    check(ask("GET", '"v1"', Accept_Encoding="identity") == (200, '"v1"'), "an uncompressed response has another tag")


@test(seconds=120)
def test_sticky_keeps_a_client_across_proxies_and_reloads_and_only_on_its_route(scene):
    scene.key = base64.b64encode(KEY).decode()
    first = Proxy(scene, "first")
    proxies = [first, Proxy(scene, "second", join=[first])]
    tasks = [option_task(scene, proxies, f"web-{n}", APP, "loose.test", options=[f"{APP} sticky=true"])
             for n in range(3)]
    for proxy in proxies:
        proxy.wait_serving(*tasks)
    answer = first.client.get(APP)
    cookie = [("Cookie", answer.headers["Set-Cookie"].partition(";")[0])]
    kept = first.client.connect(APP)

    def workers(url):
        return {proxy.client.get(url, cookie).worker for proxy in proxies for _ in range(9)}
    check(workers(APP) == {answer.worker}, "the client does not stay")
    check(len(workers("loose.test")) == 3 and "Set-Cookie" not in first.client.get("loose.test").headers,
          "another route is sticky too")
    first.client.get(APP, cookie, connection=kept)
    before = first.haproxy_pid()
    serving(scene, first, "other", "other.test")
    check(first.haproxy_pid() != before, "there was no reload")
    check(first.client.get(APP, cookie, connection=kept).worker == answer.worker, "a kept connection moves")
    check(workers(APP) == {answer.worker}, "the client moves at a reload")
    check(next(task for task in tasks if task.name == answer.worker).stop() == 0, "the task's exit code")
    moved = first.client.get(APP, cookie)
    check(moved.status == 200 and moved.headers["Set-Cookie"], f"the client of a stopped task gets {moved}")


@test()
def test_narrowed_and_wide_routes_have_their_precedence(scene):
    proxy = Proxy(scene)
    routes = {"web": ([APP, f"{APP}/api"], []), "canary": ([APP], ["match_header=X-Canary: yes, [please]"]),
              "both": ([f"{APP}[x-canary:yes%2C%20%5Bplease%5D][x-b:1]", f"{APP}/only[x-b:1]"], []),
              "exact": ([f"{APP}/api", f"{APP}/dir/", "exact.test"], ["match=exact"]), "one": (["*.wide.test"], []),
              "deep": (["**.wide.test"], []), "deeper": (["**.b.wide.test/x"], []), "any": (["*/any"], [])}
    proxy.wait_serving(*(option_task(scene, proxy, name, *its, options=options)
                         for name, (its, options) in routes.items()))
    proxy.client.expect({
        APP: "web", f"{APP}/api": "exact", f"{APP}/api?q": "exact", f"{APP}/api/": "web", f"{APP}/dir/": "exact",
        f"{APP}/dir": "web", f"{APP}/only": "web", "exact.test/": "exact", "exact.test/x": 404, "a.wide.test": "one",
        "a.b.wide.test": "deep", "a.b.wide.test/x": "deeper", "z.a.b.wide.test/x/y": "deeper", "wide.test": 404,
        "a.b.wide.test/any": "deep", "other.test/any/x": "any", "localhost/any": "any", f"{APP}/any": "web",
        "other.test/anyx": 404})
    canary, other = ("x-canary", "yes, [please]"), ("X-B", "1")
    for path, headers, wanted in (("/", [canary], "canary"), ("/", [other, canary], "both"), ("/", [other], "web"),
                                  ("/", [("X-Canary", "yes")], "web"), ("/only/x", [canary], "canary"),
                                  ("/only/x", [other], "both"), ("/api/x", [canary], "web")):
        worker = proxy.client.get(APP + path, headers).worker
        check(worker == wanted, f"{path} with {headers} goes to {worker}")


@test(seconds=120)
def test_options_change_with_a_deployment_and_need_no_reload(scene):
    proxy = Proxy(scene)
    old = serving(scene, proxy, "web-1", APP)
    pid, load = proxy.haproxy_pid(), RoutedLoad([proxy.client], {APP: "web"})
    options = ["sticky=true", "compress=true", "timeout=5m", "max_body=1K", "allow=127.0.0.0/8", "plain_http=true",
               "response_header=X-New: 1", "request_header=X-New: 1", "redirect_from=www.app.test"]
    new = serving(scene, proxy, "web-2", APP, options=options)
    check("X-New" not in proxy.client.get(APP).headers, "a header applies before the old task has gone")
    check(old.stop() == 0, "the task's exit code")
    wait_until(lambda: "X-New" in proxy.client.get(APP).headers, 20, "the new options")
    check(bytes_of(proxy.client, f"{APP}/?size=9000", GZIP)[0] == "gzip", "compress")
    serving(scene, proxy, "web-3", APP)
    check(new.stop() == 0, "the task's exit code")
    wait_until(lambda: not {"x-new", "set-cookie"} & set(proxy.client.get(APP).headers), 20, "the end of the options")
    load.finish()
    check(proxy.haproxy_pid() == pid, "HAProxy was reloaded")


@test(seconds=120)
def test_options_apply_exactly_once_while_haproxy_reloads(scene):
    proxy = Proxy(scene)
    task = serving(scene, proxy, "web", f"{APP}/a", strip_prefix=True,
                   options=["request_header=+X-Once: 1", "request_header=Host: inner", "compress=true", "sticky=true"])
    load = RoutedLoad([proxy.client], {f"{APP}/a/a/b": "web"})
    for number in range(4):
        kept = proxy.client.connect(APP)
        proxy.client.get(f"{APP}/a/a/b", connection=kept)
        serving(scene, proxy, f"other-{number}", f"other-{number}.test")
        check(proxy.client.get(f"{APP}/a/a/b", GZIP, connection=kept).worker == "web", "a request to the old process")
    load.finish()
    arrived = {(one["target"], *one["headers"].get("x-once", []), *one["headers"]["host"]) for one in task.requests()}
    check(arrived == {("/a/b", "1", "inner")}, f"the worker has received {arrived}")


@test()
def test_no_cache_may_keep_the_404_for_a_missing_route(scene):
    answer = Proxy(scene).client.get(APP)
    check((answer.status, answer.headers["Cache-Control"]) == (404, "no-cache"), answer.headers)


@test()
def test_error_pages_replace_the_proxys_own_answers(scene):
    pages = scene.path("pages")
    os.mkdir(pages)
    for name, data in (("404", b"\xef\xbb\xbf<p>100% lost</p>"), ("403", b"<p>no</p>"),
                       ("500", "<p>no</p>".encode("utf-16")), ("502", b"<p>broken</p>"), ("504", b"x" * 60000)):
        with open(f"{pages}/{name}.html", "wb") as f:
            f.write(data)
    proxy = Proxy(scene, more={"proxy": {"error_pages": pages}})
    serving(scene, proxy, "web", APP, options=["allow=192.0.2.1"])
    for url, wanted in (("other.test", (404, "<p>100% lost</p>")), (APP, (403, "<p>no</p>"))):
        answer = proxy.client.get(url)
        check((answer.status, answer.body) == wanted and "text/html" in answer.headers["Content-Type"], answer)
    doctor.wait_for(proxy, "504.html is larger than 48 KiB")
    doctor.wait_for(proxy, "500.html is not UTF-8")
    code, out, errors = said("config", "check", "-c", proxy.config)
    check(code != 0 and "504.html" in out + errors, f"config check says {out} {errors}")
    with open(f"{pages}/404.html", "w", encoding="utf-8") as f:
        f.write("<p>new</p>")
    proxy.change({})
    wait_until(lambda: proxy.client.get("other.test").body == "<p>new</p>", 20, "the new page after SIGHUP")


@test()
def test_the_proxy_protocol_is_read_only_from_trusted_addresses(scene):
    request = f"GET / HTTP/1.1\r\nHost: {APP}\r\nX-Forwarded-For: 192.0.2.7\r\n\r\n"
    for name, trusted, wanted in (("behind", "127.0.0.1", [200, 403, None]), ("direct", "10.0.0.0/8", [400, 400, 403])):
        proxy = Proxy(scene, name, more={"proxy": {"trusted": [trusted], "proxy_protocol": True}})
        task = serving(scene, proxy, f"web-{name}", APP, options=["allow=192.0.2.0/25"])
        lines = [b"PROXY TCP4 192.0.2.7 10.0.0.1 1234 80\r\n", b"PROXY TCP4 192.0.2.128 10.0.0.1 1234 80\r\n", b""]
        statuses = [raw_status(proxy.client, request, line) for line in lines]
        check(statuses == wanted, f"{name}: {statuses}")
        check(all(one["headers"]["x-forwarded-for"] == ["192.0.2.7"] for one in task.requests()), task.requests())


@test(seconds=60)
def test_one_route_is_stripped_and_a_line_in_the_settings_follows_its_task(scene):
    proxy = Proxy(scene, more={"proxy": {"routes": [
        f"{APP}/wiki wiki response_header='X-A: 1'", f"{APP}/wiki/admin wiki timeout=5m",
        f"{APP}/wiki/raw wiki strip_prefix=false"]}})
    wiki = serving(scene, proxy, "wiki", f"{APP}/wiki", backend="wiki", strip_prefix=True)
    serving(scene, proxy, "web", f"{APP}/api", f"{APP}/api/up", f"{APP}/static",
            options=[f"{APP}/api strip_prefix=true", f"{APP}/api/up max_body=1G"])
    wanted = {"/wiki/x": "/x", "/wiki/admin/x": "/admin/x", "/wiki/raw/x": "/wiki/raw/x", "/api/x": "/x",
              "/api/up/x": "/up/x", "/static/x": "/static/x"}
    check((got := {path: seen(proxy.client, APP + path)["target"] for path in wanted}) == wanted, got)
    proxy.wait_refused(option_task(scene, proxy, "unstripped", f"{APP}/wiki", backend="wiki"), "strip_prefix")
    check(proxy.client.get(f"{APP}/wiki").headers["X-A"] == "1" and wiki.running(), "the line's header")
