"""Tests the route options at their boundary values, and the ways in which HAProxy stops reading a connection. These
depend on HAProxy's version, so they run with each one."""
import gzip
import http.client
import json
import pathlib

from rig import check, test, toml_text, wait_until
from rig.cli.commands import said
from rig.proxy.authorities import Authority
from rig.proxy.client import Client, Websocket
from rig.proxy.options import login, option_task, raw_status, seen, serving, user_line
from rig.proxy.proxy import Proxy, serving_task

APP = "app.test"
GIB = 1 << 30


@test()
def test_max_body_compares_lengths_of_any_size(scene):
    limits = {"1": 1, "1M": 1 << 20, str(2 * GIB - 1): 2 * GIB - 1, "2G": 2 * GIB, "4G": 4 * GIB, "1T": 1 << 40}
    proxy = Proxy(scene, more={"proxy": {"routes": [f"{name}.test web max_body={name}" for name in limits]}})
    serving(scene, proxy, "web", backend="web")
    lengths = [2 * GIB - 1, 2 * GIB, 3 * GIB, 4 * GIB, 4 * GIB + 1, 5 * GIB, (1 << 63) - 1, 1 << 63, (1 << 64) - 1]
    for name, limit in limits.items():
        for length in (limit, limit + 1, *lengths):
            # The worker asks for the body with 100 if the proxy has admitted the request.
            status = raw_status(proxy.client, f"PUT / HTTP/1.1\r\nHost: {name}.test\r\nContent-Length: {length}\r\n"
                                              "Expect: 100-continue\r\n\r\n")
            wanted = (100,) if length <= limit else (413,) if length < 1 << 63 else (400, 413)
            check(status in wanted, f"with max_body={name}, a length of {length} gets {status}")


# Each row has a value of `allow`, the addresses that it admits, and some that it refuses.
RANGES = [
    ("10.0.0.0/8", "10.0.0.0 10.255.255.255 ::ffff:10.0.0.1", "9.255.255.255 11.0.0.0 2002:a00:1::5 ::10.0.0.1 a00::"),
    ("0.0.0.0/0", "0.0.0.1 255.255.255.255", "::1 :: 2002:a00:1::5 64:ff9b::a00:1"),
    ("::/0", "::1 2002:a00:1::5 ::10.0.0.1 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff", "10.0.0.1 ::ffff:10.0.0.1"),
    ("::1", "::1 0:0:0:0:0:0:0:1", "0.0.0.1 ::2 ::"),
    ("2002:a00::/24", "2002:a00:1::5 2002:AFF::", "10.0.0.1 2002:b00::"),
    ("192.0.2.2/31", "192.0.2.2 192.0.2.3", "192.0.2.1 192.0.2.4"),
    ("2001:db8::2/127", "2001:db8::2 2001:db8::3", "2001:db8::1 2001:db8::4"),
]


@test()
def test_allow_takes_no_address_for_one_of_the_other_family(scene):
    routes = [f"r{number}.test web allow={row[0]}" for number, row in enumerate(RANGES)]
    proxy = Proxy(scene, more={"proxy": {"routes": routes, "trusted": ["127.0.0.1"]}})
    serving(scene, proxy, "web", backend="web")
    for number, (allowed, admitted, refused) in enumerate(RANGES):
        for address in f"{admitted} {refused}".split():
            status = proxy.client.get(f"r{number}.test", [("X-Forwarded-For", address),
                                                          ("Shoal-Client", admitted.split()[0])]).status
            check(status == (200 if address in admitted.split() else 403), f"allow={allowed}: {address} gets {status}")
    check("shoal-client" not in seen(proxy.client, "r0.test", [("X-Forwarded-For", "10.0.0.1")])["headers"],
          "the worker gets an internal header")


def proxy_with(scene, routes, **tables):
    """Starts a proxy with these entries in proxy.routes, and a task for their backend `web`."""
    proxy = Proxy(scene, more={"proxy": {"routes": routes}, **tables})
    serving(scene, proxy, "web", backend="web")
    return proxy


def verdict_on(scene, settings):
    """Returns the exit code and the messages of `shoal config check` for these settings."""
    file = pathlib.Path(scene.path("checked.toml"))
    file.write_text(toml_text(settings), encoding="utf-8")
    code, out, errors = said("config", "check", "-c", str(file))
    return code, out + errors


