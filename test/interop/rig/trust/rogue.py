"""Provides a member that stands for a service that has been broken into. It holds the gossip key and that service's
token, and sends whatever a test tells it to. It talks only to ports on 127.0.0.1."""
import contextlib
import itertools
import json
import random
import socket
import threading
import time

from rig import check, free_port, wait_until
from rig.gossip.peer import Peer
from rig.gossip.wire import (NO_BROADCAST, SERF_QUERY, SERF_RESPONSE, USER, announce, encrypted_stream, field,
                             lzw_decode, message, pack)
from rig.trust.rogue_wire import decode, fixed64

# A query with these flags comes from a command, which is no member. The response goes to the datagram's sender.
AS_COMMAND = NO_BROADCAST | 1 << 16
_start_ids = itertools.count(int(time.time() * 1000))


def announcement(port, backend, routes="", options="", state="ready", start_id=None, seq=1):
    """Returns an AnnounceRequest. By default it comes from a new start of its task."""
    declared = field(23, 1) + field(31, routes) + field(33, options) if routes else b""
    return announce(port, backend, state, start_id=start_id or next(_start_ids), seq=seq) + declared


def response(query, sender, payload):
    """Returns serf's response to `query`, which is the body of a query."""
    body = {"Flags": 0, "From": sender, "ID": query["ID"], "LTime": query["LTime"], "Payload": payload}
    return bytes([USER, SERF_RESPONSE]) + pack(body)


@contextlib.contextmanager
def repeating(action, pause=0.02):
    """Calls `action` again and again in a thread, for the duration of the `with` block."""
    stop, errors = threading.Event(), []

    def run():
        try:
            while not stop.wait(pause):
                action()
        except Exception as error:  # noqa: BLE001  The test's thread raises it again.
            errors.append(error)
    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    if errors:
        raise errors[0]


class Rogue(Peer):
    """`handlers` maps a query's name to a function from its payload to the response, or to None for no response. The
    handlers get sealed and unsealed queries alike. If `token` is None, the member has only the key."""

    def __init__(self, name, key, token, tags=None, port=None):
        self.token, self.run = token, random.getrandbits(63) + 1
        self.session = self.guest_session = None
        self.handlers = {"profile": lambda _: self.profile(), "solicit": self._on_solicit}
        self.more_in_profile, self.version = b"", 1
        self.answered = set()  # The member has responded to queries with these names.
        super().__init__(name, port or free_port(), {"role": "task", "shoal": "3", **(tags or {})}, [key])
        self.gossip = f"127.0.0.1:{self.port}"

    def profile(self):
        return field(1, self.version) + field(2, b"\xff" + pack(self.tags)) + self.more_in_profile

    def hello(self, port, as_guest=False, timeout=1):
        """Says hello once, and returns the new session or None."""
        nonce = random.getrandbits(63) + 1
        hello = self.token.hello(nonce, self.run, self.name, "" if as_guest else self.gossip)
        welcome = self.query(port, "shoal:hello", hello, timeout, Flags=AS_COMMAND if as_guest else NO_BROADCAST)
        return self.token.session_in(nonce, welcome or b"")

    def try_to_enter(self, port, timeout=1):
        """Opens a session as a task does, and returns true if the proxy has confirmed it."""
        session = self.hello(port, timeout=timeout)
        self.session = session or self.session
        return session and self.ask(port, "profile", self.profile(), timeout) is not None

    def enter(self, port):
        """Opens one session as a task, and one as a command."""
        wait_until(lambda: self.try_to_enter(port), 20, f"a session for {self.name}")
        self.guest_session = wait_until(lambda: self.hello(port, as_guest=True), 20, f"a guest session for {self.name}")

    def ask(self, port, name, payload, timeout=10, session=None):
        """Sends a sealed query. Returns the response's payload, or None if no sealed response comes."""
        session = session or self.session
        counter, sealed = session.seal_request(name, payload)
        flags = AS_COMMAND if session is self.guest_session else NO_BROADCAST
        return session.open_response(counter, self.query(port, f"sealed:{name}", sealed, timeout, Flags=flags) or b"")

    def call(self, port, path, body=None, session=None):
        """Has the proxy handle a request of its HTTP API. Returns the status, and the first part of the body."""
        request = fixed64(1, random.getrandbits(63)) + field(2, path) + field(3, json.dumps(body) if body else "")

        def report():
            part = self.ask(port, "call", request, session=session)
            check(part is not None, f"the call of {path} got no response")
            return decode(part).get(2)
        text = lzw_decode(wait_until(report, 20, f"the result of {path}").partition(b":")[2]).decode()
        return int(text[:3]), text[3:]

    def tell(self, port, name, payload, posing_as=()):
        """Sends a query in every way that this member has, and waits for no response. `posing_as` lists shoal processes
        whose name and address the member also gives as the sender."""
        senders = [{}, {"Flags": AS_COMMAND}]
        senders += [{"SourceNode": other.name, "Port": gossip_port(other)} for other in posing_as]
        for sender in senders:
            for session in filter(None, (self.session, self.guest_session)):
                _, sealed = session.seal_request(name, payload)
                self.send(self.query_message(f"sealed:{name}", sealed, **sender)[1], port)
        for sender in (*senders, {"Flags": 0}):
            self.send(self.query_message(name, payload, **sender)[1], port)
        self.send_by_stream(self.query_message(name, payload)[1], port)

    def send_by_stream(self, data, port):
        """Sends a datagram's serf message over a new TCP connection, and closes that."""
        body = data.removeprefix(bytes([USER]))
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 5) as stream:
            stream.sendall(encrypted_stream(self.keys[0], message(USER, {"UserMsgLen": len(body)}) + body))

    def claim(self, port, payload):
        """Announces `payload` in every way, and answers solicits with it from now on."""
        self.says = payload
        self.tell(port, "announce", payload)

    def _on_solicit(self, payload):
        return (self.says or announcement(0, "", state="unready")) + field(13, decode(payload).get(10, 0))

    def _take(self, heard):
        if heard.serf != SERF_QUERY:
            return super()._take(heard)
        query, session = heard.body, self.session
        name, payload = query["Name"].decode(), query.get("Payload") or b""
        self.query_time = max(self.query_time, query["LTime"] + 1)
        counter = None
        if name.startswith("sealed:"):
            name = name.removeprefix("sealed:")
            counter, payload = (session and session.open_request(name, payload)) or (None, None)
        answer = self.handlers[name](payload) if name in self.handlers and payload is not None else None
        if answer is not None:
            answer = answer if counter is None else session.seal_response(counter, answer)
            self.send(response(query, self.name, answer), query["Port"])
            self.answered.add(name)
        return None


def gossip_port(member):
    return int(member.gossip.rpartition(":")[2])
