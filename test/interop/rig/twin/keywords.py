"""The keywords of the installed HAProxy, from its own lists."""
import gzip
import os
import re
import subprocess

MANUAL = os.environ.get("SHOAL_TEST_PARTNER", "") + "/usr/share/doc/haproxy/configuration.txt.gz"


def haproxy(*words):
    return subprocess.run(["haproxy", *words], capture_output=True, text=True, check=False).stdout


def _version():
    """(0, 0) without a HAProxy."""
    try:
        return tuple(map(int, re.search(r"(\d+)\.(\d+)", haproxy("-v")).groups()))
    except FileNotFoundError:
        return 0, 0


VERSION = _version()


def _dump():
    return haproxy("-dKcfg", "-q", "-c", "-f", "/dev/null")


def of_servers():
    """The program lists them all."""
    return set(re.findall(r"(?m)^\s+server <name> <addr> (\S+)", _dump()))


def of_backends():
    """The program lists only some options, and none of the older keywords such as `balance` or `retries`. These come
    from the manual in the same package, where that is installed."""
    found = set(re.findall(r"(?m)^\s+(option \S+) \[.* BE ", _dump()))
    if not os.path.exists(MANUAL):
        return found
    with gzip.open(MANUAL, "rt", encoding="utf-8", errors="replace") as f:
        matrix, _, reference = f.read().rpartition("4.1. Proxy keywords matrix")[2].partition("4.2. Alphabetically")
    # The keyword, remarks in parentheses, and a mark each for defaults, frontend, listen and backend.
    found.update(re.findall(r"(?m)^([a-z][a-z0-9 -]*?)\s*(?:\(.*\))?\s+[X-](?: \(!\))?\s+[X-]\s+[X-]\s+X\s*$", matrix))
    # The matrix forgets a few that have an entry.
    heading = ""
    for line in reference.partition("\n5. Bind and server options")[0].splitlines():
        if re.match(r"[a-z]", line):
            heading = line.removeprefix("no ").split()[0]
        elif re.fullmatch(r"( +(yes|no)\S* *\|){3} +yes\S* *", line) and heading not in {k.split()[0] for k in found}:
            found.add(heading)
    return found
