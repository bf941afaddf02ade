"""Tests `shoal rollout` and spill-over in combination with other features, such as ejection and cookies.

Spill-over means that a version with 0% of the requests gets some anyway, because the active version is overloaded."""
from rig import check, test, wait_until
from rig.clients import COOKIES
from rig.shares.services import LONG, side_by_side
from rig.shares.visitors import failed, versions_of
from rig.workers import EJECT


def rolls_back(mode, *reasons):
    def case(service):
        service.start("v1", 2)
        service.stage("v2", 1, mode)
        service.visitors(patience=2)
        rollout = service.rollout("v2")
        service.check_rolled_back(rollout, *reasons)
    return case


@test(seconds=180, home=LONG)
def test_rollout_beside_ejection_still_rolls_back(scene):
    side_by_side(scene, {"redirects": rolls_back("status=301", "status_3xx"),
                         "hangs": rolls_back("delay=100", "ejected", "no_answer"),
                         "slow": rolls_back("delay=3", "ejected", "slow"),
                         "stalls": rolls_back("stall=1", "ejected", "no_answer")}, more=EJECT)


def streams(service):
    """Both versions keep their responses open, as streams do, so the rollout must not treat v2 as hanging."""
    service.start("v1", 1, "stall=1")
    service.stage("v2", 1, "stall=1")
    service.visitors(10, patience=25)
    service.rollout("v2", hold=5).check_ends(0, "done", "v2")


@test(seconds=180, home=LONG)
def test_rollout_beside_streams_passes(scene):
    side_by_side(scene, {"web": streams})


def fails_for_bound_clients(service):
    """Checks that v2 is rolled back even if its errors cannot be compared with v1.

    If errors appear while v2 has all requests, the rollout gives 25% back to v1 to see whether v1 fails too. Here v1
    still gets no requests, because cookies keep every client on v2."""
    service.start("v1")
    tasks = service.stage("v2")
    service.share("v2", "100%")
    service.visitors(cookie=service.visit().cookie)
    rollout = service.rollout("v2", hold=60).wait_watching(100)
    service.set("status=500", tasks)
    service.check_rolled_back(rollout, "errors", percent=100)


@test(seconds=180, home=LONG)
def test_rollout_beside_cookies_rolls_back_without_a_control(scene):
    side_by_side(scene, {"web": fails_for_bound_clients}, lines=COOKIES)


def queues_in_haproxy(service):
    old = service.start("v1", 2, "delay=0.1")
    service.stage("v2", 1, "delay=0.1")
    visitors = service.visitors(14, patience=3)
    check(set(versions_of(visitors.next(50))) == {"v1"}, "the standby serves")
    service.stop(old[1:])
    wait_until(lambda: "v2" in versions_of(visitors.visits), 30, "v2 helps out", every=0.2)
    check(not failed(visitors.next(30)), "requests fail")
    service.start("v1")
    visitors.next(15)
    service.check_served_by("v1")


@test(seconds=180, home=LONG)
def test_spill_over_beside_maxconn_sees_haproxys_queue_and_ends_with_a_new_task(scene):
    side_by_side(scene, {"web": queues_in_haproxy}, more={"haproxy": {"server_options": "check maxconn 1"}})
