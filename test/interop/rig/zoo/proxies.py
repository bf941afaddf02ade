"""Lists realistic HAProxy configurations for the zoo test, which runs shoal with many real server programs. Each
configuration includes the lines that docs/reference/haproxy-configuration.md asks for."""

# This is Debian's /etc/haproxy/haproxy.cfg without its ciphers and error files, plus a frontend and a backend.
DEBIAN = """
global
    log /dev/log local0
    log /dev/log local1 notice
    chroot /var/lib/haproxy
    stats socket @SOCKET@ mode 660 level admin
    stats timeout 30s
    user haproxy
    group haproxy
    ca-base /etc/ssl/certs
    crt-base /etc/ssl/private
    ssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets
    lua-load @HOLD@
    @GLOBAL@

defaults @DEFAULTS_NAME@
    log global
    mode @MODE@
    option dontlognull
    timeout connect 5000
    timeout client 50000
    timeout server 50000
    @DEFAULTS@

frontend www @FROM@
    bind 127.0.0.1:@HTTP@
    default_backend web
    @FRONTEND@

backend web @FROM@
    @HOLD_LINES@
    @BACKEND@
"""
# This rule makes requests wait while the backend has no server. It deliberately has the form that earlier releases
# recommended, which must keep working. Other tests cover the current form in packaging/haproxy.cfg.
HOLD = "lua.shoal_hold if { nbsrv le 1 } { be_conn_free eq 0 } !{ stopping } { be_conn lt 1000 }"
HOLD_LINES = {"http": f"http-request {HOLD}", "tcp": f"tcp-request inspect-delay 6s\n    tcp-request content {HOLD}"}
CHECK = "check inter 500ms fastinter 200 downinter 200 rise 1 fall 3"


class Proxy:
    """One HAProxy configuration, given as lines to insert into the sections of DEBIAN.

    - `options` is the sidecar's setting haproxy.server_options.
    - `takes` lists the protocols of which a server must support one.
    - `refused` is set if no task can work with this configuration. It is a regular expression for the error that the
      task must receive."""

    def __init__(self, name, backend="", defaults="", in_global="", frontend="", options=None, mode="http",
                 takes=("http",), refused=None, named=False, changes=(), method="auto"):
        self.name, self.mode, self.takes, self.refused, self.changes = name, mode, takes, refused, changes
        self.settings = {"method": method, **({"server_options": options} if options else {})}
        self.parts = {"BACKEND": backend, "GLOBAL": in_global, "FRONTEND": frontend, "MODE": mode,
                      "DEFAULTS": defaults + ("\n    option idle-close-on-response" if mode == "http" else ""),
                      "HOLD_LINES": HOLD_LINES[mode], "DEFAULTS_NAME": "usual" if named else "",
                      "FROM": "from usual" if named else ""}

    def text(self, **places):
        text = DEBIAN
        for old, new in self.changes:
            assert old in text, old
            text = text.replace(old, new)
        for word, value in {**self.parts, **places}.items():
            text = text.replace(f"@{word}@", value)
        return text


