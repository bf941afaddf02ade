"""Tests that /joinedz passes for a new sidecar only if it can serve the tasks, and that it then keeps passing."""
import concurrent.futures
import pathlib
import re
import signal

from rig import KEY_TEXT, HAProxy, check, free_port, hold_true, merged, test, wait_until
from rig.cli.blockers import ask, get, wait_over, wait_shown, with_http
from rig.cli.http_port import http
from rig.shares.services import Service, Site
from rig.trust.cluster import APP, NEXT_SECRET, SECRET, TokenProxy, serving, token_task

# A sidecar compares itself with the others 3 s after it has heard of the tasks.
LONGER_THAN_A_SURVEY = 5


def status(sidecar):
    return get(sidecar, "/joinedz")[0]


def wait_passes(*sidecars):
    wait_until(lambda: all(status(one) == 200 for one in sidecars), 40, "/joinedz at 200", every=0.2)


def check_fails(sidecar, says):
    """Checks that the gate never passes, and that it names the cause."""
    def names_cause():
        code, text = get(sidecar, "/joinedz")
        check(code == 503, f"{sidecar.name} passes its gate: {text}")
        return re.search(says, text)
    wait_until(names_cause, 40, f"/{says}/ from {sidecar.name}", every=0.2)
    hold_true(lambda: status(sidecar) == 503, LONGER_THAN_A_SURVEY, f"the closed gate of {sidecar.name}", every=0.2)
    check(ask(sidecar, "health", "--ready")[0] == 1, f"{sidecar.name} is ready")


class Fleet:
    """A working HAProxy with two services, which new HAProxies are to replace."""

    def __init__(self, scene, by_etcd):
        self.scene, self.site = scene, Site(scene, ["web", "api"], by_etcd=by_etcd, more=with_http())
        self.web, self.api = Service(self.site, "web"), Service(self.site, "api")
        self.web.start("v1", 2)
        self.api.start("v1")

    def new_proxy(self, name, pools=("web", "api"), edit=("", ""), more=None):
        """Starts a HAProxy and its sidecar. `edit` is a replacement in haproxy.cfg."""
        haproxy = HAProxy(self.scene, name=f"{name}-haproxy", pools=pools)
        config = pathlib.Path(haproxy.config)
        check(edit[0] in config.read_text("utf-8"), f"haproxy.cfg lacks {edit[0]}")
        config.write_text(config.read_text("utf-8").replace(*edit), "utf-8")
        own = {"gossip": {"join": [self.site.sidecar.gossip] if self.site.sidecar.gossips else None},
               "haproxy": {"default_backend": pools[0]}, **with_http()}
        settings = merged(merged(self.site.of_tasks, own), more)
        settings["haproxy"]["backend"] = None  # This removes the scene's own name for the default backend.
        sidecar = self.scene.sidecar(haproxy.start(), name, more=settings)
        sidecar.haproxy = haproxy
        return sidecar

    def bad_task(self, name):
        return self.scene.task(self.site.sidecar, name, more=merged(self.site.of_tasks, {"task": {"backend": "wbe"}}))


def wrong_proxies(fleet):
    """Returns sidecars that cannot serve, each with what its gate should say."""
    new = fleet.new_proxy
    return {
        new("no-backend", ["other"]): "has no backend",
        new("one-backend", ["web"]): "serves 0 of the 1 tasks of the backend `api`.*has no backend",
        new("bad-check", edit=("\nbackend api ", "\nbackend api\n    option httpchk GET /broken\n#")): "health check",
        new("tls", more={"haproxy": {"server_options": "check ssl verify none"}}): "health check",
        new("low-level", edit=("level admin", "level operator")): "level admin",
        new("static", edit=("\nbackend api ", "\nbackend api\n    balance static-rr\n#")): "backend `api`",
        new("not-listed", more={"haproxy": {"backends": ["other"], "default_backend": "other"}}): "haproxy.backends",
        new("no-members", more={"haproxy.backend.web": {"members": ["10.99.0.0/16"]}}): "may not join",
    }


def check_all_fail(wrong):
    with concurrent.futures.ThreadPoolExecutor(len(wrong)) as pool:
        list(pool.map(check_fails, wrong, wrong.values()))


