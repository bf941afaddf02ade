"""Tests that tokens outlive changes of the proxies and of the gossip key, and that a revoked one gets no new key."""
import base64
import itertools
import json
import os
import pathlib
import shutil

from rig import KEY_TEXT, check, free_port, hold_true, own_run_directory, released, test, wait_until
from rig.cli import doctor
from rig.proxy.client import RoutedLoad
from rig.proxy.restarts import replace
from rig.trust.cluster import (APP, NEXT_SECRET, SECRET, SHOP, Commands, TokenProxy, serving, stop_promptly, token_task,
                               two_proxies, wait_acquainted, wait_told)

OTHER_KEY = base64.b64encode(bytes([7]) * 32).decode()


def keys_at(proxy):
    return [row["key"] for row in json.loads(proxy.command("keys", "list", "-o", "json"))["keys"]]


def own_keys(proxy):
    return json.loads(pathlib.Path(proxy.dir, "trust", "keyring.json").read_text())


def change_key(proxy, new=KEY_TEXT):
    """Returns the old key."""
    old = own_keys(proxy)[0]
    for action, key in (("install", new), ("use", new), ("remove", old)):
        proxy.command("keys", action, key)
    return old


def install(proxy, key, code, says):
    Commands().run(f"keys install {key} --control-socket {proxy.settings['control']['socket']}", code, [says])


def disk(scene, name):
    """Returns the settings of a task on the machine with this name."""
    return {"trust": {"dir": scene.path(f"{name}.disk")}}


NO_DISK = {"trust": {"dir": "/proc/no-disk"}}


def own_warnings(task, proxies):
    """Leaves out the reports of a stranger's gossip. An intruder goes on probing the addresses that it has known."""
    events = [json.loads(line) for line in task.log.text().splitlines() if '"level":"warn"' in line]
    senders = [None, *(proxy.gossip for proxy in proxies)]
    return [event for event in events if event.get("from") in senders]


def token_findings(proxy):
    return [finding for finding in doctor.of(proxy) if "its seeds" in finding["seen"]]


@test(seconds=120)
def test_a_token_outlives_the_proxy_that_has_made_it(scene):
    own_run_directory()
    first = TokenProxy(scene, "first", secret=SECRET)
    token, operator = first.token(f"--route {APP}"), first.token("--operator")
    web = serving(scene, first, "web-1", token, more=disk(scene, "web"))
    check(not token_findings(first), "doctor warns although there is only one proxy")
    second = TokenProxy(scene, "second", [first], SECRET)
    second.wait_serving(web)
    wait_acquainted(first, second)
    fresh = first.token(f"--route {APP}")
    later = first.token("--operator")
    Commands(SHOAL_TOKEN=later.text, XDG_CACHE_HOME=scene.path("pipeline")).run(f"servers --join {first.gossip}")
    warned = " ".join(finding["about"] for finding in token_findings(first))
    pipeline = Commands(SHOAL_TOKEN=operator.text, XDG_CACHE_HOME=scene.path("pipeline"))
    # A short command may end before it has met the second proxy, so this one waits in vain for a while.
    pipeline.run(f"wait --join {first.gossip} --backend {APP} --serving 2 --timeout 3s", code=1)

    first.kill()
    web.kill()
    serving(scene, second, "web-2", token, more=disk(scene, "web"))
    pipeline.run(f"servers --join {first.gossip}", says=["web-2"])
    serving(scene, second, "web-3", fresh, more=NO_DISK)
    check([one.id in warned for one in (token, operator, fresh, later)] == [True, True, False, False], warned)
    wait_until(lambda: any("no proxy" in finding["seen"] and token.id in finding["about"]
                           for finding in token_findings(second)), 30, "the warning of the survivor")


