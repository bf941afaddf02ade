"""Tests what operators can inspect: `shoal servers`, `events` and `explain`, the HTTP endpoints, and the metrics."""
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import time
import urllib.parse

from rig import POOL, ROOT, SHOAL, Say, check, etcd, free_port, hold_true, merged, private_kib, test, wait_until
from rig.cli.commands import asking, with_warning
from rig.cli.http_port import http, sample, with_http
from rig.clients import Load
from rig.proxy.authorities import Pebble
from rig.proxy.proxy import Proxy, routed_task, serving_task
from rig.trust.cluster import TokenProxy, serving


@test(seconds=90)
def test_servers_events_and_explain_tell_a_tasks_whole_way(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    a, b = scene.task(proxy, "a"), scene.task(proxy, "b")
    haproxy.wait_in_rotation("a", "b")
    load = Load(haproxy.http_port, seconds=30, clients=2).result(more_than=500)
    rows = {row["node"]: row for row in json.loads(proxy.command("servers", "-o", "json"))["servers"]}
    check(set(rows) == {"a", "b"}, f"servers: {rows}")
    for row in rows.values():
        check((row["state"], row["pool"], row["proxies_in_rotation"]) == ("serving", POOL, 1), f"row: {row}")
    check(sum(row["requests"] for row in rows.values()) >= load["ok"], f"{load['ok']} requests, and rows {rows}")
    text = proxy.command("servers", "a")
    line = rf"^a +{POOL} +\S+ +100 +serving +\d+ +\d+ +[\d.]+ +0% +0% +\d+ms$"
    check(re.search(line, text, re.M) and "\nb " not in text, f"text: {text}")
    # The command also works when sent to a `shoal task` process, which fetches the server list from a sidecar.
    check({row["node"]: row["state"] for row in json.loads(a.command("servers", "-o", "json"))["servers"]} ==
          {"a": "serving", "b": "serving"}, "the same from a task")

    a.command("maint", "a")
    haproxy.wait_out_of_rotation("a")
    wait_until(lambda: " out " in proxy.command("servers", "a"), 5, "the row says that it is out")
    check("an operator took it out" in proxy.command("explain", "a"), "explain does not say why")
    a.command("ready", "a")
    haproxy.wait_in_rotation("a")
    b.kill()
    haproxy.wait_out_of_rotation("b", timeout=30)
    haproxy.wait_deleted("b", timeout=60)
    story = proxy.command("explain", "b")
    order = ["member joined", "task announced", "server added", "server in rotation", "server out of rotation",
             "member failed", "server deleted"]
    places = [story.find(words) for words in order]
    check(-1 not in places and places == sorted(places), f"explain b: {places}\n{story}")
    why = 'reason="its task exited unexpectedly"'
    check("said_by=" in story and why in story, f"explain b has no causes:\n{story}")
    check("node=a" not in story, f"explain b tells of a:\n{story}")
    events = [json.loads(line) for line in proxy.command("events", "-o", "json").splitlines()]
    logged = [json.loads(line) for line in proxy.log.text().splitlines() if line.startswith("{")]
    logged = [line for line in logged if line["level"] != "debug"]
    check(events == logged[:len(events)], "an event is not the log's line")
    code, error = with_warning(proxy, "explain", "nobody")
    check(code == 1 and "shoal servers" in error, f"explain nobody: {code} {error}")


@test(seconds=90)
def test_any_member_shows_all_servers_and_without_a_sidecar_its_own(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    names = [f"task-{i:02}-for-an-answer-in-several-pieces" for i in range(16)]
    tasks = [scene.task(proxy, name) for name in names]
    haproxy.wait_in_rotation(*names, timeout=40)

    def rows():
        return json.loads(tasks[0].command("servers", "-o", "json"))["servers"]
    # The sidecar caches its server list for a while, so the list may lag behind HAProxy.
    wanted = [(name, "serving", True) for name in names]
    wait_until(lambda: [(row["node"], row["state"], "requests" in row) for row in rows()] == wanted, 10,
               f"every task in its place, serving and counted: {rows()}", every=0.2)
    proxy.kill()
    check([(row["node"], row["told_by"]) for row in rows()] == [(names[0], "proxy")], f"alone: {rows()}")


@test(seconds=60)
def test_a_drain_warns_before_it_takes_the_last_server(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    scene.task(proxy, "a")
    scene.task(proxy, "b")
    haproxy.wait_in_rotation("a", "b")
    # The warning depends on the server states that the sidecar has read back from HAProxy.
    wait_until(lambda: proxy.command("servers").count(" serving ") == 2, 5, "both rows say that they serve")
    code, error = with_warning(proxy, "maint", "a")
    check((code, error) == (0, ""), f"one of two: {code} {error}")
    haproxy.wait_out_of_rotation("a")
    wait_until(lambda: " out " in proxy.command("servers", "a"), 5, "the row says that it is out")
    code, error = with_warning(proxy, "drain", "b")
    check(code == 0 and "last server" in error and "shoal ready b" in error, f"the last one: {code} {error}")


@test(seconds=60)
def test_events_are_followed_as_they_come(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    proxy.log.wait_for("HAProxy connected", 10)
    follower = scene.run("follower", asking(proxy, "events", "-f"))
    follower.log.wait_for("HAProxy connected", 10)
    scene.task(proxy, "late")
    haproxy.wait_in_rotation("late")
    follower.log.wait_for("server in rotation node=late", 10)
    lines = follower.log.text().splitlines()
    check(len(lines) == len(set(lines)), f"an event came twice: {lines}")
    proxy.kill()
    check(follower.wait(10) != 0, "it goes on without a shoal")


@test(seconds=90)
def test_http_tells_what_the_control_socket_does_and_changes_nothing(scene):
    port, task_port = free_port(), free_port()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=with_http(port))
    task = scene.task(proxy, "t", more=with_http(task_port))
    haproxy.wait_in_rotation("t")
    task.log.wait_for(Say.ACCEPTED, 15)
    for path in ("/livez", "/readyz", "/v1/health", "/v1/ready", "/v1/status", "/v1/members", "/v1/servers",
                 "/v1/events", "/v1/events?from=3", "/metrics", "/"):
        for where in (port, task_port):
            status, headers, body = http(where, path)
            check(status == 200 and body, f"{path} at {where}: {status} {body[:200]}")
            check(headers["Cache-Control"] == "no-store", f"{path}: {headers}")
    check(json.loads(http(port, "/v1/servers")[2])["servers"][0]["node"] == "t", "servers")
    for path in ("/v1/keys", "/v1/steer", "/v1/keys/install", "/v1/nothing", "/v1/status?x=1"):
        check(http(port, path)[0] == 404, f"{path} is there")
    check(http(port, "/v1/events?from=x")[0] == 400, "a number that is none")
    # An unknown Host header must be refused, or a web page could reach this port through DNS rebinding.
    check(http(port, "/v1/status", host="evil.example")[0] == 403, "another name is served")
    check(http(port, "/v1/status", host=f"localhost:{port}")[0] == 200, "localhost is not")
    task.signal(signal.SIGSTOP)
    try:
        check(http(port, "/readyz")[0] == 200, "a sidecar is ready without its task")
    finally:
        task.signal(signal.SIGCONT)
    haproxy.kill()
    wait_until(lambda: http(port, "/readyz")[0] == 503, 10, "not ready without HAProxy")
    check(http(port, "/livez")[0] == 200, "and alive all the same")


@test(seconds=120, alone=True)
def test_a_hundred_slow_clients_delay_nobody(scene):
    port = free_port()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=with_http(port))
    scene.task(proxy, "a")
    haproxy.wait_in_rotation("a")
    before = private_kib(proxy.pid)
    slow = []
    try:
        for i in range(100):
            client = socket.create_connection(("127.0.0.1", port), timeout=5)
            client.sendall(b"GET /v1/status HTTP/1.1\r\nHost: localhost\r\nX: " if i % 2 else b"G")
            slow.append(client)
        began = time.monotonic()
        check(http(port, "/metrics")[0] == 200, "nobody else is served")
        served_in = time.monotonic() - began
        began = time.monotonic()
        scene.task(proxy, "b")
        haproxy.wait_in_rotation("b")
        scene.say(f"100 slow clients: /metrics in {served_in * 1000:.0f} ms, a new task in rotation in "
                  f"{(time.monotonic() - began) * 1000:.0f} ms, {private_kib(proxy.pid) - before} KiB more")
        hold_true(lambda: haproxy.in_rotation("a") and haproxy.in_rotation("b"), 3, "both tasks serve")
        check(proxy.log.count("member failed") == 0, "gossip suffered")
        # shoal disconnects clients that do not finish their request in time.
        wait_until(lambda: all(is_closed(client) for client in slow), 15, "the slow ones are gone")
    finally:
        for client in slow:
            client.close()


@test(seconds=60, alone=True)
def test_http_costs_a_task_nothing_while_it_is_off(scene):
    port = free_port()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    off, on = scene.task(proxy, "off"), scene.task(proxy, "on", more=with_http(port))
    haproxy.wait_in_rotation("off", "on")
    for _ in range(20):
        check(http(port, "/metrics")[0] == 200 and http(port, "/v1/status")[0] == 200, "it does not answer")
    scene.say(f"private memory: {private_kib(off.pid)} KiB, {private_kib(on.pid)} KiB with HTTP after 40 answers")
    listening = subprocess.run(["ss", "-Hltnp"], capture_output=True, text=True, check=True, timeout=10).stdout
    ports = [line for line in listening.splitlines() if f"pid={off.pid}," in line]
    check(len(ports) == 2, f"more than gossip and the service listen: {ports}")
    check(private_kib(on.pid) - private_kib(off.pid) < 256, "HTTP costs more than 256 KiB")


def is_closed(client):
    client.settimeout(0.01)
    try:
        return client.recv(100) == b""
    except socket.timeout:
        return False
    except OSError:
        return True


@test(seconds=90)
def test_metrics_tell_what_has_happened(scene):
    port, task_port = free_port(), free_port()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=with_http(port))
    a = scene.task(proxy, "a", more=with_http(task_port))
    b = scene.task(proxy, "b")
    haproxy.wait_in_rotation("a", "b")
    for task in (a, b):  # The sidecar counts a registration only after it has read the server back from HAProxy.
        task.log.wait_for(Say.ACCEPTED, 15)
    check(b.stop() == 0, "b")
    haproxy.wait_out_of_rotation("b")

    def text():
        return http(port, "/metrics")[2]
    wait_until(lambda: sample(text(), "shoal_drain_seconds_count") == 1, 10, "the drain is counted")
    told = text()
    check(sample(told, "shoal_servers", backend=POOL, state="serving") == 1, "servers")
    check(sample(told, "shoal_register_seconds_count") == 2, "registrations")
    check(sample(told, "shoal_members", role="task", status="alive") == 1, "members")
    check(sample(told, "shoal_haproxy_connected") == 1, "connected")
    check(sample(told, "shoal_haproxy_command_seconds_count") > 10, "commands")
    check(sample(told, "shoal_gossip_bytes_total", proto="udp", dir="in") > 0, "bytes")
    check(abs(sample(told, "shoal_last_reconcile_timestamp_seconds") - time.time()) < 30, "the last comparison")
    of_task = http(task_port, "/metrics")[2]
    check(sample(of_task, "shoal_worker_up") == 1, "the worker")
    check(sample(of_task, "shoal_task_state", state="ready") == 1, "the task's state")
    check(sample(of_task, "shoal_task_proxies_in_rotation") == 1, "the task's HAProxies")


PROMETHEUS = os.path.join(ROOT, "packaging", "prometheus")


def metrics_in(text):
    """Returns the names of the metric families that the text mentions."""
    names = set(re.findall(r"\b(?:shoal|process)_[a-z_]+", text))
    return {re.sub(r"_(bucket|sum|count)$", "", name) for name in names}


@test(seconds=60)
def test_the_alerts_about_shares_routes_and_certificates_fire_with_a_cause_and_not_without(_scene):
    found = subprocess.run(["promtool", "test", "rules", os.path.join(os.path.dirname(__file__), "alerts_test.yaml")],
                           capture_output=True,
                           text=True, timeout=40, check=False)
    check(found.returncode == 0, f"promtool test rules: {found.stdout}{found.stderr}")


@test(seconds=120)
def test_a_real_prometheus_scrapes_a_cluster_and_finds_its_alerts(scene):
    pebble = Pebble(scene)
    https = Proxy(scene, "https", https=True, more=merged(pebble.settings(), {"proxy": {"roots_file": pebble.ca_file}}))
    serving_task(scene, https, "routed", "app.example.com")
    port, task_port, etcd_port, web = free_port(), free_port(), free_port(), free_port()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=with_http(port))
    scene.task(proxy, "a", more=with_http(task_port))
    haproxy.wait_in_rotation("a")
    cluster = etcd.Cluster(scene)
    scene.task((), "b", more=merged(cluster.settings(ttl="5s"), with_http(etcd_port))).log.wait_for("registered in", 20)
    wait_until(lambda: 'host="app.example.com"' in https.metrics(), 30, "a certificate", every=0.2)
    strict = TokenProxy(scene, "strict")
    serving(scene, strict, "holder", strict.token("--route shop.example.com --expires 90d"))
    told = [http(where, "/metrics")[2] for where in (port, task_port, https.metrics_port, strict.metrics_port)]
    for text in told:
        found = subprocess.run(["promtool", "check", "metrics"], input=text, capture_output=True, text=True, timeout=20,
                               check=False)
        check(found.returncode == 0, f"promtool check metrics: {found.stdout}{found.stderr}")
    families = set(re.findall(r"^# TYPE (\S+)", "\n".join(told), re.M))
    for name in ("alerts.yaml", "dashboard.json"):
        with open(os.path.join(PROMETHEUS, name), encoding="utf-8") as f:
            text = f.read()
        unknown = metrics_in(text) - families
        check(not unknown, f"{name} asks for {unknown}")
    with open(os.path.join(PROMETHEUS, "..", "..", "docs", "reference", "metrics.md"), encoding="utf-8") as f:
        documented = set(re.findall(r"^\| `((?:shoal|process)_[a-z_]+)", f.read(), re.M))
    check(documented == families, f"docs/reference/metrics.md: {documented ^ families}")

    shutil.copy(os.path.join(PROMETHEUS, "alerts.yaml"), scene.dir)
    with open(os.path.join(PROMETHEUS, "scrape.yaml"), encoding="utf-8") as f:
        targets = ", ".join(f'"127.0.0.1:{where}"' for where in (port, task_port, etcd_port, https.metrics_port))
        settings = f.read().replace('"haproxy.internal:7980"', targets)
    with open(scene.path("prometheus.yml"), "w", encoding="utf-8") as f:
        f.write("global: {scrape_interval: 1s, evaluation_interval: 1s}\n" + settings)
    found = subprocess.run(["promtool", "check", "config", scene.path("prometheus.yml")], capture_output=True,
                           text=True, timeout=20, check=False)
    check(found.returncode == 0, f"promtool check config: {found.stdout}{found.stderr}")
    scene.run("prometheus", ["prometheus", f"--config.file={scene.path('prometheus.yml')}",
                             f"--storage.tsdb.path={scene.path('tsdb')}", f"--web.listen-address=127.0.0.1:{web}"])

    def ask(expression):
        """Runs a PromQL query, and returns (labels, value) for each resulting series."""
        try:
            body = http(web, "/api/v1/query?query=" + urllib.parse.quote(expression))[2]
            return [(r["metric"], float(r["value"][1])) for r in json.loads(body)["data"]["result"]]
        except (OSError, ValueError, KeyError):
            return []  # Prometheus is still starting.
    wait_until(lambda: len(ask("up == 1")) == 4, 30, "all are scraped", every=0.2)
    wait_until(lambda: len(ask('shoal_servers{state="serving"} == 1')) == 2, 10, "the servers", every=0.2)
    hold_true(lambda: ask("ALERTS") == [], 3, "no alert without a cause", every=0.2)
    haproxy.kill()
    cluster.stop()
    routed_task(scene, https, "stranger", "app.example.org")
    pathlib.Path(https.certificates, "broken.pem").write_text("no certificate", encoding="ascii")
    pebble.point("late.example.com", "127.0.0.9")
    routed_task(scene, https, "late", "late.example.com")
    wanted = {("ShoalHAProxyAway", port), ("ShoalBlocked", etcd_port), ("ShoalTaskNotServed", etcd_port),
              *((f"Shoal{name}", https.metrics_port)
                for name in "RoutesRefused CertificateFilesRefused CertificateOrdersFail CertificateRefused".split())}
    wait_until(lambda: wanted <= {(m["alertname"], int(m["instance"].rsplit(":", 1)[1])) for m, _ in ask("ALERTS")}, 30,
               "the alerts", every=0.2)


@test(seconds=90)
def test_commands_exit_75_for_a_hung_shoal_and_69_for_none(scene):
    shoal = scene.member("hung")
    shoal.log.wait_for("member joined", 10)
    commands = ["status", "status --watch", "members", "servers", "events", "events --follow", "explain a", "keys list",
                "drain a", "drain a b", "weight a 5", "share"]

    def all_exit_with(code):
        at = ["--control-socket", shoal.settings["control"]["socket"]]
        runs = {words: scene.run(f"ask-{code}-{i}", [SHOAL, *words.split(), *at]) for i, words in enumerate(commands)}
        codes = {words: run.wait(60) for words, run in runs.items()}
        check(set(codes.values()) == {code}, f"expected {code}: {codes}")
    shoal.signal(signal.SIGSTOP)
    all_exit_with(75)
    shoal.kill()
    all_exit_with(69)
