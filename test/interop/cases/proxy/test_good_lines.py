"""Tests the proxy with proxy.lines that need something from the host which is missing, at first or later on."""
import contextlib
import json
import os
import pathlib
import re
import signal
import socket

from rig import accepts_tcp, check, free_port, hold_true, http_get, keeping, test, wait_until
from rig.cli import doctor
from rig.cli.commands import said
from rig.cli.http_port import sample
from rig.names import own_hosts_file
from rig.proxy.client import RoutedLoad
from rig.proxy.options import user_line
from rig.proxy.proxy import routed_task, serving_task
from rig.proxy.restarts import start_beside
from rig.proxy.surroundings import APP, GOOD, NEW, Site, exporter
from rig.unit_reload import rewrite

NOT_IN_EFFECT = "proxy.lines are not in effect"


def check_falls_back(site, lines, reason, is_lossless=True):
    """Checks that lines which cannot work leave the good ones in force, at a reload and at a boot."""
    load = RoutedLoad([site.client], {APP: "web"}, threads=2) if is_lossless else None
    site.write_lines(lines)
    site.reload(NOT_IN_EFFECT, reason)
    check(site.lines_in_force() == "good", f"{lines} are in force in part")
    if load:
        load.finish()
    site.boot()
    check(site.lines_in_force() == "good" and site.saved_lines() == {"frontend": GOOD}, f"{lines} count as good")
    doctor.wait_for(site.proxy, f"{NOT_IN_EFFECT}.*{reason}")


def taken_port(port):
    """Listens on the port. The threads of a HAProxy that has just been killed may hold it for a moment."""
    def listen():
        with contextlib.suppress(OSError):
            return socket.create_server(("127.0.0.1", port))
    return wait_until(listen, 10, "the port to be free")


@test(seconds=240)
def test_lines_with_a_taken_port_disturb_no_client_and_wait_for_the_port(scene):
    site, port = Site(scene), free_port()
    lines = {"sections": exporter(f"127.0.0.1:{port}")}
    with taken_port(port):
        check_falls_back(site, lines, f"127.0.0.1:{port} of `frontend metrics` is in use")
        code, out, errors = said("config", "check", "-c", site.proxy.config)
        check(code == 0 and f"{port} of `frontend metrics` is in use" in out + errors, f"{code}: {out}{errors}")
        serving_task(scene, site.proxy, "new", "new.test")
        serving_task(scene, site.proxy, "staff", "staff.test", route_option=["allow=10.0.0.0/8"])
        site.client.expect({"new.test": "new", "staff.test": 403})
    wait_until(lambda: site.lines_in_force() == "new", 90, "the lines to apply once the port is free", every=0.2)
    site.wait_no_finding("proxy.lines")
    wait_until(lambda: site.saved_lines()["frontend"] == NEW, 10, "the lines to count as good")
    # The port is now HAProxy's own, which is no obstacle.
    check("in use" not in "".join(said("config", "check", "-c", site.proxy.config)[1:]), "HAProxy's port is reported")
    site.reload()
    check(http_get(port, "/metrics")[0] == 200, "the exporter does not answer")


@test(seconds=400)
def test_a_taken_port_of_the_good_lines_is_out_of_service_unless_requests_could_go_there(scene):
    port = free_port()
    site = Site(scene, {"sections": exporter(f"127.0.0.1:{port}")})
    for is_boot in True, False:
        if is_boot:
            site.proxy.kill()
        else:
            site.proxy.signal(signal.SIGSTOP)
            site.crash()
        with taken_port(port):
            site.proxy.start() if is_boot else site.proxy.signal(signal.SIGCONT)
            check(site.lines_in_force() == "good", "the lines are lost")
            doctor.wait_for(site.proxy, f"out of service.*{port} of `frontend metrics` is in use")
            serving_task(scene, site.proxy, f"new{is_boot:d}", f"new{is_boot:d}.test")
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 90, "HAProxy to take the port", every=0.2)
        check(http_get(port, "/metrics")[0] == 200, "the exporter does not answer")
        site.wait_no_finding("out of service")
    site.write_lines({"sections": exporter(f"127.0.0.1:{port}") + f"\nbackend inner\nserver own 127.0.0.1:{port}"})
    site.reload()
    site.proxy.kill()
    with taken_port(port):
        site.check_no_start(69, f"{port} of `frontend metrics` is in use")


