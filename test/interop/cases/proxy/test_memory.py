"""Tests that `shoal proxy` stays within proxy.memory_limit, while a second service keeps answering.

The ordinary tests use small budgets. Those of the suite long-memory use 512M, and loads that would need a gigabyte."""
import collections
import contextlib
import os
import pathlib
import re
import select
import signal
import socket
import subprocess
import time

from rig import PROGRAMS, PYTHON, SHOAL, check, children_of, hold_true, resident_kib, test, wait_until
from rig.cli.http_port import sample
from rig.core.namespaces import own_tmpfs
from rig.proxy.crowd import UPGRADE, Crowd, MemoryWatch
from rig.proxy.proxy import Proxy, serving_task

CROWDED, OTHER = "crowded.localhost", "other.localhost"
IS_FULL = "a backend has as many requests as fit into memory, so further ones get 503"
ENDS_PROCESS = "memory is short, so the oldest HAProxy process is ended with its connections"
RESTARTS = "HAProxy has run out of memory and answers nobody, so it is restarted"
HOLDS = "memory is spent, so new connections wait"
ENDS_TRANSFERS = "memory is nearly spent, so stalled transfers are ended"
# Otherwise the kernel would take gigabytes for the stalled transfers, and then slow down all TCP on the machine.
SMALL_SOCKETS = "\n".join(f"tune.{buffer}.{side} 131072" for buffer in ("sndbuf", "rcvbuf")
                          for side in ("client", "server"))


class Site:
    """Runs a proxy with a service for the crowd, and a second service."""

    def __init__(self, scene, limit_mib, *options, sockets=SMALL_SOCKETS):
        self.scene, self.limit_mib = scene, limit_mib
        self.proxy = Proxy(scene, https=True, more={
            "proxy": {"memory_limit": f"{limit_mib}M", "access_log": False, "ca": "local",
                      "lines": {"global": sockets}},
            "log": {"level": "info"}})
        self.task = serving_task(scene, self.proxy, "crowded", CROWDED, backend="crowded", drain_timeout="1s",
                                 route_option=["plain_http=true", *options],
                                 more={"worker": {"command": [PYTHON, f"{PROGRAMS}/crowd_worker.py"]}})
        serving_task(scene, self.proxy, "other", OTHER, backend="other", route_option=["plain_http=true"])
        wait_until(self.shakes_hands, 30, "a certificate", every=0.2)

    def shakes_hands(self):
        with contextlib.suppress(OSError), self.crowd(tls=True) as crowd:
            return bool(crowd.connect())

    def crowd(self, tls=False, method="GET"):
        return Crowd(self.proxy.https_port if tls else self.proxy.http_port, CROWDED, tls, method)

    @contextlib.contextmanager
    def within_budget(self, load, linger=5):
        """Checks the memory and the second service during the `with` block, and for `linger` seconds after it."""
        with MemoryWatch(self.proxy, OTHER) as watch:
            yield
            hold_true(self.proxy.running, linger, "the proxy runs")
        self.scene.say(f"{load}: {watch.peak_mib} of {self.limit_mib} MiB, and {self.requests()} open requests")
        check(watch.peak_mib < self.limit_mib, f"{load}: the proxy takes {watch.peak_mib} of {self.limit_mib} MiB")
        check(set(watch.answers) == {"other"}, f"{load}: the second service's clients get {dict(watch.answers)}")

    def requests(self):
        return int(re.search(r"(?m)^crowded,BACKEND,\d*,\d*,(\d+)", self.proxy.tell("show stat -1 2 -1"))[1])

    def connections_max(self):
        return int(re.search(r"Hard_maxconn: (\d+)", self.proxy.tell("show info"))[1])

    def reload(self):
        before = self.proxy.haproxy_pid()
        self.proxy.signal(signal.SIGHUP)
        wait_until(lambda: self.proxy.haproxy_pid() != before, 60, "the reload", every=0.1)

    def reload_with_websockets(self, crowd, count):
        def open_in_current_process():
            # For a moment after a reload, the old process still accepts connections.
            crowd.open_websockets(1)
            return self.requests() > 0 or crowd.sockets.pop().close()
        for _ in range(count):
            wait_until(open_in_current_process, 30, "a websocket in the current process")
            self.reload()

    def old_processes(self):
        """Returns the number that the proxy reports."""
        return self.proxy.get("/v1/status")["sidecar"]["proxies"][0]["old_processes"]

    def has_logged(self, event):
        return event in self.proxy.log.text()

    def signal_worker(self, number):
        for pid in children_of(self.task.pid):
            if b"crowd_worker" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes():
                os.kill(pid, number)

    def fill(self, crowd, path, count, headers=""):
        """Sends requests until `count` are open. Those that come before the proxy has raised the limit are refused."""
        wait_until(lambda: crowd.get(50, path, headers) or self.requests() >= count, 90, f"{count} open requests",
                   every=0.2)

    def fill_with_late_downloads(self, crowd):
        """Opens more downloads than fit into 256M once they stall. Since HAProxy 3.4, they need less memory."""
        version = tuple(map(int, re.search(r"Version: (\d+)\.(\d+)", self.proxy.tell("show info")).groups()))
        self.fill(crowd, "/late", 1500 if version >= (3, 4) else 1000)

    def in_batches(self, count, open_some):
        """Calls `open_some` with numbers that add up to `count`. If the limit on descriptors allows one HAProxy process
        fewer connections than that, HAProxy is reloaded in between."""
        most = self.connections_max() - 500
        for done in range(0, count, most):
            if done:
                self.reload()
            open_some(min(most, count - done))


