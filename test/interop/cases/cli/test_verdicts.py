"""Plays faults and harmless events, and requires that every view gives each service the same verdict."""
import contextlib
import json
import os
import pathlib
import signal
import socket
import time

from rig import POOL, PROGRAMS, PYTHON, HAProxy, check, etcd, free_port, http_get, merged, test, wait_until
from rig.cli import doctor
from rig.cli.commands import run, said
from rig.cli.http_port import with_http
from rig.cli.verdicts import Views, ill
from rig.clients import Traffic
from rig.haproxy.supervised import Supervised
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.unit_reload import reload_unit, rewrite
from rig.workers import FailingBackend

RESTARTS = {"worker": {"restart": "always"}}


def failing_task(scene, proxy, name, backend, more=None):
    """Starts a task whose worker does what set_mode() says."""
    command = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), name, scene.path(f"{name}.mode")]
    return serving_task(scene, proxy, name, f"{backend}.test", backend=backend,
                        more=merged({"worker": {"command": command}}, more))


def set_mode(scene, name, mode):
    pathlib.Path(scene.path("mode")).write_text(str(mode), encoding="ascii")
    os.replace(scene.path("mode"), scene.path(f"{name}.mode"))


def send(proxy, host, count):
    with contextlib.closing(proxy.client.connect(host)) as connection:
        return [proxy.client.get(host, connection=connection).status for _ in range(count)]


def give_up(proxy, url):
    """Sends a request, and resets the connection before a slow worker has answered."""
    host, _, path = url.partition("/")
    with socket.create_connection(("127.0.0.1", proxy.http_port)) as client:
        client.sendall(f"GET /{path} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
        time.sleep(0.2)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")


def crash(task):
    """Kills the task's present worker, and waits for the next one."""
    def serving_pid():
        workers = task.get("/v1/status")["task"]["workers"]
        return next((one["pid"] for one in workers if one["state"] == "serving"), None)
    pid = wait_until(serving_pid, 30, "a worker")
    os.kill(pid, signal.SIGKILL)
    wait_until(lambda: serving_pid() not in (None, pid), 30, "the next worker")


@test(seconds=400)
def test_all_views_give_the_same_verdict_for_each_fault_and_keep_its_cause(scene):
    proxy = Proxy(scene, more={"haproxy": {"eject": False}})
    for backend, count in (("well", 1), ("hung", 2), ("flaky", 4), ("quiet", 1), ("cut", 1)):
        for number in range(count):
            failing_task(scene, proxy, f"{backend}-{number}", backend)
    serving_task(scene, proxy, "crashing-0", "crashing.test", backend="crashing")
    crashing = serving_task(scene, proxy, "crashing-1", "crashing.test", backend="crashing", more=RESTARTS)
    lost = serving_task(scene, proxy, "lost-0", "lost.test", backend="lost")
    views = Views(scene, proxy)
    views.wait_for()

    for name, mode in (("hung-0", "hang"), ("hung-1", "hang"), ("flaky-2", 4), ("quiet-0", 100), ("cut-0", "cut")):
        set_mode(scene, name, mode)
    for _ in range(8):
        give_up(proxy, "hung.test")
    os.kill(lost.worker.pid, signal.SIGKILL)
    routed_task(scene, proxy, "looping-0", "looping.test", backend="looping",
                more={"worker": {"command": ["/bin/sh", "-c", "exit 3"], "restart": "always"}})
    check(0 < send(proxy, "flaky.test", 2400).count(500) < 60, "the share of failures is not about 1%")
    visitor = scene.run("visitor", ["/bin/sh", "-c", f"""for n in $(seq 20); do
        for host in quiet cut; do curl -s -H "Host: $host.test" http://127.0.0.1:{proxy.http_port}; done; sleep 8
        done"""])
    for _ in range(3):
        crash(crashing)
    wanted = {"hung": "down: hung-. and 1 more task hang",
              "flaky": r"degraded: \d+ of its last \d+ requests have failed, mostly at flaky-2",
              "quiet": r"down: its last \d+ requests have all failed",
              "cut": r"down: its last \d+ requests have all failed",
              "crashing": "degraded: 3 workers have crashed .* crashing-1 ",
              "lost": "down: no task serves it; the worker of lost-0 exited with status 137 .* lack of memory",
              "looping": "down: no task serves it; the worker of looping-0 exited with status 3"}
    views.wait_for(80, **wanted)
    check(not proxy.server_row(lost), "the proxy still knows the task, so the cause has not had to outlast it")
    ages = {one["backend"]: one["since_ms"] for one in proxy.get("/v1/services")["services"]}
    check(ages["hung"] + 20000 < ages["lost"] < ages["well"], f"the verdicts have the ages {ages}")
    run(proxy, "explain quiet.test", says=["reaches a service that is down"])
    run(proxy, "explain flaky-0", says=["flaky has been degraded for"])

    head = "5 of 8 services down, 2 degraded"
    check(head in run(proxy, "status") and views.browser.look("document.title").startswith(head), "the summary")
    views.browser.screen(390, 844, "light")
    check(views.browser.look("document.querySelector('.service summary').getBoundingClientRect().bottom") < 400,
          "a phone shows no service in the upper half of its first screen")
    if pictures := os.environ.get("SHOAL_TEST_PICTURES"):
        views.browser.picture(os.path.join(pictures, "page-verdicts-phone.png"))

    visitor.kill()
    for name in ("hung-0", "hung-1", "flaky-2", "quiet-0"):
        set_mode(scene, name, 0)
    serving_task(scene, proxy, "lost-1", "lost.test", backend="lost")
    check(set(send(proxy, "flaky.test", 1500) + send(proxy, "quiet.test", 5)) == {200}, "the services still fail")
    wait_until(lambda: views.metrics().keys() <= {"crashing", "looping", "cut"}, 40, "the mended services to serve")


@test(seconds=300)
def test_no_view_takes_what_operators_and_clients_do_for_a_fault(scene):
    proxy = Proxy(scene, more={"proxy": {"routes": ["old.test moved redirect=https://shop.test"]}})
    tasks = [serving_task(scene, proxy, f"shop-{number}", "shop.test", backend="shop") for number in range(5)]
    failing_task(scene, proxy, "slow-0", "slow")
    began = time.monotonic()
    views = Views(scene, proxy)
    for _ in range(5):
        give_up(proxy, "slow.test/slow")
        check(proxy.client.who("unknown.test") == 404, "a host without a route")
    check(proxy.client.who("slow.test/broken") == "slow-0", "a single error")
    send(proxy, "shop.test", 50)
    before = sum(row["requests"] for row in proxy.get("/v1/servers")["servers"])
    serving_task(scene, proxy, "new-0", "new.test", backend="new")  # This reloads HAProxy.
    check(sum(row["requests"] for row in proxy.get("/v1/servers")["servers"]) >= before > 50, "the totals have fallen")
    check([task.stop() for task in tasks[2:]] == [0] * 3, "the exit codes")
    proxy.command("renew", "--backend", "shop", timeout=60)
    proxy.command("maint", "shop-0")
    check(not views.disagreement({}), f"{views.disagreement({})}")
    shop = next(one for one in proxy.get("/v1/services")["services"] if one["backend"] == "shop")
    check(shop["since_ms"] > 1000 * (time.monotonic() - began - 2), f"the service has not always been serving: {shop}")

    proxy.command("maint", "shop-1", "--yes")
    proxy.command("maint", "--backend", "new", "--yes")
    wait_until(lambda: proxy.client.who("shop.test") == proxy.client.who("new.test") == 503, 30, "the maintenance")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(proxy.client.connect("shop.test"))) for _ in range(4)]
        for client in clients:
            client.request("GET", "/", headers={"Host": "shop.test"})
        check([client.getresponse().status for client in clients] == [503] * 4, "the drained service is served")
    views.wait_for(shop="maintenance: an operator has taken all its tasks out", new="maintenance: an operator has put")
    check(all(one["intended"] for one in doctor.of(proxy)), f"doctor finds {doctor.of(proxy)}")
    proxy.command("ready", "shop-1")
    proxy.command("ready", "--backend", "new")
    views.wait_for()


