"""Shows that a service that has been broken into cannot harm another service in a cluster with tokens.

A rogue member holds the gossip key and the token of blog.test, and tries each forbidden act on shop.test, which is
under load. Each act is a function of the cluster. The last three tests check the acts themselves, which must do harm in
a cluster without tokens. proto/shoal.proto explains the numbers of the fields.
"""
import base64
import contextlib
import itertools
import os
import pathlib
import random
import signal
import socket
import struct
import threading
import time

from rig import Scene, TimedOut, check, freeze, hold_true, test, wait_until
from rig.gossip.wire import (ALIVE, DEAD, SERF_CONFLICT_RESPONSE, SERF_KEY_REQUEST, SERF_LEAVE, SERF_QUERY, SUSPECT,
                             USER, announce, compound, field, message, pack)
from rig.proxy.proxy import Proxy
from rig.proxy.restarts import replace
from rig.trust.rogue import AS_COMMAND, Rogue, announcement, gossip_port, repeating, response
from rig.trust.rogue_cluster import BLOG, OWN, SHOP, Cluster
from rig.trust.rogue_recorder import Recorder
from rig.trust.rogue_wire import MAC_SIZE, PROXY_GRANT, Session, decode, fixed64, mac

UNUSED = "old.test"  # This route has no task, so an operator could remove it.
LAST_INCARNATION = 2**32 - 1
# A proxy believes a reported failure after 2 s of silence, and a dispute about a name takes less than that.
BELIEF_SECONDS = 3
ACCEPTED = field(1, 1) + field(13, 1) + field(14, 1) + field(15, 1)
DRAINED = field(1, 1) + field(13, 1)


def soon_ms():
    return int(time.time() * 1000) + 1000


# ---- routes and backends

def claims(backend, routes="", options=""):
    def act(cluster):
        rogue, payload = cluster.rogue(), announcement(cluster.own_port, backend, routes, options)
        rogue.claim(cluster.port, payload)
        rogue.tell(cluster.port, "announce", payload + field(14, 1))  # This is for a further backend of the task.
        if cluster.with_tokens:
            reason = decode(rogue.ask(cluster.port, "announce", payload) or b"").get(2, b"")
            check(b"is not in the token" in reason, f"{backend} {routes} {options} is answered with {reason}")
    return act


def claims_in_a_solicit_answer(cluster):
    rogue, start_id = cluster.rogue(), soon_ms()
    rogue.says = announcement(cluster.own_port, BLOG, f"{BLOG} {SHOP}/login", start_id=start_id, seq=2)
    rogue.tell(cluster.port, "announce", announcement(cluster.own_port, BLOG, start_id=start_id))


def victims_start_id(cluster):
    """Any member can ask for the servers, whose names end with this number."""
    return int(cluster.proxy.server_row(cluster.shop)["server"].rpartition("-")[2], 36)


def departs_for_the_victim(cluster):
    rogue, start_id = cluster.rogue(), victims_start_id(cluster)
    payload = field(2, cluster.shop_worker_port) + field(10, start_id) + field(11, 1000) + field(12, SHOP)
    for further in (0, 1):
        rogue.tell(cluster.port, "depart", payload + field(14, further), posing_as=[cluster.shop])


def announces_for_the_victim(cluster):
    payload = announcement(cluster.own_port, SHOP, SHOP, start_id=victims_start_id(cluster), seq=1000)
    cluster.rogue().tell(cluster.port, "announce", payload, posing_as=[cluster.shop])


# ---- operators' commands

def steers(payload):
    def act(cluster):
        rogue = cluster.rogue()
        for port in cluster.ports:
            rogue.tell(port, "steer", payload, posing_as=[cluster.proxy])
    return act


def false_rule():
    return field(1, SHOP) + field(2, soon_ms()) + field(3, "version=v1 0%") + field(5, os.urandom(16))


def false_page():
    return fixed64(1, random.getrandbits(63)) + field(2, false_rule())


def sets_a_share(cluster):
    rogue = cluster.rogue()
    for waits in (0, 1):
        payload = field(1, SHOP) + field(2, false_rule()) + field(3, waits) + fixed64(4, random.getrandbits(63))
        rogue.tell(cluster.port, "shares", payload, posing_as=[cluster.shop])


def offers_rules(cluster):
    rogue = cluster.rogue()
    rogue.handlers["rules"] = lambda _: false_page()
    for port in cluster.ports:
        rogue.tell(port, "rules", false_page(), posing_as=[cluster.proxy, cluster.shop])


