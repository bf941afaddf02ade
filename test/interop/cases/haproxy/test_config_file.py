"""Tests how the sidecar writes haproxy.cfg from a template and reloads HAProxy (the settings haproxy.template,
haproxy.config_file and haproxy.mode)."""
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import time

from rig import (IS_SOAK, POOL, HAProxy, Server, accepts_tcp, check, etcd, hold_true, http_get, merged, own_tmpfs,
                 runtime, test, wait_until)
from rig.clients import Load
from rig.haproxy.reloads import signal_reload, wait_for_master
from rig.haproxy.written_file import MARKER, REFUSED, Reloading, Written

CHANGES = 50 if IS_SOAK else 10
WRITTEN = '"event":"HAProxy.s configuration file is written"'
LOADED = '"event":"HAProxy has loaded its configuration file"'
NOT_RELOADED = '"event":"HAProxy is not reloaded'
OUT_OF_REACH = '"event":"cannot reload this HAProxy'


@test(seconds=90)
def test_a_haproxy_that_restarts_has_its_servers_from_the_file_and_keeps_them(scene):
    written = Written(scene)
    haproxy = written.haproxy.start()
    proxy = scene.sidecar(haproxy, more=written.settings())
    one, two = scene.task(proxy, "one"), scene.task(proxy, "two")
    haproxy.wait_in_rotation("one", "two")
    written.wait_nodes("one", "two")
    written.check_valid()
    haproxy.kill()
    mark = proxy.log.mark()
    haproxy.start()
    check(http_get(haproxy.http_port)[0] == 200, "the first request after the restart failed")
    check(haproxy.in_rotation("one") and haproxy.in_rotation("two"), f"not filled: {haproxy.servers()}")
    proxy.log.wait_for('"event":"HAProxy.*(is up|has been replaced|replaced)', 10, mark)
    hold_true(lambda: haproxy.in_rotation("one") and haproxy.in_rotation("two"), 4, "both servers in rotation")
    added = proxy.log.count('"event":"server added"', mark)
    check(added == 0, f"{added} servers were added that were there already")
    # A server that HAProxy loaded from the file is removed just like a server that was added at run time.
    check(two.stop() == 0, "the task did not stop with 0")
    check(not haproxy.in_rotation("two"), "it is still in rotation")
    written.wait_nodes("one")
    haproxy.wait_deleted("two", 30)
    check(one.running(), "the other task has ended")


@test(seconds=90)
def test_what_haproxy_refuses_never_takes_the_file_s_place(scene):
    written = Written(scene)
    haproxy = written.haproxy.start()
    proxy = scene.sidecar(haproxy, more=written.settings())
    scene.task(proxy, "one")
    written.wait_nodes("one")
    line = written.original.count("\n") + 1
    written.write_template(written.original + "    balanse random\n")
    said = proxy.log.wait_for('"event":"HAProxy refuses the configuration file.*balanse', 10)
    check(f"haproxy.template:{line}]" in said, f"the template's line {line} is not named: {said}")
    scene.task(proxy, "two")  # The sidecar writes this server using the last valid template.
    written.wait_nodes("one", "two")
    check("balanse" not in written.text(), "the file has what HAProxy refuses")
    written.check_valid()
    mark = proxy.log.mark()
    written.write_template(written.original.replace(MARKER, ""))
    proxy.log.wait_for("has no marker.*write `# shoal: servers`", 10, mark)
    os.unlink(written.template)
    proxy.log.wait_for("haproxy.template cannot be read", 10, mark)
    check(written.nodes() == {"one", "two"}, "the file has lost its servers")
    written.write_template("# Mine now.\n" + written.original)
    wait_until(lambda: written.text().startswith("# Mine now.\n"), 10, "the new template's file")
    check(written.nodes() == {"one", "two"}, "the new file lacks servers")
    count = proxy.log.count('"event":"HAProxy refuses the configuration file')
    check(count == 1, f"one fault was said {count} times")
    check(oct(os.stat(written.file).st_mode & 0o777) == "0o644", "the file's rights have changed")


