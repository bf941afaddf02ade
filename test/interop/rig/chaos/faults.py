"""Defines the chaos test's faults, and runs them three at a time in a seeded random order.

Each fault is a generator that yields the number of seconds it wants to sleep. It writes its actions and their times to
the ledger, the record of the run that is checked afterwards."""
import contextlib
import random
import signal
import time

from rig import check
from rig.chaos.cluster import BACKENDS, Task

AT_A_TIME = 3
TASKS_AT_A_TIME = 2  # At most this many of a backend's four tasks have a fault at once.


def until(condition, seconds, what):
    end = time.monotonic() + seconds
    while not (answer := condition()):
        check(time.monotonic() < end, f"not within {seconds} s: {what}")
        yield 0.2
    return answer


class Faults:
    def __init__(self, cluster, ledger, seed):
        self._cluster, self._ledger, self._dealer = cluster, ledger, random.Random(seed)
        # This is the random generator of the fault that is currently executing. Each fault has its own, so that its
        # choices do not depend on the timing of other faults.
        self._rng = None
        self._busy = []  # Running faults have reserved these tasks and proxies for their exclusive use.

    # --- Steps that several faults share

    def _pause(self, least, most):
        yield self._rng.uniform(least, most)

    @contextlib.contextmanager
    def _claim(self, part):
        self._busy.append(part)
        yield part
        self._busy.remove(part)

    def _free_tasks(self, backend):
        busy = [part for part in self._busy if isinstance(part, Task) and part.backend == backend]
        free = [task for task in self._cluster.tasks if task.backend == backend and task not in busy]
        return free if len(busy) < TASKS_AT_A_TIME else []

    def _free_proxies(self):
        return [proxy for proxy in self._cluster.proxies if proxy not in self._busy]

    def _end(self, task, how):
        if how == "stop":
            with self._ledger.fault("stop", task):
                task.shoal.signal(signal.SIGTERM)
                yield from until(lambda: not task.shoal.running(), 40, f"the end of {task.name}")
        else:
            with self._ledger.fault(how, task) as fault:
                if how == "vanish":
                    task.host.unplug()
                task.kill()
                fault.has_taken_effect()
        self._ledger.task_ended(task.name)
        if how == "kill":
            yield from self._pause(0, 2)  # During this pause the host is still up, and refuses connections.
            with self._ledger.fault("vanish", task) as fault:
                task.host.unplug()
                fault.has_taken_effect()
        self._cluster.remove_task(task)

    def _start_like(self, old):
        task = self._cluster.start_task(old.backend, old.version, self._rng.choice((0, 0, 2, 5)))
        with self._claim(task), self._ledger.fault("start", task):
            yield from until(lambda: self._cluster.serves(task), 90, f"{task.name} in rotation")

    def _start_in_place_of(self, old):
        """Starts a replacement for task `old`. Meanwhile, the fault reserves the new task instead of `old`."""
        self._busy.remove(old)
        yield from self._start_like(old)
        self._busy.append(old)

    @contextlib.contextmanager
    def _sidecar_away(self, proxy):
        with self._ledger.fault("sidecar away", proxy=proxy):
            proxy.sidecar.kill()
            yield
            proxy.sidecar.start()

    def _reload(self, proxy):
        yield from until(lambda: not self._is_reloading(proxy), 60, "the end of the last reload")
        with self._ledger.fault("reload", proxy=proxy):
            old = yield from until(proxy.process, 30, "an answer of HAProxy")
            proxy.reload()
            yield from until(lambda: proxy.process() not in (None, old), 30, "a new HAProxy process")
            yield 0.3

    def _is_reloading(self, proxy):
        return any(fault.kind == "reload" and fault.proxy == proxy.host.address and fault.end > time.monotonic()
                   for fault in self._ledger.faults)

    def _replace(self, task, how):
        yield from self._end(task, how)
        yield from self._pause(0, 5)
        yield from self._start_in_place_of(task)

    # --- The faults follow. The scheduler reads each method's parameter names, and reserves an argument for each:
    # `task` is a task, `other` is a task of the other backend, and `proxy` is a proxy.

    def stop(self, task):
        yield from self._replace(task, "stop")

    def kill(self, task):
        yield from self._replace(task, "kill")

    def vanish(self, task):
        yield from self._replace(task, "vanish")

    def renew(self, task):
        with self._ledger.fault("renew", task):
            old = set(task.workers())
            task.shoal.signal(signal.SIGHUP)
            yield from until(lambda: not old & set(task.workers()) and self._cluster.serves(task), 90,
                             f"a new worker in {task.name}")

    def _recover(self, task):
        with self._ledger.fault("recovery", task):
            yield from until(lambda: self._cluster.serves(task), 150, f"{task.name} in rotation again")

    def silence(self, task):
        with self._ledger.fault("silent", task) as fault:
            task.host.unplug()
            fault.has_taken_effect()
            yield from self._pause(5, 12)
            task.host.plug()
        yield from self._recover(task)

    def freeze_worker(self, task):
        with self._ledger.fault("frozen worker", task):
            task.signal_workers(signal.SIGSTOP)
            yield from self._pause(5, 8)
            task.signal_workers(signal.SIGCONT)
        yield from self._recover(task)

    def freeze_task(self, task):
        with self._ledger.fault("frozen task", task):
            task.shoal.signal(signal.SIGSTOP)
            task.signal_workers(signal.SIGSTOP)
            yield from self._pause(1, 8)
            task.signal_workers(signal.SIGCONT)
            task.shoal.signal(signal.SIGCONT)
        yield from self._recover(task)

    def answer_500(self, task):
        with self._ledger.fault("500", task):
            task.signal_workers(signal.SIGUSR1)
            yield from self._pause(9, 12)
            task.signal_workers(signal.SIGUSR2)
        yield from self._recover(task)

    def partition(self, task):
        proxy = self._rng.choice(self._cluster.proxies)
        with self._ledger.fault("partition", task, proxy) as fault:
            task.host.drop("partition", f"ip saddr {proxy.host.address}", f"ip daddr {proxy.host.address}")
            fault.has_taken_effect()
            yield from self._pause(5, 12)
            task.host.pass_again("partition")
        yield from self._recover(task)

    def close_by_command(self, task):
        with self._ledger.fault("command", task):
            task.shoal.command(self._rng.choice(("drain", "maint")), task.name)
        with self._ledger.fault("closed", task):
            yield from self._pause(8, 14)
        with self._ledger.fault("recovery", task):
            task.shoal.command("ready", task.name)
        yield from self._recover(task)

    def close_by_hand(self, task):
        """Puts the task's server in maintenance through HAProxy's socket for a while, if it is in rotation.

        It first waits for any reload to finish, because a reload in progress could undo the command."""
        proxy = self._rng.choice(self._cluster.proxies)
        yield from until(lambda: not self._is_reloading(proxy), 90, "a pause between reloads")
        if not (proxy.haproxy.in_rotation(task.name, task.backend) and proxy.set_state(task, "maint")):
            return
        with self._ledger.fault("marked", task, proxy):
            yield from self._pause(6, 12)

        def is_back():
            if proxy.is_marked(task):
                proxy.set_state(task, "ready")
            return proxy.sidecar.running() and not self._is_reloading(proxy) and self._cluster.serves(task)
        with self._ledger.fault("recovery", task):
            yield from until(is_back, 150, f"{task.name} in rotation again")

    def cut_gossip(self, proxy):
        ports = ", ".join(self._cluster.discovery_ports)
        with self._ledger.fault("gossip cut", proxy=proxy):
            proxy.host.drop("gossip", "meta l4proto udp", f"tcp sport {{ {ports} }}", f"tcp dport {{ {ports} }}")
            yield from self._pause(8, 20)
            proxy.host.pass_again("gossip")

    def reload(self):
        yield from self._reload(self._rng.choice(self._cluster.proxies))
        yield from self._pause(0, 3)

    def restart_sidecar(self, proxy):
        with self._sidecar_away(proxy):
            yield from self._pause(0, 6)
        yield from self._pause(0, 3)

    # The remaining faults are combinations that random scheduling would rarely produce.

    def stop_after_reload_and_restart(self, task, proxy):
        yield from self._reload(proxy)
        with self._sidecar_away(proxy):
            yield 0
        yield from self._pause(0.3, 1)
        yield from self._replace(task, "stop")

    def stop_while_sidecar_is_away(self, task, proxy):
        with self._sidecar_away(proxy):
            yield from self._pause(0, 10)
            yield from self._end(task, "stop")
        yield from self._start_in_place_of(task)

    def reuse_address_while_sidecar_is_away(self, task, other, proxy):
        """While the proxy's sidecar is down, gives the address of `task` to a new task of the other backend."""
        yield from self._end(other, "kill")
        with self._sidecar_away(proxy):
            yield from self._end(task, self._rng.choice(("kill", "vanish")))
            starting = self._start_in_place_of(other)
            yield next(starting, 0)
            yield from self._pause(0, 3)
        yield from starting
        yield from self._pause(5, 8)
        yield from self._start_in_place_of(task)

    def swap_addresses(self, task, other):
        """Replaces one task in each backend, so that each new task gets the address of the other backend's old task."""
        for each in (task, other):
            yield from self._end(each, self._rng.choice(("stop", "kill", "vanish")))
        yield from self._pause(0, 5)
        for each in (task, other):
            yield from self._start_in_place_of(each)

    def stranger_takes_address(self, task):
        yield from self._end(task, self._rng.choice(("kill", "vanish", "vanish")))
        address = self._cluster.free_addresses.pop()
        yield from self._pause(2, 6)
        self._cluster.free_addresses.append(address)
        stranger = self._cluster.start_task(task.backend, is_stranger=True)
        yield from self._start_in_place_of(task)
        yield from self._pause(5, 10)
        # The stranger is a task of another cluster. Record its death as a fault anyway, because an HAProxy whose
        # sidecar is down may be sending requests to its address.
        with self._ledger.fault("vanish", stranger):
            stranger.kill()
            self._cluster.remove_task(stranger)
        self._ledger.task_ended(stranger.name)

    ALL = (stop, kill, vanish, renew, silence, freeze_worker, freeze_task, answer_500, partition, cut_gossip, reload,
           reload, restart_sidecar, stop_after_reload_and_restart, stop_while_sidecar_is_away,
           reuse_address_while_sidecar_is_away, stranger_takes_address, swap_addresses, close_by_command, close_by_hand)

    # --- Scheduling

    def _begin(self, fault, seed):
        """Returns a generator that runs `fault`, or None if a task or proxy that it needs is not available."""
        rng = random.Random(seed)
        backend, other_backend = rng.sample(BACKENDS, 2)
        free = {"task": self._free_tasks(backend), "other": self._free_tasks(other_backend),
                "proxy": self._free_proxies()}
        needs = fault.__code__.co_varnames[1:fault.__code__.co_argcount]
        if not all(free[need] for need in needs):
            return None
        parts = {need: rng.choice(free[need]) for need in needs}

        def run():
            with contextlib.ExitStack() as claims:
                for part in parts.values():
                    claims.enter_context(self._claim(part))
                self._rng = rng
                for wait in fault(self, **parts):
                    yield wait
                    self._rng = rng
        return run()

    def run(self, seconds, faults=ALL, beside=()):
        """Starts faults for `seconds`, and returns when the last fault has finished.

        Faults start in shuffled rounds, each of which runs every entry of `faults` once. `beside` has extra generators
        that run concurrently and do not count towards AT_A_TIME."""
        end, deck = time.monotonic() + seconds, []
        running = dict.fromkeys(beside, 0)  # Maps each running generator to the time at which it resumes.
        while running or time.monotonic() < end:
            deck = deck or [(fault, self._dealer.random()) for fault in self._dealer.sample(faults, len(faults))]
            if len(running.keys() - beside) < AT_A_TIME and time.monotonic() < end:
                for card in deck:
                    if begun := self._begin(*card):
                        deck.remove(card)
                        running[begun] = 0
                        break
            for fault, due in list(running.items()):
                if time.monotonic() >= due:
                    wait = next(fault, None)
                    running[fault] = time.monotonic() + (wait or 0)
                    if wait is None:
                        del running[fault]
            time.sleep(0.05)
