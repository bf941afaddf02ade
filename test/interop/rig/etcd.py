"""Runs real etcd clusters for tests, on free ports of 127.0.0.1.

`scene` is the test's fixture, which kills every process when the test ends. Examples:

    cluster = etcd.Cluster(scene)                     # Starts one node, and waits until it serves.
    cluster = etcd.Cluster(scene, 3)                  # Starts three nodes.
    cluster = etcd.Cluster(scene, tls=etcd.Certificates(scene), client_certificates=True)
    cluster = etcd.Cluster(scene, options=etcd.jwt_options(scene, 3))      # Authentication tokens expire after 3 s.

    scene.sidecar(haproxy, more=cluster.settings())   # Starts a sidecar that uses the cluster.
    cluster.put("/services/backend/a", "127.0.0.1:80", lease=cluster.grant(10))
    cluster.get("/services/backend/")                 # Returns {key: value}.
    watch = cluster.watch("/services/backend/")       # watch.events() lists the changes.
    cluster.leader().kill()                           # Nodes also have freeze(), thaw() and start().

Two classes model a setup without shoal. Backend takes the role of a task, and ControlledHAProxy that of a sidecar:

    backend = etcd.Backend(cluster, "web-1")          # Serves HTTP, and registers itself in etcd.
    haproxy = etcd.ControlledHAProxy(cluster)         # Rewrites haproxy.cfg and reloads at each change in etcd.
    etcd.wait_served(haproxy, backend)                # Waits until the server is in rotation.

The election timeout is only half a second, to keep the tests fast."""
import base64
import contextlib
import functools
import http.client
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import urllib.error
import urllib.request

from rig import POOL, PROGRAMS, PYTHON, Failure, HAProxy, Log, check, descriptors_of, free_port, is_running, wait_until

HEARTBEAT_MS, ELECTION_MS = 50, 500
KEYS_AT_ONCE = 5000  # put_many() writes this many keys per transaction. etcd's default limit is 128.
PREFIX = "/services/backend/"  # This is shoal's default prefix, which etcd_controller.py also watches.
# This is etcdctl's timeout. It must exceed the 7 s that a node without a quorum takes to return an error.
ANSWER_SECONDS = 10


@functools.cache
def version():
    """Returns the version of the installed etcd as a tuple, such as (3, 4, 23)."""
    said = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=True).stdout
    return tuple(map(int, re.search(r"etcd Version: (\d+)\.(\d+)\.(\d+)", said).groups()))


def jwt_options(scene, ttl):
    """Returns flags for `Cluster(options=...)` that make etcd issue JWTs, which expire after `ttl` seconds.

    Using a token does not extend its life. etcd rounds the expiry time down to a whole second, so a token may expire up
    to a second early."""
    private, public = scene.path("jwt.key"), scene.path("jwt.pub")
    if not os.path.exists(public):
        _openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", private)
        _openssl("ec", "-in", private, "-pubout", "-out", public)
    return ["--auth-token", f"jwt,pub-key={public},priv-key={private},sign-method=ES256,ttl={ttl}s"]


def range_of(prefix):
    """Returns the fields of a JSON gateway request that select all keys with `prefix`."""
    bounds = {"key": prefix, "range_end": prefix[:-1] + chr(ord(prefix[-1]) + 1)}
    return {name: base64.b64encode(key.encode()).decode() for name, key in bounds.items()}


