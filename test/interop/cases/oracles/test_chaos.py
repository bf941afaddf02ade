"""Runs a cluster on simulated hosts under load, and injects up to three random faults at a time.

Every request and fault is recorded in a ledger. Afterwards, rig/chaos/laws.py checks the ledger for violations of
shoal's guarantees."""
import os
import random

from rig import PROGRAMS, PYTHON, SEED, SHOAL, Failure, check, need_namespaces, test, wait_until
from rig.chaos.cluster import BACKENDS, OWN_ADDRESS, PROXY_ADDRESSES, WITH_TOKENS, ChaosCluster, make_bridge
from rig.chaos.etcd import Store, StoreFaults
from rig.chaos.faults import Faults
from rig.chaos.judge import NOT_EJECTED, Verdict
from rig.chaos.ledger import Ledger
from rig.chaos.releases import ReleaseFaults, VersionedCluster

SECONDS = float(os.environ.get("SHOAL_TEST_CHAOS_SECONDS", "180"))
LEDGERS = os.environ.get("SHOAL_TEST_CHAOS_LEDGERS")  # If set, the ledgers are saved in this directory.
HAS_VERSIONS = bool(os.environ.get("SHOAL_TEST_CHAOS_VERSIONS"))
HAS_TOKENS = bool(os.environ.get("SHOAL_TEST_CHAOS_TOKENS"))
CLUSTER, FAULTS = (VersionedCluster, ReleaseFaults) if HAS_VERSIONS else (ChaosCluster, Faults)
TO_SETTLE = 300  # This many seconds are allowed for startup, and for the last faults and requests to finish.
# Time limits scale a run's length by this factor, because a busy machine is slow to save and check a long ledger.
TIME_LIMIT_FACTOR = 1.5
OF_ETCD = {"leader killed", "leader frozen", "leader moved", "member stops", "user added", "compaction", "token expiry"}


def run_chaos(scene, binary, sidecar_settings, rounds, uses_etcd=False):
    """Runs the cluster through `rounds`, a list of (seconds, faults), and returns the cluster and the ledger. A round
    begins when the previous round's last fault has ended."""
    seconds = sum(length for length, _ in rounds)
    need_namespaces("--net")
    ledger = Ledger(uses_etcd)
    make_bridge()
    store = Store(scene, ledger, OWN_ADDRESS) if uses_etcd else None
    cluster = CLUSTER(scene, ledger, binary, sidecar_settings, store)
    # Require the sidecar to abort requests to an unresponsive host only where it reliably can. It needs gossip to tell
    # a dead host from a busy server. It also needs HAProxy 2.6.12, where it aborts with `shutdown sessions`. With later
    # versions it has to reset the connections in the kernel, and the tests do not give it CAP_NET_ADMIN for that.
    ledger.aborts_requests = not uses_etcd and cluster.proxies[0].haproxy.version().startswith("2.6.12")
    clients = scene.run("clients",
                        [PYTHON, "-S", os.path.join(PROGRAMS, "chaos_client.py"), scene.path("clients.ledger"),
                         SEED, seconds + TO_SETTLE, ",".join(BACKENDS), ",".join(PROXY_ADDRESSES), cluster.LONG_RATE])
    # Wait for traffic, because a sidecar detects an unresponsive host within the promised time only after it has seen
    # clients.
    for proxy in cluster.proxies:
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
    if failure:  # The ledger's violations often explain the failure.
        raise Failure(f"{failure}\n{Verdict(ledger).report()}")
    return cluster, ledger


def check_promises(scene, seconds, uses_etcd):
    settings = {"haproxy": {"eject": True}, **(WITH_TOKENS if HAS_TOKENS and not uses_etcd else {})}
    cluster, ledger = run_chaos(scene, SHOAL, settings, [(seconds, FAULTS.ALL)], uses_etcd)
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


@test(seconds=TIME_LIMIT_FACTOR * SECONDS + TO_SETTLE)
def test_chaos_with_gossip_breaks_no_promise(scene):
    check_promises(scene, SECONDS, uses_etcd=False)


# This test is in the suite "newest", whose etcd version checks the auth token of every lease keep-alive.
@test(seconds=TIME_LIMIT_FACTOR * SECONDS / 2 + TO_SETTLE, home="newest")
def test_chaos_with_etcd_breaks_no_promise(scene):
    check_promises(scene, SECONDS / 2, uses_etcd=True)


@test(seconds=40 + TO_SETTLE, home="extra")
def test_chaos_finds_sidecars_that_eject_no_failing_task(scene):
    _, ledger = run_chaos(scene, SHOAL, {"haproxy": {"eject": False}}, [(1, (Faults.answer_500,))])
    found = Verdict(ledger).breaches
    check(NOT_EJECTED in found, f"only found: {list(found)}")
