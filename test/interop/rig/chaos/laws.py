"""The laws of the chaos test. Each yields, for every incident of its kind, the Limit that excuses it, or None."""
import collections
import functools
import math

from rig.chaos.history import (AWAY, BLIND, BROKEN, CLOSED, CUT_OFF, ETCD_TROUBLE, FROZEN, LEADERLESS, SLACK,
                               UNINFORMED, UNREACHABLE)
from rig.chaos.limits import (ABORTED, AT_ONCE, CHECK_FAILS, CHECK_PASSES, CONNECT_TIMEOUT, DECLARED_FAILED, DRAIN,
                              EJECTION, ETCD_AWAY, ETCD_TIMEOUT, FULL_SYNC, KEEP_ALIVE, KEY_GRACE, LEASE, POLL,
                              RECONNECT, RETRIES, SERVER_TIMEOUT, SILENCE, STALE_LEADER, STALLED, SUSPENDED, TAKE_OVER,
                              TO_EJECT, TO_EJECT_AMONG_FAILING, TO_STANDBY, TOLERATED, UNTOLD, Limit)

FULL_QUEUE = 70  # Requests, of both proxies. A worker's listen queue holds 100 connections, also those of checks.


def first(limits):
    return next(filter(None, limits), None)


def old_process(route, request, excuse):
    """`excuse(now)` when the request was sent, or else when its HAProxy process took its last change."""
    if limit := excuse(request.sent):
        return limit
    reloads = route.faults(("reload",), request.sent - KEEP_ALIVE, request.sent)
    may_be_old = request.in_old_process or not request.status
    return Limit.OLD_PROCESS if may_be_old and any(excuse(reload.start) for reload in reloads) else None


def has_withdrawn(route, fault, now, seconds):
    """A server that was out anyway may still be opened while its task takes `seconds` to withdraw."""
    was_in = route.visits(fault.task, fault.start - SLACK, now)
    return route.is_out(fault.task, fault.start + (0 if was_in else seconds), now)


def withdrawal_unheard(route, fault, now, seconds, limit):
    """Of a task that takes itself out. A sidecar that has missed that in etcd takes the key for lost."""
    if has_withdrawn(route, fault, now, seconds):
        return None
    return route.too_early(now, fault.start, seconds, limit, grace=KEY_GRACE if route.ledger.uses_etcd else 0)


def is_idle(route, task, now, reached_by):
    """A rule keeps requests from the task, so the time that the sidecar takes to notice its fault excuses nothing."""
    return route.is_kept_idle(task, now, reached_by) and not inherits_server(route, task, now)


def unsteered_reloads(route, start, end):
    """No sidecar ran, or it ended before it had restored the servers."""
    return [reload for reload in route.faults(("reload",), start, end)
            if route.pauses(AWAY, reload.start, route.after(reload.end, AT_ONCE))]


# --- no request reaches another service

def wrong_service(route, request):
    for task, at in request.visits:
        if not route.owns(task):
            excuse = functools.partial(reuse_unnoticed, route, task)
            yield (old_process(route, request, excuse) or (excuse(at) if request.wait > SLACK / 2 else None) or
                   stopped_after_reload(route, request, task, at))


def stopped_after_reload(route, request, new, at):
    """The old process has kept the server, and may send it a late request or a retry."""
    reloads = route.faults(("reload",), request.sent - KEEP_ALIVE, at) if request.in_old_process else ()
    stops = [stop for old in route.history.predecessors(new) if route.owns(old)
             for stop in route.faults(("stop",), 0, at, old)]
    return first(Limit.DRAINED_IN_OLD_PROCESS for reload in reloads for stop in stops
                 if reload.start < route.after(stop.start, AT_ONCE))


def reuse_unnoticed(route, new, now):
    """The sidecar has to act on the first of these: the new member, the gap before it, the old task's end."""
    life = route.lives[new]
    unseen = member_unseen(route, new, now) if life.backend else None
    if life.backend and not unseen:
        return None
    limit = first(end_unnoticed(route, old, life, now) for old in former_owners(route, new)
                  if may_be_open(route, old, new, now))
    return limit and (unseen or limit)


