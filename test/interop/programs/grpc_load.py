#!/usr/bin/python3
"""Calls a gRPC service continuously, without retries, until stdin is closed.

    grpc_load.py PORT

Prints an empty line once the first calls have completed. At the end, prints a JSON object with the keys "ok", "failed",
"errors" and "by_worker"."""
import json
import subprocess
import sys
import threading
import time

CLIENTS, PAUSE_SECONDS, CALL_SECONDS, CALLS_MAX = 6, 0.004, 10, 100_000


class GrpcLoad:
    """Runs this script in a subprocess, and collects its result."""

    def __init__(self, port):
        self._process = subprocess.Popen(["/usr/bin/python3", __file__, str(port)], stdin=subprocess.PIPE,
                                         stdout=subprocess.PIPE, text=True, start_new_session=True)
        self._process.stdout.readline()

    def result(self):
        self._process.stdin.close()
        out = self._process.stdout.read()
        self._process.wait(30)
        return json.loads(out)


def main():
    import grpc  # pylint: disable=import-outside-toplevel  # The test runner imports this file but must not load grpc.
    counts, lock, stop = {"ok": 0, "failed": 0, "errors": [], "by_worker": {}}, threading.Lock(), threading.Event()

    def client():
        with grpc.insecure_channel(f"127.0.0.1:{sys.argv[1]}", [("grpc.enable_retries", 0)]) as channel:
            say = channel.unary_unary("/test.Echo/Say")
            for _ in range(CALLS_MAX // CLIENTS):
                if stop.is_set():
                    return
                try:
                    worker = say(b"hello", timeout=CALL_SECONDS).split(b" ")[0].decode()
                    with lock:
                        counts["ok"] += 1
                        counts["by_worker"][worker] = counts["by_worker"].get(worker, 0) + 1
                except grpc.RpcError as error:
                    with lock:
                        counts["failed"] += 1
                        counts["errors"] = (counts["errors"] + [f"{time.time():.3f} {error}"])[-10:]
                time.sleep(PAUSE_SECONDS)
    clients = [threading.Thread(target=client) for _ in range(CLIENTS)]
    for one in clients:
        one.start()
    while counts["ok"] + counts["failed"] < CLIENTS:  # This loop ends because every call has a timeout.
        time.sleep(PAUSE_SECONDS)
    print(flush=True)
    sys.stdin.read()
    stop.set()
    for one in clients:
        one.join()
    print(json.dumps(counts))


if __name__ == "__main__":
    main()
