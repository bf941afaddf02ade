"""Runs the HTTP worker of the switch test.

    switch_worker.py SERVICE TASK socket|port FILE

The worker listens on the socket that shoal passes, or binds $PORT.

FILE stands for the program on disk, and is read only at the start. It holds the name of a build and its behaviour:
    good         Responds with status 200.
    exits        Exits with status 3 at the start.
    errors       Responds with status 500.
    crashes S    Responds with status 200, but exits S seconds after its first request. It appends the time of that exit
                 to FILE.crashes.
Each response has the header `x-worker: SERVICE BUILD TASK`. SIGTERM ends the worker at once, so any request that shoal
has not drained fails."""
import contextlib
import itertools
import os
import socket
import sys
import threading
import time

SERVICE, TASK, WHERE, FILE = sys.argv[1:]
with open(FILE, encoding="ascii") as program:
    BUILD, BEHAVIOUR, *SECONDS = program.read().split()
RESPONSE = (f"HTTP/1.1 {500 if BEHAVIOUR == 'errors' else 200} -\r\nx-worker: {SERVICE} {BUILD} {TASK}\r\n"
            "content-length: 0\r\n\r\n").encode()
requests = itertools.count()


def crash():
    with open(f"{FILE}.crashes", "a", encoding="ascii") as crashes:
        print(time.monotonic(), file=crashes)
    os._exit(1)


def serve(connection):
    with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
        while head := list(itertools.takewhile(bytes.strip, lines)):
            if BEHAVIOUR == "crashes" and b" /client " in head[0] and next(requests) == 0:
                threading.Timer(float(SECONDS[0]), crash).start()
            time.sleep(0.02)  # This pause keeps some requests in flight during each change.
            connection.sendall(RESPONSE)


if BEHAVIOUR == "exits":
    sys.exit(3)
if WHERE == "socket":
    listener = socket.socket(fileno=3)
else:
    listener = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
listener.setblocking(True)
while True:
    threading.Thread(target=serve, args=listener.accept()[:1], daemon=True).start()