def may_be_open(route, old, new, now):
    """Returns true if the old task's server may be in rotation, now that the new task has its address."""
    if route.is_kept_idle(old, now, route.after(now, 0)):
        return False
    since = min(route.lives[new].up + CHECK_PASSES, first_served(route, new))
    return not route.is_out(new, since, now, old) or route.ledger.uses_etcd and key_reopens(route, old, new, now)


def first_served(route, task):
    """By this proxy in the task's own backend. Unless that had the address before, the sidecar knows the task."""
    backend = route.lives[task].backend
    own = route.history.route(route.proxy, backend)
    return math.inf if former_owners(own, task) else min(own.visits(task, 0, math.inf), default=math.inf)


def former_owners(route, new):
    """The backend's tasks that may still have a server at the address. A member that the sidecar has seen there has
    displaced all before it."""
    owners = []
    for task in route.history.predecessors(new):
        life = route.lives[task]
        owners += [task] if route.owns(task) else []
        if life.backend and not member_unseen(route, task, life.end):
            break
    return owners


def key_reopens(route, old, new, now):
    """The address accepts connections, and gets none. A key can bring its server back without a proof."""
    end = route.lives[old].end
    left = route.last_visit(new, end, now)
    for absence in route.restarts(end, min(now, route.history.key_gone(old))):
        may_read_later = left < absence.end or route.paused((*ETCD_TROUBLE, "reload"), left, left)
        if may_read_later and route.too_early(now, absence.end, TAKE_OVER, Limit.NO_GAP_SEEN, ETCD_TROUBLE):
            return True
    return floor_trusts_keys(route, max(left, now - RECONNECT), now)


def floor_trusts_keys(route, start, end):
    """The sidecar could not ask etcd about leases for a while, and too few servers remained."""
    for outage in route.pauses((*CUT_OFF, *LEADERLESS), start, end):
        since = outage.start + (ETCD_TIMEOUT if outage.kind == "leader frozen" else 0) + ETCD_AWAY
        if (since <= min(route.after(outage.end, 0), end) and
                route.last_shortage(max(start, since), end, route.floor_of_keys(outage.start))):
            return True
    return False


def member_unseen(route, new, now):
    since = route.lives[new].up
    if route.ledger.uses_etcd:
        since = route.history.key_change(new, 0)
        for gone, back in route.history.key_gaps(new):
            if route.restarts(gone, min(now, back)) and gone < now:  # This sidecar has not seen its earlier key.
                if now < back:
                    return Limit.NO_GAP_SEEN
                since = back
    elif len({pause.proxy for pause in route.history.faults(BLIND, route.lives[new].start, since)}) > 1:
        since += FULL_SYNC  # It has found no seed.
    for fault in () if route.ledger.uses_etcd else route.faults(("frozen task", "silent"), since, now, new):
        if route.too_early(fault.start, since, AT_ONCE, Limit.MEMBER_NOT_SEEN_YET):
            since = fault.end  # Gossip does not introduce a member that it suspects.
    return route.too_early(now, since, AT_ONCE, Limit.MEMBER_NOT_SEEN_YET)


def end_unnoticed(route, old, newcomer, now):
    end = route.lives[old].end
    for stop in route.faults(("stop",), 0, end, old):
        left_at_once = route.is_out(old, stop.start, min(end, stop.start + SILENCE))
        if ((left_at_once and not route.paused(BLIND, stop.start, end)) or
                not route.too_early(max(now, end), stop.start, AT_ONCE, Limit.COMMAND_UNDER_WAY, grace=KEY_GRACE)):
            return None
    taken = min(life.start for life in route.lives.values() if life.address == newcomer.address and life.start > end)
    unseen = route.too_early(taken, end, SILENCE, Limit.NO_GAP_SEEN, AWAY)
    has_refused = route.faults(("kill",), end - SLACK, end, old) and route.was_calm(old, end, min(taken, end + AT_ONCE))
    if has_refused and not route.ledger.uses_etcd and not route.paused(BLIND, end, taken):
        return None
    if not route.ledger.uses_etcd:
        return unseen and route.too_early(now, end, DECLARED_FAILED, unseen, AWAY)
    gone = max(end, route.history.key_gone(old))
    if not (unseen or route.restarts(taken - TAKE_OVER, now) or floor_trusts_keys(route, taken, now)):
        return None
    return (route.too_early(now, gone, 2 * AT_ONCE, Limit.KEY_OUTLIVES_TASK, grace=KEY_GRACE) or
            (Limit.HELD_BY_FLOOR if route.last_shortage(now - POLL, now) else None))


