"""Tests that the sidecar preserves each server's state across a HAProxy reload, as `server-state-file` does for static
servers."""
import collections
import http.server
import os
import signal
import socketserver
import threading
from concurrent.futures import ThreadPoolExecutor

from rig import POOL, Say, check, etcd, free_port, freeze, hold_true, http_get, merged, test, wait_until
from rig.clients import COOKIES, ask
from rig.haproxy.reloads import ReloadedHAProxy
from rig.haproxy.written_file import Reloading

WAY = "SIGUSR2 to the master"
# The sidecar polls HAProxy so rarely that it does not notice a manual change before the reload.
SELDOM = {"haproxy": {"reconcile_interval": "60s"}}


def start(scene, lines="", global_lines=(), **options):
    """Starts a HAProxy with `lines` appended to its backend section."""
    return ReloadedHAProxy(scene, WAY, extra_backends=lines, **options).add_global(*global_lines).start()


def serve(scene, proxy, *names, **options):
    tasks = [scene.task(proxy, name, **options) for name in names]
    for task in tasks:
        task.log.wait_for('"event":"accepted"', 30)
    return tasks


def at(address):
    """Returns the settings that make a task gossip and listen on the IP address `address`."""
    return {"gossip": {"bind": f"{address}:{free_port()}"}, "task": {"listen": f"{address}:0"}}


def answers(haproxy, count=20, path="/"):
    """Sends `count` concurrent requests. Counts the responses by worker name, or by status if the status is not 200."""
    def one(_):
        status, headers, _ = http_get(haproxy.http_port, path, 30)
        return headers["x-worker"] if status == 200 else status
    with ThreadPoolExecutor(count) as pool:
        return collections.Counter(pool.map(one, range(count)))


def check_served_by(haproxy, *names):
    seen = answers(haproxy)
    check(seen and set(seen) <= set(names), f"only {names} may answer: {dict(seen)}; HAProxy has {haproxy.servers()}")


def stat(haproxy, node, column):
    """Returns one `show stat` column of the server of `node`, or None if HAProxy lacks that server."""
    head, *rows = haproxy.tell(f"show stat {POOL} 4 -1").splitlines()
    row = next((row for row in rows if f",shoal-{node}-" in row), None)
    return row and dict(zip(head.split(","), row.split(",")))[column]


def effective_weight(haproxy, node):
    return int(stat(haproxy, node, "weight") or 0)


def set_state(haproxy, name, state):
    said = haproxy.tell(f"set server {POOL}/{name} state {state}")
    check(not said, said)


def wait_state(haproxy, node, admin, weight):
    def has_it():
        server = haproxy.server_of(node)
        return server and (server.admin & ~4, server.weight) == (admin, weight)
    wait_until(has_it, 20, f"{node} with admin state {admin} and weight {weight}")


@test(seconds=90)
def test_reload_keeps_warm_servers_warm_and_new_or_returning_ones_still_ramp(scene):
    haproxy = start(scene)
    proxy = scene.sidecar(haproxy, more={"haproxy": {"server_options": "check inter 2s slowstart 6s maxconn 25"}})
    serve(scene, proxy, "a", "b")
    wait_until(lambda: haproxy.in_rotation("a") and haproxy.in_rotation("b"), 20, "the end of their ramps")
    serve(scene, proxy, "young")
    haproxy.reload()
    wait_until(lambda: all(effective_weight(haproxy, node) for node in ("a", "b", "young")), 20, "the refill")
    weights = [effective_weight(haproxy, node) for node in ("a", "b", "young")]
    check(weights[:2] == [100, 100] and weights[2] < 100, f"two warm servers and a ramping one have {weights}")
    seen = answers(haproxy, 40, "/slow?ms=1000")
    check(seen["a"] + seen["b"] + seen["young"] == 40, f"{dict(seen)}")
    queued = [stat(haproxy, node, "qmax") for node in "ab"]
    check(queued == ["0", "0"] and int(stat(haproxy, "a", "smax")) > 10, "the warm servers lack their maxconn")
    wait_until(lambda: effective_weight(haproxy, "young") == 100, 20, "the end of its ramp")
    check(stat(haproxy, "young", "slim") == "25", "its maxconn is not whole again")
    proxy.command("maint", "a")
    wait_state(haproxy, "a", 1, 0)
    proxy.command("ready", "a")
    check(wait_until(lambda: effective_weight(haproxy, "a"), 20, "its return") < 100, "it does not ramp on its return")
    wait_until(lambda: effective_weight(haproxy, "a") == 100, 20, "the end of its ramp")


