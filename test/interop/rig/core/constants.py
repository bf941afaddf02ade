"""Paths, and the values that all tests share."""
import base64
import os

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", "..", ".."))
PROGRAMS = os.path.join(ROOT, "test", "interop", "programs")
SHOAL = os.path.abspath(os.environ.get("SHOAL_BIN", os.path.join(ROOT, "build", "src", "app", "shoal")))
PYTHON = "/usr/bin/python3"
POOL = "web"
KEY = bytes(range(32))  # Of gossip, where a test encrypts.
KEY_TEXT = base64.b64encode(KEY).decode()
GRACE_SECONDS = 10  # The smallest that HAProxy 2.6 allows: an earlier delete can crash it.
