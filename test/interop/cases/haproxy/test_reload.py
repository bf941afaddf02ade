"""HAProxy is reloaded under load while a task is replaced, and the hold of packaging/haproxy.cfg makes it invisible."""
import subprocess
import time

from rig import IS_SOAK, Relay, check, hold_true, test, wait_until
from rig.clients import DENSE, Load
from rig.haproxy.reloads import BY_HAND, BY_MASTER, ReloadedHAProxy
from rig.limits import HOLD_SECONDS

QUICK_RELOADS, QUICK_PAUSES = 20, (0.4, 0)  # Seconds from one to the next; 0: at once when there is a new process.
RELOADS = 5 if IS_SOAK else 1
TASKS = 4


def loss_through_reloads(scene, way, hold):
    """(answered, failed, errors, longest time until the whole pool was back) of so many reloads."""
    haproxy = ReloadedHAProxy(scene, way, name="held" if hold else "bare", hold=hold).start()
    proxy = scene.sidecar(haproxy, name=f"{haproxy.name}-proxy", more={"haproxy": {"reconcile_interval": "30s"}})
    tasks = [scene.task(proxy, f"{haproxy.name}{i}", worker=["--slow", "3"]) for i in range(TASKS)]
    haproxy.wait_in_rotation(*(t.name for t in tasks))
    load, longest = Load(haproxy.http_port, seconds=120, clients=16, rate=DENSE), 0
    for number in range(RELOADS):
        hold_true(lambda: all(haproxy.in_rotation(t.name) for t in tasks), 1.0, "the pool under load")
        tasks.append(scene.task(proxy, f"{haproxy.name}-new{number}", worker=["--slow", "3"]))
        haproxy.wait_in_rotation(tasks[-1].name)
        haproxy.wait_requests(520)
        old = haproxy.reload()
        begun, oldest = time.monotonic(), tasks.pop(0)
        oldest.signal(15)  # It goes while both processes may have requests for it.
        haproxy.wait_in_rotation(*(t.name for t in tasks), timeout=20)
        longest = max(longest, time.monotonic() - begun)
        check(oldest.wait(40) == 0, f"{oldest.name} did not stop with 0")
        check(oldest.worker.first("end")["after_term"] == 0, f"{oldest.name} got requests after its SIGTERM")
        haproxy.wait_gone(old, 60)
    hold_true(lambda: all(haproxy.in_rotation(t.name) for t in tasks), 0.5, "the pool under load")
    result = load.result(more_than=500)
    for program in (proxy, *tasks, haproxy.program):
        program.kill()
    return result, longest


def taken(result):
    """The failures without those of HAProxy's own making: without -x the old process closes its listening sockets, and
    the connections that wait in their queues are reset, whoever the servers are."""
    return [e for e in result["errors"] if " close: [Errno 104]" not in e]


def check_a_reload(scene, way):
    bare, _ = loss_through_reloads(scene, way, hold=False)
    held, longest = loss_through_reloads(scene, way, hold=True)
    scene.say(f"{way}, {RELOADS} times: with the hold {held['failed']} of {held['ok'] + held['failed']} failed, "
              f"slowest {held['slowest_ms']} ms; without it {bare['failed']} of {bare['ok'] + bare['failed']}; the "
              f"pool was back at most {longest * 1000:.0f} ms after the new process answered")
    failed = taken(held) if way == "-sf" else held["errors"]
    check(not failed, f"{way}: {held['failed']} failed: {failed}")
    check(held["slowest_ms"] < 1000 * HOLD_SECONDS, f"a request was held until the cap: {held['slowest_ms']} ms")
    check(held["ok"] > 500, f"no load: {held}")


@test(seconds=180)
def test_no_request_that_haproxy_has_taken_fails_when_a_new_one_takes_over_with_sf(scene):
    check_a_reload(scene, BY_HAND[0])


@test(seconds=180)
def test_no_request_fails_when_a_new_haproxy_takes_over_with_sf_and_x(scene):
    check_a_reload(scene, BY_HAND[1])


