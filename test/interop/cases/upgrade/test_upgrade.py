"""Tests rolling upgrades from the last release to the current build while HAProxy keeps serving.

SHOAL_TEST_RELEASED must name a directory with a binary COMMIT/shoal for each test/vectors/released/COMMIT.json. The
script test/setup/last-release builds these binaries from the git history. If the variable is unset, the tests
are skipped."""
import json
import os
import signal

import offer
from rig import (KEY_TEXT, POOL, SHOAL, Failure, HAProxy, Log, RotationWatch, Say, check, etcd, free_port, hold_true,
                 offer_cluster, offer_shares, test, wait_until)
from rig.cli.doctor import doctor
from rig.cli.health import is_green
from rig.clients import Load
from rig.haproxy.split_config import Setup, started
from rig.released import program_of, start

TASKS = 4


def released_sidecar(scene, commit, haproxy, **haproxy_settings):
    """Starts a sidecar of release `commit` with a gossip snapshot, a state file and a keyring file, as that release's
    manual recommends."""
    keyring = scene.path("keyring.json")
    with open(keyring, "w", encoding="ascii") as f:
        json.dump([KEY_TEXT], f)
    os.chmod(keyring, 0o600)
    return start(scene.sidecar(haproxy, "sidecar", start=False, more={
        "node": {"name": None}, "gossip": {"keyring_file": keyring},
        "haproxy": {"backends": [POOL], "state_file": scene.path("pool.json"), "removal_floor": "50%",
                    "server_options": offer.released(commit)["settings"]["haproxy.server_options"]["default"],
                    **haproxy_settings}}), program_of(commit))


def task_of(scene, sidecar, name, program):
    """Starts a task on a fixed port. The tests identify its server by port, because its name changes at each start."""
    port = free_port()
    task = scene.task(sidecar, name, worker=["--slow", "3"], start=False, more={
        "node": {"name": None}, "gossip": {"key": KEY_TEXT}, "task": {"listen": f"127.0.0.1:{port}"}})
    task.service_port = port
    return start(task, program)


def wait_for_pool(haproxy, tasks):
    """Waits until the servers of `tasks`, and no others, are in rotation."""
    wanted = sorted(task.service_port for task in tasks)
    wait_until(lambda: sorted(s.port for s in haproxy.servers() if s.in_rotation) == wanted, 20,
               f"{wanted} in rotation, and nobody else")


def wait_for_files(scene, tasks):
    """Waits until the sidecar's state file and its gossip snapshot both list every task."""
    def have_all():
        pool = Log(scene.path("pool.json")).text()
        snapshot = Log(scene.path("sidecar.snapshots/sidecar.snapshot")).text()
        return all(f'"port":{t.service_port},' in pool and f":{t.port}\n" in snapshot for t in tasks)
    wait_until(have_all, 20, "every task in the snapshot and in the last pool's file", every=0.1)


def upgrade_sidecar(scene, haproxy, sidecar, tasks):
    """Restarts the sidecar as the current build with the same files, and checks that the rotation never changes."""
    wait_for_files(scene, tasks)
    watch, mark = RotationWatch(haproxy), sidecar.log.mark()
    check(sidecar.stop() == 0, "the released sidecar did not stop with 0")
    start(sidecar, SHOAL)
    sidecar.log.wait_for(f'"event":"the last pool is wanted.*"servers":{len(tasks)}', 10, mark)
    sidecar.log.wait_for(Say.HAPROXY_UP, 10, mark)
    wait_until(lambda: len(sidecar.members()) >= len(tasks) + 1, 20, "a member for each task")
    hold_true(lambda: sidecar.running(), 3, "the sidecar runs")
    check(not sidecar.log.find("makes? no sense|cannot be read", mark), sidecar.log.tail())
    history = watch.stop()
    check(len(history) == 1, f"rotation changed while the sidecar was replaced: {history}")


def check_load(scene, load, tasks):
    check(load.running(), "the upgrade took longer than the load")
    result = load.result(more_than=1000)
    scene.say(f"{len(tasks)} tasks and the sidecar upgraded under {result['ok']} requests, {result['failed']} failed, "
              f"slowest {result['slowest_ms']} ms")
    check(result["failed"] == 0, f"{result['failed']} of {result['ok'] + result['failed']} failed: {result['errors']}")
    check(result["ok"] > 1000, f"only {result['ok']} requests: the load was no load")


