"""Tests the optional error page ("sorry page") in packaging/haproxy.cfg. Clients must never get the page during a
reload, and must get it without delay when the backend really has no servers."""
import http.server
import re
import threading
import time

from rig import POOL, check, hold_true, http_get, test, wait_until
from rig.clients import DENSE, Load
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy
from rig.limits import HOLD_SECONDS


class SorryServer(http.server.ThreadingHTTPServer):
    """Answers every request with 503 and counts it."""
    daemon_threads = True

    def __init__(self):
        self.pages = 0
        server = self

        class Page(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                server.pages += 1
                self.send_response(503)
                self.send_header("Content-Length", "5")
                self.end_headers()
                self.wfile.write(b"sorry")

            do_POST = do_GET

            def log_message(self, *_):
                pass

        super().__init__(("127.0.0.1", 0), Page)
        threading.Thread(target=self.serve_forever, daemon=True).start()


def use_the_page(haproxy, port):
    """Uncomments the lines for the error page in the test's copy of packaging/haproxy.cfg."""
    with open(haproxy.config, encoding="utf-8") as f:
        text = f.read()
    for pattern, line in [(r"#(http-request lua\.shoal_hold_at_start) shoal if { nbsrv\(shoal\)",
                           rf"\1 {POOL} if {{ nbsrv({POOL})"),
                          (r"#use_backend sorry if { nbsrv\(shoal\)", rf"use_backend sorry if {{ nbsrv({POOL})"),
                          (r"(?m)^#backend sorry$", "backend sorry"),
                          (r"(?m)^#( +server page) \S+", rf"\1 127.0.0.1:{port}")]:
        text, found = re.subn(pattern, line, text)
        check(found == 1, f"packaging/haproxy.cfg has {found} lines with /{pattern}/")
    with open(haproxy.config, "w", encoding="utf-8") as f:
        f.write(text)


@test(seconds=90)
def test_a_sorry_page_is_shown_by_an_empty_pool_and_never_by_a_reload(scene):
    page = SorryServer()
    haproxy = ReloadedHAProxy(scene, BY_MASTER[0])
    use_the_page(haproxy, page.server_address[1])
    haproxy.start()
    proxy = scene.sidecar(haproxy)
    tasks = [scene.task(proxy, name) for name in ("one", "two")]
    haproxy.wait_in_rotation("one", "two")
    load = Load(haproxy.http_port, seconds=60, clients=8, rate=DENSE)
    for _ in range(2):
        haproxy.reload()
        haproxy.wait_in_rotation("one", "two")
        hold_true(lambda: all(haproxy.in_rotation(t.name) for t in tasks), 0.5, "the pool under load")
    result = load.result(more_than=100)
    check(result["ok"] > 100 and not result["failed"], f"requests failed at a reload: {result}")
    check(page.pages == 0, f"{page.pages} sorry pages although two tasks served all the time")
    wait_until(lambda: int(haproxy.info().get("Uptime_sec", 0)) > 5, 15, "a HAProxy that has run for 5 s")
    for task in tasks:
        task.signal(15)
    haproxy.wait_out_of_rotation("one")
    haproxy.wait_out_of_rotation("two")
    begun = time.monotonic()
    status, _, body = http_get(haproxy.http_port)
    check((status, body) == (503, "sorry"), f"an empty pool answers {status}: {body}")
    check(time.monotonic() - begun < HOLD_SECONDS, "the page of an empty pool was held back")
