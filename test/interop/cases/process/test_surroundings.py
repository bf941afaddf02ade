"""Tests shoal's diagnostics about its environment. shoal must report a socket directory that it may not enter, and must
not warn about the environment variables that it sets for its own children."""
import os
import re
import subprocess

from rig import POOL, SHOAL, HAProxy, Shoal, check, free_port, test, wait_until
from rig.cli.blockers import ask
from rig.haproxy.supervised import Supervised


@test(seconds=60)
def test_a_folder_of_haproxy_that_the_user_may_not_enter_is_named_and_can_be_mended(scene):
    folder = scene.path("run")
    os.mkdir(folder, 0o700)
    haproxy = HAProxy(scene, name="run/haproxy", hold=False)
    config = scene.path("haproxy.cfg")
    os.rename(haproxy.config, config)
    proxy = Shoal(scene, "proxy", {
        "role": "sidecar", "gossip": {"bind": f"127.0.0.1:{free_port()}"}, "log": {"format": "json"},
        "haproxy": {"socket": [haproxy.socket], "backend": POOL, "command": ["haproxy", "-W", "-db", "-f", config]},
    }).run_as()
    says = rf"{haproxy.socket}: Permission denied.*user 65534 may not enter {folder} \(owner 0:0, mode 700\): change"
    check(re.search(says, ask(proxy, "doctor")[1]), f"where no shoal runs: {ask(proxy, 'doctor')}")
    proxy.start().log.wait_for(f"HAProxy's socket cannot be opened.*{says}", 10)
    for command in ("status", "doctor", "health"):
        wait_until(lambda words=command: re.search(says, ask(proxy, words)[1]), 10, f"the reason in `{command}`", 0.1)
    check(not proxy.log.find("the socket is held|HAProxy started"), "it is taken for held, or for free")
    os.chown(folder, 65534, 65534)
    wait_until(lambda: ask(proxy, "health", "--ready")[0] == 0, 15, "ready", every=0.1)
    check(proxy.stop() == 0, "its stop has failed")


def environment_of(pid):
    with open(f"/proc/{pid}/environ", encoding="utf-8") as f:
        return dict(entry.split("=", 1) for entry in f.read().split("\0") if "=" in entry)


@test(seconds=60)
def test_the_variables_that_shoal_gives_its_children_are_no_finding(scene):
    proxy = Supervised(scene)
    task = scene.task(proxy.shoal, "task")
    children = ((task, task.worker.pid, "SHOAL_LISTENER_FD"), (proxy.shoal, proxy.leader, "SHOAL_SUPERVISED"))
    for shoal, pid, name in children:
        wait_until(lambda process=pid, variable=name: variable in environment_of(process), 10, name)
        for words in (["doctor"], ["config", "check"]):
            done = subprocess.run([SHOAL, *words, "-c", shoal.config], capture_output=True, text=True, timeout=30,
                                  env={**environment_of(pid), "SHOAL_WIEGHT": "1"}, check=False)
            named = set(re.findall(r"env (SHOAL_\w+)", done.stdout + done.stderr))
            check(named == {"SHOAL_WIEGHT"}, f"`shoal {' '.join(words)}` with the variables of {name}: {named}")
