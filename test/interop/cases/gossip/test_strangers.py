"""Tests who can join a cluster that has no gossip key, and how shoal warns about it. The public addresses come from a
range reserved for documentation, and exist only in the tests' network namespaces."""
import os
import pathlib
import signal
import subprocess

from rig import KEY_TEXT, PYTHON, ROOT, SHOAL, WORKER, Shoal, check, hold_true, merged, own_network, test, wait_until
from rig.cli.browser import Browser
from rig.cli.doctor import doctor, of
from rig.hosts import Hosts, run, shoal_on

OPEN = '"level":"warn","event":"gossip is open to strangers"'
NEEDS_KEY = {"SHOAL_GOSSIP_PUBLIC_NEEDS_KEY": "true"}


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


@test(seconds=60)
def test_gossip_without_a_key_is_an_error_on_a_public_address_and_an_info_on_a_private_one(scene):
    with Hosts(1) as hosts:
        early = member(scene, hosts, 1, "early")
        wait_verdict(early, "info", "private address 10.77.0.1")
        check(early.log.find("gossip is open to the private network") and not early.log.find(OPEN), "the log differs")
        make_public(hosts, 1)
        wait_verdict(early, "error", "public address 203.0.113.1")
        task = member(scene, hosts, 1, "task", role="task", join=["127.0.0.1"])
        task.log.wait_for(OPEN + ".*203.0.113.1.*node.local.*SHOAL_GOSSIP_KEY", 10)
        wait_verdict(task, "error", "public address 203.0.113.1")
        for closed in (member(scene, hosts, 1, "keyed", bind="0.0.0.0:8001", key=KEY_TEXT),
                       member(scene, hosts, 1, "hidden", bind="127.0.0.1:8002")):
            check(not verdicts(closed) and not closed.log.find("gossip is open"), f"{closed.name} is reported")
        early.kill()
        found = doctor("-c", early.config, inside=early.inside)
        check(any(f["about"] == "gossip.key" and f["severity"] == "error" for f in found), f"before a start: {found}")


@test(seconds=60)
def test_a_member_from_a_public_address_is_an_error_until_it_leaves(scene):
    with Hosts(2) as hosts:
        make_public(hosts, 2)
        run(*hosts.on(1, "ip", "route", "add", "default", "dev", "eth0"))
        inner = member(scene, hosts, 1, "inner")
        outer = member(scene, hosts, 2, "outer", role="task", bind="203.0.113.2", join=["10.77.0.1"])
        inner.log.wait_for(OPEN + ".*a member has the public address 203.0.113.2", 20)
        wait_verdict(inner, "error", "203.0.113.2")
        outer.signal(signal.SIGQUIT)
        wait_verdict(inner, "info", "private address")


@test(seconds=60, home="extra")
def test_the_page_has_a_banner_while_strangers_can_join(scene):
    own_network()
    shoal = Shoal(scene, "proxy", {"role": "sidecar", "http": {"bind": "7980"},
                                   "haproxy": {"socket": scene.path("no-haproxy.sock")}}).start()
    browser = Browser(scene)
    browser.open("http://127.0.0.1:7980/")
    for verb, wanted in (("add", True), ("del", False)):
        run("ip", "address", verb, "203.0.113.1/32", "dev", "lo")
        wait_until(lambda w=wanted: w == browser.look(
            "/Open to strangers.*203.0.113.1.*node.local/.test(document.body?.innerText)"), 30, f"the banner: {wanted}")
    check(shoal.running() and browser.errors() == [], f"errors: {browser.errors()}")


@test(seconds=90)
def test_public_needs_key_refuses_only_public_members_and_only_without_a_key(scene):
    with Hosts(2) as hosts:
        for host in (1, 2):
            make_public(hosts, host)
        guarded = member(scene, hosts, 1, "guarded", NEEDS_KEY, advertise="10.77.0.1")
        stranger = member(scene, hosts, 2, "stranger", join=["203.0.113.1"])
        guarded.log.wait_for('"a stranger was refused","from":"203.0.113.2"', 20)
        stranger.log.wait_for("cannot reach a seed yet.*gossip.public_needs_key", 20)
        check(list(stranger.members()) == ["stranger"], "the stranger can list the members")
        stranger.kill()
        member(scene, hosts, 1, "own", role="task", join=["127.0.0.1"], advertise="203.0.113.1")
        guarded.wait_status("own", "alive", 20)
        member(scene, hosts, 2, "neighbour", role="task", join=["10.77.0.1"])
        guarded.wait_status("neighbour", "alive", 20)
        # The task "own" lacks gossip.public_needs_key, so it admits a member with a public address and gossips about
        # it.
        stranger = member(scene, hosts, 2, "relayed", bind="203.0.113.2:8001", join=["203.0.113.1:7947"])
        stranger.wait_status("guarded", "alive", 20)
        hold_true(lambda: guarded.status_of("relayed") is None, 2, "the stranger stays out")

        keyed = member(scene, hosts, 1, "keyed", NEEDS_KEY, bind="0.0.0.0:8002", key=KEY_TEXT)
        member(scene, hosts, 2, "friend", bind="203.0.113.2:8002", join=["203.0.113.1:8002"], key=KEY_TEXT)
        keyed.wait_status("friend", "alive", 20)


@test(seconds=60)
def test_public_needs_key_makes_a_sidecar_on_a_rented_server_local(scene):
    with Hosts(1) as hosts:
        make_public(hosts, 1)
        run(*hosts.on(1, "ip", "route", "add", "default", "via", "203.0.113.254"))
        sidecar = member(scene, hosts, 1, "sidecar", NEEDS_KEY)
        sidecar.log.wait_for("gossip stays on this machine", 10)
        check(sidecar.get("/v1/status")["address"] == "127.0.0.1:7946" and not verdicts(sidecar), "it is not local")


@test(seconds=20)
def test_only_a_new_installation_of_the_package_sets_public_needs_key(scene):
    def settings_after(name, *arguments, before=None):
        file = pathlib.Path(scene.path(name), "etc/shoal/shoal.env")
        if before is not None:
            file.parent.mkdir(parents=True)
            file.write_text(before, encoding="ascii")
        subprocess.run(["sh", os.path.join(ROOT, "packaging/deb/preinst"), *arguments], check=True,
                       env={"PATH": "/usr/bin:/bin", "DPKG_ROOT": scene.path(name)})
        if not file.exists():
            return {}
        check(before is not None or file.stat().st_mode & 0o077 == 0, "others could read a key in this file")
        return dict(line.split("=", 1) for line in file.read_text(encoding="ascii").splitlines() if line[:1] == "S")

    check(settings_after("new", "install") == NEEDS_KEY, "a new installation is open")
    check(settings_after("prepared", "install", before="SHOAL_TAG=a=b") == {"SHOAL_TAG": "a=b", **NEEDS_KEY}, "lost")
    check(not settings_after("updated", "upgrade", "0.2.0-1", "0.2.0-2"), "an update changes who may join")
    check(not settings_after("again", "install", "0.2.0-1", "0.2.0-2"), "kept settings are changed")
    done = subprocess.run([SHOAL, "config", "check", "proxy"], env={"PATH": "/usr/sbin:/usr/bin", **NEEDS_KEY},
                          capture_output=True, text=True, check=False)
    check("SHOAL_" not in done.stderr, done.stderr)
