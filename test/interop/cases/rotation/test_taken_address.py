"""Tests that requests stop going to a dead task's address (on host 2) when another program has taken it.

The tests add reasons why the server might otherwise stay, such as these: an operator has drained it by hand, a saved
file lists it, the backend would have too few servers without it, or a new sidecar is still waiting to hear from its
task."""
import os
import signal
import time

from rig import POOL, Log, check, children_of, serves_at, test, wait_until
from rig.address_reuse import OTHER
from rig.clients import COOKIES
from rig.hosts import run
from rig.modes import MODES, site_of
from rig.plain_server import PlainServer

PORT = 9000
RARE_CHECKS = "check inter 10m"  # No health check runs while the port is closed, even on a slow machine.


def wait_saved(scene):
    wait_until(lambda: f'"port":{PORT}' in Log(scene.path("servers.json")).text(), 30, "the server in the state file")


def kill_and_free_port(task):
    workers = children_of(task.pid)
    task.kill()
    for pid in workers:
        os.waitpid(pid, 0)


def set_link(site, host, *words):
    run(*site.hosts.on(host, "ip", "link", "set", "eth0", *words))


@test(seconds=150)
def test_taken_address_gets_no_client_with_a_cookie_for_a_server_drained_by_hand(scene):
    with site_of(scene, 3, checks=RARE_CHECKS, extra_backends=COOKIES) as site:
        old = site.task(2, "old", port=PORT)
        site.wait_serving("old")
        cookie = site.proxies[0].request().headers["set-cookie"].partition(";")[0]
        site.task(3, "stays")
        site.wait_serving("old", "stays")
        for proxy in site.proxies:
            server = next(server for server in proxy.haproxy.servers() if server.port == PORT)
            proxy.haproxy.tell(f"set server {POOL}/{server.name} state drain")
        site.wait_answers("old", cookie=cookie)
        kill_and_free_port(old)
        site.task(2, "new", port=PORT, backend=OTHER)
        site.wait_serving("new", backend=OTHER)
        site.wait_answers("stays", cookie=cookie, timeout=10)


@test(seconds=150)
def test_taken_address_is_not_served_from_a_file_after_its_etcd_key_has_expired(scene):
    with site_of(scene, 2, modes=("state-file", "reload"), with_etcd=True, hold=False) as site:
        old = site.task(2, "old", port=PORT)
        site.wait_serving("old")
        wait_saved(scene)
        with site.without_sidecars():
            for proxy in site.proxies:
                os.killpg(proxy.haproxy.pid, signal.SIGKILL)
                proxy.haproxy.program.wait(10)
            old.kill()
            wait_until(lambda: not site.etcd.get(), 30, "the key to expire", every=0.2)
            PlainServer(site.hosts, 2, PORT, "stranger")
            for proxy in site.proxies:
                proxy.start_haproxy()
        site.wait_answers("503", streak=60, timeout=20)


@test(seconds=150)
def test_taken_address_stays_closed_when_a_new_sidecar_finds_the_dead_tasks_etcd_key(scene):
    with site_of(scene, 3, modes=("runtime", "slots", "state-file"), with_etcd=True) as site:
        old = site.task(2, "old", {"etcd": {"ttl": "10m"}}, PORT)
        site.task(3, "stays")
        site.wait_serving("old", "stays")
        set_link(site, 2, "down")
        old.kill()
        stranger = PlainServer(site.hosts, 2, PORT, "stranger")
        site.wait_all(lambda proxy: any(server.port == PORT and server.weight == 0
                                        for server in proxy.haproxy.servers()), "the silent server closed")
        with site.without_sidecars():
            set_link(site, 2, "up")
        site.task(3, "new")
        site.wait_answers("stays", "new")
        check(stranger.requests == 0, f"{stranger.requests} requests were misrouted")


@test(seconds=150)
def test_taken_address_stays_closed_when_a_rollback_is_undone_before_the_dead_tasks_etcd_key_expires(scene):
    with site_of(scene, 3, with_etcd=True) as site:
        moved = {"node": {"tags": {"version": "v2"}}, "etcd": {"ttl": "10m", "value": "json"}}
        old = site.task(2, "old", moved, PORT)
        site.task(3, "returns", moved)
        site.task(3, "stays")
        site.wait_serving("old", "returns", "stays")
        site.set_share("version=v2", "0%", "--move-clients")
        site.wait_serving("stays")
        kill_and_free_port(old)
        time.sleep(4)  # Leave the port closed long enough for the sidecars to probe it several times.
        stranger = PlainServer(site.hosts, 2, PORT, "stranger")
        site.set_share("--clear")
        site.wait_answers("stays", "returns")
        check(stranger.requests == 0, f"{stranger.requests} requests were misrouted")


@test(seconds=150)
def test_taken_address_is_not_held_by_the_floor_when_a_host_without_shoal_replaces_the_only_one(scene):
    with site_of(scene, 3, checks=RARE_CHECKS, hold=False) as site:
        set_link(site, 3, "down")
        for host in (2, 3):  # Both hosts get the same MAC address, so that the takeover need not wait for ARP.
            set_link(site, host, "address", "02:00:00:00:00:02")
        run(*site.hosts.on(3, "ip", "address", "add", "10.77.0.2/24", "dev", "eth0"))
        PlainServer(site.hosts, 3, PORT, "stranger")
        site.task(2, "old", port=PORT)
        site.wait_serving("old")
        site.wait_lifelines(1)
        set_link(site, 2, "down")
        set_link(site, 3, "up")
        site.wait_failed("old")
        site.wait_answers("503", timeout=15)


@test(seconds=150)
def test_taken_address_leaves_soon_when_its_task_has_ended_during_the_sidecars_restart(scene):
    with site_of(scene, 3, modes=(*MODES, "state-file"), checks=RARE_CHECKS) as site:
        old = site.task(2, "old", port=PORT)
        site.task(3, "a")
        site.task(3, "b")
        site.wait_serving("old", "a", "b")
        wait_saved(scene)
        with site.without_sidecars():
            old.kill()
            PlainServer(site.hosts, 2, PORT, "stranger")
        site.wait_answers("a", "b", timeout=30)


@test(seconds=150)
def test_taken_address_does_not_return_with_its_link_when_its_task_has_died_meanwhile(scene):
    """The link comes back before gossip declares any task failed.

    The task `only` is the last one in its backend, so the sidecar would normally keep its server in rotation."""
    patient = {"gossip.timing": {"suspicion_mult": 100}}
    with site_of(scene, 3, more=patient, checks=RARE_CHECKS, hold=False) as site:
        dying = [site.task(2, "old", patient, PORT), site.task(2, "only", patient, PORT + 1, OTHER)]
        site.task(3, "stays", patient)
        site.wait_serving("old", "stays")
        site.wait_serving("only", backend=OTHER)
        site.wait_lifelines(3)
        set_link(site, 2, "down")
        for task in dying:
            task.kill()
        stranger, _ = [PlainServer(site.hosts, 2, port, "stranger") for port in (PORT, PORT + 1)]
        site.wait_all(lambda proxy: serves_at(proxy.haproxy, "10.77.0.3"), "the silent server out of rotation")
        site.wait_answers("stays", streak=10)
        set_link(site, 2, "up")
        site.wait_lifelines(1)
        site.wait_answers("stays", timeout=10)
        check(stranger.requests == 0, f"{stranger.requests} requests were misrouted")
        site.wait_answers("503", backend=OTHER, timeout=10)
