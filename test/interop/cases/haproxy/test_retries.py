"""Tests that HAProxy sends an idempotent request at most twice, and any other request only once. Covers both the
shipped haproxy.cfg and a file patched by `shoal doctor`."""
import collections
import contextlib
import http.client
import os
import pathlib
import re
import socketserver
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

from rig import POOL, ROOT, SHOAL, HAProxy, check, test, wait_until
from rig.cli.doctor import CLEAN, wait_for
from rig.reference.worker import Script, ScriptedWorker

IDEMPOTENT = ("GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE")
OTHERS = ("POST", "PATCH", "LOCK", "CHARGE", "GETX")


class FailingWorker(socketserver.ThreadingTCPServer):
    """Records requests and never responds. It closes the connection for /crash, and waits until HAProxy times out for
    /slow."""
    daemon_threads, request_queue_size = True, 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.runs = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        run = tuple(request.recv(65536).decode().split()[:2])
        self.runs.append(run)
        if "/slow" in run:
            with contextlib.suppress(ConnectionResetError):
                request.recv(1)


def curl(haproxy, path, *words):
    """Sends a request over HTTP/2 and returns the response's status as a string."""
    return subprocess.run(["curl", "-s", "--noproxy", "*", "--http2-prior-knowledge", "-m", "20", "-o", os.devnull,
                           "-w", "%{http_code}", *words, f"http://127.0.0.1:{haproxy.http_port}{path}"],
                          capture_output=True, text=True, timeout=30).stdout


def patch(haproxy):
    """Applies the patch from `shoal doctor --diff` to HAProxy's configuration file."""
    def run(*argv, stdin=""):
        return subprocess.run(argv, input=stdin, cwd=haproxy.scene.dir, env=CLEAN, capture_output=True, text=True,
                              timeout=60)
    doctor = (SHOAL, "doctor", "--diff", "--backend", POOL, os.path.basename(haproxy.config))
    diff = run(*doctor)
    check(diff.stdout and run("patch", "-p0", stdin=diff.stdout).returncode == 0, f"no patch: {diff}")
    check(not run(*doctor).stdout, "doctor objects to its own advice")


def check_runs(haproxy):
    """Starts HAProxy with a worker that fails every request, and checks how often each request reaches the worker."""
    worker, config = FailingWorker(), pathlib.Path(haproxy.config)
    config.write_text(f"{config.read_text()}    timeout server 500ms\n"
                      f"    server failing 127.0.0.1:{worker.server_address[1]}\n")
    haproxy.start()

    def send(request):
        connection = http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=30)
        connection.request(*request)
        return connection.getresponse().status
    wanted = {(method, path): 2 if method in IDEMPOTENT and path == "/crash" else 1
              for method in IDEMPOTENT + OTHERS for path in ("/slow", "/crash")}
    with ThreadPoolExecutor(len(wanted)) as pool:
        statuses = set(pool.map(send, wanted))
    check(statuses <= {502, 504}, f"HAProxy answered {statuses}")
    wait_until(lambda: len(worker.runs) >= sum(wanted.values()), 10, "all runs at the worker")
    runs = collections.Counter(worker.runs)
    check(runs == wanted, f"wrong numbers of runs: {sorted(runs.items() - wanted.items())}")
    # When a request fails on a reused client connection, HAProxy may send no error response, so that the client
    # retries. HAProxy treats every HTTP/2 connection as reused. Check that curl gets the error and does not resend the
    # request.
    for method, path, status, count in (("GET", "/crash", "502", 2), ("POST", "/crash", "502", 1),
                                        ("POST", "/slow", "504", 1)):
        worker.runs.clear()
        said = curl(haproxy, path, "-X", method)
        check((said, len(worker.runs)) == (status, count), f"{method} {path} got {said} after {len(worker.runs)} runs")
    haproxy.scene.say(f"HAProxy {haproxy.version()} ran {', '.join(OTHERS)} once")


@test(seconds=60)
def test_the_packaged_haproxy_retries_idempotent_methods_only(scene):
    check_runs(HAProxy(scene))


