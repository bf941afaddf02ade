"""Compares the output of commands and HTTP endpoints with the recordings in test/vectors/recorded.

See the README.md in that directory for details."""
import shutil

from rig import KEY_TEXT, POOL, ROOT, etcd, free_port, merged, own_run_directory, test
from rig.proxy.proxy import Proxy
from rig.recorded.player import FOLDER, Player
from rig.workers import write_status

# Use the "lan" profile instead of the tests' usual "local". With the short timeouts of "local", members on a busy
# machine would suspect each other of having failed, which would change the output. Extra retransmissions keep a member
# from missing an update, which it would otherwise receive only half a minute later.
GOSSIP = {"gossip": {"profile": "lan"}, "gossip.timing": {"retransmit_mult": 10}}


def public_port():
    return {"http": {"bind": f"127.0.0.1:{free_port()}"}}


class Cluster:
    """Starts shoal processes with common `settings`, and registers them with the Player that replays recordings."""

    def __init__(self, scene, settings=None):
        self.scene, self.player, self.settings = scene, Player(scene), merged(GOSSIP, settings)
        self.seeds = []

    def _add_seed(self, shoal):
        if shoal.gossips:
            self.seeds = [shoal.gossip]
            self.player.add_prompt("outside", "--join", shoal.gossip)
        return self.player.add(shoal)

    def sidecar(self, haproxy, /, **more):
        return self._add_seed(self.scene.sidecar(haproxy, "sidecar", more=merged(self.settings | public_port(), more)))

    def proxy(self, **more):
        return self._add_seed(Proxy(self.scene, more=merged(self.settings, more)))

    def task(self, name, *worker_flags, version="v1", backend=POOL, **more):
        own = {"task": {"listen": f"127.0.0.1:{free_port()}", "backend": backend},
               "node": {"tags": {"version": version}}}
        return self.player.add(self.scene.task(self.seeds, name, worker_flags, merged(self.settings | own, more)))


def cluster_with_etcd(scene):
    store = etcd.Cluster(scene)
    cluster = Cluster(scene, store.settings(value="json"))
    cluster.player.add_prompt("outside", "--etcd-endpoints", store.endpoints[0])
    cluster.player.add_port("etcd", store.endpoints[0])
    return cluster


def play_without_cluster(scene, name):
    """Replays a recording. SHOAL_CONTROL_SOCKET names a missing socket, so that no command finds a running shoal."""
    shutil.copytree(FOLDER / "inputs", scene.dir, dirs_exist_ok=True)
    shutil.copy(f"{ROOT}/packaging/hold.lua", scene.dir)
    Player(scene, {"SHOAL_CONTROL_SOCKET": scene.path("nobody")}).play(name)


@test()
def test_help_is_as_recorded(scene):
    play_without_cluster(scene, "help")


@test(seconds=120)
def test_usage_errors_are_as_recorded(scene):
    play_without_cluster(scene, "usage")


@test()
def test_commands_about_files_answer_as_recorded(scene):
    play_without_cluster(scene, "files")


@test()
def test_commands_that_find_no_shoal_answer_as_recorded(scene):
    own_run_directory()
    Player(scene).play("no-shoal")


def start_pair(scene):
    cluster, haproxy = Cluster(scene), scene.haproxy()
    cluster.sidecar(haproxy)
    cluster.task("web-1", **public_port())
    haproxy.wait_in_rotation("web-1")
    scene.settle()
    return cluster, haproxy


@test(seconds=120)
def test_http_endpoints_answer_as_recorded(scene):
    cluster, haproxy = start_pair(scene)
    cluster.player.play("http")
    haproxy.kill()
    cluster.player.play("no-haproxy")


@test(seconds=180)
def test_commands_that_change_a_cluster_answer_as_recorded(scene):
    cluster, haproxy = start_pair(scene)
    cluster.task("web-2", version="v2")
    haproxy.wait_in_rotation("web-2")
    scene.settle()
    cluster.player.play("changes")


@test(seconds=120)
def test_commands_about_keys_answer_as_recorded(scene):
    scene.key = KEY_TEXT
    player = Player(scene)
    player.add(scene.member("sidecar"))
    player.play("keys")


@test(seconds=180)
def test_servers_in_each_state_are_shown_as_recorded(scene):
    cluster, haproxy = Cluster(scene), scene.haproxy()
    sidecar = cluster.sidecar(haproxy, haproxy={"backends": [POOL], "removal_floor": "0%"})
    for name in ("serving", "drained", "maint", "disabled"):
        cluster.task(name)
        haproxy.wait_in_rotation(name)
    cluster.task("standby", version="v2")
    haproxy.wait_in_rotation("standby")
    cluster.task("unhealthy", "--status-file", write_status(scene, 200),
                 worker={"health": "http:/status", "health_interval": "200ms", "health_timeout": "10s"})
    haproxy.wait_in_rotation("unhealthy")
    cluster.task("refused", backend="api")
    scene.settle()
    write_status(scene, 500)
    sidecar.command("drain", "drained")
    sidecar.command("maint", "maint")
    sidecar.command("share", POOL, "version=v2", "0%")
    haproxy.tell(f"disable server {POOL}/{haproxy.server_of('disabled').name}")
    cluster.player.play("states")


def start_routes(cluster):
    proxy = cluster.proxy(proxy={"routes": ["fixed.example.com app.example.com"], "domains": ["example.com"]})
    for name, task in (("web", {"route": ["app.example.com", "*.example.com"]}),
                       ("api", {"route": ["app.example.com/api"], "strip_prefix": True})):
        proxy.wait_serving(cluster.task(name, backend=None, task=task))
    return proxy


@test(seconds=180)
def test_a_proxy_answers_as_recorded(scene):
    cluster = Cluster(scene)
    proxy = start_routes(cluster)
    proxy.wait_refused(cluster.task("foreign", backend=None, task={"route": ["app.example.org"]}), "proxy.domains")
    scene.settle()
    cluster.player.play("proxy")


@test(seconds=180)
def test_a_sidecar_with_etcd_alone_answers_as_recorded(scene):
    cluster, haproxy = cluster_with_etcd(scene), scene.haproxy()
    sidecar = cluster.sidecar(haproxy)
    for number in (1, 2):
        cluster.task(f"web-{number}", version=f"v{number}")
        sidecar.command("wait", "--serving", str(number))
    cluster.player.play("etcd")


@test(seconds=180)
def test_a_proxy_with_etcd_alone_answers_as_recorded(scene):
    cluster = cluster_with_etcd(scene)
    start_routes(cluster)
    cluster.player.play("etcd-proxy")
