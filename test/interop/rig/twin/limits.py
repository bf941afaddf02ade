"""Lists the documented ways in which servers that shoal manages differ from static `server` lines.

The twin test compares the two kinds of server. It tolerates a difference only if the example in table.py lists the
matching Limit."""
import enum
import re

OPTIONS = "reference/sidecar.md#server-options"
WRITTEN = "reference/sidecar.md#a-written-configuration-file"
STICKY = "reference/haproxy-configuration.md#balancing-and-sticky-clients"
FINDINGS = "troubleshooting.md#findings-about-haproxycfg"
NO_START = "start: the sidecar refuses its settings"
NO_TASKS = "start: the sidecar refuses the tasks"


@enum.unique
class Limit(enum.Enum):
    """A documented limitation. Each value consists of:

    - the section of the manual that describes the limitation,
    - a quotation from that section,
    - a regular expression for the whole message with which the test reports the difference,
    - optionally, an event that fails to take a server out of rotation because of the limitation."""
    RESERVED_OPTION = OPTIONS, "shoal refuses `weight`, `id`", NO_START
    FILE_ONLY_OPTION = OPTIONS, "Keywords that `add server` rejects", NO_START
    NEEDS_SLOTS = "reference/sidecar.md#slots", "Without slots its tasks are refused", NO_TASKS
    NO_AGENT = OPTIONS, "and `agent-check`, because it manages", r".*: requests reach \w after `fail`", "fail"
    SESSIONS_STAY = (OPTIONS, "`on-marked-down`, which cuts requests whenever a server leaves",
                     r"(?:fail|maint|hand-maint) (\w): websockets that were cut: static \['\1'\], shoal \[\]")
    H2_NOT_SHARED = ("reference/haproxy-configuration.md#known-bugs",
                     "opens a connection per request to added HTTP/2 servers",
                     r".*: reuse: static \[('by another client'|'of connections'|, )+\], shoal \[\]")
    SLOTS_RAMP_AGAIN = FINDINGS, "`slowstart`, which a reload starts again", "right at `reload`: capacity: .*"
    STICKS_TO_ONE_START = (STICKY,
                           "a task loses its clients to other servers if it restarts while its old server still exists",
                           r"""restart (\w): affinity: static \["\1's client stays"\], shoal \["\1's client moves"\]""")
    STICKS_TO_OLD_SERVER = (STICKY, "With `srvkey addr`, the new clients of such a task are rebalanced too",
                            r"""restart (\w): affinity of new clients: static \["\1's client stays"\], """
                            r"""shoal \["\1's client moves"\]""")
    FILE_IS_LATE = (WRITTEN, "A reload before then undoes them until shoal corrects the server",
                    r"during `reload`: requests reach \w after `(fail|hand-maint|hand-drain)`")
    NOT_WRITTEN_YET = (WRITTEN, "The file lags up to 2 s behind a task's start, drain or stop",
                       r"during `reload`: requests reach \w after `(drain|maint|stop)`")
    DRAIN_FORGOTTEN = (WRITTEN, "a new process forgets manual drains", r".*: requests reach \w after `hand-drain`",
                       "hand-drain")
    CHECK_FORGOTTEN = WRITTEN, "treats servers as up until checked", r"during .*: requests reach \w after `fail`"
    NEW_SERVER_IS_UP = (FINDINGS, "New servers are UP before their first check",
                        r"during `start-sick (\w)`: requests reach \1 after `start-sick`")

    def __init__(self, section, words, difference, ignored_event=None):
        self.section, self.words, self.difference, self.ignored_event = section, words, difference, ignored_event

    def excuses(self, difference):
        return bool(re.fullmatch(self.difference, difference))
