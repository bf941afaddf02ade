"""Tests the proxy when HAProxy lacks its program, its ports, its files or a disk to write to.

Each need is taken away after a good start, and the proxy then meets a reload, a crash of HAProxy and a boot.
test_good_lines.py does the same for what the user's own lines need."""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time

from rig import (SHOAL, accepts_tcp, check, children_of, free_port, hold_true, is_running, own_network, own_tmpfs,
                 runtime, test, wait_until)
from rig.cli import doctor
from rig.cli.commands import said
from rig.proxy.authorities import Authority, Pebble
from rig.proxy.client import Client, RoutedLoad
from rig.proxy.ordering import OrderingProxy
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.proxy.restarts import start_beside
from rig.proxy.surroundings import APP, GOOD, Site
from rig.unit_reload import rewrite


def own_disk(scene):
    os.mkdir(scene.path("proxy.state"))
    own_tmpfs(scene.path("proxy.state"), "-o", "size=1m")


def site_on_own_disk(scene):
    own_disk(scene)
    return Site(scene)


def fill_disk(filler):
    with contextlib.suppress(OSError), filler.open("ab", buffering=0) as f:
        while f.write(bytes(4096)):
            pass


@test(seconds=240)
def test_the_proxys_own_files_come_back_at_a_reload_a_crash_and_a_boot(scene):
    authority, folder = Authority(scene), pathlib.Path(scene.path("certificates"))
    folder.mkdir()
    (folder / "secure.pem").write_text("".join(authority.issue("secure.test")), encoding="ascii")
    site = Site(scene, https=True, more={"proxy": {"certificates": str(folder)}})
    secure = Client(site.proxy.https_port, authority.ca_file)
    for event in site.reload, site.crash, site.boot:
        for pattern in "*.lua", "*.map", "*.list", "*.html", "haproxy.cfg*", "lines.json", "loaded/*":
            for path in site.dir.glob(pattern):
                path.unlink(missing_ok=True)
        event()
        check(site.lines_in_force() == "good", f"the lines are lost at a {event.__name__}")
        secure.wait_certificate("secure.test")
        wait_until(lambda: (site.dir / "lines.json").exists(), 20, "the saved lines")


@test(seconds=240)
def test_a_taken_port_of_the_proxy_holds_back_its_reload_and_its_start(scene):
    site, port = Site(scene), free_port()
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    with socket.create_server(("127.0.0.1", port)):
        rewrite(site.proxy, {"proxy": {"http": f"127.0.0.1:{port}"}})
        start_beside(site.proxy, "--replace").wait(20)
        site.proxy.wait_for_control_socket()
        load.wait(400)
        load.finish()
        doctor.wait_for(site.proxy, f"{port} of proxy.http is in use")
        site.reload(f"{port} of proxy.http is in use")
    site.client = Client(port)
    check(site.lines_in_force() == "good", "the lines are lost")
    site.proxy.stop()
    site.write_lines({})
    with socket.create_server(("127.0.0.1", site.proxy.http_port)):
        site.check_no_start(69, "is in use")
    check(not (site.dir / "lines.failed").exists() and site.saved_lines() == {"frontend": GOOD}, "the lines are judged")


@test(seconds=240)
def test_without_its_program_haproxy_serves_on_and_is_started_when_it_is_back(scene):
    program = pathlib.Path(scene.path("bin/haproxy"))
    program.parent.mkdir()
    own_tmpfs(str(program.parent))
    shutil.copy(shutil.which("haproxy"), scene.path("haproxy"))
    shutil.copy(scene.path("haproxy"), program)
    subprocess.run(["mount", "--bind", "/dev/null", shutil.which("haproxy")], check=True)
    site = Site(scene, start=False)
    site.proxy.env = {"PATH": f"{program.parent}:/usr/bin"}
    site.start()
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    program.unlink()
    site.write_lines({})
    site.reload("`haproxy -c` cannot be run")
    new = routed_task(scene, site.proxy, "new", "new.test")
    site.proxy.wait_refused(new, "cannot be reloaded", "haproxy")
    load.finish()
    site.crash()
    site.proxy.log.wait_for("HAProxy cannot be started", 30)
    shutil.copy(scene.path("haproxy"), program)
    wait_until(lambda: site.lines_in_force() == "new", 90, "the lines to apply", every=0.2)
    site.proxy.wait_serving(new)
    site.reload()  # After this, no reload is under way that has passed its check already.
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    program.unlink()
    later = routed_task(scene, site.proxy, "later", "later.test")
    site.proxy.wait_refused(later, "cannot be reloaded")
    shutil.copy(scene.path("haproxy"), program)
    site.proxy.wait_serving(later, timeout=90)
    load.finish()
    site.proxy.kill()
    subprocess.run(["umount", "--lazy", str(program.parent)], check=True)
    site.check_no_start(127, "install HAProxy")


