"""Tests `shoal share` and `shoal rollout` as an operator uses them, with two sidecars and their HAProxies."""
import signal
import threading

from rig import POOL, check, test, wait_until
from rig.clients import Traffic
from rig.shares.releases import Release

QUICK = ("--hold", "1s", "--min-requests", "20")


def check_ends(program, code, *words):
    try:
        status = program.wait(30)
    finally:
        program.kill()
    said = program.stderr.read()
    check(status == code and all(word in said for word in words), f"{status}: {said}")


REFUSED = (  # Each entry is (arguments, exit code, text expected on stderr).
    (("share", POOL + "x", "version=v2", "5%"), 1, f"did you mean {POOL}?"),
    (("share", "nowhere"), 1, "no sidecar has the backend"),
    (("share", POOL, "version=v2", "120%"), 64, "0% to 100%"),
    (("share", POOL, "version", "5%"), 64, "NAME=VALUE"),
    (("share", POOL, "version=v2", "60%", "version=v3", "60%"), 64, "more than 100%"),
    (("share", POOL, "version=v3", "60%"), 1, "more than 100%"),
    (("share", POOL, "version=v3", "100%"), 1, "set the others to 0%"),
    (("share", POOL, "version=v9", "--clear"), 1, "has no share"),
    (("rollout", "nowhere", "version=v2"), 1, "no sidecar has the backend"),
    (("rollout", POOL, "version=v2", "--steps", "60"), 1, "no task with version=v2 is healthy"),
    (("rollout", POOL, "version=v2", "--steps", "10"), 1, "has 50% already"),
    (("rollout", POOL, "version=v1", "--steps", "10"), 1, "nothing to compare with"),
    (("rollout", POOL, "version=v2", "--steps", "25,5"), 64, "--steps"),
)


@test()
def test_share_refuses_bad_input_and_names_the_sidecars_that_lack_its_rule(scene):
    release = Release(scene)
    done = release.run("share", POOL, "version=v2", "50%")
    check(done.returncode == 0 and "no task with version=v2 is " in done.stderr, done)
    check([POOL, "version=v2", "50%", "0%"] in [line.split()[:4] for line in done.stdout.splitlines()], done.stdout)
    version = release.look()["version"]
    for words, code, said in REFUSED:
        done = release.run(*words)
        check(done.returncode == code and said in done.stderr, done)
    check(release.look()["version"] == version, "a refused command has changed the rule")
    release.check_served_by("v1")

    # A backend's rule (its split of requests) lists at most six versions. To make room, shoal drops only versions that
    # have 0% and no tasks.
    release.sidecar.command("share", POOL, "version=v1", "0%")
    for number in range(3, 9):
        release.sidecar.command("share", POOL, f"version=v{number}", "0%")
    check(list(release.sides()) == [f"version=v{n}" for n in (2, 1, 5, 6, 7, 8)] + [""], release.sides())
    release.sidecar.command("share", POOL, "version=v1", "--clear")
    check("version=v1" not in release.sides() and "version=v8" in release.sidecar.command("share"), release.look())

    release.start("v2-a")
    release.proxies[1].wait_in_rotation("v2-a")
    release.proxies[1].program.signal(signal.SIGSTOP)
    done = release.run("share", POOL, "version=v1", "10%", "version=v2", "0%", "--timeout", "1s")
    release.proxies[1].program.signal(signal.SIGCONT)
    check(done.returncode == 1 and "the rule stays set" in done.stderr and "  proxy-b: HAProxy" in done.stderr and
          "  proxy-a" not in done.stderr, done)
    release.sidecar.command("share", POOL, "--clear")
    check(all(sidecar["backends"][0]["rule"] == "" for sidecar in release.look()["sidecars"]), release.look())


@test()
def test_share_fails_and_rollout_refuses_where_a_sidecar_forbids_rules(scene):
    release = Release(scene, {"haproxy": {"accept_shares": False}})
    for words, said in ((("rollout", POOL, "version=v2"), "nothing was changed"),
                        (("share", POOL, "version=v2", "5%", "--timeout", "10m"), "the rule stays set")):
        done = release.run(*words)
        check(done.returncode == 1 and said in done.stderr and "proxy-b: its settings forbid" in done.stderr, done)


