"""The chaos test's ledger and its judge. The entries are of clients, workers, faults and a watch of etcd, not shoal.

    chaos/ledger.py FOLDER      judges again what a failed test has left with SHOAL_TEST_KEEP=1

Times are of the machine's monotonic clock, and printed as shoal logs them. Each exemption stands beside its rule.
"""
import collections
import contextlib
import dataclasses
import json
import math
import os
import sys
import time

# The manual's bounds, in seconds.
NOTICE = 3       # A running sidecar needs so long to learn that an address has lost its task.
NOTICE_A_STRANGER = 5
NO_LIFELINE = 5  # About 4, and the start of a new sidecar, which has none to a silent host.
GAP = 2          # An address that is empty for less may not be seen to be.
UNSEEN_GAP = 60  # Then a task of another cluster is found out only when the old one is called failed.
LEASE = 10
TOLERATED = 3    # A task that was stopped or cut off for less has the time to renew its lease.
STALE_LEADER = 6  # A leader that wakes up so long after a renewal was due may revoke the lease: seen on 3.5.16 too.
KEY_GRACE = 8    # A sidecar that has just reached etcd keeps the server of a missing key for so long.
RECONNECT = 5    # After a cut: the longest back-off, and an attempt that began before its end.
DRAIN = 20
NO_NEW_REQUEST = 2
CHECK_FAILS = 5  # 2 s until the next check, and three that time out.
ANSWERED = 5
EJECTED = 5
TO_JUDGE = 15    # Requests: about twice what an ejection takes.
FIRST_PAUSE = 10
DELETED = 45     # Until a dead task is called failed, and haproxy.grace.
FORGOTTEN = 600  # gossip.reap_after
SLACK = 1        # For a busy machine.
CONNECT_TIMEOUT = 1
KEEP_ALIVE = 10
SERVER_TIMEOUT = 30

UNREACHABLE = ("vanish", "silent", "partition")
FROZEN = ("frozen worker", "frozen task")
BLIND = ("sidecar away", "gossip cut", "stall")
# A sidecar may hear nothing of etcd, and a task may be late with its key. Hosts are watched as always.
ETCD_TROUBLE = ("leader killed", "leader frozen", "member stops", "member starts")
UNINFORMED = (*BLIND, *ETCD_TROUBLE)
BROKEN = (*UNREACHABLE, *FROZEN, "kill")
MAY_BE_OUT = (*BROKEN, "500", "start", "recovery", "renew")

WRONG_SERVICE = "reached another service"
CUT = "was cut by a stop"
NOT_EJECTED = "went to a server that was known to fail"
SILENT_HOST = "waited for a silent host"
FAILED = "failed"
LOST_KEY = "lost its key"


@dataclasses.dataclass
class Fault:
    kind: str
    task: str
    backend: str
    proxy: str  # Its address; None = all.
    start: float
    end: float = math.inf

    def overlaps(self, start, end):
        return self.start <= end and start <= self.end

    def concerns(self, request):
        return self.proxy in (None, request.proxy) and self.backend in (None, request.backend)


@dataclasses.dataclass
class Life:
    backend: str  # None = of another cluster.
    address: str
    start: float
    end: float = math.inf


@dataclasses.dataclass
class KeyChange:
    task: str
    is_deleted: bool
    at: float


@dataclasses.dataclass
class Request:
    id: str
    proxy: str
    backend: str
    method: str
    seconds: float  # That its worker is asked to take.
    sent: float
    ended: float
    status: int     # 0 = no answer.
    task: str       # That has answered.
    retries: int
    received_by: list = dataclasses.field(default_factory=list)
    cut_by: list = dataclasses.field(default_factory=list)

    @property
    def delay(self):
        """A request that HAProxy repeats may take its time at each worker."""
        return self.ended - self.sent - self.seconds * max(1, len(self.received_by))


def entries_of(folder, name):
    with open(os.path.join(folder, name), encoding="ascii") as f:
        return [json.loads(line) for line in f]


