#!/usr/bin/env python3
"""Writes the seeds and dictionaries of the fuzz targets: make_seeds.py REPOSITORY OUTPUT-DIRECTORY.

OUTPUT-DIRECTORY gets a directory for each target. Most seeds are the captured packets of test/vectors and what lies
inside them; texts come from seeds/ here and from shoal.toml.example. The words of a dictionary, *.dict, are the texts
that stand in the source of the decoders, so that they cannot grow old.
"""
import base64
import json
import pathlib
import re
import shutil
import ssl
import sys
import zlib


def part_behind(packet: bytes, key: bytes) -> bytes:
    """The raw value of a key, msgpack header taken off; nothing when the key is not there or its value is no raw."""
    at = packet.find(bytes([0xA0 + len(key)]) + key)
    if at < 0 or at + len(key) + 6 > len(packet):
        return b""
    at += 1 + len(key)
    kind = packet[at]
    if 0xA0 <= kind <= 0xBF:
        header, size = 1, kind - 0xA0
    elif kind == 0xDA:
        header, size = 3, int.from_bytes(packet[at + 1:at + 3], "big")
    elif kind == 0xDB:
        header, size = 5, int.from_bytes(packet[at + 1:at + 5], "big")
    else:
        return b""
    return packet[at + header:at + header + size]


def user_state(stream: bytes) -> bytes:
    """Serf's part of a plain push/pull: its type byte is 2, its first key an Event or LTime one."""
    for key in (b"EventLTime", b"Events", b"LTime"):
        at = stream.find(bytes([0xA0 + len(key)]) + key)
        if at >= 2 and stream[at - 2] == 2:
            return stream[at - 2:]
    return b""


def on_stage(packet: bytes, transport: str) -> bytes:
    """The input with which the node target hears the packet, answers what it was asked, and goes on."""
    raw = len(packet).to_bytes(2, "big") + packet
    if transport == "udp":
        said = b"\x00" + raw + b"\x02"
    else:
        said = b"\x06\x02" + b"\x07" + raw + b"\x00\x40"  # Somebody connects and says it in pieces.
    return b"\x00\x01\x01" + said + b"\x04\xc8" + b"\x0c\x02" + b"\x05\x0a" + said + b"\x05\x14"


def varint(value: int) -> bytes:
    out = b""
    while value > 127:
        out += bytes([value & 127 | 128])
        value >>= 7
    return out + bytes([value])


def protobuf(fields: dict) -> bytes:
    out = b""
    for number, value in fields.items():
        if isinstance(value, (str, bytes)):
            out += varint(number << 3 | 2) + varint(len(value)) + (value.encode() if isinstance(value, str) else value)
        else:
            out += varint(number << 3) + varint(value)
    return out


SNAPSHOT = b"""alive: web 1 10.0.0.7:7946
alive: db [2001:db8::7]:7946
clock: 12
event-clock: 3
query-clock: 77
not-alive: db
coordinate: {}
# a comment
alive: n1 10.0.0.1:7946
"""
KEYRING = b"""[
  "Vb2HCZOYRUfN0WYeHYtZHxJxpYxkIcdHGxhh8AKBqQI=",
  "5K9OtfP7efFrNKe5WCQvXvnaXJ5cWP0SvXiwe0kkjM4="
]"""


ANNOUNCE = {
    "announcement": protobuf({1: 8080, 2: "web", 3: "ready", 10: 200, 11: 1795235379123, 12: 3, 13: 77}),
    "announcement-go": protobuf({1: 8080, 2: "web", 3: "ready"}),
    "answer": protobuf({1: 1, 2: "why", 10: 1, 11: 2, 12: "shoal-a-1", 13: 1, 14: 2}),
    "departure": protobuf({1: "10.0.0.7", 2: 8080, 3: 30, 10: 1795235379123, 11: 4, 12: "web"}),
    "depart-answer": protobuf({1: 1, 2: "why", 10: 1, 11: 1, 12: "shoal-a-1", 13: 1, 14: 9, 15: 1, 16: 2}),
    "solicitation": protobuf({10: 77}),
}

