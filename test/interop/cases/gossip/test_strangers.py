"""Tests who can join a cluster that has no gossip key. The public addresses come from a range reserved for
documentation, and exist only in the tests' network namespaces."""
import json
import os
import pathlib
import re
import signal
import subprocess

from rig import KEY_TEXT, PYTHON, ROOT, SHOAL, WORKER, Shoal, check, hold_true, merged, own_network, test, wait_until
from rig.cli.browser import Browser
from rig.cli.doctor import doctor, of
from rig.hosts import Hosts, run, shoal_on

OPEN = '"level":"warn","event":"gossip is open to strangers"'
SERVER = os.path.join(ROOT, "packaging/examples/python/server.py")


def make_public(hosts, host):
    run(*hosts.on(host, "ip", "address", "add", f"203.0.113.{host}/24", "dev", "eth0"))


def member(scene, hosts, host, name, env=None, role="sidecar", **gossip):
    own = {"haproxy": {"socket": scene.path("no-haproxy.sock")}}
    if role == "task":
        own = {"worker": {"command": [PYTHON, WORKER, "--name", name]}}
    shoal = shoal_on(scene, hosts, host, name, merged(own, {"role": role, "node": {"name": name}, "gossip": gossip}))
    shoal.env = env
    shoal.start().log.wait_for('"event":"gossip encryption"', 20)
    return shoal


def verdicts(shoal):
    return [(found["severity"], found["seen"]) for found in of(shoal) if found["about"] == "gossip.key"]


def wait_verdict(shoal, severity, words):
    wait_until(lambda: [(level, words in seen) for level, seen in verdicts(shoal)] == [(severity, True)], 20,
               f"{severity} with {words} at {shoal.name}", every=0.2)
    check(("exposure" in shoal.get("/v1/status")) == (severity == "error"), "the status differs from doctor")


def command_on(hosts, host, *words):
    return subprocess.run(hosts.on(host, *words), capture_output=True, text=True, timeout=30, check=False,
                          env={"PATH": "/usr/sbin:/usr/bin"})


def gossip_listeners(hosts, host):
    return set(re.findall(r"\S+:79[4-9]\d\b", command_on(hosts, host, "ss", "-Hlntu").stdout))


@test(seconds=90)
def test_no_other_host_takes_a_route_or_stops_a_task_of_a_proxy_without_a_key(scene):
    def routed(host, name, route, seed):
        return shoal_on(scene, hosts, host, name, {
            "role": "task", "node": {"name": name}, "gossip": {"join": [seed]}, "task": {"route": [route]},
            "worker": {"command": [PYTHON, SERVER]}}).start()

    with Hosts(2) as hosts:
        owner = routed(1, "owner", "shop.test", "localhost")
        owner.log.wait_for("cannot reach a seed yet", 20)
        proxy = shoal_on(scene, hosts, 1, "proxy", {"role": "proxy", "proxy": {"http": "8080", "dir": scene.path("p")}},
                         is_open=False)
        proxy.start().log.wait_for('"event":"gossip encryption"', 20)
        owner.log.wait_for('"event":"accepted"', 20)
        thief = routed(2, "thief", "shop.test/login", "10.77.0.1")
        thief.log.wait_for('"event":"accepted"|cannot reach a seed yet', 20)
        check(not thief.log.find('"event":"accepted"'), "another host has taken /login")
        check(thief.log.find("neither a gossip key nor a gossip address"), "the other host is not told what it needs")
        check("127.0.0.1:7946" in gossip_listeners(hosts, 1), f"the proxy listens on {gossip_listeners(hosts, 1)}")
        # The task has a wildcard socket, because it could not know where its proxy would be.
        for port in (7946, 7947):
            done = command_on(hosts, 2, SHOAL, "drain", "owner", "--stop", "--yes", "--join", f"10.77.0.1:{port}")
            check(done.returncode == 69, f"another host has reached the task through port {port}: {done}")
        owner.log.wait_for('"a stranger was refused","from":"10.77.0.2"', 10)
        login = command_on(hosts, 2, "curl", "-s", "-H", "Host: shop.test", "http://10.77.0.1:8080/login")
        check(login.stdout == "hello from python\n" and owner.running(), f"the site says {login}")
        check(sorted(proxy.members()) == sorted([proxy.get("/v1/status")["name"], "owner"]), "the thief is a member")
        check(not verdicts(proxy) and not verdicts(owner), "doctor reports gossip that is closed")


