"""Ships good and bad versions of a service in a random order, with rollbacks, restarts and absent sidecars in between.

The test judges by what clients get through two proxies, and by whether each command's exit code was true.
rig/switch/steps.py defines the steps."""
import fnmatch
import os
import random

from rig import SEED, Failure, check, test
from rig.switch.site import Site
from rig.switch.steps import KINDS, Steps

# This variable restricts the kinds of steps to a list of names or patterns, such as "renew*,rollback".
PATTERNS = os.environ.get("SHOAL_TEST_SWITCH_STEPS", "*").replace(",", " ").split()
LONG_SEEDS, LONG_ROUNDS = 8, 2
SECONDS_PER_ROUND = 600  # A round takes a third of this time limit on an idle machine.


def play(scene, seed, rounds, has_slots):
    """Takes each chosen kind of step once per round."""
    unknown = [pattern for pattern in PATTERNS if not fnmatch.filter(KINDS, pattern)]
    check(not unknown, f"SHOAL_TEST_SWITCH_STEPS has {unknown}, but the steps are {KINDS}")
    kinds = [kind for kind in KINDS if any(fnmatch.fnmatch(kind, pattern) for pattern in PATTERNS)]
    rng = random.Random(seed)
    plan = [kind for _ in range(rounds) for kind in rng.sample(kinds, len(kinds))]
    scene.say(f"seed {seed}{' with slots' if has_slots else ''}: {' '.join(plan)}")
    site = Site(scene, rng, has_slots, rounds * SECONDS_PER_ROUND)
    steps = Steps(site, rng)
    for number, kind in enumerate(plan, 1):
        scene.say(f"step {number}: {kind}; {site.serving.build} serves with {len(site.serving.tasks)} tasks")
        try:
            steps.take(kind)
        except Failure as failure:
            raise type(failure)(f"seed {seed}, step {number} of {' '.join(plan[:number])}: {failure}") from failure
    site.clients.finish()
    scene.say(f"{len(site.clients.requests)} requests were judged")


@test(seconds=SECONDS_PER_ROUND)
def test_switch_keeps_the_site_up_through_good_and_bad_versions(scene):
    play(scene, SEED, rounds=1, has_slots=False)


def add_long_form(offset):
    def run(scene):
        play(scene, SEED + offset, LONG_ROUNDS, has_slots=offset % 2 == 0)
    run.__name__ = f"test_switch_keeps_the_site_up_with_further_seed_{offset}"
    globals()[run.__name__] = test(seconds=LONG_ROUNDS * SECONDS_PER_ROUND, home="long-switches")(run)


for further in range(1, LONG_SEEDS + 1):
    add_long_form(further)
