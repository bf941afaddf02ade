"""Tests that an unresponsive host delays requests by only a few seconds, and that packet loss, short pauses and slow
responses take no server out of rotation.

The test process runs on host 1, with HAProxy and the sidecar. Gossip keeps its default timing, so the sidecar must
detect an unresponsive host before gossip does."""
import collections
import contextlib
import ctypes
import http.client
import json
import os
import pathlib
import queue
import re
import signal
import socket
import threading
import time

from programs.websocket import TEXT, frame, new_key, read_frame
from rig import (POOL, PYTHON, WORKER, Skip, Worker, can_abort_connections, check, etcd, freeze, hold_true, keeping,
                 merged, test, wait_until)
from rig.haproxy.reloads import ReloadedHAProxy
from rig.haproxy.written_file import Reloading
from rig.hosts import Hosts, inside, run, shoal_on

REASON = "its host does not answer"
PORT = 8000
# A request to an unresponsive host must succeed on another host within this many seconds. The goal is 5 s on an idle
# machine. Without shoal's help, HAProxy's TCP keep-alive takes 8 to 10 s.
ANSWERED_WITHIN = 7.5


class RemoteBackend:
    """Runs HAProxy and a sidecar on host 1, and one task on every other host: t2 on host 2, t3 on host 3, and so on."""

    def __init__(self, scene, hosts, privileged=False, by_etcd=False, net="10.77.0.", way="-sf with -x",
                 reloads=False, connect_timeout="1s", ejects=True, **options):
        self.scene, self.hosts = scene, hosts
        with open(f"/run/netns/{hosts.names[0]}", "rb") as f:
            check(ctypes.CDLL(None).setns(f.fileno(), 0) == 0, "cannot enter host 1")
        written = Reloading(scene, **options) if reloads else None
        haproxy = written or ReloadedHAProxy(scene, way, **options)
        if not written:
            config = pathlib.Path(haproxy.config)
            config.write_text(config.read_text("utf-8").replace("connect 1s", f"connect {connect_timeout}"), "utf-8")
        self.haproxy = haproxy.start()
        self.frees_requests = self.haproxy.version().startswith("2.6.12") or (privileged and can_abort_connections())
        at = (lambda host, port: f"[{net}{host}]:{port}") if ":" in net else (lambda host, port: f"{net}{host}:{port}")
        settings = {"role": "sidecar", "node": {"name": "proxy"}, "gossip": {"bind": at(1, 7946)},
                    "haproxy": {"socket": self.haproxy.socket, "backend": POOL, "eject": ejects,
                                "method": "slots" if options.get("slots") else "auto"}}
        if written:
            settings = merged(settings, written.settings("reload", socket=f"master@{written.master}"))
        store = etcd.Cluster(scene) if by_etcd else None
        self.proxy = shoal_on(scene, hosts, 1, "proxy", merged(settings, store.settings() if store else {}))
        self.proxy.inside = keeping("net_admin") if privileged else []
        self.proxy.start()
        self.addresses = {host: f"{net}{host}" for host in range(2, len(hosts.names) + 1)}
        self.tasks = {}
        for host in self.addresses:
            name, log = f"t{host}", scene.path(f"t{host}.worker")
            self.tasks[host] = shoal_on(scene, hosts, host, name, {
                "role": "task", "node": {"name": name},
                "gossip": {"bind": at(host, 7946), "join": [] if store else [at(1, 7946)]},
                "task": {"backend": POOL, "listen": at(host, PORT)},
                "worker": {"command": [PYTHON, WORKER, "--name", name, "--log",
                                       log]}}).start()
            self.tasks[host].worker = Worker(log)
            if store:
                store.put(etcd.PREFIX + name, at(host, PORT))
        self.wait_whole()
        if not store:
            wait_until(lambda: self.lifelines() == len(self.tasks), 20, "the lifelines", every=0.1)

    def lifelines(self):
        count = 0
        for table in ("tcp", "tcp6"):
            with open(f"/proc/{self.proxy.pid}/net/{table}", encoding="ascii") as f:
                rows = [line.split() for line in f]
            count += sum(r[1].endswith(f":{7946:04X}") and r[3] == "01" and r[5].startswith("02:") for r in rows)
        return count

    def hosts_where(self, condition):
        rows = {row.address for row in self.haproxy.servers() or [] if condition(row)}
        return {host for host, address in self.addresses.items() if address in rows}

    def serving(self):
        return self.hosts_where(lambda row: row.in_rotation)

    def enabled(self):
        """Returns the hosts whose servers shoal has left enabled, even if they fail HAProxy's health check."""
        return self.hosts_where(lambda row: not row.admin & 0x09 and row.weight > 0)

    def wait_whole(self):
        wait_until(lambda: self.serving() == set(self.addresses), 60, "all in rotation", every=0.05)

    def link(self, host, state):
        run(*inside(self.hosts._switch), "ip", "link", "set", f"p{host}", state)

    def pause_link(self, host):
        """Drops the host's packets for one second. An nftables timeout ends the pause, so a slow test cannot prolong
        it."""
        run(*self.hosts.on(host, "nft", "add table inet pause; add set inet pause off { type ifname; flags timeout; }; "
                                        "add chain inet pause in { type filter hook input priority 0; }; "
                                        "add chain inet pause out { type filter hook output priority 0; }; "
                                        "add rule inet pause in iifname @off drop; "
                                        "add rule inet pause out oifname @off drop; "
                                        "add element inet pause off { eth0 timeout 1s }"))

    def reason_of(self, host):
        rows = json.loads(self.proxy.command("servers", "-o", "json"))["servers"]
        return next((row.get("reason") for row in rows if self.addresses[host] in row["address"]), None)


