"""The static release as a file: its headers, its symbols and its code, read by binutils.

The program under test is one if it is static. SHOAL_STATIC_BIN_ARM64 names the one for arm64, which qemu runs.
"""
import os
import platform
import subprocess

from rig import SHOAL, Skip, check

MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
NATIVE = "arm64" if platform.machine() == "aarch64" else "amd64"


def is_static(program):
    """No interpreter is asked for in its program headers."""
    with open(program, "rb") as f:
        head = f.read(4096)
    first, size, count = (int.from_bytes(head[a:b], "little") for a, b in ((32, 40), (54, 56), (56, 58)))
    return all(int.from_bytes(head[at:at + 4], "little") != 3 for at in range(first, first + size * count, size))


class Release:
    def __init__(self, architecture, path):
        self.architecture, self.path, self.symbols = architecture, path, f"{path}.debug"
        self.emulator = [] if architecture == NATIVE else [f"qemu-{MACHINES[architecture]}-static"]

    def tool(self, name, *words):
        return subprocess.run([f"{MACHINES[self.architecture]}-linux-gnu-{name}", *words], capture_output=True,
                              text=True, check=True, timeout=50).stdout

    def functions(self):
        """(name, address, size) of each."""
        rows = (line.split(maxsplit=3) for line in self.tool("nm", "-C", "--print-size", self.symbols).splitlines())
        return [(row[3], int(row[0], 16), int(row[1], 16)) for row in rows if len(row) == 4 and row[2] in "tTW"]

    def function(self, name):
        """(address, size). The address is also its offset in the file."""
        found = [(address, size) for full, address, size in self.functions()
                 if full.startswith(f"{name}(") and full.endswith(")")]
        check(len(found) == 1, f"{len(found)} functions are called {name}")
        return found[0]


def releases():
    """This machine's first. Skips the test where the program under test is no release."""
    if not is_static(SHOAL):
        raise Skip("it needs a program built with -Dstatic=true")
    paths = {NATIVE: SHOAL}
    if "SHOAL_STATIC_BIN_ARM64" in os.environ:
        paths["arm64"] = os.environ["SHOAL_STATIC_BIN_ARM64"]
    return [Release(*each) for each in paths.items()]
