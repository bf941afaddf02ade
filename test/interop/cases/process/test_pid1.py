"""shoal as PID 1 of a pid namespace, as in a container. A static shoal also gets a root of its own in which there is
nothing but itself, the worker and the settings; .ci/run does that with the release build."""
import signal
import time

from rig import SHOAL, check, http_get, is_running, test, wait_until
from rig.limits import platform_limit
from rig.platforms.container import Container
from rig.platforms.release_program import is_static


@test(seconds=60)
def test_pid1_serves_reaps_every_orphan_and_stops_as_asked(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task = Container(scene, "first", ["orphans=40"], join=[proxy.gossip])
    worker = task.started()
    haproxy.wait_in_rotation("first")
    check(http_get(haproxy.http_port)[0] == 200, "no answer")
    wait_until(lambda: len(task.processes()) == 2, 5, "the orphans' ends")
    wait_until(lambda: not task.processes(zombies=True), 10, "no zombie")
    for number in (signal.SIGUSR1, signal.SIGUSR2):
        task.signal(number)
        task.log.wait_for(f"^signal {number:02d}$", 5)
    begun = time.monotonic()
    check(task.stop() == 0, "not 0")
    check(task.log.find("^signal 15$") and not is_running(worker), "the worker was not asked to stop")
    check(not haproxy.in_rotation("first") and not task.processes(), "something is left")
    scene.say(f"{'static, in an empty root' if task.root else 'dynamic'}: stopped in {time.monotonic() - begun:.2f} s")


@test(seconds=60)
def test_pid1_ends_a_deaf_worker_and_its_whole_tree_inside_the_budget(scene):
    deaf, tree, dead = (Container(scene, name, words) for name, words in (
        ("deaf", ["deaf", "tree"]), ("tree", ["tree"]), ("dead", ["tree"])))
    for task in (deaf, tree, dead):
        task.started()
        wait_until(lambda t=task: len(t.processes()) == 4, 5, f"{task.name}: shoal, its worker, a child, a grandchild")
    begun = time.monotonic()
    deaf.signal(signal.SIGTERM)
    check(tree.stop(platform_limit(4)) == 0, "not 0")
    status = deaf.wait(10)
    took = time.monotonic() - begun  # Before the looks at /proc, whose time is not shoal's.
    check(tree.log.find('"event":"stopped"') and not tree.processes(), f"{tree.processes()} are left")
    check(status == 128 + signal.SIGKILL, f"status {status}")
    check(took < platform_limit(4) and not deaf.processes(), f"{took:.1f} s of 4 s, and {deaf.processes()} are left")
    check(deaf.log.find("worker did not stop in time; killed"), "the kill is not in the log")
    # What a container engine does at last: nobody is left to decide anything.
    dead.signal(signal.SIGKILL)
    dead.wait(5)
    check(not dead.log.find('"event":"stopped"') and not dead.processes(), "something outlived PID 1")


@test(seconds=60)
def test_pid1_passes_every_exit_code_on(scene):
    plain = scene.path("plain-file")
    not_a_program = "/shoal.toml" if is_static(SHOAL) else plain
    with open(plain, "w", encoding="ascii") as f:
        f.write("not a program\n")
    cases = {
        "zero": (0, {"worker": ["status=0"]}), "three": (3, {"worker": ["status=3"]}),
        "term": (128 + signal.SIGTERM, {"worker": [f"signal={signal.SIGTERM:d}"]}),
        "segv": (128 + signal.SIGSEGV, {"worker": [f"signal={signal.SIGSEGV:d}"]}),
        "unfit": (126, {"command": [not_a_program]}), "missing": (127, {"command": ["/no/such/worker"]}),
        "usage": (64, {"arguments": ["task", "--bogus"]}), "settings": (78, {"task": {"weight": 300}}),
        "port": (69, {"task": {"listen": "192.0.2.7:80"}}),
        "mute": (75, {"worker": ["mute"], "more": {"ready_timeout": "1s"}})}
    tasks = {name: Container(scene, name, **how) for name, (_, how) in cases.items()}
    wrong = {name: (status, cases[name][0]) for name, task in tasks.items()
             if (status := task.wait(15)) != cases[name][0]}
    check(not wrong, f"(status, what it should be): {wrong}")
    # The way a process in the container itself asks for the stop.
    inner = Container(scene, "inner", ["stops_parent"])
    inner.started()
    inner.log.wait_for('"event":"worker accepts"', 10)  # Before that the signal may end it.
    time.sleep(1.1)  # In its first second, a worker's SIGTERM counts as a misuse of LISTEN_FDS.
    inner.signal(signal.SIGUSR2)
    check(inner.wait(10) == 0, "asked from inside: not 0")
