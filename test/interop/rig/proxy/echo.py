"""Provides a worker that describes each request in its response. It runs in the test's process, so a test can afford
dozens of them."""
import http.server
import json
import threading

from rig.proxy.proxy import routed_task


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def answer(self):
        content = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        seen = {"method": self.command, "target": self.path, "version": self.request_version, "body": content.decode(),
                "headers": {name.lower(): ",".join(self.headers.get_all(name)) for name in self.headers}}
        self.server.requests.append(seen)
        body = json.dumps(seen).encode()
        self.send_response_only(200)
        for name, value in (("Date", self.date_time_string()), ("Content-Type", "application/json"),
                            ("Content-Length", len(body)), ("X-Worker", self.server.name)):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer


class EchoWorker(http.server.ThreadingHTTPServer):
    """Responds with its name in X-Worker, and with the request as JSON. The values of a repeated header are joined by
    commas. The list `requests` holds the same descriptions."""
    request_queue_size = 128

    def __init__(self, name):
        super().__init__(("127.0.0.1", 0), Handler)
        self.name, self.port, self.requests = name, self.server_address[1], []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """Ignores the connection resets that HAProxy's health checks cause."""


def attached_task(scene, proxies, name, port, *routes, more=None, **task):
    """Starts a task for a server that already listens on `port`. Keyword arguments become settings in [task]."""
    return routed_task(scene, proxies, name, *routes, attach=port, listen=None,
                       more={"worker": {"command": None}, **(more or {})}, **task)
