"""The image that packaging/image/build makes of the programs of release_program.py, and the Dockerfiles, as files.
test_compose.py and test_compose_long.py run them.
"""
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess

from rig import AS_ROOT, PYTHON, ROOT, SHOAL, check, keeping, test
from rig.platforms.release_program import releases

PACKAGING = os.path.join(ROOT, "packaging")


def static_programs():
    return {release.architecture: release.path for release in releases()}


def build_image(*words, inside=(), **more):
    return subprocess.run([*inside, PYTHON, os.path.join(PACKAGING, "image", "build"), *words], capture_output=True,
                          text=True, check=False, timeout=30, **more)


def from_json(path):
    with open(path, encoding="utf-8") as f:
        return json.load(f)


def blob(layout, descriptor):
    """What a descriptor stands for; its digest and its size are looked at."""
    path = os.path.join(layout, "blobs", *descriptor["digest"].split(":"))
    with open(path, "rb") as f:
        data = f.read()
    check(descriptor["digest"] == "sha256:" + hashlib.sha256(data).hexdigest() and descriptor["size"] == len(data),
          f"{descriptor} is not what lies there")
    return data


class Dockerfile:
    """As much of one as ours have. `stages`: name -> [(instruction, rest)]; "last" has no name."""

    def __init__(self, *path):
        with open(os.path.join(PACKAGING, *path), encoding="utf-8") as f:
            text = re.sub(r"\\\n", " ", re.sub(r"(?m)^#.*\n", "", f.read()))
        stage = []
        self.stages = {"": stage}  # Before the first FROM.
        for line in filter(None, map(str.strip, text.splitlines())):
            word, _, rest = line.partition(" ")
            if word == "FROM":
                stage = self.stages.setdefault(rest.rpartition(" AS ")[2] if " AS " in rest else "last", [])
            stage.append((word, rest.strip()))
        self.image = self.stages.get("compiled", self.stages["last"])

    def all(self, word):
        return [rest for instruction, rest in self.image if instruction == word]

    def one(self, word, default=None):
        found = self.all(word)
        check(len(found) == 1 or not found and default is not None, f"{len(found)} {word}")
        return found[0] if found else default

    def health(self):
        options, _, command = self.one("HEALTHCHECK").partition("CMD ")
        return dict(word[2:].split("=") for word in options.split()), json.loads(command)

    def defaults(self):
        """Of its arguments."""
        return dict(rest.split("=", 1) for _, rest in self.stages[""])


def seconds(text):
    return int(re.fullmatch(r"(\d+)s", text).group(1)) * 1_000_000_000


# --- the image of packaging/image/build
# ------------------------------------------------------------------------------


@test(seconds=60)
def test_image_is_made_alike_twice_and_is_what_the_dockerfile_says(scene):
    programs = [word for architecture, program in static_programs().items()
                for word in ("--program", f"{architecture}={program}")]
    layout = scene.path("layout")
    done = build_image(*programs, "--output", layout)
    check(done.returncode == 0, done.stderr)
    for line in done.stdout.splitlines():
        scene.say(f"image for {line}")
    check(build_image(*programs, "--output", scene.path("same.tar")).returncode == 0, "no archive")
    subprocess.run(["tar", "-xf", scene.path("same.tar"), "-C", scene.dir, "--one-top-level=same"], check=True)
    same = subprocess.run(["diff", "-r", layout, scene.path("same")], capture_output=True, text=True, check=False)
    check(same.returncode == 0, same.stdout)

    index = json.loads(blob(layout, from_json(f"{layout}/index.json")["manifests"][0]))
    check([m["platform"]["architecture"] for m in index["manifests"]] == list(static_programs()), f"{index}")
    recipe = Dockerfile("Dockerfile")
    options, command = recipe.health()
    labels = shlex.split(recipe.one("LABEL"))
    for manifest in index["manifests"]:
        inner = json.loads(blob(layout, manifest))
        config = json.loads(blob(layout, inner["config"]))
        blob(layout, inner["layers"][0])
        check(config["architecture"] == manifest["platform"]["architecture"] and config["os"] == "linux", f"{config}")
        wanted = {
            "User": recipe.one("USER"), "WorkingDir": recipe.one("WORKDIR"), "StopSignal": recipe.one("STOPSIGNAL"),
            "Entrypoint": json.loads(recipe.one("ENTRYPOINT")), "Env": recipe.all("ENV"),
            "ExposedPorts": {port: {} for port in recipe.one("EXPOSE").split()},
            "Labels": dict(word.split("=", 1) for word in labels),
            "Healthcheck": {"Test": ["CMD", *command], "Interval": seconds(options["interval"]),
                            "Timeout": seconds(options["timeout"]), "Retries": int(options["retries"]),
                            "StartPeriod": seconds(options["start-period"])}}
        check(config["config"] == wanted, f"the Dockerfile says {wanted}, the image {config['config']}")
    check(wanted["User"] == "65532:65532" and wanted["Entrypoint"] == ["/usr/bin/shoal"], f"{wanted}")
    said = subprocess.run([SHOAL, "version"], capture_output=True, text=True, check=True).stdout
    check(wanted["Labels"]["org.opencontainers.image.version"] in said, f"the version is {said}")


