"""Tests which service `shoal proxy` sends a request to, and what happens to a route when its tasks change."""
import json

from rig import check, hold_true, test, wait_until
from rig.cli import doctor
from rig.cli.commands import ask, said
from rig.cli.http_port import sample
from rig.proxy.client import RoutedLoad, Websocket
from rig.proxy.proxy import Proxy, routed_task, serving_task

APP = "app.example.com"


@test()
def test_the_longest_prefix_wins_by_whole_segments(scene):
    proxy = Proxy(scene)
    proxy.wait_serving(routed_task(scene, proxy, "web", APP), routed_task(scene, proxy, "api", f"{APP}/api"),
                       routed_task(scene, proxy, "v2", f"{APP}/api/v2", "only.example.com/v2"),
                       routed_task(scene, proxy, "any", "*.example.com"))
    wanted = {APP: "web", f"{APP}/api": "api", f"{APP}/api/": "api", f"{APP}/api?x=/v2": "api", f"{APP}/apix": "web",
              f"{APP}/API": "web", f"{APP}/api/v2/a": "v2", f"{APP}/api/v20": "api", f"{APP}/api%2fv2": "web",
              "APP.Example.COM.:8080/api": "api", "other.example.com/api": "any", "only.example.com/v2": "v2",
              "only.example.com/": "any", "a.b.example.com": 404, "example.com": 404, f"{APP}.evil.test": 404,
              f"x{APP}": "any", "127.0.0.1": 404}
    proxy.client.expect(wanted)
    backends = {"web": APP, "api": f"{APP}:api", "v2": f"{APP}:api:v2"}
    for url, worker in wanted.items():
        code, out, _ = said("routes", url, "-o", "json", "--control-socket", proxy.control_socket)
        rows = json.loads(out)["routes"]
        named = [row["backend"] if row["backend"] in backends.values() else row["route"] for row in rows]
        check((code, named) == ((1, []) if worker == 404 else (0, [backends.get(worker, "*.example.com")])),
              f"`shoal routes {url}` says {out}, and the request goes to {worker}")
    with proxy.client.socket_to(APP) as s:
        s.sendall(f"GET / HTTP/1.1\r\nHost: {APP}/api\r\n\r\n".encode())
        check(s.recv(100).startswith(b"HTTP/1.1 400"), "a slash in Host selects a path's route")


@test()
def test_the_path_is_passed_unchanged_unless_stripping_is_asked_for(scene):
    proxy = Proxy(scene)
    proxy.wait_serving(routed_task(scene, proxy, "plain", f"{APP}/plain"),
                       routed_task(scene, proxy, "strip", f"{APP}/a.b", f"{APP}/x/y", "whole.test", strip_prefix=True))
    for path in ("/plain", "/plain/a%2fb?q=%2F", "/plain//x/", "/plain/a|b"):
        target, headers = proxy.client.seen_by_worker(APP + path)
        check(target == path and "x-forwarded-prefix" not in headers, f"{path} arrives as {target}, with {headers}")
    for url, wanted, prefix in ((f"{APP}/a.b", "/", ["/a.b"]), (f"{APP}/a.b/", "/", ["/a.b"]),
                                (f"{APP}/a.b/a.b/c%2f?q=/a.b", "/a.b/c%2f?q=/a.b", ["/a.b"]),
                                (f"{APP}/x/y/|/x/y", "/|/x/y", ["/x/y"]), ("whole.test/x/y", "/x/y", None)):
        target, headers = proxy.client.seen_by_worker(url, [("X-Forwarded-Prefix", "/forged")])
        check((target, headers.get("x-forwarded-prefix")) == (wanted, prefix), f"{url} arrives as {target}, {headers}")
    other = routed_task(scene, proxy, "other", f"{APP}/a.b")
    proxy.wait_refused(other, "task.strip_prefix")
    check({proxy.client.who(f"{APP}/a.b") for _ in range(10)} == {"strip"}, "a task gets paths that it does not expect")


@test()
def test_a_route_outlives_its_last_task_and_never_falls_to_another(scene):
    proxy = Proxy(scene)
    stopped, killed = (routed_task(scene, proxy, name, f"{APP}/{name}") for name in ("stopped", "killed"))
    proxy.wait_serving(routed_task(scene, proxy, "web", APP), routed_task(scene, proxy, "default"), stopped, killed)
    code, text = ask(proxy, "routes", "--remove", f"{APP}/stopped")
    check(code == 1 and "stop them first" in text, f"a route with a task is removed: {text}")
    killed.kill()
    check(stopped.stop() == 0, "the task's exit code")
    for name in ("stopped", "killed"):
        proxy.wait_state(f"{APP}/{name}", "empty")
    proxy.client.expect({f"{APP}/stopped": 503, f"{APP}/killed/x": 503, f"{APP}/x": "web", "other.test": "default"})
    doctor.wait_for(proxy, "it is down: it has no task.*--remove")
    check(sample(proxy.metrics(), "shoal_routes", state="empty") == 2, "the metric of empty routes")
    proxy.remove(f"{APP}/stopped")
    proxy.client.expect({f"{APP}/stopped": "web"})
    code, text = ask(proxy, "routes", "--remove", f"{APP}/stopped")
    check(code == 1 and "does not exist" in text, text)


