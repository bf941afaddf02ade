"""Chooses which of the slow tests test/long runs. It takes the same arguments as test/long.

A group of tests is divided into equal shards ("shares"), and a "part" is a job that runs one share. For example,
`fuzz-3` is the third of the ten default shares of the group `fuzz`, and `fuzz-3of24` is the third of 24. For each
chosen part, the script prints a line `NAME GROUP NUMBER SHARES [ARGUMENT...]`."""
import collections
import fnmatch
import math
import re
import sys
import time
import zlib
from typing import NamedTuple

from inputs import ROOT, changed_since, git

# All durations are estimates for a machine with two cores.
BUDGET_MINUTES = 60
PART_MINUTES = 20
BUILD_MINUTES = {"program": 8, "simulators": 6, "sanitized": 15, "fuzzers": 6, "arm64": 20, "debian13": 10}
ANALYZED_FILES_A_MINUTE = 10
SECONDS_A_WEEK = 7 * 24 * 3600


class Group(NamedTuple):
    parts: int  # A full run has this many parts, each of which takes about PART_MINUTES.
    paths: str  # The group is relevant to a change if a changed path starts with one of these glob patterns.
    build: str = "program"  # This is a key of BUILD_MINUTES, or "" if the group's run time includes its build.
    weekly: int | None = None  # Each weekly run takes this many parts, rotating through them. None means all parts.
    # This is the shortest run that is worth starting. It is PART_MINUTES for a group that cannot be divided.
    minutes_min: int = 4


class Part(NamedTuple):
    name: str
    group: str
    number: int
    shares: int
    arguments: tuple = ()


GOSSIP = "src/wire/ src/swim/ src/serf/"
SIDECAR = "src/sidecar/ src/announce/ src/haproxy/runtime/ proto/"
SIDECAR_APP = f"{SIDECAR} src/status/ src/app/sidecar/ src/app/haproxy/"
TASK_APP = "src/task/ src/app/task/ src/app/worker/"
VERSIONS = "src/haproxy/versions src/haproxy/faults src/haproxy/server_keywords test/with"
ADVICE = "src/haproxy/config/ src/haproxy/advice/ src/*doctor/"
TWIN = f"{ADVICE} src/haproxy/server_ src/app/inspect/ packaging/haproxy.cfg packaging/hold.lua test/interop/*twin"

# test/long has a function long_GROUP for each row.
GROUPS = {
    "sidecar-seeds": Group(4, f"{SIDECAR} test/sim/sidecar_ test/sim/haproxy_", "simulators", weekly=1),
    "gossip-seeds": Group(1, f"{GOSSIP} test/sim/*cluster test/sim/swarm test/sim/checkers", "simulators"),
    "other-seeds": Group(3, f"{SIDECAR} src/task/ src/etcd/ src/share/ src/route/ test/sim/*/", "simulators", weekly=1),
    "bookworm": Group(1, "src/haproxy/ src/app/haproxy/ src/*etcd/ src/app/gossip/ src/gossip/"),
    "trixie": Group(2, VERSIONS, weekly=1),
    "sid": Group(2, "src/ test/interop/"),
    "sanitized": Group(2, "src/base/ src/reactor/ src/app/", "sanitized"),
    "arm64": Group(1, "src/base/ src/reactor/ packaging/*.cross", "arm64", minutes_min=PART_MINUTES),
    "debian13": Group(1, "meson src/tls/ test/coverage.py", "debian13", minutes_min=PART_MINUTES),
    "twin-bookworm": Group(4, TWIN),
    "twin-trixie": Group(4, VERSIONS, weekly=1),
    "twin-sid": Group(4, VERSIONS, weekly=1),
    "pairs": Group(2, f"{SIDECAR_APP} src/share/ src/config/ test/interop/*pairs"),
    "zoo": Group(6, f"{TASK_APP} src/reactor/process/ test/interop/*zoo", weekly=2),
    "platforms": Group(4, """src/*/ecs_ packaging/*Dockerfile packaging/canary/ packaging/compose packaging/ecs/
        packaging/examples/ packaging/kubernetes/ packaging/nomad/ docs/ecs.md docs/from-alb.md docs/containers.md
        docs/reference/ecs- docs/reference/compose.md docs/reference/haproxy-containers.md
        test/interop/*/platforms/""", minutes_min=10),
    "soak": Group(2, f"{TASK_APP} src/reactor/ src/*keeper/ src/app/haproxy/ src/sidecar/file/", minutes_min=8),
    "chaos": Group(2, f"{SIDECAR_APP} {TASK_APP} {GOSSIP} src/app/gossip/ src/gossip/ test/interop/*chaos",
                   minutes_min=6),
    "chaos-standby": Group(2, "src/share/ src/sidecar/policy/ test/interop/*chaos", minutes_min=6),
    "chaos-tokens": Group(2, "src/trust/ src/app/gossip/ src/sidecar/tasks/ test/interop/*chaos", minutes_min=6),
    "chaos-sid": Group(1, "src/*etcd/"),
    "variations": Group(1, "src/*proxy/ src/route/ src/sidecar/policy/ src/sidecar/runtime/"),
    "options": Group(2, "src/*proxy/ src/route/ test/interop/*reference"),
    "diffs": Group(1, f"{ADVICE} src/base/edited_text"),
    "experimental": Group(2, VERSIONS),
    "twin-experimental": Group(4, f"{VERSIONS} src/haproxy/advice/"),
    # For "analyzer" and "fuzz", paths_suiting() keeps only the files that the group can check.
    "analyzer": Group(4, "src/ test/", "", weekly=1),
    "fuzz": Group(10, "src/ test/fuzz/", "fuzzers", weekly=3),
    "laws": Group(1, "src/sidecar/policy/ src/sidecar/tasks/ test/sim/laws/", "simulators", minutes_min=PART_MINUTES),
    "rollouts": Group(1, "src/share/ src/*rollout test/interop/*/shares/", minutes_min=6),
    "deploys": Group(1, f"""{TASK_APP} src/*deploy src/*renew packaging/systemd/ packaging/compose/versions.yaml
        docs/reference/compose.md test/interop/*applications""", minutes_min=10),
    "sanitized-sims": Group(1, "src/base/ test/sim/ test/support/", "sanitized", minutes_min=PART_MINUTES),
    "release": Group(1, "meson src/release/ packaging/release/ test/bench/order", "", minutes_min=PART_MINUTES),
    "quick": Group(1, "test/run test/quick test/packages.sh test/parts.sh", "", minutes_min=PART_MINUTES),
}
# If more than half of the groups are relevant to a change, they cannot all run. These are then chosen first, because
# together they give a broad mix of kinds of test.
FOR_A_WIDE_CHANGE = ("sidecar-seeds", "other-seeds", "sid", "twin-bookworm", "pairs", "zoo", "chaos", "fuzz")


