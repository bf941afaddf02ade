"""Defines the invariants (laws) that the chaos test checks against the record of a run.

Each section below begins with the generator that checks one law. For every violation, the generator yields the
documented limitation of shoal (a Limit) that excuses it, or None if nothing does, which fails the test. Helpers that
return a Limit also return None if it does not apply.

`route` is a history.Route, which has the requests and injected faults of one backend at one proxy. `now` is the time
being judged, and `reached_by` is the latest time at which HAProxy can have forwarded the request. Other terms:
- A visit is the arrival of a request at a worker.
- A task withdraws when it asks to be taken out of rotation. With etcd, it does so by deleting its key.
- A sidecar ejects a server that fails requests by taking it out of rotation for a while.
- The floor is the minimum number of servers that a sidecar keeps in rotation, even if they are failing.
- A standby version is set to 0% of the requests, and serves only if the active version cannot.
- An old process is an HAProxy process from before a reload. Its servers can no longer be changed."""
import collections
import functools
import math

from rig.chaos.history import (AWAY, BLIND, BROKEN, CLOSED, CUT_OFF, ETCD_TROUBLE, FROZEN, LEADERLESS, SLACK,
                               UNINFORMED, UNREACHABLE)
from rig.chaos.limits import (ABORTED, AT_ONCE, CHECK_FAILS, CHECK_PASSES, CONNECT_TIMEOUT, DECLARED_FAILED, DRAIN,
                              EJECTION, ETCD_AWAY, ETCD_TIMEOUT, FULL_SYNC, KEEP_ALIVE, KEY_GRACE, LEASE, POLL,
                              RECONNECT, RETRIES, SERVER_TIMEOUT, SILENCE, STALE_LEADER, STALLED, SUSPENDED, TAKE_OVER,
                              TO_EJECT, TO_EJECT_AMONG_FAILING, TO_STANDBY, TOLERATED, UNTOLD, Limit)

# This many unread requests, from both proxies together, may fill a worker's listen queue. The queue has room for
# 100 connections, but health checks use some of that room.
FULL_QUEUE = 70


def first(limits):
    return next(filter(None, limits), None)


def old_process(route, request, excuse):
    """Returns the Limit that excuses `request`. `excuse(time)` must return the Limit that applied at a given time.

    A request is normally judged at the time it was sent. But an old process keeps the servers that it had at the
    reload. So if an old process may have handled the request, an excuse that applied at the reload also counts, and the
    result is OLD_PROCESS."""
    if limit := excuse(request.sent):
        return limit
    reloads = route.faults(("reload",), request.sent - KEEP_ALIVE, request.sent)
    may_be_old = request.in_old_process or not request.status
    return Limit.OLD_PROCESS if may_be_old and any(excuse(reload.start) for reload in reloads) else None


def has_withdrawn(route, fault, now, seconds):
    """Returns true if the requests prove that the sidecar has acted on the withdrawal of the task with `fault`.

    If the server was getting requests, the proof is that they stopped. If it was getting none anyway, it could still
    enter rotation during the `seconds` that a withdrawal takes, so only a lack of requests after that time is proof."""
    was_in = route.visits(fault.task, fault.start - SLACK, now)
    return route.is_out(fault.task, fault.start + (0 if was_in else seconds), now)


def withdrawal_unheard(route, fault, now, seconds, limit):
    """Returns the Limit that explains why the sidecar has not yet acted on a task's withdrawal.

    A sidecar that was not watching etcd when the task deleted its key cannot tell that from an accidental expiry, so it
    keeps the server for KEY_GRACE longer."""
    if has_withdrawn(route, fault, now, seconds):
        return None
    return route.too_early(now, fault.start, seconds, limit, grace=KEY_GRACE if route.ledger.uses_etcd else 0)


def is_idle(route, task, now, reached_by):
    """Returns true if the split between versions should keep all requests from the task, even when it is healthy.

    Such a task should get no requests whether or not the sidecar has noticed its fault, so the time that the sidecar
    needs to notice the fault is no excuse."""
    return route.is_kept_idle(task, now, reached_by) and not inherits_server(route, task, now)


def unsteered_reloads(route, start, end):
    """Returns the reloads during which the sidecar was down, or died before it could restore the servers."""
    return [reload for reload in route.faults(("reload",), start, end)
            if route.pauses(AWAY, reload.start, route.after(reload.end, AT_ONCE))]


# --- Law: No request reaches another service that has reused a task's address.

