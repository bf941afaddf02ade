"""Assigns the interop tests to suites.

A test's subject is the name of its file without `test_` and `.py`. Each test belongs to one primary suite, its home,
which determines the build of shoal and the versions of HAProxy, serf and etcd that it runs with. The full run
(`.ci/run --all`) runs each test in its home, and repeats the subjects in AGAIN in other setups. The script test/long
runs the remaining combinations. The gate (`.ci/run`) runs only the tests that gate.txt names."""
import functools

from runner import gate

# A test's home comes from `@test(home=...)` if that is given, otherwise from SUBJECTS, and otherwise from FOLDERS.
FOLDERS = {"main": "cli etcd gossip haproxy process proxy rotation shares trust worker", "extra": "manual upgrade"}
SUBJECTS = {
    # These run on the release build, with the oldest HAProxy, serf and etcd (Debian 12's).
    "main": "ecs_tags install released",
    # These use the same setup as "main", but are slow, or need large packages or the binaries of earlier releases.
    "extra": """acme acme_challenges acme_recovery alerts background chaos cut ecs ecs_ipv6 examples first_https floor
        gvisor launchers look many_services mixed_cluster packaging page pairs passed_socket reference route_limits
        services sidecar_killed switch twin_whole_file verdicts worker_environment zoo""",
    # These run with the HAProxy, serf and etcd of Debian sid, because newer versions have more features to test, and
    # none of these tests is about a quirk of an old version.
    "newest": """acme_advice acme_limits address_reuse config_advice config_reading cookies eject etcd_auth
        etcd_faults etcd_modes etcd_proxy etcd_shares etcd_tls hold operator refusals releases reload_state reports
        retries server_options shares slots sorry storm twin""",
    # These test features that only the HAProxy in Debian experimental has.
    "experimental": "haproxy_3_4",
    # These make shoal parse data from other programs, so they run with ASan and UBSan. They use Debian 13's HAProxy,
    # serf and etcd.
    "sanitized": "events gossip_rules hostile serf_rules snapshot",
    # These need the static binaries for both architectures.
    "release": "crash hardening image pid1",
    # These run deployment platforms' own tools, which need root and are installed by test/setup/tools.
    "platforms": "compose distroless platform_files terraform",
    # These run programs that Debian lacks, behind or beside the proxy. test/setup/tools gets them from conda-forge and
    # npm.
    "third-party": "oauth2_proxy reference_auth socketio",
    "long-platforms": "compose_long kubernetes nomad terraform_apply",
}
# `test/run --release` runs these suites, with whichever versions of the programs are installed.
ORDINARY_HOMES = ("main", "extra", "newest", "sanitized", "release")
CI_HOMES = (*ORDINARY_HOMES, "experimental", "platforms", "third-party")
LONG_HOMES = ("long-deploys", "long-memory", "long-options", "long-pairs", "long-platforms", "long-rollouts",
              "long-switches", "long-twin", "long-variations", "long-zoo")

# These tests measure the release build's memory or allocations, or depend on its size.
MEASURING = "footprint idle process_limits".split()
# These tests check that no request fails while tasks start and stop or HAProxy reloads. They run with both the oldest
# and the newest versions of HAProxy, serf and etcd.
ZERO_FAILURE = "churn etcd_walk hand_over many_services old_process reload zero_drop".split()
# Each of these suites also runs the tests of these subjects, whose home is elsewhere.
AGAIN = {
    # The tests of ACME are repeated because lego's flags and files differ between versions.
    "newest": [*ZERO_FAILURE, "acme_challenges", "acme_recovery", "delivery_limit", "inheritance", "option_bounds"],
    # HAProxy 3.4 applies the header options by itself, and older versions do so with Lua.
    "experimental": """answers auth_connections delivery_limit first_https hand_over many_services memory option_bounds
        reference route_options session_tickets short_path zero_drop""".split(),
    # Together these cover most of src/app, which unit tests do not reach.
    "sanitized": """attach certificates etcd_sidecar option_bounds reread rotation route_peers share_stops
        status""".split(),
}
# These tests make shoal parse data from other programs, so they are worth running with sanitizers even if they are
# slow.
FOREIGN_INPUT = [*SUBJECTS["sanitized"].split(), "network", "serf_agent"]
# These tests never run with sanitizers, because they test other programs or properties of the release build.
NOT_SANITIZED = """crash examples gvisor hardening idle image process_limits reference released share_upgrade upgrade
    zoo""".split()
# test/long makes these tests run for longer, by setting SHOAL_TEST_SOAK.
WITH_LONG_PROFILE = "churn config_file cut cycles logs reload sidecar_killed".split()


def subject(test):
    return test.__module__.rpartition(".")[2].removeprefix("test_")


def home(test):
    """Returns the name of the test's primary suite, or None if it has none."""
    def find(table, name):
        return next((suite for suite, names in table.items() if name in names.split()), None)
    return test.shoal_test["home"] or find(SUBJECTS, subject(test)) or find(FOLDERS, test.__module__.split(".")[1])


def is_ordinary(test):
    return home(test) in ORDINARY_HOMES


def can_be_sanitized(test):
    """Returns true if the test suits the sanitized build. That build is too slow and large for measurements, and runs
    long tests only if they are in FOREIGN_INPUT."""
    marks = test.shoal_test
    return (is_ordinary(test) and not marks["alone"] and subject(test) not in NOT_SANITIZED and
            (marks["seconds"] <= 60 or subject(test) in FOREIGN_INPUT))


def can_be_unoptimised(test):
    """Returns true if the test suits the unoptimised build, which is slow, large and not static."""
    measures = test.shoal_test["alone"] or home(test) == "release" or subject(test) in MEASURING
    return is_ordinary(test) and not measures


def is_repeated_in(suite, test):
    suits_build = can_be_sanitized(test) if suite == "sanitized" else is_ordinary(test)
    return subject(test) in AGAIN.get(suite, ()) and suits_build


def needs_released_programs(test):
    return subject(test) in ("share_upgrade", "upgrade") or test.shoal_test["needs_released"]


SELECTIONS = {
    "all": is_ordinary,
    "all-unoptimised": can_be_unoptimised,
    "all-sanitized": can_be_sanitized,
    "upgrade": needs_released_programs,
    "soak": lambda test: subject(test) in (*WITH_LONG_PROFILE, *ZERO_FAILURE),
}
GATE_SUITES = ("quick", "promises")
SUITES = (*GATE_SUITES, *CI_HOMES, *LONG_HOMES, *SELECTIONS)
gate_names = functools.cache(gate.names)


def is_in(suite, name, test):
    if suite in GATE_SUITES:
        return name in gate_names(is_quick=suite == "quick")
    if suite in SELECTIONS:
        return SELECTIONS[suite](test)
    return home(test) == suite or is_repeated_in(suite, test)