def check_only_working_proxies_pass(fleet, more_wrong):
    fleet.bad_task("misspelt")
    wrong = {**wrong_proxies(fleet), **more_wrong}
    good = fleet.new_proxy("good")
    partial = fleet.new_proxy("partial", ["api"], more={"haproxy": {"backends": ["api"]}})
    wait_passes(good, partial)
    check(all(any(server.in_rotation for server in good.haproxy.servers(name)) for name in ("web", "api")),
          "the gate has passed before HAProxy had its servers")
    check_all_fail(wrong)
    check(status(fleet.site.sidecar) == 200, "the old proxy fails its gate")

    mended = next(sidecar for sidecar in wrong if sidecar.name == "one-backend")
    wait_shown(mended, "join", "and another serves 1", is_ready=False)
    mended.haproxy.kill()
    mended.haproxy.configure(["web", "api"])
    mended.haproxy.start()
    wait_passes(mended)
    wait_over(mended)


@test(seconds=180)
def test_a_new_proxy_passes_its_gate_only_if_it_serves_the_tasks(scene):
    check_only_working_proxies_pass(Fleet(scene, by_etcd=False), {})


@test(seconds=180)
def test_a_new_proxy_passes_its_gate_only_if_it_serves_the_tasks_in_etcd(scene):
    fleet = Fleet(scene, by_etcd=True)
    closed = fleet.new_proxy("no-etcd", more={"etcd": {"endpoints": [f"http://127.0.0.1:{free_port()}"]}})
    check_only_working_proxies_pass(fleet, {closed: "etcd has not been read"})


@test(seconds=120)
def test_the_gate_of_a_proxy_without_peers_needs_one_served_task(scene):
    fleet = Fleet(scene, by_etcd=False)
    task = fleet.web.tasks["v1"][0]
    fleet.bad_task("misspelt")
    fleet.site.sidecar.stop()
    seed = {"gossip": {"join": [task.gossip]}}
    wrong = fleet.new_proxy("wrong", ["other"], more=seed)
    check_fails(wrong, "serves none of the tasks")
    wait_passes(fleet.new_proxy("good", more=seed))


@test(seconds=120)
def test_the_only_task_is_bad_and_fails_no_gate(scene):
    fleet = Fleet(scene, by_etcd=False)
    for service in (fleet.web, fleet.api):
        service.stop(service.tasks["v1"])
    fleet.bad_task("misspelt").log.wait_for("has no backend", 30)
    wait_passes(fleet.new_proxy("good"), fleet.site.sidecar)


@test(seconds=150)
def test_no_later_fault_fails_the_gate_with_etcd(scene):
    fleet = Fleet(scene, by_etcd=True)
    old, new = fleet.site.sidecar, fleet.new_proxy("good")
    wait_passes(old, new)
    cluster = next(program for program in scene.programs if program.name.startswith("etcd"))
    cluster.signal(signal.SIGSTOP)
    new.stop()
    new.start()  # Its HAProxy still serves, so this sidecar is not new.
    wait_passes(new)
    for task in fleet.web.tasks["v1"] + fleet.api.tasks["v1"]:
        task.kill()
    hold_true(lambda: status(old) == status(new) == 200, LONGER_THAN_A_SURVEY, "both gates", every=0.2)


@test(seconds=150)
def test_proxies_with_another_trust_secret_fail_their_gate(scene):
    def gate(proxy):
        return http(proxy.metrics_port, "/joinedz")[0]
    keyed = {"gossip": {"key": KEY_TEXT}}
    old = TokenProxy(scene, "old", secret=SECRET, more=keyed)
    wait_until(lambda: gate(old) == 200, 30, "the first proxy of an empty cluster")
    serving(scene, old, "web-1", old.token(f"--route {APP} --backend web"))
    # The two accept each other, and each sees that the other serves nothing either.
    wrong = [TokenProxy(scene, f"wrong-{number}", [old], NEXT_SECRET, keyed) for number in (1, 2)]
    check_all_fail({proxy: "serves none of the tasks" for proxy in wrong})
    token_task(scene, "without-token", None, {"gossip": {"key": KEY_TEXT, "join": [old.gossip]}})
    good = TokenProxy(scene, "good", [old], SECRET, keyed)
    wait_passes(good)
    check(good.in_rotation("web") == {"web-1"}, "the gate has passed before HAProxy had its server")


@test(seconds=120)
def test_a_new_proxy_that_revokes_a_token_passes_its_gate(scene):
    old = TokenProxy(scene, "old", secret=SECRET)
    token = old.token(f"--route {APP} --backend web")
    serving(scene, old, "web-1", token)
    wait_passes(TokenProxy(scene, "new", [old], SECRET, {"trust": {"revoked": [token.id]}}))
