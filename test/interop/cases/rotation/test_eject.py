"""Tests how shoal reports servers that fail requests, and how haproxy.eject takes them out of rotation."""
import concurrent.futures
import json
import re
import signal
import subprocess
import time
import urllib.request

from rig import POOL, check, etcd, free_port, hold_true, http_get, merged, test, toml_text, wait_until
from rig.cli.http_port import sample
from rig.clients import Traffic
from rig.haproxy.reloads import ReloadedHAProxy
from rig.workers import EJECT, NAMES, FailingBackend


def check_ejects(cluster, mode=100):
    """Makes task t2 fail, and checks that only t2 is ejected and that no request fails afterwards."""
    with cluster.traffic() as traffic:
        traffic.wait(40)
        cluster.set(mode, "t2")
        cluster.wait_serving(3)
        since = time.monotonic()
        workers = {worker for sent, _, worker in traffic.wait(40) if sent > since}
        check(workers == {"t1", "t3", "t4"} and not traffic.failed(since), f"{workers}, {traffic.failed(since)}")


@test()
def test_eject_lets_few_errors_through_and_brings_the_server_back(scene):
    cluster = FailingBackend(scene, more={})  # Ejection is on by default.
    with cluster.traffic() as traffic, concurrent.futures.ThreadPoolExecutor(8) as pool:
        traffic.wait(80)
        slow = [pool.submit(http_get, cluster.haproxy.http_port, "/slow", 20) for _ in range(8)]
        cluster.set(100, "t2")
        cluster.wait_serving(3)
        hold_true(lambda: cluster.serving() == 3, 5, "t2 stays out", every=0.2)
        check(all(one.result()[0] == 200 for one in slow), "a request in flight was cut")
        cluster.tasks["t2"].command("health", "--ready")
        check("held by an operator" not in cluster.sidecar.log.text(), "it is taken for an operator's")
        cluster.set(0, "t2")
        cluster.wait_serving(4)
        check("t2" in {worker for _, _, worker in traffic.wait(20)}, "t2 gets no requests")
        # An idle machine sees at most about 10 errors. The limit is higher because load can delay the sidecar.
        check(len(traffic.failed()) <= 30, f"{len(traffic.failed())} errors")
        scene.say(f"one of four answers 500 at 40 requests a second: {len(traffic.failed())} errors")


@test()
def test_eject_finds_a_server_that_fails_a_third_and_one_that_hangs(scene):
    cluster = FailingBackend(scene)
    with cluster.traffic() as traffic:
        traffic.wait(40)
        took = []
        for name, mode in (("t2", 30), ("t3", "hang")):
            begun = time.monotonic()
            cluster.set(mode, name)
            cluster.haproxy.wait_out_of_rotation(name, timeout=25)
            took.append(time.monotonic() - begun)
        check(cluster.haproxy.in_rotation("t1") and cluster.haproxy.in_rotation("t4"), "a good one has left")
        scene.say(f"fails 30 %: out after {took[0]:.1f} s; hangs: after {took[1]:.1f} s")


@test()
def test_eject_takes_nobody_out_when_all_fail_alike_or_one_url_is_broken(scene):
    cluster = FailingBackend(scene)
    with cluster.traffic(rate=80, paths=("/", "/", "/broken")) as traffic:
        traffic.wait(240)
        cluster.set(100, *NAMES)
        traffic.wait(80)
        cluster.set("hang", *NAMES)
    hold_true(lambda: cluster.serving() == 4, 3, "all stay", every=0.2)
    check("server ejected" not in cluster.sidecar.log.text(), "one was ejected")


@test()
def test_eject_keeps_to_the_floor_when_others_leave(scene):
    cluster = FailingBackend(scene, names=NAMES[:3])
    with cluster.traffic() as traffic:
        traffic.wait(40)
        cluster.set(100, "t2")
        cluster.wait_serving(2)
        cluster.set(100, "t3")
        hold_true(lambda: cluster.serving() >= 2, 2, "two of three stay", every=0.1)
        cluster.set(0, "t3")
        for name in ("t1", "t3"):
            check(cluster.tasks[name].stop() in (0, 143), f"{name} did not stop")
        check(cluster.haproxy.in_rotation("t2"), "the last server is out")


