"""Members on one loopback that are cut into two sides."""
import re
import subprocess

from rig import Failure, keeping

_GROUPS = (60001, 60002)


def side_of(number):
    """Words before a command that put it on one of two sides, for `cut`: the sides are groups, because a stream from
    one address of a loopback to another does not tell where it came from."""
    return [*keeping(), "--regid", str(_GROUPS[number % 2]), "--clear-groups", "--pdeathsig", "KILL"]


def nft(*rules):
    subprocess.run(["nft", "; ".join(rules)], check=True)


def cut(only=""):
    """Between members of even and of odd numbers. `only`: a match of nft."""
    even, odd = ("{ " + ", ".join(f"127.0.{kind}.{n + 1}" for kind in (1, 2) for n in range(parity, 20, 2)) + " }"
                 for parity in (0, 1))
    nft("add table inet cut", "add chain inet cut out { type filter hook output priority 0; }",
        f"add rule inet cut out meta skgid {_GROUPS[0]} ip daddr {odd} {only} drop",
        f"add rule inet cut out meta skgid {_GROUPS[1]} ip daddr {even} {only} drop")


def heal():
    nft("delete table inet cut")


def until_all_answer(command):
    """As an operator has to: a question that by chance is gossiped past somebody (one in some hundred, with this many
    members) is asked again before the next step."""
    for attempt in (1, 2, 3):
        try:
            return command()
        except Failure as failure:
            if attempt == 3 or not re.search("[0-9]+/[0-9]+ nodes reported success|did not answer", str(failure)):
                raise
