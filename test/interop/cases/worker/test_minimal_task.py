"""Tests that the minimal task configuration in shoal.toml.example works as written, and serves through HAProxy."""
import os
import re
import sys

from rig import POOL, ROOT, SHOAL, Say, check, free_port, http_get, test

# Like most servers, this one takes a port number and binds it with SO_REUSEADDR. It first waits for a file named `go`.
SERVER = f"""#!{sys.executable}
import http.server, os, sys, time
while not os.path.exists(os.path.join(os.path.dirname(__file__), "go")):
    time.sleep(0.01)
http.server.HTTPServer(("127.0.0.1", int(sys.argv[sys.argv.index("--port") + 1])),
                       http.server.SimpleHTTPRequestHandler).serve_forever()
"""


def served(scene, name, argv):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    # The task would log a warning if its sidecar had not yet connected to HAProxy, and this test allows no warnings.
    proxy.log.wait_for(Say.HAPROXY_UP, 15)
    with open(scene.path("server"), "w", encoding="utf-8") as f:
        f.write(SERVER)
    os.chmod(scene.path("server"), 0o755)
    argv = [word.replace("SEED", proxy.gossip) for word in argv]
    own = {"SHOAL_GOSSIP_BIND": f"127.0.0.1:{free_port()}", "SHOAL_TASK_LISTEN": "127.0.0.1:0", "SHOAL_NODE_NAME": name,
           "SHOAL_TASK_BACKEND": POOL, "SHOAL_GOSSIP_PROFILE": "local", "PATH": os.environ["PATH"],
           "SHOAL_LOG_FORMAT": "json", "SHOAL_CONTROL_SOCKET": scene.path("task.sock")}
    task = scene.run(name, [SHOAL, *argv], env=own)
    # Let the worker become ready only after the task has joined the cluster. Otherwise the task would log a warning.
    task.log.wait_for('"event":"joined"', 15)
    with open(scene.path("go"), "w", encoding="ascii"):
        pass
    haproxy.wait_in_rotation(name)
    task.log.wait_for(Say.ACCEPTED, 15)
    check(http_get(haproxy.http_port)[0] == 200, "no page")
    check(not task.log.find('"level":"warn"'), task.log.tail())
    check(task.stop(15) == 0, "not stopped as asked")


@test(seconds=60)
def test_the_minimal_task_of_the_example_file_serves(scene):
    with open(os.path.join(ROOT, "shoal.toml.example"), encoding="utf-8") as f:
        part = re.search(r'(?m)^# and a task as little as\n#\n((?:#     .*\n)+)', f.read()).group(1)
    text = re.sub(r"(?m)^#     ", "", part)
    check('"haproxy.internal"' in text and '"./server"' in text, text)
    with open(scene.path("task.toml"), "w", encoding="utf-8") as f:
        f.write(text)
    served(scene, "example", ["-c", "task.toml", "--join", "SEED"])
