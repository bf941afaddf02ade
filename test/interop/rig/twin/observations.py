"""What clients and workers see of one HAProxy of the twin test.

Each observation is a plain value that is equal on both sides if they behave alike, whatever the speed of the machine.
An outcome is the name of the worker that answered with 200, or else the status.
"""
import collections
import http.client
import itertools
import json
import select
import threading

from rig import wait_until
from rig.twin.pair import OUT, eventually
from rig.twin.table import SECOND

CLIENTS, ROUNDS = 5, 6  # More clients than workers, so that some worker gets two new connections.
KEYS = 72               # That one of four workers gets none of them by chance: once in a thousand million.
Answer = collections.namedtuple("Answer", "outcome cookie body")
_ids = itertools.count()


class Client:
    """One kept connection. The key is in the path, a parameter, a header and the source address."""

    def __init__(self, side, key=1, cookie=None, port=None):
        self.key, self.cookie, self.request_id = key, cookie, None
        self.http = http.client.HTTPConnection("127.0.0.1", port or side.port, timeout=40,
                                               source_address=(f"127.2.{key >> 8}.{key & 255}", 0))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.http.close()

    def send(self, action="get", method="GET", request_id="0", headers=None):
        headers = {"X-Key": f"k{self.key}", **({"Cookie": self.cookie} if self.cookie else {}), **(headers or {})}
        self.http.request(method, f"/{action}/k{self.key}/{request_id},?key=k{self.key}", headers=headers)

    def read(self):
        try:
            response = self.http.getresponse()
            data = response.read()
        except (OSError, http.client.HTTPException):
            self.http.close()
            return Answer("no answer", None, {})
        body = json.loads(data) if data.startswith(b"{") else {}
        if body:
            body["seen"]["response"] = response.getheader("x-rule")
        cookie = response.getheader("set-cookie", "").partition(";")[0]
        return Answer(body["worker"] if body and response.status == 200 else str(response.status), cookie, body)

    def ask(self, *words, **more):
        try:
            self.send(*words, **more)
        except OSError:
            self.http.close()
            return Answer("no answer", None, {})
        return self.read()


def ask(side, key=1, cookie=None, **more):
    """On a connection of its own."""
    with Client(side, key, cookie) as client:
        return client.ask(**more)


def new_key():
    return 1000 + next(_ids) % 60000


def described(answers):
    """Their statuses, and their connections and headers as the workers saw them."""
    return {"status": {"200" if answer.outcome == answer.body.get("worker") else answer.outcome for answer in answers},
            "connection": {f"{name}={value}" for one in answers for name, value in one.body.get("seen", {}).items()}}


def ask_second_backend(side):
    with Client(side, port=side.http_port) as client:
        return client.ask(headers={"Host": SECOND})


def second_backend(side):
    answer = ask_second_backend(side)
    return {answer.outcome, *described([answer])["connection"]}


def traffic(side, is_fresh):
    """Clients that keep their connections, one after the other: the connections as workers see them, and their reuse.
    Whether a connection that suits one client alone is kept depends on what is in the pool, unless that `is_fresh`."""
    answers, is_shared = [], False
    for _ in range(CLIENTS):
        own_requests = collections.Counter()  # On each connection to a worker.
        with Client(side) as client:
            for _ in range(ROUNDS):
                answers.append(client.ask())
                if link := answers[-1].body:
                    own_requests[link["connection"]] += 1
                    # Earlier clients count too: HAProxy 3.2 goes through a large pool before it repeats a connection.
                    is_shared |= link["requests"] > own_requests[link["connection"]]
    found = described(answers)
    is_even = side.example.spread == "even"
    is_for_all = is_fresh or not {"pool-conn-name", "usesrc"} & set(side.example.server.split())
    reuse = {"of connections": is_fresh and any(answer.body.get("requests", 0) > 1 for answer in answers),
             "by another client": is_even and is_for_all and is_shared,
             "of a client's worker": is_even and len({answer.outcome for answer in answers[-ROUNDS:]}) == 1}
    if {"http=1", "tickets=True"} <= found["connection"]:  # Without a ticket it would depend on the worker's cache.
        reuse["of TLS sessions"] = any(ask(side, action="close").body.get("resumed") for _ in range(CLIENTS * ROUNDS))
    return {**found, "reuse": {what for what, is_so in reuse.items() if is_so}}