# --- no request goes to a standby or rolled-back version, or to a backup, while better servers could take it

def unchosen_version(route, request):
    for task, at in request.visits:
        if route.owns(task) and not route.has_share(task, request.sent, at):
            excuse = functools.partial(serves_unchosen, route, request, task, at)
            yield old_process(route, request, excuse) or stopped_after_reload(route, request, task, at)


def serves_unchosen(route, request, task, at, now):
    has_cookie = request.bound_to == route.lives[task].address
    return route.reason_to_serve(task, now, at, has_cookie) or inherits_server(route, task, now)


def inherits_server(route, task, now):
    """The task may get the requests of another version's task that had its address."""
    life = route.lives[task]
    for old in filter(route.owns, route.history.predecessors(task)) if route.ledger.uses_etcd else ():
        has_key = route.too_early(now, route.history.key_gone(old), AT_ONCE, Limit.SHARED_SERVER, grace=KEY_GRACE)
        if has_key and may_be_open(route, old, task, now) and end_unnoticed(route, old, life, now):
            return Limit.SHARED_SERVER
    return reuse_unnoticed(route, task, now)


# --- what an operator has closed stays closed

def closed_server(route, request):
    for task, at in request.visits:
        for fault in route.faults(CLOSED, at, request.sent, task) if route.owns(task) else ():
            yield old_process(route, request, functools.partial(not_closed, route, fault, at))


def not_closed(route, fault, reached_by, now):
    if is_idle(route, fault.task, now, reached_by):
        return None
    if fault.kind == "closed":
        return withdrawal_unheard(route, fault, now, AT_ONCE, Limit.COMMAND_UNDER_WAY)
    return Limit.MARK_LOST if unsteered_reloads(route, fault.start, reached_by) else None


# --- no request goes to a failing server while enough healthy ones could take it

# A reason for a failing server to be in rotation. A request after `opens` shows that it has been used.
Chance = collections.namedtuple("Chance", "opens counts_from limit")


def failing_server(route, request):
    for task, at in request.visits:
        for fault in route.faults(("500", *FROZEN), request.sent, request.sent, task) if route.owns(task) else ():
            if (request.retries and at > fault.end) or (request.status == 200 and fault.kind == "500"):
                continue  # It may have come after the fault.
            reached_by = at if fault.kind == "500" else route.forwarded_by(request)
            excuse = not_suspended if fault.kind == "frozen worker" else not_ejected
            yield old_process(route, request, functools.partial(excuse, route, fault, reached_by))


def nobody_opens(route, fault, reached_by, now):
    """The server is out though its check would pass, and no sidecar runs."""
    cuts = route.faults(UNREACHABLE, 0, fault.start, fault.task)
    reachable = route.after(max([route.lives[fault.task].up, *(cut.end for cut in cuts)]), 0)
    return any(route.is_out(fault.task, max(absence.start, fault.start, reachable) + CHECK_PASSES, now)
               for absence in route.faults(AWAY, now, now) if reached_by < absence.end - SLACK)


def not_suspended(route, fault, reached_by, now):
    if has_withdrawn(route, fault, now, SUSPENDED) or is_idle(route, fault.task, now, reached_by):
        return None  # The floor holds servers, but brings back only ejected ones.
    is_held = route.ledger.uses_etcd and route.last_shortage(now - POLL, reached_by)
    return (withdrawal_unheard(route, fault, now, SUSPENDED, Limit.JUST_SUSPENDED) or
            (Limit.HELD_BY_FLOOR if is_held else None))


