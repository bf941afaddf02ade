"""Provides two certificate authorities for tests: a local CA based on openssl, and the ACME test server Pebble."""
import json
import pathlib
import re
import ssl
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
    thread, because it moves the test into a new network namespace."""

    def __init__(self, scene, valid_seconds=3600, http_port=None):
        own_network()
        self._scene, self.http_port = scene, http_port or free_port()
        self._own = Certificates(scene, "pebble-tls")
        self._port, self._management, self._dns, self._dns_management = (free_port() for _ in range(4))
        self.url, self.own_ca_file = f"https://127.0.0.1:{self._port}/dir", self._own.ca_file
        self.ca_file = scene.path("pebble-root.crt")
        scene.run("names", ["pebble-challtestsrv", "-dns01", f"127.0.0.1:{self._dns}", "-defaultIPv6", "",
                            "-http01", "", "-https01", "", "-tlsalpn01", "",
                            "-management", f"127.0.0.1:{self._dns_management}"])
        pathlib.Path(scene.path("pebble.json")).write_text(json.dumps({"pebble": {
            "listenAddress": f"127.0.0.1:{self._port}", "managementListenAddress": f"127.0.0.1:{self._management}",
            "certificate": self._own.server[0], "privateKey": self._own.server[1], "httpPort": self.http_port,
            "tlsPort": free_port(), "certificateValidityPeriod": valid_seconds}}), encoding="ascii")
        self.program = scene.run(
            "pebble", ["pebble", "-config", scene.path("pebble.json"), "-dnsserver", f"127.0.0.1:{self._dns}"],
            env={"PATH": "/usr/bin", "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"})
        ports = (self._port, self._management, self._dns_management)
        wait_until(lambda: all(accepts_tcp(f"127.0.0.1:{port}") for port in ports), 60, "Pebble")
        context = ssl.create_default_context(cafile=self.own_ca_file)
        with urllib.request.urlopen(f"https://127.0.0.1:{self._management}/roots/0", timeout=20, context=context) as f:
            pathlib.Path(self.ca_file).write_bytes(f.read())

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

    def issued(self):
        return self.program.log.count(r"Issued certificate")

    def validated_hosts(self):
        return set(re.findall(r"HTTP: http://([^:/]+)", self.program.log.text()))