def new_clients(side):
    """The outcome for each key. The keys are the same each time, unless HAProxy would remember them."""
    count = KEYS // 2 if side.example.spread == "even" else KEYS
    keys = [new_key() if side.example.sticky == "table" else key for key in range(2, 2 + count)]
    return [ask(side, key).outcome for key in keys]


def checks(side, patience):
    """What the HTTP checks look like to the workers that get any."""
    if "/health/" not in side.example.backend or "check_port" in side.example.server:
        return set()
    wanted = [(side.name, name) for name, state in side.states().items() if state != OUT]
    eventually(lambda: all(key in side.farm.checks for key in wanted), patience)
    return {f"{name}={value}" for key in wanted for name, value in side.farm.checks.get(key, {"check": None}).items()}


def retries(side):
    """For requests that workers drop or refuse: the status, how often each ran, and whether on several workers."""
    found = set()
    for action, method in itertools.product(("drop", "busy"), ("GET", "POST")):
        request_id = f"r{next(_ids)}"
        outcome = ask(side, action=action, method=method, request_id=request_id).outcome
        if outcome == "no answer" and side.example.mode == "http":
            outcome = "502"  # HAProxy hangs up instead if the connection to the worker happened to come from its pool.
        runs = side.farm.runs[request_id]
        where = " on several workers" if side.example.spread == "even" and len(set(runs)) > 1 else ""
        found.add(f"{method} {action}: {outcome} after {len(runs)} runs{where}")
    return found


def capacity(side):
    """Parallel requests that workers hold: how many run at once, how many wait in a queue, how all of them end."""
    key, request_id = new_key(), f"r{next(_ids)}"
    gate = side.farm.gates[f"k{key}"] = threading.Event()
    clients = [Client(side, key) for _ in range(side.example.parallel)]
    for client in clients:
        client.send("hold", request_id=request_id)

    def count():
        # A request moves from the queue to a worker or to its answer, so in this order none is counted twice.
        running = len(side.farm.runs[request_id])
        answered = len(select.select([client.http.sock for client in clients], [], [], 0)[0])
        queued = side.queued()
        return running + answered + queued == len(clients) and {f"{running} running", f"{queued} queued"}

    found = wait_until(count, 30, f"{len(clients)} requests to run, wait or end on {side.name}")
    gate.set()
    outcomes = [client.read().outcome for client in clients]
    for client in clients:
        client.http.close()
    statuses = collections.Counter("200" if outcome in side.farm.workers else outcome for outcome in outcomes)
    return found | {f"{number} with {status}" for status, number in statuses.items()}


class BoundClients:
    """For each worker a client that a cookie or a stick table binds to it."""

    def __init__(self, side):
        self.side, self.clients = side, {}  # Worker -> (key, cookie)

    def bind(self, workers):
        for _ in range(KEYS):
            if not self.side.example.sticky or set(workers) <= set(self.clients):
                return
            key = new_key()
            answer = ask(self.side, key)
            if answer.outcome not in self.side.farm.workers:
                return
            if answer.outcome in workers and answer.outcome not in self.clients:
                self.clients[answer.outcome] = key, answer.cookie

    def observe(self):
        """Who is still with their worker. The others are forgotten."""
        found = set()
        for worker, (key, cookie) in list(self.clients.items()):
            outcomes = {ask(self.side, key, cookie).outcome}
            if outcomes == {worker}:  # Not by chance?
                outcomes = {ask(self.side, key, cookie).outcome for _ in range(3)}
            failures = sorted(outcomes - set(self.side.farm.workers))
            found.add(" ".join([f"{worker}'s client", "stays" if outcomes == {worker} else "moves", *failures]))
            if outcomes != {worker}:
                del self.clients[worker]
        return found


class Watch:
    """Requests all through an event, and what became of them."""

    def __init__(self, side, bound):
        """`bound`: worker -> (key, cookie) of clients that have no reason to move."""
        self.outcomes, self.of_second, self.moved, self._done = set(), set(), set(), threading.Event()
        self._threads = [threading.Thread(target=self._run, args=(side, worker, client), daemon=True)
                         for worker, client in [(None, None), *bound.items()]]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._done.set()
        for thread in self._threads:
            thread.join()

    def _run(self, side, worker, client):
        turns = itertools.count()
        while not self._done.wait(0.015):
            if not worker and next(turns) % 4 == 3:
                self.of_second.add(ask_second_backend(side).outcome)
            outcome = ask(side, *(client or [new_key()])).outcome
            if not worker:
                self.outcomes.add(outcome)
            elif outcome != worker:
                self.moved.add(worker)
