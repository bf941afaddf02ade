"""Tests that each task's unit has a user, secrets and a directory for data of its own, on a machine that is upgraded
from a package in which all tasks had one user and no such directory. test/package/deb calls it."""
import os
import subprocess

from rig import check, wait_until

# The worker appends to a file in its state directory for each request, and answers whether that has worked.
WORKER = """#!/usr/bin/perl
use IO::Socket; $SIG{TERM} = sub { exit 0 };
my $listener = IO::Socket::INET->new_from_fd(3, "r+");
while (1) {
  my $client = $listener->accept or next;
  while (<$client>) { last if /^\\r?$/ }
  my ($directory) = split /:/, $ENV{STATE_DIRECTORY} // "/tmp";
  my $word = open(my $file, ">>", "$directory/data") ? "ok" : "no";
  print $client "HTTP/1.1 200 OK\\r\\nContent-Length: 2\\r\\nConnection: close\\r\\n\\r\\n$word";
  close $client;
}
"""
SHARING = ("web", "jobs")
ODD_NAMES = ("app.example.com", "app.example.com:api", "a" * 26, "a" * 27, "b" * 100, "task", "..")


def older(package, folder):
    """Returns the path of a copy of the package that has a lower version, and gives all tasks the same user."""
    root = os.path.join(folder, "older")
    subprocess.run(["dpkg-deb", "--raw-extract", package, root], check=True)
    subprocess.run(["sed", "-i", "s/^Version: .*/&~old/", f"{root}/DEBIAN/control"], check=True)
    template = f"{root}/usr/lib/systemd/system/shoal-task@.service"
    subprocess.run(["sed", "-i", "s/ shoal-task-user@%i.service//", template], check=True)
    subprocess.run(["dpkg-deb", "--root-owner-group", "-Znone", "--build", root, f"{folder}/older.deb"], check=True,
                   stdout=subprocess.DEVNULL)
    return f"{folder}/older.deb"


class Services:
    """Manages the task units of a machine. Each has a host name, a token and a password of its own."""

    def __init__(self, machine):
        self.machine, self.hosts = machine, {}

    def add(self, name, lines=""):
        host = self.hosts[name] = f"s{len(self.hosts)}.example.com"
        self.machine.write(f"/etc/shoal/{name}.toml",
                           'role = "task"\n[worker]\ncommand = ["/usr/local/bin/worker"]\nprobation = "0s"\n')
        token = self.machine.says(f"shoal token --route {host}")
        self.machine.write(f"/etc/shoal/{name}.env", f"SHOAL_TOKEN={token}\nPASSWORD=of-{name}\n", "600")
        if lines:
            self.edit(name, lines)

    def edit(self, name, lines):
        self.machine.write(f"/etc/systemd/system/shoal-task@{name}.service.d/override.conf", f"[Service]\n{lines}\n")

    def systemctl(self, verb, *names):
        """Applies the verb to the units, and checks that every running worker can still write its data."""
        self.machine.run(f"systemctl {verb} " + " ".join(f"shoal-task@{name}" for name in names))
        for name, host in self.hosts.items():
            if self.pid(name) != "0":
                ask = f"curl -sf -H 'Host: {host}' http://127.0.0.1/"
                answer = wait_until(lambda ask=ask: self.machine.run(ask, fails=None).stdout, 20, f"{name} to answer")
                check(answer == "ok", f"after the {verb} of {names}, {name} cannot write its data")

    def pid(self, name):
        return self.machine.says(f"systemctl show --property MainPID --value shoal-task@{name}")

    def directory(self, name):
        """Returns the value of STATE_DIRECTORY in the newest worker of the unit, or an empty string."""
        return self.machine.says(f"sed -zn s/^STATE_DIRECTORY=//p /proc/$(pgrep -n -P {self.pid(name)})/environ"
                                 ).rstrip("\0")

    def uid(self, name):
        return self.machine.says(f"ps -o uid= -p {self.pid(name)}")

    def readable_by(self, name, other):
        """Returns what the user of one unit can read of the environments of another's processes."""
        uid = self.uid(name)
        return self.machine.run(f"for pid in {self.pid(other)} $(pgrep -P {self.pid(other)}); do setpriv --reuid {uid} "
                                f"--regid {uid} --clear-groups cat /proc/$pid/environ; done", fails=None).stdout


