"""Tests that every haproxy.mode removes the same servers, and that stopping a task fails no request. One sidecar for
each mode watches the same etcd. The keys hold either plain addresses or JSON."""
import contextlib
import json
import re
import signal
import socket
import threading

from rig import check, etcd, hold_true, merged, test, wait_until
from rig.clients import Load
from rig.haproxy.reloads import signal_reload
from rig.haproxy.written_file import Written

# This is the delay between writing haproxy.cfg and reloading. A stopping task always waits at least 1 s. The delay is
# longer, so that requests fail unless the task also waits until HAProxy has stopped using it.
SLOW_SECONDS = 1.5


class Proxy(Written):
    """Runs a HAProxy and its sidecar. `mode` is a value of haproxy.mode, or "blind" for render mode without a runtime
    socket."""

    def __init__(self, scene, of_etcd, mode):
        super().__init__(scene, name=f"haproxy-{mode}")
        self.mode, self.template = mode, scene.path(f"{mode}.template")
        self.write_template(self.original)
        self.master = self.haproxy.program = scene.run(self.haproxy.name, ["haproxy", "-W", "-db", "-f", self.file])
        wait_until(lambda: self.haproxy.servers() is not None, 15, "HAProxy's runtime socket")
        slow_reload = {"reload_command": ["sh", "-c", f"sleep {SLOW_SECONDS}; kill -USR2 {self.haproxy.pid}"]}
        settings = self.settings("render" if mode == "blind" else mode, **(slow_reload if mode == "reload" else {}))
        socket_path = scene.path("none.sock") if mode == "blind" else None
        self.sidecar = scene.sidecar(self.haproxy, mode, socket_path, more=merged(settings, of_etcd))
        self.loaded = self.text()

    def reload_for_each_change(self, ended):
        """Reloads HAProxy whenever haproxy.cfg changes, because a sidecar in render mode only writes the file. In
        "blind" mode the reload is immediate, since the sidecar cannot see it and assumes that it is done after 3 s."""
        while not ended.wait(0.2):
            if self.text() == self.loaded or ended.wait(SLOW_SECONDS if self.mode == "render" else 0):
                continue
            self.loaded, before = self.text(), self.haproxy.info().get("Pid")
            signal_reload(self.haproxy.pid)
            for _ in range(20):
                if ended.wait(0.1) or self.haproxy.info().get("Pid") not in (None, before):
                    break
            else:
                self.loaded = None  # Retry, because HAProxy's master ignores signals while it is busy.

    def ports(self):
        """Returns the ports of the servers with a nonzero weight in haproxy.cfg, or None if the running HAProxy has
        different servers."""
        in_file = set(map(int, re.findall(r"(?m)^ *server shoal-\S+ \S+:(\d+) id \d+ weight [1-9]", self.text())))
        listed = {s.port for s in self.haproxy.servers() or [] if s.in_rotation or self.mode != "runtime"}
        return in_file if in_file == listed else None


@contextlib.contextmanager
def all_modes(scene, cluster):
    cluster.add_user("task", "writes")
    # Write the tasks' password file here and not in start_tasks(), where a running task could read it half written.
    cluster.user_settings("task", "writes")
    cluster.add_user("sidecar", "reads", permission="read")
    of_etcd = cluster.settings(**cluster.user_settings("sidecar", "reads"))
    proxies = [Proxy(scene, of_etcd, mode) for mode in ("runtime", "reload", "render", "blind")]
    ended = threading.Event()
    reloaders = [threading.Thread(target=proxy.reload_for_each_change, args=(ended,)) for proxy in proxies[2:]]
    for reloader in reloaders:
        reloader.start()
    try:
        yield proxies
    finally:
        ended.set()
        for reloader in reloaders:
            reloader.join()


def wait_all(proxies, is_right, what):
    for proxy in proxies:
        wait_until(lambda: (ports := proxy.ports()) is not None and is_right(ports), 30, f"{proxy.mode}: {what}",
                   every=0.2)


def wait_only(proxies, tasks):
    wanted = {task.service for task in tasks}
    wait_all(proxies, lambda ports: ports == wanted, f"only {[task.name for task in tasks]}")