@offer.for_each_release
@test(seconds=180)
def test_no_request_fails_while_the_sidecar_and_then_each_task_is_upgraded_in_its_place(scene, commit):
    released = program_of(commit)
    haproxy = scene.haproxy()
    sidecar = released_sidecar(scene, commit, haproxy)
    tasks = [task_of(scene, sidecar, f"t{i}", released) for i in range(TASKS)]
    wait_for_pool(haproxy, tasks)
    load = Load(haproxy.http_port, seconds=170)
    upgrade_sidecar(scene, haproxy, sidecar, tasks)
    for task in tasks:  # Like `systemctl restart`, keep each task's configuration file and port.
        check(task.stop() == 0, f"{task.name} did not stop with 0")
        wait_for_pool(haproxy, [other for other in tasks if other is not task])
        start(task, SHOAL)
        wait_for_pool(haproxy, tasks)
    check_load(scene, load, tasks)


@offer.for_each_release
@test(seconds=90)
def test_a_sidecar_of_today_serves_from_the_released_ones_last_pool_and_finds_its_cluster_by_its_snapshot(
        scene, commit):
    released = program_of(commit)
    haproxy = scene.haproxy()
    sidecar = released_sidecar(scene, commit, haproxy)
    tasks = [task_of(scene, sidecar, f"t{i}", released) for i in range(TASKS)]
    wait_for_pool(haproxy, tasks)
    wait_for_files(scene, tasks)
    # HAProxy restarts without servers, and the sidecar has no address to join, so recovery depends on the sidecar's
    # files.
    sidecar.kill()
    haproxy.kill()
    haproxy.start()
    mark = sidecar.log.mark()
    start(sidecar, SHOAL)
    wait_for_pool(haproxy, tasks)
    sidecar.log.wait_for(f'"event":"the last pool is wanted.*"servers":{TASKS}', 10, mark)
    sidecar.log.wait_for(f'"event":"snapshot".*"known":{TASKS}', 10, mark)


def all_answer(shoal):
    """Returns whether all three members respond to `shoal keys list`. Callers retry, since a query can be lost."""
    try:
        return json.loads(shoal.command("keys", "list", "-o", "json"))["answered"] == 3
    except Failure:
        return False


@offer.for_each_release
@test(seconds=90)
def test_the_commands_of_the_release_and_of_today_ask_both_programs(scene, commit):
    released = program_of(commit)
    haproxy = scene.haproxy()
    sidecar = released_sidecar(scene, commit, haproxy)
    tasks = [task_of(scene, sidecar, "then", released), task_of(scene, sidecar, "now", SHOAL)]
    wait_for_pool(haproxy, tasks)
    names = [json.loads(task.command("status", "-o", "json"))["name"] for task in tasks]
    for task in tasks:
        wait_until(lambda one=task: is_green(one), 15, f"{task.name} to know that it is in rotation", every=0.1)
        # A task that missed the other task's join learns of it only at gossip's next full state exchange (push/pull).
        for name in names:
            task.wait_status(name, "alive", 35)
    # Run each build's commands against every process. After a package upgrade, new commands talk to old processes.
    for program in (SHOAL, released):
        for shoal in (sidecar, *tasks):
            shoal.binary = program
            shoal.command("health")
            check(set(names) < set(shoal.members()), shoal.members())
            wait_until(lambda one=shoal: all_answer(one), 15, "the answers of all three members")
            check("HAPROX" in shoal.command("status"), shoal.command("status"))
            for other, name in zip(tasks, names):
                shoal.command("drain", name)
                wait_for_pool(haproxy, [task for task in tasks if task is not other])
                shoal.command("ready", name)
                wait_for_pool(haproxy, tasks)


@offer.for_each_release
@test(seconds=90)
def test_a_task_with_several_backends_beside_released_sidecars_and_tasks(scene, commit):
    released = program_of(commit)
    pools = (POOL, "api")
    haproxies = {name: HAProxy(scene, name, pools=pools).start() for name in ("old", "new")}
    old = start(scene.sidecar(haproxies["old"], "old-sidecar", start=False), released)
    scene.sidecar(haproxies["new"], "new-sidecar", more={"gossip": {"join": [old.gossip]}})
    start(scene.task(old, "plain", start=False), released)
    task = scene.task(old, "several", worker=["--further", 1], more={"task": {
        "backend": None, "listen": None, "drain_timeout": "4s",
        "service": [{"name": "http", "backend": POOL}, {"name": "api", "backend": "api"}]}})
    for haproxy in haproxies.values():
        haproxy.wait_in_rotation("plain", "several")
    haproxies["new"].wait_in_rotation("several", pool="api")
    hold_true(lambda: haproxies["old"].in_rotation("several"), 2, "the released sidecar serves the first backend")
    haproxies["old"].wait_in_rotation("several", pool="api")
    check(task.stop() == 0, "not 0")


