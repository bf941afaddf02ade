"""Tests how `shoal proxy` handles requests: headers, protocols, retries, and the ejection of failing servers."""
import os
import pathlib
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from rig import PROGRAMS, PYTHON, check, free_port, test, wait_until
from rig.proxy.authorities import Authority
from rig.proxy.client import Client, RoutedLoad, Websocket
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP = "app.example.com"
FORGED = [("X-Forwarded-For", "10.1.1.1"), ("x-forwarded-proto", "https"), ("X-Forwarded-Host", "admin.test"),
          ("X_Forwarded_For", "10.2.2.2"), ("X-Forwarded-Port", "1"), ("X-Real-IP", "10.3.3.3"),
          ("Forwarded", "for=10.4.4.4")]


def forwarded(client, url, headers):
    seen = client.seen_by_worker(url, headers)[1]
    return {name: values for name, values in seen.items() if "forwarded" in name or "real" in name}


def secured(scene, proxy, *hosts):
    authority = Authority(scene)
    pathlib.Path(f"{proxy.certificates}/all.pem").write_text("".join(authority.issue(*hosts)), encoding="ascii")
    client = Client(proxy.https_port, authority.ca_file)
    client.wait_certificate(hosts[0])
    return client, authority.ca_file


@test()
def test_clients_cannot_forge_forwarded_headers(scene):
    proxy = Proxy(scene, https=True)
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, "plain.test"), routed_task(scene, proxy, "in", "in.test"))
    secure, _ = secured(scene, proxy, APP)
    kept = proxy.client.connect("plain.test")
    proxy.client.get("plain.test", connection=kept)
    for client, host, scheme in ((proxy.client, "plain.test", "http"), (secure, APP, "https")):
        seen = forwarded(client, host, FORGED)
        check(seen == {"x-forwarded-for": ["127.0.0.1"], "x-forwarded-proto": [scheme], "x-forwarded-host": [host],
                       "x-real-ip": ["127.0.0.1"], "x-forwarded-port": ["80" if scheme == "http" else "443"]},
              f"the worker sees {seen}")
    check(proxy.client.get(APP, FORGED).status == 308, "a forged X-Forwarded-Proto avoids the redirect")
    check(proxy.client.get("plain.test", [("Shoal-Backend", "in.test")]).worker == "web", "a client picks the backend")
    serving_task(scene, proxy, "new", "new.test")
    head = proxy.client.get("plain.test/?echo", [*FORGED, ("Shoal-Backend", "in.test")], connection=kept)
    check(head.worker == "web" and head.body.lower().count("x-forwarded-for") == 1 and "10." not in head.body,
          f"by way of the old process: {head}")


@test()
def test_a_client_that_names_the_hand_overs_server_cannot_choose_a_backend(scene):
    rule = "use-server %[urlp(id)] if { urlp(id) -m found }"
    proxy = Proxy(scene, more={"haproxy.backend.web": {"lines": rule}})
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, backend="web"), routed_task(scene, proxy, "in", "in.test"))
    check(proxy.client.get(f"{APP}/?id=none").worker == "web", "an unknown server's name fails the request")
    answer = proxy.client.get(f"{APP}/?id=next", [("Shoal-Backend", "in.test")])
    check(answer.status == 503, f"a client picks the backend: {answer}")


@test()
def test_a_trusted_load_balancer_keeps_its_forwarded_headers(scene):
    proxy = Proxy(scene, https=True, more={"proxy": {"trusted": ["127.0.0.0/8"]}})
    serving_task(scene, proxy, "web", APP)
    secured(scene, proxy, APP)
    seen = forwarded(proxy.client, APP, FORGED[:2])
    check(seen == {"x-forwarded-for": ["10.1.1.1, 127.0.0.1"], "x-forwarded-proto": ["https"],
                   "x-forwarded-host": [APP], "x-real-ip": ["10.1.1.1"], "x-forwarded-port": ["443"]},
          f"the worker sees {seen}")


