"""Tests settings files that are piped, partly written or too large. shoal must either read them completely or give a
clear error, and must never drop an access rule silently."""
import json
import os
import pathlib
import signal
import socket

from rig import POOL, SHOAL, check, test
from rig.cli.settings_file import check_reload_refused, config_check, rewrite
from rig.haproxy.supervised import Supervised

ALLOW = {"gossip": {"allow": ["127.0.0.0/8"]}}
RULES = {**ALLOW, "haproxy": {"backends": [POOL]}, f"haproxy.pool.{POOL}": {"members": ["tag team=web"]}}
DEEP = "a = " + ("{ a" + ".a" * 4000 + " = [\n") * 40 + "1" + "] }" * 40
# Each of these bash scripts pipes the settings file "$0" into the shoal command "$@".
PIPES = ('exec "$@" -c <(sleep .2; head -c 9 "$0"; sleep .2; tail -c +10 "$0")',
         'exec "$@" -c /dev/stdin < <(sleep .2; cat "$0")',
         'mkfifo "$0.fifo"; (sleep .2; cat "$0" > "$0.fifo") & exec "$@" -c "$0.fifo"')


def start_through(pipe, shoal):
    """Starts shoal through the bash script `pipe`. The role is also given on the command line. Otherwise shoal would
    reject an emptied file for lacking a role, and its check for empty files would go untested."""
    argv = ["bash", "-c", pipe, shoal.config, SHOAL, shoal.settings["role"]]
    shoal.program = shoal.scene.run(shoal.name, argv, env={"PATH": "/usr/sbin:/usr/bin:/bin", **(shoal.env or {})})
    shoal.wait_for_control_socket()
    shoal.command("status")
    return shoal


def check_stranger_refused(scene, sidecar, name="stranger"):
    task = scene.task(sidecar, name)
    task.log.wait_for('"event":"refused".*members', 20)
    task.kill()


@test(seconds=90)
def test_a_reload_of_an_empty_missing_or_excessive_file_keeps_the_settings(scene):
    sidecar = scene.sidecar(scene.haproxy(), more=RULES, start=False)
    task = scene.task(sidecar, "task", more=ALLOW, start=False)
    task.env = {"SHOAL_WORKER_COMMAND": json.dumps(task.settings["worker"]["command"])}
    for shoal in (sidecar, task):
        start_through('exec "$@" -c "$0"', shoal)
        file = pathlib.Path(shoal.config)
        for text in ("", " \r\n\t\n", "\ufeff", "# written by a tool\n", "[gossip]\n"):
            file.write_text(text, encoding="utf-8")
            check_reload_refused(shoal, "is empty")
        file.write_text(DEEP)
        check_reload_refused(shoal, "limit")
        file.unlink()
        check_reload_refused(shoal, "No such file")
        os.mkfifo(file)
        check_reload_refused(shoal, "not a regular file")
        file.unlink()
        shoal.log.wait_for("the settings file has nothing new", 20, rewrite(shoal, {}))
    check_stranger_refused(scene, sidecar)


@test(seconds=90)
def test_settings_from_a_pipe_are_read_whole_and_outlive_a_reload(scene):
    haproxy = scene.haproxy()
    for number, pipe in enumerate(PIPES):
        sidecar = start_through(pipe, scene.sidecar(haproxy, f"sidecar{number}", more=RULES, start=False))
        check_reload_refused(sidecar, "is a pipe")
        check_stranger_refused(scene, sidecar, f"stranger{number}")
        sidecar.kill()
    ours, theirs = socket.socketpair()  # Node.js uses a socket pair for a child's stdin.
    with ours:
        ours.sendall(b"log.level = 'loud'")
    check("loud" in config_check("-c", "/dev/stdin", stdin=theirs).stderr, "a socket was not read")


@test(seconds=90)
def test_a_supervised_sidecar_has_piped_settings_at_each_start(scene):
    parent = Supervised(scene, more=RULES, start=False)
    start_through(PIPES[0], parent.shoal)
    os.kill(parent.sidecar, signal.SIGKILL)
    check_stranger_refused(scene, parent.shoal)
    check_reload_refused(parent.shoal, "is a pipe")