@test(seconds=180)
def test_a_master_that_hangs_is_restarted_only_when_it_has_no_worker(scene):
    site = Site(scene)
    worker = int(site.proxy.haproxy_pid())
    master = next(pid for pid in children_of(site.proxy.pid) if worker in children_of(pid))
    os.kill(master, signal.SIGSTOP)
    with site.proxy.socket_hidden():
        hold_true(lambda: is_running(master), 13, "a master whose worker serves is left alone")
    for pid in children_of(master):
        os.kill(pid, signal.SIGKILL)
    site.proxy.log.wait_for("master hangs without a worker", 60)
    site.wait_answer(APP, "web")


@test(seconds=300)
def test_on_a_full_disk_haproxy_starts_from_its_last_files(scene):
    site = site_on_own_disk(scene)
    filler = site.dir / "filler"

    def fill():
        (site.dir / "haproxy.cfg.last").unlink(missing_ok=True)
        fill_disk(filler)

    wait_until(lambda: b"server shoal-" in (site.dir / "haproxy.cfg").read_bytes(), 30, "the saved server")
    fill()
    site.write_lines({})
    site.reload("No space left")
    site.crash()
    check(site.lines_in_force() == "good", "the lines are in force in part")
    site.proxy.kill()
    fill()
    site.proxy.start()
    check(site.lines_in_force() == "good" and site.saved_lines() == {"frontend": GOOD}, "unwritten lines count as good")
    doctor.wait_for(site.proxy, "No space left")
    filler.unlink()
    wait_until(lambda: site.lines_in_force() == "new", 120, "the lines to apply once there is room", every=0.2)
    # A route must not be served without the protection that the settings have given it.
    site.proxy.kill()
    fill()
    rewrite(site.proxy, {"proxy": {"routes": [f"{APP} {APP} allow=10.0.0.0/8"]}})
    site.check_no_start(69, "routes.map.*make room")


@test(seconds=240)
def test_on_a_full_disk_haproxy_starts_without_its_ticket_keys(scene):
    own_disk(scene)
    own_tmpfs("/dev/shm")
    site = Site(scene, https=True)
    keys, filler = site.dir / "ticket.keys", site.dir / "filler"
    wait_until(lambda: b"server shoal-" in (site.dir / "haproxy.cfg").read_bytes(), 30, "the saved server")
    site.proxy.kill()
    keys.unlink()
    (site.dir / "haproxy.cfg.last").unlink(missing_ok=True)
    fill_disk(filler)
    site.proxy.start()
    check(site.lines_in_force() == "good" and accepts_tcp(f"127.0.0.1:{site.proxy.https_port}"), "HAProxy is not up")
    filler.unlink()
    site.boot()
    check(keys.is_file() and not keys.is_symlink(), "the keys are not back on the disk")


@test(seconds=300)
def test_on_a_read_only_disk_haproxy_serves_on_and_a_start_says_why_it_fails(scene):
    site = site_on_own_disk(scene)

    def remount(mode):
        # Like a kernel that has met a disk error, a new mount on top does not wait for files that are open for writing.
        words = [["--bind", site.dir, site.dir], ["-o", "remount,bind,ro", site.dir]]
        for command in [["mount", *one] for one in words] if mode == "ro" else [["umount", "--lazy", site.dir]]:
            subprocess.run(command, check=True)

    def master_answers():
        with contextlib.suppress(OSError):
            return "# workers" in runtime(f"{site.dir}/master.sock", "show proc; quit")

    # The master of 2.6 makes its socket once more after a reload, and exits if the disk fails at that moment.
    wait_until(master_answers, 20, "the master to finish its reload")
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    remount("ro")
    site.reload("Read-only")
    site.write_lines({})
    site.reload("Read-only")
    new = routed_task(scene, site.proxy, "new", "new.test")
    site.proxy.wait_refused(new, "Read-only")
    code, _, errors = said("-c", site.proxy.config, "--replace")
    check(code == 69 and "Read-only" in errors and site.proxy.running(), f"--replace has ended with {code}: {errors}")
    load.finish()
    site.crash()
    site.proxy.log.wait_for("HAProxy ended.*\"status\":1,", 30)
    remount("rw")
    site.proxy.wait_serving(new, timeout=120)
    wait_until(lambda: site.lines_in_force() == "new", 90, "the lines to apply", every=0.2)
    site.proxy.kill()
    remount("ro")
    site.check_no_start(69, "Read-only.*proxy.dir")
    remount("rw")


