"""Implements the benchmarks of test/bench/run. Each benchmark function returns a list of Markdown tables.

A "way" is one of the compared setups, such as shoal or Traefik, and its "kind" is its class in ways.py. The setups take
turns, so that background load on the machine affects them all alike."""
import contextlib
import os
import shutil
import signal
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
import etcd_changes  # noqa: E402
import faults  # noqa: E402
import many_servers  # noqa: E402
import ways  # noqa: E402
from figures import counts, cpu_ms, rounds, span, table, times  # noqa: E402
from rig import SHOAL, Failure, Say, Scene, Skip, etcd, resident_kib  # noqa: E402
from rig.clients import UNLIMITED, Load  # noqa: E402


@contextlib.contextmanager
def staged():
    scene = Scene()
    try:
        yield scene
    finally:
        scene.close(remove=True)


def tried(kind, do):
    """Returns do(), or logs the error and returns None, so that one setup's failure does not end the benchmark."""
    try:
        return do()
    except (Failure, OSError) as failure:
        print(f"{kind.title}: {failure}", file=sys.stderr, flush=True)
        return None


class Beside:
    """Starts several setups, and collects their results in a table with a column for each setup."""

    def __init__(self, kinds, scene, **options):
        self.kinds, self.here, self.why, self.rows = kinds, {}, {}, []
        for kind in kinds:
            way, self.why[kind] = ways.set_up(kind, scene, **options)
            if way:
                self.here[kind] = way

    def take_turns(self, what, turns, seconds, do):
        """Adds a row of the durations that `do(way, number)` returns. `turns` maps each kind to its number of
        rounds."""
        found = {kind: [] for kind in turns if kind in self.here}
        for number in rounds(max(turns.values()), seconds):
            for kind, times_taken in found.items():
                if number < turns[kind]:
                    times_taken.append(tried(kind, lambda way=self.here[kind]: do(way, number)))
        self.add(what, found)

    def add(self, what, found):
        """Adds a row. `found` maps each kind that was measured to its durations in seconds."""
        self.rows.append([what, *(self.why[kind] or times(found.get(kind), found.get(ways.Shoal))
                                  for kind in self.kinds)])

    def table(self):
        return table(["", *(kind.title for kind in self.kinds)], self.rows)


def rotation(quick):
    """Measures how soon a new server enters rotation and a killed one leaves it, in a proxy with 100 other servers."""
    # These are the numbers of rounds for measurements that take milliseconds (`most`) and seconds (`slow`).
    most, slow = (3, 1) if quick else (15, 4)
    with staged() as scene:
        beside = Beside(ways.ALL, scene)
        turns = {ways.Shoal: most, ways.Serf: 2 * slow, ways.Etcd: 2 * slow, ways.Traefik: 2 * slow, ways.Bare: most}
        servers = {kind: way.prepare(turns[kind]) for kind, way in beside.here.items()}
        time.sleep(2)  # Let the new processes settle.
        beside.take_turns("from ready to in rotation", turns, 60,
                          lambda way, number: way.arrive(servers[type(way)][number]))
        shoal = beside.here.get(ways.Shoal)
        beside.add("the same without sd_notify, from when it accepts", {
            ways.Shoal: [tried(ways.Shoal, shoal.start) for _ in range(most)] if shoal else []})

        time.sleep(ways.HEALTHY_SECONDS)
        turns = dict.fromkeys(ways.COMPLETE, slow)
        beside.take_turns("from killing all its processes to out of rotation", turns, 60,
                          lambda way, number: way.kill(servers[type(way)][number]))
        beside.take_turns("from killing only the worker to out of rotation", turns, 40,
                          lambda way, number: way.kill(servers[type(way)][slow + number], whole=False))
        if shoal:
            crashing = shoal.prepare(slow, restart="on-failure")
            for task in crashing:
                shoal.arrive(task)
            beside.add("from a crash to out of rotation, with `worker.restart`", {
                ways.Shoal: [tried(ways.Shoal, lambda task=task: shoal.kill(task, whole=False, number=signal.SIGSEGV))
                             for task in crashing]})
        return [beside.table()]


