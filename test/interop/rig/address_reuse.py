"""Sets up tests in which another service takes over the address and port of a dead task.

Host 1 runs a sidecar and an HAProxy with two backends. The reused address is port 9000 on host 2."""
import json
import subprocess

from rig import POOL, PYTHON, WORKER, HAProxy, Worker, check, merged, wait_until
from rig.hosts import shoal_on

OTHER = "other"
ANOTHER_KEY = "YW5vdGhlciBjbHVzdGVyJ3Mga2V5LCAzMiBieXRlcy4="
ASK = """
import collections, http.client, json, sys, time
seen, end = collections.Counter(), time.monotonic() + float(sys.argv[3])
while time.monotonic() < end:
    try:
        connection = http.client.HTTPConnection(sys.argv[1], timeout=float(sys.argv[4]))
        connection.request("GET", "/", headers={"Host": sys.argv[2]})
        seen[connection.getresponse().headers["x-worker"] or "nobody"] += 1
    except OSError:
        seen["nobody"] += 1
    time.sleep(0.02)
print(json.dumps(seen))
"""


class ReusedAddress:
    def __init__(self, scene, hosts, slots=0, more=None, **haproxy_settings):
        self.scene, self.hosts = scene, hosts
        self.haproxy = HAProxy(scene, pools=(POOL, OTHER), hold=False, slots=slots)
        self.start_haproxy()
        method = {"method": "slots"} if slots else {}
        self.proxy = shoal_on(scene, hosts, 1, "proxy", merged({
            "role": "sidecar", "node": {"name": "proxy"}, "gossip": {"profile": "local"},
            "haproxy": {"socket": self.haproxy.socket, "backend": POOL, "grace": "10s", "reconcile_interval": "1s",
                        **method, **haproxy_settings}}, more or {})).start()

    def start_haproxy(self, *words):
        command = self.hosts.on(1, "haproxy", "-db", "-f", self.haproxy.config, *words)
        self.haproxy.program = self.scene.run("haproxy", command)
        wait_until(lambda: self.haproxy.servers() is not None, 10, "HAProxy's runtime socket")

    def task(self, host, name, backend=POOL, **more):
        log = self.scene.path(f"{name}.worker")
        task = shoal_on(self.scene, self.hosts, host, name, merged({
            "role": "task", "node": {"name": name}, "gossip": {"profile": "local", "join": "10.77.0.1"},
            "task": {"backend": backend, "listen": "0.0.0.0:9000"},
            "worker": {"command": [PYTHON, WORKER, "--name", name, "--log", log]}},
            more))
        task.worker = Worker(log)
        return task.start()

    def serving_task(self, host, name):
        task = self.task(host, name)
        wait_until(lambda: self.serves(host), 30, f"{name} in rotation")
        return task

    def start_other(self, is_ready):
        """Starts a task of the backend OTHER at the reused address.

        If `is_ready` is false, the task never becomes ready, although its worker responds to requests."""
        self.task(2, "new", OTHER, **({} if is_ready else {"worker": {"ready": "notify"}}))
        self.wait_answers("new")

    def foreign_task(self):
        """Starts a task at the reused address that belongs to another gossip cluster, so the sidecar cannot see it."""
        task = self.task(2, "new", gossip={"key": ANOTHER_KEY, "join": "10.77.0.9"})
        self.wait_answers("new")
        return task

    def wait_answers(self, name):
        wait_until(lambda: name in self.answers(0.1, host=2, at="10.77.0.2:9000"), 30, f"{name} to answer")

    def row(self, host):
        return next((row for row in self.haproxy.servers() or [] if row.address == f"10.77.0.{host}"), None)

    def serves(self, host):
        row = self.row(host)
        return row is not None and row.in_rotation

    def answers(self, seconds, backend=POOL, host=1, at=None, patience=0.5):
        at = at or f"127.0.0.1:{self.haproxy.http_port}"
        command = self.hosts.on(host, PYTHON, "-c", ASK, at, backend, str(seconds), str(patience))
        return json.loads(subprocess.run(command, check=True, capture_output=True, timeout=seconds + 30).stdout)

    def vanish(self, task):
        """Cuts host 2 off the network and then kills `task`, so that the sidecar does not see the task exit."""
        self.hosts.drop(2, "")
        task.kill()

    def check_not_reached(self, seconds=3, patience=0.5):
        seen = self.answers(seconds, patience=patience)
        check("new" not in seen, f"the backend's clients were answered by {seen}")
        return seen
