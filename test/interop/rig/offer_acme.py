"""Captures the files in acme.dir, and what `shoal certificates` reports about ordered certificates.

Compatibility tests compare the result with the recording of the last release."""
import json
import pathlib
import re
import time

from rig import SHOAL, Log, wait_until
from rig.offer_cluster import fields, files_in, flattened, metrics_in
from rig.offer_options import APP, certificate_answers
from rig.proxy.authorities import Pebble
from rig.proxy.client import Client
from rig.proxy.ordering import ORDER_SECONDS
from rig.proxy.proxy import Proxy, routed_task
from rig.released import start

LOST = "lost.example.com"


class AcmeProxy:
    """Runs a proxy that has got a certificate for APP from Pebble, and whose order for LOST has just failed.

    The proxy and its tasks run the shoal binary `program`. Like Pebble, this moves the test into a new network."""

    def __init__(self, scene, program=SHOAL):
        self.pebble = pebble = Pebble(scene)
        pebble.point(LOST, "127.0.0.9")
        self.proxy = proxy = start(Proxy(scene, https=True, more=pebble.settings(), start=False), program)
        self.secure, self.orders = Client(proxy.https_port, pebble.ca_file), Log(f"{proxy.dir}/acme/orders.json")
        proxy.wait_serving(start(routed_task(scene, proxy, "web", APP, start=False), program))
        self.serial = self.secure.wait_certificate(APP, timeout=ORDER_SECONDS)
        self.lost_since = time.monotonic()
        proxy.wait_serving(start(routed_task(scene, proxy, "lost", LOST, start=False), program))
        wait_until(lambda: "refused" in self.orders.text(), ORDER_SECONDS, "the failure in orders.json", every=0.1)

    def offer(self):
        """Returns a flat dict from "source: field" to the field's type or value. A source is a file, URL or command."""
        proxy = self.proxy
        # An account's directory is named after Pebble's port. The other files that lego writes depend on its version.
        files = {re.sub(r"_\d+/", "_PORT/", name): "file" for name in files_in(pathlib.Path(proxy.dir, "acme"))
                 if re.search(r"^(?!\.).*(\.key|\.crt|orders\.json|account\.json|\.log)$", name)}
        return flattened({
            "acme.dir": files, "orders.json": fields(json.loads(self.orders.text())),
            **certificate_answers(proxy),
            "GET /metrics": {name: kind for name, kind in metrics_in(proxy.metrics()).items() if "shoal_acme" in name},
            "shoal certificates --renew": fields(json.loads(
                proxy.command("certificates", "--renew", APP, "-o", "json", timeout=ORDER_SECONDS)))})
