"""Tests that `shoal status`, `servers`, `explain`, `doctor` and the metrics agree with each other and with HAProxy in
every state of a task. Also tests that control characters in untrusted text never reach a terminal."""
import json
import os
import pty
import re
import socket
import subprocess

from rig import POOL, PROGRAMS, PYTHON, SHOAL, check, free_port, freeze, test, wait_until
from rig.cli.doctor import of as findings
from rig.cli.http_port import http, sample, with_http
from rig.cli.settings_file import members
from rig.etcd_members import EtcdSidecar, Place
from rig.gossip.peer import Peer

UNSAFE = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")
ODD = "grüß-日本-\u202e\x9b2J\u2066\u2028z"


def told(shoal, *words):
    return json.loads(shoal.command(*words, "-o", "json"))


def row_of(shoal, name):
    return next((row for row in told(shoal, "servers")["servers"] if name in (row["node"], row["key"])), {})


def wait_state(shoal, name, state):
    """Waits until `shoal servers` and `shoal explain` show `state` with the same reason. Returns the task's row."""
    def look():
        row = row_of(shoal, name)
        text = shoal.command("explain", name) if row.get("state") == state else ""
        return f": {state}, " in text and row["reason"] in text and row
    row = wait_until(look, 20, f"{name} is {state}", every=0.1)
    check(row["reason"] or state == "serving", f"no reason: {row}")
    return row


def faults(shoal):
    return [f for f in findings(shoal) if f["severity"] != "info"]


def held_request(haproxy):
    """Starts a request that stays in flight until the returned socket is closed."""
    client = socket.create_connection(("127.0.0.1", haproxy.http_port), 5)
    client.sendall(b"POST / HTTP/1.1\r\nHost: test\r\nContent-Length: 10\r\n\r\nx")
    wait_until(lambda: "1" in [line.split(",")[4] for line in haproxy.tell("show stat -1 4 -1").splitlines()
                               if line.startswith(f"{POOL},")], 10, "a server has the request")
    return client


def check_no_fault(proxy, *tasks):
    for shoal in (proxy, *tasks):
        wait_until(lambda s=shoal: not faults(s) and any(f["intended"] for f in findings(s)), 10,
                   f"the doctor of {shoal.name} shows it, as no fault", every=0.2)
        check("nothing is wrong" in on_terminal(shoal, "doctor"), on_terminal(shoal, "doctor"))
        shoal.command("health")
        status = shoal.command("status")
        check(not re.search("(?i:needs a fix)|refused|NO,", status), status)
        check('"needs_a_fix":true' not in shoal.command("status", "-o", "json") + shoal.log.text(), "it asks for a fix")
    numbers = told(proxy, "status")["sidecar"]["proxies"][0]
    check((numbers["in_rotation"], numbers["missing"], numbers["by_hand"]) == (0, 0, 1), numbers)


@test(seconds=120)
def test_a_task_that_is_taken_out_by_hand_is_draining_then_out_and_never_a_fault(scene):
    port, task_port = free_port(), free_port()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=with_http(port))
    task = scene.task(proxy, "a", more=with_http(task_port))
    haproxy.wait_in_rotation("a")
    on_socket = f"set server {POOL}/{haproxy.server_of('a').name} state "
    for way in (lambda state: proxy.command(state, "a"), lambda state: haproxy.tell(on_socket + state)):
        for state in ("drain", "maint"):
            with held_request(haproxy):
                way(state)
                for shoal in (proxy, task):
                    row = wait_state(shoal, "a", "draining")
                    check((row["requests_now"], row["by_hand"]) == (1, True), f"{state}: {row}")
                check_no_fault(proxy, task)
            check(wait_state(proxy, "a", "out")["requests_now"] == 0, f"{state}: {row_of(proxy, 'a')}")
            check(sample(http(port, "/metrics")[2], "shoal_servers", state="by_hand") == 1, "the sidecar's metric")
            check(sample(http(task_port, "/metrics")[2], "shoal_task_out_by_hand") == 1, "the task's metric")
            way("ready")
            check(not wait_state(proxy, "a", "serving")["by_hand"], "still by hand")
    # Cancel a drain while a request is in flight. `requests_now` must still drop to 0 when the request ends.
    with held_request(haproxy):
        proxy.command("maint", "a")
        wait_state(proxy, "a", "draining")
        proxy.command("ready", "a")
        wait_state(proxy, "a", "serving")
    wait_until(lambda: row_of(proxy, "a")["requests_now"] == 0, 10, "no request is left", every=0.1)


@test(seconds=90)
def test_a_key_in_etcd_that_says_draining_is_out_by_hand_for_as_long_as_it_says_so(scene):
    stage, place = EtcdSidecar(scene), Place()
    stage.put("web", place)
    stage.serves(place)
    stage.put("web", json.dumps({"address": place.address, "state": "draining"}))
    check(wait_state(stage.proxy, "web", "out")["by_hand"], "not by hand")
    wait_until(lambda: not stage.servers(), 30, "HAProxy has deleted the server", every=0.2)
    wait_state(stage.proxy, "web", "out")
    check(stage.status()["tasks"] == 1 and stage.status()["proxies"][0]["by_hand"] == 1, stage.status())
    # Ignore the advice about this test's minimal haproxy.cfg.
    found = [f for f in findings(stage.proxy) if "haproxy" not in f["about"].lower()]
    check([f["intended"] for f in found] == [True, True], found)


