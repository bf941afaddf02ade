"""A real HAProxy, and its table of servers."""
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

_ADMIN_HOLDS = 0x1B | 0x20 | 0x40  # Not 4: `disabled` in the configuration, and enabled since.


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
    """One command on its own connection to a runtime socket; the whole answer. An old process of HAProxy 3 drops a
    connection that it has accepted just before a reload: a question is then put to the new one."""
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
    """The rows of a pool, without the one that leads to HAProxy's next process; None while HAProxy does not answer."""
    try:
        table = runtime(path, f"show servers state {pool}")
    except OSError:
        return None
    rows = [line.split() for line in table.splitlines() if line and not line.startswith("#")]
    return [Server(words) for words in rows if len(words) >= 19 and words[3] != "next"]


class HAProxy:
    """A real HAProxy as packaging/haproxy.cfg configures it. Its configuration stays, so that `start` after `kill` is a
    restart."""

    def __init__(self, scene, name="haproxy", pools=(POOL,), tcp_pools=(), bare=False, hold=True, balance=None,
                 extra_backends="", slots=0):
        """The first pool is the frontend's; another is reached by `Host: NAME`, a TCP pool on a port of its own.
        `slots`: so many in each pool, by a server-template. `bare`: no redispatch, no retry and no hold, so that
        nothing hides what shoal does."""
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
        # For a client that it never uses, HAProxy would read all the system's CAs: most of the time of each start.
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
        """For `user` and `chroot` in its configuration."""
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
        """`show info` as a map; {} while HAProxy does not answer."""
        try:
            text = runtime(self.socket, "show info")
        except OSError:
            return {}
        return dict(line.split(": ", 1) for line in text.splitlines() if ": " in line)

    def version(self):
        return self.info().get("Version", "?")

    def tell(self, command):
        """An operator's command; what HAProxy answers."""
        return runtime(self.socket, command, timeout=15).strip()

    def servers(self, pool=POOL):
        return servers_in(self.socket, pool)

    def server_of(self, node, pool=POOL):
        return next((s for s in self.servers(pool) or [] if s.belongs_to(node)), None)

    def in_rotation(self, node, pool=POOL):
        """A restarted task has two servers until the old one is deleted."""
        return any(s.belongs_to(node) and s.in_rotation for s in self.servers(pool) or [])

    def sessions(self, pool=POOL):
        """So many have reached the pool since this process began."""
        row = next((row for row in self.tell(f"show stat {pool} 2 -1").splitlines() if ",BACKEND," in row), None)
        return int(row.split(",")[7]) if row else 0

    def wait_requests(self, count, pool=POOL):
        """Until so many more have reached the pool: how many a load sends in a given time is up to the machine."""
        goal = self.sessions(pool) + count
        wait_until(lambda: self.sessions(pool) >= goal, 30, f"{count} more requests for {pool}", every=0.05)

    def slot_at(self, port, pool=POOL):
        """The slot that stands for whoever serves at this port."""
        rows = [s for s in self.servers(pool) or [] if s.port == port and re.fullmatch(r"shoal-\d+", s.name)]
        return max(rows, key=lambda s: s.in_rotation, default=None)

    def wait_in_rotation(self, *nodes, timeout=15, pool=POOL):
        """A task that is in rotation for the first time has also heard of it."""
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
    """Looks at a pool every few milliseconds and keeps each change of who is in rotation."""

    def __init__(self, haproxy, pool=POOL):
        self._haproxy, self._pool, self._stop = haproxy, pool, threading.Event()
        self.history = []  # (monotonic time, frozenset of server names)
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
    """The words of a node's row in a `show servers state` that a worker has written down."""
    for line in table.splitlines():
        words = line.split()
        if len(words) >= 19 and words[3].startswith(f"shoal-{node}-"):
            return words
    return None


def serves_at(haproxy, *wanted):
    """The servers in rotation are at these addresses and nowhere else."""
    return {s.address for s in haproxy.servers() or [] if s.in_rotation} == set(wanted)


def in_flight(haproxy):
    """Requests that the pool's servers have, as HAProxy counts them."""
    rows = csv.DictReader(runtime(haproxy.socket, f"show stat {POOL} 4 -1").lstrip("# ").splitlines())
    return sum(int(row["scur"]) for row in rows if row["svname"] != "BACKEND")
