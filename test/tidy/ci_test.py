#!/usr/bin/python3
"""Tests the gate, the full run and its record. CI's real scripts run in a small repository, with stand-ins for the
builds and the parts."""
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RECORD = ".ci/full-run.txt"
PARTS = re.findall(r"(?m)^part_(\w+)\(\)", (ROOT / ".ci/run").read_text(encoding="utf-8"))
GATE = ["lint", "test_run", "promises", "clang_tidy"]
# A stand-in logs its name. It fails if FAIL names it, edits a file if EDIT does, and ends the run if KILL does.
STAND_INS = """
need() { true; }
prepare_builds() { true; }
build_ahead() { true; }
stand_in() {
  echo "$1" >>"$root/../ran"
  [ "$1" != clang_tidy ] || echo "${TIDY_OPTIONS:-}" >"$root/../tidy"
  [ "$1" != "${EDIT:-}" ] || echo more >>"$root/README.md"
  [ "$1" != "${KILL:-}" ] || kill $$
  [ "$1" != "${FAIL:-}" ]
}
for name in "${all_parts[@]}"; do eval "part_$name() { stand_in $name; }"; done
"""


class Repository(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.folder / "repository"
        self.write("README.md", "first")
        for name in (".ci/record.py", "test/setup/parts.sh", "test/setup/packages.sh", "test/setup/builds.sh",
                     "test/setup/count.py", "test/tidy/lint"):
            self.write(name, (ROOT / name).read_text(encoding="utf-8"))
        definitions, case, rest = (ROOT / ".ci/run").read_text(encoding="utf-8").partition("\ncase ${1:-} in\n")
        self.assertTrue(case)
        self.write(".ci/run", definitions + STAND_INS + case + rest)
        self.git("init", "--initial-branch=main")
        self.first = self.commit()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")

    def git(self, *arguments, text=None):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments],
                              cwd=self.root, input=text, capture_output=True, text=True, check=True).stdout.strip()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "change")
        return self.git("rev-parse", "--short=12", "HEAD")

    def add_commits(self, count):
        header = "commit refs/heads/main\ncommitter test <test@localhost> 0 +0000\ndata 0\n"
        self.git("fast-import", text=f"{header}from refs/heads/main^0\n" + header * (count - 1))


