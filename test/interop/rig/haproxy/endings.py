"""Provides a scripted worker and client that end a request in every way a socket allows, over HTTP/1, HTTP/2 or TCP.

A script is a string of steps, separated by spaces. The worker and the client run in one event loop, so each can wait
for the other instead of sleeping.

A worker's steps are:
    200       Send a complete response with this status (any status works).
    200...    Send the headers and only part of the body.
    unsized   Send a response without Content-Length.
    garbage   Send bytes that are not HTTP.
    seen      Wait until the client has received the first bytes.
    left      Wait until the client has finished its script.
After its last step, the worker sends nothing more. A comma begins the script for the request's next attempt.

A client sends its request and then runs its steps:
    all       Read until the connection closes.
    head      Read the first bytes of the response.
    sent      Wait until the worker has received the request.
    again     Send the request again on the same connection.
A client's script may begin with `upload`, which announces a body but never sends it, or with `upgrade`, which requests
a protocol upgrade as a WebSocket does.

Both sides also have the steps `close`, `reset` (TCP RST) and `cancel` (HTTP/2 RST_STREAM)."""
import asyncio
import contextlib
import re
import socket
import struct
import sys

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS = 0, 1, 3, 4
END_STREAM, END_HEADERS = 1, 4
UPGRADE = b"Connection: upgrade\r\nUpgrade: chat\r\n"


def frame(kind, flags=0, payload=b"", stream=1):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def headers_frame(flags, **pseudo_headers):
    fields = (f"\0{len(name) + 1:c}:{name}{len(value):c}{value}" for name, value in pseudo_headers.items())
    return frame(HEADERS, flags | END_HEADERS, "".join(fields).encode())


def response(word, is_h2):
    status, is_whole = word[:3], not word.endswith("...")
    if is_h2:
        return headers_frame(0, status=status) + frame(DATA, END_STREAM if is_whole else 0, b"body")
    if word in ("unsized", "garbage"):
        return b"HTTP/1.0 200 X\r\n\r\nbody" if word == "unsized" else b"what\r\n\r\n"
    line = f"HTTP/1.1 {status} X\r\n".encode()
    if status.startswith("1"):
        return line + (UPGRADE + b"\r\nbody" if status == "101" else b"\r\n")
    return line + b"Content-Length: %d\r\n\r\nbody" % (4 if is_whole else 9)


def hang_up(writer, how):
    if how == "cancel":
        writer.write(frame(RST_STREAM, payload=struct.pack(">I", 8)))
        return
    if how == "reset" and not writer.is_closing():
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    writer.close()


class Exchange:
    """Holds the two scripts for one client connection, and records their outcome."""

    def __init__(self, port, worker, client, is_h2=False):
        self.port, self.is_h2 = port, is_h2
        self.worker, self.client = [script.split() for script in worker.split(",")], client.split()
        self.events = {name: asyncio.Event() for name in ("sent", "seen", "left")}
        self.attempts, self.received = 0, b""

    def client_saw(self):
        """Returns the last status that the client received, followed by "..." if the body was incomplete, or "-" if
        there was no response. For HTTP/2, returns only "body" or "-"."""
        if self.is_h2:
            return "body" if b"body" in self.received else "-"
        statuses = re.findall(rb"HTTP/1\.. (\d+)", self.received)
        return statuses[-1].decode() + "..." * (b"length: 9\r" in self.received.lower()) if statuses else "-"

    def request(self, number):
        path = f"/exchange/{number}/"
        if self.is_h2:
            return PREFACE + frame(SETTINGS, stream=0) + headers_frame(END_STREAM, method="GET", scheme="http",
                                                                       authority="test", path=path)
        field = {"upload": b"Content-Length: 9\r\n", "upgrade": UPGRADE, "all": b"Connection: close\r\n"}
        method = "POST" if self.client[0] == "upload" else "GET"
        return f"{method} {path} HTTP/1.1\r\nHost: test\r\n".encode() + field.get(self.client[0], b"") + b"\r\n"

    async def play_client(self, number):
        """Runs the client's script and returns the connection, which may still be open."""
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
        writer.write(self.request(number))
        for word in self.client:
            if word in ("all", "head"):
                await self.read(reader, to_the_end=word == "all")
            elif word == "sent":
                await self.events[word].wait()
            elif word == "again":
                self.received = b""
                writer.write(self.request(number))
            elif word not in ("upload", "upgrade"):
                hang_up(writer, word)
        if self.client[-1] == "all":
            writer.close()
        self.events["left"].set()
        return writer

    async def read(self, reader, to_the_end):
        with contextlib.suppress(ConnectionError):
            while (to_the_end or b"body" not in self.received) and (part := await reader.read(4096)):
                self.received += part
                self.events["seen"].set()

    async def play_worker(self, writer, is_h2):
        script = self.worker[self.attempts % len(self.worker)]
        self.attempts += 1
        self.events["sent"].set()
        for word in script:
            if word in self.events:
                await self.events[word].wait()
            elif word in ("close", "reset", "cancel"):
                hang_up(writer, word)
            else:
                writer.write(response(word, is_h2))


async def play(listeners, exchanges, until):
    """Runs all exchanges concurrently. Connections that a script leaves open are closed after the blocking function
    `until` returns."""
    async def serve(reader, writer):
        received = b""
        with contextlib.suppress(ConnectionError, asyncio.CancelledError), contextlib.closing(writer):
            while part := await reader.read(4096):
                received += part
                if part.startswith(PREFACE):
                    writer.write(frame(SETTINGS, stream=0))
                # This search also works for HTTP/2, because HAProxy does not compress the path.
                if found := re.search(rb"/exchange/(\d+)/", received):
                    await exchanges[int(found[1])].play_worker(writer, received.startswith(PREFACE))
                    received = b""

    # This event tells runner/verdict.py never to retry the test, because a retry could hide a lost request.
    sys.audit("shoal.request")
    for listener in listeners:
        await asyncio.start_server(serve, sock=listener, backlog=len(exchanges))
    clients = asyncio.gather(*(exchange.play_client(number) for number, exchange in enumerate(exchanges)))
    connections = await asyncio.wait_for(clients, 30)
    await asyncio.to_thread(until)
    for connection in connections:
        connection.close()
