"""Tests the commands that a pipeline runs with an operator's token, and who else may not run them."""
import json
import os
import pathlib
import shlex
import shutil
import signal

from rig import SHOAL, check, free_port, freeze, own_run_directory, test, wait_until
from rig.proxy.client import RoutedLoad
from rig.shares.by_gossip import wait_heard
from rig.trust.cluster import (APP, SHOP, Commands, TokenProxy, serving, stop_promptly, token_task, two_hosts,
                               two_proxies, wait_acquainted)

OLD = "old.example.com"
NEEDS_OPERATOR = "needs an operator's token"


def version(name):
    return {"node.tags": {"version": name}}


def retire(scene, proxy, route, backend):
    """Leaves the proxy with a route that has no task."""
    stop_promptly(serving(scene, proxy, f"{backend}-retired", proxy.token(f"--route {route} --backend {backend}")))
    proxy.wait_state(route, "empty")


def answering(proxy, url=APP):
    return {proxy.client.who(url) for _ in range(12)}


@test(seconds=150)
def test_an_operators_token_runs_each_command_from_a_host_without_shoal(scene):
    with two_hosts() as hosts:
        proxy = TokenProxy(scene, more={"gossip": {"bind": f"10.77.0.1:{free_port()}"}})
        operator, token = proxy.token("--operator"), proxy.token(f"--route {APP} --backend web")
        pipeline = Commands(hosts.on(2), SHOAL_TOKEN=operator.text, TMPDIR=scene.dir)
        tasks = [token_task(scene, f"web-{number}", token, version("v1")) for number in (1, 2)]
        pipeline.run("wait --backend web --serving 2 --timeout 40s")
        check(proxy.in_rotation("web") == {"web-1", "web-2"}, "shoal wait has returned early")
        members = {row["name"]: row["status"] for row in pipeline.json("members")["members"]}
        check(members == dict.fromkeys(("proxy", "web-1", "web-2"), "alive"), f"the members are {members}")
        check({row["node"] for row in pipeline.json("servers")["servers"]} == {"web-1", "web-2"}, "the servers")
        pipeline.run("doctor", says=["nothing is wrong"])

        pipeline.run("maint --backend web --message Soon", says=["at 1 proxy"])
        answer = proxy.client.get(APP)
        check(answer.status == 503 and "Soon" in answer.body, f"{answer}")
        pipeline.run("ready --backend web --wait")
        load = RoutedLoad([proxy.client], {APP: "web"}, threads=2)
        for wish in ("drain", "maint"):
            pipeline.run(f"{wish} web-1 --wait")
            check(answering(proxy) == {"web-2"}, f"{wish} has no effect")
            pipeline.run("ready web-1 --wait")
            check(proxy.in_rotation("web") == {"web-1", "web-2"}, f"ready does not end {wish}")
        pipeline.run("weight web-1 50")
        wait_until(lambda: proxy.server_row(tasks[0])["weight"] == 50, 10, "the new weight")
        pipeline.run("renew --backend web")
        check([len(task.worker.lines("start")) for task in tasks] == [2, 2], "the workers are not renewed")

        retire(scene, proxy, OLD, "old")
        pipeline.run("doctor", 1, [OLD, "it has no task"])
        pipeline.run(f"routes --remove {OLD}")
        proxy.client.expect({OLD: 404})
        pipeline.run("routes", says=[APP])

        pipeline.run("share web version=v2 0%")
        canary = token_task(scene, "web-3", token, version("v2"))
        pipeline.run("wait --backend web --tag version=v2 --serving 1 --timeout 40s")
        check("web-3" not in answering(proxy), "the version with 0% gets requests")
        pipeline.run("rollout web version=v2 --steps 50,100 --hold 1s --min-requests 10")
        check(answering(proxy) == {"web-3"}, "the rollout has not reached 100%")
        pipeline.run("drain --backend web --tag version=v1 --stop --wait")
        check([task.wait(10) for task in tasks] == [0, 0], "the old tasks did not stop with 0")

        # SHOAL_TOKEN would win over the task's file, so the task starts only if it does not inherit that variable.
        pathlib.Path(scene.path("web.token")).write_text(token.text, encoding="ascii")
        new = token_task(scene, "web-4", None, {**version("v3"), "trust": {"token_file": scene.path("web.token")}},
                         start=False)
        dump = pathlib.Path(scene.path("deploy.env"))
        script = f"env >{dump}; {shlex.join([SHOAL, '-c', new.config])} >{new.log.path} 2>&1 &"
        pipeline.run("deploy web version=v3 --timeout 40s", more=["--", "/bin/sh", "-c", script])
        check(answering(proxy) == {"web-4"} and canary.wait(10) == 0, "the deployment has not replaced the task")
        inherited = dump.read_text(encoding="utf-8")
        check("DEPLOY_VERSION" in inherited and operator.text not in inherited, "the command has inherited the token")
        scene.say(f"{load.finish()} requests, none failed")
        check(proxy.log.find(f'is carried out.*"token":"{operator.id}".*10.77.0.2'), "the log does not name the token")

        pipeline.run("token list", says=[operator.id, token.id])
        for line in (f"token revoke {token.id}", "keys list"):
            pipeline.run(line, None, ["no token allows this command"])
        pipeline.run(f"token --route {SHOP}", None, ["on a proxy's host"])
        proxy.command("token", "revoke", operator.id)
        pipeline.run("drain web-4", None, [f"{operator.id} is revoked"])
        proxy.client.expect({APP: "web-4"})


