"""Tests the files in packaging/compose, the Dockerfiles and the manual's container commands, with docker-compose and
podman."""
import os
import pathlib
import re

from rig import AS_ROOT, PROGRAMS, HAProxy, Say, accepts_tcp, check, http_get, test, wait_until
from rig.clients import Load
from rig.documents import steps_of
from rig.platforms.container import compiled_worker
from rig.platforms.engine import Engine, HalfARequest, check_no_failure, wait_all_busy, wait_requests, wait_serving

TOOLS = ["compose"]


def haproxy_without_workers(engine):
    engine.load_release()
    engine.build_targets("haproxy")
    engine.compose("compose.yaml", "up", "--detach", "haproxy")
    return engine.admin_socket("shoal-haproxy-1")


def with_slow_server(scene):
    """Returns docker-compose arguments that make the service `app` run a server that takes 1.5 s for each POST."""
    path = pathlib.Path(scene.path("slow.yaml"))
    path.write_text(f"""services:
  app:
    command: [python3, /slow_server.py, "8000", "1500"]
    volumes: ["{PROGRAMS}/slow_server.py:/slow_server.py:ro"]
""", encoding="utf-8")
    return "-f", str(path)


def scale_under_posts(scene, admin, scale):
    scale(0, 3)
    wait_serving(admin, 3)
    load = Load(8080, seconds=500, clients=24, pause_ms=10, gets=False)
    for before, count in ((3, 6), (6, 2)):
        scale(before, count)
        wait_serving(admin, count)
        wait_all_busy(admin)
    result = check_no_failure(scene, load, "3, 6, 2 under POSTs of 1.5 s")
    check(len(result["by_worker"]) == 6, f"{result}")


@test(seconds=600)
def test_compose_an_unchanged_image_with_shoal_attached_scales_without_a_failed_post(scene):
    with Engine(scene, "debian", "python") as engine:
        admin, slow = haproxy_without_workers(engine), with_slow_server(scene)

        def scale(before, count):
            for number in range(min(before, count), max(before, count)):
                words = ["up", "--detach"] if count > before else ["down"]
                engine.compose("compose/attached.yaml", *slow, "-p", f"app-{number}", *words)
        scale_under_posts(scene, admin, scale)
        engine.check_confined("app-0-shoal-1")
        engine.wait_healthy("app-0-shoal-1")
        load = Load(8080, seconds=200, clients=8, pause_ms=10, gets=False)
        for service in ("shoal", "app"):
            wait_all_busy(admin)
            engine.compose("compose/attached.yaml", *slow, "-p", "app-0", "restart", service)
            wait_serving(admin, 2)
            wait_all_busy(admin)
            if service == "shoal":
                wait_requests(admin, 24)
                check_no_failure(scene, load, "a restart of shoal alone")
                load = Load(8080, seconds=200, clients=8, pause_ms=10, gets=False)
        load.result()  # Failed requests are expected here, because `app` was restarted without a drain.


@test(seconds=600)
def test_compose_an_unchanged_image_with_shoal_on_a_volume_scales_without_a_failed_post(scene):
    with Engine(scene, "debian", "python") as engine:
        admin, slow = haproxy_without_workers(engine), with_slow_server(scene)
        scale_under_posts(scene, admin, lambda _, count: engine.compose(
            "compose/volume.yaml", *slow, "up", "--detach", "--no-recreate", "--scale", f"app={count}"))
        engine.wait_healthy("shoal-volume-app-1")


@test(seconds=600)
def test_compose_haproxy_with_its_own_configuration_reloads_and_stops_softly(scene):
    haproxy = "shoal-own-config-haproxy-1"
    with Engine(scene, "debian", "python") as engine:
        engine.build_and_start("compose/own-config.yaml")
        admin = engine.admin_socket(haproxy)
        wait_serving(admin, 3)
        engine.check_confined(haproxy)
        engine.wait_healthy(haproxy)
        load = Load(8080, seconds=300, clients=4, pause_ms=40)
        engine.reload(haproxy)
        wait_serving(admin, 3)
        wait_requests(admin, 30)
        check_no_failure(scene, load, "a reload")
        engine.check_soft_stop(haproxy)


