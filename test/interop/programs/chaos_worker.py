"""Runs the chaos test's worker, which serves HTTP on file descriptor 3 and logs every request to the file LEDGER.

    chaos_worker.py TASK LEDGER SECONDS_TO_START

A request's path is /ID/SECONDS, where SECONDS delays the response. After SIGUSR1, every response is a 500 until SIGUSR2
arrives. On SIGTERM, the worker logs its requests in flight as "cut" and exits without finishing them."""
import asyncio
import json
import os
import signal
import socket
import sys
import time


class Worker:
    def __init__(self, task, ledger):
        self._task = task
        self._ledger = os.open(ledger, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        self._in_flight = set()
        self._status = 200

    def _write(self, event, request):
        entry = {"event": event, "task": self._task, "id": request, "at": time.monotonic()}
        os.write(self._ledger, json.dumps(entry).encode() + b"\n")

    def _exit(self):
        for request in self._in_flight:
            self._write("cut", request)
        os._exit(0)

    def _answer_with(self, status):
        self._status = status

    async def _serve(self, reader, writer):
        try:
            while True:
                method, path, _ = (await reader.readuntil(b"\r\n\r\n")).decode().split(" ", 2)
                _, request, seconds = path.split("/")
                self._write("received", request)
                self._in_flight.add(request)
                await reader.readexactly(4 if method == "POST" else 0)
                await asyncio.sleep(float(seconds))
                self._in_flight.discard(request)
                writer.write(f"HTTP/1.1 {self._status} X\r\nx-task: {self._task}\r\ncontent-length: 0\r\n\r\n".encode())
        except (asyncio.IncompleteReadError, OSError, ValueError):
            writer.close()

    async def run(self):
        loop = asyncio.get_running_loop()
        loop.add_signal_handler(signal.SIGTERM, self._exit)
        loop.add_signal_handler(signal.SIGUSR1, self._answer_with, 500)
        loop.add_signal_handler(signal.SIGUSR2, self._answer_with, 200)
        server = await asyncio.start_server(self._serve, sock=socket.socket(fileno=3))
        await server.serve_forever()


if __name__ == "__main__":
    time.sleep(float(sys.argv[3]))
    asyncio.run(Worker(*sys.argv[1:3]).run())