class Clients:
    """Sends each request from its own thread, reusing an idle keep-alive connection if possible. It never retries."""

    def __init__(self, port):
        self._port, self._idle, self._threads, self._ends = port, queue.LifoQueue(), [], threading.Event()
        self.answers = []  # Each entry is (duration in seconds, HTTP status or error, worker's name).

    def send(self, path="/", method="GET", kept=True):
        def ask():
            began, connection = time.monotonic(), http.client.HTTPConnection("127.0.0.1", self._port, timeout=40)
            with contextlib.suppress(queue.Empty):
                connection = self._idle.get_nowait() if kept else connection
            try:
                connection.request(method, path)
                answer = connection.getresponse()
                answer.read()
                self.answers.append((time.monotonic() - began, answer.status, answer.headers["x-worker"]))
                self._idle.put(connection)
            except (OSError, http.client.HTTPException) as error:
                self.answers.append((time.monotonic() - began, repr(error), None))
        self._threads.append(threading.Thread(target=ask, daemon=True))
        self._threads[-1].start()

    def steadily(self, path):
        """Starts sending 40 requests a second, for at most a minute."""
        def load():
            for _ in range(2400):
                if self._ends.wait(0.025):
                    return
                self.send(path)
        self._threads.append(threading.Thread(target=load, daemon=True))
        self._threads[-1].start()
        wait_until(lambda: len(self.answers) > 80, 30, "traffic")
        return self

    def end_load(self):
        self._ends.set()

    def finish(self):
        self.end_load()
        for thread in self._threads:
            thread.join()

    def slowest(self):
        """Stops the load, checks that every request succeeded, and returns the longest duration in seconds."""
        self.finish()
        failed = [answer for answer in self.answers if answer[1] != 200]
        check(not failed, f"{len(failed)} of {len(self.answers)} requests failed: {failed[:5]}")
        return max(answer[0] for answer in self.answers)


def sessions_at(cluster):
    rows = [row.split(",") for row in cluster.haproxy.tell(f"show stat {POOL} 4 -1").splitlines()]
    return [int(row[4]) for row in rows if len(row) > 4 and row[1].startswith("shoal-")]


