"""Runs `shoal proxy`, nginx, Traefik and Caddy with the same routes, workers and certificate. A bare HAProxy is the
baseline. request_rates.py compares them in `test/bench/run proxy`.

To time a new route, a proxy's `prepare(host, service)` first does the untimed setup. It returns a function that adds
the route and returns the start time. The proxies are measured in turn, each with its default X-Forwarded-* headers."""
import array
import contextlib
import dataclasses
import http.client
import json
import mmap
import os
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
import traefik  # noqa: E402
from figures import cpu_ms, ratio, times  # noqa: E402
from parts import tried  # noqa: E402
from rig import PYTHON, SHOAL, Say, Scene, accepts_tcp, check, children_of, etcd, free_port, wait_until  # noqa: E402

CADDY = os.environ.get("CADDY_BIN") or "caddy"
NEW_HAPROXY = os.environ.get("NEW_HAPROXY_BIN") or "/nowhere/NEW_HAPROXY_BIN"
LATE_WORKER = [PYTHON, os.path.join(os.path.dirname(os.path.abspath(__file__)), "late_worker.py")]
PLAIN_HOST = "app.example.com"
TLS_HOST = "localhost"  # wrk sends its URL's host as SNI, so the name must resolve to this machine.
HOSTS = [PLAIN_HOST, TLS_HOST, *(f"known{i}.example.com" for i in range(8))]  # Each host is a separate service.
# wrk opens this many connections, which is the most that Caddy keeps for reuse with one server by default.
CONNECTIONS = 32
# The benchmark pauses this long before each route change. Three proxies take turns, so shoal gets at most one change a
# second. Faster changes would be delayed, because after ten quick reloads shoal reloads HAProxy only once a second.
PAUSE_SECONDS = 0.33
PRESENT_BIT, FRAME_BITS = 1 << 63, (1 << 55) - 1  # These masks apply to an entry in /proc/PID/pagemap.
# Without `user root`, nginx would need CAP_CHOWN when run as root. It ignores the directive when run as another user.
NGINX = """user root; daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}}
http {{
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    access_log off; keepalive_requests 100000000;
    server {{
        {listen}
        location / {{ return 200 "known"; }}
        location = /large {{ root .; }}
        # These locations serve route_options.py.
        location = /site {{ return 200 $http_x_site; }}
        location = /page {{ root .; default_type text/html; }}
        location = /auth {{ if ($http_authorization = "") {{ return 401; }} add_header X-User alice; return 204; }}
    }}
}}
"""
NGINX_PROXY = """user root; daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}}
http {{
    client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
    access_log {log}; keepalive_requests 100000000;
    upstream site {{ server 127.0.0.1:{worker}; keepalive 64; keepalive_requests 100000000; }}
    server {{
        listen 127.0.0.1:{http}; listen 127.0.0.1:{https} ssl http2;
        ssl_certificate {certificate}; ssl_certificate_key {key};
        location / {{
            proxy_pass http://site; proxy_http_version 1.1; proxy_max_temp_file_size 0;
            proxy_set_header Connection ""; proxy_set_header Host $host;
            proxy_set_header X-Forwarded-For $remote_addr; proxy_set_header X-Forwarded-Proto $scheme;
        }}
    }}
}}
"""
BARE = """defaults
    mode http
    timeout connect 1s
    timeout client 60s
    timeout server 60s
frontend www
    bind 127.0.0.1:{http}
    bind 127.0.0.1:{https} ssl crt {pem} alpn h2,http/1.1
    {log}
    default_backend site
backend site
    http-reuse safe
    server worker 127.0.0.1:{worker}
"""
Change = Callable[[], float]


@dataclasses.dataclass
class Site:
    """Holds the upstream servers and the certificate that all proxies use."""
    scene: Scene
    ports: dict[str, int]  # Maps each of HOSTS to the port on which nginx serves it.
    certificate: str
    key: str
    spare_ports: list[int]  # nginx listens on these too. A proxy does not accept two tasks with the same port.


