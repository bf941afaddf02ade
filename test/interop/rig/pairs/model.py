"""Models a backend with four tasks, and predicts from the manual's rules which tasks get requests.

The prediction is the same whether the sidecar uses HAProxy's runtime socket or rewrites haproxy.cfg."""
import dataclasses
import math

TASKS = "abcd"
SUBJECTS = "ab"  # The tests mainly act on the tasks a and b, which run version v2 in the sidecar's zone.
HEALTHY, ERRING, UNHEALTHY, DEAD = "healthy", "erring", "unhealthy", "dead"
UNKNOWN = "unknown"  # In this state the worker responds, but its server may be either in rotation or out.
DRAIN, MAINT = "drain", "maint"


@dataclasses.dataclass
class Model:
    states: dict = dataclasses.field(default_factory=lambda: dict.fromkeys(TASKS, HEALTHY))
    closed: dict = dataclasses.field(default_factory=dict)  # Maps tasks that an operator took out to DRAIN or MAINT.
    share: float | None = None  # The fraction of the requests that is assigned to SUBJECTS, or None if no split is set.
    prefers_zone: bool = False
    ejects: bool = False
    floor: float = 0.5

    def having(self, *states):
        return {name for name in TASKS if self.states[name] in states}

    @property
    def failing(self):
        """Returns the tasks that shoal treats as failing. Error responses count only if `ejects` is set."""
        return self.having(UNHEALTHY, ERRING) if self.ejects else self.having(UNHEALTHY)

    @property
    def usable(self):
        return self.having(HEALTHY, ERRING) - self.failing - set(self.closed)

    @property
    def active(self):
        return set(SUBJECTS if self.share == 1 else TASKS) - set(self.closed)

    @property
    def shortfall(self):
        """Returns how many usable servers are missing to reach `floor`, the fraction that shoal keeps in rotation."""
        return max(0, math.ceil(self.floor * len(self.active)) - len(self.usable & self.active))

    @property
    def held(self):
        """Returns how many failing servers shoal keeps in rotation to reach `floor`. shoal first uses the standby
        servers, whose version normally gets no requests."""
        return max(0, min(self.shortfall - len(self.usable - self.active), len(self.failing & self.active)))

    @property
    def standby(self):
        return set() if self.shortfall else self.usable - self.active

    def may_serve(self, name, is_bound):
        """Returns true if the task may get a request. `is_bound` means that the request has the task's sticky
        cookie."""
        if name not in self.states or self.states[name] == DEAD or self.closed.get(name) == MAINT:
            return False
        if name in self.failing and not self.held:
            return False
        return is_bound or name not in {*self.closed, *self.standby}

    def keeps_clients(self, name):
        return name in self.having(HEALTHY, ERRING) - self.failing and self.closed.get(name) != MAINT

    def fractions(self):
        """Returns each usable task's fraction of the load-balanced requests, or {} if the manual does not specify
        it."""
        subjects, others = self.usable & set(SUBJECTS), self.usable - set(SUBJECTS)
        if self.held or self.having(UNKNOWN) or self.share == 1 and subjects and self.shortfall:
            return {}
        part = len(subjects) / len(self.usable)
        if subjects and self.share is not None:
            part = self.share
        elif self.prefers_zone:
            part = min(1.4 * 2 * part, 0.5 if len(subjects) == 1 else 1)
        return {name: part / len(subjects) if name in subjects else (1 - part) / len(others) for name in self.usable}
