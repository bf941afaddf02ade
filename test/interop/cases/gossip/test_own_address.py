"""Tests which address a member advertises by gossip, both when everything runs on one host and when a host's address
changes at run time."""
import json

from rig import POOL, PYTHON, WORKER, Say, check, hold_true, own_tmpfs, serves_at, test, wait_until
from rig.cli.health import complaint_of
from rig.hosts import Hosts, agent_on, answers, haproxy_on, member_on, run, shoal_on, sidecar_on, task_on


def told(shoal, since=0):
    """Returns the advertised IP address from the member's log."""
    return json.loads(shoal.log.wait_for('"event":"gossip address"', 5, since=since))["advertise"].rsplit(":", 1)[0]


def addresses(haproxy, *tasks):
    return {haproxy.server_of(name).address for name in tasks}


def member_at(shoal, place):
    """Returns (name, status) of the member that `shoal` lists at the address `place`, or (None, None)."""
    return next(((name, m["status"]) for name, m in shoal.members().items() if m["addr"] == place), (None, None))


@test(seconds=90)
def test_a_task_whose_seed_is_localhost_is_served_by_that_sidecar_and_by_others(scene):
    """No task is configured with its own address, and the seeds are common ways to write localhost. The first task
    starts before the sidecar."""
    with Hosts(2) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        early = task_on(scene, hosts, 1, "early", join="localhost")
        early.log.wait_for("cannot reach a seed yet", 10)
        proxy = sidecar_on(scene, hosts, 1, haproxy)
        seeds = {"name": "localhost", "debian": "127.0.1.1", "number": "127.0.0.1:7946"}
        for name, seed in seeds.items():
            task_on(scene, hosts, 1, name, join=seed)
        haproxy.wait_in_rotation("early", *seeds)
        check(addresses(haproxy, "early", *seeds) == {"10.77.0.1"}, f"the servers are {haproxy.servers()}")
        check(answers(hosts, 1, 8) == {"early", *seeds}, "not all answered")
        # A member on another host can reach all the tasks.
        other = member_on(scene, hosts, 2, "other", join="10.77.0.1")
        for name in ("early", *seeds):
            other.log.wait_for(Say.of(Say.MEMBER_JOINED, name), 10)
        hold_true(lambda: not other.log.find("member failed|but not over UDP"), 3, "nobody fails")
        check(told(proxy) == "10.77.0.1", f"the sidecar tells {told(proxy)}")


@test(seconds=60)
def test_a_cluster_on_loopback_stays_there(scene):
    with Hosts(1) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy, bind="127.0.0.1:7946")
        task_on(scene, hosts, 1, "four", join="localhost")
        haproxy.wait_in_rotation("four")
        check(addresses(haproxy, "four") == {"127.0.0.1"}, f"the server is {haproxy.server_of('four')}")


@test(seconds=60)
def test_a_task_takes_the_address_by_which_its_own_sidecar_is_known(scene):
    """The host has two addresses, and remote sidecars might reach only the address that the local sidecar
    advertises."""
    with Hosts(1) as hosts:
        hosts.second_interface(1)
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy, advertise="eth1")
        task = task_on(scene, hosts, 1, "task", join="localhost")
        wait_until(lambda: serves_at(haproxy, "10.88.0.1"), 20, "the task at the sidecar's address")
        check(task.stop(timeout=25) == 0, "the task did not stop with 0")


@test(seconds=60)
def test_a_task_that_listens_on_one_address_tells_that_one(scene):
    """HAProxy connects to the advertised address, so the task must advertise the address on which its worker
    listens."""
    with Hosts(1) as hosts:
        hosts.second_interface(1)
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy)
        shoal_on(scene, hosts, 1, "task", {
            "role": "task", "node": {"name": "task"}, "gossip": {"profile": "local", "join": "localhost"},
            "task": {"backend": POOL, "listen": "10.88.0.1:0"},
            "worker": {"command": [PYTHON, WORKER, "--name", "task"]}}).start()
        haproxy.wait_in_rotation("task")
        check(addresses(haproxy, "task") == {"10.88.0.1"}, f"the server is {haproxy.server_of('task')}")


@test(seconds=60)
def test_the_loopback_of_ipv6_is_this_machine_too(scene):
    with Hosts(1) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy, bind="[::]:7946")
        task_on(scene, hosts, 1, "task", join="[::1]:7946", bind="[::]:7950")
        haproxy.wait_in_rotation("task")
        check(addresses(haproxy, "task") == {"10.77.0.1"}, f"the server is {haproxy.server_of('task')}")


def change_address(hosts, host, old, new):
    run(*hosts.on(host, "ip", "addr", "del", f"{old}/24", "dev", "eth0"))
    run(*hosts.on(host, "ip", "addr", "add", f"{new}/24", "dev", "eth0"))


