"""Tests that shoal finds and parses the configuration files of a running HAProxy. shoal needs them for the sidecar's
warnings, for `shoal doctor`, and to validate a file that it generates."""
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import time

from rig import (AS_ROOT, POOL, SEED, SHOAL, Relay, as_user, check, children_of, free_port, hold_true, keeping,
                 need_capabilities, need_namespaces, runtime, servers_in, test, toml_text, wait_until)
from rig.cli.doctor import CLEAN, doctor, of, wait_for
from rig.haproxy.reloads import signal_reload
from rig.haproxy.split_config import FAULT, Setup, started, status_of
from rig.haproxy.written_file import MARKER, REFUSED

NOT_CHECKED = "configuration is not checked"
ERROR_LINE = '"event":"HAProxy.s configuration can lose requests"'
CONTAINER = ["unshare", "--pid", "--mount", "--fork", "--kill-child", "--mount-proc"]


def as_nobody(sidecar):
    """Starts the sidecar as the user nobody. Later CLI commands to it run as root, as they would with sudo."""
    sidecar.run_as().start().inside = AS_ROOT
    return sidecar


def about_files(findings):
    """Returns doctor's findings, except those that follow from having no task."""
    return [f for f in findings if f["about"] != "tasks" and f["seen"] != "it is down: it has no task"]


def check_fault_is_reported(haproxy, sidecar):
    """Checks that the log, `shoal status` and `shoal doctor` each report the faulty `default-server` line once, with
    its file and line number. No task has to be running."""
    line = json.loads(sidecar.log.wait_for(ERROR_LINE + ".*default-server", 15))
    check(line["file"].endswith(haproxy.fault_at) and line["backend"] == POOL and line["fix"], f"the log has {line}")
    errors = status_of(sidecar)["findings"]
    check([f["about"] for f in errors] == [line["file"]], f"status has {errors}")
    check(haproxy.fault_at in sidecar.command("status"), "the text of status does not have it")
    found = about_files(of(sidecar))
    check([(f["about"], f["severity"]) for f in found] == [(line["file"], "error")], f"doctor has {found}")


def way_to_start(name, prepare, *capabilities):
    def run(scene):
        haproxy = Setup(scene)
        prepare(haproxy)
        sidecar = scene.sidecar(haproxy, start=False)
        sidecar.inside = keeping(*capabilities)
        check_fault_is_reported(haproxy, sidecar.start())
    run.__name__ = f"test_the_files_are_found_{name}"
    globals()[run.__name__] = test()(run)


def relative(haproxy, *words):
    return haproxy.run(*words, "-C", haproxy.folder.name, "-f", haproxy.first.name, "-f", haproxy.second.name,
                       env={"PWD": haproxy.scene.dir})


way_to_start("in_a_directory", lambda h: h.run())
way_to_start("behind_two_dashes", lambda h: h.run("-db", "--", h.first, h.second))
way_to_start("by_relative_paths", lambda h: relative(h, "-db"))
way_to_start("outside_a_chroot", lambda h: (h.jail(), h.run()))
way_to_start("outside_a_chroot_by_relative_paths", lambda h: (h.jail(), relative(h, "-db")))
way_to_start("by_relative_paths_after_a_chroot_to_the_top",
             lambda h: (h.as_root().add_global("chroot /"), relative(h, "-db")), "sys_ptrace")
# PWD is unset, so the sidecar can resolve the relative path only from the working directory of HAProxy's master.
# Reading that needs CAP_SYS_PTRACE, because the master runs as root.
way_to_start("outside_a_chroot_with_a_master", lambda h: (h.jail(), h.run("-W", "-db", "-f", h.folder.name)),
             "sys_ptrace")


@test()
def test_the_files_of_a_daemon_in_a_chroot_are_found(scene):
    haproxy = Setup(scene)
    haproxy.jail()
    haproxy.run("-D", "-f", haproxy.folder)
    pid = int(haproxy.info()["Pid"])
    try:
        check_fault_is_reported(haproxy, scene.sidecar(haproxy))
    finally:
        os.kill(pid, signal.SIGKILL)


