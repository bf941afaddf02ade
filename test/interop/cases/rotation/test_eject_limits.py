"""Tests haproxy.eject with a server that is merely slow, and with failures that an ejection would make worse."""
import json

from rig import check, test, wait_until
from rig.clients import COOKIES
from rig.shares.services import LONG, side_by_side
from rig.shares.visitors import failed
from rig.workers import EJECT


def one_turns_slow(service):
    """Starts four tasks under load and slows one of them down. Returns the slow task and the load generator."""
    slow = service.start("v1", 4)[1]
    visitors = service.visitors(20)
    visitors.next(40)
    service.set("delay=1", [slow])
    return slow, visitors


def is_named(service):
    slow, visitors = one_turns_slow(service)

    def named():
        findings = json.loads(service.site.shoal("doctor", "-o", "json").stdout)["findings"]
        return {one["about"] for one in findings} & {task.name for task in service.tasks["v1"]}
    wait_until(lambda: named() == {slow.name}, 60, "doctor names the slow server, and no other", every=1)
    check(slow.name in {one.worker for one in visitors.next(60)}, "it was ejected without haproxy.eject_slow")


def is_ejected(service):
    slow, visitors = one_turns_slow(service)
    service.site.haproxy.wait_out_of_rotation(slow.name, 60, service.name)
    workers = {one.worker for one in visitors.next(60)}
    check(workers == {task.name for task in service.tasks["v1"]} - {slow.name}, workers)
    visits = visitors.finish()
    check(not failed(visits), failed(visits))
    service.say(f"{sum(one.seconds >= 1 for one in visits)} slow answers before the ejection, at 20 requests a second")


@test(seconds=120)
def test_eject_leaves_a_slow_server_in_and_doctor_names_it(scene):
    side_by_side(scene, {"web": is_named}, more=EJECT)


@test(seconds=120)
def test_eject_slow_takes_a_slow_server_out(scene):
    side_by_side(scene, {"web": is_ejected}, more={"haproxy": {"eject": True, "eject_slow": "250ms"}})


def calls_a_broken_url(service):
    tasks = service.start("v1", 4)
    visitors, first = service.visitors(20), service.visit()
    visitors.next(40)
    bound = service.visitors(8, ["/broken"], cookie=first.cookie)
    answers = {(one.status, one.worker) for one in bound.next(80)}
    check(answers == {(500, first.worker)} and service.in_rotation() == 4, f"a healthy server was ejected: {answers}")

    broken = next(task for task in tasks if task.name != first.worker)
    service.set("status=500", [broken])
    service.site.haproxy.wait_out_of_rotation(broken.name, 40, service.name)


@test(seconds=120)
def test_eject_tells_a_cookie_client_with_a_broken_url_from_a_broken_server(scene):
    side_by_side(scene, {"web": calls_a_broken_url}, lines=COOKIES, more=EJECT)


def near_full_load(mode, seconds):
    """Returns a test case in which four servers can handle 32 requests a second in total, and receive 30.

    One server fails a third of its requests. Ejecting it would overload the other three and cause more failures."""
    def case(service):
        tasks = service.start("v1", 4, mode)
        visitors = service.visitors(30, patience=2)
        visitors.next(90)
        service.set(f"{mode} status=500 every=3", tasks[:1])
        visitors.next(30 * seconds)
        return len(failed(visitors.finish()))
    return case


def check_no_worse(scene, mode, seconds):
    failures = side_by_side(scene, dict.fromkeys(("with", "without"), near_full_load(mode, seconds)),
                            more={"haproxy.backend.with": EJECT["haproxy"]})
    scene.say(f"near full load {failures['with']} requests failed with ejection, {failures['without']} without")
    # Allow 20% more failures, because the sidecar must try an ejection to learn that it overloads the other servers.
    check(failures["with"] <= 1.2 * failures["without"], failures)


@test(seconds=180)
def test_eject_does_no_harm_near_full_load_where_servers_queue(scene):
    check_no_worse(scene, "capacity=8", 20)


@test(seconds=180, home=LONG)
def test_eject_does_no_harm_near_full_load_where_servers_refuse(scene):
    check_no_worse(scene, "capacity=8 refuse=503", 60)
