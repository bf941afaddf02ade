"""Measures what route options cost in `shoal proxy`. Run this benchmark with `test/bench/run options`.

The first table is about a route without options, and compares this shoal with the one in OLD_SHOAL_BIN. The second
compares shoal with Traefik, which has the nearest equivalent of each option. Before the load, one request checks that
the option is in force in each proxy, because a proxy that ignored an option would look fast."""
import base64
import dataclasses
import http.client
import os
import pathlib
import shutil
import statistics
import time
from collections.abc import Callable
from typing import Any

import proxies
from figures import table
from parts import staged
from proxies import PLAIN_HOST, Proxy, Site
from rig import Say, check

OLD_SHOAL = os.environ.get("OLD_SHOAL_BIN")
# This is the password "secret" as `htpasswd -B` hashes it, with bcrypt at cost 5. Both proxies can read that format.
USER = "alice:$2y$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a"
LOGIN = {"Authorization": "Basic " + base64.b64encode(b"alice:secret").decode()}
ORIGIN = "https://app.example.com"
Answer = http.client.HTTPResponse


@dataclasses.dataclass
class Case:
    """Holds the same options in the terms of each proxy."""
    shoal: list[str]  # These are values of --route-option.
    middlewares: dict[str, Any] = dataclasses.field(default_factory=dict)  # These are Traefik's, by their type.
    balancer: dict[str, Any] = dataclasses.field(default_factory=dict)  # This adds to Traefik's `loadBalancer`.
    rule: str = ""  # This adds to the rule of Traefik's router.
    headers: dict[str, str] = dataclasses.field(default_factory=dict)  # Each request has these.
    path: str = "/"  # Each request has this path.
    prefix: str = ""  # This is the path of shoal's route.
    status: int = 200
    # This returns true if a response shows that the options are in force. It is also given the status of a request
    # without `headers`. The effects of some options cannot be seen in an admitted request.
    shows: Callable[[Answer, int], object] = lambda answer, bare_status: True


def cases_of(site: Site) -> dict[str, Case]:
    allow = {"ipAllowList": {"sourceRange": ["10.0.0.0/8", "127.0.0.0/8"]}}
    request_header = {"customRequestHeaders": {"X-Site": "main"}}
    response_header = {"customResponseHeaders": {"X-Frame-Options": "DENY"}}
    timeout, sticky = {"serversTransport": "patient"}, {"sticky": {"cookie": {}}}
    return {
        "none": Case([]),
        "`timeout`": Case(["timeout=5m"], balancer=timeout),
        "`max_body`": Case(["max_body=10M"], {"buffering": {"maxRequestBodyBytes": 10_000_000}}),
        "`sticky`": Case(["sticky=true"], balancer=sticky, shows=lambda answer, _: answer.headers["Set-Cookie"]),
        "`request_header`": Case(["request_header=X-Site: main"], {"headers": request_header}, path="/site",
                                 shows=lambda answer, _: answer.read() == b"main"),
        "`response_header`": Case(["response_header=X-Frame-Options: DENY"], {"headers": response_header},
                                  shows=lambda answer, _: answer.headers["X-Frame-Options"]),
        "`compress`, 8 kB of HTML": Case(["compress=true"], {"compress": {}}, headers={"Accept-Encoding": "gzip"},
                                         path="/page", shows=lambda answer, _: answer.headers["Content-Encoding"]),
        "`allow`": Case(["allow=10.0.0.0/8,127.0.0.0/8"], allow),
        "`rate_limit`": Case(["rate_limit=1000000/s"], {"rateLimit": {"average": 1_000_000, "burst": 1_000_000}}),
        "`cors`": Case([f"cors={ORIGIN}"], {"headers": {
            "accessControlAllowOriginList": [ORIGIN], "accessControlAllowCredentials": True, "addVaryHeader": True}},
            headers={"Origin": ORIGIN}, shows=lambda answer, _: answer.headers["Access-Control-Allow-Origin"]),
        "`auth`, basic": Case(["auth=staff"], {"basicAuth": {"users": [USER]}}, headers=LOGIN,
                              shows=lambda _, bare_status: bare_status == 401),
        "`auth`, forward": Case(["auth=sso"], {"forwardAuth": {"address": auth_url(site),
                                                               "authResponseHeaders": ["X-User"]}},
                                headers=LOGIN, shows=lambda _, bare_status: bare_status == 401),
        "`redirect_from`, the redirect": Case(
            ["redirect_from=www.example.com", "redirect_status=301"],
            {"redirectRegex": {"regex": r"^http://www\.(.*)", "replacement": "http://${1}", "permanent": True}},
            rule=" || Host(`www.example.com`)", headers={"Host": "www.example.com"}, status=301),
        "`add_slash`, other requests": Case(
            ["add_slash=true"], {"redirectRegex": {"regex": "^(http://[^/]+/app)$", "replacement": "${1}/"}},
            rule=" && PathPrefix(`/app`)", path="/app/", prefix="/app"),
        "`match=exact`": Case(["match=exact"], rule=" && Path(`/`)"),
        "`match_header`": Case(["match_header=X-Canary: yes"], rule=" && Header(`X-Canary`, `yes`)",
                               headers={"X-Canary": "yes"}, shows=lambda _, bare_status: bare_status == 404),
        "`timeout`, `sticky`, `allow` and both headers": Case(
            ["timeout=5m", "sticky=true", "allow=10.0.0.0/8,127.0.0.0/8", "request_header=X-Site: main",
             "response_header=X-Frame-Options: DENY"],
            {**allow, "headers": {**request_header, **response_header}}, {**timeout, **sticky},
            shows=lambda answer, _: answer.headers["Set-Cookie"] and answer.headers["X-Frame-Options"]),
    }


