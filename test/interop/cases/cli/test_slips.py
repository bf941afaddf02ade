"""Tests that a mistaken `shoal drain` or `maint` cannot affect other services or empty a backend without warning."""
import fcntl
import os
import select
import subprocess
import termios

from rig import POOL, check, etcd, test, wait_until
from rig.cli.commands import ask, asking, run
from rig.proxy.proxy import Proxy, serving_task


def at_terminal(member, line, answer):
    """Runs a command in a terminal, and types `answer` at any prompt. Returns (exit code, terminal output)."""
    master, slave = os.openpty()
    with subprocess.Popen(asking(member, *line.split()), stdin=slave, stdout=slave, stderr=slave,
                          start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0)) as command:
        shown = ""

        def has_ended():
            nonlocal shown
            code = command.poll()
            while select.select([master], [], [], 0.05)[0]:
                shown += os.read(master, 4096).decode()
                if shown.endswith("[y/N] "):
                    os.write(master, answer.encode())
            return code is not None
        try:
            wait_until(has_ended, 30, f"the end of `{line}`")
        finally:
            command.kill()
    os.close(master)
    os.close(slave)
    return command.returncode, shown


class Services:
    """Starts web-1 and the canary web-2 in one backend, and api-1 in another. All have the tag version=v2."""

    def __init__(self, scene):
        self.haproxy = scene.haproxy(pools=(POOL, "api"))
        self.sidecar = scene.sidecar(self.haproxy)
        self.tasks = [scene.task(self.sidecar, name, more={"task": {"backend": backend},
                                                           "node": {"tags": {"version": "v2", **tags}}})
                      for name, backend, tags in (("web-1", POOL, {}), ("web-2", POOL, {"canary": "yes"}),
                                                  ("api-1", "api", {}))]
        self.restore()

    def taken_out(self):
        return {task.name for task in self.tasks if task.members()[task.name]["tags"].get("wish", "ready") != "ready"}

    def restore(self):
        run(self.sidecar, "wait --serving 3 --timeout 30s" if not self.taken_out() else "ready --tag version=v2 --wait")


@test(seconds=60)
def test_a_wildcard_does_not_choose_tasks_without_the_tag(scene):
    services = Services(scene)
    for command in ("members", "servers"):
        shown = run(services.sidecar, f"{command} --tag canary=*")
        check("web-2" in shown and "web-1" not in shown and "api-1" not in shown, shown)
    check("web-1" in run(services.sidecar, "members --tag canary="), "an empty value does not find the others")
    run(services.sidecar, "wait --tag canary=* --serving 2 --timeout 1s", 1)
    run(services.sidecar, "drain --tag canery=* --stop", 1, ["there is no task with canery=*"])
    run(services.sidecar, "drain --tag canary=* --stop --wait --timeout 30s")
    run(services.sidecar, "wait --tag canary=* --gone --timeout 30s")
    run(services.sidecar, "wait --serving 2 --timeout 30s")


@test(seconds=90)
def test_a_command_at_a_terminal_asks_before_it_empties_a_backend_or_reaches_several(scene):
    services = Services(scene)
    for asked, line, answer, says in (
            (services.sidecar, "drain api-1 --stop", "\n", "leaves the backend api without a server"),
            (services.tasks[0], "maint api-1", "no\n", "Take api-1 out of rotation?"),
            (services.sidecar, "maint web-1 web-2", "\x04", f"leaves the backend {POOL} without a server"),
            (services.sidecar, f"drain --backend {POOL} --tag version=v2 --stop", "n\n", "Stop 2 tasks?"),
            (services.sidecar, "drain --tag version=v2", "n\n", f"several backends: api (1 task), {POOL} (2 tasks)")):
        code, shown = at_terminal(asked, line, answer)
        check(code == 1 and says in shown and "nothing was changed" in shown, f"`{line}` ends with {code}: {shown}")
        check(not services.taken_out(), f"`{line}` has taken out {services.taken_out()}")
    for line, asks, wanted in (("maint api-1", True, {"api-1"}), ("maint api-1 --yes", False, {"api-1"}),
                               ("drain web-1 web-2 -y", False, {"web-1", "web-2"}),
                               ("drain --tag canary=yes", False, {"web-2"})):
        code, shown = at_terminal(services.sidecar, line, "y\n")
        check((code, "[y/N]" in shown, services.taken_out()) == (0, asks, wanted), f"`{line}` gives {code}: {shown}")
        services.restore()
    code, shown = ask(services.sidecar, "drain", "--tag", "version=v2")
    check(code == 0 and "several backends" in shown and len(services.taken_out()) == 3, f"a script gets: {shown}")


@test(seconds=60)
def test_a_command_at_a_terminal_asks_before_a_maintenance(scene):
    proxy = Proxy(scene)
    serving_task(scene, proxy, "web", "app.test")
    for answer, wanted in (("n\n", (1, "web")), ("y\n", (0, 503))):
        code, shown = at_terminal(proxy, "maint --backend app.test", answer)
        check("with 503? [y/N]" in shown and (code, proxy.client.who("app.test")) == wanted, f"{code}: {shown}")


@test(seconds=60)
def test_a_command_at_a_terminal_asks_with_etcd_alone_too(scene):
    cluster, haproxy = etcd.Cluster(scene), scene.haproxy()
    scene.sidecar(haproxy, more=cluster.settings())
    task = scene.task([], "only", more=cluster.settings())
    run(task, "wait --serving 1 --timeout 30s")
    code, shown = at_terminal(task, "maint only", "n\n")
    check(code == 1 and "without a server" in shown, f"it ends with {code}: {shown}")
