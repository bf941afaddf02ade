"""A worker that takes the steps in its arguments one after the other, and then serves for ever.

    NAME@WHERE   answers "NAME PID" there. WHERE is `socket` (descriptor 3), `[HOST:]NUMBER` or `[HOST:]VARIABLE`.
                 `A/B` takes B if the variable in A is not set. The name `gauges` answers like a Prometheus exporter.
    wait:FILE    waits until the file exists.
"""
import http.server
import os
import socket
import sys
import threading
import time

PASSED = 3  # shoal searches scripts for the usual ways to write this, and must find none here.


def serve(name, where):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = b"# TYPE up gauge\nup 1\n" if name == "gauges" else f"{name} {os.getpid()}".encode()
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    first, _, otherwise = where.partition("/")
    host, _, port = first.rpartition(":")
    if otherwise and port not in os.environ:
        serve(name, otherwise)
        return
    server = http.server.ThreadingHTTPServer(("", 0), Handler, bind_and_activate=False)
    if where == "socket":
        server.socket = socket.socket(fileno=PASSED)
    else:
        server.socket = socket.create_server((host or "127.0.0.1", int(os.environ.get(port, port))))
    threading.Thread(target=server.serve_forever, daemon=True).start()


for step in sys.argv[1:]:
    if step.startswith("wait:"):
        while not os.path.exists(step[5:]):
            time.sleep(0.1)
    else:
        serve(*step.split("@"))
threading.Event().wait()
