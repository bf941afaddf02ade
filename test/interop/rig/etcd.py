"""Real etcd for the tests: one node or a cluster of three, on free ports of 127.0.0.1, each with its own data.

    cluster = etcd.Cluster(scene)                     one node, serving when this returns
    cluster = etcd.Cluster(scene, 3)                  three
    cluster = etcd.Cluster(scene, tls=etcd.Certificates(scene), client_certificates=True)
    cluster = etcd.Cluster(scene, options=etcd.jwt_options(scene, 3))      tokens expire after 3 s, once there are users
    scene.sidecar(haproxy, more=cluster.settings())   [etcd] of a shoal, with users and certificates where there are any

    cluster.put("/services/backend/a", "127.0.0.1:80", lease=cluster.grant(10))
    cluster.get("/services/backend/")                 {key: value}
    watch = cluster.watch("/services/backend/")       watch.events() is [("PUT", key, value), ("DELETE", key, "")]
    cluster.leader().kill(); cluster.nodes[0].freeze(), .thaw(), .start()

Backends and a controller that know nothing of shoal, as people have them, to stand where a task or a sidecar could:

    backend = etcd.Backend(cluster, "web-1")          serves HTTP, registers itself
    haproxy = etcd.ControlledHAProxy(cluster)         its servers are written into haproxy.cfg, a reload for each change
    etcd.wait_served(haproxy, backend)                whoever put it there

The scene ends all of it. Elections are fast (half a second), so that no test waits for one.
"""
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
KEYS_AT_ONCE = 5000  # In one transaction of the harness; etcd's own limit is 128.
PREFIX = "/services/backend/"  # shoal's default, and what others' controllers watch.
# What a cluster answers at once. Without a quorum a node needs seven seconds to say so.
ANSWER_SECONDS = 10


@functools.cache
def version():
    """Of the installed etcd: (3, 4, 23)."""
    said = subprocess.run(["etcd", "--version"], capture_output=True, text=True, check=True).stdout
    return tuple(map(int, re.search(r"etcd Version: (\d+)\.(\d+)\.(\d+)", said).groups()))


def jwt_options(scene, ttl):
    """For `Cluster(options=...)`: signed tokens that expire after `ttl` whole seconds, used or not. etcd rounds the end
    down to a second, so a token may last up to a second less."""
    private, public = scene.path("jwt.key"), scene.path("jwt.pub")
    if not os.path.exists(public):
        _openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", private)
        _openssl("ec", "-in", private, "-pubout", "-out", public)
    return ["--auth-token", f"jwt,pub-key={public},priv-key={private},sign-method=ES256,ttl={ttl}s"]


def range_of(prefix):
    """The keys below it, for the JSON gateway."""
    bounds = {"key": prefix, "range_end": prefix[:-1] + chr(ord(prefix[-1]) + 1)}
    return {name: base64.b64encode(key.encode()).decode() for name, key in bounds.items()}


class Certificates:
    """An authority of the test's own, a server's certificate for 127.0.0.1 and localhost, and one for each client. With
    `server_usage_only` the server's is good for nothing else: many real ones are so."""

    def __init__(self, scene, name="etcd-tls", server_usage_only=True):
        self._folder = scene.path(name)
        os.makedirs(self._folder, exist_ok=True)
        self.ca_file = self._path("ca.crt")
        _openssl("req", "-x509", *self._new_key("ca"), "-days", "30", "-subj", "/CN=shoal test authority",
                 "-addext", "basicConstraints=critical,CA:TRUE", "-out", self.ca_file)
        usage = "serverAuth" if server_usage_only else "serverAuth,clientAuth"
        self.server = self.issue("server", usage, "subjectAltName=IP:127.0.0.1,DNS:localhost")

    def client(self, name):
        """(certificate file, key file); `name` is the common name, by which etcd knows its user."""
        return self.issue(name, "clientAuth")

    def issue(self, name, usage, extension=""):
        request, certificate, extensions = self._path(f"{name}.csr"), self._path(f"{name}.crt"), self._path("ext")
        with open(extensions, "w", encoding="ascii") as f:
            f.write(f"extendedKeyUsage={usage}\n{extension}\n")
        _openssl("req", "-new", *self._new_key(name), "-subj", f"/CN={name}", "-out", request)
        _openssl("x509", "-req", "-in", request, "-CA", self.ca_file, "-CAkey", self._path("ca.key"),
                 "-CAcreateserial", "-days", "30", "-extfile", extensions, "-out", certificate)
        return certificate, self._path(f"{name}.key")

    def _new_key(self, name):
        curve = "ec_paramgen_curve:prime256v1"
        return "-newkey", "ec", "-pkeyopt", curve, "-nodes", "-keyout", self._path(f"{name}.key")

    def _path(self, name):
        return os.path.join(self._folder, name)


