"""Tests workers that read from the terminal of their parent process, `shoal task`, as a debugger's prompt does."""
import fcntl
import os
import signal
import struct
import subprocess
import termios

from rig import PYTHON, SHOAL, Log, check, children_of, free_port, is_running, test, wait_until

# This worker accepts connections while it reads lines from the terminal, and turns echo off after the first line. It
# logs its input and its signals to the file argv[1].
TALKER = """
import os, signal, socket, sys, termios, threading
def note(word):
    os.write(book, (word + "\\n").encode())
book = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
for number in (signal.SIGINT, signal.SIGWINCH):
    signal.signal(number, lambda n, _: note(f"signal {n}"))
def serve():
    listener = socket.socket(fileno=3)
    while True:
        listener.accept()[0].close()
threading.Thread(target=serve, daemon=True).start()
note("begins")
while line := sys.stdin.readline():
    note("read " + line.strip())
    modes = termios.tcgetattr(0)
    modes[3] &= ~termios.ECHO
    termios.tcsetattr(0, termios.TCSANOW, modes)
    note("without echo")
signal.pause()
"""


class Terminal:
    """Runs `argv` on a new pseudo-terminal as the session leader in the foreground, as `docker run -t` would."""

    def __init__(self, scene, argv):
        self.master, self.slave = os.openpty()
        self.log = Log(scene.path("terminal.log"))
        with open(self.log.path, "ab") as out:
            self.process = subprocess.Popen(
                argv, stdin=self.slave, stdout=self.slave, stderr=out, env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"},
                cwd=scene.dir, start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))

    def type(self, text):
        os.write(self.master, text.encode())

    def resize(self, lines, columns):
        fcntl.ioctl(self.master, termios.TIOCSWINSZ, struct.pack("HHHH", lines, columns, 0, 0))

    def echoes(self):
        return bool(termios.tcgetattr(self.slave)[3] & termios.ECHO)


def talking(scene, terminal):
    """Starts a task that runs TALKER with worker.terminal = `terminal`. Returns the Terminal and the worker's log."""
    script, book = scene.path("talker.py"), scene.path("talker")
    with open(script, "w", encoding="ascii") as f:
        f.write(TALKER)
    task = scene.task([f"127.0.0.1:{free_port()}"], "talker", start=False, more={"worker": {
        "command": [PYTHON, script, book], "terminal": terminal}})
    return Terminal(scene, [SHOAL, "-c", task.config]), Log(book)


def leader_of(parent):
    return wait_until(lambda: children_of(parent), 5, "the worker")[0]


@test(seconds=60)
def test_a_worker_may_read_the_terminal_and_ctrl_c_still_drains(scene):
    terminal, book = talking(scene, True)
    terminal.log.wait_for(r'"event":"worker ready"', 15)
    terminal.type("hello\n")
    book.wait_for("read hello", 5)
    book.wait_for("without echo", 5)
    terminal.resize(50, 132)
    terminal.type("\x1a")  # Ctrl-Z must not suspend the task, since it may be in rotation.
    terminal.type("again\n")
    book.wait_for("read again", 5)
    check(not terminal.echoes(), "the worker's modes have no effect")
    terminal.type("\x03")
    terminal.log.wait_for(r'"event":"stop requested","fast":false', 5)
    check(terminal.process.wait(30) == 0, "not 0")
    check(terminal.log.find(r'"event":"worker told to stop"'), "it was not told to stop by shoal")
    check("signal" not in book.text(), f"the worker got a signal of the terminal's: {book.text()}")
    check(terminal.echoes(), "the terminal is left without echo")


@test(seconds=60)
def test_a_worker_that_the_kernel_stops_at_the_terminal_is_told_of_and_can_be_stopped(scene):
    terminal, book = talking(scene, False)
    terminal.log.wait_for(r"stands still.*worker\.terminal = true.*</dev/null", 15)
    # Resizing the terminal sends SIGWINCH, which must not reach the worker. Apache httpd, for example, would shut down.
    terminal.resize(50, 132)
    worker = leader_of(terminal.process.pid)
    terminal.process.send_signal(signal.SIGTERM)
    # Exit code 0 shows that the suspended worker exited on its stop signal, and did not need SIGKILL.
    check(terminal.process.wait(15) == 0, "not 0")
    check(not is_running(worker), "the worker lives on")
    check("signal" not in book.text(), f"the worker got a signal of the terminal's: {book.text()}")


@test(seconds=60)
def test_a_new_size_of_the_terminal_does_not_stop_a_task_that_drains_on_sigwinch(scene):
    task = scene.task([f"127.0.0.1:{free_port()}"], "sized", start=False, more={"task": {"drain_on": ["SIGWINCH"]}})
    terminal = Terminal(scene, [SHOAL, "-c", task.config])
    terminal.log.wait_for(r'"event":"worker ready"', 15)
    terminal.resize(50, 132)
    # The task handles signals in order. Once it has forwarded SIGUSR1, it has also handled the resize's SIGWINCH.
    terminal.process.send_signal(signal.SIGUSR1)
    wait_until(lambda: [e["number"] for e in task.worker.lines("signal")] == [signal.SIGUSR1], 5, "SIGUSR1")
    check(not terminal.log.find("stop requested"), "it stops")
    terminal.process.send_signal(signal.SIGWINCH)
    check(terminal.process.wait(30) == 0, "not 0")
    check(terminal.log.find("stop requested"), "a platform's SIGWINCH does not stop it")


@test(seconds=60)
def test_a_worker_that_stands_still_at_the_terminal_leaves_rotation_until_it_goes_on(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    still = scene.task(proxy, "still")
    scene.task(proxy, "other")
    haproxy.wait_in_rotation("still", "other")
    # The kernel sends SIGTTIN when a background process reads from the terminal.
    os.killpg(still.worker.pid, signal.SIGTTIN)
    haproxy.wait_out_of_rotation("still")
    check(haproxy.in_rotation("other"), "the other one left, too")
    os.killpg(still.worker.pid, signal.SIGCONT)
    haproxy.wait_in_rotation("still")
    check(still.stop() == 0, "not 0")