def check_replacement_keeps_https(scene, has_record):
    own_network()
    subprocess.run(["sysctl", "-q", "net.ipv4.ip_unprivileged_port_start=0"], check=True)
    proxy = Proxy(scene, start=False)
    flags = ["proxy", "--local", "--proxy-dir", proxy.dir, "--control-socket", "off"]
    first = scene.run("first", [SHOAL, *flags, "--proxy-ca", "local"], env={"PATH": "/usr/sbin:/usr/bin"})
    wait_until(lambda: accepts_tcp("127.0.0.1:443"), 60, "port 443")
    if not has_record:  # Releases before 1.0.0 did not write this file.
        sources = pathlib.Path(proxy.dir, "https-sources")
        wait_until(sources.exists, 20, "the record of the sources")
        sources.unlink()

    def check_refused(*more, says):
        attempt = scene.run("attempt", [SHOAL, *flags, "--replace", *more], env={"PATH": "/usr/sbin:/usr/bin"})
        wait_until(lambda: not (attempt.running() and first.running()), 30, "one of the two proxies to exit")
        check(first.running() and attempt.wait(10) == 78 and attempt.log.find(says),
              f"--replace is not refused with {says}:\n{attempt.log.tail(3)}")

    check_refused(says="would close the HTTPS port")
    if has_record:
        check_refused("--proxy-https", "443", says="would drop certificates.*--proxy-ca")
    second = scene.run("second", [SHOAL, *flags, "--replace", "--proxy-ca", "local"])
    check(first.wait(30) == 0 and accepts_tcp("127.0.0.1:443"), "the same flags are refused")
    second.log.wait_for("HAProxy", 30)
    scene.run("third", [SHOAL, *flags, "--replace", "--proxy-https", "off"])
    check(second.wait(30) == 0, "HTTPS cannot be ended on purpose")
    wait_until(lambda: not accepts_tcp("127.0.0.1:443"), 60, "port 443 to close", every=0.1)


@test()
def test_a_replacement_without_the_flags_for_certificates_is_refused(scene):
    check_replacement_keeps_https(scene, has_record=True)


@test()
def test_a_replacement_without_the_flags_for_certificates_is_refused_without_a_record_of_the_sources(scene):
    check_replacement_keeps_https(scene, has_record=False)


@test(seconds=240)
def test_a_file_that_one_backends_servers_lack_stops_no_other_service(scene):
    roots, authority = pathlib.Path(scene.path("roots.pem")), Authority(scene)
    site = Site(scene, more={'haproxy.backend."shop.test"': {"server_options": f"ca-file {roots}"}})
    shop = routed_task(scene, site.proxy, "shop", "shop.test")
    site.proxy.wait_refused(shop, str(roots))
    for event in site.crash, site.boot:
        serving_task(scene, site.proxy, event.__name__, f"{event.__name__}.test")
        shutil.copy(authority.ca_file, roots)
        site.reload()
        site.proxy.wait_serving(shop)
        wait_until(lambda: b"server shoal-shop" in (site.dir / "haproxy.cfg").read_bytes(), 30, "the saved server")
        roots.unlink()
        site.reload(str(roots))
        site.client.expect({"shop.test": "shop"})
        event()
        check(site.lines_in_force() == "good", "the lines are lost")
        site.proxy.wait_refused(shop, str(roots))


