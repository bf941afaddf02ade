"""Tests the hand-over, by which the old HAProxy process forwards waiting requests to the new process after a reload.
Each request must reach the backend that it was waiting for."""
import pathlib
import time

from rig import POOL, HAProxy, check, test
from rig.cli.doctor import apply_diff, doctor
from rig.clients import Load
from rig.haproxy.hand_over import (HTTP_BACKENDS, TCP_BACKENDS, answers_across_a_reload, ask, use_earlier_form,
                                   with_servers)
from rig.haproxy.reloads import ABOUT_ROOT, BY_HAND, BY_MASTER, ReloadedHAProxy


@test(seconds=60)
def test_a_waiting_request_reaches_its_own_backend_whatever_header_the_client_sends(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS, tcp_pools=TCP_BACKENDS).start()
    backends = HTTP_BACKENDS + TCP_BACKENDS
    filled = with_servers(pathlib.Path(haproxy.config).read_text(), backends)
    answers = answers_across_a_reload(haproxy, backends, filled, {"Shoal-Backend": "db"})
    check(answers == [f"{name}:" for name in backends], f"answers: {answers}")
    check(ask(haproxy, "web", {"Shoal-Backend": "api"}).startswith("web:"), "a header chose the backend")
    said = haproxy.program.log.text().partition("Reloading")[0]
    check(said.count("WARNING") == said.count(ABOUT_ROOT), said)


@test(seconds=60)
def test_a_waiting_request_for_a_backend_that_the_reload_removes_reaches_no_other(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS).start()
    haproxy.configure(pools=["web"])
    text = pathlib.Path(haproxy.config).read_text().replace("frontend next\n", "frontend next\n default_backend web\n")
    answers = answers_across_a_reload(haproxy, HTTP_BACKENDS, with_servers(text, ["web"]))
    check(answers == ["web:", 503], f"answers: {answers}")


@test(seconds=60)
def test_the_hand_over_of_earlier_releases_still_works(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS)
    use_earlier_form(haproxy, HTTP_BACKENDS)
    filled = with_servers(pathlib.Path(haproxy.config).read_text(), HTTP_BACKENDS)
    answers = answers_across_a_reload(haproxy.start(), HTTP_BACKENDS, filled)
    check(answers == ["web:", "api:"], f"answers: {answers}")


@test(seconds=120)
def test_quick_reloads_lose_no_request_of_any_backend_and_mix_none_up(scene):
    haproxy = ReloadedHAProxy(scene, BY_HAND[1], pools=HTTP_BACKENDS, tcp_pools=TCP_BACKENDS).start()
    backends = HTTP_BACKENDS + TCP_BACKENDS
    sidecar = scene.sidecar(haproxy)
    for name in backends:
        scene.task(sidecar, f"{name}-task", more={"task": {"backend": name}})
    for name in backends:
        haproxy.wait_in_rotation(f"{name}-task", pool=name)
    loads = {name: Load(haproxy.tcp_ports.get(name, haproxy.http_port), seconds=90, clients=6, host=name,
                        kind="close" if name in TCP_BACKENDS else "mixed") for name in backends}
    for pause in [0.2] * 5 + [0] * 15:
        time.sleep(pause)
        haproxy.reload()
    for name in backends:
        haproxy.wait_requests(20, pool=name)
        haproxy.wait_in_rotation(f"{name}-task", pool=name)
    for name, load in loads.items():
        result = load.result()
        check(not result["failed"] and list(result["by_worker"]) == [f"{name}-task"], f"{name}: {result}")


@test(seconds=90)
def test_doctor_reports_grace_beside_a_hand_over_and_its_patch_leaves_none(scene):
    config = pathlib.Path(HAProxy(scene).add_global("grace 10s").config)
    found = doctor("--backend", POOL, str(config))
    check(any(f["severity"] == "error" and "`grace`" in f["seen"] for f in found), f"{found}")
    apply_diff(config.parent, "--backend", POOL, config.name)
    lines = [line.split()[:2] for line in config.read_text().splitlines()]
    check(["grace", "10s"] in lines and ["use-server", "next"] not in lines, config.read_text())
