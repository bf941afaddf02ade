"""What thousands of servers cost: one change, and one reconciliation of wanted and observed.

A real HAProxy, the real sidecar, and that many tasks of tasks.py, which join and announce themselves. For each number
of servers:

    build     all announce at once: until HAProxy has all in rotation
    direct    the fewest commands that add as many checked servers, written to another HAProxy all at once
    change    a task departs and comes back, one after the other, several times; a way out and a way in each count one
    compare   the look at the whole table that the reconcile interval asks for, when nothing has changed; a relay
              counts the looks
    death     a real task is killed with its worker, as a container is: until HAProxy has it out of rotation

CPU is the process's own (user and system), less what it needs in the same time with nothing to do.
"""
import os
import signal
import statistics
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
from figures import cpu_ms, rounds, span  # noqa: E402
from rig import POOL, Failure, Relay, Say, Scene, children_of, resident_kib, wait_until  # noqa: E402
from tasks import Tasks  # noqa: E402
from ways import AS_USERS, Prompt, Row  # noqa: E402

CHANGES, DEATHS, DEATH_SECONDS = 10, 5, 20
# Checks so seldom that HAProxy's own work for them does not hide what is measured.
OPTIONS = "check inter 60s fall 3 rise 1 pool-max-conn -1 pool-purge-delay 5s"


class Span:
    """Time and CPU of both since it was made."""

    def __init__(self, stage):
        self.stage, self.begun = stage, time.monotonic()
        self.sidecar, self.haproxy = cpu_ms(stage.proxy.pid), cpu_ms(stage.haproxy.pid)

    def end(self):
        self.ms = (time.monotonic() - self.begun) * 1000
        self.sidecar = cpu_ms(self.stage.proxy.pid) - self.sidecar
        self.haproxy = cpu_ms(self.stage.haproxy.pid) - self.haproxy
        return self


class Stage:
    def __init__(self, scene, count, seconds):
        self.scene, self.count, self.seconds = scene, count, seconds
        self.haproxy = scene.haproxy()
        self.proxy = None
        self.start("quiet", "1h")
        self.swarm = Tasks(self.proxy.port, count)

    def start(self, name, interval, socket_path=None):
        if self.proxy:
            self.proxy.kill()
        self.proxy = self.scene.sidecar(self.haproxy, name=name, socket_path=socket_path, more={
            "gossip": {"members_max": 12000, "profile": "lan"},
            "haproxy": {"reconcile_interval": interval, "server_options": OPTIONS}, "log": {"level": "warn"}})

    def restart(self, name, interval, socket_path=None):
        """Another sidecar, which adopts what stands."""
        self.start(name, interval, socket_path)
        took = Span(self)
        self.swarm.sidecar = ("127.0.0.1", self.proxy.port)
        self.swarm.join()
        self.swarm.announce(self.swarm.members)
        self.swarm.wait_accepted(self.swarm.members, 600)
        return took.end()

    def direct(self):
        """Seconds."""
        haproxy = self.scene.haproxy(name="direct")
        lines = []
        for i, server in enumerate(self.haproxy.servers()):
            name = f"{POOL}/{server.name}"
            lines += [f"add server {name} {server.address}:{server.port} id {i + 1000} weight 100 {OPTIONS}",
                      f"enable health {name}", f"enable server {name}"]
        prompt, began = Prompt(haproxy), time.monotonic()
        prompt.ask(lines)
        took = time.monotonic() - began
        assert sum(server.in_rotation for server in haproxy.servers()) == self.count
        haproxy.kill()
        return took

    def rest(self):
        """A span in which nothing changes."""
        wait_until(self.is_quiet, 120, "the end of what was before", every=0.2)
        took = Span(self)
        time.sleep(self.seconds)  # The span that is measured.
        return took.end()

    def is_quiet(self):
        before = cpu_ms(self.proxy.pid)
        time.sleep(1)  # The span that is judged.
        return cpu_ms(self.proxy.pid) - before < self.limit

    limit = 400

    def in_rotation(self):
        return sum(1 for row in self.haproxy.servers() or [] if row.in_rotation)

    def build(self):
        wait_until(lambda: self.proxy.get("/v1/status")["ready"]["healthy"], 10, "HAProxy")
        self.swarm.join()
        took = Span(self)
        self.swarm.announce(self.swarm.members)
        self.swarm.wait_accepted(self.swarm.members, 600)
        took.end()
        assert self.in_rotation() == self.count
        return took, max(m.answered for m in self.swarm.members) - min(m.asked for m in self.swarm.members)

    def change(self):
        took, told = Span(self), 0.0
        for member in self.swarm.members[:CHANGES]:
            for say in (self.swarm.depart, self.swarm.announce):
                if say == self.swarm.announce:  # A new start, as after a redeploy.
                    member.start_id += 1_000_000
                say([member])
                self.swarm.wait_accepted([member], 60)
                told += member.answered - member.asked
        took.end()
        return took, told * 1000 / (2 * CHANGES)

    def death(self):
        """The median of a few, in words."""
        tasks = [self.scene.task(self.proxy, f"mortal{i}", more=AS_USERS) for i in range(DEATHS)]
        times = []
        for task in tasks:
            task.log.wait_for(Say.ACCEPTED, 120)
        time.sleep(2)  # Until they are at rest.
        for number in rounds(DEATHS, 10):
            task = tasks[number]
            row, workers, since = Row(self.haproxy, f"shoal-{task.name}-"), children_of(task.pid), time.monotonic()
            for pid in [task.pid, *workers]:
                os.kill(pid, signal.SIGKILL)
            try:
                times.append(row.seconds_until_out(since, DEATH_SECONDS))
            except Failure:
                return f"not within {DEATH_SECONDS} s"
        return span(statistics.median(times))