@test(seconds=600)
def test_compose_haproxy_and_the_sidecar_in_two_containers_share_the_admin_socket(scene):
    file = "compose/two-containers.yaml"
    haproxy, sidecar, worker = (f"shoal-two-containers-{name}-1" for name in ("haproxy", "sidecar", "worker"))
    with Engine(scene, "haproxy", "python") as engine:
        engine.load_release()
        engine.build_targets("worker")
        engine.compose(file, "up", "--detach")
        admin = engine.admin_socket(haproxy)
        wait_serving(admin, 1)
        for name in (haproxy, sidecar, worker):
            engine.check_confined(name)
        for name in (sidecar, worker):
            engine.wait_healthy(name)
        info = os.stat(admin)
        check((info.st_uid, info.st_gid, info.st_mode & 0o777) == (99, 99, 0o660), f"{info}")
        check(os.stat(admin + ".shoal-lock").st_gid == 99, "no lock that the next sidecar could see")
        check(http_get(8080)[0] == 200, "no answer")
        # A sidecar that is not in the socket's group cannot manage HAProxy, and must log why.
        engine.podman("run", "--detach", "--name=stranger", "--network=none",
                      "--volume=shoal-two-containers_admin:/run/haproxy", "shoal", "sidecar")
        wait_until(lambda: re.search("HAProxy is away.*ermission denied", engine.logs("stranger")), 30, "its reason",
                   every=0.5)
        # The sidecar must notice HAProxy's restart, although the old and the new process both have pid 1.
        engine.podman("kill", haproxy)
        engine.exit_code(haproxy)
        engine.compose(file, "start", "haproxy")
        admin = engine.admin_socket(haproxy)
        wait_serving(admin, 1)
        inside = engine.address(haproxy)
        half = HalfARequest(admin, inside)
        scene.run("stop", [*AS_ROOT, "podman", "stop", haproxy], env=engine.env)
        wait_until(lambda: not accepts_tcp(f"{inside}:8080"), 20, "no new connection", every=0.1)
        engine.podman("kill", "--signal=TERM", sidecar)
        check(half.rest() == 200, "the request in flight was cut")
        check(engine.exit_code(haproxy) == 0 and engine.exit_code(sidecar) == 0, "not both ended with 0")


@test(seconds=600)
def test_compose_etcd_serves_two_haproxies_while_workers_scale(scene):
    file = "compose/etcd.yaml"
    with Engine(scene, "debian", "python", "etcd") as engine:
        engine.load_release()
        engine.build_targets("haproxy", "worker")

        def scale(count):
            engine.compose(file, "up", "--detach", "--no-recreate", "--scale", f"worker={count}")
            for number in (1, 2):
                wait_serving(engine.admin_socket(f"shoal-etcd-haproxy{number}-1"), count)
        scale(1)
        ours = [f"shoal-etcd-{name}-1" for name in ("haproxy1", "haproxy2", "worker")]
        for name in ours:
            engine.check_confined(name)
            engine.wait_healthy(name)
        loads = [Load(port, seconds=300, clients=3, pause_ms=10, kind="keep") for port in (8081, 8082)]
        scale(3)
        keys = engine.podman("exec", "shoal-etcd-etcd1-1", "etcdctl", "get", "--prefix", "--keys-only",
                             "/services/backend/")
        check(len(keys.split()) == 3, f"etcdctl shows {keys}")
        scale(1)
        for load in loads:
            check_no_failure(scene, load, "1, 3, 1")
        engine.compose(file, "stop")
        check([engine.exit_code(name) for name in ours] == [0] * 3, "not all ended with 0")


