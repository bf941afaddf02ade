"""The chaos test's ledger. The entries are of clients, workers, faults and a watch of etcd, not of shoal.

Times are of the machine's monotonic clock.
"""
import collections
import contextlib
import dataclasses
import json
import lzma
import math
import os
import time

Visit = collections.namedtuple("Visit", "task at")
BACKUP = "backup"  # Backups ignore shares, so the ledger gives them this in place of a version.


@dataclasses.dataclass
class Fault:
    kind: str
    task: str
    proxy: str  # Its address; None = all.
    start: float
    end: float = math.inf
    set_up: float = 0  # It has taken effect within so long: a busy machine is slow to run a command.

    @property
    def in_force(self):
        return self.start + self.set_up

    def has_taken_effect(self):
        self.set_up = time.monotonic() - self.start

    def overlaps(self, start, end):
        return self.start <= end and start <= self.end


@dataclasses.dataclass
class Life:
    backend: str  # None = of another cluster.
    address: str
    start: float  # Of its host.
    up: float     # Its shoal listens.
    end: float = math.inf
    version: str = None


@dataclasses.dataclass(eq=False)
class Rule:
    """What the operator has asked for. It holds until the backend's next rule."""
    backend: str
    shares: dict  # The percentage of each chosen version. All others are on standby.
    start: float
    end: float = math.inf  # The command has succeeded by then.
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
    seconds: float  # That its worker is asked to take.
    sent: float
    ended: float
    status: int     # 0 = no answer.
    task: str       # That has answered.
    retries: int
    last_address: str     # That HAProxy has tried.
    in_old_process: bool  # When it ended.
    visits: list = dataclasses.field(default_factory=list)  # A worker has read it.
    cuts: list = dataclasses.field(default_factory=list)    # A worker has got SIGTERM while it had it.
    bound_to: str = None  # Its cookie names the server at this address.

    @property
    def work(self):
        """A request that HAProxy repeats may take its time at each worker."""
        return self.seconds * max(1, len(self.visits))

    @property
    def wait(self):
        return self.ended - self.sent - self.work

    def packed(self, before):
        """Times as small numbers of milliseconds. `before`: when the last request was sent."""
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
    """`aborts_requests`: the sidecar has a way to make this HAProxy repeat the requests that a silent host has."""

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
        """Adds the entries of the clients and the workers."""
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
