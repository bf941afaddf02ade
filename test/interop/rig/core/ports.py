"""Allocates free ports for tests, and sends simple requests to local ports."""
import random
import socket
import sys

from rig.core.checks import Failure

_claims = []  # Each of these abstract UNIX sockets reserves one port number until this process exits.


def ports_in_use():
    """Returns the local TCP and UDP ports that are in use on any address."""
    used = set()
    for table in ("tcp", "tcp6", "udp", "udp6"):
        try:
            with open(f"/proc/net/{table}", encoding="ascii") as f:
                used |= {int(line.split()[1].rsplit(":", 1)[1], 16) for line in f.readlines()[1:]}
        except OSError:
            pass  # A kernel without IPv6 lacks tcp6 and udp6.
    return used


def free_port():
    """Returns an unused port below the ephemeral range, and reserves it so that no concurrent test gets it.

    The port is not tested with bind(), because a child that another thread forks at that moment would inherit the
    socket and keep the port busy."""
    used = ports_in_use()
    for _ in range(500):
        port = random.randint(12000, 32000)
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0shoal-test-port-{port}")
        except OSError:
            claim.close()
            continue
        _claims.append(claim)
        if port not in used:
            return port
    raise Failure("no free port found")


def accepts_tcp(address):
    host, port = address.rsplit(":", 1)
    try:
        socket.create_connection((host, int(port)), 1).close()
        return True
    except OSError:
        return False


def http_get(port, path="/", timeout=5):
    """Sends a GET on a new connection, and returns (status, headers in lower case, body). Raises OSError if there is no
    response."""
    # This event tells runner/verdict.py never to retry the test, because a retry could hide a lost request.
    sys.audit("shoal.request")
    with socket.create_connection(("127.0.0.1", port), timeout) as s:
        s.sendall(f"GET {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n".encode())
        data = b""
        while part := s.recv(65536):
            data += part
    head, _, body = data.partition(b"\r\n\r\n")
    if not head.startswith(b"HTTP/1."):
        raise OSError("no HTTP answer")
    lines = head.decode("latin-1").split("\r\n")
    headers = dict(line.lower().split(": ", 1) for line in lines[1:] if ": " in line)
    return int(lines[0].split()[1]), headers, body.decode("utf-8", "replace")