@test()
def test_each_reload_is_read_through_the_masters_socket_and_an_edit_is_not_taken_for_what_runs(scene):
    haproxy, master = Setup(scene, fault=""), scene.path("master.sock")
    haproxy.run("-W", "-db", "-S", master, "-f", haproxy.folder)
    sidecar = started(scene.sidecar(socket_path=f"master@{master}"))
    scene.task(sidecar, "a")
    haproxy.wait_in_rotation("a")
    check(not of(sidecar), f"a healthy set-up has {of(sidecar)}")
    haproxy.second.write_text(haproxy.healthy + "    # Only a comment.\n")
    check(not of(sidecar), f"a comment gives {of(sidecar)}")

    haproxy.second.write_text(f"{haproxy.healthy}    {FAULT}\n")
    wait_for(sidecar, "still runs the previous version")
    check(not status_of(sidecar)["findings"] and not sidecar.log.find(ERROR_LINE), "an error that does not run yet")
    signal_reload(haproxy.pid)
    check_fault_is_reported(haproxy, sidecar)

    haproxy.second.write_text(haproxy.healthy)
    finding, _ = wait_for(sidecar, "default-server")
    check("reload" in finding["fix"] and status_of(sidecar)["findings"], f"it still runs, but: {finding}")
    signal_reload(haproxy.pid)
    wait_until(lambda: not of(sidecar) and not status_of(sidecar)["findings"], 15, "no finding", every=0.2)
    check(sidecar.log.count(ERROR_LINE) == 1, "the error is not logged once")


@test()
def test_the_files_are_read_again_if_the_previous_process_has_answered_for_them(scene):
    """During a reload, the sidecar's first connection can reach the new HAProxy process while its second connection
    reaches the old process."""
    old, new = Setup(scene, "old", fault="").run(), Setup(scene, "new").run()
    relay, targets = Relay(scene, new), iter([new.socket, old.socket])
    relay.next_target = lambda: next(targets, new.socket)
    check_fault_is_reported(new, started(scene.sidecar(socket_path=relay.path)))


@test()
def test_a_file_that_is_younger_than_haproxy_is_not_said_to_be_right(scene):
    haproxy = Setup(scene).run()
    haproxy.second.write_text(haproxy.healthy)
    os.utime(haproxy.second, (time.time() + 5,) * 2)
    finding, _ = wait_for(started(scene.sidecar(haproxy)), "changed after HAProxy started")
    check(finding["severity"] == "info", f"{finding}")


@test()
def test_a_backend_is_checked_when_its_first_task_comes(scene):
    haproxy = Setup(scene, pools=(POOL, "api")).run()
    sidecar = started(scene.sidecar(haproxy))
    check(not about_files(of(sidecar)), f"a backend without tasks gives {of(sidecar)}")
    scene.task(sidecar, "a", more={"task": {"backend": "api"}})
    sidecar.log.wait_for(ERROR_LINE + '.*"backend":"api"', 15)


@test()
def test_a_sidecar_that_is_not_root_reads_them_with_the_environment_from_the_socket(scene):
    haproxy = Setup(scene, fault='default-server "${SERVER_WORDS[*]}"')
    haproxy.jail()
    haproxy.run("-W", "-db", "-f", haproxy.folder, env={"SERVER_WORDS": "ssl verify none", "TOKEN": "hush-hush"})
    sidecar = as_nobody(scene.sidecar(haproxy, start=False))
    check_fault_is_reported(haproxy, sidecar)
    check("hush-hush" not in sidecar.log.text() + json.dumps([of(sidecar), status_of(sidecar)]), "a secret is shown")


