"""Checks the record of a chaos test run (the ledger) against the invariants in laws.py, and reports the result.

An incident that violates an invariant (a law) is excused if a documented limitation of shoal (a Limit) explains it.
Otherwise it is a breach. Times are printed in UTC to match shoal's logs."""
import collections
import math
import re
import time

from rig.chaos import laws
from rig.chaos.ruled_route import history_of

WRONG_SERVICE = "reached another service"
REOPENED = "went to a server that an operator had closed"
NOT_EJECTED = "went to a failing server"
UNCHOSEN = "went to a version or backup that was not needed"
SILENT_HOST = "waited for a silent host"
CUT = "was cut by a stop"
FAILED = "failed"
LOST_KEY = "lost its key"
OF_REQUESTS = {WRONG_SERVICE: laws.wrong_service, REOPENED: laws.closed_server, NOT_EJECTED: laws.failing_server,
               SILENT_HOST: laws.silent_host, CUT: laws.cut_by_a_stop, FAILED: laws.failed_request,
               UNCHOSEN: laws.unchosen_version}
# Only these laws apply to requests with a sticky cookie. The other laws assume that requests reach only servers in
# rotation, but a cookie can also lead to a drained server, or to a faulty server with weight 0.
OF_BOUND_REQUESTS = (WRONG_SERVICE, CUT, FAILED, UNCHOSEN)
CONTEXT = 15  # The report shows the events of this many seconds before each breach.


def excuses(history, law, entry):
    """Checks `entry`, a request or an etcd key change, against `law`.

    Returns a list with one item per incident: the Limit that excuses it, or None for a breach."""
    if law == LOST_KEY:
        return list(laws.lost_key(history, entry))
    route = history.route_of(entry)
    return list(OF_REQUESTS[law](route, entry)) if law in OF_BOUND_REQUESTS or not route.is_bound else []


def sentence(law):
    return f"a {'task' if law == LOST_KEY else 'request'} {law}"


def listed(counts):
    return ", ".join(f"{limit} {count}" for limit, count in counts.most_common())


class Verdict:
    def __init__(self, ledger, sidecar_logs=None):
        """`sidecar_logs` maps proxy addresses to logs. The report quotes them, but they do not affect the verdict."""
        self._ledger, history = ledger, history_of(ledger)
        self._sidecar_logs = sidecar_logs or {}
        self.breaches = {}  # Maps each law to the requests or key deletions that breached it.
        # excused[law][limit] is the number of requests or key deletions that the limit excused.
        self.excused = collections.defaultdict(collections.Counter)
        for law in (*OF_REQUESTS, LOST_KEY):
            for entry in ledger.keys if law == LOST_KEY else ledger.requests:
                limits = excuses(history, law, entry)
                if not all(limits):
                    self.breaches.setdefault(law, []).append(entry)
                elif limits:
                    self.excused[law][limits[0]] += 1

    def exemptions(self):
        return [f"excused that {sentence(law)}: {listed(counts)}" for law, counts in self.excused.items()]

    def report(self):
        """Returns a summary line, followed by details of up to four breaches per law.

        If several requests breach a law in quick succession, only the first is described."""
        lines = ["; ".join(f"{len(cases)} times {sentence(law)}" for law, cases in self.breaches.items())]
        for law, cases in self.breaches.items():
            if law == LOST_KEY:
                lines += [f"{law}:", *(line for loss in cases[:4] for line in self._describe_loss(loss))]
                continue
            bursts = [request for before, request in zip([None, *cases], cases)
                      if before is None or request.sent - before.sent > 5]
            lines += [f"{law}, {len(bursts)} bursts:", *(line for each in bursts[:4] for line in self._describe(each))]
        return "\n".join(lines)

    def _clock(self, moment):
        if moment == math.inf:
            return "the end"
        unix_time = moment + self._ledger.to_unix_time
        return time.strftime("%H:%M:%S", time.gmtime(unix_time)) + f".{int(unix_time % 1 * 100):02}"

    def _task(self, name):
        life = self._ledger.lives[name]
        return f"{name} at {life.address}" + (f" ({life.version})" if life.version else "")

    def _rules(self, request):
        return [f"    {self._clock(rule.start)} to {self._clock(rule.end)}: the shares become {rule.shares}" +
                (", and clients move" if rule.moves_clients else "")
                for rule in self._ledger.rules
                if rule.backend == request.backend and 0 < rule.start < request.ended][-2:]

    def _faults(self, start, end, tasks, proxy):
        return [f"    {self._clock(fault.start)} to {self._clock(fault.end)}: {fault.kind} " +
                (f"{self._task(fault.task)} " if fault.task else "") + (fault.proxy or "")
                for fault in self._ledger.faults if fault.overlaps(start - CONTEXT, end) and
                fault.task in (None, *tasks) and fault.proxy in (None, proxy)]

    def _logged_before(self, request):
        """Returns the sidecar's recent log lines about the request's backend, which help to explain its decisions."""
        log = self._sidecar_logs.get(request.proxy)
        seconds = {self._clock(request.sent - ago)[:8] for ago in range(-1, CONTEXT)}
        lines = re.findall(rf'(?m)^{{"time":"[^T]*T([^Z]*)Z",(.*"{request.backend}".*)}}$', log.text() if log else "")
        return [f"    {clock}: {rest}" for clock, rest in lines if clock[:8] in seconds][-20:]

    def _describe_loss(self, loss):
        return [f"  {loss.task} at {self._clock(loss.at)}", *self._faults(loss.at, loss.at, [loss.task], None)]

    def _describe(self, request):
        """Returns lines that describe the request, and the faults and etcd key changes around that time."""
        reached = [visit.task for visit in request.visits]
        tasks = reached + [name for name, life in self._ledger.lives.items() if life.backend in (None, request.backend)]
        return [f"  {request.method} for {request.backend} through {request.proxy}, sent {self._clock(request.sent)}, "
                f"status {request.status} at {self._clock(request.ended)} after {request.retries} retries; reached "
                f"{', '.join(map(self._task, reached)) or 'no worker'}" +
                (f"; its cookie was for {request.bound_to}" if request.bound_to else ""),
                *self._rules(request),
                *self._faults(request.sent, request.ended, tasks, request.proxy),
                *(f"    {self._clock(key.at)}: {key.task}'s key is {'deleted' if key.is_deleted else 'put'}"
                  for key in self._ledger.keys
                  if key.task in tasks and request.sent - CONTEXT < key.at < request.ended + 5),
                *self._logged_before(request)]
