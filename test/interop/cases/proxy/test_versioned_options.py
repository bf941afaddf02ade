"""Tests that a route's options follow the version that the operator has chosen, by what clients and workers see."""
import os
import pathlib
import signal
import time

from rig import PROGRAMS, PYTHON, check, hold_true, test, wait_until
from rig.cli import doctor
from rig.cli.commands import end, run
from rig.proxy.options import option_task
from rig.proxy.versioned_site import ALICE, APP, AUTH, WRONG_ALLOW, Site, Visitors


def check_no_leak(task, path="/"):
    leaked = [one for one in task.requests() if "authorization" not in one["headers"] and one["target"] == path]
    check(not leaked, f"{task.name} has received {len(leaked)} requests without a password")


def roll_back_a_wrong_allow(site):
    site.start("v1")
    site.share("version=v1 100%")
    visitors = Visitors(site)
    site.start("v2", WRONG_ALLOW, state="standby")
    time.sleep(0.5)
    visitors.finish("v1")
    visitors = Visitors(site)
    site.deploy("version=v2 --keep-old", None, (0, 75), ["the protection is tightened", f"{APP} now has {WRONG_ALLOW}"])
    visitors.finish("v1", 403)
    site.deploy("--rollback", says=["the protection is loosened", f"{APP} now has no protection"])
    site.expect({APP: "v1"})
    for proxy in site.proxies:
        proxy.log.wait_for("a route's protection is loosened", 5)
        check(not proxy.routes()[APP].get("options"), f"`shoal routes` shows {proxy.routes()[APP]}")
    hold_true(lambda: site.who() == "v1", 1, "the old options stay")


@test(seconds=150)
def test_a_wrong_allow_applies_only_between_the_switch_and_the_rollback(scene):
    roll_back_a_wrong_allow(Site(scene, proxies=2))


@test(seconds=150)
def test_a_wrong_allow_applies_only_between_the_switch_and_the_rollback_with_etcd(scene):
    roll_back_a_wrong_allow(Site(scene, proxies=2, with_etcd=True))


@test(seconds=120)
def test_a_deployment_says_that_its_protection_turns_most_clients_away(scene):
    site = Site(scene)
    site.start("v1")
    visitors = Visitors(site)
    site.deploy("version=v2 --keep-old", site.task("v2", WRONG_ALLOW), 75, ["seems to turn most clients away"])
    visitors.finish("v1", 403)


@test(seconds=120)
def test_a_mistyped_auth_fails_the_deployment_and_neither_a_request_nor_a_route_is_changed(scene):
    site = Site(scene)
    check(site.start("v0", routes=(APP, "left.test")).stop() == 0, "the task's exit code")
    site.start("v1")
    visitors = Visitors(site)
    bad = site.task("v2", "auth=staf", "redirect_from=www.app.test", routes=(APP, "new.test", "left.test"))
    site.deploy("version=v2", bad, 1, ["auth=staf is not in"])
    visitors.finish("v1")
    site.expect({APP: "v1", "left.test": "v1", "new.test": 404, "www.app.test": 404})
    check(set(site.proxy.routes()) == {APP, "left.test"}, f"the routes are {list(site.proxy.routes())}")


@test(seconds=120)
def test_a_failed_first_deployment_leaves_no_route_and_can_be_mended(scene):
    site = Site(scene)
    site.proxy.wait_serving(option_task(scene, site.proxy, "other", "other.test"))
    bad = site.task("v1", "auth=staf", "redirect_from=www.app.test")
    site.deploy("version=v1", bad, 1, ["auth=staf is not in"])
    site.expect({APP: 404, "www.app.test": 404, "other.test": "other"})
    site.deploy("version=v1", site.task("v1", AUTH))
    check((site.who(), site.who(ALICE)) == (401, "v1"), "the mended version does not serve")


@test(seconds=150)
def test_a_deployment_that_switches_back_restores_the_protection_and_removes_its_routes(scene):
    site = Site(scene, proxies=2)
    site.way = ["--join", site.proxy.gossip]
    old = site.start("v1", AUTH)
    mode = pathlib.Path(scene.path("v2.mode"))
    mode.write_text("status=500", "ascii")
    failing = {"command": [PYTHON, f"{PROGRAMS}/release_worker.py", "v2", str(mode)]}
    intruders = Visitors(site)
    staff = Visitors(site, ALICE)
    site.deploy("version=v2", site.task("v2", "redirect_from=www.app.test", routes=(APP, "new.test"), worker=failing),
                1, ["the protection is tightened", "had no protection", "removed the new route new.test"])
    site.expect({APP: 401, "new.test": 404, "www.app.test": 404})
    staff.finish("v1", "v2")
    intruders.finish(401, "v2")
    check_no_leak(old)


