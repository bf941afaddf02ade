"""Tests what happens to clients with sticky cookies, and to queued requests, when the sidecar adds servers."""
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from rig import POOL, Relay, check, http_get, test, wait_until
from rig.clients import COOKIES, ask

USERS = 40


class SlowRelay(Relay):
    """Relays the sidecar's commands to HAProxy with a pause after each server, as if HAProxy were busy. Requests then
    arrive while only some of the servers exist."""

    def _to_haproxy(self, near, far):
        rest = b""
        try:
            while data := near.recv(65536):
                *whole, rest = (rest + data).split(b"\n")
                for line in whole:
                    far.sendall(line + b"\n")
                    if line.startswith(b"add ") or re.search(rb"weight \d\d", line):
                        time.sleep(0.02)
        except OSError:
            pass
        self._shut(far)


@test(seconds=60)
def test_users_with_cookies_keep_their_server_when_haproxy_restarts(scene):
    haproxy = scene.haproxy(extra_backends=COOKIES)
    proxy = scene.sidecar(socket_path=SlowRelay(scene, haproxy).path)
    tasks = [scene.task(proxy, f"web-{i}") for i in range(4)]
    haproxy.wait_in_rotation(*(t.name for t in tasks))
    users = [ask(haproxy.http_port) for _ in range(USERS)]
    check(all(cookie.startswith("WHO=") and len(cookie) > 4 for _, cookie in users), f"no cookie was set: {users[:4]}")
    check(len({who for who, _ in users}) == 4, f"all have one server: {users[:4]}")
    haproxy.kill()
    with ThreadPoolExecutor(USERS) as pool:
        begin = threading.Event()

        def come_back(user):
            begin.wait(20)
            while True:  # Retry rapidly, so that the request arrives as soon as HAProxy listens.
                try:
                    return ask(haproxy.http_port, user[1])[0]
                except ConnectionRefusedError:
                    time.sleep(0.001)
        answers = [pool.submit(come_back, user) for user in users]
        begin.set()
        haproxy.start(wait=False)
        lost = [(was, now.result()) for (was, _), now in zip(users, answers) if now.result() != was]
    check(not lost, f"{len(lost)} of {USERS} users lost their server: {lost[:5]}")


@test(seconds=60)
def test_a_new_task_serves_the_queue_that_it_finds(scene):
    haproxy = scene.haproxy(balance="roundrobin")
    options = "check inter 2s downinter 200 maxconn 1"
    proxy = scene.sidecar(haproxy, more={"haproxy": {"server_options": options}})
    first = scene.task(proxy, "first")
    haproxy.wait_in_rotation("first")
    with ThreadPoolExecutor(25) as pool:
        answers = [pool.submit(http_get, haproxy.http_port, "/slow?ms=200", 30) for _ in range(25)]
        wait_until(lambda: first.worker.pid is not None and queued(haproxy) > 10, 10, "a queue")
        second = scene.task(proxy, "second")
        haproxy.wait_in_rotation("second")
        waiting = queued(haproxy)
        check(waiting > 5, f"only {waiting} requests wait: nothing is shown")
        for answer in answers:
            answer.result()
    second.signal(15)
    check(second.wait(30) == 0, "the second task did not end with 0")
    served = second.worker.first("end")["requests"]
    check(served >= waiting // 3, f"the second task served {served} of {waiting} requests that waited when it came")


def queued(haproxy):
    head, *rows = haproxy.tell(f"show stat {POOL} 2 -1").splitlines()
    return int(dict(zip(head.split(","), rows[0].split(",")))["qcur"])


@test(seconds=60)
def test_a_cookie_without_dynamic_keeps_clients_too_also_over_a_restart(scene):
    haproxy = scene.haproxy(extra_backends="    cookie SRV insert indirect nocache\n")
    proxy = scene.sidecar(haproxy)
    tasks = [scene.task(proxy, f"web-{i}") for i in range(3)]
    haproxy.wait_in_rotation(*(t.name for t in tasks))
    # Without `dynamic`, added servers have no cookie value at first. The sidecar detects this and makes HAProxy
    # generate the values, which takes a moment.
    wait_until(lambda: len(ask(haproxy.http_port)[1]) > len("SRV="), 10, "a cookie with a value")
    users = [ask(haproxy.http_port) for _ in range(12)]
    check(len({cookie for _, cookie in users}) == 3, f"not a cookie for each server: {users}")
    haproxy.kill()
    haproxy.start()
    haproxy.wait_in_rotation(*(t.name for t in tasks))
    for who, cookie in users:
        now = ask(haproxy.http_port, cookie)[0]
        check(now == who, f"{cookie} led to {who}, and now to {now}")
    check(not proxy.log.find("keeps no client to its server"), "said although it does")
