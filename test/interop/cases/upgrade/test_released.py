"""Tests that the current build keeps the settings, commands, output fields and file formats of the last release.

test/vectors/released records that release's interface. offer.py collects the same data from the current build."""
import os
import time

import offer
from rig import (ROOT, check, documents, offer_acme, offer_cluster, offer_options, offer_proxy, offer_shares,
                 offer_tokens, test)

SERVER_OPTIONS = ("check inter 2s fastinter 200 downinter 200 rise 1 fall 3 pool-max-conn -1 pool-purge-delay {} "
                  "observe layer4 error-limit 5 on-error mark-down")
# These defaults were unsafe, and CHANGELOG.md says how to get the former behaviour.
CLOSED = {"gossip.public_needs_key": {"false": "true"}, "task.listen": {"0.0.0.0:0": "0"},
          "gossip.allow": {"all addresses": "with a key, all addresses; without, private addresses, this host's and "
                                            "the seeds'"},
          "haproxy.eject": {"false": "true"},
          "haproxy.server_options": {SERVER_OPTIONS.format("5s"): SERVER_OPTIONS.format("100ms")}}
# This warning is gone, because shoal now prevents what it warned of.
RETIRED_EVENTS = {"a route exposes the protected pages of another"}


def default_today(key, released_default):
    changes = CLOSED.get(key, {})
    return next((now for then, now in changes.items() if then == released_default), released_default)


def differences(then, now):
    """Describes each entry of `then` that is missing or different in `now`. Extra entries in `now` are allowed."""
    # A written haproxy.cfg has today's default of haproxy.server_options.
    then = {name.replace("pool-purge-delay 5s", "pool-purge-delay 100ms"): value for name, value in then.items()}
    return [f"{name}: {value!r}, now {now.get(name, 'missing')!r}" for name, value in then.items()
            if now.get(name) != value]


def check_keeps_form(commit, part, now):
    """Checks that `now` has each entry that was recorded under `part` for the release."""
    wrong = differences(offer.released(commit)[part], now)
    check(not wrong, "\n".join(wrong))


@offer.for_each_release
@test(seconds=60)
def test_each_released_setting_has_its_flag_its_variable_and_its_default(scene, commit):
    then, now, defaults = offer.released(commit), offer.settings(), offer.defaults()
    for key, setting in then["settings"].items():
        check(key in now, f"{key} is gone")
        expected = {**setting, "default": default_today(key, setting["default"])}
        wrong = differences({name: expected[name] for name in ("flag", "variable", "default")}, now[key])
        check(not wrong, f"{key}: {wrong}")
        check(now[key]["for"] in (setting["for"], "both"), f"{key} was for {setting['for']}, now {now[key]['for']}")
    for role, values in then["defaults"].items():
        expected = {key: default_today(key, value) for key, value in values.items()}
        wrong = differences(expected, defaults[role])
        check(not wrong, f"a {role} without settings: {wrong}")


@offer.for_each_release
@test(seconds=60)
def test_each_value_that_the_release_took_is_taken_and_means_the_same(scene, commit):
    ways = offer.released(commit)["values"]
    for way in ways:
        value = offer.printed(way, scene.dir)
        check(value == way["printed"], f"the release took {way}; now it is {value!r}")
    scene.say(f"{len(ways)} values in files, variables and flags mean what they meant")


@offer.for_each_release
@test(seconds=60)
def test_each_released_command_has_its_flags_and_ends_with_its_status(scene, commit):
    then, now = offer.released(commit), offer.commands()
    for command, flags in then["commands"].items():
        gone = set(flags) - set(now.get(command, []))
        check(command in now and not gone, f"shoal {command} is gone, or its flags {sorted(gone)}")
    for end in then["ends"]:
        wrong = differences(end["answer"], offer.end_of(end["words"], scene.dir))
        check(not wrong, f"shoal {' '.join(end['words'])}: {wrong}")


@offer.for_each_release
@test(seconds=60)
def test_a_worker_gets_all_that_the_release_gave_it(scene, commit):
    now = offer.given_to_worker(scene)
    for way, given in offer.released(commit)["worker"].items():
        gone = set(given["variables"]) - set(now[way]["variables"])
        check(not gone, f"with worker.socket = {way} the worker had {gone}, too")
        check(now[way]["descriptors"] == given["descriptors"], f"with {way} it had {given}, now {now[way]}")


@offer.for_each_release
@test(seconds=120)
def test_each_released_answer_and_log_line_has_its_fields(scene, commit):
    then, stage = offer.released(commit), offer.Members(scene)
    for asked in then["answers"]:
        now = stage.ask_until(asked["of"], asked["words"], asked["answer"])
        wrong = differences(asked["answer"], now)
        check(not wrong, f"shoal {' '.join(asked['words'])}, asked of the {asked['of']}: {wrong}")
    check(stage.task.wait(30) == 0, "the task that was told to stop did not end with 0")
    now = offer.log_fields(scene.dir)
    both = now.keys() & then["log"].keys()
    check(len(both) > 15, f"the logs have only {both} in common")
    for event in both:
        wrong = differences(then["log"][event], now[event])
        check(not wrong, f"{event!r} in the log: {wrong}")


@offer.for_each_release
@test(seconds=20)
def test_the_log_has_each_event_of_the_release(scene, commit):
    released = set(offer.released(commit)["events"])
    check(len(released) > 300, f"only {len(released)} events were recorded")
    gone = released - documents.still_logged(released) - RETIRED_EVENTS
    check(not gone, f"the names of events must stay, and the source no longer has {gone}")


@offer.for_each_release
@test(seconds=150)
def test_released_routes_metrics_etcd_values_and_stored_files_keep_their_form(scene, commit):
    then = offer.released(commit)
    documented = offer_cluster.documented_metrics(os.path.join(ROOT, "docs", "reference", "metrics.md"))
    wrong = differences(then["metrics"], documented)
    check(not wrong, f"docs/reference/metrics.md: {wrong}")
    cluster = offer_cluster.FullCluster(scene)
    until = time.monotonic() + 40  # The files and some fields take a while to appear.
    while wrong := differences(then["cluster"], cluster.offer()):
        check(time.monotonic() < until, "\n".join(wrong))
        time.sleep(1)
    for event, now in offer.log_fields(scene.dir).items():
        wrong = differences(then["log"].get(event, {}), now)
        check(not wrong, f"{event!r} in the log: {wrong}")


@offer.for_each_release
@test(seconds=120)
def test_released_share_rules_keep_their_form_in_etcd_in_files_and_in_answers(scene, commit):
    check_keeps_form(commit, "shares", offer_shares.shares(scene))


@offer.for_each_release
@test(seconds=90)
def test_a_proxy_keeps_the_released_form_of_its_files_and_answers(scene, commit):
    check_keeps_form(commit, "proxy", offer_proxy.FullProxy(scene).offer())


@offer.for_each_release
@test(seconds=90)
def test_route_options_a_maintenance_and_the_local_authority_keep_their_released_form(scene, commit):
    check_keeps_form(commit, "options", offer_options.OptionsProxy(scene).offer())


@offer.for_each_release
@test(seconds=90)
def test_trust_dir_and_the_token_commands_keep_their_released_form(scene, commit):
    check_keeps_form(commit, "tokens", offer_tokens.TokenCluster(scene).offer())


@offer.for_each_release
@test(seconds=180, home="extra")
def test_acme_dir_and_the_certificate_commands_keep_their_released_form(scene, commit):
    check_keeps_form(commit, "acme", offer_acme.AcmeProxy(scene).offer())
