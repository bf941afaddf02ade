#!/usr/bin/python3
"""Runs a plain HTTP server that takes MILLISECONDS to respond to a POST.

    slow_server.py PORT MILLISECONDS

The server has no support for shoal. On SIGTERM or SIGINT, it exits without finishing its requests."""
import http.server
import os
import signal
import socket
import sys
import time


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        time.sleep(int(sys.argv[2]) / 1000 if self.command == "POST" else 0)
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.send_header("X-Worker", f"{socket.gethostname()}:{sys.argv[1]}")
        self.end_headers()

    do_GET = do_POST = answer  # noqa: N815

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def server_bind(self):  # This override skips HTTPServer's DNS lookup of the host name.
        http.server.socketserver.TCPServer.server_bind(self)


for number in (signal.SIGTERM, signal.SIGINT):
    signal.signal(number, lambda *_: os._exit(0))
Server(("", int(sys.argv[1])), Handler).serve_forever()
