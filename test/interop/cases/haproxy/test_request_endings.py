"""Tests how the sidecar counts requests, for the various ways in which a worker or a client can end a request.

The sidecar derives its counts from HAProxy's counters. HAProxy has no counter for successful attempts, and its other
counters overlap and differ between versions."""
import asyncio
import csv
import json
import socket
import time

from rig import HAProxy, check, etcd, free_port, test, wait_until
from rig.cli.http_port import http, sample, with_http
from rig.haproxy.endings import Exchange, play

# Each row describes one kind of request. The columns are:
#   backend         The options of a new backend for this row, or + to share the backend of the row above.
#   worker, client  The steps that each side takes, as defined in rig/haproxy/endings.py.
#   client sees     The response that the client must receive.
#   counted as      How the sidecar must count each attempt. "a/b" means that HAProxy's counters allow either.
#                   "stall" is a response that times out partway. It is an error, or an abort with HAProxy 3.0.
TABLE = """
backend             | worker            | client             | client sees | counted as
# The worker sends a complete response.
http                | 200               | all                | 200    | ok
http                | 200 close         | all                | 200    | ok
http                | 200 left reset    | all                | 200    | ok
http                | unsized close     | all                | 200    | ok
http                | 302               | all                | 302    | ok
http                | 404               | all                | 404    | 4xx
http                | 429               | all                | 429    | 4xx
http                | 500               | all                | 500    | error
http                | 600               | all                | 600    | error
http                | 103 200           | all                | 200    | ok
http                | 100 500           | all                | 500    | error
http                | 500, 200          | head again head    | 200    | error ok
# The worker sends no valid response.
http refused        |                   | all                | 503    | error
http                | close             | all                | 502    | error
http                | reset             | all                | 502    | error
http                | garbage close     | all                | 502    | error
http timeout        |                   | all                | 504    | error
http timeout        | 103               | all                | 504    | error
# The worker stops partway through its response.
http                | 200... seen close | all                | 200... | error
http                | 200... seen reset | all                | 200... | error
http                | 200... close      | all                | any    | error
http                | 404... seen close | all                | 404... | error
http                | 500... seen close | all                | 500... | error
http timeout        | 200...            | all                | 200... | stall
http timeout        | 500...            | all                | 500... | error
# The client disconnects. Without abortonclose HAProxy may not notice, and waits for the worker.
http                | 200               | head reset         | 200    | ok
http                |                   | upload sent close  | -      | abort
http                | left 200          | sent close         | -      | ok/abort
http                | left 200          | sent reset         | -      | ok/abort
http timeout        |                   | sent close         | -      | error/abort
http timeout        |                   | sent reset         | -      | error/abort
http timeout        | 200...            | head close         | 200... | error/abort
http timeout        | 200...            | head reset         | 200... | error/abort
http abortonclose   |                   | sent close         | -      | abort
http abortonclose   |                   | sent reset         | -      | abort
http abortonclose   | 200...            | head close         | 200... | abort
http abortonclose   | 200...            | head reset         | 200... | abort
# A WebSocket counts as successful once it is upgraded, however it ends.
http                | 101 seen close    | upgrade all        | 101    | ok
http timeout        | 101               | upgrade all        | 101    | ok
http                | 101               | upgrade head close | 101    | ok
http                | 101               | upgrade head reset | 101    | ok
# HAProxy retries the request, on the same server or on another.
http retry          | close, 200        | all                | 200    | retry ok
http retry          | 500, 200          | all                | 200    | retry ok
http retry timeout  | , 200             | all                | 200    | retry ok
http retry          | close, close      | all                | 502    | retry error
http retry          | 500, 500          | all                | 500    | retry error
http retry timeout  | ,                 | all                | 504    | retry error
http retry refused  |                   | all                | 503    | retry error
http redispatch     | close, 200        | all                | 200    | retry ok
http redispatch     | reset, 200        | all                | 200    | retry ok
http redispatch     | 500, 200          | all                | 200    | retry ok
http redispatch timeout | , 200         | all                | 200    | retry ok
http redispatch refused |               | all                | 503    | retry error
# The worker or the client uses HTTP/2.
http h2-worker      | 200               | all                | 200    | ok
http h2-worker      | 404               | all                | 404    | 4xx
http h2-worker      | 500               | all                | 500    | error
http h2-worker      | cancel            | all                | 502    | error
http h2-worker      | close             | all                | 502    | error
http h2-worker      | 200... seen cancel | all               | 200    | error
http h2-worker timeout | 200...         | all                | 200    | stall
http h2-client      | 200               | head               | body   | ok
http h2-client abortonclose |           | sent cancel        | -      | abort
http h2-client abortonclose | 200...    | head cancel        | body   | abort
# The backend is in TCP mode.
tcp                 | 200 close         | all                | 200    | ok
tcp                 | 200               | head close         | 200    | ok
tcp timeout         | 200               | all                | 200    | ok
tcp                 | 200               | head reset         | 200    | abort
tcp                 | 200 seen reset    | all                | 200    | error
tcp                 | reset             | all                | -      | error
tcp refused         |                   | all                | -      | error
tcp redispatch refused |                | all                | -      | retry error
tcp many            | close             | all                | -      | abort
tcp many timeout    |                   | all                | -      | abort
tcp many            |                   | sent close         | -      | abort
# These backends mix outcomes. A failure that appears in two of HAProxy's counters must not reduce the successes.
# No backend mixes unfinished responses with failures before the response headers, because its counts would depend
# on when the sidecar reads HAProxy's counters.
http                | 200               | all                | 200    | ok
+                   | 404               | all                | 404    | 4xx
+                   | 500               | all                | 500    | error
+                   | reset             | all                | 502    | error
http                | 200               | all                | 200    | ok
+                   | 200... seen close | all                | 200... | error
http                | 200               | all                | 200    | ok
+                   | close             | all                | 502    | error
http                | 103 200           | all                | 200    | ok
+                   | close             | all                | 502    | error
http abortonclose   | 200               | all                | 200    | ok
+                   |                   | sent reset         | -      | abort
http timeout        | 200               | all                | 200    | ok
+                   | 101               | upgrade all        | 101    | ok
+                   | 500               | all                | 500    | error
http timeout        | 103 200           | all                | 200    | ok
+                   | 200...            | all                | 200... | stall
http redispatch     | 200               | all                | 200    | ok
+                   | close, 404        | all                | 404    | retry 4xx
tcp                 | 200 close         | all                | 200    | ok
+                   | reset             | all                | -      | error
"""
OPTIONS = {
    "http": ["mode http", "http-reuse never", "retry-on all-retryable-errors"],
    "tcp": ["mode tcp"],
    "timeout": ["timeout server 4s"],  # This gives the worker time to run its steps even on an overloaded machine.
    "abortonclose": ["option abortonclose"],
    "retry": ["retries 1"],
    "redispatch": ["retries 1", "option redispatch 1"],
}
DEFAULTS = "\ndefaults\n balance roundrobin\n retries 0\n timeout connect 1m\n timeout client 1m\n timeout server 1m\n"
# Maps each of the sidecar's counters to the outcomes that it includes. "not ok" is a sum that this test computes.
FIELDS = {"requests": {"ok", "4xx", "error", "retry", "abort"}, "errors": {"error"}, "retries": {"retry"},
          "failures": {"error", "retry"}, "aborts": {"abort"}, "status_4xx": {"4xx"},
          "not ok": {"4xx", "error", "retry", "abort"}}
