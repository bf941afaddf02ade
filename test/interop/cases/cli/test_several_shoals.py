"""Tests how commands choose among several shoal processes on one host.

A cluster-wide command may use any of them, provided that they all belong to one cluster."""
import json
import re
import signal
import subprocess

from rig import SHOAL, check, hold_true, own_run_directory, test, wait_until
from rig.cli.commands import at_the_default_place, end, said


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
    code, _, why = said("health")
    check(code == 1 and "several shoals run here" in why, f"health is each one's own: {code} {why}")

    at_the_default_place(scene.member("elsewhere", start=False))
    wait_until(lambda: "not all in one cluster" in said("members")[2], 10, "another cluster's shoal is noticed")
    code, _, why = said("maint", "a")
    check(code == 64 and "/run/shoal/" in why and haproxy.in_rotation("a"), f"nobody is meant: {code} {why}")


@test(seconds=60)
def test_status_shows_every_shoal_of_the_host_although_one_hangs(scene):
    own_run_directory()
    haproxy = scene.haproxy()
    sidecar = at_the_default_place(scene.sidecar(haproxy, start=False))
    hung, _ = (at_the_default_place(scene.task(sidecar, name, start=False)) for name in ("a", "b"))
    haproxy.wait_in_rotation("a", "b")

    def sockets_in(text):
        """Maps each node name in the output of `shoal status` to the socket in its heading, in order of appearance."""
        return {name: socket for socket, name in re.findall(r"(?m)^==> (\S+) <==\nnode +(\w+),", text)}
    code, out, why = said("status")
    shown = sockets_in(out)
    check(code == 0 and not why and list(shown) in (["proxy", "a", "b"], ["proxy", "b", "a"]), f"{code} {out} {why}")
    code, out, why = said("status", "-o", "json")
    check(code == 0 and [json.loads(line)["name"] for line in out.splitlines()] == list(shown), f"{code} {out} {why}")
    code, out, why = said("status", "--control-socket", shown["b"])
    check(code == 0 and re.match("node +b,", out) and "==>" not in out, f"one that is named: {code} {out} {why}")

    hung.signal(signal.SIGSTOP)
    watch = scene.run("watch", [SHOAL, "status", "--watch", "--timeout", "3s"])
    code, out, why = said("status")
    check(code == 75 and list(sockets_in(out)) == ["proxy", "b"] and shown["a"] in why, f"{code} {out} {why}")
    watch.log.wait_for(re.escape(shown["a"]) + ": no answer", 20)
    hung.signal(signal.SIGCONT)
    watch.log.wait_for("node +a,", 20)


@test(seconds=60)
def test_wait_gives_the_shoals_of_a_host_time_to_form_one_cluster(scene):
    own_run_directory()
    haproxy = scene.haproxy()
    sidecar = at_the_default_place(scene.sidecar(haproxy, start=False))
    at_the_default_place(scene.task(sidecar, "a", start=False))
    late = at_the_default_place(scene.member("late", start=False))
    wait_until(lambda: "not all in one cluster" in said("members")[2], 20, "two clusters")
    command = subprocess.Popen([SHOAL, "wait", "--serving", "1"], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                               text=True)
    hold_true(lambda: command.poll() is None, 4, "the command waits")
    late.signal(signal.SIGTERM)
    end(command)