def upgrade_running_units(services, package):
    machine = services.machine
    for name in SHARING:
        services.add(name, "StateDirectory=site")
    services.add("blog", "StateDirectory=blog")
    services.add("plain")
    services.systemctl("start", *SHARING, "blog", "plain")
    check("of-web" in services.readable_by("blog", "web"), "the older package already keeps the units apart")
    machine.run(f"apt-get install -y ~root/{os.path.basename(package)}")
    # A unit that runs cannot be given a directory, so its workers must not be told of one before the restart.
    data = "/var/lib/shoal-tasks/plain"
    for verb, of_plain in (("start", ""), ("reload", ""), ("restart", data), ("reload", data)):
        for name in (*SHARING, "blog", "plain"):
            services.systemctl(verb, name)
        found = [services.directory(name) for name in ("web", "blog", "plain")]
        check(found == ["/var/lib/site", "/var/lib/blog", of_plain], f"the directories after the {verb}: {found}")
    check(services.uid("web") == services.uid("jobs") != services.uid("blog"), "the users after the upgrade")
    check(not services.readable_by("blog", "web"), "a worker can read the environment of another service")


def start_new_units(services):
    # Without the drop-ins in /run, the machine is as it would be after a boot.
    services.systemctl("stop", *services.hosts)
    services.machine.run("rm -r /run/systemd/system/shoal-task@*")
    for name in ODD_NAMES:
        services.add(name)
    for name in ("one", "two"):
        services.add(name, "User=pair")
    for name in ("mail", "mail-jobs"):
        services.add(name, "StateDirectory=mail")
    services.machine.run("systemctl daemon-reload")
    # One transaction gives each unit a job before any user is chosen, as a boot does.
    wanted = " ".join(f"shoal-task@{name}.service" for name in services.hosts)
    services.machine.write("/etc/systemd/system/all.target", f"[Unit]\nWants={wanted}\n")
    services.machine.run("systemctl start all.target")
    services.systemctl("start", *services.hosts)
    by_user = {}
    for name in services.hosts:
        by_user.setdefault(services.uid(name), []).append(name)
    groups = sorted(names for names in by_user.values() if len(names) > 1)
    check(groups == [["mail", "mail-jobs"], ["one", "two"], list(SHARING)], by_user)
    check(services.machine.says("systemctl show --property User --value shoal-task@blog") == "shoal-blog", "the name")
    own = [services.directory(name) for name in (*ODD_NAMES, "one", "two")]
    check(len(set(own)) == len(own) and {os.path.dirname(path) for path in own} == {"/var/lib/shoal-tasks"}, own)
    check(services.directory("app.example.com") == "/var/lib/shoal-tasks/app.example.com", own)
    services.systemctl("stop", *ODD_NAMES, "one", "two", "mail", "mail-jobs")

    uid, pid = services.uid("blog"), services.pid("blog")
    services.machine.run(f"kill -9 {pid}")
    wait_until(lambda: services.pid("blog") not in ("0", pid), 20, "systemd to restart the unit")
    services.systemctl("start", "blog")
    check(services.uid("blog") == uid, "a crash has changed the user")
    check(not services.machine.says("systemctl list-units --failed --plain --no-legend 'shoal*'"), "a unit has failed")


