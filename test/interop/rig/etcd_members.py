"""Provides helpers for tests in which sidecars discover tasks through etcd."""
import http.server
import json
import re
import threading

from rig import Relay, Say, etcd, free_port, hold_true, wait_until

PLACE = "127.0.0.1"
TTL_SECONDS = 2  # This is the shortest lease that etcd grants with the tests' election timeout.


class Place:
    """Runs an HTTP server on a free port. The server does not register in etcd, so a test writes its key."""

    def __init__(self):
        self.port = free_port()
        name = str(self.port).encode()

        class Answer(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):  # pylint: disable=invalid-name
                self.send_response(200)
                self.send_header("Content-Length", str(len(name)))
                self.end_headers()
                self.wfile.write(name)

            def log_message(self, *_):
                pass

        self._server = http.server.ThreadingHTTPServer((PLACE, self.port), Answer)
        self._server.daemon_threads = True
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    @property
    def address(self):
        return f"{PLACE}:{self.port}"

    def close(self):
        self._server.shutdown()
        self._server.server_close()


class EtcdSidecar:
    """Runs an etcd node, an HAProxy, and a sidecar that reads its servers from etcd."""

    def __init__(self, scene, more=None, gossip=False, relay=False, **haproxy):
        self.scene, self.cluster = scene, etcd.Cluster(scene)
        self.haproxy = scene.haproxy(bare=True, **haproxy)
        self.relay = Relay(scene, self.haproxy) if relay else None
        settings = {**self.cluster.settings(gossip), **(more or {})}
        self.proxy = scene.sidecar(self.haproxy, socket_path=self.relay.path if relay else None, more=settings)
        # The sidecar would temporarily refuse any key that it reads before it has connected to HAProxy.
        self.proxy.log.wait_for(Say.HAPROXY_UP, 20)

    def put(self, key, value, lease=None):
        self.cluster.put(etcd.PREFIX + key, getattr(value, "address", value), lease)

    def delete(self, key):
        self.cluster.delete(etcd.PREFIX + key)

    def serves(self, *places, timeout=10):
        etcd.wait_served(self.haproxy, *places, timeout=timeout)

    def holds(self, seconds, *places):
        ports = {place.port for place in places}
        hold_true(lambda: etcd.served_ports(self.haproxy) == ports, seconds, f"{sorted(ports)} serve")

    def fill(self, count):
        """Starts `count` HTTP servers, writes an etcd key for each, and returns them once they are in rotation."""
        places = [Place() for _ in range(count)]
        self.cluster.put_many((f"{etcd.PREFIX}web-{i + 1}", place.address) for i, place in enumerate(places))
        self.serves(*places)
        return places

    def says(self, event, since=0, timeout=10):
        return json.loads(self.proxy.log.wait_for(f'"event":"{event}', timeout, since))

    def status(self):
        return json.loads(self.proxy.command("status", "-o", "json"))["sidecar"]

    def servers(self):
        return {s.name: s for s in self.haproxy.servers()}

    def changes(self):
        """Returns the sidecar's commands that modified HAProxy, leaving out read-only commands."""
        return [line for line in self.relay.commands() if re.match(rb"add |del |set |enable |disable ", line)]


def task_of(scene, cluster, name, wait=True, worker=(), gossip=False, join=(), task=None, **settings):
    more = cluster.settings(gossip, **{"ttl": f"{TTL_SECONDS}s", **settings})
    if task:
        more["task"] = task
    made = scene.task(join, name, worker=worker, more=more)
    made.key = etcd.PREFIX + name
    if wait:
        wait_there(cluster, made)
    return made


def value_of(cluster, task):
    return cluster.get(task.key).get(task.key)


def wait_there(cluster, task, timeout=15):
    value = wait_until(lambda: value_of(cluster, task), timeout, f"{task.key} stands in etcd", every=0.05)
    if value[0] != "{":
        task.service = int(value.rsplit(":", 1)[1])
    return value


def row_of(task):
    return json.loads(task.command("status", "-o", "json"))["task"]["etcd"]


def wait_all_serve(haproxies, *who, timeout=20):
    for haproxy in haproxies:
        etcd.wait_served(haproxy, *who, timeout=timeout)
