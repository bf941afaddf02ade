"""Tests packaging/examples/distroless by following docs/distroless.md, with docker-compose and podman.

Only the long test compiles shoal. The others run the Dockerfile's Meson commands on this machine, with a subproject
that installs a release binary, and build the Dockerfile's last stage from the result."""
import os
import pathlib
import re
import shutil
import signal

from rig import ROOT, Skip, check, children_of, servers_in, test, wait_until
from rig.clients import Load
from rig.documents import steps_of, text_of
from rig.platforms.engine import Engine, check_no_failure, wait_requests, wait_serving
from rig.platforms.release_program import releases

TOOLS = ["compose"]
EXAMPLE = "packaging/examples/distroless"
BASES = ("debian", "distroless", "etcd")
HAPROXY, WORKER = "hello-haproxy-1", "hello-worker-1"
COPY, BUILD, START, SCALE, STOP, START_WITH_ETCD = (
    (block.text, output) for block, output in steps_of("docs/distroless.md"))
PREBUILT_SHOAL = """project('shoal')
install_data('shoal', install_dir: get_option('bindir'))
install_data('LICENSE', install_dir: get_option('datadir') / 'doc/shoal')
"""


def follow(engine, project, step):
    """Runs a step of the guide with the variables that the earlier steps have exported."""
    commands, expected = step
    engine.run_block(f". ~/exported; {commands}export -p >~/exported", expected, project)


def copy_example(engine):
    """Follows the guide's first step, and returns the project's directory."""
    del engine.env["SHOAL_GOSSIP_KEY"]
    (engine.folder / "exported").touch()
    follow(engine, ROOT, COPY)
    return engine.folder / "hello"


def build_as_the_guide(engine, project, first_options=()):
    """Runs the guide's builds with the engine's own function, because only that has the network for apt."""
    commands = [line.split() for line in BUILD[0].replace("\\\n", "").splitlines()]
    for (_, _, *words), options in zip(commands, (first_options, ()), strict=True):
        engine.build(*options, *words, folder=project, timeout=3000)


def install_prebuilt(engine, project, release):
    """Does the work of the Dockerfile's first stage without compiling shoal. Returns that stage's root directory."""
    subproject, stage = project / "subprojects/shoal", engine.folder / "stage"
    (subproject / "meson.build").write_text(PREBUILT_SHOAL, encoding="ascii")
    for name in ("meson.options", "meson_options.txt"):
        (subproject / name).write_text("option('static', type: 'boolean')\n", encoding="ascii")
    shutil.copy(release.path, subproject / "shoal")
    commands = re.search(r"(?m)^RUN (meson .*)", text_of(f"{EXAMPLE}/Dockerfile"))[1]
    commands = re.sub(r" (/build|/image)\b", rf" {stage}\1", commands)
    if release.emulator:
        cross = f"{ROOT}/packaging/release/aarch64-linux-gnu.cross"
        commands = commands.replace("meson setup", f"meson setup --cross-file {cross}")
    engine.run_block(commands, folder=project)
    return stage


def emulate(engine, project, release):
    """Makes the image `hello` run its programs under qemu, and gives HAProxy's image this machine's shoal.

    Docker would leave the emulation to binfmt_misc, but a test must not register an interpreter for the whole
    machine."""
    qemu, = release.emulator
    shutil.copy(shutil.which(qemu), project / "qemu")
    text = text_of(f"{EXAMPLE}/Dockerfile")
    starts = "\n".join(re.findall(r"(?m)^(?:HEALTHCHECK|ENTRYPOINT) .*", text)).replace("[", '["/qemu", ')
    (project / "Dockerfile").write_text(
        f"FROM hello\nCOPY qemu /\nENV SHOAL_WORKER_COMMAND='[\"/qemu\", \"./server\"]'\n{starts}\n", encoding="ascii")
    engine.build("-t", "hello", ".", folder=project)
    engine.load_release()
    engine.build("-t", "shoal-haproxy", "-f", "packaging/haproxy.Dockerfile", "packaging")


def check_restart(engine, admin):
    """Kills a server. Its container must stay, and serve again with a new process."""
    shoal = engine.inspect(WORKER)["State"]["Pid"]
    killed, = children_of(shoal)
    os.kill(killed, signal.SIGKILL)
    wait_until(lambda: engine.logs(WORKER).count("worker ready") == 2, 30, "a new server", every=0.5)
    wait_serving(admin, 2)
    server, = children_of(shoal)
    check(server != killed and os.readlink(f"/proc/{server}/fd/3").startswith("socket:"), "no socket on descriptor 3")


def check_serves(engine, project, start):
    follow(engine, project, start)
    admin = engine.admin_socket(HAPROXY)
    wait_serving(admin, 2)
    ports = [server.port for server in servers_in(admin, "shoal") if server.in_rotation]
    check(min(ports) >= 32768, f"the ports {ports} are not ephemeral")
    for name in (HAPROXY, WORKER):
        engine.check_confined(name)
        engine.wait_healthy(name)
    check_restart(engine, admin)
    load = Load(8080, seconds=300, clients=4, pause_ms=40)
    follow(engine, project, SCALE)
    wait_serving(admin, 1)
    wait_requests(admin, 30)
    check_no_failure(engine.scene, load, "2, 3, 1")
    engine.podman("stop", WORKER)
    check(engine.exit_code(WORKER) == 0, f"{WORKER} did not end with 0")
    follow(engine, project, STOP)
    check(not engine.podman("ps", "--all", "--quiet"), "the guide leaves containers behind")


def check_gossip_and_etcd(engine, project):
    check_serves(engine, project, START)
    (engine.folder / "exported").write_text("", encoding="ascii")  # etcd needs no gossip key.
    check_serves(engine, project, START_WITH_ETCD)


def run_prebuilt(scene, architecture):
    release = next((one for one in releases() if one.architecture == architecture), None)
    if not release:
        raise Skip(f"needs a static shoal for {architecture}")
    with Engine(scene, *BASES) as engine:
        project = copy_example(engine)
        stage = install_prebuilt(engine, project, release)
        build_as_the_guide(engine, project, [f"--build-context=build={stage}"])
        if release.emulator:
            emulate(engine, project, release)
        check_gossip_and_etcd(engine, project)


@test(seconds=600)
def test_the_distroless_example_serves_with_gossip_and_with_etcd_on_amd64(scene):
    run_prebuilt(scene, "amd64")


@test(seconds=600)
def test_the_distroless_example_serves_with_gossip_and_with_etcd_on_arm64(scene):
    run_prebuilt(scene, "arm64")


@test(seconds=3600, home="long-platforms")
def test_the_distroless_example_compiles_shoal_and_serves_with_gossip_and_with_etcd(scene):
    with Engine(scene, *BASES) as engine:
        project = copy_example(engine)
        build_as_the_guide(engine, project)
        check_gossip_and_etcd(engine, project)


@test(seconds=20, home="extra")
def test_the_distroless_guide_shows_the_examples_settings_and_its_image_installs_the_builds_packages(scene):
    settings = pathlib.Path(ROOT, EXAMPLE, "shoal.toml").read_text(encoding="ascii")
    check(f"```toml\n{settings}```" in text_of("docs/distroless.md"), "the guide shows other settings")
    needed = re.search(r'(?m)^BUILD_PACKAGES="([^"]+)"', text_of("test/setup/packages.sh"))[1].split()
    named = re.search(r"--no-install-recommends (.+)", text_of(f"{EXAMPLE}/Dockerfile").replace("\\\n", ""))[1].split()
    check(set(named) == set(needed), f"the Dockerfile installs {named}, but the build needs {needed}")
