"""Runs a real Prometheus with the shipped scrape configuration and alert rules."""
import json
import pathlib
import re
import urllib.parse

from rig import ROOT, Failure, check, free_port, hold_true, wait_until
from rig.cli.http_port import http

SHIPPED = pathlib.Path(ROOT, "packaging", "prometheus")


def shipped_rules():
    return (SHIPPED / "alerts.yaml").read_text(encoding="utf-8")


def hurried(rules):
    """Shortens the delays and the ranges of the rules, and leaves their conditions as they are."""
    rules = re.sub(r"\bfor: \w+", "for: 3s", rules).replace("[1d]", "[8s]")
    return re.sub(r"\[(\d+)m\]", lambda found: f"[{3 * int(found[1])}s]", rules)


def port_of(shoal):
    return int(shoal.settings["http"]["bind"].rpartition(":")[2])


class Prometheus:
    """Scrapes the shoals each second. Each needs http.bind, and its name becomes the label `instance`."""

    def __init__(self, scene, *shoals, is_hurried=True):
        self._port = free_port()
        rules = hurried(shipped_rules()) if is_hurried else shipped_rules()
        pathlib.Path(scene.path("alerts.yaml")).write_text(rules, encoding="utf-8")
        targets = "\n      ".join(f'- {{targets: ["127.0.0.1:{port_of(shoal)}"], labels: {{instance: {shoal.name}}}}}'
                                  for shoal in shoals)
        scrape = (SHIPPED / "scrape.yaml").read_text(encoding="utf-8")
        settings = pathlib.Path(scene.path("prometheus.yml"))
        settings.write_text("global: {scrape_interval: 1s, evaluation_interval: 1s}\n"
                            + scrape.replace('- targets: ["haproxy.internal:7980"]', targets), encoding="utf-8")
        scene.run("prometheus", ["prometheus", f"--config.file={settings}", f"--storage.tsdb.path={scene.path('tsdb')}",
                                 f"--web.listen-address=127.0.0.1:{self._port}"])
        wait_until(lambda: self._has_scraped(len(shoals)), 90, "Prometheus to scrape all targets", every=0.5)

    def _has_scraped(self, targets):
        try:
            return len(self.ask("count_over_time(shoal_build_info[1m]) >= 2")) == targets
        except (OSError, ValueError):
            return False  # Prometheus is still starting.

    def ask(self, expression):
        """Runs a query, and returns the labels of each resulting series."""
        body = http(self._port, "/api/v1/query?query=" + urllib.parse.quote(expression), timeout=30)[2]
        return [series["metric"] for series in json.loads(body)["data"]["result"]]

    def firing(self, name=None, **labels):
        """Returns the firing alerts that have this name and these labels, with their annotations."""
        alerts = json.loads(http(self._port, "/api/v1/alerts", timeout=30)[2])["data"]["alerts"]
        found = [{**alert["labels"], **alert["annotations"]} for alert in alerts if alert["state"] == "firing"]
        return [one for one in found if name in (None, one["alertname"]) and labels.items() <= one.items()]

    def wait_firing(self, name, timeout=60, **labels):
        try:
            alert = wait_until(lambda: self.firing(name, **labels), timeout, f"the alert {name} {labels}", every=0.5)[0]
        except Failure as failure:
            raise Failure(f"{failure}; firing: {[one['summary'] for one in self.firing()]}") from None
        # Prometheus leaves a gap where an annotation names a label that the alert lacks.
        for text in (alert["summary"], alert.get("description", "none")):
            check(not re.search(r"^ | $|  |<error|<no value>|`shoal \w+ ` ", text), f"{name}: {text}")
        return alert

    def hold_firing(self, name, seconds, **labels):
        hold_true(lambda: self.firing(name, **labels), seconds, f"the alert {name} {labels} goes on", every=0.5)

    def wait_ended(self, name, timeout=90, **labels):
        wait_until(lambda: not self.firing(name, **labels), timeout, f"the end of {name} {labels}", every=0.5)

    def hold_quiet(self, seconds=5, **labels):
        """Checks that no alert with these labels fires. The default time exceeds the delay of a hurried rule."""
        try:
            hold_true(lambda: not self.firing(**labels), seconds, "no alert fires without a cause", every=0.5)
        except Failure as failure:
            raise Failure(f"{failure}: {self.firing(**labels)}") from None
