"""Tests how the proxy finds, updates and validates the certificates in the directory proxy.certificates."""
import os
import pathlib
import shutil
import stat

from rig import check, hold_true, test, wait_until
from rig.certificates import AUTHORITY, RSA, Certificate, openssl
from rig.cli import doctor
from rig.cli.http_port import sample
from rig.proxy.authorities import Authority
from rig.proxy.client import Client, RoutedLoad
from rig.proxy.proxy import Proxy, serving_task

APP = "app.example.com"


class Site:
    def __init__(self, scene, start=True):
        self.authority, self.folder = Authority(scene), pathlib.Path(scene.path("certificates"))
        self.folder.mkdir()
        self.proxy = Proxy(scene, https=True, more={"proxy": {"certificates": str(self.folder)}}, start=start)
        self.secure = Client(self.proxy.https_port, self.authority.ca_file)

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_bytes(text.encode())

    def as_certbot_does(self, host, number):
        certificate, key = self.authority.issue(host)
        root = pathlib.Path(self.authority.ca_file).read_text(encoding="ascii")
        (self.folder / "live" / host).mkdir(parents=True, exist_ok=True)
        for name, text in (("cert", certificate), ("chain", root), ("fullchain", certificate + root), ("privkey", key)):
            self.write(f"archive/{host}/{name}{number}.pem", text)
            link = self.folder / "live" / host / f"{name}.pem"
            link.unlink(missing_ok=True)
            link.symlink_to(f"../../archive/{host}/{name}{number}.pem")


@test()
def test_a_self_signed_placeholder_gives_way_to_an_issued_certificate(scene):
    site = Site(scene)
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "3650",
            "-subj", f"/CN={APP}", "-addext", f"subjectAltName=DNS:{APP}",
            "-keyout", site.folder / "placeholder.key", "-out", site.folder / "placeholder.crt")
    Client(site.proxy.https_port, site.folder / "placeholder.crt").wait_certificate(APP)
    site.write("issued.pem", "".join(site.authority.issue(APP, kind=RSA)))
    site.secure.wait_certificate(APP, timeout=15)


@test()
def test_certificates_are_found_as_people_store_them(scene):
    site = Site(scene, start=False)
    issue = site.authority.issue
    site.write("one.pem", "".join(issue("one.test", "www.one.test")))
    site.write("key first; with $trange name.pem", "".join(reversed(issue("first.test", kind=RSA))))
    site.write("windows.pem", "\ufeff" + "Bag Attributes\n\n".join(issue("windows.test")).replace("\n", "\r\n"))
    site.write("wild.pem", "".join(issue("*.example.com")))
    for names, host in ((("pair.crt", "pair.key"), "pair.test"), (("secret/tls.crt", "secret/tls.key"), "secret.test")):
        for name, text in zip(names, issue(host)):
            site.write(name, text)
    site.as_certbot_does("certbot.test", 1)
    site.write("README", "no certificate")
    shutil.copy(site.authority.ca_file, site.folder / "ca.crt")
    site.proxy.start()
    hosts = ["one.test", "www.one.test", "first.test", "windows.test", APP, "pair.test", "secret.test", "certbot.test"]
    site.secure.expect(dict.fromkeys(hosts, 404))
    site.proxy.client.expect({**dict.fromkeys(hosts, 308), "none.test": 404, "a.b.example.com": 404})
    check([finding["about"] for finding in doctor.of(site.proxy) if finding["severity"] != "info"] == ["tasks"],
          f"doctor finds {doctor.of(site.proxy)}")
    for path in pathlib.Path(site.proxy.dir).rglob("*"):
        if path.is_file() and b"PRIVATE KEY" in path.read_bytes():
            check(stat.S_IMODE(path.stat().st_mode) == 0o600, f"others can read {path}")


class Intermediate:
    """Issues certificates that a client can verify only if the proxy sends this intermediate too."""

    def __init__(self, site):
        self._own = Certificate.existing(site.authority.ca_file).issue("middle", AUTHORITY)
        self.text = self._own.text()

    def issue(self, host, **options):
        made = self._own.issue(host, f"subjectAltName=DNS:{host}", **options)
        return made.text(), pathlib.Path(made.key).read_text(encoding="ascii")


def faults_of(proxy):
    return [finding for finding in doctor.of(proxy) if finding["severity"] != "info" and finding["about"] != "tasks"]


