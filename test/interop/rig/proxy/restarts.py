"""Provides idle clients and `--replace` helpers for the tests that stop, restart or upgrade a proxy."""
import socket
import ssl

from rig import SHOAL, check, wait_until

# These bytes are the HTTP/2 preface, an empty SETTINGS frame, and a HEADERS frame for `GET https://a/`.
H2_REQUEST = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0\0\0\6\1\5\0\0\0\1\x82\x84\x87\x01\x01a"


def idle_http1(client, host):
    connection = client.connect(host)
    check(client.get(host, connection=connection).status == 200, "the idle client's first request has failed")
    return connection


def idle_http2(port, host, ca_file):
    context = ssl.create_default_context(cafile=ca_file)
    context.set_alpn_protocols(["h2"])
    connection = context.wrap_socket(socket.create_connection(("127.0.0.1", port), 30), server_hostname=host)
    connection.sendall(H2_REQUEST)
    check(connection.selected_alpn_protocol() == "h2" and connection.recv(65536), "HAProxy does not speak HTTP/2")
    return connection


def start_beside(proxy, *flags):
    """Starts a second shoal process with the proxy's settings, and makes `proxy` refer to it. Returns the old
    process."""
    earlier, proxy.binary = proxy.program, SHOAL
    command = [SHOAL, "-c", proxy.config, *flags]
    proxy.program = proxy.scene.run(proxy.name, command, env={"PATH": "/usr/sbin:/usr/bin"})
    return earlier


def replace(proxy):
    """Replaces the proxy using `--replace`, waits for HAProxy's reload, and returns the old shoal's exit status."""
    worker = proxy.haproxy_pid()
    status = start_beside(proxy, "--replace").wait(20)
    wait_until(lambda: proxy.haproxy_pid() != worker, 30, "the reload of the adopted HAProxy", every=0.05)
    proxy.wait_for_control_socket()
    return status
