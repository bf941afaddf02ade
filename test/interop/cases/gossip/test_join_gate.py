"""Tests that a new sidecar stays unready while it can reach a gossip seed but cannot join that seed's cluster."""
import base64
import signal

from rig import KEY_TEXT, check, hold_true, http_get, merged, test, wait_until
from rig.cli.blockers import ask, check_lives, get, wait_over, wait_shown, with_http
from rig.names import network_with_names

WRONG_KEY = base64.b64encode(bytes(32)).decode()


def proxy(scene, number, timing=None, **gossip):
    """Starts a sidecar that gossips on 127.0.0.<number>, together with its own HAProxy."""
    haproxy = scene.haproxy(name=f"haproxy{number}")
    own = {"bind": f"127.0.0.{number}:7946", "join": ["proxies.shoal.test"], "key": KEY_TEXT, **gossip}
    more = merged(with_http(), {"gossip": own, "gossip.timing": timing})
    sidecar = scene.sidecar(haproxy, name=f"proxy{number}", more=more)
    sidecar.haproxy = haproxy
    sidecar.log.wait_for('"event":"HAProxy connected"', 10)
    return sidecar


def answers(*sidecars):
    return {get(sidecar, path)[0] for sidecar in sidecars for path in ("/readyz", "/joinedz")}


def wait_ready(*sidecars):
    wait_until(lambda: answers(*sidecars) == {200}, 15, "/readyz and /joinedz at 200", every=0.1)


def list_proxies(names, *numbers):
    names.set({"proxies.shoal.test": {"A": [f"127.0.0.{number}" for number in numbers]}})


@test(seconds=60)
def test_new_proxies_with_a_wrong_key_stay_unready_beside_good_ones_which_stay_ready(scene):
    names = network_with_names(scene)
    first = proxy(scene, 1)  # The seeds' DNS name does not resolve yet.
    wait_ready(first)
    list_proxies(names, 1, 2, 3, 4)
    wrong = [proxy(scene, number, key=WRONG_KEY) for number in (2, 3)]
    wrong[0].wait_status("proxy3", "alive", 10)
    later = proxy(scene, 4)  # The two seeds with the wrong key reject this sidecar, but it joins through the first.
    wait_ready(later)
    wait_shown(wrong[0], "join", r"the seed 127\.0\.0\.1:7946 is reachable but cannot be joined: .*key", is_ready=False)
    check_lives(wrong[0])
    check("127.0.0.1:7946" in get(wrong[1], "/joinedz")[1], f"/joinedz says {get(wrong[1], '/joinedz')}")
    hold_true(lambda: answers(*wrong) == {503} and answers(first, later) == {200}, 1, "the answers", every=0.2)
    list_proxies(names, 2, 3)
    wait_ready(*wrong)
    wait_over(wrong[0])


@test(seconds=60)
def test_the_first_proxy_is_ready_once_its_stale_seeds_were_tried_and_joinedz_follows_haproxy(scene):
    names = network_with_names(scene)
    list_proxies(names, 1, 2, 3)  # The seeds are the proxy itself, a frozen member, and an unused address.
    hangs = scene.member("hangs", more={"gossip": {"bind": "127.0.0.2:7946"}})
    hangs.signal(signal.SIGSTOP)
    first = proxy(scene, 1, timing={"tcp_timeout": "3s"})
    check(answers(first) == {503}, f"before its first attempt has ended: {ask(first, 'health', '--ready')}")
    wait_ready(first)
    check(not first.log.find("work is blocked"), "a seed that does not answer is called a blocker")
    first.haproxy.kill()
    wait_until(lambda: answers(first) == {503}, 10, "503 without HAProxy", every=0.1)


@test(seconds=90)
def test_a_new_proxy_that_dns_moves_to_has_the_tasks_before_it_is_ready(scene):
    """The new proxy's only seed is itself, so the tasks have to find it through DNS. They must do so even though the
    old proxy is still alive."""
    names = network_with_names(scene)
    list_proxies(names, 1)
    old = proxy(scene, 1, profile="lan")
    tasks = [scene.task(["proxies.shoal.test"], f"task-{i}", more={"gossip": {"key": KEY_TEXT, "profile": "lan"}})
             for i in range(3)]
    old.haproxy.wait_in_rotation(*(task.name for task in tasks))
    list_proxies(names, 2)
    new = proxy(scene, 2, profile="lan")
    wait_until(lambda: get(new, "/joinedz")[0] == 200, 20, "/joinedz at 200")
    statuses = [http_get(new.haproxy.http_port, timeout=15)[0] for _ in range(10)]
    check(set(statuses) == {200}, f"its first requests: {statuses}")
    check(new.status_of("proxy1") == "alive", "it does not know the old proxy")