class Ledger:
    """`aborts_requests`: the sidecar has a way to make this HAProxy repeat the requests that a silent host has."""

    def __init__(self, uses_etcd=False, aborts_requests=True):
        self.uses_etcd, self.aborts_requests = uses_etcd, aborts_requests
        self.faults, self.lives, self.requests, self.keys = [], {}, [], []
        self._to_unix_time = time.time() - time.monotonic()

    def task_started(self, name, backend, address):
        self.lives[name] = Life(backend, address, time.monotonic())

    def task_ended(self, name):
        self.lives[name].end = time.monotonic()

    def key_changed(self, name, is_deleted):
        self.keys.append(KeyChange(name, is_deleted, time.monotonic()))

    @contextlib.contextmanager
    def fault(self, kind, task=None, proxy=None):
        fault = Fault(kind, task and task.name, task and task.backend, proxy and proxy.host.address, time.monotonic())
        self.faults.append(fault)
        yield
        fault.end = time.monotonic()

    def save(self, folder):
        with open(os.path.join(folder, "faults.ledger"), "w", encoding="ascii") as f:
            json.dump([self.faults, self.lives, self.keys, self.uses_etcd, self.aborts_requests], f,
                      default=dataclasses.asdict)

    @classmethod
    def load(cls, folder):
        """With the entries of the clients and the workers."""
        faults, lives, keys, *conditions = entries_of(folder, "faults.ledger")[0]
        ledger, requests = cls(*conditions), {}
        ledger.faults = [Fault(**fault) for fault in faults]
        ledger.lives = {name: Life(**life) for name, life in lives.items()}
        ledger.keys = [KeyChange(**change) for change in keys]
        for entry in entries_of(folder, "clients.ledger"):
            if entry.pop("event") == "stall":
                ledger.faults.append(Fault("stall", None, None, None, **entry))
            else:
                requests[entry["id"]] = Request(**entry)
        for entry in entries_of(folder, "workers.ledger"):
            request = requests[entry["id"]]
            (request.cut_by if entry["event"] == "cut" else request.received_by).append(entry["task"])
        ledger.requests = sorted(requests.values(), key=lambda request: request.sent)
        return ledger

    def _clock(self, moment):
        if moment == math.inf:
            return "the end"
        unix_time = moment + self._to_unix_time
        return time.strftime("%H:%M:%S", time.gmtime(unix_time)) + f".{int(unix_time % 1 * 100):02}"

    def _fault_line(self, fault):
        return (f"    {self._clock(fault.start)} to {self._clock(fault.end)}: {fault.kind} " +
                (f"{fault.task} at {self.lives[fault.task].address} " if fault.task else "") + (fault.proxy or ""))

    def _describe_loss(self, loss):
        return [f"  {loss.task} at {self._clock(loss.at)}",
                *(self._fault_line(fault) for fault in self.faults if fault.overlaps(loss.at - 15, loss.at) and
                  fault.task in (None, loss.task) and not fault.proxy)]

    def _describe(self, request):
        """The request, and the faults and keys around it."""
        around = [self._fault_line(fault) for fault in self.faults
                  if fault.overlaps(request.sent - 15, request.ended) and fault.concerns(request)]
        around += [f"    {self._clock(key.at)}: {key.task}'s key is {'deleted' if key.is_deleted else 'put'}"
                   for key in self.keys if request.sent - 15 < key.at < request.ended + 5]
        reached = [f"{name} at {self.lives[name].address}" for name in request.received_by]
        return [f"  {request.method} for {request.backend} through {request.proxy}, sent {self._clock(request.sent)}, "
                f"status {request.status} at {self._clock(request.ended)} after {request.retries} retries; reached "
                f"{', '.join(reached) or 'no worker'}", *around]

    def report(self, breaches):
        """A line for each rule, then the first request of each burst."""
        lines = ["; ".join(f"{len(cases)} times a {'healthy task' if what == LOST_KEY else 'request'} {what}"
                           for what, cases in breaches.items())]
        for what, requests in breaches.items():
            if what == LOST_KEY:
                lines += [f"{what}:", *(line for loss in breaches[what][:4] for line in self._describe_loss(loss))]
                continue
            bursts = [request for before, request in zip([None, *requests], requests)
                      if before is None or request.sent - before.sent > 5]
            lines += [f"{what}, {len(bursts)} bursts:", *(line for each in bursts[:4] for line in self._describe(each))]
        return "\n".join(lines)