@test(seconds=150)
def test_the_steps_after_a_break_in_lock_the_intruder_out_and_lose_no_request(scene):
    own_run_directory()
    proxies = first, second = two_proxies(scene)
    leaked, good, operator = (first.token(line) for line in (f"--route {APP}", f"--route {SHOP}", "--operator"))
    old_key = own_keys(first)[0]
    # The keyring file shows every key that the intruder's process gets.
    loot = pathlib.Path(scene.path("loot.json"))
    loot.write_text(json.dumps([old_key]))
    broken = serving(scene, proxies, "web-1", leaked, more={"gossip": {"keyring_file": str(loot)}})
    shop = serving(scene, proxies, "shop-1", good, more=NO_DISK)
    load = RoutedLoad([proxy.client for proxy in proxies], {APP: "web", SHOP: "shop"}, threads=2)
    renewed = first.token(f"--route {APP}")
    serving(scene, proxies, "web-2", renewed)
    first.command("token", "revoke", leaked.id)

    spy = Commands(SHOAL_GOSSIP_KEY=old_key)
    first.command("keys", "install", KEY_TEXT)
    check(KEY_TEXT not in spy.run(f"keys list --join {first.gossip}", 1, ["only a proxy may list"]), "a key has leaked")
    first.command("keys", "use", KEY_TEXT)
    first.command("keys", "remove", old_key)
    check(json.loads(loot.read_text()) == [old_key], "the revoked member has got the new key")
    check(own_keys(second) == [KEY_TEXT], "the second proxy has not saved the key")
    spy.run(f"members --join {second.gossip}", None)
    Commands(SHOAL_TOKEN=leaked.text).run(f"members --join {first.gossip}", 1, ["is revoked"])
    wait_until(lambda: first.status_of(broken.name) != "alive", 30, "the intruder's exit")
    wait_told(token_task(scene, "web-again", leaked), "is revoked")

    # All other tokens still hold the old key.
    for number in (2, 3):
        successor = serving(scene, proxies, f"shop-{number}", good, more=NO_DISK)
        stop_promptly(shop)
        shop = successor
    hold_true(lambda: not own_warnings(shop, proxies), 4, "the task logs no warning")
    Commands(SHOAL_TOKEN=operator.text).run(f"servers --join {second.gossip}", says=["shop-3"])
    Commands(SHOAL_TRUST_SECRET=SECRET).run(f"token list --join {second.gossip}", says=[renewed.id])
    load.finish()
    check(json.loads(loot.read_text()) == [old_key], "the revoked member has got the new key later")


@test(seconds=150)
def test_a_proxy_that_has_missed_the_change_or_lost_its_files_takes_the_new_key(scene):
    proxies = first, second = two_proxies(scene)
    leaked, token = first.token(f"--route {APP}"), first.token(f"--route {APP}")
    web = serving(scene, proxies, "web-1", token)
    check(first.stop() == 0, "the proxy's exit code")
    second.command("force-leave", first.name)
    second.command("token", "revoke", leaked.id)
    change_key(second)
    intruder = token_task(scene, "intruder", leaked, more=NO_DISK)
    first.start()  # It has no seeds.
    first.wait_serving(web)
    check(own_keys(first) == [KEY_TEXT], "the proxy has kept the old key")
    for proxy in proxies:
        proxy.restart(loses_state=True).wait_serving(web, timeout=60)
        wait_acquainted(first, second)
        check(own_keys(first) == own_keys(second) == [KEY_TEXT], f"{proxy.name} has brought the old key back")
    check("gossip keys fetched" not in intruder.log.text(), "the revoked task has got the new key")


@test(seconds=240)
def test_a_proxy_serves_its_tokens_or_says_why_not_whatever_files_it_has_lost(scene):
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {APP}")
    old_key = change_key(proxy)
    check(proxy.stop() == 0, "the proxy's exit code")
    trust, backup = pathlib.Path(proxy.dir, "trust"), scene.path("backup")
    shutil.copytree(trust, backup)
    names = ("secret", "keyring.json", "history", "tokens")
    losses = [lost for count in (1, 2, 3) for lost in itertools.combinations(names, count)]
    losses.remove(("keyring.json", "history"))  # These files are like those of a cluster without encryption.
    for number, lost in enumerate(losses):
        shutil.copytree(backup, trust, dirs_exist_ok=True)
        for name in lost:
            os.remove(trust / name)
        mark = proxy.log.mark()
        proxy.start(wait=False)
        if "secret" in lost:
            check(proxy.wait(20) != 0, f"the proxy has started without {lost}")
            proxy.log.wait_for("give the secret that the tokens were made with", 5, mark)
            continue
        proxy.log.wait_for("sidecar started", 30, mark)
        stop_promptly(serving(scene, proxy, f"web-{number}", token, more=NO_DISK))
        check("history" in lost or old_key not in own_keys(proxy), f"without {lost}, the old key is back")
        check(proxy.stop() == 0, "the proxy's exit code")


@test(seconds=120)
def test_a_proxy_that_may_lack_a_revocation_refuses_to_start_or_says_so(scene):
    first, second = two_proxies(scene)
    leaked = first.token(f"--route {APP}")
    check(second.stop() == 0, "the second proxy's exit code")
    first.command("token", "revoke", leaked.id)
    check(first.stop() == 0, "the first proxy's exit code")
    doctor.wait_for(second.start(), "has heard from no other proxy")
    ledger = pathlib.Path(first.dir, "trust", "tokens")
    ledger.rename(scene.path("tokens"))
    first.start(wait=False)
    check(first.wait(20) != 0, "the proxy has started without its revocations")
    first.log.wait_for("revoked tokens would work again", 5)
    shutil.copy(scene.path("tokens"), ledger)
    first.start()
    wait_until(lambda: not any("no other proxy" in one["seen"] for one in doctor.of(second)), 30, "the warning's end")
    wait_told(token_task(scene, "intruder", leaked), "is revoked")


