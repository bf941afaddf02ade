"""Tests that a task shows what it has guessed about its worker's port, corrects a wrong guess, and runs a server that
takes LISTEN_FDS for a restart of its own."""
import json
import os
import pathlib
import signal
import subprocess

from rig import PYTHON, check, etcd, free_port, hold_true, http_get, test, wait_until
from rig.cli.doctor import doctor as findings_of_host
from rig.clients import Load
from rig.port_site import PORT_WORKER, Site, starts_of
from rig.rented_server import RentedServer


def guesses_of(task):
    return task.get("/v1/status")["task"]["guesses"]


def doctor(task):
    """Returns the findings of `shoal doctor` about guesses."""
    control = task.settings["control"]["socket"]
    done = subprocess.run([task.binary, "doctor", "-o", "json", "--control-socket", control], timeout=60,
                          check=False, capture_output=True, text=True)
    findings = json.loads(done.stdout)["findings"]
    return [finding for finding in findings if "guessed" in finding["seen"]]


def move_to_the_main_port(scene, site, task, main):
    """The task's worker opens an admin port at once, and its main port when the file `gate` exists."""
    gate = pathlib.Path(scene.path("gate"))
    wait_until(lambda: any(row.in_rotation for row in site.haproxy.servers()), 40, "the admin port")
    load = Load(site.haproxy.http_port, 100, clients=2, rate=20, posts=False)
    hold_true(lambda: starts_of(task) == 1, 4, "one worker, until worker.ready_timeout is over")
    gate.touch()
    wait_until(lambda: [row.port for row in site.haproxy.servers() if row.in_rotation] == [main], 40, "the main port")
    result = load.result()
    check(result["failed"] == 0 and result["ok"], f"clients: {result}")
    gate.unlink()


def admin_first(scene, main):
    return [f"admin@{free_port()}", f"wait:{scene.path('gate')}", f"app@0.0.0.0:{main}"]


@test(seconds=120)
def test_a_task_moves_to_a_better_port_and_no_restart_returns_to_the_worse(scene):
    site, main = Site(scene), free_port()
    task = site.task("web", *admin_first(scene, main), ready_timeout="8s", restart="always")
    move_to_the_main_port(scene, site, task, main)
    first = site.expect("web")
    os.kill(int(first.split()[1]), signal.SIGKILL)
    wait_until(lambda: starts_of(task) > 2 or check(not site.answer("web"), "the admin port serves"), 40, "a timeout")
    pathlib.Path(scene.path("gate")).touch()
    site.expect("web", after=first)
    check([guess["ambiguous"] for guess in guesses_of(task)] == [False], f"the guesses are {guesses_of(task)}")


@test(seconds=120)
def test_a_task_moves_to_a_better_port_through_etcd(scene):
    settings, main = etcd.Cluster(scene).settings(), free_port()
    site = Site(scene, settings)
    task = scene.task([], "web", more={**settings, "worker": {
        "command": [PYTHON, PORT_WORKER, *admin_first(scene, main)], "ready_timeout": "8s"}})
    move_to_the_main_port(scene, site, task, main)


@test(seconds=120)
def test_a_later_port_takes_no_requests_and_doctor_objects_only_to_a_doubt(scene):
    site, gate, rival = Site(scene), scene.path("gate"), free_port()
    later = {"gauges": f"gauges@0.0.0.0:{free_port()}", "other": f"other@0.0.0.0:{rival}"}
    tasks = {name: site.task(name, f"app@{free_port()}", f"wait:{gate}", step) for name, step in later.items()}
    answers = {name: site.expect(name) for name in tasks}
    pathlib.Path(gate).touch()
    tasks["other"].log.wait_for("the worker's port is in doubt", 30)
    hold_true(lambda: all(site.answer(name) == answers[name] for name in tasks), 3, "the main ports")
    [finding] = doctor(tasks["other"])
    check(finding["severity"] == "warning" and f'task.listen = "{rival}"' in finding["fix"], f"doctor says {finding}")
    [finding] = doctor(tasks["gauges"])
    check(finding["severity"] == "info" and "a broken release" in finding["matters"], f"doctor says {finding}")
    setting = f'task.listen = "{site.port("gauges")}"'
    check(setting in tasks["gauges"].command("status"), "status does not name the setting")


def routed_site(scene, tasks):
    """Starts a proxy, and a task with the route NAME.test for each entry {NAME: (flags, steps)}. The task `warns`
    does not refuse unsafe ports. Returns the tasks' logs, and a function that gives a page's first word, or None."""
    host = RentedServer(scene)
    host.start("proxy", "proxy", "--local", "--proxy-http", "8080")
    variables = {"warns": {"SHOAL_TASK_REFUSE_UNSAFE_PORT": "false"}}
    logs = {name: host.start(name, "task", "--local", "--node", name, "--route", f"{name}.test", *flags, "--", PYTHON,
                             PORT_WORKER, *steps, **variables.get(name, {})) for name, (flags, steps) in tasks.items()}
    host.wait_serving(len(tasks))

    def page(name):
        answer = host.client.get(f"{name}.test/")
        return answer.body.split()[0] if answer.status == 200 else None
    return logs, page


