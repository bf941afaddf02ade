"""Runs one test in this process and determines its result.

A crash or a sanitizer report fails a test even if its own checks passed. A failed test may be retried only if a busy
machine can explain the failure, which means that a wait timed out and nothing crashed. A test that has sent client
requests is never retried, because a retry could hide a bug that loses or misroutes a request."""
import enum
import glob
import os
import random
import re
import shutil
import signal
import sys
import tempfile
import traceback

import rig
from rig.core.namespaces import hide_machine_state

CRASH_SIGNALS = (signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE)
# Logs are searched for these signs of a crash, because we cannot get the exit status of a process that is not our
# child, such as a supervised sidecar.
CRASH_MARKS = (b"shoal crashed", b"shoal: bug:", b"ERROR: AddressSanitizer", b"ERROR: LeakSanitizer",
               b": runtime error: ")
CLIENTS = re.compile(r"load\.py|\bcurl\b|urlopen")


class Verdict(enum.IntEnum):
    """The exit status of a test's process."""
    PASSED = 0
    FAILED = 1
    MAY_RETRY = 75
    SKIPPED = 77


class Requests:
    """Detects whether the test has sent client requests. An audit hook notices the usual clients, and HAProxy's session
    counters reveal any others."""

    def __init__(self):
        self._seen = False
        sys.addaudithook(self._on_event)

    def _on_event(self, event, arguments):
        if event == "shoal.request" or (event == "subprocess.Popen" and CLIENTS.search(str(arguments[1]))):
            self._seen = True

    def were_sent(self, scene):
        """Returns true if requests were sent, or if that is unknown because a HAProxy has exited or does not
        respond."""
        if self._seen:
            return True
        for program in scene.programs:
            if "haproxy" not in map(os.path.basename, program.argv):
                continue
            try:
                frontends = rig.runtime(scene.path(f"{program.name}.sock"), "show stat -1 1 -1").splitlines()[1:]
            except OSError:
                return True
            if not program.running() or any(row.split(",")[7] != "0" for row in frontends if row):
                return True
        return False


class SanitizerReports:
    """Collects the test's sanitizer reports in a world-writable directory, so that they are found even if a process
    redirects its stderr or runs as another user."""

    def __init__(self):
        self._folder = tempfile.mkdtemp(prefix="shoal-reports-")
        os.chmod(self._folder, 0o1777)
        for name in ("ASAN_OPTIONS", "UBSAN_OPTIONS"):
            if name in os.environ:
                os.environ[name] += f":log_path={self._folder}/report"
        # Copy LSAN_OPTIONS into ASAN_OPTIONS, because the tests do not pass LSAN_OPTIONS to the programs they start.
        if "ASAN_OPTIONS" in os.environ and "LSAN_OPTIONS" in os.environ:
            os.environ["ASAN_OPTIONS"] += ":" + os.environ["LSAN_OPTIONS"]

    def take(self):
        reports = [rig.Log(path).text() for path in glob.glob(f"{self._folder}/*")]
        shutil.rmtree(self._folder)
        return reports


def crashes_in(scene):
    found = []
    for program in scene.programs:
        if program.name in scene.planted_crashes:
            continue
        status = program.process.poll()
        if status is not None and -status in CRASH_SIGNALS:
            found.append(f"{program.name} has ended by signal {-status}")
        log = program.log.data()
        for mark in CRASH_MARKS:
            if mark in log:
                found.append(f"{program.name}: {program.log.find(re.escape(mark.decode()))}")
    return found


def describe(failure):
    frames = [f"{os.path.basename(frame.filename)}:{frame.lineno}"
              for frame in traceback.extract_tb(failure.__traceback__)]
    return f"{failure}\n  at " + ", ".join(frame for frame in frames if frame.startswith("test_"))


def brief_reason(output):
    """Condenses the output of `judge` into one line for the final summary, which survives if a long log is
    truncated."""
    before_logs = re.split(r"(?m)^  --- ", output, maxsplit=1)[0]
    lines = [line.strip()[:200] for line in before_logs.splitlines()
             if re.search(r"\w", line) and not line.startswith("note ")]
    return "; ".join(lines[:1] + lines[1:][-1:]) or "no output"


def attempt(function, scene):
    """Runs the test and returns (verdict, reason). The caller still has to check for crashes."""
    def out_of_time(*_):
        raise rig.Failure(f"not done after {function.shoal_test['seconds']} s")
    signal.signal(signal.SIGTERM, out_of_time)
    requests = Requests()
    try:
        function(scene)
        scene.check_unharmed(function.shoal_test["agents_may_say"])
    except rig.Skip as skip:
        return Verdict.SKIPPED, str(skip)
    except rig.TimedOut as failure:
        agent_died = any(agent.has_died() for agent in scene.agents)
        return Verdict.FAILED if agent_died or requests.were_sent(scene) else Verdict.MAY_RETRY, describe(failure)
    except rig.Failure as failure:
        return Verdict.FAILED, describe(failure)
    except Exception:  # An unexpected exception fails the test, with the traceback as the reason.
        return Verdict.FAILED, traceback.format_exc()
    return Verdict.PASSED, ""


def judge(function):
    """Runs the test, kills the processes that it started, prints the reason unless it passed, and returns its
    Verdict."""
    random.seed(f"{rig.SEED} {function.__name__}")
    rig.own_host()
    hide_machine_state()
    scene, reports = rig.Scene(), SanitizerReports()
    verdict, reason = attempt(function, scene)
    crashes = crashes_in(scene)
    logs = scene.logs() if crashes or verdict in (Verdict.FAILED, Verdict.MAY_RETRY) else ""
    keep = logs and os.environ.get("SHOAL_TEST_KEEP")
    scene.close(remove=not keep)
    crashes += reports.take()
    for text in filter(None, [*crashes, reason, logs, keep and f"  files kept in {scene.dir}"]):
        print(text)
    return Verdict.FAILED if crashes else verdict
