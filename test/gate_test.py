#!/usr/bin/python3
"""Tests that the interop runner and CI's scripts hide no failure, retry or skip, by giving them faulty tests."""
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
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


def summary(command, **variables):
    """Runs the command, and returns its exit status and its lines of output."""
    env = {name: value for name, value in os.environ.items() if name not in ("CI", "SHOAL_TEST_ONLY", "PASSED_TESTS")}
    done = subprocess.run(command, env={**env, **variables}, capture_output=True, text=True, timeout=60, check=False)
    return done.returncode, done.stdout.splitlines()


def run_planted(statement, *arguments, **variables):
    with tempfile.TemporaryDirectory() as folder:
        interop = Path(folder, "test", "interop")
        shutil.copytree(HERE / "interop", interop, ignore=shutil.ignore_patterns("test_*", "zoo"))
        shutil.copy(HERE / "count.py", interop.parent)
        Path(folder, "packaging").symlink_to(HERE.parent / "packaging")
        (interop / "cases/cli/test_planted.py").write_text(PLANTED.format(statement), encoding="utf-8")
        status, lines = summary([sys.executable, interop / "run.py", *arguments], SHOAL_BIN="/bin/true", **variables)
    return status, lines[-2:]


def run_parts(script):
    status, lines = summary(["bash", "-c", f'. "$root/test/parts.sh"; {script}; finish'], root=str(HERE.parent))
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
    def test_the_linter_finds_each_way_to_lose_a_test(self):
        define = "@test()\ndef test_{}(scene): pass\n".format
        planted = {
            "new/test_a.py": (define("stray"), "stray belongs to no part"),
            "cli/test_b.py": ("def test_unmarked(scene): pass", "unmarked is not found"),
            "cli/misnamed.py": (define("unseen"), "unseen is not found"),
            "cli/test_c.py": (define("twice") * 2, "two tests are named twice"),
            "cli/test_d.py": (define("ten_thousand_keys"), "two tests are named ten_thousand_keys"),
            "cli/test_e.py": (define("maybe") + "if 'SHOAL_TEST_X' not in os.environ: del test_maybe", "maybe depends"),
            "cli/test_f.py": ("from cases.cli import test_b", "test_f.py imports a test"),
        }
        with tempfile.TemporaryDirectory() as folder:
            shutil.copytree(HERE, Path(folder, "test"), ignore=shutil.ignore_patterns("unit", "sim", "fuzz"))
            for name in set(os.listdir(HERE.parent)) - {"test", ".ci"}:
                Path(folder, name).symlink_to(HERE.parent / name)
            Path(folder, ".ci").mkdir()
            script = (HERE.parent / ".ci/run").read_text()
            Path(folder, ".ci/run").write_text(script.replace("--suite platforms", "").replace("--release", ""))
            for name, (text, _) in planted.items():
                path = Path(folder, "test/interop/cases", name)
                path.parent.mkdir(exist_ok=True)
                path.write_text(f"import os\nfrom rig import test\n{text}\n")
            done = subprocess.run([sys.executable, f"{folder}/test/tidy/interop.py"], capture_output=True, text=True,
                                  check=False)
        for _, said in [*planted.values(), (None, "its home in runner/suites.py is platforms"), (None, "--release")]:
            self.assertIn(said, done.stderr)

    def test_each_test_is_in_exactly_one_shard(self):
        self.assertEqual([run_planted("pass", "--list", f"--shard={number}/2") for number in (1, 2)],
                         [(0, ["good"]), (0, ["planted"])])

    def test_a_long_part_is_chosen_by_its_name_or_its_group(self):
        self.assertEqual(summary([HERE / "long", "--list", "soak", "zoo-2"]), (0, ["soak-1", "soak-2", "zoo-2"]))
        self.assertEqual(summary([HERE / "long", "--list", "zoo-99"]), (2, []))


