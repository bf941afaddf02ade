"""Tests the facts that this version sends in fields, and that 1.0.0 reads from the wording of a reason."""
import subprocess

from rig import KEY_TEXT, POOL, SHOAL, check, own_run_directory, released, runtime, test, wait_until
from rig.cli.commands import asking, run
from rig.probation import SHORT, Site
from rig.proxy.proxy import Proxy
from rig.trust.cluster import APP, Commands, TokenProxy, serving, token_task

WARM_UP = {"task": {"warm_up": "8s"}, **SHORT}


def one():
    return released.program_of("cb7de830")


def site_of(scene, proxy_program, task_program, more):
    """Runs a proxy, and the tasks "a" and "b". The tag `version` of each task is its name."""
    proxy = released.start(Proxy(scene, more={"haproxy": {"backend": POOL}}, start=False), proxy_program)
    site = Site(scene, "", more, proxy=proxy)
    site.tasks = [released.start(site.task(name, {"node": {"tags": {"version": name}}}), task_program) for name in "ab"]
    proxy.wait_serving(*site.tasks)
    return site


def row_at(member, node):
    return next((row for row in member.get("/v1/servers")["servers"] if row["node"] == node), {})


def take_out_by_hand(site, task):
    """A task learns of a change in HAProxy when it next announces itself, which `shoal weight` brings about."""
    runtime(f"{site.proxy.dir}/admin.sock", f"set server {POOL}/{row_at(site.proxy, task.name)['server']} state maint")
    wait_until(lambda: row_at(site.proxy, task.name)["by_hand"], 30, "the proxy to notice", every=0.2)
    run(site.proxy, f"weight {task.name} 50")


def check_task_knows_why_it_is_idle(site):
    a, b = site.tasks
    run(site.proxy, f"share {POOL} version=b 100%")
    run(site.proxy, "weight a 60")
    wait_until(lambda: "on standby" in a.get("/v1/ready")["reason"], 30, "a to know of its standby", every=0.2)
    run(site.proxy, f"share {POOL} --clear")
    take_out_by_hand(site, b)
    wait_until(lambda: b.get("/v1/status")["task"]["by_hand"], 30, "b to know of the operator", every=0.2)


def check_renewal_awaits_warm_up(site, command_program):
    with site.traffic() as traffic:
        site.install("v2")
        words = asking(site.proxy, "renew", "--backend", POOL)[1:]
        done = subprocess.run([command_program, *words], capture_output=True, text=True, timeout=70, check=False)
    check(done.returncode == 0 and not traffic.failed(), f"{done}, {traffic.failed()}")
    a, b = (min(at for at, _, worker in traffic.answers if worker == f"{name} v2") for name in "ab")
    check(abs(b - a) >= 7.5, f"the new workers got their first requests {abs(b - a):.1f} s apart")


@test(seconds=120)
def test_a_sidecar_sends_the_states_of_its_servers_in_fields(scene):
    site = site_of(scene, SHOAL, SHOAL, {"task": {"warm_up": "100s"}})
    run(site.proxy, f"maint --backend {POOL}")
    for member in site.proxy, site.tasks[1]:  # The task fetches the rows by gossip.
        wait_until(lambda member=member: row_at(member, "a").get("is_backend_in_maintenance"), 20, "the maintenance")
        check(row_at(member, "a").get("is_warming_up"), f"{row_at(member, 'a')}")
    run(site.proxy, f"ready --backend {POOL}")
    check_task_knows_why_it_is_idle(site)


@test(seconds=180, home="extra", needs_released=True)
def test_tasks_and_commands_of_1_0_0_understand_the_wording_of_this_proxy(scene):
    site = site_of(scene, SHOAL, one(), WARM_UP)
    check_renewal_awaits_warm_up(site, one())
    run(site.proxy, f"maint --backend {POOL}")
    words = asking(site.tasks[0], "wait", "--serving", "1")[1:]
    wait_until(lambda: "in maintenance" in subprocess.run([one(), *words], capture_output=True, text=True, timeout=30,
                                                          check=False).stderr, 20, "the note about the maintenance")
    run(site.proxy, f"ready --backend {POOL}")
    check_task_knows_why_it_is_idle(site)


@test(seconds=120, home="extra", needs_released=True)
def test_renew_waits_for_the_warm_up_although_members_of_1_0_0_lack_its_field(scene):
    check_renewal_awaits_warm_up(site_of(scene, one(), one(), WARM_UP), SHOAL)


@test(seconds=120, home="extra", needs_released=True)
def test_no_change_passes_unjudged_because_a_proxy_of_1_0_0_lacks_the_totals(scene):
    site = site_of(scene, one(), SHOAL, SHORT)
    with site.traffic():
        run(site.proxy, f"deploy {POOL} version=c", 1, ["nothing was changed", "too old"])
        site.install("v2", status=500)
        run(site.proxy, "renew a", 75, ["too old", "the old worker is still serving"])


@test(seconds=120, home="extra", needs_released=True)
def test_a_task_that_an_operator_took_out_at_a_proxy_of_1_0_0_is_unready_and_stops(scene):
    site = site_of(scene, one(), SHOAL, SHORT)
    b = site.tasks[1]
    with site.traffic() as traffic:
        take_out_by_hand(site, b)
        wait_until(lambda: not b.get("/v1/status")["ready"]["healthy"], 30, "b to be unready", every=0.2)
        check(b.get("/v1/health")["healthy"], "a platform would restart the task")
        check(b.stop() == 0, "the task did not stop with 0")
    check(not traffic.failed(), f"{traffic.failed()}")


@test(seconds=150, home="extra", needs_released=True)
def test_commands_fail_if_a_proxy_of_1_0_0_denies_them_without_a_code(scene):
    own_run_directory()
    proxy = released.start(TokenProxy(scene, more={"gossip": {"key": KEY_TEXT}}, start=False), one())
    token = proxy.token(f"--route {APP} --backend web")
    old = serving(scene, proxy, "web-1", token, more={"node.tags": {"version": "v1"}})
    run(proxy, "share web version=v1 100%")
    token_task(scene, "web-2", token, {"node.tags": {"version": "v2"}})
    wait_until(lambda: row_at(proxy, "web-2").get("state") == "standby", 30, "web-2 on standby", every=0.2)
    # Without a token, a command cannot know that it lacks the right, so only the proxy refuses.
    commands = Commands(SHOAL_GOSSIP_KEY=KEY_TEXT, SHOAL_JOIN=proxy.gossip, TMPDIR=scene.dir)
    for line in ("share web version=v2 100% --timeout 2s", "deploy web version=v2 --timeout 5s", "drain web-1 --stop",
                 "rollout web version=v2 --steps 100 --hold 1s --timeout 2s", "renew web-1"):
        commands.run(line, None)
        check(old.running() and proxy.in_rotation("web") == {"web-1"}, f"`shoal {line}` has moved requests")
