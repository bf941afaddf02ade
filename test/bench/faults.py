"""One of four servers fails, and what clients see of it. Each way has a proxy and four servers of its own; all get the
same requests at the same time, and meet the fault at the same moment.

Two hosts, network namespaces on a bridge without a way out: this process, the proxies and three servers of each way on
the first, the fourth server on the second.
"""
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
PATIENCE_SECONDS = 45  # Longer than the proxies' own.
DELAYED_SECONDS = ANSWER_SECONDS + 0.25  # A request that takes so long has been sent to the silent host first.

Request = collections.namedtuple("Request", "method began seconds ok")
# `begin(hosts, failing)` causes it; `answer_seconds` is what a healthy server takes.
Fault = collections.namedtuple("Fault", "begin seconds answer_seconds kinds",
                               defaults=(FAULT_SECONDS, ANSWER_SECONDS, ways.COMPLETE))


class Clients:
    """RATE requests a second, however many are unanswered; every third is a POST. Connections are kept and reused, and
    no request is repeated."""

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
        """Those that had not ended by then, once all have; `began` counts from `since`."""
        for thread in [self._pacer, *self._threads]:
            thread.join()
        for connection in self._idle:
            connection.close()
        return [r._replace(began=r.began - since) for r in self._requests if r.began + r.seconds >= since]


@contextlib.contextmanager
def two_hosts():
    """This process moves to the first."""
    with Hosts(2) as hosts, open(f"/run/netns/{hosts.names[0]}", "rb") as network:
        check(ctypes.CDLL(None).setns(network.fileno(), 0) == 0, "cannot enter a network namespace")
        yield hosts


def set_answer(path, status, seconds):
    """Of each plain_worker.py that reads this file."""
    with open(path + ".new", "w", encoding="ascii") as f:
        f.write(f"{status} {seconds}")
    os.replace(f.name, path)


def start_servers(way, hosts, failing, answer_seconds):
    """Only the fourth reads the file `failing`."""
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
# Long enough for an ejected server to return, and be found slow again.
SLOW = Fault(lambda _, failing: set_answer(failing, 200, SLOW_ANSWER_SECONDS), 60, QUICK_ANSWER_SECONDS,
             (ways.ShoalEjectingSlow, ways.Etcd, ways.TraefikLeastTime))


def under_load(running, fault, seconds):
    """{kind: its requests from the moment at which `fault()` has returned}."""
    time.sleep(ways.HEALTHY_SECONDS - 3)
    clients = {kind: Clients(way.haproxy.http_port) for kind, way in running.items()}
    time.sleep(3 + random.uniform(0, 2))  # At any moment between two health checks.
    fault()
    since = time.monotonic()
    time.sleep(seconds)
    for one in clients.values():
        one.stop()
    return {kind: one.requests(since) for kind, one in clients.items()}


def last_delayed(requests):
    """When the last request began that went to the silent host. One that is as slow as those right behind it has
    met a pause of this machine."""
    def is_alone(slow):
        return any(0 < r.began - slow.began < 0.1 and r.seconds < slow.seconds - 0.2 for r in requests)
    return max([0, *(r.began for r in requests if not r.ok or (r.seconds >= DELAYED_SECONDS and is_alone(r)))])


def slowest_get(requests):
    return max(r.seconds for r in requests if r.method == "GET")


def p99(requests, within=math.inf):
    """By nearest rank, of those that began within so many seconds. A failure counts as the longest wait."""
    seconds = sorted(r.seconds if r.ok else PATIENCE_SECONDS for r in requests if r.began < within)
    return seconds[math.ceil(len(seconds) * 99 / 100) - 1]


def slow_or_failed(requests):
    return sum(1 for r in requests if not r.ok or r.seconds >= SLOW_ANSWER_SECONDS)


def failed(requests, method=None):
    return sum(1 for r in requests if not r.ok and method in (None, r.method))
