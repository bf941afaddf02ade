"""Tests DNS challenges, wildcards and external account bindings, each through to an answer that curl verifies."""
import pathlib
import shutil

from rig import check, hold_true, test, wait_until
from rig.cli import doctor
from rig.cli.commands import ask
from rig.proxy.authorities import Authority, Pebble
from rig.proxy.client import RoutedLoad
from rig.proxy.ordering import APP, ORDER_SECONDS, OrderingProxy
from rig.proxy.proxy import serving_task

TOKEN = "token-of-the-dns-provider"
HMAC = "c2VjcmV0LW9mLXRoZS1iaW5kaW5nLTAxMjM0NTY3ODk_Pz8"


def by_dns(pebble, **more):
    return {"dns": "exec", "dns_resolvers": [pebble.dns], "dns_wait": "1s", "env": pebble.dns_provider(TOKEN), **more}


@test(seconds=240)
def test_a_wildcard_is_ordered_by_dns_in_place_of_the_hosts_that_it_covers(scene):
    pebble = Pebble(scene)
    proxy = OrderingProxy(scene, pebble, [APP, "example.com"], **by_dns(pebble, wildcards=["*.example.com"]))
    serving_task(scene, proxy, "web", backend="web")
    serving_task(scene, proxy, "preview", "*.pr.example.com")
    for host, worker in ((APP, "web"), ("example.com", "web"), ("x.pr.example.com", "preview")):
        proxy.wait_certificate(host)
        check(proxy.curl(host) == worker, f"{host} is not answered by {worker}")
    serving_task(scene, proxy, "late", "late.example.com")
    check(proxy.curl("late.example.com") == "late", "a new host does not have HTTPS at once")
    hold_true(lambda: pebble.orders() == 3, 3, "one order for each wildcard, and one for the domain", every=0.2)
    check(not pebble.validated_hosts(), f"these hosts were validated by HTTP: {pebble.validated_hosts()}")
    row = proxy.rows()[APP]
    check((row["state"], row["source"], row["name"]) == ("valid", "acme", "*.example.com"), f"{row}")
    environment = pathlib.Path(f"/proc/{proxy.haproxy_pid()}/environ").read_bytes()
    check(TOKEN.encode() not in environment, "HAProxy has inherited the provider's token")
    serial, load = proxy.secure.serial(APP), RoutedLoad([proxy.secure], {APP: "web"}, threads=2)
    proxy.renew(APP)
    check(proxy.secure.serial("late.example.com") not in (serial, None), "the wildcard is not renewed")
    load.finish()


@test(seconds=240)
def test_a_hosts_own_certificate_gives_way_to_a_wildcard(scene):
    staging = Pebble(scene)
    production = Pebble(scene, beside=staging)
    proxy = OrderingProxy(scene, staging)
    proxy.wait_certificate()
    settings = by_dns(production, wildcards=["*.example.com"])
    proxy.env |= settings.pop("env")
    proxy.change({"acme": settings, "proxy": {"http": "off"}})
    proxy.move_to(production)
    proxy.wait_certificate()
    check(production.orders() == 1 and not proxy.file(".crt").exists(), "the host has kept a certificate of its own")


@test(seconds=240)
def test_a_dns_provider_that_fails_is_named_without_its_secret(scene):
    pebble = Pebble(scene)
    settings = by_dns(pebble, dns="nosuch")
    settings["env"]["DNS_API_TOKEN"] = "a-token-with-a-typo"
    proxy = OrderingProxy(scene, pebble, ["*.example.com"], **settings)
    doctor.wait_for(proxy, "cannot be ordered.*nosuch.*correct acme.dns", ORDER_SECONDS)
    proxy.restart(dns="exec")
    doctor.wait_for(proxy, "cannot be ordered.*presenting token.*credentials", ORDER_SECONDS)
    output = (proxy.acme_dir / "last-failure.log").read_text()
    check("is wrong" in output and "typo" not in output + proxy.log.text(), output)
    proxy.env["DNS_API_TOKEN"] = TOKEN
    proxy.restart()
    proxy.secure.wait_certificate(APP, timeout=40)  # The restart has ended the wait of about a minute.


@test(seconds=240)
def test_an_external_account_binding_works_with_no_secret_on_a_command_line(scene):
    pebble = Pebble(scene, externalAccountBindingRequired=True, externalAccountMACKeys={"kid-1": HMAC})
    proxy = OrderingProxy(scene, pebble, start=False)
    spy, calls = pathlib.Path(scene.path("spy")), pathlib.Path(scene.path("calls"))
    spy.write_text(f'#!/bin/sh\necho "$@" >>{calls}\nexec {shutil.which("lego")} "$@"\n', encoding="ascii")
    spy.chmod(0o755)
    proxy.install_lego(spy)
    doctor.wait_for(proxy.start(), "cannot be ordered.*set acme.eab_kid and acme.eab_hmac", ORDER_SECONDS)
    proxy.env["SHOAL_ACME_EAB_HMAC"] = HMAC[::-1]
    proxy.restart(eab_kid="kid-1")
    doctor.wait_for(proxy, "cannot be ordered.*binding.*check acme.eab_kid", ORDER_SECONDS)
    proxy.env["SHOAL_ACME_EAB_HMAC"] = HMAC
    proxy.restart()
    serving_task(scene, proxy, "web", backend="web")
    proxy.wait_certificate()
    check(proxy.curl(APP) == "web", "the worker does not answer")
    proxy.renew()
    check((pebble.accounts(), pebble.issued()) == (1, 2), "the renewal does not use the bound account")
    pebble.stop()
    pebble.start()
    proxy.renew()
    check("--eab" in calls.read_text() and HMAC not in calls.read_text() + proxy.log.text(), "the secret is shown")


@test(seconds=120)
def test_shoal_certificates_lists_each_host_and_renews_only_what_the_proxy_has_ordered(scene):
    pebble, authority = Pebble(scene), Authority(scene)
    proxy = OrderingProxy(scene, pebble, [APP, "own.test", "none.test"])
    for host in ("own.test", "idle.test"):
        pathlib.Path(proxy.certificates, f"{host}.pem").write_text("".join(authority.issue(host)), "ascii")
    wanted = {APP: ("valid", "acme"), "own.test": ("untrusted", "file"), "none.test": ("missing", ""),
              "idle.test": ("unused", "file")}
    wait_until(lambda: {host: (row["state"], row["source"]) for host, row in proxy.rows().items()} == wanted,
               ORDER_SECONDS, f"the rows {wanted}", every=0.3)
    row = proxy.rows()[APP]
    check("Pebble" in row["issuer"] and abs(row["expires_ms"] - row["renews_ms"] - 1_800_000) < 2000, f"{row}")
    for host, why in (("own.test", "replace that file"), ("none.test", "proxy.domains"), ("x.example.com", "no route")):
        check(why in proxy.failed_renewal(host), f"the renewal of {host} does not say: {why}")
    check(pebble.orders() == 1, "a refused renewal has placed an order")
    check(proxy.routes()["own.test"]["certificate_state"] == "untrusted", "shoal routes has another verdict")
    lookup = ask(proxy, "explain", f"https://own.test:{proxy.https_port}/")[1]
    check("most clients refuse" in lookup, f"shoal explain does not mention the certificate: {lookup}")
    proxy.change({"proxy": {"roots_file": authority.ca_file}})
    wait_until(lambda: proxy.rows()["own.test"]["state"] == "valid", 20, "the verdict with the new root", every=0.3)
