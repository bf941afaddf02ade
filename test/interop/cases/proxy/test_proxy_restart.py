"""Tests replacing, stopping and restarting a single proxy while clients are connected."""
import pathlib
import re
import signal
import socket
import subprocess
import time

from rig import SHOAL, accepts_tcp, check, free_port, hold_true, own_network, runtime, test, wait_until
from rig.cli.commands import said
from rig.clients import HeldRequest
from rig.proxy.authorities import Authority
from rig.proxy.client import Client, RoutedLoad, Websocket
from rig.proxy.proxy import Proxy, serving_task
from rig.proxy.restarts import idle_http1, idle_http2, replace, start_beside
from rig.zombie import as_zombie

APP, SECURE = "app.example.com", "secure.example.com"
# A proxy must exit within this many seconds. It would take up to 25 s if it waited for idle clients.
SOON = 8


def is_open(proxy):
    return accepts_tcp(f"127.0.0.1:{proxy.http_port}")


@test()
def test_a_proxy_is_replaced_without_a_failed_request_or_a_closed_websocket(scene):
    proxy = Proxy(scene)
    first = serving_task(scene, proxy, "web-1")
    held, websocket = HeldRequest(scene, proxy.http_port), Websocket(proxy.client, APP)
    idle, load = idle_http1(proxy.client, APP), RoutedLoad([proxy.client], {APP: "web"})
    for _ in range(2):  # The second round replaces a proxy that did not start HAProxy but took it over.
        check(replace(proxy) == 0, "the replaced proxy did not exit with 0")
        load.wait(50)
    websocket.check_echoes()
    check(proxy.client.get(APP, connection=idle).status == 200, "a kept connection has failed")
    websocket.close()
    serving_task(scene, proxy, "web-2")
    first.signal(signal.SIGTERM)
    hold_true(first.running, 1, "the task waits for the request that began before the replacement")
    check(held.release() == 200, "the long request has failed")
    check(first.wait(40) == 0, "the task did not stop with 0")
    load.finish()
    idle = idle_http1(proxy.client, APP)
    check(proxy.stop(SOON) == 0 and not is_open(proxy), "the adopted HAProxy was not stopped")


@test()
def test_a_task_that_stops_between_two_proxies_waits_for_the_second(scene):
    proxy = Proxy(scene, more={"node": {"name": None}})
    tasks = [serving_task(scene, proxy, name) for name in ("web-1", "web-2")]
    load = RoutedLoad([proxy.client], {APP: "web"})
    proxy.signal(signal.SIGALRM)
    check(proxy.wait(SOON) == 0, "the proxy did not exit with 0")
    tasks[0].signal(signal.SIGTERM)
    load.wait(50)
    proxy.start()
    check(tasks[0].wait(40) == 0 and tasks[0].worker.first("end")["after_term"] == 0, "the task was not drained")
    load.finish()


def flags_of(proxy):
    return ["proxy", "--proxy-dir", proxy.dir, "--bind", proxy.gossip, "--control-socket", "off"]


@test()
def test_a_replacement_with_bad_settings_leaves_the_proxy_alone(scene):
    proxy = Proxy(scene)
    code, _, errors = said("-c", proxy.config, "--replace", "--proxy-http", "no port")
    check(code == 78 and proxy.running(), f"exit code {code}: {errors}")
    code, _, errors = said("sidecar", "--replace")
    check(code == 64 and "only to shoal proxy" in errors, f"exit code {code}: {errors}")
    other = Proxy(scene, "other", start=False)
    # No proxy is running in the state directory of `other`, so there is nothing to replace.
    start_beside(other, "--replace")
    other.wait_for_control_socket()
    check(proxy.running(), "the proxy of another directory was replaced")


@test()
def test_a_proxy_without_its_settings_file_does_not_drop_its_lines_unnoticed(scene):
    proxy = Proxy(scene, more={"proxy": {"lines": {"frontend": "http-request deny"}}})
    code, _, errors = said("proxy", "--replace", "--proxy-dir", proxy.dir, "--proxy-http", str(proxy.http_port),
                           "--bind", proxy.gossip)
    check(code == 78 and "-c" in errors and proxy.client.get(APP).status == 403, f"exit code {code}: {errors}")
    proxy.stop()
    proxy.change({"proxy": {"lines": None}})
    proxy.start().log.wait_for("the lines of the last start no longer apply", 10)