@test(seconds=120)
def test_limits_headers_and_new_routes_change_with_the_switch_and_the_rollback(scene):
    site = Site(scene)
    site.start("v1", "max_body=1K", "timeout=200ms", "response_header=X-Release: one")
    site.share("version=v1 100%")
    new = site.start("v2", "max_body=1M", "timeout=1m", "response_header=X-Release: two", f"{APP}/admin {AUTH}",
                     routes=(APP, f"{APP}/admin", "new.test"), state="standby")

    def seen():
        upload = site.client.connect(APP)
        upload.request("POST", "/", b"x" * 5000, {"Host": APP})
        return (site.client.get(APP).headers["X-Release"], upload.getresponse().status,
                site.client.get(f"{APP}/?ms=700").status, site.client.who(f"{APP}/admin"))
    check(seen() == ("one", 413, 504, "v1"), f"on standby: {seen()}")
    run(site.proxy, "explain new.test", 1, ["is on standby"])
    visitors, intruders = Visitors(site), Visitors(site, url=f"{APP}/admin")
    site.deploy("version=v2 --keep-old")
    check(seen() == ("two", 200, 200, 401), f"after the switch: {seen()}")
    site.expect({"new.test": "v2"})
    site.deploy("--rollback", says=[f"{APP}/admin now has no protection"])
    check(seen() == ("one", 413, 504, "v1"), f"after the rollback: {seen()}")
    visitors.finish("v1", "v2")
    intruders.finish("v1", 401)
    check_no_leak(new, "/admin")


@test(seconds=180)
def test_no_cookie_reaches_a_protected_version_whose_protection_is_not_in_force(scene):
    site = Site(scene)
    old = site.start("v1", AUTH, "sticky=true")
    cookie = [("Cookie", site.client.get(APP, ALICE).headers["Set-Cookie"].partition(";")[0])]
    site.share("version=v1 100%")
    site.start("v2", "sticky=true", state="standby")
    site.expect({APP: 401})
    intruders, staff = Visitors(site, cookie), Visitors(site, cookie + ALICE)
    for _ in range(3):
        site.share("version=v2 100%", ["the protection is loosened", f"and had {AUTH}"])
        check(site.who(cookie) == "v2", "the route is not open")
        site.share("version=v1 100%", ["the protection is tightened"])
        site.expect({APP: 401})
    site.share("version=v2 100%")
    site.wait_state(old, "standby")
    reloading = option_task(scene, site.proxy, "other", "other.test")
    site.proxy.wait_serving(reloading)
    staff.finish("v1", "v2")
    sidecar = site.proxy.sidecar_pid
    os.kill(sidecar, signal.SIGKILL)
    wait_until(lambda: site.proxy.sidecar_pid not in (None, sidecar) and site.proxy.owners(), 30, "the next sidecar")
    site.wait_state(old, "standby")
    site.proxy.kill()
    site.proxy.start()
    site.wait_state(old, "standby")
    wait_until(lambda: site.who(cookie) == "v2", 30, "the chosen version to serve again")
    site.deploy("--rollback")
    check((site.who(cookie), site.who(ALICE)) == (401, "v1"), "the rollback has not restored the password")
    intruders.finish()
    check_no_leak(old)


@test(seconds=150)
def test_a_rollout_between_two_protections_fails_no_client_that_both_admit(scene):
    site = Site(scene, with_etcd=True)
    old = site.start("v1", AUTH)
    site.share("version=v1 100%")
    new = site.start("v2", "allow=127.0.0.0/8", state="standby")
    check(new.stop() == 0, "the task's exit code")
    site.wait_state(new.start(), "standby")
    staff, intruders = Visitors(site, ALICE), Visitors(site)
    run(site.proxy, "rollout web version=v2 --steps 50,100 --hold 2s --min-requests 20",
        says=["the protection is tightened", "the protection is loosened"])
    site.expect({APP: "v2"})
    site.deploy("--rollback", says=[f"{APP} now has {AUTH}, and had allow=127.0.0.0/8"])
    site.expect({APP: 401})
    staff.finish("v1", "v2")
    intruders.finish()
    check_no_leak(old)