def cpu_of_one(took, idle, count):
    """Without what both need anyway, which hides what is too little."""
    def shown(cpu, anyway):
        return f"{(cpu - anyway) / count:.2f} ms" if cpu - anyway > anyway / 4 else "–"
    share = took.ms / idle.ms
    return "; ".join((shown(took.sidecar, idle.sidecar * share), shown(took.haproxy, idle.haproxy * share)))


def measured(count, seconds):
    scene = Scene()
    try:
        stage = Stage(scene, count, seconds)
        built, told_all = stage.build()
        idle = stage.rest()
        directly = stage.direct()
        changed, told = stage.change()
        resident = resident_kib(stage.proxy.pid) / 1024
        died = stage.death()
        adopted = stage.restart("restarted", "1h")
        relay = Relay(scene, stage.haproxy)
        stage.restart("busy", "500ms", relay.path)
        compared = stage.rest()
        looks = sum(when >= compared.begun and line.startswith(b"show servers state") for when, line in relay.lines)
        looks, changes = max(looks, 1), 2 * CHANGES
        table_bytes = len(stage.haproxy.tell("show servers state"))
        return [
            ("servers and members", f"{count:,}"),
            ("all announce at once: until all are in rotation and notified", span(told_all)),
            ("the fewest commands for that, sent directly", span(directly)),
            ("CPU per server: sidecar; HAProxy", f"{built.sidecar / count:.2f}; {built.haproxy / count:.2f} ms"),
            ("one change: until the task is notified", f"{told:.2g} ms"),
            ("one change, CPU: sidecar; HAProxy", cpu_of_one(changed, idle, changes)),
            ("a task killed with its worker: until it is out", died),
            ("one reconciliation, CPU: sidecar; HAProxy", cpu_of_one(compared, idle, looks)),
            ("data read in one reconciliation", f"{table_bytes / 1000:,.0f} kB"),
            ("the sidecar restarted: until all have joined, are adopted and notified", span(adopted.ms / 1000)),
            ("idle CPU of the sidecar", f"{idle.sidecar / idle.ms:.2%} of a core"),
            ("the sidecar's resident memory", f"{resident:.1f} MiB"),
        ]
    finally:
        scene.close(remove=True)


if __name__ == "__main__":
    sys.exit("a part of test/bench/run: test/bench/run growth")
