"""Tests the proxy while a file system, a log reader or the ACME client lego hangs. The proxy must keep serving requests
and updating its servers, report what hangs, and recover afterwards."""
import contextlib
import os
import pathlib
import signal
import socket

from rig import PYTHON, Log, check, own_tmpfs, test, wait_until
from rig.cli import doctor
from rig.proxy.authorities import Authority, Pebble
from rig.proxy.client import Client, RoutedLoad
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.proxy.restarts import replace
from rig.stalls import APP, RemoteFolder, check_no_pile, replace_under_load, wait_recovered, wait_reported

CHALLENGE = f"{APP}/.well-known/acme-challenge/token"


def put_certificate(folder, authority, host):
    pathlib.Path(f"{folder}/{host}.pem").write_text("".join(authority.issue(host)), "ascii")


@test(seconds=150, home="extra")
def test_a_stalled_acme_dir_holds_up_only_the_orders(scene):
    pebble, authority = Pebble(scene), Authority(scene)
    with RemoteFolder(scene) as remote:
        proxy = Proxy(scene, https=True, more=pebble.settings(dir=remote.path))
        secure = Client(proxy.https_port, pebble.ca_file)
        task = serving_task(scene, proxy, "web-1", APP, backend="web")
        serial = secure.wait_certificate(APP, timeout=60)
        with remote.stalled():
            check({proxy.client.who(CHALLENGE) for _ in range(20)} == {"web-1"}, "challenges do not reach the worker")
            proxy.signal(signal.SIGHUP)
            replace_under_load(scene, proxy, task, "web-2", [secure])
            put_certificate(proxy.certificates, authority, "own.example.com")
            Client(proxy.https_port, authority.ca_file).wait_certificate("own.example.com")
            wait_reported(proxy, remote.path)
            check_no_pile(proxy.sidecar_pid, 6)
            check(proxy.stop() == 0, "the stop has failed")
            mark = proxy.log.mark()
            proxy.start()
            check(secure.serial(APP) == serial, "the start has lost the certificate")
            serving_task(scene, proxy, "shop", "shop.example.com")
            wait_reported(proxy, remote.path, mark)
            check(secure.serial(APP) == serial, "the certificate is dropped")
        secure.wait_certificate("shop.example.com", timeout=60)
        wait_recovered(proxy, remote.path)
        check(pebble.orders() == 2, f"{pebble.orders()} orders")


def with_remote_certificates(scene, remote, authority):
    """Returns a proxy whose certificate is in the remote folder, a client of its HTTPS port, and its task."""
    put_certificate(remote.behind, authority, APP)
    proxy = Proxy(scene, https=True, more={"proxy": {"certificates": remote.path}})
    return proxy, Client(proxy.https_port, authority.ca_file), serving_task(scene, proxy, "web-1", APP, backend="web")


@test(seconds=120)
def test_a_stalled_directory_of_certificates_holds_up_only_its_news(scene):
    authority = Authority(scene)
    with RemoteFolder(scene) as remote:
        proxy, secure, task = with_remote_certificates(scene, remote, authority)
        with remote.stalled():
            proxy.signal(signal.SIGHUP)
            replace_under_load(scene, proxy, task, "web-2", [secure])
            check(proxy.stop() == 0, "the stop has failed")
            mark = proxy.log.mark()
            proxy.start()
            put_certificate(remote.behind, authority, "new.example.com")
            wait_reported(proxy, remote.path, mark)
            check(secure.serial(APP), "the certificate is dropped")
            check_no_pile(proxy.sidecar_pid, 3)
        secure.wait_certificate("new.example.com")
        wait_recovered(proxy, remote.path)


@test(seconds=120, home="long-variations")
def test_a_proxy_is_replaced_while_its_directory_of_certificates_is_stalled(scene):
    authority = Authority(scene)
    with RemoteFolder(scene) as remote:
        proxy, secure, task = with_remote_certificates(scene, remote, authority)
        with remote.stalled():
            load = RoutedLoad([secure], {APP: "web"}, threads=2)
            check(replace(proxy) == 0, "the replaced proxy did not exit with 0")
            load.finish()
            replace_under_load(scene, proxy, task, "web-2", [secure])


def with_hanging_lego(scene, settings):
    """Starts a proxy whose lego command hangs. `settings` is added to the [proxy] table."""
    lego = pathlib.Path(scene.path("bin/lego"))
    lego.parent.mkdir()
    lego.write_text('#!/bin/sh\n[ "$1" = --version ] || exec sleep 200\n', "ascii")
    lego.chmod(0o755)
    proxy = Proxy(scene, https=True, start=False, more={
        "proxy": {"domains": ["example.com"], "routes": [f"{APP} web plain_http=true"], **settings},
        "acme": {"email": "ops@example.com", "accept_terms": True, "server": "https://127.0.0.1:1/dir"}})
    proxy.env = {"PATH": f"{lego.parent}:/usr/sbin:/usr/bin"}
    return proxy.start()


