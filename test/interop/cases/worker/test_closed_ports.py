"""Tests that a task closes its worker's port on the host's public addresses, and refuses a protected route's worker if
it cannot. The host has private and public addresses of both families, all on one interface."""
import json
import os
import pathlib
import signal
import socket

from rig import PYTHON, Skip, check, etcd, hold_true, test, wait_until
from rig.cli.doctor import doctor
from rig.hosts import run
from rig.port_site import PORT_WORKER
from rig.rented_server import PUBLIC, RentedServer

PRIVATE, PUBLIC6, LATER, LATER6 = "10.77.0.1", "2001:db8::1", "198.51.100.1", "2001:db8:1::1"
PROTECTED = ["--route-option", "allow=127.0.0.0/8"]
RESERVE = ["--worker-socket", "reserve"]
EXPRESS = ["node", "-e",
           "require('express')().get('/', (_, r) => r.send('app ' + process.pid)).listen(process.env.PORT)"]
REFUSED = "the worker is refused.*cannot close that port"


def worker(*steps):
    return ["--", PYTHON, PORT_WORKER, *steps]


def is_open(address, port):
    try:
        socket.create_connection((address, port), timeout=0.3).close()
        return True
    except OSError:
        return False


def add_address(address):
    run("ip", "address", "add", address, "dev", "eth0", *(["nodad"] if ":" in address else []))


class Site(RentedServer):
    def __init__(self, scene, local=False):
        super().__init__(scene)
        add_address(f"{PRIVATE}/24")
        add_address(f"{PUBLIC6}/64")
        self.env.update(NODE_PATH="/usr/share/nodejs", SHOAL_WORKER_PROBATION="0s")
        self.joins = ["--local"] if local else ["--join", PRIVATE]
        self.start("proxy", "proxy", "--proxy-http", "8080", *(["--local"] if local else ["--bind", f"{PRIVATE}:7946"]))

    def task(self, name, *words, routed=True, **options):
        """Starts a task with the route NAME.test, and returns its process, with its log as `output`."""
        log = self.start(name, "task", *self.joins, "--node", name, "--control-socket", self.scene.path(f"{name}.sock"),
                         *(["--route", f"{name}.test"] if routed else []), *words, **options)
        self.scene.programs[-1].output = log
        return self.scene.programs[-1]

    def of_task(self, name, *words):
        return self.ask(*words, "--control-socket", self.scene.path(f"{name}.sock"))

    def ports(self, name):
        status = json.loads(self.of_task(name, "status", "-o", "json").stdout)
        return [row["port"] for row in status["task"]["services"]]

    def findings(self, name):
        found = doctor("--control-socket", self.scene.path(f"{name}.sock"))
        return [finding for finding in found if "cannot close that port" in finding["seen"]]

    def page(self, name):
        answer = self.client.get(f"{name}.test/")
        return answer.body if answer.status == 200 else None

    def check_closed(self, name, addresses=(PUBLIC, PUBLIC6)):
        check(self.page(name), f"{name} is not served")
        for port in self.ports(name):
            for address in addresses:
                check(not is_open(address, port), f"{name} is open at {address} {port}")


@test(seconds=150)
def test_a_port_is_closed_on_public_addresses_through_restarts_renewals_and_new_addresses(scene):
    site = Site(scene)
    pathlib.Path(scene.path("site_app.py")).write_text(
        "def app(_, start):\n    start('200 OK', [])\n    return [b'app']\n", encoding="ascii")
    tasks = {
        "gunicorn": ["--", "gunicorn", "site_app:app"],
        "express": ["--restart", "always", "--health", "http:/", "--", *EXPRESS],
        "fixed": ["--restart", "always", *worker("app@:::3000")],
        "shared": [*RESERVE, *worker("share", "app@0.0.0.0:PORT", "twin@0.0.0.0:PORT")],
        "grandchild": ["--", "sh", "-c", f"{PYTHON} {PORT_WORKER} app@0.0.0.0:PORT; exit $?"],
        "again": ["--", PYTHON, "-m", "http.server", "{port}"]}
    for name, words in tasks.items():
        site.task(name, *PROTECTED, *words)
    site.wait_serving(len(tasks))
    for name in tasks:
        site.check_closed(name)
        check(is_open(PRIVATE, site.ports(name)[0]), f"{name} is closed on the private address")
    for name in ("gunicorn", "express", "fixed"):
        done = site.of_task(name, "renew", name)
        check(done.returncode == 0, f"the renewal of {name}: {done.stdout} {done.stderr}")
        site.check_closed(name)
    for name in ("express", "fixed"):
        before = site.page(name)
        os.kill(int(before.split()[1]), signal.SIGKILL)
        wait_until(lambda n=name, b=before: site.page(n) not in (None, b), 30, f"the next worker of {name}")
        site.check_closed(name)
    for address in (LATER, LATER6):
        add_address(address)
    for name in tasks:
        site.check_closed(name, (LATER, LATER6))
        check(not site.findings(name), f"doctor finds {site.findings(name)}")


