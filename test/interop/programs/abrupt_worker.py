#!/usr/bin/python3
"""Runs a test worker that exits immediately on SIGTERM, so that any request in flight fails.

    abrupt_worker.py NAME LOG [h2] [late]

The worker serves on every socket passed through LISTEN_FDS, or on SHOAL_PORT if there is none. It speaks HTTP/1.1, or
cleartext HTTP/2 with `h2`. With `late`, it keeps serving for two seconds after SIGTERM, like a busy worker.

The query `?ms=N` delays the response by N milliseconds. Adding `&early` sends the headers at once and delays only the
body (HTTP/1.1 only). `/status` returns 503 while the file LOG.PID.sick exists.

The worker appends a JSON line to LOG at startup and for each request with `ms`."""
import contextlib
import json
import os
import re
import signal
import socket
import struct
import sys
import threading
import time

NAME, LOG = sys.argv[1:3]
HEADERS, SETTINGS, PING = 1, 4, 6
ACK, END_STREAM, END_HEADERS = 1, 1, 4


def write(event, **fields):
    with open(LOG, "a", encoding="ascii") as f:
        f.write(json.dumps({"event": event, "pid": os.getpid(), "t": time.time(), **fields}) + "\n")


def work(request):
    found = re.search(rb"ms=(\d+)", request)
    if found:
        write("request", ms=int(found[1]))
        time.sleep(int(found[1]) / 1000)


def serve_http1(connection, reader):
    while request := reader.readline():
        size = 0
        while (line := reader.readline()).strip():
            size = int(line.split(b":")[1]) if line.lower().startswith(b"content-length:") else size
        reader.read(size)
        is_sick = b"/status" in request and os.path.exists(f"{LOG}.{os.getpid()}.sick")
        answer = f"HTTP/1.1 {503 if is_sick else 200} OK\r\nX-Worker: {NAME}\r\nContent-Length: 2\r\n\r\nok".encode()
        early = len(answer) - 2 if b"early" in request else 0
        connection.sendall(answer[:early])
        work(request)
        connection.sendall(answer[early:])


def serve_http2(connection, reader):
    def send(kind, flags, stream, payload=b""):
        connection.sendall(len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload)

    def answer(stream, block):
        work(block)  # HAProxy does not Huffman-encode the path, so the raw header block can be searched.
        with contextlib.suppress(OSError):
            send(HEADERS, END_HEADERS | END_STREAM, stream, b"\x88\x00\x08x-worker%c%s" % (len(NAME), NAME.encode()))

    if not reader.read(24):
        return
    send(SETTINGS, 0, 0)
    while len(head := reader.read(9)) == 9:
        kind, flags, stream = struct.unpack(">BBI", head[3:])
        payload = reader.read(int.from_bytes(head[:3], "big"))
        if kind in (SETTINGS, PING) and not flags & ACK:
            send(kind, ACK, 0, payload if kind == PING else b"")
        elif kind == HEADERS:
            threading.Thread(target=answer, args=(stream, payload), daemon=True).start()


def serve(connection):
    with connection, contextlib.suppress(OSError):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        (serve_http2 if "h2" in sys.argv[3:] else serve_http1)(connection, connection.makefile("rb"))


def accept(listener):
    while True:
        threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()


def main():
    listeners = [socket.socket(fileno=3 + i) for i in range(int(os.environ.get("LISTEN_FDS", 0)))]
    listeners = listeners or [socket.create_server(("127.0.0.1", int(os.environ["SHOAL_PORT"])))]
    if "late" in sys.argv[3:]:
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    write("start", ports=[listener.getsockname()[1] for listener in listeners])
    for listener in listeners:
        threading.Thread(target=accept, args=(listener,)).start()
    if "late" in sys.argv[3:]:
        signal.sigwait([signal.SIGTERM])
        time.sleep(2)
        os._exit(0)


if __name__ == "__main__":
    main()
