"""Tests that HAProxy reaches its own sockets although 3.5 and later enter an empty directory by default. With earlier
versions, the tests show that the lines for this need no privilege."""
import pathlib
import re

from rig import check, test, wait_until
from rig.cli.doctor import apply_diff
from rig.haproxy.hand_over import HTTP_BACKENDS, answers_across_a_reload, with_servers
from rig.haproxy.reloads import BY_MASTER, ReloadedHAProxy
from rig.proxy.authorities import Pebble
from rig.proxy.options import serving
from rig.proxy.ordering import APP, OrderingProxy
from rig.proxy.proxy import Proxy


def check_hands_over(haproxy):
    filled = with_servers(pathlib.Path(haproxy.config).read_text(encoding="utf-8"), HTTP_BACKENDS)
    answers = answers_across_a_reload(haproxy.start(), HTTP_BACKENDS, filled)
    check(answers == ["web:", "api:"], f"answers: {answers}")


@test(home="experimental")
def test_no_default_chroot_breaks_the_shipped_files_hand_over(scene):
    check_hands_over(ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS))


@test(home="experimental")
def test_no_default_chroot_breaks_a_patched_files_hand_over(scene):
    haproxy = ReloadedHAProxy(scene, BY_MASTER[1], pools=HTTP_BACKENDS)
    config = pathlib.Path(haproxy.config)
    config.write_text(re.sub(r"(?m)^ *chroot .*\n", "", config.read_text(encoding="utf-8")), encoding="utf-8")
    apply_diff(scene.dir, haproxy.config)
    check_hands_over(haproxy)


@test(home="experimental")
def test_no_default_chroot_breaks_compression_authentication_or_a_reload_of_the_proxy(scene):
    proxy = Proxy(scene, more={"proxy.auth": {"sso": "forward backend://sso/check"}})
    serving(scene, proxy, "sso", backend="sso")
    serving(scene, proxy, "web", APP, "staff.test",
            options=[f"{APP} compress=true", f"{APP} auth=off", "staff.test auth=sso"])
    packed = proxy.client.get(APP, [("Accept-Encoding", "gzip")]).status
    asked = proxy.client.get("staff.test").status
    kept = proxy.client.connect(APP)
    proxy.client.get(APP, connection=kept)
    old = proxy.haproxy_pid()
    serving(scene, proxy, "new", "new.test")
    wait_until(lambda: proxy.haproxy_pid() != old, 20, "the reload")
    passed_on = proxy.client.get("new.test", connection=kept).status
    check((packed, asked, passed_on) == (200, 401, 200), f"{packed=} {asked=} {passed_on=}")


@test(seconds=120, home="experimental")
def test_no_default_chroot_breaks_an_acme_challenge(scene):
    proxy = OrderingProxy(scene, Pebble(scene))
    proxy.secure.wait_certificate(APP, timeout=40)
