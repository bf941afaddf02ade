"""Reads serf's snapshot file."""
import os


def snapshot_of(member):
    return os.path.join(member.settings["gossip"]["snapshot_dir"], "sidecar.snapshot")


def lines_of(path):
    try:
        with open(path, encoding="utf-8") as f:
            return f.read().splitlines()
    except FileNotFoundError:
        return []


def alive_in(path):
    """Replays the snapshot file, and returns the names of the members that are alive at its end."""
    names = set()
    for line in lines_of(path):
        kind, _, rest = line.partition(": ")
        if kind == "alive":
            names.add(rest.rsplit(" ", 1)[0])
        elif kind == "not-alive":
            names.discard(rest)
        elif line == "leave":
            names.clear()
    return names
