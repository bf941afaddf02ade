"""Tests --local, which keeps gossip and workers on loopback, on a host with a public address. The tests use the
README's commands and the default ports."""
import os
import re
import shlex
import signal
import subprocess

from rig import PYTHON, ROOT, WORKER, check, documents, test, wait_until
from rig.cli.doctor import doctor
from rig.hosts import run
from rig.rented_server import PUBLIC, RentedServer

ON_LOOPBACK = [PYTHON, "-m", "http.server", "--bind", "127.0.0.1"]


def ports_outside_loopback():
    lines = subprocess.check_output(["ss", "--no-header", "-lntu"], text=True).splitlines()
    places = [line.split()[4] for line in lines]
    return {place.rpartition(":")[2] for place in places if not place.startswith(("127.", "[::1]"))}


def first_steps():
    """Returns the arguments of the README's first `shoal proxy` and `shoal task` commands, without redirections."""
    text = documents.text_of("README.md").replace("\\\n", " ")
    return [shlex.split(re.search(rf"(?m)^shoal ({role} .*?) 2?>", text)[1]) for role in ("proxy", "task")]


@test(seconds=90)
def test_the_readmes_first_steps_open_nothing_but_the_http_port(scene):
    host = RentedServer(scene)
    proxy, task = first_steps()
    # The README's task runs an example server from packaging/ by a relative path.
    os.symlink(os.path.join(ROOT, "packaging"), scene.path("packaging"))
    logs = [host.start("task", *task), host.start("proxy", *proxy)]
    host.start("passed", "task", "--", PYTHON, WORKER, "--name", "shop", SHOAL_LOCAL="true", SHOAL_ROUTE="shop.test")
    scene.run("server", [*ON_LOOPBACK, "9000"], folder=scene.dir)
    host.start("attached", "task", "--local", "--route", "attached.test", "--attach", "9000")
    host.wait_serving(3)
    for url in ("app.localhost/", "attached.test/"):
        check(host.client.get(url).status == 200, f"{url} is not served")
    check(host.client.who("shop.test/") == "shop" and host.client.get("other.test/").status == 404, "SHOAL_ROUTE")
    run("curl", "-sf", "--noproxy", "*", "-o", os.devnull, "-H", "Host: shop.test", f"http://{PUBLIC}:8080/")
    check(ports_outside_loopback() == {"8080"}, f"open ports: {ports_outside_loopback()}")
    wait_until(lambda: not doctor(), 20, "a doctor without findings", every=0.2)
    check(not any(log.find("gossip is open|outside loopback") for log in logs), "a log has a false alarm")
    for words in (["routes"], ["members", "--local"], ["members", "--join", "localhost"], ["status", "--local"]):
        done = host.ask(*words, SHOAL_LOCAL="true")
        check(done.returncode == 0, f"{words}: {done.stderr}")


@test(seconds=90)
def test_a_local_proxy_serves_a_task_that_is_not_local(scene):
    host = RentedServer(scene)
    early = host.start("early", "task", "--join", "localhost", "--", PYTHON, WORKER, "--name", "early")
    # The task cannot know its proxy's address yet, and must not open its ports on the public one meanwhile.
    early.wait_for("gossip address.*advertise.{1,3}127.0.0.1", 20)
    host.start("proxy", "proxy", "--local", "--proxy-http", "8080")
    host.wait_serving(1)
    host.start("late", "task", "--join", "localhost", "--", PYTHON, WORKER, "--name", "late")
    host.wait_serving(2)


@test(seconds=90)
def test_doctor_reports_a_local_tasks_attached_server_for_as_long_as_it_listens_on_all_addresses(scene):
    def open_to_others():
        return {f["about"] for f in doctor() if f"listens on {PUBLIC}" in f["seen"] and f["severity"] == "warning"}

    host = RentedServer(scene)
    everywhere = [PYTHON, "-m", "http.server", "--bind", "0.0.0.0"]
    host.start("proxy", "proxy", "--local", "--proxy-http", "8080")
    host.start("own", "task", "--local", "--node", "own", "--worker-socket", "reserve", "--", *everywhere, "{port}")
    server = scene.run("server", [*everywhere, "9000"], folder=scene.dir)
    attached = host.start("attached", "task", "--local", "--node", "attached", "--attach", "9000")
    host.wait_serving(2)
    attached.wait_for(f"the worker listens outside loopback.*{PUBLIC}:9000", 10)
    check(open_to_others() == {"attached"}, f"doctor finds {doctor()}")
    server.kill()
    attached.wait_for("warn.*waiting for the attached server", 10)
    scene.run("corrected", [*ON_LOOPBACK, "9000"], folder=scene.dir)
    attached.wait_for("the attached server is ready again", 20)
    wait_until(lambda: not open_to_others(), 10, "the end of the finding")