def not_ejected(route, fault, reached_by, now):
    """The evidence counts from the fault's start, or from the last reason that the server had to be in rotation."""
    if is_idle(route, fault.task, now, reached_by):
        return None
    chances = list(chances_of(route, fault, reached_by, now))
    if nobody_opens(route, fault, reached_by, now) or has_no_chance_left(route, fault, chances, now):
        return None
    _, since, reason = max(chances, key=lambda chance: chance.counts_from)
    limit = too_little_evidence(route, fault, since, now)
    return reason if limit and reason and now < route.after(since, POLL) else limit


def chances_of(route, fault, reached_by, now):
    yield Chance(fault.start, fault.start, None)
    for pause in route.restarts(fault.start - TAKE_OVER, reached_by):
        settled = pause.end + TAKE_OVER
        yield Chance(settled if may_be_doubted(route, fault.task, pause) else pause.end, settled,
                     Limit.EJECTION_FORGOTTEN)
    for cut in () if route.ledger.uses_etcd else route.pauses(CUT_OFF, fault.start, reached_by):
        if cut.end - SLACK <= reached_by:
            yield Chance(cut.end + RECONNECT, cut.end + RECONNECT, Limit.EJECTION_FORGOTTEN)
    if shortage := route.last_shortage(fault.start, reached_by):
        yield Chance(shortage, shortage, Limit.HELD_BY_FLOOR)
    visits = [*route.visits(fault.task, fault.start, now), reached_by]
    for left, back in zip(visits, visits[1:]):
        if back - left + route.history.stalled(left, back) > EJECTION - SLACK / 4:
            yield Chance(back, back, Limit.EJECTION_OVER)
        elif back - left > POLL and not route.has_share(fault.task, left, back):
            yield Chance(back, back, Limit.STANDS_IN)


def may_be_doubted(route, task, absence):
    """The new sidecar may close the server until it has a proof: a check has failed, or a rival has a claim."""
    def has_claim(rival):
        end = route.history.key_gone(rival) if route.ledger.uses_etcd else route.lives[rival].end + DECLARED_FAILED
        return route.lives[rival].backend and end > absence.start
    return (route.faults((*UNREACHABLE, "renew"), 0, absence.end, task) or
            route.faults(("reload",), absence.end, absence.end + TAKE_OVER) or
            any(map(has_claim, route.history.predecessors(task))))


def has_no_chance_left(route, fault, chances, now):
    """It has been in rotation and has left. One that may return waits for its task's answer, or for a renewal."""
    since = max(chance.opens for chance in chances)
    may_wait = now < route.after(max(chance.counts_from for chance in chances), LEASE / 2)
    return route.visits(fault.task, since if may_wait else fault.start, now) and route.is_out(fault.task, since, now)


def too_little_evidence(route, fault, since, now):
    since = max([since, *(reload.end for reload in route.faults(("reload",), since, now))])  # It resets the counters.
    if fault.kind == "frozen task":
        count, seconds, limit = 3, STALLED, Limit.NOT_STALLED_YET
    elif any(other.retries or (other.status != 200 and other.task != fault.task)
             for other in route.requests(since - 2 * EJECTION, now)):
        count, seconds, limit = TO_EJECT_AMONG_FAILING, POLL, Limit.PEERS_FAIL_TOO
    else:
        count, seconds, limit = TO_EJECT, POLL, Limit.TOO_FEW_ERRORS
    visits = route.visits(fault.task, since, now)
    return route.too_early(now, visits[count - 1] if len(visits) >= count else math.inf, seconds, limit, AWAY)


# --- no request waits for a silent host

