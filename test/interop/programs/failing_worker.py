#!/usr/bin/python3
"""Runs an HTTP worker on file descriptor 3 whose failures are controlled by a file.

    failing_worker.py NAME FILE

FILE is read for each request, and contains one of these values:
    N       Respond to N percent of the requests with a 500.
    hang    Do not respond until FILE changes.
    reset   Reset the connection.
    cut     Close the connection in the middle of the response.
Regardless of N, `/broken` gets a 500, and `/slow` gets a 200 after three seconds."""
import http.server
import random
import socket
import struct
import sys
import time

NAME, FILE = sys.argv[1:]
chance = random.Random(NAME)


def mode():
    try:
        with open(FILE, encoding="ascii") as f:
            return f.read() or "0"
    except OSError:
        return "0"


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        while (now := mode()) == "hang":
            time.sleep(0.1)
        if now == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.rfile.close()
            self.connection.close()
            self.close_connection = True
            return
        if now == "cut":
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\nab")
            time.sleep(0.1)
            self.close_connection = True
            return
        if self.path == "/slow":
            time.sleep(3)
        fails = self.path != "/slow" and (self.path == "/broken" or chance.random() * 100 < float(now))
        self.send_response(500 if fails else 200)
        self.send_header("X-Worker", NAME)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *_):
        pass  # HAProxy closes its health check connections with a TCP reset.


server = Server(None, Handler, bind_and_activate=False)  # type: ignore[arg-type]
server.socket.close()
server.socket = socket.socket(fileno=3)
server.serve_forever()
