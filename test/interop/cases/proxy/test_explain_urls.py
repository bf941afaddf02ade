"""Tests `shoal explain URL` and the reported states of routes, by comparing them with the responses that curl gets from
HAProxy."""
import json
import pathlib
import re
import subprocess

from rig import check, etcd, free_port, own_run_directory, test, wait_until
from rig.cli.commands import asking, run, said
from rig.cli.pipeline import Pipeline
from rig.proxy.authorities import Authority
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP = "app.example.com"
NEVER_READY = {"worker": ["--never-accept"], "more": {"worker": {"ready": "notify"}}}


def explain(proxy, url):
    code, out, errors = said(*asking(proxy, "explain", url, "-o", "json")[1:])
    check(out, f"{url} is not explained: {errors}")
    return {**json.loads(out), "code": code}


def check_verdicts(proxy, wanted, curl_flags=None):
    """Checks that `shoal explain` agrees with curl. `wanted` maps each URL to a list of the expected result, followed
    by strings that the explanation must contain. The requests run in parallel, because a 503 takes 5 s."""
    argv = ["curl", "-q", "-sgL", "--noproxy", "*", "-m", "40", "-o", "/dev/null",
            *(curl_flags or ["--connect-to", f"::127.0.0.1:{proxy.http_port}"]),
            "-w", "%{http_code}|%header{x-worker}|%{num_redirects}|%{url_effective}"]
    requests = {url: subprocess.Popen([*argv, url], stdout=subprocess.PIPE, text=True) for url in wanted}
    for url, (result, *words) in wanted.items():
        verdict = explain(proxy, url)
        status, worker, redirects, last_url = requests[url].communicate()[0].split("|")
        story = f"{url} got {status} from {worker!r} at {last_url}, and is explained as {verdict}"
        check(verdict["result"] == result and all(word in str(verdict) for word in words), story)
        check(verdict.get("redirect") == (last_url if int(redirects) else None), story)
        if result in ("served", "held"):
            check(worker in [row["node"] for row in verdict["servers"]] and "status" not in verdict, story)
        elif result == "own_lines":
            check(status == "418" and "status" not in verdict, story)
        else:
            check(not worker and int(status) == verdict.get("status", 0) and verdict["fix"], story)
        check(verdict["code"] == (0 if verdict["routes"] else 1), story)


@test(seconds=120)
def test_explain_finds_the_route_that_haproxy_takes(scene):
    proxy = Proxy(scene, more={"proxy": {"domains": ["example.com"], "routes": ["tea.example.com pot"],
                                         "lines": {"sections": "backend pot\n  http-request return status 418"}}})
    routed_task(scene, proxy, "late", "late.example.com", **NEVER_READY)
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, "*.wild.example.com"),
                       routed_task(scene, proxy, "api", f"{APP}/api", "only.example.com/v1"))
    proxy.wait_refused(routed_task(scene, proxy, "stranger", "other.test"), "proxy.domains")
    proxy.wait_refused(routed_task(scene, proxy, "rival", f"{APP}/api", backend="rival"), "belongs to")
    proxy.wait_status("late", "alive", 20)
    routed_task(scene, proxy, "dud", "dud.example.com",
                more={"worker": {"command": ["false"]}}, start=False).start(False)
    proxy.wait_status("dud", "left", 45)  # If gossip misses the proxy, nobody confirms its suspicion, which takes 25 s.
    served = [APP, f"HTTP://me:secret@{APP.upper()}.:81/api/x?y=/z#top", f"{APP}/apix", f"{APP}/API", f"{APP}?/api",
              f"{APP}//api", f"{APP}/%61pi", f"{APP}/api/{'x' * 2000}", "a.wild.example.com/ä", "only.example.com/v1/"]
    check_verdicts(proxy, {
        **{url: ["served"] for url in served},
        f"http://{APP}/api": ["served", "the task rival is refused", f"on port {proxy.http_port}, not on 80"],
        "ap.example.com": ["no_route", f"'nearest': ['{APP}', '{APP}/api']", "the task late is starting"],
        "only.example.com/v2": ["no_route", "only for other paths", "['only.example.com/v1']"],
        "a.b.wild.example.com": ["no_route", "exactly one label"],
        "wild.example.com": ["no_route", "['*.wild.example.com']"],
        "nobody.test": ["no_route", "proxy.domains"],
        "http://[::1]:8080/x": ["no_route"],
        "other.test/x": ["refused", "stranger", "is not under proxy.domains"],
        "late.example.com/x": ["starting", "the task late"],
        "dud.example.com": ["no_route", "the task dud exited with status 1"],
        "tea.example.com": ["own_lines"],
        f"https://{APP}": ["not_listening", "does not serve HTTPS"]})
    check("secret" not in run(proxy, f"explain {served[1]}", says=["is served", f"{APP}:api"]), "it shows a password")
    run(proxy, "explain *.wild.example.com", says=["web: serving"])
    run(proxy, "explain http://a.test:99999", 1, ["no valid port"])

    # This task is named like a host, and gets the catch-all route. `shoal explain` must prefer the task to the host,
    # and must not treat a mistyped task name as a host that the catch-all route serves.
    serving_task(scene, proxy, APP, "*")
    run(proxy, f"explain {APP}", says=["in rotation in 1 of 1"])
    check_verdicts(proxy, {url: ["served"] for url in (f"http://{APP}", "http://[::1]/", "http://nobody.test")})
    check(run(proxy, "explain wbe", 1, ["did you mean web"]) == "", "a mistyped task is taken for a host")
    run(proxy, "explain 127.0.0.1:1", 1, ["no task or server named"])


