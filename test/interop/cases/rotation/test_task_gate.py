"""Tests that a task fails `shoal health` if it is ejected without ever having served well, and only then."""
from rig import check, hold_true, merged, test, wait_until
from rig.cli.blockers import ask
from rig.shares.services import Service, Site
from rig.workers import EJECT

# A task learns of an ejection within about 2 s.
LONGER_THAN_A_NOTICE = 4


def is_healthy(*tasks):
    return all(ask(task, "health")[0] == 0 for task in tasks)


def wait_unhealthy(task):
    wait_until(lambda: not is_healthy(task), 60, f"{task.name} to fail `shoal health`", every=0.3)
    check("has never served well" in ask(task, "health")[1], ask(task, "health"))


def rows_of(site, task):
    return [row for row in site.sidecar.get("/v1/servers")["servers"] if f"{task.name}-" in row["server"]]


def wait_ejected(site, task):
    wait_until(lambda: any(row["state"] == "ejected" for row in rows_of(site, task)), 60, f"{task.name} to be ejected",
               every=0.2)


def check_bad_version_fails(scene, by_etcd):
    site = Site(scene, ["web"], by_etcd=by_etcd, more=EJECT)
    web = Service(site, "web")
    old = web.start("v1", 4)
    failing, = web.start("v2", mode="status=500")
    hanging, = web.start("v3", mode="delay=600")
    check(is_healthy(*old, failing, hanging), "a task without requests is unhealthy")
    visitors = web.visitors(40, patience=3)
    wait_unhealthy(failing)
    wait_unhealthy(hanging)
    # The verdict outlasts the first ejection, which takes at most 12.5 s.
    hold_true(lambda: not is_healthy(failing), 14, "the verdict", every=1)
    check(is_healthy(*old), "a good task is unhealthy")

    web.stop([hanging])
    web.set("", [failing])
    wait_until(lambda: is_healthy(failing), 60, "the mended task to be healthy", every=0.3)

    # The new sidecar has never seen this task serve well, but the task remembers.
    site.sidecar.stop()
    web.set("status=500", old[:1])
    site.sidecar.start()
    wait_ejected(site, old[0])
    hold_true(lambda: is_healthy(*old), LONGER_THAN_A_NOTICE, "the health of a task that has served well", every=0.5)
    visitors.stop()


def check_shared_outage_fails_none(scene, by_etcd):
    site = Site(scene, ["web"], by_etcd=by_etcd, more=EJECT)
    web = Service(site, "web")
    tasks = web.start("v1", 4, mode="status=500")
    visitors = web.visitors(40)
    hold_true(lambda: is_healthy(*tasks), 2 * LONGER_THAN_A_NOTICE, "the health during the outage", every=0.5)
    web.set("", tasks[1:])  # The last task to recover looks worse than its peers.
    wait_ejected(site, tasks[0])
    web.set("", tasks[:1])
    hold_true(lambda: is_healthy(*tasks), LONGER_THAN_A_NOTICE, "the health after the outage", every=0.5)
    visitors.stop()


def check_unusable_tasks_fail(scene, by_etcd):
    site = Site(scene, ["web"], by_etcd=by_etcd, more=EJECT)
    good = Service(site, "web").start("v1", 2)
    mistakes = {"misspelt": {"backend": "wbe"}, "no-tls": {"backend": "web", "protocol": "https"}}
    bad = [scene.task(site.sidecar, name, more=merged(site.of_tasks, {"task": own})) for name, own in mistakes.items()]
    for task in bad:
        wait_until(lambda t=task: "rotation" in ask(t, "health")[1] and not is_healthy(t), 30,
                   f"{task.name} to fail `shoal health`", every=0.3)
    hold_true(lambda: not any(map(is_healthy, bad)) and is_healthy(*good), 12, "the verdicts", every=1)


@test(seconds=120)
def test_a_task_that_haproxy_cannot_use_is_unhealthy(scene):
    check_unusable_tasks_fail(scene, by_etcd=False)


@test(seconds=120)
def test_a_task_in_etcd_that_haproxy_cannot_use_is_unhealthy(scene):
    check_unusable_tasks_fail(scene, by_etcd=True)


@test(seconds=120)
def test_a_bad_version_is_unhealthy_although_it_has_most_of_the_tasks(scene):
    web = Service(Site(scene, ["web"], more=EJECT), "web")
    old = web.start("v1", 2)
    bad = web.start("v2", 4, mode="status=500")
    visitors = web.visitors(30)
    for task in bad:
        wait_unhealthy(task)
    check(is_healthy(*old), "a good task is unhealthy")
    web.stop(old)
    hold_true(lambda: not any(map(is_healthy, bad)), 8, "the verdicts without the old version", every=1)
    visitors.stop()


@test(seconds=240)
def test_a_task_that_is_ejected_before_it_has_served_well_is_unhealthy(scene):
    check_bad_version_fails(scene, by_etcd=False)


@test(seconds=240)
def test_a_task_in_etcd_that_is_ejected_before_it_has_served_well_is_unhealthy(scene):
    check_bad_version_fails(scene, by_etcd=True)


@test(seconds=120)
def test_an_outage_that_all_new_tasks_share_makes_none_unhealthy(scene):
    check_shared_outage_fails_none(scene, by_etcd=False)


@test(seconds=120)
def test_an_outage_that_all_new_tasks_in_etcd_share_makes_none_unhealthy(scene):
    check_shared_outage_fails_none(scene, by_etcd=True)
