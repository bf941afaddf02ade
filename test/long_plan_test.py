#!/usr/bin/python3
"""Tests how test/long chooses which slow tests to run for a change, in the weekly run and for a release."""
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import long_plan
from long_plan import GROUPS, ROOT, Selection, all_parts, weekly_parts

FILES = [str(path.relative_to(ROOT))
         for pattern in ("*", "docs/**/*", "packaging/**/*", "proto/*", "src/**/*", "test/**/*")
         for path in ROOT.glob(pattern) if path.is_file() and path.suffix != ".pyc"]
SOURCES = [path for path in FILES if path.startswith("src/")]


def parts_for(*changed):
    return {part.group: part for part in Selection(changed).parts()}


def listed(*arguments, root=ROOT):
    done = subprocess.run([root / "test/long", "--list", *arguments], capture_output=True, text=True, check=False)
    return done.returncode, done.stdout.split()


class Table(unittest.TestCase):
    def test_each_group_has_a_function_and_each_function_a_group(self):
        functions = re.findall(r"(?m)^long_(\w+)\(\)", (ROOT / "test/long").read_text(encoding="utf-8"))
        self.assertCountEqual([name.replace("_", "-") for name in functions], GROUPS)

    def test_each_pattern_matches_a_file(self):
        patterns = {pattern for group in GROUPS.values() for pattern in group.paths.split()}
        self.assertEqual([pattern for pattern in patterns if not long_plan.matching(FILES, [pattern])], [])

    def test_a_run_without_arguments_has_every_share_of_every_group(self):
        self.assertEqual(len(set(listed()[1])), sum(group.parts for group in GROUPS.values()))


class ForAChange(unittest.TestCase):
    def test_a_change_gets_the_tests_of_its_area(self):
        for path, wanted, unwanted in (("src/swim/probe.cc", {"gossip-seeds", "chaos"}, "zoo"),
                                       ("src/sidecar/policy/decide.cc", {"sidecar-seeds", "pairs"}, "gossip-seeds"),
                                       ("src/task/drain.cc", {"zoo", "other-seeds"}, "twin-bookworm"),
                                       ("src/haproxy/advice/fix.cc", {"twin-bookworm", "diffs"}, "chaos"),
                                       ("src/reactor/loop.cc", {"sanitized", "soak"}, "sidecar-seeds"),
                                       ("src/new_folder/file.cc", {"sid"}, "analyzer"),
                                       ("packaging/release/build", {"release"}, "sid")):
            with self.subTest(path):
                self.assertLessEqual(wanted, set(parts_for(path)))
                self.assertNotIn(unwanted, parts_for(path))

    def test_prose_gets_no_test(self):
        self.assertEqual(parts_for("README.md", "src/README.md", "test/sim/README.md"), {})

    def test_a_changed_decoder_is_fuzzed_first_and_analyzed(self):
        parts = parts_for("src/wire/lzw.cc")
        self.assertEqual(parts["fuzz"].arguments[1], "lzw")
        self.assertNotIn("settings", parts["fuzz"].arguments)
        self.assertEqual(parts["analyzer"].arguments, ("src/wire/lzw.cc",))

    def test_the_parts_and_their_builds_take_about_an_hour(self):
        def minutes_of(part):
            if part.group == "fuzz":
                return part.arguments[0] * len(part.arguments[1:]) / 60
            if part.group == "analyzer":
                return len(part.arguments) / long_plan.ANALYZED_FILES_A_MINUTE
            return GROUPS[part.group].parts * long_plan.PART_MINUTES / part.shares

        folders = {str(Path(path).parent) for path in SOURCES}
        for changed in (FILES, *(sorted(long_plan.matching(SOURCES, [f"{folder}/"])) for folder in folders)):
            with self.subTest(changed[0]):
                parts = parts_for(*changed)
                total = sum(map(minutes_of, parts.values())) + long_plan.build_minutes(parts)
                self.assertTrue(40 <= round(total) <= 60, total)

    def test_a_change_of_everything_gets_many_areas_and_few_builds(self):
        for changed in (SOURCES, FILES):
            selection = Selection(changed)
            self.assertLessEqual({"chaos", "pairs", "sid", "other-seeds"}, set(selection.minutes))
            self.assertLessEqual(long_plan.build_minutes(selection.minutes), 20)
            self.assertIn("arm64", selection.left_out())

    def test_a_share_can_be_repeated_by_its_name(self):
        part = parts_for("src/task/drain.cc")["zoo"]
        self.assertEqual(long_plan.parts_named(part.name), [part])
        self.assertEqual(listed("zoo-5of4"), (2, []))

    def test_the_change_is_read_from_git(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "test").mkdir()
        for name in ("long", "long_plan.py", "inputs.py", "parts.sh", "packages.sh", "builds.sh"):
            shutil.copy(ROOT / "test" / name, root / "test")
        subprocess.run("git init && git add . && git -c user.name=t -c user.email=t@localhost commit -m first",
                       shell=True, cwd=root, capture_output=True, check=True)
        self.assertEqual(listed("--since", "HEAD", root=root), (0, []))
        (root / "test/coverage.py").touch()
        self.assertEqual(listed("--since", "HEAD", root=root), (0, ["debian13"]))
        self.assertEqual(listed("--since", "no-such-commit", root=root), (2, []))


class Weekly(unittest.TestCase):
    def test_any_four_weeks_in_a_row_reach_every_part(self):
        weeks = [set(weekly_parts(week, [])) for week in range(64)]  # The weekly schedule repeats after 60 weeks.
        for first in range(60):
            self.assertEqual(set().union(*weeks[first:first + 4]), set(all_parts()))

    def test_a_week_has_every_group_and_a_third_of_the_zoo(self):
        groups = [part.group for part in weekly_parts(7, [])]
        self.assertEqual(set(groups), set(GROUPS))
        self.assertEqual([groups.count(name) for name in ("zoo", "fuzz", "sidecar-seeds", "chaos")], [2, 3, 1, 2])

    def test_a_changed_decoder_does_not_wait_for_its_turn(self):
        name = f"fuzz-{long_plan.fuzz_targets().index('lzw') % 10 + 1}"
        for week in range(4):
            self.assertIn(name, [part.name for part in weekly_parts(week, ["src/wire/lzw.cc"])])


if __name__ == "__main__":
    unittest.main()