@test()
def test_eject_outlives_a_reload_but_not_the_sidecar(scene):
    haproxy = ReloadedHAProxy(scene, "-sf with -x").start()
    cluster = FailingBackend(scene, haproxy)
    check_ejects(cluster)
    haproxy.reload()
    cluster.wait_serving(3)
    hold_true(lambda: not haproxy.in_rotation("t2"), 1, "t2 stays out", every=0.1)
    cluster.sidecar.kill()
    cluster.sidecar.start()
    cluster.wait_serving(4, 30)
    with cluster.traffic() as traffic:
        traffic.wait(4)
        haproxy.tell("clear counters all")
        cluster.wait_serving(3)
        check(cluster.tasks["t2"].stop() in (0, 143), "the ejected task did not stop")
        check(not haproxy.in_rotation("t2") and cluster.serving() == 3, f"{haproxy.servers()}")


@test()
def test_eject_works_in_slots(scene):
    check_ejects(FailingBackend(scene, scene.haproxy(balance="static-rr", slots=6)))


@test()
def test_eject_works_in_a_tcp_backend(scene):
    check_ejects(FailingBackend(scene, scene.haproxy(tcp_pools=("db",)), pool="db"), "reset")


@test()
def test_eject_sees_errors_that_were_retried_and_is_set_by_backend_while_running(scene):
    haproxy = scene.haproxy(pools=("other",), extra_backends=f"\nbackend {POOL} from shoal-http\n    retry-on 500\n"
                            f"\nfrontend retried\n    bind 127.0.0.1:{(port := free_port())}\n"
                            f"    default_backend {POOL}\n")
    cluster = FailingBackend(scene, haproxy, more={"haproxy": {"backend": None, "default_backend": POOL,
                                                               "eject": False}})

    def set_eject(value):
        with open(cluster.sidecar.config, "w", encoding="utf-8") as f:
            f.write(toml_text({**cluster.sidecar.settings, f"haproxy.backend.{POOL}": {"eject": value}}))
        cluster.sidecar.signal(signal.SIGHUP)

    cluster.set(100, "t2")
    with Traffic(port) as traffic:
        traffic.wait(100)
        check(cluster.serving() == 4, "ejection is on by default")
        set_eject(True)
        haproxy.wait_out_of_rotation("t2")
        set_eject(False)
        cluster.sidecar.log.wait_for("haproxy.eject is off now", 10)
        cluster.wait_serving(4)


@test()
def test_eject_works_for_each_haproxy_with_tasks_from_etcd(scene):
    by_etcd = etcd.Cluster(scene).settings()
    first, second = scene.haproxy(), scene.haproxy(name="second")
    sockets = {"haproxy": {"eject": True, "socket": [first.socket, second.socket]}}
    cluster = FailingBackend(scene, first, more=merged(sockets, by_etcd), task=by_etcd)
    check_ejects(cluster)
    check(sum(s.in_rotation for s in second.servers()) == 4, "the HAProxy without traffic has ejected one")
    shown = cluster.sidecar.command("servers")
    check(re.search(r"serving 1/2 .* ejected for \d+ s more", shown), shown)


def metrics_at(port):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://127.0.0.1:{port}/metrics", timeout=10) as answer:
        return answer.read().decode()


def findings(shoal):
    control = shoal.settings["control"]["socket"]
    done = subprocess.run([shoal.binary, "doctor", "-o", "json", "--control-socket", control],
                          capture_output=True, timeout=20, check=False, text=True)
    return {one["about"]: one["seen"] for one in json.loads(done.stdout)["findings"] if one["about"] in NAMES}