def keep_data(services):
    """Changes the drop-in of a unit that has data in its default directory."""
    machine, data = services.machine, "/var/lib/shoal-tasks/plain"
    machine.run(f"useradd --system app && echo kept >{data}/mark")
    for lines in ("User=app", "User=app\nDynamicUser=no", "DynamicUser=no", ""):
        services.edit("plain", lines)
        machine.run("systemctl daemon-reload")
        services.systemctl("restart", "plain")
        check(services.directory("plain") == data and machine.says(f"cat {data}/mark") == "kept", f"with {lines}")
        machine.run(f"runuser -u nobody -- ls {data}/", fails=True)

    # The second unit starts first, as it may at a boot.
    services.add("helper", "StateDirectory=shoal-tasks/plain")
    services.systemctl("stop", "plain")
    machine.run("rm -r /run/systemd/system/shoal-task@plain.service.d && systemctl daemon-reload")
    for name in ("helper", "plain"):
        services.systemctl("start", name)
    check(services.uid("helper") == services.uid("plain"), "units that share the default directory have two users")
    check(machine.says("systemctl show --property User --value shoal-task@helper") == "shoal-plain", "the user's name")

    services.edit("plain", "StateDirectory=first second")
    machine.run("systemctl daemon-reload")
    services.systemctl("reload", "plain")
    check(services.directory("plain") == data, f"a reload has changed the directory to {services.directory('plain')}")
    services.systemctl("restart", "plain")
    check(services.directory("plain") == "/var/lib/first:/var/lib/second", services.directory("plain"))
    services.systemctl("restart", "helper")  # While it runs, a unit keeps the user that it has shared.
    check(services.uid("helper") != services.uid("plain"), "units that no longer share a directory have one user")
    wait_until(lambda: f"no longer gets {data}" in machine.says("journalctl -u shoal-task@plain"), 10, "the warning")
    services.edit("plain", "StateDirectory=")
    services.systemctl("stop", "helper")
    machine.run("systemctl daemon-reload")
    services.systemctl("restart", "plain")
    check(not services.directory("plain"), "an empty StateDirectory does not turn the directory off")

    machine.run("systemctl start shoal-task-user@proxy")
    check(machine.says("systemctl show --property StateDirectory --value shoal-task@proxy") == "shoal-tasks/proxy",
          "a task named proxy does not get a directory apart from the proxy's")


def link_copies(services):
    """Links three settings files to that of `shop`. Only one of these units is a copy of it."""
    machine, data = services.machine, "/var/lib/shoal-tasks/shop"
    for name in ("shop", "preview", "veteran"):
        services.add(name)
    services.systemctl("start", "shop", "veteran")
    services.systemctl("stop", "veteran")
    machine.run("cd /etc/shoal && ln -sf shop.env veteran.env && echo NUMBER=2 >shop-2.env && "
                "for name in shop-2 preview veteran; do ln -sf shop.toml $name.toml; done")
    services.hosts["shop-2"] = services.hosts["veteran"] = services.hosts["shop"]
    services.systemctl("start", "shop-2", "preview", "veteran")
    check(services.directory("shop-2") == data and services.uid("shop-2") == services.uid("shop"), "the copy is apart")
    variables = services.readable_by("shop-2", "shop-2")
    check("of-shop" in variables and "NUMBER=2" in variables, "the copy lacks the secrets, or its own variables")
    check("shop.env" in machine.says("shoal config check -o json -c /etc/shoal/shop-2.toml"), "the check lacks them")
    for name, own in (("preview", "routes or a token"), ("veteran", "files in /var/lib/shoal-tasks/veteran")):
        check(services.directory(name) == f"/var/lib/shoal-tasks/{name}", f"{name} has lost its directory")
        check(services.uid(name) != services.uid("shop"), f"{name} has the user of shop")
        wait_until(lambda name=name, own=own: own in machine.says(f"journalctl -u shoal-task@{name}"), 10, "a warning")
    machine.run(f"! grep -qz of-shop /proc/{services.pid('preview')}/environ")

    services.systemctl("stop", "shop", "shop-2", "preview", "veteran")
    machine.run("rm /etc/shoal/veteran.*")
    services.edit("shop", "User=app\nDynamicUser=no\nStateDirectory=shop")
    machine.run("systemctl daemon-reload")
    services.systemctl("start", "shop-2", "shop")
    check(services.directory("shop-2") == "/var/lib/shop" and services.uid("shop-2") == machine.says("id -u app"),
          "the copy does not follow the drop-in of shop")
    services.systemctl("stop", "shop", "shop-2")


