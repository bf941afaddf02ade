"""Tests a task in a container whose image has inherited the STOPSIGNAL of nginx, php-fpm or httpd."""
import os
import pathlib
import pty
import signal
import subprocess

from rig import (AS_ROOT, PYTHON, SHOAL, WORKER, check, children_of, free_port, hold_true, keeping, merged,
                 need_namespaces, test, wait_until)
from rig.clients import HeldRequest

NAMESPACE = ["unshare", "--fork", "--pid", "--mount-proc", "--kill-child=SIGKILL"]
# nginx and Apache need these capabilities to run their children as another user.
SERVER_CAPABILITIES = ("chown", "kill", "setgid", "setuid")
NGINX = """pid {dir}/nginx.pid; error_log stderr; daemon off; events {{}}
http {{
  access_log off; client_body_temp_path {dir}/t; proxy_temp_path {dir}/t; fastcgi_temp_path {dir}/t;
  uwsgi_temp_path {dir}/t; scgi_temp_path {dir}/t;
  server {{ listen 127.0.0.1:{port}; location / {{ proxy_pass http://127.0.0.1:{application}; }} }}
}}
"""
APACHE = """ServerRoot /usr/lib/apache2
ServerName localhost
DefaultRuntimeDir {dir}
PidFile {dir}/apache2.pid
ErrorLog {dir}/apache2.log
LoadModule mpm_event_module modules/mod_mpm_event.so
LoadModule authz_core_module modules/mod_authz_core.so
LoadModule proxy_module modules/mod_proxy.so
LoadModule proxy_http_module modules/mod_proxy_http.so
User www-data
Group www-data
Listen 127.0.0.1:{port}
ProxyPass / http://127.0.0.1:{application}/
"""
PHP_FPM = """[global]
error_log = {dir}/php-fpm.log
[www]
listen = 127.0.0.1:{port}
pm = static
pm.max_children = 4
security.limit_extensions =
"""
HELD_IN_PHP = """<?php file_put_contents($_GET["by"], "php");
while (file_exists($_GET["by"])) { usleep(20000); clearstatcache(); }"""


class Contained:
    """Runs a task in a PID namespace. `first` is the namespace's process 1, to which a platform sends its signals."""

    def __init__(self, scene, haproxy, sidecar, name, more=None, init=(), worker=(), capabilities=()):
        need_namespaces("--pid", "--fork")
        task = scene.task(sidecar, name, worker=worker, more=merged({"control": {"socket": "off"}}, more), start=False)
        self.haproxy, self.name = haproxy, name
        argv = [*AS_ROOT, *NAMESPACE, *keeping(*capabilities), *init, SHOAL, "-c", task.config]
        self.outer = scene.run(f"{name}-container", argv, env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})
        haproxy.wait_in_rotation(name, timeout=30)
        self.first = children_of(self.outer.pid)[0]

    def check_drains(self, scene, number, passed_on):
        posts = [HeldRequest(scene, self.haproxy.http_port, "POST") for _ in range(3)]
        os.kill(self.first, number)
        self.outer.log.wait_for('"event":"stop requested".*"fast":false', 10)
        if number == signal.SIGWINCH:
            os.kill(self.first, number)  # A burst of resizes must not count as a second, urgent request.
        hold_true(lambda: not self.outer.log.find('"event":"worker told to stop'), 0.5, "the worker to be left alone")
        statuses = [post.release() for post in posts]
        check(statuses == [200] * 3, f"{self.name}: the POSTs got {statuses}")
        check(self.outer.wait(20) == 0, f"{self.name} did not exit with 0")
        check(self.outer.log.find(f'"event":"worker told to stop.*"signal":{passed_on:d}\\b'),
              f"{self.name}: the worker did not get {passed_on.name}")


