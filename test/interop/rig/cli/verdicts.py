"""Asks each of shoal's views for its verdicts about the services, and requires that they agree."""
import json
import re

from rig import TimedOut, wait_until
from rig.cli import doctor
from rig.cli.browser import Browser
from rig.cli.http_port import http
from rig.cli.prometheus import port_of

OF_PAGE = """[...document.querySelectorAll('.service')].filter(card => card.querySelector('.verdict')).map(card =>
  [card.querySelector('h3').textContent, card.querySelector('.verdict').textContent,
   card.querySelector('.cause')?.textContent || ''])"""


def ill(services):
    return {one["backend"]: f"{one['verdict']}: {one['reason']}" for one in services if one["verdict"] != "serving"}


class Views:
    """Each view is a dictionary from the name of a service that is not serving to "VERDICT: REASON"."""

    def __init__(self, scene, shoal):
        self.shoal, self.browser = shoal, Browser(scene)
        self.browser.open(f"http://127.0.0.1:{port_of(shoal)}/")

    def _json(self, *words):
        return json.loads(self.shoal.command(*words, "-o", "json"))

    def status(self):
        return ill(self._json("status")["sidecar"].get("services", []))

    def servers(self):
        return ill(self._json("servers").get("services", []))

    def explain(self):
        return ill(self._json("explain", name)["services"][0] for name in self.metrics())

    def doctor(self):
        return {one["backend"]: re.sub("^it is (in )?", "", one["seen"]) for one in doctor.of(self.shoal)
                if one["about"].startswith("the service ")}

    def metrics(self):
        """The metrics have no reasons."""
        found = re.findall(r'(?m)^shoal_service_verdict\{backend="(.*)",verdict="(.*)"\} 1$',
                           http(port_of(self.shoal), "/metrics")[2])
        return {name: verdict for name, verdict in found if verdict != "serving"}

    def page(self):
        return {name: f"{verdict.removeprefix('in ')}: {reason}" for name, verdict, reason in self.browser.look(OF_PAGE)
                if verdict != "serving"}

    def disagreement(self, wanted):
        """Describes the first view that differs from `wanted`, or returns None. `wanted` maps each service that is not
        serving to a pattern for "VERDICT: REASON"."""
        if (found := self.metrics()) != {name: pattern.partition(":")[0] for name, pattern in wanted.items()}:
            return f"the metrics have {found}, and the status has {self.status()}"
        for view in (self.status, self.servers, self.explain, self.doctor, self.page):
            found = view()
            if found.keys() != wanted.keys() or not all(re.match(wanted[name], found[name]) for name in wanted):
                return f"{view.__name__} has {found}"
        return None

    def wait_for(self, timeout=40, **wanted):
        try:
            wait_until(lambda: not self.disagreement(wanted), timeout, f"all views to say {wanted}", every=0.5)
        except TimedOut as error:
            raise TimedOut(f"{error}, but {self.disagreement(wanted)}") from None
