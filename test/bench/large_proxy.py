"""Times the start, the changes and the commands of a small and a large `shoal proxy`, for `test/bench/run large`."""
import os
import pathlib
import signal
import subprocess
import time
from collections.abc import Callable

import proxies
from figures import cpu_ms, table, times
from parts import staged
from rig import SHOAL, Scene, check, free_port, wait_until
from rig.proxy.proxy import Proxy, routed_task

COMMANDS = ("status", "servers", "routes", "members", "doctor", "explain s0.test")


def timed(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


class Site:
    """Runs a proxy with a task for each service. All other routes are in proxy.routes, and protect one backend."""

    def __init__(self, scene: Scene, services: int, routes: int) -> None:
        self.scene, self.hosts = scene, [f"s{number}.test" for number in range(services)]
        self.routes = [f"r{number}.test s0 allow=127.0.0.0/8" for number in range(routes - services)]
        ports = [free_port() for _ in self.hosts]
        listen = " ".join(f"listen 127.0.0.1:{port};" for port in ports)
        pathlib.Path(scene.path("nginx.conf")).write_text(proxies.NGINX.format(listen=listen))
        scene.run("nginx", ["nginx", "-e", "stderr", "-p", scene.dir, "-c", "nginx.conf"])
        quiet = {"log": {"level": "warn"}, "gossip": {"profile": "lan"}}
        self.proxy = Proxy(scene, more={**quiet, "proxy": {"access_log": False, "routes": self.routes}})
        for host, port in zip(self.hosts, ports):
            scene.run(host, [SHOAL, "task", "--join", self.proxy.gossip, "--bind", f"127.0.0.1:{free_port()}",
                             "--control-socket", "off", "--backend", host.partition(".")[0], "--route", host,
                             "--attach", port], env={})
        self.await_answers(self.hosts)

    def await_answers(self, hosts: list[str]) -> None:
        for host in hosts:
            wait_until(lambda: proxies.ask(self.proxy.http_port, host)[0] == 200, 90, f"{host} answers", every=0.001)

    def settle(self) -> None:
        """Stays below the proxy's limit of one reload a second."""
        time.sleep(1.2)

    def start(self) -> float:
        self.proxy.stop()
        return timed(lambda: (self.proxy.start(wait=False), self.await_answers(self.hosts)))

    def add_service(self, name: str) -> float:
        mark = pathlib.Path(self.scene.path(name))
        task = routed_task(self.scene, self.proxy, name, f"{name}.test", backend=name, more={
            "gossip": {"profile": "lan"},
            "worker": {"command": [*proxies.LATE_WORKER, str(mark), "notify"], "ready": "notify"}})
        task.log.wait_for('"event":"joined"', 20)
        waits = mark.with_suffix(".waits")
        wait_until(waits.exists, 20, f"the worker of {name} waits")
        self.settle()
        return timed(lambda: (os.kill(int(waits.read_text()), signal.SIGUSR1), self.await_answers([f"{name}.test"])))

    def reload_by_hand(self) -> float:
        """Does what HAProxy needs for a new backend, without shoal."""
        old = self.proxy.haproxy_pid()
        master = int(pathlib.Path(f"/proc/{old}/stat").read_text().split()[3])
        self.settle()
        began = time.monotonic()
        subprocess.run(["haproxy", "-c", "-q", "-f", f"{self.proxy.dir}/haproxy.cfg"], check=True, timeout=60)
        os.kill(master, signal.SIGUSR2)
        wait_until(lambda: self.proxy.haproxy_pid() != old, 60, "the reload", every=0.002)
        return time.monotonic() - began

    def add_route(self, host: str) -> tuple[float, float]:
        """Returns the time until the route answers, and the CPU time of the HAProxy process that had to change."""
        self.routes.append(f"{host} s0 allow=127.0.0.0/8")
        self.settle()
        old = self.proxy.haproxy_pid()
        spent = [cpu_ms(old)]

        def is_done() -> bool:
            try:
                spent.append(cpu_ms(old))
            except OSError:
                pass
            return proxies.ask(self.proxy.http_port, host)[0] == 200
        took = timed(lambda: (self.proxy.change({"proxy": {"routes": self.routes}}),
                              wait_until(is_done, 90, f"{host} answers", every=0.005)))
        return took, (spent[-1] - spent[0]) / 1000

    def command(self, line: str) -> float:
        words = [SHOAL, *line.split(), "--control-socket", self.proxy.control_socket]
        began = time.monotonic()
        done = subprocess.run(words, capture_output=True, text=True, timeout=60, check=False)
        check("not answer" not in done.stdout + done.stderr, f"{line} says: {done.stdout[-2000:]}{done.stderr}")
        return time.monotonic() - began


def column(services: int, routes: int, count: int) -> dict[str, str]:
    with staged() as scene:
        site = Site(scene, services, routes)
        by_hand, new = zip(*((site.reload_by_hand(), site.add_service(f"new{number}")) for number in range(count)))
        took, spent = zip(*(site.add_route(f"more{number}.test") for number in range(count)))
        site.settle()
        out = {"HAProxy's own check and reload": times(by_hand), "a new service": times(new, by_hand),
               "one more route at SIGHUP": times(took), "HAProxy's CPU time for that change": times(spent)}
        out.update({f"`shoal {line.split()[0]}`": times([site.command(line) for _ in range(count)])
                    for line in COMMANDS})
        out["the proxy's start, until all services answer"] = times([site.start() for _ in range(min(count, 3))])
        return out


def measured(quick: bool) -> list[str]:
    sizes = [(10, 20), (30, 500) if quick else (200, 5000)]
    columns = [column(*size, count=2 if quick else 7) for size in sizes]
    return [table(["", *(f"{services} services, {routes:,} routes" for services, routes in sizes)],
                  [[row, *(one[row] for one in columns)] for row in columns[0]])]