class Certificates:
    """Creates a test CA, a server certificate for 127.0.0.1 and localhost, and client certificates on demand.

    With `server_usage_only`, the server certificate is not valid for client authentication, as is common in
    production."""

    def __init__(self, scene, name="etcd-tls", server_usage_only=True):
        self._folder = scene.path(name)
        os.makedirs(self._folder, exist_ok=True)
        self.ca_file = self._path("ca.crt")
        _openssl("req", "-x509", *self._new_key("ca"), "-days", "30", "-subj", "/CN=shoal test authority",
                 "-addext", "basicConstraints=critical,CA:TRUE", "-out", self.ca_file)
        usage = "serverAuth" if server_usage_only else "serverAuth,clientAuth"
        self.server = self.issue("server", usage, "subjectAltName=IP:127.0.0.1,DNS:localhost")

    def client(self, name):
        """Returns (certificate file, key file) for a new client. etcd uses the common name `name` as the user name."""
        return self.issue(name, "clientAuth")

    def issue(self, name, usage, extension="", days=30):
        request, certificate, extensions = self._path(f"{name}.csr"), self._path(f"{name}.crt"), self._path("ext")
        with open(extensions, "w", encoding="ascii") as f:
            f.write(f"extendedKeyUsage={usage}\n{extension}\n")
        _openssl("req", "-new", *self._new_key(name), "-subj", f"/CN={name}", "-out", request)
        _openssl("x509", "-req", "-in", request, "-CA", self.ca_file, "-CAkey", self._path("ca.key"),
                 "-CAcreateserial", "-days", str(days), "-extfile", extensions, "-out", certificate)
        return certificate, self._path(f"{name}.key")

    def _new_key(self, name):
        curve = "ec_paramgen_curve:prime256v1"
        return "-newkey", "ec", "-pkeyopt", curve, "-nodes", "-keyout", self._path(f"{name}.key")

    def _path(self, name):
        return os.path.join(self._folder, name)


class Node:
    """Runs one etcd node. After `kill` or `stop`, `start` restarts the node with its existing data."""

    def __init__(self, cluster, name, options):
        self.cluster, self.name, self._options = cluster, name, options
        self.port, self.peer_port = free_port(), free_port()
        self.url = f"{cluster.scheme}://{self.address}"
        self.peer_url = f"http://127.0.0.1:{self.peer_port}"
        self.folder = cluster.scene.path(f"{name}.data")
        self.program = None

    @property
    def address(self):
        return f"{self.cluster.host}:{self.port}"

    @property
    def log(self):
        return Log(self.cluster.scene.path(f"{self.name}.log"))

    def start(self, wait=True):
        """Starts the node. If `wait` is true, waits until it serves, which requires a quorum."""
        check(self.program is None or not self.program.running(), f"{self.name} runs already")
        cluster = self.cluster
        argv = ["etcd", "--name", self.name, "--data-dir", self.folder, "--logger", "zap", "--log-outputs", "stderr",
                "--log-level", "error", "--unsafe-no-fsync",  # A busy disk must not cause elections.
                "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                "--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url,
                "--initial-cluster", cluster.initial, "--initial-cluster-token", cluster.name,
                "--heartbeat-interval", HEARTBEAT_MS, "--election-timeout", ELECTION_MS,
                # Use the cheapest password hashing, because a login takes 60 ms of CPU by default. `options` can
                # override this.
                "--bcrypt-cost", 4,
                # Commit each write at once. If a user is modified twice within one batch (100 ms), etcd 3.5.30 may keep
                # reading the user's older record, and then denies access to root.
                "--backend-batch-limit", 1,
                "--max-txn-ops", KEYS_AT_ONCE, *cluster.tls_options(), *self._options]
        self.program = cluster.scene.run(self.name, argv, env={"PATH": os.environ["PATH"], "GOMAXPROCS": "2"})
        if wait:
            self.wait_serves()
        return self

    def serves(self):
        """Returns whether the node reports itself as healthy, which requires a quorum."""
        try:
            with urllib.request.urlopen(f"{self.url}/health", timeout=3, context=self.cluster.context()) as answer:
                return json.load(answer)["health"] == "true"
        except (OSError, urllib.error.URLError, ValueError):
            return False

    def answers(self, method, fields, token=None, timeout=1):
        """Sends one request to the JSON gateway, and yields responses until the stream ends, fails or times out."""
        request = urllib.request.Request(f"{self.url}/v3/{method}", json.dumps(fields).encode(),
                                         {"Authorization": token} if token else {})
        with contextlib.suppress(OSError, http.client.HTTPException, ValueError), \
                urllib.request.urlopen(request, timeout=timeout) as lines:
            yield from map(json.loads, lines)

    def ask(self, method, fields, token=None, timeout=1):
        """Sends one request to the JSON gateway. Returns the first response, or None on an error or timeout."""
        return next(self.answers(method, fields, token, timeout), None)

    def wait_serves(self, timeout=20):
        wait_until(lambda: self.serves() or not self.running(), timeout, f"{self.name} serves", every=0.03)
        check(self.running(), f"{self.name} did not start:\n{self.log.tail()}")

    def running(self):
        return self.program is not None and self.program.running()

    def kill(self):
        self.program.kill()

    def stop(self, timeout=15):
        return self.program.stop(timeout)

    def freeze(self):
        """Suspends the node. Its connections stay open but silent, as in a network outage."""
        self.program.signal(signal.SIGSTOP)

    def thaw(self):
        self.program.signal(signal.SIGCONT)