@test()
def test_a_worker_gets_the_port_that_the_client_named_and_an_id_for_each_request(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web")
    for host, port in ((f"{APP}:8443", "8443"), ("[::1]", "80"), ("[::1]:81", "81"), ("10.0.0.1", "80")):
        seen = forwarded(proxy.client, host, [])
        check(seen["x-forwarded-port"] == [port], f"for {host} the worker sees {seen}")
    ids = [proxy.client.seen_by_worker(APP, own)[1]["x-request-id"] for own in ([], [], [("X-Request-Id", "mine")])]
    check(ids[0] != ids[1] and len(ids[0][0]) == 36 and ids[2] == ["mine"], f"the ids are {ids}")


@test()
def test_https_has_http2_and_websockets_and_http_redirects_to_it(scene):
    proxy = Proxy(scene, https=True)
    proxy.wait_serving(routed_task(scene, proxy, "web", APP), routed_task(scene, proxy, "api", f"{APP}/api"))
    secure, ca_file = secured(scene, proxy, APP)
    Websocket(secure, APP).check_echoes()
    names = [word for port in (proxy.http_port, proxy.https_port) for word in ("--resolve", f"{APP}:{port}:127.0.0.1")]
    done = subprocess.run(["curl", "-sSL", "--noproxy", "*", "--http2", "--cacert", ca_file, *names, "-d", "12345",
                           "-w", "%{http_version} %{url_effective}", f"http://{APP}:{proxy.http_port}/api/x?a=b"],
                          capture_output=True, text=True, timeout=30)
    worker, _, size, version, url = (done.stdout.split() + [""] * 5)[:5]
    check((worker, size, version, url) == ("api", "5", "2", f"https://{APP}:{proxy.https_port}/api/x?a=b"), f"{done}")
    check(proxy.client.get(f"{APP}/x").headers["location"] == f"https://{APP}/x", "behind a port mapping")
    check(secure.serial("other.example.com") is None, "a name without a certificate gets another's")


@test(home="extra")
def test_grpc_reaches_a_worker_that_says_so(scene):
    proxy = Proxy(scene, https=True)
    _, ca_file = secured(scene, proxy, APP)
    worker = {"command": [PYTHON, os.path.join(PROGRAMS, "grpc_worker.py"), "rpc"], "socket": "reserve-close"}
    serving_task(scene, proxy, "rpc", more={"worker": worker}, listen=None, service=[
        {"name": "http", "listen": "127.0.0.1:0", "route": APP},
        {"name": "grpc", "listen": "127.0.0.1:0", "route": f"{APP}/test.Echo", "protocol": "h2"}])
    proxy.command("wait", "--backend", f"{APP}:test.Echo", "--serving", "1")
    import grpc  # Only this test needs the grpc package.
    trust = grpc.ssl_channel_credentials(pathlib.Path(ca_file).read_bytes())
    options = [("grpc.ssl_target_name_override", APP), ("grpc.enable_http_proxy", 0)]
    with grpc.secure_channel(f"127.0.0.1:{proxy.https_port}", trust, options) as channel:
        say = channel.unary_unary("/test.Echo/Say")
        check(say(b"one", timeout=20) == b"rpc one", "the first call")
        serving_task(scene, proxy, "new", "new.test")
        for _ in range(3):
            check(say(b"two", timeout=20) == b"rpc two", "a call after a reload")


@test()
def test_no_request_fails_while_a_routes_only_task_is_replaced(scene):
    proxy = Proxy(scene)
    old, load = serving_task(scene, proxy, "web-1", APP), RoutedLoad([proxy.client], {APP: "web"})
    new = routed_task(scene, proxy, "web-2", APP, worker=["--accept-after", 1])
    load.wait(20)
    old.stop()
    proxy.wait_serving(new)
    load.finish()


@test()
def test_a_get_is_retried_when_its_worker_dies_and_a_post_is_not(scene):
    proxy = Proxy(scene)
    tasks = {name: routed_task(scene, proxy, name, APP) for name in ("a", "b", "c")}
    proxy.wait_serving(*tasks.values())
    for method, wanted in (("GET", b"200"), ("POST", b"502")):
        held = pathlib.Path(scene.path(f"held-{method}"))
        held.touch()
        with proxy.client.socket_to(APP) as s:
            s.sendall(f"{method} /held?by={held} HTTP/1.1\r\nHost: {APP}\r\nContent-Length: 0\r\n\r\n".encode())
            first = wait_until(held.read_text, 20, "the request to reach a worker")
            tasks[first].kill()
            if method == "GET":
                wait_until(lambda: held.read_text() != first, 20, "the retry")
                held.unlink()
            status = s.recv(100).split()[1]
        check(status == wanted, f"the {method} ends with {status}")


@test()
def test_a_request_whose_worker_dies_ends_also_beside_compression(scene):
    proxy, held = Proxy(scene, more={"proxy": {"lines": {"frontend": "compression algo gzip"}}}), scene.path("held")
    task, kept = serving_task(scene, proxy, "web", APP), proxy.client.connect(APP)
    proxy.client.get(APP, connection=kept)
    pathlib.Path(held).touch()
    kept.request("POST", f"/held?by={held}")
    wait_until(pathlib.Path(held).read_text, 20, "the request to reach the worker")
    task.kill()
    check(not kept.sock.recv(100).startswith(b"HTTP/1.1 200"), "the dead worker has answered")
    kept.close()
    wait_until(lambda: "fe=shoal_www" not in proxy.tell("show sess"), 10, "the end of the request in HAProxy")


@test()
def test_a_burst_that_overflows_the_listen_queue_of_the_only_worker_is_served(scene):
    proxy, port = Proxy(scene), free_port()
    server = scene.run("server", [PYTHON, "-m", "http.server", "-b", "127.0.0.1", port], folder=scene.dir)
    serving_task(scene, proxy, "web", APP, listen=None, attach=str(port), more={"worker": None})
    # While the server is frozen, its listen queue holds only six of the twelve connections.
    server.signal(signal.SIGSTOP)
    with ThreadPoolExecutor(12) as pool:
        answers = pool.map(proxy.client.who, [APP] * 12)
        time.sleep(1.5)
        server.signal(signal.SIGCONT)
    check(set(answers) == {200}, "a request has failed")


@test()
def test_a_request_finds_the_one_worker_of_four_that_accepts(scene):
    """The proxy delivers a request to at most two workers, but failed connections do not count towards that limit."""
    servers = "".join(f"server dead{number} 127.0.0.1:{free_port()}\n" for number in range(3))
    proxy = Proxy(scene, more={"proxy": {"lines": {"backend": servers.replace("\n", " weight 100\n")}}})
    serving_task(scene, proxy, "web", APP)
    kept = proxy.client.connect(APP)
    answers = [proxy.client.get(APP, method=method, connection=kept).worker for method in ("GET", "POST") * 8]
    check(set(answers) == {"web"}, f"answered by {answers}")


@test()
def test_a_proxy_ejects_a_task_that_answers_with_errors(scene):
    proxy, status = Proxy(scene), pathlib.Path(scene.path("status"))
    status.write_text("500", encoding="ascii")
    bad = routed_task(scene, proxy, "bad", APP, worker=["--status-file", status])
    proxy.wait_serving(bad, *(routed_task(scene, proxy, f"good-{number}", APP) for number in range(3)))
    wait_until(lambda: all(proxy.client.get(f"{APP}/status").status == 200 for _ in range(40)), 40, "the ejection")
    check(proxy.server_row(bad)["state"] == "ejected", f"{proxy.server_row(bad)}")