def start_tasks(scene, cluster, value, *names):
    user = {"user": "task", "password_file": scene.path("password-of-task")}
    tasks = [scene.task((), name, more=cluster.settings(value=value, **user)) for name in names]
    for task in tasks:
        stored = wait_until(lambda: cluster.get().get(etcd.PREFIX + task.name), 20, f"{task.name}'s key", every=0.2)
        task.service = int(re.search(r"127\.0\.0\.1:(\d+)", stored)[1])
    return tasks


def stop_most_under_load(proxies, tasks):
    # The load is so light that a task cannot infer from its traffic whether it is still in rotation.
    loads = [Load(proxy.haproxy.http_port, seconds=90, clients=1, pause_ms=150, kind="close") for proxy in proxies]
    for task in tasks[1:]:
        task.signal(signal.SIGTERM)
    for task in tasks[1:]:
        check(task.wait(40) == 0, f"{task.name} did not stop with 0")
        check(task.worker.first("end")["after_term"] == 0, f"{task.name} got requests after its SIGTERM")
    for proxy in proxies:
        check(etcd.served_ports(proxy.haproxy) <= {tasks[0].service}, f"{proxy.mode} has ended tasks in rotation")
    for proxy, load in zip(proxies, loads):
        result = load.result(more_than=3)
        check(result["failed"] == 0 and result["ok"] > 3, f"{proxy.mode}: {result}")
    wait_only(proxies, tasks[:1])


def tasks_come_and_go(scene, value):
    cluster = etcd.Cluster(scene)
    with all_modes(scene, cluster) as proxies:
        tasks = start_tasks(scene, cluster, value, *"abcdef")
        wait_only(proxies, tasks)
        stop_most_under_load(proxies, tasks)
        wait_until(lambda: len(cluster.leases()) == 1, 15, "no lease but that of the last task", every=0.3)
        # Kill the backend's tasks, so that they cannot announce their stop, and replace them with one new task.
        killed = [tasks[0], *start_tasks(scene, cluster, value, *"gh")]
        wait_only(proxies, killed)
        for task in killed:
            task.kill()
        cluster.delete(etcd.PREFIX, prefix=True)  # This simulates all leases expiring at once.
        wait_only(proxies, start_tasks(scene, cluster, value, "i"))


@test(seconds=150)
def test_in_every_mode_tasks_with_addresses_stop_without_a_failed_request_and_the_dead_leave(scene):
    tasks_come_and_go(scene, "address")


@test(seconds=150)
def test_in_every_mode_tasks_with_json_stop_without_a_failed_request_and_the_dead_leave(scene):
    tasks_come_and_go(scene, "json")


@test(seconds=150)
def test_in_every_mode_the_floor_holds_half_of_lost_keys_until_the_others_refuse(scene):
    cluster = etcd.Cluster(scene)
    with all_modes(scene, cluster) as proxies, contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=4000)) for _ in range(6)]
        ports = [listener.getsockname()[1] for listener in listeners]
        for proxy in proxies:
            proxy.sidecar.log.wait_for('"event":"etcd read', 20)
        lease = cluster.grant(300)

        def put(number, weight=100):
            address = f"127.0.0.1:{ports[number]}"
            value = json.dumps({"address": address, "weight": weight}) if number % 2 == 0 else address
            cluster.put(f"{etcd.PREFIX}web-{number}", value, lease)
        for number in range(6):
            put(number)
        wait_all(proxies, lambda served: served == set(ports), "all six")
        put(0, weight=37)
        for proxy in proxies:
            wait_until(lambda: " weight 37 " in proxy.text(), 20, f"{proxy.mode}: the new weight in the file")
        for number in range(1, 4):
            cluster.delete(f"{etcd.PREFIX}web-{number}")
        wait_all(proxies, lambda served: served == {ports[0], *ports[4:]}, "three have left")
        for number in (4, 5):
            cluster.delete(f"{etcd.PREFIX}web-{number}")
        for proxy in proxies:
            proxy.sidecar.log.wait_for('"event":"server held in rotation', 20)
        hold_true(lambda: all(len(proxy.nodes()) == 3 for proxy in proxies), 2, "the floor holds two", every=0.2)
        for listener in listeners[1:4]:
            listener.close()
        wait_all(proxies, lambda served: len(served) == 2, "half of three")
        for listener in listeners[4:]:
            listener.close()
        wait_all(proxies, lambda served: served == {ports[0]}, "only the one with a key")
