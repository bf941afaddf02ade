"""Tests readiness for a worker that gets its listening socket from shoal.

Even after it sends READY=1 (sd_notify), the worker is ready only once it accepts connections on that socket, unless
shoal cannot observe that. If it listens on another port instead, the log must name that port and the setting to
change."""
import os
import signal
import subprocess

from rig import PYTHON, WORKER, Failure, check, free_port, hold_true, http_get, keeping, own_network, test, wait_until

MAY_CHANGE_USER = ("setuid", "setgid", "kill")
APP = """def app(environ, start_response):
    start_response("200 OK", [("Content-Length", "3"), ("Content-Type", "text/plain")])
    return [b"ok\\n"]
"""
# This script suspends the `shoal task` process, sends it READY=1 and exits. When the task resumes and reads the
# message, the sender no longer exists.
SAY_AND_END = """import os, signal, socket
os.kill({task}, signal.SIGSTOP)
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.sendto(b"READY=1", os.environ["NOTIFY_SOCKET"].replace("@", "\\0", 1))
"""


def is_ready(task):
    try:
        return "in rotation" in task.command("health", "--ready")
    except Failure:
        return False


def wsgi(scene):
    with open(scene.path("wsgi.py"), "w", encoding="ascii") as f:
        f.write(APP)
    return f"gunicorn --workers 1 --chdir {scene.dir} --worker-tmp-dir {scene.dir}"


