"""Tests how a sidecar turns etcd's keys into servers. Covers added, changed and deleted keys, invalid values, etcd
outages, and the use of etcd together with gossip."""
import json
import re
import signal

from rig import Failure, Log, check, etcd, free_port, hold_true, http_get, serf, test, wait_until
from rig.etcd_members import PLACE, EtcdSidecar, Place


@test(seconds=120)
def test_etcd_backends_come_change_move_and_go(scene):
    stage = EtcdSidecar(scene)
    first, second, third = Place(), Place(), Place()
    stage.put("web-1", first)
    stage.serves(first)
    check(http_get(stage.haproxy.http_port)[2] == str(first.port), "another one answered")
    check(f"shoal-etcd:web-1-{first.port}" in stage.servers(), f"HAProxy has {stage.servers()}")
    told = stage.says("backend found in etcd")
    check((told["key"], told["addr"]) == ("web-1", first.address), f"the log says {told}")

    stage.put("web-2", json.dumps({"address": second.address, "weight": 7, "later": [1, {}]}))
    stage.serves(first, second)
    check(stage.servers()[f"shoal-etcd:web-2-{second.port}"].weight == 7, "the JSON's weight does not count")
    stage.put("web-2", json.dumps({"address": second.address, "state": "draining"}))
    stage.serves(first)
    stage.put("web-2", second)
    stage.serves(first, second)

    stage.put("web-2", third)  # The server moves while its old address still accepts connections.
    stage.serves(first, third)
    stage.delete("web-2")
    stage.serves(first)
    stage.says("backend gone from etcd")
    # The sidecar keeps at least half of a backend's servers in rotation, and counts a deleted server among the
    # backend's servers while it still accepts connections. Close the deleted server, so that this minimum cannot keep
    # "short" in rotation below.
    third.close()

    lease = stage.cluster.grant(2)
    stage.put("short", second, lease)
    stage.serves(first, second)
    stage.serves(first, timeout=15)  # The lease of "short" expires, because nothing renews it.


@test(seconds=120)
def test_a_value_that_names_no_backend_is_told_and_touches_nothing(scene):
    stage = EtcdSidecar(scene)
    good = Place()
    stage.put("good", good)
    stage.serves(good)
    # The values use an unused loopback port, so no connection leaves this machine if one is accepted by mistake.
    nobody = f"{PLACE}:1"
    bad = {"good": PLACE, "text": "hello", "url": f"http://{nobody}/", "name": "localhost:1", "empty": "",
           "break": f"{nobody}\n    server evil {nobody}", "words": f"{nobody} weight 200; shutdown sessions",
           "half": json.dumps({"address": nobody})[:-1], "long": "x" * 100_000, "port": f"{PLACE}:99999",
           "odd/ key;\n\x01": "nothing", "k" * 1000: "nothing"}
    for key, value in bad.items():
        stage.put(key, value)
    wait_until(lambda: stage.status()["etcd"]["unreadable"] == len(bad), 10, f"{len(bad)} unreadable keys")
    says = '"event":"a key in etcd names no backend"'
    check(stage.proxy.log.count(says) == len(bad), f"{stage.proxy.log.count(says)} lines for {len(bad)} values")
    line = stage.proxy.log.find(says + '.*"key":"good"')
    check("has no port" in line and "is unchanged" in line, f"the log says {line}")
    for key, value in bad.items():  # Writing the same values again must not repeat the warnings.
        stage.put(key, value)
    stage.holds(1, good)
    check(stage.proxy.log.count(says) == len(bad), "a value was told twice")
    check(len(stage.servers()) == 1, f"HAProxy has {stage.servers()}")

    others = {key: Place() for key in ("odd/ key;\n\x01", "k" * 1000, "k" * 1001, "ä", "text")}
    for key, place in others.items():
        stage.put(key, place)
    stage.serves(good, *others.values())
    check(all(re.fullmatch(r"shoal-etcd:[A-Za-z0-9_.:-]+-\d+", name) for name in stage.servers()), "odd names")


