"""Tests moving a running cluster of the last release, which uses no tokens, to --require-token, under load."""
import re

from rig import KEY_TEXT, check, own_run_directory, released, test, wait_until
from rig.cli import doctor
from rig.proxy.client import RoutedLoad
from rig.proxy.restarts import start_beside
from rig.trust.cluster import APP, SECRET, SHOP, Commands, TokenProxy, serving, stop_promptly, token_task, wait_told


def released_proxy(scene, name, join=(), more=None):
    proxy = TokenProxy(scene, name, join, more=more, start=False)
    proxy.change({"trust": None})
    return released.start(proxy, released.program_of(released.LAST))


def replace_with(proxy, flags):
    """Replaces the proxy with the build under test, which gets these flags."""
    haproxy = proxy.haproxy_pid()
    # The new name gives the new process its own log.
    proxy.name += "+"
    start_beside(proxy, "--replace", *flags.split()).wait(20)
    proxy.log.wait_for("HAProxy connected", 30)
    wait_until(lambda: proxy.haproxy_pid() != haproxy, 30, "the reload of the adopted HAProxy")


def check_report(proxy, *tasks):
    """Checks that the list, the metric, doctor and the log name exactly these tasks as lacking a token."""
    names = {task.name for task in tasks}
    wait_until(lambda: set(proxy.refusals()) == names, 20, f"{proxy.name} to report exactly {names}")
    text = proxy.command("token", "list")
    check(set(re.findall(r"(?m)^  task (\S+) at", text)) == names and ("nobody" in text) == (not names), text)
    check(f"\nshoal_token_refused_tasks {len(names)}\n" in proxy.metrics(), "the metric has another number")
    warned = " ".join(finding["about"] for finding in doctor.of(proxy) if "would refuse it" in finding["seen"])
    check(set(re.findall(r"the task (\S+)", warned)) == names, f"doctor names {warned!r}")
    for task in tasks:
        check(f"shoal token --route {task.settings['task']['route'][0]}" in proxy.refusals()[task.name], text)
        check(proxy.log.find(f'would refuse.*"node":"{task.name}"'), f"the log does not name {task.name}")


def move(scene, proxies, way, flags=""):
    """Moves the cluster. `way` holds the settings with which a task without a token joins."""
    def released_task(name, route):
        task = token_task(scene, name, None, {**way, "task": {"route": [route]}}, start=False)
        return released.start(task, released.program_of(released.LAST))

    def wait_serving(*tasks):
        for proxy in proxies:
            proxy.wait_serving(*tasks)

    web, shop = released_task("web-1", APP), released_task("shop-1", SHOP)
    wait_serving(web, shop)
    load = RoutedLoad([proxy.client for proxy in proxies], {APP: "web", SHOP: "shop"})
    for proxy in proxies:
        replace_with(proxy, f"--trust-report-only {flags}")
        check_report(proxy, web, shop)
        load.wait(30)

    # While the proxies only report, a service can still be deployed without a token.
    later = released_task("shop-2", SHOP)
    wait_serving(later)
    stop_promptly(shop)
    tokens = {route: proxies[0].token(f"--route {route}") for route in (APP, SHOP)}
    moved = [serving(scene, proxies, "web-3", tokens[APP])]
    stop_promptly(web)
    for proxy in proxies:
        check_report(proxy, later)
    moved.append(serving(scene, proxies, "shop-3", tokens[SHOP]))
    stop_promptly(later)
    for proxy in proxies:
        check_report(proxy)

    for proxy in proxies:
        replace_with(proxy, f"--require-token {flags}")
        wait_until(lambda proxy=proxy: [row["tasks"] for row in proxy.tokens().values()] == [1, 1], 20, "both tasks")
        load.wait(30)
    forgotten = released_task("forgotten", APP)
    wait_told(forgotten, "requires a token", f"shoal token --route {APP}")
    serving(scene, proxies, "web-4", tokens[APP])
    Commands(SHOAL_TOKEN=proxies[-1].token("--operator").text).run("drain web-3 --stop --wait --timeout 20s")
    stop_promptly(forgotten, moved[0])
    scene.say(f"{load.finish()} requests, none failed")


@test(seconds=150, home="extra", needs_released=True)
def test_two_released_proxies_with_a_gossip_key_move_to_tokens_without_a_failed_request(scene):
    own_run_directory()
    scene.key = KEY_TEXT
    first = released_proxy(scene, "first")
    proxies = [first, released_proxy(scene, "second", [first])]
    with open(scene.path("secret"), "w", encoding="ascii") as f:
        f.write(f"{SECRET}\n")
    move(scene, proxies, {"gossip": scene.gossip(join=[proxy.gossip for proxy in proxies])},
         f"--trust-secret-file {f.name}")


@test(seconds=150, home="extra", needs_released=True)
def test_a_released_local_proxy_without_a_key_moves_to_tokens_without_a_failed_request(scene):
    own_run_directory()
    proxy = released_proxy(scene, "proxy", more={"gossip": {"bind": "127.0.0.1:7946"}})
    move(scene, [proxy], {"gossip": {"join": ["127.0.0.1"]}}, "--local")
