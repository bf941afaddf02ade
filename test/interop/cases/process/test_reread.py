"""Tests that SIGHUP rereads the settings file. shoal must apply the settings that can change at run time, log those
that need a restart, and change nothing if the file has an error."""
import json

from rig import POOL, check, free_port, hold_true, test, toml_text, wait_until
from rig.cli.settings_file import rewrite


@test(seconds=90)
def test_a_sidecar_takes_over_backends_members_options_and_the_log_level(scene):
    haproxy = scene.haproxy(pools=(POOL, "api"))
    proxy = scene.sidecar(haproxy, more={"haproxy": {"backend": None, "default_backend": POOL, "backends": [POOL]},
                                         "log": {"level": "info"}})
    scene.task(proxy, "web")
    api = scene.task(proxy, "api", more={"task": {"backend": "api"}, "node": {"tags": {"team": "api"}}})
    haproxy.wait_in_rotation("web")
    api.log.wait_for("is not in the sidecar's haproxy.backends", 15)
    keys = {"haproxy": {"backend": None, "default_backend": POOL, "backends": [POOL, "api"], "removal_floor": "20%",
                        "server_prefix": "other-"}, "log": {"level": "warn"}}
    mark = rewrite(proxy, keys)
    proxy.log.wait_for("SIGHUP: changed settings need a restart", 10, since=mark)
    later = proxy.log.mark()
    haproxy.wait_in_rotation("api", pool="api", timeout=40)
    check(proxy.log.find('"settings":"haproxy.server_prefix"', since=mark), "what needs a restart is not named alone")
    check(proxy.log.count('"level":"info"', since=later) == 0, "the log's level is as before")
    events = proxy.command("events")
    check("haproxy.backends, haproxy.removal_floor, log.level" in events, f"what was taken is not told: {events}")
    check(haproxy.server_of("web").name.startswith("shoal-"), "a setting that cannot change has")

    # Restrict the backend's members by a tag that the sidecar's settings have not mentioned before.
    rules = {**keys, "haproxy.backend.api": {"members": ["tag team=web"]}}
    rewrite(proxy, rules)
    wait_until(
        lambda: not haproxy.in_rotation("api", pool="api"), 15, "api may not join any more")
    rewrite(proxy, {**keys, "haproxy.backend.api": {"members": ["tag team=api"], "server_options": "check inter 7s"}})
    haproxy.wait_in_rotation("api", pool="api", timeout=40)
    check(haproxy.in_rotation("web"), "web was touched")


@test(seconds=60)
def test_a_change_that_needs_a_restart_is_not_also_called_nothing_new(scene):
    proxy = scene.sidecar(scene.haproxy())
    proxy.log.wait_for("HAProxy connected", 15)
    for _ in range(2):  # The second SIGHUP must report the pending change again.
        mark = rewrite(proxy, {"haproxy": {"server_prefix": "other-"}})
        proxy.log.wait_for("SIGHUP: changed settings need a restart", 10, since=mark)
    events = proxy.command("events")
    check("nothing new" not in events and "are in force" not in events, events)
    proxy.log.wait_for("SIGHUP: the settings file has nothing new", 10, since=rewrite(proxy, {}))


@test(seconds=60)
def test_a_file_with_a_mistake_changes_nothing(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    scene.task(proxy, "a")
    haproxy.wait_in_rotation("a")
    for more, text, words in (({}, toml_text(proxy.settings) + "\n[haproxy]\n", "proxy.toml"),
                              ({"sidecar": {"solicit_interval": "often"}, "haproxy": {"grace": "20s"}}, None,
                               "solicit_interval")):
        mark = rewrite(proxy, more, text)
        proxy.log.wait_for("SIGHUP: the settings stay as they are", 10, since=mark)
        check(proxy.log.find(words, since=mark), f"{words} is not named")
        check(not proxy.log.find("are in force", since=mark), "half of it was taken")
    mark = rewrite(proxy, {})
    proxy.log.wait_for("SIGHUP: the settings file has nothing new", 10, since=mark)
    hold_true(lambda: haproxy.in_rotation("a"), 1, "a serves on")


@test(seconds=60)
def test_a_task_finds_the_cluster_by_a_seed_that_its_file_got_later(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    seed = proxy.settings["gossip"]["bind"]
    task = scene.task(proxy, "t", more={"gossip": {"join": [f"127.0.0.1:{free_port()}"]}})
    task.log.wait_for("cannot reach a seed yet", 15)
    task.log.wait_for("worker ready", 15)
    check(not haproxy.in_rotation("t"), "it has found the sidecar without a seed")
    rewrite(task, {"gossip": {"join": [seed]}})
    haproxy.wait_in_rotation("t")
    wait_until(lambda: json.loads(task.command("status", "-o", "json"))["ready"]["healthy"], 10, "the task to know it")
