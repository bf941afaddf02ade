"""Tests what the owner of one server sees: the log with --local, `shoal doctor` after a power cut, and `shoal config
check` with the units' environment files."""
import json
import os
import pathlib
import re
import signal
import subprocess

from rig import PYTHON, SHOAL, WORKER, Log, Skip, check, children_of, own_run_directory, own_tmpfs, test, wait_until
from rig.cli.doctor import doctor
from rig.core.processes import has_ended

NOISE = r"(?i)warn|error|alert|gossip|seed|pool|sidecar|cluster|member|is away"


class OneServer:
    def __init__(self, scene, **variables):
        own_run_directory()
        self.scene, self.logs = scene, {}
        self.env = {"PATH": "/usr/sbin:/usr/bin", "SHOAL_LOCAL": "true", **variables}

    def start(self, name, *words):
        self.logs[name] = Log(self.scene.path(f"{name}.log"))
        return self.scene.run(name, [SHOAL, *words], env=self.env, folder=self.scene.dir)

    def proxy(self, name="proxy"):
        return self.start(name, "proxy", "--proxy-http", "8080", "--proxy-dir", self.scene.path("state"))

    def task(self, name):
        """Starts a task whose route is named after the first letter of `name`."""
        return self.start(name, "task", "--route", f"{name[0]}.test", "--worker-probation", "1s", "--", PYTHON, WORKER,
                          "--name", name)

    def ask(self, *words):
        return subprocess.run([SHOAL, *words], env=self.env, capture_output=True, text=True, timeout=60, check=False)

    def wait_serving(self, count):
        wait_until(lambda: len(re.findall(r'"state": ?"serving"', self.ask("servers", "-o", "json").stdout)) == count,
                   40, f"{count} servers to serve", every=0.2)


def check_quiet_life(server, starts_with_task):
    tasks = [server.task("a")] if starts_with_task else []
    if starts_with_task:
        server.logs["a"].wait_for("worker ready", 20)
    proxy = server.proxy()
    tasks += [server.task(name) for name in "ab"[len(tasks):]]
    server.wait_serving(2)
    renewed = server.ask("renew", "--reload", str(tasks[0].pid))
    check(renewed.returncode == 0 and not re.search(NOISE, renewed.stdout + renewed.stderr), f"renew: {renewed}")
    mark = server.logs["proxy"].mark()
    proxy.signal(signal.SIGHUP)
    server.logs["proxy"].wait_for("HAProxy has loaded", 20, since=mark)
    for program in (*tasks, proxy):
        program.stop(40)
    for name, log in server.logs.items():
        noise = [line for line in log.text().splitlines() if re.search(NOISE, line.replace(server.scene.dir, ""))]
        # A task is refused once if it announces itself in the milliseconds before the sidecar has reached HAProxy.
        check(all("not connected yet" in line for line in noise), f"{name} logs {noise}")
        check(log.find("task gets requests" if name == "proxy" else "the proxy sends requests"), f"{name} is mute")


@test(seconds=90)
def test_one_server_starts_reloads_and_stops_quietly(scene):
    check_quiet_life(OneServer(scene, SHOAL_LOG_FORMAT="text"), starts_with_task=False)


@test(seconds=90)
def test_one_server_is_quiet_in_json_if_the_task_starts_first(scene):
    check_quiet_life(OneServer(scene), starts_with_task=True)


@test(seconds=60)
def test_one_server_keeps_every_event_for_a_reader_of_json(scene):
    server = OneServer(scene, SHOAL_LOG_FORMAT="json")
    server.proxy()
    server.task("a")
    for name, event in (("proxy", "sidecar started"), ("proxy", "server in rotation"), ("a", "accepted")):
        server.logs[name].wait_for(f'"info".*"{event}"', 30)


@test(seconds=90)
def test_one_server_warns_of_a_missing_proxy_and_of_a_killed_task(scene):
    server = OneServer(scene)
    task = server.task("a")
    server.logs["a"].wait_for("info.*waiting for the proxy", 20)
    server.logs["a"].wait_for("warn.*no sidecar is known", 30)
    server.proxy()
    server.wait_serving(1)
    check("member joined" in server.ask("events").stdout, "`shoal events` lacks a hidden event")
    task.kill()
    server.logs["proxy"].wait_for("warn.*task gets no more requests", 20)


def cut_power(programs):
    pids = [program.pid for program in programs]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
        pids += children_of(pid)
    for pid in reversed(pids):
        os.kill(pid, signal.SIGKILL)
    wait_until(lambda: all(has_ended(pid) for pid in pids), 10, "all processes to end")
    own_tmpfs("/run")


@test(seconds=120)
def test_one_server_reports_only_the_missing_service_after_a_power_cut(scene):
    server = OneServer(scene)
    programs = [server.proxy(), *map(server.task, "abc")]
    server.wait_serving(3)
    wait_until(lambda: Log(scene.path("state/pool.json")).text().count('"node"') == 3, 30, "the servers to be saved")
    cut_power(programs)
    server.proxy("proxy2")
    server.task("c2")
    server.task("a2")
    server.wait_serving(2)
    wait_until(lambda: {f["backend"] for f in doctor()} == {"b.test"}, 15, "findings about b alone", every=0.3)
    server.task("b2")
    server.wait_serving(3)
    wait_until(lambda: not doctor(), 10, "a doctor without findings", every=0.3)


