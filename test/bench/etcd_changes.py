"""Measures how soon a change in etcd affects clients' requests. It compares shoal's sidecar, Traefik, and a controller
that rewrites haproxy.cfg and reloads HAProxy.

The three proxies share one etcd and three servers. Each proxy has a client that keeps sending requests, each on a new
connection. In each round, the keys of a fourth server are put into etcd and deleted two seconds later. Two times are
measured:

    put       from etcd's confirmation of the put until the fourth server's first response, or 0 if that came earlier
    delete    from etcd's confirmation of the delete until that server's last response, or 0 if that came earlier

The controller is interop/programs/etcd_controller.py. It checks the new file with `haproxy -c`, renames it into place,
and reloads with `haproxy -sf`. Its own code takes only a millisecond or two."""
import base64
import http.client
import json
import multiprocessing
import os
import socket
import statistics
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
import traefik  # noqa: E402
import ways  # noqa: E402
from rig import Scene, etcd  # noqa: E402

SECONDS_IN, SECONDS_OUT = 2.0, 2.0
PAUSE = 0.0005


def ask_for_ever(port, name, ended, found):
    """Sends requests until `ended` is set, then writes the times of server `name`'s responses to the pipe `found`."""
    times = []
    request = b"GET / HTTP/1.1\r\nHost: bench\r\nConnection: close\r\n\r\n"
    wanted = f"x-worker: {name}\r\n".encode()
    while not ended.is_set():
        try:
            with socket.create_connection(("127.0.0.1", port), 5) as s:
                s.sendall(request)
                answer = b""
                while part := s.recv(65536):
                    answer += part
        except OSError:
            continue
        if wanted in answer.lower():
            times.append(time.monotonic())
        time.sleep(PAUSE)
    found.send(times)


class Client:
    def __init__(self, port, name):
        self._ended = multiprocessing.Event()
        self._here, there = multiprocessing.Pipe()
        self._process = multiprocessing.Process(target=ask_for_ever, args=(port, name, self._ended, there))
        self._process.start()

    def times(self):
        self._ended.set()
        times = self._here.recv()
        self._process.join()
        return times


class Gateway:
    """Keeps one connection to etcd open, so that the measurements do not include connecting."""

    def __init__(self, cluster):
        self._connection = http.client.HTTPConnection("127.0.0.1", cluster.nodes[0].port, timeout=5)

    def do(self, what, entries):
        """Applies `what` ("put" or "delete_range") to all (key, value) entries in one transaction.

        Returns the monotonic time of etcd's response."""
        names = ("key", "value") if what == "put" else ("key",)
        changes = [{f"request_{what}": {name: base64.b64encode(text.encode()).decode()
                                        for name, text in zip(names, entry)}} for entry in entries]
        self._connection.request("POST", "/v3/kv/txn", json.dumps({"success": changes}))
        answer = self._connection.getresponse()
        answer.read()
        assert answer.status == 200, answer.status
        return time.monotonic()


def row(name, ms):
    ms = sorted(ms)
    cells = (ms[0], statistics.median(ms), ms[int(len(ms) * 0.9)], ms[-1])
    return [name, *(f"{cell:.1f}" for cell in cells), len(ms)]


def felt(client, changes):
    """Returns two lists of milliseconds: from each put to the first response, and from each delete to the last.

    A round begins when its put is sent, because a proxy can act on the put before etcd's confirmation arrives here."""
    times, coming, going = client.times(), [], []
    for (sent, put, deleted), end in zip(changes, [sent for sent, _, _ in changes[1:]] + [float("inf")]):
        answers = [t for t in times if sent <= t < end]
        if answers:
            coming.append(max(answers[0] - put, 0) * 1000)
            going.append(max(answers[-1] - deleted, 0) * 1000)
    return coming, going


def measured(rounds):
    """Runs the benchmark, and returns the header and the rows of its table."""
    scene = Scene()
    try:
        cluster = etcd.Cluster(scene)
        servers = [etcd.Backend(cluster, f"web-{number}") for number in (1, 2, 3)]
        fourth = etcd.Backend(cluster, "fourth")
        haproxy = scene.haproxy()
        scene.sidecar(haproxy, more={**cluster.settings(), "log": {"level": "info"}})
        theirs = etcd.ControlledHAProxy(cluster, careful=False)
        for one in (haproxy, theirs):
            etcd.wait_served(one, *servers, fourth)
        proxies, entries = {"sidecar": haproxy, "controller": theirs}, [(fourth.key, fourth.address)]
        why = ways.why_not_here(ways.Traefik)
        if not why:
            proxy = proxies["Traefik"] = traefik.Proxy(cluster)
            cluster.put_many(proxy.entry(server.name, server.address) for server in servers)
            ways.wait_serving(proxy, len(servers))
            entries.append(proxy.entry(fourth.name, fourth.address))
        gateway = Gateway(cluster)
        gateway.do("delete_range", entries)
        time.sleep(SECONDS_OUT)  # Let the proxies settle.
        clients = {name: Client(proxy.http_port, "fourth") for name, proxy in proxies.items()}
        changes = []
        for _ in range(rounds):
            sent = time.monotonic()
            put = gateway.do("put", entries)
            time.sleep(SECONDS_IN)  # The fourth server must start getting requests within this time.
            deleted = gateway.do("delete_range", entries)
            time.sleep(SECONDS_OUT)  # The fourth server must stop getting requests within this time.
            changes.append((sent, put, deleted))
        times = {name: felt(client, changes) for name, client in clients.items()}
        rows = [row(f"{what}: {name}", both[i]) for i, what in enumerate((
            "put to first response", "delete to last response"))
                for name, both in times.items() if both[i]]
        if why:
            rows.append(["Traefik", why, *[""] * 4])
        return ["ms", "min", "median", "p90", "max", "rounds"], rows
    finally:
        scene.close(remove=True)


if __name__ == "__main__":
    sys.exit("a part of test/bench/run: test/bench/run etcd")
