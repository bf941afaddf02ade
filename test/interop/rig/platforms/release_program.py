"""Inspects the headers, symbols and code of shoal's release binaries with binutils.

The binary under test counts as a release if it is statically linked. The variable SHOAL_STATIC_BIN_ARM64 may name an
additional arm64 binary, which runs under qemu."""
import os
import platform
import subprocess

from rig import SHOAL, Skip, check

MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}
NATIVE = "arm64" if platform.machine() == "aarch64" else "amd64"


def is_static(program):
    """Returns true if the ELF file has no PT_INTERP program header."""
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
        """Returns (name, address, size) for each function in the binary."""
        rows = (line.split(maxsplit=3) for line in self.tool("nm", "-C", "--print-size", self.symbols).splitlines())
        return [(row[3], int(row[0], 16), int(row[1], 16)) for row in rows if len(row) == 4 and row[2] in "tTW"]

    def function(self, name):
        """Returns the function's (address, size). The address is also the function's offset in the file."""
        found = [(address, size) for full, address, size in self.functions()
                 if full.startswith(f"{name}(") and full.endswith(")")]
        check(len(found) == 1, f"{len(found)} functions are called {name}")
        return found[0]

    def disassembly(self, address, size):
        return self.tool("objdump", "-d", f"--start-address={address}", f"--stop-address={address + size}", self.path)


def releases():
    """Returns the release binaries, with the native one first. Skips the test if the binary under test is not
    static."""
    if not is_static(SHOAL):
        raise Skip("it needs a program built with -Dstatic=true")
    paths = {NATIVE: SHOAL}
    if "SHOAL_STATIC_BIN_ARM64" in os.environ:
        paths["arm64"] = os.environ["SHOAL_STATIC_BIN_ARM64"]
    return [Release(*each) for each in paths.items()]
