"""Turns the arguments of test/long into the parts that it runs.

A group of tests is divided into equal shards, and a "part" is a job that runs one shard. For example, `fuzz-3` is the
third of the ten default shards of the group `fuzz`, and `fuzz-3of24` is the third of 24. For each chosen part, the
script prints a line `NAME GROUP NUMBER SHARDS`."""
import re
import sys
from typing import NamedTuple

# test/long has a function long_GROUP for each group. The number says how many parts of about 20 minutes it has.
GROUPS = {
    "sidecar-seeds": 4, "gossip-seeds": 1, "other-seeds": 3, "laws": 1,
    "bookworm": 1, "trixie": 2, "sid": 2, "experimental": 2,
    "sanitized": 2, "sanitized-sims": 1, "arm64": 1, "debian13": 1,
    "twin-bookworm": 4, "twin-trixie": 4, "twin-sid": 4, "twin-experimental": 4,
    "pairs": 2, "zoo": 6, "platforms": 4, "variations": 1, "options": 2, "diffs": 1, "rollouts": 1, "deploys": 1,
    "switches": 2, "soak": 2, "chaos": 2, "chaos-standby": 2, "chaos-tokens": 2, "chaos-sid": 1,
    "memory": 1, "memory-experimental": 1, "analyzer": 4, "fuzz": 10,
}


class Part(NamedTuple):
    name: str
    group: str
    number: int
    shards: int


def all_parts():
    return [Part(f"{group}-{number}" if count > 1 else group, group, number, count)
            for group, count in GROUPS.items() for number in range(1, count + 1)]


def parts_named(word):
    shard = re.fullmatch(r"(.+)-(\d+)of(\d+)", word)
    if shard and shard[1] in GROUPS and 1 <= int(shard[2]) <= int(shard[3]):
        return [Part(word, shard[1], int(shard[2]), int(shard[3]))]
    parts = [part for part in all_parts() if word in (part.name, part.group)]
    if not parts:
        sys.exit(f"test/long has no part {word}; its groups: {' '.join(GROUPS)}")
    return parts


if __name__ == "__main__":
    for part in [part for word in sys.argv[1:] for part in parts_named(word)] or all_parts():
        print(*part)