def silent_host(route, request):
    """A wait that ends in a retry has no other cause, unless a worker had the request meanwhile."""
    if request.wait < CONNECT_TIMEOUT:
        return
    was_silent = any(route.faults(UNREACHABLE, request.sent, at + request.seconds, task) for task, at in request.visits)
    if not (request.retries or was_silent) or any(was_slow(route, request, *visit) for visit in request.visits):
        return
    if any(left_unread(route, request, fault) for fault in route.faults(FROZEN, request.sent, request.sent)):
        return
    if request.wait - 2 * route.history.stalled(request.sent, request.ended) < CONNECT_TIMEOUT:
        return
    reached_by = route.after(request.sent, request.work)
    if len(request.visits) == 1 and not was_silent:  # It has waited before that visit.
        reached_by = min(route.after(request.sent, 0), max(request.sent, request.visits[0].at - CONNECT_TIMEOUT) + 0.1)
    limit = old_process(route, request, lambda now: silence_unnoticed(route, now, reached_by))
    limit = limit or silent_after_hold(route, request)
    if limit and request.wait > ABORTED + SLACK:
        limit = not_aborted(route, request)
    may_have_been_held = request.in_old_process or not request.task or not request.retries
    yield limit or (no_servers(route, request) if may_have_been_held else None)


def silent_after_hold(route, request):
    """HAProxy has held the request until a sidecar restored the servers, and only then has chosen one."""
    absences = route.faults(AWAY, request.sent, request.sent)
    if not absences or absences[0].end > request.ended or no_servers(route, request) != Limit.NOT_RESTORED:
        return None
    return silence_unnoticed(route, absences[0].end, route.after(absences[0].end, request.work))


def was_slow(route, request, task, at):
    """Its host has answered for a worker that was frozen, or not started yet. Other laws judge that."""
    first_read = route.history.first_read(task)
    return (max(request.sent, at - SLACK) < first_read or
            route.faults(FROZEN, at - SLACK, at + request.seconds + SLACK, task))


def left_unread(route, request, freeze):
    """A frozen worker has had a full listen queue, or was killed before it could catch up."""
    queued = sum(len(each.visits(freeze.task, freeze.start, request.sent)) for each in route.history.routes())
    if queued >= FULL_QUEUE:
        return True
    return route.owns(freeze.task) and route.faults(("kill", "vanish"), freeze.end,
                                                    min(request.ended, route.after(freeze.end, 0)), freeze.task)


def breakdowns(route, start, end):
    """Of the backend's tasks, and of others that were getting its requests, or were just about to."""
    def was_just_opened(fault):
        return (route.ledger.uses_etcd and route.restarts(fault.start - TAKE_OVER, fault.start) and
                reuse_unnoticed(route, fault.task, fault.start))
    return [fault for fault in route.faults(BROKEN, start, end)
            if route.owns(fault.task) or route.visits(fault.task, fault.start - CHECK_FAILS, end) or
            was_just_opened(fault)]


def in_rotation(route, now, reached_by):
    """The breakdowns that a request may still meet. Whatever the sidecar does, HAProxy's check ends that."""
    def has_left(fault):
        since = min(fault.in_force, route.lives[fault.task].end)
        return route.was_calm(fault.task, since, now) and not route.faults(("reload",), since, now)
    return [fault for fault in breakdowns(route, now - SERVER_TIMEOUT, reached_by)
            if now < route.after(fault.in_force, CHECK_FAILS) and not has_left(fault) and
            not is_idle(route, fault.task, now, reached_by)]


def silence_unnoticed(route, now, reached_by):
    for fault in in_rotation(route, now, reached_by):
        seconds = SILENCE if route.owns(fault.task) else CHECK_FAILS
        if limit := route.too_early(now, fault.in_force, seconds, Limit.JUST_FELL_SILENT, AWAY):
            return limit
        if route.last_shortage(fault.start, now):
            return Limit.HELD_BY_FLOOR
    for fault in route.faults(("stop", "renew"), now - CHECK_FAILS - SLACK, reached_by):
        is_unheard = not route.owns(fault.task) or route.paused(UNINFORMED, fault.start, reached_by)
        visits = route.visits(fault.task, fault.start - SLACK, reached_by)
        has_stayed_up = fault.kind == "stop" and route.visits(fault.task, route.after(now, CHECK_FAILS), fault.end)
        if is_unheard and visits and not has_stayed_up and not route.was_calm(fault.task, visits[-1], now):
            return Limit.DROPS_CONNECTIONS
    return None