def start_site(scene: Scene) -> Site:
    ports, spare_ports = {host: free_port() for host in HOSTS}, [free_port() for _ in range(20)]
    listen = " ".join(f"listen 127.0.0.1:{port};" for port in [*spare_ports, *ports.values()])
    pathlib.Path(scene.path("nginx.conf")).write_text(NGINX.format(listen=listen))
    rows = "".join(f'<tr><td><a href="/items/{number * 7919}">Item {number}</a></td></tr>\n' for number in range(200))
    pathlib.Path(scene.path("page")).write_text(rows[:8000])
    pathlib.Path(scene.path("large")).write_bytes(bytes(100_000))
    scene.run("nginx", ["nginx", "-e", "stderr", "-p", scene.dir, "-c", "nginx.conf"])
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{ports[HOSTS[-1]]}"), 10, "nginx listens")
    certificate, key = etcd.Certificates(scene, "tls").server
    return Site(scene, ports, certificate, key, spare_ports)


def ask(port: int, host: str, path: str = "/", post: bytes | None = None) -> tuple[int, str]:
    """Sends a request on a new connection, and returns (status, body). The status is 0 if there is no response."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    try:
        connection.request("POST" if post else "GET", path, post,
                           {"Host": host, **({"Content-Type": "application/json"} if post else {})})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException):
        return 0, ""
    finally:
        connection.close()


class Proxy:
    title, program = "", ""

    def __init__(self, site: Site, access_log: bool) -> None:
        self.site, self.access_log = site, access_log
        self.http, self.https = free_port(), free_port()
        self.name = f"{type(self).__name__}-{self.http}"
        self.dir = pathlib.Path(site.scene.path(self.name))
        self.dir.mkdir()
        self._ports: dict[str, int] = {}
        self.pid = self.start()
        for host in HOSTS:
            if host != TLS_HOST:
                self.wait_for(host, "known")

    def start(self) -> int:
        raise NotImplementedError

    def prepare(self, host: str, service: str) -> Change:
        raise NotImplementedError

    def wait_for(self, host: str, service: str) -> None:
        wait_until(lambda: ask(self.http, host) == (200, service), 30, f"{service} answers for {host}", every=0.001)

    def worker_port(self, service: str) -> int:
        """Returns the port of the service's worker, and starts the worker first if necessary."""
        if service not in self._ports:
            port = self._ports[service] = free_port()
            self.site.scene.run(f"{self.name}-{service}", [*LATE_WORKER, self.dir / service, port],
                                env={"ANSWER": service})
            wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 10, f"{service} listens")
        return self._ports[service]


class Shoal(Proxy):
    title, program, haproxy = "`shoal proxy`", SHOAL, "haproxy"

    def start(self) -> int:
        self._gossip = f"127.0.0.1:{free_port()}"
        (self.dir / "pem").mkdir()
        (self.dir / "pem" / "site.pem").write_text(
            "".join(pathlib.Path(path).read_text() for path in (self.site.certificate, self.site.key)))
        proxy = self.site.scene.run(self.name, [
            # Redirect the access log with `>`, not in append mode. For a file in append mode, shoal would write through
            # a detached helper process, which family() would miss when measuring CPU time and memory.
            "sh", "-c", 'exec "$@" >"$0"', self.dir / "access.log",
            self.program, "proxy", "--bind", self._gossip, "--control-socket", "off", *self.flags(),
            "--proxy-http", f"127.0.0.1:{self.http}", "--proxy-https", f"127.0.0.1:{self.https}",
            "--proxy-dir", self.dir / "state", "--proxy-certificates", self.dir / "pem",
            f"--proxy-access-log={str(self.access_log).lower()}"],
            env={"PATH": f"{os.path.dirname(shutil.which(self.haproxy) or '')}:{os.environ['PATH']}"})
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{self.http}"), 20, "shoal proxy listens")
        tasks = [self.site.scene.run(f"{self.name}-{host}", [*self._task(host), "--attach", port], env={})
                 for host, port in self.site.ports.items()]
        for task in tasks:
            task.log.wait_for(Say.ACCEPTED, 30)
        return int(proxy.pid)

    def flags(self) -> list[str]:
        return []

    def _task(self, host: str) -> list[str]:
        return [self.program, "task", "--join", self._gossip, "--bind", f"127.0.0.1:{free_port()}",
                "--control-socket", "off", "--route", host]

    def prepare(self, host: str, service: str) -> Change:
        """Starts a new task for the route, because a task's routes are fixed when it starts."""
        began, waits = self.dir / host, self.dir / f"{host}.waits"
        task = self.site.scene.run(f"{self.name}-{host}", [
            *self._task(host), "--backend", service, "--ready", "notify", "--", *LATE_WORKER, began, "notify"],
            env={"ANSWER": service})
        task.log.wait_for('"event":"joined"', 20)
        wait_until(waits.exists, 20, f"the worker of {host} waits")
        worker = int(waits.read_text())

        def change() -> float:
            since = time.monotonic()
            os.kill(worker, signal.SIGUSR1)
            return since
        return change


