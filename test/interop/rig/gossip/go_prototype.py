"""Imitates the sidecar of shoal's earlier prototype in Go, following the prototype's code rather than its README.

A task sends the serf query `announce` to enter rotation, and `depart` to be drained. The prototype accepts every
`announce`, and adds a HAProxy server that has the task's node name and no health check. It ignores `depart`. When the
task has left the cluster, the prototype sets the server to `drain`. It never deletes a server."""
from rig import free_port, wait_until
from rig.gossip.peer import Peer
from rig.gossip.wire import DEAD, SERF_LEAVE, SERF_QUERY, SERF_RESPONSE, USER, field, fields, pack


class GoSidecar(Peer):
    def __init__(self, haproxy, name="go-proxy", port=None):
        super().__init__(name, port or free_port(), {"role": "sidecar"})
        self._haproxy, self._tasks = haproxy, {}  # `_tasks` maps each node name to its backend.
        self.departs = 0

    @property
    def gossip(self):
        return f"127.0.0.1:{self.port}"

    def _take(self, heard):
        super()._take(heard)
        if heard.serf == SERF_QUERY:
            self._take_query(heard)
        elif heard.serf == SERF_LEAVE or (heard.kind == DEAD and heard.body["From"] == heard.body["Node"]):
            node = heard.body["Node"].decode()
            if node in self._tasks:
                self._haproxy.tell(f"set server {self._tasks.pop(node)}/{node} state drain")

    def _take_query(self, heard):
        body = heard.body
        self.departs += body["Name"] == b"depart"
        if body["Name"] != b"announce":
            return
        said, node = fields(body["Payload"]), body["SourceNode"].decode()
        self._tasks[node] = said[2].decode()
        self._haproxy.tell(f"add server {self._tasks[node]}/{node} 127.0.0.1:{said[1]}")
        self._haproxy.tell(f"set server {self._tasks[node]}/{node} state ready")
        answer = {"Flags": 0, "From": self.name, "ID": body["ID"], "LTime": body["LTime"], "Payload": field(1, 1)}
        self._say(bytes([USER, SERF_RESPONSE]) + pack(answer), ("127.0.0.1", body["Port"]))


def wait_served_by_go(haproxy, task, timeout=15):
    wait_until(lambda: any(s.name == task.name and s.in_rotation for s in haproxy.servers()), timeout,
               f"{task.name} in rotation by the Go sidecar")
