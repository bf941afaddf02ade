"""Runs several HAProxies for the same tasks, so that one test covers each way in which a sidecar manages servers.

These ways are called modes. "runtime" adds servers through the runtime socket, "slots" fills in servers declared by
`server-template`, and "reload" rewrites haproxy.cfg. The HAProxies, their sidecars and the test run on host 1."""
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import time
from http.client import HTTPConnection, HTTPException

from rig import POOL, PROGRAMS, PYTHON, Failure, HAProxy, check, etcd, free_port, merged, wait_until
from rig.address_reuse import OTHER
from rig.cli.http_port import http, sample, with_http
from rig.haproxy.written_file import Reloading
from rig.hosts import Hosts, run, shoal_on
from rig.plain_server import network_of
from rig.workers import write_status

MODES = ("runtime", "slots", "reload")
EJECTING_MODES = ("runtime", "slots")
# By default, a member that is cut off from all peers is slower to declare them failed. These settings remove that
# delay.
MEMBER = {"gossip.timing": {"awareness_max": 1, "suspicion_max_mult": 1}, "log": {"level": "info"}}
STREAK, PAUSE = 30, 0.1  # By default, wait_answers() needs 30 expected responses in a row, 0.1 s apart.


class Proxy:
    """Runs one HAProxy and its sidecar.

    `mode` is one of MODES, or "state-file", which is "runtime" with haproxy.state_file set. `checks`, if given,
    replaces the servers' options, as in "check inter 10m"."""

    def __init__(self, site, mode, more, checks, **options):
        scene, self.mode, self._metrics_port = site.scene, mode, free_port()
        options.update(name=f"haproxy-{mode}", pools=(OTHER, POOL))
        if mode == "reload":
            written = Reloading(scene, **options)
            self.haproxy, self.start_haproxy = written.haproxy, written.start
            own = written.settings(mode, socket=f"master@{written.master}")["haproxy"]
        else:
            self.haproxy = HAProxy(scene, slots=8 if mode == "slots" else 0, **options)
            self.start_haproxy = self.haproxy.start
            own = {"socket": self.haproxy.socket, "method": "slots" if mode == "slots" else "dynamic"}
        if mode == "state-file":
            own["state_file"] = scene.path("servers.json")
        if checks:
            own["server_options"] = checks
            config = pathlib.Path(self.haproxy.config)
            config.write_text(config.read_text("utf-8").replace("check inter 500ms", checks), "utf-8")
        self.start_haproxy()
        self.sidecar = site.shoal(1, mode, merged({
            "role": "sidecar", "haproxy": {"backend": POOL, **own}, **with_http(self._metrics_port)}, more)).start()

    def lifelines(self):
        return sample(http(self._metrics_port, "/metrics")[2], "shoal_lifelines")

    def request(self, backend=POOL, cookie="", patience=20):
        with contextlib.closing(HTTPConnection("127.0.0.1", self.haproxy.http_port, patience)) as client:
            client.request("GET", "/", headers={"Host": backend, "Cookie": cookie})
            return client.getresponse()

    def ask(self, **request):
        """Sends a GET. Returns the worker's name after a 200, and otherwise the status or the exception's name."""
        try:
            response = self.request(**request)
        except (OSError, HTTPException) as error:
            return type(error).__name__
        return response.headers["x-worker"] if response.status == 200 else str(response.status)

    def wait_answers(self, *wanted, streak=STREAK, timeout=30, **request):
        """Sends requests until the last `streak` results of `ask` include every value in `wanted` and nothing else.

        Other results are tolerated for the first `timeout` seconds, and fail the test after that. The test also fails
        if the streak is still incomplete after `timeout` + 30 seconds."""
        answers, end = [], time.monotonic() + timeout
        while len(answers) < streak or set(answers[-streak:]) != set(wanted):
            answers.append(self.ask(**request))
            may_go_on = time.monotonic() < end + (30 if answers[-1] in wanted else 0)
            check(may_go_on, f"in {timeout} s clients got {dict(collections.Counter(answers))}, not only {wanted}")
            time.sleep(PAUSE)


