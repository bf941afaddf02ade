"""A network and mounts of the test's own."""
import contextlib
import subprocess

from rig.core.checks import Skip
from rig.core.processes import libc

_CLONE_NEWNET = 0x40000000
_CLONE_NEWNS = 0x00020000


def need_namespaces(*flags):
    """Skips the test where unshare(1) may not make these namespaces, as in a container without privileges."""
    if subprocess.run(["unshare", *flags, "true"], capture_output=True, check=False).returncode != 0:
        raise Skip(f"`unshare {' '.join(flags)}` is not permitted")


def own_network(addresses=()):
    """This test, and all that it starts from now on, in a network namespace of its own that dies with it: nothing but a
    loopback with further addresses, and firewall rules that nobody else feels. Skips the test without permission. To be
    called before any thread is started."""
    if libc.unshare(_CLONE_NEWNET) != 0:
        raise Skip("a network namespace is not permitted")
    for words in [["link", "set", "lo", "up"], *[["addr", "add", a, "dev", "lo"] for a in addresses]]:
        subprocess.run(["ip", *words], check=True)


def own_host():
    """As `own_network`, with an interface and a default route that lead nowhere: like this machine, but without the
    sockets of the tests beside it. Where that is not permitted, the test shares the machine's network."""
    if libc.unshare(_CLONE_NEWNET) != 0:
        return
    # A namespace made from this one gets a TCP table of its own (Linux 6.1). The machine's holds the closed connections
    # of every load, and each look at /proc/net/tcp or sock_diag would walk through them.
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
    """An empty file system over the folder, seen by this test and what it starts alone. Skips the test without
    permission. To be called before any thread is started."""
    if libc.unshare(_CLONE_NEWNS) != 0:
        raise Skip("a mount namespace is not permitted")
    for words in (["--make-rprivate", "/"], ["-t", "tmpfs", *options, "tmpfs", folder]):
        if subprocess.run(["mount", *words], check=False).returncode != 0:
            raise Skip("mounting is not permitted")


def own_run_directory():
    """/run and the abstract names for this test alone."""
    own_network()
    own_tmpfs("/run")
