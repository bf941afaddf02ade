"""Tests that the proxy judges its certificates by real handshakes, and that curl agrees with its verdicts."""
import json
import os
import pathlib
import re
import subprocess

from rig import check, test, wait_until
from rig.certificates import AUTHORITY, ED25519, FOR_CLIENTS, P384, RSA, Certificate, openssl
from rig.cli import doctor
from rig.cli.commands import said
from rig.cli.http_port import sample
from rig.proxy.authorities import Authority
from rig.proxy.proxy import Proxy, serving_task

EXPIRED = ["-days", "-1"]
SEVERITIES = {"untrusted": "warning", "refused": "error"}


def leaf(issuer, host, extensions="", name=None, **options):
    return issuer.issue(name or host.replace("*", "_"), f"subjectAltName=DNS:{host}\n{extensions}", **options)


class Site:
    def __init__(self, scene, **settings):
        self.scene, self.ca_file = scene, Authority(scene).ca_file
        self.root = Certificate.existing(self.ca_file)
        self.middle = self.root.issue("middle", AUTHORITY, P384)
        self.folder = pathlib.Path(scene.path("certificates"))
        self.folder.mkdir()
        own = {"certificates": str(self.folder), "roots_file": self.ca_file, **settings}
        self.proxy = Proxy(scene, https=True, more={"proxy": own}, start=False)

    def self_signed(self, name, subject, extension=AUTHORITY):
        made = Certificate.existing(self.scene.path(f"{name}.crt"))
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-subj", subject,
                "-addext", extension, "-keyout", made.key, "-out", made.file)
        return made

    def serve(self, own, *above):
        """Stores the certificate `own` with its key, followed by the certificates `above`."""
        text = pathlib.Path(own.key).read_text(encoding="ascii") + "".join(one.text() for one in (own, *above))
        draft = pathlib.Path(self.scene.path("draft"))
        draft.write_text(text, encoding="ascii")
        os.replace(draft, self.folder / f"{pathlib.Path(own.file).stem}.pem")

    def start(self, *hosts):
        serving_task(self.scene, self.proxy.start(), "web", *hosts)

    def rows(self):
        listed = json.loads(self.proxy.command("certificates", "-o", "json"))["certificates"]
        return {row["host"]: row for row in listed}

    def wait_states(self, wanted):
        def states():
            return {host: row["state"] for host, row in self.rows().items() if host in wanted}
        wait_until(lambda: states().keys() == wanted.keys() and not {"unchecked", "missing"} & {*states().values()}, 40,
                   f"a verdict for each of {list(wanted)}", every=0.2)
        wrong = [row for host, row in self.rows().items() if row["state"] != wanted.get(host, row["state"])]
        check(not wrong, f"wrong verdicts: {wrong}")

    def curl_accepts(self, host, *more):
        place = f"{host.replace('*', 'any')}:{self.proxy.https_port}"
        return subprocess.run(["curl", "-sf", "--noproxy", "*", "--max-time", "20", "--cacert", self.ca_file, *more,
                               "--resolve", f"{place}:127.0.0.1", f"https://{place}/"], capture_output=True,
                              check=False).returncode == 0

    def haproxy_complaints(self):
        """Returns the lines that HAProxy logs for connections without a valid request."""
        return re.findall(r"(?m)^.*(?:shoal_www/\d+: |<BADREQ>).*$", self.proxy.log.text())


def serve_good_chains(site):
    root, middle = site.root, site.middle
    site.serve(leaf(middle, "plain.test"), middle)
    site.serve(leaf(middle, "*.wild.test"), middle)
    lower = middle.issue("lower", AUTHORITY, RSA)
    site.serve(leaf(lower, "shuffled.test", more=["-sigopt", "rsa_padding_mode:pss"]), root, middle, lower, middle)
    # A former root has signed the present one, and that signature has expired.
    former, crossed = site.self_signed("former", "/CN=former"), Certificate.existing(site.scene.path("crossed.crt"))
    openssl("x509", "-in", root.file, "-CA", former.file, "-CAkey", former.key, *EXPIRED, "-out", crossed.file)
    site.serve(leaf(middle, "crossed.test"), middle, crossed)
    site.serve(leaf(middle, "both.test"), middle)
    site.serve(leaf(middle, "both.test", name="both-rsa", kind=RSA), middle)
    site.serve(leaf(middle, "edwards.test", kind=ED25519), middle)
    site.serve(leaf(middle, "large.test", "1.2.3.4=DER:" + "00" * 17000), middle)
    limited = root.issue("limited", f"{AUTHORITY}\nnameConstraints=critical,permitted;DNS:inside.test")
    site.serve(leaf(limited, "inside.test"), limited)
    return limited, ["plain.test", "*.wild.test", "shuffled.test", "crossed.test", "both.test", "edwards.test",
                     "large.test", "inside.test"]


