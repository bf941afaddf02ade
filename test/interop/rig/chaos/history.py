"""Answers queries about a ledger, the record of a chaos test's requests, injected faults and etcd key changes.

The checks in laws.py use these queries to decide whether a documented limitation (a Limit) explains a bad request. The
ledger has no reports from shoal, so whether a server was in rotation is inferred from where requests went.

Times are in seconds. This file uses these terms:
- A visit is the arrival of a request at a worker.
- A turn is one cycle of round robin, in which every server in rotation gets a request.
- A stall is a period in which the whole test machine was unresponsive.
- A pause is a fault that keeps a sidecar from acting, for example because it is down or cut off from gossip.
- The floor is the minimum number of servers that a sidecar keeps in rotation, even if they are failing."""
import bisect
import collections
import functools
import itertools
import math

from rig.chaos.limits import CONNECT_TIMEOUT, EJECTION, FLOOR, FULL_SYNC, RECONNECT, SERVER_TIMEOUT, TAKE_OVER, Limit

SLACK = 1    # This many seconds are added to every deadline to allow for a busy machine. Stalls are added separately.
TURN = 4     # A turn has this many requests, one for each of a backend's tasks.
PASSED_OVER = 4  # A server that gets no request for this many turns is considered out of rotation.
# This replaces PASSED_OVER if every request reached its worker within PROMPT. Such requests hardly ever overtake each
# other, so they show the order of round robin more reliably, and fewer turns are enough proof.
PASSED_OVER_IN_ORDER = 2
PROMPT = 0.05  # A request is prompt if it reaches a worker within this many seconds of being sent.

UNREACHABLE = ("vanish", "silent", "partition")
BROKEN = (*UNREACHABLE, "kill")
FROZEN = ("frozen worker", "frozen task")
CLOSED = ("closed", "marked")
UNSOUND = (*BROKEN, *FROZEN, *CLOSED, "500", "command", "renew", "stop")
COMING = ("start", "recovery")
AWAY, CUT_OFF = ("sidecar away",), ("gossip cut",)
BLIND = (*AWAY, *CUT_OFF)
LEADERLESS = ("leader killed", "leader frozen")
# These faults can delay a sidecar's updates from etcd, and a task's writes to etcd. They do not stop the sidecar from
# detecting unresponsive hosts.
ETCD_TROUBLE = (*CUT_OFF, *LEADERLESS, "member stops", "member starts")
UNINFORMED = (*AWAY, *ETCD_TROUBLE)


class History:
    def __init__(self, ledger, route_class):
        self.ledger, self.lives, self._route_class = ledger, ledger.lives, route_class
        self._routes = {(request.proxy, request.backend) for request in ledger.requests}
        self._of_kinds, self._route = functools.cache(self._of_kinds), functools.cache(self._route)
        self.first_read, self.key_gone = functools.cache(self.first_read), functools.cache(self.key_gone)

    def _of_kinds(self, kinds):
        return sorted((fault for fault in self.ledger.faults if fault.kind in kinds), key=lambda fault: fault.start)

    def faults(self, kinds, start, end, task=None):
        return [fault for fault in self._of_kinds(kinds)
                if fault.start <= end and start <= fault.end and task in (None, fault.task)]

    def stalled(self, start, end):
        return sum(min(stall.end, end) - max(stall.start, start) for stall in self.faults(("stall",), start, end))

    def after(self, since, seconds):
        """Returns the deadline that is `seconds` after `since`, extended by SLACK and by any stalls.

        A stall adds twice its duration, because the machine needs time to catch up afterwards."""
        end = since + seconds + SLACK
        for stall in self.faults(("stall",), since, math.inf):
            if stall.start < end:
                end += 2 * (stall.end - stall.start)
        return end

    def key_change(self, task, since):
        return next((key.at for key in self.ledger.keys if key.task == task and key.at >= since), math.inf)

    def first_read(self, task):
        return min((at for request in self.ledger.requests for name, at in request.visits if name == task), default=0)

    def key_gone(self, task):
        """Returns when the task's etcd key was deleted for the last time, or infinity if it did not stay deleted."""
        keys = [key for key in self.ledger.keys if key.task == task]
        return keys[-1].at if keys and keys[-1].is_deleted else math.inf

    def key_gaps(self, task):
        """Returns (time deleted, time written again or infinity) for each deletion of the task's etcd key."""
        keys = [key for key in self.ledger.keys if key.task == task]
        return [(key.at, later.at if later else math.inf)
                for key, later in itertools.zip_longest(keys, keys[1:]) if key.is_deleted]

    def predecessors(self, task):
        """Returns the earlier tasks that had this task's address, most recent first."""
        life = self.lives[task]
        return [name for name, other in reversed(self.lives.items())
                if other.address == life.address and other.start < life.start]

    def is_bound(self, request):
        """Returns true if a sticky cookie, rather than round robin, may have chosen the request's server."""
        return bool(request.bound_to and
                    (request.retries or not request.task or self.lives[request.task].address == request.bound_to))

    def _route(self, proxy, backend, is_bound):
        return self._route_class(self, proxy, backend, is_bound)

    def route(self, proxy, backend):
        return self._route(proxy, backend, False)

    def routes(self):
        return [self.route(*names) for names in self._routes]

    def route_of(self, request):
        return self._route(request.proxy, request.backend, self.is_bound(request))


