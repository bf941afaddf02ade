"""Measures the requests per CPU-second of each proxy in proxies.py, for several kinds of request."""
import dataclasses
import pathlib
import re
import shutil

import proxies
from figures import table
from parts import staged
from proxies import PLAIN_HOST, TLS_HOST, Proxies, Proxy
from request_instructions import BROWSER_HEADERS
from rig import check

POST_SCRIPT = 'wrk.method = "POST"\nwrk.body = "name=value"\n'
HTTP2_CONNECTIONS = 4


@dataclasses.dataclass
class Load:
    path: str = "/"
    has_tls: bool = False
    is_browser: bool = False
    is_post: bool = False
    is_http2: bool = False

    def target(self, proxy: Proxy) -> list[str]:
        """Returns the arguments of wrk or h2load. As on the ports 80 and 443, the Host header has no port."""
        host = TLS_HOST if self.has_tls else PLAIN_HOST
        headers = {":authority" if self.is_http2 else "Host": host, **(BROWSER_HEADERS if self.is_browser else {})}
        words = [word for pair in headers.items() for word in ("-H", ": ".join(pair))]
        if self.is_post:
            script = pathlib.Path(proxy.dir, "post.lua")
            script.write_text(POST_SCRIPT)
            words += ["-s", str(script)]
        origin = f"https://{TLS_HOST}:{proxy.https}" if self.has_tls else f"http://127.0.0.1:{proxy.http}"
        return [*words, origin + self.path]

    def rate(self, proxy: Proxy, seconds: int) -> float:
        measure = rate_under_h2load if self.is_http2 else proxies.rate_under_wrk
        return measure(proxies.family(proxy.pid), self.target(proxy), seconds)


LOADS = {
    "GET": Load(),
    "POST": Load(is_post=True),
    "GET with a browser's headers": Load(is_browser=True),
    "the same over HTTPS": Load(has_tls=True, is_browser=True),
    "the same over HTTP/2": Load(has_tls=True, is_browser=True, is_http2=True),
    "a response of 100 kB": Load("/large"),
}
Rates = dict[str, proxies.Samples]


def served_by_h2load(report: str) -> int:
    """Returns the number of requests in h2load's report. Raises Failure if any failed, or if HTTP/2 was not used."""
    found = re.search(r"(\d+) succeeded, 0 failed, 0 errored", report)
    check(found and "Application protocol: h2" in report and " 0 3xx, 0 4xx, 0 5xx" in report,
          f"h2load says:\n{report}")
    return int(found.group(1))


def rate_under_h2load(pids: list[int], target: list[str], seconds: int) -> float:
    check(shutil.which("h2load"), "no `h2load` here")
    streams = proxies.CONNECTIONS // HTTP2_CONNECTIONS
    report, cpu_seconds = proxies.run_load(
        pids, ["h2load", f"-c{HTTP2_CONNECTIONS}", f"-m{streams}", f"-D{seconds}", *target], seconds)
    return served_by_h2load(report) / cpu_seconds


def rates_of(started: Proxies, loads: dict[str, Load], quick: bool) -> Rates:
    count = 1 if quick else 5
    return {what: proxies.take_turns(started, count, lambda proxy, _, load=load: load.rate(proxy, seconds=1))
            for what, load in loads.items()}


def rate_table(found: Rates) -> str:
    """Returns one table, in which shoal and the bare HAProxy have a column for each HAProxy that is installed."""
    titles: dict[type[Proxy], str] = {}
    for shoal, bare in ((proxies.Shoal, proxies.Bare), (proxies.NewShoal, proxies.NewBare)):
        if not proxies.why_not_here(bare):
            version = proxies.version_of(bare.program)
            titles.update({shoal: f"shoal with HAProxy {version}", bare: f"bare HAProxy {version}"})
    titles.update({kind: kind.title for kind in (proxies.Nginx, proxies.Traefik, proxies.Caddy)})
    rows = [proxies.row(what, {kind: proxies.rates(values) for kind, values in samples.items()}, tuple(titles))
            for what, samples in found.items()]
    return table(["requests per CPU-second", *titles.values()], rows)


def measured(quick: bool) -> list[str]:
    if missing := next((program for program in ("nginx", "wrk") if not shutil.which(program)), None):
        return [f"Not measured: no `{missing}` here."]
    count = 2 if quick else 9
    with staged() as scene:
        started = proxies.start_all(proxies.start_site(scene), quick, access_log=False)
        at_rest = proxies.memory_row("resident memory at rest", started)
        found = rates_of(started, LOADS, quick)
        after_load = proxies.memory_row("after the load", started)
        services = proxies.change_row("a new service", started, count,
                                      lambda i: (f"service{i}.example.com", f"service{i}"))
        routes = proxies.change_row("a new route", started, count, lambda i: (f"route{i}.example.com", f"service{i}"))
    with staged() as scene:
        started = proxies.start_all(proxies.start_site(scene), quick, access_log=True)
        found.update(rates_of(started, {"GET with an access log": Load()}, quick))
    return [table(["", *(kind.title for kind in proxies.KINDS)], [routes, services, at_rest, after_load]),
            rate_table(found)]
