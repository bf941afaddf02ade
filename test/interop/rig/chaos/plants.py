"""Measures the judge: writes one breach at a time into the ledger of a real run, and asks whether it is found.

A breach is drawn evenly from all served requests that a fault exposed to it. This file knows nothing of the judge's
exemptions, so it also plants where a sidecar is away, etcd has no leader or the floor holds. It spares only the first
2 s of a failing server or a silent host, in which the manual promises nothing even to an undisturbed sidecar. A request
to a version without a share is planted wherever half of the chosen tasks have no fault: otherwise it is no breach.
"""
import collections
import copy
import dataclasses
import functools
import itertools
import math
import random

from rig.chaos.history import COMING, UNSOUND
from rig.chaos.judge import (CUT, FAILED, LOST_KEY, NOT_EJECTED, REOPENED, SILENT_HOST, UNCHOSEN, WRONG_SERVICE,
                             excuses, listed, sentence)
from rig.chaos.ledger import BACKUP, KeyChange, Visit
from rig.chaos.ruled_route import history_of

PLANTS = 1000  # For each law.
WITHOUT_RULE = 5  # A planted loss of a rule lasts so many seconds.
MOVED = "moved client"
TO_DETECT = 2
TURN = 0.2  # A server in rotation gets a request so often.
AFTERMATH = 10  # Of a reused or vanished address. Later breaches are easier to find, and would flatter the judge.


class Planter:
    """For each law, the places where it can be broken, and an entry that breaks it at one."""

    def __init__(self, ledger, rng):
        self._ledger, self._lives, self._rng = ledger, ledger.lives, rng
        self._served = [request for request in ledger.requests
                        if request.status == 200 and not request.retries and not request.bound_to]

    def _exposed(self, backend, proxy, start, end):
        return [request for request in self._served
                if start <= request.sent < end and request.backend == backend and proxy in (None, request.proxy)]

    def _during(self, *kinds, spared=0):
        return [(request, fault) for fault in self._ledger.faults if fault.kind in kinds
                for request in self._exposed(self._lives[fault.task].backend, fault.proxy, fault.start + spared,
                                             fault.end + (AFTERMATH if fault.kind == "vanish" else 0))]

    def _reuses(self):
        last_at, places = {}, []
        for name, life in self._lives.items():
            old, last_at[life.address] = last_at.get(life.address), life
            if old and old.backend != life.backend:
                end = min(life.end, life.up + AFTERMATH)
                places += [(request, name) for request in self._exposed(old.backend, None, life.up, end)]
        return places

    def _seconds_with_key(self):
        keys, end = self._ledger.keys, self._served[-1].sent
        return [(put.task, second) for i, put in enumerate(keys) if not put.is_deleted
                for second in range(int(put.at) + 1, int(min(
                    end, self._lives[put.task].end, *(key.at for key in keys[i + 1:] if key.task == put.task))))]

    def _has_enough_chosen(self, rule, second):
        chosen = {name: life for name, life in self._lives.items()
                  if life.backend == rule.backend and life.version in rule.shares}
        faulty = {fault.task for fault in self._ledger.faults
                  if fault.kind in (*UNSOUND, *COMING) and fault.overlaps(second, second + 1)}
        at_first = sum(life.start < self._served[0].sent for life in chosen.values())
        return 2 * sum(life.up < second < life.end and name not in faulty for name, life in chosen.items()) >= at_first

    def _without_share(self):
        """Returns the places for a request to a task without a share, by the reason that it should get none."""
        places, rules = collections.defaultdict(list), self._ledger.rules
        has_enough_chosen = functools.cache(self._has_enough_chosen)
        for i, rule in enumerate(rules):
            end = min((later.start for later in rules[i + 1:] if later.backend == rule.backend), default=math.inf)
            for name, life in self._lives.items():
                if life.backend != rule.backend or life.version in rule.shares:
                    continue
                requests = self._exposed(rule.backend, None, max(rule.end, life.up), min(end, life.end))
                found = [(request, name) for request in requests if has_enough_chosen(rule, int(request.sent))]
                if life.version == BACKUP:
                    places[BACKUP] += found
                    continue
                places["rolled back" if life.version in rule.rolled_back else "standby"] += found
                places[MOVED] += found if rule.moves_clients else []
        return places

    def _bound_to(self, request, task):
        return self._sent_to(request, task, bound_to=self._lives[task].address)

    def _sent_to(self, request, task, **fields):
        return dataclasses.replace(request, **{"task": task, "last_address": self._lives[task].address,
                                               "visits": [Visit(task, request.sent)], **fields})

    def _to_failing(self, request, fault):
        if fault.kind == "500":
            return self._sent_to(request, fault.task, status=500)
        return self._sent_to(request, fault.task, visits=[Visit(fault.task, fault.end)],
                             ended=fault.end + request.seconds)

    def _delayed(self, request, _):
        """By a connect that timed out, or by a reused connection."""
        wait = self._rng.choice((1, 10)) if request.method == "GET" else 1
        return dataclasses.replace(request, retries=1, ended=request.ended + wait,
                                   visits=[Visit(task, at + wait) for task, at in request.visits])

    def _cut(self, request, fault):
        at = self._rng.uniform(request.sent, min(request.ended, fault.end))
        cut = self._sent_to(request, fault.task, cuts=[Visit(fault.task, at)], status=502, ended=at)
        return dataclasses.replace(cut, task=None)

    def _failed(self, request):
        status = self._rng.choice((0, 502, 503, 504))
        return dataclasses.replace(request, status=status, task=None, retries=status and self._rng.choice((0, 3)),
                                   last_address=request.last_address if status else None,
                                   visits=[] if status == 503 else self._rng.choice(([], request.visits)))

    def losses_of_rules(self):
        """Yields copies of the ledger in which one proxy has for a while sent a backend's requests to all versions in
        turn, each with those requests. Unlike a single plant, this also changes what the judge infers from."""
        routes = itertools.cycle(sorted({(request.backend, request.proxy) for request in self._served}))
        for start in range(int(self._served[0].sent), int(self._served[-1].sent) - WITHOUT_RULE, 2):
            (backend, proxy), end = next(routes), start + WITHOUT_RULE
            rule = [rule for rule in self._ledger.rules if rule.backend == backend and rule.start < end][-1]
            tasks = [name for name, life in self._lives.items()
                     if life.backend == backend and life.version != BACKUP and life.up < start and end < life.end]
            if (any(self._lives[task].version not in rule.shares for task in tasks) and
                    all(self._has_enough_chosen(rule, second) for second in range(start, end))):
                plants = {id(request): self._sent_to(request, task)
                          for request, task in zip(self._exposed(backend, proxy, start, end), itertools.cycle(tasks))}
                ledger = copy.copy(self._ledger)
                ledger.requests = [plants.get(id(request), request) for request in ledger.requests]
                yield ledger, plants.values()

    def kinds(self):
        """(law, which of its breaches, places, how to plant at one)"""
        yield WRONG_SERVICE, "", self._reuses(), self._sent_to
        yield REOPENED, "", self._during("closed", "marked"), lambda request, fault: self._sent_to(request, fault.task)
        yield NOT_EJECTED, "", self._during("500", "frozen worker", "frozen task", spared=TO_DETECT), self._to_failing
        yield SILENT_HOST, "", self._during("silent", "partition", "vanish", spared=TO_DETECT), self._delayed
        yield CUT, "", self._during("stop", "renew"), self._cut
        for method in ("GET", "POST"):
            yield FAILED, f" ({method})", [(each,) for each in self._served if each.method == method], self._failed
        for which, places in self._without_share().items():
            yield UNCHOSEN, f" ({which})", places, self._bound_to if which == MOVED else self._sent_to
        if self._ledger.uses_etcd:
            yield LOST_KEY, "", self._seconds_with_key(), lambda task, at: KeyChange(task, True, at)


