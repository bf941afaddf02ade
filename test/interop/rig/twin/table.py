"""Classifies every server and backend keyword of HAProxy 2.6 to 3.4 by how it works with servers that shoal adds.

The twin test runs each Example in this file on two HAProxies, called sides. The static side has `server` lines, and
shoal manages the servers of the other side. A keyword is in one of four classes:

  same        Both sides behave alike, and `shoal doctor` does not mention the keyword.
  reported    `shoal doctor` names the keyword in a finding. After its patch, both sides behave alike.
  refused     As for "reported", but the sidecar also refuses to start if its server options contain the keyword.
  irrelevant  The keyword works alike however a server was added, so it is not tested.

A few examples have `limits`, which are tolerated differences. limits.py names the page of the manual for each.

In an example's text, `; ` separates lines, and pair.py replaces the names in braces."""
import dataclasses

from rig.twin.keywords import VERSION
from rig.twin.limits import Limit

SAME, REPORTED, EITHER = "same", "reported", "same or reported"
TASKS = "abcd"
SECOND = "db.example"  # The second backend must be unaffected by events and patches for the first.

# A "way" is a method by which shoal's side gets its servers and their options.
OPTIONS = "options"                # Servers are added at runtime, with the options in haproxy.server_options.
DEFAULT_SERVER = "default_server"  # The options are on `default-server`, which servers added at runtime ignore.
INHERIT = "inherit"                # shoal copies the options from `default-server` (haproxy.inherit_default_server).
SLOTS = "slots"                    # shoal fills the servers of a `server-template` line, which has the options.
FILE = "file"                      # This is like OPTIONS, but shoal also writes the servers into haproxy.cfg.
RELOAD = "reload"                  # shoal writes haproxy.cfg and reloads. The options follow `# shoal: servers`.
PLAIN = "plain"                    # doctor's patch converts an ordinary file with `server` lines for use with shoal.
ADDED = (OPTIONS, DEFAULT_SERVER, INHERIT, FILE)
WRITTEN = (FILE, RELOAD)
SHIPPED = (*ADDED, SLOTS, RELOAD)  # In these ways, the configuration is based on packaging/haproxy.cfg.
WAYS = (*SHIPPED, PLAIN)


@dataclasses.dataclass(frozen=True)
class Example:
    name: str
    keywords: str = ""         # The keywords that this example covers, separated by commas.
    server: str = ""           # The options for every server.
    backend: str = ""          # The lines to add to the backend.
    reported: tuple = ()       # The ways in which doctor must report the keyword.
    by_hand: tuple = ()        # The ways in which doctor asks for a manual fix. The test does not make that fix.
    # If the patch deliberately changes a line's behaviour, this is (the line, its replacement on the static side).
    intended: tuple = ()
    cause: str = ""            # The keywords that doctor's finding may name, if they differ from `keywords`.
    since: tuple = (2, 6)      # The oldest HAProxy version that supports the example.
    only: tuple = WAYS         # The ways in which the example can be configured.
    # If true, doctor must report that shoal's servers lack the `server` options when the way is DEFAULT_SERVER.
    is_missed: bool = True
    script: str = ""           # The events, such as "drain a, reload", that run before the random events.
    has_random_events: bool = True
    never: tuple = ()          # The events to exclude from the random events.
    limits: dict = dataclasses.field(default_factory=dict)  # Maps each Limit to the ways in which it applies.
    reloads_at_once: bool = False  # If true, a reload does not wait until shoal has updated haproxy.cfg.
    # These fields describe the rest of the configuration.
    global_lines: str = ""
    frontend: str = ""
    rules: str = ""            # The backend's rules, which the test shuffles.
    second: str = ""           # The lines to add to the second backend.
    second_has_slots: bool = True  # If true, SLOTS gives the second backend a `server-template` too.
    sections: str = ""
    edits: tuple = ()          # Pairs of (regular expression, replacement) to apply to the file of shoal's side.
    # Maps a way to the position of the `default-server` line that has the `server` options: in "defaults", or at the
    # "top" or "bottom" of the backend. For other ways, the position is random.
    default_server_at: dict = dataclasses.field(default_factory=dict)
    mode: str = "http"
    without: str = ""          # The keywords to omit from files.BASE_OPTIONS.
    weights: tuple = (100, 100, 100, 100)  # The servers' weights on both sides. If empty, no weights are set.
    verify: str = "connect"    # The value of the sidecar's setting haproxy.verify.
    static_words: str = ""     # Extra options for static `server` lines only.
    slot_address: str = "127.0.0.1:1"
    state_file_in: tuple = WRITTEN  # The ways in which shoal's side also has a `server-state-file`.
    is_healthy: bool = False   # If true, doctor must have no findings at all, even about other keywords.
    # These fields describe the workers. A worker is sick between the events `fail` and `recover`.
    worker_needs: str = ""     # If "tls" or "proxy", workers close connections that lack TLS or a PROXY header.
    # With "closed", a sick worker refuses connections. With "out" or "draining", it keeps serving, but health checks
    # put its server into that state.
    sick_state: str = "closed"
    sick_status: int = 503     # A sick worker responds to HTTP checks with this status.
    # A worker sends the first response on {check_port} while it is healthy, and the second while it is sick.
    check_answers: tuple = (b"HTTP/1.0 200 OK\r\n\r\n", b"HTTP/1.0 503 Sick\r\n\r\n")
    # These fields select what is compared in addition to statuses, connections and checks.
    # The expected distribution of new clients is "even", "random", "first" (as with `balance first`), "hash", or
    # "exact" (each client reaches the same worker on both sides).
    spread: str = "even"
    sticky: str = ""           # If "cookie" or "table", the test compares clients that are sticky by that method.
    parallel: int = 0          # The number of simultaneous requests with which to measure capacity, or 0 to skip that.
    retries: bool = False

    @property
    def causes(self):
        """Returns the keywords of which a finding must name one. If none of them is among the example's server options,
        the first server option is accepted too."""
        causes = (self.cause or self.keywords).split(", ")
        return causes if any(cause in self.server for cause in causes) else causes + self.server.split()[:1]

    @property
    def counts_connections(self):
        """Returns true if an open WebSocket would affect load balancing or connection limits."""
        return self.spread in ("random", "first") or "maxconn" in self.server or "hash-balance" in self.backend

    def limits_in(self, way):
        return [limit for limit, ways in self.limits.items() if way in ways]

    def ways(self, version):
        if version < self.since:
            return ()
        return tuple(way for way in self.only if self.server or way not in (DEFAULT_SERVER, INHERIT))

    def random_events_without(self, way):
        """Returns the events to exclude from the random events.

        With FILE, `hand-drain` is excluded because a reload briefly undoes a manual drain. Only examples about that
        difference, such as `by_hand`, tolerate it, because tolerating it everywhere would hide other differences."""
        return self.never + (("hand-drain",) if way == FILE else ())

    def starts_unchecked(self, way):
        """Returns true if the example relies on health checks, but a new server is up before its first check. doctor
        then has a finding whatever the keyword under test is. The example `httpchk` tests that finding."""
        selects_by_check = self.verify == "check" or "port" in self.server.split()
        return way == RELOAD and selects_by_check and "init-state" not in self.server

    def is_by_hand(self, way):
        return way in self.by_hand or way in STARTS_UP and self.starts_unchecked(way)

    def verdict(self, way):
        """Returns whether doctor should report the keyword once the sidecar runs (REPORTED, SAME or EITHER). With
        PLAIN, the file has already been patched by then."""
        if way == PLAIN:
            return EITHER if way in self.by_hand else SAME
        if way in self.reported:
            return REPORTED
        if self.starts_unchecked(way):
            return EITHER
        if way == DEFAULT_SERVER:
            return REPORTED if self.is_missed else EITHER
        return SAME