class Traefik(Proxy):
    title, program = "Traefik", traefik.PROGRAM

    def start(self) -> int:
        self._routes = {host: (f"known{port}", port) for host, port in self.site.ports.items()}
        (self.dir / "watched").mkdir()
        self._rewrite()()
        return int(self.site.scene.run(self.name, [
            os.path.abspath(shutil.which(self.program) or ""), *traefik.NO_CALLS, "--log.level=ERROR",
            f"--providers.file.directory={self.dir}/watched", "--providers.providersThrottleDuration=0",
            f"--entryPoints.web.address=127.0.0.1:{self.http}", f"--entryPoints.tls.address=127.0.0.1:{self.https}",
            *["--accessLog=true"] * self.access_log], env={}).pid)

    def configuration(self) -> dict[str, Any]:
        routers = {f"route{i}": {"rule": f"Host(`{host}`)", "service": service,
                                 **({"entryPoints": ["tls"], "tls": {}} if host == TLS_HOST else
                                    {"entryPoints": ["web"]})}
                   for i, (host, (service, _)) in enumerate(self._routes.items())}
        services = {service: {"loadBalancer": {"servers": [{"url": f"http://127.0.0.1:{port}"}]}}
                    for service, port in self._routes.values()}
        # Without a default certificate, Traefik generates an RSA key at each configuration change.
        store = {"defaultCertificate": {"certFile": self.site.certificate, "keyFile": self.site.key}}
        return {"http": {"routers": routers, "services": services}, "tls": {"stores": {"default": store}}}

    def _rewrite(self) -> Change:
        (self.dir / "new").write_text(json.dumps(self.configuration()))

        def change() -> float:
            since = time.monotonic()
            os.replace(self.dir / "new", self.dir / "watched" / "routes.yml")
            return since
        return change

    def prepare(self, host: str, service: str) -> Change:
        self._routes[host] = service, self.worker_port(service)
        return self._rewrite()


class Caddy(Proxy):
    title, program = "Caddy", CADDY

    def start(self) -> int:
        self._admin = free_port()
        server = {"listen": [f"127.0.0.1:{self.http}", f"127.0.0.1:{self.https}"], "tls_connection_policies": [{}],
                  "automatic_https": {"disable": True}, **({"logs": {}} if self.access_log else {}),
                  "routes": [self._route(host, port) for host, port in self.site.ports.items()]}
        (self.dir / "caddy.json").write_text(json.dumps({
            "admin": {"listen": f"127.0.0.1:{self._admin}"},
            "apps": {"http": {"http_port": self.http, "https_port": self.https, "servers": {"site": server}},
                     "tls": {"certificates": {"load_files": [
                         {"certificate": self.site.certificate, "key": self.site.key}]}}}}))
        return int(self.site.scene.run(self.name, [
            os.path.abspath(shutil.which(self.program) or ""), "run", "--config", self.dir / "caddy.json"],
            env={"HOME": str(self.dir)}).pid)

    @staticmethod
    def _route(host: str, port: int) -> dict[str, object]:
        return {"match": [{"host": [host]}], "terminal": True,
                "handle": [{"handler": "reverse_proxy", "upstreams": [{"dial": f"127.0.0.1:{port}"}]}]}

    def prepare(self, host: str, service: str) -> Change:
        route = json.dumps(self._route(host, self.worker_port(service))).encode()

        def change() -> float:
            since = time.monotonic()
            status, body = ask(self._admin, f"127.0.0.1:{self._admin}", "/config/apps/http/servers/site/routes", route)
            check(status == 200, f"Caddy refuses a route: {status} {body}")
            return since
        return change


