"""Tests backends with slots under `shoal proxy`. The proxy also writes the tasks into haproxy.cfg, so after a reload
HAProxy has both their `server` lines and the slots."""
import pathlib

from rig import check, test, wait_until
from rig.cli.commands import run
from rig.probation import Site
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, serving_task

APP = "app.test"
SLOTS = "server-template shoal- 1-4 127.0.0.1:1 disabled weight 100"


def check_switches(scene, backend):
    proxy = Proxy(scene, more={f'haproxy.backend."{APP}"': backend})
    tasks = {version: serving_task(scene, proxy, f"web-{version}", APP, more={"node": {"tags": {"version": version}}})
             for version in ("v1", "v2")}
    load = RoutedLoad([proxy.client], {APP: "web"}, threads=1)

    def reload_for(service):
        pid = proxy.haproxy_pid()
        wait_until(lambda: "shoal-web-" in pathlib.Path(proxy.dir, "haproxy.cfg").read_text(), 10, "the file")
        serving_task(scene, proxy, service, f"{service}.test")
        check(proxy.haproxy_pid() != pid, "the new service has caused no reload")

    def switch_to(version):
        run(proxy, f"share {APP} version={version} 100%", says=[f"serving now: version={version}\n"])
        workers = {proxy.client.who(APP) for _ in range(12)}
        check(workers == {f"web-{version}"}, f"{workers} serve after the switch to {version}")

    reload_for("first")
    switch_to("v2")
    reload_for("second")  # This time, v1 has weight 0 during the reload.
    switch_to("v1")
    reload_for("third")
    check(tasks["v1"].stop() == 0, "the task has not stopped well")
    load.finish()


@test(seconds=120)
def test_a_share_holds_in_the_slots_of_a_static_algorithm_after_reloads(scene):
    check_switches(scene, {"lines": f"balance static-rr\n{SLOTS}"})


@test(seconds=120)
def test_a_share_holds_in_slots_on_demand_after_reloads(scene):
    check_switches(scene, {"lines": SLOTS, "method": "slots"})


@test(seconds=120)
def test_a_share_holds_in_slots_after_a_restart_of_the_proxy(scene):
    proxy = Proxy(scene, more={f'haproxy.backend."{APP}"': {"lines": f"balance static-rr\n{SLOTS}"}})
    for version in ("v1", "v2"):
        serving_task(scene, proxy, f"web-{version}", APP, more={"node": {"tags": {"version": version}}})
    # The unequal shares write weights into haproxy.cfg that differ from those which the later rules ask for.
    for rule, version in (("version=v2 100%", "v1"), ("version=v2 20%", "v2")):
        run(proxy, f"share {APP} {rule}")
        check(proxy.stop() == 0, "the proxy has not stopped well")
        proxy.start()
        run(proxy, f"wait --backend {APP} --serving 2 --timeout 40s")
        run(proxy, f"share {APP} version={version} 100%", says=[f"serving now: version={version}\n"])
        workers = {proxy.client.who(APP) for _ in range(12)}
        check(workers == {f"web-{version}"}, f"{workers} serve after the switch to {version}")


@test(seconds=90)
def test_the_former_port_of_a_renewed_task_in_a_slot_leaves_the_written_file(scene):
    proxy = Proxy(scene, more={f'haproxy.backend."{APP}"': {"lines": SLOTS, "method": "slots"}})
    site = Site(scene, "a", more={"worker": {"probation": "1s"}, "task": {"backend": APP, "route": [APP]}},
                proxy=proxy)

    def written():
        lines = pathlib.Path(proxy.dir, "haproxy.cfg").read_text().splitlines()
        return {line.split()[1] for line in lines if line.strip().startswith("server shoal-a-")}

    former = wait_until(written, 10, "the task's line")
    site.install("v2")
    run(proxy, "renew a", says=["a: renewed"])
    wait_until(lambda: written() and not written() & former, 10, "a file with the new port alone")
