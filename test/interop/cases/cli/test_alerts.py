"""Causes the fault behind each shipped alert, and waits until a real Prometheus fires that alert.

Most tests shorten the rules' delays. alerts_test.yaml tests delays with made-up series."""
import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess

from rig import POOL, PROGRAMS, PYTHON, WORKER, check, etcd, free_port, merged, own_network, test, wait_until
from rig.cli import doctor
from rig.cli.http_port import http, with_http
from rig.cli.prometheus import Prometheus, shipped_rules
from rig.clients import Traffic
from rig.proxy.authorities import Pebble
from rig.proxy.client import Websocket
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.trust.cluster import TokenProxy, serving, token_task
from rig.workers import EJECT, FailingBackend, write_status


def scraped(more=None):
    return merged(with_http(free_port()), more)


@test()
def test_each_shipped_alert_has_a_test_with_its_fault(_scene):
    tested = set(re.findall(r'wait_firing\("(\w+)"', pathlib.Path(__file__).read_text(encoding="utf-8")))
    shipped = set(re.findall(r"alert: (\w+)", shipped_rules()))
    check(tested == shipped, f"the tests and the rules differ in {tested ^ shipped}")


@test(seconds=300)
def test_an_alert_fires_for_as_long_as_the_only_worker_of_a_route_is_dead(scene):
    proxy, broken = Proxy(scene), pathlib.Path(scene.path("broken"))
    command = ["/bin/sh", "-c", f'test ! -e {broken} && exec "$@"', "sh", PYTHON, WORKER, "--name", "shop-1",
               "--log", scene.path("shop-1.worker")]
    shop = serving_task(scene, proxy, "shop-1", "shop.test", backend="shop",
                        more={"worker": {"command": command, "restart": "always"}})
    serving_task(scene, proxy, "blog-1", "blog.test", backend="blog")
    prometheus = Prometheus(scene, proxy, is_hurried=False)
    broken.touch()
    os.kill(shop.worker.pid, signal.SIGKILL)
    wait_until(lambda: proxy.routes()["shop.test"]["state"] != "active", 30, "the proxy to notice the crash")
    check(proxy.client.who("shop.test") == 503, "the route is served")
    alert = prometheus.wait_firing("ShoalServiceDown", 90, backend="shop", severity="critical")
    check(alert["summary"] == "shop is down at proxy", alert)

    shop.kill()
    wait_until(lambda: not proxy.server_row(shop), 90, "the proxy to forget the server", every=0.5)
    serving_task(scene, proxy, "wiki-1", "wiki.test", backend="wiki")  # This reloads HAProxy.
    prometheus.hold_firing("ShoalServiceDown", 5, backend="shop")
    check(all(one.get("backend") == "shop" for one in prometheus.firing()) and not prometheus.firing(
        "ShoalServiceDegraded"), f"one fault has raised {prometheus.firing()}")
    serving_task(scene, proxy, "shop-2", "shop.test", backend="shop")
    prometheus.wait_ended("ShoalServiceDown")


@test(seconds=300)
def test_alerts_tell_a_route_that_is_down_from_one_that_is_closed_on_purpose(scene):
    proxy = Proxy(scene, more={"proxy.auth": {"sso": f"forward http://127.0.0.1:{free_port()}/check"}})
    tasks = {name: serving_task(scene, proxy, f"{name}-1", f"{name}.test", backend=name, route_option=options)
             for name, options in (("shop", None), ("staff", ["auth=sso"]), ("closed", ["respond=503 Closed"]))}
    prometheus = Prometheus(scene, proxy)

    def ask(host, seconds):
        """Sends requests for long enough that the alert about errors would fire."""
        for _ in range(seconds):
            check(proxy.client.who(host) == 503, f"{host} is served")
            prometheus.hold_quiet(1)
    proxy.command("maint", "--backend", "shop", "--yes")
    check(tasks["shop"].stop() == 0 and tasks["closed"].stop() == 0, "the tasks' exit codes")
    ask("closed.test", 4)
    ask("shop.test", 8)

    proxy.command("ready", "--backend", "shop")
    prometheus.wait_firing("ShoalServiceDown", backend="shop")
    wait_until(lambda: proxy.client.who("shop.test") == 503 and prometheus.firing("ShoalBackendErrors", backend="shop"),
               60, "the proxy's own 503 to raise an alert")
    wait_until(lambda: proxy.client.who("staff.test") == 503 and prometheus.firing("ShoalBackendErrors",
                                                                                   backend="staff"),
               60, "the dead authentication server to raise an alert")
    prometheus.wait_firing("ShoalServiceDown", backend="staff")

    proxy.kill()
    prometheus.wait_firing("ShoalSidecarAway", instance="proxy")
    prometheus.hold_firing("ShoalSidecarAway", 10)  # This outlasts the range in which the rule finds the role.
    proxy.start()
    prometheus.wait_ended("ShoalSidecarAway")
    prometheus.wait_firing("ShoalServiceDown", backend="shop")