@test(seconds=90)
def test_explain_gives_a_reason_for_each_task_that_does_not_serve_and_doctor_agrees(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    answer = scene.path("answer")
    ill = scene.task(proxy, "ill", worker=["--status-file", answer],
                     more={"worker": {"health": "http:/status", "health_interval": "200ms"}})
    scene.task(proxy, "down")
    stopped = scene.task(proxy, "stopped")
    late = scene.task(proxy, "late", worker=["--never-accept"], more={"worker": {"ready": "notify"}})
    haproxy.wait_in_rotation("ill", "down", "stopped")
    proxy.wait_status("late", "alive", 20)
    for shoal in (proxy, late):
        check(re.search("why .*not ready yet", shoal.command("explain", "late")), shoal.command("explain", "late"))
        check("not ready yet" in told(shoal, "explain", "late")["reason"], "no reason in JSON")
    check("not a task" in proxy.command("explain", "proxy"), proxy.command("explain", "proxy"))

    with open(answer, "w", encoding="ascii") as f:
        f.write("503")
    check("unhealthy" in wait_state(proxy, "ill", "out")["reason"], row_of(proxy, "ill"))
    check("task     the worker is unhealthy" in ill.command("explain", "ill"), ill.command("explain", "ill"))
    freeze(stopped.worker.pid)
    check("stopped" in wait_state(proxy, "stopped", "out")["reason"], row_of(proxy, "stopped"))
    server = f"{POOL}/{haproxy.server_of('down').name}"
    haproxy.tell(f"set server {server} check-port {free_port()}")
    check("check" in wait_state(proxy, "down", "waiting")["reason"], row_of(proxy, "down"))
    scene.task(proxy, "closed", more={"task": {"advertise_port": free_port()}})
    wait_state(proxy, "closed", "refused")
    found = {f["about"]: f["severity"] for f in faults(proxy)}
    check(found == {"ill": "warning", "down": "warning", "stopped": "warning", "closed": "error",
                    f"the service {POOL}": "error"}, found)
    numbers = told(proxy, "status")["sidecar"]["proxies"][0]
    check((numbers["in_rotation"], numbers["missing"], numbers["by_hand"]) == (0, 2, 0), numbers)


@test(seconds=60)
def test_status_counts_the_tasks_that_are_refused_now(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more=members("tag team=web"))
    task = scene.task(proxy, "a")
    wait_state(proxy, "a", "refused")
    check("1 refused" in proxy.command("status"), proxy.command("status"))
    task.stop()
    wait_until(lambda: "refused" not in proxy.command("status"), 10, "none is refused", every=0.1)
    check(told(proxy, "status")["sidecar"]["members_refused"] == 1, "the count since the start")


def on_terminal(shoal, *words):
    """Runs a command in a terminal, and returns its output without colour codes. Raises if the output is not UTF-8."""
    near, far = pty.openpty()
    argv = [SHOAL, *words, "--control-socket", shoal.settings["control"]["socket"]]
    with subprocess.Popen(argv, stdout=far, stderr=far, env={"TERM": "xterm"}):
        os.close(far)
        data = b""
        try:
            while part := os.read(near, 65536):
                data += part
        except OSError:
            pass  # The command has exited and closed the terminal.
    os.close(near)
    return re.sub("\x1b\\[[0-9]+m", "", data.decode()).replace("\r\n", "\n")


@test(seconds=90)
def test_no_control_character_from_outside_reaches_a_terminal_or_the_text_log(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy, more={"log": {"format": "text"}})
    says = r"printf 'a\342\200\256\302\233\033\377z\n'; exec " + f"{PYTHON} {PROGRAMS}/worker.py --name odd"
    task = scene.task(proxy, "odd", more={"node": {"name": ODD}, "log": {"format": "text"},
                                          "worker": {"log": "wrap", "command": ["sh", "-c", says]}})
    peer = Peer(ODD + "\x1b[2J\r", free_port(), tags={ODD: ODD + "\x1b[2J\x7f", "bytes": b"\xff\x9b"})
    try:
        wait_until(lambda: peer.join(proxy.port), 20, "the peer joins", every=0.2)
        wait_until(lambda: row_of(proxy, ODD), 20, "the task's true name in JSON", every=0.1)
        check(proxy.members()[peer.name]["tags"][ODD] == peer.tags[ODD], "the true tag in JSON")
        for shoal in (proxy, task):
            for words in (["status"], ["members"], ["servers"], ["events"], ["doctor"], ["health", "--ready"],
                          ["explain", ODD], ["explain", ODD + "x"], ["drain", ODD + "x"], ["maint", ODD]):
                for output in ([], ["-o", "json"]):
                    text = on_terminal(shoal, *words, *output)
                    check(not UNSAFE.search(text), f"{shoal.name} {words} {output}: {text}".encode("unicode_escape"))
            check("grüß-日本-" in on_terminal(shoal, "members"), "the name cannot be read")
    finally:
        peer.close()
    task.log.wait_for('line="a.*z"', 10)
    for shoal in (proxy, task):
        text = shoal.log.data().decode()
        check("grüß-日本-" in text and not UNSAFE.search(text), f"the log has {UNSAFE.findall(text)}")


@test(seconds=60)
def test_member_updated_says_which_tags_changed(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    scene.task(proxy, "a")
    haproxy.wait_in_rotation("a")
    for command, change in (("drain", "(unset) -> drain"), ("maint", "drain -> maint"), ("ready", "maint -> (unset)")):
        proxy.command(command, "a")
        proxy.log.wait_for(f'"event":"member updated","node":"a".*"changed":"[^"]*wish: {re.escape(change)}', 20)
    check(not proxy.log.find('"changed":"[^"]*role'), "a tag that has not changed is listed")
    check("wish: drain -> maint" in proxy.command("explain", "a"), proxy.command("explain", "a"))
