"""Tests forward authentication with the real oauth2-proxy, which signs users in at a local OpenID Connect provider."""
import base64
import hashlib
import http.client
import json
import pathlib
import random
import signal
import urllib.parse

from rig import accepts_tcp, check, free_port, freeze, own_network, test, wait_until
from rig.platforms import tools
from rig.proxy.authorities import Authority
from rig.proxy.client import Client
from rig.proxy.echo import EchoWorker, attached_task
from rig.proxy.identity import CLIENT_ID, CLIENT_SECRET, IdentityProvider
from rig.proxy.options import login
from rig.proxy.proxy import Proxy, routed_task

TOOLS = ["oauth2"]
HOST = "app.example.com"
PAGE = "/reports/a%20b?year=2026&q=x%26y+z"  # A user who asks for this page must return to it after signing in.
SETTINGS = "headers=X-Auth-Request-User,X-Auth-Request-Email,X-Auth-Request-Groups sign_in=/oauth2/start?rd="
# CGI and the frameworks that follow it cannot tell an underscore from a dash in a header's name.
FORGED = [("X-Auth-Request-User", "root"), ("x-auth-request-user", "admin"), ("X-Auth-Request-Email", "root@evil.test"),
          ("X-Auth-Request-Groups", "admins"), ("X_Auth_Request_User", "root")]


class Visitor:
    """A client that keeps the site's cookies, as a browser does."""

    def __init__(self, site):
        self._site, self.cookies = site, {}

    def ask(self, path, headers=(), method="GET", body=None):
        """Sends one request to the site. Returns the response and its body."""
        connection = self._site.secure.connect(HOST)
        connection.putrequest(method, path)
        cookies = [("Cookie", "; ".join(map("=".join, self.cookies.items())))] if self.cookies else []
        for header in [*cookies, *headers, *([("Content-Length", len(body))] if body else [])]:
            connection.putheader(*header)
        connection.endheaders(body)
        answer = connection.getresponse()
        for cookie in answer.headers.get_all("Set-Cookie", []):
            name, _, value = cookie.partition(";")[0].partition("=")
            self.cookies[name] = value
        self.cookies = {name: value for name, value in self.cookies.items() if value}
        content = answer.read()
        connection.close()
        return answer, content

    def redirect_of(self, path, headers=()):
        answer, body = self.ask(path, headers)
        check(answer.status == 302, f"{path} gets {answer.status} instead of a redirect: {body[:200]}")
        return answer.headers["Location"].removeprefix(f"https://{HOST}")

    def check_is_sent_to_sign_in(self, headers=()):
        path, _, query = (location := self.redirect_of(PAGE, headers)).partition("?")
        check((path, urllib.parse.parse_qsl(query)) == ("/oauth2/start", [("rd", f"https://{HOST}{PAGE}")]),
              f"the redirect goes to {location}")
        return location

    def sign_in(self, user, **claims):
        """Asks for PAGE, and follows the redirects through the provider until they lead back to that page."""
        self._site.provider.claims = {"sub": user, "email": f"{user}@example.com", **claims}
        url = urllib.parse.urlsplit(self.redirect_of(self.check_is_sent_to_sign_in()))
        check(f"http://{url.netloc}" == self._site.provider.url, f"oauth2-proxy redirects to {url}")
        provider = http.client.HTTPConnection(url.netloc, timeout=30)
        provider.request("GET", f"{url.path}?{url.query}")
        back = self.redirect_of(provider.getresponse().headers["Location"].removeprefix(f"https://{HOST}"))
        check(back == PAGE, f"after signing in, the user is sent to {back}")
        return self

    def seen_by_worker(self, *request):
        answer, body = self.ask(*request)
        check(answer.headers["X-Worker"] == "app", f"{request[0]} gets {answer.status}: {body[:200]}")
        return json.loads(body)

    def identity(self, headers=()):
        """Returns the headers about the user that the worker receives, without their common prefix."""
        seen = self.seen_by_worker(PAGE, headers)["headers"]
        return {name[len("x-auth-request-"):] + "_" * ("_" in name): value for name, value in seen.items()
                if name.replace("_", "-").startswith("x-auth-request-")}