@test(seconds=150)
def test_a_routed_task_serves_neither_port_while_its_guess_is_in_doubt(scene):
    gate, end = pathlib.Path(scene.path("gate")), pathlib.Path(scene.path("end"))
    logs, page = routed_site(scene, {
        "doubt": (["--restart", "always"], ["first@9001", f"wait:{gate}", "second@9002"]),
        "closes": ([], ["first@9011", f"wait:{gate}", "second@9012", f"wait:{end}", "close:second"]),
        "moves": ([], ["first@9021", f"wait:{gate}", "second@9022", f"wait:{end}", "third@PORT"]),
        "gauges": ([], ["first@9031", f"wait:{gate}", "gauges@9032"]),
        "named": (["--listen", "9042", "--worker-socket", "reserve"], ["admin@9041", "first@9042"]),
        "warns": ([], ["first@9051", f"wait:{gate}", "second@9052"])})
    gate.touch()
    for name in ("doubt", "closes", "moves"):
        wait_until(lambda n=name: page(n) is None, 30, f"the end of the service of {name}")
    logs["doubt"].wait_for("port is in doubt.*serves neither.*--listen 9002 or --listen 9001", 5)
    logs["warns"].wait_for("port is in doubt", 20)
    [finding] = [one for one in findings_of_host() if one["node"] == "doubt"]
    check(finding["severity"] == "error" and "--listen 9002" in finding["fix"], f"doctor says {finding}")
    end.touch()
    wait_until(lambda: (page("closes"), page("moves")) == ("first", "third"), 40, "the end of both doubts")
    check([page(name) for name in ("gauges", "named", "warns")] == ["first"] * 3, "a task without a doubt is out")
    gate.unlink()
    os.kill(int(http_get(9001)[2].split()[1]), signal.SIGKILL)
    wait_until(lambda: logs["doubt"].count("worker ready") == 2, 30, "the next worker")
    hold_true(lambda: page("doubt") is None, 3, "no service on the doubtful port after a restart")


@test(seconds=120)
def test_a_routed_task_keeps_its_port_if_another_opens_after_the_start(scene):
    gate = pathlib.Path(scene.path("gate"))
    logs, page = routed_site(scene, {
        "late": (["--worker-ready-timeout", "12s"], ["first@9001", f"wait:{gate}", "second@9002"])})
    hold_true(lambda: page("late") == "first", 10, "the service, until worker.ready_timeout is over")
    gate.touch()
    logs["late"].wait_for("port is in doubt", 20)
    hold_true(lambda: page("late") == "first", 3, "the service")


@test(seconds=60)
def test_doctor_names_the_variable_that_fixes_a_port_and_spells_its_fix_as_the_user_does(scene):
    port, command = free_port(), [PYTHON, PORT_WORKER, "app@PORT"]
    task = scene.task(Site(scene).sidecar, "web", more={"worker": {"command": command}}, env={"PORT": str(port)})
    [finding] = wait_until(lambda: doctor(task), 30, "the finding")
    check("your variable PORT" in finding["seen"], f"doctor says {finding}")
    for words in ("remove PORT", 'worker.socket = "reserve"', "restart the task"):
        check(words in finding["fix"], f"doctor says {finding}")


@test(seconds=120)
def test_a_server_that_signals_its_parent_is_started_again_and_renewed(scene):
    site = Site(scene)
    shell = ["/bin/sh", "-c", f"{PYTHON} {PORT_WORKER} app@{free_port()} take-over; exit $?"]
    tasks = [site.task("fixed", f"app@{free_port()}", "take-over", restart="always"),
             site.task("offered", "take-over", "app@PORT", restart="always"),
             site.task("shell", command=shell, restart="always")]
    for task in tasks:
        answer = site.expect(task.name)
        check(starts_of(task) == 2 and task.log.find("started again.*LISTEN_FDS"), f"the starts of {task.name}")
        check(guesses_of(task)[-1]["kind"] == "second_start", f"the guesses are {guesses_of(task)}")
        task.command("renew", task.name, timeout=60)
        answer = site.expect(task.name, after=answer)
        os.kill(int(answer.split()[1]), signal.SIGKILL)
        site.expect(task.name, after=answer)
        check(starts_of(task) == 4, f"{task.name} was started {starts_of(task)} times")


@test(seconds=120)
def test_a_sigterm_that_is_meant_as_a_stop_stops_the_task(scene):
    site, gate = Site(scene), scene.path("gate")
    late = site.task("late", "app@socket", f"wait:{gate}", "stop-parent")
    always = site.task("always", "stop-parent")
    stopped = site.task("stopped", "take-over")
    stopped.log.wait_for("the worker is started again", 30)
    check(stopped.stop(30) == 0, "an operator's SIGTERM was ignored")
    check((always.wait(30), starts_of(always)) == (0, 2), "the second worker's SIGTERM was ignored")
    answer = site.expect("late")
    hold_true(lambda: site.answer("late") == answer, 2, "the worker")
    pathlib.Path(gate).touch()
    check(late.wait(30) == 0 and late.log.find("has sent the task SIGTERM"), "the stop is not explained")
