"""Tests `shoal renew`, which replaces a task's worker, when the worker binds its own port and its backend has no other
task.

Either the new worker starts on a new port and the server moves there, or requests wait while the worker restarts."""
import pathlib
import subprocess
import time

from rig import POOL, PYTHON, WORKER, Failure, HAProxy, check, etcd, merged, test, wait_until
from rig.address_reuse import OTHER
from rig.clients import HeldRequest, Load, ask
from rig.haproxy.written_file import Reloading
from rig.hosts import run
from rig.modes import site_of
from rig.proxy.client import Client, Websocket


def install(scene, name, before="true"):
    """Writes the script that starts version `name` of the application. Returns the settings of a task that runs it."""
    script = pathlib.Path(scene.path("application.sh"))
    script.write_text(f"{before}; exec {PYTHON} {WORKER} --bind reuse --bind-address 0.0.0.0 --name {name}\n", "utf-8")
    return {"worker": {"command": ["sh", str(script)], "socket": "reserve"}}


def renew(task):
    """Runs `shoal renew`. Returns the error message, or "" on success."""
    try:
        task.command("renew", "web", timeout=90)
    except Failure as failure:
        return str(failure)
    return ""


def light_load(haproxy, backend=POOL):
    return Load(haproxy.http_port, 150, clients=3, rate=20, host=backend)


def check_served(loads, *workers):
    for load in loads:
        result = load.result()
        check(result["failed"] == 0 and set(result["by_worker"]) <= set(workers) and result["ok"], f"clients: {result}")


def open_ports(haproxy, backend=POOL):
    return [server.port for server in haproxy.servers(backend) or [] if server.in_rotation]


def move_in_each_mode(scene, **options):
    """The HAProxies neither retry on another server nor make requests wait for one, so that they do not hide an
    outage."""
    with site_of(scene, 2, bare=True, **options) as site:
        task = site.task(2, "web", install(scene, "v1"), backend=OTHER)
        site.wait_serving("v1", backend=OTHER)
        haproxies = [proxy.haproxy for proxy in site.proxies]
        loads = [light_load(haproxy, OTHER) for haproxy in haproxies]
        websockets = [Websocket(Client(haproxy.http_port), "test/") for haproxy in haproxies]
        requests = [HeldRequest(scene, haproxy.http_port, "POST") for haproxy in haproxies]
        install(scene, "v2")
        check(not (failure := renew(task)), failure)
        site.wait_answers("v2", streak=5, timeout=0, backend=OTHER)
        for websocket, request in zip(websockets, requests):
            websocket.check_echoes()
            websocket.close()
            check(request.release() == 200, "a request to the old worker was lost")

        [port] = open_ports(haproxies[0], OTHER)
        chain = "add table inet wall; add chain inet wall in { type filter hook input priority 0; }"
        rule = f"add rule inet wall in ip saddr 10.77.0.1 tcp flags == syn tcp dport != {{ {port}, 7946-7999 }} drop"
        run(*site.hosts.on(2, "nft", f"{chain}; {rule}"))
        install(scene, "v3")
        check("firewall" in (failure := renew(task)), f"behind a firewall the renewal says: {failure!r}")
        site.wait_answers("v2", streak=10, timeout=0, backend=OTHER)
        check_served(loads, "v1", "v2")


@test(seconds=180)
def test_a_task_moves_to_a_new_port_in_each_mode_unless_a_firewall_closes_it(scene):
    move_in_each_mode(scene)


@test(seconds=180)
def test_a_task_moves_to_a_new_port_through_etcd_unless_a_firewall_closes_it(scene):
    move_in_each_mode(scene, with_etcd=True, more={"haproxy": {"backend": OTHER}})


