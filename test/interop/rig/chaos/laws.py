"""The laws of the chaos test. Each yields, for every incident of its kind, the Limit that excuses it, or None."""
import functools
import math

from rig.chaos.history import AWAY, BLIND, BROKEN, CLOSED, CUT_OFF, FROZEN, LEADERLESS, SLACK, UNINFORMED, UNREACHABLE
from rig.chaos.limits import (ABORTED, AT_ONCE, CHECK_FAILS, CHECK_PASSES, CONNECT_TIMEOUT, DECLARED_FAILED, DRAIN,
                              EJECTION, ETCD_AWAY, ETCD_TIMEOUT, FULL_SYNC, KEEP_ALIVE, KEY_GRACE, LEASE, POLL,
                              RECONNECT, RETRIES, SERVER_TIMEOUT, SILENCE, STALE_LEADER, STALLED, SUSPENDED, TAKE_OVER,
                              TO_EJECT, TO_EJECT_AMONG_FAILING, TO_STANDBY, TOLERATED, Limit)


def first(limits):
    return next(filter(None, limits), None)


def old_process(route, request, excuse):
    """`excuse(now)` when the request was sent, or else when its HAProxy process took its last change."""
    if limit := excuse(request.sent):
        return limit
    reloads = route.faults(("reload",), request.sent - KEEP_ALIVE, request.sent)
    may_be_old = request.in_old_process or not request.status
    return Limit.OLD_PROCESS if may_be_old and any(excuse(reload.start) for reload in reloads) else None


def withdrawal_unheard(route, fault, now, seconds, limit):
    """Of a task that takes itself out. A sidecar that has missed that in etcd takes the key for lost."""
    if route.is_out(fault.task, fault.start, now):
        return None
    return route.too_early(now, fault.start, seconds, limit, grace=KEY_GRACE if route.ledger.uses_etcd else 0)


def unsteered_reloads(route, start, end):
    """No sidecar ran, or it ended before it had restored the servers."""
    return [reload for reload in route.faults(("reload",), start, end)
            if route.pauses(AWAY, reload.start, route.after(reload.end, AT_ONCE))]


# --- no request reaches another service

def wrong_service(route, request):
    for task, at in request.visits:
        if not route.owns(task):
            excuse = functools.partial(reuse_unnoticed, route, task)
            yield old_process(route, request, excuse) or (excuse(at) if request.wait > SLACK / 2 else None)


def reuse_unnoticed(route, new, now):
    """The sidecar has to act on the first of these: the new member, the gap before it, the old task's end."""
    life = route.lives[new]
    earlier = [task for task, other in route.lives.items()
               if other.address == life.address and other.start < life.start and route.owns(task)]
    unseen = member_unseen(route, new, now) if life.backend else None
    if (life.backend and not unseen) or has_left_for_good(route, new, now):
        return None
    limit = first(end_unnoticed(route, old, life, now) for old in earlier)
    return limit and (unseen or limit)


def has_left_for_good(route, new, now):
    """The address accepts connections, and gets none. Only a key can bring its server back without a proof."""
    since = route.lives[new].up + CHECK_PASSES
    lately = max([since, now - RECONNECT, *route.visits(new, since, now)])
    return route.is_out(new, since, now) and not (route.ledger.uses_etcd and trusts_keys(route, lately, now))


def trusts_keys(route, start, end):
    """The sidecar has restarted, or could not ask etcd about leases for a while."""
    def is_long(outage):
        noticed = outage.start + (ETCD_TIMEOUT if outage.kind == "leader frozen" else 0)
        return min(route.after(outage.end, 0), end) - noticed >= ETCD_AWAY
    return (any(pause.end - SLACK < end for pause in route.pauses(AWAY, start, end)) or
            any(map(is_long, route.pauses((*CUT_OFF, *LEADERLESS), start, end))))


