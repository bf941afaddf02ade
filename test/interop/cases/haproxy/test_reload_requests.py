"""Tests that a request to reload HAProxy causes one reload with the latest template of haproxy.cfg, or none if the
template is invalid. Also covers requests that arrive while the sidecar hangs or HAProxy's master is still starting."""
import os
import pathlib
import shutil
import signal
import time

from rig import PYTHON, check, children_of, free_port, freeze, hold_true, http_get, need_namespaces, test, wait_until
from rig.haproxy.reloads import wait_for_master
from rig.haproxy.supervised import Supervised
from rig.haproxy.written_file import Written


class Edited(Written):
    """Adds a frontend to the template whose response shows which edit of the template HAProxy has loaded."""

    def __init__(self, scene):
        super().__init__(scene)
        self.port = free_port()
        self.edit("first")
        shutil.copy(self.template, self.file)

    def edit(self, word, more=""):
        self.write_template(f"{self.original}\nfrontend edit\n    bind 127.0.0.1:{self.port}\n"
                            f"    http-request return status 200 content-type text/plain string {word}\n{more}")

    def served(self):
        try:
            return http_get(self.port)[2]
        except OSError:
            return None

    def wait_served(self, word):
        wait_until(lambda: self.served() == word, 15, f"HAProxy with the edit {word!r}", every=0.05)


def supervise(scene, mode):
    edited = Edited(scene)
    os.unlink(edited.file)
    parent = Supervised(scene, haproxy=edited.haproxy, more=edited.settings(mode))
    edited.wait_served("first")
    return edited, parent


def check_reloads(parent, count):
    def reloads():
        return parent.count("Loading success") - 1
    wait_until(lambda: reloads() >= count, 30, f"reload number {count}", every=0.05)
    wait_for_master(parent.leader)
    hold_true(lambda: reloads() == count, 0.5, f"only {count} reloads")


def edit_and_reload(scene, mode):
    edited, parent = supervise(scene, mode)
    for count, number in enumerate((signal.SIGHUP, signal.SIGUSR2), 1):
        edited.edit(number.name)
        parent.shoal.signal(number)
        edited.wait_served(number.name)
        check_reloads(parent, count)
    # SIGHUP reloads even if the template is unchanged, because a certificate may have changed.
    parent.shoal.signal(signal.SIGHUP)
    check_reloads(parent, 3)
    edited.edit("broken", "    balanse random\n")
    parent.shoal.signal(signal.SIGHUP)
    parent.shoal.log.wait_for("HAProxy is not reloaded: haproxy.template is rejected.*balanse", 20)
    check_reloads(parent, 3)
    edited.wait_served("SIGUSR2")
    edited.edit("mended")
    parent.shoal.signal(signal.SIGHUP)
    edited.wait_served("mended")
    check_reloads(parent, 4)


@test(seconds=90)
def test_sighup_renders_checks_and_reloads_once_in_mode_runtime(scene):
    edit_and_reload(scene, "runtime")


@test(seconds=90)
def test_sighup_renders_checks_and_reloads_once_in_mode_reload(scene):
    edit_and_reload(scene, "reload")


@test(seconds=90)
def test_sighup_reloads_despite_a_hung_sidecar_and_the_next_one_renders_the_edit(scene):
    edited, parent = supervise(scene, "render")
    hung = parent.sidecar
    freeze(hung)
    edited.edit("second")
    parent.shoal.signal(signal.SIGHUP)
    check_reloads(parent, 1)
    os.kill(hung, signal.SIGKILL)
    edited.wait_served("second")
    check_reloads(parent, 2)


def reload_a_starting_master(scene, inside=()):
    """Checks that a reload is not lost while HAProxy's master is starting. In HAProxy 3.0 and earlier, the master
    re-executes argv[0] after it forks its worker. Here argv[0] is a wrapper that blocks this step until the file
    `released` exists."""
    edited = Edited(scene)
    program, released = pathlib.Path(scene.path("slow-master")), pathlib.Path(scene.path("released"))
    program.write_text(f"""#!{PYTHON} -S
import os, sys, time
while "HAPROXY_MWORKER_REEXEC" in os.environ and not os.path.exists({str(released)!r}):
    time.sleep(0.02)
os.execvp("haproxy", sys.argv)
""")
    program.chmod(0o755)
    started = scene.run("haproxy", [*inside, str(program), "-W", "-db", "-f", edited.file])
    edited.wait_served("first")
    master = children_of(started.pid)[0] if inside else started.pid
    edited.edit("second")
    sidecar = scene.sidecar(edited.haproxy, more=edited.settings(
        "reload", reload_command=["sh", "-c", f"kill -USR2 {master}"]))
    wait_until(lambda: "string second" in edited.text(), 20, "the edit in the file")
    time.sleep(0.6)  # Keep the master blocked while the sidecar tries to reload.
    released.touch()
    edited.wait_served("second")
    check(not sidecar.log.find("HAProxy is not reloaded"), sidecar.log.tail())


@test(seconds=60)
def test_a_reload_command_waits_for_a_master_that_is_starting(scene):
    reload_a_starting_master(scene)


@test(seconds=60)
def test_a_reload_command_is_soon_repeated_for_a_starting_master_in_another_pid_namespace(scene):
    need_namespaces("--pid", "--fork")
    reload_a_starting_master(scene, ["unshare", "--pid", "--fork", "--kill-child"])
