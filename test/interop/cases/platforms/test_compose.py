"""Tests packaging/compose.yaml with docker-compose and podman. Also runs its HAProxy image as ECS would."""
import os

from rig import POOL, check, test, wait_until
from rig.clients import Load
from rig.platforms.ecs import definition, environment, token
from rig.platforms.engine import Engine, check_no_failure, wait_requests, wait_serving
from rig.proxy.authorities import Pebble
from rig.proxy.client import Client

TOOLS = ["compose"]
HAPROXY = "shoal-haproxy-1"


@test(seconds=600)
def test_compose_the_proxy_routes_reloads_scales_and_stops_softly(scene):
    with Engine(scene, "debian", "python") as engine:
        engine.build_and_start("compose.yaml")
        admin = engine.admin_socket(HAPROXY)
        wait_serving(admin, 3)
        for name in ("shoal-api-1", "shoal-worker-1", HAPROXY):
            engine.check_confined(name)
            engine.wait_healthy(name)
            found = engine.run("podman", "exec", name, "shoal", "doctor", may_fail=True)
            check("SHOAL_" not in found.stdout, f"doctor in {name}: {found.stdout}")
        engine.podman("exec", HAPROXY, "shoal", "doctor")
        engine.run("curl", "--fail", "http://localhost:8080/api")
        wait_until(lambda: " localhost:api/shoal-" in engine.logs(HAPROXY), 10, "the api's request in the access log")
        load = Load(8080, seconds=300, clients=4, pause_ms=40)
        engine.compose("compose.yaml", "up", "--detach", "--no-recreate", "--scale", "worker=4")
        wait_serving(admin, 4)
        engine.reload(HAPROXY)
        wait_serving(admin, 4)
        engine.podman("stop", "shoal-worker-4")
        check(engine.exit_code("shoal-worker-4") == 0, "a worker's task did not end with 0")
        engine.compose("compose.yaml", "up", "--detach", "--no-recreate", "--scale", "worker=2")
        wait_serving(admin, 2)
        wait_requests(admin, 30)
        check_no_failure(scene, load, "3, 4, a reload, 2")
        engine.check_soft_stop(HAPROXY)
        engine.podman("kill", "shoal-api-1")
        engine.compose("compose.yaml", "up", "--detach", "--force-recreate", "haproxy")
        engine.wait_healthy(HAPROXY)
        routes = engine.podman("exec", HAPROXY, "shoal", "routes")
        check("localhost/api" in routes, f"a new container has only {routes}")


@test(seconds=600)
def test_the_proxys_task_definition_orders_a_certificate_in_the_image_and_the_next_task_finds_it(scene):
    pebble = Pebble(scene, http_port=8080)
    container, = definition("proxy-task.json", seed="127.0.0.1:7947")["containerDefinitions"]
    variables = environment(container, SHOAL_NODE_ECS_TAGS="false", SHOAL_ACME_SERVER=pebble.url,
                            SHOAL_ACME_CA_FILE="/pebble.crt")
    volumes = {mount["sourceVolume"]: mount["containerPath"] for mount in container["mountPoints"]}
    os.mkdir(scene.path("efs"))
    os.chown(scene.path("efs"), 99, 99)  # On ECS, the EFS access point sets this owner.
    os.chmod(pebble.own_ca_file, 0o644)
    scene.task(["127.0.0.1:7946"], "web", more={
        "gossip": {"bind": "127.0.0.1:7947", "profile": "lan"},
        "trust": {"token": token("--route", "app.example.com", "--backend", POOL)}})
    client = Client(8443, pebble.ca_file)
    with Engine(scene, "debian") as engine:
        engine.load_release()
        engine.build_targets("haproxy")
        for name in ("first", "next"):
            engine.podman("run", "--detach", f"--name={name}", "--network=host", f"--user={container['user']}",
                          "--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL",
                          f"--volume={volumes['state']}", f"--volume={scene.path('efs')}:{volumes['acme']}",
                          f"--volume={pebble.own_ca_file}:/pebble.crt:ro", "--env=SHOAL_GOSSIP_ADVERTISE=127.0.0.1",
                          *(f"--env={key}={value}" for key, value in variables.items() if key != "PATH"),
                          "shoal-haproxy", *container["command"])
            client.wait_certificate("app.example.com", timeout=60)
            wait_until(lambda: client.who("app.example.com/") == "web", 60, "the worker's answer", every=0.2)
            engine.wait_healthy(name)
            engine.podman("exec", name, "test", "-s", "/etc/ssl/certs/ca-certificates.crt")
            engine.podman("stop", name)
            check(engine.exit_code(name) == 0, f"{name} did not end with 0")
    check(pebble.orders() == 1, f"{pebble.orders()} orders")