def check_refused(scene, rows):
    """Checks that neither a task nor a proxy accepts the options in `rows`, which maps each one to a part of the
    message. The message must also name the option."""
    for option, words in rows.items():
        name, _, value = option.partition("=")
        task = {"role": "task", "task": {"route": [APP], "route_option": [option]}, "worker": {"command": ["true"]}}
        for settings in (task, {"role": "proxy", "proxy": {"routes": [f"{APP} web {name}='{value}'"]}}):
            code, message = verdict_on(scene, settings)
            check(code == 78 and name in message and words in message,
                  f"a {settings['role']} with {option!r} exits with {code}: {message}")


# Each row has a value of `timeout`, the milliseconds for which the worker is silent, and the client's status. The long
# times lie on both sides of the hour that a websocket keeps, and just below the 31 bits that HAProxy has for a timeout.
TIMEOUTS = [("1ms", 5000, 504), ("999ms", 5000, 504), ("1s", 5000, 504), ("1h", 300, 200), ("3600001ms", 300, 200),
            ("24d", 300, 200), ("2073600000ms", 300, 200), ("off", 300, 200)]


@test()
def test_timeout_works_at_its_bounds(scene):
    proxy = proxy_with(scene, [*(f"{row[0]}.test web timeout={row[0]}" for row in TIMEOUTS),
                               "chat.test chat timeout=24d"])
    for timeout, silence, wanted in TIMEOUTS:
        for method in ("GET", "POST"):  # The proxy waits in another way for a request that it must not repeat.
            status = proxy.client.get(f"{timeout}.test/?ms={silence}", method=method).status
            check(status == wanted, f"with timeout={timeout}, a {method} that takes {silence} ms gets {status}")
    serving_task(scene, proxy, "chat", backend="chat")
    Websocket(proxy.client, "chat.test/ws").check_echoes()
    check_refused(scene, {f"timeout={value}": "from 1ms to 24d" for value in ("0s", "999us", "-1s", "2073600001ms")})


LONGEST_NAME = "X-" + "n" * 62
# These characters mean something in HAProxy's configuration, maps, commands or log formats, or in shoal's encodings.
MARKS = r"""%[src] %41 %% ${HOME} "a" \n \ #;,&=|?+:<>{}()[]*~`^@!"""
BAD_HEADERS = {f"{LONGEST_NAME}n: 1": "1 to 64", ": 1": "1 to 64", "X Y: 1": "1 to 64", "X-A": "NAME: VALUE",
               "X-A: 1\t2": "control character"}
# Each row has the values of an option for headers, a name, and the values that this header then has. The client and the
# worker both send `X-Powered-By: test`.
HEADER_CHANGES = [
    (["a: b"], "a", ["b"]),
    ([f"{LONGEST_NAME}: 1"], LONGEST_NAME, ["1"]),
    (["X-0_a.b: 0"], "X-0_a.b", ["0"]),
    ([f"X-A: {MARKS}"], "X-A", [MARKS]),
    (["X-A: off"], "X-A", ["off"]),
    (["X-A: \u00e9"], "X-A", ["\u00e9".encode().decode("latin-1")]),
    (["x-POWERED-by: 1"], "X-Powered-By", ["1"]),
    (["+X-Powered-By: 1"], "X-Powered-By", ["test", "1"]),
    (["X-Powered-By:"], "X-Powered-By", None),
    (["X-Powered-By:", "+X-Powered-By: 1"], "X-Powered-By", ["1"]),
    ([f"+X-A: {number}" for number in range(80)], "X-A", [str(number) for number in range(80)]),
]


