"""The twin test: clients cannot tell a server that shoal added from the same server written in haproxy.cfg.

The patch of `shoal doctor --diff` is applied to shoal's side of a `Pair`. Then a script of events runs on both sides,
and what clients and workers see during and after each event is compared. Every difference is a fault, unless it is the
very one that a limit of the row describes.
"""
import collections
import contextlib

from rig import SHOAL, check
from rig.twin import observations as observe
from rig.twin.advice import Advice, names
from rig.twin.events import FIRST_TASKS, Events
from rig.twin.keywords import VERSION
from rig.twin.lasting import idle_clients
from rig.twin.limits import NO_START, NO_TASKS
from rig.twin.pair import DRAINING, OUT, SERVING, eventually
from rig.twin.table import PLAIN, RELOAD, SAME, TASKS

SHARE_TOLERANCE = 4  # Requests of 36. Round robin is off by one or two after a change of weights.


def shares_differ(spread, static, shoal):
    """Of two lists of outcomes."""
    ours, theirs = collections.Counter(static), collections.Counter(shoal)
    if spread == "exact":
        return static != shoal
    if spread == "first":  # Which server is the first depends on the order of the lines.
        return sorted(ours.values()) != sorted(theirs.values())
    return set(ours) != set(theirs) or spread == "even" and any(
        abs(ours[outcome] - theirs[outcome]) > SHARE_TOLERANCE for outcome in ours)


def needless_moves(before, now):
    """How many keys have moved between two workers that serve both times."""
    both = set(before) & set(now)
    return sum(old != new and old in both and new in both for old, new in zip(before, now))


class Twin:
    def __init__(self, pair, patience, spoil=None):
        self.pair, self.example, self.events = pair, pair.example, Events(pair, patience)
        self.advice = Advice(pair, patience, spoil)
        self.bound = {side: observe.BoundClients(side) for side in self.pair.sides}
        self.history = []  # (step, the static side's outcomes by key, shoal's)
        self.static_now = {}  # Its last observations.
        self.idle = []  # Keep-alive clients of shoal's side.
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
        """Those that only shoal's side has, each by itself."""
        for outcome in sorted(further):
            event = self.events.last.get(outcome)
            self.note(f"{step}: requests " + (f"reach {outcome} after `{event}`" if event else f"get {outcome}"))

    def compare(self, step, static, shoal):
        for what in static:
            if static[what] != shoal[what]:
                self.differ(step, what, sorted(static[what] - shoal[what]), sorted(shoal[what] - static[what]))

    def _can_measure_capacity(self):
        """A full backend of newer HAProxys may give requests to the server that was idle last, even if it drains."""
        return self.example.parallel and (VERSION < (3, 0) or DRAINING not in self.events.expected.values())

    def _observe(self, side):
        """Again if shoal has reloaded its HAProxy meanwhile."""
        if SERVING not in side.states().values():  # Each request would wait in the hold.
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
        """The sides may hash differently, but no key may move for shoal in a way in which none does for the twin."""
        for earlier, static_then, shoal_then in self.history[-1:]:
            if not needless_moves(static_then, static) and (moved := needless_moves(shoal_then, shoal)):
                self.differ(step, f"keys moved since `{earlier}`", 0, f"{moved} of {len(shoal)}")

    def _reached(self, side):
        """The tasks' workers that get new clients on that side."""
        return set(self.history[-1][1 + self.pair.sides.index(side)]) & set(TASKS)

    def _connect_lasting_clients(self):
        for side, streams in self.events.streams.items():
            streams.renew_websockets(self._reached(side))
        self.idle = idle_clients(self.pair.shoal, self.bound[self.pair.shoal].clients.values())

    def _wake(self, step, clients):
        """Idle clients must be served like the static side's new ones. Its idle ones are no measure: an old process
        knows nothing of later events. Nor does it check, so a worker that has died since is met by chance."""
        pair, answers = self.pair, {}
        has_dead = self.example.sick_state == "closed" and any(worker.is_sick for worker in pair.farm.workers.values())
        if not has_dead and SERVING in pair.shoal.states().values():  # Without servers each would wait in the hold.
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
        """What is seen while it happens: (the watch, observations right at a reload)."""
        at_once = {}
        clients = {worker: client for worker, client in self.bound[side].clients.items() if worker != name}
        # Where load has a say, which key moves among so many clients is chance.
        is_by_key = self.example.spread in ("hash", "exact") and not self.example.parallel
        if is_by_key and event in ("reload", "restart-sidecar", "cut", "heal"):
            outcomes = self.history[-1][1 + self.pair.sides.index(side)]
            clients = {worker: (2 + key, None) for key, worker in enumerate(outcomes)}
        if self.example.sticky == "table" and (event == "reload" or self.pair.way == RELOAD):
            clients = {}  # The new process learns the table a moment after its start.
        if event in ("stop", "restart"):
            self.events.is_awaited = name in self._reached(side) and self.events.streams[side].begin_request(name)
        watch = observe.Watch(side, clients)
        # Requests would count against the capacity; and which of them meet a worker that has just failed is chance.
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
        # An old process closes a connection after one answer, so some clients are kept for later.
        self._wake(text, earlier + ([self.idle.pop()] if sum(client.key == 1 for client in self.idle) > 2 else []))
        # Which of the possible outcomes a request gets during an event is chance, so only further ones count.
        possible = {*self.history[-2][1], *self.history[-1][1]}
        if event != "start-sick":  # The static line was there before, and known to be down.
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
        """Runs it, and pauses after each stage with the stage's name, so that the caller can look at `faults`."""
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
        if pair.sidecar.binary == SHOAL:  # The released programs write no patch.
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