@test(seconds=200)
def test_a_sidecar_says_that_one_of_two_services_has_lost_all_its_tasks(scene):
    haproxy = scene.haproxy(pools=(POOL, "shop"), hold=False)
    sidecar = scene.sidecar(haproxy, more={**with_http(free_port()), "haproxy": {"state_file": scene.path("state")}})
    web = scene.task(sidecar, "web")
    shop = scene.task(sidecar, "shop-1", more={"task": {"backend": "shop"}})
    haproxy.wait_in_rotation("web")
    haproxy.wait_in_rotation("shop-1", pool="shop")
    views = Views(scene, sidecar)
    check(shop.stop() == 0, "the task's exit code")
    haproxy.wait_deleted("shop-1", 60, pool="shop")
    for _ in range(20):
        with socket.create_connection(("127.0.0.1", haproxy.http_port)) as client:
            client.sendall(b"GET / HTTP/1.1\r\nHost: shop\r\n\r\n")
            check(b" 503 " in client.recv(100), "the service is served")
    views.wait_for(shop="down: it has no task; 20 requests have failed")
    run(web, "servers", says=["shop     down"])
    shop.start()
    views.wait_for()

    haproxy.program.signal(signal.SIGSTOP)
    wait_until(lambda: views.metrics() == {POOL: "degraded", "shop": "degraded"}, 60, "a frozen HAProxy to show")
    haproxy.program.signal(signal.SIGCONT)
    views.wait_for()

    sidecar.kill()
    wait_until(lambda: views.browser.look("document.title").startswith("No answer"), 30, "the page to say so")
    views.browser.screen(390, 400, "light")
    check(views.browser.look("scrollTo(0, 500); document.getElementById('alarm').getBoundingClientRect().top") == 0,
          "the warning has scrolled out of view")
    sidecar.start()
    events = "document.getElementById('events').textContent"
    wait_until(lambda: views.browser.look("document.title") == "proxy – shoal", 30, "the page to recover")
    check(views.browser.look(events).count("sidecar started") == 1 and "task departs" not in views.browser.look(events),
          f"the page does not show the new sidecar's events alone: {views.browser.look(events)}")


