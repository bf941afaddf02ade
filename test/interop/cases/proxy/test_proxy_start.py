"""Tests the startup of `shoal proxy`, the haproxy.cfg that it generates, and users' custom lines in that file."""
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess

from rig import (NOBODY, POOL, PYTHON, SHOAL, WORKER, accepts_tcp, check, free_port, is_running, own_network,
                 own_tmpfs, servers_in, test, wait_until)
from rig.cli import doctor
from rig.cli.commands import ask, said
from rig.proxy.authorities import Authority
from rig.proxy.client import Client, RoutedLoad
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP = "app.example.com"


def check_does_not_start(proxy, code, *words):
    proxy.start(wait=False)
    ended, text = proxy.wait(30), proxy.log.text()
    check(ended == code and all(word in text for word in words), f"exit code {ended}, not {code} and {words}: {text}")


@test()
def test_a_proxy_alone_serves_tasks_without_a_route(scene):
    """The proxy runs as the user nobody, with flags instead of a settings file."""
    port, gossip = free_port(), f"127.0.0.1:{free_port()}"
    user = Proxy(scene, start=False).run_as(NOBODY)
    proxy = scene.run("proxy", [*user.inside, user.binary, "proxy", "--proxy-http", port, "--bind", gossip,
                                "--control-socket", user.control_socket], env={"PATH": "/usr/bin", "HOME": scene.dir})
    wait_until(lambda: accepts_tcp(gossip), 30, "the proxy")
    Client(port).expect({APP: 404})
    task = scene.run("task", [SHOAL, "task", "--join", gossip, "--bind", f"127.0.0.1:{free_port()}", "--control-socket",
                              "off", "--", PYTHON, WORKER, "--name", "web"])
    user.wait_for_control_socket()
    user.command("wait", "--serving", "1", "--timeout", "15s")
    Client(port).expect({APP: "web", "127.0.0.1/x": "web"})
    proxy.log.wait_for(rf'200 .*\{{{APP}\}} "GET / HTTP/1.1"', 10)
    check(pathlib.Path(scene.path(".local/state/shoal/proxy/routes.map")).exists(), "no state in the user's home")
    check((task.stop(30), proxy.stop(30)) == (0, 0), "the exit codes")
    check(not accepts_tcp(f"127.0.0.1:{port}"), "HAProxy has outlived the proxy")


@test()
def test_doctor_and_the_log_are_quiet_about_a_proxy(scene):
    authority = Authority(scene)
    proxy = Proxy(scene, https=True, more={"log": {"level": "info"}, "proxy": {"roots_file": authority.ca_file}})
    wait_until(lambda: ask(proxy, "health", "--ready")[0] == 0, 20, "the proxy to be ready")
    pathlib.Path(proxy.certificates, "all.pem").write_text("".join(authority.issue("*.example.com")), "ascii")
    secure = Client(proxy.https_port, authority.ca_file)
    secure.wait_certificate("one.example.com")
    tasks = [serving_task(scene, proxy, name, f"{name}.example.com") for name in ("one", "two")]
    secure.expect({"one.example.com": "one", "two.example.com": "two"})
    found = [one for one in doctor.of(proxy) if one["severity"] != "info" or ".cfg" in one["about"]]
    check(not found, f"doctor finds {found}")
    for shoal in (proxy, *tasks):
        # "no sidecar is known" is allowed, because a worker may be ready before its task has joined the cluster.
        warning = shoal.log.find(r'"level":"(warn|error)","event":"(?!known faults|no sidecar is known)')
        check(not warning, f"{shoal.name}: {warning}")
    code, text = ask(proxy, "doctor", "--diff")
    check(code == 69 and "proxy.lines" in text, f"`doctor --diff` says {code}, {text}")
    checked = subprocess.run(["haproxy", "-c", "-f", f"{proxy.dir}/haproxy.cfg"], capture_output=True, text=True)
    warnings = re.findall(r"\[WARNING\](?!.*(?:root|no SSL certificate)).*", checked.stderr)
    check(checked.returncode == 0 and not warnings, f"HAProxy says {checked.stderr}")


