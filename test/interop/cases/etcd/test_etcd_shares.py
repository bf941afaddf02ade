"""Tests `shoal share`, which splits requests between tagged versions, with etcd. A task's tags are in the value of its
key, each rule for a split has its own key, and commands wait for all sidecars."""
import json
import os
import pathlib
import signal
import subprocess
import threading

from rig import POOL, PROGRAMS, PYTHON, check, etcd, merged, test, wait_until
from rig.clients import Load
from rig.etcd_leases import Front
from rig.shares.by_etcd import BASE, RULE, answers, check_share, proxy, tagged_task, wait_listed, wait_serving


def run(shoal, *words):
    """Runs a command against the control socket of `shoal`, and returns (exit code, stdout and stderr together)."""
    done = subprocess.run([shoal.binary, *words, "--control-socket", shoal.settings["control"]["socket"]],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=40)
    return done.returncode, done.stdout


def check_fails(shoal, words, *said):
    code, text = run(shoal, *words)
    check(code != 0 and all(part in text for part in said), f"shoal {' '.join(words)} ended with {code}:\n{text}")
    return text


def wait_stamped(cluster, text):
    wait_until(lambda: cluster.get(RULE).get(RULE, "").startswith(f"{text} @".lstrip()), 40, f"etcd has {text!r}",
               every=0.1)


@test()
def test_commands_with_etcd_alone_reach_all_sidecars(scene):
    cluster = etcd.Cluster(scene)
    first, second = (proxy(scene, cluster.settings(), name) for name in ("first", "second"))
    old = tagged_task(scene, cluster.settings(), "v1")
    wait_listed(cluster, "first", "second")
    wait_serving(1, first, second)
    old.command("share", POOL, "version=v2", "0%")
    new = tagged_task(scene, cluster.settings(), "v2")
    wait_for_v2 = ("wait", "--backend", POOL, "--tag", "version=v2", "--serving", "1", "--timeout")
    for member in (old, first):
        member.command(*wait_for_v2, "15s")
    check_share(0, first, second)
    keys = cluster.get(etcd.PREFIX.rstrip("/"))
    check([json.loads(value)["tags"] for value in keys.values()] == [{"version": "v1"}, {"version": "v2"}], f"{keys}")

    watch = cluster.watch("/")
    second.command("share", POOL, "version=v2", "20%")
    check_share(20, first, second)
    check(watch.events() == [], f"other readers have seen {watch.events()}")

    def counted():
        sidecars = json.loads(new.command("share", POOL, "-o", "json"))["sidecars"]
        return [sum(side["requests"] for side in each["backends"][0]["sides"]) >= 100 for each in sidecars]
    wait_until(lambda: counted() == [True, True], 15, "a task is told both sidecars' counters", every=0.3)

    second.signal(signal.SIGSTOP)
    try:
        check_fails(first, (*wait_for_v2, "1s"), "sidecar second: it does not answer")
        said = check_fails(old, ("share", POOL, "version=v2", "0%", "--timeout", "1s"), "second", "does not answer")
        wait_listed(cluster, "first")
        # Once the frozen sidecar's lease has expired, commands must report that sidecar instead of omitting it.
        check("the sidecar second is absent" in run(old, "share", POOL)[1], "the frozen sidecar is forgotten")
        check_fails(old, ("share", POOL, "version=v2", "0%", "--timeout", "1s"), "shoal force-leave second")
    finally:
        second.signal(signal.SIGCONT)
    check("1 of 2" in said, said)
    check_share(0, first)

    third = scene.sidecar(haproxy := scene.haproxy(name="haproxy-third", bare=True), name="third",
                          more=cluster.settings(), start=False)
    third.haproxy, seen, stop = haproxy, set(), threading.Event()

    def look():
        while not stop.wait(0.002):
            seen.update(server.name for server in haproxy.servers() if server.in_rotation)
    looker = threading.Thread(target=look)
    looker.start()
    try:
        third.start()
        wait_until(lambda: len(haproxy.servers()) == 2 and seen, 15, "the new sidecar has both servers")
        check_share(0, third)
    finally:
        stop.set()
        looker.join()
    check(all(":v1-" in name for name in seen), f"a new sidecar had in rotation: {seen}")

    third.signal(signal.SIGQUIT)
    third.wait(10)
    check(f"{BASE}sidecar/third" not in cluster.get(BASE), "a sidecar that has stopped is still listed")