def check_stalled_downloads(site, count, headers=""):
    with site.crowd() as crowd:
        with site.within_budget(f"{count} stalled downloads"):
            crowd.get(count, "/download", headers)
        check(site.requests() > site.limit_mib * 0.8, f"only {site.requests()} downloads were admitted")
        check(site.has_logged(IS_FULL), "the log does not mention the refusals")
        check("as many requests as fit" in str(site.proxy.get("/v1/findings")), "doctor does not learn of the refusals")
        wait_until(lambda: sample(site.proxy.metrics(), "shoal_requests_failed_total", backend="crowded")
                   >= count - site.requests(), 20, "the refusals among the failed requests")
    # HAProxy may keep a quarter of the budget for its next requests.
    wait_until(lambda: resident_kib(site.proxy.haproxy_pid()) < site.limit_mib * 1024 / 4, 30, "the memory to return")
    check(site.proxy.client.who(CROWDED) == "crowd", "the service does not answer afterwards")


def check_slow_answers(site, method, refusal):
    def status_of(one):
        with contextlib.suppress(OSError):
            one.setblocking(False)
            return one.recv(12)[9:]
    with site.crowd(method=method) as crowd:
        site.fill(crowd, "/slow", 1000, "Content-Length: 0\r\n")
        with site.within_budget("slow answers"):
            site.signal_worker(signal.SIGUSR2)
        statuses = collections.Counter(map(status_of, crowd.sockets))
        check(statuses[b"200"] > 50 and statuses[refusal] > 400, f"the clients get {statuses}")
        check(not site.has_logged(RESTARTS), "HAProxy was restarted")


def check_reloads(site, count):
    with site.crowd() as crowd:
        with site.within_budget(f"{count} reloads"):
            site.reload_with_websockets(crowd, count)
        echoing = crowd.echoing()
        check(echoing == sorted(echoing) and not echoing[0] and echoing[-2], f"these websockets are open: {echoing}")
        check(site.old_processes() == sum(echoing), f"{site.old_processes()} old processes, not {sum(echoing)}")
        check(site.proxy.log.text().count(ENDS_PROCESS) == count - sum(echoing), "the log lacks an ended process")


@test()
def test_memory_limit_is_checked_and_follows_a_reload(scene):
    for value, words in (("512", "is less than 256M"), ("half", "is not a size")):
        done = subprocess.run([SHOAL, "proxy", "--proxy-memory-limit", value, "--proxy-dir", scene.path("unused"),
                               "--print"], capture_output=True, text=True, timeout=30, check=False)
        check(done.returncode != 0 and words in done.stderr, f"{value} gives: {done.stderr}")
    proxy = Proxy(scene)
    config = pathlib.Path(proxy.dir, "haproxy.cfg")

    def limit():
        return sample(proxy.metrics(), "shoal_proxy_memory_limit_bytes")
    machine = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    check(256 << 20 <= limit() <= machine * 0.75, f"the default budget is {limit()} of {machine} bytes")
    for value, size in (("300M", 300 << 20), ("off", 0)):
        proxy.change({"proxy": {"memory_limit": value}})
        wait_until(lambda: limit() == size, 20, f"the budget {value}")
        wait_until(lambda: ("tune.buffers.limit" in config.read_text()) == bool(size), 20,
                   f"haproxy.cfg to follow {value}")


