"""Tests that a password check in a backend's custom HAProxy lines is not bypassed unnoticed, for example when a
deployment moves the route to a backend with another name."""
import shutil

from rig import check, hold_true, test, wait_until
from rig.cli import doctor
from rig.cli.commands import ask
from rig.proxy.proxy import Proxy, routed_task, serving_task

ADMIN, OTHER = "admin.test", "panel.test"
PASSWORD = "http-request deny status 401 unless { req.hdr(x-password) secret }"
UNUSED = '"event":"a backend.s settings apply to no request"'


def table(backend, lines=PASSWORD, **more):
    return {f'haproxy.backend."{backend}"': {"lines": lines, **more}}


def with_password(proxy, url):
    answer = proxy.client.get(url, [("X-Password", "secret")])
    return answer.worker or answer.status


def check_stays_closed(proxy):
    """Checks that the route stays with the password-protected backend. Inspects the routes instead of sending a
    request, because a request to the empty backend would wait for 5 s."""
    hold_true(lambda: proxy.owners() == {ADMIN: ADMIN}, 1, "the routes stay as they are", every=0.1)


@test(seconds=120)
def test_a_release_that_renames_a_backend_does_not_lose_its_password(scene):
    proxy = Proxy(scene, more=table(ADMIN))
    old = serving_task(scene, proxy, "old", ADMIN)
    new = routed_task(scene, proxy, "new", OTHER, ADMIN)
    proxy.wait_refused(new, ADMIN)
    check(with_password(proxy, ADMIN) == "old", "the old task does not serve")
    check(old.stop() == 0, "the task's exit code")
    check_stays_closed(proxy)
    proxy.wait_refused(new, "would lose the lines", "--backend")
    code, text = ask(proxy, "wait", "--backend", OTHER, "--serving", "1")
    check(code == 1 and "would lose the lines" in text, f"shoal wait does not give the reason: {text}")
    code, text = ask(proxy, "routes", "--remove", ADMIN)
    check(code == 1 and "lacks its lines" in text, f"a removal hands the route over: {text}")

    proxy.change(table(OTHER, "timeout server 5m"))
    wait_until(lambda: OTHER in proxy.tell("show backend"), 20, "HAProxy to have the new backend")
    check_stays_closed(proxy)
    proxy.change(table(OTHER, f"{PASSWORD}\nno-such-keyword"))
    doctor.wait_for(proxy, "proxy.lines are not in effect")
    check_stays_closed(proxy)

    proxy.change(table(OTHER, f"timeout server 5m\n{PASSWORD}"))
    wait_until(lambda: proxy.owners() == {ADMIN: OTHER, OTHER: OTHER}, 30, "the route to move")
    proxy.client.expect({ADMIN: 401, OTHER: 401})
    check(with_password(proxy, ADMIN) == "new", "the new task does not serve")
    doctor.wait_for(proxy, f'backend."{ADMIN}".*no route leads to that backend')


@test(seconds=120)
def test_a_password_is_kept_over_restarts_of_the_proxy_with_and_without_its_state(scene):
    proxy = Proxy(scene, more={**table(ADMIN), **table("shop")})
    for task in (serving_task(scene, proxy, "admin", ADMIN),
                 serving_task(scene, proxy, "shop", "shop.test", backend="shop")):
        check(task.stop() == 0, "the task's exit code")
    check(proxy.stop() == 0, "the proxy's exit code")
    proxy.start()
    renamed = routed_task(scene, proxy, "renamed", "shop.test", backend="store")
    proxy.wait_refused(renamed, "would lose the lines of the backend `shop`")
    proxy.client.expect({"shop.test": 401})
    check(renamed.stop() == 0 and proxy.stop() == 0, "the exit codes")

    shutil.rmtree(proxy.dir)
    proxy.start()
    proxy.wait_refused(routed_task(scene, proxy, "new", OTHER, ADMIN), f"would lose the lines of the backend `{ADMIN}`")
    proxy.client.expect({ADMIN: 404, OTHER: 404})


@test(seconds=120)
def test_a_proxy_warns_when_another_one_has_moved_a_route_away_from_its_password(scene):
    careful = Proxy(scene, "careful", more=table(ADMIN))
    other = Proxy(scene, "other", join=[careful])
    old = serving_task(scene, careful, "old", ADMIN)
    other.wait_serving(old)
    check(old.stop() == 0, "the task's exit code")
    routed_task(scene, other, "new", ADMIN, backend="admin")
    careful.log.wait_for('"level":"warn","event":"a route has moved to a backend that lacks the lines', 60)
    found, _ = doctor.wait_for(careful, f"{ADMIN} leads to `admin`")
    check(found["severity"] == "error", f"{found}")


@test(seconds=60)
def test_settings_of_a_backend_that_no_request_reaches_are_reported(scene):
    own = {"frontend": "use_backend by_rule if { path /rule }", "sections": "backend own\nhttp-request return"}
    proxy = Proxy(scene, more={"proxy.lines": own, **table("admn.test"), **table("gone", None, eject=False),
                               **table("by_rule"), **table("own"), **table(OTHER)})
    proxy.wait_serving(routed_task(scene, proxy, "admin", ADMIN), routed_task(scene, proxy, "panel", OTHER))
    doctor.wait_for(proxy, f"admn.test.*did you mean {ADMIN}")
    found = {one["backend"]: one["seen"] for one in doctor.of(proxy) if one["about"].startswith("[haproxy.backend")}
    check(set(found) == {"admn.test", "gone", "own"} and "(eject)" in found["gone"], f"{found}")
    proxy.log.wait_for(UNUSED + ',"backend":"admn.test"', 30)


@test(seconds=60)
def test_a_more_specific_route_that_bypasses_a_password_is_reported(scene):
    proxy = Proxy(scene, more={"proxy": {"routes": [f"{ADMIN}/health health"]}, **table(ADMIN), **table("closed"),
                               **table("preview"), **table(OTHER, "timeout server 5m")})
    routes = {ADMIN: [ADMIN], OTHER: [OTHER], "preview": ["*.preview.test"], "closed": [f"{ADMIN}/closed"],
              "open": [f"{ADMIN}/api", f"{OTHER}/api", "one.preview.test"]}
    proxy.wait_serving(*(routed_task(scene, proxy, name, *own, backend=name) for name, own in routes.items()))
    proxy.client.expect({ADMIN: 401, "two.preview.test": 401, f"{ADMIN}/api": "open", "one.preview.test": "open"})
    found = {one["about"] for one in doctor.of(proxy) if "restricts access" in one["seen"]}
    check(found == {f"{ADMIN}/api", "one.preview.test"}, f"doctor reports {found}")
    proxy.log.wait_for(f'"event":"a route bypasses a restriction","route":"{ADMIN}/api"', 30)

    proxy.change(table("open"))
    wait_until(lambda: not any("restricts access" in one["seen"] for one in doctor.of(proxy)), 30, "a quiet doctor",
               every=0.3)
    proxy.client.expect({f"{ADMIN}/api": 401})
