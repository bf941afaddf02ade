"""What is installed beside the program: man pages, completion, systemd's units."""
import filecmp
import json
import os
import re
import shutil
import subprocess

from rig import PYTHON, ROOT, SHOAL, check, own_run_directory, test, toml_text, wait_until

PACKAGING = os.path.join(ROOT, "packaging")
HELP = os.path.join(PACKAGING, "help")
GENERATED = ("man/shoal.1", "man/shoal.toml.5", "completion/shoal.bash", "completion/shoal.zsh",
             "completion/shoal.fish", "../../docs/reference/commands.md", "../../docs/reference/settings.md")
UNITS = ("shoal-proxy.service", "shoal-sidecar.service", "shoal-task@.service")


def shoal(*words):
    return subprocess.run([SHOAL, *words], capture_output=True, text=True, check=False, timeout=10)


@test(seconds=20)
def test_man_pages_completion_and_settings_are_those_of_the_program(scene):
    made = scene.path("packaging/help")
    subprocess.run([PYTHON, os.path.join(HELP, "generate"), "--program", SHOAL, "--into", made], check=True, timeout=15)
    old = [name for name in GENERATED
           if not filecmp.cmp(os.path.join(HELP, name), os.path.join(made, name), shallow=False)]
    check(not old, f"run packaging/help/generate --program SHOAL: {old} are not what it writes")
    for page in GENERATED[:2]:
        lint = subprocess.run(["groff", "-man", "-ww", "-z", "-Tutf8", "-k", os.path.join(HELP, page)],
                              capture_output=True, text=True, check=False, timeout=10)
        check(lint.returncode == 0 and not lint.stderr, f"{page}: {lint.stderr}")


def completions(*words):
    """What bash offers for the last of the words."""
    script = (f"source {HELP}/completion/shoal.bash; COMP_WORDS=(\"$@\"); COMP_CWORD=$(($# - 1)); _shoal; "
              "printf '%s\\n' \"${COMPREPLY[@]}\"")
    out = subprocess.run(["bash", "-c", script, "bash", *words], capture_output=True, text=True, check=True, timeout=10)
    check(not out.stderr, out.stderr)
    return [line for line in out.stdout.splitlines() if line]


@test(seconds=40)
def test_the_completion_offers_every_command_and_flag_and_nothing_that_the_program_refuses(scene):
    commands = set(re.findall(r"(?m)^  shoal ([a-z][a-z|-]*)", shoal("--help").stdout))
    commands = {name for words in commands for name in words.split("|")}
    offered = {word for word in completions("shoal", "") if not word.startswith("-")}
    check(offered == commands, f"offered and not there, or there and not offered: {offered ^ commands}")
    settings = json.loads(shoal("config", "reference", "-o", "json").stdout)
    for role in ("task", "sidecar"):
        flags = {s["flag"] for s in settings if s["flag"] and s["for"] in ("both", role)}
        check(flags <= set(completions("shoal", role, "--")), f"not offered for {role}: {flags}")
    wrong = []
    for flag in sorted({w for role in ("task", "sidecar") for w in completions("shoal", role, "--")} - {"--help"}):
        said = shoal("config", "check", flag, "x").stderr
        wrong += [flag] if "no flag" in said else []
    check(not wrong, f"the program does not know {wrong}")
    check(completions("shoal", "sidecar", "--haproxy-method", "s") == ["slots"], "no choices are offered")
    check(completions("shoal", "keys", "in") == ["install"], "no words of a command are offered")


def in_fish(scene, line):
    """What fish offers for the end of the line, without the descriptions."""
    script = f"source {HELP}/completion/shoal.fish; complete -C \"$argv\""
    env = {"HOME": scene.dir, "PATH": f"{os.path.dirname(SHOAL)}:/usr/bin:/bin", "LANG": "C.UTF-8"}
    out = subprocess.run(["fish", "--no-config", "-c", script, "--", line], capture_output=True, text=True, check=False,
                         timeout=20, env=env)
    check(out.returncode == 0 and not out.stderr, f"fish: {out.stderr}")
    return [row.split("\t")[0] for row in out.stdout.splitlines()]


def in_zsh(scene, line, wanted):
    """What a zsh with a terminal shows after the line and two tabs, until it has shown `wanted` or the time is up."""
    os.makedirs(scene.path("zsh"), exist_ok=True)
    shutil.copy(os.path.join(HELP, "completion", "shoal.zsh"), scene.path("zsh/_shoal"))
    script = """
zmodload zsh/zpty
zpty z zsh -f -i
zpty -w z "fpath=($1 \\$fpath); autoload -Uz compinit; compinit -D; unsetopt LIST_AMBIGUOUS"
zpty -w z "LISTMAX=0; PS1='>'; stty cols 300"
zpty -r -m z all '*stty cols 300*>*'
zpty -w -n z "$2"$'\\t\\t'
repeat 150; do
  sleep 0.1
  zpty -r -t z part && all+=$part
  [[ $all == *$3* ]] && break
done
print -r -- $all
"""
    env = {"HOME": scene.dir, "PATH": f"{os.path.dirname(SHOAL)}:/usr/bin:/bin", "TERM": "xterm", "LANG": "C.UTF-8"}
    out = subprocess.run(["zsh", "-f", "-c", script, "zsh", scene.path("zsh"), line, wanted], capture_output=True,
                         text=True, check=False, timeout=30, env=env, errors="replace")
    return re.sub(r"\x1b\[[0-9;?]*[a-zA-Z]", "", out.stdout)


