"""Defines the Ledger, which records the requests, injected faults, tasks and etcd key changes of a chaos test.

The entries come from the clients, the workers, the fault injector and a watch on etcd, never from shoal's own reports.
Times are in seconds on the machine's monotonic clock."""
import collections
import contextlib
import dataclasses
import json
import lzma
import math
import os
import time

Visit = collections.namedtuple("Visit", "task at")
# The ledger records this as the version of a backup server, because traffic splits by version do not apply to backups.
BACKUP = "backup"


@dataclasses.dataclass
class Fault:
    kind: str
    task: str
    proxy: str  # The address of the affected proxy, or None if the fault affects all proxies.
    start: float
    end: float = math.inf
    set_up: float = 0  # The seconds from `start` until the fault took effect. A busy machine is slow to inject faults.

    @property
    def in_force(self):
        return self.start + self.set_up

    def has_taken_effect(self):
        self.set_up = time.monotonic() - self.start

    def overlaps(self, start, end):
        return self.start <= end and start <= self.end


@dataclasses.dataclass
class Life:
    backend: str  # The backend is None if the task belongs to another cluster.
    address: str
    start: float  # The time at which the task's host was started.
    up: float     # The time from which the task's shoal process was listening.
    end: float = math.inf
    version: str = None


@dataclasses.dataclass(eq=False)
class Rule:
    """A split of a backend's traffic between versions. It applies until the operator sets the backend's next rule."""
    backend: str
    shares: dict  # Maps versions to their percentage of the requests. Unlisted versions get 0%.
    start: float
    # The time at which the command that set this rule succeeded. The rule stays in effect afterwards.
    end: float = math.inf
    rolled_back: list = ()
    moves_clients: bool = False


@dataclasses.dataclass
class KeyChange:
    task: str
    is_deleted: bool
    at: float


@dataclasses.dataclass
class Request:
    proxy: str
    backend: str
    method: str
    seconds: float  # The time that the client asked the worker to spend on the request.
    sent: float
    ended: float
    status: int     # The HTTP status, or 0 if there was no response.
    task: str       # The task that responded.
    retries: int
    last_address: str     # The address of the last server that HAProxy tried.
    in_old_process: bool  # True if a reload had replaced the request's HAProxy process before the request ended.
    visits: list = dataclasses.field(default_factory=list)  # Records each time that a worker read the request.
    cuts: list = dataclasses.field(default_factory=list)    # Records each SIGTERM to a worker in mid-request.
    bound_to: str = None  # The address of the server that the request's sticky cookie names.

    @property
    def work(self):
        """Returns the seconds that workers may have spent on the request. After a retry, each worker counts in full."""
        return self.seconds * max(1, len(self.visits))

    @property
    def wait(self):
        return self.ended - self.sent - self.work

    def packed(self, before):
        """Returns the fields with their timestamps as offsets in milliseconds, to keep the saved ledger small.

        `sent` becomes relative to `before`, the send time of the previous request. The other timestamps become relative
        to this request's send time."""
        def since_sent(moment):
            return round(moment * 1000) - round(self.sent * 1000)
        visits, cuts = ([(task, since_sent(at)) for task, at in each] for each in (self.visits, self.cuts))
        return {**vars(self), "sent": -since_sent(before), "ended": since_sent(self.ended), "visits": visits,
                "cuts": cuts}

    @classmethod
    def unpacked(cls, row, before):
        request = cls(*row)
        sent = request.sent = round(before + request.sent / 1000, 3)
        request.ended = sent + request.ended / 1000
        request.visits, request.cuts = ([Visit(task, sent + at / 1000) for task, at in each]
                                        for each in (request.visits, request.cuts))
        return request


def entries_of(folder, name):
    with open(os.path.join(folder, name), encoding="ascii") as f:
        return [json.loads(line) for line in f]


class Ledger:
    """The record of one run. `aborts_requests` is true if the sidecar can abort requests that are stuck at an
    unresponsive host, so that HAProxy retries them."""

    def __init__(self, uses_etcd=False, aborts_requests=True, to_unix_time=None, rules=None):
        self.uses_etcd, self.aborts_requests, self.rules = uses_etcd, aborts_requests, rules or []
        self.to_unix_time = to_unix_time or time.time() - time.monotonic()
        self.faults, self.lives, self.requests, self.keys = [], {}, [], []

    @contextlib.contextmanager
    def task_starts(self, name, backend, address, version):
        self.lives[name] = Life(backend, address, time.monotonic(), math.inf, version=version)
        yield
        self.lives[name].up = time.monotonic()

    def task_ended(self, name):
        self.lives[name].end = time.monotonic()

    def key_changed(self, name, is_deleted):
        self.keys.append(KeyChange(name, is_deleted, time.monotonic()))

    @contextlib.contextmanager
    def fault(self, kind, task=None, proxy=None):
        fault = Fault(kind, task and task.name, proxy and proxy.host.address, time.monotonic())
        self.faults.append(fault)
        yield fault
        fault.end = time.monotonic()

    def collect(self, folder):
        """Adds the entries that the clients and the workers have written to their files in `folder`."""
        requests = {}
        for entry in entries_of(folder, "clients.ledger"):
            if entry.pop("event") == "stall":
                self.faults.append(Fault("stall", None, None, **entry))
            else:
                number = entry.pop("id")
                requests[number] = Request(**entry)
        for entry in entries_of(folder, "workers.ledger"):
            request = requests[entry["id"]]
            (request.cuts if entry["event"] == "cut" else request.visits).append(Visit(entry["task"], entry["at"]))
        self.requests = sorted(requests.values(), key=lambda request: request.sent)

    def save(self, path):
        times = [0, *(request.sent for request in self.requests)]
        columns = list(zip(*(request.packed(before).values() for request, before in zip(self.requests, times))))
        with lzma.open(path, "wt", encoding="ascii") as f:
            f.write(json.dumps([self.faults, self.lives, self.keys, columns, self.uses_etcd, self.aborts_requests,
                                self.to_unix_time, self.rules], default=vars, separators=",:"))

    @classmethod
    def load(cls, path):
        with lzma.open(path) as f:
            faults, lives, keys, columns, *conditions, rules = json.load(f)
        ledger = cls(*conditions, [Rule(**rule) for rule in rules or ()])
        ledger.faults = [Fault(**fault) for fault in faults]
        ledger.lives = {name: Life(**life) for name, life in lives.items()}
        ledger.keys = [KeyChange(**change) for change in keys]
        for row in zip(*columns):
            ledger.requests.append(Request.unpacked(row, ledger.requests[-1].sent if ledger.requests else 0))
        return ledger
