"""Makes the manual's page of commands from the program's table of commands and from the help of each."""
import re
import textwrap
from collections import Counter

HEAD = """\
# Commands

`shoal help COMMAND` prints a command's section of this page, together with its [general flags](#general-flags) and
[exit codes](#exit-codes). `shoal task`, `shoal proxy` and `shoal sidecar` have further flags, which are listed among
the [settings](settings.md). With `-o json`, a command prints [JSON](json.md).
"""
# These paragraphs close the help of many commands. The page has them once, at its end.
COMMON_STARTS = ("General flags:", "By default the command finds", "On a host without shoal", "Exit codes: 0 success")
# The help of `shoal help` lists all commands, which the page's table does already.
OVERVIEW = "help"
OVERVIEW_SECTION = "`shoal help` lists the commands, and `shoal help COMMAND` is the same as `shoal COMMAND --help`."


def fenced(paragraphs: list[str]) -> str:
    return "```text\n" + "\n\n".join(paragraphs) + "\n```"


def filled(text: str) -> str:
    return textwrap.fill(text, 120, break_on_hyphens=False)


def paragraphs_of(help_text: str) -> list[str]:
    return help_text.strip().split("\n\n")


def lists_settings(paragraph: str) -> bool:
    """Returns true if this paragraph of a command's help lists settings, as its indented "Default:" lines show."""
    return re.search(r"(?m)^ {40}Default: ", paragraph) is not None


def common_paragraphs(helps: list[str]) -> list[str]:
    """Returns the most frequent wording of each common paragraph. A command with another wording keeps its own."""
    counts = Counter(paragraph for text in helps for paragraph in paragraphs_of(text))
    return [next(text for text, _ in counts.most_common() if text.startswith(start)) for start in COMMON_STARTS]


def own_paragraphs(help_text: str, common: list[str]) -> list[str]:
    """Returns a command's help without the common paragraphs. The help of a role is cut where its settings begin."""
    paragraphs = paragraphs_of(help_text)
    end = next((index for index, paragraph in enumerate(paragraphs) if lists_settings(paragraph)), len(paragraphs))
    return [paragraph for paragraph in paragraphs[:end] if paragraph not in common]


def listed(names: list[str]) -> str:
    *others, last = (f"`{name}`" for name in names)
    return f"{', '.join(others)} and {last}" if others else last


def closing_sections(helps: dict[str, str], common: list[str]) -> list[str]:
    """Returns the common paragraphs, each with the names of the commands whose help has it."""
    general_flags, finding, from_another_host, exit_codes = common
    role_exit_codes = paragraphs_of(helps["task"])[-1]

    def having(paragraph: str) -> list[str]:
        return [name for name, text in helps.items() if paragraph in paragraphs_of(text) and name != OVERVIEW]
    asking = having(general_flags)
    return [
        "## General flags",
        filled(f"These flags apply to all commands except {listed([name for name in helps if name not in asking])}."),
        fenced([general_flags, finding]),
        filled(f"The commands {listed(having(from_another_host))} also work from another machine."),
        fenced([from_another_host]),
        "## Exit codes",
        filled(f"The commands {listed(having(role_exit_codes))} have these exit codes:"),
        fenced([role_exit_codes]),
        filled(f"The commands {listed(having(exit_codes))} have the following ones. If such a command exits with 1 in "
               "a further case, its section says so. A command with other exit codes lists them in its section."),
        fenced([exit_codes])]


def anchor(title: str) -> str:
    return title.lower().replace(",", "").replace(" ", "-")


def markdown(summaries: dict[str, str], helps: dict[str, str]) -> str:
    """Both arguments have the commands' names as keys. Commands with the same help share a section."""
    titles = {text: "shoal " + ", ".join(name for name in helps if helps[name] == text) for text in helps.values()}
    rows = [f"| [`shoal {name}`](#{anchor(titles[helps[name]])}) | {summary} |" for name, summary in summaries.items()]
    common = common_paragraphs(list(titles))
    parts = [HEAD.strip(), "\n".join(["| Command | Use it to |", "|---|---|", *rows])]
    for text, title in titles.items():
        parts += [f"## {title}", OVERVIEW_SECTION if text == helps[OVERVIEW] else fenced(own_paragraphs(text, common))]
    return "\n\n".join(parts + closing_sections(helps, common)) + "\n"