def wrong_service(route, request):
    for task, at in request.visits:
        if not route.owns(task):
            excuse = functools.partial(reuse_unnoticed, route, task)
            yield (old_process(route, request, excuse) or (excuse(at) if request.wait > SLACK / 2 else None) or
                   stopped_after_reload(route, request, task, at))


def stopped_after_reload(route, request, new, at):
    """Returns a Limit if the task that had the address before task `new` was stopped after a reload.

    The old process still has the stopped task's server, and may send a late request or a retry to its address."""
    reloads = route.faults(("reload",), request.sent - KEEP_ALIVE, at) if request.in_old_process else ()
    stops = [stop for old in route.history.predecessors(new) if route.owns(old)
             for stop in route.faults(("stop",), 0, at, old)]
    return first(Limit.DRAINED_IN_OLD_PROCESS for reload in reloads for stop in stops
                 if reload.start < route.after(stop.start, AT_ONCE))


def reuse_unnoticed(route, new, now):
    """Returns the Limit that explains why the sidecar has not noticed that task `new` took over an address.

    The sidecar must act as soon as it sees any of these: the new task joins, the address is unreachable for a while, or
    the previous task is known to have ended."""
    life = route.lives[new]
    unseen = member_unseen(route, new, now) if life.backend else None
    if life.backend and not unseen:
        return None
    limit = first(end_unnoticed(route, old, life, now) for old in former_owners(route, new)
                  if may_be_open(route, old, new, now))
    return limit and (unseen or limit)


def may_be_open(route, old, new, now):
    """Returns true if the server of task `old` may still be in rotation after task `new` took over its address."""
    if route.is_kept_idle(old, now, route.after(now, 0)):
        return False
    since = min(route.lives[new].up + CHECK_PASSES, first_served(route, new))
    return not route.is_out(new, since, now, old) or route.ledger.uses_etcd and key_reopens(route, old, new, now)


def first_served(route, task):
    """Returns when this proxy first sent the task a request for the task's backend, which proves that the sidecar knew
    the task.

    Returns infinity if there was no such request, or if it could have come through an earlier task's server."""
    backend = route.lives[task].backend
    own = route.history.route(route.proxy, backend)
    return math.inf if former_owners(own, task) else min(own.visits(task, 0, math.inf), default=math.inf)


def former_owners(route, new):
    """Returns the backend's earlier tasks that may still have a server at the address of task `new`.

    Once the sidecar has seen a task at an address, it has removed the servers of all earlier tasks there."""
    owners = []
    for task in route.history.predecessors(new):
        life = route.lives[task]
        owners += [task] if route.owns(task) else []
        if life.backend and not member_unseen(route, task, life.end):
            break
    return owners


def key_reopens(route, old, new, now):
    """Returns true if the leftover etcd key of dead task `old` may have put its server back in rotation.

    A sidecar normally restores an unreachable server only after its task has renewed its lease, which a dead task
    cannot do. The sidecar may skip that check just after it restarts, or when etcd is unavailable and too few servers
    remain."""
    end = route.lives[old].end
    left = route.last_visit(new, end, now)
    for absence in route.restarts(end, min(now, route.history.key_gone(old))):
        may_read_later = left < absence.end or route.paused((*ETCD_TROUBLE, "reload"), left, left)
        if may_read_later and route.too_early(now, absence.end, TAKE_OVER, Limit.NO_GAP_SEEN, ETCD_TROUBLE):
            return True
    return floor_trusts_keys(route, max(left, now - RECONNECT), now)


def floor_trusts_keys(route, start, end):
    """Returns true if the sidecar could not check leases in etcd while the backend was below the floor."""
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
            # A sidecar that restarted while the task's key was absent does not know the task until the key returns.
            if route.restarts(gone, min(now, back)) and gone < now:
                if now < back:
                    return Limit.NO_GAP_SEEN
                since = back
    elif len({pause.proxy for pause in route.history.faults(BLIND, route.lives[new].start, since)}) > 1:
        # Both sidecars were down or cut off when the task started, so they may learn of it only at gossip's next full
        # sync.
        since += FULL_SYNC
    for fault in () if route.ledger.uses_etcd else route.faults(("frozen task", "silent"), since, now, new):
        if route.too_early(fault.start, since, AT_ONCE, Limit.MEMBER_NOT_SEEN_YET):
            # Gossip does not tell others about a new member while it suspects that the member has failed.
            since = fault.end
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


# --- Law: No request goes to a standby or rolled-back version, or to a backup, while preferred servers could take it.

