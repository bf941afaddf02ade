"""Simulates thousands of tasks, like interop/rig/gossip/swarm.py, but fast enough not to distort a benchmark.

Real tasks would each have their own CPU, whereas these share one. So they encode their messages before the clock
starts, and match the two most frequent incoming messages with regular expressions instead of decoding them.

A sidecar sends each new member a "solicit" query, which asks it to announce itself. Until they are ready, these tasks
respond with "unready". If they stayed silent, the sidecar would wait 0.5 s before asking again, and that wait would be
included in the measured time."""
import itertools
import os
import random
import re
import socket
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
from rig import wait_until  # noqa: E402
from rig.gossip.swarm import Swarm  # noqa: E402
from rig.gossip.wire import SERF_QUERY, SERF_RESPONSE, USER, announce, pack  # noqa: E402

_NUMBER = rb"([\x00-\x7f]|\xcc.|\xcd..|\xce.{4}|\xcf.{8})"
_SOLICIT = re.compile(
    rb"\xa2ID%b\xa5LTime%b\xa4Name\xa7solicit\xa7Payload.\x50([\x80-\xff]*.)" % (_NUMBER, _NUMBER), re.S)
_ACCEPTED_OR_PENDING = re.compile(
    rb"\xa2ID\xce(.{4})\xa5LTime%b\xa7Payload(?:[\xa0-\xbf]|\xda..)([\x08\x50])\x01" % _NUMBER, re.S)
_NONCE_FIELD = b"\x68"
_SOME_ID = 0x7AFEBABE
_WAITS = (0.5, 1, 2)


class Tasks(Swarm):
    def __init__(self, sidecar_port, count):
        self._answers = {}  # Maps a member to the encoded header and payload of its response to a solicit query.
        self._queries = {}  # Maps a member to its encoded query, split into the bytes before and after the query ID.
        self._due_at, self._times_pending, self._numbers = {}, {}, itertools.count(1 << 16)
        self.solicited = set()  # These members have told the sidecar their state.
        super().__init__(sidecar_port, count)
        for m in self.members:
            self._prepare_answer(m, announce(0, self.pool, "unready", start_id=m.start_id, seq=m.seq))
        self._all = self._state(self.members)

    def join(self):
        """Introduces all simulated tasks to the sidecar in one gossip state exchange.

        A real sidecar learns of a whole cluster in the same way after a restart."""
        self.push(self._all)

    def wait_solicited(self):
        """Waits until the sidecar has asked each task for its state, as it does while real tasks' workers start."""
        wait_until(lambda: len(self.solicited) == len(self.members), 120, "the solicits", every=0.05)
        time.sleep(0.1)  # Let the sidecar read the last responses.

    def _prepare_answer(self, m, payload):
        head = bytes([USER, SERF_RESPONSE, 0x84]) + pack("From") + pack(m.name) + pack("ID")
        self._answers[m] = (head, payload + _NONCE_FIELD)

    def _say(self, kind, members):
        for m in members:
            m.seq, m.word, m.answered, m.tries = m.seq + 1, kind, None, 0
            query = bytes([USER, SERF_QUERY]) + pack({**self._query(m, kind, _SOME_ID), "Payload": self._payload(m)})
            self._queries[m] = query.split(_SOME_ID.to_bytes(4, "big"))
            self._times_pending[m] = 0
            if kind == "announce":
                self._prepare_answer(m, self._payload(m))
        now = time.monotonic()
        for m in members:
            m.asked = now
            self._ask(m)
        for m in members:
            self._ask_again(m, now, _WAITS[0])

    def _ask(self, m):
        number = next(self._numbers)
        self._by_query[number] = (m, m.word)
        m.tries += 1
        self.udp.sendto(number.to_bytes(4, "big").join(self._queries[m]), self.sidecar)

    def _ask_again(self, m, now, wait):
        self._due_at[m] = now + wait * random.uniform(0.75, 1.25)

    def _repeat(self):
        """Resends unanswered queries at the same intervals as real tasks do (see src/announce/announcer.h)."""
        while True:
            time.sleep(0.05)
            now = time.monotonic()
            for m in [m for m, due in list(self._due_at.items()) if m.answered or due <= now]:
                if m.answered:
                    del self._due_at[m]
                else:
                    self._ask_again(m, now, _WAITS[min(m.tries, len(_WAITS) - 1)])
                    self._ask(m)

    def _on_datagram(self, data, source, to):
        if found := _ACCEPTED_OR_PENDING.search(data):
            m, word = self._by_query.get(int.from_bytes(found[1], "big"), (None, None))
            if m is None or word != m.word or m.answered:
                return
            if found[3] == b"\x08":
                m.answered = time.monotonic()
            else:
                self._ask_again(m, time.monotonic(), min(0.25 * 2 ** self._times_pending[m], 2))
                self._times_pending[m] += 1
        elif to is not None and (found := _SOLICIT.search(data)):
            self._answer_solicit(to, found[1], found[2], found[3], source)
        else:
            super()._on_datagram(data, source, to)

    def _asked(self, body, m):
        """Handles a query that the regular expressions missed because it was compressed."""
        if body["Name"] == b"solicit":
            self._answer_solicit(m, pack(body["ID"]), pack(body["LTime"]), body["Payload"][1:],
                                 (socket.inet_ntoa(body["Addr"][-4:]), body["Port"]))

    def _answer_solicit(self, m, number, ltime, nonce, sidecar):
        head, payload = self._answers[m]
        self.solicited.add(m)
        if m.word != "depart":
            self.udp.sendto(b"%b%b\xa5LTime%b\xa7Payload%b" % (head, number, ltime, pack(payload + nonce)), sidecar)
