"""Tests the commands that shoal's messages suggest when it uses etcd without gossip. Also tests the manual's steps for
replacing a controller, which is a program that writes haproxy.cfg from the keys in etcd."""
import os
import pathlib
import re
import shlex
import subprocess

from rig import (PROGRAMS, PYTHON, ROOT, SHOAL, WORKER, Failure, check, children_of, documents, etcd, free_port,
                 http_get, own_network, own_tmpfs, servers_in, test, wait_until)
from rig.clients import Load
from rig.etcd_members import wait_all_serve, wait_there


def typed(command):
    """Runs a shoal command line, which has to find the control socket by itself. Returns (exit code, output)."""
    done = subprocess.run([SHOAL, *shlex.split(command)[1:]], capture_output=True, text=True, check=False, timeout=20)
    return done.returncode, done.stdout + done.stderr


def refusal(shoal, *words):
    try:
        shoal.command(*words)
    except Failure as failure:
        return str(failure).partition("ended with 1: ")[2]
    raise Failure(f"{shoal.name} has taken {words}")


@test(seconds=90)
def test_with_etcd_alone_the_command_that_a_sidecar_names_drains_a_task_everywhere(scene):
    own_network()
    own_tmpfs("/run")
    cluster = etcd.Cluster(scene)
    haproxies = [scene.haproxy(name=f"haproxy{i}") for i in (1, 2)]
    proxy, _ = [scene.sidecar(h, name=f"proxy-of-{h.name}", more=cluster.settings()) for h in haproxies]
    foreign, tasks = etcd.Backend(cluster, "foreign"), []
    os.mkdir("/run/shoal")
    # Both tasks put their control sockets in /run/shoal, where commands search by default.
    for number, value in enumerate(("address", "json"), 1):
        more = {**cluster.settings(value=value), "control": {"socket": f"/run/shoal/task-{number}.sock"}}
        tasks.append(scene.task((), f"web-{value}", more=more))
    for task in tasks:
        task.key = etcd.PREFIX + task.name
        task.port = int(re.search(r"\.\d+:(\d+)", wait_there(cluster, task)).group(1))
    wait_all_serve(haproxies, foreign, *tasks)

    def follow(*words):
        # While the sockets are hidden, the tasks seem to run on another host.
        os.rename("/run/shoal", "/run/hidden")
        command = re.search(r"run `(shoal .*?)` on", refusal(proxy, *words)).group(1)
        os.rename("/run/hidden", "/run/shoal")
        check(typed(command) == (0, ""), f"{command} fails")

    def server_of(who):
        return next(server.name for server in haproxies[0].servers() if server.port == who.port and server.in_rotation)

    for task, other in (tasks, reversed(tasks)):
        for words in (("drain", task.name), ("maint", None)):
            follow(words[0], words[1] or server_of(task))
            wait_all_serve(haproxies, foreign, other)
            follow("ready", task.name)
            wait_all_serve(haproxies, foreign, *tasks)
    first = tasks[0]
    proxy.command("drain", server_of(first))
    wait_all_serve(haproxies, foreign, tasks[1])
    proxy.command("ready", first.name)
    wait_all_serve(haproxies, foreign, *tasks)
    check(f'this task is "{first.name}"' in refusal(first, "drain", "other"), "it speaks of members")
    check("registered in etcd" in first.command("explain", first.name), "it calls itself stopping")
    check("gossip is off" in proxy.command("status"), "it speaks of a cluster")
    follow("drain", first.name, "--stop")
    check(first.wait(30) == 0, "it has not stopped well")
    by_hand = re.search(r"`(set server .*?)`", refusal(proxy, "drain", "foreign")).group(1)
    for haproxy in haproxies:
        haproxy.tell(by_hand)
    wait_until(lambda: '"by_hand":true' in proxy.command("servers", "foreign", "-o", "json"), 10, "it is left so")
    wait_all_serve(haproxies, tasks[1])


CONTROLLERS_FILE = """global
    maxconn 1000
defaults
    mode http
    timeout connect 2s
    timeout client 30s
    timeout server 30s
frontend www
    bind 127.0.0.1:{port}
    default_backend web
backend web
    balance roundrobin
    # servers
"""
CONFIG, SOCKET = "/etc/haproxy/haproxy.cfg", "/var/run/haproxy/admin.sock"
SERVER_LINE = r"(?m)^ +server .*\n"
RELOAD = f"haproxy -D -f {CONFIG} -p /run/haproxy.pid -sf $(cat /run/haproxy.pid)"