@offer.for_each_release
@test(seconds=150)
def test_the_written_haproxy_file_and_the_keyring_survive_an_upgrade_and_the_way_back(scene, commit):
    released = program_of(commit)
    cluster = offer_cluster.FullCluster(scene, released)
    sidecar, haproxy = cluster.sidecar, cluster.haproxy
    # Ignore the exit code. The sidecar writes its keyring file even if another member's response is lost.
    offer.run(["keys", "install", offer.NEW_KEY, "--control-socket", sidecar.settings["control"]["socket"]])
    haproxy.wait_in_rotation("plain", "several")
    watch = RotationWatch(haproxy)
    for program, name in ((SHOAL, "after"), (released, "back")):
        before, mark = cluster.written.nodes(), sidecar.log.mark()
        sidecar.signal(signal.SIGQUIT)
        check(sidecar.wait(20) == 0, "the sidecar did not stop with 0")
        start(sidecar, program)
        # This task encrypts with the new key, so it can join only if the restarted sidecar has read its keyring file.
        keyring = scene.path(f"{name}.keys")
        with open(os.open(keyring, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as f:
            json.dump([offer.NEW_KEY, KEY_TEXT], f)
        scene.task(sidecar, name, more={"gossip": {"key": None, "keyring_file": keyring, "profile": "lan"}})
        cluster.written.wait_nodes(*before, name, timeout=40)
        check(not sidecar.log.find("makes? no sense|cannot be read", mark), sidecar.log.tail())
    history = [names for _, names in watch.stop()]
    check(all(history[0] <= names for names in history), f"a server left rotation: {history}")
    cluster.written.check_valid()


@offer.for_each_release
@test(seconds=120)
def test_during_an_upgrade_both_programs_serve_the_etcd_keys_of_both(scene, commit):
    programs = {"then": program_of(commit), "now": SHOAL}
    cluster, haproxies, ports = etcd.Cluster(scene), [], []
    for name, program in programs.items():
        haproxies.append(scene.haproxy(name=f"haproxy-{name}"))
        start(scene.sidecar(haproxies[-1], name, more=cluster.settings(), start=False), program)
        for form in offer.released(commit)["settings"]["etcd.value"]["value"].split("|"):
            ports.append(free_port())
            more = {**cluster.settings(value=form), "task": {"listen": f"127.0.0.1:{ports[-1]}"},
                    "node": {"tags": {"version": name}}}
            start(scene.task([], f"{name}-{form}", more=more, start=False), program)
    for haproxy in haproxies:
        etcd.wait_served(haproxy, *ports, timeout=40)
    then, now = ({s.port: s.name for s in haproxy.servers() if s.port in ports} for haproxy in haproxies)
    check(then == now, f"the same keys give other servers: {then}, now {now}")


@offer.for_each_release
@test()
def test_doctor_checks_haproxys_configuration_for_a_released_sidecar(scene, commit):
    haproxy = Setup(scene).run()
    sidecar = started(start(scene.sidecar(haproxy, start=False), program_of(commit)))
    found = [f for f in doctor("-c", sidecar.config) if f["severity"] == "error" and f["about"] != "tasks"]
    check(len(found) == 1 and found[0]["about"].endswith(haproxy.fault_at), f"the errors are {found}")


@offer.for_each_release
@test(seconds=90)
def test_a_released_sidecar_answers_the_etcd_lease_flags_of_a_task_of_today(scene, commit):
    flags = offer_shares.lease_flags(scene, sidecar_program=program_of(commit))
    check(flags == offer.released(commit)["lease flags"], f"the flags are {flags}")


@offer.for_each_release
@test(seconds=90)
def test_a_sidecar_of_today_answers_the_etcd_lease_flags_of_a_released_task(scene, commit):
    flags = offer_shares.lease_flags(scene, task_program=program_of(commit))
    check(flags == offer.released(commit)["lease flags"], f"the flags are {flags}")
