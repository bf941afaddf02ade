"""Stands in front of Pebble, and refuses requests as a busy authority does. Pebble itself has no rate limits."""
import http.client
import http.server
import json
import ssl
import threading
import urllib.parse

NEW_ORDER, DIRECTORY = "/order-plz", "/dir"


class BusyAuthority:
    """Use `url` as acme.server. `refused` counts the requests that have not reached Pebble."""

    def __init__(self, pebble):
        self.refused, self._refusal, self._pebble = 0, None, pebble
        answer = self._answer

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                status, headers, body = answer(self)
                self.send_response_only(status)
                for name, value in headers:
                    if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                        self.send_header(name, value)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            do_HEAD = do_POST = do_GET

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pebble.config["certificate"], pebble.config["privateKey"])
        server.socket = context.wrap_socket(server.socket, server_side=True)
        self.url = f"https://127.0.0.1:{server.server_port}{DIRECTORY}"
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def refuse(self, path, status, retry_after, detail="please come back later"):
        kind = "rateLimited" if status == 429 else "serverInternal"
        problem = {"type": f"urn:ietf:params:acme:error:{kind}", "detail": detail, "status": status}
        headers = [("Content-Type", "application/problem+json"), ("Retry-After", retry_after)]
        self._refusal = path, (status, headers, json.dumps(problem).encode())

    def accept(self):
        self._refusal = None

    def _answer(self, request):
        body = request.rfile.read(int(request.headers.get("Content-Length", 0)))
        if self._refusal and request.path == self._refusal[0]:
            self.refused += 1
            return self._refusal[1]
        # Pebble builds its URLs from the header Host, so they lead back here.
        connection = http.client.HTTPSConnection(urllib.parse.urlsplit(self._pebble.url).netloc, timeout=30,
                                                 context=ssl.create_default_context(cafile=self._pebble.own_ca_file))
        try:
            connection.request(request.command, request.path, body, dict(request.headers))
            response = connection.getresponse()
            return response.status, response.getheaders(), response.read()
        finally:
            connection.close()
