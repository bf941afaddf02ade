"""Tests `shoal share` rules while an orchestrator that is unaware of them replaces or stops tasks.

A rule gives each version a percentage of the requests. In the replacement tests, four tasks can each handle 12 requests
a second and together receive 30, so the last old tasks would be overloaded if the new tasks got no requests."""
import threading

from rig import check, test, wait_until
from rig.shares.services import LONG, side_by_side
from rig.shares.visitors import failed, versions_of

QUEUES, REFUSES, THROTTLES = "capacity=12", "capacity=12 refuse=503", "capacity=12 refuse=429"
RATE, PATIENCE = 30, 2


def roll(service, old, new_version, mode, percent_max, halfway=None):
    """Replaces the `old` tasks one at a time under load, starting each new task before it stops an old task."""
    visitors = service.visitors(RATE, patience=PATIENCE)
    visitors.next(3 * RATE)
    for number, task in enumerate(old, 1):
        service.start(new_version, 1, mode)
        service.stop([task])
        visitors.next((2 if task is old[-1] else 6) * RATE)
        if halfway and number == len(old) // 2:
            halfway(service)
    visits = visitors.finish()
    figure = f"{len(failed(visits))} of {len(visits)} requests failed"
    service.say(figure)
    check(100 * len(failed(visits)) < percent_max * len(visits), figure)
    service.check_served_by(new_version)


def after_a_release(mode, halfway=None):
    def case(service):
        old = service.start("v2", 4, mode)
        service.share("v2", "100%")
        roll(service, old, "v3", mode, 1, halfway)
        wait_until(lambda: "version=v2 100%" not in service.rule(), 60, "the end of the share", every=1)
        service.start("v2", 1, mode)
        seen = versions_of(service.visitors(RATE).next(40))
        check(seen["v3"] > 2 * seen["v2"], f"a stray old task has brought its share back: {seen}")
    return case


def onto_standby(mode, halfway=None):
    def case(service):
        old = service.start("v1", 4, mode)
        service.share("v2", "0%")
        roll(service, old, "v2", mode, 1, halfway)
    return case


def both_deployments(halfway=lambda site: None):
    """Returns two cases that run concurrently. `halfway` is called once, when both have replaced half their tasks."""
    both = threading.Barrier(2, timeout=60)

    def meet(service):
        if both.wait() == 0:
            halfway(service.site)
        both.wait()
    return {"released": after_a_release(REFUSES, meet), "standby": onto_standby(QUEUES, meet)}


def restart_sidecar(site):
    site.sidecar.kill()
    site.sidecar.start()


def reload_haproxy(site):
    site.haproxy.reload()


def scale_down(service):
    """Stops two of three v1 tasks. The remaining task can carry the load, so v2, which has 0%, must get no requests."""
    old = service.start("v1", 3)
    service.stage("v2")
    visitors = service.visitors(10)
    visitors.next(30)
    service.stop(old[1:])
    visitors.next(100)
    visits = visitors.finish()
    check(set(versions_of(visits)) == {"v1"} and not failed(visits), versions_of(visits))


def rolled_back(service):
    """Overloads v1 while v2 and v3 both have 0% of the requests.

    v2 was rolled back, so it must get no requests. v3 must take some, even though it starts long after the overload
    began."""
    mode = "capacity=6 refuse=503"
    old = service.start("v1", 2, mode)
    service.stage("v2")
    service.share("v2", "50%")
    service.share("v2", "0%")
    service.share("v3", "0%")
    visitors = service.visitors(10)
    visitors.next(30)
    service.stop(old[1:])
    wait_until(lambda: len(failed(visitors.visits)) >= 25, 60, "an overload that lasts", every=0.2)
    service.start("v3")
    wait_until(lambda: "v3" in versions_of(visitors.visits), 30, "v3 helps out", every=0.2)
    done = service.site.shoal("share", service.name)
    check("spill" in done.stdout + done.stderr, done)
    visitors.next(20)
    check("v2" not in versions_of(visitors.finish()), "the version that was rolled back has served")


@test(seconds=180)
def test_an_orchestrator_replaces_all_tasks_under_a_rule_without_overloading_the_last(scene):
    side_by_side(scene, {"released": after_a_release(QUEUES), "queues": onto_standby(QUEUES)})


@test(seconds=180, home=LONG)
def test_an_orchestrator_replaces_tasks_that_refuse_what_they_cannot_carry(scene):
    """This test needs an idle machine: after any stall, requests arrive in a burst, and the workers refuse some."""
    side_by_side(scene, {"refuses": onto_standby(REFUSES)})


@test(seconds=180)
def test_an_orchestrator_that_scales_down_opens_standby_only_in_need_and_never_after_a_rollback(scene):
    side_by_side(scene, {"plain": scale_down, "rolled-back": rolled_back})


@test(seconds=180, home=LONG)
def test_an_orchestrator_replaces_and_scales_down_by_etcd(scene):
    side_by_side(scene, {"released": after_a_release(REFUSES), "queues": onto_standby(QUEUES),
                         "refuses": onto_standby(REFUSES), "throttles": onto_standby(THROTTLES),
                         "plain": scale_down, "rolled-back": rolled_back}, by_etcd=True)


@test(seconds=180, home=LONG)
def test_an_orchestrator_goes_on_through_a_sidecar_restart(scene):
    side_by_side(scene, both_deployments(restart_sidecar))


@test(seconds=180, home=LONG)
def test_an_orchestrator_goes_on_through_a_sidecar_restart_by_etcd(scene):
    side_by_side(scene, both_deployments(restart_sidecar), by_etcd=True)


@test(seconds=180, home=LONG)
def test_an_orchestrator_goes_on_through_a_reload(scene):
    side_by_side(scene, both_deployments(reload_haproxy), modes=["master"])


@test(seconds=180, home=LONG)
def test_an_orchestrator_goes_on_through_a_reload_of_the_written_file(scene):
    side_by_side(scene, both_deployments(reload_haproxy), modes=["file"])


@test(seconds=180, home=LONG)
def test_an_orchestrator_replaces_tasks_in_slots(scene):
    side_by_side(scene, both_deployments(), modes=["slots"])


@test(seconds=180, home=LONG)
def test_an_orchestrator_replaces_tasks_in_mode_reload(scene):
    side_by_side(scene, both_deployments(), modes=["reload"])


@test(seconds=180, home=LONG)
def test_an_orchestrator_replaces_tasks_behind_two_sidecars(scene):
    side_by_side(scene, both_deployments(), modes=["runtime"] * 2)


@test(seconds=180, home=LONG)
def test_an_orchestrator_replaces_tasks_behind_two_sidecars_by_etcd(scene):
    side_by_side(scene, both_deployments(), modes=["runtime"] * 2, by_etcd=True)


@test(seconds=180, home=LONG)
def test_an_orchestrator_replaces_tasks_in_two_zones(scene):
    side_by_side(scene, both_deployments(), modes=["runtime"] * 2, zones=["a", "b"])