@test(seconds=120)
def test_doctor_reports_that_haproxy_is_at_its_limit_of_connections(scene):
    site = Site(scene, 256)
    site.proxy.change({"proxy": {"lines": {"global": "maxconn 100"}}})
    wait_until(lambda: site.connections_max() == 100, 30, "the new limit")
    with site.crowd() as crowd:
        crowd.get(110, "/poll")
        wait_until(lambda: "limit of 100 connections" in str(site.proxy.get("/v1/findings")), 60, "the finding")


@test(seconds=120)
def test_requests_stop_waiting_for_a_task_before_they_fill_the_frontend(scene):
    proxy = Proxy(scene, more={"proxy": {"lines": {"global": "maxconn 1000\nset-var proc.shoal_maxconn int(40)"}}})
    check(serving_task(scene, proxy, "web", CROWDED).stop() == 0, "the task's exit code")
    with Crowd(proxy.http_port, CROWDED) as crowd:
        crowd.get(10, "/")
        waiting = list(crowd.sockets)
        hold_true(lambda: not select.select([one for one in waiting if one.fileno() >= 0], [], [], 0)[0] and
                  all(one.fileno() >= 0 for one in waiting), 1, "the first requests wait")
        crowd.get(30, "/")
        wait_until(lambda: any(one.fileno() < 0 or select.select([one], [], [], 0)[0] for one in crowd.sockets), 2,
                   "a refusal, long before the hold would end")


@test(seconds=60)
def test_doctor_accepts_the_proxys_own_limit_on_clients(scene):
    proxy = Proxy(scene, more={"proxy": {"lines": {"global": "maxconn 400"}}})
    serving_task(scene, proxy, "web", CROWDED)
    check("the hold does not know" not in str(proxy.get("/v1/findings")), "doctor objects to the generated limit")


@test(seconds=120)
def test_clients_leave_the_proxy_connections_for_its_own_sockets(scene):
    proxy = Proxy(scene, start=False)
    proxy.inside = ["prlimit", "--nofile=1024:1024"]
    serving_task(scene, proxy.start(), "web", CROWDED, route_option=["compress=true", "max_body=1M"])
    start = f"HTTP/1.1\r\nHost: {CROWDED}\r\nConnection: close\r\n"
    for request in (f"GET / {start}Accept-Encoding: gzip\r\n\r\n",
                    f"POST / {start}Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n"):
        with Crowd(proxy.http_port, CROWDED) as crowd:
            clients = [crowd.connect() for _ in range(600)]
            for client in clients:
                client.sendall(request.encode())
            for client in clients:
                with client:
                    check(client.recv(12).endswith(b"200"), "a request has failed")


def socket_mib_of(pid):
    """Returns the memory that the kernel holds for the TCP sockets of a process."""
    listed = subprocess.run(["ss", "-tmpHO"], capture_output=True, text=True, timeout=30, check=True).stdout
    sizes = re.findall(rf"pid={pid},.*skmem:\(r(\d+),.*,w(\d+),", listed)
    return sum(int(size) for pair in sizes for size in pair) / 2**20


@test(seconds=120)
def test_memory_covers_the_socket_buffers_that_a_cgroup_counts(scene):
    cgroup = pathlib.Path("/sys/fs/cgroup")
    own_tmpfs(str(cgroup))  # The limit and the statistics are made up, because the machine may lack cgroup v2.
    (cgroup / "memory.max").write_text(f"{384 << 20}\n")
    site = Site(scene, 288, sockets="#")
    with contextlib.ExitStack() as clients:
        for _ in range(40):
            client = clients.enter_context(socket.create_connection(("127.0.0.1", site.proxy.http_port), timeout=30))
            client.sendall(f"GET /download HTTP/1.1\r\nHost: {CROWDED}\r\n\r\n".encode())
            # The kernel enlarges the buffers while the download is fast.
            clients.enter_context(client.makefile("rb")).read(8 << 20)
        haproxy = site.proxy.haproxy_pid()
        wait_until(lambda: socket_mib_of(haproxy) > 2, 10, "the buffers to fill")
        hold_true(lambda: socket_mib_of(haproxy) < 20, 2, "each paused download holds less than half a megabyte")
        check(not site.has_logged(ENDS_TRANSFERS), "transfers were ended without need")
        (cgroup / "memory.stat").write_text(f"anon 1\nsock {230 << 20}\n")
        wait_until(lambda: site.has_logged(ENDS_TRANSFERS), 20, "the proxy to end stalled transfers")


