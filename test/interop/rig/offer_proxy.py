"""Captures the format of the files in proxy.dir, and of the route list and metrics that `shoal proxy` reports.

Compatibility tests compare the result with the recording of the last release."""
import json
import pathlib
import re

from rig import SHOAL, wait_until
from rig.offer_cluster import fields, flattened, line_forms, metrics_in
from rig.proxy.authorities import Authority
from rig.proxy.client import Client
from rig.proxy.proxy import Proxy, routed_task
from rig.released import start

APP, SECURE = "app.example.com", "secure.example.com"
TRANSIENT = r"\.sock|\.[0-9a-f]{16}$|\.last$|^\."  # This matches the names of sockets and temporary files.
LINES = {"backend": "http-response set-header X-Lines kept"}


class FullProxy:
    """Runs `shoal proxy` with every kind of route, a certificate and custom HAProxy lines, plus tasks for the routes.

    The proxy and the tasks all run the shoal binary `program`."""

    def __init__(self, scene, program=SHOAL):
        authority = Authority(scene)
        self.proxy = proxy = start(Proxy(scene, "full-proxy", https=True, start=False, more={
            "proxy": {"routes": [f"fixed.example.com {APP}"]}, "proxy.lines": LINES}), program)
        self.secure = Client(proxy.https_port, authority.ca_file)
        self.certificate = pathlib.Path(proxy.certificates, "secure.pem")
        self.certificate.write_text("".join(authority.issue(SECURE)), encoding="ascii")
        self.tasks = [start(task, program) for task in (
            routed_task(scene, proxy, "web", APP, SECURE, "*.example.org", start=False),
            routed_task(scene, proxy, "api", f"{APP}/api", strip_prefix=True, start=False),
            routed_task(scene, proxy, "rest", start=False),
            routed_task(scene, proxy, "gone", f"{APP}/gone", start=False))]
        proxy.wait_serving(*self.tasks)
        self.secure.wait_certificate(SECURE)
        self.tasks.pop().stop()
        proxy.wait_state(f"{APP}/gone", "empty")

    def offer(self):
        """Returns a flat dict from "source: field" to the field's type or value. A source is a file, URL or command."""
        folder = pathlib.Path(self.proxy.dir)
        wait_until((folder / "pool.json").exists, 20, "the file of the last pool")
        routes = (folder / "routes.map").read_text(encoding="ascii").splitlines()
        parts = {"proxy.dir": {path.name: "file" for path in folder.iterdir() if not re.search(TRANSIENT, path.name)},
                 "routes.map": line_forms(routes),
                 "lines.json": json.loads((folder / "lines.json").read_text(encoding="ascii")),
                 "shoal routes": fields(json.loads(self.proxy.command("routes", "-o", "json"))),
                 "GET /v1/routes": fields(self.proxy.get("/v1/routes")),
                 "GET /metrics": {name: kind for name, kind in metrics_in(self.proxy.metrics()).items()
                                  if re.match("shoal_(route|certificate)", name)}}
        return flattened(parts)
