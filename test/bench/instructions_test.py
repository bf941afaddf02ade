#!/usr/bin/python3
"""Tests how test/bench/instructions stores and compares counts.

The counting itself is not tested here, because that script checks in each run that it detects a deliberate slowdown."""
import os
import runpy
import unittest

TOOL = runpy.run_path(os.path.join(os.path.dirname(os.path.abspath(__file__)), "instructions"))


class Judged(unittest.TestCase):
    def test_growth_up_to_five_percent_passes_and_more_does_not(self):
        for now, is_wrong in ((50, False), (1000, False), (1050, False), (1051, True), (9000, True)):
            with self.subTest(now=now):
                self.assertEqual(bool(TOOL["judge"]({"probe": 1000}, {"probe": now})["probe"]), is_wrong)

    def test_each_path_is_judged_by_its_own_count(self):
        found = TOOL["judge"]({"probe": 1000, "reconcile": 10}, {"probe": 900, "reconcile": 11})
        self.assertEqual(found, {"probe": "", "reconcile": "takes 10.0% more"})

    def test_a_path_that_only_one_side_knows_fails(self):
        found = TOOL["judge"]({"gone": 1, "probe": 1}, {"probe": 1, "new": 1})
        self.assertEqual({name for name, wrong in found.items() if wrong}, {"gone", "new"})

    def test_the_file_is_read_as_it_was_written(self):
        counts = {"packet-in": 30245, "packet-in-sealed": 32231}
        compiler = "c++ (Debian 12.2.0-14+deb12u1) 12.2.0"
        text = TOOL["written"](compiler, counts, dict.fromkeys(counts, "words, and more"))
        self.assertEqual(TOOL["read"](text), (compiler, counts))

    def test_the_file_has_counts(self):
        with open(TOOL["FILE"], encoding="utf-8") as f:
            self.assertGreater(len(TOOL["read"](f.read())[1]), 5)


if __name__ == "__main__":
    unittest.main()
