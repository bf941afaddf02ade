"""Tests task.protocol = "https" with a worker that speaks TLS: HAProxy's servers, the task's checks and its drain."""
import contextlib
import json
import pathlib
import signal
import socket
import ssl

from rig import POOL, HAProxy, accepts_tcp, check, etcd, free_port, hold_true, http_get, test, wait_until
from rig.clients import HeldRequest
from rig.haproxy.written_file import Reloading
from rig.proxy.client import RoutedLoad, Websocket
from rig.proxy.proxy import Proxy, serving_task
from rig.proxy.restarts import replace
from rig.tls_tasks import certificate_of, tls_command, tls_task

APP = "app.example.com"
# Without `sni`, HAProxy 3.3 and later would expect the certificate to name the request's host.
NAMED = "check inter 200ms sni str(trusted.test)"


def answers(haproxy, count=6):
    """Returns the set of workers that answer some requests, and the statuses of the requests that fail."""
    responses = [http_get(haproxy.http_port) for _ in range(count)]
    return {body.split()[0] if status == 200 else status for status, _, body in responses}


def wait_answers(haproxy, *names):
    wait_until(lambda: answers(haproxy) == set(names), 20, f"answers from {names} alone", every=0.2)


def add_to_backend(haproxy, line):
    config = pathlib.Path(haproxy.config)
    config.write_text(config.read_text("utf-8") + f"    {line}\n", "utf-8")


@test(seconds=60)
def test_tls_and_plain_workers_share_a_backend_with_an_http_check(scene):
    haproxy = HAProxy(scene, bare=True)
    add_to_backend(haproxy, "option httpchk GET /")
    sidecar = scene.sidecar(haproxy.start(), more={"haproxy": {"server_options": "check inter 200ms fall 1"}})
    tls_task(scene, sidecar, "secure")
    scene.task(sidecar, "plain")
    haproxy.wait_in_rotation("secure", "plain")
    hold_true(lambda: answers(haproxy) == {"secure", "plain"}, 1.5, "both workers answer")


@test(seconds=90)
def test_a_proxy_serves_a_tls_worker_through_a_reload_a_renewal_and_its_own_replacement(scene):
    proxy = Proxy(scene)
    task = proxy.wait_serving(tls_task(scene, [proxy.gossip], "web", more={
        "task": {"backend": None, "route": [APP]}, "worker": {"ready": "http:/", "health": "http:/"}}))
    Websocket(proxy.client, APP).check_echoes()
    load = RoutedLoad([proxy.client], {APP: "web"}, threads=2)
    serving_task(scene, proxy, "other", "other.example.com")  # Its new backend needs a reload.
    task.command("renew", timeout=40)
    replace(proxy)
    load.finish()


@test(seconds=60)
def test_the_checks_speak_tls_also_to_a_new_worker_beside_the_old_one(scene):
    haproxy, status = scene.haproxy(), pathlib.Path(scene.path("status"))
    sidecar = scene.sidecar(haproxy)
    status.write_text("503", "ascii")
    task = tls_task(scene, sidecar, "web", "--passed", "--status-file", status, more={"worker": {
        "socket": "pass", "ready": "http:/status", "health": "http:/status", "health_interval": "200ms"}})
    hold_true(lambda: not haproxy.servers(), 1.5, "a worker that answers 503 is not ready")
    status.write_text("200", "ascii")
    haproxy.wait_in_rotation("web")
    before = http_get(haproxy.http_port)[2]
    task.command("renew", timeout=40)
    wait_until(lambda: http_get(haproxy.http_port)[2] not in (before, ""), 10, "the new worker's answer")
    status.write_text("500", "ascii")
    task.log.wait_for('the worker is unhealthy.*"status":500', 10)
    status.write_text("200", "ascii")
    task.log.wait_for("the worker is healthy again", 10)


@test(seconds=60)
def test_a_check_on_another_port_speaks_plain_http(scene):
    haproxy, port = scene.haproxy(), free_port()
    tls_task(scene, scene.sidecar(haproxy), "web", "--plain-port", port,
             more={"worker": {"ready": "http:/", "ready_port": port}})
    haproxy.wait_in_rotation("web")
    wait_answers(haproxy, "web")


@test(seconds=60)
def test_of_a_workers_own_ports_the_task_announces_the_one_with_tls(scene):
    haproxy = scene.haproxy()
    plain, secure = sorted((free_port(), free_port()))
    command = ["env", f"PORT={secure}", *tls_command(scene, "web", "--plain-port", plain)]
    script = pathlib.Path(scene.path("start.sh"))  # The script keeps the ports out of the task's settings.
    script.write_text("exec " + " ".join(command) + "\n", "utf-8")
    tls_task(scene, scene.sidecar(haproxy), "web", more={"worker": {"command": ["sh", str(script)]}})
    haproxy.wait_in_rotation("web", timeout=40)
    check(haproxy.server_of("web").port == secure, f"the task has announced {haproxy.server_of('web')}")


@test(seconds=60)
def test_the_task_says_that_its_worker_does_not_speak_tls(scene):
    task = scene.task([], "web", more={"task": {"protocol": "https"}, "worker": {
        "command": ["sh", "-c", "exec /usr/bin/python3 -m http.server -b 127.0.0.1 -d /nonexistent $PORT"],
        "socket": "reserve", "ready": "http:/", "ready_timeout": "4s"}})
    task.log.wait_for("the TLS handshake fails: ", 20)


