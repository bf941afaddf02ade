#!/usr/bin/python3
"""Runs a worker that serves HTTP on SHOAL_PORT_HTTP and gRPC on SHOAL_PORT_GRPC.

    grpc_worker.py NAME [--fail]

The worker binds both ports itself, and needs Debian's grpcio. Every response contains NAME. On SIGTERM, the worker
finishes the calls in flight. With --fail, every gRPC call ends with status 13 (INTERNAL) in the trailers."""
import http.server
import os
import signal
import sys
import threading
from concurrent import futures

import grpc

GRACE_SECONDS = 1


class Web(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(200)
        self.send_header("X-Worker", sys.argv[1])
        self.send_header("Content-Length", "3")
        self.end_headers()
        self.wfile.write(b"ok\n")

    do_GET = do_POST = answer

    def log_message(self, *_):
        pass


def grpc_server(name):
    def answer(request, context):
        if "--fail" in sys.argv:
            context.send_initial_metadata(())
            context.abort(grpc.StatusCode.INTERNAL, name)
        return name.encode() + b" " + request

    def chat(requests, context):
        return (answer(request, context) for request in requests)
    handler = grpc.method_handlers_generic_handler("test.Echo", {"Say": grpc.unary_unary_rpc_method_handler(answer),
                                                                 "Chat": grpc.stream_stream_rpc_method_handler(chat)})
    server = grpc.server(futures.ThreadPoolExecutor(max_workers=8))
    server.add_generic_rpc_handlers((handler,))
    if server.add_insecure_port(f"127.0.0.1:{os.environ['SHOAL_PORT_GRPC']}") == 0:
        sys.exit("the gRPC port cannot be bound")
    return server


def main():
    caught = {signal.SIGTERM}
    signal.pthread_sigmask(signal.SIG_BLOCK, caught)
    server = grpc_server(sys.argv[1])
    server.start()
    web = http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["SHOAL_PORT_HTTP"])), Web)
    threading.Thread(target=web.serve_forever, daemon=True).start()
    signal.sigwait(caught)
    server.stop(GRACE_SECONDS).wait()
    web.shutdown()


if __name__ == "__main__":
    main()