@test()
def test_doctor_reads_what_only_root_may_with_the_sidecars_settings(scene):
    haproxy = Setup(scene, fault=FAULT + " send-proxy-v2")
    haproxy.folder.chmod(0o700)
    haproxy.run()
    more = {"haproxy": {"server_options": "ssl verify none"}}
    sidecar = started(as_nobody(scene.sidecar(haproxy, more=more, start=False)))
    sidecar.log.wait_for(NOT_CHECKED + ".*Permission denied", 15)
    found = about_files(of(sidecar))
    errors = [f for f in found if f["severity"] == "error"]
    check(len(errors) == 1 and "send-proxy-v2" in errors[0]["seen"], f"root finds {found}")
    check("`ssl" not in errors[0]["seen"] and NOT_CHECKED not in json.dumps(found), f"root finds {found}")
    words = [*as_user(), sidecar.binary, "doctor", "--control-socket", sidecar.settings["control"]["socket"]]
    said = subprocess.run(words, capture_output=True, text=True, timeout=30, check=False, env=CLEAN).stdout
    check(NOT_CHECKED in said and "haproxy.config_paths" in said, f"the sidecar's user is told: {said}")


def in_container(scene, haproxy):
    """Runs HAProxy in its own PID and mount namespaces, with a private copy mounted over its configuration directory.
    Returns the path of that copy on the host."""
    need_namespaces("--pid", "--mount", "--fork")
    own = shutil.copytree(haproxy.folder, scene.path("volume"))
    haproxy.run(inside=[*CONTAINER, *AS_ROOT, "sh", "-c", f'mount --bind {own} {haproxy.folder} && exec "$@"', "sh",
                        *([] if haproxy.inside else keeping())])
    return own


def contained_sidecar(scene, haproxy, name, **settings):
    sidecar = scene.sidecar(haproxy, name=name, more={"haproxy": settings}, start=False)
    sidecar.inside = CONTAINER
    sidecar.start().inside = ()
    return started(sidecar)


def doctor_in_container(sidecar, *words):
    return subprocess.run([*CONTAINER, SHOAL, "doctor", "--control-socket", sidecar.settings["control"]["socket"],
                           *words], capture_output=True, text=True, timeout=30, check=False, env=CLEAN)


@test()
def test_the_files_of_a_haproxy_in_a_container_are_found_from_its_host(scene):
    haproxy = Setup(scene)
    haproxy.jail()
    in_container(scene, haproxy)
    haproxy.second.write_text(haproxy.healthy)
    os.utime(haproxy.second, (0, 0))
    sidecar = scene.sidecar(haproxy, start=False)
    sidecar.inside = keeping("sys_ptrace")  # The sidecar needs this to read /proc/PID/root of another user's process.
    check_fault_is_reported(haproxy, sidecar.start())


@test()
def test_files_in_another_container_are_not_checked_until_the_setting_names_them(scene):
    haproxy = Setup(scene)
    own = in_container(scene, haproxy)
    # The sidecar sees this file at the same path where HAProxy sees its own, different file.
    haproxy.second.write_text(f"backend other\n    {FAULT}\n")
    sidecar = contained_sidecar(scene, haproxy, "first")
    scene.task(sidecar, "a")
    haproxy.wait_in_rotation("a")
    said = doctor_in_container(sidecar)
    check(said.returncode == 0 and "nothing is wrong" not in said.stdout, f"{said.returncode}: {said.stdout}")
    found = json.loads(doctor_in_container(sidecar, "-o", "json").stdout)["findings"]
    check([f["severity"] for f in found] == ["info"] and "haproxy.config_paths" in found[0]["fix"], f"{found}")
    check("setup" not in found[0], "doctor prints what is meant for itself")
    sidecar.kill()

    # This file has the same backends as HAProxy's private copy, so the sidecar cannot detect that they differ.
    haproxy.second.write_text(haproxy.healthy)
    sidecar = contained_sidecar(scene, haproxy, "second")
    check("its own copy is not checked" in doctor_in_container(sidecar).stdout, "a guess is taken for a fact")
    sidecar.kill()

    later = scene.path("later")
    sidecar = contained_sidecar(scene, haproxy, "third", config_paths=[later])
    check("haproxy.config_paths" in doctor_in_container(sidecar).stdout, "a missing path is not reported")
    os.symlink(own, later)
    check_fault_is_reported(haproxy, sidecar)