def check_server(scene, text, command, number, haproxy=None, options=None):
    port, application = free_port(), free_port()
    scene.run("application", [PYTHON, WORKER, "--listen-elsewhere", str(application)])
    config = pathlib.Path(scene.path("server.conf"))
    config.write_text(text.format(dir=scene.dir, port=port, application=application), encoding="utf-8")
    haproxy = haproxy or scene.haproxy()
    more = {"task": {"listen": f"127.0.0.1:{port}"},
            "worker": {"command": [*command, str(config)], "socket": "reserve"}}
    task = Contained(scene, haproxy, scene.sidecar(haproxy, more=options), "web", more,
                     capabilities=SERVER_CAPABILITIES)
    task.check_drains(scene, number, number)


@test(seconds=60, home="extra")
def test_nginx_in_a_container_is_drained_on_sigquit(scene):
    check_server(scene, NGINX, ["nginx", "-e", "stderr", "-c"], signal.SIGQUIT)


@test(seconds=60, home="extra")
def test_apache_in_a_container_is_drained_on_sigwinch(scene):
    check_server(scene, APACHE, ["apache2", "-DFOREGROUND", "-f"], signal.SIGWINCH)


@test(seconds=60, home="extra")
def test_php_fpm_in_a_container_is_drained_on_sigquit(scene):
    pathlib.Path(scene.path("held")).write_text(HELD_IN_PHP, encoding="ascii")
    haproxy = scene.haproxy(bare=True, extra_backends="    use-fcgi-app php\n    server off 127.0.0.1:1 proto fcgi "
                                                      f"disabled\nfcgi-app php\n    docroot {scene.dir}\n")
    check_server(scene, PHP_FPM, ["php-fpm8.2", "-F", "-R", "-y"], signal.SIGQUIT, haproxy,
                 {"haproxy": {"server_options": "proto fcgi"}})


@test(seconds=90, home="extra")
def test_an_images_signal_drains_under_an_init_and_reaches_only_a_worker_that_wants_it(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    # worker.py has no handler for SIGWINCH, and would ignore it until it is killed.
    Contained(scene, haproxy, sidecar, "init", init=["tini", "--"]).check_drains(scene, signal.SIGWINCH, signal.SIGTERM)
    Contained(scene, haproxy, sidecar, "chosen", {"worker": {"stop_signal": "SIGINT"}}, ["tini", "--"]).check_drains(
        scene, signal.SIGQUIT, signal.SIGINT)


@test(seconds=60)
def test_a_second_sigquit_stops_a_container_without_the_rest_of_its_drain(scene):
    haproxy = scene.haproxy()
    task = Contained(scene, haproxy, scene.sidecar(haproxy), "web", worker=["--die-on-term"])
    HeldRequest(scene, haproxy.http_port)
    for event in ('"stop requested".*"fast":false', '"drain cut short'):
        os.kill(task.first, signal.SIGQUIT)
        task.outer.log.wait_for(event, 10)
    task.outer.wait(10)


@test(seconds=60)
def test_a_container_with_a_terminal_passes_sigwinch_on(scene):
    need_namespaces("--pid", "--fork")
    got = pathlib.Path(scene.path("got"))
    script = f"trap 'echo resized >>{got}' WINCH; echo started >{got}; while :; do sleep 0.05; done"
    task = scene.task([f"127.0.0.1:{free_port()}"], "web", start=False,
                      more={"worker": {"command": ["/bin/sh", "-c", script]}, "control": {"socket": "off"}})
    terminal, its_end = pty.openpty()
    with subprocess.Popen([*AS_ROOT, *NAMESPACE, *keeping(), SHOAL, "-c", task.config], stdin=its_end,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as outer:
        try:
            wait_until(got.exists, 10, "the worker")
            os.kill(children_of(outer.pid)[0], signal.SIGWINCH)
            wait_until(lambda: "resized" in got.read_text(encoding="ascii"), 10, "the worker to get SIGWINCH")
            hold_true(lambda: outer.poll() is None, 1, "the task to keep running")
        finally:
            outer.kill()
            os.close(terminal)
            os.close(its_end)