RULE = protobuf({1: "web", 2: 1795235379123, 3: "version=v2 100% version=v3 0.25% move-clients"})
RULE_PAGE = b"\x09" + bytes(range(8)) + protobuf({2: RULE}) + protobuf({2: protobuf({1: "api", 2: 2**53 - 1}), 3: 1})
RULES = {
    "page": RULE_PAGE,
    "full-page": b"".join(protobuf({2: protobuf({1: f"web-{n}", 2: 1 + n % 3, 3: "a=b 5%"})}) for n in range(16)),
    "announcement": ANNOUNCE["announcement"] + protobuf({30: RULE_PAGE}),
    "request": protobuf({1: "web", 2: RULE, 3: 1, 5: 689}) + b"\x21" + bytes(range(8)),
    "part": protobuf({1: 2000, 2: '{"version":1,"rule":"a=b 5%","sidecars":['}),
}


def uncommented(example: str) -> str:
    """shoal.toml.example with all its values in force."""
    lines = []
    for line in example.splitlines():
        if line.startswith("#") and not line.startswith(("# ", "#\n")) and "=" in line:
            line = line[1:]
        lines.append(line)
    return "\n".join(lines) + "\n"


def setting_examples(root: pathlib.Path) -> dict[str, str]:
    """Maps the key of each setting to its example, as TOML."""
    table = (root / "src" / "config" / "settings_table.cc").read_text(encoding="utf-8")
    rows = [re.match(r'(?s)([\w.]+)".*?\.example = ((?:"(?:\\.|[^"\\])*"\s*)+)', row)
            for row in table.split('{.key = "')[1:]]
    return {row[1]: re.sub(r'(?<!\\)"\s*', "", row[2]).replace('\\"', '"') for row in rows if row}


def dictionary(words) -> str:
    """In libFuzzer's form."""
    def line(word: bytes) -> str:
        return '"' + "".join(chr(b) if 32 <= b < 127 and b not in (34, 92) else f"\\x{b:02x}" for b in word) + '"'
    return "".join(line(word) + "\n" for word in sorted(set(words)) if 1 < len(word) <= 64)


def texts(root: pathlib.Path, folder: str) -> list:
    """The texts between quotes in the sources of a folder."""
    found = []
    for file in sorted((root / "src" / folder).rglob("*.cc")):
        for text in re.findall(r'"((?:\\.|[^"\\\n])*)"', file.read_text(encoding="utf-8")):
            found.append(text.replace("\\r", "\r").replace("\\n", "\n").replace('\\"', '"'))
    return [text for text in found if not text.endswith(".h")]


MSGPACK = [b"\x0c\x00", b"\x07\x02", b"\x09\x82", b"\xda\x00", b"\xc0", b"\xcd\x1f\x0a", b"\xce\xff\xff\xff\xff",
           b"\xff\x81\xa4role", b"\xf4\x03lan", b"\xa6\x01\x05\x02\x02\x05\x05"]
TOML = ["\n#environment\n", "'" * 3, '"' * 3, "\\u00e9", "\\U0001f600", "0x7fffffffffffffff", "1979-05-27T07:32:00Z",
        "inf", "nan"]


REGEXP = [("^web-[0-9]+$", "web-17"), ("(?i)[^\\W\\d]+(a|b){2,3}?\\b", "xAB"),
          ("(?s:.)\\p{^Greek}\\PL[[:^alpha:]-]", "\nx1-"), ("(?P<n>\\Q.*\\E|\\x{212a}|\\101){0,9}\\z", "k.*A"),
          ("(?im)^k\\s*$", "a\nK \n")]


def dictionaries(root: pathlib.Path) -> dict:
    fields = [text for text in texts(root, "wire") if re.fullmatch(r"[A-Z][A-Za-z]{1,15}", text)]
    examples = setting_examples(root)
    keys = [key.rpartition(".")[2] for key in examples]
    settings = [f"{key} = {example}" for key, example in zip(keys, examples.values())]
    settings += [f"[{key.rpartition('.')[0]}]" for key in examples if "." in key]
    settings += ["SHOAL_" + key.upper() for key in keys] + ["--" + key.replace("_", "-") for key in keys] + TOML
    return {
        "gossip": [bytes([0xA0 + len(text)]) + text.encode() for text in fields] + MSGPACK,
        "settings": [text.encode() for text in settings],
        "haproxy": [text.encode() for text in texts(root, "haproxy")],
        "http": [text.encode() for text in texts(root, "admin")],
        "etcd": [text.encode() for text in texts(root, "etcd")],
        "regexp": [part.encode() for expression, _ in REGEXP for part in re.findall(r"\W+\w?", expression)],
        "proxy": [text.encode() for text in texts(root, "proxy")],
        "route": [text.encode() for text in texts(root, "route")],
        "rpc": [text.encode() for text in texts(root, "rpc")],
    }