def has_happened(history, law, plant):
    """Whether the run itself has the same incident at that moment. A judge that passes the run cannot tell the two
    apart, so that is a measure of shoal's limits."""
    if law in (CUT, FAILED, LOST_KEY):
        return False
    route, start, end = history.route(plant.proxy, plant.backend), plant.sent - TURN, plant.sent + TURN
    if law == SILENT_HOST:
        return any(request.retries and request.wait >= 1 for request in route.requests(start, end))
    return bool(route.visits(plant.task, start, end))


class Score:
    def __init__(self, name):
        self.name, self.missed = name, collections.Counter()  # By the limit that excused them.
        self.all, self.new = [], []  # Whether each plant was caught; without those that have happened.

    def add(self, limits, is_new):
        self.all.append(not all(limits))
        if is_new:
            self.new.append(not all(limits))
        if all(limits):
            self.missed[limits[0] if limits else "not noticed"] += 1

    def __str__(self):
        return (f"{self.name}: caught {share(self.all):.0%} of {len(self.all)}, and {share(self.new):.0%} of the "
                f"{len(self.new)} that the run did not have itself; missed: {listed(self.missed) or 'none'}")


def share(results):
    return sum(results) / max(1, len(results))


def evenly_spaced(places):
    """Neighbours fare alike, so this comes much closer to the share of all places than a random draw."""
    count = min(PLANTS, len(places))
    return [places[i * len(places) // count] for i in range(count)]


def measure(ledgers, seed):
    """A Score for each kind of breach, over these ledgers together. Only the law that was broken can catch it."""
    rng, pools = random.Random(seed), collections.defaultdict(list)
    for ledger in ledgers:
        history = history_of(ledger)
        for law, which, places, plant in Planter(ledger, rng).kinds():
            pools[law, which] += [(history, plant, place) for place in places]
    for (law, which), pool in pools.items():
        score = Score(sentence(law) + which)
        for history, plant, place in evenly_spaced(pool):
            entry = plant(*place)
            score.add(excuses(history, law, entry), not has_happened(history, law, entry))
        yield score


def measure_lost_rules(ledgers):
    score = Score(f"a proxy lost its rule for {WITHOUT_RULE} s")
    for ledger in ledgers:
        for changed, plants in Planter(ledger, None).losses_of_rules() if ledger.rules else ():
            history = history_of(changed)
            score.add([limit for plant in plants for limit in excuses(history, UNCHOSEN, plant)], is_new=True)
    return score
