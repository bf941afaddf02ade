"""A task ends without a word, and another service gets its address and port. The backend's clients must not reach it.

Host 1 has HAProxy and the sidecar, host 2 the address that is reused, host 3 the tasks that stay."""
import json
import os
import subprocess
import time

import etcd
from harness import (HERE, POOL, PYTHON, HAProxy, Log, Worker, accepts_tcp, check, free_port, hold_true, merged, test,
                     wait_until)
from test_network import Hosts, shoal_on

OTHER = "other"
ANOTHER_KEY = "YW5vdGhlciBjbHVzdGVyJ3Mga2V5LCAzMiBieXRlcy4="
GOSSIP_ALONE = "meta l4proto { tcp, udp } th dport 7946-7999"
ASK = """
import collections, http.client, json, sys, time
seen, end = collections.Counter(), time.monotonic() + float(sys.argv[3])
while time.monotonic() < end:
    try:
        connection = http.client.HTTPConnection(sys.argv[1], timeout=float(sys.argv[4]))
        connection.request("GET", "/", headers={"Host": sys.argv[2]})
        seen[connection.getresponse().headers["x-worker"] or "nobody"] += 1
    except OSError:
        seen["nobody"] += 1
    time.sleep(0.02)
print(json.dumps(seen))
"""


class Stage:
    def __init__(self, scene, hosts, slots=0, more=None, **haproxy_settings):
        self.scene, self.hosts = scene, hosts
        self.haproxy = HAProxy(scene, pools=(POOL, OTHER), hold=False, slots=slots)
        self.start_haproxy()
        method = {"method": "slots"} if slots else {}
        self.proxy = shoal_on(scene, hosts, 1, "proxy", merged({
            "role": "sidecar", "node": {"name": "proxy"}, "gossip": {"profile": "local"},
            "haproxy": {"socket": self.haproxy.socket, "backend": POOL, "grace": "10s", "reconcile_interval": "1s",
                        **method, **haproxy_settings}}, more or {})).start()

    def start_haproxy(self, *words):
        command = self.hosts.on(1, "haproxy", "-db", "-f", self.haproxy.config, *words)
        self.haproxy.program = self.scene.run("haproxy", command)
        wait_until(lambda: self.haproxy.servers() is not None, 10, "HAProxy's runtime socket")

    def task(self, host, name, backend=POOL, **more):
        log = self.scene.path(f"{name}.worker")
        task = shoal_on(self.scene, self.hosts, host, name, merged({
            "role": "task", "node": {"name": name}, "gossip": {"profile": "local", "join": "10.77.0.1"},
            "task": {"backend": backend, "listen": "0.0.0.0:9000"},
            "worker": {"command": [PYTHON, os.path.join(HERE, "worker.py"), "--name", name, "--log", log]}},
            more))
        task.worker = Worker(log)
        return task.start()

    def serving_task(self, host, name):
        task = self.task(host, name)
        wait_until(lambda: self.serves(host), 30, f"{name} in rotation")
        return task

    def start_other(self, is_ready):
        """A task of the other backend. Its worker answers, even if it never says that it is ready."""
        self.task(2, "new", OTHER, **({} if is_ready else {"worker": {"ready": "notify"}}))
        self.wait_answers("new")

    def foreign_task(self):
        """Of another cluster."""
        task = self.task(2, "new", gossip={"key": ANOTHER_KEY, "join": "10.77.0.9"})
        self.wait_answers("new")
        return task

    def wait_answers(self, name):
        wait_until(lambda: name in self.answers(0.1, host=2, at="10.77.0.2:9000"), 30, f"{name} to answer")

    def row(self, host):
        return next((row for row in self.haproxy.servers() or [] if row.address == f"10.77.0.{host}"), None)

    def serves(self, host):
        row = self.row(host)
        return row is not None and row.in_rotation

    def answers(self, seconds, backend=POOL, host=1, at=None, patience=0.5):
        at = at or f"127.0.0.1:{self.haproxy.http_port}"
        command = self.hosts.on(host, PYTHON, "-c", ASK, at, backend, str(seconds), str(patience))
        return json.loads(subprocess.run(command, check=True, capture_output=True, timeout=seconds + 30).stdout)

    def vanish(self, task):
        """Its host falls silent, and is without it when it is back."""
        self.hosts.drop(2, "")
        task.kill()

    def check_not_reached(self, seconds=3, patience=0.5):
        seen = self.answers(seconds, patience=patience)
        check("new" not in seen, f"the backend's clients were answered by {seen}")
        return seen


def while_the_sidecar_is_away(scene, slots=0, is_ready=True):
    with Hosts(3) as hosts:
        stage = Stage(scene, hosts, slots)
        old = stage.serving_task(2, "old")
        stage.serving_task(3, "stays")
        stage.proxy.kill()
        old.kill()
        stage.start_other(is_ready)
        stage.proxy.start()
        stage.proxy.wait_for_control_socket()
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
    """So soon that no check notices a gap."""
    with Hosts(2) as hosts:
        stage = Stage(scene, hosts, server_options="check inter 60s")
        stage.vanish(stage.serving_task(2, "old"))
        stage.start_other(is_ready=False)
        hosts.heal(2)
        stage.proxy.wait_status("new", "alive", 60)
        wait_until(lambda: not stage.serves(2), 10, "the end of the old server")
        stage.check_not_reached(1)


def after_a_silence(scene, **settings):
    with Hosts(2) as hosts:
        stage = Stage(scene, hosts, **settings)
        stage.vanish(stage.serving_task(2, "old"))
        stage.proxy.wait_status("old", "failed", 60)
        stage.foreign_task()
        wait_until(lambda: not stage.serves(2), 20, "the silent server out of rotation")
        hold_true(lambda: not stage.serves(2), 2, "the silent server out of rotation")  # The sidecar sees that.
        hosts.heal(2)
        stage.check_not_reached()
        stage.proxy.kill()  # Neither HAProxy alone nor the next sidecar brings it back.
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
        stage = Stage(scene, hosts)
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
        stage = Stage(scene, hosts)
        old = stage.serving_task(2, "old")
        stage.proxy.kill()
        old.kill()
        wait_until(lambda: not stage.serves(2), 20, "HAProxy's check to fail")
        stage.foreign_task()
        wait_until(lambda: stage.serves(2), 20, "HAProxy's check to pass")  # The window that remains.
        mark = stage.proxy.log.mark()
        stage.proxy.start()
        if reloads:
            stage.proxy.log.wait_for("HAProxy connected", 10, mark)
            time.sleep(1.5)  # It has read HAProxy by then, and still waits for the tasks to speak.
            stage.start_haproxy("-sf", str(stage.haproxy.program.pid))
            stage.proxy.log.wait_for("server out of rotation", 20, mark)  # The new process lacks it for a moment.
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
        stage = Stage(scene, hosts, state_file=scene.path("pool.json"))
        old = stage.serving_task(2, "old")
        stage.serving_task(3, "stays")
        wait_until(lambda: all(n in Log(scene.path("pool.json")).text() for n in ('"old"', '"stays"')), 15, "the file")
        stage.proxy.kill()
        stage.haproxy.kill()
        old.kill()
        stage.foreign_task()
        hosts.drop(3, GOSSIP_ALONE)  # That alone keeps no server out.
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
