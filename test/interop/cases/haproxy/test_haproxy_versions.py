"""Tests the installed HAProxy against each row of the version table in docs/reference/haproxy-configuration.md."""
import contextlib
import os
import pathlib
import re
import socket
import subprocess
import threading

from haproxy_answers import version
from rig import POOL, ROOT, HAProxy, Skip, check, http_get, runtime, test, wait_until
from rig.haproxy.reloads import ReloadedHAProxy

TABLE_HEAD = "| behaviour of HAProxy |"


def table():
    """Parses the manual's table into {row title: {HAProxy version: documented behaviour}}."""
    with open(os.path.join(ROOT, "docs", "reference", "haproxy-configuration.md"), encoding="utf-8") as f:
        rows = f.read().partition(TABLE_HEAD)[2].partition("\n\n")[0].splitlines()
    check(rows, "haproxy-configuration.md has no such table")
    versions = [cell.strip() for cell in rows[0].strip("|").split("|")]
    answers = {}
    for row in rows[2:]:
        question, *cells = [cell.strip() for cell in row.strip("|").split("|")]
        answers[question] = dict(zip(versions, cells))
    return answers


class QuestionedHAProxy:
    def __init__(self, scene):
        self.scene = scene
        self.haproxy = HAProxy(scene, extra_backends="backend plain\n")
        # Each request here is its client's first, for which `http-reuse safe` never reuses a connection.
        config = pathlib.Path(self.haproxy.config)
        config.write_text(config.read_text().replace("http-reuse safe", "http-reuse always"))
        self.haproxy.start()

    def add(self, name, port, options=""):
        return self.haproxy.tell(f"add server {POOL}/{name} 127.0.0.1:{port} {options}")

    def delete_with_an_idle_connection(self):
        """Returns how `del server` handles a server with an idle connection. The server must first enter maintenance,
        which closes its idle connections. To get an idle connection anyway, a request is kept in flight and finishes
        only during the maintenance. Since 3.3, HAProxy closes that connection too: it is "already closed"."""
        with KeptConnections() as worker, socket.create_connection(("127.0.0.1", self.haproxy.http_port), 5) as client:
            self.add("idle", worker.port, "pool-max-conn 10 pool-purge-delay 60s")
            self.haproxy.tell(f"enable server {POOL}/idle")
            worker.hold = threading.Event()
            client.sendall(b"GET / HTTP/1.1\r\nHost: test\r\n\r\n")
            wait_until(lambda: self.column("idle", "scur") == "1", 5, "a request in flight")
            self.haproxy.tell(f"set server {POOL}/idle state maint")
            worker.hold.set()
            check(client.recv(1000), "no answer")
            wait_until(lambda: self.column("idle", "idle_conn_cur") == "1" or worker.has_ended, 5,
                       "an idle or closed connection")
            if worker.has_ended:
                return "already closed"
            return "done" if "deleted" in self.haproxy.tell(f"del server {POOL}/idle") else "refused"

    def column(self, name, column):
        head, *rows = self.haproxy.tell(f"show stat {POOL} 4 -1").splitlines()
        row = next(row for row in rows if row.split(",")[1] == name)
        return dict(zip(head.split(","), row.split(",")))[column]

    def reuse_without_a_pool_option(self):
        with KeptConnections() as worker:
            self.add("reused", worker.port)
            self.haproxy.tell(f"enable server {POOL}/reused")
            for _ in range(2):
                check(http_get(self.haproxy.http_port, "/")[0] == 200, "no answer")
            self.haproxy.tell(f"disable server {POOL}/reused")
            return "yes" if worker.connections == 1 else "no"

    def accepts(self, option):
        said = self.add(f"with-{option.split()[0]}", 1, option)
        return "accepted" if "registered" in said else "refused"

    def session_with_the_worker(self):
        haproxy = ReloadedHAProxy(self.scene, "reload on the master CLI", name="with-master").start()

        def ask():
            # Before 3.1, the master executes itself again after its start, which ends its first connections.
            with contextlib.suppress(ConnectionError, FileNotFoundError), socket.socket(socket.AF_UNIX) as s:
                s.settimeout(5)
                s.connect(haproxy.master_socket)
                s.sendall(b"prompt\n")
                if s.recv(100) == b"master> ":
                    s.sendall(b"@@1\n")
                    return "yes" if s.recv(1000) == b"\n> " else "no"
            return None
        return wait_until(ask, 10, "the master's prompt")

    def default_balance(self):
        head, row = self.haproxy.tell("show stat plain 2 -1").splitlines()
        shown = dict(zip(head.split(","), row.split(",")))["algo"]
        return "`random`" if shown == "unknown" else f"`{shown}`"  # `show stat` reports `random` as "unknown".

    def adds_a_backend(self):
        said = self.haproxy.tell("experimental-mode on; add backend late from common")
        return "yes" if "registered" in said else "no"

    def says_that_a_file_is_valid(self):
        done = subprocess.run(["haproxy", "-c", "-f", self.haproxy.config], capture_output=True, text=True, check=True)
        return "yes" if "valid" in done.stdout + done.stderr else "with `-V`"


class KeptConnections:
    """Serves HTTP with keep-alive and counts its connections. If `hold` is an Event, responses wait until it is set."""

    def __init__(self):
        self.connections, self.hold, self.has_ended = 0, None, False
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                return
            self.connections += 1
            threading.Thread(target=self._serve, args=(connection,), daemon=True).start()

    def _serve(self, connection):
        with connection, contextlib.suppress(ConnectionResetError):
            while connection.recv(65536):
                if self.hold is not None:
                    self.hold.wait(10)
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
        self.has_ended = True

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.close()


QUESTIONS = {
    "`del server` with an idle connection": QuestionedHAProxy.delete_with_an_idle_connection,
    "connections reused without `pool-max-conn`": QuestionedHAProxy.reuse_without_a_pool_option,
    "`cookie` on `add server`": lambda stage: stage.accepts("cookie c"),
    "`init-state` on `add server`": lambda stage: stage.accepts("check init-state down"),
    "`@@1` on the master's socket": QuestionedHAProxy.session_with_the_worker,
    "`haproxy -c` confirms validity": QuestionedHAProxy.says_that_a_file_is_valid,
    "default `balance`": QuestionedHAProxy.default_balance,
    "`add backend`": QuestionedHAProxy.adds_a_backend,
}


@test(seconds=60)
def test_the_manuals_table_of_versions_is_what_this_haproxy_does(scene):
    written = table()
    odd = set(written) ^ set(QUESTIONS)
    check(not odd, f"questions without a row, or the other way round: {odd}")
    minor = re.match(r"\d+\.\d+", version()).group()
    stage = QuestionedHAProxy(scene)
    found = {question: ask(stage) for question, ask in QUESTIONS.items()}
    check(runtime(stage.haproxy.socket, "show info"), "HAProxy has ended")
    if not any(minor in answers for answers in written.values()):
        raise Skip(f"haproxy-configuration.md has no column for {minor} yet; it would be: {', '.join(found.values())}")
    wrong = {q: (answers[minor], found[q]) for q, answers in written.items() if answers[minor] != found[q]}
    check(not wrong, f"written and found for HAProxy {minor}: {wrong}")