class Bare(Proxy):
    """Runs a HAProxy without routing rules, which sends every request to one worker. Routes cannot be added."""
    title, program = "bare HAProxy", "haproxy"

    def start(self) -> int:
        pem = self.dir / "site.pem"
        pem.write_text("".join(pathlib.Path(path).read_text() for path in (self.site.certificate, self.site.key)))
        (self.dir / "haproxy.cfg").write_text(BARE.format(
            http=self.http, https=self.https, pem=pem, worker=self.site.ports[PLAIN_HOST],
            log="log stdout format raw daemon info\n    option httplog" * self.access_log))
        return int(self.site.scene.run(self.name, [self.program, "-db", "-f", self.dir / "haproxy.cfg"]).pid)


class NewShoal(Shoal):
    haproxy = NEW_HAPROXY


class NewBare(Bare):
    program = NEW_HAPROXY


class Nginx(Proxy):
    """Runs one nginx process that sends every request to one worker. Routes cannot be added."""
    title, program = "nginx", "nginx"

    def start(self) -> int:
        (self.dir / "nginx.conf").write_text(NGINX_PROXY.format(
            http=self.http, https=self.https, certificate=self.site.certificate, key=self.site.key,
            worker=self.site.ports[PLAIN_HOST], log="access.log" if self.access_log else "off"))
        return int(self.site.scene.run(self.name, ["nginx", "-e", "stderr", "-p", self.dir, "-c", "nginx.conf"]).pid)


KINDS = (Shoal, Bare, Nginx, Traefik, Caddy)
Proxies = dict[type[Proxy], Proxy]
Samples = dict[type[Proxy], list[float | None]]  # None marks a failed round.


def why_not_here(kind: type[Proxy]) -> str:
    """Returns the reason why the proxy cannot run on this machine, or "" if it can."""
    for program in (kind.program, *([kind.haproxy] if issubclass(kind, Shoal) else [])):
        if not shutil.which(program):
            return f"no `{os.path.basename(program)}` here"
    return "no network namespace here" if kind in (Traefik, Caddy) and traefik.has_way_out() else ""


def start_all(site: Site, quick: bool, access_log: bool) -> Proxies:
    started = {kind: tried(kind, lambda kind=kind: kind(site, access_log))
               for kind in (*KINDS, NewShoal, NewBare) if not why_not_here(kind)}
    time.sleep(1 if quick else 5)  # Let the proxies settle, and let old HAProxy processes exit after their reloads.
    return {kind: proxy for kind, proxy in started.items() if proxy}


def family(pid: int) -> list[int]:
    return [pid, *(each for child in children_of(pid) for each in family(child))]