class Node:
    """One member. `start` after `kill` or `stop` runs it again with its data."""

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
        """`wait`: until it answers, for which more than half of the cluster has to run."""
        check(self.program is None or not self.program.running(), f"{self.name} runs already")
        cluster = self.cluster
        argv = ["etcd", "--name", self.name, "--data-dir", self.folder, "--logger", "zap", "--log-outputs", "stderr",
                "--log-level", "error", "--unsafe-no-fsync",  # A busy disk must not cause elections.
                "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                "--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url,
                "--initial-cluster", cluster.initial, "--initial-cluster-token", cluster.name,
                "--heartbeat-interval", HEARTBEAT_MS, "--election-timeout", ELECTION_MS,
                "--bcrypt-cost", 4,  # The least; a login costs 60 ms of CPU by default. A later option overrides it.
                # Commit each write at once. Of a user changed twice within one batch (100 ms), etcd 3.5.30 can go on
                # reading the first version, and then denies root.
                "--backend-batch-limit", 1,
                "--max-txn-ops", KEYS_AT_ONCE, *cluster.tls_options(), *self._options]
        self.program = cluster.scene.run(self.name, argv, env={"PATH": os.environ["PATH"], "GOMAXPROCS": "2"})
        if wait:
            self.wait_serves()
        return self

    def serves(self):
        """It can answer with what the whole cluster agrees on."""
        try:
            with urllib.request.urlopen(f"{self.url}/health", timeout=3, context=self.cluster.context()) as answer:
                return json.load(answer)["health"] == "true"
        except (OSError, urllib.error.URLError, ValueError):
            return False

    def answers(self, method, fields, token=None, timeout=1):
        """Those of the JSON gateway to one request, until they end or one fails to come."""
        request = urllib.request.Request(f"{self.url}/v3/{method}", json.dumps(fields).encode(),
                                         {"Authorization": token} if token else {})
        with contextlib.suppress(OSError, http.client.HTTPException, ValueError), \
                urllib.request.urlopen(request, timeout=timeout) as lines:
            yield from map(json.loads, lines)

    def ask(self, method, fields, token=None, timeout=1):
        """The first of `answers`; None if it refuses, or is silent."""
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
        """Its connections stay, and nothing comes from it: what a dead path looks like."""
        self.program.signal(signal.SIGSTOP)

    def thaw(self):
        self.program.signal(signal.SIGCONT)


def connected_node(cluster, pid):
    """The node that a process talks to; None while there is none."""
    inodes = {target[8:-1] for target in descriptors_of(pid) if target.startswith("socket:[")}
    with open(f"/proc/{pid}/net/tcp", encoding="ascii") as f:
        rows = [line.split() for line in f.readlines()[1:]]
    ports = {int(row[2].split(":")[1], 16) for row in rows if row[9] in inodes and row[3] == "01"}  # Established.
    return next((node for node in cluster.nodes if node.port in ports), None)


