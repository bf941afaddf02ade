"""Generates random valid configuration files for HAProxy and shoal, with varied whitespace, comments and encodings."""
import re

# The generator picks at most one entry from each inner list. The lists are in the order that HAProxy expects, and a `;`
# in an entry stands for a line break.
GLOBAL = [["stats socket {dir}/a.sock mode 660 level admin", "stats socket '{dir}/a.sock' mode 666",
           "stats socket 127.0.0.1:9999 level admin"], ["chroot /var/empty"], ["user nobody"], ["zero-warning"],
          ["default-path config"], ["hard-stop-after 5m"], ["setenv WORD SECRET"]]
DEFAULT_SERVER = [["inter 3s rise 2", "check"], ["maxconn 9"], ["on-marked-down shutdown-sessions"], ["tcp-ut 9s"],
                  ["ssl verify none", "send-proxy"]]
OPTIONS = [["balance source", "balance static-rr", "balance leastconn", "balance source;hash-type map-based sdbm"],
           ["option redispatch"], ["timeout tunnel 2h"], ["option persist"], ["option httpchk GET /up"]]
CONTENT_RULES = [["tcp-request content accept if LOCALHOST"], ["tcp-request content reject if { nbsrv eq 0 }"],
                 ["stick-table type ip size 1k;stick on src"]]
HTTP_RULES = [["cookie S insert indirect"], ["retry-on 503"], ["stats auth me:SECRET"], ["http-response del-header B"],
              ["http-request allow if LOCALHOST"], ['http-request set-header A "x # y"'],
              ["redirect scheme https if !{ ssl_fc } or LOCALHOST", "redirect prefix /a unless { ssl_fc }"]]
FRONTEND_RULES = [["tcp-request connection reject if { src 10.0.0.9 }"],
                  ["monitor-uri /up;acl dead nbsrv(web) lt 1;monitor fail if dead"],
                  ["http-request set-var(txn.n) str(web),nbsrv", "http-request set-header N %[nbsrv(api)]"],
                  ["http-request deny if { path /private }"], ["redirect prefix /b if LOCALHOST"],
                  ["use_backend api if { nbsrv(web) eq 0 }", "use_backend %[path] if { path,nbsrv gt 0 }"]]
SETTINGS = ['role = "sidecar"', '[haproxy];backend = "web";backends = [;"web", "api",;"db.example",;]',
            "haproxy.eject = true;haproxy.backend.web.server_options = 'check';[log];level = 'info'",
            '[haproxy.pool."db.example"];eject = true;[haproxy];method = "slots"', "haproxy = { eject = true }"]


def some(chance, rows):
    return [chance.choice(row) for row in rows if chance.random() < 0.4]


def default_server(chance):
    return [" ".join(["default-server", *words]) for words in [some(chance, DEFAULT_SERVER)] if words]


def backend(chance, rules):
    words = " ".join(some(chance, [["check"], ["weight 2"], ['"maxconn" 7']]))
    servers = [f"server s{number} 127.0.0.1:{81 + number} {words}" for number in range(chance.randrange(3))]
    parts = [some(chance, OPTIONS), some(chance, rules),
             default_server(chance) + servers + some(chance, [["server page 127.0.0.1:89 backup"]])]
    chance.shuffle(parts)
    return [f".if version_atleast(2.4);{line};.endif" if chance.random() < 0.1 else line
            for part in parts for line in part]


def sections(chance, folder):
    """Returns the sections of a random haproxy.cfg, each as a list of lines."""
    proxies = [["frontend www", "mode http", "bind :8080", *some(chance, FRONTEND_RULES), "default_backend web"],
               ["listen db.example", "bind :5432", *backend(chance, CONTENT_RULES)],
               *([f"backend {name}", "mode http", *backend(chance, CONTENT_RULES + HTTP_RULES)]
                 for name in ("web", "api"))]
    chance.shuffle(proxies)
    found = [["global", "httpclient.ssl.verify none", *some(chance, GLOBAL)],
             ["defaults", "timeout client 9s;timeout server 9s;timeout connect 1s", *some(chance, OPTIONS[1:4]),
              *default_server(chance)], *proxies]
    return [";".join(lines).replace("{dir}", folder).split(";") for lines in found]


class Habits:
    """A random style for a file, which consists of its encoding, indentation and line endings."""

    def __init__(self, chance, encodings):
        self.chance, self.encoding = chance, chance.choice(encodings)
        self.indentation = chance.choice(["", "  ", "    ", "\t", "\t  "])
        self.endings = chance.choice([["\n"], ["\r\n"], ["\n", "\r\n"]])

    def comment(self):
        return f"# Gr\xfc\xdfe {self.chance.getrandbits(40)}: don't \"touch\" nbsrv(web) [haproxy]"

    def save(self, parts):
        chance, lines = self.chance, []
        for part in parts:
            for number, line in enumerate(part):
                indentation = self.indentation if number else ""
                lines += chance.choice([[], [], [], [""], [" \t"], [indentation + self.comment()]])
                line = line if "#" in line else re.sub(" ", lambda _: chance.choice([" ", " ", "\t", "   "]), line)
                lines.append(indentation + line + chance.choice(["", "", "  ", "\t" + self.comment()]))
        text = "".join(line + chance.choice(self.endings) for line in lines)
        return (text.rstrip("\r\n") if chance.random() < 0.2 else text).encode(self.encoding)
