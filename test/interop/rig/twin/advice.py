"""Checks the findings of `shoal doctor` and applies its patch, as part of the twin test.

The twin test compares a HAProxy whose servers shoal manages with one that has static `server` lines. This module acts
only on the HAProxy that shoal manages."""
import collections
import json
import pathlib
import re
import subprocess

from rig import POOL, check
from rig.cli.doctor import CLEAN
from rig.twin.files import SECOND_TASK
from rig.twin.pair import eventually
from rig.twin.table import REPORTED, SAME, SECOND, TASKS, WRITTEN


def names(text, keywords):
    """Returns true if any of the keywords appears in `text` within backticks, single quotes or double quotes."""
    quoted = re.findall(r"`([^`]*)`", text) + re.findall(r"""(?<!\w)['"]([\w -]+)\\?['"]""", text)
    return any(re.search(rf"(?<![\w-]){re.escape(keyword)}(?![\w-])", span) for keyword in keywords for span in quoted)


def changes_in(diff):
    return [line for line in diff.splitlines() if line.startswith(("+", "-"))]


class Advice:
    """Runs `shoal doctor` for one test. Each public method returns a list of error messages.

    The optional callback `spoil` runs after each patch, so that a test can simulate a wrong patch."""

    def __init__(self, pair, patience, spoil=None):
        self.pair, self.example, self.patience, self._spoil = pair, pair.example, patience, spoil
        self._config = pathlib.Path(pair.shoal.config)
        self._plain_words = ("--backend", POOL, "--backend", SECOND, self._config.name)
        self.said = ""  # This is what doctor printed on stderr when it patched a plain file.
        self.keeps_lines = False

    def _run(self, *argv, stdin=""):
        return subprocess.run(argv, input=stdin, cwd=self.pair.scene.dir, env=CLEAN, capture_output=True, text=True,
                              timeout=60, check=False)

    def _doctor(self, *words):
        done = self._run(self.pair.sidecar.binary, "doctor", "-c", self.pair.sidecar.config, *words)
        check(done.returncode in (0, 1), f"doctor {' '.join(words)} has ended with {done.returncode}: {done.stderr}")
        return done

    def _warnings(self):
        """Counts the warnings of `haproxy -c` by their text without digits, except those due to `server-state-file`."""
        done = self._run("haproxy", "-c", "-f", self._config)
        said = done.stdout + done.stderr
        check(done.returncode == 0, f"HAProxy refuses the file: {said}")
        said = re.sub(r"\d+", "", said)
        of_state_file = r"Server \S+ is (?:UP|DOWN)|server-state partially applied"
        return collections.Counter(re.findall(rf"\[WARNING\](?!.* (?:{of_state_file})).*", said))

    def _apply(self, diff):
        pair, warnings, before = self.pair, self._warnings(), self._config.read_bytes()
        new_options = re.findall(r'(?m)^\+server_options = "(.*)"', diff.stdout)
        done = self._run("patch", "-p0", "--batch", "--fuzz=0", stdin=diff.stdout)
        check(done.returncode == 0 and "Hunk" not in done.stdout, f"patch says: {done.stdout}{done.stderr}")
        pair.scene.say(f"patched: {' '.join(' '.join(changes_in(diff.stdout)).split())[:400]}")
        if self._spoil:
            self._spoil(pair)
        if pair.sidecar.running() and "restart the sidecar" in diff.stderr:
            pair.restart_sidecar()
            eventually(lambda: pair.tasks_known() >= len(pair.tasks), self.patience)
        if pair.way in WRITTEN:
            eventually(lambda: self._config.read_bytes() != before and pair.has_written_template(), self.patience)
            # If the sidecar was restarted, the old sidecar may have written haproxy.cfg from the patched template but
            # with its old server options. So wait for the new options too.
            eventually(lambda: all(words in self._config.read_text("utf-8") for words in new_options), self.patience)
            eventually(pair.has_loaded_file, self.patience)
        return [f"a new warning: {line}" for line in self._warnings() - warnings]

    def _second_diff(self, *words):
        diff = self._doctor("--diff", *words).stdout
        return [f"a second diff: {changes_in(diff)}"] if diff else []

    def patch_plain_file(self, keeps_lines=False):
        """Patches a haproxy.cfg that was written without shoal, before any process starts. Unless `keeps_lines` is set,
        or doctor advises against it, it then removes the `server` lines that tasks will replace."""
        diff = self._doctor("--diff", *self._plain_words)
        faults = self._apply(diff) + self._second_diff(*self._plain_words)
        self.said, self.keeps_lines = diff.stderr, keeps_lines or "so keep the `server` lines" in diff.stderr
        if not self.keeps_lines:
            text = re.sub(rf"(?m)^ *server [{TASKS}{SECOND_TASK}] .*\n", "", self._config.read_text("utf-8"))
            self._config.write_text(text, "utf-8")
        return faults

    def check_lasting_reasons(self):
        """Checks that doctor does not add the lines that it has left out, now that the `server` lines are gone."""
        added = re.findall(r"(?m)^\+ *(option idle-close-on-response|server next)",
                           self._doctor("--diff", *self._plain_words).stdout)
        return [f"without the `server` lines, doctor adds `{line}`" for line in added]

    def check_findings(self, verdict):
        """Checks that doctor reports the HAProxy keyword under test if `verdict` is REPORTED. If `verdict` is SAME, the
        keyword works alike in both HAProxies, and doctor must not report it."""
        example, faults = self.example, []

        def is_as_in_the_table():
            report = json.loads(self._doctor("-o", "json").stdout)
            found = [f"{finding['seen']}; {finding['fix']}" for finding in report["findings"]]
            causes = [finding for finding in found if names(finding, example.causes)]
            faults.clear()
            if verdict == REPORTED and not causes:
                faults.append(f"no finding names {' or '.join(example.causes)}: {found}")
            if verdict == SAME:
                faults.extend(f"a needless finding: {finding}" for finding in (found if example.is_healthy else causes))
            return not faults

        eventually(is_as_in_the_table, self.patience / 4, every=0.3)
        return faults

    def patch_running(self, verdict, settle):
        """Applies doctor's patch while shoal runs, reloads HAProxy, and checks that nothing is left to fix. `settle` is
        a function that waits for the servers after the reload."""
        pair, diff = self.pair, self._doctor("--diff")
        is_by_hand = self.example.is_by_hand(pair.way)
        faults = [] if is_by_hand else [f"left to a person: {x}" for x in re.findall(r"by hand: (.*)", diff.stderr)]
        if not diff.stdout:
            return faults + ["the finding has no patch"] * (verdict == REPORTED and not is_by_hand)
        if verdict == SAME:
            faults.append(f"a needless diff, or a second one: {changes_in(diff.stdout)}")
        faults += self._apply(diff)
        pair.shoal.reload()
        settle()
        pair.farm.checks.clear()
        faults += self._second_diff()
        return faults if faults or is_by_hand else self.check_findings(SAME)