class Watch:
    """`etcdctl watch`, as a person would follow the keys."""

    def __init__(self, program):
        self.program = program

    def events(self):
        """("PUT", key, value) and ("DELETE", key, "") in their order."""
        found = []
        for line in self.program.log.text().splitlines():
            try:
                answer = json.loads(line)
            except ValueError:
                continue  # Half written, or a complaint.
            for event in answer.get("Events") or []:
                kind = "DELETE" if event.get("type") in (1, "DELETE") else "PUT"
                found.append((kind, _text(event["kv"]["key"]), _text(event["kv"].get("value", ""))))
        return found

    def wait_for(self, *event, timeout=10):
        """The event, or its first words: `("DELETE", key)`."""
        return wait_until(lambda: next((e for e in self.events() if e[:len(event)] == event), None), timeout,
                          f"`etcdctl watch` shows {' '.join(event)}", every=0.03)

    def kill(self):
        self.program.kill()


class Cluster:
    """`options` are further words for each etcd. `tls`: Certificates; then only TLS is taken, and with
    `client_certificates` only from who has one. `host`: the address that clients use."""

    def __init__(self, scene, size=1, name="etcd", tls=None, client_certificates=False, options=(), start=True,
                 host="127.0.0.1"):
        self.scene, self.name, self.tls, self._client_certificates = scene, name, tls, client_certificates
        self.scheme, self.host = "https" if tls else "http", host
        self.user = None  # (name, password) of this harness, once there are users.
        self._own_certificate = tls.client("root") if client_certificates else None
        self.nodes = [Node(self, f"{name}{number + 1}", options) for number in range(size)]
        self.initial = ",".join(f"{node.name}={node.peer_url}" for node in self.nodes)
        self._watches = 0
        if start:
            self.start()

    def start(self):
        """All nodes that do not run, at once: none serves before more than half are there."""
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
        """[etcd] of a shoal that uses this cluster; alone, unless `gossip`."""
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
        """For Python's own requests."""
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
        """`etcdctl WORDS`, asked of all running nodes or of `nodes`; what it prints, or a Failure with its words."""
        done = subprocess.run(self._argv(words, nodes), capture_output=True, text=True, check=False, input=stdin,
                              timeout=ANSWER_SECONDS + 10, env=_ctl_environment())
        if done.returncode != 0:
            raise Failure(f"etcdctl {' '.join(map(str, words))}: {done.stderr or done.stdout}")
        return done.stdout

    def put(self, key, value, lease=None):
        self.ctl("put", *([f"--lease={lease}"] if lease else []), "--", key, value)

    def put_many(self, pairs):
        """Thousands of keys, in few transactions."""
        pairs = list(pairs)
        for first in range(0, len(pairs), KEYS_AT_ONCE):
            puts = "".join(f"put {json.dumps(key)} {json.dumps(value)}\n"
                           for key, value in pairs[first:first + KEYS_AT_ONCE])
            self.ctl("txn", stdin=f"\n{puts}\n\n")

    def get(self, prefix=PREFIX, stale=False, nodes=None):
        """{key: value} below the prefix. `stale`: as one node has it, also without a quorum."""
        words = ["get", "--prefix", prefix, "-w", "json"] + (["--consistency=s"] if stale else [])
        answer = self._range_by_gateway(prefix, stale, nodes) or json.loads(self.ctl(*words, nodes=nodes))
        return {_text(kv["key"]): _text(kv.get("value", "")) for kv in answer.get("kvs", [])}

    def _range_by_gateway(self, prefix, stale, nodes):
        """Tests poll, and each etcdctl costs 30 ms of CPU. None where that is needed after all: for TLS, a user, or to
        find a node that answers."""
        running = nodes or [node for node in self.nodes if node.running()]
        if self.tls or self.user or not prefix or not running:
            return None
        return running[0].ask("kv/range", {**range_of(prefix), "serializable": stale}, timeout=0.3)

    def delete(self, key, prefix=False):
        self.ctl("del", *(["--prefix"] if prefix else []), "--", key)

    def grant(self, seconds):
        """A lease; its id as etcdctl writes it."""
        return self.ctl("lease", "grant", seconds).split()[1]

    def revoke(self, lease):
        self.ctl("lease", "revoke", lease)

    def keep_alive(self, lease):
        """Until the program that comes back is killed."""
        return self.scene.run(f"keep-alive-{lease}", self._argv(["lease", "keep-alive", lease]), env=_ctl_environment())

    def leases(self):
        return self.ctl("lease", "list").split()[3:]

    def watch(self, prefix=PREFIX, revision=None):
        """From now on, or from `revision`. Nothing that happens after this call is missed."""
        self._watches += 1
        revision = revision or self.revision() + 1
        words = ["watch", "--prefix", "--rev", revision, "-w", "json", prefix]
        return Watch(self.scene.run(f"{self.name}-watch-{self._watches}", self._argv(words), env=_ctl_environment()))

    # --- the cluster

    def status(self):
        """node -> its `endpoint status`, for those that answer."""
        answers = json.loads(self.ctl("endpoint", "status", "-w", "json"))
        return {node: a["Status"] for node in self.nodes for a in answers if a["Endpoint"] == node.url}

    def leader(self):
        def ask():
            try:
                status = self.status()
            except Failure:
                return None  # Between two leaders, or one of them has just gone.
            return next((node for node, s in status.items() if s["header"]["member_id"] == s.get("leader")), None)
        return wait_until(ask, 15, f"{self.name} has a leader", every=0.1)

    def revision(self):
        return json.loads(self.ctl("get", PREFIX, "-w", "json"))["header"]["revision"]

    def compact(self, revision=None):
        """History before `revision`, or before now, is gone. Gives the revision."""
        revision = revision or self.revision()
        self.ctl("compact", revision)
        return revision

    def lose_quorum(self):
        """Freezes just as many that the others cannot agree on anything; the leader among them. Gives the frozen."""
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
        """The whole cluster starts anew with the state of the snapshot: its revision goes back."""
        self.stop()
        # etcdutl came with 3.5, and 3.6 has taken the command out of etcdctl.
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
        """One that may use the keys below `prefix`. After the first one nobody gets in without a name."""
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
        """For `settings`: the user, with the password in a file as shoal wants it."""
        path = self.scene.path(f"password-of-{name}")
        with open(path, "w", encoding="utf-8", opener=lambda p, flags: os.open(p, flags, 0o600)) as f:
            f.write(password + "\n")
        return {"user": name, "password_file": path}


