"""Tests that `shoal proxy` routes requests as the conformance suites of Kubernetes demand of other proxies.

The routes, requests and expected results are those of two suites by the Kubernetes Authors, restated for shoal:

- kubernetes-sigs/ingress-controller-conformance at f91a799, `features/*.feature`. Of its 30 cases, only the one about
  an unknown ingress class is missing, because it checks a resource's status and sends no request.
- kubernetes-sigs/gateway-api at 4564255, the core tests of HTTPRoute in `conformance/tests`. The 14 below send requests
  and have a meaning outside Kubernetes. The others are about the status of resources, kinds of Service, ReferenceGrant,
  or the status 500 for a rule whose backend is missing or invalid. shoal answers 503 for a route without a task.

In the Gateway API, a wildcard covers several labels, so it is written `**` here. In an Ingress it covers one label."""
import collections
import json
import pathlib

from rig import check, test
from rig.proxy.authorities import Authority
from rig.proxy.client import Client
from rig.proxy.echo import EchoWorker, attached_task
from rig.proxy.proxy import Proxy

ANY = "gateway.test"  # This is the host of the requests for which a suite names none.
EXACT = "match=exact"
DEFAULT = ""  # A task that names neither a route nor a backend gets the default route.


def serve(scene, proxy, *rules):
    """Starts a task for each rule, with a backend of its own, and waits until all of them serve.

    A rule is the name of a worker, a string of routes, and any number of route options."""
    proxy.wait_serving(*(
        attached_task(scene, proxy, f"rule-{number}", EchoWorker(worker).port, *routes.split(),
                      backend=f"rule-{number}" if routes else None, route_option=options or None)
        for number, (worker, routes, *options) in enumerate(rules)))
    return proxy.client


def proxy_with_certificate(scene, *hosts):
    """Starts a proxy with a certificate for `hosts`. Returns the proxy and an HTTPS client that verifies host names."""
    authority, proxy = Authority(scene), Proxy(scene, https=True)
    pathlib.Path(proxy.certificates, "site.pem").write_text("".join(authority.issue(*hosts)), encoding="ascii")
    secure = Client(proxy.https_port, authority.ca_file)
    secure.wait_certificate(hosts[0])
    return proxy, secure


def expect(client, *cases):
    """Sends each case's request, and reports all wrong answers together.

    A case is a URL, optionally a dictionary of request headers, and the expected worker or HTTP status. A worker must
    receive the URL's host and path unchanged."""
    wrong = []
    for url, *headers, wanted in cases:
        answer = client.get(url, dict(*headers).items())
        found = answer.worker if answer.status == 200 else answer.status
        if found != wanted:
            wrong.append(f"{url} {dict(*headers)}: {found}, not {wanted}")
        elif answer.worker:
            seen = json.loads(answer.body)
            if seen["headers"]["host"] + seen["target"] not in (url, f"{url}/"):
                wrong.append(f"{url} arrives as {seen}")
    check(not wrong, "\n".join(wrong))


@test()
def test_ingress_conformance_of_the_default_backend(scene):
    """The suite wants a Server header in each response. Its worker sends none, and neither does ours."""
    client = serve(scene, Proxy(scene), ("echo", DEFAULT, "response_header=Server: shoal"))
    for method, host, path in (("GET", "my-host", "/"), ("GET", "my-host", "/sub-path"), ("POST", "some-host", "/"),
                               ("PUT", "127.0.0.1", "/resource"), ("DELETE", "some-host", "/resource"),
                               ("PATCH", "my-host", "/resource")):
        with client.socket_to(host) as connection, connection.makefile("rb") as reader:
            connection.sendall(f"{method} {path} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: Go-http-client/1.1\r\n"
                               "Content-Length: 0\r\nConnection: close\r\n\r\n".encode())
            head, _, body = reader.read().decode().partition("\r\n\r\n")
        status, *lines = head.lower().split("\r\n")
        check(status.startswith("http/1.1 200") and "x-worker: echo" in lines, f"{method} {host}{path}: {head}")
        check({"content-length", "content-type", "date", "server"} <= {line.partition(":")[0] for line in lines},
              f"the response to {method} {host}{path} lacks a header: {head}")
        seen = json.loads(body)
        check((seen["method"], seen["target"], seen["version"], seen["headers"]["user-agent"]) ==
              (method, path, "HTTP/1.1", "Go-http-client/1.1"), f"{method} {host}{path} arrives as {seen}")