def same(name, keywords, server="", **more):
    return Example(name, keywords, server, **more)


def reported(name, keywords, server="", ways=ADDED, **more):
    return Example(name, keywords, server, reported=ways, **more)


def refused(name, keywords, server, limit=Limit.RESERVED_OPTION, limits=None, **more):
    return reported(name, keywords, server, limits={limit: (OPTIONS, FILE), **(limits or {})}, **more)


def file_only(name, keywords, server, **more):
    return refused(name, keywords, server, Limit.FILE_ONLY_OPTION, **more)


def undoes(name, keywords, server, **more):
    """Returns an example whose options cancel each other, so doctor need not report that shoal's servers lack them."""
    return Example(name, keywords, server, is_missed=False, **more)


def lines(*texts):
    return "; ".join(texts)


TLS = "ssl verify none"
H2_NOT_SHARED = {"limits": {Limit.H2_NOT_SHARED: (*ADDED, PLAIN) if VERSION < (3, 0) else ()}}
# With `default-server` in these positions, `server next` inherits the options too. That server forwards requests to the
# new process after a reload.
ALSO_FOR_NEXT = {"default_server_at": {DEFAULT_SERVER: "defaults", INHERIT: "top", PLAIN: "bottom"}}
WITHOUT_AGENT = (DEFAULT_SERVER, INHERIT, PLAIN)
RAMPS_AGAIN = {"ways": (SLOTS,), "by_hand": (SLOTS,), "limits": {Limit.SLOTS_RAMP_AGAIN: (SLOTS,)}}
# Before HAProxy 3.1 added `init-state`, a new server in haproxy.cfg was UP until its first check.
STARTS_UP = (RELOAD,) if VERSION < (3, 1) else ()
NO_CHECKS = {"never": ("fail", "hand-drain"), "without": "check", "state_file_in": (FILE,)}
HTTP_CHECK = {"backend": "option httpchk GET /health/{side}/0,", "verify": "check", "sick_state": "out"}
NAMED_CHECK = {**HTTP_CHECK, "backend": lines(HTTP_CHECK["backend"], "http-check send hdr host twin.test")}
CHECK_PORT = {"server": "port {check_port}", "verify": "check", "sick_state": "out", "script": "fail a, reload"}
FILES = "backend files; server files 127.0.0.1:1 disabled ssl verify required ca-file {pem} crl-file {crl} crt {pem}"
COOKIE = "cookie SRV insert indirect nocache dynamic; dynamic-cookie-key twin"
TABLE = "stick-table type string size 10k peers twins"
PEERS = "peers twins; peer local 127.0.0.1:{peer_port}"
STICK_ON = {"backend": lines(TABLE, "stick on req.hdr(x-key)"), "sections": PEERS, "sticky": "table"}
STICK_BY_ADDRESS = {**STICK_ON, "backend": lines(
    TABLE + " srvkey addr", "stick match req.hdr(x-key)", "stick store-request req.hdr(x-key)",
    "stick store-response res.hdr(x-worker)")}