@test(seconds=240)
def test_a_boot_with_lines_that_have_never_served_falls_back(scene):
    site = Site(scene)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        site.write_lines({"sections": exporter(f"127.0.0.1:{taken.getsockname()[1]}")})
        site.boot()
        check(site.lines_in_force() == "good", "the lines are in force in part")
        doctor.wait_for(site.proxy, NOT_IN_EFFECT)
    site.boot()
    worker = site.proxy.haproxy_pid()
    check(site.lines_in_force() == "new" and site.saved_lines()["frontend"] == NEW, "the lines have not become good")
    hold_true(lambda: site.proxy.haproxy_pid() == worker, 2, "a good start needs no reload")


@test(seconds=400)
def test_lines_whose_needs_are_seen_to_be_missing_fall_back_without_a_failed_request(scene):
    own_hosts_file(scene)
    site = Site(scene)
    for lines, reason in (
            ({"sections": exporter("192.0.2.1:8405")}, "is not an address of this host"),
            ({"sections": exporter("127.0.0.1:81")}, "CAP_NET_BIND_SERVICE"),
            ({"sections": exporter(f":{site.proxy.http_port}")}, "is also bound in `frontend shoal_www`"),
            ({"backend": f"http-request deny if {{ src -f {scene.path('absent')} }}"}, "absent"),
            ({"global": f"chroot {scene.path('absent')}"}, "of `chroot` does not exist"),
            ({"sections": "backend legacy\nserver old legacy.test:8080"}, "legacy.test")):
        check_falls_back(site, lines, reason)


@test(seconds=400)
def test_lines_that_fail_only_in_haproxy_fall_back_and_are_not_tried_again(scene):
    site = Site(scene)
    for lines in ({"sections": exporter(f"unix@{scene.path('absent')}/socket")}, {"global": "maxconn 100000000"}):
        check_falls_back(site, lines, "HAProxy", is_lossless=False)
        worker = site.proxy.haproxy_pid()
        os.kill(site.proxy.sidecar_pid, signal.SIGKILL)
        mark = site.proxy.log.mark()
        site.proxy.log.wait_for("proxy.lines are refused", 60, mark)
        hold_true(lambda worker=worker: site.proxy.haproxy_pid() == worker, 2, "HAProxy is left alone")
        check(not site.proxy.log.find("not reloaded and serves as before", mark), f"{lines} have been tried again")
    site.write_lines({})
    site.reload()
    check(site.lines_in_force() == "new" and site.saved_lines() == {"frontend": NEW}, "the correction is not saved")
    check(not (site.dir / "lines.failed").exists() and "proxy.lines" not in str(doctor.of(site.proxy)), "a trace stays")


@test(seconds=400)
def test_a_backend_that_has_lost_a_file_or_a_name_is_closed_so_that_the_others_start(scene):
    hosts, blocked = own_hosts_file(scene), pathlib.Path(scene.path("blocked"))
    known_hosts = hosts.read_text(encoding="ascii")

    def provide():
        hosts.write_text(known_hosts + "127.0.0.1 legacy.test\n", encoding="ascii")
        blocked.write_text("/private\n", encoding="ascii")

    provide()
    legacy = "backend legacy\nhttp-request return status 202\nserver old legacy.test:8080"
    site = Site(scene, {"sections": legacy}, {
        "proxy": {"routes": ["old.test legacy"]},
        'haproxy.backend."shop.test"': {"lines": f"http-request deny if {{ path -f {blocked} }}"}})
    serving_task(scene, site.proxy, "shop", "shop.test")
    as_usual = {APP: "web", "shop.test": "shop", "shop.test/private": 403, "old.test": 202}
    for event in site.crash, site.boot:
        blocked.unlink()
        hosts.write_text(known_hosts, encoding="ascii")
        site.reload("cannot load the last good proxy.lines")
        site.client.expect(as_usual)
        event()
        check(site.lines_in_force() == "good", "the other lines are lost")
        site.client.expect({"shop.test": 503, "shop.test/private": 503, "old.test": 503})
        doctor.wait_for(site.proxy, "backend shop.test is closed.*blocked")
        doctor.wait_for(site.proxy, "backend legacy is closed.*legacy.test")
        serving_task(scene, site.proxy, event.__name__, f"{event.__name__}.test")
        site.reload("backend shop.test is closed")
        provide()
        site.wait_answer("shop.test", "shop")
        site.wait_answer("old.test", 202)
        site.client.expect(as_usual)
        site.wait_no_finding("closed")


