#!/usr/bin/python3
"""Decides whether CI can skip one of its steps (a "part") because the files that the step depends on are unchanged.

    test/inputs.py PART      prints nothing if the part has passed with its current inputs. Otherwise it prints the name
                             of a stamp file, which the caller creates once the part has passed
    test/inputs.py --check   fails if a path in COMMON or INPUTS matches no file, for example after a rename

A part counts as passed if its stamp file exists in TEST_CACHE, or if its inputs are the same as in the commit that
.ci/passed names."""
import hashlib
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
# The paths are git pathspecs. Every part depends on how shoal is linked, and on the scripts that run the part.
COMMON = """meson.build meson.options src/app/meson.build .ci/run test/builds.sh test/inputs.py test/packages.sh
    test/parts.sh"""
INPUTS = {
    "arm64": """src/base src/main.cc src/reactor src/release packaging/*.cross packaging/image packaging/release
        test/interop/rig/platforms/container.py test/interop/rig/platforms/release_program.py
        test/interop/cases/*/test_crash.py test/interop/cases/*/test_hardening.py test/interop/cases/*/test_image.py
        test/interop/cases/*/test_pid1.py""",
    "platforms": """src/*/ecs_* docs/ecs.md .github packaging/*Dockerfile packaging/compose packaging/compose.yaml
        packaging/ecs packaging/examples packaging/haproxy.cfg packaging/hold.lua packaging/kubernetes packaging/nomad
        docs/from-alb.md docs/reference/ecs-* test/base-images test/tools test/interop/cases/platforms
        test/interop/rig/platforms""",
    "deb": """src/*/service_manager.* src/*/service_notify.* src/app/keeper docs/reference/systemd.md packaging/deb
        packaging/files packaging/haproxy.cfg packaging/hold.lua packaging/links packaging/man/*.in packaging/systemd
        packaging/tree test/deb test/interop/rig/platforms/machine.py test/interop/rig/platforms/guides.py
        test/interop/rig/documents.py docs/proxy.md docs/several-machines.md""",
    "release_files": """.gitattributes proto/meson.build packaging/deb packaging/files packaging/image packaging/links
        packaging/meson.build packaging/release packaging/tree test/release""",
}


def git(*arguments):
    return subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, text=True, check=False)


def files_of(paths):
    listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *paths).stdout
    return sorted(name for name in listed.split("\0") if (ROOT / name).is_file())


def changed_since_passed(paths=()):
    """Returns the files that differ from the commit in .ci/passed, or None if the history lacks that commit."""
    return changed_since((ROOT / ".ci/passed").read_text(encoding="utf-8").split()[-1], paths)


def changed_since(commit, paths=()):
    """Returns the files in the working tree that differ from `commit`, or None if the history lacks that commit."""
    differing = git("diff", "-z", "--name-only", "--no-renames", commit, "--", *paths)
    if differing.returncode != 0:
        return None
    untracked = git("ls-files", "-z", "--others", "--exclude-standard", "--", *paths)
    return set((differing.stdout + untracked.stdout).split("\0")) - {""}


def missing_stamp(part):
    """Returns the stamp file to create when the part passes, or None if it has passed with its current inputs."""
    paths = f"{COMMON} {INPUTS[part]}".split()
    if changed_since_passed(paths) == set():
        return None
    contents = [(name, os.access(ROOT / name, os.X_OK), (ROOT / name).read_bytes()) for name in files_of(paths)]
    stamp = Path(os.environ["TEST_CACHE"], "passed", f"{part}-{hashlib.sha256(repr(contents).encode()).hexdigest()}")
    stamp.parent.mkdir(parents=True, exist_ok=True)
    return None if stamp.exists() else stamp


def stale_paths():
    paths = {path for text in (COMMON, *INPUTS.values()) for path in text.split()}
    return [f"test/inputs.py lists {path}, which names no file" for path in sorted(paths) if not files_of([path])]


def main(arguments):
    if arguments == ["--check"]:
        return "\n".join(stale_paths()) or 0
    if len(arguments) != 1 or arguments[0] not in INPUTS:
        return __doc__
    print(missing_stamp(arguments[0]) or "")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
