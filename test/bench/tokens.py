"""Implements the benchmark `tokens`, which compares clusters that require tokens with clusters that do not."""
import base64
import os
import random
import re
import socket
import statistics
import time

import ways
from figures import cpu_ms, rounds, span, table
from parts import staged
from rig import POOL, PYTHON, Say, check, merged, private_kib, wait_until
from rig.gossip.wire import SERF_QUERY, SERF_RESPONSE, USER, announce, field, fields, pack
from rig.trust.rogue_wire import MAC_SIZE, Token, decode
from tasks import Tasks

KEY = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
# A sidecar with tokens treats every task as a shoal, so the tasks without tokens must have this tag too.
TAGS = b"\xff" + pack({"role": "task", "shoal": "3"})
PROFILE = field(1, 1) + field(2, TAGS)
WORKER = [PYTHON, "-Sc", "import socket\ns = socket.socket(fileno=3)\ns.setblocking(True)\nwhile s.accept(): pass"]
_SEALED_ACCEPTANCE = re.compile(rb"\xa2ID\xce(.{4})\xa5LTime.{1,9}?\xa7Payload(?:[\xa0-\xbf]|\xda..)\x01\x08\x01", re.S)


class KeylessToken(Token):
    """Reads a token of a cluster that has no gossip key."""

    def __init__(self, text):
        parts = decode(base64.urlsafe_b64decode(text.removeprefix("shoal1_") + "==")[:-4])
        self.grant, self.secret = parts[1], parts[2]


class PlainTasks(Tasks):
    """Simulates tasks without tokens."""

    def _entry(self, m):
        return {**super()._entry(m), "Meta": TAGS}


class TokenTasks(PlainTasks):
    """Simulates tasks that share a token. Each opens a session when the sidecar invites it.

    As in Tasks, the announcements are encoded before the clock starts. The MAC of an acceptance is not checked."""

    def __init__(self, sidecar_port, count, token):
        self._token, self._sessions, self._nonces, self._sealed = token, {}, {}, {}
        super().__init__(sidecar_port, count)

    def _encoded(self, m, name, payload):
        number = next(self._numbers)
        self._by_query[number] = (m, name.removeprefix("sealed:"))
        return bytes([USER, SERF_QUERY]) + pack({**self._query(m, name, number), "Payload": payload})

    def _seal(self, m, name, payload):
        return self._encoded(m, f"sealed:{name}", self._sessions[m].seal_request(name, payload)[1])

    def _say(self, kind, members):
        for m in members:
            m.seq, m.word = m.seq + 1, kind
            self._sealed[m] = self._seal(m, kind, self._payload(m))
            m.seq -= 1  # Tasks._say() increments it again.
        super()._say(kind, members)

    def _ask(self, m):
        m.tries += 1
        self.udp.sendto(self._sealed.pop(m, None) or self._seal(m, m.word, self._payload(m)), self.sidecar)

    def _on_datagram(self, data, source, to):
        if found := _SEALED_ACCEPTANCE.search(data):
            m, word = self._by_query[int.from_bytes(found[1], "big")]
            if word == m.word:
                m.answered = m.answered or time.monotonic()
                return
        super()._on_datagram(data, source, to)

    def _answered(self, body):
        m, word = self._by_query[body["ID"]]
        if word == "shoal:hello":
            if session := self._token.session_in(self._nonces[m], body["Payload"]):
                self._sessions[m] = session
                self.udp.sendto(self._seal(m, "profile", PROFILE), self.sidecar)
            else:
                del self._nonces[m]
        elif word == m.word:
            super()._answered({**body, "Payload": body["Payload"][1:-MAC_SIZE]})

    def _asked(self, body, m):
        name = body["Name"].decode().removeprefix("sealed:")
        if name == "shoal:knock":
            if m not in self._nonces:
                nonce = self._nonces[m] = random.getrandbits(63) + 1
                hello = self._token.hello(nonce, nonce, m.name, f"{socket.inet_ntoa(m.address)}:{self.port}")
                self.udp.sendto(self._encoded(m, "shoal:hello", hello), self.sidecar)
        elif name in ("profile", "solicit"):
            session = self._sessions[m]
            counter, payload = session.open_request(name, body["Payload"])
            answer = PROFILE if name == "profile" else self._state_of(m) + field(13, fields(payload).get(10, 0))
            self.udp.sendto(bytes([USER, SERF_RESPONSE]) + pack({
                "From": m.name, "ID": body["ID"], "LTime": body["LTime"],
                "Payload": session.seal_response(counter, answer)}), self.sidecar)
            if name == "solicit":
                self.solicited.add(m)

    def _state_of(self, m):
        return self._payload(m) if m.word else announce(0, self.pool, "unready", start_id=m.start_id, seq=m.seq)