def occupy_all(cluster, clients, path, method="GET"):
    """Sends two requests for `path` per server, one after another, so that round robin keeps every server busy."""
    for count in range(1, 2 * len(cluster.tasks) + 1):
        clients.send(path, method, kept=False)
        wait_until(lambda: sum(sessions_at(cluster)) + len(clients.answers) >= count, 10, "a request at a server")


def silence_under_load(scene, cluster, cut, heal):
    """Cuts off host 2 under load, and checks that no request fails.

    Requests take 200 ms, so that HAProxy has both busy and idle connections to the host when it is cut off."""
    clients = Clients(cluster.haproxy.http_port).steadily("/slow?ms=200")
    cut(2)
    began = time.monotonic()
    wait_until(lambda: 2 not in cluster.serving(), 20, "out of rotation")
    out = time.monotonic() - began
    cluster.proxy.log.wait_for(f'"reason":"{REASON}"', 20)
    said = time.monotonic() - began
    wait_until(lambda: cluster.enabled() == set(cluster.tasks) - {2}, 5, "that server alone taken out")
    check(cluster.reason_of(2) in (REASON, "gossip reports this member as failed or left"), cluster.reason_of(2))
    if not cluster.frees_requests:
        cluster.proxy.log.wait_for("requests may wait for a silent host", 20)
        heal(2)
    slowest = clients.slowest()
    scene.say(f"HAProxy {cluster.haproxy.version()}: no new request after {out:.1f} s, the reason after {said:.1f} s, "
              f"the slowest request {slowest:.1f} s")
    if cluster.frees_requests:
        check(slowest < ANSWERED_WITHIN, f"a request took {slowest:.1f} s")
        heal(2)
    cluster.wait_whole()


@test(seconds=120)
def test_requests_for_a_host_whose_link_is_down_are_answered_by_others(scene):
    with Hosts(4) as hosts:
        cluster = RemoteBackend(scene, hosts, privileged=True)
        silence_under_load(scene, cluster, lambda host: cluster.link(host, "down"),
                           lambda host: cluster.link(host, "up"))


@test(seconds=120)
def test_a_sidecar_without_capabilities_frees_them_where_haproxy_retries_and_fails_none_elsewhere(scene):
    with Hosts(4) as hosts:
        cluster = RemoteBackend(scene, hosts, slots=4)
        silence_under_load(scene, cluster, lambda host: hosts.drop(host, ""), hosts.heal)


@test(seconds=400, home="long-variations")
def test_two_hosts_that_fail_at_once_cost_only_the_requests_that_reached_both(scene):
    """The shipped haproxy.cfg has `tcp-response` rules that stop retrying a request once it has reached two workers.

    This test prints how many requests fail with those rules, and how many fail with a plain `retries 3` or `retries 1`
    instead."""
    with Hosts(5) as hosts:
        cluster = RemoteBackend(scene, hosts, privileged=True)
        if not cluster.frees_requests:
            raise Skip("this kernel cannot abort connections")
        config = pathlib.Path(cluster.haproxy.config)
        shipped = config.read_text("utf-8")
        unlimited = re.sub(r"(?m)^ *tcp-response .*\n", "", shipped)
        for name, text in (("retries 3 alone", unlimited), ("retries 1", unlimited.replace("retries 3", "retries 1")),
                           ("as shipped", shipped)):
            config.write_text(text, "utf-8")
            cluster.haproxy.reload()
            statuses = collections.Counter()
            for _ in range(3):
                cluster.wait_whole()
                wait_until(lambda: cluster.lifelines() == len(cluster.tasks), 60, "the lifelines", every=0.1)
                clients = Clients(cluster.haproxy.http_port).steadily("/slow?ms=200")
                for host in (2, 3):
                    cluster.link(host, "down")
                wait_until(lambda: cluster.serving() == {4, 5}, 20, "both out of rotation")
                clients.finish()
                statuses.update(answer[1] for answer in clients.answers)
                for host in (2, 3):
                    cluster.link(host, "up")
            scene.say(f"{name}: {dict(statuses)}")
        # A 503 means that a request used up its retries without reaching a worker, which must be rare.
        check(statuses[503] <= statuses.total() / 50 and set(statuses) <= {200, 502, 503}, f"{statuses}")