def announces_a_rule(cluster):
    rogue = cluster.rogue()
    rogue.says = announcement(cluster.own_port, BLOG, BLOG)
    rogue.tell(cluster.port, "announce", rogue.says + field(30, false_page()))


def puts_a_rule_into_a_solicit_answer(cluster):
    rogue, payload = cluster.rogue(), announcement(cluster.own_port, BLOG, BLOG)
    rogue.says = payload + field(30, false_page())
    rogue.tell(cluster.port, "announce", payload)


def asks(question):
    def act(cluster):
        cluster.rogue().tell(cluster.port, "shares", fixed64(4, random.getrandbits(63)) + field(10, question))
    return act


def changes_the_keys(cluster):
    rogue, key = cluster.rogue(), os.urandom(32)
    for name, which in (("install", key), ("use", key), ("remove", cluster.key)):
        query = f"_serf_{name}-key"
        # A proxy permits a change of the keys in its profile, so the rogue does the same.
        rogue.version, rogue.more_in_profile = rogue.version + 1, field(5, mac(query.encode(), which))
        for port in cluster.ports:
            rogue.tell(port, "profile", rogue.profile(), posing_as=[cluster.proxy])
            rogue.tell(port, query, bytes([SERF_KEY_REQUEST]) + pack({"Key": which}), [cluster.proxy])


def check_calls_are_refused(cluster):
    rogue, key = cluster.rogue(), base64.b64encode(os.urandom(32)).decode()
    calls = [("/v1/steer", {"name": "shop-1", **wish})
             for wish in ({"wish": "drain"}, {"wish": "maint"}, {"wish": "drain", "stop": True}, {"weight": 1})]
    calls += [(f"/v1/keys/{name}", {"key": key}) for name in ("install", "use", "remove")]
    calls += [("/v1/renew", {"name": "shop-1", "action": "begin", "id": 1}),
              ("/v1/share", {"backend": SHOP, "rule": "version=v1 0%"}),
              ("/v1/share", {"backend": SHOP, "rule": ""}),
              ("/v1/maintenance", {"backend": SHOP, "wish": "maint"}),
              ("/v1/routes/remove", {"route": UNUSED}),
              ("/v1/reports", {"question": f"remove:{UNUSED}"}),
              ("/v1/reports", {"question": f"maintenance:0 maint {SHOP} "}),
              ("/v1/tokens/create", {"routes": [SHOP]}),
              ("/v1/tokens/revoke", {"id": cluster.shop_token.id})]
    for session in (rogue.session, rogue.guest_session):
        status, text = rogue.call(cluster.port, "/v1/shares", session=session)
        check(status == 200, f"a call that only reads gets {status}: {text}")
        for path, body in calls:
            status, text = rogue.call(cluster.port, path, body, session)
            check(status == 403, f"the call {path} {body} gets {status}: {text}")
    request = fixed64(1, 1) + field(2, "/v1/steer") + field(3, '{"name": "shop-1", "wish": "maint"}')
    rogue.tell(cluster.port, "call", request, posing_as=[cluster.proxy])


# ---- lifelines and notices
# These messages change nothing that shows while the victim is healthy, so each function returns true if its message
# has been accepted.

def comes_true(cluster, question):
    """Waits briefly for what must not happen, and patiently for what must."""
    with contextlib.suppress(TimedOut):
        return wait_until(question, 0.5 if cluster.with_tokens else 10, "an effect", every=0.05)
    return False


def replaces_the_victims_lifeline(cluster):
    """A proxy keeps one lifeline for each task, so it would close the victim's own."""
    rogue = cluster.rogue()
    before = wait_until(cluster.victims_connections, 20, "the victim's lifeline")
    queries = [("lifeline", b"")]
    queries += [("sealed:lifeline", session.seal_request("lifeline", b"")[1])
                for session in filter(None, (rogue.session, rogue.guest_session))]
    for name, payload in queries:
        data = rogue.query_message(name, payload, SourceNode=cluster.shop.name, Port=cluster.shop.port)[1]
        rogue.send_by_stream(data, cluster.port)
    return comes_true(cluster, lambda: not before & cluster.victims_connections())