def page_frames(pid: int) -> set[int]:
    """Returns the physical frame numbers of a process's resident pages."""
    entries = array.array("Q")
    mappings = re.findall(r"(?ms)^([0-9a-f]+)-([0-9a-f]+) .*?^Rss: +(\d+)",
                          pathlib.Path(f"/proc/{pid}/smaps").read_text())
    with open(f"/proc/{pid}/pagemap", "rb", buffering=0) as f:
        for first, end in ((int(word, 16) // mmap.PAGESIZE for word in span) for *span, kib in mappings if int(kib)):
            entries.frombytes(os.pread(f.fileno(), (end - first) * entries.itemsize, first * entries.itemsize))
    frames = {entry & FRAME_BITS for entry in entries if entry & PRESENT_BIT}
    check(frames != {0}, "only root can read page frames")
    return frames


def resident_mib(pids: list[int]) -> float:
    """Returns the processes' total resident memory, counting each physical page once.

    A sum of RSS would count shared pages several times. PSS would charge part of HAProxy's libraries to unrelated
    processes that also use them."""
    return len(set().union(*map(page_frames, pids))) * mmap.PAGESIZE / 2**20


def seconds_until_served(proxy: Proxy, host: str, service: str) -> float:
    change = proxy.prepare(host, service)
    time.sleep(PAUSE_SECONDS)
    since = change()
    proxy.wait_for(host, service)
    return time.monotonic() - since


def answered(report: str) -> int:
    """Returns the number of requests in wrk's report. Raises Failure if any request failed."""
    found = re.search(r"(\d+) requests in", report)
    check(found and not re.search("Non-2xx|Socket errors", report), f"wrk says:\n{report}")
    return int(found.group(1))


def plain_target(proxy: Proxy, has_tls: bool) -> list[str]:
    return ([f"https://{TLS_HOST}:{proxy.https}/"] if has_tls else
            ["-H", f"Host: {PLAIN_HOST}", f"http://127.0.0.1:{proxy.http}/"])


def version_of(haproxy: str) -> str:
    said = subprocess.run([haproxy, "-v"], capture_output=True, text=True, check=True).stdout
    return said.split()[2].partition("-")[0]


def run_load(pids: list[int], command: list[str], seconds: int) -> tuple[str, float]:
    """Returns the command's output, and the CPU-seconds that `pids` have used meanwhile. A process that ends before
    the command does is not counted."""
    def used() -> dict[int, float]:
        found = {}
        for pid in pids:
            with contextlib.suppress(OSError):
                found[pid] = cpu_ms(pid)
        return found
    before = used()
    done = subprocess.run(command, capture_output=True, text=True, timeout=seconds + 20, check=False)
    return done.stdout + done.stderr, sum(ms - before[pid] for pid, ms in used().items()) / 1000


def rate_under_wrk(pids: list[int], target: list[str], seconds: int) -> float:
    """Runs wrk with the arguments `target`, and returns the requests per second of CPU time that `pids` have used."""
    report, cpu_seconds = run_load(pids, ["wrk", "-t1", f"-c{CONNECTIONS}", f"-d{seconds}s", *target], seconds)
    return answered(report) / cpu_seconds


def rates(values: list[float | None], baseline: list[float | None] | None = None) -> str:
    """Formats the median of `values`, and its ratio to the median of `baseline`."""
    good, others = ([value for value in some or [] if value is not None] for some in (values, baseline))
    if len(good) < len(values):
        return "failed"
    return f"{round(statistics.median(good), -2):,.0f}{ratio(good, others)}"


def take_turns(proxies: Proxies, count: int, do: Callable[[Proxy, int], float]) -> Samples:
    found: Samples = {kind: [] for kind in proxies}
    for number in range(count):
        for kind, proxy in proxies.items():
            found[kind].append(tried(kind, lambda proxy=proxy, number=number: do(proxy, number)))
    return found


def row(what: str, cells: dict[type[Proxy], str | None], kinds: tuple[type[Proxy], ...] = KINDS) -> list[str]:
    return [what, *(why_not_here(kind) or cells.get(kind) or "failed" for kind in kinds)]


def memory_row(what: str, proxies: Proxies) -> list[str]:
    found = {kind: tried(kind, lambda proxy=proxy: resident_mib(family(proxy.pid))) for kind, proxy in proxies.items()}
    baseline = [found[Shoal]] if found.get(Shoal) else []
    return row(what, {kind: f"{mib:.0f} MiB{ratio([mib], baseline)}" for kind, mib in found.items() if mib})


def change_row(what: str, proxies: Proxies, count: int, names: Callable[[int], tuple[str, str]]) -> list[str]:
    """Times `count` route changes in each proxy. `names(number)` returns the host and service for each round."""
    changing = {kind: proxy for kind, proxy in proxies.items() if kind in (Shoal, Traefik, Caddy)}
    found = take_turns(changing, count, lambda proxy, number: seconds_until_served(proxy, *names(number)))
    return row(what, {Bare: "–", Nginx: "–",
                      **{kind: times(values, found.get(Shoal)) for kind, values in found.items()}})