def check_header_changes(scene, option, values_of):
    """Runs HEADER_CHANGES and the longest values with `option`. `values_of(answer, name)` returns what has arrived."""
    # A route in proxy.routes may have 4,096 characters of options. A task has 480 for its routes and options, of which
    # its announcement takes four.
    longest, longest_of_task = "v" * (4096 - len(f"{option}=X-A:")), "v" * (476 - len(f"{APP}{option}=X-A:"))
    rows = [*HEADER_CHANGES, ([f"X-A:{longest}"], "X-A", [longest])]
    proxy = proxy_with(scene, [" ".join([f"r{number}.test web", *(f"{option}='{value}'" for value in row[0])])
                               for number, row in enumerate(rows)])
    serving(scene, proxy, "own", APP, options=[f"{option}=X-A:{longest_of_task}"])
    hosts = {**{f"r{number}.test": row for number, row in enumerate(rows)}, APP: ([], "X-A", [longest_of_task])}
    for host, (values, name, wanted) in hosts.items():
        # A large body that arrives together with the headers fills HAProxy's buffer, and leaves little room for new
        # headers. HAProxy does not always read both at once, so that case is repeated.
        for size in (0, *[200_000] * 10):
            what = f"{option}={values!s:.60} with bodies of {size} bytes"
            with proxy.client.socket_to(host) as s:
                s.sendall(f"PUT /?size={size} HTTP/1.1\r\nHost: {host}\r\nX-Powered-By: test\r\n"
                          f"Content-Length: {size}\r\n\r\n{'x' * size}".encode())
                with http.client.HTTPResponse(s) as answer:
                    answer.begin()
                    check(answer.status == 200, f"{what} gets {answer.status}")
                    check((found := values_of(answer, name)) == wanted, f"{what} gives {found!s:.200}")

    for words, settings in {
            "4096 characters": {"role": "proxy", "proxy": {"routes": [f"{APP} web {option}=X-A:{longest}v"]}},
            "480 characters": {"role": "task", "worker": {"command": ["true"]},
                               "task": {"route": [APP], "route_option": [f"{option}=X-A:{longest_of_task}v"]}}}.items():
        code, message = verdict_on(scene, settings)
        check(code == 78 and words in message, f"with more than {words}, the exit code is {code}: {message}")
    refused = {**BAD_HEADERS, "+X-A:": "empty header", "Content-Length: 1": "only HAProxy", "te:": "only HAProxy"}
    check_refused(scene, {f"{option}={value}": words for value, words in refused.items()})


@test()
def test_request_header_works_at_its_bounds(scene):
    check_header_changes(scene, "request_header", lambda answer, name: json.load(answer)["headers"].get(name.lower()))
    check_refused(scene, {f"request_header={value}": "valid host" for value in ("Host:", "+Host: a", "Host: a/b")})


@test()
def test_response_header_works_at_its_bounds(scene):
    check_header_changes(scene, "response_header", lambda answer, name: answer.headers.get_all(name))


# Each row has the header of a `match_header`, and values that must not match it.
LONGEST_VALUE = "v" * (255 - len("r0.test[a:]"))  # A route's name may have 255 characters, with its conditions.
CONDITIONS = [("a", LONGEST_VALUE, [LONGEST_VALUE[:-1], LONGEST_VALUE + "v"]), ("a", "b", ["", "B", "bb", "b, b"]),
              (LONGEST_NAME, "0", ["00"]), ("a", "b, c", ["b", "c", "b,c"]), ("a", MARKS, [MARKS.replace("%41", "A")])]


@test()
def test_match_header_works_at_its_bounds(scene):
    proxy = proxy_with(scene, [f"r{number}.test web match_header='{name}: {value}'"
                               for number, (name, value, _) in enumerate(CONDITIONS)])
    for number, (name, value, others) in enumerate(CONDITIONS):
        for sent in (value, *others):
            status = proxy.client.get(f"r{number}.test", [(name.upper(), sent)]).status
            check(status == (200 if sent == value else 404), f"match_header={name}: {value} gives {sent!r} {status}")
        check(proxy.client.get(f"r{number}.test").status == 404, f"match_header={name}: {value} needs no header")

    # At most 16 routes may differ only in their headers.
    serving(scene, proxy, "many", *(f"{APP}[a:{number}]" for number in range(16)), backend="many")
    proxy.wait_refused(option_task(scene, proxy, "more", f"{APP}[a:16]", backend="more"), "limit of 16 routes")
    found = [proxy.client.get(APP, [("a", str(number))]).status for number in range(17)]
    check(found == [200] * 16 + [404], f"17 routes that differ in a header give {found}")
    too_long = "a: " + "v" * (256 - len(f"{APP}[a:]"))
    check_refused(scene, {f"match_header={value}": words for value, words in
                          {**BAD_HEADERS, "a:": "no value", too_long: "255 characters"}.items()})


LONGEST_PATH = "/" + "p" * (255 - len("r0.test/[exact]"))
# Each row has the path of a route with match=exact, the targets that it matches, and some that it does not.
EXACT_PATHS = [("/", "/ /? /?a=/b", "/a //"), ("/a", "/a /a? /a?/", "/ /a/ /ab /A /a/b /a;b /%61"),
               ("/a/", "/a/ /a/?b", "/a /a// /a/b"), ("/-._~@:+=%20", "/-._~@:+=%20", "/-._~@:+= /-x_~@:+=%20"),
               (LONGEST_PATH, LONGEST_PATH, f"{LONGEST_PATH[:-1]} {LONGEST_PATH}p {LONGEST_PATH}/")]