@test(seconds=120)
def test_memory_stalled_downloads_leave_room_for_another_service(scene):
    check_stalled_downloads(Site(scene, 256), 1000)


@test(seconds=120)
def test_memory_stalled_downloads_on_a_route_with_compression(scene):
    check_stalled_downloads(Site(scene, 256, "compress=true"), 1000, "Accept-Encoding: gzip\r\n")


@test(seconds=120)
def test_memory_refuses_large_responses_that_come_after_a_long_wait(scene):
    check_slow_answers(Site(scene, 256), "GET", b"503")


@test(seconds=120)
def test_memory_gives_502_if_it_drops_the_response_to_a_post(scene):
    check_slow_answers(Site(scene, 256), "POST", b"502")


@test(seconds=120)
def test_memory_takes_a_burst_of_small_posts_beside_old_processes(scene):
    site = Site(scene, 256)
    with site.crowd() as websockets, site.crowd(method="POST") as crowd:
        site.reload_with_websockets(websockets, 10)
        crowd.get(150, "/poll", "Content-Length: 0\r\n")
        wait_until(lambda: site.requests() == 150, 10, "150 open requests")


@test(seconds=120)
def test_memory_refuses_handshakes_that_the_worker_cannot_keep_up_with(scene):
    site = Site(scene, 256)
    with site.crowd() as crowd:
        site.signal_worker(signal.SIGSTOP)
        with site.within_budget("waiting handshakes", linger=1):
            crowd.get(3000, "/socket", UPGRADE)
            wait_until(lambda: site.has_logged(IS_FULL), 10, "refusals")
            site.signal_worker(signal.SIGCONT)
        check(site.requests() > 400, f"only {site.requests()} websockets are open")


@test(seconds=120)
def test_memory_takes_a_burst_of_event_streams_as_far_as_they_fit(scene):
    site = Site(scene, 256)
    with site.crowd() as crowd:
        with site.within_budget("4,000 event streams", linger=2):
            for _ in range(20):
                crowd.get(200, "/events")
                time.sleep(0.05)
        check(site.requests() > 500, f"only {site.requests()} event streams are open")


@test(seconds=120)
def test_memory_reports_only_real_refusals(scene):
    site = Site(scene, 256)
    with site.crowd() as crowd:
        with site.within_budget("a burst that fits", linger=3):
            crowd.get(400, "/poll")
        check(site.requests() == 400, f"only {site.requests()} requests were admitted")
        check(not site.has_logged(IS_FULL), "the log mentions refusals")


@test(seconds=120)
def test_memory_admits_many_more_requests_if_they_are_cheap(scene):
    site = Site(scene, 256)
    with site.crowd() as crowd, site.within_budget("websockets and long polls", linger=1):
        crowd.open_websockets(2000)
        # Fewer than 500 stalled downloads would fit.
        site.fill(crowd, "/poll", 2000 + 800)


@test(seconds=180)
def test_memory_ends_stalled_transfers_that_have_grown_after_their_admission(scene):
    site = Site(scene, 256)
    # HAProxy 2.6 keeps the buffers of an ended download until its client has read them, so it gets fewer.
    frees_at_once = "Version: 2." not in site.proxy.tell("show info")
    with site.crowd() as websockets, site.crowd() as crowd:
        websockets.open_websockets(20)
        site.fill_with_late_downloads(crowd)
        with site.within_budget("late downloads"):
            for _ in range(80):
                if site.has_logged(ENDS_TRANSFERS) and not frees_at_once:
                    break
                site.signal_worker(signal.SIGUSR1)
                time.sleep(0.3)
        check(site.has_logged(ENDS_TRANSFERS), "the log does not mention the ended transfers")
        check(all(websockets.echoing()), "idle websockets were closed")


@test(seconds=180)
def test_memory_does_not_let_stalled_transfers_keep_new_connections_waiting(scene):
    site = Site(scene, 256)
    with site.crowd() as crowd:
        site.fill_with_late_downloads(crowd)
        for _ in range(80):
            if site.has_logged(HOLDS):
                break
            site.signal_worker(signal.SIGUSR1)
            time.sleep(0.2)
        with MemoryWatch(site.proxy, OTHER) as watch:
            wait_until(lambda: watch.answers["other"] > 5, 60, "the second service's answers")
        scene.say(f"{'a' if site.has_logged(HOLDS) else 'no'} hold, and {watch.peak_mib} MiB")


