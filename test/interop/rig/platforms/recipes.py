"""Follows docs/workers.md under the shipped units, once for each recipe that is marked for it.
test/package/deb calls it."""
import re

from rig import check, documents
from rig.platforms.guides import run_step

PAGE, MARK = "docs/workers.md", "test/package/deb runs it under systemd"


def parts_of_page():
    """Returns the steps before the recipes, each recipe's two steps, and the steps after the recipes."""
    steps = documents.steps_of(PAGE)
    return steps[:3], list(zip(steps[3:-3:2], steps[4:-3:2])), steps[-3:]


def tested_recipes():
    return [(install, recipe) for (install, _), (recipe, _) in parts_of_page()[1] if recipe.reason == MARK]


def packages():
    return [name for install, _ in tested_recipes()
            for name in re.search(r"--no-install-recommends (.*)", install.text)[1].split()]


def check_php_session(machine):
    machine.run("curl -fs -c /run/cookies http://app.localhost/")
    machine.run("test -f /var/lib/shoal-tasks/hello/sessions/sess_$(awk '/PHPSESSID/ { print $NF }' /run/cookies)")


def follow_recipes(machine):
    """Yields a description of each recipe that has worked."""
    (*setup, (beginning, _)), _, ending = parts_of_page()
    check(len(tested_recipes()) >= 6, f"{PAGE} has lost recipes, or their marks")
    machine.run("systemctl stop nginx")  # A reader installs nginx only after the proxy has taken port 80.
    for block, expected in setup:
        run_step(machine, block.text, expected)
    for install, recipe in tested_recipes():
        run_step(machine, beginning.text + install.text + recipe.text, None)
        greeting = run_step(machine, ending[0][0].text, ending[0][1]).strip()
        check(greeting in recipe.text, f"the recipe at {PAGE}:{recipe.line} answers {greeting}")
        if "session_start" in recipe.text:
            check_php_session(machine)
        for block, expected in ending[1:]:
            run_step(machine, block.text, expected)
        yield f"runs the recipe of {PAGE} that says {greeting!r}"
