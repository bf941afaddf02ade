"""Runs the chaos test's etcd cluster, and injects faults into it.

The cluster has three members, and uses authentication with short-lived tokens. Faults and key changes are written to
the ledger, the record of the run that is checked afterwards.

Requests go to etcd's JSON gateway with short timeouts, because all faults run in one thread and a slow request would
delay the other faults."""
import base64
import contextlib
import json
import signal
import threading
import time

from rig import Failure, check, etcd, merged
from rig.chaos.faults import until
from rig.chaos.limits import LEASE
from rig.shares.by_etcd import BASE

TOKEN_SECONDS = 5
PATIENCE = 0.3  # A login times out after this many seconds. It would otherwise hang while etcd has no leader.
# These flags restore etcd's default timing. Pre-vote, the default since 3.5, keeps a returning member from causing an
# election.
OPTIONS = ("--heartbeat-interval", 100, "--election-timeout", 1000, "--pre-vote")
OTHER_PREFIX = "/other/"
ALL_KEYS = {"key": "AA==", "range_end": "AA=="}  # In etcd, a range from a zero byte to a zero byte means all keys.


def claims_of(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


class Store:
    """Runs etcd with three users: a read-write user for tasks, a read-only user for sidecars, and a user with a
    separate key prefix for strangers, which are tasks of another shoal cluster.

    `sound` lists the etcd members that currently have no injected fault."""

    def __init__(self, scene, ledger, address):
        self.cluster = etcd.Cluster(scene, 3, host=address, options=[*etcd.jwt_options(scene, TOKEN_SECONDS), *OPTIONS])
        self.of_tasks = self._add_user("task", etcd.PREFIX, "readwrite")
        self.of_sidecars = self._add_user("sidecar", etcd.PREFIX, "read")
        self.of_strangers = merged(self._add_user("stranger", OTHER_PREFIX, "readwrite"),
                                   {"etcd": {"prefix": OTHER_PREFIX, "value": "json"}})
        self.sound = list(self.cluster.nodes)
        self.watch = Watch(self, ledger)

    def _add_user(self, name, prefix, permission):
        self.cluster.add_user(name, "password", prefix, permission)
        return self.cluster.settings(**self.cluster.user_settings(name, "password"))

    def allow_rules(self):
        self.cluster.ctl("role", "grant-permission", "sidecar", "--prefix=true", "readwrite", BASE)

    def token(self, node=None):
        """Logs in as root and returns the new token, or None on failure."""
        name, password = self.cluster.user
        node = node or self.sound[0]
        answer = node.ask("auth/authenticate", {"name": name, "password": password}, timeout=PATIENCE)
        return answer and answer["token"]

    def ask(self, method, node=None, **fields):
        token = self.token(node)
        return token and (node or self.sound[0]).ask(method, fields, token)

    def leader(self):
        """Returns the fault-free member that reports itself as the leader, or None."""
        token = self.token()
        for node in self.sound if token else []:
            status = node.ask("maintenance/status", {}, token)
            if status and status.get("leader") == status["header"]["member_id"]:
                return node
        return None


class Watch:
    """Records the changes of tasks' keys in the ledger. `check_complete` fails if a revision was missed.

    It watches all three members, so that a fault in one member does not delay the recorded times."""

    def __init__(self, store, ledger):
        self._store, self._ledger, self._lock = store, ledger, threading.Lock()
        self._revisions = {store.cluster.revision()}
        for node in store.cluster.nodes:
            threading.Thread(target=self._follow, args=(node,), daemon=True).start()

    @property
    def revision(self):
        with self._lock:
            return max(self._revisions)

    def check_complete(self):
        with self._lock:
            missed = set(range(min(self._revisions), max(self._revisions))) - self._revisions
        check(not missed, f"the watch has missed the revisions {sorted(missed)}")

    def _follow(self, node):
        while True:
            request = {"create_request": {**ALL_KEYS, "start_revision": self.revision + 1}}
            for answer in node.answers("watch", request, self._store.token(node), timeout=None):
                if "result" not in answer or answer["result"].get("canceled"):
                    break
                self._write(answer["result"].get("events", []))
            time.sleep(0.3)

    def _write(self, events):
        with self._lock:
            fresh = [event for event in events if int(event["kv"]["mod_revision"]) not in self._revisions]
            for event in fresh:
                key = base64.b64decode(event["kv"]["key"]).decode()
                if key.startswith(etcd.PREFIX):
                    self._ledger.key_changed(key.removeprefix(etcd.PREFIX), event.get("type") == "DELETE")
                self._revisions.add(int(event["kv"]["mod_revision"]))


class StoreFaults:
    """Injects faults into etcd. Each fault is a generator that yields the number of seconds it wants to sleep.

    Every fault waits until its effect is visible in etcd, so that it cannot silently do nothing."""

    def __init__(self, store, ledger, rng):
        self._store, self._ledger, self._rng = store, ledger, rng
        self._users = 0

    # --- Steps that several faults share

    def _leader(self):
        return (yield from until(self._store.leader, 30, "a leader of etcd"))

    def _follower(self, leader):
        return self._rng.choice([node for node in self._store.sound if node is not leader])

    @contextlib.contextmanager
    def _without(self, node):
        self._store.sound.remove(node)
        yield
        self._store.sound.append(node)

    def _wait_serves(self, node):
        yield from until(lambda: self._store.token(node), 30, f"{node.name} serves")

    def _start(self, node):
        yield self._rng.uniform(0, 3)
        with self._ledger.fault("member starts"):
            node.start(wait=False)
            yield from self._wait_serves(node)

    # --- These faults affect one member. They run one at a time, so that etcd always has a quorum.

    def kill_leader(self):
        leader = yield from self._leader()
        with self._without(leader):
            with self._ledger.fault("leader killed"):
                leader.kill()
                yield from self._leader()
            yield from self._start(leader)

    def freeze_leader(self):
        """Freezes the leader for longer than a task's etcd timeout (3 s).

        The pause should stay below 6 s (STALE_LEADER in limits.py). After a longer pause, the resumed leader might
        revoke leases whose renewals it has missed."""
        leader = yield from self._leader()
        with self._without(leader), self._ledger.fault("leader frozen"):
            leader.freeze()
            yield self._rng.uniform(3, 4)
            yield from self._leader()
            leader.thaw()
            yield from self._wait_serves(leader)

    def move_leader(self):
        leader = yield from self._leader()
        target = self._follower(leader)
        status = yield from until(lambda: self._store.ask("maintenance/status", target), 30, f"{target.name}'s id")

        def move():
            leader = self._store.leader()
            if leader not in (None, target):
                self._store.ask("maintenance/transfer-leadership", leader, targetID=status["header"]["member_id"])
            return leader is target
        with self._ledger.fault("leader moved"):
            yield from until(move, 30, f"{target.name} as the leader")

    def restart_member(self):
        node = self._follower((yield from self._leader()))
        with self._without(node):
            with self._ledger.fault("member stops"):
                node.program.signal(signal.SIGTERM)
                yield from until(lambda: not node.running(), 30, f"the end of {node.name}")
            yield from self._start(node)

    # --- These faults change etcd's data or tokens, and may overlap with a member's fault.

    def add_user(self):
        """Adds an unrelated user. This raises etcd's auth revision, which invalidates all existing tokens."""
        before = claims_of((yield from until(self._store.token, 30, "a token")))["revision"]

        def add():
            self._users += 1
            self._store.ask("auth/user/add", name=f"somebody{self._users}", password="password")
            token = self._store.token()
            return token and claims_of(token)["revision"] > before
        with self._ledger.fault("user added"):
            yield from until(add, 30, "a new revision of the users")

    def compact(self):
        """Writes an unrelated key, and compacts etcd's history at that write's revision.

        The revision must not be a deletion, because older etcd versions omit a deletion at the compaction revision from
        a watch that resumes there."""
        key = etcd.range_of("/unrelated")["key"]
        with self._ledger.fault("compaction"):
            for _ in range(10):  # Retry, because a request or its response can be lost when the leader fails.
                put = yield from until(lambda: self._store.ask("kv/put", key=key), 30, "a put")
                revision = int(put["header"]["revision"])
                yield from until(lambda at=revision: self._store.watch.revision >= at, 30, "the put in the watch")
                if self._store.ask("kv/compaction", revision=revision):
                    return
            raise Failure("etcd does not compact")

    def expire_token(self):
        """Verifies that tokens really expire during the test. This injects nothing, since they expire on their own."""
        token = yield from until(self._store.token, 30, "a token")
        keys = etcd.range_of("/")
        with self._ledger.fault("token expiry"):
            yield max(claims_of(token)["exp"] - time.time(), 0)
            yield from until(lambda: not self._store.sound[0].ask("kv/range", keys, token) and
                             self._store.ask("kv/range", **keys), 30, "a token's end")

    # --- Scheduling

    def _deal(self, faults, pause, end):
        """Runs every fault once in random order, and then random faults until the time `end`."""
        deck = self._rng.sample(faults, len(faults))
        while deck or time.monotonic() + pause[1] < end:
            yield self._rng.uniform(*pause)
            yield from (deck.pop() if deck else self._rng.choice(faults))()

    def series(self, seconds):
        """Returns two sequences of faults, as generators to be run concurrently.

        A new leader resets the TTL of every lease. Member faults are therefore about one TTL apart, so that leases can
        still expire."""
        end = time.monotonic() + seconds
        of_members = (self.kill_leader, self.freeze_leader, self.move_leader, self.restart_member)
        return [self._deal(of_members, (LEASE - 3, LEASE + 5), end),
                self._deal((self.add_user, self.compact, self.expire_token), (2, 8), end)]
