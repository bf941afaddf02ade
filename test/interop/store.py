#!/usr/bin/python3
"""Runs a release of shoal, and saves the files that it stores in test/vectors/stored/COMMIT.

    store.py PROGRAM COMMIT [SITE...]

PROGRAM is the executable of the release at COMMIT. A site is one small installation, such as a proxy with its tasks.
The script saves each site that the release can run, with a record of how it behaved. Do this once for each release, and
extend a site when a release stores something new. The script needs HAProxy, etcd, lego and Pebble, and permission to
create namespaces.

test_stored_files.py checks that the current build opens these files."""
import json
import os
import shutil
import signal
import subprocess
import sys
import time

from offer import NEW_KEY
from rig import KEY_TEXT, POOL, Failure, Log, Scene, etcd, merged, wait_until
from rig.core.privileges import drop_for_all_children
from rig.haproxy.written_file import Written
from rig.offer_acme import LOST, AcmeProxy
from rig.offer_options import ALICE, APP, BACKENDS, CLOSED, MESSAGE, WIKI, WWW
from rig.proxy.authorities import Authority
from rig.proxy.options import option_task, user_line
from rig.proxy.proxy import Proxy
from rig.released import start
from rig.stored import folder, views
from rig.stored.folder import SITE
from rig.trust.cluster import SHOP, TokenProxy, token_task

SECURE, TEAM = "secure.example.com", "team.example.com"
PLAIN_REQUESTS = [f"http://{url}" for url in (APP, f"{APP}/api/users", f"{APP}/gone", "fixed.example.com",
                                              "x.example.org", "other.test", SECURE)]
OPTION_REQUESTS = [f"http://{WIKI}", f"http://{WIKI}/plain", *(f"https://{request}" for request in (
    APP, f"{APP}/api/users", f"{APP}/exact", f"{APP}/exact/more", f"{APP}/beta", f"{APP}/beta | X-Beta: yes", WIKI,
    f"{WIKI}/staff", f"{WIKI}/staff | {': '.join(ALICE[0])}", f"{WIKI}/office", f"{WIKI}/folder",
    f"{WIKI}/hasty?ms=3000", f"{WIKI} | Content-Length: 2000", f"{WWW}/page", CLOSED,
    f"{SHOP}/new", TEAM))]
# A shoal writes its state file and its snapshot at least this often.
WRITE_SECONDS = 6


class Release:
    def __init__(self, program):
        self.program = os.path.abspath(program)
        self.settings = {row["key"]: row for row in json.loads(self.run("config", "reference", "-o", "json"))}

    def run(self, *words):
        return subprocess.run([self.program, *words], env={}, capture_output=True, text=True, timeout=30,
                              check=True).stdout

    def has(self, setting):
        return setting in self.settings

    def has_shares(self):
        return "share" in self.run("--help").split()

    def start(self, shoal):
        return start(shoal, self.program)


def settings_site(_scene, release):
    """Each role gets a file with as many settings as fit together, and the output of `shoal config print`."""
    facts = {}
    for role in ("task", "sidecar", *(["proxy"] if release.has("proxy.dir") else [])):
        file, printed = SITE / f"{role}.toml", SITE / f"{role}-printed.toml"
        text = f'role = "{role}"\n' + ('worker.command = ["./server"]\n' if role == "task" else "")
        file.write_text(text, "utf-8")
        printed.write_text(release.run("config", "print", role, "-c", file), "utf-8")
        for key, row in release.settings.items():
            file.write_text(longer := f"{text}{key} = {row['example']}\n", "utf-8")
            if row["for"] in (role, "both", "sidecar" if role == "proxy" else role):
                text = longer if views.settings(release.program, role, file) else text
        file.write_text(text, "utf-8")
        facts[role] = {path.name: views.settings(release.program, role, path) for path in (file, printed)}
    return {"settings": facts}


def start_tasks(scene, release, join, more):
    """Starts two versions in the backend POOL, and the other kinds of tasks that the release has."""
    services = [{"name": pool, "backend": pool, "listen": "127.0.0.1:0"} for pool in (POOL, "api")]
    kinds = {"v1": {"node.tags": {"version": "v1"}, "task": {"weight": 50}}, "v2": {"node.tags": {"version": "v2"}}}
    if release.has("task.service"):
        kinds["several"] = {"task": {"backend": None, "listen": None, "service": services}}
    if release.has("task.backup"):
        kinds["backup"] = {"task": {"backup": True}}
    for name, own in kinds.items():
        words = ["--further", 1] if name == "several" else []
        release.start(scene.task(join, name, words, {**more, **own}, start=False))
    return len(kinds) + ("several" in kinds)


