#!/usr/bin/python3
"""Keeps full-run.txt, the committed record of the full run. Only .ci/run calls this script.

    record.py head                                  prints the commit under test, or fails if files are uncommitted
    record.py begin PART...                         marks these parts as pending, and forgets all others
    record.py due PART...                           prints those of the parts that have not passed
    record.py write PART COMMIT RESULT SECONDS      records a result, or fails if the files no longer match COMMIT
    record.py commit PART                           prints the commit on which the part last ran
    record.py check PART...                         warns of parts that have not passed, and fails if one is too old"""
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parent.parent
RECORD = ".ci/full-run.txt"
AGE_MAX = 150  # The gate fails if more commits than this have followed a part's last run.
NEVER = "-"  # This stands in place of the commit of a part that has never run.
HEADING = """\
# The last result of each part of the full run. `.ci/run --all` writes this file; commit it afterwards.
# part             commit        result   seconds
"""
ROW = re.compile(r"(\w+)\s+([0-9a-f]{7,40}|-)\s+(passed|failed|pending)\s+(\d+)")


class Row(NamedTuple):
    commit: str = NEVER
    result: str = "pending"
    seconds: int = 0


class Refusal(Exception):
    """Ends the script with a message for the user."""


def git(*arguments: str) -> str:
    """Returns git's output. Raises a Refusal if git fails."""
    done = subprocess.run(["git", "-C", str(ROOT), *arguments], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Refusal(f"git {' '.join(arguments)}: {done.stderr.strip()}")
    return done.stdout.strip()


def load(skips_damage: bool = False) -> dict[str, Row]:
    path, rows = ROOT / RECORD, {}
    lines = path.read_text(encoding="utf-8-sig", errors="replace").splitlines() if path.exists() else []
    for number, line in enumerate(map(str.strip, lines), 1):
        if row := ROW.fullmatch(line):
            rows[row[1]] = Row(row[2], row[3], int(row[4]))
        elif line and not line.startswith("#") and not skips_damage:
            raise Refusal(f"{RECORD}:{number}: {line!r} is not `PART COMMIT RESULT SECONDS`; restore the file with "
                          "git, or write it anew with .ci/run --all")
    return rows


def save(rows: dict[str, Row]) -> None:
    lines = (f"{part:<18} {row.commit:<13} {row.result:<8} {row.seconds:>7}\n" for part, row in rows.items())
    written = ROOT / f"{RECORD}.new"
    written.write_text(HEADING + "".join(lines), encoding="utf-8")
    written.replace(ROOT / RECORD)


def changes_since(commit: str) -> str:
    """Names a few files in which the working tree differs from the commit. The record itself does not count."""
    others = ("--", ".", f":!{RECORD}")
    files = [*git("diff", "--name-only", commit, *others).splitlines(),
             *git("ls-files", "--others", "--exclude-standard", *others).splitlines()]
    return ", ".join(files[:3]) + (f" and {len(files) - 3} more" if len(files) > 3 else "")


def in_history(commit: str) -> str:
    """Returns the commit if HEAD descends from it. After a rebase or a squash it does not, and the commit that added it
    to the record takes its place."""
    try:
        git("merge-base", "--is-ancestor", commit, "HEAD")
    except Refusal:
        adding = git("log", "--format=%H", f"-S{commit}", "--", RECORD).splitlines()
        if not adding:
            raise Refusal(f"{RECORD} names the commit {commit}, which this branch lacks; run .ci/run --all") from None
        return adding[-1]
    return commit


def head() -> str:
    if files := changes_since("HEAD"):
        raise Refusal(f"the full run tests a commit, but there are uncommitted changes in {files}; commit them first")
    return git("rev-parse", "--short=12", "HEAD")


def write(part: str, commit: str, row: Row) -> None:
    if files := changes_since(commit):
        raise Refusal(f"{part} is not recorded, because the run began on {commit} and there are now changes in "
                      f"{files}; commit them, and continue with .ci/run --resume")
    save(load() | {part: row})


def check(parts: list[str]) -> int:
    """Prints a summary in the form of test/setup/count.py, and returns the exit status."""
    recorded = load()
    rows = {part: recorded.get(part, Row()) for part in parts}
    for result, words in (("failed", "has failed in"), ("pending", "has yet to run")):
        if names := [part for part, row in rows.items() if row.result == result]:
            print(f"warning: the full run {words} {', '.join(names)}; continue it with .ci/run --resume")
    commits = {row.commit for row in rows.values()} - {NEVER}
    if not commits:
        raise Refusal(f"{RECORD} records no full run; run .ci/run --all, and commit that file")
    ages = {commit: int(git("rev-list", "--count", f"{in_history(commit)}..HEAD")) for commit in commits}
    if old := [part for part, row in rows.items() if ages.get(row.commit, 0) > AGE_MAX]:
        raise Refusal(f"the full run of {', '.join(old)} is up to {max(ages.values())} commits old, and the limit is "
                      f"{AGE_MAX}; run .ci/run --all, and commit {RECORD}")
    print("1 passed, 0 failed")
    return 0


def main(arguments: list[str]) -> int | str:
    match arguments:
        case ["head"]:
            print(head())
        case ["begin", *parts]:
            # A pending part keeps its last commit, so that a run that was only begun does not make the record younger.
            rows = load(skips_damage=True)
            save({part: rows.get(part, Row())._replace(result="pending") for part in parts})
        case ["due", *parts]:
            rows = load()
            print(*(part for part in parts if rows.get(part, Row()).result != "passed"))
        case ["write", part, commit, result, seconds]:
            write(part, commit, Row(commit, result, int(seconds)))
        case ["commit", part]:
            commit = load().get(part, Row()).commit
            print(git("rev-list", "--max-parents=0", "-1", "HEAD") if commit == NEVER else in_history(commit))
        case ["check", *parts]:
            return check(parts)
        case _:
            return __doc__
    return 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except Refusal as refusal:
        if sys.argv[1] == "check":
            print(f"failed: {refusal}\n0 passed, 1 failed")
            sys.exit(1)
        sys.exit(str(refusal))
