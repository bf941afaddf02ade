"""Real programs on hosts of their own, under load, with three faults at a time. chaos/ledger.py has the rules."""
import os
import random

from rig import PROGRAMS, PYTHON, SEED, SHOAL, Failure, check, need_namespaces, test, wait_until
from rig.chaos.cluster import BACKENDS, OWN_ADDRESS, PROXY_ADDRESSES, ChaosCluster, make_bridge
from rig.chaos.etcd import Store, StoreFaults
from rig.chaos.faults import Faults
from rig.chaos.ledger import (CUT, FAILED, LOST_KEY, NOT_EJECTED, SILENT_HOST, WRONG_SERVICE, Fault, Judge, KeyChange,
                              Ledger, Life, Request)
from rig.released import program_of

SECONDS = float(os.environ.get("SHOAL_TEST_CHAOS_SECONDS", "180"))
TO_SETTLE = 300  # The longest that the start, the last faults and the last requests take.
OF_ETCD = {"leader killed", "leader frozen", "leader moved", "member stops", "user added", "compaction", "token expiry"}


def run_chaos(scene, binary, sidecar_settings, rounds, uses_etcd=False):
    """`rounds`: (seconds, faults), each after the last fault of the one before."""
    seconds = sum(length for length, _ in rounds)
    need_namespaces("--net")
    ledger = Ledger(uses_etcd, aborts_requests=False)  # That takes CAP_NET_ADMIN.
    make_bridge()
    store = Store(scene, ledger, OWN_ADDRESS) if uses_etcd else None
    cluster = ChaosCluster(scene, ledger, binary, sidecar_settings, store)
    clients = scene.run("clients",
                        [PYTHON, "-S", os.path.join(PROGRAMS, "chaos_client.py"), scene.path("clients.ledger"),
                         SEED, seconds + TO_SETTLE, ",".join(BACKENDS), ",".join(PROXY_ADDRESSES)])
    try:
        schedule, failure = Faults(cluster, ledger, SEED), None
        for length, faults in rounds:
            beside = StoreFaults(store, ledger, random.Random(SEED)).series(length) if store else ()
            schedule.run(length, faults, beside)
        if store:
            store.watch.check_complete()
    except Failure as error:
        failure = error
    finally:
        ledger.save(scene.dir)
        check(clients.stop(60) == 0, f"the clients: {clients.log.tail()}")
    ledger = Ledger.load(scene.dir)
    if failure:  # The judge often knows why.
        raise Failure(f"{failure}\n{ledger.report(Judge(ledger).breaches())}")
    return cluster, ledger


def check_promises(scene, seconds, uses_etcd):
    cluster, ledger = run_chaos(scene, SHOAL, {"haproxy": {"eject": True}}, [(seconds, Faults.ALL)], uses_etcd)
    served = sum(request.status == 200 for request in ledger.requests)
    stalled = sum(fault.end - fault.start for fault in ledger.faults if fault.kind == "stall")
    scene.say(f"seed {SEED}: {len(ledger.lives)} tasks, {len(ledger.faults)} faults; {served} of "
              f"{len(ledger.requests)} requests served; the machine stalled for {stalled:.1f} s")
    breaches = Judge(ledger).breaches()
    check(not breaches, ledger.report(breaches))
    check(served > 40 * seconds and served > 0.75 * len(ledger.requests), "too few requests were served")
    if uses_etcd:
        missing = OF_ETCD - {fault.kind for fault in ledger.faults}
        check(not missing, f"these faults did not happen: {missing}")
        unseen = {task.name for task in cluster.tasks} - {change.task for change in ledger.keys}
        check(not unseen, f"the watch has not seen the keys of {unseen}")
    wait_until(cluster.is_whole, 60, "the living tasks in rotation, and no others", every=0.2)


@test(seconds=SECONDS + TO_SETTLE)
def test_chaos_with_gossip_breaks_no_promise(scene):
    check_promises(scene, SECONDS, uses_etcd=False)


@test(seconds=SECONDS / 2 + TO_SETTLE, home="newest")  # Its etcd checks the token of each keep-alive.
def test_chaos_with_etcd_breaks_no_promise(scene):
    check_promises(scene, SECONDS / 2, uses_etcd=True)


@test(seconds=100 + TO_SETTLE, needs_released=True)
def test_chaos_finds_the_faults_of_a81b911(scene):
    released = program_of("a81b911")
    # Those that it is known to fail at. The first two come while the backends are whole and both sidecars run: later
    # the judge may excuse what they do.
    faults = (Faults.stranger_takes_address, Faults.reuse_address_while_sidecar_is_away, Faults.renew,
              Faults.stop_after_reload_and_restart)
    _, ledger = run_chaos(scene, released, {}, [(1, (Faults.answer_500,)), (1, (Faults.silence,)), (60, faults)])
    found = Judge(ledger).breaches()
    scene.say(ledger.report(found).partition("\n")[0])
    # As a rule all four; but each takes a request at the right moment, and the run is short.
    check(len({WRONG_SERVICE, CUT, NOT_EJECTED, SILENT_HOST} & set(found)) >= 3, f"only found: {list(found)}")


