"""Captures how `shoal proxy` stores and reports route options, a maintenance and its local certificate authority.

Compatibility tests compare the result with the recording of the last release."""
import json
import pathlib
import re

from rig import SHOAL, Log, wait_until
from rig.offer_cluster import fields, files_in, flattened, line_forms
from rig.proxy.client import Client
from rig.proxy.options import login, option_task, user_line
from rig.proxy.proxy import Proxy, routed_task
from rig.released import start

APP, WWW, WIKI, CLOSED = (f"{name}.example.com" for name in ("app", "www", "wiki", "closed"))
ALICE, MESSAGE = login("alice", "secret"), "Back at 5 & 100% sure"
# Maps each backend to its routes and their options. Together they use every option but `redirect` and `respond`.
BACKENDS = {
    "wiki": {WIKI: ["sticky=true", "compress=true", "request_header=X-Team: web shop", "response_header=X-Powered-By:",
                    "max_body=1K", f"redirect_from={WWW}", "redirect_status=301"],
             f"{WIKI}/plain": ["plain_http=true"], f"{WIKI}/folder": ["add_slash=true"],
             f"{WIKI}/hasty": ["timeout=500ms"]},
    "vault": {f"{WIKI}/staff": ["auth=staff"], f"{WIKI}/office": ["allow=192.0.2.0/24"]},
    "narrow": {f"{APP}/exact": ["match=exact"], f"{APP}/beta": ["match_header=X-Beta: yes"]}}


class OptionsProxy:
    """Runs a proxy with its own certificate authority, every route option, a maintenance and a version on standby.

    The proxy and the tasks all run the shoal binary `program`."""

    def __init__(self, scene, program=SHOAL):
        self.proxy = proxy = start(Proxy(scene, "options-proxy", https=True, start=False, more={
            "proxy": {"ca": "local", "domains": ["example.com"]},
            "proxy.auth": {"staff": "basic " + user_line("alice", "secret")}}), program)
        self.tasks = [start(task, program) for task in (
            *(self._task_for(scene, name, routes) for name, routes in BACKENDS.items()),
            *(routed_task(scene, proxy, name, APP, backend="web", more={"node.tags": {"version": version}}, start=False)
              for name, version in (("web", "v1"), ("standby", "v2"))),
            routed_task(scene, proxy, "closed", CLOSED, backend="closed", start=False))]
        proxy.wait_serving(*self.tasks)
        proxy.command("share", "web", "version=v2", "0%")
        self.said_of_maintenance = proxy.command("maint", "--backend", "closed", "--message", MESSAGE, "-o", "json")
        self.root = pathlib.Path(proxy.dir, "ca", "root.crt")
        wait_until(self.root.exists, 20, "the local authority's root")
        # The client reads the root now, so it keeps trusting this root alone even if the file changes.
        self.secure = Client(proxy.https_port, self.root)
        self.serials = {host: self.secure.wait_certificate(host) for host in (APP, WWW, WIKI, CLOSED)}
        self.state_file, self.routes_map = Log(f"{proxy.dir}/pool.json"), Log(f"{proxy.dir}/routes.map")
        words = [f'"{word}"' for word in ("memory", *(task.name for task in self.tasks))]
        wait_until(lambda: all(word in self.state_file.text() for word in words) and
                   "maintenance" in self.routes_map.text(), 20, "the share and the maintenance in the files", every=0.1)

    def _task_for(self, scene, name, routes):
        return option_task(scene, self.proxy, name, *routes, backend=name, start=False,
                           options=[f"{route} {option}" for route, options in routes.items() for option in options])

    def offer(self):
        """Returns a flat dict from "source: field" to the field's type or value. A source is a file, URL or command."""
        proxy = self.proxy
        # The other lines are entries for HAProxy, which shoal derives from these.
        table = re.findall(r"(?m)^#(?:[@!]| shoal routes| end).*", self.routes_map.text())
        state = json.loads(self.state_file.text())
        return flattened({
            "ca": files_in(self.root.parent), "routes.map": line_forms(table), "pool.json": fields(state),
            "pool.json, rules": line_forms(json.dumps(rule, sort_keys=True) for rule in state["rules"]),
            "shoal routes": fields(json.loads(proxy.command("routes", "-o", "json"))),
            "shoal routes, options": line_forms(f"{route} {row['state']} {option}" for route, row in
                                                proxy.routes().items() for option in row["options"] or [""]),
            **certificate_answers(proxy),
            "shoal maint --backend": fields(json.loads(self.said_of_maintenance)),
            "shoal ready --backend": fields(json.loads(proxy.command("ready", "--backend", "closed", "-o", "json")))})


def certificate_answers(proxy):
    listed = json.loads(proxy.command("certificates", "-o", "json"))
    return {"shoal certificates": fields(listed), "GET /v1/certificates": fields(proxy.get("/v1/certificates")),
            "shoal certificates, source": {row["host"]: row["source"] for row in listed["certificates"]}}