@test(seconds=60)
def test_a_worker_that_says_ready_and_serves_elsewhere_is_not_ready_and_told_why(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    ports = {name: free_port() for name in ("shell", "notify", "delay", "auto")}
    shell = f"{wsgi(scene)} --bind 127.0.0.1:{ports['shell']} wsgi:app; echo ended"
    tasks = {"shell": scene.task(proxy, "shell",
                                 more={"worker": {"command": ["/bin/sh", "-c", shell], "socket": "pass"}})}
    for name, ready in (("notify", "notify"), ("delay", "delay:100ms"), ("auto", "auto")):
        tasks[name] = scene.task(proxy, name, worker=["--notify", "--listen-elsewhere", ports[name]],
                                 more={"worker": {"ready": ready, "socket": "pass"}})
    deaf = scene.task(proxy, "deaf", worker=["--notify", "--never-accept"], more={"worker": {"ready": "notify"}})
    for name, task in tasks.items():
        line = task.log.wait_for(r'"level":"warn","event":"the worker is not ready yet', 10)
        for word in (f'"listens_on":"127.0.0.1:{ports[name]}"', "`exec`", r'worker.socket = \"reserve\"'):
            check(word in line, f"{name} is not told {word}: {line}")
    line = deaf.log.wait_for(r'"level":"warn","event":"the worker is not ready yet.*nobody accepts', 10)
    check(r'worker.socket = \"reserve\"' in line, f"no cure: {line}")
    check(haproxy.servers() == [], f"announced: {haproxy.servers()}")
    check(not any(is_ready(task) for task in (*tasks.values(), deaf)), "health --ready is green")
    good = scene.task(proxy, "good", more={"worker": {"command": ["/bin/sh", "-c", f"exec {wsgi(scene)} wsgi:app"]}})
    haproxy.wait_in_rotation("good")
    check(http_get(haproxy.http_port)[0] == 200, "gunicorn on the passed socket does not serve")
    # The task learns that it is in rotation a moment after HAProxy shows it.
    wait_until(lambda: is_ready(good), 10, "health --ready")


@test(seconds=40)
def test_the_port_of_a_worker_that_has_changed_its_user_is_named_without_the_right_to_look(scene):
    # As in a container, the task runs as root and may switch users, but may not inspect other users' file descriptors.
    port, user = free_port(), 12345 + os.getpid()
    command = ["setpriv", f"--reuid={user}", "--clear-groups", "--",
               PYTHON, "-m", "http.server", "-b", "127.0.0.1", str(port)]
    task = scene.task([f"127.0.0.1:{free_port()}"], "other", start=False, more={"worker": {"command": command}})
    task.inside = keeping(*MAY_CHANGE_USER)
    task.start()
    task.log.wait_for(rf'"level":"warn","event":"the worker is not ready yet.*"listens_on":"127\.0\.0\.1:{port}"', 10)


@test(seconds=40)
def test_a_worker_that_accepts_some_time_after_it_says_ready_is_announced_then(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "late", worker=["--notify", "--accept-after", "2"], more={"worker": {"ready": "notify"}})
    task.worker.wait_for("notified")
    hold_true(lambda: haproxy.servers() == [], 1, "not announced before it accepts")
    haproxy.wait_in_rotation("late")
    check(task.log.find(r'"by":"notify"'), "not ready by what it says")


@test(seconds=40)
def test_ready_is_believed_of_a_program_that_has_ended(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    with open(scene.path("say.py"), "w", encoding="ascii") as f:
        f.write(SAY_AND_END.replace("{task}", 'int(os.environ["TASK"])'))
    script = (f"TASK=$PPID {PYTHON} {scene.path('say.py')}; kill -CONT $PPID; "
              f"exec {PYTHON} {WORKER} --name ended --log {scene.path('ended.worker')}")
    scene.task(proxy, "ended", more={"worker": {"command": ["/bin/sh", "-c", script], "ready": "notify"}})
    # Also try systemd-notify, which waits until its message has been read before it exits.
    script = f"systemd-notify --ready; exec {PYTHON} {WORKER} --name systemd --log {scene.path('systemd.worker')}"
    scene.task(proxy, "systemd", more={"worker": {"command": ["/bin/sh", "-c", script], "ready": "notify"}})
    haproxy.wait_in_rotation("ended", "systemd", timeout=15)


def nft(rules):
    subprocess.run(["nft", rules], check=True)


@test(seconds=40)
def test_a_worker_that_cannot_be_tried_is_believed(scene):
    own_network()
    dropped, refused = free_port(), free_port()
    nft("add table inet strict; add chain inet strict in { type filter hook input priority 0; }; "
        f"add rule inet strict in tcp dport {dropped} drop; add rule inet strict in tcp dport {refused} reject")
    tasks = [scene.task([f"127.0.0.1:{free_port()}"], f"walled{port}", worker=["--notify"], more={
        "worker": {"ready": ready}, "task": {"listen": f"127.0.0.1:{port}"}})
        for port, ready in ((dropped, "auto"), (refused, "notify"))]
    # This worker runs as another user, so the task cannot inspect its file descriptors. When SIGHUP starts a second
    # worker, the task therefore cannot tell which of the two accepts a connection.
    command = ["setpriv", f"--reuid={12345 + os.getpid()}", "--clear-groups", "--", PYTHON, WORKER, "--notify"]
    other = scene.task([f"127.0.0.1:{free_port()}"], "other", start=False, more={"worker": {"command": command}})
    other.inside = keeping(*MAY_CHANGE_USER)
    other.start()
    for task in (*tasks, other):
        task.log.wait_for('"worker ready"', 10)
    other.signal(signal.SIGHUP)
    other.log.wait_for("renewal: the new generation serves", 10)


@test(seconds=40)
def test_a_worker_that_listens_at_its_advertised_address_alone_is_ready_and_healthy(scene):
    own_network(["10.7.7.7/32"])
    for ready in ("auto", "http:/"):
        task = scene.task([f"10.7.7.7:{free_port()}"], ready[:4], more={
            "gossip": {"bind": f"0.0.0.0:{free_port()}", "advertise": "10.7.7.7"},
            "task": {"listen": "0.0.0.0:0"},
            "worker": {"socket": "reserve", "command": [PYTHON, "-m", "http.server", "--bind", "{addr}", "{port}"],
                       "ready": ready, "health": "http:/", "health_interval": "100ms", "health_fall": 2}})
        task.log.wait_for('"worker ready"', 10)
        hold_true(lambda log=task.log: not log.find("unhealthy"), 1, "healthy")


@test(seconds=60)
def test_ready_is_no_proof_with_a_socket_that_keeps_silent_connections_back(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    server = ("import http.server as h, os, socket, sys, time\n"
              "s = socket.socket(fileno=3)\n"
              "s.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, 30)\n"
              "os.system('systemd-notify --ready')\n"
              "time.sleep(float(sys.argv[1]))\n"
              "server = h.ThreadingHTTPServer(('', 0), h.SimpleHTTPRequestHandler, False)\n"
              "server.socket = s\n"
              "server.serve_forever()\n")
    tasks = [scene.task(proxy, f"defers{wait}", more={
        "worker": {"command": [PYTHON, "-c", server, str(wait)], "ready": ready}})
        for wait, ready in ((0, "notify"), (1, "auto"), (600, "notify"))]
    haproxy.wait_in_rotation("defers0", "defers1")
    tasks[2].log.wait_for(r'"level":"warn","event":"the worker is not ready yet.*nobody accepts', 10)
    check(not haproxy.in_rotation("defers600"), "one that accepts nothing is in rotation")
    asked = scene.task(proxy, "asked", more={"worker": {"command": [PYTHON, "-c", server, "0"], "ready": "http:/"}})
    for task, name in ((tasks[0], "defers0"), (asked, "asked")):
        haproxy.wait_in_rotation(name)
        task.signal(signal.SIGHUP)
        task.log.wait_for("renewal: the new generation serves", 15)


@test(seconds=60)
def test_a_renewal_to_a_worker_that_says_ready_and_accepts_nothing_changes_nothing(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    port, tasks = free_port(), {}
    for name, then in (("elsewhere", f"--listen-elsewhere {port}"), ("deaf", "--never-accept")):
        flag = scene.path(f"{name}.flag")
        script = (f"[ -e {flag} ] && more='{then}'; touch {flag}; "
                  f"exec {PYTHON} {WORKER} --name {name} --log {scene.path(name)}.worker --notify $more")
        tasks[name] = scene.task(proxy, name, more={
            "worker": {"command": ["/bin/sh", "-c", script], "ready": "notify", "ready_timeout": "8s"}})
    haproxy.wait_in_rotation(*tasks)
    first = {name: task.worker.pid for name, task in tasks.items()}
    for task in tasks.values():
        task.signal(signal.SIGHUP)
    tasks["elsewhere"].log.wait_for(rf'"level":"warn","event":"the worker is not ready yet.*127\.0\.0\.1:{port}', 10)
    for task in tasks.values():
        task.log.wait_for("renewal given up", 10)
    check(all(haproxy.in_rotation(name) for name in tasks), "out of rotation")
    answers = {int(http_get(haproxy.http_port)[2].split()[1]) for _ in range(4)}
    check(answers == set(first.values()), f"{answers} answer, not {first}")


@test(seconds=60)
def test_a_renewal_whose_old_worker_gets_every_connection_goes_by_what_the_new_one_says(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    # With EPOLLEXCLUSIVE, the kernel wakes only the first waiting process. The old worker therefore gets every
    # connection while it is idle, and the new worker gets none.
    server = ("import os, select, socket\n"
              "listener, epoll = socket.socket(fileno=3), select.epoll()\n"
              "epoll.register(listener, select.EPOLLIN | select.EPOLLEXCLUSIVE)\n"
              "os.system('systemd-notify --ready')\n"
              "while epoll.poll():\n"
              "    with listener.accept()[0] as client:\n"
              "        if client.recv(9999):\n"
              "            client.sendall(b'HTTP/1.0 200 OK\\r\\n\\r\\n%d' % os.getpid())\n")
    task = scene.task(proxy, "first", more={"worker": {"command": [PYTHON, "-c", server], "ready": "notify"}})
    haproxy.wait_in_rotation("first")
    old = http_get(haproxy.http_port)[2]
    task.signal(signal.SIGHUP)
    task.log.wait_for("renewal: the new generation serves", 15)
    task.log.wait_for("a generation of the worker is gone", 10)
    haproxy.wait_in_rotation("first")
    check(http_get(haproxy.http_port)[2] != old, "the old worker answers")


@test(seconds=40)
def test_a_worker_that_ends_because_shoal_has_its_port_is_told_what_to_set(scene):
    nobody = [f"127.0.0.1:{free_port()}"]
    own = f"{PYTHON} -c 'import http.server as h, os; h.test(port=int(os.environ[\"SHOAL_PORT\"]))'"
    with open(scene.path("own"), "w", encoding="ascii") as f:
        f.write(f"#!/bin/sh\nexec {own}\n")
    os.chmod(scene.path("own"), 0o755)
    reserve, close = r"set worker.socket = \"reserve\"", r"set worker.socket = \"reserve-close\""
    cases = {"placeholder": ("pass", [PYTHON, "-m", "http.server", "{port}"], "warn", reserve),
             "variable": ("pass", [scene.path("own")], "info", reserve),
             "alone": ("reserve", [PYTHON, WORKER, "--bind", "plain"], "info", close)}
    tasks = {name: scene.task(nobody, name, more={"worker": {"socket": socket, "command": command}})
             for name, (socket, command, _, _) in cases.items()}
    for name, (_, _, level, cure) in cases.items():
        check(tasks[name].wait(20) == 1, f"{name}: not its worker's status")
        check("Address already in use" in tasks[name].log.text(), f"{name}: this is not what was to be tried")
        line = tasks[name].log.find(rf'"level":"{level}","event":"the worker ended before it was ready')
        check(line and cure in line, f"{name} is not told the cure: {line}")
        reason = "it cannot bind SHOAL_PORT" if name == "placeholder" else "the worker exited before"
        check(f'"reason":"{reason}' in line, f"{name} has no plain reason: {line}")
    # If shoal itself stops a worker that is not ready yet, it must not report that the worker exited early.
    waits = "trap 'exit 0' TERM; while :; do sleep 0.1; done"
    stopped = scene.task(nobody, "stopped", more={"worker": {"command": ["/bin/sh", "-c", waits]}})
    stopped.log.wait_for("worker started", 10)
    check(stopped.stop() in (0, 143), "it did not stop")
    check(not stopped.log.find("ended before it was ready"), "a worker that was told to stop gets advice")
