"""Tests that `shoal doctor` names the address and the fix for a network problem, both at the task and the sidecar."""
from rig import check, test, wait_until
from rig.cli.doctor import of, wait_for
from rig.hosts import Hosts, haproxy_on, sidecar_on, task_on

BEHIND_NAT = "172.17.0.2"


def check_told_on_both_sides(proxy, task, address):
    for shoal in (proxy, task):
        wait_for(shoal, rf"{address}.*open .*UDP.*gossip\.advertise", 40)


@test(seconds=90)
def test_a_task_whose_gossip_port_is_closed_is_named_on_both_sides_until_it_is_open(scene):
    with Hosts(2) as hosts:
        haproxy = haproxy_on(scene, hosts, 1)
        proxy = sidecar_on(scene, hosts, 1, haproxy, profile="lan")
        hosts.drop(2, "meta l4proto { tcp, udp } th dport 7947")
        task = task_on(scene, hosts, 2, "task", profile="lan")
        check_told_on_both_sides(proxy, task, "10.77.0.2:7947")
        check(not [f for f in of(proxy) if "no task is known" in f["seen"]], "the sidecar says that there is no task")
        hosts.heal(2)
        haproxy.wait_in_rotation("task", timeout=45)
        for shoal in (proxy, task):
            wait_until(lambda s=shoal: all(f["severity"] != "error" for f in of(s)), 10, f"no error at {shoal.name}")


@test(seconds=90)
def test_a_task_that_advertises_its_address_behind_nat_is_named_on_both_sides(scene):
    with Hosts(2) as hosts:
        proxy = sidecar_on(scene, hosts, 1, haproxy_on(scene, hosts, 1), profile="lan")
        task = task_on(scene, hosts, 2, "task", profile="lan", advertise=BEHIND_NAT)
        check_told_on_both_sides(proxy, task, f"{BEHIND_NAT}:7947")


@test(seconds=90)
def test_a_sidecar_that_advertises_its_address_behind_nat_is_named_on_both_sides(scene):
    with Hosts(2) as hosts:
        proxy = sidecar_on(scene, hosts, 1, haproxy_on(scene, hosts, 1), profile="lan", advertise=BEHIND_NAT)
        check_told_on_both_sides(proxy, task_on(scene, hosts, 2, "task", profile="lan"), f"{BEHIND_NAT}:7946")