@test(seconds=120)
def test_a_token_for_one_backend_or_of_a_task_changes_no_other_service(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {APP} --backend web")
    web = serving(scene, proxy, "web-1", token, more=version("v1"))
    serving(scene, proxy, "web-2", token, more=version("v1"))
    shop_token = proxy.token(f"--route {SHOP} --backend shop")
    shops = [serving(scene, proxy, f"shop-{name}", shop_token, more=version(name)) for name in ("v1", "v2")]
    retire(scene, proxy, OLD, "old")
    load = RoutedLoad([proxy.client], {SHOP: "shop"}, threads=2)
    limited = Commands(SHOAL_TOKEN=proxy.token("--operator --backend web").text, TMPDIR=scene.dir)
    key, = json.loads(pathlib.Path(proxy.dir, "trust/keyring.json").read_text(encoding="ascii"))
    callers = {"limited": (limited, "only for the backend web"),
               "task": (Commands(SHOAL_TOKEN=token.text, TMPDIR=scene.dir), NEEDS_OPERATOR),
               "socket": (Commands(SHOAL_CONTROL_SOCKET=web.control_socket, TMPDIR=scene.dir), NEEDS_OPERATOR),
               "key": (Commands(SHOAL_GOSSIP_KEY=key, SHOAL_JOIN=proxy.gossip, TMPDIR=scene.dir), NEEDS_OPERATOR)}
    changes = ("drain shop-v1", "maint shop-v1", "drain shop-v1 --stop", "weight shop-v1 1", "renew shop-v1",
               "drain --backend shop --tag version=v1", "maint --backend shop", "share shop version=v2 100%",
               "rollout shop version=v2 --steps 100 --hold 1s --min-requests 1",
               f"deploy shop version=v3 --timeout 5s -- touch {scene.path('ran')}")
    for name, (commands, reason) in callers.items():
        for line in changes:
            commands.run(line, None, [reason])
        commands.run(f"routes --remove {OLD}", None, ["keeps no routes" if name == "socket" else reason])
        commands.run("servers", says=["shop-v1"])
    check(not os.path.exists(scene.path("ran")), "a refused deployment has run its command")
    check(answering(proxy, SHOP) == {"shop-v1", "shop-v2"} and OLD in proxy.routes(), "a refused command had an effect")
    for shop in shops:
        check(proxy.server_row(shop)["weight"] == 100 and len(shop.worker.lines("start")) == 1, f"{shop.name} changed")
    load.finish()

    for name in ("task", "socket"):
        callers[name][0].run("drain web-2", None, [NEEDS_OPERATOR])
        callers[name][0].run("share web version=v1 50%", None, [NEEDS_OPERATOR])
    web.command("drain", "web-1", "--wait")
    check(answering(proxy) == {"web-2"}, "a task cannot drain itself")
    limited.run("ready web-1 --wait")
    limited.run("drain web-2 --wait")
    check(answering(proxy) == {"web-1"}, "the token does not work for its own backend")
    limited.run("share web version=v2 0%")
    proxy.command("maint", "shop-v1", "--wait")
    check(answering(proxy, SHOP) == {"shop-v2"}, "the proxy's control socket needs a token")


@test(seconds=120)
def test_an_operators_token_fails_over_and_the_tasks_hand_its_shares_to_proxies_without_state(scene):
    own_run_directory()
    proxies = first, second = two_proxies(scene)
    token = first.token(f"--route {APP} --backend web")
    pipeline = Commands(SHOAL_TOKEN=first.token("--operator").text)
    tasks = [serving(scene, proxies, f"web-{name}", token, more={**version(name), "log": {"level": "debug"}})
             for name in ("v1", "v2")]
    pipeline.run("share web version=v2 0%")
    check([answering(proxy) for proxy in proxies] == [{"web-v1"}] * 2, "the share is not applied at both proxies")

    # Commands prefer the first proxy, by its name. Gossip still lists it as alive when the next command starts.
    frozen = first.sidecar_pid
    freeze(frozen)
    pipeline.run("weight web-v1 50")
    wait_until(lambda: second.server_row(tasks[0])["weight"] == 50, 10, "the new weight")
    os.kill(frozen, signal.SIGCONT)
    first.kill()
    second.wait_status("first", "failed", 30)
    pipeline.run("share web version=v2 100%", 1, ["shoal force-leave first"])
    check(answering(second) == {"web-v2"}, "the second proxy has not applied the share")

    wait_heard(tasks[0], "version=v2 100%")
    second.stop()
    for proxy in proxies:
        shutil.rmtree(proxy.dir)
    first.start()
    wait_until(lambda: first.in_rotation("web") == {"web-v2"}, 40, "the tasks to hand over the rule", every=0.2)
    second.start()
    wait_acquainted(first, second)
    second.wait_serving(tasks[1])
    check([answering(proxy) for proxy in proxies] == [{"web-v2"}] * 2, "the share is lost")
    pipeline.run("share web --clear")
    check([answering(proxy) for proxy in proxies] == [{"web-v1", "web-v2"}] * 2, "the share stays")