@test(seconds=90)
def test_a_named_network_admits_private_addresses_and_seeds_and_the_logged_line_admits_one_more(scene):
    with Hosts(3) as hosts:
        for host in (1, 2):
            make_public(hosts, host)
        run(*hosts.on(3, "ip", "route", "add", "default", "dev", "eth0"))
        guarded = member(scene, hosts, 1, "guarded", advertise="203.0.113.1")
        wait_verdict(guarded, "info", "private addresses")
        member(scene, hosts, 3, "neighbour", role="task", join=["203.0.113.1"])
        guarded.wait_status("neighbour", "alive", 20)
        stranger = member(scene, hosts, 2, "stranger", role="task", join=["203.0.113.1"])
        guarded.log.wait_for('"a stranger was refused","from":"203.0.113.2"', 20)
        stranger.log.wait_for("cannot reach a seed yet.*refused this host", 20)
        check(list(stranger.members()) == ["stranger"], "the stranger can list the members")

        fix = next(found["fix"] for found in of(guarded) if found["about"] == "203.0.113.2")
        line = re.search(r'gossip\.allow = ".*"', fix)[0]
        check(guarded.log.find(re.escape(json.dumps(line)[1:-1])), f"the log lacks {line}")
        settings = pathlib.Path(guarded.config)
        settings.write_text(settings.read_text(encoding="utf-8").replace(
            "[gossip]\n", f"[gossip]\n{line.removeprefix('gossip.')}\n"), encoding="utf-8")
        guarded.signal(signal.SIGHUP)
        guarded.wait_status("stranger", "alive", 60)
        # The task has no such line, and admits the proxy as its seed.
        stranger.wait_status("guarded", "alive", 20)
        wait_verdict(guarded, "error", "203.0.113.2")
        check(guarded.log.find(OPEN), "the log does not say that a public address is admitted")
        member(scene, hosts, 3, "later", role="task", join=["203.0.113.1"])
        guarded.wait_status("later", "alive", 20)
        guarded.kill()
        found = doctor("-c", guarded.config, inside=guarded.inside)
        check(any(f["about"] == "gossip.key" and f["severity"] == "error" for f in found), f"before a start: {found}")


@test(seconds=60)
def test_a_public_member_is_not_admitted_by_hearsay_but_with_a_key(scene):
    with Hosts(2) as hosts:
        for host in (1, 2):
            make_public(hosts, host)
        guarded = member(scene, hosts, 1, "guarded", advertise="10.77.0.1")
        member(scene, hosts, 1, "open", role="task", join=["127.0.0.1"], advertise="203.0.113.1",
               public_needs_key=False)
        guarded.wait_status("open", "alive", 20)
        stranger = member(scene, hosts, 2, "relayed", bind="203.0.113.2:8001", join=["203.0.113.1:7947"])
        stranger.wait_status("guarded", "alive", 20)
        hold_true(lambda: guarded.status_of("relayed") is None, 2, "the stranger stays out")

        keyed = member(scene, hosts, 1, "keyed", bind="0.0.0.0:8002", key=KEY_TEXT)
        member(scene, hosts, 2, "friend", bind="203.0.113.2:8002", join=["203.0.113.1:8002"], key=KEY_TEXT)
        keyed.wait_status("friend", "alive", 20)
        check(not verdicts(keyed) and not keyed.log.find("gossip is open"), "gossip with a key is reported")


@test(seconds=60)
def test_a_task_with_etcd_keeps_its_address_while_its_gossip_stays_on_loopback(scene):
    with Hosts(1) as hosts:
        task = shoal_on(scene, hosts, 1, "task", {"role": "task", "etcd": {"endpoints": ["127.0.0.1:2379"]},
                                                  "worker": {"command": [PYTHON, WORKER]}}, is_open=False).start()
        task.log.wait_for('"gossip address","bind":"127.0.0.1:7947","advertise":"10.77.0.1:7947"', 20)
        check(gossip_listeners(hosts, 1) == {"127.0.0.1:7947"}, f"it listens on {gossip_listeners(hosts, 1)}")


@test(seconds=60, home="extra")
def test_the_page_has_a_banner_while_strangers_can_join(scene):
    own_network()
    settings = {"role": "sidecar", "http": {"bind": "7980"}, "haproxy": {"socket": scene.path("no-haproxy.sock")}}
    shoal = Shoal(scene, "proxy", merged(settings, {"gossip": {"allow": ["127.0.0.1", "203.0.113.0/24"]}})).start()
    browser = Browser(scene)
    browser.open("http://127.0.0.1:7980/")

    def has_banner():
        return browser.look("/Open to strangers.*203.0.113.0.*GOSSIP_KEY/.test(document.body?.innerText)")
    wait_until(has_banner, 30, "the banner")
    file = pathlib.Path(shoal.config)
    file.write_text(file.read_text(encoding="utf-8").replace("203.0.113.0", "10.0.0.0"), encoding="utf-8")
    shoal.signal(signal.SIGHUP)
    wait_until(lambda: not has_banner(), 30, "the banner's end")
    check(shoal.running() and browser.errors() == [], f"errors: {browser.errors()}")


@test(seconds=20)
def test_a_misspelt_variable_stops_the_start_and_a_platforms_variable_does_not(scene):
    def exit_code(*words, **variables):
        return subprocess.run([SHOAL, *words], env={"PATH": "/usr/sbin:/usr/bin", **variables}, cwd=scene.dir,
                              capture_output=True, timeout=10, check=False).returncode

    own_network()
    check(exit_code("sidecar", SHOAL_REQUIRE_TOKENS="true") == 78, "a sidecar runs without tokens")
    check(exit_code("task", "--join", "127.0.0.1", "--", "true", SHOAL_ROUTES="a.test") == 78, "a task has no route")
    check(exit_code("task", "--local", "--", "true", SHOAL_SERVICE_HOST="10.0.0.1", SHOAL_SERVICE_PORT="80",
                    SHOAL_PORT="tcp://10.0.0.1:80") == 0, "Kubernetes' variables stop a task")
