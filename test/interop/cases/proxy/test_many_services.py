"""Tests two proxies under load while fifty services start and stop."""
import random
import signal

from rig import check, test, wait_until
from rig.proxy.authorities import Pebble
from rig.proxy.client import Client, RoutedLoad
from rig.proxy.proxy import Proxy, routed_task

SERVICES, AT_ONCE, WAVE = 50, 15, 5
HOSTS = [f"h{number}.example.com" for number in range(2)]


@test(seconds=300)
def test_fifty_services_come_and_go_under_load_with_two_proxies_renewals_and_a_restart(scene):
    pebble = Pebble(scene, valid_seconds=30)
    more = [pebble.settings(is_asked=is_first, dir=scene.path("shared")) | {"log": {"level": "info"}}
            for is_first in (True, False)]
    proxies = [Proxy(scene, "first", https=True, more=more[0])]
    proxies.append(Proxy(scene, "second", join=proxies, https=True, more=more[1]))
    clients = [Client(proxy.https_port, pebble.ca_file).ignoring_time() for proxy in proxies]

    def start(services, life):
        tasks = {url: routed_task(scene, proxies, f"{url.rpartition('/')[2]}-{life}", url, start=False,
                                  more={"log": {"level": "info"}}).start(wait=False) for url in services}
        for proxy in proxies:
            proxy.wait_serving(*tasks.values(), timeout=60)
        return tasks

    def stop(tasks):
        for task in tasks:
            task.signal(signal.SIGTERM)
        check([task.wait(60) for task in tasks] == [0] * len(tasks), "the tasks' exit codes")

    # This task serves "/" on both hosts, so it receives the requests for which a proxy has no more specific route.
    routed_task(scene, proxies, "root", *HOSTS)
    serials = {host: [client.wait_certificate(host, timeout=60) for client in clients][0] for host in HOSTS}
    load, running, gone = RoutedLoad(list(clients), dict.fromkeys(HOSTS, "root")), {}, []
    for first in range(0, SERVICES, WAVE):
        new = start([f"{HOSTS[number % 2]}/s{number}" for number in range(first, first + WAVE)], "a")
        for url in new:
            load.watch(url, url.rpartition("/")[2])
        wait_until(lambda: all(load.answered[url] >= 4 for url in new), 60, "requests to the new services")
        running |= new
        replaced = random.choice(sorted(running))
        ending = [running[replaced]]
        running |= start([replaced], f"b{first}")
        for url in random.sample(sorted(running), max(0, len(running) - AT_ONCE)):
            load.unwatch(url)
            ending.append(running.pop(url))
            gone.append(url)
        stop(ending)
        if first == SERVICES // 2:
            load.leave(clients[1])
            proxies[1].kill()
            proxies[1].start()
            load.clients.append(clients[1])
    for host in HOSTS:
        for client in clients:
            client.wait_certificate(host, other_than=serials[host], timeout=120)
    count = load.finish()
    scene.say(f"{count} requests, none failed or misrouted; {pebble.issued()} certificates")
    check(len(load.answered) == SERVICES + len(HOSTS), f"only {len(load.answered)} routes were asked for")
    check(proxies[0].owners() == proxies[1].owners() and len(proxies[0].owners()) == len(load.answered), "the routes")
    clients[1].expect({gone[0]: 503})