@test()
def test_ingress_conformance_of_host_rules(scene):
    proxy, secure = proxy_with_certificate(scene, "foo.bar.com")
    plain = serve(scene, proxy, ("wildcard", "*.foo.com"), ("named", "foo.bar.com", "plain_http=true"))
    expect(secure, ("foo.bar.com", "named"))
    expect(plain, ("foo.bar.com", "named"), ("subdomain.bar.com", 404),
           ("bar.foo.com", "wildcard"), ("baz.bar.foo.com", 404), ("foo.com", 404))


@test()
def test_ingress_conformance_of_path_rules(scene):
    """The suite has 16 cases here, of which two are the same."""
    exact, prefix, mixed, slash = (f"{kind}-path-rules" for kind in ("exact", "prefix", "mixed", "trailing-slash"))
    client = serve(scene, Proxy(scene),
                   ("foo-exact", f"{exact}/foo {mixed}/foo", EXACT),
                   ("foo-prefix", f"{prefix}/foo {mixed}/foo"),
                   ("aaa-bbb", f"{prefix}/aaa/bbb"),
                   ("aaa", f"{prefix}/aaa"),
                   ("aaa-bbb-slash", f"{slash}/aaa/bbb/"),
                   ("foo-slash-exact", f"{slash}/foo/", EXACT))
    expect(client,
           (f"{exact}/foo", "foo-exact"), (f"{exact}/foo/", 404), (f"{exact}/FOO", 404), (f"{exact}/bar", 404),
           (f"{prefix}/foo", "foo-prefix"), (f"{prefix}/foo/", "foo-prefix"), (f"{prefix}/FOO", 404),
           (f"{prefix}/aaa/bbb", "aaa-bbb"), (f"{prefix}/aaa/bbb/ccc", "aaa-bbb"), (f"{prefix}/aaa/ccc", "aaa"),
           (f"{prefix}/aaaccc", 404),
           (f"{mixed}/foo", "foo-exact"),
           (f"{slash}/aaa/bbb", "aaa-bbb-slash"), (f"{slash}/aaa/bbb/", "aaa-bbb-slash"), (f"{slash}/foo", 404))
    # The suite lacks these cases. Without them, a proxy that ignored two of the rules would pass.
    expect(client, (f"{mixed}/foo/bar", "foo-prefix"), (f"{slash}/foo/", "foo-slash-exact"))


@test()
def test_ingress_conformance_of_load_balancing(scene):
    proxy, names = Proxy(scene), {f"replica-{number}" for number in range(10)}
    proxy.wait_serving(*(attached_task(scene, proxy, name, EchoWorker(name).port) for name in names))
    found = {proxy.client.who("load-balancing") for _ in range(100)}
    check(found == names, f"100 requests are answered by {found}")


@test()
def test_gateway_conformance_of_a_simple_route(scene):
    expect(serve(scene, Proxy(scene), ("v1", DEFAULT)), (ANY, "v1"))


@test()
def test_gateway_conformance_across_namespaces(scene):
    """shoal has no namespaces. The nearest case is a route and a service that different people define."""
    proxy = Proxy(scene, more={"proxy": {"routes": ["* web"]}})
    proxy.wait_serving(attached_task(scene, proxy, "web", EchoWorker("web").port, backend="web"))
    expect(proxy.client, (ANY, "web"))


@test()
def test_gateway_conformance_of_multiple_gateways(scene):
    """A task's route holds for every proxy, so the routes of only one proxy are in that proxy's settings."""
    first = Proxy(scene, "first", more={"proxy": {"routes": ["* v2"]}})
    second = Proxy(scene, "second", join=[first], more={"proxy": {"routes": ["* v3"]}})
    shared, v2, v3 = (attached_task(scene, [first, second], name, EchoWorker(name).port, *routes, backend=name)
                      for name, *routes in (("v1", "*/shared"), ("v2",), ("v3",)))
    first.wait_serving(shared, v2)
    second.wait_serving(shared, v3)
    expect(first.client, (f"{ANY}/shared", "v1"), (ANY, "v2"))
    expect(second.client, (f"{ANY}/shared", "v1"), (ANY, "v3"))


@test()
def test_gateway_conformance_of_exact_paths(scene):
    expect(serve(scene, Proxy(scene), ("v1", "*/one", EXACT), ("v2", "*/two", EXACT)),
           (f"{ANY}/one", "v1"), (f"{ANY}/two", "v2"),
           (ANY, 404), (f"{ANY}/one/example", 404), (f"{ANY}/two/", 404), (f"{ANY}/Two", 404))


