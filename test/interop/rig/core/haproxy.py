"""Runs a real HAProxy for a test and reads its server table. A "pool" is a HAProxy backend."""
import contextlib
import csv
import os
import re
import socket
import threading
import time

from rig.core.checks import Failure, check, wait_until
from rig.core.constants import POOL, ROOT
from rig.core.ports import free_port
from rig.core.privileges import keeping

# These bits of srv_admin_state keep a server out of rotation. 0x04 (`disabled` in the configuration) is omitted,
# because it stays set after the server is enabled.
_ADMIN_HOLDS = 0x1B | 0x20 | 0x40


class Server:
    """One row of `show servers state`."""

    def __init__(self, words):
        self.backend, self.name, self.address = words[1], words[3], words[4]
        self.operational, self.admin, self.weight = int(words[5]), int(words[6]), int(words[7])
        self.port = int(words[18])

    @property
    def in_rotation(self):
        return self.operational == 2 and not self.admin & _ADMIN_HOLDS and self.weight > 0

    def belongs_to(self, node):
        return self.name.startswith(f"shoal-{node}-")

    def __repr__(self):
        where = f"{self.backend}/{self.name} {self.address}:{self.port}"
        return f"{where} op={self.operational} admin={self.admin} weight={self.weight}"


def runtime(path, command, timeout=3):
    """Sends one command on a new connection to a runtime socket, and returns the whole response.

    A `show` command that gets no response is retried once, because HAProxy 3.x drops a connection that it accepted just
    before a reload."""
    if command.startswith("show "):
        with contextlib.suppress(ConnectionResetError, BrokenPipeError):
            if answer := _runtime_once(path, command, timeout):
                return answer
    return _runtime_once(path, command, timeout)


def _runtime_once(path, command, timeout):
    with socket.socket(socket.AF_UNIX) as s:
        s.settimeout(timeout)
        s.connect(path)
        s.sendall(command.encode() + b"\n")
        answer = b""
        while True:
            part = s.recv(65536)
            if not part:
                return answer.decode("utf-8", "replace")
            answer += part


def servers_in(path, pool=POOL):
    """Returns the backend's servers, or None if HAProxy does not respond. The list omits the server `next`, which only
    forwards requests to the new HAProxy process after a reload."""
    try:
        table = runtime(path, f"show servers state {pool}")
    except OSError:
        return None
    rows = [line.split() for line in table.splitlines() if line and not line.startswith("#")]
    return [Server(words) for words in rows if len(words) >= 19 and words[3] != "next"]


