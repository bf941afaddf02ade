"""Tests that a server added at run time behaves like a `server` line in haproxy.cfg with the same options."""
import pathlib
import shutil
import subprocess

from rig import HAProxy, check, free_port, http_get, test, wait_until

CONFIG = """global
    stats socket {socket} mode 600 level admin
defaults
    mode http
    timeout connect 1s
    timeout client 10s
    timeout server 10s
    {defaults}
frontend www
    bind 127.0.0.1:{port}
    default_backend web
backend web
    {backend}
"""
# The worker is a second HAProxy. It responds with the source address, and whether TLS and the PROXY protocol were used.
WORKER = """defaults
    mode http
    timeout client 10s
frontend worker
    bind fd@3 {bind}
    http-request return status 200 content-type text/plain lf-string "%[src] tls=%[ssl_fc] proxy=%[fc_rcvd_proxy]"
"""


def configured(scene, backend, defaults=""):
    haproxy = HAProxy(scene)
    with open(haproxy.config, "w", encoding="utf-8") as f:
        f.write(CONFIG.format(socket=haproxy.socket, port=haproxy.http_port, backend=backend, defaults=defaults))
    return haproxy.start()


def certificate(scene):
    path = scene.path("worker.pem")
    words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=worker".split()
    subprocess.run([*words, "-keyout", path + ".key", "-out", path], check=True, capture_output=True)
    return path


def start_worker(scene, sidecar, bind):
    with open(scene.path("worker.cfg"), "w", encoding="utf-8") as f:
        f.write(WORKER.format(bind=bind))
    worker = {"command": ["haproxy", "-db", "-f", scene.path("worker.cfg")]}
    return scene.task(sidecar, "one", more={"worker": worker})


def stat_of(haproxy, node):
    """Returns the `show stat` row of the server of `node` as a dict, which is empty if HAProxy lacks that server."""
    head, *rows = [line.split(",") for line in haproxy.tell("show stat web 4 -1").lstrip("# ").splitlines()]
    return next((dict(zip(head, row)) for row in rows if row[1].startswith(f"shoal-{node}-")), {})


def wait_for_passed_check(haproxy):
    wait_until(lambda: stat_of(haproxy, "one").get("check_status") == "L7OK", 15, "a check that the worker passes")


@test()
def test_the_check_of_an_added_server_uses_tls_and_the_proxy_protocol_as_its_requests_do(scene):
    haproxy = configured(scene, "option httpchk")
    options = "check inter 200 ssl verify none allow-0rtt send-proxy-v2 proxy-v2-options crc32c source 127.0.0.9"
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"server_options": options}})
    start_worker(scene, sidecar, f"accept-proxy ssl crt {certificate(scene)}")
    wait_for_passed_check(haproxy)
    haproxy.wait_in_rotation("one")
    answer = http_get(haproxy.http_port)
    check(answer[0] == 200 and answer[2].endswith("tls=1 proxy=1"), f"the worker saw {answer}")


@test()
def test_source_and_an_option_that_only_undoes_another_are_accepted(scene):
    haproxy = configured(scene, "option httpchk")
    options = "ssl check inter 200 source 127.0.0.9 no-ssl no-send-proxy-v2-ssl init-addr none"
    start_worker(scene, scene.sidecar(haproxy, more={"haproxy": {"server_options": options}}), "")
    wait_for_passed_check(haproxy)
    haproxy.wait_in_rotation("one")
    answer = http_get(haproxy.http_port)
    check(answer[2] == "127.0.0.9 tls=0 proxy=0", f"the worker saw {answer}")


@test()
def test_a_restarted_task_gets_its_keys_of_a_consistent_hash_back(scene):
    haproxy = configured(scene, "balance uri\n    hash-type consistent")
    sidecar = scene.sidecar(haproxy)

    def owners():
        return [http_get(haproxy.http_port, f"/key-{key}")[2].split()[0] for key in range(150)]

    def start(name):
        return scene.task(sidecar, name, more={"task": {"listen": f"127.0.0.1:{ports[name]}"}})

    ports = {name: free_port() for name in ("one", "two", "three")}
    tasks = {name: start(name) for name in ports}
    haproxy.wait_in_rotation(*ports)
    before = owners()
    check(len(set(before)) == 3, f"the keys are at {set(before)}")
    seen = set()
    # A server's id determines its place on the hash ring. Each restart must get the same place, although the servers of
    # the task's earlier runs still exist and occupy their ids.
    for _ in range(2):
        seen |= {s.name for s in haproxy.servers()}
        tasks["two"].stop()
        tasks["two"] = start("two")
        wait_until(lambda: any(s.in_rotation and s.name not in seen for s in haproxy.servers()), 15, "its new server")
        moved = sum(a != b for a, b in zip(before, owners()))
        check(moved == 0, f"{moved} of {len(before)} keys have moved")


def written(scene, backend, defaults="", **settings):
    """Starts and returns a HAProxy and a sidecar that writes the servers into that HAProxy's configuration file."""
    haproxy = configured(scene, backend + "\n    # shoal: servers", defaults)
    template = shutil.copy(haproxy.config, scene.path("template"))
    return haproxy, scene.sidecar(haproxy, more={"haproxy": {"template": template, "config_file": haproxy.config,
                                                             **settings}})


@test()
def test_default_server_overrides_the_built_in_options_of_added_and_of_written_servers(scene):
    defaults = "default-server ssl verify none send-proxy-v2 inter 200 fall 7 maxconn 11"
    haproxy, sidecar = written(scene, "option httpchk", defaults, inherit_default_server=True)
    start_worker(scene, sidecar, f"accept-proxy ssl crt {certificate(scene)}")

    def has_the_words():
        wait_for_passed_check(haproxy)
        row = stat_of(haproxy, "one")
        check((row["check_fall"], row["slim"]) == ("7", "11"), f"the server has {row}")
        haproxy.wait_in_rotation("one")
        check(http_get(haproxy.http_port)[2].endswith("tls=1 proxy=1"), "the worker saw another connection")

    has_the_words()
    wait_until(lambda: " weight 100 " in pathlib.Path(haproxy.config).read_text("utf-8"), 15, "its line, enabled")
    sidecar.kill()
    haproxy.kill()
    haproxy.start()
    has_the_words()
