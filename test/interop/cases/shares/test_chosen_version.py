"""Tests that requests stay with the version that the operator chose with `shoal share`, even during drains and during
outages that affect all tasks."""
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import threading
import time

from rig import POOL, check, children_of, freeze, test, wait_until
from rig.clients import COOKIES
from rig.modes import site_of

CHOSEN, OTHERS = ("v1-a", "v1-b"), ("v2-a", "v2-b")
ROLLED_BACK, ON_STANDBY = ("version=v2", "0%"), ("version=v1", "100%")
FIRST_PORT = 8000


def start_tasks(site, names, more=lambda name: {}):
    """Starts a task for each name, and returns the tasks by name once all of them serve.

    A name's first two characters, such as "v1", are the task's version."""
    values = {"etcd": {"value": "json"}} if site.etcd else {}
    tasks = {name: site.task(2, name, {"node.tags": {"version": name[:2]}, **values, **more(name)}, port=port)
             for port, name in enumerate(names, FIRST_PORT)}
    site.wait_serving(*names)
    return tasks


@contextlib.contextmanager
def no_request_for(site, names, cookies=None):
    """Sends requests through every proxy during the `with` block, and fails if a worker in `names` responds.

    `cookies`, if given, maps `proxy.mode` to the list of cookies to send through that proxy."""
    done = threading.Event()

    def send(proxy):
        counts = collections.Counter()
        while not done.wait(0.05):
            counts.update(proxy.ask(cookie=cookie) for cookie in (cookies[proxy.mode] if cookies else [""]))
        return proxy.mode, counts
    with concurrent.futures.ThreadPoolExecutor() as threads:
        results = threads.map(send, site.proxies)
        try:
            yield
        finally:
            done.set()
    answers = dict(results)
    check(not any(counts[name] for counts in answers.values() for name in names), f"{names} got requests: {answers}")
    check(all(counts.keys() & CHOSEN for counts in answers.values()), f"the chosen version got none: {answers}")


def cookie_of(proxy, name):
    def ask():
        headers = proxy.request().headers
        return headers["x-worker"] == name and headers["set-cookie"].partition(";")[0]
    return wait_until(ask, 30, f"a cookie of {name}")


def drain_on_socket(site, port):
    for proxy in site.proxies:
        # Skip mode `reload`. In that mode the sidecar sends no runtime commands, so it cannot move clients off a server
        # that was drained through HAProxy's socket.
        if proxy.mode != "reload":
            name = next(server.name for server in proxy.haproxy.servers() if server.port == port)
            proxy.haproxy.tell(f"set server {POOL}/{name} state drain")


@test(seconds=180)
def test_clients_that_a_rollback_has_moved_do_not_return_to_a_drained_server(scene):
    with site_of(scene, 2, extra_backends=COOKIES) as site:
        bad = (*OTHERS, "v2-c")
        tasks = start_tasks(site, ("v1-a", *bad))
        cookies = {proxy.mode: [cookie_of(proxy, name) for name in bad] for proxy in site.proxies}

        def wait_bound_to(*names):
            site.wait_all(lambda proxy: {proxy.ask(cookie=each) for each in cookies[proxy.mode]} == set(names),
                          f"the cookies lead to {names}", timeout=30)

        def move_clients():
            site.set_share(*ROLLED_BACK, "--move-clients")
            wait_bound_to("v1-a")
            # Wait for ten responses in a row from v1. If the change needed a reload, the old HAProxy process may still
            # accept a few connections and send them to v2.
            site.in_each_mode(lambda proxy: proxy.wait_answers("v1-a", streak=10, cookie=cookies[proxy.mode][0]))

        def steer(*words):
            tasks["v1-a"].command(*words, timeout=40)
            site.wait_answers("v1-a", streak=10)
        tasks["v1-a"].command("drain", "v2-b", timeout=40)
        drain_on_socket(site, FIRST_PORT + 3)
        site.set_share(*ROLLED_BACK)
        wait_bound_to(*bad)
        move_clients()
        with no_request_for(site, bad, cookies):
            steer("maint", "v2-a")
            steer("ready", "v2-a")
            steer("drain", "--backend", POOL, "--tag", "version=v2")
            tasks["v2-c"].stop()
        site.set_share(*ROLLED_BACK)
        wait_bound_to("v1-a", *OTHERS)
        # Test the sidecars' restart last, because it can have a lasting effect. Moving clients puts a server in
        # maintenance. If the server is also drained, a new sidecar may free its `server-template` slot, and its clients
        # could then never return to it.
        move_clients()
        with no_request_for(site, bad, cookies):
            with site.without_sidecars():
                pass
            site.wait_lifelines(len(tasks) - 1)
            site.wait_answers("v1-a", streak=10)


