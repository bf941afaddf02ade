"""Generates complete haproxy.cfg files, to test that the patch from `shoal doctor --diff` makes nothing worse.

Each file is BASE with some of the variations in TRAITS. One HAProxy runs the file unchanged. A second HAProxy runs the
patched file, with tasks in place of the `server` lines of two backends."""
import random
import re

from rig import POOL
from rig.twin.files import SECOND_TASK, add_lines, split
from rig.twin.keywords import VERSION
from rig.twin.table import SECOND

LEGACY = "legacy"  # This backend has no tasks, and keeps its `server` line in both HAProxies.
LIMIT = 48  # The traits that limit client connections set `maxconn` to this value.
BASE = f"""global
    nbthread 1
    httpclient.ssl.verify none
    stats socket {{socket}} mode 600 level admin

defaults
    mode http
    timeout connect 10s
    timeout client 4m
    timeout server 60s

frontend www
    bind 127.0.0.1:{{http_port}}
    use_backend {SECOND} if {{ req.hdr(host) {SECOND} }}
    default_backend {POOL}

backend {SECOND}
    balance roundrobin

backend {POOL}
    balance roundrobin

"""
LEGACY_BACKEND = f"backend {LEGACY}; server s {{neighbour}} check"
TLS_BIND = (r"bind \S+\{http_port\}.*", r"\g<0>\n    bind 127.0.0.1:{peer_port} ssl crt {pem}")
# HAProxy sees the clients of this bind as IPv6 clients, as it sees those of a `v4v6` bind.
MAPPED_BIND = (r"bind 127.0.0.1:\{http_port\}", "bind ::ffff:127.0.0.1:{http_port}")
COOKIE = "cookie SRV insert indirect"
SORRY = f"backend sorry; http-request return status 418; {LEGACY_BACKEND}"

# A trait can add lines to "global", "defaults", "frontend" or "backend", append whole "sections", and "edit" the file
# with a (pattern, replacement). "second" has lines for the second backend, and "servers" has options for the `server`
# lines of both backends, in which {name} is the server's name.
TRAITS = {
    # These traits set low connection limits.
    "small_process": {"global": f"maxconn {LIMIT}"},
    "small_defaults": {"defaults": f"maxconn {LIMIT}"},
    "small_frontend": {"frontend": f"maxconn {LIMIT}"},
    "small_bind": {"edit": (r"bind \S+\{http_port\}", rf"\g<0> maxconn {LIMIT}")},
    "small_servers": {"backend": "default-server maxconn 2"},
    # These traits lengthen or remove a timeout.
    "long_client": {"edit": ("timeout client 4m", "timeout client 15m")},
    "no_connect_timeout": {"edit": (r" +timeout connect .*\n", "")},
    # These traits add backends that have no tasks.
    "legacy": {"frontend": f"use_backend {LEGACY} if {{ req.hdr(host) {LEGACY} }}", "sections": LEGACY_BACKEND},
    "legacy_by_name": {"frontend": f"use_backend %[req.hdr(host)] if {{ req.hdr(host) {LEGACY} }}",
                       "sections": LEGACY_BACKEND},
    "sorry": {"frontend": f"use_backend sorry if {{ nbsrv({LEGACY}) lt 1 }}", "sections": SORRY},
    "sorry_by_acl": {"frontend": f"acl up srv_is_up({LEGACY}/s); use_backend sorry unless up", "sections": SORRY},
    # These traits add options and rules, mostly in `defaults`, where a backend inherits or overrides them.
    "observe": {"defaults": "default-server observe layer7"},
    "patient_check": {"defaults": "default-server fall 9", "backend": "default-server fall 5"},
    "http_check": {"defaults": "option httpchk GET /health/{side}/0,"},
    "redispatch": {"defaults": "retries 1; option redispatch", "backend": "retries 3; option redispatch 1"},
    "compression": {"defaults": "compression algo gzip; option redispatch 1"},
    "server_close": {"defaults": "option http-server-close", "backend": "option http-keep-alive"},
    "close_then_keep_alive": {"defaults": "option httpclose", "frontend": "option http-keep-alive"},
    "close_then_server_close": {"defaults": "option httpclose", "frontend": "option http-server-close"},
    "close_then_no_close": {"defaults": "option httpclose", "frontend": "no option httpclose"},
    "forwardfor": {"defaults": "option forwardfor", "backend": "option forwardfor header X-Rule"},
    "statistics": {"defaults": "stats uri /statistics"},
    "rules": {"backend": "http-request add-header x-rule first; http-response add-header x-rule second"},
    # These traits make the backend depend on data from the client's original connection.
    "client_tls": {"edit": TLS_BIND, "backend": "default-server ssl verify none sni ssl_fc_sni"},
    "client_tls_on_lines": {"edit": TLS_BIND, "servers": "ssl verify none sni ssl_fc_sni"},
    "client_tls_by_proxy_protocol": {"edit": TLS_BIND, "servers": "send-proxy-v2-ssl"},
    "frontend_variable": {"frontend": "http-request set-var(txn.key) req.hdr(x-key)",
                          "backend": "balance hash var(txn.key); hash-type consistent"},
    # These traits have rules that can see the hand-over's server.
    "computed_server": {"backend": "use-server %[req.hdr(x-pick)] if { req.hdr(x-pick) -m found }"},
    "connslots": {"frontend": f"use_backend sorry if {{ connslots({POOL}) lt 1 }}", "sections": SORRY,
                  "servers": "maxconn 100 maxqueue 100"},
    "server_in_response": {"backend": "http-response set-header x-rule %sp"},
    # These traits make one backend add a header to each request.
    "ipv6_forwardfor": {"edit": MAPPED_BIND, "backend": "option forwardfor"},
    "ipv6_originalto": {"edit": MAPPED_BIND, "backend": "option originalto"},
    "forwarded": {"backend": "option forwarded" if VERSION >= (2, 8) else ""},
}
# With these traits, tasks cannot replace the `server` lines, so the ordeals that stop a task do not apply.
TRAITS_WITHOUT_TASKS = {
    "cookie_route": {"frontend": f"use_backend {SECOND} if {{ req.cook(SRV) -m str value-{SECOND_TASK} }}",
                     "backend": COOKIE, "second": COOKIE, "servers": "cookie value-{name}"},
}


