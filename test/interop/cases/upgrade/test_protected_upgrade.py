"""Tests that the route options of a task mean the same to the last release and to the current build."""
import offer
from rig import SHOAL, check, test
from rig.proxy.options import login, option_task, seen, user_line
from rig.proxy.proxy import Proxy, routed_task
from rig.released import program_of, start

APP = "app.example.com"
# The tests' clients are on loopback, so a proxy that enforces this option answers 403.
ALLOW = ["allow=192.0.2.0/24"]


@offer.for_each_release
@test(seconds=60, needs_released=True)
def test_a_released_proxy_enforces_the_protection_of_a_task_of_today(scene, commit):
    staff = {"proxy.auth": {"staff": "basic " + user_line("alice", "secret")}}
    proxy = start(Proxy(scene, more=staff, start=False), program_of(commit))
    proxy.wait_serving(routed_task(scene, proxy, "web", APP, route_option=["auth=staff"]),
                       routed_task(scene, proxy, "rest", route_option=ALLOW))
    proxy.client.expect({APP: 401, "other.test": 403})
    check(proxy.client.get(APP, login("alice", "secret")).worker == "web", "the password is refused")


@offer.for_each_release
@test(seconds=90, needs_released=True)
def test_tasks_of_both_programs_agree_on_the_same_options_at_proxies_of_both(scene, commit):
    old = start(Proxy(scene, "old", start=False), program_of(commit))
    proxies = [old, Proxy(scene, "new", join=[old])]
    services = {"web": ([APP, f"{APP}/api", f"{APP}/old"],
                        [f"{APP}/old redirect=/new", "redirect_status=301", f"{APP}/api strip_prefix=true"]),
                "moved": (["moved.test"], [f"redirect=http://{APP}/", "redirect_status=308"])}
    seen_options = []
    for age, program in (("then", program_of(commit)), ("now", SHOAL)):
        tasks = [start(option_task(scene, proxies, f"{name}-{age}", *routes, backend=name, options=options,
                                   start=False), program) for name, (routes, options) in services.items()]
        for proxy in proxies:
            proxy.wait_serving(*tasks)
            proxy.client.expect({f"{APP}/old": 301, "moved.test": 308})
            check(seen(proxy.client, f"{APP}/api/x")["target"] == "/x", f"{proxy.name} does not strip the prefix")
            seen_options.append({route: row["options"] for route, row in proxy.routes().items()})
    check(all(each == seen_options[0] for each in seen_options), f"the options differ: {seen_options}")
    for proxy in proxies:
        found = [row for row in proxy.get("/v1/findings")["findings"] if "option" in row["seen"]]
        check(not found, f"{proxy.name} finds {found}")
