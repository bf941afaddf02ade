"""Tests common server programs (rig/zoo/servers.py) behind common HAProxy configurations (rig/zoo/proxies.py).

For each compatible pair, either the task enters rotation and serves every request, or it stays out and shoal gives the
reason within 10 s. A sample of the pairs runs by default, and the suite long-zoo has the rest."""
import os
import re
import shutil
import socket
import ssl
import subprocess
import threading
import time
from collections import Counter

from rig import PROGRAMS, ROOT, as_user, check, free_port, own_network, test, wait_until
from rig.clients import Load
from rig.haproxy.reloads import ReloadedHAProxy
from rig.zoo.proxies import PROXIES
from rig.zoo.servers import SERVERS, WITHOUT_FLAGS

TOLD_WITHIN = 10
WWW_DATA = 33  # The tasks run with this uid.
HOST = "10.9.0.1"  # HAProxy reaches the tasks at a non-loopback address, as it would in a real network.


class ConfiguredHAProxy(ReloadedHAProxy):
    def __init__(self, scene, proxy):
        self.proxy = proxy
        super().__init__(scene, "SIGUSR2 to the master")

    def serves(self, task):
        """Returns true if the task is in rotation. Matches by port, because `server-template` servers are not named
        after their tasks."""
        return any(row.port == task.service_port and row.in_rotation for row in self.servers() or [])

    def wait_serves(self, task, timeout=30):
        wait_until(lambda: self.serves(task), timeout, f"{task.name} in rotation")

    def configure(self, *_, **__):
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(self.proxy.text(SOCKET=self.socket, HTTP=str(self.http_port), OTHER=str(free_port()),
                                    DIR=self.scene.path("first.files"),
                                    HOLD=os.path.join(ROOT, "packaging", "hold.lua")))


class Questions(threading.Thread):
    """Sends requests to a server that does not speak plain HTTP, with a new connection for each request."""

    SAY = {"redis": (b"PING\r\n", b"+PONG"), "pgsql": (bytes.fromhex("0000000804d2162f"), b"N"),
           "https": (b"GET / HTTP/1.1\r\nHost: zoo\r\nConnection: close\r\n\r\n", b"HTTP/1.1 200")}

    def __init__(self, port, speaks):
        super().__init__(daemon=True)
        self.port, self.said, self.ok, self.errors, self.over = port, self.SAY[speaks], 0, [], threading.Event()
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if speaks == "https" else None
        if self.tls:  # Skip verification, because each task generates its own certificate.
            self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        self.start()

    def connect(self):
        plain = socket.create_connection(("127.0.0.1", self.port), 10)
        return self.tls.wrap_socket(plain) if self.tls else plain

    def run(self):
        while not self.over.wait(0.02):
            try:
                with self.connect() as s:
                    s.sendall(self.said[0])
                    answer = s.recv(100)
                check(answer.startswith(self.said[1]), f"answered {answer}")
                self.ok += 1
            except Exception as error:  # noqa: BLE001  Any exception counts as a failed request.
                self.errors.append(f"{time.time():.3f} {error}")

    def result(self, **_):
        self.over.set()
        self.join(20)
        return {"ok": self.ok, "failed": len(self.errors), "errors": self.errors}


def start_task(scene, sidecar, server, name, has_flags=True):
    port, own, folder = free_port(), free_port(), scene.path(f"{name}.files")
    shutil.copytree(os.path.join(PROGRAMS, "zoo"), folder, ignore=shutil.ignore_patterns("__pycache__"))
    places = {"@PORT@": str(port), "@OWN@": str(own), "@DIR@": folder}

    def placed(text):
        return re.sub("@[A-Z]+@", lambda m: places.get(m[0], m[0]), text)

    for path, _, files in os.walk(folder):
        for file in files:
            with open(os.path.join(path, file), "r+", encoding="utf-8") as f:
                text = placed(f.read())
                f.seek(0)
                f.truncate()
                f.write(text)
    os.chown(folder, WWW_DATA, WWW_DATA)
    if server.prepare:
        subprocess.run([*as_user(WWW_DATA), "/bin/sh", "-c", placed(server.prepare)], cwd=folder, check=True,
                       stdout=subprocess.DEVNULL)
    worker = {**server.worker, "command": [placed(word) for word in server.worker["command"]]}
    if not has_flags:
        worker.pop("socket", None)
        port = 0
    task = scene.task(sidecar, name, start=False,
                      more={"worker": worker, "task": {"listen": f"0.0.0.0:{port}"},
                            "gossip": {"bind": f"{HOST}:{free_port()}"}},
                      env={"HOME": folder, "PYTHONDONTWRITEBYTECODE": "1", "npm_config_update_notifier": "false"})
    task.folder, task.service_port, task.refused = folder, port, server.refused and placed(server.refused)
    return task.run_as(WWW_DATA).start()


def why_not_ready(task, reason=""):
    """Returns the output of `shoal health --ready` if the command fails and its output matches `reason`, else None."""
    done = subprocess.run([*task.inside, task.binary, "health", "--ready", "--control-socket",
                           task.settings["control"]["socket"]],
                          capture_output=True, text=True, timeout=20, check=False)
    said = done.stdout + done.stderr
    return said.strip() if done.returncode != 0 and re.search(reason, said) else None


