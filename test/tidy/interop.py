#!/usr/bin/python3
"""Checks that the full run or test/long runs every interop test, that no test imports another, and that the gate's
tests fit its budget. Prints each violation."""
import collections
import itertools
import os
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[0] = str(ROOT / "test" / "interop")
from runner import gate, suites  # noqa: E402
from runner.discovery import INTEROP, all_tests, modules, tests_of  # noqa: E402

SOURCES = {path.relative_to(INTEROP): path.read_text(encoding="utf-8") for path in sorted(INTEROP.rglob("*.py"))}


def unfound_tests():
    found = {module: tests_of(module) for module in modules()}
    for path, text in SOURCES.items():
        own = {name.partition("_since_")[0] for name in found.get(".".join(path.with_suffix("").parts), ())}
        for name, count in collections.Counter(re.findall(r"(?m)^def test_(\w+)", text)).items():
            if name not in own:
                yield f"{path}: {name} is not found; it needs @test, and a file cases/SUBJECT/test_*.py"
            if count > 1:
                yield f"{path}: two tests are named {name}"
    names = collections.Counter(name for tests in found.values() for name in tests)
    yield from (f"two tests are named {name}" for name, count in names.items() if count > 1)


def suites_run_by(script):
    text = (ROOT / script).read_text(encoding="utf-8")
    return set(re.findall(r"--suite ([\w-]+)", re.sub(r"(?m)(^|\s)#.*", "", text)))


def homeless_tests():
    homes = (suites_run_by(".ci/run") & set(suites.CI_HOMES) |
             suites_run_by("test/long") & set(suites.LONG_HOMES))
    for name, test in all_tests().items():
        if suites.home(test) not in homes:
            yield f"{name} belongs to no part: its home in runner/suites.py is {suites.home(test)}"


def conditional_tests():
    """Reports tests whose definition depends on an environment variable. Such tests can go missing without notice."""
    variables = dict.fromkeys(re.findall(r"SHOAL_TEST_\w+", "".join(SOURCES.values())), "1")
    command = [sys.executable, INTEROP / "run.py", "--list", *(f"--suite={name}" for name in suites.SUITES)]
    plain, varied = (set(subprocess.check_output(command, env={"PATH": os.environ["PATH"], **more}, text=True).split())
                     for more in ({}, variables))
    yield from (f"{name} depends on a variable; define it always, and raise Skip" for name in sorted(plain ^ varied))


def unknown_subjects():
    files = collections.Counter(module.rpartition(".test_")[2] for module in modules())
    named = [*" ".join(suites.SUBJECTS.values()).split(), *itertools.chain(*suites.AGAIN.values()),
             *suites.FOREIGN_INPUT, *suites.NOT_SANITIZED, *suites.WITH_LONG_PROFILE, *suites.MEASURING]
    yield from (f"the subject {name} has {files[name]} files" for name in sorted({*named, *files}) if files[name] != 1)


def unfitness(entry, test):
    """Returns why the test cannot be in its section of gate.txt, or None if it can."""
    if not test:
        return "there is no such test"
    if test.shoal_test["alone"]:
        return "no other test could run beside it"
    if suites.needs_released_programs(test):
        return "it needs the build of an earlier release"
    if not suites.is_ordinary(test):
        return "it needs programs that Debian 12 lacks, or belongs to test/long"
    if entry.section == gate.QUICK and not (suites.home(test) == "main" and suites.can_be_unoptimised(test)):
        return "test/run takes only tests of the suite main that work on the quick build"
    return None


def faults_of_the_gate():
    tests, entries = all_tests(), gate.read()
    for entry in entries:
        if reason := unfitness(entry, tests.get(entry.name)):
            yield f"gate.txt names {entry.name}, but {reason}"
    runs = collections.Counter((entry.name, entry.section == gate.QUICK) for entry in entries)
    yield from (f"gate.txt names {name} twice" for (name, _), count in runs.items() if count > 1)
    promises = re.findall(r"promises\.md#([\w-]+)", (ROOT / "README.md").read_text(encoding="utf-8"))
    for promise in sorted({*promises, gate.QUICK} - {entry.section for entry in entries}):
        yield f"gate.txt needs a test in the section [{promise}], because README.md promises that"
    yield from gate.excesses(entries)


def imported_tests():
    for path, text in SOURCES.items():
        if re.search(r"(?m)^\s*(from|import) (cases\b|test_|\.)", text):
            yield f"{path} imports a test; what tests share belongs in rig/"


if __name__ == "__main__":
    checks = (unfound_tests, homeless_tests, conditional_tests, unknown_subjects, faults_of_the_gate, imported_tests)
    try:
        gate.read()
    except ValueError as error:
        sys.exit(str(error))
    sys.exit("\n".join(breach for check in checks for breach in check()) or None)
