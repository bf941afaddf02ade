"""Which interop tests run where. A subject is the name of a file of tests without `test_` and `.py`."""

# Left to `test/run --all`, because they need large packages or other builds of shoal. Any other file is a main one.
EXTRA = """background chaos demo documents ecs examples image launchers look packaging page passed_socket
    services share_upgrade upgrade worker_environment zoo""".split()
# The deployment files on real platform tools, which need root and test/tools. In no other suite: CI runs the first
# list, test/long both.
PLATFORMS = "compose platform_files terraform".split()
LONG_PLATFORMS = "compose_long kubernetes nomad terraform_apply".split()
# HAProxy's version has a say.
OF_HAPROXY = """accept address_reuse blockers check churn config_advice config_file config_reading cookies documents
    dry_run external_check hand_over haproxy_answers haproxy_versions hold migrating old_process operator refusals
    reload reload_state renewal restart rotation server_options services sidecar_killed look reports retries slots sorry
    status stop storm silent_host supervised traps twin worker_restart zero_drop eject drained shares wait
    releases""".split()
# serf's version has a say.
OF_SERF = "events gossip_rules hostile join keys mixed_cluster network rpc serf_agent serf_rules snapshot".split()
# Bytes of other programs come in: worth the sanitizers however long they take.
FOREIGN_INPUT = "events gossip_rules hostile network serf_agent snapshot".split()
# About other programs than shoal, or about the release build.
NOT_SANITIZED = "crash examples hardening process_limits released share_upgrade upgrade zoo".split()
# A variable makes them longer; test/long sets it.
WITH_LONG_PROFILE = "churn config_file cut cycles logs reload sidecar_killed".split()


def subject(test):
    return test.__module__.rpartition(".")[2].removeprefix("test_")


def uses_etcd(test):
    """By the name of the test or of its file. Outside OF_HAPROXY, a test that starts etcd has to say so there."""
    return "etcd" in subject(test) or "etcd" in test.__name__


def is_sanitized(test):
    """That program is slow and large: not the tests that measure, nor the long ones."""
    marks = test.shoal_test
    return (not marks["alone"] and subject(test) not in NOT_SANITIZED and
            not test.__name__.startswith("test_image_") and
            (marks["seconds"] <= 60 or subject(test) in FOREIGN_INPUT))


PROGRAM_SUITES = {
    "all": lambda test: True,
    "main": lambda test: subject(test) not in EXTRA,
    "extra": lambda test: subject(test) in EXTRA,
    # For the newest HAProxy and etcd.
    "haproxy": lambda test: subject(test) in OF_HAPROXY or uses_etcd(test) or "chaos_with" in test.__name__,
    "etcd": uses_etcd,
    "upgrade": lambda test: subject(test) in ("share_upgrade", "upgrade"),
    "release": lambda test: subject(test) in ("crash", "hardening", "image", "pid1"),
    "soak": lambda test: subject(test) in WITH_LONG_PROFILE,
    "sanitized": is_sanitized,
    # Together with `sanitized`, all that matters on another Debian's serf.
    "unsanitized": lambda test: subject(test) in OF_SERF and not is_sanitized(test),
}


def is_of_platforms(test):
    return subject(test) in PLATFORMS + LONG_PLATFORMS


def without_platforms(suite):
    return lambda test: not is_of_platforms(test) and suite(test)


SUITES = {name: without_platforms(suite) for name, suite in PROGRAM_SUITES.items()} | {
    "platforms": lambda test: subject(test) in PLATFORMS,
    "all-platforms": is_of_platforms,
}