@test(seconds=10)
def test_chaos_judge_finds_each_breach_and_excuses_only_what_a_fault_explains(_):
    def verdict(*faults, etcd_gap=None, keys=(), **fields):
        """Of a request at second 100. `api` has had the address of `old` since second 91."""
        ledger = Ledger()
        ledger.lives = {"old": Life("web", "a", 0, 90), "api": Life("api", "a", 91), "web": Life("web", "b", 0)}
        if etcd_gap:
            ledger.uses_etcd, ledger.lives["api"].start = True, 90 + etcd_gap
        ledger.faults = [Fault(kind, task, task and "web", *rest) for kind, task, *rest in faults]
        ledger.keys = [KeyChange(*change) for change in keys]
        usual = {"id": "1", "proxy": "p", "backend": "web", "method": "GET", "seconds": 0, "sent": 100, "ended": 100.1,
                 "status": 200, "task": "web", "retries": 0, "received_by": ["web"]}
        ledger.requests = [Request(**{**usual, "sent": 93, "ended": 93})] * 20 + [Request(**{**usual, **fields})]
        return list(Judge(ledger).breaches())

    lost = {"method": "POST", "status": 502, "task": None}
    renewal, restart = ("renew", "web", None, 95, 101), ("sidecar away", None, "p", 94, 95)
    gone, stop = ("vanish", "old", None, 90, 90), ("stop", "web", None, 94, 104)
    long_renewal = ("renew", "web", None, 79, 101)
    early_restart, reload = ("sidecar away", None, "p", 91, 92), ("reload", None, "p", 100, 100.5)
    withdrawn, withdrawn_later = ({"etcd_gap": 4, "keys": [("web", True, at)]} for at in (95, 97))
    much_later = {"etcd_gap": 1, "received_by": ["api"], "sent": 110, "ended": 110.1}
    two_killed = [("kill", name, None, 100, 100) for name in ("old", "web")]
    cases = [
        ([], verdict()),
        ([WRONG_SERVICE], verdict(received_by=["api"])),
        ([], verdict(("sidecar away", None, "p", 89, 99), received_by=["api"])),
        ([WRONG_SERVICE], verdict(("sidecar away", None, "p", 89, 93), received_by=["api"])),
        ([WRONG_SERVICE], verdict(("sidecar away", None, "p", 97, 105), received_by=["api"])),
        ([WRONG_SERVICE], verdict(("sidecar away", None, "other proxy", 89, 99), received_by=["api"])),
        ([WRONG_SERVICE], verdict(etcd_gap=4, received_by=["api"])),
        ([], verdict(etcd_gap=1, received_by=["api"])),
        ([], verdict(("sidecar away", None, "p", 89, 93), etcd_gap=4, received_by=["api"])),
        ([], verdict(("leader killed", None, None, 92, 94), etcd_gap=4, received_by=["api"])),
        ([WRONG_SERVICE], verdict(("leader moved", None, None, 92, 93), etcd_gap=4, received_by=["api"])),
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
        ([NOT_EJECTED], verdict(("500", "web", None, 92, 105), status=500)),
        ([], verdict(("500", "web", None, 99, 105), status=500)),
        ([], verdict(("500", "web", None, 92, 105), ("gossip cut", None, "p", 90, 98), status=500)),
        ([NOT_EJECTED], verdict(("500", "web", None, 92, 105), ("gossip cut", None, "p", 90, 102), status=500)),
        ([SILENT_HOST], verdict(("silent", "old", None, 100, 130), ended=110, retries=1)),
        ([], verdict(("silent", "old", None, 100, 130), ended=104, retries=1)),
        ([SILENT_HOST], verdict(("silent", "old", None, 94, 130), ended=101.1, retries=1)),
        ([SILENT_HOST], verdict(gone, early_restart, etcd_gap=4, ended=101.1, retries=1)),
        ([SILENT_HOST], verdict(gone, early_restart, stop, ended=101.1, retries=1)),
        ([], verdict(gone, early_restart, stop, ended=101.1, retries=1, **withdrawn)),
        ([SILENT_HOST], verdict(gone, early_restart, stop, ended=101.1, retries=1, **withdrawn_later)),
        ([FAILED], verdict(*two_killed, status=503, task=None)),
        ([FAILED], verdict(two_killed[0], reload, status=503, task=None)),
        ([], verdict(*two_killed, reload, status=503, task=None)),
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
    ]
    for number, (expected, found) in enumerate(cases, 1):
        check(found == expected, f"case {number}: {found} instead of {expected}")


@test(seconds=10)
def test_chaos_judge_finds_a_lost_key_unless_the_task_itself_had_a_fault(_):
    def is_found(*faults, end=200):
        """The key of `web` is deleted at second 100."""
        ledger = Ledger()
        ledger.lives = {"web": Life("web", "a", 0, end), "other": Life("web", "b", 0)}
        ledger.keys = [KeyChange("web", False, 1), KeyChange("web", True, 100), KeyChange("web", False, 101)]
        ledger.faults = [Fault(kind, task, task and "web", None, *times) for kind, task, *times in faults]
        return LOST_KEY in Judge(ledger).breaches()

    check(is_found() and not is_found(end=90), "without a fault")
    for fault in (("leader frozen", None, 96, 100), ("leader frozen", None, 88, 98), ("user added", None, 92, 92),
                  ("stop", "other", 99, 105), ("renew", "web", 90, 95), ("frozen task", "web", 92, 94),
                  ("silent", "web", 78, 90), ("partition", "web", 85, 105), ("stall", None, 95, 96)):
        check(is_found(fault), f"excused by {fault}")
    for fault in (("stop", "web", 99, 105), ("renew", "web", 99, 105), ("frozen task", "web", 92, 99),
                  ("silent", "web", 91, 105), ("stall", None, 92, 99), ("leader frozen", None, 92, 100)):
        check(not is_found(fault), f"not excused by {fault}")
