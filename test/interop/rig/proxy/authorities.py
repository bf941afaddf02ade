"""Provides two certificate authorities for tests: a local CA based on openssl, and the ACME test server Pebble."""
import json
import pathlib
import re
import ssl
import subprocess
import time
import urllib.request

from rig import accepts_tcp, free_port, own_network, wait_until
from rig.certificates import P256, Certificate
from rig.etcd import Certificates


class Authority:
    def __init__(self, scene):
        self.ca_file = Certificates(scene, "authority").ca_file
        self._root, self._count = Certificate.existing(self.ca_file), 0

    def issue(self, *hosts, kind=P256, days=30):
        """Issues a certificate for `hosts`, and returns (certificate, private key) as PEM text."""
        self._count += 1
        names = ",".join(f"DNS:{host}" for host in hosts)
        made = self._root.issue(f"leaf-{self._count}", f"subjectAltName={names}", kind, ["-days", str(days)])
        return made.text(), pathlib.Path(made.key).read_text(encoding="ascii")


class Pebble:
    """Runs Pebble with a DNS server that resolves every name to 127.0.0.1. Create this object before starting any
    thread, because it moves the test into a new network namespace.

    `beside` is another Pebble, whose network, DNS server and port for challenges this one shares. `config` adds to
    Pebble's configuration."""

    def __init__(self, scene, valid_seconds=3600, http_port=None, beside=None, **config):
        self._scene, self._name = scene, "second-pebble" if beside else "pebble"
        if beside:
            self.http_port, self._own = beside.http_port, beside._own
            self.dns, self._dns_management = beside.dns, beside._dns_management
        else:
            own_network()
            self.http_port, self._own = http_port or free_port(), Certificates(scene, "pebble-tls")
            self._start_dns()
        self._port, self._management = free_port(), free_port()
        self.url, self.own_ca_file = f"https://127.0.0.1:{self._port}/dir", self._own.ca_file
        self.ca_file = scene.path(f"{self._name}-root.crt")
        # Pebble 2.4 takes the lifetime from certificateValidityPeriod, and newer versions from the profile.
        self.config = {
            "listenAddress": f"127.0.0.1:{self._port}", "managementListenAddress": f"127.0.0.1:{self._management}",
            "certificate": self._own.server[0], "privateKey": self._own.server[1], "httpPort": self.http_port,
            "tlsPort": free_port(), "certificateValidityPeriod": valid_seconds, "retryAfter": {"authz": 1, "order": 1},
            "profiles": {"default": {"description": "", "validityPeriod": valid_seconds}}, **config}
        self.start()

    def _start_dns(self):
        self.dns, self._dns_management = f"127.0.0.1:{free_port()}", free_port()
        usage = subprocess.run(["pebble-challtestsrv", "-h"], capture_output=True, text=True, check=False).stderr
        self._scene.run("names", [
            "pebble-challtestsrv", "-dnsserver" if "-dnsserver" in usage else "-dns01", self.dns, "-defaultIPv6", "",
            "-http01", "", "-https01", "", "-tlsalpn01", "", *(["-doh", ""] if "-doh " in usage else []),
            "-management", f"127.0.0.1:{self._dns_management}"])

    def start(self):
        """Starts Pebble. Each start makes a new root, and forgets all accounts."""
        file = pathlib.Path(self._scene.path(f"{self._name}.json"))
        file.write_text(json.dumps({"pebble": self.config}), encoding="ascii")
        self.program = self._scene.run(
            self._name, ["pebble", "-config", str(file), "-dnsserver", self.dns],
            env={"PATH": "/usr/bin", "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"})
        ports = (self._port, self._management, self._dns_management)
        wait_until(lambda: all(accepts_tcp(f"127.0.0.1:{port}") for port in ports), 60, "Pebble")
        pathlib.Path(self.ca_file).write_bytes(self.manage("roots/0"))

    def stop(self):
        self.program.kill()

    def manage(self, path, fields=None):
        context = ssl.create_default_context(cafile=self.own_ca_file)
        body = fields and json.dumps(fields).encode()
        with urllib.request.urlopen(f"https://127.0.0.1:{self._management}/{path}", body, 20, context=context) as f:
            return f.read()

    def advise(self, certificate_file, start, end):
        """Sets the certificate's renewal window (ARI), in Unix seconds. This needs Pebble 2.8."""
        window = {key: time.strftime("%FT%TZ", time.gmtime(at)) for key, at in (("start", start), ("end", end))}
        chain = pathlib.Path(certificate_file).read_text(encoding="ascii")
        leaf = "".join(chain.partition("-----END CERTIFICATE-----\n")[:2])
        self.manage("set-renewal-info/", {"Certificate": leaf, "ARIResponse": json.dumps({"suggestedWindow": window})})

    def issue_unrecorded(self, host):
        """Returns (chain, private key) of a certificate that has Pebble's signature, but is not in its records."""
        issuer = Certificate.existing(self._scene.path(f"{self._name}-intermediate.crt"))
        pathlib.Path(issuer.file).write_bytes(self.manage("intermediates/0"))
        pathlib.Path(issuer.key).write_bytes(self.manage("intermediate-keys/0"))
        made = issuer.issue("unrecorded", f"subjectAltName=DNS:{host}")
        return made.text() + issuer.text(), pathlib.Path(made.key).read_text(encoding="ascii")

    def dns_provider(self, token):
        """Returns the environment for lego's DNS provider "exec", with a script that sets records in Pebble's DNS
        server. The script fails unless its variable DNS_API_TOKEN is `token`."""
        script = pathlib.Path(self._scene.path("dns-provider"))
        script.write_text(f"""#!/bin/sh
[ "$DNS_API_TOKEN" = {token} ] || {{ echo "the token $DNS_API_TOKEN is wrong"; exit 1; }}
[ "$1" = present ] && action=set || action=clear
exec curl -sSf --noproxy '*' -d '{{"host": "'"$2"'", "value": "'"$3"'"}}' 127.0.0.1:{self._dns_management}/$action-txt
""", encoding="ascii")
        script.chmod(0o755)
        return {"EXEC_PATH": str(script), "EXEC_POLLING_INTERVAL": "1", "DNS_API_TOKEN": token}

    def settings(self, domain="example.com", is_asked=True, **acme):
        """Returns the settings for a proxy that orders from Pebble. With `is_asked`, the proxy listens on the port to
        which Pebble sends its HTTP challenges."""
        return {"proxy": {"domains": [domain], **({"http": f"127.0.0.1:{self.http_port}"} if is_asked else {})},
                "acme": {"email": "ops@example.com", "accept_terms": True, "server": self.url,
                         "ca_file": self.own_ca_file, **acme}}

    def point(self, host, address):
        """Makes Pebble's DNS server resolve `host` to `address`."""
        for path, fields in (("clear-a", {}), ("add-a", {"addresses": [address]})):
            body = json.dumps({"host": host, **fields}).encode()
            urllib.request.urlopen(f"http://127.0.0.1:{self._dns_management}/{path}", body, timeout=20).close()

    def orders(self):
        return self.program.log.count(r"Added order")

    def accounts(self):
        return self.program.log.count(r"accounts in memory")

    def issued(self):
        return self.program.log.count(r"Issued certificate")

    def validated_hosts(self):
        return set(re.findall(r"HTTP: http://([^:/]+)", self.program.log.text()))
