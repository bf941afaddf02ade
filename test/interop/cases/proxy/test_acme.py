"""Tests how the proxy orders certificates with the ACME client lego, against the test certificate authority Pebble."""
import json
import pathlib
import signal
import stat

from rig import check, hold_true, test, wait_until
from rig.cli import doctor
from rig.cli.commands import ask
from rig.cli.http_port import sample
from rig.proxy.authorities import Authority, Pebble
from rig.proxy.client import Client, RoutedLoad
from rig.proxy.ordering import ORDER_SECONDS, OrderingProxy
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP = "app.example.com"
# This exceeds the interval at which a proxy checks whether it needs to order a certificate.
ORDER_CHECK_SECONDS = 4


@test(seconds=90)
def test_only_served_names_under_the_domains_are_ordered_and_only_once(scene):
    pebble, authority = Pebble(scene), Authority(scene)
    settings = pebble.settings()
    settings["proxy"]["routes"] = ["foreign.test web", "fixed.example.com web"]
    proxy = Proxy(scene, https=True, more=settings)
    secure = Client(proxy.https_port, pebble.ca_file)
    pathlib.Path(f"{proxy.certificates}/own.pem").write_text("".join(authority.issue("own.example.com")), "ascii")
    Client(proxy.https_port, authority.ca_file).wait_certificate("own.example.com")
    serving_task(scene, proxy, "web", APP, f"{APP}/more", "own.example.com", "*.wild.example.com", backend="web")
    proxy.wait_refused(routed_task(scene, proxy, "outside", "outside.test"), "proxy.domains")
    serials = [secure.wait_certificate(host, timeout=60) for host in (APP, "fixed.example.com")]
    check(secure.serial("stranger.example.com") is None, "a client's name gets a certificate")
    doctor.wait_for(proxy, r"\*.wild.example.com.*DNS challenge")
    check(sample(proxy.metrics(), "shoal_acme_orders_total", result="issued") == 2, "the metric of orders")
    for path in pathlib.Path(proxy.dir).rglob("*"):
        if path.is_file() and b"PRIVATE KEY" in path.read_bytes() and path.name != "own.pem":
            check(stat.S_IMODE(path.stat().st_mode) == 0o600, f"others can read {path}")
    proxy.kill()
    pathlib.Path(f"{proxy.dir}/acme/orders.json").unlink()
    proxy.start()
    check([secure.serial(host) for host in (APP, "fixed.example.com")] == serials, "the certificates after a restart")
    proxy.signal(signal.SIGHUP)
    hold_true(lambda: pebble.orders() == 2, ORDER_CHECK_SECONDS, "no further order", every=0.2)
    check(pebble.validated_hosts() == {APP, "fixed.example.com"}, f"ordered: {pebble.validated_hosts()}")


@test(seconds=120)
def test_a_certificate_is_renewed_while_its_name_is_served(scene):
    pebble = Pebble(scene, valid_seconds=30)
    proxy = Proxy(scene, https=True, more=pebble.settings())
    secure = Client(proxy.https_port, pebble.ca_file).ignoring_time()
    gone = serving_task(scene, proxy, "gone", "gone.example.com")
    unused = secure.wait_certificate("gone.example.com", timeout=60)
    gone.stop()
    proxy.remove("gone.example.com")
    serving_task(scene, proxy, "web", APP)
    serial = secure.wait_certificate(APP, timeout=60)
    load = RoutedLoad([secure], {APP: "web"}, threads=2)
    secure.wait_certificate(APP, other_than=serial, timeout=60)
    load.finish()
    check(secure.serial("gone.example.com") == unused, "a name without a route is renewed")
    check("gone.example.com" not in proxy.metrics(), "the certificate that nobody needs would raise an alert")


@test(seconds=400)
def test_a_route_without_tasks_keeps_its_certificate_but_gets_no_first_one(scene):
    pebble = Pebble(scene, valid_seconds=30)
    pebble.point("never.example.com", "127.0.0.9")
    proxy = OrderingProxy(scene, pebble, [])
    task = serving_task(scene, proxy, "web", APP, "never.example.com", backend="web")
    proxy.wait_certificate()
    doctor.wait_for(proxy, "never.example.com.*cannot be ordered", ORDER_SECONDS)
    task.stop()
    proxy.wait_state(APP, "empty")
    pebble.point("never.example.com", "127.0.0.1")
    proxy.restart()
    proxy.signal(signal.SIGHUP)
    proxy.wait_certificate(other_than=proxy.secure.ignoring_time().wait_certificate(APP))
    check(proxy.secure.who(APP) == 503, "visitors do not get the page for a route without tasks")
    check(proxy.secure.serial("never.example.com") is None, "a route without tasks gets a first certificate")
    proxy.renew("never.example.com")
    pebble.point(APP, "127.0.0.9")
    doctor.wait_for(proxy, f"^{APP} .*cannot be ordered.*routes --remove", ORDER_SECONDS)
    proxy.remove(APP, timeout=90)  # A proxy that has restarted removes no route for 60 s.
    wait_until(lambda: not [f for f in doctor.of(proxy) if APP in str(f)], 30, "the end of the findings", every=0.3)