@test(seconds=90)
def test_a_lego_that_hangs_and_clients_that_do_not_read_hold_up_no_task(scene):
    proxy = with_hanging_lego(scene, {})
    task = serving_task(scene, proxy, "web-1", APP, backend="web")
    proxy.log.wait_for("ordering a certificate", 20)
    with contextlib.ExitStack() as clients:
        for family, address in [(socket.AF_UNIX, proxy.control_socket),
                                (socket.AF_INET, ("127.0.0.1", proxy.metrics_port))] * 6:
            client = clients.enter_context(socket.socket(family))
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
            client.connect(address)
            client.sendall(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
        replace_under_load(scene, proxy, task, "web-2")
    check_no_pile(proxy.sidecar_pid, 5)
    check(proxy.stop() == 0, "the stop has failed")


@test(seconds=90)
def test_a_log_file_that_hangs_holds_up_nothing(scene):
    with RemoteFolder(scene) as remote:
        proxy = Proxy(scene, start=False)
        proxy.inside = ["sh", "-c", f'exec "$@" >>{remote.path}/log 2>&1', "sh"]
        proxy.start().inside = ()
        task = serving_task(scene, proxy, "web-1", APP, backend="web")
        with remote.stalled():
            replace_under_load(scene, proxy, task, "web-2")
            check(proxy.stop() == 0, "the stop has failed")
        Log(f"{remote.behind}/log").wait_for("supervision ended", 20)


@test(seconds=120)
def test_a_stalled_proxy_dir_holds_up_only_new_routes(scene):
    with RemoteFolder(scene) as remote:
        own_tmpfs("/dev/shm")
        proxy = with_hanging_lego(scene, {"dir": remote.path})
        task = serving_task(scene, proxy, "web-1", APP, backend="web")
        with remote.stalled():
            check(proxy.client.who(CHALLENGE) == "web-1", "a challenge does not reach the worker")
            shop = routed_task(scene, proxy, "shop", "shop.example.com", backend="shop",
                               route_option=["plain_http=true"])
            task = replace_under_load(scene, proxy, task, "web-2")
            wait_reported(proxy, remote.path)
            proxy.signal(signal.SIGHUP)
            replace_under_load(scene, proxy, task, "web-3")
            check_no_pile(proxy.sidecar_pid, 12)
            check(any(remote.path in f["about"] for f in doctor.doctor("-c", proxy.config)), "doctor with the settings")
        proxy.wait_serving(shop)
        proxy.client.expect({"shop.example.com": "shop", APP: "web-3"})
        wait_recovered(proxy, remote.path)
        with remote.stalled():
            check(proxy.stop() == 0, "the stop has failed")


def read_all(fd):
    data = b""
    with contextlib.suppress(BlockingIOError):
        while part := os.read(fd, 65536):
            data += part
    return data


@test(seconds=90)
def test_pipes_for_the_logs_that_nobody_reads_hold_up_nothing(scene):
    pipes = [scene.path("stdout"), scene.path("stderr")]
    for path in pipes:
        os.mkfifo(path)
    ends = [os.open(path, os.O_RDWR | os.O_NONBLOCK) for path in pipes]
    proxy = Proxy(scene, start=False)
    proxy.inside = ["sh", "-c", f'exec "$@" >{pipes[0]} 2>{pipes[1]}', "sh"]
    proxy.start().inside = ()
    task = serving_task(scene, proxy, "web-1", APP, backend="web")
    for fd in ends:
        with contextlib.suppress(BlockingIOError):
            while os.write(fd, b"\n"):
                pass
    replace_under_load(scene, proxy, task, "web-2")
    serving_task(scene, proxy, "shop", "shop.example.com", backend="shop")  # The new backend causes a reload.
    proxy.client.expect({"shop.example.com": "shop", APP: "web-2"})
    for name in ("stdout", "stderr"):
        doctor.wait_for(proxy, f"{name} it is full")
    wait_until(lambda: b"stderr was not read" in read_all(ends[1]), 20, "the warning afterwards")
    wait_until(lambda: proxy.client.who(f"{APP}/later") and b"/later" in read_all(ends[0]), 20, "the access log")


@test(seconds=90)
def test_a_stalled_journal_holds_up_nothing(scene):
    """systemd gives a service one stream socket as both stdout and stderr."""
    connect = ("import os, socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]);"
               "s.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1); os.dup2(s.fileno(), 1); os.dup2(s.fileno(), 2);"
               "os.execv(sys.argv[2], sys.argv[2:])")
    with socket.socket(socket.AF_UNIX) as journal:
        journal.bind(scene.path("journal"))
        journal.listen()
        proxy = Proxy(scene, more={"proxy": {"access_log": False}}, start=False)
        proxy.inside = [PYTHON, "-c", connect, scene.path("journal")]
        proxy.start().inside = ()
        task = serving_task(scene, proxy, "web-1", APP, backend="web")
        replace_under_load(scene, proxy, task, "web-2")
        doctor.wait_for(proxy, "stderr it is full")
        check(proxy.stop() == 0, "the stop has failed")