@test(seconds=90)
def test_a_local_tasks_port_is_closed_to_all_other_machines(scene):
    site = Site(scene, local=True)
    tasks = {"express": ["--", *EXPRESS],
             "shared": [*RESERVE, *worker("share", "app@:::PORT")],
             "both": [*RESERVE, *worker(f"public@{PUBLIC}:PORT", "app@PORT")]}
    programs = [site.task(name, *PROTECTED, *words) for name, words in tasks.items()]
    site.wait_serving(len(tasks))
    check(site.of_task("express", "renew", "express").returncode == 0, "the renewal failed")
    for name in tasks:
        site.check_closed(name, (PUBLIC, PUBLIC6, PRIVATE))
    check(not any(program.output.find("outside loopback") for program in programs), "a closed port has a warning")


@test(seconds=90)
def test_a_port_that_has_to_be_guessed_is_closed_before_it_is_chosen(scene):
    site = Site(scene, local=True)
    task = site.task("fixed", *PROTECTED, *worker("app@0.0.0.0:3000"))
    wait_until(lambda: is_open("127.0.0.1", 3000), 20, "the worker's port")
    wait_until(lambda: not is_open(PUBLIC, 3000), 20, "the port to be closed")
    check(not task.output.find("worker accepts|worker ready"), "the port was open until the worker was ready")
    site.wait_serving(1)
    site.check_closed("fixed", (PUBLIC, PRIVATE))


@test(seconds=90)
def test_each_service_has_its_port_closed_unless_the_user_names_the_address(scene):
    site = Site(scene)
    site.task("all", "--listen", "0.0.0.0:0", *PROTECTED, *worker("app@socket"))
    site.task("two", *RESERVE, "--service", "name=a,route=two.test", "--service", "name=b,backend=b,route=b.test",
              "--service", "name=c,backend=c,route=c.test,listen=0.0.0.0:0",
              *worker(*(f"app@0.0.0.0:SHOAL_PORT_{name}" for name in "ABC")), routed=False)
    scene.run("server", [PYTHON, PORT_WORKER, "app@0.0.0.0:9000"])
    site.task("attached", *PROTECTED, "--attach", "9000")
    site.wait_serving(5)
    found = [is_open(PUBLIC, port) for name in ("all", "two", "attached") for port in site.ports(name)]
    check(found == [True, False, False, True, True], f"the open ports are {found}")


@test(seconds=90)
def test_a_worker_can_bind_its_closed_port_anew(scene):
    site, gate = Site(scene), pathlib.Path(scene.path("gate"))
    restarts = f"while :; do {PYTHON} {PORT_WORKER} app@0.0.0.0:PORT; [ $? = 137 ] || exit; done"
    site.task("loop", *PROTECTED, *RESERVE, "--", "sh", "-c", restarts)
    site.task("family", *PROTECTED, *RESERVE, *worker("app@0.0.0.0:PORT", f"wait:{gate}", "close:app", "share",
                                                      f"wait:{gate}.2", "next@:::PORT"))
    site.wait_serving(2)
    gate.touch()
    for _ in range(3):
        before = site.page("loop")
        os.kill(int(before.split()[1]), signal.SIGKILL)
        wait_until(lambda b=before: site.page("loop") not in (None, b), 30, "the next server")
        wait_until(lambda: not is_open(PUBLIC, site.ports("loop")[0]), 10, "the closed port")
    pathlib.Path(f"{gate}.2").touch()
    wait_until(lambda: (site.page("family") or "").startswith("next"), 30, "the new listener")
    wait_until(lambda: not is_open(PUBLIC6, site.ports("family")[0]), 10, "the closed port")


@test(seconds=90)
def test_a_multipath_listener_is_closed(scene):
    site, switch = Site(scene), pathlib.Path("/proc/sys/net/mptcp/enabled")
    if not switch.exists():
        raise Skip("needs a kernel with MPTCP")
    switch.write_text("1", encoding="ascii")
    site.task("go", *PROTECTED, *worker("mptcp", "app@:::PORT"))
    site.wait_serving(1)
    site.check_closed("go")


