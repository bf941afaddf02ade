"""Checks the requests of one step of a pair test against five invariants, which are called laws.

A step makes one change to the cluster. A Model predicts where requests go, and each step has one for before the change
and one for after it. The step ends when WINDOW consecutive requests match the new model. Until then, a request may
match the old model, because shoal needs time to learn of the change. Any other request is a violation (a breach),
unless `Step.excuse` finds a documented limitation that allows it."""
import collections
import dataclasses

from rig.pairs.model import DEAD, ERRING, Model

TAKEN = "law 1, a taken address gets no request"
CLOSED = "law 2, what an operator closed stays closed"
FAILING = "law 3, no request goes to a failing server while enough healthy ones could take it"
EMPTY = "law 4, the backend is not emptied"
MODES = "law 5, every mode balances as the manual says"

WINDOW = 80  # At 20 ms each, these requests span more than three of the sidecar's 500 ms reconcile intervals.
TOLERANCE = 0.1  # A server's fraction of the requests may differ from the predicted fraction by this much.
FAILOVER_SECONDS = 2  # This allows for a busy machine. On an idle machine, a failover takes milliseconds.
# A failing server must get no request for this long after its last one. It is ejected (taken out) for 10 s, but the
# test cannot see exactly when that began, and so leaves a margin of 1 s.
EJECTION_SECONDS = 9


def breaches_by(request, model):
    """Yields (law, worker name) for each violation of the model by this request."""
    for name in request.received_by:
        is_bound = request.bound_to == name
        if model.may_serve(name, is_bound):
            continue
        if name not in model.states:
            yield TAKEN, name
        elif dataclasses.replace(model, closed={}).may_serve(name, is_bound) or name in model.closed and not is_bound:
            yield CLOSED, name
        else:
            yield MODES if name in model.standby else FAILING, name
    if not request.answered_by:
        yield EMPTY, f"nobody (status {request.status})"


def summary(breaches, total):
    return [f"{law}: {count} of {total} requests went to {name}"
            for (law, name), count in sorted(collections.Counter(breaches).items())]


def misfits(window, model):
    """Yields a message for each way in which the requests in `window` differ from the model's steady state."""
    yield from summary([breach for request in window for breach in breaches_by(request, model)], len(window))
    bound = [request for request in window if model.keeps_clients(request.bound_to)]
    if moved := {request.bound_to for request in bound if request.answered_by != request.bound_to}:
        yield f"{MODES}: the clients of {sorted(moved)} were moved"
    served = collections.Counter(request.answered_by for request in window if request.answered_by != request.bound_to)
    held = len(model.failing & set(served))
    # shoal keeps `model.held` failing servers in rotation so that the backend does not get too small. Fewer of them may
    # appear in `window`. A traffic split or a zone preference can give such a server too low a weight to get a request,
    # and shoal may remove a server anyway if it fails every request.
    may_be_fewer = model.share is not None or model.prefers_zone or model.having(ERRING)
    if model.held and (held > model.held or not held and not may_be_fewer):
        yield f"{FAILING if held > model.held else EMPTY}: the floor holds {held}, not {model.held}: {dict(served)}"
    for name, fraction in sorted(model.fractions().items()):
        if abs(served[name] - fraction * served.total()) > TOLERANCE * served.total():
            yield f"{MODES}: {name} should get {fraction:.0%} of {dict(served)}"


@dataclasses.dataclass
class Step:
    before: Model
    after: Model
    earlier: list  # The requests of all earlier steps.
    needs_reloads: bool = False
    unseen_owner_until: float = 0  # Until this time, the sidecar may not know that another task has reused an address.
    forgets_ejections: bool = False

    def _precedes_failover(self, request, requests):
        """Returns true if the request was sent during a failover: this step killed the last active server, and no
        standby server (one whose version normally gets 0%) had responded yet."""
        is_killed = self.after.active <= self.after.having(DEAD) != self.before.having(DEAD)
        is_open = any(each.answered_by in self.after.usable and not each.bound_to
                      for each in requests if each.sent < request.sent)
        return is_killed and not is_open and (self.needs_reloads or request.sent < requests[0].sent + FAILOVER_SECONDS)

    def excuse(self, request, law, name, requests):
        """Returns a description of the documented limitation that allows this violation, or None."""
        if law == TAKEN and request.sent < self.unseen_owner_until:
            return "reference/rotation.md: until a sidecar sees the new member"
        if law == FAILING and self.after.states[name] == ERRING:
            if self.forgets_ejections:
                return "reference/rotation.md: ejections do not survive a restart of the sidecar"
            last = max((each.sent for each in self.earlier if name in each.received_by), default=0)
            if request.sent > last + EJECTION_SECONDS:
                return "reference/rotation.md: an ejection lasts 10 s"
        if law == MODES and self.after.failing & self.after.having(ERRING):
            return "reference/rotation.md: standby servers get requests for comparison with one that fails"
        if law == EMPTY and self._precedes_failover(request, requests):
            return "reference/releases.md: requests can fail until the standby is open"
        return None

    def judge(self, requests):
        """Returns the messages for the violations, and a count of how often each documented limitation applied."""
        breaches, excused = [], collections.Counter()
        for request in requests:
            also_before = {name for _, name in breaches_by(request, self.before)}
            for law, name in breaches_by(request, self.after):
                if name not in also_before:
                    continue
                if limit := self.excuse(request, law, name, requests):
                    excused[limit] += 1
                else:
                    breaches.append((law, name))
        return summary(breaches, len(requests)), excused
