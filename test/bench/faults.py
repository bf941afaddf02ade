"""Measures what clients see when one of four servers fails.

Each of the compared setups (a "way", whose class is its "kind") has its own proxy and four servers. All setups get the
same requests and suffer the fault at the same moment.

Two network namespaces on an isolated bridge act as hosts. The first runs this process, the proxies, and three servers
of each setup. The second runs each setup's fourth server."""
import collections
import contextlib
import ctypes
import http.client
import math
import os
import random
import subprocess
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
import ways  # noqa: E402
from plain_worker import ANSWER_SECONDS  # noqa: E402
from rig import check  # noqa: E402
from rig.hosts import Hosts  # noqa: E402

NEAR, FAR = "10.77.0.1", "10.77.0.2"
RATE = 40
FAULT_SECONDS = 10
QUICK_ANSWER_SECONDS, SLOW_ANSWER_SECONDS = 0.02, 1
PATIENCE_SECONDS = 45  # The clients' timeout is longer than the proxies' timeouts.
# When a host is unreachable, a request that takes this long is assumed to have gone there before the proxy retried it.
DELAYED_SECONDS = ANSWER_SECONDS + 0.25

Request = collections.namedtuple("Request", "method began seconds ok")
# `begin(hosts, failing)` injects the fault, where `failing` is the file that controls the fourth servers' responses.
# `answer_seconds` is the response time of a healthy server.
Fault = collections.namedtuple("Fault", "begin seconds answer_seconds kinds",
                               defaults=(FAULT_SECONDS, ANSWER_SECONDS, ways.COMPLETE))


class Clients:
    """Sends RATE requests a second without waiting for earlier responses. Every third request is a POST.

    Connections are reused, and failed requests are not retried."""

    def __init__(self, port):
        self._port, self._idle, self._threads, self._requests = port, [], [], []
        self._ended = threading.Event()
        self._pacer = threading.Thread(target=self._pace, daemon=True)
        self._pacer.start()

    def _pace(self):
        began = time.monotonic()
        for number in range(RATE * 120):
            if self._ended.wait(began + number / RATE - time.monotonic()):
                return
            self._threads.append(threading.Thread(target=self._ask, args=("GET" if number % 3 else "POST",),
                                                  daemon=True))
            self._threads[-1].start()

    def _ask(self, method):
        try:
            connection = self._idle.pop()
        except IndexError:
            connection = http.client.HTTPConnection("127.0.0.1", self._port, timeout=PATIENCE_SECONDS)
        began = time.monotonic()
        try:
            connection.request(method, "/", b"x" if method == "POST" else None)
            answer = connection.getresponse()
            answer.read()
            ok = answer.status == 200
        except (OSError, http.client.HTTPException):
            ok = False
        seconds = time.monotonic() - began
        if ok and seconds < DELAYED_SECONDS:
            self._idle.append(connection)
        else:
            connection.close()
        self._requests.append(Request(method, began, seconds, ok))

    def stop(self):
        self._ended.set()

    def requests(self, since):
        """Waits for all requests to finish, and returns those that ended after the time `since`.

        In the result, `began` is relative to `since`."""
        for thread in [self._pacer, *self._threads]:
            thread.join()
        for connection in self._idle:
            connection.close()
        return [r._replace(began=r.began - since) for r in self._requests if r.began + r.seconds >= since]


@contextlib.contextmanager
def two_hosts():
    """Creates the two hosts, and moves this process into the first one's network namespace."""
    with Hosts(2) as hosts, open(f"/run/netns/{hosts.names[0]}", "rb") as network:
        check(ctypes.CDLL(None).setns(network.fileno(), 0) == 0, "cannot enter a network namespace")
        yield hosts


def set_answer(path, status, seconds):
    """Sets the HTTP status and response time of every plain_worker.py that reads the file at `path`."""
    with open(path + ".new", "w", encoding="ascii") as f:
        f.write(f"{status} {seconds}")
    os.replace(f.name, path)


def start_servers(way, hosts, failing, answer_seconds):
    """Starts four servers. Only the one on the second host reads its HTTP status and delay from the file `failing`."""
    for path in (failing, failing + ".never"):
        set_answer(path, 200, answer_seconds)
    for number in (1, 2, 3):
        way.serve_at(f"near{number}", NEAR, [], failing + ".never")
    way.serve_at("far", FAR, hosts.on(2), failing)
    ways.wait_serving(way.haproxy, 4, timeout=30)
    return way


def cut_link(hosts, _):
    subprocess.run(hosts.on(2, "ip", "link", "set", "eth0", "down"), check=True)


SILENT = Fault(cut_link)
UNPRIVILEGED = Fault(cut_link, kinds=(ways.Shoal, ways.ShoalWithUserTimeout, ways.ShoalWithoutReuse))
ERRORS = Fault(lambda _, failing: set_answer(failing, 500, 0))
# 60 s is long enough for shoal to take the slow server out of rotation, put it back, and find it slow again.
SLOW = Fault(lambda _, failing: set_answer(failing, 200, SLOW_ANSWER_SECONDS), 60, QUICK_ANSWER_SECONDS,
             (ways.ShoalEjectingSlow, ways.Etcd, ways.TraefikLeastTime))


def under_load(running, fault, seconds):
    """Calls `fault()` under load, and returns a dict from each kind to its requests that ended after the fault."""
    time.sleep(ways.HEALTHY_SECONDS - 3)
    clients = {kind: Clients(way.haproxy.http_port) for kind, way in running.items()}
    time.sleep(3 + random.uniform(0, 2))  # Inject the fault at a random point between two health checks.
    fault()
    since = time.monotonic()
    time.sleep(seconds)
    for one in clients.values():
        one.stop()
    return {kind: one.requests(since) for kind, one in clients.items()}


def last_delayed(requests):
    """Returns the start time of the last request that was sent to the unreachable host.

    A slow request does not count if the requests right after it were just as slow, because that indicates a stall of
    the benchmark machine."""
    def is_alone(slow):
        return any(0 < r.began - slow.began < 0.1 and r.seconds < slow.seconds - 0.2 for r in requests)
    return max([0, *(r.began for r in requests if not r.ok or (r.seconds >= DELAYED_SECONDS and is_alone(r)))])


def slowest_get(requests):
    return max(r.seconds for r in requests if r.method == "GET")


def p99(requests, within=math.inf):
    """Returns the 99th percentile (nearest rank) of the durations of requests begun in the first `within` seconds.

    A failed request counts as taking PATIENCE_SECONDS."""
    seconds = sorted(r.seconds if r.ok else PATIENCE_SECONDS for r in requests if r.began < within)
    return seconds[math.ceil(len(seconds) * 99 / 100) - 1]


def slow_or_failed(requests):
    return sum(1 for r in requests if not r.ok or r.seconds >= SLOW_ANSWER_SECONDS)


def failed(requests, method=None):
    return sum(1 for r in requests if not r.ok and method in (None, r.method))
