"""Tests the judge of the chaos test.

A ledger records the faults and requests of one chaos run. The judge reads a ledger and reports breaches, which are
violations of shoal's guarantees. These tests give it recorded ledgers with planted breaches, and small synthetic
ledgers. They start no programs, so they are deterministic."""
import glob
import os

from rig import ROOT, check, test
from rig.chaos.judge import CUT, FAILED, LOST_KEY, NOT_EJECTED, REOPENED, SILENT_HOST, UNCHOSEN, WRONG_SERVICE, Verdict
from rig.chaos.ledger import BACKUP, Fault, KeyChange, Ledger, Life, Request, Rule, Visit
from rig.chaos.limits import Limit, is_stated
from rig.chaos.plants import PLANTS, measure, measure_lost_rules, share

CAUGHT = 0.8  # The judge must catch this fraction of the planted breaches.
LEDGERS = os.path.join(ROOT, "test/vectors/chaos")
BREACHES = {
    # The shoal that recorded this ledger had a bug. While etcd was down, it put a previously unresponsive address back
    # into rotation, even if the backend had enough servers.
    "etcd-1.json.xz": [WRONG_SERVICE],
    # The shoal that recorded this ledger had a bug. When it needed a fallback version, it used a rolled-back version as
    # readily as a version that was waiting to be released.
    "versions-etcd-4.json.xz": [UNCHOSEN],
}
# This fraction replaces CAUGHT for some breaches in runs with several versions. Each version has only two or three
# tasks, so a backend is often at the minimum number of servers that shoal keeps in rotation (the floor). shoal may then
# keep a failing server or use a version with 0% of the traffic, so the judge must accept some planted breaches.
CAUGHT_NEAR_THE_FLOOR = 0.65


def recorded_ledgers(source):
    ledgers = []
    for name in sorted(glob.glob(f"{source}-*", root_dir=LEDGERS)):
        ledgers.append(Ledger.load(os.path.join(LEDGERS, name)))
        # Check the unmodified ledger too, because a judge that rejected everything would catch every planted breach.
        verdict = Verdict(ledgers[-1])
        check(list(verdict.breaches) == BREACHES.get(name, []), f"{name}: {verdict.report() or 'no breach'}")
    check(ledgers, "no recorded ledger")
    return ledgers


def check_catches_plants(scene, source):
    scores = list(measure(recorded_ledgers(source), seed=1))
    for score in scores:
        scene.say(score)
    weak = [score.name for score in scores if len(score.all) < PLANTS or share(score.all) < CAUGHT]
    check(not weak, f"too few were planted or caught: {weak}")


@test(seconds=300, home="extra")
def test_chaos_judge_catches_planted_breaches_with_gossip(scene):
    check_catches_plants(scene, "gossip")


@test(seconds=300, home="extra")
def test_chaos_judge_catches_planted_breaches_with_etcd(scene):
    check_catches_plants(scene, "etcd")


@test(seconds=300, home="extra")
def test_chaos_judge_catches_planted_breaches_under_rules_for_shares(scene):
    ledgers = recorded_ledgers("versions")
    scores = [*measure(ledgers, seed=1), measure_lost_rules(ledgers)]
    check(sum(UNCHOSEN in score.name for score in scores) == 4, "not every kind of task without a share was planted")
    for score in scores:
        scene.say(score)
        is_near_the_floor = any(words in score.name for words in (SILENT_HOST, "(standby)", "lost its rule"))
        check(len(score.all) >= 50 and share(score.all) >= (CAUGHT_NEAR_THE_FLOOR if is_near_the_floor else CAUGHT),
              f"too few were planted or caught: {score.name}")


@test(seconds=60, home="main")
def test_chaos_judge_excuses_only_limits_that_the_manual_states(_):
    missing = [f"{limit.name} {limit.value}" for limit in Limit if not is_stated(*limit.value)]
    check(not missing, f"quote the new words in chaos/limits.py, or remove the exemption: {missing}")
    check(not is_stated(Limit.OLD_PROCESS.value[0], Limit.NOT_ABORTED.value[1]), "words of another section count")


def check_cases(cases):
    wrong = [f"case {number}: {found} instead of {expected}"
             for number, (expected, found) in enumerate(cases, 1) if found != expected]
    check(not wrong, "\n".join(wrong))