class Site:
    """A protected application on HTTPS. The proxy asks the server at `url` about each request. `settings` follow
    that URL in the proxy's settings, and `flags` are added to oauth2-proxy's command."""

    def __init__(self, scene, url, settings=SETTINGS, flags=()):
        self.scene, self.provider, self.worker, self._flags = scene, IdentityProvider(scene), EchoWorker("app"), flags
        self.proxy = Proxy(scene, https=True, more={"proxy.auth": {"sso": f"forward {url}/oauth2/auth {settings}"}})
        authority = Authority(scene)
        pathlib.Path(self.proxy.certificates, "app.pem").write_text("".join(authority.issue(HOST)), encoding="ascii")
        self.secure = Client(self.proxy.https_port, authority.ca_file)
        self.proxy.wait_serving(
            attached_task(scene, self.proxy, "app", self.worker.port, HOST, route_option=["auth=sso"]))
        self.secure.wait_certificate(HOST)

    def command(self, address):
        return [f"{tools.folder_of('oauth2')}/bin/oauth2-proxy", f"--http-address={address}", "--provider=oidc",
                f"--oidc-issuer-url={self.provider.url}", f"--client-id={CLIENT_ID}",
                f"--client-secret={CLIENT_SECRET}", f"--cookie-secret={'0123456789abcdef' * 2}",
                "--email-domain=example.com", "--reverse-proxy", "--set-xauthrequest", f"--whitelist-domain={HOST}",
                *self._flags]

    def start_as_task(self, name):
        return self.proxy.wait_serving(routed_task(
            self.scene, self.proxy, name, f"{HOST}/oauth2", backend="sso", listen=None, route_option=["auth=off"],
            more={"worker": {"command": self.command("127.0.0.1:{port}"), "socket": "reserve"}}))

    def start_by_itself(self, port):
        server = self.scene.run("oauth2-proxy", self.command(f"127.0.0.1:{port}"), env={})
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 30, "oauth2-proxy to listen")
        return server

    def check_is_closed(self, *visitors):
        count = len(self.worker.requests)
        statuses = [visitor.ask(PAGE, FORGED)[0].status for visitor in visitors]
        check(set(statuses) == {503}, f"without oauth2-proxy, requests get {statuses}")
        check(len(self.worker.requests) == count, "a request has reached the worker without oauth2-proxy")


def check_signing_in_and_out(site):
    """Returns a visitor who is still signed in."""
    stranger = Visitor(site)
    stranger.check_is_sent_to_sign_in()
    stranger.check_is_sent_to_sign_in(FORGED)
    stranger.check_is_sent_to_sign_in([("Cookie", "_oauth2_proxy=bWFkZSB1cA==|1|bWFkZSB1cA==")])
    check(not site.worker.requests, f"a stranger has reached the worker: {site.worker.requests}")

    # Alice is in no group, so oauth2-proxy sends no header that would overwrite a forged X-Auth-Request-Groups.
    alice = Visitor(site).sign_in("alice")
    for headers in ((), FORGED):
        found = alice.identity(headers)
        check(found == {"user": "alice", "email": "alice@example.com"}, f"with {headers}, the worker sees {found}")
    seen = alice.seen_by_worker(PAGE, (), "POST", b"x" * 100_000)
    check((seen["method"], seen["target"], len(seen["body"])) == ("POST", PAGE, 100_000), "a POST arrives changed")

    # A session with many groups does not fit into one cookie, so oauth2-proxy splits it.
    groups = [random.randbytes(16).hex() for _ in range(100)]
    bob = Visitor(site).sign_in("bob", groups=groups)
    check(len(bob.cookies) > 1, f"the session is too small for this test: {list(bob.cookies)}")
    found = bob.identity(FORGED)
    check(found == {"user": "bob", "email": "bob@example.com", "groups": ",".join(groups)}, f"the worker sees {found}")
    bob.redirect_of("/oauth2/sign_out")
    bob.check_is_sent_to_sign_in()
    return alice


