"""All that the chaos judge may excuse: the limits that the manual states, and their bounds in seconds."""
import enum
import re

from rig.documents import anchor, text_of

AT_ONCE = 1        # News reaches HAProxy.
SILENCE = 2        # A silent host is out.
CHECK_FAILS = 5    # 2 s until HAProxy's next check, and three that time out.
CHECK_PASSES = 1.2  # One that is timing out, and the next.
ABORTED = 5
SUSPENDED = 3      # 1.5 s, the task's next poll, and the news.
STALLED = 6        # Ten times a response time that a few slow requests have raised.
POLL = 2           # Of HAProxy's counters.
EJECTION, LONGEST_EJECTION = 10, 300
ON_TRIAL = 5       # Standby servers stay for so long after an ejection has ended.
TO_EJECT, TO_EJECT_AMONG_FAILING = 10, 40  # Requests.
FLOOR = 2          # Servers: half of four.
DECLARED_FAILED = 60
LEASE = 10
TOLERATED = 3      # A task that was stopped or cut off for less has the time to renew its lease.
STALE_LEADER = 6   # A leader that wakes up so long after a renewal was due may revoke the lease: seen on 3.5.16 too.
KEY_GRACE = 8
ETCD_TIMEOUT = 3   # Of a call to a frozen member.
ETCD_AWAY = 3      # Then a passing check is enough for a key whose address was silent, if the floor needs it.
TAKE_OVER = 2      # A new sidecar has heard the tasks.
TO_STANDBY = 3     # Then it may fall back on standby servers.
RECONNECT = 5      # After a cut: the longest back-off, and an attempt that began before its end.
FULL_SYNC = 30     # Gossip repeats what a member has missed.
DRAIN = 20
UNTOLD = 15        # With etcd, a HAProxy that is not told of a stop sends requests until its check has failed.
# Of the shipped haproxy.cfg.
CONNECT_TIMEOUT, KEEP_ALIVE, SERVER_TIMEOUT, RETRIES = 1, 10, 30, 3

REUSE = "reference/address-reuse.md"
SILENT = "reference/silent-hosts.md"
EJECT = "reference/ejection.md"
NEEDS = "reference/haproxy-configuration.md#what-haproxy-needs"
DRAINS = "reference/stopping.md#what-a-drain-waits-for"


@enum.unique
class Limit(enum.Enum):
    """(section, words in it)"""
    NO_SIDECAR = "reference/promises.md", "HAProxy keeps its servers, and the next sidecar takes them over"
    NO_GOSSIP = ("reference/promises.md#gossip-fails",
                 "servers that accept connections stay, as far as the removal floor requires")
    NO_ETCD = "reference/etcd.md#when-something-fails", "leaderless or refuses the sidecar:** HAProxy keeps its servers"
    OLD_PROCESS = "reference/reloads.md#old-processes", "finishes its requests but accepts no changes"
    HELD_BY_FLOOR = "reference/removal-floor.md", "otherwise it is held in rotation"

    MEMBER_NOT_SEEN_YET = REUSE, "until gossip or etcd shows the newcomer"
    NO_GAP_SEEN = REUSE, "the sidecar has seen no gap yet"
    KEY_OUTLIVES_TASK = REUSE, "until it is declared failed, or the key is gone"
    SHARED_SERVER = REUSE, "Keys of one backend at one address share a server"
    DRAINED_IN_OLD_PROCESS = "reference/reloads.md#old-processes", "A later request may still go to a drained task"

    COMMAND_UNDER_WAY = "reference/admin-state.md#take-a-task-out-by-hand-and-back", "`--wait` waits for requests to finish"
    MARK_LOST = "reference/reloads.md", "are lost if no sidecar runs during the reload"

    TOO_FEW_ERRORS = EJECT, "5 to 10 requests if all fail"
    PEERS_FAIL_TOO = EJECT, "more while peers fail too"
    NOT_STALLED_YET = EJECT, "for 2 s and ten times the backend's response time"
    EJECTION_OVER = EJECT, "An ejection lasts 10 s"
    EJECTION_FORGOTTEN = EJECT, "not the sidecar restarting or losing the task"
    JUST_SUSPENDED = "reference/worker-health.md#a-stopped-worker", "A worker suspended for 1.5 s"

    JUST_FELL_SILENT = SILENT, "while HAProxy has clients | 2 s"
    NOT_ABORTED = SILENT, "requests in flight wait 10 s, and later ones on reused connections wait for `timeout server`"
    DROPS_CONNECTIONS = DRAINS, "Dropping new connections makes HAProxy's health check fail"

    GIVEN_UP = SILENT, "HAProxy retries idempotent ones; others get 502"
    RENEWED_IN_ROTATION = "reference/renewal.md#sighup", "or reaches no sidecar, stays in rotation"
    OUTLASTS_DRAIN = DRAINS, "can thus send requests for 15 s, and long ones outlast the drain"
    UNKNOWN_SIDECAR = DRAINS, "A task cannot wait for a sidecar that failed before the task started"

    NOT_REPEATABLE = NEEDS, "a POST or PATCH gets 502 or 504"
    TIMED_OUT = NEEDS, "A request is never repeated because it is slow"
    LOST_TWICE = NEEDS, "A request reaches at most two workers"
    OUT_OF_RETRIES = NEEDS, "`retries 3`"
    STANDBY_NOT_OPEN = "reference/shares.md#limits", "last active server"
    NOT_RESTORED = "reference/reloads.md#the-hold", "returns 503 until the sidecar has restored them"

    RULE_UNDER_WAY = "releases.md#canary", "Setting a share waits for every live sidecar"
    CLIENT_STAYS = "releases.md#bluegreen-and-rollback", "keep their server"
    STANDS_IN = "reference/removal-floor.md", "as many as the floor lacks step in"
    SPILLS_OVER = "reference/shares.md#with-an-orchestrator", "has shrunk and is overloaded"
    LOOKS_LIKE_A_QUEUE = "reference/shares.md#with-an-orchestrator", "several very long requests at once can look like a queue"
    LAST_RESORT = "releases.md#canary", "a rule never empties a backend"
    BACKUP_NEEDED = "reference/backups.md", "While no active server can serve"

    KEY_WITHDRAWN = "reference/etcd.md#how-a-task-leaves", "the task is stopping, restarting its worker or drained"
    LEASE_EXPIRED = "etcd.md#gossip-etcd-or-both", "when its lease expires (`etcd.ttl`, 10 s)"

    def __str__(self):
        return self.name.lower().replace("_", " ")


def is_stated(section, words):
    """Returns true if the manual has these words in the section, which is written as PAGE or PAGE#HEADING."""
    page, _, place = section.partition("#")
    parts = re.split(r"(?m)^#+ (.+)$", text_of(f"docs/{page}"))
    return any(place in ("", anchor(heading)) and words in " ".join(text.split())
               for heading, text in zip(parts[1::2], parts[2::2]))