@test()
def test_a_process_that_only_has_haproxys_number_is_not_taken_for_it(scene):
    """Both HAProxies have pid 1 in their own namespaces, and a TCP runtime socket does not identify its process."""
    need_namespaces("--pid", "--mount", "--fork")
    haproxy, other, port = Setup(scene), Setup(scene, name="other", fault=""), free_port()
    haproxy.add_global(f"stats socket ipv4@127.0.0.1:{port} level admin")
    haproxy.run(inside=CONTAINER)
    other.run(inside=CONTAINER)
    sidecar = scene.sidecar(socket_path=f"ipv4@127.0.0.1:{port}", start=False)
    sidecar.inside = ["nsenter", "--pid", "--mount", f"--target={children_of(other.pid)[0]}"]
    sidecar.start().inside = ()
    sidecar.log.wait_for(ERROR_LINE + ".*haproxy.d/a-backend.cfg", 15)
    wait_for(sidecar, "its own copy is not checked")


@test()
def test_ten_thousand_backends_are_read(scene):
    haproxy = Setup(scene)
    (haproxy.folder / "many.cfg").write_text("".join(f"backend b{i}\n    balance first\n" for i in range(10000)))
    check_fault_is_reported(haproxy.run(), scene.sidecar(haproxy))


@test()
def test_doctor_checks_the_files_without_a_sidecar_and_without_haproxy(scene):
    haproxy, settings = Setup(scene), pathlib.Path(scene.path("doctor.toml"))

    def errors(**more):
        settings.write_text(toml_text({"role": "sidecar", "control": {"socket": scene.path("nobody")},
                                       "haproxy": {"socket": [haproxy.socket], "backend": POOL, **more}}))
        return [f for f in doctor("-c", str(settings)) if f["about"].endswith(haproxy.fault_at)]
    check(len(errors(config_paths=[str(haproxy.folder)])) == 1, "not found by the setting")
    haproxy.run()
    check(len(errors()) == 1, "not found by the process")


@test()
def test_what_is_no_regular_file_holds_nothing_up(scene):
    haproxy = Setup(scene, fault="").run()
    os.mkfifo(scene.path("fifo"))
    with open(scene.path("huge"), "wb") as f:
        f.truncate(1 << 30)
    paths = (scene.path("fifo"), scene.path("huge"), "/dev/zero", "/dev/stdin", str(haproxy.first))
    for number, path in enumerate(paths):
        sidecar = started(scene.sidecar(haproxy, name=f"proxy{number}", more={"haproxy": {"config_paths": [path]}}))
        finding, _ = wait_for(sidecar, "haproxy.config_paths: ")
        check("is checked instead" in finding["matters"], f"{path}: {finding}")
        sidecar.kill()


# --- The following test compares shoal's configuration parser with HAProxy's.

def tricky_lines(rng, depth=0):
    """Returns random `.if` blocks around `backend` lines whose names contain quotes, escapes and variables."""
    def condition(level=0):
        kind = rng.randrange(8 if level < 3 else 4)
        if kind >= 4:
            form = ["!{}", "( {} )", "{} && {}", "{} || {}"][kind - 4]
            return form.format(condition(level + 1), condition(level + 1))
        name, version = rng.choice("ABEUSP"), rng.choice(["2.4", "2.6.12", "2.6.13", "2.7-dev1", "3.0", "3.1", "9"])
        return rng.choice([f"defined({name})", f'streq("${name}",a)', f'strneq("${{{name}-a}}",a)', "0", "1", "0x10",
                           f"version_atleast({version})", f"version_before({version})", "streq(\\'a,b\\',a)",
                           'streq("${.SECTION}",global)', "defined(HAPROXY_HTTP_LOG_FMT)"])
    parts = ["x", "'y'", '"z"', '"$A"', '"${B}"', '"${U-u}"', '"${E-e}"', '"$S"', '"$P"', '"${.LINE}"',
             "\\x41", '""', "''"]
    lines = []
    for _ in range(rng.randrange(2, 5)):
        kind = rng.randrange(6)
        if kind < 2 and depth < 3:
            lines += [f".if {condition()}", *tricky_lines(rng, depth + 1)]
            for _ in range(rng.randrange(2)):
                lines += [f"  .elif {condition()} # .endif", *tricky_lines(rng, depth + 1)]
            lines += [".else", *tricky_lines(rng, depth + 1), ".endif"] if rng.randrange(2) else [".endif"]
        elif kind == 2:
            lines += ["global", rng.choice(["setenv S a", 'setenv S "s$A"', "presetenv P p", "presetenv A p",
                                            "unsetenv B S", "unsetenv P"])]
        else:
            name = f"b{rng.randrange(10 ** 9)}" + "".join(rng.choices(parts, k=3))
            lines.append(rng.choice(["backend {}", "\t'backend'  {}#x", '"back"end {} # "', '"${{L[*]}}"{}',
                                     "backend {}\r", "# backend {}", '"${{U[*]}}" backend {}',
                                     '"${{E[*]}}" backend {}']).format(name))
    return lines