@test()
def test_match_works_at_its_bounds(scene):
    proxy = proxy_with(scene, [*(f"r{number}.test{row[0]} web match=exact" for number, row in enumerate(EXACT_PATHS)),
                               f"{APP}/a web match=off"])
    for number, (_, matched, others) in enumerate(EXACT_PATHS):
        proxy.client.expect({f"r{number}.test{target}": "web" if target in matched.split() else 404
                             for target in f"{matched} {others}".split()})
    proxy.client.expect({f"{APP}/a/b": "web"})
    check_refused(scene, {"match=exactly": "neither exact nor prefix", "match=": "neither exact nor prefix"})
    too_long = f"r0.test{LONGEST_PATH}p web match=exact"
    code, message = verdict_on(scene, {"role": "proxy", "proxy": {"routes": [too_long]}})
    check(code == 78 and "255 characters" in message, f"with a longer route, the exit code is {code}: {message}")


LONGEST_HOST = ".".join(["h" * 63] * 3 + ["h" * 56, "test"])  # DNS allows 63 characters in a label, and 253 in all.
# Each row has a route's host, the host of its `redirect_from`, and a value of `redirect_status`.
REDIRECTS = [("r0.test", "a", 301), ("r1.test", LONGEST_HOST, 302), (LONGEST_HOST.replace("h", "t"), "b.test", 303),
             ("r3.test", "0-_.test", 307), ("r4.test", "UPPER.test.", 308)]


@test()
def test_redirect_from_works_at_its_bounds(scene):
    proxy = proxy_with(scene, [f"{host} web redirect_from={source} redirect_status={status}"
                               for host, source, status in REDIRECTS])
    for host, source, status in REDIRECTS:
        for port, target in (("", "/"), (":1", "/?"), (":65535", "//a/%2F%20?b=%26&c=/?"), ("", "/" + "p" * 8000)):
            answer = proxy.client.get(f"{source}{port}{target}")
            check((answer.status, answer.headers["Location"]) == (status, f"http://{host}{port}{target}"),
                  f"{source}{port}{target:.40} gets {answer.status} to {answer.headers['Location']!s:.300}")
        proxy.client.expect({host: "web"})
    check_refused(scene, {
        f"redirect_from={LONGEST_HOST}s": "no valid host name", f"redirect_from={'h' * 64}.test": "no valid host name",
        "redirect_from=": "no host", "redirect_from=a.test/b": "has a path", "redirect_from=a.test:80": "has a port",
        f"redirect_from={APP}": "redirect to itself",
        **{f"redirect_status={status}": "301, 302, 303, 307" for status in (300, 304, 306, 309)}})


# These are the spellings of a switch. The tests use each one as the host of a route.
SWITCHES = {"true": True, "1": True, "false": False, "0": False, "off": False}


def switched_routes(option, path=""):
    return [f"{value}.test{path} web {option}={value}" for value in SWITCHES]


def check_is_switch(scene, option):
    check_refused(scene, {f"{option}={value}": "neither true nor false" for value in ("2", "-1", "")})


@test()
def test_sticky_works_at_its_bounds(scene):
    longest = "b" * 64  # The cookie's name is derived from the backend's.
    proxy = Proxy(scene, more={"proxy": {"routes": [*switched_routes("sticky"), f"{APP} {longest} sticky=true"]}})
    proxy.wait_serving(*(option_task(scene, proxy, f"{backend[0]}-{number}", backend=backend)
                         for backend in ("web", longest) for number in range(2)))

    def workers(host, cookies):
        return {proxy.client.get(host, [("Cookie", cookies)]).worker for _ in range(30)}
    cookie = proxy.client.get("true.test").headers["Set-Cookie"].partition(";")[0]
    for host in (f"{value}.test" for value, is_on in SWITCHES.items() if not is_on):
        check("Set-Cookie" not in proxy.client.get(host).headers, f"{host} sets a cookie")
        check(len(workers(host, cookie)) == 2, f"{host} is sticky")
    others = "; ".join(f"c{number}={'v' * 300}" for number in range(150))
    for host in (APP, *(f"{value}.test" for value, is_on in SWITCHES.items() if is_on)):
        first = proxy.client.get(host)
        cookie = first.headers.get("Set-Cookie", "").partition(";")[0]
        for cookies in (cookie, f"{cookie}; {others}", f"{others}; {cookie}"):
            check(workers(host, cookies) == {first.worker}, f"{host} ignores its cookie among {len(cookies)} bytes")
        # A client whose cookie names no task gets a task and a new cookie.
        for wrong in (cookie.partition("=")[0] + "=", cookie[:-1], cookie + "0" * 4000):
            answer = proxy.client.get(host, [("Cookie", wrong)])
            check(answer.status == 200 and "Set-Cookie" in answer.headers, f"{wrong:.60} gets {answer}")
    check_is_switch(scene, "sticky")


