"""Tests that `shoal doctor` reports nothing in a healthy cluster, and reports each fault that a test injects."""
import re
import socket
import subprocess

from rig import POOL, PYTHON, SHOAL, check, free_port, merged, test, toml_text, wait_until
from rig.cli.doctor import CLEAN, doctor, of, wait_for
from rig.hosts import Hosts, haproxy_on, sidecar_on, task_on


@test(seconds=60)
def test_a_healthy_cluster_has_no_finding(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    tasks = [scene.task(proxy, name) for name in ("a", "b")]
    haproxy.wait_in_rotation("a", "b")
    for shoal in (proxy, *tasks):
        wait_until(lambda s=shoal: not of(s), 10, f"nothing is wrong with {shoal.name}: {of(shoal)}", every=0.2)
    words = [SHOAL, "doctor", "--control-socket", proxy.settings["control"]["socket"]]
    said = subprocess.run(words, capture_output=True, text=True, timeout=30, check=False, env=CLEAN)
    check(said.returncode == 0 and "nothing is wrong" in said.stdout, f"it does not say so: {said.stdout}")


@test(seconds=60)
def test_faults_of_settings_and_of_what_is_not_there_are_found_before_a_start(scene):
    def with_file(settings, **env):
        path = scene.path("doctor.toml")
        with open(path, "w", encoding="utf-8") as f:
            f.write(toml_text({"control": {"socket": scene.path("nobody")}, **settings}))
        return " ".join(f"{f['about']} {f['seen']}" for f in doctor("-c", path, env={**CLEAN, **env}))
    sidecar = {"role": "sidecar", "haproxy": {"socket": [scene.path("no.sock")]}}
    dead = f"127.0.0.1:{free_port()}"
    task = {"role": "task", "worker": {"command": ["true"]}}
    for settings, env, words in (
            (merged(sidecar, {"haproxy": {"removal_flor": "50%"}}), {}, "removal_floor"),  # The key is misspelled.
            (sidecar, {}, "none answers on this host"),
            (sidecar, {}, "nothing is listening on HAProxy's socket"),
            (merged(task, {"gossip": {"join": [dead]}}), {}, f"cannot connect to the seed {dead}"),
            (merged(task, {"gossip": {"join": ["no-such-host.invalid"]}}), {}, "cannot be resolved"),
            (merged(task, {"task": {"stop_timeout": "5m"}}), {"ECS_CONTAINER_METADATA_URI_V4": f"http://{dead}"},
             "exceeds Fargate's limit of 120 s"),
            (task, {"SHOAL_TASK_WIEGHT": "7"}, "SHOAL_TASK_WEIGHT")):  # The variable is misspelled.
        found = with_file(settings, **env)
        check(words in found, f"not found: {words}, but {found}")
    bound = merged(sidecar, {"gossip": {"bind": dead}})
    check("is in use" not in with_file(bound), "a free gossip port is reported")
    with socket.create_server(("127.0.0.1", int(dead.rpartition(":")[2]))):
        check("is in use" in with_file(bound), "a taken gossip port is not reported")


@test(seconds=120)
def test_faults_of_haproxy_are_found(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    wait_for(proxy, "no task is known here")
    a = scene.task(proxy, "a")
    haproxy.wait_in_rotation("a")
    server = haproxy.server_of("a")
    haproxy.tell(f"set server {POOL}/{server.name} state maint")
    wait_for(proxy, "an operator has put the server into maintenance")
    haproxy.tell(f"set server {POOL}/{server.name} state ready")
    haproxy.wait_in_rotation("a")
    haproxy.tell(f"add server {POOL}/stranger 127.0.0.1:{server.port}")
    haproxy.tell(f"set server {POOL}/stranger state ready")
    wait_for(proxy, "an unmanaged server has the address of a")
    with open(haproxy.config, encoding="utf-8") as f:
        good = f.read()
    with open(haproxy.config, "w", encoding="utf-8") as f:
        f.write(re.sub(r"(?m)^ *option redispatch.*\n", "", good))
    wait_for(proxy, "no `option redispatch`")
    haproxy.kill()
    wait_for(proxy, "HAProxy does not answer")
    with open(haproxy.config, "w", encoding="utf-8") as f:
        f.write(good.replace("level admin", "level operator"))
    haproxy.start()
    wait_for(proxy, "below level admin")
    said = [f for f in of(proxy) if f["about"] == haproxy.socket and "below level admin" in f["seen"]]
    check(len(said) == 1, f"it is not said once: {said}")
    check(a.running(), "the task")

    other = scene.haproxy(name="static", balance="static-rr")
    fixed = scene.sidecar(other, name="fixed")
    wait_for(fixed, "static-rr")
    fixed.kill()
    wrong = scene.sidecar(other, name="wrong", more={"haproxy": {"backend": "none-such"}})
    wait_for(wrong, "none-such")


@test(seconds=120)
def test_faults_of_tasks_and_gossip_are_found(scene):
    haproxy = scene.haproxy(pools=(POOL, "api"))
    proxy = scene.sidecar(haproxy, more={"haproxy": {"backends": [POOL]}})
    task = scene.task(proxy, "elsewhere", more={"task": {"backend": "api"}})
    for shoal in (proxy, task):
        wait_for(shoal, "not in the sidecar's haproxy.backends")
    scene.task(proxy, "closed", more={"task": {"advertise_port": free_port()}})
    wait_for(proxy, "cannot be reached from the proxy: connection refused")
    scene.task(proxy, "wished")
    haproxy.wait_in_rotation("wished")
    proxy.command("drain", "wished")
    wait_for(proxy, "an operator took it out of rotation")
    loose = scene.task(proxy, "loose", more={"worker": {"command": [PYTHON, "-c", "import time; time.sleep(99)"]}})
    wait_for(loose, "the worker is not ready yet|not ready")
    lost = scene.task([f"127.0.0.1:{free_port()}"], "lost")
    wait_for(lost, "the seed 127.0.0.1:[0-9]+ cannot be joined")
    key = subprocess.run([SHOAL, "keygen"], capture_output=True, text=True, check=True, timeout=5).stdout.strip()
    scene.task(proxy, "sealed", more={"gossip": {"key": key}})
    wait_for(proxy, "its gossip cannot be read: ")


@test(seconds=90)
def test_a_firewall_that_lets_only_tcp_through_is_found(scene):
    with Hosts(2) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        proxy = sidecar_on(scene, hosts, 1, haproxy)
        task_on(scene, hosts, 2, "a")
        haproxy.wait_in_rotation("a")
        hosts.drop(2, "meta l4proto udp")
        wait_for(proxy, "it answers over TCP and not over UDP", timeout=30)
