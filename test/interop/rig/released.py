"""Finds and starts the binaries of earlier shoal releases, which the script test/setup/last-release builds."""
import os

from rig import Skip

LAST = "cb7de830"  # This is the commit of 1.0.0.


def program_of(commit):
    folder = os.environ.get("SHOAL_TEST_RELEASED")
    if not folder:
        raise Skip("SHOAL_TEST_RELEASED does not name the released programs")
    return os.path.abspath(os.path.join(folder, commit, "shoal"))


def start(shoal, program):
    shoal.binary = program
    return shoal.start()
