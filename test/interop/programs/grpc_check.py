#!/usr/bin/python3
"""Makes 20 gRPC calls to grpc_worker.py as a smoke test. If a call fails, prints its status and exits with 1.

    grpc_check.py PORT
"""
import sys

import grpc

with grpc.insecure_channel(f"127.0.0.1:{sys.argv[1]}", [("grpc.enable_http_proxy", 0)]) as channel:
    try:
        for _ in range(20):
            channel.unary_unary("/test.Echo/Say")(b"hello", timeout=20)
    except grpc.RpcError as error:
        sys.exit(str(error.code()))