def manual_section(heading):
    """Returns the text under `heading`, and its code blocks by language, with continued lines joined."""
    page = documents.text_of("docs/etcd.md")
    section = page.partition(f"## {heading}\n")[2].partition("\n## ")[0]
    return section, {block.language: block.text.replace("\\\n", "") for block in documents.read(section)[0]}


def exchange_as_the_manual_says(scene, heading, keeps_servers=True):
    """Replaces a controller by following the steps under `heading`, and then adds a task."""
    section, blocks = manual_section(heading)
    own_network()
    for folder in ("/run", "/etc/haproxy"):
        own_tmpfs(folder)
    cluster, port = etcd.Cluster(scene), free_port()
    etcd.Backend(cluster, "old")
    wait_until(cluster.get, 15, "the backend's key")
    pathlib.Path(scene.path("theirs")).write_text(CONTROLLERS_FILE.format(port=port), encoding="ascii")
    controller = scene.run("controller", [PYTHON, os.path.join(PROGRAMS, "etcd_controller.py"), "--etcd",
                                          cluster.endpoints[0], "--template", scene.path("theirs"), "--config", CONFIG])

    def served_by(name):
        try:
            return name in http_get(port)[2]
        except OSError:
            return False

    def start(name, command, *more):
        env = {"PATH": os.environ["PATH"], "SHOAL_ETCD_ENDPOINTS": cluster.endpoints[0],
               "SHOAL_GOSSIP_ENABLED": "false"}
        return scene.run(name, [SHOAL, *[w for w in shlex.split(command)[1:] if w != "./server"], *more], env=env)

    wait_until(lambda: served_by("old"), 15, "the controller's HAProxy serves")
    theirs, = children_of(controller.pid)
    pathlib.Path("/run/haproxy.pid").write_text(str(theirs), encoding="ascii")
    controller.stop(10)
    for command in re.findall(r"`((?:mkdir|cp) .*?)`", section):
        subprocess.run(shlex.split(command), cwd=ROOT, check=True)
    command = blocks["sh"]
    in_global, in_backend = blocks["cfg"].split("backend web\n")
    text = pathlib.Path(CONFIG).read_text(encoding="ascii").replace("global\n", in_global)
    template = re.search(r"--haproxy-template (\S+)", command)
    text = text if keeps_servers else re.sub(SERVER_LINE, "", text)
    edited = pathlib.Path(template.group(1) if template else CONFIG)
    edited.write_text(text + in_backend, encoding="ascii")
    load = Load(port, seconds=50, clients=1, pause_ms=20)
    if template:
        pathlib.Path(scene.path("sidecar.toml")).write_text(
            f'[haproxy]\nreload_command = ["sh", "-c", "{RELOAD}"]\n', encoding="ascii")
        start("sidecar", command, "-c", scene.path("sidecar.toml"))
    else:
        start("sidecar", command)
        subprocess.run(RELOAD, shell=True, check=True, timeout=20)
    wait_until(lambda: re.search(r"(?m)^old .* serving ", typed("shoal servers")[1]), 20, "its server", every=0.2)
    edited.write_text(re.sub(SERVER_LINE, "", edited.read_text(encoding="ascii")), encoding="ascii")
    if not template:
        subprocess.run(RELOAD, shell=True, check=True, timeout=20)
    wait_until(lambda: [s.name[:6] for s in servers_in(SOCKET, "web") or [] if s.in_rotation] == ["shoal-"], 20,
               "HAProxy has the sidecar's server alone", every=0.1)
    _, task_blocks = manual_section("Replace a server's own registration")
    start("task", task_blocks["sh"], PYTHON, WORKER, "--name", "new", "--log", scene.path("new"))
    wait_until(lambda: served_by("new"), 20, "the task is served", every=0.1)
    # Only 503s count as failures here, because a reload with `haproxy -sf` can reset a connection.
    result = load.result()
    check(result["ok"] and "status 503" not in str(result["errors"]), f"it had no server: {result['errors']}")


@test(seconds=60)
def test_the_manual_leads_from_a_controller_to_a_sidecar(scene):
    exchange_as_the_manual_says(scene, "Replace the controller")


@test(seconds=60)
def test_the_manual_leads_from_a_controller_to_a_sidecar_that_reloads(scene):
    exchange_as_the_manual_says(scene, "Replace the controller and keep writing a file")


@test(seconds=60)
def test_a_controllers_file_is_not_replaced_by_one_without_servers(scene):
    exchange_as_the_manual_says(scene, "Replace the controller and keep writing a file", keeps_servers=False)