@test(seconds=120)
def test_a_burst_of_keys_is_few_batches_for_haproxy(scene):
    stage = EtcdSidecar(scene, relay=True)
    stage.fill(1)
    before = len(stage.relay.when("^show servers state"))
    adds = len(stage.relay.when("^add server"))
    places = [Place() for _ in range(18)]
    stage.cluster.put_many((f"{etcd.PREFIX}burst-{i}", place.address) for i, place in enumerate(places))
    wait_until(lambda: len(stage.relay.when("^add server")) == adds + 18, 10, "18 servers added")
    times = stage.relay.when("^add server")[adds:]
    batches = 1 + sum(later - earlier > 0.003 for earlier, later in zip(times, times[1:]))
    looks = len(stage.relay.when("^show servers state")) - before
    scene.say(f"18 keys at once: {batches} batches, {looks} looks at the table, {(times[-1] - times[0]) * 1000:.0f} ms")
    check(batches <= 4, f"18 keys made {batches} batches")


@test(seconds=150)
def test_nothing_changes_while_etcd_is_away_and_only_what_differs_after(scene):
    stage = EtcdSidecar(scene, relay=True)
    places = stage.fill(4)
    node = stage.cluster.nodes[0]
    check(stage.status()["etcd"]["followed"], "it follows, and says otherwise")
    stage.proxy.command("health", "--ready")
    for away, back in ((node.kill, node.start), (node.freeze, node.thaw)):
        mark, told = stage.proxy.log.mark(), len(stage.changes())
        away()
        stage.says("etcd is not followed", mark, 30)
        stage.holds(2, *places)
        status = stage.status()["etcd"]
        check(not status["followed"] and status["away_ms"] > 0 and status["reason"], f"the status says {status}")
        check("UNAVAILABLE" in stage.proxy.command("status"), "`shoal status` does not say that etcd is away")
        stage.proxy.command("health", "--ready")  # The sidecar stays ready, because HAProxy still serves.
        back()
        stage.says("etcd is followed again", mark, 30)
        stage.holds(1, *places)
        check(len(stage.changes()) == told, f"HAProxy was told {stage.changes()[told:]}")
    more = Place()
    stage.put("web-5", more)
    stage.serves(*places, more, timeout=20)


@test(seconds=180)
def test_an_emptied_prefix_leaves_the_floor_and_an_older_snapshot_takes_nobody_who_answers(scene):
    stage = EtcdSidecar(scene)
    places = stage.fill(2)
    snapshot = stage.cluster.snapshot()
    more = [Place(), Place()]
    for i, place in enumerate(more):
        stage.put(f"more-{i}", place)
    stage.serves(*places, *more)
    # The snapshot lacks the two new keys. Their servers stay for a while, because they still accept connections and
    # might register again.
    stage.cluster.restore(snapshot)
    stage.holds(5, *places, *more)
    # The two new servers never register again, so the sidecar removes them. That leaves two of four servers, which
    # still meets the minimum of 50% (haproxy.removal_floor).
    stage.serves(*places, timeout=60)
    stage.cluster.delete(etcd.PREFIX, prefix=True)
    wait_until(lambda: len(etcd.served_ports(stage.haproxy)) < 2 or stage.status()["held"], 10, "the floor at work")
    hold_true(lambda: etcd.served_ports(stage.haproxy), 3, "somebody serves")
    check(stage.status()["held"], "the status names no server that is held")
    stage.put("web-1", places[0])
    stage.put("web-2", places[1])
    stage.serves(*places)


@test(seconds=90)
def test_a_key_that_an_outage_took_is_waited_for_through_the_next_outage(scene):
    """A server whose key was lost must stay in rotation, because it cannot register again while etcd is down."""
    stage = EtcdSidecar(scene)
    places = stage.fill(2)
    snapshot = stage.cluster.snapshot()
    late = Place()
    stage.put("late", late)
    stage.serves(*places, late)
    stage.cluster.restore(snapshot)
    stage.says("backend gone from etcd", timeout=40)
    stage.cluster.nodes[0].kill()
    stage.holds(9, *places, late)