def serve_bad_chains(site, limited):
    """Returns a dictionary that maps each host to its state, and to a part of its fault."""
    root, middle = site.root, site.middle
    site.serve(site.self_signed("self", "/CN=self.test", "subjectAltName=DNS:self.test"))
    site.serve(leaf(root.issue("lost", AUTHORITY), "alone.test", "authorityInfoAccess=caIssuers;URI:http://ca.test/"))
    private = site.self_signed("private", "/O=Acme/CN=Private Root").issue("private-middle", AUTHORITY)
    site.serve(leaf(private, "private.test"), private)
    staging = site.self_signed("staging", "/O=(STAGING) Let's Encrypt/CN=(STAGING) Pseudo Plum E5")
    site.serve(leaf(staging, "staging.test"), staging)
    site.serve(leaf(middle, "expired.test", more=EXPIRED), middle)
    old = root.issue("old", AUTHORITY, more=EXPIRED)
    site.serve(leaf(old, "old.test"), old)
    site.serve(leaf(middle, "client.test", FOR_CLIENTS), middle)
    site.serve(leaf(middle, "critical.test", "1.2.3.4=critical,DER:0500"), middle)
    site.serve(leaf(limited, "outside.test"), limited)
    no_authority = root.issue("no-authority", "basicConstraints=CA:FALSE")
    site.serve(leaf(no_authority, "forged.test"), no_authority)
    site.serve(leaf(middle, "*.short"), middle)
    return {"self.test": ("untrusted", "self-signed"),
            "alone.test": ("untrusted", "without its intermediate certificate lost"),
            "private.test": ("untrusted", "Acme Private Root"),
            "staging.test": ("untrusted", "staging"),
            "expired.test": ("refused", "the certificate expired on"),
            "old.test": ("refused", "the intermediate certificate old expired on"),
            "client.test": ("refused", "not meant for TLS servers"),
            "critical.test": ("refused", "critical extension"),
            "outside.test": ("refused", "name constraints"),
            "forged.test": ("refused", "not allowed to issue"),
            "a.short": ("refused", "but for *.short")}


@test()
def test_the_verdict_of_a_handshake_agrees_with_curl(scene):
    site = Site(scene)
    limited, good = serve_good_chains(site)
    bad = serve_bad_chains(site, limited)
    site.start(*good, *bad)
    site.wait_states({**dict.fromkeys(good, "valid"), **{host: state for host, (state, _) in bad.items()}})
    rows, routes, found = site.rows(), site.proxy.routes(), doctor.of(site.proxy)
    check(not site.haproxy_complaints(), f"the checks show in HAProxy's log: {site.haproxy_complaints()}")
    check(rows["plain.test"]["issuer"] == "middle", f"the issuer: {rows['plain.test']}")
    for host in good:
        check(site.curl_accepts(host), f"curl refuses {host}")
        check(not routes[host].get("certificate_fault"), f"a false alarm: {routes[host]}")
        check(all(f["about"] != host or f["severity"] == "info" for f in found), f"a false alarm for {host}: {found}")
    for host, (state, fault) in bad.items():
        check(not site.curl_accepts(host), f"curl accepts {host}")
        check(fault in rows[host]["fault"], f"the fault: {rows[host]}")
        check(fault in routes[host]["certificate_fault"], f"the route: {routes[host]}")
        check(any(f["about"] == host and fault in f["seen"] and f["severity"] == SEVERITIES[state] for f in found),
              f"no finding for {host}: {found}")
    check(sample(site.proxy.metrics(), "shoal_certificate_hosts_refused") == len(bad), "the number of refused hosts")


@test()
def test_the_verdict_of_a_handshake_follows_a_repair(scene):
    roots = pathlib.Path(scene.path("roots.pem"))
    roots.write_text("no certificate", encoding="ascii")
    site = Site(scene, roots_file=str(roots))
    own = leaf(site.middle, "app.test", FOR_CLIENTS)
    site.serve(own, site.middle)
    site.start("app.test")
    site.proxy.log.wait_for(r"clients refuse a certificate.*app\.test.*not meant for TLS servers", 30)
    doctor.wait_for(site.proxy, "holds no certificate")
    code, out, errors = said("config", "check", "-c", site.proxy.config)
    check(code == 0 and "holds no certificate" in out + errors, f"`config check` ends with {code}: {out}{errors}")
    roots.write_text(site.self_signed("other", "/CN=other").text(), encoding="ascii")
    site.serve(leaf(site.middle, "app.test"), site.middle)
    doctor.wait_for(site.proxy, r"app\.test .*not a trusted root")
    roots.write_text(site.root.text(), encoding="ascii")
    wait_until(lambda: all(f["about"] != "app.test" or f["severity"] == "info" for f in doctor.of(site.proxy)), 30,
               "the end of the finding", every=0.2)
    site.proxy.log.wait_for(r"clients accept a certificate again.*app\.test", 30)
    site.wait_states({"app.test": "valid"})


@test()
def test_a_handshake_that_only_shoal_cannot_make_raises_no_alarm(scene):
    site = Site(scene, lines={"global": "ssl-default-bind-options ssl-min-ver TLSv1.3"})
    site.serve(leaf(site.middle, "good.test"), site.middle)
    site.serve(leaf(site.middle, "client.test", FOR_CLIENTS), site.middle)
    site.start("good.test", "client.test")
    site.wait_states({"good.test": "valid", "client.test": "refused"})
    doctor.of(site.proxy)
    check(len(site.haproxy_complaints()) <= 1, f"failed handshakes are repeated: {site.haproxy_complaints()}")
    check(site.curl_accepts("good.test") and not site.curl_accepts("good.test", "--tls-max", "1.2"), "curl disagrees")
