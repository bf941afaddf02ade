"""Tests with Hypercorn, which accepts an upgrade to HTTP/2, that no request passes HAProxy's rules through a tunnel."""
import pathlib
import re
import shutil
import subprocess

from rig import POOL, PROGRAMS, HAProxy, Skip, check, free_port, test, wait_until
from rig.cli.doctor import apply_diff
from rig.proxy.client import Client
from rig.proxy.options import raw_status, user_line
from rig.proxy.proxy import Proxy, serving_task

APP = "app.test"


def hypercorn(address):
    if not shutil.which("hypercorn"):
        raise Skip("hypercorn is not installed")
    return ["hypercorn", "--bind", address, f"{PROGRAMS}/zoo/app.py:asgi"]


def statuses_on_one_connection(port, *paths):
    """Lets curl offer the upgrade to HTTP/2, and then ask for each path."""
    urls = [word for path in paths for word in ("-o", "/dev/null", f"http://{APP}{path}")]
    return subprocess.run(["curl", "-s", "--noproxy", "*", "--http2", "--connect-to", f"::127.0.0.1:{port}",
                           "-w", "%{http_code} ", *urls], capture_output=True, text=True, timeout=30,
                          check=False).stdout.split()


@test(home="extra")
def test_an_upgrade_to_http2_does_not_get_past_a_password(scene):
    for protocol in ("http1", "h2"):
        proxy = Proxy(scene, f"proxy-{protocol}", more={"proxy.auth": {"staff": "basic " + user_line("alice", "x")}})
        serving_task(scene, proxy, f"web-{protocol}", APP, f"{APP}/admin", route_option=[f"{APP}/admin auth=staff"],
                     protocol=protocol, more={"worker": {"command": hypercorn("fd://3"), "socket": "pass"}})
        statuses = statuses_on_one_connection(proxy.http_port, "/", "/admin")
        check(statuses == ["200", "401"], f"with a worker that speaks {protocol}, curl gets {statuses}")


@test(home="extra")
def test_no_tunnel_gets_past_a_rule_as_packaged_or_as_doctor_advises(scene):
    port = free_port()
    scene.run("hypercorn", hypercorn(f"127.0.0.1:{port}"))
    for name in ("packaged", "advised"):
        haproxy = HAProxy(scene, name)
        config = pathlib.Path(haproxy.config)
        text = config.read_text().replace("frontend www\n", "frontend www\n    http-request deny if { path /admin }\n")
        if name == "advised":
            text = re.sub(r"(?m)^ *http-request (del-header \^\(upgrade|deny deny_status 405).*\n", "", text)
        config.write_text(text)
        if name == "advised":
            apply_diff(scene.dir, "--backend", POOL, config.name)
        config.write_text(config.read_text() + f"    server web 127.0.0.1:{port}\n")
        haproxy.start()
        wait_until(lambda: statuses_on_one_connection(haproxy.http_port, "/") == ["200"], 20, "the worker to answer")
        statuses = statuses_on_one_connection(haproxy.http_port, "/", "/admin")
        statuses.append(raw_status(Client(haproxy.http_port), f"CONNECT {APP}:80 HTTP/1.1\r\nHost: {APP}:80\r\n\r\n"))
        check(statuses == ["200", "403", 405], f"{name}: {statuses}")


@test()
def test_doctor_shares_the_rules_against_tunnels_and_keeps_the_hold(scene):
    config = pathlib.Path(scene.path("haproxy.cfg"))
    config.write_text(f"global\n stats socket {scene.path('admin.sock')} level admin\ndefaults\n mode http\n"
                      "frontend www\n bind :8080\n http-request deny if { path /admin }\n"
                      " use_backend api if { path /api }\n default_backend web\n"
                      "backend web\n http-request allow if { path /up }\n server old 127.0.0.1:9000 check\n"
                      "backend api\n server old 127.0.0.1:9000 check\n")
    apply_diff(scene.dir, config.name)
    text = config.read_text()
    skips_hold = re.search(r"(?m)^ +http-request allow.*\n( .*\n)* +http-request lua.shoal_hold", text)
    check(text.count("METH_CONNECT") == text.count("lua.shoal_hold if") == 1 and not skips_hold, text)
