"""Whether keys outlive a disturbance, and the proxies that may stand before etcd."""
import json
import socket
import time

from rig import check, etcd, free_port, wait_until

TTL_SECONDS = 4
AWAY = "etcd is not followed"
WARNING = r'"level":"warn","event":"[^"/]*etcd'


def written(cluster):
    """{key: (revision of its creation, lease)}: a key that was lost and put again has others."""
    answer = json.loads(cluster.ctl("get", "--prefix", etcd.PREFIX, "-w", "json"))
    return {kv["key"]: (kv["create_revision"], kv.get("lease")) for kv in answer.get("kvs", [])}


class Keys:
    """Those that stand in etcd now, which have to stay."""

    def __init__(self, cluster):
        self._cluster, self._first = cluster, written(cluster)
        check(self._first, "no key stands in etcd")

    def outlive(self, what):
        """What is left of any lease from before now."""
        time.sleep(TTL_SECONDS + 0.5)
        found = written(self._cluster)
        check(found == self._first, f"after {what} etcd has {found}, not {self._first}")


class Front:
    """`etcd grpc-proxy` or `etcd gateway` before a cluster; it stands for the cluster in a shoal's settings."""

    def __init__(self, cluster, kind, *options):
        self._cluster, self._port = cluster, free_port()
        argv = ["etcd", kind, "start", "--listen-addr", f"127.0.0.1:{self._port}",
                "--endpoints", ",".join(node.address for node in cluster.nodes), *options]
        if kind == "grpc-proxy":  # It connects to itself there, and 3.5 exits if it cannot.
            argv += ["--advertise-client-url", f"127.0.0.1:{self._port}"]

        def accepts():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self._port)) == 0
        cluster.scene.run(kind, argv)
        wait_until(accepts, 15, f"etcd {kind} listens")

    def settings(self, gossip=False, **more):
        return self._cluster.settings(gossip, endpoints=[f"http://127.0.0.1:{self._port}"], **more)
