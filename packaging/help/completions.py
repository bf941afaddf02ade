"""Generates shoal's completion scripts for bash, zsh and fish from the program's tables of commands and settings."""
import re
from typing import Any

Setting = dict[str, Any]
Command = dict[str, Any]  # `shoal __commands` prints a list of these (see src/cli/command_list.h).

# This shell command prints one cluster member's name per line, or nothing if no shoal runs on the host.
NAMES = "shoal members 2>/dev/null | sed '1d; s/ .*//'"


def flags_of(settings: list[Setting], role: Command | None) -> list[Setting]:
    """Returns the settings that have a flag, sorted by flag. A role (task, sidecar or proxy) selects only its own."""
    chosen = (s for s in settings if s["flag"] and (role is None or s["key"] in role["settings"]))
    return sorted(chosen, key=lambda s: str(s["flag"]))


def is_role(command: Command) -> bool:
    return "settings" in command


def in_case_order(commands: list[Command]) -> list[Command]:
    """Orders the branches of a shell `case`: first task, sidecar and proxy, then `help`, and then all others."""
    return sorted(commands, key=lambda c: (not is_role(c), c["operands"] != "commands"))


def choices_of(setting: Setting) -> list[str]:
    """Returns the allowed values of a setting whose syntax is like `auto|text|json`, and otherwise an empty list."""
    words = str(setting["value"]).split("|")
    return words if len(words) > 1 and all(re.fullmatch(r"[a-z-]+", word) for word in words) else []


def bash(commands: list[Command], settings: list[Setting]) -> str:
    every = " ".join(c["name"] for c in commands)

    def names(role: Command | None) -> str:
        return " ".join(str(s["flag"]) for s in flags_of(settings, role))

    def words(command: Command) -> str:
        if is_role(command):
            return " ".join([names(command), *command["flags"], "-c", "--help"])
        if command["operands"] == "commands":
            return every
        return " ".join([*command["subcommands"], *command["flags"], "--help"])
    choices = "\n".join(f'    {s["flag"]}) COMPREPLY=($(compgen -W "{" ".join(choices_of(s))}" -- "$word")); return ;;'
                        for s in settings if s["flag"] and choices_of(s))
    cases = "\n".join(f'    {c["name"]}) words="{words(c)}" ;;' for c in in_case_order(commands))
    named = "|".join(c["name"] for c in commands if c["operands"] == "members")
    return f"""# bash completion of shoal
_shoal() {{
  local word=${{COMP_WORDS[COMP_CWORD]}} before=${{COMP_WORDS[COMP_CWORD-1]}} words
  case $before in
    -c|--config) COMPREPLY=($(compgen -f -X '!*.toml' -- "$word") $(compgen -d -- "$word")); return ;;
    -o) COMPREPLY=($(compgen -W "json text" -- "$word")); return ;;
{choices}
  esac
  if [ "$COMP_CWORD" -eq 1 ]; then
    COMPREPLY=($(compgen -W "{every} -c --help" -- "$word"))
    return
  fi
  case ${{COMP_WORDS[1]}} in
{cases}
    *) words="{names(None)}" ;;
  esac
  case ${{COMP_WORDS[1]}} in
    {named}) [ "${{word:0:1}}" = - ] || words=$({NAMES}) ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$word"))
}}
complete -o default -F _shoal shoal
"""


def in_zsh(text: str) -> str:
    """Escapes a flag's description for a single-quoted argument of zsh's `_arguments` function."""
    return re.sub(r"([\[\]:\\])", r"\\\1", text).replace("'", "'\\''")


def zsh(commands: list[Command], settings: list[Setting]) -> str:
    def flags(role: Command) -> str:
        out = []
        for s in flags_of(settings, role):
            words = choices_of(s)
            value = f":value:({' '.join(words)})" if words else ":value:_files"
            repeated = "*" if role["settings"][s["key"]]["repeats"] else ""
            out.append(f"        '{repeated}{s['flag']}[{in_zsh(str(s['help']))}]{value}' \\\n")
        return "".join(out)

    def case(command: Command) -> str:
        name, operands, words = command["name"], command["operands"], [*command["flags"], "--help"]
        if is_role(command):
            words += [f"'*::{operands}:_normal'"] if operands else []
            return (f"    {name})\n      _arguments \\\n{flags(command)}"
                    f"        '-c[Settings file]:file:_files' {' '.join(words)} ;;\n")
        if operands == "commands":
            return f"    {name}) _describe -t commands command commands ;;\n"
        if command["subcommands"]:
            words.append(f"'1:what:({' '.join(command['subcommands'])})'")
        if operands:
            words.append({"members": "'*:member:_shoal_members'", "files": "'*:file:_files'"}[operands])
        return f"    {name}) _arguments {' '.join(words)} ;;\n"
    described = "\n".join(f"    '{c['name']}:{in_zsh(c['summary'])}'" for c in commands)
    cases = map(case, in_case_order(commands))
    return f"""#compdef shoal
# zsh completion of shoal
_shoal_members() {{
  local -a names
  names=(${{(f)"$({NAMES})"}})
  compadd -a names
}}

_shoal() {{
  local -a commands
  commands=(
{described}
  )
  if (( CURRENT == 2 )); then
    _describe -t commands command commands
    return
  fi
  shift words
  (( CURRENT-- ))
  case $words[1] in
{"".join(cases)}  esac
}}

_shoal "$@"
"""


def in_fish(text: str) -> str:
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


def fish_after(command: Command) -> str:
    return f"complete -c shoal -n '__fish_seen_subcommand_from {command['name']}'"


def fish(commands: list[Command], settings: list[Setting]) -> str:
    lines = ["# fish completion of shoal", "complete -c shoal -f",
             "complete -c shoal -s c -l config -r -F -d 'Settings file'",
             "complete -c shoal -s o -l output -x -a 'json text' -d 'Output format'"]
    for command in commands:
        lines.append(f"complete -c shoal -n __fish_use_subcommand -a {command['name']} "
                     f"-d {in_fish(command['summary'])}")
        seen = fish_after(command)
        lines += [f"{seen} -a {word}" for word in command["subcommands"]]
        if not is_role(command):
            lines += [f"{seen} -l {flag[2:]}" for flag in command["flags"]]
        if command["operands"] == "files":
            lines.append(f"{seen} -F")
        if command["operands"] == "members":
            lines.append(f"{seen} -a {in_fish('(' + NAMES + ')')}")
    roles = list(filter(is_role, commands))
    lines += [f"{fish_after(role)} -l {flag[2:]}" for role in roles for flag in role["flags"]]
    for role in roles:
        seen = fish_after(role)
        lines.append(f"{seen} -F")
        for s in flags_of(settings, role):
            value = f"-x -a '{' '.join(choices_of(s))}'" if choices_of(s) else "-r"
            lines.append(f"{seen} -l {str(s['flag'])[2:]} {value} -d {in_fish(str(s['help']))}")
    return "\n".join(lines) + "\n"