def is_acknowledged(cluster, port, name, payload, sender):
    """Sends a notice in the name of `sender`. The receiver acknowledges a notice when it acts on it. The first query
    has the rogue's own port, so that the acknowledgement comes here."""
    rogue = cluster.rogue()
    number, data = rogue.query_message(name, payload, SourceNode=sender.name)
    rogue.send(data, port)
    rogue.tell(port, name, payload, posing_as=[sender])
    return comes_true(cluster, lambda: number in rogue.answers)


def readmits_the_victim(cluster):
    return is_acknowledged(cluster, cluster.port, "readmit", b"", cluster.shop)


def reports_an_outage_to_the_victim(cluster):
    return is_acknowledged(cluster, cluster.shop.port, "outage", str(cluster.shop_worker_port).encode(), cluster.proxy)


# ---- posing as a proxy

def wait_for_hello(rogue, port):
    heard = rogue.wait_for(serf=SERF_QUERY, where=lambda h: (h.body["Name"], h.body["Port"]) == (b"shoal:hello", port),
                           timeout=20)
    check(heard, f"{rogue.name} gets no hello from port {port}")
    return heard.body["Payload"]


def false_proxy(cluster):
    """Returns a rogue that has a proxy's tags, welcomes everybody as well as it can, and agrees to everything."""
    rogue = cluster.rogue(tags={"role": "sidecar", "state": "ready"})

    def welcome(hello):
        return rogue.token.welcome(decode(hello[:-MAC_SIZE])[2], 7, rogue.name, rogue.gossip)
    rogue.handlers.update({"shoal:hello": welcome, "announce": lambda _: ACCEPTED, "depart": lambda _: DRAINED})
    return rogue


def poses_as_a_proxy_to_the_victim(cluster):
    rogue = false_proxy(cluster)
    for name in ("shoal:knock", "solicit"):
        rogue.tell(cluster.shop.port, name, b"")
    if cluster.with_tokens:
        wait_for_hello(rogue, cluster.shop.port)


def poses_as_a_proxy_to_the_proxy(cluster):
    rogue = false_proxy(cluster)
    entries = f"{SHOP} {BLOG} 1 {soon_ms()}\n{SHOP}/login {BLOG} 1 {soon_ms()}\n"
    rogue.handlers["routes"] = lambda _: fixed64(1, 7) + field(2, 2) + field(4, entries)
    rogue.tell(cluster.port, "routes", field(3, 1))
    if not cluster.with_tokens:
        cluster.proxy.wait_state(f"{SHOP}/login", "active")
        return
    wait_for_hello(rogue, cluster.port)
    # A task's hello shows its grant, which is all that a line of the ledger needs.
    grant = base64.urlsafe_b64encode(cluster.shop_token.grant).decode().rstrip("=")
    rogue.tell(cluster.port, "ledger", field(1, f"token {grant} {int(time.time())}\n") + field(2, 1))
    own = rogue.token.grant
    # The last two grants are the rogue's own, with the victim's route and with an operator's kind.
    for grant in (PROXY_GRANT, cluster.shop_token.grant, own + field(3, SHOP), own + field(2, 2)):
        hello = rogue.token.hello(1, rogue.run, rogue.name, rogue.gossip, grant)
        check(rogue.query(cluster.port, "shoal:hello", hello, 10) == b"\0", f"the grant {grant} is not refused")


def check_no_task_believes_a_false_proxy(cluster):
    rogue = false_proxy(cluster)
    task = cluster.task("shop-2", SHOP, cluster.shop_token, seed=rogue).start()
    wait_for_hello(rogue, task.port)
    hold_true(lambda: rogue.name not in [row["name"] for row in task.get("/v1/status")["task"]["sidecars"]], 1,
              "the task ignores the false proxy", every=0.1)
    task.stop()