@test(seconds=120)
def test_a_silent_host_that_only_etcd_knows_is_out_while_its_key_stays(scene):
    with Hosts(4) as hosts:
        cluster = RemoteBackend(scene, hosts, by_etcd=True, net="fd77::")
        silence_under_load(scene, cluster, lambda host: hosts.drop(host, ""), hosts.heal)


def silence_while_requests_connect(scene, reloads_after_it):
    """With the common `timeout connect 5s`, some requests are still connecting to the unresponsive host when the
    sidecar aborts the established connections to it."""
    with Hosts(4) as hosts:
        cluster = RemoteBackend(scene, hosts, connect_timeout="5s")
        clients = Clients(cluster.haproxy.http_port).steadily("/slow?ms=200")
        hosts.drop(2, "")
        for _ in range(9):
            clients.send(kept=False)
        wait_until(lambda: 2 not in cluster.serving(), 20, "out of rotation")
        if reloads_after_it:
            clients.end_load()
            cluster.haproxy.reload()
        if not cluster.frees_requests:
            cluster.proxy.log.wait_for("requests may wait for a silent host", 20)
            hosts.heal(2)
        slowest = clients.slowest()
        check(slowest < 20, f"a request took {slowest:.1f} s")  # No request may wait until `timeout server` expires.


@test(seconds=120)
def test_requests_that_are_still_connecting_to_a_silent_host_are_not_lost(scene):
    silence_while_requests_connect(scene, reloads_after_it=False)


@test(seconds=120)
def test_requests_that_are_still_connecting_in_an_old_process_are_not_lost(scene):
    silence_while_requests_connect(scene, reloads_after_it=True)


def silence_after_a_reload(scene, cluster):
    clients = Clients(cluster.haproxy.http_port)
    occupy_all(cluster, clients, "/slow?ms=2000")
    cluster.hosts.drop(2, "")
    cluster.haproxy.reload()
    slowest = clients.slowest() - 2
    scene.say(f"HAProxy {cluster.haproxy.version()}: the slowest request lost {slowest:.1f} s")
    check(slowest < (ANSWERED_WITHIN if cluster.frees_requests else 20), f"a request lost {slowest:.1f} s")


@test(seconds=90)
def test_requests_in_an_old_process_are_freed_too(scene):
    with Hosts(3) as hosts:
        silence_after_a_reload(scene, RemoteBackend(scene, hosts, privileged=True))


@test(seconds=90)
def test_requests_in_an_old_process_are_freed_without_capabilities(scene):
    with Hosts(3) as hosts:
        silence_after_a_reload(scene, RemoteBackend(scene, hosts, way="SIGUSR2 to the master"))


def silence_in_mode_reload(scene, privileged):
    with Hosts(4) as hosts:
        cluster = RemoteBackend(scene, hosts, privileged, reloads=True)
        clients = Clients(cluster.haproxy.http_port).steadily("/slow?ms=200")
        hosts.drop(2, "")
        wait_until(lambda: cluster.enabled() == {3, 4}, 20, "that server alone taken out")
        if not cluster.frees_requests:
            cluster.proxy.log.wait_for("requests may wait for a silent host", 20)
            return
        slowest = clients.slowest()
        scene.say(f"HAProxy {cluster.haproxy.version()}: the slowest request took {slowest:.1f} s")
        check(slowest < ANSWERED_WITHIN, f"a request took {slowest:.1f} s")


@test(seconds=90)
def test_requests_are_freed_in_mode_reload_without_capabilities(scene):
    silence_in_mode_reload(scene, privileged=False)