def member_unseen(route, new, now):
    since = route.lives[new].up
    if route.ledger.uses_etcd:
        since = route.history.key_change(new, 0)
    elif len({pause.proxy for pause in route.history.faults(BLIND, route.lives[new].start, since)}) > 1:
        since += FULL_SYNC  # It has found no seed.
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
    has_refused = route.faults(("kill",), end - SLACK, end, old) and route.was_calm(end, min(taken, end + AT_ONCE))
    if has_refused and not route.ledger.uses_etcd and not route.paused(BLIND, end, taken):
        return None
    if not unseen and now < route.after(newcomer.up, AT_ONCE) and route.last_shortage(taken, now):
        return Limit.HELD_BY_FLOOR
    if not route.ledger.uses_etcd:
        return unseen and route.too_early(now, end, DECLARED_FAILED, unseen, AWAY)
    gone = max(end, route.history.key_gone(old))
    if not unseen and not trusts_keys(route, taken, now):
        return None
    return (route.too_early(now, gone, 2 * AT_ONCE, Limit.KEY_OUTLIVES_TASK, grace=KEY_GRACE) or
            (Limit.HELD_BY_FLOOR if route.last_shortage(now - POLL, now) else None))


# --- what an operator has closed stays closed

def closed_server(route, request):
    for task, at in request.visits:
        for fault in route.faults(CLOSED, at, request.sent, task) if route.owns(task) else ():
            yield old_process(route, request, functools.partial(not_closed, route, fault, at))


def not_closed(route, fault, reached_by, now):
    if fault.kind == "closed":
        return withdrawal_unheard(route, fault, now, AT_ONCE, Limit.COMMAND_UNDER_WAY)
    return Limit.MARK_LOST if unsteered_reloads(route, fault.start, reached_by) else None


# --- no request goes to a failing server while enough healthy ones could take it

def failing_server(route, request):
    for task, at in request.visits:
        for fault in route.faults(("500", *FROZEN), request.sent, request.sent, task) if route.owns(task) else ():
            if (request.retries and at > fault.end) or (request.status == 200 and fault.kind == "500"):
                continue  # It may have come after the fault.
            # A frozen worker reads late what has reached it.
            reached_by = at if fault.kind == "500" else route.after(request.sent, 0)
            excuse = not_suspended if fault.kind == "frozen worker" else not_ejected
            yield old_process(route, request, functools.partial(excuse, route, fault, reached_by))


def not_suspended(route, fault, reached_by, now):
    is_held = route.ledger.uses_etcd and route.last_shortage(now - POLL, reached_by)
    return (withdrawal_unheard(route, fault, now, SUSPENDED, Limit.JUST_SUSPENDED) or
            (Limit.HELD_BY_FLOOR if is_held else None))


def not_ejected(route, fault, reached_by, now):
    """The evidence counts from the fault's start, or from the last reason that the server had to be in rotation."""
    starts = [(fault.start, None)]
    starts += [(pause.end + (TAKE_OVER if pause.kind in AWAY else RECONNECT), Limit.EJECTION_FORGOTTEN)
               for pause in route.pauses(AWAY if route.ledger.uses_etcd else BLIND, fault.start, reached_by)
               if pause.end - SLACK <= reached_by]
    if shortage := route.last_shortage(fault.start, reached_by):
        starts.append((shortage, Limit.HELD_BY_FLOOR))
    visits = [*route.visits(fault.task, fault.start, now), reached_by]
    starts += [(back, Limit.EJECTION_OVER) for left, back in zip(visits, visits[1:])
               if back - left + route.history.stalled(left, back) > EJECTION - SLACK / 2]
    since, reason = max(starts, key=lambda start: start[0])
    # One that may return waits for its task's answer, or for a renewal.
    has_been_in = route.visits(fault.task, since if now < route.after(since, LEASE / 2) else fault.start, now)
    if has_been_in and route.is_out(fault.task, since, now):
        return None
    limit = too_little_evidence(route, fault, since, now)
    return reason if limit and reason and now < route.after(since, POLL) else limit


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
    if request.wait - 2 * route.history.stalled(request.sent, request.ended) < CONNECT_TIMEOUT:
        return
    reached_by = route.after(request.sent, request.work)
    if len(request.visits) == 1 and not was_silent:  # It has waited before that visit.
        reached_by = min(route.after(request.sent, 0), max(request.sent, request.visits[0].at - CONNECT_TIMEOUT) + 0.1)
    limit = old_process(route, request, lambda now: silence_unnoticed(route, now, reached_by))
    if limit and request.wait > ABORTED + SLACK:
        limit = not_aborted(route, request)
    yield limit or (no_servers(route, request) if request.in_old_process or not request.task else None)