def packed(value) -> bytes:
    """msgpack, of what serf's RPC has."""
    if isinstance(value, bool):
        return b"\xc3" if value else b"\xc2"
    if isinstance(value, int):
        return bytes([value]) if value < 128 else b"\xcf" + value.to_bytes(8, "big")
    if isinstance(value, str):
        return bytes([0xa0 + len(value)]) + value.encode()
    if isinstance(value, bytes):
        return b"\xc4" + bytes([len(value)]) + value
    if isinstance(value, list):
        return bytes([0x90 + len(value)]) + b"".join(map(packed, value))
    return bytes([0x80 + len(value)]) + b"".join(packed(key) + packed(of) for key, of in value.items())


RPC = {
    "reads": [("members", None), ("members-filtered", {"Tags": {"role": "task"}, "Status": "alive", "Name": "web.*"}),
              ("stats", None), ("get-coordinate", {"Node": "a"}), ("list-keys", None)],
    "listens": [("stream", {"Type": "member-join,user:deploy,query"}), ("monitor", {"LogLevel": "INFO"}),
                ("respond", {"ID": 1, "Payload": b"x"}), ("stop", {"Stop": 1})],
    "changes": [("event", {"Name": "deploy", "Payload": b"v1", "Coalesce": True}), ("tags", {
        "Tags": {"zone": "a"}, "DeleteTags": ["rack"]}), ("join", {"Existing": ["a:7946"], "Replay": False}),
                ("force-leave", {"Node": "a", "Prune": True}), ("install-key", {"Key": "AAAAAAAAAAAAAAAAAAAAAA=="})],
    "asks": [("auth", {"AuthKey": "secret"}), ("query", {
        "FilterNodes": ["a", "b"], "FilterTags": {"role": "^task"}, "RequestAck": True, "RelayFactor": 2,
        "Timeout": 1 << 31, "Name": "uptime", "Payload": b"x"}), ("leave", None)],
}


ETCD_VALUES = {
    "plain": b"10.0.3.7:41233",
    "ipv6": b"[fd00::7]:8080\n",
    "json": b'{"address": "10.0.3.7:41233", "backend": "web", "weight": 100, "state": "draining", "zone": ["a"]}',
}


class Seeds:
    def __init__(self, out: pathlib.Path) -> None:
        self.out = out

    def add(self, target: str, name: str, data: bytes) -> None:
        folder = self.out / target
        folder.mkdir(parents=True, exist_ok=True)
        if data:
            (folder / name).write_bytes(data)


def add_packet(seeds: Seeds, name: str, vector: dict) -> None:
    packet = bytes.fromhex(vector["hex"])
    plain = packet[5:] if packet[0] == 12 else packet
    seeds.add("packet" if vector["transport"] == "udp" else "stream", name, packet)
    seeds.add("node", name, on_stage(packet, vector["transport"]))
    seeds.add("lzw", name, part_behind(packet, b"Buf"))
    if vector.get("key") or vector.get("label"):
        return
    seeds.add("messages", name, plain)
    seeds.add("compound", name, plain[1:] if plain[0] == 7 else b"\x01" + len(plain).to_bytes(2, "big") + plain
              if len(plain) < 60_000 else b"")
    seeds.add("msgpack", name, plain[1:])
    seeds.add("coordinates", name, part_behind(plain, b"Payload") if plain[0] == 2 else b"")
    seeds.add("keys", name, plain[1:] if b"PrimaryKey" in plain or b"Keys" in plain else b"")
    seeds.add("tags", name, part_behind(plain, b"Meta"))
    seeds.add("tags", name + "-filter", plain[plain.find(b"Filters") + 7:] if b"Filters" in plain else b"")
    if vector["transport"] == "tcp":
        seeds.add("serf_state", name, user_state(plain))


