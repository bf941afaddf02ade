"""What any member can answer is asked of any, where several shoals run on one host."""
import os
import subprocess

from harness import SHOAL, check, test, toml_text, wait_until
from test_health import own_run_directory


def at_the_default_place(shoal):
    del shoal.settings["control"]
    with open(shoal.config, "w", encoding="utf-8") as f:
        f.write(toml_text(shoal.settings))
    return shoal.start()


def said(*words):
    """(exit code, stdout, stderr) of a command that is told no socket."""
    env = {"PATH": os.environ["PATH"]}
    done = subprocess.run([SHOAL, *words], capture_output=True, text=True, timeout=20, check=False, env=env)
    return done.returncode, done.stdout, done.stderr


@test(seconds=60)
def test_drain_members_and_keys_need_not_be_told_which_of_a_hosts_shoals_is_meant(scene):
    own_run_directory()
    haproxy = scene.haproxy()
    sidecar = at_the_default_place(scene.sidecar(haproxy, start=False))
    for name in ("a", "b"):
        at_the_default_place(scene.task(sidecar, name, start=False))
    haproxy.wait_in_rotation("a", "b")

    def members():
        code, out, why = said("members")
        check(code == 0, f"shoal members: {why}")
        return all(name in out for name in ("proxy", "a", "b"))
    wait_until(members, 10, "all members")
    code, _, why = said("maint", "a")
    check(code == 0, f"shoal maint: {why}")
    haproxy.wait_out_of_rotation("a")
    check(said("ready", "a")[0] == 0, "shoal ready")
    haproxy.wait_in_rotation("a")
    code, _, why = said("status")
    check(code == 64 and "several shoals run here" in why, f"the status is each one's own: {code} {why}")

    at_the_default_place(scene.member("elsewhere", start=False))
    wait_until(lambda: "not all in one cluster" in said("members")[2], 10, "another cluster's shoal is noticed")
    code, _, why = said("maint", "a")
    check(code == 64 and "/run/shoal/" in why and haproxy.in_rotation("a"), f"nobody is meant: {code} {why}")
