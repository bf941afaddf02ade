#!/usr/bin/python3
"""Serves HTTP as a benchmark's worker, and records the time at which it became ready.

    late_worker.py FILE            runs under `shoal task`, and accepts connections on descriptor 3 immediately
    late_worker.py FILE notify     does the same, and also sends READY=1 (sd_notify) when it gets SIGUSR1
    late_worker.py FILE PORT       runs without shoal, and listens on PORT

The worker writes to FILE the monotonic time at which it began to accept connections or, with `notify`, sent READY=1. It
writes its PID to FILE.waits once it is waiting for SIGUSR1. The environment variable ANSWER sets the response body."""
import os
import signal
import socket
import sys
import threading
import time

BODY = os.environb.get(b"ANSWER", b"ok")
ANSWER = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s" % (len(BODY), BODY)


def write(path, text):
    with open(path + ".new", "w", encoding="ascii") as f:
        f.write(text)
    os.rename(path + ".new", path)


def serve(listener, path, began):
    while True:
        connection, _ = listener.accept()
        if began:
            write(path, repr(began))
            began = None
        with connection:
            try:
                connection.settimeout(2)
                if connection.recv(65536):
                    connection.sendall(ANSWER)
            except OSError:
                continue


def main():
    path, how = sys.argv[1], (sys.argv[2:] or [""])[0]
    listener = socket.create_server(("127.0.0.1", int(how)), backlog=64) if how.isdigit() else socket.socket(fileno=3)
    if how != "notify":
        return serve(listener, path, time.monotonic())
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    threading.Thread(target=serve, args=(listener, path, None), daemon=True).start()
    write(path + ".waits", str(os.getpid()))
    signal.sigwait([signal.SIGUSR1])
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s:
        began = time.monotonic()
        s.sendto(b"READY=1", os.environ["NOTIFY_SOCKET"].replace("@", "\0", 1))
    write(path, repr(began))
    signal.pause()
    return None


if __name__ == "__main__":
    main()
