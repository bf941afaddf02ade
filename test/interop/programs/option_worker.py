#!/usr/bin/python3
"""An HTTP worker for the tests of route options. It serves on descriptor 3.

    option_worker.py NAME LOG

It appends each complete request to LOG as a line of JSON, and answers with that line. These query parameters change the
answer: `ms` delays it, `size` pads it, `type` is its content type, `chunked` leaves out its length, and `status`
replaces it with an empty one that has this status. `etag` is its ETag, with which the worker compares If-Match and
If-None-Match letter by letter. `open` adds the headers that open it to every origin.

The path /check makes it an authentication server, which admits the cookie `session=good`."""
import http.server
import json
import signal
import socket
import sys
import time
import urllib.parse

NAME, LOG = sys.argv[1:3]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def body_size(self):
        if "chunked" not in self.headers.get("Transfer-Encoding", ""):
            return len(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        total = 0
        while size := int(self.rfile.readline(), 16):
            total += len(self.rfile.read(size + 2)) - 2
        self.rfile.readline()
        return total

    def send(self, status, headers, body, is_chunked=False):
        self.send_response(status)
        framing = ("Transfer-Encoding", "chunked") if is_chunked else ("Content-Length", len(body))
        for name, value in [*headers, framing]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body) if is_chunked else body)

    def judge(self):
        cookie = self.headers.get("Cookie", "")
        if "session=good" in cookie:
            self.send(200, [("X-User", "alice"), ("X-Token", "t" * 6000), ("Set-Cookie", "session=good; Path=/")], b"")
        elif "session=banned" in cookie:
            self.send(403, [("X-Reason", "banned")], b"you are banned", is_chunked=True)
        else:
            self.send(500 if "session=crash" in cookie else 401, [], b"who are you?")

    def answer(self):
        # The base class has already merged the slashes at the start of self.path.
        target = self.requestline.split()[1]
        headers = {name.lower(): self.headers.get_all(name) for name in self.headers}
        seen = json.dumps({"worker": NAME, "target": target, "headers": headers, "size": self.body_size()})
        with open(LOG, "a", encoding="utf-8") as log:
            log.write(seen + "\n")
        if target.startswith("/check"):
            return self.judge()
        query = dict(urllib.parse.parse_qsl(target.partition("?")[2]))
        time.sleep(int(query.get("ms", 0)) / 1000)
        if "status" in query:
            return self.send(int(query["status"]), [], b"")
        headers = [("X-Worker", NAME), ("Content-Type", query.get("type", "application/json")),
                   ("X-Powered-By", "test")]
        if "open" in query:
            headers += [("Access-Control-Allow-Origin", "*"), ("Access-Control-Allow-Credentials", "true")]
        if etag := query.get("etag"):
            headers.append(("ETag", etag))
            if self.headers.get("If-Match", etag) != etag:
                return self.send(412, [], b"")
            if self.headers.get("If-None-Match", "").removeprefix("W/") == etag.removeprefix("W/"):
                return self.send(304, headers, b"")
        return self.send(200, headers, seen.encode().ljust(int(query.get("size", 0))), "chunked" in query)

    do_CONNECT = do_GET = do_POST = do_PUT = do_OPTIONS = answer

    def log_message(self, *_):
        pass


signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
server = http.server.ThreadingHTTPServer(("", 0), Handler, bind_and_activate=False)
server.socket = socket.socket(fileno=3)
server.handle_error = lambda *_: None
server.serve_forever()