@test(seconds=90)
def test_a_restarted_sidecar_ramps_a_returning_server_if_haproxy_does_not(scene):
    haproxy = start(scene)
    more = {"haproxy": {"server_options": "check inter 2s slowstart 6s"}}
    proxy = scene.sidecar(haproxy, more=more)
    serve(scene, proxy, "refilled")
    haproxy.reload()
    wait_until(lambda: effective_weight(haproxy, "refilled"), 20, "the refill")
    serve(scene, proxy, "added")
    nodes = ("refilled", "added")
    wait_until(lambda: all(effective_weight(haproxy, node) == 100 for node in nodes), 20, "the end of their ramps")
    proxy.kill()
    proxy.start()
    for node in nodes:
        wait_until(lambda: proxy.status_of(node) == "alive", 20, f"{node} known to the sidecar")
        proxy.command("maint", node)
        wait_state(haproxy, node, 1, 0)
        proxy.command("ready", node)
        wait_until(lambda: 0 < effective_weight(haproxy, node) < 100, 20, f"a ramp of {node}")
    check(stat(haproxy, "added", "uweight") == "100", "shoal ramps a server that HAProxy ramps")
    wait_until(lambda: all(effective_weight(haproxy, node) == 100 for node in nodes), 20, "the end of their ramps")


def answer_checks(address, port, status):
    class Answer(http.server.BaseHTTPRequestHandler):
        def do_GET(self):  # pylint: disable=invalid-name
            self.send_response(status)
            self.end_headers()

        def log_message(self, *_):
            pass
    server = socketserver.ThreadingTCPServer((address, port), Answer)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def replica_gets_no_request(scene, haproxy, more=None):
    """Checks that a new server that fails its health check never gets a request. HAProxy first checks an added server
    after `downinter`, so the test has 3 s to catch a server that was enabled too early."""
    port = free_port()
    answer_checks("127.0.0.2", port, 200)
    answer_checks("127.0.0.3", port, 503)
    options = f"check port {port} inter 3s downinter 3s rise 1"
    proxy = scene.sidecar(haproxy, more=merged({"haproxy": {"server_options": options}}, more))
    serve(scene, proxy, "primary", more=at("127.0.0.2"))
    replica = scene.task(proxy, "replica", more=at("127.0.0.3"))
    wait_state(haproxy, "replica", 0, 100)
    check_served_by(haproxy, "primary")
    replica.log.wait_for("health check of .* fails: Layer7 wrong status", 20)
    check(not replica.log.find('"event":"accepted"'), "it was told that it is in rotation")


@test(seconds=90)
def test_reload_keeps_a_server_down_that_fails_its_check_and_so_does_its_first_join(scene):
    haproxy = start(scene, "    option httpchk GET /primary\n")
    replica_gets_no_request(scene, haproxy)
    for reloads in (1, 2):
        for _ in range(reloads):
            haproxy.reload()
        check_served_by(haproxy, "primary")
        wait_state(haproxy, "replica", 0, 100)
        check_served_by(haproxy, "primary")


@test(seconds=90)
def test_reload_keeps_a_server_down_that_stands_in_the_written_file(scene):
    written = Reloading(scene, kind=ReloadedHAProxy, way=WAY, extra_backends="    option httpchk GET /primary\n")
    haproxy = written.start()
    replica_gets_no_request(scene, haproxy, written.settings())
    wait_until(lambda: " weight 0 disabled " in written.text(), 20, "the replica disabled in the file")
    written.haproxy.reload()
    check_served_by(haproxy, "primary")
    wait_state(haproxy, "replica", 0, 100)
    check_served_by(haproxy, "primary")