@test(seconds=120)
def test_a_start_without_the_settings_file_keeps_the_lines_until_they_are_dropped(scene):
    proxy = Proxy(scene, more={"proxy": {"lines": {"frontend": "http-request deny"}}})
    wait_until(pathlib.Path(proxy.dir, "lines.json").exists, 20, "the saved lines")
    proxy.stop()
    for name, more, status in ("forgets", [], 403), ("drops", ["--proxy-lines-global", "#"], 404), ("rests", [], 404):
        program = scene.run(name, [SHOAL, *flags_of(proxy), "--proxy-http", f"127.0.0.1:{proxy.http_port}", *more],
                            env={"PATH": "/usr/sbin:/usr/bin"})
        program.log.wait_for("sidecar started", 30)
        check(proxy.client.get(APP).status == status, f"the start that {name} does not answer {status}")
        check(bool(program.log.find("lines of the last start stay in force")) == (status == 403), "the warning")
        program.signal(signal.SIGTERM)
        program.wait(30)


@test(seconds=120)
def test_a_replacement_that_forgets_the_http_port_is_refused(scene):
    own_network()
    subprocess.run(["sysctl", "-q", "net.ipv4.ip_unprivileged_port_start=0"], check=True)
    proxy = Proxy(scene)
    attempt = scene.run("attempt", [SHOAL, *flags_of(proxy), "--replace"], env={"PATH": "/usr/sbin:/usr/bin"})
    wait_until(lambda: not (attempt.running() and proxy.running()), 30, "one of the two proxies to exit")
    check(proxy.running() and attempt.wait(10) == 78 and attempt.log.find(f"--proxy-http 127.0.0.1:{proxy.http_port}"),
          f"--replace is not refused:\n{attempt.log.tail(3)}")
    proxy.kill()
    scene.run("boot", [SHOAL, *flags_of(proxy), "--replace"], env={"PATH": "/usr/sbin:/usr/bin"})
    wait_until(lambda: accepts_tcp("127.0.0.1:80"), 30, "a start without a running HAProxy")


@test()
def test_an_access_log_that_is_appended_to_keeps_its_lines_and_can_be_truncated(scene):
    proxy, log = Proxy(scene, start=False), pathlib.Path(scene.path("access.log"))

    def log_after_request(path):
        proxy.client.get(APP + path)
        wait_until(lambda: path in log.read_text(), 10, f"{path} in the access log")
        return log.read_text()

    log.write_text("an earlier line\n")
    proxy.program = scene.run(proxy.name, ["sh", "-c", 'exec "$@" >>"$0"', log, SHOAL, "-c", proxy.config],
                              env={"PATH": "/usr/sbin:/usr/bin"})
    proxy.wait_for_control_socket()
    wait_until(lambda: is_open(proxy), 20, "HAProxy to listen")
    check(log_after_request("/first").startswith("an earlier line\n"), "the earlier line is overwritten")
    replace(proxy)
    with log.open("a") as other:
        other.write("another writer's line\n")
    check("another writer's line\n" in log_after_request("/second"), "another writer's line is overwritten")
    log.write_text("")  # This imitates logrotate's copytruncate.
    check("\0" not in log_after_request("/third"), "the truncated log has a hole")


@test()
def test_idle_clients_and_websockets_do_not_delay_a_stop(scene):
    authority = Authority(scene)
    proxy = Proxy(scene, https=True, more={"gossip": {"profile": "lan"}})
    pathlib.Path(f"{proxy.certificates}/a.pem").write_text("".join(authority.issue(SECURE)), encoding="ascii")
    task = serving_task(scene, proxy, "web")
    secure = Client(proxy.https_port, authority.ca_file)
    secure.wait_certificate(SECURE)

    def connect_all():
        return [idle_http1(proxy.client, APP), idle_http1(secure, SECURE), proxy.client.socket_to(APP),
                idle_http2(proxy.https_port, SECURE, authority.ca_file), Websocket(proxy.client, APP)]
    clients = connect_all()
    # The new backend causes a reload, so the clients above are left connected to an old HAProxy process.
    serving_task(scene, proxy, "api", f"{APP}/api")
    clients += connect_all()
    began = time.monotonic()
    check(proxy.stop(SOON) == 0, "the proxy did not stop with 0")
    proxy.start(wait=False)
    wait_until(lambda: is_open(proxy), 30, "the port", every=0.005)
    scene.say(f"the port was closed for {time.monotonic() - began:.2f} s, with {len(clients)} idle clients")
    proxy.client.expect({APP: "web", f"{APP}/api": "api"})
    proxy.wait_for_control_socket()
    proxy.wait_serving(task)


def read_to(connection, end):
    answer = b""
    while not answer.endswith(end) and (part := connection.recv(1 << 20)):
        answer += part
    return answer


