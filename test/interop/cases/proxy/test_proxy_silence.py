"""Tests how the proxy treats client connections that carry no data for more than a minute."""
import pathlib

from rig import check, hold_true, own_network, test, wait_until
from rig.gossip.partition import nft
from rig.proxy.client import is_readable
from rig.proxy.proxy import Proxy, serving_task
from rig.proxy.restarts import idle_http1

APP = "app.example.com"


@test(seconds=180, home="long-variations")
def test_an_idle_connection_is_closed_unless_a_load_balancer_is_trusted(scene):
    plain, behind = Proxy(scene, "plain"), Proxy(scene, "behind", more={"proxy": {"trusted": ["127.0.0.0/8"]}})
    for proxy in (plain, behind):
        serving_task(scene, proxy, f"web-{proxy.name}", APP)
    kept, closed = idle_http1(behind.client, APP), idle_http1(plain.client, APP)
    wait_until(lambda: is_readable(closed.sock), 100, "the close of a client's idle connection", every=0.5)
    hold_true(lambda: not is_readable(kept.sock), 20, "the load balancer's connection stays open", every=0.5)
    check(behind.client.get(APP, connection=kept).status == 200, "the load balancer's next request has failed")


@test(seconds=180, home="long-variations")
def test_the_request_of_a_vanished_client_ends_and_that_of_a_silent_one_stays(scene):
    own_network()
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", APP)

    def begin_request(name):
        held, client = pathlib.Path(scene.path(name)), proxy.client.socket_to(APP)
        held.touch()
        client.sendall(f"GET /held?by={held} HTTP/1.1\r\nHost: {APP}\r\n\r\n".encode())
        wait_until(held.read_text, 20, "the request to reach the worker")
        return held, client

    def requests_in_flight():
        return proxy.tell("show sess").count(f"be={APP} ")
    (held, silent), (_, vanished) = begin_request("silent"), begin_request("vanished")
    check(requests_in_flight() == 2, "HAProxy does not show both requests")
    port = vanished.getsockname()[1]
    nft("add table inet cut", "add chain inet cut in { type filter hook input priority 0; }",
        f"add rule inet cut in tcp dport {port} drop", f"add rule inet cut in tcp sport {port} drop")
    wait_until(lambda: requests_in_flight() < 2, 100, "the end of the vanished client's request", every=1)
    hold_true(lambda: requests_in_flight() == 1, 15, "the silent client's request stays", every=1)
    held.unlink()
    check(silent.recv(100).startswith(b"HTTP/1.1 200"), "the silent client gets no answer")