@test(seconds=150)
def test_a_rollout_rolls_back_options_that_fail_both_versions(scene):
    site = Site(scene)
    site.start("v1")
    site.share("version=v1 100%")
    site.start("v2", "timeout=5ms", state="standby")
    visitors = Visitors(site, url=f"{APP}/?ms=40")
    run(site.proxy, "rollout web version=v2 --steps 50,100 --hold 4s --min-requests 20 --timeout 20s", 1,
        ["rolled back", "recovered at 75%"])
    visitors.finish()
    site.expect({f"{APP}/?ms=40": "v1"})


@test(seconds=120)
def test_a_deployment_switches_back_from_options_that_fail_both_versions(scene):
    site = Site(scene)
    old = site.start("v1", "sticky=true")
    url = f"{APP}/?ms=40"
    cookie = [("Cookie", site.client.get(APP).headers["Set-Cookie"].partition(";")[0])]
    # The clients with the cookie stay on the old task, and fail there from the switch on.
    visitors = [Visitors(site, cookie, url) for _ in range(6)] + [Visitors(site, url=url)]
    site.deploy("version=v2 --probation 6s", site.task("v2", "sticky=true", "timeout=5ms"), 1, ["switching back"])
    for each in visitors:
        each.finish()
    site.wait_state(old, "serving")
    site.expect({url: "v1"})


@test(seconds=120)
def test_a_deployment_keeps_the_old_tasks_if_the_requests_end_with_the_switch(scene):
    site = Site(scene)
    site.start("v1")
    visitors = Visitors(site)
    gate = pathlib.Path(scene.path("gate"))
    new = site.task("v2", worker={"ready": "command", "ready_command": ["test", "-e", str(gate)]})
    deploy = site.begin("version=v2", new)
    # The command sees the old version's requests while it waits for the new worker. They end just before the switch.
    hold_true(lambda: deploy.poll() is None, 6, "the command waits for the new worker")
    visitors.finish("v1")
    gate.touch()
    # One request that slips through at the switch is no evidence.
    wait_until(lambda: site.who() == "v2", 30, "the switch")
    end(deploy, 75, ["no request has reached version=v2", "serving now: version=v2"])
    site.deploy("--rollback")
    site.expect({APP: "v1"})


def restart_beside_a_canary(site):
    def check_options(when):
        hold_true(lambda: all("X-Canary" not in one.client.get(APP).headers for one in site.proxies), 1, when)
    old = site.start("v1")
    site.share("version=v2 0%")
    site.start("v2", "response_header=X-Canary: yes", state="standby")
    site.share("version=v2 5%")
    check(old.stop() == 0, "the task's exit code")
    check_options("the options stay while the main version is away")
    check(site.proxy.stop() == 0, "the proxy's exit code")
    site.proxy.start()
    wait_until(lambda: site.who() == "v2", 40, "the canary to serve")
    check_options("the options stay after the proxy's restart")
    site.wait_state(old.start(), "serving")
    check_options("the options stay when the main version is back")
    site.share("version=v2 100%")
    wait_until(lambda: "X-Canary" in site.client.get(APP).headers, 20, "the canary's options")
    site.share("version=v2 75%")
    wait_until(lambda: "X-Canary" not in site.client.get(APP).headers, 20, "the main version's options")


@test(seconds=150)
def test_a_restart_of_the_main_version_gives_a_canary_no_options(scene):
    restart_beside_a_canary(Site(scene, proxies=2))


@test(seconds=150)
def test_a_restart_of_the_main_version_gives_a_canary_no_options_with_etcd(scene):
    restart_beside_a_canary(Site(scene, with_etcd=True))


@test(seconds=120)
def test_doctor_is_right_about_a_moved_host_and_a_refused_route(scene):
    site = Site(scene)
    site.start("v1")
    site.share("version=v1 100%")
    site.start("v2", f"redirect_from={APP}", routes=("www.app.test",), state="standby")
    site.proxy.wait_serving(option_task(scene, site.proxy, "other", "other.test"))
    site.proxy.wait_refused(site.task("v3", routes=(APP, "other.test")).start(), "belongs to the backend")
    found = str(doctor.of(site.proxy))
    check("in common" not in found and "serves its other routes" not in found, f"on standby: {found}")
    site.share("version=v3 50%")
    wait_until(lambda: "serves its other routes" in str(doctor.of(site.proxy)), 20, "the task to serve")