@test()
def test_config_check_reads_the_environment_files_of_the_unit(scene):
    def checked(*more):
        done = subprocess.run([SHOAL, "config", "check", "task", "-c", "/etc/shoal/web.toml", *more], env={},
                              capture_output=True, text=True, timeout=30, check=False)
        check("hunter2" not in done.stdout + done.stderr, f"a secret is shown: {done}")
        return done

    own_tmpfs("/etc")
    os.mkdir("/etc/shoal")
    settings, shared, own = (pathlib.Path("/etc/shoal", name) for name in ("web.toml", "shoal.env", "web.env"))
    settings.write_text('worker.command = ["true"]\ngossip.join = ["192.0.2.1"]\n', encoding="ascii")
    check(checked().returncode == 0, "the file alone is refused")
    shared.write_text("# One server\r\nSHOAL_LOCAL = 'true'\r\n", encoding="ascii")
    done = checked()
    check(done.returncode == 78 and "contradicts" in done.stderr and f"has read {shared}" in done.stderr, f"{done}")
    own.write_text("SHOAL_LOCAL=false\nexport PASSWORD=hunter2\n", encoding="ascii")
    report = json.loads(checked("-o", "json").stdout)
    check(report["ok"] and report["environment_files"] == [str(shared), str(own)], f"{report}")
    check(report["warnings"][0].startswith(f"{own}:2: "), f"{report}")
    for text in ('SHOAL_LOCAL="no\nPASSWORD=hunter2\n', "SHOAL_LOCAL=no PASSWORD=hunter2", "SHOAL_GOSSIP_KEY=hunter2"):
        own.write_text(text, encoding="ascii")
        done = checked()
        check(done.returncode == 78 and f"{own}:1" in done.stderr, f"{done}")
    own.unlink()
    own.mkdir()
    check(f"{own}: cannot be read" in checked().stderr, "an unreadable file is passed over")


@test()
def test_config_check_warns_of_a_file_that_the_units_dynamic_user_cannot_read(scene):
    def warns(path, folder_mode=0o755, mode=0o600, dynamic="yes"):
        path = pathlib.Path(path)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.parent.chmod(folder_mode)
        path.write_text("secret\n", encoding="ascii")
        path.chmod(mode)
        systemctl.write_text(f"#!/bin/sh\necho User=\necho DynamicUser={dynamic}\n", encoding="ascii")
        done = subprocess.run([SHOAL, "config", "check", "-c", "/etc/shoal/sidecar.toml"], capture_output=True,
                              env={"SHOAL_ETCD_PASSWORD_FILE": str(path)}, text=True, timeout=30, check=False)
        check(done.returncode == 0, f"{done}")
        return "/run/credentials/shoal-sidecar.service/NAME" in done.stderr

    if os.geteuid() != 0 or not os.path.exists("/usr/bin/systemctl"):
        raise Skip("the test needs root, and a systemctl to replace")
    own_tmpfs("/run")
    own_tmpfs("/etc")
    systemctl = pathlib.Path("/run/systemctl")
    systemctl.touch(0o755)
    subprocess.run(["mount", "--bind", systemctl, "/usr/bin/systemctl"], check=True)
    os.makedirs("/run/systemd/system")
    os.mkdir("/etc/shoal")
    pathlib.Path("/etc/shoal/sidecar.toml").write_text(
        'role = "sidecar"\nnode.local = true\netcd.endpoints = ["127.0.0.1:2379"]\netcd.user = "u"\n', encoding="ascii")
    check(warns("/etc/shoal/password"), "a file with mode 0600 passes")
    check(warns("/etc/secrets/password", 0o700, 0o644), "a file in a closed directory passes")
    check(not warns("/etc/shoal/password", mode=0o644), "a readable file gets a warning")
    check(not warns("/etc/shoal/password", dynamic="no"), "a unit without a dynamic user gets a warning")
    check(not warns("/run/credentials/shoal-sidecar.service/etcd", 0o500, 0o400), "a credential gets a warning")


@test()
def test_config_check_only_warns_of_a_credential_that_the_unit_has_yet_to_load(scene):
    def check_with(path):
        pathlib.Path("/etc/shoal/proxy.toml").write_text(
            f'role = "proxy"\nnode.local = true\nproxy.auth.ops = "basic {path}"\n', encoding="ascii")
        return subprocess.run([SHOAL, "config", "check", "-c", "/etc/shoal/proxy.toml"], capture_output=True,
                              env={"SHOAL_PROXY_DIR": scene.path("proxy")}, text=True, timeout=30, check=False)

    if os.geteuid() != 0:
        raise Skip("the test needs root")
    own_tmpfs("/etc")
    os.mkdir("/etc/shoal")
    done = check_with("/run/credentials/shoal-proxy.service/ops")
    check(done.returncode == 0 and "LoadCredential=" in done.stderr, f"{done}")
    check(check_with("/run/credentials/other.service/ops").returncode == 78, "another unit's credential passes")
