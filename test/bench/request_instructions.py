"""Counts the instructions that HAProxy needs for a request with the configuration of `shoal proxy`.

A real proxy writes the configuration. HAProxy then loads it again under callgrind, with one thread and without health
checks, and gets a browser's requests one after another on one connection."""
import contextlib
import dataclasses
import os
import pathlib
import re
import socket
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
from rig import Scene, check, runtime, wait_until  # noqa: E402
from rig.proxy.proxy import Proxy, serving_task  # noqa: E402

WARM_UP, COUNTED = 50, 200
BROWSER_HEADERS = {
    "User-Agent": "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0",
    "Accept": "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8",
    "Accept-Encoding": "gzip, deflate, br, zstd", "Accept-Language": "en-GB,en;q=0.9",
    "Cookie": "session=3f1c9a7e5b2d4c6880aa17d2e9f04b53; theme=dark", "Referer": "https://app.example.com/start",
    "Sec-Ch-Ua": '"Chromium";v="140", "Not=A?Brand";v="24"', "Sec-Ch-Ua-Mobile": "?0", "Sec-Ch-Ua-Platform": '"Linux"',
    "Sec-Fetch-Dest": "document", "Sec-Fetch-Mode": "navigate", "Sec-Fetch-Site": "same-origin",
    "Upgrade-Insecure-Requests": "1"}
RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 5\r\n\r\nknown"


@dataclasses.dataclass
class Request:
    what: str
    method: str = "GET"
    options: tuple[str, ...] = ()

    def text(self, host: str) -> bytes:
        body = "name=value" if self.method == "POST" else ""
        headers = {"Host": host, **BROWSER_HEADERS, **({"Content-Length": len(body)} if body else {})}
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        return f"{self.method} /items/7 HTTP/1.1\r\n{lines}\r\n{body}".encode()


REQUESTS = {
    "haproxy-get": Request("HAProxy's work for a browser's GET on a route without options"),
    "haproxy-post": Request("the same for a POST", "POST"),
    "haproxy-allow": Request("a GET on a route with allow", options=("allow=127.0.0.0/8",)),
    "haproxy-headers": Request("a GET on a route with request_header and response_header",
                               options=("request_header=X-Site: main", "response_header=X-Frame-Options: DENY")),
}


def start_worker() -> int:
    """Answers each request in a single write, so that HAProxy's work does not depend on timing. Returns the port."""
    def answer(connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            while connection.recv(65536):
                connection.sendall(RESPONSE)

    def accept() -> None:
        while True:
            threading.Thread(target=answer, args=[listener.accept()[0]], daemon=True).start()
    listener = socket.create_server(("127.0.0.1", 0))
    threading.Thread(target=accept, daemon=True).start()
    return int(listener.getsockname()[1])


def configured_proxy(scene: Scene, requests: dict[str, Request]) -> Proxy:
    """Returns a proxy that has written its files and is no longer running. Each request has a host of its own."""
    proxy = Proxy(scene, https=True, more={"proxy": {"access_log": False}})
    for name, request in requests.items():
        serving_task(scene, proxy, name, f"{name}.example.com", attach=str(start_worker()), listen=None,
                     route_option=list(request.options) or None, more={"worker": {"command": None}})
    config = pathlib.Path(proxy.dir, "haproxy.cfg")
    wait_until(lambda: config.read_text().count("server shoal-") == len(requests), 30, "all servers in haproxy.cfg")
    proxy.kill()
    config.write_text(config.read_text().replace("\nglobal\n", "\nglobal\n    nbthread 1\n", 1))
    return proxy


def exchange(connection: socket.socket, request: bytes, count: int) -> None:
    for _ in range(count):
        connection.sendall(request)
        response = connection.recv(65536)
        check(response.startswith(b"HTTP/1.1 200") and response.endswith(b"known"), f"HAProxy answers {response!r}")


def count_with(scene: Scene, proxy: Proxy, requests: dict[str, Request], env: dict[str, str]) -> dict[str, int]:
    """Returns the mean count for each request. Callgrind's profiles are in the scene's files callgrind.out.N."""
    admin, out, counts = f"{proxy.dir}/admin.sock", scene.path("callgrind.out"), {}
    haproxy = scene.run("callgrind", ["valgrind", "--tool=callgrind", "--instr-atstart=no",
                                      f"--callgrind-out-file={out}", "haproxy", "-db", "-n", "100",
                                      "-f", f"{proxy.dir}/haproxy.cfg"], env={"PATH": os.environ["PATH"], **env})

    def control(*words: str) -> None:
        subprocess.run(["callgrind_control", *words, str(haproxy.pid)], check=True, capture_output=True, timeout=60)

    def servers() -> list[tuple[str, str]]:
        with contextlib.suppress(OSError):
            return re.findall(r"(?m)^([^,]+),(shoal-[^,]+),", runtime(admin, "show stat", timeout=30))
        return []
    for backend, server in wait_until(servers, 120, "HAProxy under callgrind", every=0.2):
        runtime(admin, f"disable health {backend}/{server}", timeout=30)
    control("--instr=on")
    for number, (name, request) in enumerate(requests.items(), 1):
        with socket.create_connection(("127.0.0.1", proxy.http_port), timeout=60) as connection:
            exchange(connection, request.text(f"{name}.example.com"), WARM_UP)
            control("--zero")
            exchange(connection, request.text(f"{name}.example.com"), COUNTED)
            control("--dump")
        total = re.search(r"(?m)^totals: (\d+)", pathlib.Path(f"{out}.{number}").read_text())
        counts[name] = round(int(total[1]) / COUNTED)
    return counts


def counted(env: dict[str, str]) -> dict[str, int]:
    """Returns the count for each of REQUESTS. HAProxy gets the variables in `env`."""
    scene = Scene()
    try:
        return count_with(scene, configured_proxy(scene, REQUESTS), REQUESTS, env)
    finally:
        scene.close(remove=True)