@test()
def test_a_stop_waits_for_a_request_from_its_first_byte_to_the_last_of_its_response(scene):
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "web")

    def stop_around(finish):
        """Stops the proxy, and checks that it waits until `finish` completes a request. An idle connection keeps
        HAProxy from exiting by itself, so shoal has to detect the request's end."""
        idle = idle_http1(proxy.client, APP)
        proxy.signal(signal.SIGTERM)
        wait_until(lambda: not is_open(proxy), 10, "the port to close")
        hold_true(proxy.running, 1, "the proxy waits for the request")
        check(finish(), "the request has failed")
        check(proxy.wait(SOON) == 0, "the proxy did not stop with 0")
        idle.close()

    held = HeldRequest(scene, proxy.http_port)
    # The new backend causes a reload, so the request above continues in an old HAProxy process.
    serving_task(scene, proxy, "api", f"{APP}/api")
    stop_around(lambda: held.release() == 200)

    proxy.start().wait_serving(task)
    with proxy.client.socket_to(APP) as slow_sender:
        slow_sender.sendall(b"GET / HTTP/1.1\r\nHo")
        stop_around(lambda: not slow_sender.sendall(b"st: a\r\n\r\n") and b" 200 " in slow_sender.recv(65536))

    proxy.start().wait_serving(task)
    with socket.socket() as slow_reader:
        slow_reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
        slow_reader.settimeout(30)
        slow_reader.connect(("127.0.0.1", proxy.http_port))
        slow_reader.sendall(b"GET /stream?ms=0&parts=3000 HTTP/1.1\r\nHost: a\r\n\r\n")
        slow_reader.recv(1)
        stop_around(lambda: read_to(slow_reader, b"\r\n0\r\n\r\n").endswith(b"\r\n0\r\n\r\n"))


@test()
def test_a_stop_logs_no_warning_if_a_question_reaches_a_haproxy_worker_that_has_just_exited(scene):
    def log_of_stop(level):
        proxy = Proxy(scene, f"proxy-{level}", more={"log": {"level": level}})
        serving_task(scene, proxy, f"web-{level}")
        held, worker, mark = HeldRequest(scene, proxy.http_port), int(proxy.haproxy_pid()), proxy.log.mark()
        proxy.signal(signal.SIGTERM)
        wait_until(lambda: not is_open(proxy), 10, "the port to close")
        with as_zombie(worker, lambda: check(held.release() == 200, "the request has failed")):
            # shoal sends such questions during a stop. The test sends its own, because it cannot time shoal's.
            runtime(f"{proxy.dir}/master.sock", f"@!{worker} show info;quit")
        check(proxy.wait(SOON) == 0, "the proxy did not stop with 0")
        return proxy.log.text(mark)

    check(re.search(r"\[(WARNING|ALERT).* transfer ", log_of_stop("debug")), "HAProxy has printed nothing to hide")
    alarms = re.findall(r"\[(?:WARNING|ALERT).*", log_of_stop("info"))
    check(not alarms, "\n".join(alarms))


@test()
def test_a_start_does_not_wait_for_the_last_requests_of_a_proxy_that_is_stopping(scene):
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "web")
    held = HeldRequest(scene, proxy.http_port)
    proxy.signal(signal.SIGTERM)
    wait_until(lambda: not is_open(proxy), 10, "the port to close")
    stopping = start_beside(proxy)
    wait_until(lambda: is_open(proxy), SOON, "the port of the new proxy")
    proxy.client.expect({APP: "web"})
    check(stopping.running() and held.release() == 200, "the long request has failed")
    check(stopping.wait(SOON) == 0, "the earlier proxy did not stop with 0")
    proxy.wait_for_control_socket()
    proxy.wait_serving(task)
    idle = idle_http1(proxy.client, APP)
    check(proxy.stop(SOON) == 0, "the earlier HAProxy has taken the new one's sockets along")
    idle.close()


@test(seconds=120)
def test_a_saved_server_at_the_proxys_own_port_gets_no_request(scene):
    proxy, port = Proxy(scene), free_port()
    task = serving_task(scene, proxy, "web", APP, listen=f"127.0.0.1:{port}")
    saved = pathlib.Path(proxy.dir, "pool.json")
    wait_until(lambda: saved.exists() and '"web"' in saved.read_text(encoding="utf-8"), 30, "the saved server")
    proxy.kill()
    task.signal(signal.SIGQUIT)
    task.wait(40)
    proxy.change({"proxy": {"http": f"127.0.0.1:{port}"}})
    proxy.start()
    hold_true(lambda: f" {port} " not in proxy.tell("show servers state"), 3, "HAProxy is not its own server")
