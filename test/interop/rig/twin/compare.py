"""Implements the twin test, which checks that servers added by shoal behave like servers written in haproxy.cfg.

A `Pair` has two HAProxies, called sides. The static side has `server` lines. shoal's side gets its servers from shoal,
and is patched with `shoal doctor --diff`. The same events, such as drains and reloads, run on both sides, and the test
compares what clients and workers see. Any difference fails the test, unless it matches a documented limitation that the
example in table.py lists.

A request's outcome is the name of the worker that served it, or else its error status. A key is a number that
identifies a client, and is the input for hash-based balancing."""
import collections
import contextlib

from rig import check
from rig.twin import observations as observe
from rig.twin.advice import Advice, names
from rig.twin.events import FIRST_TASKS, Events
from rig.twin.keywords import VERSION
from rig.twin.lasting import idle_clients
from rig.twin.limits import NO_START, NO_TASKS
from rig.twin.pair import DRAINING, OUT, SERVING, eventually
from rig.twin.table import PLAIN, RELOAD, SAME, TASKS

# A sample of an evenly balanced backend has 36 requests. The number that a worker gets may differ between the sides by
# this much, because after a change of weights each side's round robin can be off by two.
SHARE_TOLERANCE = 4


def shares_differ(spread, static, shoal):
    """Returns true if two lists of outcomes differ by more than the balancing method `spread` allows."""
    ours, theirs = collections.Counter(static), collections.Counter(shoal)
    if spread == "exact":
        return static != shoal
    if spread == "first":  # `balance first` depends on the servers' order, so compare only the counts.
        return sorted(ours.values()) != sorted(theirs.values())
    return set(ours) != set(theirs) or spread == "even" and any(
        abs(ours[outcome] - theirs[outcome]) > SHARE_TOLERANCE for outcome in ours)


def needless_moves(before, now):
    """Counts the keys that changed workers between two lists of outcomes, which are indexed by key. A move does not
    count if the key's old worker has left or its new worker has just joined."""
    both = set(before) & set(now)
    return sum(old != new and old in both and new in both for old, new in zip(before, now))