def random_traits(seed, count):
    """Returns `count` random trait names. At most one of them has "sections", so that no backend is defined twice.

    The IPv6 traits are left out. If a request has the added header already, they meet a documented limit."""
    chance, chosen = random.Random(seed), []
    names = sorted(name for name in TRAITS if not name.startswith("ipv6_"))
    for name in chance.sample(names, len(names)):
        if "sections" not in TRAITS[name] or not any("sections" in TRAITS[other] for other in chosen):
            chosen.append(name)
    return chosen[:count]


class WholeFile:
    """Builds a haproxy.cfg from trait names. An instance can be passed to `Pair` in place of the class `Files`."""

    def __init__(self, traits):
        self.traits = [{**TRAITS, **TRAITS_WITHOUT_TASKS}[name] for name in traits]

    def __call__(self, _example, _way, farm, _seed):
        self.farm = farm
        return self

    def has(self, words):
        return any(words in str(trait) for trait in self.traits)

    def _server(self, name):
        options = [trait["servers"].replace("{name}", name) for trait in self.traits if "servers" in trait]
        return " ".join(["server", name, self.farm.workers[name].address, "check", *options])

    def text(self, _shipped, _is_static, _state_file):
        text = BASE
        for trait in self.traits:
            for place, header in (("global", "global"), ("defaults", "defaults"), ("frontend", "frontend www"),
                                  ("backend", f"backend {POOL}"), ("second", f"backend {SECOND}")):
                text = add_lines(text, header, last=split(trait.get(place, "")))
            if "edit" in trait:
                text = re.sub(*trait["edit"], text)
            text += re.sub(r"; (?!backend)", "\n    ", trait.get("sections", "")).replace("; ", "\n") + "\n"
        text = add_lines(text, f"backend {SECOND}", last=[self._server(SECOND_TASK)])
        return add_lines(text, f"backend {POOL}", last=[
            self._server(name) + " disabled" * (name == "d") for name in "abcd"])
