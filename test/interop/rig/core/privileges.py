"""Runs the tests' programs without Linux capabilities, as shoal runs in production, even if root runs the tests.

Tests start shoal directly, through a shell or in a namespace. To cover all these cases, `drop_for_all_children`
replaces subprocess.Popen itself. A command keeps capabilities only if it is one of HOST_TOOLS, which set up the host,
or if it begins with `keeping(...)` or AS_ROOT."""
import functools
import os
import pathlib
import socket
import stat
import subprocess

from rig.core.checks import Skip
from rig.core.constants import ROOT, SHOAL

SETPRIV = "/usr/bin/setpriv"
AS_ROOT = [SETPRIV, "--"]  # This prefix keeps all capabilities, for programs such as a container engine.
NOBODY = 65534
HOST_TOOLS = ("ip", "mount", "nft", "ss", "umount")
NAMESPACE_TOOLS = ("nsenter", "unshare")  # These tools keep their capabilities, but the programs they run do not.
BITS = {"chown": 0, "dac_override": 1, "fowner": 3, "kill": 5, "setgid": 6, "setuid": 7, "net_bind_service": 10,
        "net_admin": 12, "sys_chroot": 18, "sys_ptrace": 19, "sys_admin": 21}


def capabilities_of(pid="self"):
    """Returns the process's permitted capabilities as a bit mask."""
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as f:
        return next(int(line.split()[1], 16) for line in f if line.startswith("CapPrm:"))


def need_capabilities(*names):
    if missing := [f"CAP_{name.upper()}" for name in names if not capabilities_of() >> BITS[name] & 1]:
        raise Skip(f"needs {', '.join(missing)}")


@functools.cache
def needed_for_the_checkout():
    """Returns the capabilities that a child needs to read the source tree and the binary. It needs none unless they are
    in another user's private directory, as with `sudo test/run` in a home directory."""
    folders = [folder.stat() for path in (f"{ROOT}/test", SHOAL) for folder in pathlib.Path(path).parents
               if folder.exists()]
    is_open = all(folder.st_uid == os.geteuid() or folder.st_mode & stat.S_IXOTH for folder in folders)
    return () if is_open else ("dac_override",)


def keeping(*names):
    """Returns a command prefix that keeps only the capabilities in `names`, and any needed to read the source tree.
    Skips the test if it lacks any of `names`."""
    need_capabilities(*names)
    if not capabilities_of():
        return []
    kept = "".join(f",+{name}" for name in (*names, *needed_for_the_checkout()))
    return [SETPRIV, "--inh-caps=-all", f"--bounding-set=-all{kept}"]


def as_user(uid=NOBODY):
    """Returns a command prefix that switches to the user `uid`. Skips the test if it lacks the capabilities to manage
    that user's processes and files."""
    need_capabilities("setuid", "setgid", "chown", "dac_override", "kill")
    return [*keeping(), f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "--pdeathsig=keep"]


def without_capabilities(argv):
    """Returns `argv` with setpriv inserted before the program, but after any nsenter or unshare. A command that runs
    setpriv or one of HOST_TOOLS is returned unchanged."""
    for at, word in enumerate(map(os.fsdecode, argv)):
        if word == SETPRIV or word in HOST_TOOLS:
            break
        if word not in NAMESPACE_TOOLS and not word.startswith("-"):
            return [*argv[:at], *keeping(), *argv[at:]]
    return argv


class UnprivilegedPopen(subprocess.Popen):
    def __init__(self, args, shell=False, **options):
        super().__init__(without_capabilities(["/bin/sh", "-c", args] if shell else args), **options)
        self.args = args


def drop_for_all_children():
    subprocess.Popen = UnprivilegedPopen


def can_abort_connections():
    """Returns true if the kernel lets us reset a connection with `ss -K`. A sidecar with CAP_NET_ADMIN uses the same
    mechanism."""
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.create_connection(listener.getsockname()):
        port = listener.getsockname()[1]
        closed = subprocess.run(["ss", "-K", "-n", "dst", "127.0.0.1", "dport", "=", str(port)], capture_output=True,
                                text=True, timeout=10, check=False)
    return f":{port}" in closed.stdout