def connected_node(cluster, pid):
    """Returns the etcd node to which process `pid` is connected, or None."""
    inodes = {target[8:-1] for target in descriptors_of(pid) if target.startswith("socket:[")}
    with open(f"/proc/{pid}/net/tcp", encoding="ascii") as f:
        rows = [line.split() for line in f.readlines()[1:]]
    # TCP state 01 is ESTABLISHED.
    ports = {int(row[2].split(":")[1], 16) for row in rows if row[9] in inodes and row[3] == "01"}
    return next((node for node in cluster.nodes if node.port in ports), None)


class Watch:
    """Parses the output of a running `etcdctl watch`."""

    def __init__(self, program):
        self.program = program

    def events(self):
        """Returns the events so far in order, each as ("PUT", key, value) or ("DELETE", key, "")."""
        found = []
        for line in self.program.log.text().splitlines():
            try:
                answer = json.loads(line)
            except ValueError:
                continue  # The line is incomplete, or is an error message.
            for event in answer.get("Events") or []:
                kind = "DELETE" if event.get("type") in (1, "DELETE") else "PUT"
                found.append((kind, text_of(event["kv"]["key"]), text_of(event["kv"].get("value", ""))))
        return found

    def wait_for(self, *event, timeout=10):
        """Waits for an event whose tuple begins with the given values, as in `wait_for("DELETE", key)`."""
        return wait_until(lambda: next((e for e in self.events() if e[:len(event)] == event), None), timeout,
                          f"`etcdctl watch` shows {' '.join(event)}", every=0.03)

    def kill(self):
        self.program.kill()