def storm(quick):
    """Measures how long it takes to add 1,000 servers that become ready at the same moment."""
    count, most = (100, 1) if quick else (1000, 9)
    found = {kind: [] for kind in ways.ALL}
    why = {}
    for number in range(most):
        for kind in ways.ALL:
            if number and kind in (ways.Serf, ways.Etcd):
                # One round is enough, because these setups add the servers in bulk by reloading, whose time varies
                # little.
                continue
            with staged() as scene:
                way, why[kind] = ways.set_up(kind, scene, known=0, members=count)
                if way:
                    found[kind].append(tried(kind, way.storm))
    cells = [why[kind] or times(found[kind], found[ways.Shoal]) for kind in ways.ALL]
    return [table(["", *(kind.title for kind in ways.ALL)],
                  [[f"{count:,} servers are ready at one moment: all in rotation", *cells]])]


def restart(quick):
    """Measures how soon all servers are back in rotation after the proxy is killed and restarted."""
    with staged() as scene:
        shoal = ways.Shoal(scene)
        proxies = {"shoal": shoal.haproxy,
                   "servers in haproxy.cfg": ways.with_servers_in_file(scene, shoal.swarm.service_port)}
        way, why = ways.set_up(ways.Traefik, scene)
        proxies[ways.Traefik.title] = way and way.haproxy
        found = {name: [] for name, proxy in proxies.items() if proxy}
        for _ in range(2 if quick else 8):
            for name, values in found.items():
                proxies[name].kill()
                since = time.monotonic()
                proxies[name].start(wait=False)
                ways.wait_serving(proxies[name], ways.KNOWN, every=0.001)
                values.append(time.monotonic() - since)
            time.sleep(1)  # Let the sidecar's reconnection backoff reset.
    return [table(["", *proxies], [
        [f"the proxy is killed and started: all {ways.KNOWN} in rotation, since its start",
         *(times(found[name], found["shoal"]) if name in found else why for name in proxies)]])]


def replaced(way, swaps):
    """Replaces servers under load. Returns table cells for the failures, the slowest request and the time per swap."""
    servers = [way.begin(f"first{i}") for i in range(3)]
    ways.wait_serving(way.haproxy, 3)
    load = Load(way.haproxy.http_port, seconds=120, clients=12, rate=UNLIMITED)
    since = time.monotonic()
    for number in range(swaps):
        servers.append(way.begin(f"next{number}"))
        way.end(servers.pop(0))
    took = (time.monotonic() - since) / swaps
    result = load.result()
    return [f"{result['failed']:,} of {result['ok'] + result['failed']:,}", f"{result['slowest_ms']} ms", span(took)]


def replacement(quick):
    """Measures a rolling replacement of servers under load."""
    swaps = 2 if quick else 4
    cells = {}
    for kind in ways.COMPLETE:
        with staged() as scene:
            way, why = ways.set_up(kind, scene, known=0, bare=True)
            if not way:
                cells[kind] = [why, "", ""]
                continue
            cells[kind] = tried(kind, lambda way=way: replaced(way, swaps)) or ["failed", "", ""]
    what = [f"{swaps} replacements: failed requests", "the slowest request",
            "how long one replacement takes"]
    return [table(["", *(kind.title for kind in cells)],
                  [[words, *(cells[kind][i] for kind in cells)] for i, words in enumerate(what)])]


def fault_round(fault, why):
    """Injects the fault once, and returns each kind's requests. Stores in `why` the reason why a kind cannot run."""
    with faults.two_hosts() as hosts, staged() as scene:
        failing, running = scene.path("failing"), {}
        for kind in fault.kinds:
            way, why[kind] = ways.set_up(kind, scene, known=0, address=faults.NEAR)
            if way and tried(kind, lambda way=way: faults.start_servers(way, hosts, failing, fault.answer_seconds)):
                running[kind] = way
        return faults.under_load(running, lambda: fault.begin(hosts, failing), fault.seconds)


def fault_table(quick, fault, rows):
    """Runs several rounds of a fault, and returns the table of results.

    Each entry of `rows` has a label, a function that computes a value from one round's requests, and a formatter
    (`times` or `counts`)."""
    why = {}
    try:
        found = [fault_round(fault, why) for _ in rounds(1 if quick else 3, 90 + 2 * fault.seconds)]
    except Skip as skip:
        return [f"Not measured: {skip}."]

    def values(kind, of):
        return [of(one[kind]) if kind in one else None for one in found]
    return [table(["", *(kind.title for kind in fault.kinds)], [
        [words, *(why[kind] or shown(values(kind, of)) for kind in fault.kinds)] for words, of, shown in rows])]


