"""Tests the CloudWatch metrics by comparing them with the requests that each test sends."""
import concurrent.futures
import contextlib
import http.client
import os
import signal
import socket
import subprocess
import time

from rig import POOL, SHOAL, HAProxy, check, die_with_parent, etcd, http_get, merged, test, wait_until
from rig.clients import HeldRequest, Load
from rig.cloudwatch import EACH_SECOND, Published, parsed
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy
from rig.haproxy.written_file import Reloading
from rig.proxy.proxy import Proxy, serving_task
from rig.workers import write_status


def send(port, count, path="/", host=POOL, status=200):
    """Sends `count` requests, and reuses the connection for as long as HAProxy keeps it open."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as client:
        for _ in range(count):
            client.request("GET", path, headers={"Host": host})
            response = client.getresponse()
            response.read()
            check(response.status == status, f"{host}{path} has answered {response.status}")


def wait_tasks(shoal, count, backend=POOL):
    """Waits until the published TaskCount equals `count`. Returns a reader for the metrics published after that."""
    published = Published(shoal)
    wait_until(lambda: [line["TaskCount"] for line in published.lines(backend)[-2:]] == [count] * 2, 30,
               f"TaskCount {count} for {backend}", every=0.1)
    return Published(shoal)


@test(seconds=120)
def test_cloudwatch_gets_requests_errors_and_times_of_the_tasks_that_serve(scene):
    haproxy = scene.haproxy(pools=(POOL, "empty"), tcp_pools=("db",), bare=True,
                            extra_backends="\nbackend static\n    server one 127.0.0.1:1\n")
    sidecar = scene.sidecar(haproxy, more={**EACH_SECOND, "log": {"level": "error", "format": "text"},
                                           "haproxy": {"shares": [f"{POOL} version=next 0%"]}})
    everything = Published(sidecar)
    status = ["--status-file", write_status(scene, 500)]
    tasks = [scene.task(sidecar, name, status) for name in ("a", "b")]
    standby = scene.task(sidecar, "standby", more={"node": {"tags": {"version": "next"}}})
    scene.task(sidecar, "db", more={"task": {"backend": "db"}})
    haproxy.wait_in_rotation("db", pool="db")
    wait_until(lambda: haproxy.server_of("standby"), 30, "the server on standby")

    published = wait_tasks(sidecar, 2)
    send(haproxy.http_port, 10, "/slow?ms=100")
    idle = published.catch_up()
    times = [line["ResponseTime"] for line in published.lines() if "ResponseTime" in line]
    check(times and all(80 <= ms < 5000 for ms in times), f"responses after 100 ms are published as {times}")
    check(idle["RequestCountPerTask"] == idle["RequestCount"] == 0 and "ResponseTime" not in idle, f"idle: {idle}")
    send(haproxy.http_port, 6, "/status", status=500)
    send(haproxy.http_port, 7, host="empty", status=503)
    for _ in range(5):
        http_get(haproxy.tcp_ports["db"])
    published.catch_up()
    published.check_sums(RequestCount=16, RequestCountPerTask=8, ErrorCount=6)
    published.check_sums("empty", RequestCount=7, RequestCountPerTask=7, ErrorCount=7, TaskCount=0)
    check(not any("ResponseTime" in line for line in published.lines("empty")), "a 503 of HAProxy's has a time")
    published.check_sums("db", RequestCount=5, RequestCountPerTask=5, ErrorCount=0)

    # Stop the task that has 0% of the traffic. Otherwise the sidecar would put it into rotation as a fallback when
    # another task stops below, and TaskCount would not fall to 1.
    standby.stop()
    held = HeldRequest(scene, haproxy.http_port)
    leaving = next(task for task in tasks if task.name == held.worker)
    leaving.signal(signal.SIGTERM)
    published = wait_tasks(sidecar, 1)
    send(haproxy.http_port, 9)
    check(held.release() == 200 and leaving.wait(30) == 0, "the drain has failed")
    sidecar.signal(signal.SIGSTOP)
    time.sleep(2.5)
    sidecar.signal(signal.SIGCONT)
    published.catch_up()
    published.check_sums(RequestCount=9, RequestCountPerTask=9)
    everything.check_sums(RequestCount=26)
    everything.check_one_line_each_second()
    check({line["Backend"] for line in everything.lines(None)} == {POOL, "empty", "db"}, "other backends have lines")


@test(seconds=150)
def test_cloudwatch_counts_each_request_once_across_reloads_and_restarts(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[0]).start()
    sidecar = scene.sidecar(haproxy, more=EACH_SECOND)
    published = wait_tasks(sidecar, 0)
    with concurrent.futures.ThreadPoolExecutor() as threads:
        waiting = threads.submit(send, haproxy.http_port, 1)
        wait_until(lambda: haproxy.sessions() == 1, 10, "a request in the hold")
        haproxy.reload()
        wait_until(lambda: haproxy.sessions() == 1, 10, "its hand-over to the new process")
        scene.task(sidecar, "a")
        waiting.result()
    published.catch_up()
    published.check_sums(RequestCount=1, ErrorCount=0)

    load = Load(haproxy.http_port, seconds=100, clients=4)
    for _ in range(3):
        haproxy.wait_requests(50)
        haproxy.reload()
    result = load.result()
    check(not result["failed"] and not result["cut"], f"the load has failed: {result}")
    total = 1 + result["ok"]
    published.catch_up()
    published.check_sums(RequestCount=total, RequestCountPerTask=total, ErrorCount=0)
    published.check_one_line_each_second()

    sidecar.kill()
    sidecar.start()
    published.catch_up()
    published.check_sums(RequestCount=total)
    haproxy.program.stop(20)
    haproxy.start()
    send(haproxy.http_port, 5)
    published.catch_up()
    haproxy.tell("clear counters all")
    published.catch_up()
    send(haproxy.http_port, 3)
    sidecar.signal(signal.SIGQUIT)
    check(sidecar.wait(20) == 0, "the sidecar has failed")
    published.check_sums(RequestCount=total + 8)


@test(seconds=90)
def test_cloudwatch_gets_the_last_requests_of_a_proxy_that_stops(scene):
    proxy = Proxy(scene, more=merged(EACH_SECOND, {"metrics": {"cloudwatch_interval": "60s"}}))
    published = Published(proxy)
    serving_task(scene, proxy, "shop-1", "shop.test", backend="shop")
    send(proxy.http_port, 20, host="shop.test")
    serving_task(scene, proxy, "admin-1", "admin.test", backend="admin")  # Adding a backend reloads HAProxy.
    send(proxy.http_port, 3, host="other.test", status=404)
    send(proxy.http_port, 10, host="admin.test")
    # This idle connection keeps HAProxy from exiting by itself, so shoal has to terminate it.
    with socket.create_connection(("127.0.0.1", proxy.http_port)):
        check(proxy.stop() == 0, "the proxy has failed")
    published.check_sums("shop", RequestCount=20, RequestCountPerTask=20)
    published.check_sums("admin", RequestCount=10, RequestCountPerTask=10)
    lines = [(line["Backend"], line["Timestamp"]) for line in published.lines(None)]
    check(len(set(lines)) == len(lines) and all(stamp % 60000 == 0 for _, stamp in lines), f"lines: {lines}")
    check(not any(backend.startswith("shoal_") for backend, _ in lines), f"the proxy's own backends: {lines}")


@test(seconds=120)
def test_cloudwatch_sums_the_haproxies_of_a_sidecar_with_etcd_slots_or_a_written_file(scene):
    of_etcd = etcd.Cluster(scene).settings()
    first, second = scene.haproxy(name="first", slots=4), scene.haproxy(name="second", slots=4)
    both = scene.sidecar(first, "both", more=merged(merged(EACH_SECOND, of_etcd), {
        "haproxy": {"socket": [first.socket, second.socket], "method": "slots"}}))
    written = Reloading(scene, name="written")
    written.start()
    writer = written.sidecar(**merged(EACH_SECOND, of_etcd))
    for name in ("a", "b"):
        scene.task([], name, more=of_etcd)
    for haproxy in (first, second, written.haproxy):
        wait_until(lambda h=haproxy: sum(row.in_rotation for row in h.servers() or []) == 2, 30, "two servers")
    of_both, of_writer = wait_tasks(both, 2), wait_tasks(writer, 2)
    for haproxy, count in ((first, 10), (second, 20), (written.haproxy, 8)):
        send(haproxy.http_port, count)
    check(of_both.catch_up()["TaskCount"] == of_writer.catch_up()["TaskCount"] == 2, "tasks were counted twice")
    of_both.check_sums(RequestCount=30, RequestCountPerTask=15)
    of_writer.check_sums(RequestCount=8, RequestCountPerTask=4)
    second.kill()
    send(first.http_port, 4)
    of_both.catch_up()
    of_both.check_sums(RequestCount=34, RequestCountPerTask=17)
    of_both.check_one_line_each_second()


@test(seconds=90)
def test_cloudwatch_lines_of_a_thousand_backends_wait_for_a_slow_reader_and_the_sidecar_does_not(scene):
    names = {f"service-{number}" for number in range(1000)}
    backends = "".join(f"\nbackend {name}\n    server-template shoal- 1 127.0.0.1:1 disabled\n" for name in names)
    haproxy = HAProxy(scene, extra_backends=backends).start()
    sidecar = scene.sidecar(haproxy, more=merged(EACH_SECOND, {"log": {"level": "error"}}), start=False)
    with subprocess.Popen([SHOAL, "-c", sidecar.config], stderr=subprocess.PIPE, cwd=scene.dir,
                          preexec_fn=die_with_parent) as process:
        try:
            wait_until(lambda: os.path.exists(sidecar.control_socket), 20, "the sidecar's control socket")
            process.stderr.peek(1)
            scene.task(sidecar, "a")
            wait_until(lambda: haproxy.in_rotation("a"), 30, "a new server while nobody reads stderr")
            lines = [parsed(process.stderr.readline().decode()[:-1]) for _ in range(2002)]
        finally:
            process.kill()
    for interval in (lines[:1001], lines[1001:]):
        check({line["Backend"] for line in interval} == names | {POOL}, "not every backend has one line")
        check(len({line["Timestamp"] for line in interval}) == 1, "the lines of two intervals are mixed")