@test(seconds=240)
def test_a_rule_for_all_services_that_has_lost_its_file_is_never_left_out(scene):
    blocked = pathlib.Path(scene.path("blocked"))
    blocked.write_text("/private\n", encoding="ascii")
    site = Site(scene, {"frontend": f"{GOOD}\nhttp-request deny if {{ path -f {blocked} }}"})
    blocked.rename(scene.path("moved"))
    site.reload("cannot load the last good proxy.lines", str(blocked))
    new = routed_task(scene, site.proxy, "new", "new.test")
    site.proxy.wait_refused(new, str(blocked))
    site.client.expect({APP: "web", f"{APP}/private": 403})
    os.rename(scene.path("moved"), blocked)
    site.proxy.wait_serving(new, timeout=90)
    site.proxy.kill()
    blocked.unlink()
    site.check_no_start(1, f"the last good proxy.lines.*{blocked}")


@test(seconds=240)
def test_saved_lines_that_have_never_served_disturb_no_client(scene):
    site = Site(scene)
    serving_task(scene, site.proxy, "web", APP)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        untried = {"sections": exporter(f"127.0.0.1:{taken.getsockname()[1]}")}
        site.proxy.signal(signal.SIGALRM)
        site.proxy.wait(20)
        site.write_lines(untried)
        # Releases before 1.0.0 saved lines as soon as they had passed `haproxy -c`.
        (site.dir / "lines.json").write_text(json.dumps({**site.saved_lines(), **untried}), encoding="utf-8")
        check(site.lines_in_force() == "good", "HAProxy has the new lines")
        load = RoutedLoad([site.client], {APP: "web"}, threads=2)
        start_beside(site.proxy)
        site.proxy.wait_for_control_socket()
        doctor.wait_for(site.proxy, "cannot load the last good proxy.lines.*is in use")
        load.wait(600)
        load.finish()
        rewrite(site.proxy)
        site.reload()
        site.proxy.stop()
        site.proxy.start()
        check(site.lines_in_force() == "good", "the corrected lines are not in force")


@test(seconds=240)
def test_haproxys_own_alert_is_shown_while_it_cannot_start(scene):
    folder = pathlib.Path(scene.path("sockets"))
    folder.mkdir()
    site = Site(scene, {"global": f"stats socket {folder}/own.sock"})
    folder.rename(scene.path("moved"))
    site.crash()
    doctor.wait_for(site.proxy, "HAProxy cannot start.*own.sock")
    check("own.sock" in "".join(said("status", "-c", site.proxy.config)[1:]), "the status lacks the alert")
    folder.mkdir()
    check(site.lines_in_force() == "good", "the lines are lost")
    site.wait_no_finding("cannot start")


@test(seconds=240)
def test_a_lost_file_of_the_lines_is_reported_before_a_reload_and_after_a_replacement(scene):
    blocked = pathlib.Path(scene.path("blocked"))
    blocked.write_text("/private\n", encoding="ascii")
    site = Site(scene, {"frontend": f"{GOOD}\nhttp-request deny if {{ path -f {blocked} }}"})
    site.reload()
    blocked.unlink()
    doctor.wait_for(site.proxy, f"cannot load the last good proxy.lines.*{blocked}")
    mark = site.proxy.log.mark()
    start_beside(site.proxy, "--replace").wait(20)
    site.proxy.log.wait_for(f"cannot load the last good proxy.lines.*{blocked}", 60, mark)
    site.client.expect({APP: "web", f"{APP}/private": 403})


