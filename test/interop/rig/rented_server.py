"""Turns the test's network namespace into a host with a public address, and runs shoal there with its default ports."""
import json
import subprocess

from rig import SHOAL, Log, own_run_directory, wait_until
from rig.hosts import run
from rig.proxy.client import Client

# This address is reserved for documentation, and exists only in the test's isolated network namespace.
PUBLIC = "203.0.113.1"


class RentedServer:
    def __init__(self, scene):
        own_run_directory()
        for words in ("link add eth0 type veth peer name nowhere", "link set nowhere up", "link set eth0 up",
                      f"address add {PUBLIC}/24 dev eth0", "route add default via 203.0.113.254"):
            run("ip", *words.split())
        self.scene, self.client = scene, Client(8080)
        self.env = {"PATH": "/usr/sbin:/usr/bin", "SHOAL_PROXY_DIR": scene.path("state")}

    def start(self, name, *words, inside=(), **variables):
        """Starts shoal with the arguments `words`, and returns its log."""
        self.scene.run(name, [*inside, SHOAL, *words], env={**self.env, **variables}, folder=self.scene.dir)
        return Log(self.scene.path(f"{name}.log"))

    def ask(self, *words, **variables):
        return subprocess.run([SHOAL, *words], env={**self.env, **variables}, capture_output=True, text=True,
                              timeout=30, check=False)

    def wait_serving(self, count):
        def states():
            done = self.ask("servers", "-o", "json")
            return [] if done.returncode else [row["state"] for row in json.loads(done.stdout)["servers"]]
        wait_until(lambda: states() == ["serving"] * count, 40, f"{count} servers to serve", every=0.2)
