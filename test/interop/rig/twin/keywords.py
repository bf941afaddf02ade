"""Lists the configuration keywords of the installed HAProxy, using `haproxy -dKcfg` and HAProxy's manual."""
import gzip
import os
import re
import subprocess

MANUAL = os.environ.get("SHOAL_TEST_PARTNER", "") + "/usr/share/doc/haproxy/configuration.txt.gz"


def haproxy(*words):
    return subprocess.run(["haproxy", *words], capture_output=True, text=True, check=False).stdout


def _version():
    """Returns HAProxy's (major, minor) version, or (0, 0) if it is not installed."""
    try:
        return tuple(map(int, re.search(r"(\d+)\.(\d+)", haproxy("-v")).groups()))
    except FileNotFoundError:
        return 0, 0


VERSION = _version()


def _dump():
    return haproxy("-dKcfg", "-q", "-c", "-f", "/dev/null")


def of_servers():
    """Returns all keywords of a `server` line."""
    return set(re.findall(r"(?m)^\s+server <name> <addr> (\S+)", _dump()))


def of_backends():
    """Returns the keywords of a backend. `haproxy -dKcfg` omits some options and all older keywords, such as `balance`
    and `retries`, so those are read from the manual if it is installed."""
    found = set(re.findall(r"(?m)^\s+(option \S+) \[.* BE ", _dump()))
    if not os.path.exists(MANUAL):
        return found
    with gzip.open(MANUAL, "rt", encoding="utf-8", errors="replace") as f:
        matrix, _, reference = f.read().rpartition("4.1. Proxy keywords matrix")[2].partition("4.2. Alphabetically")
    # A row of the manual's keyword matrix has the keyword, optional remarks in parentheses, and an X or a dash for each
    # of defaults, frontend, listen and backend.
    found.update(re.findall(r"(?m)^([a-z][a-z0-9 -]*?)\s*(?:\(.*\))?\s+[X-](?: \(!\))?\s+[X-]\s+[X-]\s+X\s*$", matrix))
    # The matrix omits a few keywords, so also scan the manual's alphabetical reference.
    heading = ""
    for line in reference.partition("\n5. Bind and server options")[0].splitlines():
        if re.match(r"[a-z]", line):
            heading = line.removeprefix("no ").split()[0]
        elif re.fullmatch(r"( +(yes|no)\S* *\|){3} +yes\S* *", line) and heading not in {k.split()[0] for k in found}:
            found.add(heading)
    return found
