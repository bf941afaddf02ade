"""What the tests of a proxy's stop, restart and update share: idle clients, and a proxy that replaces another."""
import socket
import ssl

from rig import SHOAL, check, wait_until

# The preface, empty SETTINGS, and the HEADERS of `GET https://a/`.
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
    """Starts another shoal with the proxy's settings, which `proxy` stands for from now on. Returns the earlier one."""
    earlier, proxy.binary = proxy.program, SHOAL
    command = [SHOAL, "-c", proxy.config, *flags]
    proxy.program = proxy.scene.run(proxy.name, command, env={"PATH": "/usr/sbin:/usr/bin"})
    return earlier


def replace(proxy):
    """Returns the earlier shoal's exit status, once the new one has reloaded HAProxy."""
    worker = proxy.haproxy_pid()
    status = start_beside(proxy, "--replace").wait(20)
    wait_until(lambda: proxy.haproxy_pid() != worker, 30, "the reload of the adopted HAProxy", every=0.05)
    proxy.wait_for_control_socket()
    return status
