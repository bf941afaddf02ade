"""Tests that sidecars and tasks keep working while a file system that they use, or a program that they run, hangs."""
import json
import os
import pathlib
import shutil
import signal
import subprocess

from rig import KEY_TEXT, check, children_of, etcd, hold_true, is_running, merged, test, wait_until
from rig.clients import Load
from rig.core.processes import libc
from rig.gossip.snapshot import alive_in, snapshot_of
from rig.haproxy.written_file import Written
from rig.stalls import RemoteFolder, check_no_pile, wait_recovered, wait_reported

CLONE_NEWNS = 0x20000
SECOND_KEY = "c2Vjb25kIGtleSBvZiAzMiBieXRlcyBpbiBhbGwuLi4="


def replace(scene, haproxy, sidecar, old, name, more=None):
    """Replaces the task `old` under load, checks that no request fails, and returns the new task."""
    load = Load(haproxy.http_port, 60, clients=2)
    new = scene.task(sidecar, name, more=more)
    haproxy.wait_in_rotation(name)
    check(old.stop() == 0, "the old task has not stopped in order")
    result = load.result(more_than=50)
    check(result["failed"] == 0, f"{result}")
    return new


@test(seconds=120)
def test_a_sidecar_whose_files_all_hang_follows_its_tasks_and_catches_up(scene):
    with RemoteFolder(scene) as remote:
        written = Written(scene)
        written.haproxy.config = shutil.copy(written.file, remote.path)
        written.file, written.template = written.haproxy.config, shutil.copy(written.template, remote.path)
        haproxy = written.haproxy.start()
        keyring, state = pathlib.Path(f"{remote.path}/keyring"), pathlib.Path(f"{remote.path}/pool.json")
        keyring.write_text(json.dumps([KEY_TEXT]), "ascii")
        sidecar = scene.sidecar(haproxy, start=False, more=merged(written.settings(state_file=str(state)), {
            "gossip": {"keyring_file": str(keyring), "snapshot_dir": remote.path}}))
        os.symlink(shutil.move(sidecar.config, remote.path), sidecar.config)
        sidecar.start()
        keyed = {"gossip": {"key": KEY_TEXT}}
        task = scene.task(sidecar, "one", more=merged(keyed, {"gossip": {"snapshot_dir": remote.path}}))
        written.wait_nodes("one")
        with remote.stalled():
            sidecar.signal(signal.SIGHUP)
            sidecar.log.wait_for("SIGHUP: the settings stay as they are.*does not answer", 20)
            subprocess.run([sidecar.binary, "keys", "install", SECOND_KEY, "--control-socket",
                            sidecar.control_socket], capture_output=True, timeout=30, check=False)
            task = replace(scene, haproxy, sidecar, task, "two", keyed)
            for path in (keyring, state, snapshot_of(sidecar)):
                wait_reported(sidecar, str(path))
            check_no_pile(sidecar.pid, 5)
            sidecar.command("health", "--ready")
        written.wait_nodes("two")
        wait_until(lambda: SECOND_KEY in keyring.read_text("ascii"), 20, "the new key in the file")
        wait_until(lambda: alive_in(snapshot_of(sidecar)) == {"two"}, 20, "the snapshot")
        wait_until(lambda: state.exists() and '"two"' in state.read_text("ascii"), 20, "the state file")
        wait_recovered(sidecar, remote.path)
        with remote.stalled():
            check(task.stop() == 0, "the task has not stopped in order")
            sidecar.signal(signal.SIGQUIT)
            check(sidecar.wait(20) == 0, "the stop has failed")


@test(seconds=60)
def test_a_start_does_without_a_snapshot_and_a_state_file_that_hang(scene):
    with RemoteFolder(scene) as remote, remote.stalled():
        haproxy = scene.haproxy()
        sidecar = scene.sidecar(haproxy, more={"gossip": {"snapshot_dir": remote.path},
                                               "haproxy": {"state_file": f"{remote.path}/pool.json"}})
        scene.task(sidecar, "one")
        haproxy.wait_in_rotation("one", timeout=30)
        sidecar.log.wait_for("the snapshot cannot be read.*does not answer", 10)