def auth_url(site: Site) -> str:
    return f"http://127.0.0.1:{site.ports[PLAIN_HOST]}/auth"


def host_of(number: int) -> str:
    return f"case{number}.example.com"


class ShoalWithoutOptions(proxies.Shoal):
    """Has a service for each case, beside the usual services. Every service costs HAProxy some time for health checks
    and statistics, so the proxies that are compared must have equally many."""

    def options_of(self, case: Case) -> list[str]:
        return []

    def start(self) -> int:
        pid = super().start()
        for number, case in enumerate(cases_of(self.site).values()):
            self.site.scene.run(f"{self.name}-case{number}", [
                *self._task(host_of(number) + case.prefix), "--attach", self.site.spare_ports[number],
                *(f"--route-option={word}" for word in self.options_of(case))], env={}).log.wait_for(Say.ACCEPTED, 30)
        return pid


class OldShoal(ShoalWithoutOptions):
    program = os.path.abspath(OLD_SHOAL or "")


class ShoalWithOptions(ShoalWithoutOptions):
    def flags(self) -> list[str]:
        return ["--proxy-auth", f"staff=basic {USER}",
                "--proxy-auth", f"sso=forward {auth_url(self.site)} headers=X-User"]

    def options_of(self, case: Case) -> list[str]:
        return case.shoal


class NewShoalWithOptions(ShoalWithOptions):
    haproxy = proxies.NEW_HAPROXY


class TraefikWithOptions(proxies.Traefik):
    def configuration(self) -> dict[str, Any]:
        whole = super().configuration()
        own = whole["http"]
        own.update(middlewares={}, serversTransports={"patient": {
            # A transport of one's own does not inherit the 200 idle connections of Traefik's default transport.
            "maxIdleConnsPerHost": 200, "forwardingTimeouts": {"responseHeaderTimeout": "5m"}}})
        for number, case in enumerate(cases_of(self.site).values()):
            name, servers = f"case{number}", [{"url": f"http://127.0.0.1:{self.site.spare_ports[number]}"}]
            middlewares = {f"{name}-{kind}": {kind: settings} for kind, settings in case.middlewares.items()}
            own["middlewares"].update(middlewares)
            own["services"][name] = {"loadBalancer": {"servers": servers, **case.balancer}}
            own["routers"][name] = {"rule": f"Host(`{host_of(number)}`){case.rule}", "service": name,
                                    "entryPoints": ["web"], **({"middlewares": [*middlewares]} if middlewares else {})}
        return whole


def fetch(proxy: Proxy, path: str, headers: dict[str, str]) -> Answer:
    connection = http.client.HTTPConnection("127.0.0.1", proxy.http, timeout=20)
    connection.request("GET", path, headers={**headers, "Connection": "close"})
    return connection.getresponse()


