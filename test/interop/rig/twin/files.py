"""Generates haproxy.cfg for the twin test, which compares a HAProxy that has static `server` lines with one that shoal
manages. The order of the lines, and which options go on `default-server`, are random but the same in both files.

Only the managed HAProxy's file is patched by `shoal doctor`. Where the patch deliberately changes behaviour, the static
file has the same change from the start. Those changes are RETRIES, GUARD, LAST_TRY and `Example.intended`."""
import random
import re

from rig import POOL, ROOT, check
from rig.twin.table import DEFAULT_SERVER, FILE, INHERIT, PLAIN, RELOAD, SECOND, SLOTS, TASKS

SECOND_TASK = "o"  # This is the name of the second backend's only task.
# These options give fast health checks, and a pool of connections as HAProxy's own defaults do. The configuration
# under test (an Example from table.py) can override each of them.
BASE_OPTIONS = ("check", "inter 300ms", "fastinter 100ms", "downinter 100ms", "rise 1", "fall 3",
                "pool-max-conn -1", "pool-purge-delay 5s")
# The timeouts are long so that none expires on a busy machine and causes a false difference.
TIMEOUTS = ("timeout queue 30s", "timeout check 10s", "timeout connect 10s")
IDLE_TIMERS = r"(?m)^( *(hard-stop-after|timeout (client|http-keep-alive|http-request))) \S+"
# These rules add headers, from which workers and clients can see how often and in which order the rules ran.
RULES = ("http-request add-header x-rule first", "http-request add-header x-rule second",
         "http-response add-header x-rule third")
PLAIN_RULES = (*RULES, "http-request allow unless { path_beg /admin }", "option forwardfor")
RETRIES = ("option redispatch 1", "retry-on conn-failure empty-response")
GUARD = "http-request disable-l7-retry unless { method GET HEAD OPTIONS TRACE PUT DELETE }"
LAST_TRY = ("tcp-response inspect-delay 24d",
            "tcp-response content lua.shoal_last_try unless { method GET HEAD OPTIONS TRACE PUT DELETE } "
            "!{ var(txn.shoal_tries) -m found }",
            "tcp-response content set-var(txn.shoal_tries) int(1)")

PLAIN_DEFAULTS = """
    mode http
    balance roundrobin
    timeout connect 10s
    timeout client 30s
    timeout server 30s
    timeout tunnel 60000s
"""
PLAIN_FILE = f"""global
    maxconn 8000
    httpclient.ssl.verify none
    stats socket {{socket}} mode 600 level admin

defaults first{PLAIN_DEFAULTS}
frontend www
    bind 127.0.0.1:{{http_port}}
    use_backend {SECOND} if {{ req.hdr(host) {SECOND} }}
    default_backend {{default_backend}}

backend {SECOND}

"""


def split(text):
    return list(filter(None, text.split("; ")))


def add_lines(text, section, first=(), last=()):
    def indented(lines):
        return "".join(f"    {line}\n" for line in lines)
    text, found = re.subn(rf"(?m)^((?:{section})(?: .*)?\n)((?: .*\n)*)",
                          lambda lines: lines[1] + indented(first) + lines[2] + indented(last), text)
    check(found == 1, f"haproxy.cfg has {found} sections `{section}`")
    return text


