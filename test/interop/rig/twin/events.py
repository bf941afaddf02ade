"""Generates the events of the twin test and applies them to its two HAProxies, which are called sides.

The static side has `server` lines, and shoal manages the servers of the other side. Both should react alike to each
event. A script lists events, as in `drain a, reload, ready a`, and begins with the tasks in FIRST_TASKS running."""
import random
import signal
import time

from rig import TimedOut, check, children_of, wait_until
from rig.twin.lasting import Streams
from rig.twin.pair import DRAINING, OUT, SERVING, eventually, state_of
from rig.twin.table import RELOAD, TASKS

FIRST_TASKS = "abc"
# Maps each event that takes a server out to (the server's resulting state, the event that undoes it).
TAKES_OUT = {"stop": (OUT, "start"), "drain": (DRAINING, "ready"), "maint": (OUT, "ready"), "fail": (OUT, "recover"),
             "hand-maint": (OUT, "hand-ready"), "hand-drain": (DRAINING, "hand-ready")}


def random_script(seed, count, first="", never=()):
    """Returns the script `first` followed by `count` random events, of which every third is a reload. The random events
    leave at least two workers serving, and never take out a worker that is already out."""
    chance, events = random.Random(seed), list(filter(None, first.split(", ")))
    # `undo` maps each worker that is out to the event that brings it back.
    undo = {name: "start" for name in TASKS if name not in FIRST_TASKS}

    def note(event, name):
        if event in TAKES_OUT or event == "start-sick":
            undo[name] = TAKES_OUT[event.replace("start-sick", "fail")][1]
        else:
            undo.pop(name, None)

    for text in events:
        note(*text.partition(" ")[::2])
    for turn in range(count):
        serving = [name for name in TASKS if name not in undo]
        choices = [("restart", chance.choice(serving)), ("restart-sidecar", "")]
        choices += [(event, name) for name, event in undo.items()] * 2
        choices += [(event, chance.choice(serving)) for event in TAKES_OUT if len(serving) > 2]
        event, name = ("reload", "") if turn % 3 == 1 else chance.choice([c for c in choices if c[0] not in never])
        note(event, name)
        events.append(f"{event} {name}".strip())
    return ", ".join(events)


