#!/usr/bin/python3
"""Adds up test results.

    count.py meson TESTLOG.json    a doctest binary counts its test cases, any other test counts once
    count.py sum FILE...           adds the summaries of logs; a log that does not end with one counts as one failure

A summary names each test that was retried, was skipped or has failed. Its last line is `N passed, N failed`, with
`, N skipped` if any was. With CI=true a skip is a failure, unless EXPECTED_SKIPS names the test.

A test that passes in several parts counts once in the sum. For that each summary adds its names to the file
PASSED_TESTS, which parts.sh sets.
"""
import json
import os
import re
import sys

DOCTEST = re.compile(r"\[doctest\] test cases:\s*(\d+)\s*\|\s*(\d+) passed\s*\|\s*(\d+) failed")
DOCTEST_SKIP = re.compile(r"(?m)^SKIP\t(.*)\t(.*)$")  # Printed by support/skip.h.
CRASH = re.compile(r"(?m)^(?:shoal: bug|SUMMARY): .{1,200}")  # An assertion, a sanitizer or libFuzzer.
RESULT = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$")
REMARKS = ("retried: ", "skipped: ", "failed: ", "not run: ", "warning: ")
EXPECTED_SKIPS = {
    "a_connection_that_breaks_takes_no_living_task_out",  # Needs a kernel with CONFIG_INET_DIAG_DESTROY.
    "a_connection_that_breaks_moves_no_client_off_a_standby_server",  # The same.
}


class Tally:
    def __init__(self):
        self.passed = self.failed = self.skipped = 0
        self.remarks = []
        self._passes = []  # (name, number of its cases)

    def add(self, name, is_good, count=1):
        if is_good:
            self.passed += count
            self._passes.append((name, count))
        else:
            self.failed += count
            self.remarks.append(f"failed: {name}")

    def skip(self, name, reason):
        if os.environ.get("CI") == "true" and name not in EXPECTED_SKIPS:
            self.add(f"{name}: unexpected skip: {reason}", False)
        else:
            self.skipped += 1
            self.remarks.append(f"skipped: {name}: {reason}")

    def retry(self, name):
        self.remarks.append(f"retried: {name}")

    def report(self):
        """Prints the summary, and gives the exit status."""
        if path := os.environ.get("PASSED_TESTS"):
            with open(path, "a", encoding="utf-8") as f:
                f.write(json.dumps(self._passes) + "\n")
        skipped = f", {self.skipped} skipped" if self.skipped else ""
        print(*self.remarks, f"{self.passed} passed, {self.failed} failed{skipped}", sep="\n", flush=True)
        return 1 if self.failed or not self.passed else 0


def of_meson(path):
    tally = Tally()
    with open(path, encoding="utf-8") as f:
        tests = [json.loads(line) for line in f if line.strip()]
    for test in tests:
        name = f"{test['name']} ({test['result']})"
        text = re.sub(r"\x1b\[[0-9;]*m", "", test.get("stdout") or "")
        if crash := CRASH.search(f"{text}\n{test.get('stderr') or ''}"):
            name += f": {crash[0]}"
        if test["result"] == "SKIP":
            tally.skip(test["name"], "exit status 77")
        elif cases := DOCTEST.search(text):
            ran, passed, failed = map(int, cases.groups())
            skips = dict(DOCTEST_SKIP.findall(text))
            for case, reason in skips.items():
                tally.skip(case, reason)
            tally.add(name, True, passed - len(skips))
            # No test case owns a crash after the summary, a leak, or a filter that matches nothing.
            if failed or test["result"] != "OK" or not ran:
                tally.add(name, False, max(failed, 1))
        else:
            tally.add(name, test["result"] == "OK")
    return tally


def repeated_passes():
    with open(os.environ.get("PASSED_TESTS", os.devnull), encoding="utf-8") as f:
        passes = sorted(entry for line in f for entry in json.loads(line))
    return sum(count for _, count in passes) - sum(dict(passes).values())


def of_logs(paths):
    tally = Tally()
    for path in paths:
        with open(path, encoding="utf-8", errors="replace") as f:
            lines = [line.rstrip() for line in f if line.strip()]
        found = RESULT.match(lines.pop()) if lines else None
        if not found:
            tally.add(f"{os.path.basename(path)} ended without a summary", False)
            continue
        passed, failed, skipped = (int(number or 0) for number in found.groups())
        tally.passed += passed
        tally.failed += failed
        tally.skipped += skipped
        while lines and lines[-1].startswith(REMARKS):
            tally.remarks.append(f"{lines.pop()} [{os.path.basename(path)}]")
    if repeats := repeated_passes():
        tally.passed -= repeats
        tally.remarks.insert(0, f"not counted: {repeats} more passes of the same tests, on other builds or versions")
    return tally


if __name__ == "__main__":
    sys.exit((of_meson(sys.argv[2]) if sys.argv[1] == "meson" else of_logs(sys.argv[2:])).report())
