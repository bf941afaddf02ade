"""Defines the exchanges with forward authentication. Each one checks what the client, the authentication server and the
worker see. They run with each way of addressing that server."""
import collections
import random

from rig import check
from rig.reference.auth_fronts import ADDRESSES, CHECK, COOKIES, Guarded
from rig.reference.clients import CURLS
from rig.reference.exchange import exchange, expect

GROUP = "forward_auth"
USER = ("X-User", "alice")
QUERY = "a%20b?x=1&y=%26+z"
# A response of the authentication server or of the worker.
Response = collections.namedtuple("Response", "status headers body is_chunked", defaults=[200, (), b"ok", False])


class Caller:
    """A client that sends its requests to one service."""

    def __init__(self, client, service):
        self.client, self.service, self.name = client, service, f"({client.name}, server by {service})"


# Both versions of HTTP run with the first kind of address. The other kinds take turns, to keep the test short.
CALLERS = [Caller(CURLS[0], ADDRESSES[0]), *(Caller(CURLS[(1 + n) % 2], each) for n, each in enumerate(ADDRESSES))]


def text(size):
    """Returns text that compresses badly, and whose parts cannot be swapped unnoticed."""
    return random.Random(size).randbytes(size).hex()[:size]


def fields(prefix, count, size):
    return [(f"{prefix}-{number}", text(size + number)[:size]) for number in range(count)]


def cookie_header(count, size):
    return [("Cookie", "; ".join(f"{name}={value}" for name, value in fields("c", count, size)))]


def set_cookies(count, size):
    return [("Set-Cookie", f"{name}={text(size)}; Path=/; Expires=Fri, 01 Jan 2100 00:00:00 GMT")
            for name in COOKIES[:count]]


def sender_of(response):
    def send(request):
        request.read()
        if not response.is_chunked:
            return request.answer(response.status, response.headers, response.body)
        request.begin(response.status, [*response.headers, ("Transfer-Encoding", "chunked")])
        for start in range(0, len(response.body), 5000):
            request.chunk(response.body[start:start + 5000])
        return request.chunk(b"")
    return send


def values_by_name(headers):
    """Groups the values of headers. A proxy may join repeated headers with commas, except for Set-Cookie."""
    found = collections.defaultdict(list)
    for name, value in headers:
        found[name.lower()].append(value)
    return {name: sorted(values) if name == "set-cookie" else ",".join(values).replace(", ", ",")
            for name, values in found.items()}


def expect_headers(who, headers, wanted, absent=()):
    found = values_by_name(headers)
    for name, value in values_by_name(wanted).items():
        check(name in found, f"the {who} lacks {name}")
        check(found[name] == value, f"the {who} gets another {name}")
    for name in absent:
        check(name.lower() not in found, f"the {who} gets {name}")


def run(front, client, headers=(), forged=(), method="GET", body=None, verdict=Response(headers=[USER]),
        response=Response()):
    """Sends a request with `headers`, and with the headers `forged`, which the proxy may replace. The
    authentication server answers with `verdict`, and the worker with `response`."""
    script = Guarded(sender_of(verdict), sender_of(response))
    target = script.path + QUERY
    reply = client.client.fetch(front, target, method, [*headers, *forged], body, client.service, give_up_after=30)
    is_admitted = verdict.status < 300
    check(is_admitted or not script.requests, "a refused request reaches the worker")
    final = response if is_admitted else verdict
    expect(reply, final.status, b"" if method == "HEAD" else final.body)

    check(len(script.questions) == 1, f"the server is asked {len(script.questions)} times")
    question = script.questions[0]
    check((question.method, question.target.partition("?")[0], question.body) == ("GET", CHECK.path, b""),
          f"the server gets {question.method} {question.target} with {len(question.body)} bytes")
    expect_headers("server", question.headers, [
        *headers, ("X-Forwarded-Method", method), ("X-Forwarded-Uri", target), ("X-Forwarded-Proto", "https"),
        ("X-Forwarded-Host", f"{client.service}.tls.test:{front.https}"), ("X-Forwarded-For", "127.0.0.1")])
    if not is_admitted:
        return expect_headers("client", reply.headers, verdict.headers)

    check(len(script.requests) == 1, f"delivered {len(script.requests)} times")
    request = script.requests[0]
    check((request.method, request.target, request.body) == (method, target, body or b""), "the request is changed")
    cookies = [header for header in verdict.headers if header[0] == "Set-Cookie"]
    wanted = [*(header for header in headers if header[0] not in front.copied),
              *(header for header in verdict.headers if header[0] in front.copied)]
    expect_headers("worker", request.headers, wanted, dict(verdict.headers).keys() - dict([*wanted, *forged]).keys())
    check(not any("forged" in request.header(name.lower()) for name in front.copied), "the worker gets a forged header")
    return expect_headers("client", reply.headers, [*response.headers, *cookies],
                          dict(verdict.headers).keys() - {"Set-Cookie"})


def admitting(*headers, **more):
    return Response(headers=[USER, *headers], **more)


def body_of(size):
    return text(size).encode()