# Each row has a response's size, the client's Accept-Encoding, and whether the response is compressed. The sizes lie
# around the smallest one that is compressed, and around the size of HAProxy's buffer.
COMPRESSIONS = [(511, "gzip", False), (512, "gzip", True), (65535, "gzip", True), (65536, "gzip", True),
                (65537, "gzip", True), (5_000_000, "gzip", True), (512, "br, gzip;q=0.001", True),
                (512, "gzip;q=0", False), (512, "br", False), (512, "", False)]


@test()
def test_compress_works_at_its_bounds(scene):
    proxy = proxy_with(scene, switched_routes("compress"))
    rows = [*(("true", *row) for row in COMPRESSIONS), *((value, 512, "gzip", on) for value, on in SWITCHES.items())]
    for value, size, accepted, is_compressed in rows:
        connection = proxy.client.connect(f"{value}.test")
        connection.request("GET", f"/?size={size}", headers={"Accept-Encoding": accepted})
        answer = connection.getresponse()
        encoding, body = answer.headers["Content-Encoding"], answer.read()
        what = f"with compress={value} and Accept-Encoding: {accepted}, a response of {size} bytes"
        check(encoding == ("gzip" if is_compressed else None), f"{what} is encoded as {encoding}")
        check(len(gzip.decompress(body) if is_compressed else body) == size, f"{what} has changed its size")
        connection.close()
    check_is_switch(scene, "compress")


@test()
def test_add_slash_works_at_its_bounds(scene):
    paths = ["/a", "/a/b", "/-._~@:+=%20", "/%2F", "/" + "p" * (255 - len("r0.test/"))]
    proxy = proxy_with(scene, [*switched_routes("add_slash", "/a"), f"{APP} web add_slash=true",
                               *(f"r{number}.test{path} web add_slash=true" for number, path in enumerate(paths))])
    for number, path in enumerate(paths):
        for query in ("", "?", "?a=/b?c&d=%26", "?" + "q" * 8000):
            answer = proxy.client.get(f"r{number}.test{path}{query}")
            check((answer.status, answer.headers["Location"]) == (308, f"{path}/{query}"),
                  f"{path}{query:.40} gets {answer.status} to {answer.headers['Location']!s:.300}")
        proxy.client.expect({f"r{number}.test{path}{rest}": wanted
                             for rest, wanted in {"/": "web", "/x": "web", path: "web", "x": 404}.items()})
    # A route without a path has nothing to redirect.
    proxy.client.expect({APP: "web", **{f"{value}.test/a": 308 if on else "web" for value, on in SWITCHES.items()}})
    check_is_switch(scene, "add_slash")


@test()
def test_plain_http_works_at_its_bounds(scene):
    longest = f"{APP}/" + "p" * (255 - len(f"{APP}/"))
    routes = [*switched_routes("plain_http"), f"{APP} web", f"{APP}/a web plain_http=true", f"{APP}/a/b web",
              f"{longest} web plain_http=true", f"{APP}/e web plain_http=true match=exact"]
    # Each URL is served in plain HTTP if its value is true, and is otherwise redirected to HTTPS.
    urls = {**{f"{value}.test/": on for value, on in SWITCHES.items()}, longest: True, longest[:-1]: False,
            **{APP + path: True for path in ("/a", "/a/", "/a?b", "/a/bc", "/e")},
            **{APP + path: False for path in ("/", "/ab", "/A", "/a/b", "/e/", "/?/a", "/&plain_http=true")}}
    proxy, authority = Proxy(scene, https=True, more={"proxy": {"routes": routes}}), Authority(scene)
    hosts = sorted({url.partition("/")[0] for url in urls})
    pathlib.Path(proxy.certificates, "all.pem").write_text("".join(authority.issue(*hosts)), encoding="ascii")
    serving(scene, proxy, "web", backend="web")
    secure = Client(proxy.https_port, authority.ca_file)
    for host in hosts:
        secure.wait_certificate(host)
    wait_until(lambda: proxy.client.who(APP) == 308, 30, "the redirect to HTTPS")
    proxy.client.expect({url: "web" if is_plain else 308 for url, is_plain in urls.items()})
    secure.expect(dict.fromkeys(urls, "web"))
    check_is_switch(scene, "plain_http")


