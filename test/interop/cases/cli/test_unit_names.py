"""Tests that a task in the unit shoal-task@NAME goes by that name."""
import json

from rig import check, test, wait_until
from rig.cli.commands import ask, run
from rig.probation import Site
from rig.unit_reload import rewrite


def start_unit(site, unit, label):
    """Starts a task as the shipped unit does, and returns it with its node name."""
    task = site.task(label, {"worker": {"probation": "0s"}})
    del task.settings["node"]
    rewrite(task)
    task.env["SHOAL_UNIT_NAME"] = f"shoal-task@{unit}.service"
    task.start()
    name = json.loads(task.command("status", "-o", "json"))["name"]
    wait_until(lambda: "serving" in ask(site.proxy, "explain", name)[1], 20, f"{name} to serve")
    return task, name


@test(seconds=90)
def test_commands_take_the_name_of_a_unit_also_after_its_restart_and_refuse_one_that_two_tasks_have(scene):
    site = Site(scene, "")
    proxy = site.proxy
    first, former = start_unit(site, "api", "first")
    check(first.stop() == 0, "the task's exit code")
    _, name = start_unit(site, "api", "second")
    check(name.startswith("api.") and name != former, f"the task was {former}, and is {name}")
    run(proxy, "explain api", says=[f"-{name}-", "serving"])  # HAProxy's server has the name too.
    run(proxy, "renew api", says=[f"{name}: renewed"])
    run(proxy, "weight api 50")
    run(proxy, "maint api --yes", says=[f"{name} is the last server"])
    run(proxy, "ready api --wait")
    _, twin = start_unit(site, "api", "third")
    for command in ("explain api", "renew api", "drain api --stop"):
        run(proxy, command, 1, ["several tasks have the unit", name, twin])
    site.expect("second v1", "third v1")
