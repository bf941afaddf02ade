"""Builds stand-ins for the container images in docs/ecs.md and docs/reference/ecs.md. Each image is a directory that
is mounted as an overlay on this machine's root file system."""
import dataclasses
import pathlib
import re
import shutil
import signal

from rig import PROGRAMS, PYTHON, ROOT, SHOAL, check, documents
from rig.platforms.ecs import ECS, document
from rig.platforms.ecs_network import GATEWAY

PACKAGING = pathlib.Path(ROOT, "packaging")
DATABASE = pathlib.Path("/run/database")
PLAIN_SERVER = f"{PYTHON} /app/ecs_server.py"
UVICORN = (f"{PYTHON} -m uvicorn --app-dir /app --workers 2 --lifespan off --no-access-log "
           '$([ "$SHOAL_LISTENER_FD" ] && echo --fd 3 || echo --host 0.0.0.0 --port 8080) ecs_server:app')


@dataclasses.dataclass
class Image:
    folder: pathlib.Path
    user: str = "65532:65532"
    command: tuple = ()
    volumes: tuple = ()  # These are the paths in the image's VOLUME lines. The volumes mounted there belong to `user`.
    stop_signal: int = signal.SIGTERM
    # `binds` maps a path in the container to the host path that is mounted there.
    binds: dict = dataclasses.field(default_factory=dict)

    def write(self, path, text):
        file = self.folder / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
        file.chmod(0o755)


def base(name, has_shoal=True, **fields):
    image = Image(pathlib.Path("/run/images", name.replace(":", "-")), **fields)
    image.write("/etc/resolv.conf", f"nameserver {GATEWAY}\n")
    if has_shoal:
        image.write("/usr/bin/shoal", "")
        image.binds["/usr/bin/shoal"] = SHOAL
    return image


def haproxy_cfg():
    """Returns packaging/haproxy.cfg, edited for several services as docs/reference/ecs.md describes."""
    text = (PACKAGING / "haproxy.cfg").read_text(encoding="utf-8")
    lines, = (block.text for block in documents.read(document())[0] if block.language == "cfg")
    text, count = re.subn(r"(?m)^ +default_backend .*\n", lines, text)
    check(count == 1, "packaging/haproxy.cfg has no default_backend")
    section = re.search(r"(?ms)^backend shoal .*?\n\n", text)[0]
    return text + "".join("\n" + section.replace("backend shoal", f"backend {name}", 1)
                          for name in re.findall(r"use_backend (\w+)", lines))


def haproxy_image(has_shoal=True):
    """Returns the image with HAProxy and shoal or, if `has_shoal` is false, a stand-in for HAProxy's official image."""
    dockerfile = (PACKAGING / "haproxy.Dockerfile").read_text(encoding="utf-8")
    image = base("shoal-haproxy" if has_shoal else "haproxy", has_shoal, user="99:99",
                 volumes=re.search(r"(?m)^VOLUME (.+)", dockerfile)[1].split(),
                 stop_signal=signal.SIGTERM if has_shoal else signal.SIGUSR1)
    image.write("/etc/haproxy/haproxy.cfg", haproxy_cfg())
    shutil.copy(PACKAGING / "hold.lua", image.folder / "etc/haproxy")
    return image


def server_image(name, server=PLAIN_SERVER, has_shoal=True, is_broken=False):
    image = base(name, has_shoal, command=("/app/server",))
    image.write("/app/server", f"#!/bin/sh\nexec {server}\n")
    image.write("/app/name", name)
    if is_broken:
        image.write("/app/broken", "")
    shutil.copy(f"{PROGRAMS}/ecs_server.py", image.folder / "app")
    if has_shoal:
        shutil.copy(f"{ECS}/bridge-address", image.folder / "usr/bin/shoal-bridge-address")
    DATABASE.mkdir(exist_ok=True)
    image.binds["/database"] = DATABASE
    return image