@test(seconds=90)
def test_haproxy_is_started_with_the_last_good_servers_in_its_file(scene):
    written = Written(scene)
    os.unlink(written.file)
    command = ["haproxy", "-W", "-db", "-f", written.file]
    more = merged(written.settings("reload", command=command), {"node": {"name": None}})
    proxy = scene.sidecar(written.haproxy, more=more)
    wait_until(lambda: written.haproxy.servers() == [], 20, "HAProxy, with a file that shoal has made")
    one = scene.task(proxy, "one")
    written.haproxy.wait_in_rotation("one", timeout=30)
    one.log.wait_for('"event":"accepted"', 20)
    check(proxy.stop() == 0, "shoal and its HAProxy did not stop with 0")
    written.write_template("# Changed while nobody was there.\n" + written.original)
    proxy.start()
    wait_until(lambda: written.haproxy.servers() is not None, 20, "HAProxy")
    check(written.haproxy.in_rotation("one"), f"it began without its server: {written.haproxy.servers()}")
    check(written.text().startswith("# Changed"), "it began with the file of an older template")


@test(seconds=90)
def test_a_directory_that_cannot_be_written_costs_one_line_and_heals(scene):
    """A missing directory stands in for an unwritable one, because root can write to any directory."""
    written = Written(scene)
    haproxy = written.haproxy.start()
    folder = scene.path("away")
    written.file = os.path.join(folder, "haproxy.cfg")
    proxy = scene.sidecar(haproxy, more=written.settings())
    scene.task(proxy, "one")
    haproxy.wait_in_rotation("one")
    said = proxy.log.wait_for('"event":"HAProxy.s configuration file cannot be written', 10)
    check("that its directory exists" in said, said)
    os.mkdir(folder)
    written.wait_nodes("one", timeout=40)
    count = proxy.log.count('"event":"HAProxy.s configuration file cannot be written')
    check(count == 1, f"one fault was said {count} times")


class ByCommand(Written):
    """Runs HAProxy as a daemon without a master. haproxy.reload_command starts a new daemon that replaces the old."""

    def __init__(self, scene, **options):
        super().__init__(scene, **options)
        self.pid_file = scene.path("haproxy.pid")

    def start(self):
        subprocess.run(["haproxy", "-D", "-p", self.pid_file, "-f", self.file], check=True)
        wait_until(lambda: self.haproxy.servers() is not None, 15, "HAProxy's runtime socket")
        return self.haproxy

    def sidecar(self, **more):
        command = (f"exec haproxy -D -p {self.pid_file} -f {self.file} -x {self.haproxy.socket} "
                   f"-sf $(cat {self.pid_file})")
        return self.scene.sidecar(self.haproxy, more=merged(self.settings(
            "reload", reload_command=["sh", "-c", command]), more))

    def end(self):
        """Kills the HAProxy daemons, which the usual cleanup misses because they are not children of the test."""
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                with open(f"/proc/{pid}/cmdline", "rb") as f:
                    if self.pid_file.encode() in f.read().split(b"\0"):
                        os.kill(int(pid), signal.SIGKILL)
            except OSError:
                pass  # The process has already exited.


def check_is_loaded(haproxy, node):
    """Checks that HAProxy was reloaded with `node` in rotation before this call. Just after a reload, a query can still
    reach the old process. So the query is repeated, but the process that has `node` must already have been running
    before the first query."""
    def process_with_it():
        try:
            text = runtime(haproxy.socket, f"show info;show servers state {POOL}")
        except OSError:
            return None
        servers = [Server(words) for words in map(str.split, text.splitlines()) if len(words) >= 19 and words[0] != "#"]
        return any(s.belongs_to(node) and s.in_rotation for s in servers) and re.search(r"(?m)^Pid: (\d+)", text)[1]
    running = os.listdir("/proc")
    check(process_with_it() or wait_until(process_with_it, 5, f"{node} in rotation") in running,
          "accepted before HAProxy was reloaded")