@test(seconds=120)
def test_etcd_is_found_again_while_its_credentials_and_the_name_files_hang(scene):
    with RemoteFolder(scene) as remote:
        certificates = etcd.Certificates(scene)
        cluster = etcd.Cluster(scene, tls=certificates, client_certificates=True)
        cert, key, ca = (shutil.copy(path, remote.path) for path in (*certificates.client("a"), certificates.ca_file))
        for name, text in (("hosts", "127.0.0.1 localhost\n"), ("resolv.conf", "nameserver 127.0.0.1\n")):
            pathlib.Path(f"{remote.path}/{name}").write_text(text, "ascii")
            subprocess.run(["mount", "--bind", f"{remote.path}/{name}", f"/etc/{name}"], check=True)
        haproxy = scene.haproxy()
        sidecar = scene.sidecar(haproxy, more={
            "gossip": {"join": ["localhost:1"]},  # This seed never responds, so the sidecar keeps resolving its name.
            "etcd": {"endpoints": cluster.endpoints, "ca_file": ca, "cert_file": cert, "key_file": key}})
        connected = "etcd answers"
        sidecar.log.wait_for(connected, 20)
        task = scene.task(sidecar, "one")
        haproxy.wait_in_rotation("one")
        # Move the test to a new mount namespace with the real /etc/hosts and /etc/resolv.conf. Only the processes that
        # are already running keep the copies that will hang.
        check(libc.unshare(CLONE_NEWNS) == 0, "no further mount namespace")
        subprocess.run(["umount", "/etc/hosts", "/etc/resolv.conf"], check=True)
        with remote.stalled():
            mark = sidecar.log.mark()
            cluster.nodes[0].kill()
            cluster.nodes[0].start()
            replace(scene, haproxy, sidecar, task, "two")
            sidecar.log.wait_for(connected, 30, mark)


@test(seconds=90)
def test_a_check_of_the_configuration_that_hangs_holds_up_only_the_file(scene):
    written = Written(scene)
    haproxy = written.haproxy.start()
    hangs, program = pathlib.Path(scene.path("hangs")), pathlib.Path(scene.path("bin/haproxy"))
    program.parent.mkdir()
    program.write_text(f'#!/bin/sh\nwhile [ -e {hangs} ]; do sleep 0.2; done\nexec {shutil.which("haproxy")} "$@"\n')
    program.chmod(0o755)
    sidecar = scene.sidecar(haproxy, more=written.settings(), start=False)
    sidecar.env = {"PATH": f"{program.parent}:/usr/bin"}
    task = scene.task(sidecar.start(), "one")
    written.wait_nodes("one")
    hangs.touch()
    replace(scene, haproxy, sidecar, task, "two")
    hold_true(lambda: sum(map(is_running, children_of(sidecar.pid))) <= 3, 1, "no pile of checks")
    hangs.unlink()
    written.wait_nodes("two", timeout=45)


@test(seconds=60)
def test_a_health_command_on_a_stalled_mount_fails_and_does_not_freeze_its_task(scene):
    with RemoteFolder(scene) as remote:
        haproxy = scene.haproxy()
        task = scene.task(scene.sidecar(haproxy), "one", more={"worker": {
            "health_command": [shutil.copy("/bin/true", remote.path)], "health_interval": "200ms",
            "health_timeout": "1s", "health_fall": 2, "health_rise": 1}})
        haproxy.wait_in_rotation("one")
        mark = task.log.mark()
        with remote.stalled():
            task.log.wait_for("the worker is unhealthy", 20, mark)
            check_no_pile(task.pid, 4)
        task.log.wait_for("the worker is healthy", 20, mark)