@test()
def test_eject_off_still_reports_a_server_that_fails_and_one_that_hangs(scene):
    port = free_port()
    cluster = FailingBackend(scene, more={"haproxy": {"eject": False}, "http": {"bind": f"127.0.0.1:{port}"}})

    def metric(name):
        return sample(metrics_at(port), name, backend=POOL)

    cluster.set(100, "t2")
    with cluster.traffic() as traffic:
        traffic.wait(120)
        for asked in (cluster.sidecar, cluster.tasks["t1"]):
            # Retry, because the sidecar lists the counts of a second ago if HAProxy is slow to report new ones.
            wait_until(lambda a=asked: cluster.rows(a)["t2"]["traffic"]["requests"] > 20, 10, "the counts", every=0.2)
            of = {name: row["traffic"] for name, row in cluster.rows(asked).items()}
            check(of["t2"]["errors"] == of["t2"]["requests"] > 20 and of["t1"]["errors"] == 0, f"{of}")
            check(2 < 1000 * of["t1"]["requests"] / of["t1"]["window_ms"] < 15 and "response_ms" in of["t1"], f"{of}")
            shown = asked.command("servers") + asked.command("explain", "t2")
            check(re.search(r"t2 .* serving .* 100% +0% +\d+ms +it fails requests", shown), shown)
            check("requests a second, errors 100%, retries 0%" in shown, shown)
        check(set(findings(cluster.sidecar)) == {"t2"}, f"{findings(cluster.sidecar)}")
        cluster.set("hang", "t3")
        wait_until(lambda: "completes none" in findings(cluster.sidecar).get("t3", ""), 20, "t3 is named", every=0.3)
        check(metric("shoal_servers_failing") == 2 and cluster.serving() == 4, "two fail, and all stay")
        cluster.haproxy.tell("clear counters all")
        errors = metric("shoal_backend_errors_total")
        cluster.set(0, "t3")
        wait_until(lambda: metric("shoal_backend_errors_total") > errors, 10, "more errors", every=0.2)
        wait_until(lambda: set(findings(cluster.sidecar)) == {"t2"}, 20, "t3 is well again", every=0.3)
    check(30 <= errors <= len(traffic.failed()) + 2, f"{errors} errors are counted of {len(traffic.failed())}")


@test()
def test_eject_is_said_in_servers_explain_doctor_and_metrics(scene):
    port = free_port()
    cluster = FailingBackend(scene, more=merged(EJECT, {"http": {"bind": f"127.0.0.1:{port}"}}))
    check_ejects(cluster)
    metrics = metrics_at(port)
    shown = cluster.tasks["t1"].command("servers") + cluster.sidecar.command("explain", "t2")
    check(re.search(r"t2 .* ejected .* s more: it failed \d+ of \d+ requests", shown), shown)
    check(f"t2 in backend {POOL}: ejected" in shown and "server ejected" in shown, shown)
    check(set(findings(cluster.sidecar)) == {"t2"}, f"{findings(cluster.sidecar)}")
    check((sample(metrics, "shoal_servers", state="ejected"), sample(metrics, "shoal_ejections_total"),
           sample(metrics, "shoal_server_drift")) == (1, 1, 0), f"{metrics}")


@test(seconds=120)
def test_an_ejected_server_from_etcd_returns_only_when_its_lease_is_renewed(scene):
    """While a server is ejected, its task could die and another service could take its address.

    The sidecar therefore waits for a lease renewal, which proves that the task is still alive."""
    store = etcd.Cluster(scene)
    cluster = FailingBackend(scene, more=merged(EJECT, store.settings()), task=store.settings(ttl="60s"))
    with Traffic(cluster.haproxy.http_port, rate=20):
        cluster.set(100, "t2")
        cluster.sidecar.log.wait_for('"event":"server ejected"', 20)
    cluster.tasks["t2"].signal(signal.SIGSTOP)  # The task stops renewing its lease, but its worker keeps serving.
    cluster.set(0, "t2")
    cluster.sidecar.log.wait_for('"event":"server no longer ejected"', 20)
    hold_true(lambda: cluster.serving() == 3, 2, "out until its lease is renewed")
    cluster.tasks["t2"].signal(signal.SIGCONT)
    wait_until(lambda: cluster.serving() == 4, 30, "back in rotation")
