"""Tests shoal with the features that HAProxy 3.3 and 3.4 added: backends created at run time, `healthcheck` sections,
`chroot auto`, and counters in shared memory."""
import csv
import pathlib
import re
import signal

from rig import POOL, HAProxy, Say, Skip, check, free_port, hold_true, http_get, test, wait_until
from rig.cli import doctor
from rig.cli.http_port import http, sample, with_http
from rig.clients import HeldRequest
from rig.haproxy.hand_over import HTTP_BACKENDS, answers_across_a_reload, with_servers
from rig.haproxy.reloads import BY_HAND, BY_MASTER, ReloadedHAProxy
from rig.haproxy.split_config import status_of
from rig.haproxy.written_file import MARKER, Reloading
from rig.twin.keywords import VERSION

OFTEN = {"haproxy": {"reconcile_interval": "1s"}}
LATE = "late"
FOR_LATE = "defaults plain from common\ndefaults fixed from common\n    balance static-rr\n"
HEALTHCHECK = "healthcheck status\n    type httpchk GET /status\n"


def need_3_4():
    if VERSION < (3, 4):
        raise Skip("needs HAProxy 3.4: test/with experimental")


def edit(haproxy, pattern, replacement):
    path = pathlib.Path(haproxy.config)
    text, count = re.subn(pattern, replacement, path.read_text())
    check(count, f"no /{pattern}/ in the configuration")
    path.write_text(text)
    return haproxy


def routing_to_late(scene):
    """Starts a HAProxy that routes all requests to the backend LATE, which its configuration file does not define."""
    need_3_4()
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], extra_backends=FOR_LATE)
    return edit(haproxy, f"default_backend {POOL}", f"use_backend %[str({LATE})]").start()


def add_late(haproxy, defaults="plain", before=""):
    said = haproxy.tell(f"experimental-mode on; {before}add backend {LATE} from {defaults} mode http")
    check("New backend registered" in said, said)


def wait_for_no_finding_about_late(sidecar):
    def findings():
        return [finding["seen"] for finding in doctor.of(sidecar) if re.search(rf"\b{LATE}\b", finding["seen"])]
    wait_until(lambda: not findings(), 20, f"the end of {findings()}", every=0.2)


def counted(port, backend):
    text = http(port, "/metrics")[2]
    return sample(text, "shoal_backend_requests_total", backend=backend) if f'backend="{backend}"' in text else 0


def send(haproxy, count):
    statuses = {http_get(haproxy.http_port)[0] for _ in range(count)}
    check(statuses == {200}, f"the answers were {statuses}")


@test(seconds=90)
def test_a_backend_added_at_run_time_is_filled_counted_and_drained_also_across_a_reload(scene):
    haproxy, port = routing_to_late(scene), free_port()
    sidecar = scene.sidecar(haproxy, more=OFTEN | with_http(port))
    task = scene.task(sidecar, "a", more={"task": {"backend": LATE}})
    task.log.wait_for(f"no backend `{LATE}`", 20)
    add_late(haproxy)
    haproxy.wait_in_rotation("a", pool=LATE)
    doctor.wait_for(sidecar, f"publish backend {LATE}")
    haproxy.tell(f"publish backend {LATE}")
    wait_for_no_finding_about_late(sidecar)
    send(haproxy, 10)
    wait_until(lambda: counted(port, LATE) == 10, 20, "its requests in the metrics", every=0.2)

    held = HeldRequest(scene, haproxy.http_port)
    haproxy.reload()
    doctor.wait_for(sidecar, f"no backend `{LATE}`")
    add_late(haproxy)
    haproxy.wait_in_rotation("a", pool=LATE)
    task.signal(signal.SIGTERM)
    haproxy.wait_out_of_rotation("a", pool=LATE)
    hold_true(lambda: not task.worker.first("sigterm"), 1, "a worker that is left alone during its request")
    check(held.release() == 200, "the request in the old process has failed")
    check(task.wait(15) == 0, "the task has not stopped cleanly")


@test(seconds=90)
def test_a_backend_that_is_deleted_and_added_again_is_judged_anew(scene):
    haproxy = routing_to_late(scene)
    add_late(haproxy, "fixed")
    settings = {**OFTEN["haproxy"], "backend": LATE, "config_paths": [haproxy.config]}
    sidecar = scene.sidecar(haproxy, more={"haproxy": settings})
    task = scene.task(sidecar, "a", more={"task": {"backend": LATE}})
    task.log.wait_for("takes no servers at run time", 20)
    sidecar.log.wait_for("non dynamic load balancing", 20)
    add_late(haproxy, before=f"del backend {LATE}; ")
    haproxy.tell(f"publish backend {LATE}")
    haproxy.wait_in_rotation("a", pool=LATE, timeout=40)
    wait_for_no_finding_about_late(sidecar)
    send(haproxy, 1)


@test()
def test_a_task_for_a_disabled_backend_does_not_crash_haproxy(scene):
    """With the default `balance` algorithm, HAProxy divides by zero when a server is added to a disabled backend."""
    haproxy = scene.haproxy(extra_backends="backend off\n    disabled\n")
    sidecar = scene.sidecar(haproxy)
    scene.task(sidecar, "a", more={"task": {"backend": "off"}}).log.wait_for("`off` is `disabled`", 20)
    scene.task(sidecar, "b")
    haproxy.wait_in_rotation("b")


