"""Saves the files that a release has stored in test/vectors/stored, and restores them for a test.

The files name each other by absolute paths, so both happen in SITE, which exists only in the test's own /run."""
import json
import os
import pathlib
import re
import subprocess
import time

from rig import PROGRAMS, ROOT, own_run_directory
from rig.stored.dates import moved_files, moved_timestamps

STORED = pathlib.Path(ROOT, "test", "vectors", "stored")
SITE, LINK_TO_PROGRAMS = pathlib.Path("/run/site"), "/run/programs"
# These are logs, etcd's database, openssl's scratch files, the Lua scripts that a proxy copies out of its program, and
# a second copy of haproxy.cfg.
NOT_STORED = re.compile(r"^[^/]+\.(log|worker|requests)$|\.data/|^(authority|pebble-tls)/(?!ca\.(crt|key))|\.lua$"
                        r"|\.cfg\.last$")


def enter(scene):
    """Gives the test its own network, in which all stored ports are free, and makes SITE its directory."""
    own_run_directory()
    SITE.mkdir()
    subprocess.run(["mount", "--bind", scene.dir, SITE], check=True)
    os.symlink(PROGRAMS, LINK_TO_PROGRAMS)


def releases_with(site):
    return sorted(path.parent.name for path in STORED.glob(f"*/{site}.json"))


def save(release, site, facts):
    """Copies the files in SITE. `facts` says what the release has reported and done with them."""
    modes = {}
    for path in sorted(SITE.rglob("*")):
        name = str(path.relative_to(SITE))
        if not path.is_file() or NOT_STORED.search(name):
            continue
        copy = STORED / release / site / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(path.read_bytes().replace(PROGRAMS.encode(), LINK_TO_PROGRAMS.encode()))
        modes[name] = f"{path.stat().st_mode & 0o777:o}"
    facts = {**facts, "modes": modes, "saved at": int(time.time())}
    (STORED / release / f"{site}.json").write_text(json.dumps(facts, indent=1, sort_keys=True) + "\n", "utf-8")


def restore(scene, release, site):
    """Restores a site as if it had been saved just now, and returns its facts. facts["files"] has the files' texts."""
    enter(scene)
    text = (STORED / release / f"{site}.json").read_text("utf-8")
    saved_at = json.loads(text)["saved at"]
    seconds = int(time.time()) - saved_at
    facts = json.loads(moved_timestamps(text, saved_at, seconds))
    folder = STORED / release / site
    keys = [folder / name for name in facts["modes"] if name.endswith(("ca.key", "root.key"))]
    facts["files"] = moved_files({name: (folder / name).read_text("utf-8") for name in facts["modes"]}, saved_at,
                                 seconds, keys)
    for (name, text), mode in zip(facts["files"].items(), facts["modes"].values()):
        for directory in reversed((SITE / name).parents):
            directory.mkdir(0o700, exist_ok=True)
        (SITE / name).touch(int(mode, 8))
        (SITE / name).write_text(text, "utf-8")
    return facts
