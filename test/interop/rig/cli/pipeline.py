"""Runs shoal commands with `--join` from a host that is not a cluster member, as a deployment pipeline does."""
import json
import os
import subprocess

from rig import KEY_TEXT, SHOAL, check
from rig.hosts import run

SEED = "10.77.0.1"


class Pipeline:
    """Runs commands on the simulated host number 2 of `hosts`, or in the test's own network if `hosts` is None."""

    def __init__(self, hosts=None):
        self.hosts, self.key = hosts, KEY_TEXT

    def env(self, more=None):
        kept = {k: v for k, v in os.environ.items() if k in ("PATH", "ASAN_OPTIONS", "UBSAN_OPTIONS")}
        return {**kept, **({"SHOAL_GOSSIP_KEY": self.key} if self.key else {}), **(more or {})}

    def run(self, *words, code=0, join=SEED, env=None):
        """Runs a shoal command, checks its exit code, and returns the combined stdout and stderr."""
        argv = [*(self.hosts.on(2) if self.hosts else []), SHOAL, *words, *(["--join", join] if join else [])]
        done = subprocess.run(argv, capture_output=True, text=True, timeout=40, check=False, env=self.env(env))
        check(done.returncode == code, f"{words} ended with {done.returncode}, not {code}: {done.stderr}{done.stdout}")
        return done.stdout + done.stderr

    def members(self, **options):
        return {m["name"]: m["status"] for m in json.loads(self.run("members", "-o", "json", **options))["members"]}

    def behind_nat(self):
        """Puts the host behind a NAT that rewrites its source address and ports, and drops incoming connections."""
        run(*self.hosts.on(2, "ip", "addr", "add", "192.168.5.2/32", "dev", "eth0"))
        run(*self.hosts.on(2, "ip", "route", "replace", "10.77.0.0/24", "dev", "eth0", "src", "192.168.5.2"))
        self.only_answers_come_in()
        run(*self.hosts.on(2, "nft", "add table ip nat; "
                                     "add chain ip nat out { type nat hook postrouting priority 100; }; "
                                     "add rule ip nat out meta l4proto { tcp, udp } snat to 10.77.0.2:20000-29999"))

    def only_answers_come_in(self):
        run(*self.hosts.on(2, "nft", "add table inet wall; "
                                     "add chain inet wall in { type filter hook input priority 0; }; "
                                     "add rule inet wall in iifname eth0 ct state new drop"))
