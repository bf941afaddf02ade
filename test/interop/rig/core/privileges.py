"""x"""
import socket
import subprocess


def can_abort_connections():
    """Whether the kernel resets a connection on request, as it does for a sidecar that this process starts."""
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()):
        port = listener.getsockname()[1]
        closed = subprocess.run(["ss", "-K", "-n", "dst", "127.0.0.1", "dport", "=", str(port)], capture_output=True,
                                text=True, timeout=10, check=False)
    return f":{port}" in closed.stdout
