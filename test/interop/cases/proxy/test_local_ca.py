"""Tests the local certificate authority of `shoal proxy --proxy-ca local` with real clients."""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import threading

from rig import PYTHON, SHOAL, WORKER, Log, check, hold_true, keeping, own_run_directory, test, wait_until
from rig.cli import doctor
from rig.cli.browser import Browser
from rig.proxy.client import Client
from rig.proxy.proxy import Proxy, serving_task

APP = "app.localhost"
NEW_ROOT, NEW_KEY, FAULT = "root is issued again", "local authority has a new key", "local authority cannot issue"


def openssl(*words):
    return subprocess.run(["openssl", *map(str, words)], capture_output=True, text=True, timeout=30, check=False)


def curl(root, host, port):
    """Requests https://HOST/ from a port of 127.0.0.1, trusting only `root`."""
    return subprocess.run(["curl", "-sS", "--noproxy", "*", "--cacert", root, "--connect-to", f"::127.0.0.1:{port}",
                           f"https://{host}/"], capture_output=True, text=True, timeout=30, check=False)


class LocalProxy(Proxy):
    def __init__(self, scene, **settings):
        super().__init__(scene, https=True, more={"proxy": {"ca": "local", **settings}})
        self.ca = pathlib.Path(self.dir, "ca")
        self.root, self.key = self.ca / "root.crt", self.ca / "root.key"
        wait_until(self.root.exists, 20, "the root")

    def leaf(self, host):
        return self.ca / "certificates" / f"{host}.leaf.pem"

    def trusting_client(self):
        """Returns a client that trusts the present root, even after the file has changed."""
        return Client(self.https_port, self.root)


@test()
def test_each_covered_host_gets_a_certificate_that_strict_clients_accept(scene):
    long_name = ".".join(["a" * 60] * 3 + ["b" * 50, "lan.test"])
    addresses = ["127.0.0.1", "127.0.0.2"]
    proxy = LocalProxy(scene, domains=["lan.test", *addresses])
    proxy.log.wait_for("update-ca-certificates.*certutil", 10)
    serving_task(scene, proxy, "web", "lan.test", "*.dev.lan.test", long_name, *addresses, backend="web")
    for host in ("lan.test", "x.dev.lan.test", long_name):
        proxy.trusting_client().wait_certificate(host)
        done = curl(proxy.root, host, proxy.https_port)
        check(done.stdout.startswith("web"), f"{done}")
    for address in addresses:
        wait_until(lambda: not openssl("verify", "-CAfile", proxy.root, "-verify_ip", address,
                                       proxy.leaf("_addresses")).returncode, 20, f"a certificate for {address}")
    leaves = list(proxy.ca.glob("certificates/*"))
    done = openssl("verify", "-x509_strict", "-check_ss_sig", "-purpose", "sslserver", "-CAfile", proxy.root, *leaves)
    check(done.returncode == 0 and len(leaves) == 4, f"{done}")
    modes = [path.stat().st_mode & 0o777 for path in (proxy.root, proxy.key, *leaves)]
    check(modes == [0o644] + [0o600] * 5, f"the files have the modes {modes}")
    check(not proxy.log.find(f"{NEW_ROOT}|{NEW_KEY}|{FAULT}|cannot be read"), "the first start has a false alarm")