@test()
def test_auth_names_work_at_their_bounds(scene):
    # Some names are parts of others, or differ only in case. Each list has one user, whose name is the list's number.
    # Ten lists also give the frontend more rules than HAProxy 3.2 evaluates at once by default.
    names = ["a", "A", "aa", "a-a", "0", "_", "-", "n" * 31, "n" * 32, "offline"]
    line = user_line("", "secret")
    lists = {name: f"basic {number}{line} all{line}" for number, name in enumerate(names)}
    proxy = proxy_with(scene, [*(f"r{number}.test web auth={name}" for number, name in enumerate(names)),
                               f"{APP} web auth={','.join(names)}"], **{"proxy.auth": lists})
    for number, name in enumerate(names):
        found = [proxy.client.get(f"r{number}.test", login(user, "secret")).status for user in range(len(names))]
        check(found == [200 if user == number else 401 for user in range(len(names))], f"auth={name} gives {found}")
    # A request must pass every name of its route.
    found = {user: proxy.client.get(APP, login(user, "secret")).status for user in ("all", *range(len(names)))}
    check(found == {"all": 200, **dict.fromkeys(range(len(names)), 401)}, f"a route with all names gives {found}")
    check_refused(scene, {**{f"auth={name}": "1 to 32" for name in ("n" * 33, "", "a.b", "a:b")},
                          **{f"auth={name}": "auth=off" for name in ("true", "false", "none", "OFF")},
                          "auth=off,a": "both off and on"})
    code, message = verdict_on(scene, {"role": "proxy", "proxy.auth": {"n" * 33: lists["a"]}})
    check(code == 78 and "1 to 32" in message, f"with a longer name in proxy.auth, the exit code is {code}: {message}")


@test()
def test_no_worker_gets_an_offer_to_switch_to_another_version_of_http(scene):
    proxy = Proxy(scene)
    serving(scene, proxy, "web", APP)

    def offers_seen(*offers):
        headers = [("Connection", "Upgrade, HTTP2-Settings"), ("HTTP2-Settings", "AAEAAEAA")]
        arrived = seen(proxy.client, APP, [*headers, *(("Upgrade", offer) for offer in offers)])
        return ",".join(arrived["headers"].get("upgrade", []))
    for offers in (["h2c"], ["H2C"], ["h2"], ["h2c-14"], ["foo,h2c"], ["foo", "h2c"], ['"a,h2c'], ["HTTP/2.0"],
                   ["TLS/1.2, HTTP/1.1"]):
        check(offers_seen(*offers) in ("", "foo"), f"the worker gets the offer {offers}")
    for offer in ("tcp", "SPDY/3.1", "ssh2"):
        check(offers_seen(offer) == offer, f"the worker does not get the offer {offer}")
    serving_task(scene, proxy, "chat", "chat.test")
    Websocket(proxy.client, "chat.test/ws").check_echoes()


@test()
def test_no_request_passes_through_a_tunnel_that_a_worker_has_opened_by_mistake(scene):
    proxy = Proxy(scene)
    task = serving(scene, proxy, "web", APP)
    openers = [f"CONNECT {APP}:80 HTTP/1.1\r\nHost: {APP}:80\r\n\r\n",
               f"GET /?status=101 HTTP/1.1\r\nHost: {APP}\r\nConnection: Upgrade\r\nUpgrade: foo\r\n\r\n"]
    for opener in openers:
        with proxy.client.socket_to(APP) as s:
            s.sendall(opener.encode())
            status = int(s.recv(4096).split()[1])
            try:
                s.sendall(f"GET / HTTP/1.1\r\nHost: {APP}\r\nX-Real-IP: forged\r\n\r\n".encode())
                s.recv(4096)
            except ConnectionError:
                pass
        check("forged" not in str(task.requests()), f"an unchecked request has followed {opener!r}")
        check(status in (405, 502), f"{opener!r} gets {status}")
