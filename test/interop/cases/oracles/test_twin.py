"""Runs the twin test, which compares a HAProxy that shoal manages with a HAProxy that has static `server` lines.

Both go through the same script of events, such as reloads and stops, and must behave alike. A case combines a row of
rig/twin/table.py, which is a sample configuration, with a way of applying it, such as through `default-server`. CI runs
a sample of the cases, and test/long runs the rest.

SHOAL_TEST_TWIN=all appends random events to each script, and SHOAL_TEST_TWIN_EVENTS sets their number. SHOAL_TEST_SEED
determines those events, the order of HAProxy's rules, and which options go into `default-server`."""
import dataclasses
import os
import pathlib
import re

from rig import SEED, check, test
from rig.chaos.limits import is_stated
from rig.twin import keywords as twin_keywords, table as twin_table
from rig.twin.compare import Twin
from rig.twin.events import random_script
from rig.twin.limits import Limit
from rig.twin.pair import Pair
from rig.twin.table import DEFAULT_SERVER, EXAMPLES, FILE, INHERIT, OPTIONS, PLAIN, RELOAD, SLOTS

RUNS_ALL = os.environ.get("SHOAL_TEST_TWIN") == "all"
EVENTS = int(os.environ.get("SHOAL_TEST_TWIN_EVENTS", "3"))
# shoal gets this many seconds to react to an event. Only a failing case waits that long.
PATIENCE = float(os.environ.get("SHOAL_TEST_TWIN_PATIENCE", "30"))
# Rows without their own script use this one. Stopping the task `a` after a reload makes the old HAProxy process's
# servers out of date, so that process has to forward its clients' requests to the new process.
DEFAULT_SCRIPT = "reload, stop a"

# CI runs these (row, way) cases. shoal has once failed most of them.
SAMPLE = [*((row, OPTIONS) for row in """slowstart check_port httpchk_unverified httpchk dynamic_cookie stick_on by_hand
                                         cut ssl send_proxy_v2 light_neighbour hash_uri hash_key""".split()),
          ("state_file", SLOTS), ("ssl", DEFAULT_SERVER), ("send_proxy_v2", DEFAULT_SERVER),
          ("ssl", INHERIT), ("tcp", PLAIN), ("maxconn", FILE), ("no_retries", OPTIONS),
          ("on_marked_down_with_slots", DEFAULT_SERVER),
          *(("shipped", way) for way in (OPTIONS, SLOTS, FILE, RELOAD, PLAIN))]


def add(name, function, **marks):
    function.__name__ = f"test_twin_{name}"
    globals()[function.__name__] = test(seconds=240, **marks)(function)


def case(example, way):
    def run(scene):
        count = EVENTS if RUNS_ALL and example.has_random_events else 0
        script = random_script(f"{SEED} {example.name} {way}", count, example.script or DEFAULT_SCRIPT,
                               example.random_events_without(way))
        scene.say(f"seed {SEED}: {script}")
        twin = Twin(Pair(scene, example, way), PATIENCE)
        for _ in twin.stages(script):
            if twin.has_differed:
                break  # Once the two HAProxies have diverged, later comparisons are meaningless.
        check(not twin.faults, "\n".join(f"FAULT {fault}" for fault in twin.faults))
    return run


def expect_faults(twin, script, *patterns, plant=None):
    """Runs `script` until each pattern has matched a reported fault. `plant`, if given, is called before the first
    comparison to introduce a fault."""
    for stage in twin.stages(script):
        if plant and stage == "patch":
            plant(twin.pair)
        patterns = [pattern for pattern in patterns if not any(re.search(pattern, fault) for fault in twin.faults)]
        if not patterns:
            break
    check(not patterns, f"{patterns} not found in: {twin.faults}")


def rewrite(path, pattern, replacement):
    text, found = re.subn(pattern, replacement, pathlib.Path(path).read_text("utf-8"))
    check(found, f"{path} has no /{pattern}/")
    pathlib.Path(path).write_text(text, "utf-8")


def add_cases():
    for example in EXAMPLES.values():
        for way in example.ways(twin_keywords.VERSION):
            is_sampled = (example.name, way) in SAMPLE
            add(f"{example.name}_by_{way}", case(example, way), home=None if is_sampled else "long-twin")


add_cases()


@test(seconds=120)
def test_twin_finds_words_that_only_the_static_lines_have_whatever_the_limits(scene):
    example = dataclasses.replace(EXAMPLES["shipped"], static_words="maxconn 2 send-proxy",
                                  limits=dict.fromkeys(Limit, (OPTIONS,)))
    expect_faults(Twin(Pair(scene, example, OPTIONS), PATIENCE), "", "start: connection", "start: capacity")


@test(seconds=120)
def test_twin_finds_a_server_that_only_one_side_has_lost_in_either_backend(scene):
    def plant(pair):
        for server in (pair.shoal.server_of("a"), *pair.shoal.servers(twin_table.SECOND)):
            pair.shoal.tell(f"set server {server.backend}/{server.name} state maint")
    expect_faults(Twin(Pair(scene, EXAMPLES["shipped"], OPTIONS), PATIENCE), "", "start: shares",
                  "start: second backend", plant=plant)