@test()
def test_gateway_conformance_of_header_matching(scene):
    """A request with `version: two` and `color: blue` matches two of the suite's rules equally well, and the suite lets
    the earlier rule win. shoal's routes have no order, so the last rule below states that choice."""
    client = serve(scene, Proxy(scene),
                   ("v1", "*[version:one]"),
                   ("v2", "*[version:two]"),
                   ("v1", "*[version:two][color:orange]"),
                   ("v1", "*[color:blue] *[color:green]"),
                   ("v2", "*[color:red] *[color:yellow]"),
                   ("v2", "*[version:two][color:blue]"))
    expect(client,
           (ANY, {"Version": "one"}, "v1"), (ANY, {"Version": "two"}, "v2"),
           (ANY, {"Version": "two", "Color": "orange"}, "v1"), (ANY, {"Version": "two", "Color": "blue"}, "v2"),
           (ANY, {"Color": "orange"}, 404), (ANY, {"Some-Other-Header": "one"}, 404),
           (ANY, {"Color": "blue"}, "v1"), (ANY, {"Color": "green"}, "v1"),
           (ANY, {"Color": "red"}, "v2"), (ANY, {"Color": "yellow"}, "v2"), (ANY, {"Color": "purple"}, 404))


@test()
def test_gateway_conformance_of_paths_or_headers(scene):
    expect(serve(scene, Proxy(scene), ("v1", DEFAULT), ("v1", "*[version:one]"), ("v2", "*/v2 *[version:two]")),
           (ANY, "v1"), (f"{ANY}/example", "v1"), (ANY, {"Version": "one"}, "v1"),
           (f"{ANY}/v2", "v2"), (f"{ANY}/v2/example", "v2"), (ANY, {"Version": "two"}, "v2"), (f"{ANY}/v2/", "v2"),
           (f"{ANY}/v2example", "v1"), (f"{ANY}/foo/v2/example", "v1"))


@test()
def test_gateway_conformance_of_matching_across_routes(scene):
    client = serve(scene, Proxy(scene),
                   ("v1", "example.com example.net"),
                   ("v1", "example.com example.net", "match_header=version: one"),
                   ("v2", "example.com/v2"),
                   ("v2", "example.com", "match_header=version: two"))
    expect(client,
           ("example.com", "v1"), ("example.com/example", "v1"), ("example.net/example", "v1"),
           ("example.com/example", {"Version": "one"}, "v1"),
           ("example.com/v2", "v2"), ("example.net/v2", "v1"), ("example.com/v2/example", "v2"),
           ("example.com", {"Version": "two"}, "v2"))


@test()
def test_gateway_conformance_of_the_order_of_paths(scene):
    client = serve(scene, Proxy(scene),
                   ("v1", "*/match", EXACT), ("v2", "*/match/exact", EXACT), ("v3", "*/match/exact/one", EXACT),
                   ("v3", "*/match/"), ("v1", "*/match/prefix/"), ("v2", "*/match/prefix/one"))
    expect(client,
           (f"{ANY}/match/exact/one", "v3"), (f"{ANY}/match/exact", "v2"), (f"{ANY}/match", "v1"),
           (f"{ANY}/match/prefix/one/any", "v2"), (f"{ANY}/match/prefix/any", "v1"), (f"{ANY}/match/any", "v3"))


@test()
def test_gateway_conformance_of_hostname_intersection(scene):
    """In the suite, a route holds for the host names that it has in common with a listener. shoal's listeners have no
    host names, so these tasks claim the common names directly."""
    client = serve(scene, Proxy(scene),
                   ("v1", "very.specific.com/s1 **.anotherwildcard.io/s4"),
                   ("v2", "foo.wildcard.io/s2 bar.wildcard.io/s2 foo.bar.wildcard.io/s2"),
                   ("v3", "very.specific.com/s3"),
                   ("v2", "first.com sub.first.com second.com sub.second.com"))
    served = {"v1": """very.specific.com/s1 very.specific.com:1234/s1 foo.anotherwildcard.io/s4
                       bar.anotherwildcard.io/s4 foo.bar.anotherwildcard.io/s4""",
              "v2": """foo.wildcard.io/s2 bar.wildcard.io/s2 foo.bar.wildcard.io/s2
                       first.com sub.first.com second.com sub.second.com""",
              "v3": "very.specific.com/s3",
              404: """non.matching.com/s1 foo.nonmatchingwildcard.io/s1 foo.wildcard.io/s1
                      non.matching.com/s2 wildcard.io/s2 very.specific.com/s2
                      non.matching.com/s3 foo.specific.com/s3 foo.wildcard.io/s3
                      anotherwildcard.io/s4 foo.wildcard.io/s4 very.specific.com/s4
                      specific.but.wrong.com/s5 wildcard.io/s5 third.com sub.third.com
                      very.specific.com/non-matching-prefix foo.wildcard.io/non-matching-prefix
                      foo.anotherwildcard.io/non-matching-prefix"""}
    expect(client, *((url, wanted) for wanted, urls in served.items() for url in urls.split()))


