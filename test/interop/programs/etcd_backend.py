#!/usr/bin/python3
"""Runs an HTTP server that registers itself in etcd, as services do in setups without shoal.

    etcd_backend.py --etcd URL[,URL...] --name NAME [--port N] [--prefix PREFIX] [--ttl SECONDS] [--linger SECONDS]

The server stores its IP:PORT under a leased key through etcd's JSON gateway, and keeps the lease alive.

On SIGTERM, it deletes the key and keeps serving for --linger seconds, so that watchers can take it out of rotation. It
then finishes its requests and exits. A second SIGTERM skips the rest of the --linger time."""
import argparse
import base64
import http.server
import json
import signal
import threading
import time
import urllib.request


class Store:
    """Sends requests to etcd's JSON gateway, trying each URL until one responds."""

    def __init__(self, urls):
        self._urls = urls

    def ask(self, what, **fields):
        for url in self._urls:
            request = urllib.request.Request(f"{url}/v3/{what}", json.dumps(fields).encode())
            try:
                with urllib.request.urlopen(request, timeout=3) as answer:
                    return json.load(answer)
            except (OSError, ValueError):
                self._urls = self._urls[1:] + self._urls[:1]
        raise OSError(f"no node of etcd answers {what}")


class Registration(threading.Thread):
    def __init__(self, store, key, value, ttl):
        super().__init__(daemon=True)
        self._store, self._key, self._value, self._ttl = store, key, value, ttl
        self._lease, self._ended = None, threading.Event()

    def register(self):
        lease = self._store.ask("lease/grant", TTL=self._ttl)["ID"]
        self._store.ask("kv/put", key=_base64(self._key), value=_base64(self._value), lease=lease)
        self._lease = lease
        print(f"{time.time():.3f} registered {self._key} as {self._value}", flush=True)

    def run(self):
        while not self._ended.is_set():
            try:
                if not self._lease or "TTL" not in self._store.ask("lease/keepalive", ID=self._lease)["result"]:
                    self.register()
                self._ended.wait(self._ttl / 3)
            except (OSError, KeyError) as error:
                print(f"{time.time():.3f} {error}", flush=True)
                self._ended.wait(0.3)

    def end(self):
        self._ended.set()
        self.join(5)
        if self._lease:
            self._store.ask("lease/revoke", ID=self._lease)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        with self.server.lock:
            self.server.busy += 1
        try:
            self.answer()
        finally:
            with self.server.lock:
                self.server.busy -= 1

    do_POST = do_GET

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = f"{self.server.name}\n".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("X-Worker", self.server.name)
        if self.server.ends:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128
    busy, ends = 0, False

    def __init__(self, port, name):
        super().__init__(("127.0.0.1", port), Handler)
        self.name, self.lock = name, threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def end(self):
        self.shutdown()
        self.server_close()
        deadline = time.monotonic() + 10
        while self.busy and time.monotonic() < deadline:
            time.sleep(0.01)

    def handle_error(self, *_):
        pass  # HAProxy resets idle connections.


def _base64(text):
    return base64.b64encode(text.encode()).decode()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--etcd", required=True)
    parser.add_argument("--name", required=True)
    parser.add_argument("--port", type=int, default=0)
    parser.add_argument("--prefix", default="/services/backend/")
    parser.add_argument("--ttl", type=int, default=10)
    parser.add_argument("--linger", type=float, default=2)
    options = parser.parse_args()
    # Block SIGTERM before starting any thread, so that all threads inherit the mask and sigwait() gets the signal. A
    # Python signal handler would not wake the main thread if the kernel delivered the signal to another thread.
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    server = Server(options.port, options.name)
    own = Registration(Store(options.etcd.split(",")), options.prefix + options.name,
                       f"127.0.0.1:{server.server_port}", options.ttl)
    own.start()
    signal.sigwait({signal.SIGTERM})
    server.ends = True
    own.end()
    signal.sigtimedwait({signal.SIGTERM}, options.linger)
    server.end()


if __name__ == "__main__":
    main()
