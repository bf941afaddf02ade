"""Runs a private Nomad agent for one test. The agent is both server and client, and uses the raw_exec driver."""
import json
import pathlib
import shutil
import subprocess

from rig import AS_ROOT, PROGRAMS, ROOT, SHOAL, accepts_tcp, check, own_tmpfs, wait_until
from rig.platforms import tools

JOBS = pathlib.Path(ROOT, "packaging", "nomad")
ADDRESS = "10.99.0.2"  # own_host() in rig/core/namespaces.py gives the test this address.
INSTALLED = "/run/programs"
# These settings keep Nomad from contacting cloud metadata services, Consul or Vault.
SETTINGS = """disable_update_check = true
consul {
  auto_advertise = false
  server_auto_join = false
  client_auto_join = false
}
client {
  cpu_total_compute = 4000
  network_interface = "eth0"
  options = {
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
    "driver.allowlist" = "raw_exec"
  }
}
"""


def command(*words):
    """Runs the `nomad` command. `job validate` and `fmt` work without an agent."""
    return subprocess.run([f"{tools.folder_of('nomad')}/bin/nomad", *map(str, words)], env={}, capture_output=True,
                          text=True, timeout=240, check=False)


class Nomad:
    """A context manager that runs the agent. shoal and the test servers are copied to INSTALLED, which is on the jobs'
    PATH."""

    def __init__(self, scene):
        own_tmpfs("/run")
        pathlib.Path(INSTALLED).mkdir()
        shutil.copy(SHOAL, f"{INSTALLED}/shoal")
        for server in ("slow_server.py", "limited_server.py"):
            shutil.copy(f"{PROGRAMS}/{server}", INSTALLED)
        pathlib.Path(scene.path("agent.hcl")).write_text(SETTINGS, encoding="utf-8")
        self.agent = scene.run("nomad",
                               [*AS_ROOT, f"{tools.folder_of('nomad')}/bin/nomad", "agent", "-dev", "-log-level=info",
                                "-config", scene.path("agent.hcl")],
                               env={"PATH": f"{INSTALLED}:/usr/sbin:/usr/bin", "TMPDIR": "/run"})
        wait_until(lambda: accepts_tcp("127.0.0.1:4646") and "ready" in command("node", "status").stdout, 60,
                   "Nomad's node is ready", every=0.5)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.agent.stop(60)  # With -dev, the agent stops its jobs on exit and removes their mounts and cgroups.

    @staticmethod
    def run(*words):
        done = command(*words)
        check(done.returncode == 0, f"nomad {' '.join(map(str, words))}: {(done.stdout + done.stderr)[-3000:]}")
        return done.stdout

    def allocations(self, job):
        return json.loads(self.run("job", "allocs", "-json", job))
