#!/usr/bin/python3
"""An HTTP worker that counts the POSTs that it gets, in $STATE_DIRECTORY. Each response has the count in X-Count.

It reads the file `plan` in its directory, a JSON object as for probation_worker.py with `version`, `status` and:
    saves    "always" rewrites count.json at each POST, and "at-exit" only at SIGTERM. Both read it only at the start.
             "sqlite" keeps the count in a database, and writes an upload into a subdirectory too.
"""
import contextlib
import http.server
import json
import os
import pathlib
import signal
import sqlite3

PLAN = json.loads(pathlib.Path("plan").read_text(encoding="utf-8"))
DATA = pathlib.Path(os.environ["STATE_DIRECTORY"])
FILE = DATA / "count.json"


class InMemory:
    def __init__(self):
        self.count = int(FILE.read_text(encoding="utf-8")) if FILE.exists() else 0

    def add(self, number):
        self.count += number
        if number and PLAN["saves"] == "always":
            self.save()
        return self.count

    def save(self):
        FILE.with_suffix(".tmp").write_text(str(self.count), encoding="utf-8")
        FILE.with_suffix(".tmp").replace(FILE)


class InSqlite:
    def __init__(self):
        self.database = sqlite3.connect(DATA / "counts", isolation_level=None)
        self.database.executescript("pragma journal_mode = wal; create table if not exists posts (number)")
        (DATA / "media").mkdir(exist_ok=True)

    def add(self, number):
        self.database.execute("insert into posts values (?)", [number])
        (DATA / "media" / "upload").touch()
        return self.database.execute("select sum(number) from posts").fetchone()[0]

    def save(self):
        self.database.close()


STORE = InSqlite() if PLAN["saves"] == "sqlite" else InMemory()


class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(PLAN.get("status", 200))
        self.send_header("X-Worker", PLAN["version"])
        self.send_header("X-Count", str(STORE.add(int(self.command == "POST"))))
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_GET

    def log_message(self, *_):
        pass


signal.signal(signal.SIGTERM, signal.default_int_handler)
with contextlib.suppress(KeyboardInterrupt):
    http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT"])), Answer).serve_forever()
STORE.save()
