"""Real programs on hosts of their own, under load, with three faults at a time. chaos/laws.py judges them."""
import os
import random

from rig import PROGRAMS, PYTHON, SEED, SHOAL, Failure, check, need_namespaces, test, wait_until
from rig.chaos.cluster import BACKENDS, OWN_ADDRESS, PROXY_ADDRESSES, ChaosCluster, make_bridge
from rig.chaos.etcd import Store, StoreFaults
from rig.chaos.faults import Faults
from rig.chaos.judge import CUT, NOT_EJECTED, SILENT_HOST, WRONG_SERVICE, Verdict
from rig.chaos.ledger import Ledger
from rig.chaos.releases import ReleaseFaults, VersionedCluster
from rig.released import program_of

SECONDS = float(os.environ.get("SHOAL_TEST_CHAOS_SECONDS", "180"))
LEDGERS = os.environ.get("SHOAL_TEST_CHAOS_LEDGERS")  # A folder to keep them in.
HAS_VERSIONS = bool(os.environ.get("SHOAL_TEST_CHAOS_VERSIONS"))
CLUSTER, FAULTS = (VersionedCluster, ReleaseFaults) if HAS_VERSIONS else (ChaosCluster, Faults)
TO_SETTLE = 300  # The longest that the start, the last faults and the last requests take.
WITH_VERDICT = 1.5  # Times the length of a run: a busy machine is slow to save and judge a long ledger.
OF_ETCD = {"leader killed", "leader frozen", "leader moved", "member stops", "user added", "compaction", "token expiry"}


def run_chaos(scene, binary, sidecar_settings, rounds, uses_etcd=False):
    """`rounds`: (seconds, faults), each after the last fault of the one before."""
    seconds = sum(length for length, _ in rounds)
    need_namespaces("--net")
    ledger = Ledger(uses_etcd)
    make_bridge()
    store = Store(scene, ledger, OWN_ADDRESS) if uses_etcd else None
    cluster = CLUSTER(scene, ledger, binary, sidecar_settings, store)
    # Later releases need CAP_NET_ADMIN for it, and without lifelines it is not certain.
    ledger.aborts_requests = not uses_etcd and cluster.proxies[0].haproxy.version().startswith("2.6.12")
    clients = scene.run("clients",
                        [PYTHON, "-S", os.path.join(PROGRAMS, "chaos_client.py"), scene.path("clients.ledger"),
                         SEED, seconds + TO_SETTLE, ",".join(BACKENDS), ",".join(PROXY_ADDRESSES), cluster.LONG_RATE])
    for proxy in cluster.proxies:  # The bound for a silent host holds once the sidecar has seen clients.
        proxy.haproxy.wait_requests(50, BACKENDS[0])
    try:
        schedule, failure = FAULTS(cluster, ledger, SEED), None
        for length, faults in rounds:
            beside = StoreFaults(store, ledger, random.Random(SEED)).series(length) if store else ()
            schedule.run(length, faults, beside)
        if store:
            store.watch.check_complete()
    except Failure as error:
        failure = error
    finally:
        check(clients.stop(60) == 0, f"the clients: {clients.log.tail()}")
    ledger.collect(scene.dir)
    name = f"{'versions-' if HAS_VERSIONS else ''}{'etcd' if uses_etcd else 'gossip'}-{SEED}.json.xz"
    ledger.save(os.path.join(LEDGERS or scene.dir, name))
    if failure:  # The judge often knows why.
        raise Failure(f"{failure}\n{Verdict(ledger).report()}")
    return cluster, ledger


def check_promises(scene, seconds, uses_etcd):
    cluster, ledger = run_chaos(scene, SHOAL, {"haproxy": {"eject": True}}, [(seconds, FAULTS.ALL)], uses_etcd)
    served = sum(request.status == 200 for request in ledger.requests)
    stalled = sum(fault.end - fault.start for fault in ledger.faults if fault.kind == "stall")
    scene.say(f"seed {SEED}: {len(ledger.lives)} tasks, {len(ledger.faults)} faults; {served} of "
              f"{len(ledger.requests)} requests served; the machine stalled for {stalled:.1f} s")
    verdict = Verdict(ledger, dict(zip(PROXY_ADDRESSES, (proxy.sidecar.log for proxy in cluster.proxies))))
    for line in verdict.exemptions():
        scene.say(line)
    check(not verdict.breaches, verdict.report())
    check(served > 40 * seconds and served > 0.75 * len(ledger.requests), "too few requests were served")
    if uses_etcd:
        missing = OF_ETCD - {fault.kind for fault in ledger.faults}
        check(not missing, f"these faults did not happen: {missing}")
        unseen = {task.name for task in cluster.tasks} - {change.task for change in ledger.keys}
        check(not unseen, f"the watch has not seen the keys of {unseen}")
    wait_until(cluster.is_whole, 60, "the living tasks in rotation, and no others", every=0.2)


@test(seconds=WITH_VERDICT * SECONDS + TO_SETTLE)
def test_chaos_with_gossip_breaks_no_promise(scene):
    check_promises(scene, SECONDS, uses_etcd=False)


@test(seconds=WITH_VERDICT * SECONDS / 2 + TO_SETTLE, home="newest")  # Its etcd checks the token of each keep-alive.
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
    verdict = Verdict(ledger)
    found = verdict.breaches
    scene.say(verdict.report().partition("\n")[0])
    # As a rule all four; but each takes a request at the right moment, and the run is short.
    check(len({WRONG_SERVICE, CUT, NOT_EJECTED, SILENT_HOST} & set(found)) >= 3, f"only found: {list(found)}")
