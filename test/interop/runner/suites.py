"""Which interop tests run where. A subject is the name of a file of tests without `test_` and `.py`.

Each test has one home: the suite that runs it on the build and the versions that suit it. In CI only ZERO_FAILURE,
EXPERIMENTAL_AGAIN and SANITIZED_AGAIN run a second time. test/long has all other repeats.
"""

# A test's home is the one that its `@test` names, else that of its subject, else that of its folder.
FOLDERS = {"main": "cli etcd gossip haproxy process proxy rotation shares worker", "extra": "manual upgrade"}
SUBJECTS = {
    # test/run --release: the release, with Debian 12's HAProxy, serf and etcd, which are the oldest.
    "main": "ecs_tags install released",
    # The same, but they need large packages or the released programs, or take long.
    "extra": """acme background chaos cut ecs examples first_https floor gvisor launchers look many_services
        mixed_cluster packaging page pairs passed_socket reference route_limits services sidecar_killed
        twin_whole_file worker_environment zoo""",
    # With sid's programs: newer ones have more for these to look at, and no quirk of the oldest is their point.
    "newest": """address_reuse config_advice config_reading cookies eject etcd_auth etcd_faults etcd_modes etcd_proxy
        etcd_shares etcd_tls hold operator refusals releases reload_state reports retries server_options shares slots
        sorry storm twin""",
    # With experimental's HAProxy, which alone has what they try.
    "experimental": "haproxy_3_4",
    # With ASan, UBSan and Debian 13's programs: bytes of other programs come in.
    "sanitized": "events gossip_rules hostile serf_rules snapshot",
    # With the static programs for both architectures.
    "release": "crash hardening image pid1",
    # With the platforms' own tools, which need root and test/tools.
    "platforms": "compose platform_files terraform",
    "long-platforms": "compose_long kubernetes nomad terraform_apply",
}
# What `test/run --all` runs, with whatever is installed.
ORDINARY_HOMES = ("main", "extra", "newest", "sanitized", "release")
CI_HOMES = (*ORDINARY_HOMES, "experimental", "platforms")
LONG_HOMES = ("long-deploys", "long-pairs", "long-platforms", "long-rollouts", "long-twin", "long-variations",
              "long-zoo")

# test/run runs these on the quick build. They cover shoal's main job: a server enters HAProxy's rotation when it is
# ready, and leaves it without a failed request, by gossip and by etcd, behind a sidecar and behind `shoal proxy`.
QUICK = """accept attach churn drained etcd_walk first_steps hand_over leave local minimal_task proxy_start recorded
    reload restart rotation routes serf_agent share_status share_stops status stop stop_signals wait worker_restart
    zero_drop""".split()
# These measure the release's memory or allocations, or rely on its size.
MEASURING = "footprint idle process_limits".split()
# No request fails while tasks come and go, or HAProxy reloads: on the oldest versions, and again on the newest.
ZERO_FAILURE = "churn etcd_walk hand_over many_services old_process reload zero_drop".split()
# The few that run on experimental's HAProxy, too.
EXPERIMENTAL_AGAIN = "first_https hand_over many_services reference zero_drop".split()
# Between them they pass through most of src/app, which unit tests do not reach.
SANITIZED_AGAIN = "attach certificates etcd_sidecar reread rotation route_peers share_stops status".split()
# Worth the sanitizers however long they take.
FOREIGN_INPUT = [*SUBJECTS["sanitized"].split(), "network", "serf_agent"]
# About other programs than shoal, or about the release build.
NOT_SANITIZED = """crash examples gvisor hardening idle image process_limits reference released share_upgrade upgrade
    zoo""".split()
# A variable makes them longer; test/long sets it.
WITH_LONG_PROFILE = "churn config_file cut cycles logs reload sidecar_killed".split()


def subject(test):
    return test.__module__.rpartition(".")[2].removeprefix("test_")


def home(test):
    """None if no part would run it."""
    def find(table, name):
        return next((suite for suite, names in table.items() if name in names.split()), None)
    return test.shoal_test["home"] or find(SUBJECTS, subject(test)) or find(FOLDERS, test.__module__.split(".")[1])


def is_ordinary(test):
    return home(test) in ORDINARY_HOMES


def can_be_sanitized(test):
    """That program is slow and large: not the tests that measure, nor the long ones."""
    marks = test.shoal_test
    return (is_ordinary(test) and not marks["alone"] and subject(test) not in NOT_SANITIZED and
            (marks["seconds"] <= 60 or subject(test) in FOREIGN_INPUT))


def can_be_unoptimised(test):
    """The quick build is slow, large and not static, so it does not suit the tests that measure the release."""
    measures = test.shoal_test["alone"] or home(test) == "release" or subject(test) in MEASURING
    return is_ordinary(test) and not measures


def is_quick(test):
    """Tests with another home than `main` would need large packages, or a build of each released program."""
    return subject(test) in QUICK and home(test) == "main" and can_be_unoptimised(test)


def needs_released_programs(test):
    return subject(test) in ("share_upgrade", "upgrade") or test.shoal_test["needs_released"]


SUITES = {name: lambda test, name=name: home(test) == name for name in (*CI_HOMES, *LONG_HOMES)} | {
    "all": is_ordinary,
    "quick": is_quick,
    "all-unoptimised": can_be_unoptimised,
    "zero-failure": lambda test: subject(test) in ZERO_FAILURE,
    "experimental-again": lambda test: subject(test) in EXPERIMENTAL_AGAIN and is_ordinary(test),
    "sanitized-again": lambda test: subject(test) in SANITIZED_AGAIN and can_be_sanitized(test),
    "all-sanitized": can_be_sanitized,
    "etcd": lambda test: is_ordinary(test) and "etcd" in subject(test) + test.__name__,
    "upgrade": needs_released_programs,
    "soak": lambda test: subject(test) in WITH_LONG_PROFILE,
}