@test(seconds=120)
def test_the_reader_sees_the_backends_that_haproxy_sees_in_tricky_files(scene):
    """shoal rejects haproxy.config_paths unless the files have exactly the running HAProxy's backends. Any backend that
    shoal parses differently therefore shows up as a finding of `shoal doctor`."""
    seed = SEED
    scene.say(f"seed {seed}")
    rng, seen = random.Random(seed), 0
    for number in range(12):
        path, sock = pathlib.Path(scene.path(f"{number}.cfg")), scene.path(f"{number}.sock")
        lines = ["global", f"stats socket {sock} level admin", "defaults", "timeout client 1s", "timeout server 1s",
                 "timeout connect 1s", "frontend f", f"bind 127.0.0.1:{free_port()}"]
        path.write_text("\n".join(lines + [line for _ in range(10) for line in tricky_lines(rng)]) + "\n")
        haproxy = scene.run(f"haproxy{number}", [shutil.which("haproxy"), *["-W"][:number % 2], "-db", "-f", path],
                            env={"A": "a", "B": "b-", "E": "", "L": "backend  l"})
        wait_until(lambda s=sock, h=haproxy: servers_in(s) is not None or not h.running(), 15, "HAProxy's socket")
        check(haproxy.running(), f"HAProxy refuses the file: {haproxy.log.tail()}")
        settings = pathlib.Path(scene.path("doctor.toml"))
        settings.write_text(toml_text({"role": "sidecar", "control": {"socket": scene.path("nobody")},
                                       "haproxy": {"socket": [sock], "config_paths": [str(path)]}}))
        seen += len(runtime(sock, "show backend", timeout=15).split()) - 2
        wrong = [f for f in doctor("-c", str(settings)) if re.search("config_paths|cannot be resolved", f["seen"])]
        check(not wrong, f"{path.name}: {wrong}")
        haproxy.kill()
    check(seen > 50, f"only {seen} backends were compared")


# --- In the following tests, the sidecar generates one of several files that HAProxy loads.

def written(scene, haproxy, config_file=None, **more):
    template = pathlib.Path(scene.path("backend.template"))
    template.write_text(haproxy.healthy + MARKER)
    settings = {"template": str(template), "config_file": str(config_file or haproxy.second), **more}
    return template, {"haproxy": settings}


def wait_written(haproxy, sidecar, node="a"):
    haproxy.scene.task(sidecar, node)
    wait_until(lambda: haproxy.second.exists() and f"server shoal-{node}-" in haproxy.second.read_text(), 20,
               "the server in the file")


