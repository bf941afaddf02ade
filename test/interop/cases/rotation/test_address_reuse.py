"""Tests that the sidecar keeps a backend's clients away from another service that takes a dead task's address and port.

Host 1 runs HAProxy and the sidecar (`stage.proxy`). Host 2 has the address that is reused. Host 3 runs the tasks that
stay alive."""
import time

from rig import KEY_TEXT, POOL, Log, accepts_tcp, check, etcd, free_port, hold_true, merged, test, wait_until
from rig.address_reuse import OTHER, ReusedAddress
from rig.chaos.cluster import WITH_TOKENS, token_for
from rig.hosts import Hosts

GOSSIP_ALONE = "meta l4proto { tcp, udp } th dport 7946-7999"


def while_the_sidecar_is_away(scene, slots=0, is_ready=True):
    with Hosts(3) as hosts:
        stage = ReusedAddress(scene, hosts, slots)
        old = stage.serving_task(2, "old")
        stage.serving_task(3, "stays")
        stage.proxy.kill()
        old.kill()
        stage.start_other(is_ready)
        stage.proxy.start()
        stage.proxy.wait_status("new", "alive", 60)
        wait_until(lambda: not stage.serves(2), 10, "the end of the old server")
        check(set(stage.check_not_reached(1, patience=2)) == {"stays"}, "the backend's other server does not serve")
        if is_ready:
            wait_until(lambda: "new" in stage.answers(0.2, OTHER), 10, "the new task in its own backend")


@test(seconds=120)
def test_reused_address_a_new_sidecar_ends_the_server_where_another_backends_task_is_now(scene):
    while_the_sidecar_is_away(scene)


@test(seconds=120)
def test_reused_address_a_new_sidecar_ends_the_slot_where_a_task_is_starting(scene):
    while_the_sidecar_is_away(scene, slots=4, is_ready=False)


@test(seconds=120)
def test_reused_address_a_task_that_is_starting_ends_the_last_server_of_the_backend(scene):
    """The new task takes the address between two of HAProxy's health checks, so no check fails."""
    with Hosts(2) as hosts:
        stage = ReusedAddress(scene, hosts, server_options="check inter 60s")
        stage.vanish(stage.serving_task(2, "old"))
        stage.start_other(is_ready=False)
        hosts.heal(2)
        stage.proxy.wait_status("new", "alive", 60)
        wait_until(lambda: not stage.serves(2), 10, "the end of the old server")
        stage.check_not_reached(1)


@test(seconds=120)
def test_reused_address_a_task_with_another_token_ends_the_last_server_of_the_backend(scene):
    """The new task takes the address between two of HAProxy's health checks, so no check fails."""
    tokens = {backend: {"trust": {"token": token_for(backend)}} for backend in (POOL, OTHER)}
    with Hosts(2) as hosts:
        settings = merged(WITH_TOKENS, {"gossip": {"key": KEY_TEXT}, "trust": {"dir": scene.path("trust")}})
        stage = ReusedAddress(scene, hosts, more=settings, server_options="check inter 60s")
        old = stage.task(2, "old", **tokens[POOL])
        wait_until(lambda: stage.serves(2), 30, "the old task in rotation")
        stage.vanish(old)
        hosts.heal(2)
        stage.task(2, "new", OTHER, **tokens[OTHER])
        wait_until(lambda: "new" in stage.answers(0.2, OTHER), 30, "the new task in its own backend")
        stage.check_not_reached(1)


def after_a_silence(scene, **settings):
    with Hosts(2) as hosts:
        stage = ReusedAddress(scene, hosts, **settings)
        stage.vanish(stage.serving_task(2, "old"))
        stage.proxy.wait_status("old", "failed", 60)
        stage.foreign_task()
        wait_until(lambda: not stage.serves(2), 20, "the silent server out of rotation")
        # Give the sidecar time to notice that the server is down.
        hold_true(lambda: not stage.serves(2), 2, "the silent server out of rotation")
        hosts.heal(2)
        stage.check_not_reached()
        stage.proxy.kill()  # The server must stay out while no sidecar runs, and after a new sidecar starts.
        stage.check_not_reached(1)
        stage.proxy.start()
        stage.check_not_reached(2)


@test(seconds=150)
def test_reused_address_the_floor_does_not_hold_a_silent_server_for_another_clusters_task(scene):
    after_a_silence(scene)


@test(seconds=150)
def test_reused_address_nor_a_slot(scene):
    after_a_silence(scene, slots=4)


