"""Defines scenarios with requests and responses of unusual size or syntax, to compare shoal with nginx and Caddy."""
import contextlib
import random
import threading
import time

from rig import Failure, check
from rig.reference.clients import CURLS, NODES, check_websocket, head_of, raw, reply_on
from rig.reference.exchange import exchange, expect, expect_deliveries
from rig.reference.worker import Script, echo_websocket

LARGE = random.Random(1).randbytes(8_000_000)
STICKY_COOKIE = "shoal_"  # The name of the cookie that a sticky route adds begins with this.
HINTS = "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n"
FINAL_HEAD = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n"


def cookies(count, size):
    chance = random.Random(size)  # Use random values, because HTTP/2 would compress repetitive ones.
    return [f"c{number}={chance.randbytes(size // 2).hex()}" for number in range(count)]


@exchange("four cookies of 3.9 kB", CURLS + NODES, values=cookies(4, 3900))
@exchange("cookies of 58 kB", CURLS[:1] + NODES, values=cookies(15, 3900))
def request_cookies(front, client, values):
    script = Script()
    expect(client.fetch(front, script.path, headers=[("Cookie", "; ".join(values))]))
    check(expect_deliveries(script).header("cookie") == "; ".join(values), "the worker gets other cookies")


@exchange("a response that sets four cookies of 3.9 kB", CURLS, values=cookies(4, 3900))
@exchange("a response that sets 58 kB of cookies", CURLS, values=cookies(15, 3900))
@exchange("a response that sets 150 cookies", CURLS, values=cookies(150, 10))
def response_cookies(front, client, values):
    script = Script(lambda request: request.answer(headers=[("Set-Cookie", value) for value in values]))
    reply = client.fetch(front, script.path)
    expect(reply)
    found = [value for name, value in reply.headers if name == "set-cookie" and not value.startswith(STICKY_COOKIE)]
    check(found == values, "the client gets other cookies")


@exchange("150 request headers", CURLS, headers=[(f"x-field-{number}", "1") for number in range(150)])
@exchange("a header with an underscore", CURLS, headers=[("api_key", "1")])
@exchange("a header in UTF-8", CURLS, headers=[("x-name", "Zoë".encode().decode("latin-1"))])
def request_headers(front, client, headers):
    script = Script()
    expect(client.fetch(front, script.path, headers=headers))
    request = expect_deliveries(script)
    check(all(request.header(name) == value for name, value in headers), "the worker lacks a header")


@exchange("a URL of 20 kB", CURLS, rest="?q=" + "x" * 20000)
@exchange("a URL with characters that browsers do not escape", CURLS, rest="a|b[1]^?q={x}|`^\\[]")
@exchange("a URL with escapes and empty segments", CURLS, rest="a%2Fb//c%20d;v=1?x=%zz&y=%00")
@exchange("a query in UTF-8", CURLS, rest="?q=é")
def targets(front, client, rest):
    script = Script()
    expect(client.fetch(front, script.path + rest))
    check(expect_deliveries(script).target == (script.path + rest).encode().decode("latin-1"), "another target")


@exchange("an upload of 8 MB", CURLS + NODES, method="POST", body=LARGE)
@exchange("an upload that waits for 100 Continue", CURLS, method="PUT", body=LARGE[:50000],
          headers=[("Expect", "100-continue")])
@exchange("a GET with a body", CURLS, method="GET", body=b"{}")
@exchange("an unknown method", CURLS, method="QUERY", body=b"{}")
def uploads(front, client, method, body, headers=()):
    script = Script()
    expect(client.fetch(front, script.path, method, headers, body))
    request = expect_deliveries(script)
    check((request.method, request.body) == (method, body), f"the worker gets {len(request.body)} bytes")


def chunks_and_trailer(request):
    request.begin(headers=[("Transfer-Encoding", "chunked")])
    request.chunk(b"ok")
    request.send("0\r\nX-Sum: 1\r\n\r\n")


def until_close(request):
    request.send(b"HTTP/1.0 200 OK\r\n\r\n" + LARGE)
    request.close()


def early_hints(request):
    request.send(HINTS)
    request.send(f"{FINAL_HEAD}ok")


@exchange("a download of 8 MB", CURLS + NODES, act=lambda request: request.answer(body=LARGE), body=LARGE)
@exchange("a download that ends with its connection", CURLS, act=until_close, body=LARGE)
@exchange("a response with a trailer", CURLS, act=chunks_and_trailer)
@exchange("103 Early Hints", CURLS, act=early_hints)
@exchange("304 with a length", CURLS, act=lambda request: request.begin(304, [("Content-Length", 5)]), status=304,
          body=b"")
@exchange("HEAD", CURLS, act=lambda request: request.answer(), method="HEAD", body=b"")
@exchange("a response with line feeds alone", CURLS, act=lambda r: r.send("HTTP/1.1 200 OK\nContent-Length: 2\n\nok"))
@exchange("a response with its length twice", CURLS, act=lambda r: r.answer(headers=[("Content-Length", 2)]))
@exchange("a response header with a space in its name", CURLS, act=lambda r: r.answer(headers=[("X Served", "a")]))
def downloads(front, client, act, method="GET", status=200, body=b"ok"):
    expect(client.fetch(front, Script(act).path, method), status, body)


@exchange("103 Early Hints in one packet with the final headers", CURLS)
def hints_with_the_head(front, client):
    def act(request):
        request.send(HINTS + FINAL_HEAD)
        time.sleep(0.3)
        request.send("ok")
    try:
        expect(client.fetch(front, Script(act).path, give_up_after=5))
    except Failure as failure:
        raise Failure("the body does not arrive") from failure


@exchange("HTTP/1.0", text="GET PATH HTTP/1.0\r\nHost: HOST\r\n\r\n")
@exchange("a whole URL as the target", text="GET http://HOSTPATH HTTP/1.1\r\nHost: HOST\r\n\r\n")
@exchange("an offer of h2c, as Java makes it", text="GET PATH HTTP/1.1\r\nHost: HOST\r\nUpgrade: h2c\r\n"
          "Connection: Upgrade, HTTP2-Settings\r\nHTTP2-Settings: AAEAAEAA\r\n\r\n")
def forms(front, text):
    script = Script()
    expect(reply_on(raw(front, text.replace("PATH", script.path))))
    check(expect_deliveries(script).target == script.path, "the worker gets a whole URL as the target")


@exchange("two requests in one packet")
def pipelining(front):
    script = Script()
    with raw(front, head_of(script) + head_of(script, "Connection: close")).makefile("rb") as reader:
        check(reader.read().count(b"HTTP/1.1 200") == 2, "an answer is missing")


@exchange("the case of header names")
def header_case(front):
    reply = reply_on(raw(front, head_of(Script(lambda request: request.answer(headers=[("X-Total-Count", 1)])))))
    check("X-Total-Count" in dict(reply.headers), "lower case")


@exchange("a websocket")
def websocket(front):
    check_websocket(front, Script(echo_websocket))


@exchange("120 requests that wait for each other on one connection", NODES[1:])
def many_streams(front, client):
    together = threading.Barrier(120)

    def act(request):
        with contextlib.suppress(threading.BrokenBarrierError):
            together.wait(20)
        request.answer(503 if together.broken else 200)
    expect(client.fetch(front, Script(act).path, copies=together.parties))
