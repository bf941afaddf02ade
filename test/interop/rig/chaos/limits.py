"""Lists the limitations of shoal that the manual documents, and their time bounds.

The chaos test injects faults into a cluster under load. It tolerates a failed, delayed or misrouted request only if one
of these limitations explains it. The constants are in seconds, except for counts of requests, servers and retries."""
import enum
import re

from rig.documents import anchor, text_of

AT_ONCE = 1        # The time allowed for a change that should reach HAProxy immediately.
SILENCE = 2        # The servers of an unresponsive host leave rotation within this time.
CHECK_FAILS = 5    # HAProxy marks a dead server down after up to 2 s until its next check, plus three timeouts.
# A recovered server is marked up within this time: a pending check times out, and the next one passes.
CHECK_PASSES = 1.2
ABORTED = 5        # A request that is stuck at an unresponsive host is aborted and retried within this time.
# A suspended worker leaves rotation within this time. It must have been suspended for 1.5 s, and the rest allows for
# its parent, `shoal task`, to notice that and to tell the sidecar beside HAProxy.
SUSPENDED = 3
# A hung server is detected within this time. The sidecar waits for ten times the backend's response time, which the
# test's few slow requests may have raised.
STALLED = 6
POLL = 2           # The sidecar reads HAProxy's counters at this interval.
EJECTION, LONGEST_EJECTION = 10, 300  # A failing server is ejected (taken out) for 10 s at first, and 300 s at most.
# Standby servers (those of a version at 0%) replace an ejected server. They keep serving for this long after the
# ejected server is back in rotation.
ON_TRIAL = 5
# A failing server is ejected within 10 requests, or within 40 if other servers fail too.
TO_EJECT, TO_EJECT_AMONG_FAILING = 10, 40
FLOOR = 2          # The sidecar keeps at least this many servers in rotation, which is half of a backend's four.
DECLARED_FAILED = 60  # Gossip declares a dead task failed within this time.
LEASE = 10         # This is the default of etcd.ttl.
TOLERATED = 3      # A task that is frozen or disconnected for less than this can still renew its etcd lease in time.
# If etcd's leader is frozen for this long, it may revoke a healthy task's lease when it resumes, because it has missed
# the task's renewals. This was seen even with etcd 3.5.16.
STALE_LEADER = 6
# If a task's etcd key disappeared while the sidecar was not watching, the sidecar keeps the server this much longer.
KEY_GRACE = 8
ETCD_TIMEOUT = 3   # A call to a frozen etcd member times out after this long.
# A server that was unreachable normally returns to rotation only when its task renews its etcd lease. Once etcd has
# been unavailable for this long, a passing health check is enough if the backend has too few servers.
ETCD_AWAY = 3
TAKE_OVER = 2      # A restarted sidecar learns of all tasks within this time.
TO_STANDBY = 3     # A restarted sidecar waits this long for missing tasks before it may use a version at 0% instead.
# A sidecar reconnects within this time after a network partition ends. It covers the longest back-off, plus one failing
# attempt that began during the partition.
RECONNECT = 5
FULL_SYNC = 30     # Gossip's periodic full sync delivers the updates that a member has missed within this time.
DRAIN = 20         # A stopping task waits at least this long for its requests in flight.
# With etcd, a HAProxy whose sidecar is down keeps sending requests to a stopping task for this long. By then, the task
# has made HAProxy's health check fail by dropping new connections.
UNTOLD = 15
# These values match the shipped haproxy.cfg.
CONNECT_TIMEOUT, KEEP_ALIVE, SERVER_TIMEOUT, RETRIES = 1, 10, 30, 3

REUSE = "reference/rotation.md#when-requests-can-still-reach-the-wrong-service"
EJECT = "reference/rotation.md#ejection"
NEEDS = "reference/haproxy-configuration.md#what-haproxy-needs"
DRAINS = "reference/renewal.md#when-a-sidecar-cannot-confirm-the-drain"


