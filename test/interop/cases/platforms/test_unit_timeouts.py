"""Tests under real systemd that the unit's timeouts do not cut short what the task's own timeouts allow."""
import pathlib
import re
import shutil
import subprocess

from rig import SHOAL, check, test, toml_text, wait_until
from rig.platforms.engine import PACKAGING, base_images
from rig.platforms.machine import Machine

UNIT = "shoal-task@web"
# Each step takes longer than the unit allows. The worker takes 4 s to start, and 4 s to stop.
WORKER = "trap 'sleep 4; exit 0' TERM; sleep 4; python3 -m http.server --bind 127.0.0.1 $PORT & wait"
SETTINGS = {"role": "task", "node": {"local": True},
            "worker": {"command": ["sh", "-c", WORKER], "socket": "reserve", "renewal": "stop-first",
                       "before": ["sleep", "4"], "probation": "0s"}}
DROP_IN = "[Service]\nTimeoutStartSec=3\nTimeoutStopSec=3\nWorkingDirectory=/srv/current\n"


def outlast_the_units_timeouts(machine):
    root = f"/proc/{machine.first}/root"
    shutil.copy(SHOAL, f"{root}/usr/bin/shoal")
    linked = subprocess.run(["ldd", SHOAL], capture_output=True, text=True, check=False).stdout
    for library in re.findall(r"=> (/\S+)", linked):  # The quick build is not static.
        if not pathlib.Path(root + library).exists():
            shutil.copy(library, root + library)
    for unit in pathlib.Path(PACKAGING, "systemd").glob("*.service"):
        shutil.copy(unit, f"{root}/usr/lib/systemd/system")
    pathlib.Path(root, "usr/share/shoal").mkdir(exist_ok=True)
    for script in pathlib.Path(PACKAGING, "systemd").glob("task-user*"):
        shutil.copy(script, f"{root}/usr/share/shoal")
    machine.write("/etc/shoal/web.toml", toml_text(SETTINGS))
    machine.write(f"/etc/systemd/system/{UNIT}.service.d/short.conf", DROP_IN)
    machine.run("mkdir /srv/1 /srv/2 && ln -s 1 /srv/current && systemctl daemon-reload")
    for verb in ("start", "reload"):
        with subprocess.Popen(machine.shell(f"systemctl {verb} {UNIT}")) as command:
            wait_until(lambda: "worker.before is running" in machine.says(f"systemctl show -p StatusText {UNIT}"), 20,
                       "the unit's status")
        check(command.returncode == 0, f"the {verb} has failed")
        machine.run("ln -sfn 2 /srv/current")
    machine.run(f"systemctl stop {UNIT}")
    journal = machine.says(f"journalctl -o cat -u {UNIT}")
    check("timed out" not in journal and "Failed with" not in journal, "systemd has cut something short")
    check("WorkingDirectory now leads to /srv/2" in journal, "the reload has not warned of its directory")


@test(seconds=180, home="long-deploys")
def test_systemd_waits_for_a_start_a_reload_and_a_stop_within_the_tasks_own_timeouts(scene):
    machine = Machine(f"{base_images('server')}/server", scene.path("machine"))
    try:
        outlast_the_units_timeouts(machine)
    finally:
        journal = machine.run(f"journalctl -o cat -u {UNIT}", fails=None).stdout
        pathlib.Path(scene.path("journal.log")).write_text(journal, encoding="utf-8")
        machine.end()
