"""Tests that a disk that takes 2 s for each fsync delays only the sidecar's file writes, and not its other work."""
import json
import pathlib
import time

from rig import Log, check, test, wait_until
from rig.gossip.snapshot import alive_in, snapshot_of

SYNC_SECONDS = 2


def with_slow_disk(log):
    """Returns a strace command prefix that delays each sync. With -D, shoal remains a direct child of the test."""
    return ["strace", "-D", "-f", "-qq", "--seccomp-bpf", "-e", "trace=fsync,fdatasync", "-e", "signal=none", "-o", log,
            "-e", f"inject=fsync,fdatasync:delay_enter={SYNC_SECONDS}s"]


@test(seconds=90)
def test_a_sidecar_with_a_slow_disk_is_not_called_failed_and_answers_meanwhile(scene):
    haproxy = scene.haproxy()
    state, syncs = pathlib.Path(scene.path("pool.json")), Log(scene.path("syncs.log"))
    proxy = scene.sidecar(haproxy, start=False, more={"haproxy": {"state_file": str(state)}})
    proxy.inside = with_slow_disk(syncs.path)
    proxy.start().inside = ()
    agent = scene.agent("agent", join=[proxy.gossip])
    tasks, answers = [], []
    while syncs.count("DELAYED") < 8:  # Each new task changes both the gossip snapshot and the state file.
        check(len(tasks) < 30, "it hardly ever syncs")
        tasks.append(scene.task(proxy, f"task-{len(tasks)}"))
        for _ in range(20):
            asked = time.monotonic()
            proxy.get("/v1/members")
            answers.append(time.monotonic() - asked)
            time.sleep(0.1)
    haproxy.wait_in_rotation(*(task.name for task in tasks))
    check(not agent.log.find("EventMemberFailed: proxy"), "the agent has called it failed")
    slow = [seconds for seconds in answers if seconds > 0.9 * SYNC_SECONDS]
    check(not slow, f"it has waited for the disk: {slow}")
    wait_until(lambda: alive_in(snapshot_of(proxy)) == {"agent", *(task.name for task in tasks)}, 20, "the snapshot")
    wait_until(lambda: state.exists() and len(json.loads(state.read_text())["servers"]) == len(tasks), 30,
               "the state file", every=0.2)