@test(seconds=300)
def test_an_alert_fires_for_a_held_route_if_its_task_is_unready_but_not_if_only_gossip_fails(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "ill-1", "ill.test", backend="ill", worker=["--status-file", write_status(scene, 200)],
                 more={"worker": {"health": "http:/status", "health_interval": "200ms"}})
    silent = serving_task(scene, proxy, "silent-1", "silent.test", backend="silent")
    prometheus = Prometheus(scene, proxy)
    silent.signal(signal.SIGSTOP)  # Its worker goes on serving.
    write_status(scene, 503)
    for route in ("ill.test", "silent.test"):
        proxy.wait_state(route, "held", 90)
    prometheus.wait_firing("ShoalServiceDown", backend="ill")
    prometheus.hold_quiet(alertname="ShoalServiceDown", backend="silent")
    check(proxy.client.who("silent.test") == "silent-1", "the held route does not serve")
    write_status(scene, 200)
    prometheus.wait_ended("ShoalServiceDown")


@test(seconds=300)
def test_an_alert_fires_for_a_hung_worker_but_not_for_long_polls_websockets_or_quiet(scene):
    proxy, hang = Proxy(scene), pathlib.Path(scene.path("hang"))
    for name in ("shop", "polls", "chat", "quiet"):
        serving_task(scene, proxy, f"{name}-1", f"{name}.test", backend=name,
                     worker=["--hold-file", str(hang)] if name == "shop" else [])
        check(proxy.client.who(f"{name}.test") == f"{name}-1", f"{name} is not served")
    prometheus = Prometheus(scene, proxy)
    hang.touch()
    with contextlib.ExitStack() as connections:
        def send(host):
            connection = connections.enter_context(contextlib.closing(proxy.client.connect(host)))
            connection.request("GET", "/slow?ms=200000")
            return connection

        # In HAProxy's counters, `shop` and `polls` look alike: some clients wait, and others give up.
        for _ in range(8):
            connections.callback(Websocket(proxy.client, "chat.test").close)
            send("polls.test")
            impatient = [send("polls.test"), send("shop.test")]
            prometheus.hold_quiet(2)
            for connection in impatient:
                connection.close()
        prometheus.wait_firing("ShoalServiceDown", backend="shop", severity="critical")
        prometheus.hold_firing("ShoalServiceDown", 8, backend="shop")
        check({one["backend"] for one in prometheus.firing("ShoalServiceDown")} == {"shop"}, prometheus.firing())
        _, others = doctor.wait_for(proxy, "service shop it is down: shop-1 hangs")
        check(not [one for one in others if "hang" in one["seen"]], others)
        hang.unlink()
        prometheus.wait_ended("ShoalServiceDown", 30)


@test(seconds=300)
def test_the_alerts_about_a_service_end_when_its_route_is_removed(scene):
    proxy = Proxy(scene)
    task = serving_task(scene, proxy, "shop-1", "shop.test", backend="shop")
    prometheus = Prometheus(scene, proxy)
    check(task.stop() == 0, "the task's exit code")
    prometheus.wait_firing("ShoalServiceDown", backend="shop")
    wait_until(lambda: not proxy.server_row(task), 60, "the proxy to forget the server", every=0.5)
    proxy.remove("shop.test")
    prometheus.wait_ended("ShoalServiceDown")
    prometheus.hold_quiet()


@test(seconds=300)
def test_alerts_fire_for_an_empty_backend_and_for_a_lost_haproxy(scene):
    haproxy = scene.haproxy(pools=(POOL, "shop", "unused"),
                            extra_backends="\nbackend mixed\n    server static 127.0.0.1:1\n")
    sidecar = scene.sidecar(haproxy, more=scraped())
    tasks = {name: scene.task(sidecar, name, more=scraped({"task": {"backend": name}}))
             for name in (POOL, "shop", "mixed")}
    for name in tasks:
        haproxy.wait_in_rotation(name, pool=name)
    prometheus = Prometheus(scene, sidecar, tasks["shop"])
    prometheus.hold_quiet()
    for name in ("shop", "mixed"):
        check(tasks[name].stop() == 0, f"the exit code of {name}")
        haproxy.wait_deleted(name, 60, pool=name)
    prometheus.wait_ended("ShoalServiceDown", backend="mixed")
    prometheus.wait_firing("ShoalServiceDown", backend="shop")
    prometheus.hold_firing("ShoalServiceDown", 8, backend="shop")
    check(len(prometheus.firing()) == 1, f"a stopped task or another backend has an alert: {prometheus.firing()}")
    tasks["shop"].start()
    prometheus.wait_ended("ShoalServiceDown")

    haproxy.kill()
    prometheus.wait_firing("ShoalHAProxyAway")
    prometheus.wait_firing("ShoalTaskNotServed", instance="shop")
    prometheus.wait_firing("ShoalTableNotCompared", 100)
    haproxy.start()
    prometheus.wait_ended(None)

    # A new sidecar has seen no task in the default backend, and learns from the clients that it is in use.
    check(tasks[POOL].stop() == 0, "the task's exit code")
    haproxy.wait_deleted(POOL, 60)
    sidecar.kill()
    prometheus.wait_ended("ShoalServiceDown")
    sidecar.start()
    wait_until(lambda: http(haproxy.http_port, "/", timeout=30)[0] == 503 and prometheus.firing("ShoalBackendErrors"),
               60, "the 503 of HAProxy to raise an alert")
    prometheus.wait_firing("ShoalServiceDown", backend=POOL)