@test(seconds=60)
def test_image_holds_these_files_and_refuses_programs_that_could_not_run_in_it(scene):
    root = unpacked(scene, "only")
    found = {}
    for folder, directories, files in os.walk(root):
        for name in directories + files:
            path = os.path.join(folder, name)
            info = os.lstat(path)
            found[os.path.relpath(path, root)] = f"{info.st_mode & 0o7777:o} {info.st_uid}:{info.st_gid}"
    writable = {path: mode for path, mode in found.items() if mode != "755 0:0"}
    check(writable == {"etc/passwd": "644 0:0", "etc/group": "644 0:0", "run/shoal": "755 65532:65532",
                       "tmp": "1777 0:0", "usr/share/doc/shoal/LICENSE": "644 0:0",
                       "usr/share/doc/shoal/LICENSE.third-party": "644 0:0", "var/run": "777 0:0",
                       "var/lib/shoal": "755 65532:65532"}, f"{writable}")
    programs = [path for path in found if os.path.isfile(os.path.join(root, path)) and found[path] == "755 0:0"]
    check(programs == ["usr/bin/shoal"], f"{programs}")
    # The Dockerfile has its files from the same place.
    laid = scene.path("laid")
    done = build_image("--program", f"amd64={SHOAL}", "--root", laid, inside=keeping("chown", "fowner"))
    same = subprocess.run(["diff", "-r", "--no-dereference", root, laid], capture_output=True, text=True, check=False)
    check(done.returncode == 0 and same.returncode == 0, done.stderr + same.stdout)

    alone = shutil.copy(SHOAL, scene.path("shoal"))
    for words, why in ((["amd64=/usr/sbin/haproxy"], "needs shared libraries"), (["amd64=/etc/passwd"], "no 64-bit"),
                       ([f"arm64={SHOAL}"], "is not for arm64"), (["amd64=/no"], "No such file"),
                       ([f"amd64={alone}"], "LICENSE.third-party is not there"),
                       (["riscv=/bin/true"], "unknown architecture"),
                       ([f"amd64={SHOAL}"] * 2, "one program for each")):
        done = build_image(*[w for word in words for w in ("--program", word)], "--output", scene.path("refused"))
        check(done.returncode != 0 and why in done.stderr and not os.path.exists(scene.path("refused")),
              f"{words}: {done.returncode} {done.stderr}")


@test(seconds=30)
def test_image_holds_the_notices_and_licences_of_all_that_is_linked_into_its_program(scene):
    with open(os.path.join(ROOT, "test", "setup", "packages.sh"), encoding="utf-8") as f:
        wanted = set(re.findall(r"\S+-dev\b", re.search(r'BUILD_PACKAGES="([^"]*)"', f.read()).group(1)))
    wanted |= {"libc6-dev", "libgcc-dev", "libstdc++-dev"}  # With the compiler.
    for architecture, program in static_programs().items():
        layout = scene.path(architecture)
        check(build_image("--program", f"{architecture}={program}", "--output", layout).returncode == 0, "no image")
        subprocess.run([*AS_ROOT, "umoci", "unpack", "--image", f"{layout}:latest",
                        scene.path(f"{architecture}.bundle")],
                       check=True, capture_output=True)
        with open(scene.path(f"{architecture}.bundle/rootfs/usr/share/doc/shoal/LICENSE.third-party"),
                  encoding="utf-8") as f:
            text = f.read()
        titles = dict(re.findall(r"(?ms)^={100}\n(.*?)\n={100}\n\n(.*?)(?=^={100}\n|\Z)", text))
        packages = {re.sub(r"(-\d+)?-dev(-arm64-cross)?$", "-dev", line.split()[0])
                    for title in titles for line in title.splitlines() if line.endswith(")")}
        packages = {"libmbedtls-dev" if name == "mbedtls" else name for name in packages}  # From its source package.
        check(packages == wanted, f"{architecture}: {packages} are told, {wanted} are in the program")
        named = set(re.findall(r"common-licenses/((?:L?GPL|Apache)(?:-[\d.]*\d)?)", text))
        told = {name for title in titles for name in title.split(", ")}
        check(named and named <= told, f"{architecture}: {named - told} are named and not there")
        empty = [title for title, body in titles.items() if "opyright" not in body]
        check(not empty, f"{architecture}: nothing about {empty}")


