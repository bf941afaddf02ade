"""Tests how certificates reach HAProxy: large ones, and the default certificate for clients that send no SNI."""
import pathlib
import signal
import socket
import ssl
import subprocess

from rig import check, hold_true, test, wait_until
from rig.certificates import Certificate
from rig.etcd import Certificates
from rig.proxy.client import Client, RoutedLoad
from rig.proxy.proxy import Proxy, serving_task

APP, HERE = "app.example.com", "127.0.0.1"


class Site:
    def __init__(self, scene, **settings):
        self.ca_file = Certificates(scene, "authority").ca_file
        self.root, self.folder = Certificate.existing(self.ca_file), pathlib.Path(scene.path("certificates"))
        self.folder.mkdir()
        self.proxy = Proxy(scene, https=True, more={"proxy": {"certificates": str(self.folder), **settings}},
                           start=False)
        self.secure = Client(self.proxy.https_port, self.ca_file)

    def put(self, name, *names, chain_bytes=0):
        """Stores a new certificate for `names` as NAME.pem, and returns it in DER."""
        listed = ",".join(f"IP:{one}" if one[0].isdigit() else f"DNS:{one}" for one in names)
        made = self.root.issue(name, f"subjectAltName={listed}")
        chain = self.root.text() * (chain_bytes // len(self.root.text()))
        (self.folder / ".new").write_text(made.text() + chain + pathlib.Path(made.key).read_text("ascii"), "ascii")
        (self.folder / ".new").rename(self.folder / f"{name}.pem")
        return ssl.PEM_cert_to_DER_cert(made.text())

    def served(self, host=None):
        """Returns the certificate that a client gets if it sends `host` as SNI, or None if the handshake fails."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        try:
            with socket.create_connection((HERE, self.proxy.https_port), 30) as plain:
                with context.wrap_socket(plain, server_hostname=host) as secure:
                    return secure.getpeercert(True)
        except OSError:
            return None

    def wait_served(self, certificate, host=None):
        wait_until(lambda: self.served(host) == certificate, 30, f"the right certificate for {host}", every=0.05)


def many(count, domain):
    return [f"h{number}.{domain}" for number in range(count)]


@test(seconds=120)
def test_large_certificates_are_served_and_hold_up_no_other(scene):
    site = Site(scene)
    site.put("app", APP)
    site.proxy.start()
    serving_task(scene, site.proxy, "web", APP)
    load, pid = RoutedLoad([site.secure], {APP: "web"}, threads=2), site.proxy.haproxy_pid()
    wanted = {"chain.test": site.put("chain", "chain.test", chain_bytes=22_000),
              "h699.names.example.com": site.put("names", *many(700, "names.example.com")),
              "h2499.t": site.put("short", *many(2500, "t")),
              "small.test": site.put("small", "small.test")}
    for host, certificate in wanted.items():
        site.wait_served(certificate, host)
    check(site.proxy.haproxy_pid() == pid, "a certificate that fits the socket has reloaded HAProxy")
    wanted |= {"chain.test": site.put("chain", "chain.test", chain_bytes=100_000),
               "h3499.huge.example.com": site.put("huge", *many(3500, "huge.example.com")),
               "small.test": site.put("small", "small.test")}
    for host, certificate in wanted.items():
        site.wait_served(certificate, host)
    wait_until(lambda: site.proxy.client.who("h3499.huge.example.com") == 308, 30, "the redirect")
    pid = site.proxy.haproxy_pid()
    site.wait_served(site.put("later", "later.test"), "later.test")
    check(site.proxy.haproxy_pid() == pid, "HAProxy is reloaded again")
    load.finish()
    site.proxy.kill()
    site.proxy.start()
    check(all(site.served(host) == certificate for host, certificate in wanted.items()), "a restart has lost one")


@test()
def test_a_certificate_that_the_socket_refuses_costs_one_reload(scene):
    site = Site(scene, lines={"global": "tune.bufsize 16384"})
    site.proxy.start()
    pids = {site.proxy.haproxy_pid()}
    wanted = {"chain.test": site.put("chain", "chain.test", chain_bytes=22_000), APP: site.put("app", APP)}
    for host, certificate in wanted.items():
        site.wait_served(certificate, host)
    hold_true(lambda: pids.add(site.proxy.haproxy_pid()) or len(pids) <= 2, 2, "at most one reload", every=0.1)


@test(seconds=120)
def test_a_certificate_for_an_address_serves_clients_without_sni(scene):
    site = Site(scene)
    app = site.put("app", APP)
    site.proxy.start()
    serving_task(scene, site.proxy, "web", APP, HERE, backend="web")
    check(site.served() is None and site.served("other.test") is None, "there is a default certificate")
    site.proxy.client.expect({HERE: "web"})
    named = RoutedLoad([site.secure], {APP: "web"}, threads=2)
    site.wait_served(site.put("here", HERE, "127.0.0.2"))
    curl = subprocess.run(["curl", "-sSi", "--noproxy", "*", "--cacert", site.ca_file,
                           f"https://{HERE}:{site.proxy.https_port}"], capture_output=True, text=True, check=False)
    check("x-worker: web" in curl.stdout.lower(), f"{curl}")
    nameless = RoutedLoad([site.secure], {HERE: "web"}, threads=2)
    site.put("other", "127.0.0.3")
    site.wait_served(site.put("here", HERE, "127.0.0.2"))
    nameless.finish()
    site.proxy.client.expect({HERE: 308, "127.0.0.3": 404})
    check(site.served(APP) == app, "a host has lost its own certificate")
    for name in ("here", "other"):
        (site.folder / f"{name}.pem").unlink()
    site.wait_served(None)
    check(site.served("other.test") is None, "an unknown name gets a certificate")
    wait_until(lambda: site.proxy.client.who(HERE) == "web", 30, "the end of the redirect")
    named.finish()


@test(seconds=120)
def test_the_default_certificate_follows_its_setting_and_survives_lost_files(scene):
    site = Site(scene, default_certificate=APP)
    state = pathlib.Path(site.proxy.dir)
    site.put("address", HERE)
    wild = site.put("wild", "*.example.com")
    site.proxy.start()
    check(site.served() == wild, "the wildcard is not the default from the start")
    site.wait_served(site.put("own", APP))
    own = site.put("own", APP)
    site.wait_served(own)
    site.wait_served(own, APP)
    check(site.served("b.example.com") == wild, "the wildcard is no longer served")

    def damage():
        for path in [*state.glob("loaded/*.pem"), state / "default.list"]:
            path.write_bytes(bytes(path.stat().st_size))
    pid = site.proxy.haproxy_pid()
    damage()
    site.proxy.signal(signal.SIGHUP)
    wait_until(lambda: site.proxy.haproxy_pid() != pid, 30, "the reload")
    check(site.served() == own, "the reload has lost the default")
    site.proxy.kill()
    damage()
    site.proxy.start()
    pid = site.proxy.haproxy_pid()
    hold_true(lambda: site.served() == own and site.proxy.haproxy_pid() == pid, 1.5, "the default, without a reload")
    site.proxy.kill()
    damage()
    for path in site.folder.iterdir():
        path.unlink()
    site.proxy.start()
    check(site.served() is None, "a default certificate is left")
    site.proxy.kill()
    site.proxy.change({"proxy": {"default_certificate": HERE}})
    address = site.put("address", HERE)
    site.proxy.start()
    check(site.served() == address, "the default is not served as the only certificate")
    site.wait_served(site.put("own", APP), APP)
    site.wait_served(site.put("own", APP), APP)
