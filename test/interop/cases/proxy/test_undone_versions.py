"""Tests that a version's routes and options do no lasting harm if the version is rolled back or turns clients away."""
import json
import pathlib
import signal
import time

from rig import PROGRAMS, PYTHON, check, hold_true, test, wait_until
from rig.cli import doctor
from rig.cli.commands import end, run, with_warning
from rig.proxy.options import option_task
from rig.proxy.versioned_site import ALICE, APP, AUTH, WRONG_ALLOW, Site, Visitors

OTHER = "other.test"
API = f"{OTHER}/api"


def start_other(site):
    other = option_task(site.scene, [] if site.more else site.proxies, "other", OTHER, more=site.more)
    for proxy in site.proxies:
        proxy.wait_serving(other)


def restart(proxy):
    check(proxy.stop() == 0, "the proxy's exit code")
    proxy.start()


def roll_back_after_restarts(site):
    start_other(site)
    old = site.start("v1")
    site.share("version=v1 100%")
    new = site.start("v2", f"{APP}/admin {AUTH}", routes=(APP, f"{APP}/admin", API), state="standby")
    before = {APP: "v1", f"{APP}/admin": "v1", API: "other"}
    site.expect(before)
    site.deploy("version=v2 --keep-old", code=(0, 75))  # The new auth may seem to have stopped the few requests.
    site.expect({f"{APP}/admin": 401, API: "v2"})
    for proxy in site.proxies:
        restart(proxy)
        site.wait_state(new, "serving")
        site.wait_state(old, "standby")
    site.deploy("--rollback", says=[f"removed the new route {API}"])
    wait_until(lambda: all(API not in proxy.routes() for proxy in site.proxies), 10, "the route to be removed")
    site.expect(before)
    check(new.stop() == 0, "the task's exit code")
    restart(site.proxy)
    site.wait_state(new.start(), "standby")
    site.wait_state(old, "serving")
    site.expect(before)
    site.share("version=v2 100%")
    site.expect({f"{APP}/admin": 401, API: "v2"})


@test(seconds=240)
def test_a_rollback_takes_back_the_new_routes_after_restarts(scene):
    roll_back_after_restarts(Site(scene, proxies=2))


@test(seconds=240)
def test_a_rollback_takes_back_the_new_routes_after_restarts_with_etcd(scene):
    roll_back_after_restarts(Site(scene, proxies=2, with_etcd=True))


@test(seconds=90)
def test_the_removal_of_a_stopped_service_s_last_route_clears_its_rule(scene):
    site = Site(scene)
    task = site.start("v1", routes=(APP, OTHER))
    site.share("version=v1 100%")
    check(task.stop() == 0, "the task's exit code")
    for route, rule in ((OTHER, "version=v1 100%"), (APP, "")):
        site.proxy.remove(route)
        shown = json.loads(site.proxy.command("share", "-o", "json"))
        check(("version=v1 100%" in str(shown)) == bool(rule), f"after the removal of {route}: {shown}")


def give_back_after_a_restart(site):
    other = option_task(site.scene, [] if site.more else site.proxies, "other", OTHER, options=[AUTH], more=site.more)
    for proxy in site.proxies:
        proxy.wait_serving(other)
    old = site.start("v1")
    site.share("version=v1 100%")
    check(other.stop() == 0, "the task's exit code")
    new = site.task("v2", routes=(APP, OTHER)).start()
    wait_until(lambda: site.proxy.server_row(new), 20, "the new task")
    site.share("version=v2 100%")
    wait_until(lambda: all(proxy.client.who(OTHER) == "v2" for proxy in site.proxies), 60, "the takeover")
    restart(site.proxy)
    site.wait_state(new, "serving")
    site.wait_state(old, "standby")
    site.deploy("--rollback")
    wait_until(lambda: all(proxy.client.who(OTHER) == 401 for proxy in site.proxies), 15, "the route to be given back")
    visitors = Visitors(site, url=OTHER)
    other.start()
    for proxy in site.proxies:
        wait_until(lambda one=proxy: one.client.get(OTHER, ALICE).worker == "other", 30, "the other service to serve")
    visitors.finish(401)


