"""A pool whose checks end HAProxy, beside others."""
from rig import HAProxy, check, hold_true, test, wait_until

EXTERNAL = "backend checked\n    balance roundrobin\n    option external-check\n    external-check command /bin/true\n"
# HAProxy dies at the add or when the check begins, as its threads will have it.
SAID = "HAProxy has died twice when it (began to check the|got) servers of this pool"


@test(seconds=120)
def test_a_pool_with_external_checks_does_not_take_the_others_down_for_ever(scene):
    haproxy = HAProxy(scene, extra_backends=EXTERNAL).add_global("external-check", "insecure-fork-wanted").start()
    proxy = scene.sidecar(haproxy, more={"haproxy": {"server_options": "check inter 500 downinter 200"}})
    scene.task(proxy, "fine")
    haproxy.wait_in_rotation("fine")
    scene.task(proxy, "checked", more={"task": {"backend": "checked"}})
    deaths = 0
    while not proxy.log.find(SAID):
        wait_until(lambda: not haproxy.running() or proxy.log.find(SAID), 25, f"HAProxy's death after {deaths} others")
        if not haproxy.running():
            scene.programs.remove(haproxy.program)  # Its crash is what the test is about.
            deaths += 1
            check(deaths <= 4, "HAProxy dies again and again")
            haproxy.start(wait=False)  # It may die again before this test has had an answer.
    haproxy.wait_in_rotation("fine")
    hold_true(lambda: haproxy.running() and haproxy.in_rotation("fine"), 5, "the other pool in rotation")
