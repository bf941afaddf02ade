"""packaging/hold.lua and its line in packaging/haproxy.cfg, on HAProxy alone."""
import collections
import re
import socket
import time

from harness import HAProxy, check, free_port, test, wait_until

BACKENDS, CLIENTS = 60, 100


def haproxy_with_server(scene, backends, server, balance=None):
    """Each backend has the server `one`, which HAProxy answers for itself; /slow takes it 10 s."""
    port = free_port()
    haproxy = HAProxy(scene, pools=backends, balance=balance, extra_backends=f"""
frontend worker
    bind 127.0.0.1:{port}
    timeout tarpit 10s
    http-request tarpit if {{ path /slow }}
    http-request return status 200
""").add_global("nbthread 4")
    with open(haproxy.config, encoding="utf-8") as f:
        text = re.sub(r"(?m)^backend .*\n", rf"\g<0>    server one 127.0.0.1:{port} {server}\n", f.read())
    with open(haproxy.config, "w", encoding="utf-8") as f:
        f.write(text)
    return haproxy.start()


def connect(haproxy):
    return socket.create_connection(("127.0.0.1", haproxy.http_port), 10)


def send(client, backend, path="/"):
    client.sendall(f"GET {path} HTTP/1.1\r\nHost: {backend}\r\n\r\n".encode())


@test(seconds=60)
def test_no_request_fails_while_haproxy_puts_the_first_server_into_its_hash_ring(scene):
    """One thread has counted the server in `nbsrv` by then, and the others cannot choose it yet."""
    backends = [f"b{number}" for number in range(BACKENDS)]
    haproxy = haproxy_with_server(scene, backends, "weight 0", balance="uri\n    hash-type consistent")
    statuses = collections.Counter()
    for backend in backends:
        clients = [connect(haproxy) for _ in range(CLIENTS)]
        with socket.socket(socket.AF_UNIX) as runtime:
            runtime.connect(haproxy.socket)
            for number, client in enumerate(clients):  # Some wake up in the hold at that moment, and some arrive.
                if number == CLIENTS * 3 // 4:
                    runtime.sendall(f"set server {backend}/one weight 256\n".encode())
                send(client, backend)
                time.sleep(0.0001)
            for client in clients:
                with client:
                    statuses[client.recv(4096)[9:12].decode()] += 1
    check(statuses == {"200": BACKENDS * CLIENTS}, f"statuses: {dict(statuses)}")


@test(seconds=30)
def test_a_request_for_a_full_server_is_queued_and_not_held(scene):
    haproxy = haproxy_with_server(scene, ["web"], "maxconn 1")
    with connect(haproxy) as first, connect(haproxy) as second:
        def column(number):
            return haproxy.tell("show stat web 2 -1").splitlines()[1].split(",")[number]
        send(first, "web", "/slow")
        wait_until(lambda: column(30) == "1", 5, "the first request at the server")  # lbtot
        send(second, "web")
        wait_until(lambda: column(2) == "1", 4, "the second in the queue, before a hold would end")  # qcur
