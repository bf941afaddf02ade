"""Creates the Debian root file systems from which a Machine boots. This requires root and debootstrap."""
import os
import subprocess

PACKAGES = ["systemd-sysv", "haproxy", "procps", "curl", "openssl", "lego", "pebble", "ca-certificates", "python3",
            "iproute2"]
DJANGO_PACKAGES = ["python3-django", "libjs-jquery", "gunicorn", "nginx", "sqlite3", "dbus"]


def install(tree, packages):
    """Installs packages into `tree` without starting their services, which would run on the host."""
    policy = os.path.join(tree, "usr/sbin/policy-rc.d")
    with open(policy, "w", encoding="ascii") as f:
        f.write("#!/bin/sh\nexit 101\n")
    os.chmod(policy, 0o755)
    try:
        subprocess.run(["unshare", "--mount", "--propagation", "private", "sh", "-c",
                        'mount -t proc proc "$0/proc" && exec chroot "$0" "$@"', tree,
                        "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-qq", "install", "-y",
                        "--no-install-recommends", *packages], check=True, stdout=subprocess.DEVNULL)
    finally:
        os.remove(policy)


def with_packages(tree, packages):
    """Installs those of the packages that `tree` lacks, and returns `tree`."""
    missing = [name for name in packages if not os.path.isdir(f"{tree}/usr/share/doc/{name}")]
    if missing:
        install(tree, missing)
    return tree


def tree_of(suite, tree):
    """Creates a Debian root file system at `tree` unless it exists, installs missing PACKAGES, and returns `tree`."""
    if not os.path.isdir(tree):
        os.makedirs(os.path.dirname(tree), exist_ok=True)
        subprocess.run(["debootstrap", "--variant=minbase", f"--include={','.join(PACKAGES)}", suite, f"{tree}.new"],
                       check=True, stdout=subprocess.DEVNULL)
        os.rename(f"{tree}.new", tree)
    return with_packages(tree, PACKAGES)


def copy_with(tree, name, packages):
    """Returns a copy of `tree` that also has the packages of one guide. The other tests must work without them."""
    copy = f"{tree}-{name}"
    if not os.path.isdir(copy):
        subprocess.run(["rm", "-rf", f"{copy}.new"], check=True)
        subprocess.run(["cp", "-a", tree, f"{copy}.new"], check=True)
        os.rename(f"{copy}.new", copy)
    return with_packages(copy, PACKAGES + packages)