@test()
def test_chains_are_completed_from_the_files_beside_a_certificate(scene):
    site = Site(scene, start=False)
    middle = Intermediate(site)
    # In each file, L stands for the server's certificate, K for its key, I for the intermediate and R for the root.
    layouts = {
        "acme-sh.test": {"acme-sh.test.cer": "L", "acme-sh.test.key": "K", "ca.cer": "I", "fullchain.cer": "LI",
                         "acme-sh.test.conf": "", "backup/key.bak": "K", "backup/fullchain.bak": "LI"},
        "parts.test": {"cert.pem": "L", "chain.pem": "I", "privkey.pem": "K"},
        "lego.test": {"lego.test.crt": "L", "lego.test.issuer.crt": "I", "lego.test.key": "K"},
        "dehydrated.test": {f"{name}{time}.pem": parts for time in ("", "-1767000000") for name, parts in
                            (("cert", "L"), ("chain", "I"), ("fullchain", "LI"), ("privkey", "K"))},
        "zerossl.test": {"certificate.crt": "L", "ca_bundle.crt": "I", "private.key": "K"},
        "sectigo.test": {"sectigo_test.crt": "L", "sectigo_test.ca-bundle": "RI", "server.key": "K"},
        "kubernetes.test": {"tls.crt": "L", "tls.key": "K", "ca.crt": "IR"},
        "backwards.test": {"all.pem": "RILK"},
    }
    root = Certificate.existing(site.authority.ca_file)
    for host, files in layouts.items():
        leaf, key = middle.issue(host, **({"kind": RSA} if host == "zerossl.test" else {}))
        for name, parts in files.items():
            site.write(f"{host}/{name}", "".join({"L": leaf, "K": key, "I": middle.text, "R": root.text()}[part]
                                                 for part in parts))
    for name, subject, *more in (("rootCA", "mkcert me@laptop", "-nodes"), ("locked", "My CA", "-passout", "pass:1234"),
                                 ("self", "self.test", "-nodes")):
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", f"/CN={subject}",
                *more, "-keyout", f"{site.folder}/{name}-key.pem", "-out", f"{site.folder}/{name}.pem")
    site.proxy.start()
    site.secure.expect(dict.fromkeys(layouts, 404))
    Client(site.proxy.https_port, f"{site.folder}/self.pem").expect({"self.test": 404})
    check(not faults_of(site.proxy), f"doctor finds {faults_of(site.proxy)}")
    check(not site.proxy.log.count("a certificate is refused"), "a file was refused")


@test()
def test_a_change_of_only_the_chain_file_is_picked_up_unless_it_is_damage(scene):
    site = Site(scene, start=False)
    middle = Intermediate(site)
    site.write("app.pem", "".join(middle.issue(APP)))
    site.proxy.start()
    check(not site.secure.serial(APP), "the client needs no intermediate")
    site.write("app.ca-bundle", middle.text)
    serial = site.secure.wait_certificate(APP)
    site.write("app.ca-bundle", middle.text[:200])
    site.write("later.pem", "".join(site.authority.issue("later.test")))
    site.secure.wait_certificate("later.test")
    check(site.secure.serial(APP) == serial, "a damaged chain file has cost the chain")
    os.unlink(site.folder / "app.ca-bundle")
    wait_until(lambda: not site.secure.serial(APP), 20, "the removal of the intermediate", every=0.1)


@test()
def test_certificates_come_are_renewed_and_go_without_a_reload(scene):
    site = Site(scene)
    serving_task(scene, site.proxy, "web", APP, "short.test")
    pid = site.proxy.haproxy_pid()
    site.as_certbot_does(APP, 1)
    site.write("short.pem", "".join(site.authority.issue("short.test")))
    serial = site.secure.wait_certificate(APP)
    site.secure.wait_certificate("short.test")
    load = RoutedLoad([site.secure], {APP: "web"})
    for number in (2, 3):
        site.as_certbot_does(APP, number)
        serial = site.secure.wait_certificate(APP, other_than=serial)
    os.unlink(site.folder / "short.pem")
    wait_until(lambda: site.proxy.client.who("short.test") == "web" and not site.secure.serial("short.test"), 20,
               "the end of the redirect and of the certificate", every=0.1)
    check(site.proxy.haproxy_pid() == pid, "a certificate has reloaded HAProxy")
    serving_task(scene, site.proxy, "new", "new.test")
    check(site.secure.serial(APP) == serial, "a reload has brought back an old certificate")
    load.finish()
    check(site.proxy.routes()[APP]["certificate_expires_ms"] // 1000 ==
          sample(site.proxy.metrics(), "shoal_certificate_expiry_timestamp_seconds", host=APP), "the time of expiry")


@test()
def test_a_broken_certificate_file_changes_nothing_and_is_reported(scene):
    site = Site(scene)
    site.write("app.pem", "".join(site.authority.issue(APP)))
    serving_task(scene, site.proxy, "web", APP)
    serial = site.secure.wait_certificate(APP)
    load = RoutedLoad([site.secure], {APP: "web"})
    (certificate, key), (_, other_key) = site.authority.issue(APP), site.authority.issue(APP)
    for text, why in (((certificate + key)[:-100], "incomplete|cut|end"), (certificate + other_key, "does not belong"),
                      (certificate, "no (private )?key")):
        site.write("app.pem", text)
        doctor.wait_for(site.proxy, f"app.pem.*({why})")
        check(site.secure.serial(APP) == serial, f"the certificate has changed: {why}")
    site.write("new.pem", site.authority.issue("new.test")[0] + other_key)
    doctor.wait_for(site.proxy, "new.pem.*does not belong")
    check(sample(site.proxy.metrics(), "shoal_certificate_files_refused") == 2, "the metric")
    serving_task(scene, site.proxy, "new", "new.test")
    site.proxy.client.expect({"new.test": "new"})
    load.finish()
    site.proxy.kill()
    site.proxy.start()
    hold_true(lambda: site.secure.serial(APP) == serial, 2.5, "the last good certificate after a restart", every=0.1)
    site.write("app.pem", certificate + key)
    site.secure.wait_certificate(APP, other_than=serial)


@test()
def test_an_expired_certificate_is_reported_and_yields_to_a_valid_one(scene):
    site = Site(scene)
    site.write("old.pem", "".join(site.authority.issue(APP, days=0)))
    finding, _ = doctor.wait_for(site.proxy, f"old.pem.*{APP} has expired")
    check(finding["severity"] == "error", f"{finding}")
    site.write("wild.pem", "".join(site.authority.issue("*.example.com")))
    site.secure.wait_certificate(APP)
