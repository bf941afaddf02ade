"""The twin test: clients cannot tell a server that shoal added from the same server written in haproxy.cfg.

A script of events runs on both HAProxies of a `Pair`. What clients and workers see during and after each event is
compared. A difference fails unless `shoal doctor` has named its cause: before the first event, unless the table says
otherwise.
"""
import collections
import contextlib
import re

from rig import check
from rig.twin import observations as observe
from rig.twin.events import FIRST_TASKS, Events
from rig.twin.keywords import VERSION
from rig.twin.pair import DRAINING, OUT, SERVING, eventually
from rig.twin.table import RELOAD, REPORTED, SAME

SHARE_TOLERANCE = 4  # Requests of 36. Round robin is off by one or two after a change of weights.


def names(text, keywords):
    """Whether one of the keywords is quoted in it: in backticks by shoal, in other quotes by HAProxy or a refusal."""
    quoted = re.findall(r"`([^`]*)`", text) + re.findall(r"""(?<!\w)['"]([\w -]+)\\?['"]""", text)
    return any(re.search(rf"(?<![\w-]){re.escape(keyword)}(?![\w-])", span) for keyword in keywords for span in quoted)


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
    def __init__(self, pair, patience):
        self.pair, self.example, self.events = pair, pair.example, Events(pair, patience)
        self.bound = {side: observe.BoundClients(side) for side in self.pair.sides}
        self.history = []  # (step, the static side's outcomes by key, shoal's)
        self.differences = []

    def differ(self, step, what, static, shoal):
        self.differences.append(f"{step}: {what}: static {static}, shoal {shoal}")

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
        if shares_differ(self.example.spread, ours, theirs):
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
        watch = observe.Watch(side, clients)
        # Requests would count against the capacity; and which of them meet a worker that has just failed is chance.
        is_quiet = event == "fail" or event == "reload" and self.example.parallel
        with contextlib.nullcontext() if is_quiet else watch:
            self.events.apply(side, event, name)
            if event == "reload" and self._can_measure_capacity():
                at_once["capacity"] = observe.capacity(side)
            self.events.settle(side)
        return watch, at_once

    def step(self, text):
        event, _, name = text.partition(" ")
        (ours, static), (theirs, shoal) = (self._apply(side, event, name) for side in self.pair.sides)
        self.compare(f"right at `{text}`", static, shoal)
        self.compare_settled(text)
        # Which of the possible outcomes a request gets during an event is chance, so only further ones count.
        possible = {*self.history[-2][1], *self.history[-1][1]}
        if event != "start-sick":  # The static line was there before, and known to be down.
            possible |= ours.outcomes
        if self.example.spread == "first":
            possible |= {worker for worker, state in self.events.expected.items() if state != OUT} | {name}
        if theirs.outcomes - possible:
            self.differ(f"during `{text}`", "outcomes", sorted(possible), sorted(theirs.outcomes))
        if theirs.moved - ours.moved:
            self.differ(f"during `{text}`", "clients that lost their worker", sorted(ours.moved), sorted(theirs.moved))

    def start(self, verdict):
        """The findings when the first tasks have joined, or the sidecar's reason not to start."""
        pair = self.pair
        if not pair.start(FIRST_TASKS):
            return [pair.sidecar.log.text()]
        self.events.settle(pair.static)
        findings = []

        def is_reported():
            findings[:] = pair.findings()
            return any(names(finding, self.example.causes) for finding in findings)

        def is_as_in_the_table():
            if verdict == REPORTED:
                return is_reported()
            return verdict != SAME or not is_reported() and not (self.example.is_healthy and findings)

        patience = self.events.patience
        eventually(lambda: pair.shoal.states() == self.events.expected or verdict != SAME and is_reported(), patience,
                   every=0.1)
        is_reported()
        eventually(is_as_in_the_table, patience / 4, every=0.3)
        return findings


def run(pair, script, patience, plant=None):
    """What is against the law or against the table, as lines of text. `plant` may spoil the pair after its start."""
    twin, scene, example, verdict = Twin(pair, patience), pair.scene, pair.example, pair.example.verdict(pair.way)
    findings = twin.start(verdict)
    causes = [finding for finding in findings if names(finding, example.causes)]
    faults = []
    if verdict == REPORTED and not causes:
        faults.append(f"no finding names {' or '.join(example.causes)}: {findings}")
    for finding in set(findings) - set(causes):
        scene.say(f"other finding: {finding[:200]}")
    if verdict == SAME:
        faults += [f"a needless finding: {finding}" for finding in (findings if example.is_healthy else causes)]
    if not pair.sidecar.running():
        check(pair.sidecar.wait(1) == 78, f"the sidecar has ended: {findings}")
        return faults if causes else faults + [f"the sidecar does not start: {findings}"]
    if causes:
        twin.events.patience = 1  # A difference that comes of this is as good as any other.
        twin.events.settle(pair.shoal)
    if plant:
        plant(pair)
    twin.compare_settled("start")
    for text in filter(None, script.split(", ")):
        if twin.differences:
            break  # From here on the two have different pasts.
        twin.step(text)
    if twin.differences and not causes and pair.way in example.reported_later:
        causes = eventually(lambda: [f for f in pair.findings() if names(f, example.causes)], patience / 4, every=0.3)
    if causes:
        scene.say(f"reported: {causes[0][:160]}")
        scene.say(f"which explains: {twin.differences[0][:300]}" if twin.differences else "no difference was seen")
        return faults
    ways, pattern = example.known_limit
    known = [text for text in twin.differences if pair.way in ways and re.match(pattern, text)]
    for text in known:
        scene.say(f"a known limit: {text}")
    return faults + [text for text in twin.differences if text not in known]
