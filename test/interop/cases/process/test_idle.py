"""Tests that shoal's own code allocates no memory while it is idle."""
import collections
import os
import subprocess
import time

from rig import SHOAL, Log, Skip, check, etcd, merged, test, wait_until
from rig.cli.blockers import with_http
from rig.names import network_with_names

COUNTED = os.path.join(os.path.dirname(SHOAL), "..", "..", "test", "shoal-counted")
SETTLE_SECONDS, IDLE_SECONDS = 8, 20
AS_USERS = {"log": {"level": "info"}, "gossip": {"profile": "lan"}}


def counted(scene, shoal):
    if not os.path.exists(COUNTED):
        raise Skip("this build has no test/shoal-counted")
    shoal.binary, shoal.env = COUNTED, {"ALLOCATION_LOG": scene.path(f"{shoal.name}.allocations")}
    return shoal.start()


def callers(line):
    found = subprocess.run(["addr2line", "-Cfsp", "-e", COUNTED, *line.split()], capture_output=True, text=True,
                           check=True)
    return "\n".join(f"      {caller[:150]}" for caller in found.stdout.splitlines())


def allocations_while_idle(logs):
    before = {name: len(log.text().splitlines()) for name, log in logs.items()}
    check(all(before.values()), f"no allocation is written down even at the start: {before}")
    time.sleep(IDLE_SECONDS)
    return collections.Counter((name, line) for name, log in logs.items()
                               for line in log.text().splitlines()[before[name]:])


def check_idle(scene, *shoals):
    logs = {shoal.name: Log(scene.path(f"{shoal.name}.allocations")) for shoal in shoals}
    time.sleep(SETTLE_SECONDS)  # Let each periodic job run once, since its first run may allocate.
    found = allocations_while_idle(logs)
    # On a busy machine, a health check can wait in the worker's accept queue. The task then scans the worker's
    # processes, and so is not idle. Scans that recur without such a cause also show in the second period.
    if any("StopWatch::scan" in callers(line) for _, line in found):
        found = allocations_while_idle(logs)
    check(not found, "allocations while idle:\n" + "\n".join(
        f"   {count} in {name} by\n{callers(line)}" for (name, line), count in found.most_common(12)))


def sidecar_and_task(scene, join, more):
    haproxy = scene.haproxy()
    proxy = counted(scene, scene.sidecar(haproxy, start=False, more=merged(more, {
        "haproxy": {"state_file": scene.path("pool.json"), "reconcile_interval": "2s", "eject": True},
        **with_http()})))
    task = counted(scene, scene.task(join(proxy), "web", start=False, more=merged(more, {
        "worker": {"health": "http:/", "health_interval": "2s"}})))
    wait_until(lambda: etcd.served_ports(haproxy), 20, "a server in rotation")
    return proxy, task


@test(seconds=90)
def test_an_idle_sidecar_and_task_allocate_nothing(scene):
    network_with_names(scene).set({"proxy.test": {"A": ["127.0.0.1"]}})
    check_idle(scene, *sidecar_and_task(scene, lambda proxy: [f"proxy.test:{proxy.port}", "127.0.0.1:9"], AS_USERS))


@test(seconds=90)
def test_an_idle_sidecar_and_task_allocate_nothing_with_etcd(scene):
    check_idle(scene, *sidecar_and_task(scene, lambda _: [], merged(AS_USERS, etcd.Cluster(scene).settings())))