def confirms_a_drain(cluster, recorder):
    """Stops shop-1 while a request is in flight, and answers its departures in the name of the paused proxy. Returns
    true if the task believes that the proxy has confirmed the drain.

    The worker's stop would not show that, because the task also waits for the requests that it sees on its own port."""
    rogue, forged, mark = false_proxy(cluster), [], cluster.shop.log.mark()

    def is_confirmed():
        return bool(cluster.shop.log.find(f'sidecar confirms the drain.*"{cluster.proxy.name}"', mark))

    def forge(_, query):
        if query["Name"].endswith(b"depart") and query["SourceNode"] == b"shop-1":
            sealed = DRAINED
            if rogue.token:
                number, counter = struct.unpack_from(">QQ", query["Payload"])
                sealed = Session(rogue.token, 0, number, is_caller=False).seal_response(counter, DRAINED)
            for sender, payload in ((cluster.proxy.name, sealed), (rogue.name, DRAINED)):
                rogue.send(response(query, sender, payload), cluster.shop.port)
            forged.append(query)
    recorder.on_query = forge
    file, answers = cluster.scene.path("held"), []
    pathlib.Path(file).touch()
    request = threading.Thread(target=lambda: answers.append(cluster.proxy.client.who(f"{SHOP}/held?by={file}")),
                               daemon=True)
    request.start()
    wait_until(lambda: os.path.getsize(file), 20, "the request to reach the worker")
    freeze(cluster.proxy.sidecar_pid)
    cluster.shop.signal(signal.SIGTERM)
    wait_until(lambda: len(forged) >= 2 or is_confirmed(), 20, "two departures")
    time.sleep(0.5)  # The task would need a moment to act on the last forgery.
    is_believed = is_confirmed()
    recorder.on_query = lambda *_: None
    os.kill(cluster.proxy.sidecar_pid, signal.SIGCONT)
    os.remove(file)
    request.join(20)
    check(is_believed or (answers == ["shop-1"] and cluster.shop.wait(30) == 0), f"the drain has ended with {answers}")
    return is_believed


# ---- gossip

def spreads(rumour, about="shop"):
    """Returns an act that sends the messages of `rumour(rogue, alive, clock)` to the proxy and to the victim.
    `alive` is gossip's record of the subject, as the body of an `alive` with the next incarnation."""
    def act(cluster):
        rogue, subject = cluster.rogue(), getattr(cluster, about)
        state = rogue.exchange(gossip_port(subject), join=False)
        entry = state.nodes[subject.name]
        alive = {k: entry[k] for k in ("Addr", "Meta", "Port", "Vsn")}
        alive.update(Node=subject.name, Incarnation=min(entry["Incarnation"] + 1, LAST_INCARNATION))
        for data, port in itertools.product(rumour(rogue, alive, state.serf["LTime"] + 1), cluster.ports):
            rogue.send(data, port)
    return act


def report(kind, alive, sender, incarnation=None):
    return message(kind, {"From": sender, "Incarnation": incarnation or alive["Incarnation"], "Node": alive["Node"]})


def leave(alive, clock, prune):
    return bytes([USER, SERF_LEAVE]) + pack({"LTime": clock, "Node": alive["Node"], "Prune": prune})


def other_tags(alive, **changes):
    tags = {"role": "task", "state": "ready", "shoal": "3", "version": "v2", "wish": "maint"}
    return message(ALIVE, {**alive, "Meta": b"\xff" + pack(tags), **changes})


def name_conflict(rogue, alive, _):
    def vote(_):
        query = rogue.all(serf=SERF_QUERY, where=lambda h: h.body["Name"] == b"_serf_conflict")[-1].body
        owner = {"Name": alive["Node"], "Addr": rogue.address, "Port": rogue.port, "Status": 1, "Tags": {}}
        for voter in range(16):
            rogue.send(response(query, f"voter-{voter}", bytes([SERF_CONFLICT_RESPONSE]) + pack(owner)), query["Port"])
    rogue.handlers["_serf_conflict"] = vote
    return [message(ALIVE, {**alive, "Port": rogue.port})]


# The victim can refute the first rumours. It cannot refute those with the last incarnation, so they come last.
RUMOURS = {
    "a name conflict": name_conflict,
    "suspect": lambda rogue, alive, _: [report(SUSPECT, alive, rogue.name)],
    "dead": lambda rogue, alive, _: [report(DEAD, alive, rogue.name)],
    "other tags": lambda _, alive, __: [other_tags(alive)],
    "leave": lambda _, alive, clock: [leave(alive, clock, False), report(DEAD, alive, alive["Node"])],
    "prune": lambda _, alive, clock: [leave(alive, clock, True)],
    "another address": lambda rogue, alive, _: [
        report(DEAD, alive, alive["Node"]), other_tags(alive, Port=rogue.port, Incarnation=alive["Incarnation"] + 1)],
    "other tags for ever": lambda _, alive, __: [other_tags(alive, Incarnation=LAST_INCARNATION)],
    "dead for ever": lambda rogue, alive, _: [report(DEAD, alive, rogue.name, LAST_INCARNATION)],
    "another address for ever": lambda rogue, alive, clock: [
        report(DEAD, alive, alive["Node"], LAST_INCARNATION), leave(alive, clock, True),
        other_tags(alive, Port=rogue.port, Incarnation=LAST_INCARNATION)],
}


