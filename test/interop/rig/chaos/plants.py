"""Measures how many violations the chaos test's checker, the judge, detects.

The judge checks the record of a run (the ledger) against invariants (laws), and tolerates incidents that a documented
limitation explains. This module takes the ledger of a real run, fakes one violation at a time (a plant), and counts how
many of them the judge reports.

Plants are spread evenly over the successful requests that a fault could have affected. They are placed without regard
to what the judge tolerates, for example even while a sidecar is down or etcd has no leader. Two periods get no plants:
- The first 2 s after a server starts failing or a host stops responding, for which the manual promises nothing.
- For requests to a version at 0%, any time when fewer than half of the tasks that should serve are free of faults,
  because shoal is then allowed to use that version."""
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

PLANTS = 1000  # The maximum number of plants for each kind of violation.
WITHOUT_RULE = 5  # The duration, in seconds, of a faked period in which a proxy ignores the split between versions.
MOVED = "moved client"
TO_DETECT = 2
TURN = 0.2  # A server in rotation gets a request at about this interval, in seconds.
# Violations are planted for this many seconds after an address is reused or its host vanishes. Later violations are
# easier to detect, and would inflate the score.
AFTERMATH = 10


class Planter:
    """Finds the places in a ledger where each invariant could be violated, and builds fake entries that violate it."""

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
        """Returns (request, task) pairs in which the task should get no traffic, grouped by the reason, such as that
        its version was rolled back."""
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
        """Returns a copy of the request, delayed by a connect timeout (1 s) or by a dead reused connection (10 s)."""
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
        """Yields (copy of the ledger, faked requests). In each copy, one proxy ignores a backend's traffic split for
        WITHOUT_RULE seconds and sends requests to all versions in turn.

        Unlike a single plant, this also changes the surrounding requests, from which the judge infers which servers
        were in rotation."""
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
        """Yields (law, suffix for its label, places, function) for each kind of violation. Each place is a tuple of
        arguments from which the function builds a fake entry."""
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
    """Returns true if the real run had the same incident as the plant at the same moment.

    A judge that accepts the real run must accept such a plant too, so missing it shows a limitation of shoal and not a
    weakness of the judge."""
    if law in (CUT, FAILED, LOST_KEY):
        return False
    route, start, end = history.route(plant.proxy, plant.backend), plant.sent - TURN, plant.sent + TURN
    if law == SILENT_HOST:
        return any(request.retries and request.wait >= 1 for request in route.requests(start, end))
    return bool(route.visits(plant.task, start, end))


class Score:
    def __init__(self, name):
        # `missed` counts the undetected plants by the documented limitation that the judge attributed them to.
        self.name, self.missed = name, collections.Counter()
        # Both lists record whether each plant was detected. `new` omits the plants that also occurred in the real run.
        self.all, self.new = [], []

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
    """Returns up to PLANTS evenly spaced places. Adjacent places give similar results, so this estimates the detection
    rate much better than a random sample would."""
    count = min(PLANTS, len(places))
    return [places[i * len(places) // count] for i in range(count)]


def measure(ledgers, seed):
    """Yields a Score for each kind of violation, over all the ledgers. Each plant is checked only against the invariant
    that it was built to violate."""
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
