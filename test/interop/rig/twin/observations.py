"""Measures what clients and workers see through one HAProxy, which is called a side.

The twin test compares a side that has static servers with a side that shoal manages. Each observation is a plain value
that is equal on both sides if they behave alike, however slow the machine is. A request's outcome is the name of the
worker that responded with 200, or else the status."""
import collections
import http.client
import itertools
import json
import select
import threading

from rig import wait_until
from rig.twin.pair import OUT, eventually
from rig.twin.table import SECOND

# `traffic` runs CLIENTS clients with ROUNDS requests each. There are more clients than workers, so that some worker
# gets the first request of two clients.
CLIENTS, ROUNDS = 5, 6
KEYS = 72  # With 72 distinct clients, the chance that any of four workers gets none is about 4 in a billion.
Answer = collections.namedtuple("Answer", "outcome cookie body")
_ids = itertools.count()


class Client:
    """A client with one keep-alive connection. `key` identifies the client in the path, a query parameter, a header and
    the source address, so that HAProxy can hash or stick on any of them."""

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
    """Sends one request on a new connection."""
    with Client(side, key, cookie) as client:
        return client.ask(**more)


def new_key():
    return 1000 + next(_ids) % 60000


def described(answers):
    """Returns the responses' statuses, and the connection properties and headers that the workers reported."""
    return {"status": {"200" if answer.outcome == answer.body.get("worker") else answer.outcome for answer in answers},
            "connection": {f"{name}={value}" for one in answers for name, value in one.body.get("seen", {}).items()}}


def ask_second_backend(side):
    with Client(side, port=side.http_port) as client:
        return client.ask(headers={"Host": SECOND})


def second_backend(side):
    answer = ask_second_backend(side)
    return {answer.outcome, *described([answer])["connection"]}


def traffic(side, is_fresh):
    """Runs several keep-alive clients in sequence. Returns what the workers saw, and how HAProxy reused connections.

    `is_fresh` means that HAProxy's pool of idle connections to the workers is still empty. Some kinds of reuse are
    predictable, and so reported, only then. With `usesrc`, for example, a connection suits only one client, and whether
    HAProxy keeps it depends on what the pool already contains."""
    answers, is_shared = [], False
    for _ in range(CLIENTS):
        own_requests = collections.Counter()  # Counts this client's requests on each connection to a worker.
        with Client(side) as client:
            for _ in range(ROUNDS):
                answers.append(client.ask())
                if link := answers[-1].body:
                    own_requests[link["connection"]] += 1
                    # The connection is shared if the worker has counted more requests on it than this client sent.
                    # Requests from before this call count too, because HAProxy 3.2 cycles through a large pool and may
                    # not use any connection twice within one call.
                    is_shared |= link["requests"] > own_requests[link["connection"]]
    found = described(answers)
    is_even = side.example.spread == "even"
    is_for_all = is_fresh or not {"pool-conn-name", "usesrc"} & set(side.example.server.split())
    reuse = {"of connections": is_fresh and any(answer.body.get("requests", 0) > 1 for answer in answers),
             "by another client": is_even and is_for_all and is_shared,
             "of a client's worker": is_even and len({answer.outcome for answer in answers[-ROUNDS:]}) == 1}
    # Test TLS resumption only with session tickets. Without them, the result would depend on the worker's cache.
    if {"http=1", "tickets=True"} <= found["connection"]:
        reuse["of TLS sessions"] = any(ask(side, action="close").body.get("resumed") for _ in range(CLIENTS * ROUNDS))
    return {**found, "reuse": {what for what, is_so in reuse.items() if is_so}}


def new_clients(side):
    """Sends one request for each of many keys, and returns the outcomes. Every call uses the same keys, unless a stick
    table would remember them."""
    count = KEYS // 2 if side.example.spread == "even" else KEYS
    keys = [new_key() if side.example.sticky == "table" else key for key in range(2, 2 + count)]
    return [ask(side, key).outcome for key in keys]


def checks(side, patience):
    """Returns the properties of HAProxy's HTTP health checks, as the workers saw them on their main port."""
    if "/health/" not in side.example.backend or "check_port" in side.example.server:
        return set()
    wanted = [(side.name, name) for name, state in side.states().items() if state != OUT]
    eventually(lambda: all(key in side.farm.checks for key in wanted), patience)
    return {f"{name}={value}" for key in wanted for name, value in side.farm.checks.get(key, {"check": None}).items()}


def retries(side):
    """Sends requests that the workers drop or answer with 503. Returns, for each request, its final status, the number
    of attempts, and whether they reached different workers."""
    found = set()
    for action, method in itertools.product(("drop", "busy"), ("GET", "POST")):
        request_id = f"r{next(_ids)}"
        outcome = ask(side, action=action, method=method, request_id=request_id).outcome
        if outcome == "no answer" and side.example.mode == "http":
            # HAProxy closes the client's connection instead of sending 502 if the failed connection was a reused one.
            outcome = "502"
        runs = side.farm.runs[request_id]
        where = " on several workers" if side.example.spread == "even" and len(set(runs)) > 1 else ""
        found.add(f"{method} {action}: {outcome} after {len(runs)} runs{where}")
    return found


def capacity(side):
    """Sends parallel requests that block in the workers. Returns how many ran at once, how many were queued, and their
    final statuses."""
    key, request_id = new_key(), f"r{next(_ids)}"
    gate = side.farm.gates[f"k{key}"] = threading.Event()
    clients = [Client(side, key) for _ in range(side.example.parallel)]
    for client in clients:
        client.send("hold", request_id=request_id)

    def count():
        # Read the queue last, so that a request that leaves the queue meanwhile is not counted twice.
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
    """Keeps one sticky client for each worker, bound to it by a cookie or a stick table."""

    def __init__(self, side):
        self.side, self.clients = side, {}  # `clients` maps each worker to its client's (key, cookie).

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
        """Reports for each client whether it still reaches its worker, and forgets the clients that have moved."""
        found = set()
        for worker, (key, cookie) in list(self.clients.items()):
            outcomes = {ask(self.side, key, cookie).outcome}
            if outcomes == {worker}:  # Repeat the request to rule out a coincidence.
                outcomes = {ask(self.side, key, cookie).outcome for _ in range(3)}
            failures = sorted(outcomes - set(self.side.farm.workers))
            found.add(" ".join([f"{worker}'s client", "stays" if outcomes == {worker} else "moves", *failures]))
            if outcomes != {worker}:
                del self.clients[worker]
        return found


class Watch:
    """Sends requests in the background during a `with` block, and records their outcomes."""

    def __init__(self, side, bound):
        """`bound` maps workers to the (key, cookie) of a sticky client that is expected to stay with that worker."""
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
