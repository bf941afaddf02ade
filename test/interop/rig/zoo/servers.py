"""Lists real server programs, with their usual command lines, that the zoo test runs as workers of `shoal task`."""

CERTIFICATE = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost "
               "-days 2 -keyout key.pem -out cert.pem 2>openssl.log")


class Server:
    """One server program, and the result that is expected when shoal runs it.

    - `prepare` is a shell command that runs before `command`.
    - `speaks` lists the protocols that the server supports.
    - `posts` is true if the server accepts POST requests.
    - `refused` is set if this command cannot work under shoal. It is a regular expression for the error that the task
      must report.

    Both commands, and the servers' files in zoo/, may contain @PORT@ (the port of task.listen), @OWN@ (a port that
    shoal was not told about) and @DIR@ (the working directory)."""

    def __init__(self, name, command, speaks=("http",), refused=None, posts=True, prepare=None, **worker):
        self.name, self.speaks, self.refused, self.posts, self.prepare = name, speaks, refused, posts, prepare
        self.worker = {"command": command if isinstance(command, list) else command.split(), **worker}


def reserve(name, command, **more):
    """Returns a Server that binds a port that shoal has reserved, instead of inheriting a listening socket."""
    return Server(name, command, socket="reserve", **more)


def shell(text):
    return ["/bin/sh", "-c", text]


# uWSGI closes the connection after each response without announcing it. We add `Connection: close` so that HAProxy does
# not try to reuse the connection.
UWSGI = ["uwsgi", "--plugin", "python3", "--wsgi-file", "app.py", "--callable", "app", "--master", "--die-on-term",
         "--add-header", "Connection: close"]
# This pattern matches the task's error for a worker that listens on a different port than shoal expects.
ELSEWHERE = r"listens_on.*@OWN@"