def target_of(proxy: Proxy, host: str, case: Case) -> list[str]:
    """Checks that the case's options are in force, and returns wrk's arguments. They include any sticky cookie."""
    headers = {"Host": host, **case.headers}
    answer = fetch(proxy, case.path, headers)
    check(answer.status == case.status and case.shows(answer, fetch(proxy, case.path, {"Host": host}).status),
          f"{proxy.title} does not apply {case.shoal}: {answer.status} {answer.headers.items()}")
    if cookie := answer.headers["Set-Cookie"]:
        headers["Cookie"] = cookie.partition(";")[0]
    return [*(word for pair in headers.items() for word in ("-H", ": ".join(pair))),
            f"http://127.0.0.1:{proxy.http}{case.path}"]


def haproxy_pids(proxy: Proxy) -> list[int]:
    return [pid for pid in proxies.family(proxy.pid) if pathlib.Path(f"/proc/{pid}/comm").read_text() == "haproxy\n"]


def in_turns(loads: list[tuple[list[int], list[str]]], rounds: int) -> list[list[float]]:
    """Returns each load's requests per CPU-second in each round. A load is the processes to charge, and wrk's
    arguments. Each round begins with another load, so that no load always follows the same one."""
    found: list[list[float]] = [[] for _ in loads]
    for number in range(rounds):
        for index in ((number + step) % len(loads) for step in range(len(loads))):
            found[index].append(proxies.rate_under_wrk(*loads[index], seconds=2))
    return found


def rate(values: list[float]) -> str:
    return f"{float(f'{statistics.median(values):.3g}'):,.0f}"


def paired_ratio(values: list[float], baseline: list[float]) -> float:
    """Returns the median of each round's ratio, which a slow drift of the machine's speed does not affect."""
    return statistics.median(value / base for value, base in zip(values, baseline))


def without_options(site: Site, with_options: Proxy, rounds: int) -> str:
    """The baseline runs twice. The difference between its two instances shows how exact the other figures are."""
    kind, name = (OldShoal, "the older shoal") if OLD_SHOAL else (ShoalWithoutOptions, "no route has options")
    compared = {name: kind(site, False), "the same again": kind(site, False),
                **({"no route has options": ShoalWithoutOptions(site, False)} if OLD_SHOAL else {}),
                "other routes have options": with_options}
    time.sleep(5 if rounds > 1 else 1)  # Let old HAProxy processes exit after their reloads.
    columns = []
    for has_tls in (False, True):
        found = in_turns([(haproxy_pids(proxy), proxies.plain_target(proxy, has_tls)) for proxy in compared.values()],
                         rounds)
        columns.append([rate(found[0]), *(f"{rate(values)}, {paired_ratio(values, found[0]) - 1:+.1%}"
                                          for values in found[1:])])
    return table(["a route without options", "HTTP", "HTTPS"], zip(compared, *columns))


def beside_traefik(site: Site, shoal: proxies.Shoal, rounds: int) -> str:
    if reason := proxies.why_not_here(proxies.Traefik):
        return f"Not compared with Traefik: {reason}."
    shoals = [shoal, *([] if proxies.why_not_here(NewShoalWithOptions) else [NewShoalWithOptions(site, False)])]
    compared, rows = [TraefikWithOptions(site, False), *shoals], []
    for number, (title, case) in enumerate(cases_of(site).items()):
        theirs, *ours = in_turns([(proxies.family(proxy.pid), target_of(proxy, host_of(number), case))
                                  for proxy in compared], rounds)
        rows.append([title, rate(theirs),
                     *(f"{rate(values)}, {paired_ratio(values, theirs):.1f} ×" for values in ours)])
    return table(["options", "Traefik", *(f"shoal with HAProxy {proxies.version_of(one.haproxy)}" for one in shoals)],
                 rows)


def measured(quick: bool) -> list[str]:
    if missing := next((program for program in ("nginx", "wrk") if not shutil.which(program)), None):
        return [f"Not measured: no `{missing}` here."]
    with staged() as scene:
        site = proxies.start_site(scene)
        shoal = ShoalWithOptions(site, False)
        return [without_options(site, shoal, 1 if quick else 12), beside_traefik(site, shoal, 1 if quick else 4)]
