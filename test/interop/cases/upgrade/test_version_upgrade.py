"""Tests that the current build and earlier releases follow each other's `shoal share` rules.

A rule of the current build also records which application versions were running when it was set. A rule of 6494ee9 has
no such record. Later releases have it, and the current build must read theirs."""
import time

import offer
from rig import SHOAL, test
from rig.released import program_of
from rig.shares.services import Service, Site, side_by_side
from rig.shares.versions import (CASES, TO_FIND_TASKS, age_state_file, check_only, interrupted_by, replace_sidecar,
                                 set_share, start, wait_served_by)

RELEASE = "6494ee9"


def switch_to(program, site):
    site.program = program
    replace_sidecar(site)


def restart_standby_first(service):
    service.stop([task for version in ("v1", "v2") for task in service.tasks.pop(version)])
    start(service, "v1")
    wait_served_by(service, "v1")
    start(service, "v2")
    wait_served_by(service, "v2")


def upgrade_and_return(scene, **options):
    released = program_of(RELEASE)
    site = Site(scene, ["switched", "rollback"], program=released, **options)
    switched, rollback = Service(site, "switched"), Service(site, "rollback")
    for service, percent in ((switched, "100%"), (rollback, "0%")):
        start(service, "v1")
        start(service, "v2")
        set_share(service, "v2", percent)

    switch_to(SHOAL, site)
    check_only(switched, "v2")
    check_only(rollback, "v1")
    restart_standby_first(switched)
    set_share(rollback, "v3", "0%")
    start(rollback, "v3")
    rollback.stop(rollback.tasks["v1"])
    check_only(rollback, "v3")
    set_share(rollback, "v3", "100%")
    set_share(switched, "v2", "0%")

    switch_to(released, site)
    check_only(switched, "v1")
    check_only(rollback, "v3")
    switched.share("v2", "100%")
    check_only(switched, "v2")


@test(seconds=180, needs_released=True)
def test_versions_keep_their_roles_through_an_upgrade_and_the_way_back(scene):
    upgrade_and_return(scene)


@test(seconds=180, needs_released=True)
def test_versions_keep_their_roles_through_an_upgrade_and_the_way_back_by_etcd(scene):
    upgrade_and_return(scene, by_etcd=True)


@test(seconds=120, needs_released=True)
def test_versions_keep_their_roles_by_the_state_file_of_the_other_program(scene):
    released, file = program_of(RELEASE), scene.path("pool.json")
    site = Site(scene, ["web"], program=released, more={"haproxy": {"state_file": file}})
    service = Service(site, "web")
    tasks = start(service, "v1") + start(service, "v2")
    # `minutes` is the simulated age of the state file. It is 0 for the downgrade, because 6494ee9 ignores old files.
    for percent, chosen, next_program, minutes in (("0%", "v1", SHOAL, 11), ("100%", "v2", released, 0)):
        service.share("v2", percent)
        service.stop(tasks)
        site.haproxy.kill()
        site.sidecar.stop()
        age_state_file(file, minutes)
        site.program = site.sidecar.binary = next_program
        site.haproxy.start()
        site.sidecar.start()
        tasks = start(service, chosen) + start(service, "v2" if chosen == "v1" else "v1")
        check_only(service, chosen)


@test(seconds=180, needs_released=True)
def test_versions_keep_their_roles_beside_a_released_sidecar_and_released_tasks(scene):
    """Members that run 6494ee9 forward a rule without its record of running versions.

    Their incomplete copy must not replace the complete rule."""
    released = program_of(RELEASE)

    def add_released_members(site):
        haproxy = scene.haproxy(name="haproxy-released", pools=list(cases))
        sidecar = scene.sidecar(haproxy, "released", start=False,
                                more={"gossip": {"join": [site.sidecar.gossip], "profile": "lan"}})
        sidecar.binary = released
        sidecar.start()
        for backend in cases:
            sidecar.log.wait_for(f"share rule in force.*{backend}", 40)
        replace_sidecar(site)
        site.program = released

    # Skip the case `restart`, which stops all tasks of the chosen version. When that happens, a 6494ee9 sidecar cancels
    # that version's percentage for the whole cluster.
    cases = {name: case for name, case in CASES.items() if name != "restart"}
    side_by_side(scene, interrupted_by(add_released_members, cases))


def upgrade_with_record(scene, commit, **options):
    """In one case an old version returns after the upgrade, and in the other a new version already runs before it."""
    cases = {name: CASES[name] for name in ("vacancy", "successor")}
    side_by_side(scene, interrupted_by(lambda site: switch_to(SHOAL, site), cases), program=program_of(commit),
                 **options)


@offer.for_releases_with_options
@test(seconds=180, needs_released=True)
def test_the_record_of_versions_comes_from_released_tasks(scene, commit):
    upgrade_with_record(scene, commit)


@offer.for_releases_with_options
@test(seconds=180, needs_released=True)
def test_the_record_of_versions_comes_from_a_released_rule_in_etcd(scene, commit):
    upgrade_with_record(scene, commit, by_etcd=True)


@offer.for_releases_with_options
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
