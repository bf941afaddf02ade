"""Tests that the current build takes over what a released proxy has stored: route options, a maintenance, share rules,
the local certificate authority, ordered certificates and tokens.

Each kind of state is taken over from a running proxy under load, and from the files of a stopped proxy."""
import contextlib
import html
import signal
import subprocess
import time

import offer
from rig import SHOAL, check, hold_true, own_run_directory, test, wait_until
from rig.offer_acme import LOST, AcmeProxy
from rig.offer_options import ALICE, APP, CLOSED, MESSAGE, WIKI, WWW, OptionsProxy
from rig.offer_tokens import TokenCluster
from rig.proxy.client import RoutedLoad
from rig.proxy.options import seen
from rig.proxy.ordering import ORDER_SECONDS
from rig.proxy.proxy import serving_task
from rig.proxy.restarts import replace
from rig.released import program_of, start
from rig.trust.cluster import SHOP, stop_promptly, wait_told

# This exceeds the interval at which a proxy checks whether it needs to issue or order a certificate.
CERTIFICATE_CHECK_SECONDS = 4
# A proxy repeats an order whose challenge has failed after this time.
RETRY_SECONDS = 60


def restart_as(program, proxy):
    check(proxy.stop() == 0, "the proxy did not stop with 0")
    start(proxy, program)


@contextlib.contextmanager
def upgraded_under_load(proxy, client, watched):
    """Replaces the running proxy with the current build. No request for the URLs in `watched` may get another answer,
    from before the upgrade until the end of the `with` block."""
    load = RoutedLoad([client], watched, threads=2)
    load.wait(10)
    replace(proxy)
    yield
    proxy.scene.say(f"{load.finish()} requests, none failed")


# --- Route options, maintenance, shares and the local authority


def check_options(stage):
    secure, plain = stage.secure, stage.proxy.client
    secure.expect({f"{WIKI}/staff": 401, f"{WIKI}/office": 403, f"{WIKI}/folder": 308, f"{WIKI}/hasty?ms=3000": 504,
                   f"{APP}/exact": "narrow", f"{APP}/exact/more": "web", f"{APP}/beta": "web"})
    plain.expect({WIKI: 308, f"{WIKI}/plain": "wiki"})
    check(secure.get(f"{APP}/beta", [("X-Beta", "yes")]).worker == "narrow", "match_header is lost")
    check(seen(secure, WIKI)["headers"].get("x-team") == ["web shop"], "request_header is lost")
    headers = secure.get(WIKI).headers
    check("shoal_" in headers.get("Set-Cookie", "") and "X-Powered-By" not in headers, f"the headers are {headers}")
    moved = secure.get(f"{WWW}/page")
    check(moved.status == 301 and WIKI in moved.headers["Location"], f"{WWW} answers {moved}")
    with contextlib.closing(secure.connect(WIKI)) as connection:
        connection.request("GET", "/?size=2000", headers={"Accept-Encoding": "gzip"})
        check(connection.getresponse().getheader("Content-Encoding") == "gzip", "compress is lost")
    with contextlib.closing(secure.connect(WIKI)) as connection:
        connection.request("POST", "/", headers={"Content-Length": "2000"})
        check(connection.getresponse().status == 413, "max_body is lost")


def check_keeps_all(stage, root):
    check_options(stage)
    page = stage.secure.get(CLOSED)
    check(page.status == 503 and MESSAGE in html.unescape(page.body), f"the maintenance is lost: {page}")
    check({stage.secure.who(APP) for _ in range(10)} == {"web"}, "the version on standby gets requests")
    serials = {host: stage.secure.serial(host) for host in stage.serials}
    check(serials == stage.serials and stage.root.read_bytes() == root, "a certificate or the root has changed")


def add_host(scene, stage):
    """Adds a host, which makes the proxy write HAProxy's files from what it has read, and sign with the root's key."""
    serving_task(scene, stage.proxy, "late", "late.example.com")
    stage.secure.wait_certificate("late.example.com")


def is_let_in(stage):
    return stage.secure.get(f"{WIKI}/staff", ALICE).worker == "vault"


@offer.for_each_release
@test(seconds=120, needs_released=True)
def test_options_a_maintenance_and_the_local_root_hold_while_a_running_proxy_is_upgraded(scene, commit):
    stage = OptionsProxy(scene, program_of(commit))
    root = stage.root.read_bytes()
    watched = {APP: "web", WIKI: "wiki", f"{WIKI}/staff": "401", f"{WIKI}/office": "403", CLOSED: "503"}
    with upgraded_under_load(stage.proxy, stage.secure, watched):
        check(is_let_in(stage), "the password is refused")
        add_host(scene, stage)
        check_keeps_all(stage, root)
    stage.proxy.command("ready", "--backend", "closed")
    stage.secure.expect({CLOSED: "closed"})


