"""Runs HTTP scenarios ("exchanges") through several proxies ("fronts"), such as shoal, nginx and Caddy.

shoal must pass every scenario that nginx or Caddy passes, unless the manual documents the difference."""
import collections
import http.client
import os
from concurrent.futures import ThreadPoolExecutor

from rig import PROGRAMS, PYTHON, Failure, accepts_tcp, check, free_port, own_network, wait_until
from rig.cli.browser import Browser
from rig.proxy.authorities import Authority
from rig.reference import browser, endings, pauses, sizes  # noqa: F401  Importing them registers their exchanges.
from rig.reference.differences import is_excused
from rig.reference.exchange import EXCHANGES
from rig.reference.fronts import GRPC, Site
from rig.reference.worker import ScriptedWorker

Group = collections.namedtuple("Group", "services at_once")
GROUPS = {"quick": Group(["app", "upload", "four", "pair"], 6), "slow": Group(["app", "idle", GRPC], 100),
          "browser": Group(["app", "four", "small"], 1)}


def start_program(scene, name, argv, port, env=None):
    scene.run(name, argv, env=env, folder=scene.dir)
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 30, f"{name} to listen")
    return port


def start_service(scene, name):
    """Starts the workers of the service `name` and returns their ports."""
    port = free_port()
    if name == GRPC:
        env = {"SHOAL_PORT_GRPC": str(port), "SHOAL_PORT_HTTP": str(free_port())}
        return [start_program(scene, name, [PYTHON, os.path.join(PROGRAMS, "grpc_worker.py"), name], port, env)]
    if name == "small":
        return [start_program(scene, name, [PYTHON, "-m", "http.server", "-b", "127.0.0.1", port], port)]
    idle_seconds = pauses.WORKER_IDLE_SECONDS if name == "idle" else None
    return [ScriptedWorker(idle_seconds).port for _ in range({"four": 4, "pair": 2}.get(name, 1))]


def start_site(scene, group):
    """Starts the workers that the exchanges of `group` need."""
    own_network()  # Keep Caddy and Chromium from contacting anything outside the test.
    return Site({name: start_service(scene, name) for name in GROUPS[group].services}, Authority(scene))


def fault_of(exchange, front):
    """Runs the scenario through one proxy, and returns the error message, or "" if it passes."""
    try:
        exchange.run(front)
        return ""
    except (Failure, OSError, http.client.HTTPException) as error:
        return str(error)[:80] or repr(error)


def compare(scene, group, tested, references, at_once=None):
    """Runs the exchanges of `group` through all proxies. Each of the shoal proxies `tested` must pass what any of the
    proxies `references` passes. A group that is not in GROUPS needs `at_once`, the number of parallel exchanges."""
    exchanges, fronts = [exchange for exchange in EXCHANGES if exchange.group == group], [*tested, *references]
    if group == "browser":
        chromium = Browser(scene, "tls.test", fronts[0].ca_file)
        for front in fronts:
            front.browser = chromium
    with ThreadPoolExecutor(at_once or GROUPS[group].at_once) as pool:
        rows = [[pool.submit(fault_of, exchange, front) for front in fronts] for exchange in exchanges]
    scene.say(f"{len(exchanges)} exchanges, HAProxy {tested[0].haproxy}: " + " | ".join(front.name for front in fronts))
    worse = []
    for exchange, row in zip(exchanges, rows):
        faults, title = [future.result() for future in row], f"{exchange.name} {exchange.client}".strip()
        if any(faults):
            scene.say(f"{title}: " + " | ".join(fault or "good" for fault in faults))
        if exchange.is_promised or not all(faults[len(tested):]):
            worse += [f"{title}, through {front.name}: {fault}" for front, fault in zip(tested, faults)
                      if fault and not is_excused(exchange, fault, front)]
    check(not worse, "shoal does worse:\n" + "\n".join(worse))
