"""Checks that the test harness runs shoal without Linux capabilities, as in production, unless a test requests one."""
from rig import SHOAL, Skip, capabilities_of, check, children_of, keeping, need_namespaces, test
from rig.core.privileges import BITS, needed_for_the_checkout


def need_an_open_checkout():
    if needed_for_the_checkout():
        raise Skip("root needs CAP_DAC_OVERRIDE to reach this checkout")


@test()
def test_shoal_its_worker_and_haproxy_have_no_capability(scene):
    need_an_open_checkout()
    haproxy = scene.haproxy()
    proxy = scene.sidecar(haproxy)
    task, later = scene.task(proxy, "task"), scene.task(proxy, "later", start=False)
    by_shell = scene.run("shell", ["sh", "-c", 'exec "$@"', "sh", SHOAL, "-c", later.config], env={})
    haproxy.wait_in_rotation("task", "later")
    found = [capabilities_of(each.pid) for each in (haproxy, proxy, task, task.worker, by_shell)]
    check(not any(found), f"capabilities: {found}")


@test()
def test_shoal_in_a_namespace_has_only_the_capability_that_a_test_asks_for(scene):
    need_an_open_checkout()
    need_namespaces("--pid", "--fork")
    for name, words, wanted in (("plain", [], 0), ("admin", keeping("net_admin"), 1 << BITS["net_admin"])):
        member = scene.member(name, start=False)
        member.inside = ["unshare", "--pid", "--fork", "--kill-child", *words]
        found = capabilities_of(children_of(member.start().pid)[0])
        check(found == wanted, f"{name} has the capabilities {found:#x}")