class Files:
    def __init__(self, example, way, farm, seed):
        self.example, self.way, self.farm = example, way, farm
        chance, own = random.Random(seed), example.server.split()
        base = [option for option in BASE_OPTIONS if option.split()[0] not in own + example.without.split()]
        # A check's TLS handshake must finish within `inter`, whatever the timeouts are.
        if "ssl" in own or "check-ssl" in own:
            base = [option.replace("inter 300ms", "inter 2s") for option in base]
        self.base = " ".join(base)
        # Maps each location to the server options that go there. "line" is each `server` line. The others are
        # `default-server` lines at the top or bottom of the backend, or in the `defaults` section.
        self.words = {"line": [], "top": [], "bottom": [], "defaults": []}
        places = ["top", "bottom", "defaults"] if example.mode == "http" else ["top", "bottom"]
        for words in filter(None, [*base, example.server]):
            place = "line"
            if way == PLAIN and "{id}" not in words:
                place = chance.choice(["line", *places])
            if way in (DEFAULT_SERVER, INHERIT) and words == example.server:
                place = chance.choice(places)
            self.words[example.default_server_at.get(way, place) if words == example.server else place].append(words)
        self.options = " ".join(self.words["line"])
        self.rules = split(example.rules)
        if example.mode == "http":
            self.rules += PLAIN_RULES if way == PLAIN else RULES
        chance.shuffle(self.rules)
        # This is the order of the backend's three blocks: its rules, the example's own lines, and its servers.
        self.order = chance.sample(range(3), 3) if way == PLAIN else None

    def _default_server(self, place):
        return [f"default-server {' '.join(self.words[place])}"] if self.words[place] else []

    def _servers(self, is_static):
        """Returns the lines that declare servers, as one list for each of the two backends."""
        example, workers = self.example, self.farm.workers
        if is_static or self.way == PLAIN:
            weights = [f"weight {weight}" for weight in example.weights] or [""] * len(TASKS)
            return ([f"server {name} {workers[name].address} {weight} {self.options} {example.static_words}"
                     .replace("{id}", str(ord(name))) for name, weight in zip(TASKS, weights)],
                    [f"server {SECOND_TASK} {workers[SECOND_TASK].address} weight 100 {self.base}"])
        if self.way == SLOTS:
            return ([f"server-template shoal- 1-{len(TASKS) + 1} {example.slot_address} disabled {self.options}"],
                    [f"server-template shoal- 1-2 127.0.0.1:1 disabled {self.base}"] * example.second_has_slots)
        marker = "# shoal: servers"
        return {RELOAD: ([f"{marker} {example.server}"], [marker]), FILE: ([marker], [marker])}.get(self.way, ([], []))

    def _plain(self):
        is_tcp = self.example.mode == "tcp"
        own = f"listen {POOL}\n    mode tcp\n    bind 127.0.0.1:{{own_port}}\n" if is_tcp else f"backend {POOL}\n"
        text = PLAIN_FILE.replace("{default_backend}", SECOND if is_tcp else POOL)
        return f"{text}{own}\ndefaults rest{PLAIN_DEFAULTS}"

    def text(self, shipped, is_static, state_file):
        """Returns one HAProxy's configuration. `shipped` is the text of packaging/haproxy.cfg with both backends
        added."""
        example = self.example
        text = re.sub(IDLE_TIMERS, r"\1 5m", self._plain() if self.way == PLAIN else shipped)
        global_lines, top = ["nbthread 1", "localpeer local"], [*TIMEOUTS, *self._default_server("top")]
        if state_file and "server-state-file-name" not in example.backend:
            global_lines.append(f"server-state-file {state_file}")
            top.append("load-server-state-from-file global")
        servers, second_servers = self._servers(is_static)
        blocks = [self.rules, split(example.backend), self._default_server("bottom") + servers]
        if self.way == PLAIN:
            blocks = [blocks[index] for index in self.order]
            if is_static:
                top += [*RETRIES, GUARD] if example.mode == "http" else RETRIES[:1]
        if is_static and example.retries and example.mode == "http":
            global_lines.append(f"lua-load {ROOT}/packaging/hold.lua")
            top += LAST_TRY
        text = add_lines(text, "global", global_lines + split(example.global_lines))
        text = add_lines(text, "defaults (?:first|shoal-http)", last=self._default_server("defaults"))
        text = add_lines(text, "frontend www", split(example.frontend))
        text = add_lines(text, f"(?:backend|listen) {POOL}", top + blocks[0], blocks[1] + blocks[2])
        text = add_lines(text, f"backend {SECOND}", TIMEOUTS, split(example.second) + second_servers)
        text += "\n" + example.sections.replace("; ", "\n    ") + "\n"
        if is_static and example.intended and (self.way == PLAIN or self.way in example.reported):
            text = text.replace(example.intended[0], example.intended[1].replace("; ", "\n    "))
        for pattern, replacement in () if is_static else example.edits:
            text, found = re.subn(pattern, replacement, text)
            check(found, f"haproxy.cfg has no /{pattern}/")
        return text
