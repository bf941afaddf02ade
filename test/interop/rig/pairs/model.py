"""What a pair test has done to its backend, and where the manual says that requests then go. It knows no mode."""
import dataclasses
import math

TASKS = "abcd"
SUBJECTS = "ab"  # The tasks that features are about and events hit: version v2, in the sidecar's zone.
HEALTHY, ERRING, UNHEALTHY, DEAD = "healthy", "erring", "unhealthy", "dead"
UNKNOWN = "unknown"  # It answers, and the manual allows it both in rotation and out.
DRAIN, MAINT = "drain", "maint"


@dataclasses.dataclass
class Model:
    states: dict = dataclasses.field(default_factory=lambda: dict.fromkeys(TASKS, HEALTHY))
    closed: dict = dataclasses.field(default_factory=dict)  # Task -> DRAIN or MAINT.
    share: float | None = None  # Of the subjects.
    prefers_zone: bool = False
    ejects: bool = False
    floor: float = 0.5

    def having(self, *states):
        return {name for name in TASKS if self.states[name] in states}

    @property
    def failing(self):
        """As far as shoal may know: ejection is opt-in."""
        return self.having(UNHEALTHY, ERRING) if self.ejects else self.having(UNHEALTHY)

    @property
    def usable(self):
        return self.having(HEALTHY, ERRING) - self.failing - set(self.closed)

    @property
    def active(self):
        return set(SUBJECTS if self.share == 1 else TASKS) - set(self.closed)

    @property
    def shortfall(self):
        """How many usable servers the removal floor lacks."""
        return max(0, math.ceil(self.floor * len(self.active)) - len(self.usable & self.active))

    @property
    def held(self):
        """How many failing servers the floor keeps in rotation, after standby servers have stepped in."""
        return max(0, min(self.shortfall - len(self.usable - self.active), len(self.failing & self.active)))

    @property
    def standby(self):
        return set() if self.shortfall else self.usable - self.active

    def may_serve(self, name, is_bound):
        """`is_bound`: the client has that server's cookie."""
        if name not in self.states or self.states[name] == DEAD or self.closed.get(name) == MAINT:
            return False
        if name in self.failing and not self.held:
            return False
        return is_bound or name not in {*self.closed, *self.standby}

    def keeps_clients(self, name):
        return name in self.having(HEALTHY, ERRING) - self.failing and self.closed.get(name) != MAINT

    def fractions(self):
        """Usable task -> its part of the balanced requests; empty where the manual leaves that open."""
        subjects, others = self.usable & set(SUBJECTS), self.usable - set(SUBJECTS)
        if self.held or self.having(UNKNOWN) or self.share == 1 and subjects and self.shortfall:
            return {}
        part = len(subjects) / len(self.usable)
        if subjects and self.share is not None:
            part = self.share
        elif self.prefers_zone:
            part = min(1.4 * 2 * part, 0.5 if len(subjects) == 1 else 1)
        return {name: part / len(subjects) if name in subjects else (1 - part) / len(others) for name in self.usable}
