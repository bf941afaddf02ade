"""Tests the ordinary life of tasks with tokens: how they join, why they are refused, and how tokens and secrets end."""
import json
import os
import pathlib
import signal
import statistics
import subprocess
import textwrap
import time

from rig import (KEY_TEXT, POOL, PYTHON, SHOAL, WORKER, Say, Worker, check, free_port, freeze, hold_true, keeping,
                 own_run_directory, private_kib, test, wait_until)
from rig.cli import doctor
from rig.clients import Load
from rig.etcd import Cluster
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy
from rig.proxy.restarts import replace
from rig.trust.cluster import (APP, DEFAULT_TIMINGS, NEXT_SECRET, PROMPTLY, SECRET, SHOP, Commands, TokenProxy,
                               make_token, serving, stop_promptly, token_task, two_hosts, two_proxies,
                               wait_acquainted, wait_told)


def check_lacks_token(environment, token, who):
    check("SHOAL_PORT" in environment, f"the environment of {who} was not recorded")
    check("SHOAL_TOKEN" not in environment and token.text[-40:] not in environment, f"{who} has inherited the token")


@test(seconds=90)
def test_three_commands_on_two_hosts_lead_to_https_with_a_token_even_without_udp(scene):
    """The programs use their default ports and socket paths."""
    with two_hosts() as hosts:
        path, root = {"PATH": "/usr/bin:/usr/sbin"}, scene.path("state/ca/root.crt")
        proxy = scene.run("proxy", [*keeping("net_bind_service"), SHOAL, "proxy", "--require-token", "--proxy-domains",
                                    "example.com"],
                          env={**path, "SHOAL_PROXY_DIR": scene.path("state"), "SHOAL_PROXY_CA": "local"})
        proxy.log.wait_for(Say.SIDECAR_STARTED, 30)
        printed = Commands().run(f"token --route {APP}")
        check(len(printed.split()) == 1 and printed.endswith("\n"), f"the token is not one line: {printed!r}")
        Commands().run("token --route app.example.org", 1, ["proxy.domains"])

        def start_task(name):
            worker = [PYTHON, WORKER, "--name", name, "--log", scene.path(f"{name}.worker")]
            return scene.run(name, hosts.on(2, SHOAL, "task", "--", *worker),
                             env={**path, "SHOAL_TOKEN": printed.strip()})

        def who():
            words = ["curl", "-sSf", "--noproxy", "*", "--cacert", root, "--resolve", f"{APP}:443:10.77.0.1",
                     f"https://{APP}/"]
            return subprocess.run(hosts.on(2, *words), capture_output=True, text=True, timeout=30,
                                  check=False).stdout.partition(" ")[0]
        first = start_task("first")
        wait_until(lambda: who() == "first", 40, "a verified answer", every=0.2)
        for name in ("secret", "keyring.json"):
            check(os.stat(scene.path(f"state/trust/{name}")).st_mode & 0o077 == 0, f"others can read {name}")
        check(printed.strip()[-40:] not in proxy.log.text() + first.log.text(), "a log has the token")

        hosts.drop(2, "meta l4proto udp")
        second = start_task("second")
        wait_until(lambda: who() == "second", 30, "an answer from a task that has never had UDP", every=0.2)
        check(first.stop(20) == 0, "the first task did not stop with 0")
        check(Worker(scene.path("first.worker")).first("end")["after_term"] == 0 and first.log.find("drained"),
              "the first task was not drained")
        # This is longer than a proxy needs to give up a task that is reported as failed and is silent.
        hold_true(lambda: who() == "second", 4, "the second task serves", every=0.3)
        check(second.stop(20) == 0, "the second task did not stop with 0")