@test(seconds=120)
def test_a_route_that_no_task_can_serve_is_not_active_and_explain_says_why(scene):
    proxy, answer = Proxy(scene), pathlib.Path(scene.path("answer"))
    tasks = {name: routed_task(scene, proxy, name, f"{name}.test")
             for name in ("maint", "drain", "down", "gone", "next")}
    ill = routed_task(scene, proxy, "ill", "ill.test", worker=["--status-file", str(answer)],
                      more={"worker": {"health": "http:/status", "health_interval": "200ms"}})
    proxy.wait_serving(ill, *tasks.values())
    check({row["state"] for row in proxy.routes().values()} == {"active"}, f"{proxy.routes()}")
    for verb in ("maint", "drain"):
        run(proxy, f"{verb} {verb} --yes")
    proxy.tell(f"set server down.test/{proxy.server_row(tasks['down'])['server']} check-port {free_port()}")
    answer.write_text("503", "ascii")
    tasks["gone"].stop()
    tasks["next"].stop()
    routed_task(scene, proxy, "late", "next.test", **NEVER_READY)
    proxy.wait_status("late", "alive", 20)
    for name, state in {"maint": "unavailable", "drain": "unavailable", "down": "unavailable", "gone": "empty",
                        "next": "empty", "ill": "held"}.items():
        proxy.wait_state(f"{name}.test", state, 40)
    check_verdicts(proxy, {
        "ill.test": ["held", "no task is ready"],
        "maint.test": ["unavailable", "in maintenance", "shoal ready maint"],
        "drain.test": ["unavailable", "drained", "shoal ready drain"],
        "down.test": ["unavailable", "check"],
        "gone.test": ["empty", "--remove"],
        "next.test": ["starting", "the task late"]})
    run(proxy, "share ill.test", says=["0/1", "1 held"])
    run(proxy, "ready maint")
    proxy.wait_state("maint.test", "active")
    check_verdicts(proxy, {"maint.test": ["served"]})


@test()
def test_explain_tells_of_redirects_and_missing_certificates(scene):
    proxy, authority = Proxy(scene, https=True), Authority(scene)
    pathlib.Path(proxy.certificates, "app.pem").write_text("".join(authority.issue(APP, "unrouted.test")), "ascii")
    serving_task(scene, proxy, "web", "*.example.com")
    wait_until(lambda: "redirect" in explain(proxy, APP), 30, "the certificate", every=0.3)
    plain, secure = proxy.http_port, proxy.https_port
    check_verdicts(proxy, {
        f"http://{APP}:{plain}/x?y=1": ["served", "redirect"],
        f"http://{APP}/x": ["served", "redirect"],
        f"https://{APP}:{secure}/": ["served"],
        f"http://unrouted.test:{plain}/": ["no_route", "redirect"],
        f"http://bare.example.com:{plain}/": ["served"],
        f"https://bare.example.com:{secure}/": ["no_certificate", "proxy.certificates"],
        f"https://{APP}:{plain}/": ["not_listening", f"on port {secure}"],
    }, ["--cacert", authority.ca_file, "--connect-to", f":80:127.0.0.1:{plain}",
        "--connect-to", f":443:127.0.0.1:{secure}", "--connect-to", "::127.0.0.1:"])


def check_from_outside(scene, source):
    first = Proxy(scene, "first", more=source)
    seeds = [] if source else [first]
    second = Proxy(scene, "second", join=seeds, more={**source, "proxy": {"domains": ["example.com"]}})
    first.wait_serving(web := routed_task(scene, seeds, "web", APP, more=source),
                       odd := routed_task(scene, seeds, "odd", "odd.test", more=source))
    second.wait_serving(web)
    second.wait_refused(odd, "proxy.domains")
    outside = Pipeline()
    outside.key = scene.key
    way = {"join": first.gossip}
    if source:
        way = {"join": None, "env": {"SHOAL_ETCD_ENDPOINTS": ",".join(source["etcd"]["endpoints"])}}
    for url in (APP, f"{APP}/{'x/' * 300}"):
        answers = outside.run("explain", url, **way), first.command("explain", url)
        check(len({re.sub(r"serving for \w+", "", one) for one in answers}) == 1, f"the answers differ: {answers}")
    text = outside.run("explain", "http://odd.test", code=1, **way)
    check(all(part in text for part in ("gets 404", "odd is refused", "first: served", "second: refused")), text)
    first.client.expect({"odd.test": "odd"})
    second.client.expect({"odd.test": 404})


@test()
def test_explain_asks_all_proxies_about_a_url_by_gossip(scene):
    check_from_outside(scene, {})


@test()
def test_explain_asks_all_proxies_about_a_url_through_etcd(scene):
    own_run_directory()
    check_from_outside(scene, etcd.Cluster(scene).settings(value="json"))


@test(seconds=120)
def test_explain_takes_the_variant_that_the_host_header_matches(scene):
    proxy = Proxy(scene)
    proxy.wait_serving(routed_task(scene, proxy, "web", APP),
                       routed_task(scene, proxy, "bare", f"{APP}[host:{APP}]", "only.test[host:only.test]"),
                       routed_task(scene, proxy, "port", f"{APP}[host:{APP}:81]"))
    served = [APP, f"{APP}:80/x", f"{APP}:81/x", f"{APP}:82", "only.test"]
    check_verdicts(proxy, {**{url: ["served"] for url in served}, "only.test:81": ["no_route"]})