@test(seconds=300)
def test_image_runs_both_roles_as_pid_1_with_a_read_only_root_and_no_capability(scene):
    with Engine(scene) as engine:
        engine.load_release()
        haproxy = HAProxy(scene)
        os.mkdir(scene.path("admin"))
        haproxy.socket = scene.path("admin/admin.sock")
        haproxy.configure()
        haproxy.start()
        os.chown(haproxy.socket, 0, 65532)
        os.chmod(haproxy.socket, 0o660)
        run = ["run", "--detach", "--network=host", "--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL",
               "--security-opt=no-new-privileges", "--env=SHOAL_LOG_LEVEL=debug"]
        engine.podman(*run, "--name=sidecar", f"--volume={scene.path('admin')}:/run/haproxy", "shoal", "sidecar",
                      "--haproxy-backend", "web")
        engine.podman(*run, "--name=task", f"--volume={compiled_worker(scene)}:/worker", "shoal:0.0.0", "task",
                      "--node", "contained", "--join", "127.0.0.1", "--backend", "web", "--", "/worker")
        haproxy.wait_in_rotation("contained")
        for name in ("sidecar", "task"):
            engine.check_confined(name)
            engine.wait_healthy(name)
            check('"control socket listens","socket":"@shoal/' in engine.logs(name), f"{name}: no abstract socket")
        check("no snapshot is kept" in engine.logs("sidecar"), "the sidecar says else")
        check(http_get(haproxy.http_port)[0] == 200 and re.search(Say.ACCEPTED, engine.logs("task")), "no answer")
        engine.podman("stop", "task")
        said = engine.logs("task")
        check(engine.exit_code("task") == 0 and "signal 15" in said and '"event":"drained"' in said, "no drain")
        check(not haproxy.in_rotation("contained"), "it is still in rotation")
        haproxy.kill()
        engine.podman("stop", "sidecar")
        check(engine.exit_code("sidecar") == 0, "the sidecar's status is not 0")


def engine_blocks(document):
    """Returns (commands, expected output) for each code block that `document` marks as run by these tests."""
    found = [(block.text, output) for block, output in steps_of(document)
             if block.reason == "test/long platforms runs it"]
    check(found, f"{document} has no such block")
    return found


@test(seconds=900)
def test_the_compose_guide_scales_deploys_and_rolls_back_without_a_failed_request(scene):
    load_image, (build_proxy, _), *start, scale_up, scale_down, deploy, roll_back, remove, stop = engine_blocks(
        "docs/containers.md")
    site = scene.path("my-site")
    with Engine(scene, "debian", "python") as engine:
        engine.load_release()
        os.rename(scene.path("shoal.tar"), scene.path(re.search(r"--input (\S+)", load_image[0])[1]))
        engine.run_block(*load_image, scene.dir)
        # Building the proxy's image runs apt, and only `engine.build` has network access. So build with it first, and
        # let the guide's `docker build` reuse the cached layers.
        write_dockerfile, build, arguments = build_proxy.partition("docker build")
        engine.run_block(write_dockerfile, folder=site)
        engine.build(f"{site}/proxy")
        engine.run_block(build + arguments, folder=site)
        for block in start:
            engine.run_block(*block, site)
        load = Load(8080, seconds=600, clients=4, pause_ms=40, host="app.localhost", posts=False)
        for block in (scale_up, scale_down, deploy, roll_back, remove):
            engine.run_block(*block, site)
        check_no_failure(scene, load, "the guide")
        engine.run_block(*stop, site)
        check(not engine.podman("ps", "--all", "--quiet"), "the guide leaves containers behind")


@test(seconds=3000)
def test_the_documents_container_commands_work_and_the_dockerfile_compiles(scene):
    with Engine(scene, "debian", "python") as engine:
        # Only `engine.build` has network access for apt. The manual's commands then reuse the cached layers.
        engine.build("-f", "packaging/Dockerfile", "--target=haproxy", ".", timeout=2400)
        for commands, expected in engine_blocks("docs/reference/containers.md"):
            if "haproxy.Dockerfile" in commands:
                engine.build("-f", "packaging/haproxy.Dockerfile", "packaging")
            engine.run_block(commands, expected)
        check("tls: 1.2 and 1.3" in engine.podman("run", "--rm", "shoal", "version"), "not the release's TLS")
        engine.build("-f", "packaging/compose/worker.Dockerfile", "packaging")
