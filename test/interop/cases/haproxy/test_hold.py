"""Tests the hold, which makes requests wait while their backend has no servers. The hold consists of packaging/hold.lua
and a rule in packaging/haproxy.cfg. These tests run HAProxy without shoal."""
import collections
import re
import select
import socket
import time

from rig import HAProxy, check, free_port, test, wait_until

BACKENDS, CLIENTS = 60, 100


def haproxy_with_server(scene, backends, server, balance=None):
    """Starts a HAProxy in which each backend has a server named `one`, with the options `server`. That server is a
    frontend of the same HAProxy, which takes 10 s to respond to /slow."""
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
    """Guards against a race in which `nbsrv` already counts a new server, but other threads cannot select it yet."""
    backends = [f"b{number}" for number in range(BACKENDS)]
    haproxy = haproxy_with_server(scene, backends, "weight 0", balance="uri\n    hash-type consistent")
    statuses = collections.Counter()
    for backend in backends:
        clients = [connect(haproxy) for _ in range(CLIENTS)]
        with socket.socket(socket.AF_UNIX) as runtime:
            runtime.connect(haproxy.socket)
            # Enable the server partway through, while some requests are waiting and others are still arriving.
            for number, client in enumerate(clients):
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
        # Column 30 (lbtot) counts the requests that were assigned to a server.
        wait_until(lambda: column(30) == "1", 5, "the first request at the server")
        send(second, "web")
        # Column 2 (qcur) is the length of the queue.
        wait_until(lambda: column(2) == "1", 4, "the second in the queue, before a hold would end")


@test(seconds=30)
def test_a_hold_that_no_sidecar_ends_expires(scene):
    haproxy = haproxy_with_server(scene, ["web"], "")
    haproxy.tell("experimental-mode on; set var proc.shoal_hold_until date(500,ms)")
    with connect(haproxy) as client:
        send(client, "web")
        check(b" 200 " in client.recv(4096), "the request failed")
    check("<0>" in haproxy.tell("get var proc.shoal_hold_until"), "Lua goes on running for every request")


@test(seconds=30)
def test_the_shipped_file_logs_each_request_and_tells_workers_the_clients_address(scene):
    port = free_port()
    haproxy = HAProxy(scene, extra_backends=f"""
    server echo 127.0.0.1:{port}

frontend echo
    bind 127.0.0.1:{port}
    http-request return status 200 hdr x-seen %[req.hdr(x-forwarded-for,-1)]
""").start()
    with socket.create_connection(("127.0.0.1", haproxy.http_port), 10, ("127.0.0.7", 0)) as client:
        client.sendall(b"GET /logged HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 10.0.0.1\r\n\r\n")
        check(b"x-seen: 127.0.0.7\r\n" in client.recv(4096), "the last X-Forwarded-For is not the client's address")
    haproxy.program.log.wait_for(r'127\.0\.0\.7:.* web/echo .* 200 .*"GET /logged', 10)


def held_by_a_slow_haproxy(scene, mode, server_port):
    """Starts a HAProxy that blocks for 30 ms just before the hold's rule, as it might on a busy machine. Returns the
    HAProxy and a client that is waiting in the hold."""
    port, rule = free_port(), {"tcp": "tcp-request content", "http": "http-request"}[mode]
    with open(scene.path("slow.lua"), "w", encoding="ascii") as f:
        f.write('core.register_action("slow", { "tcp-req", "http-req" }, function() os.execute("sleep 0.03") end)\n')
    haproxy = HAProxy(scene, extra_backends=f"""
listen held
    mode {mode}
    bind 127.0.0.1:{port}
    timeout connect 1s
    tcp-request inspect-delay 30s
    {rule} lua.slow
    {rule} lua.shoal_hold
    server one 127.0.0.1:{server_port} disabled
""").add_global("insecure-fork-wanted", f"lua-load {scene.path('slow.lua')}").start()
    client = socket.create_connection(("127.0.0.1", port), 15)
    # The TCP client sends nothing. Data would wake the hold's Lua code, and so hide a failure of its timer.
    if mode == "http":
        send(client, "held")
    wait_until(lambda: "lua.shoal_hold" in haproxy.tell("show sess all"), 4, "the client in the hold")
    return haproxy, client


@test(seconds=60)
def test_a_busy_haproxy_ends_the_hold_when_a_server_comes(scene):
    for mode in ("tcp", "http"):
        with socket.create_server(("127.0.0.1", 0)) as server:
            haproxy, client = held_by_a_slow_haproxy(scene, mode, server.getsockname()[1])
            haproxy.tell("enable server held/one")
            with client:
                check(select.select([server], [], [], 10)[0], f"mode {mode}: the client does not reach the server")
            haproxy.kill()


@test(seconds=60)
def test_a_tcp_hold_ends_by_itself_when_no_server_comes(scene):
    began = time.monotonic()
    _, client = held_by_a_slow_haproxy(scene, "tcp", free_port())
    with client:
        check(select.select([client], [], [], 15)[0], "it holds until the end of `inspect-delay`")
    check(time.monotonic() - began > 4, "it has not waited")