class FullRun(Repository):
    def ci(self, *arguments, **variables):
        """Runs .ci/run, and returns its exit status and the parts that ran. Its output is left in `self.said`."""
        ran = self.folder / "ran"
        ran.write_text("")
        done = subprocess.run(["bash", self.root / ".ci/run", *arguments], stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.STDOUT, timeout=60, check=False,
                              env={"PATH": os.environ["PATH"], "TEST_CACHE": str(self.folder), **variables})
        self.said = done.stdout
        return done.returncode, ran.read_text().split()

    def recorded(self):
        rows = (line.split() for line in (self.root / RECORD).read_text().splitlines() if not line.startswith("#"))
        return {part: (commit, result) for part, commit, result, _ in rows}

    def record_a_run(self, failed=None):
        self.write(RECORD, "".join(f"{part} {self.first} {'failed' if part == failed else 'passed'} 1\n"
                                   for part in PARTS))
        self.commit()

    def test_the_full_run_runs_and_records_every_part(self):
        status, ran = self.ci("--all")
        self.assertEqual((status, sorted(ran)), (0, sorted(PARTS)))
        self.assertEqual(self.recorded(), dict.fromkeys(PARTS, (self.first, "passed")))

    def test_a_resumed_run_repeats_what_failed_and_continues_where_it_was_interrupted(self):
        _, before = self.ci("--all", FAIL="main", KILL="deb")
        self.assertEqual([self.recorded()[part][1] for part in ("main", "extra", "deb")],
                         ["failed", "passed", "pending"])
        second = self.commit()
        status, after = self.ci("--resume")
        self.assertEqual((status, sorted(before + after)), (0, sorted([*PARTS, "main", "deb"])))
        self.assertEqual([self.recorded()[part] for part in ("main", "extra")],
                         [(second, "passed"), (self.first, "passed")])
        self.assertEqual(self.ci("--resume"), (0, []))

    def test_a_failed_part_fails_the_run_and_replaces_its_earlier_success(self):
        self.record_a_run()
        self.assertEqual(self.ci("deb", "unit", FAIL="deb"), (1, ["deb", "unit"]))
        self.assertEqual(self.recorded()["deb"][1], "failed")

    def test_only_results_for_a_commit_are_recorded(self):
        self.record_a_run(failed="deb")
        self.assertEqual(self.ci("deb", "unit", EDIT="deb"), (1, ["deb"]))
        self.assertEqual(self.ci("--all"), (2, []))
        self.assertIn("uncommitted changes in README.md", self.said)
        self.assertEqual(self.ci("deb"), (0, ["deb"]))
        self.assertEqual(self.recorded()["deb"], (self.first, "failed"))

    def test_an_unknown_part_is_refused(self):
        self.assertEqual(self.ci("unit", "debian"), (2, []))

    def test_the_gate_runs_its_parts_and_fails_with_each_of_them(self):
        self.record_a_run()
        self.assertEqual(self.ci(), (0, GATE))
        self.assertNotIn("warning", self.said)
        self.assertRegex((self.folder / "tidy").read_text(), f"^--since {self.first} --until \\d+$")
        self.assertEqual([self.ci(FAIL=part)[0] for part in GATE], [1] * len(GATE))
        self.assertEqual(self.git("status", "--porcelain"), "")

    def test_the_gate_only_warns_of_a_recorded_failure(self):
        self.record_a_run(failed="deb")
        self.assertEqual(self.ci(), (0, GATE))
        self.assertIn("warning: the full run has failed in deb", self.said.partition("=== summary")[2])

    def test_the_gate_fails_once_the_record_is_more_than_150_commits_old(self):
        self.record_a_run()
        self.add_commits(149)
        self.assertEqual(self.ci()[0], 0)
        self.commit()
        self.assertEqual(self.ci()[0], 1)
        self.assertIn("151 commits old", self.said)
        # Neither one fresh part nor a run that was only begun makes the record younger.
        self.ci("--all", KILL="test_run")
        self.assertEqual(self.ci()[0], 1)

    def test_the_gate_fails_without_a_readable_record_until_a_full_run_writes_one(self):
        self.assertEqual(self.ci()[0], 1)
        self.write(RECORD, "<<<<<<< HEAD\n")
        self.assertEqual(self.ci()[0], 1)
        self.assertIn("full-run.txt:1: '<<<<<<< HEAD' is not", self.said)
        self.assertEqual([self.ci("--all")[0], self.ci()[0]], [0, 0])

    def test_the_record_stays_valid_when_its_commit_is_rewritten(self):
        self.record_a_run()
        self.git("checkout", "--orphan", "squashed")
        self.commit()
        self.assertEqual(self.ci(), (0, GATE))


class ClangTidy(Repository):
    def evaluate(self, expression):
        """Returns what the expression prints. It may use the names in test/tidy/lint."""
        script = f"import runpy; globals().update(runpy.run_path('test/tidy/lint')); {expression}"
        return subprocess.run([sys.executable, "-Bc", script], cwd=self.root, capture_output=True, text=True,
                              env={**os.environ, "PYTHONPATH": "test/setup"}, check=True).stdout

    def test_changed_files_come_first_and_then_those_that_a_change_can_affect(self):
        book, codec, rule = sources = [f"src/share/{name}.cc" for name in ("book", "codec", "rule")]
        for name, text in ((book, '#include "share/book.h"'), ("src/share/book.h", '#include "share/rule.h"'),
                           (rule, '#include "share/rule.h"'), ("src/share/rule.h", ""),
                           (codec, '#include "shoal.pb.h"')):
            self.write(name, text + "\n")
        for changed, expected in ((["README.md"], []), ([rule], [rule]), (["src/share/rule.h"], [rule, book]),
                                  (["proto/shoal.proto"], [codec]), ([".clang-tidy"], sources),
                                  (["src/share/book.h", rule], [rule, book])):
            with self.subTest(changed):
                since = self.commit()
                for name in changed:
                    path = self.root / name
                    self.write(name, (path.read_text() if path.exists() else "") + "// More.\n")
                self.assertEqual(self.evaluate(f"print(*affected_files({sources}, '{since}'))").split(), expected)

    def test_files_for_which_no_time_is_left_are_reported_and_do_not_count_as_passed(self):
        said = self.evaluate("run_checks({'a.cc': lambda: run(['true']), 'b.cc': lambda: None})")
        self.assertEqual(said.splitlines(),
                         ["not run: the time ran out before 1 of 2 files, such as b.cc", "1 passed, 0 failed"])


if __name__ == "__main__":
    unittest.main()