@test(seconds=300)
def test_alerts_fire_for_servers_that_are_missing_held_or_rejected(scene):
    haproxy = scene.haproxy(pools=(POOL, "ill"), extra_backends="\nbackend rigid\n    balance static-rr\n")
    sidecar = scene.sidecar(haproxy, more=scraped())
    for name in ("a", "b"):
        scene.task(sidecar, name)
    scene.task(sidecar, "ill", ["--status-file", write_status(scene, 200)],
               {"task": {"backend": "ill"}, "worker": {"health": "http:/status", "health_interval": "200ms"}})
    haproxy.wait_in_rotation("a", "b")
    haproxy.wait_in_rotation("ill", pool="ill")
    prometheus = Prometheus(scene, sidecar)
    prometheus.hold_quiet()

    write_status(scene, 503)
    haproxy.tell(f"set server {POOL}/{haproxy.server_of('a').name} check-port {free_port()}")
    for number in range(3):
        scene.task(sidecar, f"rigid-{number}", more={"task": {"backend": "rigid"}})
    prometheus.wait_firing("ShoalHAProxyRefuses")
    prometheus.wait_firing("ShoalServersMissing", backend=POOL)
    prometheus.wait_firing("ShoalServersHeld", backend="ill")
    write_status(scene, 200)
    prometheus.wait_ended("ShoalServersHeld")


@test(seconds=300)
def test_alerts_fire_for_servers_that_fail_requests(scene):
    cluster = FailingBackend(scene, more=scraped(EJECT), names=("t1", "t2", "t3"))
    prometheus = Prometheus(scene, cluster.sidecar)
    with cluster.traffic(rate=15, seconds=280):
        prometheus.hold_quiet()
        cluster.set(100, "t2")
        prometheus.wait_firing("ShoalServersEjected", 90, backend=POOL)
        cluster.set(50, "t1", "t2", "t3")  # No server is worse than its peers, so these stay in rotation.
        prometheus.wait_firing("ShoalServiceDegraded", backend=POOL)
        prometheus.wait_firing("ShoalBackendErrors", backend=POOL)
        cluster.set(0, "t1", "t2", "t3")
        prometheus.wait_ended("ShoalBackendErrors")
        prometheus.wait_ended("ShoalServiceDegraded")


@test(seconds=300)
def test_alerts_fire_for_shares_that_lack_tasks_fail_or_are_not_kept(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more=scraped({"haproxy": {"eject": False}}))
    scene.task(sidecar, "old", more={"node": {"tags": {"version": "v1"}}})
    mode = pathlib.Path(scene.path("mode"))
    command = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), "new", str(mode)]
    new = [scene.task(sidecar, f"new-{number}", more={"node": {"tags": {"version": "v2"}},
                                                      "worker": {"command": command}}) for number in range(3)]
    haproxy.wait_in_rotation("old", *(task.name for task in new))
    sidecar.command("share", POOL, "version=v2", "50%")
    prometheus = Prometheus(scene, sidecar)
    with Traffic(haproxy.http_port, rate=15, seconds=280):
        prometheus.hold_quiet()
        mode.write_text("50", encoding="ascii")
        prometheus.wait_firing("ShoalShareErrors", tag="version=v2")
    # Three servers with the lowest weight get more than this beside one with the highest.
    sidecar.command("share", POOL, "version=v2", "0.1%")
    prometheus.wait_firing("ShoalShareNotKept", tag="version=v2")
    for task in new:
        task.stop()
    prometheus.wait_firing("ShoalShareWithoutTasks", tag="version=v2")
    prometheus.wait_ended("ShoalShareNotKept")


