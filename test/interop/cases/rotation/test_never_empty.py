"""Tests that a backend's only server stays in rotation as long as it can serve requests.

The tests block gossip or etcd, or kill a task that watches a server that it did not start (task.attach). In each case
the sidecar could wrongly conclude that another program has taken the server's address.

To save time, cases that wait for the same timeouts run in one test, each in its own backend."""
import collections
import concurrent.futures
import contextlib
import csv
import threading
import time

from rig import GRACE_SECONDS, POOL, check, test, wait_until
from rig.address_reuse import OTHER
from rig.modes import MODES, site_of
from rig.plain_server import PlainServer

# "hold": False omits the HAProxy rules that make requests wait for a server, so an empty backend causes a 503 at once.
SITE = {"hold": False, "more": {"haproxy": {"grace": f"{GRACE_SECONDS}s"}}}
PORT = 9000
PAST_THE_GRACE = GRACE_SECONDS + 2
# A restarted sidecar finds servers in HAProxy, and waits 60 s to hear from their tasks before it treats those tasks as
# failed.
PAST_THE_WAIT_FOR_TASKS = 60 + PAST_THE_GRACE


def times_empty(haproxy):
    """Returns how often each backend has had no server. This reveals even outages that no request ran into."""
    rows = csv.DictReader(haproxy.tell("show stat -1 2 -1").lstrip("# ").splitlines())
    return collections.Counter({row["pxname"]: int(row["chkdown"]) for row in rows})


@contextlib.contextmanager
def always_served(site, servers, when):
    """Sends requests during the `with` block, and checks that the expected server responds to every request.

    `servers` maps each backend to the name of its server."""
    ended = threading.Event()
    before = {proxy: times_empty(proxy.haproxy) for proxy in site.proxies}

    def ask(proxy):
        answers = {name: collections.Counter() for name in servers.values()}
        has_ended = False
        while not has_ended:
            has_ended = ended.wait(1)
            for backend, name in servers.items():
                answers[name][proxy.ask(backend=backend)] += 1
        check(all(set(seen) == {name} for name, seen in answers.items()), f"{when} clients got {answers}")
        emptied = [servers[backend] for backend in times_empty(proxy.haproxy) - before[proxy] if backend in servers]
        check(not emptied, f"{when} the backends of {emptied} were empty for a moment")
    with concurrent.futures.ThreadPoolExecutor() as threads:
        clients = threads.submit(site.in_each_mode, ask)
        try:
            yield
        finally:
            ended.set()
        clients.result()


def wait_served(site, servers):
    for backend, name in servers.items():
        site.wait_serving(name, backend=backend)


def restart_the_sidecars(site, servers):
    with always_served(site, servers, "after the sidecar's restart"):
        with site.without_sidecars():
            pass
        time.sleep(PAST_THE_WAIT_FOR_TASKS)


@test(seconds=240)
def test_never_empty_while_a_firewall_drops_or_rejects_gossip_and_the_sidecar_restarts(scene):
    servers = {POOL: "dropped", OTHER: "rejected"}
    with site_of(scene, 3, modes=(*MODES, "state-file"), **SITE) as site:
        site.task(2, "dropped")
        site.task(3, "rejected", backend=OTHER)
        wait_served(site, servers)
        site.wait_lifelines(2)
        with always_served(site, servers, "during the cut"):
            for host, verdict in ((2, "drop"), (3, "reject with icmpx type port-unreachable")):
                site.block_gossip(host, "iifname eth0", verdict)
                site.block_gossip(1, f"ip saddr 10.77.0.{host}", verdict)
            site.wait_failed(*servers.values())
            time.sleep(PAST_THE_GRACE)
        restart_the_sidecars(site, servers)


@test(seconds=240)
def test_never_empty_while_the_task_is_cut_off_from_etcd_and_the_sidecar_restarts(scene):
    servers = {POOL: "only"}
    with site_of(scene, 2, modes=(*MODES, "state-file"), with_etcd=True, **SITE) as site:
        site.task(2, "only")
        wait_served(site, servers)
        with always_served(site, servers, "during the cut"):
            site.hosts.drop(2, f"tcp dport {site.etcd.nodes[0].port}")
            wait_until(lambda: not site.etcd.get(), 30, "the key to expire", every=0.2)
            time.sleep(PAST_THE_GRACE)
        restart_the_sidecars(site, servers)


@test(seconds=150)
def test_never_empty_when_the_etcd_key_of_the_last_task_at_the_same_address_expires(scene):
    with site_of(scene, 2, with_etcd=True, **SITE) as site:
        PlainServer(site.hosts, 2, PORT, "only")
        settings = {"role": "task", "task": {"backend": POOL, "attach": PORT}}
        old = site.shoal(2, "old", settings).start()
        wait_served(site, {POOL: "only"})
        site.shoal(2, "new", settings).start()
        wait_until(lambda: len(site.etcd.get()) == 2, 30, "both keys", every=0.2)
        with always_served(site, {POOL: "only"}, "when the old key expired"):
            old.kill()
            site.wait_all(lambda proxy: serving_nodes(proxy) == {"new"}, "the new task's server")


@test(seconds=150)
def test_a_new_task_serves_before_the_etcd_key_of_a_dead_one_at_its_address_expires(scene):
    with site_of(scene, 2, with_etcd=True, **SITE) as site:
        old = site.task(2, "old", {"etcd": {"ttl": "10m"}}, PORT)
        site.task(2, "stays")
        site.wait_serving("old", "stays")
        old.kill()
        site.wait_all(lambda proxy: serving_nodes(proxy) == {"stays"}, "the dead task's server down")
        site.task(2, "new", port=PORT)
        site.wait_answers("new", "stays")


def attach(site, host, name, backend):
    """Starts a task for the running server on PORT. The task takes 1 s to become ready, so that the sidecars see it in
    the state `starting`."""
    settings = {"role": "task", "task": {"backend": backend, "attach": PORT}, "worker": {"ready": "delay:1s"}}
    return site.shoal(host, name, settings).start()


def serving_nodes(proxy):
    rows = proxy.sidecar.get("/v1/servers")["servers"]
    return {row["node"] or row["key"].rpartition("/")[2] for row in rows if row["state"] == "serving"}


def kill(site, *tasks):
    for task in tasks:
        task.kill()
    site.wait_lifelines(0)


@test(seconds=180, home="extra")
def test_never_empty_while_shoal_is_killed_beside_an_attached_server(scene):
    servers = {POOL: "first", OTHER: "second"}
    with site_of(scene, 3, **SITE) as site:
        def start(turn):
            tasks = attach(site, 2, f"a{turn}", POOL), attach(site, 3, f"b{turn}", OTHER)
            site.wait_lifelines(2)
            site.wait_all(lambda proxy: {task.name for task in tasks} <= serving_nodes(proxy), "the new tasks to serve")
            wait_served(site, servers)
            return tasks

        PlainServer(site.hosts, 2, PORT, "first")
        PlainServer(site.hosts, 3, PORT, "second")
        tasks = start(1)
        with always_served(site, servers, "without shoal"):
            kill(site, *tasks)
            site.wait_failed("a1", "b1")
            time.sleep(PAST_THE_GRACE)
        with always_served(site, servers, "around a late restart"):
            tasks = start(2)
        with always_served(site, servers, "around a restart at once"):
            kill(site, *tasks)
            start(3)
            site.wait_failed("a2", "b2")