def was_slow(route, request, task, at):
    """Its host has answered for a worker that was frozen, or not started yet. Other laws judge that."""
    first_read = route.history.first_read(task)
    return (max(request.sent, at - SLACK) < first_read or
            route.faults(FROZEN, at - SLACK, at + request.seconds + SLACK, task))


def breakdowns(route, start, end):
    """Of the backend's tasks, and of others that were getting its requests."""
    return [fault for fault in route.faults(BROKEN, start, end)
            if route.owns(fault.task) or route.visits(fault.task, fault.start - CHECK_FAILS, end)]


def in_rotation(route, now, reached_by):
    """The breakdowns that a request may still meet. Whatever the sidecar does, HAProxy's check ends that."""
    def has_left(fault):
        since = min(fault.in_force, route.lives[fault.task].end)
        return route.was_calm(since, now) and not route.faults(("reload",), since, now)
    return [fault for fault in breakdowns(route, now - SERVER_TIMEOUT, reached_by)
            if now < route.after(fault.in_force, CHECK_FAILS) and not has_left(fault)]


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
        if is_unheard and visits and not has_stayed_up and not route.was_calm(visits[-1], now):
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
        else:
            yield first(renewed_in_rotation(route, request, fault, at)
                        for fault in route.faults(("renew",), request.sent, at, task))


def renewed_in_rotation(route, request, fault, at):
    """The old worker is stopped when the time is up. With etcd a task cannot know of a sidecar that has missed its
    withdrawal, so it also does that in a gap between requests, just as one may come."""
    if route.is_out(fault.task, fault.start, request.sent):
        return None
    is_overdue = at - fault.start >= DRAIN
    if route.ledger.uses_etcd:
        is_unheard = route.paused(UNINFORMED, max(fault.start, request.sent - KEY_GRACE - SLACK), request.sent)
        has_withdrawn = route.history.key_change(fault.task, fault.start) < at or route.faults(LEADERLESS, at, at)
        is_excused = is_unheard and (is_overdue or (has_withdrawn and at < route.after(request.sent, 0)))
    else:
        pauses = route.history.faults(BLIND, fault.start, request.sent)
        is_excused = is_overdue and any(one.proxy != other.proxy and one.overlaps(other.start, other.end)
                                        for one in pauses for other in pauses)
    return Limit.RENEWED_IN_ROTATION if is_excused else None


# --- no request fails

def failed_request(route, request):
    if request.status == 200 or (request.status == 500 and request.task):
        return
    if request.cuts or not all(route.owns(task) for task, _ in request.visits):
        return  # Other laws judge these.
    is_final = request.method == "POST" and request.status != 503  # A failed connect is always repeated.
    yield (is_final and not_repeatable(route, request)) or out_of_retries(route, request) or no_servers(route, request)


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
    return Limit.OUT_OF_RETRIES if request.retries >= RETRIES and len({fault.task for fault in faults}) > 1 else None


def no_servers(route, request):
    """Before the sidecar could open any, HAProxy was reloaded or lost the last of those that it had."""
    for reload in unsteered_reloads(route, 0, request.ended):
        if (not route.passed_over(reload.end, request.sent) and
                route.too_early(request.sent, reload.end, AT_ONCE, Limit.NOT_RESTORED)):
            return Limit.NOT_RESTORED
    last = route.last_to_serve(request.sent)
    if any(route.is_sound(task, request.sent, request.ended) for task in last):
        return None
    if route.ledger.has_rule and any(fault.task in last and request.sent < route.after(fault.in_force, SILENCE)
                                     for fault in in_rotation(route, request.sent, request.ended)):
        return Limit.STANDBY_NOT_OPEN
    return route.paused(BLIND, request.sent - SLACK - (TO_STANDBY if route.ledger.has_rule else 0), request.ended)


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
