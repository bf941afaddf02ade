"""Decides from the record of a chaos run whether a proxy was allowed to send a request to a version at 0%.

A rule gives each version a share, which is a percentage of the backend's requests. A version without a share is on
standby, and may serve only in the documented cases that the enum Limit lists.

The base class Route analyses one backend of one proxy, and assumes that every healthy task gets requests. That is false
for standby tasks, so RuledRoute differs in two ways:
- A lack of requests shows that a task was out of rotation only while its version had a share.
- A task counts as healthy without getting requests, unless a recent fault may have made the sidecar avoid it."""
import functools
import itertools
import math

from rig.chaos.history import AWAY, BLIND, COMING, CUT_OFF, FROZEN, SLACK, TURN, UNREACHABLE, UNSOUND, History, Route
from rig.chaos.ledger import BACKUP
from rig.chaos.limits import (AT_ONCE, EJECTION, FULL_SYNC, KEY_GRACE, LEASE, LONGEST_EJECTION,
                              ON_TRIAL, POLL, SERVER_TIMEOUT, SILENCE, TAKE_OVER, TO_STANDBY, Limit)

EJECTABLE = ("500", *FROZEN, *UNREACHABLE)
LONG = 3  # The sidecar may mistake requests that take longer than this many seconds for a sign of overload.
USUAL_LOAD = 20  # A sidecar compares the current load with the load of the preceding 20 s.
# The number of seconds of history to search. No series of faults delays a server's return to standby for this long.
LOOK_BACK = 120


def history_of(ledger):
    return History(ledger, RuledRoute if ledger.rules else Route)