@test()
def test_gateway_conformance_of_listener_hostnames(scene):
    expect(serve(scene, Proxy(scene), ("v1", "bar.com"), ("v2", "foo.bar.com"), ("v3", "**.bar.com **.foo.com")),
           ("bar.com", "v1"), ("foo.bar.com", "v2"), ("baz.bar.com", "v3"), ("boo.bar.com", "v3"),
           ("multiple.prefixes.bar.com", "v3"), ("multiple.prefixes.foo.com", "v3"),
           ("foo.com", 404), ("no.matching.host", 404))


@test()
def test_gateway_conformance_of_https(scene):
    proxy, secure = proxy_with_certificate(scene, "example.org", "second-example.org", "unknown-example.org")
    serve(scene, proxy, ("v1", "example.org"), ("v2", "second-example.org"))
    expect(secure, ("example.org", "v1"), ("second-example.org", "v2"), ("unknown-example.org", 404))


@test()
def test_gateway_conformance_of_redirects(scene):
    """The suite's default status is 302. shoal's is 308, so both rules name their status."""
    statuses = {"/hostname-redirect": 302, "/host-and-status": 301}
    client = serve(scene, Proxy(scene), *(
        ("target", f"example.org{path}", f"redirect_from={ANY}", f"redirect_status={status}")
        for path, status in statuses.items()))
    for path, status in statuses.items():
        answer = client.get(ANY + path)
        check((answer.status, answer.headers["Location"]) == (status, f"http://example.org{path}"),
              f"{path} gets {answer.status} to {answer.headers['Location']}")


@test()
def test_gateway_conformance_of_request_headers(scene):
    changes = {
        "set": ["X-Header-Set: set-overwrites-values"],
        "add": ["+X-Header-Add: add-appends-values"],
        "remove": ["X-Header-Remove:"],
        "multiple": ["X-Header-Set-1: header-set-1", "X-Header-Set-2: header-set-2", "+X-Header-Add-1: header-add-1",
                     "+X-Header-Add-2: header-add-2", "+X-Header-Add-3: header-add-3", "X-Header-Remove-1:",
                     "X-Header-Remove-2:"],
        "case-insensitivity": ["X-Header-Set: header-set", "+X-Header-Add: header-add", "X-Header-Remove:"]}
    client = serve(scene, Proxy(scene), *(("v1", f"*/{path}", *(f"request_header={change}" for change in some))
                                          for path, some in changes.items()))
    # Each case has the headers that the client sends, and all headers of the form X-Header-* that must arrive.
    for path, sent, wanted in (
            ("set", {}, {"set": "set-overwrites-values"}),
            ("set", {"X-Header-Set": "some-other-value"}, {"set": "set-overwrites-values"}),
            ("add", {}, {"add": "add-appends-values"}),
            ("add", {"X-Header-Add": "some-other-value"}, {"add": "some-other-value,add-appends-values"}),
            ("remove", {"X-Header-Remove": "val"}, {}),
            ("multiple", {"X-Header-Set-2": "set-val-2", "X-Header-Add-2": "add-val-2", "X-Header-Remove-2": "val"},
             {"set-1": "header-set-1", "set-2": "header-set-2", "add-1": "header-add-1",
              "add-2": "add-val-2,header-add-2", "add-3": "header-add-3"}),
            ("case-insensitivity", {"x-header-set": "old-set", "x-header-add": "old-add", "x-header-remove": "old"},
             {"set": "header-set", "add": "old-add,header-add"})):
        answer = client.get(f"{ANY}/{path}", [*sent.items(), ("Another-Header", "kept")])
        check(answer.worker == "v1", f"/{path} gets {answer.status}")
        seen = json.loads(answer.body)["headers"]
        found = {name.removeprefix("x-header-"): value for name, value in seen.items() if name.startswith("x-header-")}
        check(found == wanted and seen.get("another-header") == "kept", f"/{path} with {sent} arrives with {seen}")


@test()
def test_gateway_conformance_of_weights(scene):
    """The suite's weighted backends are versions of one backend here. It tolerates five percentage points."""
    proxy, percentages = Proxy(scene), {"v1": 70, "v2": 30, "v3": 0}
    proxy.wait_serving(*(attached_task(scene, proxy, name, EchoWorker(name).port,
                                       more={"node": {"tags": {"version": name}}}) for name in percentages))
    for name, percentage in percentages.items():
        proxy.command("share", "shoal", f"version={name}", f"{percentage}%")
    found = collections.Counter(proxy.client.who(ANY) for _ in range(500))
    check(set(found) == {"v1", "v2"} and abs(found["v1"] / 5 - percentages["v1"]) <= 5, f"500 requests go to {found}")
