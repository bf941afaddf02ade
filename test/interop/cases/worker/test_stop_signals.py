"""Tests stopping `shoal task` with a signal other than SIGTERM. test_image_signals.py does so in a container."""
import signal

from rig import POOL, check, free_port, test


@test(seconds=60)
def test_a_signal_of_drain_on_drains_as_sigterm_does(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    signals = {"quit": signal.SIGQUIT, "winch": signal.SIGWINCH, "usr1": signal.SIGUSR1}
    tasks = {name: scene.task(proxy, name, worker=["--ask-on-term", haproxy.socket, POOL], more={
        "task": {"drain_on": ["SIGQUIT", "WINCH", "SIGUSR1"]}}) for name in signals}
    haproxy.wait_in_rotation(*tasks)
    for name, number in signals.items():
        tasks[name].signal(number)
    for name, task in tasks.items():
        check(task.wait(30) == 0, f"{name}: not 0")
        got = [entry["number"] for entry in task.worker.lines("signal")]
        check(got == [signal.SIGTERM], f"{name}: the worker got {got}")
        # The worker saved HAProxy's `show servers state` on SIGTERM. words[3] is srv_name and words[6] srv_admin_state.
        table = [line.split() for line in task.worker.first("sigterm")["table"].splitlines()]
        states = [words[6] for words in table if len(words) > 6 and words[3].startswith(f"shoal-{name}-")]
        check(states and "0" not in states, f"{name}: still in rotation when the worker was told to stop: {states}")


@test(seconds=60)
def test_a_sigquit_that_skips_the_drain_says_so_with_the_cure(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "hasty")
    haproxy.wait_in_rotation("hasty")
    task.signal(signal.SIGQUIT)
    check(task.wait(30) == 0, "not 0")
    said = [line for line in task.log.text().splitlines() if "without a drain" in line]
    check(len(said) == 1 and "task.drain_on" in said[0], f"said: {said}")


@test(seconds=60)
def test_a_worker_that_a_forwarded_signal_ends_is_told_of_with_the_cure(scene):
    nobody = [f"127.0.0.1:{free_port()}"]
    # Like Apache httpd, this worker treats SIGWINCH as a request to stop gracefully.
    task = scene.task(nobody, "apache", more={"worker": {
        "command": ["/usr/bin/python3", "-c",
                    "import signal, socket\n"
                    "signal.signal(signal.SIGWINCH, lambda *_: exit(0))\n"
                    "s = socket.socket(fileno=3)\n"
                    "while True: s.accept()[0].close()"]}})
    task.log.wait_for(r'"event":"worker ready"', 10)
    task.signal(signal.SIGWINCH)
    check(task.wait(30) == 0, "not 0")
    said = [line for line in task.log.text().splitlines() if "task.drain_on" in line]
    check(len(said) == 1 and '"signal":28' in said[0], f"said: {said}")