def check_bound_clients_stay(haproxy, proxy, users, ask_as):
    """Checks that sticky clients keep their servers through a drain and reloads. `users` lists (worker, cookie)."""
    check({who for who, _ in users} == {"a", "b", "c"}, f"not all servers have clients: {users}")
    proxy.command("drain", "b")
    wait_state(haproxy, "b", 8, 0)
    for reloads in (1, 2):
        for _ in range(reloads):
            haproxy.reload()
        with ThreadPoolExecutor(len(users)) as pool:
            served = list(pool.map(ask_as, [key for _, key in users]))
        check(served == [who for who, _ in users], f"clients of {users} went to {served}")
    wait_state(haproxy, "b", 8, 0)
    proxy.command("ready", "b")
    haproxy.wait_in_rotation("b")


@test(seconds=90)
def test_reload_keeps_a_drained_server_for_the_clients_with_its_cookie(scene):
    haproxy = start(scene, COOKIES, balance="leastconn")
    proxy = scene.sidecar(haproxy)
    serve(scene, proxy, "a", "b", "c")
    users = [ask(haproxy.http_port) for _ in range(12)]
    check_bound_clients_stay(haproxy, proxy, users, lambda cookie: ask(haproxy.http_port, cookie)[0])


@test(seconds=90)
def test_a_drained_server_returns_for_its_cookie_when_haproxy_and_the_sidecar_both_start_again(scene):
    haproxy = start(scene, COOKIES)
    proxy = scene.sidecar(haproxy)
    serve(scene, proxy, "a", "b")
    users = [ask(haproxy.http_port) for _ in range(4)]
    proxy.command("drain", "b")
    wait_state(haproxy, "b", 8, 0)
    proxy.kill()
    haproxy.reload()
    proxy.start()
    wait_state(haproxy, "b", 8, 0)
    check_served_by(haproxy, "a")
    served = [ask(haproxy.http_port, cookie)[0] for _, cookie in users]
    check("b" in served and served == [who for who, _ in users], f"clients of {users} went to {served}")


@test(seconds=90)
def test_reload_keeps_a_drained_server_for_the_clients_in_its_stick_table(scene):
    lines = ("    stick-table type string size 1k expire 1h peers local\n    stick on req.cook(user)\n"
             f"peers local\n    peer here 127.0.0.1:{free_port()}\n")
    haproxy = start(scene, lines, ["localpeer here"])
    proxy = scene.sidecar(haproxy)
    serve(scene, proxy, "a", "b", "c")
    users = [(ask(haproxy.http_port, f"user={i}")[0], f"user={i}") for i in range(12)]
    proxy.command("drain", "b")
    wait_state(haproxy, "b", 8, 0)
    # HAProxy passes its stick tables to a new process only after its own initial sync with its peers has timed out.
    wait_until(lambda: int(haproxy.info().get("Uptime_sec", 0)) > 10, 30, "HAProxy's first ten seconds")
    haproxy.reload()
    wait_until(lambda: "used:12" in haproxy.tell("show table"), 20, "the stick table in the new process")
    served = [ask(haproxy.http_port, key)[0] for _, key in users]
    check("b" in served and served == [who for who, _ in users], f"clients of {users} went to {served}")


@test(seconds=90)
def test_reload_keeps_what_was_set_by_hand_just_before_in_that_haproxy_alone(scene):
    haproxy, other = start(scene), start(scene, name="other")
    proxy = scene.sidecar(haproxy, more=merged(SELDOM, {"haproxy": {"socket": [haproxy.socket, other.socket]}}))
    serve(scene, proxy, "free", "maint", "drain", "wish", "down")
    proxy.command("maint", "wish")
    wait_state(haproxy, "wish", 1, 0)
    for state in ("maint", "drain"):
        set_state(haproxy, haproxy.server_of(state).name, state)
    for command in ("disable health {}", "set server {} health down"):
        haproxy.tell(command.format(f"{POOL}/{haproxy.server_of('down').name}"))
    for reloads in (1, 2):
        for _ in range(reloads):
            haproxy.reload()
            other.reload()
        for node, admin, weight in (("maint", 1, 100), ("drain", 8, 100), ("wish", 1, 0), ("down", 0, 100)):
            wait_state(haproxy, node, admin, weight)
        check_served_by(haproxy, "free")
        other.wait_in_rotation("free", "maint", "drain", "down")
    set_state(haproxy, haproxy.server_of("maint").name, "ready")
    haproxy.reload()
    haproxy.wait_in_rotation("free", "maint")
    wait_state(haproxy, "drain", 8, 100)