class Cluster:
    """Runs an etcd cluster of `size` nodes, which listen for clients on the address `host`.

    `options` are extra command-line arguments for each node. If `tls` is a Certificates object, the nodes require TLS.
    With `client_certificates`, they also require a client certificate."""

    def __init__(self, scene, size=1, name="etcd", tls=None, client_certificates=False, options=(), start=True,
                 host="127.0.0.1"):
        self.scene, self.name, self.tls, self._client_certificates = scene, name, tls, client_certificates
        self.scheme, self.host = "https" if tls else "http", host
        self.user = None  # Once authentication is enabled, this is the (name, password) that etcdctl uses.
        self._own_certificate = tls.client("root") if client_certificates else None
        self.nodes = [Node(self, f"{name}{number + 1}", options) for number in range(size)]
        self.initial = ",".join(f"{node.name}={node.peer_url}" for node in self.nodes)
        self._watches = 0
        if start:
            self.start()

    def start(self):
        """Starts all stopped nodes before waiting for any, because no node serves without a quorum."""
        for node in self.nodes:
            if not node.running():
                node.start(wait=False)
        for node in self.nodes:
            node.wait_serves()
        return self

    def stop(self):
        for node in self.nodes:
            if node.running():
                node.thaw()
                node.kill()

    @property
    def endpoints(self):
        return [node.url for node in self.nodes]

    def settings(self, gossip=False, **more):
        """Returns the settings that make shoal use this cluster. They disable gossip unless `gossip` is true."""
        etcd = {"endpoints": self.endpoints, **more}
        if self.tls:
            etcd.setdefault("ca_file", self.tls.ca_file)
        return {"etcd": etcd, "gossip": {} if gossip else {"enabled": False}}

    def tls_options(self):
        if not self.tls:
            return []
        certificate, key = self.tls.server
        options = ["--cert-file", certificate, "--key-file", key]
        return [*options, "--client-cert-auth", "--trusted-ca-file", self.tls.ca_file] if self._client_certificates \
            else options

    def context(self):
        """Returns the SSL context for urllib's requests to the cluster, or None if the cluster does not use TLS."""
        if not self.tls:
            return None
        context = ssl.create_default_context(cafile=self.tls.ca_file)
        if self._own_certificate:
            context.load_cert_chain(*self._own_certificate)
        return context

    # --- etcdctl

    def _argv(self, words, nodes=None):
        running = [node.url for node in nodes or self.nodes if nodes or node.running()]
        argv = ["etcdctl", "--endpoints", ",".join(running), "--command-timeout", f"{ANSWER_SECONDS}s"]
        if self.tls:
            argv += ["--cacert", self.tls.ca_file]
        if self._own_certificate:
            argv += ["--cert", self._own_certificate[0], "--key", self._own_certificate[1]]
        elif self.user:
            argv += ["--user", ":".join(self.user)]
        return [*argv, *map(str, words)]

    def ctl(self, *words, nodes=None, stdin=""):
        """Runs etcdctl with the arguments `words` against `nodes` (default: all running nodes).

        Returns its stdout, or raises Failure with its error message."""
        done = subprocess.run(self._argv(words, nodes), capture_output=True, text=True, check=False, input=stdin,
                              timeout=ANSWER_SECONDS + 10, env=_ctl_environment())
        if done.returncode != 0:
            raise Failure(f"etcdctl {' '.join(map(str, words))}: {done.stderr or done.stdout}")
        return done.stdout

    def put(self, key, value, lease=None):
        self.ctl("put", *([f"--lease={lease}"] if lease else []), "--", key, value)

    def put_many(self, pairs):
        """Writes many (key, value) pairs in batches of KEYS_AT_ONCE."""
        pairs = list(pairs)
        for first in range(0, len(pairs), KEYS_AT_ONCE):
            puts = "".join(f"put {json.dumps(key)} {json.dumps(value)}\n"
                           for key, value in pairs[first:first + KEYS_AT_ONCE])
            self.ctl("txn", stdin=f"\n{puts}\n\n")

    def get(self, prefix=PREFIX, stale=False, nodes=None):
        """Returns {key: value} for all keys with `prefix`. With `stale`, the read is local and needs no quorum."""
        words = ["get", "--prefix", prefix, "-w", "json"] + (["--consistency=s"] if stale else [])
        answer = self._range_by_gateway(prefix, stale, nodes) or json.loads(self.ctl(*words, nodes=nodes))
        return {text_of(kv["key"]): text_of(kv.get("value", "")) for kv in answer.get("kvs", [])}

    def _range_by_gateway(self, prefix, stale, nodes):
        """Reads keys through the JSON gateway, because tests poll often and each etcdctl run takes 30 ms of CPU.

        Returns None if the caller must fall back to etcdctl: with TLS or authentication, or if the first node does not
        respond."""
        running = nodes or [node for node in self.nodes if node.running()]
        if self.tls or self.user or not prefix or not running:
            return None
        return running[0].ask("kv/range", {**range_of(prefix), "serializable": stale}, timeout=0.3)

    def delete(self, key, prefix=False):
        self.ctl("del", *(["--prefix"] if prefix else []), "--", key)

    def grant(self, seconds):
        """Creates a lease, and returns its ID in hexadecimal."""
        return self.ctl("lease", "grant", seconds).split()[1]

    def revoke(self, lease):
        self.ctl("lease", "revoke", lease)

    def keep_alive(self, lease):
        """Starts and returns a process that keeps `lease` alive until the process is killed."""
        return self.scene.run(f"keep-alive-{lease}", self._argv(["lease", "keep-alive", lease]), env=_ctl_environment())

    def leases(self):
        return self.ctl("lease", "list").split()[3:]

    def watch(self, prefix=PREFIX, revision=None):
        """Watches `prefix` from `revision`. By default, the watch sees every change made after this call."""
        self._watches += 1
        revision = revision or self.revision() + 1
        words = ["watch", "--prefix", "--rev", revision, "-w", "json", prefix]
        return Watch(self.scene.run(f"{self.name}-watch-{self._watches}", self._argv(words), env=_ctl_environment()))

    # --- Cluster administration

    def status(self):
        """Returns a dict from each responding node to its `etcdctl endpoint status`."""
        answers = json.loads(self.ctl("endpoint", "status", "-w", "json"))
        return {node: a["Status"] for node in self.nodes for a in answers if a["Endpoint"] == node.url}

    def leader(self):
        def ask():
            try:
                status = self.status()
            except Failure:
                return None  # An election is in progress, or a node has just stopped.
            return next((node for node, s in status.items() if s["header"]["member_id"] == s.get("leader")), None)
        return wait_until(ask, 15, f"{self.name} has a leader", every=0.1)

    def revision(self):
        return json.loads(self.ctl("get", PREFIX, "-w", "json"))["header"]["revision"]

    def compact(self, revision=None):
        """Discards the history before `revision` (default: the current revision), and returns that revision."""
        revision = revision or self.revision()
        self.ctl("compact", revision)
        return revision

    def lose_quorum(self):
        """Freezes the smallest majority of nodes, including the leader, and returns the frozen nodes."""
        leader = self.leader()
        frozen = [leader, *[node for node in self.nodes if node is not leader]][:len(self.nodes) // 2 + 1]
        for node in frozen:
            node.freeze()
        return frozen

    def snapshot(self, name="etcd.snapshot"):
        path = self.scene.path(name)
        self.ctl("snapshot", "save", path, nodes=self.nodes[:1])
        return path

    def restore(self, snapshot):
        """Restarts all nodes from `snapshot`, which makes the cluster's revision go backwards."""
        self.stop()
        # etcd 3.5 added etcdutl, and 3.6 removed `snapshot restore` from etcdctl.
        tool = os.environ.get("SHOAL_TEST_PARTNER", "") + "/usr/bin/etcdutl" if version() >= (3, 5) else "etcdctl"
        for node in self.nodes:
            shutil.rmtree(node.folder)
            done = subprocess.run([tool, "snapshot", "restore", snapshot, "--name", node.name, "--data-dir",
                                   node.folder, "--initial-cluster", self.initial, "--initial-cluster-token", self.name,
                                   "--initial-advertise-peer-urls", node.peer_url],
                                  capture_output=True, text=True, check=False, env=_ctl_environment())
            check(done.returncode == 0, f"{tool} snapshot restore: {done.stderr}")
        return self.start()

    def add_user(self, name, password, prefix=PREFIX, permission="readwrite"):
        """Adds a user with access to the keys under `prefix`. The first call also enables authentication."""
        first = self.user is None
        if first:
            self.ctl("user", "add", "root:of-the-test")
        self.ctl("user", "add", f"{name}:{password}")
        self.ctl("role", "add", name)
        self.ctl("role", "grant-permission", name, "--prefix=true", permission, prefix)
        self.ctl("user", "grant-role", name, name)
        if first:
            self.ctl("user", "grant-role", "root", "root")
            self.ctl("auth", "enable")
            self.user = ("root", "of-the-test")

    def user_settings(self, name, password):
        """Writes the password to a file, and returns the keyword arguments for `settings` that log in as this user."""
        path = self.scene.path(f"password-of-{name}")
        with open(path, "w", encoding="utf-8", opener=lambda p, flags: os.open(p, flags, 0o600)) as f:
            f.write(password + "\n")
        return {"user": name, "password_file": path}


class Backend:
    """Runs etcd_backend.py. `stop` deletes the server's key first, whereas `kill` leaves the key to expire."""

    def __init__(self, cluster, name, ttl=10, linger=2, start=True):
        self.cluster, self.name, self.port, self.program = cluster, name, free_port(), None
        self.key, self.address = PREFIX + name, f"127.0.0.1:{self.port}"
        self._argv = [PYTHON, os.path.join(PROGRAMS, "etcd_backend.py"), "--etcd", ",".join(cluster.endpoints),
                      "--name", name, "--port", self.port, "--ttl", ttl, "--linger", linger]
        if start:
            self.start()

    def start(self):
        self.program = self.cluster.scene.run(self.name, self._argv)
        return self

    def signal(self, number):
        self.program.signal(number)

    def stop(self, timeout=20):
        return self.program.stop(timeout)

    def kill(self):
        self.program.kill()


class ControlledHAProxy(HAProxy):
    """Runs an HAProxy that etcd_controller.py configures, starts and reloads, without a sidecar.

    The controller adds the servers to the tests' usual haproxy.cfg. With `careful`, each new HAProxy process takes over
    the listening sockets. Without it, a reload occasionally resets a connection."""

    def __init__(self, cluster, name="controlled", careful=True, **options):
        super().__init__(cluster.scene, name, hold=False, **options)
        self._template = cluster.scene.path(f"{name}.template")
        os.rename(self.config, self._template)
        with open(self._template, "a", encoding="utf-8") as f:
            f.write("    # servers\n")
        self._argv = [PYTHON, os.path.join(PROGRAMS, "etcd_controller.py"), "--etcd", ",".join(cluster.endpoints),
                      "--template", self._template, "--config", self.config,
                      *(["--take-over", self.socket] if careful else [])]
        self._empty_process = None
        self.start()
        first = self.info().get("Pid")
        self._empty_process = None if self.servers() else first

    def servers(self, pool=POOL):
        """Returns HAProxy's servers, or [] while an initial HAProxy process that has no servers is still running.

        That process keeps accepting connections briefly after a reload, and responds with 503."""
        return [] if self._empty_process and is_running(self._empty_process) else super().servers(pool)

    def start(self, wait=True):
        self.program = self.scene.run(self.name, self._argv)
        if wait:
            wait_until(lambda: self.servers() is not None or not self.program.running(), 10, "HAProxy's runtime socket")
        return self


def served_ports(haproxy, pool=POOL):
    """Returns the ports of all servers in rotation, whether or not shoal added them."""
    return {server.port for server in haproxy.servers(pool) or [] if server.in_rotation}


def wait_served(haproxy, *ports, pool=POOL, timeout=15, exactly=True):
    """Waits until the servers at `ports` are in rotation, and with `exactly`, no others.

    A port is a number or an object with a `port` attribute."""
    wanted = {getattr(port, "port", port) for port in ports}
    try:
        wait_until(lambda: (found := served_ports(haproxy, pool)) == wanted or (not exactly and found > wanted),
                   timeout, f"{haproxy.name} serves {sorted(wanted)}", every=0.03)
    except Failure as failure:
        raise type(failure)(f"{failure}; it has {haproxy.servers(pool)}") from None


def _openssl(*words):
    done = subprocess.run(["openssl", *words], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"openssl {words[0]}: {done.stderr}")


def text_of(field):
    return base64.b64decode(field).decode("utf-8", "replace")


def _ctl_environment():
    return {"PATH": os.environ["PATH"]}
