"""Tests that the current build opens, whole, the files and etcd keys that each release has stored.

store.py has saved them in test/vectors/stored, together with what the release did with them. No task runs at first, so
whatever the current build knows has come from the stored data."""
import contextlib
import json
import re
import select
import socket
import time
import tomllib

import offer
from rig import PYTHON, SHOAL, WORKER, Log, Shoal, TimedOut, accepts_tcp, check, etcd, test, wait_until
from rig.proxy.client import Client
from rig.proxy.options import option_task
from rig.proxy.proxy import Proxy
from rig.stored import views
from rig.stored.folder import SITE, releases_with, restore
from rig.trust.cluster import Commands, Token, TokenProxy, token_task, wait_told

# A sidecar that wants to change a key or to order a certificate does so within this time.
WRITE_SECONDS = 4
# This program gives a worker its listening sockets from descriptor 3 on, as a task does.
WITH_SOCKETS = """import os, socket, sys
for fd, port in enumerate(sys.argv[1].split(), 3):
    os.dup2(socket.create_server(("127.0.0.1", int(port))).detach(), fd)
    os.set_inheritable(fd, True)
os.execv(sys.argv[2], sys.argv[2:])"""

# Before 2.0.0, the routes below wiki.example.com lacked its limits and headers. This maps the old views to today's.
WIKI = "compress=true max_body=1K {}request_header=X-Team:web shop response_header=X-Powered-By: sticky=true"
INHERITED = {"wiki add_slash=true": "wiki add_slash=true " + WIKI.format(""),
             "wiki timeout=500ms": f"wiki {WIKI.format('')} timeout=500ms",
             "wiki plain_http=true": "wiki " + WIKI.format("plain_http=true "),
             "200, X-Lines: kept, X-Powered-By: test, wiki gets /plain":
                 "200, X-Lines: kept, with a cookie, wiki gets /plain, web shop"}


def for_each_stored(site):
    return lambda function: offer.for_releases(function, releases_with(site))


def wait_same(then, now, what):
    """Waits until the function `now` returns each entry of the dictionary `then`."""
    then = {key: INHERITED.get(str(value), value) for key, value in then.items()}

    def differences():
        found = now()
        return [f"{key}: {value!r}, now {found.get(key)!r}" for key, value in then.items() if found.get(key) != value]
    check(then, f"nothing is recorded about {what}")
    with contextlib.suppress(TimedOut):
        wait_until(lambda: not differences(), 20, what, every=0.2)
        return
    check(not (wrong := differences()), "\n".join([f"{what} differ:", *wrong]))


def from_stored_settings(scene, stored, name, kind=Shoal):
    """Returns a shoal whose settings file is the stored one."""
    text = stored["files"][f"{name}.toml"]
    settings = tomllib.loads(text)
    tables = {key: value for key, value in settings.items() if key != "role"}
    shoal = Shoal(scene, name, settings) if kind is Shoal else kind(scene, name, more=tables, start=False)
    shoal.gossip = settings["gossip"].get("bind")
    if "https" in settings.get("proxy", {}):
        shoal.https_port = int(settings["proxy"]["https"].rpartition(":")[2])
    shoal.config = str(SITE / f"{name}.toml")
    (SITE / f"{name}.toml").write_text(text, "utf-8")
    return shoal


class SilentMembers:
    """Holds the gossip ports of members that do not respond, as if they were suspended."""

    def __init__(self, addresses):
        ports = [int(address.rpartition(":")[2]) for address in addresses]
        self._listeners = {port: socket.create_server(("127.0.0.1", port)) for port in ports}
        self._datagrams = [socket.socket(type=socket.SOCK_DGRAM) for _ in self._listeners]
        for one, port in zip(self._datagrams, self._listeners):
            one.bind(("127.0.0.1", port))

    def wait_for_a_connection(self):
        check(select.select(self._listeners.values(), [], [], 20)[0], f"nobody connects to {list(self._listeners)}")

    def close(self):
        for one in (*self._listeners.values(), *self._datagrams):
            one.close()


def start_workers(scene, stored, state_file):
    """Starts the workers of the state file's servers without their tasks, and returns the tasks' silent ports."""
    servers = json.loads(stored["files"][state_file])["servers"]
    tasks = {server["node"]: tomllib.loads(stored["files"][f"{server['node']}.toml"]) for server in servers}
    for node, settings in tasks.items():
        ports = [str(server["port"]) for server in servers if server["node"] == node]
        scene.run(f"{node}-worker", [PYTHON, "-c", WITH_SOCKETS, " ".join(ports), *settings["worker"]["command"]])
        wait_until(lambda port=ports[-1]: accepts_tcp(f"127.0.0.1:{port}"), 20, f"the worker of {node}")
    return SilentMembers(settings["gossip"]["bind"] for settings in tasks.values())


