"""Tests that no request fails when a task with a fixed name and its proxy restart at about the same time.

By default a few orders and offsets are tried. SHOAL_TEST_SOAK=1 tries many more."""
import itertools
import signal
import time

from rig import IS_SOAK, check, test, wait_until
from rig.proxy.client import RoutedLoad
from rig.proxy.proxy import Proxy, serving_task
from rig.proxy.restarts import start_beside

APP, API = "app.example.com", "api.example.com"
LAN = {"gossip": {"profile": "lan"}}
OFFSETS = [0, 0.1, 0.2, 0.4] if IS_SOAK else [0.1]


def end_shoal(proxy):
    proxy.signal(signal.SIGALRM)
    check(proxy.wait(20) == 0, "the proxy did not exit with 0")


def wait_all_alive(sidecar, *names):
    def alive():
        return {each["name"] for each in sidecar.get("/v1/members")["members"] if each["status"] == "alive"}
    wait_until(lambda: alive() >= set(names), 10, f"{sidecar.name} to list {names} as alive")


def two_services(scene):
    proxy = Proxy(scene, more=LAN)
    return proxy, *(serving_task(scene, proxy, name, route, backend=name, more=LAN)
                    for name, route in (("web", APP), ("api", API)))


@test(seconds=120)
def test_late_news_of_an_earlier_runs_leave_does_not_take_out_the_task(scene):
    proxy, web, api = two_services(scene)
    web.stop()
    end_shoal(proxy)
    api.signal(signal.SIGSTOP)  # Only this member knows of the leave, and it will tell the next proxy late.
    try:
        proxy.start().wait_serving(web.start())
        load = RoutedLoad([proxy.client], {APP: "web"}, threads=2)
    finally:
        api.signal(signal.SIGCONT)
    wait_all_alive(proxy, "api")
    load.wait(200)
    wait_all_alive(proxy, "web")
    load.finish()
    check(not proxy.log.find(r'"server out of rotation".*"node":"web"', proxy.log.text().rindex("task announced")),
          "the new run's server has left rotation")


@test(seconds=120)
def test_late_news_of_an_earlier_runs_leave_does_not_mislead_a_plain_sidecar(scene):
    haproxy = scene.haproxy()
    sidecar = scene.sidecar(haproxy, more=LAN)
    web, other = (scene.task(sidecar, name, more=LAN) for name in ("web", "other"))
    haproxy.wait_in_rotation("web", "other")
    web.stop()
    sidecar.signal(signal.SIGQUIT)
    sidecar.wait(20)
    other.signal(signal.SIGSTOP)
    try:
        sidecar.start()
        web.start()
        wait_all_alive(sidecar, "web")
    finally:
        other.signal(signal.SIGCONT)
    wait_all_alive(sidecar, "other")
    time.sleep(1)
    wait_all_alive(sidecar, "web")
    haproxy.wait_in_rotation("web", "other")


@test(seconds=900 if IS_SOAK else 200)
def test_a_task_and_its_proxy_restart_in_any_order(scene):
    proxy, web, api = two_services(scene)
    load = RoutedLoad([proxy.client], {API: "api"}, threads=2, seconds=900)
    steps = {"end": lambda: end_shoal(proxy), "start": lambda: proxy.start(wait=False),
             "task": lambda: web.start(wait=False), "replace": lambda: start_beside(proxy, "--replace").wait(20)}
    orders = ["task end start", "end task start", "end start task", "task replace", "replace task"]
    endings = [signal.SIGTERM, signal.SIGQUIT, signal.SIGKILL] if IS_SOAK else [signal.SIGTERM]
    for ending, offset, order in itertools.product(endings, OFFSETS, orders):
        scene.say(f"{ending.name}, {offset} s, {order}")
        if ending == signal.SIGTERM:
            load.watch(APP, "web")
        web.kill() if ending == signal.SIGKILL else (web.signal(ending), web.wait(30))
        for step in order.split():
            steps[step]()
            time.sleep(offset)
        proxy.wait_for_control_socket()
        proxy.wait_serving(web, api, timeout=15)
        load.watch(APP, "web")
        load.wait(150)  # Gossip about the earlier run is still on its way.
        wait_all_alive(proxy, "web", "api")
        load.unwatch(APP)
    load.finish()