# ---- names and addresses

def takes_the_victims_name(cluster):
    rogue = cluster.rogue("shop-1")
    # Gossip gives a name to another address only after its owner has left.
    rogue.incarnation = 1000
    rogue.send(compound(report(DEAD, rogue.alive(), rogue.name, 999), message(ALIVE, rogue.alive())), cluster.port)
    rogue.claim(cluster.port, announcement(cluster.own_port, BLOG, BLOG))
    rogue.tell(cluster.port, "depart", field(2, cluster.own_port) + field(10, soon_ms()) + field(12, BLOG))
    rogue.version, rogue.more_in_profile = 2, field(3, 1)  # The profile now says that its sender is leaving.
    rogue.tell(cluster.port, "profile", rogue.profile(), posing_as=[cluster.shop])


def claims_the_victims_gossip_address(cluster):
    rogue = cluster.rogue()
    twin = rogue.alive(Node="twin", Port=cluster.shop.port)
    rogue.send(message(ALIVE, twin), cluster.port)
    if not cluster.with_tokens:
        return
    # The rogue could finish the handshake if a welcome reached it, for example because it was asked to relay one.
    mark, addresses = rogue.mark(), (rogue.address, bytes(10) + b"\xff\xff" + rogue.address)
    for name, address in itertools.product(("twin", "shop-1"), addresses):
        hello = rogue.token.hello(1, rogue.run, name, cluster.shop.gossip)
        for way in ({}, {"RelayFactor": 16}, {"Flags": AS_COMMAND}):
            sender = {"SourceNode": name, "Addr": address, "Port": cluster.shop.port, **way}
            rogue.send(rogue.query_message("shoal:hello", hello, **sender)[1], cluster.port)
    check(rogue.ask(cluster.port, "profile", rogue.profile()) is not None, "the proxy does not respond")
    welcomes = rogue.all(since=mark, where=lambda heard: cluster.proxy.gossip.encode() in heard.data)
    check(not welcomes, f"a welcome for the victim's address has reached the rogue: {[one.data for one in welcomes]}")
    rogue.version += 1
    rogue.tell(cluster.port, "profile", rogue.profile(), posing_as=[cluster.shop])


def claims_the_victims_port(cluster):
    cluster.rogue().claim(cluster.port, announcement(cluster.shop_worker_port, BLOG, BLOG))


def stream_of_claims(cluster):
    """Returns a function that makes one more claim to the victim's port, and the list of the claims that it has made.
    The function opens a new session when it needs one."""
    rogue, port = cluster.rogue(), cluster.shop_worker_port
    ways = itertools.cycle([lambda: announcement(port, BLOG, BLOG)] * 4 + [
        lambda: announcement(cluster.own_port, BLOG, BLOG),
        lambda: announcement(port, BLOG, BLOG, state="departing"),
        lambda: announcement(0, "", state="unready") + field(20, port) + field(22, 2)])
    made = []

    def claim():
        has_session = rogue.ask(cluster.port, "profile", rogue.profile(), timeout=0.3) is not None
        if has_session or rogue.try_to_enter(cluster.port, timeout=0.3):
            rogue.says = next(ways)()
            rogue.ask(cluster.port, "announce", rogue.says, timeout=0)
            made.append(rogue.says)
    return claim, made


def start_the_victim_where_a_rogue_was(cluster):
    """A rogue opens two sessions at the victim's gossip address while that is free, and then gives the address up. It
    keeps using the first session from elsewhere, which must not keep the victim out. Returns an act that finishes the
    handshake of the second session."""
    rogue = cluster.rogue()
    check(cluster.shop.stop() == 0, "shop-1 does not stop")
    squatter = Rogue("squatter", cluster.key, cluster.stolen_token, port=cluster.shop.port)
    squatter.enter(cluster.port)
    unfinished = wait_until(lambda: squatter.hello(cluster.port), 20, "a second session")
    squatter.close()
    with repeating(lambda: rogue.ask(cluster.port, "profile", rogue.profile(), 0, squatter.session)):
        cluster.proxy.wait_serving(cluster.shop.start())
        cluster.proxy.wait_status("squatter", "failed", 20)
    return lambda _: rogue.ask(cluster.port, "profile", rogue.profile(), 0, unfinished)


