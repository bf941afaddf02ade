"""Tests combinations of shoal's features with events such as a crash or a reload, in each mode of managing HAProxy that
supports those features.

Every feature is tested with every event, and every compatible pair of features with at least one event. CI runs a
sample, and test/long runs the rest. A case is written `FEATURE... EVENT`, using the names in rig/pairs/features.py and
events.py."""
import itertools

from rig import SHOAL, check, test
from rig.pairs import judge
from rig.pairs.cluster import FILE, MODES, RUNTIME, SLOTS, Cluster
from rig.pairs.events import EVENTS
from rig.pairs.features import FEATURES
from rig.pairs.ledger import Request
from rig.pairs.model import DRAIN, MAINT, UNHEALTHY, Model

# shoal has once failed these cases.
REGRESSIONS = ["standby unhealthy", "zones eject errors", "hand_drain cookies address_reuse"]
# In these cases, both features influence what happens to the server that the event affects.
CONFLICTS = ["share eject errors", "standby eject errors", "eject floor errors", "eject cookies errors",
             "standby floor unhealthy", "hand_drain cookies unhealthy", "drain cookies address_reuse",
             "standby cookies reload"]
# CI runs these cases. They include each feature and each event at least once.
SAMPLE = {
    RUNTIME: [*REGRESSIONS, "attach kill", "eject reload", "tokens address_reuse"],
    SLOTS: ["hand_maint sidecar_restart", "share kill", "drain new_settings"],
    FILE: ["floor unhealthy", "maint address_reuse", "standby sidecar_restart", "cookies reload"],
}


def triples():
    """Yields a case for each compatible pair of features, with the event that has been used least for them so far."""
    met = []
    for names in itertools.combinations(FEATURES, 2):
        first, second = (FEATURES[name].sets for name in names)
        if not first or first != second:
            event = min(EVENTS, key=lambda event: (sum(met.count((name, event)) for name in names),
                                                   sum(other == event for _, other in met)))
            met += [(name, event) for name in names]
            yield " ".join([*names, event])


def keeps_the_laws(case, mode):
    *features, event = case.split()
    return lambda scene: Cluster(scene, mode, [FEATURES[name] for name in features], SHOAL).run(EVENTS[event])


def add(pattern, case, function, **marks):
    *features, event = case.split()
    function.__name__ = "test_pairs_" + pattern.format(f"{'_and_'.join(features)}_with_{event}")
    globals()[function.__name__] = test(seconds=180, **marks)(function)


def add_cases():
    pairs = map(" ".join, itertools.product(FEATURES, EVENTS))
    for case, mode in itertools.product([*pairs, *triples(), *CONFLICTS, *REGRESSIONS], MODES):
        if not any(mode in FEATURES[name].not_in for name in case.split()[:-1]):
            add(f"{{}}_by_{mode}", case, keeps_the_laws(case, mode),
                home=None if case in SAMPLE[mode] else "long-pairs")


add_cases()


@test()
def test_pairs_judge_finds_a_single_planted_breach_of_each_law(scene):
    def to(name, bound_to=None):
        return Request(1, bound_to, 200, name, [name])
    sick = Model().states | {"a": UNHEALTHY}
    for law, model, serving, planted in (
            (judge.TAKEN, Model(), "abcd", to("stranger")),
            (judge.CLOSED, Model(closed={"a": DRAIN}), "bcd", to("a")),
            (judge.CLOSED, Model(closed={"a": MAINT}), "bcd", to("a", bound_to="a")),
            (judge.FAILING, Model(sick), "bcd", to("a")),
            (judge.EMPTY, Model(), "abcd", Request(1, status=503)),
            (judge.MODES, Model(share=1), "ab", to("c"))):
        clean = [to(name) for name in serving * 20]
        check(not any(judge.misfits(clean, model)), f"{serving} should fit {model}")
        check(any(judge.misfits([to(name) for name in serving[1:] * 20], model)), f"{serving[0]} is not missed")
        breaches, _ = judge.Step(model, model, []).judge([planted, *clean])
        check(len(breaches) == 1 and law in breaches[0], f"expected a breach of {law}; found {breaches}")