@test(seconds=180)
def test_a_task_moves_in_two_backends_by_gossip_and_etcd_and_keeps_its_server_through_restarts(scene):
    store = etcd.Cluster(scene)
    written = Reloading(scene, pools=(POOL, OTHER))
    haproxy = written.start()
    sidecar = scene.sidecar(haproxy, more=merged(written.settings(state_file=scene.path("servers.json")),
                                                 store.settings(gossip=True)))
    own = {"backend": None, "listen": None, "service": [{"name": "http", "backend": [POOL, OTHER]}]}
    task = scene.task(sidecar, "web", more={**install(scene, "v1"), **store.settings(gossip=True, value="json"),
                                            "task": own})
    for backend in (POOL, OTHER):
        haproxy.wait_in_rotation("web", pool=backend)
    loads = [light_load(haproxy, backend) for backend in (POOL, OTHER)]
    install(scene, "v2")
    check(not (failure := renew(task)), failure)
    check_served(loads, "v1", "v2")
    [port] = open_ports(haproxy)
    wait_until(lambda: str(port) in pathlib.Path(scene.path("servers.json")).read_text("utf-8"), 20, "the state file")
    names = {server.name for server in haproxy.servers()}
    sidecar.kill()
    sidecar.start()
    scene.settle()
    check({server.name for server in haproxy.servers()} <= names, f"the new sidecar has added to {names}")
    check(open_ports(haproxy) == [port] and ask(haproxy.http_port)[0] == "v2", f"servers: {haproxy.servers()}")


def reload(task):
    """Renews the worker as `systemctl reload` does. Returns the error message, or "" on success."""
    done = subprocess.run([*task.inside, task.binary, "renew", "--reload", str(task.pid)], timeout=90, check=False,
                          capture_output=True, text=True)
    return f"{done.returncode}: {done.stdout}{done.stderr}" if done.returncode else ""


def etcd_task(scene, store, haproxy):
    """Starts a task that uses etcd without gossip. Returns the task and the ports of the servers in rotation."""
    own = merged(install(scene, "v1"), {"worker": {"on_hup": "renew"}})
    task = scene.task([], "web", more={**own, **store.settings()})
    return task, wait_until(lambda: open_ports(haproxy), 30, "the server")


def check_renews_on_the_same_port(scene, task, haproxy, ports):
    install(scene, "last")
    check(not (failure := reload(task)), failure)
    wait_until(lambda: open_ports(haproxy) == ports and status_of_a_request(haproxy) == 200, 30, "the same port")
    check(ask(haproxy.http_port)[0] == "last", "the new worker does not serve")


@test(seconds=180)
def test_a_task_keeps_its_port_when_the_sidecar_of_etcd_has_stopped(scene):
    store, haproxy = etcd.Cluster(scene), HAProxy(scene).start()
    sidecar = scene.sidecar(haproxy, more=store.settings())
    task, ports = etcd_task(scene, store, haproxy)
    load = light_load(haproxy)
    # The new worker kills the sidecar, which has already told the task that it supports a change of port.
    install(scene, "v2", before=f"kill -KILL {sidecar.pid}")
    check("no sidecar has confirmed" in (failure := reload(task)), f"the renewal says: {failure!r}")
    sidecar.kill()
    check_served([load], "v1")
    check("shoal force-leave proxy" in (failure := reload(task)), f"the next renewal says: {failure!r}")
    task.command("force-leave", "proxy")
    check_renews_on_the_same_port(scene, task, haproxy, ports)