@test(seconds=120)
def test_a_verdict_needs_neither_gossip_nor_the_http_port(scene):
    store = etcd.Cluster(scene)
    haproxy = scene.haproxy(hold=False)
    sidecar = scene.sidecar(haproxy, more=store.settings())
    command = [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), "web", scene.path("web.mode")]
    scene.task([], "web", more=merged(store.settings(), {"worker": {"command": command}}))
    wait_until(lambda: etcd.served_ports(haproxy), 30, "a server in rotation")
    set_mode(scene, "web", 100)

    def outside():
        check(http_get(haproxy.http_port, "/")[0] == 500, "the worker does not fail")
        code, out, errors = said("servers", "-o", "json", "--etcd-endpoints", store.endpoints[0])
        check(code == 0, errors)
        return ill(json.loads(out).get("services", [])).get(POOL, "").startswith("down: its last")
    wait_until(outside, 40, "the verdict", every=0.5)
    doctor.wait_for(sidecar, "it is down")


@test(seconds=120)
def test_servers_with_join_adds_up_two_haproxies_and_says_where_a_service_fails(scene):
    cluster = FailingBackend(scene, more={"haproxy": {"eject": False}}, names=("t1",))
    other = scene.haproxy(name="other")
    scene.sidecar(other, "other", more={"haproxy": {"eject": False}, "gossip": {"join": [cluster.sidecar.gossip]}})
    other.wait_in_rotation("t1")
    for failing, well in ((other, cluster.haproxy), (cluster.haproxy, other)):
        def has_half_failed():
            code, out, errors = said("servers", "-o", "json", "--join", cluster.sidecar.gossip)
            check(code == 0, errors)
            (row,), verdicts = json.loads(out)["servers"], ill(json.loads(out).get("services", []))
            share = row["traffic"]["errors"] / max(row["traffic"]["requests"], 1)
            return row["proxies_in_rotation"] == 2 and 0.3 < share < 0.7 and verdicts.get(POOL, "").startswith(place)
        place = f"degraded: at {'other' if failing is other else 'proxy'} it is down"
        with Traffic(failing.http_port, 10, ["/broken"]), Traffic(well.http_port, 10):
            wait_until(has_half_failed, 50, f"both HAProxies' counts, and `{place}`", every=0.5)


@test(seconds=120)
def test_a_haproxy_that_stops_gracefully_is_no_fault(scene):
    staying = Supervised(scene, name="staying")
    leaving = Supervised(scene, name="leaving", haproxy=HAProxy(scene, "second"),
                         more={"gossip": {"join": [staying.shoal.gossip]}})
    task = scene.task(staying.shoal, "web")
    task.command("wait", "--serving", "1")
    leaving.haproxy.wait_in_rotation("web")

    def faults():
        found = doctor.doctor("--join", staying.shoal.gossip) + doctor.of(task) + doctor.of(staying.shoal)
        return [one for one in found if one["severity"] != "info"]
    check(not faults(), f"before the stop: {faults()}")
    with socket.create_connection(("127.0.0.1", leaving.haproxy.http_port)) as client:
        client.sendall(b"GET /slow?ms=6000 HTTP/1.1\r\nHost: test\r\n\r\n")
        wait_until(lambda: leaving.haproxy.sessions(POOL), 20, "the request to arrive")
        leaving.shoal.signal(signal.SIGTERM)
        until, found = time.monotonic() + 15, []
        while time.monotonic() < until:
            found += [one for one in faults() if one not in found]
    check(not found and not leaving.shoal.running(), f"doctor has reported {found}")


@test()
def test_a_refused_reload_is_no_fault_once_the_file_is_as_before(scene):
    haproxy = scene.haproxy()
    task = scene.task(scene.sidecar(haproxy), "web")
    haproxy.wait_in_rotation("web")
    rewrite(task, {"task": {"listen": f"127.0.0.1:{free_port()}"}})
    reload_unit(task, 1, ["task.listen"])
    doctor.wait_for(task, "the last reload was refused")
    rewrite(task)
    check(not doctor.of(task), f"doctor finds {doctor.of(task)}")