class Site:
    def __init__(self, scene, hosts, modes=MODES, more=None, with_etcd=False, checks=None, **haproxy_options):
        """`more` has extra settings for the sidecars. `with_etcd` replaces gossip with etcd."""
        self.scene, self.hosts = scene, hosts
        self.etcd = etcd.Cluster(scene, host="10.77.0.1") if with_etcd else None
        seeds = [f"10.77.0.1:{7946 + number}" for number in range(len(modes))]
        self._discovery = self.etcd.settings(ttl="5s") if self.etcd else {"gossip": {"join": seeds}}
        self.proxies = [Proxy(self, mode, merged({"gossip": {"bind": seed}}, more), checks, **haproxy_options)
                        for mode, seed in zip(modes, seeds)]

    def shoal(self, host, name, settings):
        common = {**MEMBER, **self._discovery, "node": {"name": name}}
        return shoal_on(self.scene, self.hosts, host, name, merged(common, settings))

    def task(self, host, name, more=None, port=0, backend=POOL):
        worker = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), name, self.scene.path(f"{name}.mode")]
        return self.shoal(host, name, merged({
            "role": "task", "task": {"backend": backend, "listen": f"0.0.0.0:{port}"},
            "worker": {"command": worker}}, more)).start()

    def set_share(self, *words):
        self.proxies[0].sidecar.command("share", POOL, *words, "--timeout", "30s", timeout=40)

    def answer_500(self, *names):
        for name in names:
            write_status(self.scene, 100, f"{name}.mode")

    def block_gossip(self, host, match, verdict="drop"):
        """Applies the nftables `verdict` to the host's incoming gossip packets that match the expression `match`."""
        rules = [f"add rule inet cut in {match} meta l4proto {{ tcp, udp }} th {port} 7946-7999 {verdict}"
                 for port in ("sport", "dport")]
        chain = "add table inet cut; add chain inet cut in { type filter hook input priority 0; }"
        run(*self.hosts.on(host, "nft", "; ".join([chain, *rules])))

    def in_each_mode(self, function):
        """Calls `function` on every proxy concurrently. If any calls fail, the error lists each failing mode."""
        def failure_of(proxy):
            try:
                function(proxy)
            except Failure as failure:
                return f"{proxy.mode}: {failure}"
            return None
        with concurrent.futures.ThreadPoolExecutor() as threads:
            failures = list(filter(None, threads.map(failure_of, self.proxies)))
        check(not failures, "\n".join(failures))

    def wait_answers(self, *wanted, **options):
        self.in_each_mode(lambda proxy: proxy.wait_answers(*wanted, **options))

    def wait_serving(self, *names, backend=POOL):
        self.wait_answers(*names, streak=2 * len(names), backend=backend)

    def wait_all(self, question, what, timeout=60):
        self.in_each_mode(lambda proxy: wait_until(lambda: question(proxy), timeout, what, every=0.3))

    def wait_lifelines(self, count):
        self.wait_all(lambda proxy: proxy.lifelines() == count, f"{count} lifelines")

    def wait_failed(self, *names):
        self.wait_all(lambda proxy: failed_members(proxy.sidecar) >= set(names), f"{names} declared failed")

    @contextlib.contextmanager
    def without_sidecars(self):
        for proxy in self.proxies:
            proxy.sidecar.kill()
        yield
        for proxy in self.proxies:
            proxy.sidecar.start()


def failed_members(shoal):
    return {row["name"] for row in shoal.get("/v1/members")["members"] if row["status"] == "failed"}


@contextlib.contextmanager
def site_of(scene, host_count, **options):
    with Hosts(host_count) as hosts, network_of(hosts, 1):
        yield Site(scene, hosts, **options)