@test()
def test_a_backend_has_the_union_of_its_tasks_routes_without_a_reload(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", APP)
    old = serving_task(scene, proxy, "api-1", f"{APP}/api", f"{APP}/old", backend="api")
    load, pid = RoutedLoad([proxy.client], {f"{APP}/api": "api", f"{APP}/old": "api"}), proxy.haproxy_pid()
    serving_task(scene, proxy, "api-2", f"{APP}/api", f"{APP}/new", backend="api")
    load.watch(f"{APP}/new", "api")
    load.wait(50)
    old.stop()
    load.finish()
    check(proxy.haproxy_pid() == pid, "a new route or task of a known backend has reloaded HAProxy")


@test()
def test_a_rival_is_refused_until_the_owner_has_no_tasks(scene):
    """Two backends ask for the same route, as happens when a service is renamed."""
    proxy = Proxy(scene)
    owner = serving_task(scene, proxy, "owner", APP, backend="old")
    rival = routed_task(scene, proxy, "rival", APP, backend="new")
    proxy.wait_refused(rival, "belongs to the backend `old`", "--backend old")
    check("belongs to the backend" in proxy.command("explain", "rival"), "`shoal explain` does not say why")
    check(ask(proxy, "wait", "--backend", "new", "--serving", "1", "--timeout", "300ms")[0] == 1, "the rival serves")
    check(ask(rival, "health", "--ready")[0] == 1, "the rival says that it is ready")
    check(sample(proxy.metrics(), "shoal_route_tasks_refused") == 1, "the metric of refused tasks")
    proxy.command("drain", "owner")
    hold_true(lambda: proxy.owners()[APP] == "old", 1, "a task that is drained by hand keeps its route")
    proxy.command("ready", "owner")
    proxy.wait_serving(owner)
    proxy.client.expect({APP: "owner"})
    owner.stop()
    proxy.wait_serving(rival)
    proxy.client.expect({APP: "rival"})
    wait_until(lambda: ask(rival, "health", "--ready")[0] == 0, 20, "the new owner to say that it is ready", every=0.2)


@test()
def test_a_refused_route_affects_its_task_alone(scene):
    proxy = Proxy(scene, more={"proxy": {"domains": ["example.com"], "routes": ["pay.example.com payments"]}})
    refusals = [(routed_task(scene, proxy, "foreign", "app.notexample.com"), "not under proxy.domains"),
                (routed_task(scene, proxy, "thief", "pay.example.com"), "`payments` by proxy.routes"),
                (routed_task(scene, proxy, "inner", "in.example.com", backend="shoal_unrouted"), "uses the name"),
                (routed_task(scene, proxy, "lost", backend="nowhere"), "no route leads to the backend `nowhere`"),
                (routed_task(scene, proxy, "half", "half.example.com", "half.test"), "It serves its other routes")]
    for task, why in refusals:
        proxy.wait_refused(task, why)
    proxy.wait_serving(routed_task(scene, proxy, "good", APP), routed_task(scene, proxy, "pay", backend="payments"))
    proxy.client.expect({APP: "good", "pay.example.com": "pay", "half.example.com": "half", "half.test": 404,
                         "app.notexample.com": 404, "in.example.com": 404})
    proxy.change({"proxy": {"domains": ["example.com", "notexample.com"], "routes": [f"{APP} payments"]}})
    proxy.wait_serving(refusals[0][0], refusals[1][0])
    proxy.client.expect({"app.notexample.com": "foreign", "pay.example.com": "thief", APP: "pay"})


@test()
def test_a_route_that_could_be_misread_is_refused_at_the_start(scene):
    for route in ("a.test/%[src]", ""):
        code, _, errors = said("task", "--join", "127.0.0.1:1", f"--route={route}", "--", "true")
        check(code == (78 if route else 64) and "--route" in errors,
              f"{route!r}: exit code {code}, {errors}")


@test()
def test_new_services_leave_others_requests_and_websockets_alone(scene):
    proxy = Proxy(scene)
    chat = serving_task(scene, proxy, "chat", "chat.example.com")
    serving_task(scene, proxy, "web", APP)
    sockets, idle = [Websocket(proxy.client, "chat.example.com")], proxy.client.connect(APP)
    check(proxy.client.get(f"{APP}/s0", connection=idle).worker == "web", "the first request of a kept connection")
    load = RoutedLoad([proxy.client], {APP: "web", "chat.example.com": "chat"})
    for number in range(6):
        serving_task(scene, proxy, f"s{number}", f"{APP}/s{number}")
        load.watch(f"{APP}/s{number}", f"s{number}")
        sockets.append(Websocket(proxy.client, "chat.example.com"))
    answer = proxy.client.get(f"{APP}/s0", connection=idle)
    check(answer.worker == "s0", f"a connection from before the reloads has old routes: {answer}")
    load.finish()
    for websocket in sockets:
        websocket.check_echoes()
        websocket.close()
    check(chat.stop() == 0, "the task's exit code")


@test()
def test_routes_come_from_flags_variables_and_services(scene):
    proxy = Proxy(scene)
    by_variable = scene.task(proxy, "variable", more={"task": {"backend": None}},
                             env={"SHOAL_TASK_ROUTE": "one.test,https://Two.test/a/"})
    services = routed_task(scene, proxy, "services", worker=["--further", 1], listen=None, service=[
        {"name": "web", "listen": "127.0.0.1:0", "route": "web.test"},
        {"name": "admin", "listen": "127.0.0.1:0", "route": ["web.test/admin"], "strip_prefix": True}])
    proxy.wait_serving(by_variable, services)
    wait_until(lambda: len(proxy.owners()) == 4, 20, "all routes")
    proxy.wait_serving(services)
    check(proxy.owners() == {"one.test": "one.test", "two.test/a": "one.test", "web.test": "web.test",
                             "web.test/admin": "web.test:admin"}, f"{proxy.owners()}")
    proxy.client.expect({"one.test": "variable", "two.test/a": "variable", "web.test": "services"})
    check(proxy.client.seen_by_worker("web.test/admin/x")[0] == "/x", "a service's strip_prefix")