@test()
def test_a_file_in_a_directory_is_checked_with_the_others_and_written(scene):
    haproxy = Setup(scene, fault="")
    haproxy.add_global('maxconn "$LIMIT"')
    haproxy.run("-W", "-db", "-f", haproxy.folder, env={"LIMIT": "100"})
    template, settings = written(scene, haproxy, mode="reload", reload_command=["kill", "-USR2", str(haproxy.pid)])
    sidecar = scene.sidecar(haproxy, more=settings)
    wait_written(haproxy, sidecar)
    haproxy.wait_in_rotation("a")
    wait_until(lambda: not of(sidecar), 10, f"no finding: {of(sidecar)}", every=0.2)
    check(not sidecar.log.find(REFUSED), "the file was refused at first")
    check(not sidecar.log.find("a reload may cost|an old process of HAProxy may stay|-sf costs"),
          "lines are missed that another file has")
    # This template is valid by itself, but not together with HAProxy's other files.
    template.write_text(f"frontend alone\n    bind 127.0.0.1:{free_port()}\nbackend renamed\n{MARKER}")
    sidecar.log.wait_for(REFUSED, 15)
    check("renamed" not in haproxy.second.read_text(), "HAProxy could not start with the file")


@test()
def test_a_file_that_haproxy_names_by_another_path_is_checked_with_the_others(scene):
    haproxy = relative(Setup(scene, fault=""), "-db")
    haproxy.second.with_name("unused.cfg").write_text("nonsense\n")
    os.symlink(haproxy.second, scene.path("link"))
    sidecar = scene.sidecar(haproxy, more=written(scene, haproxy, scene.path("link"))[1])
    wait_written(haproxy, sidecar)


@test()
def test_a_sidecar_that_may_not_enter_haproxys_working_directory_writes_the_file(scene):
    haproxy, closed = Setup(scene, fault=""), scene.path("closed")
    need_capabilities("chown")
    os.mkdir(closed, 0o700)
    for path in (haproxy.folder, haproxy.second):
        os.chown(path, 65534, 65534)
    haproxy.run(env={"PWD": closed}, folder=closed)
    more = written(scene, haproxy)[1]
    os.chown(more["haproxy"]["template"], 65534, 65534)
    wait_written(haproxy, as_nobody(scene.sidecar(haproxy, more=more, start=False)))


@test()
def test_a_file_in_a_directory_is_written_before_haproxy_has_started(scene):
    haproxy = Setup(scene)
    haproxy.second.unlink()
    wait_written(haproxy, scene.sidecar(haproxy, more=written(scene, haproxy)[1]))
    haproxy.run().wait_in_rotation("a")


@test()
def test_a_file_in_the_directory_of_a_supervised_haproxy_is_written(scene):
    haproxy = Setup(scene)
    haproxy.second.unlink()
    command = ["haproxy", "-W", "-db", "-C", scene.dir, "-f", haproxy.folder.name]
    sidecar = scene.sidecar(haproxy, more=written(scene, haproxy, command=command)[1])
    wait_written(haproxy, sidecar)
    haproxy.wait_in_rotation("a")
    wait_until(lambda: not of(sidecar), 10, f"no finding: {of(sidecar)}", every=0.2)
    sidecar.stop()


@test()
def test_a_template_that_haproxy_loads_too_is_refused(scene):
    haproxy = Setup(scene, fault=MARKER).run()
    target = haproxy.folder / "written.cfg"
    sidecar = scene.sidecar(haproxy, more={"haproxy": {"template": str(haproxy.second), "config_file": str(target)}})
    sidecar.log.wait_for(REFUSED + ".*loads haproxy.template too", 15)
    hold_true(lambda: not target.exists(), 0.5, "no second copy of the backend")


@test()
def test_a_file_is_still_written_where_only_the_sidecar_fails_to_check_the_others(scene):
    haproxy = Setup(scene, fault="")
    haproxy.first.write_text(haproxy.first.read_text() + haproxy.healthy)
    page, other = pathlib.Path(scene.path("page.http")), pathlib.Path(scene.path("other.cfg"))
    page.write_text("HTTP/1.0 503 No\r\nContent-Length: 0\r\n\r\n")
    other.write_text(f"http-errors pages\n    errorfile 503 {page}\n")
    haproxy.run("-db", "-f", haproxy.first, "-f", other)
    page.unlink()
    haproxy.healthy, haproxy.second = haproxy.first.read_text(), haproxy.first
    wait_written(haproxy, scene.sidecar(haproxy, more=written(scene, haproxy)[1]))
