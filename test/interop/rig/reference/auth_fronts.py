"""Runs `shoal proxy`, Traefik and Caddy with forward authentication, in front of the same workers.

Each service is named after the way in which the proxies address its authentication server."""
import json
import os
import pathlib
import re
import socket
import ssl

from rig import free_port
from rig.names import network_with_names
from rig.platforms import tools
from rig.proxy.authorities import Authority
from rig.proxy.echo import attached_task
from rig.reference.fronts import CADDY, Front, Shoal, Site
from rig.reference.worker import Script, ScriptedWorker

ADDRESSES = ("ipv4", "ipv6", "name", "https", "backend")
SERVER_NAME = "auth.servers.test"
# A test can make the proxies copy these headers from the server's response to the worker's request.
COPIED = ["Authorization", "X-User", "X-Groups", *(f"X-Claim-{number}" for number in range(30))]
# Traefik passes a cookie from the server's 2xx response to the client only if its configuration names that cookie.
COOKIES = [f"session{number}" for number in range(50)]
CADDY_SITE = """https://%(name)s.tls.test:%(https)d {
    tls %(pem)s %(pem)s
    forward_auth %(server)s {
        uri %(path)s
        %(copy)s
        %(transport)s
    }
    reverse_proxy 127.0.0.1:%(worker)d
}
"""
_GUARDED = {}  # Maps a path to its Guarded.


class Guarded(Script):
    """A Script whose requests the authentication server answers with the handler `judge`. The list `questions` collects
    what that server receives."""

    def __init__(self, judge, *act):
        super().__init__(*act)
        self.judge, self.questions = judge, []
        _GUARDED[self.path] = self


def dispatch(request):
    request.read()
    found = re.match(r"/script/\d+/", request.header("x-forwarded-uri"))
    if not found:  # shoal sends such a request to find out whether the server is down.
        return request.answer(401)
    _GUARDED[found[0]].questions.append(request)
    return _GUARDED[found[0]].judge(request)


CHECK = Script(dispatch)


class Ipv6Server(ScriptedWorker):
    address_family, host = socket.AF_INET6, "::1"


class TlsServer(ScriptedWorker):
    def __init__(self, pem):
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(pem)
        super().__init__()

    def finish_request(self, connection, address):
        with self._context.wrap_socket(connection, server_side=True) as secure:
            super().finish_request(secure, address)


def start_guarded_site(scene):
    """Starts the workers and the authentication servers. Returns the Site, and the server's URL for each service."""
    # The test gets its own network, which also keeps Traefik and Caddy from contacting anything outside it.
    network_with_names(scene).set({SERVER_NAME: {"A": ["127.0.0.1"]}})
    authority, pem = Authority(scene), pathlib.Path(scene.path("server.pem"))
    pem.write_text("".join(authority.issue(SERVER_NAME)), encoding="ascii")
    port = ScriptedWorker().port
    # Only shoal knows backends, so the other proxies get the address of that backend's task.
    servers = {"ipv4": f"http://127.0.0.1:{port}", "name": f"http://{SERVER_NAME}:{port}",
               "https": f"https://{SERVER_NAME}:{TlsServer(pem).port}", "backend": f"http://127.0.0.1:{port}"}
    try:
        servers["ipv6"] = f"http://[::1]:{Ipv6Server().port}"
    except OSError:
        scene.say("this machine has no IPv6, so the service ipv6 uses IPv4")
        servers["ipv6"] = servers["ipv4"]
    return Site({name: [ScriptedWorker().port] for name in ADDRESSES}, authority), servers


class GuardingFront(Front):
    """A proxy that asks `servers` about each request, and gives the worker the headers `copied` from the answer."""

    def __init__(self, scene, site, servers, copied, name):
        self.servers, self.copied = servers, copied
        super().__init__(scene, site, name)


class GuardingShoal(GuardingFront, Shoal):
    def start(self, services, pem):
        ports = super().start(services, pem)
        port = int(self.servers["backend"].rpartition(":")[2])
        self.proxy.wait_serving(attached_task(self.scene, self.proxy, "sso", port, backend="sso"))
        return ports

    def proxy_settings(self):
        headers = f" headers={','.join(self.copied)}" if self.copied else ""
        return {"proxy.auth": {name: f"forward {url}{CHECK.path}{headers}" +
                               f" ca_file={self.ca_file}" * url.startswith("https")
                               for name, url in {**self.servers, "backend": "backend://sso"}.items()}}

    def task_settings(self, service):
        return {**super().task_settings(service), "route_option": [f"auth={service}"]}


class GuardingTraefik(GuardingFront):
    def start(self, services, pem):
        https, file = free_port(), self.dir / "routes.yml"
        routing = {"routers": {}, "middlewares": {}, "services": {}}
        for name, (worker,) in services.items():
            routing["routers"][name] = {"rule": f"Host(`{name}.tls.test`)", "service": name, "middlewares": [name],
                                        "tls": {}}
            routing["middlewares"][name] = {"forwardAuth": {
                "address": self.servers[name] + CHECK.path, "trustForwardHeader": False, "tls": {"ca": self.ca_file},
                "addAuthCookiesToResponse": COOKIES, **({"authResponseHeaders": self.copied} if self.copied else {})}}
            routing["services"][name] = {"loadBalancer": {"servers": [{"url": f"http://127.0.0.1:{worker}"}]}}
        certificate = {"certFile": str(pem), "keyFile": str(pem)}
        file.write_text(json.dumps({"http": routing,
                                    "tls": {"stores": {"default": {"defaultCertificate": certificate}}}}))
        self.scene.run("traefik", [
            os.path.join(tools.folder_of("traefik"), "bin", "traefik"), "--global.checkNewVersion=false",
            "--global.sendAnonymousUsage=false", f"--providers.file.filename={file}",
            f"--entryPoints.tls.address=127.0.0.1:{https}"], env={})
        return None, https


class GuardingCaddy(GuardingFront):
    def start(self, services, pem):
        https, trust = free_port(), f"transport http {{\ntls_trusted_ca_certs {self.ca_file}\n}}"
        sites = "".join(CADDY_SITE % {
            "name": name, "https": https, "pem": pem, "server": self.servers[name], "path": CHECK.path,
            "copy": " ".join(["copy_headers", *self.copied]) if self.copied else "", "worker": worker,
            "transport": trust * self.servers[name].startswith("https")}
            for name, (worker,) in services.items())
        (self.dir / "Caddyfile").write_text(CADDY + sites)
        self.scene.run("caddy", ["caddy", "run", "--config", self.dir / "Caddyfile"],
                       env={"HOME": str(self.dir), "PATH": "/usr/bin"})
        return None, https
