"""packaging/compose.yaml under docker-compose and podman."""
from rig import accepts_tcp, check, test, wait_until
from rig.clients import Load
from rig.platforms.engine import Engine, HalfARequest, check_no_failure, wait_requests, wait_serving

TOOLS = ["compose"]
HAPROXY = "shoal-haproxy-1"


@test(seconds=600)
def test_compose_haproxy_in_one_container_with_shoal_reloads_scales_and_stops_softly(scene):
    with Engine(scene, "debian", "python") as engine:
        engine.load_release()
        engine.build_targets("haproxy", "worker")
        engine.compose("compose.yaml", "up", "--detach")
        admin = engine.admin_socket(HAPROXY)
        wait_serving(admin, 3)
        for name in (HAPROXY, "shoal-worker-1"):
            engine.check_confined(name)
            engine.wait_healthy(name)
            found = engine.run("podman", "exec", name, "shoal", "doctor", may_fail=True)
            check("SHOAL_" not in found.stdout.replace("SHOAL_GOSSIP_KEY", ""), f"doctor in {name}: {found.stdout}")
        load = Load(8080, seconds=300, clients=4, pause_ms=40)
        engine.compose("compose.yaml", "up", "--detach", "--no-recreate", "--scale", "worker=4")
        wait_serving(admin, 4)
        engine.podman("kill", "--signal=HUP", HAPROXY)
        wait_until(lambda: "HAProxy was replaced" in engine.logs(HAPROXY), 30, "the reload", every=0.5)
        wait_serving(admin, 4)
        engine.podman("stop", "shoal-worker-4")
        check(engine.exit_code("shoal-worker-4") == 0, "a worker's task did not end with 0")
        engine.compose("compose.yaml", "up", "--detach", "--no-recreate", "--scale", "worker=2")
        wait_serving(admin, 2)
        wait_requests(admin, 30)
        check_no_failure(scene, load, "3, 4, a reload, 2")
        inside = engine.address(HAPROXY)
        half = HalfARequest(admin, inside)
        engine.podman("kill", "--signal=TERM", HAPROXY)
        wait_until(lambda: not accepts_tcp(f"{inside}:8080"), 20, "no new connection", every=0.1)
        check(half.rest() == 200, "the request in flight was cut")
        check(engine.exit_code(HAPROXY) == 0, "HAProxy's container did not end with 0")