@test(seconds=180)
def test_a_route_is_reported_as_down_while_its_backend_is_closed_or_its_users_are_unreadable(scene):
    blocked, users = pathlib.Path(scene.path("blocked")), pathlib.Path(scene.path("users"))

    def provide():
        blocked.write_text("/private\n", encoding="ascii")
        users.write_text(user_line("alice", "secret") + "\n", encoding="ascii")

    def explained(host):
        return json.loads(site.proxy.command("explain", f"http://{host}/", "-o", "json"))["result"]

    def expect(host, status, result):
        site.wait_answer(host, status)
        wait_until(lambda: explained(host) == result, 20, f"{host} to be explained as {result}", every=0.2)
        site.proxy.wait_state(host, "unavailable" if status == 503 else "active")
        wait_until(lambda: sample(site.proxy.metrics(), "shoal_routes_down", backend=host) == (status == 503), 10,
                   f"the metric of {host}", every=0.2)

    provide()
    site = Site(scene, more={"proxy.auth": {"staff": f"basic {users}"},
                             'haproxy.backend."shop.test"': {"lines": f"http-request deny if {{ path -f {blocked} }}"}})
    serving_task(scene, site.proxy, "shop", "shop.test")
    serving_task(scene, site.proxy, "staff", "staff.test", route_option=["auth=staff"])
    blocked.unlink()
    users.unlink()
    # The running HAProxy still has both files' contents.
    site.reload("cannot load the last good proxy.lines")
    expect("shop.test", "shop", "served")
    expect("staff.test", 401, "served")
    site.crash()
    expect("shop.test", 503, "closed")
    expect("staff.test", 503, "closed")
    expect(APP, "web", "served")
    provide()
    site.proxy.signal(signal.SIGHUP)
    expect("shop.test", "shop", "served")
    expect("staff.test", 401, "served")


@test(seconds=240)
def test_a_reload_waits_while_the_directory_of_chroot_is_missing(scene):
    os.mkdir(jail := scene.path("jail"))
    site = Site(scene, {"global": f"chroot {jail}"}, start=False)
    site.proxy.inside = keeping("sys_chroot")
    site.start()
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    os.rmdir(jail)
    routed_task(scene, site.proxy, "new", "new.test")
    doctor.wait_for(site.proxy, "of `chroot` does not exist")
    # In a chroot, HAProxy cannot hand requests to its successor, so the load ends before the reload.
    load.finish()
    os.mkdir(jail)
    site.wait_answer("new.test", "new")


@test(seconds=120)
def test_a_file_of_users_is_read_as_soon_as_it_is_back(scene):
    users = pathlib.Path(scene.path("users"))
    users.write_text(user_line("ann", "secret") + "\n", encoding="ascii")
    site = Site(scene, more={"proxy.auth": {"staff": f"basic {users}"}})
    serving_task(scene, site.proxy, "staff", "staff.test", route_option=["auth=staff"])
    users.rename(scene.path("away"))
    site.boot()
    site.wait_answer(APP, "web")
    site.client.expect({"staff.test": 503})
    doctor.wait_for(site.proxy, "No such file")
    os.rename(scene.path("away"), users)
    site.wait_answer("staff.test", 401, 30)
    site.wait_no_finding("No such file")


@test(seconds=120)
def test_the_proxy_leaves_out_grace_and_says_so(scene):
    site = Site(scene, {"global": "grace 20s", "sections": 'global\n"grace" 20s'})
    for config in site.dir.glob("*.cfg"):
        check(not re.search(r'(?m)^ *"?grace', config.read_text(encoding="utf-8")), f"{config} has `grace`")
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    serving_task(scene, site.proxy, "new", "new.test")
    load.finish()
    check(site.lines_in_force() == "good", "the other lines are lost")
    doctor.wait_for(site.proxy, "proxy.lines.global the line `grace` is left out")
    code, out, errors = said("config", "check", "-c", site.proxy.config)
    check(code == 0 and "`grace` is left out" in out + errors, f"{code}: {out}{errors}")


@test()
def test_a_line_in_defaults_that_the_proxy_overrides_gets_a_warning(scene):
    for place, is_lost in ("defaults", True), ("backend", False):
        site = Site(scene, {place: "balance random"}, start=False)
        code, out, errors = said("config", "check", "-c", site.proxy.config)
        check(code == 0 and ("`balance` has no effect" in out + errors) == is_lost, f"{place}: {code}: {out}{errors}")