PROXIES = [
    Proxy("debian"),
    # These configurations vary load balancing and stickiness.
    Proxy("cookie", "cookie SERVER insert indirect nocache\n    balance roundrobin"),
    Proxy("cookie_dynamic", "cookie SERVER insert indirect nocache dynamic\n    dynamic-cookie-key zoo"),
    Proxy("stick_table", "stick-table type ip size 10k expire 10m\n    stick on src"),
    Proxy("leastconn", "balance leastconn\n    http-reuse always"),
    Proxy("uri_hash", "balance uri\n    hash-type consistent"),
    Proxy("source_slots", "balance source\n    server-template shoal- 1-4 127.0.0.1:1 disabled check inter 500ms"),
    # These configurations vary limits, connection handling and the layout of sections.
    Proxy("maxconn", "timeout queue 5s", options=f"{CHECK} maxconn 2"),
    Proxy("no_check", options="maxconn 500"),
    Proxy("closes", defaults="option http-server-close\n    option forwardfor\n    http-reuse never"),
    Proxy("named_defaults", "option redispatch", defaults="retries 2\n    compression algo gzip", named=True),
    Proxy("listen", changes=[("frontend www", "frontend other"), ("127.0.0.1:@HTTP@", "127.0.0.1:@OTHER@"),
                             ("backend web @FROM@", "listen web\n    bind 127.0.0.1:@HTTP@")]),
    # These configurations vary the health checks.
    Proxy("httpchk", "option httpchk GET /\n    http-check expect status 200"),
    Proxy("httpchk_host", "option httpchk\n    http-check send meth HEAD uri / ver HTTP/1.1 hdr Host www.example.com"),
    Proxy("tcp_check", "option tcp-check\n    tcp-check connect"),
    Proxy("external_check", "option external-check\n    external-check command /bin/true", options="maxconn 500",
          # The options omit `check`, because adding a checked server to such a backend crashes HAProxy. Without
          # `noepoll`, HAProxy 2.6 returns 502 while it forks for a check.
          in_global="external-check\n    insecure-fork-wanted\n    noepoll"),
    Proxy("httpchk_fails", "option httpchk GET /\n    http-check expect status 418",
          refused="check of .* fails: .*status"),
    # These configurations vary the protocol between HAProxy and the servers.
    Proxy("tls", options=f"{CHECK} ssl verify none", takes=["https"]),
    Proxy("tls_h2", options=f"{CHECK} ssl verify none alpn h2", takes=["https_h2"]),
    Proxy("tls_ca_file", options=f"{CHECK} ssl verify required ca-file /etc/ssl/certs/ca-certificates.crt",
          takes=["https"], refused="ca-certificates.crt.*(chroot|not loaded)"),
    Proxy("h2", options=f"{CHECK} proto h2", takes=["h2"]),
    Proxy("send_proxy", options=f"{CHECK} send-proxy", takes=["proxy"]),
    # FastCGI needs `server-template`, because HAProxy does not start if a fcgi-app has no server. Keep-alive is off,
    # because each open connection occupies one of php-fpm's processes.
    Proxy("fastcgi", "use-fcgi-app php\n    server-template shoal- 1-4 127.0.0.1:1 disabled check proto fcgi",
          method="slots", takes=["fcgi"],
          changes=[("frontend www", "fcgi-app php\n    docroot @DIR@\n    index index.php\n"
                    "    no option keep-conn\n\nfrontend www")]),
    # This configuration serves an error page while the backend is empty.
    Proxy("sorry", frontend="http-request lua.shoal_hold_at_start web if { nbsrv(web) lt 1 } !{ stopping }\n"
          "    use_backend sorry if { nbsrv(web) lt 1 } !{ stopping }",
          changes=[("\nbackend web", "\nbackend sorry\n    http-request return status 503\n\nbackend web")]),
    # These configurations use TCP mode.
    Proxy("tcp", mode="tcp", takes=["http", "https", "redis", "pgsql"]),
    Proxy("redis_check", "option redis-check", mode="tcp", takes=["redis"]),
    Proxy("pgsql_check", "option pgsql-check user postgres", mode="tcp", takes=["pgsql"]),
    Proxy("mysql_check", "option mysql-check user haproxy", mode="tcp", refused="check of .* fails: .+"),
    # With these configurations, shoal must refuse every task.
    Proxy("static_rr", "balance static-rr", refused="balance.*server-template"),
    Proxy("disabled", "disabled", refused="disabled"),
    Proxy("another_pool", changes=[("default_backend web", "default_backend app"), ("backend web", "backend app")],
          refused="no backend `web`.*: app"),
    Proxy("level_operator", changes=[("level admin", "level operator")], refused="level admin"),
]
