"""Tests that checking passwords harms nobody else: not by guesses, not by long lists, and not while shoal is away."""
import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import signal
import threading
import time

from rig import check, children_of, freeze, test, wait_until
from rig.cli import doctor
from rig.proxy.options import SLOW_HASH, login, serving, user_line
from rig.proxy.proxy import Proxy


def users_file(scene, name, count, hashed=SLOW_HASH):
    path = scene.path(f"{name}.htpasswd")
    with open(path, "w", encoding="ascii") as f:
        f.writelines(f"user{n}:{hashed}\n" for n in range(count))
    return path


def proxy_with(scene, **counts):
    """Starts a proxy that has a list with that many users for each name. The list protects the host NAME.test."""
    proxy = Proxy(scene, more={
        "proxy": {"trusted": ["127.0.0.1"]}, "proxy.lines": {"global": "nbthread 1"},
        "proxy.auth": {name: f"basic {users_file(scene, name, count)}" for name, count in counts.items()}})
    serving(scene, proxy, "web", *(f"{name}.test" for name in counts),
            options=[f"{name}.test auth={name}" for name in counts])
    return proxy


def status(proxy, name, user, password="secret", client="192.0.2.1"):
    return proxy.client.get(f"{name}.test", [*login(f"user{user}", password), ("X-Forwarded-For", client)]).status


class Guessers:
    """Keeps more wrong passwords waiting than the proxy's queue holds. `guess(n)` sends one and returns its status."""

    def __init__(self, guess):
        self.statuses, self._guess, self._numbers = collections.Counter(), guess, itertools.count()
        self._stop, self._end = threading.Event(), time.monotonic() + 100
        self._threads = [threading.Thread(target=self._run, daemon=True) for _ in range(70)]

    def _run(self):
        while not self._stop.wait(0.1) and time.monotonic() < self._end:
            self.statuses[self._guess(next(self._numbers))] += 1

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        wait_until(lambda: self.statuses[429] and self.statuses[401], 60, "the guesses to overload the proxy")
        time.sleep(3)  # The proxy hashes without pauses for the first second or two, however fast the machine is.
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join(20)


def haproxy_seconds(proxy):
    """Returns the processor time that HAProxy's worker process has used."""
    pid = next(line.split()[1] for line in proxy.tell("show info").splitlines() if line.startswith("Pid:"))
    with open(f"/proc/{pid}/stat", encoding="ascii") as f:
        return sum(map(int, f.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


@test(seconds=150)
def test_guessed_passwords_keep_no_other_list_client_or_user_from_logging_in(scene):
    proxy = proxy_with(scene, staff=6, guests=3)
    with Guessers(lambda n: status(proxy, "staff", 0, str(n), f"2001:db8::{n % 9999}")) as guessers:
        statuses = [status(proxy, "guests", user, client="2001:db8::1") for user in range(3)]
        statuses += [status(proxy, "staff", user) for user in range(3)]
        statuses += [status(proxy, "staff", user, client="2001:db8::1") for user in range(3, 6)]
        check(statuses == [200] * 9, f"first logins get {statuses}")
        doctor.wait_for(proxy, "passwords for staff have arrived faster.*2001:db8::")
    check(set(guessers.statuses) == {401, 429}, guessers.statuses)
    proxy.log.wait_for("passwords arrive faster than they are checked", 5)


@test()
def test_haproxy_spends_no_time_on_hashing_passwords_while_shoal_runs(scene):
    proxy = proxy_with(scene, staff=1)

    def cost_of_guesses():
        before = haproxy_seconds(proxy)
        check({status(proxy, "staff", 0, str(n)) for n in range(12)} == {401}, "a wrong password")
        return haproxy_seconds(proxy) - before
    with_shoal = cost_of_guesses()
    # A plain file refuses connections. If nothing took the socket's place, the proxy would make it again.
    pathlib.Path(scene.path("plain")).touch()
    os.replace(scene.path("plain"), f"{proxy.dir}/login.sock")
    alone = cost_of_guesses()
    check(with_shoal < alone / 3, f"HAProxy has used {with_shoal} s with shoal, and {alone} s without")


@test(seconds=120)
def test_ten_thousand_users_delay_no_new_service(scene):
    proxy = proxy_with(scene, staff=10_000)
    check([status(proxy, "staff", user) for user in (0, 9999, 10_000)] == [200, 200, 401], "the first and last users")
    serving(scene, proxy, "new", "new.test")
    proxy.client.expect({"new.test": "new"})
    # A browser sends many requests before the first one is answered.
    with concurrent.futures.ThreadPoolExecutor(150) as pool:
        statuses = set(pool.map(lambda _: status(proxy, "staff", 5000), range(150)))
    check(statuses == {200}, f"requests with one new login get {statuses}")

    users_file(scene, "staff", 10_001, user_line("", "changed")[1:])
    proxy.signal(signal.SIGHUP)
    wait_until(lambda: status(proxy, "staff", 0) == 401, 20, "the old password to be refused")
    check([status(proxy, "staff", user, "changed") for user in (9999, 10_000)] == [200, 401], "the changed list")
    doctor.wait_for(proxy, "line 10001 has more than 10000 users")


@test(seconds=120)
def test_logins_go_on_while_shoal_restarts_or_hangs(scene):
    proxy = proxy_with(scene, short=3, long=100)
    os.kill(proxy.sidecar_pid, signal.SIGKILL)
    check([status(proxy, "long", 0), status(proxy, "short", 0)] == [200, 200], "first logins during a restart")
    sidecar = proxy.sidecar_pid
    freeze(sidecar)
    cases = [("long", 0), ("short", 1), ("short", 2, "wrong"), ("long", 1), ("long", 2, "wrong")]
    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        statuses = list(pool.map(lambda case: status(proxy, *case), cases))
    os.kill(sidecar, signal.SIGCONT)
    check(statuses == [200, 200, 401, 503, 503], f"while shoal hangs, logins get {statuses}")
    check(status(proxy, "long", 1) == 200, "a first login afterwards")


@test()
def test_a_password_is_not_called_wrong_when_the_process_that_hashes_it_is_killed(scene):
    proxy = proxy_with(scene, long=100)
    sidecar, killed = proxy.sidecar_pid, 0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        for user in range(100):
            answer, before = pool.submit(status, proxy, "long", user), killed
            while not answer.done() and killed == before:
                for pid in children_of(sidecar):
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
                        killed += 1
                time.sleep(0.005)
            check(answer.result() == 200, f"a right password gets {answer.result()}")
            if killed >= 3:
                return
    check(False, "no process has hashed a password")


@test()
def test_passwords_at_their_bounds(scene):
    passwords = ["x", "p" * 255, "p" * 256, " a b ", "%41%", "a:b", "\u00e4\u20ac\U0001f511", "a\tb", "'\"\\$#"]
    lines = [user_line(f"user{n}", password) for n, password in enumerate(passwords)]
    proxy = Proxy(scene, more={"proxy.auth": {"staff": "basic " + " ".join(lines)}})
    serving(scene, proxy, "web", "staff.test", options=["auth=staff"])
    for n, password in enumerate(passwords):
        tried = (password + "p", password[:-1], password + "\n", password, password + "p")
        statuses = [status(proxy, "staff", n, each) for each in tried]
        check(statuses == [401, 401, 401, 200, 401], f"{password!r} and its neighbours get {statuses}")