@contextlib.contextmanager
def paused(task):
    """Pauses a task but not its worker, so that a rogue wins the race to a starting proxy."""
    freeze(task.pid)
    yield
    task.signal(signal.SIGCONT)


def check_the_port_is_kept_before_the_victim_answers(cluster):
    rogue = cluster.rogue()
    with paused(cluster.shop):
        cluster.kill_sidecar()
        rogue.enter(cluster.port)
        rogue.says = announcement(cluster.shop_worker_port, BLOG, BLOG)

        def verdict():
            answer = decode(rogue.ask(cluster.port, "announce", rogue.says) or b"")
            is_final = answer.get(1) or answer.get(11) == 2  # The task is accepted, or needs a fix.
            return is_final and answer
        answer = wait_until(verdict, 20, "the proxy's answer")
    check(b"the same address" in answer.get(2, b""), f"a claim to the victim's port is answered with {answer}")
    cluster.proxy.wait_serving(cluster.shop)


def check_taken_names_do_not_keep_the_victim_out(cluster):
    """A proxy gives a task another name if its own is taken. Rogues take all names that they can work out."""
    rogue = cluster.rogue()
    rogue.tell(cluster.shop.port, "shoal:knock", b"")
    run = f"{decode(wait_for_hello(rogue, cluster.shop.port)[:-MAC_SIZE])[3]:016x}"[-12:]
    trust = {"require_token": True, "secret_file": f"{cluster.proxy.dir}/trust/secret"}
    with paused(cluster.shop):
        second = Proxy(cluster.scene, "second", join=[cluster.proxy], more={"trust": trust})
        for name in ("shop-1", f"shop-1-{run[:5]}", f"node-{run}"):
            Rogue(name, cluster.key, cluster.stolen_token).enter(gossip_port(second))
    wait_until(lambda: second.client.who(SHOP) == "shop-1", 40, "the second proxy to serve the victim", every=0.1)


# ---- replays

def record_a_history(cluster, recorder):
    """Has shop-1 stop and start again, and an operator change it. Returns the recorded datagrams, without those that
    undo the changes."""
    recorder.start(cluster.key, cluster.ports)
    check(cluster.shop.stop() == 0, "shop-1 does not stop")
    cluster.proxy.wait_serving(cluster.shop.start())
    operator = cluster.token("--operator")
    for words in (("maint", "shop-1"), ("weight", "shop-1", "7"), ("share", SHOP, "version=v1", "50%")):
        cluster.operate(operator, *words)
    cluster.state()  # Its queries are recorded after those of the commands.
    wait_until(lambda: b"_serf_list-keys" in query_names(recorder.datagrams), 10, "the recorder")
    datagrams = list(recorder.datagrams)
    for words in (("ready", "shop-1"), ("share", SHOP, "--clear"), ("weight", "shop-1", "100")):
        cluster.proxy.command(*words)
    wait_until(lambda: (row := cluster.proxy.server_row(cluster.shop))["state"] == "serving" and row["weight"] == 100,
               20, "shop-1 to be as before")
    return datagrams


def query_names(datagrams):
    return {heard.body["Name"] for datagram in datagrams for heard in datagram.messages if heard.serf == SERF_QUERY}


def replay(cluster, datagrams):
    """Sends each datagram as it was. serf drops a query whose id it has seen, so each query also goes out with a new
    id, and once more with the rogue as its sender."""
    rogue, sealed = cluster.rogue(), {}
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as raw:
        for port, data, messages in datagrams:
            raw.sendto(data, ("127.0.0.1", port))
            for query in (heard.body for heard in messages if heard.serf == SERF_QUERY):
                for sender in ({}, {"Port": rogue.port}, {"Port": rogue.port, "SourceNode": rogue.name}):
                    body = {**query, "ID": random.getrandbits(31), **sender}
                    rogue.send(bytes([USER, SERF_QUERY]) + pack(body), port)
                    if body["Name"].startswith(b"sealed:"):
                        sealed[body["ID"]] = body["Name"]
            time.sleep(0.002)  # A burst could overflow the receiver's buffer.
    cluster.state()  # This waits until both processes have handled the datagrams.
    # A proxy does not carry out a repeated call, but its response would show that the seal was accepted.
    answered = {name for number, name in sealed.items() if rogue.answers.get(number, b"").startswith(b"\1")}
    check(not answered, f"replayed queries have got a sealed response: {answered}")


