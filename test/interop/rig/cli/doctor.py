"""Runs `shoal doctor` and checks the problems that it reports, which are called findings."""
import json
import re
import subprocess

from rig import SHOAL, check, wait_until

CLEAN = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}


def doctor(*words, env=None, inside=()):
    """Runs `shoal doctor` and returns its findings. Checks that it exits with 1 if any finding is an error or a
    warning, and with 0 otherwise."""
    done = subprocess.run([*inside, SHOAL, "doctor", "-o", "json", *words], capture_output=True, text=True, timeout=30,
                          check=False, env=env or CLEAN)
    found = json.loads(done.stdout)["findings"]
    check(all(f["severity"] in ("error", "warning", "info") for f in found), f"no severity: {found}")
    check(done.returncode == any(f["severity"] != "info" for f in found), f"exit code {done.returncode} with {found}")
    check(all(f["about"] and f["seen"] for f in found), f"an empty finding: {found}")
    return found


def of(shoal):
    return doctor("--control-socket", shoal.settings["control"]["socket"], inside=shoal.inside)


def wait_for(shoal, pattern, timeout=20):
    """Waits for a finding that matches `pattern`, and checks that it states a consequence or a fix. Returns that
    finding and a list of the other findings."""
    def look():
        found = of(shoal)
        fitting = [f for f in found if re.search(pattern, f"{f['about']} {f['seen']} {f['fix']}")]
        return fitting and (fitting, [f for f in found if f is not fitting[0]])
    fitting, others = wait_until(look, timeout, f"a finding like /{pattern}/; there are {of(shoal)}", every=0.2)
    check(all(f["matters"] or f["fix"] for f in fitting), f"{pattern}: no consequence and no fix")
    return fitting[0], others


def diff(folder, *words):
    return subprocess.run([SHOAL, "doctor", "--diff", *words], cwd=folder, capture_output=True, timeout=90, check=False,
                          env=CLEAN)


def apply_diff(folder, *words):
    """Applies the patch from `shoal doctor --diff` with the command that doctor suggests. Checks that the patch applies
    cleanly and that a second run proposes no further change."""
    said = diff(folder, *words)
    check(said.returncode == 1 and said.stdout, f"no diff in {folder}: {said.stderr.decode(errors='replace')}")
    command = re.search(rb"apply it with `(.*?)`", said.stderr)[1].decode().split()
    done = subprocess.run([*command, "--fuzz=0", "--batch"], cwd=folder, input=said.stdout, capture_output=True,
                          timeout=30, check=False)
    check(done.returncode == 0 and b"Hunk" not in done.stdout, f"in {folder}: {done.stdout} {done.stderr}")
    again = diff(folder, *words)
    check(again.returncode in (0, 1) and not again.stdout, f"a second diff in {folder}: {again}")
    return said
