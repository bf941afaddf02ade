"""Tests the route options at their boundary values, and the ways in which HAProxy stops reading a connection. These
depend on HAProxy's version, so they run with each one."""
from rig import check, test
from rig.proxy.client import Websocket
from rig.proxy.options import raw_status, seen, serving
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