BOUND = "drain a, reload, ready a, restart b"
ACROSS_RELOADS = "reload, stop a, reload, start d"
CONSISTENT = "hash-type consistent"
KEYED = {"spread": "hash", "script": "restart a, stop a, start d, start a, reload, stop b, reload"}
# With consistent hashing, a bug in HAProxy 3.0 and 3.1 moves clients to other servers when a task restarts. `hash-key`
# avoids that. shoal adds the option itself unless it writes haproxy.cfg, so with FILE doctor must ask for it.
ON_RING = {**KEYED, "reported": (FILE,) if (3, 0) <= VERSION < (3, 2) else ()}
SLOWSTART = {"server": "slowstart 3s maxconn 14", "parallel": 28, "script": "reload"}
SLOTS_WITH_STATE_FILE = {"only": (SLOTS,), "state_file_in": WAYS,
                         "slot_address": "slot.invalid:1 init-addr last,127.0.0.1"}
AGENT = "agent-check agent-port {check_port} agent-inter 100ms"
# These examples return an error page when `nbsrv` is 0, so doctor must report them if a reload can make it 0. That
# happens in the new process if the servers are not in haproxy.cfg. With HAProxy 2.6, it also happens in the old
# process.
SORRY = {"sections": "backend sorry; http-request return status 418", "script": "reload, reload, restart a",
         "cause": "nbsrv", "ways": SHIPPED if VERSION < (2, 7) else (OPTIONS, SLOTS)}


def check_of(name, line, answer, sick=b"sick\r\n" * 9, **more):
    """Returns an example for a protocol-specific health check. `answer` and `sick` are the worker's responses."""
    return same(name, " ".join(line.split()[:2]), backend=line, check_answers=(answer, sick),
                **CHECK_PORT, **more)


