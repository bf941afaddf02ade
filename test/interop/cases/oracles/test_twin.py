"""The twin test on the rows of rig/twin/table.py: a sample in CI, and every row in every way in test/long.

With SHOAL_TEST_TWIN=all random events also follow a row's own: SHOAL_TEST_SEED chooses them, and
SHOAL_TEST_TWIN_EVENTS how many.
"""
import dataclasses
import os
import re

from rig import SEED, check, test
from rig.released import program_of
from rig.twin import compare as twin, keywords as twin_keywords, table as twin_table
from rig.twin.events import random_script
from rig.twin.pair import Pair
from rig.twin.table import DEFAULT_SERVER, EXAMPLES, FILE, INHERIT, OPTIONS, RELOAD, SLOTS

RUNS_ALL = os.environ.get("SHOAL_TEST_TWIN") == "all"
EVENTS = int(os.environ.get("SHOAL_TEST_TWIN_EVENTS", "3"))
PATIENCE = float(os.environ.get("SHOAL_TEST_TWIN_PATIENCE", "30"))  # Seconds. Only a failing case uses them up.

# Faults of the release a81b911: (row, way) -> what the twin test says about it.
RELEASED_FAULTS = {
    ("slowstart", OPTIONS): "right at `reload`: capacity",
    ("check_port", OPTIONS): "during `reload`: outcomes",
    ("httpchk_unverified", OPTIONS): "during `start-sick d`",
    ("httpchk", OPTIONS): "a needless finding",
    ("dynamic_cookie", OPTIONS): "reload: affinity",
    ("stick_on", OPTIONS): "reload: affinity",
    ("by_hand", OPTIONS): "reload: shares",
    ("state_file", SLOTS): "no finding names",
    ("cut", OPTIONS): "reload: status",
    ("ssl", DEFAULT_SERVER): "no finding names ssl",
    ("send_proxy_v2", DEFAULT_SERVER): "no finding names send-proxy-v2",
    ("ssl", OPTIONS): "start: status",
    ("send_proxy_v2", OPTIONS): "start: status",
    ("light_neighbour", OPTIONS): "start: shares",
    ("hash_key", OPTIONS): "not on the list",
    ("source", OPTIONS): "not on the list",
    ("proxy_v2_options", OPTIONS): "not on the list",
    ("allow_0rtt", OPTIONS): "not on the list",
    ("no_ssl", OPTIONS): "not on the list",
    ("hash_uri", OPTIONS): "restart a: keys moved",
}
SAMPLE = [*RELEASED_FAULTS, ("ssl", INHERIT), ("state_file_for_slots", SLOTS), ("tcp", OPTIONS),
          ("maxconn", FILE), ("no_retries", OPTIONS),
          *(("shipped", way) for way in (OPTIONS, SLOTS, FILE, RELOAD))]


def add(name, function, **marks):
    function.__name__ = f"test_twin_{name}"
    globals()[function.__name__] = test(seconds=240, **marks)(function)


def case(example, way):
    def run(scene):
        count = EVENTS if RUNS_ALL or not example.script else 0
        script = random_script(f"{SEED} {example.name} {way}", count, example.script,
                               example.random_events_without(way))
        scene.say(f"seed {SEED}: {script}")
        faults = twin.run(Pair(scene, example, way), script, PATIENCE)
        check(not faults, "\n".join(f"FAULT {fault}" for fault in faults))
    return run


def expect_fault(faults, pattern):
    check(any(re.search(pattern, fault) for fault in faults), f"/{pattern}/ was not found: {faults}")


def released_case(example, way, pattern):
    def run(scene):
        pair = Pair(scene, example, way, program_of("a81b911"))
        expect_fault(twin.run(pair, example.script, 5), pattern)
    return run


def add_cases():
    for example in EXAMPLES.values():
        for way in example.ways(twin_keywords.VERSION):
            is_sampled = (example.name, way) in SAMPLE
            add(f"{example.name}_by_{way}", case(example, way), home=None if is_sampled else "long-twin")
            if pattern := RELEASED_FAULTS.get((example.name, way)):
                add(f"finds_the_released_fault_with_{example.name}_by_{way}", released_case(example, way, pattern),
                    needs_released=True)


add_cases()


@test(seconds=120)
def test_twin_finds_words_that_only_the_static_lines_have(scene):
    example = dataclasses.replace(EXAMPLES["shipped"], static_words="maxconn 2 send-proxy")
    faults = twin.run(Pair(scene, example, OPTIONS), "", PATIENCE)
    for pattern in ("start: connection", "start: capacity"):
        expect_fault(faults, pattern)


@test(seconds=120)
def test_twin_finds_a_server_that_only_one_side_has_lost(scene):
    def plant(pair):
        pair.shoal.by_hand("set server {} state maint", pair.shoal.server_of("a").name)
    expect_fault(twin.run(Pair(scene, EXAMPLES["shipped"], OPTIONS), "", PATIENCE, plant), "start: shares")


@test(seconds=120)
def test_twin_finds_a_row_that_is_reported_only_in_the_table(scene):
    example = dataclasses.replace(EXAMPLES["maxconn"], reported=(OPTIONS,))
    expect_fault(twin.run(Pair(scene, example, OPTIONS), "", 10), "no finding names maxconn")


@test(seconds=60)
def test_twin_table_has_every_keyword_of_the_installed_haproxy(scene):
    servers, backends = twin_keywords.of_servers(), twin_keywords.of_backends()
    check({"check", "ssl"} <= servers and "option persist" in backends, "HAProxy's lists have another form")
    check("balance" in backends or not RUNS_ALL, f"no keywords in {twin_keywords.MANUAL}")
    missing = [*servers - twin_table.keywords_of(twin_table.SERVER_ROWS, twin_table.IRRELEVANT_SERVER),
               *backends - twin_table.keywords_of(twin_table.BACKEND_ROWS, twin_table.IRRELEVANT_BACKEND)]
    scene.say(f"{len(servers)} keywords of servers, {len(backends)} of backends; not in the table: {missing}")
    # Their updates must not break CI.
    is_moving = os.environ.get("SHOAL_TEST_PARTNER", "").endswith(("/sid", "/experimental"))
    check(not missing or is_moving and not RUNS_ALL, f"twin/table.py lacks {sorted(missing)}")
