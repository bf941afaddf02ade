"""Runs HAProxy with a directory of configuration files, to test that a sidecar finds and reads them."""
import json
import os
import pathlib
import re
import shutil

from rig import POOL, HAProxy, free_port, wait_until

# shoal should report this line as an error. Servers that are added at runtime ignore `default-server`, so HAProxy would
# send plain text to workers that expect TLS.
FAULT = "default-server ssl verify none"


class Setup(HAProxy):
    """A HAProxy whose configuration is packaging/haproxy.cfg split into two files, with the line `fault` appended."""

    def __init__(self, scene, name="haproxy", fault=FAULT, **options):
        super().__init__(scene, name=name, **options)
        self.folder = pathlib.Path(scene.path(f"{name}.d"))
        self.folder.mkdir()
        head, start, rest = pathlib.Path(self.config).read_text().partition(f"\nbackend {POOL}")
        os.unlink(self.config)
        # HAProxy loads the files in ASCII order, so "B" comes before "a".
        self.first, self.second = self.folder / "B-main.cfg", self.folder / "a-backend.cfg"
        self.first.write_text(head.replace("mode 600 level", "mode 666 level") + "\n")
        self.healthy = start.lstrip() + rest
        self.second.write_text(f"{self.healthy}    {fault}\n")
        self.fault_at = f"a-backend.cfg:{len(self.healthy.splitlines()) + 1}"
        for ignored in (".hidden.cfg", "old.cfg.bak", "two.cfg.cfg", "notes.txt"):
            (self.folder / ignored).write_text("backend ignored\n    nonsense\n")

    def add_global(self, *lines):
        text = self.first.read_text()
        self.first.write_text(text.replace("global\n", "global\n" + "".join(f"    {x}\n" for x in lines), 1))

    def jail(self):
        self.as_root()
        os.chmod(self.scene.dir, 0o777)
        os.mkdir(self.scene.path("jail"))
        self.add_global(f"chroot {self.scene.path('jail')}", "user daemon", "group daemon")
        address = f"127.0.0.1:{free_port()}"  # Use TCP, because the UNIX socket is outside HAProxy's chroot.
        self.healthy = re.sub(r"unix@\S+", address, self.healthy)
        for path in (self.first, self.second):
            path.write_text(re.sub(r"unix@\S+( mode 600)?", address, path.read_text()))

    def run(self, *words, inside=(), env=None, folder=None):
        argv = [*inside, *self.inside, shutil.which("haproxy"), *(words or ("-db", "-f", self.folder))]
        self.program = self.scene.run(self.name, argv, env=env, folder=folder)
        wait_until(self.info, 15, "HAProxy's runtime socket")
        return self


def started(sidecar):
    wait_until(lambda: status_of(sidecar)["proxies"][:1] and status_of(sidecar)["proxies"][0]["connected"], 15,
               "the sidecar's connection")
    return sidecar


def status_of(sidecar):
    return json.loads(sidecar.command("status", "-o", "json"))["sidecar"]