@test(seconds=60)
def test_members_are_completed_in_bash_zsh_and_fish(scene):
    own_run_directory()  # The completion asks whichever shoal it finds on the host.
    # The default place of the control socket, where the completion's own `shoal members` looks.
    proxy = scene.sidecar(scene.haproxy(), start=False)
    proxy.settings["node"]["name"] = "proxy-of-this-test"
    del proxy.settings["control"]
    with open(proxy.config, "w", encoding="utf-8") as f:
        f.write(toml_text(proxy.settings))
    proxy.start()
    wait_until(lambda: "proxy-of-this-test" in shoal("members").stdout, 10, "it answers")
    os.environ["PATH"] = f"{os.path.dirname(SHOAL)}:{os.environ['PATH']}"
    check(completions("shoal", "drain", "pro") == ["proxy-of-this-test"], "bash")
    check("drain" in in_fish(scene, "shoal dr") and "proxy-of-this-test" in in_fish(scene, "shoal drain pro"), "fish")
    check("--haproxy-method" in in_fish(scene, "shoal sidecar --haproxy-me"), "fish: flags")
    check("slots" in in_fish(scene, "shoal sidecar --haproxy-method s"), "fish: choices")
    told = in_zsh(scene, "shoal drain pro", "proxy-of-this-test")
    check("proxy-of-this-test" in told, f"zsh: {told!r}")
    told = in_zsh(scene, "shoal sidecar --haproxy-met", "--haproxy-method")
    check("--haproxy-method" in told, f"zsh: {told!r}")


@test(seconds=40)
def test_systemd_takes_the_units(scene):
    for unit in UNITS:
        with open(os.path.join(PACKAGING, "systemd", unit), encoding="utf-8") as f:
            text = f.read()
        check(text.count("ExecStart=/usr/bin/shoal ") == 1, f"{unit} does not start /usr/bin/shoal")
        path = scene.path(unit.replace("@", "@web"))
        with open(path, "w", encoding="utf-8") as f:
            f.write(text.replace("/usr/bin/shoal", os.path.abspath(SHOAL)))
        said = subprocess.run(["systemd-analyze", "verify", "--man=no", path], capture_output=True, text=True,
                              check=False, timeout=30)
        mine = [line for line in said.stderr.splitlines() if "shoal" in line]
        check(not mine, f"{unit}: {said.stderr}")
        # The stop of the unit is longer than the stop of what it starts.
        stop = int(re.search(r"TimeoutStopSec=(\d+)", text).group(1))
        check(stop >= 32, f"{unit} gives {stop} s, task.stop_timeout is 30 s")
        told = dict(line.split("=", 1) for line in text.splitlines() if re.match(r"\w+=", line))
        check(told.get("StartLimitIntervalSec") == "0", f"{unit}: systemd gives up after five quick ends")
        # No file that its own user could read alone: it is another user at each start.
        check(told["DynamicUser"] == "yes" and told.get("EnvironmentFile", "").startswith("-/"),
              f"{unit}: no way for a key")
        # systemd stops in the other order than it starts, and a sidecar serves until HAProxy has gone.
        if "sidecar" in unit:
            check(told.get("Before") == "haproxy.service" and "haproxy" not in told["After"],
                  f"{unit} is stopped before HAProxy: After={told['After']}")


@test(seconds=60)
def test_an_installed_unit_starts_the_program_that_is_installed_with_it(scene):
    build = scene.path("build")
    words = ["meson", "setup", "--wrap-mode=nodownload", "--prefix=/opt/shoal", "-Dtests=false", build, ROOT]
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    check(done.returncode == 0, f"{done.stdout}{done.stderr}")
    told = subprocess.run(["meson", "introspect", "--installed", build], capture_output=True, check=True)
    plan = json.loads(told.stdout)
    units = [source for source, target in plan.items() if target.startswith("/opt/shoal/lib/systemd/system/")]
    units = [source for source in units if not re.search("cleanup|task-user", source)]  # Those start no shoal.
    check(len(units) == len(UNITS) and "/opt/shoal/bin/shoal" in plan.values(), f"{plan}")
    for unit in units:
        with open(unit, encoding="utf-8") as f:
            started = re.findall(r"(?m)^ExecStart=(\S+)", f.read())
        check(started == ["/opt/shoal/bin/shoal"], f"{unit} starts {started}")
