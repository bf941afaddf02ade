"""Runs shoal's commands and captures their exit codes and output."""
import os
import subprocess

from rig import SHOAL, check, toml_text


def asking(shoal, *words):
    return [SHOAL, *words, "--control-socket", shoal.settings["control"]["socket"]]


def ask(shoal, *words):
    """Runs a command against this shoal process, and returns the exit code and the combined stdout and stderr."""
    code, out, errors = said(*asking(shoal, *words)[1:])
    return code, out + errors


def with_warning(shoal, *words):
    """Runs a command against this shoal process, and returns the exit code and stderr."""
    code, _, errors = said(*asking(shoal, *words)[1:])
    return code, errors


def begin(member, *words):
    """Starts a command against `member`. It uses the binary under test, even if `member` runs another release."""
    env = {**os.environ, **member.scene.probation_variable()} if words[:1] in (("renew",), ("deploy",)) else None
    return subprocess.Popen(asking(member, *words), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=env)


def end(command, code=0, says=()):
    """Waits for the command, checks its exit code and returns its stdout. Each string in `says` must appear on stdout
    or stderr. `code` may be a tuple of the codes that are right."""
    codes = code if isinstance(code, tuple) else (code,)
    try:
        out, errors = command.communicate(timeout=50)
    finally:
        command.kill()
    check(command.returncode in codes and all(words in out + errors for words in says),
          f"{command.args[1:-2]} ended with {command.returncode}; wanted {code} and {says}: {out}{errors}")
    return out


def run(member, line, code=0, says=()):
    return end(begin(member, *line.split()), code, says)


def at_the_default_place(shoal):
    del shoal.settings["control"]
    with open(shoal.config, "w", encoding="utf-8") as f:
        f.write(toml_text(shoal.settings))
    return shoal.start()


def said(*words):
    """Runs shoal without any settings in its environment, and returns (exit code, stdout, stderr)."""
    env = {k: v for k, v in os.environ.items() if k in ("PATH", "ASAN_OPTIONS", "UBSAN_OPTIONS")}
    done = subprocess.run([SHOAL, *words], capture_output=True, text=True, timeout=20, check=False, env=env)
    return done.returncode, done.stdout, done.stderr
