"""Follows the guides that need systemd: runs their `sh` blocks on fresh machines and checks the output they show."""
import contextlib
import os
import re
import shlex
import subprocess

from rig import check, documents
from rig.platforms.machine import Machine


@contextlib.contextmanager
def fresh_machine(tree, package, folder, name):
    """Boots a machine that has the package's file in root's home directory."""
    # Machine names its cgroup after the tree, so machines that run at the same time need different names for it.
    alias = os.path.join(folder, name)
    os.symlink(tree, alias)
    machine = Machine(alias, f"{alias}.machine")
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
    for block, expected in documents.steps_of("docs/proxy.md"):
        run_step(machine, block.text, expected)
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
    places = {"test/deb runs it on the proxy machine": [proxy],
              "test/deb runs it on each application machine": [first, second],
              "test/deb runs it on the first application machine": [first]}
    token = ""
    for block, expected in documents.steps_of("docs/several-machines.md"):
        check(block.reason in places, f"docs/several-machines.md:{block.line} does not say where the block runs")
        for machine in places[block.reason]:
            output = run_step(machine, block.text.replace("YOUR-TOKEN", token), expected)
            if printed := re.match(r"shoal1_\S+", output):
                token = printed[0]