def sidecar_facts(release, sidecar, haproxy, count):
    wait_until(lambda: len(views.servers(haproxy.socket)) == count, 40, f"{count} servers", every=0.1)
    if release.has_shares():
        sidecar.command("share", POOL, "version=v2", "0%")
    time.sleep(WRITE_SECONDS)
    return {"servers": views.servers(haproxy.socket), "rules": views.rules(sidecar) if release.has_shares() else {}}


def sidecar_site(scene, release):
    """A sidecar with a state file, a keyring, a snapshot and a template is killed."""
    written = Written(scene, pools=(POOL, "api"), bare=True)
    keyring = SITE / "keyring.json"
    keyring.touch(0o600)
    keyring.write_text(json.dumps([KEY_TEXT]), "ascii")
    more = {"gossip": {"keyring_file": str(keyring)},
            "haproxy": {"state_file": scene.path("pool.json"), "backends": [POOL, "api"]}}
    haproxy = written.haproxy.start()
    sidecar = release.start(scene.sidecar(haproxy, "sidecar", start=False, more=merged(
        more, written.settings() if release.has("haproxy.template") else {})))
    count = start_tasks(scene, release, sidecar, {"gossip": {"key": KEY_TEXT}})
    facts = sidecar_facts(release, sidecar, haproxy, count)
    for action in ("install", "use"):
        sidecar.command("keys", action, NEW_KEY)
    wait_until(lambda: json.loads(keyring.read_text("ascii"))[0] == NEW_KEY, 10, "the new key in the file")
    sidecar.kill()
    return {**facts, "keys": [NEW_KEY, KEY_TEXT]}


def keys_in(cluster):
    found = json.loads(cluster.ctl("get", "--from-key", "", "-w", "json"))["kvs"]
    return {etcd.text_of(row["key"]): {"value": etcd.text_of(row.get("value", "")), "is leased": "lease" in row}
            for row in found}


def etcd_site(scene, release):
    """A sidecar and its tasks use only etcd."""
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy(pools=(POOL, "api"), bare=True)
    sidecar = release.start(scene.sidecar(haproxy, "sidecar", start=False, more=merged(
        cluster.settings(), {"haproxy": {"backends": [POOL, "api"]}})))
    release.start(scene.task([], "plain", more=cluster.settings(), start=False))
    count = 1 + start_tasks(scene, release, [], cluster.settings(value="json"))
    return {**sidecar_facts(release, sidecar, haproxy, count), "keys": keys_in(cluster)}


def routed_proxy(scene, release, more, task_settings):
    """Starts a proxy with every kind of route and option that the release has. Returns it and its tasks."""
    def serve(name, *routes, version="v1", **task):
        return proxy.wait_serving(release.start(option_task(
            scene, proxy, name, *routes, more={**task_settings, "node.tags": {"version": version}}, start=False,
            **task)))

    has_options = release.has("task.route_option")
    options = {"proxy": {"ca": "local", "domains": ["example.com", "example.org"]},
               "proxy.auth": {"staff": "basic " + user_line("alice", "secret")}}
    proxy = release.start(Proxy(scene, https=True, start=False, more=merged(merged(more, {
        "proxy": {"routes": ["fixed.example.com web"]},
        "proxy.lines": {"backend": "http-response set-header X-Lines kept"}}), options if has_options else {})))
    tasks = [serve("web", APP, SECURE, "*.example.org", backend="web"), serve("rest"),
             serve("api", f"{APP}/api", strip_prefix=True),
             serve("standby", APP, SECURE, "*.example.org", backend="web", version="v2")]
    serve("gone", f"{APP}/gone").stop()
    proxy.command("share", "web", "version=v2", "0%")
    if has_options:
        for name, routes in {**BACKENDS, "closed": {CLOSED: []}}.items():
            tasks.append(serve(name, *routes, backend=name,
                               options=[f"{route} {word}" for route, words in routes.items() for word in words]))
        proxy.command("maint", "--backend", "closed", "--message", MESSAGE)
        # A route that a version adds under a rule records that version as its origin.
        tasks.append(serve("shop-1", SHOP, backend="shop"))
        proxy.command("share", "shop", "version=v2", "50%")
        tasks.append(serve("shop-2", SHOP, f"{SHOP}/new", backend="shop", version="v2"))
        proxy.command("share", "shop", "version=v2", "100%")
        # Whether the password of a version on standby applies differs between releases. An upgrade must not change it.
        tasks.append(serve("team-1", TEAM, backend="team", options=["auth=staff"]))
        proxy.command("share", "team", "version=v1", "100%")
        tasks.append(release.start(option_task(scene, proxy, "team-2", TEAM, backend="team", start=False, more={
            **task_settings, "node.tags": {"version": "v2"}})))
        wait_until(lambda: proxy.server_row(tasks[-1]).get("state") == "standby", 30, "team-2 on standby", every=0.1)
        proxy.command("share", "team", "version=v2", "100%")
    return proxy, tasks


