"""Tests which environment variables from systemd or a hosting platform reach the worker."""
import os
import shutil

from rig import check, free_port, http_get, test

# systemd sets these variables when it starts shoal by socket activation. The worker must not inherit them. For example,
# LISTEN_PIDFDID identifies shoal's process, so a worker that checked it would ignore its listening socket.
OF_SHOAL = {"LISTEN_PID": "1", "LISTEN_PIDFDID": "4711", "LISTEN_FDS": "2", "LISTEN_FDNAMES": "a:b", "FDSTORE": "8",
            "WATCHDOG_PID": "1", "WATCHDOG_USEC": "30000000"}


def nobody():
    return [f"127.0.0.1:{free_port()}"]


@test(seconds=60)
def test_the_worker_gets_of_socket_activation_only_what_is_true_for_it(scene):
    env = {**OF_SHOAL, "JOURNAL_STREAM": "8:99"}
    inherits = scene.task(nobody(), "inherits", env=env).worker.wait_for("start")
    wrapped = scene.task(nobody(), "wrapped", env=env,
                         more={"worker": {"log": "wrap", "socket": "pass"}}).worker.wait_for("start")
    for start in (inherits, wrapped):
        got = {key: value for key, value in start["env"].items() if key in OF_SHOAL}
        check(got == {"LISTEN_PID": str(start["pid"]), "LISTEN_FDS": "1", "LISTEN_FDNAMES": "shoal"}, f"it got {got}")
    check("PORT" not in wrapped["env"], "PORT with worker.socket = pass")
    check(inherits["env"]["PORT"] != inherits["env"]["SHOAL_PORT"], "PORT is the port on which shoal listens")
    check(inherits["env"].get("JOURNAL_STREAM") == "8:99", "its output goes to the journal, and it does not know")
    check("JOURNAL_STREAM" not in wrapped["env"], "its output goes to shoal")


@test(seconds=60)
def test_a_server_that_reads_port_serves_where_it_should(scene):
    script = scene.path("server.js")
    with open(script, "w", encoding="ascii") as f:
        f.write("require('http').createServer((_, a) => a.end('hello')).listen(process.env.PORT || 3000)\n")
    node = shutil.which("node") or "/usr/bin/node"
    check(os.path.exists(node), "no node")
    port, taken = free_port(), free_port()
    more = {"task": {"listen": f"127.0.0.1:{port}"}, "worker": {"command": [node, script], "socket": "reserve"}}
    task = scene.task(nobody(), "node", more=more)
    task.log.wait_for(r'"event":"worker ready"', 20)
    check(http_get(port)[2] == "hello", "not its answer")
    # If PORT is already set in the task's environment, the worker gets that value unchanged.
    env = scene.task(nobody(), "other", worker=["--bind", "reuse"], env={"PORT": str(taken)},
                     more={"worker": {"socket": "reserve"}}).worker.wait_for("start")["env"]
    check(env["PORT"] == str(taken) and env["SHOAL_PORT"] != env["PORT"], f"PORT is {env['PORT']}")