@test(seconds=90)
def test_reload_keeps_maintenance_by_hand_of_a_server_from_etcd(scene):
    cluster, haproxy = etcd.Cluster(scene), start(scene)
    scene.sidecar(haproxy, more=merged(SELDOM, cluster.settings()))
    backends = [etcd.Backend(cluster, f"web-{number}") for number in range(2)]
    etcd.wait_served(haproxy, *backends, timeout=30)
    marked, free = haproxy.servers()
    set_state(haproxy, marked.name, "maint")
    haproxy.reload()
    expected = {(marked.name, 1, marked.weight), (free.name, 0, free.weight)}
    wait_until(lambda: {(s.name, s.admin, s.weight) for s in haproxy.servers() or []} == expected, 20, f"{expected}")


def slots_stay(scene, has_state_file):
    state_file = scene.path("state")
    with open(state_file, "w", encoding="ascii") as f:
        f.write("1\n")
    haproxy = start(scene, "    load-server-state-from-file global\n" if has_state_file else "",
                    [f"server-state-file {state_file}"], balance="source", slots=5)

    def dump():
        with open(state_file, "w", encoding="ascii") as f:
            f.write(haproxy.tell("show servers state") + "\n")

    def used():
        return {(s.name, s.address, s.port, s.admin & ~4, s.in_rotation) for s in haproxy.servers() or []
                if s.weight and (s.port > 1 or s.in_rotation)}

    proxy = scene.sidecar(haproxy)
    # Start the tasks in turn, so that they fill the `server-template` slots in order. Stopping t0 then frees slot 1.
    tasks = [serve(scene, proxy, f"t{i}", more=at(f"127.0.0.{i + 2}"))[0] for i in range(4)]
    dump()
    check(tasks[0].stop() == 0, "the first task did not end with 0")
    set_state(haproxy, "shoal-3", "maint")
    before = used()
    check({name for name, *_ in before} == {"shoal-2", "shoal-3", "shoal-4"}, f"{before}")
    for reloads in (1, 2):  # In the first round, the state file is out of date.
        for _ in range(reloads):
            haproxy.reload()
        wait_until(lambda: used() == before, 15, f"the slots as they were: {before}")
        check_served_by(haproxy, "t1", "t3")
        dump()
    return haproxy, proxy


@test(seconds=90)
def test_reload_keeps_each_task_in_its_slot(scene):
    haproxy, proxy = slots_stay(scene, has_state_file=False)
    before = repr(haproxy.servers()[1:4])
    proxy.kill()
    cut_off = scene.sidecar(haproxy, name="cut-off")  # This sidecar has a new gossip port, so no task finds it.
    cut_off.log.wait_for('"event":"server in rotation"', 20)
    hold_true(lambda: repr(haproxy.servers()[1:4]) == before, 1, "the slots as they were")
    haproxy.reload()
    wait_until(lambda: repr((haproxy.servers() or [])[1:4]) == before, 15, f"the slots as they were: {before}")


@test(seconds=90)
def test_reload_with_a_state_file_leaves_no_slot_at_the_address_of_the_template(scene):
    haproxy, proxy = slots_stay(scene, has_state_file=True)
    proxy.kill()  # The restarted sidecar will not know the servers' states from before the reload.
    haproxy.reload()
    proxy.start()

    def serving():
        return {s.address for s in haproxy.servers() or [] if s.weight and not s.admin & 1}
    wait_until(lambda: serving() >= {"127.0.0.3", "127.0.0.5"} and "127.0.0.1" not in serving(), 30,
               "the tasks in slots, and no slot at the template's address")