def start_sidecar(scene, name, has_tokens, key=None):
    """Returns a sidecar with its own HAProxy, and a token for its backend or None."""
    settings = merged({**ways.AS_USERS, **ways.AS_SHIPPED}, {"gossip": {"key": key}})
    # Both sidecars keep a state file, because one with tokens always does.
    settings = merged(settings, {"haproxy": {"state_file": scene.path(f"{name}.json")}})
    haproxy = scene.haproxy(name=f"of-{name}")
    if has_tokens:
        # A sidecar would make a gossip key if its very first start required tokens.
        folder = scene.path(f"{name}-trust")
        first = scene.member(f"{name}-first", more={"trust": {"report_only": True, "dir": folder}})
        wait_until(lambda: os.path.exists(f"{folder}/tokens"), 10, "the sidecar's list of tokens")
        first.kill()
        settings["trust"] = {"require_token": True, "dir": folder}
    sidecar = scene.sidecar(haproxy, name, more=settings)
    sidecar.log.wait_for(Say.HAPROXY_UP, 10)
    sidecar.haproxy = haproxy
    return sidecar, sidecar.command("token", "--backend", POOL).strip() if has_tokens else None


def storm(count, has_tokens):
    """Lets `count` tasks join and then announce themselves. Returns the seconds until the last one is accepted, the
    sidecar's CPU seconds for that, and its CPU seconds including the joining."""
    with staged() as scene:
        sidecar, token = start_sidecar(scene, "proxy", has_tokens)
        tasks = TokenTasks(sidecar.port, count, KeylessToken(token)) if token else PlainTasks(sidecar.port, count)
        members = tasks.members
        at_start = cpu_ms(sidecar.pid)
        tasks.join()
        tasks.wait_solicited()
        when_joined = cpu_ms(sidecar.pid)
        tasks.announce(members)
        tasks.wait_accepted(members, 120)
        at_end = cpu_ms(sidecar.pid)
        check(ways.count_serving(sidecar.haproxy) == count, "an accepted server is not in rotation")
        return (max(m.answered for m in members) - min(m.asked for m in members), (at_end - when_joined) / 1000,
                (at_end - at_start) / 1000)


def change(values, baseline):
    """Formats the median and the quartiles of the rounds' changes against the baseline."""
    low, median, high = statistics.quantiles([value / base - 1 for value, base in zip(values, baseline)],
                                             method="inclusive")
    return f"{median:+.0%} ({low:+.0%} to {high:+.0%})"


def storm_table(count, most):
    variants = {"without tokens": False, "the same again": False, "with tokens": True}
    found = {name: [] for name in variants}
    for number in rounds(most, 240):
        for name in (list(variants) * 2)[number % 3:][:3]:
            found[name].append(storm(count, variants[name]))
    rows = []
    for i, what in enumerate(["time until all are in rotation", "the sidecar's CPU time",
                              "its CPU time, with joining and handshakes"]):
        baseline, *others = ([one[i] for one in found[name]] for name in variants)
        rows.append([what, span(statistics.median(baseline)),
                     *(f"{span(statistics.median(values))}, {change(values, baseline)}" for values in others)])
    return table([f"{count:,} announcements, {len(baseline)} rounds", *variants], rows)


def start_cluster(scene, name, count, has_tokens):
    """Starts a sidecar and `count` - 1 real tasks, and returns them once all servers are in rotation."""
    sidecar, token = start_sidecar(scene, name, has_tokens, KEY)
    settings = merged(ways.AS_USERS, {"gossip": {"key": KEY}, "trust": {"token": token}, "worker": {"command": WORKER}})
    tasks = [scene.task(sidecar, f"{name}-{number:03}", more=settings) for number in range(count - 1)]
    ways.wait_serving(sidecar.haproxy, len(tasks))
    return sidecar, tasks


def memory_table(count, seconds):
    with staged() as scene:
        clusters = [start_cluster(scene, name, count, name == "token") for name in ("plain", "token")]
        time.sleep(seconds)
        sidecars = [[private_kib(sidecar.pid)] for sidecar, _ in clusters]
        tasks = [[private_kib(task.pid) for task in tasks] for _, tasks in clusters]
        for _, (task, *_) in clusters:
            check(task.command("members").count(" alive") == count, f"{task.name} does not know {count} members")

    def row(what, both):
        without, with_tokens = map(statistics.median_high, both)
        return [what, *(f"{statistics.median_high(kib):,}" + (f" ({min(kib):,} to {max(kib):,})" if kib[1:] else "")
                        for kib in both), f"{with_tokens - without:+,}"]
    return table([f"private memory in KiB, {count} members", "without tokens", "with tokens", "difference"],
                 [row("a task", tasks), row("the sidecar", sidecars)])


def measured(quick):
    return [storm_table(*((100, 2) if quick else (1000, 21))), memory_table(*((10, 2) if quick else (100, 100)))]