RAW = """scur stot req_tot econ eresp wretr wredis hrsp_1xx hrsp_2xx hrsp_3xx hrsp_4xx hrsp_5xx hrsp_other cli_abrt
    srv_abrt bout""".split()
BACKENDS_PER_SIDECAR = 60  # A sidecar supports traffic-split rules and metric labels for at most 64 backends.


class Case:
    """Holds one backend and the rows of TABLE that use it."""

    def __init__(self, name, options):
        self.name, self.options, self.port = name, options.split(), free_port()
        self.rows, self.exchanges = [], []

    def add(self, worker, client, sees, counted):
        self.rows.append(f"{worker} | {client} | {counted}")
        for _ in range(20 if "many" in self.options else 3):
            exchange = Exchange(self.port, worker, client, "h2-client" in self.options)
            self.exchanges.append((exchange, sees, counted.split()))

    def section(self):
        lines = [f"listen {self.name}", f"bind 127.0.0.1:{self.port}" + " proto h2" * ("h2-client" in self.options)]
        return "\n ".join(lines + [line for option in self.options for line in OPTIONS.get(option, ())]) + "\n"

    def settings(self):
        """Returns the sidecar's settings for this backend. They turn off health checks, and add a traffic-split rule so
        that the sidecar also keeps its per-version counters."""
        return {"server_options": "no-check" + " proto h2" * ("h2-worker" in self.options), "share": "version=v2 0%"}

    def surprises(self):
        """Returns messages about requests whose response or number of attempts differed from TABLE."""
        return sorted({f"the client saw {exchange.client_saw()} and the worker {exchange.attempts} attempts"
                       for exchange, sees, counted in self.exchanges
                       if sees not in ("any", exchange.client_saw()) or
                       exchange.attempts != (0 if "refused" in self.options else len(counted))})

    def bounds(self, field, version):
        # HAProxy 3.0 counts a stalled response as a client abort.
        stall = "abort" if version.startswith("3.0.") else "error"
        attempts = [set(word.replace("stall", stall).split("/")) for _, _, words in self.exchanges for word in words]
        return (sum(kinds <= FIELDS[field] for kinds in attempts),
                sum(bool(kinds & FIELDS[field]) for kinds in attempts))


def read_table():
    cases = []
    for line in TABLE.strip().splitlines()[1:]:
        options, *columns = map(str.strip, line.split("|"))
        if options.startswith("#"):
            continue
        if options != "+":
            cases.append(Case(f"case{len(cases)}", options))
        cases[-1].add(*columns)
    return cases