def unchosen_version(route, request):
    for task, at in request.visits:
        if route.owns(task) and not route.has_share(task, request.sent, at):
            excuse = functools.partial(serves_unchosen, route, request, task, at)
            yield old_process(route, request, excuse) or stopped_after_reload(route, request, task, at)


def serves_unchosen(route, request, task, at, now):
    has_cookie = request.bound_to == route.lives[task].address
    return route.reason_to_serve(task, now, at, has_cookie) or inherits_server(route, task, now)


def inherits_server(route, task, now):
    """Returns a Limit if `task` may be getting requests meant for an earlier task at the same address."""
    life = route.lives[task]
    for old in filter(route.owns, route.history.predecessors(task)) if route.ledger.uses_etcd else ():
        has_key = route.too_early(now, route.history.key_gone(old), AT_ONCE, Limit.SHARED_SERVER, grace=KEY_GRACE)
        if has_key and may_be_open(route, old, task, now) and end_unnoticed(route, old, life, now):
            return Limit.SHARED_SERVER
    return reuse_unnoticed(route, task, now)


# --- Law: A server that an operator has drained or put in maintenance gets no requests.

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


# --- Law: No request goes to a failing server while enough healthy servers could take it.

# A Chance is an event that allows a failing server to enter rotation once more. For example, a sidecar restarts and
# forgets that it had ejected the server. The fields are:
#   opens        A request to the server after this time shows that the server has used the Chance.
#   counts_from  The sidecar must count the server's errors towards a new ejection from this time.
#   limit        This Limit excuses the server's return.
Chance = collections.namedtuple("Chance", "opens counts_from limit")


def failing_server(route, request):
    for task, at in request.visits:
        for fault in route.faults(("500", *FROZEN), request.sent, request.sent, task) if route.owns(task) else ():
            if (request.retries and at > fault.end) or (request.status == 200 and fault.kind == "500"):
                continue  # The request may have reached the worker after the fault ended.
            reached_by = at if fault.kind == "500" else route.forwarded_by(request)
            excuse = not_suspended if fault.kind == "frozen worker" else not_ejected
            yield old_process(route, request, functools.partial(excuse, route, fault, reached_by))


def nobody_opens(route, fault, reached_by, now):
    """Returns true if the server was out of rotation, and neither the sidecar nor HAProxy could have put it back.

    The sidecar cannot do so while it is down. HAProxy puts back only a server that its own health check took out. That
    is ruled out if the server stayed out after it had been reachable for long enough to pass the check."""
    cuts = route.faults(UNREACHABLE, 0, fault.start, fault.task)
    reachable = route.after(max([route.lives[fault.task].up, *(cut.end for cut in cuts)]), 0)
    return any(route.is_out(fault.task, max(absence.start, fault.start, reachable) + CHECK_PASSES, now)
               for absence in route.faults(AWAY, now, now) if reached_by < absence.end - SLACK)


def not_suspended(route, fault, reached_by, now):
    if has_withdrawn(route, fault, now, SUSPENDED) or is_idle(route, fault.task, now, reached_by):
        # The floor is no excuse here. It can return an ejected server to rotation, but not a withdrawn server.
        return None
    is_held = route.ledger.uses_etcd and route.last_shortage(now - POLL, reached_by)
    return (withdrawal_unheard(route, fault, now, SUSPENDED, Limit.JUST_SUSPENDED) or
            (Limit.HELD_BY_FLOOR if is_held else None))


def not_ejected(route, fault, reached_by, now):
    """Returns the Limit that explains why a failing server has not been ejected yet.

    Errors count from the start of the fault, or from the server's latest Chance."""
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
    """Returns true if a restarted sidecar may keep the server out until the task confirms that it owns its address.

    The sidecar suspects that the address has changed owners if the server has failed a health check, or if an earlier
    task at that address is still listed in gossip or etcd. `absence` is the sidecar's downtime."""
    def has_claim(rival):
        end = route.history.key_gone(rival) if route.ledger.uses_etcd else route.lives[rival].end + DECLARED_FAILED
        return route.lives[rival].backend and end > absence.start
    return (route.faults((*UNREACHABLE, "renew"), 0, absence.end, task) or
            route.faults(("reload",), absence.end, absence.end + TAKE_OVER) or
            any(map(has_claim, route.history.predecessors(task))))


def has_no_chance_left(route, fault, chances, now):
    """Returns true if the server has used up its latest Chance, so that it must stay out of rotation.

    A Chance is used up once the server has returned and left again. It also expires if the server has not returned
    within LEASE / 2. A return can take that long because the sidecar first waits for the task to respond or to renew
    its lease."""
    since = max(chance.opens for chance in chances)
    may_wait = now < route.after(max(chance.counts_from for chance in chances), LEASE / 2)
    return route.visits(fault.task, since if may_wait else fault.start, now) and route.is_out(fault.task, since, now)