@test()
def test_a_proxy_that_cannot_start_says_what_to_do(scene):
    own_network()
    check_does_not_start(Proxy(scene, "low", more={"proxy": {"http": ":80"}}, start=False), 69, "CAP_NET_BIND_SERVICE")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        more = {"proxy": {"http": f"127.0.0.1:{taken.getsockname()[1]}"}}
        check_does_not_start(Proxy(scene, "taken", more=more, start=False), 69, "is in use", "proxy.http")
    first = Proxy(scene, "first")
    check_does_not_start(Proxy(scene, "second", more={"proxy": {"dir": first.dir}}, start=False), 69, "another proxy")
    first.client.expect({APP: 404})
    check_does_not_start(Proxy(scene, "closed", more={"proxy": {"dir": "/proc/shoal"}}, start=False), 69, "proxy.dir")
    check_does_not_start(Proxy(scene, "odd", more={"proxy": {"dir": scene.path("a b")}}, start=False), 78, "proxy.dir")
    check_does_not_start(Proxy(scene, "lines", more={"proxy.lines": {"frontend": "htp-request deny"}}, start=False), 78,
                         "htp-request deny")
    bare = scene.run("bare", ["unshare", "--mount", "/usr/bin/setpriv", "--", "sh", "-c",
                              f"mount -t tmpfs none /usr/sbin && exec {SHOAL} -c {first.config}"])
    check(bare.wait(30) == 127 and "apt-get install haproxy" in bare.log.text(), bare.log.text())


@test()
def test_own_lines_take_effect_and_bad_ones_change_nothing(scene):
    lines = {"global": "description mine", "defaults": "timeout server 7s",
             "frontend": "use_backend legacy if { path /legacy }\nhttp-request deny if { path /secret }",
             "backend": "http-response set-header X-All yes",
             "sections": "backend legacy\n  http-request return status 202"}
    proxy = Proxy(scene, more={"proxy.lines": lines, f'haproxy.backend."{APP}"': {
        "lines": "http-request set-header X-One yes"}})
    proxy.wait_serving(routed_task(scene, proxy, "web", APP), routed_task(scene, proxy, "api", f"{APP}/api"))

    def check_in_effect():
        proxy.client.expect({f"{APP}/secret": 403, f"{APP}/legacy": 202, APP: "web"})
        check(proxy.client.get(f"{APP}/api").headers["x-all"] == "yes", "a line of every backend")
        check(["x-one" in proxy.client.seen_by_worker(url)[1] for url in (APP, f"{APP}/api")] == [True, False],
              "a line of one backend")
        check("description: mine" in proxy.tell("show info").lower(), "a line of `global`")
    check_in_effect()
    load = RoutedLoad([proxy.client], {APP: "web"})
    proxy.change({"proxy.lines": {"backend": "no-such-keyword 1"}})
    doctor.wait_for(proxy, "proxy.lines are not in effect.*no-such-keyword 1")
    code, out, errors = said("config", "check", "-c", proxy.config)
    check(code == 78 and "no-such-keyword" in out + errors, f"`config check` says {code}, {out}{errors}")
    serving_task(scene, proxy, "late", "late.example.com")
    load.finish()
    check_in_effect()
    proxy.kill()
    proxy.start()
    check_in_effect()
    proxy.change({"proxy.lines": {"backend": "http-response set-header X-All mended"}})
    wait_until(lambda: proxy.client.get(APP).headers["x-all"] == "mended", 20, "the corrected line")
    wait_until(lambda: "proxy.lines" not in str(doctor.of(proxy)), 20, "doctor to be content", every=0.2)


