"""A worker and a client that end a request in every way that a socket allows, over HTTP/1, HTTP/2 and plain TCP.

Each follows a script of words. Both run in one event loop, so one can wait for the other instead of sleeping.

A worker's words:
    200       a whole response with that status
    200...    its head and a part of its body
    unsized   a response that ends with the connection
    garbage   no HTTP
    seen      waits until the client has the first bytes
    left      waits until the client has gone
    close, reset, cancel (HTTP/2's RST_STREAM)
After the last one it stays silent. A comma begins the script for the request's next attempt.

A client's words, after it has sent its request:
    all       reads to the end
    head      reads the first bytes
    sent      waits until the worker has the request
    again     sends it again on the same connection
    close, reset, cancel
Before them, `upload` promises a body that never comes, and `upgrade` asks for a websocket.
"""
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
    """One client's connection, and what became of it."""

    def __init__(self, port, worker, client, is_h2=False):
        self.port, self.is_h2 = port, is_h2
        self.worker, self.client = [script.split() for script in worker.split(",")], client.split()
        self.events = {name: asyncio.Event() for name in ("sent", "seen", "left")}
        self.attempts, self.received = 0, b""

    def client_saw(self):
        """The last status, with dots if the body is incomplete; "-" without one."""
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
        """Returns the connection, which may still be open."""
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
    """All at once. What a script leaves open stays so until the blocking function `until` returns."""
    async def serve(reader, writer):
        received = b""
        with contextlib.suppress(ConnectionError, asyncio.CancelledError), contextlib.closing(writer):
            while part := await reader.read(4096):
                received += part
                if part.startswith(PREFACE):
                    writer.write(frame(SETTINGS, stream=0))
                if found := re.search(rb"/exchange/(\d+)/", received):  # HAProxy does not compress a path in HTTP/2.
                    await exchanges[int(found[1])].play_worker(writer, received.startswith(PREFACE))
                    received = b""

    sys.audit("shoal.request")  # runner/verdict.py
    for listener in listeners:
        await asyncio.start_server(serve, sock=listener, backlog=len(exchanges))
    clients = asyncio.gather(*(exchange.play_client(number) for number, exchange in enumerate(exchanges)))
    connections = await asyncio.wait_for(clients, 30)
    await asyncio.to_thread(until)
    for connection in connections:
        connection.close()