@test(seconds=240)
def test_a_renewal_keeps_the_old_worker_while_a_serving_haproxy_has_no_socket(scene):
    site = Site(scene, start=False)
    site.proxy.start()
    task = serving_task(scene, site.proxy, "web", APP, worker=["--bind", "reuse"],
                        more={"worker": {"socket": "reserve"}})
    # A directory in the template's place keeps the proxy from making the socket again.
    (site.dir / "haproxy.cfg.template").unlink()
    (site.dir / "haproxy.cfg.template").mkdir()
    with site.proxy.socket_hidden():
        doctor.wait_for(site.proxy, "HAProxy does not answer")
        hold_true(lambda: site.client.who(APP) == "web", 6, "the service, until a missing HAProxy would count as gone")
        done = subprocess.run([SHOAL, "renew", "--reload", str(task.pid)], capture_output=True, text=True, timeout=120,
                              check=False)
        check(done.returncode == 1, f"the renewal has ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        site.client.expect({APP: "web"})


@test(seconds=300)
def test_deleted_sockets_come_back_by_themselves_and_at_a_replacement(scene):
    site = Site(scene)
    load = RoutedLoad([site.client], {APP: "web"}, threads=2)
    sockets = set(site.dir.glob("*.sock"))
    for name in "first", "second", "replaced":
        if name == "replaced":
            site.proxy.signal(signal.SIGALRM)
            site.proxy.wait(20)
        for path in sockets:
            path.unlink()
        if name == "replaced":
            site.proxy.start()
        wait_until(lambda: all(path.exists() for path in sockets), 90, f"the {name} sockets")
        serving_task(scene, site.proxy, name, f"{name}.test")
        site.wait_no_finding(".sock")
    load.finish()


@test(seconds=300)
def test_a_deleted_directory_comes_back_with_its_lock(scene):
    site = Site(scene, https=True)
    for name in "serving", "crashed":
        site.dir.rename(scene.path(name))
        if name == "crashed":
            site.crash()
        wait_until(lambda: all((site.dir / one).exists() for one in ("lock", "admin.sock", "lines.json")), 90, "files")
        check(site.lines_in_force() == "good", "the lines are lost")
        serving_task(scene, site.proxy, name, f"{name}.test")
        for path in site.dir, site.dir / "loaded", site.dir / "certificates":
            check(path.stat().st_mode & 0o777 == 0o700, f"{path} is not private")
        code, _, errors = said("-c", site.proxy.config)
        check(code == 69 and "another proxy uses" in errors, f"a second proxy has ended with {code}: {errors}")


@test(seconds=240)
def test_a_proxy_serves_without_its_metrics_port_and_takes_it_when_it_is_free(scene):
    site = Site(scene, start=False)
    with socket.create_server(("127.0.0.1", site.proxy.metrics_port)):
        site.start()
        check(site.lines_in_force() == "good", "the lines are lost")
        doctor.wait_for(site.proxy, "http.bind.*cannot bind a TCP socket")
    site.wait_no_finding("http.bind")
    check("shoal_routes" in site.proxy.metrics(), "there are no metrics")


@test(seconds=240)
def test_a_full_disk_never_brings_back_lines_that_are_older_than_those_that_have_served(scene):
    site = Site(scene)
    wait_until(lambda: (site.dir / "lines.json").exists(), 20, "the saved lines")
    site.proxy.kill()
    # Only the saved lines are on the full disk, so that everything else can be written.
    disk = pathlib.Path(scene.path("disk"))
    disk.mkdir()
    own_tmpfs(str(disk), "-o", "size=4k")
    shutil.move(site.dir / "lines.json", disk)
    (site.dir / "lines.json").symlink_to(disk / "lines.json")
    site.write_lines({})
    site.proxy.start()
    check(site.lines_in_force() == "new", "the new lines do not serve")
    site.write_lines({"backend": "http-request typo"})
    site.boot()
    check(site.lines_in_force() == "new", "the older lines are back")


def check_renewal_on_full_disk(proxy, host, says):
    wait_until(lambda: " valid " in proxy.command("certificates"), 60, "the first certificate", every=0.5)
    fill_disk(pathlib.Path(proxy.dir, "filler"))
    began = time.monotonic()
    code, out, errors = said("certificates", "--renew", host, "--control-socket", proxy.control_socket)
    check(code == 1 and says in out + errors, f"the renewal has ended with {code}: {out}{errors}")
    check(time.monotonic() - began < 10, "the command has waited for a renewal that cannot come")
    doctor.wait_for(proxy, "No space left")


@test(seconds=180)
def test_a_renewal_by_acme_fails_at_once_on_a_full_disk(scene):
    own_disk(scene)
    check_renewal_on_full_disk(OrderingProxy(scene, Pebble(scene), [APP]), APP, "No space left")


@test(seconds=180)
def test_a_renewal_by_the_local_authority_fails_at_once_on_a_full_disk(scene):
    own_disk(scene)
    proxy = Proxy(scene, https=True, more={"proxy": {"ca": "local", "routes": ["app.localhost web"]}})
    check_renewal_on_full_disk(proxy, "app.localhost", "shoal doctor")