class HAProxy:
    """A real HAProxy with a configuration derived from packaging/haproxy.cfg. Calling `start` after `kill` restarts it
    with the same file."""

    def __init__(self, scene, name="haproxy", pools=(POOL,), tcp_pools=(), bare=False, hold=True, balance=None,
                 extra_backends="", slots=0):
        """Writes the configuration, but does not start HAProxy.

        - The first of `pools` is the default backend. Requests reach the others with the header `Host: NAME`.
        - Each of `tcp_pools` listens on its own port.
        - `slots` is the number of placeholder servers that `server-template` declares in each HTTP backend.
        - `hold` makes requests wait while their backend has no server.
        - `bare` removes that waiting, `option redispatch` and `retry-on`, so that HAProxy cannot mask shoal's
          mistakes."""
        self.slots = slots
        self.scene, self.name = scene, name
        self.http_port, self.tcp_ports = free_port(), {pool: free_port() for pool in tcp_pools}
        self.socket = scene.path(f"{name}.sock")
        self.config = scene.path(f"{name}.cfg")
        self.program, self.inside = None, ()
        scene.haproxies.append(self)
        self.configure(pools, bare, hold, balance, extra_backends)

    def configure(self, pools=(POOL,), bare=False, hold=True, balance=None, extra_backends=""):
        with open(os.path.join(ROOT, "packaging", "haproxy.cfg"), encoding="utf-8") as f:
            text = f.read()
        lines = [(r"stats socket \S+ mode 660", f"stats socket {self.socket} mode 600"),
                 (r"lua-load \S+", f"lua-load {os.path.join(ROOT, 'packaging', 'hold.lua')}"),
                 (r"bind :\S+", f"bind 127.0.0.1:{self.http_port}")]
        for pattern, line in lines:
            text, found = re.subn(rf"(?m)^( *){pattern}", rf"\g<1>{line}", text)
            check(found == 1, f"packaging/haproxy.cfg has {found} lines with /{pattern}/")
        # Without this line, HAProxy spends most of its startup loading the system's CAs for its unused HTTP client.
        text = text.replace("global\n", "global\n    httpclient.ssl.verify none\n", 1)
        text = text.replace("/var/run/haproxy/handover", self.scene.path(f"{self.name}-next"))
        head, name, rest = text.partition("\nbackend shoal ")
        check(name, "packaging/haproxy.cfg has no backend shoal")
        pool_lines, name, tcp_lines = rest.partition("#listen db\n")
        check(name, "packaging/haproxy.cfg has no example for TCP")
        head = head.replace("default_backend shoal", "\n    ".join([f"default_backend {pools[0]}"] + [
            f"use_backend {pool} if {{ req.hdr(host) {pool} }}" for pool in pools[1:]]))
        if balance:
            head, found = re.subn(r"(?m)^( *)balance \S+", rf"\g<1>balance {balance}", head)
            check(found == 1, f"packaging/haproxy.cfg has {found} lines with balance")
        if bare or not hold:
            head = re.sub(r"(?m)^frontend next\n( .*\n)+", "", head)
        if self.slots:
            pool_lines += f"    server-template shoal- 1-{self.slots} 127.0.0.1:1 disabled check inter 500ms\n"
        for pool in pools:
            head += f"\nbackend {pool} {pool_lines}"
        for pool, port in self.tcp_ports.items():
            head += f"\nlisten {pool}\n" + re.sub(r"(?m)^#", "", tcp_lines).replace(":5432", f"127.0.0.1:{port}")
        text = head + extra_backends
        without = ["option redispatch", "retry-on", "http-request disable-l7-retry"] if bare else []
        if bare or not hold:
            without += ["lua-load", r"\S+-request (content )?lua\.shoal_hold", "(use-)?server next", "tcp-response",
                        r"http-\S+ .*txn\.shoal_(next|backend)", r"(set-var|ignore-persist) .*proc\.shoal_"]
        for line in without:
            text = re.sub(rf"(?m)^ *{line}.*\n", "", text)
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(text)

    def add_global(self, *lines):
        with open(self.config, encoding="utf-8") as f:
            text = f.read()
        with open(self.config, "w", encoding="utf-8") as f:
            f.write(text.replace("global\n", "global\n" + "".join(f"    {line}\n" for line in lines), 1))
        return self

    def as_root(self):
        """Gives HAProxy the capabilities that the keywords `user` and `chroot` need."""
        self.inside = keeping("chown", "dac_override", "fowner", "kill", "setgid", "setuid", "sys_chroot")
        return self

    def start(self, wait=True):
        check(self.program is None or not self.program.running(), "HAProxy runs already")
        if os.path.exists(self.socket):
            os.unlink(self.socket)
        self.program = self.scene.run(self.name, [*self.inside, "haproxy", "-db", "-f", self.config])
        if not wait:
            return self
        wait_until(lambda: self.servers() is not None or not self.program.running(), 10, "HAProxy's runtime socket")
        check(self.program.running(), "HAProxy did not start:\n" + self.program.log.tail())
        return self

    def kill(self):
        self.program.kill()

    @property
    def pid(self):
        return self.program.pid

    def running(self):
        return self.program is not None and self.program.running()

    def info(self):
        """Returns `show info` as a dictionary, which is empty if HAProxy does not respond."""
        try:
            text = runtime(self.socket, "show info")
        except OSError:
            return {}
        return dict(line.split(": ", 1) for line in text.splitlines() if ": " in line)

    def version(self):
        return self.info().get("Version", "?")

    def tell(self, command):
        """Sends a command to the runtime socket and returns the response."""
        return runtime(self.socket, command, timeout=15).strip()

    def servers(self, pool=POOL):
        return servers_in(self.socket, pool)

    def server_of(self, node, pool=POOL):
        return next((s for s in self.servers(pool) or [] if s.belongs_to(node)), None)

    def in_rotation(self, node, pool=POOL):
        """Returns true if any server of the node is in rotation. A restarted task has two servers for a while."""
        return any(s.belongs_to(node) and s.in_rotation for s in self.servers(pool) or [])

    def sessions(self, pool=POOL):
        """Returns the number of sessions that the backend has had since this HAProxy process started."""
        row = next((row for row in self.tell(f"show stat {pool} 2 -1").splitlines() if ",BACKEND," in row), None)
        return int(row.split(",")[7]) if row else 0

    def wait_requests(self, count, pool=POOL):
        """Waits until `count` more requests have reached the backend. Unlike a sleep, this adapts to a slow machine."""
        goal = self.sessions(pool) + count
        wait_until(lambda: self.sessions(pool) >= goal, 30, f"{count} more requests for {pool}", every=0.05)

    def slot_at(self, port, pool=POOL):
        """Returns the `server-template` server that points to this port, preferring one in rotation, or None."""
        rows = [s for s in self.servers(pool) or [] if s.port == port and re.fullmatch(r"shoal-\d+", s.name)]
        return max(rows, key=lambda s: s.in_rotation, default=None)

    def wait_in_rotation(self, *nodes, timeout=15, pool=POOL):
        """Waits until the nodes are in rotation. The first call after a task's start also waits until the task itself
        knows that it is in rotation."""
        try:
            wait_until(lambda: all(self.in_rotation(n, pool) for n in nodes), timeout,
                       f"{', '.join(nodes)} in rotation")
        except Failure as failure:
            raise type(failure)(f"{failure}; HAProxy has {self.servers(pool)}") from None
        for task in self.scene.shoals:
            if task.name in nodes and task.control_socket and not task.has_settled:
                task.has_settled = True
                self.scene.settle(task)

    def wait_out_of_rotation(self, node, timeout=15, pool=POOL):
        wait_until(lambda: not self.in_rotation(node, pool), timeout, f"{node} out of rotation")

    def wait_deleted(self, node, timeout, pool=POOL):
        wait_until(lambda: self.servers(pool) is not None and self.server_of(node, pool) is None, timeout,
                   f"{node}'s server deleted", every=0.05)


