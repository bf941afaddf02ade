"""Tests how a proxy shares out its orders, and that it waits when the authority tells it to."""
import pathlib
import signal
import time

from rig import check, hold_true, test, wait_until
from rig.cli import doctor
from rig.proxy.authorities import Pebble
from rig.proxy.busy_authority import DIRECTORY, NEW_ORDER, BusyAuthority
from rig.proxy.ordering import APP, ORDER_SECONDS, OrderingProxy, need_recent_programs

HOUR = 3600
# A proxy that is going to retry after SIGHUP or a start has reached the authority within this time.
RETRY_SECONDS = 8


def next_try(proxy, host=APP):
    """Returns the seconds until the next order for a host whose order has failed, or 0 if none has failed."""
    row = proxy.rows().get(host, {})
    return row.get("renews_ms", 0) / 1000 - time.time() if row.get("order_error") else 0


def check_wait_holds(proxy, authority, cause, seconds):
    wait_until(lambda: proxy.rows().get(APP, {}).get("order_error"), ORDER_SECONDS, "the refusal", every=0.3)
    check(proxy.rows()[APP]["order_cause"] == cause, f"{proxy.rows()[APP]}")
    check(seconds - 300 < next_try(proxy) <= seconds + 1, f"the next try is in {next_try(proxy)} s, not {seconds} s")
    refused = authority.refused
    for nudge in (lambda: proxy.signal(signal.SIGHUP), proxy.restart):
        nudge()
        hold_true(lambda: authority.refused == refused, RETRY_SECONDS, "no request before the named time", every=0.2)
    authority.accept()
    check("valid" in proxy.renew(), "an operator cannot order during the wait")


@test(seconds=900)
def test_hosts_whose_dns_is_not_ready_leave_orders_for_new_hosts(scene):
    pebble = Pebble(scene)
    broken, new = ([f"{word}{number}.example.com" for number in range(count)] for word, count in (("b", 20), ("n", 6)))
    for host in broken:
        pebble.point(host, "127.0.0.9")
    proxy = OrderingProxy(scene, pebble, broken)

    def is_resting():
        rows = proxy.rows().values()
        return rows and all(row.get("order_error") and row["renews_ms"] > time.time() * 1000 + 1000 for row in rows)

    for _ in range(5):
        wait_until(is_resting, 600, "the end of the orders", every=1)
        orders, deadline = pebble.orders(), time.monotonic() + RETRY_SECONDS
        proxy.signal(signal.SIGHUP)
        wait_until(lambda: pebble.orders() > orders or time.monotonic() > deadline, 60, "the retries", every=0.2)
    proxy.change({"proxy": {"routes": [f"{host} web" for host in broken + new]}})
    for host in new:
        proxy.wait_certificate(host)
    check(pebble.orders() > len(broken) + len(new), "no order is retried")


@test(seconds=240)
def test_the_time_in_the_message_of_a_rate_limit_outlasts_sighup_and_a_restart(scene):
    pebble = Pebble(scene)
    authority = BusyAuthority(pebble)
    moment = time.strftime("%F %T", time.gmtime(time.time() + 5 * HOUR))
    authority.refuse(NEW_ORDER, 429, "60", f"too many certificates already issued, retry after {moment} UTC: see")
    check_wait_holds(OrderingProxy(scene, pebble, server=authority.url), authority, "rate_limit", 5 * HOUR)


@test(seconds=240)
def test_retry_after_of_a_rate_limit_is_honoured(scene):
    need_recent_programs()
    pebble = Pebble(scene)
    authority = BusyAuthority(pebble)
    authority.refuse(NEW_ORDER, 429, str(30 * HOUR))
    check_wait_holds(OrderingProxy(scene, pebble, server=authority.url), authority, "rate_limit", 30 * HOUR)


@test(seconds=240)
def test_retry_after_of_an_unavailable_authority_holds_all_orders(scene):
    need_recent_programs()
    pebble = Pebble(scene)
    authority = BusyAuthority(pebble)
    authority.refuse(DIRECTORY, 503, str(2 * HOUR))
    proxy = OrderingProxy(scene, pebble, [APP, "other.example.com"], server=authority.url)
    check_wait_holds(proxy, authority, "server_error", 2 * HOUR)
    check(authority.refused == 1, f"the authority has got {authority.refused} requests")
    proxy.wait_certificate("other.example.com")


@test(seconds=240)
def test_an_interrupted_order_is_repeated_at_once_but_not_in_a_restart_loop(scene):
    pebble = Pebble(scene)
    proxy = OrderingProxy(scene, pebble, start=False)
    calls, lego = pathlib.Path(scene.path("calls")), pathlib.Path(scene.path("hanging-lego"))
    calls.touch()
    calls.chmod(0o666)
    lego.write_text(f"""#!/bin/sh
case "$*" in *{APP}*) echo >>{calls}; exec sleep 200;; esac
exec /usr/bin/lego "$@"
""", encoding="ascii")
    lego.chmod(0o755)
    proxy.install_lego(lego)
    proxy.start()
    # The first retry after a failure would come after about a minute.
    for count, seconds in (1, ORDER_SECONDS), (2, 35):
        wait_until(lambda count=count: calls.stat().st_size == count, seconds, f"order {count}")
        proxy.stop()
        proxy.start()
    doctor.wait_for(proxy, "when its unfinished order is repeated", 30)
    hold_true(lambda: calls.stat().st_size == 2, RETRY_SECONDS, "no third order", every=0.2)