@test(seconds=90)
def test_reload_keeps_the_servers_that_a_restarted_sidecar_has_taken_over_without_gossip(scene):
    haproxy = start(scene)
    proxy = scene.sidecar(haproxy)
    serve(scene, proxy, "a", "b", "drained")
    proxy.command("drain", "drained")
    wait_state(haproxy, "drained", 8, 0)
    proxy.kill()
    cut_off = scene.sidecar(haproxy, name="cut-off")  # This sidecar has a new gossip port, so no task finds it.
    wait_until(lambda: cut_off.log.count("server in rotation") >= 2, 20, "the servers taken over")
    for reloads in (1, 2):
        for _ in range(reloads):
            haproxy.reload()
        check_served_by(haproxy, "a", "b")
        haproxy.wait_in_rotation("a", "b")
        wait_state(haproxy, "drained", 8, 0)


def file_keeps_states(scene, mode):
    written = Reloading(scene, kind=ReloadedHAProxy, way=WAY, extra_backends=COOKIES)
    haproxy = written.start()
    proxy = written.sidecar() if mode == "reload" else scene.sidecar(haproxy, more=written.settings(mode))
    serve(scene, proxy, "a", "drained", "wish", "hand")
    cookie = next(cookie for who, cookie in (ask(haproxy.http_port) for _ in range(50)) if who == "drained")
    set_state(haproxy, haproxy.server_of("hand").name, "maint")
    proxy.command("drain", "drained")
    proxy.command("maint", "wish")
    wait_until(lambda: written.text().count(" weight 0 ") == 3 and written.text().count(" disabled ") == 2, 30,
               "the states in the file")  # The third " weight 0 " is in the template's own `server next` line.
    wait_state(haproxy, "wish", 1, 0)
    wait_state(haproxy, "hand", 1, 100)
    proxy.kill()  # Without a sidecar, only the generated haproxy.cfg can preserve the states.
    written.haproxy.reload()
    check_served_by(haproxy, "a")
    check(ask(haproxy.http_port, cookie)[0] == "drained", "the cookie does not lead to the drained server")
    text, pid, mark = written.text(), haproxy.serving_pid(), proxy.log.mark()
    freeze(pid)  # This makes the restarted sidecar learn of the tasks before it can query HAProxy.
    proxy.start()
    hold_true(lambda: written.text() == text, 1.8, "the file as it was")
    os.kill(pid, signal.SIGCONT)
    proxy.log.wait_for(Say.HAPROXY_UP, 30, mark)
    proxy.wait_status("hand", "alive", 30)

    def is_unchanged():
        now = written.text()
        check(now == text, f"the new sidecar has changed the file: {set(now.splitlines()) ^ set(text.splitlines())}")
        return haproxy.serving_pid() == pid
    hold_true(is_unchanged, 1, "the same process")
    set_state(haproxy, haproxy.server_of("hand").name, "ready")
    wait_until(lambda: written.text().count(" disabled ") == 1, 40, "the end of the maintenance in the file")
    haproxy.wait_in_rotation("a", "hand")


@test(seconds=120)
def test_reload_keeps_drain_and_maintenance_in_the_written_file(scene):
    file_keeps_states(scene, "runtime")


@test(seconds=120)
def test_reload_keeps_drain_and_maintenance_where_changes_come_by_reloads(scene):
    file_keeps_states(scene, "reload")


@test(seconds=60)
def test_a_sidecar_that_starts_during_a_reload_keeps_the_files_maintenance(scene):
    written = Reloading(scene, kind=ReloadedHAProxy, way=WAY)
    haproxy = written.start()
    proxy = written.sidecar()
    serve(scene, proxy, "a", "hand")
    set_state(haproxy, haproxy.server_of("hand").name, "maint")
    wait_until(lambda: " disabled " in written.text(), 30, "the maintenance in the file")
    proxy.kill()
    text, mark = written.text(), proxy.log.mark()
    # Hide the master's socket, because a master does not listen on it during a reload.
    os.rename(written.master, f"{written.master}.away")
    proxy.start()
    hold_true(lambda: written.text() == text, 3, "the file as it was")
    os.rename(f"{written.master}.away", written.master)
    proxy.log.wait_for(Say.HAPROXY_UP, 30, mark)
    hold_true(lambda: " disabled " in written.text(), 1, "the maintenance in the file")
    check_served_by(haproxy, "a")