class Judge:
    def __init__(self, ledger):
        self._ledger = ledger

    def _faults(self, request, kinds, start, end):
        return [fault for fault in self._ledger.faults
                if fault.overlaps(start, end) and fault.kind in kinds and fault.concerns(request)]

    def _is_blind(self, request, seconds):
        """The sidecar was not there or heard nobody, or the machine stood still, in the time before the request."""
        return bool(self._faults(request, UNINFORMED, request.sent - seconds, request.sent))

    def _had_time_to_notice(self, request, since, seconds):
        """The sidecar has run undisturbed for so long at a stretch."""
        pauses = sorted(self._faults(request, UNINFORMED, since, request.sent), key=lambda fault: fault.start)
        for pause in pauses:
            if pause.start - since >= seconds + SLACK:
                return True
            since = max(since, pause.end)
        return request.sent - since >= seconds + SLACK

    def _strangers_reached(self, request):
        return [name for name in request.received_by if self._ledger.lives[name].backend != request.backend]

    def reached_another_service(self, request):
        """Exempt: the window that the manual states. HAProxy alone cannot tell who accepts at an address."""
        lives = self._ledger.lives
        for newcomer in map(lives.get, self._strangers_reached(request)):
            ends = [(life.end, name) for name, life in lives.items() if life.address == newcomer.address and
                    life.backend == request.backend and life.start < newcomer.start]
            if not ends or self._had_time_to_notice(request, max(ends)[0], self._window(request, *max(ends), newcomer)):
                return True
        return any(self._had_time_to_read_key(request, name) for name in self._strangers_reached(request))

    def _had_time_to_read_key(self, request, task):
        """Its key tells even a new sidecar that another key for its address may be a dead task's."""
        changes = [change for change in self._ledger.keys if change.task == task and change.at < request.sent]
        if not changes or changes[-1].is_deleted or self._ledger.lives[task].backend is None:
            return False
        was_cut = self._faults(request, ("gossip cut", *ETCD_TROUBLE), changes[-1].at - RECONNECT, request.sent)
        return self._had_time_to_notice(request, changes[-1].at, NOTICE + 1 + (RECONNECT if was_cut else 0))

    def _saw_gap(self, request, end, newcomer):
        """The sidecar ran from the old task's end on, and the address was empty for long enough. A new sidecar takes
        each key that it reads for true."""
        return (newcomer.start - end >= GAP + SLACK and
                not self._faults(request, UNINFORMED, end - NOTICE, request.sent))

    def _key_outlived(self, task):
        """By how long, at least a lease: each new leader of etcd restarts that."""
        changes = [change for change in self._ledger.keys if change.task == task]
        if not changes:
            return LEASE
        return max(LEASE, changes[-1].at - self._ledger.lives[task].end) if changes[-1].is_deleted else math.inf

    def _window(self, request, end, old, newcomer):
        if newcomer.backend is None and newcomer.start - end < GAP + SLACK:
            return UNSEEN_GAP
        if self._ledger.uses_etcd and not self._saw_gap(request, end, newcomer):
            return self._key_outlived(old) + NOTICE
        return NOTICE if newcomer.backend else NOTICE_A_STRANGER

    def was_cut_by_a_stop(self, request):
        """Exempt: a request that HAProxy had given up before, because the host did not answer. A renewal whose time
        has run out in rotation. A task that has only inherited its address, behind a sidecar that has been away for
        all of its life."""
        exempt = [fault.task for fault in self._faults(request, UNREACHABLE, request.sent, request.ended)]
        exempt += [fault.task for fault in self._faults(request, ("renew",), request.sent, request.ended)
                   if request.ended - fault.start >= DRAIN and self._could_not_step_aside(request, fault.start)]
        exempt += self._renewed_in_rotation(request)
        return any(task not in exempt and not self._never_met_sidecar(request, task) for task in request.cut_by)

    def _could_not_step_aside(self, request, since):
        """With etcd one absent sidecar looks like the floor holding the task. With gossip both have to be absent."""
        own = self._faults(request, UNINFORMED, since, request.sent)
        if self._ledger.uses_etcd:
            return bool(own)
        others = [fault for fault in self._ledger.faults if fault.kind in BLIND and fault.proxy != request.proxy]
        return any(other.overlaps(max(since, fault.start), min(fault.end, request.sent))
                   for fault in own for other in others if other.proxy and fault.proxy)

    def _renewed_in_rotation(self, request):
        """With etcd a task cannot know of a sidecar that has missed its withdrawal, and changes its worker in a gap
        between requests. The tasks that may have done so just as this one came."""
        is_at_once = request.ended - request.sent - (request.seconds if request.task else 0) < SLACK
        if not (self._ledger.uses_etcd and is_at_once and self._is_blind(request, KEY_GRACE + NOTICE)):
            return []
        return self._withdrew_unseen(request, "renew")

    def _withdrew_unseen(self, request, kind):
        """The tasks with such a fault at whose first change of the key, or since, the sidecar was uninformed. It may
        take that key for lost and give it its grace. Any other deletion on purpose counts at once."""
        def is_unseen(fault):
            at = min([request.sent, *(key.at for key in self._ledger.keys
                                      if key.task == fault.task and key.at >= fault.start)])
            return (self._faults(request, UNINFORMED, at - NOTICE - SLACK, request.sent) or
                    self._faults(request, ("gossip cut",), at - RECONNECT - SLACK, request.sent))
        return [fault.task for fault in self._faults(request, (kind,), request.sent, request.ended) if is_unseen(fault)]

    def _never_met_sidecar(self, request, task):
        start = self._ledger.lives[task].start
        return any(fault.start < start - NOTICE and request.sent < fault.end + NOTICE
                   for fault in self._faults(request, BLIND, start, start))

    def went_to_a_failing_server(self, request):
        """Exempt: the trial after the first pause, and a backend in which the floor may need the server."""
        since = request.sent - EJECTED - SLACK
        if request.retries > 0 or self._faults(request, ("sidecar away", "stall"), since, request.sent):
            return False
        return any(fault.task in request.received_by and request.sent - FIRST_PAUSE < fault.start < since and
                   len(self._missing_tasks(request, since) - {fault.task}) < 2 and
                   self._requests_before(request, fault) >= TO_JUDGE
                   for fault in self._faults(request, ("500", "frozen worker"), request.sent, request.sent))

    def _requests_before(self, request, fault):
        """That the faulty task has had through this proxy since its sidecar found it, which judges it afresh then."""
        absences = self._faults(request, ("sidecar away", "gossip cut"), fault.start, request.sent)
        since = max([fault.start, *(away.end for away in absences if away.end < request.sent)])
        return sum(since <= other.sent < request.sent and other.proxy == request.proxy and
                   fault.task in other.received_by for other in self._ledger.requests)

    def _missing_tasks(self, request, since):
        """Those that the floor may count as missing from the backend: the dead too, for a while."""
        return {fault.task for fault in self._ledger.faults
                if fault.task and self._ledger.lives[fault.task].backend == request.backend and
                fault.overlaps(since - self._counts_for(fault, since), request.sent)}

    def _counts_for(self, fault, now):
        if fault.kind not in ("kill", "vanish"):
            return 0
        address = self._ledger.lives[fault.task].address
        is_reused = any(life.backend and life.address == address and fault.start < life.start < now
                        for life in self._ledger.lives.values())
        return DELETED + self._key_outlived(fault.task) - LEASE if is_reused else FORGOTTEN

    def waited_for_a_silent_host(self, request):
        """Exempt: a request that a frozen or starting worker has, which its host acknowledges and keeps alive."""
        if request.method != "GET" or request.delay < CONNECT_TIMEOUT or self._strangers_reached(request):
            return False
        if self._faults(request, (*FROZEN, "stall"), request.sent, request.ended) or self._is_unfilled(request):
            return False
        if any(fault.task in request.received_by
               for fault in self._faults(request, ("start",), request.sent, request.ended)):
            return False
        if not self._faults(request, UNREACHABLE, request.sent - 60, request.ended):
            return False
        cuts = [fault for fault in self._faults(request, UNREACHABLE, request.sent - 60, request.ended)
                if fault.start > request.sent - NO_NEW_REQUEST - SLACK]
        if not cuts:
            if self._may_be_held(request):
                return False
            return request.retries > 0 and not self._is_blind(request, self._retries_explained_for(request) + SLACK)
        last_cut = max(fault.start for fault in cuts)
        is_aborted = self._ledger.aborts_requests and not self._faults(request, BLIND, cuts[0].start - NOTICE,
                                                                       request.ended)
        # What the floor holds in rotation is not aborted.
        is_aborted = is_aborted and len(self._missing_tasks(request, cuts[0].start) - {cuts[-1].task}) < 2
        return request.ended - max(request.sent, last_cut) > (ANSWERED if is_aborted else SERVER_TIMEOUT + 1) + SLACK

    def _may_be_held(self, request):
        """The floor may need a silent server, which then gets requests until HAProxy's own check fails."""
        return any(len(self._missing_tasks(request, fault.start) - {fault.task}) >= 2
                   for fault in self._faults(request, UNREACHABLE, request.sent, request.ended)
                   if fault.start > request.sent - CHECK_FAILS - SLACK)

    def _retries_explained_for(self, request):
        """After the sidecar was away. A stopping task drops connections for as long as the key's grace keeps it."""
        return NOTICE + KEY_GRACE if self._ledger.uses_etcd and self._withdrew_unseen(request, "stop") else NO_LIFELINE

    def _is_unfilled(self, request):
        """While the sidecar was away, HAProxy was reloaded or lost the last of the servers that it had."""
        return any(self._faults(request, ("reload",), away.start - SLACK, min(away.end + NOTICE, request.ended)) or
                   not self._sound_tasks(request, away.start)
                   for away in self._faults(request, ("sidecar away",), request.sent - NOTICE - SLACK, request.ended))

    def _sound_tasks(self, request, known_by):
        """Of the backend's tasks that served at that time, those that could take the request."""
        unfit = {fault.task for fault in self._faults(request, MAY_BE_OUT, known_by, known_by) +
                 self._faults(request, (*BROKEN, "stop"), request.sent, request.ended)}
        return [name for name, life in self._ledger.lives.items() if name not in unfit and
                life.backend == request.backend and life.start < known_by and life.end > request.ended]

    def _ran_out_of_retries(self, request):
        """An old HAProxy process keeps the servers that it had, and two of them were broken."""
        broken = {fault.task for fault in self._faults(request, (*UNREACHABLE, "kill"), request.sent, request.ended)}
        return len(broken) >= 2 and bool(self._faults(request, ("reload",), request.sent - SLACK, request.ended))

    def failed(self, request):
        """Exempt: the worker's own 500; a request that cannot be repeated and met a broken task."""
        if request.status == 200 or (request.status == 500 and request.task) or self._is_unfilled(request):
            return False
        if request.cut_by or self._strangers_reached(request):
            return False  # Other rules judge these.
        if request.method == "GET":
            return not self._ran_out_of_retries(request)
        if not request.received_by and self._renewed_in_rotation(request):
            return False
        broken = self._faults(request, BROKEN, request.sent - NO_NEW_REQUEST - SLACK, request.ended)
        if self._is_blind(request, NOTICE + SLACK):
            # HAProxy alone keeps connections to a silent host until their keep-alive fails, whoever has the address.
            broken = [fault for fault in self._ledger.faults
                      if fault.kind in BROKEN and fault.overlaps(request.sent - KEEP_ALIVE - SLACK, request.ended)]
        return not any(fault.task in request.received_by or not request.received_by for fault in broken)

    def lost_its_key(self, change):
        """Exempt: a task that has ended, takes its key away on purpose, or could not renew its lease for a while. Two
        members always answer, so etcd is no excuse, except when it revokes the lease wrongly itself."""
        def faults(*kinds):
            return [fault for fault in self._ledger.faults if fault.kind in kinds and fault.task in (None, change.task)
                    and fault.overlaps(since, change.at)]

        def seconds_of(pauses):
            return sum(min(pause.end, change.at) - max(pause.start, since) for pause in pauses)
        since = change.at - LEASE - SLACK
        has_ended = change.at >= self._ledger.lives[change.task].end or faults("stop", "kill", "vanish")
        if not change.is_deleted or has_ended:
            return False
        if any(change.at < fault.end + NOTICE for fault in faults("renew", "frozen worker")):
            return False
        paused = seconds_of(faults("silent", "frozen task", "stall"))
        asleep = seconds_of(fault for fault in faults("leader frozen") if change.at < fault.end + SLACK)
        return paused < TOLERATED and paused + asleep < STALE_LEADER

    def breaches(self):
        """{what happened: the requests that it happened to, or the deletions of keys}"""
        rules = {WRONG_SERVICE: self.reached_another_service, CUT: self.was_cut_by_a_stop,
                 NOT_EJECTED: self.went_to_a_failing_server, SILENT_HOST: self.waited_for_a_silent_host,
                 FAILED: self.failed}
        found = collections.defaultdict(list)
        for request in self._ledger.requests:
            for name, is_broken in rules.items():
                if is_broken(request):
                    found[name].append(request)
        losses = list(filter(self.lost_its_key, self._ledger.keys))
        return {**found, **({LOST_KEY: losses} if losses else {})}


if __name__ == "__main__":
    kept = Ledger.load(sys.argv[1])
    print(kept.report(Judge(kept).breaches()))