def not_aborted(route, request):
    faults = breakdowns(route, request.sent - CHECK_FAILS - SLACK, request.ended)
    since = max([request.sent, *(fault.in_force for fault in faults)])
    if request.ended < route.after(since, request.work + ABORTED):
        return Limit.JUST_FELL_SILENT
    start = min([request.sent, *(fault.start for fault in faults)])
    could_abort = (route.ledger.aborts_requests and all(route.owns(fault.task) for fault in faults) and
                   not route.paused(BLIND, start, request.ended) and
                   not route.last_shortage(start + SILENCE, since + ABORTED))
    is_late = request.ended > route.after(since, request.work + SERVER_TIMEOUT + RETRIES * CONNECT_TIMEOUT)
    return None if could_abort or is_late else Limit.NOT_ABORTED


# --- no stop or renewal cuts a request

def cut_by_a_stop(route, request):
    for task, at in request.cuts:
        start = route.lives[task].start
        if route.faults(UNREACHABLE, request.sent, min(at, request.ended), task):
            yield Limit.GIVEN_UP
        elif any(pause.start < start - SILENCE - SLACK for pause in route.pauses(BLIND, request.sent - SLACK, start)):
            yield Limit.UNKNOWN_SIDECAR
        elif any(outlasts_drain(route, request, stop, at) for stop in route.faults(("stop",), request.sent, at, task)):
            yield Limit.OUTLASTS_DRAIN
        else:
            yield first(renewed_in_rotation(route, request, fault, at)
                        for fault in route.faults(("renew",), request.sent, at, task))


def outlasts_drain(route, request, stop, at):
    """The task has waited for as long as it may, for a request that a HAProxy without a sidecar sent it late."""
    return (route.ledger.uses_etcd and at - stop.start >= DRAIN and request.sent < route.after(stop.start, UNTOLD) and
            route.paused(AWAY, request.sent, request.sent))


def renewed_in_rotation(route, request, fault, at):
    """The old worker is stopped when the time is up, or in a gap between requests, just as one may come. With gossip
    that takes a time without any sidecar; with etcd a task cannot know of one that has missed its withdrawal."""
    if route.is_out(fault.task, fault.start, request.sent):
        return None
    is_overdue, has_just_come = at - fault.start >= DRAIN, at < route.after(request.sent, 0)
    if route.ledger.uses_etcd:
        is_unheard = route.paused(UNINFORMED, max(fault.start, request.sent - KEY_GRACE - SLACK), request.sent)
        has_said_so = route.history.key_change(fault.task, fault.start) < at or route.faults(LEADERLESS, at, at)
        is_excused = is_unheard and (is_overdue or (has_said_so and has_just_come))
    else:
        pauses = route.history.faults(BLIND, fault.start, request.sent)
        is_excused = (is_overdue or has_just_come) and any(
            one.proxy != other.proxy and one.overlaps(other.start, other.end) for one in pauses for other in pauses)
    return Limit.RENEWED_IN_ROTATION if is_excused else None


# --- no request fails

def failed_request(route, request):
    if request.status == 200 or (request.status == 500 and request.task):
        return
    if request.cuts or not all(route.owns(task) for task, _ in request.visits):
        return  # Other laws judge these.
    is_final = request.method == "POST" and request.status != 503  # A failed connect is always repeated.
    yield ((is_final and not_repeatable(route, request)) or timed_out(route, request) or
           out_of_retries(route, request) or no_servers(route, request))


def timed_out(route, request):
    has_waited = request.status == 504 and request.ended - request.sent >= SERVER_TIMEOUT - SLACK
    return Limit.TIMED_OUT if has_waited and not_repeatable(route, request) else None