@test(seconds=90, also_encrypted=True)
def test_a_task_whose_host_gets_another_address_is_served_there(scene):
    with Hosts(3) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        sidecar_on(scene, hosts, 1, haproxy)
        agent = agent_on(scene, hosts, 3, "agent", join=["10.77.0.1:7946"])
        task = task_on(scene, hosts, 2, "task")
        haproxy.wait_in_rotation("task")
        agent.wait_status("task", "alive", 10)
        change_address(hosts, 2, "10.77.0.2", "10.77.0.22")
        wait_until(lambda: serves_at(haproxy, "10.77.0.22"), 10, "the task in rotation at its new address")
        check(answers(hosts, 1, 2) == {"task"}, "nobody answered there")
        wait_until(lambda: member_at(agent, "10.77.0.22:7947")[1] == "alive", 10, "the agent to know")
        # The task rejoins under a new name. Its old name must be "left", not "failed", so that no member waits for it
        # to return.
        agent.wait_status("task", "left", 5)
        wait_until(lambda: complaint_of(task, "--ready") is None, 5, "health --ready")
        # While the host has no address, `shoal health` fails and names the lost address. The task adopts the next
        # address even after gossip has declared the task failed.
        run(*hosts.on(2, "ip", "-4", "addr", "flush", "dev", "eth0"))
        for words in ((), ("--ready",)):
            wait_until(lambda w=words: "10.77.0.22" in (complaint_of(task, *w) or ""), 5,
                       f"health {words} names the address")
        second = member_at(agent, "10.77.0.22:7947")[0]
        agent.wait_status(second, "failed", 25)
        run(*hosts.on(2, "ip", "addr", "add", "10.77.0.23/24", "dev", "eth0"))
        wait_until(lambda: serves_at(haproxy, "10.77.0.23"), 20, "the task in rotation at its third address")
        wait_until(lambda: member_at(agent, "10.77.0.23:7947")[1] == "alive", 10, "the agent to know the third")
        wait_until(lambda: complaint_of(task) is None, 5, "health")
        check(task.stop(timeout=25) == 0, "the task did not stop with 0")


@test(seconds=90)
def test_a_sidecar_whose_host_gets_another_address_keeps_its_tasks(scene):
    with Hosts(3) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        proxy = sidecar_on(scene, hosts, 1, haproxy)
        task = task_on(scene, hosts, 2, "task")
        haproxy.wait_in_rotation("task")
        mark = haproxy.program.log.mark()
        change_address(hosts, 1, "10.77.0.1", "10.77.0.11")
        wait_until(lambda: member_at(task, "10.77.0.11:7946")[1] == "alive", 10, "the task to know the new one")
        task_on(scene, hosts, 3, "late", join="10.77.0.11")
        haproxy.wait_in_rotation("task", "late")
        check(not haproxy.program.log.find("shoal-task.*maintenance", mark), "the task was taken out")
        for shoal in (proxy, task):
            wait_until(lambda s=shoal: complaint_of(s, "--ready") is None, 10, f"health --ready of {shoal.name}")


@test(seconds=60)
def test_a_sidecar_that_may_tell_one_address_alone_says_that_its_host_has_lost_it(scene):
    """The sidecar must become unready but stay healthy. An orchestrator would kill an unhealthy sidecar, and the
    working HAProxy along with it."""
    with Hosts(1) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        proxy = sidecar_on(scene, hosts, 1, haproxy, bind="10.77.0.1:7946")
        wait_until(lambda: complaint_of(proxy, "--ready") is None, 10, "health --ready")
        change_address(hosts, 1, "10.77.0.1", "10.77.0.11")
        wait_until(lambda: "10.77.0.1," in (complaint_of(proxy, "--ready") or ""), 5,
                   "health --ready names the address")
        check(complaint_of(proxy) is None, "a platform would end its HAProxy")
        said = json.loads(proxy.log.wait_for('"level":"error".*no longer has its gossip address', 5))
        check("gossip.bind" in said["hint"], f"no cure: {said}")
        change_address(hosts, 1, "10.77.0.11", "10.77.0.1")
        wait_until(lambda: complaint_of(proxy, "--ready") is None, 5, "health --ready, with the address back")


@test(seconds=60)
def test_a_sidecar_that_begins_before_its_hosts_network_is_found_once_there_is_one(scene):
    with Hosts(2) as hosts:
        run(*hosts.on(1, "ip", "addr", "flush", "dev", "eth0"))
        haproxy = haproxy_on(scene, hosts, 1)
        proxy = sidecar_on(scene, hosts, 1, haproxy)
        check(told(proxy) == "127.0.0.1", f"it tells {told(proxy)}")
        local = task_on(scene, hosts, 1, "local", join="localhost")
        haproxy.wait_in_rotation("local")
        run(*hosts.on(1, "ip", "addr", "add", "10.77.0.1/24", "dev", "eth0"))
        task_on(scene, hosts, 2, "task")
        haproxy.wait_in_rotation("task", "local")
        wait_until(lambda: member_at(local, "10.77.0.1:7946")[1] == "alive", 10, "the sidecar at its real address")


@test(seconds=60)
def test_localhost_is_a_seed_where_there_is_no_hosts_file(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy)
    own_tmpfs("/etc")
    scene.task([f"localhost:{sidecar.port}"], "task")
    haproxy.wait_in_rotation("task")
