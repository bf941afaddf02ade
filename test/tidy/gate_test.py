#!/usr/bin/python3
"""Tests that the interop runner and CI's scripts hide no failure, retry or skip, by giving them faulty tests."""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

TEST = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TEST / "setup"))
import long_plan  # noqa: E402

# test_planted runs the injected statement only on its first attempt, so a retry would make it pass.
PLANTED = """
import os, socket
from rig import *

def time_out():
    wait_until(lambda: False, 0, "nothing")

@test()
def test_good(scene):
    pass

@test()
def test_planted(scene):
    if not os.path.exists(__file__ + ".ran"):
        os.mkdir(__file__ + ".ran")
        {}
"""
TIMED_OUT = "waited 0 s in vain for: nothing; at test_planted.py:16, test_planted.py:6"
define = "@test()\ndef test_{}(scene): pass\n".format


def summary(command, **variables):
    """Runs the command, and returns its exit status and its lines of output."""
    env = {name: value for name, value in os.environ.items() if name not in ("CI", "PASSED_TESTS")}
    done = subprocess.run(command, env={**env, **variables}, capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout.splitlines()


def run_planted(statement, *arguments, **variables):
    with tempfile.TemporaryDirectory() as folder:
        interop = Path(folder, "test", "interop")
        shutil.copytree(TEST / "interop", interop, ignore=shutil.ignore_patterns("test_*", "zoo"))
        shutil.copytree(TEST / "setup", interop.parent / "setup")
        Path(folder, "packaging").symlink_to(TEST.parent / "packaging")
        (interop / "cases/cli/test_planted.py").write_text(PLANTED.format(statement), encoding="utf-8")
        status, lines = summary([sys.executable, interop / "run.py", *arguments], SHOAL_BIN="/bin/true", **variables)
    return status, lines[-2:]


def run_parts(script):
    status, lines = summary(["bash", "-c", f'. "$root/test/setup/parts.sh"; {script}; finish'], root=str(TEST.parent))
    return status, lines[-2:]


class Runner(unittest.TestCase):
    def test_a_timeout_without_requests_is_retried_and_shown(self):
        self.assertEqual(run_planted("scene.haproxy(); time_out()"),
                         (0, [f"retried: planted: {TIMED_OUT}", "2 passed, 0 failed"]))

    def test_a_repeated_test_fails_if_one_turn_does(self):
        self.assertEqual(run_planted("scene.say('a figure'); time_out()", "--repeat=3", "-j1", "planted"),
                         (1, [f"failed: planted#1: {TIMED_OUT}", "2 passed, 1 failed"]))

    def test_nothing_else_is_retried(self):
        for statement in (
                "check(False, 'wrong service')",
                "scene.run('x', ['sh', '-c', 'kill -SEGV $$']).wait(5); time_out()",
                "scene.run('x', ['echo', 'shoal crashed']).wait(5)",
                "open(os.environ['ASAN_OPTIONS'].split('log_path=')[-1] + '.1', 'w').write('report')",
                "http_get(scene.haproxy(bare=True).http_port); time_out()",
                "s = socket.create_connection(('127.0.0.1', scene.haproxy(bare=True).http_port)); "
                "s.send(b'GET / HTTP/1.0\\n\\n'); s.recv(1); time_out()"):
            with self.subTest(statement):
                status, (remark, counts) = run_planted(statement, ASAN_OPTIONS="")
                self.assertEqual((status, counts), (1, "1 passed, 1 failed"))
                self.assertRegex(remark, "^failed: planted: .*(wrong service|signal 11|crashed|report|in vain)")

    def test_a_skip_is_counted_and_fails_in_ci(self):
        self.assertEqual(run_planted("raise Skip('why')"),
                         (0, ["skipped: planted: why", "1 passed, 0 failed, 1 skipped"]))
        self.assertEqual(run_planted("raise Skip('why')", CI="true"),
                         (1, ["failed: planted: unexpected skip: why", "1 passed, 1 failed"]))


class Plan(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(TEST, self.root / "test", ignore=shutil.ignore_patterns("unit", "sim", "fuzz"))
        shutil.copytree(TEST.parent / ".ci", self.root / ".ci")
        for name in set(os.listdir(TEST.parent)) - {"test", ".ci"}:
            (self.root / name).symlink_to(TEST.parent / name)

    def add_tests(self, name, text):
        path = self.root / "test/interop/cases" / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"import os\nfrom rig import test\n{text}\n")

    def replace(self, name, old, new):
        (self.root / name).write_text((self.root / name).read_text().replace(old, new))

    def check_linter_says(self, *messages):
        done = subprocess.run([sys.executable, self.root / "test/tidy/interop.py"], capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, 1)
        for message in messages:
            self.assertIn(message, done.stderr)

    def test_the_linter_finds_each_way_to_lose_a_test(self):
        planted = {
            "new/test_a.py": (define("stray"), "stray belongs to no part"),
            "cli/test_b.py": ("def test_unmarked(scene): pass", "unmarked is not found"),
            "cli/misnamed.py": (define("unseen"), "unseen is not found"),
            "cli/test_c.py": (define("twice") * 2, "two tests are named twice"),
            "cli/test_d.py": (define("ten_thousand_keys"), "two tests are named ten_thousand_keys"),
            "cli/test_e.py": (define("maybe") + "if 'SHOAL_TEST_X' not in os.environ: del test_maybe", "maybe depends"),
            "cli/test_f.py": ("from cases.cli import test_b", "test_f.py imports a test"),
        }
        for name, (text, _) in planted.items():
            self.add_tests(name, text)
        self.replace(".ci/run", "--suite platforms", "")
        self.check_linter_says(*(said for _, said in planted.values()), "its home in runner/suites.py is platforms")

    def test_the_linter_guards_the_gates_list_and_its_budget(self):
        self.add_tests("cli/test_a.py", define("slow") + define("lonely").replace("()", "(alone=True)", 1))
        self.replace("test/interop/gate.txt", "[haproxy-reloads]",
                     "[other]\n 9000 1 slow\n 1 9000 slow\n 1 1 lonely\n 1 1 gone")
        self.check_linter_says(" seconds, which is over the budget", "CPU seconds, which is over the budget",
                               "slow takes 9000 s", "names slow twice", "lonely, but no other test could run beside it",
                               "gone, but there is no such test", "needs a test in the section [haproxy-reloads]")

    def test_the_linter_refuses_a_test_without_recorded_seconds(self):
        for row in ("slow", "0 0 slow"):
            with self.subTest(row):
                (self.root / "test/interop/gate.txt").write_text(f"[test/run]\n{row}\n")
                self.check_linter_says(f"gate.txt:2: '{row}' is not `SECONDS CPU-SECONDS NAME`")

    def test_a_new_test_joins_the_full_run_and_not_the_gate(self):
        with (self.root / "test/interop/cases/rotation/test_zero_drop.py").open("a") as file:
            file.write(define("planted"))
        listing = [sys.executable, self.root / "test/interop/run.py", "--list", "planted"]
        self.assertNotIn("planted", summary([*listing, "--suite=quick", "--suite=promises"])[1])
        self.assertIn("planted", summary([*listing, "--suite=main", "--except=promises"])[1])

    def test_the_runner_records_the_seconds_of_tests_that_pass(self):
        self.add_tests("cli/test_a.py", define("planted_good") + define("planted_bad").replace("pass", "1 / 0"))
        rows = self.root / "test/interop/gate.txt"
        rows.write_text("[test/run]\n 900 900  planted_good  # Why.\n 900 900  planted_bad\n")
        summary([sys.executable, self.root / "test/interop/run.py", "--suite=quick", "--record-seconds"],
                SHOAL_BIN="/bin/true")
        self.assertRegex(rows.read_text(), r"\]\n +\d\d? +\d\d?  planted_good  # Why.\n 900 900  planted_bad\n")

    def test_each_test_is_in_exactly_one_shard(self):
        self.assertEqual([run_planted("pass", "--list", f"--shard={number}/2") for number in (1, 2)],
                         [(0, ["good"]), (0, ["planted"])])

    def test_a_long_part_is_chosen_by_its_name_or_its_group(self):
        self.assertEqual(summary([TEST / "long", "--list", "soak", "zoo-2"]), (0, ["soak-1", "soak-2", "zoo-2"]))
        self.assertEqual(summary([TEST / "long", "--list", "zoo-99"]), (2, []))

    def test_each_long_group_has_a_function_and_each_function_a_group(self):
        functions = re.findall(r"(?m)^long_(\w+)\(\)", (TEST / "long").read_text(encoding="utf-8"))
        self.assertCountEqual([name.replace("_", "-") for name in functions], long_plan.GROUPS)


class Builds(unittest.TestCase):
    def compile_with(self, command):
        """Returns the exit status and the output of a build whose only step is this command."""
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "build.ninja").write_text(f"rule r\n command = {command}\n description = x\nbuild x: r\n")
            return summary(["bash", "-c", f'. "$root/test/setup/parts.sh"; compile {folder} 2>&1'],
                           root=str(TEST.parent))

    def test_a_build_shows_its_progress_without_a_terminal(self):
        self.assertEqual(self.compile_with("echo noise"), (0, ["building: step 1 of 1: x"]))

    def test_a_failed_build_fails_and_shows_the_message(self):
        status, lines = self.compile_with("echo no such type; false")
        self.assertEqual(status, 1)
        self.assertIn("no such type", lines)

    def test_idle_work_ends_with_the_run_and_leaves_its_status_alone(self):
        with tempfile.NamedTemporaryFile("r") as pid:
            script = f"""start_in_idle_time sh -c 'echo $$ >{pid.name}; exec sleep 100'
                until [ -s {pid.name} ]; do sleep 0.1; done; part a false"""
            self.assertEqual(run_parts(script)[0], 1)
            self.assertFalse(Path("/proc", pid.read().strip()).exists())


