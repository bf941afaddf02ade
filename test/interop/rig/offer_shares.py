"""Captures two formats that compatibility tests compare with the recording of the last release.

One is how `shoal share` rules, which split requests between versions, are stored and reported. The other is lease
flags: etcd leases with agreed IDs, which tasks and sidecars create to signal each other during a drain."""
import json
import re
import signal
import subprocess

from rig import POOL, SHOAL, Log, etcd, merged, wait_until
from rig.haproxy.written_file import Written
from rig.offer_cluster import fields, line_forms
from rig.released import start
from rig.shares.by_etcd import BASE, RULE
from rig.shares.by_gossip import STANDBY, tagged_task, wait_for_only
from rig.workers import write_status

COMMANDS = ("share", "servers --tag version=v2", "wait --serving 2", "weight v1 50", "drain --tag version=v2 --wait",
            "ready --tag version=v2 --wait", f"share {POOL} --clear")


def shares(scene):
    """Sets one of two versions to 0%, and captures the resulting etcd keys, files, API responses and command output.

    Returns a flat dict from "source: field" to the field's type or value."""
    cluster, written = etcd.Cluster(scene, name="shares-etcd"), Written(scene, name="shares-haproxy")
    settings, state_file = cluster.settings(gossip=True), Log(scene.path("shares.json"))
    sidecar = scene.sidecar(written.haproxy.start(), "sharing",
                            more=merged(settings, written.settings(state_file=state_file.path)))
    tasks = [tagged_task(scene, sidecar, name, name, merged(settings, {"etcd": {"value": "json"}}))
             for name in ("v1", "v2")]
    written.haproxy.wait_in_rotation("v1", "v2")
    scene.settle(sidecar, *tasks)
    sidecar.command("share", POOL, *STANDBY.split())
    wait_for_only(written.haproxy, "v1", "v2")

    def keys():
        return line_forms(f"{key} = {value}" for prefix in (etcd.PREFIX, RULE, f"{BASE}sidecar/")
                          for key, value in cluster.get(prefix).items())

    wait_until(lambda: STANDBY in state_file.text() and len(keys()) == 4, 30, "the rule in etcd and the file", 0.1)
    memory = wait_until(lambda: '"memory"' in state_file.text() and cluster.get(f"{BASE}remembered/"), 30,
                        "the rule's record of versions in etcd and the file", 0.1)
    standby = wait_until(lambda: re.findall(r"server shoal-v2-.* weight 0 .*", written.text()), 30, "standby", 0.1)
    parts = {"etcd": keys(), "haproxy.state_file": fields(json.loads(state_file.text())),
             "haproxy.config_file": line_forms(standby), "GET /v1/shares": fields(sidecar.get("/v1/shares")),
             "GET /v1/survey": fields(sidecar.get("/v1/survey")),
             "etcd, record of versions": line_forms(f"{key} = {value}" for key, value in memory.items())}
    for words in COMMANDS:
        done = subprocess.run([SHOAL, *words.split(), "-o", "json", "--control-socket", sidecar.control_socket],
                              capture_output=True, text=True, check=False, timeout=60)
        parts[f"shoal {words}"] = {"exit status": done.returncode, **fields(json.loads(done.stdout or "{}"))}
    wait_until(lambda: STANDBY not in cluster.get(RULE)[RULE], 30, "the cleared rule in etcd", 0.1)
    parts["etcd, cleared"] = line_forms(cluster.get(RULE).values())
    # Leave out traffic statistics and notes, because their presence depends on timing.
    return {f"{where}: {name}": value for where, part in parts.items() for name, value in part.items()
            if not re.search(r"traffic|notes\[", name)}


def lease_flags(scene, sidecar_program=SHOAL, task_program=SHOAL):
    """Returns the lease flags that appear when a task becomes unready, and those that appear when it stops.

    Each flag is given as its lease ID XOR the lease ID of the task's key, a value that is the same in every run."""
    cluster, written = etcd.Cluster(scene, name="flags-etcd"), Written(scene, name="flags-haproxy")
    # The sidecar's flag exists only from when it decides to take a server out of rotation until HAProxy has done so.
    # Mode `render` prolongs that period, because the sidecar writes haproxy.cfg but never reloads HAProxy.
    sidecar = start(scene.sidecar(written.haproxy, "flags-sidecar", start=False, more=merged(
        cluster.settings(), written.settings("render"))), sidecar_program)
    task = start(scene.task([], "flags-task", ["--status-file", write_status(scene, 200)], start=False, more={
        **cluster.settings(), "worker": {"health": "http:/status", "health_interval": "200ms"}}), task_program)
    wait_until(lambda: re.search(r"(?m)^ *server shoal-", written.text()), 30, "the task in the file", 0.1)
    written.haproxy.start()

    def raised(lease):
        flags = (int(other, 16) ^ lease for other in cluster.leases())
        # Drain flags have these high bits after the XOR. Unrelated leases have random IDs.
        return sorted(f"{flag:#x}" for flag in flags if flag >> 16 == 0x5348_0000_0000)

    def flags_after(action, count):
        wait_until(cluster.get, 30, "the task's key", 0.1)
        sidecar.command("wait", "--serving", "1")
        lease = json.loads(cluster.ctl("get", "--prefix", etcd.PREFIX, "-w", "json"))["kvs"][0]["lease"]
        wait_until(lambda: not raised(lease), 30, "no flag", 0.1)
        action()
        return wait_until(lambda: len(flags := raised(lease)) >= count and flags[:count], 30, "the flags", 0.1)

    # Expect only the task's flag. The sidecar's flag would mean "I am about to take this server out", but the sidecar
    # keeps a backend's last server in rotation even if it is unhealthy.
    unready = flags_after(lambda: write_status(scene, 500), 1)
    write_status(scene, 200)
    return {"unready": unready, "leaving": flags_after(lambda: task.signal(signal.SIGTERM), 2)}
