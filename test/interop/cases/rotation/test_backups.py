"""Tests task.backup, which makes a task's server get requests only when no regular server can take them.

By default, only one backup serves at a time. Every HAProxy must pick the same one, whichever way its sidecar manages
the server list."""
import pathlib
import re
import signal

from rig import POOL, check, etcd, hold_true, merged, test, wait_until
from rig.cli.doctor import of
from rig.clients import DENSE, Load, ask
from rig.haproxy.reloads import BY_HAND, ReloadedHAProxy
from rig.haproxy.written_file import Reloading, Written
from rig.modes import site_of
from rig.workers import write_status

BACKUP = {"task": {"backup": True}}
LONG = "long-variations"


class Database:
    """Runs the task `main` and the backup tasks `b1` and `b2` behind one HAProxy for each of `modes`.

    A mode is a way for the sidecar to manage servers. `b2` starts before `b1`, to show that backups are ranked by name
    and not by start time."""

    def __init__(self, scene, modes, more=None, lines="", **options):
        self.proxies, self.sidecars = {}, []
        for mode in modes:
            own = {"haproxy": {"method": "slots"}} if mode == "slots" else {}
            if mode == "reload":
                written = Reloading(scene, name=mode, **options)
                written.start()
                haproxy, own = written.haproxy, written.settings(mode, socket=f"master@{written.master}")
            elif mode == "file":
                written = Written(scene, ReloadedHAProxy, way=BY_HAND[-1], name=mode, **options)
                haproxy, own = written.haproxy.start(), written.settings()
            else:
                haproxy = ReloadedHAProxy(scene, BY_HAND[-1], name=mode, slots=4 if own else 0, extra_backends=lines,
                                          **options).start()
            self.proxies[mode] = haproxy
            self.sidecars.append(scene.sidecar(haproxy, f"sidecar-{mode}", more=merged(own, more)))
        seeds = [sidecar.gossip for sidecar in self.sidecars]
        self.tasks = {}
        for name in ("main", "b2", "b1"):
            self.tasks[name] = scene.task(seeds, name, more=merged({} if name == "main" else BACKUP, more))
            self.wait_states(**{name: "serving" if name == "main" else "standby"})

    def rows(self):
        return [{row["node"] or row["key"]: row for row in sidecar.get("/v1/servers")["servers"]}
                for sidecar in self.sidecars]

    def wait_states(self, **states):
        wait_until(lambda: all(rows.get(name, {}).get("state") == state
                               for rows in self.rows() for name, state in states.items()), 30, f"{states}", every=0.1)

    def wait_only(self, *names):
        for mode, haproxy in self.proxies.items():
            wait_until(lambda port=haproxy.http_port: {ask(port)[0] for _ in range(12)} == set(names), 30,
                       f"only {names} answering in mode {mode}", every=0.1)

    def check_reloads(self, name, count):
        for mode, haproxy in self.proxies.items():
            if mode == "reload":
                continue
            load = Load(haproxy.http_port, 60, rate=DENSE, kind="close")
            for _ in range(count):
                haproxy.reload()
                haproxy.wait_requests(50)
            result = load.result()
            check(result["failed"] == 0 and set(result["by_worker"]) == {name}, f"mode {mode}: {result}")

    def stop(self, name, successor):
        loads = {mode: Load(haproxy.http_port, 60, clients=2, rate=50, kind="close")
                 for mode, haproxy in self.proxies.items()}
        check(self.tasks[name].stop() == 0, f"{name} did not stop with 0")
        self.wait_only(successor)
        for mode, result in {mode: load.result() for mode, load in loads.items()}.items():
            check(result["failed"] == 0 and set(result["by_worker"]) <= {name, successor}, f"mode {mode}: {result}")

    def walk(self, reloads):
        self.stop("main", "b1")
        self.wait_states(b1="serving", b2="standby")
        self.check_reloads("b1", reloads)
        self.tasks["main"].start()
        self.wait_only("main")
        for haproxy in (each for mode, each in self.proxies.items() if mode == "file"):
            path = pathlib.Path(haproxy.config)
            wait_until(lambda: re.search(r"main\b.* weight 100", path.read_text("utf-8")), 20, "main in the file")
        self.check_reloads("main", reloads)
        self.stop("b1", "main")
        self.stop("main", "b2")


