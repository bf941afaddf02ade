"""Questions about a ledger: who had which fault, what a sidecar could know, where requests went."""
import bisect
import collections
import functools
import itertools
import math

from rig.chaos.limits import CONNECT_TIMEOUT, EJECTION, FLOOR, FULL_SYNC, RECONNECT, SERVER_TIMEOUT, TAKE_OVER, Limit

SLACK = 1    # On each bound, for a busy machine. Its stalls come on top.
TURN = 4     # Requests, of round robin.
PASSED_OVER = 4  # A server that has missed so many turns is out of rotation.
PASSED_OVER_IN_ORDER = 2  # If each request was prompt, and so has hardly overtaken another.
PROMPT = 0.05  # From the client to a worker.

UNREACHABLE = ("vanish", "silent", "partition")
BROKEN = (*UNREACHABLE, "kill")
FROZEN = ("frozen worker", "frozen task")
CLOSED = ("closed", "marked")
UNSOUND = (*BROKEN, *FROZEN, *CLOSED, "500", "command", "renew", "stop")
COMING = ("start", "recovery")
AWAY, CUT_OFF = ("sidecar away",), ("gossip cut",)
BLIND = (*AWAY, *CUT_OFF)
LEADERLESS = ("leader killed", "leader frozen")
# A sidecar may hear nothing of etcd, and a task may be late with its key. Hosts are watched as always.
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
        """When a bound is over. A stall counts twice: the machine has to catch up."""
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
        """For good."""
        keys = [key for key in self.ledger.keys if key.task == task]
        return keys[-1].at if keys and keys[-1].is_deleted else math.inf

    def key_gaps(self, task):
        """(deleted, put again), as for a renewal or a stop."""
        keys = [key for key in self.ledger.keys if key.task == task]
        return [(key.at, later.at if later else math.inf)
                for key, later in itertools.zip_longest(keys, keys[1:]) if key.is_deleted]

    def predecessors(self, task):
        """At its address, the latest first."""
        life = self.lives[task]
        return [name for name, other in reversed(self.lives.items())
                if other.address == life.address and other.start < life.start]

    def is_bound(self, request):
        """Returns true if the request's cookie may have chosen its server, so that it took no turn of round robin."""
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
    """One backend in one proxy. With `is_bound` it answers for clients with a cookie, which also reach servers that
    have no weight. Either way, only the requests that HAProxy has balanced show which servers are in rotation."""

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

    # --- without a rule for shares, every healthy server takes its turn

    def has_share(self, _task, _start, _end):
        return True

    def is_kept_idle(self, _task, _now, _reached_by):
        """Returns true if a rule keeps requests from the task, whatever its health."""
        return False

    def _turns(self, _task, start, end):
        """Yields the periods in which the task's server gets requests if it is healthy, with the length of a turn."""
        yield start, end, TURN

    # --- where requests went

    def requests(self, start, end):
        return self._requests[bisect.bisect_left(self._sent, start):bisect.bisect_left(self._sent, end)]

    def visits(self, task, start, end):
        """When HAProxy sent requests to the task."""
        times = self._visits[task]
        return times[bisect.bisect_left(times, start):bisect.bisect_left(times, end)]

    def forwarded_by(self, request):
        """For one that a frozen worker has read late: by then others have read a turn of later requests."""
        later = bisect.bisect_right(self._served, request.sent + PROMPT)
        read = [] if request.retries else self._read[later:later + TURN]
        return min(self.after(request.sent, 0), max(read, default=math.inf))

    def last_visit(self, task, start, end):
        """`start` without any."""
        return max([start, *self.visits(task, start, end)[-1:]])

    def passed_over(self, start, end, turn=TURN):
        """Whether a server that got no request between these times was out of rotation."""
        return self._has_served(PASSED_OVER * turn, start, end)

    def _has_served(self, count, start, end):
        """Sent and read between these times: a request that HAProxy holds shows nothing yet."""
        sent = range(bisect.bisect_right(self._served, start), bisect.bisect_left(self._served, end))
        return len(list(itertools.islice((i for i in sent if self._read[i] < end), count))) == count

    def _passed_over_in_order(self, start, end, turn):
        """A reload starts the turns anew, and a retry takes one."""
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
        """It has left rotation by now: no bound for noticing excuses its return. `server_of` names the earlier task
        at its address, if requests reach it through that one's server."""
        left = self.last_visit(task, since, now)
        return any(self.passed_over(*turns) or self._passed_over_in_order(*turns)
                   for turns in self._turns(server_of or task, left, now))

    def was_calm(self, task, start, end):
        """For some turns between these times all requests went well, so this broken task was not in rotation."""
        times = self._troubled[bisect.bisect_left(self._troubled, start):bisect.bisect_left(self._troubled, end)]
        return any(self.passed_over(*turns) for calm in zip([start, *times], [*times, end])
                   for turns in self._turns(task, *calm))

    def last_to_serve(self, now):
        """The tasks that HAProxy had when it last had any."""
        times = self._served[:bisect.bisect_left(self._served, now)][-PASSED_OVER * TURN:]
        return [task for task in self.lives if times and self.visits(task, times[0], now)]

    # --- what the sidecar could do

    def _limit_of(self, pause):
        return Limit.NO_SIDECAR if pause.kind in AWAY else Limit.NO_ETCD if self.ledger.uses_etcd else Limit.NO_GOSSIP

    def _end_of(self, pause):
        return pause.end + (RECONNECT if pause.kind in CUT_OFF else TAKE_OVER)

    def pauses(self, kinds, start, end):
        """With the time that the sidecar needs after each."""
        return [pause for pause in self.faults(kinds, start - RECONNECT, end) if self._end_of(pause) > start]

    def paused(self, kinds, start, end):
        return next(map(self._limit_of, self.pauses(kinds, start, end)), None)

    def restarts(self, start, end):
        """The absences that ended between these times. A sidecar may act before the ledger says that it runs."""
        return [pause for pause in self.faults(AWAY, start, end) if pause.end - SLACK < end]

    def too_early(self, now, since, seconds, limit, kinds=UNINFORMED, grace=0):
        """What excuses a sidecar that has not acted on an event: `limit` for `seconds`, then the pauses that left it
        no such stretch, each with `grace`. None when it is late."""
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
        """A dead task's key counts beside that of its replacement."""
        keys = sum(self.history.key_change(task, 0) < now + SLACK and now - SLACK < self.history.key_gone(task)
                   for task in self.lives if self.owns(task))
        return max(FLOOR, math.ceil(keys / 2))

    def is_sound(self, task, start, end):
        life = self.lives[task]
        return self.owns(task) and life.up < start and end < life.end and not self.faults(UNSOUND, start, end, task)

    def _count_sound(self, second):
        """A task that has just come, or that a blind sidecar may have missed, counts only if it gets requests."""
        was_blind = self.pauses((*BLIND, "stall"), second - FULL_SYNC, second + 1)

        def counts(task):
            is_doubtful = was_blind or self.faults(COMING, second - EJECTION, second + 1, task)
            return not is_doubtful or all(self.visits(task, start, start + 1) for start in (second, second + 1))
        return sum(1 for task in self.lives if self.is_sound(task, second, second + 1) and counts(task))

    def _is_short(self, second, floor):
        return self._count_sound(second) < floor

    def last_shortage(self, start, end, floor=FLOOR):
        """Until when the floor may have needed a faulty server between these times; None if never."""
        seconds = range(int(end), int(start) - 1, -1)
        return next((second + 1 for second in seconds if self._is_short(second, floor)), None)
