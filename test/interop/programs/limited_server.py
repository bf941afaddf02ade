#!/usr/bin/python3
"""Runs an HTTP server that handles at most RATE requests a second, and responds to the excess with 503.

    limited_server.py PORT NAME RATE

The server allows bursts of 2 * RATE requests. If NAME begins with "bad", it responds with 500 instead of 200. It has no
graceful shutdown."""
import http.server
import socketserver
import sys
import time

PORT, NAME, RATE = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])


class Handler(http.server.BaseHTTPRequestHandler):
    busy_until = 0.0

    def do_GET(self):
        now = time.monotonic()
        if Handler.busy_until > now + 2:
            self.send_response_only(503)
        else:
            Handler.busy_until = max(Handler.busy_until, now) + 1 / RATE
            self.send_response_only(500 if NAME.startswith("bad") else 200)
        self.send_header("X-Worker", NAME)
        self.send_header("Content-Length", "0")
        self.end_headers()


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, request_queue_size = True, 128


Server(("", PORT), Handler).serve_forever()
