"""Tests that a client cannot choose what a worker, `allow` or an authentication server takes for its address, scheme or
host, whether it connects directly or through a trusted load balancer."""
import json
import subprocess
import urllib.parse

from rig import HAProxy, check, free_port, test
from rig.proxy.client import Client
from rig.proxy.options import raw_status, seen, serving
from rig.proxy.proxy import Proxy

APP, INNER, CLIENT = "app.test", "inner.test", "203.0.113.5"
# A common load balancer passes these on as the client has sent them.
PASSED_ON = [(name, "forged") for name in """
    Forwarded Forwarded-For X-Forwarded X-Real-IP X_Real_IP X.Real.IP X-Forwarded-Host X-Forwarded-Port X-Forwarded-Ssl
    X-Forwarded-Prefix X-Forwarded-Scheme X-Forwarded-Server X-Forwarded-Protocol X_Forwarded_For X-Forwarded_Proto
    X.Forwarded.For X_Forwarded-User Client-IP X-Client-IP True-Client-IP X-Cluster-Client-IP X-Scheme X-Url-Scheme
    Front-End-Https X-Original-URL X-Rewrite-URL X-Host X-Original-Host X-Original-Forwarded-For
    X-Forwarded-Uri""".split()] + [("Connection", "X-Forwarded-For, x-real-ip")]
FORGED = [*PASSED_ON, ("X-Forwarded-For", "10.9.9.9"), ("X-Forwarded-For", "forged"), ("X-Forwarded-Proto", "https")]


def told(headers):
    """Returns those of a worker's headers that the test has not sent for other reasons."""
    return {name: values for name, values in headers.items()
            if name not in ("host", "x-request-id", "accept", "user-agent")}


def description(way, scheme="http"):
    """Returns the headers for a request that has come by the addresses in `way`."""
    return {"x-real-ip": [way.split(",")[0]], "x-forwarded-for": [way], "x-forwarded-proto": [scheme],
            "x-forwarded-host": [APP], "x-forwarded-port": ["443" if scheme == "https" else "80"]}


def seen_by_http2(proxy, headers):
    words = [word for name, value in headers if name != "Connection" for word in ("-H", f"{name}: {value}")]
    done = subprocess.run(["curl", "-sSf", "--noproxy", "*", "--http2-prior-knowledge", "--connect-to",
                           f"::127.0.0.1:{proxy.http_port}", *words, f"http://{APP}/"],
                          capture_output=True, text=True, timeout=30, check=False)
    check(done.returncode == 0, done.stderr)
    return json.loads(done.stdout)


def check_told(proxy, headers, wanted):
    for arrived in (seen(proxy.client, APP, headers), seen_by_http2(proxy, headers)):
        check(told(arrived["headers"]) == wanted, f"after {headers[-3:]}, the worker sees {told(arrived['headers'])}")


def behind_balancers(scene, **more):
    return Proxy(scene, more={"proxy": {"trusted": ["127.0.0.1", "10.0.0.0/16"], **more}})


@test()
def test_a_direct_client_chooses_no_forwarded_header(scene):
    for name, trusted in (("alone", {}), ("beside", {"trusted": ["10.0.0.0/16"]})):
        proxy = Proxy(scene, name, more={"proxy": trusted})
        serving(scene, proxy, f"web-{name}", APP)
        check_told(proxy, [*FORGED, ("X-Forwarded-User", "root")], description("127.0.0.1"))
        for one in [*PASSED_ON, ("CF-Connecting-IP", "forged"), ("Fastly-Client-IP", "forged")]:
            check(told(seen(proxy.client, APP, [one])["headers"]) == description("127.0.0.1"), f"{one} arrives")
        for host in (f"{APP}:80@other.test", f"{APP}:80,other.test", f"{APP}:80 other.test", f"{APP}:80.other.test"):
            check(raw_status(proxy.client, f"GET / HTTP/1.1\r\nHost: {host}\r\n\r\n") == 400, f"{host} is served")


