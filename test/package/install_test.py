#!/usr/bin/python3
"""install_test.py BUILD: what `meson install` lays down, into a DESTDIR; and that
packaging/install/tree lays down the same."""
import os
import re
import subprocess
import sys
import tempfile

PACKAGING = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../packaging")
WANTED = {
    "bin/shoal",
    "share/doc/shoal/README.md", "share/doc/shoal/CHANGELOG.md", "share/doc/shoal/LICENSE",
    "share/doc/shoal/shoal.toml.example", "share/doc/shoal/docs/haproxy.md", "share/doc/shoal/docs/workers.md",
    "share/doc/shoal/docs/reference/settings.md", "share/doc/shoal/packaging/examples/python/shoal.toml",
    "share/shoal/haproxy.cfg", "share/shoal/hold.lua", "share/shoal/proxy.toml", "share/shoal/sidecar.toml",
    "share/shoal/static-site",
    "share/man/man1/shoal.1", "share/man/man5/shoal.toml.5",
    "share/bash-completion/completions/shoal",
    "share/fish/vendor_completions.d/shoal.fish",
    "share/zsh/site-functions/_shoal",
    "lib/systemd/system/shoal-proxy-cleanup.service",
    "lib/systemd/system/shoal-proxy.service",
    "lib/systemd/system/shoal-sidecar.service", "lib/systemd/system/shoal-task@.service",
    "lib/systemd/system/shoal-task-user@.service", "share/shoal/task-user", "share/shoal/task-user.awk",
}
# The program, which loses its search path, and what a static one brings.
OF_THE_BUILD = {"bin/shoal", "share/doc/shoal/LICENSE.third-party"}


def content_of(path):
    with open(path, "rb") as f:
        return f.read()


def files_below(top):
    """Path -> (content, whether it may be executed)."""
    found = [os.path.join(folder, name) for folder, _, names in os.walk(top) for name in names]
    return {os.path.relpath(path, top): (content_of(path), os.access(path, os.X_OK)) for path in found}


def broken_links(top):
    for path, (text, _) in files_below(top).items():
        folder = os.path.join(top, os.path.dirname(path))
        for target in re.findall(r"\]\(([^)\s#]+)", text.decode() if path.endswith(".md") else ""):
            if not re.match(r"[a-z]+:", target) and not os.path.exists(os.path.join(folder, target)):
                yield f"{path}: {target}"


def laid_down(program, prefix, folder):
    """By packaging/install/tree, for packages."""
    os.makedirs(os.path.join(folder, "program"))
    os.symlink(program, os.path.join(folder, "program", "shoal"))
    with open(os.path.join(folder, "program", "LICENSE.third-party"), "w", encoding="ascii"):
        pass
    subprocess.run([os.path.join(PACKAGING, "install/tree"), "--program", os.path.join(folder, "program", "shoal"),
                    "--prefix", f"/{prefix}", os.path.join(folder, "tree")], check=True)
    return files_below(os.path.join(folder, "tree", prefix))


def main():
    with tempfile.TemporaryDirectory() as folder:
        root = os.path.join(folder, "root")
        subprocess.run(["meson", "install", "-C", sys.argv[1], "--no-rebuild", "--quiet", "--destdir", root],
                       check=True)
        prefix = os.path.commonpath([os.path.dirname(path) for path in files_below(root)])
        top = os.path.join(root, prefix)
        there = files_below(top)
        missing = WANTED - there.keys()
        known = {os.path.dirname(w) for w in WANTED}
        strange = {f for f in there if os.path.dirname(f) not in known and not f.startswith("share/doc/shoal/")}
        broken = sorted(broken_links(top))
        program = os.path.join(top, "bin", "shoal")
        runs = not missing and subprocess.run([program, "version"], capture_output=True, check=False).returncode == 0
        packed = laid_down(program, prefix, folder) if runs else {}
        unlike = {path for path in (packed.keys() | there.keys()) - OF_THE_BUILD if packed.get(path) != there.get(path)}
    if missing or strange or broken or not runs or unlike:
        print(f"missing: {sorted(missing)}; not expected: {sorted(strange)}; the program runs: {runs}; broken links: "
              f"{broken}; packaging/install/tree makes others: {sorted(unlike)}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