@test(seconds=90)
def test_a_replacement_that_forgets_local_or_the_key_is_refused(scene):
    host = RentedServer(scene)
    proxy = ("proxy", "--proxy-http", "8080")

    def start(name, *flags, **variables):
        host.start(name, *proxy, "--node", name, *flags, **variables)
        wait_until(lambda: name in host.ask("status").stdout and host.ask("health", "--ready").returncode == 0, 30,
                   name, every=0.2)
        return scene.programs[-1]

    for name, variables in (("local-proxy", {"SHOAL_LOCAL": "true"}),
                            ("keyed-proxy", {"SHOAL_GOSSIP_KEY": host.ask("keygen").stdout.strip()})):
        running = start(name, "--replace", **variables)
        done = host.ask(*proxy, "--replace")
        check(done.returncode == 78 and "--local" in done.stderr and running.running(), f"beside {name}: {done}")
    running.signal(signal.SIGTERM)
    running.wait(30)
    start("open-proxy")
    start("next-proxy", "--replace")


@test(seconds=90)
def test_a_task_that_starts_first_follows_its_proxy_to_a_public_address(scene):
    host = RentedServer(scene)
    early = host.start("early", "task", "--join", "localhost", "--", PYTHON, WORKER, "--name", "early")
    early.wait_for("cannot reach a seed yet", 20)
    host.start("proxy", "proxy", "--bind", "0.0.0.0", "--proxy-http", "8080")
    host.wait_serving(1)
    check(f"{PUBLIC}:" in host.ask("servers").stdout, "the server is not at the proxy's address")


@test(seconds=90)
def test_beside_a_proxy_that_is_not_local_each_way_to_loopback_is_told_to_use_local(scene):
    host = RentedServer(scene)
    host.start("proxy", "proxy", "--bind", "0.0.0.0", "--proxy-http", "8080")
    scene.run("server", [*ON_LOOPBACK, "9000"], folder=scene.dir)
    both = "start the proxy and the task with --local"
    ways = {
        "local": (["--local", "--", PYTHON, WORKER], "restart that one with --local"),
        "reserved": (["--join", "localhost", "--worker-socket", "reserve", "--", *ON_LOOPBACK, "{port}"], both),
        "passed": (["--join", "localhost", "--listen", "127.0.0.1:0", "--", PYTHON, WORKER], both),
        "attached": (["--join", "localhost", "--attach", "9000"], both),
    }
    wait_until(lambda: host.ask("health", "--ready").returncode == 0, 30, "the proxy", every=0.2)
    logs = {name: host.start(name, "task", "--node", name, *words) for name, (words, _) in ways.items()}
    for name, (_, advice) in ways.items():
        logs[name].wait_for(advice, 30)
        wait_until(lambda n=name, a=advice: any(f["node"] == n and a in f["seen"] + f["fix"] for f in doctor()), 30,
                   f"doctor's advice for {name}", every=0.3)


@test(seconds=90)
def test_a_worker_on_the_advertised_loopback_address_is_ready(scene):
    host = RentedServer(scene)
    code = ("import socket, sys; own = socket.create_server((sys.argv[1], int(sys.argv[2])))\n"
            "admin = socket.create_server(('127.0.0.1', 0))\n"
            "while True: own.accept()[0].close()")
    right, wrong = (host.start(name, "task", "--bind", "127.0.0.20", "--worker-socket", "reserve", "--", PYTHON, "-c",
                               code, address, "{port}") for name, address in (("a", "127.0.0.20"), ("b", "127.0.0.30")))
    right.wait_for("worker ready", 20)
    wrong.wait_for("the worker is not ready yet", 20)
    check(not wrong.find("wrong port"), "a worker with the right port at another address is blamed for its port")