@test()
def test_shares_under_the_default_balance_are_not_said_to_be_of_hash_keys(scene):
    need_3_4()
    haproxy = edit(HAProxy(scene), r"(?m)^ *balance .*\n", "").start()
    sidecar = scene.sidecar(haproxy)
    for version in ("v1", "v2"):
        scene.task(sidecar, version, more={"node.tags": {"version": version}})
    haproxy.wait_in_rotation("v1", "v2")
    scene.settle()
    said = sidecar.command("share", POOL, "version=v2", "25%", "-o", "json")
    check('"random"' in said and "hash keys" not in said, said)


def waits_for_its_healthcheck(scene, lines, **settings):
    """Checks that a new server stays out of rotation until its first health check passes. The worker hangs during that
    check, so HAProxy does not mark the server down, and only shoal can keep requests away."""
    need_3_4()
    haproxy = HAProxy(scene, extra_backends=f"    timeout check 30s\n    {lines}\n{HEALTHCHECK}")
    hang = pathlib.Path(scene.path("hang"))
    task = scene.task(scene.sidecar(haproxy, more={"haproxy": settings}), "a", worker=["--hang-file", hang])
    task.log.wait_for('"event":"worker ready"', 20)
    hang.touch()
    haproxy.start()
    wait_until(lambda: any(s.weight == 100 for s in haproxy.servers()), 20, "its server")
    hold_true(lambda: not any(s.in_rotation for s in haproxy.servers()), 0.5, "no server in rotation before its check")
    hang.unlink()
    task.log.wait_for(Say.ACCEPTED, 20)
    send(haproxy, 1)


@test()
def test_a_server_waits_for_the_healthcheck_section_of_its_options(scene):
    waits_for_its_healthcheck(scene, "", server_options="check inter 200 healthcheck status")


@test()
def test_a_server_waits_for_the_healthcheck_section_of_default_server(scene):
    waits_for_its_healthcheck(scene, "default-server healthcheck status", inherit_default_server=True)


@test()
def test_a_slot_waits_for_its_healthcheck_section(scene):
    slots = "server-template shoal- 1-2 127.0.0.1:1 disabled check inter 200 healthcheck status"
    waits_for_its_healthcheck(scene, slots, method="slots")


@test()
def test_a_task_is_told_of_a_missing_healthcheck_section(scene):
    need_3_4()
    sidecar = scene.sidecar(scene.haproxy(), more={"haproxy": {"server_options": "check healthcheck status"}})
    scene.task(sidecar, "a").log.wait_for("add that section to haproxy.cfg", 20)


@test()
def test_with_chroot_auto_the_file_is_read_and_an_abstract_socket_hands_requests_over(scene):
    need_3_4()
    haproxy = ReloadedHAProxy(scene, BY_HAND[1], pools=HTTP_BACKENDS).as_root().add_global("chroot auto")
    edit(haproxy, r"unix@\S+( mode 600)?", f"abns@next-{haproxy.http_port}").start()
    filled = with_servers(pathlib.Path(haproxy.config).read_text(), HTTP_BACKENDS)
    answers = answers_across_a_reload(haproxy, HTTP_BACKENDS, filled)
    check(answers == ["web:", "api:"], f"answers: {answers}")
    sidecar = scene.sidecar(haproxy)
    wait_until(lambda: haproxy.config in str(status_of(sidecar)["proxies"]), 20, "its file in the status", every=0.2)


@test()
def test_a_waiting_request_for_a_backend_that_the_reload_disables_reaches_no_other(scene):
    """`use_backend` normally skips a disabled backend, which would send the request to `default_backend`."""
    need_3_4()
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS).start()
    edit(haproxy, "(?m)^frontend next.*\n", r"\g<0>    default_backend web\n")
    edit(haproxy, "(?m)^backend api .*\n", r"\g<0>    disabled\n")
    filled = with_servers(pathlib.Path(haproxy.config).read_text(), ["web"])
    answers = answers_across_a_reload(haproxy, HTTP_BACKENDS, filled)
    check(answers == ["web:", 503], f"answers: {answers}")


@test()
def test_counters_that_outlive_a_reload_are_not_counted_twice(scene):
    need_3_4()
    written, port = Reloading(scene, kind=ReloadedHAProxy, way=BY_MASTER[0]), free_port()
    text = written.original.replace(MARKER, f"{MARKER.rstrip()} guid {{name}}\n")
    written.write_template(text.replace("global\n", f"global\n    shm-stats-file {scene.path('counters')}\n", 1))
    haproxy = written.start()
    sidecar = written.sidecar(**with_http(port))
    scene.task(sidecar, "a")
    haproxy.wait_in_rotation("a")

    def send_until_counted_beyond(count):
        """Sends requests until the sidecar's metric exceeds `count`. A fixed number would not do, because the metric
        omits the requests from before the sidecar first reads a process's counters."""
        wait_until(lambda: send(haproxy, 1) or counted(port, POOL) > count, 30, f"over {count} requests", every=0.02)

    def started():
        return sum(int(row["stot"]) for row in csv.DictReader(haproxy.tell(f"show stat {POOL} 4 -1").splitlines()))

    send_until_counted_beyond(100)
    before = started()
    haproxy.reload()
    check(started() == before, f"HAProxy has kept {started()} of {before} requests")
    send_until_counted_beyond(before)
    check(counted(port, POOL) <= started(), "more requests were counted than sent")