@test(seconds=150)
def test_reused_address_nor_a_server_without_a_check(scene):
    after_a_silence(scene, server_options="maxconn 100")


@test(seconds=150)
def test_reused_address_a_server_whose_check_was_stopped_returns_with_its_task_under_the_next_sidecar(scene):
    with Hosts(2) as hosts:
        stage = ReusedAddress(scene, hosts)
        stage.serving_task(2, "old")
        hosts.drop(2, "")
        wait_until(lambda: not stage.serves(2), 20, "the silent server down")
        hold_true(lambda: not stage.serves(2), 2, "the silent server down")
        stage.proxy.kill()
        hosts.heal(2)
        stage.proxy.start()
        wait_until(lambda: "old" in stage.answers(0.2), 60, "an answer of the task")
        stage.proxy.kill()
        hosts.drop(2, "")
        wait_until(lambda: not stage.serves(2), 20, "HAProxy's check at work again")


def revived_by_haproxy_alone(scene, reloads):
    with Hosts(2) as hosts:
        stage = ReusedAddress(scene, hosts)
        old = stage.serving_task(2, "old")
        stage.proxy.kill()
        old.kill()
        wait_until(lambda: not stage.serves(2), 20, "HAProxy's check to fail")
        stage.foreign_task()
        # This is a known limit: while no sidecar runs, HAProxy sends requests to the address's new owner.
        wait_until(lambda: stage.serves(2), 20, "HAProxy's check to pass")
        mark = stage.proxy.log.mark()
        stage.proxy.start()
        if reloads:
            stage.proxy.log.wait_for("HAProxy connected", 10, mark)
            # After this delay, the sidecar has read HAProxy's servers but is still waiting for tasks to announce
            # themselves.
            time.sleep(1.5)
            stage.start_haproxy("-sf", str(stage.haproxy.program.pid))
            # The new HAProxy process starts without the server, so the check below could pass before the sidecar has
            # decided anything. Wait for the sidecar's log first.
            stage.proxy.log.wait_for("server out of rotation", 20, mark)
        wait_until(lambda: not stage.serves(2), 20, "the end of the old server")
        stage.check_not_reached(1)


@test(seconds=120)
def test_reused_address_a_new_sidecar_ends_a_server_that_haproxy_alone_has_revived(scene):
    revived_by_haproxy_alone(scene, reloads=False)


@test(seconds=120)
def test_reused_address_a_reload_does_not_hide_that_haproxy_alone_has_revived_a_server(scene):
    revived_by_haproxy_alone(scene, reloads=True)


@test(seconds=120)
def test_reused_address_the_state_file_restores_no_server_where_another_clusters_task_is(scene):
    with Hosts(3) as hosts:
        stage = ReusedAddress(scene, hosts, state_file=scene.path("pool.json"))
        old = stage.serving_task(2, "old")
        stage.serving_task(3, "stays")
        wait_until(lambda: all(n in Log(scene.path("pool.json")).text() for n in ('"old"', '"stays"')), 15, "the file")
        stage.proxy.kill()
        stage.haproxy.kill()
        old.kill()
        stage.foreign_task()
        hosts.drop(3, GOSSIP_ALONE)  # Blocked gossip alone must not prevent a server from being restored.
        stage.start_haproxy()
        stage.proxy.start()
        wait_until(lambda: "stays" in stage.check_not_reached(0.5), 20, "the server whose gossip is cut")
        stage.check_not_reached(1)


@test(seconds=90)
def test_reused_address_a_key_of_another_backend_ends_the_server_of_a_key_that_has_not_expired(scene):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy(pools=(POOL, OTHER))
    scene.sidecar(haproxy, more=merged(cluster.settings(), {"haproxy": {"server_options": "check inter 60s"}}))
    listen = f"127.0.0.1:{free_port()}"

    def task(name, backend):
        return scene.task([], name, more=merged(cluster.settings(ttl="60s", value="json"),
                                                {"task": {"backend": backend, "listen": listen}}))

    def serves(backend):
        return any(row.in_rotation for row in haproxy.servers(backend) or [])
    old = task("old", POOL)
    wait_until(lambda: serves(POOL), 20, "the first task in rotation")
    hold_true(lambda: serves(POOL), 1, "the first task in rotation")
    old.kill()
    wait_until(lambda: not accepts_tcp(listen), 10, "its port to be free")
    task("new", OTHER)
    wait_until(lambda: serves(OTHER) and not serves(POOL), 20, "the second task alone in rotation")
