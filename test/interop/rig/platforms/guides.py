"""Follows the guides that need systemd: runs their `sh` blocks on fresh machines and checks the output they show."""
import contextlib
import json
import os
import re
import shlex
import subprocess

from rig import check, documents
from rig.platforms import bystander
from rig.platforms.bystander import Bystander, main_pid
from rig.platforms.machine import Machine

STARTS_TASK = "systemctl enable --now shoal-task@web"


@contextlib.contextmanager
def fresh_machine(tree, package, folder, name, has_disk=False):
    """Boots a machine that has the package's file in root's home directory."""
    # Machine names its cgroup after the tree, so machines that run at the same time need different names for it.
    alias = os.path.join(folder, name)
    os.symlink(tree, alias)
    machine = Machine(alias, f"{alias}.machine", has_disk=has_disk)
    try:
        machine.give(package, f"cat >~root/{os.path.basename(package)}")
        yield machine
    finally:
        machine.end()


def run_step(machine, commands, expected):
    """Runs the commands, checks that they print the expected lines in order, and returns their output."""
    # The machines reach no mirror. Their tree already has the Debian packages that the guides install.
    script = commands.replace("apt-get update\n", "")
    output = machine.run(f"cd && bash -e -o pipefail -c {shlex.quote(script)}").stdout
    missing = expected and documents.expected_in(output, expected)
    check(not missing, f"{commands}did not print {missing!r}:\n{output}")
    return output


def follow_one_server(machine):
    """Follows docs/proxy.md. The caller must have made a local authority stand in for Let's Encrypt."""
    second = None
    for block, expected in documents.steps_of("docs/proxy.md"):
        run_step(machine, block.text, expected)
        if second:
            second.check()
        elif STARTS_TASK in block.text:
            second = Bystander(machine, bystander.ROUTED)
    check(second, "docs/proxy.md starts no task")
    machine.run(f"curl -fsS --retry 30 --retry-delay 2 --retry-all-errors https://{bystander.HOST}/")
    machine.run("shoal doctor")


def connect(machines):
    """Puts the machines into one private network, with the addresses from 10.0.0.10 upwards."""
    def ip(machine, *commands):
        subprocess.run(["nsenter", "--target", machine.first, "--net", "ip", "-batch", "-"],
                       input="\n".join(commands), text=True, check=True)

    hub, *others = machines
    ip(hub, "link add eth0 type bridge")
    for number, machine in enumerate(others):
        ip(hub, f"link add port{number} type veth peer name eth0 netns {machine.first}",
           f"link set port{number} master eth0 up")
    for number, machine in enumerate(machines, 10):
        ip(machine, f"addr add 10.0.0.{number}/24 dev eth0", "link set eth0 up")


def follow_several_machines(proxy, first, second):
    """Follows docs/several-machines.md. The `not run` comment above each block names the machines that run it."""
    connect([proxy, first, second])
    places = {"test/package/deb runs it on the proxy machine": [proxy],
              "test/package/deb runs it on each application machine": [first, second],
              "test/package/deb runs it on the first application machine": [first]}
    token, other = "", None
    for block, expected in documents.steps_of("docs/several-machines.md"):
        check(block.reason in places, f"docs/several-machines.md:{block.line} does not say where the block runs")
        for machine in places[block.reason]:
            output = run_step(machine, block.text.replace("YOUR-TOKEN", token), expected)
            if printed := re.match(r"shoal1_\S+", output):
                token = printed[0]
        if other:
            other.check()
        # The guide's `shoal wait` counts the tasks of all services, so the second service starts after it.
        elif "shoal wait" in block.text:
            other = Bystander(first, has_token=True, proxy=proxy)
    check(other, "docs/several-machines.md does not wait for its tasks")


def as_worker(machine, name, command, fails=None):
    """Runs a shell command with the user and the mounts of the worker of shoal-task@NAME, and returns its output."""
    worker = machine.says(f"pgrep -o -P {main_pid(machine, f'shoal-task@{name}')}")
    uid = machine.says(f"ps -o uid= -p {worker}")
    done = machine.run(f"nsenter --target {worker} --mount setpriv --reuid {uid} --regid {uid} --clear-groups "
                       f"sh -c {shlex.quote(command)}", fails=fails)
    return done.stdout + done.stderr


def saved_token(machine, name):
    return machine.says(f"sed -n s/^SHOAL_UNIT_TOKEN=//p /var/lib/shoal-units/shoal-task@{name}.service.env")


def check_kept_apart(machine, name, other):
    """Checks that the worker of the service `name` can read no token, and cannot drain the service `other`."""
    found = as_worker(machine, name, "cat /proc/[0-9]*/environ /etc/shoal/*.env /var/lib/shoal-units/*")
    check("SHOAL_PORT=" in found, f"the worker of {name} cannot even read its own environment: {found}")
    check("shoal1_" not in found, f"the worker of {name} can read a token")

    def socket_of(service):
        pid = main_pid(machine, f"shoal-task@{service}")
        return re.search(r"@shoal/task\S+", machine.says(f"ss -Hxlp | grep 'pid={pid},'"))[0]

    node = json.loads(machine.says(f"shoal status -o json --control-socket {socket_of(other)}"))["name"]
    own = f"--control-socket {socket_of(name)}"
    as_worker(machine, name, f"shoal status {own}", fails=False)
    proxy_socket = re.search(r"@shoal/sidecar\S+|/run/shoal/\S+", machine.says("ss -Hxl"))[0]
    # The last way gives the worker its own token, as if that had leaked.
    token = f"SHOAL_TOKEN={saved_token(machine, name)}"
    for command in (f"shoal drain {node} {own}", f"shoal drain {node} --control-socket {socket_of(other)}",
                    f"shoal drain {node} --control-socket {proxy_socket}",
                    f"{token} shoal drain {node} --join 127.0.0.1"):
        as_worker(machine, name, command, fails=True)
    # Root's command differs only in its user, which shows that the others have failed for lack of rights.
    machine.run(f"shoal drain {node} --control-socket {proxy_socket} && shoal ready {node}")


def follow_security(machine):
    """Follows docs/security.md on a machine that has followed docs/proxy.md."""
    for block, expected in documents.steps_of("docs/security.md"):
        is_refused = expected and expected.text.startswith("shoal: ")
        run_step(machine, f"! {{ {block.text}}} 2>&1" if is_refused else block.text, expected)
    check_kept_apart(machine, "web", bystander.NAME)
    check_kept_apart(machine, bystander.NAME, "web")
    machine.run("curl -fsS --retry 10 --retry-all-errors https://app.example.com/")
