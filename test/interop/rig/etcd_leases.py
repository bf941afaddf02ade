"""Checks that leased etcd keys survive a fault, and runs etcd's own proxies in front of a cluster."""
import json
import socket
import time

from rig import check, etcd, free_port, wait_until

TTL_SECONDS = 4
AWAY = "etcd is not followed"
WARNING = r'"level":"warn","event":"[^"/]*etcd'


def written(cluster):
    """Returns {key: (creation revision, lease)}. The value changes if a key expires and is written again."""
    answer = json.loads(cluster.ctl("get", "--prefix", etcd.PREFIX, "-w", "json"))
    return {kv["key"]: (kv["create_revision"], kv.get("lease")) for kv in answer.get("kvs", [])}


class Keys:
    """Records the keys that are in etcd at construction, so that a test can check that none is lost later."""

    def __init__(self, cluster):
        self._cluster, self._first = cluster, written(cluster)
        check(self._first, "no key stands in etcd")

    def outlive(self, what):
        """Waits long enough for any unrenewed lease to expire, and checks that the keys are unchanged.

        `what` names the fault for the error message."""
        time.sleep(TTL_SECONDS + 0.5)
        found = written(self._cluster)
        check(found == self._first, f"after {what} etcd has {found}, not {self._first}")


class Front:
    """Runs `etcd grpc-proxy` or `etcd gateway` in front of a cluster. `settings` points shoal at this proxy."""

    def __init__(self, cluster, kind, *options):
        self._cluster, self._port = cluster, free_port()
        argv = ["etcd", kind, "start", "--listen-addr", f"127.0.0.1:{self._port}",
                "--endpoints", ",".join(node.address for node in cluster.nodes), *options]
        if kind == "grpc-proxy":  # The proxy connects to its own advertised URL, and etcd 3.5 exits if that fails.
            argv += ["--advertise-client-url", f"127.0.0.1:{self._port}"]

        def accepts():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self._port)) == 0
        cluster.scene.run(kind, argv)
        wait_until(accepts, 15, f"etcd {kind} listens")

    def settings(self, gossip=False, **more):
        return self._cluster.settings(gossip, endpoints=[f"http://127.0.0.1:{self._port}"], **more)