def not_repeatable(route, request):
    if request.visits:
        is_broken = route.faults(BROKEN, request.sent, request.ended, request.visits[-1].task)
        return Limit.NOT_REPEATABLE if is_broken else None

    def was_tried(fault):
        return request.last_address in (None, route.lives[fault.task].address)
    for fault in filter(was_tried, breakdowns(route, request.sent - SERVER_TIMEOUT, request.ended)):
        # HAProxy keeps idle connections to a silent host until their keep-alive fails, whoever has the address next.
        if request.sent < route.after(fault.in_force, KEEP_ALIVE if fault.kind == "vanish" else CHECK_FAILS):
            return Limit.NOT_REPEATABLE
    return first(renewed_in_rotation(route, request, fault, request.ended)
                 for fault in route.faults(("renew",), request.sent, request.ended)
                 if route.owns(fault.task) and was_tried(fault))


def out_of_retries(route, request):
    """Each retry goes to another server than the last, so that takes two that do not answer."""
    since = request.sent - CHECK_FAILS - SLACK
    faults = in_rotation(route, request.sent, request.ended)
    if request.in_old_process or route.paused(UNINFORMED, since - KEY_GRACE, request.ended):
        faults += [fault for fault in route.faults(("stop", "renew"), since, request.ended) if route.owns(fault.task)]
    if len({fault.task for fault in faults}) < 2:
        return None
    if request.retries >= RETRIES:
        return Limit.OUT_OF_RETRIES
    return Limit.LOST_TWICE if request.retries and request.status == 502 else None


def no_servers(route, request):
    """Before the sidecar could open any, HAProxy was reloaded or lost the last of those that it had."""
    for reload in unsteered_reloads(route, 0, request.ended):
        if (not route.passed_over(reload.end, request.sent) and
                route.too_early(request.sent, reload.end, AT_ONCE, Limit.NOT_RESTORED)):
            return Limit.NOT_RESTORED
    if route.ledger.rules and last_active_fell_silent(route, request):
        return Limit.STANDBY_NOT_OPEN
    last = route.last_to_serve(request.sent)
    # Beside these, a standby may close any time.
    active = [task for task in last if route.has_share(task, request.sent, request.ended)]
    if any(route.is_sound(task, request.sent, request.ended) for task in active or last):
        return None
    if route.ledger.rules and any(fault.task in last and request.sent < route.after(fault.in_force, SILENCE)
                                  for fault in in_rotation(route, request.sent, request.ended)):
        return Limit.STANDBY_NOT_OPEN
    return route.paused(BLIND, request.sent - SLACK - (TO_STANDBY if route.ledger.rules else 0), request.ended)


def last_active_fell_silent(route, request):
    """The request's connect has timed out, and meanwhile no other server has taken any."""
    start, end = request.ended - CONNECT_TIMEOUT / 2, request.ended - CONNECT_TIMEOUT / 4
    is_new = any(request.sent < route.after(fault.in_force, SILENCE) for fault in in_rotation(route, request.sent, end))
    # A frozen task's host falls silent only when the listen queue is full.
    is_full = any(route.owns(fault.task) and request.sent < route.after(fault.in_force, STALLED)
                  for fault in route.faults(("frozen task",), request.sent, end))
    return (request.ended - request.sent >= CONNECT_TIMEOUT and (is_new or is_full) and
            not any(start < at < end for other in route.requests(request.sent, end) for _, at in other.visits))


# --- no healthy task loses its key

def lost_key(history, change):
    """Two members always answer, so etcd is no excuse, except when a stale leader lets the lease expire."""
    if not change.is_deleted:
        return
    task, at, since = change.task, change.at, change.at - LEASE - SLACK

    def seconds_of(pauses):
        return sum(min(pause.end, at) - max(pause.start, since) for pause in pauses)
    paused = seconds_of(history.faults(("silent", "frozen task"), since, at, task)) + history.stalled(since, at)
    asleep = seconds_of(history.faults(("leader frozen",), at - SLACK, at))
    if history.faults(("stop", "renew", "frozen worker", "command", "closed"), at - TOLERATED, at, task):
        yield Limit.KEY_WITHDRAWN
    elif at >= history.lives[task].end or paused >= TOLERATED or paused + asleep >= STALE_LEADER:
        yield Limit.LEASE_EXPIRED
    else:
        yield None