def unpacked(scene, name):
    """The image as somebody else's tool unpacks it for a runtime: its root."""
    layout = scene.path("image")
    if not os.path.exists(layout):
        check(build_image("--program", f"amd64={releases()[0].path}", "--output", layout).returncode == 0, "no image")
    bundle = scene.path(f"{name}.bundle")
    subprocess.run([*AS_ROOT, "umoci", "unpack", "--image", f"{layout}:latest", bundle], check=True,
                   capture_output=True)
    return os.path.join(bundle, "rootfs")


# --- the recipes

BASES = {"debian:bookworm-slim", "python:3-slim", "scratch", "shoal", "compiled"}


@test(seconds=30)
def test_the_dockerfiles_targets_are_the_images_of_the_two_smaller_recipes(scene):
    whole = Dockerfile("Dockerfile")
    for target, path in (("haproxy", "haproxy.Dockerfile"), ("worker", "compose/worker.Dockerfile")):
        steps = [(word, rest.replace("packaging/", "")) for word, rest in whole.stages[target][1:]]
        check(steps == Dockerfile(path).stages["last"][1:], f"the target {target} and {path} differ")


@test(seconds=60)
def test_recipes_name_only_what_is_there_and_copy_all_that_a_build_reads(scene):
    contexts = {"Dockerfile": ROOT, "haproxy.Dockerfile": PACKAGING, "compose/worker.Dockerfile": PACKAGING}
    for path, context in contexts.items():
        recipe = Dockerfile(path)
        declared = recipe.defaults()
        for stage, instructions in recipe.stages.items():
            for word, rest in instructions:
                if word == "FROM":
                    base = re.sub(r"\$\{(\w+)(?::-(\w+))?\}", lambda name: declared.get(name[1]) or name[2],
                                  rest.split(" AS ")[0]).split()[-1]
                    check(base in BASES or (base in recipe.stages and base != stage), f"{path}: FROM {rest}")
                if word == "COPY" and not rest.startswith("--from="):
                    gone = [w for w in rest.split()[:-1] if not os.path.exists(os.path.join(context, w))]
                    check(not gone, f"{path}: COPY of {gone}, which is not there")
        check(recipe.one("STOPSIGNAL") == "SIGTERM" and json.loads(recipe.one("ENTRYPOINT")) == ["/usr/bin/shoal"]
              and recipe.health() == Dockerfile("Dockerfile").health(), f"{path} is started, stopped or seen otherwise")
        check(recipe.all("USER")[-1] in {"65532:65532", "haproxy"}, f"{path} runs as {recipe.all('USER')[-1]}")
    # The packages of the build are those of every other build.
    build = Dockerfile("Dockerfile").stages["build"]
    packages, compile_it = (rest for word, rest in build if word == "RUN")
    check("apt" not in packages and "packages=$BUILD_PACKAGES" in packages and "need_packages $packages" in packages,
          packages)
    check("release/mbedtls /mbedtls" in packages and "-Dmbedtls_source=/mbedtls" in packages, "not the release's TLS")
    # What is copied is enough.
    copied = scene.path("src")
    for rest in (rest for word, rest in build if word == "COPY"):
        *sources, target = rest.split()
        for source in sources:
            source, to = os.path.join(ROOT, source), os.path.join(copied, target)
            if os.path.isdir(source):
                shutil.copytree(source, to, dirs_exist_ok=True)
            else:
                os.makedirs(to if target.endswith("/") else os.path.dirname(to), exist_ok=True)
                shutil.copy(source, to)
    words = shlex.split(re.match(r"(meson setup .*?) /build &&", compile_it).group(1).replace("$(cat /options)", ""))
    done = subprocess.run([*words, scene.path("build"), copied], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"{done.stdout}{done.stderr}")
    done = subprocess.run(["ninja", "-C", scene.path("build"), "-n"], capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"{done.stdout}{done.stderr}")