@test(seconds=150)
def test_a_rollback_between_two_protections_never_empties_the_backend(scene):
    site = Site(scene)
    site.start("v1", AUTH)
    site.share("version=v1 100%")
    site.start("v2", "allow=127.0.0.0/8", state="standby")
    staff = Visitors(site, ALICE)
    for _ in range(8):
        site.share("version=v2 100%")
        site.deploy("--rollback", says=[f"{APP} now has {AUTH}"])
    staff.finish("v1", "v2")


@test(seconds=150)
def test_a_version_that_stands_in_tightens_and_never_loosens(scene):
    site = Site(scene)
    protected = site.start("v1", AUTH)
    site.share("version=v1 100%")
    plain = site.start("v2", state="standby")
    check(protected.stop() == 0, "the task's exit code")
    wait_until(lambda: site.who(ALICE) == "v2", 40, "the open version to stand in")
    hold_true(lambda: site.who() == 401, 2, "the password stays")
    check(site.proxy.stop() == 0, "the proxy's exit code")
    site.proxy.start()
    wait_until(lambda: site.who(ALICE) == "v2", 40, "the open version to stand in again")
    site.expect({APP: 401})
    wait_until(lambda: site.proxy.server_row(plain)["told_by"] == "gossip", 40, "the proxy to hear from the task")

    site.share("version=v2 100%", ["the protection is loosened"])
    site.expect({APP: "v2"})
    site.wait_state(protected.start(), "standby")
    site.expect({APP: "v2"})
    intruders = Visitors(site)
    check(plain.stop() == 0, "the task's exit code")
    wait_until(lambda: site.who(ALICE) == "v1", 40, "the protected version to stand in")
    site.expect({APP: 401})
    plain.start()
    wait_until(lambda: site.who() == "v2", 40, "the chosen version's options to return")
    intruders.finish()
    check_no_leak(protected)


@test(seconds=120)
def test_a_rolled_back_version_with_a_protected_route_stands_in_as_soon_as_the_chosen_task_is_killed(scene):
    # With this timing, gossip does not report the killed task as failed during the test.
    site = Site(scene, for_all={"gossip": {"profile": "lan"}, "gossip.timing": {"suspicion_mult": 100}})
    old = site.start("v1")
    site.share("version=v1 100%")
    new = site.start("v2", f"{APP}/admin {AUTH}", routes=(APP, f"{APP}/admin"), state="standby")
    site.share("version=v2 100%")
    site.deploy("--rollback")
    site.expect({APP: "v1", f"{APP}/admin": "v1"})
    old.signal(signal.SIGKILL)
    wait_until(lambda: site.who() == "v2", 40, "the rolled-back version to stand in")
    site.expect({f"{APP}/admin": 401})
    check_no_leak(new, "/admin")


@test(seconds=90)
def test_a_failed_renewal_does_not_bring_back_a_rolled_back_allow(scene):
    scene.has_probation = True
    site = Site(scene)
    program = pathlib.Path(scene.path("program"))
    program.write_text("", "ascii")
    # Each worker keeps a copy of the mode with which it has started.
    script = f"cp {program} {program}.$$; exec {PYTHON} {PROGRAMS}/release_worker.py v1 {program}.$$"
    site.start("v1", worker={"command": ["/bin/sh", "-c", script], "socket": "auto"})
    site.deploy("version=v2 --keep-old --probation 1s", site.task("v2", WRONG_ALLOW), (0, 75))
    site.deploy("--rollback")
    site.expect({APP: "v1"})
    visitors = Visitors(site)
    program.write_text("status=500", "ascii")
    for _ in range(3):
        run(site.proxy, "renew v1", 1)
    visitors.finish("v1")


@test(seconds=150)
def test_a_share_that_ends_by_itself_keeps_its_protection_until_a_command(scene):
    site = Site(scene)
    old = site.start("v1", AUTH)
    site.share("version=v1 100%")
    time.sleep(4)  # The rule takes the versions that it finds in its first seconds for old ones.
    site.start("v2", "response_header=X-Release: two", state="standby")
    check(old.stop() == 0, "the task's exit code")
    site.proxy.log.wait_for("share ended", 60)
    wait_until(lambda: site.client.get(APP, ALICE).headers["X-Release"] == "two", 20, "the successor's other options")
    hold_true(lambda: site.who() == 401, 2, "the password stays")
    doctor.wait_for(site.proxy, "keep the auth or allow of version=v1.*shoal share web")
    site.share("version=v2 100%", ["the protection is loosened"])
    site.expect({APP: "v2"})