SERVERS = [
    # These servers inherit a listening socket from shoal.
    Server("gunicorn", "gunicorn -w 2 app:app", signal_scope="leader"),
    Server("gunicorn_exec", shell("exec gunicorn -w 1 app:app")),
    Server("uvicorn_dumb_init", "dumb-init uvicorn --fd {fd} app:asgi"),
    Server("hypercorn", "hypercorn --bind fd://{fd} app:asgi", speaks=["http", "h2"]),
    Server("unicorn", "unicorn config.ru"),
    Server("puma_activated", "puma -b tcp://0.0.0.0:{port} config.ru"),
    Server("node", "node server.js fd"),
    Server("node_cluster_tini", "tini -- node server.js fd cluster"),
    Server("uwsgi_fd", [*UWSGI, "--http-socket", "fd://{fd}"]),
    Server("uvicorn_timeout", "timeout 1h uvicorn --fd {fd} app:asgi"),
    Server("gunicorn_tls", "gunicorn --certfile cert.pem --keyfile key.pem app:app", speaks=["https"],
           prepare=CERTIFICATE),
    Server("gunicorn_proxy_protocol", "gunicorn --proxy-protocol --proxy-allow-from * app:app", speaks=["proxy"]),
    # These servers bind a port that shoal has reserved for them.
    reserve("http_server", "python3 -m http.server {port}", posts=False),
    reserve("gunicorn_tini", "tini -- gunicorn -b 0.0.0.0:{port} app:app"),
    reserve("gunicorn_no_exec", shell("gunicorn -b 0.0.0.0:$SHOAL_PORT app:app; echo ended")),
    reserve("uvicorn", "uvicorn --host 0.0.0.0 --port {port} app:asgi"),
    reserve("waitress", "waitress-serve --port={port} app:app"),
    reserve("puma", "puma -p {port} config.ru"),
    reserve("npm_start", "npm start -- {port}"),
    reserve("node_cluster", "node server.js {port} cluster"),
    reserve("caddy", "caddy run"),
    reserve("nginx", ["nginx", "-c", "@DIR@/nginx.conf", "-g", "daemon off;"], stop_signal="SIGQUIT",
            signal_scope="leader"),
    reserve("nginx_h2", ["nginx", "-c", "@DIR@/nginx-h2.conf", "-g", "daemon off;"], speaks=["https", "https_h2"],
            prepare=CERTIFICATE, stop_signal="SIGQUIT", signal_scope="leader"),
    reserve("apache2", "apache2 -f @DIR@/apache2.conf -DFOREGROUND", stop_signal="SIGWINCH", signal_scope="leader"),
    reserve("apache2ctl", "env APACHE_ENVVARS=none APACHE_RUN_DIR=@DIR@ APACHE_LOCK_DIR=@DIR@ "
            "apache2ctl -f @DIR@/apache2.conf -DFOREGROUND", stop_signal="SIGWINCH"),
    reserve("lighttpd", "lighttpd -D -f lighttpd.conf", stop_signal="SIGINT"),
    reserve("php_fpm_nginx_supervisord", "supervisord -n -c supervisord.conf", signal_scope="leader",
            ready="http:/"),  # Readiness needs an HTTP check, because nginx accepts connections before php-fpm does.
    reserve("php_fpm", "php-fpm8.2 -F -y php-fpm.conf", speaks=["fcgi"], signal_scope="leader", stop_signal="SIGQUIT"),
    reserve("php_own", "php -S 0.0.0.0:{port} index.php"),
    reserve("uwsgi", [*UWSGI, "--http-socket", ":{port}"]),
    reserve("java", "java Server {port}", prepare="ecj -17 -proc:none Server.java"),
    reserve("redis", "redis-server --port {port} --protected-mode no", speaks=["redis"]),
    reserve("postgres", "/usr/lib/postgresql/15/bin/postgres "
            "-D @DIR@/data -p {port} -h 0.0.0.0 -c unix_socket_directories=", speaks=["pgsql"], stop_signal="SIGINT",
            signal_scope="leader",
            prepare="/usr/lib/postgresql/15/bin/initdb -U postgres -N -A trust -D data && "
            "echo host all all all trust >>data/pg_hba.conf"),
    # These commands cannot work, and the task must explain why.
    Server("gunicorn_no_exec_passed", shell("gunicorn -b 127.0.0.1:@OWN@ app:app; echo ended"), refused=ELSEWHERE),
    Server("gunicorn_tini_passed", "tini -- gunicorn -b 127.0.0.1:@OWN@ app:app", refused=ELSEWHERE),
    Server("node_own_port", "node server.js @OWN@", refused=ELSEWHERE),
    Server("caddy_own_port", "caddy run --config Caddyfile.own", refused=ELSEWHERE),
    Server("supervisord_own_port", "supervisord -n -c supervisord.own.conf", refused=ELSEWHERE),
    Server("port_with_pass", "node server.js {port}", refused=r"worker\.socket.*reserve", socket="pass"),
    Server("npm_start_passed", "npm start -- fd", refused="descriptor 3.*npm|npm.*descriptor 3"),
    reserve("nginx_daemon", "nginx -c @DIR@/nginx.conf", refused="background"),
    reserve("gunicorn_daemon", "gunicorn -D -b 0.0.0.0:{port} app:app", refused="background"),
    reserve("uvicorn_on_localhost", "uvicorn --port {port} app:asgi", refused="not only on loopback"),
    reserve("other_port", "node server.js @OWN@", refused=r"SHOAL_PORT.*@OWN@"),
]

# These servers run without the settings worker.socket and task.listen, so shoal must find out where they listen.
WITHOUT_FLAGS = [
    # "uwsgi" is excluded, because it adopts any inherited socket and serves the uwsgi protocol on it instead of HTTP.
    *(server for server in SERVERS if not server.refused and server.name != "uwsgi"),
    Server("npm_reads_port", "npm start"),
    Server("node_inspected", "node --inspect -e http.createServer((_,a)=>a.end('hello')).listen(@OWN@)"),
    Server("gunicorn_reads_port", "tini -- gunicorn app:app"),
    Server("puma_reads_port", "puma config.ru"),
    Server("puma_own_port", "puma -p @OWN@ config.ru"),
    Server("java_own_port", "java Server @OWN@", prepare="ecj -17 -proc:none Server.java"),
]