@test(seconds=180)
def test_memory_stays_within_the_budget_if_all_requests_grow_at_once(scene):
    site = Site(scene, 256)
    with site.crowd() as crowd:
        site.fill_with_late_downloads(crowd)
        with MemoryWatch(site.proxy, OTHER) as watch:
            # While the sidecar is suspended, only HAProxy's own limit protects the machine.
            os.kill(sidecar := site.proxy.sidecar_pid, signal.SIGSTOP)
            site.signal_worker(signal.SIGUSR2)
            time.sleep(3)
            os.kill(sidecar, signal.SIGCONT)
            # HAProxy 2.6 may abort by itself when its runtime socket gets no buffer, and is then started again.
            reliefs = RESTARTS, ENDS_TRANSFERS, "refuses to die, aborting now"
            wait_until(lambda: any(map(site.has_logged, reliefs)), 60, "relief")
            answered = watch.answers["other"]
            wait_until(lambda: watch.answers["other"] > answered + 5, 40, "the second service's answers")
        scene.say(f"{watch.peak_mib} MiB, and {'a' if site.has_logged(RESTARTS) else 'no'} restart")
        check(watch.peak_mib < 256, f"the proxy takes {watch.peak_mib} MiB")


@test(seconds=180)
def test_memory_ends_the_oldest_processes_when_it_is_short(scene):
    check_reloads(Site(scene, 256), 20)


@test(seconds=120)
def test_memory_keeps_and_counts_all_old_processes_while_there_is_enough(scene):
    site = Site(scene, 2048)
    with site.crowd() as crowd:
        site.reload_with_websockets(crowd, 7)
        wait_until(lambda: site.old_processes() == 7, 10, "7 old processes in the status")
        check(all(crowd.echoing()), "a websocket was closed")
    wait_until(lambda: site.old_processes() == 0, 20, "the end of the old processes")


@test(seconds=300, home="long-memory")
def test_memory_of_512m_with_4000_stalled_downloads(scene):
    check_stalled_downloads(Site(scene, 512), 4000)


@test(seconds=300, home="long-memory")
def test_memory_of_512m_with_15000_long_polls(scene):
    site = Site(scene, 512)
    with site.crowd() as crowd, site.within_budget("15,000 long polls"):
        site.in_batches(15000, lambda count: crowd.get(count, "/poll"))


@test(seconds=300, home="long-memory")
def test_memory_of_512m_with_40_uploads_over_http2(scene):
    site = Site(scene, 512)
    with site.crowd(tls=True) as crowd:
        with site.within_budget("40 uploads"):
            crowd.upload_h2(40)
        check(site.requests() == 40, f"only {site.requests()} uploads are left")


@test(seconds=300, home="long-memory")
def test_memory_of_512m_with_200_uploads_over_http2(scene):
    site = Site(scene, 512)
    with site.crowd(tls=True) as crowd, site.within_budget("200 uploads"):
        crowd.upload_h2(200)


@test(seconds=300, home="long-memory")
def test_memory_of_512m_with_many_waiting_requests_over_http2(scene):
    site = Site(scene, 512)
    for connections in (16, 64):
        with site.crowd(tls=True) as crowd, site.within_budget(f"{connections} connections with 250 requests"):
            crowd.get_h2(connections, 250, "/poll")


@test(seconds=1200, home="long-memory")
def test_memory_of_512m_with_300_reloads(scene):
    check_reloads(Site(scene, 512), 300)


@test(seconds=600, home="long-memory")
def test_memory_of_512m_with_10000_idle_websockets(scene):
    site = Site(scene, 512)
    for tls in (False, True):
        with site.crowd(tls) as crowd:
            with site.within_budget(f"10,000 websockets{' over TLS' * tls}"):
                site.in_batches(10000, crowd.open_websockets)
                if site.old_processes() == 0:
                    site.reload()
            echoing = collections.Counter(crowd.echoing())
            check(echoing == {True: 10000}, f"only {echoing[True]} websockets work")
        wait_until(lambda: site.old_processes() == 0, 60, "the end of the old processes")


@test(seconds=300, home="long-memory")
def test_memory_of_4g_keeps_60_old_processes(scene):
    site = Site(scene, 4096)
    with site.crowd() as crowd:
        site.reload_with_websockets(crowd, 60)
        check(all(crowd.echoing()), "a websocket was closed")
        wait_until(lambda: site.old_processes() == 60, 10, "60 old processes in the status")
