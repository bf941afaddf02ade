"""Tests faults that keep the sidecar from writing haproxy.cfg, or HAProxy from loading it. The sidecar must report each
fault, and recover by itself once the fault is repaired."""
import dataclasses
import os
import pathlib
import re
import shutil
import socket
import subprocess
import typing

from rig import check, merged, own_tmpfs, test, wait_until
from rig.cli.blockers import ask, check_lives, wait_over, wait_shown, warnings_of, with_http
from rig.haproxy.reloads import signal_reload, wait_for_master
from rig.haproxy.written_file import MARKER, Reloading


class Proxy(Reloading):
    """Runs a HAProxy and its sidecar. The sidecar writes haproxy.cfg to a small tmpfs of its own."""

    def __init__(self, scene, name):
        super().__init__(scene, name=name)
        self.name, self.master, self.folder = name, scene.path(f"{name}.master"), scene.path(name)
        os.mkdir(self.folder)
        own_tmpfs(self.folder, "-o", "size=64k")
        self.template, self.file = scene.path(f"{name}.template"), os.path.join(self.folder, "haproxy.cfg")
        self.write_template(self.original)
        shutil.copy(self.haproxy.config, self.file)
        self.loaded, self.more, self.held, self.shoal = self.file, {}, None, None

    def start_haproxy(self):
        self.haproxy.program = self.scene.run(self.name, ["haproxy", "-W", "-db", "-f", self.loaded, "-S", self.master])
        wait_until(lambda: self.haproxy.servers() is not None, 20, "HAProxy's runtime socket")
        wait_for_master(self.haproxy.pid)

    def prepare_sidecar(self, mode, first):
        sockets = [f"master@{self.master}" if mode == "reload" else self.haproxy.socket]
        more = merged(self.settings(mode, socket=sockets, **self.more), with_http())
        more["gossip"] = {} if first is self else {"join": [first.shoal.gossip]}
        self.shoal = self.scene.sidecar(self.haproxy, name=f"{self.name}-sidecar", more=more, start=False)


@dataclasses.dataclass
class Case:
    name: str
    make: typing.Callable  # Creates the fault. It is called after HAProxy starts and before the sidecar starts.
    repair: typing.Callable
    cause: str
    reason: str
    mode: str = "reload"
    is_ready: bool = False
    is_known_before: bool = True


def mount(*words):
    subprocess.run(["mount", *words], check=True)


def fill(proxy):
    room = os.statvfs(proxy.folder)
    pathlib.Path(proxy.folder, "filler").write_bytes(bytes(room.f_bavail * room.f_bsize))


def make_room(proxy):
    os.unlink(os.path.join(proxy.folder, "filler"))


def restore_template(proxy):
    proxy.write_template(proxy.original)


def misspell(proxy):
    proxy.write_template(proxy.original + "    balanse random\n")


def misspell_after_a_good_one(proxy):
    shutil.copy(proxy.template, proxy.file)
    misspell(proxy)


def play(scene, cases):
    """Runs all cases concurrently. Each has its own HAProxy and sidecar, and they share one task."""
    proxies = [Proxy(scene, case.name) for case in cases]
    for case, proxy in zip(cases, proxies):
        proxy.start_haproxy()
        case.make(proxy)
        proxy.prepare_sidecar(case.mode, proxies[0])
        code, said = ask(proxy.shoal, "config", "check")
        is_error = case.is_known_before and case.mode != "runtime"
        check(code == (78 if is_error else 0) and bool(re.search(case.reason, said)) == case.is_known_before,
              f"{case.name}: config check ends with {code}: {said}")
        check(not [name for name in os.listdir(proxy.folder) if name.startswith(".")], "config check leaves a file")
    for proxy in proxies:
        proxy.shoal.start()
    scene.task(proxies[0].shoal, "one")
    for case, proxy in zip(cases, proxies):
        if not case.is_ready:  # The sidecar must become unready quickly, even if it needs longer to diagnose the cause.
            proxy.shoal.log.wait_for('"event":"task announced"', 30)
            wait_until(lambda p=proxy: ask(p.shoal, "health", "--ready")[0] == 1, 8, f"{case.name} unready", every=0.2)
    for case, proxy in zip(cases, proxies):
        wait_shown(proxy.shoal, case.cause, case.reason, case.is_ready, timeout=45)
        check_lives(proxy.shoal)
        if case.is_ready:
            proxy.haproxy.wait_in_rotation("one", timeout=30)
        case.repair(proxy)
    for case, proxy in zip(cases, proxies):
        wait_over(proxy.shoal)
        proxy.haproxy.wait_in_rotation("one", timeout=30)
        lines = [line for line in warnings_of(proxy.shoal) if re.search(case.reason, line)]
        check(len(lines) == 1, f"{case.name}: not logged once: {lines}")
        check(ask(proxy.shoal, "config", "check")[0] == 0, f"{case.name}: {ask(proxy.shoal, 'config', 'check')}")


