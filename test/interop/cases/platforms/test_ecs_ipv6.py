"""Runs the shipped ECS task definitions with the manual's settings for IPv6, on hosts that have both families."""
import os
import re
import subprocess

from rig import PYTHON, SHOAL, WORKER, check, test, wait_until
from rig.hosts import Hosts
from rig.platforms.ecs import definition, document, environment

PROXY_HOST, WORKER_HOST, LOAD_BALANCER_HOST = 1, 2, 3


def settings_for_ipv6(kind):
    """Returns the variables that the manual's table for IPv6 sets on `kind`, which is "workers" or "proxies"."""
    section = re.search(r"(?ms)^### IPv6\n(.*?)^#", document()).group(1)
    rows = re.findall(r"(?m)^\| `(SHOAL_\w+)=(\S+)` \| ([^|]+) \|", section)
    return {name: value for name, value, kinds in rows if kind in kinds}


def status_at(hosts, url):
    """Returns the HTTP status that the load balancer's host gets for `url`, or "000" if it gets no response."""
    curl = ["curl", "--silent", "--globoff", "--max-time", "2", "--output", "/dev/null", "--write-out", "%{http_code}"]
    return subprocess.run(hosts.on(LOAD_BALANCER_HOST, *curl, url), env={"PATH": os.environ["PATH"]},
                          capture_output=True, text=True, check=False, timeout=10).stdout


@test(seconds=60)
def test_a_load_balancer_reaches_the_ecs_proxy_by_ipv6_with_the_manuals_settings(scene):
    with Hosts(3) as hosts:
        def start(host, name, words, **variables):
            task = definition(f"{name}-task.json", seed="fd77::1", acme_email="", acme_accept_terms="false")
            container, = task["containerDefinitions"]
            env = environment(container, SHOAL_NODE_NAME=name, SHOAL_NODE_ECS_TAGS="false", **variables)
            scene.run(name, hosts.on(host, SHOAL, *words), env=env)

        start(PROXY_HOST, "proxy", ["proxy"], SHOAL_PROXY_DIR=scene.path("proxy"), SHOAL_ACME_DIR=scene.path("acme"),
              **settings_for_ipv6("proxies"))
        start(WORKER_HOST, "worker", ["task", "--", PYTHON, WORKER, "--name", "a"], **settings_for_ipv6("workers"))
        wait_until(lambda: status_at(hosts, "http://[fd77::1]:8080/") == "200", 30, "the worker's response")
        wait_until(lambda: status_at(hosts, "http://[fd77::1]:8405/joinedz") == "200", 15, "a passed health check")
        check(status_at(hosts, "http://10.77.0.1:8405/joinedz") == "200", "the health port is closed to IPv4")