@test(seconds=90)
def test_a_supervised_sidecar_does_not_restart_from_an_emptied_file(scene):
    parent = Supervised(scene, more=RULES, start=False)
    parent.shoal.env = {"SHOAL_GOSSIP_BIND": parent.shoal.gossip, "SHOAL_HAPROXY_SOCKET": parent.haproxy.socket,
                        "SHOAL_CONTROL_SOCKET": parent.shoal.settings["control"]["socket"]}
    shoal = start_through('exec "$@" -c "$0"', parent.shoal)
    file = pathlib.Path(shoal.config)
    whole = file.read_text()
    file.write_text("")
    check_reload_refused(shoal, "is empty")
    os.kill(parent.sidecar, signal.SIGKILL)
    shoal.log.wait_for('"the sidecar ended","status":78', 20)
    file.write_text(whole)
    check_stranger_refused(scene, shoal)


@test(seconds=60)
def test_a_reload_warns_of_each_access_rule_that_it_removes(scene):
    sidecar = scene.member("sidecar", more=RULES)
    sidecar.wait_status("sidecar", "alive", 20)
    mark = rewrite(sidecar, {"gossip": {"allow": None}, "haproxy": {"backends": []}, f"haproxy.pool.{POOL}": None,
                             "log": {"level": "error"}})
    for key in ("gossip.allow", "haproxy.backends", f"haproxy.backend.{POOL}.members"):
        sidecar.log.wait_for(f'"warn","event":"SIGHUP: an access rule was removed","setting":"{key}"', 20, mark)


@test(seconds=120)
def test_settings_beyond_a_limit_are_refused_in_a_few_words(scene):
    def refused(reason, *words, **options):
        done = config_check(*words, **options)
        check(done.returncode == 78 and reason in done.stderr and len(done.stderr) < 1000,
              f"not refused with {reason!r}: status {done.returncode}, {done.stderr[:1000]}")
    file, fifo = pathlib.Path(scene.path("shoal.toml")), scene.path("nobody-writes")
    os.mkfifo(fifo)
    file.write_text(DEEP)
    refused("16 dotted parts", "-c", file)
    refused("at most 10000", "task", "--", *map(str, range(10_001)))
    refused("at most 1048576", "-c", "/dev/zero")
    for path in ("/dev/zero", fifo):
        refused("not a regular file", env={"SHOAL_GOSSIP_KEYRING_FILE": path})
    refused("within 10 s", "-c", fifo)


@test(seconds=120)
def test_very_long_values_are_checked_in_linear_time(scene):
    """A quadratic algorithm would need minutes for these values, and config_check() would time out."""
    file = pathlib.Path(scene.path("shoal.toml"))
    for text, status in ((f"worker.command = ['{'a' * 900_000}']", 0),
                         (f"task.service = {{ name = 'a', backend = '{','.join(map(str, range(150_000)))}' }}", 78)):
        file.write_text(text)
        check(config_check("task", "-c", file).returncode == status, f"{text[:40]}... did not end with {status}")


@test(seconds=90)
def test_no_message_repeats_a_huge_value(scene):
    huge, file = "x" * 60000, pathlib.Path(scene.path("huge.toml"))
    routes = json.dumps([f"h{number}.example.com web" for number in range(10001)])
    tables = "".join(f"[haproxy.backend.b{number}]\neject = true\n" for number in range(2000))
    path = {"PATH": "/usr/sbin:/usr/bin:/bin"}
    cases = [
        (f"proxy.routes = {routes}", ["proxy"], {}, "more]: has 10001 entries; at most 10000 are allowed, so remove 1"),
        (f"haproxy.backends = ['shoal']\n{tables}", ["sidecar"], {}, "there are 1900 more warnings"),
        (f"proxy.lines.global = '{huge}'", ["proxy"], path, "proxy.lines: HAProxy refuses"),
        (f"proxy.lines.global = '{huge}'", ["proxy", "-o", "json"], path, "proxy.lines: HAProxy refuses"),
        ("", ["task", "--worker-ready-command", huge], {}, "is not a JSON array of strings; write it as"),
        ("", [f"--{huge}"], {}, "there is no flag --xxx"),
        ("", [], {f"SHOAL_{huge}": "1"}, "is not a setting of shoal"),
    ]
    faults = []
    for text, words, variables, wanted in cases:
        file.write_text(text, encoding="utf-8")
        done = config_check("-c", file, *words, env=variables)
        said = done.stdout + done.stderr
        if wanted not in said or len(said) > 20000 or max(map(len, said.splitlines())) > 1000:
            faults.append(f"{len(said)} bytes, where {wanted!r} is expected: {said[:100]}")
    check(not faults, "\n".join(faults))
