"""Checks that the patch from `shoal doctor --diff` never makes a haproxy.cfg behave worse than the original.

Two HAProxies, called sides, share the same workers. The static side runs the original file, and shoal's side runs the
patched file. An ordeal is a method of Trial that stresses one side and returns the problems ("harms") that clients or
operators would see. The test fails on any problem that occurs only on shoal's side."""
import contextlib
import csv
import pathlib
import select
import socket
import ssl
import threading
import time

from rig import POOL, SHOAL, TimedOut, check, wait_until
from rig.twin.advice import Advice
from rig.twin.files import SECOND_TASK
from rig.twin.observations import Client, described, new_key
from rig.twin.pair import NEIGHBOUR, OUT, SERVING, Pair, eventually
from rig.twin.table import EXAMPLES, PLAIN, SECOND
from rig.twin.whole_file import LEGACY, LIMIT, WholeFile
from rig.twin.workers import HOSTNAME


class Visitor(Client):
    """A keep-alive client that connects again if HAProxy has closed its idle connection, as browsers do."""

    def __init__(self, side, host, key, uses_tls):
        super().__init__(side, key, port=int(side.fill("{peer_port}")) if uses_tls else None)
        self._host, self._uses_tls = host, uses_tls

    def connect(self):
        self.http.connect()
        if self._uses_tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            self.http.sock = context.wrap_socket(self.http.sock, server_hostname=HOSTNAME)

    def is_cut_off(self, seconds=0):
        """Returns true if HAProxy closes the connection within `seconds`, although no response has announced that."""
        sock = self.http.sock
        if not sock or not select.select([sock], [], [], seconds)[0]:
            return False
        sock.setblocking(False)
        try:
            return not sock.recv(1)
        except ssl.SSLWantReadError:  # HAProxy has only sent a session ticket.
            return False
        except OSError:
            return True
        finally:
            sock.settimeout(self.http.timeout)

    def visit(self):
        """Sends a request. Returns the worker's name or the error status, and what the worker and the client saw."""
        if self.is_cut_off():
            self.http.close()
        if not self.http.sock:
            self.connect()
        answer = self.ask(headers={"Host": self._host})
        return answer.outcome, described([answer])