@test(seconds=180)
def test_no_request_fails_when_the_master_is_told_to_reload_by_a_signal(scene):
    check_a_reload(scene, BY_MASTER[0])


@test(seconds=180)
def test_no_request_fails_when_the_master_is_told_to_reload_by_its_cli(scene):
    check_a_reload(scene, BY_MASTER[1])


def wait_asked_often(relay, when):
    wait_until(lambda: looks_in(relay, 2) > 10, 10, f"a HAProxy that is asked often {when}")


@test(seconds=150)
def test_a_haproxy_that_is_asked_seldom_is_followed_as_quickly_when_it_is_reloaded(scene):
    """Its configuration files are watched: when nobody has read them for a minute, it is asked once a second."""
    stages = []
    for name, way in (("hand", BY_HAND[1]), ("master", BY_MASTER[0])):
        haproxy = ReloadedHAProxy(scene, way, name=name).start()
        relay = Relay(scene, haproxy, name=f"{name}-relay")
        proxy = scene.sidecar(haproxy, name=f"{name}-proxy", socket_path=relay.path)
        task = scene.task(proxy, f"{name}-task")
        haproxy.wait_in_rotation(task.name)
        stages.append((haproxy, relay, task))
    for _, relay, _ in stages:
        wait_asked_often(relay, "from the beginning")
    wait_until(lambda: all(looks_in(relay, 3) < 10 for _, relay, _ in stages), 100, "HAProxys that are asked seldom")
    for haproxy, relay, task in stages:
        # A new process reads its files before it serves. This one stops there, so nothing else can be the cause.
        subprocess.run(["haproxy", "-c", "-q", "-f", haproxy.config], check=True)
        wait_asked_often(relay, "once its file was read")
        haproxy.reload()
        begun = time.monotonic()
        haproxy.wait_in_rotation(task.name, timeout=5)
        took = time.monotonic() - begun
        wait_asked_often(relay, "after a reload")
        scene.say(f"{haproxy.way}: back {took * 1000:.0f} ms after the new process answered")


def looks_in(relay, seconds):
    """How often the sidecar asks HAProxy who it is, in so many seconds."""
    before = len(relay.lines)
    time.sleep(seconds)  # What is measured.
    return sum(1 for _, line in relay.lines[before:] if line.startswith(b"show info"))


def check_quick_reloads(scene, way):
    """Many a process is replaced before the sidecar has filled it; what waits there has to get on to the next one."""
    haproxy = ReloadedHAProxy(scene, way).start()
    proxy = scene.sidecar(haproxy)
    tasks = [scene.task(proxy, f"task{i}").name for i in range(2)]
    for pause in QUICK_PAUSES:
        haproxy.wait_in_rotation(*tasks)
        load = Load(haproxy.http_port, seconds=60, clients=40, rate=DENSE)
        haproxy.wait_requests(250)
        begun = time.monotonic()
        for number in range(QUICK_RELOADS):
            time.sleep(max(0, begun + number * pause - time.monotonic()))
            haproxy.reload()
        took = time.monotonic() - begun
        haproxy.wait_in_rotation(*tasks)
        result = load.result(more_than=500)
        scene.say(f"{way}, {QUICK_RELOADS} reloads in {took:.1f} s: {result['failed']} of "
                  f"{result['ok'] + result['failed']} failed, slowest {result['slowest_ms']} ms")
        check(result["ok"] > 500 and not result["failed"], f"{way}, {pause} s apart: {result}")
        check(result["slowest_ms"] < 1000 * HOLD_SECONDS, f"{way}, {pause} s apart: held until the cap: {result}")


@test(seconds=90)
def test_no_request_fails_when_reloads_with_sf_and_x_come_in_quick_succession(scene):
    check_quick_reloads(scene, BY_HAND[1])


@test(seconds=90)
def test_no_request_fails_when_reloads_of_the_master_come_in_quick_succession(scene):
    check_quick_reloads(scene, BY_MASTER[1])  # A signal that comes while the master starts anew is lost.
