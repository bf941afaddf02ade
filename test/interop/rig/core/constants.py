"""Defines the paths and values that all tests share."""
import base64
import os

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", "..", ".."))
PROGRAMS = os.path.join(ROOT, "test", "interop", "programs")
WORKER = os.path.join(PROGRAMS, "worker.py")
SHOAL = os.path.abspath(os.environ.get("SHOAL_BIN", os.path.join(ROOT, "build", "src", "app", "shoal")))
PYTHON = "/usr/bin/python3"
POOL = "web"
KEY = bytes(range(32))  # Tests that encrypt gossip use this key.
KEY_TEXT = base64.b64encode(KEY).decode()
# The sidecar waits this long before deleting a departed server. A shorter delay can crash HAProxy 2.6.
GRACE_SECONDS = 10
SEED = int(os.environ.get("SHOAL_TEST_SEED", "1"))  # This value seeds the tests' random choices.
# In a soak run, some tests last longer or do more rounds, and clients send at full speed.
IS_SOAK = bool(os.environ.get("SHOAL_TEST_SOAK"))

# An ordinary user's PATH lacks haproxy and nft.
os.environ["PATH"] = os.pathsep.join(dict.fromkeys([*os.get_exec_path(), "/usr/sbin", "/sbin"]))