def move_two_services(scene, of_sidecar, of_task):
    """Each service runs in its own process. Responses carry the process's name, which reveals misrouted requests."""
    script = pathlib.Path(scene.path("services.sh"))
    services = {"http": POOL, "api": OTHER}

    def install_both(version):
        script.write_text("".join(f"SHOAL_PORT=$SHOAL_PORT_{name.upper()} {PYTHON} {WORKER} --bind reuse "
                                  f"--name {name}-{version} &\n" for name in services) + "wait\n", "utf-8")

    install_both("v1")
    haproxy = HAProxy(scene, pools=(POOL, OTHER)).start()
    sidecar = scene.sidecar(haproxy, more=of_sidecar)
    declared = [{"name": name, "backend": backend, "listen": "127.0.0.1:0"} for name, backend in services.items()]
    task = scene.task([] if of_sidecar else sidecar, "web", more={
        **of_task, "worker": {"command": ["sh", str(script)], "socket": "reserve"},
        "task": {"backend": None, "listen": None, "service": declared}})
    wait_until(lambda: open_ports(haproxy) and open_ports(haproxy, OTHER), 30, "both servers")
    before = open_ports(haproxy) + open_ports(haproxy, OTHER)
    loads = {name: light_load(haproxy, backend) for name, backend in services.items()}
    install_both("v2")
    check(not (failure := renew(task)), failure)
    wait_until(lambda: not any(map(accepts, before)), 40, "the end of the old worker")
    after = open_ports(haproxy) + open_ports(haproxy, OTHER)
    check(len(set(before + after)) == 4, f"the ports were {before} and are {after}")
    for name, load in loads.items():
        result = load.result()
        check(result["failed"] == 0 and set(result["by_worker"]) == {f"{name}-v1", f"{name}-v2"}, f"{name}: {result}")


def accepts(port):
    return f":{port:04X} 00000000:0000 0A" in pathlib.Path("/proc/net/tcp").read_text("ascii")


@test(seconds=120)
def test_two_services_move_although_the_sidecar_reads_only_gossip(scene):
    move_two_services(scene, {}, etcd.Cluster(scene).settings(gossip=True, value="json"))


@test(seconds=120)
def test_two_services_move_through_etcd(scene):
    store = etcd.Cluster(scene)
    move_two_services(scene, store.settings(), store.settings(value="json"))


def status_of_a_request(haproxy):
    with Client(haproxy.http_port).socket_to("test") as client:
        client.sendall(b"GET / HTTP/1.0\r\n\r\n")
        return int(client.recv(100).split()[1])


def renew_slowly(scene, discovery):
    backend = "slow-app.v1"  # This name has characters that are not allowed in the names of HAProxy's variables.
    haproxy = HAProxy(scene, pools=(backend,)).start()
    common = merged(discovery, {"haproxy": {"backend": backend}})
    sidecar = scene.sidecar(haproxy, more=common)
    own = merged(install(scene, "v1"), {"worker": {"renewal": "stop-first"}, "task": {"backend": backend}})
    task = scene.task([] if discovery else sidecar, "web", more={**own, **discovery})
    wait_until(lambda: any(server.in_rotation for server in haproxy.servers(backend)), 30, "the server")
    load = light_load(haproxy)
    install(scene, "v2", before="sleep 7")
    check(not (failure := renew(task)), failure)
    check(ask(haproxy.http_port)[0] == "v2", "the new worker does not serve")
    check_served([load], "v1", "v2")
    return haproxy, task


@test(seconds=180)
def test_requests_wait_for_a_slow_renewal_but_not_for_a_failed_one(scene):
    haproxy, task = renew_slowly(scene, {})
    install(scene, "v3", before="exit 1")
    check(renew(task), "the renewal of a broken version has succeeded")
    began = time.monotonic()
    check(status_of_a_request(haproxy) == 503 and time.monotonic() - began < 20, "the request was held too long")


@test(seconds=120)
def test_requests_wait_for_a_slow_restart_of_the_only_task(scene):
    haproxy = HAProxy(scene).start()
    task = scene.task(scene.sidecar(haproxy), "web", more=install(scene, "v1"))
    haproxy.wait_in_rotation("web")
    install(scene, "v2", before="sleep 8")
    task.stop()
    task.start(wait=False)
    task.wait_for_control_socket()
    check(status_of_a_request(haproxy) == 200, "the request has not waited for the new task")


@test(seconds=180)
def test_requests_wait_for_a_slow_renewal_through_etcd(scene):
    renew_slowly(scene, etcd.Cluster(scene).settings())