@test()
def test_a_release_with_etcd_alone_is_rolled_back_or_completed(scene):
    cluster = etcd.Cluster(scene)
    sidecar = proxy(scene, merged(cluster.settings(), {"haproxy": {"eject": False}}), "proxy")
    old = tagged_task(scene, cluster.settings(), "v1")
    wait_serving(1, sidecar)
    wait_listed(cluster, "proxy")
    old.command("share", POOL, "version=v2", "0%")
    mode = pathlib.Path(scene.path("v2.mode"))
    mode.write_text("100", encoding="ascii")
    worker = {"worker": {"command": [PYTHON, os.path.join(PROGRAMS, "failing_worker.py"), "v2", str(mode)]}}
    tagged_task(scene, merged(cluster.settings(), worker), "v2")
    old.command("wait", "--serving", "1", "--tag", "version=v2", "--timeout", "15s")

    rollout = ("rollout", POOL, "version=v2", "--steps", "50,100", "--hold", "1s", "--min-requests", "20")
    load = Load(sidecar.haproxy.http_port, 50, clients=2, pause_ms=20, kind="close")
    try:
        check_fails(old, rollout, "rolled back")
        check_share(0, sidecar)
        mode.write_text("0", encoding="ascii")
        code, said = run(old, *rollout)
        check(code == 0, said)
    finally:
        load.result()
    check_share(100, sidecar)
    old.command("drain", "v1", "--wait", "--timeout", "15s")


@test(seconds=90)
def test_rules_by_etcdctl_outlive_an_outage_and_a_restore(scene):
    cluster = etcd.Cluster(scene)
    cluster.put(RULE, "version=v2 100")
    tasks = [tagged_task(scene, cluster.settings(), version) for version in ("v1", "v2")]
    wait_until(lambda: len(cluster.get()) == 2, 15, "both tasks stand in etcd", every=0.1)
    sidecar = proxy(scene, cluster.settings(), "proxy")
    other = proxy(scene, cluster.settings(prefix="/services/backend2"), "other")
    wait_stamped(cluster, "version=v2 100%")
    wait_serving(1, sidecar)
    check_share(100, sidecar)
    snapshot = cluster.snapshot()

    cluster.delete(RULE)
    wait_stamped(cluster, "")
    wait_serving(2, sidecar)
    cluster.put(RULE, "version=v2 0%")
    wait_serving(1, sidecar)
    cluster.put(RULE, "version=v2 120%")
    sidecar.log.wait_for("a share rule in etcd cannot be read", 10)
    wait_stamped(cluster, "version=v2 0%")
    check_share(0, sidecar)

    cluster.stop()
    check_fails(tasks[0], ("share", POOL, "version=v2", "50%"), "etcd at " + cluster.nodes[0].address)
    check_share(0, sidecar)
    cluster.restore(snapshot)
    wait_stamped(cluster, "version=v2 0%")
    check_share(0, sidecar)
    check(other.log.count("share rule") == 0, f"a sidecar with another prefix took the rule:\n{other.log.tail()}")


