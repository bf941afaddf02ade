"""Defines scenarios in which the client or the worker pauses long enough to test a proxy's timeouts. They run
concurrently, and compare shoal with nginx and Caddy."""
import pathlib
import queue
import time
from concurrent.futures import ThreadPoolExecutor

from rig import Failure, check
from rig.reference.clients import CURLS, NODES, check_websocket, head_of, raw, reply_on
from rig.reference.exchange import exchange, expect, expect_deliveries
from rig.reference.sizes import LARGE
from rig.reference.worker import Script, echo_websocket

PAUSE = 63  # This is just above the common timeout of 60 s.
WORKER_IDLE_SECONDS = 2  # This is gunicorn's default keep-alive timeout. Node and uvicorn use 5 s.


@exchange("a slow GET", CURLS, "slow", is_promised=True, method="GET")
@exchange("a slow PUT", CURLS[:1], "slow", is_promised=True, method="PUT")
@exchange("a slow POST", CURLS[1:], "slow", is_promised=True, method="POST")
def slow_answer(front, client, method):
    def act(request):
        time.sleep(PAUSE)
        request.answer()
    script = Script(act)
    reply = client.fetch(front, script.path, method)
    expect_deliveries(script)
    expect(reply)


@exchange("a silent event stream", CURLS, "slow")
def silent_stream(front, client):
    def act(request):
        request.begin(headers=[("Content-Type", "text/event-stream"), ("Transfer-Encoding", "chunked")])
        request.chunk(b"o")
        time.sleep(PAUSE)
        request.chunk(b"k")
        request.chunk(b"")
    expect(client.fetch(front, Script(act).path))


@exchange("a pause in an upload", NODES, "slow")
def paused_upload(front, client):
    expect(client.fetch(front, Script().path, "POST", body=LARGE[:1000], pauseUpload=PAUSE))


@exchange("a pause in a download", NODES, "slow")
def paused_download(front, client):
    body = LARGE * 3  # The body must be too large for the kernel's socket buffers.
    expect(client.fetch(front, Script(lambda r: r.answer(body=body)).path, pauseDownload=PAUSE), body=body)


@exchange("an idle connection that is used again", NODES, "slow")
def idle_client(front, client):
    expect(client.fetch(front, Script().path, repeatAfter=PAUSE))


@exchange("a connection that is opened in advance", group="slow", sent=0)
@exchange("a pause in the request's headers", group="slow", sent=20)
def late_request(front, sent):
    text = front.filled(head_of(Script()))
    connection = raw(front, text[:sent])
    time.sleep(PAUSE / 2)
    connection.sendall(text[sent:].encode())
    expect(reply_on(connection))


@exchange("a silent websocket", group="slow")
def silent_websocket(front):
    check_websocket(front, Script(echo_websocket), PAUSE)


@exchange("a silent two-way gRPC stream", group="slow")
def silent_grpc(front):
    import grpc
    trust = grpc.ssl_channel_credentials(pathlib.Path(front.ca_file).read_bytes())
    options = [("grpc.ssl_target_name_override", "rpc.tls.test"), ("grpc.enable_http_proxy", 0)]
    outbox = queue.Queue()
    with grpc.secure_channel(f"127.0.0.1:{front.https}", trust, options) as channel:
        metadata = [(name.lower(), value) for name, value in front.headers if name != "User-Agent"]
        answers = channel.stream_stream("/test.Echo/Chat")(iter(outbox.get, None), 2 * PAUSE, metadata)
        try:
            for pause in (0, PAUSE):
                time.sleep(pause)
                outbox.put(b"hello")
                check(next(answers, b"").endswith(b"hello"), "the stream has ended")
        except grpc.RpcError as error:
            raise Failure(error.code().name) from None
        finally:
            outbox.put(None)


@exchange("a POST just as the worker closes an idle connection", group="slow", is_promised=True)
def idle_worker(front):
    def busy(request):
        time.sleep(0.2)
        request.answer(200, body=b"")
    clients = [front.plain.connect("idle.plain.test") for _ in range(16)]
    with ThreadPoolExecutor(len(clients)) as pool:
        # Only the later rounds can hit an idle connection to the worker, because HAProxy opens a new connection for
        # each client's first request.
        for _ in range(3):
            path = f"idle.plain.test{Script(busy).path}"
            answers = pool.map(lambda kept: front.plain.get(path, front.headers, "POST", kept), clients)
            failed = {answer.status for answer in answers} - {200}
            check(not failed, " ".join(map(str, failed)))
            time.sleep(2 * WORKER_IDLE_SECONDS)