def too_little_evidence(route, fault, since, now):
    # A reload resets HAProxy's error counters.
    since = max([since, *(reload.end for reload in route.faults(("reload",), since, now))])
    if fault.kind == "frozen task":
        count, seconds, limit = 3, STALLED, Limit.NOT_STALLED_YET
    elif any(other.retries or (other.status != 200 and other.task != fault.task)
             for other in route.requests(since - 2 * EJECTION, now)):
        count, seconds, limit = TO_EJECT_AMONG_FAILING, POLL, Limit.PEERS_FAIL_TOO
    else:
        count, seconds, limit = TO_EJECT, POLL, Limit.TOO_FEW_ERRORS
    visits = route.visits(fault.task, since, now)
    return route.too_early(now, visits[count - 1] if len(visits) >= count else math.inf, seconds, limit, AWAY)


# --- Law: No request waits for an unresponsive (silent) host.

def silent_host(route, request):
    """Blames a silent host for a delayed request that was retried, or whose worker's host became unreachable.

    Delays caused by a slow worker or a stalled test machine do not count."""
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
    # If only one worker read the request and its host was reachable, the delay came from an earlier connection attempt
    # that timed out. HAProxy began that attempt at least CONNECT_TIMEOUT before the worker read the request.
    if len(request.visits) == 1 and not was_silent:
        reached_by = min(route.after(request.sent, 0), max(request.sent, request.visits[0].at - CONNECT_TIMEOUT) + 0.1)
    limit = old_process(route, request, lambda now: silence_unnoticed(route, now, reached_by))
    limit = limit or silent_after_hold(route, request)
    if limit and request.wait > ABORTED + SLACK:
        limit = not_aborted(route, request)
    may_have_been_held = request.in_old_process or not request.task or not request.retries
    yield limit or (no_servers(route, request) if may_have_been_held else None)


def silent_after_hold(route, request):
    """Returns a Limit if the request first waited in HAProxy for a restarted sidecar to restore the servers.

    HAProxy chose a server only after that wait, so the request is judged at the time of the sidecar's restart."""
    absences = route.faults(AWAY, request.sent, request.sent)
    if not absences or absences[0].end > request.ended or no_servers(route, request) != Limit.NOT_RESTORED:
        return None
    return silence_unnoticed(route, absences[0].end, route.after(absences[0].end, request.work))


def was_slow(route, request, task, at):
    """Returns true if the host was reachable, but its worker was frozen or still starting. Other laws cover that."""
    first_read = route.history.first_read(task)
    return (max(request.sent, at - SLACK) < first_read or
            route.faults(FROZEN, at - SLACK, at + request.seconds + SLACK, task))


def left_unread(route, request, freeze):
    """Returns true if a frozen worker may have delayed the request without ever reading it.

    That happens if its listen queue was full, or if it was killed just after it resumed."""
    queued = sum(len(each.visits(freeze.task, freeze.start, request.sent)) for each in route.history.routes())
    if queued >= FULL_QUEUE:
        return True
    return route.owns(freeze.task) and route.faults(("kill", "vanish"), freeze.end,
                                                    min(request.ended, route.after(freeze.end, 0)), freeze.task)


def breakdowns(route, start, end):
    """Returns the faults that killed or disconnected a task to which this backend's requests may have been going.

    This includes tasks of other services that had reused the address of one of the backend's tasks."""
    def was_just_opened(fault):
        return (route.ledger.uses_etcd and route.restarts(fault.start - TAKE_OVER, fault.start) and
                reuse_unnoticed(route, fault.task, fault.start))
    return [fault for fault in route.faults(BROKEN, start, end)
            if route.owns(fault.task) or route.visits(fault.task, fault.start - CHECK_FAILS, end) or
            was_just_opened(fault)]


def in_rotation(route, now, reached_by):
    """Returns the faults of dead or unreachable tasks whose servers may still be in rotation.

    HAProxy's own health check takes such a server out within CHECK_FAILS, even if the sidecar does nothing."""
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
    if could_abort and not is_late and any(was_replaced_at_once(route, fault) for fault in faults):
        return Limit.ADDRESS_BLOCKED
    return None if could_abort or is_late else Limit.NOT_ABORTED