@test(seconds=150)
def test_a_sidecar_that_starts_while_etcd_is_away_serves_what_was(scene):
    stage = EtcdSidecar(scene, more={"haproxy": {"state_file": scene.path("pool.json")}})
    places = stage.fill(3)
    # A change of address adds ":2" to the server's name. The restarted sidecar must keep that name, although it has not
    # seen the change.
    stage.put("web-1", moved := Place())
    places[0] = moved
    stage.serves(*places)
    names = {name for name, s in stage.servers().items() if s.in_rotation}
    wait_until(lambda: Log(scene.path("pool.json")).find(rf'"port":{moved.port}\b'), 15, "the new port in pool.json")
    node = stage.cluster.nodes[0]
    node.kill()
    for haproxy_too in (False, True):
        stage.proxy.kill()
        if haproxy_too:
            stage.haproxy.kill()
            stage.haproxy.start()
        mark = stage.proxy.log.mark()
        stage.proxy.start()
        stage.says("server in rotation", mark)
        stage.serves(*places)
        try:
            stage.proxy.command("health", "--ready")
        except Failure as failure:
            check("etcd has not been read" in str(failure), f"not ready for another reason: {failure}")
        else:
            check(False, "ready before etcd was ever read")
        check({b["source"] for b in stage.status()["backends"]} == {"last pool"}, f"{stage.status()['backends']}")
    stage.holds(5, *places)
    node.start()
    stage.says("etcd read", mark, 30)
    wait_until(lambda: {b["source"] for b in stage.status()["backends"]} == {"etcd"}, 10, "etcd tells them")
    stage.proxy.command("health", "--ready")
    stage.holds(2, *places)
    left = {name for name, s in stage.servers().items() if s.in_rotation}
    check(left == names, f"other names than before: {left}, {names}")


@test(seconds=120)
def test_of_a_task_that_gossip_and_etcd_tell_one_server_stands_whoever_is_lost(scene):
    stage = EtcdSidecar(scene, gossip=True)
    task = scene.task(stage.proxy, "both")
    stage.haproxy.wait_in_rotation("both")
    name, server = next(iter(stage.servers().items()))
    place = f"{PLACE}:{server.port}"
    other = Place()
    stage.put("both", place)
    stage.put("other", other)
    wait_until(lambda: len(stage.servers()) == 2, 10, "two servers")
    hold_true(lambda: set(stage.servers()) == {name, f"shoal-etcd:other-{other.port}"}, 1, "one server for each")
    row = next(b for b in stage.status()["backends"] if b["node"] == "both")
    check(row["source"] == "gossip and etcd", f"the status says {row}")

    def stands():
        return stage.haproxy.in_rotation("both") and len(stage.servers()) == 2

    mark = stage.proxy.log.mark()
    # Freeze the `shoal task` process. Gossip declares it failed, but its child, the worker, keeps serving, and its key
    # stays in etcd.
    task.signal(signal.SIGSTOP)
    stage.proxy.log.wait_for('"event":"member failed"', 60, mark)
    hold_true(stands, 5, "the server stands")
    task.signal(signal.SIGCONT)
    stage.proxy.wait_status("both", "alive", 60)
    hold_true(stands, 3, "the server stands")
    stage.delete("both")
    hold_true(stands, 2, "the server stands")
    check(stage.proxy.log.count('"event":"server out of rotation') == 0, "a server left rotation")
    stage.put("both", place)
    check(task.stop() == 0, "the task did not stop well")
    hold_true(lambda: etcd.served_ports(stage.haproxy) == {other.port}, 3, "a task that has gone does not come back")


@test(seconds=60)
def test_a_sidecar_without_gossip_answers_its_operators(scene):
    rpc = free_port()
    stage = EtcdSidecar(scene, more={"rpc": {"bind": f"{PLACE}:{rpc}"}})
    stage.fill(1)
    check(list(stage.proxy.members()) == ["proxy"], f"it knows {stage.proxy.members()}")
    status, text = serf("members", f"-rpc-addr={PLACE}:{rpc}")
    check(status == 0 and text.split()[:1] == ["proxy"], f"serf members: {text}")
    stage.proxy.command("health")
    stage.proxy.command("health", "--ready")
    text = stage.proxy.command("status")
    check("watching; 1 key under" in text and re.search(r"shoal-etcd:web-1-\d+ .*etcd, web-1", text), text)
    with open(f"/proc/{stage.proxy.pid}/net/udp", encoding="ascii") as f:
        port = f"{stage.proxy.port:04X}"
        check(not any(line.split()[1].endswith(f":{port}") for line in f.readlines()[1:]), "it has a port for gossip")
    stage.haproxy.kill()  # A sidecar delays its exit while its HAProxy is still serving.
    check(stage.proxy.stop(30) == 0, "it did not stop well")
