#!/usr/bin/python3
"""An HTTP worker that starts well, and then goes wrong as a file tells it to.

    probation_worker.py NAME FILE

FILE has a JSON object, which is read once at the start, as a program would be:
    version      Responses carry the header "X-Worker: NAME VERSION".
    start_after  Listen only after this many seconds, or once a file with this path exists.
    crash_after  Exit with status 3 after this many seconds, or once a file with this path exists.
    sick_after   Answer /health with 503 after this many seconds.
    status       Answer all other requests with this status.
    fail_after   Answer all other requests with 500 after this many seconds, or once a file with this path exists.
    cold_for     Answer all other requests with 500 for this many seconds.
    hangs        Answer no other request.
The path /broken always gets 500. The worker accepts on descriptor 3 if it has one, and binds $PORT otherwise.
"""
import http.server
import json
import os
import pathlib
import socket
import sys
import threading
import time

NAME, PLAN = sys.argv[1], json.loads(pathlib.Path(sys.argv[2]).read_text(encoding="utf-8"))
STARTED = time.monotonic()


def is_due(key):
    when = PLAN.get(key)
    return os.path.exists(when) if isinstance(when, str) else when is not None and time.monotonic() - STARTED >= when


class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/health":
            status = 503 if is_due("sick_after") else 200
        else:
            time.sleep(60 if PLAN.get("hangs") else 0)
            is_cold = "cold_for" in PLAN and not is_due("cold_for")
            status = 500 if self.path == "/broken" or is_due("fail_after") or is_cold else PLAN.get("status", 200)
        self.send_response(status)
        self.send_header("X-Worker", f"{NAME} {PLAN['version']}")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def serve(server):
    """Blocks in accept(), so that two workers on one socket take turns. With select(), one could win every race."""
    server.socket.setblocking(True)
    while True:
        server.process_request(*server.get_request())


def main():
    while "start_after" in PLAN and not is_due("start_after"):
        time.sleep(0.05)
    is_passed = "LISTEN_FDS" in os.environ
    server = http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ.get("PORT", 0))), Answer, not is_passed)
    if is_passed:
        server.socket = socket.socket(fileno=3)
    threading.Thread(target=serve, args=(server,), daemon=True).start()
    while not is_due("crash_after"):
        time.sleep(0.05)
    print("out of luck", flush=True)
    os._exit(3)


main()
