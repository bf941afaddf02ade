"""Uses nftables to partition members that all run on the loopback interface."""
import re
import subprocess

from rig import Failure, keeping

_GROUPS = (60001, 60002)


def side_of(number):
    """Returns a command prefix that puts a member on the even or odd side of the partition that `cut` creates.

    Each side has its own UNIX group ID, because the source address of a loopback connection does not identify the
    sender."""
    return [*keeping(), "--regid", str(_GROUPS[number % 2]), "--clear-groups", "--pdeathsig", "KILL"]


def nft(*rules):
    subprocess.run(["nft", "; ".join(rules)], check=True)


def cut(only=""):
    """Drops packets between even-numbered and odd-numbered members. If the nft expression `only` is given, only the
    packets that match it are dropped."""
    even, odd = ("{ " + ", ".join(f"127.0.{kind}.{n + 1}" for kind in (1, 2) for n in range(parity, 20, 2)) + " }"
                 for parity in (0, 1))
    nft("add table inet cut", "add chain inet cut out { type filter hook output priority 0; }",
        f"add rule inet cut out meta skgid {_GROUPS[0]} ip daddr {odd} {only} drop",
        f"add rule inet cut out meta skgid {_GROUPS[1]} ip daddr {even} {only} drop")


def heal():
    nft("delete table inet cut")


def until_all_answer(command):
    """Calls `command` up to three times, until all members have responded. In the larger test clusters, gossip
    randomly fails to deliver about one query in a few hundred to some member."""
    for attempt in (1, 2, 3):
        try:
            return command()
        except Failure as failure:
            if attempt == 3 or not re.search("[0-9]+/[0-9]+ nodes reported success|did not answer", str(failure)):
                raise
