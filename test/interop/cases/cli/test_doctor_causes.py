"""Tests that `shoal doctor` names the real cause of a fault and its fix, and makes no false claims."""
import json
import re
import signal
import subprocess

from rig import KEY_TEXT, PYTHON, SHOAL, Say, check, free_port, own_run_directory, test, wait_until
from rig.cli.commands import at_the_default_place, said
from rig.cli.doctor import CLEAN, of, wait_for
from rig.gossip.snapshot import alive_in, snapshot_of


@test(seconds=60)
def test_a_worker_at_the_wrong_port_is_told_with_its_fix_and_no_sidecar_is_blamed(scene):
    proxy = scene.sidecar(scene.haproxy())
    port = free_port()
    server = [PYTHON, "-m", "http.server", str(port), "--bind", "127.0.0.1"]
    task = scene.task(proxy, "a", more={"worker": {"command": server, "socket": "pass"}})
    told, others = wait_for(task, "the worker is not ready yet: it listens on a port of its own")
    check(f"127.0.0.1:{port}" in told["seen"] and 'worker.socket = "reserve"' in told["fix"], f"the finding: {told}")
    check(not others, f"something else is blamed: {others}")


@test(seconds=90)
def test_an_unready_worker_keeps_its_released_event_and_gets_the_reason_that_doctor_gives(scene):
    reserve = ', or set worker.socket = "reserve" and let it listen on SHOAL_PORT'
    idle = ["sleep", "100"]
    stray = [PYTHON, "-m", "http.server", "0", "--bind", "127.0.0.1"]
    # This launcher does not pass descriptor 3, the listening socket from shoal, on to its child.
    launcher = [PYTHON, "-c", "import subprocess, sys; subprocess.run(sys.argv[1:])"]
    cases = [  # Each case has the worker's settings, the end of the expected log event, and part of its `reason` field.
        ({"command": stray},
         "it listens on a port of its own and not on descriptor 3, the socket that it was given; where a shell starts "
         "it, put `exec` before it" + reserve, "instead of the passed socket"),
        ({"command": launcher + stray},
         "it listens on a port of its own, since what started it has closed descriptor 3, the socket for it. npm and "
         "supervisord do so; start it without them (in a shell with `exec`)" + reserve, "closed the passed socket"),
        ({"command": launcher + idle},
         "nobody accepts on descriptor 3, the socket that it was given, and its first process alone has it; where that "
         "is npm, supervisord or another that closes it, start the server without it" + reserve, "did not inherit it"),
        ({"command": ["env", "P={port}", *idle]},
         'worker.command gives it SHOAL_PORT ({port}), where shoal itself listens while worker.socket is "pass"; '
         'set worker.socket = "reserve"', "cannot bind SHOAL_PORT"),
        ({"command": stray, "socket": "reserve"},
         "it listens on another port than SHOAL_PORT; give it that one, with {port} in worker.command or from its "
         "environment", "the wrong port"),
        ({"command": idle, "ready": "notify"},
         'it has not said READY=1, which worker.ready = "notify" waits for', "has not sent READY=1")]
    proxy = scene.sidecar(scene.haproxy())
    tasks = [scene.task(proxy, f"t{number}", more={"worker": {"socket": "pass", **case[0]}})
             for number, case in enumerate(cases)]
    lines = [task.log.wait_for(re.escape(json.dumps("the worker is not ready yet: " + event)), 40)
             for task, (_, event, _) in zip(tasks, cases)]
    for task, line, (_, _, part) in zip(tasks, lines, cases):
        reason = json.loads(line).get("reason", "")
        check(part in reason, f"no {part!r} in the reason: {line}")
        wait_for(task, re.escape(reason))