class Proxy:
    """Runs a HAProxy and its sidecar. The servers are put directly into etcd, so no tasks are needed."""

    def __init__(self, scene, cluster, cases, listeners):
        self.cases, self.port, name = cases, free_port(), cases[0].name
        self.haproxy = HAProxy(scene, f"haproxy-{name}", hold=False,
                               extra_backends=DEFAULTS + "".join(case.section() for case in cases)).start()
        keys = {f"/{name}/{case.name}-{i}": json.dumps({"address": "%s:%d" % one.getsockname(), "backend": case.name})
                for case in cases for i, one in enumerate(listeners(case))}
        cluster.put_many(keys.items())
        self.sidecar = scene.sidecar(self.haproxy, f"proxy-{name}", more={
            **cluster.settings(prefix=f"/{name}/"), **with_http(self.port), "haproxy": {"backend": None},
            **{f"haproxy.backend.{case.name}": case.settings() for case in cases}})
        self.sidecar.command("wait", "--serving", str(len(keys)))

    def stat(self):
        return list(csv.DictReader(self.haproxy.tell("show stat -1 4 -1").removeprefix("# ").splitlines()))

    def is_idle(self):
        return all(row["scur"] == "0" for row in self.stat())

    def faults(self):
        """Yields a message for each case that the sidecar has miscounted. Runs `shoal servers` first, because that
        makes the sidecar read HAProxy's counters."""
        servers = json.loads(self.sidecar.command("servers", "-o", "json"))["servers"]
        metrics = http(self.port, "/metrics", timeout=20)[2].splitlines()
        shares = json.loads(http(self.port, "/v1/shares", timeout=20)[2])["backends"]
        sides = {backend["backend"]: backend["sides"][-1] for backend in shares}
        stat, version = self.stat(), self.haproxy.version()
        for case in self.cases:
            traffic = [server.get("traffic", {}) for server in servers if server["pool"] == case.name]
            sources = {}
            for source, field, count, aged in counters(case.name, traffic, sides[case.name], metrics):
                least, most = case.bounds(field, version)
                if not least - aged <= count <= most:
                    text = f"{field} {count} instead of {least}" + f" to {most}" * (most > least)
                    sources.setdefault(text, []).append(source)
            wrong = case.surprises() + [f"{text} ({', '.join(where)})" for text, where in sources.items()]
            raw = [" ".join(f"{name}={row[name]}" for name in RAW if row[name] not in ("", "0"))
                   for row in stat if row["pxname"] == case.name]
            if wrong:
                yield (f"{' '.join(case.options)} | {' + '.join(case.rows)}\n    {'; '.join(wrong)}\n"
                       f"    HAProxy {version}: {'; '.join(raw)}")


def counters(backend, traffic, side, metrics):
    """Yields (source, field, count, aged) for each counter. `aged` is the number of attempts that may be missing from
    the count because they have left its sliding time window, which happens on a slow machine."""
    metrics = "\n".join(line for line in metrics if f'"{backend}"' in line)
    aged = sum(sum(each["past_requests"][:-1]) for each in traffic if each)
    for field in ("requests", "errors", "retries", "aborts", "status_4xx"):
        yield "traffic", field, sum(each.get(field, 0) for each in traffic), aged
    for field in ("requests", "errors", "retries"):
        yield "metric", field, int(sample(metrics, f"shoal_backend_{field}_total", backend=backend)), 0
    for field in ("requests", "failures"):
        count = sample(metrics, f"shoal_share_{field}_total", backend=backend, tag="others")
        yield "share metric", field, int(count), 0
    for field in ("requests", "failures", "aborts", "status_4xx"):
        yield "side", field, side.get(field, 0), 0
    yield "side", "not ok", sum(side.get(field, 0) for field in ("failures", "aborts", "status_4xx")), 0


@test(seconds=90)
def test_each_ending_of_a_request_is_counted_once_and_as_what_it_was_with_servers_from_etcd(scene):
    cluster, cases = etcd.Cluster(scene), read_table()
    serving, refusing = ([socket.create_server(("127.0.0.1", free_port()), backlog=512) for _ in range(2)]
                         for _ in range(2))

    def listeners(case):
        return (refusing if "refused" in case.options else serving)[:2 if "redispatch" in case.options else 1]

    proxies = [Proxy(scene, cluster, cases[first:first + BACKENDS_PER_SIDECAR], listeners)
               for first in range(0, len(cases), BACKENDS_PER_SIDECAR)]
    for listener in refusing:
        listener.close()
    asyncio.run(play(serving, [exchange for case in cases for exchange, _, _ in case.exchanges],
                     lambda: wait_until(lambda: all(map(Proxy.is_idle, proxies)), 20, "no request left", every=0.2)))
    for _ in range(4):
        faults = [fault for proxy in proxies for fault in proxy.faults()]
        if not faults:
            break
        time.sleep(1)  # Wait for the sidecar to read HAProxy's counters again.
    check(not faults, f"{len(faults)} of {len(cases)} cases are wrong:\n" + "\n".join(faults))