@test()
def test_the_printed_configuration_serves_with_a_plain_sidecar(scene):
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "web", f"{APP}/web", strip_prefix=True)
    code, text, errors = said("proxy", "--print", "-c", proxy.config)
    check(code == 0, errors)
    check((task.stop(), proxy.stop()) == (0, 0), "the exit codes")
    pathlib.Path(scene.path("own.cfg")).write_text(text, encoding="utf-8")
    scene.run("haproxy", ["haproxy", "-db", "-f", scene.path("own.cfg")])
    admin = f"{proxy.dir}/admin.sock"
    wait_until(lambda: servers_in(admin) is not None, 20, "HAProxy")
    sidecar = scene.sidecar(name="sidecar", socket_path=admin,
                            more={"haproxy": {"route_map": f"{proxy.dir}/routes.map"}})
    routed_task(scene, sidecar, "again", f"{APP}/web", "new.test", strip_prefix=True)
    sidecar.command("wait", "--serving", "1", "--timeout", "15s")
    proxy.client.expect({f"{APP}/web": "again", "new.test": "again", APP: 404})


@test()
def test_a_plain_sidecar_ignores_routes(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    routed_task(scene, sidecar, "web", APP, backend=POOL)
    haproxy.wait_in_rotation("web")
    Client(haproxy.http_port).expect({"other.test": "web"})
    code, text = ask(sidecar, "routes")
    check(code == 1 and "haproxy.route_map" in text, f"`shoal routes` says {code}, {text}")


@test()
def test_after_a_reboot_routes_and_certificates_are_there_for_the_first_request(scene):
    authority, proxy = Authority(scene), Proxy(scene, https=True)
    secure = Client(proxy.https_port, authority.ca_file)
    pathlib.Path(f"{proxy.certificates}/app.pem").write_text("".join(authority.issue(APP)), encoding="ascii")
    gone = routed_task(scene, proxy, "gone", f"{APP}/gone")
    proxy.wait_serving(routed_task(scene, proxy, "web", APP), routed_task(scene, proxy, "api", f"{APP}/api"), gone)
    secure.wait_certificate(APP)
    gone.stop()
    proxy.kill()
    proxy.start(wait=False)
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{proxy.https_port}"), 30, "the port", every=0.001)
    secure.expect({f"{APP}/api": "api", APP: "web", f"{APP}/gone": 503})
    proxy.client.expect({APP: 308})


@test()
def test_a_proxy_serves_on_while_its_sidecar_is_restarted(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", APP)
    load, sidecar = RoutedLoad([proxy.client], {APP: "web"}), proxy.sidecar_pid
    os.kill(sidecar, signal.SIGKILL)
    wait_until(lambda: not is_running(sidecar) and proxy.sidecar_pid, 20, "another sidecar")
    proxy.wait_for_control_socket()
    serving_task(scene, proxy, "api", f"{APP}/api")
    load.watch(f"{APP}/api", "api")
    load.finish()


@test()
def test_on_a_full_disk_the_proxy_serves_on_and_catches_up_later(scene):
    os.mkdir(scene.path("proxy.state"))
    own_tmpfs(scene.path("proxy.state"), "-o", "size=1m")
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web-1", APP)
    load, filler = RoutedLoad([proxy.client], {APP: "web"}), pathlib.Path(proxy.dir, "filler")
    with contextlib.suppress(OSError):
        filler.write_bytes(bytes(1 << 20))
    new = routed_task(scene, proxy, "new", "new.test")
    proxy.wait_refused(new, "cannot be", "space")
    doctor.wait_for(proxy, "routes.map.*space")
    serving_task(scene, proxy, "web-2", APP)
    filler.unlink()
    proxy.wait_serving(new)
    proxy.client.expect({"new.test": "new"})
    load.finish()


@test()
def test_a_damaged_line_among_the_stored_routes_costs_no_other(scene):
    proxy = Proxy(scene)
    tasks = [serving_task(scene, proxy, name, f"{name}.test") for name in ("one", "two")]
    check([task.stop() for task in tasks] + [proxy.stop()] == [0] * 3, "the exit codes")
    stored = pathlib.Path(proxy.dir, "routes.map")
    stored.write_bytes(stored.read_bytes().replace(b"#@ one.test ", b"#@ one\0test ").replace(b"\n", b"\r\n"))
    check(proxy.start().routes().keys() == {"two.test"}, f"{proxy.routes()}")
    check(proxy.log.find('"level":"warn".*stored routes are damaged'), "the loss is not reported")
