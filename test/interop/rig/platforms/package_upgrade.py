"""Upgrades machines from the package of the last release, under load, and reboots them. Their clusters have no gossip
key, so they depend on what the package writes. test/package/deb calls it."""
import json
import os
import re
import shutil
import subprocess

from rig import ROOT, check, wait_until
from rig.platforms import guides, neighbours

LAST_RELEASE = "cb7de830"
HOSTS = ("app.example.com", "unknown.example.com")


def released_package(program, folder):
    """Packages the released `program` with its own release's scripts and units, and returns the file's path."""
    tree = os.path.join(folder, LAST_RELEASE)
    os.makedirs(f"{tree}/program")
    files = subprocess.run(["git", "-C", ROOT, "archive", LAST_RELEASE], stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-x", "-C", tree], input=files, check=True)
    shutil.copy(program, f"{tree}/program/shoal")
    shutil.copy(f"{tree}/LICENSE", f"{tree}/program/LICENSE.third-party")
    return subprocess.run([f"{tree}/packaging/deb/build", f"{tree}/program/shoal", tree], stdout=subprocess.PIPE,
                          text=True, check=True, env={**os.environ, "SOURCE_DATE_EPOCH": "1"}).stdout.strip()


def install_release(machine, program, package):
    # The release was built for the tests, and is not static.
    for library in re.findall(r"=> (\S+)", subprocess.run(["ldd", program], stdout=subprocess.PIPE, text=True,
                                                          check=True).stdout):
        machine.give(library, f"[ -e {library} ] || cat >{library}")
    machine.give(package, "cat >/run/released.deb")
    machine.run("systemctl disable --now haproxy && dpkg -i /run/released.deb")
    machine.write("/srv/hello/index.html", "hello\n")


def add_task(machine, name, seed, lines=""):
    machine.write(f"/etc/shoal/{name}.toml", f"""role = "task"
gossip.join = ["{seed}"]
worker.command = ["python3", "-m", "http.server", "{{port}}", "--directory", "/srv/hello"]
{lines}
""")
    machine.run(f"systemctl enable --now shoal-task@{name}")


def wait_in_doubt(machine):
    wait_until(lambda: "port is in doubt" in machine.says("journalctl -b -u shoal-task@doubt"), 60, "the doubt")


def add_task_in_doubt(machine):
    """Starts a task whose worker opens a second port soon after the first."""
    serve = "python3 -m http.server --directory /srv/hello"
    machine.write("/etc/shoal/doubt.toml", f"""role = "task"
gossip.join = ["127.0.0.1"]
task.route = ["doubt.example.com"]
worker.command = ["sh", "-c", "{serve} 9001 & sleep 8; exec {serve} 9002"]
""")
    machine.run("systemctl enable --now shoal-task@doubt")
    wait_in_doubt(machine)


def start_proxy(machine):
    machine.run("sed -i 's/^#domains/domains/' /etc/shoal/proxy.toml && systemctl enable --now shoal-proxy")


def wait_serving(proxy):
    for host in HOSTS:
        ask = f"curl -sf -m 5 -H 'Host: {host}' http://127.0.0.1/"
        wait_until(lambda ask=ask: proxy.run(ask, fails=None).stdout == "hello\n", 60, f"{host} to be served")


def states_at(proxy):
    done = proxy.run("shoal servers -o json", fails=None)
    return ["unknown"] if done.returncode else [row["state"] for row in json.loads(done.stdout)["servers"]]


def upgrade_under_load(proxy, machines, start_load):
    """Upgrades the machines in turn, reloads the last one's running tasks, and returns what the package has said."""
    wait_serving(proxy)
    loads, said = [start_load(proxy, f"-H 'Host: {host}' http://127.0.0.1/") for host in HOSTS], ""
    try:
        for machine in machines:
            said += machine.run("dpkg -i ~root/shoal_*.deb").stderr
            wait_until(lambda: all(state == "serving" for state in states_at(proxy)), 60, "all tasks to be back")
        machines[-1].run("systemctl reload shoal-task@web shoal-task@rest")
    finally:
        codes = [code for load in loads for code in load.end()]
    check(len(codes) > 50 and set(codes) == {"200"}, f"{len(codes)} requests: {set(codes)}; the package said {said}")
    return said


def reboot(machines):
    for machine in machines:
        machine.end()
        machine.boot()


def add_public_addresses(machines):
    for number, machine in enumerate(machines, 10):
        machine.run(f"ip address add 203.0.113.{number}/24 dev eth0")


def upgrade_one_server(boot, install, start_load):
    with boot("alone") as server:
        guides.connect([server])
        install(server)
        server.run("echo SHOAL_REQUIRE_TOKENS=true >>/etc/shoal/shoal.env")
        start_proxy(server)
        add_task(server, "web", "127.0.0.1", f'task.route = ["{HOSTS[0]}"]')
        add_task(server, "rest", "localhost")
        add_task_in_doubt(server)
        said = upgrade_under_load(server, [server], start_load)
        written = sorted(re.findall(r"added (\w+)=\S* to /etc/shoal/(\w+)", said))
        check(written == [("SHOAL_REQUIRE_TOKENS", name) for name in ("doubt", "proxy", "rest", "web")] +
              [("SHOAL_TASK_REFUSE_UNSAFE_PORT", "doubt")], f"it said {said}")
        check(server.says("ss -Hltn 'sport = 7946'").split()[3] == "127.0.0.1:7946", "the proxy is still open")
        check("from the next boot on" in said, f"it said {said}")
        check("no tokens yet" in server.run("shoal doctor", fails=True).stdout, "`shoal doctor` misses the open door")
        server.run("systemctl restart shoal-task@web && systemctl restart shoal-proxy")
        wait_serving(server)
        reboot([server])
        wait_serving(server)
        check("no tokens" not in server.run("shoal doctor", fails=None).stdout, "the boot has not begun the protection")
        neighbours.check_shut_out(server, "rest", HOSTS[0])
        wait_serving(server)
        wait_in_doubt(server)
        server.run("curl -sf --retry 5 -H 'Host: doubt.example.com' http://127.0.0.1/")
    yield "is upgraded from the last release on one server, and keeps its tasks apart from the next boot on"


def upgrade_copied_units(boot, install, start_load):
    with boot("copied") as server:
        install(server)
        server.run("cp /usr/lib/systemd/system/shoal-task@.service /usr/lib/systemd/system/shoal-proxy.service "
                   "/etc/systemd/system && systemctl daemon-reload && echo SHOAL_LOCAL=true >>/etc/shoal/shoal.env")
        start_proxy(server)
        add_task(server, "web", "127.0.0.1", f'task.route = ["{HOSTS[0]}"]')
        add_task(server, "rest", "127.0.0.1")
        server.run("chown daemon /etc/shoal/rest.toml")
        said = upgrade_under_load(server, [server], start_load)
        check("shoal-task@rest.service would not start" in said and "web.service would" not in said, f"it said {said}")
        server.run("chown root /etc/shoal/rest.toml")
        server.run(re.search(r"or run `(.*?)`", server.run("shoal doctor", fails=True).stdout)[1])
        wait_serving(server)
        wait_until(lambda: server.says("shoal token list").count("unit:") == 2, 60, "both tasks to have a token")
        neighbours.check_shut_out(server, "rest", HOSTS[0])
    yield "is upgraded with copies of the last release's units, and begins its protection with doctor's command"


def upgrade_public_server(boot, install, start_load):
    with boot("rented") as server:
        guides.connect([server])
        add_public_addresses([server])
        server.run("ip route add default via 203.0.113.1")
        install(server)
        start_proxy(server)
        add_task(server, "web", "127.0.0.1", f'task.route = ["{HOSTS[0]}"]')
        add_task(server, "rest", "127.0.0.1")
        said = upgrade_under_load(server, [server], start_load)
        check("added" not in said, f"it said {said}")
    yield "is upgraded from the last release on a server with a public address, and needs no setting"


def upgrade_two_hosts(boot, install, start_load):
    with boot("edge") as proxy, boot("remote") as other:
        machines = [proxy, other]
        guides.connect(machines)
        add_public_addresses(machines)
        for machine in machines:
            install(machine)
            machine.run("sed -i /PUBLIC_NEEDS_KEY/d /etc/shoal/shoal.env")  # So it is after an upgrade from 0.1.0.
        proxy.run("ip route add default via 10.0.0.1")
        start_proxy(proxy)
        add_task(other, "web", "10.0.0.10", f'task.route = ["{HOSTS[0]}"]')
        add_task(other, "rest", "203.0.113.10")
        said = upgrade_under_load(proxy, machines, start_load)
        check(re.search(r"SHOAL_GOSSIP_ALLOW=\S+203.0.113.11\S* to /etc/shoal/proxy.env", said), f"it said {said}")
        # The units wait for network-online.target, but a guest gets its network only after it has booted.
        units = {proxy: "shoal-proxy", other: "shoal-task@web shoal-task@rest"}
        for machine in machines:
            machine.run(f"systemctl disable {units[machine]}")
        reboot(machines)
        guides.connect(machines)
        add_public_addresses(machines)
        for machine in machines:
            machine.run(f"systemctl start {units[machine]}")
        wait_serving(proxy)
        other.run("ip address add 203.0.113.99/24 dev eth0 && shoal members --join 203.0.113.10")
        other.run("ip route replace 203.0.113.10 dev eth0 src 203.0.113.99")
        other.run("shoal members --join 203.0.113.10", fails=True)
    yield "is upgraded from the last release on two hosts without a key, and keeps only their members after a reboot"


def release_installer(folder):
    """Returns a function that installs the last release's package on a machine."""
    built = subprocess.run([os.path.join(ROOT, "test/setup/last-release")], stdout=subprocess.PIPE, text=True,
                           check=True)
    program = os.path.join(built.stdout.splitlines()[-1], LAST_RELEASE, "shoal")
    package = released_package(program, folder)
    return lambda machine: install_release(machine, program, package)


def check_upgrades(boot, folder, start_load):
    """Yields a description of each upgrade that has worked. `boot` returns a fresh machine with the new package."""
    install = release_installer(folder)
    for upgrade in (upgrade_one_server, upgrade_copied_units, upgrade_public_server, upgrade_two_hosts):
        yield from upgrade(boot, install, start_load)