@test(seconds=60)
def test_a_drain_by_etcd_waits_for_a_tls_request_that_no_sidecar_counts(scene):
    """With TLS 1.3, the worker sends session tickets after the request has arrived, which looks like a response."""
    port, held = free_port(), pathlib.Path(scene.path("held"))
    cluster = etcd.Cluster(scene)
    task = tls_task(scene, [], "web", "--passed", more={
        **cluster.settings(value="json"), "task": {"listen": f"127.0.0.1:{port}"}, "worker": {"socket": "pass"}})
    wait_until(cluster.get, 20, "the task's key")
    context = ssl.create_default_context(cafile=certificate_of(scene, "web")[0])
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = context.wrap_bio(incoming, outgoing, server_hostname="web.test")
    held.touch()
    with socket.create_connection(("127.0.0.1", port), 20) as connection:
        while not tls.version():
            with contextlib.suppress(ssl.SSLWantReadError):
                tls.do_handshake()
            if not tls.version():
                connection.sendall(outgoing.read())
                incoming.write(connection.recv(65536))
        tls.write(f"GET /held?by={held} HTTP/1.1\r\nHost: test\r\n\r\n".encode())
        connection.sendall(outgoing.read())  # The end of the handshake and the request travel together.
        wait_until(held.read_text, 10, "the request to reach the worker")
        task.signal(signal.SIGTERM)
        hold_true(task.running, 8, "the task waits for the request")
    check(task.wait(15) == 0, "the task did not stop with 0")


@test(seconds=60)
def test_a_stop_lets_a_tls_request_finish_and_ends_despite_idle_connections(scene):
    haproxy = scene.haproxy(bare=True)
    task = tls_task(scene, scene.sidecar(haproxy), "web")
    haproxy.wait_in_rotation("web")
    held = HeldRequest(scene, haproxy.http_port)
    wait_answers(haproxy, "web")
    task.signal(signal.SIGTERM)
    haproxy.wait_out_of_rotation("web")
    check(held.release() == 200, "the request was cut")
    check(task.wait(10) == 0, "the task did not stop with 0")


@test(seconds=60)
def test_server_options_with_a_ca_file_turn_verification_on(scene):
    trusted = certificate_of(scene, "trusted")[0]
    haproxy = scene.haproxy(bare=True, extra_backends=f"backend files\n"
                                                      f"    server ca 127.0.0.1:1 disabled ssl ca-file {trusted}\n")
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"server_options": f"{NAMED} ca-file {trusted}"}})
    tls_task(scene, sidecar, "trusted")
    tls_task(scene, sidecar, "stranger")
    wait_until(lambda: haproxy.server_of("stranger") and haproxy.in_rotation("trusted"), 20, "both servers")
    wait_until(lambda: "L6RSP" in haproxy.tell("show stat"), 10, "a failed handshake of the stranger's check")
    wait_answers(haproxy, "trusted")


@test(seconds=60)
def test_a_generated_file_has_tls_and_keeps_the_verification_of_default_server(scene):
    written = Reloading(scene, bare=True)
    written.start()
    sidecar = written.sidecar(haproxy={"server_options": NAMED})
    for name in ("trusted", "stranger"):
        tls_task(scene, sidecar, name)
    wait_until(lambda: written.text().count("# https") == 2, 20, "both servers in the file")
    written.haproxy.wait_in_rotation("trusted", "stranger")
    wait_answers(written.haproxy, "trusted", "stranger")
    line = f"    default-server ca-file {certificate_of(scene, 'trusted')[0]}\n"
    written.write_template(written.original.replace("    # shoal: servers", line + "    # shoal: servers"))
    wait_until(lambda: "L6RSP" in written.haproxy.tell("show stat"), 20, "a failed handshake of the stranger's check")
    wait_answers(written.haproxy, "trusted")


@test(seconds=60)
def test_slots_take_a_tls_worker_only_if_their_template_has_ssl(scene):
    haproxy = scene.haproxy(slots=4, bare=True)
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"method": "slots"}})
    task = tls_task(scene, sidecar, "web")
    task.log.wait_for("add `ssl verify none` to the backend's server-template", 20)
    check(not any(server.in_rotation for server in haproxy.servers()), f"a slot serves: {haproxy.servers()}")
    haproxy.kill()
    config = pathlib.Path(haproxy.config)
    config.write_text(config.read_text("utf-8").replace(" disabled check", " disabled ssl verify none check"), "utf-8")
    wait_answers(haproxy.start(), "web")


@test(seconds=60)
def test_the_state_file_restores_a_server_with_tls_while_etcd_is_down(scene):
    haproxy = scene.haproxy(bare=True)
    cluster, state = etcd.Cluster(scene), pathlib.Path(scene.path("servers.json"))
    sidecar = scene.sidecar(haproxy, more={**cluster.settings(), "haproxy": {"state_file": str(state)}})
    tls_task(scene, [], "web", more=cluster.settings(value="json"))
    wait_answers(haproxy, "web")
    wait_until(lambda: state.exists() and "web" in state.read_text("utf-8"), 20, "the server in the state file")
    for program in (sidecar, haproxy):
        program.kill()
    cluster.stop()
    haproxy.start()
    sidecar.start()
    wait_answers(haproxy, "web")


@test(seconds=60)
def test_an_etcd_key_that_changes_only_its_protocol_gets_a_new_server(scene):
    haproxy, cluster, port = scene.haproxy(bare=True), etcd.Cluster(scene), free_port()
    scene.run("web", ["env", f"PORT={port}", *tls_command(scene, "web")])
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 10, "the worker")
    scene.sidecar(haproxy, more=cluster.settings())
    value = {"address": f"127.0.0.1:{port}", "backend": POOL}
    cluster.put(f"{etcd.PREFIX}web", json.dumps(value))
    etcd.wait_served(haproxy, port)
    check("web" not in answers(haproxy, 1), "the worker answers plain HTTP")
    cluster.put(f"{etcd.PREFIX}web", json.dumps({**value, "protocol": "https"}))
    wait_answers(haproxy, "web")