def parts_of(group):
    count = GROUPS[group].parts
    return [Part(f"{group}-{number}" if count > 1 else group, group, number, count) for number in range(1, count + 1)]


def all_parts():
    return [part for group in GROUPS for part in parts_of(group)]


def parts_named(word):
    share = re.fullmatch(r"(.+)-(\d+)of(\d+)", word)
    if share and share[1] in GROUPS and 1 <= int(share[2]) <= int(share[3]):
        return [Part(word, share[1], int(share[2]), int(share[3]))]
    parts = [part for part in all_parts() if word in (part.name, part.group)]
    if not parts:
        sys.exit(f"test/long has no part {word}; its groups: {' '.join(GROUPS)}")
    return parts


def matching(paths, patterns):
    return {path for pattern in patterns for path in fnmatch.filter(paths, f"{pattern}*")}


def fuzz_targets():
    return sorted(path.name.removesuffix("_fuzz.cc") for path in ROOT.glob("test/fuzz/*_fuzz.cc"))


def fuzzed_paths(target, changed, whole_folders):
    """Returns the changed paths that affect a fuzz target.

    A target is affected by its own source, the headers that it includes directly, and their .cc files. With
    `whole_folders`, any file in those headers' directories counts. src/base is ignored, because nearly every target
    includes it."""
    source = f"test/fuzz/{target}_fuzz.cc"
    headers = re.findall(r'#include "(?!base/)(.+)/(\w+)\.h"', (ROOT / source).read_text(encoding="utf-8"))
    patterns = [f"src/{folder}/" if whole_folders else f"src/{folder}/{name}." for folder, name in headers]
    return matching(changed, [source, *patterns])


def weekly_parts(week, changed):
    """Returns the parts that are due this week, plus the fuzz parts that cover changed code."""
    chosen = set()
    for name, group in GROUPS.items():
        count = group.weekly or group.parts
        chosen |= {parts_of(name)[turn % group.parts] for turn in range(week * count, (week + 1) * count)}
    for index, target in enumerate(fuzz_targets()):
        if fuzzed_paths(target, changed, whole_folders=False):
            # This must match how long_fuzz in test/long assigns targets to parts.
            chosen.add(parts_of("fuzz")[index % GROUPS["fuzz"].parts])
    return [part for part in all_parts() if part in chosen]


def paths_suiting(group, changed):
    paths = matching(changed, GROUPS[group].paths.split())
    if group == "analyzer":
        return {path for path in paths if path.endswith((".cc", ".h")) and (ROOT / path).exists()}
    if group == "fuzz":
        return {path for target in fuzz_targets() for path in fuzzed_paths(target, paths, whole_folders=True)}
    return {path for path in paths if not re.fullmatch(r"(src|test)/.*\.md", path)}