@enum.unique
class Limit(enum.Enum):
    """A documented limitation. Each value is a section of the manual and a quotation from that section."""
    NO_SIDECAR = ("reference/promises.md#the-proxy-or-sidecar-dies",
                  "HAProxy keeps its servers, and the next sidecar takes them over")
    NO_GOSSIP = ("reference/promises.md#gossip-fails",
                 "servers that accept connections stay, as far as the removal floor requires")
    NO_ETCD = "reference/etcd.md#when-something-fails", "leaderless or refuses the sidecar.** HAProxy keeps its servers"
    OLD_PROCESS = "reference/haproxy-configuration.md#old-processes", "finishes its requests but accepts no changes"
    HELD_BY_FLOOR = "reference/rotation.md#the-removal-floor", "otherwise it is kept in rotation"

    MEMBER_NOT_SEEN_YET = REUSE, "until gossip or etcd shows the newcomer"
    NO_GAP_SEEN = REUSE, "gets a new owner before the sidecar has seen a failed connection"
    KEY_OUTLIVES_TASK = REUSE, "until the agent is declared failed, or the key is gone"
    ADDRESS_BLOCKED = "reference/rotation.md#a-new-task-on-a-fixed-port", "is retried only when the socket opens"
    SHARED_SERVER = ("reference/rotation.md#when-an-address-is-reused",
                     "keys of one backend at one address share a server")
    DRAINED_IN_OLD_PROCESS = "reference/haproxy-configuration.md#old-processes", "may still go to a drained task"

    COMMAND_UNDER_WAY = "operations.md#take-a-task-out", "`--wait` waits for requests to finish"
    MARK_LOST = "reference/haproxy-configuration.md#reloads", "are lost if no sidecar runs during the reload"

    TOO_FEW_ERRORS = EJECT, "5 to 10 requests if all of them fail"
    PEERS_FAIL_TOO = EJECT, "or if the other servers fail too"
    NOT_STALLED_YET = EJECT, "needs at least 2 s without a response"
    EJECTION_OVER = EJECT, "The first ejection lasts about 10 s"
    EJECTION_FORGOTTEN = EJECT, "forgets the ejection when it restarts or loses the task"
    JUST_SUSPENDED = "reference/worker.md#health", "A worker suspended for 1.5 s"

    JUST_FELL_SILENT = ("reference/silent-hosts.md#a-host-that-stops-responding",
                        "within 2 to 4 s, and until then they still get requests")
    NOT_ABORTED = ("reference/silent-hosts.md#if-the-sidecar-cannot-abort-requests",
                   "wait for 10 s. A later request that reuses a connection to the host waits for `timeout server`")
    DROPS_CONNECTIONS = DRAINS, "Dropping new connections makes HAProxy's health check fail"

    GIVEN_UP = "reference/silent-hosts.md#requests-in-flight", "Other requests get 502"
    RENEWED_IN_ROTATION = "reference/renewal.md#renewal", "or reaches no sidecar, stays in rotation"
    OUTLASTS_DRAIN = DRAINS, "send requests for 15 s, and long requests may outlast the drain"
    UNKNOWN_SIDECAR = DRAINS, "A task cannot wait for a sidecar that failed before the task started"

    NOT_REPEATABLE = NEEDS, "A POST or PATCH gets 502 or 504"
    TIMED_OUT = NEEDS, "a request is never repeated for being slow"
    LOST_TWICE = NEEDS, "reaches at most two workers"
    OUT_OF_RETRIES = NEEDS, "`retries 3`"
    STANDBY_NOT_OPEN = "reference/releases.md#limits-of-shares", "requests can fail until the sidecar has reacted"
    NOT_RESTORED = ("reference/haproxy-configuration.md#the-hold",
                    "returns 503 until the sidecar has restored the servers")

    RULE_UNDER_WAY = "reference/releases.md#shares", "Setting a share waits for every live sidecar"
    CLIENT_STAYS = "reference/releases.md#shares", "keep their server**, even at 0%"
    STANDS_IN = ("reference/rotation.md#the-removal-floor",
                 "puts as many standby servers into rotation as it needs to meet the floor")
    SPILLS_OVER = "reference/releases.md#with-an-orchestrator", "has shrunk and is overloaded"
    LOOKS_LIKE_A_QUEUE = ("reference/releases.md#with-an-orchestrator",
                          "several very long requests at once can look like a queue")
    LAST_RESORT = "reference/releases.md#versions", "a rule never empties a backend"
    BACKUP_NEEDED = "reference/rotation.md#backups", "While no ordinary server can serve"

    KEY_WITHDRAWN = ("reference/etcd.md#gossip-etcd-or-both",
                     "A task stops, restarts its worker or is drained.** It withdraws its key")
    LEASE_EXPIRED = "reference/etcd.md#gossip-etcd-or-both", "when its lease expires (`etcd.ttl`, 10 s)"

    def __str__(self):
        return self.name.lower().replace("_", " ")


def is_stated(section, words):
    """Returns true if the manual has these words in the section, which is written as PAGE#HEADING."""
    page, _, place = section.partition("#")
    parts = re.split(r"(?m)^#+ (.+)$", text_of(f"docs/{page}"))
    return any(anchor(heading) == place and words in " ".join(text.split())
               for heading, text in zip(parts[1::2], parts[2::2]))
