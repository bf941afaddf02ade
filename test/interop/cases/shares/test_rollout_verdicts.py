"""Tests which versions `shoal rollout` rolls back and which it accepts.

The steps' minimum duration (--hold) is short, to show that a step does not pass merely because that time is up."""
from rig import check, test, wait_until
from rig.shares.services import LONG, side_by_side
from rig.workers import EJECT

SOME_MISSING = ("/", "/", "/", "/", "/missing")
RESTART = {"worker": {"restart": "always"}}


def canary(service, mode, **traffic):
    service.start("v1")
    service.stage("v2", 1, mode)
    return service.visitors(**traffic)


def bad(mode, *reasons, flags=(), requests=20, **traffic):
    def case(service):
        canary(service, mode, **traffic)
        rollout = service.rollout("v2", *flags, requests=requests)
        service.check_rolled_back(rollout, *reasons)
        return rollout
    return case


def tolerated(mode, *flags, **traffic):
    def case(service):
        canary(service, mode, **traffic)
        service.check_done(service.rollout("v2", *flags))
    return case


def fails_a_tenth_after_an_outage(service):
    mode = "status=500 every=10"
    visitors = canary(service, mode, rate=40)
    rollout = service.rollout("v2", hold=10, requests=200)
    wait_until(lambda: rollout.events("step"), 30, "the first step")
    service.set("status=500", service.tasks["v1"] + service.tasks["v2"])
    visitors.next(6 * 40)
    service.set(mode, service.tasks["v2"])
    service.set("", service.tasks["v1"])
    service.check_rolled_back(rollout, "errors")


@test(seconds=180)
def test_rollout_rolls_back_in_the_first_step_a_version_without_successes(scene):
    rollouts = side_by_side(scene, {
        "not-found": bad("status=404", "status_4xx"),
        "stalls": bad("stall=1", "errors", "aborts", "no_answer", patience=2),
        # With HAProxy 3.3 and later, the rollout may give "no_answer" as its reason for rolling back a slow version.
        "slow": bad("delay=3", "slow", "aborts", "no_answer", patience=2),
        "outage": fails_a_tenth_after_an_outage,
        "closes": bad("close=1", "errors", "aborts", "no_answer"),
    }, tcp=("closes",))
    check("TCP" in rollouts["closes"].notes(), f"no note on TCP: {rollouts['closes'].notes()}")
    check(not any(word in rollouts["slow"].notes() for word in ("TCP", "gRPC")), rollouts["slow"].notes())


def one_of_three_is_slow(service):
    canary(service, "delay=4", patience=2)
    service.start("v2", 2)
    service.check_rolled_back(service.rollout("v2", requests=40), "slow", "aborts")


@test(seconds=180, home=LONG)
def test_rollout_rolls_back_other_versions_without_successes_by_etcd(scene):
    rollouts = side_by_side(scene, {
        "unauthorized": bad("status=401", "status_4xx"),
        "throttles": bad("status=429", "status_4xx"),
        "half-missing": bad("status=404 every=2", "status_4xx", requests=100, paths=SOME_MISSING),
        "patient-stall": bad("stall=1", "errors", "aborts", "no_answer", patience=60),
        "patient-slow": bad("delay=3", "slow"),
        "one-slow": one_of_three_is_slow,
        "closes": bad("close=1", "errors"),
    }, by_etcd=True)
    last = rollouts["patient-slow"].events("progress")[-1]
    check(last["new_response_ms"] > 2000 > last["old_response_ms"] > 0, last)


def crashes(more=None, flags=(), passes=False):
    """Returns a case in which two of the three new workers crash between requests, so that hardly any request fails."""
    def case(service):
        canary(service, "")
        service.start("v2", 2, "crash=4", more)
        if passes:
            service.rollout("v2", *flags, steps="50", hold=10, requests=100).check_ends(0, "done")
        else:
            service.check_rolled_back(service.rollout("v2", *flags, hold=20), "crashes")
    return case


def loses_a_task(is_killed):
    def case(service):
        canary(service, "")
        task, = service.start("v2")
        rollout = service.rollout("v2", hold=30 if is_killed else 8, steps="50").wait_watching(50)
        if is_killed:
            task.kill()
            service.check_rolled_back(rollout, "crashes")
        else:
            service.stop([task])
            rollout.check_ends(0, "done")
    return case


CRASHES = {"restarts": crashes(RESTART), "exits": crashes(), "stops": loses_a_task(is_killed=False)}


@test(seconds=180)
def test_rollout_tells_crashes_from_a_graceful_stop(scene):
    side_by_side(scene, CRASHES)


@test(seconds=180)
def test_rollout_tells_crashes_from_a_graceful_stop_by_etcd(scene):
    side_by_side(scene, CRASHES, by_etcd=True)


@test(seconds=180, home=LONG)
def test_rollout_counts_a_killed_task_and_allows_as_many_crashes_as_its_flag(scene):
    side_by_side(scene, {
        "killed": loses_a_task(is_killed=True),
        "one": crashes(flags=("--max-crashes", "1")),
        "two": crashes(flags=("--max-crashes", "2"), passes=True),
        "unlimited": crashes(RESTART, ("--max-crashes", "off"), passes=True),
    })


def starts_cold(service):
    service.start("v1", 2)
    service.stage("v2", 2, "cold=5")
    visitors = service.visitors(20, SOME_MISSING)
    service.check_done(service.rollout("v2", requests=50))
    statuses = {one.status for one in visitors.finish()}
    check(statuses == {200, 404}, statuses)


@test(seconds=180)
def test_rollout_passes_a_cold_start_and_ordinary_404s(scene):
    side_by_side(scene, {"plain": starts_cold, "ejecting": starts_cold, "raw": tolerated("")}, tcp=("raw",),
                 more={"haproxy.backend.ejecting": EJECT["haproxy"]})


def closes_unwatched(service):
    canary(service, "close=1")
    service.rollout("v2", "--max-abort-rise", "off", steps="50").check_ends(0, "done")


@test(seconds=180, home=LONG)
def test_rollout_flags_turn_each_limit_off(scene):
    side_by_side(scene, {
        "not-found": tolerated("status=404", "--max-4xx-rise", "off"),
        "slow": tolerated("delay=1.5", "--max-slowdown", "off"),
        "slow-above": tolerated("delay=1.5", "--slow-above", "5s"),
        "aborts": closes_unwatched,
    }, tcp=("aborts",))


def tightened(mode, reason, *flags, requests=20, **traffic):
    """Returns a case in which a version is rolled back with `flags`, and then accepted without them."""
    def case(service):
        bad(mode, reason, flags=flags, requests=requests, **traffic)(service)
        service.rollout("v2", steps="50", requests=requests).check_ends(0, "done")
    return case


@test(seconds=240, home=LONG)
def test_rollout_flags_tighten_each_limit(scene):
    side_by_side(scene, {
        "not-found": tightened("status=404 every=14", "status_4xx", "--max-4xx-rise", "1%", requests=300, rate=50),
        "slow": tightened("delay=0.5", "slow", "--max-slowdown", "2", "--slow-above", "100ms"),
    })