class Trial:
    """Runs ordeals against both HAProxies. Each ordeal must leave the tasks a, b and c serving when it ends."""

    def __init__(self, scene, traits, keeps_lines=False, spoil=None):
        """Starts both sides. With `keeps_lines`, or if doctor says so, shoal's side keeps its `server` lines and no
        task is started. `spoil` plants a fault in the text of the patched file."""
        self.file = WholeFile(traits)
        self.pair = pair = Pair(scene, EXAMPLES["shipped"], PLAIN, SHOAL, self.file)
        self.farm = pair.farm
        self.advice = Advice(pair, 30)
        self.faults = self.advice.patch_plain_file(keeps_lines) + self.advice.check_lasting_reasons()
        if spoil:
            config = pathlib.Path(pair.shoal.config)
            config.write_text(spoil(config.read_text("utf-8")), "utf-8")
        for side in pair.sides:
            side.start()
        pair.sidecar.start().log.wait_for('"event":"HAProxy connected"', 20)
        for name in "" if self.advice.keeps_lines else SECOND_TASK + "abc":
            pair.start_task(name)
        for side in pair.sides:
            self._wait_until_serving(side)

    def run(self, ordeals):
        """Runs the named ordeals on both sides, and returns the error messages."""
        for ordeal in ordeals:
            original, patched = (self._undergo(ordeal, side) for side in self.pair.sides)
            self.pair.scene.say(f"{ordeal}: original {sorted(original)}, patched {sorted(patched)}")
            self.faults += [f"{ordeal}: only with the patch {harm}" for harm in sorted(patched - original)]
        return self.faults

    def _undergo(self, ordeal, side):
        """Runs one ordeal on one side. It first waits for the side's servers to recover, because an ordeal on the other
        side may have made the shared workers fail their checks."""
        self._wait_until_serving(side)
        wait_until(lambda: all(row.in_rotation for row in side.servers(LEGACY) or []), 40, f"{side.name}'s {LEGACY}")
        return getattr(self, ordeal)(side)

    @staticmethod
    def _wait_until_serving(side):
        wait_until(lambda: all(side.states()[name] == SERVING for name in "abc") and side.serves_second(), 40,
                   f"{side.name}'s servers")

    def _reload(self, side):
        side.reload()
        self._wait_until_serving(side)

    def _take_out(self, side, name):
        """Stops the task and returns any problems. The static side has no tasks, so it sets the server to `maint`."""
        if side is self.pair.static:
            side.tell(f"set server {SECOND if name == SECOND_TASK else POOL}/{name} state maint")
            return set()
        task = self.pair.tasks.pop(name)
        mark = task.log.mark()
        task.stop()
        is_confirmed = task.log.find("sidecar confirms the drain", mark)
        return set() if is_confirmed else {"a task's stop waits for a timeout"}

    def _bring_back(self, side, name):
        if side is self.pair.static:
            side.tell(f"set server {SECOND if name == SECOND_TASK else POOL}/{name} state ready")
        else:
            self.pair.start_task(name)
        self._wait_until_serving(side)

    @staticmethod
    def _times_down(side):
        rows = csv.DictReader(side.tell(f"show stat {POOL} 4 -1").lstrip("# ").splitlines())
        return sum(int(row["chkdown"] or 0) for row in rows)

    def _visitors(self, side):
        hosts = [POOL, SECOND] + [LEGACY] * self.file.has(f"req.hdr(host) {LEGACY}")
        return [Visitor(side, host, key, self.file.has("ssl crt")) for host in hosts for key in range(2, 8)]

    def _harms_of_idle(self, side, visitors, chosen):
        """Checks that the idle clients in the slice `chosen` are served like new clients, and returns the
        differences."""
        harms = set()
        for visitor, newcomer in list(zip(visitors, self._visitors(side)))[chosen]:
            with visitor, newcomer:
                harms |= self._differences("an idle client", visitor.visit(), newcomer.visit())
        return harms

    def _differences(self, who, visit, expected_visit):
        """Compares two results of Visitor.visit."""
        (worker, seen), (expected_worker, expected) = visit, expected_visit
        harms = {f"{who} gets {what} {sorted(seen[what] - expected[what])}"
                 for what in seen if seen[what] != expected[what]}
        if self.file.has("balance hash") and worker != expected_worker:
            harms.add(f"{who} reaches another worker")
        return harms

    @contextlib.contextmanager
    def _moved(self, side, old, new):
        """Points the `server` line of the worker `old` to the worker `new` for the duration of the `with` block."""
        config, workers = pathlib.Path(side.config), self.farm.workers
        before = config.read_text("utf-8")
        config.write_text(before.replace(f" {workers[old].address} ", f" {workers[new].address} "), "utf-8")
        yield
        config.write_text(before, "utf-8")
        self._reload(side)

    def idle_clients(self, side):
        """Checks idle keep-alive clients after a reload that changes the address of a server that shoal does not
        manage.

        Half of the clients are checked at once. The rest are checked after a task has stopped, which makes the old
        HAProxy process forward requests to the new process instead of using its own servers."""
        visitors = self._visitors(side)
        for visitor in visitors:
            check(visitor.visit()[1]["status"] == {"200"}, f"{side.name} does not serve")
        with self._moved(side, NEIGHBOUR, "d"):
            self._reload(side)
            with self.farm.without(NEIGHBOUR):
                harms = self._harms_of_idle(side, visitors, slice(0, None, 2))
                harms |= self._take_out(side, "c")
                harms |= self._harms_of_idle(side, visitors, slice(1, None, 2))
            self._bring_back(side, "c")
        return harms

    def kept_connections(self, side):
        """Checks that a reload closes no keep-alive connection under a client, unless doctor has explained why it
        leaves out the option for that. The original file has this fault too, so only shoal's side is checked."""
        if side is self.pair.static or "has no `option idle-close-on-response`" in self.advice.said:
            return set()
        with self._visitors(side)[0] as visitor:
            visitor.visit()
            self._reload(side)
            return {"a reload closes a keep-alive connection"} if visitor.is_cut_off(1) else set()

    def late_requests(self, side):
        """Checks clients that connect before a reload, as browsers do in advance, and send their first request after a
        task has stopped. The old process keeps such connections even without `option idle-close-on-response`."""
        visitors, expected = self._visitors(side), []
        for visitor in visitors:
            with visitor:
                expected.append(visitor.visit())
            visitor.connect()
        with self._visitors(side)[0] as last:
            last.visit()  # HAProxy has accepted the earlier connections once it has answered this one.
        self._reload(side)
        harms = self._take_out(side, "c")
        for visitor, before in zip(visitors, expected):
            with visitor:
                harms |= self._differences("a late client", visitor.visit(), before)
        self._bring_back(side, "c")
        return harms

    @staticmethod
    def new_clients(side):
        """Checks that requests reach the first backend, even if they name the hand-over's server and another
        backend."""
        outcomes = set()
        for headers in ({}, {"X-Pick": "next"}, {"X-Pick": "next", "Shoal-Backend": SECOND}):
            with Client(side) as client:
                outcomes.add(client.ask(headers=headers).outcome)
        return {f"a new client gets {outcome}" for outcome in outcomes - set("abc")}

    def returning_clients(self, side):
        """Checks that a client of the second backend returns there by its cookie alone."""
        with Client(side) as client:
            cookie = client.ask(headers={"Host": SECOND}).cookie
        with Client(side, cookie=cookie) as client:
            outcome = client.ask().outcome
        check(outcome == SECOND_TASK or side is self.pair.shoal, f"the original file sends the client to {outcome}")
        return set() if outcome == SECOND_TASK else {"a client with a cookie reaches another backend"}

    def replaced_line(self, side):
        """Checks idle clients after a reload that replaces the second backend's only `server` line. No task may run."""
        visitors = self._visitors(side)
        for visitor in visitors:
            visitor.visit()
        if side is self.pair.shoal:
            wait_until(lambda: "type=sint" in side.tell("get var proc.shoal_serve_until"), 20, "the lease", every=0.1)
        mark = self.pair.sidecar.log.mark()
        with self._moved(side, SECOND_TASK, "d"):
            self._reload(side)
            if side is self.pair.shoal:
                self.pair.sidecar.log.wait_for('"event":"an old HAProxy process goes on', 20, mark)
                # The sidecar tells the old process every 250 ms whether it may still use its own servers (through
                # proc.shoal_serve_until). Wait for a few of these updates.
                time.sleep(1)
            with self.farm.without(SECOND_TASK):
                return self._harms_of_idle(side, visitors, slice(None))

    def many_reloads(self, side):
        """Stops a task while six old HAProxy processes each have an idle client."""
        with contextlib.ExitStack() as idle:
            for _ in range(6):
                idle.enter_context(Client(side)).ask()
                self._reload(side)
            harms = self._take_out(side, "c")
        self._bring_back(side, "c")
        return harms

    def empty_backend(self, side):
        """Checks that the first backend stays responsive while the second has no server and gets more requests than a
        small `maxconn` allows."""
        self._reload(side)
        harms = self._take_out(side, SECOND_TASK)
        with contextlib.ExitStack() as crowd:
            for _ in range(LIMIT + LIMIT // 2):
                client = crowd.enter_context(socket.create_connection(("127.0.0.1", side.port), 30))
                client.sendall(f"GET / HTTP/1.0\r\nHost: {SECOND}\r\n\r\n".encode())
            with Client(side) as healthy:
                healthy.send()
                # With the patch, the requests for the empty backend wait 5 s for a server. If they use up `maxconn`,
                # this client is stuck behind them for longer than 3 s.
                if not select.select([healthy.http.sock], [], [], 3)[0]:
                    harms.add("a request for a healthy backend waits")
        self._bring_back(side, SECOND_TASK)
        return harms

    def some_errors(self, side):
        """Checks that no server goes down when each worker returns nine consecutive errors after a reload. Nine is just
        below HAProxy's default `error-limit`, but above the limit of 5 in shoal's default server options."""
        self._reload(side)
        wait_until(lambda: side.tell(f"show stat {POOL} 4 -1").count(",UP,") >= 3, 30, "the servers' full health")
        before = self._times_down(side)
        for _ in range(9 if self.file.has("balance hash") else 27):
            with Client(side) as client:
                client.ask("busy")
        harms = {"a server goes down"} if self._times_down(side) > before else set()
        for key in range(2, 32):  # These successful requests reset HAProxy's count of consecutive errors.
            with Client(side, key) as client:
                client.ask()
        self._wait_until_serving(side)
        return harms

    def failing_check(self, side):
        """Checks that a server stays up if its health check fails for less time than `inter` and `fall` allow."""
        if not (self.file.has("httpchk") and self.file.has("fall 5")):
            return set()
        # Use a different worker for each side, because both HAProxies count the failed checks of every worker.
        worker = self.farm.workers["a" if side is self.pair.static else "b"]
        worker.is_sick = True
        harms = {"a server goes down"} if eventually(lambda: side.states()[worker.name] == OUT, 6) else set()
        worker.is_sick = False
        self._wait_until_serving(side)
        return harms

    def two_dead_workers(self, side):
        """Checks that requests succeed when two of three workers refuse connections but are still marked up."""
        if not self.file.has("option redispatch 1") or self.file.has("balance hash"):
            return set()
        with self.farm.without("ab"):
            outcomes = set()
            for _ in range(3):
                with Client(side) as client:
                    outcomes.add(client.ask("close").outcome)
        self._wait_until_serving(side)
        return {f"a request gets {outcome}" for outcome in outcomes - set("abc")}

    def long_queue(self, side):
        """Checks that requests succeed after waiting for five seconds in the queue of a full backend."""
        if not self.file.has("maxconn 2"):
            return set()
        key = new_key()
        gate = self.farm.gates[f"k{key}"] = threading.Event()
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Client(side, key)) for _ in range(8)]
            for client in clients:
                client.send("hold")
            with contextlib.suppress(TimedOut):
                wait_until(lambda: select.select([client.http.sock for client in clients], [], [], 0)[0], 5, "")
            gate.set()
            return {f"a request gets {outcome}" for outcome in {one.read().outcome for one in clients} - set("abc")}


ALL_ORDEALS = ("idle_clients", "many_reloads", "empty_backend", "some_errors", "failing_check", "two_dead_workers",
               "long_queue", "kept_connections", "late_requests", "new_clients")
