"""Defines scenarios in which the client or the worker ends a request early, to compare shoal with nginx and Caddy."""
import http.client
import socket
import threading
import time
import zlib

from rig import check, wait_until
from rig.reference.clients import CURLS, GZIP, NODES, head_of, raw, reply_on
from rig.reference.exchange import exchange, expect, expect_deliveries
from rig.reference.sizes import LARGE
from rig.reference.worker import Script

NOTICE_SECONDS = 10
_ONE_AT_A_TIME = threading.Lock()


@exchange("an upload that is refused unread, and the next client", CURLS + NODES, is_promised=True)
def refused_upload(front, client):
    """Checks that the next client is served after a worker has rejected an upload without reading it.

    The worker responds first and then discards the rest of the body, as Node and Go do. If the proxy stopped sending
    the body but reused the connection, the worker would discard the next request as part of that body."""
    def refuse(request):
        request.answer(413)
        request.read()
    with _ONE_AT_A_TIME:  # No other request may use the proxy's connections to this worker in the meantime.
        for _ in range(3):
            upload, later = Script(refuse), Script()
            status = client.fetch(front, upload.path, "POST", body=LARGE[:300_000], service="upload").status
            reply = CURLS[1].fetch(front, later.path, headers=[("Cookie", "s=1")], service="upload", give_up_after=5)
            check(status == 413, f"{status}")
            check(later.requests, "the next request becomes the rest of the upload")
            expect(reply)


@exchange("a GET that ends each worker", CURLS, is_promised=True, method="GET", most=2)
@exchange("a PUT that ends each worker", CURLS, is_promised=True, method="PUT", most=2)
@exchange("a POST that ends each worker", CURLS, is_promised=True, method="POST", most=1)
def deadly_request(front, client, method, most):
    script = Script(lambda request: request.close())
    reply = client.fetch(front, script.path, method, service="four")
    expect_deliveries(script, most)
    check(reply.status != 200, "200")


@exchange("a GET whose first worker dies", CURLS, size=1)
# HAProxy keeps a copy of a request for retries. The size of 7 kB tests a copy that does not fit into
# tune.bufsize.small.
@exchange("a GET with 7 kB of cookies whose first worker dies", CURLS, size=7000)
def one_death(front, client, size):
    cookie = "s=" + "x" * size
    script = Script(lambda request: request.close() if len(script.requests) == 1 else request.answer())
    expect(client.fetch(front, script.path, headers=[("Cookie", cookie)], service="pair"))
    check(script.requests[-1].header("cookie") == cookie, "the second worker gets another cookie")


@exchange("502 on a kept connection when the worker dies")
def death_on_a_kept_connection(front):
    connection = raw(front, head_of(Script()), "pair")
    expect(reply_on(connection))
    deadly = head_of(Script(lambda request: request.close()), "Content-Length: 0", method="POST")
    connection.sendall(front.filled(deadly, "pair").encode())
    status = reply_on(connection).status
    check(status == 502, f"{status or 'closed without an answer'}")


@exchange("a worker that dies in a response with a length", CURLS, start="Content-Length: 100\r\n\r\nhalf")
@exchange("a worker that dies between two chunks", CURLS, start="Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n")
def death_in_the_response(front, client, start):
    def act(request):
        request.send(f"HTTP/1.1 200 OK\r\n{start}")
        time.sleep(0.3)
        request.close()
    script = Script(act)
    reply = client.fetch(front, script.path, give_up_after=NOTICE_SECONDS)
    check(reply.error or reply.status != 200, "the client takes half for the whole")
    check("timed out" not in reply.error, "the client is left waiting")
    expect_deliveries(script)


@exchange("a client that leaves before the response", CURLS, has_begun=False)
@exchange("a client that leaves a silent event stream", CURLS, has_begun=True)
def client_leaves(front, client, has_begun):
    noticed = threading.Event()

    def act(request):
        if has_begun:
            request.begin(headers=[("Content-Type", "text/event-stream"), ("Transfer-Encoding", "chunked")])
            request.chunk(b"data: 1\n\n")
        if request.sees_close_within(3 * NOTICE_SECONDS):
            noticed.set()
    script = Script(act)
    client.fetch(front, script.path, give_up_after=3)
    check(noticed.wait(NOTICE_SECONDS), "the worker is not told")
    expect_deliveries(script)


@exchange("a client that leaves in its upload", NODES)
def upload_is_cut(front, client):
    ended = threading.Event()

    def act(request):
        try:
            request.read()
        finally:
            ended.set()
    script = Script(act)
    client.fetch(front, script.path, "POST", body=LARGE[:20000], pauseUpload=1, abortUpload=True)
    check(not script.requests or ended.wait(NOTICE_SECONDS), "the worker is not told")
    check(not any(request.is_whole for request in script.requests), "the worker takes half for the whole")


@exchange("a client that shuts down its sending side")
def half_close(front):
    def act(request):
        if not request.sees_close_within(0.5):
            request.answer()
    connection = raw(front, head_of(Script(act)))
    connection.shutdown(socket.SHUT_WR)
    expect(reply_on(connection))


@exchange("events that arrive one by one")
def events(front):
    received = threading.Semaphore(0)

    def act(request):
        request.begin(headers=[("Content-Type", "text/event-stream"), ("Transfer-Encoding", "chunked")])
        for number in range(3):
            request.chunk(b"data: %d\n\n" % number)
            received.acquire(timeout=3 * NOTICE_SECONDS)
        request.chunk(b"")
    connection, text = raw(front, head_of(Script(act))), b""
    connection.settimeout(NOTICE_SECONDS)
    for number in range(3):
        while b"data: %d\n\n" % number not in text:
            check(part := connection.recv(4096), "closed")
            text += part
        received.release()


@exchange("lines of text that arrive one by one", kind="text/plain")
@exchange("lines of HTML that arrive one by one", kind="text/html")
def lines(front, kind):
    """Unlike an event stream, this response may be compressed. Each line must still arrive before the next is sent."""
    received = threading.Semaphore(0)

    def act(request):
        request.begin(headers=[("Content-Type", kind), ("Transfer-Encoding", "chunked")])
        for number in range(3):
            request.chunk(b"line %d\n" % number)
            received.acquire(timeout=3 * NOTICE_SECONDS)
        request.chunk(b"")
    connection, text = raw(front, head_of(Script(act))), b""
    connection.settimeout(NOTICE_SECONDS)
    answer = http.client.HTTPResponse(connection)
    answer.begin()
    decode = zlib.decompressobj(GZIP).decompress if answer.getheader("content-encoding") else bytes
    for number in range(3):
        while b"line %d\n" % number not in text:
            check(part := answer.read1(), "closed")
            text += decode(part)
        received.release()


@exchange("an upload that reaches the worker while it is sent")
def streamed_upload(front):
    script = Script()
    connection = raw(front, head_of(script, "Content-Length: 2", method="POST") + "a")
    wait_until(lambda: script.requests, 5, "the first half")
    connection.sendall(b"b")
    expect(reply_on(connection))
