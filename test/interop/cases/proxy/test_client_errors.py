"""Tests that the metrics, CloudWatch and the JSON of the status page count the errors that clients get."""
import concurrent.futures
import re

from rig import HAProxy, check, free_port, hold_true, merged, test, wait_until
from rig.cli.http_port import http, sample, with_http
from rig.cloudwatch import EACH_SECOND, Published
from rig.proxy.proxy import Proxy, serving_task
from rig.workers import task_of


def send(proxy, url, count, status):
    with concurrent.futures.ThreadPoolExecutor(count) as threads:
        statuses = [answer.status for answer in threads.map(proxy.client.get, [url] * count)]
    check(statuses == [status] * count, f"{url} has answered {statuses}")


def counted(proxy):
    """Returns (requests, failures) for each backend that has had a request."""
    text = proxy.metrics()
    requests = re.findall(r'(?m)^shoal_requests_total{.*backend="(.*)"} ([1-9]\d*)', text)
    return {name: (int(count), sample(text, "shoal_requests_failed_total", backend=name)) for name, count in requests}


def failing_site(scene, more=None):
    """Starts a proxy, and sends it requests that get a 5xx status for various reasons. Returns the proxy, its metrics
    for CloudWatch, and the (requests, failures) that each backend should have."""
    proxy = Proxy(scene, more=merged({"proxy.auth": {"sso": f"forward http://127.0.0.1:{free_port()}/check"}}, more))
    published = Published(proxy)
    shop = serving_task(scene, proxy, "shop-1", "shop.test", backend="shop")
    serving_task(scene, proxy, "blog-1", "blog.test", "closed.test", "secret.test", backend="blog", route_option=[
        "closed.test respond=503 Closed", "secret.test respond=200 Hello", "secret.test auth=sso"])
    send(proxy, "shop.test", 3, 200)
    serving_task(scene, proxy, "staff-1", "staff.test", backend="staff", route_option=["auth=sso"])  # This reloads.
    send(proxy, "blog.test", 2, 200)
    send(proxy, "closed.test", 4, 503)
    proxy.command("maint", "--backend", "shop", "--yes")
    send(proxy, "shop.test", 5, 503)
    check(shop.stop() == 0, "the task's exit code")
    proxy.command("ready", "--backend", "shop")
    wait_until(lambda: not proxy.server_row(shop), 60, "the proxy to forget the server", every=0.2)
    send(proxy, "shop.test", 6, 503)
    send(proxy, "staff.test", 7, 503)
    send(proxy, "secret.test", 1, 503)
    return proxy, published, {"shop": (9, 6), "blog": (2, 0), "staff": (7, 7), "shoal_closed": (1, 1)}


@test(seconds=180)
def test_metrics_count_the_proxys_own_errors_but_not_maintenance_or_respond(scene):
    proxy, _, wanted = failing_site(scene)
    wait_until(lambda: counted(proxy) == wanted, 20, f"{wanted}, after {counted(proxy)}", every=0.3)
    serving_task(scene, proxy, "wiki-1", "wiki.test", backend="wiki")
    send(proxy, "staff.test", 2, 503)
    wanted["staff"] = (9, 9)
    wait_until(lambda: counted(proxy) == wanted, 20, "the counts to go on after a reload", every=0.3)
    hold_true(lambda: counted(proxy) == wanted, 2, "each request counts once", every=0.3)
    text = proxy.metrics()
    check(sample(text, "shoal_backend_errors_total", backend="shop") == 0, "the errors of servers have changed")
    check(sample(text, "shoal_servers", backend="shop", state="serving") == 0, "the empty backend")
    rows = proxy.get("/v1/traffic")["backends"]
    check({row["backend"]: sum(row["past_failures"]) for row in rows}
          == {name: failures for name, (_, failures) in wanted.items()}, f"/v1/traffic has {rows}")


@test(seconds=180)
def test_cloudwatch_counts_the_proxys_own_errors_but_not_maintenance_or_respond(scene):
    proxy, published, wanted = failing_site(scene, EACH_SECOND)
    # The map is ahead of the configuration in the same way while a reload for a new backend keeps failing.
    proxy.tell(f"add map {proxy.dir}/routes.map late.test/ late")
    send(proxy, "late.test", 2, 503)
    wanted["late"] = (2, 2)
    published.catch_up("blog")
    names = {line["Backend"] for line in published.lines(None) if line["RequestCount"]}
    found = {name: (published.sum("RequestCount", name), published.sum("ErrorCount", name)) for name in names}
    check(found == wanted, f"CloudWatch has {found}")
    published.check_sums("staff", RequestCountPerTask=0)


@test(seconds=180)
def test_no_counter_runs_backwards_when_more_than_64_backends_come_and_go(scene):
    names = [f"b{number:02}" for number in range(70)]
    haproxy, port = HAProxy(scene, pools=("shoal", *names)).start(), free_port()
    sidecar = scene.sidecar(haproxy, more=with_http(port))
    last = {}

    def attempts():
        """Returns the attempts by label, and checks that none of the counters has fallen."""
        text = http(port, "/metrics")[2]
        for series, value in re.findall(r"(?m)^(shoal_\w+_total{.*backend=.*}) (\d+)", text):
            check(int(value) >= last.get(series, 0), f"{series} has fallen from {last.get(series)} to {value}")
            last[series] = int(value)
        return {name: int(count) for name, count in re.findall(r'shoal_backend_requests_total.*="(.*)"} (\d+)', text)}

    def serve(name, backends):
        service = {"name": "http", "backend": backends, "listen": "127.0.0.1:0"}
        task = task_of(scene, sidecar, name, [service], worker=())
        check(task.running(), task.log.tail())
        wait_until(lambda: all(haproxy.in_rotation(name, pool) for pool in backends), 60, f"{name} in rotation")
        before = sum(attempts().values())
        for backend in backends:
            check(http(haproxy.http_port, "/", host=backend)[0] == 200, f"{backend} does not serve")
        wait_until(lambda: sum(attempts().values()) == before + len(backends), 30, "the requests", every=0.3)
        return task
    groups = [names[:2], *(names[first:first + 7] for first in range(2, 70, 7))]
    tasks = [serve(f"t{number}", group) for number, group in enumerate(groups)]
    first = attempts()
    check(len(first) == 65 and first["other"] == 6, f"the labels are {first}")
    for number in (0, -1):
        tasks[number].stop()
        wait_until(lambda n=number: attempts() and not any(haproxy.servers(pool) for pool in groups[n]), 60,
                   "the servers' deletion", every=0.3)
        hold_true(lambda: attempts() == first, 2, "the series stay as they are", every=0.3)
    serve("again", groups[-1])
    check(attempts()["other"] == first["other"] + len(groups[-1]), f"the labels are {attempts()}")