def verdict(*faults, etcd_gap=None, keys=(), received_by=("web",), cut_by=(), peers=2, served=(), has_rule=False,
            retried_at=None, by_other_proxy=(), standby=(), **fields):
    """Builds a ledger with `faults` and a request at second 100, and returns the guarantees that this request violates.

    The task `old` ends at second 90. The task `api`, in another backend, takes its address 1 s later, or `etcd_gap`
    seconds later in a run with etcd.

    `served` lists other requests through the same proxy, as (task, time sent) or (task, time sent, time received).
    `by_other_proxy` lists requests through a second proxy in the same form."""
    ledger, taken = Ledger(uses_etcd=bool(etcd_gap)), 90 + (etcd_gap or 1)
    ledger.rules = [Rule(backend, {"v1": 100}, 0, 0) for backend in ("web", "api") if has_rule]
    ledger.lives = {"old": Life("web", "a", 0, 0, 90), "api": Life("api", "a", taken, taken),
                    "web": Life("web", "b", 0, 0), **{f"peer{i}": Life("web", str(i), 0, 0) for i in range(peers)}}
    for task, life in ledger.lives.items():
        life.version = "v2" if task in standby else "v1"
    ledger.faults = [Fault(*fault) for fault in faults]
    ledger.keys = [KeyChange(*change) for change in keys]
    usual = {"proxy": "p", "backend": "web", "method": "GET", "seconds": 0, "sent": 100, "ended": 100.1, "status": 200,
             "task": "web", "retries": 0, "last_address": None, "in_old_process": False}
    request = Request(**{**usual, **fields})
    request.visits = [Visit(task, request.ended - 0.05) for task in received_by]
    request.cuts = [Visit(task, request.ended) for task in cut_by]
    ledger.requests = [request] + [
        Request(**{**usual, "proxy": proxy, "sent": at[0], "ended": at[-1], "task": task}, visits=[Visit(task, at[-1])])
        for proxy, others in (("p", [("web", 50), ("peer0", 50), *served]), ("q", by_other_proxy))
        for task, *at in others if task in ledger.lives]
    if retried_at:
        ledger.requests.append(Request(**{**usual, "sent": retried_at, "ended": retried_at, "retries": 1},
                                       visits=[Visit("web", retried_at)]))
    ledger.requests.sort(key=lambda each: each.sent)
    return [law for law, cases in Verdict(ledger).breaches.items() if request in cases]


