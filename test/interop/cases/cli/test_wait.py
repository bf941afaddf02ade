"""Tests the commands that deploy scripts use: `shoal wait`, `shoal servers --tag`, `shoal drain` with several tasks,
and `shoal weight`."""
import json
import signal

from rig import POOL, check, etcd, freeze, hold_true, test, wait_until
from rig.cli.commands import begin, end, run
from rig.clients import HeldRequest, Load
from rig.shares.by_gossip import check_rotation, versioned, wait_weight


def two_proxies(scene):
    haproxies = [scene.haproxy(name=name) for name in ("haproxy-a", "haproxy-b")]
    first = scene.sidecar(haproxies[0], "a")
    return haproxies, first, scene.sidecar(haproxies[1], "b", more={"gossip": {"join": [first.gossip]}})


@test(seconds=60)
def test_wait_returns_when_every_haproxy_agrees_and_says_what_is_missing(scene):
    haproxies, first, second = two_proxies(scene)
    old = versioned(scene, first, "old", "v1")
    scene.settle(first, second, old)
    run(old, "wait --serving 1 --timeout 30s")
    run(old, f"wait --backend {POOL}x --gone", 1, ["no sidecar has the backend", f"did you mean {POOL}"])
    waiting = begin(old, *f"wait --backend {POOL} --tag version=v2 --serving 2 --timeout 40s -o json".split())
    nodes = ["new-1", "new-2"]
    for name in nodes:
        versioned(scene, first, name, "v2")
    answer = json.loads(end(waiting))
    check_rotation(haproxies, nodes, nodes)
    check((answer["reached"], answer["count"], answer["missing"]) == (True, 2, []), f"{answer}")

    for member in (first, old):
        rows = json.loads(run(member, "servers --tag version=v2 -o json"))["servers"]
        check([(row["node"], row["tags"]) for row in rows] == [(name, {"version": "v2"}) for name in nodes], f"{rows}")
    check("new-1" not in run(second, "servers --tag version=*1", says=["TAGS", "version=v1"]), "it does not filter")

    late = versioned(scene, first, "late", "v2", more={"worker": {"ready": "notify"}})
    first.wait_status(late.name, "alive", 20)
    run(first, "wait --tag version=v2 --serving 3 --timeout 300ms", 1,
        ["timed out after 300ms", "2 tasks with version=v2", "late: its worker is not ready yet"])
    late.kill()

    # A task does not count as serving if only one of the two HAProxies has it in rotation.
    server = haproxies[1].server_of("new-1").name
    haproxies[1].tell(f"set server {POOL}/{server} state maint")
    wait_until(lambda: '"by_hand":true' in run(second, "servers new-1 -o json"), 15, "b sees it")
    run(first, "wait --tag version=v2 --serving 2 --timeout 300ms", 1, ["new-1 at b: out"])
    haproxies[1].tell(f"set server {POOL}/{server} state ready")

    run(first, f"share {POOL} version=v2 0%")
    run(second, "wait --tag version=v2 --serving 2 --timeout 20s")
    check_rotation(haproxies, nodes, [])
    answer = json.loads(run(old, "wait --tag version=v2 --gone --timeout 300ms -o json", 1))
    check(not answer["reached"] and any("new-2 at a: standby" in line for line in answer["missing"]), f"{answer}")

    run(first, "wait --tag version=v0 --gone --timeout 20s")
    freeze(haproxies[1].pid)
    try:
        wait_until(lambda: begin(first, *"wait --tag version=v0 --gone --timeout 1ms".split()).communicate()[1]
                   .count("sidecar b: "), 20, "a HAProxy that hangs is not taken for empty", every=0.3)
    finally:
        haproxies[1].program.signal(signal.SIGCONT)


