"""Tests shoal's messages for the mistakes that new users commonly make, using the default ports and sockets."""
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess

from rig import PYTHON, SHOAL, WORKER, check, own_run_directory, own_tmpfs, runtime, test, wait_until
from rig.core.privileges import NOBODY, as_user
from rig.haproxy.reloads import ABOUT_ROOT
from rig.hosts import run

ADDRESS = "10.9.0.1"  # This address exists only in the test's isolated network namespace.
PROXY = ("proxy", "--proxy-http", "8080")
TASK = ("task", "--route", "app.localhost")
SERVER = ("--", PYTHON, WORKER)
PUBLIC_SERVER = ("--", PYTHON, "-m", "http.server", "--bind", "127.0.0.1", "{port}")  # Every user can run this one.


class User:
    def __init__(self, scene, is_root=True):
        self.scene = scene
        self.shoal = [SHOAL] if is_root else [*as_user(), scene.public_copy(SHOAL)]
        self.state = scene.path("root" if is_root else "other")
        os.mkdir(self.state, 0o700)
        if not is_root:
            os.chown(self.state, NOBODY, NOBODY)

    def environment(self, words, variables):
        return {"PATH": "/usr/sbin:/usr/bin", **({"SHOAL_PROXY_DIR": self.state} if "proxy" in words else {}),
                **variables}

    def start(self, name, *words, **variables):
        program = self.scene.run(name, [*self.shoal, *words], env=self.environment(words, variables))
        program.log.wait_for("task started|starting the service|HAProxy connected", 40)
        return program

    def ask(self, *words, **variables):
        """Runs a shoal command, and returns its exit code and its combined stdout and stderr."""
        done = subprocess.run([*self.shoal, *words], env=self.environment(words, variables), stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=40, check=False)
        return done.returncode, done.stdout

    def is_told(self, words, *parts, code=1, never=None, **variables):
        """Repeats a command until it exits with `code` and prints all `parts`. Fails if that output matches `never`."""
        seen = set()

        def attempt():
            status, text = self.ask(*words, **variables)
            if text not in seen:
                seen.add(text)
                with open(self.scene.path("commands.log"), "a", encoding="utf-8") as f:
                    f.write(f"shoal {' '.join(words)} exits with {status}:\n{text}")
            return status == code and all(part in text for part in parts) and text
        text = wait_until(attempt, 30, f"shoal {words[0]} to say {parts}", every=0.3)
        check(not never or not re.search(never, text), f"shoal {words[0]} says {never}:\n{text}")


def new_machine(scene):
    """Simulates a fresh machine with a LAN address, and returns a User that runs commands as root."""
    own_run_directory()
    for words in ("link add lan type veth peer name end", "link set end up", "link set lan up",
                  f"address add {ADDRESS}/24 dev lan", "route add default via 10.9.0.254"):
        run("ip", *words.split())
    return User(scene)


def alarms_of_a_correct_start(scene, user, server):
    """Runs a proxy and some tasks without a mistake, and returns the warnings and errors in the proxy's log."""
    proxy = user.start("proxy", *PROXY, "--local")
    user.is_told(["doctor"], "start `shoal task`", "--local", never=r"sidecar|gossip\.join")
    user.start("old", *TASK, "--local", "--tag", "v=1", *server).log.wait_for("sends requests", 30)
    user.start("shop", "task", "--local", "--route", "shop.localhost", *server).log.wait_for("sends requests", 30)
    user.is_told(["share", "app.localhost", "v=2", "0%"], code=0)
    own = ("--control-socket", scene.path("new.sock"))
    new = user.start("new", *TASK, "--local", "--tag", "v=2", *own, *server)
    for words in (["health", "--ready"], ["status"]):
        user.is_told([*words, *own], "on standby", code=0, never="in rotation")
    user.is_told(["share", "app.localhost", "v=2", "50%"], code=0)
    user.is_told(["status", *own], "in rotation in 1", code=0, never="standby")
    user.is_told(["doctor"], "nothing is wrong", code=0)
    user.is_told(["share", "app.localhost", "--clear"], code=0)
    check(new.stop(40) == 0 and proxy.stop(40) == 0, "a stop has failed")
    return re.findall(r'.*(?:\[WARNING|\[ALERT|"level":"(?:warn|error)).*', proxy.log.text())