SERVER_ROWS = [
    # Health checks.
    same("check", "check, inter, fastinter, downinter, rise, fall",
         "check inter 200ms fastinter 50ms downinter 150ms rise 2 fall 2", script="fail a, reload, recover a"),
    same("check_port", "port", **{**CHECK_PORT, "backend": "option httpchk"}),
    same("check_ssl", "check-ssl, check-sni, check-alpn",
         "check-ssl verify none check-sni twin.test check-alpn http/1.1", **HTTP_CHECK),
    reported("check_proto", "check-proto", "check-proto h2", ways=(SLOTS,), is_missed=False, **HTTP_CHECK),
    same("check_send_proxy", "check-send-proxy", "send-proxy check-send-proxy", **HTTP_CHECK),
    same("check_reuse_pool", "check-reuse-pool, check-pool-conn-name", "check-reuse-pool check-pool-conn-name twin",
         since=(3, 2), **HTTP_CHECK),
    same("check_sni_auto", "no-check-sni-auto", TLS + " no-check-sni-auto", since=(3, 3), **NAMED_CHECK),
    same("healthcheck", "healthcheck", "healthcheck twin", since=(3, 4), verify="check", sick_state="out",
         sections="healthcheck twin; type httpchk GET /health/{side}/0,", script="fail a, reload, recover a"),
    same("observe", "observe, error-limit, on-error", "observe layer4 error-limit 1 on-error mark-down",
         script="fail a, recover a"),
    same("on_marked_up", "on-marked-up", "on-marked-up shutdown-backup-sessions", script="fail a, recover a"),
    refused("on_marked_down", "on-marked-down", "on-marked-down shutdown-sessions", ways=(*ADDED, SLOTS),
            script="restart a, fail b, recover b", limits={Limit.SESSIONS_STAY: WAYS}),
    reported("on_marked_down_with_slots", "on-marked-down", "on-marked-down shutdown-sessions tcp-ut 20s",
             only=(DEFAULT_SERVER, PLAIN), script="stop a", never=("fail", "maint", "hand-maint")),
    refused("addr", "addr", "addr 127.0.1.5 port {port}", never=("fail",)),
    refused("track", "track", "track tracked/s", sections="backend tracked; server s {neighbour} check", **NO_CHECKS),
    refused("agent", "agent-check, agent-port, agent-inter, agent-send", AGENT + " agent-send hello",
            check_answers=(b"up\n", b"down\n"), sick_state="out", script="fail a, reload, recover a",
            by_hand=WITHOUT_AGENT, limits={Limit.NO_AGENT: WITHOUT_AGENT}),
    refused("agent_addr", "agent-addr", AGENT + " agent-addr 127.0.1.5", cause="agent-check, agent-addr",
            check_answers=(b"up\n", b"down\n"), by_hand=WITHOUT_AGENT),
    refused("init_state", "init-state", "init-state fully-down", since=(3, 1), **ALSO_FOR_NEXT),
    # Connection limits and load balancing.
    same("maxconn", "maxconn", "maxconn 3", parallel=16),
    same("minconn", "minconn", "minconn 2 maxconn 20", backend="fullconn 1000", parallel=16),
    same("maxqueue", "maxqueue", "maxconn 2 maxqueue 1", parallel=16),
    same("strict_maxconn", "strict-maxconn", "maxconn 50 strict-maxconn", since=(3, 2),
         **NO_CHECKS),  # With health checks, HAProxy 3.2 soon refuses all requests on both sides.
    reported("slowstart", "slowstart", **SLOWSTART, **RAMPS_AGAIN),
    reported("slowstart_with_state_file", "slowstart", **RAMPS_AGAIN, **SLOWSTART, **SLOTS_WITH_STATE_FILE),
    same("backup", "backup", "backup", backend="option allbackups", only=SHIPPED),
    refused("weight", "weight", "weight 10", weights=(), backend="server s {neighbour} weight 10", ways=WAYS),
    refused("id", "id", "id {id}", only=(OPTIONS, FILE)),
    refused("disabled", "disabled, enabled", "disabled enabled", only=(OPTIONS, FILE)),
    same("hash_key", "hash-key", "hash-key addr-port", since=(3, 0), backend=lines("balance uri", CONSISTENT),
         **{**KEYED, "spread": "exact"},
         # HAProxy does not start if `server next` inherits `hash-key`, so these positions avoid that.
         default_server_at={DEFAULT_SERVER: "bottom", INHERIT: "bottom", PLAIN: "top"}),
    # Persistence.
    refused("cookie", "cookie", "cookie {id}", ways=(*ADDED, SLOTS), backend="cookie SRV insert indirect",
            # Each server needs its own cookie value, so `default-server` cannot supply it.
            sticky="cookie", script=BOUND, only=(OPTIONS, FILE, SLOTS, RELOAD, PLAIN)),
    file_only("non_stick", "non-stick", "non-stick", backend="stick-table type ip size 10k; stick on src"),
    file_only("redir", "redir", "redir http://twin.test"),
    # Connections.
    same("pool", "pool-max-conn, pool-low-conn, pool-purge-delay",
         "pool-max-conn 10 pool-low-conn 1 pool-purge-delay 60s"),
    same("no_pool", "pool-max-conn", "pool-max-conn 0"),
    same("pool_conn_name", "pool-conn-name", "pool-conn-name req.hdr(x-key)", since=(3, 0)),
    file_only("max_reuse", "max-reuse", "max-reuse 0"),
    same("proto", "proto, ws", "proto h2 ws h1", **H2_NOT_SHARED),
    same("idle_ping", "idle-ping", "proto h2 idle-ping 1s", since=(3, 2)),
    same("source", "source", "source 127.0.3.1", **HTTP_CHECK),
    same("usesrc", "usesrc", "source 127.0.3.1 usesrc clientip"),
    same("tfo", "tfo", "tfo"),
    file_only("tcp_ut", "tcp-ut", "tcp-ut 20s"),
    file_only("cc", "cc", "cc reno", since=(3, 3)),
    file_only("socks4", "socks4, check-via-socks4", "socks4 {socks} check-via-socks4", **HTTP_CHECK, **ALSO_FOR_NEXT),
    same("send_proxy", "send-proxy", "send-proxy", worker_needs="proxy", **HTTP_CHECK),
    same("send_proxy_v2", "send-proxy-v2", "send-proxy-v2", worker_needs="proxy", **HTTP_CHECK),
    same("send_proxy_v2_ssl", "send-proxy-v2-ssl", "send-proxy-v2-ssl", **HTTP_CHECK),
    same("send_proxy_v2_ssl_cn", "send-proxy-v2-ssl-cn", "send-proxy-v2-ssl-cn", **HTTP_CHECK),
    same("proxy_v2_options", "proxy-v2-options", "send-proxy-v2 proxy-v2-options crc32c"),
    same("proxy_v2_tlv", "set-proxy-v2-tlv-fmt", "send-proxy-v2 set-proxy-v2-tlv-fmt(0xE1) %[src]", since=(2, 9)),
    # TLS.
    same("ssl", "ssl, verify", TLS, worker_needs="tls", **HTTP_CHECK),
    same("certificates", "ca-file, crl-file, crt, verifyhost, sni",
         "ssl verify required ca-file {pem} crl-file {crl} crt {pem} verifyhost twin.test sni str(twin.test)",
         sections=FILES),
    same("alpn", "alpn", TLS + " alpn h2,http/1.1", **HTTP_CHECK, **H2_NOT_SHARED),
    same("npn", "npn", TLS + " npn http/1.1"),
    same("ciphers", "ciphers, ciphersuites, ssl-min-ver, ssl-max-ver", TLS + " ciphers ECDHE-ECDSA-AES128-GCM-SHA256"
         " ciphersuites TLS_AES_128_GCM_SHA256 ssl-min-ver TLSv1.2 ssl-max-ver TLSv1.3"),
    reported("curves", "curves, sigalgs, client-sigalgs", ways=(SLOTS,), cause="curves, ssl", since=(2, 9),
             server=TLS + " curves P-256 sigalgs ECDSA+SHA256 client-sigalgs ECDSA+SHA256"),
    same("force_tlsv12", "force-tlsv12", TLS + " force-tlsv12"),
    same("force_tlsv13", "force-tlsv13", TLS + " force-tlsv13"),
    same("old_tls_off", "no-sslv3, no-tlsv10, no-tlsv11, no-tlsv12", TLS + " no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12",
         cause="no-sslv3, ssl"),
    same("tls13_off", "no-tlsv13, no-tls-tickets", TLS + " no-tlsv13 no-tls-tickets"),
    same("tls_tickets", "tls-tickets", TLS + " no-tls-tickets tls-tickets", cause="tls-tickets, ssl"),
    same("no_ssl_reuse", "no-ssl-reuse", TLS + " no-ssl-reuse"),
    same("allow_0rtt", "allow-0rtt", TLS + " allow-0rtt"),
    same("no_sni_auto", "no-sni-auto", TLS + " no-sni-auto", since=(3, 3)),
    same("renegotiate", "renegotiate", TLS + " renegotiate", since=(3, 3)),
    same("no_renegotiate", "no-renegotiate", TLS + " no-renegotiate", since=(3, 3)),
    same("ktls", "ktls", TLS + " ktls on", since=(3, 3), global_lines="expose-experimental-directives",
         # This backend uses `ktls`, because HAProxy warns if experimental directives are exposed but unused.
         sections=f"backend tried; server s 127.0.0.1:1 disabled {TLS} ktls on"),
    same("resolvers", "resolvers, resolve-opts, resolve-prefer, resolve-net, init-addr", is_missed=False,
         server="resolvers dns resolve-opts allow-dup-ip resolve-prefer ipv4 resolve-net 10.0.0.0/8 init-addr none",
         sections="resolvers dns; nameserver none 127.0.0.1:1"),
    # Options that cancel another option.
    undoes("no_ssl", "no-ssl", TLS + " no-ssl"),
    undoes("no_check", "no-check", "check no-check", **NO_CHECKS),
    undoes("no_check_ssl", "no-check-ssl", TLS + " no-check-ssl", cause="no-check-ssl, ssl", **HTTP_CHECK),
    undoes("no_check_send_proxy", "no-check-send-proxy", "check-send-proxy no-check-send-proxy", **HTTP_CHECK),
    undoes("no_check_reuse_pool", "no-check-reuse-pool", "check-reuse-pool no-check-reuse-pool", since=(3, 2)),
    undoes("sni_auto", "sni-auto, check-sni-auto", TLS + " no-sni-auto sni-auto no-check-sni-auto check-sni-auto",
           cause="sni-auto, ssl", since=(3, 3), **NAMED_CHECK),
    undoes("no_agent_check", "no-agent-check", "no-agent-check"),
    undoes("no_backup", "no-backup, no-tfo", "backup tfo no-backup no-tfo"),
    undoes("no_send_proxy", "no-send-proxy, no-send-proxy-v2",
           "send-proxy no-send-proxy send-proxy-v2 no-send-proxy-v2"),
    undoes("no_send_proxy_ssl", "no-send-proxy-v2-ssl, no-send-proxy-v2-ssl-cn",
           "send-proxy-v2-ssl no-send-proxy-v2-ssl send-proxy-v2-ssl-cn no-send-proxy-v2-ssl-cn"),
    undoes("stick", "ssl-reuse, stick", TLS + " no-ssl-reuse ssl-reuse non-stick stick", cause="ssl-reuse, stick, ssl"),
]