@test(seconds=120)
def test_oauth2_proxy_as_a_task_signs_users_in_and_the_route_closes_without_it(scene):
    own_network()  # Keep oauth2-proxy from contacting anything outside the test.
    site = Site(scene, "backend://sso")
    site.check_is_closed(Visitor(site))
    first = site.start_as_task("sso-1")
    alice = check_signing_in_and_out(site)

    second = site.start_as_task("sso-2")
    first.signal(signal.SIGTERM)
    wait_until(lambda: alice.identity() and not first.running(), 40, "the first oauth2-proxy to stop")
    check(alice.identity()["user"] == "alice", "the session has not survived the deployment")
    second.kill()
    site.check_is_closed(alice, Visitor(site))
    site.start_as_task("sso-3")
    check(alice.identity()["user"] == "alice", "the session has not survived the crash")


@test(seconds=120)
def test_oauth2_proxy_at_an_address_signs_users_in_and_the_route_closes_without_it(scene):
    own_network()
    port = free_port()
    site = Site(scene, f"http://127.0.0.1:{port}")
    server = site.start_by_itself(port)
    site.proxy.wait_serving(attached_task(scene, site.proxy, "sign-in", port, f"{HOST}/oauth2"))
    alice = check_signing_in_and_out(site)

    freeze(server.pid)
    site.check_is_closed(alice)
    server.kill()
    site.check_is_closed(alice, Visitor(site))
    site.start_by_itself(port)
    check(alice.identity()["user"] == "alice", "the session has not survived the crash")


def subject_of(authorization):
    """Returns the user whom the bearer token in this value of an Authorization header names."""
    check(authorization.startswith("Bearer ") and authorization.count(".") == 2, f"not one token: {authorization}")
    return json.loads(base64.urlsafe_b64decode(authorization.split(".")[1] + "=="))["sub"]


@test(seconds=120)
def test_oauth2_proxy_gets_the_clients_authorization_and_the_worker_gets_that_of_oauth2_proxy(scene):
    own_network()
    users = pathlib.Path(scene.path("users.htpasswd"))
    users.write_text(f"robot:{{SHA}}{base64.b64encode(hashlib.sha1(b'secret').digest()).decode()}\n", encoding="ascii")
    site = Site(scene, "backend://sso", SETTINGS.replace("headers=", "headers=Authorization,"),
                ["--set-authorization-header", "--skip-jwt-bearer-tokens", f"--htpasswd-file={users}"])
    site.start_as_task("sso")

    def bearer(user, **claims):
        token = site.provider.token({"sub": user, "email": f"{user}@example.com", **claims})
        return [("Authorization", f"Bearer {token}")]

    def seen(visitor, headers=()):
        found = visitor.seen_by_worker(PAGE, headers)["headers"]
        return found.get("x-auth-request-user"), found.get("authorization")

    program = Visitor(site)  # This client has no session, so only its Authorization header can admit it.
    for headers in (login("robot", "wrong"), bearer("carol", exp=1), [("Authorization", "Bearer made.up.token")]):
        program.check_is_sent_to_sign_in(headers)
    check(not site.worker.requests, f"wrong credentials have reached the worker: {site.worker.requests}")
    groups = [random.randbytes(16).hex() for _ in range(100)]
    for headers in (bearer("carol"), bearer("carol", groups=groups)):
        check((found := seen(program, headers)) == ("carol", headers[0][1]), f"with a token, the worker sees {found}")
    # oauth2-proxy has no token for a user from the htpasswd file, so nothing takes the place of the password.
    found = seen(program, login("robot", "secret"))
    check(found == ("robot", None), f"with a password, the worker sees {found}")

    # A browser has only its cookies. The worker gets the session's token, whatever the browser adds.
    for user, claims in (("alice", {}), ("bob", {"groups": groups})):
        visitor = Visitor(site).sign_in(user, **claims)
        for headers in ((), [("Authorization", "Bearer forged")]):
            name, authorization = seen(visitor, headers)
            check(name == user == subject_of(authorization or ""), f"the worker sees {name} with {authorization}")
