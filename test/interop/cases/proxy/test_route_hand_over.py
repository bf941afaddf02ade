"""Tests that `shoal routes --remove` hands a route to a task that is waiting for it."""
from rig import check, test, wait_until
from rig.cli.commands import ask
from rig.cli.pipeline import Pipeline
from rig.proxy.proxy import Proxy, routed_task

HERE, AFAR = "here.example.com", "afar.example.com"


@test()
def test_a_removal_that_frees_a_route_for_a_waiting_task_succeeds(scene):
    first = Proxy(scene, "first")
    proxies = [first, Proxy(scene, "second", join=[first])]
    staying = routed_task(scene, proxies, "staying", "staying.example.com", backend="old")
    leaving = routed_task(scene, proxies, "leaving", HERE, AFAR, backend="old")
    for proxy in proxies:
        proxy.wait_serving(staying, leaving)
    waiting = [routed_task(scene, proxies, name, route, backend=name)
               for name, route in (("here", HERE), ("afar", AFAR))]
    leaving.stop()
    for proxy in proxies:
        for task in waiting:
            wait_until(lambda: "routes --remove" in proxy.server_row(task).get("reason", ""), 30, "the advice")

    def removal():
        code, text = ask(first, "routes", "--remove", HERE)
        return "just started" not in text and (code, text)

    code, text = wait_until(removal, 30, "the removal", every=0.3)
    check(code == 0 and f"removed {HERE}; the backend here has it now" in text, f"exit code {code}: {text}")
    check(first.owners()[HERE] == "here", "the command has ended before the route was in effect")
    pipeline = Pipeline()
    pipeline.key = scene.key
    text = pipeline.run("routes", "--remove", AFAR, join=first.gossip)
    check(f"removed {AFAR}; the backend afar has it now" in text, text)
    for proxy in proxies:
        proxy.wait_serving(*waiting)
        proxy.client.expect({HERE: "here", AFAR: "afar"})