BEARER = ("Authorization", "Bearer " + text(4000))
SIGN_IN = ("Location", "https://login.test/start?rd=" + text(2000))
PLAIN = "a plain request"
# The manual promises these, so shoal must pass them even if Traefik and Caddy both fail.
PROMISED = {
    PLAIN: {},
    "a HEAD": dict(method="HEAD"),
    "a POST of 1 MB": dict(method="POST", body=body_of(1_000_000)),
    "the client's Authorization, which the server replaces":
        dict(headers=[("Authorization", "Basic YTpi")], verdict=admitting(BEARER)),
    "the client's Authorization, which the server drops": dict(headers=[("Authorization", "Bearer forged")]),
    "forged headers": dict(forged=[("X-User", "forged"), ("X-Groups", "forged"), ("X-Forwarded-Uri", "/forged"),
                                   ("X-Forwarded-Method", "forged"), ("X-Forwarded-Host", "forged")]),
    "450 request headers": dict(headers=fields("X-Field", 450, 20)),
    "a repeated request header": dict(headers=[("X-Field", "a"), ("X-Field", "b")]),
    "56 kB of request headers": dict(headers=fields("X-Field", 7, 8000)),
    "150 cookies": dict(headers=cookie_header(150, 30)),
    "48 kB of cookies": dict(headers=cookie_header(12, 4000)),
    "a server that admits with 204": dict(verdict=admitting(status=204, body=b"")),
    "a server that admits with a body of 200 kB": dict(verdict=admitting(body=body_of(200_000))),
    "30 copied headers": dict(verdict=admitting(*fields("X-Claim", 30, 100))),
    "a copied header of 14 kB": dict(verdict=admitting(("X-Groups", text(14_000)))),
    "a repeated copied header": dict(verdict=admitting(("X-Groups", "staff"), ("X-Groups", "admins"))),
    "450 headers of the server that are not copied": dict(verdict=admitting(*fields("X-Private", 450, 20))),
    "56 kB of the server's headers that are not copied": dict(verdict=admitting(*fields("X-Private", 7, 8000))),
    "50 cookies from the server": dict(verdict=admitting(*set_cookies(50, 30))),
    "40 kB of cookies from the server": dict(verdict=admitting(*set_cookies(10, 4000))),
    "cookies from both the server and the worker":
        dict(verdict=admitting(*set_cookies(2, 30)), response=Response(headers=[("Set-Cookie", "cart=1")])),
    "a large session that is renewed":
        dict(headers=cookie_header(4, 4000), verdict=admitting(BEARER, *set_cookies(4, 4000))),
    "a 401 with a challenge": dict(verdict=Response(401, [("WWW-Authenticate", 'Basic realm="a, b"')], b"who?")),
    "a refused POST": dict(method="POST", body=body_of(10_000), verdict=Response(403)),
    "a refused HEAD": dict(method="HEAD", verdict=Response(403)),
    "a redirect with 40 kB of cookies": dict(verdict=Response(302, [SIGN_IN, *set_cookies(10, 4000)], b"")),
    "a refusal with 50 cookies and 400 headers":
        dict(verdict=Response(403, [*set_cookies(50, 30), *fields("X-Reason", 400, 20)])),
    "a refusal with a body of 40 kB": dict(verdict=Response(403, (), body_of(40_000))),
    "a refusal with a chunked body of 40 kB": dict(verdict=Response(403, (), body_of(40_000), True)),
    "a refusal with a body of 48 kB": dict(verdict=Response(403, (), body_of(48_000))),
    "a refusal with a chunked body of 48 kB": dict(verdict=Response(429, (), body_of(48_000), True)),
    "a refusal with 12 kB of cookies and a body of 40 kB":
        dict(verdict=Response(401, set_cookies(3, 4000), body_of(40_000))),
    "an empty response, and a cookie from the server":
        dict(verdict=admitting(*set_cookies(1, 30)), response=Response(204, (), b"")),
    "a response of 2 MB, and 14 kB of cookies from the server":
        dict(verdict=admitting(*set_cookies(4, 3500)), response=Response(body=body_of(2_000_000))),
    "a chunked response of 2 MB, and a cookie from the server":
        dict(verdict=admitting(*set_cookies(1, 3000)), response=Response(body=body_of(2_000_000), is_chunked=True)),
    "a response that fills a buffer, and 8 kB of cookies from the server":
        dict(verdict=admitting(*set_cookies(2, 4000)), response=Response(body=body_of(62_000))),
    "a response with 48 kB of headers, and 8 kB of cookies from the server":
        dict(verdict=admitting(*set_cookies(2, 4000)),
             response=Response(200, fields("X-Field", 6, 8000), body_of(100_000))),
    "a large upload with 16 kB of cookies, and 14 kB of copied headers":
        dict(method="PUT", body=body_of(500_000), headers=cookie_header(4, 4000),
             verdict=admitting(("X-Groups", text(14_000)))),
}
# These exceed a limit of the manual. differences.py says how shoal may fail them.
BEYOND_LIMITS = {
    "a response of 2 MB, and 40 kB of cookies from the server":
        dict(verdict=admitting(*set_cookies(10, 4000)), response=Response(body=body_of(2_000_000))),
    "a refusal with a body of 100 kB": dict(verdict=Response(403, (), body_of(100_000))),
    "a server that answers 500": dict(verdict=Response(500)),
}


def register():
    for name, arguments in {**PROMISED, **BEYOND_LIMITS}.items():
        exchange(name, CALLERS, GROUP, name in PROMISED, **arguments)(run)


register()
