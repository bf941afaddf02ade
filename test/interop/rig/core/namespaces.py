"""Gives a test its own network and mount namespaces."""
import contextlib
import os
import subprocess

from rig.core.checks import Skip
from rig.core.processes import libc

_CLONE_NEWNET = 0x40000000
_CLONE_NEWNS = 0x00020000
# A shoal that runs as root stores its state here, unless its settings name another directory.
MACHINE_STATE = "/var/lib/shoal"
# shoal puts its control socket here by default, and commands look here for a shoal to ask.
MACHINE_SOCKETS = "/run/shoal"


def need_namespaces(*flags):
    """Skips the test where unshare(1) may not make these namespaces, as in a container without privileges."""
    if subprocess.run(["unshare", *flags, "true"], capture_output=True, check=False).returncode != 0:
        raise Skip(f"`unshare {' '.join(flags)}` is not permitted")


def own_network(addresses=()):
    """Moves the test and its future children into a new network namespace, so that its firewall rules affect no other
    test. The only interface is loopback, which also gets `addresses`.

    Skips the test if it lacks permission. Call this before starting any thread."""
    if libc.unshare(_CLONE_NEWNET) != 0:
        raise Skip("a network namespace is not permitted")
    for words in [["link", "set", "lo", "up"], *[["addr", "add", a, "dev", "lo"] for a in addresses]]:
        subprocess.run(["ip", *words], check=True)


def own_host():
    """Moves the test into a new network namespace that looks like an ordinary host. It has an eth0 and a default route,
    but no connection to the outside. If that is not permitted, the test stays in the machine's network."""
    if libc.unshare(_CLONE_NEWNET) != 0:
        return
    # Since Linux 6.1, this sysctl gives child namespaces their own TCP hash table, so we unshare a second time. The
    # global table holds the closed connections of all tests, which slows each read of /proc/net/tcp or sock_diag.
    with contextlib.suppress(OSError), open("/proc/sys/net/ipv4/tcp_child_ehash_entries", "w", encoding="ascii") as f:
        f.write("4096")
    libc.unshare(_CLONE_NEWNET)
    subprocess.run(["ip", "-batch", "-"], text=True, check=True, input="""link set lo up
        link add eth0 type veth peer name nowhere
        link set nowhere up
        link set eth0 up
        address add 10.99.0.2/24 dev eth0
        route add default via 10.99.0.1
    """)


def own_tmpfs(folder, *options):
    """Mounts an empty tmpfs on `folder` that only this test and its children see.

    Skips the test if it lacks permission. Call this before starting any thread."""
    if libc.unshare(_CLONE_NEWNS) != 0:
        raise Skip("a mount namespace is not permitted")
    for words in (["--make-rprivate", "/"], ["-t", "tmpfs", *options, "tmpfs", folder]):
        if subprocess.run(["mount", *words], check=False).returncode != 0:
            raise Skip("mounting is not permitted")


def hide_machine_state():
    """Keeps the test from reading or changing what a real shoal on this machine has stored, and from finding the
    control sockets of that shoal or of another test, if that is permitted."""
    if os.path.isdir(MACHINE_STATE):
        with contextlib.suppress(Skip):
            own_tmpfs(MACHINE_STATE)
    with contextlib.suppress(OSError, Skip):
        os.makedirs(MACHINE_SOCKETS, exist_ok=True)
        own_tmpfs(MACHINE_SOCKETS, "-o", "mode=755")


def own_run_directory():
    """Gives the test a private /run, and a network namespace to make its abstract UNIX sockets private too."""
    own_network()
    own_tmpfs("/run")