def add_etcd(seeds: Seeds, folder: pathlib.Path) -> None:
    """Answers of a real etcd, alone and on their connection."""
    def lines(name: str) -> list:
        return (folder / name).read_text(encoding="utf-8").splitlines()
    for number, line in enumerate(lines("3.4.23.txt")):
        if line.startswith("< ") and "(" not in line:  # Those are long, with nothing in them.
            seeds.add("etcd_messages", f"{number:03}", bytes.fromhex(line.split()[2]))
    for name, value in ETCD_VALUES.items():
        seeds.add("etcd_messages", name, value)
    calls = b"".join(bytes([method, 0]) for method in (0, 1, 2, 2, 3, 4))  # As they were started for the recording.
    heard = [bytes.fromhex(line) for line in lines("connection-3.4.23.txt") if not line.startswith("#")]
    for name, kind in (("whole", 17), ("bytes", 16)):
        seeds.add("etcd_client", name, b"\0" + calls + b"".join(
            bytes([kind]) + len(piece).to_bytes(2, "big") + piece for piece in heard))


def add_proxy(seeds: Seeds, pem: pathlib.Path) -> None:
    seeds.add("proxy_files", "password", b"staff 2001%3Adb8%3A%3A1 bob %245%24salt%24" + b"h" * 43 + b" AB12 se%20cret")
    seeds.add("routes", "announcement", ANNOUNCE["announcement"] + protobuf({23: 1, 31: "a.com *.a.com/api", 32: 1}))
    seeds.add("routes", "page", b"\x09" + bytes(range(8)) + protobuf({2: 7, 3: 1, 4: "a.com/api api 5 7 strip\n"}))
    for name in ("server", "rsa", "below-chain"):
        text = (pem / f"{name}.pem").read_text(encoding="ascii") + (pem / f"{name}.key").read_text(encoding="ascii")
        seeds.add("proxy_files", name, text.encode())
        seeds.add("proxy_files", name + "-windows", text.replace("\n", "\r\n").encode("utf-16"))
    for name in ("server", "rsa", "ca"):
        seeds.add("proxy_files", name + "-der", ssl.PEM_cert_to_DER_cert((pem / f"{name}.pem").read_text("ascii")))