@test(seconds=240)
def test_a_rollback_gives_a_route_back_to_its_former_backend(scene):
    give_back_after_a_restart(Site(scene, proxies=2))


@test(seconds=240)
def test_a_rollback_gives_a_route_back_to_its_former_backend_with_etcd(scene):
    give_back_after_a_restart(Site(scene, proxies=2, with_etcd=True))


@test(seconds=120)
def test_a_new_version_does_not_get_the_route_of_a_backend_that_restarts(scene):
    site = Site(scene)
    other = site.proxy.wait_serving(option_task(scene, site.proxies, "other", OTHER))
    site.start("v1")
    site.share("version=v1 100%")
    new = site.task("v2", routes=(APP, OTHER)).start()
    wait_until(lambda: site.proxy.server_row(new), 20, "the new task")
    check(other.stop() == 0, "the task's exit code")
    site.share("version=v2 100%")
    wait_until(lambda: site.who() == "v2", 20, "the switch")
    site.expect({OTHER: 503})
    other.start()
    wait_until(lambda: site.client.who(OTHER) == "other", 20, "the other service to serve")
    check(other.stop() == 0, "the task's exit code")
    site.deploy("version=v3", site.task("v3", routes=(APP, OTHER)))
    wait_until(lambda: site.client.who(OTHER) == "v3", 10, "the route to move on purpose")


@test(seconds=150)
def test_a_version_that_fails_after_it_has_served_loses_its_route_in_the_first_minute(scene):
    site = Site(scene)
    start_other(site)
    site.start("v1")
    mode = pathlib.Path(scene.path("v2.mode"))
    mode.write_text("", "ascii")
    worker = {"command": [PYTHON, f"{PROGRAMS}/release_worker.py", "v2", str(mode)]}
    new = site.task("v2", routes=(APP, API), worker=worker)
    visitors = Visitors(site)
    deployment = site.begin("version=v2 --probation 60s", new)
    wait_until(lambda: site.client.who(API) == "v2", 40, "the switch")
    restart(site.proxy)
    site.wait_state(new, "serving")
    mode.write_text("status=500", "ascii")
    end(deployment, 1, [f"removed the new route {API}"])
    visitors.finish()
    site.expect({APP: "v1", API: "other"})


@test(seconds=120)
def test_a_rollback_passes_a_new_route_to_a_service_that_has_appeared_since(scene):
    site = Site(scene)
    site.start("v1")
    site.deploy("version=v2 --keep-old", site.task("v2", routes=(APP, API)))
    start_other(site)
    site.deploy("--rollback", says=[f"removed the new route {API}"])
    site.expect({API: "other"})


@test(seconds=120)
def test_a_rollback_and_doctor_name_a_new_route_whose_protection_another_service_inherits(scene):
    site, canary = Site(scene), [("X-Canary", "yes")]
    site.start("v1")
    site.deploy("version=v2 --keep-old", site.task("v2", f"{API} {AUTH}", routes=(APP, API)), (0, 75))
    start_other(site)
    heir = option_task(scene, site.proxies, "heir", API, options=["match_header=X-Canary: yes"], backend="heir")
    site.proxy.wait_serving(heir)
    site.deploy("--rollback", says=[f"--remove {API}`, which also ends its auth or allow"])
    doctor.wait_for(site.proxy, f"{API} the route is left from a version that was rolled back.*ends its {AUTH}")
    check(site.client.get(API, canary).status == 401, "the other service's route is open")
    check(heir.stop() == 0, "the task's exit code")

    def remove():
        code, errors = with_warning(site.proxy, "routes", "--remove", API)
        return "just started" not in errors and "protects" not in errors and (code, errors)
    code, errors = wait_until(remove, 30, "the removal", every=0.3)
    warning = f"{API} had {AUTH}; its requests now take the route {OTHER}, which has no protection"
    check(code == 0 and warning in errors, f"the removal has ended with {code}: {errors}")


@test(seconds=120)
def test_a_rolled_back_version_is_not_blamed_for_an_older_route(scene):
    site = Site(scene)
    admin = f"{APP}/admin"
    site.start("v1", f"{admin} {AUTH}", routes=(APP, admin))
    site.deploy("version=v2 --keep-old", site.task("v2", f"{admin} {AUTH}", routes=(APP, admin)))
    site.deploy("--rollback")
    said = str(site.deploy("version=v3 --keep-old", site.task("v3"))) + str(doctor.of(site.proxy))
    check("of the rolled-back version stays" not in said and "is left from" not in said, said)
    site.expect({APP: "v3", admin: 401})