@test()
def test_a_token_works_from_a_file_as_people_save_it_and_no_child_inherits_it(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {APP}")
    files = {"windows": f"\ufeff{token.text}\r\n".encode(),
             "mail": "\r\n".join(textwrap.wrap(token.text, 60, break_on_hyphens=False)).encode(),
             "dotenv": f"SHOAL_TOKEN={token.text}\n".encode(),
             "profile": f'export SHOAL_TOKEN="{token.text}"\n'.encode()}
    tasks = []
    for name, content in files.items():
        pathlib.Path(scene.path(f"{name}.token")).write_bytes(content)
        tasks.append(token_task(scene, name, None, {"trust": {"token_file": scene.path(f"{name}.token")}}))
        check(tasks[-1].running(), f"the file {name} is refused: {tasks[-1].log.tail(3)}")
    dumps = {kind: scene.path(f"{kind}.env") for kind in ("ready", "health")}
    checks = {f"{kind}_command": ["/bin/sh", "-c", 'env >"$0.new"; mv "$0.new" "$0"', dump]
              for kind, dump in dumps.items()}
    checked = token_task(scene, "checked", token, {"worker": {"ready": "command", "health": "command", **checks}})
    proxy.wait_serving(*tasks, checked)
    check(proxy.in_rotation(APP) == {*files, "checked"}, f"HAProxy has {proxy.in_rotation(APP)}")
    check(proxy.tokens()[token.id]["tasks"] == len(files) + 1, f"the list has {proxy.tokens()}")

    checked.command("renew", "checked")
    for start in checked.worker.lines("start"):
        check_lacks_token(json.dumps(start["env"]), token, "the worker")
    for kind, dump in dumps.items():
        wait_until(lambda dump=dump: os.path.exists(dump), 10, f"the {kind} check")
        check_lacks_token(pathlib.Path(dump).read_text(encoding="utf-8"), token, f"the {kind} check")
    for shown in (checked.command("status", "-o", "json"), proxy.command("token", "list", "-o", "json")):
        check(token.text[-40:] not in shown, f"the token is shown in {shown}")

    for text, says in ((token.text[:-9], "cut off"), (token.text[:40], "cut off"), (KEY_TEXT, "is not a token"),
                       (proxy.token("--operator").text, "is an operator's token")):
        done = subprocess.run([SHOAL, "task", "--", "touch", scene.path("ran")], env={"SHOAL_TOKEN": text}, text=True,
                              capture_output=True, timeout=20, check=False)
        check(done.returncode == 78 and says in done.stderr and "SHOAL_TOKEN" in done.stderr, f"not {says}: {done}")
        check(text[-20:] not in done.stderr and not os.path.exists(scene.path("ran")), f"{says}: {done.stderr}")


@test()
def test_a_task_that_lacks_the_right_token_is_told_why_and_stops_promptly(scene):
    own_run_directory()
    scene.key = KEY_TEXT
    proxy = TokenProxy(scene)
    expired, good, revoked = (proxy.token(f"--route {APP} {more}") for more in ("--expires 1s", "", ""))
    proxy.command("token", "revoke", revoked.id)
    web = serving(scene, proxy, "web", good)
    # Another cluster has its own secret, and may have its own gossip key too.
    foreign, alien = (Commands(SHOAL_TRUST_SECRET=NEXT_SECRET, **key).token(f"--route {APP} --seed {proxy.gossip}")
                      for key in ({"SHOAL_GOSSIP_KEY": KEY_TEXT}, {}))
    plain = Proxy(scene, "plain", more=DEFAULT_TIMINGS)
    wait_until(lambda: proxy.tokens()[expired.id]["state"] == "expired", 10, "the expiry")

    without = {"gossip": scene.gossip(join=[proxy.gossip]), "task": {"route": [APP]}}
    cases = {  # Each entry is (token, settings, words that the task must show).
        "none": (None, without, ["requires a token", f"shoal token --route {APP}"]),
        "route": (good, {"task": {"route": [SHOP]}}, [SHOP, f"is not in the token {good.id}"]),
        "path": (good, {"task": {"route": [f"{APP}/login"]}}, [f"{APP}/login", f"is not in the token {good.id}"]),
        "answer": (good, {"task": {"route": [APP, f"{SHOP}/x"], "route_option": [f"{SHOP}/x respond=200"]}},
                   [f"{SHOP}/x", f"is not in the token {good.id}"]),
        "backend": (good, {"task": {"backend": "other"}}, ["backend other", f"is not in the token {good.id}"]),
        "revoked": (revoked, None, [f"{revoked.id} is revoked"]),
        "expired": (expired, None, [f"{expired.id} has expired"]),
    }
    strangers = {
        "foreign": (foreign, None, ["a secret that this proxy lacks"]),
        "misled": (good, {"gossip": {"join": [plain.gossip]}}, ["does not use tokens", "--require-token"]),
    }
    tasks = {name: token_task(scene, name, token, more) for name, (token, more, _) in (cases | strangers).items()}
    tasks["alien"] = token_task(scene, "alien", alien)
    doctor.wait_for(tasks["alien"], "`shoal token`")
    for name, (_, _, words) in (cases | strangers).items():
        wait_told(tasks[name], *words)
    check(set(proxy.refusals()) == set(cases), f"the proxy lists {proxy.refusals()}")
    check(all(name in proxy.command("token", "list") for name in cases), proxy.command("token", "list"))
    doctor.wait_for(proxy, "the task none it was refused")
    check(proxy.owners() == {APP: APP} and proxy.in_rotation(APP) == {"web"}, f"the proxy has {proxy.owners()}")
    check(not plain.owners(), f"the proxy without tokens has {plain.owners()}")
    Commands().run(f"token --route {APP} --control-socket {plain.control_socket}", None, ["--require-token"])
    stop_promptly(*tasks.values())
    wait_until(lambda: not proxy.refusals(), 20, "the stopped tasks to leave the list")
    proxy.client.expect({APP: web.name})


@test()
def test_a_sidecar_admits_the_services_that_a_token_names(scene):
    own_run_directory()
    pools = (POOL, "mobile", "admin")
    haproxy = scene.haproxy(pools=pools)
    trust = {"trust": {"require_token": True, "dir": scene.path("trust")}}
    sidecar = scene.sidecar(haproxy, more={**DEFAULT_TIMINGS, **trust})
    sidecar.log.wait_for(Say.SIDECAR_STARTED, 20)
    one, two = make_token(sidecar, f"--backend {POOL}"), make_token(sidecar, f"--backend {POOL} --backend admin")
    Commands(SHOAL_TOKEN=two.text).run("task -- true", 78, ["choose one with"])
    token_task(scene, "simple", one)
    services = [{"name": "http", "backend": [POOL, "mobile"]}, {"name": "admin", "backend": "admin"}]
    several = token_task(scene, "several", two, {"task": {"service": services}}, ["--further", 1])

    def rotation():
        return {(name, pool) for name in ("simple", "several") for pool in pools if haproxy.in_rotation(name, pool)}
    wanted = {("simple", POOL), ("several", POOL), ("several", "admin")}
    wait_until(lambda: rotation() == wanted, 20, f"{wanted} in rotation")
    wait_told(several, "backend mobile", f"is not in the token {two.id}")
    load = Load(haproxy.http_port, 50)
    haproxy.wait_requests(50)
    sidecar.kill()
    sidecar.start()
    wait_until(lambda: sum(row["tasks"] for row in sidecar.get("/v1/tokens")["tokens"]) == 2, 20, "both tasks")
    haproxy.wait_requests(50)
    check(rotation() == wanted, f"after the sidecar's restart, HAProxy has {rotation()}")
    stop_promptly(several)
    check(rotation() == {("simple", POOL)}, f"after the stop, HAProxy has {rotation()}")
    result = load.result(more_than=100)
    check(result["failed"] == 0 and set(result["by_worker"]) == {"simple", "several"}, f"{result}")
    sidecar.command("token", "revoke", one.id)
    haproxy.wait_out_of_rotation("simple")


@test(seconds=120)
def test_no_request_fails_with_tokens_while_tasks_and_the_proxy_are_replaced_or_killed(scene):
    proxy = TokenProxy(scene)
    token = proxy.token(f"--route {APP}")
    tasks = [serving(scene, proxy, f"web-{number}", token) for number in range(2)]
    services = [{"name": "shop", "backend": "shop", "route": SHOP},
                {"name": "admin", "backend": "admin", "route": f"{SHOP}/admin"}]
    shop_token = proxy.token(f"--route {SHOP} --route {SHOP}/admin --backend shop --backend admin")
    shop = serving(scene, proxy, "shop", shop_token, more={"task": {"service": services}}, worker=["--further", 1])
    wait_until(lambda: proxy.owners() == {APP: APP, SHOP: "shop", f"{SHOP}/admin": "admin"}, 20, "all routes")
    proxy.wait_serving(shop)
    load = RoutedLoad([proxy.client], {APP: "web", SHOP: "shop", f"{SHOP}/admin": "shop"})

    def restart():
        proxy.signal(signal.SIGALRM)
        check(proxy.wait(PROMPTLY) == 0, "the proxy did not exit with 0")
        proxy.start()

    def kill_sidecar():
        mark = proxy.log.mark()
        os.kill(proxy.sidecar_pid, signal.SIGKILL)
        proxy.log.wait_for(Say.SIDECAR_STARTED, 30, mark)

    def replace_proxy():
        check(replace(proxy) == 0, "the replaced proxy did not exit with 0")

    # After each event, a new task must get in, and the oldest one must be drained by the new shoal process.
    for number, event in enumerate((lambda: None, restart, replace_proxy, kill_sidecar), len(tasks)):
        event()
        tasks.append(serving(scene, proxy, f"web-{number}", token))
        old = tasks.pop(0)
        stop_promptly(old)
        check(old.worker.first("end")["after_term"] == 0, f"{old.name} was not drained")
        load.wait(30)
    load.unwatch(APP)

    # HAProxy repeats only safe requests, so the service whose task is killed gets no POSTs.
    gets = Load(proxy.http_port, 60, host=APP, posts=False)
    load.wait(30)
    killed = tasks.pop()
    killed.kill()
    proxy.wait_status(killed.name, "failed", 30)
    proxy.wait_rotation(APP, tasks[0].name)
    result = gets.result(more_than=100)
    check(result["failed"] == 0 and killed.name in result["by_worker"], f"{result}")
    scene.say(f"{load.finish() + result['ok']} requests, none failed")

    proxy.kill()
    proxy.start().client.expect({APP: tasks[0].name, f"{SHOP}/admin": "shop"})
    proxy.wait_serving(tasks[0], shop)
    serving(scene, proxy, "web-late", token)
    stop_promptly(tasks[0], shop)


@test(seconds=90)
def test_a_revoked_token_is_refused_by_both_proxies_after_restarts_and_after_an_absence(scene):
    own_run_directory()
    proxies = first, second = two_proxies(scene)
    kept, doomed = first.token(f"--route {APP} --name kept"), second.token(f"--route {SHOP} --expires 90d")
    web, shop = serving(scene, proxies, "web", kept), serving(scene, proxies, "shop", doomed)
    for proxy in proxies:
        rows = {key: (row["state"], row["tasks"], row["routes"], row["name"]) for key, row in proxy.tokens().items()}
        check(rows == {kept.id: ("valid", 1, [APP], "kept"), doomed.id: ("valid", 1, [SHOP], "")}, f"{rows}")
        table = [line.split()[:4] for line in proxy.command("token", "list").splitlines()]
        check([kept.id, "task", "valid", "1"] in table, f"{table}")

    load = RoutedLoad([first.client, second.client], {APP: "web"})
    said = first.command("token", "revoke", doomed.id)
    check("first" in said and "second" in said, said)
    for proxy in proxies:
        check(proxy.tokens()[doomed.id]["state"] == "revoked", f"the command has not waited for {proxy.name}")
        proxy.wait_rotation(SHOP)
    wait_told(shop, f"{doomed.id} is revoked")
    load.finish()

    # A proxy rewrites HAProxy's configuration a moment later, and until then a kill would bring the server back.
    config = pathlib.Path(second.dir, "haproxy.cfg")
    wait_until(lambda: "shoal-shop-" not in config.read_text(encoding="utf-8"), 20, "the file without the server")
    # The second proxy is alone at its start, so only its own file can tell it of the revocation.
    first.kill()
    second.kill()
    second.start().wait_serving(web)
    check(second.tokens()[doomed.id]["state"] == "revoked", "the restart has lost the revocation")
    second.wait_rotation(SHOP)
    wait_told(token_task(scene, "shop-2", doomed), "is revoked")
    first.start()
    wait_acquainted(first, second)
    stop_promptly(shop)

    # A route stays after its task has left, so this one would show even a brief admission.
    route, address = "late.example.com", f"127.0.0.1:{free_port()}"
    check(second.stop() == 0, "the proxy did not stop with 0")
    missed = first.token(f"--route {route}")
    Commands().run(f"token revoke - --control-socket {first.control_socket}", stdin=f"{missed.text}\n")
    wait_told(token_task(scene, "late", missed, {"gossip": {"bind": address}}), "is revoked")
    second.change({"gossip": {"join": [first.gossip, address]}})
    # The other proxy is frozen for a moment, so that the task reaches the returning proxy before the revocation does.
    frozen = first.sidecar_pid
    freeze(frozen)
    second.start()
    time.sleep(0.4)
    os.kill(frozen, signal.SIGCONT)
    wait_until(lambda: "is revoked" in second.refusals().get("late", ""), 20, "the refusal after the absence")
    check(route not in second.routes(), "the proxy has admitted the task before it knew of the revocation")


@test(seconds=90)
def test_revoking_a_token_removes_a_last_task_that_is_frozen_or_only_in_the_state_file(scene):
    proxy = TokenProxy(scene)
    routes = {name: f"{name}.example.com" for name in ("kept", "frozen", "saved", "listed")}
    tokens = {name: proxy.token(f"--route {route}") for name, route in routes.items()}
    tasks = {name: token_task(scene, name, token) for name, token in tokens.items()}
    proxy.wait_serving(*tasks.values())

    # Only shoal is frozen. Its worker keeps passing HAProxy's checks.
    tasks["frozen"].signal(signal.SIGSTOP)
    proxy.client.expect({routes["frozen"]: "frozen"})
    proxy.command("token", "revoke", tokens["frozen"].id)
    proxy.wait_rotation(routes["frozen"])

    proxy.change({"trust": {"revoked": [tokens["listed"].id]}})
    proxy.wait_rotation(routes["listed"])
    wait_told(tasks["listed"], "is revoked")

    tasks["saved"].signal(signal.SIGSTOP)
    proxy.restart().wait_serving(tasks["kept"])
    proxy.client.expect({routes["saved"]: "saved"})
    proxy.command("token", "revoke", tokens["saved"].id)
    proxy.wait_rotation(routes["saved"])

    for name in ("frozen", "saved"):
        tasks[name].signal(signal.SIGCONT)
        wait_told(tasks[name], "is revoked")
    hold_true(lambda: [name for name, route in routes.items() if proxy.in_rotation(route)] == ["kept"], 1,
              "only the task with a valid token is in rotation", every=0.2)
    proxy.change({"trust": {"revoked": None}})
    serving(scene, proxy, "pardoned", tokens["listed"])
    stop_promptly(*tasks.values())


@test(seconds=90)
def test_an_expired_token_keeps_its_running_tasks_across_a_restart_of_the_proxy(scene):
    own_run_directory()
    proxy = TokenProxy(scene, secret=SECRET)
    far, near = (proxy.token(f"--route {SHOP} --expires {days}d") for days in (15, 13))
    finding, others = doctor.wait_for(proxy, f"{near.id}.* it expires at")
    check(finding["severity"] == "warning" and far.id not in str(others), f"{finding}, {others}")

    token, operator = (proxy.token(f"{words} --expires 6s") for words in (f"--route {APP}", "--operator"))
    web = serving(scene, proxy, "web-1", token)
    check(f'shoal_token_expiry_time_seconds{{token="{token.id}"}}' in proxy.metrics(), "the metric is missing")
    load = RoutedLoad([proxy.client], {APP: "web"}, threads=2)
    wait_until(lambda: proxy.tokens()[operator.id]["state"] == "expired", 20, "the expiry", every=0.2)
    late = token_task(scene, "late", token)
    wait_told(late, f"{token.id} has expired")
    refusal, _ = doctor.wait_for(proxy, f"it was refused: the token {token.id} has expired")
    check("this proxy's clock" in refusal["fix"], f"the finding does not name the clock: {refusal}")
    Commands(SHOAL_TOKEN=operator.text).run("drain web-1", None, [f"{operator.id} has expired"])
    for shoal in (proxy, web):
        check(doctor.wait_for(shoal, f"{token.id}.* it has expired at")[0]["severity"] == "error", "it is no error")

    def check_only_the_running_task_serves():
        wait_until(lambda: proxy.tokens().get(token.id, {}).get("tasks") and "late" in proxy.refusals(), 30,
                   "the proxy to hear from both tasks")
        proxy.wait_serving(web)
        check(proxy.in_rotation(APP) == {"web-1"}, f"HAProxy has {proxy.in_rotation(APP)}")
    check(replace(proxy) == 0, "the replaced proxy did not exit with 0")
    check_only_the_running_task_serves()
    load.finish()
    proxy.restart(loses_state=True)
    check_only_the_running_task_serves()
    stop_promptly(web, late)


@test(seconds=120)
def test_tokens_are_made_without_a_proxy_and_outlive_a_change_of_the_secret_and_of_the_key(scene):
    own_run_directory()
    proxy = TokenProxy(scene, secret=SECRET, start=False)
    offline = Commands(SHOAL_TRUST_SECRET=SECRET)
    offline.run(f"token --route {APP}", 64, ["--seed"])
    Commands().run(f"token --route {APP}", 69, ["SHOAL_TRUST_SECRET"])
    old, unused = (offline.token(f"--route {APP} --seed {proxy.gossip}") for _ in range(2))
    check(not proxy.start().tokens(), "a token is listed before its first use")
    web = serving(scene, proxy, "web-1", old)
    check(list(proxy.tokens()) == [old.id], f"the list has {proxy.tokens()}")
    offline.run(f"token revoke {unused.id} --join {proxy.gossip}", 1, ["give the token itself"])
    offline.run(f"token revoke - --join {proxy.gossip}", stdin=unused.text)
    offline.run(f"token list --join {proxy.gossip}", says=[f"{unused.id} task revoked"])
    load = RoutedLoad([proxy.client], {APP: "web"}, threads=2)

    def use_secrets(*secrets):
        proxy.change({"trust": {"secret": list(secrets)}})
        check(replace(proxy) == 0, "the replaced proxy did not exit with 0")
        wait_until(lambda: any(row["tasks"] for row in proxy.tokens().values()), 20, "the task's return")
    use_secrets(SECRET, NEXT_SECRET)
    use_secrets(NEXT_SECRET, SECRET)
    new = proxy.token(f"--route {APP}")
    successor = serving(scene, proxy, "web-2", new)
    stop_promptly(web)
    use_secrets(NEXT_SECRET)
    stale = token_task(scene, "stale", old)
    wait_told(stale, "a secret that this proxy lacks")
    stop_promptly(stale)

    def keys():
        answer = json.loads(proxy.command("keys", "list", "-o", "json"))
        return {row["key"]: (row["nodes"], row["primary_nodes"]) for row in answer["keys"]}
    wait_until(lambda: list(keys().values()) == [(2, 2)], 20, "one key at the proxy and the task")
    first_key, = keys()
    for action, key in (("install", KEY_TEXT), ("use", KEY_TEXT), ("remove", first_key)):
        proxy.command("keys", action, key)
    check(keys() == {KEY_TEXT: (2, 2)}, f"the members have {keys()}")
    use_secrets(NEXT_SECRET)
    # The earlier token holds the removed key, so its tasks need the new key as a setting.
    serving(scene, proxy, "web-3", new, more={"gossip": {"key": KEY_TEXT}})
    serving(scene, proxy, "web-4", proxy.token(f"--route {APP}"))
    stop_promptly(successor)
    load.finish()


@test(alone=True)
def test_a_token_costs_a_task_at_most_100_kib_of_private_memory(scene):
    """The proxy only reports, so that tasks with and without a token can be members of the same cluster."""
    scene.key = KEY_TEXT
    proxy = TokenProxy(scene, more={"trust": {"require_token": None, "report_only": True}})
    token = proxy.token(f"--route {APP}")
    without = {"gossip": scene.gossip(join=[proxy.gossip]), "task": {"route": [APP]}, "node": {"local": True}}
    groups = [[token_task(scene, f"plain-{number}", None, without) for number in range(3)],
              [token_task(scene, f"token-{number}", token) for number in range(3)]]
    proxy.wait_serving(*groups[0], *groups[1])
    for task in groups[0] + groups[1]:
        task.log.wait_for(f"{Say.ACCEPTED}|the proxy sends requests", 20)
    plain, with_token = (statistics.median(private_kib(task.pid) for task in group) for group in groups)
    scene.say(f"a task has {plain} KiB of private memory without a token, and {with_token} KiB with one")
    check(with_token - plain <= 100, f"the token costs {with_token - plain} KiB")


@test(seconds=90)
def test_a_revocation_says_that_a_key_in_etcd_keeps_serving(scene):
    own_run_directory()
    endpoints = Cluster(scene).endpoints
    proxy = TokenProxy(scene, more={"etcd": {"endpoints": endpoints}})
    token = proxy.token(f"--route {APP}")
    task = serving(scene, proxy, "web-1", token, more={"etcd": {"endpoints": endpoints, "value": "json"}})
    Commands().run(f"token revoke {token.id} --control-socket {proxy.control_socket}", says=["registers in etcd"])
    finding, _ = doctor.wait_for(task, "is revoked")
    check("its key in etcd" in finding["matters"], f"untrue: {finding}")