class Backend:
    """`etcd_backend.py`. SIGTERM (`stop`) takes the key away first, `kill` leaves it to its lease."""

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
    """A HAProxy that `etcd_controller.py` writes the configuration of, starts and reloads. `config` is written by the
    controller, from a template that differs from what a sidecar's HAProxy has by nothing but the servers. `careful`:
    each new process takes the sockets over, without which a reload resets a connection now and then."""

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
        """No rows while the first, empty process runs: it takes connections a little longer, and answers 503."""
        return [] if self._empty_process and is_running(self._empty_process) else super().servers(pool)

    def start(self, wait=True):
        self.program = self.scene.run(self.name, self._argv)
        if wait:
            wait_until(lambda: self.servers() is not None or not self.program.running(), 10, "HAProxy's runtime socket")
        return self


def served_ports(haproxy, pool=POOL):
    """Of all servers in rotation, whoever put them there and however they are called."""
    return {server.port for server in haproxy.servers(pool) or [] if server.in_rotation}


def wait_served(haproxy, *ports, pool=POOL, timeout=15, exactly=True):
    """`ports`: numbers, or whoever has a `port`."""
    wanted = {getattr(port, "port", port) for port in ports}
    try:
        wait_until(lambda: (found := served_ports(haproxy, pool)) == wanted or (not exactly and found > wanted),
                   timeout, f"{haproxy.name} serves {sorted(wanted)}", every=0.03)
    except Failure as failure:
        raise type(failure)(f"{failure}; it has {haproxy.servers(pool)}") from None


def _openssl(*words):
    done = subprocess.run(["openssl", *words], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"openssl {words[0]}: {done.stderr}")


def _text(field):
    return base64.b64decode(field).decode("utf-8", "replace")


def _ctl_environment():
    return {"PATH": os.environ["PATH"]}
