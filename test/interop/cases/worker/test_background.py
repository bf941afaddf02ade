"""Tests workers that daemonize, so that the process that shoal started exits while the server keeps running."""
import os
import signal

from rig import PYTHON, check, children_of, free_port, is_running, test, wait_until

# This script daemonizes in the usual way: the first process exits at once, and the server runs in a new session.
DAEMON = """
import os, socket, sys
if os.fork():
    os._exit(0)
os.setsid()
if os.fork():
    os._exit(0)
with open(sys.argv[1] + ".new", "w") as f:
    f.write(str(os.getpid()))
os.rename(sys.argv[1] + ".new", sys.argv[1])
listener = socket.socket(fileno=3)
while True:
    listener.accept()[0].close()
"""
SAID = r'"event":"the worker went into the background.*exec ./server.*"runs_on":"'


def nobody():
    return [f"127.0.0.1:{free_port()}"]


@test(seconds=60)
def test_a_worker_that_goes_into_the_background_ends_the_task_and_is_told_how_to_stay(scene):
    script, pid_file = scene.path("daemon.py"), scene.path("daemon.pid")
    with open(script, "w", encoding="ascii") as f:
        f.write(DAEMON)
    # The child is still named `sh` if shoal sees it before it has executed `sleep`.
    in_shell, its_child = ["/bin/sh", "-c", "sleep 600 & exit 0"], "(sleep|sh)"
    for name, command, policy, left in (("shell", in_shell, "never", its_child),
                                        ("daemon", [PYTHON, script, pid_file], "on-failure", "python3")):
        task = scene.task(nobody(), name, more={"worker": {"command": command, "restart": policy}})
        check(task.wait(15) == 0, f"{name}: not 0")
        check(task.log.find(SAID + left), f"{name}: not said")
    if os.path.exists(pid_file):  # shoal may have killed the daemon before it wrote its PID file.
        with open(pid_file, encoding="ascii") as f:
            check(not is_running(int(f.read())), "the daemon lives on")


@test(seconds=60)
def test_gunicorn_and_nginx_as_daemons_are_told_how_to_stay(scene):
    app, conf = scene.path("app.py"), scene.path("nginx.conf")
    with open(app, "w", encoding="ascii") as f:
        f.write("def app(environ, start):\n    start('200 OK', [])\n    return [b'']\n")
    with open(conf, "w", encoding="ascii") as f:
        f.write(f"pid {scene.path('nginx.pid')}; error_log {scene.path('nginx.err')};\nevents {{}}\n"
                "http { access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;\n"
                "uwsgi_temp_path .; scgi_temp_path .; server { listen 127.0.0.1:PORT; } }\n")
    nginx = f'sed -i "s/PORT/$SHOAL_PORT/" {conf} && exec nginx -p {scene.dir} -c {conf}'
    for name, worker in (
            ("gunicorn", {"command": [PYTHON, "-m", "gunicorn", "--daemon", "--chdir", scene.dir, "app:app"]}),
            ("nginx", {"command": ["/bin/sh", "-c", nginx], "socket": "reserve"})):
        task = scene.task(nobody(), name, more={"worker": worker}, start=False).run_as().start()
        check(task.wait(20) == 0, f"{name}: not 0")
        check(task.log.find(SAID), f"{name}: not said")


@test(seconds=60)
def test_a_renewal_into_the_background_is_given_up_and_leaves_nobody_at_the_listener(scene):
    script, pid_file, flag = scene.path("daemon.py"), scene.path("daemon.pid"), scene.path("now")
    with open(script, "w", encoding="ascii") as f:
        # Make the first process wait until the daemon is running before it exits, as some launchers do.
        f.write(DAEMON.replace("if os.fork():\n    os._exit(0)\nos.setsid()",
                               "import time\n"
                               "if os.fork():\n"
                               "    while not os.path.exists(sys.argv[1]): time.sleep(0.01)\n"
                               "    os._exit(0)\n"
                               "os.setsid()"))
    usual = scene.task(nobody(), "usual", worker=["--notify"], start=False).settings["worker"]["command"]
    task = scene.task(nobody(), "renewed", more={"worker": {"ready": "notify", "command": [
        "/bin/sh", "-c", f'if [ -e {flag} ]; then exec {PYTHON} {script} {pid_file}; fi; exec "$@"', "sh", *usual]}})
    task.log.wait_for(r'"event":"worker ready"', 15)
    present = children_of(task.pid)
    with open(flag, "w", encoding="ascii"):
        pass
    task.signal(signal.SIGHUP)
    task.log.wait_for(r"renewal given up: the new generation exited", 15)
    check(task.log.find(SAID + "python3"), "not said why")
    with open(pid_file, encoding="ascii") as f:
        daemon = int(f.read())
    wait_until(lambda: not is_running(daemon), 5, "the end of what the new generation left behind")
    wait_until(lambda: children_of(task.pid) == present, 5, "the present worker alone")
    check(task.stop() == 0, "not 0")
