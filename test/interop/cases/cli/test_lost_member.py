"""Tests what a waiting command does when it loses the shoal that it asks, or its terminal."""
import os
import signal

from rig import SHOAL, check, own_run_directory, test, wait_until
from rig.proxy.proxy import Proxy, routed_task
from rig.shares.rollout import Rollout

APP = "app.example.com"


def start_cluster(scene, name, socket_number):
    """Starts a proxy and the tasks NAME-v1 and NAME-v2, whose control sockets are where commands search by default."""
    os.makedirs("/run/shoal", exist_ok=True)
    proxy = Proxy(scene, name, more={"control": {"socket": f"/run/shoal/sidecar-{socket_number}.sock"}})
    tasks = [routed_task(scene, proxy, f"{name}-v{version}", APP,
                         more={"node": {"tags": {"version": f"v{version}"}},
                               "control": {"socket": f"/run/shoal/task-{socket_number + version}.sock"}})
             for version in (1, 2)]
    proxy.wait_serving(*tasks)
    return proxy, tasks


def start_rollout(scene):
    rollout = Rollout(scene, "app", [SHOAL, *f"rollout {APP} version=v2 --steps 50,100 --hold 3s -o json".split(),
                                     "--min-requests", "5"])
    wait_until(lambda: rollout.events("step"), 30, "the first step")
    return rollout


@test(seconds=120)
def test_a_rollout_that_loses_its_member_goes_on_through_a_task(scene):
    own_run_directory()
    proxy, _ = start_cluster(scene, "ours", 10)
    rollout = start_rollout(scene)
    os.unlink("/run/shoal/sidecar-10.sock")
    wait_until(lambda: proxy.client.get(APP) and rollout.process.poll() is not None, 90, "the verdict", every=0.02)
    rollout.check_ends(0, "done", "v2")
    check({proxy.client.who(APP) for _ in range(20)} == {"ours-v2"}, "the old version still gets requests")


@test(seconds=120)
def test_a_rollout_that_loses_its_member_leaves_another_cluster_alone(scene):
    own_run_directory()
    start_cluster(scene, "ours", 10)
    rollout = start_rollout(scene)
    theirs, _ = start_cluster(scene, "theirs", 20)
    for name in ("task-11", "task-12", "sidecar-10"):
        os.unlink(f"/run/shoal/{name}.sock")
    rollout.check_ends(69, "interrupted")
    check("version=v2" not in theirs.command("share"), "the rollout has set a rule in the other cluster")


@test(seconds=120)
def test_a_deploy_that_loses_its_terminal_says_what_stays(scene):
    own_run_directory()
    proxy, _ = start_cluster(scene, "ours", 10)
    # The command would rightly ignore SIGHUP if the tests run under nohup.
    deploy = Rollout(scene, "app", ["env", "--default-signal=HUP", SHOAL, *f"deploy {APP} version=v3 -o json".split()])
    wait_until(lambda: "version=v3" in proxy.command("share"), 30, "the standby rule")
    deploy.process.send_signal(signal.SIGHUP)
    check("the same command resumes" in deploy.check_ends(129, "interrupted")["message"], f"it says {deploy}")
