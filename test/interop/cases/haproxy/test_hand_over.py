"""Requests that wait in a HAProxy that is replaced go on to the same backend of the next process."""
import http.client
import pathlib
import re
import time
from concurrent.futures import ThreadPoolExecutor

from harness import check, free_port, test, wait_until
from load import Load
from reloads import BY_HAND, BY_MASTER, ReloadedHAProxy

HTTP_BACKENDS, TCP_BACKENDS = ("web", "api"), ("db", "cache")
# The form of earlier releases: everything in each backend, and a frontend and a socket for each.
EARLIER_FORM = """
frontend {name}-next
    bind unix@{socket} mode 600 accept-proxy
    default_backend {name}

backend {name}
    balance roundrobin
    retry-on conn-failure empty-response response-timeout
    http-request disable-l7-retry unless {{ method GET HEAD OPTIONS TRACE PUT DELETE }}
    http-request lua.shoal_hold if {{ nbsrv le 1 }} {{ be_conn_free eq 0 }} !{{ stopping }} {{ be_conn lt 1000 }}
    use-server next if {{ stopping }} {{ be_conn_free eq 0 }}
    server next unix@{socket} send-proxy-v2 weight 0 non-stick maxconn 1000
"""


def use_earlier_form(haproxy, backends):
    config = pathlib.Path(haproxy.config)
    text = re.sub(r"(?m)^(defaults shoal-http|frontend next|backend)\b.*\n( .*\n)+", "", config.read_text())
    config.write_text(text + "".join(
        EARLIER_FORM.format(name=name, socket=haproxy.scene.path(f"{name}.next")) for name in backends))


def with_servers(text, backends):
    """Each backend gets a server that answers with the backend's name and the Shoal-Backend header that it saw."""
    for name in backends:
        port = free_port()
        text = re.sub(rf"(?m)^(backend|listen) {name}\b.*\n", rf"\g<0>    server one 127.0.0.1:{port}\n", text)
        text += (f"\nfrontend worker-{name}\n    bind 127.0.0.1:{port}\n    http-request return status 200 "
                 f"content-type text/plain lf-string {name}:%[req.hdr(Shoal-Backend)]\n")
    return text


def ask(haproxy, backend, headers=None):
    connection = http.client.HTTPConnection("127.0.0.1", haproxy.tcp_ports.get(backend, haproxy.http_port), timeout=20)
    connection.request("GET", "/", headers={"Host": backend, **(headers or {})})
    response = connection.getresponse()
    return response.read().decode() if response.status == 200 else response.status


def answers_across_a_reload(haproxy, backends, next_config, headers=None):
    """One request for each backend waits in a process without servers, which one with `next_config` replaces."""
    with ThreadPoolExecutor(len(backends)) as pool:
        answers = [pool.submit(ask, haproxy, name, None if name in TCP_BACKENDS else headers) for name in backends]
        wait_until(lambda: all(haproxy.tell("show sess").count(f" be={name} ") for name in backends), 4,
                   "a waiting request in each backend")
        pathlib.Path(haproxy.config).write_text(next_config)
        haproxy.reload()
        return [answer.result() for answer in answers]


@test(seconds=60)
def test_a_waiting_request_reaches_its_own_backend_whatever_header_the_client_sends(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS, tcp_pools=TCP_BACKENDS).start()
    backends = HTTP_BACKENDS + TCP_BACKENDS
    filled = with_servers(pathlib.Path(haproxy.config).read_text(), backends)
    answers = answers_across_a_reload(haproxy, backends, filled, {"Shoal-Backend": "db"})
    check(answers == [f"{name}:" for name in backends], f"answers: {answers}")
    check(ask(haproxy, "web", {"Shoal-Backend": "api"}).startswith("web:"), "a header chose the backend")
    check("WARNING" not in haproxy.program.log.tail().partition("Reloading")[0], haproxy.program.log.tail())


@test(seconds=60)
def test_a_waiting_request_for_a_backend_that_the_reload_removes_reaches_no_other(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS).start()
    haproxy.configure(pools=["web"])
    text = pathlib.Path(haproxy.config).read_text().replace("frontend next\n", "frontend next\n default_backend web\n")
    answers = answers_across_a_reload(haproxy, HTTP_BACKENDS, with_servers(text, ["web"]))
    check(answers == ["web:", 503], f"answers: {answers}")


@test(seconds=60)
def test_the_hand_over_of_earlier_releases_still_works(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS)
    use_earlier_form(haproxy, HTTP_BACKENDS)
    filled = with_servers(pathlib.Path(haproxy.config).read_text(), HTTP_BACKENDS)
    answers = answers_across_a_reload(haproxy.start(), HTTP_BACKENDS, filled)
    check(answers == ["web:", "api:"], f"answers: {answers}")


@test(seconds=120)
def test_quick_reloads_lose_no_request_of_any_backend_and_mix_none_up(scene):
    haproxy = ReloadedHAProxy(scene, BY_HAND[1], pools=HTTP_BACKENDS, tcp_pools=TCP_BACKENDS).start()
    backends = HTTP_BACKENDS + TCP_BACKENDS
    sidecar = scene.sidecar(haproxy)
    for name in backends:
        scene.task(sidecar, f"{name}-task", more={"task": {"backend": name}})
    for name in backends:
        haproxy.wait_in_rotation(f"{name}-task", pool=name)
    loads = {name: Load(haproxy.tcp_ports.get(name, haproxy.http_port), seconds=90, clients=6, host=name,
                        kind="close" if name in TCP_BACKENDS else "mixed") for name in backends}
    for pause in [0.2] * 5 + [0] * 15:
        time.sleep(pause)
        haproxy.reload()
    for name in backends:
        haproxy.wait_requests(20, pool=name)
        haproxy.wait_in_rotation(f"{name}-task", pool=name)
    for name, load in loads.items():
        result = load.result(stop_now=True)
        check(not result["failed"] and list(result["by_worker"]) == [f"{name}-task"], f"{name}: {result}")
