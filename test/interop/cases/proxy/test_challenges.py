"""Tests who answers ACME's HTTP challenges: the proxy for its own orders, and otherwise the route's worker."""
import json
import os
import pathlib
import signal
import subprocess
import threading

from rig import PYTHON, check, merged, test, wait_until
from rig.proxy.authorities import Authority, Pebble
from rig.proxy.client import Client
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP, GUARDED, PATH = "app.test", "guarded.test", "/.well-known/acme-challenge/"


def proxy_with_token(scene, pebble, more=None):
    """Starts a proxy that has the answer to the challenge `own`, as if it had an order in progress."""
    proxy = Proxy(scene, https=True, more=merged(pebble.settings(), more))
    folder = pathlib.Path(f"{proxy.dir}/acme/challenges{PATH}")
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "own").write_text("own.answer", "ascii")
    wait_until(lambda: proxy.client.get(f"{APP}{PATH}own").body == "own.answer", 30, "the proxy's answer")
    return proxy


@test(seconds=90, home="extra")
def test_a_challenge_that_the_proxy_does_not_know_is_an_ordinary_request(scene):
    pebble, authority = Pebble(scene), Authority(scene)
    rules = f"http-request deny if {{ hdr(host) {GUARDED} }}\nhttp-request deny if {{ ssl_fc }} {{ hdr(x-deny) 1 }}"
    proxy = proxy_with_token(scene, pebble, {"proxy": {"domains": ["example.com"], "lines": {"frontend": rules},
                                                       "routes": [f"{APP} web", f"{GUARDED} web"]}})
    secure = Client(proxy.https_port, authority.ca_file)
    pathlib.Path(f"{proxy.certificates}/app.pem").write_text("".join(authority.issue(APP)), "ascii")
    serving_task(scene, proxy, "web", backend="web")
    wait_until(lambda: proxy.client.who(APP) == 308, 30, "the redirect")
    proxy.client.expect({f"{APP}{PATH}other": "web", f"{GUARDED}{PATH}other": 403, f"none.test{PATH}other": 404,
                         f"{APP}{PATH}../../admin": 308})
    for client, scheme in ((proxy.client, "http"), (secure, "https")):
        _, seen = client.seen_by_worker(f"{APP}{PATH}other", [("X-Forwarded-For", "10.1.1.1")])
        check((seen["x-forwarded-for"], seen["x-forwarded-proto"]) == (["127.0.0.1"], [scheme]), f"{seen}")
    check(secure.get(f"{APP}{PATH}other", [("X-Deny", "1")]).status == 403, "a rule for HTTPS is bypassed")
    check(secure.get(f"{APP}{PATH}own", [("X-Deny", "1")]).body == "own.answer", "the own challenge by HTTPS")
    check(proxy.client.get(f"{GUARDED}{PATH}own").body == "own.answer", "a rule denies the proxy's own challenge")
    verdict = json.loads(proxy.command("explain", "-o", "json", f"http://{APP}{PATH}other"))
    check("served" in json.dumps(verdict) and "https://" not in json.dumps(verdict), f"{verdict}")

    sidecar = proxy.sidecar_pid
    os.kill(sidecar, signal.SIGSTOP)
    proxy.client.expect({f"{APP}{PATH}other": "web"})
    proxy.signal(signal.SIGSTOP)  # The parent would otherwise start a new sidecar at once.
    os.kill(sidecar, signal.SIGKILL)
    proxy.client.expect({f"{APP}{PATH}other": "web"})
    proxy.signal(signal.SIGCONT)


@test(seconds=90, home="extra")
def test_redirect_and_respond_hide_no_challenge(scene):
    routes = [f"{APP} web", f"{APP}/.well-known web respond=410", f"{GUARDED} web redirect=https://other.test/*"]
    proxy = proxy_with_token(scene, Pebble(scene), {"proxy": {"domains": ["example.com"], "routes": routes}})
    serving_task(scene, proxy, "web", backend="web")
    proxy.client.expect({f"{APP}{PATH}other": "web", f"{APP}/.well-known/other": 410})
    check(proxy.client.get(f"{GUARDED}{PATH}own").body == "own.answer", "a redirect hides the proxy's own challenge")


@test(seconds=90, home="extra")
def test_the_proxy_answers_its_challenges_through_reloads(scene):
    proxy = proxy_with_token(scene, Pebble(scene))
    wrong, done = [], threading.Event()

    def ask():
        while not done.wait(0.005):
            try:
                answer = proxy.client.get(f"{APP}{PATH}own")
                wrong.extend([answer.status] * (answer.body != "own.answer"))
            except OSError as error:
                wrong.append(error)
    threads = [threading.Thread(target=ask, daemon=True) for _ in range(40)]
    for thread in threads:
        thread.start()
    for _ in range(8):
        pid = proxy.haproxy_pid()
        proxy.signal(signal.SIGHUP)
        wait_until(lambda pid=pid: proxy.haproxy_pid() != pid, 30, "the reload")
    done.set()
    for thread in threads:
        thread.join(40)
    check(not wrong, f"{len(wrong)} challenges have failed: {wrong[:8]}")


@test(seconds=90, home="extra")
def test_a_worker_orders_its_own_certificate(scene):
    pebble, webroot = Pebble(scene), scene.path("webroot")
    os.mkdir(webroot)
    proxy = Proxy(scene, https=True, more=merged(pebble.settings(), {"proxy": {"routes": [f"{APP} web"]}}))
    command = ["/bin/sh", "-c", f"exec {PYTHON} -m http.server --directory {webroot} $PORT"]
    proxy.wait_serving(routed_task(scene, proxy, "web", backend="web", more={"worker": {"command": command}}))
    lego = subprocess.run(["lego", "--accept-tos", "--email=worker@example.com", f"--server={pebble.url}",
                           f"--path={scene.path('lego')}", f"--domains={APP}", "--http", f"--http.webroot={webroot}",
                           "run"], env={"PATH": os.environ["PATH"], "LEGO_CA_CERTIFICATES": pebble.own_ca_file},
                          capture_output=True, text=True, timeout=60, check=False)
    check(lego.returncode == 0 and pebble.issued() == 1, lego.stderr)
