#!/usr/bin/python3
"""Implements the application in the ECS tests' images. It runs standalone, or under uvicorn as `ecs_server:app`.

The file /app/name holds the application's name and version. While the file /app/broken exists, every request gets a
500. The file /database/down simulates a database outage, in which only GET /healthz fails. GET / redirects to
/login."""
import http.server
import os
import pathlib
import signal
import socket

HEADERS = {"x-worker": pathlib.Path("/app/name").read_text(encoding="ascii"), "location": "/login",
           "x-task": os.environ["ECS_CONTAINER_METADATA_URI_V4"].rpartition("/")[2], "content-length": "0"}


def status_of(path):
    if os.path.exists("/app/broken") or (path == "/healthz" and os.path.exists("/database/down")):
        return 500
    return 302 if path == "/" else 200


async def app(scope, _, send):
    await send({"type": "http.response.start", "status": status_of(scope["path"]),
                "headers": [(name.encode(), value.encode()) for name, value in HEADERS.items()]})
    await send({"type": "http.response.body"})


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(status_of(self.path))
        for name, value in HEADERS.items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *_):
        pass


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # Like many servers, exit without finishing requests.
    server = http.server.ThreadingHTTPServer(("", 0), Handler, bind_and_activate=False)
    passed = os.environ.get("SHOAL_LISTENER_FD")
    server.socket = socket.socket(fileno=int(passed)) if passed else socket.create_server(("", 8080))
    server.serve_forever()