def refuse_former_copy(services):
    machine, record = services.machine, "/var/lib/shoal-units/shoal-task@shop-2.service.shared"
    unlink = "sed -i s/nothing// /etc/shoal/shop-2.toml"
    machine.run(f"{unlink} && ! systemctl start shoal-task@shop-2")
    check(services.pid("shop-2") == "0", "the former copy runs without the application's data")
    wait_until(lambda: record in machine.says("journalctl -u shoal-task@shop-2"), 10, "the reason")
    machine.run("systemctl is-failed shoal-task-user@shop-2")
    machine.run("ln -sf shop.toml /etc/shoal/shop-2.toml")
    services.systemctl("start", "shop-2")
    check(services.directory("shop-2") == "/var/lib/shop", "the linked unit is no copy again")
    machine.run(f"{unlink} && cp /etc/shoal/shop.env /etc/shoal/shop-2.env && ! systemctl restart shoal-task@shop-2")
    machine.run(f"rm {record}")
    services.systemctl("start", "shop-2")
    check(services.directory("shop-2") == "/var/lib/shoal-tasks/shop-2", "the unit cannot be given data of its own")
    services.systemctl("stop", "shop-2")


def refuse_start_without_user(services):
    machine = services.machine
    services.add("late")
    machine.write("/etc/systemd/system/shoal-task-user@late.service.d/broken.conf",
                  "[Service]\nExecStartPre=/bin/test -e /run/mended\n")
    machine.run("systemctl daemon-reload && ! systemctl start shoal-task@late")
    check(services.pid("late") == "0", "the unit runs although its preparation has failed")
    machine.run("touch /run/mended")
    wait_until(lambda: services.pid("late") != "0", 30, "systemd to try again")
    services.systemctl("start", "late")
    check(services.directory("late") == "/var/lib/shoal-tasks/late", "the unit lacks its directory")


def keep_secrets_apart(services):
    machine = services.machine
    machine.run("echo DO_AUTH_TOKEN=v4lue >>/etc/shoal/shoal.env")
    said = machine.run("shoal doctor", fails=True).stdout
    check("DO_AUTH_TOKEN" in said and "proxy.env" in said and "v4lue" not in said, f"`shoal doctor` says {said}")
    machine.run("sed -i /DO_AUTH_TOKEN/d /etc/shoal/shoal.env")
    machine.write("/etc/shoal/proxy.env", "DO_AUTH_TOKEN=v4lue\n", "600")
    machine.run("systemctl restart shoal-proxy")
    services.systemctl("restart", "blog")
    machine.run("grep -qz v4lue /proc/$(systemctl show --property MainPID --value shoal-proxy)/environ")
    own = services.readable_by("blog", "blog")
    check("of-blog" in own and "v4lue" not in own, "a task gets the proxy's credential")
    check("shoal.env" not in machine.run("shoal doctor", fails=None).stdout, "`shoal doctor` still reports the file")


def check_units(machine, package, folder):
    """Yields a description of each step that passes. `machine` has the package's file in root's home directory."""
    machine.give(older(package, folder), "cat >/run/older.deb")
    machine.run("systemctl disable --now haproxy && apt-get install -y /run/older.deb")
    machine.run("echo SHOAL_LOCAL=true >>/etc/shoal/shoal.env")
    machine.write("/etc/shoal/proxy.toml", 'role = "proxy"\n[trust]\nrequire_token = true\n')
    machine.write("/usr/local/bin/worker", WORKER, "755")
    machine.run("systemctl start shoal-proxy")
    services = Services(machine)
    upgrade_running_units(services, package)
    yield "separates the users of running tasks at their next restart, except for those that share data"
    start_new_units(services)
    yield "gives each task a user and a directory of its own, whatever its name"
    keep_data(services)
    yield "keeps a task's data when its user changes, and leaves the choice to a drop-in that names a directory"
    link_copies(services)
    yield "gives a copy of a unit that unit's user, data and secrets, unless it has data or routes of its own"
    refuse_former_copy(services)
    yield "does not start a copy whose link has become a file, until the administrator has decided"
    refuse_start_without_user(services)
    yield "does not start a task whose user could not be chosen, and tries again"
    keep_secrets_apart(services)
    yield "keeps the proxy's secrets from the tasks"
    machine.run("apt-get purge -y shoal && grep -q kept /var/lib/shoal-tasks/plain/mark")
    yield "leaves the applications' data when it is purged"
