"""The programs of test/tools, for the tests of the deployment files."""
import os

from rig import Skip


def folder_of(name):
    """Where that set is installed. A test has no network, so run.py installs it before: see `needed_by`."""
    folder = os.environ.get(variable_of(name))
    if not folder:
        raise Skip(f"needs `test/tools {name}`, and so micromamba")
    return folder


def variable_of(name):
    return f"SHOAL_TEST_TOOLS_{name.upper()}"


def needed_by(module):
    """The sets that a file of tests names in its `TOOLS`."""
    return getattr(module, "TOOLS", ())
