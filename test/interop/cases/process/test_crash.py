"""Tests that a crashing shoal logs its stack in one line and still dumps core. The release's debug symbols must resolve
that stack to function names."""
import json
import os
import resource
import shutil
import signal
import subprocess

from rig import ROOT, SHOAL, Say, Skip, check, children_of, need_namespaces, test, wait_until
from rig.platforms.release_program import releases

PLANTED_IN = "shoal::reactor::spawn"
# To cause a crash, the tests overwrite the start of the function PLANTED_IN with one of these pieces of machine code.
UNMAPPED_READ = {"amd64": "31c0 8b00", "arm64": "006860b8"}
ENDLESS_RECURSION = {"amd64": "e8fbffffff", "arm64": "fe0f1ff8 ffffff97"}
# This code corrupts the return address and then executes an illegal instruction.
BROKEN_RETURN_ADDRESS = {"amd64": "48c7042410000000 0f0b", "arm64": "1e0280d2 00000000"}


def crashed_task(scene, release, code, name):
    """Runs a task from a copy of the release binary that is patched with `code`. Returns the task after it exits."""
    task = scene.task([], f"{name}-{release.architecture}", start=False)
    task.binary, task.inside = shutil.copy(release.path, scene.path(task.name)), release.emulator
    with open(task.binary, "r+b") as f:
        f.seek(release.function(PLANTED_IN)[0])
        f.write(bytes.fromhex(code[release.architecture]))
    scene.planted_crashes.add(task.name)
    task.start().wait(20)
    return task


def report_of(shoal):
    check(shoal.log.count("shoal crashed") == 1, f"{shoal.name} has not logged its crash once")
    return json.loads(shoal.log.find("shoal crashed"))


def names_in(release, report):
    return release.tool("addr2line", "-Cfip", "-e", release.symbols, *report["stack"].split())


def version_of(*program):
    return json.loads(subprocess.run([*program, "version", "-o", "json"], capture_output=True, check=True).stdout)


def started_member(scene, name, inside=()):
    shoal = scene.member(name, start=False)
    shoal.inside = inside
    scene.planted_crashes.add(name)
    shoal.start().log.wait_for(Say.SIDECAR_STARTED, 10)
    return shoal


@test(seconds=60)
def test_a_planted_crash_is_turned_into_function_names(scene):
    for release in releases():
        task = crashed_task(scene, release, UNMAPPED_READ, "read")
        report, version = report_of(task), version_of(*release.emulator, release.path)
        check(task.wait(0) == 139 and (report["signal"], report["level"]) == ("SIGSEGV", "error"), f"{report}")
        check(all(report[key] == version[key] for key in ("version", "commit", "build_id")), f"{report}, {version}")
        check(f"Build ID: {report['build_id']}\n" in release.tool("readelf", "--notes", release.symbols),
              "the symbols have another build id")
        names = names_in(release, report)
        check(names.startswith(PLANTED_IN) and "src/reactor/process/process.cc:" in names.splitlines()[0], names)
        check(0 < names.find("WorkerProcesses::start") < names.find("shoal::app::run_command"), names)


@test(seconds=60)
def test_a_crash_is_reported_with_a_full_or_a_damaged_stack(scene):
    for release in releases():
        for name, code, cause in (("full", ENDLESS_RECURSION, signal.SIGSEGV),
                                  ("damaged", BROKEN_RETURN_ADDRESS, signal.SIGILL)):
            task = crashed_task(scene, release, code, name)
            report = report_of(task)
            check(task.wait(0) == 128 + cause and report["signal"] == cause.name, f"{task.wait(0)}: {report}")
            check(PLANTED_IN in names_in(release, report), f"{task.name}: {names_in(release, report)}")


@test(seconds=60)
def test_a_crash_dumps_core_and_has_the_documented_exit_code(scene):
    def dumps_core(pid, number):
        os.kill(pid, number)
        ended = wait_until(lambda: os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT | os.WNOHANG), 20, "its end")
        return ended.si_code == os.CLD_DUMPED

    resource.setrlimit(resource.RLIMIT_CORE, (resource.getrlimit(resource.RLIMIT_CORE)[1],) * 2)
    if not dumps_core(scene.run("sleep", ["sleep", "60"]).pid, signal.SIGTRAP):
        raise Skip("this machine writes no core dumps")
    with open(os.path.join(ROOT, "docs", "reference", "systemd.md"), encoding="utf-8") as f:
        documented = next(line for line in f if "| a bug in shoal" in line)
    for number in (signal.SIGABRT, signal.SIGSEGV):
        shoal = started_member(scene, number.name)
        check(dumps_core(shoal.pid, number), f"no core after {number.name}")
        check(report_of(shoal)["signal"] == number.name, f"{report_of(shoal)}")
        check(shoal.wait(1) == 128 + number and str(128 + number) in documented, f"{shoal.wait(1)}: {documented}")


@test(seconds=60)
def test_a_crash_ends_process_1_which_is_immune_to_its_own_signals(scene):
    need_namespaces("--pid", "--fork")
    shoal = started_member(scene, "first", ["unshare", "--pid", "--fork", "--kill-child"])
    os.kill(children_of(shoal.pid)[0], signal.SIGABRT)
    check(shoal.wait(10) == 139 and report_of(shoal)["signal"] == "SIGABRT", f"it ended with {shoal.wait(0)}")


@test(seconds=60)
def test_version_names_the_commit(scene):
    commit = version_of(SHOAL)["commit"]
    text = subprocess.run([SHOAL, "version"], capture_output=True, text=True, check=True).stdout
    check(f"\ncommit: {commit}\n" in text, text)
    if not os.path.exists(os.path.join(ROOT, ".git")):
        raise Skip("there is no history to look the commit up in")
    known = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit.removesuffix("-dirty")], check=False)
    check(known.returncode == 0, f"{commit} is no commit of this repository")
