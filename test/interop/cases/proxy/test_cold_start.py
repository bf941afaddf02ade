"""Tests that a proxy which starts together with its HAProxy serves nothing that others have changed meanwhile."""
import concurrent.futures
import pathlib
import signal
import socket
import time

from rig import accepts_tcp, check, etcd, merged, test, wait_until
from rig.cli.commands import run
from rig.proxy.options import option_task, user_line
from rig.proxy.proxy import Proxy, routed_task, serving_task

LATE = "the proxy serves before it has caught up"


def first_answers(proxy, hosts):
    """Starts the proxy. Returns what each host answers in the first second after the port has opened."""
    def visit(host):
        answers, until = set(), time.monotonic() + 1
        while not answers or time.monotonic() < until:
            answer = proxy.client.get(host)
            answers.add(answer.worker or answer.status)
            time.sleep(0.005)
        return answers
    with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
        proxy.start(wait=False)
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{proxy.http_port}"), 30, "the port", every=0.001)
        return dict(zip(hosts, pool.map(visit, hosts)))


def check_first_answers(proxy, wanted):
    got = first_answers(proxy, list(wanted))
    check(got == {host: {answer} for host, answer in wanted.items()}, f"the first answers are {got}, and not {wanted}")


def miss_changes(scene, more=None, is_seed_away=False, adds_backend=False):
    """One of two proxies is stopped during a switch to a protected version, a maintenance and a rollback."""
    settings = merged(more or {}, {"proxy.auth": {"staff": "basic " + user_line("alice", "secret")}})
    seed = Proxy(scene, "seed", more=settings)
    proxies = [seed, Proxy(scene, "joiner", [] if more else [seed], more=settings)]
    away, other = proxies if is_seed_away else reversed(proxies)

    def start(backend, version, *options):
        return option_task(scene, [] if more else proxies, f"{backend}-{version}", f"{backend}.test", options=options,
                           backend=backend, more=merged(more or {}, {"node.tags": {"version": version}}))

    tasks = [start("locked", "v1"), start("closed", "v1"), start("undone", "v1"), start("undone", "v2"),
             start("same", "v1")]
    for proxy in proxies:
        proxy.wait_serving(*tasks)
    run(other, "share locked version=v1 100%")
    run(other, "share undone version=v2 100%")
    away.client.expect({"locked.test": "locked-v1", "closed.test": "closed-v1", "undone.test": "undone-v2"})
    check(away.stop() == 0, "the proxy's exit code")

    protected = start("locked", "v2", "auth=staff")
    wait_until(lambda: other.server_row(protected).get("state") == "standby", 30, "the new version")
    run(other, "share locked version=v2 100%")
    run(other, "maint --backend closed")
    run(other, "share undone version=v2 0%")
    wanted = {"locked.test": 401, "closed.test": 503, "undone.test": "undone-v1", "same.test": "same-v1"}
    if adds_backend:
        wanted["new.test"] = other.wait_serving(start("new", "v1")).name
    other.client.expect(wanted)
    check_first_answers(away, wanted)
    check(LATE not in away.log.text(), "the requests were released only by the time limit")


@test(seconds=120)
def test_a_returning_proxy_serves_nothing_outdated(scene):
    miss_changes(scene)


@test(seconds=120)
def test_a_returning_seed_serves_nothing_outdated_although_it_has_to_reload(scene):
    miss_changes(scene, is_seed_away=True, adds_backend=True)


@test(seconds=120)
def test_a_returning_proxy_serves_nothing_outdated_with_etcd(scene):
    miss_changes(scene, etcd.Cluster(scene).settings(value="json"))


def pair_with_a_task(scene):
    peer = Proxy(scene, "peer")
    proxy = Proxy(scene, "proxy", [peer])
    proxy.wait_serving(routed_task(scene, [peer, proxy], "web", "app.test"))
    check(proxy.stop() == 0, "the proxy's exit code")
    return peer, proxy


@test(seconds=90)
def test_a_proxy_whose_peer_is_stopped_or_silent_serves_its_saved_state(scene):
    peer, proxy = pair_with_a_task(scene)
    peer.signal(signal.SIGALRM)  # This ends shoal, so nothing listens on its gossip port.
    peer.wait(30)
    check_first_answers(proxy, {"app.test": "web"})
    check(LATE not in proxy.log.text(), "the proxy has waited for a peer that is down")
    check(proxy.stop() == 0, "the proxy's exit code")
    host, _, port = peer.gossip.rpartition(":")
    with socket.create_server((host, int(port))):  # This accepts connections, and never answers.
        check_first_answers(proxy, {"app.test": "web"})
    wait_until(lambda: not pathlib.Path(proxy.dir, "catching-up").exists(), 10, "the end of the wait")
    peer.start().stop()  # The new shoal ends the HAProxy that the old one has left.


@test(seconds=90)
def test_a_proxy_whose_gossip_port_is_taken_does_not_serve_its_saved_state(scene):
    _, proxy = pair_with_a_task(scene)
    host, _, port = proxy.gossip.rpartition(":")
    with socket.create_server((host, int(port))):
        proxy.start(wait=False)
        check(proxy.wait(20) == 69, "the proxy's exit code")
    check("gossip.bind" in proxy.log.text() and "may be outdated" in proxy.log.text(), proxy.log.tail(8))
    check(not accepts_tcp(f"127.0.0.1:{proxy.http_port}"), "HAProxy is still running")
    check_first_answers(proxy, {"app.test": "web"})


@test(seconds=90)
def test_haproxy_ends_the_wait_by_itself_if_no_sidecar_comes(scene):
    _, proxy = pair_with_a_task(scene)
    proxy.start(wait=False)
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{proxy.http_port}"), 30, "the port", every=0.001)
    proxy.signal(signal.SIGSTOP)  # shoal starts the sidecar only once HAProxy has answered on its socket.
    try:
        proxy.client.expect({"app.test": "web"})
    finally:
        proxy.signal(signal.SIGCONT)


@test(seconds=90)
def test_a_lone_proxy_does_not_wait_for_its_sidecar(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", "app.test")
    check(proxy.stop() == 0, "the proxy's exit code")
    host, _, port = proxy.gossip.rpartition(":")
    with socket.create_server((host, int(port))):
        began = time.monotonic()
        check_first_answers(proxy, {"app.test": "web"})
        check(time.monotonic() - began < 4, "the request has waited for the sidecar")
