"""Tests that the key of sticky cookies is secret, and that the proxies and sidecars of a cluster agree on it."""
import base64
import json
import os
import pathlib
import re
import signal
import subprocess

from rig import KEY, POOL, SHOAL, check, etcd, merged, released, test, wait_until
from rig.cli import doctor
from rig.clients import ask
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, routed_task
from rig.trust.cluster import SECRET, TokenProxy, serving

APP = "app.test"
OLD_KEY, NEW_KEY = (base64.b64encode(key).decode() for key in (KEY, KEY[::-1]))
KEYLESS_COOKIE = "    cookie SRV insert nocache\n"


def sticky_task(scene, proxies, name, more=None):
    task = routed_task(scene, proxies, name, APP, route_option=["sticky=true"],
                       more=merged({"node.tags": {"version": name}}, more))
    for proxy in proxies:
        proxy.wait_serving(task)
    return task


def cookie_of(proxy):
    return proxy.client.get(APP).headers["Set-Cookie"].partition(";")[0]


def cookie_with_key(scene, name, key, address):
    """Has another HAProxy compute the cookie that a client would compute if it knew the key."""
    lines = f"    cookie {name} insert dynamic\n    dynamic-cookie-key {key}\n    server guessed {address}\n"
    return ask(scene.haproxy(name="of-the-client", extra_backends=lines).http_port)[1]


def key_of(proxy):
    """Returns the key of the default backend, which every proxy has."""
    text = pathlib.Path(proxy.dir, "haproxy.cfg").read_text("utf-8")
    return re.search(r"(?s)\nbackend shoal from .*?dynamic-cookie-key (\S+)", text)[1]


def change_gossip_key(member):
    old = [row["key"] for row in json.loads(member.command("keys", "list", "-o", "json"))["keys"]]
    for words in (("install", NEW_KEY), ("use", NEW_KEY), *(("remove", key) for key in old)):
        member.command("keys", *words)


@test(seconds=60)
def test_a_sticky_cookie_computed_from_its_name_reaches_no_version_on_standby(scene):
    proxy = Proxy(scene)
    _, standby = (sticky_task(scene, [proxy], name) for name in ("v1", "v2"))
    row = proxy.server_row(standby)
    proxy.command("share", row["pool"], "version=v1", "100%")
    name = cookie_of(proxy).partition("=")[0]
    guessed = [("Cookie", cookie_with_key(scene, name, name, row["address"]))]
    check(proxy.client.get(APP, guessed).worker == "v1", "the guessed cookie reaches the version on standby")


@test(seconds=90)
def test_a_proxy_without_a_gossip_key_keeps_its_sticky_cookies_and_shows_their_key_to_nobody(scene):
    proxy = Proxy(scene)
    task = sticky_task(scene, [proxy], "web")
    cookie, secret = cookie_of(proxy), key_of(proxy)[-20:]
    check(secret not in key_of(Proxy(scene, "other")), "another proxy has the same key")
    for path in pathlib.Path(proxy.dir).iterdir():
        if path.is_file() and (path.name == "cookie.key" or secret.encode() in path.read_bytes()):
            check(path.stat().st_mode & 0o077 == 0, f"others may read {path.name}")
    for words in (["--print"], ["doctor"], ["status", "-o", "json"], ["config", "print"]):
        done = subprocess.run([SHOAL, *words, "-c", proxy.config], capture_output=True, text=True, timeout=30,
                              check=False)
        check(done.stdout and secret not in done.stdout + done.stderr, f"{words} prints {done}")
    check(secret not in proxy.log.text(), "the log shows the key")
    proxy.kill()
    proxy.start().wait_serving(task)
    check(cookie_of(proxy) == cookie, "the cookie has changed at a restart")
    proxy.kill()
    pathlib.Path(proxy.dir, "cookie.key").write_bytes(bytes(45))
    proxy.start().wait_serving(task)
    check(cookie_of(proxy) != cookie and b"\0" not in pathlib.Path(proxy.dir, "cookie.key").read_bytes(),
          "a damaged secret is used")


@test(seconds=120)
def test_proxies_agree_on_sticky_cookies_before_and_after_a_change_of_the_gossip_key(scene):
    scene.key = OLD_KEY
    first = Proxy(scene, "first")
    second = Proxy(scene, "second", join=[first])
    task = sticky_task(scene, [first, second], "web")
    before = cookie_of(first)
    check(cookie_of(second) == before, "the proxies disagree")
    load = RoutedLoad([first.client, second.client], {APP: "web"})
    change_gossip_key(first)
    wait_until(lambda: cookie_of(first) == cookie_of(second) != before, 20, "both proxies to change the cookie")
    scene.key = NEW_KEY
    late = Proxy(scene, "late", join=[first])
    late.wait_serving(task)
    check(cookie_of(late) == cookie_of(first), "a proxy that starts later disagrees")
    load.finish()