@test(seconds=90, home="long-variations")
def test_requests_are_freed_in_mode_reload_by_the_kernel(scene):
    silence_in_mode_reload(scene, privileged=True)


@test(seconds=60)
def test_a_silent_host_is_found_before_gossip_misses_it_without_any_traffic(scene):
    with Hosts(3) as hosts:
        cluster = RemoteBackend(scene, hosts)
        hosts.drop(2, "")
        began = time.monotonic()
        cluster.proxy.log.wait_for(rf'"event":"server out of rotation".*"node":"t2".*"reason":"{REASON}"', 20)
        scene.say(f"the reason after {time.monotonic() - began:.1f} s")
        hosts.heal(2)
        cluster.wait_whole()


def open_websocket(port):
    connection = socket.create_connection(("127.0.0.1", port), timeout=20)
    connection.sendall(f"GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                       f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {new_key()}\r\n\r\n".encode())
    check(b" 101 " in connection.recv(4096), "no websocket")
    return connection


def echoes(connection):
    def receive():
        part = connection.recv(4096)
        check(part, "a websocket was cut")
        return part
    connection.sendall(frame(TEXT, b"still there", masked=True))
    return read_frame(receive, b"")[1] == b"still there"


@test(seconds=120)
def test_lost_packets_and_pauses_of_a_second_take_nobody_out_and_cut_no_slow_request(scene):
    with Hosts(4) as hosts:
        # A pause as long as `timeout connect` makes HAProxy's attempts fail, which is a reason for an ejection.
        cluster = RemoteBackend(scene, hosts, privileged=True, ejects=False)
        slow = Clients(cluster.haproxy.http_port)
        occupy_all(cluster, slow, "/slow?ms=20000", "POST")
        websockets = [open_websocket(cluster.haproxy.http_port) for _ in cluster.tasks]
        clients = Clients(cluster.haproxy.http_port).steadily("/")

        def nobody_is_taken_out(seconds):
            hold_true(lambda: cluster.enabled() == set(cluster.tasks), seconds, "nobody is taken out", every=0.05)
        for host in cluster.tasks:
            cluster.pause_link(host)
            nobody_is_taken_out(1.7)
        for pid in (cluster.tasks[2].worker.pid, cluster.tasks[3].pid, cluster.proxy.pid, cluster.haproxy.pid):
            freeze(pid)
            time.sleep(1)
            os.kill(pid, signal.SIGCONT)
            nobody_is_taken_out(0.3)
        hosts.drop(1, "numgen random mod 100 < 5")
        nobody_is_taken_out(9)
        hosts.heal(1)
        clients.slowest()
        slow.slowest()
        check(all(map(echoes, websockets)), "a websocket answers nonsense")
        check(not cluster.proxy.log.find("server out of rotation"), "a server was taken out for a moment")


@test(seconds=90)
def test_a_host_that_takes_no_new_connection_and_no_gossip_keeps_its_slow_requests(scene):
    with Hosts(3) as hosts:
        cluster = RemoteBackend(scene, hosts, privileged=True)
        slow = Clients(cluster.haproxy.http_port)
        occupy_all(cluster, slow, "/slow?ms=9000", "POST")
        hosts.drop(2, "meta l4proto udp", "tcp dport 7946", "tcp sport 7946", "tcp flags syn")
        wait_until(lambda: 2 not in cluster.enabled(), 20, "out of rotation")
        slow.slowest()


@test(seconds=90)
def test_the_floor_holds_and_requests_wait_when_all_hosts_fall_silent_at_once(scene):
    with Hosts(5) as hosts:
        cluster = RemoteBackend(scene, hosts)
        slow = Clients(cluster.haproxy.http_port)
        occupy_all(cluster, slow, "/slow?ms=3000", "POST")
        hosts.drop(1, "")
        hold_true(lambda: len(cluster.enabled()) >= 2, 4.5, "half of the servers stay", every=0.05)
        hosts.heal(1)
        slow.slowest()
        cluster.wait_whole()
