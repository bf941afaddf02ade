"""Boots a Debian directory tree in new namespaces, with systemd as PID 1. This requires root."""
import os
import subprocess

from rig import AS_ROOT, Failure, check, wait_until

# This script mounts the guest's file systems and starts systemd. Writes go to an overlay, which is in memory unless the
# third argument names a directory for it.
BOOT = """
set -eu
tree=$1 root=$2 disk=${3:-$2}
mount -t tmpfs tmpfs "$root"
mkdir -p "$disk/upper" "$disk/work" "$root/root"
mount -t overlay -o "lowerdir=$tree,upperdir=$disk/upper,workdir=$disk/work" overlay "$root/root"
cd "$root/root"
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
for name in null zero full random urandom tty; do touch dev/$name; mount --bind /dev/$name dev/$name; done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=620 devpts dev/pts
mount -t tmpfs tmpfs dev/shm
ln -s pts/ptmx dev/ptmx
ip link set lo up
mkdir -p old
pivot_root . old
umount -l /old
exec env -i container=test PATH=/usr/sbin:/usr/bin /lib/systemd/systemd --unit=multi-user.target
"""


class Machine:
    def __init__(self, tree, folder, has_own_network=True, has_disk=False):
        """Boots the guest. If `has_own_network` is false, the guest shares the test's network, so the test should have
        its own network namespace. With `has_disk`, the guest's files outlast end(), and boot() starts it again."""
        self.tree, self.folder, self.has_own_network = tree, folder, has_own_network
        self.disk = os.path.join(folder, "disk") if has_disk else ""
        groups = subprocess.run(["findmnt", "-n", "-o", "TARGET", "-t", "cgroup2"], capture_output=True, text=True,
                                check=True).stdout.split()
        check(groups, "this kernel has no cgroup2 for systemd")
        self.group = os.path.join(groups[0], f"shoal-test-{os.getpid()}-{os.path.basename(tree)}")
        os.makedirs(os.path.join(folder, "root"))
        self.boot()

    def boot(self, seconds=60):
        os.mkdir(self.group)
        with open(os.path.join(self.folder, "console"), "wb") as console:
            # Join the cgroup before unsharing, so that it becomes the root of the guest's cgroup namespace.
            self.process = subprocess.Popen(
                [*AS_ROOT, "sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self.group,
                 "unshare", "--mount", "--propagation", "private", "--pid", "--fork", "--kill-child", "--uts",
                 *(["--net"] if self.has_own_network else []),
                 "--ipc", "--cgroup", "sh", "-c", BOOT, "sh", self.tree, os.path.join(self.folder, "root"), self.disk],
                stdin=subprocess.DEVNULL, stdout=console, stderr=subprocess.STDOUT)
        self.first = None
        wait_until(self.is_up, seconds, "systemd is up", every=0.1)

    def is_up(self):
        if self.process.poll() is not None:
            with open(os.path.join(self.folder, "console"), encoding="utf-8", errors="replace") as f:
                raise Failure(f"no systemd runs here: {f.read()[-2000:]}")
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children", encoding="ascii") as f:
            children = f.read().split()
        if not children:
            return False
        self.first = children[0]
        with open(f"/proc/{self.first}/comm", encoding="ascii") as f:
            if f.read().strip() != "systemd":
                return False
        return self.run("systemctl is-system-running", fails=None).stdout.strip() in ("running", "degraded")

    def shell(self, command):
        """Returns the argument list that runs a shell command in the guest."""
        return [*AS_ROOT, "nsenter", "--target", self.first, "--all", "env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
                "HOME=/root", "LC_ALL=C.UTF-8", "DEBIAN_FRONTEND=noninteractive", "sh", "-c", command]

    def run(self, command, fails=False, text=None, seconds=120):
        """Runs a shell command in the guest. Checks that the command fails if `fails` is True, or succeeds if `fails`
        is False. If `fails` is None, the exit code is not checked."""
        done = subprocess.run(self.shell(command), input=text, capture_output=True, text=True, timeout=seconds,
                              check=False)
        if fails is not None:
            check((done.returncode != 0) == fails, f"{command}: {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def says(self, command):
        return self.run(command).stdout.strip()

    def give(self, source, command):
        """Runs a shell command in the guest's file system, with the host's file `source` as its stdin."""
        with open(source, "rb") as f:
            subprocess.run(["nsenter", "--target", self.first, "--mount", "sh", "-c", command], stdin=f, check=True)

    def write(self, path, text, mode="644"):
        self.run(f"mkdir -p $(dirname {path}) && cat >{path} && chmod {mode} {path}", text=text)

    def end(self):
        self.process.kill()  # This also kills every process in the guest.
        self.process.wait()
        wait_until(self.is_gone, 20, "all processes have ended")

    def is_gone(self):
        for folder, _, _ in os.walk(self.group, topdown=False):
            try:
                os.rmdir(folder)
            except OSError:  # The cgroup still has processes.
                return False
        return True