@test(seconds=120)
def test_a_newcomer_who_does_everything_right_sees_no_warning(scene):
    new_machine(scene)
    alarms = alarms_of_a_correct_start(scene, User(scene, is_root=False), PUBLIC_SERVER)
    check(not alarms, "\n".join(alarms))


@test(seconds=120)
def test_a_newcomer_who_works_as_root_is_warned_of_nothing_else(scene):
    alarms = alarms_of_a_correct_start(scene, new_machine(scene), SERVER)
    check(all(ABOUT_ROOT in line for line in alarms), "\n".join(alarms))


@test(seconds=120)
def test_haproxys_real_warnings_are_logged_even_after_the_proxy_was_killed(scene):
    root = new_machine(scene)
    with socket.create_server(("127.0.0.1", 9000)):
        proxy = root.start("proxy", *PROXY, "--local", "--proxy-lines-sections",
                           "backend legacy\nserver old 127.0.0.1:9000 check inter 500 fall 1")
        proxy.kill()
    proxy.log.wait_for(r"\[WARNING\].*Server legacy/old is DOWN", 30)
    os.kill(int(re.search(r"(?m)^Pid: (\d+)", runtime(f"{root.state}/admin.sock", "show info"))[1]), signal.SIGKILL)
    proxy.log.wait_for(r"\[ALERT\].*exited with code 137", 30)


@test(seconds=120)
def test_a_task_without_a_proxy_is_advised_in_the_way_that_it_was_started(scene):
    root = new_machine(scene)
    with open(scene.path("task.toml"), "w", encoding="utf-8") as f:
        f.write('node.local = true\ntask.route = ["app.localhost"]\n')
    ways = {"--join": ([*TASK, "--local"], {}),
            "SHOAL_JOIN": (["task"], {"SHOAL_LOCAL": "true", "SHOAL_ROUTE": "app.localhost"}),
            "gossip.join": (["task", "-c", "task.toml"], {})}
    for number, (spelling, (words, variables)) in enumerate(ways.items()):
        task = root.start(f"task-{number}", *words, *SERVER, **variables)
        root.is_told(["doctor"], "start `shoal proxy --local`", f"check that {spelling} ", never="sidecar|firewall")
        root.is_told(["health"], "no proxy is known")
        task.log.wait_for("check that a proxy runs on this machine", 30)
        task.stop(40)


@test(seconds=150)
def test_doctor_does_not_tell_a_newcomer_to_start_what_is_running(scene):
    root = new_machine(scene)

    def go_through(mistakes):
        for name, (words, variables, *parts) in mistakes.items():
            task = root.start(name, "task", "--node", name, *words, **variables)
            root.is_told(["doctor"], *parts, never=r"start `shoal|haproxy\.cfg|(this|the|no) sidecar")
            task.stop(40)

    route = TASK[1:]
    proxy = root.start("local-proxy", *PROXY, "--local")
    go_through({
        "not-local": ([*route, *SERVER], {}, "it sees no proxy, although one runs", "start both with --local"),
        "slow": ([*route, "--local", "--", "sleep", "100"], {}, "slow has joined", "the worker is not ready yet"),
        "crashing": ([*route, "--local", "--restart", "always", "--", "false"], {}, "crashing has joined", "exited"),
        "unrouted": (["--backend", "web", "--local", *SERVER], {}, "give the task a --route"),
    })
    proxy.stop(40)
    shutil.rmtree(root.state)
    key, other_key = ({"SHOAL_GOSSIP_KEY": root.ask("keygen")[1].strip()} for _ in range(2))
    root.start("open-proxy", *PROXY, **key)
    go_through({
        "wrong-key": ([*route, "--join", ADDRESS, *SERVER], other_key, "give both sides the same SHOAL_GOSSIP_KEY"),
        "local": ([*route, "--local", *SERVER], key, "restart that one with --local."),
        "loopback": ([*route, "--join", ADDRESS, "--listen", "127.0.0.1:0", *SERVER], key, "not only on loopback"),
    })