class Inputs(unittest.TestCase):
    """Tests which CI steps ("parts") a change triggers, in a small repository whose first commit has passed CI."""

    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root, self.cache = folder / "repository", folder / "cache"
        for name in ("packaging/deb/control", "src/share/rule.cc", ".ci/run", "test/deb"):
            self.write(name, "first")
        self.write("src/share/book.h", '#include "share/rule.h"\n')
        self.write("src/share/book.cc", '#include "share/book.h"\n')
        self.write("src/share/rule.h", "first")
        self.write("src/share/codec.cc", '#include "shoal.pb.h"\n')
        for name in ("inputs.py", "parts.sh", "packages.sh", "count.py", "lint"):
            shutil.copy(HERE / name, self.root / "test")
        self.git("init")
        self.commit()
        self.write(".ci/passed", "# A comment.\n" + self.git("rev-parse", "HEAD"))

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text, encoding="utf-8")

    def git(self, *arguments):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments],
                              cwd=self.root, capture_output=True, text=True, check=True).stdout

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "change")

    def runs(self, part, command="true"):
        """Returns whether CI would run the part. Also checks that the summary names the part if it is skipped."""
        script = f"""
            . "$root/test/parts.sh"
            stamp=$("$root/test/inputs.py" {part}) || exit 3
            part other true; part_if_due "$stamp" {part} {command}; finish"""
        status, lines = summary(["bash", "-c", script], root=str(self.root), TEST_CACHE=str(self.cache))
        is_run = f"=== {part}" in lines
        self.assertEqual(status, int(is_run and command != "true"))
        self.assertEqual(lines[-2].startswith("not run: ") and lines[-2].endswith(f"[{part}]"), not is_run)
        return is_run

    def test_a_change_elsewhere_does_not_run_a_part(self):
        self.write("src/share/rule.cc", "second")
        self.write("test/deb", "second")
        self.assertEqual([self.runs("release_files"), self.runs("deb")], [False, True])

    def test_each_kind_of_change_runs_a_part_until_it_has_passed(self):
        control = self.root / "packaging/deb/control"
        changes = {
            "edited": lambda: self.write("packaging/deb/control", "second"),
            "edited and committed": lambda: (self.write("packaging/deb/control", "third"), self.commit()),
            "new": lambda: self.write("packaging/deb/postinst", "first"),
            "executable": lambda: control.chmod(0o755),
            "moved out": lambda: control.rename(self.root / "control"),
            "common to all parts": lambda: self.write(".ci/run", "second"),
        }
        for name, change in changes.items():
            with self.subTest(name):
                change()
                self.assertEqual([self.runs("deb", "false"), self.runs("deb"), self.runs("deb")], [True, True, False])

    def test_a_part_runs_if_the_history_lacks_the_commit(self):
        self.write(".ci/passed", "1" * 40)
        self.assertTrue(self.runs("deb"))

    def test_clang_tidy_gets_the_files_that_a_change_can_affect(self):
        book, codec, rule = sources = [f"src/share/{name}.cc" for name in ("book", "codec", "rule")]
        script = f"import runpy; print(*runpy.run_path('test/lint')['affected_files']({sources}))"
        for changed, expected in (("README.md", []), (rule, [rule]), ("src/share/rule.h", [book]),
                                  ("proto/shoal.proto", [codec]), (".clang-tidy", sources)):
            with self.subTest(changed):
                self.commit()
                self.write(".ci/passed", self.git("rev-parse", "HEAD"))
                self.write(changed, "second")
                _, (line,) = summary(["env", "-C", self.root, sys.executable, "-Bc", script], PYTHONPATH="test")
                self.assertEqual(line.split(), expected)

    def test_the_linter_finds_an_input_that_names_no_file(self):
        said = subprocess.run([self.root / "test/inputs.py", "--check"], capture_output=True, text=True, check=False)
        self.assertEqual(said.returncode, 1)
        self.assertIn("lists packaging/systemd,", said.stderr)
        self.assertNotIn("lists packaging/deb,", said.stderr)


class Builds(unittest.TestCase):
    def compile_with(self, command):
        """Returns the exit status and the output of a build whose only step is this command."""
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "build.ninja").write_text(f"rule r\n command = {command}\n description = x\nbuild x: r\n")
            return summary(["bash", "-c", f'. "$root/test/parts.sh"; compile {folder} 2>&1'], root=str(HERE.parent))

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
        passes = f"env -C {HERE} {sys.executable} -c '{script}'"
        self.assertEqual(run_parts(f"part a {passes} x y; part b {passes} y z")[1][-1], "6 passed, 0 failed")
        nested = shlex.quote(f'. "$root/test/parts.sh"; part d {passes} w; finish')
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
            self.assertEqual(summary([sys.executable, HERE / "count.py", "meson", log.name]),
                             (1, ["skipped: case: why", "failed: unit (OK)", "2 passed, 1 failed, 1 skipped"]))

    def test_a_crash_has_its_cause_in_the_summary(self):
        stderr = "#12 NEW\nshoal: bug: a.cc:9: x == y\nSUMMARY: libFuzzer: deadly signal\n"
        with tempfile.NamedTemporaryFile("w") as log:
            print(json.dumps({"name": "fuzz", "result": "FAIL", "stdout": "", "stderr": stderr}), file=log, flush=True)
            self.assertEqual(summary([sys.executable, HERE / "count.py", "meson", log.name]),
                             (1, ["failed: fuzz (FAIL): shoal: bug: a.cc:9: x == y", "0 passed, 1 failed"]))


if __name__ == "__main__":
    unittest.main()