class Route:
    """Answers queries about the requests to one backend through one proxy. It is unrelated to shoal's URL routes.

    `is_bound` is true if the queries concern requests with a sticky cookie, which can also reach servers with weight 0.
    In both cases, only load-balanced requests count as evidence of which servers are in rotation."""

    def __init__(self, history, proxy, backend, is_bound):
        self.history, self.proxy, self.backend, self.is_bound = history, proxy, backend, is_bound
        self.ledger, self.lives, self.after = history.ledger, history.lives, history.after
        self._requests = [each for each in self.ledger.requests
                          if (each.proxy, each.backend) == (proxy, backend) and not history.is_bound(each)]
        self._sent = [request.sent for request in self._requests]
        served = [request for request in self._requests if request.task and not request.retries]
        self._served = [request.sent for request in served]
        self._read = [request.visits[-1].at if request.visits else request.ended for request in served]
        self._troubled = [request.sent for request in self._requests
                          if request.retries or not request.task or request.wait >= CONNECT_TIMEOUT]
        self._visits = collections.defaultdict(list)
        for request in self._requests:
            for visit in request.visits:
                bisect.insort(self._visits[visit.task], visit.at if request.retries else request.sent)
        self._count_sound = functools.cache(self._count_sound)

    def faults(self, kinds, start, end, task=None):
        return [fault for fault in self.history.faults(kinds, start, end, task) if fault.proxy in (None, self.proxy)]

    def owns(self, task):
        return self.lives[task].backend == self.backend

    # --- These methods assume that all healthy servers get equal traffic. A subclass in ruled_route.py overrides them
    # for runs in which `shoal share` splits the traffic between versions.

    def has_share(self, _task, _start, _end):
        return True

    def is_kept_idle(self, _task, _now, _reached_by):
        """Returns true if the split between versions gives the task no requests, even when it is healthy."""
        return False

    def _turns(self, _task, start, end):
        """Yields (start, end, requests per turn) for each period in which the task should get requests if healthy."""
        yield start, end, TURN

    # --- These methods infer from the requests which servers were in rotation.

    def requests(self, start, end):
        return self._requests[bisect.bisect_left(self._sent, start):bisect.bisect_left(self._sent, end)]

    def visits(self, task, start, end):
        """Returns the times between `start` and `end` at which HAProxy sent a request to the task."""
        times = self._visits[task]
        return times[bisect.bisect_left(times, start):bisect.bisect_left(times, end)]

    def forwarded_by(self, request):
        """Returns the latest time at which HAProxy can have forwarded `request` to a frozen worker.

        That worker logs the request only after it resumes. But HAProxy forwards requests roughly in order, so it must
        have forwarded this one by the time that workers had read the next TURN requests."""
        later = bisect.bisect_right(self._served, request.sent + PROMPT)
        read = [] if request.retries else self._read[later:later + TURN]
        return min(self.after(request.sent, 0), max(read, default=math.inf))

    def last_visit(self, task, start, end):
        """Returns the time of the task's last visit between `start` and `end`, or `start` if there was none."""
        return max([start, *self.visits(task, start, end)[-1:]])

    def passed_over(self, start, end, turn=TURN):
        """Returns true if enough requests were served in the period that any server in rotation must have got one."""
        return self._has_served(PASSED_OVER * turn, start, end)

    def _has_served(self, count, start, end):
        """Returns true if at least `count` requests were both sent and read by a worker between `start` and `end`.

        A request that is still waiting in HAProxy does not count, because no server has been chosen for it yet."""
        sent = range(bisect.bisect_right(self._served, start), bisect.bisect_left(self._served, end))
        return len(list(itertools.islice((i for i in sent if self._read[i] < end), count))) == count

    def _passed_over_in_order(self, start, end, turn):
        """Works like `passed_over`, but needs fewer requests if they were consecutive and all prompt.

        Returns false if the period had a reload or a retry, because both disturb the order of round robin."""
        if not self._has_served(PASSED_OVER_IN_ORDER * turn, start, end):
            return False
        retries = [each.visits[-1].at if each.task else each.ended
                   for each in self.requests(start - SERVER_TIMEOUT, end) if each.retries]
        if self.faults(("reload",), start - SLACK, end) or any(start < at < end + SLACK for at in retries):
            return False

        def is_prompt(request):
            return request.task and start < request.sent and request.visits[-1].at < min(end, request.sent + PROMPT)
        return any(are_prompt and len(list(row)) >= PASSED_OVER_IN_ORDER * turn
                   for are_prompt, row in itertools.groupby(self.requests(start, end), is_prompt))

    def is_out(self, task, since, now, server_of=None):
        """Returns true if the requests between `since` and `now` prove that the task's server has left rotation.

        If so, a later request to the task cannot be explained by the time that the sidecar needs to detect a fault.
        Pass `server_of` if requests reach `task` through the server of an earlier task at the same address."""
        left = self.last_visit(task, since, now)
        return any(self.passed_over(*turns) or self._passed_over_in_order(*turns)
                   for turns in self._turns(server_of or task, left, now))

    def was_calm(self, task, start, end):
        """Returns true if several turns between `start` and `end` had no failed, retried or delayed request.

        Call this only for a dead or unreachable `task`. Any request sent to it would have failed, been retried or been
        delayed, so a true result proves that its server was out of rotation."""
        times = self._troubled[bisect.bisect_left(self._troubled, start):bisect.bisect_left(self._troubled, end)]
        return any(self.passed_over(*turns) for calm in zip([start, *times], [*times, end])
                   for turns in self._turns(task, *calm))

    def last_to_serve(self, now):
        """Returns the tasks that received requests during the last few turns that were served before `now`."""
        times = self._served[:bisect.bisect_left(self._served, now)][-PASSED_OVER * TURN:]
        return [task for task in self.lives if times and self.visits(task, times[0], now)]

    # --- These methods determine whether the sidecar was able to act.

    def _limit_of(self, pause):
        return Limit.NO_SIDECAR if pause.kind in AWAY else Limit.NO_ETCD if self.ledger.uses_etcd else Limit.NO_GOSSIP

    def _end_of(self, pause):
        return pause.end + (RECONNECT if pause.kind in CUT_OFF else TAKE_OVER)

    def pauses(self, kinds, start, end):
        """Returns the faults of `kinds` that overlap the period, counting the sidecar's recovery time after each."""
        return [pause for pause in self.faults(kinds, start - RECONNECT, end) if self._end_of(pause) > start]

    def paused(self, kinds, start, end):
        return next(map(self._limit_of, self.pauses(kinds, start, end)), None)

    def restarts(self, start, end):
        """Returns the sidecar's downtimes that ended between `start` and `end`.

        It allows SLACK, because a restarted sidecar may act before the ledger records its start."""
        return [pause for pause in self.faults(AWAY, start, end) if pause.end - SLACK < end]

    def too_early(self, now, since, seconds, limit, kinds=UNINFORMED, grace=0):
        """Returns the Limit that explains why the sidecar has not reacted to an event by `now`, or None if it is late.

        The event happened at `since`, and the sidecar has `seconds` to react. Until that deadline, the result is
        `limit`. If a pause of `kinds` begins before the deadline, the sidecar gets `grace` + `seconds` from the moment
        it recovers. During that extension, the result is the Limit for the pause, such as NO_SIDECAR.

        After a gossip cut in a run without etcd, FULL_SYNC replaces `grace`, because the updates that the sidecar has
        missed may arrive only with gossip's next full sync."""
        due = self.after(since, seconds)
        if now < due:
            return limit
        for pause in self.pauses(kinds, since, now):
            if pause.start < due:
                missed = FULL_SYNC if pause.kind in CUT_OFF and not self.ledger.uses_etcd else grace
                due = max(due, self.after(self._end_of(pause) + missed, seconds))
                if now < due:
                    return self._limit_of(pause)
        return None

    def floor_of_keys(self, now):
        """Returns the floor with etcd, which is half of the backend's keys but at least FLOOR.

        A dead task's key counts until it expires, even if the task has been replaced."""
        keys = sum(self.history.key_change(task, 0) < now + SLACK and now - SLACK < self.history.key_gone(task)
                   for task in self.lives if self.owns(task))
        return max(FLOOR, math.ceil(keys / 2))

    def is_sound(self, task, start, end):
        life = self.lives[task]
        return self.owns(task) and life.up < start and end < life.end and not self.faults(UNSOUND, start, end, task)

    def _count_sound(self, second):
        """Returns how many of the backend's tasks had no fault during the given second.

        The sidecar may not know of a task that has just started or recovered, or of any task soon after a pause. Such a
        task counts only if it received requests."""
        was_blind = self.pauses((*BLIND, "stall"), second - FULL_SYNC, second + 1)

        def counts(task):
            is_doubtful = was_blind or self.faults(COMING, second - EJECTION, second + 1, task)
            return not is_doubtful or all(self.visits(task, start, start + 1) for start in (second, second + 1))
        return sum(1 for task in self.lives if self.is_sound(task, second, second + 1) and counts(task))

    def _is_short(self, second, floor):
        return self._count_sound(second) < floor

    def last_shortage(self, start, end, floor=FLOOR):
        """Returns the last time between `start` and `end` with fewer than `floor` healthy tasks, or None.

        Until that time, the sidecar was allowed to keep a failing server in rotation."""
        seconds = range(int(end), int(start) - 1, -1)
        return next((second + 1 for second in seconds if self._is_short(second, floor)), None)