@test(seconds=120)
def test_rollout_waits_for_a_sidecar_that_is_behind_but_not_for_ever(scene):
    release = Release(scene)
    release.stage("v2-a")
    frozen = release.proxies[1].program
    frozen.signal(signal.SIGSTOP)
    wait_until(lambda: "proxy-b: HAProxy" in release.run("share", POOL, "version=v2", "5%", "--timeout", "1ms").stderr,
               20, "proxy-b is behind")
    done = release.run("rollout", POOL, "version=v2")
    check(done.returncode == 1 and "needs all sidecars" in done.stderr and "proxy-b: HAProxy" in done.stderr, done)

    threading.Timer(1, frozen.signal, [signal.SIGCONT]).start()
    release.begin("v2").kill()

    # The rollout must refuse to start even if gossip declares the frozen sidecar failed while the command waits.
    release.second.signal(signal.SIGSTOP)
    done = release.run("rollout", POOL, "version=v2", "--hold", "1s", "--timeout", "1s")
    check(done.returncode == 1 and "needs all sidecars" in done.stderr and "proxy-b: " in done.stderr, done)


@test(seconds=120)
def test_rollout_takes_a_good_version_to_the_end_and_a_bad_one_back(scene):
    release = Release(scene)
    release.stage("v2-a")
    with release.traffic(0) as first, release.traffic(1) as second:
        code, events, said = release.rollout("v2", "--steps", "25,100", *QUICK)
        passed = [event for event in events if event["event"] == "passed"]
        check(code == 0 and [event["share"] for event in passed] == [2500, 10000], (events, said))
        check(all(event["new_requests"] >= 20 for event in passed) and events[-1]["result"] == "done", events)
        release.check_served_by("v2")
        check(not first.failed() and not second.failed(), "requests failed")

        release.stage("v3-a", 20)
        code, events, said = release.rollout("v3", "--steps", "25,100", "--hold", "1s", "--min-requests", "100")
        check(code == 1 and "fail significantly more requests" in said, (events, said))
        check({event["step"] for event in events} == {1} and events[-1]["result"] == "rolled_back", events)
        scene.say(f"fails 20 % of 20 requests a second: rolled back after {events[-1]['elapsed_ms']} ms")
    check(release.look()["rule"] == "version=v2 100% version=v3 0% move-clients", release.look())
    release.check_served_by("v2")


@test(seconds=120)
def test_rollout_goes_back_to_the_last_release_when_the_new_tasks_hang_or_die(scene):
    release = Release(scene)
    release.sidecar.command("share", POOL, "version=v1", "100%")
    release.stage("v2-a", "hang")
    with Traffic(release.proxies[0].http_port, rate=10):
        code, events, said = release.rollout("v2", "--steps", "25,100", *QUICK, "--keep-clients")
    check(code == 1 and "do not answer" in said, (events, said))
    scene.say(f"hangs: rolled back after {events[-1]['elapsed_ms']} ms")
    check(release.look()["rule"] == "version=v1 100% version=v2 0%", release.look())

    release.fail("v2-a", 0)
    program = release.begin("v2", "--steps", "100")
    release.proxies.pop().program.stop(10)
    release.second.stop()
    release.tasks["v2-a"].kill()
    check_ends(program, 1, "rolled back to version=v1 100% version=v2 0% move-clients", "no new task is healthy",
               "the sidecar proxy-b has gone")
    release.check_served_by("v1")


@test(seconds=120)
def test_rollout_leaves_the_last_share_without_requests_or_when_it_is_interrupted(scene):
    release = Release(scene)
    release.stage("v2-a")
    code, events, said = release.rollout("v2", "--steps", "25,100", "--hold", "100ms", "--timeout", "1s")
    check(code == 75 and "too few requests" in said and events[-1]["result"] == "undecided", (events, said))
    stays = "the last share stays (version=v2 25%)"
    check(stays in said, said)

    # Each of these rollouts resumes at the 25% that the first rollout left.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        program = release.begin("v2", before=("env", "--default-signal"))
        program.send_signal(number)
        check_ends(program, 128 + number, "interrupted", stays)
    program = release.begin("v2", *QUICK)
    program.stdout.close()
    check_ends(program, 69, stays)
    release.check_served_by("v1", "v2")

    program = release.begin("v2", before=("nohup",))
    program.send_signal(signal.SIGHUP)
    release.second.command("share", POOL, "version=v2", "30%")
    check_ends(program, 1, "another command has changed the rule")
    check(release.look()["rule"] == "version=v2 30%", release.look())

    program = release.begin("v2", "--steps", "30,100", at=release.tasks["v1-b"])
    release.tasks["v1-b"].kill()
    check_ends(program, 69, "the last share stays (version=v2 30%)")
