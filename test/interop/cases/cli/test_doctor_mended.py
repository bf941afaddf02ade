"""Tests that `shoal doctor` stops reporting a problem once it has been fixed."""
import socket
import time

from rig import KEY_TEXT, POOL, check, free_port, test, wait_until
from rig.cli.doctor import of, wait_for
from rig.cli.settings_file import rewrite


def wait_without(shoal, words):
    wait_until(lambda: words not in str(of(shoal)), 10, f"no finding of {shoal.name} with `{words}`", every=0.2)


@test(seconds=60)
def test_a_mended_refusal_is_gone_although_the_server_is_on_standby(scene):
    haproxy = scene.haproxy(slots=2)
    proxy = scene.sidecar(haproxy, more={"haproxy": {"method": "slots"}})
    tasks = [scene.task(proxy, name) for name in "ab"]
    proxy.command("wait", "--serving", "2")
    closed = socket.create_server(("127.0.0.1", free_port()))
    with closed:
        late = scene.task(proxy, "late", more={"task": {"advertise_port": closed.getsockname()[1]},
                                               "node": {"tags": {"version": "v2"}}})
        wait_for(late, "slots of the backend")
        proxy.command("share", POOL, "version=v2", "0%")
        tasks[0].stop()
        proxy.command("wait", "--serving", "1", "--tag", "version=v2")
    wait_until(lambda: any(s.operational == 0 and not s.admin & 1 for s in haproxy.servers()), 20, "its check fails")
    for shoal in (proxy, late):
        wait_for(shoal, "health check|cannot be reached")
        check("slots of the backend" not in str(of(shoal)), f"{of(shoal)}")


@test(seconds=60)
def test_a_mended_check_is_seen_without_waiting_for_the_next_reconciliation(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"haproxy": {"reconcile_interval": "1h", "server_options": ""}})
    scene.task(proxy, "a")
    haproxy.wait_in_rotation("a")
    server = f"set server {POOL}/{haproxy.server_of('a').name}"
    haproxy.tell(f"{server} health down")
    scene.task(proxy, "b")  # Adding a task makes the sidecar reread HAProxy's server table.
    wait_for(proxy, "health check of")
    haproxy.tell(f"{server} health up")
    wait_without(proxy, "health check of")


@test(seconds=90, home="long-variations")
def test_a_mended_port_is_tried_when_doctor_asks_the_task(scene):
    port = free_port()
    task = scene.task(scene.sidecar(scene.haproxy()), "a", more={"task": {"advertise_port": port}})
    wait_for(task, "connection refused")
    time.sleep(38)  # Wait until the sidecar's backoff between connection attempts has reached its maximum.
    with socket.create_server(("127.0.0.1", port)):
        wait_without(task, "connection refused")


@test(seconds=60)
def test_a_mended_key_and_a_mended_list_of_seeds_are_not_reported(scene):
    proxy = scene.member("proxy", join=[f"127.0.0.1:{free_port()}"])
    wait_for(proxy, "cannot be joined")
    rewrite(proxy, {"gossip": {"join": []}})
    wait_without(proxy, "cannot be joined")
    sealed = scene.task(proxy, "sealed", more={"gossip": {"key": KEY_TEXT}})
    wait_for(proxy, "its gossip cannot be read")
    sealed.kill()
    scene.task(proxy, "open")
    wait_without(proxy, "its gossip cannot be read")
