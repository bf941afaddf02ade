"""Provides helpers for testing traffic splits between versions (`shoal share`) in a cluster that uses etcd."""
import collections

from rig import POOL, check, etcd, http_get, merged, wait_until

BASE = f"_shoal:{etcd.PREFIX}:"
RULE = f"{BASE}rule/{POOL}"
QUIET = {"log": {"level": "info"}}


def tagged_task(scene, settings, version, join=(), name=None):
    more = merged(settings, {"node": {"tags": {"version": version}}, "etcd": {"value": "json"}})
    return scene.task(join, name or version, more=merged(more, QUIET))


def proxy(scene, settings, name):
    sidecar = scene.sidecar(haproxy := scene.haproxy(name=f"haproxy-{name}", bare=True), name=name,
                            more=merged(settings, QUIET))
    sidecar.haproxy = haproxy
    return sidecar


def wait_listed(cluster, *names, base=BASE):
    wanted = {f"{base}sidecar/{name}" for name in names}
    wait_until(lambda: set(cluster.get(f"{base}sidecar/")) == wanted, 15, f"etcd lists {names}", every=0.1)


def wait_serving(count, *sidecars):
    for sidecar in sidecars:
        wait_until(lambda s=sidecar: len(etcd.served_ports(s.haproxy)) == count, 20, f"{count} servers take requests",
                   every=0.05)


def answers(sidecar, requests):
    return collections.Counter(http_get(sidecar.haproxy.http_port)[1].get("x-worker") for _ in range(requests))


def check_share(percent, *sidecars):
    """Sends 100 requests through each sidecar's HAProxy, and checks that about `percent` of them reach v2."""
    for sidecar in sidecars:
        found = answers(sidecar, 100)
        slack = 2 if 0 < percent < 100 else 0
        check(abs(found["v2"] - percent) <= slack and found["v1"] + found["v2"] == 100,
              f"{sidecar.name} was to give v2 {percent} %: {found}")
