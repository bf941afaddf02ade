"""Tests that a task logs "left the cluster" if other members saw it join and leave, but not if it reached no member."""
from rig import Say, check, free_port, test

ENDS = {"worker": {"command": ["sh", "-c", "exit 3"]}}
LEFT, NOBODY = '"event":"left the cluster"', '"event":"there was no cluster to leave"'


@test(seconds=60)
def test_a_task_that_has_met_nobody_does_not_say_that_it_has_left_the_cluster(scene):
    alone = scene.task([f"127.0.0.1:{free_port()}"], "alone", more=ENDS)
    check(alone.wait(20) == 3, "not the worker's status")
    check(alone.log.find(NOBODY) and not alone.log.find(LEFT), "it says that it has left somebody")


@test(seconds=60)
def test_a_worker_that_ends_at_once_leaves_no_member_that_fails_later(scene):
    """Some of these tasks exit while they are still joining the seed."""
    seed = scene.member("seed", profile="local")
    names = [f"short-{i}" for i in range(6)]
    for name in names:
        task = scene.task(seed, name, more=ENDS)
        check(task.wait(20) == 3, "not the worker's status")
        said = task.log.find(LEFT)
        check(bool(said) != bool(task.log.find(NOBODY)), f"{name} does not say how it went")
        if seed.log.find(Say.of(Say.MEMBER_JOINED, name)):
            seed.log.wait_for(Say.of(Say.MEMBER_LEFT, name), 5)
            check(said, f"{name} was a member and says that it was none")
    check(not any(seed.log.find(Say.of(Say.MEMBER_FAILED, name)) for name in names), "one is called failed")
