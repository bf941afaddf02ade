"""Runs `shoal proxy` with route options, to check that no option harms the ordinary traffic of the reference test.

Each option is set so that it admits the test's clients. A probe first shows that the option is in force, because an
option that the proxy ignored would pass every exchange."""
import base64
import collections
import json
import socket

from rig import check
from rig.reference.clients import CURLS, head_of, raw, reply_on
from rig.reference.fronts import GRPC, Shoal
from rig.reference.worker import Script, ScriptedWorker

USER, PASSWORD = "alice", "secret"
HASH = "$5$test$WWrwa4obi8ax3SJ0b/3aylCurOaJAsIBh2K09KObHWA"  # `openssl passwd -5` made this from PASSWORD.
CREDENTIALS = ("Authorization", "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode())
# Routes match on this header because Chromium can send it with a WebSocket's handshake too.
USER_AGENT = ("User-Agent", "reference-test")
# `words` are values of --route-option, in which {service} stands for the service's name. `headers` are what each
# client must send. `probe(front)` returns true if the option is in force. `routes` are further routes of the service.
Option = collections.namedtuple("Option", "words probe headers routes", defaults=[(), ()])


def authenticate(request):
    """Answers as a server for forward authentication. It asks for a password, so that Chromium can log in."""
    request.read()
    if request.header("authorization") == CREDENTIALS[1]:
        request.answer(headers=[("X-User", USER)])
    else:
        request.answer(401, [("WWW-Authenticate", 'Basic realm="reference"')])


def fetch(front, path=None):
    """Sends an ordinary request. Returns the response, and a list with the request that the worker has received."""
    script = Script(lambda request: request.answer(body=b"text " * 1000))
    return CURLS[0].fetch(front, path or script.path), script.requests


def response_header(front, name):
    return dict(fetch(front)[0].headers).get(name, "")


def request_header(front, name):
    return "".join(request.header(name) for request in fetch(front)[1])


def status_without(front, header):
    others = [each for each in front.headers if each != header]
    return front.secure.get(f"app.tls.test{Script().path}", others).status


def refuses_another_address(front):
    with socket.create_connection(("127.0.0.1", front.http), 30, ("127.0.0.2", 0)) as connection:
        connection.sendall(front.filled(head_of(Script())).encode())
        return reply_on(connection).status == 403


def refuses_a_huge_body(front):
    return reply_on(raw(front, head_of(Script(), "Content-Length: 200000000", method="POST"))).status == 413


def lists(front, word):
    """Returns true if `shoal routes` shows the word. This stands in for a probe that would take too long."""
    return word in json.dumps(front.proxy.routes())


OPTIONS = {
    "timeout": Option(["timeout=5m"], lambda front: lists(front, "timeout")),
    "max_body": Option(["max_body=100M"], refuses_a_huge_body),
    "sticky": Option(["sticky=true"], lambda front: response_header(front, "set-cookie").startswith("shoal_")),
    "request_header": Option(["request_header=X-Site: main", "request_header=X-Debug:"],
                             lambda front: request_header(front, "x-site") == "main"),
    "response_header": Option(["response_header=X-Frames: no", "response_header=Server:"],
                              lambda front: response_header(front, "x-frames") == "no"),
    "compress": Option(["compress=true"], lambda front: response_header(front, "content-encoding") == "gzip",
                       [("Accept-Encoding", "gzip")]),
    "allow": Option(["allow=127.0.0.1/32"], refuses_another_address),
    "rate_limit": Option(["rate_limit=9999/s"], lambda front: lists(front, "rate_limit")),
    "cors": Option(["cors=*"], lambda front: response_header(front, "access-control-allow-origin") == "*"),
    "basic_auth": Option(["auth=basic"], lambda front: status_without(front, CREDENTIALS) == 401, [CREDENTIALS]),
    "forward_auth": Option(["auth=forward"], lambda front: (status_without(front, CREDENTIALS) == 401 and
                                                            request_header(front, "x-user") == USER), [CREDENTIALS]),
    "plain_http": Option(["plain_http=true"], lambda front: reply_on(raw(front, head_of(Script()))).status == 200),
    "match_header": Option(["match_header={}: {}".format(*USER_AGENT)],
                           lambda front: status_without(front, USER_AGENT) == 404, [USER_AGENT]),
    # The exchanges use paths below /script, so they pass through the route that has add_slash.
    "add_slash": Option(["{service}.tls.test/script add_slash=true"],
                        lambda front: fetch(front, "/script")[0].status == 308, routes=["{service}.tls.test/script"]),
    # No exchange uses the routes of the remaining options. They show that such a route does not harm its neighbours.
    "match": Option(["{service}.tls.test/x match=exact"], lambda front: lists(front, "/x[exact]"),
                    routes=["{service}.tls.test/x"]),
    "redirect_from": Option(["{service}.tls.test redirect_from=old-{service}.tls.test"],
                            lambda front: front.secure.get("old-app.tls.test", front.headers).status == 308),
    "redirect": Option(["{service}.tls.test/r redirect=301 /x"], lambda front: fetch(front, "/r")[0].status == 301,
                       routes=["{service}.tls.test/r"]),
    "respond": Option(["{service}.tls.test/f respond=418"], lambda front: fetch(front, "/f")[0].status == 418,
                      routes=["{service}.tls.test/f"]),
}


class ShoalWithOptions(Shoal):
    """A `shoal proxy` in which all services have the options `names`, which are keys of OPTIONS."""

    def __init__(self, scene, site, name, names):
        self.options = {each: OPTIONS[each] for each in names}
        self.headers = [header for option in self.options.values() for header in option.headers]
        # plain_http makes a difference only for a host that has a certificate.
        self.certified = [*Shoal.certified, *["*.plain.test"] * ("plain_http" in names)]
        super().__init__(scene, site, name)
        idle = [each for each, option in self.options.items() if not option.probe(self)]
        check(not idle, f"{name}: these options have no effect: {idle}")

    def proxy_settings(self):
        server = f"http://127.0.0.1:{ScriptedWorker().port}{Script(authenticate).path}"
        return {"proxy.auth": {"basic": f"basic {USER}:{HASH}", "forward": f"forward {server} headers=X-User"}}

    def task_settings(self, service):
        words = [word.format(service=service) for option in self.options.values() for word in option.words]
        if service == GRPC:  # A gRPC client always adds its own name to User-Agent.
            words = [word.replace("{}: {}".format(*USER_AGENT), "Content-Type: application/grpc") for word in words]
        routes = [route.format(service=service) for option in self.options.values() for route in option.routes]
        settings = super().task_settings(service)
        return {**settings, "route": [*settings["route"], *routes], "route_option": words}


def with_all_options(scene, site, proxy=ShoalWithOptions):
    """Starts two proxies that have every option between them. A route has only one kind of authentication, and a task's
    routes and options have a limited length."""
    left_out = {"basic": ("forward_auth", "match", "redirect_from", "cors"),
                "forward": ("basic_auth", "redirect", "respond", "rate_limit")}
    return [proxy(scene, site, f"all-{kind}", [name for name in OPTIONS if name not in names])
            for kind, names in left_out.items()]