@test(seconds=120)
def test_the_idle_tasks_of_an_earlier_rollback_are_no_lost_capacity(scene):
    site = Site(scene)
    site.start("v1")
    for version in ("v2", "v3"):
        site.deploy(f"version={version} --keep-old", site.task(version))
        said = str(site.deploy("--rollback")) + str(doctor.of(site.proxy))
        check("may be overloaded" not in said, said)


@test(seconds=120)
def test_a_deployment_whose_allow_turns_clients_away_keeps_the_old_tasks_until_it_is_repeated(scene):
    site = Site(scene)
    old = site.start("v1")
    visitors = Visitors(site)
    site.deploy("version=v2", site.task("v2", WRONG_ALLOW), says=["the old tasks keep running"])
    site.deploy("--rollback")
    site.expect({APP: "v1"})
    time.sleep(2)  # The next deployment needs a rate of requests to compare with.
    site.deploy("version=v2", says=["the old tasks keep running"])
    site.deploy("version=v2", says=[f"stopping the old tasks: {old.name}"])
    visitors.finish("v1", 403)


@test(seconds=120)
def test_a_deployment_whose_allow_admits_the_clients_stops_the_old_tasks(scene):
    site = Site(scene)
    site.start("v1")
    visitors = Visitors(site)
    site.deploy("version=v2 --probation 6s", site.task("v2", "allow=127.0.0.0/8"), says=["stopping the old tasks"])
    visitors.finish("v1", "v2")


@test(seconds=150)
def test_a_canary_whose_options_turn_clients_away_is_rolled_back(scene):
    site = Site(scene)
    site.start("v1")
    site.share("version=v1 100%")
    site.start("v2", "max_body=1K", state="standby")

    def upload():
        connection = site.client.connect(APP)
        connection.request("POST", "/", b"x" * 2000, {"Host": APP})
        return connection.getresponse().status
    visitors = Visitors(site, ask=upload)
    time.sleep(3)  # The rollout needs a rate of requests to compare with.
    run(site.proxy, "rollout web version=v2 --steps 5,100 --hold 10s --timeout 10s", 1,
        ["now has max_body=1K", "turns most clients away"])
    check(upload() == 200, "the limit stays")
    site.deploy("version=v3 --steps 5,100 --hold 10s", site.task("v3", WRONG_ALLOW), 1, ["turns most clients away"])
    site.expect({APP: "v1"})
    visitors.finish()


@test(seconds=150)
def test_a_rollback_restores_the_protection_of_a_leftover_route(scene):
    site, admin = Site(scene), f"{APP}/admin"
    first = site.start("v1", f"{admin} {AUTH}", routes=(APP, admin))
    site.share("version=v1 100%")
    site.start("v2", state="standby")
    site.deploy("version=v2 --keep-old --probation 1s")
    check(first.stop() == 0, "the task's exit code")
    site.start("v3", routes=(APP, admin), state="standby")
    site.expect({APP: "v2", admin: 401})
    site.deploy("version=v3 --keep-old --probation 1s")
    site.expect({admin: "v3"})
    site.deploy("--rollback")
    site.expect({APP: "v2", admin: 401})
    check(site.client.get(admin, ALICE).worker == "v2", "the password")


@test(seconds=150)
def test_doctor_does_not_claim_503_for_a_task_that_is_silent_and_serves(scene):
    site = Site(scene)
    task = site.start("v1")

    def is_truthful():
        return site.who() == "v1" and not any("503" in finding["matters"] for finding in doctor.of(site.proxy))
    task.signal(signal.SIGSTOP)
    try:
        site.wait_state(task, "held")
        hold_true(is_truthful, 2, "doctor agrees with the clients")
        restart(site.proxy)
        wait_until(lambda: site.who() == "v1", 20, "the proxy to serve again")
        hold_true(is_truthful, 5, "doctor agrees with the clients after a restart")
    finally:
        task.signal(signal.SIGCONT)