@test(seconds=120)
def test_commands_say_that_a_shoal_belongs_to_another_user(scene):
    root, other = new_machine(scene), User(scene, is_root=False)
    for name, owner, guest in (("root", root, other), ("other", other, root)):
        proxy = owner.start(f"proxy-{name}", *PROXY, "--local")
        for command in "doctor", "health", "status", "routes":
            guest.is_told([command], "belongs to another user", "sudo", code=1, never="not running|no shoal runs")
        task = guest.start(f"task-{name}", *TASK, "--local", *PUBLIC_SERVER)
        for user in (guest, owner):
            user.is_told(["doctor"], "belongs to another user", "were skipped", "see the notes above", code=0)
        task.stop(40)
        proxy.stop(40)


@test(seconds=120)
def test_a_proxy_that_cannot_start_names_the_cure(scene):
    root = new_machine(scene)
    User(scene, is_root=False).is_told(["proxy", "--local"], "port 80 needs root", "with --proxy-http", code=69)
    with socket.create_server(("0.0.0.0", 8080)):
        root.is_told(["proxy"], "cannot bind socket", "port 8080 is in use", "with SHOAL_PROXY_HTTP", code=69,
                     SHOAL_PROXY_HTTP="8080")
    root.is_told(["doctor"], "none answers", never="stats socket|haproxy.cfg|sidecar", SHOAL_ROLE="proxy",
                 SHOAL_PROXY_DIR=root.state)
    root.is_told([*PROXY, "--acme-email", "me@example.com"], "needs --proxy-domains", code=78)
    own_tmpfs("/usr/sbin")
    root.is_told(PROXY, "there is no haproxy", "apt-get install haproxy", code=127)


@test(seconds=60)
def test_a_slip_on_the_command_line_is_named(scene):
    user = User(scene)
    user.is_told([*TASK, "npm", "start"], "goes after --", "shoal task --help", code=64)
    user.is_told([*TASK, "--port", "3000", *SERVER], "did you mean --listen", code=64)
    user.is_told(["proxy", "--port", "8080"], "did you mean --proxy-http", code=64)
    user.is_told(["config", "check", "task", "--local", *SERVER, *TASK[1:]], "flags before --", code=0)


@test(seconds=60)
def test_the_help_of_a_role_shows_the_defaults_that_it_runs_with(scene):
    user = User(scene)
    settings = json.loads(user.ask("config", "reference", "-o", "json")[1])
    for role, words in (("task", ["--join", "a", *SERVER]), ("sidecar", []), ("proxy", [])):
        values = json.loads(user.ask("config", "print", role, "-o", "json", *words)[1])
        shown = dict(re.findall(r"(?m)^  (--\S+) .*\n(?: {40}.*\n)? {40}Default: (.*)", user.ask(role, "--help")[1]))
        for setting in settings:
            if setting["value"] == "false|true" and setting["default"] and setting["key"] in values:
                check(shown[setting["flag"]] == values[setting["key"]]["value"], f"{role} {setting['flag']}")
    check("pool.json" in shown["--haproxy-state-file"], "the proxy's help does not name its state file")


@test(seconds=120, home="extra")
def test_the_command_that_an_error_advises_serves(scene):
    root = new_machine(scene)
    code, text = root.ask("task", "--local")
    advice = re.search(r"`shoal (task [^`]+)`", text)
    check(code == 78 and advice, text)
    pathlib.Path(scene.path("package.json")).write_text('{"scripts": {"start": "node server.js"}}')
    pathlib.Path(scene.path("server.js")).write_text(
        "require('http').createServer((_, response) => response.end('hello')).listen(process.env.PORT, '127.0.0.1')")
    root.start("proxy", *PROXY, "--local")
    task = root.start("task", *advice.group(1).split(), HOME=scene.dir, npm_config_update_notifier="false")
    task.log.wait_for("sends requests", 60)
    page = subprocess.check_output(["curl", "-s", "--noproxy", "*", "app.localhost:8080"], text=True, timeout=30)
    check(page == "hello", f"the page is {page!r}")
    check(task.stop(40) == 0, "the task did not end with 0")
