"""Tests that a proxy comes back to a valid certificate by itself, whatever changes or is lost between two orders.

SHOAL_TEST_OTHER_LEGO may name a second lego, such as version 5, which the matrix then swaps with the installed one."""
import json
import os
import shutil
import signal
import ssl
import time

from rig import check, hold_true, test, wait_until
from rig.cli import doctor
from rig.cli.http_port import sample
from rig.proxy.authorities import Authority, Pebble
from rig.proxy.ordering import APP, ORDER_SECONDS, OrderingProxy

# The matrix lets each change be followed by an ordinary renewal, which comes at half of this lifetime.
SHORT_LIFE_SECONDS = 12


def zero(*paths):
    check(paths, "there is no file to damage")
    for path in paths:
        path.write_bytes(bytes(path.stat().st_size))


def delete(*paths):
    check(paths, "there is no file to delete")
    for path in paths:
        # A directory is moved first, because a running proxy may be replacing a file in it.
        shutil.rmtree(path.rename(path.with_name("deleted")), ignore_errors=True) if path.is_dir() else path.unlink()


def make_unreadable(path):
    path.chmod(0)
    path.touch()


def account_files(proxy, pattern):
    return list(proxy.acme_dir.glob(f"accounts/*/{proxy.settings['acme']['email']}/**/{pattern}"))


def swap_account_key(proxy):
    for path in account_files(proxy, "*.key"):
        shutil.copy(proxy.file(".key"), path)


def store_account_as_lego_5(proxy):
    """Leaves the account as lego 5 does (see test/vectors/lego/5/account.json.txt)."""
    file, = account_files(proxy, "account.json")
    registration = json.loads(file.read_text())["registration"]
    url = registration.get("uri") or registration["accountURL"]
    file.write_text(json.dumps({"email": file.parent.name, "keyType": "EC256",
                                "registration": {"status": "valid", "accountURL": url}}))
    os.replace(file.parent / "keys" / f"{file.parent.name}.key", file.parent / f"{file.parent.name}.key")


def restart_pebble(proxy):
    proxy.pebble.stop()
    proxy.pebble.start()


def settings(**acme):
    return lambda proxy: proxy.change({"acme": acme})


def serves_certificate_newer_than(proxy, moment):
    try:
        is_new = proxy.file(".crt").stat().st_mtime > moment
        stored = "".join(proxy.file(".crt").read_text().partition("-----END CERTIFICATE-----")[:2])
        with proxy.secure.ignoring_time().socket_to(APP) as connection:
            return is_new and connection.getpeercert(binary_form=True) == ssl.PEM_cert_to_DER_cert(stored)
    except (OSError, ValueError):
        return False


def run_matrix(scene, changes, keeps_account=False):
    """Applies each change while the proxy is down, and waits for a certificate that was ordered afterwards."""
    proxy = OrderingProxy(scene, Pebble(scene, SHORT_LIFE_SECONDS))
    proxy.secure.ignoring_time().wait_certificate(APP, timeout=ORDER_SECONDS)
    for name, change in changes.items():
        proxy.kill()
        change(proxy)
        changed_at = time.time()
        proxy.start()
        # On a slow machine the kill may have hit the next order, which then waits for a minute.
        wait_until(lambda: serves_certificate_newer_than(proxy, changed_at), 2 * ORDER_SECONDS,
                   f"a new certificate after this change: {name}", every=0.1)
        check(not keeps_account or proxy.pebble.accounts() == 1, f"the account is lost by this change: {name}")


@test(seconds=600)
def test_renewals_go_on_whichever_file_of_a_certificate_is_lost(scene):
    run_matrix(scene, {
        "the certificate is zeroed": lambda proxy: zero(proxy.file(".crt")),
        "its key is deleted": lambda proxy: delete(proxy.file(".key")),
        "lego's record of it is zeroed": lambda proxy: zero(proxy.file(".json")),
        "both records are deleted": lambda proxy: delete(proxy.file(".json"), proxy.acme_dir / "orders.json"),
        "orders.json is zeroed": lambda proxy: zero(proxy.acme_dir / "orders.json"),
        "the directory of challenges is deleted": lambda proxy: delete(proxy.acme_dir / "challenges"),
    }, keeps_account=True)


@test(seconds=600)
def test_renewals_keep_their_account_while_its_key_is_there(scene):
    other_lego = os.environ.get("SHOAL_TEST_OTHER_LEGO")
    run_matrix(scene, {
        "lego is replaced": lambda proxy: proxy.install_lego(other_lego),
        "account.json is zeroed": lambda proxy: zero(*account_files(proxy, "account.json")),
        "lego is replaced again": lambda proxy: proxy.install_lego(None),
        "account.json is deleted": lambda proxy: delete(*account_files(proxy, "account.json")),
        "lego 5 has stored the account": store_account_as_lego_5,
    }, keeps_account=True)


@test(seconds=600)
def test_renewals_get_a_new_account_if_the_old_one_is_of_no_use(scene):
    run_matrix(scene, {
        "the account's key is zeroed": lambda proxy: zero(*account_files(proxy, "*.key")),
        "the account has another key": swap_account_key,
        "acme.email changes": settings(email="other@example.com"),
        "the authority forgets the account": restart_pebble,
        "acme.dir is deleted": lambda proxy: delete(proxy.acme_dir),
    })