def was_replaced_at_once(route, fault):
    """Returns true if a new task had the address of the broken one before the sidecar would have aborted requests."""
    address = route.lives[fault.task].address
    return any(life.address == address and fault.start < life.start < fault.in_force + ABORTED
               for life in route.lives.values())


# --- Law: No request is aborted when a task stops or replaces its worker (the fault "renew").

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
    """Returns true if the drain timed out because an HAProxy whose sidecar was down kept sending requests."""
    return (route.ledger.uses_etcd and at - stop.start >= DRAIN and request.sent < route.after(stop.start, UNTOLD) and
            route.paused(AWAY, request.sent, request.sent))


def renewed_in_rotation(route, request, fault, at):
    """Returns a Limit if the task had to replace its worker while its server was still in rotation.

    With gossip, a task stays in rotation only if it reaches no sidecar, so both must have been unavailable at once.
    With etcd, one unavailable sidecar is enough, because the task cannot tell that a sidecar has missed its withdrawal.

    Even in rotation, the task waits for an idle moment to stop the old worker, until the drain times out. So a request
    is excused only if the drain had timed out, or if the request arrived just as the worker was stopped."""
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


# --- Law: No request fails.

def failed_request(route, request):
    if request.status == 200 or (request.status == 500 and request.task):
        return
    if request.cuts or not all(route.owns(task) for task, _ in request.visits):
        return  # Other laws cover aborted and misrouted requests.
    # HAProxy does not retry a POST that it has sent to a worker. A 503 means that HAProxy never got a connection, so
    # the POST was not sent and could be retried like any other request.
    is_final = request.method == "POST" and request.status != 503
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
        # HAProxy may reuse idle connections to a vanished host until TCP keep-alive fails, even if a new host has the
        # address by then.
        if request.sent < route.after(fault.in_force, KEEP_ALIVE if fault.kind == "vanish" else CHECK_FAILS):
            return Limit.NOT_REPEATABLE
    return first(renewed_in_rotation(route, request, fault, request.ended)
                 for fault in route.faults(("renew",), request.sent, request.ended)
                 if route.owns(fault.task) and was_tried(fault))


def out_of_retries(route, request):
    """Returns a Limit if retries could not save the request.

    Each retry goes to a different server than the previous attempt, so at least two servers must have been faulty."""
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
    """Returns a Limit if the backend had no working server, and the sidecar could not yet have added one.

    That happens after a reload without a sidecar, or when the last servers in rotation fail."""
    for reload in unsteered_reloads(route, 0, request.ended):
        if (not route.passed_over(reload.end, request.sent) and
                route.too_early(request.sent, reload.end, AT_ONCE, Limit.NOT_RESTORED)):
            return Limit.NOT_RESTORED
    if route.ledger.rules and last_active_fell_silent(route, request):
        return Limit.STANDBY_NOT_OPEN
    last = route.last_to_serve(request.sent)
    # There is no excuse if a server that was just serving is still healthy. A standby server does not count if the
    # active version was serving too, because the sidecar may have taken the standby out as no longer needed.
    active = [task for task in last if route.has_share(task, request.sent, request.ended)]
    if any(route.is_sound(task, request.sent, request.ended) for task in active or last):
        return None
    if route.ledger.rules and any(fault.task in last and request.sent < route.after(fault.in_force, SILENCE)
                                  for fault in in_rotation(route, request.sent, request.ended)):
        return Limit.STANDBY_NOT_OPEN
    return route.paused(BLIND, request.sent - SLACK - (TO_STANDBY if route.ledger.rules else 0), request.ended)


def last_active_fell_silent(route, request):
    """Returns true if the request's connection attempt timed out while no other server was receiving requests."""
    start, end = request.ended - CONNECT_TIMEOUT / 2, request.ended - CONNECT_TIMEOUT / 4
    is_new = any(request.sent < route.after(fault.in_force, SILENCE) for fault in in_rotation(route, request.sent, end))
    # A frozen task can also make a connection attempt time out, once its listen queue has filled up.
    is_full = any(route.owns(fault.task) and request.sent < route.after(fault.in_force, STALLED)
                  for fault in route.faults(("frozen task",), request.sent, end))
    return (request.ended - request.sent >= CONNECT_TIMEOUT and (is_new or is_full) and
            not any(start < at < end for other in route.requests(request.sent, end) for _, at in other.visits))


# --- Law: No healthy task loses its etcd key.

def lost_key(history, change):
    """Checks a deletion of a task's key.

    etcd always has a quorum in this test, so its faults are no excuse. The exception is a frozen leader, which may
    revoke leases when it resumes."""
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
