#!/usr/bin/python3
"""An HTTPS worker that binds $PORT itself, or serves on descriptor 3 with --passed.

    tls_worker.py NAME CERTIFICATE KEY [--passed] [--status-file FILE] [--plain-port PORT]

It answers with its name and process id. `/status` has the status that stands in --status-file, `/held?by=FILE` writes
the name into that file and answers when the file is gone, and a websocket gets its first frame back. --plain-port
opens another port, without TLS, before the main one. SIGTERM ends the worker at once, so that a drain which ends too
early costs a request."""
import argparse
import os
import pathlib
import socket
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from websocket import accept_of, frame, read_frame


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        options = self.server.options
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.headers.get("Upgrade") == "websocket":
            self.echo()
            return
        path, _, file = self.path.partition("?by=")
        if path == "/held":
            pathlib.Path(file).write_text(options.name, "ascii")
            while os.path.exists(file):
                time.sleep(0.02)
        body = f"{options.name} {os.getpid()}\n".encode()
        self.send_response(int(pathlib.Path(options.status_file).read_text("ascii")) if path == "/status" else 200)
        self.send_header("X-Worker", options.name)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def echo(self):
        self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                         + f"Sec-WebSocket-Accept: {accept_of(self.headers['Sec-WebSocket-Key'])}\r\n\r\n".encode())
        kind, payload, _ = read_frame(lambda: self.connection.recv(65536), b"")
        self.wfile.write(frame(kind, payload, False))
        self.close_connection = True

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    def __init__(self, listener, options):
        super().__init__(listener.getsockname(), Handler, bind_and_activate=False)
        self.socket.close()
        self.socket, self.options = listener, options

    def handle_error(self, *_):
        """Stays silent about health checks that hang up."""


def main():
    parser = argparse.ArgumentParser()
    for word in ("name", "certificate", "key", "--status-file"):
        parser.add_argument(word)
    parser.add_argument("--passed", action="store_true")
    parser.add_argument("--plain-port", type=int)
    options = parser.parse_args()
    if options.plain_port:
        plain = Server(socket.create_server(("127.0.0.1", options.plain_port)), options)
        threading.Thread(target=plain.serve_forever, daemon=True).start()
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(options.certificate, options.key)
    listener = socket.socket(fileno=3) if options.passed else socket.create_server(
        ("127.0.0.1", int(os.environ["PORT"])))
    Server(context.wrap_socket(listener, server_side=True, do_handshake_on_connect=False), options).serve_forever()


if __name__ == "__main__":
    main()