def proxy_site(scene, release):
    """A proxy that has met another proxy is stopped, while its tasks cannot respond."""
    authority = Authority(scene)
    proxy, tasks = routed_proxy(scene, release, {}, {})
    with open(f"{proxy.certificates}/secure.pem", "w", encoding="ascii") as file:
        file.write("".join(authority.issue(SECURE)))
    peer = release.start(Proxy(scene, "peer", [proxy], start=False))
    proxy.wait_status(peer.name, "alive", 20)
    time.sleep(2 * WRITE_SECONDS)
    (SITE / "roots.crt").write_text(Log(authority.ca_file).text() + Log(f"{proxy.dir}/ca/root.crt").text(), "ascii")
    requests = [*PLAIN_REQUESTS, f"https://{SECURE}", *(OPTION_REQUESTS if release.has("task.route_option") else [])]
    facts = {"routes": views.routes(proxy), "rules": views.rules(proxy), "peer": peer.gossip,
             "responses": {one: views.response(proxy, SITE / "roots.crt", one) for one in requests}}
    for each in (peer, *tasks):
        each.signal(signal.SIGSTOP)
    proxy.stop()
    peer.kill()
    shutil.rmtree(peer.dir)
    return facts


def etcd_routes_site(scene, release):
    """A proxy and its tasks use only etcd. Its proxy.dir is not saved."""
    cluster = etcd.Cluster(scene)
    proxy, _ = routed_proxy(scene, release, cluster.settings(), cluster.settings(value="json"))
    time.sleep(WRITE_SECONDS)
    facts = {"routes": views.routes(proxy), "rules": views.rules(proxy), "keys": keys_in(cluster)}
    proxy.kill()
    shutil.rmtree(proxy.dir)
    return facts


def stop_without_haproxy_files(proxy):
    """Leaves out haproxy.cfg and its template, which are long, and which the site "proxy" has."""
    proxy.stop()
    for name in ("haproxy.cfg", "haproxy.cfg.template"):
        os.unlink(f"{proxy.dir}/{name}")


def trust_site(scene, release):
    """A proxy has made its own secret and issued tokens, two of which it has revoked."""
    proxy = release.start(TokenProxy(scene, start=False))
    tokens = {name: proxy.token(words) for name, words in {
        "task": f"--route {APP} --backend web --name kept", "revoked task": f"--route {SHOP}",
        "expiring": "--operator --expires 90d",
        "operator": "--operator", "operator of shop": "--operator --backend shop",
        "revoked operator": "--operator"}.items()}
    for name in ("revoked task", "revoked operator"):
        proxy.command("token", "revoke", tokens[name].id)
    task = proxy.wait_serving(release.start(token_task(scene, "web", tokens["task"], start=False)))
    proxy.command("keys", "install", NEW_KEY)
    time.sleep(WRITE_SECONDS)
    facts = {"tokens": tokens, "list": views.tokens(proxy), "routes": views.routes(proxy),
             "keys": json.loads(Log(f"{proxy.dir}/trust/keyring.json").text())}
    task.stop()
    stop_without_haproxy_files(proxy)
    return facts


def acme_site(scene, release):
    """A proxy has ordered one certificate, and has failed to order another."""
    stage = AcmeProxy(scene, release.program)
    # A test needs the issuers' keys to move the dates of the certificates.
    for name, path in (("pebble-root.key", "root-keys/0"), ("pebble-ca.key", "intermediate-keys/0")):
        (SITE / name).write_bytes(stage.pebble.manage(path))
    time.sleep(WRITE_SECONDS)
    stop_without_haproxy_files(stage.proxy)
    return {"host": APP, "serial": stage.serial, "failed host": LOST}


# Maps each site to its function, and to a setting that a release needs for it.
SITES = {"settings": (settings_site, "role"), "sidecar": (sidecar_site, "role"), "etcd": (etcd_site, "etcd.endpoints"),
         "proxy": (proxy_site, "proxy.dir"), "etcd-routes": (etcd_routes_site, "proxy.dir"),
         "trust": (trust_site, "trust.dir"), "acme": (acme_site, "acme.email")}


def main(program, commit, *sites):
    release = Release(program)
    for site in sites or [name for name, (_, setting) in SITES.items() if release.has(setting)]:
        scene = Scene()
        own_dir = scene.dir
        try:
            folder.enter(scene)
            scene.dir = str(SITE)
            facts = SITES[site][0](scene, release)
            shutil.rmtree(folder.STORED / commit / site, ignore_errors=True)
            folder.save(commit, site, facts)
        except Failure as failure:
            sys.exit(f"{site}: {failure}\n{scene.logs()}")
        finally:
            scene.dir = own_dir
            scene.close(remove=True)


if __name__ == "__main__":
    drop_for_all_children()
    main(*sys.argv[1:])