@test()
def test_curl_refuses_what_the_roots_key_signs_outside_the_domains(scene):
    proxy = LocalProxy(scene)
    key, request, leaf = scene.path("own.key"), scene.path("own.csr"), scene.path("own.crt")
    openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/O=own", "-keyout", key,
            "-out", request)

    def is_accepted(host):
        name = f"{'DNS' if host[-1].isalpha() else 'IP'}:{host.strip('[]')}"
        pathlib.Path(scene.path("own.ext")).write_text(f"subjectAltName={name}", encoding="ascii")
        openssl("x509", "-req", "-in", request, "-CA", proxy.root, "-CAkey", proxy.key, "-set_serial", 1, "-extfile",
                scene.path("own.ext"), "-out", leaf)
        done = ask_own_server(leaf, key, lambda port: curl(proxy.root, host, port))
        check(done.returncode == 0 or "subtree violation" in done.stderr, f"{done}")
        return done.returncode == 0

    hosts = [APP, "a.lan.test", "wlan.test", "127.0.0.1", "127.0.0.2", "[::1]"]
    for domains, wanted in ((None, [APP]), (["lan.test", "127.0.0.1"], ["a.lan.test", "127.0.0.1"]),
                            (["127.0.0.2"], ["127.0.0.2"])):
        if domains:
            since = proxy.log.mark()
            proxy.change({"proxy": {"domains": domains}})
            proxy.log.wait_for(f"{NEW_ROOT}.*has changed", 20, since)
        accepted = list(filter(is_accepted, hosts))
        check(accepted == wanted, f"with the domains {domains}, curl accepts {accepted}")