@offer.for_each_release
@test(seconds=120, needs_released=True)
def test_options_a_maintenance_and_the_local_root_come_from_the_released_files(scene, commit):
    stage = OptionsProxy(scene, program_of(commit))
    root = stage.root.read_bytes()
    # Frozen tasks cannot repeat their options or hand over the rules, so the proxy has only its files.
    for task in stage.tasks:
        task.signal(signal.SIGSTOP)
    restart_as(SHOAL, stage.proxy)
    check_keeps_all(stage, root)
    add_host(scene, stage)
    check_keeps_all(stage, root)
    restart_as(program_of(commit), stage.proxy)
    check_keeps_all(stage, root)
    # A proxy that starts HAProxy adds a protected task's server only when that task responds.
    for task in stage.tasks:
        task.signal(signal.SIGCONT)
    wait_until(lambda: is_let_in(stage), 40, "the protected task to serve a user with a password", every=0.2)


# --- Ordered certificates


def check_orders_nothing_again(stage):
    """Checks that the proxy keeps its certificate, and the wait after its failed order."""
    def is_unchanged():
        orders = stage.pebble.orders()
        may_retry = time.monotonic() - stage.lost_since >= RETRY_SECONDS
        return stage.secure.serial(APP) == stage.serial and (orders == 2 or may_retry)
    hold_true(is_unchanged, CERTIFICATE_CHECK_SECONDS, "the same certificate, and no new order", every=0.2)


def check_renews_with_the_same_account(stage):
    stage.proxy.command("certificates", "--renew", APP, timeout=ORDER_SECONDS)
    stage.secure.wait_certificate(APP, other_than=stage.serial)
    counts = stage.pebble.accounts(), stage.pebble.issued()
    check(counts == (1, 2), f"Pebble's numbers of accounts and certificates are {counts}")


@offer.for_each_release
@test(seconds=180, needs_released=True)
def test_acme_certificates_and_the_account_are_kept_while_a_running_proxy_is_upgraded(scene, commit):
    stage = AcmeProxy(scene, program_of(commit))
    with upgraded_under_load(stage.proxy, stage.secure, {APP: "web"}):
        check_orders_nothing_again(stage)
    check_renews_with_the_same_account(stage)


@offer.for_each_release
@test(seconds=180, needs_released=True)
def test_acme_certificates_and_the_account_come_from_the_released_files(scene, commit):
    stage = AcmeProxy(scene, program_of(commit))
    restart_as(SHOAL, stage.proxy)
    stage.secure.expect({APP: "web"})
    stage.proxy.client.expect({LOST: 308})
    check_orders_nothing_again(stage)
    check_renews_with_the_same_account(stage)


# --- Tokens


def check_operator(program, token, line, refusal=""):
    """Runs a command that has nothing but the token. It must succeed, or else fail with the words in `refusal`."""
    done = subprocess.run([program, *line.split()], env={"SHOAL_TOKEN": token.text}, capture_output=True, text=True,
                          timeout=60, check=False)
    check(bool(done.returncode) == bool(refusal) and refusal in done.stdout + done.stderr, f"{done}")


def check_obeys_tokens(cluster, program):
    """Checks the tokens with a task and with commands that run `program`. The new task replaces the running one."""
    proxy, tokens, name = cluster.proxy, cluster.tokens, f"web-{len(cluster.scene.shoals)}"
    wait_told(cluster.task(f"revoked-{name}", "revoked task", program), f"{tokens['revoked task'].id} is revoked")
    proxy.client.expect({SHOP: 404})
    old, cluster.web = cluster.web, proxy.wait_serving(cluster.task(name, "task", program))
    check_operator(program, tokens["revoked operator"], f"drain {old.name}", "is revoked")
    check_operator(program, tokens["operator of shop"], f"drain {old.name}", tokens["operator of shop"].id)
    proxy.wait_rotation("web", old.name, name)
    check_operator(program, tokens["operator"], f"drain {old.name} --wait --timeout 30s")
    check({proxy.client.who(APP) for _ in range(6)} == {name}, "the drained task gets requests")
    stop_promptly(old)


@offer.for_each_release
@test(seconds=150, needs_released=True)
def test_tokens_work_in_both_programs_before_and_after_a_running_proxy_is_upgraded(scene, commit):
    own_run_directory()
    cluster = TokenCluster(scene, program_of(commit))
    proxy = cluster.proxy
    check_obeys_tokens(cluster, SHOAL)
    with upgraded_under_load(proxy, proxy.client, {APP: "web", SHOP: "404"}):
        wait_until(lambda: proxy.tokens().get(cluster.tokens["task"].id, {}).get("tasks"), 30, "the task's return", 0.1)
        check_obeys_tokens(cluster, program_of(commit))