def hold_without_reload(haproxy):
    """Checks that HAProxy is not reloaded for 7 s. That exceeds both the sidecar's delay before it first retries a
    failed reload, and the interval at which it compares HAProxy's servers with the file."""
    wait_until(haproxy.info, 10, "HAProxy")
    # A reload shows as a pid that is missing from this snapshot of /proc. Comparing with a single pid would be
    # unreliable, because the process from before the last reload may still respond.
    running = {None, *os.listdir("/proc")}
    hold_true(lambda: haproxy.info().get("Pid") in running, 7, "no reload without a change", every=0.2)


def change_under_load(scene, written, changes):
    """Starts or stops a task `changes` times, each of which rewrites the file and reloads HAProxy. Checks that no
    request fails, whether on a keep-alive connection or a new connection."""
    haproxy, proxy = written.start(), written.sidecar()
    tasks = [scene.task(proxy, f"t{number}") for number in range(3)]
    haproxy.wait_in_rotation("t0", "t1", "t2", timeout=30)
    load = Load(haproxy.http_port, seconds=600)
    for number in range(3, 3 + changes // 2):
        tasks.append(scene.task(proxy, f"t{number}"))
        tasks[-1].log.wait_for('"event":"accepted"', 30)
        check_is_loaded(haproxy, tasks[-1].name)
        leaving = tasks.pop(0)
        check(leaving.stop(timeout=60) == 0, f"{leaving.name} did not stop with 0")
        check(not haproxy.in_rotation(leaving.name), "it has ended, and HAProxy has it in rotation")
        check(leaving.worker.first("end")["after_term"] == 0, f"{leaving.name} got requests after its SIGTERM")
    result = load.result(more_than=20 * changes)
    reloads = proxy.log.count('"event":"HAProxy has loaded its configuration file"')
    scene.say(f"HAProxy {haproxy.version()}: {changes} changes, {reloads} reloads, {result['failed']} of "
              f"{result['ok'] + result['failed']} requests failed, slowest {result['slowest_ms']} ms")
    check(result["failed"] == 0, f"{result['failed']} requests failed: {result['errors']}")
    check(result["ok"] > 20 * changes, f"no load: {result}")
    check(reloads >= changes, f"{reloads} reloads for {changes} changes")
    changed = [line for line in proxy.log.text().splitlines() if '"event":"server added"' in line]
    check(not changed, f"HAProxy was told by its socket: {changed}")


@test(seconds=400)
def test_changes_by_reloads_cost_no_request(scene):
    change_under_load(scene, Reloading(scene), CHANGES)


@test(seconds=120)
def test_a_reload_command_that_starts_another_haproxy_costs_no_request_either(scene):
    written = ByCommand(scene)
    try:
        change_under_load(scene, written, 4)
    finally:
        written.end()


@test(seconds=120)
def test_a_reload_that_fails_leaves_the_old_process_serving_and_is_tried_again(scene):
    """`haproxy -c` binds no ports, so a file with a port conflict passes validation and fails only at the reload."""
    written = Reloading(scene)
    haproxy, proxy = written.start(), written.sidecar()
    scene.task(proxy, "one")
    haproxy.wait_in_rotation("one", timeout=30)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        written.write_template(written.original + f"\nfrontend more\n    bind 127.0.0.1:{port}\n")
        proxy.log.wait_for('"event":"HAProxy is not reloaded', 50)
        # HAProxy pauses the old process's listeners while the new one tries to bind, and resumes them afterwards.
        wait_until(lambda: accepts_tcp(f"127.0.0.1:{haproxy.http_port}"), 20, "the old process to listen again")
        check(http_get(haproxy.http_port)[0] == 200, "the old process does not serve")
    wait_until(lambda: accepts_tcp(f"127.0.0.1:{port}"), 60, "the port that has become free, by another try")
    # After a failed reload, HAProxy 3.2 rebinds its runtime socket and briefly refuses connections to it.
    servers = wait_until(haproxy.servers, 15, "the server, in the new process")
    check(any(server.belongs_to("one") and server.in_rotation for server in servers), f"it was lost: {servers}")


@test(seconds=90)
def test_a_file_that_somebody_else_loads_is_written_and_what_haproxy_shows_is_told(scene):
    written = Reloading(scene)
    haproxy = written.start()
    proxy = scene.sidecar(haproxy, more=written.settings("render"))
    one = scene.task(proxy, "one")
    written.wait_nodes("one")
    hold_true(lambda: haproxy.servers() == [], 3, "a HAProxy that nobody reloads")
    check(not one.log.find('"event":"accepted"'), "accepted, and HAProxy does not know the server")
    check(one.log.find("has not loaded the server from its configuration file yet"), "the task is not told why")
    signal_reload(haproxy.pid)
    one.log.wait_for('"event":"accepted"', 20)
    check_is_loaded(haproxy, "one")


@test(seconds=90)
def test_a_full_disk_leaves_the_last_good_file(scene):
    folder = scene.path("small")
    os.mkdir(folder)
    own_tmpfs(folder, "-o", "size=64k")
    written = Written(scene)
    haproxy = written.haproxy.start()
    written.file = os.path.join(folder, "haproxy.cfg")
    proxy = scene.sidecar(haproxy, more=written.settings())
    scene.task(proxy, "one")
    written.wait_nodes("one")
    filler, room = os.path.join(folder, "filler"), os.statvfs(folder)
    with open(filler, "wb") as f:
        f.write(bytes(room.f_bavail * room.f_bsize))
    scene.task(proxy, "two")
    haproxy.wait_in_rotation("one", "two")
    proxy.log.wait_for('"event":"HAProxy.s configuration file cannot be written.*free some space', 20)
    check(written.nodes() == {"one"}, f"the file has {written.nodes()}")
    written.check_valid()
    os.unlink(filler)
    written.wait_nodes("one", "two", timeout=40)


@test(seconds=150)
def test_changes_faster_than_reloads_end_on_the_last_and_each_task_is_drained_first(scene):
    """Each request takes 5 s, so old HAProxy processes are still serving requests during the later reloads."""
    written = Reloading(scene)
    haproxy, proxy = written.start(), written.sidecar()
    tasks = [scene.task(proxy, f"t{number}") for number in range(7)]
    haproxy.wait_in_rotation(*(t.name for t in tasks), timeout=40)
    load = Load(haproxy.http_port, seconds=600, clients=14, kind="slow")
    time.sleep(1)
    for task in tasks[:6]:
        task.signal(15)
        time.sleep(0.3)
    for task in tasks[:6]:
        check(task.wait(60) == 0, f"{task.name} did not stop with 0")
    result = load.result(more_than=14)
    check(result["failed"] == 0, f"{result['failed']} requests failed: {result['errors']}")
    check(result["ok"] >= 14, f"no load: {result}")
    written.wait_nodes("t6")
    wait_until(lambda: [s.belongs_to("t6") for s in haproxy.servers() or []] == [True], 20, "the last file in HAProxy")


@test(seconds=120)
def test_keys_in_etcd_stand_in_the_file_and_haproxy_is_reloaded_for_them(scene):
    """In reload mode, the sidecar reads the keys, renders haproxy.cfg and reloads HAProxy."""
    cluster = etcd.Cluster(scene)
    written = Reloading(scene)
    haproxy, proxy = written.start(), written.sidecar(**cluster.settings())
    backends = [etcd.Backend(cluster, f"web-{number}") for number in range(3)]
    etcd.wait_served(haproxy, *backends, timeout=30)
    cluster.nodes[0].kill()
    hold_true(lambda: http_get(haproxy.http_port)[0] == 200, 4, "all that was known, while nothing can be read")
    check(len(written.nodes()) == 3, f"the file has {written.nodes()}")
    cluster.nodes[0].start()
    backends[0].kill()
    # HAProxy's health check takes the killed server out of rotation long before its lease expires.
    etcd.wait_served(haproxy, *backends[1:], timeout=30)
    wait_until(lambda: len(written.nodes()) == 2 and len(haproxy.servers() or []) == 2, 60, "one server less")
    check(not proxy.log.find('"event":"server added"'), "HAProxy was told by its socket")


class Servers:
    """Registers listening sockets in etcd, which is the quickest way to make the sidecar rewrite haproxy.cfg."""

    def __init__(self, scene):
        self.cluster, self.listeners = etcd.Cluster(scene), {}

    def put(self, name, weight=100):
        if name not in self.listeners:
            self.listeners[name] = socket.create_server(("127.0.0.1", 0), backlog=1000)
        address = f"127.0.0.1:{self.listeners[name].getsockname()[1]}"
        self.cluster.put(etcd.PREFIX + name, json.dumps({"address": address, "weight": weight}))


def script(scene, name, text):
    path = scene.path(name)
    with open(path, "w", encoding="utf-8") as f:
        f.write(f"#!/bin/sh\n{text}\n")
    os.chmod(path, 0o755)
    return path


def times_in(path):
    """Returns the timestamps that a script has appended to `path` with `date +%s.%N`."""
    try:
        with open(path, encoding="ascii") as f:
            return [float(line) for line in f]
    except FileNotFoundError:
        return []


def check_only_the_first_is_reloaded(scene, first, proxy, other):
    """Checks that the sidecar reloads the HAProxy `first`, and logs once that it cannot reload the HAProxy `other`."""
    for haproxy in (first, other):
        proxy.log.wait_for(f'"event":"HAProxy connected.*{haproxy.socket}', 20)
    scene.task(proxy, "one")
    first.wait_in_rotation("one", timeout=30)
    proxy.log.wait_for(LOADED, 40)
    hold_without_reload(first)
    check(not proxy.log.find(NOT_RELOADED), "a reload that has worked is called a failure")
    check(proxy.log.count(OUT_OF_REACH) == 1 and other.socket in proxy.log.find(OUT_OF_REACH),
          "the log does not name the other HAProxy exactly once")


@test(seconds=90)
def test_a_supervised_haproxy_is_reloaded_once_although_a_second_one_stays(scene):
    written, other = Written(scene), HAProxy(scene, name="other").start()
    settings = written.settings("reload", command=["haproxy", "-W", "-db", "-f", written.file],
                                socket=[written.haproxy.socket, other.socket])
    proxy = scene.sidecar(written.haproxy, more=merged(settings, {"node": {"name": None}}))
    check_only_the_first_is_reloaded(scene, written.haproxy, proxy, other)


@test(seconds=90)
def test_a_reload_command_for_one_of_two_haproxies_is_not_repeated(scene):
    written = Reloading(scene)
    # Start with the file that the sidecar would write, so that it does not reload at startup.
    shutil.copy(written.template, written.file)
    haproxy, other = written.start(), HAProxy(scene, name="other").start()
    wait_for_master(haproxy.pid)
    proxy = scene.sidecar(haproxy, more=written.settings("reload", socket=[haproxy.socket, other.socket],
                                                         reload_command=["sh", "-c", f"kill -USR2 {haproxy.pid}"]))
    check_only_the_first_is_reloaded(scene, haproxy, proxy, other)


@test(seconds=90)
def test_a_master_that_is_away_costs_the_other_haproxy_no_reloads(scene):
    written = Reloading(scene)
    haproxy = written.start()
    away = scene.path("away.sock")
    proxy = written.sidecar(haproxy={"socket": [f"master@{away}", f"master@{written.master}"]})
    scene.task(proxy, "one")
    haproxy.wait_in_rotation("one", timeout=20)
    proxy.log.wait_for(LOADED, 10)
    hold_without_reload(haproxy)
    check(away in proxy.log.wait_for(NOT_RELOADED, 10), "the log does not name the master that is away")


@test(seconds=60)
def test_the_next_reload_waits_for_a_reload_command_that_outlasts_its_reload(scene):
    written, servers = Reloading(scene), Servers(scene)
    # Start with the file that the sidecar would write, so that it does not reload at startup.
    shutil.copy(written.template, written.file)
    haproxy, gate = written.start(), scene.path("gate")
    wait_for_master(haproxy.pid)
    command = script(scene, "reload", f"kill -USR2 {haproxy.pid}; until [ -e {gate} ]; do sleep 0.1; done")
    proxy = scene.sidecar(haproxy, more=merged(written.settings("reload", reload_command=[command]),
                                               servers.cluster.settings()))
    try:
        servers.put("one")
        wait_until(haproxy.servers, 20, "the first server")
        servers.put("two")
        wait_until(lambda: len(written.nodes()) == 2, 20, "the second server in the file")
        hold_true(proxy.running, 1, "the sidecar runs")
    finally:
        open(gate, "w", encoding="ascii").close()
    wait_until(lambda: len(haproxy.servers() or []) == 2, 20, "the second server")


@test(seconds=60)
def test_a_template_whose_acl_file_comes_later_takes_effect_then(scene):
    written = Written(scene)
    haproxy = written.haproxy.start()
    proxy = scene.sidecar(haproxy, more=written.settings())
    scene.task(proxy, "one")
    written.wait_nodes("one")
    acl = scene.path("denied.acl")
    written.write_template(written.original + f"    http-request deny if {{ src -f {acl} }}\n")
    proxy.log.wait_for(REFUSED, 10)
    mark = proxy.log.mark()
    scene.task(proxy, "two")
    written.wait_nodes("one", "two")
    proxy.log.wait_for('"event":"servers are written into the last good template', 10, mark)
    check(not proxy.log.find(WRITTEN, mark), "the log calls a fallback the template's file")
    with open(acl, "w", encoding="ascii") as f:
        f.write("192.0.2.1\n")
    wait_until(lambda: acl in written.text(), 40, "the deny rule in the file")
    proxy.log.wait_for('"event":"haproxy.template is accepted again', 10, mark)
    check(written.nodes() == {"one", "two"}, "the file has lost servers")
    check(proxy.log.count(REFUSED) == 1, "one fault was said more than once")


def check_backs_off(path, disturb):
    """Checks that the attempts recorded in `path` back off, even though `disturb` keeps making changes. `disturb` runs
    during the second retry delay, which lasts at least 7.5 s."""
    wait_until(lambda: len(times_in(path)) >= 2, 30, "a second attempt")
    end = time.monotonic() + 6.5
    while time.monotonic() < end:
        disturb()
        time.sleep(1)
    times = times_in(path)
    waits = [later - earlier for earlier, later in zip(times, times[1:])]
    check(all(wait > least for wait, least in zip(waits, (3.5, 7, 14))), f"seconds between the attempts: {waits}")


@test(seconds=60)
def test_checks_of_a_broken_template_back_off_while_servers_change(scene):
    written, servers = Written(scene), Servers(scene)
    haproxy, noted = written.haproxy.start(), scene.path("checks")
    # This file does not exist yet, so the sidecar has no earlier configuration to fall back to.
    written.file = scene.path("written.cfg")
    written.write_template(written.original + "    balanse random\n")
    os.mkdir(scene.path("bin"))
    script(scene, "bin/haproxy", f'date +%s.%N >> {noted}; exec {shutil.which("haproxy")} "$@"')
    proxy = scene.sidecar(haproxy, more=merged(written.settings(), servers.cluster.settings()), start=False)
    proxy.env = {"PATH": f"{scene.path('bin')}:/usr/bin:/bin"}
    proxy.start()

    def disturb():
        servers.put(f"web-{len(servers.listeners)}")
        os.utime(written.template)
    check_backs_off(noted, disturb)
    written.write_template(written.original)
    wait_until(lambda: len(written.nodes()) == len(servers.listeners), 10, "the repaired template's file")


@test(seconds=60)
def test_reloads_that_fail_back_off_while_servers_change(scene):
    written, servers = Reloading(scene), Servers(scene)
    # Start with the file that the sidecar would write, so that it does not reload at startup.
    shutil.copy(written.template, written.file)
    haproxy, noted, gate = written.start(), scene.path("reloads"), scene.path("gate")
    command = script(scene, "reload", f"date +%s.%N >> {noted}; [ -e {gate} ] && kill -USR2 {haproxy.pid}")
    proxy = scene.sidecar(haproxy, more=merged(written.settings("reload", reload_command=[command]),
                                               servers.cluster.settings()))
    proxy.log.wait_for('"event":"HAProxy connected', 20)
    servers.put("first")
    check_backs_off(noted, lambda: servers.put(f"web-{len(servers.listeners)}"))
    open(gate, "w", encoding="ascii").close()
    proxy.signal(signal.SIGHUP)
    wait_until(lambda: len(haproxy.servers() or []) == len(servers.listeners), 20, "all servers in HAProxy")


@test(seconds=60)
def test_a_changed_weight_reaches_the_file_like_any_change(scene):
    written, servers = Written(scene), Servers(scene)
    scene.sidecar(written.haproxy.start(), more=merged(written.settings(), servers.cluster.settings()))
    for weight in (100, 50, 70):
        servers.put("one", weight)
        wait_until(lambda: f" weight {weight} " in written.text(), 15, f"weight {weight} in the file")


@test(seconds=60)
def test_a_sidecar_that_stops_writes_its_last_changes(scene):
    written = Written(scene)
    haproxy = written.haproxy.start()
    proxy = scene.sidecar(haproxy, more=written.settings())
    scene.task(proxy, "one")
    written.wait_nodes("one")
    scene.task(proxy, "two")
    proxy.log.wait_for('"event":"server in rotation".*"node":"two"', 20)
    # The second signal makes the sidecar exit at once. Otherwise the usual write would happen while it leaves gossip.
    proxy.signal(signal.SIGQUIT)
    proxy.signal(signal.SIGTERM)
    check(proxy.wait(10) == 0, "the sidecar did not stop with 0")
    check(written.nodes() == {"one", "two"}, f"the file has {written.nodes()}")
    written.check_valid()


@test(seconds=60)
def test_a_check_that_hangs_does_not_keep_the_sidecar_from_stopping(scene):
    written, gate, held = Written(scene), scene.path("gate"), scene.path("held")
    os.mkdir(scene.path("bin"))
    script(scene, "bin/haproxy",
           f'if [ -e {gate} ]; then touch {held}; exec sleep 50; fi; exec {shutil.which("haproxy")} "$@"')
    proxy = scene.sidecar(written.haproxy.start(), more=written.settings(), start=False)
    proxy.env = {"PATH": f"{scene.path('bin')}:/usr/bin:/bin"}
    scene.task(proxy.start(), "one")
    written.wait_nodes("one")
    open(gate, "w", encoding="ascii").close()
    scene.task(proxy, "two")
    wait_until(lambda: os.path.exists(held), 20, "the check to hang")
    proxy.signal(signal.SIGQUIT)
    check(proxy.wait(8) == 0, "the sidecar did not stop with 0")
    check(written.nodes() == {"one"}, "an unchecked file has replaced the old one")