@test(seconds=300)
def test_alerts_fire_for_certificates_and_for_refused_routes(scene):
    pebble = Pebble(scene, valid_seconds=90)
    proxy = Proxy(scene, https=True, more=merged(pebble.settings(), {"proxy": {"roots_file": pebble.ca_file}}))
    prometheus = Prometheus(scene, proxy)
    serving_task(scene, proxy, "app", "app.example.com")
    wait_until(lambda: prometheus.ask("shoal_certificate_expiry_timestamp_seconds"), 60, "a certificate", every=0.5)
    pebble.stop()
    prometheus.wait_ended(None)
    prometheus.hold_quiet()

    routed_task(scene, proxy, "stranger", "app.example.org")
    routed_task(scene, proxy, "late", "late.example.com")
    pathlib.Path(proxy.certificates, "broken.pem").write_text("no certificate", encoding="ascii")
    prometheus.wait_firing("ShoalRoutesRefused")
    prometheus.wait_firing("ShoalCertificateFilesRefused")
    prometheus.wait_firing("ShoalCertificateOrdersFail")
    prometheus.wait_firing("ShoalCertificateRefused")
    prometheus.wait_firing("ShoalCertificateExpiresSoon", 100, host="app.example.com")
    prometheus.wait_firing("ShoalCertificateExpired", host="app.example.com")
    prometheus.wait_ended("ShoalCertificateExpiresSoon")


@test(seconds=300)
def test_alerts_fire_for_a_token_that_expires_and_for_a_task_that_is_refused(scene):
    proxy = TokenProxy(scene)
    serving(scene, proxy, "blog-1", proxy.token("--route blog.test --expires 90d"))
    prometheus = Prometheus(scene, proxy)
    prometheus.hold_quiet()

    shop = serving(scene, proxy, "shop-1", proxy.token("--route shop.test --expires 13d"))
    token = prometheus.wait_firing("ShoalTokenExpires")["token"]
    check(len(prometheus.firing()) == 1 and "shop.test" in str(proxy.tokens()[token]), prometheus.firing())
    thief = token_task(scene, "thief", proxy.token("--route wiki.test"), {"task": {"route": ["blog.test"]}})
    prometheus.wait_firing("ShoalTokenRefused")
    for task in (shop, thief):
        task.stop()
    prometheus.wait_ended("ShoalTokenExpires")
    prometheus.wait_ended("ShoalTokenRefused")


@test(seconds=300)
def test_alerts_fire_for_flapping_members_a_wrong_key_and_a_lost_address(scene):
    own_network(["10.77.0.50/32"])
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more=scraped())
    tasks = [scene.task(sidecar, f"t{number}") for number in range(4)]
    lonely = scene.member("lonely", more=scraped({"gossip": {"bind": f"10.77.0.50:{free_port()}"}}))
    haproxy.wait_in_rotation(*(task.name for task in tasks))
    prometheus = Prometheus(scene, sidecar, lonely)
    prometheus.hold_quiet(instance=sidecar.name)
    check(not prometheus.firing("ShoalUnreachable"), "the address is reported as lost")

    for task in tasks:
        task.signal(signal.SIGSTOP)
    for task in tasks:
        sidecar.wait_status(task.name, "failed", 90)
    for task in tasks:
        task.signal(signal.SIGCONT)
    prometheus.wait_firing("ShoalMembersFlap", instance=sidecar.name)
    scene.member("stranger", join=[sidecar], key="QkJCQkJCQkJCQkJCQkJCQg==")
    prometheus.wait_firing("ShoalWrongKey", instance=sidecar.name)
    subprocess.run(["ip", "addr", "del", "10.77.0.50/32", "dev", "lo"], check=True)
    prometheus.wait_firing("ShoalUnreachable", instance="lonely")


@test(seconds=300)
def test_alerts_fire_for_a_worker_that_crashes_or_is_saturated_and_for_a_lost_etcd(scene):
    own_network()
    pathlib.Path("/proc/sys/net/core/somaxconn").write_text("32", encoding="ascii")  # This is the new network's own.
    cluster = etcd.Cluster(scene)
    task = scene.task((), "task", more=scraped(merged(cluster.settings(ttl="5s"), {"worker": {"restart": "always"}})))
    task.log.wait_for("registered in", 60)
    prometheus = Prometheus(scene, task)
    prometheus.hold_quiet()

    with contextlib.ExitStack() as connections:
        os.kill(task.worker.pid, signal.SIGSTOP)
        port = task.get("/v1/status")["task"]["port"]
        for _ in range(20):
            connections.enter_context(socket.create_connection(("127.0.0.1", port), 10))
        prometheus.wait_firing("ShoalWorkerSaturated")
        os.kill(task.worker.pid, signal.SIGCONT)
    prometheus.wait_ended("ShoalWorkerSaturated")

    for starts in range(1, 5):
        wait_until(lambda n=starts: len(task.worker.lines("start")) >= n, 60, "the next worker")
        os.kill(task.worker.lines("start")[-1]["pid"], signal.SIGKILL)
    prometheus.wait_firing("ShoalWorkerRestarts")
    cluster.stop()
    prometheus.wait_firing("ShoalBlocked", cause="etcd")