@test(seconds=300)
def test_a_renewal_just_after_a_start_waits_for_the_proxy(scene):
    proxy = OrderingProxy(scene, Pebble(scene))
    serial = proxy.wait_certificate()
    proxy.kill()
    # The proxy has HAProxy check each certificate that it has not seen before. This slows the check, to widen the gap
    # between the start of the control socket and the loading of the certificates.
    slow = pathlib.Path(scene.path("bin"), "haproxy")
    slow.write_text('#!/bin/sh\ncase " $* " in *" -c "*) sleep 2 ;; esac\nexec /usr/sbin/haproxy "$@"\n', "ascii")
    slow.chmod(0o755)
    proxy.file(".crt", "new.example.com").write_text(proxy.file(".crt").read_text() + "\n")
    proxy.file(".key", "new.example.com").write_text(proxy.file(".key").read_text())
    proxy.start()
    check("valid" in proxy.renew(), "the renewal does not show its result")
    check(proxy.secure.serial(APP) != serial, "the command has returned before the new certificate is served")
    proxy.change({"proxy": {"domains": ["example.org"]}})
    wait_until(lambda: "renews_ms" not in proxy.rows()[APP], 20, "the new domains")
    check("add its domain to proxy.domains" in proxy.failed_renewal(APP), "the refusal has no fix")


@test(seconds=150)
def test_a_failed_order_is_reported_and_retried_after_a_wait_that_survives_a_restart(scene):
    pebble = Pebble(scene)
    pebble.point("lost.example.com", "127.0.0.9")
    proxy = Proxy(scene, https=True, more=pebble.settings())
    secure = Client(proxy.https_port, pebble.ca_file)
    lost = serving_task(scene, proxy, "lost", "lost.example.com")
    finding, _ = doctor.wait_for(proxy, "lost.example.com.*cannot be ordered.*refused.*next try", timeout=60)
    check(finding["severity"] == "error", f"{finding}")
    check(sample(proxy.metrics(), "shoal_acme_hosts_failing") == 1, "the metric of failing hosts")
    proxy.client.expect({"lost.example.com": 308})
    proxy.kill()
    proxy.start().wait_serving(lost)
    doctor.wait_for(proxy, "lost.example.com.*cannot be ordered")
    hold_true(lambda: pebble.orders() == 1, ORDER_CHECK_SECONDS, "no order before the wait is over", every=0.2)
    serving_task(scene, proxy, "web", APP)
    secure.wait_certificate(APP, timeout=60)
    pebble.point("lost.example.com", "127.0.0.1")
    secure.wait_certificate("lost.example.com", timeout=100)
    wait_until(lambda: sample(proxy.metrics(), "shoal_acme_hosts_failing") == 0, 10, "the metric to fall")


@test(seconds=120)
def test_a_host_is_redirected_while_its_order_is_pending_or_fails_unless_it_has_plain_http(scene):
    pebble = Pebble(scene)
    lost, plain = "lost.example.com", "plain.example.com"
    for host in (lost, plain):
        pebble.point(host, "127.0.0.9")
    settings = pebble.settings()
    # The proxy orders no certificate for these routes, so they have only plain HTTP.
    settings["proxy"]["routes"] = [f"{route} web" for route in ("*", "*.pr.example.com", "notexample.com")]
    proxy = Proxy(scene, https=True, more=settings)
    serving_task(scene, proxy, "web", backend="web")
    serving_task(scene, proxy, "plain", plain, route_option=["plain_http=true"])
    serving_task(scene, proxy, "lost", lost, f"{lost}/crl", route_option=[f"{lost}/crl plain_http=true"])
    wanted = {f"{lost}/login": 308, "LOST.example.com.": 308, f"{lost}/crl": "lost", plain: "plain",
              f"{lost}/.well-known/acme-challenge/other": "lost", "other.example.com": "web",
              "a.pr.example.com": "web", "notexample.com": "web"}
    proxy.client.expect(wanted)
    finding, _ = doctor.wait_for(proxy, f"{lost}.*cannot be ordered", timeout=60)
    check("cannot reach it" in finding["matters"], f"{finding}")
    proxy.client.expect(wanted)
    for url, who in wanted.items():
        verdict = json.loads(ask(proxy, "explain", "-o", "json", f"http://{url}")[1])
        check(bool(verdict.get("redirect")) == (who == 308), f"for {url}, `shoal explain` says {verdict}")


@test(seconds=90)
def test_the_hosts_of_an_ordered_wildcard_are_redirected_before_it_arrives(scene):
    proxy = OrderingProxy(scene, Pebble(scene), ["*", "*.pr.example.com", "**.deep.example.com"], dns="exec",
                          wildcards=["*.example.com"], env={"EXEC_PATH": "/bin/false"})
    serving_task(scene, proxy, "web", backend="web")
    proxy.client.expect({"a.example.com": 308, "a.pr.example.com": 308, "a.deep.example.com": 308,
                         "a.b.deep.example.com": "web", "a.b.example.com": "web", "example.com": "web"})


@test(seconds=90)
def test_proxies_that_share_a_directory_order_once_and_answer_each_others_challenges(scene):
    pebble = Pebble(scene)
    hosts, shared = [f"h{number}.example.com" for number in range(3)], scene.path("shared")
    # Pebble sends all HTTP challenges to the first proxy, but only the second orders certificates for example.org.
    first = Proxy(scene, "first", https=True, more=pebble.settings("example.com", dir=shared))
    settings = pebble.settings(is_asked=False, dir=shared)
    settings["proxy"] |= {"domains": ["example.com", "example.org"], "routes": ["only.example.org web"]}
    second = Proxy(scene, "second", join=[first], https=True, more=settings)
    routed_task(scene, first, "web", *hosts, backend="web")
    for host in (*hosts, "only.example.org"):
        serials = {Client(proxy.https_port, pebble.ca_file).wait_certificate(host, timeout=60)
                   for proxy in (first, second)}
        check(len(serials) == 1, f"each proxy has its own certificate for {host}")
    hold_true(lambda: pebble.orders() == 4, ORDER_CHECK_SECONDS, "one order for each host", every=0.2)
    for path in ("/.well-known/acme-challenge/../../orders.json", "/.well-known/acme-challenge/none"):
        check(first.client.who(hosts[0] + path) in (308, "web"), f"the proxy answers {path}")
