"""Tests that no released sidecar or proxy serves a task whose protection it cannot enforce, or whose TLS it lacks."""
import pathlib
import re

import offer
from rig import RotationWatch, check, etcd, hold_true, merged, test, wait_until
from rig.proxy.options import login, option_task, seen, user_line
from rig.proxy.proxy import Proxy, is_of, routed_task, serving_task
from rig.released import program_of, start
from rig.tls_tasks import tls_task

APP = "app.example.com"
# The tests' clients are on loopback, so a proxy that enforces this option answers 403.
ALLOW = ["allow=192.0.2.0/24"]
# A sidecar that knows the route options gives this reason for refusing a protected task.
ONLY_PROXIES = "only `shoal proxy` enforces"


def is_refused(sidecar, task):
    return any(is_of(row, task) and ONLY_PROXIES in row.get("reason", "")
               for row in sidecar.get("/v1/servers")["servers"])


def go_through_all_states(scene, haproxy, join, more, wait_refused, commit):
    """Starts tasks that the release must refuse, and lets one be unready, drained, renewed and stopped."""
    watch, status = RotationWatch(haproxy), pathlib.Path(scene.path("status"))
    status.write_text("200", "ascii")
    protected = merged(more, {"task": {"route_option": ALLOW}})
    task = scene.task(join, "protected", ["--bind", "reuse", "--status-file", status], merged(protected, {
        "task": {"route": [APP]},
        "worker": {"socket": "reserve", "health": "http:/status", "health_interval": "200ms"}}))
    others = [scene.task(join, "backup", more=merged(protected, {"task": {"backup": True}}))]
    if commit in offer.BEFORE_OPTIONS:
        others.append(tls_task(scene, join, "secure", more=more))
    wait_refused(task, *others)
    status.write_text("500", "ascii")
    task.log.wait_for("the worker is unhealthy", 20)
    status.write_text("200", "ascii")
    task.log.wait_for("the worker is healthy again", 20)
    task.command("drain", task.name, "--yes")
    task.command("ready", task.name)
    task.command("renew", timeout=60)
    for each in (task, *others):
        check(each.stop() == 0, f"{each.name} did not stop with 0")
    served = [names for _, names in watch.stop() if names]
    check(not served and not haproxy.servers(), f"HAProxy has had {served or haproxy.servers()}")


@offer.for_each_release
@test(seconds=120, needs_released=True)
def test_a_released_sidecar_adds_no_guarded_task_and_the_task_says_why(scene, commit):
    def wait_refused(task, backup, secure=None):
        reason = "too old for the route options auth and allow" if commit in offer.BEFORE_OPTIONS else ONLY_PROXIES
        for each in (task, backup):
            each.log.wait_for(reason, 20)
        if secure:
            secure.log.wait_for("too old for task.protocol", 20)
    haproxy = scene.haproxy()
    sidecar = start(scene.sidecar(haproxy, start=False), program_of(commit))
    go_through_all_states(scene, haproxy, sidecar, {}, wait_refused, commit)


@offer.for_later_releases
@test(seconds=120, needs_released=True)
def test_a_released_sidecar_adds_no_guarded_key_of_etcd(scene, commit):
    def wait_refused(*tasks):
        for task in tasks:
            if commit in offer.BEFORE_OPTIONS:
                sidecar.log.wait_for(f"names no backend.*{task.name}", 20)
            else:
                wait_until(lambda one=task: is_refused(sidecar, one), 20, f"the refusal of {task.name}", every=0.1)
    haproxy, cluster = scene.haproxy(), etcd.Cluster(scene)
    sidecar = start(scene.sidecar(haproxy, more=cluster.settings(), start=False), program_of(commit))
    go_through_all_states(scene, haproxy, [], cluster.settings(value="json"), wait_refused, commit)


@offer.for_releases_with_proxy
@test(seconds=60, needs_released=True)
def test_a_released_proxy_serves_a_task_whose_options_protect_nothing(scene, commit):
    proxy = start(Proxy(scene, start=False), program_of(commit))
    serving_task(scene, proxy, "rest", route_option=["timeout=5m"])
    serving_task(scene, proxy, "web", APP, route_option=["timeout=5m"])
    proxy.client.expect({APP: "web", "other.test": "rest"})


def protected_servers(proxy):
    """Returns the protected tasks' rows of `show servers state` that are not in maintenance."""
    rows = [line.split() for line in proxy.tell("show servers state").splitlines()]
    return [row for row in rows if len(row) > 6 and re.search(r"[-:](web|rest)-", row[3]) and not int(row[6]) & 1]


