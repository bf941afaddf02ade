"""One thread, little memory."""
import socket

from rig import check, children_of, free_port, private_kib, resident_kib, test, threads_of, wait_until
from rig.clients import DENSE, Load
from rig.gossip.wire import ALIVE, DEAD, VERSIONS, compound, message, pack


@test(seconds=60, alone=True)
def test_one_thread_in_both_roles_under_load_and_less_memory_than_a_serf_agent(scene):
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    tasks = [scene.task(proxy, f"t{i}") for i in range(3)]
    haproxy.wait_in_rotation(*(t.name for t in tasks))
    agent = scene.agent("watcher", join=[proxy.gossip])
    agent.wait_status("proxy", "alive", 10)
    load = Load(haproxy.http_port, seconds=50, rate=DENSE)
    most = {shoal.name: 0 for shoal in (proxy, *tasks)}
    while load.running() and haproxy.sessions() < 2000:
        for shoal in (proxy, *tasks):
            most[shoal.name] = max(most[shoal.name], threads_of(shoal.pid))
        if sum(1 for t in tasks if t.running()) == 3 and load.running():
            agent.members()  # Something to do for the agent, and a pause for us.
    check(load.result()["ok"] > 500, "the load was no load")
    check(all(count == 1 for count in most.values()), f"threads seen: {most}")
    figures = {"sidecar": resident_kib(proxy.pid), "task": resident_kib(tasks[0].pid),
               "serf agent": resident_kib(agent.pid)}
    scene.say("resident: " + ", ".join(f"{name} {kib / 1024:.1f} MiB" for name, kib in figures.items()))
    check(figures["sidecar"] < figures["serf agent"] and figures["task"] < figures["serf agent"],
          f"resident KiB: {figures}")
    for task in tasks:
        check(len(children_of(task.pid)) == 1, f"{task.name} has the children {children_of(task.pid)}")
    check(children_of(proxy.pid) == [], f"the sidecar has the children {children_of(proxy.pid)}")


def come_and_go(task, numbers):
    """Members with new names join and leave, as the task hears it."""
    port = free_port()
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
        for number in numbers:
            name = f"task-{number:08}"
            alive = {"Addr": bytes([127, 0, 0, 1]), "Port": port, "Incarnation": 1, "Node": name, "Vsn": VERSIONS,
                     "Meta": b"\xff" + pack({"role": "task", "id": name})}
            s.sendto(compound(message(ALIVE, alive), message(DEAD, {"Incarnation": 1, "Node": name, "From": name})),
                     ("127.0.0.1", task.port))
            if number % 100 == 99:
                wait_until(lambda: task.status_of(name), 20, f"{name} known")


@test(seconds=120, alone=True)
def test_members_that_come_and_go_cost_no_more_memory_once_the_table_is_full(scene):
    task = scene.task([f"127.0.0.1:{free_port()}"], "stays",
                      more={"gossip": {"members_max": 200}, "log": {"level": "warn"}})
    task.wait_status("stays", "alive", 10)
    come_and_go(task, range(1000))
    full = private_kib(task.pid)
    come_and_go(task, range(1000, 4000))
    # The heap swings by 100 KiB from one reading to the next. A leak shows in all of them.
    readings = []
    for first in range(4000, 5000, 100):
        come_and_go(task, range(first, first + 100))
        readings.append(private_kib(task.pid))
    grown = min(readings) - full
    check(grown < 100, f"3,000 more members cost {grown} KiB")