@test()
def test_a_client_behind_a_balancer_chooses_no_forwarded_header(scene):
    proxy = behind_balancers(scene)
    serving(scene, proxy, "web", APP)
    # The client has written what precedes its address, and the balancers have written the rest.
    for lines, way in (([CLIENT], CLIENT), ([f"10.9.9.9, {CLIENT}"], CLIENT), (["10.9.9.9", f"{CLIENT}:4711"], CLIENT),
                       ([f'10.9.9.9, ", {CLIENT}'], CLIENT), ([f'10.9.9.9, 10.0.0.1"\\, {CLIENT}'], CLIENT),
                       ([f"x, {CLIENT}, 10.0.0.7"], f"{CLIENT}, 10.0.0.7"), (["x, [2001:db8::1]:1"], "2001:db8::1")):
        headers = [*PASSED_ON, *(("X-Forwarded-For", line) for line in lines)]
        check_told(proxy, headers, description(f"{way}, 127.0.0.1"))
    for lines, scheme in ((["https"], "https"), (["HTTPS"], "https"), (["wss"], "https"), (["https, http"], "http"),
                          (["https", "http"], "http"), (['", https'], "https"), (["javascript"], "http")):
        check_told(proxy, [("X-Forwarded-Proto", line) for line in lines], description("127.0.0.1", scheme))
    check(seen(proxy.client, APP, [("X-Forwarded-User", "alice")])["headers"]["x-forwarded-user"] == ["alice"],
          "the balancer cannot name the user")


@test()
def test_a_balancer_may_name_an_ipv6_client_with_its_port(scene):
    proxy = behind_balancers(scene)
    serving(scene, proxy, "web", APP)
    client = seen(proxy.client, APP, [("X-Forwarded-For", "[2001:db8::1]:50123")])["headers"]["x-real-ip"]
    check(client == ["2001:db8::1"], f"the worker takes {client} for the client")


@test()
def test_a_balancer_that_names_no_client_passes_no_allow(scene):
    proxy = behind_balancers(scene, auth={"sso": "forward backend://sso/check"})
    server = serving(scene, proxy, "sso", backend="sso")
    serving(scene, proxy, "web", APP, INNER, options=[f"{INNER} allow=10.0.0.0/8,127.0.0.0/8", f"{APP} auth=sso"])
    named = {"10.9.9.9": "10.9.9.9", "10.0.0.7": "10.0.0.7", f"{CLIENT}, 10.9.9.9, 10.0.0.7": "10.9.9.9",
             f'10.9.9.9, ", {CLIENT}': CLIENT}
    unnamed = [None, "", ",", "unknown", "10.9.9.9x", "10.9.9", "10.9.9.9,", "unknown, 10.0.0.7",
               f"{CLIENT}, 10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4"]
    for line in (*named, *unnamed):
        headers = [*PASSED_ON, *([] if line is None else [("X-Forwarded-For", line)])]
        client = named.get(line, "0.0.0.0")
        status = proxy.client.get(INNER, headers).status
        check(status == (200 if client.startswith("10.") else 403), f"{line!r} gets {status}")
        proxy.client.get(APP, headers)
        asked = server.requests()[-1]["headers"]
        check(asked["x-forwarded-for"] == asked["x-real-ip"] == [client] and "forged" not in str(asked),
              f"for {line!r}, the authentication server gets {asked}")


@test()
def test_a_proxy_header_that_names_no_client_passes_no_allow(scene):
    proxy = behind_balancers(scene, proxy_protocol=True)
    task = serving(scene, proxy, "web", APP, options=["allow=10.0.0.0/8,127.0.0.0/8"])
    local = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0"
    for header, wanted in ((b"PROXY UNKNOWN\r\n", 403), (local, 403), (b"PROXY TCP4 10.9.9.9 10.0.0.1 1 80\r\n", 200),
                           (b"PROXY TCP4 10.0.0.7 10.0.0.1 1 80\r\n", 200)):
        status = raw_status(proxy.client, f"GET / HTTP/1.1\r\nHost: {APP}\r\nX-Real-IP: forged\r\n\r\n", header)
        check(status == wanted, f"{header} gets {status}")
    clients = [one["headers"]["x-real-ip"] for one in task.requests()]
    check(clients == [["10.9.9.9"], ["10.0.0.7"]], clients)


@test()
def test_the_shipped_file_removes_forwarded_headers_unless_a_named_balancer_sends_them(scene):
    for name, variables in (("direct", []), ("beside", ["TRUSTED_BALANCER=10.0.0.0/16"]),
                            ("behind", ["TRUSTED_BALANCER=127.0.0.0/8"])):
        port = free_port()
        haproxy = HAProxy(scene, name, extra_backends=f"""
    server echo 127.0.0.1:{port}

frontend echo
    bind 127.0.0.1:{port}
    http-request return status 200 content-type text/plain lf-string %[req.hdrs]
""")
        haproxy.inside = ["env", *variables]
        lines = urllib.parse.unquote(Client(haproxy.start().http_port).get(APP, FORGED).body).strip().splitlines()
        if name == "behind":
            check("x-forwarded-proto: https" in lines, f"behind a balancer, the worker sees {lines}")
        else:
            check(lines == [f"host: {APP}", "x-forwarded-for: 127.0.0.1"], f"{name}: the worker sees {lines}")
