"""Generates the chaos test's load: a steady pseudo-random stream of requests for each backend through each proxy.

    chaos_client.py LEDGER SEED SECONDS_AT_MOST BACKEND,... PROXY,... LONG_REQUESTS_A_SECOND

The result of each request is written to the file LEDGER as a JSON line. Requests are sent on schedule, whether or not
earlier ones have completed. If a backend sets persistence cookies, a few extra requests carry one of those cookies. On
SIGTERM, the program stops sending, waits for the outstanding responses and exits."""
import asyncio
import itertools
import json
import random
import signal
import sys
import time

PORT = 8080
TIMEOUT = 45  # A request times out after this many seconds, which is longer than HAProxy's timeouts.
# Each kind of request is (method, requests per second, the worker's maximum delay in seconds).
KINDS = (("GET", 14, 0), ("GET", 3, 1), ("POST", 3, 0))
LONGEST = 9  # A long request is a POST that takes up to this many seconds.
BOUND_RATE = 2  # This many requests per second carry a cookie, for each proxy and backend.
IDLE = 1  # A connection that has been idle for this many seconds is not reused.
STALL = 0.25  # A timer that fires this many seconds late is recorded as a stall of the machine.


class Clients:
    def __init__(self, ledger):
        self._ledger = ledger
        self._ids = itertools.count()
        self._pending = set()
        self._idle = {}  # Maps each proxy to its idle connections, as (idle since, reader, writer).
        self._cookies = {}  # Maps each backend to {server address: persistence cookie}.

    def _write(self, **entry):
        print(json.dumps(entry), file=self._ledger, flush=True)

    async def _connection(self, proxy):
        idle = self._idle.setdefault(proxy, [])
        while idle:
            since, reader, writer = idle.pop()
            if time.monotonic() - since < IDLE:
                return reader, writer
            writer.close()
        return await asyncio.open_connection(proxy, PORT)

    async def _exchange(self, proxy, text, keeps_alive):
        reader, writer = await (self._connection(proxy) if keeps_alive else asyncio.open_connection(proxy, PORT))
        writer.write(text.encode())
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().rstrip("\r\n").split("\r\n")
        status, headers = int(first.split()[1]), dict(line.split(": ", 1) for line in lines)
        if keeps_alive and status == 200 and headers.get("connection") != "close":
            self._idle[proxy].append((time.monotonic(), reader, writer))
        else:
            writer.close()
        return status, headers

    async def _request(self, proxy, backend, method, seconds, keeps_alive, bound_to=None):
        number, sent = str(next(self._ids)), time.monotonic()
        body = "content-length: 4\r\n\r\nbody" if method == "POST" else "\r\n"
        cookie = f"cookie: {self._cookies[backend][bound_to]}\r\n" if bound_to else ""
        text = f"{method} /{number}/{seconds} HTTP/1.1\r\nhost: {backend}\r\n{cookie}{body}"
        try:
            status, headers = await asyncio.wait_for(self._exchange(proxy, text, keeps_alive), TIMEOUT)
        except (OSError, asyncio.TimeoutError, asyncio.IncompleteReadError):
            status, headers = 0, {}
        # Ignore cookies from an HAProxy process that is stopping after a reload. Cookies are stored by x-address, the
        # address to which HAProxy sent the request, and a stopping process may have sent it to the new process instead
        # of a worker.
        if "set-cookie" in headers and headers.get("x-stopping") == "0":
            self._cookies.setdefault(backend, {})[headers["x-address"]] = headers["set-cookie"].partition(";")[0]
        self._write(event="request", id=number, proxy=proxy, backend=backend, method=method, seconds=seconds, sent=sent,
                    ended=time.monotonic(), status=status, task=headers.get("x-task"),
                    retries=int(headers.get("x-retries", 0)), last_address=headers.get("x-address"),
                    in_old_process=headers.get("x-stopping") == "1", bound_to=bound_to)

    def _send(self, *details):
        request = asyncio.create_task(self._request(*details))
        self._pending.add(request)
        request.add_done_callback(self._pending.discard)

    async def _stream(self, rng, proxy, backend, kind):
        method, rate, longest = kind
        while True:
            await asyncio.sleep(rng.uniform(0.5, 1.5) / rate)
            # Half of the requests use keep-alive, because HAProxy reuses its connections to workers only for clients
            # that reuse their own connections.
            seconds, keeps_alive = round(rng.uniform(0, longest), 2), rng.random() < 0.5
            self._send(proxy, backend, method, seconds, keeps_alive)

    async def _bound_stream(self, rng, proxy, backend):
        while True:
            await asyncio.sleep(rng.uniform(0.5, 1.5) / BOUND_RATE)
            if backend in self._cookies:
                self._send(proxy, backend, "GET", 0, False, rng.choice(list(self._cookies[backend])))

    async def _watch_for_stalls(self):
        while True:
            due = time.monotonic() + 0.05
            await asyncio.sleep(0.05)
            if time.monotonic() - due > STALL:
                self._write(event="stall", start=due, end=time.monotonic())

    async def run(self, seed, seconds, backends, proxies, long_rate):
        stop, loop = asyncio.Event(), asyncio.get_running_loop()
        loop.add_signal_handler(signal.SIGTERM, stop.set)
        loop.call_later(seconds, stop.set)
        watch = asyncio.create_task(self._watch_for_stalls())
        streams = [asyncio.create_task(self._stream(random.Random(f"{seed}{stream}"), *stream))
                   for stream in itertools.product(proxies, backends, (*KINDS, ("POST", long_rate, LONGEST)))]
        streams += [asyncio.create_task(self._bound_stream(random.Random(f"{seed}{stream}"), *stream))
                    for stream in itertools.product(proxies, backends)]
        await stop.wait()
        for stream in streams:
            stream.cancel()
        await asyncio.gather(*self._pending)
        watch.cancel()


if __name__ == "__main__":
    with open(sys.argv[1], "w", encoding="ascii") as file:
        asyncio.run(Clients(file).run(sys.argv[2], float(sys.argv[3]), sys.argv[4].split(","), sys.argv[5].split(","),
                                      float(sys.argv[6])))