@test(seconds=60)
def test_several_tasks_are_drained_waited_for_and_stopped_and_a_weight_outlives_its_sidecar(scene):
    haproxies, first, second = two_proxies(scene)
    tasks = [versioned(scene, first, name, version) for name, version in (("w1", "v1"), ("w2", "v1"), ("w3", "v2"))]
    nodes = [task.name for task in tasks]
    scene.settle(first, second, *tasks)
    run(first, "wait --serving 3 --timeout 30s")

    run(first, "drain w1 w22 w3", 1, ['"w22"', "nothing was changed"])
    run(first, "drain w1 a", 1, ["is not a running task", "nothing was changed"])
    run(first, "maint --tag version=v9", 1, ["there is no task with version=v9"])
    check(not any(task.log.find("an operator wants") for task in tasks), "a refused command has reached a task")

    check(run(first, "drain w3") == "" and run(first, "maint w2 -o json") == "{}\n", "one name prints something new")
    for haproxy in haproxies:
        haproxy.wait_out_of_rotation("w2")
        haproxy.wait_out_of_rotation("w3")
    held = HeldRequest(scene, haproxies[1].http_port)
    run(first, "drain w1 w2 --wait --timeout 500ms", 1, ["w1 at b: ", "with 1 request", "is the last server"])
    waiting = begin(tasks[2], "drain", "w1", "--wait", "--timeout", "30s")
    hold_true(lambda: waiting.poll() is None, 2, "it waits for the request")
    check(held.release() == 200, "the request was cut")
    end(waiting)
    answer = json.loads(run(second, f"ready w3 {haproxies[0].server_of('w2').name} w1 w1 --wait -o json"))
    check_rotation(haproxies, nodes, nodes)
    check(answer["reached"] and answer["tasks"] == [{"name": name, "error": ""} for name in nodes], f"{answer}")

    load = Load(haproxies[0].http_port, 40, clients=2, pause_ms=10)
    run(tasks[0], "weight w3 257", 64, ["1 to 256"])
    run(tasks[0], "weight w4 7", 1)
    check(run(tasks[0], "weight w3 37") == "", "it prints something")
    wait_weight(haproxies, "w3", 37)
    third = scene.haproxy(name="haproxy-c")
    scene.settle(scene.sidecar(third, "c", more={"gossip": {"join": [first.gossip]}}), first, tasks[0])
    wait_weight([third], "w3", 37)

    run(tasks[0], f"maint --tag version=v1 --backend {POOL} --wait --timeout 30s", says=["w1: maint", "w2: maint"])
    check_rotation([*haproxies, third], nodes, ["w3"])
    run(first, "drain --tag version=v1 --stop --wait --timeout 30s")
    # The stopped tasks may not have the status "left" yet. As in serf, they show as "failed" until their leave messages
    # arrive.
    check([first.status_of(name) == "alive" for name in nodes] == [False, False, True], f"{first.members()}")
    check([task.wait(20) for task in tasks[:2]] == [0, 0], "they have not stopped well")
    result = load.result()
    check(result["ok"] > 0 and result["failed"] == 0, f"{result}")


@test(seconds=60)
def test_with_etcd_alone_a_weight_rewrites_the_key(scene):
    cluster = etcd.Cluster(scene)
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=cluster.settings())
    tagged, plain = [versioned(scene, (), value, version, more=cluster.settings(value=value))
                     for value, version in (("json", "v2"), ("address", "v1"))]
    wait_until(lambda: sum(server.in_rotation for server in haproxy.servers()) == 2, 20, "both serve")
    run(proxy, "wait --tag version=v2 --serving 1 --timeout 20s")
    run(plain, "weight address 5", 1, ['etcd.value = "json"'])
    run(proxy, "weight json 5", 1, ["run `shoal weight json 5` on"])
    run(tagged, "weight json 5")
    wait_until(lambda: [server.weight for server in haproxy.servers()].count(5) == 1, 15, "HAProxy has the weight")
    check('"weight":5' in cluster.ctl("get", etcd.PREFIX + "json"), "the key has another weight")
