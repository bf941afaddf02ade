"""Runs an HTTP server without shoal on a simulated host (a network namespace).

The server is a thread of the test process, so it can bind a port with no startup delay."""
import contextlib
import socket
import threading

from rig import check, wait_until
from rig.core.processes import libc


@contextlib.contextmanager
def network_of(hosts, host):
    """Moves the calling thread into the network namespace of `host` for the duration of the `with` block.

    Sockets, threads and processes created in the block stay in that namespace afterwards."""
    with open("/proc/thread-self/ns/net", "rb") as home, open(f"/run/netns/{hosts.names[host - 1]}", "rb") as there:
        check(libc.setns(there.fileno(), 0) == 0, f"cannot enter the network of host {host}")
        try:
            yield
        finally:
            libc.setns(home.fileno(), 0)


class PlainServer:
    """Binds `port` as soon as it is free, responds with `name` in X-Worker, and counts requests in `requests`."""

    def __init__(self, hosts, host, port, name):
        def listen():
            with contextlib.suppress(OSError):
                return socket.create_server(("0.0.0.0", port))
        with network_of(hosts, host):
            self._listener = wait_until(listen, 20, f"port {port} to be free")
        self.name, self.requests = name, 0
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            threading.Thread(target=self._serve, args=self._listener.accept()[:1], daemon=True).start()

    def _serve(self, connection):
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
            for line in lines:
                if line == b"\r\n":
                    self.requests += 1
                    connection.sendall(b"HTTP/1.1 200 OK\r\nX-Worker: %s\r\nContent-Length: 0\r\n\r\n"
                                       % self.name.encode())
