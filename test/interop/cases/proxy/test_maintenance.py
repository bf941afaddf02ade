"""Tests `shoal maint --backend` and `shoal ready --backend`, which take a whole service out and back."""
import html
import json
import os
import signal
import time

from rig import KEY_TEXT, POOL, check, etcd, own_run_directory, test
from rig.cli.commands import begin, end, run
from rig.cli.pipeline import Pipeline
from rig.clients import HeldRequest
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP, OTHER = "app.example.com", "other.example.com"


def check_page(proxy, text="Maintenance", url=APP):
    began = time.monotonic()
    answer = proxy.client.get(url)
    check(answer.status == 503 and not answer.worker and text in answer.body, f"{proxy.name} answers {answer}")
    check(time.monotonic() - began < 4, "the request has waited for a server")
    return answer


@test(seconds=90)
def test_a_maintenance_holds_for_later_tasks_reloads_restarts_and_later_proxies(scene):
    proxy = Proxy(scene)
    first = serving_task(scene, proxy, "first", APP, f"{OTHER}/web", backend="web")
    message = "<b>50%</b> & %[src] ${HOME} \"é\"; back, soon #1"
    end(begin(proxy, "maint", "--backend", "web", "--message", message), says=["web: in maintenance at 1 proxy"])
    body = check_page(proxy, "50%").body
    check("<b>" not in body and message in html.unescape(body), body)
    check_page(proxy, url=f"{OTHER}/web/x")
    proxy.log.wait_for('"a command puts a backend into maintenance","backend":"web"', 10)
    row = proxy.routes()[APP]
    check((row["state"], row["maintenance_message"], row["options"]) == ("maintenance", message, []), f"{row}")

    later = serving_task(scene, proxy, "later", APP, "new.example.com", backend="web")
    first.stop()
    check_page(proxy, url="new.example.com")
    before = proxy.haproxy_pid()
    serving_task(scene, proxy, "other", OTHER)
    check(proxy.haproxy_pid() != before, "a new backend has caused no reload")
    check_page(proxy)
    proxy.client.expect({OTHER: "other"})

    proxy.stop()
    proxy.start().wait_serving(later)
    check_page(proxy, "back, soon")
    second = Proxy(scene, "second", join=[proxy])
    second.wait_state(APP, "maintenance")
    check_page(second, "back, soon")

    run(second, "maint --backend web --message Later", says=["at 2 proxies"])
    check_page(proxy, "Later")
    run(later, "ready --backend web --wait", says=["web: out of maintenance at 2 proxies"])
    for each in (proxy, second):
        each.client.expect({APP: "later", "new.example.com": "later"})
    run(proxy, "ready --backend web", says=["was not in maintenance"])


def check_every_way(scene, source):
    """Runs the commands at a proxy, at a task and from outside. Both proxies must follow before a command returns."""
    first = Proxy(scene, "first", more=source)
    seeds = [] if source else [first]
    proxies = [first, Proxy(scene, "second", join=seeds, more=source)]
    web = routed_task(scene, seeds, "web", APP, backend="web", more=source)
    for proxy in proxies:
        proxy.wait_serving(web)
    outside = Pipeline()
    env = {"SHOAL_ETCD_ENDPOINTS": ",".join(source["etcd"]["endpoints"])} if source else {}
    ways = [lambda line, member=member: run(member, line) for member in (first, web)]
    ways.append(lambda line: outside.run(*line.split(), join=None if source else web.gossip, env=env))
    for number, way in enumerate(ways):
        said = json.loads(way(f"maint --backend web --message way/{number} -o json"))
        for proxy in proxies:
            check_page(proxy, f"way/{number}")
        results = {row["name"]: row["result"] for row in said["sidecars"]}
        check(said["maintenance"] and results == {"first": "confirmed", "second": "confirmed"}, f"{said}")
        ways[number - 1]("ready --backend web")
        for proxy in proxies:
            proxy.client.expect({APP: "web"})
    return proxies, web


@test()
def test_a_maintenance_reaches_all_proxies_by_gossip(scene):
    scene.key = KEY_TEXT
    (first, second), _ = check_every_way(scene, {})
    os.kill(frozen := second.sidecar_pid, signal.SIGSTOP)
    try:
        command = begin(first, "maint", "--backend", "web")
        said = "".join(command.communicate(timeout=50))
    finally:
        os.kill(frozen, signal.SIGCONT)
    check("not confirmed by second" in said and command.returncode == 75, said)
    check_page(first)
    second.wait_state(APP, "maintenance", 40)


@test()
def test_a_maintenance_reaches_all_proxies_through_etcd(scene):
    own_run_directory()
    scene.key = KEY_TEXT
    source = etcd.Cluster(scene).settings(value="json")
    proxies, web = check_every_way(scene, source)
    # The requests of the last commands are still in etcd, and a proxy that starts now must not repeat them.
    proxies.append(Proxy(scene, "third", more=source))
    proxies[2].wait_serving(web)
    for proxy in proxies:
        proxy.client.expect({APP: "web"})
    run(web, "maint --backend web", says=["at 3 proxies"])
    fourth = Proxy(scene, "fourth", more=source)
    fourth.wait_state(APP, "maintenance")
    check_page(fourth)