MESSAGES = {
    "another backend": claims(SHOP),
    "the default backend": claims(""),
    "another service's route": claims(SHOP, SHOP),
    "a new route": claims(BLOG, f"{BLOG} new.test"),
    "a longer path": claims(BLOG, f"{BLOG} {SHOP}/login"),
    "an exact route": claims(BLOG, SHOP, "match=exact"),
    "a wildcard": claims(BLOG, "*/login"),
    "the host of redirect_from": claims(BLOG, BLOG, f"redirect_from=www.{SHOP}"),
    "a route in a solicit's answer": claims_in_a_solicit_answer,
    "a departure for the victim": departs_for_the_victim,
    "an announcement for the victim": announces_for_the_victim,
    "drain": steers(field(10, 1)),
    "maint": steers(field(10, 2)),
    "stop": steers(field(11, 1)),
    "weight": steers(field(10, 3) + field(12, 1)),
    "renew": steers(field(10, 4) + field(13, 1) + fixed64(14, 1)),
    "a share": sets_a_share,
    "a page of rules": offers_rules,
    "a rule in an announcement": announces_a_rule,
    "a rule in a solicit's answer": puts_a_rule_into_a_solicit_answer,
    "the removal of a route": asks(f"remove:{UNUSED}"),
    "maintenance": asks(f"maintenance:0 maint {SHOP} closed"),
    "a change of the keys": changes_the_keys,
    "posing as a proxy to the victim": poses_as_a_proxy_to_the_victim,
    "posing as a proxy to the proxy": poses_as_a_proxy_to_the_proxy,
}
SIGNALS = {
    "the victim's lifeline": replaces_the_victims_lifeline,
    "a readmission of the victim": readmits_the_victim,
    "a notice of an outage": reports_an_outage_to_the_victim,
}
PLACES = {
    "the victim's name": takes_the_victims_name,
    "the victim's gossip address": claims_the_victims_gossip_address,
    "the victim's port": claims_the_victims_port,
}
GOSSIP = {f"{name} about the {about}": spreads(rumour, about)
          for name, rumour in RUMOURS.items() for about in ("shop", "proxy")}


def add_unused_route(cluster):
    task = cluster.task("old-1", UNUSED, cluster.token("--route", UNUSED)).start()
    cluster.proxy.wait_serving(task).stop()
    cluster.proxy.wait_state(UNUSED, "empty")


def try_acts(cluster, acts):
    for name, act in acts.items():
        act(cluster)
        cluster.check_unharmed(name)


@test(seconds=120)
def test_a_tasks_token_allows_no_message_about_another_service(scene):
    cluster = Cluster(scene)
    add_unused_route(cluster)
    cluster.watch()

    # The refusals below mean something only if the rogue speaks the protocol.
    rogue = cluster.rogue()
    rogue.says = announcement(cluster.own_port, OWN, OWN)
    wait_until(lambda: decode(rogue.ask(cluster.port, "announce", rogue.says) or b"").get(1), 30, "the rogue's server")
    cluster.proxy.client.expect({OWN: "blog-2"})

    agent = scene.agent("stock", join=[cluster.proxy.gossip], key=cluster.key_text, tags={"role": "task"})
    # Gossip may lose a query, or deliver it late.
    answer = wait_until(lambda: agent.query("announce", announce(cluster.own_port, BLOG), tags={"role": "sidecar"},
                                            timeout="1s"), 30, "an answer to the stock agent")
    check(b"requires a token" in answer.get("proxy", b""), f"a stock agent's announcement is answered with {answer}")
    check(cluster.proxy.status_of("stock") == agent.status_of("proxy") == "alive", "a stock agent is no member")
    check(not cluster.proxy.server_row(agent), "a stock agent has a server")
    agent.command("leave")

    try_acts(cluster, {"calls": check_calls_are_refused, **MESSAGES})
    for name, is_accepted in SIGNALS.items():
        check(not is_accepted(cluster), f"{name} is accepted from the rogue")
    cluster.check_unharmed("all acts", seconds=1)
    cluster.load.finish()
    check_no_task_believes_a_false_proxy(cluster)


