"""Tests stopping a task while a neighbouring task on the same host uses the same port at another address."""
import concurrent.futures
import signal
import time

from rig import PYTHON, WORKER, check, etcd, free_port, hold_true, merged, test, wait_until
from rig.clients import HeldRequest, Load

# A task that mistook its neighbour's requests for its own would wait about 20 s, or until its drain timeout.
STOP_SECONDS = 12


def bracketed(address, port):
    return f"[{address}]:{port}" if ":" in address else f"{address}:{port}"


def start(scene, join, name, settings, way, listen, binds, port):
    """Starts a task that is configured with the address `listen`. `way` is "attach" or a value of worker.socket. Unless
    the task passes its socket to the server, the server binds the address `binds`."""
    where, own = bracketed(listen, port), ["--bind", "reuse", "--bind-address", binds]
    if way == "attach":
        scene.run(f"{name}-server", [PYTHON, WORKER, "--name", name, *own], env={"SHOAL_PORT": str(port)})
        more = {"task": {**settings["task"], "listen": None, "attach": where}, "worker": {"command": None}}
    else:
        more = {"task": {**settings["task"], "listen": where}, "worker": {"socket": way}}
    return scene.task(join, name, () if way == "pass" else own, {**settings, **more})


def check_stop(scene, name, settings, way, listen, binds, announced, neighbour):
    """Checks that a stopping task waits for its own request, but not for its neighbour's requests."""
    haproxy, port = scene.haproxy(name=f"haproxy-{name}"), free_port()
    sidecar = scene.sidecar(haproxy, f"sidecar-{name}", more=settings)
    join = sidecar if sidecar.gossips else []

    def announcing(address):
        bind = {"bind": bracketed(address, free_port())} if sidecar.gossips else {}
        return merged(settings, {"gossip": {"advertise": address, **bind}})

    def wait_servers(count):
        wait_until(lambda: sum(row.in_rotation for row in haproxy.servers()) == count, 40, f"{name}: {count} servers")

    task = start(scene, join, name, announcing(announced), way, listen, binds, port)
    wait_servers(1)
    held = HeldRequest(scene, haproxy.http_port)
    start(scene, join, f"{name}-neighbour", announcing(neighbour), "pass", neighbour, neighbour, port)
    wait_servers(2)
    load = Load(haproxy.http_port, seconds=60, clients=2, rate=20)
    task.signal(signal.SIGTERM)
    wait_servers(1)
    long_request = HeldRequest(scene, haproxy.http_port)
    hold_true(lambda: task.running() and not task.worker.first("sigterm"), 4, f"{name} waits for its own request", 0.1)
    check(held.release() == 200, f"{name}: its own request has failed")
    released = time.monotonic()
    check(task.wait(40) == 0, f"{name} has failed")
    seconds = time.monotonic() - released
    check(long_request.release() == 200 and not load.result()["failed"], f"{name}: the neighbour has lost requests")
    check(seconds < STOP_SECONDS, f"{name} stopped {seconds:.0f} s after its last request")


@test(seconds=150)
def test_a_stop_does_not_wait_for_the_requests_of_a_neighbour_with_the_same_port(scene):
    cluster = etcd.Cluster(scene)
    # Each case lists how the server gets its socket, the task's configured address, the address that the server binds,
    # the address that HAProxy connects to, and the neighbour's address.
    cases = {
        "passed": ("pass", "127.0.0.2", "127.0.0.2", "127.0.0.2", "127.0.0.3"),
        "ipv6": ("pass", "::1", "::1", "::1", "127.0.0.3"),
        "wildcard": ("pass", "0.0.0.0", "0.0.0.0", "127.0.0.2", "::1"),
        "mapped": ("reserve", "127.0.0.2", "::ffff:127.0.0.2", "127.0.0.2", "127.0.0.3"),
        "wider": ("reserve-close", "127.0.0.2", "0.0.0.0", "127.0.0.4", "::1"),
        "attached": ("attach", "127.0.0.2", "127.0.0.2", "127.0.0.2", "127.0.0.3"),
    }
    slow = {"task": {"drain_timeout": "28s"}}
    with concurrent.futures.ThreadPoolExecutor(len(cases) + 1) as threads:
        stops = [threads.submit(check_stop, scene, name, merged(slow, cluster.settings(prefix=f"/{name}/")), *case)
                 for name, case in cases.items()]
        stops.append(threads.submit(check_stop, scene, "gossip", slow, *cases["passed"]))
    failures = [str(stop.exception()) for stop in stops if stop.exception()]
    check(not failures, "\n".join(failures))