@test(seconds=60)
def test_a_dead_haproxy_is_not_said_to_serve(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    scene.task(proxy, "a")
    haproxy.wait_in_rotation("a")
    haproxy.kill()
    told, _ = wait_for(proxy, "HAProxy does not answer")
    check("serves on" not in told["matters"] and "start HAProxy" in told["fix"], f"the finding: {told}")


@test(seconds=90)
def test_a_task_without_its_sidecar_is_not_said_to_get_no_requests(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task = scene.task(proxy, "a")
    haproxy.wait_in_rotation("a")
    task.log.wait_for(Say.ACCEPTED, 15)  # doctor's report depends on the task knowing that it was in rotation.
    proxy.signal(signal.SIGQUIT)
    check(proxy.wait(20) == 0, "the sidecar's stop")
    check(haproxy.in_rotation("a"), "HAProxy has lost its server")
    told, others = wait_for(task, "it sees no sidecar")
    check("HAProxy keeps its current servers" in told["matters"], f"the finding: {told}")
    check([other["about"] for other in others] == ["proxy"], f"more is said than the sidecar's absence: {others}")


@test(seconds=60)
def test_each_finding_names_its_task_and_a_sidecar_that_has_left_says_nothing(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"haproxy": {"backends": ["web"]}})
    tasks = {name: scene.task(proxy, name, more={"task": {"backend": "api"}}) for name in ("a", "b")}
    for name, task in tasks.items():
        told, _ = wait_for(task, "not in the sidecar's haproxy.backends")
        check((told["about"], told["node"]) == (name, name), f"whose is it: {told}")
    proxy.signal(signal.SIGQUIT)
    check(proxy.wait(20) == 0, "the sidecar's stop")
    _, others = wait_for(tasks["a"], "it sees no sidecar")
    check([other["about"] for other in others] == ["proxy"], f"a sidecar that has left is repeated: {others}")


def unread_questions():
    """Counts the Unix sockets in this network namespace that have sent data which their peer has not read."""
    rows = subprocess.check_output(["ss", "-xH", "state", "established"], text=True).splitlines()
    return sum(row.split()[2] != "0" for row in rows)


@test(seconds=60)
def test_several_shoals_are_named_and_asked_at_the_same_time(scene):
    own_run_directory()
    names = ("a", "b", "c")
    shoals = [at_the_default_place(scene.sidecar(name=name, socket_path=scene.path(f"none-{name}"), start=False))
              for name in names]
    for shoal in shoals:
        shoal.log.wait_for("HAProxy is away", 10)
    code, text, _ = said("doctor")
    check(code == 1 and all(f"  from    {name}\n" in text for name in names), f"whose findings are these: {text}")
    for shoal in shoals:
        shoal.signal(signal.SIGSTOP)
    doctor = scene.run("doctor", [SHOAL, "doctor"], env=CLEAN)
    wait_until(lambda: unread_questions() == 3, 20, "a question to each at the same time", every=0.1)
    doctor.wait(30)
    text = doctor.log.text()
    check(text.count("no answer in 5s") == 3 and "none answers on this host" not in text, f"the frozen ones: {text}")


@test(seconds=60)
def test_a_task_outside_gossip_allow_is_told_at_both_ends(scene):
    proxy = scene.sidecar(scene.haproxy(), more={"gossip": {"allow": ["10.9.0.0/16"]}})
    task = scene.task(proxy, "a")
    warning = r'"level":"warn","event":"an address outside gossip\.allow is refused.*"from":"127\.0\.0\.1"'
    proxy.log.wait_for(warning, 20)
    told, _ = wait_for(proxy, r"outside gossip\.allow")
    check(told["about"] == "127.0.0.1", f"the sidecar's finding: {told}")
    wait_for(task, r"the sidecar's gossip\.allow excludes this node's address, 127\.0\.0\.1")
    check(proxy.log.count(warning) == 1, "it is said again and again")


@test(seconds=60)
def test_a_seed_with_another_label_is_told_from_one_with_another_key(scene):
    haproxy = scene.haproxy()
    labelled = scene.sidecar(haproxy, more={"gossip": {"label": "blue"}})
    encrypted = scene.sidecar(scene.haproxy(name="other"), name="other", more={"gossip": {"key": KEY_TEXT}})
    for sidecar, right, wrong in ((labelled, "gossip.label", "gossip.key"), (encrypted, "gossip.key", "gossip.label")):
        # Wait until the sidecar listens, or the task's first hint would be about a closed port.
        sidecar.log.wait_for(Say.SIDECAR_STARTED, 15)
        task = scene.task(sidecar, f"of-{sidecar.name}")
        line = task.log.wait_for("cannot reach a seed yet", 10)
        told, _ = wait_for(task, "cannot be joined")
        for hint in (json.loads(line)["hint"], told["fix"]):
            check(right in hint and wrong not in hint, f"the hint at {sidecar.name}: {hint}")


@test(seconds=60)
def test_a_sidecar_that_tasks_have_reached_is_not_said_to_be_alone(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    old = scene.task(proxy, "old")
    haproxy.wait_in_rotation("old")
    wait_until(lambda: "old" in alive_in(snapshot_of(proxy)), 10, "the task in the snapshot")
    proxy.kill()
    old.kill()
    mark = proxy.log.mark()
    proxy.start()  # The sidecar tries to rejoin the dead task, which is still in its saved member list.
    proxy.log.wait_for(f"(cannot reach a seed yet|push/pull failed).*{old.gossip}", 10, since=mark)
    scene.task(proxy, "new")
    haproxy.wait_in_rotation("new")
    found = [f for f in of(proxy) if f["about"] == "gossip.join"]
    check(not found, f"a former member is taken for a seed: {found}")