@test(seconds=120)
def test_with_tokens_sticky_cookies_outlast_a_change_of_the_gossip_key(scene):
    first = TokenProxy(scene, "first", secret=SECRET)
    task = serving(scene, first, "web", first.token(f"--route {APP}"), more={"task": {"route_option": ["sticky=true"]}})
    before = cookie_of(first)
    change_gossip_key(first)
    late = TokenProxy(scene, "late", join=[first], secret=SECRET, more={"gossip": {"key": NEW_KEY}})
    late.wait_serving(task)
    check(cookie_of(first) == cookie_of(late) == before, "the cookie has changed")
    check(key_of(TokenProxy(scene, "other", more={"gossip": {"key": NEW_KEY}})) != key_of(late),
          "the gossip key, which every task has, is enough to compute cookies")


@test(seconds=90)
def test_proxies_that_use_only_etcd_agree_on_sticky_cookies_if_they_have_one_key(scene):
    cluster = etcd.Cluster(scene)
    proxies = [Proxy(scene, name, more=merged(cluster.settings(), {"gossip": {"key": key}}))
               for name, key in (("first", OLD_KEY), ("second", OLD_KEY), ("other", NEW_KEY))]
    sticky_task(scene, proxies, "web", cluster.settings(value="json"))
    first, second, other = map(cookie_of, proxies)
    check(first == second != other, f"the cookies are {first}, {second} and {other}")
    check(not proxies[0].log.find("gossip.key.*has no effect"), "the key is said to have no effect")


@test(seconds=90, needs_released=True)
def test_an_upgrade_replaces_a_sticky_cookie_without_a_failed_request(scene):
    proxy = released.start(Proxy(scene, start=False), released.program_of("cb7de830"))
    sticky_task(scene, [proxy], "web")
    old = cookie_of(proxy)
    load = RoutedLoad([proxy.client], {APP: "web"})
    proxy.binary = SHOAL
    proxy.program = scene.run(proxy.name, [SHOAL, "-c", proxy.config, "--replace"])
    wait_until(lambda: cookie_of(proxy) != old, 30, "a new cookie")
    answer = proxy.client.get(APP, [("Cookie", old)])
    check(answer.worker == "web" and answer.headers["Set-Cookie"].startswith(cookie_of(proxy)), answer)
    load.finish()


def cookie_at(haproxy):
    return wait_until(lambda: re.fullmatch("SRV=.+", ask(haproxy.http_port)[1]), 20, "a cookie with a value")[0]


@test(seconds=90)
def test_a_sidecar_gives_a_cookie_a_secret_key_that_outlasts_its_restart(scene):
    haproxy = scene.haproxy(extra_backends=KEYLESS_COOKIE)
    sidecar = scene.sidecar(haproxy)
    scene.task(sidecar, "web")
    haproxy.wait_in_rotation("web")
    cookie = cookie_at(haproxy)
    check(cookie != cookie_with_key(scene, "SRV", "shoal", f"127.0.0.1:{haproxy.server_of('web').port}"),
          "the key is a fixed word")
    sidecar.signal(signal.SIGKILL)
    sidecar.wait(10)
    haproxy.kill()
    haproxy.start()
    sidecar.start()
    haproxy.wait_in_rotation("web")
    check(cookie_at(haproxy) == cookie, "the cookie has changed")


@test(seconds=90)
def test_sidecars_agree_on_cookies_before_and_after_a_change_of_the_gossip_key(scene):
    scene.key, haproxies = OLD_KEY, []

    def add(name, *seeds):
        haproxies.append(scene.haproxy(name=f"haproxy-{name}", extra_backends=KEYLESS_COOKIE))
        return scene.sidecar(haproxies[-1], name, more={"gossip": {"join": [seed.gossip for seed in seeds]}})

    def cookies():
        for haproxy in haproxies:
            haproxy.wait_in_rotation("web")
        return set(map(cookie_at, haproxies))
    first = add("first")
    add("second", first)
    scene.task(first, "web")
    before = cookies()
    check(len(before) == 1, f"the sidecars disagree: {before}")
    change_gossip_key(first)
    scene.key = NEW_KEY
    add("late", first)
    wait_until(lambda: len(now := cookies()) == 1 and now != before, 20, "one new cookie")


@test(seconds=60)
def test_doctors_patch_has_a_random_key_for_cookies(scene):
    haproxy = scene.haproxy(extra_backends=f"{KEYLESS_COOKIE}    server-template slot 4 0.0.0.0:1 disabled\n")
    slots = {"haproxy": {"backend": None}, "haproxy.backend": {POOL: {"method": "slots"}}}
    settings = scene.sidecar(haproxy, more=slots, start=False).config
    patches = [doctor.diff(os.path.dirname(haproxy.config), "-c", settings, haproxy.config) for _ in range(2)]
    keys = {key for patch in patches for key in re.findall(rb"(?m)^\+ *dynamic-cookie-key (\S+)", patch.stdout)}
    check(len(keys) == 2, f"the patches are {patches}")