@test(seconds=120)
def test_backups_take_over_by_name_and_get_nothing_at_reloads(scene):
    database = Database(scene, ("added", "slots", "reload"))
    for rows in database.rows():
        check({name: row["backup"] for name, row in rows.items()} == {"main": 0, "b1": 1, "b2": 2}, f"{rows}")
    database.tasks["b2"].command("wait", "--serving", "3")
    check("it is backup 2" in database.sidecars[0].command("servers"), "`shoal servers` does not show the order")
    wait_until(lambda: not of(database.tasks["b2"]), 20, "no finding of a backup", every=0.2)
    check(not [found for found in of(database.sidecars[0]) if found["about"] in database.tasks], "a task is reported")
    database.walk(reloads=2)


@test(seconds=180, home=LONG)
def test_backups_through_etcd_with_leastconn_and_a_written_file(scene):
    more = etcd.Cluster(scene).settings(value="json")
    Database(scene, ("added", "slots", "file"), more, balance="leastconn").walk(reloads=8)


@test(seconds=120, home=LONG)
def test_backups_stay_backups_without_a_sidecar_and_without_their_tasks(scene):
    database = Database(scene, ("added", "slots"))
    for task in database.tasks.values():
        task.signal(signal.SIGSTOP)
    for sidecar in database.sidecars:
        sidecar.kill()
        sidecar.start()
        wait_until(lambda s=sidecar: len(s.get("/v1/servers")["servers"]) == 3, 20, "the servers are found")
    database.check_reloads("main", 2)
    database.sidecars[0].kill()
    database.tasks["main"].kill()
    del database.proxies["slots"]
    database.proxies["added"].wait_out_of_rotation("main", 30)
    database.wait_only("b1")


@test(seconds=120, home=LONG)
def test_backups_all_serve_with_allbackups_and_follow_no_share_rule(scene):
    database = Database(scene, ("added", "slots"), lines="    option allbackups\n")
    seeds = [sidecar.gossip for sidecar in database.sidecars]
    new = {"node": {"tags": {"version": "v2"}}}
    database.tasks["main"].command("share", POOL, "version=v2", "0%")
    standby = scene.task(seeds, "new", more=new)
    database.wait_states(new="standby")
    database.wait_only("main")
    standby.command("drain", "main")
    database.wait_only("new")
    standby.stop()
    database.wait_only("b1", "b2")
    database.tasks["main"].command("ready", "main")
    database.wait_only("main")


@test(seconds=240, home=LONG)
def test_backups_replace_an_unhealthy_server_and_not_one_that_only_gossip_has_lost(scene):
    with site_of(scene, 3, more={"haproxy": {"eject": True}}) as site:
        site.task(2, "main", {"worker": {"health": "http:/", "health_interval": "200ms"}})
        for name in ("b2", "b1"):
            site.task(3, name, BACKUP)
        site.wait_answers("main")
        site.answer_500("main")
        site.wait_answers("b1")
        write_status(scene, 0, "main.mode")
        site.wait_answers("main")
        site.block_gossip(2, "")
        site.wait_failed("main")
        site.in_each_mode(lambda proxy: hold_true(lambda: proxy.ask() == "main", 3, "main keeps the requests"))


@test(seconds=240, home=LONG)
def test_backups_get_nothing_when_haproxy_starts_with_or_without_its_sidecar(scene):
    database = Database(scene, ("added", "slots"), lines="    option httpchk GET /\n")
    for (mode, haproxy), sidecar in zip(database.proxies.items(), database.sidecars):
        for programs in ([haproxy], [haproxy, sidecar]) * 3:
            for program in programs:
                program.kill()
            haproxy.start()
            load = Load(haproxy.http_port, 60, rate=DENSE, kind="close")
            if sidecar in programs:
                sidecar.start()
            database.wait_states(main="serving", b1="standby", b2="standby")
            result = load.result(more_than=100)
            check(set(result["by_worker"]) == {"main"}, f"mode {mode}: {result}")


@test(seconds=240, home=LONG)
def test_backups_follow_haproxys_check(scene):
    with site_of(scene, 2, extra_backends="    option httpchk GET /\n") as site:
        for name in ("b2", "b1", "main"):
            site.task(2, name, None if name == "main" else BACKUP)
        for name, percent, serving in (("main", 0, "main"), ("main", 100, "b1"), ("b1", 100, "b2"), ("b1", 0, "b1"),
                                       ("main", 0, "main")):
            write_status(scene, percent, f"{name}.mode")
            site.wait_answers(serving, streak=15)
