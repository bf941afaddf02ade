"""Runs `shoal proxy`, nginx and Caddy in front of the same workers, each configured as its documentation recommends.

A service called NAME is reachable at http://NAME.plain.test and https://NAME.tls.test."""
import pathlib

from rig import accepts_tcp, free_port, wait_until
from rig.proxy.client import Client
from rig.proxy.proxy import Proxy, routed_task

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


class Front:
    """A proxy under test. `services` maps each service's name to its workers' ports. `pem` is the path of a file with
    the certificate and its key."""

    def __init__(self, scene, services, pem, ca_file):
        self.scene, self.ca_file, self.name = scene, ca_file, type(self).__name__.lower()
        self.dir = pathlib.Path(scene.path(f"front-{self.name}"))
        self.dir.mkdir()
        self.http, self.https = self.start(services, pem)
        self.plain, self.secure = Client(self.http), Client(self.https, ca_file)
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{self.https}"), 30, f"{self.name} to listen")
        self.secure.wait_certificate("app.tls.test")


class Shoal(Front):
    def start(self, services, pem):
        proxy = Proxy(self.scene, https=True, more={"log": {"level": "info"}})
        pathlib.Path(f"{proxy.certificates}/all.pem").write_bytes(pathlib.Path(pem).read_bytes())
        proxy.wait_serving(*(
            routed_task(self.scene, proxy, f"{name}-{port}", f"{name}.plain.test", f"{name}.tls.test", attach=port,
                        listen=None, protocol="h2" if name == GRPC else None,
                        more={"worker": {"command": None}, "log": {"level": "info"}})
            for name, ports in services.items() for port in ports))
        self.haproxy = proxy.tell("show version").strip()
        return proxy.http_port, proxy.https_port


class Nginx(Front):
    def start(self, services, pem):
        ports = {"http": free_port(), "https": free_port()}
        sites = "".join(NGINX_SITE % {**ports, "name": name,
                                      "servers": " ".join(f"server 127.0.0.1:{port} max_fails=0;"
                                                          for port in workers),
                                      "forward": "grpc_pass grpc" if name == GRPC else "proxy_pass http"}
                        for name, workers in services.items())
        (self.dir / "nginx.conf").write_text(NGINX % {"pem": pem, "sites": sites})
        self.scene.run("nginx", ["nginx", "-e", "stderr", "-p", self.dir, "-c", "nginx.conf"])
        return ports.values()


class Caddy(Front):
    def start(self, services, pem):
        ports = {"http": free_port(), "https": free_port()}
        sites = "".join(CADDY_SITE % {**ports, "name": name, "pem": pem, "servers": " ".join(
            f"{'h2c://' if name == GRPC else ''}127.0.0.1:{port}" for port in workers)}
            for name, workers in services.items())
        (self.dir / "Caddyfile").write_text(CADDY + sites)
        self.scene.run("caddy", ["caddy", "run", "--config", self.dir / "Caddyfile"],
                       env={"HOME": str(self.dir), "PATH": "/usr/bin"})
        return ports.values()