class Events:
    """Applies events to either side, and tracks the expected state of each server."""

    def __init__(self, pair, patience):
        self.pair, self.patience = pair, patience  # `patience` is how many seconds shoal may take to react to an event.
        self.expected = {name: SERVING if name in FIRST_TASKS else OUT for name in TASKS}
        self.last = {}  # Maps each worker to its latest event.
        self.streams = {side: Streams(side) for side in pair.sides}
        self.is_awaited = False  # True if the task that is about to stop has a request in flight.
        self.ended_early = set()  # The tasks that stopped their worker while a request was in flight.

    def apply(self, side, event, name=""):
        """Applies one event to one side. Call this for the static side first, because that updates `expected`."""
        pair = self.pair
        if event == "restart":
            self.apply(side, "stop", name)
            self.apply(side, "start", name)
        elif event == "reload":
            if side is pair.shoal and not pair.example.reloads_at_once:
                serving = [name for name, state in self.expected.items() if state == SERVING]
                draining = [name for name, state in self.expected.items() if state == DRAINING]
                eventually(lambda: pair.is_file_current(serving, draining), self.patience)
            side.reload()
        elif event == "wait":  # `wait N` sleeps for N seconds, to let one of HAProxy's timers expire.
            time.sleep(int(name) if side is pair.shoal else 0)
        elif side is pair.static:
            self._on_static(event, name)
        else:
            self._on_shoal(event, name)

    def _on_static(self, event, name):
        pair = self.pair
        if not name:
            return
        worker, self.last[name] = pair.farm.workers[name], event
        if event == "stop":  # Imitate a graceful stop by draining the server first.
            pair.static.by_hand("set server {} state drain", name)
            self.streams[pair.static].finish({name})
        if event in ("fail", "recover"):
            worker.is_sick = event == "fail"
            if pair.example.sick_state == "closed":
                worker.refuse_connections() if worker.is_sick else worker.listen()
        else:
            worker.is_sick |= event == "start-sick"
            state = {"stop": "maint", "start": "ready", "start-sick": "ready"}.get(event, event.removeprefix("hand-"))
            pair.static.by_hand(f"set server {{}} state {state}", name)
        self.expected[name] = TAKES_OUT[event][0] if event in TAKES_OUT else SERVING
        if worker.is_sick and self.expected[name] != OUT or event == "fail":
            self.expected[name] = DRAINING if pair.example.sick_state == DRAINING else OUT

    def _on_shoal(self, event, name):
        pair = self.pair
        if event in ("start", "start-sick"):
            pair.start_task(name)
            # Wait until the server has been added and enabled, because a missing server would also count as OUT.
            if event == "start-sick":
                eventually(lambda: any(not row.admin & 1 for row in pair.shoal.rows_of(name)), self.patience)
        elif event == "stop":
            self._stop_task(name)
        elif event in ("drain", "maint", "ready"):
            pair.tasks[name].command(event, name)
            pair.withdrawn.discard(name) if event == "ready" else pair.withdrawn.add(name)
            if event == "maint":
                eventually(lambda: all(state_of(row) == OUT for row in pair.shoal.rows_of(name)), self.patience)
        elif event.startswith("hand-"):
            eventually(pair.has_loaded_file, self.patience)  # A pending reload would undo the command.
            # In these setups, a manual `maint` survives a reload only if shoal has written it into haproxy.cfg. Listing
            # the task in `withdrawn` makes the next `reload` event wait for that write.
            if not pair.shoal.state_file or pair.way == RELOAD:
                pair.withdrawn.add(name) if event == "hand-maint" else pair.withdrawn.discard(name)
            # A restarted task has two servers until the old one is deleted. The new one has the higher weight.
            for row in sorted(pair.shoal.rows_of(name), key=lambda row: -row.weight)[:1]:
                pair.shoal.by_hand(f"set server {{}} state {event.removeprefix('hand-')}", row.name)
        elif event == "restart-sidecar":
            pair.restart_sidecar()
            self._wait_for_tasks()
        elif event == "cut":  # Simulate a gossip outage by freezing all tasks before a new sidecar starts.
            pair.restart_sidecar(meanwhile=lambda: self._signal_tasks(signal.SIGSTOP))
        elif event == "heal":
            self._signal_tasks(signal.SIGCONT)
            self._wait_for_tasks()
        else:
            check(event in ("fail", "recover"), f"no such event: {event}")

    def _stop_task(self, name):
        shoal, task = self.pair.shoal, self.pair.tasks.pop(name)
        task.signal(signal.SIGTERM)
        eventually(lambda: all(state_of(row) == OUT for row in shoal.rows_of(name)), min(self.patience, 10))
        if self.is_awaited and eventually(lambda: not children_of(task.pid), 0.1):
            self.ended_early.add(name)
        self.streams[shoal].finish({name})
        task.wait(40)

    def _signal_tasks(self, number):
        for task in self.pair.tasks.values():
            task.signal(number)

    def _wait_for_tasks(self):
        wait_until(lambda: self.pair.tasks_known() >= len(self.pair.tasks), 40, "the sidecar to know the tasks", 0.1)

    def _has_settled(self, side):
        ignored = {limit.ignored_event for limit in self.pair.example.limits_in(self.pair.way)}
        return all(state == self.expected[name] or side is self.pair.shoal and self.last.get(name, "") in ignored
                   for name, state in side.states().items()) and side.serves_second()

    def settle(self, side):
        """Waits until the side's servers have their expected states. A timeout is an error only on the static side. On
        shoal's side, the comparison that follows reports the effect on clients."""
        try:
            wait_until(lambda: self._has_settled(side), 30 if side is self.pair.static else self.patience,
                       f"{side.name}'s servers to be {self.expected}", every=0.02)
        except TimedOut as failure:
            check(side is self.pair.shoal, f"{failure}; they are {side.servers()}")
