"""Tests which version serves after `shoal rollout` or `shoal share` ends, and that the command reports it correctly."""
import json

from rig import check, test, wait_until
from rig.shares.services import LONG, side_by_side
from rig.shares.visitors import versions_of

ENDLESS = 100_000  # A rollout step with this --min-requests never completes within a test.


def first_release(service):
    service.start("v1")
    service.stage("v2")
    return service.visitors()


def second_release(service):
    """Prepares the release of v3 while v2 gets all requests. v1 is still running, but a rollback must not choose it."""
    visitors = first_release(service)
    service.share("v2", "100%")
    service.stage("v3")
    return visitors


def serving_in(done):
    return json.loads(done.stdout)["backends"][0]["serving"]


def by_hand(service):
    second_release(service).stop()
    service.share("v3", "100%")
    service.check_served_by("v3")
    done = service.share("v3", "0%", "-o", "json")
    service.check_served_by("v2")
    check(serving_in(done) == ["version=v2"] and "warning" not in done.stderr, done)

    service.share("v3", "100%")
    service.stop(service.tasks["v1"] + service.tasks["v2"])
    done = service.share("v3", "0%", "-o", "json")
    service.check_served_by("v3")
    check(serving_in(done) == ["version=v3"] and "warning" in done.stderr, done)


def old_tasks_gone(service):
    first_release(service)
    rollout = service.rollout("v2", steps="100", requests=ENDLESS).wait_watching(100)
    service.stop(service.tasks["v1"])
    service.set("status=500", service.tasks["v2"])
    end = rollout.check_ends(1, "rollback_failed", "v2")
    check(not end["message"].startswith("rolled back"), end)
    service.check_served_by("v2")


def interrupt_last_step(service, version):
    rollout = service.rollout(version, steps="100", requests=ENDLESS).wait_watching(100)
    rollout.process.terminate()
    rollout.check_ends(143, "interrupted")


def rerun_good(service):
    visitors = first_release(service)
    interrupt_last_step(service, "v2")
    rollout = service.rollout("v2")
    service.check_done(rollout)
    check({event["share"] for event in rollout.events("step")} == {10000}, rollout.events("step"))
    visitors.finish()
    service.stop(service.tasks["v1"])
    done = service.site.shoal("rollout", service.name, "version=v2", "--hold", "1s")
    check(done.returncode == 0 and done.stdout.endswith("serving now: version=v2\n"), done)


def rerun_bad(service):
    second_release(service)
    interrupt_last_step(service, "v3")
    service.set("status=500", service.tasks["v3"])
    service.check_rolled_back(service.rollout("v3"), "errors", percent=100, to="v2")


def another_pipeline(mode):
    def case(service):
        visitors = first_release(service)
        rollout = service.rollout("v2", requests=ENDLESS if mode else 60).wait_watching(50)
        service.stage("v3")
        service.set(mode, service.tasks["v2"])
        if mode:
            service.check_rolled_back(rollout, "errors")
        else:
            service.check_done(rollout)
        check("version=v3 0%" in service.rule() and "v3" not in versions_of(visitors.finish()), service.rule())
    return case


def breaks_at_100(service):
    visitors = first_release(service)
    rollout = service.rollout("v2", steps="100", requests=ENDLESS).wait_watching(100)
    service.set("status=500", service.tasks["v2"])
    service.check_rolled_back(rollout, "errors", percent=100)
    check(rollout.events("rollback")[0]["old_requests"] > 0 and "75%" in rollout.notes(), "v1 was not tried")
    service.say(f"{sum(one.status == 500 for one in visitors.finish())} requests failed, at 16 a second")


def outage_at_100(service):
    """Both versions fail for 25 s during the last step, and the rollout must still succeed.

    Errors of v2 alone would cause a rollback within that time. The rollout must send some requests to v1, see that they
    fail too, and wait for the outage to end."""
    visitors = first_release(service)
    rollout = service.rollout("v2", steps="100", requests=150).wait_watching(100)
    tasks = service.tasks["v1"] + service.tasks["v2"]
    service.set("status=500", tasks)
    check("v1" in versions_of(visitors.next(25 * 16)), "v1 was not tried")
    service.set("", tasks)
    service.check_done(rollout)


ROLLBACKS = {"by-hand": by_hand, "old-gone": old_tasks_gone, "rerun-bad": rerun_bad, "at-100": breaks_at_100}
WATCHES = {"rerun": rerun_good, "other-good": another_pipeline(""), "other-bad": another_pipeline("status=500")}


@test(seconds=180)
def test_a_release_ends_in_what_served_before_or_says_that_it_cannot(scene):
    side_by_side(scene, ROLLBACKS)


@test(seconds=180)
def test_a_release_ends_properly_after_a_rerun_or_beside_another_pipeline(scene):
    side_by_side(scene, WATCHES)


@test(seconds=180, home=LONG)
def test_a_release_ends_alike_by_etcd_and_outlasts_an_outage_in_its_last_step(scene):
    side_by_side(scene, {**ROLLBACKS, **WATCHES, "outage": outage_at_100}, by_etcd=True)


def amounts(service):
    service.start("v1")
    service.stage("v2")
    for words, amount in ((["5 %"], "5%"), (["5,5%"], "5.5%"), (["6", "%"], "6%"), (["0.5"], "0.5%"),
                          (["0.5%"], "0.5%")):
        done = service.share("v2", *words)
        check(service.rule() == f"version=v2 {amount}" and ("50%" in done.stderr) == (words == ["0.5"]), done)


def load_warning(service):
    service.start("v1", 3)
    service.stage("v2")
    for steps, is_heavy in (("25", False), ("25,100", True)):
        rollout = service.rollout("v2", steps=steps)
        wait_until(lambda r=rollout: r.events("progress"), 30, "the first step")
        rollout.process.terminate()
        rollout.check_ends(143, "interrupted")
        check(("times the load" in rollout.notes()) == is_heavy, f"steps {steps}: {rollout.notes()!r}")


@test(seconds=120)
def test_a_release_takes_percentages_as_people_write_them_and_warns_of_a_heavy_step(scene):
    side_by_side(scene, {"amounts": amounts, "load": load_warning})
