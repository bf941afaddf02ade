"""How soon a change in etcd is felt by who sends requests: the sidecar, and beside it a controller that writes
haproxy.cfg and reloads, and Traefik.

One etcd, three proxies in front of the same three servers, and a client at each that asks for ever, each time on a
fresh connection. In each round a fourth server's keys are put, and deleted two seconds later. Of each:

    put       from etcd's answer to the put until the first answer from the new server
    delete    from etcd's answer to the delete until the last answer from the old one; 0 where that came before

interop/programs/etcd_controller.py is the controller: haproxy -c, rename, -sf. Its own work is a millisecond or two.
"""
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
    """Each time that `name` answers."""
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
    """One connection to etcd, so that nothing is measured but the change."""

    def __init__(self, cluster):
        self._connection = http.client.HTTPConnection("127.0.0.1", cluster.nodes[0].port, timeout=5)

    def do(self, what, entries):
        """`put` or `delete_range` of all (key, value) in one transaction. When the answer was there."""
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
    """([ms from each put to the first answer], [ms from each delete to the last one])."""
    times, coming, going = client.times(), [], []
    for (put, deleted), end in zip(changes, [put for put, _ in changes[1:]] + [float("inf")]):
        answers = [t for t in times if put <= t < end]
        if answers:
            coming.append((answers[0] - put) * 1000)
            going.append(max(answers[-1] - deleted, 0) * 1000)
    return coming, going


def measured(rounds):
    """A table's head and rows."""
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
        time.sleep(SECONDS_OUT)  # Until all are at rest.
        clients = {name: Client(proxy.http_port, "fourth") for name, proxy in proxies.items()}
        changes = []
        for _ in range(rounds):
            put = gateway.do("put", entries)
            time.sleep(SECONDS_IN)  # The time in which it has to answer.
            deleted = gateway.do("delete_range", entries)
            time.sleep(SECONDS_OUT)  # And in which it has to fall silent.
            changes.append((put, deleted))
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
