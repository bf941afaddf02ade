"""Runs the HTTP worker for the tests of pairs of features. It is minimal so that it starts in a few milliseconds.

    pairs_worker.py NAME LEDGER [PORT]

The worker serves on PORT if given, and otherwise on file descriptor 3. `/request/ID` appends the line `ID NAME` to the
file LEDGER. `/set/STATE` selects which requests get a 500:
    erring      `/request/ID` fails.
    unhealthy   `/health` fails.
    healthy     Nothing fails.
"""
import os
import select
import socket
import sys


def serve(name, ledger, listener):
    state, unread = "healthy", {}

    def answer(head):
        nonlocal state
        action, _, argument = head.split()[1][1:].partition("/")
        if action == "set":
            state = argument
        elif action == "request":
            os.write(ledger, f"{argument} {name}\n".encode())
        fails = (state, action) in (("unhealthy", "health"), ("erring", "request"))
        return f"HTTP/1.1 {500 if fails else 200} X\r\nx-worker: {name}\r\ncontent-length: 0\r\n\r\n".encode()

    def stays_open(connection):
        part = connection.recv(4096)
        unread[connection] += part.decode()
        if not unread[connection].endswith("\r\n\r\n"):
            return bool(part)
        head, unread[connection] = unread[connection], ""
        connection.sendall(answer(head))
        return "connection: close" not in head.lower()

    while True:
        for ready in select.select([listener, *unread], [], [])[0]:
            if ready is listener:
                unread[listener.accept()[0]] = ""
                continue
            try:
                if stays_open(ready):
                    continue
            except OSError:
                pass  # HAProxy closes its health check connections with a TCP reset.
            del unread[ready]
            ready.close()


if __name__ == "__main__":
    serve(sys.argv[1], os.open(sys.argv[2], os.O_WRONLY | os.O_CREAT | os.O_APPEND),
          socket.create_server(("127.0.0.1", int(sys.argv[3]))) if sys.argv[3:] else socket.socket(fileno=3))
