"""Runs `shoal proxy`, nginx and Caddy in front of the same workers, each configured as its documentation recommends.

A service called NAME is reachable at http://NAME.plain.test and https://NAME.tls.test."""
import collections
import json
import os
import pathlib

from rig import accepts_tcp, free_port, wait_until
from rig.platforms import tools
from rig.proxy.client import Client
from rig.proxy.echo import attached_task
from rig.proxy.proxy import Proxy

GRPC = "rpc"  # This is the only service whose worker uses HTTP/2.
# If root starts nginx, `user root` keeps it from giving its temporary directories to another user, which would need
# CAP_CHOWN. If any other user starts nginx, the directive is ignored.
NGINX = """user root; daemon off; master_process off; pid nginx.pid; error_log stderr;
events { worker_connections 4096; }
http {
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    access_log off; client_max_body_size 0; ssl_certificate %(pem)s; ssl_certificate_key %(pem)s;
    map $http_upgrade $connection_upgrade { default upgrade; '' close; }
    proxy_http_version 1.1; proxy_set_header Host $http_host;
    proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $connection_upgrade;
    proxy_set_header X-Real-IP $remote_addr; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    proxy_set_header X-Forwarded-Proto $scheme; grpc_set_header Host $http_host;
    grpc_set_header X-Forwarded-Proto $scheme; grpc_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
%(sites)s}
"""
NGINX_SITE = """    upstream %(name)s { %(servers)s }
    server {
        listen 127.0.0.1:%(http)d; listen 127.0.0.1:%(https)d ssl http2;
        server_name %(name)s.plain.test %(name)s.tls.test;
        location / { %(forward)s://%(name)s; }
    }
"""
CADDY = """{
    admin off
    auto_https off
    default_bind 127.0.0.1
    servers {
        protocols h1 h2
    }
}
"""
CADDY_SITE = """http://%(name)s.plain.test:%(http)d {
    reverse_proxy %(servers)s
}
https://%(name)s.tls.test:%(https)d {
    tls %(pem)s %(pem)s
    reverse_proxy %(servers)s
}
"""


# `services` maps each service's name to its workers' ports. `authority` issues the proxies' certificates.
Site = collections.namedtuple("Site", "services authority")


class Front:
    """A proxy under test."""
    certified = ["*.tls.test"]  # The proxy has a certificate for these hosts.
    headers = ()  # Clients add these pairs of name and value to each request.

    def __init__(self, scene, site, name=None):
        self.scene, self.ca_file, self.name = scene, site.authority.ca_file, name or type(self).__name__.lower()
        self.dir = pathlib.Path(scene.path(f"front-{self.name}"))
        self.dir.mkdir()
        pem = self.dir / "site.pem"
        pem.write_text("".join(site.authority.issue(*self.certified)), encoding="ascii")
        self.http, self.https = self.start(site.services, pem)
        self.plain, self.secure = Client(self.http), Client(self.https, self.ca_file)
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{self.https}"), 30, f"{self.name} to listen")
        self.secure.wait_certificate("app.tls.test")

    def filled(self, text, service="app", domain="plain.test"):
        """Returns the text of a request with the service's host name in place of "HOST", and with `headers` added."""
        lines = "".join(f"{name}: {value}\r\n" for name, value in self.headers)
        return text.replace("Host: HOST\r\n", f"Host: HOST\r\n{lines}").replace("HOST", f"{service}.{domain}")


class Shoal(Front):
    options = {}  # The subclass in options.py gives the routes these options.

    def start(self, services, pem):
        quiet = {"log": {"level": "info"}}
        self.proxy = proxy = Proxy(self.scene, self.name, https=True, more={**quiet, **self.proxy_settings()})
        pathlib.Path(f"{proxy.certificates}/all.pem").write_bytes(pem.read_bytes())
        proxy.wait_serving(*(
            attached_task(self.scene, proxy, f"{self.name}-{name}-{port}", port, more=quiet, **self.task_settings(name))
            for name, ports in services.items() for port in ports))
        self.haproxy = proxy.tell("show version").strip()
        return proxy.http_port, proxy.https_port

    def proxy_settings(self):
        return {}

    def task_settings(self, service):
        return {"route": [f"{service}.plain.test", f"{service}.tls.test"],
                "protocol": "h2" if service == GRPC else None}


class Nginx(Front):
    def start(self, services, pem):
        ports = {"http": free_port(), "https": free_port()}
        sites = "".join(NGINX_SITE % {**ports, "name": name,
                                      "servers": " ".join(f"server 127.0.0.1:{port} max_fails=0;"
                                                          for port in workers),
                                      "forward": "grpc_pass grpc" if name == GRPC else "proxy_pass http"}
                        for name, workers in services.items())
        (self.dir / "nginx.conf").write_text(NGINX % {"pem": pem, "sites": sites})
        self.scene.run(self.name, ["nginx", "-e", "stderr", "-p", self.dir, "-c", "nginx.conf"])
        return ports.values()


class Caddy(Front):
    def start(self, services, pem):
        ports = {"http": free_port(), "https": free_port()}
        sites = "".join(CADDY_SITE % {**ports, "name": name, "pem": pem, "servers": " ".join(
            f"{'h2c://' if name == GRPC else ''}127.0.0.1:{port}" for port in workers)}
            for name, workers in services.items())
        (self.dir / "Caddyfile").write_text(CADDY + sites)
        self.scene.run(self.name, ["caddy", "run", "--config", self.dir / "Caddyfile"],
                       env={"HOME": str(self.dir), "PATH": "/usr/bin"})
        return ports.values()


class Traefik(Front):
    def start(self, services, pem):
        http, https, file = free_port(), free_port(), self.dir / "routes.yml"
        routing = {"routers": {}, "services": {}}
        for name, workers in services.items():
            routing["routers"][f"{name}-plain"] = {"rule": f"Host(`{name}.plain.test`)", "service": name}
            routing["routers"][name] = {"rule": f"Host(`{name}.tls.test`)", "service": name, "tls": {}}
            routing["services"][name] = {"loadBalancer": {"servers": [
                {"url": f"{'h2c' if name == GRPC else 'http'}://127.0.0.1:{port}"} for port in workers]}}
        certificate = {"certFile": str(pem), "keyFile": str(pem)}
        file.write_text(json.dumps({"http": routing,
                                    "tls": {"stores": {"default": {"defaultCertificate": certificate}}}}))
        self.scene.run(self.name, [
            os.path.join(tools.folder_of("traefik"), "bin", "traefik"), "--global.checkNewVersion=false",
            "--global.sendAnonymousUsage=false", f"--providers.file.filename={file}",
            f"--entryPoints.plain.address=127.0.0.1:{http}", f"--entryPoints.tls.address=127.0.0.1:{https}"], env={})
        return http, https
