"""Tests that shoal names an authentication server that fails."""
import json
import pathlib
import subprocess

from rig import SHOAL, check, free_port, hold_true, test, wait_until
from rig.cli import doctor
from rig.names import names_with, own_hosts_file
from rig.proxy.options import serving
from rig.proxy.proxy import Proxy

GOOD = [("Cookie", "session=good")]
FAILS, WORKS = "an authentication server is down", "an authentication server works again"


def explained(proxy, url):
    done = subprocess.run([SHOAL, "explain", "-o", "json", "--control-socket", proxy.settings["control"]["socket"],
                           f"http://{url}"], capture_output=True, text=True, timeout=30, check=False)
    return json.loads(done.stdout)


@test(seconds=120)
def test_a_dead_authentication_server_is_named_until_it_is_back(scene):
    port = free_port()
    proxy = Proxy(scene, more={"proxy.auth": {"sso": "forward backend://sso/check", "unused": "forward backend://no/",
                                              "api": f"forward http://127.0.0.1:{port}/check"}})
    server = serving(scene, proxy, "sso", backend="sso", listen=f"127.0.0.1:{port}")
    serving(scene, proxy, "web", "app.test", "api.test", "open.test",
            options=["app.test auth=sso", "api.test auth=api", "open.test auth=off"])
    hold_true(lambda: not server.requests(), 4, "a server that works is not probed")
    # One request that crashes the server does not make it a dead one.
    check(proxy.client.get("app.test", [("Cookie", "session=crash")]).status == 503, "the crash")
    wait_until(lambda: any(one["headers"].get("user-agent") == ["shoal"] for one in server.requests()), 20, "a probe")
    check("fault" not in str(proxy.routes()) and FAILS not in proxy.log.text(), "a server that works is reported")
    proxy.log.wait_for('an authentication server has failed a request.*"sso"', 20)
    doctor.wait_for(proxy, "auth=sso in the backend sso has failed a client's request")

    check(server.stop() == 0, "the server's exit code")
    check(proxy.client.get("api.test", GOOD).status == 503, "the route is open")
    proxy.log.wait_for(f"{FAILS}.*auth=api at 127.0.0.1:{port} does not answer", 20)
    doctor.wait_for(proxy, "the authentication server of auth=api .*1 more like it", 40)
    verdict = explained(proxy, "app.test")
    check("auth=sso in the backend sso" in str(verdict) and "503" in str(verdict), verdict)
    check({route: row["state"] for route, row in proxy.routes().items() if route.endswith(".test")}
          == {"app.test": "unavailable", "api.test": "unavailable", "open.test": "active"}, proxy.routes())

    serving(scene, proxy, "sso-2", backend="sso", listen=f"127.0.0.1:{port}")
    wait_until(lambda: proxy.log.text().count(WORKS) == 2, 40, "both servers to be reported as working")
    check(proxy.log.text().count(FAILS) == 2 and "fault" not in str(proxy.routes()), proxy.routes())
    check("authentication server" not in str(doctor.of(proxy)), "doctor still reports the outage")


@test(seconds=120)
def test_doctor_tells_a_broken_server_from_a_slow_one_and_a_wrong_url_before_any_client_does(scene):
    queries = {"broken": "status=500", "lost": "status=404", "slow": "ms=6000"}
    proxy = Proxy(scene, more={"proxy.auth": {name: f"forward backend://sso/?{query}"
                                              for name, query in queries.items()}})
    serving(scene, proxy, "sso", backend="sso")
    serving(scene, proxy, "web", *(f"*.{name}.test" for name in queries),
            options=[f"*.{name}.test auth={name}" for name in queries])
    for pattern in ("broken .* answers 500", "lost .* answers 404", "slow .* has not answered"):
        doctor.wait_for(proxy, f"auth={pattern}", 30)
    check([name for name in queries if "fault" in proxy.routes()[f"*.{name}.test"]] == ["broken"], proxy.routes())


@test(seconds=90)
def test_an_authentication_server_on_localhost_may_listen_in_either_family(scene):
    own_hosts_file(scene).write_text("127.0.0.1 localhost\n::1 localhost\n", encoding="ascii")
    ports = {"four": free_port(), "six": free_port()}
    proxy = Proxy(scene, more={
        "proxy.auth": {name: f"forward http://localhost:{port}/check" for name, port in ports.items()}})
    serving(scene, proxy, "auth", "auth.test", listen=f"127.0.0.1:{ports['four']}")
    scene.run("six", ["socat", f"TCP6-LISTEN:{ports['six']},bind=[::1],fork,reuseaddr",
                      f"TCP4:127.0.0.1:{ports['four']}"])
    serving(scene, proxy, "web", "four.test", "six.test", options=["four.test auth=four", "six.test auth=six"])
    for host in "four.test", "six.test":
        for method in "GET", "POST":
            statuses = [proxy.client.get(host, GOOD, method).status for _ in range(10)]
            check(statuses == [200] * 10, f"{method} {host} gets {statuses}")


@test(seconds=150)
def test_an_authentication_server_is_looked_up_at_the_present_name_servers(scene):
    old, new = "127.0.0.51", "127.0.0.52"
    names, conf = names_with(scene, [old, new]), pathlib.Path("/etc/resolv.conf")
    conf.write_text(f"nameserver {old}\n", encoding="ascii")
    port = free_port()
    proxy = Proxy(scene, more={"proxy.auth": {"sso": f"forward http://auth.corp.test:{port}/check"}})
    serving(scene, proxy, "auth", "auth.test", listen=f"127.0.0.1:{port}")
    serving(scene, proxy, "web", "app.test", options=["app.test auth=sso"])
    finding, _ = doctor.wait_for(proxy, "auth=sso .* does not answer", 40)

    names.set({old: {"drops": ["A", "AAAA"]}, "auth.corp.test": {"A": ["127.0.0.1"]}})
    conf.write_text(f"nameserver {new}\n", encoding="ascii")
    wait_until(lambda: proxy.client.get("app.test", GOOD).status == 200, 40, "the route to open", every=0.3)
    check("DNS resolves auth.corp.test" in str(finding), finding)
    conf.write_text("# This file is being rewritten.\n", encoding="ascii")
    hold_true(lambda: proxy.log.count("the name servers have changed") == 1, 7, "no further reload", every=0.3)