@test(seconds=60, home="main")
def test_chaos_judge_finds_each_breach_and_excuses_only_what_a_fault_explains(_):
    lost = {"method": "POST", "status": 502, "task": None}
    renewal, restart = ("renew", "web", None, 95, 101), ("sidecar away", None, "p", 94, 95)
    gone, stop = ("vanish", "old", None, 90, 90), ("stop", "web", None, 94, 104)
    long_renewal = ("renew", "web", None, 79, 101)
    early_restart, reload = ("sidecar away", None, "p", 91, 92), ("reload", None, "p", 100, 100.5)
    withdrawn, withdrawn_later = ({"etcd_gap": 4, "keys": [("web", True, at)]} for at in (95, 97))
    much_later = {"etcd_gap": 1, "received_by": ["api"], "sent": 110, "ended": 110.1}
    two_killed = [("kill", name, None, 100, 100) for name in ("old", "web")]
    errors, known = ("500", "web", None, 92, 105), {"status": 500, "served": [("web", 93)] * 10}
    in_turn = [(("web", "peer0", "peer1")[i % 3], 90 + i / 10) for i in range(130)]
    passed_over, away = [("peer0", 99.9)] * 16, ("sidecar away", None, "p", 94, 105)
    closed, marked = ("closed", "web", None, 95, 105), ("marked", "web", "p", 95, 105)
    dropped = {"ended": 101.1, "retries": 1, "received_by": ["peer0"], "served": [("web", 99)]}
    cut_off, frozen = ("gossip cut", None, "p", 92, 105), ("frozen worker", "web", None, 98.5, 105)
    reused = {"etcd_gap": 4, "received_by": ["api"]}
    ejected, peers_serve = [("web", 97)] * 6 + passed_over, [(task, at) for task, at in in_turn if task != "web"]
    long_away, late_restart = ("sidecar away", None, "p", 80, 102), ("sidecar away", None, "p", 96, 98)
    stopped, late = ("stop", "old", None, 82, 90), {"sent": 79, "received_by": ["api"]}
    retried, thawed = {"ended": 102, "retries": 1, "received_by": ["peer0"]}, ("frozen task", "web", None, 97, 101.5)
    silent, timed_out = ("silent", "web", None, 99.9, 110), {"status": 503, "task": None, "received_by": []}
    both_away = [("sidecar away", None, proxy, 96, 99) for proxy in "pq"]
    killed = ("kill", "web", None, 100.09, 100.09)
    absence, asleep = ("sidecar away", None, "p", 89, 95), ("frozen task", "api", None, 93, 101)
    long_cut, misrouted = ("gossip cut", None, "p", 89, 105), {"served": in_turn, "received_by": ["api"]}
    held = {"ended": 102.5, "served": [("peer0", 99.9, 102.4)] * 16}
    stopping = {"keys": [("api", False, 94), ("api", True, 94.2)], **reused}
    cases = [
        ([], verdict()),
        ([], verdict(("sidecar away", None, "p", 94.3, 94.5), **stopping)),
        ([WRONG_SERVICE], verdict(**stopping)),
        ([WRONG_SERVICE], verdict(received_by=["api"])),
        ([], verdict(("sidecar away", None, "p", 89, 99), received_by=["api"])),
        ([WRONG_SERVICE], verdict(("sidecar away", None, "p", 89, 93), received_by=["api"])),
        ([WRONG_SERVICE], verdict(("sidecar away", None, "p", 97, 105), received_by=["api"])),
        ([WRONG_SERVICE], verdict(("sidecar away", None, "other proxy", 89, 99), received_by=["api"])),
        ([WRONG_SERVICE], verdict(etcd_gap=4, received_by=["api"])),
        ([], verdict(etcd_gap=1, received_by=["api"])),
        ([], verdict(("sidecar away", None, "p", 89, 93), etcd_gap=4, received_by=["api"])),
        ([], verdict(("leader killed", None, None, 92, 95), peers=0, **reused)),
        ([WRONG_SERVICE], verdict(("leader killed", None, None, 92, 95), **reused)),
        ([WRONG_SERVICE], verdict(("leader killed", None, None, 92, 93.5), peers=0, **reused)),
        ([WRONG_SERVICE], verdict(("leader moved", None, None, 92, 93), peers=0, **reused)),
        ([WRONG_SERVICE], verdict(keys=[("old", True, 100)], **much_later)),
        ([], verdict(keys=[("old", True, 108)], **much_later)),
        ([CUT], verdict(cut_by=["web"], **lost)),
        ([CUT], verdict(("sidecar away", None, "p", 89, 105), cut_by=["web"])),
        ([], verdict(("sidecar away", None, "p", 80, 105), received_by=["api"], cut_by=["api"])),
        ([CUT], verdict(("sidecar away", None, "p", 89, 105), received_by=["api"], cut_by=["api"])),
        ([], verdict(("silent", "web", None, 100.05, 105), cut_by=["web"], **lost)),
        ([CUT], verdict(long_renewal, ("sidecar away", None, "p", 75, 105), cut_by=["web"], **lost)),
        ([], verdict(long_renewal, ("sidecar away", None, "p", 75, 105), ("gossip cut", None, "q", 75, 99),
                     cut_by=["web"], **lost)),
        ([NOT_EJECTED], verdict(errors, **known)),
        ([], verdict(("500", "web", None, 99, 105), **known)),
        ([], verdict(errors, ("gossip cut", None, "p", 90, 98), **known)),
        ([NOT_EJECTED], verdict(errors, ("gossip cut", None, "p", 90, 102), status=500, served=in_turn)),
        ([SILENT_HOST], verdict(("silent", "old", None, 100, 130), ended=110, retries=1)),
        ([], verdict(("silent", "old", None, 100, 130), ended=104, retries=1)),
        ([SILENT_HOST], verdict(("silent", "old", None, 94, 130), ended=101.1, retries=1)),
        ([SILENT_HOST], verdict(gone, early_restart, etcd_gap=4, ended=101.1, retries=1)),
        ([SILENT_HOST], verdict(gone, early_restart, stop, **dropped)),
        ([], verdict(gone, restart, stop, **dropped, **withdrawn)),
        ([SILENT_HOST], verdict(gone, early_restart, stop, **dropped, **withdrawn_later)),
        ([FAILED], verdict(*two_killed, status=503, task=None)),
        ([FAILED], verdict(two_killed[0], reload, status=503, task=None, retries=3)),
        ([], verdict(*two_killed, reload, status=503, task=None, retries=3)),
        ([FAILED], verdict(**lost)),
        ([], verdict(renewal, restart, received_by=[], **withdrawn, **lost)),
        ([], verdict(renewal, restart, cut_by=["web"], **withdrawn, **lost)),
        ([CUT], verdict(renewal, restart, cut_by=["web"], sent=97, **withdrawn, **lost)),
        ([CUT], verdict(renewal, early_restart, cut_by=["web"], **withdrawn_later, **lost)),
        ([FAILED], verdict(renewal, etcd_gap=4, received_by=[], **lost)),
        ([FAILED], verdict(renewal, restart, received_by=[], **lost)),
        ([FAILED], verdict(("kill", "old", None, 100, 100), **lost)),
        ([], verdict(("kill", "web", None, 100, 100), **lost)),
        ([FAILED], verdict(("kill", "web", None, 100, 100), status=502, task=None)),
        ([], verdict(errors, peers=1, **known)),
        ([NOT_EJECTED], verdict(errors, gone, ("vanish", "old", None, 10, 10), **known)),
        ([], verdict(errors, status=500, served=[("web", 93)] * 6)),
        ([NOT_EJECTED], verdict(errors, status=500, served=[("web", 93)] * 6 + passed_over)),
        ([], verdict(("500", "web", None, 88, 105), status=500, served=[("web", 89)] * 10 + passed_over)),
        ([REOPENED], verdict(closed)),
        ([], verdict(closed, ("stall", None, None, 95, 98))),
        ([], verdict(closed, away)),
        ([REOPENED], verdict(closed, away, served=passed_over)),
        ([REOPENED], verdict(marked, away)),
        ([REOPENED], verdict(marked, reload)),
        ([], verdict(marked, away, reload)),
        ([], verdict(stopped, ("reload", None, "p", 80, 81), in_old_process=True, **late)),
        ([WRONG_SERVICE], verdict(stopped, ("reload", None, "p", 80, 81), **late)),
        ([WRONG_SERVICE], verdict(stopped, ("reload", None, "p", 88, 89), in_old_process=True, **late)),
        ([], verdict(absence, asleep, received_by=["api"])),
        ([WRONG_SERVICE], verdict(absence, received_by=["api"])),
        ([WRONG_SERVICE], verdict(long_cut, retried_at=90, **misrouted)),
        ([WRONG_SERVICE], verdict(long_cut, **misrouted)),
        ([WRONG_SERVICE], verdict(long_cut, retried_at=90, sent=97, ended=97.1, **misrouted)),
        ([WRONG_SERVICE], verdict(cut_off, served=in_turn, **reused)),
        ([], verdict(cut_off, served=passed_over, **reused)),
        ([], verdict(late_restart, served=in_turn, **reused)),
        ([WRONG_SERVICE], verdict(restart, served=in_turn, **reused)),
        ([WRONG_SERVICE], verdict(late_restart, served=[("api", 98.5), *passed_over], **reused)),
        ([WRONG_SERVICE], verdict(late_restart, served=in_turn, keys=[("old", True, 96)], **reused)),
        ([NOT_EJECTED], verdict(errors, restart, status=500, served=[("web", 96), *peers_serve])),
        ([], verdict(errors, restart, ("silent", "web", None, 60, 70), status=500, served=[("web", 96), *peers_serve])),
        ([], verdict(errors, late_restart, status=500, served=ejected + peers_serve)),
        ([NOT_EJECTED], verdict(errors, long_away, status=500, served=peers_serve)),
        ([], verdict(errors, long_away, status=500, served=in_turn)),
        ([NOT_EJECTED], verdict(frozen, served=[("web", 99), *passed_over[:8]])),
        ([], verdict(frozen, served=[("web", 99), *passed_over[:7]])),
        ([], verdict(frozen, served=[("web", 99)] + [("peer0", 99.5, 99.9)] * 8)),
        ([], verdict(frozen, served=passed_over)),
        ([SILENT_HOST], verdict(("silent", "web", None, 90, 101), long_away, **held)),
        ([], verdict(("silent", "web", None, 90, 101), long_away, ("reload", None, "p", 98, 99), **held)),
        ([], verdict(late_restart, ("vanish", "api", None, 99, 99), etcd_gap=4, **retried)),
        ([SILENT_HOST], verdict(restart, ("vanish", "api", None, 99, 99), etcd_gap=4, **retried)),
        ([SILENT_HOST], verdict(thawed, **retried)),
        ([], verdict(thawed, ("kill", "web", None, 101.6, 101.6), **retried)),
        ([SILENT_HOST], verdict(thawed, served=[("web", 98, 101.5)] * 50, **retried)),
        ([], verdict(thawed, served=[("web", 98, 101.5)] * 20, by_other_proxy=[("web", 98, 101.5)] * 50, **retried)),
        ([FAILED], verdict(killed, has_rule=True, status=0, task=None)),
        ([], verdict(killed, has_rule=True, standby=["peer0"], status=0, task=None)),
        ([], verdict(silent, has_rule=True, ended=101, **timed_out)),
        ([FAILED], verdict(silent, ended=101, **timed_out)),
        ([FAILED], verdict(silent, has_rule=True, ended=101, served=peers_serve, **timed_out)),
        ([], verdict(renewal, *both_away, received_by=[], **lost)),
        ([CUT], verdict(renewal, *both_away, cut_by=["web"], sent=97, **lost)),
    ]
    check_cases(cases)