def check_unchanged(stored, pattern):
    names = [name for name in stored["files"] if re.search(pattern, name)]
    changed = [name for name in names if Log(SITE / name).text() != stored["files"][name]]
    check(names and not changed, f"of {names}, these have changed: {changed}")


def check_no_damage(shoal):
    said = re.findall(r"(?m)^.*(?:makes? no sense|cannot be read|damaged|is too old).*", shoal.log.text())
    check(not said, "\n".join(said))


def check_state_file_is_whole(stored, name):
    """Waits until shoal has written the state file anew, and checks that it still has each rule with its memory."""
    then = json.loads(stored["files"][name])

    def now():
        return json.loads(Log(SITE / name).text())
    wait_until(lambda: now()["written_ms"] != then["written_ms"], 30, "a new state file", every=0.1)
    for rule in then.get("rules", []):
        check(any(rule.items() <= kept.items() for kept in now()["rules"]), f"{rule} is not in {now()['rules']}")


def start_stored_haproxy(scene):
    haproxy = scene.run("haproxy", ["haproxy", "-db", "-f", SITE / "haproxy.cfg"])
    wait_until(lambda: (SITE / "haproxy.sock").exists() or not haproxy.running(), 20, "HAProxy's socket")
    return str(SITE / "haproxy.sock")


@for_each_stored("settings")
@test(seconds=30)
def test_stored_settings_files_mean_the_same(scene, commit):
    for role, files in restore(scene, commit, "settings")["settings"].items():
        for name, then in files.items():
            now = views.settings(SHOAL, role, SITE / name)
            check(now is not None, f"{name} is refused")
            wrong = {key: (value, now.get(key)) for key, value in then.items() if now.get(key) != value}
            check(len(then) > 10 and not wrong, f"{name} has {len(then)} settings, and these differ: {wrong}")


@for_each_stored("sidecar")
@test(seconds=90)
def test_a_stored_state_file_snapshot_keyring_and_template_open_whole(scene, commit):
    stored, snapshot = restore(scene, commit, "sidecar"), "sidecar.snapshots/sidecar.snapshot"
    tasks = start_workers(scene, stored, "pool.json")
    # Only the state file may bring the servers back, so HAProxy starts without those of a generated file.
    config = SITE / "haproxy.cfg"
    config.write_text(re.sub(r"(?m)^ *server shoal-.*\n", "", stored["files"]["haproxy.cfg"]), "utf-8")
    haproxy = start_stored_haproxy(scene)
    sidecar = from_stored_settings(scene, stored, "sidecar").start()
    then = json.loads(stored["files"]["pool.json"])
    restored = {f"{row['pool']} {row['addr']}:{row['port']}":
                (row["node"], row.get("weight") or row["backup_weight"], "backup_weight" in row)
                for row in then["servers"]}
    wait_same(restored, lambda: {
        f"{row['pool']} {row['address']}": (row["node"], row["weight"], row.get("backup", False))
        for row in sidecar.get("/v1/servers")["servers"]}, "the restored servers")
    check(views.rules(sidecar) == stored["rules"], f"the rules are {views.rules(sidecar)}")

    # The sidecar has no seed, and finds its cluster by the snapshot.
    sidecar.log.wait_for(f'"event":"snapshot".*"known":{stored["files"][snapshot].count("alive: ")}[,}}]', 10)
    tasks.wait_for_a_connection()
    own_id = re.compile(r"# own-id: \d+")
    ids = [set(own_id.findall(text)) for text in (stored["files"][snapshot], Log(SITE / snapshot).text())]
    check(not ids[0] or ids[0] == ids[1], f"the node's id was {ids[0]}, and is {ids[1]}")

    # The tasks return. They encrypt with the sidecar's second key, and need the first one to read its responses.
    tasks.close()
    keyring = SITE / "tasks.keys"
    keyring.touch(0o600)
    keyring.write_text(json.dumps(stored["keys"][::-1]), "ascii")
    for node in {row["node"] for row in then["servers"]}:
        name = f"{node}.toml"
        stored["files"][name] = re.sub(r"(?m)^key = .*", f'keyring_file = "{keyring}"', stored["files"][name])
        from_stored_settings(scene, stored, node).start()

    def by_task(servers):
        """A new start of a task gives its server another port and name."""
        return {(place.split()[0], said.split("-")[1]): said.split()[-1] for place, said in servers.items()}

    def written(text):
        return sorted(re.findall(r"(?m)^ *server (shoal-\w+)-\w+(\.backup)? .*(weight \d+)", text))
    wait_same(by_task(stored["servers"]), lambda: by_task(views.servers(haproxy)), "the weights in HAProxy")
    wait_until(lambda: written(Log(config).text()) == written(stored["files"]["haproxy.cfg"]), 20,
               "the same servers at the template's markers", every=0.1)
    check_state_file_is_whole(stored, "pool.json")
    check_unchanged(stored, "keyring.json")
    check_no_damage(sidecar)