class Twin:
    def __init__(self, pair, patience, spoil=None):
        self.pair, self.example, self.events = pair, pair.example, Events(pair, patience)
        self.advice = Advice(pair, patience, spoil)
        self.bound = {side: observe.BoundClients(side) for side in self.pair.sides}
        self.history = []  # Each entry is (step, the static side's outcomes, the outcomes of shoal's side).
        self.static_now = {}  # The latest observations of the static side.
        self.idle = []  # The idle keep-alive clients that are connected to shoal's side.
        self.faults, self.has_differed = [], False

    def note(self, difference):
        limit = next((one for one in self.example.limits_in(self.pair.way) if one.excuses(difference)), None)
        if limit:
            self.pair.scene.say(f"excused by {limit.name}: {difference}")
        else:
            self.faults.append(difference)
            self.has_differed = True

    def differ(self, step, what, static, shoal):
        self.note(f"{step}: {what}: static {static}, shoal {shoal}")

    def note_outcomes(self, step, further):
        """Records a separate difference for each outcome in `further`, which occurred only on shoal's side."""
        for outcome in sorted(further):
            event = self.events.last.get(outcome)
            self.note(f"{step}: requests " + (f"reach {outcome} after `{event}`" if event else f"get {outcome}"))

    def compare(self, step, static, shoal):
        for what in static:
            if static[what] != shoal[what]:
                self.differ(step, what, sorted(static[what] - shoal[what]), sorted(shoal[what] - static[what]))

    def _can_measure_capacity(self):
        """Returns true if the example measures how many parallel requests the backend takes, and that number is
        predictable. From HAProxy 3.0 on, it is unpredictable while a server drains, because a full backend may still
        send requests to that server."""
        return self.example.parallel and (VERSION < (3, 0) or DRAINING not in self.events.expected.values())

    def _observe(self, side):
        """Returns (observations, outcomes of new clients). Makes up to five attempts if HAProxy reloads meanwhile."""
        # If no server is up, send only one request, because on shoal's side each one waits for seconds and then fails.
        if SERVING not in side.states().values():
            outcome = observe.ask(side).outcome
            return collections.defaultdict(set, status={outcome}), [outcome]
        for _ in range(5):
            side.wait_for_stick_tables()
            pid = side.serving_pid()
            found = {**observe.traffic(side, not self.history), "checks": observe.checks(side, self.events.patience)}
            found["second backend"] = observe.second_backend(side)
            outcomes = observe.new_clients(side)
            if self.example.retries:
                found["retries"] = observe.retries(side)
            if self._can_measure_capacity():
                found["capacity"] = observe.capacity(side)
            if side.serving_pid() == pid:
                break
        return {**found, "affinity": self.bound[side].observe()}, outcomes

    def compare_settled(self, step):
        (static, ours), (shoal, theirs) = (self._observe(side) for side in self.pair.sides)
        self.compare(step, static, shoal)
        self.static_now = static
        further = set() if self.example.spread == "first" else set(theirs) - set(ours)
        self.note_outcomes(step, further)
        rest = [outcome for outcome in theirs if outcome not in further]
        if shares_differ(self.example.spread, ours[:len(ours) - len(theirs) + len(rest)], rest):
            self.differ(step, "shares", *(dict(sorted(collections.Counter(each).items())) for each in (ours, theirs)))
        elif self.example.spread in ("hash", "first"):
            self._compare_keys(step, ours, theirs)
        self.history.append((step, ours, theirs))
        serving = [name for name, state in self.events.expected.items() if state == SERVING and name in ours]
        for bound in self.bound.values():
            bound.bind(serving)
        self.compare(step, *({"affinity of new clients": bound.observe()} for bound in self.bound.values()))

    def _compare_keys(self, step, static, shoal):
        """Checks that keys keep their worker on shoal's side if they all did on the static side. The assignments
        themselves are not compared, because the two sides may hash differently."""
        for earlier, static_then, shoal_then in self.history[-1:]:
            if not needless_moves(static_then, static) and (moved := needless_moves(shoal_then, shoal)):
                self.differ(step, f"keys moved since `{earlier}`", 0, f"{moved} of {len(shoal)}")

    def _reached(self, side):
        """Returns the names of the tasks that served new clients on this side in the latest sample."""
        return set(self.history[-1][1 + self.pair.sides.index(side)]) & set(TASKS)

    def _connect_lasting_clients(self):
        for side, streams in self.events.streams.items():
            streams.renew_websockets(self._reached(side))
        self.idle = idle_clients(self.pair.shoal, self.bound[self.pair.shoal].clients.values())

    def _wake(self, step, clients):
        """Sends a request on each idle connection to shoal's side, and expects the same status and headers that new
        clients get on the static side.

        Idle clients of the static side would be a bad reference, because they stay with an old HAProxy process that
        misses all events after the reload. No requests are sent while a worker is dead, because an old process runs no
        health checks and might pick that worker."""
        pair, answers = self.pair, {}
        has_dead = self.example.sick_state == "closed" and any(worker.is_sick for worker in pair.farm.workers.values())
        # Also send nothing if no server is up, because each request would wait for seconds and then fail.
        if not has_dead and SERVING in pair.shoal.states().values():
            with pair.farm.without(set(TASKS) - set(pair.tasks)):
                answers = {client: client.ask() for client in clients}
        for client in clients:
            client.http.close()
        for what, seen in observe.described([answer for client, answer in answers.items() if client.key == 1]).items():
            if further := seen - self.static_now[what]:
                self.differ(step, f"{what} of idle clients", sorted(self.static_now[what] - seen), sorted(further))
        workers = {key: worker for worker, (key, _) in self.bound[pair.shoal].clients.items()}
        for client, answer in answers.items():
            if workers.get(client.key, answer.outcome) != answer.outcome:
                self.differ(step, "worker of an idle client", workers[client.key], answer.outcome)

    def _apply(self, side, event, name):
        """Applies the event to one side. Returns a Watch with the requests sent during the event, and the observations
        made immediately after a reload."""
        at_once = {}
        clients = {worker: client for worker, client in self.bound[side].clients.items() if worker != name}
        # Track keys only if the hash alone picks the server. If load also matters, keys move at random.
        is_by_key = self.example.spread in ("hash", "exact") and not self.example.parallel
        if is_by_key and event in ("reload", "restart-sidecar", "cut", "heal"):
            outcomes = self.history[-1][1 + self.pair.sides.index(side)]
            clients = {worker: (2 + key, None) for key, worker in enumerate(outcomes)}
        if self.example.sticky == "table" and (event == "reload" or self.pair.way == RELOAD):
            clients = {}  # Sticky clients may move, because a new process gets the stick table only after a moment.
        if event in ("stop", "restart"):
            self.events.is_awaited = name in self._reached(side) and self.events.streams[side].begin_request(name)
        watch = observe.Watch(side, clients)
        # Send no background requests if they would distort the capacity measurement, or if they could randomly hit a
        # worker that has just failed.
        is_quiet = event in ("fail", "wait") or event == "reload" and self.example.parallel
        with contextlib.nullcontext() if is_quiet else watch:
            self.events.apply(side, event, name)
            if event == "reload" and self._can_measure_capacity():
                at_once["capacity"] = observe.capacity(side)
            self.events.settle(side)
        return watch, at_once

    def step(self, text):
        event, _, name = text.partition(" ")
        earlier = []
        if event == "reload" or len(self.history) == 1:
            earlier = self.idle
            self._connect_lasting_clients()
        (ours, static), (theirs, shoal) = (self._apply(side, event, name) for side in self.pair.sides)
        self.compare(f"right at `{text}`", static, shoal)
        self.compare_settled(text)
        self.compare(text, *(streams.observe() for streams in self.events.streams.values()))
        if name in self.events.ended_early:
            self.note(f"{text}: the worker was stopped with a request in flight")
        # An idle client can be tested only once, because an old HAProxy process closes the connection after one
        # response. So use at most one of the current idle clients per step.
        self._wake(text, earlier + ([self.idle.pop()] if sum(client.key == 1 for client in self.idle) > 2 else []))
        # During an event, a request may get any outcome seen before or after it. Only other outcomes are errors.
        possible = {*self.history[-2][1], *self.history[-1][1]}
        # Also allow the outcomes that the static side had during the event, except when a task starts unhealthy. The
        # static side imitates a start by enabling an existing server, which may get requests until its check fails. A
        # server that shoal adds must get none.
        if event != "start-sick":
            possible |= ours.outcomes
        if self.example.spread == "first":
            possible |= {worker for worker, state in self.events.expected.items() if state != OUT} | {name}
        self.note_outcomes(f"during `{text}`", theirs.outcomes - possible)
        if further := theirs.of_second - self.static_now["second backend"]:
            self.differ(f"during `{text}`", "second backend", sorted(ours.of_second), sorted(further))
        if theirs.moved - ours.moved:
            self.differ(f"during `{text}`", "clients that lost their worker", sorted(ours.moved), sorted(theirs.moved))

    def _note_refusal(self):
        said = self.pair.sidecar.log.text()
        check(self.pair.sidecar.wait(1) == 78, f"the sidecar has ended: {said}")
        self.note(NO_START)
        if self.has_differed or not names(said, self.example.causes):
            self.faults.append(f"of {' or '.join(self.example.causes)} the sidecar says: {said}")

    def stages(self, script):
        """Runs the script, and yields each stage's name when it is done, so that the caller can inspect `faults`."""
        pair, events, verdict = self.pair, self.events, self.example.verdict(self.pair.way)
        if pair.way == PLAIN:
            self.faults += self.advice.patch_plain_file()
        if not pair.start(FIRST_TASKS):
            self._note_refusal()
            yield "refusal"
            return
        events.settle(pair.static)
        events.settle(pair.shoal) if verdict == SAME else eventually(pair.has_answered_tasks, events.patience)
        self.faults += self.advice.check_findings(verdict)
        yield "findings"
        self.faults += self.advice.patch_running(verdict, lambda: events.settle(pair.shoal))
        if self.example.is_by_hand(pair.way) and not pair.shoal.servers():
            self.note(NO_TASKS)
            return
        if verdict != SAME:
            events.settle(pair.shoal)
        yield "patch"
        self.compare_settled("start")
        yield "start"
        for text in filter(None, script.split(", ")):
            self.step(text)
            yield text
        self._wake("end", self.idle)
        yield "end"
