"""Tests resolving the host names of etcd and of gossip seeds when name servers are unresponsive, slow or gone. Each
test has its own /etc/resolv.conf."""
import pathlib
import socket
import subprocess

from rig import Say, check, etcd, free_port, hold_true, test, wait_until
from rig.etcd_members import task_of, wait_there
from rig.names import dns_server, names_with

FIRST, SECOND, THIRD = "127.0.0.51", "127.0.0.52", "127.0.0.53"
SILENT = {"drops": ["A", "AAAA", "SRV"]}
HERE = {"A": ["127.0.0.1"]}


@test(seconds=60)
def test_etcd_and_seeds_are_found_behind_silent_name_servers_and_with_a_dot_at_the_end(scene):
    search = "search ns.svc.test svc.test cluster.test test\noptions ndots:5 timeout:30\n"
    names = names_with(scene, [FIRST, SECOND, THIRD], search)
    certificates = etcd.Certificates(scene)
    certificates.server = certificates.issue("server", "serverAuth", "subjectAltName=IP:127.0.0.1,DNS:etcd.test")
    secure, plain = etcd.Cluster(scene, name="secure", tls=certificates), etcd.Cluster(scene)
    seed = scene.member("seed")
    # The search domains lead to this wrong address if shoal drops a name's trailing dot.
    elsewhere = {"A": ["127.0.0.9"]}
    names.set({FIRST: SILENT, SECOND: SILENT, THIRD: {"drops": ["AAAA"]}, "etcd.test": HERE, "seed.test": HERE,
               "etcd.test.svc.test": elsewhere, "seed.test.svc.test": elsewhere,
               "_gossip.test": {"SRV": [["seed.test", seed.port]]}})
    tasks = [(cluster, task_of(scene, cluster, name, False, ttl="10s",
                               endpoints=[f"{cluster.scheme}://{host}:{cluster.nodes[0].port}"]))
             for cluster, name, host in ((plain, "short", "etcd"), (plain, "dot", "etcd.test."),
                                         (secure, "tls", "etcd.test."))]
    seeds = {"host": f"seed:{seed.port}", "host-dot": f"seed.test.:{seed.port}", "srv": "srv:_gossip",
             "srv-dot": "srv:_gossip.test."}
    for name, join in seeds.items():
        scene.member(name, join=[join])
    for cluster, task in tasks:
        wait_there(cluster, task)
    for name in seeds:
        seed.log.wait_for(Say.of(Say.MEMBER_JOINED, name), 15)


@test(seconds=90)
def test_a_task_registers_through_slow_dns_and_keeps_its_key_when_dns_and_its_etcd_node_go(scene):
    names = names_with(scene, [FIRST])
    cluster = etcd.Cluster(scene, 3)
    zone = {"hangs.test": {"silent": True}, **{f"{node.name}.test": HERE for node in cluster.nodes}}
    names.set({FIRST: {"delay": 2.5}, **zone})  # The delay exceeds the timeout of a connection attempt.
    endpoints = [f"hangs.test:{free_port()}", *[f"{node.name}.test:{node.port}" for node in cluster.nodes]]
    task = task_of(scene, cluster, "web", ttl="8s", endpoints=endpoints)
    leases = cluster.leases()
    names.set({FIRST: SILENT})
    wait_until(lambda: etcd.connected_node(cluster, task.pid), 10, "a connection").kill()
    cluster.leader()
    watch = cluster.watch()
    wait_until(lambda: etcd.connected_node(cluster, task.pid), 8, "a connection to another node")
    hold_true(lambda: not watch.events(), 9, "the key stays as it is", every=0.2)
    check(cluster.leases() == leases, "it has another lease")


@test(seconds=60)
def test_a_task_with_slow_dns_passes_a_silent_address_and_registers_its_own_on_the_way_to_etcd(scene):
    names = names_with(scene, [FIRST], addresses=["10.77.0.1/32"])
    for words in ("link add other type veth peer name far", "addr add 10.88.0.2/24 dev other", "link set far up",
                  "link set other up", "route add default via 10.88.0.1",
                  "neigh add 10.88.0.1 lladdr 02:00:00:00:00:01 dev other",
                  "route add 10.77.0.9 via 10.88.0.1 src 10.77.0.1"):
        subprocess.run(["ip", *words.split()], check=True)
    port = free_port()
    cluster = etcd.Cluster(scene, start=False)
    node = cluster.nodes[0]
    node.url = f"http://10.77.0.1:{port}"
    cluster.start()
    names.set({FIRST: {"delay": 1.5}, "etcd.test": {"A": ["10.77.0.9", "10.77.0.1"]}})
    task = task_of(scene, cluster, "web", False, ttl="10s", endpoints=[f"etcd.test:{port}"],
                   task={"listen": "0.0.0.0:0"})
    value = wait_there(cluster, task)
    check(value.startswith("10.77.0.1:"), f"it registers {value}")


@test(seconds=60)
def test_name_servers_are_found_where_glibc_finds_them(scene):
    names = names_with(scene, ["127.0.0.1"])
    subprocess.run(["ip", "-batch", "-"], text=True, check=True, input="""link add eth0 type veth peer name nowhere
        link set nowhere up
        link set eth0 up
        address add fe80::53/64 dev eth0 nodad
    """)
    seed = scene.member("seed")
    names.set({"seed.test": HERE})
    link_local = scene.run("link-local", [*dns_server(), scene.path("zone.json"), "fe80::53%eth0"])
    link_local.log.wait_for("serving on", 5)
    entries = ["0.0.0.0", "127.1", "dns.example", "fe80::53%eth0", f"fe80::53%{socket.if_nametoindex('eth0')}"]
    for number, entry in enumerate(entries):
        if entry.startswith("fe80") and names.program.running():
            names.program.kill()
        pathlib.Path("/etc/resolv.conf").write_text(f"nameserver {entry}\n", encoding="ascii")
        by_glibc = subprocess.run(["getent", "hosts", "seed.test"], capture_output=True, text=True, check=False)
        check(by_glibc.stdout.startswith("127.0.0.1"), f"glibc cannot use {entry}")
        scene.member(f"member-{number}", join=[f"seed.test:{seed.port}"])
        seed.wait_status(f"member-{number}", "alive", 10)
