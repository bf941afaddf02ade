"""Tests that the current build takes over a released `shoal share` rule with its record of the running versions."""
import time

import offer
from rig import SHOAL, test
from rig.released import program_of
from rig.shares.services import Service, Site, side_by_side
from rig.shares.versions import CASES, TO_FIND_TASKS, check_only, interrupted_by, replace_sidecar, start


def switch_to(program, site):
    site.program = program
    replace_sidecar(site)


def upgrade_with_record(scene, commit, **options):
    """In one case an old version returns after the upgrade, and in the other a new version already runs before it."""
    cases = {name: CASES[name] for name in ("vacancy", "successor")}
    side_by_side(scene, interrupted_by(lambda site: switch_to(SHOAL, site), cases), program=program_of(commit),
                 **options)


@offer.for_each_release
@test(seconds=180, needs_released=True)
def test_the_record_of_versions_comes_from_released_tasks(scene, commit):
    upgrade_with_record(scene, commit)


@offer.for_each_release
@test(seconds=180, needs_released=True)
def test_the_record_of_versions_comes_from_a_released_rule_in_etcd(scene, commit):
    upgrade_with_record(scene, commit, by_etcd=True)


@offer.for_each_release
@test(seconds=120, needs_released=True)
def test_the_record_of_versions_comes_from_a_released_state_file(scene, commit):
    file = scene.path("pool.json")
    site = Site(scene, ["web"], program=program_of(commit), more={"haproxy": {"state_file": file}})
    service = Service(site, "web")
    tasks = start(service, "v1") + start(service, "v2")
    service.share("v2", "100%")
    # No task survives that could hand the rule to the next sidecar.
    service.stop(tasks)
    site.sidecar.stop()
    site.program = site.sidecar.binary = SHOAL
    site.sidecar.start()
    chosen = start(service, "v2", 2)
    time.sleep(TO_FIND_TASKS)
    # A sidecar without the record would take v1 for a new version, and give it the place of the stopped task.
    start(service, "v1")
    service.stop(chosen[:1])
    check_only(service, "v2")
