"""Tests that sidecars and tasks report why they cannot use etcd, and recover by themselves once the cause is fixed."""
import contextlib
import re
import shutil

from rig import Failure, check, etcd, merged, test, wait_until
from rig.cli import doctor
from rig.cli.blockers import ask, check_lives, wait_over, wait_shown, warnings_of, with_http
from rig.etcd_members import EtcdSidecar
from rig.probation import Site
from rig.proxy.proxy import Proxy

READ, REGISTERED = "etcd read; its keys are followed", "registered in etcd"


def pair_of(scene, cluster, name, **settings):
    """Starts and returns a HAProxy, its sidecar and a task."""
    haproxy = scene.haproxy(name=f"{name}-haproxy")
    sidecar = scene.sidecar(haproxy, name=f"{name}-sidecar", more=merged(cluster.settings(**settings), with_http()))
    return haproxy, sidecar, scene.task((), name, more=merged(cluster.settings(**settings), with_http()))


@test(seconds=150)
def test_what_etcd_refuses_from_the_start_is_shown_everywhere(scene):
    cluster = etcd.Cluster(scene, tls=etcd.Certificates(scene), options=["--bcrypt-cost", 4])
    cluster.add_user("good", "right")
    cluster.add_user("other", "right")
    cluster.add_user("denied", "right", prefix="/elsewhere/")
    ca_file = shutil.copy(etcd.Certificates(scene, "other-authority").ca_file, scene.path("ca.crt"))
    cases = {
        "denied": (cluster.user_settings("denied", "right"), "permission denied", lambda: cluster.ctl(
            "role", "grant-permission", "denied", "--prefix=true", "readwrite", etcd.PREFIX)),
        "password": (cluster.user_settings("other", "wrong"), "password",
                     lambda: cluster.user_settings("other", "right")),
        "authority": ({**cluster.user_settings("good", "right"), "ca_file": ca_file}, "certificate",
                      lambda: shutil.copy(cluster.tls.ca_file, ca_file)),
        "no-user": ({}, "user name is empty|etcd.user", lambda: cluster.ctl("auth", "disable")),
    }
    pairs = {name: pair_of(scene, cluster, name, **case[0]) for name, case in cases.items()}
    for name, (_, reason, _) in cases.items():
        _, sidecar, task = pairs[name]
        for shoal in (sidecar, task):
            wait_shown(shoal, "etcd", reason, is_ready=False)
        check_lives(sidecar)
    for _, _, repair in cases.values():
        repair()
    for name, (haproxy, sidecar, task) in pairs.items():
        wait_over(sidecar, READ)
        wait_over(task, REGISTERED)
        wait_until(lambda h=haproxy: sum(s.in_rotation for s in h.servers()) == len(cases), 30, "all tasks served")
        for shoal in (sidecar, task):
            lines = [re.sub(r'"time":"[^"]*"', "", line) for line in warnings_of(shoal)
                     if re.search(cases[name][1], line)]
            check(len(lines) == len(set(lines)), f"{shoal.name} repeats itself: {lines}")


@test(seconds=120)
def test_a_full_etcd_and_one_that_is_away_are_shown_and_end_nobody(scene):
    cluster = etcd.Cluster(scene, options=["--quota-backend-bytes", 400_000])
    haproxy, sidecar, task = pair_of(scene, cluster, "one", ttl="5s")
    wait_until(lambda: ask(task, "health")[0] == 0 and haproxy.servers(), 20, "the task in HAProxy", every=0.2)
    try:
        for _ in range(40):
            cluster.put("/filler", "x" * 100_000)
    except Failure as refused:
        check("space exceeded" in str(refused), str(refused))
    cluster.revoke(cluster.leases()[0])
    wait_shown(task, "etcd", "space exceeded", is_ready=False)
    check("alarm disarm" in ask(task, "status")[1], f"the fix is missing: {ask(task, 'status')}")
    check_lives(task)
    cluster.delete("/filler")
    cluster.ctl("compact", "--physical", cluster.revision())
    cluster.ctl("defrag")
    cluster.ctl("alarm", "disarm")
    wait_over(task, REGISTERED)
    cluster.stop()
    wait_shown(sidecar, "etcd", "refused", is_ready=True)
    wait_shown(task, "etcd", "refused", is_ready=False)
    for shoal in (sidecar, task):
        check_lives(shoal)
    cluster.start()
    wait_over(sidecar, "etcd is followed again")
    wait_over(task, REGISTERED)


@test(seconds=120)
def test_doctor_blames_a_full_etcd_for_what_a_serving_task_cannot_change(scene):
    cluster = etcd.Cluster(scene, options=["--quota-backend-bytes", 400_000])
    site = Site(scene, "", cluster.settings(value="json"), proxy=Proxy(scene, more=cluster.settings()))
    task = site.proxy.wait_serving(site.task("a", {"task": {"route": ["web.test"]}}).start())
    with contextlib.suppress(Failure):
        for _ in range(40):
            cluster.put("/filler", "x" * 100_000)
    check(ask(task, "renew")[0] == 1, "the renewal has not failed")
    finding, _ = doctor.wait_for(task, "the last renewal failed")
    check("working program" not in finding["fix"], f"the program is blamed: {finding}")
    wait_until(lambda: len(doctor.of(task)) == 1, 30, "the task to know that etcd has its key", every=0.5)
    check(site.proxy.client.who("web.test") == "a v1", "the task does not serve")
    ask(task, "weight", "a", "50")
    finding, _ = doctor.wait_for(task, "cannot be updated.*space exceeded")
    check("not registered" not in finding["seen"] and "no requests" not in finding["matters"], f"untrue: {finding}")


@test(seconds=60)
def test_doctor_does_not_blame_udp_for_a_key_that_is_gone(scene):
    stage = EtcdSidecar(scene)
    stage.fill(1)
    stage.delete("web-1")
    finding, _ = doctor.wait_for(stage.proxy, "its key is gone from etcd")
    check("etcd" in finding["fix"], f"the fix is not about etcd: {finding}")


@test(seconds=60)
def test_doctor_reports_an_expired_client_certificate_while_the_connection_lasts(scene):
    cluster = etcd.Cluster(scene, tls=etcd.Certificates(scene))
    certificate, key = cluster.tls.client("shoal")
    _, sidecar, task = pair_of(scene, cluster, "one", cert_file=certificate, key_file=key)
    task.log.wait_for(REGISTERED, 20)
    sidecar.log.wait_for(READ, 20)
    check("cert_file" not in str(doctor.of(task)), "a fresh certificate is reported")
    cluster.tls.issue("shoal", "clientAuth", days=0)
    for shoal in (sidecar, task):
        doctor.wait_for(shoal, "etcd.cert_file.*expired on")