@test(seconds=400)
def test_a_certificate_that_is_lost_while_the_proxy_runs_is_ordered_at_once(scene):
    other_key = Authority(scene).issue(APP)[1]
    proxy = OrderingProxy(scene, Pebble(scene))
    serial = proxy.wait_certificate()
    for change in (lambda: delete(proxy.file(".crt")), lambda: proxy.file(".key").write_text(other_key),
                   lambda: zero(proxy.file(".crt")), lambda: make_unreadable(proxy.file(".key")),
                   lambda: proxy.acme_dir.rename(scene.path("gone"))):
        change()
        serial = proxy.wait_certificate(other_than=serial)
    wait_until(lambda: not [f for f in doctor.of(proxy) if "cert" in str(f)], 20, "no finding about certificates")
    check(proxy.pebble.orders() == 6, f"{proxy.pebble.orders()} orders for five losses")
    (proxy.acme_dir / "certificates").chmod(0o500)
    check("acme.dir" in proxy.failed_renewal(APP), "the renewal does not blame the directory")
    check(proxy.pebble.orders() == 6, "a certificate is ordered although it cannot be stored")


@test(seconds=200)
def test_doctor_does_not_advise_deleting_an_ordered_certificate_that_is_overdue(scene):
    proxy = OrderingProxy(scene, Pebble(scene, valid_seconds=72))
    proxy.wait_certificate()
    proxy.pebble.stop()
    finding, _ = doctor.wait_for(proxy, f"the certificate for {APP} expires at", 100)
    check("the proxy renews it" in finding["fix"] and "delete" not in finding["fix"], finding)


@test(seconds=300)
def test_the_copies_serve_on_if_acme_dir_is_deleted_while_no_order_succeeds(scene):
    proxy = OrderingProxy(scene, Pebble(scene))
    serial, client = proxy.wait_certificate(), proxy.secure
    proxy.pebble.stop()
    delete(proxy.acme_dir)
    # The proxy pauses for about 30 s if the deletion has made a write fail.
    wait_until((proxy.acme_dir / "certificates").exists, 60, "the next order to create the directory")
    hold_true(lambda: client.serial(APP) == serial, 10, "the old certificate", every=0.5)
    proxy.restart()
    client.wait_certificate(APP)
    hold_true(lambda: client.serial(APP) == serial, 8, "the old certificate after a restart", every=0.5)
    proxy.pebble.start()
    proxy.signal(signal.SIGHUP)
    proxy.wait_certificate(other_than=serial)


@test(seconds=300)
def test_a_certificate_follows_acme_server_even_without_a_record_of_its_order(scene):
    staging = Pebble(scene)
    production = Pebble(scene, beside=staging)
    proxy = OrderingProxy(scene, staging)
    proxy.wait_certificate()
    proxy.move_to(production)
    proxy.wait_certificate()
    proxy.kill()
    delete(proxy.acme_dir / "orders.json")
    proxy.start().move_to(staging)
    proxy.wait_certificate()
    proxy.restart()
    hold_true(lambda: (staging.orders(), production.orders()) == (2, 1), 4, "no further order", every=0.2)


@test(seconds=300)
def test_a_certificate_is_replaced_once_clients_stop_trusting_its_root(scene):
    proxy = OrderingProxy(scene, Pebble(scene))
    proxy.wait_certificate()
    wait_until(lambda: '"was_accepted":true' in (proxy.acme_dir / "orders.json").read_text(), 30, "the first verdict")
    restart_pebble(proxy)
    doctor.of(proxy)  # This repeats the handshakes, which the proxy would otherwise do within minutes.
    proxy.wait_certificate()


@test(seconds=400)
def test_tries_that_never_reach_the_authority_spend_no_orders(scene):
    pebble = Pebble(scene)
    pebble.stop()
    hosts = [f"h{number}.example.com" for number in range(30)]
    proxy = OrderingProxy(scene, pebble, hosts)
    finding, others = doctor.wait_for(proxy, "cannot be ordered.*29 more hosts.*connection refused", ORDER_SECONDS)
    check("acme.server" in finding["fix"] and "port 80" not in finding["fix"], f"{finding}")
    check(any("*.example.com" in f["fix"] and "50 a week" in f["matters"] for f in others), f"no advice in {others}")
    check(sample(proxy.metrics(), "shoal_acme_hosts_failing") == 30, "the metric of failing hosts")
    wait_until(lambda: json.loads((proxy.acme_dir / "orders.json").read_text())["recent_ms"] == [], ORDER_SECONDS,
               "the try to be taken back")
    pebble.start()
    proxy.signal(signal.SIGHUP)
    wait_until(lambda: pebble.issued() >= 2, ORDER_SECONDS, "the orders after SIGHUP")


@test(seconds=300)
def test_a_failed_order_names_its_real_cause(scene):
    pebble = Pebble(scene, domainBlocklist=["blocked.example.com"])
    pebble.point("closed.example.com", "127.0.0.9")
    pebble.point("elsewhere.example.com", "127.0.0.8")
    scene.run("stranger", ["busybox", "httpd", "-f", "-p", f"127.0.0.8:{pebble.http_port}", "-h", scene.dir])
    causes = {"blocked.example.com": ("name_rejected", "use a name"),
              "closed.example.com": ("no_connection", "port 80"),
              "elsewhere.example.com": ("wrong_answer", "A and AAAA")}
    proxy = OrderingProxy(scene, pebble, causes, server=pebble.url + "ectory")
    doctor.wait_for(proxy, "cannot be ordered.*404.*set acme.server to", ORDER_SECONDS)
    proxy.restart(server=pebble.url)
    for host, (cause, fix) in causes.items():
        doctor.wait_for(proxy, f"^{host} .*cannot be ordered.*{fix}", ORDER_SECONDS)
        check(proxy.rows()[host]["order_cause"] == cause, f"{proxy.rows()[host]}")
    check("forbidden" in proxy.failed_renewal("blocked.example.com"), "the command does not say why")
    pebble.point("closed.example.com", "127.0.0.1")
    check("valid" in proxy.renew("closed.example.com"), "the renewal does not show its result")
    check(proxy.secure.serial("closed.example.com"), "the command has returned before the certificate is served")