@test(seconds=120)
def test_twin_finds_a_row_that_is_reported_only_in_the_table(scene):
    example = dataclasses.replace(EXAMPLES["maxconn"], reported=(OPTIONS,))
    expect_faults(Twin(Pair(scene, example, OPTIONS), 5), "", "no finding names maxconn", "the finding has no patch")


@test(seconds=120)
def test_twin_finds_a_patch_that_warns_and_cuts_requests_although_a_finding_says_so(scene):
    def spoil(pair):
        rewrite(pair.shoal.config, r"(?m)^ +server-template .*",
                r"\g<0> on-marked-down shutdown-sessions\n    http-request deny if FALSE")
    twin = Twin(Pair(scene, EXAMPLES["on_marked_down"], SLOTS), PATIENCE, spoil)
    expect_faults(twin, "stop a", "a new warning", "a second diff", "stop a: requests that were cut",
                  "stop a: websockets that were cut")


@test(seconds=120)
def test_twin_finds_rules_that_run_twice_for_an_idle_client(scene):
    def spoil(pair):
        rewrite(pair.shoal.config, r"http-response allow if .*", r"\g<0> FALSE")
    twin = Twin(Pair(scene, EXAMPLES["replaced"], PLAIN), PATIENCE, spoil)
    expect_faults(twin, twin.example.script, "connection of idle clients.*third, third")


@test(seconds=120, home="long-twin")
def test_twin_finds_an_old_process_that_keeps_its_clients_from_the_new_tasks(scene):
    example = dataclasses.replace(EXAMPLES["replaced"], edits=((r"use-server next if", r"\g<0> FALSE"),))
    expect_faults(Twin(Pair(scene, example, OPTIONS), PATIENCE), example.script, "end: status of idle clients.*503")


@test(seconds=120, home="long-twin")
def test_twin_finds_a_patch_that_ends_the_old_process_too_soon(scene):
    twin = Twin(Pair(scene, EXAMPLES["hard_stop"], OPTIONS), PATIENCE,
                lambda pair: rewrite(pair.shoal.config, r"hard-stop-after \S+", "hard-stop-after 1s"))
    expect_faults(twin, "reload, wait 3", "websockets that were cut", "status of idle clients.*no answer")


@test(seconds=120, home="long-twin")
def test_twin_finds_a_patch_that_leaves_clients_with_a_stopped_task(scene):
    twin = Twin(Pair(scene, EXAMPLES["persist"], OPTIONS), PATIENCE,
                lambda pair: rewrite(pair.shoal.config, "no option persist", "option persist"))
    expect_faults(twin, "stop b", "stop b: affinity")


@test(seconds=120, home="long-twin")
def test_twin_finds_a_stop_that_does_not_wait_for_its_request(scene):
    def plant(pair):
        task = pair.tasks["a"]
        task.signal = lambda _: task.kill()
    expect_faults(Twin(Pair(scene, EXAMPLES["shipped"], OPTIONS), 5), "stop a", "with a request in flight", plant=plant)


@test(seconds=60)
def test_twin_limits_are_in_the_manual_and_in_the_table(scene):
    missing = [f"{limit.section}: {limit.words}" for limit in Limit if not is_stated(limit.section, limit.words)]
    check(not missing, f"the manual does not say: {missing}")
    unused = set(Limit).difference(*(example.limits for example in EXAMPLES.values()))
    check(not unused, f"no row has {unused}")
    cases = [set(row.limits_in(way)) for row in EXAMPLES.values() for way in row.ways(twin_keywords.VERSION)]
    refusals = sum(bool(limits & {Limit.RESERVED_OPTION, Limit.FILE_ONLY_OPTION}) for limits in cases)
    scene.say(f"of {len(cases)} cases {refusals} are refused, and {sum(map(bool, cases)) - refusals} have a limit")


@test(seconds=60)
def test_twin_table_has_every_keyword_of_the_installed_haproxy(scene):
    servers, backends = twin_keywords.of_servers(), twin_keywords.of_backends()
    check({"check", "ssl"} <= servers and "option persist" in backends, "HAProxy's lists have another form")
    check("balance" in backends or not RUNS_ALL, f"no keywords in {twin_keywords.MANUAL}")
    missing = [*servers - twin_table.keywords_of(twin_table.SERVER_ROWS, twin_table.IRRELEVANT_SERVER),
               *backends - twin_table.keywords_of(twin_table.BACKEND_ROWS, twin_table.IRRELEVANT_BACKEND)]
    scene.say(f"{len(servers)} keywords of servers, {len(backends)} of backends; not in the table: {missing}")
    # HAProxy can gain keywords at any time in Debian sid and experimental, and that must not break CI.
    is_moving = os.environ.get("SHOAL_TEST_PARTNER", "").endswith(("/sid", "/experimental"))
    check(not missing or is_moving and not RUNS_ALL, f"twin/table.py lacks {sorted(missing)}")
