"""Tests what needs a recent lego and Pebble: the authority's advice on renewals (ARI), and orders for IP addresses."""
import json
import os
import time

from rig import check, hold_true, test, wait_until
from rig.proxy.authorities import Pebble
from rig.proxy.ordering import APP, ORDER_SECONDS, OrderingProxy, need_recent_programs
from rig.proxy.proxy import serving_task

DAY = 86_400


def let_half_a_day_pass(proxy):
    """Moves the last question to the authority into the past. The proxy asks twice a day."""
    proxy.kill()
    file = proxy.acme_dir / "orders.json"
    book = json.loads(file.read_text())
    book["certificates"][APP]["asked_ms"] -= DAY // 2 * 1000
    file.write_text(json.dumps(book))
    proxy.start()


@test(seconds=300)
def test_a_certificate_is_renewed_when_the_authority_advises_it(scene):
    need_recent_programs()
    pebble = Pebble(scene, 90 * DAY)
    proxy = OrderingProxy(scene, pebble, start=False)
    proxy.install_lego(os.environ.get("SHOAL_TEST_OTHER_LEGO"))
    proxy.start()
    serial = proxy.wait_certificate()
    usual_ms = proxy.rows()[APP]["renews_ms"]
    let_half_a_day_pass(proxy)
    wait_until(lambda: proxy.rows()[APP].get("renews_ms", 0) > usual_ms, ORDER_SECONDS, "the advice to wait", every=0.3)
    hold_true(lambda: pebble.orders() == 1, 2, "no order before the authority's window", every=0.2)
    for email in ("ops@example.com", "other@example.com"):
        pebble.advise(proxy.file(".crt"), time.time() - DAY, time.time() - 60)
        proxy.change({"acme": {"email": email}})
        let_half_a_day_pass(proxy)
        serial = proxy.wait_certificate(other_than=serial)
    check(pebble.program.log.count("is a replacement of") == 1, "no order has named the certificate that it replaces")


@test(seconds=240)
def test_a_certificate_is_renewed_although_the_authority_cannot_find_it(scene):
    """Pebble answers the order with 500, as it does for one in 256 of the certificates that it has issued."""
    need_recent_programs()
    pebble = Pebble(scene, 90 * DAY)
    proxy = OrderingProxy(scene, pebble)
    serial = proxy.wait_certificate()
    proxy.kill()
    for extension, text in zip((".crt", ".key"), pebble.issue_unrecorded(APP)):
        proxy.file(extension).write_text(text)
    proxy.start()
    wait_until(lambda: "renews_ms" in proxy.rows()[APP], 30, "the plan for the certificate", every=0.2)
    proxy.renew()
    proxy.wait_certificate(other_than=serial)


@test(seconds=120)
def test_a_certificate_is_ordered_for_an_ip_address(scene):
    need_recent_programs()
    proxy = OrderingProxy(scene, Pebble(scene), ["127.0.0.1"], domain="127.0.0.1")
    serving_task(scene, proxy, "web", backend="web")
    proxy.wait_certificate("127.0.0.1")
    check(proxy.curl("127.0.0.1") == "web", "the worker does not answer")
