"""Tests that a worker that calls listen() long before accept(), as a JVM does, gets no request in between."""
import os
import signal

from rig import POOL, PYTHON, check, children_of, hold_true, http_get, test, wait_until

# This worker listens at once, but starts accepting only when the file argv[1] exists. The other arguments select
# variations, such as IPv6 or TCP_DEFER_ACCEPT.
LATE = """
import os, socket, struct, sys, time
gate, how = sys.argv[1], sys.argv[2:]
def listen(port):
    s = socket.socket(socket.AF_INET6 if "ipv6" in how else socket.AF_INET)
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    s.bind(("", int(port)))
    s.listen(50)
    return s
listener = socket.socket(fileno=3) if "pass" in how else listen(os.environ["SHOAL_PORT"])
if "defer" in how:
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 30)
if "rebind" in how:
    time.sleep(0.5)
    listener.close()
    listener = listen(os.environ["SHOAL_PORT"])
if "notify" in how:
    socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"].replace("@", "\\0"))
if "second" in how:
    first, listener = listener, listen(os.environ["SHOAL_PORT_SECOND"])
    if os.fork() == 0:
        while True:
            first.accept()[0].close()
open(gate + "." + str(os.getpid()), "w").close()
while not os.path.exists(gate):
    time.sleep(0.02)
while True:
    with listener.accept()[0] as connection:
        if "linger" in how:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            continue
        try:
            if connection.recv(4096):
                connection.sendall(b"HTTP/1.1 200 OK\\r\\nContent-Length: 0\\r\\nConnection: close\\r\\n\\r\\n")
        except OSError:
            pass
"""


def late(scene, proxy, name, *how, listen="0.0.0.0:0", **worker):
    command = [PYTHON, "-c", LATE, scene.path("gate"), *how]
    return scene.task(proxy, name, more={"task": {"listen": listen},
                                         "worker": {"socket": "reserve", "command": command, **worker}})


def wait_listening(scene, task):
    wait_until(lambda: any(os.path.exists(scene.path(f"gate.{pid}")) for pid in children_of(task.pid)), 20,
               f"{task.name} listens")


def open_gate(scene):
    with open(scene.path("gate"), "w", encoding="ascii"):
        pass


@test(seconds=60)
def test_a_worker_that_has_bound_its_port_is_not_in_rotation_until_it_accepts(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    tasks = [late(scene, proxy, "auto"), late(scene, proxy, "closed", socket="reserve-close"),
             late(scene, proxy, "tcp", ready="tcp"), late(scene, proxy, "delay", ready="delay:100ms"),
             late(scene, proxy, "notify", "notify", ready="notify"), late(scene, proxy, "defer", "defer"),
             late(scene, proxy, "dual", "ipv6"), late(scene, proxy, "six", "ipv6", "defer", listen="[::]:0"),
             late(scene, proxy, "rebind", "rebind"), late(scene, proxy, "linger", "linger"),
             late(scene, proxy, "passed", "pass", "defer", socket="pass")]
    for task in tasks:
        wait_listening(scene, task)
    # If shoal cannot tell whether a worker accepts connections, it trusts the worker's claim to be ready after 3 s.
    # Wait longer, to show that this fallback does not apply to workers that visibly leave connections waiting.
    hold_true(lambda: haproxy.servers() == [], 4, "nobody announced")
    tasks[0].log.wait_for("it listens on SHOAL_PORT, and does not accept", 10)
    open_gate(scene)
    haproxy.wait_in_rotation(*(task.name for task in tasks))


@test(seconds=60)
def test_a_restarted_worker_has_to_accept_again(scene):
    haproxy = scene.haproxy()
    open_gate(scene)
    task = late(scene, scene.sidecar(haproxy), "again", restart="always")
    haproxy.wait_in_rotation("again")
    os.remove(scene.path("gate"))
    os.kill(children_of(task.pid)[0], signal.SIGKILL)
    haproxy.wait_out_of_rotation("again")
    task.log.wait_for('"event":"worker started".*"generation":2', 10)
    wait_listening(scene, task)
    hold_true(lambda: not haproxy.in_rotation("again"), 1, "out of rotation")
    open_gate(scene)
    haproxy.wait_in_rotation("again")
    check(http_get(haproxy.http_port)[0] == 200, "no answer")


@test(seconds=60)
def test_each_service_of_a_worker_is_in_rotation_only_while_its_own_process_accepts(scene):
    haproxy = scene.haproxy(pools=(POOL, "other"))
    services = [{"name": "first", "backend": POOL}, {"name": "second", "backend": "other"}]
    proxy = scene.sidecar(haproxy)
    # The backend needs a second server, because shoal keeps the last one in rotation even if it is unhealthy.
    scene.task(proxy, "spare", more={"task": {"backend": "other"}})
    task = scene.task(proxy, "two", more={
        "task": {"service": services, "backend": None, "listen": None},
        "worker": {"socket": "reserve", "command": [PYTHON, "-c", LATE, scene.path("gate"), "second"]}})
    haproxy.wait_in_rotation("two")
    hold_true(lambda: not haproxy.in_rotation("two", "other"), 1, "out of the second backend")
    open_gate(scene)
    haproxy.wait_in_rotation("two", "spare", pool="other")
    second = children_of(task.pid)[0]
    os.kill(second, signal.SIGSTOP)
    haproxy.wait_out_of_rotation("two", pool="other")
    check(haproxy.in_rotation("two"), "the first service left too")
    os.kill(second, signal.SIGCONT)
    haproxy.wait_in_rotation("two", pool="other")