def ruled_verdict(task, *faults, later_rule=None, moves_clients=False, served=(), **fields):
    """Returns the guarantees that a request to `task` at second 100 violates, under a rule that sends all traffic to
    the tasks a, b and c. A fault is (kind, task, start, end). `served` lists other requests as (task, time)."""
    first_rule = Rule("web", {"v1": 100}, 0, 0, rolled_back=["v2"], moves_clients=moves_clients)
    ledger = Ledger(rules=[first_rule, *filter(None, [later_rule])])
    versions = {"a": "v1", "b": "v1", "c": "v1", "bad": "v2", "staged": "v3", "backup": BACKUP}
    ledger.lives = {name: Life("web", name, 0, 0, version=version) for name, version in versions.items()}
    ledger.faults = [Fault(kind, name, None, start, end) for kind, name, start, end in faults]
    requests = [Request("p", "web", "GET", 0, at, at, 200, name, 0, name, False, [Visit(name, at)])
                for name, at in [(task, 100), *served]]
    vars(requests[0]).update(fields)
    ledger.requests = sorted(requests, key=lambda each: each.sent)
    return [law for law, cases in Verdict(ledger).breaches.items() if requests[0] in cases]


@test(seconds=60, home="main")
def test_chaos_judge_lets_a_version_without_a_share_serve_only_while_it_is_needed(_):
    def closed(*tasks, until=110):
        return [("closed", task, 80, until) for task in tasks]

    def in_turn(*tasks, since=70):
        return [(tasks[i % len(tasks)], i / 20 + 0.01) for i in range(20 * since, 20 * 103)]
    away, errors = ("sidecar away", None, 90, 110), ("500", "a", 92, 110)
    switch, canary = Rule("web", {"v2": 100}, 95, 96), Rule("web", {"v1": 95, "v2": 5}, 50, 50)
    cases = [
        ([], ruled_verdict("a")),
        *(([UNCHOSEN], ruled_verdict(task)) for task in ("staged", "bad", "backup")),
        ([UNCHOSEN], ruled_verdict("staged", served=in_turn("staged"))),
        ([UNCHOSEN], ruled_verdict("staged", *closed("a", "bad", "backup"))),
        ([], ruled_verdict("staged", *closed("a", "b"))),
        ([UNCHOSEN], ruled_verdict("staged", *closed("a", "b", until=95))),
        ([], ruled_verdict("staged", *closed("a", "b", until=95), away)),
        ([UNCHOSEN], ruled_verdict("staged", *closed("a", "b", until=95), away, served=in_turn("c"))),
        ([], ruled_verdict("staged", *closed("a", "b", until=95), ("stall", None, 95, 98))),
        ([UNCHOSEN], ruled_verdict("staged", away)),
        ([UNCHOSEN], ruled_verdict("staged", ("reload", None, 99, 100))),
        ([UNCHOSEN], ruled_verdict("staged", ("gossip cut", None, 90, 110), served=[(task, 89.5) for task in "abc"])),
        ([], ruled_verdict("staged", ("gossip cut", None, 90, 99))),
        ([UNCHOSEN], ruled_verdict("staged", ("sidecar away", None, 97, 99), served=in_turn(*"abc"))),
        ([], ruled_verdict("staged", *closed("a"), ("500", "b", 82, 85), ("500", "c", 82, 85))),
        ([UNCHOSEN], ruled_verdict("bad", *closed("a", "b", "staged", "backup"))),
        ([UNCHOSEN], ruled_verdict("bad", *closed(*"abc", "backup"))),
        ([UNCHOSEN], ruled_verdict("bad", *closed(*"abc", "staged"))),
        ([], ruled_verdict("bad", *closed(*"abc", "staged", "backup"))),
        ([UNCHOSEN], ruled_verdict("backup", *closed("a", "b"))),
        ([], ruled_verdict("backup", *closed(*"abc", "staged", "bad"))),
        ([], ruled_verdict("bad", bound_to="bad")),
        ([UNCHOSEN], ruled_verdict("bad", bound_to="a")),
        ([UNCHOSEN], ruled_verdict("bad", bound_to="bad", moves_clients=True)),
        ([UNCHOSEN], ruled_verdict("bad", *closed("bad"), bound_to="bad", moves_clients=True)),
        ([], ruled_verdict("bad", later_rule=switch)),
        ([UNCHOSEN], ruled_verdict("a", later_rule=switch)),
        ([], ruled_verdict("a", away, later_rule=switch)),
        ([], ruled_verdict("a", errors, status=500, served=[("a", 93)])),
        ([NOT_EJECTED], ruled_verdict("a", errors, status=500, served=[("a", 93), *in_turn("b", "c", since=98)])),
        ([NOT_EJECTED], ruled_verdict("a", errors, *closed("b"), status=500, served=in_turn("a", "c"))),
        ([], ruled_verdict("a", errors, *closed("b", "staged"), status=500, served=in_turn("a", "c"))),
        ([], ruled_verdict("bad", ("500", "bad", 92, 110), status=500, later_rule=canary,
                           served=[("bad", 93), *in_turn(*"abc", since=99)])),
    ]
    check_cases(cases)