class RuledRoute(Route):
    def __init__(self, history, proxy, backend, is_bound):
        super().__init__(history, proxy, backend, is_bound)
        self._rules = [rule for rule in self.ledger.rules if rule.backend == backend]
        self._tasks = [task for task in self.lives if self.owns(task)]
        applied = [*map(self._applied_by, self._rules), math.inf]
        self._replaced_by = {rule: min(applied[i + 1:]) for i, rule in enumerate(self._rules)}
        for name in ("_size", "_times_with_share", "_ejections", "_can_serve", "_is_short", "_overload", "_need",
                     "_last_need"):
            setattr(self, name, functools.cache(getattr(self, name)))

    # --- which rule is in effect

    def _applied_by(self, rule):
        if rule.end == math.inf:
            return math.inf
        return next(now for now in itertools.count(rule.end, 0.25)
                    if not self.too_early(now, rule.end, 0, Limit.RULE_UNDER_WAY))

    def rules(self, start, end):
        """Returns the rules that this proxy may have followed between these times."""
        return [rule for rule in self._rules if rule.start <= end and start < self._replaced_by[rule]]

    def has_share(self, task, start, end):
        return all(self.lives[task].version in rule.shares for rule in self.rules(start, end))

    def _of_versions(self, versions):
        return [task for task in self._tasks if self.lives[task].version in versions]

    def _size(self, version):
        """Returns the most tasks that the version has had at once. The test replaces each task that it stops."""
        lives = [self.lives[task] for task in self._of_versions([version])]
        return max((sum(other.start <= life.start < other.end for other in lives) for life in lives), default=0)

    def _times_with_share(self, version):
        without = [rule for rule in self._rules if version not in rule.shares]
        return list(zip([0, *map(self._replaced_by.get, without)], [*(rule.start for rule in without), math.inf]))

    def _turns(self, task, start, end):
        if self.is_bound or not self.owns(task):
            return
        version = self.lives[task].version
        for since, until in self._times_with_share(version):
            since, until = max(since, start), min(until, end)
            if since < until:
                percent = min(rule.shares.get(version, 100) for rule in self.rules(since, until))
                yield since, until, max(TURN, math.ceil(self._size(version) * 100 / percent))

    # --- which tasks could take a request

    def _ejections(self, task):
        """Returns the periods in which the task may have been ejected (taken out of rotation for failing requests). A
        period ends early if the task gets a request after the fault is over."""
        periods = []
        for fault in self.faults(EJECTABLE, 0, math.inf, task):
            decided = self.after(fault.end, POLL)
            relapses = len(self.faults(EJECTABLE, fault.start - LONGEST_EJECTION, fault.start, task)) - 1
            latest = decided + 1.25 * min(EJECTION * 2 ** relapses, LONGEST_EJECTION) + LEASE / 2
            if not self.visits(task, fault.start - SLACK, decided):
                latest = fault.end
            recovered = [recovery.end for recovery in self.faults(("recovery",), fault.end, decided, task)]
            periods.append((fault.start, max([min(self.visits(task, decided, latest), default=latest), *recovered])))
        return periods

    def _may_be_lost_in(self, cut, task, second):
        """Returns true if the sidecar may have stopped using the task because of the network partition `cut`.

        A partition alone does not move traffic to another version while it lasts, but may do so together with another
        fault. Traffic can also move as the partition ends, if the sidecar hears from a standby task before this
        task."""
        return (second + 1 >= cut.end - SLACK or not self.visits(task, cut.start - 1, cut.start) or
                self.pauses(AWAY, cut.start - TO_STANDBY, cut.start) or
                any(fault.task is None or self.owns(fault.task)
                    for fault in self.faults((*UNSOUND, *COMING, "reload"), cut.start - EJECTION, second + 1)))

    def _may_be_unknown(self, task, second):
        return any(self.too_early(second, fault.end, 0, Limit.MEMBER_NOT_SEEN_YET)
                   for fault in self.faults(COMING, second - LOOK_BACK, second + 1, task))

    def _is_in_doubt(self, task, second):
        """Returns true if the sidecar may have a reason to avoid the task, although the task has no current fault."""
        to_hear_all = LEASE / 2 if self.ledger.uses_etcd else FULL_SYNC
        return (self._may_be_unknown(task, second) or
                any(self.too_early(second, absence.end, TAKE_OVER + TO_STANDBY, Limit.NO_SIDECAR)
                    for absence in self.restarts(second - LOOK_BACK, second + 1)) or
                any(self._may_be_lost_in(cut, task, second)
                    for cut in self.pauses(CUT_OFF, second - to_hear_all, second + 1)) or
                any(start < second + 1 and second < self.after(end, 0)
                    for start, end in (*self._ejections(task), *self.history.key_gaps(task))) or
                self.history.stalled(second - EJECTION - ON_TRIAL, second + 1) > SLACK or
                self._was_starved(task, second))

    def _was_starved(self, task, second):
        """Returns true if the task's worker recently responded very late. A busy machine can delay a single worker long
        enough to get it ejected, without the clients recording a stall of the whole machine."""
        return any(request.task == task and not request.retries and request.wait > SILENCE
                   for request in self.requests(second - EJECTION - ON_TRIAL, second + 1))

    def _may_use_old_server(self, task, second):
        """Returns true if requests may reach the task through a HAProxy server that is left over from a dead task at
        the same address."""
        return any(self.too_early(second, self.history.key_gone(old) if self.ledger.uses_etcd else self.lives[task].up,
                                  AT_ONCE, Limit.MEMBER_NOT_SEEN_YET)
                   for old in self.history.predecessors(task) if self.owns(old))

    def _can_serve(self, task, second):
        if not self.is_sound(task, second, second + 1):
            return False
        if self.faults(("start",), second, second + 1, task) and self._may_use_old_server(task, second):
            return False
        return (all(self.visits(task, start, start + 1) for start in (second - 1, second, second + 1)) or
                not self._is_in_doubt(task, second))

    def _is_on_trial(self, task, second):
        return any(start < second + 1 and second < end + ON_TRIAL for start, end in self._ejections(task))

    def _usable(self, rule, second):
        """Returns two lists of tasks that can serve: those with a share, and those on standby. Backups and rolled-back
        versions are in neither list."""
        tasks = [task for task in self._tasks
                 if self.lives[task].version not in (BACKUP, *rule.rolled_back) and self._can_serve(task, second)]
        chosen = [task for task in tasks if self.lives[task].version in rule.shares]
        return chosen, [task for task in tasks if task not in chosen]

    def _floor(self, rule, second):
        """Returns the minimum number of servers that the sidecar keeps in rotation, which is half of the tasks with a
        share. A dead task counts in addition to its replacement until the sidecar has removed it."""
        def counts(task):
            life = self.lives[task]
            gone = self.history.key_gone(task) if self.ledger.uses_etcd else life.end
            if second < life.end:
                return life.start < second + 1
            was_heard = self.faults(("stop",), 0, life.end, task) and not self.paused(BLIND, life.end, life.end)
            grace = KEY_GRACE if self.ledger.uses_etcd else 0
            return not was_heard and self.too_early(second, gone, SILENCE, Limit.HELD_BY_FLOOR, grace=grace)
        known = len(list(filter(counts, self._of_versions(rule.shares))))
        return math.ceil(max(known, sum(map(self._size, rule.shares))) / 2)

    def _is_short(self, second, floor):
        """Returns true if too few tasks can serve, even counting those on standby. Only then may the sidecar keep a
        faulty server in rotation."""
        for rule in self.rules(second, second + 1):
            (chosen, standby), least = self._usable(rule, second), self._floor(rule, second)
            if len(chosen) < least and len(chosen) + len(standby) < max(least, floor):
                return True
        return False

    # --- when a task without a share may serve

    def _seems_to_queue(self, task, second):
        """Returns true if the task has enough long requests in flight to look overloaded. That normally takes two. One
        is enough for a recently started sidecar, which has seen too few long requests to know that they are normal."""
        long = sum(request.seconds > LONG and request.ended > second - 1 and task in dict(request.visits)
                   for request in self.requests(second - SERVER_TIMEOUT, second + 1))
        is_young = second < self.ledger.requests[0].sent + USUAL_LOAD or self.restarts(second - USUAL_LOAD, second)
        return long >= (1 if is_young else 2)

    def _overload(self, version, second):
        """Returns the applicable Limit if most of the version's tasks may look overloaded in this second, else None."""
        tasks = self._of_versions([version])
        sound = [task for task in tasks if self.is_sound(task, second, second + 1)]
        failing = [task for task in tasks if self.faults(EJECTABLE, second - POLL, second + 1, task)]
        # A task whose worker is still starting has no server that could share the load.
        started = [task for task in sound
                   if not self.faults(("start",), second + 1, second + 1, task) or self.visits(task, 0, second + 1)]
        if len(failing) > len(started) or self.history.stalled(second - POLL, second + 1):
            return Limit.SPILLS_OVER
        busy = [task for task in sound if self.visits(task, second - 1, second + 1)]
        is_queue = 2 * sum(self._seems_to_queue(task, second) for task in busy) > len(busy)
        return Limit.LOOKS_LIKE_A_QUEUE if is_queue else None

    def _spill(self, version, second):
        """Returns the Limit that lets standby tasks take some of this version's traffic, or None.

        They may do so from the moment that the version is overloaded while it lacks tasks, until it has all its tasks
        again. An ejected task does not count as lacking."""
        for past in range(second, second - LOOK_BACK, -1):
            present = [task for task in self._of_versions([version])
                       if self._can_serve(task, past) or self.faults(("500",), past, past + 1, task)]
            if len(present) >= self._size(version):
                break
            if limit := self._overload(version, past):
                return limit
        return None

    def _need(self, rule, version, second):
        """Returns the Limit that lets this version serve without a share in this second, or None."""
        chosen, standby = self._usable(rule, second)
        # Standby tasks are ignored here, because HAProxy switches to a backup before the sidecar can enable them.
        if version == BACKUP:
            return None if chosen else Limit.BACKUP_NEEDED
        if version in rule.rolled_back:
            has_backup = any(self._can_serve(task, second) for task in self._of_versions([BACKUP]))
            return None if chosen or standby or has_backup else Limit.LAST_RESORT
        if sum(not self._is_on_trial(task, second) for task in chosen) < self._floor(rule, second):
            return Limit.STANDS_IN
        return next(filter(None, (self._spill(each, second) for each in rule.shares)), None)

    def _last_need(self, rule, version, second):
        seconds = range(second, max(second - LOOK_BACK, int(rule.start) - 1), -1)
        return next((past for past in seconds if self._need(rule, version, past)), None)

    def _has_closed(self, task, since, now):
        """Returns true if this healthy task has been skipped by so many requests that it must be back on standby.

        An outage of the sidecar can delay the return to standby, but cannot undo it. So once this is true, such an
        outage is no reason for the task to get a request."""
        left = self.last_visit(task, since, now)
        return (self.is_sound(task, since, now) and not self._may_be_unknown(task, since) and
                self.passed_over(left, now, 2 * TURN))

    def reason_to_serve(self, task, now, reached_by, has_cookie=False):
        """Returns the Limit that lets a request go to a task that may lack a share, or None."""
        version = self.lives[task].version
        for rule in reversed(self.rules(now, reached_by)):
            if version in rule.shares:
                return Limit.RULE_UNDER_WAY
            if has_cookie and (version == BACKUP or not rule.moves_clients):
                return Limit.CLIENT_STAYS
            second = self._last_need(rule, version, int(reached_by))
            if second is None or self._has_closed(task, second + 1, now):
                continue
            if limit := self.too_early(now, second, AT_ONCE, self._need(rule, version, second)):
                return limit
        return None

    def is_kept_idle(self, task, now, reached_by):
        return self.owns(task) and not self.reason_to_serve(task, now, reached_by, self.is_bound)
