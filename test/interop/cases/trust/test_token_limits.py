"""Tests that one token cannot fill a proxy's tables, or take another service's server out with a command."""
from rig import check, hold_true, own_run_directory, test, wait_until
from rig.trust.cluster import APP, SHOP, Commands, TokenProxy, paused, serving, stop_promptly, token_task, wait_told

SMALL = {"gossip": {"members_max": 16}}
RAISE = "gossip.members_max"


def findings_of(shoal):
    return str(shoal.get("/v1/findings"))


def task_with_backends(scene, name, token, backends):
    services = [{"name": "http", "backend": backends}]
    return token_task(scene, name, token, {"task": {"service": services}})


@test(seconds=120)
def test_one_token_gets_half_of_the_members_and_another_service_still_joins(scene):
    proxy = TokenProxy(scene, more=SMALL)
    apps = proxy.token(f"--route {APP}")
    tasks = [token_task(scene, f"app-{number}", apps) for number in range(8)]
    proxy.wait_serving(*tasks, timeout=60)
    late = token_task(scene, "app-late", apps)
    wait_told(late, "limit of 8", RAISE)
    check(RAISE in findings_of(late), f"the task's findings are {findings_of(late)}")
    wait_until(lambda: RAISE in findings_of(proxy), 10, "the proxy's finding")
    serving(scene, proxy, "shop", proxy.token(f"--route {SHOP}"))
    proxy.client.expect({SHOP: "shop"})
    check(proxy.in_rotation(APP) == {task.name for task in tasks}, f"{proxy.in_rotation(APP)} serve")
    stop_promptly(tasks[0])
    proxy.wait_serving(late)
    check(RAISE not in findings_of(late), f"the task still reports {findings_of(late)}")


@test(seconds=90)
def test_tasks_with_many_backends_leave_half_of_the_servers_to_other_tokens(scene):
    proxy = TokenProxy(scene, more=SMALL)
    backends = [f"app{number}" for number in range(16)]
    apps = proxy.token(" ".join(f"--backend {backend}" for backend in backends))
    greedy = task_with_backends(scene, "app", apps, backends)
    wait_until(lambda: len(proxy.get("/v1/servers")["servers"]) >= 8, 20, "the task's servers")
    hold_true(greedy.running, 2, "the task announces its other backends")
    token_task(scene, "shop", proxy.token(f"--route {SHOP}"))
    wait_until(lambda: proxy.client.who(SHOP) == "shop", 15, "the other service to serve")
    wait_told(greedy, "half of", RAISE)
    check(RAISE in findings_of(greedy), f"the task's findings are {findings_of(greedy)}")


@test(seconds=90)
def test_a_tasks_token_cannot_force_another_services_silent_task_to_leave(scene):
    own_run_directory()
    proxy = TokenProxy(scene)
    shop = serving(scene, proxy, "shop", proxy.token(f"--route {SHOP}"))
    command = f"force-leave shop --join {proxy.gossip}"
    with paused(shop):
        proxy.wait_status("shop", "failed", 40)
        proxy.client.expect({SHOP: "shop"})
        Commands(SHOAL_TOKEN=proxy.token(f"--route {APP}").text).run(command, 1, ["operator"])
        hold_true(lambda: proxy.client.who(SHOP) == "shop", 2, "the removal floor keeps the server")
        Commands(SHOAL_TOKEN=proxy.token(f"--operator --backend {SHOP}").text).run(command)
        wait_until(lambda: proxy.client.who(SHOP) == 503, 15, "the server to leave")
