"""packaging/compose/etcd.yaml without an engine: its steps, each service run as the file and its image's recipe say."""
from harness import check, http_get, test, wait_until
from load import Load
from test_image import Compose, enter_network, in_rotation, wait_healthy
from test_network import Hosts

PLACES = {"etcd1": 1, "etcd2": 2, "etcd3": 3, "haproxy1": 4, "haproxy2": 5, "worker": 6}


@test(seconds=90)
def test_compose_etcd_serves_two_haproxies_while_workers_scale(scene):
    with Hosts(8) as hosts:
        compose = Compose(scene, "compose/etcd.yaml", PLACES)
        enter_network(hosts, PLACES["haproxy1"])
        etcds = [compose.up(hosts, f"etcd{number}") for number in (1, 2, 3)]
        haproxies = [compose.up(hosts, f"haproxy{number}") for number in (1, 2)]
        workers = [compose.up(hosts, "worker")]

        def wait_served(count):
            for haproxy in haproxies:
                admin = haproxy.path("/run/haproxy/admin.sock")
                wait_until(lambda path=admin: in_rotation(path) == count, 30, f"{count} workers in {haproxy.name}")
        wait_served(1)
        for one in (*etcds, *haproxies, *workers):
            one.check_confined()
        for one in (*haproxies, *workers):
            wait_healthy(one)
        check(http_get(8080)[0] == 200, "no answer")

        loads = [Load(8080, seconds=60, clients=3, pause_ms=10, kind="keep", inside=hosts.on(PLACES[haproxy]))
                 for haproxy in ("haproxy1", "haproxy2")]
        workers += [compose.up(hosts, "worker", number) for number in (2, 3)]
        wait_served(3)
        keys = etcds[0].execute(["/usr/local/bin/etcdctl", "get", "--prefix", "--keys-only", "/services/backend/"])
        check(len(keys.stdout.split()) == 3, f"etcdctl shows {keys}")
        for worker in workers[:0:-1]:
            check(worker.stop() == 0, f"{worker.name} did not end with 0")
        wait_served(1)
        for load in loads:
            result = load.result(stop_now=True)
            check(result["failed"] == 0 and result["ok"] > 50, f"{result}")
        for one in (*workers[:1], *haproxies, *etcds):
            check(one.stop() in (0, 128 + 15), f"{one.name} did not stop")
