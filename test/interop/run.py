#!/usr/bin/python3
"""Runs the interop tests, each in a process of its own with a time limit.

They run side by side while the processors have time to spare; those that measure run alone, at the end. The last line
is `N passed, N failed`, with `, N skipped` if any was. With CI=true an unexpected skip fails. SHOAL_BIN names the
program under test; the default is the newer one of those in build-quick and build.
SHOAL_TEST_KEEP=1 keeps the files of failed tests.
"""
import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
RETRIES_MAX = 2  # More failures than this are no accident.
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), "setup")]
sys.dont_write_bytecode = False  # Otherwise each test's process compiles the rig again.
BUILT = [os.path.join(HERE, "../..", build, "src/app/shoal") for build in ("build-quick", "build")]
# The rig reads the variable when it is imported.
os.environ.setdefault("SHOAL_BIN",
                      os.path.abspath(max(filter(os.path.exists, BUILT), key=os.path.getmtime, default=BUILT[0])))
import rig  # noqa: E402
from count import Tally  # noqa: E402
from rig.core.namespaces import MACHINE_STATE  # noqa: E402
from rig.platforms import tools  # noqa: E402
from runner import gate, schedule  # noqa: E402
from runner.discovery import all_tests, tests_of  # noqa: E402
from runner.suites import SUITES, is_in, needs_released_programs  # noqa: E402
from runner.verdict import Verdict, brief_reason, judge  # noqa: E402


def run_process(words, limit):
    """(exit status, output, processor seconds). Linux may share the processors by session. In the runner's, all tests
    together would get as much as each single program that they start."""
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        process = subprocess.Popen(words, stdout=output, stderr=subprocess.STDOUT, start_new_session=True)
        # At SIGTERM it says what it was waiting for, and ends what it started. At SIGKILL its children die with it.
        timers = [threading.Timer(limit, process.terminate), threading.Timer(limit + 15, process.kill)]
        begun = time.monotonic()
        for timer in timers:
            timer.start()
        try:
            _, status, usage = os.wait4(process.pid, 0)
        finally:
            for timer in timers:
                timer.cancel()
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        is_late = time.monotonic() - begun > limit
        return Verdict.FAILED if is_late else process.returncode, output.read(), usage.ru_utime + usage.ru_stime


class Run:
    def __init__(self, tests):
        self.tests = tests
        self._results = {name: (Verdict.FAILED, "") for name in tests}  # Until it has run.
        self.seconds = {}  # Of the tests that have passed.
        self._finished = set()
        self._lock = threading.Lock()

    def one(self, name):
        test, begun = self.tests[name], time.monotonic()
        # It reads that one file: to read them all would cost more than most of the tests do.
        words = [sys.executable, os.path.join(HERE, "run.py"), "--one", test.__module__, name.partition("#")[0]]
        status, text, cpu = run_process(words, test.shoal_test["seconds"])
        seconds = gate.Seconds(time.monotonic() - begun, cpu)
        word = {Verdict.PASSED: "ok", Verdict.SKIPPED: "skip"}.get(status, "FAILED")
        with self._lock:
            self._results[name] = status, text
            self._finished.add(name)
            if status == Verdict.PASSED:
                self.seconds[name] = seconds
            progress = f"[{len(self._finished)}/{len(self.tests)}]"
            print(f"{word} {name} ({seconds.elapsed:.1f} s, CPU {cpu:.1f} s) {progress}",
                  *(f"   {line}" for line in text.splitlines()), sep="\n", flush=True)

    def all(self, jobs_max, retries_max):
        alone = [name for name, test in self.tests.items() if test.shoal_test["alone"]]
        beside = sorted((name for name in self.tests if name not in alone),
                        key=lambda name: -self.tests[name].shoal_test["seconds"])  # So that no long one is last.
        schedule.side_by_side(self.one, beside, jobs_max)
        for name in alone:
            self.one(name)
        tally = Tally()
        retries = [name for name in beside if self._results[name][0] == Verdict.MAY_RETRY]
        if len(beside) > 1 and len(retries) <= retries_max:
            for name in retries:
                print(f"again, alone: {name}")
                tally.retry(f"{name}: {brief_reason(self._results[name][1])}")
                self.one(name)
        for name, (status, text) in self._results.items():
            if status == Verdict.SKIPPED:
                tally.skip(name, text.strip().rpartition("\n")[2])
            elif status == Verdict.PASSED:
                tally.add(name, True)
            else:
                tally.add(f"{name}: {brief_reason(text)}", False)
        return tally