def downgrade(scene, commit, more):
    """A released proxy cannot read routes.map, and tells the user to move it away."""
    proxy = Proxy(scene, more=more)
    serving_task(scene, proxy, "open", "open.example.com", more=more)
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, more=more, route_option=ALLOW),
                       routed_task(scene, proxy, "rest", more=more, route_option=ALLOW))
    config = pathlib.Path(proxy.dir, "haproxy.cfg")
    wait_until(lambda: config.read_text("utf-8").count("# protected") == 2, 20, "the servers in haproxy.cfg")
    check(len(protected_servers(proxy)) == 2, "the test does not find the protected servers")
    check(proxy.stop() == 0, "the proxy did not stop with 0")
    pathlib.Path(proxy.dir, "routes.map").unlink()
    start(proxy, program_of(commit))
    hold_true(lambda: not protected_servers(proxy), 2, "HAProxy has no protected server")
    wait_until(lambda: proxy.client.who("open.example.com") == "open", 20, "the open route")
    seen = {url: proxy.client.who(url) for url in (APP, "other.test")}
    check(not {"web", "rest"} & set(seen.values()), f"a protected task answers: {seen}")


@offer.for_proxies_without_options
@test(seconds=120, needs_released=True)
def test_a_downgraded_proxy_restores_no_protected_server(scene, commit):
    downgrade(scene, commit, {})


@offer.for_proxies_without_options
@test(seconds=120, needs_released=True)
def test_a_downgraded_proxy_restores_no_protected_server_of_etcd(scene, commit):
    downgrade(scene, commit, etcd.Cluster(scene).settings(value="json"))


@offer.for_proxies_without_options
@test(seconds=120, needs_released=True)
def test_a_released_proxy_gives_a_protected_task_neither_a_route_nor_a_server(scene, commit):
    proxy = start(Proxy(scene, start=False), program_of(commit))
    for name, *routes in (("web", APP), ("rest",)):
        task = routed_task(scene, proxy, name, *routes, route_option=ALLOW)
        task.log.wait_for("too old for the route options auth and allow", 20)
    hold_true(lambda: APP not in proxy.routes() and not protected_servers(proxy), 2, "no route and no server")


@offer.for_releases_with_options
@test(seconds=60, needs_released=True)
def test_a_released_proxy_enforces_the_protection_of_a_task_of_today(scene, commit):
    staff = {"proxy.auth": {"staff": "basic " + user_line("alice", "secret")}}
    proxy = start(Proxy(scene, more=staff, start=False), program_of(commit))
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, route_option=["auth=staff"]),
                       routed_task(scene, proxy, "rest", route_option=ALLOW))
    proxy.client.expect({APP: 401, "other.test": 403})
    check(proxy.client.get(APP, login("alice", "secret")).worker == "web", "the password is refused")


@offer.for_first_release_with_options
@test(seconds=90, needs_released=True)
def test_a_released_proxy_keeps_answers_and_gives_no_worker_a_wrong_path(scene, commit):
    old = start(Proxy(scene, "old", start=False), program_of(commit))
    new = Proxy(scene, "new", join=[old])
    web = option_task(scene, [old, new], "web", APP, f"{APP}/api", f"{APP}/old", f"{APP}/text[exact]", options=[
        f"{APP}/old redirect=/new", "redirect_status=301", f"{APP}/text[exact] respond=200 a, b\nc"])
    wiki = option_task(scene, [old, new], "wiki", "wiki.test", "wiki.test/a", options=["wiki.test/a strip_prefix=true"])
    both = option_task(scene, [old, new], "both", "b.test/a", "b.test/b", options=["b.test/a strip_prefix=true"])
    new.wait_serving(web, wiki, both)
    old.wait_serving(web, wiki)
    old.wait_refused(both, "needs a newer proxy")
    old.client.expect({f"{APP}/old": "web", f"{APP}/text": "web"})
    check(seen(old.client, "wiki.test/a/x")["target"] == seen(new.client, "b.test/a/x")["target"] == "/x", "the paths")
    # The release writes the stored routes anew, and must keep the options that it does not know.
    check(all(each.stop() == 0 for each in (web, old)), "a stop has failed")
    start(old, offer.SHOAL)
    for proxy in (old, new):
        proxy.wait_state(f"{APP}/old", "active")
        check(proxy.client.who(f"{APP}/old") == 301 and proxy.client.get(f"{APP}/text").body == "a, b\nc", proxy.name)
    check(new.stop() == 0, "the stop has failed")
    start(new, program_of(commit)).wait_serving(wiki)
