#!/usr/bin/python3
"""Serves HTTP as a benchmark's worker, and can be made to fail or to respond slowly.

    plain_worker.py FILE         runs under `shoal task`, and accepts connections on descriptor 3
    plain_worker.py FILE PORT    runs without shoal, and listens on PORT on all addresses

FILE is read for each request, and contains the response's status code and delay in seconds. /health always returns 200
immediately, to simulate faults that health checks miss."""
import http.server
import socket
import sys
import time

ANSWER_SECONDS = 0.3  # This default delay ensures that some requests are in flight whenever a fault is injected.


def next_answer():
    """Returns the status code of the next response, and its delay in seconds."""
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
        pass  # Print no traceback, because it is normal for a proxy to reset an idle connection.


def main():
    server = Server(None, Handler, bind_and_activate=False)
    server.socket = socket.create_server(("", int(sys.argv[2]))) if sys.argv[2:] else socket.socket(fileno=3)
    server.serve_forever()


if __name__ == "__main__":
    main()
