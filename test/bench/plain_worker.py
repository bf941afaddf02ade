#!/usr/bin/python3
"""An HTTP worker that can be made to fail.

    plain_worker.py FILE         a task's child, on descriptor 3
    plain_worker.py FILE PORT    without a task, at that port of every address

FILE holds the status of each answer and the seconds that it takes. /health answers 200 at once: the faults are ones
that a health check does not see.
"""
import http.server
import socket
import sys
import time

ANSWER_SECONDS = 0.3  # So that a fault always meets some requests in flight.


def next_answer():
    """(status, seconds)"""
    try:
        with open(sys.argv[1], encoding="ascii") as f:
            status, seconds = f.read().split()
    except FileNotFoundError:
        return 200, ANSWER_SECONDS
    return int(status), float(seconds)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, seconds = (200, 0) if self.path == "/health" else next_answer()
        time.sleep(seconds)
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *_):
        pass  # Proxies reset idle connections.


def main():
    server = Server(None, Handler, bind_and_activate=False)
    server.socket = socket.create_server(("", int(sys.argv[2]))) if sys.argv[2:] else socket.socket(fileno=3)
    server.serve_forever()


if __name__ == "__main__":
    main()