@test()
def test_rules_in_etcd_need_a_permission_of_their_own(scene):
    cluster = etcd.Cluster(scene)
    cluster.add_user("proxy", "one", permission="read")
    cluster.add_user("task", "two")
    reader = cluster.settings(**cluster.user_settings("proxy", "one"))
    writer = cluster.settings(**cluster.user_settings("task", "two"))
    sidecar = proxy(scene, reader, "proxy")
    tasks = [tagged_task(scene, writer, version) for version in ("v1", "v2")]
    wait_serving(2, sidecar)
    said = check_fails(tasks[0], ("share", POOL, "version=v2", "0%"), f"grant-permission ROLE readwrite {BASE}")
    check_fails(tasks[0], ("wait", "--tag", "version=v2", "--gone", "--timeout", "1s"), "grant-permission")
    for program in (sidecar, *tasks):
        check(program.log.count('"level":"warn"[^\n]*(etcd|share)') == 0, f"a warning:\n{program.log.tail()}")
    check(not json.loads(sidecar.command("status", "-o", "json")).get("blockers"), "the sidecar has a blocker")

    def grant(role, permission):
        words = said[said.index("role grant-permission"):].split()[:6]
        cluster.ctl(*({"ROLE": role, "readwrite": permission}.get(word, word) for word in words))

    def restart():  # A running sidecar would take up to 30 s to notice a new permission.
        sidecar.kill()
        sidecar.start()
    grant("task", "readwrite")
    grant("proxy", "read")
    cluster.put(RULE, "version=v2 100%")
    restart()
    wait_serving(1, sidecar)
    check_share(100, sidecar)
    check_fails(tasks[0], ("share", POOL, "version=v2", "0%"), f"may not write below {BASE}")

    grant("proxy", "readwrite")
    restart()
    wait_listed(cluster, "proxy")
    tasks[0].command("share", POOL, "version=v2", "0%")
    check_share(0, sidecar)

    tagged = merged(writer, {"node": {"tags": {"version": "v3"}}})
    unsaid = scene.task((), "unsaid", more=tagged, start=False).start(wait=False)
    check(unsaid.program.wait(15) == 78 and "cannot be said" in unsaid.log.text(), "a task starts with hidden tags")
    plain = scene.task((), "plain", more=merged(tagged, {"etcd": {"value": "address"}}))
    plain.log.wait_for("no sidecar sees this task's tags", 15)
    _, said = run(tasks[0], "share", POOL, "version=v3", "0%")
    check('etcd.value = "json"' in said, said)


@test()
def test_rules_pass_between_gossip_and_etcd_behind_a_namespace(scene):
    """The first sidecar uses both gossip and etcd, the second only etcd, and the third only gossip."""
    cluster = etcd.Cluster(scene)
    front = Front(cluster, "grpc-proxy", "--namespace", "/services")
    both = proxy(scene, front.settings(gossip=True, prefix="/backend/"), "both")
    by_etcd = proxy(scene, front.settings(prefix="/backend/"), "by-etcd")
    by_gossip = proxy(scene, {"gossip": {"join": [both.gossip]}}, "by-gossip")
    sidecars = (both, by_etcd, by_gossip)
    tasks = [tagged_task(scene, front.settings(gossip=True, prefix="/backend/"), v, both) for v in ("v1", "v2")]
    wait_serving(2, *sidecars)
    wait_listed(cluster, "both", "by-etcd", base="/services_shoal:/backend/:")
    scene.settle(both, by_gossip, *tasks)

    said = json.loads(tasks[0].command("share", POOL, "version=v2", "20%", "-o", "json"))
    check([each["name"] for each in said["sidecars"]] == ["both", "by-etcd", "by-gossip"], f"{said}")
    check_share(20, *sidecars)
    said = check_fails(tasks[0], ("wait", "--tag", "version=v2", "--gone", "--timeout", "1s"))
    check(all(said.count(f"v2 at {each.name}:") == 1 for each in sidecars), said)
    by_gossip.command("share", POOL, "version=v2", "100%")
    wait_serving(1, *sidecars)
    check_share(100, by_etcd)
    by_etcd.command("share", POOL, "version=v2", "0%")
    wait_until(lambda: set(answers(by_gossip, 4)) == {"v1"}, 15, "gossip has etcd's rule", every=0.1)
    check(len(cluster.get()) == 2, f"{cluster.get()}")
