"""Tests that the access log in a file survives kills and rotations, and that lost lines are reported."""
import contextlib
import itertools
import os
import pathlib
import resource
import signal

from rig import Log, check, is_running, own_tmpfs, test, wait_until
from rig.cli import doctor
from rig.cli.http_port import sample
from rig.proxy.proxy import Proxy
from rig.proxy.restarts import replace

HOST = "app.example.com"
DROPPED = "shoal_haproxy_dropped_logs_total"
FAILING = "shoal_haproxy_log_failing"


class LoggingProxy(Proxy):
    """Writes its access log to `file`. At the log level info, HAProxy's stderr goes through a relay too."""

    def __init__(self, scene, redirection=">>", file="access.log"):
        super().__init__(scene, more={"log": {"level": "info"}}, start=False)
        self.file, self._numbers = pathlib.Path(scene.path(file)), itertools.count()
        self.inside = ["sh", "-c", f'exec "$@" {redirection}{self.file}', "sh"]
        self.start().inside = ()
        wait_until(self.routes_are_loaded, 30, "HAProxy to answer")
        self.wait_logged(self.request())

    def routes_are_loaded(self):
        with contextlib.suppress(OSError):
            return self.client.who(HOST) == 404
        return False

    def request(self):
        path = f"/request-{next(self._numbers)}-"
        self.client.get(HOST + path)
        return path

    def wait_logged(self, path, file=None):
        Log(file or self.file).wait_for(path, 20)

    def helpers(self, name="shoal-log"):
        """Returns the PIDs of this proxy's processes with that name. They are not its children."""
        found = []
        for entry in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (entry / "comm").read_text() == name + "\n" and self.config in (entry / "cmdline").read_text():
                    found.append(int(entry.name))
        return found

    def writer(self):
        """Returns the PID of the process that writes the access log."""
        return next(pid for pid in self.helpers() if os.path.exists(f"/proc/{pid}/fd/1"))


def kill_all(pids):
    check(pids, "there is no process to kill")
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    wait_until(lambda: not any(map(is_running, pids)), 10, "the end of the killed processes")


def kill_helpers(proxy):
    """Kills the helpers together with their spares, so that none takes over."""
    wait_until(lambda: len(proxy.helpers("shoal-spare")) == len(proxy.helpers()), 20, "a spare for each helper")
    kill_all(proxy.helpers("shoal-spare") + proxy.helpers())


@test(seconds=180)
def test_the_logs_go_on_after_their_helpers_are_killed(scene):
    proxy = LoggingProxy(scene)
    for step, name in enumerate(("shoal-log", "shoal-spare", "shoal-log", "shoal-log")):
        if step == 3:
            replace(proxy)  # The shoal that has started HAProxy's helpers is gone now.
        count = len(proxy.helpers())
        kill_all(proxy.helpers(name))
        proxy.wait_logged(proxy.request())
        wait_until(lambda: len(proxy.helpers("shoal-spare")) >= min(count, 2), 20, "new spares")
    check(proxy.log.count("shoal-log was killed") >= 4, "the log does not report the kills")
    mark = proxy.log.mark()
    os.kill(int(proxy.haproxy_pid()), signal.SIGKILL)
    proxy.log.wait_for("ALERT.*exited with code 137", 20, mark)
    proxy.stop()
    wait_until(lambda: not proxy.helpers() + proxy.helpers("shoal-spare"), 20, "the helpers to end with the proxy")


@test(seconds=120)
def test_haproxy_starts_again_after_all_helpers_are_killed(scene):
    proxy = LoggingProxy(scene)
    kill_helpers(proxy)
    worker = proxy.haproxy_pid()
    os.kill(int(worker), signal.SIGKILL)
    wait_until(lambda: not is_running(int(worker)) and proxy.routes_are_loaded(), 30, "a new HAProxy", every=0.2)


def check_rotations(proxy):
    old = proxy.file.with_suffix(".1")
    proxy.file.rename(old)
    proxy.file.touch()
    proxy.wait_logged(proxy.request())
    proxy.file.write_text("")
    proxy.wait_logged(proxy.request())
    check("\0" not in proxy.file.read_text(), "the truncated log has a hole")
    proxy.file.unlink()
    proxy.wait_logged(proxy.request())
    proxy.file.rename(old)
    paths = []
    wait_until(lambda: paths.append(proxy.request()) or proxy.file.exists(), 20, "a new file", every=0.1)
    proxy.wait_logged(proxy.request())
    both = old.read_text() + proxy.file.read_text()
    check(all(both.count(path) == 1 for path in paths), "a line is lost or repeated during the rotation")

    def holds_old_file():
        with contextlib.suppress(OSError):
            return any(path.samefile(old) for pid in proxy.helpers() + proxy.helpers("shoal-spare")
                       for path in pathlib.Path(f"/proc/{pid}/fd").iterdir())
        return True
    wait_until(lambda: not holds_old_file(), 20, "the helpers to close the old file")