BACKEND_ROWS = [
    same("shipped", "server, server-template, mode, default-server", is_healthy=True, retries=True, parallel=8),
    same("tcp", "mode", mode="tcp", is_healthy=True),
    same("bare_options", "pool-max-conn, pool-purge-delay", without="pool-max-conn pool-purge-delay"),
    same("unchecked", "check", **NO_CHECKS),
    reported("unchecked_with_state_file", "load-server-state-from-file", ways=(RELOAD,), only=WRITTEN, without="check",
             never=("fail",), script="maint a, ready a"),
    # Load balancing.
    same("weights", "balance", weights=(50, 100, 150, 200)),
    same("leastconn", "balance", backend="balance leastconn", spread="random"),
    same("random", "balance", backend="balance random", spread="random"),
    same("first", "balance", "maxconn 3", backend="balance first", spread="first", parallel=8, script="restart a"),
    reported("static_rr", "balance", backend="balance static-rr", is_healthy=True),
    reported("static_rr_weights", "balance, weight", backend="balance static-rr", weights=(50, 100, 150, 200),
             ways=(*ADDED, SLOTS)),
    reported("map_based", "balance, hash-type", backend="balance source", **KEYED,
             intended=("balance source", lines("balance source", CONSISTENT))),
    same("hash_source", "hash-type", backend=lines("balance source", CONSISTENT), **ON_RING),
    same("hash_uri", "hash-type", backend=lines("balance uri", CONSISTENT + " djb2 avalanche"), **ON_RING),
    same("hash_parameter", "hash-type", backend=lines("balance url_param key", CONSISTENT), **ON_RING),
    same("hash_header", "hash-type", backend=lines("balance hdr(x-key)", CONSISTENT), **ON_RING),
    same("hash_expression", "hash-type", backend=lines("balance hash req.hdr(x-key)", CONSISTENT), **ON_RING),
    same("hash_balance_factor", "hash-balance-factor", cause="hash-balance-factor, hash-type", parallel=12, **ON_RING,
         backend=lines("balance uri", CONSISTENT, "hash-balance-factor 150")),
    same("hash_preserve_affinity", "hash-preserve-affinity", "maxconn 2", since=(3, 2), parallel=4, **KEYED,
         backend=lines("balance uri", CONSISTENT, "hash-preserve-affinity maxconn")),
    same("prefer_last_server", "option prefer-last-server", backend="option prefer-last-server"),
    same("neighbour", "weight", backend="server s {neighbour} weight 100"),
    reported("light_neighbour", "weight", backend="server s {neighbour}", weights=(), ways=WAYS),
    reported("backup_neighbour", "backup, option allbackups", ways=(OPTIONS, SLOTS), script="reload",
             backend="option allbackups; server s {neighbour} backup"),
    same("use_server", "use-server",
         backend="use-server s if { req.hdr(x-key) k2 k3 }; server s {neighbour} weight 0"),
    # Persistence.
    same("dynamic_cookie", "cookie, dynamic-cookie-key", backend=COOKIE, sticky="cookie", script=BOUND),
    reported("static_cookie", "cookie", backend="cookie SRV insert indirect", static_words="cookie {id}",
             ways=(SLOTS, *WRITTEN), sticky="cookie", script=BOUND),
    reported("cookie_neighbour", "server", backend=lines(COOKIE, "server s {neighbour} weight 100"), sticky="cookie",
             # PLAIN is excluded, because doctor cannot tell from a file which `server` lines will remain.
             ways=(OPTIONS, SLOTS), script="reload, reload", only=SHIPPED),
    reported("stick_on", "stick on, stick-table", ways=WAYS, **STICK_ON, never=("restart", "stop"),
             script="drain a, reload, ready a, start d, reload"),
    reported("stick_restart", "stick on", cause="stick, stick-table", ways=WAYS, **STICK_ON,
             script="restart a, reload, restart b", limits={Limit.STICKS_TO_ONE_START: (*ADDED, RELOAD, PLAIN)}),
    reported("stick_by_address", "stick match, stick store-request, stick store-response", cause="stick-table",
             ways=WAYS, **STICK_BY_ADDRESS, never=("restart", "start"),
             # The old process empties its stick table after a reload. The final wait lets that happen before the idle
             # clients are checked.
             script="drain a, reload, ready a, stop a, start d, reload, wait 2"),
    reported("stick_by_address_restart", "stick match", cause="stick-table", ways=WAYS, **STICK_BY_ADDRESS,
             script="restart a", has_random_events=False,
             limits=dict.fromkeys((Limit.STICKS_TO_ONE_START, Limit.STICKS_TO_OLD_SERVER), (*ADDED, PLAIN))),
    reported("persist", "option persist", ways=WAYS, backend=lines(COOKIE, "option persist", HTTP_CHECK["backend"]),
             sticky="cookie", verify="check", sick_state="out", script="stop b, fail a, reload, recover a, start b",
             intended=("option persist", "no option persist")),
    reported("force_persist", "force-persist", ways=WAYS, backend=lines(COOKIE, "force-persist if TRUE"),
             sticky="cookie", script="maint a, reload, ready a, stop b", intended=("force-persist if TRUE", "")),
    same("force_persist_for_some", "force-persist", backend=lines(COOKIE, "force-persist if { src 127.2.0.0/16 }"),
         sticky="cookie", script="maint a, reload, ready a", never=("stop", "restart", "fail")),
    same("ignore_persist", "ignore-persist", backend=lines(COOKIE, "ignore-persist if TRUE"), sticky="cookie"),
    reported("state_file", "load-server-state-from-file", ways=(SLOTS,), state_file_in=WAYS, script=ACROSS_RELOADS),
    same("state_file_for_slots", "load-server-state-from-file", **SLOTS_WITH_STATE_FILE, script=ACROSS_RELOADS),
    same("no_state_file", "load-server-state-from-file", only=WRITTEN, state_file_in=(),
         script="drain a, start d, ready a, hand-maint b, reload, stop d, hand-ready b", never=("hand-drain",)),
    same("no_state_file_for_a_drain", "load-server-state-from-file", only=WRITTEN, state_file_in=(),
         script="hand-drain a, reload", limits={Limit.FILE_IS_LATE: (FILE,), Limit.DRAIN_FORGOTTEN: (RELOAD,)}),
    reported("no_state_file_for_checks", "option httpchk", only=WRITTEN, ways=WAYS, state_file_in=(), **HTTP_CHECK,
             script="fail a, reload, start d", by_hand=WRITTEN, never=("hand-drain",),
             limits={Limit.FILE_IS_LATE: (FILE,), Limit.CHECK_FORGOTTEN: (RELOAD,)}),
    same("state_file_name", "server-state-file-name", state_file_in=WAYS, script="hand-maint a, reload",
         slot_address=SLOTS_WITH_STATE_FILE["slot_address"],
         backend="load-server-state-from-file local; server-state-file-name {dir}/{side}.state"),
    # Health checks.
    reported("httpchk", "option httpchk", cause="option httpchk, haproxy.mode", ways=(RELOAD,), **HTTP_CHECK,
             script="start-sick d, fail a, reload, recover d", limits={Limit.NEW_SERVER_IS_UP: STARTS_UP}),
    same("httpchk_with_init_state", "option httpchk", "init-state down", cause="haproxy.mode", only=(RELOAD,),
         since=(3, 1), script="start-sick d, fail a, reload, recover d", **HTTP_CHECK),
    same("httpchk_unverified", "option httpchk", is_healthy=True, only=(OPTIONS, FILE, SLOTS),
         script="start-sick d", **{**HTTP_CHECK, "verify": "connect"}),
    same("http_check", "http-check connect, http-check send, http-check expect, http-check send-state, "
         "http-check comment, http-check set-var, http-check unset-var", **{**HTTP_CHECK, "backend": lines(
             "option httpchk", "http-check comment twin", "http-check set-var(check.x) int(1)",
             "http-check connect default", "http-check send meth GET uri /health/{side}/0,", "http-check send-state",
             "http-check expect status 200", "http-check unset-var(check.x)")}, script="fail a, reload"),
    same("disable_on_404", "http-check disable-on-404", verify="check", sick_state="draining", sick_status=404,
         backend=lines(HTTP_CHECK["backend"], "http-check disable-on-404", COOKIE), sticky="cookie",
         script="fail a, reload, recover a"),
    same("tcp_check", "option tcp-check, tcp-check connect, tcp-check send, tcp-check send-lf, tcp-check send-binary, "
         "tcp-check send-binary-lf, tcp-check expect, tcp-check comment, tcp-check set-var, tcp-check unset-var",
         mode="tcp", verify="check", sick_state="out", check_answers=(b"master", b"replica"), script="fail a, reload",
         backend=lines("option tcp-check", "tcp-check comment twin", "tcp-check set-var(check.x) int(1)",
                       "tcp-check connect port {check_port}", "tcp-check send a", "tcp-check send-lf b",
                       "tcp-check send-binary 63", "tcp-check send-binary-lf 64", "tcp-check expect string master",
                       "tcp-check unset-var(check.x)")),
    check_of("redis_check", "option redis-check", b"+PONG\r\n", mode="tcp"),
    check_of("smtp_check", "option smtpchk", b"220 twin\r\n", mode="tcp"),
    check_of("pgsql_check", "option pgsql-check user twin", b"R\0\0\0\x08\0\0\0\0", mode="tcp"),
    check_of("mysql_check", "option mysql-check", b"\x3c\0\0\0\x0a8.0.0\0" + bytes(53),
             b"\x07\0\0\0\xff\x10\x04sick", mode="tcp"),
    check_of("ldap_check", "option ldap-check", b"\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\0\x04\0\x04\0", mode="tcp"),
    check_of("ssl_hello_check", "option ssl-hello-chk", b"\x16\x03\x01\0\x01\0", mode="tcp"),
    reported("external_check", "option external-check, external-check command, external-check path", never=("fail",),
             # Without `noepoll`, HAProxy 2.6 answers some requests with 502 while it forks for a check.
             global_lines="external-check; insecure-fork-wanted; noepoll", verify="check",
             by_hand=(FILE,), limits={Limit.NEEDS_SLOTS: (FILE,)},
             backend="option external-check; external-check path /bin; external-check command /bin/true"),
    same("timeouts", "timeout check, timeout connect, timeout server, timeout server-fin, timeout tunnel",
         backend="timeout check 9s; timeout connect 9s; timeout server 50s; timeout server-fin 9s; timeout tunnel 9m"),
    # Queues.
    same("fullconn", "fullconn", "maxconn 4 minconn 1", backend="fullconn 2", parallel=16),
    same("queue", "timeout queue, option abortonclose, max-keep-alive-queue", "maxconn 2", parallel=12,
         backend="timeout queue 40s; option abortonclose; max-keep-alive-queue 1"),
    # Retries.
    same("retries", "retries, retry-on", backend="retries 2; retry-on 503 empty-response conn-failure", retries=True),
    same("small_buffers", "option use-small-buffers", "maxconn 2", backend="option use-small-buffers", since=(3, 4),
         global_lines="tune.bufsize.small 1024", retries=True, parallel=12),
    same("no_retries", "retries", backend="retries 0", retries=True, script="fail a, restart-sidecar, recover a"),
    same("redispatch", "option redispatch", backend="option redispatch 1; retries 5", retries=True),
    # Connections.
    same("reuse_always", "http-reuse, option http-keep-alive", backend="http-reuse always; option http-keep-alive"),
    same("reuse_never", "http-reuse", backend="http-reuse never"),
    same("server_close", "option http-server-close, option http-pretend-keepalive",
         backend="option http-server-close; option http-pretend-keepalive"),
    same("httpclose", "option httpclose", backend="option httpclose"),
    same("backend_source", "source", backend=lines("source 127.0.3.2", HTTP_CHECK["backend"]), verify="check",
         sick_state="out"),
    same("send_name", "http-send-name-header", backend="http-send-name-header x-server"),
    same("global_tls", "ssl", "ssl", global_lines=lines(
        "ssl-server-verify none", "ssl-default-server-options ssl-max-ver TLSv1.2 no-tls-tickets",
        "ssl-default-server-ciphers ECDHE-ECDSA-AES128-GCM-SHA256")),
    # Server states that must survive a reload.
    same("by_hand", "server", script="hand-maint a, reload, hand-drain b, reload, restart-sidecar, reload",
         limits={Limit.FILE_IS_LATE: (FILE,)}),
    same("drain_before_the_write", "server", only=(FILE,), reloads_at_once=True, script="drain a, reload",
         limits={Limit.NOT_WRITTEN_YET: (FILE,), Limit.FILE_IS_LATE: (FILE,)}),
    same("cut", "server", script="cut, reload, heal"),
    same("cut_with_state", "server", backend=COOKIE, sticky="cookie",
         script="drain a, hand-maint b, cut, reload, heal"),
    # ACLs and HTTP rules.
    reported("nbsrv", "acl", frontend="acl empty nbsrv(web) lt 1; use_backend sorry if empty", **SORRY),
    reported("nbsrv_converter", "acl", frontend="use_backend sorry if { str(web),nbsrv lt 1 }", **SORRY),
    reported("nbsrv_variable", "http-request", **SORRY, frontend=lines(
        "http-request set-var(txn.up) nbsrv(web)", "use_backend sorry if { var(txn.up) -m int lt 1 }")),
    reported("nbsrv_in_the_backend", "http-request", rules="http-request return status 418 if { nbsrv lt 1 }",
             **SORRY),
    reported("forwardfor", "option forwardfor", ways=WAYS, backend="option forwardfor"),
    reported("allow_with_cookie", "http-request, cookie", ways=WAYS, rules="http-request allow if METH_GET",
             backend=COOKIE, sticky="cookie"),
    # The second backend.
    reported("second_with_options", "default-server", ways=(OPTIONS, FILE), second="default-server send-proxy"),
    reported("second_without_slots", "server-template", ways=(SLOTS,), only=(SLOTS,), second_has_slots=False),
    # Old HAProxy processes after a reload.
    same("replaced", "server", script="reload, start d, stop a, stop b, stop c", has_random_events=False),
    reported("hard_stop", "timeout tunnel", cause="hard-stop-after", only=(OPTIONS,), backend="timeout tunnel 60000s",
             edits=((r" *hard-stop-after .*\n", ""),), script="reload, wait 62"),
    reported("disabled_hand_over", "disabled", only=(SLOTS,), ways=WAYS,
             edits=((r"(?m)^ +server next", r"    default-server disabled\n\g<0>"),)),
    reported("chroot", "server", cause="chroot", ways=WAYS, global_lines="chroot {dir}"),
    reported("chroot_auto", "server", cause="chroot", ways=WAYS, global_lines="chroot auto", since=(3, 4)),
]

