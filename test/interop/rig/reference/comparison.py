"""Runs HTTP scenarios ("exchanges") through three proxies ("fronts"): shoal, nginx and Caddy.

shoal must pass every scenario that nginx or Caddy passes, unless the manual documents the difference."""
import http.client
import os
import pathlib
from concurrent.futures import ThreadPoolExecutor

from rig import PROGRAMS, PYTHON, Failure, accepts_tcp, check, free_port, own_network, wait_until
from rig.proxy.authorities import Authority
from rig.reference import browser, endings, pauses, sizes  # noqa: F401  Importing them registers their exchanges.
from rig.reference.differences import is_excused
from rig.reference.exchange import EXCHANGES
from rig.reference.fronts import GRPC, Caddy, Nginx, Shoal
from rig.reference.worker import ScriptedWorker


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


def start_fronts(scene, *services):
    own_network()  # Keep Caddy and Chromium from contacting anything outside the test.
    authority, pem = Authority(scene), pathlib.Path(scene.path("site.pem"))
    pem.write_text("".join(authority.issue("*.tls.test")), encoding="ascii")
    ports = {name: start_service(scene, name) for name in services}
    return [kind(scene, ports, str(pem), authority.ca_file) for kind in (Shoal, Nginx, Caddy)]


def fault_of(exchange, front):
    """Runs the scenario through one proxy, and returns the error message, or "" if it passes."""
    try:
        exchange.run(front)
        return ""
    except (Failure, OSError, http.client.HTTPException) as error:
        return str(error)[:80] or repr(error)


def compare(scene, fronts, group, at_once):
    exchanges = [exchange for exchange in EXCHANGES if exchange.group == group]
    with ThreadPoolExecutor(at_once) as pool:
        rows = [[pool.submit(fault_of, exchange, front) for front in fronts] for exchange in exchanges]
    scene.say(f"{len(exchanges)} exchanges; shoal with HAProxy {fronts[0].haproxy} | nginx | Caddy")
    worse = []
    for exchange, row in zip(exchanges, rows):
        shoal, *others = faults = [future.result() for future in row]
        line = f"{exchange.name} {exchange.client}".strip() + ": " + " | ".join(fault or "good" for fault in faults)
        if any(faults):
            scene.say(line)
        if shoal and (exchange.is_promised or not all(others)) and not is_excused(exchange, shoal, fronts[0].haproxy):
            worse.append(line)
    check(not worse, "shoal does worse:\n" + "\n".join(worse))
