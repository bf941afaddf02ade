"""Defines the features of shoal that the pair tests combine with each other and with events such as crashes.

Turning a feature on changes both the real cluster and the model that predicts where requests go."""
from rig import POOL, Log, check, wait_until
from rig.pairs.cluster import FILE
from rig.pairs.model import DRAIN, ERRING, MAINT, SUBJECTS, UNHEALTHY, Model


class Feature:
    attaches = False
    requires_tokens = False
    backend_lines: tuple = ()
    sets: str | None = None  # Names what the feature changes. Two features with the same value cannot be combined.
    not_in: dict = {}  # Maps each sidecar mode that does not support the feature to the documented reason.
    # If the feature only acts on failing tasks, this is (task names, the state to put them in) to trigger it.
    acts_on: tuple = ()

    def turn_on(self, cluster):
        pass

    def turn_off_in_settings(self, cluster):
        pass


class Rule(Feature):
    sets = "the rule"

    def __init__(self, share):
        self._share = share

    def turn_on(self, cluster):
        cluster.sidecar.command("share", POOL, "version=v2", f"{self._share:.0%}", "--timeout", "30s", timeout=40)
        cluster.model.share = self._share

    def turn_off_in_settings(self, cluster):
        cluster.change_settings(accept_shares=False)
        cluster.model.share = None


class Setting(Feature):
    def __init__(self, setting, field, acts_on=(), not_in=None, off=None):
        """`setting` is a (key, value) in shoal's [haproxy] table. `field` is the model's matching (attribute,
        value). `off` is the value that turns the feature off, if that is not the default."""
        self._off = off
        self._setting, self._field, self.acts_on, self.not_in = setting, field, acts_on, not_in or {}

    def turn_on(self, cluster):
        cluster.change_settings(**dict([self._setting]))
        setattr(cluster.model, *self._field)

    def turn_off_in_settings(self, cluster):
        cluster.change_settings(**{self._setting[0]: self._off})
        setattr(cluster.model, self._field[0], getattr(Model, self._field[0]))


class AdminState(Feature):
    sets = "a's state"

    def __init__(self, state, not_in=None):
        self._state, self.not_in = state, not_in or {}

    def turn_on(self, cluster):
        cluster.sidecar.command(self._state, cluster.tasks["a"].node)
        cluster.model.closed["a"] = self._state


class MarkByHand(AdminState):
    def turn_on(self, cluster):
        def is_marked():
            """Sets the server's state on HAProxy's socket, and returns true if the state will survive a reload. If the
            sidecar generates haproxy.cfg, that is so only once the sidecar has copied the state into the file."""
            answer = cluster.haproxy.tell(f"set server {POOL}/{server} state {self._state}")
            check(not answer, f"HAProxy answers: {answer}")
            return cluster.mode != FILE or Log(cluster.haproxy.config).find(f"server {server} .* disabled")
        server = cluster.rows_of("a")[0].name
        wait_until(is_marked, 30, "the mark in the file", every=0.2)
        cluster.model.closed["a"] = self._state


class Cookies(Feature):
    backend_lines = ("cookie SRV insert indirect nocache dynamic", "dynamic-cookie-key pairs")


class Attach(Feature):
    attaches = True


class Tokens(Feature):
    requires_tokens = True


# A test turns its features on in this order.
FEATURES = {
    "hand_drain": MarkByHand(
        DRAIN, not_in={FILE: "reference/sidecar.md: a new process forgets manual drains"}),
    "hand_maint": MarkByHand(MAINT),
    "drain": AdminState(DRAIN),
    "maint": AdminState(MAINT),
    "share": Rule(0.75),
    "standby": Rule(1),
    "zones": Setting(("prefer", "zone"), ("prefers_zone", True)),
    "eject": Setting(("eject", True), ("ejects", True), acts_on=("b", ERRING), off=False,
                     not_in={FILE: "reference/rotation.md: ejection needs mode runtime"}),
    "floor": Setting(("removal_floor", "75%"), ("floor", 0.75), acts_on=(SUBJECTS, UNHEALTHY)),
    "cookies": Cookies(),
    "attach": Attach(),
    "tokens": Tokens(),
}
