"""Tests that a rolled-back version gets no requests after HAProxy loads a generated haproxy.cfg or a state file."""
import contextlib
import pathlib
import re
import signal
import time

from rig import POOL, Failure, check, freeze, hold_true, test, wait_until
from rig.clients import COOKIES, ask
from rig.haproxy.reloads import ReloadedHAProxy
from rig.haproxy.written_file import Reloading, Written

WAY = "SIGUSR2 to the master"
# Once a change is in effect through HAProxy's runtime socket, `shoal share` waits at most this many seconds for
# haproxy.cfg to be rewritten.
WAIT_FOR_FILE = 3


def start_versions(scene, sidecar, written):
    """Starts the tasks v1 and v2, and returns them once the generated haproxy.cfg lists both."""
    tasks = [scene.task(sidecar, name, more={"node": {"tags": {"version": name}}}) for name in ("v1", "v2")]
    written.wait_nodes("v1", "v2", timeout=40)
    return tasks


def share(sidecar, *words):
    sidecar.command("share", POOL, "version=v2", *words, "--timeout", "30s", timeout=40)


def is_rolled_back(text):
    """Returns whether the haproxy.cfg in `text` gives v1 a positive weight, and disables v2 with weight 0."""
    return re.search(r"server shoal-v1-.* weight [1-9]", text) and re.search(r"shoal-v2-.* weight 0 disabled", text)


def check_only(haproxy, name):
    workers = {ask(haproxy.http_port)[0] for _ in range(10)}
    check(workers == {name}, f"{workers} have answered: {haproxy.servers()}")


@test(seconds=90)
def test_a_reload_right_after_a_rollback_keeps_it(scene):
    written = Written(scene, ReloadedHAProxy, way=WAY)
    haproxy = written.haproxy.start()
    sidecar = scene.sidecar(haproxy, more=written.settings())
    start_versions(scene, sidecar, written)
    began = time.monotonic()
    share(sidecar, "0%", "--move-clients")
    if time.monotonic() - began >= WAIT_FOR_FILE:
        wait_until(lambda: is_rolled_back(written.text()), 20, "the rollback in the file")
    freeze(sidecar.pid)  # Keep the sidecar from correcting the new HAProxy process, so that only the file counts.
    haproxy.reload()
    check_only(haproxy, "v1")
    sidecar.signal(signal.SIGCONT)


@test(seconds=90)
def test_a_rollback_in_mode_reload_returns_when_the_clients_have_moved(scene):
    written = Reloading(scene, extra_backends=COOKIES)
    haproxy = written.start()
    loaded = pathlib.Path(scene.path("loaded.cfg"))
    slow_reload = ["sh", "-c", f"sleep 1; cp {written.file} {loaded}.new; mv {loaded}.new {loaded}; "
                               f"kill -USR2 {haproxy.pid}"]
    sidecar = scene.sidecar(haproxy, more=written.settings("reload", reload_command=slow_reload))
    start_versions(scene, sidecar, written)
    haproxy.wait_in_rotation("v1", "v2", timeout=40)
    share(sidecar, "0%")
    share(sidecar, "0%", "--move-clients")
    check(is_rolled_back(loaded.read_text("utf-8")), "the command has returned before the reload")
    # For a moment after the reload, the old HAProxy process may still respond on the runtime socket.
    wait_until(lambda: (server := haproxy.server_of("v2")) and server.admin, 10, "the maintenance of v2")


@test(seconds=90)
def test_a_rollback_holds_in_a_file_that_is_made_from_the_state_file(scene):
    written = Written(scene)
    config, state, first = (pathlib.Path(path) for path in (written.file, scene.path("state"), scene.path("first")))
    config.unlink()
    command = ["sh", "-c", f"cp {config} {first}; exec haproxy -W -db -f {config}"]
    sidecar = scene.sidecar(written.haproxy, more=written.settings(command=command, state_file=str(state)))
    start_versions(scene, sidecar, written)
    share(sidecar, "0%", "--move-clients")
    wait_until(lambda: state.exists() and "version=v2 0%" in state.read_text("utf-8"), 20, "the saved rule")
    check(sidecar.stop() == 0, "the sidecar did not stop with 0")
    config.unlink()
    sidecar.start()
    wait_until(written.haproxy.servers, 20, "HAProxy's servers")
    text = first.read_text("utf-8")
    check(is_rolled_back(text), f"HAProxy has started with {re.findall('server shoal-.*', text)}")
    check_only(written.haproxy, "v1")


@test(seconds=90)
def test_a_new_sidecar_keeps_a_rollback_that_haproxy_has_yet_to_load(scene):
    written = Written(scene, ReloadedHAProxy, way=WAY)
    haproxy = written.haproxy.start()
    sidecar = scene.sidecar(haproxy, more=written.settings("render"))
    tasks = start_versions(scene, sidecar, written)
    haproxy.reload()
    # In mode `render`, shoal does not reload HAProxy, so the command times out. The rollback stays set anyway.
    with contextlib.suppress(Failure):
        sidecar.command("share", POOL, "version=v2", "0%", "--move-clients", "--timeout", "1s")
    wait_until(lambda: is_rolled_back(written.text()), 20, "the rollback in the file")
    sidecar.kill()
    for task in tasks:
        # The workers keep serving, but frozen tasks cannot announce themselves or the rollback to the new sidecar.
        freeze(task.pid)
    written.write_template("# The new sidecar has written this.\n" + written.original)
    sidecar.start()
    wait_until(lambda: written.text().startswith("# The new"), 20, "a file by the new sidecar")
    hold_true(lambda: is_rolled_back(written.text()), 1, "the rollback in the file")
    haproxy.reload()
    check_only(haproxy, "v1")
    for task in tasks:
        task.signal(signal.SIGCONT)


@test(seconds=90)
def test_a_rollback_survives_an_outdated_server_state_file_and_can_be_undone(scene):
    state = pathlib.Path(scene.path("server-state"))
    state.write_text("1\n", "ascii")
    written = Written(scene, ReloadedHAProxy, way=WAY, extra_backends="    load-server-state-from-file global\n")
    haproxy = written.haproxy.add_global(f"server-state-file {state}").start()
    written.write_template(written.original.replace("global\n", f"global\n    server-state-file {state}\n", 1))
    sidecar = scene.sidecar(haproxy, more=written.settings())
    start_versions(scene, sidecar, written)
    haproxy.wait_in_rotation("v1", "v2")
    state.write_text(haproxy.tell("show servers state") + "\n", "ascii")
    share(sidecar, "0%", "--move-clients")
    wait_until(lambda: is_rolled_back(written.text()), 20, "the rollback in the file")
    haproxy.reload()
    wait_until(lambda: (server := haproxy.server_of("v2")) and server.weight == 0, 20, "v2 without a weight")
    check_only(haproxy, "v1")
    share(sidecar, "100%")
    haproxy.wait_in_rotation("v2")