EXAMPLES = {row.name: row for row in SERVER_ROWS + BACKEND_ROWS}

# These two tables map a reason for not testing to the keywords that it covers.
IRRELEVANT_SERVER = {
    "only for log servers and peers": "log-proto, log-bufsize, shard",
    "a name for statistics; shoal refuses one for all servers": "guid",
    "OpenSSL 3 does not speak these versions; `force-tlsv12` takes the same path":
        "force-sslv3, force-tlsv10, force-tlsv11",
    "needs a second network; like `socks4` it is refused for added servers": "namespace",
    "needs a worker whose socket has the key; like `cc` it is refused for added servers": "tcp-md5sig",
    "only for QUIC, and tasks announce TCP ports": "quic-cc-algo",
}
IRRELEVANT_BACKEND = {
    "rules, which run before a server is chosen or on its answer":
        "acl, http-request, http-response, http-after-response, redirect, tcp-request content, tcp-response content, "
        "tcp-request inspect-delay, tcp-response inspect-delay, timeout tarpit, filter, filter-sequence, compression",
    "changes or checks messages for every server alike":
        "option forwardfor, option forwarded, option originalto, option checkcache, option http-buffer-request, "
        "option h1-case-adjust-bogus-server, option accept-invalid-http-response, option http-drop-request-trailers, "
        "option accept-unsafe-violations-in-http-response, option http-restrict-req-hdr-names, use-fcgi-app",
    "socket options and timers of the backend, not copied into its servers":
        "option http-no-delay, option independent-streams, option nolinger, option splice-auto, option splice-request, "
        "option splice-response, option srvtcpka, option tcpka, option tcp-smart-connect, srvtcpka-cnt, srvtcpka-idle, "
        "srvtcpka-intvl, timeout http-keep-alive, timeout http-request",
    "answers of HAProxy itself": "errorfile, errorfiles, errorloc, errorloc302, errorloc303, http-error",
    "names, logs, mail and statistics":
        "description, id, guid, log, log-tag, option tcplog, option log-health-checks, email-alert from, "
        "email-alert level, email-alert mailers, email-alert myhostname, email-alert to, stats admin, stats auth, "
        "stats enable, stats hide-version, stats http-request, stats realm, stats refresh, stats scope, "
        "stats show-desc, stats show-legends, stats show-node, stats show-version, stats uri, unique-id-format",
    "whether the backend runs at all": "disabled, enabled, be-unpublished, bind-process",
    "forwards without any server": "dispatch, transparent, option transparent",
    "finds a server by its address and port, which are the same": "persist rdp-cookie",
    "checks SPOE agents, which clients do not reach": "option spop-check",
}


def keywords_of(rows, irrelevant):
    return {word for text in [*(row.keywords for row in rows), *irrelevant.values()] for word in text.split(", ")}
