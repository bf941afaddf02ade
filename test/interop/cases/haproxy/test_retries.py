"""HAProxy sends only idempotent requests twice: as packaged, and as `shoal doctor` advises."""
import collections
import contextlib
import http.client
import pathlib
import re
import socketserver
import threading
from concurrent.futures import ThreadPoolExecutor

from rig import POOL, HAProxy, check, test, wait_until
from rig.cli.doctor import of, wait_for

IDEMPOTENT = ("GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE")
OTHERS = ("POST", "PATCH", "LOCK", "CHARGE", "GETX")


class FailingWorker(socketserver.ThreadingTCPServer):
    """Counts requests and answers none: it closes at /crash, and outlasts HAProxy at /slow."""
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


def check_runs(haproxy, retried=("/slow", "/crash")):
    """Starts this HAProxy with a worker that fails each request."""
    worker, config = FailingWorker(), pathlib.Path(haproxy.config)
    config.write_text(f"{config.read_text()}    timeout server 500ms\n"
                      f"    server failing 127.0.0.1:{worker.server_address[1]}\n")
    haproxy.start()

    def send(request):
        connection = http.client.HTTPConnection("127.0.0.1", haproxy.http_port, timeout=30)
        connection.request(*request)
        return connection.getresponse().status
    wanted = {(method, path): 4 if method in IDEMPOTENT and path in retried else 1
              for method in IDEMPOTENT + OTHERS for path in ("/slow", "/crash")}
    with ThreadPoolExecutor(len(wanted)) as pool:
        statuses = set(pool.map(send, wanted))
    check(statuses <= {502, 504}, f"HAProxy answered {statuses}")
    wait_until(lambda: len(worker.runs) >= sum(wanted.values()), 10, "all runs at the worker")
    runs = collections.Counter(worker.runs)
    check(runs == wanted, f"wrong numbers of runs: {sorted(runs.items() - wanted.items())}")
    haproxy.scene.say(f"HAProxy {haproxy.version()} ran {', '.join(OTHERS)} once")


@test(seconds=60)
def test_the_packaged_haproxy_retries_idempotent_methods_only(scene):
    check_runs(HAProxy(scene))


@test(seconds=90)
def test_a_haproxy_set_up_as_doctor_advises_retries_idempotent_methods_only(scene):
    haproxy = scene.haproxy(bare=True)
    sidecar = scene.sidecar(haproxy)
    scene.task(sidecar, "a")
    finding, _ = wait_for(sidecar, "no `retry-on`")
    config = pathlib.Path(haproxy.config)
    advised = re.findall(r"`((?:retry-on|http-request) [^`]+)`", finding["fix"])
    config.write_text(config.read_text() + "".join(f"    {line}\n" for line in advised))
    check(not [f for f in of(sidecar) if "retry-on" in f["seen"]], "doctor objects to its own advice")
    sidecar.kill()
    haproxy.kill()
    check_runs(haproxy, retried=["/crash"])  # The advice does not multiply slow requests.


@test(seconds=60)
def test_doctor_reports_a_retry_on_that_spares_post_alone(scene):
    haproxy = HAProxy(scene)
    config = pathlib.Path(haproxy.config)
    config.write_text(re.sub(r"disable-l7-retry .*", "disable-l7-retry if METH_POST", config.read_text()))
    wait_for(scene.sidecar(haproxy.start()), f"{POOL} has an unguarded `retry-on`: it repeats PATCH")