@test(seconds=120)
def test_a_rotated_access_log_is_opened_again_if_it_is_appended_to(scene):
    check_rotations(LoggingProxy(scene))


@test(seconds=120)
def test_a_rotated_access_log_is_opened_again_if_it_is_overwritten(scene):
    check_rotations(LoggingProxy(scene, ">"))


@test(seconds=120)
def test_an_access_log_that_cannot_be_opened_again_goes_on_in_the_old_file(scene):
    proxy = LoggingProxy(scene)
    old, other = proxy.file.with_suffix(".1"), pathlib.Path(scene.path("other"))
    other.touch()
    proxy.file.rename(old)
    for make in (proxy.file.symlink_to, proxy.file.hardlink_to, lambda _: os.mkfifo(proxy.file)):
        make(other)
        proxy.wait_logged(proxy.request(), old)
        proxy.file.unlink()
    check(proxy.log.count("a rotated log file cannot be opened") == 1, "the fault is not logged exactly once")
    check(not other.read_text(), "the log has gone to another file")
    proxy.file.touch()
    proxy.wait_logged(proxy.request())


@test(seconds=120)
def test_lines_that_do_not_fit_into_the_access_log_are_counted(scene):
    proxy = LoggingProxy(scene)
    # The limit below applies to stderr too, so the access log has to be the larger file.
    with proxy.file.open("a") as file:
        file.write("padding\n" * 100_000)
    unlimited = resource.prlimit(proxy.writer(), resource.RLIMIT_FSIZE)
    resource.prlimit(proxy.writer(), resource.RLIMIT_FSIZE, (proxy.file.stat().st_size + 10, unlimited[1]))
    paths = [proxy.request() for _ in range(20)]
    proxy.log.wait_for("a log file cannot be written.*File too large", 20)
    resource.prlimit(proxy.writer(), resource.RLIMIT_FSIZE, unlimited)
    last = proxy.request()
    proxy.wait_logged(last)
    text = proxy.file.read_text()
    proxy.log.wait_for(f'can be written again.*"lines":{sum(path not in text for path in paths)}}}', 20)
    check(len(text.rpartition("padding\n")[2].splitlines()[0]) == 10, "the cut line is continued by another")


@test(seconds=240)
def test_lines_that_haproxy_drops_are_reported(scene):
    proxy = LoggingProxy(scene)

    def overflow():
        """Stops the helper until HAProxy has filled its pipe of 1 MiB."""
        writer, connection = proxy.writer(), proxy.client.connect(HOST)
        os.kill(writer, signal.SIGSTOP)
        try:
            for _ in range(1400):
                proxy.client.get(f"{HOST}/flood{'x' * 900}", connection=connection)
        finally:
            os.kill(writer, signal.SIGCONT)
        wait_until(lambda: int(proxy.tell("show info").partition("DroppedLogs: ")[2].split()[0]), 10, "a dropped line")

    def is_counted(requests):
        return sample(proxy.metrics(), DROPPED) == requests - Log(proxy.file).count("/flood")

    overflow()
    proxy.log.wait_for("HAProxy has dropped lines of its log", 20)
    wait_until(lambda: is_counted(1400), 20, "the metric to match the missing lines", every=0.3)
    before = proxy.haproxy_pid()
    proxy.signal(signal.SIGHUP)
    wait_until(lambda: proxy.haproxy_pid() != before, 30, "the reload", every=0.1)
    overflow()
    wait_until(lambda: is_counted(2800), 20, "the metric to include both processes", every=0.3)
    doctor.wait_for(proxy, f"dropped {int(sample(proxy.metrics(), DROPPED))} of its lines")


@test(seconds=120)
def test_a_full_disk_and_a_dead_access_log_are_reported_also_after_a_replacement(scene):
    os.mkdir(scene.path("disk"))
    own_tmpfs(scene.path("disk"), "-o", "size=64k")
    proxy, filler = LoggingProxy(scene, file="disk/access.log"), pathlib.Path(scene.path("disk/filler"))

    def wait_metric(value):
        wait_until(lambda: proxy.request() and sample(proxy.metrics(), FAILING) == value, 30, f"{FAILING} {value}")
    check(sample(proxy.metrics(), FAILING) == 0, "a working log is reported")
    with contextlib.suppress(OSError):
        filler.write_bytes(bytes(65536))
    wait_metric(1)
    doctor.wait_for(proxy, "HAProxy's log.*No space left")
    replace(proxy)
    doctor.wait_for(proxy, "HAProxy's log.*No space left")
    filler.unlink()
    wait_metric(0)
    check(not [one for one in doctor.of(proxy) if "cannot be written" in one["seen"]], "the finding outlasts the fault")
    kill_helpers(proxy)
    wait_metric(1)
    doctor.wait_for(proxy, "nothing reads HAProxy's stdout")