def ask_own_server(certificate, key, ask):
    """Serves one HTTPS request with the certificate, and returns the result of `ask(port)`."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)

    def serve():
        with contextlib.suppress(OSError), context.wrap_socket(listener.accept()[0], server_side=True) as client:
            client.recv(4096)
            client.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        return ask(listener.getsockname()[1])


@test(seconds=90)
def test_clients_keep_their_root_whatever_is_lost_or_changed_except_the_key(scene):
    proxy = LocalProxy(scene)
    client, key = proxy.trusting_client(), proxy.key.read_bytes()
    serving_task(scene, proxy, "web", APP, "other.localhost", backend="web")
    serial = client.wait_certificate(APP)
    client.wait_certificate("other.localhost")
    for harm in (pathlib.Path.unlink, lambda path: os.truncate(path, 400),
                 lambda path: shutil.copy(proxy.leaf("other.localhost"), path)):
        harm(proxy.leaf(APP))
        serial = wait_until(lambda: (now := client.serial(APP)) != serial and now, 30, "a new leaf", every=0.05)
    for harm in (pathlib.Path.unlink, lambda path: os.truncate(path, 400)):
        since = proxy.log.mark()
        harm(proxy.root)
        proxy.log.wait_for(NEW_ROOT, 20, since)
    check(proxy.trusting_client().serial(APP) == serial, "the new root does not verify the earlier leaf")

    root = proxy.root.read_bytes()
    proxy.kill()
    since = proxy.log.mark()
    proxy.start()
    proxy.log.wait_for("must trust the local authority", 20, since)
    check(client.wait_certificate(APP) == serial and proxy.root.read_bytes() == root, "a restart has issued something")

    proxy.change({"proxy": {"domains": [APP, "lan.test"]}})
    wait_until(lambda: not proxy.leaf("other.localhost").exists(), 20, "the deletion of a leaf outside the domains")
    serving_task(scene, proxy, "lan", "lan.test")
    proxy.trusting_client().wait_certificate("lan.test")
    check(client.serial(APP) == serial and not client.serial("lan.test"), "the first root must keep its own domains")
    check(proxy.key.read_bytes() == key and not proxy.log.find(NEW_KEY), "the key has changed")


@test(seconds=90)
def test_a_lost_or_damaged_key_is_replaced_but_an_unreadable_one_is_not(scene):
    proxy = LocalProxy(scene)
    serving_task(scene, proxy, "web", APP)
    client, key = proxy.trusting_client(), proxy.key.read_bytes()
    client.wait_certificate(APP)
    proxy.key.chmod(0)
    proxy.log.wait_for(f"{FAULT}.*root.key.*Permission denied", 20)
    hold_true(lambda: client.who(APP) == "web", 1, "HTTPS while the key is unreadable", every=0.2)
    proxy.key.chmod(0o600)
    proxy.log.wait_for("local authority works again", 40)
    check(proxy.key.read_bytes() == key, "an unreadable key was replaced")
    for harm in (lambda: os.truncate(proxy.key, 100), lambda: proxy.ca.rename(scene.path("lost"))):
        since = proxy.log.mark()
        harm()
        proxy.log.wait_for(NEW_KEY, 20, since)
        proxy.trusting_client().wait_certificate(APP)
    check(pathlib.Path(scene.path("lost"), "root.key.damaged").read_bytes() == key[:100], "the damaged key is not kept")


@test(seconds=90)
def test_doctor_reports_a_new_key_of_the_local_authority_until_sighup(scene):
    proxy = LocalProxy(scene)

    def is_reported():
        return any(NEW_KEY in finding["seen"] for finding in doctor.of(proxy))
    check(not is_reported(), "the first key is reported")
    for is_down in (False, True):
        if is_down:
            proxy.kill()
        proxy.key.unlink()
        if is_down:
            proxy.start()
        doctor.wait_for(proxy, NEW_KEY + ".*root.crt")
        proxy.signal(signal.SIGHUP)
        wait_until(lambda: not is_reported(), 20, "the end of the warning", every=0.2)


@test()
def test_a_route_without_tasks_keeps_a_leaf(scene):
    proxy = LocalProxy(scene)
    task = serving_task(scene, proxy, "web", APP)
    proxy.trusting_client().wait_certificate(APP)
    task.stop()
    proxy.wait_state(APP, "empty")
    proxy.kill()
    proxy.leaf(APP).unlink()
    proxy.start()
    wait_until(proxy.leaf(APP).exists, 20, "a new leaf")
    proxy.command("certificates", "--renew", APP, timeout=60)
    check(proxy.trusting_client().who(APP) == 503, "visitors do not get the page for a route without tasks")


@test()
def test_a_leaf_that_cannot_be_written_holds_up_no_other(scene):
    proxy = LocalProxy(scene)
    proxy.leaf(APP).mkdir()
    serving_task(scene, proxy, "web", APP)
    proxy.log.wait_for(f"{FAULT}.*{APP}", 20)
    serving_task(scene, proxy, "other", "other.localhost")
    proxy.trusting_client().wait_certificate("other.localhost")
    proxy.leaf(APP).rmdir()
    proxy.trusting_client().wait_certificate(APP, timeout=40)
    check(proxy.log.count(FAULT) == 1, "the fault is logged at each attempt")


@test(seconds=120, home="extra")
def test_two_commands_lead_to_https_in_curl_and_chromium_without_a_network(scene):
    """The proxy and the task use their default ports and socket paths."""
    own_run_directory()
    env = {"PATH": "/usr/bin:/usr/sbin", "SHOAL_PROXY_DIR": scene.path("state")}
    root = scene.path("state/ca/root.crt")
    scene.run("proxy", [*keeping("net_bind_service"), SHOAL, "proxy", "--local", "--proxy-ca", "local"], env=env)
    scene.run("web", [SHOAL, "task", "--local", "--route", APP, "--", PYTHON, WORKER, "--name", "web"])
    Log(scene.path("proxy.log")).wait_for(f"must trust.*{root}", 30)

    def by_curl():
        words = ["curl", "-sSfL", "--noproxy", "*", "--cacert", root, "-w", "%{url_effective}", f"http://{APP}/"]
        return subprocess.run(words, capture_output=True, text=True, timeout=30, check=False).stdout.split()[::3]
    wait_until(lambda: by_curl() == ["web", f"https://{APP}/"], 40, "a verified answer in curl", every=0.2)
    browser = Browser(scene, "localhost", root)
    browser.open(f"https://{APP}/")
    page = "[location.href, document.body?.innerText.split(' ')[0]]"
    wait_until(lambda: browser.look(page) == [f"https://{APP}/", "web"], 30, "a verified answer in Chromium")
