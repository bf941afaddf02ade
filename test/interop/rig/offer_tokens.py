"""Captures the files in trust.dir, and the output of `shoal token`.

Compatibility tests compare the result with the recording of the last release."""
import json
import pathlib
import re

from rig import SHOAL, wait_until
from rig.offer_cluster import fields, files_in, flattened, line_forms, metrics_in
from rig.released import start
from rig.trust.cluster import APP, SHOP, TokenProxy, token_in, token_task

TOKENS = {"task": f"--route {APP} --backend web --name kept --expires 90d", "revoked task": f"--route {SHOP}",
          "operator": "--operator", "operator of shop": "--operator --backend shop", "revoked operator": "--operator"}


class TokenCluster:
    """Runs a proxy that has made its own secret and has issued TOKENS, two of which it has revoked.

    The task "web-1" serves APP, and the task "revoked" is refused. All run the shoal binary `program`."""

    def __init__(self, scene, program=SHOAL):
        self.scene, self.proxy = scene, start(TokenProxy(scene, start=False), program)
        self._said = {name: self.proxy.command("token", *words.split(), "-o", "json") for name, words in TOKENS.items()}
        self.tokens = {name: token_in(said) for name, said in self._said.items()}
        for name in ("revoked task", "revoked operator"):
            self._said[f"revoke {name}"] = self.proxy.command("token", "revoke", self.tokens[name].id, "-o", "json")
        self.web = self.proxy.wait_serving(self.task("web-1", "task", program))
        self.task("revoked", "revoked task", program)
        wait_until(self.proxy.refusals, 20, "the refusal of the revoked token", every=0.1)

    def task(self, name, token, program):
        """Starts a task that has nothing but the token whose key in TOKENS is `token`."""
        return start(token_task(self.scene, name, self.tokens[token], start=False), program)

    def offer(self):
        """Returns a flat dict from "source: field" to the field's type or value. A source is a file, URL or command."""
        proxy, folder = self.proxy, pathlib.Path(self.proxy.dir, "trust")
        listed, state_file = json.loads(proxy.command("token", "list", "-o", "json")), folder.parent / "pool.json"
        wait_until(lambda: state_file.exists() and "web-1" in state_file.read_text("utf-8"), 20, "the state file", 0.1)
        rows = {row["id"]: row for row in listed["tokens"]}
        return flattened({
            "trust.dir": files_in(folder), "pool.json": fields(json.loads(state_file.read_text("utf-8"))),
            **{name: line_forms(re.sub(r"[\w+/=-]{20,}", "BASE64", (folder / name).read_text("ascii")).splitlines())
               for name in ("secret", "keyring.json", "tokens")},
            **{f"shoal token, {name}": fields(json.loads(said)) for name, said in self._said.items()},
            "shoal token list": fields(listed), "GET /v1/tokens": fields(proxy.get("/v1/tokens")),
            "shoal token list, kind and state": {name: "{kind} {state}".format(**rows[token.id])
                                                 for name, token in self.tokens.items()},
            "GET /metrics": {name: kind for name, kind in metrics_in(proxy.metrics()).items() if "_token" in name}})