def put_keys(scene, cluster, keys):
    """Writes stored keys into etcd, and starts a worker at each address that they name."""
    for port in set(re.findall(r"127\.0\.0\.1:(\d+)", json.dumps(keys))):
        scene.run(f"worker-{port}", [PYTHON, WORKER, "--listen-elsewhere", port])
        wait_until(lambda port=port: accepts_tcp(f"127.0.0.1:{port}"), 20, f"the worker at {port}")
    for key, row in keys.items():
        cluster.put(key, row["value"], cluster.grant(600) if row["is leased"] else None)


def restore_keys(scene, stored):
    """Returns an etcd with the stored keys, and changes the stored settings to name it."""
    cluster = etcd.Cluster(scene)
    put_keys(scene, cluster, stored["keys"])
    stored["files"] = {name: re.sub(r"(?m)^endpoints = .*", f"endpoints = {json.dumps(cluster.endpoints)}", text)
                       for name, text in stored["files"].items()}
    return cluster


def check_keys_are_kept(cluster, stored):
    """A sidecar writes the keys with a lease for itself. All others must keep their values."""
    own = re.compile(r":(sidecar|haproxy|request|answer)/")
    then = {key: row["value"] for key, row in stored["keys"].items() if not own.search(key)}
    time.sleep(WRITE_SECONDS)
    wait_same(then, lambda: {**cluster.get("/"), **cluster.get("_")}, "the keys")


@for_each_stored("etcd")
@test(seconds=90)
def test_stored_etcd_keys_give_the_same_servers_and_rules(scene, commit):
    stored = restore(scene, commit, "etcd")
    cluster = restore_keys(scene, stored)
    haproxy = start_stored_haproxy(scene)
    sidecar = from_stored_settings(scene, stored, "sidecar").start()
    wait_same(stored["servers"], lambda: views.servers(haproxy), "HAProxy's servers")
    check(views.rules(sidecar) == stored["rules"], f"the rules are {views.rules(sidecar)}")
    check_keys_are_kept(cluster, stored)


@for_each_stored("etcd-routes")
@test(seconds=90)
def test_stored_etcd_keys_give_a_new_proxy_the_same_routes(scene, commit):
    stored = restore(scene, commit, "etcd-routes")
    # Without the tasks' keys, the routes can come only from the copy of the route table.
    tasks = {key: stored["keys"].pop(key) for key in list(stored["keys"]) if key.startswith(etcd.PREFIX)}
    cluster = restore_keys(scene, stored)
    proxy = from_stored_settings(scene, stored, "proxy", Proxy).start()
    wait_same(stored["routes"], lambda: views.routes(proxy), "the routes")
    wait_same(stored["rules"], lambda: views.rules(proxy), "the rules")
    check_keys_are_kept(cluster, stored)
    put_keys(scene, cluster, tasks)
    wait_same({key.removeprefix(etcd.PREFIX): True for key in tasks},
              lambda: {row["key"].rpartition("/")[2]: row["state"] in ("serving", "standby", "maint")
                       for row in proxy.get("/v1/servers")["servers"]}, "the tasks' states")
    # Once the tasks are known, a route has the options of the version that serves it.
    wait_same({route: said for route, said in stored["routes"].items() if not said.startswith("team")},
              lambda: views.routes(proxy), "the routes beside their tasks")


