"""Reads and updates gate.txt, the list of the interop tests that run for each push, and checks its budget."""
import math
import pathlib
import re
from typing import NamedTuple

LIST = pathlib.Path(__file__).resolve().parent.parent / "gate.txt"
QUICK = "test/run"  # This section runs on the quick build. All other sections run on the release build.
ROW = re.compile(r" *([1-9]\d*) +([1-9]\d*) +(\w+)")


class Seconds(NamedTuple):
    elapsed: float
    cpu: float


class Entry(NamedTuple):
    section: str
    name: str
    seconds: Seconds


# The runner keeps up to 16 tests going, and starts no more of them above 70% of two cores. On the machine that recorded
# the seconds (two cores of an AMD EPYC), a full budget therefore takes about six minutes. The builds and the unit tests
# take about eleven, and the gate should also keep to its half hour on a machine that is much slower.
BUDGET = Seconds(elapsed=2400, cpu=480)
# The longest test sets the least time that a run can take.
ELAPSED_MAX = 240


def read():
    """Returns the list's entries. Raises ValueError for a line that is no entry, heading or comment."""
    entries, section = [], None
    for number, line in enumerate(LIST.read_text(encoding="utf-8").splitlines(), 1):
        line = line.partition("#")[0].rstrip()
        if heading := re.fullmatch(r"\[(.+)\]", line):
            section = heading[1]
        elif section and (row := ROW.fullmatch(line)):
            entries.append(Entry(section, row[3], Seconds(int(row[1]), int(row[2]))))
        elif line:
            raise ValueError(f"{LIST.name}:{number}: {line.strip()!r} is not `SECONDS CPU-SECONDS NAME` below a "
                             "[section]; both numbers are whole and at least 1")
    return entries


def names(is_quick):
    return {entry.name for entry in read() if (entry.section == QUICK) == is_quick}


def record(measured):
    """Writes the Seconds in the dictionary `measured` into the rows of its tests. Other lines stay as they are."""
    def updated(row):
        seconds = measured.get(row[3])
        return f"{math.ceil(seconds.elapsed):4} {math.ceil(seconds.cpu):3}  {row[3]}" if seconds else row[0]
    text = LIST.read_text(encoding="utf-8")
    LIST.write_text(re.sub(f"(?m)^{ROW.pattern}", updated, text), encoding="utf-8")


def excesses(entries):
    """Yields a message for each way in which the recorded seconds exceed the budget."""
    advice = "take other tests out of the list, or leave the new test to the full run"
    for kind, total, budget in (("seconds", sum(entry.seconds.elapsed for entry in entries), BUDGET.elapsed),
                                ("CPU seconds", sum(entry.seconds.cpu for entry in entries), BUDGET.cpu)):
        if total > budget:
            yield f"the tests in {LIST.name} take {total} {kind}, which is over the budget of {budget}; {advice}"
    for entry in entries:
        if entry.seconds.elapsed > ELAPSED_MAX:
            yield f"{entry.name} takes {entry.seconds.elapsed} s, but a test in {LIST.name} may take {ELAPSED_MAX} s"
