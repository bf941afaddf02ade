"""Runs a test worker that performs the steps given as arguments in order, and then serves until it is killed.

    NAME@WHERE   Starts an HTTP server that responds with "NAME PID", or with Prometheus metrics if NAME is `gauges`.
    wait:FILE    Waits until FILE exists.
    close:NAME   Closes that server's listening socket.
    share        Sets SO_REUSEPORT on the sockets of later steps.
    mptcp        Makes later steps use Multipath TCP, as Go does.
    hide         Keeps other processes from inspecting this one, as a change of user does.
    take-over    Sends the parent SIGTERM if it is told that it has inherited sockets, as Gitea does.
    stop-parent  Sends the parent SIGTERM in any case.

WHERE has one of these forms:
    socket                  Use the listening socket that shoal passes.
    [HOST:]NUMBER           Bind this port.
    [HOST:]VARIABLE         Bind the port given by this environment variable.
    [HOST:]VARIABLE/OTHER   Bind the variable's port if it is set, and otherwise use OTHER as WHERE.
"""
import ctypes
import http.server
import os
import signal
import socket
import sys
import threading
import time

# shoal passes the listening socket as this file descriptor. To guess whether a worker will use that socket, shoal
# searches the worker's script for calls that open descriptor 3. Most tests need that search to find nothing, so the
# call below uses this name instead of the number.
PASSED = 3
PR_SET_DUMPABLE = 4
servers, modes = {}, set()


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
        server.socket = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET,
                                      proto=socket.IPPROTO_MPTCP if "mptcp" in modes else 0)
        server.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, "share" in modes)
        server.socket.bind((host or "127.0.0.1", int(os.environ.get(port, port))))
        server.socket.listen(128)
    servers[name] = server
    threading.Thread(target=server.serve_forever, daemon=True).start()


for step in sys.argv[1:]:
    if step.startswith("wait:"):
        while not os.path.exists(step[5:]):
            time.sleep(0.1)
    elif step.startswith("close:"):
        servers[step[6:]].shutdown()
        servers[step[6:]].server_close()
    elif step in ("share", "mptcp"):
        modes.add(step)
    elif step == "hide":
        ctypes.CDLL(None).prctl(PR_SET_DUMPABLE, 0, 0, 0, 0)
    elif step in ("take-over", "stop-parent"):
        if step == "stop-parent" or "LISTEN_" + "FDS" in os.environ:  # The name is split for the same reason as PASSED.
            os.kill(os.getppid(), signal.SIGTERM)
    else:
        serve(*step.split("@"))
threading.Event().wait()