@test(seconds=60, home="main")
def test_chaos_judge_finds_a_lost_key_unless_the_task_itself_had_a_fault(_):
    def is_found(*faults, end=200):
        """Returns true if the judge reports the deletion of the etcd key of `web` at second 100 as a breach."""
        ledger = Ledger()
        ledger.lives = {"web": Life("web", "a", 0, 0, end), "other": Life("web", "b", 0, 0)}
        ledger.keys = [KeyChange("web", False, 1), KeyChange("web", True, 100), KeyChange("web", False, 101)]
        ledger.faults = [Fault(kind, task, None, *times) for kind, task, *times in faults]
        return LOST_KEY in Verdict(ledger).breaches

    check(is_found() and not is_found(end=90), "without a fault")
    for fault in (("leader frozen", None, 96, 100), ("leader frozen", None, 88, 98), ("user added", None, 92, 92),
                  ("stop", "other", 99, 105), ("renew", "web", 90, 95), ("frozen task", "web", 92, 94),
                  ("silent", "web", 78, 90), ("partition", "web", 85, 105), ("stall", None, 95, 96)):
        check(is_found(fault), f"excused by {fault}")
    for fault in (("stop", "web", 99, 105), ("renew", "web", 99, 105), ("frozen task", "web", 92, 99),
                  ("silent", "web", 91, 105), ("stall", None, 92, 99), ("leader frozen", None, 92, 100)):
        check(not is_found(fault), f"not excused by {fault}")
