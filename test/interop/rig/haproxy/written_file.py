"""Sets up a HAProxy whose configuration file a sidecar generates from a template."""
import os
import re
import subprocess

from rig import POOL, HAProxy, check, merged, wait_until

MARKER = "    # shoal: servers\n"
REFUSED = '"event":"HAProxy refuses the configuration file'


class Written:
    """A HAProxy whose configuration a sidecar generates. The template is the tests' usual haproxy.cfg, with MARKER in
    each backend where the servers belong."""

    def __init__(self, scene, kind=HAProxy, **options):
        self.scene, self.haproxy = scene, kind(scene, **options)
        self.file, self.template = self.haproxy.config, scene.path("haproxy.template")
        with open(self.file, encoding="utf-8") as f:
            self.original = re.sub(r"(?m)^(backend .+\n)", rf"\1{MARKER}", f.read())
        self.write_template(self.original)

    def write_template(self, text):
        """Replaces the template by renaming a new file over it, as editors do."""
        with open(self.template + "~", "w", encoding="utf-8") as f:
            f.write(text)
        os.rename(self.template + "~", self.template)

    def settings(self, mode="runtime", **more):
        return {"haproxy": {"mode": mode, "template": self.template, "config_file": self.file, **more}}

    def text(self):
        try:
            with open(self.file, encoding="utf-8") as f:
                return f.read()
        except FileNotFoundError:
            return ""

    def nodes(self, pool=POOL):
        """Returns the node names of the servers that the generated file lists in the backend `pool`."""
        below = self.text().partition(f"\nbackend {pool} ")[2].partition("\nbackend ")[0]
        return set(re.findall(r"(?m)^ *server shoal-(\S+)-\w+ \S+ id \d+ weight \d+ ", below))

    def wait_nodes(self, *nodes, timeout=20):
        wait_until(lambda: self.nodes() == set(nodes), timeout, f"{nodes} in the file, which has {self.nodes()}")

    def check_valid(self):
        done = subprocess.run(["haproxy", "-c", "-f", self.file], capture_output=True, text=True, check=False)
        check(done.returncode == 0, f"HAProxy refuses the file: {done.stdout}{done.stderr}")


class Reloading(Written):
    """A HAProxy in master-worker mode, which the sidecar reloads through the master socket."""

    def __init__(self, scene, program="haproxy", **options):
        super().__init__(scene, **options)
        self.master, self.program = scene.path("master.sock"), program

    def start(self):
        self.haproxy.program = self.scene.run("haproxy", [self.program, "-W", "-db", "-f", self.file, "-S",
                                                          self.master])
        wait_until(lambda: self.haproxy.servers() is not None, 15, "HAProxy's runtime socket")
        return self.haproxy

    def sidecar(self, **more):
        return self.scene.sidecar(self.haproxy, socket_path=f"master@{self.master}", more=merged(
            self.settings("reload"), more))
