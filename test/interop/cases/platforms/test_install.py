"""Tests `shoal install DIR`, which copies the shoal binary into a directory."""
import filecmp
import json
import os
import subprocess

from rig import SETPRIV, SHOAL, check, own_tmpfs, test


def run(*words):
    return subprocess.run(words, capture_output=True, text=True, timeout=30, check=False, umask=0o077)


@test(seconds=60)
def test_install_copies_the_program_for_every_user_also_over_one_that_runs(scene):
    folder = scene.path("volume/bin")
    copy = os.path.join(folder, "shoal")
    done = run(SHOAL, "install", folder + "/", "-o", "json")
    check(done.returncode == 0 and json.loads(done.stdout) == {"path": copy}, f"{done}")
    modes = [os.stat(path).st_mode & 0o777 for path in (scene.path("volume"), folder, copy)]
    check(modes == [0o755] * 3 and filecmp.cmp(SHOAL, copy, shallow=False), f"modes {modes}, or other bytes")
    member = scene.member("old", start=False)
    member.binary = copy
    member.start()
    done = run(copy, "install", folder)
    check(done.returncode == 0 and os.listdir(folder) == ["shoal"], f"{done}, {os.listdir(folder)}")
    check(member.status_of("old") == "alive" and filecmp.cmp(SHOAL, copy, shallow=False), "the running one is harmed")


@test(seconds=60)
def test_install_says_why_it_cannot_write_and_leaves_nothing_behind(scene):
    for name, options, text in (("fixed", "ro", "mount a writable volume"), ("small", "size=64k", "No space left"),
                                ("theirs", "uid=7,mode=755", "user 0 may not write there")):
        folder = scene.path(name)
        os.mkdir(folder)
        own_tmpfs(folder, "-o", options)
        done = run(SETPRIV, "--bounding-set=-all", scene.public_copy(SHOAL), "install", folder)
        left = os.listdir(folder)
        subprocess.run(["umount", folder], check=True)
        check(done.returncode == 73 and text in done.stderr and folder in done.stderr and not left, f"{done}, {left}")
    done = run(SHOAL, "install")
    check(done.returncode == 64 and "shoal install DIR" in done.stderr, f"{done}")