@for_each_stored("proxy")
@test(seconds=180)
def test_a_stored_proxy_dir_opens_whole(scene, commit):
    stored = restore(scene, commit, "proxy")
    tasks = start_workers(scene, stored, "proxy.state/pool.json")
    peer = SilentMembers([stored["peer"]])
    # With a broken certificate, and lines that HAProxy refuses, the proxy needs the last good ones from proxy.dir.
    (SITE / "proxy.state/certificates/secure.pem").write_text("broken", "ascii")
    stored["files"]["proxy.toml"] = stored["files"]["proxy.toml"].replace("http-response set-header", "no-such-word")
    proxy = from_stored_settings(scene, stored, "proxy", Proxy).start()
    if "proxy.state/peers" in stored["files"]:
        peer.wait_for_a_connection()

    def check_responses(requests):
        wait_same({request: stored["responses"][request] for request in requests},
                  lambda: {request: views.response(proxy, SITE / "roots.crt", request) for request in requests},
                  "the responses")

    def table(text):
        return set(re.findall(r"(?m)^#[@!] .*", text))

    # A proxy adds the server of a protected task only when that task responds.
    check_responses([request for request in stored["responses"] if "Authorization" not in request])
    wait_same(stored["routes"], lambda: views.routes(proxy), "the routes")
    wait_same(stored["rules"], lambda: views.rules(proxy), "the rules")

    # A new host makes the proxy write its files from what it has read, and sign with the stored root's key.
    proxy.wait_serving(option_task(scene, proxy, "late", "late.example.com"))
    lost = table(stored["files"]["proxy.state/routes.map"]) - table(Log(f"{proxy.dir}/routes.map").text())
    check("late.example.com" in Log(f"{proxy.dir}/routes.map").text() and not lost, f"routes.map has lost {lost}")
    if "proxy.state/ca/root.crt" in stored["files"]:
        Client(proxy.https_port, SITE / "roots.crt").wait_certificate("late.example.com")
    check_state_file_is_whole(stored, "proxy.state/pool.json")
    check_unchanged(stored, r"/lines.json|/ca/")

    tasks.close()
    for name in {server["node"] for server in json.loads(stored["files"]["proxy.state/pool.json"])["servers"]}:
        from_stored_settings(scene, stored, name).start()
    check_responses(stored["responses"])
    check_no_damage(proxy)


@for_each_stored("trust")
@test(seconds=120)
def test_a_stored_trust_dir_and_its_tokens_open_whole(scene, commit):
    stored = restore(scene, commit, "trust")
    tokens = {name: Token(*fields) for name, fields in stored["tokens"].items()}
    proxy = from_stored_settings(scene, stored, "proxy", TokenProxy).start()
    # The one token with an expiry lasts 90 days, and a proxy may forget it after that.
    has_expired = time.time() > stored["saved at"] + 89 * 86400
    forgotten = {tokens["expiring"].id} - set(views.tokens(proxy)) if has_expired else set()
    check(views.tokens(proxy) == {key: row for key, row in stored["list"].items() if key not in forgotten},
          f"the tokens are {views.tokens(proxy)}")
    wait_same(stored["routes"], lambda: views.routes(proxy), "the routes")
    proxy.wait_serving(token_task(scene, "web", tokens["task"]))
    keys = {row["key"] for row in proxy.get("/v1/keys")["keys"]}
    check(keys == set(stored["keys"]), f"the keys are {keys}")
    wait_told(token_task(scene, "revoked", tokens["revoked task"]), f"{tokens['revoked task'].id} is revoked")
    for name, code, says in (("revoked operator", None, "is revoked"), ("operator", 0, ""),
                             ("operator of shop", None, tokens["operator of shop"].id)):
        Commands(SHOAL_TOKEN=tokens[name].text).run("weight web 7", code, [says])

    # A new token makes the proxy write its list from what it has read.
    ledger, then = Log(f"{proxy.dir}/trust/tokens"), stored["files"]["proxy.state/trust/tokens"]
    proxy.token("--operator")
    wait_until(lambda: set(ledger.text().splitlines()) - set(then.splitlines()), 10, "the new token in the list")
    lost = set(then.splitlines()) - set(ledger.text().splitlines())
    check(len(lost) <= len(forgotten), f"the list has lost {lost}")
    check_unchanged(stored, "/secret|/keyring.json")
    check_no_damage(proxy)


@for_each_stored("acme")
@test(seconds=90)
def test_a_stored_acme_dir_opens_whole(scene, commit):
    stored = restore(scene, commit, "acme")
    proxy = from_stored_settings(scene, stored, "proxy", Proxy).start()
    host, orders = stored["host"], json.loads(stored["files"]["proxy.state/acme/orders.json"])
    serial = Client(proxy.https_port, SITE / "pebble-root.crt").wait_certificate(host)
    check(serial == stored["serial"], f"{host} has the certificate {serial}")
    proxy.wait_serving(*(from_stored_settings(scene, stored, name).start() for name in ("web", "lost")))

    def rows():
        return {row["host"]: row for row in proxy.get("/v1/certificates")["certificates"]}
    wait_until(lambda: rows()[host]["source"] == "acme" and stored["failed host"] in rows(), 20, "both hosts")
    # The authority is not running, so a new order for the host would be recorded as a failure.
    time.sleep(WRITE_SECONDS)
    now = json.loads(Log(f"{proxy.dir}/acme/orders.json").text())
    wait_same({name: orders["hosts"][host][name] for name in ("at_ms", "count")}, lambda: now["hosts"][host],
              f"the orders for {host}")
    check(set(orders["recent_ms"]) <= set(now["recent_ms"]) and set(orders["hosts"]) <= set(now["hosts"]),
          f"orders.json was {orders}, and is {now}")
    check_unchanged(stored, "/acme/(accounts|certificates)/")