def talk(haproxy, server, proxy):
    """Starts and returns a client that sends requests until its result() is called."""
    for protocol in server.speaks:
        if protocol in Questions.SAY and proxy.mode == "tcp":
            return Questions(haproxy.http_port, protocol)
    return Load(haproxy.http_port, seconds=60, clients=4, pause_ms=20, posts=server.posts,
                kind="mixed" if proxy.mode == "http" else "close")


def is_told_why(task, haproxy, reason):
    """Checks that the task reports `reason` within 10 s and is not in rotation. Returns the matching message."""
    task.log.wait_for('"event":"worker started"', 20)
    # Match only shoal's JSON lines, because the worker's output goes to the same log.
    said = rf'^{{"time".*"level":"(info|warn|error)".*({reason})'
    told = wait_until(lambda: task.log.find(said) or why_not_ready(task, reason), TOLD_WITHIN,
                      f"/{reason}/ from the task", every=0.2)
    if reason == "background":
        # A server that daemonizes may listen before it forks, so it can be in rotation until its first process exits.
        task.wait(TOLD_WITHIN)
    check(not haproxy.serves(task), "in rotation all the same")
    check(not task.running() or why_not_ready(task), "health --ready is green")
    return told


def start_proxy(scene, proxy):
    # A private network namespace avoids port conflicts with other programs on this machine.
    own_network([f"{HOST}/32"])
    os.chmod(scene.dir, 0o777)
    haproxy = ConfiguredHAProxy(scene, proxy).as_root().start()
    more = {"haproxy": proxy.settings, "gossip": {"bind": f"{HOST}:{free_port()}"}}
    return haproxy, scene.sidecar(haproxy, more=more)


def without_flags(server, proxy):
    def run(scene):
        haproxy, sidecar = start_proxy(scene, proxy)
        task = start_task(scene, sidecar, server, "first", has_flags=False)
        task.log.wait_for('"event":"worker ready"', 40)
        task.service_port = task.get("/v1/status")["task"]["port"]
        haproxy.wait_serves(task)
        load = talk(haproxy, server, proxy)
        haproxy.wait_requests(20)
        result = load.result(more_than=10)
        check(result["failed"] == 0 and result["ok"] > 10, f"the clients saw {result}")
        check(task.stop(30) == 0, "the task did not end with 0")
    return run


def pair(server, proxy):
    def run(scene):
        haproxy, sidecar = start_proxy(scene, proxy)
        first = start_task(scene, sidecar, server, "first")
        if first.refused or proxy.refused:
            scene.say(is_told_why(first, haproxy, first.refused or proxy.refused))
            return
        haproxy.wait_serves(first)
        load = talk(haproxy, server, proxy)
        second = start_task(scene, sidecar, server, "second")
        haproxy.wait_serves(second)
        haproxy.wait_requests(50)
        check(first.stop(30) == 0, "the first task did not end with 0")
        check(not first.log.find("worker did not stop in time"), "the first worker had to be killed")
        haproxy.reload()
        haproxy.wait_serves(second)
        haproxy.wait_requests(10)
        result = load.result(more_than=50)
        check(result["failed"] == 0 and result["ok"] > 50,
              f"{result['failed']} of {result['ok'] + result['failed']} failed: {result['errors']}")
        check(second.running(), "the second task has ended")
    return run


def sample_of(fit):
    """Returns a subset of the pairs in `fit` that covers every server and every HAProxy configuration."""
    chosen, met = [], Counter()
    # Give each uncovered item a partner, preferring little-used partners that shoal does not refuse.
    for mine in [*SERVERS, *PROXIES]:
        if met[mine] == 0:
            best = min((p for p in fit if mine in p),
                       key=lambda p: (0, 0) if p[0].refused and not p[1].refused else (
                           bool(p[0].refused) + bool(p[1].refused) + 1, met[p[0]] + met[p[1]]))
            chosen.append(best)
            met.update(best if not (best[0].refused or best[1].refused) else [mine])
    return chosen


def add_tests(place):
    fit = [(server, proxy) for server in SERVERS for proxy in PROXIES if set(server.speaks) & set(proxy.takes)]
    sample = sample_of(fit)
    for server, proxy in [*sample, *((s, p) for s, p in fit if not (s.refused and p.refused))]:
        function = test(seconds=150, home=None if (server, proxy) in sample else "long-zoo")(pair(server, proxy))
        function.__name__ = f"test_zoo_{server.name}_behind_{proxy.name}"
        place[function.__name__] = function
    for server in WITHOUT_FLAGS:
        proxy = next(p for p in PROXIES if set(server.speaks) & set(p.takes) and not p.refused)
        function = test(seconds=150, home="long-zoo" if server in SERVERS else None)(without_flags(server, proxy))
        function.__name__ = f"test_zoo_{server.name}_without_flags"
        place[function.__name__] = function


add_tests(globals())