class RotationWatch:
    """Polls a backend every 5 ms and records each change in the set of servers in rotation."""

    def __init__(self, haproxy, pool=POOL):
        self._haproxy, self._pool, self._stop = haproxy, pool, threading.Event()
        self.history = []  # Each entry is (monotonic time, frozenset of server names).
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        while not self._stop.is_set():
            rows = self._haproxy.servers(self._pool)
            if rows is not None:
                names = frozenset(r.name for r in rows if r.in_rotation)
                if not self.history or self.history[-1][1] != names:
                    self.history.append((time.monotonic(), names))
            time.sleep(0.005)

    def stop(self):
        self._stop.set()
        self._thread.join(5)
        return self.history


def row_of(table, node):
    """Returns the fields of the node's row in `table`, a saved output of `show servers state`, or None."""
    for line in table.splitlines():
        words = line.split()
        if len(words) >= 19 and words[3].startswith(f"shoal-{node}-"):
            return words
    return None


def serves_at(haproxy, *wanted):
    """Returns true if the servers in rotation have exactly the `wanted` addresses."""
    return {s.address for s in haproxy.servers() or [] if s.in_rotation} == set(wanted)


def in_flight(haproxy):
    """Returns HAProxy's count of the requests in flight at the servers of the backend POOL."""
    rows = csv.DictReader(runtime(haproxy.socket, f"show stat {POOL} 4 -1").lstrip("# ").splitlines())
    return sum(int(row["scur"]) for row in rows if row["svname"] != "BACKEND")