def provide_released_programs():
    """Without the history, as in a tarball, there are none, and the tests that need them are skipped."""
    if "SHOAL_TEST_RELEASED" not in os.environ and os.path.exists(os.path.join(rig.ROOT, ".git")):
        built = subprocess.run([os.path.join(rig.ROOT, "test/setup/last-release")], stdout=subprocess.PIPE, text=True,
                               check=True)
        os.environ["SHOAL_TEST_RELEASED"] = built.stdout.splitlines()[-1]


def provide_tools(tests):
    """A set that cannot be had is left out, and the tests that need it are skipped."""
    for name in sorted({name for test in tests for name in tools.needed_by(sys.modules[test.__module__])}):
        made = subprocess.run([os.path.join(rig.ROOT, "test/setup/tools"), name], stdout=subprocess.PIPE, text=True,
                              check=False)
        if made.returncode == 0:
            os.environ[tools.variable_of(name)] = made.stdout.strip()


def shard(text):
    number, count = map(int, text.split("/"))
    if not 1 <= number <= count:
        raise ValueError(text)
    return slice(number - 1, None, count)


def main(arguments):
    if arguments[:1] == ["--one"]:
        rig.die_with_parent(signal.SIGTERM)
        return judge(tests_of(arguments[1])[arguments[2]])
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # At once, and so do the tests.
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--list", action="store_true", help="print the names, and run nothing")
    parser.add_argument("--suite", choices=SUITES, action="append",
                        help="a selection of runner/suites.py; several add up (default: all)")
    parser.add_argument("--except", dest="left_out", choices=SUITES, metavar="SUITE",
                        help="leave out the tests of this suite")
    parser.add_argument("--shard", type=shard, default="1/1", metavar="K/N", help="only the Kth of every N tests")
    parser.add_argument("-j", type=int, default=schedule.JOBS_MAX, metavar="N", help="at most so many at a time")
    parser.add_argument("--repeat", type=int, default=1, metavar="N",
                        help="run each test N times and retry none, to find one that fails now and then")
    parser.add_argument("--record-seconds", action="store_true",
                        help="write the times of the tests that pass into their rows of gate.txt")
    parser.add_argument("words", nargs="*", help="only tests whose name holds one of these")
    options = parser.parse_args(arguments)
    tests = dict([(name, test) for name, test in all_tests().items()
                  if any(is_in(suite, name, test) for suite in options.suite or ["all"])
                  and not (options.left_out and is_in(options.left_out, name, test))
                  and any(word in name for word in options.words or [""])][options.shard])
    if options.list:
        print("".join(f"{name}\n" for name in tests), end="")
        return 0
    if not os.access(rig.SHOAL, os.X_OK):
        print(f"{rig.SHOAL} is not a program; build first, or set SHOAL_BIN", file=sys.stderr)
        return 2
    for program in ("haproxy", "serf"):
        if not shutil.which(program):
            print(f"{program} is missing: apt-get install {program}", file=sys.stderr)
            return 2
    print(f"with shoal: {rig.SHOAL}")
    for words in (["haproxy", "-v"], ["serf", "version"], ["etcd", "--version"]):
        if shutil.which(words[0]):
            out = subprocess.run(words, capture_output=True, text=True, check=False).stdout
            print(f"with {words[0]}: {(out.splitlines() or ['?'])[0]}", flush=True)
    if any(map(needs_released_programs, tests.values())):
        provide_released_programs()
    provide_tools(tests.values())
    if options.repeat > 1:
        tests = {f"{name}#{turn + 1}": test for turn in range(options.repeat) for name, test in tests.items()}
    run, had_state = Run(tests), os.path.exists(MACHINE_STATE)
    tally = run.all(max(options.j, 1), 0 if options.repeat > 1 else RETRIES_MAX)
    if os.path.exists(MACHINE_STATE) and not had_state:
        tally.add(f"a test has left {MACHINE_STATE} behind; give its shoal a directory in the scene", False)
    if options.record_seconds:
        gate.record(run.seconds)
    return tally.report()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
