"""Tests that a revocation ends the websockets and long requests of the token's tasks, and those of no other task."""
import concurrent.futures
import http.client
import pathlib
import signal

from rig import POOL, Failure, Say, check, freeze, test, wait_until
from rig.haproxy.reloads import BY_HAND, ReloadedHAProxy
from rig.proxy.client import Client, Websocket
from rig.trust.cluster import (APP, DEFAULT_TIMINGS, PROMPTLY, SHOP, TokenProxy, make_token, serving, token_task,
                               two_proxies)


def is_open(websocket):
    try:
        websocket.check_echoes()
        return True
    except (Failure, OSError):
        return False


def wait_closed(websockets):
    wait_until(lambda: not any(map(is_open, websockets)), 10, "the end of the revoked task's websockets", every=0.2)


@test(seconds=120)
def test_a_revocation_ends_the_tasks_connections_in_all_haproxy_processes(scene):
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {SHOP}")
    serving(scene, proxy, "web", proxy.token(f"--route {APP}"))
    serving(scene, proxy, "shop", token)
    kept, cut = [], []
    # The sidecar follows only four old processes.
    for number in range(7):
        if number > 0:
            worker = proxy.haproxy_pid()
            proxy.change({"proxy": {"lines": {"defaults": f"timeout queue {20 + number}s"}}})
            wait_until(lambda worker=worker: proxy.haproxy_pid() != worker, 30, "the reload")
        kept.append(Websocket(proxy.client, APP))
        cut.append(Websocket(proxy.client, SHOP))
    held = pathlib.Path(scene.path("held"))
    held.touch()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        request = pool.submit(proxy.client.get, f"{SHOP}/held?by={held}", method="POST")
        try:
            wait_until(lambda: held.read_text("utf-8"), 10, "the long request")
            proxy.command("token", "revoke", token.id)
            wait_closed(cut)
            error = request.exception(10)
            check(isinstance(error, (OSError, http.client.HTTPException)) or not request.result().worker,
                  "the revoked task has answered")
        finally:
            held.unlink(missing_ok=True)
    check(all(map(is_open, kept)), "another service has lost a websocket")


@test(seconds=90)
def test_a_proxy_that_was_away_ends_the_revoked_tasks_websockets_when_it_returns(scene):
    proxies = first, second = two_proxies(scene)
    token = first.token(f"--route {SHOP}")
    serving(scene, proxies, "web", first.token(f"--route {APP}"))
    serving(scene, proxies, "shop", token)
    kept, cut = Websocket(second.client, APP), Websocket(second.client, SHOP)
    second.signal(signal.SIGALRM)
    check(second.wait(PROMPTLY) == 0, "the proxy did not exit with 0")
    first.change({"trust": {"revoked": [token.id]}})
    first.wait_rotation(SHOP)
    second.change({"trust": {"revoked": [token.id]}})
    second.start()
    wait_closed([cut])
    check(is_open(kept), "another service has lost a websocket")


@test(seconds=90)
def test_a_sidecar_ends_a_revoked_tasks_websockets_also_in_an_old_process(scene):
    haproxy = ReloadedHAProxy(scene, BY_HAND[1]).start()
    sidecar = scene.sidecar(haproxy, more={**DEFAULT_TIMINGS, "trust": {"require_token": True,
                                                                        "dir": scene.path("trust")}})
    sidecar.log.wait_for(Say.SIDECAR_STARTED, 20)
    token, client = make_token(sidecar, f"--backend {POOL}"), Client(haproxy.http_port)
    token_task(scene, "shop", token)
    wait_until(lambda: haproxy.in_rotation("shop"), 20, "the task")
    cut = [Websocket(client, SHOP)]
    haproxy.reload()
    wait_until(lambda: haproxy.in_rotation("shop"), 20, "the task in the new process")
    cut.append(Websocket(client, SHOP))
    check(all(map(is_open, cut)), "the reload has closed a websocket")
    sidecar.command("token", "revoke", token.id)
    wait_closed(cut)


@test(seconds=90)
def test_a_revocation_ends_the_websockets_of_a_server_that_its_task_has_given_up(scene):
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {SHOP}")
    shop = serving(scene, proxy, "shop", token)
    cut = Websocket(proxy.client, SHOP)
    # The worker of the frozen task keeps its websocket, while another run takes the task's name.
    freeze(shop.pid)
    try:
        proxy.wait_status("shop", "failed", 40)
        token_task(scene, "again", token, {"node": {"name": "shop"}})
        wait_until(lambda: proxy.client.who(SHOP) == "again", 30, "the second run", every=0.2)
        check(is_open(cut), "the websocket has ended before the revocation")
        proxy.command("token", "revoke", token.id)
        wait_closed([cut])
    finally:
        shop.signal(signal.SIGCONT)