@test()
def test_a_maintenance_waits_for_requests_in_flight_and_other_commands_mention_it(scene):
    proxy = Proxy(scene)
    tagged = {"node": {"tags": {"version": "v1"}}}
    serving_task(scene, proxy, "web", "test", backend="web", more=tagged)
    held = HeldRequest(scene, proxy.http_port)
    run(proxy, "maint --backend web --wait --timeout 1s", 1, ["in maintenance at 1 proxy", "with 1 request"])
    waiting = begin(proxy, "maint", "--backend", "web", "--wait", "-o", "json")
    check(held.release() == 200, "the request in flight has failed")
    check(json.loads(end(waiting))["reached"], "the wait has not ended")

    undo = "`shoal ready --backend web`"
    for line in ("servers", "wait --serving 1", "share web", "explain test", "explain web",
                 "deploy web version=v1"):
        run(proxy, line, says=["maintenance", undo])
    found = [one for one in proxy.get("/v1/findings")["findings"] if undo in one["fix"]]
    check([one["severity"] for one in found] == ["info"], f"{found}")
    verdict = json.loads(proxy.command("explain", "http://test/", "-o", "json"))
    check((verdict["result"], verdict["status"]) == ("maintenance", 503), f"{verdict}")
    check('shoal_routes{state="maintenance"} 1' in proxy.metrics(), "the metric lacks the state")

    run(proxy, "share web --clear")
    serving_task(scene, proxy, "drained", "test", backend="web", more={"node": {"tags": {"version": "v2"}}})
    run(proxy, "rollout web version=v2 --steps 50,100 --hold 1s --timeout 1s", 75, ["no request tests the new tasks"])
    run(proxy, "share web --clear")
    run(proxy, "maint drained --wait")
    run(proxy, "ready --backend web", says=["stay out: drained", "--tag role=task"])
    check({proxy.client.who("test") for _ in range(8)} == {"web"}, "a drained task gets requests")
    run(proxy, "ready --backend web --tag role=task --wait", says=["drained: ready"])
    check("maintenance" not in proxy.command("servers"), "the servers still speak of a maintenance")


@test()
def test_a_maintenance_with_a_mistake_changes_nothing(scene):
    proxy = Proxy(scene, more={"proxy": {"routes": ["tea.example.com pot"],
                                         "lines": {"sections": "backend pot\n  http-request return status 418"}}})
    serving_task(scene, proxy, "web", APP, backend="webshop")
    for words, code, says in (
            (["maint", "--backend", "webshp"], 1, ["no route leads to", "did you mean webshop?"]),
            (["maint", "--backend", APP], 1, ["did you mean webshop?"]),
            (["ready", "--backend", "nothing"], 1, ["`shoal routes` lists"]),
            (["maint", "--backend", "a b"], 64, ["not a backend's name"]),
            (["maint", "--backend", "webshop", "--message", "x" * 201], 64, ["too long"]),
            (["maint", "--backend", "webshop", "--message", "!" * 200], 64, ["too long"]),
            (["maint", "--backend", "webshop", "--message", "a\nb"], 64, ["one line"]),
            (["maint", "web", "--message", "x"], 64, ["only for a whole service"]),
            (["maint", "--backend", "webshop", "--stop"], 64, ["--stop needs names or --tag"]),
            (["drain", "--backend", "webshop"], 64, ["--tag role=task", "shoal maint --backend webshop"])):
        end(begin(proxy, *words), code, says)
    proxy.client.expect({APP: "web"})
    run(proxy, f"maint --backend pot --wait --message {'x' * 200}")
    check_page(proxy, "x" * 200, "tea.example.com")
    run(proxy, "ready --backend pot --wait")
    proxy.client.expect({"tea.example.com": 418})


@test()
def test_a_maintenance_names_a_plain_sidecar_that_keeps_sending_requests(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, "plain")
    both = routed_task(scene, sidecar, "both", APP, backend=POOL)
    haproxy.wait_in_rotation("both")
    run(both, f"maint --backend {POOL}", 1, ["no `shoal proxy`", "--tag role=task", "nothing was changed"])
    proxy = Proxy(scene, join=[sidecar])
    proxy.wait_serving(both, routed_task(scene, proxy, "alone", OTHER))
    run(proxy, f"maint --backend {OTHER}")
    run(proxy, f"maint --backend {POOL} --wait", 1, ["not confirmed by plain: it keeps sending", "--tag role=task"])
    check_page(proxy)
    run(sidecar, f"ready --backend {POOL}")
    proxy.client.expect({APP: "both"})