def add_tokens(seeds: Seeds) -> None:
    def url_text(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    def sized(payload: bytes) -> bytes:
        return len(payload).to_bytes(2, "big") + payload

    def sealed(caller: int, query: int, payload: bytes) -> bytes:
        """A step of the script in tokens_fuzz.cc. `query` is a position in its list kQueries."""
        return bytes([8 * caller + 1, query]) + sized(payload)

    grant = b"\x09\x01" + bytes(7) + protobuf({2: 1, 3: "web.com", 4: "web", 5: 1800000000, 6: 1900000000, 7: "shop"})
    fields = protobuf({1: grant, 2: bytes(32), 3: bytes(16), 4: "10.0.0.1:7946 a.internal", 5: "prod", 6: "wan"})
    line = f"token {url_text(grant)} 1800000060\n"
    tags = packed({"role": "sidecar", "shoal": "3", "shoal_backends": "web api"})
    profile = protobuf({1: 1, 2: b"\xff" + tags, 4: "10.0.0.6:7946", 5: bytes(16), 6: bytes(16)})
    announcement = ANNOUNCE["announcement"] + protobuf({30: RULE_PAGE, 31: "web.com", 33: "match=exact"})
    page = protobuf({1: line, 2: 1})
    queries = [profile, announcement, ANNOUNCE["departure"], RULE_PAGE, RULES["request"], page,
               protobuf({2: "/v1/steer", 3: "{}"})]
    for name, data in {
        "text": ("shoal1_" + url_text(fields + zlib.crc32(fields).to_bytes(4, "big"))).encode(),
        "fields": fields,
        "grant": grant,
        "ledger": f"# shoal tokens 1\n{line}proxy 10.0.0.2:7946\n# end of shoal tokens\n".encode(),
        "profile": profile,
        "announcement": announcement,
        "plain": b"".join(bytes([2, query, 0, 1]) + sized(payload) for query, payload in enumerate(queries)),
    }.items():
        seeds.add("tokens", name, data)
    # Each script waits until the proxy admits tasks, sends each query, answers a solicit, is reported as failed,
    # and falls silent.
    for caller in range(4):
        script = b"\x03\x0c" + bytes([8 * caller, 0, 1, 7]) + b"".join(
            sealed(caller, query, payload) for query, payload in enumerate(queries))
        script += b"\x06\x00" + bytes([8 * caller + 5]) + sized(announcement)
        script += b"\x04\x00\x01\x04\x00" + b"\x03\x08" * 6 + b"\x08\x00\x01\x09" + sealed(1, 0, profile)
        seeds.add("tokens", f"caller-{caller}", script + b"\x07\x03\xff\x03\xff")


def main(root: pathlib.Path, out: pathlib.Path) -> None:
    out.mkdir(parents=True, exist_ok=True)
    for name, words in dictionaries(root).items():
        (out / (name + ".dict")).write_text(dictionary(words), encoding="utf-8")
    seeds = Seeds(out)
    count = 0
    for file in sorted((root / "test" / "vectors").glob("*.json")):
        for vector in json.loads(file.read_text(encoding="utf-8")):
            add_packet(seeds, f"{count:03}-" + vector["name"].replace("@", "-"), vector)
            count += 1
    for name, data in ANNOUNCE.items():
        seeds.add("announce", name, data)
    for name, data in RULES.items():
        seeds.add("rules", name, data)
    add_tokens(seeds)
    add_etcd(seeds, root / "test" / "vectors" / "etcd")
    add_proxy(seeds, root / "test" / "unit" / "tls" / "pem")
    seeds.add("snapshot", "plain", SNAPSHOT)
    seeds.add("snapshot", "left", SNAPSHOT + b"leave\n")
    seeds.add("snapshot", "life", SNAPSHOT + b"\0" + bytes(range(0, 250, 3)) * 4)
    for name, requests in RPC.items():
        seeds.add("rpc", name, bytes([2 * len(name)]) + b"".join(
            packed({"Command": command, "Seq": seq}) + (packed(body) if body is not None else b"")
            for seq, (command, body) in enumerate([("handshake", {"Version": 1}), *requests])))
    for number, (expression, text) in enumerate(REGEXP):
        seeds.add("regexp", str(number), bytes([len(expression)]) + expression.encode() + text.encode())
    seeds.add("keys", "file", KEYRING)
    seeds.add("keys", "file-utf16", KEYRING.decode().encode("utf-16"))
    seeds.add("keys", "file-plain", b"\n".join(re.findall(rb'"(.*)"', KEYRING)) + b"\r\n")
    seeds.add("keys", "ring", bytes(range(64)) * 2)
    seeds.add("coordinates", "moves", bytes(range(80, 180)) * 8)
    seeds.add("lines", "plain", b"\x3c\x01\x14one line\r\nanother one\xff\x08 and more\n")
    seeds.add("lines", "euros", b"\x00\x00" + b"\x4f" + "\u20ac\U0001f41f".encode() * 12)
    seeds.add("lines", "some", bytes(range(0, 250, 3)) * 6)
    seeds.add("user_events", "some", bytes(range(0, 250, 7)) * 8)
    example = (root / "shoal.toml.example").read_text(encoding="utf-8")
    for name in ("ca-excludes", "ca-permits", "ed25519"):
        pem = (root / "test" / "unit" / "tls" / "pem" / f"{name}.pem").read_text(encoding="ascii")
        seeds.add("certificate", name, ssl.PEM_cert_to_DER_cert(pem))
    seeds.add("config_reader", "packaged", (root / "packaging" / "haproxy.cfg").read_bytes())
    seeds.add("environment_file", "some", b"# One\nA=b c \nB = 'x\ny' \"z\\$\"\r\nexport C=\\\n1\n")
    seeds.add("settings", "example", uncommented(example).encode())
    # TOML does not allow haproxy.backend to be both a text and the table of backends.
    seeds.add("settings", "all", "".join(f"{key} = {value}\n" for key, value in setting_examples(root).items()
                                         if key != "haproxy.backend").encode())
    task = (root / "test" / "fuzz" / "seeds" / "settings" / "task.toml").read_text(encoding="utf-8")
    seeds.add("settings", "utf16", task.split("#environment")[0].encode("utf-16"))
    seeds.add("settings", "pasted", task.replace(" = ", "\u00a0= ").replace(' "', " \u201c").encode())
    for folder in sorted((root / "test" / "fuzz" / "seeds").iterdir()):
        for file in sorted(folder.iterdir()):
            if folder.name in ("values", "command_line"):  # One a line: each is a seed.
                for number, line in enumerate(file.read_text(encoding="utf-8").splitlines()):
                    seeds.add(folder.name, f"{file.stem}-{number}", line.replace(" | ", "\n").encode())
                continue
            (out / folder.name).mkdir(parents=True, exist_ok=True)
            shutil.copy(file, out / folder.name / file.name)


main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