def build_minutes(groups):
    return sum(BUILD_MINUTES[build] for build in {GROUPS[group].build for group in groups} - {""})


class Selection:
    """Divides BUDGET_MINUTES among the groups that are relevant to a change, and the builds that they need."""

    def __init__(self, changed):
        self._paths = {group: paths for group in GROUPS if (paths := paths_suiting(group, changed))}
        # Pick shares by a hash of the changed paths, so that a failure is repeatable but different changes run
        # different shares.
        self._draw = zlib.crc32(repr(sorted(changed)).encode())
        self.minutes = {}
        if len(self._paths) > len(GROUPS) / 2:
            self.minutes = {group: self._minutes_min(group) for group in FOR_A_WIDE_CHANGE if group in self._paths}
        self._choose_groups()
        self._share_spare_minutes()

    def parts(self):
        return [self._part_of(group) for group in GROUPS if group in self.minutes]

    def left_out(self):
        return [group for group in self._paths if group not in self.minutes]

    def total_minutes(self):
        return sum(self.minutes.values()) + build_minutes(self.minutes)

    def _choose_groups(self):
        """Greedily adds the group that covers the most changed paths per minute, until no more groups fit the budget.

        A path's weight drops with each chosen group that covers it, so that the largest area of a change does not get
        all the tests."""
        covered = collections.Counter(path for group in self.minutes for path in self._paths[group])

        def value_a_minute(group):
            return math.fsum(1 / (1 + covered[path]) for path in self._paths[group]) / self._cost_of(group)

        while fitting := [group for group in self.left_out()
                          if self.total_minutes() + self._cost_of(group) <= BUDGET_MINUTES]:
            best = max(fitting, key=value_a_minute)
            self.minutes[best] = self._minutes_min(best)
            covered.update(self._paths[best])

    def _share_spare_minutes(self):
        for _ in range(BUDGET_MINUTES - self.total_minutes()):
            if unfinished := [group for group, minutes in self.minutes.items() if minutes < self._minutes_max(group)]:
                self.minutes[min(unfinished, key=self.minutes.get)] += 1

    def _cost_of(self, group):
        return self._minutes_min(group) + build_minutes([*self.minutes, group]) - build_minutes(self.minutes)

    def _minutes_min(self, group):
        return min(GROUPS[group].minutes_min, self._minutes_max(group))

    def _minutes_max(self, group):
        if group == "analyzer":
            return math.ceil(len(self._paths[group]) / ANALYZED_FILES_A_MINUTE)
        return GROUPS[group].parts * PART_MINUTES

    def _part_of(self, group):
        if group == "fuzz":
            return self._fuzz_part()
        shares = math.ceil(self._minutes_max(group) / self.minutes[group])
        index = self._draw % shares
        if group == "analyzer":
            return Part("analyzer-changed", group, 1, 1, tuple(sorted(self._paths[group])[index::shares]))
        return Part(f"{group}-{index + 1}of{shares}" if shares > 1 else group, group, index + 1, shares)

    def _fuzz_part(self):
        """Returns a part that fuzzes the targets most affected by the change, each for at least a minute."""
        nearness = {target: [len(fuzzed_paths(target, self._paths["fuzz"], whole)) for whole in (False, True)]
                    for target in fuzz_targets()}
        affected = [target for target, counts in nearness.items() if any(counts)]
        targets = sorted(affected, key=nearness.get, reverse=True)[:self.minutes["fuzz"]]
        return Part("fuzz-changed", "fuzz", 1, 1, (60 * self.minutes["fuzz"] // len(targets), *targets))


def parts_since(commit):
    changed = changed_since(commit)
    if changed is None:
        sys.exit(f"test/long: {commit} is not a commit of this repository")
    selection = Selection(changed)
    if selection.minutes:
        print(f"up to about {selection.total_minutes()} minutes, {build_minutes(selection.minutes)} of them for builds",
              file=sys.stderr)
    else:
        print(f"no long test suits what has changed since {commit}", file=sys.stderr)
    if selection.left_out():
        print("these also suit the change, but do not fit into the hour:", *selection.left_out(), file=sys.stderr)
    return selection.parts()


def chosen_parts(arguments):
    match arguments:
        case ["--since", commit]:
            return parts_since(commit)
        case ["--weekly"]:
            changed = git("log", "--since=8 days ago", "--name-only", "--no-renames", "--format=").stdout.splitlines()
            # Count weeks from 1970. Calendar week numbers restart each year, which would make the rotation skip parts.
            return weekly_parts(int(time.time()) // SECONDS_A_WEEK, changed)
    return [part for word in arguments for part in parts_named(word)] or all_parts()


if __name__ == "__main__":
    for part in chosen_parts(sys.argv[1:]):
        print(part.name, part.group, part.number, part.shares, *part.arguments)
