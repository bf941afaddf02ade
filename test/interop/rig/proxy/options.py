"""Starts tasks with route options, whose worker is programs/option_worker.py."""
import base64
import json
import os
import subprocess

from rig import PROGRAMS, PYTHON, check, merged
from rig.proxy.proxy import routed_task

# These are hashes of "secret" in the format of `htpasswd -B`, with the costs 5 and 10.
QUICK_HASH = "$2y$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a"
SLOW_HASH = "$2y$10$abcdefghijklmnopqrstuuqflPDzB6gcMhKa1rZqKiun2YGL5sa2u"


def option_task(scene, proxies, name, *routes, options=(), more=None, **task):
    """Creates a task with these routes and options. Its attribute `requests` returns what the worker has received."""
    log = scene.path(f"{name}.requests")
    worker = {"worker": {"command": [PYTHON, f"{PROGRAMS}/option_worker.py", name, log], "socket": "pass"}}
    made = routed_task(scene, proxies, name, *routes, more=merged(worker, more), route_option=list(options) or None,
                       **task)

    def requests():
        if not os.path.exists(log):
            return []
        with open(log, encoding="utf-8") as f:
            return [json.loads(line) for line in f if line.endswith("\n")]
    made.requests = requests
    return made


def serving(scene, proxy, name, *routes, **keywords):
    return proxy.wait_serving(option_task(scene, proxy, name, *routes, **keywords))


def seen(client, url, headers=()):
    """Sends a request, and returns what the worker has received."""
    answer = client.get(url, headers)
    check(answer.status == 200, f"{url}: {answer}")
    return json.loads(answer.body)


def user_line(name, password):
    """Returns a line of an htpasswd file."""
    made = subprocess.run(["openssl", "passwd", "-5", password], capture_output=True, text=True, check=True)
    return f"{name}:{made.stdout.strip()}"


def login(name, password):
    """Returns the headers for basic authentication."""
    return [("Authorization", "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode())]


def raw_status(client, request, before=b""):
    """Sends the bytes `before`, and then the text `request` as it is. Returns the status, or None without an answer."""
    with client.socket_to("unused") as s:
        s.sendall(before + request.encode("latin-1"))
        try:
            answer = s.recv(100)
        except ConnectionResetError:
            return None
    return int(answer.split()[1]) if answer else None