@test(seconds=120)
def test_a_task_without_a_disk_or_a_seed_fetches_the_key_from_a_proxy_that_calls_it(scene):
    first = TokenProxy(scene, "first", secret=SECRET)
    web = serving(scene, first, "web", first.token(f"--route {APP}"), more=NO_DISK)
    second = TokenProxy(scene, "second", [first], SECRET)
    second.wait_serving(web)
    wait_acquainted(first, second)
    change_key(second)
    first.kill()
    web.kill()
    mark = web.log.mark()
    web.start().log.wait_for("the proxy sends requests", 40, mark)


@test(seconds=120)
def test_a_proxy_refuses_a_wrong_secret_and_recovers_when_the_right_one_returns(scene):
    proxy = TokenProxy(scene, secret=SECRET)
    token = proxy.token(f"--route {APP}")
    key = own_keys(proxy)
    web = serving(scene, proxy, "web-1", token)
    check(proxy.stop() == 0, "the proxy's exit code")
    proxy.change({"trust": {"secret": [NEXT_SECRET]}})
    proxy.start(wait=False)
    check(proxy.wait(20) != 0, "the proxy has started with another secret")
    proxy.log.wait_for("none of the secrets of the proxy's last start", 5)
    # The machine is rebuilt, and starts once before the secret is back.
    shutil.rmtree(proxy.dir)
    proxy.start().restart({"trust": {"secret": [SECRET]}})
    check(own_keys(proxy) == key, "the key still comes from the other secret")
    proxy.wait_serving(web, timeout=60)


@test(seconds=120)
def test_a_proxy_with_an_outdated_key_in_its_settings_follows_the_others_and_says_so(scene):
    first = TokenProxy(scene, "first", secret=SECRET, more={"gossip": {"key": KEY_TEXT}})
    web = serving(scene, first, "web-1", first.token(f"--route {APP}"))
    for action, key in (("install", OTHER_KEY), ("use", OTHER_KEY), ("remove", KEY_TEXT)):
        first.command("keys", action, key)
    second = TokenProxy(scene, "second", [first], SECRET, more={"gossip": {"key": KEY_TEXT}})
    second.wait_serving(web)
    doctor.wait_for(second, "gossips with the key of the other proxies")
    check(replace(first) == 0, "the replaced proxy's exit code")
    wait_acquainted(first, second)
    wait_until(lambda: keys_at(first) == [OTHER_KEY], 30, "the new key at all members")


@test(seconds=120)
def test_a_member_without_a_token_gets_a_new_key_only_while_no_token_is_revoked(scene):
    proxy = TokenProxy(scene)
    ring = pathlib.Path(scene.path("ring.json"))
    ring.write_text(json.dumps(own_keys(proxy)))
    token_task(scene, "plain", None, more={"gossip": {"keyring_file": str(ring), "join": [proxy.gossip]}})
    proxy.wait_status("plain", "alive", 20)
    change_key(proxy)
    check(json.loads(ring.read_text()) == [KEY_TEXT], "the member has not followed")
    proxy.command("token", "revoke", proxy.token(f"--route {APP}").id)
    install(proxy, OTHER_KEY, 1, "plain: it has no token")
    hold_true(lambda: OTHER_KEY not in ring.read_text(), 2, "the member does not get the key")


@test(seconds=150, home="extra", needs_released=True)
def test_tokens_and_tasks_of_the_last_release_go_through_a_change_of_the_key(scene):
    program = released.program_of(released.LAST)
    proxy = released.start(TokenProxy(scene, start=False), program)
    token, spare = proxy.token(f"--route {APP}"), proxy.token(f"--route {APP}")
    proxy.command("token", "revoke", spare.id)
    old = released.start(token_task(scene, "web-old", token, start=False), program)
    new = serving(scene, proxy, "web-new", token, more=NO_DISK)
    proxy.wait_serving(old)
    change_key(proxy)
    load = RoutedLoad([proxy.client], {APP: "web"}, threads=2)
    proxy.binary = new.binary
    check(replace(proxy) == 0, "the replaced proxy's exit code")
    serving(scene, proxy, "web-later", token, more=NO_DISK)
    wait_until(lambda: proxy.tokens()[token.id]["tasks"] == 3 and proxy.get("/v1/keys")["answered"] == 4, 60,
               "all tasks in the sessions and in the gossip of the new process")
    change_key(proxy, OTHER_KEY)
    check(keys_at(proxy) == [OTHER_KEY], "the members' keys")
    load.finish()


@test(seconds=60)
def test_a_task_does_not_report_a_command_that_tries_the_former_key_first(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    token, operator = proxy.token(f"--route {APP}"), proxy.token("--operator")
    address = f"127.0.0.1:{free_port()}"
    web = serving(scene, proxy, "web-1", token, more={"gossip": {"bind": address}})
    change_key(proxy)
    pipeline = Commands(SHOAL_TOKEN=operator.text, XDG_CACHE_HOME=scene.path("pipeline"))
    pipeline.run(f"servers --join {address} --join {proxy.gossip}", says=["web-1"])
    hold_true(lambda: not any("bad_key" in finding["seen"] for finding in doctor.of(web)), 5, "a quiet doctor")
