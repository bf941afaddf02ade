"""Sends the switch test's requests through each proxy, and judges the responses by what the steps allow."""
import collections
import dataclasses
import http.client
import itertools
import math
import threading
import time

from rig import check, wait_until

APP, OTHER = "app.test", "other.test"
WRONG_SERVICE, WRONG_VERSION, FAILED = "wrong service", "wrong version", "failed"
# After a crash, requests can fail until the sidecars have put another worker into rotation. That takes milliseconds on
# an idle machine.
AFTER_CRASH = 2
# Each check of a steady state waits for this many responses from each proxy, which is enough to reach every task.
SAMPLE = 12

# `status` is a number, or the text of a connection error. The last three fields are None if no worker has responded.
Request = collections.namedtuple("Request", "sent done proxy host method status service build task")


@dataclasses.dataclass
class Period:
    """Says what the clients of APP may get, from `start` until the next period starts."""
    name: str
    builds: dict  # Maps each proxy's name to the builds that may respond through it.
    own_statuses: tuple = ()  # The proxies may respond with these statuses themselves.
    stopped: str = ""  # The proxy of this name is down, so its requests may fail.
    start: float = dataclasses.field(default_factory=time.monotonic)
    end: float = math.inf

    def fault_of(self, request):
        if request.service not in (None, request.host):
            return WRONG_SERVICE
        if request.service == APP:
            return None if request.build in self.builds[request.proxy] else WRONG_VERSION
        is_excused = request.proxy == self.stopped or (request.host == APP and request.status in self.own_statuses)
        return None if request.service or is_excused else FAILED


class Clients:
    """Sends GETs and POSTs without retries, for at most `seconds`. `crash_times` is a function that returns the times
    at which workers have crashed on purpose."""

    def __init__(self, proxies, first_build, crash_times, seconds):
        self.requests, self._judged, self._crash_times = [], 0, crash_times
        self._names, self._periods = [proxy.name for proxy in proxies], []
        self.allow("at the start", first_build)
        self._stop, self._end = threading.Event(), time.monotonic() + seconds
        self._threads = [threading.Thread(target=self._send, args=(proxy, host), daemon=True)
                         for proxy in proxies for host in (APP, APP, OTHER)]
        for thread in self._threads:
            thread.start()

    def _send(self, proxy, host):
        for method in itertools.cycle(("GET", "POST", "POST")):
            if self._stop.wait(0.06) or time.monotonic() > self._end:
                return
            sent = time.monotonic()
            try:
                answer = proxy.client.get(f"{host}/client", method=method)
                status, worker = answer.status, answer.worker
            except (OSError, http.client.HTTPException) as error:
                status, worker = type(error).__name__, None
            who = worker.split() if worker else [None] * 3
            self.requests.append(Request(sent, time.monotonic(), proxy.name, host, method, status, *who))

    def allow(self, name, *builds, at=None, **options):
        """Starts a Period in which `builds` may respond. `at` maps a proxy's name to other builds for that proxy."""
        period = Period(name, {**dict.fromkeys(self._names, builds), **(at or {})}, **options)
        if self._periods:
            self._periods[-1].end = period.start
        self._periods.append(period)

    def expect(self, name, *builds, **options):
        """Works like `allow`, but also waits for a sample of responses, and judges all responses so far."""
        self.allow(name, *builds, **options)
        start, first = self._periods[-1].start, len(self.requests)

        def has_sample():
            self.judge()
            counts = collections.Counter(request.proxy for request in self.requests[first:]
                                         if request.host == APP and request.sent > start)
            return all(counts[proxy] >= SAMPLE for proxy in self._names)
        wait_until(has_sample, 60, f"responses {name}", every=0.2)
        self.judge()

    def judge(self):
        """Fails if a new response fits none of the periods that its request has overlapped."""
        requests = self.requests[self._judged:]
        self._judged += len(requests)
        crashes, faults = self._crash_times(), collections.Counter()
        for request in requests:
            periods = [period for period in self._periods if period.start <= request.done and request.sent < period.end]
            fault = all(period.fault_of(request) for period in periods) and periods[0].fault_of(request)
            meets_crash = any(crash <= request.done and request.sent < crash + AFTER_CRASH for crash in crashes)
            if fault and not (fault == FAILED and request.host == APP and meets_crash):
                faults[f"{fault} {periods[0].name}: {request.host} at {request.proxy} gave {request.status} "
                       f"from {request.build or 'no worker'}"] += 1
        check(not faults, "".join(f"\n    {count} times {fault}" for fault, count in faults.items()))

    def finish(self):
        self._stop.set()
        for thread in self._threads:
            thread.join(40)
        self.judge()