@test(seconds=150)
def test_a_file_that_cannot_be_written_is_shown_everywhere(scene):
    play(scene, [
        Case("mounted", lambda p: mount("--bind", p.haproxy.config, p.file),
             lambda p: subprocess.run(["umount", p.file], check=True), "config_file", "mount its directory"),
        Case("read-only", lambda p: mount("-o", "remount,ro", p.folder), lambda p: mount("-o", "remount,rw", p.folder),
             "config_file", "file system is read-only"),
        Case("full", fill, make_room, "config_file", "free some space"),
        Case("full-runtime", fill, make_room, "config_file", "free some space", mode="runtime", is_ready=True),
        Case("missing", lambda p: os.unlink(p.template), restore_template, "template", "check the path"),
        Case("unmarked", lambda p: p.write_template(p.original.replace(MARKER, "")), restore_template, "template",
             "has no marker"),
        Case("refused", misspell, restore_template, "template", "balanse"),
        Case("fallback", misspell_after_a_good_one, restore_template, "template", "balanse", is_ready=True),
    ])


@test(seconds=60)
def test_config_check_does_not_fail_a_template_whose_other_files_it_cannot_know(scene):
    proxy = Proxy(scene, "part")
    proxy.write_template(f"backend web from elsewhere\n{MARKER}")
    proxy.prepare_sidecar("render", proxy)
    code, said = ask(proxy.shoal, "config", "check")
    check(code == 0 and "haproxy.config_paths" in said, f"config check ends with {code}: {said}")
    check("HAProxy refuses it" in ask(proxy.shoal, "doctor")[1], "doctor does not check it before the start")


def take_a_port(proxy):
    proxy.held = socket.create_server(("127.0.0.1", 0))
    proxy.write_template(f"{proxy.original}\nfrontend more\n    bind 127.0.0.1:{proxy.held.getsockname()[1]}\n")


def reload_by_pid_file(proxy):
    proxy.more = {"reload_command": ["sh", "-c", f"pid=$(cat {proxy.folder}/pid) && kill -USR2 $pid"]}


def write_elsewhere(proxy):
    """Makes the sidecar write a file that HAProxy does not read. This simulates a container that bind-mounts
    haproxy.cfg instead of its directory, and so still sees the old file after the sidecar renames a new file over
    it."""
    proxy.file = os.path.join(proxy.folder, "other.cfg")
    shutil.copy(proxy.template, proxy.file)


def load_the_written_file(proxy):
    os.symlink(proxy.file, proxy.loaded + "~")
    os.rename(proxy.loaded + "~", proxy.loaded)
    signal_reload(proxy.haproxy.pid)


@test(seconds=180)
def test_a_file_that_haproxy_does_not_load_is_shown_everywhere(scene):
    def case(*words, **more):
        return Case(*words, is_known_before=False, **more)
    play(scene, [
        case("no-pid-file", reload_by_pid_file, lambda p: pathlib.Path(p.folder, "pid").write_text(str(p.haproxy.pid)),
             "reload", "exited with status 1: cat"),
        case("taken", take_a_port, lambda p: p.held.close(), "reload", "same process still answers|cannot bind"),
        case("other-file", write_elsewhere, load_the_written_file, "not_loaded", "has not loaded the servers"),
        case("no-reload", lambda p: None, lambda p: signal_reload(p.haproxy.pid), "not_loaded",
             "has not loaded the servers", mode="render"),
    ])
