"""shoal's commands, with their exit codes and both output streams."""
import os
import subprocess

from rig import SHOAL, check, toml_text


def asking(shoal, *words):
    return [SHOAL, *words, "--control-socket", shoal.settings["control"]["socket"]]


def with_warning(shoal, *words):
    """The command's exit code, and what it says on stderr."""
    done = subprocess.run(asking(shoal, *words), capture_output=True, text=True, timeout=20, check=False)
    return done.returncode, done.stderr


def begin(member, *words):
    """This build's command, whichever program the member is."""
    member.wait_for_control_socket()
    return subprocess.Popen([SHOAL, *words, "--control-socket", member.settings["control"]["socket"]],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def end(command, code=0, says=()):
    """Its stdout. `says`: what it has to print, on either stream."""
    try:
        out, errors = command.communicate(timeout=50)
    finally:
        command.kill()
    check(command.returncode == code and all(words in out + errors for words in says),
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
    """(exit code, stdout, stderr) of a command that is told no socket."""
    env = {"PATH": os.environ["PATH"]}
    done = subprocess.run([SHOAL, *words], capture_output=True, text=True, timeout=20, check=False, env=env)
    return done.returncode, done.stdout, done.stderr