@test(seconds=90)
def test_a_haproxy_set_up_as_doctor_advises_retries_idempotent_methods_only(scene):
    haproxy = scene.haproxy(bare=True)
    sidecar = scene.sidecar(haproxy)
    scene.task(sidecar, "a")
    wait_for(sidecar, "no `retry-on`")
    sidecar.kill()
    haproxy.kill()
    patch(haproxy)
    check_runs(haproxy)


@test(seconds=90)
def test_doctor_mends_the_retries_and_the_script_of_an_earlier_release(scene):
    haproxy, script = HAProxy(scene), pathlib.Path(scene.path("hold.lua"))
    config = pathlib.Path(haproxy.config)
    script.write_text(pathlib.Path(ROOT, "packaging", "hold.lua").read_text().partition("\n-- If a worker resets")[0])
    text = re.sub(r"(?m)^ *(tcp-response|http-request set-header Connection) .*\n", "", config.read_text())
    text = re.sub(r"(?m)^( *lua-load) \S+", rf"\1 {script}", text)
    config.write_text(text.replace("conn-failure empty-response", "conn-failure empty-response response-timeout"))
    patch(haproxy)
    check_runs(haproxy)


def with_earlier_last_try(haproxy):
    """Replaces the shipped rules with the single rule of earlier releases."""
    config = pathlib.Path(haproxy.config)
    text = re.sub(r"(?m)^( *tcp-response content) accept if (\{ method .*)\n", r"\1 lua.shoal_last_try unless \2\n",
                  config.read_text())
    config.write_text(re.sub(r"(?m)^ *tcp-response content (?!lua.shoal_last_try unless).*\n", "", text))
    return haproxy


@test(seconds=60)
def test_the_last_try_of_an_earlier_release_works_with_the_new_script(scene):
    check_runs(with_earlier_last_try(HAProxy(scene)))


class MalformedWorker(FailingWorker):
    """Sends a response that HAProxy cannot parse, and keeps the connection open."""

    def finish_request(self, request, client_address):
        self.runs.append(request.recv(65536))
        request.sendall(b"HTTP/1.1 200 OK\r\ncontent-length: many\r\n\r\n")
        with contextlib.suppress(ConnectionResetError):
            request.recv(1)


@test(seconds=90)
def test_a_malformed_response_to_a_post_gets_502_as_packaged_or_as_doctor_advises(scene):
    fresh = HAProxy(scene, "fresh")
    config = pathlib.Path(fresh.config)
    config.write_text(re.sub(r"(?m)^ *tcp-response .*\n", "", config.read_text()))
    patch(fresh)
    for haproxy in (HAProxy(scene), fresh):
        worker = MalformedWorker()
        with open(haproxy.config, "a", encoding="utf-8") as f:
            f.write(f"    server malformed 127.0.0.1:{worker.server_address[1]}\n")
        haproxy.start()
        status = curl(haproxy, "/", "-X", "POST")
        check((status, len(worker.runs)) == ("502", 1), f"{haproxy.name}: {status} after {len(worker.runs)} runs")


@test(seconds=90)
def test_a_refused_upload_does_not_take_in_the_next_request_as_packaged_or_as_doctor_advises(scene):
    def refuse(request):
        request.answer(413)
        request.read()
    worker, advised = ScriptedWorker(), HAProxy(scene, "advised")
    config, body = pathlib.Path(advised.config), pathlib.Path(scene.path("body"))
    body.write_bytes(b"x" * 300_000)
    config.write_text(re.sub(r"(?m)^ *http-request set-header Connection .*\n", "", config.read_text()))
    patch(advised)
    for haproxy in (HAProxy(scene), advised):
        with open(haproxy.config, "a", encoding="utf-8") as f:
            f.write(f"    server refusing 127.0.0.1:{worker.port}\n")
        haproxy.start()
        for _ in range(5):
            upload, later = Script(refuse), Script()
            curl(haproxy, upload.path, "--data-binary", f"@{body}")
            status = curl(haproxy, later.path)
            check(upload.requests and later.requests and status == "200", f"{haproxy.name}: the next one got {status}")