@test(seconds=120)
def test_an_etcd_task_that_follows_its_host_to_a_closed_address_opens_its_port_there(scene):
    host, store = RentedServer(scene), etcd.Cluster(scene)
    add_address(f"{LATER}/24")
    host.start("task", "task", "--advertise", "eth0", "--listen", "3000", *RESERVE, "--gossip-enabled=false",
               "--etcd-endpoints", store.settings()["etcd"]["endpoints"][0], *worker("app@0.0.0.0:3000"))
    wait_until(lambda: host.ask("health", "--ready").returncode == 0, 30, "the key in etcd")
    check(is_open(PUBLIC, 3000) and not is_open(LATER, 3000), "the port is not open on just the advertised address")
    run("ip", "address", "del", f"{PUBLIC}/24", "dev", "eth0")
    wait_until(lambda: is_open(LATER, 3000), 60, "the port on the new address")
    add_address(f"{PUBLIC}/24")
    wait_until(lambda: not is_open(PUBLIC, 3000), 10, "the closed port on the former address")


@test(seconds=120)
def test_a_protected_task_is_refused_if_its_port_cannot_be_closed(scene):
    site, hidden = Site(scene), worker("hide", "app@0.0.0.0:PORT")
    refused = [site.task("hidden", *PROTECTED, "--restart", "always", *hidden),
               site.task("binds", *PROTECTED, *RESERVE, *worker(f"public@{PUBLIC}:PORT", f"app@{PRIVATE}:PORT"))]
    for task in refused:
        check(task.wait(40) == 78, "the exit code is wrong")
        check(task.output.find(REFUSED + r".*\{addr\}.*--listen 0.0.0.0:0"), "the refusal does not say what to change")
        check(not task.output.find("worker ready"), "the task was announced")
    site.task("accepts", *PROTECTED, "--listen", "0.0.0.0:0", *hidden)
    site.task("careful", *PROTECTED, *RESERVE, *worker("hide", f"app@{PRIVATE}:PORT"))
    site.task("passed", *PROTECTED, *worker("hide", "app@socket"))
    warned = [site.task("public", *hidden),
              site.task("upgraded", *PROTECTED, *hidden, SHOAL_TASK_REFUSE_UNSAFE_PORT="false")]
    site.wait_serving(5)
    site.check_closed("passed")
    check(all(task.output.count("clients can bypass the proxy") == 1 for task in warned), "a warning is missing")
    found = [len(site.findings(name)) for name in ("accepts", "careful", "passed", "public", "upgraded")]
    check(found == [0, 0, 0, 1, 1], f"the numbers of findings are {found}")


@test(seconds=120)
def test_a_container_without_pidfd_getfd_is_refused_only_when_it_gets_a_public_address(scene):
    site = Site(scene)
    for address in (f"{PUBLIC}/24", f"{PUBLIC6}/64"):
        run("ip", "address", "del", address, "dev", "eth0")
    sandbox = ["strace", "-D", "-qq", "-o", os.devnull, "-e", "trace=pidfd_getfd",
               "-e", "inject=pidfd_getfd:error=EPERM"]
    task = site.task("app", *PROTECTED, *worker("app@0.0.0.0:PORT"), inside=sandbox)
    site.wait_serving(1)
    add_address("172.17.0.2/16")
    hold_true(lambda: site.page("app"), 2, "the service")
    add_address(PUBLIC)
    check(task.wait(40) == 78 and task.output.find(REFUSED + ".*pidfd_getfd"), "the task is not refused")


@test(seconds=120)
def test_a_release_or_a_reload_that_would_open_protected_pages_is_refused_and_the_old_worker_serves(scene):
    site, script, settings = Site(scene), pathlib.Path(scene.path("run")), pathlib.Path(scene.path("task.toml"))
    script.write_text(f"exec {PYTHON} {PORT_WORKER} app@0.0.0.0:PORT", encoding="ascii")
    site.task("release", *PROTECTED, "--", "sh", str(script))
    settings.write_text("", encoding="ascii")
    reloaded = site.task("reload", "-c", str(settings), *worker("hide", "app@0.0.0.0:PORT"))
    site.wait_serving(2)
    pages = [site.page("release"), site.page("reload")]
    script.write_text(f"exec {PYTHON} {PORT_WORKER} hide app@0.0.0.0:PORT", encoding="ascii")
    done = site.of_task("release", "renew", "release")
    check(done.returncode != 0 and "cannot close that port" in done.stdout + done.stderr, f"the renewal: {done}")
    settings.write_text('task.route_option = ["allow=127.0.0.0/8"]', encoding="ascii")
    reloaded.signal(signal.SIGHUP)
    reloaded.output.wait_for("a reload is refused.*cannot close that port", 20)
    hold_true(lambda: [site.page("release"), site.page("reload")] == pages, 2, "the old workers")