def resume(pids):
    for pid in pids:
        os.kill(pid, signal.SIGCONT)


def suspend_everything(scene, rule):
    with site_of(scene, 2, with_etcd=True) as site:
        tasks = start_tasks(site, CHOSEN + OTHERS)
        site.set_share(*rule)
        site.wait_answers(*CHOSEN)
        late = [tasks[name].pid for name in CHOSEN]
        early = [*(proxy.sidecar.pid for proxy in site.proxies), site.etcd.nodes[0].program.pid,
                 *(tasks[name].pid for name in OTHERS),
                 *(worker for task in tasks.values() for worker in children_of(task.pid))]
        for pid in early + late:
            freeze(pid)
        time.sleep(6)  # Wait until every etcd lease has expired.
        resume(reversed(early))
        with no_request_for(site, OTHERS):
            time.sleep(2)  # Let the v2 tasks register in etcd again before the chosen v1 tasks do.
            resume(late)
            site.wait_answers(*CHOSEN)
        for name in CHOSEN:
            tasks[name].kill()
        site.wait_serving(*OTHERS)


@test(seconds=150)
def test_a_rolled_back_version_gets_no_request_after_etcd_and_all_members_were_suspended(scene):
    suspend_everything(scene, ROLLED_BACK)


@test(seconds=150)
def test_a_standby_version_gets_no_request_after_etcd_and_all_members_were_suspended(scene):
    suspend_everything(scene, ON_STANDBY)


def fail_health_checks_together(scene, with_etcd):
    """Makes the health checks of both versions fail while the workers keep responding to requests.

    The standby version (v2, which has 0% of the requests) is the last to fail its check and the first to recover."""
    def health(name):
        command = ["test", "!", "-e", scene.path(f"{name[:2]}.fails")]
        return {"worker": {"health": "command", "health_command": command, "health_interval": "300ms",
                           "health_timeout": "10s"}}
    chosen_fails, standby_fails = (pathlib.Path(scene.path(f"{version}.fails")) for version in ("v1", "v2"))
    with site_of(scene, 2, with_etcd=with_etcd) as site:
        start_tasks(site, ("v1-a", "v2-a"), health)
        site.set_share(*ON_STANDBY)
        chosen_fails.touch()
        site.wait_answers("v2-a", streak=10)
        standby_fails.touch()
        site.wait_answers("v1-a")
        with no_request_for(site, OTHERS):
            standby_fails.unlink()
            time.sleep(1)
            chosen_fails.unlink()
            site.wait_answers("v1-a")


@test(seconds=150)
def test_the_chosen_version_serves_while_all_tasks_fail_their_health_checks(scene):
    fail_health_checks_together(scene, with_etcd=False)


@test(seconds=150)
def test_the_chosen_version_serves_while_all_tasks_fail_their_health_checks_with_etcd(scene):
    fail_health_checks_together(scene, with_etcd=True)


@test(seconds=120)
def test_a_standby_version_gets_no_request_while_a_restarted_haproxy_is_filled(scene):
    with site_of(scene, 2, modes=("runtime", "slots")) as site:
        start_tasks(site, ("v2-a", "v1-a", "v2-b"))
        site.set_share(*ON_STANDBY, "--move-clients")
        site.wait_answers("v1-a")
        with no_request_for(site, OTHERS):
            for proxy in site.proxies:
                proxy.haproxy.kill()
                proxy.start_haproxy()
            site.wait_answers("v1-a", streak=10)