def silent_host(quick):
    return fault_table(quick, faults.SILENT, [
        ("time until the lost server gets no new requests", faults.last_delayed, times),
        ("the slowest repeatable request (GET)", faults.slowest_get, times),
        ("failed GETs", lambda requests: faults.failed(requests, "GET"), counts),
        ("failed POSTs", lambda requests: faults.failed(requests, "POST"), counts)])


def unprivileged(quick):
    return fault_table(quick, faults.UNPRIVILEGED, [
        ("the slowest GET", faults.slowest_get, times),
        ("failed GETs", lambda requests: faults.failed(requests, "GET"), counts)])


def errors(quick):
    return fault_table(quick, faults.ERRORS, [
        (f"errors that reached clients, in {faults.RATE * faults.FAULT_SECONDS} requests", faults.failed,
         counts)])


def slow_server(quick):
    return fault_table(quick, faults.SLOW, [
        ("one server of four takes 1 s instead of 20 ms: p99", faults.p99, times),
        (f"p99 of the first {faults.FAULT_SECONDS} s", lambda requests: faults.p99(requests, faults.FAULT_SECONDS),
         times),
        (f"slow or failed, in {faults.RATE * faults.SLOW.seconds:,} requests", faults.slow_or_failed, counts)])


def footprint(quick):
    """Measures each program's size, and its memory and CPU use when idle with 100 members and 100 servers."""
    seconds = 5 if quick else 60
    with staged() as scene:
        shoal = ways.Shoal(scene)
        task = scene.task(shoal.proxy, "measured", more=ways.AS_USERS)
        task.log.wait_for(Say.ACCEPTED, 20)
        columns = {"sidecar": (SHOAL, shoal.proxy), "task": (SHOAL, task),
                   "HAProxy": (shutil.which("haproxy"), shoal.haproxy.program)}
        if shutil.which("serf"):
            agent = scene.agent("agent", join=[shoal.proxy.gossip], profile="lan", extra=["-log-level=info"])
            columns["`serf agent`"] = (shutil.which("serf"), agent)
        if shutil.which("etcd"):
            node = etcd.Cluster(scene).nodes[0]
            columns["etcd, one node"] = (shutil.which("etcd"), node.program)
        way, why = ways.set_up(ways.Traefik, scene)
        if way:
            columns["Traefik"] = (way.haproxy.program.argv[0], way.haproxy.program)
        # Wait for all members to join, and for the sidecar to become idle. For a minute after any process has read
        # haproxy.cfg, the sidecar expects a reload and polls HAProxy more often.
        time.sleep(2 if quick else 80)
        since, before = time.monotonic(), {name: cpu_ms(program.pid) for name, (_, program) in columns.items()}
        time.sleep(seconds)
        ms = (time.monotonic() - since) * 1000
        rows = [
            ["binary", *("[see above](#size-and-memory)" if path == SHOAL else f"{os.path.getsize(path) / 1e6:.1f} MB"
                         for path, _ in columns.values())],
            ["resident memory", *(f"{resident_kib(program.pid) / 1024:.1f} MiB" for _, program in columns.values())],
            ["CPU, of a core", *(f"{(cpu_ms(program.pid) - before[name]) / ms:.2%}"
                                 for name, (_, program) in columns.items())],
        ]
        if not way:
            return [table(["", *columns, "Traefik"], [[*row, why] for row in rows])]
        return [table(["", *columns], rows)]


def growth(quick):
    """Measures how shoal scales with the number of servers and members."""
    columns = [many_servers.measured(count, 2 if quick else 10) for count in ((10, 100) if quick else
                                                                              (10, 100, 1000, 10000))]
    rows = [[name, *(dict(column)[name] for column in columns)] for name, _ in columns[0]]
    return [table(rows[0], rows[1:])]


def changes_in_etcd(quick):
    """Measures how soon a change in etcd affects a client that keeps sending requests on new connections."""
    if not shutil.which("etcd"):
        return ["no `etcd` here"]
    return [table(*etcd_changes.measured(2 if quick else 6))]
