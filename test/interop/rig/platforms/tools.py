"""Locates the third-party programs, such as Nomad, that the script test/setup/tools installs."""
import os

from rig import Skip


def folder_of(name):
    """Returns the directory of the tool set `name`. Tests have no network, so run.py installs the sets in advance."""
    folder = os.environ.get(variable_of(name))
    if not folder:
        raise Skip(f"needs `test/setup/tools {name}`, and so micromamba or npm")
    return folder


def variable_of(name):
    return f"SHOAL_TEST_TOOLS_{name.upper()}"


def needed_by(module):
    """Returns the tool sets that a test module lists in its `TOOLS` variable."""
    return getattr(module, "TOOLS", ())
