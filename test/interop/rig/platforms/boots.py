"""Boots a machine with many tasks, to check that each gets what is its own, and to time the boot.
test/package/deb calls it."""
import json

from rig import check, wait_until
from rig.platforms import bystander

CROWD = 130
BOOT_SECONDS_MAX = 600


def add_tasks(machine, count):
    machine.write("/usr/local/bin/worker", bystander.WORKER, "755")
    machine.run(f"""echo SHOAL_LOCAL=true >>/etc/shoal/shoal.env
for n in $(seq {count}); do
  printf 'role = "task"\\ntask.route = ["s%s.test"]\\nworker.command = ["/usr/local/bin/worker"]\\n' $n \\
    >/etc/shoal/s$n.toml
done
systemctl enable shoal-proxy $(seq -f shoal-task@s%g {count})""")


def timed_boot(machine):
    """Boots the machine again, and returns the seconds from systemd's start until its last job has ended."""
    machine.run("sync")
    machine.end()
    machine.boot(BOOT_SECONDS_MAX)
    began, ended = sorted(int(time) for time in machine.says(
        "systemctl show --value --property UserspaceTimestampMonotonic,FinishTimestampMonotonic").split())
    return (ended - began) / 1e6


def tasks_without_their_own(machine):
    """Counts the running tasks that share their user, or lack their directory."""
    pids = machine.says("systemctl show --property MainPID --value 'shoal-task@*'").split()
    rows = [line.split() for line in machine.says(
        f"for pid in {' '.join(pids)}; do echo $(ps -o uid= -p $pid) "
        "$(sed -zn s/^STATE_DIRECTORY=//p /proc/$pid/environ | tr -d '\\0'); done").splitlines()]
    users = [row[0] for row in rows if row]
    return sum(1 for row in rows if len(row) < 2 or users.count(row[0]) > 1)


def daemon_reloads(machine):
    return int(machine.says("journalctl -b -o cat _PID=1 | grep -c '^Reloading\\.' || true"))


def check_crowd(machine):
    add_tasks(machine, CROWD)
    machine.run("journalctl --rotate && journalctl --vacuum-time=1ms")
    timed_boot(machine)
    failed = tasks_without_their_own(machine)
    check(failed == 0, f"{failed} of {CROWD} tasks lack their own user or directory")
    check(daemon_reloads(machine) == 1, f"systemd was reloaded {daemon_reloads(machine)} times")
    wait_until(lambda: [token["tasks"] for token in json.loads(machine.says("shoal token list -o json"))["tokens"]]
               == [1] * CROWD, 120, "each task to use a token of its own")
    machine.run(f"curl -sf --retry 30 --retry-all-errors -H 'Host: s{CROWD}.test' http://127.0.0.1/")


def compare(boot, install_release):
    """Returns a table of the boots with the last release's package and with the one in root's home directory."""
    def install(machine):
        machine.run("systemctl disable --now haproxy && dpkg -i ~root/shoal_*.deb")

    lines = ["package  tasks  seconds  daemon-reloads  tasks without their own user or directory"]
    for count in (10, 100):
        for name, installer in (("released", install_release), ("new", install)):
            with boot(f"{name}-{count}") as machine:
                installer(machine)
                add_tasks(machine, count)
                machine.run("journalctl --rotate && journalctl --vacuum-time=1ms")
                seconds = timed_boot(machine)
                lines.append(f"{name:8} {count:5} {seconds:8.1f} {daemon_reloads(machine):15}  "
                             f"{tasks_without_their_own(machine)}")
    return "\n".join(lines)