class Summary(unittest.TestCase):
    def test_retries_and_skips_reach_the_last_summary(self):
        self.assertEqual(run_parts(r"part a printf 'retried: x\n2 passed, 0 failed, 1 skipped\n'; part b true"),
                         (0, ["retried: x [a]", "3 passed, 0 failed, 1 skipped"]))

    def test_a_test_that_passes_in_two_parts_counts_once(self):
        script = "import count, sys; t = count.Tally(); [t.add(name, True, 2) for name in sys.argv[1:]]; t.report()"
        passes = f"env -C {TEST}/setup {sys.executable} -c '{script}'"
        self.assertEqual(run_parts(f"part a {passes} x y; part b {passes} y z")[1][-1], "6 passed, 0 failed")
        nested = shlex.quote(f'. "$root/test/setup/parts.sh"; part d {passes} w; finish')
        self.assertEqual(run_parts(f"part a {passes} x y; part b {passes} x y; part c bash -c {nested}")[1][-1],
                         "6 passed, 0 failed")

    def test_a_part_that_fails_is_a_failure_whatever_it_prints(self):
        self.assertEqual(run_parts("part a true; part b sh -c 'echo 5 passed, 0 failed; exit 3'"),
                         (1, ["failed: exit status 3 [b]", "1 passed, 1 failed"]))

    def test_a_failed_preparation_ends_the_run(self):
        self.assertEqual(run_parts("prepare a false; part b true")[1][-1], "0 passed, 1 failed")

    def test_a_skipped_case_and_an_empty_filter_of_doctest_do_not_pass(self):
        with tempfile.NamedTemporaryFile("w") as log:
            for stdout in ("SKIP\tcase\twhy\n[doctest] test cases: 3 | 3 passed | 0 failed",
                           "[doctest] test cases: 0 | 0 passed | 0 failed"):
                print(json.dumps({"name": "unit", "result": "OK", "stdout": stdout}), file=log, flush=True)
            self.assertEqual(summary([sys.executable, TEST / "setup/count.py", "meson", log.name]),
                             (1, ["skipped: case: why", "failed: unit (OK)", "2 passed, 1 failed, 1 skipped"]))

    def test_a_crash_has_its_cause_in_the_summary(self):
        stderr = "#12 NEW\nshoal: bug: a.cc:9: x == y\nSUMMARY: libFuzzer: deadly signal\n"
        with tempfile.NamedTemporaryFile("w") as log:
            print(json.dumps({"name": "fuzz", "result": "FAIL", "stdout": "", "stderr": stderr}), file=log, flush=True)
            self.assertEqual(summary([sys.executable, TEST / "setup/count.py", "meson", log.name]),
                             (1, ["failed: fuzz (FAIL): shoal: bug: a.cc:9: x == y", "0 passed, 1 failed"]))


if __name__ == "__main__":
    unittest.main()
