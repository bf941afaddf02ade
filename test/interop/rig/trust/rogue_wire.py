"""Implements tokens and sessions in Python, independently of shoal. src/trust/protocol.md describes the protocol."""
import base64
import hmac
import itertools
import struct

from rig.gossip.wire import field

MAC_SIZE = 16
PROXY_GRANT = field(2, 3)


def fixed64(number, value):
    """Returns one protobuf field of the type fixed64. `number` must be below 16."""
    return bytes([number << 3 | 1]) + struct.pack("<Q", value)


def decode(data):
    """Returns {field number: last value} of a protobuf message. Unlike wire.fields(), it can read fixed64."""
    rest, out = iter(data), {}

    def varint(first):
        return first if first < 128 else first - 128 + (varint(next(rest)) << 7)
    for byte in rest:
        number, kind = divmod(varint(byte), 8)
        if kind == 0:
            out[number] = varint(next(rest))
        elif kind == 2:
            out[number] = bytes(itertools.islice(rest, varint(next(rest))))
        else:
            out[number] = int.from_bytes(bytes(itertools.islice(rest, {1: 8, 5: 4}[kind])), "little")
    return out


def digest(key, *parts):
    """Returns the HMAC of the parts, each of which is bytes, text or a number."""
    raw = [struct.pack(">Q", p) if isinstance(p, int) else p.encode() if isinstance(p, str) else p for p in parts]
    return hmac.digest(key, b"".join(struct.pack(">I", len(part)) + part for part in raw), "sha256")


def mac(key, *parts):
    return digest(key, *parts)[:MAC_SIZE]


class Token:
    """Holds what the holder of a token can read from it."""

    def __init__(self, text):
        self.text = text.strip()
        parts = decode(base64.urlsafe_b64decode(self.text.removeprefix("shoal1_") + "==")[:-4])
        self.grant, self.secret, self.gossip_key = parts[1], parts[2], parts[3]
        self.id = f"{decode(self.grant)[1]:012x}"

    def hello(self, nonce, run, name, address, grant=None):
        """Returns a hello. With `grant`, the hello shows that grant instead of the token's own."""
        message = field(1, grant or self.grant) + fixed64(2, nonce) + fixed64(3, run)
        return message + mac(self.secret, "hello", name, address, message)

    def welcome(self, nonce, session, name, address):
        """Returns the welcome that a proxy would send to a holder of this token."""
        message = fixed64(1, session) + fixed64(2, session) + field(3, name) + field(4, address)
        return b"\1" + message + mac(self.secret, "welcome", nonce, message)

    def session_in(self, nonce, welcome):
        """Returns the session that a response to a hello opens, or None."""
        message = welcome[1:-MAC_SIZE]
        is_genuine = welcome == b"\1" + message + mac(self.secret, "welcome", nonce, message)
        number = decode(message).get(1) if is_genuine else None
        return Session(self, nonce, number) if number else None


class Session:
    """Holds one side of a session."""

    def __init__(self, token, nonce, number, is_caller=True):
        self.id, self._key = number, digest(token.secret, "session", nonce, number)
        self._own, self._other = ("caller", "proxy") if is_caller else ("proxy", "caller")
        self._counters = itertools.count(1)

    def seal_request(self, name, payload):
        """Returns the request's counter and its bytes."""
        counter = next(self._counters)
        body = struct.pack(">QQ", self.id, counter) + payload
        return counter, body + mac(self._key, f"{self._own}'s request", name, body)

    def open_request(self, name, sealed):
        """Returns the request's counter and payload, or None if it is not of this session."""
        body = sealed[:-MAC_SIZE]
        if sealed[-MAC_SIZE:] != mac(self._key, f"{self._other}'s request", name, body):
            return None
        return struct.unpack_from(">Q", body, 8)[0], body[16:]

    def seal_response(self, counter, payload):
        return b"\1" + payload + mac(self._key, f"{self._own}'s response", counter, payload)

    def open_response(self, counter, sealed):
        """Returns the response's payload, or None if it is not of this session."""
        payload = sealed[1:-MAC_SIZE]
        return payload if sealed[-MAC_SIZE:] == mac(self._key, f"{self._other}'s response", counter, payload) else None
