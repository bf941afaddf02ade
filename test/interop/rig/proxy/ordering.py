"""Runs a proxy that orders certificates from Pebble, for the tests of ACME."""
import json
import os
import pathlib
import subprocess

from rig import Failure, Skip, check
from rig.proxy.client import Client
from rig.proxy.proxy import Proxy

APP = "app.example.com"
# lego 4.35 and later retry for half a minute before they report that the authority is unreachable.
ORDER_SECONDS = 90


def need_recent_programs():
    pebble = subprocess.run(["pebble-challtestsrv", "-h"], capture_output=True, text=True, check=False).stderr
    if "-dnsserver" not in pebble:
        raise Skip("this needs the lego and Pebble of `test/with sid`")


class OrderingProxy(Proxy):
    """The proxy has a fixed route for each of `hosts`. Its machine trusts Pebble's root. Extra keyword arguments become
    settings in its [acme] table."""

    def __init__(self, scene, pebble, hosts=(APP,), env=None, start=True, **acme):
        settings = pebble.settings(**acme)
        settings["proxy"]["routes"] = [f"{host} web" for host in hosts]
        super().__init__(scene, https=True, more=settings, start=False)
        self.pebble, self.acme_dir = pebble, pathlib.Path(self.dir, "acme")
        self._programs = pathlib.Path(scene.path("bin"))
        self._programs.mkdir()
        self.env = {"PATH": f"{self._programs}:/usr/sbin:/usr/bin", "SSL_CERT_FILE": pebble.ca_file, **(env or {})}
        if start:
            self.start()

    def restart(self, **acme):
        self.kill()
        self.change({"acme": acme})
        self.start()

    def move_to(self, pebble):
        self.pebble, self.env["SSL_CERT_FILE"] = pebble, pebble.ca_file
        self.restart(server=pebble.url)

    def install_lego(self, program):
        """Makes the proxy find `program` as lego. None brings back the installed one."""
        (self._programs / "lego").unlink(missing_ok=True)
        if program:
            os.symlink(program, self._programs / "lego")

    def file(self, extension, name=APP):
        return self.acme_dir / "certificates" / (name.replace("*", "_") + extension)

    @property
    def secure(self):
        """Returns a client that trusts the root that Pebble has now."""
        return Client(self.https_port, self.pebble.ca_file)

    def wait_certificate(self, host=APP, other_than=None):
        return self.secure.wait_certificate(host, other_than, ORDER_SECONDS)

    def rows(self):
        """Returns a dictionary that maps each host to its row in `shoal certificates`."""
        return {row["host"]: row for row in json.loads(self.command("certificates", "-o", "json"))["certificates"]}

    def renew(self, host=APP):
        return self.command("certificates", "--renew", host, timeout=ORDER_SECONDS)

    def failed_renewal(self, host):
        """Checks that the renewal exits with 1, and returns what it has printed."""
        try:
            said = self.renew(host)
        except Failure as failure:
            said = str(failure)
        check("ended with 1:" in said, f"the renewal of {host} does not exit with 1: {said}")
        return said

    def curl(self, host):
        """Returns the name of the worker that answers curl, which verifies the certificate."""
        done = subprocess.run(["curl", "-sSf", "--noproxy", "*", "--cacert", self.pebble.ca_file, "--connect-to",
                               f"::127.0.0.1:{self.https_port}", f"https://{host}/"],
                              capture_output=True, text=True, timeout=30, check=False)
        check(done.returncode == 0, f"curl for {host}: {done.stderr}")
        return done.stdout.split()[0]