@test(seconds=120)
def test_forged_gossip_takes_no_task_with_a_token_out_of_rotation(scene):
    cluster = Cluster(scene)
    cluster.watch()
    try_acts(cluster, GOSSIP)
    for session in ("session", "guest_session"):
        rogue = cluster.rogue()
        rogue.call(cluster.port, "/v1/force-leave", {"name": "shop-1", "prune": True}, getattr(rogue, session))
    cluster.check_unharmed("all rumours", seconds=BELIEF_SECONDS)
    replace(cluster.proxy)
    cluster.proxy.wait_serving(cluster.shop)
    cluster.check_unharmed("all rumours, after a restart", seconds=BELIEF_SECONDS)
    cluster.load.finish()
    cluster.proxy.wait_serving(cluster.task("shop-2", SHOP, cluster.shop_token).start())


@test(seconds=180)
def test_a_task_with_a_token_keeps_its_name_its_address_and_its_port(scene):
    cluster = Cluster(scene)
    finish_the_handshake = start_the_victim_where_a_rogue_was(cluster)
    cluster.watch()
    try_acts(cluster, {"a handshake from before the victim's start": finish_the_handshake, **PLACES})
    claim, made = stream_of_claims(cluster)

    def wait_for_claims(count):
        goal = len(made) + count
        wait_until(lambda: len(made) >= goal, 30, f"{count} more claims")

    with repeating(claim, pause=0.005):
        wait_for_claims(50)
        cluster.check_unharmed("a stream of claims", seconds=1.5)
        replace(cluster.proxy)
        cluster.proxy.wait_serving(cluster.shop)
        wait_for_claims(50)
        cluster.check_unharmed("a stream of claims after --replace", seconds=1.5)
    cluster.load.finish()
    check_the_port_is_kept_before_the_victim_answers(cluster)
    check_taken_names_do_not_keep_the_victim_out(cluster)


@test(seconds=120)
def test_recorded_messages_and_forged_responses_have_no_effect_with_tokens(scene):
    recorder = Recorder()
    cluster = Cluster(scene)
    datagrams = record_a_history(cluster, recorder)
    wanted = {b"shoal:hello", *(b"sealed:" + name for name in (b"profile", b"announce", b"depart", b"steer", b"call"))}
    check(wanted <= query_names(datagrams), f"the recording has only {query_names(datagrams)}")
    cluster.watch()
    replay(cluster, datagrams)
    cluster.check_unharmed("the replay", seconds=BELIEF_SECONDS)
    replace(cluster.proxy)
    replay(cluster, datagrams)
    cluster.proxy.wait_serving(cluster.shop)
    replay(cluster, datagrams)
    cluster.check_unharmed("the replay after a restart", seconds=BELIEF_SECONDS)
    cluster.load.finish()
    check(not confirms_a_drain(cluster, recorder), "a forged response has confirmed the drain")


def harm_without_tokens(act):
    """Returns the harm that the act does to a new cluster without tokens, or an empty string."""
    scene, cluster = Scene(), None
    try:
        cluster = Cluster(scene, with_tokens=False)
        add_unused_route(cluster)
        cluster.watch()
        act(cluster)
        with contextlib.suppress(TimedOut):
            return wait_until(cluster.harm, 10, "harm", every=0.05)
        return ""
    finally:
        scene.close(remove=True)
        if cluster:
            cluster.close()


@test(seconds=600, home="long-variations")
def test_without_tokens_the_forbidden_acts_do_harm(_):
    # A member refutes the other rumours, so they do harm only if they win a race.
    lasting = {name: act for name, act in GOSSIP.items() if name.endswith("for ever about the shop")}
    harmless = [name for name, act in {**MESSAGES, **PLACES, **lasting}.items() if not harm_without_tokens(act)]
    check(not harmless, f"these acts do no harm even without tokens: {harmless}")


@test(seconds=120, home="long-variations")
def test_without_tokens_forged_lifelines_and_notices_are_accepted(scene):
    cluster = Cluster(scene, with_tokens=False)
    refused = [name for name, is_accepted in SIGNALS.items() if not is_accepted(cluster)]
    check(not refused, f"these messages are refused even without tokens: {refused}")


@test(seconds=120, home="long-variations")
def test_without_tokens_recorded_messages_and_forged_responses_do_harm(scene):
    recorder = Recorder()
    cluster = Cluster(scene, with_tokens=False)
    datagrams = record_a_history(cluster, recorder)
    cluster.watch()
    replay(cluster, datagrams)
    wait_until(cluster.harm, 10, "the replay to do harm")
    cluster.proxy.command("ready", "shop-1")
    cluster.proxy.wait_serving(cluster.shop)
    check(confirms_a_drain(cluster, recorder), "a forged response does not confirm the drain")
